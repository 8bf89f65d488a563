//! Opens a log from its directory, so that its contents can be trusted: finds out which batches
//! count, which have to be cut off, and which are damaged.
//!
//! | File           | Its part                                                           |
//! |----------------|--------------------------------------------------------------------|
//! | `open.rs`      | all steps in their order: start here                               |
//! | `files.rs`     | lists the directory, and removes files that never count            |
//! | `swap.rs`      | finishes or undoes a broker's interrupted compaction               |
//! | `load.rs`      | loads segments that need not be read, if their indexes look right  |
//! | `agreement.rs` | compares the indexes of such a segment with the end of its log     |
//! | `scan.rs`      | reads a whole segment: what counts, what is torn, what is damaged  |
//! | `cursor.rs`    | reads the batches of a file                                        |
//! | `order.rs`     | checks whether a batch may stand where it was found                |
//! | `gaps.rs`      | tells offset gaps left by compaction from lost tails               |
//! | `resync.rs`    | finds the next sound batch behind a bad one                        |
//! | `cut.rs`       | takes bytes out of the log that do not count, and keeps them aside |
//! | `damage.rs`    | remembers damaged ranges across restarts                           |
//! | `missing.rs`   | finds segments whose `.log` file is gone                           |
//! | `epochs.rs`    | restores the leader epochs, and begins a new one if need be        |
//! | `snapshots.rs` | restores what is known of producers                                |
//! | `aborted.rs`   | restores the index of aborted transactions                         |
//! | `detached.rs`  | recovers a log for another thread                                  |
//! | `report.rs`    | writes the findings to the server's log                            |

mod aborted;
mod agreement;
mod cursor;
mod cut;
pub(super) mod damage;
mod detached;
pub(super) mod epochs;
mod files;
mod gaps;
mod load;
mod missing;
mod open;
mod order;
mod report;
mod resync;
mod scan;
mod snapshots;
mod swap;

use std::path::PathBuf;

use super::config::LogConfig;
use super::lookup::damage::Damage;
use crate::format::batch::BatchError;
use crate::format::cut_name::CutReason;
use crate::io::Errno;
use crate::types::{Micros, Offset};

pub(crate) use detached::DetachedLog;
pub use open::{open, open_shown};

/// Facts about the partition that the data directory knows.
#[derive(Clone, Debug)]
pub struct OpenParams {
    pub config: LogConfig,
    /// The marker of a clean stop was in the data directory.
    pub clean: bool,
    /// From the checkpoint: everything before this offset is on the disk. `None` stands for 0.
    pub recovery_point: Option<Offset>,
    /// From the checkpoint: readers see nothing before this offset. `None` stands for the first
    /// segment's base.
    pub log_start: Option<Offset>,
    /// The most bytes that were ever written and not flushed, if that was bounded
    /// (`FlushPolicy::unflushed_max`). If more than that follows a bad batch, it is damage and no
    /// torn tail.
    pub unflushed_max: Option<u64>,
}

impl OpenParams {
    /// For a log of which nothing is known: everything is scanned.
    pub fn unknown(config: LogConfig) -> OpenParams {
        OpenParams {
            config,
            clean: false,
            recovery_point: None,
            log_start: None,
            unflushed_max: None,
        }
    }
}

/// Records that readers of a log have been shown since it was last opened.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Shown {
    /// Records that were on the disk: an unclean stop takes none of them away.
    Durable,
    /// Records that were written, perhaps to memory only. A power cut may take them without a
    /// trace, because a file that merely got shorter shows no tear.
    Written,
}

/// A reason why bytes do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("{0}")]
    Batch(#[from] BatchError),
    #[error("the file ends inside a batch: {have} of {need} bytes")]
    CutShort { have: u64, need: u64 },
    #[error("base offset {found} where at least {expected} was due")]
    OffsetBack { expected: Offset, found: i64 },
    #[error("offsets up to {last}, and {next} begins a batch behind it")]
    OffsetAhead { last: i64, next: i64 },
    #[error("offset {found} does not fit a segment that begins at {base}")]
    OffsetRange { base: Offset, found: i64 },
    #[error("the segment before ends at {end}: what lay between was never on the disk")]
    Gap { end: Offset },
    #[error("the segment before was cut")]
    Behind,
    #[error("the log ends before its start {log_start}")]
    BeforeStart { log_start: Offset },
    #[error("an empty file before the first segment")]
    Stray,
    #[error("the file is gone: its index is there, and the segments around it")]
    Missing,
    #[error("found by an earlier start: {0}")]
    Recorded(CutReason),
}

impl Fault {
    /// The fault in one word, for file names and lists.
    pub(super) fn reason(self) -> CutReason {
        match self {
            Fault::Batch(BatchError::Crc { .. }) => CutReason::Checksum,
            Fault::Batch(_) => CutReason::Header,
            Fault::CutShort { .. } => CutReason::Short,
            Fault::OffsetBack { .. } | Fault::OffsetAhead { .. } => CutReason::Order,
            Fault::OffsetRange { .. } => CutReason::Range,
            Fault::Gap { .. } => CutReason::Gap,
            Fault::Behind => CutReason::Behind,
            Fault::BeforeStart { .. } => CutReason::Start,
            Fault::Stray => CutReason::Stray,
            Fault::Missing => CutReason::Missing,
            Fault::Recorded(reason) => reason,
        }
    }
}

/// Bytes taken out of the log, and where they are now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    pub path: PathBuf,
    pub pos: u64,
    pub bytes: u64,
    pub fault: Fault,
    /// `None` if there was no space to keep them aside: then they are still in place.
    pub side_file: Option<PathBuf>,
}

/// Damage of one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damaged {
    pub path: PathBuf,
    pub damage: Damage,
    pub fault: Fault,
}

/// The findings and repairs of one opening.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenReport {
    pub segments: usize,
    /// Bytes of the `.log` files whose batches were checked.
    pub scanned_bytes: u64,
    /// Bytes of all `.log` files.
    pub log_bytes: u64,
    /// Bytes cut off that were prepared for records, and never had any.
    pub ready_bytes: u64,
    pub cuts: Vec<Cut>,
    pub damage: Vec<Damaged>,
    /// The log ends at the first of these offsets, although everything before the second one was on
    /// the disk once.
    pub shrunk: Option<(Offset, Offset)>,
    /// A new leader epoch was begun: this one.
    pub epoch_rose: Option<i32>,
    /// The number of segments whose indexes were made anew.
    pub rebuilt: usize,
    /// Bytes that had to be cut would exceed `cut_bytes_max`, so nothing was cut.
    pub aside_full: bool,
    /// The disk is full, or the room for cuts: what was found is served, and no appends are taken.
    pub read_only: bool,
    pub took: Micros,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("{what} {}: {errno}", path.display())]
    Io { what: &'static str, path: PathBuf, errno: Errno },
    #[error(
        "{}, position {pos}: {fault}; it was to replace other segments, none of which was touched: \
         move it away to keep those",
        path.display()
    )]
    Swap { path: PathBuf, pos: u64, fault: Fault },
}

impl OpenError {
    fn io(what: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(Errno) -> OpenError {
        let path = path.into();
        move |errno| OpenError::Io { what, path, errno }
    }

    fn is_no_space(&self) -> bool {
        matches!(self, OpenError::Io { errno, .. } if errno.is_no_space())
    }
}
