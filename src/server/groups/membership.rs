//! A group's members under either protocol, and the conversion between the two.
//!
//! Only an empty group converts, and it keeps its offsets. Until then, clients that join with the
//! other protocol are told to retry, so a rolling restart needs no step by hand.

use std::collections::HashSet;
use std::rc::Rc;

use ringlog_kafka::Code;
use ringlog_kafka::consumer::PROTOCOL_TYPE;
use ringlog_kafka::messages::{ConsumerGroupHeartbeatResponse, DescribedGroup, ListedGroup};
use ringlog_kafka::stored::StoredGroup;
use ringlog_kafka::stored_consumers::ConsumerGroupRecord;

use super::classic::{JoinCall, JoinCapacity, MemberClaim, Members};
use super::consumer::{
    CommitFence, ConsumerGroup, Heartbeat, HeartbeatContext, HeartbeatError, describe,
};
use super::round::{MonotonicMs, Round};
use crate::errors::ErrorCode;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::throttle::log_seldom;
use crate::types::WallMs;

/// The first versions of OffsetCommit and TxnOffsetCommit that have STALE_MEMBER_EPOCH.
const COMMIT_EPOCHS_FROM_VERSION: i16 = 9;
const TXN_COMMIT_EPOCHS_FROM_VERSION: i16 = 6;

pub(super) struct Membership {
    /// This is unused while there are `consumers`, so classic requests then find no member.
    pub classic: Members,
    consumers: Option<Box<ConsumerGroup>>,
    /// `consumers` was loaded, and awaits [`Membership::finish_load`].
    is_loaded: bool,
    /// A client with the other protocol was turned away since the last retention check.
    has_waiters: bool,
}

/// The reason why a client cannot join a group of another kind, such as Kafka Connect's.
fn type_conflict(group: &str, in_use: &str, asked: &str) -> String {
    format!(
        "group {group:?} has members of protocol type {in_use:?}, so a client of type {asked:?} \
         cannot join it: use another group.id"
    )
}

/// The reason why a client with the other protocol cannot join.
fn protocol_conflict(group: &str, in_use: &str) -> String {
    let other = if in_use == "classic" { "consumer" } else { "classic" };
    format!(
        "group {group:?} has members with group.protocol={in_use}: a client with the {other} \
         protocol must wait until all of them have left, or use another group"
    )
}

impl Membership {
    pub fn new(group: &Rc<str>) -> Membership {
        Membership {
            classic: Members::new(group),
            consumers: None,
            is_loaded: false,
            has_waiters: false,
        }
    }

    pub fn group(&self) -> &Rc<str> {
        self.classic.group()
    }

    pub fn consumers(&self) -> Option<&ConsumerGroup> {
        self.consumers.as_deref()
    }

    pub fn has_consumers(&self) -> bool {
        self.consumers().is_some_and(|group| group.count() > 0)
    }

    /// Handles JoinGroup. On an error, the caller sends the response.
    pub fn join(
        &mut self,
        joining: JoinCall,
        capacity: JoinCapacity,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        if self.has_consumers() {
            let asked = &joining.request.protocol_type;
            if asked != PROTOCOL_TYPE {
                log_seldom!(warn, "{}", type_conflict(self.group(), PROTOCOL_TYPE, asked));
                return Err(Code::INCONSISTENT_GROUP_PROTOCOL);
            }
            let why = protocol_conflict(self.group(), "consumer");
            log_seldom!(warn, "{why}");
            self.has_waiters = true;
            // Unlike Kafka's response, a native error can tell the user why.
            if joining.is_native {
                round.fail(joining.caller.address(), ErrorCode::InvalidRequest, why);
                return Ok(());
            }
            return Err(Code::COORDINATOR_LOAD_IN_PROGRESS);
        }
        if let Some(consumers) = self.consumers.take() {
            // Without this time, old offsets could expire before the join is complete.
            let current_state_timestamp = consumers.empty_since().unwrap_or(round.wall);
            let protocol_type = PROTOCOL_TYPE.into();
            let empty =
                StoredGroup { protocol_type, current_state_timestamp, ..Default::default() };
            consumers.delete(round);
            self.classic = Members::from_stored(self.group(), empty);
            self.classic.store(round);
        }
        self.classic.join(joining, capacity, round)
    }

