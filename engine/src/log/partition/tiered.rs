//! The log's side of tiered storage: what the uploader should copy, what it has committed, and
//! which offsets are only in the store.

use std::ops::Range;
use std::sync::Arc;

use super::Partition;
use crate::format::checkpoint::EpochStart;
use crate::format::remote::{DeletedBatches, Manifest, RemoteSegment};
use crate::log::damage::Damage;
use crate::log::durable::marks::Mark;
use crate::log::producers::rejected::FirstBatch;
use crate::log::remote::{AppendRefusal, offset};
use crate::log::segments::segment::{Phase, Segment};
use crate::policy::tiering::TieringMode;
use crate::types::{Micros, Offset, WallMs};

/// The part of a local segment that can be copied: whole batches, durable and in its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalSegment {
    pub base: i64,
    /// The offset after that part. For a sealed segment, this is the next one's base offset.
    pub end: i64,
    pub bytes: u64,
    pub max_timestamp: WallMs,
    /// The number of entries in the `.txnindex` file, and its checksum once it is final.
    pub aborted: u64,
    pub aborted_crc: u32,
    pub damage: Vec<Damage>,
}

/// The first `bytes` of a segment, which end with a whole batch before the offset `end`.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct SegmentPrefix {
    pub base: i64,
    pub end: i64,
    pub bytes: u64,
}

/// A takeover raises the leader epochs by this much. The old server may have raised its own after
/// its last tick, once per restart, and their consumers must detect the truncation too.
pub const TAKEOVER_EPOCHS: i32 = 1000;

/// The end of the records that the bucket has.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct CopiedEnd {
    pub end: Offset,
    /// Its position in its segment, unless it is that segment's end.
    pub position: u64,
}

/// A log as the uploader sees it.
#[derive(Clone, Debug)]
pub struct CopyState {
    pub mode: TieringMode,
    pub is_compacted: bool,
    /// A segment is known to be damaged or missing.
    pub has_damage: bool,
    /// Damage that ends at this offset may hide the outcome of a transaction.
    pub undecided_until: Option<i64>,
    /// The cleaner is replacing segments, or their indexes are being rewritten after a crash. The
    /// files may not match `sealed`, so none may be copied now.
    pub is_swapping: bool,
    pub log_start: i64,
    /// The records from `log_start` up to this offset are only in the store.
    pub local_start: i64,
    pub epochs: Vec<EpochStart>,
    /// The sealed segments with records at or after `log_start`, oldest first.
    pub sealed: Vec<LocalSegment>,
    /// The segment after those.
    pub tail: LocalSegment,
    pub staged_end: i64,
    /// The staged size of `tail` and all later segments, unless all their records are deleted.
    pub unsealed_bytes: u64,
    pub uncopied_since: Option<Micros>,
}

impl Partition {
    /// Takes a manifest that is committed, and durably saved in the log's directory. Starts a
    /// retention pass, which evicts the segments that are beyond the local retention.
    pub fn set_remote(&mut self, manifest: Arc<Manifest>, wall: WallMs) {
        self.retention.move_start(offset(manifest.log_start), self.durable.high());
        self.remote.set(manifest, self.segments.first_base());
        self.drop_remote_if_disabled();
        self.retain(wall);
    }

    /// Gives up the evicted records if the topic's settings ask for that.
    pub(super) fn drop_remote_if_disabled(&mut self) {
        let is_disabled = self.common.config.tiering.mode == TieringMode::Delete;
        if is_disabled && self.remote.manifest().is_some() {
            let (first, high) = (self.segments.first_base(), self.durable.high());
            self.retention.delete_to(first, high, true);
            self.remote.forget();
            self.common.wake.soon();
        }
    }

    /// Returns true if the log has had a manifest since it was opened, even if it has given it up.
    pub(crate) fn has_had_manifest(&self) -> bool {
        self.remote.was_saved()
    }

    pub(crate) fn remote_manifest(&self) -> Option<&Arc<Manifest>> {
        self.remote.manifest()
    }

    /// The evicted segments with records at or after the log start offset, oldest first.
    pub fn remote_segments(&self) -> &[RemoteSegment] {
        self.remote.evicted(self.log_start(), self.segments.first_base())
    }

    /// The first offset that can be read without the object store.
    #[inline]
    pub fn local_start(&self) -> Offset {
        let start = self.log_start();
        if self.remote.has_evicted(start) { start.max(self.segments.first_base()) } else { start }
    }

