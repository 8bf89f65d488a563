//! Decides, by Kafka's rules, which range of a log is cleanable and whether compaction is due.

/// The properties of a closed segment that these rules use.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CleanerSegment {
    pub base: i64,
    pub bytes: u64,
    /// The largest timestamp, in milliseconds since 1970; -1 if there is none.
    pub newest_ms: i64,
}

/// Settings of a compacted topic.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CompactionConfig {
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub dirty_millionths: u32,
    /// `min.compaction.lag.ms`: younger records are not compacted.
    pub lag_min_ms: i64,
    /// `max.compaction.lag.ms`: older dirty records force a compaction, whatever the dirty ratio.
    pub lag_max_ms: i64,
    /// `delete.retention.ms`: the time for which tombstones are retained.
    pub delete_retention_ms: i64,
}

impl Default for CompactionConfig {
    fn default() -> Self {
        CompactionConfig {
            dirty_millionths: 500_000,
            lag_min_ms: 0,
            lag_max_ms: i64::MAX,
            delete_retention_ms: 24 * 3600 * 1000,
        }
    }
}

/// The offsets that bound the cleanable range.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct CleanerOffsets {
    pub start: i64,
    pub end: i64,
    /// The last stable offset: the start of the oldest open transaction.
    pub last_stable: i64,
    /// Base offset of the first segment that is active or not durable yet.
    pub growing: i64,
    /// The cleaner checkpoint, if known: all earlier offsets are compacted.
    pub clean_to: Option<i64>,
}

/// The range of a log that can be compacted now.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Cleanable {
    pub first_dirty: i64,
    /// Base offset of the first uncleanable segment.
    pub end: i64,
    pub clean_bytes: u64,
    pub dirty_bytes: u64,
}

impl Cleanable {
    /// The dirty ratio, in millionths.
    pub fn dirty_millionths(&self) -> u32 {
        let all = u128::from(self.clean_bytes) + u128::from(self.dirty_bytes);
        let part = (u128::from(self.dirty_bytes) * 1_000_000).checked_div(all);
        part.map_or(0, |part| part as u32)
    }

    /// True if compaction is due. `oldest_ms` is the timestamp of the first dirty record, if any.
    pub fn is_due(&self, config: &CompactionConfig, oldest_ms: Option<i64>, now_ms: i64) -> bool {
        let is_old =
            oldest_ms.is_some_and(|oldest| oldest < now_ms.saturating_sub(config.lag_max_ms));
        self.dirty_bytes > 0 && (is_old || self.dirty_millionths() > config.dirty_millionths)
    }
}

/// Finds the cleanable range. `segments` are all closed segments, in order.
pub fn cleanable(
    segments: &[CleanerSegment],
    ends: &CleanerOffsets,
    config: &CompactionConfig,
    now_ms: i64,
) -> Cleanable {
    let known = ends.clean_to.filter(|clean_to| (ends.start..=ends.end).contains(clean_to));
    let first_dirty = known.unwrap_or(ends.start);
    let next_bases = segments.iter().skip(1).map(|next| next.base).chain([ends.growing]);
    let each = || segments.iter().zip(next_bases.clone());
    let young_from = now_ms.saturating_sub(config.lag_min_ms);
    let is_young = |one: &CleanerSegment| config.lag_min_ms > 0 && one.newest_ms > young_from;
    let mut dirty = each().filter(|(_, next)| *next > first_dirty).map(|(one, _)| one);
    let young = dirty.find(|one| is_young(one)).map_or(i64::MAX, |one| one.base);
    let bound = ends.last_stable.min(ends.growing).min(young).max(first_dirty);
    // A segment is compacted whole or not at all.
    let first = segments.first().map_or(ends.growing, |first| first.base);
    let end = each().map(|(_, next)| next).take_while(|next| *next <= bound).last();
    let end = end.unwrap_or(first);
    let clean = segments.iter().filter(|one| one.base < first_dirty);
    let dirty = each().filter(|(one, next)| *next > first_dirty && one.base < end);
    Cleanable {
        first_dirty,
        end,
        clean_bytes: clean.map(|one| one.bytes).sum(),
        dirty_bytes: dirty.map(|(one, _)| one.bytes).sum(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Segments of 10 offsets and 100 bytes each; the newest record of each is as old as its base.
    fn segments(many: i64) -> Vec<CleanerSegment> {
        (0..many)
            .map(|at| CleanerSegment { base: at * 10, bytes: 100, newest_ms: at * 10 })
            .collect()
    }

    fn ends(many: i64, clean_to: Option<i64>) -> CleanerOffsets {
        let end = many * 10 + 5;
        CleanerOffsets { start: 0, end, last_stable: end, growing: many * 10, clean_to }
    }

    #[test]
    fn only_closed_segments_without_open_transactions_are_cleanable() {
        let config = CompactionConfig::default();
        let all = cleanable(&segments(4), &ends(4, None), &config, 1_000);
        assert_eq!((all.first_dirty, all.end, all.dirty_bytes), (0, 40, 400));
        let open = CleanerOffsets { last_stable: 25, ..ends(4, None) };
        let before = cleanable(&segments(4), &open, &config, 1_000);
        assert_eq!((before.end, before.dirty_bytes), (20, 200));
        let young = CompactionConfig { lag_min_ms: 980, ..config };
        assert_eq!(cleanable(&segments(4), &ends(4, None), &young, 1_000).end, 30);
    }

    #[test]
    fn a_log_is_due_by_its_dirty_part_or_by_its_oldest_record() {
        let config = CompactionConfig::default();
        let part = |clean_to| cleanable(&segments(4), &ends(4, Some(clean_to)), &config, 1_000);
        assert_eq!(
            [0, 10, 20, 40].map(|to| part(to).dirty_millionths()),
            [1_000_000, 750_000, 500_000, 0]
        );
        assert!(part(10).is_due(&config, None, 1_000) && !part(20).is_due(&config, None, 1_000));
        let hurried = CompactionConfig { lag_max_ms: 100, ..config };
        assert!(part(30).is_due(&hurried, Some(30), 1_000));
        assert!(!part(30).is_due(&hurried, Some(950), 1_000));
        assert!(!part(40).is_due(&hurried, Some(40), 1_000), "nothing is left to compact");
    }

    #[test]
    fn a_checkpoint_outside_the_log_counts_for_nothing() {
        let config = CompactionConfig::default();
        for wrong in [-1, 46, 1_000] {
            assert_eq!(cleanable(&segments(4), &ends(4, Some(wrong)), &config, 0).first_dirty, 0);
        }
    }
}
