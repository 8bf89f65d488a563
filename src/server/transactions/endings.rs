//! Holds the response to an EndTxn with `remote.acks` until its markers are durable.
//!
//! The response waits for the next tick anyway, and readers see a marker only once a tick has it.
//! A tick that began at the decision would miss the markers, so a consumer would find the committed
//! records one tick after their producer has learnt of the commit.

use std::collections::HashMap;

use super::CallResult;
use crate::messages::{Caller, ReturnAddress};
use crate::server::state_store::MonotonicMs;

/// A full or offline partition delays the response by no more than this.
const WAIT_MS: i64 = 250;

struct HeldEnding {
    id: String,
    result: CallResult,
    until: MonotonicMs,
}

#[derive(Default)]
pub(super) struct Endings {
    /// The transactional id of each such request in this round.
    served: HashMap<ReturnAddress, String>,
    /// The responses, oldest first.
    held: Vec<HeldEnding>,
}

impl Endings {
    pub fn note(&mut self, caller: Caller, id: &str) {
        self.served.insert(caller.address(), id.to_owned());
    }

    /// Takes the responses to the noted requests out of a round's `replies`.
    pub fn hold(&mut self, replies: &mut Vec<CallResult>, now: MonotonicMs) {
        if self.served.is_empty() {
            return;
        }
        for result in std::mem::take(replies) {
            match self.served.remove(&result.0.address()) {
                Some(id) => self.held.push(HeldEnding { id, result, until: now + WAIT_MS }),
                None => replies.push(result),
            }
        }
        self.served.clear();
    }

    /// Takes the responses that are due.
    pub fn release(
        &mut self,
        lacks_markers: impl Fn(&str) -> bool,
        now: MonotonicMs,
    ) -> impl Iterator<Item = CallResult> {
        let is_due = move |one: &mut HeldEnding| one.until <= now || !lacks_markers(&one.id);
        self.held.extract_if(.., is_due).map(|one| one.result)
    }

    pub fn next_deadline(&self) -> Option<MonotonicMs> {
        self.held.first().map(|oldest| oldest.until)
    }
}