    /// The end offset of the last committed segment.
    pub(crate) fn copied_end(&self) -> Option<Offset> {
        self.remote.manifest()?.segments_end().map(offset)
    }

    /// The time since which the oldest record without a copy has waited in this process.
    pub(crate) fn uncopied_since(&self) -> Option<Micros> {
        self.remote.uncopied_since(self.log_start(), self.staged_end())
    }

    /// Rejects appends for this reason, or accepts them again.
    pub fn refuse_appends(&mut self, why: Option<AppendRefusal>) {
        self.remote.refuse_appends(why);
    }

    /// Rejects appends to a copied log while it has an uncopied record that is older than this.
    pub(crate) fn limit_lag(&mut self, most: Option<Micros>) {
        self.remote.limit_lag(most);
    }

    #[inline(never)]
    pub(super) fn copy_lags_beyond(&self, most: Micros, now: Micros) -> bool {
        let since = self.uncopied_since();
        self.config().tiering.copies() && since.is_some_and(|since| now.since(since) > most)
    }

    /// Describes what can be copied now.
    pub fn to_copy(&self) -> CopyState {
        let start = self.log_start();
        let pairs = || self.segments.iter().zip(self.segments.iter().skip(1));
        let count = pairs().take_while(|(segment, next)| self.is_final(segment, next)).count();
        let sealed = pairs()
            .take(count)
            .filter(|(_, next)| next.base() > start)
            .map(|(one, next)| part_of(one, Mark { end: next.base(), ..one.progress().staged() }));
        let is_resealing = self.segments.iter().take(count).any(|it| it.phase() != Phase::Sealed);
        let unsealed = || self.segments.iter().skip(count);
        let tail = unsealed().next().expect("the last segment is never final");
        let staged = unsealed().map(|one| one.progress().staged());
        CopyState {
            mode: self.common.config.tiering.mode,
            is_compacted: self.common.config.compacted,
            has_damage: self.lookup.has_damage(),
            undecided_until: self.producers.transactions().undecided_until(),
            is_swapping: !self.swap_gate.is_idle() || is_resealing,
            log_start: start.get(),
            local_start: self.local_start().get(),
            epochs: self.retention.epochs().to_vec(),
            sealed: sealed.collect(),
            // Bytes that are durable in the journal may not be in the file yet.
            tail: part_of(tail, tail.progress().durable().min(tail.progress().written())),
            staged_end: self.staged_end().get(),
            unsealed_bytes: staged.filter(|mark| mark.end > start).map(|mark| mark.pos).sum(),
            uncopied_since: self.uncopied_since(),
        }
    }

    /// The durable part of the last segment that would survive a crash.
    pub fn durable_prefix(&self) -> SegmentPrefix {
        let end = self.durable.durable();
        let newest = self.segments.numbers().rev();
        let survives =
            |one: &&Segment| one.base() < end || one.base() == end && one.file().is_name_durable();
        let found = newest.filter_map(|number| self.segments.get(number)).find(survives);
        let base = found.map_or(end, Segment::base);
        let bytes = found.filter(|_| base < end).map_or(0, |one| match one.progress().durable() {
            own if own.end <= end => own.pos,
            // A flush that ends after the log was poisoned advances only its segment.
            own => own.pos - (one.point(own).bytes - self.durable.durable_point().bytes),
        });
        SegmentPrefix { base: base.get(), end: end.get(), bytes }
    }

    /// The whole segments that end after `from` and precede the one with the base offset `until`.
    pub(crate) fn segments_between(&self, from: i64, until: i64) -> Vec<SegmentPrefix> {
        if from >= until {
            return Vec::new();
        }
        let all = (self.segments.floor(offset(from))..).map_while(|number| {
            let (one, end) = (self.segments.get(number)?, self.segments.next_base(number)?);
            let bytes = one.progress().staged().pos;
            Some(SegmentPrefix { base: one.base().get(), end: end.get(), bytes })
        });
        all.take_while(|one| one.end <= until).collect()
    }

    /// Returns true if some durable records may be only in the local journal and in memory.
    pub(crate) fn has_unwritten(&self) -> bool {
        self.tail.has_unwritten()
    }

