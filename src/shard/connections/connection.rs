//! One connection: the window that it receives into, its requests in order, and its answers on
//! their way out.
//!
//! It gives its receives and sends out as operations and takes their results, but never talks to
//! the engine itself. It keeps the order of responses, and resumes a send that was short.

use std::collections::VecDeque;

use super::decoded::Costs;
use super::streaming::StreamedRequest;
use crate::io::buffers::{CLASS_BYTES, Group, Pool, Slice, Window};
use crate::io::{FileId, Op};
use crate::log::HeldFile;
use crate::shard::fetch::read_ahead::ReadAheadState;
use crate::shard::fetch::request::FetchSpec;
use crate::shard::kafka::KafkaProtocol;
use crate::shard::mailbox::Waiter;
use crate::shard::response::{Answer, Piece};
use crate::types::{Micros, WallMs};

/// Smallest and largest buffer that a connection receives into. Its size follows the traffic. Even
/// the largest fits the core's own cache, where its bytes still are when they are checked and
/// written.
pub const CHUNK_BYTES_MIN: usize = CLASS_BYTES[0];
const CHUNK_BYTES_MAX: usize = CLASS_BYTES[3];
/// Large frames leave this much of the pool to fetch replies, or a quarter if that is less.
const REPLY_RESERVE_BYTES: usize = CLASS_BYTES[6];
/// A frame up to this size may use that reserve, so that it does not queue behind large ones.
const SMALL_FRAME_BYTES_MAX: usize = CLASS_BYTES[2];
/// While the pool is more than half full, a window that its peer has filled grows to this at once.
const SCARCE_STEP_BYTES: usize = CLASS_BYTES[4];
/// A send carries at most this many slices.
const SEND_SLICES_MAX: usize = 64;
/// Bytes of answers that may wait for a peer to read them. Past that its next request has to wait:
/// a peer that asks and doesn't read must not take the memory of others.
const OWED_BYTES_MAX: u64 = 64 << 10;
/// Shorter sends are copied even where a send without a copy was chosen: that takes two
/// completions, which cost more than the copy.
const SEND_ZC_BYTES_MIN: usize = 16 << 10;
/// The buffer shrinks after this many receives in a row that used less than an eighth of it.
const SMALL_RECEIVES: u8 = 16;

const SLOT_BITS: u32 = 20;
const GENERATION_BITS: u32 = 12;

/// Identifies a connection. The generation tells it from earlier ones in the same slot, whose
/// operations may still end.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConnId {
    pub slot: u32,
    pub generation: u32,
}

impl ConnId {
    pub fn new(slot: usize, generation: u32) -> ConnId {
        assert!(slot < 1 << SLOT_BITS, "connection slot {slot} beyond its bits");
        ConnId { slot: slot as u32, generation: generation & ((1 << GENERATION_BITS) - 1) }
    }

    pub fn waiter(self, sequence: u32) -> Waiter {
        let place = u64::from(self.generation) << SLOT_BITS | u64::from(self.slot);
        Waiter(place << 32 | u64::from(sequence))
    }

    pub fn of(waiter: Waiter) -> (ConnId, u32) {
        let place = (waiter.0 >> 32) as u32;
        let slot = place & ((1 << SLOT_BITS) - 1);
        (ConnId { slot, generation: place >> SLOT_BITS }, waiter.0 as u32)
    }

    /// The same in 32 bits, for the labels of operations.
    pub fn to_bits(self) -> u32 {
        self.generation << SLOT_BITS | self.slot
    }

    pub fn from_bits(bits: u32) -> ConnId {
        ConnId { slot: bits & ((1 << SLOT_BITS) - 1), generation: bits >> SLOT_BITS }
    }
}

/// The event that a request waits for.
#[derive(Debug)]
pub enum State {
    /// The ack of its batches. `append_time` is the time that they were stamped with, or -1 if they
    /// keep the producer's.
    Produce { append_time: WallMs },
    /// A flush of what was staged before it.
    Flush,
    /// The log start that it moved, which has to be on the disk.
    DeleteRecords,
    /// Its turn: a fetch begins when all requests before it are answered.
    FetchQueued(Box<FetchSpec>),
    /// The fetch, or the search for an offset, that was begun for it.
    Fetch(u32),
    /// The control thread's answer.
    Control,
    /// Its turn to be sent.
    Ready(Answer),
}

