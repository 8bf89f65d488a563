//! Tests of the coordinator that need their own clocks, failing appends or little memory. A real
//! shard on the simulated machine stores its records and takes its markers.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::TRANSACTIONS_TOPIC;
use ringlog_kafka::{ApiRequest, Code, RequestHead};

use super::TransactionCoordinator;
use super::transaction::ProducerEpoch;
use crate::io::sim::World;
use crate::log::LogConfig;
use crate::server::config::{Flags, ServerConfig};
use crate::server::state_store::simulated::SimulatedServer;
use crate::server::state_store::{Clocks, Mailboxes, ServerLink, Simulation};
use crate::server::state_store::{StateStore, StoreLimits, StoreTransport};
use crate::shard::catalogue::TopicEntry;
use crate::shard::groups_mailbox::GroupsMailbox;
use crate::shard::guard::Rights;
use crate::shard::internal::{InternalError, InternalRequest, InternalResult};
use crate::shard::kafka::{Call, Caller};
use crate::shard::mailbox::{ControlCall, ControlRequest, FromShard, InternalTopic, Waiter};
use crate::types::ShardId;

const TIMEOUT_MS: i32 = 60_000;

#[derive(Copy, Clone, PartialEq)]
enum Failure {
    NotStored,
    StoredAnyway,
}

struct Machine {
    server: Rc<SimulatedServer>,
    control: Receiver<FromShard>,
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
            if let FromShard::Internal(ControlCall(ControlRequest::NewProducerId(to))) = message {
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

/// The coordinator of a server with the topic `t` of two partitions.
struct Fixture {
    machine: Rc<Machine>,
    coordinator: RefCell<TransactionCoordinator>,
    replies: RefCell<Vec<super::CallResult>>,
}

impl Fixture {
    fn new(memory_bytes: usize) -> Fixture {
        let topics = [(TRANSACTIONS_TOPIC, 1), ("t", 2)];
        let world = World::new(1);
        // The shard refuses records from the future, so its clock is ahead of every test's.
        world.set_wall_ms(1 << 41);
        let server = SimulatedServer::create(&world, &topics, &LogConfig::default());
        let (to_control, control) = sync_channel(1024);
        let mailboxes = Mailboxes { shards: vec![server.mailbox()], control: to_control };
        let clocks = Cell::new(Clocks { now: 0, wall: 1 << 40 });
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
        let link = Rc::new(ServerLink::new(mailboxes, Some(Rc::clone(&machine) as _)));
        let coordinator = TransactionCoordinator::new(&config, link, store).into();
        Fixture { machine, coordinator, replies: RefCell::default() }
    }

    /// Runs one round. The shard runs only while the coordinator waits for it.
    fn round(&self, call: Option<Call>) {
        let (mut coordinator, catalogue) =
            (self.coordinator.borrow_mut(), &self.machine.server.catalogue);
        coordinator.load();
        let mut calls = coordinator.begin_round(self.machine.clocks());
        let (mailbox, inbox) = GroupsMailbox::new(1 << 20);
        call.into_iter().for_each(|call| mailbox.try_send(call.into(), Rights::All).unwrap());
        calls.extend(inbox.try_recv().map(|queued| coordinator.admit(queued)));
        calls.into_iter().for_each(|call| drop(coordinator.serve(call, catalogue, |_| Ok(0))));
        coordinator.start_sync();
        self.replies.borrow_mut().extend(coordinator.finish_round(catalogue).replies);
    }

    /// Lets the shard and the coordinator do all that they can at the current time.
    fn settle(&self) {
        for _ in 0..3 {
            self.round(None);
            (0..200).for_each(|_| assert!(self.machine.run_others()));
        }
    }

    fn advance(&self, monotonic_ms: i64, wall_ms: i64) {
        let Clocks { now, wall } = self.machine.clocks();
        self.machine.clocks.set(Clocks { now: now + monotonic_ms, wall: wall + wall_ms });
        self.settle();
    }

    fn send<R: ApiRequest>(&self, request: R) {
        let head = RequestHead { api: R::API, version: 5, correlation: 0 };
        let caller = Caller { shard: ShardId(0), waiter: Waiter(0), head };
        let (request, client_id, peer) = (request.into(), String::new(), String::new());
        self.round(Some(Call { caller, request, client_id, peer, cluster: None, counted: None }));
    }

    /// The last reply, if one has come. An error closes the client's connection.
    fn receive<R: ApiRequest>(&self) -> Option<Result<R::Response, InternalError>> {
        let (caller, result) = self.replies.borrow_mut().pop()?;
        Some(
            result.map(|frame| caller.head.read_response(&frame).unwrap().try_into().ok().unwrap()),
        )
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

    /// Adds a partition as a shard does for a batch. Returns `None` if the request is held.
    fn add(&self, producer: ProducerEpoch, index: i32) -> Option<Code> {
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

    fn state(&self, id: &str) -> Option<&'static str> {
        Some(self.coordinator.borrow().ledger.table().get(id)?.status.name())
    }

    /// The durable markers in a partition of `t`.
    fn markers(&self, index: usize) -> i64 {
        self.machine.server.catalogue.topic("t").unwrap().partitions[index].marks.now().durable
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
    for id in &ids {
        fixture.machine.clocks.update(|clocks| Clocks { now: clocks.now + 1, ..clocks });
        fixture.init(id).unwrap();
    }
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
