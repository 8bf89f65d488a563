//! Received bytes become requests. Each connection has a window of its own, into which the kernel
//! writes; whole requests are cut out of it without a copy.

use super::connection::{ConnId, Connection};
use super::decoded::Cost;
use super::streaming::{Progress, StreamedRequest};
use super::{Connections, find};
use crate::io::buffers::{Slice, Window};
use crate::io::{Errno, Io, Outcome};
use crate::protocol::frame::{FrameError, PREFIX, Scan, scan_request, scan_response};
use crate::shard::ShardLimits;
use crate::shard::context::Context;
use crate::shard::label::Label;

/// Requests one connection gets done in a turn before others have theirs.
const REQUESTS_PER_ITERATION: usize = 64;

/// A connection may begin to exceed the pool's bound while the pool exceeds it by at most one part
/// in this many. Otherwise one complete frame after the other could pile up before a slow disk.
const OVERDRAFT_PART: usize = 8;

/// The bytes at the front of a connection's window.
enum Front {
    /// This many bytes are missing; 0 if that is not known.
    Incomplete(usize),
    /// A request of this length, or one batch of a large request.
    Complete(usize, Cost),
}

impl Connections {
    pub fn received<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        into: Window,
        result: Result<Outcome, Errno>,
    ) {
        let Some(connection) = self.get(id) else { return };
        let bytes = match result {
            Ok(Outcome::Bytes(bytes)) => bytes as usize,
            Ok(other) => unreachable!("receive gave {other:?}"),
            Err(errno) if errno.is_transient() => {
                connection.received(into, usize::MAX);
                self.to_read.push_back(id);
                return;
            }
            Err(_) => 0,
        };
        connection.received(into, bytes);
        connection.moved_at = cx.events.now();
        match bytes {
            0 => self.close(cx, id),
            _ => self.to_read.push_back(id),
        }
    }

    /// Connections that have something to read now.
    pub fn to_read(&self) -> usize {
        self.to_read.len()
    }

    pub fn next_to_read(&mut self) -> Option<ConnId> {
        self.to_read.pop_front()
    }

    /// The next whole request of a connection that had `taken` of them in this turn. `None`: that
    /// is all for now, and more is received if there is room.
    pub fn next_request<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        taken: usize,
    ) -> Option<Slice> {
        let is_serving = self.is_serving;
        let connection = find(&mut self.slots, id)?;
        if connection.closing {
            if connection.is_idle() {
                self.close(cx, id);
            }
            return None;
        }
        if !is_serving {
            return None;
        }
        if let Some(frame) = connection.waiting_frame.take() {
            return Some(frame);
        }
        if connection.pending() >= cx.config.in_flight_max || connection.owes_too_much() {
            return None;
        }
        if taken >= REQUESTS_PER_ITERATION {
            self.to_read.push_back(id);
            return None;
        }
        let Some(window) = &connection.window else {
            self.receive(cx, id, 0);
            return None;
        };
        // A paused connection receives until bytes come, so that it is noticed if its peer leaves.
        if connection.is_paused && connection.pending() > 0 && !window.is_empty() {
            return None;
        }
        match front(connection, cx.config.frame_bytes_max, &self.limits) {
            Ok(Front::Incomplete(missing)) => self.receive(cx, id, missing),
            Ok(Front::Complete(len, cost)) => return self.take_request(cx, id, len, cost),
            Err(why) => {
                cx.metrics.count(|sum| sum.frames_refused += 1);
                self.close_because(cx, id, &why);
            }
        }
        None
    }

    /// Cuts a complete request off its window, unless it has to wait for memory.
    fn take_request<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        len: usize,
        cost: Cost,
    ) -> Option<Slice> {
        let connection = find(&mut self.slots, id)?;
        connection.frame_is_complete();
        let is_past_bound = self.past_bound == Some(id);
        // Responses take memory beyond the pool's bound, because they must leave. So requests that
        // may have large ones wait when there are too many. Appends go on: they free their frames.
        let responses_max = overdraft_max(cx) + 2 * self.limits.kafka_buffered_bytes_max;
        let may_respond = cx.pool.in_use() + self.ready_bytes <= responses_max
            || cost == Cost::APPEND
            || is_past_bound;
        if !may_respond || !self.decoded.admits(cost, connection, self.limits.decoded_bytes_max) {
            self.wait_for_memory(cx, id);
            return None;
        }
        self.decoded.charge(connection, cost);
        connection.is_paused = false;
        let frame = connection.take_frame(len);
        if is_past_bound {
            // A streamed request may end without another byte, which is seen only with a window.
            let is_streamed = connection.streamed.is_some();
            connection.window.take_if(|window| window.is_empty() && !is_streamed);
            self.past_bound = None;
            self.shortage.frame_completed = cx.events.now();
        }
        cx.metrics.count(|sum| sum.requests += 1);
        frame
    }

    fn receive<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, missing: usize) {
        let may_exceed = match self.past_bound {
            Some(holder) => holder == id,
            None => cx.pool.in_use() <= overdraft_max(cx),
        };
        let Some(connection) = self.get(id).filter(|one| !one.receiving) else { return };
        // One connection at a time may go past the bound, to the end of its frame: else frames that
        // are all half received would wait for each other's memory.
        let has_partial = connection.window.as_ref().is_some_and(|window| !window.is_empty());
        let mut op = connection.next_receive(cx.pool, missing, false);
        if op.is_none() && has_partial && may_exceed {
            op = connection.next_receive(cx.pool, missing, true);
            self.past_bound = Some(id);
        } else if !has_partial && self.past_bound == Some(id) {
            // The bytes for which it went past the bound were fields of a streamed request.
            self.past_bound = None;
        }
        match op {
            Some(op) => cx.events.submit(op, Label::Receive(id)),
            None => self.wait_for_memory(cx, id),
        }
    }

    /// The connection tries again soon: writes and replies in flight will give memory back.
    fn wait_for_memory<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        cx.metrics.count(|sum| sum.backpressure += 1);
        cx.events.note_pool_exhausted();
        self.blocked.push(id);
    }

    /// The partition of this request has no room. It is tried again, and until it succeeds nothing
    /// more is read from its connection: TCP slows the peer down.
    pub fn pause_reading<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, frame: Slice) {
        cx.metrics.count(|sum| sum.backpressure += 1);
        if let Some(connection) = self.get(id) {
            connection.waiting_frame = Some(frame);
        }
        self.blocked.push(id);
    }

    pub fn has_blocked(&self) -> bool {
        !self.blocked.is_empty()
    }

    /// Something may have made room: those who wait for it try again in this turn.
    pub fn retry_blocked(&mut self) {
        self.to_read.extend(self.blocked.drain(..));
    }

    /// Closes a connection for what it sent, and says why now and then.
    pub fn close_because<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, why: &str) {
        if let Some(unsaid) = self.log_refused_frame.allow(cx.events.now())
            && let Some(connection) = self.get(id)
        {
            let peer = &connection.peer;
            let others = match unsaid {
                0 => String::new(),
                more => format!(" (and {more} more connections since the last such line)"),
            };
            tracing::warn!(shard = %cx.config.id, "{peer} closed: {why}{others}");
        }
        self.close(cx, id);
    }
}

