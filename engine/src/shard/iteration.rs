//! One iteration of a shard's event loop: dispatch the completions, handle new requests, let the
//! logs plan their writes and flushes, and send the responses. The next iteration submits the
//! resulting operations to the kernel in one batch.

use super::connections::Need;
use super::event_loop::IterationTimes;
use super::event_loop::ids::{RequestId, is_internal};
use super::event_loop::label::Label;
use super::event_loop::stalls::LOGGED_STALL_MIN;
use super::partitions::UncopiedAck;
use super::produce::acked::ack_response;
use super::produce::remote_acks::HeldResponse;
use super::requests::Handlers;
use super::{Lifecycle, Shard};
use crate::io::{Completion, Errno, Io, Op, Wait};
use crate::throttle::log_seldom;
use crate::types::Micros;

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
    pub(super) fn run_iteration(&mut self) -> Result<(), Errno> {
        if matches!(self.lifecycle, Lifecycle::Ended) {
            return self.step_ended();
        }
        self.reap()?;
        if self.partitions.lease().is_some() {
            self.check_lease();
        }
        self.partitions.take_cut_if_due();
        self.dispatch_completions();
        if self.connections.withholds_responses() {
            self.close_if_lease_lapsed();
        }
        self.read_inbox();
        self.step_snapshot();
        self.wake_due();
        self.disk.settle(self.events.now(), |handle| self.partitions.log(handle));
        self.stage_internal_appends();
        let (refs, handlers) = &mut self.split();
        handlers.handle_requests(refs);
        self.plan_logs();
        if !self.handlers.log_events.uncopied.is_empty() || !self.handlers.remote_acks.is_empty() {
            self.step_remote_acks();
        }
        self.send_responses();
        self.submit_disk_reads();
        self.step_stop();
        self.retry_held_messages();
        self.close_stalled();
        self.trim_memory();
        self.metrics.count(|sum| sum.ticks += 1);
        Ok(())
    }

    /// Says how long the next iteration may sleep, unless a completion or a wake-up comes.
    #[inline(always)]
    pub(super) fn next_wait(&mut self) -> Wait {
        let is_busy = self.work.is_busy()
            || self.offload.has_own_jobs()
            || self.events.has_work()
            || self.connections.has_work()
            || self.partitions.has_work();
        let has_backpressure = self.connections.has_blocked()
            || self.disk.has_waiting_reads()
            || self.handlers.internal.has_queued_appends();
        match self.next_deadline() {
            _ if is_busy => Wait::No,
            deadline if has_backpressure => {
                Wait::Until(deadline.min(self.events.now().plus(RETRY_AFTER)))
            }
            Micros::NEVER => Wait::Forever,
            deadline => Wait::Until(deadline),
        }
    }

    /// Submits the last iteration's operations, and sleeps if there is nothing else to do.
    fn reap(&mut self) -> Result<(), Errno> {
        let (wait, began) = (self.next_wait(), self.events.now());
        let IterationTimes { busy, idle } = self.events.reap(wait)?;
        // Recovery has long iterations, the last of which ends with the order to serve.
        if matches!(self.lifecycle, Lifecycle::Serving) && began > self.serves_since {
            self.metrics.record_iteration(busy);
            if busy >= LOGGED_STALL_MIN {
                let peer = |conn| self.connections.peer(conn);
                self.events.stalls().report(self.config.id, began, busy, peer);
            }
        }
        self.metrics.count(|sum| sum.idle_us += idle.0);
        self.work.begin_iteration(self.events.has_completions());
        self.connections.retry_blocked();
        if self.connections.awaits_mailbox() && self.mailbox_wait.is_over() {
            self.connections.retry_forwarding();
        }
        if self.saturation.is_due(self.events.now()) {
            self.check_saturation();
        }
        Ok(())
    }

    /// Holds all requests and responses back while the lease has run out, and answers its roll
    /// call. This follows the reap, so whatever an iteration answers was received before a standby
    /// could take over.
    #[inline(never)]
    fn check_lease(&mut self) {
        let Some(gate) = self.partitions.lease() else { return };
        self.connections.withhold_responses(self.events.io().boot_time() >= gate.valid_until());
        if !matches!(self.lifecycle, Lifecycle::Opening)
            && let Some(roll_call) = gate.open_roll_call(self.config.id)
            && self.events.has_disk_answered(roll_call)
        {
            // A takeover would cost a server that is stopping its last upload.
            let is_stopping = !matches!(self.lifecycle, Lifecycle::Serving);
            let is_fit = is_stopping || !self.partitions.has_lost_a_copied_one(&self.catalogue);
            gate.answer(self.config.id, roll_call, is_fit);
        }
    }

    /// Clients stay with a server that still has their connections, so only this sends them to a
    /// successor. It also closes those that were just accepted.
    #[cold]
    fn close_if_lease_lapsed(&mut self) {
        if self.partitions.lease().is_some_and(|gate| gate.is_lapsed()) {
            let (refs, handlers) = &mut self.split();
            handlers.forwarder.note_lapse();
            refs.connections.close_finished(&mut refs.cx, true);
        }
    }

    #[cold]
    fn check_saturation(&mut self) {
        let (idle_us, partitions) = (self.metrics.counters().idle_us, self.partitions.count());
        let advice = self.saturation.check(self.events.now(), idle_us, partitions);
        if let (Some(advice), Lifecycle::Serving) = (advice, &self.lifecycle) {
            tracing::info!("shard {} {advice}", self.config.id);
        }
    }

    fn next_deadline(&mut self) -> Micros {
        let stop = match self.lifecycle {
            Lifecycle::Stopping { deadline, .. } => deadline,
            _ => Micros::NEVER,
        };
        self.partitions
            .next_deadline()
            .min(self.disk.next_deadline())
            .min(self.handlers.fetches.next_deadline())
            .min(self.connections.next_login_deadline())
            .min(self.handlers.remote_acks.next_deadline())
            .min(stop)
            .min(self.trim_at)
    }

    fn dispatch_completions(&mut self) {
        let mut done = self.events.take_done();
        let receiver = |one: &Completion| match Label::of(one.tag) {
            Label::Receive(id) => Some(id),
            _ => None,
        };
        self.connections.prefetch(done.iter().filter_map(receiver), Need::Request);
        for one in done.drain(..) {
            self.dispatch_completion(one);
        }
        self.events.reuse(done);
        self.cancel_abandoned();
    }

    fn dispatch_completion(&mut self, done: Completion) {
        let (refs, handlers) = &mut self.split();
        let cx = &mut refs.cx;
        match Label::of(done.tag) {
            Label::Ignore => {}
            Label::Accept(listener) => refs.connections.accepted(cx, listener, done.result),
            Label::AcceptAgain(listener) => refs.connections.accept(cx, listener),
            Label::Receive(id) => refs.connections.received(cx, id, done),
            Label::Send(id) if matches!(done.op, Op::ReadAhead { .. }) => {
                handlers.fetches.reload_done(refs, id, done)
            }
            Label::Send(id) => {
                let Some(cut) = refs.connections.sent(cx, id, done) else { return };
                if let Some(len) = cut.unreadable_len {
                    let bytes = cut.pos..cut.pos + u64::from(len);
                    return handlers.fetches.send_failed(refs, cut.file, bytes);
                }
                let why = refs.partitions.file_ended(cut.file, cut.pos);
                let why = why
                    .unwrap_or_else(|| format!("a sealed segment's file ends at byte {}", cut.pos));
                log_seldom!(error, "fetch: the response to {} is truncated: {why}", cut.peer);
            }
            Label::Log { slot, local } => refs.partitions.on_log_done(cx, slot, local, done),
            Label::SyncFs(drive) => refs.partitions.on_syncfs(cx, drive, done.result.err()),
            Label::WriteBack(drive) => cx.disk.on_write_back(drive.into()),
            Label::StopSyncFs => refs.partitions.on_stop_syncfs(cx, done.result.err()),
            Label::JournalCommit(index) => refs.partitions.on_commit_done(cx, index, done),
            Label::JournalFile(index) => refs.partitions.on_journal_file_done(cx, index, done),
            Label::Fetch(id) => handlers.fetches.done(refs, id, done),
            Label::DiskRead { drive, task } => {
                handlers.fetches.disk_read_done(refs, drive.into(), task, done)
            }
            Label::Load(number) => handlers.fetches.load_done(refs, number, done),
            Label::InternalRead => handlers.internal.advance_reads(refs, Some(done)),
        }
    }

    /// Resumes the work that waited for another thread, or whose deadline has passed.
    fn wake_due(&mut self) {
        let (refs, handlers) = &mut self.split();
        refs.connections.receive_handshakes(&mut refs.cx);
        handlers.fetches.receive_downloads(refs);
        handlers.fetches.wake_due(refs);
        refs.connections.advance_logins(&mut refs.cx);
        self.partitions.schedule_due(self.events.now(), &mut self.work);
    }

    /// Internal appends precede the clients' requests, so that producers cannot starve them.
    fn stage_internal_appends(&mut self) {
        if self.handlers.internal.has_queued_appends() {
            let (refs, handlers) = &mut self.split();
            handlers.internal.stage_appends(refs, &mut handlers.produce);
        }
    }

    /// Submits each log's writes and flushes, then passes on acks and wakes waiting fetches.
    fn plan_logs(&mut self) {
        let (refs, Handlers { fetches, forwarder, internal, markers, log_events, .. }) =
            &mut self.split();
        refs.partitions.plan_scheduled(&mut refs.cx, log_events);
        let acked = log_events.acks.iter().map(|(ack, _)| RequestId::of(ack.waiter).conn);
        refs.connections.prefetch(acked, Need::Response);
        for (ack, log_start) in log_events.acks.drain(..) {
            let request = RequestId::of(ack.waiter);
            if is_internal(ack.waiter) {
                internal.acked(&ack);
                if markers.acked(&ack) {
                    forwarder.wake_coordinator();
                }
            } else if let Some(state) = refs.connections.state_mut(request) {
                let response = ack_response(&ack, log_start, state, refs.cx.metrics);
                refs.connections.respond(request, response);
            }
        }
        // Lookups in a replaced log fail first, because the woken fetches may find the new log.
        for (handle, why) in log_events.replaced.drain(..) {
            fetches.fail_lookups(refs.connections, handle, &why);
            internal.log_replaced(handle, &why);
        }
        refs.cx.work.begin_turn();
        fetches.retry_awaiting_memory(refs);
        fetches.notify(refs, &mut log_events.woken);
    }

    /// Holds back the new acks of topics with `remote.acks`, and releases what the bucket has.
    #[inline(never)]
    fn step_remote_acks(&mut self) {
        let now = self.events.now();
        for ack in self.handlers.log_events.uncopied.drain(..) {
            self.connections.note_remote_ack(RequestId::of(ack.ack.waiter).conn);
            self.handlers.remote_acks.hold(HeldResponse::Ack(ack), &mut self.partitions, now);
        }
        for covered in self.handlers.remote_acks.take_covered(&self.partitions) {
            match covered {
                HeldResponse::Coordinator(to, reply) => self.call_answered(to, reply),
                HeldResponse::Ack(UncopiedAck { mut ack, log_start, .. }) => {
                    let request = RequestId::of(ack.waiter);
                    ack.stamps.settled = now;
                    if let Some(state) = self.connections.state_mut(request) {
                        let response = ack_response(&ack, log_start, state, &mut self.metrics);
                        self.connections.respond(request, response);
                    }
                }
            }
        }
        let is_stopping = !matches!(self.lifecycle, Lifecycle::Serving);
        let (refs, handlers) = &mut self.split();
        handlers.remote_acks.expire(refs, is_stopping);
    }

    /// Sends the responses that are ready. Any that become ready meanwhile wait for the next
    /// iteration.
    fn send_responses(&mut self) {
        for _ in 0..self.connections.to_send() {
            let Some(id) = self.connections.next_to_send() else { break };
            let (refs, handlers) = &mut self.split();
            refs.cx.work.begin_turn();
            // A send costs more than a small fetch, so pipelined fetches share one.
            for _ in 1..FETCHES_PER_SEND_MAX {
                if !refs.connections.has_fetch_behind_response(id) {
                    break;
                }
                refs.connections.encode_ready(&mut refs.cx, id);
                if !refs.connections.can_queue_more(id) {
                    break;
                }
                handlers.fetches.start_next(refs, id);
            }
            refs.connections.send(&mut refs.cx, id);
            // A queued fetch may now be at the front.
            handlers.fetches.start_next(refs, id);
        }
        self.connections.end_sends();
    }

    /// Submits the cold reads that the fetches of this iteration have queued.
    fn submit_disk_reads(&mut self) {
        if self.handlers.fetches.has_loads() || self.disk.has_waiting_reads() {
            let (refs, handlers) = &mut self.split();
            while let Some(conn) = refs.cx.disk.next_reload() {
                handlers.fetches.begin_reload(refs, conn);
            }
            handlers.fetches.submit_disk_reads(refs);
            self.disk.submit_streamed_reads(&mut self.events);
        }
    }

    fn close_stalled(&mut self) {
        let (refs, _) = &mut self.split();
        refs.connections.close_stalled(&mut refs.cx);
        self.cancel_abandoned();
    }

    fn cancel_abandoned(&mut self) {
        while let Some(fetch) = self.connections.next_abandoned() {
            self.handlers.fetches.cancel(fetch);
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
