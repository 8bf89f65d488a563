//! Consumer groups, by Kafka's classic protocol. One thread looks after all of them. It starts with
//! the first request about a group, so a server without groups does not have it.
//!
//! The thread works in rounds: it takes the requests that wait, appends the records that they
//! caused, and sends the responses when those are on the disk. So no client ever learns of an
//! offset that a power cut could take.
//!
//! | File             | Its part                                                      |
//! |------------------|---------------------------------------------------------------|
//! | `coordinator.rs` | all groups, their deadlines, and the bound on their memory    |
//! | `members.rs`     | the members of one group, and its rebalances                  |
//! | `member.rs`      | one of them, with its requests that wait                      |
//! | `offsets.rs`     | the committed offsets of one group                            |
//! | `store.rs`       | reads and writes the topic in which all of this is kept       |
//!
//! Only `store.rs` and this file do I/O or read a clock.

mod coordinator;
mod member;
mod members;
mod offsets;
mod store;

use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ringlog_kafka::Response;
use ringlog_kafka::stored::{OFFSETS_TOPIC, Stored};

use super::config::KafkaConfig;
use crate::errors::ErrorCode;
use crate::shard::catalogue::Catalogue;
use crate::shard::kafka::{Call, Caller};
use crate::shard::mailbox::{MAILBOX_MESSAGES_MAX, ShardBox};
use crate::types::WallMs;
use coordinator::Coordinator;
use store::Store;

/// After the topic has failed, requests are refused for this long before it is read again.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// A round takes no further requests when it has this many records to append.
const ROUND_RECORDS: usize = 4096;

/// The time of a round, and what its requests have caused.
struct Round {
    now: WallMs,
    records: Vec<Stored>,
    responses: Vec<(Caller, Response)>,
}

impl Round {
    fn at(now: WallMs) -> Round {
        Round { now, records: Vec::new(), responses: Vec::new() }
    }

    fn respond(&mut self, caller: Caller, response: impl Into<Response>) {
        self.responses.push((caller, response.into()));
    }
}

/// The newest list of topics. It is not sent as mail: the control thread must never wait for this
/// thread, which may itself be waiting for its topic to be created.
#[derive(Clone)]
struct Topics(Arc<Mutex<Arc<Catalogue>>>);

impl Topics {
    fn now(&self) -> Arc<Catalogue> {
        Arc::clone(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The control thread's end of the thread. That ends when nobody has its mailbox any more.
pub struct Groups {
    mailbox: SyncSender<Box<Call>>,
    topics: Topics,
}

impl Groups {
    /// `addresses` are those at which the shards serve the own protocol.
    pub fn start(
        catalogue: Arc<Catalogue>,
        (shards, addresses): (Vec<ShardBox>, Vec<SocketAddr>),
        config: KafkaConfig,
    ) -> std::io::Result<Groups> {
        let (mailbox, calls) = sync_channel(MAILBOX_MESSAGES_MAX);
        let topics = Topics(Arc::new(Mutex::new(catalogue)));
        let groups = Groups { mailbox, topics: topics.clone() };
        std::thread::Builder::new().name("groups".into()).spawn(move || {
            let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let started = (Instant::now(), wall);
            Worker { calls, shards, addresses, topics, config, started }.run();
        })?;
        Ok(groups)
    }

    pub fn mailbox(&self) -> &SyncSender<Box<Call>> {
        &self.mailbox
    }

    pub fn topics_changed(&self, catalogue: &Arc<Catalogue>) {
        *self.topics.0.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(catalogue);
    }
}

struct Worker {
    calls: Receiver<Box<Call>>,
    shards: Vec<ShardBox>,
    addresses: Vec<SocketAddr>,
    topics: Topics,
    config: KafkaConfig,
    /// One moment by both clocks.
    started: (Instant, Duration),
}

impl Worker {
    /// The wall time, counted on by the monotonic clock: setting the clock must expel no member.
    fn now(&self) -> WallMs {
        (self.started.1 + self.started.0.elapsed()).as_millis() as WallMs
    }

    /// After a failure nobody knows what the topic has. So all groups are forgotten and read from
    /// it again, as after a restart.
    fn run(&self) {
        let mut last_told = String::new();
        while let Ok(first) = self.calls.recv() {
            let Err((why, unanswered)) = self.serve(first) else { return };
            let why = format!("consumer groups are not served: topic {OFFSETS_TOPIC}: {why}");
            if why != last_told {
                tracing::error!("{why}");
            }
            let fail =
                |caller: Caller| caller.fail(&self.shards, ErrorCode::KafkaStorageError, &why);
            unanswered.into_iter().for_each(fail);
            let until = Instant::now() + RETRY_AFTER;
            while let Some(left) = until.checked_duration_since(Instant::now())
                && let Ok(call) = self.calls.recv_timeout(left)
            {
                fail(call.caller);
            }
            last_told = why;
        }
    }

    /// Reads the groups and serves them until the server ends. An error comes with all who still
    /// wait for a response.
    fn serve(&self, first: Box<Call>) -> Result<(), (String, Vec<Caller>)> {
        let mut groups = Coordinator::new(&self.config);
        let mut store = Store::new(&self.addresses, self.topics.clone());
        store.read(&mut |record| groups.replay(record)).map_err(|why| (why, vec![first.caller]))?;
        groups.resume(self.now());
        let mut next = Some(first);
        loop {
            let mut round = Round::at(self.now());
            for call in next.into_iter().chain(self.calls.try_iter()).take(MAILBOX_MESSAGES_MAX) {
                groups.take(*call, self.topics.now(), &mut round);
                if round.records.len() >= ROUND_RECORDS {
                    break;
                }
            }
            // This comes second, so that heartbeats count which have waited for a slow flush.
            groups.expire(&mut round);
            if let Err(why) = store.append(round.records, round.now) {
                let callers = round.responses.iter().map(|(caller, _)| *caller);
                return Err((why, callers.chain(groups.waiting()).collect()));
            }
            for (caller, response) in round.responses {
                caller.respond(&self.shards, &response);
            }
            let wait_ms = (groups.next_deadline() - self.now()).max(0) as u64;
            next = match self.calls.recv_timeout(Duration::from_millis(wait_ms)) {
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                received => received.ok(),
            };
        }
    }
}
