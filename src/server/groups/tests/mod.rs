//! Tests of the coordinator that need their own clocks, a small memory budget, or a count of heap
//! bytes. They send it requests and read its responses; its topic is a log in memory.

mod consumers;
#[path = "../../../../tests/allocations/counting.rs"]
mod counting;
mod large_group;
mod transactions;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use ringlog_kafka::consumer::Subscription;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::OFFSETS_TOPIC;
use ringlog_kafka::{ApiRequest, Code, RequestHead};

use super::DeletedTopic;
use super::budget::Budget;
use super::coordinator::Coordinator;
use super::round::{Clocks, Round};
use super::worker::TOPIC;
use crate::format::batch;
use crate::format::damage::Suspect;
use crate::format::stored::scan;
use crate::log::Waiter;
use crate::messages::groups_mailbox::GroupsMailbox;
use crate::messages::internal::{InternalError, InternalReply, InternalRequest, InternalResult};
use crate::messages::{Call, Caller, InternalTopic};
use crate::metadata::catalogue::{Catalogue, PartitionEntry, TopicEntry, handle};
use crate::metadata::rights::Rights;
use crate::server::config::{Flags, ServerConfig};
use crate::server::state_store::{StateStore, StoreLimits, StoreTransport};
use crate::types::ShardId;

const MIB: usize = 1 << 20;
const DAY_MS: i64 = 86_400_000;
/// The partitions of topic `t`.
const PARTITIONS: i32 = 500;
/// The offset at which every earlier leader epoch of `t` ends.
const EPOCH_END: i64 = 60;

/// One partition, whose memory is allocated in advance so that it is not counted.
struct MemoryLog {
    catalogue: Arc<Catalogue>,
    bytes: RefCell<Vec<u8>>,
    /// The end offset and end position of each batch.
    ends: RefCell<Vec<(i64, usize)>>,
    /// Appends fail, and reads do not see them.
    is_poisoned: Cell<bool>,
}

impl MemoryLog {
    fn new() -> Rc<MemoryLog> {
        let topic = |name: &str, id: u8, first: u32, count: u32| {
            let partitions = (0..count).map(|index| PartitionEntry {
                index,
                handle: handle(first + index, 1),
                shard: ShardId(0),
                gauges: Arc::default(),
            });
            let (name, partitions) = (name.into(), partitions.collect());
            Arc::new(TopicEntry { name, id: [id; 16], partitions, ..Default::default() })
        };
        let topics = vec![topic(OFFSETS_TOPIC, 1, 0, 1), topic("t", 2, 1, PARTITIONS as u32)];
        let (bytes, ends) = (Vec::with_capacity(256 * MIB).into(), Vec::with_capacity(MIB).into());
        let catalogue = Catalogue::new(topics).into();
        Rc::new(MemoryLog { catalogue, bytes, ends, is_poisoned: false.into() })
    }

    fn append(&self, batches: Vec<u8>) {
        let (mut bytes, mut ends) = (self.bytes.borrow_mut(), self.ends.borrow_mut());
        for one in scan(&batches) {
            let (base, from) = ends.last().copied().unwrap_or_default();
            bytes.extend(one.bytes);
            batch::assign(&mut bytes[from..], base, 0).unwrap();
            ends.push((base + i64::from(one.header.records_count), bytes.len()));
        }
    }

    fn read(&self, offset: i64) -> InternalReply {
        let ends = self.ends.borrow();
        let at = ends.partition_point(|(end, _)| *end <= offset);
        let Some(&(end, to)) = ends.get(at) else { return InternalReply::EndOfLog };
        let from = at.checked_sub(1).map_or(0, |before| ends[before].1);
        let place = Suspect { base: 0, bytes: from as u64..to as u64 };
        InternalReply::Batches { bytes: self.bytes.borrow()[from..to].to_vec(), end, place }
    }
}

impl StoreTransport for MemoryLog {
    fn exchange(&self, requests: Vec<(ShardId, InternalRequest)>) -> Vec<InternalResult> {
        let results = requests.into_iter().map(|(_, request)| match request {
            InternalRequest::Append { .. } if self.is_poisoned.get() => {
                Err(InternalError::storage("a flush has failed"))
            }
            InternalRequest::Append { batch, .. } => {
                self.append(batch);
                Ok(InternalReply::Done)
            }
            InternalRequest::Read { offset, .. } => Ok(self.read(offset)),
            InternalRequest::EpochEnds(all) => {
                Ok(InternalReply::EpochEnds(vec![Some(EPOCH_END); all.len()]))
            }
            other => unreachable!("{other:?}"),
        });
        results.collect()
    }

