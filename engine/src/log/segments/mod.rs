//! The ordered list of a log's segments, which all parts share.
//!
//! Each segment has a number, by which operations in flight refer to it. The *live* segments are
//! the unsealed ones and the last one. The others may be thousands, so no request walks them: the
//! list keeps their sums.

pub(super) mod index;
pub(super) mod segment;

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use crate::log::config::LogConfig;
use crate::log::durable::marks::Mark;
use crate::log::op_sink::Task;
use crate::policy::roll::draw_jitter;
use crate::types::{Offset, WallMs};
use segment::{Phase, Segment, SegmentInit};

/// The number of the first segment at open. Compaction may split segments and numbers them
/// downwards.
const FIRST_NUMBER: u32 = 1 << 16;

#[derive(Debug)]
pub(super) struct Segments {
    list: VecDeque<Segment>,
    /// The number of the first segment. Numbers are consecutive.
    first: u32,
    /// The number of the first live segment.
    live: u32,
    /// The number of rolls since the log was opened.
    rolls: u64,
    /// Incremented whenever compaction renumbers the sealed segments.
    generation: u32,
    /// The size of the segments before the live ones.
    sealed_bytes: u64,
    /// The index memory of those that have any, by number, and its sum.
    cached: BTreeMap<u32, usize>,
    cached_bytes: usize,
}

impl Segments {
    /// # Panics
    /// If `found` is empty: a log always has an active segment.
    pub fn new(found: VecDeque<SegmentInit>) -> Segments {
        assert!(!found.is_empty(), "a log has at least one segment");
        let mut bytes_before = 0;
        let segment = |found| {
            let segment = Segment::new(found, bytes_before);
            bytes_before += segment.progress().staged().pos;
            segment
        };
        let list = found.into_iter().map(segment).collect();
        let mut segments = Segments {
            list,
            first: FIRST_NUMBER,
            live: FIRST_NUMBER,
            rolls: 0,
            generation: 0,
            sealed_bytes: 0,
            cached: BTreeMap::new(),
            cached_bytes: 0,
        };
        segments.pass_sealed();
        segments
    }

    #[inline]
    pub fn active(&self) -> &Segment {
        self.list.back().expect("a log has at least one segment")
    }

    #[inline]
    pub fn active_mut(&mut self) -> &mut Segment {
        self.list.back_mut().expect("a log has at least one segment")
    }

    pub fn active_number(&self) -> u32 {
        self.first + (self.list.len() - 1) as u32
    }

    pub fn first_number(&self) -> u32 {
        self.first
    }

    /// The base offset of the first local segment.
    pub fn first_base(&self) -> Offset {
        self.list.front().expect("a log has at least one segment").base()
    }

    pub fn get(&self, number: u32) -> Option<&Segment> {
        self.list.get(number.checked_sub(self.first)? as usize)
    }

    pub fn get_mut(&mut self, number: u32) -> Option<&mut Segment> {
        self.list.get_mut(number.checked_sub(self.first)? as usize)
    }

    /// Rolls to a new segment at `base`, the log end offset. `snapshot` is the producer state
    /// there.
    pub fn roll(
        &mut self,
        base: Offset,
        snapshot: Vec<u8>,
        dir: &Path,
        config: &LogConfig,
        wall: WallMs,
    ) {
        let active = self.active_mut();
        assert!(base > active.base(), "two segments may not begin at {base}");
        active.roll(snapshot);
        let bytes_before = active.point(active.progress().staged()).bytes;
        self.list.push_back(Segment::new(SegmentInit::empty(base, config, wall), bytes_before));
        self.draw_jitter(dir, config);
        self.rolls += 1;
        tracing::debug!(dir = %dir.display(), %base, "segment rolled");
    }

    pub fn rolls(&self) -> u64 {
        self.rolls
    }

