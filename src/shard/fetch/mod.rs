//! Fetches: finding the records, waiting for more of them, and putting the reply together.
//!
//! | File              | Its part                                                             |
//! |-------------------|----------------------------------------------------------------------|
//! | `request.rs`      | one fetch: what it asks for, what was found, how far it has come     |
//! | `locate.rs`       | finds the records in the logs, or waits for more of them             |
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

use super::FetchConfig;
use super::answer::Answer;
use super::connections::connection::ConnId;
use super::connections::{Connections, NextFetch};
use super::context::Lent;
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
    send_path: SendPathChooser,
    disk_reads: DiskReadBudget,
    /// The head of one partition's part of a reply. The memory is used again.
    head: Vec<u8>,
}

impl Fetches {
    pub fn new(config: &FetchConfig, shard: ShardId) -> Fetches {
        Fetches {
            running: Running::default(),
            send_path: SendPathChooser::new(config, shard),
            disk_reads: DiskReadBudget::default(),
            head: Vec::new(),
        }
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
        self.running.remove(id);
    }

    /// When the first fetch wants to be woken.
    pub fn next_deadline(&self) -> Micros {
        self.running.next_deadline()
    }

    /// The next fetch whose deadline has come.
    pub fn next_due(&mut self, now: Micros) -> Option<u32> {
        self.running.pop_due(now)
    }

    /// There are new records or there is memory, or the deadline has come: a fetch that waits looks
    /// again.
    pub fn wake<I: Io>(&mut self, lent: &mut Lent<'_, I>, id: u32) {
        let Some(Task::Fetch(fetch)) = self.running.get(id) else { return };
        match fetch.phase {
            Phase::WaitsForRecords => fetch.restart(lent.cx.events.now()),
            Phase::WaitsForMemory => {}
            Phase::Locating | Phase::Reading { .. } | Phase::WaitsForDisk { .. } => return,
        }
        self.step(lent, id, None);
    }

    /// Resumes the fetches that wait on partitions which have changed, and empties the list.
    pub fn notify<I: Io>(&mut self, lent: &mut Lent<'_, I>, woken: &mut Vec<u32>) {
        woken.sort_unstable();
        woken.dedup();
        for id in woken.drain(..) {
            self.wake(lent, id);
        }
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
            Task::Search(search) => search.step(lent, id, came),
            Task::Aborted(search) => search.step(lent, id, came),
        };
        self.running.put_back(id, task);
        if let Some(answer) = answer {
            self.finish(lent.connections, id, answer);
        }
    }

    fn finish(&mut self, connections: &mut Connections, id: u32, answer: Answer) {
        let Some(task) = self.running.remove(id) else { return };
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
            Some(Task::Fetch(fetch)) => fetch.next_part().and_then(|(part, ..)| {
                partitions.with(part.handle, |open| fetch.opened(open.log(), opened))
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
