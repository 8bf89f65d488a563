//! All connections of a shard, from accept to close. Requests come in through [`receive`], and
//! answers leave in the order of their requests through [`send`].
//!
//! This part knows no partition and doesn't look into requests. It says which connection has
//! something to do, and is told the answers.

pub mod connection;

mod accept;
mod decoded;
mod receive;
mod send;
mod stalled;
mod streaming;

use std::collections::VecDeque;
use std::sync::Arc;

use ringlog_kafka::ProduceStep;

use super::ShardLimits;
use super::context::Context;
use super::fetch::read_ahead::ReadAheadState;
use super::fetch::request::FetchSpec;
use super::kafka::KafkaProtocol;
use super::kafka::cluster::Cluster;
use super::label::Label;
use super::response::Answer;
use crate::io::{FileId, Io, Op};
use crate::log::Waiter;
use crate::protocol::api::RequestHeader;
use crate::throttle::LogThrottle;
use crate::types::Micros;
use connection::{ConnId, Connection, Pending, State};
use decoded::{Cost, DecodedBytes};
use send::Encoded;
use stalled::Shortage;

/// The protocol that a connection speaks. It is known from the listener that accepted it.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Listener {
    Native,
    Kafka,
}

impl Listener {
    pub const ALL: [Listener; 2] = [Listener::Native, Listener::Kafka];
}

pub struct Connections {
    slots: Vec<Option<Connection>>,
    /// By slot: how many connections have been in it.
    generations: Vec<u32>,
    free: Vec<usize>,
    slots_max: usize,
    limits: ShardLimits,
    decoded: DecodedBytes,
    /// The sum of [`Connection::ready_bytes`].
    ready_bytes: usize,
    listener: FileId,
    /// The listener for Kafka's clients, and the brokers that they are told of.
    kafka: Option<(FileId, Arc<Cluster>)>,
    /// Connections are taken and read. Not before the partitions are open, nor during a stop.
    is_serving: bool,
    /// Connections with unread bytes, a waiting frame or a receive to start.
    to_read: VecDeque<ConnId>,
    /// Connections that wait for room: in the buffer memory, or in a partition. They try again in
    /// the next turn, which comes when something has ended, or soon.
    blocked: Vec<ConnId>,
    /// The connection that may go past the bound on buffer memory until its frame is whole.
    past_bound: Option<ConnId>,
    /// Connections with answers to send, each once.
    to_answer: VecDeque<ConnId>,
    /// Small answers of a connection that leave together.
    encoded: Encoded,
    /// Fetches whose connection has ended.
    abandoned: Vec<u32>,
    shortage: Shortage,
    /// When silent connections may be looked for again.
    next_search: Micros,
    /// Each of these lines is logged only now and then, so that nobody can fill the log by
    /// connecting.
    log_refused_frame: LogThrottle,
    log_too_many: LogThrottle,
    log_failed_accept: LogThrottle,
}

/// A fetch whose turn on its connection has come.
pub struct NextFetch {
    pub sequence: u32,
    pub correlation: u32,
    pub spec: Box<FetchSpec>,
}

impl Connections {
    pub fn new(listener: FileId, slots_max: usize, frame_bytes_max: u32) -> Connections {
        Connections {
            slots: Vec::new(),
            generations: Vec::new(),
            free: Vec::new(),
            slots_max,
            limits: ShardLimits::unbounded(frame_bytes_max),
            decoded: DecodedBytes::default(),
            ready_bytes: 0,
            listener,
            kafka: None,
            is_serving: false,
            to_read: VecDeque::new(),
            blocked: Vec::new(),
            past_bound: None,
            to_answer: VecDeque::new(),
            encoded: Encoded::default(),
            abandoned: Vec::new(),
            shortage: Shortage::default(),
            next_search: Micros(0),
            log_refused_frame: LogThrottle::default(),
            log_too_many: LogThrottle::default(),
            log_failed_accept: LogThrottle::default(),
        }
    }

    pub fn set_limits(&mut self, limits: ShardLimits) {
        self.limits = limits;
    }

    pub fn limits(&self) -> &ShardLimits {
        &self.limits
    }

