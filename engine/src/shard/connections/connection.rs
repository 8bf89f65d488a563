//! One connection: its transport, its protocol, and the queue of requests between them.

use std::any::Any;
use std::collections::VecDeque;

use super::Need;
use super::decoded::DecodedBytes;
use super::encoder::Encoder;
use super::framing::NextFrame;
use super::protocol::Protocol;
use super::queue::{PendingRequest, RequestQueue, RequestState};
use super::transport::Transport;
use super::verification::VerificationState;
use crate::access::Identity;
use crate::deque::pop_front_if;
use crate::io::buffers::{Pool, Slice};
use crate::io::prefetch::{prefetch, prefetch_front};
use crate::metrics::histograms::Stage;
use crate::protocol::api::RequestHeader;
use crate::shard::cold_reads::read_ahead::ReadAheadState;
use crate::shard::config::ShardLimits;
use crate::shard::disk::AppendMeter;
use crate::shard::disk::Disk;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::response::produce::ProduceReply;
use crate::shard::response::{Encoding, Piece, Response};
use crate::types::{Handle, Micros};

/// With this many bytes of unsent responses, no more requests are read: a peer that does not read
/// must not take the memory of others.
const UNSENT_BYTES_MAX: u64 = 64 << 10;
/// Each partition of a Kafka request is an entry of the queue. With remote acks or commits in
/// place, a producer's five requests for 1,000 partitions must fit, or each would wait for a tick
/// or a commit of its own.
const SLOW_PIPELINE_FACTOR: usize = 32;

/// A produce or fetch response whose latencies are recorded once its last byte is sent.
#[derive(Copy, Clone, Debug)]
pub(super) struct TimedResponse {
    /// The response's end in the connection's output stream.
    end: u64,
    /// The stage of sending and the stage of the whole request, each with its start.
    pub stages: [(Stage, Micros); 2],
}

/// The number of a login, in the order of accepts. Unlike a [`ConnId`] it is never reused, so a
/// late verdict cannot reach another connection.
#[derive(Copy, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LoginId(pub u64);

/// How far a connection's login has come.
#[derive(Debug)]
pub(super) enum LoginState {
    Pending(LoginId),
    /// The identity comes from the listener or from a client certificate.
    Admitted(Identity),
    /// The identity is that of a stored user, and ends with that user's password.
    LoggedIn(Identity),
    /// The login has ended for this reason. The connection has no rights, and ends with its last
    /// response.
    Revoked(&'static str),
}

/// The state that a handler keeps for a blocked frame, such as its offloaded job. It is dropped
/// when the frame gets its entry in the queue, so it never applies to another frame.
pub(in crate::shard) type FrameProgress = Option<Box<dyn Any>>;

/// A connection's state in the admission of its requests.
#[derive(Debug, Default)]
pub(in crate::shard) struct AdmissionState {
    pub progress: FrameProgress,
    pub meter: AppendMeter,
    /// The blocked append has been in the backlog, and need not go there again. Small appends would
    /// otherwise refill its partition each time.
    pub has_queued: bool,
    /// The partition of the last append that was charged for cache misses.
    pub last_partition: Option<Handle>,
}

#[derive(Debug)]
pub(super) struct Connection {
    id: ConnId,
    peer: String,
    transport: Transport,
    protocol: Protocol,
    login: LoginState,
    requests: RequestQueue,
    /// The arrival of the last bytes. No receive begins while a whole request is buffered, so this
    /// is also the arrival of the request that is being handled.
    received_at: Micros,
    timed: VecDeque<TimedResponse>,
    read_ahead: ReadAheadState,
    /// A request under backpressure, which is retried before the next one is read.
    blocked_frame: Option<Slice>,
    admission: AdmissionState,
    /// No request is handled until the backlog or the offload thread resumes the connection.
    is_suspended: bool,
    /// The verification of the blocked frame's transaction.
    verification: Option<Box<VerificationState>>,
    /// Set if the last fetch has overdrawn the memory for requests: when the next one may.
    overdraft_pause: Option<Micros>,
    /// No request is read until the queue is empty.
    is_draining: bool,
    is_closing: bool,
    /// The connection is in the shard's list of those with responses to send.
    is_scheduled: bool,
    /// One of its acks has had to wait for the bucket.
    has_remote_acks: bool,
}

impl Connection {
    pub fn new(id: ConnId, peer: String, transport: Transport, protocol: Protocol) -> Connection {
        Connection {
            id,
            peer,
            transport,
            protocol,
            login: LoginState::Admitted(Identity::UNRESTRICTED),
            requests: RequestQueue::default(),
            received_at: Micros(0),
            timed: VecDeque::new(),
            read_ahead: ReadAheadState::default(),
            blocked_frame: None,
            admission: AdmissionState::default(),
            is_suspended: false,
            verification: None,
            overdraft_pause: None,
            is_draining: false,
            is_closing: false,
            is_scheduled: false,
            has_remote_acks: false,
        }
    }

