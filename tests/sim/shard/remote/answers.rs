//! A tiered log gives the answers of its untiered twin.

use ringlog_engine::format::batch::scan;
use ringlog_kafka::messages as kafka;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::aborted::AbortedRequest;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchResponse, Isolation};
use ringlog_wire::protocol::offsets::{
    DeleteRecordsRequest, ListOffsetsRequest, ListOffsetsResponse, special,
};
use ringlog_wire::types::{Handle, Offset};

use super::tiered::{Layout, Tiered, deferrable, offsets, stored};
use crate::shard::harness::{Setup, Wire};
use crate::shard::{all_paths, ask, part};
use crate::support::kafka::{fetch, fetched, frame, response};
use crate::support::written::Written;

/// Reads the tiered log from its start up to `end`, and returns its whole batches.
fn read_all(tiered: &mut Tiered, end: i64, max_bytes: u32) -> Vec<u8> {
    let (mut bytes, mut offset) = (Vec::new(), 0);
    while offset < end {
        let response = tiered.call(&ask(&[part(tiered.tiered, offset, max_bytes)], 1 << 20, 1, 0));
        let before = offset;
        for batch in scan(FetchResponse::parse(&response.body).unwrap().parts[0].bytes) {
            bytes.extend(batch.bytes);
            offset = batch.header.next_offset();
        }
        assert!(offset > before, "no progress at {before}: {:?}", offsets(&response));
    }
    bytes
}

fn list(tiered: &mut Tiered, handle: Handle, timestamp: i64) -> ListOffsetsResponse {
    let isolation = Isolation::ReadUncommitted;
    let response = tiered.call(&ListOffsetsRequest { handle, timestamp, isolation });
    assert!(response.header.is_ok(), "{}", response.message());
    ListOffsetsResponse::parse(&response.body).unwrap()
}

#[test]
fn evicted_records_come_back_byte_for_byte_on_every_send_path() {
    for setup in all_paths() {
        let layout = Layout { setup, batches_per_chunk: 3, ..Layout::plain() };
        let mut tiered = Tiered::start(&layout);
        tiered.server.world.faults(|faults| faults.short_read_per_mille = 200);
        assert!(read_all(&mut tiered, 40, 2500) == layout.segments.concat());
    }
}

#[test]
fn a_remote_read_is_not_served_from_the_direct_writers_memory() {
    let setup = Setup::default().log(|log| log.direct = true);
    let segments = vec![stored(0, &[0]), stored(1, &[1])];
    let mut tiered = Tiered::start(&Layout { setup, ..Layout::of(segments, 1) });
    tiered.server.produce(&mut tiered.wire, tiered.tiered, &stored(0, &[2]));
    let response = tiered.call(&deferrable(&[part(tiered.tiered, 0, 1 << 20)]));
    assert_eq!(offsets(&response), [Ok(vec![0])]);
}

#[test]
fn a_read_in_a_gap_continues_in_the_next_chunk_or_segment() {
    let segment = |offsets: &[i64]| offsets.iter().flat_map(|at| stored(*at, &[*at])).collect();
    let segments = vec![segment(&[0, 3, 6, 7]), segment(&[10, 11]), segment(&[20])];
    let mut tiered = Tiered::start(&Layout::of(segments, 2));
    for (offset, first) in [(1, 3), (4, 6), (8, 10), (12, 20), (19, 20)] {
        let response = tiered.call(&deferrable(&[part(tiered.tiered, offset, 1)]));
        assert_eq!(offsets(&response), [Ok(vec![first])], "from {offset}");
    }
}

#[test]
fn remote_and_local_parts_share_the_size_limit() {
    let mut tiered = Tiered::start(&Layout::plain());
    let parts = [part(tiered.tiered, 0, 1 << 20), part(tiered.twin, 0, 1 << 20)];
    let batch_len = stored(0, &[0]).len();
    let response = tiered.call(&ask(&parts, 1, 1, 0));
    assert_eq!(crate::shard::lens(&response), [batch_len, 0]);
    let response = tiered.call(&ask(&parts, 3 * batch_len as u32, 1, 0));
    assert_eq!(offsets(&response), [Ok(vec![0, 1]), Ok(vec![0])]);
    let parts = [part(tiered.twin, 7, 1 << 20), parts[0]];
    let response = tiered.call(&ask(&parts, 2 * batch_len as u32, 1, 0));
    assert_eq!(offsets(&response), [Ok(vec![7]), Ok(vec![0])]);
}

