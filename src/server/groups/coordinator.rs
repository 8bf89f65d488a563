//! Dispatches each request to its group, if the group is available and the request fits into
//! memory. Also expires members and offsets, and purges the offsets of deleted topics.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, Request, Response, TopicId};

use super::DeletedTopic;
use super::budget::{ADVICE, Budget, MemberRoom, NAME_BYTES_MAX, ResponseBudget, TooLarge};
use super::classic::{JoinCall, JoinCapacity, MemberClaim, join_refused};
use super::commit::{self, CommitRules};
use super::consumer::{Heartbeat, HeartbeatContext, HeartbeatError, HeartbeatTimes, PatternCache};
use super::deletion;
use super::index::OffsetIndex;
use super::lag;
use super::loader::Loader;
use super::placement::Placement;
use super::queries::Query;
use super::removals::RemovalsInDoubt;
use super::round::{Clocks, MonotonicMs, Round, RoundResult, TransactionalProducer};
use super::table::{Group, GroupTable};
use crate::access::{Operation, Resource};
use crate::errors::ErrorCode;
use crate::messages::groups_mailbox::{QueuedCall, allocated};
use crate::messages::internal::InternalError;
use crate::messages::{Call, Caller};
use crate::metadata::catalogue::{Catalogue, Gauges};
use crate::metadata::cluster::Cluster;
use crate::metadata::named::once_each;
use crate::metadata::rights::Rights;
use crate::metrics::reports::LagReport;
use crate::server::config::KafkaConfig;
use crate::server::state_store::StateStore;
use crate::shard::guard::kafka::commit_refused;
use crate::throttle::log_seldom;

/// Kafka's `offsets.retention.check.interval.ms`.
const SWEEP_EVERY_MS: i64 = 600_000;
/// Serving a request with many small items takes up to this multiple of its size.
const REQUEST_WORK_FACTOR: usize = 8;
const EXPIRED_PER_ROUND_MAX: usize = 1024;

pub(super) struct Coordinator {
    table: GroupTable,
    placement: Placement,
    removals: RemovalsInDoubt,
    budget: Budget,
    /// Deleted topics that may still have stored offsets. The first `purged` have none in memory.
    deleted: Vec<DeletedTopic>,
    purged: usize,
    retention_ms: i64,
    join_delay_ms: i64,
    heartbeat_times: HeartbeatTimes,
    patterns: Rc<RefCell<PatternCache>>,
    /// A load awaits [`Coordinator::finish_load`].
    has_loaded: bool,
    /// The partitions that were withheld at the last load, so that their truncations are unknown.
    withheld: Vec<Arc<Gauges>>,
    /// `None` until the first load.
    sweep_at: Option<MonotonicMs>,
}

impl Coordinator {
    /// `partitions` is the partition count of `__consumer_offsets`.
    pub(super) fn new(config: &KafkaConfig, budget: Budget, partitions: usize) -> Coordinator {
        let millis = |time: std::time::Duration| time.as_millis().try_into().unwrap_or(i64::MAX);
        Coordinator {
            table: GroupTable::default(),
            placement: Placement::new(partitions),
            removals: RemovalsInDoubt::default(),
            budget,
            deleted: Vec::new(),
            purged: 0,
            retention_ms: millis(config.group_retention),
            join_delay_ms: config.group_join_delay.as_millis() as i64,
            heartbeat_times: HeartbeatTimes {
                session_ms: millis(config.group_session_timeout),
                interval_ms: config.group_heartbeat_interval.as_millis() as i32,
            },
            patterns: Rc::new(PatternCache::new(budget.matches_bytes()).into()),
            has_loaded: false,
            withheld: Vec::new(),
            sweep_at: None,
        }
    }