    fn prepare(&self, topic: InternalTopic) -> Result<Arc<TopicEntry>, InternalError> {
        Ok(Arc::clone(self.catalogue.topic(topic.name).unwrap()))
    }
}

struct Fixture {
    log: Rc<MemoryLog>,
    store: StateStore,
    groups: Coordinator,
    clocks: Cell<Clocks>,
}

impl Fixture {
    fn start(log: &Rc<MemoryLog>, budget_bytes: usize) -> Fixture {
        let flags = Flags { data_dir: Some(vec!["/data".into()]), ..Flags::default() };
        let (config, budget) =
            (ServerConfig::resolve(flags, &[0]).unwrap(), Budget::new(budget_bytes));
        let limits = StoreLimits { append_bytes_max: MIB, load_bytes_max: budget.load_bytes_max() };
        let store = StateStore::new(Rc::clone(log) as _, TOPIC, limits, &log.catalogue);
        let groups = Coordinator::new(&config.kafka, budget, 1);
        let clocks = Cell::new(Clocks::new(0, 1000 * DAY_MS));
        let mut server = Fixture { log: Rc::clone(log), store, groups, clocks };
        server.load();
        server
    }

    fn load(&mut self) {
        self.groups.load(&self.store, &self.log.catalogue, &|| self.clocks.get());
        let mut round = Round::new(self.clocks.get(), &mut self.store);
        self.groups.finish_load(&mut round);
        round.finish();
    }

    /// Returns the response, or the reason why the request failed without one.
    fn ask<R: ApiRequest>(&mut self, version: i16, request: R) -> Result<R::Response, String> {
        let head = RequestHead { api: R::API, version, correlation: 0 };
        let frame = self.frame(head, request)?;
        Ok(head.read_response(&frame).unwrap().try_into().ok().unwrap())
    }

    fn frame<R: ApiRequest>(&mut self, head: RequestHead, request: R) -> Result<Vec<u8>, String> {
        self.frames(head, request).remove(0)
    }

    /// Returns all responses that a request causes, its own or those of other members.
    fn frames<R: ApiRequest>(
        &mut self,
        head: RequestHead,
        request: R,
    ) -> Vec<Result<Vec<u8>, String>> {
        let caller = Caller { shard: ShardId(0), waiter: Waiter(0), head };
        let (mailbox, inbox) = GroupsMailbox::new(MIB);
        let call = Call::new(caller, request.into());
        mailbox.try_send(call.into(), Rights::All).unwrap();
        let mut round = Round::new(self.clocks.get(), &mut self.store);
        let queued = inbox.try_recv().unwrap();
        self.groups.take(queued, &self.log.catalogue, &mut round);
        let replies = round.finish().replies.into_iter();
        replies.map(|reply| reply.result.map_err(|error| error.why)).collect()
    }

    /// Advances both clocks.
    fn pass(&mut self, monotonic_ms: i64, wall_ms: i64) {
        let Clocks { now, wall, .. } = self.clocks.get();
        self.clocks.set(Clocks::new(now + monotonic_ms, wall + wall_ms));
        let mut round = Round::new(self.clocks.get(), &mut self.store);
        self.groups.expire(&self.log.catalogue, &mut round);
        for (partition, failure) in self.groups.finish_round(round).failures {
            self.groups.fail_partition(partition, failure);
        }
    }

