//! All groups: gives each request to the group that it names, keeps their deadlines in order, and
//! bounds their memory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{OffsetKey, Stored, StoredOffset};
use ringlog_kafka::{Code, Request, Response};

use super::Round;
use super::member::join_refused;
use super::members::{Claim, Joining, Members, NAME_BYTES_MAX};
use super::offsets::Offsets;
use crate::server::config::KafkaConfig;
use crate::shard::catalogue::Catalogue;
use crate::shard::kafka::cluster::{GROUP_OPERATIONS, operations};
use crate::shard::kafka::named::{NO_ID, once_each};
use crate::shard::kafka::{Call, Caller};
use crate::types::WallMs;

/// Memory that all groups together may take. Beyond it no member and no offset is added.
const BYTES_MAX: usize = 256 << 20;
/// Members that are there already may rebalance up to this bound, so that their groups go on.
const REBALANCE_BYTES_MAX: usize = 2 * BYTES_MAX;
/// Memory of a group without members and offsets, roughly.
const GROUP_BYTES: usize = 4096;
/// Kafka's `offsets.retention.check.interval.ms`.
const SWEEP_EVERY_MS: i64 = 600_000;

struct Group {
    members: Members,
    offsets: Offsets,
    /// Its entry in the coordinator's deadlines, and its part of the coordinator's bytes.
    deadline: Option<WallMs>,
    bytes: usize,
}

impl Group {
    fn delete(&mut self, name: &str, round: &mut Round) {
        self.offsets.delete_if(|_, _| true, round);
        self.members = Members::new(name);
        round.records.push(Stored::Group(name.to_owned(), None));
    }
}

#[derive(Default)]
pub struct Coordinator {
    groups: BTreeMap<String, Group>,
    deadlines: BTreeSet<(WallMs, String)>,
    bytes: usize,
    /// The list of topics against which all offsets were last checked.
    catalogue: Arc<Catalogue>,
    /// The offsets of a group without members are kept this long.
    retention_ms: i64,
    join_delay_ms: i64,
    sweep_at: WallMs,
}

impl Coordinator {
    pub fn new(config: &KafkaConfig) -> Coordinator {
        Coordinator {
            retention_ms: config.group_retention.as_millis() as i64,
            join_delay_ms: config.group_join_delay.as_millis() as i64,
            ..Coordinator::default()
        }
    }

    /// Works on a group. One that does not exist is an empty one, which is kept only if the work
    /// has left something in it.
    fn with<R>(&mut self, name: &str, work: impl FnOnce(&mut Group) -> R) -> R {
        let (name, mut group) = self.groups.remove_entry(name).unwrap_or_else(|| {
            let (members, offsets) = (Members::new(name), Offsets::new(name));
            (name.to_owned(), Group { members, offsets, deadline: None, bytes: 0 })
        });
        self.bytes -= group.bytes;
        if let Some(at) = group.deadline {
            self.deadlines.remove(&(at, name.clone()));
        }
        let result = work(&mut group);
        if !(group.members.is_unused() && group.offsets.is_empty()) {
            group.bytes = GROUP_BYTES + group.members.bytes() + group.offsets.bytes();
            group.deadline = group.members.next_deadline();
            self.bytes += group.bytes;
            self.deadlines.extend(group.deadline.map(|at| (at, name.clone())));
            self.groups.insert(name, group);
        }
        result
    }

    fn with_each(&mut self, mut work: impl FnMut(&str, &mut Group)) {
        for name in self.groups.keys().cloned().collect::<Vec<_>>() {
            self.with(&name, |group| work(&name, group));
        }
    }

    /// Takes a record that was read from the topic.
    pub fn replay(&mut self, record: Stored) {
        match record {
            Stored::Offset(OffsetKey { group, topic, partition }, offset) => {
                self.with(&group, |group| group.offsets.replay((topic, partition), offset));
            }
            Stored::Group(name, stored) => self.with(&name, |group| {
                group.members = Members::from_stored(&name, stored.unwrap_or_default());
            }),
        }
    }

    /// The whole topic was read: the clocks of the groups begin to run.
    pub fn resume(&mut self, now: WallMs) {
        self.with_each(|_, group| group.members.resume(now));
        self.sweep_at = now + SWEEP_EVERY_MS.min(self.retention_ms);
    }

    pub fn next_deadline(&self) -> WallMs {
        self.deadlines.first().map_or(self.sweep_at, |(at, _)| self.sweep_at.min(*at))
    }