    /// Copies the last bytes of a durable range, as far as the segment's file does not have them
    /// yet.
    pub(crate) fn copy_unwritten(&self, base: i64, range: Range<u64>) -> Vec<u8> {
        let end = range.end;
        let (from, pieces) = self.unwritten(offset(base), range);
        let mut bytes = Vec::with_capacity((end - from) as usize);
        pieces.for_each(|piece| bytes.extend_from_slice(&piece));
        bytes
    }

    pub(crate) fn leader_epochs(&self) -> &[EpochStart] {
        self.retention.epochs()
    }

    pub(crate) fn set_copied_end(&mut self, CopiedEnd { end, position }: CopiedEnd) {
        self.remote.set_tail_end(end);
        self.reveal(Mark { end, pos: position });
    }

    /// Lets the high watermark wait for the copy from now on, or no longer.
    pub(crate) fn show_only_copied(&mut self, is_on: bool) {
        if !is_on {
            self.reveal(Mark { end: self.durable.durable(), pos: self.durable_prefix().bytes });
            self.remote.set_unconfirmed_end(Offset::ZERO);
        }
        self.durable.hold_high(is_on);
    }

    /// The same for a log that was just opened, whose last records the bucket may lack.
    pub(crate) fn show_only_copied_from_start(&mut self) {
        self.remote.set_unconfirmed_end(self.durable.high());
        self.durable.hold_high(true);
    }

    /// Returns true if readers must wait until a tick has confirmed the recovered records.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.remote.is_unconfirmed()
    }

    /// Returns true if the log was opened with `remote.acks`, and recovery may have left some of a
    /// producer's last batches out of its window.
    pub(crate) fn has_recovered_window(&self, producer_id: i64) -> bool {
        self.producers.has_window_before(producer_id, self.remote.recovered_end().get())
    }

    /// Returns the last batch of each recent producer that has none among the offsets `kept`. The
    /// bucket keeps only those offsets, so a new owner needs these batches to recognize a retry.
    pub(crate) fn deleted_batches(
        &self,
        kept: Range<i64>,
        now: Micros,
        silence_ms: i64,
    ) -> DeletedBatches {
        let before = kept.start;
        DeletedBatches { before, batches: self.producers.deleted_batches(kept, now, silence_ms) }
    }

    /// Finds the last takeover in the leader epochs. Call this when the log has been opened.
    pub(crate) fn expect_sequence_gaps(&mut self) {
        let is_takeover =
            |pair: &&[EpochStart]| pair[1].epoch.saturating_sub(pair[0].epoch) >= TAKEOVER_EPOCHS;
        if let Some(end) =
            self.leader_epochs().windows(2).rfind(is_takeover).map(|it| it[1].start_offset)
        {
            self.producers.expect_gaps(end);
        }
    }

    /// Makes the next batch of each transaction ask the coordinator, which may have aborted it.
    pub(crate) fn verify_transactions_again(&mut self) {
        self.producers.verify_again(self.staged_end().get());
    }

    /// Returns true if the last takeover has lost the batches before this one.
    pub(crate) fn allow_sequence_gap(&mut self, batch: FirstBatch) -> bool {
        self.producers.allow_gap(batch)
    }

    fn reveal(&mut self, until: Mark) {
        self.durable.reveal(&mut self.segments, until);
        self.producers.transactions_mut().advance(self.durable.high());
    }

    /// The base offset of the segment that holds `offset`, or will.
    pub(crate) fn segment_base_of(&self, offset: Offset) -> Offset {
        self.segments.get(self.segments.floor(offset)).map_or(offset, Segment::base)
    }

    /// Returns true if `segment` may be offered as sealed. It must then be offered after every
    /// restart too: the uploader drops the copy of a segment that is not, and the log could evict
    /// by that copy meanwhile. So its successor must survive a crash, and a segment that recovery
    /// has scanned counts before it is sealed again.
    fn is_final(&self, segment: &Segment, next: &Segment) -> bool {
        let is_followed = next.phase() == Phase::Sealed || next.file().is_name_durable();
        next.base() <= self.active_at_open || (segment.phase() == Phase::Sealed && is_followed)
    }
}

fn part_of(segment: &Segment, until: Mark) -> LocalSegment {
    LocalSegment {
        base: segment.base().get(),
        end: until.end.get(),
        bytes: until.pos,
        max_timestamp: segment.index().max_timestamp().0,
        aborted: segment.aborted(),
        aborted_crc: if segment.phase() == Phase::Sealed { segment.aborted_crc() } else { 0 },
        damage: segment.damage().ranges().to_vec(),
    }
}
