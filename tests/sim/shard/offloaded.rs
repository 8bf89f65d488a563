//! Batches whose validation, recompression or search leaves the shard's thread.

use ringlog_engine::format::batch::{BatchHeader, Codec, TimestampType, scan, set_max_timestamp};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::reencode::Target;
use ringlog_engine::messages::ToShard;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchResponse, Isolation};
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse};
use ringlog_wire::types::{AckLevel, Handle, Micros};

use super::harness::{Setup, SimShard, Wire, batch, partition_dir};
use super::{SEED, ask, part};

/// A batch of records of 1,000 bytes, whose timestamps are their numbers.
pub fn timed_batch(records: i64, codec: Codec) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    (0..records).for_each(|time| builder.append(None, Some(&[time as u8; 1000]), &[], time));
    builder.finish(codec, None).unwrap().to_vec()
}

pub fn by_time(handle: Handle, timestamp: i64) -> ListOffsetsRequest {
    ListOffsetsRequest { handle, timestamp, isolation: Isolation::ReadUncommitted }
}

/// Sends a batch that expands too far for the shard, and runs until its job has started.
fn begin_job(server: &mut SimShard) -> Wire {
    let (mut wire, mut large) = (server.connect(), timed_batch(3000, Codec::Zstd));
    set_max_timestamp(&mut large, TimestampType::CreateTime, 5).unwrap();
    wire.produce(server.handles[0], AckLevel::Policy, &large);
    let has_started = (0..1000).any(|_| {
        server.world.advance(Micros(50));
        server.turns(1);
        server.shard.counters().offloaded_jobs > 0
    });
    assert!(has_started, "the shard has decompressed it itself");
    wire
}

fn stored(server: &mut SimShard) -> Vec<BatchHeader> {
    let (mut wire, all) = (server.connect(), [part(server.handles[0], 0, 8 << 20)]);
    let response = server.call(&mut wire, &ask(&all, 8 << 20, 0, 0));
    let batches = scan(FetchResponse::parse(&response.body).unwrap().parts[0].bytes);
    batches.inspect(|it| assert!(it.crc_ok())).map(|it| it.header).collect()
}

#[test]
fn an_offloaded_batch_is_corrected_and_keeps_its_place_on_its_connection() {
    let mut server = SimShard::create(SEED, &Setup::default());
    let mut wire = begin_job(&mut server);
    wire.produce(server.handles[0], AckLevel::Policy, &batch(&[b"behind"]));
    (0..2).for_each(|_| assert!(server.response(&mut wire).header.is_ok()));
    let found: Vec<_> =
        stored(&mut server).iter().map(|it| (it.records_count, it.max_timestamp)).collect();
    assert_eq!(found, [(3000, 2999), (1, 1000)]);
}

#[test]
fn an_offloaded_batch_gets_the_append_time_of_its_offsets() {
    let mut setup = Setup::default();
    setup.settings.log_append_time = true;
    let mut server = SimShard::create(SEED, &setup);
    let mut wire = begin_job(&mut server);
    server.world.advance(Micros(1_000_000));
    let (later, handle) = (server.world.wall_ms(), server.handles[0]);
    assert!(server.response(&mut wire).header.is_ok());
    server.produce(&mut wire, handle, &timed_batch(1, Codec::Lz4));
    server.produce(
        &mut wire,
        handle,
        &[batch(&[b"first"]), timed_batch(3000, Codec::Zstd)].concat(),
    );
    let is_stamped = |it: &&BatchHeader| {
        it.timestamp_type() == TimestampType::LogAppendTime && it.max_timestamp >= later
    };
    assert_eq!(stored(&mut server).iter().filter(is_stamped).count(), 4);
}

#[test]
fn settings_that_change_during_a_job_apply_to_its_batch() {
    for is_compacted in [false, true] {
        let mut server = SimShard::create(SEED, &Setup::default());
        let (mut wire, mut settings) = (begin_job(&mut server), Setup::default().settings);
        settings.compression = Some(Target { codec: Codec::Lz4, level: None });
        settings.log.compacted = is_compacted;
        server.mail.send(ToShard::Alter(server.handles[0], Box::new(settings)));
        let error = server.response(&mut wire).header.error;
        let codecs: Vec<_> = stored(&mut server).iter().filter_map(BatchHeader::codec).collect();
        let wanted = if is_compacted {
            (ErrorCode::InvalidRecord.code(), vec![])
        } else {
            (0, vec![Codec::Lz4])
        };
        assert_eq!((error, codecs), wanted);
    }
}

#[test]
fn the_result_for_a_deleted_partition_does_not_pass_to_the_next_batch() {
    let mut server = SimShard::create(SEED, &Setup { partitions: 2, ..Setup::default() });
    let mut wire = begin_job(&mut server);
    server.mail.send(ToShard::Drop(server.handles.remove(0)));
    assert!(!server.response(&mut wire).header.is_ok());
    server.produce(&mut wire, server.handles[0], &timed_batch(2, Codec::Zstd));
    assert_eq!(stored(&mut server)[0].records_count, 2);
}

#[test]
fn a_lookup_by_time_does_not_skip_a_batch_that_is_too_large_to_decode() {
    let world = SimShard::create(SEED, &Setup::default()).world;
    world.kill();
    let path = partition_dir(0).join(file_name(0, FileKind::Log));
    world.write_file_durably(path, timed_batch(70_000, Codec::Zstd));
    let mut server = SimShard::serve(world, &Setup::default(), false);
    let mut wire = server.connect();
    let found = server.call(&mut wire, &by_time(server.handles[0], 69_999));
    assert_eq!(ListOffsetsResponse::parse(&found.body).unwrap().offset, 0);
}
