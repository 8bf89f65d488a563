//! One log on the simulated machine: appends, rolls, lookups, stops, starts and faults.

use std::path::PathBuf;

use crate::support;
use crate::support::seeds::seeds;
use crate::support::{Driver, batch, log_dir, offset, world};
use ringlog_engine::format::batch::{Codec, parse_header, reseal, write_header};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::index::time_entries;
use ringlog_engine::io::sim::{FaultEffect, On, Prng, World};
use ringlog_engine::io::{Errno, Io};
use ringlog_engine::log::{AppendError, Located, LogConfig, LookupStep, OffsetLookup, TimeQuery};
use ringlog_engine::policy::prealloc::Prealloc;
use ringlog_wire::types::AckLevel;

fn small() -> LogConfig {
    LogConfig {
        segment_bytes: 1000,
        index_interval_bytes: 200,
        segment_index_bytes: 400,
        ..LogConfig::default()
    }
}

#[test]
fn what_is_acked_is_read_back_over_rolls_and_restarts() {
    let world = world(1);
    let mut driver = Driver::fresh(&world, small());
    let value = |i: usize| format!("value {i} {}", "x".repeat(i % 90)).into_bytes();
    for i in 0..40 {
        let ack =
            driver.append_acked(&batch(&[&value(i)], Codec::None, i as i64), AckLevel::Policy);
        assert_eq!(ack.unwrap().base_offset, offset(i as i64));
    }
    let all: Vec<_> = (0..40).map(|i| (i as i64, value(i))).collect();
    assert!(driver.log.segment_count() > 4, "{}", driver.log.segment_count());
    assert_eq!(driver.consume(offset(0), 300).unwrap(), all);
    driver.settle().unwrap();
    assert_eq!(driver.log.recovery_point(), offset(39), "the last segment is not sealed");
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, small()).unwrap();
    assert_eq!(driver.report.cuts, vec![]);
    assert_eq!(driver.report.damage, vec![]);
    assert_eq!(driver.log.high_watermark(), offset(40));
    assert_eq!(driver.consume(offset(0), 300).unwrap(), all);
    world.power_cut();
    let mut driver = Driver::start(&world, small()).unwrap();
    assert_eq!(driver.consume(offset(0), 300).unwrap(), all);
}

/// A segment that has just begun has no file yet, and nothing that readers may see.
#[test]
fn a_lookup_by_time_right_after_a_roll_finds_what_readers_see() {
    let mut driver = Driver::fresh(&world(5), small());
    let at = |time: i64| batch(&[&[7; 500]], Codec::None, time);
    driver.append_acked(&at(10), AckLevel::Durable).unwrap();
    driver.append(&at(20), AckLevel::Durable).unwrap();
    assert_eq!(driver.log.segment_count(), 2, "the second record begins a segment");
    assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), Some((offset(0), 10)));
    assert_eq!(driver.by_time(TimeQuery::AtOrAfter(10)).unwrap(), Some((offset(0), 10)));
    assert_eq!(driver.by_time(TimeQuery::AtOrAfter(11)).unwrap(), None);
}

/// Zero-fill costs as much bandwidth as the records, so it does not pay before large flushes.
#[test]
fn zeros_lie_ahead_of_small_flushes_and_not_of_large_ones() {
    let mut log = Ahead::of(&world(2), false);
    assert!(log.after(4000, 50) >= 32 << 10, "small ones have some");
    assert_eq!(log.after(200_000, 50), 0, "large ones used it up");
    assert!(log.after(4000, 50) >= 32 << 10, "small ones have it again");
}

/// O_DIRECT writes run concurrently only within allocated blocks.
#[test]
fn direct_appends_of_any_size_find_blocks_until_the_log_is_closed() {
    let world = world(3);
    let mut log = Ahead::of(&world, true);
    for value in [4000, 200_000, 4000] {
        assert!(log.after(value, 50) >= 32 << 10, "{value} bytes");
    }
    log.driver.stop().unwrap();
    assert_eq!(world.read_file(&log.path).unwrap().len(), log.records_end);
}

