//! Consumer groups, by Kafka's classic protocol, for both APIs and `ringlog consume --group`.
//!
//! | File | Runs on | Job |
//! |---|---|---|
//! | [`queue`] | the caller's thread or task | hands out the records of the assigned partitions |
//! | [`member`] | the caller's thread or task | the handle of the member's thread |
//! | [`membership`] | the member's thread | joins, sends heartbeats, commits, leaves |
//! | [`coordinator`] | the member's thread | the connection, and its retries |
//!
//! The async API uses a thread too, so that a blocked runtime does not expire the session.

mod assignor;
mod coordinator;
pub mod member;
mod membership;
mod queue;
mod reply;

use std::ops::Range;
use std::task::{Context, Poll};

use crate::consume::open::ConsumerConfig;
use crate::consume::{self, RecordQueue};
use crate::error::{Error, ErrorKind, Result};
use crate::net::Net;
use crate::net::session::Session;
use crate::record::{ConsumerRecord, Position};
use member::OnDrop;
use queue::GroupQueue;
use reply::Reply;

/// The records of a consumer, with or without a group.
pub enum RecordSource<N: Net> {
    Standalone(RecordQueue<N>),
    Group(Box<GroupQueue<N>>),
}

impl<N: Net> RecordSource<N> {
    /// Opens a consumer that fetches over connections of `net`.
    pub(crate) async fn open(
        session: &mut Session<N>,
        net: N,
        topic: &str,
        config: &ConsumerConfig,
        on_drop: OnDrop,
    ) -> Result<RecordSource<N>> {
        let Some(group) = &config.group else {
            return consume::open::open(session, net, topic, config).await.map(Self::Standalone);
        };
        let queue = GroupQueue::open(session, net, topic, group, config, on_drop).await?;
        Ok(RecordSource::Group(Box::new(queue)))
    }

    /// The next record, if it is available without polling.
    pub fn next(&mut self) -> Option<ConsumerRecord> {
        match self {
            RecordSource::Standalone(queue) => queue.next(),
            RecordSource::Group(queue) => queue.next(),
        }
    }

    /// The next record; `None` at the end, if the consumer stops there.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<ConsumerRecord>>> {
        match self {
            RecordSource::Standalone(queue) => queue.poll_next(cx),
            RecordSource::Group(queue) => queue.poll_next(cx),
        }
    }

    pub fn positions(&self) -> &[Position] {
        match self {
            RecordSource::Standalone(queue) => queue.positions(),
            RecordSource::Group(queue) => queue.positions(),
        }
    }

    pub fn take_skipped(&mut self) -> Vec<(u32, Range<i64>)> {
        match self {
            RecordSource::Standalone(queue) => queue.take_skipped(),
            RecordSource::Group(queue) => queue.take_skipped(),
        }
    }

    /// Starts a commit of all records handed out.
    pub fn commit(&mut self) -> Result<Reply<()>> {
        let RecordSource::Group(queue) = self else {
            let text = "this consumer has no group to commit to: open it with `group`";
            return Err(Error::new(ErrorKind::Refused, None, text.to_owned()));
        };
        Ok(queue.commit())
    }

    /// Starts to leave the group, if there is one.
    pub fn close(&mut self) -> Option<Reply<()>> {
        match self {
            RecordSource::Standalone(_) => None,
            RecordSource::Group(queue) => Some(queue.close()),
        }
    }
}