    /// Loads the partitions that are not in memory, unless a reload is not due yet. Returns true if
    /// it read one; the caller must then repeat [`Coordinator::end_transaction`] for the
    /// transactions that are decided, because their markers may not be in the log yet.
    pub(super) fn load(
        &mut self,
        store: &StateStore,
        catalogue: &Catalogue,
        clocks: &dyn Fn() -> Clocks,
    ) -> bool {
        if self.withheld.extract_if(.., |gauges| gauges.if_open().is_some()).count() > 0 {
            let (table, placement, budget) = (&mut self.table, &mut self.placement, self.budget);
            Loader { table, placement, store, budget, clocks }.follow_truncations(catalogue);
        }
        let began = clocks().now;
        if self.placement.partitions.load_at().is_none_or(|due| began < due) {
            return false;
        }
        let all = catalogue.topics().iter().flat_map(|topic| &topic.partitions);
        let withheld = all.filter(|it| it.gauges.is_withheld.load(Ordering::Relaxed));
        self.withheld = withheld.map(|it| Arc::clone(&it.gauges)).collect();
        let partitions: Vec<usize> = self.placement.partitions.to_load().collect();
        let (table, placement, budget) = (&mut self.table, &mut self.placement, self.budget);
        let has_loaded =
            Loader { table, placement, store, budget, clocks }.load(&partitions, catalogue);
        if has_loaded {
            (self.purged, self.has_loaded) = (0, true);
        }
        let now = clocks().now;
        self.placement.partitions.on_load_finished(began, now);
        if self.sweep_at.is_none() {
            self.schedule_sweep(now);
        }
        has_loaded
    }

    /// Does the part of a load that writes records. Call it at the start of each round.
    pub(super) fn finish_load(&mut self, round: &mut Round<'_>) {
        if std::mem::take(&mut self.has_loaded) {
            self.table.update_all(|group, _| {
                round.select(Some(group.partition));
                group.members.finish_load(self.heartbeat_times.session_ms, round);
            });
        }
    }

    /// The partition of `__consumer_offsets` that a transaction needs for this group's offsets.
    pub(super) fn offsets_partition(&self, group: &str) -> Result<usize, Code> {
        legal(group)?;
        self.placement.locate(group, &self.table).map_err(|_| Code::COORDINATOR_NOT_AVAILABLE)
    }

    /// Does in memory what the producer's marker in this partition does at a load. Call it once the
    /// decision is durable; repeating it before the producer's next transaction changes nothing.
    pub(super) fn end_transaction(&mut self, producer_id: i64, partition: usize, commit: bool) {
        self.table.end_transaction(producer_id, commit, |group| group.partition == partition);
    }

    /// Waits until the round's records are durable, or have failed.
    pub(super) fn finish_round(&mut self, round: Round<'_>) -> RoundResult {
        let mut result = round.finish();
        self.removals.note_round(&mut result);
        result
    }

    /// After a failed append the partition's contents are unknown, so its groups are dropped and
    /// reloaded as after a restart. Returns the callers that were waiting for a rebalance.
    pub(super) fn fail_partition(&mut self, partition: usize, error: InternalError) -> Vec<Caller> {
        let groups = self.table.iter().filter(|(_, group)| group.partition == partition);
        let waiting = groups.flat_map(|(_, group)| group.members.classic.waiting()).collect();
        self.table.forget(partition);
        self.placement.partitions.set_failed(partition, &error);
        waiting
    }

    /// All callers that are waiting for a rebalance.
    pub(super) fn waiting(&self) -> impl Iterator<Item = Caller> {
        self.table.iter().flat_map(|(_, group)| group.members.classic.waiting())
    }

    /// Deletes the offsets of these topics, and of earlier ones that a reload brought back. A new
    /// topic of the same name must not inherit them.
    pub(super) fn delete_topics(&mut self, topics: Vec<DeletedTopic>, round: &mut Round<'_>) {
        self.deleted.extend(topics);
        for topic in &self.deleted[self.purged..] {
            self.table.update_readers(&topic.name, |group, index| {
                round.select(Some(group.partition));
                group.offsets.delete_topic(topic, index, round);
            });
        }
        self.purged = self.deleted.len();
    }

