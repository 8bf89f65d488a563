//! The rights that only a running transaction shows.

use ringlog_wire::protocol::groups::GroupsFrame;
use ringlog_wire::protocol::metadata;

use super::*;
use crate::support::kafka::{frame, produce_as, produced, transactional_batch};
use crate::transactions::init_request;

fn on_id(operation: i8, id: &str) -> AclCreation {
    right(operation, TRANSACTIONAL_ID, id)
}

/// Returns the producer id. The epoch is 0.
fn init(peer: &mut Peer, id: &str) -> i64 {
    let response = peer.ask(5, init_request(id, 60_000));
    assert_eq!(response.error_code, Code::NONE);
    response.producer_id
}

/// Adds partition 0 of each topic, as a producer of the old protocol does. Returns the errors.
fn add(peer: &mut Peer, id: &str, producer_id: i64, names: &[&str]) -> Vec<i16> {
    let topic = |name: &&str| AddPartitionsToTxnTopic { name: (*name).into(), partitions: vec![0] };
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: id.into(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_topics: names.iter().map(topic).collect(),
        ..Default::default()
    };
    let topics = peer.ask(3, request).results_by_topic_v3_and_below;
    topics.iter().map(|one| one.results_by_partition[0].partition_error_code.0).collect()
}

fn append_native(peer: &mut Peer, handle: Handle, batches: &[u8]) -> i16 {
    let request = NativeProduce { handle, ack: AckLevel::Durable, batches };
    native_error(&peer.call(&native(&request)).unwrap())
}

fn append_kafka(peer: &mut Peer, id: &str, batch: &[u8]) -> i16 {
    produced(12, &peer.call(&produce_as(Some(id), 12, -1, &[(0, batch)])).unwrap())[0].0
}

#[test]
fn a_guessed_producer_id_opens_no_transaction_and_enters_none() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (topic, mut admin) = (guarded.create("t"), guarded.native("admin"));
    let (mut kafka, mut own) = (guarded.kafka("alice"), guarded.native("alice"));
    let rights = [right(WRITE, TOPIC, "t"), on_id(WRITE, "hers"), on_id(WRITE, "his")];
    guarded.set_rights(&rights[..2]);
    let his = init(&mut guarded.admin, "his");
    let record = |sequence| transactional_batch(his, 0, sequence, b"value");
    // The transaction is open in the second pass.
    for sequence in 0..2 {
        assert_eq!(append_native(&mut own, topic.handle, &record(sequence)), 53);
        assert_eq!(append_kafka(&mut kafka, "his", &record(sequence)), 53);
        assert_eq!(append_kafka(&mut kafka, "hers", &record(sequence)), 49);
        assert_eq!(append_native(&mut admin, topic.handle, &record(sequence)), 0);
    }
    guarded.set_rights(&rights);
    assert_eq!(append_native(&mut own, topic.handle, &record(2)), 0);
    assert_eq!(append_kafka(&mut kafka, "his", &record(3)), 0);
    guarded.set_rights(&rights[..2]);
    assert_eq!(append_native(&mut own, topic.handle, &record(4)), 53, "the right was revoked");
}

#[test]
fn partitions_and_offsets_join_a_transaction_only_with_the_right_on_their_topic() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let mut alice = guarded.kafka("alice");
    let names = ["written", "read"].map(|name| guarded.create(name).name);
    let [written, read] = [right(WRITE, TOPIC, names[0]), right(READ, TOPIC, names[1])];
    guarded.set_rights(&[written, read, on_id(WRITE, "id"), right(READ, GROUP, "g")]);
    let producer_id = init(&mut alice, "id");
    assert_eq!(add(&mut alice, "id", producer_id, &names), [55, 29]);
    assert_eq!(add(&mut alice, "id", producer_id, &names[..1]), [0]);
    let topics = names.map(|name| TxnOffsetCommitRequestTopic {
        name: name.into(),
        partitions: vec![Default::default()],
        ..Default::default()
    });
    let request = TxnOffsetCommitRequest {
        transactional_id: "id".into(),
        group_id: "g".into(),
        producer_id,
        topics: topics.into(),
        ..Default::default()
    };
    let topics = alice.ask(5, request).topics;
    assert!(topics.iter().map(|one| one.partitions[0].error_code.0).eq([29, 0]), "{topics:?}");
}

