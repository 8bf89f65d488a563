//! Read-ahead for lagging consumers: decides which bytes to load while the last response is being
//! sent. The kernel's read-ahead works per descriptor, which consumers share, and not at all with
//! `O_DIRECT`.

use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;

use super::drop_behind::LoadedRanges;
use crate::io::FileId;
use crate::io::buffers::HUGE_PAGE_BYTES;
use crate::types::Handle;

/// The largest read-ahead window. A window starts at the size of the response and doubles. It
/// exceeds the reads in flight, so that a pause of the drive or of the consumer idles neither.
const WINDOW_BYTES_MAX: u64 = 32 << 20;
/// The next fetch looks up its offset in about this many bytes before the end of a response.
pub(in crate::shard) const LOOKUP_BYTES: u64 = 32 << 10;
/// A shard has one stream for this many bytes of its pool. A stream takes about 1/256 of that.
const POOL_BYTES_PER_STREAM: usize = 16 << 10;

/// The bytes of a file that the consumer of the response `sent` may need soon. They begin with a
/// huge page, because the kernel drops a folio only as a whole.
pub(in crate::shard) fn needed_around(sent: Range<u64>) -> Range<u64> {
    let huge = HUGE_PAGE_BYTES as u64;
    sent.start.saturating_sub(LOOKUP_BYTES) / huge * huge..sent.end + WINDOW_BYTES_MAX + huge
}

/// One consumer's sequential read of one file.
#[derive(Debug)]
struct Stream {
    file: FileId,
    /// The last response. It may end inside a batch, so the next one starts anywhere in it.
    sent: Range<u64>,
    /// The end of the range that was read ahead.
    until: u64,
    window: u64,
    _permit: Rc<()>,
}

/// The records of one partition in a response.
#[derive(Debug)]
pub(in crate::shard) struct SentRange {
    pub handle: Handle,
    pub file: FileId,
    pub range: Range<u64>,
    /// They had to be read from the disk.
    pub is_cold: bool,
    /// The end of the file's records.
    pub file_end: u64,
}

/// The shard's bounds on read-ahead.
#[derive(Debug)]
pub(in crate::shard) struct ReadAheadLimits<'a> {
    /// The windows of a connection share this many bytes.
    pub connection_bytes: u64,
    /// The bytes that may be read ahead now.
    pub available_bytes: u64,
    /// Large windows end at a multiple of this size.
    pub load_bytes: u64,
    pub pool_bytes: usize,
    /// Each stream of the shard holds a clone.
    pub permits: &'a Rc<()>,
}

/// The read-ahead state of one connection.
#[derive(Debug, Default)]
pub(crate) struct ReadAheadState {
    /// The partitions that have needed the disk, until they have caught up.
    streams: HashMap<Handle, Stream>,
    /// The last response was read from the disk.
    is_behind: bool,
    loaded: LoadedRanges,
}

impl ReadAheadState {
    pub fn is_behind(&self) -> bool {
        self.is_behind
    }

    pub fn set_behind(&mut self, disk: bool) {
        self.is_behind = disk;
    }

    pub(in crate::shard) fn loaded(&mut self) -> &mut LoadedRanges {
        &mut self.loaded
    }

    pub(in crate::shard) fn has_streams(&self) -> bool {
        !self.streams.is_empty()
    }

    /// Records a response. Returns the range to read ahead now.
    pub(in crate::shard) fn advance(
        &mut self,
        sent: SentRange,
        limits: &ReadAheadLimits<'_>,
    ) -> Option<Range<u64>> {
        let SentRange { handle, file, range, is_cold, file_end } = sent;
        let (start, end) = (range.start, range.end);
        let continues = |stream: &Stream| {
            stream.file == file && (stream.sent.start..=stream.sent.end).contains(&start)
        };
        let known = self.streams.remove(&handle).filter(continues);
        let may_begin =
            Rc::strong_count(limits.permits) * POOL_BYTES_PER_STREAM <= limits.pool_bytes;
        let (until, window) = match known {
            _ if end >= file_end => {
                self.streams.shrink_to(2 * self.streams.len());
                return None;
            }
            Some(stream) => (stream.until.max(end), 2 * stream.window),
            None if is_cold && may_begin => (end, end - start),
            None => return None,
        };
        let share = limits.connection_bytes / (self.streams.len() as u64 + 1);
        let window = window.min(share).min(WINDOW_BYTES_MAX);
        let target = match end + window {
            // The window is refilled in whole loads, or else when half of it is consumed.
            target if 2 * window >= limits.load_bytes => {
                (target + 1 - window.min(limits.load_bytes) / 2).next_multiple_of(limits.load_bytes)
            }
            target if until - end <= window / 2 => target,
            _ => until,
        };
        let ahead = until..target.min(file_end);
        let is_due = !ahead.is_empty() && ahead.end - until <= limits.available_bytes;
        let (until, _permit) = (if is_due { ahead.end } else { until }, Rc::clone(limits.permits));
        self.streams.insert(handle, Stream { file, sent: range, until, window, _permit });
        is_due.then_some(ahead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn advance(
        state: &mut ReadAheadState,
        permits: &Rc<()>,
        partition: u32,
        range: Range<u64>,
        is_cold: bool,
    ) -> Option<Range<u64>> {
        let (handle, file) = (Handle(partition), FileId { slot: partition, generation: 0 });
        let limits = ReadAheadLimits {
            connection_bytes: 48 * MIB,
            available_bytes: u64::MAX,
            load_bytes: MIB / 4,
            pool_bytes: 200 * POOL_BYTES_PER_STREAM,
            permits,
        };
        state.advance(SentRange { handle, file, range, is_cold, file_end: 1 << 30 }, &limits)
    }

    #[test]
    fn the_window_grows_although_each_reply_repeats_a_cut_batch() {
        let (mut state, permits, mut until) = (ReadAheadState::default(), Rc::default(), MIB);
        assert_eq!(advance(&mut state, &permits, 0, 0..MIB, false), None, "what is hot stays so");
        for pos in (0..20).map(|at| at * (MIB - 5000)) {
            if let Some(ahead) = advance(&mut state, &permits, 0, pos..pos + MIB, pos == 0) {
                assert_eq!(ahead.start, until);
                until = ahead.end;
            }
            let lead = until - (pos + MIB);
            assert!(
                lead >= if pos > 6 * MIB { 31 * MIB } else { MIB / 2 } && lead < 33 * MIB,
                "{pos}"
            );
        }
        assert_eq!(advance(&mut state, &permits, 0, 77..100, true), Some(100..123), "a seek");
    }

    #[test]
    fn partitions_share_the_connections_window_and_the_shards_streams() {
        let (mut state, permits) = (ReadAheadState::default(), Rc::default());
        let mut leads = [0; 300];
        for pos in (0..8).map(|round| round * MIB) {
            for (lead, partition) in leads.iter_mut().zip(0..) {
                let ahead = advance(&mut state, &permits, partition, pos..pos + MIB, true);
                *lead = ahead.map_or(0, |ahead| ahead.end - pos - MIB);
            }
        }
        assert_eq!(leads.iter().filter(|lead| **lead > 0).count(), 200);
        assert!(leads.iter().sum::<u64>() <= 60 * MIB);
        drop(state);
        assert_eq!(Rc::strong_count(&permits), 1);
    }
}
