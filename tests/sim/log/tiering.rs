//! A log with a copy in an object store: eviction, retention over both tiers, and restarts.

use crate::support::model_store::ModelStore;
use crate::support::written::log_with_transactions;
use crate::support::{Driver, Stopped, batch, log_dir, offset, sequenced, world};
use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::SAVED_MANIFEST_FILE;
use ringlog_engine::io::Io;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{AppendError, AppendRefusal, Located, LogConfig, OpenError};
use ringlog_engine::policy::FlushPolicy;
use ringlog_engine::policy::tiering::{TieringConfig, TieringMode};
use ringlog_wire::types::{AckLevel, Micros};

/// Copies, and evicts all that it may. [`fill`] puts two records into a segment.
fn config() -> LogConfig {
    let tiering = TieringConfig {
        has_store: true,
        mode: TieringMode::Copy,
        local_retention_bytes: 0,
        ..TieringConfig::default()
    };
    LogConfig { segment_bytes: 300, retention_ms: -1, tiering, ..LogConfig::default() }
}

fn in_mode(mode: TieringMode) -> LogConfig {
    LogConfig { tiering: TieringConfig { mode, ..config().tiering }, ..config() }
}

fn fill(driver: &mut Driver, count: usize) {
    for _ in 0..count {
        let one = batch(&[&[7; 50]], Codec::None, driver.io.wall_ms());
        driver.append_acked(&one, AckLevel::Durable).unwrap().result.unwrap();
    }
    driver.rest().unwrap();
}

/// Runs a retention pass, with the checkpoint that it asks for.
fn pass(driver: &mut Driver) -> Result<(), Stopped> {
    driver.log.retain(driver.io.wall_ms());
    driver.rest()?;
    driver.save_start()?;
    driver.rest()
}

fn commit(driver: &mut Driver, store: &mut ModelStore) -> Result<(), Stopped> {
    store.commit(&driver.world, &log_dir(), &driver.log.to_copy());
    store.save(&driver.world, &log_dir()).map_err(|_| Stopped)?;
    if let Some(manifest) = store.committed.clone() {
        driver.log.set_remote(manifest, driver.io.wall_ms());
    }
    store.delete_dropped();
    pass(driver)
}

/// A log of 11 records, of which 10 are evicted.
fn evicted(world: &World) -> (Driver, ModelStore) {
    let (mut driver, mut store) = (Driver::fresh(world, config()), ModelStore::default());
    fill(&mut driver, 11);
    commit(&mut driver, &mut store).unwrap();
    assert_eq!((starts(&driver), logs(world)), ((0, 10), vec![10]));
    (driver, store)
}

fn crash(driver: Driver, config: LogConfig) -> Driver {
    driver.world.power_cut();
    Driver::start(&driver.world, config).unwrap()
}

/// The log start offset and the first local offset.
fn starts(driver: &Driver) -> (i64, i64) {
    (driver.log.log_start().get(), driver.log.local_start().get())
}

fn logs(world: &World) -> Vec<i64> {
    let names = world.list(log_dir());
    names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect()
}

/// Checks that every offset of the log can be read, from the store or from the disk.
fn assert_complete(driver: &mut Driver, store: &ModelStore) {
    let (start, end) = (driver.log.log_start().get(), driver.log.high_watermark().get());
    let remote = store.read(driver.log.remote_segments());
    let mut read: Vec<i64> = scan(&remote).map(|batch| batch.header.base_offset).collect();
    read.retain(|offset| *offset >= start);
    read.extend(driver.consume(driver.log.local_start(), 500).unwrap().iter().map(|it| it.0));
    assert_eq!(read, (start..end).collect::<Vec<_>>());
}

fn remove(driver: &mut Driver, name: &str) {
    let mut fs = BlockingFs::new(&mut driver.io, driver.pool.clone());
    fs.unlink(&log_dir().join(name)).unwrap();
    fs.sync_dir(&log_dir()).unwrap();
}

