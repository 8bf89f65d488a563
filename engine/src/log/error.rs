//! The errors of an open log: those that clients get, and the classification of failed I/O.

use crate::io::Errno;

/// The delay before an operation is retried that found no descriptor or memory.
pub(super) const SHORTAGE_RETRY_US: u64 = 500_000;

/// The reason why an append was rejected. None of its batches is in the log.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    #[error("a write or flush of this partition failed: restart the server to recover it")]
    Poisoned,
    #[error("no space left: the disk, a quota or the file size limit (ulimit -f) is exhausted")]
    NoSpace,
    #[error("too many open files: raise the limit (ulimit -n)")]
    NoDescriptors,
    #[error("the kernel is out of memory: try again")]
    NoMemory,
    #[error("the partition is read-only")]
    ReadOnly,
    #[error(
        "another server has taken over this one's --remote prefix, or had it first: \
             append to that server, or see `ringlog remote status`"
    )]
    Fenced,
    #[error("uploads lag by more than --remote-lag-max: see `ringlog remote status`")]
    RemoteLag,
    #[error("the partition is closing")]
    Closing,
    #[error("backpressure: too many bytes are waiting to be written or flushed")]
    Backpressure,
    #[error("a batch of {len} bytes, at most {len_max} are allowed (max.message.bytes)")]
    TooLarge { len: usize, len_max: usize },
    #[error("an append of {len} bytes exceeds the segment size of {len_max} (segment.bytes)")]
    PastSegment { len: u64, len_max: u64 },
    #[error("{offsets} offsets in one append: more than a segment can index")]
    TooManyOffsets { offsets: i64 },
    #[error("no offsets left")]
    OffsetsExhausted,
    #[error(
        "producer {producer_id}: epoch {producer_epoch} is fenced by epoch {current}: a newer \
         producer holds this id"
    )]
    StaleEpoch { producer_id: i64, producer_epoch: i16, current: i16 },
    #[error("producer {producer_id}, epoch {producer_epoch}: sequence {first}, expected {next}")]
    OutOfOrder {
        producer_id: i64,
        producer_epoch: i16,
        first: i32,
        next: i32,
        /// The epoch is that of the producer's last batch in the log, which `next` follows.
        is_current: bool,
    },
    #[error("the append mixes duplicate and new batches, or its duplicates are not consecutive")]
    MixedRepeats,
    /// Without `open`, the batch needs a grant to begin a transaction.
    #[error("producer {producer_id}: {}", if *open {
        "a transaction is open, but this batch is not part of it: end that transaction first"
    } else {
        "this partition is not part of an ongoing transaction"
    })]
    Transaction { producer_id: i64, open: bool },
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AckError {
    /// A write or a flush failed. The partition rejects appends until a restart.
    #[error("the partition is poisoned by a failed write or flush")]
    Poisoned,
    /// The records were not written, and their offsets will be reused.
    #[error("no space left: the disk, a quota or the file size limit (ulimit -f) is exhausted")]
    NoSpace,
    /// The process has too many open files. A retry may succeed.
    #[error("too many open files: raise the limit (ulimit -n)")]
    NoDescriptors,
    #[error("the kernel is out of memory: try again")]
    NoMemory,
    #[error("the partition was closed")]
    Closed,
    /// Records were deleted, but the new log start offset is not checkpointed yet.
    #[error("the new log start offset could not be checkpointed: repeat the request")]
    StartNotSaved,
}

/// A resource that a write or an open lacked. Shortages are temporary.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Shortage {
    /// The disk, a quota or the file size limit is exhausted.
    Space,
    Descriptors,
    Memory,
}

impl Shortage {
    /// Returns `None` for other errors, after which the file's contents are unknown.
    pub fn of(errno: Errno) -> Option<Shortage> {
        match errno {
            _ if errno.is_no_space() || errno == Errno::EFBIG => Some(Shortage::Space),
            _ if errno.is_no_descriptors() => Some(Shortage::Descriptors),
            _ if errno.is_resource_limit() => Some(Shortage::Memory),
            _ => None,
        }
    }

    pub fn append_error(self) -> AppendError {
        match self {
            Shortage::Space => AppendError::NoSpace,
            Shortage::Descriptors => AppendError::NoDescriptors,
            Shortage::Memory => AppendError::NoMemory,
        }
    }

    pub fn ack_error(self) -> AckError {
        match self {
            Shortage::Space => AckError::NoSpace,
            Shortage::Descriptors => AckError::NoDescriptors,
            Shortage::Memory => AckError::NoMemory,
        }
    }
}

/// A failed operation, classified by the part that issued it. `Partition` handles it.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// Unwritten appends are rolled back, and the log resumes later.
    Shortage(Shortage),
    /// The file's contents are unknown, so the log is poisoned.
    Fatal { segment: u32, pos: u64, errno: Errno },
}

impl Failure {
    /// Classifies a failed write or open. Not for `fdatasync`, whose failure is fatal even with
    /// ENOSPC: the kernel may have marked the unwritten pages clean.
    pub fn of(errno: Errno, segment: u32, pos: u64) -> Failure {
        match Shortage::of(errno) {
            Some(shortage) => Failure::Shortage(shortage),
            None => Failure::Fatal { segment, pos, errno },
        }
    }
}
