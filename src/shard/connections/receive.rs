//! Received bytes become requests. Each connection has a window of its own, into which the kernel
//! writes; whole requests are cut out of it without a copy.

use super::Connections;
use super::connection::ConnId;
use crate::io::buffers::{Slice, Window};
use crate::io::{Errno, Io, Outcome};
use crate::protocol::frame::{Scan, scan_request, scan_response};
use crate::shard::context::Context;
use crate::shard::label::Label;

/// Requests one connection gets done in a turn before others have theirs.
const REQUESTS_PER_TURN: usize = 64;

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
        let connection = self.get(id)?;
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
        if taken >= REQUESTS_PER_TURN {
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
        let scanned = match connection.kafka {
            None => scan_request(window.bytes(), cx.config.frame_bytes_max),
            // Kafka's frames have the same prefix. This scan differs only in not refusing them.
            Some(_) => scan_response(window.bytes(), cx.config.frame_bytes_max),
        };
        match scanned {
            Ok(Scan::NeedMore(missing)) => self.receive(cx, id, missing),
            Ok(Scan::Frame(frame)) => {
                connection.is_paused = false;
                let len = frame.wire_len();
                let frame = connection.take_frame(len);
                if self.past_bound == Some(id) {
                    self.past_bound = None;
                }
                cx.figures.count(|sum| sum.requests += 1);
                return frame;
            }
            Err(error) => {
                cx.figures.count(|sum| sum.frames_refused += 1);
                self.close_because(cx, id, &error.to_string());
            }
        }
        None
    }

    fn receive<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, missing: usize) {
        let past_bound = self.past_bound;
        let Some(connection) = self.get(id).filter(|one| !one.receiving) else { return };
        // One connection at a time may go past the bound, to the end of its frame: else frames that
        // are all half received would wait for each other's memory.
        let has_partial = connection.window.as_ref().is_some_and(|window| !window.is_empty());
        let mut op = connection.next_receive(cx.pool, missing, false);
        if op.is_none() && has_partial && past_bound.is_none_or(|holder| holder == id) {
            op = connection.next_receive(cx.pool, missing, true);
            self.past_bound = Some(id);
        }
        match op {
            Some(op) => cx.events.submit(op, Label::Receive(id)),
            None => {
                // No buffer memory: writes and replies in flight will give some back.
                cx.figures.count(|sum| sum.backpressure += 1);
                cx.events.memory_was_refused();
                self.waiting_for_room.push(id);
            }
        }
    }

    /// The partition of this request has no room. It is tried again, and until it succeeds nothing
    /// more is read from its connection: TCP slows the peer down.
    pub fn wait_for_room<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, frame: Slice) {
        cx.figures.count(|sum| sum.backpressure += 1);
        if let Some(connection) = self.get(id) {
            connection.waiting_frame = Some(frame);
        }
        self.waiting_for_room.push(id);
    }

    pub fn has_waiting_for_room(&self) -> bool {
        !self.waiting_for_room.is_empty()
    }

    /// Something may have made room: those who wait for it try again in this turn.
    pub fn try_again(&mut self) {
        self.to_read.extend(self.waiting_for_room.drain(..));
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
