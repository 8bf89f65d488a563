//! If the process runs out of descriptors or memory, only the current request fails. No partition,
//! directory or record is lost. Here this happens to one log on a simulated machine.

use crate::support::{Driver, batch, log_dir, offset, world};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::sim::{FaultEffect, On, World};
use ringlog_engine::io::{Errno, Io};
use ringlog_engine::log::{AckError, LogConfig, PartitionState};
use ringlog_engine::policy::prealloc::Prealloc;
use ringlog_wire::types::{AckLevel, Micros};

const EMFILE: Errno = Errno(24);
const ENFILE: Errno = Errno(23);
const ENOMEM: Errno = Errno(12);

fn config() -> LogConfig {
    LogConfig { segment_bytes: 1_000, flush: "group".parse().unwrap(), ..LogConfig::default() }
}

fn value() -> Vec<u8> {
    batch(&[&[7; 500]], Codec::None, 1000)
}

/// The next `times` operations of this kind fail, on files whose path contains `path_part`.
fn fail(world: &World, on: On, path_part: &str, errno: Errno, times: usize) {
    world.faults(|faults| {
        (0..times).for_each(|_| faults.plan(on, path_part, 1, FaultEffect::Fail(errno)));
    });
}

/// Checks that every acked record is there and in order, now and after a power cut.
fn nothing_is_lost(mut driver: Driver, world: &World) {
    let good = driver.acks.iter().filter(|ack| ack.result.is_ok()).count();
    let offsets = |driver: &mut Driver| -> Vec<i64> {
        driver.consume(offset(0), 5_000).unwrap().iter().map(|(at, _)| *at).collect()
    };
    let all: Vec<i64> = (0..good as i64).collect();
    assert_eq!(offsets(&mut driver), all);
    drop(driver);
    world.power_cut();
    assert_eq!(offsets(&mut Driver::start(world, config()).unwrap()), all);
}

#[test]
fn a_roll_without_a_descriptor_fails_only_its_append() {
    for errno in [EMFILE, ENFILE, ENOMEM] {
        let world = world(1);
        let mut driver = Driver::fresh(&world, config());
        driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
        // Creating the new segment's file fails, and so does syncing the directory to take it back.
        fail(&world, On::Open, ".log", errno, 1);
        fail(&world, On::SyncDir, "t-0", errno, 5);
        let refused = driver.append_acked(&value(), AckLevel::Durable).unwrap();
        let expected = if errno == ENOMEM { AckError::NoMemory } else { AckError::NoDescriptors };
        assert_eq!(refused.result, Err(expected));
        driver.append_retrying(&value(), AckLevel::Durable).result.unwrap();
        assert_eq!(*driver.log.state(), PartitionState::Open, "{errno}");
        nothing_is_lost(driver, &world);
    }
}

#[test]
fn a_directory_that_cannot_be_synced_yet_only_delays_the_ack() {
    for errno in [EMFILE, ENFILE, ENOMEM] {
        let world = world(2);
        let mut driver = Driver::fresh(&world, config());
        driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
        fail(&world, On::SyncDir, "t-0", errno, 3);
        let began = driver.io.now();
        driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
        assert!(driver.io.now().since(began) >= Micros(1_000_000), "the ack waits for the name");
        assert_eq!(*driver.log.state(), PartitionState::Open, "{errno}");
        nothing_is_lost(driver, &world);
    }
}

#[test]
fn a_write_without_memory_is_taken_back() {
    let world = world(3);
    let mut driver = Driver::fresh(&world, config());
    fail(&world, On::Write, ".log", ENOMEM, 1);
    let refused = driver.append_acked(&value(), AckLevel::Durable).unwrap();
    assert_eq!(refused.result, Err(AckError::NoMemory));
    driver.append_retrying(&value(), AckLevel::Durable).result.unwrap();
    nothing_is_lost(driver, &world);
}

/// After a failed flush nobody knows what is on the disk, so the partition takes no more records.
#[test]
fn after_a_flush_without_memory_appends_are_refused() {
    let world = world(4);
    let mut driver = Driver::fresh(&world, config());
    world.faults(|faults| faults.fail_fdatasync(".log", 1, ENOMEM));
    let ack = driver.append_acked(&value(), AckLevel::Durable).unwrap();
    assert_eq!(ack.result, Err(AckError::Poisoned));
}

#[test]
fn a_stop_waits_for_descriptors_and_is_clean() {
    let world = world(5);
    let mut driver = Driver::fresh(&world, config());
    driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
    fail(&world, On::Open, ".index", EMFILE, 2);
    fail(&world, On::SyncDir, "t-0", EMFILE, 2);
    driver.log.close(driver.io.now());
    driver.tick_until(|d| d.log.is_closed()).unwrap();
    assert!(driver.log.closed_clean(), "nothing is wrong with the disk");
}

#[test]
fn a_deletion_goes_on_when_there_are_descriptors_again() {
    let world = world(6);
    let small = LogConfig { file_delete_delay_ms: 0, ..config() };
    let mut driver = Driver::fresh(&world, small);
    for _ in 0..6 {
        driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
    }
    driver.settle().unwrap();
    let logs =
        |world: &World| world.list(log_dir()).iter().filter(|name| name.ends_with(".log")).count();
    let before = logs(&world);
    driver.log.set_config(LogConfig { retention_bytes: 700, deletes: true, ..config() });
    fail(&world, On::SyncDir, "t-0", EMFILE, 4);
    driver.log.retain(driver.io.wall_ms());
    driver.tick_until(|_| logs(&world) < 3).unwrap();
    assert!(before > 4, "{before} segments: nothing was to be deleted");
}

/// The simulated time at which the next segment's file is ready.
fn next_file_ready(first_try_fails: bool) -> Micros {
    let world = world(7);
    let config = LogConfig { segment_bytes: 256 << 10, prealloc: Prealloc::Zero, ..config() };
    let mut driver = Driver::fresh(&world, config);
    if first_try_fails {
        fail(&world, On::Open, ".deleted", Errno::EIO, 1);
    }
    let is_there = || world.list(log_dir()).iter().any(|name| name.ends_with(".deleted"));
    for _ in 0..20_000 {
        driver.append_acked(&value(), AckLevel::Durable).unwrap().result.unwrap();
        if is_there() {
            return driver.io.now();
        }
    }
    panic!("no file was made ready")
}

/// Otherwise a directory that refuses the file would be asked hundreds of times a second.
#[test]
fn a_next_segments_file_that_cannot_be_made_is_not_tried_again_at_once() {
    let (usual, delayed) = (next_file_ready(false), next_file_ready(true));
    assert!(delayed >= usual.plus(Micros(400_000)), "{usual:?}, after a failure {delayed:?}");
}