    /// Handles ConsumerGroupHeartbeat.
    pub fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat,
        context: HeartbeatContext<'_>,
        round: &mut Round<'_>,
    ) -> Result<ConsumerGroupHeartbeatResponse, HeartbeatError> {
        if let Some(consumers) = &mut self.consumers {
            let admission = consumers.admit(heartbeat, context)?;
            return Ok(consumers.heartbeat(heartbeat, admission, context, round));
        }
        let new = Box::new(ConsumerGroup::new(self.group()));
        let admission = new.admit(heartbeat, context)?;
        if self.classic.count() > 0 {
            // Such a group never converts. A broker gives this code, which is fatal for clients.
            if self.classic.protocol_type() != PROTOCOL_TYPE {
                let why = type_conflict(self.group(), self.classic.protocol_type(), PROTOCOL_TYPE);
                log_seldom!(warn, "{why}");
                return Err(HeartbeatError(Code::GROUP_ID_NOT_FOUND, why));
            }
            let why = protocol_conflict(self.group(), "classic");
            log_seldom!(warn, "{why}");
            self.has_waiters = true;
            return Err(HeartbeatError(Code::COORDINATOR_LOAD_IN_PROGRESS, why));
        }
        if !self.classic.is_unused() {
            self.delete(round);
        }
        Ok(self.consumers.insert(new).heartbeat(heartbeat, admission, context, round))
    }

    /// Handles one member of LeaveGroup.
    pub fn leave(
        &mut self,
        id: &str,
        instance: Option<&str>,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        match &mut self.consumers {
            Some(consumers) => consumers.expel(id, instance, round),
            None => self.classic.leave(id, instance, round),
        }
    }

    /// A non-member may commit while the group is empty.
    pub fn may_commit(
        &mut self,
        claim: MemberClaim<'_>,
        version: i16,
        round: &Round<'_>,
    ) -> Result<Option<CommitFence<'_>>, Code> {
        let Some(consumers) = self.consumers.as_ref().filter(|group| group.count() > 0) else {
            return self.classic.may_commit(claim, round).map(|()| None);
        };
        let fence =
            consumers.commit_fence(claim.member, claim.generation, Code::STALE_MEMBER_EPOCH)?;
        if version < COMMIT_EPOCHS_FROM_VERSION {
            Err(Code::UNSUPPORTED_VERSION)
        } else {
            Ok(Some(fence))
        }
    }

    /// A producer need not name a member. One that does is fenced like that member, but not by a
    /// running rebalance.
    pub fn may_commit_in_transaction(
        &self,
        claim: MemberClaim<'_>,
        version: i16,
        has_offsets: bool,
    ) -> Result<Option<CommitFence<'_>>, Code> {
        let is_anonymous = claim.member.is_empty() && claim.instance.is_none();
        if claim.generation < 0 && (is_anonymous || self.empty_since().is_some()) {
            return Ok(None);
        }
        let knows_epochs = version >= TXN_COMMIT_EPOCHS_FROM_VERSION;
        let stale = if knows_epochs { Code::STALE_MEMBER_EPOCH } else { Code::ILLEGAL_GENERATION };
        match &self.consumers {
            Some(consumers) => {
                consumers.commit_fence(claim.member, claim.generation, stale).map(Some)
            }
            None if self.is_unused() && !has_offsets => Err(Code::ILLEGAL_GENERATION),
            None => self.classic.check_claim(claim).map(|()| None),
        }
    }

    pub fn expire(&mut self, round: &mut Round<'_>) {
        match &mut self.consumers {
            Some(consumers) => consumers.expire(round),
            None => self.classic.expire(round),
        }
    }

    pub fn delete(&mut self, round: &mut Round<'_>) {
        match self.consumers.take() {
            Some(consumers) => consumers.delete(round),
            None => round.write_group(self.group(), None),
        }
        self.classic.clear();
    }

    /// Applies a loaded record. A value supersedes the classic group before it.
    pub fn replay(&mut self, record: ConsumerGroupRecord, is_tombstone: bool) {
        if !is_tombstone {
            self.classic.clear();
            self.consumers.get_or_insert_with(|| ConsumerGroup::new(self.classic.group()).into());
        }
        match (record, &mut self.consumers) {
            (ConsumerGroupRecord::Epoch(None), _) | (_, None) => self.consumers = None,
            (record, Some(consumers)) => consumers.replay(record),
        }
        self.is_loaded = true;
    }

    /// Does the part of a load that writes records.
    pub fn finish_load(&mut self, session_ms: i64, round: &mut Round<'_>) {
        if !std::mem::take(&mut self.is_loaded) {
            return;
        }
        // A version without the consumer protocol has used the group, and left these records.
        if let Some(superseded) = self.consumers.take_if(|_| !self.classic.is_unused()) {
            round.write_group(self.group(), None);
            superseded.delete(round);
            self.classic.store(round);
        }
        self.consumers.iter_mut().for_each(|consumers| consumers.resume(session_ms, round));
    }

    pub fn describe(&self, catalogue: &Catalogue, rights: &Rights) -> DescribedGroup {
        let converted = |group| describe::in_classic_form(group, catalogue, rights);
        self.consumers().map_or_else(|| self.classic.describe(), converted)
    }

    pub fn listed(&self) -> ListedGroup {
        self.consumers().map_or_else(|| self.classic.listed(), describe::listed)
    }

    /// The subscribed topics that pass `is_wanted`; `None` if a member is not a consumer.
    pub fn topics(
        &self,
        catalogue: &Catalogue,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Option<HashSet<String>> {
        match &self.consumers {
            Some(consumers) => Some(consumers.topics(catalogue, is_wanted)),
            None => self.classic.topics(is_wanted),
        }
    }

    /// Returns true if [`Membership::topics`] is not about to change, by a rebalance or by clients
    /// that have waited to join since the last call.
    pub fn check_topics_settled(&mut self) -> bool {
        !std::mem::take(&mut self.has_waiters)
            && self.consumers().map_or(self.classic.is_stable(), ConsumerGroup::has_current_target)
    }

    pub fn count(&self) -> usize {
        self.consumers().map_or(self.classic.count(), ConsumerGroup::count)
    }

    pub fn empty_since(&self) -> Option<WallMs> {
        self.consumers().map_or(self.classic.empty_since(), ConsumerGroup::empty_since)
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        self.consumers().map_or_else(|| self.classic.next_deadline(), ConsumerGroup::next_deadline)
    }

    pub fn is_unused(&self) -> bool {
        self.consumers.is_none() && self.classic.is_unused()
    }

    pub fn bytes(&self) -> usize {
        self.classic.bytes() + self.consumers().map_or(0, ConsumerGroup::bytes)
    }
}
