//! Damage that a fetch or a lookup by time meets in an open log. It is reported with file, position
//! and offsets, costs as few records as possible, is counted, and is known at the next start.

use std::path::PathBuf;

use crate::support::{Driver, batch, log_dir, offset, world};
use ringlog_engine::format::batch::{Codec, HEADER_LEN, MAGIC, scan};
use ringlog_engine::format::cut_name::CutReason;
use ringlog_engine::format::damage::{self, DamageRow};
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{Located, LogConfig, TimeQuery};
use ringlog_wire::types::AckLevel;

/// The time of the record at offset 0, in milliseconds. The time of record n is n more.
const TIME: i64 = 1_000;

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 1_000,
        index_interval_bytes: 300,
        tail_batches_max: 0,
        retention_ms: -1,
        ..LogConfig::default()
    }
}

fn log_file() -> PathBuf {
    log_dir().join("00000000000000000000.log")
}

/// Writes several segments of batches with two records each, and stops cleanly. Returns the
/// positions of the first segment's batches.
fn written(world: &World) -> Vec<usize> {
    let mut driver = Driver::fresh(world, config());
    for base in (0..40).step_by(2) {
        let sent = batch(&[&[b'v'; 30], &[b'w'; 30]], Codec::None, TIME + base);
        driver.append_acked(&sent, AckLevel::Durable).unwrap();
    }
    assert!(driver.log.segment_count() > 2);
    driver.stop().unwrap();
    scan(&world.read_file(log_file()).unwrap()).map(|found| found.pos).collect()
}

/// Damages a byte of the file in place, while the log may have it open.
fn break_byte(world: &World, at: usize) {
    flip_bits(world, at, 0x40);
}

fn flip_bits(world: &World, at: usize, bits: u8) {
    let was = world.read_file(log_file()).unwrap()[at];
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    let file = fs.open(&log_file(), OpenHow { write: true, ..OpenHow::default() }).unwrap();
    fs.write_at(file, at as u64, &[was ^ bits]).unwrap();
    fs.fdatasync(file).unwrap();
    fs.close(file).unwrap();
}

fn listed(world: &World) -> Vec<DamageRow> {
    let list = world.read_file(log_dir().join(damage::FILE_NAME)).unwrap_or_default();
    damage::parse(&list).unwrap()
}

/// Offsets at which a fetch gets an error. The error must name an offset at which reading continues
/// at once.
fn lost(driver: &mut Driver) -> Vec<i64> {
    let mut lost = Vec::new();
    for at in 0..40 {
        match driver.locate(offset(at), 1_000).unwrap() {
            Located::Corrupt { path, first, next, .. } => {
                assert_eq!(path, log_file());
                assert!((first.get()..next.get()).contains(&at), "{at} is not in {first}..{next}");
                let behind = driver.locate(next, 1_000).unwrap();
                assert!(matches!(behind, Located::Range(_)), "{next}: {behind:?}");
                lost.push(at);
            }
            Located::Range(_) => {}
            other => panic!("{at}: {other:?}"),
        }
    }
    lost
}

/// The header of each batch of a segment is damaged in turn while the log is closed.
#[test]
fn a_bad_header_that_a_fetch_meets_is_reported_counted_and_remembered() {
    let places = written(&world(1));
    for (number, pos) in places.iter().enumerate() {
        let (first, world) = (2 * number as i64, world(1));
        written(&world);
        break_byte(&world, pos + MAGIC);
        let mut driver = Driver::start(&world, config()).unwrap();
        let is_last = number + 1 == places.len();
        let known = driver.log.damage().0;
        assert_eq!(known, u64::from(is_last), "a clean start reads the end of a segment only");
        let met = driver.locate(offset(first + 1), 1_000).unwrap();
        let Located::Corrupt { pos: at, first: from, .. } = met else { panic!("{met:?}") };
        assert_eq!((at, from), (*pos as u64, offset(first)), "the first that is lost");
        assert_eq!(driver.log.damage(), (1, offset(first)));
        assert_eq!(lost(&mut driver), [first, first + 1], "batch {number}");
        driver.settle().unwrap();
        let row = listed(&world)[0];
        assert_eq!((row.base, row.pos, row.first), (0, *pos as u64, first));
        assert_eq!(row.reason, CutReason::Header);
        world.kill();
        let mut driver = Driver::start(&world, config()).unwrap();
        assert_eq!(driver.log.damage(), (1, offset(first)), "batch {number}");
        assert_eq!(lost(&mut driver), [first, first + 1], "batch {number}");
        assert_eq!(listed(&world)[0].next, first + 2);
    }
}

