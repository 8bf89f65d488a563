//! Reports the server's state to a service manager, by the protocol of sd_notify(3): datagrams to
//! the Unix socket that `NOTIFY_SOCKET` names.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// How long a manager whose socket is full may delay the server.
const SEND_TIMEOUT: Duration = Duration::from_secs(5);

/// The channel to the service manager. Without a manager it does nothing.
pub(super) struct Notifier {
    /// Closed by [`Self::stopping`], so that `READY=1` cannot follow `STOPPING=1`.
    channel: Mutex<Option<(UnixDatagram, SocketAddr)>>,
}

impl Notifier {
    /// Reports that startup has begun. The socket is created now, because clients may have taken
    /// all file descriptors later.
    pub(super) fn starting() -> Notifier {
        let name = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty());
        let channel = name.and_then(|name| {
            let warn = |error: &io::Error| tracing::warn!("NOTIFY_SOCKET={name:?}: {error}");
            open(&name).inspect_err(warn).ok()
        });
        send(channel.as_ref(), "STATUS=opening the partitions");
        Notifier { channel: Mutex::new(channel) }
    }

    /// Reports that every listener serves clients.
    pub(super) fn ready(&self) {
        let channel = self.channel.lock().unwrap_or_else(PoisonError::into_inner);
        send(channel.as_ref(), "READY=1\nSTATUS=serving");
    }

    /// A standby counts as started, because it may wait for ever.
    pub(super) fn standing_by(&self) {
        let channel = self.channel.lock().unwrap_or_else(PoisonError::into_inner);
        send(channel.as_ref(), "READY=1\nSTATUS=standby");
    }

    /// Reports that a clean shutdown has begun. This is the last report.
    pub(super) fn stopping(&self) {
        let channel = self.channel.lock().unwrap_or_else(PoisonError::into_inner).take();
        send(channel.as_ref(), "STOPPING=1\nSTATUS=flushing the partitions");
    }
}

fn open(name: &OsStr) -> io::Result<(UnixDatagram, SocketAddr)> {
    let address = match name.as_bytes() {
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        [b'/', ..] => SocketAddr::from_pathname(name)?,
        _ => return Err(io::Error::other("expected an absolute path, or @ and an abstract name")),
    };
    let socket = UnixDatagram::unbound()?;
    socket.set_write_timeout(Some(SEND_TIMEOUT))?;
    Ok((socket, address))
}

fn send(channel: Option<&(UnixDatagram, SocketAddr)>, state: &str) {
    let Some((socket, address)) = channel else { return };
    let sent = loop {
        match socket.send_to_addr(state.as_bytes(), address) {
            // `SA_RESTART` does not apply to a socket with a timeout.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            sent => break sent,
        }
    };
    if let Err(error) = sent {
        tracing::warn!("cannot send {state:?} to NOTIFY_SOCKET, {address:?}: {error}");
    }
}