#[test]
fn a_damaged_range_is_reported_and_the_rest_can_be_read() {
    let mut tiered = Tiered::start(&Layout { damaged: Some(2), ..Layout::plain() });
    let parts = [3, 4].map(|offset| part(tiered.tiered, offset, 1 << 20));
    let (code, message) = offsets(&tiered.call(&deferrable(&parts[..1]))).remove(0).unwrap_err();
    assert_eq!(code, ErrorCode::CorruptMessage.code());
    assert!(message.contains(".log") && message.contains("continue at 4"), "{message}");
    assert_eq!(offsets(&tiered.call(&deferrable(&parts[1..]))), [Ok(vec![4, 5])]);
    let handle = tiered.tiered;
    assert_eq!(list(&mut tiered, handle, 2).offset, 4);
}

/// The timestamps rise, but not steadily. The greatest is in the first batch, and the next ones
/// follow in later batches, chunks and segments, so each log start offset has another maximum.
#[test]
fn lookups_by_time_equal_those_of_the_twin_after_every_deletion() {
    let peaks = [(1, 990), (2, 980), (7, 970), (25, 960), (40, 950), (75, 950), (110, 940)];
    let time = |offset: i64| {
        let peak = peaks.iter().find(|(at, _)| *at == offset);
        peak.map_or(offset * 5 + offset * 37 % 61, |(_, time)| *time)
    };
    let batch = |at: i64| stored(at * 3, &[0, 1, 2].map(|record| time(at * 3 + record)));
    let segments = (0..4).map(|at| (at * 12..at * 12 + 12).flat_map(batch).collect()).collect();
    let mut tiered = Tiered::start(&Layout::of(segments, 6));
    let handles = [tiered.tiered, tiered.twin];
    for before in [0, 2, 3, 8, 26, 41, 76, 107, 111] {
        for handle in handles {
            // The log start moves at once. Its ack would wait for the control thread.
            tiered.server.connect().send(&DeleteRecordsRequest { handle, before });
        }
        tiered.run_ms(1);
        assert_eq!(list(&mut tiered, handles[0], special::EARLIEST).offset, before);
        for timestamp in [special::MAX_TIMESTAMP, 0, 945, 955, 975, 991]
            .into_iter()
            .chain((before * 5 + 30..800).step_by(97))
        {
            let [found, wanted] = handles.map(|handle| list(&mut tiered, handle, timestamp));
            assert_eq!(found, wanted, "time {timestamp} from offset {before}");
        }
    }
}

#[test]
fn list_offsets_tells_the_tiers_apart_without_a_download() {
    let setup = Setup { kafka: true, ..Setup::default() };
    let mut tiered = Tiered::start(&Layout { setup, ..Layout::plain() });
    for (timestamp, wanted) in [(-2, [0, 0]), (-4, [32, 0]), (-5, [31, -1]), (-6, [32, -1])] {
        let partitions = [0, 1].map(|partition_index| kafka::ListOffsetsPartition {
            partition_index,
            timestamp,
            ..Default::default()
        });
        let topic = kafka::ListOffsetsTopic { name: "t".into(), partitions: partitions.into() };
        let request = kafka::ListOffsetsRequest { topics: vec![topic], ..Default::default() };
        tiered.wire.raw(&frame(7, request, &[]));
        let listed = response::<kafka::ListOffsetsRequest>(7, &tiered.served(Wire::poll_frame));
        let found: Vec<i64> = listed.topics[0].partitions.iter().map(|one| one.offset).collect();
        assert_eq!(found, wanted, "{timestamp}");
    }
    assert_eq!(tiered.ordered, 0);
}

/// Transactions are aborted at offsets 3 and 8, and the one from offset 10 on never ends.
fn with_transactions(setup: Setup) -> Layout {
    let (mut log, mut segments) = (Written::default(), Vec::new());
    log.data(Some((9, 0)), 3);
    log.marker(9, false);
    log.data(Some((8, 0)), 2);
    segments.push(std::mem::take(&mut log.bytes));
    log.data(None, 2);
    log.marker(8, false);
    log.data(None, 1);
    log.data(Some((7, 0)), 2);
    log.data(None, 1);
    segments.push(std::mem::take(&mut log.bytes));
    log.data(None, 1);
    segments.push(log.bytes);
    Layout { setup, ..Layout::of(segments, 9) }
}

