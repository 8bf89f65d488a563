//! A log's committed manifest, which describes its copy in the object store.
//!
//! A segment that the manifest lists may be *evicted*: its local files are deleted, but its records
//! stay in the log. `retention` chooses the segments. The log never talks to the store.

mod lag;

use std::collections::VecDeque;
use std::sync::Arc;

use super::config::LogConfig;
use super::error::AppendError;
use super::segments::segment::Segment;
use crate::format::remote::{Manifest, RemoteSegment};
use crate::types::{Micros, Offset};
use lag::UncopiedTimes;

/// The reason why tiered storage rejects a log's appends.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum AppendRefusal {
    /// Another server owns the bucket's prefix.
    Fenced,
    /// An uncopied record is older than `--remote-lag-max`.
    Lag,
}

#[derive(Debug, Default)]
pub(super) struct RemoteTier {
    manifest: Option<Arc<Manifest>>,
    /// This process has committed the manifest. One that recovery loaded permits no eviction: a
    /// pending commit may drop its segments, or another server may own them by now.
    is_confirmed: bool,
    /// The partition's directory has, or had, a saved manifest.
    was_saved: bool,
    /// The end offset of the last evicted segment, or 0.
    evicted_end: Offset,
    /// The base and end offsets of the evicted segments whose `.txnindex` is still on disk.
    txn_indexes: VecDeque<(Offset, Offset)>,
    /// The offset up to which the remote journal continues the manifest, once that is known.
    tail_end: Option<Offset>,
    /// Recovery has put the high watermark here, although readers may see only copied records.
    unconfirmed_end: Offset,
    /// The same offset, which stays if `remote.acks` is turned off: producers still retry the
    /// batches that waited for the copy before the start.
    recovered_end: Offset,
    refusal: Option<AppendRefusal>,
    /// Appends are refused while an uncopied record is older than this.
    lag_max: Option<Micros>,
    uncopied: UncopiedTimes,
}

impl RemoteTier {
    /// Starts from the saved manifest of a log whose first local segment begins at `first_local`.
    pub fn recovered(manifest: Option<Manifest>, start: Offset, first_local: Offset) -> RemoteTier {
        let mut tier = RemoteTier::default();
        let Some(manifest) = manifest else { return tier };
        let evicted = manifest.segments_between(start.get(), first_local.get()).iter();
        let kept = evicted.filter(|segment| segment.aborted > 0);
        tier.txn_indexes = kept.map(|one| (offset(one.base), offset(one.end))).collect();
        tier.set(Arc::new(manifest), first_local);
        RemoteTier { is_confirmed: false, ..tier }
    }

    /// Replaces the manifest with a newly committed one.
    pub fn set(&mut self, manifest: Arc<Manifest>, first_local: Offset) {
        let evicted = manifest.segments_between(0, first_local.get());
        self.evicted_end = evicted.last().map_or(Offset::ZERO, |last| offset(last.end));
        self.manifest = Some(manifest);
        (self.is_confirmed, self.was_saved) = (true, true);
    }

    /// Drops the manifest, whose objects are about to be deleted.
    pub fn forget(&mut self) {
        (self.manifest, self.tail_end, self.evicted_end) = (None, None, Offset::ZERO);
        self.uncopied = UncopiedTimes::default();
    }

    pub fn manifest(&self) -> Option<&Arc<Manifest>> {
        self.manifest.as_ref()
    }

    pub fn set_tail_end(&mut self, end: Offset) {
        self.tail_end = Some(end);
    }

    pub fn set_unconfirmed_end(&mut self, end: Offset) {
        (self.unconfirmed_end, self.recovered_end) = (end, end.max(self.recovered_end));
    }

    pub fn recovered_end(&self) -> Offset {
        self.recovered_end
    }

    pub fn is_unconfirmed(&self) -> bool {
        self.tail_end.unwrap_or_default() < self.unconfirmed_end
    }

    #[inline]
    pub fn has_any_copy(&self) -> bool {
        self.manifest.is_some() || self.tail_end.is_some()
    }

