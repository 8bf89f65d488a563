//! Handles the messages in a shard's mailbox: partitions to open, close or alter, responses to
//! forwarded requests, internal requests, and requests for metrics.

use std::sync::Arc;

use ringlog_kafka::Response as KafkaResponse;

use super::connections::queue::RequestState;
use super::coordinator::{markers, native, verify};
use super::event_loop::ids::RequestId;
use super::event_loop::stalls::Activity;
use super::produce::remote_acks::HeldResponse;
use super::refs::ShardRefs;
use super::requests::internal::{InternalRead, epoch_ends};
use super::response::Response;
use super::{Lifecycle, Shard};
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::log::Waiter;
use crate::messages::internal::{InternalCall, InternalError, InternalReply, InternalRequest};
use crate::messages::{CallReply, ToControl, ToDispatcher, ToShard};
use crate::request_error::RequestError;

const MESSAGES_PER_ITERATION: usize = 64;
/// Longer responses of the group coordinator are refused while the buffer pool is over its limit.
const RESPONSE_BYTES_ASSURED: usize = 64 << 10;

impl<I: Io> Shard<I> {
    pub(super) fn read_inbox(&mut self) {
        // During start-up, open logs must seal and close their files before more are opened.
        let has_too_many_files = self.partitions.has_too_many_files(self.config.files_max);
        if matches!(self.lifecycle, Lifecycle::Opening)
            && has_too_many_files
            && self.events.is_busy()
        {
            return;
        }
        for _ in 0..MESSAGES_PER_ITERATION {
            let is_busy = self.events.is_busy();
            if matches!(self.lifecycle, Lifecycle::Opening)
                && self.partitions.waits_for_sealing(is_busy)
            {
                if is_busy {
                    return;
                }
                break;
            }
            let Ok(message) = self.inbox.try_recv() else { return };
            let opens = matches!(message, ToShard::Open(..));
            self.handle_message(message);
            self.events.end_step(Activity::Message);
            // Only one partition is opened per iteration while clients are served or while too
            // many files are open.
            let has_too_many_files = self.partitions.has_too_many_files(self.config.files_max);
            if opens && (matches!(self.lifecycle, Lifecycle::Serving) || has_too_many_files) {
                break;
            }
        }
        self.events.stay_awake();
    }

    /// Retries the messages that did not fit the control thread's mailbox. While any are left, or a
    /// connection waits to forward a request, the receivers are asked to wake the shard.
    pub(super) fn retry_held_messages(&mut self) {
        let is_waiting = !self.control.push_held() || self.connections.awaits_mailbox();
        if is_waiting && self.mailbox_wait.begin() {
            self.events.stay_awake();
        }
    }

    fn handle_message(&mut self, message: ToShard) {
        let (now, is_stopping) = (self.events.now(), self.is_stopping());
        let is_opening = matches!(self.lifecycle, Lifecycle::Opening);
        let (ShardRefs { cx, connections, partitions, guard }, handlers) = &mut self.split();
        if is_opening && !matches!(message, ToShard::Open(..)) {
            partitions.open_queued(cx);
        }
        match message {
            ToShard::Open(spec, None) if is_opening => partitions.open_at_start(cx, spec),
            ToShard::Open(spec, log) => partitions.open(cx, spec, log.map(|log| *log)),
            ToShard::OpenedAll => cx.control.send(ToControl::OpenedAll(partitions.recovered())),
            ToShard::Serve => {
                connections.serve(cx);
                // The next iteration answers the first roll call of the lease.
                cx.events.stay_awake();
                (self.lifecycle, self.serves_since) = (Lifecycle::Serving, now);
            }
            ToShard::Drop(handle) => partitions.delete(cx, handle, &mut handlers.log_events),
            ToShard::Offline { handle, why } => partitions.take_offline(handle, why, now),
            ToShard::Alter(handle, settings) => partitions.alter(handle, *settings, now),
            ToShard::StartSaved(handle, saved) => partitions.start_saved(handle, saved, now),
            ToShard::Compact(handle, order) => partitions.compact(cx, handle, *order),
            ToShard::Upload(order) => partitions.upload(*order, now, cx.events.wall()),
            ToShard::RemoveNow => partitions.remove_now(),
            ToShard::Catalogue(catalogue) => {
                guard.forget_verdicts();
                partitions.on_catalogue(&catalogue, now);
                self.catalogue = catalogue;
            }
            ToShard::Access(rules) => {
                connections.set_users(cx, &rules);
                guard.set_rules(rules);
            }
            ToShard::Groups(mailbox) => handlers.forwarder.groups_started(mailbox),
            ToShard::Reply { to, result: Ok(CallReply::Frame(body)) } => {
                connections.respond(RequestId::of(to), Response::Bytes(body));
            }
            ToShard::Reply { to, result: Ok(typed) } => self.call_answered(to, typed),
            ToShard::Reply { to, result: Err(error) } => {
                self.call_failed(to, RequestError::new(error.code, error.why));
            }
            ToShard::Barrier(held) => {
                if let Some((to, response)) = Arc::into_inner(held) {
                    self.control.send(ToDispatcher::Respond(to, response));
                }
            }
            ToShard::Inspected { .. } | ToShard::Uncleanable(_) if is_stopping => {}
            ToShard::Inspected { handle, base, result } => {
                partitions.with(handle, |open| open.log_mut().inspected(base, result));
            }
            ToShard::Uncleanable(handle) => {
                partitions.with(handle, |open| open.log_mut().give_up_compaction());
            }
            ToShard::Internal(call) => self.internal_call(*call),
            ToShard::Snapshot(empty) => {
                self.snapshots.push_back((self.partitions.begin_refresh(), empty))
            }
            ToShard::Stop => self.begin_stop(),
        }
    }

