//! A drive whose bandwidth is the limit gets each byte once, and its appends go before other work.

use std::cell::Cell;
use std::rc::Rc;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::background::{PassProgress, Work};
use ringlog_engine::io::drive_budget::{BackgroundTurn, DriveBudget, QUANTUM_BYTES, Transfer};
use ringlog_engine::io::send_path::SendPath;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::io::{Op, WriteHow};
use ringlog_engine::messages::ToShard;
use ringlog_engine::shard::JournalConfig;
use ringlog_wire::protocol::offsets::DeleteRecordsRequest;
use ringlog_wire::types::{AckLevel, Micros, Offset};

use super::harness::{Setup, SimShard, partition_dir};
use super::offloaded::timed_batch;
use super::{SEED, ask, lens, part};

#[test]
fn gathered_appends_are_written_once_and_outlast_a_power_cut() {
    for direct in [false, true] {
        // A short pipeline must not split the appends into many commits.
        let journal = Some(JournalConfig::default());
        let setup = Setup { journal, partitions: 8, in_flight_max: 4, ..Setup::default() };
        let setup = setup.log(|log| log.direct = direct);
        let mut server = SimShard::create(SEED, &setup);
        let (mut wire, records) = (server.connect(), timed_batch(4, Codec::None));
        server.meter.overrule(true);
        for _ in 0..5 {
            let handles = server.handles.repeat(3);
            handles.iter().for_each(|it| _ = wire.produce(*it, AckLevel::Policy, &records));
            handles.iter().for_each(|_| assert!(server.response(&mut wire).header.is_ok()));
        }
        let counters = server.counters();
        assert_eq!((counters.journal_bytes, counters.zero_fill_bytes), (0, 0));
        assert_eq!(counters.appends_gathered, 5 * 3 * 8);
        assert!(counters.flushes <= 2 * 5 * 8, "{} flushes", counters.flushes);
        server.world.power_cut();
        let mut server = SimShard::serve(server.world.clone(), &setup, false);
        let mut wire = server.connect();
        let parts = Vec::from_iter(server.handles.iter().map(|it| part(*it, 0, 1 << 20)));
        let response = server.call(&mut wire, &ask(&parts, 8 << 20, 1, 0));
        assert_eq!(lens(&response), [5 * 3 * records.len(); 8]);
    }
}

/// Runs commits of 4 MiB, each for 100 ms and without a pause, beside `work`. One in `backlog_part`
/// of their bytes adds to its backlog. Returns its percentage of the appended bytes.
fn share_beside_a_flood(work: Work, backlog_part: u64) -> u64 {
    let (budget, mut turn) = (DriveBudget::new(QUANTUM_BYTES), BackgroundTurn::default());
    let (transfer, mut transfers) = (Transfer { work, bytes: QUANTUM_BYTES, fits_window: true }, 0);
    for began in (0..100).map(|commit| Micros::from_ms(100 * commit)) {
        assert!(budget.begin_timing(began));
        budget.count_appended(4 << 20);
        budget.count_backlog(work, (4 << 20) / backlog_part);
        while budget.admit_background(&mut turn, transfer, began.plus(Micros::from_ms(50))) {
            let now = began.plus(Micros::from_ms(50));
            assert!(budget.admit_background(&mut turn, transfer, now), "a fetch asks twice");
            (turn, transfers) = (BackgroundTurn::default(), transfers + 1);
            assert!(transfers < 100_000, "it does not give way");
        }
        budget.end_timing(began.plus(Micros::from_ms(100)), true);
    }
    transfers * QUANTUM_BYTES / (4 << 20)
}

#[test]
fn background_work_gives_way_to_a_flood_but_outruns_its_own_backlog() {
    for work in [Work::Fetch, Work::Compaction, Work::Upload] {
        assert!((20..30).contains(&share_beside_a_flood(work, u64::MAX)), "{work:?}");
    }
    assert!(share_beside_a_flood(Work::Compaction, 1) > 300);
    assert!(share_beside_a_flood(Work::Upload, 1) > 200);
}

