//! A start meets torn tails, damage, missing or wrong indexes, gaps, or recovery points that do not
//! fit. These tests show what becomes of the log.

use std::path::PathBuf;

use crate::support;
use crate::support::log_capture::warnings;
use crate::support::{Driver, batch, log_dir, offset, params, world};
use ringlog_engine::format::batch::{
    Codec, LAST_OFFSET_DELTA, RECORDS_COUNT, assign, parse_header, reseal,
};
use ringlog_engine::format::checkpoint::EpochCache;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On, World};
use ringlog_engine::log::{DivergingEpoch, Fault, Located, LogConfig, OpenParams, TimeQuery};
use ringlog_wire::types::{AckLevel, Offset};

fn config() -> LogConfig {
    LogConfig { index_interval_bytes: 100, ..LogConfig::default() }
}

fn file(base: i64, kind: &str) -> PathBuf {
    log_dir().join(format!("{base:020}.{kind}"))
}

/// A batch as it is stored in a log.
fn stored(base: i64, values: &[&[u8]]) -> Vec<u8> {
    let mut bytes = batch(values, Codec::None, 1000 + base);
    assign(&mut bytes, base, 0).unwrap();
    bytes
}

fn plant(world: &World, base: i64, batches: &[Vec<u8>]) {
    world.write_file_durably(file(base, "log"), batches.concat());
    world.write_file_durably(log_dir().join("leader-epoch-checkpoint"), b"0\n1\n0 0\n".to_vec());
}

fn start(world: &World, point: Option<i64>, log_start: Option<i64>) -> Driver {
    start_as(
        world,
        OpenParams {
            recovery_point: point.map(offset),
            log_start: log_start.map(offset),
            ..params(config())
        },
    )
}

fn start_as(world: &World, params: OpenParams) -> Driver {
    Driver::open_with(world, world.engine(), params).unwrap()
}

fn values(driver: &mut Driver) -> Vec<String> {
    let from = driver.log.log_start();
    let got = driver.consume(from, 10_000).unwrap();
    got.into_iter().map(|(_, value)| String::from_utf8(value).unwrap()).collect()
}

#[test]
fn a_torn_tail_is_cut_to_whole_batches() {
    let whole = [stored(0, &[b"a"]), stored(1, &[b"b", b"c"])];
    let last = stored(3, &[b"lost"]);
    for keep in [last.len() - 1, 5, 61] {
        let world = world(1);
        plant(&world, 0, &[whole.concat(), last[..keep].to_vec()]);
        world.write_file_durably(file(0, "index"), Vec::new());
        world.write_file_durably(file(0, "timeindex"), Vec::new());
        let mut driver = start(&world, None, None);
        assert_eq!(driver.log.staged_end(), offset(3), "{keep} bytes kept");
        assert_eq!(values(&mut driver), ["a", "b", "c"]);
        let [cut] = &driver.report.cuts[..] else { panic!("{:?}", driver.report) };
        assert_eq!((cut.pos, cut.bytes), (whole.concat().len() as u64, keep as u64));
        assert_eq!(world.durable_file(file(0, "log")).unwrap(), whole.concat());
        let side = world.durable_file(cut.side_file.as_ref().unwrap()).unwrap();
        assert_eq!(side, &last[..keep]);
    }
}

/// A record count that is impossible for the batch's length makes the batch corrupt, in the tail of
/// the log and below the recovery point.
#[test]
fn a_stored_batch_with_an_impossible_record_count_is_corrupt() {
    for (count, last_delta) in [(-1, 0), (i32::MAX, i32::MAX - 1)] {
        let mut hostile = stored(1, &[b"x"]);
        hostile[RECORDS_COUNT..][..4].copy_from_slice(&i32::to_be_bytes(count));
        hostile[LAST_OFFSET_DELTA..][..4].copy_from_slice(&i32::to_be_bytes(last_delta));
        reseal(&mut hostile).unwrap();
        let world = world(1);
        plant(&world, 0, &[stored(0, &[b"a"]), hostile.clone()]);
        let mut driver = start(&world, None, None);
        assert_eq!(values(&mut driver), ["a"]);
        assert!(driver.report.cuts[0].fault.to_string().contains("records"), "{count}");
        let world = support::world(1);
        plant(&world, 0, &[stored(0, &[b"a"]), hostile, stored(2, &[b"c"])]);
        let driver = start(&world, Some(3), None);
        assert_eq!(driver.log.damage(), (1, offset(1)), "{count}");
        assert_eq!(driver.log.staged_end(), offset(3));
    }
}

