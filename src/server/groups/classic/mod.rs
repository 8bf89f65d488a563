//! One group's membership and rebalance state machine under Kafka's classic protocol.
//!
//! ```text
//! Empty -> PreparingRebalance -> CompletingRebalance -> Stable
//!          all members join      the leader sends       a member joins, leaves or changes:
//!          again                 the assignments        back to PreparingRebalance
//! ```
//!
//! The leader is one of the clients; subscriptions and assignments are opaque to the server.
//! A *static* member has an instance id, and may rejoin under it without a rebalance.

mod member;

use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::consumer::{PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{StoredGroup, StoredMember};

use super::budget::{MEMBERS_MAX, NAME_BYTES_MAX, btree_bytes};
use super::round::{MonotonicMs, Round};
use crate::format::random;
use crate::shard::groups_mailbox::{allocated, string_bytes};
use crate::shard::kafka::Caller;
use crate::types::WallMs;
use member::Member;

pub(super) use member::join_refused;

const PROTOCOLS_MAX: usize = 32;
const SUBSCRIBED_MAX: usize = 16_384;
/// Kafka's `group.max.session.timeout.ms`.
const SESSION_MS_MAX: i32 = 1_800_000;

/// Variant names are the state names that Kafka's tools show.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
}

/// The member identity that a request claims.
#[derive(Copy, Clone)]
pub(super) struct MemberClaim<'a> {
    pub member: &'a str,
    pub instance: Option<&'a str>,
    pub generation: i32,
}

/// A JoinGroup request and its client.
pub(super) struct JoinCall {
    pub caller: Caller,
    pub is_native: bool,
    pub client_id: String,
    pub client_host: String,
    pub request: JoinGroupRequest,
    /// How long a previously empty group waits for more members.
    pub delay_ms: i64,
}

/// Whether there is memory for a new member, and for a rejoining one.
#[derive(Copy, Clone)]
pub(super) struct JoinCapacity {
    pub for_new: bool,
    pub for_known: bool,
}

#[derive(Default)]
pub(super) struct Members {
    group: Rc<str>,
    state: State,
    /// When the group entered its state, on both clocks.
    since: MonotonicMs,
    since_wall: WallMs,
    /// The end of the initial rebalance delay.
    delayed_until: Option<MonotonicMs>,
    generation: i32,
    protocol_type: String,
    protocol: String,
    leader: String,
    members: BTreeMap<String, Member>,
    /// Member ids that were issued but have not joined yet, with their expiry times.
    pending_ids: BTreeMap<String, MonotonicMs>,
}

impl Members {
    pub fn new(group: &Rc<str>) -> Members {
        Members { group: Rc::clone(group), ..Members::default() }
    }

    pub fn group(&self) -> &Rc<str> {
        &self.group
    }

    pub fn protocol_type(&self) -> &str {
        &self.protocol_type
    }

    pub fn clear(&mut self) {
        *self = Members::new(&self.group);
    }

    /// Empties a loaded group. Its members must rejoin.
    pub fn expel_all(&mut self, wall: WallMs) {
        (self.state, self.since_wall) = (State::Empty, wall);
        self.members.clear();
    }

    fn enter(&mut self, state: State, round: &Round<'_>) {
        (self.state, self.since, self.since_wall) = (state, round.now, round.wall);
    }

    pub fn from_stored(group: &Rc<str>, stored: StoredGroup) -> Members {
        let mut protocol = stored.protocol.unwrap_or_default();
        protocol.truncate(protocol.floor_char_boundary(NAME_BYTES_MAX));
        let member = |mut stored: StoredMember| {
            let metadata = std::mem::take(&mut stored.subscription);
            let protocols = vec![JoinGroupRequestProtocol { name: protocol.clone(), metadata }];
            (stored.member_id.clone(), Member { stored, protocols, ..Member::default() })
        };
        Members {
            state: if stored.members.is_empty() { State::Empty } else { State::Stable },
            since_wall: stored.current_state_timestamp,
            generation: stored.generation,
            protocol_type: stored.protocol_type,
            leader: stored.leader.unwrap_or_default(),
            members: stored.members.into_iter().map(member).collect(),
            protocol,
            ..Members::new(group)
        }
    }

