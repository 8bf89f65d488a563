//! Indexes, snapshots and leader epochs only repeat what is in the log. Whatever happens to these
//! files, all records can be read, are found by offset and by time, and are kept by retention.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::support;
use crate::support::{Driver, batch, log_dir, offset, sequenced, world};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::io::{Errno, Io};
use ringlog_engine::log::{Located, LogConfig, TimeQuery};
use ringlog_wire::types::{AckLevel, Micros};

const HOUR: i64 = 3_600_000;
const PRODUCER: i64 = 7;

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 1200,
        index_interval_bytes: 150,
        retention_ms: 24 * HOUR,
        producer_expiration_ms: 10_000 * HOUR,
        ..LogConfig::default()
    }
}

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The files that can be derived from the log.
fn derived(world: &World) -> Files {
    let names = world.list(log_dir());
    let names =
        names.iter().filter(|name| !name.ends_with(".log") && *name != "partition.metadata");
    let read = |name: &String| {
        let path = log_dir().join(name);
        Some((path.clone(), world.read_file(path)?))
    };
    names.filter_map(read).collect()
}

#[derive(Default)]
struct Written {
    /// The time of each record, by offset.
    times: Vec<i64>,
    /// The offset at which the second leader epoch began.
    second_epoch: i64,
    last_batch: Vec<u8>,
    /// The time when the log was stopped.
    stopped: i64,
    /// The derived files as an earlier clean stop left them.
    older: Files,
}

impl Written {
    /// Appends batches of one to three records, whose times mostly rise.
    fn fill(&mut self, driver: &mut Driver, prng: &mut Prng, batches: usize) {
        let begin = driver.io.wall_ms() - HOUR;
        for _ in 0..batches {
            let count = 1 + prng.below(3) as usize;
            let sequence = self.times.len() as i32;
            let time = begin + i64::from(sequence) * 1000 + prng.below(3000) as i64;
            let values = vec![&[b'v'; 40][..]; count];
            self.last_batch = sequenced(PRODUCER, 0, sequence, &values, time);
            let acked = driver.append_acked(&self.last_batch, AckLevel::Durable).unwrap();
            acked.result.unwrap();
            self.times.extend(std::iter::repeat_n(time, count));
        }
        driver.settle().unwrap();
    }
}

/// A simulated machine whose clock is long past 1970.
fn late_world(seed: u64) -> World {
    let world = world(seed);
    world.advance(Micros(1000 * HOUR as u64 * 1000));
    world
}

/// A log of several segments and two leader epochs, after a clean stop.
fn written(seed: u64) -> (World, Written) {
    let (world, mut prng) = (late_world(seed), Prng::new(seed));
    let mut written = Written::default();
    let mut driver = Driver::fresh(&world, config());
    written.fill(&mut driver, &mut prng, 16);
    driver.stop().unwrap();
    written.older = derived(&world);
    let driver = Driver::start(&world, config()).unwrap();
    drop(driver);
    world.kill();
    let mut driver = Driver::start(&world, config()).unwrap();
    written.second_epoch = driver.log.staged_end().get();
    written.fill(&mut driver, &mut prng, 24);
    written.stopped = driver.io.wall_ms();
    driver.stop().unwrap();
    (world, written)
}

const WAYS: [&str; 8] =
    ["zeroed", "ends in zeros", "zeros within", "cut", "flipped", "older", "emptied", "deleted"];

/// The content of a file after this kind of damage, or `None` if it was deleted.
fn damaged(way: &str, bytes: &[u8], older: Option<&Vec<u8>>, prng: &mut Prng) -> Option<Vec<u8>> {
    let mut bytes = bytes.to_vec();
    let len = bytes.len();
    let at = if len == 0 { 0 } else { prng.below(len as u64) as usize };
    match way {
        "zeroed" => bytes.fill(0),
        "ends in zeros" => bytes[at..].fill(0),
        "zeros within" => bytes[at..len.min(at + 24)].fill(0),
        "cut" => bytes.truncate(at),
        "flipped" => {
            for _ in 0..1 + prng.below(3) {
                if let Some(byte) = bytes.get_mut(at) {
                    *byte ^= 1 << prng.below(8);
                }
            }
        }
        "older" => return Some(older.cloned().unwrap_or(bytes)),
        "emptied" => bytes.clear(),
        _ => return None,
    }
    Some(bytes)
}

fn put(world: &World, path: &Path, bytes: Option<Vec<u8>>) {
    if let Some(bytes) = bytes {
        return world.write_file_durably(path, bytes);
    }
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
    let gone = fs.unlink(path);
    assert!(matches!(gone, Ok(()) | Err(Errno::ENOENT)), "{gone:?}");
    fs.sync_dir(path.parent().unwrap()).unwrap();
}

