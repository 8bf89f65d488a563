//! The 61-byte header of a Kafka record batch (magic 2): layout, parsing, checks, and the fields
//! that the server changes in place.
//!
//! `record` decodes the records, `validate` checks produced batches, and `stored` also reads the
//! two legacy formats into a [`BatchHeader`].

use super::checksum::crc32c;
use super::sequence::sequence_add;

// The position of each field, in bytes from the start of the batch. All numbers are big-endian.
pub const BASE_OFFSET: usize = 0; // i64: the offset of the first record; the server sets it
pub const BATCH_LENGTH: usize = BASE_OFFSET + 8; // i32: number of bytes after this field
pub const LEADER_EPOCH: usize = BATCH_LENGTH + 4; // i32: the server sets it
pub const MAGIC: usize = LEADER_EPOCH + 4; // i8: the format's version, 2
pub const CRC: usize = MAGIC + 1; // u32: CRC-32C of all bytes after this field
pub const ATTRIBUTES: usize = CRC + 4; // i16: codec and flags, see `Attributes`
pub const LAST_OFFSET_DELTA: usize = ATTRIBUTES + 2; // i32: last offset minus base offset
pub const BASE_TIMESTAMP: usize = LAST_OFFSET_DELTA + 4; // i64: ms, or the delete horizon
pub const MAX_TIMESTAMP: usize = BASE_TIMESTAMP + 8; // i64: ms
pub const PRODUCER_ID: usize = MAX_TIMESTAMP + 8; // i64: -1 if there is none
pub const PRODUCER_EPOCH: usize = PRODUCER_ID + 8; // i16: -1 if there is none
pub const BASE_SEQUENCE: usize = PRODUCER_EPOCH + 2; // i32: -1 if there is none
pub const RECORDS_COUNT: usize = BASE_SEQUENCE + 4; // i32: records that the batch holds now
pub const RECORDS: usize = RECORDS_COUNT + 4; // the records, or one compressed stream of them

pub const HEADER_LEN: usize = RECORDS;
/// Bytes that `batchLength` does not count: the base offset and `batchLength` itself.
pub const LENGTH_PREFIX: usize = LEADER_EPOCH;
/// The smallest valid `batchLength` of a magic 2 batch: a header without records.
pub const BATCH_LENGTH_MIN: i32 = (HEADER_LEN - LENGTH_PREFIX) as i32;
/// The smallest valid size field in any message format, old or new.
pub const LEGACY_LENGTH_MIN: i32 = 14;
/// Length of the shortest possible record, in bytes: seven fields of one byte each.
pub const RECORD_LEN_MIN: usize = 7;

const _: () = assert!(MAGIC == 16 && CRC == 17 && ATTRIBUTES == 21 && BASE_TIMESTAMP == 27);
const _: () = assert!(PRODUCER_ID == 43 && BASE_SEQUENCE == 53 && RECORDS == 61);
const _: () = assert!(BATCH_LENGTH_MIN == 49);

pub const MAGIC_V0: i8 = 0;
pub const MAGIC_V1: i8 = 1;
pub const MAGIC_V2: i8 = 2;
pub const NO_TIMESTAMP: i64 = -1;
pub const NO_PRODUCER_ID: i64 = -1;
pub const NO_PRODUCER_EPOCH: i16 = -1;
pub const NO_SEQUENCE: i32 = -1;
pub const NO_LEADER_EPOCH: i32 = -1;

const CODEC_MASK: i16 = 0b0000_0111;
const APPEND_TIME_BIT: i16 = 0b0000_1000;
const TRANSACTIONAL_BIT: i16 = 0b0001_0000;
const CONTROL_BIT: i16 = 0b0010_0000;
const HORIZON_BIT: i16 = 0b0100_0000;
pub(super) const KNOWN_BITS: i16 =
    CODEC_MASK | APPEND_TIME_BIT | TRANSACTIONAL_BIT | CONTROL_BIT | HORIZON_BIT;

/// The compression of a batch's records. The numbers are those in the attributes field.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Codec {
    None = 0,
    Gzip = 1,
    Snappy = 2,
    Lz4 = 3,
    Zstd = 4,
}

