//! Dispatches each request to its group, if the group is available and the request fits into
//! memory. Also expires members and offsets, and purges the offsets of deleted topics.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::rc::Rc;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, Request, Response, TopicId};

use super::DeletedTopic;
use super::budget::{ADVICE, Budget, ResponseBudget, TooLarge};
use super::commit::{self, CommitRules};
use super::index::OffsetIndex;
use super::lag;
use super::loader::Loader;
use super::member::join_refused;
use super::members::{JoinCall, JoinCapacity, MemberClaim, NAME_BYTES_MAX};
use super::offsets::Expiry;
use super::placement::Placement;
use super::queries::Query;
use super::round::{Clocks, MonotonicMs, Round, TransactionalProducer};
use super::table::{Group, GroupTable};
use crate::access::{Operation, Resource};
use crate::errors::ErrorCode;
use crate::server::config::KafkaConfig;
use crate::server::state_store::StateStore;
use crate::shard::catalogue::Catalogue;
use crate::shard::groups_mailbox::{QueuedCall, allocated};
use crate::shard::guard::Rights;
use crate::shard::guard::kafka::commit_refused;
use crate::shard::internal::InternalError;
use crate::shard::kafka::named::{NO_ID, Named, once_each};
use crate::shard::kafka::{Call, Caller};
use crate::shard::mailbox::LagReport;
use crate::throttle::log_seldom;

/// Kafka's `offsets.retention.check.interval.ms`.
const SWEEP_EVERY_MS: i64 = 600_000;
/// Serving a request with many small items takes up to this multiple of its size.
const REQUEST_WORK_FACTOR: usize = 8;
const EXPIRED_PER_ROUND_MAX: usize = 1024;

pub(super) struct Coordinator {
    table: GroupTable,
    placement: Placement,
    budget: Budget,
    /// Deleted topics that may still have stored offsets. The first `purged` have none in memory.
    deleted: Vec<DeletedTopic>,
    purged: usize,
    retention_ms: i64,
    join_delay_ms: i64,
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
            budget,
            deleted: Vec::new(),
            purged: 0,
            retention_ms: millis(config.group_retention),
            join_delay_ms: config.group_join_delay.as_millis() as i64,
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
        let began = clocks().now;
        if self.placement.partitions.load_at().is_none_or(|due| began < due) {
            return false;
        }
        let partitions: Vec<usize> = self.placement.partitions.to_load().collect();
        let (table, placement, budget) = (&mut self.table, &mut self.placement, self.budget);
        let has_loaded =
            Loader { table, placement, store, budget, clocks }.load(&partitions, catalogue);
        if has_loaded {
            self.purged = 0;
        }
        let now = clocks().now;
        self.placement.partitions.on_load_finished(began, now);
        if self.sweep_at.is_none() {
            self.schedule_sweep(now);
        }
        has_loaded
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

    /// After a failed append the partition's contents are unknown, so its groups are dropped and
    /// reloaded as after a restart. Returns the callers that were waiting for a rebalance.
    pub(super) fn fail_partition(&mut self, partition: usize, error: InternalError) -> Vec<Caller> {
        let groups = self.table.iter().filter(|(_, group)| group.partition == partition);
        let waiting = groups.flat_map(|(_, group)| group.members.waiting()).collect();
        self.table.forget(partition);
        self.placement.partitions.set_failed(partition, &error);
        waiting
    }

    /// All callers that are waiting for a rebalance.
    pub(super) fn waiting(&self) -> impl Iterator<Item = Caller> {
        self.table.iter().flat_map(|(_, group)| group.members.waiting())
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
        lag::report(&self.table, catalogue, rights, self.placement.is_complete(), now)
    }

    pub(super) fn next_deadline(&self) -> MonotonicMs {
        let first = self.table.first_deadline().map(|(at, _)| *at);
        first.into_iter().chain(self.sweep_at).min().unwrap_or(0)
    }

    fn schedule_sweep(&mut self, now: MonotonicMs) {
        self.sweep_at = Some(now + SWEEP_EVERY_MS.min(self.retention_ms));
    }