    pub fn was_saved(&self) -> bool {
        self.was_saved
    }

    /// Returns true if a restart may find a saved manifest. The first local segment then does not
    /// tell the log start offset, which must always be checkpointed.
    pub fn may_be_saved(&self, config: &LogConfig) -> bool {
        self.was_saved || config.tiering.has_store
    }

    /// Returns true if records at or after `start` are only in the store.
    #[inline]
    pub fn has_evicted(&self, start: Offset) -> bool {
        self.evicted_end > start
    }

    /// The evicted segments with records at or after `start`.
    pub fn evicted(&self, start: Offset, first_local: Offset) -> &[RemoteSegment] {
        let manifest = self.manifest.as_ref();
        manifest.map_or(&[], |manifest| manifest.segments_between(start.get(), first_local.get()))
    }

    /// Returns true if copied segments may be evicted. Compaction needs all segments on disk.
    pub fn may_evict(&self, config: &LogConfig) -> bool {
        let is_owner = self.is_confirmed && self.refusal != Some(AppendRefusal::Fenced);
        is_owner && self.manifest.is_some() && config.tiering.copies() && !config.compacted
    }

    /// Returns true if the manifest lists this segment, which ends at `end`, as it is now. It may
    /// have been compacted, reindexed or repaired since its upload, or have grown after a crash
    /// undid a roll.
    pub fn has_copy(&self, segment: &Segment, end: Offset) -> bool {
        let rows = self.manifest.as_ref().map_or(&[][..], |manifest| &manifest.segments);
        let found = rows.binary_search_by_key(&segment.base().get(), |row| row.base);
        let local = (end.get(), segment.progress().staged().pos, segment.aborted());
        found
            .map(|at| &rows[at])
            .is_ok_and(|row| !row.is_damaged && (row.end, row.bytes, row.aborted.into()) == local)
    }

    pub fn note_evicted(&mut self, segment: &Segment, end: Offset) {
        self.evicted_end = end;
        if segment.aborted() > 0 {
            self.txn_indexes.push_back((segment.base(), end));
        }
    }

    /// Takes the base offset of the next evicted segment that ends at or before `start` and still
    /// has a `.txnindex`.
    pub fn pop_txn_index(&mut self, start: Offset) -> Option<Offset> {
        self.txn_indexes.pop_front_if(|(_, end)| *end <= start).map(|(base, _)| base)
    }

    pub fn refuse_appends(&mut self, why: Option<AppendRefusal>) {
        self.refusal = why;
    }

    pub fn limit_lag(&mut self, most: Option<Micros>) {
        self.lag_max = most;
    }

    #[inline]
    pub fn lag_max(&self) -> Option<Micros> {
        self.lag_max
    }

    #[inline]
    pub fn check_accepts_appends(&self) -> Result<(), AppendError> {
        match self.refusal {
            None => Ok(()),
            Some(AppendRefusal::Fenced) => Err(AppendError::Fenced),
            Some(AppendRefusal::Lag) => Err(AppendError::RemoteLag),
        }
    }

    /// Notes the time of the records that were staged since the last call.
    pub fn note_staged(&mut self, start: Offset, staged: Offset, now: Micros) {
        self.uncopied.note(self.first_uncopied(start), staged, now);
    }

    /// The time at which the oldest record without a copy was staged, or the log was opened.
    pub fn uncopied_since(&self, start: Offset, staged: Offset) -> Option<Micros> {
        let first = self.first_uncopied(start);
        self.uncopied.time_of(first).filter(|_| first < staged)
    }

    fn first_uncopied(&self, start: Offset) -> Offset {
        let sealed_end = self.manifest.as_ref().map(|manifest| offset(manifest.end()));
        sealed_end.max(self.tail_end).map_or(start, |end| end.max(start))
    }
}

/// Converts an offset of a validated manifest, which is never negative.
pub(super) fn offset(raw: i64) -> Offset {
    Offset::new(raw).unwrap_or(Offset::ZERO)
}