/// Both indexes are rebuilt by scanning the log, and have the same bytes as if they had grown with
/// it.
#[test]
fn empty_indexes_are_rebuilt() {
    let batches =
        [stored(0, &[b"a", b"b"]), stored(2, &[b"c".as_slice(); 3]), stored(5, &[b"d", b"e"])];
    let all = ["a", "b", "c", "c", "c", "d", "e"];
    let indexes =
        |world: &World| ["index", "timeindex"].map(|kind| world.read_file(file(0, kind)).unwrap());
    let live = {
        let world = world(1);
        let mut driver = Driver::fresh(&world, config());
        for values in [&[&b"a"[..], b"b"][..], &[b"c", b"c", b"c"], &[b"d", b"e"]] {
            let base = driver.log.staged_end().get();
            let sent = batch(values, Codec::None, 1000 + base);
            driver.append_acked(&sent, AckLevel::Durable).unwrap();
        }
        driver.stop().unwrap();
        indexes(&world)
    };
    assert!(live.iter().all(|index| !index.is_empty()));
    let world = world(1);
    plant(&world, 0, &batches);
    for kind in ["index", "timeindex"] {
        world.write_file_durably(file(0, kind), Vec::new());
    }
    let mut driver = start(&world, None, None);
    assert_eq!(driver.log.staged_end(), offset(7));
    for at in 0..7 {
        let read = driver.consume(offset(at), 10_000).unwrap();
        let read: Vec<_> = read.into_iter().map(|(_, v)| String::from_utf8(v).unwrap()).collect();
        assert_eq!(read, all[at as usize..], "from {at}");
    }
    for time in 1000..1007 {
        let found = driver.by_time(TimeQuery::AtOrAfter(time)).unwrap();
        assert_eq!(found, Some((offset(time - 1000), time)));
    }
    assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), Some((offset(6), 1006)));
    driver.stop().unwrap();
    assert_eq!(indexes(&world), live);
}

/// A start does not read sealed segments. An empty time index of one would hide its records from
/// lookups by time.
#[test]
fn an_empty_time_index_of_a_sealed_segment_is_rebuilt() {
    for clean in [false, true] {
        let world = world(1);
        let config = LogConfig { segment_bytes: 300, ..config() };
        let mut driver = Driver::fresh(&world, config.clone());
        for time in 0..8 {
            let sent = batch(&[&[b'v'; 60]], Codec::None, 1000 + time);
            driver.append_acked(&sent, AckLevel::Durable).unwrap();
        }
        driver.settle().unwrap();
        driver.stop().unwrap();
        world.write_file_durably(file(0, "timeindex"), Vec::new());
        let point = OpenParams { clean, recovery_point: Some(offset(8)), ..params(config) };
        let mut driver = start_as(&world, point);
        assert_eq!(driver.report.rebuilt, 1, "clean: {clean}");
        for time in 0..8 {
            let found = driver.by_time(TimeQuery::AtOrAfter(1000 + time)).unwrap();
            assert_eq!(found, Some((offset(time), 1000 + time)), "clean: {clean}");
        }
    }
}