    /// Gives each member a full session timeout to reconnect after a restart.
    pub fn resume(&mut self, now: MonotonicMs) {
        self.members.values_mut().for_each(|member| member.last_heartbeat = now);
    }

    /// Handles JoinGroup. On an error, the caller sends the response.
    pub fn join(
        &mut self,
        joining: JoinCall,
        capacity: JoinCapacity,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let JoinCall { caller, request, client_id, .. } = &joining;
        let instance = request.group_instance_id.as_deref();
        let known = self.may_join(request, capacity)?;
        let mut id = request.member_id.clone();
        if id.is_empty() {
            let name = instance.unwrap_or(client_id);
            id =
                format!("{}-{}", &name[..name.floor_char_boundary(NAME_BYTES_MAX)], random::uuid());
            // The client rejoins with this id, so that its retries cannot add a second member.
            if instance.is_none() && caller.head.version >= 4 {
                round.respond(*caller, join_refused(Code::MEMBER_ID_REQUIRED, &id));
                self.pending_ids.insert(id, round.now + i64::from(request.session_timeout_ms));
                return Ok(());
            }
        }
        self.pending_ids.remove(&id);
        if joining.delay_ms > 0 && (self.state == State::Empty || self.delayed_until.is_some()) {
            self.delayed_until = Some(round.now + joining.delay_ms);
        }
        self.admit(id, known, joining, round);
        Ok(())
    }

    /// Validates JoinGroup. Returns the member's current id if the group knows it.
    fn may_join(
        &self,
        request: &JoinGroupRequest,
        capacity: JoinCapacity,
    ) -> Result<Option<String>, Code> {
        let (id, instance) = (&request.member_id, request.group_instance_id.as_deref());
        if !(1..=SESSION_MS_MAX).contains(&request.session_timeout_ms) {
            return Err(Code::INVALID_SESSION_TIMEOUT);
        }
        let names = request.protocols.iter().map(|one| one.name.as_str());
        let mut names = names.chain(instance).chain([request.protocol_type.as_str()]);
        if request.protocols.len() > PROTOCOLS_MAX || names.any(|one| one.len() > NAME_BYTES_MAX) {
            return Err(Code::INVALID_REQUEST);
        }
        let is_pending = self.pending_ids.contains_key(id);
        let known = if id.is_empty() || is_pending {
            instance.and_then(|instance| self.by_instance(instance))
        } else {
            Some(self.identify(id, instance).map(|()| id)?)
        };
        let others = || self.members.iter().filter(|(id, _)| Some(*id) != known);
        let is_shared = |name| others().all(|(_, other)| other.metadata(name).is_some());
        if request.protocol_type.is_empty()
            || (others().next().is_some() && request.protocol_type != self.protocol_type)
            || !request.protocols.iter().any(|one| is_shared(&one.name))
        {
            return Err(Code::INCONSISTENT_GROUP_PROTOCOL);
        }
        let is_full = self.members.len() + self.pending_ids.len() >= MEMBERS_MAX;
        let fits = if known.is_some() { capacity.for_known } else { capacity.for_new };
        if !fits || (is_full && known.is_none() && !is_pending) {
            return Err(Code::GROUP_MAX_SIZE_REACHED);
        }
        Ok(known.cloned())
    }

