//! The member's thread: it joins the group, sends heartbeats, commits and leaves.
//!
//! It never rejoins on its own, because only the application knows when it is done with its
//! records. Until then the thread keeps the session alive and reports that a rejoin is due.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;
use std::time::{Duration, Instant};

use ringlog_kafka::Code;
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::*;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::metadata::PartitionMeta;

use super::assignor::{self, PartitionCounts};
use super::coordinator::{CoordinatorLink, Retries, malformed};
use super::reply::ReplySender;
use crate::core::error::Cause;
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::produce::no_topic;
use crate::record::Position;

/// The interval of heartbeats and automatic commits.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// The partitions of a member that sends no heartbeats are reassigned after this time.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// A busy member has this long to rejoin once a rebalance has begun.
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(60);
/// A join fails after this many rebalances in a row that gave the member no assignment.
const JOIN_ATTEMPTS_MAX: u32 = 100;

/// A member's share of the topic in one generation.
#[derive(Default)]
pub struct GroupAssignment {
    pub partitions: Vec<u32>,
    /// Where to resume those partitions that have a committed offset.
    pub positions: Vec<Position>,
    /// The offsets that were deleted before the group read them.
    pub deleted: Vec<(u32, Range<i64>)>,
}

pub(super) enum MemberRequest {
    Join(ReplySender<GroupAssignment>),
    Commit(ReplySender<()>),
    Leave(Retries, ReplySender<()>),
}

/// The state that the application and the thread share.
#[derive(Clone, Default)]
pub(super) struct SharedState(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The positions to commit, by partition.
    marked: BTreeMap<u32, Position>,
    /// The earliest time at which the session can expire; `None` if the member must rejoin.
    assigned_until: Option<Instant>,
    /// The task that waits for records.
    waker: Option<Waker>,
}

impl SharedState {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn mark(&self, positions: impl IntoIterator<Item = Position>) {
        self.lock().marked.extend(positions.into_iter().map(|one| (one.partition, one)));
    }

    /// The caller reads the clock itself: after a pause of the whole process, it may run before
    /// the thread has learnt that the partitions are gone. Only a join resets the answer.
    pub(super) fn must_rejoin(&self) -> bool {
        let mut state = self.lock();
        state.assigned_until.take_if(|end| Instant::now() >= *end);
        state.assigned_until.is_none()
    }

    pub(super) fn wake_for_rejoin(&self, waker: &Waker) {
        self.lock().waker = Some(waker.clone());
    }

    fn wake_if_due(&self) {
        let waker = if self.must_rejoin() { self.lock().waker.take() } else { None };
        waker.into_iter().for_each(Waker::wake);
    }
}

/// The subscription with which a member joins its group.
pub(super) struct GroupSubscription {
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) topic_id: [u8; 16],
}

pub(super) struct Membership {
    coordinator: CoordinatorLink,
    subscription: GroupSubscription,
    shared: SharedState,
    /// The member id; empty until the coordinator assigns one.
    id: String,
    generation: i32,
    /// The counts that this generation began with. The leader has those of all subscribed topics.
    counts: PartitionCounts,
    /// The positions that the coordinator has for the assigned partitions.
    committed: BTreeMap<u32, Position>,
}

impl Membership {
    pub(super) fn new(
        coordinator: CoordinatorLink,
        subscription: GroupSubscription,
        shared: SharedState,
    ) -> Membership {
        let (id, counts, committed) = Default::default();
        Membership { coordinator, subscription, shared, id, generation: -1, counts, committed }
    }

