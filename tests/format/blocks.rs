//! A batch gets the same verdict, and yields the same records, uncompressed and in every codec,
//! wherever its blocks end.

use std::io::Write;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use ringlog_engine::format::batch::{self, Codec, HEADER_LEN};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::codec::{self, CodecError};
use ringlog_engine::format::record::records;
use ringlog_engine::format::reencode::{Reencoder, Target};
use ringlog_engine::format::unpack::{UnpackError, UnpackFault, Unpacker};
use ringlog_engine::format::validate::{BatchLimits, InvalidBatch, Scratch, check_produce};

use crate::support::limits;
use crate::support::odd_batches::{batch_of, compressed};

const COMPRESSED: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
const LZ4_HEADER_LEN: usize = 7;
const LZ4_END_MARK_LEN: usize = 4;
const SNAPPY_HEADER_LEN: usize = 16;
const LIMITS: BatchLimits = BatchLimits { message_bytes_max: usize::MAX, ..limits::LIMITS };

/// Compresses each piece into blocks of its own.
fn payload<'a>(codec: Codec, pieces: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let stream = |piece: &[u8]| compressed(codec, piece);
    let (header_len, end_len) = match codec {
        Codec::Gzip => {
            let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            pieces.for_each(|piece| gzip.write_all(piece).and_then(|()| gzip.flush()).unwrap());
            return gzip.finish().expect("compresses");
        }
        Codec::Snappy => (SNAPPY_HEADER_LEN, 0),
        Codec::Lz4 => (LZ4_HEADER_LEN, LZ4_END_MARK_LEN),
        Codec::None | Codec::Zstd => (0, 0),
    };
    let mut frame = stream(&[]);
    let blocks = pieces.map(stream).flat_map(|one| one[header_len..one.len() - end_len].to_vec());
    frame.splice(header_len..header_len, blocks);
    frame
}

/// The readers of batches. They are reused, as in a server.
struct Readers {
    scratch: Scratch,
    reencoder: Reencoder,
    unpacker: Unpacker,
}

#[derive(Debug, PartialEq)]
struct Outcome {
    /// The greatest timestamp, and the offset delta of its record.
    verdict: Result<(i64, i32), InvalidBatch>,
    /// The batch as an uncompressed topic stores it.
    stored: Result<Vec<u8>, InvalidBatch>,
    /// The checksum of each record's fields.
    records: Vec<Result<(i64, i64, u32), UnpackError>>,
}

impl Readers {
    fn new() -> Readers {
        let (scratch, reencoder) = (Scratch::new(), Reencoder::default());
        Readers { scratch, reencoder, unpacker: Unpacker::new(LIMITS.decompressed_bytes_max) }
    }

    fn read(&mut self, bytes: &[u8], limits: &BatchLimits) -> Outcome {
        let verdict = check_produce(&mut bytes.to_vec(), limits, &mut self.scratch);
        let verdict = verdict.map(|it| (it.header.max_timestamp, it.offset_delta_of_max));
        let (mut stored, target) = (Vec::new(), Target { codec: Codec::None, level: None });
        let reencoded =
            self.reencoder.reencode(bytes, target, limits, &mut self.scratch, &mut stored);
        assert!(reencoded.is_ok() || stored.is_empty(), "a refused batch leaves nothing");
        let header = batch::parse_header(bytes).expect("a header");
        let (mut stream, mut records) = (self.unpacker.open_bytes(bytes, &header).unwrap(), vec![]);
        while let Some(read) = stream.next() {
            records.push(read.map(|read| {
                let (record, mut crc) = (read.record, flate2::Crc::new());
                let headers = record.headers.flat_map(|header| [Some(header.key), header.value]);
                for field in [record.key, record.value].into_iter().chain(headers) {
                    crc.update(field.unwrap_or(b"null"));
                }
                (record.offset, record.timestamp, crc.sum())
            }));
        }
        Outcome { verdict, stored: reencoded.map(|_| stored), records }
    }
}

/// The uncompressed batch in its canonical form, which recompression gives it.
fn rebuilt(plain: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for record in records(&plain[HEADER_LEN..], &batch::parse_header(plain).expect("a header")) {
        let record = record.expect("it was accepted");
        let headers = Vec::from_iter(record.headers.map(|it| (it.key, it.value)));
        builder.append(record.key, record.value, &headers, record.timestamp);
    }
    builder.finish(Codec::None, None).expect("plain").to_vec()
}

fn field() -> impl Strategy<Value = Option<Vec<u8>>> {
    let len = prop_oneof![8 => 0usize..12, 3 => 60usize..70, 1 => 8185usize..8195];
    prop::option::weighted(0.9, (any::<u8>(), len).prop_map(|(byte, len)| vec![byte; len]))
}

