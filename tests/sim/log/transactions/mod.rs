//! Transactions in one log: grants, markers, the last stable offset and aborted transactions.

mod golden;
mod guesses;
mod model;

use ringlog_engine::format::batch::{Codec, RECORDS, assign, scan};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::txn_index::{self, AbortedTxn};
use ringlog_engine::io::Errno;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{
    AppendError, Located, LogAck, LogConfig, LookupStep, Marker, OffsetLookup, OpenParams,
    PartitionState, View,
};
use ringlog_wire::types::{AckLevel, Micros};

use crate::support::history::{Content, Entry, History, without_aborted};
use crate::support::{Driver, Stopped, log_dir, offset, params, world};

fn config(policy: &str) -> LogConfig {
    LogConfig { flush: policy.parse().unwrap(), ..LogConfig::default() }
}

fn fresh(config: LogConfig) -> (World, Driver) {
    let world = world(1);
    let driver = Driver::fresh(&world, config);
    (world, driver)
}

/// A batch with one record. It is transactional unless `producer` is -1.
fn record(producer: i64, epoch: i16, sequence: i32) -> Vec<u8> {
    let content = Content::Data { id: 0, sequence, records: 1, transactional: producer >= 0 };
    Entry { base: 0, producer, epoch, content }.bytes()
}

fn begin(driver: &mut Driver, producer: i64, epoch: i16) {
    driver.log.grant(producer, epoch);
    driver.append(&record(producer, epoch, 0), AckLevel::Policy).unwrap();
}

fn end(driver: &mut Driver, producer_id: i64, epoch: i16, commit: bool) {
    driver.append_marker(Marker { producer_id, epoch, commit }).unwrap();
}

/// All that a `read_committed` consumer gets.
fn committed(driver: &mut Driver, bytes_max: u32) -> Result<Vec<Entry>, Stopped> {
    let (mut got, mut at) = (Vec::new(), driver.log.log_start().get());
    while at < driver.log.last_stable().get() {
        let (bytes, aborted) = driver.fetch_committed(offset(at), bytes_max)?;
        let fetched = Entry::decode_all(&bytes);
        // A failed flush may lose records that were visible before they were durable.
        let is_poisoned = matches!(driver.log.state(), PartitionState::Poisoned { .. });
        if is_poisoned && at >= driver.log.durable_end().get() {
            return Err(Stopped);
        }
        assert!(!fetched.is_empty(), "a consumer is stuck at offset {at}");
        at = History(&fetched).end();
        assert!(at <= driver.log.last_stable().get(), "a consumer has read unstable records");
        let aborted: Vec<_> =
            aborted.iter().map(|txn| (txn.producer_id, txn.first_offset)).collect();
        got.extend(without_aborted(&fetched, &aborted));
    }
    Ok(got)
}

fn committed_offsets(driver: &mut Driver) -> Vec<i64> {
    committed(driver, 1 << 20).unwrap().iter().map(|entry| entry.base).collect()
}

/// The entries of all `.txnindex` files.
fn stored_aborts(world: &World) -> Vec<AbortedTxn> {
    let names = world.list(log_dir()).into_iter().filter(|name| name.ends_with(".txnindex"));
    let bytes: Vec<u8> =
        names.flat_map(|name| world.read_file(log_dir().join(name)).unwrap()).collect();
    txn_index::entries(&bytes).map(Result::unwrap).collect()
}

#[test]
fn the_abort_entry_exists_before_the_last_stable_offset_moves() {
    for policy in ["group", "os"] {
        let (world, mut driver) = fresh(config(policy));
        begin(&mut driver, 7, 0);
        driver.append_acked(&record(-1, -1, -1), AckLevel::Durable).unwrap();
        end(&mut driver, 7, 1, false);
        while driver.log.high_watermark() < offset(3) {
            assert_eq!(driver.log.last_stable(), offset(0), "the marker may still be rolled back");
            driver.tick().unwrap();
        }
        assert_eq!(stored_aborts(&world), [], "the entry needs no file");
        assert_eq!(committed_offsets(&mut driver), [1]);
    }
}