impl Codec {
    pub const ALL: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    pub const fn id(self) -> u8 {
        self as u8
    }

    pub const fn from_id(id: u8) -> Option<Codec> {
        match id {
            0 => Some(Codec::None),
            1 => Some(Codec::Gzip),
            2 => Some(Codec::Snappy),
            3 => Some(Codec::Lz4),
            4 => Some(Codec::Zstd),
            _ => None,
        }
    }

    /// The codec's name in configurations and in the output of Kafka's tools.
    pub const fn name(self) -> &'static str {
        match self {
            Codec::None => "none",
            Codec::Gzip => "gzip",
            Codec::Snappy => "snappy",
            Codec::Lz4 => "lz4",
            Codec::Zstd => "zstd",
        }
    }

    pub fn from_name(name: &str) -> Option<Codec> {
        Codec::ALL.into_iter().find(|codec| codec.name() == name)
    }
}

/// Whether the records carry the producer's timestamps or the append time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TimestampType {
    /// Messages of magic 0 have no timestamps.
    NoTimestamp,
    CreateTime,
    LogAppendTime,
}

impl TimestampType {
    pub const fn name(self) -> &'static str {
        match self {
            TimestampType::NoTimestamp => "NoTimestampType",
            TimestampType::CreateTime => "CreateTime",
            TimestampType::LogAppendTime => "LogAppendTime",
        }
    }
}

/// The attributes field of a batch, including unassigned bits.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Attributes(pub i16);

impl Attributes {
    pub const fn codec_id(self) -> u8 {
        (self.0 & CODEC_MASK) as u8
    }

    /// The codec. None for the ids 5 to 7, which Kafka has not assigned.
    pub const fn codec(self) -> Option<Codec> {
        Codec::from_id(self.codec_id())
    }

    pub const fn timestamp_type(self) -> TimestampType {
        if self.0 & APPEND_TIME_BIT == 0 {
            TimestampType::CreateTime
        } else {
            TimestampType::LogAppendTime
        }
    }

    pub const fn is_transactional(self) -> bool {
        self.0 & TRANSACTIONAL_BIT != 0
    }

    pub const fn is_control(self) -> bool {
        self.0 & CONTROL_BIT != 0
    }

    pub const fn has_horizon(self) -> bool {
        self.0 & HORIZON_BIT != 0
    }

    #[must_use]
    pub const fn with_codec(self, codec: Codec) -> Attributes {
        Attributes(self.0 & !CODEC_MASK | codec as i16)
    }

    #[must_use]
    pub const fn with_timestamp_type(self, timestamp_type: TimestampType) -> Attributes {
        match timestamp_type {
            TimestampType::NoTimestamp | TimestampType::CreateTime => {
                Attributes(self.0 & !APPEND_TIME_BIT)
            }
            TimestampType::LogAppendTime => Attributes(self.0 | APPEND_TIME_BIT),
        }
    }

    #[must_use]
    pub const fn with_transactional(self, on: bool) -> Attributes {
        Attributes(if on { self.0 | TRANSACTIONAL_BIT } else { self.0 & !TRANSACTIONAL_BIT })
    }

    #[must_use]
    pub const fn with_control(self, on: bool) -> Attributes {
        Attributes(if on { self.0 | CONTROL_BIT } else { self.0 & !CONTROL_BIT })
    }
}

/// Why a byte range is not a complete, valid batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BatchError {
    #[error("only {have} of {need} bytes are there")]
    NeedMore { have: usize, need: usize },
    #[error("batch length {batch_length} is too small for any batch")]
    Length { batch_length: i32 },
    #[error("message format v{magic} is too old: only record batches (v2) can be appended")]
    Legacy { magic: i8 },
    #[error("unknown message format (magic {magic})")]
    Magic { magic: i8 },
    #[error("wrong checksum: the header has {stored:#010x}, the data gives {computed:#010x}")]
    Crc { stored: u32, computed: u32 },
    #[error("impossible counts: {records_count} records, last offset delta {last_offset_delta}")]
    Count { records_count: i32, last_offset_delta: i32 },
}