fn all_is_there(driver: &mut Driver, written: &Written, what: &str) {
    let times = &written.times;
    let read = driver.consume(offset(0), 10_000).unwrap();
    let offsets: Vec<i64> = read.iter().map(|(offset, _)| *offset).collect();
    assert_eq!(offsets, (0..times.len() as i64).collect::<Vec<_>>(), "{what}");
    for at in (0..times.len() as i64).step_by(3) {
        let located = driver.locate(offset(at), 1).unwrap();
        let Located::Range(range) = located else { panic!("{what}: offset {at}: {located:?}") };
        let bytes = driver.read(range.file.id(), range.pos, range.len as u32).unwrap();
        let header = ringlog_engine::format::batch::parse_header(&bytes).unwrap();
        let held = header.base_offset..header.next_offset();
        assert!(held.contains(&at), "{what}: offset {at} in {held:?}");
    }
    for time in times.iter().step_by(4).flat_map(|time| [*time, *time + 1]) {
        let first = times.iter().position(|of| *of >= time);
        let wanted = first.map(|at| (offset(at as i64), times[at]));
        let found = driver.by_time(TimeQuery::AtOrAfter(time)).unwrap();
        assert_eq!(found, wanted, "{what}: time {time}");
    }
    let newest = times.iter().max().unwrap();
    let first = times.iter().position(|time| time == newest).unwrap();
    let found = driver.by_time(TimeQuery::Max).unwrap();
    assert_eq!(found, Some((offset(first as i64), *newest)), "{what}: the newest");
    // The simulated clock continues from start to start, so retention gets the time when the log
    // was stopped.
    driver.log.retain(written.stopped);
    driver.settle().unwrap();
    assert_eq!(driver.log.log_start(), offset(0), "{what}: retention took fresh records");
}

#[test]
fn a_start_believes_no_derived_file_that_cannot_be_true() {
    for seed in 0..3 {
        let (world, written) = written(seed);
        let sound = derived(&world);
        assert!(sound.len() > 12, "several segments");
        let mut prng = Prng::new(seed);
        for (path, bytes) in &sound {
            for way in WAYS {
                let what = format!("seed {seed}, {} {way}", path.display());
                put(&world, path, damaged(way, bytes, written.older.get(path), &mut prng));
                let mut driver = Driver::start(&world, config()).unwrap();
                all_is_there(&mut driver, &written, &what);
                if !way.starts_with("flipped") {
                    let (epoch, end) = driver.log.end_offset_for_epoch(1).unwrap();
                    assert_eq!((epoch, end), (1, offset(written.second_epoch)), "{what}");
                }
                let repeat = driver.append(&written.last_batch, AckLevel::Durable).unwrap().1;
                assert!(repeat.repeats.is_some(), "{what}: a repeat was stored again");
                driver.stop().unwrap();
                let mut again = Driver::start(&world, config()).unwrap();
                assert_eq!(again.report.rebuilt, 0, "{what}: it was mended once");
                all_is_there(&mut again, &written, &what);
                again.stop().unwrap();
                sound.iter().for_each(|(path, bytes)| put(&world, path, Some(bytes.clone())));
            }
        }
    }
}

#[test]
fn lookups_and_retention_survive_an_index_that_is_damaged_while_the_log_is_open() {
    for seed in 0..3 {
        let (world, written) = written(seed);
        let sound = derived(&world);
        let active = sound.keys().rfind(|path| path.extension().is_some_and(|k| k == "index"));
        let active = active.expect("there are indexes").clone();
        let mut prng = Prng::new(seed);
        for (path, bytes) in &sound {
            for way in WAYS {
                let mut driver = Driver::start(&world, config()).unwrap();
                put(&world, path, damaged(way, bytes, written.older.get(path), &mut prng));
                let what = format!("seed {seed}, {} {way}", path.display());
                all_is_there(&mut driver, &written, &what);
                let is_index = path.extension().is_some_and(|kind| kind == "index");
                let is_sealed = path != &active && bytes.len() > 8;
                if way == "zeroed" && is_index && is_sealed {
                    assert!(world.read_file(path).as_ref() == Some(bytes), "{what}: made anew");
                }
                drop(driver);
                world.kill();
                sound.iter().for_each(|(path, bytes)| put(&world, path, Some(bytes.clone())));
                put(&world, &Path::new(support::DATA).join(".kafka_cleanshutdown"), Some(vec![]));
            }
        }
    }
}

/// A time index that was cut off may be correct and lack the newest record. If that record is far
/// from the end of the log, a start does not notice. So retention deletes a segment only if the age
/// of its file agrees.
#[test]
fn retention_deletes_nothing_because_a_time_index_alone_calls_it_old() {
    let world = late_world(1);
    let config = LogConfig {
        segment_bytes: 8 << 20,
        index_interval_bytes: 50,
        retention_ms: 24 * HOUR,
        ..LogConfig::default()
    };
    let mut driver = Driver::fresh(&world, LogConfig { retention_ms: -1, ..config.clone() });
    let now = driver.io.wall_ms();
    let large = vec![b'v'; 900 << 10];
    let old = now - 120 * HOUR;
    let sent: [(&[u8], i64); 5] =
        [(b"a", old), (b"b", old), (&large, now), (&large, old - 1), (b"e", old - 1)];
    for (value, time) in sent {
        let sent = batch(&[value], Codec::None, time);
        driver.append_acked(&sent, AckLevel::Durable).unwrap().result.unwrap();
    }
    driver.log.roll(now).unwrap();
    driver.settle().unwrap();
    driver.stop().unwrap();
    let path = log_dir().join("00000000000000000000.timeindex");
    let whole = world.read_file(&path).unwrap();
    assert!(whole.len() > 12, "{}", whole.len());
    world.write_file_durably(&path, whole[..12].to_vec());
    let mut driver = Driver::start(&world, config).unwrap();
    assert_eq!(driver.report.rebuilt, 0, "nothing at its end contradicts it");
    driver.log.retain(now);
    driver.settle().unwrap();
    assert_eq!(driver.log.log_start(), offset(0), "a record of this hour was deleted");
}
