//! Consumer-group membership for `ringlog consume --group`, compatible with Kafka's consumers.
//!
//! A background thread sends heartbeats and commits the printed offsets, so blocked output does not
//! expire the session. It also tells the command to stop reading when the group rebalances.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use ringlog_kafka::Code;
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::*;

use super::progress::{Positions, ReadProgress};
use crate::cli::Failure;
use crate::cli::connection::ServerArgs;
use crate::cli::connection::coordinator::CoordinatorClient;
use crate::cli::output::eprint_line;

const HEARTBEAT_EVERY: Duration = Duration::from_secs(1);
/// Session timeout: the partitions of a killed command are reassigned after this time.
const SESSION_MS: i32 = 10_000;
/// Rebalance timeout: a command with blocked output has this long to rejoin.
const REBALANCE_MS: i32 = 60_000;
/// The default assignor of the Java client and librdkafka.
const ASSIGNOR: &str = "range";

#[derive(Clone)]
pub(super) struct GroupMember {
    requests: SyncSender<Request>,
    must_rejoin: Arc<AtomicBool>,
}

/// A request to the background thread, with its reply channel.
enum Request {
    Join(SyncSender<Result<Vec<u32>, Failure>>),
    Leave(SyncSender<Result<(), Failure>>),
}

/// The state of the background thread.
struct Membership {
    coordinator: CoordinatorClient,
    group: String,
    topic: String,
    progress: ReadProgress,
    /// The member id; empty until the coordinator assigns one.
    id: String,
    generation: i32,
    /// The topic's partition count at the start of this generation.
    partitions: usize,
    /// The committed positions of the assigned partitions.
    committed: Positions,
}

impl GroupMember {
    pub(super) fn start(
        server: &ServerArgs,
        group: &str,
        topic: &str,
        progress: ReadProgress,
    ) -> Result<GroupMember, Failure> {
        let (requests, received) = sync_channel(0);
        let member = GroupMember { requests, must_rejoin: Arc::default() };
        let (server, must_rejoin) = (server.clone(), Arc::clone(&member.must_rejoin));
        let (group, topic) = (group.to_owned(), topic.to_owned());
        let (failed, has_failed) = sync_channel(1);
        std::thread::Builder::new().name("group".into()).spawn(move || {
            let coordinator = match CoordinatorClient::connect(&server) {
                Ok(coordinator) => coordinator,
                Err(failure) => return drop(failed.send(failure)),
            };
            drop(failed);
            let (id, committed) = Default::default();
            Membership {
                coordinator,
                group,
                topic,
                progress,
                id,
                generation: -1,
                partitions: 0,
                committed,
            }
            .serve(&received, &must_rejoin);
        })?;
        has_failed.recv().map_or(Ok(member), Err)
    }

    pub(super) fn must_rejoin(&self) -> bool {
        self.must_rejoin.load(Ordering::Relaxed)
    }

    /// Joins the next generation and returns the assigned partitions. Resets the progress to their
    /// committed offsets.
    pub(super) fn join(&self) -> Result<Vec<u32>, Failure> {
        self.request(Request::Join)
    }

    /// Commits and leaves the group, which triggers a rebalance.
    pub(super) fn leave(&self) -> Result<(), Failure> {
        self.request(Request::Leave)
    }

    fn request<T>(
        &self,
        request: fn(SyncSender<Result<T, Failure>>) -> Request,
    ) -> Result<T, Failure> {
        let (done, result) = sync_channel(1);
        self.requests.send(request(done))?;
        result.recv()?
    }
}