    pub fn id(&self) -> ConnId {
        self.id
    }

    #[inline]
    pub fn prefetch(&self, need: Need) {
        self.requests.prefetch();
        if let Protocol::Kafka(kafka) = &self.protocol {
            prefetch(&**kafka);
        }
        if need == Need::Response {
            prefetch_front(&self.timed);
            self.transport.prefetch_output();
        }
    }

    /// The unfinished response to Kafka's Produce, if one is at the front of the queue.
    #[inline]
    pub fn produce_reply(&self) -> Option<&ProduceReply> {
        let Protocol::Kafka(_) = self.protocol else { return None };
        match self.requests.states().next()? {
            RequestState::Ready(Response::ProduceReply(reply)) => Some(reply),
            _ => None,
        }
    }

    pub fn peer(&self) -> &str {
        &self.peer
    }

    /// `None` until the connection has passed the login, and once that is revoked.
    #[inline]
    pub fn identity(&self) -> Option<&Identity> {
        match &self.login {
            LoginState::Pending(_) | LoginState::Revoked(_) => None,
            LoginState::Admitted(identity) | LoginState::LoggedIn(identity) => Some(identity),
        }
    }

    pub fn login(&self) -> &LoginState {
        &self.login
    }

    pub fn set_login(&mut self, login: LoginState) {
        self.login = login;
    }

    /// The bytes that no frame has taken yet.
    pub fn received_bytes(&mut self) -> &[u8] {
        self.transport.input_mut().window_mut().map_or(&[], |window| window.bytes())
    }

    pub fn transport(&self) -> &Transport {
        &self.transport
    }

    pub fn transport_mut(&mut self) -> &mut Transport {
        &mut self.transport
    }

    pub fn protocol(&mut self) -> &mut Protocol {
        &mut self.protocol
    }

    pub fn requests(&mut self) -> &mut RequestQueue {
        &mut self.requests
    }

    pub fn note_arrival(&mut self, at: Micros) {
        self.received_at = at;
    }

    /// Adds an entry for the request that is being handled, and returns its sequence number.
    #[inline]
    pub fn push(&mut self, header: Option<RequestHeader>, state: RequestState) -> u32 {
        (self.admission.progress, self.admission.has_queued) = (None, false);
        self.admission.meter.leave_queue();
        self.requests.push(PendingRequest { header, received: self.received_at, state })
    }

    pub fn received_at(&self) -> Micros {
        self.received_at
    }

