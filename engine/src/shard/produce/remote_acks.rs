//! Holds responses back until the bucket has what they promise, for topics with `remote.acks`.
//!
//! What is durable before a cut begins is in that cut's tick. So a response waits for the first
//! tick whose cut is later than the response.

use std::collections::VecDeque;

use crate::errors::ErrorCode;
use crate::io::Io;
use crate::log::Waiter;
use crate::messages::CallReply;
use crate::request_error::RequestError;
use crate::shard::event_loop::ids::RequestId;
use crate::shard::partitions::{Partitions, UncopiedAck};
use crate::shard::refs::ShardRefs;
use crate::types::Micros;

/// This is shorter than the request timeouts of stock clients, so that they get an error first.
const TIMEOUT: Micros = Micros(10_000_000);
/// Connections bound their own requests, but leave them behind when they close.
const HELD_MAX: usize = 1 << 17;

pub(in crate::shard) enum HeldResponse {
    Ack(UncopiedAck),
    Coordinator(Waiter, CallReply),
}

struct Held {
    response: HeldResponse,
    /// The number of the last cut that had begun.
    cut: u64,
    deadline: Micros,
}

/// The responses, oldest first.
#[derive(Default)]
pub(in crate::shard) struct RemoteAcks {
    held: VecDeque<Held>,
    /// The tick with which they were last compared.
    checked_cut: u64,
}

impl RemoteAcks {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    #[inline]
    pub fn next_deadline(&self) -> Micros {
        self.held.front().map_or(Micros::NEVER, |oldest| oldest.deadline)
    }

    pub fn hold(&mut self, response: HeldResponse, partitions: &mut Partitions, now: Micros) {
        self.held.push_back(Held {
            response,
            cut: partitions.request_tick(),
            deadline: now.plus(TIMEOUT),
        });
    }

    /// Takes the responses that the last tick has covered.
    pub fn take_covered(&mut self, partitions: &Partitions) -> Vec<HeldResponse> {
        let (tick, mut covered) = (partitions.last_tick(), Vec::new());
        if std::mem::replace(&mut self.checked_cut, tick.cut) == tick.cut {
            return covered;
        }
        for _ in 0..self.held.len() {
            let held = self.held.pop_front().expect("they were just counted");
            let is_included = match &held.response {
                HeldResponse::Ack(ack) => partitions.has_copy(ack.handle, ack.end),
                HeldResponse::Coordinator(..) => tick.has_internal_topics,
            };
            if is_included && held.cut < tick.cut {
                covered.push(held.response);
            } else {
                self.held.push_back(held);
            }
        }
        covered
    }

    /// Fails the requests that have waited too long, or all if no tick will come.
    pub fn expire<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, is_stopping: bool) {
        let is_hopeless = is_stopping || refs.partitions.is_fenced();
        let why = match is_hopeless {
            true => "the server has stopped or was replaced before the bucket had the request",
            false => {
                "the bucket has not taken a request with remote.acks: see `ringlog remote status`"
            }
        };
        while is_hopeless
            || self.held.len() > HELD_MAX
            || self.next_deadline() <= refs.cx.events.now()
        {
            let (request, is_ack) = match self.held.pop_front().map(|held| held.response) {
                Some(HeldResponse::Ack(ack)) => (RequestId::of(ack.ack.waiter), true),
                Some(HeldResponse::Coordinator(to, _)) => (RequestId::of(to), false),
                None => return,
            };
            if is_ack && refs.connections.kafka(request.conn).is_some() {
                refs.connections
                    .respond(request, RequestError::new(ErrorCode::RequestTimedOut, why).into());
            } else {
                // The native protocol's retriable errors all say that a request has had no effect.
                refs.connections.close_because(&mut refs.cx, request.conn, why);
            }
        }
    }
}
