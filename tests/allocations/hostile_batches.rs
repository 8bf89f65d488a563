//! Hostile batches cost no memory: no number that a batch contains decides how much is reserved,
//! and an uncompressed batch is checked without any allocation. These tests are in a file of their
//! own because it counts the allocations of its process.

use crate::counting::{Allocations, measured};
use crate::support;
use crate::support::Driver;
use crate::support::limits::{LIMITS as USUAL, NOW};
use crate::support::odd_batches::compressed;
use ringlog::tools::records::RecordReader;
use ringlog::tools::walk::{Item, Walk};
use ringlog_engine::format::batch::{self, Codec, HEADER_LEN, LAST_OFFSET_DELTA, RECORDS_COUNT};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::codec::{self, Workspace};
use ringlog_engine::format::record;
use ringlog_engine::format::validate::{BatchLimits, Scratch, check_produce};
use ringlog_engine::log::{LogConfig, TimeQuery};
use ringlog_wire::errors::ErrorCode;

const MIB: isize = 1 << 20;
const LIMITS: BatchLimits =
    BatchLimits { message_bytes_max: 2 << 20, timestamp_after_max_ms: i64::MAX, ..USUAL };

/// A batch of one record, with this payload.
fn batch_around(codec: Codec, payload: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.append(None, None, &[], NOW);
    let mut bytes = builder.finish(codec, None).expect("compresses").to_vec();
    bytes.truncate(HEADER_LEN);
    bytes.extend_from_slice(payload);
    let batch_length = (bytes.len() - 12) as i32;
    bytes[8..12].copy_from_slice(&batch_length.to_be_bytes());
    batch::reseal(&mut bytes).expect("whole");
    bytes
}

/// Reads a batch in every way that the server and the tools have.
fn read_everywhere(bytes: &[u8], scratch: &mut Scratch) {
    assert!(check_produce(&mut bytes.to_vec(), &LIMITS, scratch).is_err());
    let header = batch::verify(bytes).expect("its checksum holds");
    let _ = batch::verify_stored(bytes);
    assert!(record::records(&bytes[HEADER_LEN..], &header).count() <= 2);
    let mut walk = Walk::new(bytes).expect("a slice");
    while let Some(item) = walk.next_item().expect("a slice") {
        if let Item::Batch(batch) = item {
            assert!(RecordReader::default().each(&batch, &mut |_| {}).is_err());
        }
    }
}

#[test]
fn a_hostile_record_count_costs_no_memory() {
    let mut scratch = Scratch::new();
    for codec in Codec::ALL {
        let mut builder = BatchBuilder::new();
        builder.append(Some(b"k"), Some(b"v"), &[], NOW);
        let good = builder.finish(codec, None).expect("compresses").to_vec();
        assert!(check_produce(&mut good.clone(), &LIMITS, &mut scratch).is_ok());
        for (count, last_delta) in
            [(-1, 0), (i32::MAX, i32::MAX - 1), (i32::MAX, 0), (i32::MIN, -1)]
        {
            let mut hostile = good.clone();
            hostile[RECORDS_COUNT..RECORDS_COUNT + 4].copy_from_slice(&i32::to_be_bytes(count));
            hostile[LAST_OFFSET_DELTA..LAST_OFFSET_DELTA + 4]
                .copy_from_slice(&i32::to_be_bytes(last_delta));
            batch::reseal(&mut hostile).expect("whole");
            let ((), Allocations { peak_bytes: peak, .. }) =
                measured(|| read_everywhere(&hostile, &mut scratch));
            assert!(peak < MIB, "{codec:?}, count {count}: {peak} bytes");
        }
    }
}

/// One record declares -1 headers, another 2^31 - 1 headers with nothing after it.
#[test]
fn a_hostile_header_count_costs_no_memory() {
    let mut scratch = Scratch::new();
    for codec in Codec::ALL {
        for count in [&[1][..], &[0xfe, 0xff, 0xff, 0xff, 0x0f]] {
            let body = [&[0, 0, 0, 1, 1], count].concat();
            let record = [&[(body.len() as u8) << 1], &body[..]].concat();
            let mut payload = Vec::new();
            codec::compress(codec, None, &record, &mut payload).expect("compresses");
            let hostile = batch_around(codec, &payload);
            let ((), Allocations { peak_bytes: peak, .. }) =
                measured(|| read_everywhere(&hostile, &mut scratch));
            assert!(peak < MIB, "{codec:?}: {peak} bytes");
        }
    }
}

