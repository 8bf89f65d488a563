//! One member: its subscription, its epoch, and the reconciliation of its partitions with its
//! target.

use std::cell::LazyCell;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use ringlog_kafka::messages::TopicIdPartitions;
use ringlog_kafka::stored_consumers::{StoredAssignment, StoredConsumer};
use ringlog_kafka::{Code, TopicId};

use super::partitions::{self, Grant, PartitionId, find, listed};
use crate::messages::groups_mailbox::{string_bytes, vec_bytes};
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::server::pattern;
use crate::server::state_store::MonotonicMs;

pub(super) const JOIN_EPOCH: i32 = 0;
/// A static member leaves with this epoch, and keeps its partitions for its successor.
pub(super) const AWAY_EPOCH: i32 = -2;

/// The number of members that hold each partition. Only a damaged log makes it exceed 1.
#[derive(Default)]
pub(super) struct Holders(BTreeMap<PartitionId, u32>);

impl Holders {
    pub fn len(&self) -> usize {
        self.0.len()
    }

    fn add(&mut self, grant: &Grant) {
        *self.0.entry(grant.partition).or_default() += 1;
    }

    fn release(&mut self, grants: &mut Vec<Grant>) {
        for grant in std::mem::take(grants) {
            match self.0.entry(grant.partition) {
                Entry::Occupied(count) if *count.get() == 1 => drop(count.remove()),
                count => drop(count.and_modify(|count| *count -= 1)),
            }
        }
    }
}

#[derive(Default)]
pub(super) struct Member {
    pub stored: StoredConsumer,
    pub target: Box<[PartitionId]>,
    /// The rights at its last heartbeat. They are `None` until it is heard after a load.
    pub rights: Option<Rights>,
    pub session_ends_at: MonotonicMs,
    /// The target that follows from its new subscription applies even during a revocation.
    pub has_new_subscription: bool,
    /// The client's address and port at its last heartbeat.
    pub peer: String,
    /// The member has not reported its assigned partitions since they changed.
    awaits_ack: bool,
    epoch: i32,
    /// The member is known to have got this epoch. Responses with later ones may have been lost.
    previous_epoch: i32,
    assigned: Vec<Grant>,
    /// The member was told to give these up, and has not confirmed that.
    revoking: Vec<Grant>,
    revoking_since: MonotonicMs,
    /// Other members still hold partitions of its target.
    is_waiting: bool,
}

/// A member's state, as its heartbeat reports it.
#[derive(Copy, Clone)]
pub(super) struct Report<'a> {
    pub epoch: i32,
    pub owned: Option<&'a [TopicIdPartitions]>,
    pub peer: &'a str,
}

/// The result of [`Member::reconcile`].
pub(super) struct Step {
    /// The member's record must be written.
    pub has_changed: bool,
    pub needs_assignment: bool,
}

impl Member {
    pub fn epoch(&self) -> i32 {
        self.epoch
    }

    pub fn pattern(&self) -> Option<&str> {
        pattern_of(&self.stored)
    }

    pub fn assigned(&self) -> Vec<PartitionId> {
        self.assigned.iter().map(|one| one.partition).collect()
    }

    /// The assigned partitions and those that it is revoking, which it may still read and commit.
    pub fn held(&self) -> Vec<PartitionId> {
        let mut all = Vec::from_iter(self.grants_by_topic().flatten().map(|one| one.partition));
        all.sort_unstable();
        all
    }

    pub fn target_topics(&self) -> impl Iterator<Item = TopicId> {
        partitions::by_topic(&self.target).map(|all| all[0].topic)
    }

    pub fn held_topics(&self) -> impl Iterator<Item = TopicId> {
        self.grants_by_topic().map(|all| all[0].partition.topic)
    }

    fn grants_by_topic(&self) -> impl Iterator<Item = &[Grant]> {
        let lists = [&self.assigned, &self.revoking].into_iter();
        lists.flat_map(|all| all.chunk_by(|a, b| a.partition.topic == b.partition.topic))
    }

    fn grant(&self, partition: PartitionId) -> Option<&Grant> {
        find(&self.assigned, partition).or_else(|| find(&self.revoking, partition))
    }

    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    pub fn is_reconciled(&self, target_epoch: i32) -> bool {
        self.epoch == target_epoch && self.revoking.is_empty() && !self.is_waiting
    }