/// Bytes after a torn batch never count again, whatever they are, and whether or not the server had
/// recorded how much may be torn.
#[test]
fn bytes_after_a_torn_batch_never_come_back() {
    let old = [stored(0, &[b"old"]), stored(1, &[b"older"])];
    let torn = stored(2, &[b"torn by the cut"]);
    let half = torn[..torn.len() / 2].to_vec();
    let tails = [
        [half.clone(), old[0].clone()].concat(),
        // Nothing is torn here. The first bytes that do not count are those of the old batch.
        old.concat(),
        [half.clone(), old[1].clone(), half].concat(),
    ];
    for (tail, window) in tails.iter().flat_map(|t| [(t, None), (t, Some(10))]) {
        let world = world(1);
        let whole = [stored(0, &[b"a"]), stored(1, &[b"b"])].concat();
        plant(&world, 0, &[whole.clone(), tail.clone()]);
        let mut driver = start_as(&world, OpenParams { unflushed_max: window, ..params(config()) });
        assert_eq!(values(&mut driver), ["a", "b"]);
        assert_eq!(
            world.durable_file(file(0, "log")).unwrap(),
            whole,
            "cut from the first bad byte"
        );
        let sent = batch(&[b"new"], Codec::None, 1);
        let ack = driver.append_acked(&sent, AckLevel::Durable).unwrap();
        assert_eq!(ack.base_offset, offset(2), "no offset is given twice");
        world.kill();
        let kept = world.read_file(file(0, "log")).unwrap();
        assert_eq!((&kept[..whole.len()], kept.len()), (&whole[..], whole.len() + sent.len()));
        for _ in 0..2 {
            let mut driver = Driver::start(&world, config()).unwrap();
            assert_eq!(values(&mut driver), ["a", "b", "new"]);
            assert!(driver.report.cuts.is_empty() && driver.report.damage.is_empty());
            assert_eq!(world.read_file(file(0, "log")).unwrap(), kept, "the restarts agree");
            world.power_cut();
        }
    }
}

#[test]
fn gaps_between_offsets_are_no_fault() {
    let world = world(1);
    let batches = [stored(0, &[b"a"]), stored(10, &[b"b"]), stored(500, &[b"c"])];
    plant(&world, 0, &batches);
    let mut driver = start(&world, None, None);
    assert!(driver.report.cuts.is_empty() && driver.report.damage.is_empty());
    assert_eq!(driver.log.staged_end(), offset(501));
    assert_eq!(values(&mut driver), ["a", "b", "c"]);
    assert_eq!(world.read_file(file(0, "log")).unwrap(), batches.concat(), "untouched");
    let Located::Range(range) = driver.locate(offset(11), 1).unwrap() else { panic!() };
    assert_eq!(range.pos as usize, batches[0].len() + batches[1].len(), "data behind the gap");
}

#[test]
fn offsets_given_to_new_records_have_a_higher_epoch() {
    for seed in 0..30 {
        let world = world(seed);
        let weak = LogConfig { flush: "os".parse().unwrap(), ..config() };
        let mut driver = Driver::fresh(&world, weak.clone());
        for i in 0..10 {
            let value = format!("old {i}");
            let sent = batch(&[value.as_bytes()], Codec::None, 1);
            driver.append_acked(&sent, AckLevel::Policy).unwrap();
        }
        let old_epoch = driver.log.leader_epoch();
        world.power_cut();
        let mut driver = Driver::start(&world, weak.clone()).unwrap();
        let kept = driver.log.staged_end();
        for i in 0..5 {
            let value = format!("new {i}");
            let sent = batch(&[value.as_bytes()], Codec::None, 1);
            driver.append_acked(&sent, AckLevel::Policy).unwrap();
        }
        let bytes = driver.fetch(kept, 10_000).unwrap();
        let epoch = parse_header(&bytes).unwrap().leader_epoch;
        assert!(epoch > old_epoch, "a reader that knows (offset, {old_epoch}) is told");
        assert_eq!(driver.log.end_offset_for_epoch(old_epoch), Some((old_epoch, kept)));
        assert_eq!(driver.log.end_offset_for_epoch(epoch), Some((epoch, offset(kept.get() + 5))));
        assert_eq!(driver.log.end_offset_for_epoch(epoch + 1), None);
        for read_to in 0..=10 {
            let told = driver.log.diverged(offset(read_to), old_epoch);
            let want = DivergingEpoch { epoch: old_epoch, end: kept, unknown: false };
            assert_eq!(told, (read_to > kept.get()).then_some(want), "read up to {read_to}");
            assert_eq!(driver.log.diverged(offset(read_to), -1), None, "knows nothing");
        }
        let text = world.read_file(log_dir().join("leader-epoch-checkpoint")).unwrap();
        let epochs = EpochCache::parse(&text).unwrap();
        assert_eq!(epochs.latest().unwrap().start_offset, kept.get());
        let before = values(&mut driver);
        driver.stop().unwrap();
        let mut driver = Driver::start(&world, weak).unwrap();
        assert_eq!(values(&mut driver), before, "the third start agrees");
        assert_eq!(driver.log.leader_epoch(), epoch, "a clean start does not raise it");
    }
}

