//! Both ends of the Unix socket on which a standby takes `ringlog remote promote`. A standby has no
//! listener and no login, so the right to promote it is the right to write its directory.
//!
//! The request is one byte. The response is [`DONE`] or the text of an error.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::UnixListener;
use tokio::sync::mpsc::Sender;

use crate::server::remote::host::sleep;

pub(in crate::server::remote) const SOCKET_NAME: &str = "ringlog-standby.sock";
const FORCED: u8 = b'F';
const UNFORCED: u8 = b'P';
const DONE: &str = "ok";
const RESPONSE_BYTES_MAX: u64 = 64 << 10;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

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
    pub fn listen(dir: &Path, to: Sender<Promotion>) -> Result<PromotionSocket, String> {
        let socket = PromotionSocket(dir.join(SOCKET_NAME));
        let failed = |error| format!("listening on {}: {error}", socket.0.display());
        let _may_be_absent = fs::remove_file(&socket.0);
        let listener = with_short_path(dir, UnixListener::bind).map_err(failed)?;
        fs::set_permissions(&socket.0, Permissions::from_mode(0o600)).map_err(failed)?;
        tokio::spawn(async move {
            loop {
                match accept(&listener).await {
                    Ok(promotion) => drop(to.send(promotion).await),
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

async fn accept(listener: &UnixListener) -> io::Result<Promotion> {
    let (mut caller, _) = listener.accept().await?;
    match tokio::time::timeout(REQUEST_TIMEOUT, caller.read_u8()).await?? {
        byte @ (FORCED | UNFORCED) => {
            Ok(Promotion { is_forced: byte == FORCED, caller: caller.into_std()? })
        }
        _ => Err(ErrorKind::InvalidData.into()),
    }
}

/// The path of a Unix socket may have only 107 bytes.
fn with_short_path<T>(dir: &Path, call: impl FnOnce(String) -> io::Result<T>) -> io::Result<T> {
    let dir = File::open(dir)?;
    call(format!("/proc/self/fd/{}/{SOCKET_NAME}", dir.as_raw_fd()))
}

/// Returns when the standby on `dir` has taken over.
pub(crate) fn promote(dir: &Path, is_forced: bool) -> Result<(), String> {
    let shown = dir.display();
    let mut standby = with_short_path(dir, UnixStream::connect).map_err(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::ConnectionRefused => format!(
            "no standby runs on {shown}: it has taken over already, or it has stopped, or this is \
             not its first --data-dir"
        ),
        _ => format!("connecting to {shown}/{SOCKET_NAME}: {error}; run this as the server's user"),
    })?;
    let mut response = String::new();
    let sent = standby.write_all(&[if is_forced { FORCED } else { UNFORCED }]);
    match sent.and_then(|()| standby.take(RESPONSE_BYTES_MAX).read_to_string(&mut response)) {
        Ok(_) if response == DONE => Ok(()),
        Ok(1..) => Err(response),
        _ => {
            Err(format!("the standby on {shown} has stopped or taken over meanwhile: see its log"))
        }
    }
}
