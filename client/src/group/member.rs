//! The application's handle of a group member, whose requests run on a thread of their own.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::task::Waker;
use std::time::Duration;

use super::coordinator::{CoordinatorLink, Retries};
pub use super::membership::GroupAssignment;
use super::membership::{GroupSubscription, MemberRequest, Membership, SharedState};
use super::reply::{self, Reply, ReplySender};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::blocking::BlockingNet;
use crate::net::session::Session;
use crate::produce::no_topic;
use crate::record::Position;

/// Whether dropping a member waits for its last commit and its LeaveGroup.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum OnDrop {
    /// It waits for at most one request timeout.
    Wait,
    #[cfg(feature = "tokio")]
    Detach,
}

/// A member of a consumer group that reads no records itself.
pub struct GroupMember {
    requests: Sender<MemberRequest>,
    shared: SharedState,
    is_leaving: Arc<AtomicBool>,
    drop_timeout: Duration,
}

impl GroupMember {
    /// Looks up the topic and starts the thread. The group learns of the member when it joins.
    pub(crate) async fn start<N: Net>(
        session: &mut Session<N>,
        topic: &str,
        group: &str,
        on_drop: OnDrop,
    ) -> Result<GroupMember> {
        let failed = |cause| Error::because(cause, Fate::NotAppended, About::Topic(topic));
        let found = session.topic(topic).await.map_err(failed)?;
        let topic_id = found.ok_or_else(|| no_topic(topic))?.id;
        let subscription = GroupSubscription { group: group.into(), topic: topic.into(), topic_id };
        let (shared, is_leaving) = (SharedState::default(), Arc::default());
        let coordinator = CoordinatorLink::new(session.fork(BlockingNet), Arc::clone(&is_leaving));
        let membership = Membership::new(coordinator, subscription, shared.clone());
        let (requests, received) = channel();
        let thread = std::thread::Builder::new().name("ringlog-group".to_owned());
        thread.spawn(move || membership.run(&received)).map_err(|error| {
            let text = format!("the process can't start a thread for group {group:?}: {error}");
            Error::new(ErrorKind::Connect, None, text)
        })?;
        let timeout = session.settings().options.request_timeout;
        let drop_timeout = if on_drop == OnDrop::Wait { timeout } else { Duration::ZERO };
        Ok(GroupMember { requests, shared, is_leaving, drop_timeout })
    }

    /// True unless the member still owns the partitions of its last join.
    pub fn must_rejoin(&self) -> bool {
        self.shared.must_rejoin()
    }

    /// Notes that all records before these positions are processed. The next commit stores them.
    pub fn mark(&self, positions: impl IntoIterator<Item = Position>) {
        self.shared.mark(positions);
    }

    /// Commits, gives up the partitions, and waits for those of the next generation. Returns
    /// `None` if another thread has made the member leave.
    pub fn join(&self) -> Result<Option<GroupAssignment>> {
        let joined = self.begin_join().wait();
        if self.is_leaving.load(Ordering::Relaxed) { Ok(None) } else { joined.map(Some) }
    }

    /// Commits and leaves the group, which triggers a rebalance. A second call waits for the first.
    pub fn leave(&self) -> Result<()> {
        self.begin_leave(Retries::UntilTimeout).wait_if_served().unwrap_or(Ok(()))
    }

    /// Has the thread wake a task once the member must rejoin.
    pub(super) fn wake_for_rejoin(&self, waker: &Waker) {
        self.shared.wake_for_rejoin(waker);
    }

    pub(super) fn begin_join(&self) -> Reply<GroupAssignment> {
        self.request(MemberRequest::Join)
    }

    pub(super) fn begin_commit(&self) -> Reply<()> {
        self.request(MemberRequest::Commit)
    }

    pub(super) fn begin_leave(&self, retries: Retries) -> Reply<()> {
        self.is_leaving.store(true, Ordering::Relaxed);
        self.request(|reply| MemberRequest::Leave(retries, reply))
    }

    fn request<T>(&self, request: impl FnOnce(ReplySender<T>) -> MemberRequest) -> Reply<T> {
        let (sender, reply) = reply::channel();
        // If the thread has ended, this drops the sender, which fails the reply.
        let _ = self.requests.send(request(sender));
        reply
    }
}

impl Drop for GroupMember {
    fn drop(&mut self) {
        self.begin_leave(Retries::Never).discard_within(self.drop_timeout);
    }
}
