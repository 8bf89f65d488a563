//! Producer ids and sequence numbers. With them the server recognises a batch that is sent a second
//! time, so that it is stored only once. [`super::sending`] keeps the batches and sends them again.

use std::time::{Duration, Instant};

use super::error::ServerError;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::batch;
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::format::sequence::sequence_add;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::{InitProducerRequest, InitProducerResponse};

/// The most batches that an idempotent producer may have unacked in a partition. The server
/// remembers this many, so after a lost connection it can recognise each of them.
pub const IDEMPOTENT_IN_FLIGHT_MAX: usize = 64;

/// A stored batch shows for this long that the server knows its producer. The server forgets silent
/// producers after `--producer-expiration`, which clients are not told; any useful value is longer.
const CONFIRMED_FOR: Duration = Duration::from_secs(5);

/// The sequence numbers of a batch: one for each record.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sequences {
    pub(crate) first: i32,
    pub(crate) records: u32,
}

/// A producer's id, epoch and next sequence number in one partition. Partitions may share the id,
/// but each has its own epoch and sequence numbers.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Identity {
    id: i64,
    epoch: i16,
    next: i32,
    /// The time at which the newest batch was sent that the server is known to have.
    confirmed_at: Option<Instant>,
}

impl Identity {
    /// Begins with a new id or a new epoch. Either starts at sequence number 0.
    pub(crate) fn new(got: InitProducerResponse) -> Identity {
        Identity { id: got.producer_id, epoch: got.epoch, next: 0, confirmed_at: None }
    }

    /// True if the server knows this producer in the partition, so that it refuses a batch behind a
    /// gap. From an unknown producer it takes any sequence number: with two batches in flight it
    /// could refuse the first and store the second, and [`Self::is_in_log`] would then be true of
    /// the first (KAFKA-15591).
    pub(crate) fn is_confirmed(&self, now: Instant) -> bool {
        self.confirmed_at.is_some_and(|at| now.saturating_duration_since(at) < CONFIRMED_FOR)
    }

    pub(crate) fn set_confirmed_at(&mut self, sent_at: Option<Instant>) {
        self.confirmed_at = sent_at;
    }

    /// The request for the next epoch, which is needed after a batch was refused.
    pub(crate) fn renewal(&self) -> InitProducerRequest<'static> {
        InitProducerRequest { producer_id: self.id, epoch: self.epoch, ..new_id() }
    }

    /// Writes the id, the epoch and the next sequence number into a finished batch.
    ///
    /// # Panics
    /// If the bytes are shorter than a batch's header.
    pub(crate) fn stamp(&self, batch: &mut [u8]) {
        let stamped = batch::set_producer(batch, self.id, self.epoch, self.next);
        stamped.expect("a finished batch has a header");
    }

    /// Sets the id, the epoch and the next sequence number of a batch that is not finished yet.
    pub(crate) fn mark(&self, batch: &mut BatchBuilder) {
        batch.producer(self.id, self.epoch, self.next);
    }

    /// Takes the sequence numbers of a batch that was stamped or marked.
    pub(crate) fn take(&mut self, records: u32) -> Sequences {
        let first = self.next;
        self.next = sequence_add(first, records.cast_signed());
        Sequences { first, records }
    }

    /// True if a batch that was refused as out of order is in the log already. That happens when it
    /// was sent over an earlier connection, and the server no longer remembers its offset.
    pub(crate) fn is_in_log(&self, sequences: Sequences, error: &ServerError) -> bool {
        let Detail::Sequence { epoch, next } = error.detail else { return false };
        // The distance from the batch's first sequence number to the next that the server expects,
        // modulo 2^31. If earlier records are missing, it is negative and wraps to the upper half.
        let ahead = next.wrapping_sub(sequences.first) & i32::MAX;
        error.code() == Some(ErrorCode::OutOfOrderSequenceNumber)
            && epoch == self.epoch
            && ahead <= i32::MAX / 2
            && ahead.cast_unsigned() >= sequences.records
    }
}

/// The request for a new producer id.
pub(crate) fn new_id() -> InitProducerRequest<'static> {
    InitProducerRequest { transactional_id: None, timeout_ms: 0, producer_id: -1, epoch: -1 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog_wire::protocol::Api;

    fn in_log(first: i32, records: u32, epoch: i16, next: i32) -> bool {
        let identity = Identity { id: 7, epoch: 3, next: 0, confirmed_at: None };
        let error = ServerError {
            api: Api::Produce,
            number: ErrorCode::OutOfOrderSequenceNumber.code(),
            message: String::new(),
            detail: Detail::Sequence { epoch, next },
        };
        identity.is_in_log(Sequences { first, records }, &error)
    }

    #[test]
    fn what_the_log_is_past_is_in_it() {
        assert!(in_log(10, 5, 3, 15) && in_log(10, 5, 3, 90));
        assert!(!in_log(10, 5, 3, 10), "it is due");
        assert!(!in_log(10, 5, 3, 14), "no whole batch");
        assert!(!in_log(10, 5, 3, 7), "a gap: what was before it is missing");
        assert!(!in_log(10, 5, 4, 90), "of another epoch");
        assert!(in_log(i32::MAX - 1, 4, 3, 2) && !in_log(2, 4, 3, i32::MAX - 1));
    }
}
