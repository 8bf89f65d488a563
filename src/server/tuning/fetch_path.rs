//! `--fetch-path`: how fetched records reach the socket. The rule for `auto` is in
//! `shard::fetch::send_path`.

use clap::ValueEnum;
use serde::Serialize;

use crate::io::engine::EngineKind;
use crate::io::send_path::SendPath;

/// The method that sends fetched records.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FetchPathFlag {
    /// sendfile for responses of 64 KiB or more, and send for smaller ones
    Auto,
    /// Copy the records into a buffer and send it with the response header
    Send,
    /// Like send, with zero-copy SEND_ZC (needs io_uring; helps on fast networks, never on
    /// loopback)
    SendZc,
    /// Zero-copy from the page cache with sendfile(2); uncached records use send
    Sendfile,
    /// Like sendfile, with splice(2) through a 1 MiB pipe
    Splice,
    /// Like splice, with io_uring's SPLICE on kernel workers (needs io_uring)
    RingSplice,
}

impl FetchPathFlag {
    /// The send path that the flag forces; `None` for `auto`.
    pub fn forced(self) -> Option<SendPath> {
        match self {
            FetchPathFlag::Auto => None,
            FetchPathFlag::Send => Some(SendPath::Send),
            FetchPathFlag::SendZc => Some(SendPath::SendZc),
            FetchPathFlag::Sendfile => Some(SendPath::Sendfile),
            FetchPathFlag::Splice => Some(SendPath::Splice),
            FetchPathFlag::RingSplice => Some(SendPath::RingSplice),
        }
    }

    /// The forced path, or the one that replaces it on an engine without a ring.
    pub(crate) fn forced_on(self, engine: EngineKind) -> Option<SendPath> {
        self.forced().map(|path| match (path, engine) {
            (SendPath::SendZc, EngineKind::Syscall) => SendPath::Send,
            (SendPath::RingSplice, EngineKind::Syscall) => SendPath::Splice,
            _ => path,
        })
    }

    /// Returns true, and tells the user, if another path is used than the forced one.
    pub(crate) fn warn_if_replaced(self, engine: EngineKind, is_direct: bool) -> bool {
        let (needed, asked, used) = match self.forced().zip(self.forced_on(engine)) {
            Some((asked, _)) if is_direct && asked.uses_page_cache() => {
                ("--io buffered", asked, SendPath::Send)
            }
            Some((asked, used)) if asked != used => ("the engine uring", asked, used),
            _ => return false,
        };
        tracing::warn!("--fetch-path {} needs {needed}; using {}", asked.name(), used.name());
        true
    }
}
