//! Background work gives way on a drive with small appends, and a shard does not wait for a drive.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::Op;
use ringlog_engine::io::drive_budget::{DriveBudget, DrivePermit};
use ringlog_engine::io::sim::{FaultEffect, On, World};
use ringlog_engine::messages::ToShard;
use ringlog_wire::protocol::offsets::RollRequest;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::protocol::topics::CreateRequest;
use ringlog_wire::types::{AckLevel, Micros};

use super::harness::{Setup, SimShard};
use super::offloaded::{by_time, timed_batch};
use super::{SEED, ask, lens, part};
use crate::support::simulated::{Connection, Options, Server};

/// Acts as another shard, which has just had a small append, and has filled the drive's window.
fn occupy(budget: &Arc<DriveBudget>, world: &World) -> Option<DrivePermit> {
    let mut permit = None;
    budget.note_small_append(world.now());
    assert!(budget.admit(&mut permit, 64 << 20, world.now()), "a permit has leaked");
    permit
}

/// Returns true if the permits of the drive leave room in its window.
fn is_free(server: &SimShard) -> bool {
    server.budget.admit(&mut None, 1, server.world.now())
}

/// Makes the next such operation of a partition take 20 ms.
fn delay(world: &World, on: On, index: u32) {
    world.faults(|faults| faults.plan(on, &format!("t-{index}/"), 1, FaultEffect::DelayUs(20_000)));
}

#[test]
fn a_topic_that_flushes_later_is_written_back_in_steps_only_beside_small_appends() {
    for policy in ["os", "interval:10s", "bytes:1GiB"] {
        let mut server = SimShard::create(SEED, &Setup::default().flush(policy));
        let (handle, mut wire, records) =
            (server.handles[0], server.connect(), timed_batch(300, Codec::None));
        (0..4).for_each(|_| _ = server.produce(&mut wire, handle, &records));
        for step in 0..3 {
            let permit = occupy(&server.budget, &server.world);
            (0..2).for_each(|_| _ = wire.produce(handle, AckLevel::Policy, &records));
            server.run_us(20_000);
            assert!(wire.poll().is_some() && wire.poll().is_none(), "{policy}");
            assert_eq!(server.counters().flushes, step, "{policy}");
            drop(permit);
            server.run_us(20_000);
            assert!(wire.poll().is_some_and(|ack| ack.header.is_ok()), "{policy}");
            assert_eq!(server.shard.simulate_on_log(handle, |log| log.unflushed_bytes()), Some(0));
        }
    }
}

#[test]
fn a_permit_is_held_during_a_write_back_and_not_during_a_linger() {
    for (policy, is_held) in [("os", true), ("group:50us", true), ("group:200ms", false)] {
        let mut server = SimShard::create(SEED, &Setup::default().flush(policy));
        [On::Write, On::Fdatasync].into_iter().for_each(|on| delay(&server.world, on, 0));
        server.budget.note_small_append(server.world.now());
        let mut wire = server.connect();
        wire.produce(server.handles[0], AckLevel::Policy, &timed_batch(600, Codec::None));
        for is_full in [is_held, is_held, false] {
            server.run_us(18_000);
            assert_eq!(!is_free(&server), is_full, "{policy}");
        }
    }
}

#[test]
fn large_appends_are_prepared_together_and_reach_the_drive_one_by_one() {
    for (direct, is_stopped) in [(false, false), (true, false), (false, true), (true, true)] {
        let setup = Setup { partitions: 3, ..Setup::default() }.log(|log| log.direct = direct);
        let mut server = SimShard::create(SEED, &setup);
        (0..3).for_each(|index| delay(&server.world, On::Fdatasync, index));
        server.budget.note_small_append(server.world.now());
        let (mut wire, records) = (server.connect(), timed_batch(600, Codec::None));
        server.handles.iter().for_each(|it| _ = wire.produce(*it, AckLevel::Policy, &records));
        server.run_us(15_000);
        assert_eq!(server.shard.counters().produce_requests, 3);
        if is_stopped {
            server.mail.send(ToShard::Stop);
        }
        let acked_at = [(); 3].map(|()| {
            assert!(server.response(&mut wire).header.is_ok());
            server.world.now().0
        });
        assert!(
            acked_at.windows(2).all(|at| (15_000..40_000).contains(&(at[1] - at[0]))),
            "{acked_at:?}"
        );
    }
}

#[test]
fn a_transfer_gets_the_core_before_the_next_append_is_prepared() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 5, ..Setup::default() });
    (0..5).for_each(|index| delay(&server.world, On::Fdatasync, index));
    server.budget.note_small_append(server.world.now());
    let (mut wire, records) = (server.connect(), timed_batch(600, Codec::None));
    server.handles.iter().for_each(|it| _ = wire.produce(*it, AckLevel::Policy, &records));
    assert!(server.response(&mut wire).header.is_ok());
    for (us, staged) in [(500, 4), (2_000, 5)] {
        server.run_us(us);
        assert_eq!(server.shard.counters().produce_requests, staged);
    }
}

#[test]
fn a_response_whose_pages_are_evicted_reads_them_within_the_budget() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let (handle, mut wire, records) =
        (server.handles[0], server.connect(), timed_batch(700, Codec::None));
    (0..3).for_each(|_| _ = server.produce(&mut wire, handle, &records));
    let mut leaving = server.connect();
    for wire in [&mut wire, &mut leaving] {
        wire.send(&ask(&[part(handle, 0, 4 << 20)], 4 << 20, 1, 0));
    }
    server.run_us(5_000);
    server.world.faults(|faults| faults.is_resident = false);
    let permit = occupy(&server.budget, &server.world);
    for _ in 0..500 {
        server.run_us(100);
        assert!(wire.poll().is_none() && leaving.poll().is_none());
    }
    drop((permit, leaving));
    assert_eq!(lens(&server.response(&mut wire)), [3 * records.len()]);
    assert!(server.budget.applies(server.world.now()), "it has waited for the budget's end");
    assert!(is_free(&server));
}

