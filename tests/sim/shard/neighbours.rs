//! One client's load and the other clients of its shard: their turns, and their memory.

use std::cell::Cell;
use std::rc::Rc;

use ringlog_engine::format::batch::{Codec, scan};
use ringlog_engine::io::{Op, WriteHow};
use ringlog_engine::messages::{ToDispatcher, ToShard};
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::FetchResponse;
use ringlog_wire::protocol::offsets::ListOffsetsResponse;
use ringlog_wire::types::{AckLevel, Micros};

use super::harness::{Setup, SimShard, Wire, batch, partition_dir};
use super::offloaded::{by_time, timed_batch};
use super::{SEED, ask, lens, part};
use crate::support::kafka::{produce, produced};
use crate::support::log_capture;

/// The light turns of these tests' connections, one quota, and one step of 1 MiB.
const ITERATION_NS_MAX: u64 = 2_000_000;

/// Returns the estimated CPU time of one iteration.
fn iterate(server: &mut SimShard) -> u64 {
    server.world.advance(Micros(50));
    server.turns(1);
    let work = server.shard.last_work_ns();
    assert!(work <= ITERATION_NS_MAX, "an iteration of {work} ns");
    work
}

#[test]
fn a_small_append_passes_heavy_requests_and_none_of_them_starves() {
    let mut server =
        SimShard::create(SEED, &Setup { partitions: 4, ..Setup::default().flush("os") });
    let (handles, mut light) = (server.handles.clone(), server.connect());
    let (plain, packed) = (timed_batch(500, Codec::None), timed_batch(300, Codec::Lz4));
    (0..4).for_each(|_| _ = server.produce(&mut light, handles[1], &plain));
    let mut heavy: Vec<(Wire, usize)> = (0..12).map(|_| (server.connect(), 0)).collect();
    for (at, (wire, _)) in heavy.iter_mut().enumerate() {
        for _ in 0..20 {
            match at % 4 {
                0 => wire.produce(handles[2], AckLevel::Policy, &plain),
                1 => wire.produce(handles[3], AckLevel::Policy, &packed),
                2 => wire.send(&ask(&[part(handles[1], 0, 1 << 20)], 1 << 20, 1, 0)),
                _ => wire.send(&by_time(handles[1], 250)),
            };
        }
    }
    let (mut waited_ns, mut acks) = (0, 0);
    light.produce(handles[0], AckLevel::Policy, &batch(&[b"small"]));
    for iteration in 0.. {
        waited_ns += iterate(&mut server);
        assert!(waited_ns <= 2 * ITERATION_NS_MAX && iteration < 100_000, "{waited_ns} ns");
        if light.poll().is_some() {
            light.produce(handles[0], AckLevel::Policy, &batch(&[b"small"]));
            (waited_ns, acks) = (0, acks + 1);
        }
        for (wire, answered) in &mut heavy {
            *answered += std::iter::from_fn(|| wire.poll()).filter(|it| it.header.is_ok()).count();
        }
        let answered: Vec<usize> = heavy.iter().map(|(_, answered)| *answered).collect();
        let is_even = answered.iter().zip(&answered[4..]).all(|(a, b)| a.abs_diff(*b) <= 8);
        assert!(is_even, "equal clients get unequal shares: {answered:?}");
        if answered == [20; 12] {
            break;
        }
    }
    assert!(acks > 20, "{acks} small appends");
}

#[test]
fn one_lookup_by_time_does_not_wait_for_all_of_another_client() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let (handle, mut many, mut one) = (server.handles[0], server.connect(), server.connect());
    server.produce(&mut one, handle, &timed_batch(20, Codec::Lz4));
    (0..200).for_each(|_| _ = many.send(&by_time(handle, 3)));
    server.turns(8);
    let found = server.call(&mut one, &by_time(handle, 7));
    assert_eq!(ListOffsetsResponse::parse(&found.body).unwrap().offset, 7);
    let answered = std::iter::from_fn(|| many.poll()).count();
    assert!(answered < 50, "it has waited for {answered} lookups");
    (answered..200).for_each(|_| assert!(server.response(&mut many).header.is_ok()));
}