#[test]
fn a_marker_that_is_rolled_back_leaves_its_transaction_open() {
    let (world, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    driver.rest().unwrap();
    let before = driver.log.producers();
    world.faults(|faults| faults.fail_write(".log", 1, Errno::ENOSPC));
    end(&mut driver, 7, 1, false);
    driver.rest().unwrap();
    assert!(driver.acks.last().unwrap().result.is_err());
    assert_eq!((driver.log.producers(), driver.log.last_stable()), (before, offset(0)));
    world.advance(Micros::from_ms(1000));
    driver.rest().unwrap();
    end(&mut driver, 7, 1, true);
    driver.rest().unwrap();
    assert_eq!(committed_offsets(&mut driver), [0]);
    driver.stop().unwrap();
    assert_eq!(stored_aborts(&world), []);
}

/// With so many deep pipelines, some producers' windows forget the first of their staged batches.
#[test]
fn a_rollback_leaves_no_transaction_open_however_many_batches_were_in_flight() {
    let (world, mut driver) = fresh(config("group"));
    world.faults(|faults| faults.fail_write(".log", 1, Errno::ENOSPC));
    for producer in 0..40 {
        driver.log.grant(producer, 0);
        for sequence in 0..8 {
            driver.append(&record(producer, 0, sequence), AckLevel::Policy).unwrap();
        }
    }
    driver.rest().unwrap();
    assert_eq!(driver.log.staged_end(), offset(0));
    world.advance(Micros::from_ms(1000));
    driver.rest().unwrap();
    (0..40).for_each(|producer| end(&mut driver, producer, 1, false));
    driver.rest().unwrap();
    assert_eq!((driver.log.last_stable(), driver.log.high_watermark()), (offset(40), offset(40)));
}

#[test]
fn a_late_batch_cannot_begin_a_transaction_after_its_marker() {
    let (_, mut driver) = fresh(config("group"));
    driver.log.grant(7, 0);
    end(&mut driver, 7, 0, false);
    let late = driver.append(&record(7, 0, 0), AckLevel::Policy);
    assert_eq!(late, Err(AppendError::Transaction { producer_id: 7, open: false }));
    assert_eq!(driver.log.open_transactions().count(), 0);
}

#[test]
fn a_batch_cannot_overtake_one_that_lacked_a_grant() {
    let (_, mut driver) = fresh(config("group"));
    driver.append(&record(-1, -1, -1), AckLevel::Policy).unwrap();
    assert!(driver.append(&record(7, 0, 0), AckLevel::Policy).is_err());
    driver.log.grant(7, 0);
    let second = driver.append(&record(7, 0, 1), AckLevel::Policy);
    assert!(matches!(second, Err(AppendError::OutOfOrder { next: 0, .. })), "{second:?}");
    driver.append(&record(7, 0, 0), AckLevel::Policy).unwrap();
}

#[test]
fn a_partition_takes_a_marker_without_an_open_transaction() {
    let (world, mut driver) = fresh(LogConfig { max_message_bytes: 77, ..config("os") });
    begin(&mut driver, 7, 0);
    for (producer, commit) in [(7, true), (7, true), (8, true), (9, false)] {
        end(&mut driver, producer, 1, commit);
    }
    driver.rest().unwrap();
    let durable = |ack: &&LogAck| ack.result.is_ok() && ack.level == AckLevel::Durable;
    assert_eq!(driver.acks.iter().filter(durable).count(), 5);
    assert_eq!(committed_offsets(&mut driver), [0]);
    driver.stop().unwrap();
    assert_eq!(stored_aborts(&world), []);
}

#[test]
fn only_the_marker_of_an_unknown_producer_can_be_skipped() {
    let (_, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    driver.log.grant(8, 0);
    let marker = |producer_id| Marker { producer_id, epoch: 1, commit: false };
    assert!(!driver.log.skip_marker(marker(7)) && driver.log.skip_marker(marker(8)));
    assert_eq!(driver.log.needs_grant(&record(8, 0, 0)), Some((8, 0)));
    assert_eq!(driver.log.producers_known(), 1);
}

/// The batch of a failed write may be on the disk, and then the next start finds its transaction.
#[test]
fn a_poisoned_log_skips_no_marker() {
    let (world, mut driver) = fresh(config("group"));
    world.faults(|faults| faults.fail_write(".log", 1, Errno::EIO));
    begin(&mut driver, 7, 0);
    driver.rest().unwrap();
    assert!(matches!(driver.log.state(), PartitionState::Poisoned { .. }));
    assert!(!driver.log.skip_marker(Marker { producer_id: 7, epoch: 1, commit: false }));
}

#[test]
fn markers_exceed_the_limit_of_a_full_buffer_pool_by_a_bounded_amount() {
    let (_, mut driver) = fresh(config("group"));
    let _held: Vec<_> =
        std::iter::from_fn(|| driver.pool.window(1 << 20).or_else(|| driver.pool.window(1)))
            .collect();
    let marker = Marker { producer_id: 7, epoch: 0, commit: true };
    let taken = (0..2000).take_while(|_| driver.append_marker(marker).is_ok()).count();
    assert!((100..2000).contains(&taken), "{taken}");
    assert_eq!(driver.append_marker(marker), Err(AppendError::Backpressure));
    driver.rest().unwrap();
    driver.append_marker(marker).unwrap();
}

#[test]
fn a_marker_counts_as_activity_and_an_open_transaction_prevents_expiry() {
    let config = LogConfig {
        producer_expiration_ms: 10_000,
        producer_check_interval_ms: 100,
        ..config("os")
    };
    let (world, mut driver) = fresh(config.clone());
    let known_after = |driver: &mut Driver, ms| {
        driver.rest().unwrap();
        world.advance(Micros::from_ms(ms));
        driver.rest().unwrap();
        driver.log.producers_known()
    };
    begin(&mut driver, 7, 0);
    assert_eq!(known_after(&mut driver, 60_000), 1);
    end(&mut driver, 7, 1, true);
    assert_eq!(known_after(&mut driver, 6_000), 1);
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, config).unwrap();
    assert_eq!(known_after(&mut driver, 1_000), 1);
    assert_eq!(known_after(&mut driver, 10_000), 0);
}

#[test]
fn a_producer_outlives_a_marker_that_may_be_rolled_back() {
    let config =
        LogConfig { producer_expiration_ms: 1, producer_check_interval_ms: 1, ..config("group") };
    let (world, mut driver) = fresh(config);
    begin(&mut driver, 7, 0);
    driver.rest().unwrap();
    world.faults(|faults| faults.fail_write(".log", 1, Errno::ENOSPC));
    end(&mut driver, 7, 1, false);
    world.advance(Micros::from_ms(10));
    driver.rest().unwrap();
    assert_eq!(driver.log.open_transactions().map(|one| one.producer_id).collect::<Vec<_>>(), [7]);
}

#[test]
fn markers_repeat_the_coordinator_epoch_that_a_broker_has_left() {
    let (world, driver) = fresh(config("group"));
    drop(driver);
    world.kill();
    let mut bytes = Marker { producer_id: 7, epoch: 0, commit: true }.encode(42, world.wall_ms());
    assign(&mut bytes, 0, 0).unwrap();
    world.write_file_durably(log_dir().join(file_name(0, FileKind::Log)), bytes);
    let mut driver = Driver::start(&world, config("group")).unwrap();
    end(&mut driver, 7, 1, false);
    end(&mut driver, 8, 1, false);
    driver.rest().unwrap();
    let bytes = driver.fetch(offset(0), 1000).unwrap();
    let epochs =
        scan(&bytes).map(|batch| Marker::decode(&batch.header, batch.payload()).unwrap().1);
    assert_eq!(epochs.collect::<Vec<_>>(), [42, 42, 0]);
}

/// After a restart, the log knows the first offsets of open transactions, but not their positions.
#[test]
fn a_read_stops_at_a_last_stable_offset_that_has_moved_during_its_lookup() {
    let (world, mut driver) = fresh(config("group"));
    driver.append(&record(-1, -1, -1), AckLevel::Policy).unwrap();
    begin(&mut driver, 7, 0);
    begin(&mut driver, 8, 0);
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, config("group")).unwrap();
    assert_eq!(committed_offsets(&mut driver), [0]);
    let mut lookup = OffsetLookup::new(offset(0), 1000, true).with_view(View::Committed);
    let mut step = lookup.step(&mut driver.log, None);
    assert!(matches!(step, LookupStep::Read { .. }));
    end(&mut driver, 7, 0, true);
    driver.rest().unwrap();
    while let LookupStep::Read { file, pos, max } = step {
        let bytes = driver.read(file, pos, max).unwrap();
        step = lookup.step(&mut driver.log, Some(&bytes));
    }
    let LookupStep::Ready(Located::Range(range)) = step else { panic!("{step:?}") };
    assert_eq!(range.len, 2 * record(7, 0, 0).len() as u64);
}