#[test]
fn few_lookups_by_time_read_at_once_beside_small_appends() {
    for (has_small_appends, at_once) in [(false, 8), (true, 2)] {
        let mut server = SimShard::create(SEED, &Setup::default());
        let (handle, mut wire, reads) =
            (server.handles[0], server.connect(), Rc::new(Cell::new(0)));
        server.produce(&mut wire, handle, &timed_batch(20, Codec::None));
        server.world.faults(|faults| {
            faults.is_resident = false;
            (1..=8)
                .for_each(|nth| faults.plan(On::Read, ".log", nth, FaultEffect::DelayUs(20_000)));
        });
        if has_small_appends {
            server.budget.note_small_append(server.world.now());
        }
        let seen = Rc::clone(&reads);
        server
            .world
            .observe_ops(move |op| seen.set(seen.get() + u32::from(matches!(op, Op::Read { .. }))));
        (0..8).for_each(|_| _ = wire.send(&by_time(handle, 3)));
        server.run_us(10_000);
        assert_eq!(reads.get(), at_once);
        (0..8).for_each(|_| assert!(server.response(&mut wire).header.is_ok()));
    }
}

/// Compacts 900 kB of distinct keys after `prepare`. Returns the time and the flushes that it took.
fn compact(
    prepare: impl FnOnce(&Arc<DriveBudget>, &World) -> Option<DrivePermit>,
) -> (Micros, u32) {
    let world = World::new(SEED);
    let mut server = Server::start(&world, &Options::default()).unwrap();
    let configs = vec![("cleanup.policy", "compact")];
    server
        .call_control(&CreateRequest { name: "t", partitions: 1, configs })
        .unwrap()
        .ok()
        .unwrap();
    let (handle, mut builder) = (server.partition("t", 0).unwrap().handle, BatchBuilder::new());
    for key in [0].into_iter().chain(0..90) {
        builder.append(Some(&[key]), Some(&[1; 10_000]), &[], world.wall_ms());
    }
    let batches = builder.finish(Codec::None, None).unwrap();
    let client = Connection::open(&world, server.listeners[0].native);
    client.send_request(&ProduceRequest { handle, ack: AckLevel::Policy, batches });
    client.send_request(&RollRequest { handle });
    (0..500).for_each(|_| server.step().unwrap());
    // The cleaner would give way to that append too.
    world.advance(Micros::from_ms(2_000));
    let (flushes, began) = (Rc::new(Cell::new(0)), world.now());
    let (seen, _permit) = (Rc::clone(&flushes), prepare(&server.drives[0].budget, &world));
    world.observe_ops(move |op| {
        seen.set(seen.get() + u32::from(matches!(op, Op::Fdatasync { .. })))
    });
    server.cleaner()(&mut |_| server.step().is_err());
    server.run_until(|server| server.counters().compactions == 1).unwrap();
    (world.now().since(began), flushes.get())
}

#[test]
fn the_cleaner_waits_for_its_turn_and_flushes_in_steps_beside_small_appends() {
    let (alone, flushes_alone) = compact(|_, _| None);
    let (_, flushes) = compact(|budget, world| occupy(budget, world).and(None));
    let (queued, _) = compact(occupy);
    assert!(flushes >= flushes_alone + 3, "{flushes} flushes, and {flushes_alone} alone");
    assert!(queued > alone.plus(Micros(200_000)), "{queued:?}, and {alone:?} alone");
}

#[test]
fn a_shard_does_not_wait_for_the_files_of_a_new_topic() {
    let world = World::new(SEED);
    let mut server = Server::start(&world, &Options::default()).unwrap();
    world.faults(|faults| faults.other_us = 5_000);
    let (before, configs) = (server.pressure.blocked_us, Vec::new());
    server
        .call_control(&CreateRequest { name: "t", partitions: 3, configs })
        .unwrap()
        .ok()
        .unwrap();
    assert_eq!(server.pressure.blocked_us, before);
}

#[test]
fn under_dsync_an_append_becomes_durable_and_frees_the_drive_though_no_ack_waits_for_that() {
    let setup = Setup::default().flush("dsync");
    let setup = setup.log(|log| (log.direct, log.grows_durably) = (true, false));
    let mut server = SimShard::create(SEED, &setup);
    server.budget.note_small_append(server.world.now());
    let (handle, mut wire) = (server.handles[0], server.connect());
    wire.produce(handle, AckLevel::Written, &timed_batch(600, Codec::None));
    assert!(server.response(&mut wire).header.is_ok());
    server.run_us(20_000);
    assert_eq!(server.shard.simulate_on_log(handle, |log| log.unflushed_bytes()), Some(0));
    assert!(is_free(&server));
}

#[test]
fn a_stop_takes_waiting_appends_out_of_the_drives_queue() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let (handle, mut wire) = (server.handles[0], server.connect());
    delay(&server.world, On::Fdatasync, 0);
    let permit = occupy(&server.budget, &server.world);
    for kilobytes in [1, 600] {
        wire.produce(handle, AckLevel::Policy, &timed_batch(kilobytes, Codec::None));
    }
    server.run_us(10_000);
    assert!(server.shard.counters().drive_budget_waits > 0);
    server.mail.send(ToShard::Stop);
    server.run_us(1_000);
    drop(permit);
    assert!(is_free(&server));
}
