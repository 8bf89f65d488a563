//! One group's epochs, joins, leaves and timeouts, and the records for them.
//!
//! A crash keeps a prefix of the records, and each prefix is a valid state. A partition is granted
//! only after the record that releases it, and a target's epoch follows the members' targets.

use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;
use std::sync::{Arc, Weak};

use ringlog_kafka::Code;
use ringlog_kafka::messages::ConsumerGroupHeartbeatResponse;
use ringlog_kafka::stored_consumers::{
    ConsumerGroupRecord as Record, StoredConsumer, StoredGroupEpoch, StoredTargetEpoch,
};

use super::admission::{Admission, admit};
use super::assignor::Assignor;
use super::heartbeat::{Heartbeat, HeartbeatContext, HeartbeatError};
use super::member::{AWAY_EPOCH, CommitFence, pattern_of};
use super::partitions::{PartitionId, from_assignment, stored_bytes_max, to_assignment};
use super::roster::{PARTITION_BYTES, Roster};
use super::subscriptions::Resolver;
use crate::messages::groups_mailbox::{allocated, string_bytes};
use crate::metadata::catalogue::Catalogue;
use crate::server::groups::budget::{ADVICE, TooLarge, btree_bytes};
use crate::server::groups::round::{MonotonicMs, Round};
use crate::throttle::log_seldom;
use crate::types::WallMs;

/// After a target is computed, the next one waits a millisecond for this many of its members and
/// partitions. So many members that join together do not cost a computation each.
const STEPS_PER_WAIT_MS: usize = 16;
const WAIT_MS_MAX: usize = 5000;
/// The longest heartbeat interval of a member that awaits partitions. A partition that moves pauses
/// until its new owner's next heartbeat.
const WAITING_INTERVAL_MS: i32 = 1000;
/// The pause between two slices of pattern matching.
const MATCHING_PAUSE_MS: i64 = 500;
/// The bytes of an assignment's record beyond its names and partitions.
const RECORD_OVERHEAD_BYTES: usize = 32;

/// A member's id and its new target.
type NewTarget = (Rc<str>, Vec<PartitionId>);

#[derive(Default)]
pub(in crate::server::groups) struct ConsumerGroup {
    name: Rc<str>,
    roster: Roster,
    epoch: i32,
    /// The group epoch of the members' targets, and the time at which they were computed.
    target_epoch: i32,
    target_time: WallMs,
    /// The catalogue that the targets were last checked against. It is reset when rights change.
    checked_with: Weak<Catalogue>,
    compute_at: MonotonicMs,
    /// The caches of a broker that a load has found: patterns, and `None` for its list of topics.
    caches: BTreeSet<Option<String>>,
    caches_bytes: usize,
}

impl ConsumerGroup {
    pub fn new(name: &Rc<str>) -> ConsumerGroup {
        ConsumerGroup { name: Rc::clone(name), epoch: 1, target_epoch: 1, ..Default::default() }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn roster(&self) -> &Roster {
        &self.roster
    }

    pub(super) fn epoch(&self) -> i32 {
        self.epoch
    }

    pub(super) fn target_epoch(&self) -> i32 {
        self.target_epoch
    }

    pub(super) fn assignor(&self) -> Assignor {
        Assignor::vote(
            self.roster.iter().filter_map(|(_, it)| it.stored.server_assignor.as_deref()),
        )
    }

    pub fn count(&self) -> usize {
        self.roster.len()
    }

    pub fn bytes(&self) -> usize {
        // A `Weak` keeps the struct of an old catalogue, but not its lists.
        let own = allocated(size_of::<ConsumerGroup>()) + allocated(size_of::<Catalogue>());
        let caches = self.caches_bytes + btree_bytes(self.caches.len(), size_of::<String>());
        own + caches + self.roster.bytes()
    }

    pub fn empty_since(&self) -> Option<WallMs> {
        (self.count() == 0).then_some(self.target_time)
    }

    /// Returns true if the targets follow from the present members and subscriptions.
    pub fn has_current_target(&self) -> bool {
        self.epoch == self.target_epoch
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        self.roster.first_deadline().map(|(at, _)| *at)
    }

    /// The subscribed topics that pass `is_wanted`. Each match of a pattern is in some target.
    pub fn topics(
        &self,
        catalogue: &Catalogue,
        is_wanted: impl Fn(&str) -> bool,
    ) -> HashSet<String> {
        let names = self.roster.iter().flat_map(|(_, member)| {
            let targeted = member.target_topics().filter_map(|id| catalogue.topic_by_id(id));
            targeted.map(|topic| &topic.name).chain(&member.stored.subscribed_topic_names)
        });
        names.filter(|name| is_wanted(name)).cloned().collect()
    }

    pub fn commit_fence(&self, id: &str, epoch: i32, stale: Code) -> Result<CommitFence<'_>, Code> {
        Ok(self.roster.get(id).ok_or(Code::UNKNOWN_MEMBER_ID)?.commit_fence(epoch, stale))
    }