    /// Takes the deleted topics that have no stored offsets left. Call it between rounds.
    pub(super) fn take_purged_topics(&mut self) -> Vec<TopicId> {
        let count = if self.placement.is_complete() { std::mem::take(&mut self.purged) } else { 0 };
        self.deleted.drain(..count).map(|topic| topic.id).collect()
    }

    /// The deleted topics that [`Coordinator::take_purged_topics`] has not returned.
    pub(super) fn into_deleted_topics(self) -> Vec<DeletedTopic> {
        self.deleted
    }

    /// Call this between rounds, when all offsets in memory are durable.
    pub(super) fn lag(
        &self,
        catalogue: &Catalogue,
        rights: &Rights,
        now: MonotonicMs,
    ) -> LagReport {
        let report = lag::report(&self.table, catalogue, rights, self.budget, now);
        LagReport { is_complete: self.placement.is_complete(), ..report }
    }

    pub(super) fn next_deadline(&self) -> MonotonicMs {
        let first = self.table.first_deadline().map(|(at, _)| *at);
        first.into_iter().chain(self.sweep_at).min().unwrap_or(0)
    }

    fn schedule_sweep(&mut self, now: MonotonicMs) {
        self.sweep_at = Some(now + SWEEP_EVERY_MS.min(self.retention_ms));
    }

    /// Handles expired sessions, rebalance timeouts and offset retention.
    pub(super) fn expire(&mut self, catalogue: &Catalogue, round: &mut Round<'_>) {
        for _ in 0..EXPIRED_PER_ROUND_MAX {
            let due = self.table.first_deadline().filter(|(at, _)| *at <= round.now);
            let Some(name) = due.map(|(_, name)| Rc::clone(name)) else { break };
            self.table.update(&name, 0, |group, _| {
                round.select(Some(group.partition));
                group.members.expire(round);
            });
            if round.is_full() {
                break;
            }
        }
        if self.sweep_at.is_some_and(|at| at <= round.now) {
            self.schedule_sweep(round.now);
            self.table.update_all(|group, index| {
                deletion::expire_offsets(group, self.retention_ms, catalogue, index, round)
            });
        }
    }

    pub(super) fn take(
        &mut self,
        queued: QueuedCall,
        catalogue: &Arc<Catalogue>,
        round: &mut Round<'_>,
    ) {
        let QueuedCall { call, rights, charge } = queued;
        let caller = call.caller;
        round.select(None);
        // Kafka's error codes carry no message, but native errors do.
        if let Some(why) = self.placement.find_unavailable(&call.request, &self.table) {
            log_seldom!(warn, "{why}");
            if call.cluster.is_none() {
                return round.fail(caller.address(), ErrorCode::KafkaStorageError, why);
            }
        }
        let work_bytes = self.budget.work_bytes(self.table.bytes());
        let is_rebalance = matches!(call.request, Request::JoinGroup(_) | Request::SyncGroup(_));
        let taken = if is_rebalance || REQUEST_WORK_FACTOR * charge.bytes() <= work_bytes {
            self.dispatch(*call, &rights, charge.bytes(), catalogue, round)
        } else {
            Err(TooLarge)
        };
        if taken.is_err() {
            round.refuse_for_size(caller, work_bytes);
        }
    }

    fn consumer_heartbeat(
        &mut self,
        mut heartbeat: Heartbeat,
        version: i16,
        catalogue: &Arc<Catalogue>,
        round: &mut Round<'_>,
    ) -> Result<ConsumerGroupHeartbeatResponse, HeartbeatError> {
        heartbeat.validate(version)?;
        let (name, times) = (&heartbeat.request.group_id, self.heartbeat_times);
        self.removals.repeat(name, &heartbeat.request.member_id, &mut self.table, round);
        let (room, record_bytes_max) = (self.member_room(name), round.store().record_bytes_max());
        let patterns = &Rc::clone(&self.patterns);
        let context = HeartbeatContext { catalogue, patterns, times, room, record_bytes_max };
        let served = self.update(name, round, |group, _, round| {
            group.members.heartbeat(&heartbeat, context, round)
        });
        served.unwrap_or_else(|code| {
            let why = self.placement.why_unavailable(name, &self.table).unwrap_or_default();
            log_seldom!(warn, "{why}");
            Err(HeartbeatError(code, why))
        })
    }

