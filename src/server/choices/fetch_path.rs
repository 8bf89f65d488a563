//! `--fetch-path`: the way in which fetched records reach the socket. `shard::fetch::send_path` has
//! the rule behind `auto`, because it corrects the choice by what replies really cost.

use clap::ValueEnum;
use serde::Serialize;

use crate::io::sending::SendPath;

/// The way in which fetched records reach the socket.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FetchPathFlag {
    /// The fastest way on this machine: measured once, and corrected while the server runs
    Auto,
    /// Read the records into a buffer and send them together with the response head
    Send,
    /// Like send, but without a copy into the kernel (needs io_uring; helps on a fast network,
    /// never on loopback)
    SendZc,
    /// Send the records from the page cache with sendfile(2); records that are not cached go by
    /// send
    Sendfile,
    /// Like sendfile, but with splice(2) through a pipe of 1 MiB
    Splice,
}

impl FetchPathFlag {
    /// The way that the user has asked for; none for `auto`.
    pub fn forced(self) -> Option<SendPath> {
        match self {
            FetchPathFlag::Auto => None,
            FetchPathFlag::Send => Some(SendPath::Send),
            FetchPathFlag::SendZc => Some(SendPath::SendZc),
            FetchPathFlag::Sendfile => Some(SendPath::Sendfile),
            FetchPathFlag::Splice => Some(SendPath::Splice),
        }
    }
}
