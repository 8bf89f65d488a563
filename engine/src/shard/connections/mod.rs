//! All connections of a shard, from accept to close.
//!
//! ```text
//! socket -> transport -> protocol (framing)  -> receive -> the request's handler
//! socket <- transport <- protocol (encoding) <- send    <- queue, in request order
//! ```
//!
//! This part knows no partition and no request body. It says which connections have work, and is
//! given their responses. The exception is `login/`, which answers a connection's requests until it
//! has an identity.

pub(super) mod kafka;
pub(super) mod queue;
pub(super) mod queued_fetch;
pub(super) mod receive_buffer;
pub(super) mod refill;
pub(super) mod transport;
pub(super) mod verification;

mod accept;
mod connection;
mod decoded;
mod encoder;
mod framing;
mod handshake;
mod login;
mod protocol;
mod receive;
mod send;
mod stalled;
mod streaming;
mod tls;

use std::collections::VecDeque;
use std::sync::Arc;

use super::cold_reads::read_ahead::ReadAheadState;
use super::config::ShardLimits;
use super::context::Context;
use super::event_loop::ids::{ConnId, RequestId};
use super::event_loop::label::Label;
use super::response::produce::{ProduceReply, SpareReplies};
use super::response::{Response, refusals};
use crate::access::Identity;
use crate::io::op::Waker;
use crate::io::prefetch::prefetch;
use crate::io::{FileId, Io, Op};
use crate::log::{AppendError, Waiter};
use crate::messages::login::ShardSecurity;
use crate::metadata::cluster::Cluster;
use crate::protocol::api::RequestHeader;
use crate::request_error::RequestError;
use crate::throttle::LogThrottle;
use crate::types::Micros;
pub(super) use connection::AdmissionState;
use connection::Connection;
use decoded::{Cost, DecodedBytes};
use encoder::Encoder;
use handshake::Handshakes;
use kafka::KafkaProtocol;
use login::PendingLogins;
use protocol::Protocol;
use queue::RequestState;
use queued_fetch::QueuedFetch;
use stalled::Shortage;
use transport::Transport;

/// Sent replies are kept for reuse up to one part in this many of the memory for requests.
const SPARE_REPLIES_PART: usize = 4;
/// Prefetching begins at this many connections, because the state of fewer stays in the caches.
const PREFETCH_CONNECTIONS_MIN: usize = 64;

/// Tells [`Connections::prefetch`] which queues to load: a response also uses those of the output,
/// which would only crowd the cache for a request.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Need {
    Request,
    Response,
}

pub(super) struct Connections {
    slots: Vec<Option<Connection>>,
    generations: Vec<u32>,
    free: Vec<usize>,
    slots_max: usize,
    limits: ShardLimits,
    decoded: DecodedBytes,
    /// The sum of [`Response::heap_bytes`] over all queued responses.
    ready_bytes: usize,
    listener: FileId,
    /// The Kafka listeners, each with the brokers that it advertises.
    kafka: Vec<(FileId, Arc<Cluster>)>,
    /// `None` without TLS.
    handshakes: Option<Handshakes>,
    /// `None` on a server without TLS and logins.
    logins: Option<Box<PendingLogins>>,
    /// False until the partitions are open, and again during a shutdown.
    is_serving: bool,
    /// Connections with unread bytes, a blocked frame, or a receive to submit.
    to_read: VecDeque<ConnId>,
    /// Connections under backpressure from the pool or a partition. They retry in each iteration.
    blocked: Vec<ConnId>,
    /// Connections whose request does not fit another thread's mailbox.
    awaiting_mailbox: Vec<ConnId>,
    /// The connection that may exceed the pool's limit until its frame is complete.
    past_bound: Option<ConnId>,
    /// Connections with responses to send, without duplicates.
    to_send: VecDeque<ConnId>,
    /// The lease has run out, so those connections stay in the queue, and no request is read.
    withholds_responses: bool,
    encoder: Encoder,
    /// The tasks of closed connections.
    abandoned: Vec<u32>,
    shortage: Shortage,
    next_eviction: Micros,
    /// These warnings are rate-limited, so that clients cannot flood the log.
    log_refused_frame: LogThrottle,
    log_too_many: LogThrottle,
    log_failed_accept: LogThrottle,
}

/// The listening sockets of a shard, which belong to its engine.
pub struct ShardListeners {
    pub native: FileId,
    /// Each has the brokers as its clients see them.
    pub kafka: Vec<(FileId, Cluster)>,
    /// `None` without TLS and logins.
    pub security: Option<ShardSecurity>,
}