    /// Handles expired sessions, rebalance timeouts and offset retention.
    pub(super) fn expire(&mut self, round: &mut Round<'_>) {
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
            let retention_ms = self.retention_ms;
            self.table.update_all(|group, index| expire_offsets(group, retention_ms, index, round));
        }
    }

    pub(super) fn take(
        &mut self,
        queued: QueuedCall,
        catalogue: &Catalogue,
        round: &mut Round<'_>,
    ) {
        let QueuedCall { call, rights, charge } = queued;
        let caller = call.caller;
        round.select(None);
        // Kafka's error codes carry no message, but native errors do.
        if let Some(why) = self.unavailable(&call.request) {
            log_seldom!(warn, "{why}");
            if call.cluster.is_none() {
                return round.fail(caller, ErrorCode::KafkaStorageError, why);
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
            let why = format!(
                "{:?} is refused: the request or its response needs more than the {} KiB that the \
                 consumer groups have left; name fewer groups or partitions in it, or {ADVICE}",
                caller.head.api,
                work_bytes >> 10
            );
            log_seldom!(warn, "{why}");
            round.fail(caller, ErrorCode::InvalidRequest, why);
        }
    }

    /// Returns the reason why a group in the request cannot be served.
    fn unavailable(&self, request: &Request) -> Option<String> {
        let check = |name: &String| {
            let why = self.placement.locate(name, &self.table).err()?;
            let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
            Some(format!("group {name:?} is not served: {why}"))
        };
        match request {
            Request::OffsetFetch(request) if request.groups.is_empty() => check(&request.group_id),
            Request::OffsetFetch(request) => {
                request.groups.iter().find_map(|one| check(&one.group_id))
            }
            Request::DescribeGroups(request) => request.groups.iter().find_map(check),
            Request::DeleteGroups(request) => request.groups_names.iter().find_map(check),
            request => changed_group(request).and_then(check),
        }
    }

    fn dispatch(
        &mut self,
        call: Call,
        rights: &Rights,
        request_bytes: usize,
        catalogue: &Catalogue,
        round: &mut Round<'_>,
    ) -> Result<(), TooLarge> {
        let Call { caller, request, client_id, peer, cluster, .. } = call;
        let (table, placement, version) = (&self.table, &self.placement, caller.head.version);
        let budget = ResponseBudget::new(self.budget.work_bytes(table.bytes()));
        let mut query = Query { table, placement, catalogue, rights, version, budget };
        let response: Response = match request {
            Request::JoinGroup(request) => {
                let client_host =
                    peer.parse().map_or(peer, |at: SocketAddr| format!("/{}", at.ip()));
                let delay_ms = self.join_delay_ms;
                let joining = JoinCall { caller, client_id, client_host, request, delay_ms };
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
            Request::OffsetCommit(request) => {
                self.commit(request, None, catalogue, rights, round).into()
            }
            Request::TxnOffsetCommit(request) => {
                let (producer, request) = commit::split(request);
                let response = self.commit(request, Some(producer), catalogue, rights, round);
                commit::transactional_response(response).into()
            }
            Request::LeaveGroup(request) => self.leave(request, version, round).into(),
            Request::OffsetDelete(request) => {
                self.delete_offsets(request, catalogue, rights, round).into()
            }
            Request::DeleteGroups(request) => self.delete(request, rights, round).into(),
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
            Request::ListGroups(request) => match cluster {
                // Kafka's tools merge the lists of all brokers, so each shard lists only its own.
                Some(cluster) => {
                    query.list(&request, |name| cluster.coordinator(name) == caller.shard).into()
                }
                // The CLI prints the groups, and the error code tells it that some are missing.
                None => {
                    let is_complete = placement.is_complete();
                    let error_code =
                        if is_complete { Code::NONE } else { Code::COORDINATOR_NOT_AVAILABLE };
                    ListGroupsResponse { error_code, ..query.list(&request, |_| true) }.into()
                }
            },
            _ => unreachable!("{:?} is not about groups", caller.head.api),
        };
        round.respond(caller, response);
        Ok(())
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
        let (all, own) =
            (self.table.bytes() + request_bytes, self.members_bytes(&name) + request_bytes);
        let own_max = self.budget.members_bytes_max();
        let capacity = JoinCapacity {
            // A quarter is reserved for assignments.
            for_new: all <= self.budget.state_bytes() && own <= own_max / 4 * 3,
            for_known: all <= self.budget.state_bytes_max() && own <= own_max,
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
        let old = self.table.get(&name).map_or(0, |group| group.members.assignments_bytes());
        let growth = new.saturating_sub(old);
        if growth > 0
            && (self.table.bytes() + growth > self.budget.state_bytes_max()
                || self.members_bytes(&name) + growth > self.budget.members_bytes_max())
        {
            self.log_no_memory(&name, "its assignments are");
            return Err(Code::GROUP_MAX_SIZE_REACHED);
        }
        self.update(&name, round, |group, _, round| group.members.sync(caller, request, round))?
    }

    fn heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        round: &mut Round<'_>,
    ) -> HeartbeatResponse {
        let (member, instance) = (&request.member_id, request.group_instance_id.as_deref());
        let claim = MemberClaim { member, instance, generation: request.generation_id };
        let heard = self.update(&request.group_id, round, |group, _, round| {
            group.members.heartbeat(claim, round.now)
        });
        HeartbeatResponse { throttle_time_ms: 0, error_code: Code::of(heard.flatten()) }
    }

    fn commit(
        &mut self,
        request: OffsetCommitRequest,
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
            let allowed = legal(&name).and(match producer {
                Some(_) => may_commit_in_transaction(group, claim),
                None => group.members.may_commit(claim, round.now),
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

    /// Handles OffsetDelete. Offsets of subscribed topics are not deleted.
    fn delete_offsets(
        &mut self,
        request: OffsetDeleteRequest,
        catalogue: &Catalogue,
        rights: &Rights,
        round: &mut Round<'_>,
    ) -> OffsetDeleteResponse {
        let deleted = self.update(&request.group_id, round, |group, index, round| {
            existing(group)?;
            let subscribed = group.members.topics(|topic| catalogue.topic(topic).is_some());
            let subscribed = subscribed.ok_or(Code::NON_EMPTY_GROUP)?;
            let mut delete = |name: &str, partition| {
                Named::authorized(rights, Operation::Read, catalogue, name, NO_ID)
                    .partition(partition)?;
                if subscribed.contains(name) {
                    return Err(Code::GROUP_SUBSCRIBED_TO_TOPIC);
                }
                group.offsets.delete(name, partition, index, round);
                Ok(())
            };
            let topics =
                request.topics.into_iter().map(|OffsetDeleteRequestTopic { name, partitions }| {
                    let partitions = partitions.iter().map(|one| OffsetDeleteResponsePartition {
                        partition_index: one.partition_index,
                        error_code: Code::of(delete(&name, one.partition_index)),
                    });
                    OffsetDeleteResponseTopic { partitions: partitions.collect(), name }
                });
            Ok(topics.collect())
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
                self.update(&group_id, round, |group, index, round| {
                    existing(group)?;
                    group.members.empty_since().ok_or(Code::NON_EMPTY_GROUP)?;
                    group.delete(index, round);
                    Ok(())
                })?
            };
            let error_code = Code::of(delete());
            DeletableGroupResult { group_id, error_code, error_message: None }
        });
        let results = results.collect();
        round.select(partition);
        DeleteGroupsResponse { throttle_time_ms: 0, results }
    }
}

/// Applies offset retention by Kafka's rules. In a group with members, only offsets of unsubscribed
/// topics expire.
fn expire_offsets(
    group: &mut Group,
    retention_ms: i64,
    index: &mut OffsetIndex,
    round: &mut Round<'_>,
) {
    round.select(Some(group.partition));
    if let Some(not_before) = group.members.empty_since() {
        let had_offsets = !group.offsets.is_empty();
        let expiry = Expiry { retention_ms, not_before, subscribed: &HashSet::new() };
        group.offsets.expire(expiry, index, round);
        if group.offsets.is_empty() {
            group.delete(index, round);
            if had_offsets {
                let name = group.members.group();
                tracing::info!("group {name:?} is deleted: unused for --group-retention");
            }
        }
    } else if group.members.is_stable()
        && let Some(subscribed) = &group.members.topics(|topic| group.offsets.has_topic(topic))
    {
        group.offsets.expire(Expiry { retention_ms, not_before: 0, subscribed }, index, round);
    }
}

/// The group of a request that modifies exactly one.
fn changed_group(request: &Request) -> Option<&String> {
    match request {
        Request::JoinGroup(request) => Some(&request.group_id),
        Request::SyncGroup(request) => Some(&request.group_id),
        Request::Heartbeat(request) => Some(&request.group_id),
        Request::LeaveGroup(request) => Some(&request.group_id),
        Request::OffsetCommit(request) => Some(&request.group_id),
        Request::TxnOffsetCommit(request) => Some(&request.group_id),
        Request::OffsetDelete(request) => Some(&request.group_id),
        _ => None,
    }
}

/// A producer need not name a member. One that does is fenced by the group's next generation, but
/// not by a running rebalance.
fn may_commit_in_transaction(group: &Group, claim: MemberClaim<'_>) -> Result<(), Code> {
    let is_anonymous = claim.member.is_empty() && claim.instance.is_none();
    if claim.generation < 0 && (is_anonymous || group.members.empty_since().is_some()) {
        return Ok(());
    }
    existing(group).map_err(|_| Code::ILLEGAL_GENERATION)?;
    group.members.check_claim(claim)
}

fn existing(group: &Group) -> Result<(), Code> {
    if group.is_unused() { Err(Code::GROUP_ID_NOT_FOUND) } else { Ok(()) }
}

fn legal(name: &str) -> Result<(), Code> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) { Ok(()) } else { Err(Code::INVALID_GROUP_ID) }
}