#[test]
fn a_deletion_during_a_lookup_reveals_no_open_transaction() {
    let (world, mut driver) = fresh(config("group"));
    driver.append(&record(-1, -1, -1), AckLevel::Policy).unwrap();
    begin(&mut driver, 7, 0);
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, config("group")).unwrap();
    assert_eq!(committed_offsets(&mut driver), [0]);
    let mut lookup = OffsetLookup::new(offset(0), 1000, true).with_view(View::Committed);
    let LookupStep::Read { file, pos, max } = lookup.step(&mut driver.log, None) else { panic!() };
    let (bytes, waiter, now) = (driver.read(file, pos, max).unwrap(), driver.waiter(), world.now());
    driver.log.delete_records(2, waiter, now).unwrap();
    let start = driver.log.start_to_save(now);
    driver.log.start_saved(start, now);
    let step = lookup.step(&mut driver.log, Some(&bytes));
    assert!(matches!(step, LookupStep::Ready(Located::OutOfRange { .. })), "{step:?}");
}

#[test]
fn a_segment_rolls_before_it_holds_too_many_aborted_transactions() {
    const ABORTED_MAX: i64 = 65_536;
    let (world, driver) = fresh(config("os"));
    driver.stop().unwrap();
    // The index of a cleanly closed segment is trusted, which saves the test the appends.
    let entry = |last_offset| AbortedTxn {
        producer_id: 1,
        first_offset: 0,
        last_offset,
        last_stable_offset: 0,
    };
    let mut driver = Driver::start(&world, config("os")).unwrap();
    let content = Content::Data {
        id: 0,
        sequence: -1,
        records: ABORTED_MAX as i32 / 2,
        transactional: false,
    };
    let half = Entry { base: 0, producer: -1, epoch: -1, content }.bytes();
    driver.append(&half.repeat(2), AckLevel::Policy).unwrap();
    driver.stop().unwrap();
    let rows: Vec<u8> = (1..ABORTED_MAX).flat_map(|last| entry(last).encode()).collect();
    world.write_file_durably(log_dir().join(file_name(0, FileKind::TxnIndex)), rows.clone());
    let mut driver = Driver::start(&world, config("os")).unwrap();
    assert!(driver.log.index_bytes() >= rows.len(), "the entries count as index memory");
    for (producer, segments) in [(7, 1), (8, 2)] {
        begin(&mut driver, producer, 0);
        end(&mut driver, producer, 0, false);
        assert_eq!(driver.log.segment_count(), segments);
    }
    driver.rest().unwrap();
    assert!(driver.log.index_bytes() < 1000, "sealing frees the entries");
}

