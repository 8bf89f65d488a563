//! Hands out the records of a member's partitions, and decides which positions may be committed.
//!
//! A record counts as processed when the application asks for the next one. Rebalances are eager:
//! the member drops all its fetched records, commits, and resumes from the group's offsets.

use std::collections::BTreeMap;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use super::coordinator::Retries;
use super::member::{GroupAssignment, GroupMember, OnDrop};
use super::reply::Reply;
use crate::consume::open::ConsumerConfig;
use crate::consume::{self, RecordQueue};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::admin::OffsetSpec;
use crate::net::session::Session;
use crate::record::{ConsumerRecord, Position, Start};

/// The delay between attempts to look up start offsets while the server is unreachable.
const RETRY_DELAY: Duration = Duration::from_millis(100);

type Opening<N> = Pin<Box<dyn Future<Output = Result<RecordQueue<N>>> + Send>>;

enum Phase<N: Net> {
    Unassigned,
    Joining(Reply<GroupAssignment>),
    /// The start offsets of the assigned partitions are being looked up.
    Opening(Opening<N>),
    Reading(RecordQueue<N>),
}

pub struct GroupQueue<N: Net> {
    member: GroupMember,
    /// Has no connections: each generation forks it.
    session: Session<N>,
    topic: String,
    config: ConsumerConfig,
    /// The offsets at which `Start::Latest` or `Start::Time` pointed when the consumer was opened.
    pinned: Option<BTreeMap<u32, i64>>,
    phase: Phase<N>,
    /// Start offsets that the group or the application named. They may be outside the log, so only
    /// positions that have moved on from them are committed.
    unverified: BTreeMap<u32, i64>,
    /// The partition of the record that the application is processing.
    in_progress: Option<u32>,
    skipped: Vec<(u32, Range<i64>)>,
}

impl<N: Net> GroupQueue<N> {
    /// Does not join yet: a join waits for all other members, which may belong to the same thread.
    pub(super) async fn open(
        session: &mut Session<N>,
        net: N,
        topic: &str,
        group: &str,
        config: &ConsumerConfig,
        on_drop: OnDrop,
    ) -> Result<GroupQueue<N>> {
        if config.partitions.is_some() {
            let text = format!("group {group:?} assigns the partitions: do not call `partitions`");
            return Err(Error::new(ErrorKind::Refused, None, text));
        }
        let member = GroupMember::start(session, topic, group, on_drop).await?;
        Ok(GroupQueue {
            member,
            pinned: pin_start(session, topic, config).await?,
            session: session.fork(net),
            topic: topic.to_owned(),
            config: config.clone(),
            phase: Phase::Unassigned,
            unverified: BTreeMap::new(),
            in_progress: None,
            skipped: Vec::new(),
        })
    }

    /// The next record, if one is already decoded and its partition is still assigned.
    pub(super) fn next(&mut self) -> Option<ConsumerRecord> {
        self.finish_record();
        let Phase::Reading(queue) = &mut self.phase else { return None };
        let record = if self.member.must_rejoin() { None } else { queue.next() }?;
        self.in_progress = Some(record.partition);
        Some(record)
    }

