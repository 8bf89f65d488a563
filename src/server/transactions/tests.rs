//! Tests of the coordinator that need their own clocks, failing appends or little memory. A real
//! shard on the simulated machine stores its records and takes its markers.

#[path = "../../../tests/support/log_capture.rs"]
mod log_capture;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_kafka::{ApiRequest, Code, RequestHead};

use super::TransactionCoordinator;
use super::transaction::ProducerEpoch;
use crate::format::batch::{Attributes, Codec};
use crate::format::builder::BatchBuilder;
use crate::io::sim::World;
use crate::log::{LogConfig, Waiter};
use crate::messages::groups_mailbox::GroupsMailbox;
use crate::messages::internal::{InternalError, InternalRequest, InternalResult};
use crate::messages::{Call, CallReply, Caller, InternalTopic, ToDispatcher};
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::metadata::rights::Rights;
use crate::server::config::{Flags, ServerConfig};
use crate::server::state_store::simulated::SimulatedServer;
use crate::server::state_store::{Clocks, Mailboxes, ServerLink, Simulation};
use crate::server::state_store::{StateStore, StoreLimits, StoreTransport};
use crate::types::ShardId;

const TIMEOUT_MS: i32 = 60_000;

#[derive(Copy, Clone, PartialEq)]
enum Failure {
    NotStored,
    StoredAnyway,
}

struct Machine {
    server: Rc<SimulatedServer>,
    control: Receiver<ToDispatcher>,
    next_producer_id: Cell<i64>,
    clocks: Cell<Clocks>,
    /// How the next append to `__transaction_state` fails.
    failure: Cell<Option<Failure>>,
    appends: Cell<usize>,
}

impl Simulation for Machine {
    fn clocks(&self) -> Clocks {
        self.clocks.get()
    }

    fn run_others(&self) -> bool {
        for message in self.control.try_iter() {
            if let ToDispatcher::NewProducerId(to) = message {
                self.next_producer_id.update(|id| id + 1);
                to.send(Ok(self.next_producer_id.get())).unwrap();
            }
        }
        self.server.tick();
        true
    }
}

impl StoreTransport for Machine {
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult> {
        if matches!(requests[..], [(_, InternalRequest::Append { .. })]) {
            self.appends.update(|count| count + 1);
            if let Some(failure) = self.failure.take() {
                if failure == Failure::StoredAnyway {
                    self.server.exchange(requests);
                }
                return vec![Err(InternalError::storage("the disk has failed"))];
            }
        }
        self.server.exchange(requests)
    }

    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        self.server.prepare(topic)
    }
}

/// The group coordinator's instruction about a transaction's offsets.
#[derive(Debug, PartialEq)]
enum OffsetsStep {
    Write,
    Commit,
    Drop,
}

/// The coordinator of a server with the topic `t` of two partitions.
struct Fixture {
    world: World,
    machine: Rc<Machine>,
    catalogue: RefCell<Arc<Catalogue>>,
    coordinator: RefCell<TransactionCoordinator>,
    replies: RefCell<Vec<super::CallResult>>,
    offsets: RefCell<Vec<OffsetsStep>>,
}

impl Fixture {
    fn new(memory_bytes: usize) -> Fixture {
        let topics = [(TRANSACTIONS_TOPIC, 1), (OFFSETS_TOPIC, 1), ("t", 2)];
        let world = World::new(1);
        // The shard refuses records from the future, so its clock is ahead of every test's.
        world.set_wall_ms(1 << 41);
        let server = SimulatedServer::create(&world, &topics, &LogConfig::default());
        let (to_control, control) = sync_channel(1024);
        let mailboxes = Mailboxes { shards: vec![server.mailbox()], control: to_control };
        let clocks = Cell::new(Clocks::new(0, 1 << 40));
        let (next_producer_id, failure, appends) = Default::default();
        let machine =
            Rc::new(Machine { server, control, next_producer_id, clocks, failure, appends });
        let flags = Flags { data_dir: Some(vec!["/data".into()]), ..Flags::default() };
        let mut config = ServerConfig::resolve(flags, &[0]).unwrap();
        config.memory.transactions_bytes = memory_bytes;
        let topic = InternalTopic { name: TRANSACTIONS_TOPIC, settings: &[] };
        let limits = StoreLimits { append_bytes_max: 1 << 20, load_bytes_max: 1 << 20 };
        let store =
            StateStore::new(Rc::clone(&machine) as _, topic, limits, &machine.server.catalogue);
        let link = Rc::new(ServerLink::new(
            mailboxes,
            config.clock.clone(),
            Some(Rc::clone(&machine) as _),
        ));
        let coordinator = TransactionCoordinator::new(&config, link, store).into();
        let catalogue = Arc::clone(&machine.server.catalogue).into();
        let (replies, offsets) = Default::default();
        Fixture { world, machine, catalogue, coordinator, replies, offsets }
    }