    /// Acts on the deadlines that have passed.
    pub fn expire(&mut self, round: &mut Round) {
        let due = self.deadlines.iter().take_while(|(at, _)| *at <= round.now);
        for (_, name) in due.cloned().collect::<Vec<_>>() {
            self.with(&name, |group| group.members.expire(round));
        }
        if round.now < self.sweep_at {
            return;
        }
        self.sweep_at = round.now + SWEEP_EVERY_MS.min(self.retention_ms);
        let oldest = round.now - self.retention_ms;
        self.with_each(|name, group| {
            let Some(since) = group.members.empty_since() else { return };
            let had_offsets = !group.offsets.is_empty();
            group.offsets.delete_if(|_, offset| offset.commit_timestamp.max(since) < oldest, round);
            if group.offsets.is_empty() {
                group.delete(name, round);
                if had_offsets {
                    tracing::info!("group {name:?} is deleted: unused for --group-retention");
                }
            }
        });
    }

    /// All requests that wait for a rebalance to go on.
    pub fn waiting(&self) -> impl Iterator<Item = Caller> {
        self.groups.values().flat_map(|group| group.members.waiting())
    }

    /// Deletes the offsets of topics that are gone. A new topic of the same name must not be read
    /// from where its predecessor was.
    fn follow(&mut self, catalogue: &Arc<Catalogue>, round: &mut Round) {
        if Arc::ptr_eq(catalogue, &self.catalogue) {
            return;
        }
        let is_gone = |name: &str, offset: &StoredOffset| {
            catalogue.topic(name).is_none_or(|topic| ![NO_ID, topic.id].contains(&offset.topic_id))
        };
        self.with_each(|_, group| group.offsets.delete_if(is_gone, round));
        self.catalogue = Arc::clone(catalogue);
    }

    pub fn take(&mut self, call: Call, catalogue: Arc<Catalogue>, round: &mut Round) {
        self.follow(&catalogue, round);
        let Call { caller, request, client_id, peer, cluster, .. } = call;
        let (version, has_room) = (caller.head.version, self.bytes < BYTES_MAX);
        let response: Response = match request {
            Request::JoinGroup(request) => {
                let client_host =
                    peer.parse().map_or(peer, |at: SocketAddr| format!("/{}", at.ip()));
                let delay_ms = self.join_delay_ms;
                return self
                    .join(Joining { caller, client_id, client_host, request, delay_ms }, round);
            }
            Request::SyncGroup(request) => return self.sync(caller, request, round),
            Request::Heartbeat(request) => {
                let (member, instance) = (&request.member_id, request.group_instance_id.as_deref());
                let claim = Claim { member, instance, generation: request.generation_id };
                let heard = self.with(&request.group_id, |g| g.members.heartbeat(claim, round.now));
                HeartbeatResponse { throttle_time_ms: 0, error_code: Code::of(heard) }.into()
            }
            Request::OffsetCommit(request) => self.with(&request.group_id, |group| {
                let (member, instance) = (&request.member_id, request.group_instance_id.as_deref());
                let generation = request.generation_id_or_member_epoch;
                let claim = Claim { member, instance, generation };
                let allowed =
                    legal(&request.group_id).and(group.members.may_commit(claim, round.now));
                group.offsets.commit(request.topics, (allowed, has_room), &catalogue, round).into()
            }),
            Request::LeaveGroup(request) => self.leave(request, version, round).into(),
            Request::OffsetFetch(request) => self.offsets(request, version).into(),
            Request::OffsetDelete(request) => self.delete_offsets(request, round).into(),
            Request::DeleteGroups(request) => self.delete(request, round).into(),
            Request::DescribeGroups(request) => self.describe(request, version).into(),
            // Kafka's tools ask every broker and join the answers, so each names only its own.
            Request::ListGroups(request) => Response::from(self.list(&request, |name| {
                cluster.as_ref().is_none_or(|cluster| cluster.coordinator(name) == caller.shard)
            })),
            _ => unreachable!("{:?} is not about groups", caller.head.api),
        };
        round.respond(caller, response);
    }

    fn join(&mut self, joining: Joining, round: &mut Round) {
        let (name, is_new) =
            (joining.request.group_id.clone(), joining.request.member_id.is_empty());
        let has_room = self.bytes < if is_new { BYTES_MAX } else { REBALANCE_BYTES_MAX };
        match legal(&name) {
            Ok(()) => self.with(&name, |group| group.members.join(joining, has_room, round)),
            Err(code) => round.respond(joining.caller, join_refused(code, "")),
        }
    }

