//! Both ends of the Unix socket on which a standby takes `ringlog remote promote` and `status`. A
//! standby has no listener and no login, so the right to these is the right to write its directory.
//!
//! The request is one byte. The response is [`DONE`], the text of an error, or a [`StandbyReport`].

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

use crate::io::process::lock::is_held_by_ringlog;
use crate::server::remote::RemoteMonitor;
use crate::server::remote::host::sleep;

pub(in crate::server::remote) const SOCKET_NAME: &str = "ringlog-standby.sock";
const FORCED: u8 = b'F';
const UNFORCED: u8 = b'P';
const STATUS: u8 = b'S';
const DONE: &str = "ok";
const RESPONSE_BYTES_MAX: u64 = 64 << 20;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// A standby polls every second. One whose request hangs has no error to report yet.
const LAG_MAX: Duration = Duration::from_secs(10);

/// The status of a standby, which is also the JSON of `ringlog remote status --data-dir`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StandbyReport {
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
}

impl StandbyReport {
    fn of(monitor: &RemoteMonitor) -> Option<StandbyReport> {
        let status = monitor.standby()?;
        let is_behind = status.is_following && status.caught_up_at.elapsed() > LAG_MAX;
        let behind = is_behind.then(|| "the store is slow, or does not answer".to_owned());
        Some(StandbyReport {
            url: monitor.url().to_owned(),
            role: "standby".to_owned(),
            is_following: status.is_following && !is_behind,
            lag_ms: status.caught_up_at.elapsed().as_millis() as u64,
            silence_ms: status.heard_at.elapsed().as_millis() as u64,
            stale_ms: status.stale_since.map(|it| it.elapsed().as_millis() as u64),
            unprotected_topics: status.unprotected_topics,
            error: status.error.or(behind),
        })
    }
}

pub(in crate::server::remote) struct Promotion {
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
pub(super) struct PromotionSocket(PathBuf);

impl PromotionSocket {
    /// The caller has the directory's lock.
    pub fn listen(
        dir: &Path,
        to: Sender<Promotion>,
        monitor: RemoteMonitor,
    ) -> Result<PromotionSocket, String> {
        let socket = PromotionSocket(dir.join(SOCKET_NAME));
        let failed = |error| format!("listening on {}: {error}", socket.0.display());
        let _may_be_absent = fs::remove_file(&socket.0);
        let listener = with_short_path(dir, UnixListener::bind).map_err(failed)?;
        fs::set_permissions(&socket.0, Permissions::from_mode(0o600)).map_err(failed)?;
        tokio::spawn(async move {
            loop {
                match accept(&listener, &monitor).await {
                    Ok(Some(promotion)) => drop(to.send(promotion).await),
                    Ok(None) => {}
                    Err(_) => sleep(REQUEST_TIMEOUT / 10).await,
                }
            }
        });
        Ok(socket)
    }
}

impl Drop for PromotionSocket {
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
            let report = serde_json::to_vec(&StandbyReport::of(monitor))?;
            tokio::time::timeout(REQUEST_TIMEOUT, caller.write_all(&report)).await?.map(|()| None)
        }
        _ => Err(ErrorKind::InvalidData.into()),
    }
}

/// The path of a Unix socket may have only 107 bytes.
fn with_short_path<T>(dir: &Path, call: impl FnOnce(String) -> io::Result<T>) -> io::Result<T> {
    let dir = File::open(dir)?;
    call(format!("/proc/self/fd/{}/{SOCKET_NAME}", dir.as_raw_fd()))
}

/// Returns the response of the standby on `dir`, which is empty if it has ended meanwhile.
fn ask(dir: &Path, request: u8) -> Result<String, String> {
    let shown = dir.display();
    let mut standby =
        with_short_path(dir, UnixStream::connect).map_err(|error| match error.kind() {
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
                "connecting to {shown}/{SOCKET_NAME}: {error}; run this as the server's user"
            ),
        })?;
    let mut response = String::new();
    let sent = standby.write_all(&[request]);
    let read = sent.and_then(|()| standby.take(RESPONSE_BYTES_MAX).read_to_string(&mut response));
    Ok(read.map_or(String::new(), |_| response))
}

fn has_left(dir: &Path) -> String {
    format!("the standby on {} has stopped or taken over meanwhile: see its log", dir.display())
}

/// Returns when the standby on `dir` has taken over.
pub(crate) fn promote(dir: &Path, is_forced: bool) -> Result<(), String> {
    match &ask(dir, if is_forced { FORCED } else { UNFORCED })?[..] {
        DONE => Ok(()),
        "" => Err(has_left(dir)),
        refusal => Err(refusal.to_owned()),
    }
}

pub(crate) fn status(dir: &Path) -> Result<StandbyReport, String> {
    serde_json::from_str(&ask(dir, STATUS)?)
        .map_err(|_| has_left(dir) + ". One of 0.4.0 cannot be asked")
}

/// Returns true if a standby runs on `dir`. Its socket's file outlasts a crash, but its lock does
/// not.
pub(crate) fn is_standby_dir(dir: &Path) -> bool {
    dir.join(SOCKET_NAME).exists() && is_held_by_ringlog(dir)
}