    /// Runs one round. The shard runs only while the coordinator waits for it.
    fn round(&self, call: Option<Call>) {
        let (mut coordinator, catalogue) =
            (self.coordinator.borrow_mut(), &self.catalogue.borrow());
        coordinator.load(catalogue);
        let mut calls = coordinator.begin_round(self.machine.clocks());
        let (mailbox, inbox) = GroupsMailbox::new(1 << 20);
        if let Some(call) = call {
            mailbox.try_send(call.into(), Rights::All).unwrap();
            let queued = inbox.try_recv().unwrap();
            calls.push(coordinator.admit(queued));
        }
        let verified =
            calls.into_iter().filter_map(|call| coordinator.serve(call, catalogue, |_| Ok(0)));
        self.offsets.borrow_mut().extend(verified.map(|_| OffsetsStep::Write));
        coordinator.start_sync();
        let round = coordinator.finish_round(catalogue);
        let step = |commit| if commit { OffsetsStep::Commit } else { OffsetsStep::Drop };
        self.offsets.borrow_mut().extend(round.decisions.iter().map(|one| step(one.commit)));
        self.replies.borrow_mut().extend(round.replies);
    }

    /// Lets the shard and the coordinator do all that they can at the current time.
    fn settle(&self) {
        for _ in 0..3 {
            self.round(None);
            (0..200).for_each(|_| assert!(self.machine.run_others()));
        }
    }

    fn advance(&self, monotonic_ms: i64, wall_ms: i64) {
        let Clocks { now, wall, .. } = self.machine.clocks();
        self.machine.clocks.set(Clocks::new(now + monotonic_ms, wall + wall_ms));
        self.settle();
    }

    fn send<R: ApiRequest>(&self, request: R) {
        self.send_as(5, request);
    }

    fn send_as<R: ApiRequest>(&self, version: i16, request: R) {
        let head = RequestHead { api: R::API, version, correlation: 0 };
        let caller = Caller { shard: ShardId(0), waiter: Waiter(0), head };
        self.round(Some(Call::new(caller, request.into())));
    }

    /// The last reply, if one has come. An error closes the client's connection.
    fn receive<R: ApiRequest>(&self) -> Option<Result<R::Response, InternalError>> {
        let (caller, result) = self.replies.borrow_mut().pop()?;
        Some(result.map(|reply| {
            let CallReply::Frame(frame) = reply else { panic!("a client's reply is encoded") };
            caller.head.read_response(&frame).unwrap().try_into().ok().unwrap()
        }))
    }

    fn init(&self, id: &str) -> Result<ProducerEpoch, Code> {
        let (transactional_id, transaction_timeout_ms) = (Some(id.into()), TIMEOUT_MS);
        self.send(InitProducerIdRequest {
            transactional_id,
            transaction_timeout_ms,
            ..Default::default()
        });
        let response = self.receive::<InitProducerIdRequest>().unwrap().unwrap();
        let producer = ProducerEpoch { id: response.producer_id, epoch: response.producer_epoch };
        if response.error_code == Code::NONE { Ok(producer) } else { Err(response.error_code) }
    }

    /// Asks for a partition as a shard does for a batch.
    fn send_add(&self, producer: ProducerEpoch, index: i32) {
        let transaction = AddPartitionsToTxnTransaction {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            topics: vec![AddPartitionsToTxnTopic { name: "t".into(), partitions: vec![index] }],
            ..Default::default()
        };
        self.send(AddPartitionsToTxnRequest {
            transactions: vec![transaction],
            ..Default::default()
        });
    }

