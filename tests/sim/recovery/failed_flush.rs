//! After a failed `fdatasync`, ext4 gives EIO for the blocks that never reached the disk. A restart
//! recovers without a remount, but takes no other read error for the end of the log.

use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::sim::{FaultEffect, On, World};
use ringlog_engine::io::{Errno, Op};
use ringlog_engine::log::LogConfig;
use ringlog_wire::types::AckLevel;

use crate::support::{Driver, batch, log_dir, offset, world};

const LOG: &str = "00000000000000000000.log";
static UNFLUSHED: [u8; 30_000] = [7; 30_000];

/// Kills a server that has acked one record, and has failed to flush a second one.
fn after_failed_flush(seed: u64) -> World {
    let world = world(seed);
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let mut append = |value: &[u8]| {
        driver.append_acked(&batch(&[value], Codec::None, 1), AckLevel::Durable).unwrap().result
    };
    assert!(append(b"acked").is_ok());
    world.faults(|faults| faults.fail_fdatasync(LOG, 1, Errno::ENOSPC));
    assert!(append(&UNFLUSHED).is_err());
    world.kill();
    world
}

/// Returns true if the segment has a block that a plain read cannot get from the disk.
fn has_unreadable_block(world: &World) -> bool {
    let (mut io, pool) = (world.engine(), Pool::new(8 << 20));
    let mut fs = BlockingFs::new(&mut io, pool.clone());
    let file = fs.open(&log_dir().join(LOG), OpenHow::default()).unwrap();
    fs.drop_cache(file).unwrap();
    (0..fs.len(file).unwrap())
        .step_by(4096)
        .any(|pos| fs.run(Op::Read { file, pos, max: 1, into: pool.window(1).unwrap() }).is_err())
}

fn values(driver: &mut Driver) -> Vec<Vec<u8>> {
    driver.consume(offset(0), 1 << 20).unwrap().into_iter().map(|(_, value)| value).collect()
}

#[test]
fn a_restart_without_a_remount_serves_the_acked_records_and_takes_appends() {
    let mut unreadable = 0;
    for seed in 0..10 {
        let world = after_failed_flush(seed);
        unreadable += usize::from(has_unreadable_block(&world));
        let mut driver = Driver::start(&world, LogConfig::default()).unwrap();
        let next = batch(&[b"next"], Codec::None, 2);
        assert!(driver.append_acked(&next, AckLevel::Durable).unwrap().result.is_ok());
        let mut values = values(&mut driver);
        values.retain(|value| *value != UNFLUSHED);
        assert_eq!(values, [&b"acked"[..], b"next"], "seed {seed}");
    }
    assert!(unreadable > 0);
}

/// A batch is valid if its lost blocks held only zeros.
#[test]
fn a_record_that_recovery_keeps_can_be_fetched_from_lost_blocks() {
    let mut unreadable = 0;
    for seed in 0..10 {
        let (world, zeros) = (world(seed), vec![0; 30_000]);
        let (path, bytes) = (log_dir().join(LOG), batch(&[&zeros], Codec::None, 1));
        world.write_file_durably(&path, &bytes[..4096]);
        let mut io = world.engine();
        let mut fs = BlockingFs::new(&mut io, Pool::new(8 << 20));
        let file = fs.open(&path, OpenHow { write: true, ..OpenHow::default() }).unwrap();
        fs.write_at(file, 4096, &bytes[4096..]).unwrap();
        world.fail_writeback(&path);
        unreadable += usize::from(has_unreadable_block(&world));
        let mut driver = Driver::start(&world, LogConfig::default()).unwrap();
        assert!(values(&mut driver) == [zeros], "seed {seed}");
    }
    assert!(unreadable > 0);
}

#[test]
fn a_read_error_of_the_disk_cuts_nothing() {
    for seed in 0..10 {
        let world = after_failed_flush(seed);
        let files = world.list(log_dir());
        let error = FaultEffect::Fail(Errno::EIO);
        world.faults(|faults| (0..100).for_each(|_| faults.plan(On::Read, LOG, 1, error)));
        let why = Driver::start(&world, LogConfig::default()).err().expect("offline").to_string();
        assert!(why.contains(LOG) && why.contains("check the disk"), "{why}");
        let is_report = |name: &String| name.starts_with("suspect-");
        assert!(world.list(log_dir()).into_iter().filter(|name| !is_report(name)).eq(files));
        world.faults(|faults| faults.forget_plans());
        let mut driver = Driver::start(&world, LogConfig::default()).unwrap();
        assert_eq!(values(&mut driver)[0], b"acked");
    }
}