#[test]
fn a_file_system_that_reserves_nothing_takes_direct_appends_all_the_same() {
    let world = world(4);
    let cannot = FaultEffect::Fail(Errno(libc::EOPNOTSUPP));
    world.faults(|faults| faults.plan(On::Allocate, ".log", 1, cannot));
    let mut log = Ahead::of(&world, true);
    assert!(log.after(200_000, 50) < 4096, "padding of the last block");
    assert!(log.after(4000, 50) >= 32 << 10, "zeros go without");
}

/// A log under `--prealloc auto`, whose files may be longer than their records.
struct Ahead {
    world: World,
    driver: Driver,
    path: PathBuf,
    records_end: usize,
}

impl Ahead {
    fn of(world: &World, direct: bool) -> Ahead {
        let prealloc = Prealloc::Auto { worth_below: 16 << 10 };
        let config = LogConfig { prealloc, direct, ..LogConfig::default() };
        let path = log_dir().join("00000000000000000000.log");
        Ahead { world: world.clone(), driver: Driver::fresh(world, config), path, records_end: 0 }
    }

    /// Appends `times` batches, each durable before the next. Returns the length of the prepared
    /// space after the records, in bytes.
    fn after(&mut self, value_bytes: usize, times: usize) -> usize {
        for _ in 0..times {
            let bytes = batch(&[&vec![7; value_bytes]], Codec::None, 0);
            self.records_end += bytes.len();
            self.driver.append_acked(&bytes, AckLevel::Durable).unwrap();
        }
        self.driver.settle().unwrap();
        self.world.read_file(&self.path).unwrap().len() - self.records_end
    }
}

/// The simplest possible log: a list of all records.
#[derive(Default)]
struct Model {
    records: Vec<(Vec<u8>, i64)>,
}

impl Model {
    fn by_time(&self, target: i64) -> Option<(i64, i64)> {
        let found = self.records.iter().enumerate().find(|(_, (_, time))| *time >= target);
        found.map(|(at, (_, time))| (at as i64, *time))
    }

    fn max(&self) -> Option<(i64, i64)> {
        self.by_time(self.records.iter().map(|(_, time)| *time).max()?)
    }
}

/// A batch whose times jump back and forth.
fn some_batch(prng: &mut Prng, model: &mut Model) -> Vec<u8> {
    let codec = Codec::ALL[prng.below(5) as usize];
    let mut builder = BatchBuilder::new();
    for _ in 0..1 + prng.below(4) {
        let time = 1_000_000 + prng.below(1000) as i64;
        let mut value = format!("{}-", model.records.len()).into_bytes();
        value.resize(value.len() + prng.below(200) as usize, b'.');
        builder.append(None, Some(&value), &[], time);
        model.records.push((value, time));
    }
    builder.finish(codec, None).unwrap().to_vec()
}

const POLICIES: [&str; 8] = [
    "os",
    "each",
    "group",
    "group:200us",
    "bytes:500",
    "records:4",
    "interval:1ms",
    "records:4,interval:1ms",
];

const LEVELS: [AckLevel; 4] =
    [AckLevel::None, AckLevel::Written, AckLevel::Durable, AckLevel::Policy];

