//! Answers questions about a log: its offsets, sizes, counters and state.

use super::Partition;
use crate::format::snapshot::ProducerEntry;
use crate::log::acks::Waiter;
use crate::log::config::LogConfig;
use crate::log::health::PartitionState;
use crate::log::lookup::view::View;
use crate::log::retention::epochs::Diverged;
use crate::log::segments::segment::Phase;
use crate::types::Offset;

/// Counts of everything that a log did since it was opened.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct LogCounters {
    pub appends: u64,
    pub batches: u64,
    pub records: u64,
    pub bytes: u64,
    pub writes: u64,
    pub flushes: u64,
    /// Acks released. Divided by `flushes` they say how many appends one flush serves.
    pub acks: u64,
    pub rolls: u64,
    /// Segments whose file was ready before the roll, with zeros in it.
    pub segments_ready: u64,
    /// Those of them whose file retention had taken away from an older segment.
    pub segments_recycled: u64,
    pub segments_deleted: u64,
    pub bytes_deleted: u64,
    /// Segments whose greatest timestamp lay in the future when their age was judged.
    pub segments_from_the_future: u64,
    pub refused: u64,
    /// Batches that were in the log already.
    pub duplicates: u64,
    /// Appends refused for a gap in their sequences.
    pub out_of_order: u64,
    pub producers_expired: u64,
}

impl Partition {
    pub fn log_start(&self) -> Offset {
        self.retention.start()
    }

    /// Readers see everything before it.
    pub fn high_watermark(&self) -> Offset {
        self.durable.high()
    }

    pub fn staged_end(&self) -> Offset {
        self.durable.staged()
    }

    pub fn written_end(&self) -> Offset {
        self.durable.written()
    }

    pub fn durable_end(&self) -> Offset {
        self.durable.durable()
    }

    pub fn leader_epoch(&self) -> i32 {
        self.leader_epoch
    }

    /// Everything before it is flushed in its segment, and sealed segments have their indexes and
    /// names: a start need not read what lies before it.
    pub fn recovery_point(&self) -> Offset {
        let open = self.segments.live().next().expect("the active segment is live");
        match open.phase() {
            Phase::Sealed => self.durable.flushed(),
            // Never at its very end: the next segment may begin there, and the scan with it.
            Phase::Active | Phase::Rolled => {
                let last =
                    Offset::new(open.progress().staged().end.get() - 1).unwrap_or(open.base());
                self.durable.flushed().min(last.max(open.base()))
            }
        }
    }

    /// Bytes written and not yet durable: what a power cut could take now.
    pub fn unflushed_bytes(&self) -> u64 {
        self.written_bytes().saturating_sub(self.durable.settled().bytes)
    }

    /// The number of ranges that are known to be damaged on the disk, and the first offset of the
    /// first one.
    pub fn damage(&self) -> (u64, Offset) {
        if !self.lookup.has_damage() {
            return (0, Offset::ZERO);
        }
        let mut ranges = self.segments.iter().flat_map(|segment| segment.damage().first_offsets());
        let first = ranges.next();
        (first.map_or(0, |_| 1 + ranges.count() as u64), first.unwrap_or(Offset::ZERO))
    }

    pub fn state(&self) -> &PartitionState {
        self.health.state()
    }

    pub fn counters(&self) -> LogCounters {
        let (segments_ready, segments_recycled) = self.prealloc.counters();
        let deleted = self.retention.deleted();
        LogCounters {
            writes: self.write.writes(),
            flushes: self.durable.flushes(),
            acks: self.acks.released(),
            rolls: self.segments.rolls(),
            segments_ready,
            segments_recycled,
            segments_deleted: deleted.segments,
            bytes_deleted: deleted.bytes,
            segments_from_the_future: deleted.from_the_future,
            producers_expired: self.producers.expired(),
            ..self.counters
        }
    }

    /// Producers remembered, whether or not they still write.
    pub fn producers_known(&self) -> usize {
        self.producers.len()
    }

    /// The state of each producer that is remembered.
    pub fn producers(&self) -> Vec<ProducerEntry> {
        self.producers.entries()
    }

    /// The greatest producer id in the log, as far as its snapshots and batches were read; -1:
    /// none.
    pub fn greatest_producer_id(&self) -> i64 {
        self.producers.greatest_id()
    }

    pub fn config(&self) -> &LogConfig {
        &self.common.config
    }

    pub fn dir(&self) -> &std::path::Path {
        &self.common.dir
    }

    /// Bytes of all `.log` files, staged ones included.
    pub fn size_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.progress().staged().pos).sum()
    }

    /// Bytes of indexes in memory, the active segment's included.
    pub fn index_bytes(&self) -> usize {
        self.segments.index_bytes()
    }

    /// Base offset of the first segment that a restart would find.
    pub fn first_base(&self) -> Offset {
        self.files.first_removed().unwrap_or_else(|| {
            self.segments.iter().next().map_or(Offset::ZERO, |segment| segment.base())
        })
    }

    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Open files of this log.
    pub fn open_files(&self) -> usize {
        let next = usize::from(self.prealloc.has_open_file());
        self.files.open() + self.files.retired() + next
    }

    /// Open files of its segments and of what is being sealed. The others only wait for their
    /// readers.
    pub fn files_in_use(&self) -> usize {
        self.files.open() + usize::from(!self.seal.is_idle())
    }

    /// The first who waits until its records are on the disk, if they are written.
    pub fn waits_for_flush(&self) -> Option<Waiter> {
        self.acks.waits_for_flush()
    }

    /// The fourth watermark: no record below it is part of a transaction that has not ended.
    pub fn last_stable(&self) -> Offset {
        self.end_for(View::Committed)
    }

    /// Behind the last offset that a reader with this view may see.
    pub fn end_for(&self, view: View) -> Offset {
        self.lookup.end_for(view, self.log_start(), self.high_watermark())
    }

    /// The end of the records of `epoch`, and the epoch that this is true of: the greatest known
    /// one at or below it. `None` if it is newer than all that are known.
    pub fn end_offset_for_epoch(&self, epoch: i32) -> Option<(i32, Offset)> {
        self.retention.end_offset_for_epoch(epoch, self.written_end())
    }

    /// The epoch of the log's first record; -1 where that is not known.
    pub fn epoch_at_start(&self) -> i32 {
        self.retention.epoch_at_start()
    }

    /// Compares what a reader has read with this log. A reader that asks for `offset`, and has read
    /// up to there in `last_epoch`, must be told first if the log was cut below that offset.
    pub fn diverged(&self, offset: Offset, last_epoch: i32) -> Option<Diverged> {
        self.retention.diverged(offset, last_epoch, self.written_end())
    }

    /// Bytes of the log up to the end of what is written, counted since it was opened.
    pub(super) fn written_bytes(&self) -> u64 {
        let written = self.durable.written();
        let holder = self.segments.get(self.segments.floor(written)).expect("floor is a segment");
        holder.point(holder.progress().written().max(holder.progress().durable())).bytes
    }
}
