//! One part of a fetch, which is one partition: the result of its lookup, and its check.

use crate::format::batch_check::BatchCheck;
use crate::io::buffers::SharedSlice;
use crate::log::FileRange;
use crate::request_error::RequestError;
use crate::shard::partitions::watchers::LogOffsets;
use crate::types::Handle;

/// The progress of the check of one part.
#[derive(Debug, Default)]
pub(super) struct PartCheck {
    /// The batches before this position have passed.
    pub passed: u64,
    pub running: Option<Box<BatchCheck>>,
    pub is_reading: bool,
}

/// The result of a part's lookup. `limited` means that the log has more records than the request's
/// limits allow.
#[derive(Debug)]
pub(in crate::shard) enum PartResult {
    Error {
        error: Box<RequestError>,
        offsets: LogOffsets,
    },
    Empty {
        offsets: LogOffsets,
        limited: bool,
    },
    Range {
        range: FileRange,
        offsets: LogOffsets,
        limited: bool,
        /// Chosen once all parts are located.
        source: Source,
        /// The number of bytes behind `range` that are not in the file yet. They are split off at
        /// the same time, into `Draft::unwritten`.
        unwritten_bytes: u32,
    },
}

/// The method by which a part's records get into the response.
#[derive(Debug)]
pub(in crate::shard) enum Source {
    /// A read from the page cache.
    CopyFromCache,
    /// A non-blocking read will tell whether the records are cached.
    ResidencyUnknown,
    /// Reads within the cold-read budget.
    CopyFromDisk,
    /// None yet: the records have to be loaded into a cache first.
    Cold,
    /// sendfile(2) or splice(2) from the page cache.
    ZeroCopy,
    /// Copies from a cache or from the disk, bit by bit while the response is being sent.
    Streamed,
    /// References to the block cache.
    Memory(Vec<SharedSlice>),
}

/// The state of a partition as a fetch has seen it, for watching it afterwards.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Observation {
    /// The partition's slot in the fetch session, or without one the number of its part.
    pub slot: u32,
    pub handle: Handle,
    /// Unknown if the lookup has failed.
    pub offsets: LogOffsets,
    pub has_records: bool,
}

impl PartResult {
    pub fn error(error: RequestError, offsets: LogOffsets) -> PartResult {
        PartResult::Error { error: Box::new(error), offsets }
    }

    pub fn records(&self) -> Option<(&FileRange, &Source)> {
        let PartResult::Range { range, source, .. } = self else { return None };
        Some((range, source))
    }

    pub fn bytes(&self) -> u32 {
        let PartResult::Range { range, unwritten_bytes, .. } = self else { return 0 };
        range.len as u32 + unwritten_bytes
    }

    pub fn offsets(&self) -> LogOffsets {
        let (PartResult::Error { offsets, .. }
        | PartResult::Empty { offsets, .. }
        | PartResult::Range { offsets, .. }) = self;
        *offsets
    }

    /// Returns true if waiting would add nothing, because the part failed or has reached a limit.
    pub fn cannot_grow(&self) -> bool {
        match self {
            PartResult::Error { .. } => true,
            PartResult::Range { limited, .. } | PartResult::Empty { limited, .. } => *limited,
        }
    }

    pub fn observation(&self, slot: u32, handle: Handle) -> Observation {
        let is_error = matches!(self, PartResult::Error { .. });
        let offsets = if is_error { LogOffsets::UNKNOWN } else { self.offsets() };
        Observation { slot, handle, offsets, has_records: self.bytes() > 0 }
    }
}
