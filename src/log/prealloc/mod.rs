//! Preallocates disk space, as `--prealloc` says: in the active segment, and for the next one.
//!
//! An append into already written blocks changes no metadata, so its `fdatasync` is faster. An
//! append only waits for preallocation if its own range is being prepared; if preallocation fails,
//! appends extend the file themselves. `policy::prealloc` chooses the method and the amount.

mod next_file;
pub(super) mod rate;
pub(super) mod room;

use std::path::PathBuf;

use super::segments::segment::Segment;
use crate::io::buffers::DIRECT_BLOCK;
use crate::types::Micros;
use next_file::NextSegmentFile;
use rate::Rate;

const BLOCK: u64 = DIRECT_BLOCK as u64;

#[derive(Debug, Default)]
pub(super) struct Preallocation {
    rate: Rate,
    next_file: NextSegmentFile,
    /// Preallocation backs off until this time after a failure.
    paused: Micros,
    /// The file system does not support `fallocate`.
    reserves_nothing: bool,
    /// The number of segments that got a preallocated file, and how many of those were recycled.
    ready: u64,
    recycled: u64,
}

impl Preallocation {
    #[inline]
    pub fn appended(&mut self, bytes: u64, now: Micros) {
        self.rate.add(bytes, now);
    }

    pub fn rate(&mut self) -> &mut Rate {
        &mut self.rate
    }

    /// The mean size of recent flushes and journal entries.
    #[inline]
    pub fn flush_bytes(&self) -> u64 {
        self.rate.flush_bytes()
    }

    /// Assigns the preallocated file to a new segment and returns its path, if one is ready.
    pub fn give_next(&mut self, segment: &mut Segment) -> Option<PathBuf> {
        let file = self.next_file.take()?;
        self.ready += 1;
        self.recycled += u64::from(file.is_recycled);
        segment.room_mut().begin_with(file.len);
        Some(file.path)
    }

    /// The number of segments that got a preallocated file, and how many of those were recycled.
    pub fn counters(&self) -> (u64, u64) {
        (self.ready, self.recycled)
    }

    /// Returns true if the next segment's file is open.
    pub fn has_open_file(&self) -> bool {
        self.next_file.is_open()
    }
}
