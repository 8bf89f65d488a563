//! Both ends of the Unix socket on which a machine of a pair takes `ringlog remote promote` and
//! `status`. A standby, and an owner without its lease, refuse all other connections. There is no
//! login, so the right to these is the right to write the data directory.
//!
//! The request is one byte. The response is [`DONE`], the text of an error, or a [`RoleReport`].

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixListener;
use tokio::sync::mpsc::Sender;

use super::host::sleep;
use super::lease::LeaseStatus;
use super::status::RemoteMonitor;
use crate::io::process::lock::is_held_by_ringlog;
use crate::log::datadir::UNFINISHED_MARKER;

const STANDBY_SOCKET: &str = "ringlog-standby.sock";
const OWNER_SOCKET: &str = "ringlog-owner.sock";
const FORCED: u8 = b'F';
const UNFORCED: u8 = b'P';
const STATUS: u8 = b'S';
const DONE: &str = "ok";
const RESPONSE_BYTES_MAX: u64 = 64 << 20;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
const OWNER_TIMEOUT: Duration = Duration::from_secs(5);
/// A standby polls every second. One whose request hangs has no error to report yet.
const LAG_MAX: Duration = Duration::from_secs(10);

const OWNER: &str = "owner";
/// The way out of a long outage, for the owner's operator.
pub(super) const WITHOUT_STORE: &str = "To serve without the store, stop the standby on the other \
    machine, and then restart this server without --standby and --standby-after";

/// The status of a standby, or of an owner in trouble. It is also the JSON of `ringlog remote
/// status --data-dir`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct RoleReport {
    pub url: String,
    pub role: String,
    /// It has all that the bucket had `lag_ms` ago, and the store answers.
    pub is_following: bool,
    pub lag_ms: u64,
    /// The time since the owner's last write.
    pub silence_ms: u64,
    /// The age of the last tick, if the next one is long overdue.
    pub stale_ms: Option<u64>,
    pub unprotected_topics: Vec<String>,
    /// The reason why it is not following, unless it is still starting.
    pub error: Option<String>,
    /// The fenced directories with acked records.
    #[serde(default)]
    pub salvage_dirs: Vec<PathBuf>,
}

impl RoleReport {
    pub fn is_of_owner(&self) -> bool {
        self.role == OWNER
    }

    /// Returns `None` for an owner that is fit, which its clients can ask.
    fn of(monitor: &RemoteMonitor) -> Option<RoleReport> {
        let url = monitor.url().to_owned();
        // JSON has no form for other bytes than text.
        let dirs = monitor.salvage_dirs().into_iter();
        let salvage_dirs = dirs.map(|dir| dir.to_string_lossy().into_owned().into()).collect();
        let Some(status) = monitor.standby() else {
            let lease = monitor.lease_status()?;
            let error = Some(match &lease {
                LeaseStatus::Lapsed(_) => format!("{}. {WITHOUT_STORE}", lease.trouble()?),
                _ => lease.trouble()?,
            });
            let role = OWNER.to_owned();
            return Some(RoleReport { url, role, error, salvage_dirs, ..RoleReport::default() });
        };
        let is_behind = status.is_following && status.caught_up_at.elapsed() > LAG_MAX;
        let behind = is_behind.then(|| "the store is slow, or does not answer".to_owned());
        Some(RoleReport {
            url,
            role: if status.was_owner { OWNER } else { "standby" }.to_owned(),
            is_following: status.is_following && !is_behind,
            lag_ms: status.caught_up_at.elapsed().as_millis() as u64,
            silence_ms: status.heard_at.elapsed().as_millis() as u64,
            stale_ms: status.stale_since.map(|it| it.elapsed().as_millis() as u64),
            unprotected_topics: status.unprotected_topics,
            error: status.error.or(behind),
            salvage_dirs,
        })
    }
}

pub(super) struct Promotion {
    pub is_forced: bool,
    caller: UnixStream,
}

impl Promotion {
    /// A command that was interrupted while the standby was busy must have no effect later.
    pub fn is_abandoned(&self) -> bool {
        (&self.caller).read(&mut [0]).err().is_none_or(|it| it.kind() != ErrorKind::WouldBlock)
    }

    pub fn answer(mut self, error: Option<&str>) {
        let _may_have_left = self.caller.write_all(error.unwrap_or(DONE).as_bytes());
    }
}

/// Dropping this removes the socket's file.
pub(super) struct RoleSocket(PathBuf);

impl RoleSocket {
    /// The caller has the directory's lock, and is in a runtime.
    pub fn of_standby(
        dir: &Path,
        to: Sender<Promotion>,
        monitor: RemoteMonitor,
    ) -> Result<RoleSocket, String> {
        RoleSocket::listen(dir, STANDBY_SOCKET, Some(to), monitor)
    }

    /// An owner's socket has another name, because a standby is recognised by its own.
    pub fn of_owner(dir: &Path, monitor: RemoteMonitor) -> Result<RoleSocket, String> {
        RoleSocket::listen(dir, OWNER_SOCKET, None, monitor)
    }