    /// Adds a member under `id`, replacing the `known` one.
    fn admit(
        &mut self,
        id: String,
        known: Option<String>,
        joining: JoinCall,
        round: &mut Round<'_>,
    ) {
        let JoinCall { caller, client_id, client_host, request, .. } = joining;
        let replaces = known.as_ref().is_some_and(|known| *known != id);
        let mut member = known.as_ref().and_then(|id| self.members.remove(id)).unwrap_or_default();
        let why = if replaces { Code::FENCED_INSTANCE_ID } else { Code::REBALANCE_IN_PROGRESS };
        member.refuse_waiting(why, round);
        let is_unchanged = member.protocols == request.protocols;
        let topics_before = replaces.then(|| self.topics_of(&member));
        member.stored = StoredMember {
            member_id: id.clone(),
            group_instance_id: request.group_instance_id,
            client_id,
            client_host,
            rebalance_timeout: request.rebalance_timeout_ms,
            session_timeout: request.session_timeout_ms,
            ..member.stored
        };
        (member.protocols, member.last_heartbeat) = (request.protocols, round.now);
        let has_same_topics = topics_before.is_some_and(|before| before == self.topics_of(&member));
        self.protocol_type = request.protocol_type;
        self.members.insert(id.clone(), member);
        let leads = known.as_ref() == Some(&self.leader);
        let old_leader = self.leader.clone();
        if leads {
            self.leader.clone_from(&id);
        }
        match self.state {
            State::Stable if has_same_topics && self.vote() == self.protocol => {
                self.store(round);
                let mut response = JoinGroupResponse { skip_assignment: leads, ..self.joined(&id) };
                // An older client cannot skip the assignment, so it is not told that it leads.
                if caller.head.version < 9 {
                    (response.leader, response.members) = (old_leader, Vec::new());
                }
                round.respond(caller, response);
            }
            // The member missed its response. Only a leader rejoins to force a rebalance.
            State::Stable if is_unchanged && !replaces && !leads => {
                round.respond(caller, self.joined(&id))
            }
            State::CompletingRebalance if is_unchanged && !replaces => {
                round.respond(caller, self.joined(&id));
            }
            _ => {
                self.members.entry(id).and_modify(|member| member.joining = Some(caller));
                self.rebalance(round);
            }
        }
    }

    /// Starts a rebalance if none is running, and ends the join phase once all have joined.
    fn rebalance(&mut self, round: &mut Round<'_>) {
        if self.state != State::PreparingRebalance {
            self.enter(State::PreparingRebalance, round);
            for member in self.members.values_mut() {
                member.refuse_sync(Code::REBALANCE_IN_PROGRESS, round);
            }
        }
        let expects_more = !self.pending_ids.is_empty() || self.delayed_until.is_some();
        if !expects_more && self.members.values().all(|one| one.joining.is_some()) {
            self.next_generation(round);
        }
    }

    /// Ends the join phase. Dynamic members that did not join are removed; static ones stay until
    /// their session expires.
    fn next_generation(&mut self, round: &mut Round<'_>) {
        self.members
            .retain(|_, one| one.joining.is_some() || one.stored.group_instance_id.is_some());
        (self.since, self.delayed_until) = (round.now, None);
        let joined = self.members.iter().filter_map(|(id, one)| Some((id.clone(), one.joining?)));
        let joined: BTreeMap<String, Caller> = joined.collect();
        if joined.is_empty() && !self.members.is_empty() {
            return; // no member can lead, so the timeout restarts
        }
        self.generation = self.generation.checked_add(1).unwrap_or(1);
        self.protocol = self.vote();
        if !joined.contains_key(&self.leader) {
            self.leader = joined.keys().next().cloned().unwrap_or_default();
        }
        if joined.is_empty() {
            self.enter(State::Empty, round);
            return self.store(round);
        }
        self.enter(State::CompletingRebalance, round);
        for member in self.members.values_mut() {
            member.owes_sync = member.joining.take().is_some();
            member.last_heartbeat =
                if member.owes_sync { round.now } else { member.last_heartbeat };
        }
        for (id, caller) in joined {
            round.respond(caller, self.joined(&id));
        }
    }

