//! One iteration of a shard's event loop: dispatch the completions, handle new requests, let the
//! logs plan their writes and flushes, and send the responses. The next iteration submits the
//! resulting operations to the kernel in one batch.

use super::connections::connection::ConnId;
use super::context::ShardRefs;
use super::internal::{Completion, is_internal};
use super::label::Label;
use super::mailbox::Waiter;
use super::produce::acked;
use super::{Lifecycle, Parts, Shard};
use crate::io::{Done, Errno, Io, Op, Wait};
use crate::log::Ack;
use crate::types::{Micros, Offset};

/// A request under backpressure is retried this soon, even without a completion.
const RETRY_AFTER: Micros = Micros(200);
/// Unused buffer memory is returned to the system this often.
const TRIM_EVERY: Micros = Micros(5_000_000);
/// Most pipelined fetches of one connection that share a send.
const FETCHES_PER_SEND_MAX: usize = 16;

impl<I: Io> Shard<I> {
    /// Runs one iteration of the event loop. Sleeps in the kernel when there is nothing to do.
    ///
    /// # Errors
    /// Fails if the I/O engine is broken; the shard must then exit.
    pub fn tick(&mut self) -> Result<(), Errno> {
        self.reap()?;
        self.dispatch_completions();
        self.read_inbox();
        self.wake_due();
        self.stage_internal_appends();
        self.take_requests();
        self.plan_logs();
        self.send_responses();
        self.step_stop();
        self.retry_held_messages();
        self.close_stalled();
        self.trim_memory();
        self.metrics.count(|sum| sum.ticks += 1);
        Ok(())
    }

    /// Submits the last iteration's operations, and sleeps if there is nothing else to do.
    fn reap(&mut self) -> Result<(), Errno> {
        let is_busy =
            self.events.has_work() || self.connections.has_work() || self.partitions.has_work();
        let has_backpressure = self.connections.has_blocked() || self.internal.has_queued_appends();
        let wait = match self.next_deadline() {
            _ if is_busy => Wait::No,
            deadline if has_backpressure => {
                Wait::Until(deadline.min(self.events.now().plus(RETRY_AFTER)))
            }
            Micros::NEVER => Wait::Forever,
            deadline => Wait::Until(deadline),
        };
        let idle = self.events.reap(wait)?;
        self.metrics.count(|sum| sum.idle_us += idle.0);
        self.connections.retry_blocked();
        Ok(())
    }

    fn next_deadline(&mut self) -> Micros {
        let stop = match self.lifecycle {
            Lifecycle::Stopping { deadline } => deadline,
            _ => Micros::NEVER,
        };
        self.partitions
            .next_deadline()
            .min(self.fetches.next_deadline())
            .min(stop)
            .min(self.trim_at)
    }

    fn dispatch_completions(&mut self) {
        let mut done = self.events.take_done();
        for one in done.drain(..) {
            self.dispatch_completion(one);
        }
        self.events.reuse(done);
        self.cancel_abandoned();
    }

