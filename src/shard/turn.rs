//! One iteration of a shard's event loop: dispatch the completions, handle new requests, let the
//! logs plan their writes and flushes, and send the responses. The next iteration submits the
//! resulting operations to the kernel in one batch.

use super::connections::connection::ConnId;
use super::context::Lent;
use super::internal::{Completion, is_internal};
use super::label::Label;
use super::mailbox::Waiter;
use super::produce::acked;
use super::{Life, Parts, Shard};
use crate::io::{Done, Errno, Io, Op, Wait};
use crate::log::Ack;
use crate::types::{Micros, Offset};

/// A request under backpressure is retried this soon, even without a completion.
const TRY_AGAIN_AFTER: Micros = Micros(200);
/// Unused buffer memory is returned to the system this often.
const TRIM_EVERY: Micros = Micros(5_000_000);
/// Most pipelined fetches of one connection that share a send.
const FETCHES_A_SEND_MAX: usize = 16;

impl<I: Io> Shard<I> {
    /// Runs one iteration of the event loop. Sleeps in the kernel when there is nothing to do.
    ///
    /// # Errors
    /// Fails if the I/O engine is broken; the shard must then exit.
    pub fn tick(&mut self) -> Result<(), Errno> {
        self.reap()?;
        self.hand_out();
        self.read_mail();
        self.wake_due();
        self.stage_internal_appends();
        self.take_requests();
        self.plan_logs();
        self.send_answers();
        self.step_stop();
        self.send_held_mail();
        self.close_stalled();
        self.trim_memory();
        self.figures.count(|sum| sum.ticks += 1);
        Ok(())
    }

    /// Submits the last iteration's operations, and sleeps if there is nothing else to do.
    fn reap(&mut self) -> Result<(), Errno> {
        let is_busy =
            self.events.needs_turn() || self.connections.has_work() || self.partitions.has_work();
        let has_backpressure =
            self.connections.has_waiting_for_room() || self.internal.has_queued_appends();
        let wait = match self.next_deadline() {
            _ if is_busy => Wait::No,
            deadline if has_backpressure => {
                Wait::Until(deadline.min(self.events.now().plus(TRY_AGAIN_AFTER)))
            }
            Micros::NEVER => Wait::Forever,
            deadline => Wait::Until(deadline),
        };
        let idle = self.events.reap(wait)?;
        self.figures.count(|sum| sum.idle_us += idle.0);
        self.connections.try_again();
        Ok(())
    }

    fn next_deadline(&mut self) -> Micros {
        let stop = match self.life {
            Life::Stopping { deadline } => deadline,
            _ => Micros::NEVER,
        };
        self.partitions
            .next_deadline()
            .min(self.fetches.next_deadline())
            .min(stop)
            .min(self.trim_at)
    }

    fn hand_out(&mut self) {
        let mut done = self.events.take_done();
        for one in done.drain(..) {
            self.hand_out_one(one);
        }
        self.events.reuse(done);
        self.cancel_abandoned();
    }

    fn hand_out_one(&mut self, done: Done) {
        let result = done.result;
        let (lent, parts) = &mut self.split();
        match (Label::of(done.tag), done.op) {
            (Label::Ignore, _) => {}
            (Label::Accept(dialect), _) => lent.connections.accepted(&mut lent.cx, dialect, result),
            (Label::AcceptAgain(dialect), _) => lent.connections.accept(&mut lent.cx, dialect),
            (Label::Receive(id), Op::Recv { into, .. }) => {
                lent.connections.received(&mut lent.cx, id, into, result);
            }
            (Label::Send(id), op) => {
                let Some(cut) = lent.connections.sent(&mut lent.cx, id, op, result) else { return };
                let why = lent.partitions.file_ended(cut.file, cut.pos);
                let why = why
                    .unwrap_or_else(|| format!("a sealed segment's file ends at byte {}", cut.pos));
                tracing::error!("fetch: the reply to {} is cut short: {why}", cut.peer);
            }
            (Label::Log { slot, local }, op) => {
                lent.partitions.done((slot, local), op, result, lent.cx.events.now());
            }
            (Label::SyncFs, _) => lent.partitions.synced(&mut lent.cx, result),
            (Label::JournalCommit(index), op) => {
                lent.partitions.committed(&mut lent.cx, index, (op, result));
            }
            (Label::JournalFile(index), op) => {
                lent.partitions.journal_file_done(&mut lent.cx, index, (op, result));
            }
            (Label::Fetch(id), op) => parts.fetches.done(lent, id, (op, result)),
            (Label::DiskRead(id), op) => parts.fetches.disk_read_done(lent, id, (op, result)),
            (Label::ReadAhead, Op::ReadAhead { len, .. }) => parts.fetches.share_again(lent, len),
            (Label::InternalRead, op) => {
                parts.internal.advance_reads(lent, Some(Completion { op, result }));
            }
            (label, op) => unreachable!("{label:?} never submits {op:?}"),
        }
    }