/// Valid uncompressed batches, whose timestamp deltas have varints of all lengths.
fn valid_batch() -> impl Strategy<Value = Vec<u8>> {
    let timestamp = (any::<i64>(), prop_oneof![1 => 0u32..2, 9 => 0u32..64])
        .prop_map(|(bits, shift)| (bits >> shift).min(limits::NOW));
    let record = (field(), field(), prop::collection::vec(field(), 0..3), timestamp);
    prop::collection::vec(record, 1..8).prop_map(|records| {
        let mut builder = BatchBuilder::new();
        for (key, value, headers, timestamp) in &records {
            let headers: Vec<_> = headers.iter().map(|it| (&b"h"[..], it.as_deref())).collect();
            builder.append(key.as_deref(), value.as_deref(), &headers, *timestamp);
        }
        builder.finish(Codec::None, None).expect("plain").to_vec()
    })
}

#[derive(Clone, Debug)]
enum Damage {
    Nothing,
    /// Overwrites bytes near the start or the end, where varints are most likely.
    Overwrite(isize, Vec<u8>),
    Truncate(usize),
    Append(u8),
    Count(i32),
}

fn damage() -> impl Strategy<Value = Damage> {
    let byte = prop_oneof![0u8..8, Just(0x80), Just(0xff), any::<u8>()];
    let bytes = prop_oneof![4 => prop::collection::vec(byte, 1..3), 1 => Just(vec![0x80; 10])];
    prop_oneof![
        3 => Just(Damage::Nothing),
        8 => (-20isize..40, bytes).prop_map(|(at, bytes)| Damage::Overwrite(at, bytes)),
        1 => (1usize..20).prop_map(Damage::Truncate),
        1 => any::<u8>().prop_map(Damage::Append),
        1 => (1..9).prop_map(Damage::Count),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 400,
        rng_seed: RngSeed::Fixed(1),
        ..Default::default()
    })]

    #[test]
    fn a_verdict_depends_on_neither_the_codec_nor_the_ends_of_blocks(
        valid in valid_batch(),
        damage in damage(),
        block_lens in prop::collection::vec(prop_oneof![0usize..4, 0usize..100], 0..40),
        key_required in prop::bool::weighted(0.2),
    ) {
        let mut header = batch::parse_header(&valid).expect("a header");
        let mut plain = valid[HEADER_LEN..].to_vec();
        match &damage {
            Damage::Nothing => {}
            Damage::Overwrite(at, bytes) => {
                let at = at.rem_euclid(plain.len() as isize) as usize;
                plain[at..].iter_mut().zip(bytes).for_each(|(old, new)| *old = *new);
            }
            Damage::Truncate(len) => plain.truncate(plain.len().saturating_sub(*len)),
            Damage::Append(byte) => plain.push(*byte),
            Damage::Count(n) => (header.records_count, header.last_offset_delta) = (*n, n - 1),
        }
        let (mut readers, limits) = (Readers::new(), BatchLimits { key_required, ..LIMITS });
        let mut want = readers.read(&batch_of(&header, Codec::None, &plain), &limits);
        want.stored = want.stored.map(|stored| rebuilt(&stored));
        let mut rest = &plain[..];
        let mut pieces = Vec::from_iter(block_lens.iter().map_while(|len| rest.split_off(..*len)));
        pieces.push(rest);
        for codec in COMPRESSED {
            let bytes = batch_of(&header, codec, &payload(codec, pieces.iter().copied()));
            let got = readers.read(&bytes, &limits);
            prop_assert_eq!(&got, &want, "{:?}", codec);
        }
    }
}

/// Random damage seldom breaks just one rule. In blocks of a byte, no record takes the fast path.
#[test]
fn each_changed_byte_gets_the_same_verdict_in_one_block_and_in_many() {
    let (mut readers, mut builder) = (Readers::new(), BatchBuilder::new());
    builder.append(Some(b"k"), None, &[(b"", Some(b"h"))], 5);
    builder.append(None, Some(b"v"), &[], 300);
    let valid = builder.finish(Codec::None, None).expect("plain");
    let (header, valid) = (batch::parse_header(valid).unwrap(), &valid[HEADER_LEN..]);
    for (at, byte) in (0..valid.len()).flat_map(|at| (0..=255).map(move |byte| (at, byte))) {
        let plain = [&valid[..at], &[byte], &valid[at + 1..]].concat();
        let mut want = readers.read(&batch_of(&header, Codec::None, &plain), &LIMITS);
        want.stored = want.stored.map(|stored| rebuilt(&stored));
        let split = batch_of(&header, Codec::Snappy, &payload(Codec::Snappy, plain.chunks(1)));
        assert_eq!(readers.read(&split, &LIMITS), want, "{byte} at {at}");
    }
}

fn text_batch(value_lens: impl Iterator<Item = usize>) -> Vec<u8> {
    let text: Vec<u8> =
        (0..90_000u64).flat_map(|n| format!("{} ", n * n % 9973).into_bytes()).collect();
    let mut builder = BatchBuilder::new();
    for (number, len) in value_lens.enumerate() {
        builder.append(None, Some(&text[number..number + len]), &[], number as i64);
    }
    builder.finish(Codec::None, None).expect("plain").to_vec()
}

