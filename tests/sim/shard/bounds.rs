//! A shard's buffer memory stays within its bound, and clients that hold some without using it
//! cannot keep it from others for long.

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::messages::ToShard;
use ringlog_engine::messages::internal::{InternalCall, InternalRequest, PartitionMarker};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::encode_request;
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::types::{AckLevel, Micros};

use super::fetching::PATHS;
use super::harness::{Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, ask, part};

const MEMORY: usize = 4 << 20;

fn small() -> Setup {
    Setup { memory_bytes: MEMORY, frame_bytes_max: 1 << 20, ..Setup::default() }
}

/// A produce request that needs about a fourth of the shard's memory.
fn large() -> Vec<u8> {
    batch(&[&vec![5; 900 << 10]])
}

/// Sends about half of a large produce request, and then nothing more.
fn half_a_frame(server: &mut SimShard) -> Wire {
    let mut wire = server.connect();
    wire.raw(&[1_000_000_u32.to_be_bytes(), [6, 0, 0, 0], [0, 0, 0, 1]].concat());
    wire.raw(&vec![0; 600_000]);
    wire
}

/// Whatever other clients hold, a writer and a reader get memory within half a minute of the
/// shard's own time. A connection that holds none stays open.
fn others_are_served(server: &mut SimShard, idle: &mut Wire) {
    let (mut writer, mut reader) = (server.connect(), server.connect());
    let handle = server.handles[0];
    writer.produce(handle, AckLevel::Policy, &large());
    assert!(answered(server, &mut writer), "a produce found no memory in half a minute");
    reader.send(&ask(&[part(handle, 0, 1 << 20)], 1 << 20, 1, 0));
    assert!(answered(server, &mut reader), "a fetch found no memory in half a minute");
    assert!(!idle.socket.at_end(), "who holds nothing is left alone");
    let response = server.call(idle, &MetadataRequest::All);
    assert!(response.header.is_ok());
}

fn answered(server: &mut SimShard, wire: &mut Wire) -> bool {
    (0..3_000).any(|_| {
        server.run_us(10_000);
        wire.poll().is_some_and(|response| response.header.is_ok())
    })
}

#[test]
fn who_asks_and_never_reads_takes_nothing_from_others() {
    let mut server = SimShard::create(SEED, &small());
    let mut greedy = server.connect();
    let mut frame = Vec::new();
    encode_request(&MetadataRequest::All, 1, &mut frame).unwrap();
    greedy.raw(&frame.repeat(200_000));
    server.run_us(200_000);
    assert!(greedy.socket.unsent() > 0, "the server goes on reading what it cannot answer");
    let mut other = server.connect();
    let handle = server.handles[0];
    other.produce(handle, AckLevel::Policy, &batch(&[b"x"]));
    server.run_us(50_000);
    assert!(other.poll().expect("memory is left").header.is_ok());
    // The client was only slow: once it reads, its responses arrive in order.
    for _ in 0..2_000 {
        assert!(server.response(&mut greedy).header.is_ok());
    }
}

#[test]
fn half_frames_cannot_keep_others_out_for_ever() {
    // The seed decides who gets the memory that a closed connection frees.
    for seed in SEED..SEED + 4 {
        let mut server = SimShard::create(seed, &small());
        let mut idle = server.connect();
        let halves: Vec<_> = (0..8).map(|_| half_a_frame(&mut server)).collect();
        server.run_us(10_000);
        others_are_served(&mut server, &mut idle);
        assert!(halves.iter().any(|wire| wire.socket.at_end()), "one gave its memory up");
    }
}

#[test]
fn a_partition_opens_while_clients_hold_all_memory() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..small() });
    let (world, handle, mut wire) = (server.world.clone(), server.handles[1], server.connect());
    server.produce(&mut wire, handle, &large());
    world.kill();
    drop(server);

    let mut server = SimShard::serve(world, &Setup { partitions: 1, ..small() }, false);
    let halves: Vec<_> = (0..40).map(|_| half_a_frame(&mut server)).collect();
    server.run_us(100_000);
    assert!(server.counters().backpressure > 0);
    server.open_in(&small(), handle, &partition_dir(1));
    drop(halves);
    let mut wire = server.connect();
    wire.produce(handle, AckLevel::Policy, &batch(&[b"new"]));
    assert!(answered(&mut server, &mut wire), "the partition is offline");
}