/// A parsed batch header. `batch_length` is at least 49, and timestamps are in ms since 1970.
///
/// `stored` also uses this type for messages of magic 0 and 1. Fields that they lack are -1, and
/// `base_offset` is the message's only offset, that of its last record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchHeader {
    pub magic: i8,
    pub base_offset: i64,
    pub batch_length: i32,
    pub leader_epoch: i32,
    pub crc: u32,
    pub attributes: Attributes,
    pub last_offset_delta: i32,
    pub base_timestamp: i64,
    pub max_timestamp: i64,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub base_sequence: i32,
    pub records_count: i32,
}

impl BatchHeader {
    /// True for a message of magic 0 or 1, the formats before record batches.
    pub const fn is_legacy(&self) -> bool {
        self.magic < MAGIC_V2
    }

    /// Length on disk in bytes, header included: at least 61, or 26 for a message of magic 0 or 1.
    pub const fn total_len(&self) -> usize {
        LENGTH_PREFIX + self.batch_length as usize
    }

    /// The offset of the last record that was written. Compaction may have removed that record.
    pub const fn last_offset(&self) -> i64 {
        self.base_offset.saturating_add(self.last_offset_delta as i64)
    }

    pub const fn next_offset(&self) -> i64 {
        self.last_offset().saturating_add(1)
    }

    /// The codec. None for the ids 5 to 7, which Kafka has not assigned.
    pub const fn codec(&self) -> Option<Codec> {
        self.attributes.codec()
    }

    pub const fn timestamp_type(&self) -> TimestampType {
        match self.magic {
            MAGIC_V0 => TimestampType::NoTimestamp,
            _ => self.attributes.timestamp_type(),
        }
    }

    pub const fn is_transactional(&self) -> bool {
        self.attributes.is_transactional()
    }

    pub const fn is_control(&self) -> bool {
        self.attributes.is_control()
    }

    pub const fn has_horizon(&self) -> bool {
        self.attributes.has_horizon()
    }

    /// The time from which compaction may remove the tombstones and transaction markers of this
    /// batch, in ms since 1970. None until compaction has set it.
    pub fn delete_horizon_ms(&self) -> Option<i64> {
        self.has_horizon().then_some(self.base_timestamp)
    }

    pub const fn has_producer(&self) -> bool {
        self.producer_id >= 0
    }

    /// The producer's sequence number of the last record, or -1 if the batch has none.
    pub const fn last_sequence(&self) -> i32 {
        if self.base_sequence == NO_SEQUENCE {
            NO_SEQUENCE
        } else {
            sequence_add(self.base_sequence, self.last_offset_delta)
        }
    }

    /// The producer's sequence number of the record at `offset_delta`, or -1 if there is none.
    pub const fn sequence_at(&self, offset_delta: i32) -> i32 {
        if self.base_sequence < 0 {
            NO_SEQUENCE
        } else {
            sequence_add(self.base_sequence, offset_delta)
        }
    }
}

type Head = [u8; HEADER_LEN];

#[inline(always)]
#[expect(clippy::indexing_slicing, reason = "AT + N <= HEADER_LEN is checked when compiling")]
fn field<const AT: usize, const N: usize>(head: &Head) -> [u8; N] {
    const { assert!(AT + N <= HEADER_LEN) };
    std::array::from_fn(|i| head[AT + i])
}

#[inline(always)]
#[expect(clippy::indexing_slicing, reason = "AT + N <= HEADER_LEN is checked when compiling")]
fn put<const AT: usize, const N: usize>(head: &mut Head, value: [u8; N]) {
    const { assert!(AT + N <= HEADER_LEN) };
    head[AT..AT + N].copy_from_slice(&value);
}

fn head_of(batch: &mut [u8]) -> Result<&mut Head, BatchError> {
    let have = batch.len();
    batch.first_chunk_mut().ok_or(BatchError::NeedMore { have, need: HEADER_LEN })
}

