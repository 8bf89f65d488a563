//! Read-only accessors of a partition: offsets, sizes, counters and state.

use super::Partition;
use crate::format::snapshot::ProducerEntry;
use crate::log::acks::Waiter;
use crate::log::config::LogConfig;
use crate::log::health::PartitionState;
use crate::log::lookup::isolation::View;
use crate::log::retention::epochs::DivergingEpoch;
use crate::log::segments::segment::Phase;
use crate::types::Offset;

/// A log's counters since it was opened.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct LogCounters {
    pub appends: u64,
    pub batches: u64,
    pub records: u64,
    pub bytes: u64,
    pub writes: u64,
    pub flushes: u64,
    /// Successful acks. Divided by `flushes`, this is the mean size of a group commit.
    pub acks: u64,
    pub rolls: u64,
    /// Segments that got a zero-filled file at their roll.
    pub segments_ready: u64,
    /// The part of `segments_ready` that reused the file of a deleted segment.
    pub segments_recycled: u64,
    pub segments_deleted: u64,
    pub bytes_deleted: u64,
    /// Segments whose maximum timestamp was in the future when retention checked their age.
    pub segments_from_the_future: u64,
    pub refused: u64,
    /// Duplicate batches.
    pub duplicates: u64,
    /// Appends rejected for a sequence gap.
    pub out_of_order: u64,
    pub producers_expired: u64,
}

impl Partition {
    pub fn log_start(&self) -> Offset {
        self.retention.start()
    }

    /// The offset up to which readers may fetch.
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

    /// The offset before which recovery need not scan: the records are flushed in their segments,
    /// and sealed segments have durable indexes and directory entries. An old segment whose indexes
    /// are being rebuilt does not lower it, or damage behind that segment would count as torn.
    pub fn recovery_point(&self) -> Offset {
        let open = self.segments.live().next().expect("the active segment is live");
        let point = match open.phase() {
            Phase::Sealed => self.durable.flushed(),
            // Stay below the segment's end: the next one may start there, and the scan would skip
            // this unsealed one.
            Phase::Active | Phase::Rolled => {
                let last =
                    Offset::new(open.progress().staged().end.get() - 1).unwrap_or(open.base());
                self.durable.flushed().min(last.max(open.base()))
            }
        };
        point.max(self.recovery_point_min)
    }

    /// The bytes that are written but not durable, which a power failure could lose.
    pub fn unflushed_bytes(&self) -> u64 {
        self.written_bytes().saturating_sub(self.durable.durable_point().bytes)
    }

    /// The number of known damaged ranges, and the first offset of the first one.
    pub fn damage(&self) -> (u64, Offset) {
        if !self.lookup.has_damage() {
            return (0, Offset::ZERO);
        }
        let damaged = self.lookup.damaged().iter().filter_map(|base| self.segments.by_base(*base));
        let mut ranges = damaged.flat_map(|(_, segment)| segment.damage().ranges());
        let first = ranges.next().map(|damage| damage.first);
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

    /// The number of producers whose state is kept.
    pub fn producers_known(&self) -> usize {
        self.producers.len()
    }

    /// The state of each known producer.
    pub fn producers(&self) -> Vec<ProducerEntry> {
        self.producers.entries()
    }

    /// The greatest producer id in the snapshots and batches that were read, or -1.
    pub fn greatest_producer_id(&self) -> i64 {
        self.producers.greatest_id()
    }

    pub fn config(&self) -> &LogConfig {
        &self.common.config
    }

    pub fn dir(&self) -> &std::path::Path {
        &self.common.dir
    }

    /// The size of all `.log` files, including staged bytes.
    pub fn size_bytes(&self) -> u64 {
        self.segments.size_bytes()
    }

    /// The memory used by indexes, including the active segment's and its aborted transactions.
    pub fn index_bytes(&self) -> usize {
        self.segments.index_bytes()
    }

    /// The base offset of the first segment that a restart would find. This is 0 for a tiered log,
    /// whose saved manifest may list segments of any age.
    pub fn first_base(&self) -> Offset {
        if self.remote.may_be_saved(&self.common.config) {
            return Offset::ZERO;
        }
        self.files.first_removed().unwrap_or_else(|| self.segments.first_base())
    }

    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// The number of this log's open files.
    pub fn open_files(&self) -> usize {
        let next = usize::from(self.prealloc.has_open_file());
        self.files.open() + self.files.retired() + next
    }

    /// The number of open files, without those that only wait for their last reader.
    pub fn files_in_use(&self) -> usize {
        self.files.open() + usize::from(!self.seal.is_idle())
    }

    /// The first waiter whose records are written and await a flush.
    pub fn first_flush_waiter(&self) -> Option<Waiter> {
        self.acks.first_flush_waiter()
    }

    /// The last stable offset: no record before it belongs to an open transaction.
    pub fn last_stable(&self) -> Offset {
        self.end_for(View::Committed)
    }

    /// The offset up to which a reader with this isolation level may fetch.
    pub fn end_for(&self, view: View) -> Offset {
        view.end(self.producers.transactions(), self.log_start(), self.high_watermark())
    }

    /// The greatest known leader epoch up to `epoch`, and its end offset. Returns `None` if `epoch`
    /// is newer than all known ones.
    pub fn end_offset_for_epoch(&self, epoch: i32) -> Option<(i32, Offset)> {
        self.retention.end_offset_for_epoch(epoch, self.written_end())
    }

    /// The leader epoch of the record at `offset`, or -1 if it is unknown.
    pub fn epoch_at(&self, offset: Offset) -> i32 {
        self.retention.epoch_at(offset)
    }

    /// Detects truncation for a reader that fetches `offset` and last read in `last_epoch`.
    pub fn diverged(&self, offset: Offset, last_epoch: i32) -> Option<DivergingEpoch> {
        self.retention.diverged(offset, last_epoch, self.written_end())
    }

    /// The byte position, across segments, up to which the log is written.
    pub(super) fn written_bytes(&self) -> u64 {
        let written = self.durable.written();
        let holder = self.segments.get(self.segments.floor(written)).expect("floor is a segment");
        holder.point(holder.progress().written().max(holder.progress().durable())).bytes
    }
}
