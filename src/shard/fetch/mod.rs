//! Fetches: finding the records, waiting for more of them, and putting the reply together.
//!
//! | File              | Its part                                                             |
//! |-------------------|----------------------------------------------------------------------|
//! | `request.rs`      | one fetch: what it asks for, what was found, how far it has come     |
//! | `locate.rs`       | finds the records in the logs                                        |
//! | `wait.rs`         | waits for more records (long polling)                                |
//! | `reply.rs`        | puts the reply together: heads, and the records from where they are  |
//! | `send_path.rs`    | chooses the way by which the reply reaches the socket                |
//! | `disk_reads.rs`   | bounds what is read from the disks at once                           |
//! | `read_ahead.rs`   | reads ahead of readers of old records                                |
//! | `list_offsets.rs` | searches the offset that belongs to a time                           |
//! | `aborted.rs`      | searches aborted transactions                                        |
//! | `tasks.rs`        | the list of all that is under way, with its deadlines                |
//!
//! To add a way to send replies, add a variant to `io::sending::SendPath`. `send_path.rs` decides
//! when it is taken, and `reply.rs` makes the pieces that it needs.

pub mod read_ahead;
pub mod request;
pub mod send_path;

mod aborted;
mod disk_reads;
mod list_offsets;
mod locate;
mod reply;
mod tasks;
mod wait;

use super::FetchConfig;
use super::connections::connection::ConnId;
use super::connections::{Connections, NextFetch};
use super::context::ShardRefs;
use super::kafka::session_cache::SessionCache;
use super::label::Label;
use super::response::Answer;
use crate::errors::ErrorCode;
use crate::io::{Errno, FileId, Io, Op, Outcome};
use crate::protocol::aborted::AbortedRequest;
use crate::protocol::error::Detail;
use crate::protocol::offsets::ListOffsetsRequest;
use crate::types::{Handle, Micros, ShardId};
use aborted::AbortedSearch;
use disk_reads::DiskReadBudget;
use list_offsets::OffsetSearch;
use request::{Fetch, Phase};
use send_path::SendPathChooser;
use tasks::{Asked, Task, Tasks};

/// With this many fetches and searches under way, Kafka's searches have to be asked for again.
const RUNNING_MAX: usize = 1 << 17;

/// An operation that has ended for a fetch, and how it went.
type Came = (Op, Result<Outcome, Errno>);

pub struct Fetches {
    tasks: Tasks,
    sessions: SessionCache,
    /// The fetches that one batch of notifications resumes. The memory is used again.
    resumed: Vec<u32>,
    send_path: SendPathChooser,
    disk_reads: DiskReadBudget,
    /// Each search by time that runs has a clone of this.
    search_permits: std::rc::Rc<()>,
    /// The head of one partition's part of a reply. The memory is used again.
    head: Vec<u8>,
}

impl Fetches {
    pub fn new(config: &FetchConfig, shard: ShardId) -> Fetches {
        Fetches {
            tasks: Tasks::default(),
            sessions: SessionCache::default(),
            resumed: Vec::new(),
            send_path: SendPathChooser::new(config, shard),
            disk_reads: DiskReadBudget::default(),
            search_permits: std::rc::Rc::default(),
            head: Vec::new(),
        }
    }

    pub fn fix_send_path(&mut self) {
        self.send_path.fix();
    }

    /// This machine was measured meanwhile: the way to send is chosen anew.
    pub fn recalibrate(&mut self, config: &FetchConfig, shard: ShardId) {
        self.send_path = SendPathChooser::new(config, shard);
    }