#[test]
fn aborted_transactions_are_listed_without_a_download() {
    let mut tiered = Tiered::start(&with_transactions(Setup::default()));
    for from in [0, 4, 9].map(|from| Offset::new(from).unwrap()) {
        let [found, wanted] = [tiered.tiered, tiered.twin]
            .map(|handle| tiered.call(&AbortedRequest { handle, from }).body);
        assert_eq!(found, wanted, "from {from}");
    }
    assert_eq!(tiered.ordered, 0);
}

#[test]
fn a_committed_read_inside_a_long_transaction_gets_a_bounded_and_complete_list() {
    let mut log = Written::default();
    log.data(Some((9, 0)), 1);
    for _ in 0..2100 {
        log.data(Some((1, 0)), 1);
        log.marker(1, false);
    }
    log.marker(9, false);
    let mut segments = vec![std::mem::take(&mut log.bytes)];
    log.data(None, 1);
    segments.push(log.bytes);
    let setup = Setup { kafka: true, ..Setup::default() };
    let layout = Layout { setup, batches_per_chunk: 500, ..Layout::of(segments, 1) };
    let mut tiered = Tiered::start(&layout);
    tiered.wire.raw(&frame(
        12,
        kafka::FetchRequest { isolation_level: 1, ..fetch(&[(0, 0)]) },
        &[],
    ));
    let (bytes, found) = fetched(12, &tiered.served(Wire::poll_frame)).remove(0);
    let listed = found.aborted_transactions.unwrap();
    assert!(listed.len() < 1024 && scan(&bytes).count() == 500, "{}", listed.len());
    for header in scan(&bytes).map(|batch| batch.header).filter(|header| !header.is_control()) {
        assert!(listed.iter().any(|one| one.first_offset == header.base_offset), "{header:?}");
    }
}

#[test]
fn committed_reads_list_aborts_and_stop_at_an_open_transaction() {
    let mut tiered = Tiered::start(&with_transactions(Setup { kafka: true, ..Setup::default() }));
    for (offset, batches, aborts) in [(0, 3, 2), (4, 1, 1), (6, 3, 1), (9, 1, 0), (10, 0, 0)] {
        let [(bytes, found), (twin_bytes, twin)] = [0, 1].map(|partition| {
            let request =
                kafka::FetchRequest { isolation_level: 1, ..fetch(&[(partition, offset)]) };
            tiered.wire.raw(&frame(12, request, &[]));
            fetched(12, &tiered.served(Wire::poll_frame)).remove(0)
        });
        assert_eq!(
            (&bytes, &found.aborted_transactions),
            (&twin_bytes, &twin.aborted_transactions)
        );
        let counts = (scan(&bytes).count(), found.aborted_transactions.unwrap().len());
        assert_eq!((counts, found.last_stable_offset), ((batches, aborts), 10), "from {offset}");
    }
}

/// KafkaJS takes the list in the order given, so a transaction that ends first but begins later
/// would hide the one before it.
#[test]
fn aborted_transactions_are_listed_by_first_offset_and_only_for_the_fetched_records() {
    let mut log = Written::default();
    log.data(Some((1, 0)), 2);
    log.data(Some((2, 0)), 2);
    log.marker(2, false);
    (0..300).for_each(|_| log.data(None, 5));
    let later = log.next;
    log.data(Some((3, 0)), 1);
    log.marker(3, false);
    let mut segments = vec![std::mem::take(&mut log.bytes)];
    log.data(Some((4, 0)), 1);
    log.marker(4, false);
    log.marker(1, false);
    segments.push(log.bytes);
    let setup = Setup { kafka: true, ..Setup::default() };
    let mut tiered = Tiered::start(&Layout { setup, ..Layout::of(segments, 500) });
    for (max_bytes, wanted) in [(2_000, &[0, 2][..]), (1 << 20, &[0, 2, later])] {
        for partition in [0, 1] {
            let mut request =
                kafka::FetchRequest { isolation_level: 1, ..fetch(&[(partition, 0)]) };
            request.topics[0].partitions[0].partition_max_bytes = max_bytes;
            tiered.wire.raw(&frame(12, request, &[]));
            let (_, found) = fetched(12, &tiered.served(Wire::poll_frame)).remove(0);
            let listed = found.aborted_transactions.unwrap();
            let firsts: Vec<i64> = listed.iter().map(|one| one.first_offset).collect();
            assert_eq!(firsts, wanted, "{max_bytes} bytes of partition {partition}");
        }
    }
}