#[derive(Debug)]
pub struct Pending {
    pub api: u8,
    pub correlation: u32,
    pub received: Micros,
    pub state: State,
}

/// The end of a response among the bytes that go to the socket. When its last byte has left, the
/// times of its request are recorded.
#[derive(Copy, Clone, Debug)]
pub struct ResponseEnd {
    /// Bytes that this connection has sent when the response is out.
    pub at: u64,
    pub kind: ResponseKind,
    pub received: Micros,
    pub settled: Micros,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum ResponseKind {
    Produce,
    Fetch,
    Other,
}

#[derive(Debug)]
pub struct Connection {
    pub id: ConnId,
    pub socket: FileId,
    pub peer: String,
    /// Present if the connection came through the Kafka listener.
    pub kafka: Option<Box<KafkaProtocol>>,
    /// No further request is taken until all that were taken are answered.
    pub is_paused: bool,
    /// The peer is on this machine.
    pub is_near: bool,
    /// Notes of fetches about the reader behind this connection.
    pub reader: ReadAheadState,
    /// Its last fetch wants to leave without a copy.
    pub zero_copy: bool,
    /// The buffer that it receives into. Absent while a receive owns it.
    pub window: Option<Window>,
    pub receiving: bool,
    pub sending: bool,
    /// No more receives: the peer closed, or we are closing.
    pub closing: bool,
    pub shutdown_sent: bool,
    /// It stands in the line of those that have answers to send.
    pub is_in_line: bool,
    /// A whole request that waits for room in its partition.
    pub waiting_frame: Option<Slice>,
    /// The large Kafka request whose bytes are arriving.
    pub(super) streamed: Option<Box<StreamedRequest>>,
    /// The memory of the requests in `pending`.
    pub(super) costs: Costs,
    /// Requests in order; the front is answered next.
    pending: VecDeque<Pending>,
    /// Sequence number of `pending`'s front.
    base: u32,
    out: VecDeque<Piece>,
    response_ends: VecDeque<ResponseEnd>,
    /// Bytes put into `out` and bytes sent, since the start.
    queued_bytes: u64,
    sent_bytes: u64,
    chunk_bytes: usize,
    /// Length of the last request that came whole.
    frame_bytes: usize,
    small_receives: u8,
    /// Bytes of whole frames in `pending` that wait for their turn.
    ready_bytes: u64,
    /// When it was to receive last, it held the first bytes of a frame.
    half_frame: bool,
    /// When bytes last came or left.
    pub moved_at: Micros,
    /// The peer has not sent a byte since it connected.
    pub is_silent: bool,
    /// An empty group of slices, kept for its capacity.
    group: Option<Group>,
    /// The file that a sendfile or splice under way sends from.
    sending_from: Option<HeldFile>,
}

impl Connection {
    pub fn new(id: ConnId, socket: FileId, peer: String, is_near: bool, now: Micros) -> Connection {
        Connection {
            id,
            socket,
            peer,
            kafka: None,
            is_paused: false,
            is_near,
            reader: ReadAheadState::default(),
            zero_copy: false,
            window: None,
            receiving: false,
            sending: false,
            closing: false,
            shutdown_sent: false,
            is_in_line: false,
            waiting_frame: None,
            streamed: None,
            costs: Costs::new(),
            pending: VecDeque::new(),
            base: 0,
            out: VecDeque::new(),
            response_ends: VecDeque::new(),
            queued_bytes: 0,
            sent_bytes: 0,
            chunk_bytes: CHUNK_BYTES_MIN,
            frame_bytes: 0,
            small_receives: 0,
            ready_bytes: 0,
            half_frame: false,
            moved_at: now,
            is_silent: true,
            group: None,
            sending_from: None,
        }
    }

    /// Adds a request; its sequence number finds it again.
    pub fn push(&mut self, pending: Pending) -> u32 {
        self.pending.push_back(pending);
        self.base.wrapping_add(self.pending.len() as u32 - 1)
    }

    pub fn pending_mut(&mut self, sequence: u32) -> Option<&mut Pending> {
        self.pending.get_mut(sequence.wrapping_sub(self.base) as usize)
    }

