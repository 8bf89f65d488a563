//! A segment's sparse indexes, `.index` and `.timeindex`: entry layout, binary search, validation,
//! and the rule for which batches get an entry ([`IndexBuilder`]). `log` owns the files.

/// An `.index` entry. The batch that holds `relative_offset` starts at `pos`, or later in a segment
/// that Kafka compacted, so a scan from `pos` finds it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetEntry {
    /// An offset minus the segment's base offset, at most i32::MAX.
    pub relative_offset: u32,
    /// Position in the `.log` in bytes, at most i32::MAX.
    pub pos: u32,
}

/// A `.timeindex` entry. No record of the segment up to `relative_offset` is newer than
/// `timestamp`, which is in ms since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeEntry {
    pub timestamp: i64,
    pub relative_offset: u32,
}

pub const OFFSET_ENTRY_LEN: usize = 8;
pub const TIME_ENTRY_LEN: usize = 12;
/// The largest relative offset or position in an index: on disk they are signed 32-bit integers.
pub const COLUMN_MAX: u32 = i32::MAX as u32;

impl OffsetEntry {
    pub fn encode(self) -> [u8; OFFSET_ENTRY_LEN] {
        let entry = u64::from(self.relative_offset) << 32 | u64::from(self.pos);
        entry.to_be_bytes()
    }

    pub fn decode(bytes: [u8; OFFSET_ENTRY_LEN]) -> OffsetEntry {
        let entry = u64::from_be_bytes(bytes);
        OffsetEntry { relative_offset: (entry >> 32) as u32, pos: entry as u32 }
    }

    /// Validates this entry, in slot `entry`, as the successor of `last`.
    pub fn check(self, last: Option<Self>, entry: usize) -> Result<(), IndexFault> {
        if self.relative_offset > COLUMN_MAX || self.pos > COLUMN_MAX {
            return Err(IndexFault::Column { entry });
        }
        let rises = |l: Self| self.relative_offset > l.relative_offset && self.pos > l.pos;
        if last.is_none_or(rises) { Ok(()) } else { Err(IndexFault::Order { entry }) }
    }
}

impl TimeEntry {
    pub fn encode(self) -> [u8; TIME_ENTRY_LEN] {
        let mut bytes = [0; TIME_ENTRY_LEN];
        let (timestamp, offset) = bytes.split_at_mut(8);
        timestamp.copy_from_slice(&self.timestamp.to_be_bytes());
        offset.copy_from_slice(&self.relative_offset.to_be_bytes());
        bytes
    }

    pub fn decode(bytes: [u8; TIME_ENTRY_LEN]) -> TimeEntry {
        let [a, b, c, d, e, f, g, h, i, j, k, l] = bytes;
        TimeEntry {
            timestamp: i64::from_be_bytes([a, b, c, d, e, f, g, h]),
            relative_offset: u32::from_be_bytes([i, j, k, l]),
        }
    }

    /// Validates this entry, in slot `entry`, as the successor of `last`.
    pub fn check(self, last: Option<Self>, entry: usize) -> Result<(), IndexFault> {
        if self.relative_offset > COLUMN_MAX {
            return Err(IndexFault::Column { entry });
        }
        let rises =
            |l: Self| self.timestamp > l.timestamp && self.relative_offset >= l.relative_offset;
        if last.is_none_or(rises) { Ok(()) } else { Err(IndexFault::Order { entry }) }
    }
}

/// Iterates over the `.index` entries in `bytes`. An incomplete last entry is ignored.
pub fn offset_entries(bytes: &[u8]) -> impl DoubleEndedIterator<Item = OffsetEntry> + '_ {
    bytes.as_chunks().0.iter().map(|entry| OffsetEntry::decode(*entry))
}

/// Iterates over the `.timeindex` entries in `bytes`. An incomplete last entry is ignored.
pub fn time_entries(bytes: &[u8]) -> impl DoubleEndedIterator<Item = TimeEntry> + '_ {
    bytes.as_chunks().0.iter().map(|entry| TimeEntry::decode(*entry))
}

/// Splits an offset index into the entries of the batches before `pos`, and the others.
pub fn split_at_pos(bytes: &[u8], pos: u64) -> (&[u8], &[u8]) {
    let (entries, _) = bytes.as_chunks::<OFFSET_ENTRY_LEN>();
    let before = entries.partition_point(|entry| u64::from(OffsetEntry::decode(*entry).pos) < pos);
    bytes.split_at(before * OFFSET_ENTRY_LEN)
}