    /// The time at which the member is removed.
    pub fn deadline(&self) -> MonotonicMs {
        match self.stored.rebalance_timeout_ms {
            timeout @ 1.. if !self.revoking.is_empty() => {
                self.session_ends_at.min(self.revoking_since + i64::from(timeout))
            }
            _ => self.session_ends_at,
        }
    }

    /// A member that has missed responses passes, unless it claims partitions that it has lost.
    pub fn accepts(&self, report: Report<'_>) -> bool {
        let mut owned = listed(report.owned.unwrap_or_default());
        report.epoch == self.epoch
            || self.previous_epoch > 0
                && (self.previous_epoch..self.epoch).contains(&report.epoch)
                && owned.all(|partition| self.grant(partition).is_some())
    }

    /// Takes the next step towards the target, unless the member may have missed the last one.
    ///
    /// After a timeout librdkafka reconnects, but reports nothing. It would never confirm the
    /// revocation of a partition that it has not heard of.
    pub fn reconcile(
        &mut self,
        report: Report<'_>,
        target_epoch: i32,
        holders: &mut Holders,
        now: MonotonicMs,
    ) -> Step {
        let has_reconnected = self.peer != report.peer;
        let is_in_doubt = self.peer.is_empty() || has_reconnected && self.awaits_ack;
        report.peer.clone_into(&mut self.peer);
        let may_advance = report.owned.is_some() || !is_in_doubt;
        let has_changed = may_advance && self.advance(report, target_epoch, holders, now);
        if let Some(owned) = report.owned {
            self.awaits_ack = listed(owned).count() != self.assigned.len()
                || listed(owned).any(|one| find(&self.assigned, one).is_none());
        }
        let may_lack_it = has_reconnected || self.awaits_ack || report.epoch != self.epoch;
        Step { has_changed, needs_assignment: has_changed || may_lack_it }
    }

    /// Returns true if the member's record has changed.
    fn advance(
        &mut self,
        report: Report<'_>,
        target_epoch: i32,
        holders: &mut Holders,
        now: MonotonicMs,
    ) -> bool {
        if self.is_reconciled(target_epoch) && !self.has_new_subscription {
            return false;
        }
        let mut has_changed = self.release_revoked(report, holders);
        if self.revoking.is_empty() {
            self.revoking_since = now;
        }
        // As at a broker, a running revocation is not extended for the sake of other members.
        if self.revoking.is_empty() || self.has_new_subscription {
            has_changed |= self.revoke_surplus();
            self.release_revoked(report, holders);
        }
        if !self.revoking.is_empty() {
            self.is_waiting = false;
            return has_changed;
        }
        if self.epoch != target_epoch {
            self.previous_epoch = if report.epoch > 0 { report.epoch } else { self.epoch.max(0) };
            (self.epoch, has_changed) = (target_epoch, true);
        }
        self.take_free(holders) || has_changed
    }

    fn release_revoked(&mut self, report: Report<'_>, holders: &mut Holders) -> bool {
        let lacks_them = |owned| listed(owned).all(|one| find(&self.revoking, one).is_none());
        let is_confirmed = !self.revoking.is_empty() && report.owned.is_some_and(lacks_them);
        if is_confirmed {
            holders.release(&mut self.revoking);
        }
        is_confirmed
    }

    fn revoke_surplus(&mut self) -> bool {
        let before = self.revoking.len();
        let is_surplus = |one: &mut Grant| self.target.binary_search(&one.partition).is_err();
        self.revoking.extend(self.assigned.extract_if(.., is_surplus));
        self.revoking.sort_unstable();
        self.revoking.shrink_to_fit();
        self.assigned.shrink_to_fit();
        self.awaits_ack |= self.revoking.len() > before;
        self.revoking.len() > before
    }

    fn take_free(&mut self, holders: &mut Holders) -> bool {
        let before = (self.assigned.len(), self.is_waiting);
        if self.assigned.len() < self.target.len() {
            let free = self.target.iter().filter(|one| !holders.0.contains_key(one));
            self.assigned.extend(free.map(|&partition| Grant { partition, epoch: self.epoch }));
            self.assigned[before.0..].iter().for_each(|grant| holders.add(grant));
            self.assigned.sort_unstable();
            self.assigned.shrink_to_fit();
        }
        self.awaits_ack |= self.assigned.len() > before.0;
        self.is_waiting = self.assigned.len() < self.target.len();
        (self.assigned.len(), self.is_waiting) != before
    }

