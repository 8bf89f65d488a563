//! The verification of one connection's Produce request. While the coordinator's answer is due, the
//! connection holds its frame and reads no other, so nothing overtakes the batch.

use std::collections::HashMap;

use ringlog_kafka::Code;

use crate::metadata::rights::Rights;
use crate::types::Handle;

/// The transaction that a Produce request names for its batches.
#[derive(Debug, Default)]
pub(in crate::shard) struct TransactionClaim {
    /// Empty for a native request, whose transaction the coordinator finds by the producer id.
    pub transactional_id: String,
    /// Under the old protocol, the producer has added the partitions itself.
    pub verify_only: bool,
}

#[derive(Debug, Default)]
pub(in crate::shard) struct VerificationState {
    pub question: Option<Question>,
    /// How often the coordinator was asked about the batch that is next.
    pub attempts: u8,
    /// The coordinator's errors that no batch has taken yet.
    pub refusals: HashMap<Handle, Code>,
}

/// A request for verification that has no answer yet.
#[derive(Debug)]
pub(in crate::shard) struct Question {
    pub producer_id: i64,
    /// The rights by which the coordinator judges it.
    pub rights: Rights,
}

impl VerificationState {
    pub fn is_waiting(&self) -> bool {
        self.question.is_some()
    }
}
