//! Prepares disk space before the log needs it, as `--prealloc` says: behind the records of the
//! active segment, and in the file of the next one.
//!
//! An append into blocks that were written before changes no metadata, so its flush is shorter.
//! Nothing here holds an append up, except where zeros are being written just where it belongs. If
//! space could not be prepared, appends make their file longer themselves. `policy::prealloc`
//! decides how much is prepared, and by which method.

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
    /// Nothing is prepared before this time, because it went wrong.
    paused: Micros,
    /// The file system cannot reserve blocks.
    reserves_nothing: bool,
    /// Segments whose file was ready at the roll; of those, files taken from removed segments.
    ready: u64,
    recycled: u64,
}

impl Preallocation {
    /// An append of so many bytes was staged.
    #[inline]
    pub fn appended(&mut self, bytes: u64, now: Micros) {
        self.rate.add(bytes, now);
    }

    pub fn rate(&mut self) -> &mut Rate {
        &mut self.rate
    }

    /// The mean size of the last flushes and journal entries.
    #[inline]
    pub fn flush_bytes(&self) -> u64 {
        self.rate.flush_bytes()
    }

    /// Gives a new segment the file that was prepared: its path, if there is one.
    pub fn give_next(&mut self, segment: &mut Segment) -> Option<PathBuf> {
        let file = self.next_file.take()?;
        self.ready += 1;
        self.recycled += u64::from(file.is_recycled);
        segment.room_mut().begin_with(file.len);
        Some(file.path)
    }

    /// Segments whose file was ready at the roll, and how many of those files had been another
    /// segment's before.
    pub fn counters(&self) -> (u64, u64) {
        (self.ready, self.recycled)
    }

    /// The next segment's file is open.
    pub fn has_open_file(&self) -> bool {
        self.next_file.is_open()
    }
}
