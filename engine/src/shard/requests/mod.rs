//! Takes each request to its handler, within the budget of an iteration.
//!
//! | File          | Requests                                         |
//! |---------------|--------------------------------------------------|
//! | `native.rs`   | those of ringlog's own protocol                  |
//! | `kafka/`      | Kafka's                                          |
//! | `internal.rs` | the server's own, for its internal topics        |

pub(super) mod internal;

mod kafka;
mod native;

use super::coordinator::forward::Forwarder;
use super::coordinator::markers::PendingMarkers;
use super::event_loop::ids::ConnId;
use super::event_loop::stalls::Activity;
use super::fetch::Fetches;
use super::partitions::LogEvents;
use super::produce::Produce;
use super::produce::remote_acks::RemoteAcks;
use super::refs::ShardRefs;
use super::work::Continuation;
use crate::io::Io;
use internal::InternalRequests;
use kafka::{ProduceSplitter, handle_kafka};
use native::handle_native;

/// The parts that handle requests, and hold those that cannot be answered yet.
pub(super) struct Handlers {
    pub produce: Produce,
    pub fetches: Fetches,
    pub forwarder: Forwarder,
    pub internal: InternalRequests,
    pub markers: PendingMarkers,
    pub remote_acks: RemoteAcks,
    /// What the logs have reported for those requests in this iteration.
    pub log_events: LogEvents,
    splitter: ProduceSplitter,
}

impl Handlers {
    pub fn new(produce: Produce, fetches: Fetches) -> Handlers {
        let (forwarder, internal, markers, remote_acks, log_events, splitter) = Default::default();
        Handlers {
            produce,
            fetches,
            forwarder,
            internal,
            markers,
            remote_acks,
            log_events,
            splitter,
        }
    }

    /// Gives each connection with requests a light turn, and then resumes suspended work.
    #[inline]
    pub fn handle_requests<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        refs.cx.work.begin_requests();
        for _ in 0..refs.connections.to_read() {
            if !refs.cx.work.begin_turn() {
                break;
            }
            let Some(id) = refs.connections.next_to_read() else { break };
            self.handle_connection(refs, id);
        }
        if refs.cx.offload.has_jobs() {
            self.resume_offloaded(refs);
        }
        if let Some(end) = refs.cx.work.open_backlog() {
            while let Some(next) = refs.cx.work.next_of_backlog(end) {
                refs.cx.metrics.count(|sum| sum.backlog_turns += 1);
                self.resume(refs, next);
            }
        }
        self.produce.time_staged(&mut refs.cx);
    }

    #[inline(never)]
    fn resume_offloaded<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        let Some(finished) = refs.cx.offload.next_finished(self.produce.codecs()) else { return };
        // The next job may have finished too, with the same wake-up.
        refs.cx.events.stay_awake();
        while let Some(next) = refs.cx.offload.next_waiting() {
            self.resume(refs, next);
        }
        self.resume(refs, finished);
    }

    #[inline(never)]
    fn resume<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, suspended: Continuation) {
        match suspended {
            Continuation::Requests(id) => {
                refs.connections.resume_requests(id);
                return self.handle_connection(refs, id);
            }
            Continuation::Send(id) => refs.connections.resume_send(&mut refs.cx, id),
            Continuation::Task(_, id) => self.fetches.resume(refs, id),
        }
        refs.cx.events.end_step(Activity::Reads(suspended.conn()));
    }

    /// Handles a connection's requests, until it has no more or has to wait.
    #[inline(always)]
    fn handle_connection<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: ConnId) {
        let is_kafka = refs.connections.kafka(id).is_some();
        while let Some(frame) = refs.connections.next_request(&mut refs.cx, id) {
            let may_continue = if is_kafka {
                handle_kafka(refs, self, id, frame)
            } else {
                handle_native(refs, self, id, frame)
            };
            if !may_continue {
                break;
            }
        }
        // The other requests have timed themselves.
        if refs.cx.work.has_exceeded_turn() {
            refs.cx.events.end_step(Activity::Appends(id));
        }
    }
}