    /// Selects the protocol that most members prefer among those that all support.
    fn vote(&self) -> String {
        let offered = self.members.values().take(1).flat_map(|first| &first.protocols);
        let is_shared = |name: &&String| self.members.values().all(|m| m.metadata(name).is_some());
        let shared: Vec<&String> = offered.map(|one| &one.name).filter(is_shared).collect();
        let votes = |name: &&&String| {
            let choices = self.members.values().filter_map(|member| {
                member.protocols.iter().find(|one| shared.contains(&&one.name))
            });
            choices.filter(|choice| choice.name == ***name).count()
        };
        shared.iter().rev().max_by_key(votes).map(|name| (*name).clone()).unwrap_or_default()
    }

    fn joined(&self, id: &str) -> JoinGroupResponse {
        let tell = |member: StoredMember| JoinGroupResponseMember {
            member_id: member.member_id,
            group_instance_id: member.group_instance_id,
            metadata: member.subscription,
        };
        JoinGroupResponse {
            generation_id: self.generation,
            protocol_type: Some(self.protocol_type.clone()),
            protocol_name: Some(self.protocol.clone()),
            leader: self.leader.clone(),
            member_id: id.to_owned(),
            members: if id == self.leader { self.all().map(tell).collect() } else { Vec::new() },
            ..Default::default()
        }
    }

    /// Handles SyncGroup. Responses wait for the leader's request, which has the assignments.
    pub fn sync(
        &mut self,
        caller: Caller,
        request: SyncGroupRequest,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let (id, instance) = (&request.member_id, request.group_instance_id.as_deref());
        let claim = MemberClaim { member: id, instance, generation: request.generation_id };
        self.heartbeat(claim, round.now)?;
        if request.protocol_type.is_some_and(|named| named != self.protocol_type)
            || request.protocol_name.is_some_and(|named| named != self.protocol)
        {
            return Err(Code::INCONSISTENT_GROUP_PROTOCOL);
        }
        let member = self.members.get_mut(id).expect("its heartbeat was taken");
        member.refuse_sync(Code::REBALANCE_IN_PROGRESS, round);
        (member.syncing, member.owes_sync) = (Some(caller), false);
        if self.state == State::CompletingRebalance && *id == self.leader {
            self.members.values_mut().for_each(|member| member.stored.assignment = Vec::new());
            for SyncGroupRequestAssignment { member_id, assignment } in request.assignments {
                self.members.entry(member_id).and_modify(|one| one.stored.assignment = assignment);
            }
            self.enter(State::Stable, round);
            self.store(round);
        }
        for member in self.members.values_mut().filter(|_| self.state == State::Stable) {
            let Some(caller) = member.syncing.take() else { continue };
            member.last_heartbeat = round.now;
            let response = SyncGroupResponse {
                protocol_type: Some(self.protocol_type.clone()),
                protocol_name: Some(self.protocol.clone()),
                assignment: member.stored.assignment.clone(),
                ..Default::default()
            };
            round.respond(caller, response);
        }
        Ok(())
    }

    pub fn heartbeat(&mut self, claim: MemberClaim<'_>, now: MonotonicMs) -> Result<(), Code> {
        self.validate_member(claim, now, State::PreparingRebalance)
    }

    /// A non-member may commit while the group is empty. A member may commit except between the end
    /// of the join phase and its new assignment.
    pub fn may_commit(&mut self, claim: MemberClaim<'_>, now: MonotonicMs) -> Result<(), Code> {
        if claim.generation < 0 && self.state == State::Empty {
            Ok(())
        } else {
            self.validate_member(claim, now, State::CompletingRebalance)
        }
    }

    /// Validates a member and its generation, and extends its session.
    fn validate_member(
        &mut self,
        claim: MemberClaim<'_>,
        now: MonotonicMs,
        refused_in: State,
    ) -> Result<(), Code> {
        self.check_claim(claim)?;
        self.members.get_mut(claim.member).expect("it was identified").last_heartbeat = now;
        if self.state == refused_in { Err(Code::REBALANCE_IN_PROGRESS) } else { Ok(()) }
    }

