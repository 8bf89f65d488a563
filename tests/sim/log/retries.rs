//! A producer's retry is judged rightly where features meet: many producers, a slow or full disk,
//! producer expiry, DeleteRecords and a crash.

use std::ops::Range;

use crate::support::{Driver, log_dir, offset, params, sequenced, world};
use ringlog_engine::clock::{ClockHistory, RESTART_MS};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{AckError, AppendError, LogConfig, OpenParams, Staged, Waiter};
use ringlog_wire::types::{AckLevel, Micros};

/// More producers than a log keeps large windows for.
const OTHERS: Range<i64> = 100..170;

fn fresh(config: LogConfig) -> (World, Driver) {
    let world = world(1);
    let driver = Driver::fresh(&world, config);
    (world, driver)
}

fn stage(driver: &mut Driver, id: i64, sequence: i32) -> Result<(Waiter, Staged), AppendError> {
    let batch = sequenced(id, 0, sequence, &[b"x"], driver.world.wall_ms());
    driver.append(&batch, AckLevel::Durable)
}

/// Appends a new batch for each sequence, and waits until all are durable.
fn store(driver: &mut Driver, id: i64, sequences: Range<i32>) {
    for sequence in sequences {
        let (waiter, staged) = stage(driver, id, sequence).expect("the next batch is accepted");
        assert_eq!(staged.repeats, None);
        driver.tick_until(|driver| driver.ack_of(waiter).is_some()).unwrap();
        assert_eq!(driver.ack_of(waiter).unwrap().result, Ok(()));
    }
}

/// Stages batches of producer 7, and then so many of others that its window shrinks.
fn stage_among_others(driver: &mut Driver, sequences: Range<i32>) {
    sequences.for_each(|sequence| _ = stage(driver, 7, sequence).unwrap());
    for id in OTHERS {
        (0..6).for_each(|sequence| _ = stage(driver, id, sequence).unwrap());
    }
}

/// Lets the write of all staged batches fail, and then frees space.
fn fail_write(world: &World, driver: &mut Driver) {
    world.faults(|faults| faults.space_bytes = Some(0));
    driver.rest().unwrap();
    world.faults(|faults| faults.space_bytes = None);
    world.advance(Micros(1_500_000));
    driver.rest().unwrap();
}

/// Clients take a forgotten duplicate for stored.
#[test]
fn a_retry_of_an_unwritten_batch_fails_with_its_original() {
    // The second pipeline is deeper than any window.
    for end in [16, 100] {
        let (world, mut driver) = fresh(LogConfig::default());
        store(&mut driver, 7, 0..1);
        stage_among_others(&mut driver, 1..end);
        let retry = |sequence| stage(&mut driver, 7, sequence).expect("a known duplicate").0;
        let retries: Vec<Waiter> = (1..end).map(retry).collect();
        fail_write(&world, &mut driver);
        for waiter in retries {
            assert_eq!(driver.ack_of(waiter).unwrap().result, Err(AckError::NoSpace));
        }
        store(&mut driver, 7, 1..end);
    }
}

#[test]
fn a_retry_after_a_full_disk_is_stored_however_many_producers_there_are() {
    for (written, unwritten) in [(5, 5), (1, 15), (70, 64), (70, 3)] {
        let (world, mut driver) = fresh(LogConfig::default());
        store(&mut driver, 7, 0..written);
        stage_among_others(&mut driver, written..written + unwritten);
        fail_write(&world, &mut driver);
        let (_, last) = stage(&mut driver, 7, written - 1).expect("a known duplicate");
        assert_eq!(last.base_offset, offset(i64::from(written) - 1));
        store(&mut driver, 7, written..written + unwritten);
    }
}

#[test]
fn a_producer_does_not_expire_while_its_batch_waits_for_the_disk() {
    let (world, mut driver) =
        fresh(LogConfig { producer_expiration_ms: 1000, ..LogConfig::default() });
    stage(&mut driver, 7, 0).unwrap();
    world.advance(Micros::from_ms(700_000));
    driver.submit();
    assert!(stage(&mut driver, 7, 0).unwrap().1.repeats.is_some(), "the batch is stored twice");
}

#[test]
fn a_clock_that_jumps_at_a_restart_makes_no_producer_seem_silent() {
    let config = LogConfig { producer_expiration_ms: RESTART_MS / 2, ..LogConfig::default() };
    let (world, mut driver) = fresh(config.clone());
    store(&mut driver, 7, 0..1);
    driver.log.roll(world.wall_ms()).unwrap();
    driver.rest().unwrap();
    drop(driver);
    world.kill();
    let last_run = ClockHistory::at(world.wall_ms());
    world.advance(Micros::from_ms(100 * RESTART_MS as u64));
    config.clock.start(last_run, world.now(), world.wall_ms());
    let params = OpenParams { recovery_point: Some(offset(1)), ..params(config) };
    let mut driver = Driver::open_with(&world, world.engine(), params).unwrap();
    assert!(stage(&mut driver, 7, 0).unwrap().1.repeats.is_some(), "the batch is stored twice");
}

/// Producer 7 writes offsets 0 to 2, each into a segment of its own, and all three are deleted. The
/// server crashes before these `files` are durable, or after their deletion.
fn crash_after_delete_records(files: &[(i64, FileKind)]) -> Driver {
    let (world, mut driver) = fresh(LogConfig::default());
    for sequence in 0..3 {
        store(&mut driver, 7, sequence..sequence + 1);
        driver.log.roll(world.wall_ms()).unwrap();
    }
    store(&mut driver, 8, 0..1);
    driver.rest().unwrap();
    drop(driver);
    world.kill();
    let mut io = world.engine();
    for (base, kind) in files {
        let path = log_dir().join(file_name(*base, *kind));
        BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(&path).unwrap();
    }
    let params = OpenParams { log_start: Some(offset(3)), ..params(LogConfig::default()) };
    Driver::open_with(&world, io, params).unwrap()
}

#[test]
fn a_producer_continues_after_delete_records_and_a_crash() {
    for first_missing in 1..=3 {
        let missing: Vec<_> = (first_missing..=3).map(|at| (at, FileKind::Snapshot)).collect();
        let mut driver = crash_after_delete_records(&missing);
        let (_, retry) = stage(&mut driver, 7, 2).expect("a known duplicate");
        assert_eq!(retry.base_offset, offset(2), "snapshots from {first_missing} are missing");
        store(&mut driver, 7, 3..4);
    }
}

/// The first recovery removes the deleted segments, and the second scans the one after them.
#[test]
fn a_producer_is_remembered_through_two_crashes_after_delete_records() {
    for missing in [&[][..], &[(3, FileKind::Snapshot)]] {
        let world = crash_after_delete_records(missing).world.clone();
        world.kill();
        let params = OpenParams { log_start: Some(offset(3)), ..params(LogConfig::default()) };
        let mut driver = Driver::open_with(&world, world.engine(), params).unwrap();
        let (_, retry) = stage(&mut driver, 7, 2).unwrap();
        assert_eq!(retry.base_offset, offset(2), "the batch is stored twice; without {missing:?}");
    }
}

#[test]
fn a_producer_continues_if_neither_a_snapshot_nor_a_segment_has_its_last_batch() {
    let snapshots = [(2, FileKind::Snapshot), (3, FileKind::Snapshot)];
    for segments in [&[2][..], &[1, 2], &[0, 1, 2]] {
        let logs = segments.iter().map(|base| (*base, FileKind::Log));
        let mut driver = crash_after_delete_records(&logs.chain(snapshots).collect::<Vec<_>>());
        store(&mut driver, 7, 3..4);
    }
}