    pub fn may_fetch_offsets(&self, id: &str, epoch: i32) -> Result<(), Code> {
        let member = self.roster.get(id).ok_or(Code::UNKNOWN_MEMBER_ID)?;
        if member.epoch() == epoch { Ok(()) } else { Err(Code::STALE_MEMBER_EPOCH) }
    }

    pub fn admit(
        &self,
        heartbeat: &Heartbeat,
        context: HeartbeatContext<'_>,
    ) -> Result<Admission, HeartbeatError> {
        admit(&self.roster, heartbeat, context)
    }

    /// Serves a heartbeat that [`ConsumerGroup::admit`] has accepted.
    pub fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat,
        admission: Admission,
        mut context: HeartbeatContext<'_>,
        round: &mut Round<'_>,
    ) -> ConsumerGroupHeartbeatResponse {
        let (id, member_epoch) = (&heartbeat.request.member_id, heartbeat.request.member_epoch);
        if member_epoch < 0 {
            self.leave(id, member_epoch, context.times.session_ms, round);
            return ConsumerGroupHeartbeatResponse {
                member_id: Some(id.clone()),
                member_epoch,
                ..Default::default()
            };
        }
        if let Some(predecessor) = admission.predecessor {
            self.replace(&predecessor, id, round);
        }
        if let Some(settings) = admission.settings {
            let bytes_max = self.bytes() + context.room.for_known_bytes;
            self.change_settings(id, settings, context.catalogue, round);
            context.room.for_known_bytes = bytes_max.saturating_sub(self.bytes());
        }
        self.roster.update(id, |member, _| {
            member.session_ends_at = round.now + context.times.session_ms;
            let before = member.rights.replace(heartbeat.rights.clone());
            let has_same_rights =
                before.as_ref().is_some_and(|it| it.is_same_as(&heartbeat.rights));
            if member.pattern().is_some() && !has_same_rights {
                self.checked_with = Weak::new();
            }
        });
        self.refresh_targets(context, round);
        self.reconcile(heartbeat, context, round)
    }

    fn reconcile(
        &mut self,
        heartbeat: &Heartbeat,
        HeartbeatContext { catalogue, times, .. }: HeartbeatContext<'_>,
        round: &mut Round<'_>,
    ) -> ConsumerGroupHeartbeatResponse {
        let (id, report) = (&heartbeat.request.member_id, heartbeat.report());
        let is_behind = !self.has_current_target();
        self.roster.update(id, |member, holders| {
            let step = member.reconcile(report, self.target_epoch, holders, round.now);
            member.has_new_subscription &= is_behind;
            if step.has_changed {
                let record = Record::Assignment(id.clone(), Some(member.stored_assignment()));
                round.write_consumers(&self.name, &record);
            }
            let needs_it = step.needs_assignment || heartbeat.is_full();
            let assignment = needs_it.then(|| to_assignment(&member.assigned()));
            let ids = member.held_topics().chain(member.target_topics());
            let mut topics = ids.filter_map(|id| catalogue.topic_by_id(id));
            // A standby that missed this assignment would grant its partitions a second time.
            if needs_it && topics.any(|topic| topic.has_remote_acks()) {
                round.await_copy();
            }
            // A client that times out after a short interval would miss every slow response, and
            // with it the longer interval that could end the timeouts.
            let hurries = heartbeat.allows_short_interval
                && (member.is_waiting() || member.has_new_subscription);
            let interval_ms_max = if hurries { WAITING_INTERVAL_MS } else { i32::MAX };
            ConsumerGroupHeartbeatResponse {
                member_id: Some(id.clone()),
                member_epoch: member.epoch(),
                heartbeat_interval_ms: times.interval_ms.min(interval_ms_max),
                assignment,
                ..Default::default()
            }
        })
    }

    /// Passes a static member's partitions to its successor, without a new target.
    fn replace(&mut self, old: &str, new: &str, round: &mut Round<'_>) {
        if self.roster.get(new).is_some() {
            self.remove(new, round);
        }
        self.write_tombstones(old, round);
        self.roster.rename(old, new);
        let records = self.roster.update(new, |member, holders| {
            member.go_away(holders);
            [
                Record::Member(new.into(), Some(member.stored.clone())),
                Record::Target(new.into(), Some(to_assignment(&member.target))),
                Record::Assignment(new.into(), Some(member.stored_assignment())),
            ]
        });
        records.iter().for_each(|record| round.write_consumers(&self.name, record));
    }

    fn change_settings(
        &mut self,
        id: &str,
        new: StoredConsumer,
        catalogue: &Catalogue,
        round: &mut Round<'_>,
    ) {
        let keeps_target = self.roster.get(id).map(|member| &member.stored).is_some_and(|old| {
            old.subscribed_topic_names == new.subscribed_topic_names
                && pattern_of(old) == pattern_of(&new)
                && (&old.server_assignor, &old.instance_id)
                    == (&new.server_assignor, &new.instance_id)
        });
        if !keeps_target {
            self.raise_epoch(round);
        }
        round.write_consumers(&self.name, &Record::Member(id.into(), Some(new.clone())));
        self.roster.update(id, |member, _| {
            member.stored = new;
            member.has_new_subscription |= !keeps_target;
            if !keeps_target && member.prune_target(catalogue) {
                let record = Record::Target(id.into(), Some(to_assignment(&member.target)));
                round.write_consumers(&self.name, &record);
            }
        });
    }

    fn raise_epoch(&mut self, round: &mut Round<'_>) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        let stored = StoredGroupEpoch { epoch: self.epoch, ..Default::default() };
        round.write_consumers(&self.name, &Record::Epoch(Some(stored)));
    }

    /// Computes the targets if one of their inputs may have changed. A change of topics or rights
    /// raises the epoch only if it changes a target.
    fn refresh_targets(&mut self, context: HeartbeatContext<'_>, round: &mut Round<'_>) {
        let is_checked = self.checked_with.as_ptr() == Arc::as_ptr(context.catalogue);
        if is_checked && self.has_current_target() || round.now < self.compute_at {
            return;
        }
        let patterns: BTreeSet<_> = self.roster.iter().filter_map(|(_, it)| it.pattern()).collect();
        let mut cache = context.patterns.borrow_mut();
        if !patterns.is_empty() && !cache.update(context.catalogue, &Vec::from_iter(patterns)) {
            self.compute_at = round.now + MATCHING_PAUSE_MS;
            return;
        }
        let mut resolver = Resolver::new(context.catalogue, &cache, context.room.work_bytes / 2);
        let changes = self.changed_targets(&mut resolver, context);
        let steps = resolver.steps().max(self.count());
        self.compute_at = round.now + (steps / STEPS_PER_WAIT_MS).min(WAIT_MS_MAX) as i64;
        let Ok(changes) = changes else {
            log_seldom!(
                warn,
                "group {:?} leaves partitions unassigned, because its new assignment exceeds the \
                 memory or the size of a record: subscribe to fewer partitions, or {ADVICE}",
                self.name
            );
            return;
        };
        self.checked_with = Arc::downgrade(context.catalogue);
        if !changes.is_empty() && self.has_current_target() {
            self.raise_epoch(round);
        }
        for (id, target) in changes {
            let record = Record::Target(id.to_string(), Some(to_assignment(&target)));
            round.write_consumers(&self.name, &record);
            self.roster.update(&id, |member, _| member.target = target.into());
        }
        self.finish_targets(round);
    }

    fn changed_targets(
        &self,
        resolver: &mut Resolver<'_>,
        context: HeartbeatContext<'_>,
    ) -> Result<Vec<NewTarget>, TooLarge> {
        let mut all: Vec<_> = self.roster.iter().collect();
        // Static members come first, so that they keep their ranges under new member ids.
        all.sort_by_key(|(_, it)| {
            (it.stored.instance_id.is_none(), it.stored.instance_id.as_ref())
        });
        let (ids, members): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        let pools = resolver.pools(&members)?;
        let counts = pools.iter().flat_map(|pool| &pool.topics).map(|(_, count)| *count as usize);
        let added = counts.sum::<usize>().saturating_sub(self.roster.partitions());
        if added * PARTITION_BYTES > context.room.for_known_bytes {
            return Err(TooLarge);
        }
        let current: Vec<_> = members.iter().map(|member| &*member.target).collect();
        let targets = self.assignor().assign(&pools, &current).into_iter().zip(current).zip(ids);
        let changes = targets.filter(|((new, old), _)| new != old).map(|((target, _), id)| {
            let bytes =
                RECORD_OVERHEAD_BYTES + self.name.len() + id.len() + stored_bytes_max(&target);
            (bytes <= context.record_bytes_max).then(|| (Rc::clone(id), target)).ok_or(TooLarge)
        });
        changes.collect()
    }

    /// Notes that the members' targets are those of the group epoch.
    fn finish_targets(&mut self, round: &mut Round<'_>) {
        if !self.has_current_target() {
            (self.target_epoch, self.target_time) = (self.epoch, round.wall);
            let (assignment_epoch, assignment_timestamp) = (self.epoch, round.wall);
            let stored = StoredTargetEpoch { assignment_epoch, assignment_timestamp };
            round.write_consumers(&self.name, &Record::TargetEpoch(Some(stored)));
        }
    }

    fn leave(&mut self, id: &str, epoch: i32, session_ms: i64, round: &mut Round<'_>) {
        let is_static = self.roster.get(id).is_some_and(|it| it.stored.instance_id.is_some());
        if epoch != AWAY_EPOCH || !is_static {
            return self.remove(id, round);
        }
        let stored = self.roster.update(id, |member, holders| {
            member.go_away(holders);
            member.session_ends_at = round.now + session_ms;
            member.stored_assignment()
        });
        round.write_consumers(&self.name, &Record::Assignment(id.into(), Some(stored)));
    }

    /// Handles LeaveGroup, in which an administrator may name a static member by its instance id.
    pub fn expel(
        &mut self,
        id: &str,
        instance: Option<&str>,
        round: &mut Round<'_>,
    ) -> Result<(), Code> {
        let id = match instance.map(|instance| self.roster.by_instance(instance)) {
            Some(Some((holder, _))) if id.is_empty() || **holder == *id => Rc::clone(holder),
            Some(Some(_)) => return Err(Code::FENCED_INSTANCE_ID),
            None if self.roster.get(id).is_some() => id.into(),
            _ => return Err(Code::UNKNOWN_MEMBER_ID),
        };
        self.remove(&id, round);
        Ok(())
    }

    /// Handles expired sessions and rebalance timeouts.
    pub fn expire(&mut self, round: &mut Round<'_>) {
        while let Some((at, id)) =
            self.roster.first_deadline().filter(|it| it.0 <= round.now).cloned()
        {
            let member = self.roster.get(&id).expect("it has a deadline");
            let client = member.stored.instance_id.as_ref().unwrap_or(&member.stored.client_id);
            let why = if member.epoch() == AWAY_EPOCH {
                "it closed, and had no successor within --group-session-timeout"
            } else if member.session_ends_at == at {
                "it sent no heartbeat for --group-session-timeout"
            } else {
                "it did not revoke partitions within its max.poll.interval.ms"
            };
            log_seldom!(
                info,
                "group {:?}: member {id:?} ({client:?}) is removed: {why}",
                self.name
            );
            self.remove(&id, round);
        }
    }

    fn remove(&mut self, id: &str, round: &mut Round<'_>) {
        self.raise_epoch(round);
        self.write_tombstones(id, round);
        self.roster.remove(id);
        if self.count() == 0 {
            self.finish_targets(round);
        }
    }

    /// A broker's loader insists on this order, and on that of [`ConsumerGroup::delete`].
    fn write_tombstones(&self, id: &str, round: &mut Round<'_>) {
        round.write_consumers(&self.name, &Record::Assignment(id.into(), None));
        round.write_consumers(&self.name, &Record::Target(id.into(), None));
        round.write_consumers(&self.name, &Record::Member(id.into(), None));
    }

    pub fn delete(mut self, round: &mut Round<'_>) {
        self.roster.iter().for_each(|(id, _)| self.write_tombstones(id, round));
        round.write_consumers(&self.name, &Record::TargetEpoch(None));
        self.delete_caches(round);
        round.write_consumers(&self.name, &Record::Epoch(None));
    }

    /// Nothing here keeps them current, and a broker rebuilds them.
    fn delete_caches(&mut self, round: &mut Round<'_>) {
        for cache in std::mem::take(&mut self.caches) {
            let record = cache.map_or(Record::Topics(None), |it| Record::Matches(it, None));
            round.write_consumers(&self.name, &record);
        }
        self.caches_bytes = 0;
    }

    /// Applies a loaded record. After a compaction they come in any order.
    pub fn replay(&mut self, record: Record) {
        match record {
            Record::Epoch(Some(stored)) => self.epoch = stored.epoch.max(1),
            Record::TargetEpoch(Some(stored)) => {
                self.target_epoch = stored.assignment_epoch.max(1);
                self.target_time = stored.assignment_timestamp;
            }
            Record::Member(id, Some(mut stored)) => {
                // A classic member of a broker's mixed group is never heard, and so expires.
                stored.classic = None;
                stored.subscribed_topic_names.sort_unstable();
                stored.subscribed_topic_names.shrink_to_fit();
                self.roster.update(&id, |member, _| member.stored = stored);
            }
            Record::Member(id, None) => self.roster.remove(&id),
            Record::Target(id, stored) if stored.is_some() || self.roster.get(&id).is_some() => {
                let target = from_assignment(&stored.unwrap_or_default());
                self.roster.update(&id, |member, _| member.target = target);
            }
            Record::Assignment(id, stored)
                if stored.is_some() || self.roster.get(&id).is_some() =>
            {
                let stored = stored.unwrap_or_default();
                self.roster.update(&id, |member, holders| member.set_assignment(&stored, holders));
            }
            Record::Topics(stored) => self.replay_cache(None, stored.is_some()),
            Record::Matches(pattern, stored) => self.replay_cache(Some(pattern), stored.is_some()),
            _ => {}
        }
    }

    fn replay_cache(&mut self, key: Option<String>, exists: bool) {
        let bytes = |key: &Option<String>| key.as_ref().map_or(0, string_bytes);
        self.caches_bytes -= self.caches.take(&key).as_ref().map_or(0, bytes);
        if exists {
            self.caches_bytes += bytes(&key);
            self.caches.insert(key);
        }
    }

    /// Ends a load. Each member gets a full session timeout to reconnect.
    pub fn resume(&mut self, session_ms: i64, round: &mut Round<'_>) {
        for id in Vec::from_iter(self.roster.iter().map(|(id, _)| Rc::clone(id))) {
            self.roster.update(&id, |member, _| member.resume(round.now, session_ms));
        }
        self.delete_caches(round);
        // Epochs must not go back if a damaged log has lost the group's last one.
        let epochs = self.roster.iter().map(|(_, member)| member.epoch());
        let highest = epochs.fold(self.target_epoch, i32::max);
        if highest > self.epoch {
            self.epoch = highest;
            self.raise_epoch(round);
        }
        // A broker does not store when its last member left, so retention counts from now.
        if self.count() == 0 {
            self.finish_targets(round);
        }
    }
}
