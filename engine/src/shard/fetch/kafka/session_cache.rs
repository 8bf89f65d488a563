//! The fetch sessions of a shard: their ids and epochs, and the bound on their memory.
//!
//! | Session id | Epoch | The request is                                                  |
//! |------------|-------|-----------------------------------------------------------------|
//! | any        | -1    | a full fetch without a session; it closes the one that it names |
//! | any        | 0     | the same, but it creates a session if it fits                    |
//! | known      | next  | an incremental fetch                                            |
//!
//! A session belongs to no connection, but to the principal that created it: to others it does not
//! exist. It has at most one running fetch.

use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher;

use ringlog_kafka::Code;
use ringlog_kafka::messages::FetchRequest;

use super::session::Session;
use crate::access::Principal;
use crate::io::Io;
use crate::log::View;
use crate::shard::refs::ShardRefs;
use crate::types::Micros;

/// The sessions may take one part in this many of a shard's memory.
const MEMORY_PART: usize = 16;
/// A session may be evicted after this time without a fetch. Active sessions are never evicted:
/// their clients would displace each other with one full fetch after the other.
const IDLE_MIN: Micros = Micros(10_000_000);

const NO_SESSION: i32 = 0;
const INITIAL_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;

#[derive(Debug)]
struct Entry {
    session: Session,
    owner: Option<Principal>,
    next_epoch: i32,
    uses_topic_ids: bool,
    state: State,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum State {
    Fetching {
        fetch: u32,
    },
    /// `order` is the session's key in [`SessionCache::idle`].
    Idle {
        order: u64,
    },
}

/// A fetch request that has reached the front of its connection's queue.
pub(super) struct Arrival<'a> {
    pub request: FetchRequest,
    /// The id of the fetch that answers it.
    pub fetch: u32,
    pub view: View,
    pub uses_topic_ids: bool,
    /// `None` for an unrestricted connection.
    pub owner: Option<&'a Principal>,
}

pub(super) enum Admission {
    /// The request was applied to the session with this id.
    Session(i32),
    /// The response has just the partitions of this request.
    Sessionless(FetchRequest),
    Refused(Code),
}

#[derive(Debug, Default)]
pub(crate) struct SessionCache {
    entries: HashMap<i32, Box<Entry>>,
    /// The id of each session without a running fetch and the end of its last one, oldest first.
    idle: BTreeMap<u64, (i32, Micros)>,
    /// Counts up, for the keys of `idle` and for new ids.
    sequence: u64,
    bytes: usize,
    /// A fetch whose session was closed or continued by a later request, and its error.
    superseded: Option<(u32, Code)>,
}