    fn dispatch(
        &mut self,
        call: Call,
        rights: &Rights,
        request_bytes: usize,
        catalogue: &Arc<Catalogue>,
        round: &mut Round<'_>,
    ) -> Result<(), TooLarge> {
        let Call { caller, request, client_id, peer, cluster, allows_short_interval, .. } = call;
        let version = caller.head.version;
        let response: Response = match request {
            Request::JoinGroup(request) => {
                let (client_host, delay_ms) = (client_host(peer), self.join_delay_ms);
                let is_native = cluster.is_none();
                let joining =
                    JoinCall { caller, is_native, client_id, client_host, request, delay_ms };
                self.join(joining, request_bytes, round);
                return Ok(());
            }
            Request::SyncGroup(request) => {
                if let Err(error_code) = self.sync(caller, request, round) {
                    round.respond(caller, SyncGroupResponse { error_code, ..Default::default() });
                }
                return Ok(());
            }
            Request::Heartbeat(request) => self.heartbeat(&request, round).into(),
            Request::ConsumerGroupHeartbeat(request) => {
                let (client_host, rights) = (client_host(peer.clone()), rights.clone());
                let heartbeat = Heartbeat {
                    request,
                    client_id,
                    client_host,
                    peer,
                    allows_short_interval,
                    rights,
                };
                let served = self.consumer_heartbeat(heartbeat, version, catalogue, round);
                served.unwrap_or_else(Into::into).into()
            }
            Request::OffsetCommit(request) => {
                self.commit(request, version, None, catalogue, rights, round).into()
            }
            Request::TxnOffsetCommit(request) => {
                let (producer, request) = commit::split(request);
                let response =
                    self.commit(request, version, Some(producer), catalogue, rights, round);
                commit::transactional_response(response).into()
            }
            Request::LeaveGroup(request) => self.leave(request, version, round).into(),
            Request::OffsetDelete(request) => {
                self.delete_offsets(request, catalogue, rights, round).into()
            }
            Request::DeleteGroups(request) => self.delete(request, rights, round).into(),
            request => self.read(request, caller, cluster, catalogue, rights, round)?,
        };
        round.respond(caller, response);
        Ok(())
    }

    /// Answers a request that changes no group.
    fn read(
        &self,
        request: Request,
        caller: Caller,
        cluster: Option<Arc<Cluster>>,
        catalogue: &Catalogue,
        rights: &Rights,
        round: &mut Round<'_>,
    ) -> Result<Response, TooLarge> {
        let (table, placement, version) = (&self.table, &self.placement, caller.head.version);
        let budget = ResponseBudget::new(self.budget.work_bytes(table.bytes()));
        let mut query = Query { table, placement, catalogue, rights, version, budget };
        Ok(match request {
            Request::OffsetFetch(request) => {
                let names = request.groups.iter().map(|one| &one.group_id);
                let names = names.chain((version < 8).then_some(&request.group_id));
                round.select(self.common_partition(names));
                query.offsets(request, round)?.into()
            }
            Request::DescribeGroups(request) => {
                round.select(self.common_partition(request.groups.iter()));
                query.describe(request)?.into()
            }
            Request::ConsumerGroupDescribe(request) => {
                round.select(self.common_partition(request.group_ids.iter()));
                query.describe_consumers(request)?.into()
            }
            Request::ListGroups(request) => match cluster {
                // Kafka's tools merge the lists of all brokers, so each shard lists only its own.
                Some(cluster) => {
                    query.list(&request, |name| cluster.coordinator(name) == caller.shard).into()
                }
                // The CLI prints the groups, and the error code tells it that some are missing.
                None => {
                    let is_complete = self.placement.is_complete();
                    let error_code =
                        if is_complete { Code::NONE } else { Code::COORDINATOR_NOT_AVAILABLE };
                    ListGroupsResponse { error_code, ..query.list(&request, |_| true) }.into()
                }
            },
            _ => unreachable!("{:?} is not about groups", caller.head.api),
        })
    }

