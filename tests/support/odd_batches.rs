//! Batches that no usual encoder writes, on both sides of what Kafka's consumers can read.

use std::io::Write;

use lz4_flex::frame::{BlockSize, FrameEncoder, FrameInfo};
use ringlog_wire::format::batch::{self, BatchHeader, Codec, HEADER_LEN, LENGTH_PREFIX};
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::format::codec;

const LZ4_HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const LZ4_BLOCK_LEN: usize = 64 << 10;

/// A batch of one record, whose value repeats the letter a.
pub struct OddBatch {
    pub name: String,
    pub bytes: Vec<u8>,
    /// True if both Java's consumer and librdkafka can read it.
    pub is_readable: bool,
}

pub fn batch_of(header: &BatchHeader, codec: Codec, payload: &[u8]) -> Vec<u8> {
    let mut bytes = [&[0; HEADER_LEN], payload].concat();
    let batch_length = (bytes.len() - LENGTH_PREFIX) as i32;
    let attributes = header.attributes.with_codec(codec);
    batch::write_header(&mut bytes, &BatchHeader { batch_length, attributes, ..*header }).unwrap();
    batch::reseal(&mut bytes).expect("whole");
    bytes
}

pub fn compressed(codec: Codec, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    codec::compress(codec, None, bytes, &mut out).expect("compresses");
    out
}

fn plain_batch(value_len: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(&vec![b'a'; value_len]), &[], 0);
    builder.finish(Codec::None, None).expect("plain").to_vec()
}

fn record(value_len: usize) -> Vec<u8> {
    plain_batch(value_len).split_off(HEADER_LEN)
}

fn odd(name: &str, codec: Codec, payload: &[u8], is_readable: bool) -> OddBatch {
    let header = batch::parse_header(&plain_batch(0)).expect("a header");
    let (name, bytes) = (format!("{}: {name}", codec.name()), batch_of(&header, codec, payload));
    OddBatch { name, bytes, is_readable }
}

/// An LZ4 block with a match for most of the value, then one of `short_match` bytes unless that is
/// 0, and then `last` literals.
fn lz4_block(record: &[u8], short_match: usize, last: usize) -> Vec<u8> {
    let (head, tail) = (&record[..14], &record[record.len() - last..]);
    let more = record.len() - head.len() - short_match - last - 19;
    let mut block =
        [&[0xef], head, &[1, 0], &vec![255; more / 255], &[(more % 255) as u8]].concat();
    if short_match > 0 {
        block.extend([short_match as u8 - 4, 1, 0]);
    }
    [&block[..], &[(last as u8) << 4], tail].concat()
}

/// The highest bit of a block's size says that the block is not compressed.
fn lz4_frame(blocks: &[(&[u8], bool)]) -> Vec<u8> {
    let sized = |(block, is_stored): &(&[u8], bool)| {
        [&(block.len() as u32 | u32::from(*is_stored) << 31).to_le_bytes(), *block].concat()
    };
    LZ4_HEADER.into_iter().chain(blocks.iter().flat_map(sized)).chain([0; 4]).collect()
}

fn lz4_blocks() -> Vec<OddBatch> {
    let (small, full, mut all) = (record(100), record(LZ4_BLOCK_LEN - 11), Vec::new());
    assert_eq!(full.len(), LZ4_BLOCK_LEN);
    let mut add = |name: &str, blocks: &[(&[u8], bool)], is_readable| {
        all.push(odd(name, Codec::Lz4, &lz4_frame(blocks), is_readable));
    };
    for last in 1..9 {
        add(&format!("{last} last literals"), &[(&lz4_block(&small, 0, last), false)], last >= 5);
    }
    for (short, last) in (4..8).flat_map(|short| (5..9).map(move |last| (short, last))) {
        let name = format!("a last match of {short} and {last} literals");
        add(&name, &[(&lz4_block(&small, short, last), false)], true);
        let block = lz4_block(&full, short, last);
        add(&format!("{name} in a full block"), &[(&block, false)], short + last >= 12);
    }
    let (left, right) = small.split_at(small.len() - 3);
    add("a block of three literals", &[(left, true), (&[&[0x30], right].concat(), false)], true);
    for empty in [(&[0][..], false), (&[], true)] {
        add("an empty block in the middle", &[(left, true), empty, (right, true)], false);
        add("an empty block at the end", &[(&small, true), empty], true);
    }
    all
}

fn lz4_frames() -> Vec<OddBatch> {
    let framed = |record: &[u8], info: FrameInfo| {
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(record).expect("compresses");
        encoder.finish().expect("compresses")
    };
    let (small, as_go) = (record(100), FrameInfo::new().block_size(BlockSize::Max4MB));
    let summed = framed(&small, as_go.clone().content_checksum(true));
    let mut wrong_sum = summed.clone();
    *wrong_sum.last_mut().expect("a checksum") ^= 1;
    let sized =
        |record: &[u8]| framed(record, as_go.clone().content_size(Some(record.len() as u64)));
    let wrong_size = [&sized(&record(101))[..15], &sized(&small)[15..]].concat();
    [
        ("a content checksum", summed, true),
        ("a wrong content checksum", wrong_sum, false),
        ("a content size", sized(&small), true),
        ("a wrong content size", wrong_size, false),
        ("a block of 3 MiB", framed(&record(3 << 20), as_go.clone()), true),
        ("a byte behind the frame", [&compressed(Codec::Lz4, &small)[..], &[0]].concat(), false),
    ]
    .map(|(name, payload, is_readable)| odd(name, Codec::Lz4, &payload, is_readable))
    .into()
}

pub fn all() -> Vec<OddBatch> {
    let small = record(100);
    let (left, right) = small.split_at(50);
    let two = |codec| [compressed(codec, left), compressed(codec, right)].concat();
    let skippable = [&b"\x50\x2a\x4d\x18\x01\0\0\0x"[..], &two(Codec::Zstd)].concat();
    // This frame declares its size and a window of 2^(10 + exponent) bytes, and has a raw block.
    let windowed = |exponent: u8| {
        let len = small.len() as u32;
        let header = [0x28, 0xb5, 0x2f, 0xfd, 0x80, exponent << 3];
        [&header[..], &len.to_le_bytes(), &(len << 3 | 1).to_le_bytes()[..3], &small].concat()
    };
    let raw_snappy = snap::raw::Encoder::new().compress_vec(&small).expect("compresses");
    let with_key = |len: &[u8]| [&[2 * (6 + len.len() as u8), 0, 0, 0], len, b"\x02a\0"].concat();
    let others = [
        odd("two members", Codec::Gzip, &two(Codec::Gzip), false),
        odd("two headers", Codec::Snappy, &two(Codec::Snappy), false),
        odd("no header", Codec::Snappy, &raw_snappy, true),
        odd("two frames", Codec::Zstd, &two(Codec::Zstd), true),
        odd("a skippable frame", Codec::Zstd, &skippable, true),
        odd("a window of 128 MiB", Codec::Zstd, &windowed(17), true),
        odd("a window of 256 MiB", Codec::Zstd, &windowed(18), false),
        odd("a key of the length -2", Codec::None, &with_key(&[3]), false),
        odd(
            "a header value of the length -3",
            Codec::None,
            b"\x12\0\0\0\x01\x02a\x02\0\x05",
            false,
        ),
        odd("a padded length", Codec::None, &with_key(&[0x81, 0x80, 0x80, 0x80, 0]), true),
        odd("a length of 33 bits", Codec::None, &with_key(&[0x81, 0x80, 0x80, 0x80, 0x10]), false),
    ];
    lz4_blocks().into_iter().chain(lz4_frames()).chain(others).collect()
}
