//! Every bound on memory follows the limit, and what does not fit is refused with a reason.

use std::io::Write;

use ringlog_engine::format::batch::Codec;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::errors::ErrorCode;

use super::{MIB, append, batch, peak_bytes, small_server, small_server_on};
use crate::support::kafka::{fetch, fetched, frame, produce, produced};

#[test]
fn flags_that_cannot_fit_are_kept_and_said_at_the_start() {
    assert_eq!(small_server(1, &[]).server.lines("the limit is"), [""; 0]);
    let served = small_server(1, &["--shard-memory=200MiB"]);
    let said = served.server.lines("the limit is 128 MiB");
    assert!(said[0].contains("--shard-memory (200MiB)"), "{said:?}");
}

#[test]
fn partitions_that_do_not_fit_are_refused() {
    let served = small_server(3, &[]);
    let refused = served.server.client().create_topic("many", 20_000, &[]);
    assert!(refused.unwrap_err().to_string().contains("--partitions-max"));
    served.server.kill();
    let served = small_server_on(served.dir, &["--partitions-max=1"]);
    assert_eq!(served.server.lines("the data has 3 partitions").len(), 1);
}

#[test]
fn a_batch_that_expands_beyond_the_memory_is_refused() {
    let served = small_server(1, &[]);
    let (fits, too_large) = (batch(4 * MIB, Codec::Zstd, -1), batch(30 * MIB, Codec::Zstd, -1));
    let answers = append(&mut served.connect(0), &[(0, &fits), (0, &too_large)]);
    assert_eq!(answers[0].error_code, Code::NONE);
    assert_eq!(answers[1].error_code.0, ErrorCode::MessageTooLarge.code());
}

#[test]
fn a_high_compression_level_does_not_take_the_memory() {
    let flags =
        ["--topic-default=compression.type=zstd", "--topic-default=compression.zstd.level=22"];
    let served = small_server(1, &flags);
    let answers = append(&mut served.connect(0), &[(0, &batch(1000, Codec::None, -1))]);
    assert_eq!(answers[0].error_code, Code::NONE);
}

#[test]
fn new_producers_are_refused_when_no_more_fit_and_known_ones_go_on() {
    let served = small_server(50, &[]);
    let mut peer = served.connect(0);
    let mut append_as = |one: &[u8]| {
        let batches: Vec<_> = (0..50).map(|partition| (partition, one)).collect();
        append(&mut peer, &batches).remove(49)
    };
    let mut answers = (0..1000).map(|producer| append_as(&batch(1, Codec::None, producer)));
    let refused = answers.find(|one| one.error_code != Code::NONE).expect("a refusal");
    assert_eq!(refused.error_code.0, ErrorCode::PolicyViolation.code());
    assert!(refused.error_message.unwrap().contains("idempotent producers"));
    let repeat = append_as(&batch(1, Codec::None, 0));
    assert_eq!((repeat.error_code, repeat.base_offset), (Code::NONE, 0));
    assert_eq!(append_as(&batch(1, Codec::None, -1)).error_code, Code::NONE);
}

#[test]
fn a_segment_is_rolled_before_its_index_outgrows_the_memory() {
    // With an entry for every batch, the indexes have a tenth of the size of these records.
    let served = small_server(1, &["--topic-default=index.interval.bytes=0"]);
    let (mut peer, one) = (served.connect(0), batch(1, Codec::None, -1));
    let client = served.server.client();
    let handle = client.partition("t", 0).unwrap().handle;
    let batches = one.repeat(10_000);
    let request = ringlog_wire::protocol::produce::ProduceRequest {
        handle,
        ack: ringlog_wire::types::AckLevel::Written,
        batches: &batches,
    };
    for _ in 0..60 {
        client.call(ringlog_wire::types::ShardId(0), &request).unwrap();
    }
    let files = std::fs::read_dir(served.dir.path().join("data/t-0")).unwrap();
    let logs =
        files.filter(|file| file.as_ref().unwrap().path().extension() == Some("log".as_ref()));
    assert_eq!(logs.count(), 2);
    let answer = peer.call(&frame(12, fetch(&[(0, 500_000)]), &[])).unwrap();
    assert_eq!(fetched(12, &answer)[0].0[..8], 500_000_i64.to_be_bytes());
}

#[test]
fn waiting_fetches_take_bounded_memory_and_hold_up_no_append() {
    let served = small_server(200, &[]);
    let places: Vec<_> = (0..200).map(|partition| (partition, 0)).collect();
    let waits =
        FetchRequest { min_bytes: i32::MAX, max_wait_ms: i32::MAX, ..fetch(&places[..100]) };
    let (before, request) = (peak_bytes(&served), frame(12, waits, &[]).repeat(8));
    let consumers = (0..300).map(|_| {
        let mut peer = served.connect(0);
        peer.0.write_all(&request).unwrap();
        peer
    });
    let _consumers: Vec<_> = consumers.collect();
    let (mut peer, one) = (served.connect(0), batch(1, Codec::None, -1));
    for offset in 0..50 {
        assert_eq!(produced(9, &peer.call(&produce(9, 1, &[(199, &one)])).unwrap()), [(0, offset)]);
    }
    let answer = peer.call(&frame(12, fetch(&[(199, 49)]), &[])).unwrap();
    assert_eq!(fetched(12, &answer)[0].0.len(), one.len());
    assert!(peak_bytes(&served) - before < 20 * MIB, "{}", peak_bytes(&served) - before);
}

#[test]
fn many_producers_that_wait_for_memory_all_get_their_turn() {
    let served = small_server(1, &[]);
    let request = produce(9, 1, &[(0, &batch(500_000, Codec::None, -1))]);
    std::thread::scope(|scope| {
        for mut peer in (0..150).map(|_| served.connect(0)).collect::<Vec<_>>() {
            let request = &request;
            scope.spawn(move || {
                assert_eq!(produced(9, &peer.call(request).expect("a response"))[0].0, 0)
            });
        }
    });
    assert!(peak_bytes(&served) < 80 * MIB, "{}", peak_bytes(&served));
}

#[test]
fn a_list_that_would_fill_the_memory_is_not_decoded() {
    let served = small_server(1, &[]);
    let groups = (0..150_000).map(|number| number.to_string()).collect();
    let request = DescribeGroupsRequest { groups, include_authorized_operations: false };
    assert_eq!(served.connect(0).call(&frame(5, request, &[])), None);
    assert_eq!(served.server.lines("more items than one request may have").len(), 1);
}