/// The checksum covers neither the base offset nor the length, and a walk follows both. The third
/// batch is small or large, and the index has an entry for every batch or for few.
#[test]
fn a_wrong_offset_or_length_costs_no_other_batch() {
    let shapes = [(30, 4096), (30, 300), (30, 0), (20_000, 4096)];
    let fields = (0..12).chain(23..27);
    for ((bytes, index_interval_bytes), field) in shapes.into_iter().flat_map(|shape| {
        // Only an index or a checksum can expose a large batch's offsets.
        let is_checked = move |field: &usize| shape.0 < 4096 || (8..12).contains(field);
        fields.clone().filter(is_checked).map(move |field| (shape, field))
    }) {
        for bit in 0..8 {
            let config = LogConfig { segment_bytes: 1 << 20, index_interval_bytes, ..config() };
            let world = world(7);
            let mut driver = Driver::fresh(&world, config);
            for number in 0..20 {
                let value = vec![b'v'; if [2, 9].contains(&number) { bytes } else { 32 }];
                let sent = batch(&[&value, b"w"], Codec::None, TIME);
                driver.append_acked(&sent, AckLevel::Durable).unwrap();
            }
            driver.rest().unwrap();
            let file = world.read_file(log_file()).unwrap();
            let places: Vec<usize> = scan(&file).map(|found| found.pos).collect();
            flip_bits(&world, places[2] + field, 1 << bit);
            for at in (6..40).chain(0..4) {
                let found = driver.locate(offset(at), 1 << 20).unwrap();
                let pos = places[at as usize / 2] as u64;
                assert!(
                    matches!(&found, Located::Range(range) if range.pos == pos),
                    "{at}: bit {bit} of byte {field}; {bytes}, {index_interval_bytes}: {found:?}"
                );
            }
        }
    }
}

/// A lookup by time finds the first valid record that is not older.
fn check_times(driver: &mut Driver, gone: std::ops::Range<i64>) {
    for at in 0..40 {
        let first = if gone.contains(&at) { gone.end } else { at };
        let found = driver.by_time(TimeQuery::AtOrAfter(TIME + at)).unwrap();
        assert_eq!(found, Some((offset(first), TIME + first)), "{at}, without {gone:?}");
    }
    assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), Some((offset(39), TIME + 39)));
}

#[test]
fn lookups_by_time_go_on_after_a_bad_header() {
    for (number, pos) in written(&world(2)).into_iter().enumerate() {
        let (first, world) = (2 * number as i64, world(2));
        written(&world);
        break_byte(&world, pos + MAGIC);
        let mut driver = Driver::start(&world, config()).unwrap();
        driver.by_time(TimeQuery::AtOrAfter(TIME + first)).unwrap().expect("behind it");
        assert_eq!(driver.log.damage(), (1, offset(first)), "met, so counted");
        let gone = lost(&mut driver);
        check_times(&mut driver, first..gone.last().unwrap() + 1);
        driver.settle().unwrap();
        driver.stop().unwrap();
        let mut driver = Driver::start(&world, config()).unwrap();
        assert_eq!(lost(&mut driver), [first, first + 1], "the next start knows");
        check_times(&mut driver, first..first + 2);
    }
}

/// A bit flips among the records, and a lookup by time is the first to meet it.
#[test]
fn lookups_by_time_do_not_use_a_batch_with_a_wrong_checksum() {
    for (number, pos) in written(&world(3)).into_iter().enumerate() {
        let (first, world) = (2 * number as i64, world(3));
        written(&world);
        // This is the time of the first record, which would look newer than it is.
        break_byte(&world, pos + HEADER_LEN + 2);
        let mut driver = Driver::start(&world, config()).unwrap();
        check_times(&mut driver, first..first + 2);
        driver.inspect().unwrap();
        assert_eq!(driver.log.damage(), (1, offset(first)));
        driver.settle().unwrap();
        let row = listed(&world)[0];
        assert_eq!((row.pos, row.first, row.next), (pos as u64, first, first + 2));
        assert_eq!(row.reason, CutReason::Checksum);
        assert_eq!(lost(&mut driver), [first, first + 1], "fetches are told from now on");
    }
}