#[test]
fn a_stop_answers_a_request_that_is_partly_staged() {
    let mut server =
        SimShard::create(SEED, &Setup { kafka: true, partitions: 40, ..Setup::default() });
    server.shard.set_work_quota_ns(4_000);
    let (mut wire, small) = (server.connect(), batch(&[b"small"]));
    wire.raw(&produce(12, -1, &(0..40).map(|at| (at, &small[..])).collect::<Vec<_>>()));
    while server.shard.counters().records == 0 {
        iterate(&mut server);
    }
    server.mail.send(ToShard::Stop);
    while !server.shard.is_ended() {
        iterate(&mut server);
    }
    let results = produced(12, &wire.poll_frame().expect("a response"));
    let acked = results.iter().filter(|(error, _)| *error == 0).count() as u64;
    assert!(acked < 40 && acked == server.shard.counters().records, "{results:?}");
}

#[test]
fn consumers_that_do_not_read_leave_memory_for_the_others() {
    for direct in [false, true] {
        let setup = Setup { partitions: 12, memory_bytes: 16 << 20, ..Setup::default() };
        let mut server = SimShard::create(SEED, &setup.log(|log| log.direct = direct));
        let (mut fast, records) = (server.connect(), timed_batch(700, Codec::None));
        let mut slow = Vec::new();
        for handle in server.handles.clone() {
            (0..4).for_each(|_| _ = server.produce(&mut fast, handle, &records));
        }
        let (began, first) = (server.world.now(), server.handles[0]);
        for handle in server.handles.clone() {
            let mut wire = server.connect();
            wire.send(&ask(&[part(handle, 700, 4 << 20)], 4 << 20, 1, 0));
            server.run_us(5_000);
            slow.push(wire);
        }
        fast.send(&ask(&[part(first, 700, 4 << 20)], 4 << 20, 1, 0));
        // The last to ask read first, while the others still hold what they have.
        for mut wire in slow.into_iter().chain([fast]).rev() {
            let response = server.response(&mut wire);
            let bytes = FetchResponse::parse(&response.body).unwrap().parts[0].bytes;
            let intact = scan(bytes).filter(|it| it.crc_ok()).map(|it| it.header.base_offset);
            assert_eq!(intact.collect::<Vec<_>>(), [700, 1400, 2100], "direct: {direct}");
        }
        assert!(server.world.now().since(began) < Micros(4_000_000), "direct: {direct}");
    }
}

#[test]
fn a_response_that_has_begun_outlives_a_stop_and_its_topic() {
    for (setup, is_stop) in super::all_paths().iter().flat_map(|it| [(it, false), (it, true)]) {
        let mut server = SimShard::create(SEED, setup);
        let (handle, mut wire, records) =
            (server.handles[0], server.connect(), timed_batch(700, Codec::None));
        (0..3).for_each(|_| _ = server.produce(&mut wire, handle, &records));
        wire.send(&ask(&[part(handle, 0, 4 << 20)], 4 << 20, 1, 0));
        server.run_us(5_000);
        server.mail.send(if is_stop { ToShard::Stop } else { ToShard::Drop(handle) });
        server.run_us(50_000);
        assert_eq!(lens(&server.response(&mut wire)), [3 * records.len()]);
    }
}

/// Floods eight partitions for 400 ms. Returns the acks, and the median of the batches staged and
/// not acked, both after 150 ms. Each of those adds 1 ms to a flush.
fn flood(has_small_appends: bool) -> (u64, u64) {
    let mut server = SimShard::create(SEED, &Setup { partitions: 9, ..Setup::default() });
    server.shard.lower_bulk_bytes(1_000, 512 << 10);
    let (handles, began, large) =
        (server.handles.clone(), server.world.now(), batch(&[&[1; 130 << 10]]));
    let mut clients: Vec<_> = handles.iter().map(|_| (server.connect(), true)).collect();
    let (mut acks, mut late_acks, mut depths) = (0, 0, Vec::new());
    while server.world.now().since(began) < Micros(400_000) {
        let unacked = server.shard.counters().records - acks;
        server.world.faults(|faults| faults.fdatasync_us = 200 + 1_000 * unacked.saturating_sub(1));
        let counts = server.world.now().since(began) > Micros(150_000);
        depths.extend(counts.then_some(unacked));
        server.run_us(100);
        for (at, (wire, is_idle)) in clients.iter_mut().enumerate() {
            if wire.poll().is_some() {
                (*is_idle, acks, late_acks) =
                    (true, acks + 1, late_acks + u64::from(counts && at > 0));
            }
            if (at > 0 || has_small_appends) && std::mem::take(is_idle) {
                wire.produce(
                    handles[at],
                    AckLevel::Policy,
                    &if at > 0 { large.clone() } else { batch(&[b"small"]) },
                );
            }
        }
    }
    depths.sort_unstable();
    (late_acks, depths[depths.len() / 2])
}

