//! Turns received bytes into requests, and applies backpressure: a connection that is over a limit
//! is not read, so TCP flow control slows its peer down.

use std::ops::RangeInclusive;

use super::decoded::{Cost, OVERDRAFT_PAUSE};
use super::framing::NextFrame;
use super::transport::Intake;
use super::verification::VerificationState;
use super::{Connections, find};
use crate::io::buffers::Slice;
use crate::io::{Completion, Io, Op};
use crate::shard::config::ShardLimits;
use crate::shard::context::Context;
use crate::shard::event_loop::ids::{ConnId, RequestId};
use crate::shard::event_loop::label::Label;
use crate::shard::work::{Continuation, cost};

/// A receive for the rest of a frame asks the budget from this many bytes on. It seldom gets more
/// than the upper bound at once.
const BUDGETED_RECEIVE_BYTES: RangeInclusive<usize> = 16 << 10..=256 << 10;
/// A connection may begin to exceed the pool's limit while the pool exceeds it by at most one part
/// in this many. Otherwise complete frames could pile up in front of a slow disk.
const OVERDRAFT_PART: usize = 8;

impl Connections {
    pub fn received<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, done: Completion) {
        let Op::Recv { into, socket } = done.op else {
            unreachable!("only receives have this label")
        };
        into.prefetch_chunk();
        let Some(connection) = self.get(id) else { return };
        connection.note_arrival(cx.events.arrival(socket));
        if connection.transport_mut().received(into, done.result, cx.events.now()) {
            self.to_read.push_back(id);
        } else {
            self.close(cx, id);
        }
    }

    /// The number of connections that are scheduled for reading.
    pub fn to_read(&self) -> usize {
        self.to_read.len()
    }

    pub fn next_to_read(&mut self) -> Option<ConnId> {
        self.to_read.pop_front()
    }

    /// The next frame of a connection, if the budget admits it. If none is complete,
    /// submits a receive, limits permitting.
    pub fn next_request<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) -> Option<Slice> {
        let connection = find(&mut self.slots, id)?;
        if connection.is_closing() {
            if connection.transport().is_idle() {
                self.close(cx, id);
            }
            return None;
        }
        if !self.is_serving || self.withholds_responses || connection.is_suspended() {
            return None;
        }
        if connection.is_blocked() {
            return connection.take_blocked_frame();
        }
        if connection.is_pipeline_full(cx.config.in_flight_max, cx.disk)
            || connection.has_send_backlog()
        {
            return None;
        }
        if connection.is_paused() {
            return None;
        }
        if connection.identity().is_none() {
            return self.next_login_request(cx, id);
        }
        match connection.next_frame(&self.limits) {
            Ok(NextFrame::Incomplete(missing)) => {
                if missing >= *BUDGETED_RECEIVE_BYTES.start()
                    && !connection.transport().is_receiving()
                    && !cx.work.admit(receive_cost(missing), Continuation::Requests(id))
                {
                    connection.set_suspended(true);
                } else if self.receive(cx, id, missing) {
                    return self.next_request(cx, id);
                }
            }
            Ok(NextFrame::Complete { len, cost }) => {
                let work =
                    if cost == Cost::APPEND { cost::PRODUCE_REQUEST } else { cost::request(len) };
                if cx.work.admit(work, Continuation::Requests(id)) {
                    return self.admit_frame(cx, id, len, cost).inspect(|_| cx.work.charge(work));
                }
                connection.set_suspended(true);
            }
            Err(why) => {
                cx.metrics.count(|sum| sum.frames_refused += 1);
                self.close_because(cx, id, &why);
            }
        }
        None
    }

    /// Returns true if a long list must not be encoded now. Its request has passed this check, but
    /// many such requests may have been suspended since.
    pub fn lacks_memory_for<I: Io>(
        &self,
        cx: &mut Context<'_, I>,
        rows: usize,
        frame: &[u8],
    ) -> bool {
        // A large frame may itself be what takes the memory.
        let lacks = rows > frame.len()
            && cx.pool.in_use() + self.ready_bytes > responses_max(cx, &self.limits);
        if lacks {
            cx.events.note_pool_exhausted();
        }
        lacks
    }

    /// Cuts a complete frame off the receive buffer, unless it has to wait for memory.
    #[inline]
    pub(super) fn admit_frame<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        len: usize,
        cost: Cost,
    ) -> Option<Slice> {
        let connection = find(&mut self.slots, id)?;
        connection.transport_mut().input_mut().frame_is_complete();
        let is_past_bound = self.past_bound == Some(id);
        // Responses may exceed the pool's limit, because they must be sent. So requests that may
        // have large ones wait when there are too many. Appends continue: they free their frames.
        let may_respond = cx.pool.in_use() + self.ready_bytes <= responses_max(cx, &self.limits)
            || cost == Cost::APPEND
            || is_past_bound;
        let is_only = connection.requests().is_empty();
        let bytes_max = connection.share_of(self.limits.decoded_bytes_max);
        let mut is_admitted = may_respond && self.decoded.admits(cost, is_only, bytes_max);
        if let Cost::Read(_) = cost {
            let (now, pause) = (cx.events.now(), connection.overdraft_pause());
            pause.take_if(|end| is_admitted || now >= *end);
            if !is_admitted
                && may_respond
                && is_only
                && pause.is_none()
                && self.decoded.admits_overdraft(bytes_max)
            {
                (is_admitted, *pause) = (true, Some(now.plus(OVERDRAFT_PAUSE)));
            }
        }
        if !is_admitted {
            self.wait_for_memory(cx, id);
            return None;
        }
        connection.requests().charge(cost, &mut self.decoded);
        let frame = connection.take_frame(len);
        if is_past_bound {
            // A streamed request may end without another byte, which is seen only with a buffer.
            if !connection.protocol().is_streaming() {
                connection.transport_mut().input_mut().free_if_empty();
            }
            self.past_bound = None;
            self.shortage.unstuck_at = cx.events.now();
        }
        cx.metrics.count(|sum| sum.requests += 1);
        frame
    }

    /// Asks for more bytes. Returns true if some are there at once, because they were decrypted.
    pub(super) fn receive<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        missing: usize,
    ) -> bool {
        let may_exceed = match self.past_bound {
            Some(holder) => holder == id,
            None => cx.pool.in_use() <= overdraft_max(cx),
        };
        let transport = self.get(id).map(|connection| connection.transport_mut());
        let Some(transport) = transport.filter(|one| !one.is_receiving()) else { return false };
        // One connection at a time may exceed the limit, to the end of its frame. Otherwise
        // partial frames could deadlock on each other's memory.
        let (has_partial, now) = (transport.input().has_bytes(), cx.events.now());
        let mut intake = transport.next_intake(cx.pool, missing, false, now);
        if intake.is_none() && has_partial && may_exceed {
            intake = transport.next_intake(cx.pool, missing, true, now);
            self.past_bound = Some(id);
        } else if !has_partial && self.past_bound == Some(id) {
            // The bytes that needed the overdraft were fields of a streamed request.
            self.past_bound = None;
        }
        if intake.is_some() {
            cx.work.charge(receive_cost(missing));
        }
        match intake {
            Some(Intake::Receive(op)) => cx.events.submit(op, Label::Receive(id)),
            Some(Intake::Decrypted { bytes, has_flight }) => {
                cx.work.charge(cost::cipher(bytes));
                if has_flight {
                    self.schedule_send(id);
                }
                return true;
            }
            Some(Intake::Handshake) => self.continue_handshake(cx, id),
            Some(Intake::Ended) => self.close(cx, id),
            Some(Intake::Failed(why)) => self.close_because(cx, id, &format!("TLS: {why}")),
            None => self.wait_for_memory(cx, id),
        }
        false
    }

    /// Blocks a connection until writes and sends in flight have freed memory.
    fn wait_for_memory<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        cx.metrics.count(|sum| sum.backpressure += 1);
        cx.events.note_pool_exhausted();
        self.blocked.push(id);
    }

    /// Takes back a frame that cannot be handled yet. Nothing else is read until a retry succeeds.
    pub fn pause_reading<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, frame: Slice) {
        let Some(connection) = self.get(id) else { return };
        connection.block_on(frame);
        // An unverified frame is retried when the coordinator has answered.
        if !connection.awaits_verification() {
            cx.metrics.count(|sum| sum.backpressure += 1);
            self.blocked.push(id);
        }
    }

    /// Takes back a frame whose handler has queued a [`Continuation::Requests`].
    pub fn suspend_frame(&mut self, id: ConnId, frame: Slice) {
        let Some(connection) = self.get(id) else { return };
        connection.block_on(frame);
        connection.set_suspended(true);
    }

    pub fn resume_requests(&mut self, id: ConnId) {
        self.get(id).into_iter().for_each(|connection| connection.set_suspended(false));
    }

    /// Like [`Connections::pause_reading`], until [`Connections::retry_forwarding`].
    pub fn pause_for_mailbox<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, frame: Slice) {
        let Some(connection) = self.get(id) else { return };
        connection.block_on(frame);
        cx.metrics.count(|sum| sum.backpressure += 1);
        self.awaiting_mailbox.push(id);
    }

    #[inline]
    pub fn awaits_mailbox(&self) -> bool {
        !self.awaiting_mailbox.is_empty()
    }

    pub fn retry_forwarding(&mut self) {
        self.to_read.extend(self.awaiting_mailbox.drain(..));
    }

    pub fn take_verification(&mut self, id: ConnId) -> Option<Box<VerificationState>> {
        self.get(id)?.verification().take()
    }

    pub fn set_verification(&mut self, id: ConnId, verification: Box<VerificationState>) {
        if let Some(connection) = self.get(id) {
            *connection.verification() = Some(verification);
        }
    }

    /// Returns true if `request` is the question that a blocked frame waits for. That has the
    /// number of the entry which the frame will push.
    pub fn is_verification(&mut self, request: RequestId) -> bool {
        self.get(request.conn).is_some_and(|one| {
            one.awaits_verification() && one.requests().next_sequence() == request.sequence
        })
    }

    /// Retries a connection's blocked frame in this iteration.
    pub fn retry_now(&mut self, id: ConnId) {
        self.to_read.push_back(id);
    }

    pub fn has_blocked(&self) -> bool {
        !self.blocked.is_empty()
    }

    #[inline]
    pub fn retry_blocked(&mut self) {
        if self.has_blocked() {
            self.to_read.extend(self.blocked.drain(..));
        }
    }

    /// Closes a connection for a protocol error, with a rate-limited warning.
    pub fn close_because<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, why: &str) {
        self.log_close(cx, id, why);
        self.close(cx, id);
    }

    pub(super) fn log_close<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, why: &str) {
        if let Some(suppressed) = self.log_refused_frame.allow(cx.events.now())
            && let Some(connection) = self.get(id)
        {
            let peer = connection.peer();
            let others = match suppressed {
                0 => String::new(),
                more => format!(" (and {more} more connections since the last such line)"),
            };
            tracing::warn!(shard = %cx.config.id, "{peer} closed: {why}{others}");
        }
    }
}

fn receive_cost(missing: usize) -> u64 {
    cost::copy(missing.min(*BUDGETED_RECEIVE_BYTES.end()))
}

fn responses_max<I: Io>(cx: &Context<'_, I>, limits: &ShardLimits) -> usize {
    overdraft_max(cx) + 2 * limits.kafka_buffered_bytes_max
}

fn overdraft_max<I: Io>(cx: &Context<'_, I>) -> usize {
    cx.pool.bytes_max() + cx.pool.bytes_max() / OVERDRAFT_PART
}
