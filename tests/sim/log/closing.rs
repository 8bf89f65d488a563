//! After a clean close, every file of a log is on the disk. And no descriptor is closed while a
//! flush on it could still report lost bytes.

use crate::support::{Driver, batch, log_dir, world};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::Errno;
use ringlog_engine::io::Io as _;
use ringlog_engine::io::sim::{FaultEffect, On, World};
use ringlog_engine::log::{AckError, LogConfig, PartitionState};
use ringlog_wire::types::{AckLevel, Micros};

fn with(flush: &str) -> LogConfig {
    LogConfig { flush: flush.parse().unwrap(), ..LogConfig::default() }
}

/// Small segments, so that the log rolls occasionally, with entries in their indexes.
fn rolling(flush: &str) -> LogConfig {
    LogConfig { segment_bytes: 2_000, index_interval_bytes: 100, ..with(flush) }
}

fn one(value: &[u8]) -> Vec<u8> {
    batch(&[value], Codec::None, 1000)
}

/// Every file of the log by name, and whether a power cut now would leave it unchanged.
fn files(world: &World) -> Vec<(String, bool)> {
    let of = |name: String| {
        let path = log_dir().join(&name);
        let whole = world.durable_file(&path) == world.read_file(&path);
        (name, whole)
    };
    world.list(log_dir()).into_iter().map(of).collect()
}

/// When a log says that it closed cleanly, none of its bytes and names are only in a cache. That
/// holds for segments, both indexes and the producer snapshot.
#[test]
fn after_a_clean_close_every_file_is_on_the_disk() {
    for policy in ["os", "group", "each", "interval:10ms"] {
        for seed in 0..30 {
            let world = world(seed);
            let mut driver = Driver::fresh(&world, rolling(policy));
            for _ in 0..20 {
                driver.append_acked(&one(&[b'v'; 300]), AckLevel::Policy).unwrap();
            }
            driver.log.close(driver.io.now());
            while !driver.log.is_closed() {
                assert!(!driver.log.closed_clean());
                driver.tick().unwrap();
            }
            assert!(driver.log.closed_clean());
            let files = files(&world);
            for kind in [".log", ".index", ".timeindex", ".snapshot"] {
                let of_kind = |(name, _): &&(String, bool)| name.ends_with(kind);
                assert!(files.iter().filter(of_kind).count() > 1, "{kind}: {files:?}");
            }
            for (name, whole) in files {
                assert!(whole, "{policy}, seed {seed}: {name} is not on the disk");
            }
        }
    }
}

/// If an index or the producer snapshot did not reach the disk, the log closes, but not cleanly.
#[test]
fn a_log_without_its_index_or_snapshot_on_the_disk_does_not_close_cleanly() {
    for kind in [".index", ".timeindex", ".snapshot"] {
        let world = world(3);
        let mut driver = Driver::fresh(&world, with("group"));
        driver.append_acked(&one(b"kept"), AckLevel::Durable).unwrap();
        world.faults(|faults| faults.fail_fdatasync(kind, 1, Errno::EIO));
        driver.log.close(driver.io.now());
        driver.tick_until(|d| d.log.is_closed()).unwrap();
        assert!(!driver.log.closed_clean(), "{kind} is not on the disk");
    }
}

fn first_log() -> std::path::PathBuf {
    log_dir().join("00000000000000000000.log")
}

/// A write-back error is reported only to descriptors that were open at the time. So a log must
/// fdatasync a descriptor before it closes it. This test closes the whole log.
#[test]
fn closing_a_log_reports_bytes_that_the_kernel_lost() {
    for seed in 0..20 {
        let world = world(seed);
        let mut driver = Driver::fresh(&world, with("os"));
        driver.append_acked(&one(b"lost"), AckLevel::Written).unwrap();
        world.fail_writeback(first_log());
        driver.log.close(driver.io.now());
        driver.tick_until(|d| d.log.is_closed()).unwrap();
        assert!(matches!(driver.log.state(), PartitionState::Poisoned { .. }), "seed {seed}");
        assert!(!driver.log.closed_clean(), "seed {seed}: lost bytes called clean");
    }
}

/// The same for an idle log: its files are closed only when there is nothing to lose.
#[test]
fn an_idle_log_keeps_a_descriptor_with_unflushed_bytes_open() {
    let world = world(5);
    let mut driver = Driver::fresh(&world, with("os"));
    driver.append_acked(&one(b"lost"), AckLevel::Written).unwrap();
    driver.settle().unwrap();
    assert!(!driver.log.close_idle(), "it has bytes that no flush covers");
    driver.settle().unwrap();
    world.fail_writeback(first_log());
    let flush = driver.flush();
    driver.tick_until(|d| d.ack_of(flush).is_some()).unwrap();
    assert_eq!(driver.ack_of(flush).unwrap().result, Err(AckError::Poisoned));
}

/// A roll truncates the padding of a direct segment, and the new size needs a flush too.
#[test]
fn a_log_that_gives_up_its_descriptors_during_a_roll_still_acks() {
    let world = world(7);
    let mut driver = Driver::fresh(&world, LogConfig { direct: true, ..with("group") });
    driver.append_acked(&one(b"before"), AckLevel::Durable).unwrap();
    // The truncation is the last op in flight.
    world.faults(|faults| faults.plan(On::Truncate, ".log", 1, FaultEffect::DelayUs(100_000)));
    driver.log.roll(0).unwrap();
    for _ in 0..20 {
        driver.tick().unwrap();
        driver.log.close_idle();
    }
    assert_eq!(driver.append_acked(&one(b"after"), AckLevel::Durable).unwrap().result, Ok(()));
}

/// The same for a segment that was rolled: its descriptor reports the loss, and its records never
/// count as durable.
#[test]
fn sealing_a_segment_reports_bytes_that_the_kernel_lost() {
    let world = world(6);
    let mut driver = Driver::fresh(&world, rolling("os"));
    driver.append_acked(&one(&[b'v'; 1_200]), AckLevel::Written).unwrap();
    world.fail_writeback(first_log());
    let (rolls, _) = driver.append(&one(&[b'v'; 1_200]), AckLevel::Durable).unwrap();
    driver.tick_until(|d| d.ack_of(rolls).is_some()).unwrap();
    assert_eq!(driver.ack_of(rolls).unwrap().result, Err(AckError::Poisoned));
    world.advance(Micros(10_000_000));
    driver.settle().unwrap();
    assert_eq!(driver.log.durable_end().get(), 0);
    assert!(matches!(driver.log.state(), PartitionState::Poisoned { .. }));
}