impl Membership {
    fn serve(&mut self, requests: &Receiver<Request>, must_rejoin: &AtomicBool) {
        loop {
            match requests.recv_timeout(HEARTBEAT_EVERY) {
                Ok(Request::Join(done)) => {
                    must_rejoin.store(false, Ordering::Relaxed);
                    drop(done.send(self.join()));
                }
                Ok(Request::Leave(done)) => drop(done.send(self.leave())),
                Err(RecvTimeoutError::Timeout) if self.id.is_empty() => {}
                // A persistent error is reported by the next join.
                Err(RecvTimeoutError::Timeout) => {
                    must_rejoin.fetch_or(!self.heartbeat().unwrap_or(false), Ordering::Relaxed);
                }
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn join(&mut self) -> Result<Vec<u32>, Failure> {
        self.commit()?;
        loop {
            match self.try_join()? {
                Ok(assigned) => return self.begin(&assigned).map(|()| assigned),
                Err(Code::UNKNOWN_MEMBER_ID) => self.id.clear(),
                Err(
                    Code::MEMBER_ID_REQUIRED
                    | Code::REBALANCE_IN_PROGRESS
                    | Code::ILLEGAL_GENERATION,
                ) => {}
                Err(code) => return Err(self.refused(code)),
            }
        }
    }

    fn leave(&mut self) -> Result<(), Failure> {
        self.commit()?;
        let (group_id, member_id) = (self.group.clone(), std::mem::take(&mut self.id));
        let members = vec![MemberIdentity { member_id, ..Default::default() }];
        self.coordinator
            .ask(LeaveGroupRequest { group_id, members, ..Default::default() })
            .map(drop)
    }

    /// Commits and sends a heartbeat. Returns false if the member must rejoin.
    fn heartbeat(&mut self) -> Result<bool, Failure> {
        self.commit()?;
        let heard = self.coordinator.ask(HeartbeatRequest {
            group_id: self.group.clone(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            group_instance_id: None,
        })?;
        let has_grown = self.coordinator.partitions(&self.topic)?.len() != self.partitions;
        Ok(heard.error_code == Code::NONE && !has_grown)
    }

    fn try_join(&mut self) -> Result<Result<Vec<u32>, Code>, Failure> {
        self.partitions = self.coordinator.partitions(&self.topic)?.len();
        let metadata =
            Subscription { topics: vec![self.topic.clone()], user_data: None }.to_bytes();
        let joined = self.coordinator.ask(JoinGroupRequest {
            group_id: self.group.clone(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: REBALANCE_MS,
            member_id: self.id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: vec![JoinGroupRequestProtocol { name: ASSIGNOR.into(), metadata }],
            ..Default::default()
        })?;
        (self.id, self.generation) = (joined.member_id, joined.generation_id);
        if joined.error_code != Code::NONE {
            return Ok(Err(joined.error_code));
        }
        let assignments = self.assign(joined.members)?;
        let synced = self.coordinator.ask(SyncGroupRequest {
            group_id: self.group.clone(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            assignments,
            ..Default::default()
        })?;
        if synced.error_code != Code::NONE {
            return Ok(Err(synced.error_code));
        }
        let topics = Assignment::parse(&synced.assignment)?.assigned_partitions.into_iter();
        let own = topics.filter(|one| one.topic == self.topic).flat_map(|one| one.partitions);
        Ok(Ok(own.map(|partition| partition as u32).collect()))
    }

    /// The range assignor. Only the leader receives `members`, so followers assign nothing.
    fn assign(
        &mut self,
        members: Vec<JoinGroupResponseMember>,
    ) -> Result<Vec<SyncGroupRequestAssignment>, Failure> {
        let mut readers: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (at, member) in members.iter().enumerate() {
            for topic in Subscription::parse(&member.metadata).unwrap_or_default().topics {
                readers.entry(topic).or_default().push(at);
            }
        }
        let mut shares = vec![Assignment::default(); members.len()];
        for (topic, readers) in readers {
            let count = self.coordinator.partitions(&topic)?.len();
            let first_of = |nth: usize| (nth * count).div_ceil(readers.len()) as i32;
            for (nth, reader) in readers.iter().enumerate() {
                let partitions = (first_of(nth)..first_of(nth + 1)).collect();
                let share = TopicPartitions { topic: topic.clone(), partitions };
                shares[*reader].assigned_partitions.push(share);
            }
        }
        let assignments = members.into_iter().zip(shares).map(|(member, share)| {
            SyncGroupRequestAssignment { member_id: member.member_id, assignment: share.to_bytes() }
        });
        Ok(assignments.collect())
    }

    fn begin(&mut self, assigned: &[u32]) -> Result<(), Failure> {
        let (group, topic) = (&self.group, &self.topic);
        if assigned.is_empty() {
            eprint_line(&format!("group {group:?}: other members read all partitions of {topic}"));
        }
        let committed = self.coordinator.committed(group)?;
        self.progress.clear();
        self.committed.clear();
        let partitions = self.coordinator.partitions(topic)?;
        for partition in partitions.iter().filter(|one| assigned.contains(&one.index)) {
            let (index, start) = (partition.index, partition.start);
            let Some(&(offset, epoch)) = committed.get(&(topic.clone(), index)) else { continue };
            if offset < start {
                eprint_line(&format!(
                    "{topic}-{index}: offsets {offset} to {} were deleted before group {group:?} \
                     read them",
                    start - 1
                ));
            }
            self.progress
                .start_at(index, if offset < start { (start, -1) } else { (offset, epoch) });
            self.committed.insert(index, (offset, epoch));
        }
        Ok(())
    }

    fn commit(&mut self) -> Result<(), Failure> {
        let mut new = self.progress.confirmed();
        new.retain(|partition, place| self.committed.get(partition) != Some(place));
        if new.is_empty() {
            return Ok(());
        }
        let partitions = new.iter().map(|(index, (offset, epoch))| OffsetCommitRequestPartition {
            partition_index: *index as i32,
            committed_offset: *offset,
            committed_leader_epoch: *epoch,
            committed_metadata: None,
        });
        let (name, partitions) = (self.topic.clone(), partitions.collect());
        let response = self.coordinator.ask(OffsetCommitRequest {
            group_id: self.group.clone(),
            generation_id_or_member_epoch: self.generation,
            member_id: self.id.clone(),
            topics: vec![OffsetCommitRequestTopic { name, partitions, ..Default::default() }],
            ..Default::default()
        })?;
        let results = response.topics.iter().flat_map(|topic| &topic.partitions);
        match results.map(|one| one.error_code).find(|code| *code != Code::NONE) {
            None => {}
            Some(Code::UNKNOWN_MEMBER_ID | Code::ILLEGAL_GENERATION) => eprint_line(&format!(
                "group {:?} rebalanced without this member: its last records will be read again",
                self.group
            )),
            Some(code) => return Err(self.refused(code)),
        }
        self.committed.extend(new);
        Ok(())
    }

    fn refused(&self, code: Code) -> Failure {
        let why = match code {
            Code::INCONSISTENT_GROUP_PROTOCOL => {
                "its members do not use the `range` assignor: choose another group"
            }
            Code::INVALID_GROUP_ID => "a group's name has 1 to 1024 bytes",
            Code::UNKNOWN_TOPIC_OR_PARTITION => "its topic was deleted",
            Code::GROUP_MAX_SIZE_REACHED | Code::INVALID_COMMIT_OFFSET_SIZE => {
                "the server has reached its limit of members or offsets: see its log"
            }
            _ => "the server refuses this member",
        };
        Failure(format!("group {:?}: {why} ({code})", self.group))
    }
}
