//! Fuzz test of record batches, with all codecs: as a producer sends them, and as a log holds them.

use std::io::Read;

use ringlog::tools::records::RecordReader;
use ringlog::tools::walk::{Item, Walk};
use ringlog_engine::format::batch::{self, Codec, HEADER_LEN, LENGTH_PREFIX, scan};
use ringlog_engine::format::codec::{Workspace, decompress};
use ringlog_engine::format::dump;
use ringlog_engine::format::record::{Record, records};
use ringlog_engine::format::reencode::{Reencoder, Target};
use ringlog_engine::format::validate::{BatchLimits, Depth, Scratch, check_produce};

const NOW_MS: i64 = 1_800_000_000_000;
const PLAIN_BYTES_MAX: u64 = 1 << 20;

fn limits(bits: u8) -> BatchLimits {
    BatchLimits {
        message_bytes_max: 1 << 20,
        depth: if bits & 1 == 0 { Depth::Deep } else { Depth::Records },
        decompressed_bytes_max: PLAIN_BYTES_MAX,
        now_ms: NOW_MS,
        timestamp_before_max_ms: i64::MAX,
        timestamp_after_max_ms: if bits & 2 == 0 { i64::MAX } else { 3_600_000 },
        log_append_time: bits & 4 != 0,
        key_required: bits & 8 != 0,
    }
}

/// Runs the test. The first byte of the input chooses the settings, and whether the length and the
/// CRC of the batch are corrected first.
pub fn run(input: &[u8]) {
    let Some((&bits, bytes)) = input.split_first() else { return };
    let mut bytes = bytes.to_vec();
    if bits & 16 != 0 {
        fix_checksums(&mut bytes);
    }
    stored(&bytes);
    let target = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
    produced(&bytes, &limits(bits), target[usize::from(bits >> 5) % target.len()]);
}

/// Corrects the length and the CRC of a single batch. Otherwise most inputs would be refused for
/// them, and the code behind these checks would hardly be tested.
fn fix_checksums(bytes: &mut [u8]) {
    if bytes.len() >= HEADER_LEN {
        let length = (bytes.len() - LENGTH_PREFIX) as i32;
        bytes[8..12].copy_from_slice(&length.to_be_bytes());
        batch::reseal(bytes).expect("a header is there");
    }
}

/// Reads the bytes as a log, with the functions that recovery, readers and the dump use.
fn stored(bytes: &[u8]) {
    let mut workspace = Workspace::new();
    for found in scan(bytes) {
        assert_eq!(found.bytes.len(), found.header.total_len());
        let sound = batch::verify_stored(found.bytes).is_ok();
        assert!(!sound || found.crc_ok());
        let mut plain = Vec::new();
        let Some(codec) = found.header.codec() else { continue };
        let payload = found.payload();
        let read = decompress(codec, payload, PLAIN_BYTES_MAX, &mut workspace, &mut plain);
        if codec == Codec::Gzip {
            same_as_zlib(payload, read.is_ok().then_some(&plain));
        }
        if read.is_err() {
            continue;
        }
        assert!(plain.len() as u64 <= PLAIN_BYTES_MAX, "more than the bound");
        let decoded = records(&plain, &found.header).take_while(Result::is_ok).count();
        assert!(decoded <= plain.len(), "a record of no bytes");
    }
    dumped(bytes);
}

/// The gzip decoder is young, so it must agree with zlib-rs on the content, and on what is damaged.
fn same_as_zlib(mut payload: &[u8], ours: Option<&Vec<u8>>) {
    let mut theirs = Vec::new();
    let is_valid = loop {
        let member = flate2::bufread::GzDecoder::new(&mut payload);
        let read = member.take(PLAIN_BYTES_MAX + 1).read_to_end(&mut theirs);
        if read.is_err() || theirs.len() as u64 > PLAIN_BYTES_MAX {
            break false;
        }
        if !payload.starts_with(&[0x1f, 0x8b, 8]) {
            break true;
        }
    };
    assert!(ours == is_valid.then_some(&theirs), "zlib-rs differs, and says valid: {is_valid}");
}

/// Dumps the bytes as a log. Each byte must belong to a batch or to a range reported as bad.
fn dumped(bytes: &[u8]) {
    let mut walk = Walk::new(bytes).expect("a slice is read");
    let mut reader = RecordReader::default();
    let mut end = 0;
    while let Some(item) = walk.next_item().expect("a slice is read") {
        let (pos, len) = match item {
            Item::Bad(bad) => (bad.pos, bad.len),
            Item::Batch(batch) => {
                let _ = dump::batch_line(&batch.header, batch.pos, batch.crc_ok());
                let _ = reader.each(&batch, &mut |record| {
                    let _ = dump::record_line(record, &batch.header, true);
                });
                (batch.pos, batch.bytes.len() as u64)
            }
        };
        assert!(pos == end && len > 0, "bytes are left that nothing is said of");
        end += len;
    }
    assert_eq!(end, bytes.len() as u64);
}

/// Checks the bytes as a produce request does. If they are accepted, they must be exactly one batch
/// that a log may hold, with the same records after a recompression to `codec`.
fn produced(bytes: &[u8], limits: &BatchLimits, codec: Codec) {
    let mut scratch = Scratch::new();
    let mut taken = bytes.to_vec();
    let Ok(checked) = check_produce(&mut taken, limits, &mut scratch) else { return };
    assert_eq!(checked.rewritten, taken != bytes);
    let header = batch::verify_stored(&taken).expect("what is accepted can be stored");
    assert_eq!(header, checked.header);
    assert_eq!(header.total_len(), taken.len());
    assert_eq!(header.records_count, header.last_offset_delta + 1);
    if limits.depth != Depth::Deep {
        return;
    }
    let (mut stored, target) = (Vec::new(), Target { codec, level: None });
    let limits = BatchLimits { message_bytes_max: usize::MAX, ..*limits };
    let done = Reencoder::default().reencode(bytes, target, &limits, &mut scratch, &mut stored);
    let new_header = done.expect("it was accepted before").header;
    assert_eq!(batch::verify_stored(&stored), Ok(new_header));
    assert_eq!(new_header.max_timestamp, header.max_timestamp);
    let (plain, new_plain) = (decompressed(&taken, &header), decompressed(&stored, &new_header));
    let (old, new) = (all_records(&plain, &header), all_records(&new_plain, &new_header));
    assert!(plain.len() as u64 <= PLAIN_BYTES_MAX && old.len() == new.len());
    for (old, new) in old.into_iter().zip(new) {
        assert_eq!(old, Record { headers: old.headers, ..new });
        assert!(Iterator::eq(old.headers, new.headers));
    }
}

fn decompressed(accepted: &[u8], header: &batch::BatchHeader) -> Vec<u8> {
    let (mut plain, codec) = (Vec::new(), header.codec().expect("a known codec"));
    decompress(codec, &accepted[HEADER_LEN..], u64::MAX, &mut Workspace::new(), &mut plain)
        .expect("it was decompressed before");
    plain
}

fn all_records<'a>(plain: &'a [u8], header: &batch::BatchHeader) -> Vec<Record<'a>> {
    let all: Vec<_> = records(plain, header).map(|record| record.expect("readable")).collect();
    assert!(all.iter().map(|record| record.offset).eq(0..i64::from(header.records_count)));
    all
}