#[test]
fn records_that_leave_the_cache_in_a_response_are_loaded_and_checked_before_their_send() {
    let paths = [SendPath::Send, SendPath::Sendfile, SendPath::RingSplice];
    for (path, case) in paths.into_iter().flat_map(|path| (0..4).map(move |case| (path, case))) {
        let (is_damaged, is_deleted) = (case % 2 == 1, case >= 2);
        let records = timed_batch(700, Codec::None);
        let setup = Setup { fetch_path: Some(path), ..Setup::default() };
        let setup = setup.log(|log| log.segment_bytes = 4 * records.len() as u64);
        let mut server = SimShard::create(SEED, &setup);
        let (handle, mut wire) = (server.handles[0], server.connect());
        (0..5).for_each(|_| _ = server.produce(&mut wire, handle, &records));
        wire.send(&ask(&[part(handle, 0, 4 << 20)], 4 << 20, 1, 0));
        server.run_us(50_000);
        server.world.faults(|faults| faults.is_resident = false);
        let file = partition_dir(0).join(format!("{:020}.log", 0));
        assert!(!is_damaged || server.world.flip(&file, 4 * records.len() as u64 - 9, 1));
        if is_deleted {
            let before = 4 * 700;
            let mut admin = server.connect();
            admin.send(&DeleteRecordsRequest { handle, before });
            server.run_us(1_000);
            server.mail.send(ToShard::StartSaved(handle, Offset::new(before)));
            server.world.advance(Micros::from_ms(300_000));
            server.run_us(10_000);
            assert_eq!(server.counters().segments_deleted, 1);
        }
        let loads = Rc::new(Cell::new(0));
        let seen = Rc::clone(&loads);
        let count =
            move |op: &Op| seen.set(seen.get() + u32::from(matches!(op, Op::ReadAhead { .. })));
        server.world.observe_ops(count);
        let response = (0..5_000).find_map(|_| {
            server.run_us(100);
            wire.poll()
        });
        assert!(loads.get() > 0, "{path:?} {case}");
        let expected = (!is_damaged).then(|| vec![4 * records.len()]);
        assert_eq!(response.map(|it| lens(&it)), expected, "{path:?} {case}");
    }
}

#[test]
fn a_commit_in_place_never_waits_for_an_append_whose_turn_comes_after_it() {
    let journal = Some(JournalConfig::default());
    let setup = Setup { journal, partitions: 3, ..Setup::default() }.log(|log| log.direct = true);
    let mut server = SimShard::create(SEED, &setup);
    server.meter.overrule(true);
    let (mut wire, records) = (server.connect(), timed_batch(600, Codec::None));
    // A log learns its route when it is planned.
    for handle in server.handles.clone() {
        server.produce(&mut wire, handle, &timed_batch(1, Codec::None));
    }
    // The large appends all arrive during this commit, and so share the next one.
    server
        .world
        .faults(|faults| faults.plan(On::Fdatasync, "t-0/", 1, FaultEffect::DelayUs(60_000)));
    wire.produce(server.handles[0], AckLevel::Policy, &timed_batch(1, Codec::None));
    server.run_us(2_000);
    let began = server.world.now();
    server.budget.note_small_append(began);
    server.handles.iter().for_each(|it| _ = wire.produce(*it, AckLevel::Policy, &records));
    (0..4).for_each(|_| assert!(server.response(&mut wire).header.is_ok()));
    let took = server.world.now().since(began);
    assert!(took < Micros::from_ms(200), "it has waited for the budget's end: {took:?}");
}

