//! A shard's part in transactions. The test plays the coordinator, so it decides when each answer,
//! grant and marker arrives.

use ringlog_engine::format::batch::TimestampType::CreateTime;
use ringlog_engine::format::batch::scan;
use ringlog_engine::log::{Marker, Waiter};
use ringlog_engine::messages::{Caller, ToDispatcher, ToShard};
use ringlog_kafka::messages::*;
use ringlog_kafka::{ApiKey, Code, Request, RequestHead, Response};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::offsets::InitProducerResponse;
use ringlog_wire::protocol::transactions::EndTransactionRequest;
use ringlog_wire::types::{AckLevel, Micros};

use super::SEED;
use super::harness::{Setup, SimShard, Wire, batch};
use crate::support::kafka::{
    fetch, fetched, frame, produce, produce_as, produced, response, transactional_batch,
};

const PRODUCER: i64 = 9;

struct Scene {
    served: SimShard,
    wire: Wire,
}

/// A shard's request for verification.
struct Question {
    caller: Caller,
    asked: AddPartitionsToTxnTransaction,
}

impl Question {
    fn partitions(&self) -> &[i32] {
        &self.asked.topics[0].partitions
    }
}

fn record(sequence: i32) -> Vec<u8> {
    transactional_batch(PRODUCER, 0, sequence, b"value")
}

impl Scene {
    fn new(kafka: bool) -> Scene {
        let setup = Setup { kafka, partitions: 3, ..Setup::default() }.flush("os");
        let mut served = SimShard::create(SEED, &setup);
        Scene { wire: served.connect(), served }
    }

    /// Lets the shard do all that it can without the coordinator.
    fn settle(&mut self) {
        for _ in 0..100 {
            self.served.world.advance(Micros(500));
            self.served.turns(4);
        }
    }

    fn produce(&mut self, version: i16, batches: &[(i32, &[u8])]) {
        self.wire.raw(&produce_as(Some("id"), version, -1, batches));
    }

    fn next(&mut self) -> Option<Vec<u8>> {
        self.settle();
        self.wire.poll_frame()
    }

    fn produced(&mut self, version: i16) -> Vec<(i16, i64)> {
        produced(version, &self.next().expect("a response"))
    }

    /// The only request that the shard has for the coordinator, if it has one.
    fn forwarded(&mut self) -> Option<(Caller, Request)> {
        self.settle();
        let mut calls = self.served.heard.drain(..).filter_map(|message| match message {
            ToDispatcher::Kafka { call, .. } => Some((call.caller, call.request)),
            _ => None,
        });
        let first = calls.next();
        assert!(calls.next().is_none(), "one question at a time");
        first
    }

    fn question(&mut self) -> Question {
        let Some((caller, Request::AddPartitionsToTxn(mut request))) = self.forwarded() else {
            panic!("the shard has not asked");
        };
        Question { caller, asked: request.transactions.remove(0) }
    }

    fn respond(&mut self, caller: Caller, response: Response) {
        caller.respond(std::slice::from_ref(&self.served.mail), &response);
    }

    /// Grants the partitions whose code is `NONE`, and answers.
    fn answer(&mut self, Question { caller, asked }: Question, code_of: impl Fn(i32) -> Code) {
        for &index in asked.topics[0].partitions.iter().filter(|at| code_of(**at) == Code::NONE) {
            let handle = self.served.handles[index as usize];
            self.served.shard.simulate_on_log(handle, |log| log.grant(PRODUCER, 0));
        }
        let topic_results = vec![asked.topics[0].results(code_of)];
        let results_by_transaction =
            vec![AddPartitionsToTxnResult { transactional_id: String::new(), topic_results }];
        let response = AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() };
        self.respond(caller, response.into());
    }

    fn grant_all(&mut self) {
        let question = self.question();
        self.answer(question, |_| Code::NONE);
    }

    /// Aborts in partition 0, without a new epoch, as the old protocol does.
    fn abort(&mut self) {
        let (handle, world) = (self.served.handles[0], self.served.world.clone());
        let marker = Marker { producer_id: PRODUCER, epoch: 0, commit: false };
        let append = |log: &mut ringlog_engine::log::Partition| {
            log.append_marker(marker, CreateTime, Waiter(u64::MAX), world.now(), world.wall_ms())
        };
        self.served.shard.simulate_on_log(handle, append).unwrap().unwrap();
    }

    /// The last stable offset and the high watermark of partition 0.
    fn ends(&mut self) -> (i64, i64) {
        self.settle();
        let ends = self.served.shard.simulate_on_log(self.served.handles[0], |log| {
            (log.last_stable().get(), log.high_watermark().get())
        });
        ends.unwrap()
    }
}