    /// Returns the partition of these groups if they share one.
    fn common_partition<'a>(&self, names: impl Iterator<Item = &'a String>) -> Option<usize> {
        let mut partitions = names.filter_map(|name| self.placement.locate(name, &self.table).ok());
        partitions.next().filter(|first| partitions.all(|other| other == *first))
    }

    /// Runs `work` on a group, if it is available.
    fn update<R>(
        &mut self,
        name: &str,
        round: &mut Round<'_>,
        work: impl FnOnce(&mut Group, &mut OffsetIndex, &mut Round<'_>) -> R,
    ) -> Result<R, Code> {
        let located = self.placement.locate(name, &self.table);
        let partition = located.map_err(|_| Code::COORDINATOR_NOT_AVAILABLE)?;
        round.select(Some(partition));
        Ok(self.table.update(name, partition, |group, index| work(group, index, round)))
    }

    fn members_bytes(&self, group: &str) -> usize {
        self.table.get(group).map_or(0, |group| group.members.bytes())
    }

    fn member_room(&self, group: &str) -> MemberRoom {
        self.budget.member_room(self.table.bytes(), self.members_bytes(group))
    }

    fn log_no_memory(&self, group: &str, what: &str) {
        log_seldom!(
            warn,
            "group {group:?}: {what} refused for lack of memory: all groups take {} of {} KiB, and \
             the members of this one {} of {} KiB; {ADVICE}",
            self.table.bytes() >> 10,
            self.budget.state_bytes() >> 10,
            self.members_bytes(group) >> 10,
            self.budget.members_bytes_max() >> 10
        );
    }

    fn join(&mut self, joining: JoinCall, request_bytes: usize, round: &mut Round<'_>) {
        let (name, caller) = (joining.request.group_id.clone(), joining.caller);
        let room = self.member_room(&name);
        let capacity = JoinCapacity {
            for_new: request_bytes <= room.for_new_bytes,
            for_known: request_bytes <= room.for_known_bytes,
        };
        let member_id = joining.request.member_id.clone();
        let joined = legal(&name).and_then(|()| {
            self.update(&name, round, |group, _, round| {
                group.members.join(joining, capacity, round)
            })?
        });
        if let Err(code) = joined {
            if code == Code::GROUP_MAX_SIZE_REACHED && !capacity.for_new {
                self.log_no_memory(&name, "a member is");
            }
            round.respond(caller, join_refused(code, &member_id));
        }
    }

    fn sync(
        &mut self,
        caller: Caller,
        request: SyncGroupRequest,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let name = request.group_id.clone();
        let new: usize =
            request.assignments.iter().map(|one| allocated(one.assignment.len())).sum();
        let old =
            self.table.get(&name).map_or(0, |group| group.members.classic.assignments_bytes());
        if new.saturating_sub(old) > self.member_room(&name).for_known_bytes {
            self.log_no_memory(&name, "its assignments are");
            return Err(Code::GROUP_MAX_SIZE_REACHED);
        }
        self.update(&name, round, |group, _, round| {
            group.members.classic.sync(caller, request, round)
        })?
    }

    fn heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        round: &mut Round<'_>,
    ) -> HeartbeatResponse {
        let (member, instance) = (&request.member_id, request.group_instance_id.as_deref());
        let claim = MemberClaim { member, instance, generation: request.generation_id };
        let heard = self.update(&request.group_id, round, |group, _, round| {
            group.members.classic.heartbeat(claim, round.now)
        });
        HeartbeatResponse { throttle_time_ms: 0, error_code: Code::of(heard.flatten()) }
    }

    fn commit(
        &mut self,
        request: OffsetCommitRequest,
        version: i16,
        producer: Option<TransactionalProducer>,
        catalogue: &Catalogue,
        rights: &Rights,
        round: &mut Round<'_>,
    ) -> OffsetCommitResponse {
        let name = request.group_id.clone();
        if self.placement.locate(&name, &self.table).is_err() {
            return commit_refused(&request, Code::COORDINATOR_NOT_AVAILABLE);
        }
        let available_bytes = self.budget.state_bytes().saturating_sub(self.table.bytes());
        // Pending offsets may take half of the headroom, so that known offsets can still advance.
        let pending_bytes_max = self.budget.state_bytes().midpoint(self.budget.state_bytes_max());
        let pending_available_bytes = pending_bytes_max.saturating_sub(self.table.bytes());
        let committed = self.update(&name, round, |group, index, round| {
            let (member, instance) = (&request.member_id, request.group_instance_id.as_deref());
            let claim =
                MemberClaim { member, instance, generation: request.generation_id_or_member_epoch };
            let has_offsets = !group.offsets.is_empty();
            let allowed = legal(&name).and(match producer {
                Some(_) => group.members.may_commit_in_transaction(claim, version, has_offsets),
                None => group.members.may_commit(claim, version, round),
            });
            let rules = CommitRules {
                catalogue,
                rights,
                allowed,
                producer,
                available_bytes,
                pending_available_bytes,
            };
            commit::commit(&mut group.offsets, request, rules, index, round)
        });
        let response = committed.expect("the group is available");
        let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
        if results.any(|one| one.error_code == Code::INVALID_COMMIT_OFFSET_SIZE) {
            self.log_no_memory(&name, "new offsets are");
        }
        response
    }

    fn leave(
        &mut self,
        request: LeaveGroupRequest,
        version: i16,
        round: &mut Round<'_>,
    ) -> LeaveGroupResponse {
        let left = self.update(&request.group_id, round, |group, _, round| {
            let mut response = LeaveGroupResponse::default();
            if version < 3 {
                response.error_code =
                    Code::of(group.members.leave(&request.member_id, None, round));
            }
            for MemberIdentity { member_id, group_instance_id, .. } in request.members {
                let left = group.members.leave(&member_id, group_instance_id.as_deref(), round);
                let error_code = Code::of(left);
                response.members.push(MemberResponse { member_id, group_instance_id, error_code });
            }
            response
        });
        left.unwrap_or_else(|error_code| LeaveGroupResponse { error_code, ..Default::default() })
    }

    fn delete_offsets(
        &mut self,
        request: OffsetDeleteRequest,
        catalogue: &Catalogue,
        rights: &Rights,
        round: &mut Round<'_>,
    ) -> OffsetDeleteResponse {
        let deleted = self.update(&request.group_id, round, |group, index, round| {
            deletion::delete_offsets(group, request.topics, catalogue, rights, index, round)
        });
        match deleted.flatten() {
            Ok(topics) => OffsetDeleteResponse { topics, ..Default::default() },
            Err(error_code) => OffsetDeleteResponse { error_code, ..Default::default() },
        }
    }

    fn delete(
        &mut self,
        request: DeleteGroupsRequest,
        rights: &Rights,
        round: &mut Round<'_>,
    ) -> DeleteGroupsResponse {
        let partition = self.common_partition(request.groups_names.iter());
        let results = once_each(request.groups_names, String::clone).map(|group_id| {
            let mut delete = || {
                rights.check(Operation::Delete, Resource::Group(&group_id))?;
                self.update(&group_id, round, deletion::delete_group)?
            };
            let error_code = Code::of(delete());
            DeletableGroupResult { group_id, error_code, error_message: None }
        });
        let results = results.collect();
        round.select(partition);
        DeleteGroupsResponse { throttle_time_ms: 0, results }
    }
}

/// The client's address as a broker shows it.
fn client_host(peer: String) -> String {
    peer.parse().map_or(peer, |at: SocketAddr| format!("/{}", at.ip()))
}

fn legal(name: &str) -> Result<(), Code> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) { Ok(()) } else { Err(Code::INVALID_GROUP_ID) }
}