impl Connections {
    pub fn new(
        listeners: ShardListeners,
        slots_max: usize,
        limits: ShardLimits,
        waker: &Waker,
    ) -> Connections {
        let ShardListeners { native, kafka, security } = listeners;
        let mut encoder = Encoder::default();
        encoder.replies.set_bytes_max(limits.decoded_bytes_max / SPARE_REPLIES_PART);
        Connections {
            slots: Vec::new(),
            generations: Vec::new(),
            free: Vec::new(),
            slots_max,
            limits,
            decoded: DecodedBytes::default(),
            ready_bytes: 0,
            listener: native,
            kafka: kafka.into_iter().map(|(file, cluster)| (file, Arc::new(cluster))).collect(),
            handshakes: security.as_ref().and_then(|it| Handshakes::new(it, waker)),
            logins: security.map(|it| Box::new(PendingLogins::new(&it, waker))),
            is_serving: false,
            to_read: VecDeque::new(),
            blocked: Vec::new(),
            awaiting_mailbox: Vec::new(),
            past_bound: None,
            to_send: VecDeque::new(),
            withholds_responses: false,
            encoder,
            abandoned: Vec::new(),
            shortage: Shortage::default(),
            next_eviction: Micros(0),
            log_refused_frame: LogThrottle::default(),
            log_too_many: LogThrottle::default(),
            log_failed_accept: LogThrottle::default(),
        }
    }

    pub fn limits(&self) -> &ShardLimits {
        &self.limits
    }

    pub fn open(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Returns `None` once the connection is gone, so late completions and responses are dropped.
    fn get(&mut self, id: ConnId) -> Option<&mut Connection> {
        find(&mut self.slots, id)
    }

    /// Prefetches the state of connections that are about to get a request or a response. Each pass
    /// follows the pointers that the one before it has loaded.
    #[inline]
    pub fn prefetch(&self, ids: impl Iterator<Item = ConnId> + Clone, need: Need) {
        if self.slots.len() < PREFETCH_CONNECTIONS_MIN {
            return;
        }
        let slots = ids.filter_map(|id| self.slots.get(id.slot as usize));
        slots.clone().for_each(|slot| prefetch(slot));
        let connections = slots.flatten();
        connections.clone().for_each(|connection| connection.prefetch(need));
        if need == Need::Response {
            let replies = connections.filter_map(Connection::produce_reply);
            replies.clone().for_each(|reply| prefetch(reply));
            replies.for_each(ProduceReply::prefetch_lists);
        }
    }

    pub fn has_work(&self) -> bool {
        !self.to_read.is_empty() || self.to_send() > 0
    }

    /// Adds an entry to a connection's request queue.
    pub fn push(
        &mut self,
        conn: ConnId,
        header: Option<RequestHeader>,
        state: RequestState,
    ) -> RequestId {
        RequestId { conn, sequence: self.get(conn).map_or(0, |one| one.push(header, state)) }
    }

    /// The arrival of the request that is being handled.
    pub fn received_at(&mut self, conn: ConnId) -> Option<Micros> {
        self.get(conn).map(|one| one.received_at())
    }

    /// The waiter for the entry that is pushed next.
    pub fn next_waiter(&mut self, conn: ConnId) -> Waiter {
        let sequence = self.get(conn).map_or(0, |one| one.requests().next_sequence());
        RequestId { conn, sequence }.to_waiter()
    }

    #[inline]
    pub fn admission(&mut self, conn: ConnId) -> Option<&mut AdmissionState> {
        self.get(conn).map(Connection::admission)
    }

    pub fn state_mut(&mut self, request: RequestId) -> Option<&mut RequestState> {
        self.get(request.conn)?.requests().state_mut(request.sequence)
    }

    /// Finishes a request. Its response is sent after those of all earlier requests.
    pub fn respond(&mut self, request: RequestId, response: Response) {
        let Some(connection) = find(&mut self.slots, request.conn) else { return };
        self.ready_bytes += connection.requests().respond(request.sequence, response);
        connection.schedule_in(&mut self.to_send);
    }

    /// Has the entries that were pushed with their response encoded in this iteration.
    pub fn schedule_send(&mut self, id: ConnId) {
        if let Some(connection) = find(&mut self.slots, id) {
            connection.schedule_in(&mut self.to_send);
        }
    }

    pub fn spare_replies(&mut self) -> &mut SpareReplies {
        &mut self.encoder.replies
    }

    /// Fails a whole request, or closes its connection if the protocol cannot say that.
    pub fn fail<I: Io>(&mut self, cx: &mut Context<'_, I>, id: RequestId, error: RequestError) {
        if self.get(id.conn).is_some_and(|one| one.protocol().has_error_frame()) {
            self.respond(id, error.into());
        } else if self.state_mut(id).is_some() {
            self.close_because(cx, id.conn, &error.message);
        }
    }

    /// Takes the fetch that has reached the front of a connection's queue.
    pub fn take_queued_fetch(&mut self, conn: ConnId) -> Option<(RequestId, Box<QueuedFetch>)> {
        let connection = self.get(conn).filter(|one| !one.is_closing())?;
        let (sequence, fetch) = connection.requests().take_queued_fetch()?;
        Some((RequestId { conn, sequence }, fetch))
    }

    /// The next task whose connection has closed.
    pub fn next_abandoned(&mut self) -> Option<u32> {
        self.abandoned.pop()
    }

    /// The protocol state of a connection, if it speaks Kafka's.
    pub fn kafka(&mut self, id: ConnId) -> Option<&mut KafkaProtocol> {
        match self.get(id)?.protocol() {
            Protocol::Kafka(kafka) => Some(kafka),
            Protocol::Native { .. } => None,
        }
    }

    /// Charges the memory of a request with this many batches, whose entries are pushed next.
    pub fn charge_appends(&mut self, id: ConnId, batches: usize) {
        if let Some(connection) = find(&mut self.slots, id) {
            let cost = Cost::Write(batches * ShardLimits::ITEM_BYTES);
            connection.requests().charge(cost, &mut self.decoded);
        }
    }

    /// Returns true if the fetch that is being handled must not wait for records.
    pub fn is_fetch_overdraft(&mut self, id: ConnId) -> bool {
        self.get(id).is_some_and(|connection| connection.overdraft_pause().is_some())
    }

    /// Lets a connection whose fetch has got records overdraw again at once.
    pub fn end_overdraft_pause(&mut self, id: ConnId) {
        self.get(id).into_iter().for_each(|connection| *connection.overdraft_pause() = None);
    }

    /// Gives a connection the limits for acks that wait for the bucket.
    pub fn note_remote_ack(&mut self, id: ConnId) {
        if self.get(id).is_some_and(Connection::note_remote_ack) {
            self.to_read.push_back(id);
        }
    }

    /// Reads no further request from a connection until all earlier ones are finished.
    pub fn pause_until_drained(&mut self, id: ConnId) {
        self.get(id).into_iter().for_each(Connection::pause_until_drained);
    }

    /// The address and port of the peer.
    pub fn peer(&mut self, id: ConnId) -> String {
        self.get(id).map(|connection| connection.peer().to_owned()).unwrap_or_default()
    }

    /// The peer's identity, or `None` if the connection is gone or has not logged in yet.
    #[inline]
    pub fn identity(&self, id: ConnId) -> Option<&Identity> {
        self.slots.get(id.slot as usize)?.as_ref().filter(|one| one.id() == id)?.identity()
    }

    pub fn transport(&mut self, id: ConnId) -> Option<&Transport> {
        self.get(id).map(|connection| connection.transport())
    }

    pub fn read_ahead(&mut self, id: ConnId) -> Option<&mut ReadAheadState> {
        self.get(id).map(Connection::read_ahead)
    }

    /// Closes a connection. Its slot is freed once its operations in flight have completed.
    pub fn close<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        self.forget_login(id);
        let Some(connection) = find(&mut self.slots, id) else { return };
        let (socket, is_first) = (connection.transport().socket(), connection.begin_close());
        self.abandoned.extend(connection.requests().states().filter_map(|state| match state {
            RequestState::Task(task) => Some(*task),
            _ => None,
        }));
        if is_first && let Some(alert) = connection.transport_mut().take_last_alert() {
            cx.events.io().send_before_close(socket, &alert);
        }
        if connection.transport().is_idle() {
            self.remove(id);
            cx.events.submit(Op::Close { file: socket }, Label::Ignore);
        } else if is_first {
            cx.events.submit(Op::Shutdown { socket }, Label::Ignore);
        }
    }