#[test]
fn only_committed_segments_beyond_the_local_retention_are_evicted() {
    let world = world(1);
    let tiering =
        TieringConfig { local_retention_ms: 1000, local_retention_bytes: -2, ..config().tiering };
    let mut driver = Driver::fresh(&world, LogConfig { tiering, ..config() });
    let mut store = ModelStore::default();
    fill(&mut driver, 5);
    commit(&mut driver, &mut store).unwrap();
    assert_eq!(logs(&world), [0, 2, 4], "they are young");
    fill(&mut driver, 4);
    world.advance(Micros::from_ms(2000));
    pass(&mut driver).unwrap();
    assert_eq!((starts(&driver), logs(&world)), ((0, 4), vec![4, 6, 8]), "these have no copy");
    let below = driver.locate(offset(3), 100).unwrap();
    assert_eq!(below, Located::OutOfRange { start: offset(4), end: offset(9) }, "nothing skipped");
    assert_complete(&mut driver, &store);
}

#[test]
fn a_segment_that_differs_from_its_copy_stays() {
    let world = world(2);
    let (mut driver, mut store) = (Driver::fresh(&world, config()), ModelStore::default());
    fill(&mut driver, 7);
    store.commit(&world, &log_dir(), &driver.log.to_copy());
    let mut stale = (*store.committed.unwrap()).clone();
    stale.segments[1].bytes += 1;
    driver.log.set_remote(stale.into(), driver.io.wall_ms());
    pass(&mut driver).unwrap();
    assert_eq!(logs(&world), [2, 4, 6]);
}

#[test]
fn a_restart_keeps_the_log_start_the_epochs_and_the_producers() {
    let world = world(3);
    let (mut driver, mut store) = (Driver::fresh(&world, config()), ModelStore::default());
    let first = sequenced(5, 0, 0, &[&[7; 50]], driver.io.wall_ms());
    driver.append_acked(&first, AckLevel::Durable).unwrap();
    fill(&mut driver, 2);
    let epoch = driver.log.leader_epoch();
    let mut driver = crash(driver, config());
    fill(&mut driver, 8);
    commit(&mut driver, &mut store).unwrap();
    remove(&mut driver, "leader-epoch-checkpoint");
    let mut driver = crash(driver, config());
    assert_eq!(starts(&driver), (0, 10));
    assert_eq!(driver.log.end_offset_for_epoch(epoch), Some((epoch, offset(3))));
    assert_eq!(driver.log.epoch_at(driver.log.log_start()), epoch);
    let (_, staged) = driver.append(&first, AckLevel::None).unwrap();
    assert!(staged.repeats.is_some(), "the duplicate of an evicted batch");
    assert_complete(&mut driver, &store);
}

#[test]
fn deleted_remote_records_stay_deleted_without_another_commit() {
    for is_clean in [false, true] {
        let world = world(4);
        let (mut driver, store) = evicted(&world);
        let waiter = driver.waiter();
        driver.log.delete_records(3, waiter, driver.io.now()).unwrap();
        driver.save_start().unwrap();
        driver.checkpoint().unwrap();
        if is_clean {
            driver.stop().unwrap();
        }
        world.power_cut();
        let mut driver = Driver::start(&world, config()).unwrap();
        assert_eq!(starts(&driver), (3, 10));
        assert_complete(&mut driver, &store);
    }
}

#[test]
fn retention_needs_no_store_and_expired_segments_are_not_offered() {
    let world = world(5);
    let (mut driver, store) = evicted(&world);
    fill(&mut driver, 5);
    world.advance(Micros::from_ms(2000));
    fill(&mut driver, 3);
    driver.log.set_config(LogConfig {
        retention_ms: 1000,
        is_retention_built_in: false,
        ..config()
    });
    pass(&mut driver).unwrap();
    assert_eq!((starts(&driver), logs(&world)), ((16, 16), vec![16, 18]));
    let offered: Vec<i64> = driver.log.to_copy().sealed.iter().map(|one| one.base).collect();
    assert_eq!(offered, [16]);
    let mut driver = crash(driver, config());
    assert_eq!(starts(&driver), (16, 16), "the saved manifest brings nothing back");
    assert_complete(&mut driver, &store);
}

