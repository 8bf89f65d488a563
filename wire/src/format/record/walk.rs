//! Checks the records of a produced batch where they lie: in the request, or in a decoder's block.
//!
//! A valid record within one block takes the fast path, which finds the next record from the length
//! alone, so the CPU can check several at once. The slow path reads field by field. It takes a
//! record that crosses the end of a block, without copying it, and it alone names a defect. So the
//! verdict does not depend on where the blocks end.

use super::{RecordError, RecordFault, RecordSummary};
use crate::format::batch::NO_TIMESTAMP;
use crate::format::varint::{self, VARINT_LEN_MAX, VARLONG_LEN_MAX};

/// The input of a walk, which comes in blocks.
pub(in crate::format) trait Source {
    type Error: std::error::Error + From<RecordFault>;
    /// Returns the unread bytes of the current block, or else the next one. Only the end is empty.
    fn fill(&mut self) -> Result<&[u8], Self::Error>;
    fn consume(&mut self, len: usize);
}

impl Source for &[u8] {
    type Error = RecordFault;

    #[inline(always)]
    fn fill(&mut self) -> Result<&[u8], RecordFault> {
        Ok(self)
    }

    #[inline(always)]
    fn consume(&mut self, len: usize) {
        *self = self.get(len..).unwrap_or_default();
    }
}

#[inline]
pub(in crate::format) fn walk_source<S: Source>(
    source: &mut S,
    count: i32,
    base_timestamp: i64,
) -> Result<RecordSummary, RecordError<S::Error>> {
    let mut summary = RecordSummary {
        max_timestamp: NO_TIMESTAMP,
        min_timestamp: i64::MAX,
        offset_delta_of_max: 0,
        first_null_key: None,
    };
    let at = |index| move |fault| RecordError { index, fault };
    if count < 0 {
        return Err(at(0)(RecordFault::Count { count }.into()));
    }
    let mut index = 0;
    while index < count {
        let block = source.fill().map_err(at(index))?;
        let mut rest = block;
        while index < count
            && let Some(seen) = whole_record(&mut rest, index)
        {
            summary.add(index, base_timestamp, seen);
            index += 1;
        }
        let len = block.len() - rest.len();
        source.consume(len);
        if index < count {
            let seen = Cursor { source, taken: 0 }.record(index).map_err(at(index))?;
            summary.add(index, base_timestamp, seen);
            index += 1;
        }
    }
    if !source.fill().map_err(at(count))?.is_empty() {
        return Err(at(count)(RecordFault::LeftOver.into()));
    }
    Ok(summary)
}

struct Seen {
    timestamp_delta: i64,
    key_is_null: bool,
}

impl RecordSummary {
    #[inline(always)]
    fn add(&mut self, index: i32, base_timestamp: i64, seen: Seen) {
        let timestamp = base_timestamp.wrapping_add(seen.timestamp_delta);
        if timestamp > self.max_timestamp {
            self.max_timestamp = timestamp;
            self.offset_delta_of_max = index;
        }
        if timestamp < self.min_timestamp && timestamp != NO_TIMESTAMP {
            self.min_timestamp = timestamp;
        }
        if seen.key_is_null && self.first_null_key.is_none() {
            self.first_null_key = Some(index);
        }
    }
}

/// The fast path removes the first record from `block`, if it is all there and valid.
#[inline(always)]
fn whole_record(block: &mut &[u8], index: i32) -> Option<Seen> {
    let (length, begin) = zigzagged::<SHORT_LEN_MAX>(block, 0)?;
    let (record, rest) = block.split_at_checked(begin + (length / 2) as usize)?;
    // The byte at `begin` has the record's attributes, of which Kafka defines none.
    let (timestamp, at) = zigzagged::<{ VARLONG_LEN_MAX - 1 }>(record, begin + 1)?;
    let (offset_delta, at) = zigzagged::<SHORT_LEN_MAX>(record, at)?;
    let (key_is_null, at) = skip_field(record, at)?;
    let (_, at) = skip_field(record, at)?;
    let (headers, mut at) = zigzagged::<SHORT_LEN_MAX>(record, at)?;
    for _ in 0..headers / 2 {
        let (false, value_at) = skip_field(record, at)? else { return None };
        (_, at) = skip_field(record, value_at)?;
    }
    if is_negative(length | headers) || offset_delta != 2 * index as u64 || at != record.len() {
        return None;
    }
    *block = rest;
    Some(Seen { timestamp_delta: varint::zigzag_i64(timestamp), key_is_null })
}

/// This is the length -1 in zigzag form. Java takes any negative length for null, but librdkafka
/// does not.
const NULL: u64 = 1;

/// The fast path leaves out the longest varints, whose last byte may have too many bits.
const SHORT_LEN_MAX: usize = VARINT_LEN_MAX - 1;

/// Returns the varint at `at` in zigzag form, and the position behind it. That form is twice the
/// number, or odd for a negative one.
#[inline(always)]
fn zigzagged<const LEN_MAX: usize>(bytes: &[u8], at: usize) -> Option<(u64, usize)> {
    let low = *bytes.get(at)?;
    if low < 0x80 {
        return Some((low.into(), at + 1));
    }
    let high = *bytes.get(at + 1)?;
    if high < 0x80 {
        return Some((varint::two_groups(low, high).into(), at + 2));
    }
    let (raw, len) = varint::decode_groups::<LEN_MAX>(bytes.get(at..)?).ok()?;
    Some((raw, at + len))
}

