//! Opens a log and recovers it after a crash.
//!
//! Invalid bytes that were never flushed are a *torn tail*, which is *cut*: saved in a side file
//! and truncated. Invalid bytes that were once flushed are *damage*, which is reported and kept.
//!
//! | File             | Purpose                                                     |
//! |------------------|-------------------------------------------------------------|
//! | `open.rs`        | all steps in their order: start here                        |
//! | `journaled.rs`   | checks that a journal's replay would destroy no records     |
//! | `listing.rs`     | lists the directory, and removes leftover files             |
//! | `swap.rs`        | completes or undoes an interrupted compaction               |
//! | `load.rs`        | loads the segments that need no scan                        |
//! | `index_check.rs` | cross-checks their indexes against the end of their `.log`  |
//! | `scan.rs`        | scans a segment for valid batches, a torn tail and damage   |
//! | `cursor.rs`      | reads the batches of a file                                 |
//! | `order.rs`       | checks a batch's offsets against its neighbours             |
//! | `gaps.rs`        | tells offset gaps left by compaction from lost tails        |
//! | `resync.rs`      | finds the next valid batch after an invalid one             |
//! | `cut.rs`         | moves invalid bytes to side files                           |
//! | `damage.rs`      | persists damaged ranges across restarts                     |
//! | `inspect.rs`     | delimits the damage in a part of a segment                  |
//! | `correction.rs`  | restores the batches whose damage leaves no doubt           |
//! | `repair/`        | rewrites the damaged segments of a stopped log              |
//! | `missing.rs`     | detects records whose `.log` is missing or shortened        |
//! | `epochs.rs`      | restores the leader epochs, and starts a new one if needed  |
//! | `snapshots.rs`   | restores the producer state                                 |
//! | `provisional.rs` | tracks the state that is derived across damage              |
//! | `aborted.rs`     | restores the aborted-transaction index                      |
//! | `remote.rs`      | loads the saved manifest of a tiered log                    |
//! | `entry.rs`       | opens a log for this thread or for another                  |
//! | `report.rs`      | logs the findings                                           |

mod aborted;
mod correction;
mod cursor;
mod cut;
mod damage;
mod entry;
pub(super) mod epochs;
mod gaps;
mod index_check;
pub(super) mod inspect;
mod journaled;
mod listing;
mod load;
mod missing;
mod open;
mod order;
mod provisional;
mod remote;
pub mod repair;
mod report;
mod resync;
mod scan;
mod snapshots;
mod swap;

use std::ops::Range;
use std::path::{Path, PathBuf};

use super::config::LogConfig;
use super::damage::Damage;
use crate::format::STATE_BYTES_MAX;
use crate::format::batch::BatchError;
use crate::format::cut_name::CutReason;
use crate::format::name::{FileKind, file_name};
use crate::format::txn_index::TXN_ENTRY_LEN;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io};
use crate::types::{Micros, Offset};

pub use entry::{DetachedLog, open};
pub use journaled::{JournaledRange, overwrites_other_batch};
pub use remote::store_with_evicted;

/// The size up to which an index file is read. A larger offset or time index is rebuilt.
const INDEX_BYTES_MAX: usize = 64 << 20;
/// Stands for the content of an unreadable file. No format of a derived file accepts it.
const UNREADABLE_FILE: [u8; TXN_ENTRY_LEN] = [0xff; TXN_ENTRY_LEN];
/// A transaction marker has a few dozen bytes, so a larger control batch is not one.
const MARKER_BYTES_MAX: usize = 4096;

/// The settings of a partition, and the facts that its data directory has recorded about it.
#[derive(Clone, Debug)]
pub struct OpenParams {
    pub config: LogConfig,
    /// The data directory had a clean-shutdown marker.
    pub clean: bool,
    /// The checkpointed offset before which everything is flushed. `None` means 0.
    pub recovery_point: Option<Offset>,
    /// The checkpointed log start offset. `None` means the first segment's base offset.
    pub log_start: Option<Offset>,
    /// The limit on unflushed bytes, if there was one (`FlushPolicy::unflushed_max`). An invalid
    /// batch that more valid bytes follow is damage, and not a torn tail.
    pub unflushed_max: Option<u64>,
    pub visibility: Visibility,
    /// `None` if the log may keep its epoch, as a new one does.
    pub last_leader: Option<LastLeader>,
}

impl OpenParams {
    /// Returns parameters that force a scan of the whole log.
    pub fn unknown(config: LogConfig) -> OpenParams {
        OpenParams {
            config,
            clean: false,
            recovery_point: None,
            log_start: None,
            unflushed_max: None,
            visibility: Visibility::Written,
            last_leader: None,
        }
    }
}

/// The records that were visible to readers during the log's previous run.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Visibility {
    /// Only durable records, which no crash loses.
    Durable,
    /// Also written but unflushed records. A power failure may lose them without a trace, because a
    /// file that is merely shorter has no torn tail.
    Written,
}

/// The stored facts about a log's last leader. An epoch must never have two leaders.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct LastLeader {
    /// The epoch in which it has led, or -1 if that is unknown.
    pub epoch: i32,
    /// The log now gets another broker id, or its last one is unknown.
    pub has_changed: bool,
}

