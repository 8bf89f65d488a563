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
mod roster;

use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::consumer::{PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{StoredGroup, StoredMember};

use super::budget::{MEMBERS_MAX, NAME_BYTES_MAX};
use super::round::{MonotonicMs, Round};
use crate::format::random;
use crate::messages::Caller;
use crate::messages::groups_mailbox::string_bytes;
use crate::types::WallMs;
use member::Member;
use roster::ClassicRoster;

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
    members: ClassicRoster,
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
        self.members.remove_where(|_| true);
    }

    fn enter(&mut self, state: State, round: &Round<'_>) {
        (self.state, self.since, self.since_wall) = (state, round.now, round.wall);
    }

    pub fn from_stored(group: &Rc<str>, stored: StoredGroup) -> Members {
        let mut protocol = stored.protocol.unwrap_or_default();
        protocol.truncate(protocol.floor_char_boundary(NAME_BYTES_MAX));
        let mut members = ClassicRoster::default();
        for mut stored in stored.members {
            let metadata = std::mem::take(&mut stored.subscription);
            let protocols = vec![JoinGroupRequestProtocol { name: protocol.clone(), metadata }];
            members.insert(Member { stored, protocols, ..Member::default() });
        }
        Members {
            state: if members.is_empty() { State::Empty } else { State::Stable },
            since_wall: stored.current_state_timestamp,
            generation: stored.generation,
            protocol_type: stored.protocol_type,
            leader: stored.leader.unwrap_or_default(),
            members,
            protocol,
            ..Members::new(group)
        }
    }

    /// Gives each member a full session timeout to reconnect after a restart.
    pub fn resume(&mut self, now: MonotonicMs) {
        self.members.update_all(|member| member.last_heartbeat = now);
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
                self.members.add_pending(id, round.now + i64::from(request.session_timeout_ms));
                return Ok(());
            }
        }
        self.members.remove_pending(&id);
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
        let is_pending = self.members.is_pending(id);
        let known = if id.is_empty() || is_pending {
            instance.and_then(|instance| self.members.by_instance(instance))
        } else {
            Some(self.identify(id, instance).map(|()| id)?)
        };
        let own = known.and_then(|id| self.members.get(id));
        let others = self.members.len() - usize::from(own.is_some());
        let is_shared = |name| {
            let is_own = own.is_some_and(|member| member.metadata(name).is_some());
            self.members.supporters(name) - usize::from(is_own) == others
        };
        if request.protocol_type.is_empty()
            || (others > 0 && request.protocol_type != self.protocol_type)
            || !request.protocols.iter().any(|one| is_shared(&one.name))
        {
            return Err(Code::INCONSISTENT_GROUP_PROTOCOL);
        }
        let is_full = self.members.len() + self.members.pending_ids() >= MEMBERS_MAX;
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
        self.members.insert(member);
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
                self.members.update(&id, |member| member.joining = Some(caller));
                self.rebalance(round);
            }
        }
    }

    /// Starts a rebalance if none is running, and ends the join phase once all have joined.
    fn rebalance(&mut self, round: &mut Round<'_>) {
        if self.state != State::PreparingRebalance {
            self.enter(State::PreparingRebalance, round);
            self.members.update_all(|one| one.refuse_sync(Code::REBALANCE_IN_PROGRESS, round));
        }
        let expects_more = self.members.pending_ids() > 0 || self.delayed_until.is_some();
        if !expects_more && self.members.have_all_joined() {
            self.next_generation(round);
        }
    }

    /// Ends the join phase. Dynamic members that did not join are removed; static ones stay until
    /// their session expires.
    fn next_generation(&mut self, round: &mut Round<'_>) {
        self.members
            .remove_where(|one| one.joining.is_none() && one.stored.group_instance_id.is_none());
        (self.since, self.delayed_until) = (round.now, None);
        let joined =
            self.members.values().filter_map(|it| Some((it.stored.member_id.clone(), it.joining?)));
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
        self.members.update_all(|member| {
            member.owes_sync = member.joining.take().is_some();
            member.last_heartbeat =
                if member.owes_sync { round.now } else { member.last_heartbeat };
        });
        for (id, caller) in joined {
            round.respond(caller, self.joined(&id));
        }
    }

    /// Selects the protocol that most members prefer among those that all support.
    fn vote(&self) -> String {
        let offered = self.members.values().take(1).flat_map(|first| &first.protocols);
        let is_shared = |name: &&String| self.members.supporters(name) == self.members.len();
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
        self.members.update(id, |member| {
            member.refuse_sync(Code::REBALANCE_IN_PROGRESS, round);
            (member.syncing, member.owes_sync) = (Some(caller), false);
        });
        let has_assignments = self.state == State::CompletingRebalance && *id == self.leader;
        if has_assignments {
            self.members.update_all(|member| member.stored.assignment = Vec::new());
            for SyncGroupRequestAssignment { member_id, assignment } in request.assignments {
                self.members.update(&member_id, |member| member.stored.assignment = assignment);
            }
            self.enter(State::Stable, round);
            self.store(round);
        }
        let respond = |member: &mut Member| {
            let Some(caller) = member.syncing.take() else { return };
            member.last_heartbeat = round.now;
            let response = SyncGroupResponse {
                protocol_type: Some(self.protocol_type.clone()),
                protocol_name: Some(self.protocol.clone()),
                assignment: member.stored.assignment.clone(),
                ..Default::default()
            };
            round.respond(caller, response);
        };
        if has_assignments {
            self.members.update_all(respond);
        } else if self.state == State::Stable {
            self.members.update(id, respond);
        }
        Ok(())
    }

    pub fn heartbeat(&mut self, claim: MemberClaim<'_>, now: MonotonicMs) -> Result<(), Code> {
        self.check_claim(claim)?;
        self.members.update(claim.member, |member| member.last_heartbeat = now);
        self.refuse_in(State::PreparingRebalance)
    }

    /// A non-member may commit while the group is empty. A member may commit except between the end
    /// of the join phase and its new assignment.
    pub fn may_commit(&mut self, claim: MemberClaim<'_>, round: &Round<'_>) -> Result<(), Code> {
        if claim.generation < 0 && self.state == State::Empty {
            return Ok(());
        }
        self.check_claim(claim)?;
        self.members.update(claim.member, |member| member.note_commit(round));
        self.refuse_in(State::CompletingRebalance)
    }

    fn refuse_in(&self, state: State) -> Result<(), Code> {
        if self.state == state { Err(Code::REBALANCE_IN_PROGRESS) } else { Ok(()) }
    }

    pub fn check_claim(&self, claim: MemberClaim<'_>) -> Result<(), Code> {
        self.identify(claim.member, claim.instance)?;
        if claim.generation == self.generation { Ok(()) } else { Err(Code::ILLEGAL_GENERATION) }
    }

    fn identify(&self, id: &str, instance: Option<&str>) -> Result<(), Code> {
        match instance.map(|instance| self.members.by_instance(instance)) {
            Some(Some(holder)) if holder != id => Err(Code::FENCED_INSTANCE_ID),
            Some(Some(_)) | None if self.members.get(id).is_some() => Ok(()),
            _ => Err(Code::UNKNOWN_MEMBER_ID),
        }
    }

    /// An administrator may remove a static member by instance id alone.
    pub fn leave(
        &mut self,
        id: &str,
        instance: Option<&str>,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let holder = instance.filter(|_| id.is_empty()).and_then(|it| self.members.by_instance(it));
        let id = holder.map_or(id, String::as_str).to_owned();
        if !self.members.remove_pending(&id) {
            self.identify(&id, instance)?;
        }
        let removed = Vec::from_iter(self.members.remove(&id));
        self.on_removed(removed, round);
        Ok(())
    }

    /// Starts a rebalance for members that were removed, or advances the running one.
    fn on_removed(&mut self, mut removed: Vec<Member>, round: &mut Round<'_>) {
        removed.iter_mut().for_each(|one| one.refuse_waiting(Code::UNKNOWN_MEMBER_ID, round));
        if !removed.is_empty() || self.state == State::PreparingRebalance {
            self.rebalance(round);
        }
    }

    /// The deadline of the join or sync phase.
    fn step_ends_at(&self) -> Option<MonotonicMs> {
        let is_running = self.members.is_sync_owed() || self.state == State::PreparingRebalance;
        let longest = self.members.longest_rebalance_timeout().unwrap_or(0).max(1);
        is_running.then(|| self.since + i64::from(longest))
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        let deadlines = [self.members.expires_from(), self.delayed_until, self.step_ends_at()];
        deadlines.into_iter().flatten().min()
    }

    /// Handles expired sessions and rebalance timeouts.
    pub fn expire(&mut self, round: &mut Round<'_>) {
        let now = round.now;
        self.delayed_until.take_if(|until| *until <= now);
        let expired = self.members.expire(now);
        self.on_removed(expired, round);
        match self.state {
            _ if self.step_ends_at().is_none_or(|at| at > now) => {}
            State::PreparingRebalance => self.next_generation(round),
            _ => {
                let late = self.members.remove_where(|member| member.owes_sync);
                self.on_removed(late, round);
            }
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
        self.protocol_type.is_empty() && self.members.pending_ids() == 0
    }

    pub fn waiting(&self) -> impl Iterator<Item = Caller> {
        self.members.values().flat_map(|member| [member.joining, member.syncing]).flatten()
    }

    /// The heap size of the members and the group's strings.
    pub fn bytes(&self) -> usize {
        let texts = [&self.protocol_type, &self.protocol, &self.leader].into_iter();
        texts.map(string_bytes).sum::<usize>() + self.members.bytes()
    }

    pub fn assignments_bytes(&self) -> usize {
        self.members.assignment_bytes()
    }

    pub fn release_empty_maps(&mut self) {
        self.members.release_empty_maps();
    }
}