    /// Draws the active segment's roll jitter. The directory makes it differ between partitions.
    pub fn draw_jitter(&mut self, dir: &Path, config: &LogConfig) {
        let active = self.active_mut();
        let mut seed = DefaultHasher::new();
        (dir, active.base().get(), active.created()).hash(&mut seed);
        let (jitter_ms, segment_ms) = (config.segment_jitter_ms, config.segment_ms_bound());
        active.set_jitter(draw_jitter(seed.finish(), jitter_ms, segment_ms));
    }

    /// Marks a segment as sealed, once all its files are durable.
    pub fn seal(&mut self, number: u32) {
        self.get_mut(number).expect("a segment stays until it is sealed").seal();
        self.pass_sealed();
    }

    fn pass_sealed(&mut self) {
        while self.live < self.active_number()
            && self.get(self.live).is_some_and(|segment| segment.phase() == Phase::Sealed)
        {
            self.live += 1;
            self.sealed_bytes += self.size_of(self.live - 1);
            self.recount_index(self.live - 1);
        }
    }

    fn size_of(&self, number: u32) -> u64 {
        self.get(number).map_or(0, |segment| segment.progress().staged().pos)
    }

    fn recount_index(&mut self, number: u32) {
        let bytes = self.get(number).filter(|_| number < self.live).map_or(0, Segment::index_bytes);
        let before = match bytes {
            0 => self.cached.remove(&number),
            _ => self.cached.insert(number, bytes),
        };
        self.cached_bytes = self.cached_bytes + bytes - before.unwrap_or(0);
    }

    /// Computes the sums again, after many sealed segments have changed.
    pub fn recount(&mut self) {
        (self.sealed_bytes, self.cached, self.cached_bytes) = Default::default();
        for number in self.first..self.live {
            self.sealed_bytes += self.size_of(number);
            self.recount_index(number);
        }
    }

    /// One step of a rollback to `end`: removes and returns the newest segment if it starts after
    /// `end`. Otherwise rolls the active segment's index back.
    pub fn roll_back(&mut self, end: Offset) -> Option<Segment> {
        if self.active().base() <= end {
            self.active_mut().roll_back();
            return None;
        }
        assert!(self.list.len() > 1, "a log keeps at least one segment");
        let segment = self.list.pop_back().expect("checked above");
        if self.live > self.active_number() {
            self.live = self.active_number();
            self.recount();
        }
        Some(segment)
    }

    pub fn remove_first(&mut self) -> Segment {
        assert!(self.list.len() > 1, "a log keeps at least one segment");
        let segment = self.list.pop_front().expect("checked above");
        assert_eq!(segment.phase(), Phase::Sealed, "only sealed segments are removed");
        self.first += 1;
        self.sealed_bytes -= segment.progress().staged().pos;
        self.recount_index(self.first - 1);
        segment
    }

    /// A saved number of a sealed segment is only valid while this value is unchanged.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Returns true if there are enough numbers to replace `old` segments with `new` ones.
    pub fn has_numbers_for(&self, old: usize, new: usize) -> bool {
        self.first as usize + old >= new
    }

    /// Returns true if `number` still refers to the segment that it did in `generation`.
    pub fn still_has(&self, number: u32, generation: u32) -> bool {
        self.generation == generation && self.get(number).is_some()
    }

    /// Replaces `many` sealed segments, starting at number `from`. Later ones keep their numbers.
    pub fn exchange(&mut self, from: u32, many: usize, new: Vec<SegmentInit>) -> Vec<Segment> {
        let at = (from - self.first) as usize;
        let mut old = self.list.split_off(at);
        let later = old.split_off(many);
        assert!(!later.is_empty(), "the active segment stays");
        assert!(
            old.iter().all(|one| one.phase() == Phase::Sealed),
            "only sealed ones are replaced"
        );
        let begin = |one: &Segment| one.point(Mark { end: one.base(), pos: 0 }).bytes;
        let mut bytes_before = old.front().map_or(0, begin);
        self.first = self.first + many as u32 - new.len() as u32;
        for found in new {
            let segment = Segment::new(found, bytes_before);
            bytes_before += segment.progress().staged().pos;
            self.list.push_back(segment);
        }
        self.list.extend(later);
        self.generation = self.generation.wrapping_add(1);
        self.recount();
        old.into()
    }