    /// Answers a request; it leaves in its turn.
    pub fn answer(&mut self, sequence: u32, answer: Answer) {
        let len = match &answer {
            Answer::Frame(frame) => frame.len() as u64,
            _ => 0,
        };
        if let Some(request) = self.pending_mut(sequence) {
            request.state = State::Ready(answer);
            self.ready_bytes += len;
        }
    }

    /// More than its share of answers waits for this connection to read.
    pub fn owes_too_much(&self) -> bool {
        self.unsent_bytes() + self.ready_bytes >= OWED_BYTES_MAX
    }

    fn unsent_bytes(&self) -> u64 {
        self.queued_bytes - self.sent_bytes
    }

    /// Bytes of responses that are encoded, and not in the buffer pool yet.
    pub(super) fn ready_bytes(&self) -> usize {
        self.ready_bytes as usize
    }

    /// Buffer memory waits here for the peer, not for the disk: answers that it has not read, or
    /// part of a frame. A frame that only waits for memory counts if `is_stuck`.
    pub fn waits_for_peer(&self, is_stuck: bool) -> bool {
        let on_us = |request: &Pending| {
            matches!(request.state, State::Produce { .. } | State::Flush | State::Control)
        };
        let part =
            self.half_frame && self.waiting_frame.is_none() && !self.pending.iter().any(on_us);
        self.unsent_bytes() > 0 || part && (self.receiving || is_stuck)
    }

    /// A whole request has arrived, so the connection no longer waits for its peer.
    pub(super) fn frame_is_complete(&mut self) {
        self.half_frame = false;
    }

    /// Frees the spare capacity of the queues of an idle connection if it exceeds `bytes_max`.
    pub(super) fn shrink_queues(&mut self, bytes_max: usize) {
        let entries = self.pending.capacity().max(self.out.capacity());
        if self.pending.is_empty() && entries * 2 * size_of::<Pending>() > bytes_max {
            self.pending.shrink_to_fit();
            self.costs.shrink_to_fit();
            self.out.shrink_to_fit();
            self.response_ends.shrink_to_fit();
        }
    }

    /// The sequence number that the next `push` gives.
    pub fn next_sequence(&self) -> u32 {
        self.base.wrapping_add(self.pending.len() as u32)
    }

    pub fn front_sequence(&self) -> u32 {
        self.base
    }

    /// Takes the front request once it is answered, and once the peer has read enough of what it
    /// was sent before: one large reply is on its way and one waits, never more.
    pub fn pop_ready(&mut self) -> Option<(Pending, Answer)> {
        if !self.has_ready() || self.unsent_bytes() >= OWED_BYTES_MAX {
            return None;
        }
        let mut front = self.pending.pop_front()?;
        self.base = self.base.wrapping_add(1);
        match std::mem::replace(&mut front.state, State::Control) {
            State::Ready(answer) => {
                if let Answer::Frame(frame) = &answer {
                    self.ready_bytes -= frame.len() as u64;
                }
                Some((front, answer))
            }
            other => unreachable!("the front was ready, not {other:?}"),
        }
    }

    /// Queues a reply's part behind what is on its way out.
    pub fn queue(&mut self, piece: Piece) {
        self.queued_bytes += piece.len() as u64;
        self.out.push_back(piece);
    }

    /// Marks everything queued so far as one response's end.
    pub fn mark_response(&mut self, kind: ResponseKind, received: Micros, settled: Micros) {
        self.mark_response_before(0, kind, received, settled);
    }

    /// As `mark_response`, for a response whose end lies `behind` bytes before the queued end.
    pub fn mark_response_before(
        &mut self,
        behind: u64,
        kind: ResponseKind,
        received: Micros,
        settled: Micros,
    ) {
        self.response_ends.push_back(ResponseEnd {
            at: self.queued_bytes - behind,
            kind,
            received,
            settled,
        });
    }

    /// Every answer that is ready has left.
    pub fn has_sent_all(&self) -> bool {
        !self.sending && self.out.is_empty() && !self.has_ready()
    }

    /// Number of requests without an answer that has left.
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// The fetches that work for this connection.
    pub fn fetches(&self) -> impl Iterator<Item = u32> {
        self.pending.iter().filter_map(|request| match request.state {
            State::Fetch(fetch) => Some(fetch),
            _ => None,
        })
    }