#[test]
fn damage_in_an_unsealed_segment_does_not_turn_aborted_records_into_committed_ones() {
    let (world, mut driver) = fresh(config("group"));
    driver.append(&record(-1, -1, -1), AckLevel::Policy).unwrap();
    begin(&mut driver, 7, 0);
    end(&mut driver, 7, 0, false);
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, config("group")).unwrap();
    begin(&mut driver, 8, 0);
    end(&mut driver, 8, 0, false);
    driver.rest().unwrap();
    driver.checkpoint().unwrap();
    drop(driver);
    world.kill();
    assert_eq!(stored_aborts(&world).len(), 1, "the file lacks the second entry");
    let path = log_dir().join(file_name(0, FileKind::Log));
    let mut bytes = world.read_file(&path).unwrap();
    bytes[RECORDS + 8] ^= 1;
    world.write_file_durably(&path, bytes);
    let mut driver = Driver::start(&world, config("group")).unwrap();
    assert_eq!(driver.log.damage().0, 1);
    let listed = driver.aborted(offset(0)).unwrap().unwrap().transactions;
    assert_eq!(listed.iter().map(|txn| txn.first_offset).collect::<Vec<_>>(), [1, 3]);
}

#[test]
fn a_repeated_marker_leaves_the_grant_of_a_later_epoch() {
    let (_, mut driver) = fresh(config("group"));
    driver.log.grant(7, 1);
    end(&mut driver, 7, 0, true);
    assert_eq!(driver.log.needs_grant(&record(7, 1, 0)), None);
}

