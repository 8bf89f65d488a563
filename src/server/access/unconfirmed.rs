//! Holds back the response to a change until a tick has it, because a takeover or a restore would
//! otherwise undo it. The change itself is in force at once.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ringlog_kafka::{Code, Response};

use crate::messages::upload::CutSignal;
use crate::messages::{Call, Caller, ShardBox};
use crate::shard::guard::access::access_failure;

/// A remote ack waits as long, which is less than the clients' timeouts.
const WAIT_MAX: Duration = Duration::from_secs(10);
const NOT_COPIED: &str = "the change is in force on this server, but not in its bucket, so a \
                          takeover or a restore would undo it. It is copied when `ringlog remote \
                          status` says ok; if another server has taken over, repeat it there";

struct HeldResponse {
    generation: u64,
    deadline: Instant,
    caller: Caller,
    response: Response,
    failure: Response,
}

/// The default is that of a server without a bucket, which holds nothing back.
#[derive(Default)]
pub(super) struct UnconfirmedChanges {
    ticks: Option<Arc<CutSignal>>,
    /// The generation of the rules in the bucket.
    copied: u64,
    /// The shards' limits on requests in flight bound this.
    held: VecDeque<HeldResponse>,
}

impl UnconfirmedChanges {
    pub fn wait_for(&mut self, ticks: Arc<CutSignal>) {
        self.ticks = Some(ticks);
    }

    /// Responds once the rules of `generation` are in the bucket.
    pub fn respond(
        &mut self,
        call: &Call,
        response: Response,
        generation: u64,
        shards: &[ShardBox],
    ) {
        let Some(ticks) = self.ticks.as_ref().filter(|_| generation > self.copied) else {
            return call.caller.respond_when_applied(shards, &response);
        };
        ticks.request_tick();
        let failure = access_failure(&call.request, Code::REQUEST_TIMED_OUT, NOT_COPIED.into());
        let (deadline, caller) = (Instant::now() + WAIT_MAX, call.caller);
        self.held.push_back(HeldResponse { generation, deadline, caller, response, failure });
    }

    pub fn on_copied(&mut self, generation: u64, shards: &[ShardBox]) {
        self.copied = generation;
        while let Some(held) = self.held.pop_front_if(|it| it.generation <= generation) {
            held.caller.respond_when_applied(shards, &held.response);
        }
    }

    pub fn fail_overdue(&mut self, shards: &[ShardBox]) {
        while let Some(held) = self.held.pop_front_if(|it| it.deadline <= Instant::now()) {
            held.caller.respond_when_applied(shards, &held.failure);
        }
    }
}