/// Several damaged spots in one segment are met in any order. Each is listed once, in the order of
/// their positions.
#[test]
fn every_damaged_spot_is_listed_once() {
    let world = world(4);
    let places = written(&world);
    let bad = [places.len() - 1, 1, 0];
    for at in bad {
        break_byte(&world, places[at] + MAGIC);
    }
    let mut driver = Driver::start(&world, config()).unwrap();
    for at in bad {
        driver.locate(offset(2 * at as i64), 1_000).unwrap();
    }
    for _ in 0..2 {
        lost(&mut driver);
        driver.settle().unwrap();
    }
    let rows = listed(&world);
    assert!(rows.windows(2).all(|pair| pair[0].end_pos <= pair[1].pos), "{rows:?}");
    assert_eq!(driver.log.damage(), (rows.len() as u64, offset(0)));
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, config()).unwrap();
    let last = 2 * bad[0] as i64;
    assert_eq!(lost(&mut driver), [0, 1, 2, 3, last, last + 1]);
}

#[test]
fn damage_in_front_of_known_damage_ends_there() {
    let world = world(4);
    let places = written(&world);
    let mut driver = Driver::start(&world, config()).unwrap();
    for at in [1, 0] {
        break_byte(&world, places[at] + MAGIC);
        driver.locate(offset(2 * at as i64), 1_000).unwrap();
    }
    assert!(matches!(driver.locate(offset(4), 1_000).unwrap(), Located::Range(_)));
}

/// Unflushed records may be a torn tail after the next crash, which is no damage.
#[test]
fn damage_among_unflushed_records_is_listed_once_they_are_flushed() {
    let world = world(5);
    let config = LogConfig { flush: "os".parse().unwrap(), ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..3 {
        let sent = batch(&[&[b'v'; 30]], Codec::None, TIME);
        driver.append_acked(&sent, AckLevel::Written).unwrap();
    }
    break_byte(&world, MAGIC);
    assert_eq!(driver.log.durable_end(), offset(0));
    let met = driver.locate(offset(0), 1_000).unwrap();
    assert!(matches!(met, Located::Corrupt { .. }), "{met:?}");
    driver.settle().unwrap();
    assert_eq!((driver.log.durable_end(), listed(&world).len()), (offset(3), 1));
}

/// The newest record was deleted, and later ones were not. `Max` finds the newest of those that are
/// left, and the first one if several have the same time.
#[test]
fn the_maximum_timestamp_is_that_of_a_record_that_still_exists() {
    // The times of each batch, the log's start, and the answer.
    type Case = (&'static [&'static [i64]], i64, Option<(i64, i64)>);
    let cases: [Case; 8] = [
        (&[&[90], &[50], &[40]], 1, Some((1, 50))),
        (&[&[90], &[50], &[70], &[70]], 1, Some((2, 70))),
        // The log starts in the middle of the batch that holds the newest record.
        (&[&[90, 20, 30], &[10]], 1, Some((2, 30))),
        (&[&[90, 20, 30], &[60]], 1, Some((3, 60))),
        (&[&[90, 20, 90], &[60]], 1, Some((2, 90))),
        // The newest record is in a later segment: an empty list stands for a new segment.
        (&[&[90], &[50], &[], &[70], &[70]], 1, Some((2, 70))),
        (&[&[90], &[80], &[], &[70]], 1, Some((1, 80))),
        (&[&[90], &[], &[]], 1, None),
    ];
    for (batches, start, wanted) in cases {
        for codec in [Codec::None, Codec::Zstd] {
            let world = world(6);
            let mut driver = Driver::fresh(&world, LogConfig::default());
            for times in batches {
                let mut builder = ringlog_engine::format::builder::BatchBuilder::new();
                for time in *times {
                    builder.append(None, Some(b"v"), &[], *time);
                }
                match times.is_empty() {
                    true => drop(driver.log.roll(driver.io.wall_ms()).unwrap()),
                    false => {
                        let bytes = builder.finish(codec, None).unwrap().to_vec();
                        driver.append_acked(&bytes, AckLevel::Durable).unwrap();
                    }
                }
            }
            let waiter = driver.waiter();
            driver.log.delete_records(start, waiter, driver.io.now()).unwrap();
            driver.save_start().unwrap();
            let wanted = wanted.map(|(at, time)| (offset(at), time));
            for _ in 0..2 {
                assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), wanted, "{batches:?}");
                driver.settle().unwrap();
                driver.stop().unwrap();
                driver = Driver::start(&world, LogConfig::default()).unwrap();
            }
        }
    }
}