impl SessionCache {
    /// Creates, updates or closes the session that a request asks for. The caller then has to
    /// fail [`SessionCache::take_superseded`].
    pub(super) fn admit<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        mut arrival: Arrival<'_>,
    ) -> Admission {
        let named = self.entries.get(&arrival.request.session_id);
        if named.is_some_and(|entry| entry.owner.as_ref() != arrival.owner) {
            arrival.request.session_id = NO_SESSION;
        }
        let admission = match arrival.request.session_epoch {
            INITIAL_EPOCH | FINAL_EPOCH => self.admit_full(refs, arrival),
            _ => self.admit_incremental(refs, arrival),
        };
        refs.cx.metrics.count(|sum| {
            sum.fetch_sessions = self.entries.len() as u64;
            sum.fetch_session_bytes = self.bytes as u64;
        });
        admission
    }

    fn admit_full<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        arrival: Arrival<'_>,
    ) -> Admission {
        let Arrival { mut request, fetch, view, uses_topic_ids, owner } = arrival;
        if let Some(entry) = self.remove(request.session_id, Code::FETCH_SESSION_ID_NOT_FOUND) {
            entry.session.close(refs.partitions);
        }
        if request.session_epoch == FINAL_EPOCH
            || request.topics.iter().all(|topic| topic.partitions.is_empty())
            || !self.evict_for(refs, Session::bytes_for(&request))
        {
            return Admission::Sessionless(request);
        }
        let id = self.new_id();
        let mut session = Session::new(id, &request);
        request.forgotten_topics_data.clear();
        session.apply(request, view, refs.partitions);
        let (state, owner) = (State::Fetching { fetch }, owner.cloned());
        self.insert(id, Box::new(Entry { session, owner, next_epoch: 1, uses_topic_ids, state }))
    }

    fn admit_incremental<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        arrival: Arrival<'_>,
    ) -> Admission {
        let Arrival { request, fetch, view, uses_topic_ids, .. } = arrival;
        let id = request.session_id;
        match self.entries.get(&id) {
            None => return Admission::Refused(Code::FETCH_SESSION_ID_NOT_FOUND),
            Some(entry) if entry.next_epoch != request.session_epoch => {
                return Admission::Refused(Code::INVALID_FETCH_SESSION_EPOCH);
            }
            Some(entry) if entry.uses_topic_ids != uses_topic_ids => {
                return Admission::Refused(Code::FETCH_SESSION_TOPIC_ID_ERROR);
            }
            Some(_) => {}
        }
        let mut entry = self.remove(id, Code::INVALID_FETCH_SESSION_EPOCH).expect("it was found");
        entry.session.apply(request, view, refs.partitions);
        let is_empty = entry.session.is_empty();
        if is_empty || !self.evict_for(refs, entry.session.bytes()) {
            entry.session.close(refs.partitions);
            return if is_empty {
                Admission::Sessionless(FetchRequest::default())
            } else {
                Admission::Refused(Code::FETCH_SESSION_ID_NOT_FOUND)
            };
        }
        entry.next_epoch = entry.next_epoch.checked_add(1).unwrap_or(1);
        entry.state = State::Fetching { fetch };
        self.insert(id, entry)
    }

    /// Ids are random, so that a client from before a restart does not take over another session.
    fn new_id(&mut self) -> i32 {
        loop {
            self.sequence += 1;
            let id = self.entries.hasher().hash_one(self.sequence) as i32 & i32::MAX;
            if id != NO_SESSION && !self.entries.contains_key(&id) {
                return id;
            }
        }
    }

    fn insert(&mut self, id: i32, entry: Box<Entry>) -> Admission {
        self.bytes += entry.session.bytes();
        self.entries.insert(id, entry);
        Admission::Session(id)
    }

    /// `error` is the response to the session's running fetch, if it has one.
    fn remove(&mut self, id: i32, error: Code) -> Option<Box<Entry>> {
        let entry = self.entries.remove(&id)?;
        self.bytes -= entry.session.bytes();
        match entry.state {
            State::Fetching { fetch } => self.superseded = Some((fetch, error)),
            State::Idle { order } => _ = self.idle.remove(&order),
        }
        Some(entry)
    }

    /// Evicts idle sessions until `bytes` more fit. Returns false if that is not possible.
    fn evict_for<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, bytes: usize) -> bool {
        let (bytes_max, now) = (refs.cx.pool.bytes_max() / MEMORY_PART, refs.cx.events.now());
        while self.bytes + bytes > bytes_max {
            let oldest = self.idle.values().next().filter(|_| bytes <= bytes_max);
            let Some(&(id, _)) = oldest.filter(|(_, since)| now.since(*since) >= IDLE_MIN) else {
                refs.cx.metrics.count(|sum| sum.fetch_sessions_refused += 1);
                return false;
            };
            let entry = self.remove(id, Code::NONE).expect("an idle session is in the cache");
            entry.session.close(refs.partitions);
            refs.cx.metrics.count(|sum| sum.fetch_sessions_evicted += 1);
        }
        true
    }

    /// The fetch that the last request has displaced from its session, and the error that ends it.
    pub(crate) fn take_superseded(&mut self) -> Option<(u32, Code)> {
        self.superseded.take()
    }

    /// The session of a running fetch.
    pub(crate) fn session(&mut self, id: i32) -> &mut Session {
        &mut self.entries.get_mut(&id).expect("a fetch ends before its session").session
    }

    /// Records that a watcher has fired. Returns the session's running fetch, to be notified.
    pub(crate) fn notify(&mut self, id: i32, slot: u32) -> Option<u32> {
        let entry = self.entries.get_mut(&id)?;
        entry.session.notify(slot);
        match entry.state {
            State::Fetching { fetch } => Some(fetch),
            State::Idle { .. } => None,
        }
    }

    /// Makes a session idle when its fetch has ended. Returns it, unless that fetch was superseded.
    pub(super) fn end_fetch(&mut self, id: i32, fetch: u32, now: Micros) -> Option<&mut Session> {
        let entry =
            self.entries.get_mut(&id).filter(|one| one.state == State::Fetching { fetch })?;
        self.sequence += 1;
        self.idle.insert(self.sequence, (id, now));
        entry.state = State::Idle { order: self.sequence };
        Some(&mut entry.session)
    }
}