    pub fn check_claim(&self, claim: MemberClaim<'_>) -> Result<(), Code> {
        self.identify(claim.member, claim.instance)?;
        if claim.generation == self.generation { Ok(()) } else { Err(Code::ILLEGAL_GENERATION) }
    }

    fn identify(&self, id: &str, instance: Option<&str>) -> Result<(), Code> {
        match instance.map(|instance| self.by_instance(instance)) {
            Some(Some(holder)) if holder != id => Err(Code::FENCED_INSTANCE_ID),
            Some(Some(_)) | None if self.members.contains_key(id) => Ok(()),
            _ => Err(Code::UNKNOWN_MEMBER_ID),
        }
    }

    fn by_instance(&self, instance: &str) -> Option<&String> {
        let has_it = |one: &&Member| one.stored.group_instance_id.as_deref() == Some(instance);
        self.members.values().find(has_it).map(|member| &member.stored.member_id)
    }

    /// An administrator may remove a static member by instance id alone.
    pub fn leave(
        &mut self,
        id: &str,
        instance: Option<&str>,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let holder = instance.filter(|_| id.is_empty()).and_then(|one| self.by_instance(one));
        let id = holder.map_or(id, String::as_str).to_owned();
        if self.pending_ids.remove(&id).is_none() {
            self.identify(&id, instance)?;
        }
        self.remove(|member| member.stored.member_id == id, round);
        Ok(())
    }

    /// Removes members and starts a rebalance, or advances the running one.
    fn remove(&mut self, is_out: impl Fn(&Member) -> bool, round: &mut Round<'_>) {
        let before = self.members.len();
        for (_, mut member) in self.members.extract_if(.., |_, member| is_out(member)) {
            member.refuse_waiting(Code::UNKNOWN_MEMBER_ID, round);
        }
        if self.members.len() < before || self.state == State::PreparingRebalance {
            self.rebalance(round);
        }
    }

    /// The deadline of the join or sync phase.
    fn step_ends_at(&self) -> Option<MonotonicMs> {
        let owed = self.members.values().any(|member| member.owes_sync);
        let timeout = |member: &Member| match member.stored.rebalance_timeout {
            ..=0 => member.stored.session_timeout,
            timeout => timeout,
        };
        let longest = || self.members.values().map(timeout).max().unwrap_or(0).max(1);
        (owed || self.state == State::PreparingRebalance).then(|| self.since + i64::from(longest()))
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        let sessions = self.members.values().filter_map(Member::expires_at);
        let waits = self.pending_ids.values().copied().chain(self.delayed_until);
        sessions.chain(waits).chain(self.step_ends_at()).min()
    }

    /// Handles expired sessions and rebalance timeouts.
    pub fn expire(&mut self, round: &mut Round<'_>) {
        let now = round.now;
        self.pending_ids.retain(|_, until| *until > now);
        self.delayed_until.take_if(|until| *until <= now);
        self.remove(|member| member.expires_at().is_some_and(|at| at <= now), round);
        match self.state {
            _ if self.step_ends_at().is_none_or(|at| at > now) => {}
            State::PreparingRebalance => self.next_generation(round),
            _ => self.remove(|member| member.owes_sync, round),
        }
    }

    fn all(&self) -> impl Iterator<Item = StoredMember> {
        self.members.values().map(|member| StoredMember {
            subscription: member.metadata(&self.protocol).cloned().unwrap_or_default(),
            ..member.stored.clone()
        })
    }