    pub(super) fn run(mut self, requests: &Receiver<MemberRequest>) {
        let mut heartbeat_at = Instant::now();
        loop {
            // The deadline is checked first, so that frequent commits cannot starve heartbeats.
            if heartbeat_at.elapsed() >= HEARTBEAT_INTERVAL {
                heartbeat_at = Instant::now();
                self.keep_alive();
            }
            let request =
                requests.recv_timeout(HEARTBEAT_INTERVAL.saturating_sub(heartbeat_at.elapsed()));
            self.coordinator.set_retries(Retries::UntilLeave);
            match request {
                Ok(MemberRequest::Join(reply)) => reply.send(self.join()),
                Ok(MemberRequest::Commit(reply)) => reply.send(self.commit()),
                Ok(MemberRequest::Leave(retries, reply)) => {
                    self.coordinator.set_retries(retries);
                    return reply.send(self.leave());
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn keep_alive(&mut self) {
        if self.id.is_empty() {
            return;
        }
        self.coordinator.set_retries(Retries::Never);
        let sent_at = Instant::now();
        match self.heartbeat() {
            Ok(true) => {
                if let Some(end) = &mut self.shared.lock().assigned_until {
                    *end = sent_at + SESSION_TIMEOUT;
                }
            }
            // The next heartbeat retries. Sessions outlive a restart of the server.
            Err(error) if error.is_retriable() => {}
            // The next join reports an error that persists.
            Ok(false) | Err(_) => self.shared.lock().assigned_until = None,
        }
        self.shared.wake_if_due();
    }

    /// Sends a heartbeat and commits. Returns false if the member must rejoin.
    fn heartbeat(&mut self) -> Result<bool> {
        let response = self.coordinator.ask(HeartbeatRequest {
            group_id: self.subscription.group.clone(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            group_instance_id: None,
        })?;
        if response.error_code != Code::NONE {
            self.shared.lock().assigned_until = None;
        }
        self.commit()?;
        let topics = self.counts.keys().cloned().collect();
        Ok(response.error_code == Code::NONE && self.count_partitions(topics)? == self.counts)
    }

    fn count_partitions(&mut self, topics: BTreeSet<String>) -> Result<PartitionCounts> {
        let metadata = self.coordinator.metadata(topics.iter().map(String::as_str).collect())?;
        let count = |name: &str| metadata.topic(name).map_or(0, |topic| topic.partitions.len());
        Ok(topics.iter().map(|name| (name.clone(), count(name))).collect())
    }

    /// The partitions of the member's topic. Fails if it was deleted or recreated.
    fn partitions(&mut self) -> Result<Vec<PartitionMeta>> {
        let GroupSubscription { topic, topic_id, .. } = &self.subscription;
        match self.coordinator.metadata(vec![topic])?.topic(topic) {
            Some(found) if found.id == *topic_id => Ok(found.partitions.clone()),
            Some(_) => {
                let cause = Cause::TopicReplaced { topic: topic.clone() };
                Err(Error::because(cause, Fate::NotAppended, About::Topic(topic)))
            }
            None => Err(no_topic(topic)),
        }
    }

    fn join(&mut self) -> Result<GroupAssignment> {
        self.shared.lock().assigned_until = None;
        match self.commit() {
            Err(error) if error.kind() == ErrorKind::Rebalanced => {
                self.coordinator.tell(&error.to_string());
            }
            committed => committed?,
        }
        // In the next generation these positions would overwrite those of the new owners.
        self.shared.lock().marked.clear();
        for _ in 0..JOIN_ATTEMPTS_MAX {
            match self.try_join()? {
                Ok(assigned) => {
                    let assignment = self.fetch_offsets(&assigned)?;
                    self.shared.lock().assigned_until = Some(Instant::now() + SESSION_TIMEOUT);
                    return Ok(assignment);
                }
                Err(Code::UNKNOWN_MEMBER_ID) => self.id.clear(),
                Err(
                    Code::MEMBER_ID_REQUIRED
                    | Code::REBALANCE_IN_PROGRESS
                    | Code::ILLEGAL_GENERATION,
                ) => {}
                Err(code) => return Err(self.refused(code)),
            }
        }
        Err(self.refused(Code::REBALANCE_IN_PROGRESS))
    }

    /// Takes part in one rebalance. Returns the assigned partitions, or the coordinator's error.
    fn try_join(&mut self) -> Result<std::result::Result<BTreeSet<u32>, Code>> {
        let (group_id, topic) = (self.subscription.group.clone(), self.subscription.topic.clone());
        self.counts = PartitionCounts::from([(topic.clone(), self.partitions()?.len())]);
        let metadata = Subscription { topics: vec![topic.clone()], user_data: None }.to_bytes();
        let joined = self.coordinator.ask(JoinGroupRequest {
            group_id: group_id.clone(),
            session_timeout_ms: SESSION_TIMEOUT.as_millis() as i32,
            rebalance_timeout_ms: REBALANCE_TIMEOUT.as_millis() as i32,
            member_id: self.id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: vec![JoinGroupRequestProtocol { name: assignor::NAME.into(), metadata }],
            ..Default::default()
        })?;
        (self.id, self.generation) = (joined.member_id, joined.generation_id);
        if joined.error_code != Code::NONE {
            return Ok(Err(joined.error_code));
        }
        // Only the leader receives `members`, so followers assign nothing.
        if !joined.members.is_empty() {
            let topics = joined.members.iter().flat_map(assignor::topics_of).collect();
            self.counts = self.count_partitions(topics)?;
        }
        let synced = self.coordinator.ask(SyncGroupRequest {
            group_id,
            generation_id: self.generation,
            member_id: self.id.clone(),
            assignments: assignor::assign(joined.members, &self.counts),
            ..Default::default()
        })?;
        if synced.error_code != Code::NONE {
            return Ok(Err(synced.error_code));
        }
        let topics = Assignment::parse(&synced.assignment).map_err(malformed)?.assigned_partitions;
        let own = topics.into_iter().filter(|one| one.topic == topic);
        Ok(Ok(own.flat_map(|one| one.partitions).filter_map(|one| one.try_into().ok()).collect()))
    }

    fn fetch_offsets(&mut self, assigned: &BTreeSet<u32>) -> Result<GroupAssignment> {
        let (group, topic) = (self.subscription.group.clone(), self.subscription.topic.clone());
        let request = OffsetFetchRequest { group_id: group.clone(), ..Default::default() };
        let response = self.coordinator.ask(request)?;
        if response.error_code != Code::NONE {
            return Err(self.refused(response.error_code));
        }
        let own = response.topics.into_iter().filter(|one| one.name == topic);
        let stored = own.flat_map(|one| one.partitions).filter(|one| one.committed_offset >= 0);
        let positions = stored.map(|one| Position {
            partition: one.partition_index as u32,
            offset: one.committed_offset,
            epoch: one.committed_leader_epoch,
        });
        self.committed = positions.map(|one| (one.partition, one)).collect();
        let mut assignment = GroupAssignment::default();
        for meta in self.partitions()?.iter().filter(|one| assigned.contains(&one.index)) {
            assignment.partitions.push(meta.index);
            let Some(mut position) = self.committed.get(&meta.index).copied() else { continue };
            let Position { partition, offset, .. } = position;
            let start = self.coordinator.log_start(&topic, meta);
            if let Some(start) = start.filter(|start| offset < *start) {
                self.coordinator.tell(&format!(
                    "{topic}-{partition}: offsets {offset} to {} were deleted before group \
                     {group:?} read them",
                    start - 1
                ));
                assignment.deleted.push((partition, offset..start));
                position = Position { partition, offset: start, epoch: -1 };
            }
            assignment.positions.push(position);
        }
        Ok(assignment)
    }

    /// Commits the marked positions that have changed.
    fn commit(&mut self) -> Result<()> {
        let mut new = self.shared.lock().marked.clone();
        new.retain(|partition, position| self.committed.get(partition) != Some(position));
        if new.is_empty() {
            return Ok(());
        }
        // A commit names its topic, and these offsets would skip records of a recreated one.
        self.partitions()?;
        let partitions = new.values().map(|position| OffsetCommitRequestPartition {
            partition_index: position.partition as i32,
            committed_offset: position.offset,
            committed_leader_epoch: position.epoch,
            committed_metadata: None,
        });
        let (name, partitions) = (self.subscription.topic.clone(), partitions.collect());
        let response = self.coordinator.ask(OffsetCommitRequest {
            group_id: self.subscription.group.clone(),
            generation_id_or_member_epoch: self.generation,
            member_id: self.id.clone(),
            topics: vec![OffsetCommitRequestTopic { name, partitions, ..Default::default() }],
            ..Default::default()
        })?;
        let results = response.topics.iter().flat_map(|topic| &topic.partitions);
        match results.map(|one| one.error_code).find(|code| *code != Code::NONE) {
            None => self.committed.extend(new),
            Some(
                Code::UNKNOWN_MEMBER_ID | Code::ILLEGAL_GENERATION | Code::REBALANCE_IN_PROGRESS,
            ) => {
                self.shared.lock().assigned_until = None;
                let text = format!(
                    "group {:?} rebalanced without this member: its last records will be read \
                     again",
                    self.subscription.group
                );
                return Err(Error::new(ErrorKind::Rebalanced, None, text));
            }
            Some(code) => return Err(self.refused(code)),
        }
        Ok(())
    }

    /// Leaves even if the commit is refused, so that the others need not wait for the session.
    fn leave(&mut self) -> Result<()> {
        self.shared.lock().assigned_until = None;
        let committed = self.commit();
        if self.id.is_empty() || committed.as_ref().is_err_and(Error::is_retriable) {
            return committed;
        }
        let group_id = self.subscription.group.clone();
        let members = vec![MemberIdentity { member_id: self.id.clone(), ..Default::default() }];
        let request = LeaveGroupRequest { group_id, members, ..Default::default() };
        committed.and(self.coordinator.ask(request).map(drop))
    }

    fn refused(&self, code: Code) -> Error {
        let is_forbidden =
            [ErrorCode::GroupAuthorizationFailed, ErrorCode::TopicAuthorizationFailed]
                .map(ErrorCode::code)
                .contains(&code.0);
        let why = match code {
            _ if is_forbidden => "a member needs the right to read both the group and the topic",
            Code::UNKNOWN_TOPIC_OR_PARTITION => return no_topic(&self.subscription.topic),
            Code::INCONSISTENT_GROUP_PROTOCOL => {
                "its members do not use the `range` assignor: choose another group"
            }
            Code::INVALID_GROUP_ID => "a group's name has 1 to 1024 bytes",
            Code::REBALANCE_IN_PROGRESS => "it keeps rebalancing: look for a member that restarts",
            Code::GROUP_MAX_SIZE_REACHED | Code::INVALID_COMMIT_OFFSET_SIZE => {
                "the server has reached its limit of members or offsets: see its log"
            }
            _ => "the server refuses this member",
        };
        let text = format!("group {:?}: {why} ({code})", self.subscription.group);
        let kind = if is_forbidden { ErrorKind::Authorization } else { ErrorKind::Refused };
        Error::new(kind, None, text)
    }
}
