//! One connection that floods a shard does not starve another, nor does a snapshot of its metrics.

use ringlog_engine::messages::{ToDispatcher, ToShard};
use ringlog_engine::metrics::histograms::Stages;
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::types::AckLevel;

use ringlog_engine::io::sim::Order;

use super::SEED;
use super::harness::{Setup, SimShard, Wire, batch};

/// Sends 50 requests, one after the other, and returns how many steps of 50 us the slowest answer
/// took.
fn steps_to_answer(server: &mut SimShard, wire: &mut Wire) -> usize {
    let slowest = (0..50).map(|_| {
        wire.send(&MetadataRequest::All);
        (1..10_000).find(|_| {
            server.run_us(50);
            wire.poll().is_some()
        })
    });
    slowest.max().flatten().expect("an answer")
}

#[test]
fn a_flood_does_not_starve_a_trickle() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..Setup::default() });
    let mut trickle = server.connect();
    let alone = steps_to_answer(&mut server, &mut trickle);
    let flooded = server.handles[1];
    let batch = batch(&[&vec![7; 60_000]]);
    let mut floods: Vec<Wire> = (0..8).map(|_| server.connect()).collect();
    for flood in &mut floods {
        (0..400).for_each(|_| _ = flood.produce(flooded, AckLevel::None, &batch));
    }
    let before = server.counters().bytes_in;
    let beside = steps_to_answer(&mut server, &mut trickle);
    let flooded_by = server.counters().bytes_in - before;
    assert!(flooded_by > 4 << 20, "the flood went on meanwhile: {flooded_by} bytes");
    assert!(beside <= 3 * alone, "{beside} steps beside a flood, {alone} alone");
}

/// Each append of the large producer needs its own fdatasync, and the disk runs them serially. The
/// small producer waits only for those already submitted.
#[test]
fn a_producer_with_many_partitions_does_not_hold_up_the_flushes_of_others() {
    const CROWD: usize = 60;
    let setup = Setup { partitions: CROWD as u32 + 1, in_flight_max: 100, ..Setup::default() };
    let mut server = SimShard::create(SEED, &setup.flush("group"));
    server.world.faults(|faults| faults.order = Order::Fifo);
    server.turns(100);
    let (mut crowd, mut small) = (server.connect(), server.connect());
    let one = batch(&[b"durable"]);
    let handles = server.handles.clone();
    for handle in &handles[1..] {
        crowd.produce(*handle, AckLevel::Durable, &one);
    }
    server.response(&mut crowd);
    server.produce(&mut small, handles[0], &one);
    let served = 1 + std::iter::from_fn(|| crowd.poll()).count();
    assert!(served < CROWD * 2 / 3, "{served} flushes of the crowd came first");
    (served..CROWD).for_each(|_| assert!(server.response(&mut crowd).header.is_ok()));
}

#[test]
fn a_snapshot_of_many_changed_partitions_takes_several_iterations_and_misses_none() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 100, ..Setup::default() });
    let mut wire = server.connect();
    for handle in server.handles.clone() {
        wire.produce(handle, AckLevel::Written, &batch(&[b"value"]));
    }
    (0..100).for_each(|_| _ = server.response(&mut wire));
    let batches = |server: &SimShard| -> Vec<u64> {
        let snapshots = server.heard.iter().filter_map(|message| match message {
            ToDispatcher::Snapshot { counters, .. } => Some(counters.batches),
            _ => None,
        });
        snapshots.collect()
    };
    (0..2).for_each(|_| server.mail.send(ToShard::Snapshot(Stages::default())));
    server.turns(1);
    assert!(batches(&server).is_empty(), "one iteration visited all partitions");
    server.turns(10);
    assert_eq!(batches(&server), [100, 100]);
}