#[test]
fn the_coordinator_is_asked_once_for_a_request_and_not_again_within_the_transaction() {
    for (version, verify_only) in [(11, true), (12, false)] {
        let mut scene = Scene::new(true);
        scene.produce(version, &[(0, &record(0)), (1, &batch(&[b"plain"])), (2, &record(0))]);
        let question = scene.question();
        let asked = &question.asked;
        assert_eq!((&*asked.transactional_id, asked.producer_id), ("id", PRODUCER));
        assert_eq!((question.partitions(), asked.verify_only), (&[0, 2][..], verify_only));
        scene.answer(question, |_| Code::NONE);
        assert_eq!(scene.produced(version), [(0, 0); 3]);
        scene.produce(version, &[(0, &record(1)), (2, &record(0))]);
        assert_eq!(scene.produced(version), [(0, 1), (0, 0)], "a new batch, and a repeat");
        assert!(scene.forwarded().is_none());
    }
}

/// KAFKA-14920.
#[test]
fn nothing_overtakes_a_held_batch_and_other_connections_are_served_meanwhile() {
    let mut scene = Scene::new(true);
    (0..3).for_each(|sequence| scene.produce(12, &[(0, &record(sequence))]));
    let question = scene.question();
    // The grant alone would let the later batches pass.
    scene.served.shard.simulate_on_log(scene.served.handles[0], |log| log.grant(PRODUCER, 0));
    let mut other = scene.served.connect();
    other.raw(&produce(12, -1, &[(0, &batch(&[b"plain"]))]));
    assert_eq!(scene.next(), None);
    assert_eq!(produced(12, &other.poll_frame().unwrap()), [(0, 0)]);
    scene.answer(question, |_| Code::NONE);
    (1..4).for_each(|offset| assert_eq!(scene.produced(12), [(0, offset)]));
}

/// KAFKA-14920.
#[test]
fn a_temporary_failure_closes_the_connection_so_that_the_batches_come_again_in_order() {
    for code in [Some(Code::CONCURRENT_TRANSACTIONS), Some(Code::COORDINATOR_NOT_AVAILABLE), None] {
        let mut scene = Scene::new(true);
        (0..2).for_each(|sequence| scene.produce(12, &[(0, &record(sequence))]));
        let question = scene.question();
        match code {
            Some(code) => scene.answer(question, |_| code),
            None => {
                let (to, error) = (question.caller.waiter, ErrorCode::KafkaStorageError);
                scene.served.mail.send(ToShard::Reply {
                    to,
                    result: Err(ringlog_engine::messages::internal::InternalError {
                        code: error,
                        why: "full".into(),
                    }),
                });
            }
        }
        assert!(scene.next().is_none() && scene.wire.socket.at_end());
        assert!(scene.forwarded().is_none());
        scene.wire = scene.served.connect();
        (0..2).for_each(|sequence| scene.produce(12, &[(0, &record(sequence))]));
        scene.grant_all();
        (0..2).for_each(|offset| assert_eq!(scene.produced(12), [(0, offset)]));
    }
}

/// KAFKA-14884.
#[test]
fn a_marker_between_the_verification_and_the_append_leaves_no_transaction_hanging() {
    let mut scene = Scene::new(true);
    scene.produce(9, &[(0, &record(0))]);
    scene.grant_all();
    scene.abort();
    let again = scene.question();
    scene.answer(again, |_| Code::TRANSACTION_ABORTABLE);
    assert_eq!(scene.produced(9), [(Code::INVALID_TXN_STATE.0, -1)]);
    assert_eq!(scene.ends(), (1, 1), "the log has only the marker");
}