    fn remove(&mut self, id: ConnId) {
        self.past_bound.take_if(|holder| *holder == id);
        let slot = id.slot as usize;
        if let Some(mut connection) = self.slots[slot].take() {
            connection.requests().release(true, &mut self.decoded);
            self.ready_bytes -= connection.requests().ready_bytes();
        }
        self.generations[slot] = self.generations[slot].wrapping_add(1);
        self.free.push(slot);
    }

    /// Stops accepting connections and reading requests. The rest of a partly staged request is
    /// refused, because without a response its producer would send the staged batches again.
    pub fn stop(&mut self) {
        self.is_serving = false;
        for slot in 0..self.slots.len() {
            let Some(connection) = &mut self.slots[slot] else { continue };
            let id = connection.id();
            for _ in 0..connection.abandon_staging() {
                let request = self.push(id, None, RequestState::Deferred);
                self.respond(request, refusals::error(&AppendError::Closing).into());
            }
        }
    }

    /// Closes the connections that have sent their responses, or all of them with `force`. Returns
    /// true if none is left.
    pub fn close_finished<I: Io>(&mut self, cx: &mut Context<'_, I>, force: bool) -> bool {
        let is_done = |one: &&Connection| force || one.is_closing() || one.has_sent_all();
        let ids: Vec<_> = self.slots.iter().flatten().filter(is_done).map(Connection::id).collect();
        for id in ids {
            self.close(cx, id);
        }
        self.open() == 0
    }
}

fn find(slots: &mut [Option<Connection>], id: ConnId) -> Option<&mut Connection> {
    slots.get_mut(id.slot as usize)?.as_mut().filter(|one| one.id() == id)
}