/// A recovery point past the end of the log counts as the end, and a warning says so. The records
/// up to there are checked before a new recovery point is written.
#[test]
fn a_recovery_point_past_the_log_counts_as_its_end() {
    let world = world(1);
    let batches: Vec<_> = (0..42).map(|i| stored(i * 10, &[b"v".as_slice(); 10])).collect();
    plant(&world, 0, &batches);
    let ((), said) = warnings(|| {
        let driver = start(&world, Some(500), None);
        assert_eq!(driver.log.staged_end(), offset(420));
        assert_eq!(driver.report.shrunk, Some((offset(420), offset(500))));
        assert!(driver.log.recovery_point() <= offset(420));
        assert!(driver.report.cuts.is_empty());
        assert_eq!(driver.report.scanned_bytes, batches.concat().len() as u64, "verified");
    });
    let [line] = &said[..] else { panic!("{said:#?}") };
    assert!(line.contains("recovery point clamped"), "{line}");
    assert!(line.contains("point=500") && line.contains("end=420"), "{line}");
    assert!(line.contains(&log_dir().display().to_string()), "{line}");
    world.kill();
    let (driver, said) = warnings(|| start(&world, Some(420), None));
    assert_eq!((driver.report.shrunk, said.len()), (None, 0), "at the end is not beyond it");
}

/// With a flush for each batch, no acked offset is ever given to another record.
#[test]
fn with_a_flush_for_each_batch_nothing_acked_is_lost() {
    for seed in 0..30 {
        let world = world(seed);
        let config = LogConfig { flush: "each".parse().unwrap(), ..config() };
        let mut driver = Driver::fresh(&world, config.clone());
        for i in 0..10 {
            let sent = batch(&[format!("old {i}").as_bytes()], Codec::None, 1);
            driver.append_acked(&sent, AckLevel::Policy).unwrap();
        }
        world.power_cut();
        let mut driver = Driver::start(&world, config.clone()).unwrap();
        let ack = driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Policy).unwrap();
        assert_eq!(ack.base_offset, offset(10), "seed {seed}");
        driver.stop().unwrap();
        let mut driver = Driver::start(&world, config).unwrap();
        let values = values(&mut driver);
        assert_eq!((values.len(), &values[9][..], &values[10][..]), (11, "old 9", "new"));
    }
}

#[test]
fn a_log_that_ends_before_its_start_begins_again_there() {
    let world = world(1);
    plant(&world, 0, &[stored(0, &[b"v".as_slice(); 10])]);
    let mut driver = start(&world, None, Some(100));
    assert_eq!((driver.log.log_start(), driver.log.staged_end()), (offset(100), offset(100)));
    assert!(matches!(driver.report.cuts[0].fault, Fault::BeforeStart { .. }));
    let ack = driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Durable).unwrap();
    assert_eq!(ack.base_offset, offset(100));
    let text = world.read_file(log_dir().join("leader-epoch-checkpoint")).unwrap();
    let epochs = EpochCache::parse(&text).unwrap();
    assert_eq!(epochs.entries().len(), 1);
    assert_eq!(epochs.latest().unwrap().start_offset, 100);
}

#[test]
fn after_a_missing_tail_no_segment_counts() {
    let world = world(1);
    plant(&world, 0, &[stored(0, &[b"a"]), stored(1, &[b"b"])]);
    world.write_file_durably(file(5, "log"), stored(5, &[b"behind"]));
    world.write_file_durably(file(6, "log"), stored(6, &[b"further"]));
    let mut driver = start(&world, None, None);
    assert_eq!(values(&mut driver), ["a", "b"]);
    assert_eq!(driver.log.staged_end(), offset(2));
    let faults: Vec<_> = driver.report.cuts.iter().map(|cut| cut.fault).collect();
    assert_eq!(faults, [Fault::Behind, Fault::Gap { end: offset(2) }]);
    assert!(world.read_file(file(5, "log")).is_none());
    // In a compacted topic, compaction leaves such gaps, so they are no fault.
    let world = support::world(1);
    plant(&world, 0, &[stored(0, &[b"a"]), stored(1, &[b"b"])]);
    world.write_file_durably(file(5, "log"), stored(5, &[b"behind"]));
    let compacted = LogConfig { compacted: true, ..config() };
    let mut driver = start_as(&world, params(compacted));
    assert_eq!(values(&mut driver), ["a", "b", "behind"]);
}