#[test]
fn bulk_appends_give_way_to_small_ones_and_take_the_whole_drive_otherwise() {
    let ((acks_alone, depth_alone), (acks, depth)) = (flood(false), flood(true));
    assert!(depth_alone == 8 && depth <= 6, "{depth_alone} and {depth} batches at once");
    assert!(2 * acks > acks_alone, "{acks} acks, and {acks_alone} alone");
}

#[test]
fn a_bulk_producer_does_not_become_its_own_neighbour_after_a_pause() {
    let mut server = SimShard::create(SEED, &Setup::default());
    server.world.faults(|faults| faults.fdatasync_us = 20_000);
    let (mut wire, records) = (server.connect(), batch(&[&[1; 32 << 10]]));
    for _ in 0..3 {
        (0..40).for_each(|_| _ = wire.produce(server.handles[0], AckLevel::Policy, &records));
        (0..40).for_each(|_| assert!(server.response(&mut wire).header.is_ok()));
        server.world.advance(Micros(500_000));
    }
    assert_eq!(server.shard.counters().drive_budget_waits, 0);
}

#[test]
fn an_append_to_an_evicted_page_is_written_by_a_worker() {
    for is_resident in [true, false] {
        let mut server = SimShard::create(SEED, &Setup::default().flush("os"));
        let (handle, mut wire, writes) =
            (server.handles[0], server.connect(), Rc::new(Cell::new(0)));
        server.produce(&mut wire, handle, &batch(&[b"first"]));
        server.world.faults(|faults| faults.is_resident = is_resident);
        server.world.advance(Micros(60_000_000));
        let seen = Rc::clone(&writes);
        server.world.observe_ops(move |op| {
            if let Op::Write { how: WriteHow::Ahead, .. } = op {
                seen.set(seen.get() + 1);
            }
        });
        (0..3).for_each(|_| _ = server.produce(&mut wire, handle, &batch(&[b"later"])));
        assert_eq!(writes.get(), u32::from(!is_resident));
    }
}

#[test]
fn long_polls_do_not_hold_up_a_fetch_that_has_records() {
    let setup = Setup { partitions: 40, decoded_bytes_max: 64 << 10, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup);
    let parts: Vec<_> = server.handles.iter().map(|&handle| part(handle, 0, 1000)).collect();
    let (mut ready, mut idle) = (server.connect(), [(); 20].map(|()| server.connect()));
    server.produce(&mut ready, parts[0].handle, &batch(&[b"there"]));
    let (poll, began, mut polls) = (ask(&parts[1..], 1000, 1, 5_000), server.world.now(), 0);
    idle.iter_mut().for_each(|wire| _ = wire.send(&poll));
    while server.world.now().since(began) < Micros(250_000) {
        server.run_us(2_000);
        let asked = server.world.now();
        assert!(lens(&server.call(&mut ready, &ask(&parts, 1000, 1, 5_000)))[0] > 0);
        assert!(server.world.now().since(asked) < Micros(10_000));
        for wire in &mut idle {
            polls += wire.poll().map_or(0, |_| wire.send(&poll).min(1));
        }
    }
    assert!((1..=60).contains(&polls), "the idle consumers have asked {polls} more times");
}

#[test]
fn a_stall_shows_in_the_histogram_and_the_log_names_its_cause() {
    let mut server = SimShard::create(SEED, &Setup::default());
    server.run_us(1_000);
    server.world.faults(|faults| faults.other_us = 150_000);
    let ((), lines) = log_capture::capture(tracing::Level::INFO, || {
        server.open_in(
            &Setup::default(),
            ringlog_engine::metadata::catalogue::handle(9, 1),
            &partition_dir(9),
        );
    });
    let stalls = log_capture::with(&lines, "shard 0 stalled for");
    assert!(stalls.len() == 1 && stalls[0].contains("opening a log"), "{lines:?}");
    server.mail.send(ToShard::Snapshot(Default::default()));
    server.turns(4);
    let Some(ToDispatcher::Snapshot { stages, .. }) = server.heard.pop() else {
        panic!("no snapshot")
    };
    assert!(stages.iteration_buckets().sum_us >= 149_000);
}