/// The reason why recovery rejects bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("{0}")]
    Batch(#[from] BatchError),
    #[error("the file ends inside a batch: {have} of {need} bytes")]
    CutShort { have: u64, need: u64 },
    #[error("base offset {found}, expected at least {expected}")]
    OffsetBack { expected: Offset, found: i64 },
    #[error("offsets up to {last}, but a later batch starts at {next}")]
    OffsetAhead { last: i64, next: i64 },
    #[error("offset {found} does not fit a segment that begins at {base}")]
    OffsetRange { base: Offset, found: i64 },
    #[error("the previous segment ends at {end}: the records in between were never flushed")]
    Gap { end: Offset },
    #[error("the segment before was cut")]
    Behind,
    #[error("the log ends before its start {log_start}")]
    BeforeStart { log_start: Offset },
    #[error("an empty file before the first segment")]
    Stray,
    #[error("the file was deleted or shortened")]
    Missing,
    #[error("the drive cannot read it")]
    Unreadable,
    #[error("found earlier: {0}")]
    Recorded(CutReason),
}

impl Fault {
    /// The fault as one word, for the names of side files and for the damage list.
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
            Fault::Unreadable => CutReason::Unreadable,
            Fault::Recorded(reason) => reason,
        }
    }
}

/// A byte range that recovery has cut from the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryCut {
    pub path: PathBuf,
    pub pos: u64,
    pub bytes: u64,
    pub fault: Fault,
    /// The copy of the bytes. `None` if there was no space for it, so that they are still in place.
    pub side_file: Option<PathBuf>,
}

/// A damaged range, with its file and its cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedFile {
    pub path: PathBuf,
    pub damage: Damage,
    pub fault: Fault,
}

/// The findings and repairs of one recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenReport {
    pub segments: usize,
    /// The bytes of `.log` files whose batches were verified.
    pub scanned_bytes: u64,
    /// The size of all `.log` files.
    pub log_bytes: u64,
    /// The bytes of unused preallocated space that were truncated.
    pub ready_bytes: u64,
    pub cuts: Vec<RecoveryCut>,
    pub damage: Vec<DamagedFile>,
    /// The log end offset and the recovery point, if flushed records between them are lost.
    pub shrunk: Option<(Offset, Offset)>,
    /// The offsets of the oldest segments, if their files have vanished since a clean shutdown.
    pub lost_front: Option<Range<Offset>>,
    /// The last stable offset stays here, because damage may hide a transaction's marker.
    pub undecided: Option<i64>,
    /// The new leader epoch, if one was started.
    pub epoch_rose: Option<i32>,
    /// The number of segments whose indexes were rebuilt.
    pub rebuilt: usize,
    /// A cut was skipped because the side files would exceed `cut_bytes_max`.
    pub aside_full: bool,
    /// The disk is full or `aside_full` is set: the log serves reads, but rejects appends.
    pub read_only: bool,
    pub took: Micros,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("{what} {}: {errno}{}", path.display(), advice(what, path, *errno))]
    Io { what: &'static str, path: PathBuf, errno: Errno },
    #[error(
        "{}, position {pos}: {fault}; this compacted segment was to replace others. If the \
         crash has left them all, move it away to keep them. Otherwise move the rest of them away, \
         and remove .swap from its name",
        path.display()
    )]
    Swap { path: PathBuf, pos: u64, fault: Fault },
    #[error(
        "{}: {why}; it lists the segments that are only in the object store: stop the server, and \
         run `ringlog repair --remote URL` on this partition",
        path.display()
    )]
    Manifest { path: PathBuf, why: String },
    #[error(
        "{}: the local segments end at offset {end}, but the object store has the records up to \
         {copied_end}: move the .log files away to continue from the store",
        dir.display()
    )]
    BehindRemote { dir: PathBuf, end: Offset, copied_end: Offset },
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

fn advice(what: &str, path: &Path, errno: Errno) -> String {
    match (errno, what, path.parent()) {
        (Errno::EIO, "reading", Some(dir)) => format!(
            "; check the disk. The next start tries again. If the error lasts, stop the server and \
             run `ringlog repair {}`",
            dir.display()
        ),
        (Errno::EIO, ..) => {
            "; check the disk. If it is healthy again after failed writes, remount its file system \
             and restart"
                .to_owned()
        }
        _ => String::new(),
    }
}

/// Reads a file that can be rebuilt. An unreadable or oversized one counts as corrupt.
fn read_derived<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
) -> Result<Option<Vec<u8>>, OpenError> {
    match fs.read_file(path, STATE_BYTES_MAX) {
        Err(Errno::EFBIG) => Ok(Some(UNREADABLE_FILE.to_vec())),
        Err(Errno::EIO) => {
            tracing::warn!(path = %path.display(), "unreadable, and rebuilt from the log");
            Ok(Some(UNREADABLE_FILE.to_vec()))
        }
        read => read.map_err(OpenError::io("reading", path)),
    }
}

fn path_of(dir: &Path, base: Offset, kind: FileKind) -> PathBuf {
    dir.join(file_name(base.get(), kind))
}

/// Unlinks a file that may already be gone.
fn remove_file<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> Result<(), OpenError> {
    match fs.unlink(path) {
        Ok(()) | Err(Errno::ENOENT) => Ok(()),
        Err(errno) => Err(OpenError::io("removing", path)(errno)),
    }
}

/// Opens a file for reading, runs `read` on it, and closes it whatever the result.
fn with_file<'a, I: Io, T>(
    fs: &mut BlockingFs<'a, I>,
    path: &Path,
    read: impl FnOnce(&mut BlockingFs<'a, I>, FileId) -> Result<T, Errno>,
) -> Result<T, Errno> {
    let file = fs.open(path, OpenHow::default())?;
    let result = read(fs, file);
    fs.close(file)?;
    result
}