#[test]
fn after_a_torn_batch_no_later_segment_counts() {
    let world = world(1);
    let torn = stored(1, &[b"torn"]);
    plant(&world, 0, &[stored(0, &[b"a"]), torn[..torn.len() - 3].to_vec()]);
    world.write_file_durably(file(2, "log"), stored(2, &[b"later"]));
    let mut driver = start(&world, None, None);
    assert_eq!(values(&mut driver), ["a"]);
    assert_eq!(driver.report.cuts.len(), 2);
    driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Durable).unwrap();
    world.kill();
    let mut driver = Driver::start(&world, config()).unwrap();
    assert_eq!(values(&mut driver), ["a", "new"]);
}

/// Writes five batches, the second with a flipped bit. Returns the second one's position.
fn flipped(world: &World) -> u64 {
    let mut batches: Vec<_> = (0..5).map(|i| stored(i * 2, &[b"first", b"second"])).collect();
    let pos = batches[0].len() as u64;
    *batches[1].last_mut().unwrap() ^= 4;
    plant(world, 0, &batches);
    pos
}

fn check_flipped(driver: &mut Driver, pos: u64) {
    for at in 0..10 {
        match driver.locate(offset(at), 1_000).unwrap() {
            Located::Corrupt { pos: at_pos, first, next, .. } => {
                assert!((2..4).contains(&at), "{at}");
                assert_eq!((at_pos, first, next), (pos, offset(2), offset(4)));
            }
            Located::Range(range) => {
                assert!(!(2..4).contains(&at), "{at}");
                let end = if at < 2 { pos } else { u64::MAX };
                assert!(range.pos + range.len <= end, "a range stops before the damage");
            }
            other => panic!("{at}: {other:?}"),
        }
    }
}

#[test]
fn damage_below_the_recovery_point_costs_one_batch() {
    let world = world(1);
    let pos = flipped(&world);
    let before = world.read_file(file(0, "log")).unwrap();
    let mut driver = start(&world, Some(10), None);
    assert!(driver.report.cuts.is_empty());
    assert_eq!(driver.report.damage.len(), 1);
    check_flipped(&mut driver, pos);
    let ack = driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Durable).unwrap();
    assert_eq!(ack.base_offset, offset(10));
    assert_eq!(world.read_file(file(0, "log")).unwrap(), before, "damaged files are left alone");
}

#[test]
fn many_sound_batches_after_a_bad_one_are_kept() {
    for (unflushed_max, torn) in [(None, true), (Some(10_000), true), (Some(200), false)] {
        let world = world(1);
        let pos = flipped(&world);
        let params = OpenParams { unflushed_max, ..params(config()) };
        let mut driver = start_as(&world, params);
        match torn {
            true => assert_eq!(driver.log.staged_end(), offset(2)),
            false => {
                check_flipped(&mut driver, pos);
                assert_eq!(driver.log.staged_end(), offset(10));
                let sent = batch(&[b"new"], Codec::None, 1);
                driver.append_acked(&sent, AckLevel::Durable).unwrap();
                assert!(world.read_file(file(10, "log")).is_some(), "rolled behind the damage");
            }
        }
    }
}

#[test]
fn a_flushed_file_that_ends_within_a_batch_is_cut_to_whole_ones() {
    let world = world(1);
    let last = stored(1, &[b"last"]);
    plant(&world, 0, &[stored(0, &[b"a"]), last[..last.len() - 2].to_vec()]);
    let mut driver = start(&world, Some(2), None);
    assert_eq!(values(&mut driver), ["a"]);
    assert!(matches!(driver.report.cuts[0].fault, Fault::CutShort { .. }));
}

#[test]
fn a_damaged_length_in_the_last_flushed_batch_does_not_free_its_offsets() {
    let torn = stored(2, &[b"unflushed"])[..65].to_vec();
    for after in [Vec::new(), vec![0; 5000], torn] {
        let world = world(1);
        let mut last = stored(1, &[&[7; 70_000]]);
        last[9] ^= 0x10;
        plant(&world, 0, &[stored(0, &[b"a"]), last, after]);
        for _ in 0..2 {
            let mut driver = start(&world, Some(2), None);
            assert!(driver.report.cuts.is_empty());
            assert_eq!(driver.log.staged_end(), offset(2));
            assert!(matches!(driver.locate(offset(1), 1_000), Ok(Located::Corrupt { .. })));
            world.kill();
        }
    }
}