/// Reads the size field and the magic, which all message formats have in their first 17 bytes.
pub(super) fn parse_prefix(bytes: &[u8]) -> Result<(i32, i8), BatchError> {
    let need_more = BatchError::NeedMore { have: bytes.len(), need: HEADER_LEN };
    let prefix: &[u8; MAGIC + 1] = bytes.first_chunk().ok_or(need_more)?;
    let [_, _, _, _, _, _, _, _, a, b, c, d, _, _, _, _, magic] = *prefix;
    Ok((i32::from_be_bytes([a, b, c, d]), magic as i8))
}

/// Parses the header at the start of `bytes`. An impossible size or magic is reported as soon as
/// there are 17 bytes, before the header is complete.
#[inline]
pub fn parse_header(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let Some(head) = bytes.first_chunk::<HEADER_LEN>() else {
        let (batch_length, magic) = parse_prefix(bytes)?;
        check_prefix(batch_length, magic)?;
        return Err(BatchError::NeedMore { have: bytes.len(), need: HEADER_LEN });
    };
    let header = decode(head);
    check_prefix(header.batch_length, field::<MAGIC, 1>(head)[0] as i8)?;
    Ok(header)
}

/// The length in bytes that the batch at the start of `bytes` declares; `bytes` may be shorter.
#[inline]
pub fn claimed_len(bytes: &[u8]) -> Result<usize, BatchError> {
    let (batch_length, magic) = parse_prefix(bytes)?;
    check_prefix(batch_length, magic)?;
    Ok(LENGTH_PREFIX + batch_length as usize)
}

fn check_prefix(batch_length: i32, magic: i8) -> Result<(), BatchError> {
    match magic {
        _ if batch_length < LEGACY_LENGTH_MIN => Err(BatchError::Length { batch_length }),
        0 | 1 => Err(BatchError::Legacy { magic }),
        MAGIC_V2 if batch_length < BATCH_LENGTH_MIN => Err(BatchError::Length { batch_length }),
        MAGIC_V2 => Ok(()),
        _ => Err(BatchError::Magic { magic }),
    }
}

fn decode(head: &Head) -> BatchHeader {
    BatchHeader {
        magic: MAGIC_V2,
        base_offset: i64::from_be_bytes(field::<BASE_OFFSET, 8>(head)),
        batch_length: i32::from_be_bytes(field::<BATCH_LENGTH, 4>(head)),
        leader_epoch: i32::from_be_bytes(field::<LEADER_EPOCH, 4>(head)),
        crc: u32::from_be_bytes(field::<CRC, 4>(head)),
        attributes: Attributes(i16::from_be_bytes(field::<ATTRIBUTES, 2>(head))),
        last_offset_delta: i32::from_be_bytes(field::<LAST_OFFSET_DELTA, 4>(head)),
        base_timestamp: i64::from_be_bytes(field::<BASE_TIMESTAMP, 8>(head)),
        max_timestamp: i64::from_be_bytes(field::<MAX_TIMESTAMP, 8>(head)),
        producer_id: i64::from_be_bytes(field::<PRODUCER_ID, 8>(head)),
        producer_epoch: i16::from_be_bytes(field::<PRODUCER_EPOCH, 2>(head)),
        base_sequence: i32::from_be_bytes(field::<BASE_SEQUENCE, 4>(head)),
        records_count: i32::from_be_bytes(field::<RECORDS_COUNT, 4>(head)),
    }
}

/// Writes all 61 bytes of a magic 2 header. `header.crc` is written unchecked; call `reseal` to
/// compute it. Headers of the older formats are refused.
pub fn write_header(batch: &mut [u8], header: &BatchHeader) -> Result<(), BatchError> {
    if header.is_legacy() {
        return Err(BatchError::Legacy { magic: header.magic });
    }
    let head = head_of(batch)?;
    put::<BASE_OFFSET, 8>(head, header.base_offset.to_be_bytes());
    put::<BATCH_LENGTH, 4>(head, header.batch_length.to_be_bytes());
    put::<LEADER_EPOCH, 4>(head, header.leader_epoch.to_be_bytes());
    put::<MAGIC, 1>(head, MAGIC_V2.to_be_bytes());
    put::<CRC, 4>(head, header.crc.to_be_bytes());
    put::<ATTRIBUTES, 2>(head, header.attributes.0.to_be_bytes());
    put::<LAST_OFFSET_DELTA, 4>(head, header.last_offset_delta.to_be_bytes());
    put::<BASE_TIMESTAMP, 8>(head, header.base_timestamp.to_be_bytes());
    put::<MAX_TIMESTAMP, 8>(head, header.max_timestamp.to_be_bytes());
    put::<PRODUCER_ID, 8>(head, header.producer_id.to_be_bytes());
    put::<PRODUCER_EPOCH, 2>(head, header.producer_epoch.to_be_bytes());
    put::<BASE_SEQUENCE, 4>(head, header.base_sequence.to_be_bytes());
    put::<RECORDS_COUNT, 4>(head, header.records_count.to_be_bytes());
    Ok(())
}