    /// Returns `None` if the request is held.
    fn add(&self, producer: ProducerEpoch, index: i32) -> Option<Code> {
        self.send_add(producer, index);
        self.added()
    }

    fn added(&self) -> Option<Code> {
        let response = self.receive::<AddPartitionsToTxnRequest>()?.unwrap();
        let topic = &response.results_by_transaction[0].topic_results[0];
        Some(topic.results_by_partition[0].partition_error_code)
    }

    fn begin(&self, id: &str, index: i32) -> ProducerEpoch {
        let producer = self.init(id).unwrap();
        assert_eq!(self.add(producer, index), Some(Code::NONE));
        producer
    }

    fn end(
        &self,
        id: &str,
        producer: ProducerEpoch,
        committed: bool,
    ) -> Result<Code, InternalError> {
        let (producer_id, producer_epoch) = (producer.id, producer.epoch);
        self.send(EndTxnRequest {
            transactional_id: id.into(),
            producer_id,
            producer_epoch,
            committed,
        });
        self.receive::<EndTxnRequest>().unwrap().map(|response| response.error_code)
    }

    /// Sends a TxnOffsetCommit for the id `p`.
    fn send_offsets(&self, version: i16, producer: ProducerEpoch) {
        let partitions = vec![Default::default()];
        let request = TxnOffsetCommitRequest {
            transactional_id: "p".into(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            topics: vec![TxnOffsetCommitRequestTopic { partitions, ..Default::default() }],
            ..Default::default()
        };
        self.send_as(version, request);
    }

    fn state(&self, id: &str) -> Option<&'static str> {
        Some(self.coordinator.borrow().ledger.table().get(id)?.status.name())
    }

    /// The durable markers in a partition of `t`.
    fn markers(&self, index: usize) -> i64 {
        self.machine.server.catalogue.topic("t").unwrap().partitions[index].gauges.now().durable
    }
}

#[test]
fn the_next_transaction_waits_for_the_markers_and_for_no_timer_or_extra_flush() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    let appends = fixture.machine.appends.get();
    assert_eq!(fixture.end("p", producer, true), Ok(Code::NONE));
    assert_eq!((fixture.add(producer.raised(), 0), fixture.markers(0)), (None, 0));
    fixture.settle();
    assert_eq!((fixture.added(), fixture.markers(0)), (Some(Code::NONE), 1));
    // A producer that comes after its markers finds the Complete record still unwritten.
    assert_eq!(fixture.end("p", producer.raised(), true), Ok(Code::NONE));
    fixture.settle();
    assert_eq!(fixture.add(producer.raised().raised(), 0), Some(Code::NONE));
    assert_eq!(fixture.machine.appends.get() - appends, 4);
}

#[test]
fn a_decision_whose_append_failed_is_neither_answered_nor_acted_on_until_the_log_is_read() {
    for failure in [Failure::NotStored, Failure::StoredAnyway] {
        let fixture = Fixture::new(1 << 20);
        let producer = fixture.begin("p", 0);
        fixture.machine.failure.set(Some(failure));
        assert!(fixture.end("p", producer, true).is_err());
        (0..200).for_each(|_| assert!(fixture.machine.run_others()));
        assert_eq!(fixture.markers(0), 0);
        fixture.settle();
        let is_stored = failure == Failure::StoredAnyway;
        assert_eq!(fixture.markers(0), i64::from(is_stored));
        let abort = if is_stored { Code::INVALID_TXN_STATE } else { Code::NONE };
        assert_eq!(fixture.end("p", producer, false), Ok(abort));
    }
}