#[test]
fn writes_leave_the_shards_thread_while_the_kernel_holds_them_up() {
    let mut server = SimShard::create(SEED, &Setup::default().flush("os"));
    let (handle, mut wire) = (server.handles[0], server.connect());
    let last = Rc::new(Cell::new(WriteHow::Plain));
    let seen = Rc::clone(&last);
    server.world.observe_ops(move |op: &Op| {
        if let Op::Write { how, .. } = op {
            seen.set(*how);
        }
    });
    let mut write = |pause_us, delay_us| {
        server.run_us(pause_us);
        server.world.faults(|it| it.plan(On::Write, ".log", 1, FaultEffect::DelayUs(delay_us)));
        server.produce(&mut wire, handle, &timed_batch(1, Codec::None));
        last.get()
    };
    assert_eq!([write(0, 20_000), write(0, 0)], [WriteHow::Plain; 2], "it may be a host stall");
    assert_eq!([write(0, 20_000), write(0, 20_000)], [WriteHow::Plain; 2]);
    assert_eq!([write(0, 0), write(4_000_000, 0)], [WriteHow::Ahead; 2]);
    assert_eq!(write(2_000_000, 0), WriteHow::Plain);
}

#[test]
fn bulk_appends_to_a_compacted_topic_wait_while_slow_flushes_starve_its_cleaner() {
    for is_compacted in [false, true] {
        let setup = Setup::default().log(|log| log.compacted = is_compacted);
        let mut server = SimShard::create(SEED, &setup);
        let (handle, mut wire) = (server.handles[0], server.connect());
        let mut pass = server.budget.begin_pass();
        server.budget.count_backlog(Work::Compaction, 8 << 20);
        let mut waits = |pass: &PassProgress, flush_ms, records| {
            server.run_us(600_000);
            let (began, mut batch) = (server.world.now(), BatchBuilder::new());
            (0..records).for_each(|_| batch.append(Some(b"key"), Some(&[0; 1000]), &[], 0));
            server.budget.note_pass_flush(pass, Micros::from_ms(flush_ms), began);
            server.produce(&mut wire, handle, batch.finish(Codec::None, None).unwrap());
            server.world.now().since(began) > Micros::from_ms(100)
        };
        assert_eq!(waits(&pass, 50, 100), is_compacted);
        assert!(!waits(&pass, 50, 1), "the append is small");
        assert!(!waits(&pass, 1, 100), "the flush was fast");
        pass.moved_bytes = 24 << 20;
        assert!(!waits(&pass, 50, 100), "the cleaner has caught up");
    }
}

#[test]
fn a_linger_does_not_hold_up_a_commit_in_place() {
    let setup = Setup { journal: Some(JournalConfig::default()), ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup.flush("group:500ms"));
    server.meter.overrule(true);
    let (handle, mut wire) = (server.handles[0], server.connect());
    wire.produce(handle, AckLevel::Policy, &timed_batch(1, Codec::None));
    server.run_us(100_000);
    assert!(wire.poll().is_some());
    assert_eq!(server.counters().appends_gathered, 1);
}

#[test]
fn background_work_gives_way_to_waiting_appends_although_no_new_one_arrives() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..Setup::default() });
    let (mut wire, handles) = (server.connect(), server.handles.clone());
    for (dir, us) in [("t-0/", 100_000), ("t-1/", 3_000_000)] {
        server.world.faults(|it| it.plan(On::Fdatasync, dir, 1, FaultEffect::DelayUs(us)));
    }
    for handle in handles {
        wire.produce(handle, AckLevel::Policy, &timed_batch(1, Codec::None));
    }
    server.run_us(2_000_000);
    assert!(server.budget.lag().is_behind(server.world.now()));
    server.run_us(1_200_000);
    assert!(!server.budget.lag().is_behind(server.world.now()));
}

#[test]
fn a_stalled_commit_in_place_does_not_delay_the_next_one_for_long() {
    let setup = Setup { journal: Some(JournalConfig::default()), ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    server.meter.overrule(true);
    let (handle, mut wire) = (server.handles[0], server.connect());
    server.produce(&mut wire, handle, &timed_batch(1, Codec::None));
    server.world.faults(|it| it.plan(On::Fdatasync, ".log", 1, FaultEffect::DelayUs(3_000_000)));
    for (records, wait_us) in [(100, 3_010_000), (1, 400_000)] {
        wire.produce(handle, AckLevel::Policy, &timed_batch(records, Codec::None));
        server.run_us(wait_us);
        assert!(wire.poll().is_some(), "{records} records");
    }
}