#[test]
fn an_uncompressed_batch_is_checked_without_an_allocation() {
    let mut builder = BatchBuilder::new();
    for i in 0..1000i64 {
        builder.append(Some(b"key"), Some(&[7; 100]), &[(b"header", Some(b"x"))], NOW + i);
    }
    let mut bytes = builder.finish(Codec::None, None).expect("plain").to_vec();
    let mut scratch = Scratch::new();
    let (checked, Allocations { calls, .. }) =
        measured(|| check_produce(&mut bytes, &LIMITS, &mut scratch));
    assert!(checked.is_ok());
    assert_eq!(calls, 0);
    bytes[100] ^= 1;
    let (refused, Allocations { calls, .. }) =
        measured(|| check_produce(&mut bytes, &LIMITS, &mut scratch));
    assert_eq!(refused.map_err(|refused| refused.code()), Err(ErrorCode::CorruptMessage));
    assert_eq!(calls, 0, "nor is a broken one refused with one");

    builder.reset();
    let ((), Allocations { calls, .. }) = measured(|| {
        for i in 0..1000 {
            builder.append(Some(b"key"), Some(&[7; 100]), &[(b"header", Some(b"x"))], NOW + i);
        }
        assert!(builder.finish(Codec::None, None).is_ok());
    });
    assert_eq!(calls, 0, "a builder that is used again has its memory");
}

/// A record that declares the greatest possible length for itself and for its value, so that
/// reading it continues to the end of the data.
const ENDLESS: [u8; 14] = [0xfe, 0xff, 0xff, 0xff, 0x0f, 0, 0, 0, 1, 0xfe, 0xff, 0xff, 0xff, 0x0f];

/// At most a megabyte that expands to very much: one endless record of zeros. With gzip and zstd it
/// becomes gigabytes.
fn bomb(codec: Codec) -> Vec<u8> {
    let compressed = |plain: &[u8]| compressed(codec, plain);
    let endless = |len: usize| [&ENDLESS[..], &vec![0; len]].concat();
    match codec {
        // A new batch is refused at the end of its first member, so that one exceeds the limit.
        Codec::Gzip => {
            [compressed(&endless(20 << 20)), compressed(&vec![0; 10 << 20]).repeat(98)].concat()
        }
        Codec::Zstd => [compressed(&ENDLESS), compressed(&vec![0; 64 << 20]).repeat(160)].concat(),
        _ => compressed(&endless(20 << 20)),
    }
}

#[test]
fn batches_that_expand_too_much_are_refused_in_bounded_memory() {
    let limits = BatchLimits { decompressed_bytes_max: 16 << 20, ..LIMITS };
    let mut scratch = Scratch::new();
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let payload = bomb(codec);
        let mut bytes = batch_around(codec, &payload);
        assert!(bytes.len() < 2 << 20, "{codec:?}: {}", bytes.len());
        let (refused, Allocations { peak_bytes: peak, .. }) =
            measured(|| check_produce(&mut bytes, &limits, &mut scratch));
        let code = refused.expect_err("refused").code();
        assert_eq!(code, ErrorCode::MessageTooLarge, "{codec:?}");
        assert!(peak < MIB, "{codec:?}: {peak} bytes");
        let mut out = Vec::new();
        let (read, Allocations { peak_bytes: peak, .. }) = measured(|| {
            codec::decompress(codec, &payload, 4 << 20, &mut Workspace::new(), &mut out)
        });
        assert!(read.is_err());
        assert!(out.len() <= 4 << 20);
        assert!(peak < 14 * MIB, "{codec:?}: {peak} bytes"); // a vector doubles its size past 4 MiB
    }
}

