//! Fuzz test of recovery, with a partition directory whose files hold arbitrary bytes. It runs on a
//! simulated disk.
//!
//! The partition must open without a panic or an I/O error, and accept appends. Records that were
//! acked as durable, or served to a reader, must still be there after each restart.

use ringlog_engine::format::batch::{Codec, assign, counts_possible};
use ringlog_engine::format::stored;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{AppendError, Located, LogConfig, OpenError, OpenParams};
use ringlog_wire::types::{AckLevel, Offset};

use super::parts::fix_checksums;
use super::support::{Driver, batch, log_dir, params, world};

const FETCH_BYTES: u32 = 16 << 10;
/// The name and the content of each file.
type Files = Vec<(String, Vec<u8>)>;
/// The batches that a reader has received, each with the offset that it asked for.
type Served = Vec<(Offset, ServedBatch)>;

#[derive(Clone, Debug, PartialEq, Eq)]
struct ServedBatch {
    /// The batch holds the offsets `first..next`.
    first: i64,
    next: i64,
    bytes: Vec<u8>,
}

/// The three bytes that precede the files in an input. [`pack`] builds such an input.
pub struct Head {
    /// Bit 0 means that the server was stopped cleanly, bit 1 that wrong CRCs are corrected first,
    /// and bit 2 that segments are small.
    pub bits: u8,
    /// A tenth of the recovery point's offset, or 255 if there is none.
    pub recovery_point: u8,
    /// A tenth of the log start's offset, or 255 if there is none.
    pub log_start: u8,
}

const FILE_KINDS: [&str; 5] = ["log", "index", "timeindex", "snapshot", "txnindex"];
const SMALL_FILES: [&str; 2] = ["leader-epoch-checkpoint", "partition.metadata"];
const UNKNOWN: u8 = 255;

/// Makes the input that stands for these files. None if the name or the length of one of them does
/// not fit the format.
pub fn pack(head: &Head, files: &[(String, Vec<u8>)]) -> Option<Vec<u8>> {
    let mut out = vec![head.bits, head.recovery_point, head.log_start];
    for (name, bytes) in files {
        let (slot, base) = match SMALL_FILES.iter().position(|small| small == name) {
            Some(small) => (FILE_KINDS.len() + small, 0),
            None => {
                let (base, kind) = name.split_once('.')?;
                let slot = FILE_KINDS.iter().position(|known| *known == kind)?;
                (slot, u16::try_from(base.parse::<i64>().ok()?).ok()?)
            }
        };
        out.push(slot as u8);
        out.extend(base.to_be_bytes());
        out.extend(u16::try_from(bytes.len()).ok()?.to_be_bytes());
        out.extend(bytes);
    }
    Some(out)
}

fn unpack(input: &[u8]) -> Option<(Head, Files)> {
    let (&[bits, recovery_point, log_start], mut rest) = input.split_first_chunk()?;
    let mut files = Vec::new();
    while let Some((&[slot, b0, b1, l0, l1], behind)) = rest.split_first_chunk() {
        let base = u16::from_be_bytes([b0, b1]);
        let slot = usize::from(slot) % (FILE_KINDS.len() + SMALL_FILES.len());
        let name = match FILE_KINDS.get(slot) {
            Some(kind) => format!("{base:020}.{kind}"),
            None => SMALL_FILES[slot - FILE_KINDS.len()].to_owned(),
        };
        let len = usize::from(u16::from_be_bytes([l0, l1])).min(behind.len());
        let (bytes, after) = behind.split_at(len);
        files.push((name, bytes.to_vec()));
        rest = after;
    }
    Some((Head { bits, recovery_point, log_start }, files))
}

fn planted(head: &Head, files: &[(String, Vec<u8>)]) -> World {
    let world = world(1);
    world.make_dir_durably(log_dir());
    for (name, bytes) in files {
        let mut bytes = bytes.clone();
        if head.bits & 2 != 0 && name.ends_with(".log") {
            fix_checksums(&mut bytes);
        }
        world.write_file_durably(log_dir().join(name), bytes);
    }
    world
}

fn first_params(head: &Head) -> OpenParams {
    let offset = |tens: u8| (tens != UNKNOWN).then(|| Offset::new(i64::from(tens) * 10)).flatten();
    OpenParams {
        clean: head.bits & 1 != 0,
        recovery_point: offset(head.recovery_point),
        log_start: offset(head.log_start),
        ..params(config(head))
    }
}

fn config(head: &Head) -> LogConfig {
    let segment_bytes = if head.bits & 4 != 0 { 4096 } else { 1 << 20 };
    let keep = LogConfig { retention_ms: -1, ..LogConfig::default() };
    LogConfig { segment_bytes, max_message_bytes: 4096, index_interval_bytes: 512, ..keep }
}

pub fn run(input: &[u8]) {
    let Some((head, files)) = unpack(input) else { return };
    let world = planted(&head, &files);
    let claims = claims(&world);
    let mut first = match Driver::open_with(&world, world.engine(), first_params(&head)) {
        Ok(driver) => driver,
        // The log may refuse such a directory. But there can be no I/O error, because the simulated
        // disk has no faults here.
        Err(error) => return assert!(!matches!(error, OpenError::Io { .. }), "{error}"),
    };
    // The first reader may find damage. From then on the log reports it to all readers, so the
    // batches are collected in a second pass.
    served(&mut first);
    let mut before = served(&mut first);
    before.retain(|(_, one)| is_alone(one, &claims));
    let acked = append(&mut first);
    check_kept(&mut first, &before, acked.as_ref(), "after an append");
    let bounds = (first.log.log_start(), first.log.high_watermark());
    first.stop().expect("a clean stop");
    let mut again = Driver::start(&world, config(&head)).expect("it was opened before");
    check_kept(&mut again, &before, acked.as_ref(), "after a clean stop");
    drop(again);
    // This start has the recovery point that the clean stop has saved. Without it, recovery could
    // not tell old damage in a segment from a write that the crash has cut short.
    let (log_start, recovery_point) = (Some(bounds.0), Some(bounds.1));
    let params = OpenParams { log_start, recovery_point, ..params(config(&head)) };
    let again = Driver::open_with(&world, world.engine(), params);
    check_kept(&mut again.expect("it was opened before"), &before, acked.as_ref(), "after a crash");
}