    /// Starts the next fetch in a connection's line, if its turn has come.
    pub fn start_next<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, connection: ConnId) {
        let Some(next) = refs.connections.take_next_fetch(connection) else { return };
        let NextFetch { sequence, correlation, spec } = next;
        let fetch = Fetch::new(connection, sequence, correlation, spec, refs.cx.events.now());
        self.start(refs, (connection, sequence), Task::Fetch(Box::new(fetch)));
    }

    /// One Kafka request may start a search in every partition, so it asks this before each.
    pub fn can_start_search(&self) -> bool {
        self.tasks.len() < RUNNING_MAX
    }

    /// Starts the search for the offset that belongs to a time.
    pub fn start_search<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        (connection, sequence): (ConnId, u32),
        correlation: u32,
        request: &ListOffsetsRequest,
    ) {
        let search = OffsetSearch::new(connection, sequence, correlation, request);
        self.start(refs, (connection, sequence), Task::Search(Box::new(search)));
    }

    /// Starts the search for aborted transactions.
    pub fn start_aborted<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        (connection, sequence): (ConnId, u32),
        correlation: u32,
        request: &AbortedRequest,
    ) {
        let search = AbortedSearch::new(connection, sequence, correlation, request);
        self.start(refs, (connection, sequence), Task::Aborted(Box::new(search)));
    }

    fn start<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        (connection, sequence): (ConnId, u32),
        task: Task,
    ) {
        let id = self.tasks.add(task);
        refs.connections.runs_as(connection, sequence, id);
        self.step(refs, id, None);
    }

    /// Nobody waits for this fetch any more. What ends for it from now on finds nothing.
    pub fn cancel(&mut self, id: u32) {
        self.remove(id, false);
    }

    /// Cancels the fetches that wait for records, because the shard stops.
    pub fn cancel_waiting(&mut self) {
        for id in self.tasks.waiting() {
            self.cancel(id);
        }
    }

    /// When the first fetch wants to be woken.
    pub fn next_deadline(&self) -> Micros {
        self.tasks.next_deadline()
    }

    /// The next fetch whose deadline has come.
    pub fn next_due(&mut self, now: Micros) -> Option<u32> {
        self.tasks.pop_due(now)
    }

    /// Resumes a fetch whose deadline has come, or that may try again to get buffer memory.
    pub fn wake<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32) {
        if matches!(self.tasks.get(id), Some(Task::Search(search)) if search.needs_permit()) {
            return self.step(refs, id, None);
        }
        let Some(Task::Fetch(fetch)) = self.tasks.get(id) else { return };
        match fetch.phase {
            Phase::LongPolling => fetch.restart(refs.cx.events.now()),
            Phase::AwaitingMemory => {}
            _ => return,
        }
        self.step(refs, id, None);
    }

    /// An operation of a fetch has ended.
    pub fn done<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, came: Came) {
        match came {
            (Op::Open { .. }, result) => {
                self.hand_over_file(refs, id, result.map(file_of));
                self.step(refs, id, None);
            }
            came => self.step(refs, id, Some(came)),
        }
    }

    /// A read from the disks has ended, for which the fetch had a share of them.
    pub fn disk_read_done<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, came: Came) {
        if let Op::Read { max, .. } | Op::ReadOnce { max, .. } = &came.0 {
            self.release_read_budget(refs, *max);
        }
        self.done(refs, id, came);
    }

    /// A share of the disks is free again: it goes to whoever is next in line.
    pub fn release_read_budget<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, bytes: u32) {
        self.disk_reads.release(bytes);
        while let Some(next) = self.disk_reads.next() {
            self.step(refs, next, None);
        }
    }

    fn step<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, came: Option<Came>) {
        let Some(mut task) = self.tasks.take(id) else { return };
        let answer = match &mut task {
            Task::Fetch(fetch) => self.step_fetch(refs, id, fetch, came),
            Task::Search(search) => {
                if search.may_run(&self.search_permits, refs.cx.pool.bytes_max()) {
                    search.step(refs, id, came)
                } else {
                    self.tasks.wake_at(refs.cx.events.now().plus(Micros(1000)), id);
                    None
                }
            }
            Task::Aborted(search) => search.step(refs, id, came),
        };
        if let (Task::Fetch(fetch), Some(Answer::Pieces { .. })) = (&task, &answer) {
            self.commit_session(refs, fetch);
        }
        self.tasks.put_back(id, task);
        if let Some(answer) = answer {
            self.finish(refs.connections, id, answer);
        }
    }

    /// Gives a Kafka fetch its parts or its session. Returns the answer if it is refused.
    fn begin<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
    ) -> Option<Answer> {
        fetch.phase = Phase::Locating;
        let envelope = fetch.spec.kafka.as_mut()?;
        let parts = envelope.begin(refs, &mut self.sessions, id);
        if let Some((old_id, error)) = self.sessions.take_superseded()
            && let Some(Task::Fetch(old)) = self.tasks.get(old_id)
            && let Some(old) = &old.spec.kafka
        {
            let answer = Answer::Frame(old.refusal(error));
            self.finish(refs.connections, old_id, answer);
        }
        match parts {
            Ok(parts) => fetch.set_parts(parts),
            Err(error) => return Some(Answer::Frame(envelope.refusal(error))),
        }
        None
    }

    /// Tells a fetch's session what its complete reply holds.
    fn commit_session<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &Fetch) {
        let Some(session) = fetch.session_id().map(|id| self.sessions.session(id)) else { return };
        for at in 0..fetch.parts_found() {
            session.commit(fetch.observation(at), refs.partitions, |id| self.tasks.is_live(id));
        }
    }

    /// `has_failed`: the task is answered with an error.
    fn remove(&mut self, id: u32, has_failed: bool) -> Option<Task> {
        let task = self.tasks.remove(id)?;
        if let Task::Fetch(fetch) = &task
            && let Some(envelope) = &fetch.spec.kafka
        {
            envelope.end(&mut self.sessions, id, fetch.began, has_failed);
        }
        Some(task)
    }

    fn finish(&mut self, connections: &mut Connections, id: u32, answer: Answer) {
        let has_failed = !matches!(answer, Answer::Pieces { .. });
        let Some(task) = self.remove(id, has_failed) else { return };
        let Asked { conn, sequence, .. } = task.asked();
        connections.answer(conn, sequence, answer);
    }

    /// Gives a file that was opened to the lookup that asked for it. The lookup or its partition
    /// may be gone by now: then the file is closed, for nobody else knows of it.
    fn hand_over_file<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        opened: Result<FileId, Errno>,
    ) {
        let partitions = &mut *refs.partitions;
        let taken = match self.tasks.get(id) {
            Some(Task::Fetch(fetch)) => fetch.next_part().and_then(|next| {
                partitions.with(next.part.handle, |open| fetch.opened(open.log(), opened))
            }),
            Some(Task::Search(search)) => {
                partitions.with(search.handle, |open| search.opened(open.log(), opened))
            }
            Some(Task::Aborted(search)) => {
                partitions.with(search.handle, |open| search.opened(open.log(), opened))
            }
            None => None,
        };
        if let (None, Ok(file)) = (taken, opened) {
            refs.cx.events.submit(Op::Close { file }, Label::Ignore);
        }
    }

    /// The log of a partition was replaced: lookups under way there know places of the old one
    /// only. Each ends with an error after which its client tries again. Fetches that wait for
    /// records hold no such place.
    pub fn end_lookups(&mut self, connections: &mut Connections, handle: Handle, why: &str) {
        for id in self.tasks.reading_from(handle) {
            let Some(task) = self.tasks.get(id) else { continue };
            let answer = match task {
                Task::Fetch(fetch) => fetch.failed(handle, why.to_owned()),
                search => {
                    let Asked { api, correlation, .. } = search.asked();
                    let refused = (ErrorCode::KafkaStorageError, why.to_owned(), Detail::None);
                    Answer::refusal(api.to_wire(), correlation, &refused)
                }
            };
            self.finish(connections, id, answer);
        }
    }
}

/// The file that an open gave.
fn file_of(outcome: Outcome) -> FileId {
    match outcome {
        Outcome::File(file) => file,
        other => unreachable!("open gave {other:?}"),
    }
}
