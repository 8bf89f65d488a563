//! Fetches and searches. Each is a task: a state machine that is polled when one of its operations
//! completes, a watcher fires or a deadline passes. `request.rs` has the state diagram.
//!
//! | File            | Purpose                                                    |
//! |-----------------|------------------------------------------------------------|
//! | `request.rs`    | the state of one fetch; `part.rs` of one partition in it   |
//! | `locate.rs`     | finds the records in the logs, through `lookup.rs`         |
//! | `remote/`       | finds them in the object store, through the chunk cache    |
//! | `wait.rs`       | long polling                                               |
//! | `source.rs`     | chooses where the records come from, and loads cold ones   |
//! | `check.rs`      | checks the batches that come from the drive                |
//! | `reply.rs`      | assembles the response from the records and `envelope.rs`  |
//! | `reload.rs`     | loads them again if they leave the cache before their send |
//! | `send_path.rs`  | chooses send, zero-copy send, sendfile or splice           |
//! | `kafka/`        | Kafka's envelope and fetch sessions                        |
//! | `session.rs`    | the calls into a Kafka fetch session                       |
//! | `search.rs`     | searches for an offset, or for aborted transactions        |
//! | `tasks.rs`      | the table of running tasks, with their deadlines           |
//!
//! To add a send path, add a variant to `SendPath`. `send_path.rs` decides when it is used, and
//! `reply.rs` makes the pieces that it needs.

pub(super) mod remote;
pub(super) mod search;

mod check;
mod envelope;
mod kafka;
mod locate;
mod lookup;
mod part;
mod reload;
mod reply;
mod request;
mod send_path;
mod session;
mod source;
mod tasks;
mod wait;

use std::collections::VecDeque;
use std::rc::Rc;
use std::task::Poll;

use super::cold_reads::loads::DiskReads;
use super::connections::Connections;
use super::connections::queue::RequestState;
use super::connections::queued_fetch::QueuedFetch;
use super::event_loop::ids::{ConnId, RequestId};
use super::event_loop::label::Label;
use super::refs::ShardRefs;
use super::response::Response;
use crate::io::{Completion, Errno, FileId, Io, Op, Outcome};
use crate::messages::downloads::DownloadLink;
use crate::protocol::api::RequestHeader;
use crate::request_error::RequestError;
use crate::types::{Handle, Micros};
use kafka::session_cache::SessionCache;
use reload::Reload;
use remote::cache::ChunkCache;
use request::{Fetch, Phase};
use search::{Search, SearchPermits};
use tasks::{Task, Tasks};

/// With this many tasks running, further partitions of a ListOffsets request get a retriable error.
const TASKS_MAX: usize = 1 << 17;

#[derive(Default)]
pub(super) struct Fetches {
    tasks: Tasks,
    sessions: SessionCache,
    /// The fetches that one batch of notifications resumes. The allocation is reused.
    resumed: Vec<u32>,
    /// The fetches that lack a buffer for their response, oldest first. Some may be gone.
    awaiting_memory: VecDeque<u32>,
    /// The pool's bytes in use, and the time, when the last of them failed.
    last_shortage: (usize, Micros),
    disk_reads: DiskReads,
    reloads: Vec<Reload>,
    /// Each read-ahead stream holds a clone of this.
    stream_permits: Rc<()>,
    search_permits: SearchPermits,
    /// `None` without an object store.
    chunks: Option<Box<ChunkCache>>,
}

impl Fetches {
    /// With `downloads`, fetches read remote segments, and keep up to `chunk_files_max` open.
    pub fn new(downloads: Option<DownloadLink>, chunk_files_max: usize) -> Fetches {
        let chunks = downloads.map(|link| Box::new(ChunkCache::new(link, chunk_files_max)));
        Fetches { chunks, ..Fetches::default() }
    }

    pub fn reads_remote(&self) -> bool {
        self.chunks.is_some()
    }