    fn sync(&mut self, caller: Caller, request: SyncGroupRequest, round: &mut Round) {
        let name = request.group_id.clone();
        let taken = match self.bytes < REBALANCE_BYTES_MAX {
            true => self.with(&name, |group| group.members.sync(caller, request, round)),
            false => Err(Code::REBALANCE_IN_PROGRESS), // its next join tells the reason
        };
        if let Err(error_code) = taken {
            round.respond(caller, SyncGroupResponse { error_code, ..Default::default() });
        }
    }

    fn leave(
        &mut self,
        request: LeaveGroupRequest,
        version: i16,
        round: &mut Round,
    ) -> LeaveGroupResponse {
        self.with(&request.group_id, |group| {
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
        })
    }

    fn offsets(&self, request: OffsetFetchRequest, version: i16) -> OffsetFetchResponse {
        let none = Offsets::new("");
        let of = |name: &str, topics| {
            self.groups
                .get(name)
                .map_or(&none, |group| &group.offsets)
                .fetch(topics, &self.catalogue)
        };
        let groups = once_each(request.groups, |asked| asked.group_id.clone()).map(|asked| {
            let topics = of(&asked.group_id, asked.topics);
            OffsetFetchResponseGroup { group_id: asked.group_id, topics, error_code: Code::NONE }
        });
        let topics = if version < 8 { of(&request.group_id, request.topics) } else { Vec::new() };
        OffsetFetchResponse { topics, groups: groups.collect(), ..Default::default() }
    }

    fn existing(&self, name: &str) -> Result<&Members, Code> {
        self.groups.get(name).map(|group| &group.members).ok_or(Code::GROUP_ID_NOT_FOUND)
    }

    fn delete_offsets(
        &mut self,
        request: OffsetDeleteRequest,
        round: &mut Round,
    ) -> OffsetDeleteResponse {
        let members = self.existing(&request.group_id);
        let subscribed = match members.and_then(|all| all.topics().ok_or(Code::NON_EMPTY_GROUP)) {
            Ok(subscribed) => subscribed,
            Err(error_code) => return OffsetDeleteResponse { error_code, ..Default::default() },
        };
        let catalogue = Arc::clone(&self.catalogue);
        let topics = self.with(&request.group_id, |group| {
            let delete = |asked| group.offsets.delete(asked, &subscribed, &catalogue, round);
            request.topics.into_iter().map(delete).collect()
        });
        OffsetDeleteResponse { topics, ..Default::default() }
    }

    fn delete(&mut self, request: DeleteGroupsRequest, round: &mut Round) -> DeleteGroupsResponse {
        let mut delete = |name: &str| {
            self.existing(name)?.empty_since().ok_or(Code::NON_EMPTY_GROUP)?;
            self.with(name, |group| group.delete(name, round));
            Ok(())
        };
        let results = once_each(request.groups_names, String::clone).map(|group_id| {
            let error_code = Code::of(delete(&group_id));
            DeletableGroupResult { group_id, error_code, error_message: None }
        });
        DeleteGroupsResponse { throttle_time_ms: 0, results: results.collect() }
    }

    fn describe(&self, request: DescribeGroupsRequest, version: i16) -> DescribeGroupsResponse {
        let allowed = operations(request.include_authorized_operations, GROUP_OPERATIONS);
        let describe = |name: String| match self.existing(&name) {
            Ok(members) => DescribedGroup { authorized_operations: allowed, ..members.describe() },
            // Before version 6, only the state tells that there is no such group.
            Err(code) => DescribedGroup {
                error_code: if version >= 6 { code } else { Code::NONE },
                error_message: Some(format!("Group {name} not found.")),
                group_id: name,
                group_state: "Dead".into(),
                ..Default::default()
            },
        };
        let groups = once_each(request.groups, String::clone).map(describe).collect();
        DescribeGroupsResponse { throttle_time_ms: 0, groups }
    }

    fn list(
        &self,
        request: &ListGroupsRequest,
        is_here: impl Fn(&str) -> bool,
    ) -> ListGroupsResponse {
        let [states, types] = [&request.states_filter, &request.types_filter]
            .map(|words| words.iter().map(|word| word.to_lowercase()).collect::<BTreeSet<_>>());
        let passes = |filter: &BTreeSet<String>, word: &str| {
            filter.is_empty() || filter.contains(&word.to_lowercase())
        };
        let groups = self.groups.values().map(|group| group.members.listed()).filter(|one| {
            is_here(&one.group_id)
                && passes(&states, &one.group_state)
                && passes(&types, &one.group_type)
        });
        ListGroupsResponse { groups: groups.collect(), ..Default::default() }
    }
}

fn legal(name: &str) -> Result<(), Code> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) { Ok(()) } else { Err(Code::INVALID_GROUP_ID) }
}