    /// An answer is next in line.
    pub fn has_ready(&self) -> bool {
        matches!(self.pending.front().map(|request| &request.state), Some(State::Ready(_)))
    }

    pub fn has_fetch_behind_answer(&self) -> bool {
        let second = self.pending.get(1).map(|request| &request.state);
        matches!(second, Some(State::FetchQueued(_))) && self.has_ready()
    }

    /// The next send, if none is in flight.
    pub fn next_send(&mut self) -> Option<Op> {
        if self.sending {
            return None;
        }
        if let Some(Piece::File { file, pos, len, by_splice }) = self.out.front() {
            let (held, pos, len, by_splice) = (file.clone(), *pos, *len, *by_splice);
            self.out.pop_front();
            self.sending = true;
            let (socket, file) = (self.socket, held.id());
            self.sending_from = Some(held);
            return Some(match by_splice {
                true => Op::Splice { socket, file, pos, len },
                false => Op::Sendfile { socket, file, pos, len },
            });
        }
        let mut bufs = self.group.take().unwrap_or_default();
        while bufs.slices() < SEND_SLICES_MAX {
            match self.out.pop_front() {
                Some(Piece::Bytes(slice)) => bufs.push(slice),
                Some(file) => {
                    self.out.push_front(file);
                    break;
                }
                None => break,
            }
        }
        if bufs.is_empty() {
            self.group = Some(bufs);
            return None;
        }
        self.sending = true;
        let (socket, more) = (self.socket, !self.out.is_empty());
        Some(match self.zero_copy && bufs.len() >= SEND_ZC_BYTES_MIN {
            true => Op::SendZc { socket, bufs, more },
            false => Op::Send { socket, bufs, more },
        })
    }

    /// Counts sent bytes; gives the op to go on with when it was short.
    pub fn sent(&mut self, op: Op, bytes: u32) -> Option<Op> {
        self.sent_bytes += u64::from(bytes);
        let mut op = op;
        let is_sent = match &mut op {
            Op::Send { bufs, .. } | Op::SendZc { bufs, .. } => {
                bufs.advance(bytes as usize);
                bufs.is_empty()
            }
            Op::Sendfile { pos, len, .. } | Op::Splice { pos, len, .. } => {
                assert!(bytes <= *len, "sent {bytes} of {len}");
                (*pos, *len) = (*pos + u64::from(bytes), *len - bytes);
                *len == 0
            }
            other => unreachable!("{other:?} sends nothing"),
        };
        let rest = match op {
            Op::Send { mut bufs, .. } | Op::SendZc { mut bufs, .. } if is_sent => {
                bufs.clear();
                self.group = Some(bufs);
                None
            }
            op => (!is_sent).then_some(op),
        };
        self.sending = rest.is_some();
        if rest.is_none() {
            self.sending_from = None;
        }
        rest
    }

    /// The next response whose last byte has left.
    pub fn pop_left(&mut self) -> Option<ResponseEnd> {
        let front = self.response_ends.front()?;
        if front.at > self.sent_bytes {
            return None;
        }
        self.response_ends.pop_front()
    }

    /// Takes the window back after a receive of `bytes` and learns the chunk size from it.
    pub fn received(&mut self, window: Window, bytes: usize) {
        self.receiving = false;
        self.is_silent &= window.is_empty();
        if window.room() == 0 {
            self.chunk_bytes = (self.chunk_bytes * 2).min(CHUNK_BYTES_MAX);
            self.small_receives = 0;
        } else if bytes < self.chunk_bytes / 8 {
            self.small_receives += 1;
            if self.small_receives >= SMALL_RECEIVES {
                self.chunk_bytes = (self.chunk_bytes / 2).max(CHUNK_BYTES_MIN);
                self.small_receives = 0;
            }
        } else {
            self.small_receives = 0;
        }
        self.window = Some(window);
    }

    /// Cuts the next request off the received bytes.
    pub fn take_frame(&mut self, len: usize) -> Option<Slice> {
        self.frame_bytes = len;
        self.window.as_mut().map(|window| window.take(len))
    }

