//! The errors that abort a compaction pass. None of them loses data.

use std::path::{Path, PathBuf};

use crate::io::Errno;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{what} {}: {errno}", path.display())]
    Io { what: &'static str, path: PathBuf, errno: Errno },
    #[error("{}, byte {pos}: {why}. `ringlog verify` says what to do about it", path.display())]
    Damaged { path: PathBuf, pos: u64, why: String },
    #[error(
        "{}: a batch, or the list of aborted transactions, does not fit into compaction's memory. \
         Raise --compaction-memory, or the server's memory limit",
        path.display()
    )]
    NoRoom { path: PathBuf },
    /// The new segments are in use, but some still have their `.swap` names. Recovery completes the
    /// renames; until then, nothing may touch the files.
    #[error("cannot rename the new segments; the next start will do it: {0}")]
    Unnamed(Box<Error>),
    /// Segments were deleted, the topic's settings changed, or the partition is closing.
    #[error("the log changed during the pass")]
    Changed,
    #[error("stopped")]
    Stopped,
}

impl Error {
    pub fn io(what: &'static str, path: &Path) -> impl FnOnce(Errno) -> Error {
        let path = path.to_path_buf();
        move |errno| Error::Io { what, path, errno }
    }

    /// True if the log is intact and a later pass may succeed.
    pub fn may_pass(&self) -> bool {
        match self {
            Error::Io { errno, .. } => errno.is_no_space() || errno.is_resource_limit(),
            Error::Damaged { .. } | Error::NoRoom { .. } | Error::Unnamed(_) => false,
            Error::Changed | Error::Stopped => true,
        }
    }
}