#[inline(always)]
fn is_negative(zigzagged: u64) -> bool {
    zigzagged & 1 == 1
}

/// Returns whether the length-prefixed field at `at` is null, and the position behind it. That may
/// lie beyond the record, which the next read notices.
#[inline(always)]
fn skip_field(record: &[u8], at: usize) -> Option<(bool, usize)> {
    let (len, at) = zigzagged::<SHORT_LEN_MAX>(record, at)?;
    (len == NULL || !is_negative(len)).then_some((len == NULL, at + (len / 2) as usize))
}

/// Returns true only if `BatchBuilder` would write these valid records in the same bytes: with the
/// shortest varints, no attributes, and timestamps that count from the first one.
pub(in crate::format) fn is_canonical(records: &[u8]) -> bool {
    let varint = |at| {
        let (raw, end) = zigzagged::<SHORT_LEN_MAX>(records, at)?;
        (end == at + 1 || *records.get(end - 1)? != 0).then_some((raw, end))
    };
    let field = |at| varint(at).map(|(len, at)| at + (len / 2) as usize);
    let next_record = |start: &usize| {
        let (length, begin) = varint(*start)?;
        let (timestamp_delta, at) = varint(begin + 1)?;
        let (_offset_delta, at) = varint(at)?;
        let (headers, at) = varint(field(field(at)?)?)?;
        (0..headers / 2).try_fold(at, |at, _| field(field(at)?))?;
        let is_usual = *records.get(begin)? == 0 && (*start > 0 || timestamp_delta == 0);
        is_usual.then_some(begin + (length / 2) as usize)
    };
    std::iter::successors(Some(0), next_record).last() == Some(records.len())
}

/// The slow path's position in one record.
struct Cursor<'a, S> {
    source: &'a mut S,
    /// The number of bytes that were read or skipped so far.
    taken: u64,
}

impl<S: Source> Cursor<'_, S> {
    /// Checks one record. A field that overruns the record shows as a length mismatch at the end.
    #[cold]
    fn record(mut self, index: i32) -> Result<Seen, S::Error> {
        let length = self.varint()?;
        let declared = u64::try_from(length).map_err(|_| RecordFault::Length { length })?;
        self.taken = 0;
        self.skip(1)?; // the record's attributes, of which Kafka defines none
        let (bytes, len) = self.groups::<VARLONG_LEN_MAX>()?;
        let (timestamp_delta, _) =
            varint::decode_i64(bytes.split_at(len).0).map_err(RecordFault::from)?;
        let offset_delta = self.varint()?;
        if offset_delta != index {
            return Err(RecordFault::OffsetDelta { want: index, got: offset_delta }.into());
        }
        let key_is_null = !self.field()?;
        self.field()?;
        // Each header takes at least one of the record's remaining bytes, so a greater count is
        // rejected up front.
        let count = self.varint()?;
        let room = declared.saturating_sub(self.taken);
        if count < 0 || count as u64 > room {
            return Err(RecordFault::HeaderCount { count, room }.into());
        }
        for _ in 0..count {
            if !self.field()? {
                return Err(RecordFault::HeaderKey.into());
            }
            self.field()?;
        }
        if self.taken != declared {
            return Err(RecordFault::LengthMismatch { declared, actual: self.taken }.into());
        }
        Ok(Seen { timestamp_delta, key_is_null })
    }

    /// Skips a length-prefixed field. Returns false if it is null.
    fn field(&mut self) -> Result<bool, S::Error> {
        match self.varint()? {
            -1 => Ok(false),
            length @ ..-1 => Err(RecordFault::FieldLength { length }.into()),
            len => self.skip(len as usize).map(|()| true),
        }
    }

    fn varint(&mut self) -> Result<i32, S::Error> {
        let (bytes, len) = self.groups::<VARINT_LEN_MAX>()?;
        // Java drops the bits beyond the 32nd, but librdkafka reads them.
        if let [.., 0x10..=0xff] = bytes {
            return Err(RecordFault::Varint.into());
        }
        Ok(varint::decode_i32(bytes.split_at(len).0).map_err(RecordFault::from)?.0)
    }

    /// Collects the bytes of a varint, and returns them with their number.
    fn groups<const LEN_MAX: usize>(&mut self) -> Result<([u8; LEN_MAX], usize), S::Error> {
        let (mut bytes, mut len) = ([0; LEN_MAX], 0);
        for slot in &mut bytes {
            let Some(&byte) = self.source.fill()?.first() else { break };
            self.source.consume(1);
            (*slot, len) = (byte, len + 1);
            if byte < 0x80 {
                break;
            }
        }
        self.taken += len as u64;
        Ok((bytes, len))
    }

    fn skip(&mut self, len: usize) -> Result<(), S::Error> {
        let mut left = len;
        while left > 0 {
            let step = self.source.fill()?.len().min(left);
            if step == 0 {
                return Err(RecordFault::Truncated.into());
            }
            self.source.consume(step);
            left -= step;
        }
        self.taken += len as u64;
        Ok(())
    }
}