    pub(super) fn poll_next(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Option<ConsumerRecord>>> {
        if let Some(record) = self.next() {
            return Poll::Ready(Ok(Some(record)));
        }
        self.member.wake_for_rejoin(cx.waker());
        loop {
            match &mut self.phase {
                Phase::Unassigned => self.phase = Phase::Joining(self.member.begin_join()),
                Phase::Joining(reply) => {
                    let joined = ready!(Pin::new(reply).poll(cx));
                    self.phase = Phase::Unassigned;
                    self.phase = Phase::Opening(self.begin_open(joined?));
                }
                Phase::Opening(opening) => {
                    let opened = ready!(opening.as_mut().poll(cx));
                    self.phase = Phase::Unassigned;
                    self.begin_reading(opened?);
                }
                Phase::Reading(queue) if self.member.must_rejoin() => {
                    self.skipped.append(&mut queue.take_skipped());
                    self.phase = Phase::Unassigned;
                }
                // There are more members than partitions.
                Phase::Reading(queue) if queue.positions().is_empty() => {
                    return if self.config.stop_at_end {
                        Poll::Ready(Ok(None))
                    } else {
                        Poll::Pending
                    };
                }
                Phase::Reading(queue) => {
                    let next = ready!(queue.poll_next(cx));
                    match &next {
                        Ok(Some(record)) => self.in_progress = Some(record.partition),
                        Ok(None) => self.mark_if_automatic(),
                        Err(error) => self.recover(error),
                    }
                    return Poll::Ready(next);
                }
            }
        }
    }

    fn begin_open(&mut self, mut assignment: GroupAssignment) -> Opening<N> {
        self.skipped.append(&mut assignment.deleted);
        let mut config = self.config.clone();
        self.unverified.clear();
        for &partition in &assignment.partitions {
            if let Some(pinned) = &self.pinned {
                // All records of a partition that was added later are new.
                let start = pinned.get(&partition).map_or(Start::Earliest, |at| Start::Offset(*at));
                config.starts.insert(partition, start);
            } else if let Ok(offset) = OffsetSpec::of(&config.start, partition) {
                self.unverified.insert(partition, offset);
            }
        }
        for position in assignment.positions {
            config.starts.insert(position.partition, Start::Positions(vec![position]));
            self.unverified.insert(position.partition, position.offset);
        }
        config.partitions = Some(assignment.partitions);
        let (net, topic) = (self.session.net().clone(), self.topic.clone());
        let mut session = self.session.fork(net.clone());
        Box::pin(async move {
            let (began, reconnect) = (Instant::now(), session.settings().reconnect);
            loop {
                match consume::open::open(&mut session, net.clone(), &topic, &config).await {
                    Err(error) if error.is_retriable() && began.elapsed() < reconnect => {}
                    opened => return opened,
                }
                net.timer(RETRY_DELAY).await;
            }
        })
    }

    /// Marks the start positions at once. Otherwise a partition's next owner would apply its own
    /// `Start::Latest`, and skip the records in between.
    fn begin_reading(&mut self, queue: RecordQueue<N>) {
        // With `stop_at_end`, the queue reports a start beyond the end as the end.
        for position in queue.positions() {
            self.unverified.entry(position.partition).and_modify(|at| *at = position.offset);
        }
        self.phase = Phase::Reading(queue);
        self.mark(self.positions());
    }

    /// Moves past retention or truncation once it is reported. The application cannot do that by
    /// reopening, because the group's offsets override its start position.
    fn recover(&mut self, error: &Error) {
        let (Phase::Reading(queue), Some(partition)) = (&mut self.phase, error.partition()) else {
            return;
        };
        let Some(current) = position_in(queue.positions(), partition) else { return };
        let (offset, epoch) = match error.kind() {
            ErrorKind::OutOfRange { start, .. } if current.offset < start => (start, -1),
            ErrorKind::Cut { end, epoch } => (end, epoch),
            _ => return,
        };
        queue.seek(Position { partition, offset, epoch });
        self.unverified.remove(&partition);
        self.mark_if_automatic();
    }

    /// Marks the last record handed out: the application has come back from it.
    fn finish_record(&mut self) {
        let (Some(partition), Phase::Reading(queue)) = (self.in_progress.take(), &self.phase)
        else {
            return;
        };
        if queue.is_drained() {
            // The other partitions may have moved past offsets that have no record.
            self.mark_if_automatic();
        } else if self.config.auto_commit {
            self.member.mark(position_in(queue.positions(), partition));
        }
    }

    fn mark_if_automatic(&self) {
        if self.config.auto_commit {
            self.mark(self.positions());
        }
    }

    fn mark(&self, positions: &[Position]) {
        let is_verified = |one: &Position| self.unverified.get(&one.partition) != Some(&one.offset);
        self.member.mark(positions.iter().copied().filter(is_verified));
    }

    /// The positions in the assigned partitions; none during a rebalance.
    pub(super) fn positions(&self) -> &[Position] {
        match &self.phase {
            Phase::Reading(queue) => queue.positions(),
            _ => &[],
        }
    }

    pub(super) fn take_skipped(&mut self) -> Vec<(u32, Range<i64>)> {
        if let Phase::Reading(queue) = &mut self.phase {
            self.skipped.append(&mut queue.take_skipped());
        }
        std::mem::take(&mut self.skipped)
    }

    pub(super) fn commit(&self) -> Reply<()> {
        self.mark(self.positions());
        self.member.begin_commit()
    }

    pub(super) fn close(&self) -> Reply<()> {
        self.mark_if_automatic();
        self.member.begin_leave(Retries::UntilTimeout)
    }
}

fn position_in(positions: &[Position], partition: u32) -> Option<Position> {
    let at = positions.binary_search_by_key(&partition, |position| position.partition).ok()?;
    Some(positions[at])
}

/// Resolves a start position that depends on the current time, for all partitions: the member may
/// get any of them, at any later time.
async fn pin_start<N: Net>(
    session: &mut Session<N>,
    topic: &str,
    config: &ConsumerConfig,
) -> Result<Option<BTreeMap<u32, i64>>> {
    let find = match config.start {
        Start::Latest => OffsetSpec::Latest,
        Start::Time(time) => OffsetSpec::Time(time),
        _ => return Ok(None),
    };
    let count = session.metadata().topic(topic).map_or(0, |known| known.partitions.len());
    let mut pinned = BTreeMap::new();
    for partition in 0..count as u32 {
        let found = session.find_for(config.isolation, topic, partition, find).await;
        let about = About::Partition(topic, partition);
        let offset = found.map_err(|cause| Error::because(cause, Fate::NotAppended, about))?;
        pinned.insert(partition, offset);
    }
    Ok(Some(pinned))
}