fn overdraft_max<I: Io>(cx: &Context<'_, I>) -> usize {
    cx.pool.bytes_max() + cx.pool.bytes_max() / OVERDRAFT_PART
}

/// Looks for the next request in a connection's window. An error says why it is to be closed.
fn front(
    connection: &mut Connection,
    frame_bytes_max: u32,
    limits: &ShardLimits,
) -> Result<Front, String> {
    let Some(window) = &mut connection.window else { return Ok(Front::Incomplete(0)) };
    let is_kafka = connection.kafka.is_some();
    if is_kafka && connection.streamed.is_none() {
        connection.streamed = StreamedRequest::begin(window.bytes(), limits);
    }
    if let Some(streamed) = &mut connection.streamed {
        return match streamed.advance(window, limits) {
            Ok(Progress::NeedMore(missing)) => Ok(Front::Incomplete(missing)),
            Ok(Progress::Part(len)) => Ok(Front::Complete(len, Cost::APPEND)),
            Err(unserved) => Err(unserved.to_string()),
        };
    }
    let scanned = if is_kafka {
        // Until the API key has arrived, a request may still be one that is streamed.
        let has_key = window.len() >= PREFIX + size_of::<i16>();
        let bytes_max =
            if has_key { limits.kafka_buffered_bytes_max } else { limits.kafka_request_bytes_max };
        // Kafka's frames have the same prefix. This scan differs only in not refusing them.
        scan_response(window.bytes(), bytes_max as u32)
    } else {
        scan_request(window.bytes(), frame_bytes_max)
    };
    match scanned {
        Ok(Scan::NeedMore(missing)) => Ok(Front::Incomplete(missing)),
        Ok(Scan::Frame(frame)) => {
            let len = frame.wire_len();
            Ok(Front::Complete(len, Cost::of(&window.bytes()[..len], is_kafka)))
        }
        Err(error @ FrameError::TooLong { .. }) => {
            Err(format!("{error}: send smaller requests, or raise --frame-max"))
        }
        Err(error) => Err(error.to_string()),
    }
}