#[test]
fn replies_that_nobody_reads_cannot_keep_others_out_for_ever() {
    for fetch_path in PATHS {
        let mut server = SimShard::create(SEED, &Setup { fetch_path, ..small() });
        let mut idle = server.connect();
        let mut writer = server.connect();
        let handle = server.handles[0];
        for _ in 0..3 {
            server.produce(&mut writer, handle, &large());
        }
        drop(writer);
        let lazy: Vec<_> = (0..8)
            .map(|_| {
                let mut wire = server.connect();
                for _ in 0..3 {
                    wire.send(&ask(&[part(handle, 0, 1 << 20)], 1 << 20, 1, 0));
                }
                wire
            })
            .collect();
        server.run_us(10_000);
        others_are_served(&mut server, &mut idle);
        drop(lazy);
    }
}

/// A waiting receive holds a buffer, and that buffer grows with what the connection has sent.
#[test]
fn connections_that_sent_much_and_fell_silent_leave_memory_to_others() {
    let mut server = SimShard::create(SEED, &small());
    let handle = server.handles[0];
    let medium = batch(&[&vec![5; 200 << 10]]);
    let mut idle: Vec<_> = (0..40).map(|_| server.connect()).collect();
    for _ in 0..5 {
        for wire in &mut idle {
            server.produce(wire, handle, &medium);
        }
    }
    let mut one = idle.pop().expect("forty");
    others_are_served(&mut server, &mut one);
}

/// The test shard allows 64 connections.
#[test]
fn who_never_said_a_word_gives_way_when_all_connections_are_taken() {
    let mut server = SimShard::create(SEED, &small());
    let mut known = server.connect();
    assert!(server.call(&mut known, &MetadataRequest::All).header.is_ok());
    let silent: Vec<_> = (0..80).map(|_| server.connect()).collect();
    server.run_us(50_000);
    assert!(silent[79].socket.at_end(), "one too many is refused at once");
    assert!(!silent[0].socket.at_end(), "nobody is sent away in the first seconds");
    server.run_us(6_000_000);
    let mut newcomer = server.connect();
    server.run_us(50_000);
    assert!(silent[0].socket.at_end(), "the oldest silent connection gives way");
    drop(newcomer);
    newcomer = server.connect();
    assert!(server.call(&mut newcomer, &MetadataRequest::All).header.is_ok());
    assert!(server.call(&mut known, &MetadataRequest::All).header.is_ok(), "who spoke stays");
}

/// Starts producers that exhaust the memory, because the disk holds a write for `stall_us`.
fn exhaust_memory_behind_a_stalled_write(server: &mut SimShard, stall_us: u64) -> Vec<Wire> {
    server.world.faults(|faults| faults.plan(On::Write, ".log", 1, FaultEffect::DelayUs(stall_us)));
    let (handle, large) = (server.handles[0], large());
    let mut producers: Vec<_> = (0..12).map(|_| server.connect()).collect();
    for wire in &mut producers {
        wire.produce(handle, AckLevel::Policy, &large);
    }
    producers
}

fn run_seconds(server: &mut SimShard, seconds: u32) {
    for _ in 0..seconds * 200 {
        server.world.advance(Micros(5_000));
        server.turns(4);
    }
}

#[test]
fn a_long_poll_that_ends_during_a_shortage_is_answered() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..small() });
    let (mut consumer, quiet) = (server.connect(), server.handles[1]);
    consumer.send(&ask(&[part(quiet, 0, 1 << 20)], 1 << 20, 1, 5_500));
    run_seconds(&mut server, 4);
    let _producers = exhaust_memory_behind_a_stalled_write(&mut server, 3_000_000);
    run_seconds(&mut server, 2);
    let counters = server.counters();
    assert!(counters.backpressure > 0);
    assert_eq!(counters.stalled_closed, 0);
    assert!(consumer.poll().expect("the wait is over").header.is_ok());
}

#[test]
fn producers_that_wait_for_a_stalled_disk_are_not_closed_as_stalled() {
    let mut server = SimShard::create(SEED, &small());
    let mut producers = exhaust_memory_behind_a_stalled_write(&mut server, 7_000_000);
    run_seconds(&mut server, 8);
    assert_eq!(server.counters().stalled_closed, 0);
    for wire in &mut producers {
        assert!(server.response(wire).header.is_ok());
    }
}