#[test]
fn an_id_that_is_not_in_memory_after_a_failure_does_not_look_new() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    for _ in 0..2 {
        fixture.machine.failure.set(Some(Failure::NotStored));
        assert!(fixture.end("p", producer, true).is_err());
    }
    assert_eq!(fixture.init("p"), Err(Code::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(fixture.add(producer, 1), Some(Code::COORDINATOR_NOT_AVAILABLE));
    fixture.advance(1000, 1000);
    assert_eq!(fixture.end("p", producer, true), Ok(Code::NONE));
}

#[test]
fn an_offline_partition_holds_up_only_its_own_transactions() {
    let fixture = Fixture::new(1 << 20);
    let (stuck, other) = (fixture.begin("stuck", 0), fixture.begin("other", 1));
    fixture.machine.server.take_offline("t", 0);
    assert_eq!(fixture.end("stuck", stuck, true), Ok(Code::NONE));
    assert_eq!(fixture.end("other", other, true), Ok(Code::NONE));
    assert_eq!(fixture.add(stuck.raised(), 1), None);
    fixture.advance(999, 999);
    assert_eq!((fixture.added(), fixture.state("other")), (None, Some("CompleteCommit")));
    fixture.advance(1, 1);
    assert_eq!(fixture.added(), Some(Code::CONCURRENT_TRANSACTIONS));
    // Neither its timeout nor its retention ends a decided transaction.
    fixture.advance(1 << 32, 1 << 32);
    assert_eq!((fixture.state("stuck"), fixture.state("other")), (Some("PrepareCommit"), None));
    assert_eq!(fixture.end("stuck", stuck, true), Ok(Code::NONE));
}

#[test]
fn a_timeout_ignores_the_wall_clock() {
    let fixture = Fixture::new(1 << 20);
    fixture.begin("p", 0);
    fixture.advance(i64::from(TIMEOUT_MS) - 1, 1 << 32);
    assert_eq!(fixture.state("p"), Some("Ongoing"));
    fixture.advance(1, -(1 << 33));
    assert_eq!((fixture.state("p"), fixture.markers(0)), (Some("CompleteAbort"), 1));
    let report = fixture.coordinator.borrow().report(fixture.machine.clocks());
    assert_eq!((report.aborts, report.timeouts, report.open), (1, 1, 0));
}

#[test]
fn without_memory_the_oldest_finished_ids_expire_and_open_ones_never() {
    let fixture = Fixture::new(8 << 10);
    let open = fixture.begin("open", 0);
    let ids: Vec<String> = (0..20).rev().map(|number| format!("id-{number:02}")).collect();
    let ((), warnings) = log_capture::warnings(|| {
        for id in &ids {
            fixture.machine.clocks.update(|clocks| Clocks { now: clocks.now + 1, ..clocks });
            fixture.init(id).unwrap();
        }
    });
    assert!(!log_capture::with(&warnings, "oldest finished").is_empty(), "{warnings:?}");
    let are_kept: Vec<bool> = ids.iter().map(|id| fixture.state(id).is_some()).collect();
    let expired = are_kept.iter().filter(|is_kept| !**is_kept).count() as u64;
    assert!(are_kept.is_sorted() && (1..19).contains(&expired), "{are_kept:?}");
    assert_eq!(
        fixture.coordinator.borrow().report(fixture.machine.clocks()).early_expiries,
        expired
    );
    let refusal = ids.iter().find_map(|id| match fixture.init(id) {
        Ok(producer) => fixture.add(producer, 0).filter(|code| *code != Code::NONE),
        Err(code) => Some(code),
    });
    assert_eq!(refusal, Some(Code::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(fixture.end("open", open, true), Ok(Code::NONE));
}

/// KAFKA-18464.
#[test]
fn an_empty_abort_waits_for_the_markers_of_the_commit_before_it() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    assert_eq!(fixture.end("p", producer, true), Ok(Code::NONE));
    fixture.send(EndTxnRequest {
        transactional_id: "p".into(),
        producer_id: producer.id,
        producer_epoch: 1,
        committed: false,
    });
    assert!(fixture.receive::<EndTxnRequest>().is_none());
    assert_eq!(fixture.state("p"), Some("PrepareCommit"));
    fixture.settle();
    let response = fixture.receive::<EndTxnRequest>().unwrap().unwrap();
    assert_eq!((response.error_code, response.producer_epoch), (Code::NONE, 2));
}

/// KAFKA-5202.
#[test]
fn a_marker_that_is_being_retried_ends_with_its_topic() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    fixture.machine.server.take_offline("t", 0);
    assert_eq!(fixture.end("p", producer, true), Ok(Code::NONE));
    fixture.settle();
    assert_eq!(fixture.state("p"), Some("PrepareCommit"));
    let others = fixture.machine.server.catalogue.topics().iter().filter(|one| one.name != "t");
    fixture.catalogue.replace(Arc::new(Catalogue::new(others.cloned().collect())));
    fixture.advance(1000, 1000);
    assert_eq!(fixture.state("p"), Some("CompleteCommit"));
}

#[test]
fn a_partition_gets_no_grant_if_the_append_that_adds_it_has_failed() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    fixture.machine.failure.set(Some(Failure::NotStored));
    fixture.send_add(producer, 1);
    fixture.settle();
    let mut batch = BatchBuilder::new();
    batch.producer(producer.id, producer.epoch, 0);
    batch.attributes(Attributes(0).with_transactional(true));
    batch.append(None, None, &[], 0);
    let batch = batch.finish(Codec::None, None).unwrap();
    let is_granted =
        |index| fixture.machine.server.on_log("t", index, |log| log.needs_grant(batch).is_none());
    assert_eq!([0, 1].map(is_granted), [true, false]);
}