    fn internal_call(&mut self, InternalCall { request, reply }: InternalCall) {
        let is_stopping = self.is_stopping();
        let (refs, handlers) = &mut self.split();
        match request {
            InternalRequest::Respond { to, reply: answer } => {
                self.call_answered(to, answer);
                reply.send(Ok(InternalReply::Done));
            }
            InternalRequest::RespondWhenCopied { to, reply: answer } => {
                let response = HeldResponse::Coordinator(to, answer);
                handlers.remote_acks.hold(response, refs.partitions, refs.cx.events.now());
                reply.send(Ok(InternalReply::Done));
            }
            _ if is_stopping => reply.send(Err(InternalError::stopping())),
            InternalRequest::Append { handle, batch } => {
                handlers.internal.queue_append(refs, handle, &batch, reply);
            }
            InternalRequest::Read { handle, offset, batch_bytes_max } => {
                let read = InternalRead::new(handle, offset, batch_bytes_max);
                handlers.internal.read(refs, read, reply);
            }
            InternalRequest::Suspect { handle, suspect } => {
                refs.partitions.with(handle, |open| open.log_mut().suspect(suspect));
                reply.send(Ok(InternalReply::Done));
            }
            InternalRequest::Grant(grants) => {
                markers::grant(refs, &grants);
                reply.send(Ok(InternalReply::Done));
            }
            InternalRequest::Markers(all) => {
                if handlers.markers.append_markers(refs, &all, reply) {
                    handlers.forwarder.wake_coordinator();
                }
            }
            InternalRequest::EpochEnds(epochs) => reply.send(Ok(epoch_ends(refs, &epochs))),
        }
    }

    pub(super) fn call_answered(&mut self, to: Waiter, reply: CallReply) {
        let (request, (refs, _)) = (RequestId::of(to), &mut self.split());
        let is_translated =
            matches!(refs.connections.state_mut(request), Some(RequestState::Translated));
        let frame = match reply {
            CallReply::Frame(frame) => frame,
            CallReply::Typed(head, response) => match *response {
                KafkaResponse::AddPartitionsToTxn(answer)
                    if refs.connections.is_verification(request) =>
                {
                    return verify::answered(refs, request.conn, Ok(answer));
                }
                response if is_translated => {
                    return refs.connections.respond(request, native::response(response));
                }
                response => head.respond(&response).bytes,
            },
        };
        // This bounds the memory of large responses that clients request and do not read.
        if frame.len() > RESPONSE_BYTES_ASSURED && self.pool.in_use() > self.pool.bytes_max() {
            let why = format!("no memory for a response of {} bytes now: try again", frame.len());
            return self.call_failed(to, RequestError::new(ErrorCode::Overloaded, why));
        }
        self.connections.respond(request, Response::Bytes(frame));
    }

    /// Fails a forwarded request, or the verification that a connection waits for.
    fn call_failed(&mut self, to: Waiter, error: RequestError) {
        let (request, (refs, _)) = (RequestId::of(to), &mut self.split());
        if refs.connections.is_verification(request) {
            return verify::answered(refs, request.conn, Err(error.message));
        }
        refs.connections.fail(&mut refs.cx, request, error);
    }

    /// Works on a requested snapshot. With many changed partitions it takes several iterations.
    #[inline]
    pub(super) fn step_snapshot(&mut self) {
        let Some(&(refresh, _)) = self.snapshots.front() else { return };
        if self.partitions.step_refresh(refresh) {
            self.send_snapshot();
        }
        if !self.snapshots.is_empty() {
            self.events.stay_awake();
        }
    }

    /// Sends the histograms and a copy of the counters to the control thread.
    fn send_snapshot(&mut self) {
        let (_, empty) = self.snapshots.pop_front().expect("a snapshot was requested");
        let mut counters = self.metrics.counters();
        counters.add(&self.partitions.totals());
        counters.connections_open = self.connections.open() as u64;
        let recovered = self.partitions.recovered();
        counters.recovery_read_bytes = recovered.scanned_bytes;
        counters.recovery_cuts = recovered.cuts;
        counters.recovery_cut_bytes = recovered.cut_bytes;
        counters.offloaded_jobs = self.offload.jobs();
        counters.drives_bandwidth_limited = self.disk.bandwidth_limited_drives();
        self.events.report(&mut counters);
        self.control.send(ToDispatcher::Snapshot {
            shard: self.config.id,
            stages: self.metrics.swap_stages(empty),
            counters: Box::new(counters),
        });
    }
}