#[test]
fn a_refusal_has_the_code_of_the_requests_version_and_spares_the_other_partitions() {
    let cases = [
        (10, Code::TRANSACTION_ABORTABLE, Code::INVALID_TXN_STATE),
        (11, Code::TRANSACTION_ABORTABLE, Code::TRANSACTION_ABORTABLE),
        (12, Code::PRODUCER_FENCED, Code::INVALID_PRODUCER_EPOCH),
        (12, Code::INVALID_PRODUCER_ID_MAPPING, Code::INVALID_PRODUCER_ID_MAPPING),
    ];
    for (version, answered, told) in cases {
        let mut scene = Scene::new(true);
        scene.produce(version, &[(0, &record(0)), (1, &record(0)), (2, &record(0))]);
        let question = scene.question();
        scene.answer(question, |index| {
            [Code::OPERATION_NOT_ATTEMPTED, answered][index as usize % 2]
        });
        let again = scene.question();
        assert_eq!(again.partitions(), [0, 2]);
        scene.answer(again, |_| Code::NONE);
        assert_eq!(scene.produced(version), [(0, 0), (told.0, -1), (0, 0)]);
        scene.produce(version, &[(1, &record(0))]);
        assert_eq!(scene.question().partitions(), [1], "a refusal holds for one request");
    }
}

/// Each question may cost the coordinator a flush.
#[test]
fn the_coordinator_is_asked_once_for_the_partitions_of_a_streamed_request() {
    let mut scene = Scene::new(true);
    let large = transactional_batch(PRODUCER, 0, 0, &vec![5; 600 << 10]);
    scene.produce(12, &[(0, &large), (1, &large), (2, &large)]);
    let question = scene.question();
    assert_eq!((&*question.asked.transactional_id, question.partitions()), ("id", &[0, 1, 2][..]));
    scene.answer(question, |_| Code::NONE);
    assert_eq!(scene.produced(12), [(0, 0); 3]);
}

#[test]
fn a_transactional_batch_needs_an_id_and_an_ack() {
    let mut scene = Scene::new(true);
    for id in [None, Some("")] {
        scene.wire.raw(&produce_as(id, 12, -1, &[(0, &record(0))]));
        assert_eq!(scene.produced(12), [(Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED.0, -1)]);
    }
    scene.wire.raw(&produce_as(Some("id"), 12, 0, &[(0, &record(0))]));
    assert!(scene.forwarded().is_none() && scene.wire.socket.at_end());
    assert_eq!(scene.ends(), (0, 0));
}

/// KAFKA-5376.
#[test]
fn a_fetch_that_waited_for_the_marker_comes_with_its_aborted_transactions() {
    for has_session in [false, true] {
        let mut scene = Scene::new(true);
        scene.produce(12, &[(0, &record(0))]);
        scene.grant_all();
        assert_eq!(scene.produced(12), [(0, 0)]);
        let mut request = FetchRequest { isolation_level: 1, min_bytes: 1, ..fetch(&[(0, 0)]) };
        if has_session {
            request.session_epoch = 0;
            scene.wire.raw(&frame(12, request.clone(), &[]));
            let session_id = response::<FetchRequest>(12, &scene.next().unwrap()).session_id;
            request = FetchRequest { session_id, session_epoch: 1, topics: Vec::new(), ..request };
        }
        scene.wire.raw(&frame(12, FetchRequest { max_wait_ms: 30_000, ..request }, &[]));
        assert_eq!(scene.next(), None);
        scene.abort();
        let (bytes, told) = fetched(12, &scene.next().expect("the marker wakes it")).remove(0);
        assert_eq!((scan(&bytes).count(), told.last_stable_offset), (2, 2));
        let aborted = AbortedTransaction { producer_id: PRODUCER, first_offset: 0 };
        assert_eq!(told.aborted_transactions, Some(vec![aborted]));
    }
}