    /// The number of the last segment whose base offset is at most `offset`, or else of the first.
    pub fn floor(&self, offset: Offset) -> u32 {
        let above = self.list.partition_point(|segment| segment.base() <= offset);
        self.first + above.saturating_sub(1) as u32
    }

    pub fn numbers(&self) -> std::ops::RangeInclusive<u32> {
        self.first..=self.active_number()
    }

    /// Returns true if all segments before the active one are sealed.
    #[inline]
    pub fn is_only_active_live(&self) -> bool {
        self.live == self.active_number()
    }

    pub fn live(&self) -> impl Iterator<Item = &Segment> {
        self.list.range((self.live - self.first) as usize..)
    }

    pub fn live_mut(&mut self) -> impl Iterator<Item = (u32, &mut Segment)> {
        let live = self.live;
        let skip = (live - self.first) as usize;
        self.list.range_mut(skip..).enumerate().map(move |(i, s)| (live + i as u32, s))
    }

    /// Finds a segment by the id in an operation's tag. It stays live until the completion.
    pub fn live_by_id(&mut self, id: u32) -> (u32, &mut Segment) {
        self.live_mut().find(|(number, _)| Task::is(id, *number)).expect("in flight, so live")
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Segment> {
        self.list.iter()
    }

    pub fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut Segment> {
        self.list.iter_mut()
    }

    /// Returns true if a segment after `number` has visible bytes.
    pub fn has_visible_after(&self, number: u32) -> bool {
        (number + 1..=self.active_number())
            .any(|later| self.get(later).is_some_and(|s| s.progress().visible().pos > 0))
    }

    pub fn next_base(&self, number: u32) -> Option<Offset> {
        self.get(number + 1).map(Segment::base)
    }

    /// Evicts sealed indexes, oldest first, down to `bytes_max`. That of `spared` stays. Call this
    /// for each segment whose index was just loaded or replaced.
    pub fn trim_indexes(&mut self, bytes_max: usize, spared: u32) {
        self.recount_index(spared);
        let mut held = self.cached_bytes + self.live().map(sealed_index_bytes).sum::<usize>();
        let mut from = self.first;
        while held > bytes_max {
            let cached = self.cached.range(from..).next();
            let number = cached.map_or(from.max(self.live), |(number, _)| *number);
            let Some(segment) = self.get_mut(number) else { return };
            let bytes = sealed_index_bytes(segment);
            if bytes > 0 && number != spared {
                segment.drop_entries();
                self.recount_index(number);
                held -= bytes;
            }
            from = number + 1;
        }
    }

    /// The size of all cached index entries.
    pub fn index_bytes(&self) -> usize {
        self.cached_bytes + self.live().map(Segment::index_bytes).sum::<usize>()
    }

    /// The size of all `.log` files, including staged bytes.
    #[inline]
    pub fn size_bytes(&self) -> u64 {
        self.sealed_bytes + self.live().map(|segment| segment.progress().staged().pos).sum::<u64>()
    }

    /// The segment with this base offset, and its number.
    pub fn by_base(&self, base: Offset) -> Option<(u32, &Segment)> {
        let number = self.floor(base);
        self.get(number).filter(|segment| segment.base() == base).map(|segment| (number, segment))
    }

    pub fn len(&self) -> usize {
        self.list.len()
    }
}

/// The size of the cached entries that could be reloaded from their files.
fn sealed_index_bytes(segment: &Segment) -> usize {
    // The index files of a compacted segment cannot be read before their final rename.
    let is_stored = segment.phase() == Phase::Sealed && segment.file().is_name_durable();
    if is_stored { segment.index().held_bytes() } else { 0 }
}