#[test]
fn retention_takes_the_start_of_an_open_transaction_and_the_rest_awaits_its_marker() {
    let unlimited = LogConfig { retention_ms: -1, ..config("group") };
    let by_age = LogConfig { retention_ms: 60_000, ..unlimited.clone() };
    let retention_bytes = 2 * record(7, 0, 0).len() as i64;
    let by_size = LogConfig { retention_bytes, ..unlimited.clone() };
    let outcomes = [(true, false), (true, true), (false, false), (false, true)];
    for limited in [by_age, by_size] {
        for (commit, restarts) in outcomes {
            let (world, mut driver) = fresh(unlimited.clone());
            begin(&mut driver, 7, 0);
            driver.log.roll(world.wall_ms()).unwrap();
            driver.rest().unwrap();
            world.advance(Micros::from_ms(120_000));
            for batch in [record(7, 0, 1), record(-1, -1, -1)] {
                driver.append_acked(&batch, AckLevel::Durable).unwrap();
            }
            driver.log.set_config(limited.clone());
            driver.log.retain(world.wall_ms());
            driver.rest().unwrap();
            if restarts {
                drop(driver);
                world.kill();
                driver = Driver::start(&world, unlimited.clone()).unwrap();
            }
            assert_eq!((driver.log.log_start(), driver.log.last_stable()), (offset(1), offset(1)));
            assert!(driver.fetch_committed(offset(1), 1000).unwrap().0.is_empty());
            end(&mut driver, 7, 1, commit);
            driver.rest().unwrap();
            assert_eq!(committed_offsets(&mut driver), if commit { &[1, 2][..] } else { &[2] });
        }
    }
}