/// Lets time pass, in which the shard runs only when it would wake by itself.
fn idle(server: &mut SimShard, seconds: u64) {
    for _ in 0..seconds {
        server.world.advance(Micros::from_ms(1000));
        while !server.shard.is_asleep() {
            server.turns(1);
        }
    }
}

fn append_as(server: &mut SimShard, wire: &mut Wire, producer_id: i64, sequence: i32) -> ErrorCode {
    let mut builder = BatchBuilder::new();
    builder.producer(producer_id, 0, sequence);
    builder.append(None, Some(b"value"), &[], 1000);
    wire.produce(server.handles[0], AckLevel::Policy, builder.finish(Codec::None, None).unwrap());
    // The request is the first thing that the shard sees.
    server.world.advance(Micros(1000));
    ErrorCode::from_code(server.response(wire).header.error).unwrap()
}

#[test]
fn a_forgotten_producer_continues_its_sequence_after_a_marker() {
    let server = &mut SimShard::create(SEED, &Setup { producers_max: 1, ..Setup::default() });
    let wire = &mut server.connect();
    assert_eq!(append_as(server, wire, 1, 0), ErrorCode::None);
    idle(server, 700);
    continue_after_a_marker(server, wire);
}

#[test]
fn a_producer_that_an_earlier_process_has_forgotten_continues_its_sequence_after_a_marker() {
    let server = &mut SimShard::create(SEED, &Setup { first_new_producer: 2, ..Setup::default() });
    let wire = &mut server.connect();
    assert_eq!(append_as(server, wire, 2, 0), ErrorCode::None);
    continue_after_a_marker(server, wire);
}

fn continue_after_a_marker(server: &mut SimShard, wire: &mut Wire) {
    let marker =
        PartitionMarker { handle: server.handles[0], producer_id: 1, epoch: 0, commit: true };
    let (call, reply) = InternalCall::new(InternalRequest::Markers(vec![marker]));
    server.mail.send(ToShard::Internal(call));
    idle(server, 5);
    assert!(reply.try_recv().unwrap().is_ok());
    assert_eq!(append_as(server, wire, 1, 1), ErrorCode::None);
}

#[test]
fn a_full_table_takes_a_new_producer_as_soon_as_an_old_one_has_been_silent_for_ten_minutes() {
    let mut server = SimShard::create(SEED, &Setup { producers_max: 2, ..Setup::default() });
    let mut wire = server.connect();
    let mut append_after = |seconds, producer_id| {
        idle(&mut server, seconds);
        append_as(&mut server, &mut wire, producer_id, 0)
    };
    assert_eq!([append_after(60, 1), append_after(60, 2)], [ErrorCode::None; 2]);
    assert_eq!([append_after(60, 3), append_after(420, 4)], [ErrorCode::PolicyViolation; 2]);
    assert_eq!([append_after(80, 5), append_after(2, 5)], [ErrorCode::None; 2]);
    assert_eq!(append_after(2, 6), ErrorCode::PolicyViolation);
    // No timer of the log falls between the end of the second producer's ten minutes and this.
    assert_eq!(append_after(50, 7), ErrorCode::None);
}

#[test]
fn a_fetch_ends_although_the_shard_keeps_closing_files_and_dropping_indexes() {
    let setup = Setup { files_max: 0, index_bytes_max: 0, ..Setup::default() };
    let setup = setup.log(|log| (log.index_interval_bytes, log.retention_ms) = (0, -1));
    let mut server = SimShard::create(SEED, &setup);
    let (mut wire, handle) = (server.connect(), server.handles[0]);
    (0..8).for_each(|_| _ = server.produce(&mut wire, handle, &batch(&[b"value"])));
    server.run_us(20_000);
    // After a restart, the log does not remember where its batches are.
    server.world.kill();
    let mut server = SimShard::serve_from(server.world.clone(), &setup, false, 8);
    let mut wire = server.connect();
    server.run_us(20_000);
    let fetched = server.call(&mut wire, &ask(&[part(handle, 0, 1 << 20)], 1 << 20, 1, 0));
    assert!(fetched.body.ends_with(b"value\0"));
}