    /// Commits offset 7 in the first partitions of `t`, and returns the first error.
    fn commit(&mut self, group: &str, partitions: i32, metadata_bytes: usize) -> Code {
        let partitions = (0..partitions).map(|partition_index| OffsetCommitRequestPartition {
            partition_index,
            committed_offset: 7,
            committed_leader_epoch: -1,
            committed_metadata: Some("m".repeat(metadata_bytes)),
        });
        let (name, partitions) = ("t".into(), partitions.collect());
        let topics = vec![OffsetCommitRequestTopic { name, partitions, topic_id: [0; 16] }];
        let request = OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() };
        let results = self.ask(7, request).unwrap().topics.remove(0).partitions;
        results
            .iter()
            .map(|one| one.error_code)
            .find(|code| *code != Code::NONE)
            .unwrap_or_default()
    }

    fn offsets(&mut self, group: &str) -> Result<Vec<i64>, String> {
        let request = OffsetFetchRequest { group_id: group.into(), ..Default::default() };
        let partitions = self.ask(7, request)?.topics.into_iter().flat_map(|one| one.partitions);
        Ok(partitions.map(|one| one.committed_offset).collect())
    }

    /// Creates a group with one member, and returns the member id.
    fn join(&mut self, group: &str, member_id: &str, user_bytes: usize) -> Result<String, Code> {
        let user_data = Some(vec![0; user_bytes]);
        let metadata = Subscription { topics: vec!["t".into()], user_data }.to_bytes();
        let request = JoinGroupRequest {
            group_id: group.into(),
            member_id: member_id.into(),
            session_timeout_ms: 60_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata }],
            ..Default::default()
        };
        let JoinGroupResponse { error_code, member_id, generation_id, .. } =
            self.ask(3, request).unwrap();
        if error_code != Code::NONE {
            return Err(error_code);
        }
        let assignments = vec![SyncGroupRequestAssignment {
            member_id: member_id.clone(),
            assignment: vec![0; 20],
        }];
        let (group_id, id) = (group.into(), member_id.clone());
        let request = SyncGroupRequest {
            group_id,
            generation_id,
            member_id,
            assignments,
            ..Default::default()
        };
        assert_eq!(self.ask(3, request).unwrap().error_code, Code::NONE);
        Ok(id)
    }
}

#[test]
fn groups_of_any_shape_fill_their_budget_and_never_exceed_it() {
    const BUDGET: usize = 8 * MIB;
    type Shape = fn(&mut Fixture, &str) -> bool;
    let shapes: [Shape; 6] = [
        |server, group| server.commit(group, 1, 0) == Code::NONE,
        |server, group| server.commit(&format!("{group:>1000}"), 1, 0) == Code::NONE,
        |server, group| server.commit(group, PARTITIONS, 0) == Code::NONE,
        |server, group| server.commit(group, 8, 4000) == Code::NONE,
        |server, group| server.join(group, "", 0).is_ok(),
        |server, group| server.join(group, "", 100_000).is_ok(),
    ];
    for (number, add_group) in shapes.into_iter().enumerate() {
        let log = MemoryLog::new();
        let (count, filling) = counting::measured(|| {
            let mut server = Fixture::start(&log, BUDGET);
            let count = (0..).take_while(|at| add_group(&mut server, &format!("g{at}"))).count();
            let head = RequestHead { api: ListGroupsRequest::API, version: 4, correlation: 0 };
            assert!(server.frame(head, ListGroupsRequest::default()).is_ok());
            count
        });
        let (mut server, loading) = counting::measured(|| Fixture::start(&log, BUDGET));
        // The mailbox's share is not in use here.
        for peak in [filling.peak_bytes as usize, loading.peak_bytes as usize] {
            assert!((BUDGET / 8..BUDGET / 8 * 7).contains(&peak), "shape {number}: {peak} bytes");
        }
        let listed = server.ask(4, ListGroupsRequest::default()).unwrap();
        assert_eq!(listed.error_code, Code::NONE, "shape {number}: all are loaded again");
        assert!(listed.groups.len() >= count, "shape {number}");
    }
}

#[test]
fn when_memory_is_full_known_offsets_and_members_continue() {
    let mut server = Fixture::start(&MemoryLog::new(), 8 * MIB);
    let member = server.join("members", "", 0).unwrap();
    let stored =
        (0..).take_while(|at| server.commit(&format!("g{at}"), PARTITIONS, 0) == Code::NONE);
    let offsets = stored.count() * PARTITIONS as usize;
    assert!(offsets > 4 * MIB / 50, "an offset takes 50 bytes or more: {offsets} fit");
    assert_eq!(server.commit("new", 1, 0), Code::INVALID_COMMIT_OFFSET_SIZE);
    assert_eq!(server.join("new", "", 0), Err(Code::GROUP_MAX_SIZE_REACHED));
    assert_eq!(server.commit("g0", PARTITIONS, 0), Code::NONE);
    assert_eq!(server.join("members", &member, 100), Ok(member));
    let groups = (0..100)
        .map(|at| OffsetFetchRequestGroup { group_id: format!("g{at}"), ..Default::default() });
    let everything = OffsetFetchRequest { groups: groups.collect(), ..Default::default() };
    assert!(server.ask(8, everything).unwrap_err().contains("name fewer groups"));
    assert_eq!(server.offsets("g0").unwrap().len(), PARTITIONS as usize);
}