#[test]
fn a_marker_from_before_a_reload_does_not_count_for_those_after_it() {
    let fixture = Fixture::new(1 << 20);
    let (stuck, other) = (fixture.begin("stuck", 0), fixture.begin("other", 1));
    assert_eq!(fixture.add(stuck, 1), Some(Code::NONE));
    fixture.machine.server.take_offline("t", 0);
    assert_eq!(fixture.end("stuck", stuck, true), Ok(Code::NONE));
    fixture.machine.failure.set(Some(Failure::NotStored));
    assert!(fixture.end("other", other, true).is_err());
    fixture.settle();
    assert_eq!((fixture.markers(1), fixture.state("stuck")), (2, Some("PrepareCommit")));
}

#[test]
fn offsets_are_written_only_after_their_partition_is_durably_in_the_transaction() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.begin("p", 0);
    // The old protocol needs AddOffsetsToTxn.
    for (version, code) in [(3, Code::INVALID_TXN_STATE), (4, Code::TRANSACTION_ABORTABLE)] {
        fixture.send_offsets(version, producer);
        let response = fixture.receive::<TxnOffsetCommitRequest>().unwrap().unwrap();
        assert_eq!(response.topics[0].partitions[0].error_code, code);
    }
    fixture.machine.failure.set(Some(Failure::NotStored));
    fixture.send_offsets(5, producer);
    assert_eq!(fixture.offsets.take(), []);
    fixture.settle();
    assert_eq!(fixture.offsets.take(), [OffsetsStep::Write]);
}

/// KAFKA-17507.
#[test]
fn offsets_are_committed_in_the_round_of_the_answer_and_not_again_with_the_marker() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.init("p").unwrap();
    fixture.send_offsets(5, producer);
    fixture.settle();
    assert_eq!(fixture.end("p", producer, true), Ok(Code::NONE));
    assert_eq!(fixture.offsets.take(), [OffsetsStep::Write, OffsetsStep::Commit]);
    fixture.send_offsets(5, producer.raised());
    fixture.settle();
    assert_eq!(fixture.offsets.take(), [OffsetsStep::Write]);
}

#[test]
fn an_operators_abort_does_not_drop_offsets_that_come_while_its_marker_is_flushed() {
    let fixture = Fixture::new(1 << 20);
    let producer = fixture.init("p").unwrap();
    fixture.world.faults(|faults| faults.stall_fdatasync("__consumer_offsets-0/0", 1, 60_000));
    let topic = WritableTxnMarkerTopic { name: OFFSETS_TOPIC.into(), partition_indexes: vec![0] };
    let marker = WritableTxnMarker {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![topic],
        ..Default::default()
    };
    fixture.send_as(1, WriteTxnMarkersRequest { markers: vec![marker] });
    fixture.send_offsets(5, producer);
    fixture.advance(10, 10);
    assert_eq!(fixture.offsets.take(), []);
    (0..4).for_each(|_| fixture.advance(10, 10));
    assert_eq!(fixture.offsets.take(), [OffsetsStep::Drop, OffsetsStep::Write]);
}