#[test]
fn a_segment_in_both_tiers_counts_once_towards_the_size_limit() {
    let world = world(6);
    let (mut driver, mut store) = evicted(&world);
    let record = driver.log.size_bytes() as i64;
    let tiering = TieringConfig { local_retention_bytes: -1, ..config().tiering };
    fill(&mut driver, 6);
    driver.log.set_config(LogConfig { tiering, retention_bytes: 13 * record, ..config() });
    commit(&mut driver, &mut store).unwrap();
    assert_eq!(starts(&driver), (4, 10), "13 of 17 records stay");
    commit(&mut driver, &mut store).unwrap();
    assert_eq!(store.committed.as_ref().unwrap().segments.len(), 6, "state, not history");
    assert_complete(&mut driver, &store);
}

#[test]
fn a_power_cut_at_any_step_leaves_no_hole() {
    for steps in 0.. {
        let world = world(steps);
        let (mut driver, mut store) = evicted(&world);
        fill(&mut driver, 4);
        let record = driver.log.size_bytes() as i64 / 5;
        world.cut_after(steps);
        // Retention passes the evicted segments and an uncopied one. Then another one is evicted.
        driver.log.set_config(LogConfig { retention_bytes: 3 * record, ..config() });
        let done = pass(&mut driver).and_then(|()| commit(&mut driver, &mut store));
        let mut driver = crash(driver, config());
        assert!([0, 12].contains(&starts(&driver).0), "after {steps} steps");
        assert_eq!(driver.log.high_watermark(), offset(15));
        assert_complete(&mut driver, &store);
        if done.is_ok() {
            return assert_eq!(starts(&driver), (12, 14));
        }
    }
}

/// The uploader drops the copies of segments that the log does not offer.
#[test]
fn a_segment_that_was_offered_is_offered_after_every_crash() {
    for steps in 0..40 {
        let world = world(steps);
        let mut driver = Driver::fresh(&world, config());
        fill(&mut driver, 6);
        world.cut_after(steps);
        driver.log.roll(driver.io.wall_ms()).unwrap();
        _ = driver.rest();
        let before = driver.log.to_copy().sealed;
        let after = crash(driver, config()).log.to_copy();
        assert!(after.sealed.starts_with(&before), "after {steps} steps: {after:?}");
        assert!(after.is_swapping, "their indexes are not written yet");
    }
}

#[test]
fn nothing_is_evicted_without_proof_of_ownership() {
    let world = world(7);
    let tiering = TieringConfig { local_retention_bytes: -1, ..config().tiering };
    let mut driver = Driver::fresh(&world, LogConfig { tiering, ..config() });
    let mut store = ModelStore::default();
    fill(&mut driver, 3);
    commit(&mut driver, &mut store).unwrap();
    let mut driver = crash(driver, config());
    driver.rest().unwrap();
    pass(&mut driver).unwrap();
    assert_eq!(logs(&world), [0, 2], "this process has committed nothing");
    driver.log.refuse_appends(Some(AppendRefusal::Fenced));
    commit(&mut driver, &mut store).unwrap();
    assert_eq!(logs(&world), [0, 2], "it is fenced");
    let one = batch(&[b"x"], Codec::None, 0);
    assert_eq!(driver.append(&one, AckLevel::None).unwrap_err(), AppendError::Fenced);
    driver.log.refuse_appends(None);
    pass(&mut driver).unwrap();
    assert_eq!(logs(&world), [2]);
}

#[test]
fn only_an_explicit_request_gives_up_evicted_records() {
    let world = world(8);
    let (mut driver, mut store) = evicted(&world);
    driver.log.set_config(in_mode(TieringMode::Keep));
    fill(&mut driver, 2);
    commit(&mut driver, &mut store).unwrap();
    assert_eq!((starts(&driver), logs(&world)), ((0, 10), vec![10, 12]));
    assert_complete(&mut driver, &store);
    driver.log.set_config(in_mode(TieringMode::Delete));
    assert_eq!(starts(&driver), (10, 10));
}

/// The uploader deletes the objects for a setting that is already taken back.
#[test]
fn switching_off_and_on_again_evicts_nothing_by_the_old_copies() {
    let world = world(9);
    let tiering = TieringConfig { local_retention_bytes: -1, ..config().tiering };
    let mut driver = Driver::fresh(&world, LogConfig { tiering, ..config() });
    let mut store = ModelStore::default();
    fill(&mut driver, 5);
    commit(&mut driver, &mut store).unwrap();
    driver.log.set_config(in_mode(TieringMode::Delete));
    store.commit(&world, &log_dir(), &driver.log.to_copy());
    driver.log.set_config(config());
    pass(&mut driver).unwrap();
    store.delete_dropped();
    assert_eq!(starts(&driver), (0, 0));
    assert_complete(&mut driver, &store);
}