    /// Queues a fetch on its connection. It starts once all earlier requests there are finished.
    pub fn queue<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        header: Option<RequestHeader>,
        mut queued: Box<QueuedFetch>,
    ) {
        if refs.connections.is_fetch_overdraft(conn) {
            queued.spec.max_wait = Micros(0);
        }
        refs.cx.metrics.count(|sum| sum.fetch_requests += 1);
        let state = RequestState::FetchQueued(queued);
        refs.connections.push(conn, header, state);
        let received_at = refs.connections.received_at(conn);
        self.start_front(refs, conn, received_at);
    }

    /// Starts the fetch at the front of a connection's queue, if there is one.
    pub fn start_next<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, conn: ConnId) {
        self.start_front(refs, conn, None);
    }

    /// A fetch's latency counts from `received_at`, unless it has waited for an earlier request.
    #[inline]
    fn start_front<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        received_at: Option<Micros>,
    ) {
        let Some((request, queued)) = refs.connections.take_queued_fetch(conn) else { return };
        let now = refs.cx.events.now();
        let id = self.tasks.add(|id| {
            let mut fetch = Box::new(Fetch::new(id, request, *queued, now));
            fetch.began = received_at.unwrap_or(now);
            Task::Fetch(fetch)
        });
        self.start(refs, request, id);
    }

    pub fn can_start_search(&self) -> bool {
        self.tasks.len() < TASKS_MAX
    }

    pub fn start_search<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, search: Search) {
        let request = search.request;
        let id = self.tasks.add(|_| Task::Search(Box::new(search)));
        self.start(refs, request, id);
    }

    fn start<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, request: RequestId, id: u32) {
        if let Some(state) = refs.connections.state_mut(request) {
            *state = RequestState::Task(id);
        }
        self.poll_task(refs, id, None);
    }

    /// Drops a task whose connection gets no more responses. Its later completions are ignored.
    pub fn cancel(&mut self, id: u32) {
        if let Some(request) = self.remove(id, false) {
            self.search_permits.forget(request.conn);
        }
    }

    /// Continues a task for the backlog or the offload thread.
    pub fn resume<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32) {
        let is_suspended = match self.tasks.get(id) {
            Some(Task::Fetch(fetch)) => std::mem::take(&mut fetch.is_suspended),
            Some(Task::Search(search)) => search.is_suspended(),
            None => false,
        };
        if is_suspended {
            self.poll_task(refs, id, None);
        }
    }

    /// Cancels the long polls, for a shutdown.
    pub fn cancel_waiting(&mut self) {
        for id in self.tasks.waiting() {
            self.cancel(id);
        }
    }

    pub fn next_deadline(&self) -> Micros {
        if self.search_permits.has_next() {
            return Micros(0);
        }
        self.tasks
            .next_deadline()
            .min(self.memory_deadline())
            .min(self.chunks.as_ref().map_or(Micros::NEVER, |it| it.next_deadline()))
    }

    /// Resumes the tasks whose timer has expired: the end of a long poll, or a retry. Then it
    /// starts the lookups by time that have a permit now.
    pub fn wake_due<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        let now = refs.cx.events.now();
        while let Some(id) = self.tasks.pop_due(now) {
            match self.tasks.get(id) {
                Some(Task::Search(search)) if search.download_retry_at().is_some() => {}
                Some(Task::Fetch(fetch)) if fetch.phase == Phase::LongPolling => fetch.restart(now),
                _ => continue,
            }
            self.poll_task(refs, id, None);
        }
        while let Some((id, permit)) = self.search_permits.next() {
            if let Some(Task::Search(search)) = self.tasks.get(id)
                && search.grant(permit)
            {
                self.poll_task(refs, id, None);
            }
        }
    }

    /// Handles the completion of a task's read or open.
    pub fn done<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, done: Completion) {
        if !matches!(done.op, Op::Open { .. })
            || self.chunks.as_mut().is_some_and(|cache| cache.opened(&mut refs.cx, id, &done))
        {
            return self.poll_task(refs, id, Some(done));
        }
        let opened = done.result.map(|outcome| match outcome {
            Outcome::File(file) => file,
            other => unreachable!("open gave {other:?}"),
        });
        self.opened(refs, id, opened);
        self.poll_task(refs, id, None);
    }

    /// Handles the completion of a read that was charged to the cold-read budget.
    pub fn disk_read_done<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        drive: usize,
        id: u32,
        done: Completion,
    ) {
        if let Op::Read { max, .. } | Op::ReadOnce { max, .. } = &done.op {
            refs.cx.disk.cold_reads(drive).release(*max, refs.cx.events.now());
            self.submit_disk_reads(refs);
        }
        self.done(refs, id, done);
    }

    /// Handles the completion of a load's operation, and resumes the fetches that waited for it.
    pub fn load_done<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, number: u32, done: Completion) {
        if let Some((handle, check)) = self.disk_reads.check_of(number) {
            refs.partitions.with(*handle, |open| open.log_mut().end_load(check));
        }
        for id in self.disk_reads.done(&mut refs.cx, number, done) {
            if let Some(Task::Fetch(fetch)) = self.tasks.get(id)
                && fetch.awaited.take_if(|load| load.has_ended()).is_some()
            {
                self.poll_task(refs, id, None);
            }
        }
        // While loads are left, the end of the iteration submits them together.
        if !self.has_loads() {
            self.submit_disk_reads(refs);
        }
    }

    #[inline]
    pub fn has_loads(&self) -> bool {
        self.disk_reads.has_loads()
    }

    /// Submits the queued loads and resumes the queued fetches that fit the cold-read budget.
    pub fn submit_disk_reads<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        while let Some(next) = self.disk_reads.submit(&mut refs.cx) {
            self.poll_task(refs, next, None);
        }
    }

    fn poll_task<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, done: Option<Completion>) {
        let Some(mut task) = self.tasks.take(id) else { return };
        let polled = match &mut task {
            Task::Fetch(fetch) => self.poll_fetch(refs, fetch, done),
            Task::Search(search) => {
                if done.is_some() || search.may_run(&mut refs.cx, &mut self.search_permits, id) {
                    let polled = search.poll(refs, self.chunks.as_deref_mut(), id, done);
                    if let Some(retry_at) = search.download_retry_at() {
                        self.tasks.wake_at(retry_at, id);
                    }
                    polled
                } else {
                    Poll::Pending
                }
            }
        };
        if let (Task::Fetch(fetch), Poll::Ready(Response::Fetched { .. })) = (&task, &polled) {
            self.commit_session(refs, fetch);
        }
        self.tasks.put_back(id, task);
        if let Poll::Ready(response) = polled {
            self.finish(refs.connections, id, response);
        }
    }

    /// Removes a task, and returns its request.
    fn remove(&mut self, id: u32, has_failed: bool) -> Option<RequestId> {
        if let Some(cache) = &mut self.chunks {
            cache.forget(id);
        }
        match self.tasks.remove(id)? {
            Task::Fetch(fetch) => {
                self.release_session(&fetch, has_failed);
                Some(fetch.request)
            }
            Task::Search(search) => Some(search.request),
        }
    }

    fn finish(&mut self, connections: &mut Connections, id: u32, response: Response) {
        if let Some(request) = self.remove(id, !matches!(response, Response::Fetched { .. })) {
            connections.respond(request, response);
        }
    }

    /// Passes an opened file to its lookup, or closes it if the task or the partition is gone.
    fn opened<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, file: Result<FileId, Errno>) {
        let partitions = &mut *refs.partitions;
        let taken = match self.tasks.get(id) {
            Some(Task::Fetch(fetch)) => fetch.next_part().and_then(|next| {
                partitions.with(next.part.handle, |open| fetch.opened(open.log_mut(), file))
            }),
            Some(Task::Search(search)) => {
                partitions.with(search.handle, |open| search.opened(open.log_mut(), file))
            }
            None => None,
        };
        if let (None, Ok(file)) = (taken, file) {
            refs.cx.events.submit(Op::Close { file }, Label::Ignore);
        }
    }

    /// Fails the tasks that hold positions in a log that was replaced, with a retriable error.
    pub fn fail_lookups(&mut self, connections: &mut Connections, handle: Handle, why: &str) {
        for id in self.tasks.reading_from(handle) {
            let response = match self.tasks.get(id) {
                Some(Task::Fetch(fetch)) => fetch.failed(handle, why),
                Some(Task::Search(_)) => RequestError::storage(why).into(),
                None => continue,
            };
            self.finish(connections, id, response);
        }
    }
}