    pub fn read_ahead(&mut self) -> &mut ReadAheadState {
        &mut self.read_ahead
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Marks the connection as closing. Returns true the first time.
    pub fn begin_close(&mut self) -> bool {
        !std::mem::replace(&mut self.is_closing, true)
    }

    /// Joins the list of connections with responses to send, unless it is there already.
    #[inline]
    pub fn schedule_in(&mut self, to_send: &mut VecDeque<ConnId>) {
        if !std::mem::replace(&mut self.is_scheduled, true) {
            to_send.push_back(self.id);
        }
    }

    pub fn unschedule(&mut self) {
        self.is_scheduled = false;
    }

    /// Returns true the first time.
    pub fn note_remote_ack(&mut self) -> bool {
        !std::mem::replace(&mut self.has_remote_acks, true)
    }

    /// Returns true if no further request may be read until one has been answered.
    #[inline]
    pub fn is_pipeline_full(&self, in_flight_max: usize, disk: &Disk) -> bool {
        let entries = self.requests.len();
        let is_slow = || self.has_remote_acks || disk.bandwidth_limited_drives() > 0;
        entries >= in_flight_max && (entries >= SLOW_PIPELINE_FACTOR * in_flight_max || !is_slow())
    }

    /// The part of the shard's memory for requests that this connection may fill. Acks that wait
    /// for a hung store must leave some to the other topics.
    #[inline]
    pub fn share_of(&self, decoded_bytes_max: usize) -> usize {
        if self.has_remote_acks { decoded_bytes_max / 2 } else { decoded_bytes_max }
    }

    pub fn overdraft_pause(&mut self) -> &mut Option<Micros> {
        &mut self.overdraft_pause
    }

    pub fn block_on(&mut self, frame: Slice) {
        self.blocked_frame = Some(frame);
        if self.awaits_verification() {
            self.admission.meter.leave_queue();
        }
    }

    pub fn admission(&mut self) -> &mut AdmissionState {
        &mut self.admission
    }

    pub fn is_suspended(&self) -> bool {
        self.is_suspended
    }

    pub fn set_suspended(&mut self, is_suspended: bool) {
        self.is_suspended = is_suspended;
    }

    /// Drops the batches of a partly staged Kafka request, and returns their number.
    pub fn abandon_staging(&mut self) -> usize {
        // A stop retries no append, so its place would only hold up the last flushes.
        self.admission.meter.leave_queue();
        // The coordinator's answer is addressed to the next entry.
        if self.awaits_verification() {
            return 0;
        }
        let Protocol::Kafka(kafka) = &mut self.protocol else { return 0 };
        let Some(staging) = kafka.take_suspended() else { return 0 };
        self.blocked_frame = None;
        staging.left.len()
    }

    pub fn is_blocked(&self) -> bool {
        self.blocked_frame.is_some()
    }

    pub fn take_blocked_frame(&mut self) -> Option<Slice> {
        if self.awaits_verification() { None } else { self.blocked_frame.take() }
    }

    pub fn verification(&mut self) -> &mut Option<Box<VerificationState>> {
        &mut self.verification
    }

    /// Returns true while the blocked frame waits for the transaction coordinator.
    pub fn awaits_verification(&self) -> bool {
        self.verification.as_ref().is_some_and(|verification| verification.is_waiting())
    }

    pub fn pause_until_drained(&mut self) {
        self.is_draining = true;
    }

    /// A paused connection still receives until bytes arrive, so that a disconnect is noticed.
    pub fn is_paused(&self) -> bool {
        self.is_draining && !self.requests.is_empty() && self.transport.input().has_bytes()
    }

    #[inline]
    pub fn next_frame(&mut self, limits: &ShardLimits) -> Result<NextFrame, String> {
        match self.transport.input_mut().window_mut() {
            Some(window) => self.protocol.next_frame(window, limits),
            None => Ok(NextFrame::Incomplete(0)),
        }
    }

    pub fn take_frame(&mut self, len: usize) -> Option<Slice> {
        self.is_draining = false;
        self.transport.input_mut().take_frame(len)
    }

    pub fn has_send_backlog(&self) -> bool {
        self.transport.unsent_bytes() + self.requests.ready_bytes() as u64 >= UNSENT_BYTES_MAX
    }

    /// Returns true if every response that is ready has been sent.
    pub fn has_sent_all(&self) -> bool {
        self.transport.unsent_bytes() == 0 && !self.requests.has_ready()
    }

    /// Returns true if requests are unanswered, and all of them are with another thread.
    pub fn awaits_only_other_threads(&self) -> bool {
        !self.requests.is_empty()
            && self.requests.states().all(|one| matches!(one, RequestState::Deferred))
    }

    /// Returns true if buffers wait here for the peer, not for the disk: unread responses, or a
    /// partial frame. A partial frame that waits for memory counts only if `is_stuck`.
    pub fn waits_for_peer(&self, is_stuck: bool) -> bool {
        use RequestState::{Deferred, Flush, ForgottenDuplicate, Produce, Translated};
        let has_partial = self.transport.input().awaits_rest()
            && !self.is_blocked()
            && !self.is_paused()
            && !self.requests.states().any(|one| {
                matches!(one, Produce { .. } | ForgottenDuplicate | Flush | Deferred | Translated)
            });
        self.transport.unsent_bytes() > 0 && !self.transport.delays_send()
            || has_partial && (self.transport.is_receiving() || is_stuck)
    }

    /// Returns true if the oldest request has waited for the disk since `before`, or if a full
    /// partition holds the next one back.
    pub fn waits_for_disk(&self, before: Micros) -> bool {
        let is_late = |oldest: &PendingRequest| {
            matches!(oldest.state, RequestState::Produce { .. }) && oldest.received < before
        };
        self.requests.oldest_unanswered().is_some_and(is_late)
            || self.is_blocked() && !self.awaits_verification()
    }

    /// Encodes the responses at the front of the queue, and passes them to the transport. Small
    /// ones are coalesced in `encoder` and leave as one slice.
    ///
    /// Returns true if a request was finished without a frame. An error is the reason to close.
    pub fn encode_ready(
        &mut self,
        encoder: &mut Encoder,
        pool: &Pool,
        now: Micros,
    ) -> Result<bool, String> {
        let mut result = Ok(false);
        if self.transport.unsent_bytes() == 0 && self.requests.has_ready() {
            self.transport.begin_wait(now);
        }
        // One large response is in flight and one waits, never more.
        while self.transport.unsent_bytes() < UNSENT_BYTES_MAX
            && let Some(PendingRequest { header, received, state }) = self.requests.pop_ready()
        {
            let RequestState::Ready(response) = state else { unreachable!("it was ready") };
            let stages = if let Response::Fetched { pieces, began, send_zc } = response {
                self.queue_encoded(encoder, pool);
                self.transport.use_send_zc(send_zc);
                pieces.into_iter().for_each(|piece| self.transport.queue(piece));
                [(Stage::Send, now), (Stage::Fetch, began)]
            } else {
                match self.protocol.encode(header, response, encoder) {
                    Encoding::Ack(at) => [(Stage::Ack, at), (Stage::Produce, received)],
                    Encoding::Frame => continue,
                    Encoding::Nothing => {
                        result = Ok(true);
                        continue;
                    }
                    Encoding::Close(why) => {
                        result = Err(why);
                        break;
                    }
                }
            };
            let end = self.transport.queued_bytes() + encoder.bytes.len() as u64;
            self.timed.push_back(TimedResponse { end, stages });
        }
        self.queue_encoded(encoder, pool);
        result
    }

    #[inline]
    fn queue_encoded(&mut self, encoder: &mut Encoder, pool: &Pool) {
        if let Some(slice) = encoder.take(pool) {
            self.transport.queue(Piece::Bytes(slice.into()));
        }
    }

    /// The next timed response whose last byte is sent.
    pub fn pop_sent(&mut self) -> Option<TimedResponse> {
        let sent_bytes = self.transport.queued_bytes() - self.transport.unsent_bytes();
        pop_front_if(&mut self.timed, |response| response.end <= sent_bytes)
    }

    /// Releases the cost of finished requests. An idle connection also frees the capacity of its
    /// queues, if that exceeds `spare_bytes_max`.
    pub fn release_memory(&mut self, totals: &mut DecodedBytes, spare_bytes_max: usize) {
        let is_idle = self.requests.is_empty();
        self.requests.release(is_idle && !self.is_blocked(), totals);
        let entries = self.requests.capacity().max(self.transport.output_capacity());
        if is_idle && entries * 2 * size_of::<PendingRequest>() > spare_bytes_max {
            self.requests.shrink_to_fit();
            self.transport.shrink_to_fit();
            self.timed.shrink_to_fit();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::send_path::SendPath;
    use crate::io::{FileId, Op};
    use crate::log::{FileRange, SharedFile};
    use crate::shard::response::FilePart;
    use crate::types::Handle;

    #[test]
    fn short_sends_resume_and_responses_are_told_apart() {
        let (pool, now) = (Pool::new(1 << 20), Micros(0));
        let socket = FileId { slot: 1, generation: 1 };
        let (transport, protocol) =
            (Transport::new(socket, now), Protocol::Native { frame_bytes_max: 100 });
        let mut conn = Connection::new(ConnId::new(3, 5), "peer".into(), transport, protocol);
        let bytes = Piece::Bytes(pool.copied(b"abcd").unwrap().into());
        let range = FileRange {
            file: SharedFile::new(socket),
            pos: 10,
            len: 6,
            first_batch_len: 6,
            at_end: true,
            segment: Default::default(),
            generation: Some(0),
            is_checked: true,
            appended_at: now,
            stop_pos: 16,
            stop_offset: 1,
        };
        let file = Piece::File(FilePart::new(range, Handle(0), now), SendPath::Sendfile);
        for (piece, began) in [(bytes, Micros(1)), (file, Micros(2))] {
            let response = Response::Fetched { pieces: vec![piece], began, send_zc: false };
            let state = RequestState::Ready(response);
            conn.requests.push(PendingRequest { header: None, received: now, state });
        }
        assert_eq!(conn.encode_ready(&mut Encoder::default(), &pool, now), Ok(false));
        let op = conn.transport.take_send(&pool).unwrap();
        assert!(matches!(op, Op::Send { more: true, .. }));
        assert!(conn.transport.take_send(&pool).is_none(), "one send at a time keeps the order");
        let op = conn.transport.sent(op, 3, now).unwrap();
        assert!(conn.pop_sent().is_none());
        assert!(conn.transport.sent(op, 1, now).is_none());
        assert_eq!(conn.pop_sent().unwrap().stages[1], (Stage::Fetch, Micros(1)));
        let op = conn.transport.take_send(&pool).unwrap();
        assert!(conn.transport.sent(op, 2, now).is_none());
        let rest = conn.transport.take_send(&pool);
        assert!(matches!(rest, Some(Op::Sendfile { pos: 12, len: 4, .. })));
        assert!(conn.pop_sent().is_none());
    }
}