/// Returns the first offset and the end offset that each batch in the files has in its header.
fn claims(world: &World) -> Vec<(i64, i64)> {
    let logs = world.list(log_dir()).into_iter().filter(|name| name.ends_with(".log"));
    let files: Vec<_> = logs.filter_map(|name| world.read_file(log_dir().join(name))).collect();
    let headers = files.iter().flat_map(|file| stored::scan(file).map(|found| found.header));
    headers.map(|header| (header.base_offset, header.next_offset())).collect()
}

/// Returns true if no other batch has any of the same offsets. Otherwise one of them is damaged,
/// and nothing tells which.
fn is_alone(one: &ServedBatch, claims: &[(i64, i64)]) -> bool {
    claims.iter().filter(|(first, next)| *first < one.next && one.first < *next).count() < 2
}

/// Appends a batch and waits until it is acked as durable. None if the log has no offsets left.
fn append(driver: &mut Driver) -> Option<ServedBatch> {
    let end = driver.log.high_watermark();
    let mut bytes = batch(&[b"appended after recovery"], Codec::None, 1_700_000_000_000);
    let (waiter, staged) = match driver.append(&bytes, AckLevel::Durable) {
        Ok(appended) => appended,
        Err(AppendError::OffsetsExhausted) => return None,
        Err(refusal) => panic!("{refusal}"),
    };
    assert!(staged.base_offset >= end, "an offset is given twice");
    driver.tick_until(|driver| driver.ack_of(waiter).is_some()).expect("no power cut");
    driver.ack_of(waiter).expect("acked").result.expect("durable");
    let first = staged.base_offset.get();
    assign(&mut bytes, first, driver.log.leader_epoch()).expect("a whole batch");
    Some(ServedBatch { first, next: first + 1, bytes })
}

/// Checks that the acked batch is still there, and so is each valid batch that was served before.
///
/// There are two exceptions. Another batch may have the same offsets: no checksum covers the base
/// offset, so either of them may be wrong. Or readers get an error that says that the offsets are
/// damaged. But a batch must never be skipped without an error.
///
/// More cannot be promised for a directory with arbitrary bytes. After a clean stop, old segments
/// are not read at the start, so damage in them is served; after a crash it may be found and cut.
fn check_kept(driver: &mut Driver, before: &Served, acked: Option<&ServedBatch>, when: &str) {
    if let Some(acked) = acked {
        let found = first_at(driver, offset(acked.first));
        assert_eq!(found.as_ref(), Ok(acked), "{when}: an acked batch");
    }
    let is_sound =
        |one: &ServedBatch| stored::verify(&one.bytes).is_ok_and(|header| counts_possible(&header));
    for (at, one) in before.iter().filter(|(_, one)| is_sound(one)) {
        match first_at(driver, *at) {
            Ok(found) => {
                // A batch with a wrong base offset was served for offsets that it never had. It is
                // enough that the log now reports damage.
                let is_told = driver.log.damage().0 > 0;
                let claims = found.first < one.next && one.first < found.next;
                assert!(claims || is_told, "{when}: {}..{} is passed over", one.first, one.next);
            }
            Err(Located::Corrupt { .. }) => {}
            Err(other) => panic!("{when}: {}..{} is gone: {other:?}", one.first, one.next),
        }
    }
}

/// Reads all batches from the log's start on and skips damaged offsets. There is one request for
/// each batch, because the log checks only the first batch of an answer.
fn served(driver: &mut Driver) -> Served {
    let mut served = Served::new();
    let mut at = driver.log.log_start();
    while at < driver.log.high_watermark() {
        let next = match first_at(driver, at) {
            Ok(found) => {
                let next = offset(found.next);
                // The log may start inside a batch, so its first offset may be below `at`. A batch
                // with a wrong base offset is left out: it cannot be found again by that offset.
                let own = at.max(offset(found.first));
                if own == at || first_at(driver, own).as_ref() == Ok(&found) {
                    served.push((own, found));
                }
                next
            }
            Err(Located::Corrupt { next, .. }) => next,
            Err(Located::AtEnd) => break,
            Err(other) => panic!("at {at}: {other:?}"),
        };
        assert!(next > at, "a reader is led back from {at} to {next}");
        at = next;
    }
    served
}

/// Reads the batch at or after this offset, or else returns the lookup's result.
fn first_at(driver: &mut Driver, at: Offset) -> Result<ServedBatch, Located> {
    let range = match driver.locate(at, FETCH_BYTES).expect("no power cut") {
        Located::Range(range) => range,
        other => return Err(other),
    };
    let len = u32::try_from(range.len).expect("bounded");
    let bytes = driver.read(range.file.id(), range.pos, len).expect("no power cut");
    let found = stored::scan(&bytes).next().expect("the first batch is whole");
    let (first, next) = (found.header.base_offset, found.header.next_offset());
    Ok(ServedBatch { first, next, bytes: found.bytes.to_vec() })
}

fn offset(at: i64) -> Offset {
    Offset::new(at).expect("of a batch that was served")
}
