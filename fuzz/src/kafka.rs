//! Requests of the Kafka protocol. The input is a frame without its length. Whatever the codec can
//! read, it must write so that it reads the same again. A shard on the simulated machine then gets
//! the frame, and whatever it answers must be a response to that request. Requests
//! about transactions also reach a coordinator: see `transactions.rs` and `consumers.rs`.

use ringlog_kafka::{ApiKey, ParsedRequest, Request};

use super::kafka_frames::produce;
use super::shard::{Setup, SimShard, batch};

pub fn run(bytes: &[u8]) {
    let frame = [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let _ = ringlog_kafka::stored::GroupRecord::parse(bytes, Some(&bytes[bytes.len() / 2..]));
    let _ = ringlog_kafka::stored::TransactionRecord::parse(bytes, Some(&bytes[bytes.len() / 2..]));
    let Ok(ParsedRequest { head, client_id, request }) = ParsedRequest::read(&frame) else {
        return;
    };
    let written = head.request(&client_id, &request).filled_from(&frame);
    let again = ParsedRequest::read(&written).expect("what was written can be read").request;
    assert_eq!(head.request(&client_id, &again).filled_from(&written), written);
    // Batches may lie elsewhere in the second frame.
    assert!(again == request || head.api == ApiKey::Produce);

    if head.api.is_consumer_protocol() || head.api == ApiKey::AlterPartitionReassignments {
        return super::consumers::run(head, &frame);
    }
    let has_id = matches!(&request, Request::Produce(one) if one.transactional_id.is_some());
    if has_id || request.is_for_coordinator() && !head.api.is_about_groups() {
        return super::transactions::run(head, &frame);
    }
    let mut served = SimShard::create(0, &Setup { kafka: true, ..Setup::default() }.flush("os"));
    let mut wire = served.connect();
    wire.raw(&produce(9, 0, &[(0, &batch(&[b"a", b"b"]))]));
    served.run_us(300);
    wire.raw(&frame);
    served.run_us(1000);
    if let Some(response) = wire.poll_frame() {
        head.read_response(&response).expect("a response to this request");
    }
}