#[test]
fn an_empty_newest_segment_is_no_fault() {
    let world = world(1);
    plant(&world, 0, &[stored(0, &[b"a"]), stored(1, &[b"b"])]);
    world.write_file_durably(file(2, "log"), Vec::new());
    let (mut driver, said) = warnings(|| start(&world, None, None));
    assert_eq!(said, Vec::<String>::new());
    assert!(driver.report.cuts.is_empty() && driver.report.damage.is_empty());
    assert_eq!(driver.log.staged_end(), offset(2));
    driver.settle().unwrap();
    driver.stop().unwrap();
    assert!(world.read_file(file(2, "log")).unwrap().is_empty(), "a clean stop keeps the file");
    let mut driver = Driver::start(&world, config()).unwrap();
    let ack = driver.append_acked(&batch(&[b"c"], Codec::None, 1), AckLevel::Durable).unwrap();
    assert_eq!(ack.base_offset, offset(2));
    assert_eq!(values(&mut driver), ["a", "b", "c"]);
    assert!(!world.read_file(file(2, "log")).unwrap().is_empty());
}

#[test]
fn a_stray_empty_first_file_is_set_aside() {
    let world = world(1);
    plant(&world, 368, &[stored(368, &[b"a"])]);
    world.write_file_durably(file(0, "log"), Vec::new());
    let (mut driver, said) = warnings(|| start(&world, Some(368), None));
    let [line] = &said[..] else { panic!("{said:#?}") };
    assert!(line.contains("00000000000000000000.log"), "{line}");
    assert_eq!((driver.log.log_start(), driver.log.staged_end()), (offset(368), offset(369)));
    assert_eq!(driver.report.cuts[0].fault, Fault::Stray);
    assert_eq!(values(&mut driver), ["a"]);
    assert!(world.read_file(file(0, "log")).is_none());
}

#[test]
fn unsound_indexes_and_epochs_are_rebuilt() {
    let whole = [stored(0, &[&[b'v'; 300]]), stored(1, &[&[b'w'; 300]]), stored(2, &[b"x"])];
    for index in [vec![1, 2, 3], vec![0, 0, 0, 1, 0, 1, 0, 0], vec![9; 16]] {
        let world = world(1);
        plant(&world, 0, &whole);
        plant(&world, 3, &[stored(3, &[b"y"])]);
        world.write_file_durably(file(0, "index"), index.clone());
        world.write_file_durably(file(0, "timeindex"), Vec::new());
        world
            .write_file_durably(log_dir().join("leader-epoch-checkpoint"), b"0\n2\n0 0\n".to_vec());
        let mut driver = start(&world, Some(4), None);
        assert_eq!(driver.log.staged_end(), offset(4), "{index:?}");
        for at in 0..4 {
            assert!(
                matches!(driver.locate(offset(at), 1).unwrap(), Located::Range(_)),
                "{index:?}"
            );
        }
        driver.stop().unwrap();
        assert_eq!(world.read_file(file(0, "index")).unwrap().len(), 16, "{index:?}");
        let text = world.read_file(log_dir().join("leader-epoch-checkpoint")).unwrap();
        assert_eq!(EpochCache::parse(&text).unwrap().entries()[0].start_offset, 0);
    }
}

#[test]
fn ten_thousand_new_partitions_survive_a_power_cut() {
    use ringlog_engine::io::blocking::BlockingFs;
    use ringlog_engine::io::buffers::Pool;
    use ringlog_engine::log::create;
    let world = world(1);
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
    let data = ringlog_engine::log::datadir::DataDir::new(support::DATA);
    for partition in 0..10_000 {
        let dir = data.log_dir("many", partition);
        create(&mut fs, &dir, uuid::Uuid::from_u128(3), 0).unwrap();
    }
    assert_eq!(data.scan(&mut fs).unwrap().len(), 10_000);
    world.power_cut();
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
    assert_eq!(data.scan(&mut fs).unwrap().len(), 10_000);
    for partition in [0, 5_000, 9_999] {
        let dir = data.log_dir("many", partition);
        assert_eq!(world.read_file(dir.join("00000000000000000000.log")), Some(Vec::new()));
        assert!(world.read_file(dir.join("partition.metadata")).is_some());
    }
}