    pub fn store(&self, round: &mut Round<'_>) {
        let has_members = !self.members.is_empty();
        let group = StoredGroup {
            protocol_type: self.protocol_type.clone(),
            generation: self.generation,
            protocol: has_members.then(|| self.protocol.clone()),
            leader: has_members.then(|| self.leader.clone()),
            current_state_timestamp: self.since_wall,
            members: self.all().collect(),
        };
        round.write_group(&self.group, Some(group));
    }

    /// Assignments are stale during a rebalance, so they are omitted.
    pub fn describe(&self) -> DescribedGroup {
        let is_stable = self.state == State::Stable;
        let describe = |member: StoredMember| DescribedGroupMember {
            member_id: member.member_id,
            group_instance_id: member.group_instance_id,
            client_id: member.client_id,
            client_host: member.client_host,
            member_metadata: if is_stable { member.subscription } else { Vec::new() },
            member_assignment: if is_stable { member.assignment } else { Vec::new() },
        };
        let ListedGroup { group_id, protocol_type, group_state, .. } = self.listed();
        DescribedGroup {
            group_id,
            group_state,
            protocol_type,
            protocol_data: if is_stable { self.protocol.clone() } else { String::new() },
            members: self.all().map(describe).collect(),
            ..Default::default()
        }
    }

    pub fn listed(&self) -> ListedGroup {
        ListedGroup {
            group_id: self.group.to_string(),
            protocol_type: self.protocol_type.clone(),
            group_state: format!("{:?}", self.state),
            group_type: "classic".into(),
        }
    }

    /// The subscribed topics that pass `is_wanted`; `None` if a member is not a consumer.
    pub fn topics(&self, is_wanted: impl Fn(&str) -> bool) -> Option<HashSet<String>> {
        let mut all = HashSet::new();
        for member in self.members.values() {
            all.extend(self.topics_of(member)?.into_iter().filter(|topic| is_wanted(topic)));
        }
        Some(all)
    }

    /// A member's subscribed topics, sorted. Decoding inflates short names many times, so an
    /// implausibly long list counts as unreadable.
    fn topics_of(&self, member: &Member) -> Option<Vec<String>> {
        let first = member.protocols.first().filter(|_| self.protocol_type == PROTOCOL_TYPE)?;
        let mut topics = Subscription::parse_within(&first.metadata, SUBSCRIBED_MAX).ok()?.topics;
        topics.sort_unstable();
        topics.dedup();
        Some(topics)
    }

    pub fn count(&self) -> usize {
        self.members.len()
    }

    pub fn is_stable(&self) -> bool {
        self.state == State::Stable
    }

    pub fn empty_since(&self) -> Option<WallMs> {
        (self.state == State::Empty).then_some(self.since_wall)
    }

    /// Returns true if no member has ever joined or is about to.
    pub fn is_unused(&self) -> bool {
        self.protocol_type.is_empty() && self.pending_ids.is_empty()
    }

    pub fn waiting(&self) -> impl Iterator<Item = Caller> {
        self.members.values().flat_map(|member| [member.joining, member.syncing]).flatten()
    }

    /// The heap size of the members and the group's strings.
    pub fn bytes(&self) -> usize {
        let texts = [&self.protocol_type, &self.protocol, &self.leader].into_iter();
        let texts: usize = texts.chain(self.pending_ids.keys()).map(string_bytes).sum();
        let maps = btree_bytes(self.members.len(), size_of::<(String, Member)>())
            + btree_bytes(self.pending_ids.len(), size_of::<(String, MonotonicMs)>());
        texts + maps + self.members.values().map(Member::bytes).sum::<usize>()
    }

    pub fn assignments_bytes(&self) -> usize {
        self.members.values().map(|member| allocated(member.stored.assignment.capacity())).sum()
    }

    /// An emptied `BTreeMap` keeps its last node, which `bytes` does not count.
    pub fn release_empty_maps(&mut self) {
        if self.members.is_empty() {
            self.members = BTreeMap::new();
        }
        if self.pending_ids.is_empty() {
            self.pending_ids = BTreeMap::new();
        }
    }
}