    fn dispatch_completion(&mut self, done: Done) {
        let result = done.result;
        let (refs, parts) = &mut self.split();
        match (Label::of(done.tag), done.op) {
            (Label::Ignore, _) => {}
            (Label::Accept(kind), _) => refs.connections.accepted(&mut refs.cx, kind, result),
            (Label::AcceptAgain(kind), _) => refs.connections.accept(&mut refs.cx, kind),
            (Label::Receive(id), Op::Recv { into, .. }) => {
                refs.connections.received(&mut refs.cx, id, into, result);
            }
            (Label::Send(id), op) => {
                let Some(cut) = refs.connections.sent(&mut refs.cx, id, op, result) else { return };
                let why = refs.partitions.file_ended(cut.file, cut.pos);
                let why = why
                    .unwrap_or_else(|| format!("a sealed segment's file ends at byte {}", cut.pos));
                tracing::error!("fetch: the reply to {} is cut short: {why}", cut.peer);
            }
            (Label::Log { slot, local }, op) => {
                refs.partitions.done((slot, local), op, result, refs.cx.events.now());
            }
            (Label::SyncFs, _) => refs.partitions.synced(&mut refs.cx, result),
            (Label::JournalCommit(index), op) => {
                refs.partitions.committed(&mut refs.cx, index, (op, result));
            }
            (Label::JournalFile(index), op) => {
                refs.partitions.journal_file_done(&mut refs.cx, index, (op, result));
            }
            (Label::Fetch(id), op) => parts.fetches.done(refs, id, (op, result)),
            (Label::DiskRead(id), op) => parts.fetches.disk_read_done(refs, id, (op, result)),
            (Label::ReadAhead, Op::ReadAhead { len, .. }) => {
                parts.fetches.release_read_budget(refs, len)
            }
            (Label::InternalRead, op) => {
                parts.internal.advance_reads(refs, Some(Completion { op, result }));
            }
            (label, op) => unreachable!("{label:?} never submits {op:?}"),
        }
    }

    /// Resumes the fetches and schedules the logs whose deadline has passed.
    fn wake_due(&mut self) {
        let (refs, parts) = &mut self.split();
        while let Some(fetch) = parts.fetches.next_due(refs.cx.events.now()) {
            parts.fetches.wake(refs, fetch);
        }
        self.partitions.schedule_due(self.events.now());
    }

    /// Internal appends precede the clients' requests, so that producers cannot starve them.
    fn stage_internal_appends(&mut self) {
        if self.internal.has_queued_appends() {
            let (refs, parts) = &mut self.split();
            parts.internal.stage_appends(refs, parts.produce);
        }
    }

    /// Submits each log's writes and flushes, then passes on acks and wakes waiting fetches.
    fn plan_logs(&mut self) {
        let (refs, Parts { fetches, internal, log_events, .. }) = &mut self.split();
        refs.partitions.plan(&mut refs.cx, log_events);
        for (ack, log_start) in log_events.acks.drain(..) {
            if is_internal(ack.waiter) {
                internal.acked(&ack);
            } else {
                acked(refs, &ack, log_start);
            }
        }
        // Lookups in a replaced log fail first, because the woken fetches may find the new log.
        for (handle, why) in log_events.replaced.drain(..) {
            fetches.end_lookups(refs.connections, handle, &why);
            internal.log_replaced(handle, &why);
        }
        fetches.notify(refs, &mut log_events.woken);
    }

    /// Sends the responses that are ready. Any that become ready meanwhile wait for the next
    /// iteration.
    fn send_responses(&mut self) {
        for _ in 0..self.connections.to_answer() {
            let Some(id) = self.connections.next_to_answer() else { break };
            let (refs, parts) = &mut self.split();
            // A send costs more than a small fetch, so pipelined fetches share one.
            for _ in 1..FETCHES_PER_SEND_MAX {
                if !refs.connections.has_fetch_behind_answer(id) {
                    break;
                }
                refs.connections.queue_answers(&mut refs.cx, id);
                if !refs.connections.has_room_for_answers(id) {
                    break;
                }
                parts.fetches.start_next(refs, id);
            }
            refs.connections.send(&mut refs.cx, id);
            // A queued fetch may now be at the front.
            parts.fetches.start_next(refs, id);
        }
    }

    fn close_stalled(&mut self) {
        let (refs, _) = &mut self.split();
        refs.connections.close_stalled(&mut refs.cx);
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
fn acked<I: Io>(refs: &mut ShardRefs<'_, I>, ack: &Ack, log_start: Offset) {
    let (id, sequence) = ConnId::of(Waiter(ack.waiter.0));
    let Some(request) = refs.connections.pending(id, sequence) else { return };
    let answer = acked::answer(ack, log_start, request, refs.cx.metrics);
    refs.connections.answer(id, sequence, answer);
}