fn run_model(seed: u64) {
    let mut prng = Prng::new(seed);
    let world = world(seed);
    world.faults(|faults| {
        faults.short_write_per_mille = 100;
        faults.short_read_per_mille = 100;
        faults.eintr_per_mille = 20;
    });
    let mut config = LogConfig {
        flush: POLICIES[prng.below(8) as usize].parse().unwrap(),
        writes_in_flight_max: 1 + prng.below(3) as usize,
        tail_batches_max: prng.below(5) as usize,
        index_cache_bytes_max: prng.below(60) as usize,
        ..small()
    };
    let mut model = Model::default();
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..120 {
        match prng.below(12) {
            0..5 => {
                let mut bytes = Vec::new();
                let first = model.records.len() as i64;
                for _ in 0..1 + prng.below(3) {
                    bytes.extend(some_batch(&mut prng, &mut model));
                }
                let level = LEVELS[prng.below(4) as usize];
                let appended = driver.append(&bytes, level);
                if bytes.len() as u64 > config.segment_bytes {
                    let is_rejected = matches!(appended, Err(AppendError::PastSegment { .. }));
                    assert!(is_rejected, "seed {seed}");
                    model.records.truncate(first as usize);
                    continue;
                }
                let (_, staged) = appended.unwrap();
                assert_eq!(staged.base_offset, offset(first));
                assert_eq!(staged.last_offset, offset(model.records.len() as i64 - 1));
            }
            5..7 => driver.tick().unwrap(),
            7 => driver.settle().unwrap(),
            8 => {
                let flush = driver.flush();
                driver.tick_until(|d| d.ack_of(flush).is_some()).unwrap();
                look(&mut driver, &mut prng, &model);
            }
            9 => match prng.coin() {
                true => driver.log.close_sealed(prng.below(3) as usize),
                false => drop(driver.log.close_idle()),
            },
            10 => {
                config.flush = POLICIES[prng.below(8) as usize].parse().unwrap();
                let waiter = driver.waiter();
                let before = driver.log.high_watermark();
                driver.log.set_policy(config.flush, waiter, driver.io.now());
                driver.tick_until(|d| d.ack_of(waiter).is_some()).unwrap();
                assert!(driver.log.high_watermark() >= before);
            }
            _ => {
                driver.stop().unwrap();
                driver = Driver::start(&world, config.clone()).unwrap();
                assert!(driver.report.cuts.is_empty(), "seed {seed}: {:?}", driver.report);
                look(&mut driver, &mut prng, &model);
            }
        }
        let log = &driver.log;
        assert!(log.staged_end() >= log.written_end() && log.written_end() >= log.durable_end());
        assert!(log.high_watermark() >= log.durable_end(), "seed {seed}");
        assert!(log.recovery_point() <= log.durable_end(), "seed {seed}");
    }
}

/// Compares lookups by offset and by time with the model.
fn look(driver: &mut Driver, prng: &mut Prng, model: &Model) {
    let end = model.records.len() as i64;
    assert_eq!(driver.log.high_watermark(), offset(end));
    let values: Vec<_> =
        model.records.iter().enumerate().map(|(i, (value, _))| (i as i64, value.clone())).collect();
    let from = prng.below(end as u64 + 1) as i64;
    let got = driver.consume(offset(from), 1 + prng.below(2000) as u32).unwrap();
    assert_eq!(got, values[from as usize..]);
    for _ in 0..3 {
        let target = 1_000_000 + prng.below(1010) as i64;
        let found = driver.by_time(TimeQuery::AtOrAfter(target)).unwrap();
        assert_eq!(found.map(|(at, time)| (at.get(), time)), model.by_time(target), "{target}");
    }
    let max = driver.by_time(TimeQuery::Max).unwrap();
    assert_eq!(max.map(|(at, time)| (at.get(), time)), model.max());
}

#[test]
fn a_log_does_what_a_vector_does() {
    for seed in seeds(0..40) {
        println!("seed {seed}");
        run_model(seed);
    }
}

#[test]
fn lookups_work_with_times_far_apart_and_out_of_order() {
    const DAY: i64 = 24 * 3600 * 1000;
    let now = 1_700_000_000_000;
    let world = world(2);
    let mut driver = Driver::fresh(&world, LogConfig { index_interval_bytes: 1, ..small() });
    for time in [now, now - 90 * DAY, now + 60 * DAY, now] {
        let config = LogConfig { segment_ms: i64::MAX, ..driver.log.config().clone() };
        driver.log.set_config(config);
        driver.append_acked(&batch(&[b"v"], Codec::None, time), AckLevel::Durable).unwrap();
    }
    let mut look = |target| driver.by_time(TimeQuery::AtOrAfter(target)).unwrap();
    assert_eq!(look(now - DAY), Some((offset(0), now)));
    assert_eq!(look(now - 100 * DAY), Some((offset(0), now)));
    assert_eq!(look(now + 1), Some((offset(2), now + 60 * DAY)));
    assert_eq!(look(now + 61 * DAY), None);
    driver.stop().unwrap();
    let entries = world.read_file(log_dir().join("00000000000000000000.timeindex")).unwrap();
    let times: Vec<_> = time_entries(&entries).map(|entry| entry.timestamp).collect();
    assert!(times.is_sorted_by(|a, b| a < b), "{times:?}");
    assert_eq!(times.last(), Some(&(now + 60 * DAY)));
}