/// The decoders of gzip and zstd end their own blocks when their buffer of 128 KiB is full.
#[test]
fn records_of_any_size_cross_the_end_of_a_decoders_buffer() {
    let mut readers = Readers::new();
    let around_the_end = (131_050..131_075).map(|len| text_batch([len].into_iter()));
    let mixed = text_batch([300, 5, 70_000, 0, 300_000, 40_000].into_iter().cycle().take(20));
    for plain in around_the_end.chain([mixed, text_batch((0..4000).map(|n| n % 300))]) {
        let (header, want) = (batch::parse_header(&plain).unwrap(), readers.read(&plain, &LIMITS));
        assert!(want.verdict.is_ok());
        for codec in COMPRESSED {
            let payload = payload(codec, [&plain[HEADER_LEN..]].into_iter());
            let got = readers.read(&batch_of(&header, codec, &payload), &LIMITS);
            assert!(got == want, "{codec:?}, {} bytes: {:?}", plain.len(), got.verdict);
        }
    }
}

#[test]
fn a_payload_that_is_cut_anywhere_is_refused() {
    let (mut readers, plain) = (Readers::new(), text_batch([40, 300].into_iter()));
    let header = batch::parse_header(&plain).unwrap();
    for codec in COMPRESSED {
        let mut whole = Vec::new();
        codec::compress(codec, None, &plain[HEADER_LEN..], &mut whole).expect("compresses");
        for len in 0..whole.len() {
            let mut bytes = batch_of(&header, codec, &whole[..len]);
            let verdict = check_produce(&mut bytes, &LIMITS, &mut readers.scratch);
            assert!(verdict.is_err(), "{codec:?}, {len} of {} bytes", whole.len());
        }
        assert!(readers.read(&batch_of(&header, codec, &whole), &LIMITS).verdict.is_ok());
    }
}

#[test]
fn recompression_stores_unusual_but_valid_records_in_their_canonical_form() {
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(b"A"), &[(b"", None)], 0);
    let canonical = builder.finish(Codec::None, None).expect("plain");
    let header = batch::parse_header(canonical).unwrap();
    for body in [
        &[0x80, 0, 0, 1, 2, b'A', 2, 0, 1][..],
        &[0, 0x80, 0, 0, 1, 2, b'A', 2, 0, 1],
        &[0, 0, 0, 1, 0x82, 0x80, 0x80, 0x80, 0, b'A', 2, 0, 1],
    ] {
        let payload = payload(Codec::Gzip, [&[2 * body.len() as u8], body].into_iter());
        let got = Readers::new().read(&batch_of(&header, Codec::Gzip, &payload), &LIMITS);
        assert_eq!(got.stored.as_deref(), Ok(canonical), "{body:?}");
    }
}

/// liblz4 would fill in zeros, and a consumer with a stricter decoder could not read the batch.
#[test]
fn an_lz4_match_with_the_offset_0_is_refused() {
    let plain = text_batch([40].into_iter());
    let (header, records) = (batch::parse_header(&plain).unwrap(), &plain[HEADER_LEN..]);
    let (head, tail) = (&records[..14], &records[18..]);
    for (offset, is_valid) in [(1, true), (0, false)] {
        // The block has 14 literals, a match of four bytes within the value, and the rest.
        let block = [&[0xe0], head, &[offset, 0, 0xf0, tail.len() as u8 - 15], tail].concat();
        let mut frame = payload(Codec::Lz4, [].into_iter());
        let sized = (block.len() as u32).to_le_bytes().into_iter().chain(block);
        frame.splice(LZ4_HEADER_LEN..LZ4_HEADER_LEN, sized);
        let verdict = Readers::new().read(&batch_of(&header, Codec::Lz4, &frame), &LIMITS).verdict;
        assert_eq!(verdict.is_ok(), is_valid, "{verdict:?}");
    }
}

#[test]
fn a_wrong_gzip_checksum_is_refused_but_its_records_can_be_salvaged() {
    let plain = text_batch([40, 300].into_iter());
    let mut payload = Vec::new();
    codec::compress(Codec::Gzip, None, &plain[HEADER_LEN..], &mut payload).expect("compresses");
    *payload.iter_mut().nth_back(5).expect("a trailer") ^= 1;
    let bytes = batch_of(&batch::parse_header(&plain).unwrap(), Codec::Gzip, &payload);
    let (got, broken) =
        (Readers::new().read(&bytes, &LIMITS), CodecError::Broken { codec: Codec::Gzip });
    assert_eq!(got.verdict, Err(InvalidBatch::Codec(broken)));
    assert_eq!(got.records[..2], Readers::new().read(&plain, &LIMITS).records);
    assert_eq!(got.records[2].unwrap_err().fault, UnpackFault::Codec(broken));
}
