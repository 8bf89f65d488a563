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
//! | `running.rs`      | the list of all that is under way, with its deadlines                |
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
mod running;
mod wait;

use super::FetchConfig;
use super::answer::Answer;
use super::connections::connection::ConnId;
use super::connections::{Connections, NextFetch};
use super::context::Lent;
use super::kafka::session_cache::SessionCache;
use super::label::Label;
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
use running::{Asked, Running, Task};
use send_path::SendPathChooser;

/// With this many fetches and searches under way, Kafka's searches have to be asked for again.
const RUNNING_MAX: usize = 1 << 17;

/// An operation that has ended for a fetch, and how it went.
type Came = (Op, Result<Outcome, Errno>);

pub struct Fetches {
    running: Running,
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
            running: Running::default(),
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
    pub fn learn(&mut self, config: &FetchConfig, shard: ShardId) {
        self.send_path = SendPathChooser::new(config, shard);
    }

    /// Starts the next fetch in a connection's line, if its turn has come.
    pub fn start_next<I: Io>(&mut self, lent: &mut Lent<'_, I>, connection: ConnId) {
        let Some(next) = lent.connections.take_next_fetch(connection) else { return };
        let NextFetch { sequence, correlation, ask } = next;
        let fetch = Fetch::new(connection, sequence, correlation, ask, lent.cx.events.now());
        self.start(lent, (connection, sequence), Task::Fetch(Box::new(fetch)));
    }

    /// One Kafka request may start a search in every partition, so it asks this before each.
    pub fn has_room_for_search(&self) -> bool {
        self.running.len() < RUNNING_MAX
    }

    /// Starts the search for the offset that belongs to a time.
    pub fn start_search<I: Io>(
        &mut self,
        lent: &mut Lent<'_, I>,
        (connection, sequence): (ConnId, u32),
        correlation: u32,
        request: &ListOffsetsRequest,
    ) {
        let search = OffsetSearch::new(connection, sequence, correlation, request);
        self.start(lent, (connection, sequence), Task::Search(Box::new(search)));
    }

    /// Starts the search for aborted transactions.
    pub fn start_aborted<I: Io>(
        &mut self,
        lent: &mut Lent<'_, I>,
        (connection, sequence): (ConnId, u32),
        correlation: u32,
        request: &AbortedRequest,
    ) {
        let search = AbortedSearch::new(connection, sequence, correlation, request);
        self.start(lent, (connection, sequence), Task::Aborted(Box::new(search)));
    }

    fn start<I: Io>(
        &mut self,
        lent: &mut Lent<'_, I>,
        (connection, sequence): (ConnId, u32),
        task: Task,
    ) {
        let id = self.running.add(task);
        lent.connections.runs_as(connection, sequence, id);
        self.step(lent, id, None);
    }

    /// Nobody waits for this fetch any more. What ends for it from now on finds nothing.
    pub fn cancel(&mut self, id: u32) {
        self.remove(id, false);
    }

    /// Cancels the fetches that wait for records, because the shard stops.
    pub fn cancel_waiting(&mut self) {
        for id in self.running.waiting() {
            self.cancel(id);
        }
    }

    /// When the first fetch wants to be woken.
    pub fn next_deadline(&self) -> Micros {
        self.running.next_deadline()
    }

    /// The next fetch whose deadline has come.
    pub fn next_due(&mut self, now: Micros) -> Option<u32> {
        self.running.pop_due(now)
    }

    /// Resumes a fetch whose deadline has come, or that may try again to get buffer memory.
    pub fn wake<I: Io>(&mut self, lent: &mut Lent<'_, I>, id: u32) {
        if matches!(self.running.get(id), Some(Task::Search(search)) if search.needs_permit()) {
            return self.step(lent, id, None);
        }
        let Some(Task::Fetch(fetch)) = self.running.get(id) else { return };
        match fetch.phase {
            Phase::WaitsForRecords => fetch.restart(lent.cx.events.now()),
            Phase::WaitsForMemory => {}
            _ => return,
        }
        self.step(lent, id, None);
    }