/// Returns the batch at the start of `bytes`, without trailing bytes.
pub(super) fn whole<'a>(bytes: &'a [u8], header: &BatchHeader) -> Result<&'a [u8], BatchError> {
    let need = header.total_len();
    bytes.get(..need).ok_or(BatchError::NeedMore { have: bytes.len(), need })
}

/// Checks that the batch at the start of `bytes` is complete and matches its CRC.
pub(super) fn check_crc(bytes: &[u8], header: &BatchHeader) -> Result<(), BatchError> {
    let computed = crc32c(whole(bytes, header)?.get(ATTRIBUTES..).unwrap_or_default());
    if computed != header.crc {
        return Err(BatchError::Crc { stored: header.crc, computed });
    }
    Ok(())
}

/// Parses the batch at the start of `bytes` and checks its length and CRC.
pub fn verify(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let header = parse_header(bytes)?;
    check_crc(bytes, &header)?;
    Ok(header)
}

/// Like `verify`, and also rejects impossible counts. Log readers need this, because a buggy writer
/// computes a valid CRC over wrong fields.
pub fn verify_stored(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let header = verify(bytes)?;
    if !counts_possible(&header) {
        return Err(BatchError::Count {
            records_count: header.records_count,
            last_offset_delta: header.last_offset_delta,
        });
    }
    Ok(header)
}

/// True if the batch can hold the records and offsets that it declares. After compaction it may
/// have fewer records than offsets, but never more.
pub fn counts_possible(header: &BatchHeader) -> bool {
    if header.is_legacy() {
        return (0..i64::MAX).contains(&header.base_offset);
    }
    let count = i64::from(header.records_count);
    let offsets = i64::from(header.last_offset_delta) + 1;
    let space = header.total_len() - HEADER_LEN;
    let fits = match header.codec() {
        Some(Codec::None) => count <= (space / RECORD_LEN_MIN) as i64,
        _ => true,
    };
    header.last_offset_delta >= 0
        && header.base_offset >= 0
        && header.base_offset.checked_add(offsets).is_some()
        && (0..=offsets).contains(&count)
        && fits
}

/// Sets the two fields that the server assigns to a new batch. The CRC covers neither of them.
#[inline]
pub fn assign(batch: &mut [u8], base_offset: i64, leader_epoch: i32) -> Result<(), BatchError> {
    let head = head_of(batch)?;
    put::<BASE_OFFSET, 8>(head, base_offset.to_be_bytes());
    put::<LEADER_EPOCH, 4>(head, leader_epoch.to_be_bytes());
    Ok(())
}

/// Sets the maximum timestamp and its type, and recomputes the CRC. As in Kafka, this clears the
/// unassigned attribute bits.
pub fn set_max_timestamp(
    batch: &mut [u8],
    timestamp_type: TimestampType,
    max_timestamp: i64,
) -> Result<(), BatchError> {
    let head = head_of(batch)?;
    let attributes = Attributes(i16::from_be_bytes(field::<ATTRIBUTES, 2>(head)) & KNOWN_BITS)
        .with_timestamp_type(timestamp_type);
    put::<ATTRIBUTES, 2>(head, attributes.0.to_be_bytes());
    put::<MAX_TIMESTAMP, 8>(head, max_timestamp.to_be_bytes());
    reseal(batch)
}

/// Recomputes the CRC. `batch` is exactly one batch.
pub fn reseal(batch: &mut [u8]) -> Result<(), BatchError> {
    let crc = crc32c(batch.get(ATTRIBUTES..).unwrap_or_default());
    put::<CRC, 4>(head_of(batch)?, crc.to_be_bytes());
    Ok(())
}