#[test]
fn only_the_transactions_and_topics_that_the_user_may_describe_are_shown() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (mut admin, mut alice) = (guarded.native("admin"), guarded.native("alice"));
    let topics = ["secret-topic", "shown-topic"].map(|name| guarded.create(name));
    for id in ["secret-id", "shown-id"] {
        let batch = transactional_batch(init(&mut guarded.admin, id), 0, 0, b"value");
        topics.iter().for_each(|one| assert_eq!(append_native(&mut admin, one.handle, &batch), 0));
    }
    guarded.set_rights(&[on_id(DESCRIBE, "shown-id"), right(DESCRIBE, TOPIC, "shown-topic")]);
    let describe = DescribeTransactionsRequest { transactional_ids: vec!["shown-id".into()] };
    let list = ListTransactionsRequest::default();
    for (request, shown) in
        [(frame(0, describe, &[]), "shown-topic"), (frame(2, list, &[]), "shown-id")]
    {
        for (peer, sees_all) in [(&mut admin, true), (&mut alice, false)] {
            let response = peer.call(&native(&GroupsFrame(&request))).unwrap();
            assert!(has(&response, shown));
            assert_eq!(has(&response, "secret-"), sees_all);
        }
    }
}

#[test]
fn not_even_an_administrator_appends_to_the_state_of_transactions() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (name, mut admin) = ("__transaction_state", guarded.native("admin"));
    init(&mut guarded.admin, "id");
    let found = admin.call(&native(&metadata::MetadataRequest::Names(vec![name]))).unwrap();
    let found = metadata::MetadataResponse::parse(&found[BODY_AT..]).unwrap();
    let mut keyed = ringlog_engine::format::builder::BatchBuilder::new();
    keyed.append(Some(b"key"), None, &[], 1_000);
    let handle = found.topics[0].partitions[0].handle;
    assert_eq!(append_native(&mut admin, handle, keyed.finish(Codec::None, None).unwrap()), 17);
    guarded.set_rights(&[right(ALL, TOPIC, "*")]);
    let delete = native(&ringlog_wire::protocol::topics::DeleteRequest { name });
    assert_eq!(native_error(&guarded.native("alice").call(&delete).unwrap()), 29);
}

/// A connection remembers a few producer ids that it may use, and these ids compete for that.
#[test]
fn a_transaction_of_ones_own_gives_no_way_into_those_of_others() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (topic, mut admin) = (guarded.create("t"), guarded.native("admin"));
    guarded.set_rights(&[right(WRITE, TOPIC, "t"), on_id(WRITE, "hers")]);
    let mut alice = guarded.native("alice");
    let hers = transactional_batch(init(&mut guarded.admin, "hers"), 0, 0, b"value");
    assert_eq!(append_native(&mut alice, topic.handle, &hers), 0);
    for number in 0..8 {
        let other = init(&mut guarded.admin, &format!("other-{number}"));
        let record = |sequence| transactional_batch(other, 0, sequence, b"value");
        assert_eq!(append_native(&mut admin, topic.handle, &record(0)), 0);
        assert_eq!(append_native(&mut alice, topic.handle, &record(1)), 53);
    }
}

#[test]
fn the_right_on_a_topic_finds_fences_and_extends_no_transaction() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    guarded.create("t");
    guarded.set_rights(&[right(ALL, TOPIC, "t"), on_id(ALL, "hers")]);
    let (mut alice, producer_id) = (guarded.kafka("alice"), init(&mut guarded.admin, "his"));
    let denied = Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    let find = FindCoordinatorRequest { key: "his".into(), key_type: 1, ..Default::default() };
    assert_eq!(alice.ask(3, find).error_code, denied);
    assert_eq!(alice.ask(5, init_request("his", 60_000)).error_code, denied);
    assert_eq!(add(&mut alice, "his", producer_id, &["t"]), [denied.0]);
}

/// A marker in `__transaction_state` would be an append by a client.
#[test]
fn no_right_adds_an_internal_topic_to_a_transaction() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (name, producer_id) = ("__transaction_state", init(&mut guarded.admin, "id"));
    assert_eq!(add(&mut guarded.admin, "id", producer_id, &[name]), [29]);
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: "id".into(),
        producer_id,
        topics: vec![AddPartitionsToTxnTopic { name: name.into(), partitions: vec![0] }],
        ..Default::default()
    };
    let request =
        AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() };
    let topic = guarded.admin.ask(5, request).results_by_transaction.remove(0).topic_results;
    assert_eq!(topic[0].results_by_partition[0].partition_error_code.0, 17);
}

#[test]
fn create_on_the_cluster_does_not_cover_the_state_of_transactions() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    guarded.set_rights(&[on_cluster(CREATE)]);
    let mut alice = guarded.native("alice");
    for (name, error) in [("t", 0), ("__transaction_state", 29)] {
        let request = native(&CreateRequest { name, partitions: 1, configs: Vec::new() });
        assert_eq!(native_error(&alice.call(&request).unwrap()), error);
    }
}