#[test]
fn snapshots_of_a_cut_future_go() {
    let world = world(1);
    plant(&world, 0, &[stored(0, &[b"a"]), b"torn".to_vec()]);
    world.write_file_durably(file(1, "snapshot"), b"of the end".to_vec());
    world.write_file_durably(file(7, "snapshot"), b"of the future".to_vec());
    let driver = start(&world, None, None);
    assert_eq!(driver.log.staged_end(), Offset::new(1).unwrap());
    assert!(world.read_file(file(1, "snapshot")).is_some());
    assert!(world.read_file(file(7, "snapshot")).is_none());
}

#[test]
fn a_power_cut_during_recovery_leads_to_the_same_log() {
    for compacted in [false, true] {
        for n in 0..60 {
            let world = world(n);
            let torn = stored(1, &[b"torn"]);
            plant(&world, 0, &[stored(0, &[b"a"]), torn[..torn.len() - 3].to_vec()]);
            world.write_file_durably(file(2, "log"), stored(2, &[b"later"]));
            world.write_file_durably(file(3, "log"), stored(3, &[b"latest"]));
            let params = params(LogConfig { compacted, ..config() });
            world.cut_after(n);
            drop(Driver::open_with(&world, world.engine(), params.clone()));
            world.power_cut();
            let mut driver = start_as(&world, params);
            assert_eq!(values(&mut driver), ["a"], "cut after step {n}");
            assert!(driver.report.damage.is_empty());
        }
    }
}

#[test]
fn the_recovery_point_waits_for_the_indexes() {
    let world = world(1);
    let config = LogConfig { segment_bytes: 1_000, ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    let sent = |time| batch(&[&[b'v'; 200]], Codec::None, time);
    driver.append_acked(&sent(10), AckLevel::Durable).unwrap();
    driver.stop().unwrap();
    // The new indexes cannot be written, so those on the disk are from the clean stop.
    let mut driver = Driver::start(&world, config.clone()).unwrap();
    world.faults(|faults| {
        (0..9).for_each(|_| faults.plan(On::Open, "index", 1, FaultEffect::Fail(Errno::EIO)));
    });
    for time in 11..17 {
        driver.append_acked(&sent(time), AckLevel::Durable).unwrap();
    }
    driver.settle().unwrap();
    assert!(driver.log.segment_count() > 1);
    assert_eq!(driver.log.durable_end(), offset(7));
    assert!(driver.log.recovery_point() < offset(3), "{}", driver.log.recovery_point());
    driver.checkpoint().unwrap();
    world.kill();
    world.faults(|faults| *faults = Default::default());
    let mut driver = Driver::start(&world, config).unwrap();
    for at in 0..7 {
        let found = driver.by_time(TimeQuery::AtOrAfter(10 + at)).unwrap();
        assert_eq!(found, Some((offset(at), 10 + at)));
    }
}

#[test]
fn the_files_of_a_sealed_segment_survive_a_power_cut() {
    for seed in 0..30 {
        let world = world(seed);
        let config = LogConfig { segment_bytes: 1_000, ..config() };
        let mut driver = Driver::fresh(&world, config.clone());
        let sent = |time| batch(&[&[b'v'; 200]], Codec::None, time);
        driver.append_acked(&sent(10), AckLevel::Durable).unwrap();
        driver.stop().unwrap();
        let mut driver = Driver::start(&world, config.clone()).unwrap();
        for time in 11..15 {
            driver.append_acked(&sent(time), AckLevel::Durable).unwrap();
        }
        driver.settle().unwrap();
        driver.checkpoint().unwrap();
        assert!(driver.log.recovery_point() >= offset(3), "the first segment is sealed");
        world.power_cut();
        let mut driver = Driver::start(&world, config).unwrap();
        for at in 0..5 {
            let found = driver.by_time(TimeQuery::AtOrAfter(10 + at)).unwrap();
            assert_eq!(found, Some((offset(at), 10 + at)), "seed {seed}");
        }
    }
}
