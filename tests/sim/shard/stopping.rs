//! A stop waits for a slow disk, and for nothing else.

use std::path::{Path, PathBuf};

use ringlog_engine::io::Errno;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::messages::{ToControl, ToDispatcher, ToShard};
use ringlog_engine::metadata::catalogue;
use ringlog_wire::types::Micros;

use super::SEED;
use super::harness::{DATA_DIR, ID, Setup, SimShard, batch, partition_dir};
use crate::support::simulated::files;

/// More partitions than a stop closes at once, each with a record that is not flushed.
fn with_dirty_logs() -> (SimShard, Setup) {
    with_dirty_logs_of(Setup::default())
}

fn with_dirty_logs_of(setup: Setup) -> (SimShard, Setup) {
    let setup = Setup { partitions: 70, ..setup }.flush("os");
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = server.connect();
    for handle in server.handles.clone() {
        server.produce(&mut wire, handle, &batch(&[b"value"]));
    }
    (server, setup)
}

/// Returns how many partitions closed cleanly, and how many did not.
fn await_stop(server: &mut SimShard) -> (usize, usize) {
    for _ in 0..50_000 {
        server.turns(1);
        if let Some(ToDispatcher::Control(ToControl::Stopped(closed))) = server.heard.last() {
            let clean = closed.iter().filter(|one| one.clean).count();
            return (clean, closed.len() - clean);
        }
        server.world.advance(Micros::from_ms(100));
    }
    panic!("the stop does not end");
}

/// Like [`with_dirty_logs`], for a shard whose stop shares its flushes. Returns the files too.
fn sharing_flushes() -> (SimShard, impl Iterator<Item = PathBuf>) {
    let (server, _) = with_dirty_logs_of(Setup { shares_stop_flushes: true, ..Setup::default() });
    (server, (0..70).map(|index| partition_dir(index).join("00000000000000000000.log")))
}

#[test]
fn a_stop_makes_many_logs_durable_with_few_flushes() {
    let (mut server, mut logs) = sharing_flushes();
    // Separately, each log would take several.
    server.world.faults(|faults| faults.fail_fdatasync("/t-", 30, Errno::EIO));
    server.world.faults(|faults| faults.plan(On::SyncFs, "", 15, FaultEffect::Fail(Errno::EIO)));
    server.mail.send(ToShard::Stop);
    assert_eq!(await_stop(&mut server), (70, 0));
    let before = files(&server.world, Path::new(DATA_DIR));
    server.world.power_cut();
    assert_eq!(files(&server.world, Path::new(DATA_DIR)), before);
    assert!(logs.all(|log| !before[&log].is_empty()));
}

#[test]
fn a_log_whose_write_back_has_failed_is_not_clean_after_a_shared_flush() {
    let (mut server, mut logs) = sharing_flushes();
    server.world.fail_writeback(logs.nth(17).unwrap());
    server.mail.send(ToShard::Stop);
    assert_eq!(await_stop(&mut server), (69, 1));
}

#[test]
fn a_stop_outlasts_flushes_that_take_longer_than_its_timeout() {
    let (mut server, _) = with_dirty_logs();
    server.world.faults(|faults| faults.fdatasync_us = 30_000_000);
    server.mail.send(ToShard::Stop);
    assert_eq!(await_stop(&mut server), (70, 0));
}

#[test]
fn a_partition_that_is_created_during_a_stop_is_closed_too() {
    let (mut server, setup) = with_dirty_logs();
    let mut io = server.world.engine();
    let mut blocking = BlockingFs::new(&mut io, Pool::new(1 << 20));
    ringlog_engine::log::create(&mut blocking, &partition_dir(99), ID, 0).unwrap();
    server.mail.send(ToShard::Stop);
    server.open_in(&setup, catalogue::handle(99, 1), &partition_dir(99));
    assert_eq!(await_stop(&mut server), (71, 0));
}

#[test]
fn partitions_that_are_deleted_during_a_stop_do_not_hold_up_the_others() {
    let (mut server, _) = with_dirty_logs();
    server.mail.send(ToShard::Stop);
    server.handles[3..].iter().for_each(|handle| server.mail.send(ToShard::Drop(*handle)));
    let (clean, unclean) = await_stop(&mut server);
    assert!(clean >= 3 && unclean == 0, "{clean}, {unclean}");
}

#[test]
fn a_stop_without_descriptors_ends_and_is_not_clean() {
    let (mut server, _) = with_dirty_logs();
    server.world.faults(|faults| faults.files_max = 0);
    server.mail.send(ToShard::Stop);
    assert_eq!(await_stop(&mut server), (0, 70));
}

#[test]
fn the_report_of_a_stop_reaches_a_control_thread_whose_mailbox_was_full() {
    let (mut server, _) = with_dirty_logs();
    // Each of these gets a reply, which nobody takes.
    for _ in 0..1100 {
        server.mail.send(ToShard::OpenedAll);
        server.shard.run_iteration().unwrap();
    }
    server.mail.send(ToShard::Stop);
    // The control thread goes on sending, and would block for ever if the shard did not receive.
    for _ in 0..5000 {
        if !server.shard.is_ended() {
            server.mail.send(ToShard::RemoveNow);
            server.world.advance(Micros::from_ms(1));
            server.shard.run_iteration().unwrap();
        }
    }
    assert!(!server.shard.is_ended(), "its thread would exit, and take the report with it");
    assert_eq!(await_stop(&mut server), (70, 0));
    assert!(server.shard.is_ended());
}