/// Finds the entry with the greatest offset at or below `relative_offset`. None means that a scan
/// must begin at position 0.
pub fn floor_offset(entries: &[u8], relative_offset: u32) -> Option<OffsetEntry> {
    let entries = entries.as_chunks().0;
    let above = entries
        .partition_point(|entry| OffsetEntry::decode(*entry).relative_offset <= relative_offset);
    entries.get(above.checked_sub(1)?).map(|entry| OffsetEntry::decode(*entry))
}

/// Finds the entry with the greatest timestamp at or below `timestamp`. None means that a scan must
/// begin at the segment's base offset.
pub fn floor_time(entries: &[u8], timestamp: i64) -> Option<TimeEntry> {
    let entries = entries.as_chunks().0;
    let above = entries.partition_point(|entry| TimeEntry::decode(*entry).timestamp <= timestamp);
    entries.get(above.checked_sub(1)?).map(|entry| TimeEntry::decode(*entry))
}

/// Makes `offset` relative. `None` if it overflows an index entry: the log must roll first.
pub fn relative_offset(base_offset: i64, offset: i64) -> Option<u32> {
    let relative = u32::try_from(offset.checked_sub(base_offset)?).ok()?;
    (relative <= COLUMN_MAX).then_some(relative)
}

/// A validation error in an index file, which must then be rebuilt from the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum IndexFault {
    #[error("its length of {len} bytes is not a multiple of {entry_len}, the length of an entry")]
    Length { len: usize, entry_len: usize },
    #[error("entry {entry} is out of order")]
    Order { entry: usize },
    #[error("entry {entry} points beyond the log's {log_len} bytes")]
    BeyondLog { entry: usize, log_len: u64 },
    #[error("entry {entry} has a negative number")]
    Column { entry: usize },
}

/// Validates a trimmed `.index` against its log's length. An entry for the base offset is valid.
pub fn check_offset_index(bytes: &[u8], log_len: u64) -> Result<(), IndexFault> {
    check_len(bytes.len(), OFFSET_ENTRY_LEN)?;
    let mut last: Option<OffsetEntry> = None;
    for (entry, at) in offset_entries(bytes).enumerate() {
        at.check(last.replace(at), entry)?;
        if u64::from(at.pos) >= log_len {
            return Err(IndexFault::BeyondLog { entry, log_len });
        }
    }
    Ok(())
}

/// Validates a trimmed `.timeindex`.
pub fn check_time_index(bytes: &[u8]) -> Result<(), IndexFault> {
    check_len(bytes.len(), TIME_ENTRY_LEN)?;
    let mut last: Option<TimeEntry> = None;
    for (entry, at) in time_entries(bytes).enumerate() {
        at.check(last.replace(at), entry)?;
    }
    Ok(())
}

fn check_len(len: usize, entry_len: usize) -> Result<(), IndexFault> {
    if len.is_multiple_of(entry_len) { Ok(()) } else { Err(IndexFault::Length { len, entry_len }) }
}

/// The size limit and the density of a segment's indexes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct IndexLimits {
    /// `index.interval.bytes`: the log bytes between two index entries.
    pub interval_bytes: u32,
    /// `segment.index.bytes`: the size limit of each index.
    pub index_bytes_max: usize,
}

impl IndexLimits {
    pub(crate) const fn offset_capacity(&self) -> usize {
        self.index_bytes_max / OFFSET_ENTRY_LEN
    }

    /// Entries that fit into the time index, less the one that `IndexBuilder::close` may add.
    pub(crate) const fn time_capacity(&self) -> usize {
        (self.index_bytes_max / TIME_ENTRY_LEN).saturating_sub(1)
    }
}

/// Decides which batches get index entries.
///
/// A batch gets one if it starts more than `interval_bytes` after the last indexed position, or
/// after position 0. Appends and recovery share this rule, so a rebuilt index is byte-identical.
#[derive(Clone, Debug)]
pub struct IndexBuilder {
    base_offset: i64,
    interval_bytes: u32,
    /// The entries that each index can still take. Each append copies the builder, so it is small.
    offsets_left: u32,
    times_left: u32,
    has_offsets: bool,
    /// The last entry of `.index`, or zeros if there is none.
    last: OffsetEntry,
    /// The timestamp of the last entry of `.timeindex`, or -1 if there is none.
    last_timestamp: i64,
    /// The greatest batch timestamp so far, or -1, and the last offset of its first batch.
    max_timestamp: i64,
    relative_offset_of_max: u32,
}

fn entries_left(capacity: usize, count: usize) -> u32 {
    u32::try_from(capacity.saturating_sub(count)).unwrap_or(u32::MAX)
}