    pub fn open(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// `None` once the connection is gone: what ends late for it finds nothing.
    fn get(&mut self, id: ConnId) -> Option<&mut Connection> {
        find(&mut self.slots, id)
    }

    /// Something can be read or sent in a turn that comes at once.
    pub fn has_work(&self) -> bool {
        !self.to_read.is_empty() || !self.to_answer.is_empty()
    }

    /// Puts a request in its connection's line. Gives the number by which it is answered.
    pub fn expect(&mut self, id: ConnId, header: &RequestHeader, now: Micros, state: State) -> u32 {
        let (api, correlation) = (header.api, header.correlation);
        let pending = Pending { api, correlation, received: now, state };
        self.get(id).map_or(0, |connection| connection.push(pending))
    }

    /// The name by which a log's ack finds the next request of this connection.
    pub fn next_waiter(&mut self, id: ConnId) -> Waiter {
        let sequence = self.get(id).map_or(0, |connection| connection.next_sequence());
        Waiter(id.waiter(sequence).0)
    }

    /// Finds the request with this number, which a log or the control thread gives back with its
    /// answer. `None` if the connection is gone.
    pub fn pending(&mut self, id: ConnId, sequence: u32) -> Option<&Pending> {
        self.get(id)?.pending_mut(sequence).map(|request| &*request)
    }

    /// Answers a request. The answer leaves when all before it have left.
    pub fn answer(&mut self, id: ConnId, sequence: u32, answer: Answer) {
        if let Some(connection) = self.get(id) {
            let before = connection.ready_bytes();
            connection.answer(sequence, answer);
            self.ready_bytes += connection.ready_bytes() - before;
            self.wants_to_answer(id);
        }
    }

    /// Puts a request in its connection's line, together with its answer.
    pub fn answer_new(&mut self, id: ConnId, header: &RequestHeader, now: Micros, answer: Answer) {
        let sequence = self.expect(id, header, now, State::Control);
        self.answer(id, sequence, answer);
    }

    /// Puts a connection in the line of those that have answers to send, if it is not there yet.
    fn wants_to_answer(&mut self, id: ConnId) {
        if let Some(connection) = self.get(id)
            && !std::mem::replace(&mut connection.is_in_line, true)
        {
            self.to_answer.push_back(id);
        }
    }

    /// The first unanswered request of a connection, if it is a fetch that waits for its turn.
    pub fn take_next_fetch(&mut self, id: ConnId) -> Option<NextFetch> {
        let connection = self.get(id).filter(|connection| !connection.closing)?;
        let sequence = connection.front_sequence();
        let request = connection.pending_mut(sequence)?;
        match std::mem::replace(&mut request.state, State::Control) {
            State::FetchQueued(spec) => {
                Some(NextFetch { sequence, correlation: request.correlation, spec })
            }
            other => {
                request.state = other;
                None
            }
        }
    }

    /// A request is worked on as this fetch, which ends with its connection.
    pub fn runs_as(&mut self, id: ConnId, sequence: u32, fetch: u32) {
        if let Some(request) = self.get(id).and_then(|one| one.pending_mut(sequence)) {
            request.state = State::Fetch(fetch);
        }
    }

    /// A fetch whose connection has ended: nobody waits for it any more.
    pub fn next_abandoned(&mut self) -> Option<u32> {
        self.abandoned.pop()
    }

    /// The state of a Kafka client's connection; `None` for all others.
    pub fn kafka(&mut self, id: ConnId) -> Option<&mut KafkaProtocol> {
        self.get(id)?.kafka.as_deref_mut()
    }

    /// The fields of the batch that [`Connections::next_request`] has just returned, if that is
    /// one part of a large Produce request and not a whole frame.
    pub fn take_produce_step(&mut self, id: ConnId) -> Option<ProduceStep> {
        let streamed = &mut self.get(id)?.streamed;
        let step = streamed.as_mut()?.take_step()?;
        if step.is_last() {
            *streamed = None;
        }
        Some(step)
    }

    /// Counts the memory of a Kafka request with this many batches, whose entries are added next.
    pub fn charge_appends(&mut self, id: ConnId, batches: usize) {
        if let Some(connection) = find(&mut self.slots, id) {
            self.decoded.charge(connection, Cost::Write(batches * ShardLimits::ITEM_BYTES));
        }
    }

    /// The next request of this connection is taken only when all before it are answered.
    pub fn pause_until_answered(&mut self, id: ConnId) {
        if let Some(connection) = self.get(id) {
            connection.is_paused = true;
        }
    }

    /// The address and port of the peer.
    pub fn peer(&mut self, id: ConnId) -> String {
        self.get(id).map(|connection| connection.peer.clone()).unwrap_or_default()
    }

    /// True if the peer is on this machine.
    pub fn is_near(&mut self, id: ConnId) -> bool {
        self.get(id).is_none_or(|connection| connection.is_near)
    }

    /// Notes of fetches about the reader behind a connection.
    pub fn reader(&mut self, id: ConnId) -> Option<&mut ReadAheadState> {
        self.get(id).map(|connection| &mut connection.reader)
    }

    /// Ends a connection: nothing more is read, and what the kernel still holds is waited for.
    pub fn close<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let Some(connection) = find(&mut self.slots, id) else { return };
        connection.closing = true;
        let (socket, is_told) = (connection.socket, connection.shutdown_sent);
        connection.shutdown_sent = true;
        self.abandoned.extend(connection.fetches());
        if connection.is_idle() {
            self.remove(id);
            cx.events.submit(Op::Close { file: socket }, Label::Ignore);
        } else if !is_told {
            cx.events.submit(Op::Shutdown { socket }, Label::Ignore);
        }
    }

    fn remove(&mut self, id: ConnId) {
        if self.past_bound == Some(id) {
            self.past_bound = None;
        }
        let slot = id.slot as usize;
        if let Some(connection) = self.slots[slot].take() {
            self.decoded.release_all(&connection);
            self.ready_bytes -= connection.ready_bytes();
        }
        self.generations[slot] = self.generations[slot].wrapping_add(1);
        self.free.push(slot);
    }

    /// The server stops: no new connections and requests.
    pub fn stop(&mut self) {
        self.is_serving = false;
    }

    /// Closes the connections that have all their answers, or all of them when it is `late`. True:
    /// none is open any more.
    pub fn close_answered<I: Io>(&mut self, cx: &mut Context<'_, I>, late: bool) -> bool {
        let has_all = |one: &&Connection| late || one.closing || one.has_sent_all();
        let ids: Vec<_> = self.slots.iter().flatten().filter(has_all).map(|one| one.id).collect();
        for id in ids {
            self.close(cx, id);
        }
        self.open() == 0
    }
}

fn find(slots: &mut [Option<Connection>], id: ConnId) -> Option<&mut Connection> {
    slots.get_mut(id.slot as usize)?.as_mut().filter(|one| one.id == id)
}