    /// The next receive into a window with room for more of a frame of which `missing` bytes are
    /// still to come (0: not known). The room grows with the bytes that arrived, or to the length
    /// of a request that this connection has sent before, never by the length prefix alone. `None`
    /// when the pool has no room and `past_bound` is not set: try again later.
    pub fn next_receive(&mut self, pool: &Pool, missing: usize, past_bound: bool) -> Option<Op> {
        let fresh = |bytes| match past_bound {
            true => Some(pool.window_past_bound(bytes)),
            false => pool.window(bytes),
        };
        assert!(!self.receiving, "one receive a connection at a time");
        // A receive may wait for hours and holds its chunk all the while. Once half the memory is
        // taken it begins with the smallest, so that idle connections can't take the other half.
        let is_scarce = pool.in_use() > pool.bytes_max() / 2;
        let chunk_bytes = if is_scarce { CHUNK_BYTES_MIN } else { self.chunk_bytes };
        let mut window = match self.window.take() {
            Some(window)
                if is_scarce && window.is_empty() && window.chunk_len() > CHUNK_BYTES_MIN =>
            {
                drop(window);
                fresh(chunk_bytes)?
            }
            Some(window) => window,
            None => fresh(chunk_bytes)?,
        };
        self.half_frame = !window.is_empty();
        let is_small = window.is_empty()
            && match window.rewind() {
                // It is whole again, but this connection fills larger ones by now.
                true => window.room() < chunk_bytes,
                false => window.room() < chunk_bytes / 2,
            };
        if is_small {
            window = match fresh(chunk_bytes) {
                Some(fresh) => fresh,
                None if window.room() > 0 => window,
                None => return self.keep(window),
            };
        }
        if window.room() < missing.max(1) && !window.is_empty() {
            let have = window.len();
            // In little memory, a few frames that can complete are better than many halves.
            let shown = match window.room() {
                _ if !is_scarce => self.frame_bytes,
                0 => SCARCE_STEP_BYTES,
                _ => 0,
            };
            let wanted = (have + missing).min((2 * have).max(self.chunk_bytes).max(shown));
            // Room for the frame alone would leave the requests behind it in the socket.
            let wanted = if past_bound { wanted } else { wanted.max(chunk_bytes) };
            if wanted > have + window.room() || window.room() == 0 {
                let reserve = REPLY_RESERVE_BYTES.min(pool.bytes_max() / 4);
                let may_grow = past_bound
                    || wanted <= SMALL_FRAME_BYTES_MAX
                    || pool.in_use() + wanted + reserve <= pool.bytes_max();
                match may_grow.then(|| fresh(wanted.max(have + 1))).flatten() {
                    Some(mut larger) => {
                        larger.extend_from_slice(window.bytes());
                        if past_bound {
                            // Bytes of the next frame would keep this chunk in use.
                            larger.limit_room(missing.max(1));
                        }
                        window = larger;
                    }
                    None if window.room() > 0 => {}
                    None => return self.keep(window),
                }
            }
        }
        self.receiving = true;
        Some(Op::Recv { socket: self.socket, into: window })
    }

    fn keep(&mut self, window: Window) -> Option<Op> {
        self.window = Some(window);
        None
    }