impl IndexBuilder {
    /// Begins the indexes of an empty segment.
    pub fn new(base_offset: i64, limits: IndexLimits) -> IndexBuilder {
        IndexBuilder {
            base_offset,
            interval_bytes: limits.interval_bytes,
            offsets_left: entries_left(limits.offset_capacity(), 0),
            times_left: entries_left(limits.time_capacity(), 0),
            has_offsets: false,
            last: OffsetEntry { relative_offset: 0, pos: 0 },
            last_timestamp: -1,
            max_timestamp: -1,
            relative_offset_of_max: 0,
        }
    }

    /// Continues the validated, trimmed indexes of a segment.
    ///
    /// The greatest timestamp comes from the last time entry. If the segment was not closed, the
    /// caller must pass the batches after that entry to `on_stored`.
    pub fn resume(base_offset: i64, limits: IndexLimits, index: &[u8], timeindex: &[u8]) -> Self {
        let mut builder = IndexBuilder::new(base_offset, limits);
        builder.has_offsets = index.len() >= OFFSET_ENTRY_LEN;
        builder.offsets_left =
            entries_left(limits.offset_capacity(), index.len() / OFFSET_ENTRY_LEN);
        builder.times_left = entries_left(limits.time_capacity(), timeindex.len() / TIME_ENTRY_LEN);
        if let Some(last) = offset_entries(index).next_back() {
            builder.last = last;
        }
        if let Some(last) = time_entries(timeindex).next_back() {
            builder.last_timestamp = last.timestamp;
            builder.max_timestamp = last.timestamp;
            builder.relative_offset_of_max = last.relative_offset;
        }
        builder
    }

    /// Returns the entries for the batch at `pos`, if any. Call it for all batches, in log order.
    ///
    /// A full index or an overflowing offset yields no entry. Lookups stay correct but scan
    /// further, so the log rolls before that.
    pub fn on_batch(
        &mut self,
        pos: u64,
        last_offset: i64,
        max_timestamp: i64,
    ) -> Option<(OffsetEntry, Option<TimeEntry>)> {
        self.on_stored(last_offset, max_timestamp);
        let relative_offset = relative_offset(self.base_offset, last_offset)?;
        let pos = u32::try_from(pos).ok().filter(|pos| *pos <= COLUMN_MAX)?;
        if pos.saturating_sub(self.last.pos) <= self.interval_bytes || self.is_full() {
            return None;
        }
        if self.has_offsets && relative_offset <= self.last.relative_offset {
            return None;
        }
        self.last = OffsetEntry { relative_offset, pos };
        (self.has_offsets, self.offsets_left) = (true, self.offsets_left.saturating_sub(1));
        Some((self.last, self.time_entry()))
    }

    /// Updates the greatest timestamp for a batch that needs no new entries (see `resume`).
    pub fn on_stored(&mut self, last_offset: i64, max_timestamp: i64) {
        match relative_offset(self.base_offset, last_offset) {
            Some(relative_offset) => self.note_timestamp(relative_offset, max_timestamp),
            // The offset overflows an entry. Use the greatest one that fits, since an entry's
            // timestamp bounds all offsets up to its own.
            None if last_offset > self.base_offset => {
                self.note_timestamp(COLUMN_MAX, max_timestamp);
            }
            None => {}
        }
    }

    /// Returns the time index's final entry, with the segment's greatest timestamp, unless the
    /// index already has it. Append it when the segment is sealed, closed or recovered.
    pub fn close(&mut self) -> Option<TimeEntry> {
        self.time_entry()
    }

    /// Returns true if either index is full, so that the log must roll.
    pub fn is_full(&self) -> bool {
        self.offsets_left == 0 || self.times_left == 0
    }

    /// Returns the greatest timestamp of the segment, or -1, and the last offset of the first batch
    /// that has it.
    pub fn max_timestamp(&self) -> (i64, i64) {
        let offset = self.base_offset.saturating_add(i64::from(self.relative_offset_of_max));
        (self.max_timestamp, offset)
    }

    fn note_timestamp(&mut self, relative_offset: u32, max_timestamp: i64) {
        if max_timestamp > self.max_timestamp {
            self.max_timestamp = max_timestamp;
            self.relative_offset_of_max = relative_offset;
        }
    }

    fn time_entry(&mut self) -> Option<TimeEntry> {
        if self.max_timestamp <= self.last_timestamp {
            return None;
        }
        self.last_timestamp = self.max_timestamp;
        self.times_left = self.times_left.saturating_sub(1);
        Some(TimeEntry {
            timestamp: self.max_timestamp,
            relative_offset: self.relative_offset_of_max,
        })
    }
}