#[test]
fn lookups_outside_the_log_return_the_valid_range() {
    let world = world(3);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    for _ in 0..20 {
        driver
            .append_acked(&batch(&[b"v".as_slice(); 10], Codec::None, 1), AckLevel::Durable)
            .unwrap();
    }
    let waiter = driver.waiter();
    driver.log.delete_records(100, waiter, driver.io.now()).unwrap();
    let range = Located::OutOfRange { start: offset(100), end: offset(200) };
    assert_eq!(driver.locate(offset(99), 100).unwrap(), range);
    assert_eq!(driver.locate(offset(201), 100).unwrap(), range);
    assert_eq!(driver.locate(offset(200), 100).unwrap(), Located::AtEnd);
    assert!(matches!(driver.locate(offset(100), 100).unwrap(), Located::Range(_)));
}

#[test]
fn the_first_batch_is_whole_and_only_a_small_last_one_may_be_cut() {
    let world = world(4);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let large = batch(&[&[b'v'; 5000]], Codec::None, 1);
    driver.append_acked(&large, AckLevel::Durable).unwrap();
    driver.append_acked(&large, AckLevel::Durable).unwrap();
    assert_eq!(driver.fetch(offset(0), 1).unwrap().len(), large.len());
    assert_eq!(driver.fetch(offset(0), 6000).unwrap().len(), large.len());
    assert_eq!(driver.fetch(offset(0), 60_000).unwrap().len(), 2 * large.len());
    let small = batch(&[&[b'v'; 100]], Codec::None, 1);
    (0..40).for_each(|_| _ = driver.append_acked(&small, AckLevel::Durable).unwrap());
    assert_eq!(driver.fetch(offset(2), 6000).unwrap().len(), 6000);
    let mut lookup = OffsetLookup::new(offset(0), 100, false);
    assert!(matches!(lookup.step(&mut driver.log, None), LookupStep::Ready(Located::NoRoom)));
}

#[test]
fn a_batch_too_large_is_refused_whole() {
    let world = world(5);
    let sent = batch(&[b"v"], Codec::None, 1);
    let config = LogConfig { max_message_bytes: sent.len(), ..LogConfig::default() };
    let mut driver = Driver::fresh(&world, config);
    driver.append_acked(&sent, AckLevel::Durable).unwrap();
    let larger = batch(&[b"vv"], Codec::None, 1);
    let refused = driver.append(&[sent, larger].concat(), AckLevel::Durable).unwrap_err();
    assert!(matches!(refused, AppendError::TooLarge { .. }), "{refused}");
    assert_eq!(driver.log.staged_end(), offset(1), "all or nothing");
}

#[test]
fn the_live_index_equals_a_rebuilt_one() {
    let world = world(6);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let four = batch(&[&[b'v'; 4000]], Codec::None, 1);
    let mut ten = Vec::new();
    (0..10).for_each(|_| ten.extend(&four));
    driver.append_acked(&ten, AckLevel::Durable).unwrap();
    driver.append_acked(&batch(&[&[b'm'; 1 << 19]], Codec::None, 2), AckLevel::Durable).unwrap();
    for i in 0..10 {
        driver.append_acked(&batch(&[b"tiny"], Codec::None, 3 + i), AckLevel::Durable).unwrap();
    }
    driver.stop().unwrap();
    let read = |kind| world.read_file(log_dir().join(format!("{:020}.{kind}", 0))).unwrap();
    let live = (read("index"), read("timeindex"));
    assert!(live.0.len() >= 8 * 5);
    world.power_cut();
    for kind in ["index", "timeindex"] {
        world.write_file_durably(log_dir().join(format!("{:020}.{kind}", 0)), Vec::new());
    }
    let io = world.engine();
    let driver = Driver::open_with(&world, io, support::params(LogConfig::default())).unwrap();
    driver.stop().unwrap();
    assert_eq!((read("index"), read("timeindex")), live);
}