    /// Nothing of this connection is in the kernel any more.
    pub fn is_idle(&self) -> bool {
        !self.receiving && !self.sending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conn() -> Connection {
        let socket = FileId { slot: 1, generation: 1 };
        Connection::new(ConnId::new(3, 5), socket, "peer".into(), true, Micros(0))
    }

    fn receive(conn: &mut Connection, pool: &Pool, missing: usize, bytes: usize) -> usize {
        let Some(Op::Recv { mut into, .. }) = conn.next_receive(pool, missing, false) else {
            panic!("a receive");
        };
        let room = into.room();
        let got = bytes.min(room);
        into.grow(got);
        conn.received(into, got);
        room
    }

    #[test]
    fn waiters_find_their_connection_and_request_again() {
        let id = ConnId::new(77, 4097);
        let (back, sequence) = ConnId::of(id.waiter(u32::MAX));
        assert_eq!((back, sequence), (id, u32::MAX));
        assert_eq!(ConnId::from_bits(id.to_bits()), id);
        assert_eq!(id.generation, 1, "generations wrap within their bits");
    }

    #[test]
    fn a_window_grows_with_bytes_received_never_by_the_prefix() {
        let pool = Pool::new(64 << 20);
        let mut conn = conn();
        let first = receive(&mut conn, &pool, 0, 100);
        assert_eq!(first, CHUNK_BYTES_MIN);
        let claimed = 8 << 20;
        let mut have = 100;
        while have < claimed {
            assert!(
                pool.in_use() <= (4 * have).max(2 * CHUNK_BYTES_MIN),
                "{} in use for {have} received",
                pool.in_use()
            );
            have += receive(&mut conn, &pool, claimed - have, claimed - have);
        }
        assert_eq!(conn.window.as_ref().map(Window::len), Some(claimed));
    }

    /// Takes requests of `frame` bytes off a peer that always has more to send, and keeps them as
    /// writes do. Gives the number of receives a request, and of bytes that were moved.
    fn receives_a_request(frame: usize) -> (f64, f64) {
        const REQUESTS: usize = 400;
        let pool = Pool::new(1 << 30);
        let (mut conn, mut held) = (conn(), Vec::new());
        let (mut receives, mut moved) = (0, 0);
        for at in 0..2 * REQUESTS {
            if at == REQUESTS {
                (receives, moved) = (0, 0);
            }
            while let have = conn.window.as_ref().map_or(0, Window::len)
                && have < frame
            {
                let place = |conn: &Connection| conn.window.as_ref()?.bytes().as_ptr().into();
                let before: Option<*const u8> = place(&conn);
                receive(&mut conn, &pool, if have == 0 { 0 } else { frame - have }, usize::MAX);
                moved += if have > 0 && place(&conn) != before { have } else { 0 };
                receives += 1;
            }
            held.push(conn.take_frame(frame));
            if held.len() > 16 {
                held.remove(0);
            }
        }
        (receives as f64 / REQUESTS as f64, moved as f64 / (REQUESTS * frame) as f64)
    }

    #[test]
    fn a_receive_takes_all_requests_that_fit_a_chunk() {
        for frame in [100, 1_100, 4_200, 16_500, 65_700] {
            let (receives, moved) = receives_a_request(frame);
            let least = frame as f64 / CHUNK_BYTES_MAX as f64;
            assert!(receives < 1.5 * least + 0.01, "{receives} a request of {frame} bytes");
            assert!(moved < 0.35, "{moved} of the bytes of a request of {frame} bytes");
        }
    }

    #[test]
    fn large_requests_are_not_moved_again_and_again() {
        for frame in [300_000, 1_050_000, 4_100_000] {
            let (receives, moved) = receives_a_request(frame);
            assert!(receives < 3.0 && moved < 0.3, "{receives}, {moved} for {frame} bytes");
        }
    }

    #[test]
    fn answers_leave_in_request_order() {
        let mut conn = conn();
        let pending = |correlation| Pending {
            api: 6,
            correlation,
            received: Micros(1),
            state: State::Control,
        };
        let first = conn.push(pending(1));
        let second = conn.push(pending(2));
        conn.answer(second, Answer::Frame(vec![2]));
        assert!(conn.pop_ready().is_none());
        conn.answer(first, Answer::Frame(vec![1]));
        assert_eq!(conn.pop_ready().unwrap().0.correlation, 1);
        assert_eq!(conn.pop_ready().unwrap().0.correlation, 2);
        assert!(conn.pending_mut(first).is_none());
    }

    #[test]
    fn short_sends_resume_and_responses_are_told_apart() {
        let pool = Pool::new(1 << 20);
        let mut conn = conn();
        conn.queue(Piece::Bytes(pool.copied(b"abcd").unwrap().into()));
        conn.mark_response(ResponseKind::Produce, Micros(1), Micros(2));
        let file = HeldFile::new(conn.socket);
        conn.queue(Piece::File { file, pos: 10, len: 6, by_splice: false });
        conn.mark_response(ResponseKind::Fetch, Micros(1), Micros(2));
        let op = conn.next_send().unwrap();
        assert!(matches!(op, Op::Send { more: true, .. }));
        assert!(conn.next_send().is_none(), "one send at a time keeps the order");
        let op = conn.sent(op, 3).unwrap();
        assert!(conn.pop_left().is_none());
        assert!(conn.sent(op, 1).is_none());
        assert_eq!(conn.pop_left().unwrap().kind, ResponseKind::Produce);
        let op = conn.next_send().unwrap();
        let Some(Op::Sendfile { pos: 12, len: 4, .. }) = conn.sent(op, 2) else { panic!("rest") };
        assert!(conn.pop_left().is_none());
    }
}
