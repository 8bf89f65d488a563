//! The pipelined requests of one connection. They finish in any order, and leave in request order.

use std::collections::VecDeque;

use super::decoded::{Cost, DecodedBytes};
use super::queued_fetch::QueuedFetch;
use crate::deque::pop_front_if;
use crate::io::prefetch::prefetch_front;
use crate::protocol::api::RequestHeader;
use crate::shard::response::Response;
use crate::types::{Micros, WallMs};

#[derive(Debug)]
pub(crate) enum RequestState {
    /// Awaits its ack. `append_time` is the batches' LogAppendTime, or -1.
    Produce {
        append_time: WallMs,
        /// No flush makes the partition durable, so the ack must not say so.
        is_volatile: bool,
    },
    /// Awaits the flush of everything that was staged before it.
    Flush,
    /// Awaits the same, for a repeated batch whose offset the log has forgotten.
    ForgottenDuplicate,
    /// Awaits the checkpoint of the new log start offset.
    DeleteRecords,
    /// A fetch, which starts when it reaches the front.
    FetchQueued(Box<QueuedFetch>),
    /// Awaits the fetch or search with this task id.
    Task(u32),
    /// Awaits a response from another thread, or from its handler.
    Deferred,
    /// A native request that awaits the response to its translation into Kafka's protocol.
    Translated,
    Ready(Response),
}

#[derive(Debug)]
pub(crate) struct PendingRequest {
    /// The header of a native request. A Kafka request keeps its own with its unfinished response.
    pub header: Option<RequestHeader>,
    pub received: Micros,
    pub state: RequestState,
}

#[derive(Debug, Default)]
pub(super) struct RequestQueue {
    entries: VecDeque<PendingRequest>,
    /// The sequence number of the first entry.
    base: u32,
    /// The cost of each request, with the sequence number of its first entry.
    costs: VecDeque<(u32, Cost)>,
    /// The sum of [`Response::heap_bytes`] over the entries.
    ready_bytes: usize,
}

impl RequestQueue {
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_front(&self.entries);
        prefetch_front(&self.costs);
    }

    pub fn ready_bytes(&self) -> usize {
        self.ready_bytes
    }

    pub fn next_sequence(&self) -> u32 {
        self.base.wrapping_add(self.entries.len() as u32)
    }

    /// Adds an entry, and returns its sequence number.
    pub fn push(&mut self, request: PendingRequest) -> u32 {
        let sequence = self.next_sequence();
        self.entries.push_back(request);
        sequence
    }

    pub fn state_mut(&mut self, sequence: u32) -> Option<&mut RequestState> {
        Some(&mut self.entries.get_mut(sequence.wrapping_sub(self.base) as usize)?.state)
    }

    pub fn states(&self) -> impl Iterator<Item = &RequestState> {
        self.entries.iter().map(|request| &request.state)
    }

    /// The first entry that does not have its response yet.
    pub fn oldest_unanswered(&self) -> Option<&PendingRequest> {
        self.entries.iter().find(|request| !matches!(request.state, RequestState::Ready(_)))
    }

    /// Stores the response of an entry, and returns the increase of `ready_bytes`.
    pub fn respond(&mut self, sequence: u32, response: Response) -> usize {
        let Some(state) = self.state_mut(sequence) else { return 0 };
        let bytes = response.heap_bytes();
        *state = RequestState::Ready(response);
        self.ready_bytes += bytes;
        bytes
    }

    /// Returns true if the first entry has its response.
    pub fn has_ready(&self) -> bool {
        matches!(self.entries.front(), Some(PendingRequest { state: RequestState::Ready(_), .. }))
    }

    pub fn has_fetch_behind_response(&self) -> bool {
        let second = self.entries.get(1).map(|request| &request.state);
        matches!(second, Some(RequestState::FetchQueued(_))) && self.has_ready()
    }

    /// Removes the first entry if it has its response.
    #[inline]
    pub fn pop_ready(&mut self) -> Option<PendingRequest> {
        let RequestState::Ready(response) = &self.entries.front()?.state else { return None };
        self.ready_bytes -= response.heap_bytes();
        self.base = self.base.wrapping_add(1);
        pop_front_if(&mut self.entries, |_| true)
    }

    /// Takes the fetch out of the first entry, if one is queued there. Returns its sequence number.
    pub fn take_queued_fetch(&mut self) -> Option<(u32, Box<QueuedFetch>)> {
        let state = &mut self.entries.front_mut()?.state;
        match std::mem::replace(state, RequestState::Deferred) {
            RequestState::FetchQueued(fetch) => Some((self.base, fetch)),
            other => {
                *state = other;
                None
            }
        }
    }

    /// Charges the request whose entries are pushed next.
    pub fn charge(&mut self, cost: Cost, totals: &mut DecodedBytes) {
        totals.charge(cost);
        self.costs.push_back((self.next_sequence(), cost));
    }

    /// Releases the cost of each request whose successor has reached the front, or `all` costs.
    pub fn release(&mut self, all: bool, totals: &mut DecodedBytes) {
        let front = self.base;
        let has_begun = |(first, _): &(u32, Cost)| front.wrapping_sub(*first) as i32 >= 0;
        while (all || self.costs.get(1).is_some_and(has_begun))
            && let Some((_, cost)) = pop_front_if(&mut self.costs, |_| true)
        {
            totals.release(cost);
        }
    }

    pub fn capacity(&self) -> usize {
        self.entries.capacity()
    }

    pub fn shrink_to_fit(&mut self) {
        self.entries.shrink_to_fit();
        self.costs.shrink_to_fit();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_leave_in_request_order() {
        let mut queue = RequestQueue::default();
        let pending = |at| PendingRequest {
            header: None,
            received: Micros(at),
            state: RequestState::Deferred,
        };
        let first = queue.push(pending(1));
        let second = queue.push(pending(2));
        queue.respond(second, Response::Bytes(vec![2]));
        assert!(queue.pop_ready().is_none());
        queue.respond(first, Response::Bytes(vec![1]));
        assert_eq!(queue.pop_ready().unwrap().received, Micros(1));
        assert_eq!(queue.pop_ready().unwrap().received, Micros(2));
        assert!(queue.state_mut(first).is_none());
        assert_eq!(queue.ready_bytes(), 0);
    }
}
