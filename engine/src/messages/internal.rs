//! Appends and reads that other threads of the server request through a shard's mailbox, for
//! internal topics such as `__consumer_offsets`. Limits on connections do not apply to them.
//!
//! Each request brings a channel for its one reply, so the shard never blocks. A sender waits for
//! its replies before it sends more, which bounds the shard's queues.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use super::reply::CallReply;
use crate::errors::ErrorCode;
use crate::format::damage::Suspect;
use crate::log::Waiter;
use crate::request_error::RequestError;
use crate::types::{Handle, Offset};

#[derive(Debug)]
pub enum InternalRequest {
    /// Appends one record batch. The reply comes when it is durable.
    Append { handle: Handle, batch: Vec<u8> },
    /// Reads from the batch that holds `offset`, or from the start of the log if that is later. A
    /// batch above `batch_bytes_max` is refused with `MessageTooLarge`.
    Read { handle: Handle, offset: i64, batch_bytes_max: usize },
    /// Reports bytes of a log that have a wrong checksum, or that could not be read.
    Suspect { handle: Handle, suspect: Suspect },
    /// Asks for the offsets at which these leader epochs end.
    EpochEnds(Vec<PartitionEpoch>),
    /// Lets producers begin their transactions in partitions. The reply comes at once.
    Grant(Vec<PartitionGrant>),
    /// Ends transactions. The reply comes when each marker is durable or has failed, and the shard
    /// then wakes the coordinator's thread, which does not wait for it.
    Markers(Vec<PartitionMarker>),
    /// Passes on a large response. The reply confirms that the shard has taken it.
    Respond { to: Waiter, reply: CallReply },
    /// The same, for a response that must wait until the bucket has the internal topics' records.
    RespondWhenCopied { to: Waiter, reply: CallReply },
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionEpoch {
    pub handle: Handle,
    pub epoch: i32,
}

/// The coordinator's word that a partition belongs to a producer's ongoing transaction.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartitionGrant {
    pub handle: Handle,
    pub producer_id: i64,
    pub epoch: i16,
}

/// The end of a producer's transaction in one partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct PartitionMarker {
    pub handle: Handle,
    pub producer_id: i64,
    pub epoch: i16,
    pub commit: bool,
}

#[derive(Debug)]
pub enum InternalReply {
    Done,
    /// The result of each marker, in the order of the request: an offset before which its
    /// transaction has ended.
    Markers(Vec<Result<Offset, InternalError>>),
    /// Record batches, of which the last may be incomplete. Those from offset `end` on are not
    /// known to be durable, and must be ignored.
    Batches {
        bytes: Vec<u8>,
        end: i64,
        /// The place of the bytes, for a report of damage.
        place: Suspect,
    },
    /// The log is damaged here, and can be read again from `next` on.
    Damaged {
        next: i64,
    },
    EndOfLog,
    /// `None` stands for a partition that is not open, or that never had the epoch.
    EpochEnds(Vec<Option<i64>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InternalError {
    pub code: ErrorCode,
    pub why: String,
}

impl InternalError {
    pub fn storage(why: impl Into<String>) -> InternalError {
        InternalError { code: ErrorCode::KafkaStorageError, why: why.into() }
    }

    pub fn stopping() -> InternalError {
        InternalError { code: ErrorCode::ShuttingDown, why: "the server is stopping".into() }
    }
}

impl From<RequestError> for InternalError {
    fn from(error: RequestError) -> InternalError {
        InternalError { code: error.code, why: error.message }
    }
}

pub type InternalResult = Result<InternalReply, InternalError>;

/// A request from another thread of the server, with the channel for its reply.
#[derive(Debug)]
pub struct InternalCall {
    pub(crate) request: InternalRequest,
    pub(crate) reply: ReplySender,
}

impl InternalCall {
    /// The receiver is disconnected if the shard ends without a reply.
    pub fn new(request: InternalRequest) -> (Box<InternalCall>, Receiver<InternalResult>) {
        let (sender, receiver) = sync_channel(1);
        (Box::new(InternalCall { request, reply: ReplySender(sender) }), receiver)
    }
}

#[derive(Debug)]
pub(crate) struct ReplySender(SyncSender<InternalResult>);

impl ReplySender {
    pub fn send(self, result: InternalResult) {
        // A thread that has ended needs no reply.
        let _ = self.0.try_send(result);
    }
}