#[test]
fn a_native_batch_adds_its_partition_and_cannot_hide_behind_another() {
    let mut scene = Scene::new(false);
    let handle = scene.served.handles[0];
    scene.wire.produce(handle, AckLevel::Written, &record(0));
    let question = scene.question();
    assert!(question.asked.transactional_id.is_empty() && !question.asked.verify_only);
    scene.answer(question, |_| Code::NONE);
    assert!(scene.served.response(&mut scene.wire).header.is_ok());
    let behind_plain = [batch(&[b"plain"]), record(1)].concat();
    for (level, batches, error) in [
        (AckLevel::None, record(1), ErrorCode::InvalidRequest),
        (AckLevel::Durable, behind_plain, ErrorCode::InvalidRecord),
    ] {
        scene.wire.produce(handle, level, &batches);
        assert_eq!(scene.served.response(&mut scene.wire).header.error, error.code());
    }
    assert_eq!(scene.ends(), (0, 1));
}

#[test]
fn a_client_may_use_the_correlation_id_of_the_shards_own_requests() {
    let mut scene = Scene::new(true);
    scene.produce(12, &[(0, &record(0))]);
    let own = scene.question().caller.head;
    let exchanges: [(_, Request, Response); 2] = [
        (
            own.api,
            AddPartitionsToTxnRequest::default().into(),
            AddPartitionsToTxnResponse::default().into(),
        ),
        (ApiKey::EndTxn, EndTxnRequest::default().into(), EndTxnResponse::default().into()),
    ];
    scene.wire = scene.served.connect();
    for (api, request, response) in exchanges {
        let head = RequestHead { api, ..own };
        scene.wire.raw(&head.request("test", &request).bytes);
        let (caller, _) = scene.forwarded().expect("it is forwarded");
        let expected = head.respond(&response).bytes;
        scene.respond(caller, response);
        assert_eq!(scene.next(), Some(expected));
    }
}

#[test]
fn a_native_commit_is_kafkas_of_the_newer_protocol() {
    let mut scene = Scene::new(false);
    let commit =
        EndTransactionRequest { transactional_id: "id", producer_id: 9, epoch: 4, commit: true };
    for (error_code, told) in [
        (Code::NONE, ErrorCode::None),
        (Code::PRODUCER_FENCED, ErrorCode::InvalidProducerEpoch),
        (Code::CONCURRENT_TRANSACTIONS, ErrorCode::Overloaded),
    ] {
        scene.wire.send(&commit);
        let Some((caller, Request::EndTxn(asked))) = scene.forwarded() else { panic!("not sent") };
        assert_eq!((caller.head.version, asked.producer_epoch, asked.committed), (5, 4, true));
        let (producer_id, producer_epoch) = (9, 5);
        let ended = EndTxnResponse { throttle_time_ms: 0, error_code, producer_id, producer_epoch };
        scene.respond(caller, ended.into());
        let response = scene.served.response(&mut scene.wire);
        assert_eq!(response.header.error, told.code());
        if told == ErrorCode::None {
            let next = InitProducerResponse { producer_id, epoch: 5 };
            assert_eq!(InitProducerResponse::parse(&response.body), Ok(next));
        }
    }
    let long = "x".repeat(1 << 15);
    let request = EndTransactionRequest { transactional_id: &long, ..commit };
    assert!(scene.served.call(&mut scene.wire, &request).message().contains("1 to 32767"));
}

#[test]
fn a_batch_that_never_finds_its_grant_is_not_held_for_ever() {
    let mut scene = Scene::new(true);
    scene.produce(12, &[(0, &record(0))]);
    let is_closed = (0..20).any(|_| {
        scene.grant_all();
        scene.abort();
        scene.next().is_none() && scene.wire.socket.at_end()
    });
    assert!(is_closed);
}

#[test]
fn the_response_to_an_earlier_request_does_not_release_a_held_batch() {
    let mut scene = Scene::new(true);
    scene.produce(12, &[(0, &batch(&[b"plain"]))]);
    scene.produce(12, &[(0, &record(0))]);
    let question = scene.question();
    assert_eq!(scene.produced(12), [(0, 0)]);
    assert!(scene.forwarded().is_none());
    scene.answer(question, |_| Code::NONE);
    assert_eq!(scene.produced(12), [(0, 1)]);
}