    /// Resumes the fetches and schedules the logs whose deadline has passed.
    fn wake_due(&mut self) {
        let (lent, parts) = &mut self.split();
        while let Some(fetch) = parts.fetches.next_due(lent.cx.events.now()) {
            parts.fetches.wake(lent, fetch);
        }
        self.partitions.list_due(self.events.now());
    }

    /// Internal appends precede the clients' requests, so that producers cannot starve them.
    fn stage_internal_appends(&mut self) {
        if self.internal.has_queued_appends() {
            let (lent, parts) = &mut self.split();
            parts.internal.stage_appends(lent, parts.produce);
        }
    }

    /// Submits each log's writes and flushes, then passes on acks and wakes waiting fetches.
    fn plan_logs(&mut self) {
        let (lent, Parts { fetches, internal, heard, .. }) = &mut self.split();
        lent.partitions.plan(&mut lent.cx, heard);
        for (ack, log_start) in heard.acks.drain(..) {
            if is_internal(ack.waiter) {
                internal.acked(&ack);
            } else {
                acked(lent, &ack, log_start);
            }
        }
        // Lookups in a replaced log fail first, because the woken fetches may find the new log.
        for (handle, why) in heard.replaced.drain(..) {
            fetches.end_lookups(lent.connections, handle, &why);
            internal.log_replaced(handle, &why);
        }
        fetches.notify(lent, &mut heard.woken);
    }

    /// Sends the responses that are ready. Any that become ready meanwhile wait for the next
    /// iteration.
    fn send_answers(&mut self) {
        for _ in 0..self.connections.to_answer() {
            let Some(id) = self.connections.next_to_answer() else { break };
            let (lent, parts) = &mut self.split();
            // A send costs more than a small fetch, so pipelined fetches share one.
            for _ in 1..FETCHES_A_SEND_MAX {
                if !lent.connections.has_fetch_behind_answer(id) {
                    break;
                }
                lent.connections.queue_answers(&mut lent.cx, id);
                if !lent.connections.has_room_for_answers(id) {
                    break;
                }
                parts.fetches.start_next(lent, id);
            }
            lent.connections.send(&mut lent.cx, id);
            // A queued fetch may now be at the front.
            parts.fetches.start_next(lent, id);
        }
    }

    fn close_stalled(&mut self) {
        let (lent, _) = &mut self.split();
        lent.connections.close_stalled(&mut lent.cx);
        self.cancel_abandoned();
    }

    fn cancel_abandoned(&mut self) {
        while let Some(fetch) = self.connections.next_abandoned() {
            self.fetches.cancel(fetch);
        }
    }

    /// Returns unused buffer memory to the system. An idle shard wakes for this only if it has
    /// some.
    fn trim_memory(&mut self) {
        let now = self.events.now();
        if now >= self.trim_at {
            self.pool.trim();
            self.trim_at = Micros::NEVER;
        }
        if self.trim_at == Micros::NEVER && self.pool.idle() > 0 {
            self.trim_at = now.plus(TRIM_EVERY);
        }
    }
}

/// Answers the request that has waited for this ack.
fn acked<I: Io>(lent: &mut Lent<'_, I>, ack: &Ack, log_start: Offset) {
    let (id, sequence) = ConnId::of(Waiter(ack.waiter.0));
    let Some(request) = lent.connections.pending(id, sequence) else { return };
    let answer = acked::answer(ack, log_start, request, lent.cx.figures);
    lent.connections.answer(id, sequence, answer);
}