/// A broker may have stored such a batch. `dump` then stops at its limit, and a lookup by time
/// answers with its first offset. One record is held whole, so memory grows up to the limit: 256
/// MiB for `dump`, 64 MiB for a lookup. A vector that doubles its size takes up to three times as
/// much.
#[test]
fn stored_batches_that_expand_too_much_cost_bounded_memory() {
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let bomb = batch_around(codec, &bomb(codec));
        let ((), Allocations { peak_bytes: peak, .. }) = measured(|| {
            let mut walk = Walk::new(&bomb[..]).expect("a slice");
            let Some(Item::Batch(batch)) = walk.next_item().expect("a slice") else {
                panic!("a batch")
            };
            assert!(RecordReader::default().each(&batch, &mut |_| {}).is_err(), "{codec:?}");
        });
        assert!(peak < 3 * 256 * MIB + 8 * MIB, "{codec:?}: {peak} bytes to dump it");

        let world = support::world(1);
        let mut behind = support::batch(&[b"good"], Codec::None, NOW + 5);
        batch::assign(&mut behind, 1, 0).expect("whole");
        let log = support::log_dir().join(format!("{:020}.log", 0));
        world.write_file_durably(log, [&bomb[..], &behind].concat());
        let params = support::params(LogConfig::default());
        let mut driver = Driver::open_with(&world, world.engine(), params).expect("it opens");
        let (found, Allocations { peak_bytes: peak, .. }) =
            measured(|| driver.by_time(TimeQuery::AtOrAfter(NOW)).expect("it answers"));
        // The other two end within the limit, in the middle of their record, and are skipped.
        let is_too_large = matches!(codec, Codec::Gzip | Codec::Zstd);
        let (offset, time) = if is_too_large { (0, NOW) } else { (1, NOW + 5) };
        assert_eq!(found, Some((support::offset(offset), time)), "{codec:?}");
        assert!(peak < 3 * 64 * MIB + 8 * MIB, "{codec:?}: {peak} bytes to look for a time");
    }
}

#[test]
fn declared_sizes_are_not_allocated() {
    let lax = BatchLimits { decompressed_bytes_max: u64::MAX, ..LIMITS };
    let zstd =
        [&[0x28, 0xb5, 0x2f, 0xfd, 0xe0][..], &(1u64 << 40).to_le_bytes(), &[1, 0, 0]].concat();
    let zstd_window = [0x28, 0xb5, 0x2f, 0xfd, 0x00, 0xa8, 1, 0, 0];
    let raw_snappy = [0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0];
    let framed_snappy = [&b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01\0\0\0\x07"[..], &raw_snappy].concat();
    let long_block = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01\x7f\xff\xff\xff\0".to_vec();
    // These frames declare the largest blocks and a content of 2^60 bytes. One block claims 4 MiB,
    // the other has five bytes.
    let lz4 = |block: u32| {
        let descriptor = [&[0x68, 0x70][..], &(1u64 << 60).to_le_bytes()].concat();
        let check = (twox_hash::XxHash32::oneshot(0, &descriptor) >> 8) as u8;
        [&[0x04, 0x22, 0x4d, 0x18][..], &descriptor, &[check], &block.to_le_bytes(), &[0; 9]]
            .concat()
    };
    let mut scratch = Scratch::new();
    for (codec, payload) in [
        (Codec::Zstd, zstd),
        (Codec::Zstd, zstd_window.to_vec()),
        (Codec::Snappy, raw_snappy.to_vec()),
        (Codec::Snappy, framed_snappy),
        (Codec::Snappy, long_block),
        (Codec::Lz4, lz4(4 << 20)),
        (Codec::Lz4, lz4(5)),
    ] {
        let mut bytes = batch_around(codec, &payload);
        let (refused, Allocations { peak_bytes: peak, .. }) =
            measured(|| check_produce(&mut bytes, &lax, &mut scratch));
        assert_eq!(refused.expect_err("refused").code(), ErrorCode::InvalidRecord, "{codec:?}");
        assert!(peak < MIB, "{codec:?}: {peak} bytes");
    }
}

fn resident_bytes() -> u64 {
    let statm = std::fs::read_to_string("/proc/self/statm").expect("Linux");
    let pages = statm.split_whitespace().nth(1).expect("resident");
    pages.parse::<u64>().expect("a number") * 4096
}

/// The highest zstd levels ask for a window of 128 MiB whatever they compress. Such a batch is
/// valid, so it must cost only as much memory as it fills.
#[test]
fn a_wide_zstd_window_costs_what_is_written_into_it() {
    let mut builder = BatchBuilder::new();
    builder.append(None, Some(b"small"), &[], NOW);
    let plain = builder.finish(Codec::None, None).expect("plain")[HEADER_LEN..].to_vec();
    let mut encoder = zstd::stream::write::Encoder::new(Vec::new(), 3).expect("an encoder");
    encoder.window_log(27).expect("a legal window");
    std::io::Write::write_all(&mut encoder, &plain).expect("compresses");
    let mut bytes = batch_around(Codec::Zstd, &encoder.finish().expect("compresses"));
    let mut scratch = Scratch::new();
    let before = resident_bytes();
    assert!(check_produce(&mut bytes, &LIMITS, &mut scratch).is_ok());
    let grown = resident_bytes().saturating_sub(before);
    assert!(grown < 64 << 20, "{grown} bytes");
}