#[test]
fn a_stored_group_that_does_not_fit_is_refused_with_advice_and_loses_nothing() {
    let log = MemoryLog::new();
    let names: Vec<String> = (0..40).map(|at| format!("g{at}")).collect();
    let mut large = Fixture::start(&log, 64 * MIB);
    // The groups grow side by side, so none is complete before the end of the log.
    for partitions in [30, 60] {
        names.iter().for_each(|name| assert_eq!(large.commit(name, partitions, 4000), Code::NONE));
    }
    let (mut small, loading) = counting::measured(|| Fixture::start(&log, 8 * MIB));
    assert!(loading.peak_bytes < 8 * MIB as isize, "{} bytes", loading.peak_bytes);
    let (served, refused): (Vec<_>, Vec<_>) =
        names.iter().map(|name| small.offsets(name)).partition(Result::is_ok);
    assert!(served.len() >= 12 && served.iter().all(|offsets| *offsets == Ok(vec![7; 60])));
    assert!(refused.len() >= 20 && refused[0].as_ref().unwrap_err().contains("more memory"));
    assert_ne!(small.ask(4, ListGroupsRequest::default()).unwrap().error_code, Code::NONE);

    let mut large = Fixture::start(&log, 64 * MIB);
    names.iter().for_each(|name| assert_eq!(large.offsets(name), Ok(vec![7; 60])));
    large.ask(2, DeleteGroupsRequest { groups_names: names[..35].to_vec() }).unwrap();
    let mut small = Fixture::start(&log, 8 * MIB);
    names[35..].iter().for_each(|name| assert_eq!(small.offsets(name), Ok(vec![7; 60])));
    assert_eq!(small.offsets("g34"), Ok(Vec::new()), "the advice has helped");
}

#[test]
fn a_deleted_topic_is_remembered_while_a_group_that_is_not_loaded_may_have_offsets_in_it() {
    let log = MemoryLog::new();
    let mut large = Fixture::start(&log, 64 * MIB);
    (0..30).for_each(|at| assert_eq!(large.commit(&format!("g{at}"), 60, 4000), Code::NONE));
    for (budget, purged) in [(8 * MIB, vec![]), (64 * MIB, vec![[2; 16]])] {
        let mut server = Fixture::start(&log, budget);
        let mut round = Round::new(server.clocks.get(), &mut server.store);
        server
            .groups
            .delete_topics(vec![DeletedTopic { name: "t".into(), id: [2; 16] }], &mut round);
        round.finish();
        assert_eq!(server.groups.take_purged_topics(), purged);
    }
    assert_eq!(
        Fixture::start(&log, 64 * MIB).ask(4, ListGroupsRequest::default()).unwrap().groups,
        []
    );
}

#[test]
fn retention_follows_the_wall_clock_and_sessions_do_not() {
    let mut server = Fixture::start(&MemoryLog::new(), 16 * MIB);
    let member_id = server.join("members", "", 0).unwrap();
    // The machine has started with a wrong date, which is corrected now.
    server.pass(1, 1000 * DAY_MS);
    let (group_id, generation_id) = ("members".into(), 1);
    let heartbeat =
        HeartbeatRequest { group_id, generation_id, member_id, group_instance_id: None };
    assert_eq!(server.ask(3, heartbeat).unwrap().error_code, Code::NONE);
    assert_eq!(server.commit("g", 1, 0), Code::NONE);
    let mut restarted = Fixture::start(&server.log, 16 * MIB);
    restarted.pass(DAY_MS, 1006 * DAY_MS);
    assert_eq!(restarted.offsets("g"), Ok(vec![7]));
    restarted.pass(DAY_MS, 2 * DAY_MS);
    assert_eq!(restarted.offsets("g"), Ok(Vec::new()));
}

#[test]
fn a_full_mailbox_refuses_by_bytes_and_takes_again_when_requests_are_done() {
    let (mailbox, inbox) = GroupsMailbox::new(MIB);
    let send = || {
        let head = RequestHead { api: DescribeGroupsRequest::API, version: 5, correlation: 0 };
        let caller = Caller { shard: ShardId(0), waiter: Waiter(0), head };
        // This is a frame of 4 KB.
        let request =
            DescribeGroupsRequest { groups: vec![String::new(); 4000], ..Default::default() };
        let call = Call::new(caller, request.into());
        mailbox.try_send(call.into(), Rights::All).is_ok()
    };
    assert_eq!(std::iter::repeat_with(send).take_while(|sent| *sent).count(), 10);
    drop(inbox.try_recv());
    assert!(send() && !send());
}