    fn listen(
        dir: &Path,
        name: &str,
        to: Option<Sender<Promotion>>,
        monitor: RemoteMonitor,
    ) -> Result<RoleSocket, String> {
        let socket = RoleSocket(dir.join(name));
        let failed = |error| format!("listening on {}: {error}", socket.0.display());
        let _may_be_absent = fs::remove_file(&socket.0);
        let listener = with_short_path(dir, name, UnixListener::bind).map_err(failed)?;
        fs::set_permissions(&socket.0, Permissions::from_mode(0o600)).map_err(failed)?;
        tokio::spawn(async move {
            loop {
                match (accept(&listener, &monitor).await, &to) {
                    (Ok(Some(promotion)), Some(to)) => drop(to.send(promotion).await),
                    (Ok(_), _) => {}
                    (Err(_), _) => sleep(REQUEST_TIMEOUT / 10).await,
                }
            }
        });
        Ok(socket)
    }
}

impl Drop for RoleSocket {
    fn drop(&mut self) {
        let _is_harmless = fs::remove_file(&self.0);
    }
}

/// Answers a request for the status at once, because the follower may be busy for long.
async fn accept(listener: &UnixListener, monitor: &RemoteMonitor) -> io::Result<Option<Promotion>> {
    let (mut caller, _) = listener.accept().await?;
    match tokio::time::timeout(REQUEST_TIMEOUT, caller.read_u8()).await?? {
        byte @ (FORCED | UNFORCED) => {
            Ok(Some(Promotion { is_forced: byte == FORCED, caller: caller.into_std()? }))
        }
        STATUS => {
            let report = serde_json::to_vec(&RoleReport::of(monitor))?;
            tokio::time::timeout(REQUEST_TIMEOUT, caller.write_all(&report)).await?.map(|()| None)
        }
        _ => Err(ErrorKind::InvalidData.into()),
    }
}

/// The path of a Unix socket may have only 107 bytes.
fn with_short_path<T>(
    dir: &Path,
    name: &str,
    call: impl FnOnce(String) -> io::Result<T>,
) -> io::Result<T> {
    let dir = File::open(dir)?;
    call(format!("/proc/self/fd/{}/{name}", dir.as_raw_fd()))
}

/// Returns the response of the standby on `dir`, which is empty if it has ended meanwhile.
fn ask(dir: &Path, request: u8) -> Result<String, String> {
    let shown = dir.display();
    let standby = with_short_path(dir, STANDBY_SOCKET, UnixStream::connect).map_err(|error| {
        match error.kind() {
            ErrorKind::NotFound | ErrorKind::ConnectionRefused if is_held_by_ringlog(dir) => {
                format!(
                    "no standby runs on {shown}: its server is the owner, or this is not its first \
             --data-dir. `ringlog remote status` without --data-dir asks an owner"
                )
            }
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => {
                format!(
                    "no standby runs on {shown}, and no other server: check the path, or start one"
                )
            }
            _ => format!(
                "connecting to {shown}/{STANDBY_SOCKET}: {error}; run this as the server's user"
            ),
        }
    })?;
    Ok(exchange(standby, request))
}

fn exchange(mut server: UnixStream, request: u8) -> String {
    let mut response = String::new();
    let sent = server.write_all(&[request]);
    let read = sent.and_then(|()| server.take(RESPONSE_BYTES_MAX).read_to_string(&mut response));
    read.map_or(String::new(), |_| response)
}

/// Returns `None` unless an owner runs on `dir`, and is unfit or has no lease.
fn owner_trouble(dir: &Path) -> Option<RoleReport> {
    let owner = with_short_path(dir, OWNER_SOCKET, UnixStream::connect).ok()?;
    // A paused process accepts the connection, and never answers.
    owner.set_read_timeout(Some(OWNER_TIMEOUT)).ok()?;
    serde_json::from_str(&exchange(owner, STATUS)).ok()
}

fn has_left(dir: &Path) -> String {
    format!("the standby on {} has stopped or taken over meanwhile: see its log", dir.display())
}

/// Returns when the standby on `dir` has taken over.
pub(crate) fn promote(dir: &Path, is_forced: bool) -> Result<(), String> {
    if let Some(trouble) = owner_trouble(dir).and_then(|report| report.error) {
        return Err(format!("the server on {} is the owner, but {trouble}", dir.display()));
    }
    match &ask(dir, if is_forced { FORCED } else { UNFORCED })?[..] {
        DONE => Ok(()),
        "" => Err(has_left(dir)),
        refusal => Err(refusal.to_owned()),
    }
}

pub(crate) fn status(dir: &Path) -> Result<RoleReport, String> {
    if let Some(report) = owner_trouble(dir) {
        return Ok(report);
    }
    serde_json::from_str(&ask(dir, STATUS)?).map_err(|_| has_left(dir))
}

/// Returns true if a standby runs on `dir`. Its files outlast a crash, but its lock does not.
pub(crate) fn is_standby_dir(dir: &Path) -> bool {
    [STANDBY_SOCKET, UNFINISHED_MARKER].iter().any(|name| dir.join(name).exists())
        && is_held_by_ringlog(dir)
}