    /// An operation of a fetch has ended.
    pub fn done<I: Io>(&mut self, lent: &mut Lent<'_, I>, id: u32, came: Came) {
        match came {
            (Op::Open { .. }, result) => {
                self.hand_over_file(lent, id, result.map(file_of));
                self.step(lent, id, None);
            }
            came => self.step(lent, id, Some(came)),
        }
    }

    /// A read from the disks has ended, for which the fetch had a share of them.
    pub fn disk_read_done<I: Io>(&mut self, lent: &mut Lent<'_, I>, id: u32, came: Came) {
        if let Op::Read { max, .. } | Op::ReadOnce { max, .. } = &came.0 {
            self.share_again(lent, *max);
        }
        self.done(lent, id, came);
    }

    /// A share of the disks is free again: it goes to whoever is next in line.
    pub fn share_again<I: Io>(&mut self, lent: &mut Lent<'_, I>, bytes: u32) {
        self.disk_reads.give_back(bytes);
        while let Some(next) = self.disk_reads.next() {
            self.step(lent, next, None);
        }
    }

    fn step<I: Io>(&mut self, lent: &mut Lent<'_, I>, id: u32, came: Option<Came>) {
        let Some(mut task) = self.running.take(id) else { return };
        let answer = match &mut task {
            Task::Fetch(fetch) => self.step_fetch(lent, id, fetch, came),
            Task::Search(search) => {
                if search.may_run(&self.search_permits, lent.cx.pool.bytes_max()) {
                    search.step(lent, id, came)
                } else {
                    self.running.wake_at(lent.cx.events.now().plus(Micros(1000)), id);
                    None
                }
            }
            Task::Aborted(search) => search.step(lent, id, came),
        };
        if let (Task::Fetch(fetch), Some(Answer::Pieces { .. })) = (&task, &answer) {
            self.commit_session(lent, fetch);
        }
        self.running.put_back(id, task);
        if let Some(answer) = answer {
            self.finish(lent.connections, id, answer);
        }
    }

    /// Gives a Kafka fetch its parts or its session. Returns the answer if it is refused.
    fn begin<I: Io>(
        &mut self,
        lent: &mut Lent<'_, I>,
        id: u32,
        fetch: &mut Fetch,
    ) -> Option<Answer> {
        fetch.phase = Phase::Locating;
        let envelope = fetch.ask.kafka.as_mut()?;
        let parts = envelope.begin(lent, &mut self.sessions, id);
        if let Some((old_id, error)) = self.sessions.take_superseded()
            && let Some(Task::Fetch(old)) = self.running.get(old_id)
            && let Some(old) = &old.ask.kafka
        {
            let answer = Answer::Frame(old.refusal(error));
            self.finish(lent.connections, old_id, answer);
        }
        match parts {
            Ok(parts) => fetch.set_parts(parts),
            Err(error) => return Some(Answer::Frame(envelope.refusal(error))),
        }
        None
    }

    /// Tells a fetch's session what its complete reply holds.
    fn commit_session<I: Io>(&mut self, lent: &mut Lent<'_, I>, fetch: &Fetch) {
        let Some(session) = fetch.session_id().map(|id| self.sessions.session(id)) else { return };
        for at in 0..fetch.parts_found() {
            session.commit(fetch.observation(at), lent.partitions, |id| self.running.is_live(id));
        }
    }

    /// `has_failed`: the task is answered with an error.
    fn remove(&mut self, id: u32, has_failed: bool) -> Option<Task> {
        let task = self.running.remove(id)?;
        if let Task::Fetch(fetch) = &task
            && let Some(envelope) = &fetch.ask.kafka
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
        lent: &mut Lent<'_, I>,
        id: u32,
        opened: Result<FileId, Errno>,
    ) {
        let partitions = &mut *lent.partitions;
        let taken = match self.running.get(id) {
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
            lent.cx.events.submit(Op::Close { file }, Label::Ignore);
        }
    }

    /// The log of a partition was replaced: lookups under way there know places of the old one
    /// only. Each ends with an error after which its client tries again. Fetches that wait for
    /// records hold no such place.
    pub fn end_lookups(&mut self, connections: &mut Connections, handle: Handle, why: &str) {
        for id in self.running.under_way_on(handle) {
            let Some(task) = self.running.get(id) else { continue };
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