#[test]
fn a_producer_continues_if_a_lost_snapshot_leaves_only_its_marker() {
    let (world, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    driver.log.roll(world.wall_ms()).unwrap();
    end(&mut driver, 7, 0, true);
    driver.rest().unwrap();
    drop(driver);
    world.kill();
    let mut io = world.engine();
    for (base, kind) in [(0, FileKind::Log), (1, FileKind::Snapshot)] {
        let path = log_dir().join(file_name(base, kind));
        BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(&path).unwrap();
    }
    let mut driver = Driver::open_with(&world, io, params(config("group"))).unwrap();
    driver.log.grant(7, 0);
    driver.append(&record(7, 0, 1), AckLevel::Durable).expect("the producer's next batch");
}

/// The first segment may be in a bucket, where its aborted record must stay hidden.
#[test]
fn a_lost_snapshot_does_not_cost_the_abort_of_a_transaction_in_an_absent_segment() {
    let (world, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    driver.log.roll(world.wall_ms()).unwrap();
    end(&mut driver, 7, 0, false);
    driver.log.roll(world.wall_ms()).unwrap();
    driver.rest().unwrap();
    drop(driver);
    world.kill();
    let (mut io, before) = (world.engine(), stored_aborts(&world));
    let names = [file_name(0, FileKind::Log), file_name(1, FileKind::Snapshot)];
    for name in names.iter().map(String::as_str).chain([txn_index::CHECKSUMS_FILE]) {
        BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(&log_dir().join(name)).unwrap();
    }
    Driver::open_with(&world, io, params(config("group"))).unwrap().rest().unwrap();
    assert_eq!((before.len(), stored_aborts(&world)), (1, before));
}

#[test]
fn a_transaction_whose_marker_was_deleted_does_not_hang_after_a_crash() {
    let (world, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    begin(&mut driver, 8, 0);
    driver.log.roll(world.wall_ms()).unwrap();
    end(&mut driver, 7, 1, true);
    driver.log.roll(world.wall_ms()).unwrap();
    for batch in [record(-1, -1, -1), record(8, 0, 1)] {
        driver.append_acked(&batch, AckLevel::Durable).unwrap();
    }
    driver.rest().unwrap();
    drop(driver);
    world.kill();
    // The log start was moved before the second roll's snapshot was written.
    let mut io = world.engine();
    let newest = log_dir().join(file_name(3, FileKind::Snapshot));
    BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(&newest).unwrap();
    let params = OpenParams { log_start: Some(offset(3)), ..params(config("group")) };
    let mut driver = Driver::open_with(&world, io, params).unwrap();
    assert_eq!(committed_offsets(&mut driver), [3], "only producer 8's transaction is open");
    end(&mut driver, 8, 1, false);
    driver.rest().unwrap();
    assert_eq!((driver.log.last_stable(), committed_offsets(&mut driver)), (offset(6), vec![3]));
}

/// No recovery point covers the marker, so other invalid bytes there would be a torn tail.
#[test]
fn a_flipped_bit_in_the_last_marker_before_a_crash_leaves_its_transaction_undecided() {
    for byte in [1, 11, 16, 20, 22, 50, 69] {
        let (world, mut driver) = fresh(config("group"));
        begin(&mut driver, 7, 0);
        end(&mut driver, 7, 0, false);
        driver.rest().unwrap();
        world.kill();
        let (path, pos) = (log_dir().join(format!("{:020}.log", 0)), record(7, 0, 0).len() + byte);
        assert!(world.flip(&path, pos as u64, 2));
        let mut driver = Driver::start(&world, config("group")).unwrap();
        begin(&mut driver, 7, 1);
        end(&mut driver, 7, 1, true);
        driver.rest().unwrap();
        assert_eq!((driver.log.last_stable(), driver.log.damage().0), (offset(0), 1), "{byte}");
    }
}

#[test]
fn a_damaged_record_of_a_markers_size_does_not_hide_the_outcome_of_a_transaction() {
    let (world, mut driver) = fresh(config("group"));
    begin(&mut driver, 7, 0);
    let plain = crate::support::batch(&[b"amount=100"], Codec::None, 1);
    assert_eq!(plain.len(), ringlog_engine::format::marker::MARKER_LEN);
    driver.append(&plain, AckLevel::Durable).unwrap();
    end(&mut driver, 7, 0, true);
    driver.rest().unwrap();
    driver.checkpoint().unwrap();
    world.kill();
    let (path, pos) = (log_dir().join(format!("{:020}.log", 0)), record(7, 0, 0).len() + 75);
    assert!(world.flip(&path, pos as u64, 1));
    let driver = Driver::start(&world, config("group")).unwrap();
    assert_eq!((driver.log.last_stable(), driver.log.damage().0), (offset(3), 1));
}