/// Sets the idempotent producer's fields in a finished batch, and recomputes the CRC.
pub fn set_producer(
    batch: &mut [u8],
    producer_id: i64,
    producer_epoch: i16,
    base_sequence: i32,
) -> Result<(), BatchError> {
    let head = head_of(batch)?;
    put::<PRODUCER_ID, 8>(head, producer_id.to_be_bytes());
    put::<PRODUCER_EPOCH, 2>(head, producer_epoch.to_be_bytes());
    put::<BASE_SEQUENCE, 4>(head, base_sequence.to_be_bytes());
    reseal(batch)
}

/// A complete batch that `scan` found. Its CRC is not checked yet.
#[derive(Clone, Copy, Debug)]
pub struct BatchRef<'a> {
    /// Position of the batch in the scanned slice, in bytes.
    pub pos: usize,
    pub header: BatchHeader,
    /// The whole batch, with its header.
    pub bytes: &'a [u8],
}

impl<'a> BatchRef<'a> {
    /// The records, or the compressed stream of them. Valid for magic 2 only.
    pub fn payload(&self) -> &'a [u8] {
        self.bytes.get(RECORDS..).unwrap_or_default()
    }
}

/// Why and where a scan ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ScanEnd {
    /// The slice ends exactly where a batch ends.
    End { pos: usize },
    /// The slice has only `have` of the `need` bytes of the batch at `pos`. `need` is 61 if the
    /// length field is cut off.
    Incomplete { pos: usize, have: usize, need: usize },
    /// The bytes at `pos` are not a batch, or have a format that this scan does not read.
    Bad { pos: usize, error: BatchError },
}

impl ScanEnd {
    /// The end of the last whole batch.
    pub const fn pos(&self) -> usize {
        match *self {
            ScanEnd::End { pos } | ScanEnd::Incomplete { pos, .. } | ScanEnd::Bad { pos, .. } => {
                pos
            }
        }
    }
}

/// Iterates over the batches in a slice. `stop` then says why the scan ended.
#[derive(Clone, Debug)]
pub struct BatchScan<'a> {
    bytes: &'a [u8],
    pos: usize,
    stop: Option<ScanEnd>,
    parse: fn(&[u8]) -> Result<BatchHeader, BatchError>,
}

/// Scans `bytes`, which must start at a batch boundary. The scan ends at the first message that is
/// not magic 2; `stored::scan` also reads the legacy formats.
pub fn scan(bytes: &[u8]) -> BatchScan<'_> {
    scan_with(bytes, parse_header)
}

pub(super) fn scan_with(
    bytes: &[u8],
    parse: fn(&[u8]) -> Result<BatchHeader, BatchError>,
) -> BatchScan<'_> {
    BatchScan { bytes, pos: 0, stop: None, parse }
}

impl BatchScan<'_> {
    /// Why the scan ended, or None if it has not.
    pub fn stop(&self) -> Option<ScanEnd> {
        self.stop
    }

    /// Position in the slice where the next batch begins, in bytes.
    pub fn pos(&self) -> usize {
        self.pos
    }
}

impl<'a> Iterator for BatchScan<'a> {
    type Item = BatchRef<'a>;

    fn next(&mut self) -> Option<BatchRef<'a>> {
        if self.stop.is_some() {
            return None;
        }
        let pos = self.pos;
        let rest = self.bytes.get(pos..).unwrap_or_default();
        if rest.is_empty() {
            self.stop = Some(ScanEnd::End { pos });
            return None;
        }
        let found = (self.parse)(rest).and_then(|header| Ok((header, whole(rest, &header)?)));
        match found {
            Ok((header, bytes)) => {
                self.pos += bytes.len();
                Some(BatchRef { pos, header, bytes })
            }
            Err(BatchError::NeedMore { have, need }) => {
                self.stop = Some(ScanEnd::Incomplete { pos, have, need });
                None
            }
            Err(error) => {
                self.stop = Some(ScanEnd::Bad { pos, error });
                None
            }
        }
    }
}
