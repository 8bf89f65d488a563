//! Answers leave a connection in the order of its requests, one send at a time.

use super::connection::{ConnId, Connection, ResponseEnd, ResponseKind};
use super::{Connections, find};
use crate::io::buffers::Pool;
use crate::io::{Errno, FileId, Io, Op, Outcome};
use crate::protocol::produce::response_frame;
use crate::shard::context::Context;
use crate::shard::histograms::Stage;
use crate::shard::kafka::gather::Gathered;
use crate::shard::label::Label;
use crate::shard::metrics::ShardMetrics;
use crate::shard::response::{Answer, Piece};
use crate::types::Micros;

/// Small answers of one connection that leave as one slice. The memory is used again.
#[derive(Debug, Default)]
pub struct Encoded {
    bytes: Vec<u8>,
    ends: Vec<EncodedEnd>,
}

#[derive(Copy, Clone, Debug)]
struct EncodedEnd {
    /// The position in the bytes where the answer ends.
    end: usize,
    kind: ResponseKind,
    received: Micros,
    settled: Micros,
}

/// A reply whose head has left, and whose file then ended too early: somebody cut it under the
/// server.
pub struct CutShort {
    pub file: FileId,
    pub pos: u64,
    pub peer: String,
}

impl Encoded {
    fn push(&mut self, frame: &[u8], kind: ResponseKind, received: Micros, settled: Micros) {
        self.bytes.extend_from_slice(frame);
        self.ends.push(EncodedEnd { end: self.bytes.len(), kind, received, settled });
    }

    /// Puts the small answers collected so far behind what the connection has queued.
    fn queue_in(&mut self, connection: &mut Connection, pool: &Pool) {
        if self.bytes.is_empty() {
            return;
        }
        // Answers must leave even at the bound: a connection holds at most `in_flight_max` small
        // ones.
        let slice = pool.copied_past_bound(&self.bytes);
        let len = self.bytes.len();
        connection.queue(Piece::Bytes(slice.into()));
        for EncodedEnd { end, kind, received, settled } in self.ends.drain(..) {
            connection.mark_response_before((len - end) as u64, kind, received, settled);
        }
        self.bytes.clear();
    }
}

impl Connections {
    /// Connections that have answers to send now.
    pub fn to_answer(&self) -> usize {
        self.to_answer.len()
    }

    pub fn next_to_answer(&mut self) -> Option<ConnId> {
        self.to_answer.pop_front()
    }

    /// Starts the next send, with all answers whose turn has come.
    pub fn send<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        self.queue_answers(cx, id);
        let Some(connection) = self.get(id).filter(|one| !one.closing) else { return };
        connection.is_in_line = false;
        if let Some(op) = connection.next_send() {
            cx.events.submit(op, Label::Send(id));
        }
    }

    /// True if the next answer is followed by a fetch that has not begun.
    pub fn has_fetch_behind_answer(&mut self, id: ConnId) -> bool {
        self.get(id).is_some_and(|connection| connection.has_fetch_behind_answer())
    }

    /// True if the connection's output is so short that more answers should leave with it.
    pub fn has_room_for_answers(&mut self, id: ConnId) -> bool {
        self.get(id).is_some_and(|connection| !connection.owes_too_much())
    }

    /// Moves the answers whose turn has come into the connection's output.
    pub fn queue_answers<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let spare_bytes_max = self.limits.decoded_bytes_max / self.open().max(1);
        let Some(connection) = find(&mut self.slots, id).filter(|one| !one.closing) else { return };
        let (encoded, mut was_silent) = (&mut self.encoded, false);
        // Small answers of one turn leave as one slice; a fetch's pieces keep their own.
        while let Some((request, answer)) = connection.pop_ready() {
            if let Answer::Frame(frame) = &answer {
                self.ready_bytes -= frame.len();
            }
            let (received, now) = (request.received, cx.events.now());
            let answer = match &mut connection.kafka {
                None => answer,
                Some(peer) => match peer.gather(answer) {
                    Gathered::Whole(answer) => answer,
                    Gathered::Produced(frame, settled) => {
                        encoded.push(&frame, ResponseKind::Produce, received, settled);
                        continue;
                    }
                    Gathered::Nothing => {
                        was_silent = true;
                        continue;
                    }
                    Gathered::Close(why) => {
                        encoded.queue_in(connection, cx.pool);
                        return self.close_because(cx, id, &why);
                    }
                },
            };
            match answer {
                Answer::Gather(_) | Answer::Keyless(_) => {
                    unreachable!("a Kafka connection has taken it")
                }
                Answer::Produce { response, settled } => {
                    let frame = response_frame(request.correlation, &response);
                    encoded.push(&frame, ResponseKind::Produce, received, settled);
                }
                Answer::Frame(frame) => encoded.push(&frame, ResponseKind::Other, received, now),
                Answer::Pieces { pieces, began, zero_copy } => {
                    connection.zero_copy = zero_copy;
                    encoded.queue_in(connection, cx.pool);
                    pieces.into_iter().for_each(|piece| connection.queue(piece));
                    connection.mark_response(ResponseKind::Fetch, began, now);
                }
            }
        }
        encoded.queue_in(connection, cx.pool);
        self.decoded.release_answered(connection);
        connection.shrink_queues(spare_bytes_max);
        if was_silent && !connection.receiving && connection.waiting_frame.is_none() {
            // The line has become shorter without a send, whose end would let more requests in.
            self.to_read.push_back(id);
        }
    }

    /// A send has ended. It goes on if it was short; else the next one begins.
    pub fn sent<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        op: Op,
        result: Result<Outcome, Errno>,
    ) -> Option<CutShort> {
        let connection = self.get(id)?;
        let bytes = match result {
            Ok(Outcome::Bytes(bytes)) if bytes > 0 => bytes,
            Err(errno) if errno.is_transient() => 0,
            ended => {
                connection.sending = false;
                let cut_short = match (op, ended) {
                    (Op::Sendfile { file, pos, .. } | Op::Splice { file, pos, .. }, Ok(_)) => {
                        Some(CutShort { file, pos, peer: connection.peer.clone() })
                    }
                    _ => None,
                };
                self.close(cx, id);
                return cut_short;
            }
        };
        let rest = connection.sent(op, bytes);
        connection.moved_at = cx.events.now();
        let has_ready = connection.has_ready();
        while let Some(left) = connection.pop_left() {
            time(cx.metrics, &left, cx.events.now());
        }
        let next = rest.or_else(|| connection.next_send());
        if connection.closing && connection.is_idle() && next.is_none() {
            self.close(cx, id);
            return None;
        }
        if let Some(op) = next {
            cx.events.submit(op, Label::Send(id));
        }
        if has_ready {
            self.wants_to_answer(id);
        }
        // A reply left: requests held back by the bound on unanswered ones may go on.
        self.to_read.push_back(id);
        None
    }
}

/// Records the times of a response whose last byte has left.
fn time(metrics: &mut ShardMetrics, left: &ResponseEnd, now: Micros) {
    let (answering, whole) = match left.kind {
        ResponseKind::Produce => (Stage::Ack, Stage::Produce),
        ResponseKind::Fetch => (Stage::Send, Stage::Fetch),
        ResponseKind::Other => return,
    };
    metrics.record_latency(answering, now.since(left.settled));
    metrics.record_latency(whole, now.since(left.received));
}