#[test]
fn an_idle_log_holds_no_descriptor_and_wakes_by_itself() {
    let world = world(7);
    world.faults(|faults| faults.files_max = 4);
    let mut driver = Driver::fresh(&world, small());
    for i in 0..30 {
        let sent = batch(&[format!("value {i}").as_bytes()], Codec::None, i);
        driver.append_acked(&sent, AckLevel::Durable).unwrap();
        driver.settle().unwrap();
        if i % 3 == 0 {
            assert!(driver.log.close_idle());
            driver.settle().unwrap();
        }
        if i % 5 == 0 {
            assert_eq!(driver.consume(offset(i), 1000).unwrap().len(), 1);
        }
        driver.log.close_sealed(0);
    }
    assert_eq!(driver.consume(offset(0), 100).unwrap().len(), 30);
    world.kill();
    let mut driver = Driver::start(&world, small()).unwrap();
    assert_eq!(driver.consume(offset(0), 100).unwrap().len(), 30);
}

#[test]
fn an_append_that_no_segment_can_index_is_refused() {
    let world = world(8);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let mut sparse = batch(&[b"v"], Codec::Gzip, 1);
    let mut header = parse_header(&sparse).unwrap();
    header.last_offset_delta = i32::MAX - 1;
    write_header(&mut sparse, &header).unwrap();
    reseal(&mut sparse).unwrap();
    let two = [sparse.clone(), sparse.clone()].concat();
    let refused = driver.append(&two, AckLevel::Durable).unwrap_err();
    assert!(matches!(refused, AppendError::TooManyOffsets { .. }), "{refused}");
    for base in [0, i64::from(i32::MAX)] {
        let ack = driver.append_acked(&sparse, AckLevel::Durable).unwrap();
        assert_eq!(ack.base_offset, offset(base));
    }
    assert_eq!(driver.log.segment_count(), 2, "rolled before a relative offset overflows");
}

/// In the file, an appended batch differs from the sent one only in its base offset and leader
/// epoch.
#[test]
fn an_append_changes_only_offset_and_epoch_of_what_was_sent() {
    for codec in Codec::ALL {
        let world = world(9);
        let mut driver = Driver::fresh(&world, LogConfig::default());
        for _ in 0..41 {
            driver.append_acked(&batch(&[b"v"], Codec::None, 1), AckLevel::Durable).unwrap();
        }
        // Each start after a crash raises the leader epoch.
        while driver.log.leader_epoch() < 3 {
            world.kill();
            driver = Driver::start(&world, LogConfig::default()).unwrap();
        }
        let sent = batch(&[b"some", b"records"], codec, 1_000);
        assert_eq!(driver.append_acked(&sent, AckLevel::Durable).unwrap().base_offset, offset(41));
        let log = world.durable_file(log_dir().join(format!("{:020}.log", 0))).unwrap();
        let stored = &log[log.len() - sent.len()..];
        assert_eq!(stored[..8], 41i64.to_be_bytes());
        assert_eq!(stored[8..12], sent[8..12]);
        assert_eq!(stored[12..16], 3i32.to_be_bytes());
        assert_eq!(stored[16..], sent[16..], "{codec:?}");
    }
}

/// A lookup may find a file that was opened with O_DIRECT, and the log may seal that segment
/// meanwhile. The reader must still read it in whole blocks, as O_DIRECT requires.
#[test]
fn a_lookup_keeps_the_way_its_file_is_read_by() {
    let world = world(1);
    let config =
        LogConfig { direct: true, tail_batches_max: 0, tail_bytes_max: 0, ..LogConfig::default() };
    let mut driver = Driver::fresh(&world, config);
    for _ in 0..3 {
        driver.append_acked(&batch(&[b"one"], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    let mut lookup = OffsetLookup::new(offset(1), 1 << 20, true);
    let step = lookup.step(&mut driver.log, None);
    let LookupStep::Read { file, pos, max } = step else { panic!("{step:?}") };
    let bytes = driver.read(file, pos, max).unwrap();
    driver.log.roll(0).unwrap();
    driver.settle().unwrap();
    let found = lookup.step(&mut driver.log, Some(&bytes));
    let LookupStep::Ready(Located::Range(range)) = found else { panic!("{found:?}") };
    assert!(range.file.is_direct());
}