    /// Drops the topics that it no longer subscribes to from its target, because the next target
    /// may be seconds away. Returns true if there were any.
    pub fn prune_target(&mut self, catalogue: &Catalogue) -> bool {
        let regex = LazyCell::new(|| pattern::for_topics(pattern_of(&self.stored)?).ok());
        let kept = partitions::by_topic(&self.target).filter(|all| {
            catalogue.topic_by_id(all[0].topic).is_some_and(|topic| {
                self.stored.subscribed_topic_names.binary_search(&topic.name).is_ok()
                    || regex.as_ref().is_some_and(|regex| regex.is_match(&topic.name))
            })
        });
        let kept = kept.flatten().copied().collect();
        std::mem::replace(&mut self.target, kept).len() > self.target.len()
    }

    /// Keeps the assigned partitions for the next member with this instance id.
    pub fn go_away(&mut self, holders: &mut Holders) {
        holders.release(&mut self.revoking);
        self.epoch = AWAY_EPOCH;
    }

    /// Restarts the timeouts of a loaded member.
    pub fn resume(&mut self, now: MonotonicMs, session_ms: i64) {
        (self.revoking_since, self.session_ends_at) = (now, now + session_ms);
    }

    pub fn stored_assignment(&self) -> StoredAssignment {
        StoredAssignment {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: if self.is_waiting { 2 } else { i8::from(!self.revoking.is_empty()) },
            assigned_partitions: partitions::to_stored(&self.assigned),
            partitions_pending_revocation: partitions::to_stored(&self.revoking),
        }
    }

    pub fn set_assignment(&mut self, stored: &StoredAssignment, holders: &mut Holders) {
        holders.release(&mut self.assigned);
        holders.release(&mut self.revoking);
        (self.epoch, self.previous_epoch) = (stored.member_epoch, stored.previous_member_epoch);
        self.assigned = partitions::from_stored(&stored.assigned_partitions, self.epoch);
        self.revoking = partitions::from_stored(&stored.partitions_pending_revocation, self.epoch);
        self.is_waiting = stored.state != 0 && self.revoking.is_empty();
        self.assigned.iter().chain(&self.revoking).for_each(|grant| holders.add(grant));
    }

    /// `stale` is the error for a partition that the member may not commit in `epoch`.
    pub fn commit_fence(&self, epoch: i32, stale: Code) -> CommitFence<'_> {
        CommitFence { member: self, epoch, stale }
    }
}

/// Decides for each partition whether a member may commit.
#[derive(Copy, Clone)]
pub(crate) struct CommitFence<'a> {
    member: &'a Member,
    epoch: i32,
    stale: Code,
}

impl CommitFence<'_> {
    /// An older epoch passes for a partition that the member has held since then (KIP-1251).
    pub fn check(self, topic: TopicId, index: i32) -> Result<(), Code> {
        let CommitFence { member, epoch, stale } = self;
        let is_held_since = |grant: &Grant| (grant.epoch..member.epoch).contains(&epoch);
        let grant = member.grant(PartitionId { topic, index });
        if epoch == member.epoch || grant.is_some_and(is_held_since) { Ok(()) } else { Err(stale) }
    }

    /// The indexes of the member's partitions in deleted topics.
    pub fn deleted_indexes(self, catalogue: &Catalogue) -> BTreeSet<i32> {
        let deleted = self.member.grants_by_topic();
        let deleted = deleted.filter(|all| catalogue.topic_by_id(all[0].partition.topic).is_none());
        deleted.flatten().map(|grant| grant.partition.index).collect()
    }

    pub fn holds_topic(self, topic: TopicId) -> bool {
        let lists = [&self.member.assigned, &self.member.revoking];
        lists.iter().any(|all| all.binary_search_by_key(&topic, |it| it.partition.topic).is_ok())
    }
}

/// The empty string stands for no pattern.
pub(super) fn pattern_of(stored: &StoredConsumer) -> Option<&str> {
    stored.subscribed_topic_regex.as_deref().filter(|text| !text.is_empty())
}

/// The heap size of a member's settings, including its instance id as a map key.
pub(super) fn settings_bytes(stored: &StoredConsumer) -> usize {
    let StoredConsumer { instance_id, rack_id, subscribed_topic_regex, server_assignor, .. } =
        stored;
    let texts = [instance_id, instance_id, rack_id, subscribed_topic_regex, server_assignor];
    let texts = texts.into_iter().flatten().chain([&stored.client_id, &stored.client_host]);
    texts.map(string_bytes).sum::<usize>() + vec_bytes(&stored.subscribed_topic_names, string_bytes)
}