#[test]
fn compaction_and_eviction_exclude_each_other() {
    let world = world(10);
    let (mut driver, mut store) = evicted(&world);
    driver.log.set_config(LogConfig { compacted: true, ..config() });
    fill(&mut driver, 4);
    commit(&mut driver, &mut store).unwrap();
    assert_eq!(logs(&world), [10, 12, 14], "copied, but not evicted");
    assert!(driver.log.closed_segments().is_unsound, "older values are out of its reach");
    let waiter = driver.waiter();
    driver.log.delete_records(10, waiter, driver.io.now()).unwrap();
    assert!(!driver.log.closed_segments().is_unsound);
}

#[test]
fn a_transaction_index_stays_until_its_evicted_segment_expires() {
    let world = world(11);
    Driver::fresh(&world, config()).stop().unwrap();
    world.write_file_durably(log_dir().join(file_name(0, FileKind::Log)), log_with_transactions());
    let (mut driver, mut store) = (Driver::start(&world, config()).unwrap(), ModelStore::default());
    fill(&mut driver, 1);
    commit(&mut driver, &mut store).unwrap();
    let has_index = || world.list(log_dir()).contains(&file_name(0, FileKind::TxnIndex));
    assert!(logs(&world) == [8] && has_index());
    let mut driver = crash(driver, LogConfig { retention_bytes: 1, ..config() });
    assert!(has_index(), "it is no orphan");
    assert_eq!(driver.log.last_stable(), offset(5), "the open transaction is remembered");
    pass(&mut driver).unwrap();
    assert!(starts(&driver) == (8, 8) && !has_index());
}

#[test]
fn a_damaged_manifest_is_an_error_and_not_a_later_log_start() {
    let (world, path) = (world(12), log_dir().join(SAVED_MANIFEST_FILE));
    evicted(&world).0.stop().unwrap();
    let mut bytes = world.read_file(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    world.write_file_durably(&path, bytes);
    let error = Driver::start(&world, config()).err().unwrap();
    assert!(matches!(&error, OpenError::Manifest { path: named, .. } if *named == path), "{error}");
}

#[test]
fn a_log_never_reuses_the_offsets_of_copied_segments() {
    let world = world(13);
    let tiering = TieringConfig { local_retention_bytes: -1, ..config().tiering };
    let mut driver = Driver::fresh(&world, LogConfig { tiering, ..config() });
    let mut store = ModelStore::default();
    fill(&mut driver, 5);
    commit(&mut driver, &mut store).unwrap();
    [2, 4].iter().for_each(|base| remove(&mut driver, &file_name(*base, FileKind::Log)));
    let error = Driver::start(&world, config()).err().unwrap();
    assert!(matches!(error, OpenError::BehindRemote { .. }), "{error}");
    remove(&mut driver, &file_name(0, FileKind::Log));
    let mut driver = crash(driver, config());
    fill(&mut driver, 1);
    assert_eq!((starts(&driver), driver.log.high_watermark()), ((0, 4), offset(5)));
    assert_complete(&mut driver, &store);
}

#[test]
fn the_lag_grows_without_the_uploader_and_the_tail_is_durable() {
    let world = world(14);
    let mut driver = Driver::fresh(&world, LogConfig { flush: FlushPolicy::Os, ..config() });
    assert_eq!(driver.log.to_copy().uncopied_since, None);
    fill(&mut driver, 2);
    world.advance(Micros::from_ms(5000));
    let second = driver.io.now();
    driver.append_acked(&batch(&[&[7; 50]], Codec::None, 0), AckLevel::Written).unwrap();
    driver.rest().unwrap();
    let state = driver.log.to_copy();
    assert_eq!((state.tail.end, state.tail.bytes, state.staged_end), (2, 0, 3));
    assert!(second.since(state.uncopied_since.unwrap()) >= Micros::from_ms(5000));
    commit(&mut driver, &mut ModelStore::default()).unwrap();
    assert!(driver.log.to_copy().uncopied_since.unwrap() >= second);
}
