//! Producer ids, epochs and sequence numbers, by which the server deduplicates resent batches.

use std::time::{Duration, Instant};

use super::error::ServerError;
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::batch::{self, Attributes};
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::format::sequence::sequence_add;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::offsets::{InitProducerRequest, InitProducerResponse};

/// Maximum unacked batches per partition for an idempotent producer. The server remembers this
/// many, so it can deduplicate all of them after a lost connection.
pub const IDEMPOTENT_IN_FLIGHT_MAX: usize = 64;

/// For this long, an ack proves that the server knows the producer. Clients are not told
/// `--producer-expiration`, but any useful value is longer.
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
pub(crate) struct ProducerIdentity {
    id: i64,
    epoch: i16,
    next: i32,
    /// Send time of the newest batch that the server is known to have.
    confirmed_at: Option<Instant>,
    is_transactional: bool,
}

impl ProducerIdentity {
    /// A new id or epoch starts at sequence number 0.
    pub(crate) fn new(got: InitProducerResponse) -> ProducerIdentity {
        let InitProducerResponse { producer_id: id, epoch } = got;
        ProducerIdentity { id, epoch, next: 0, confirmed_at: None, is_transactional: false }
    }

    /// The identity of one transaction.
    pub(crate) fn transactional(got: InitProducerResponse) -> ProducerIdentity {
        ProducerIdentity { is_transactional: true, ..ProducerIdentity::new(got) }
    }

    /// False in a transaction, whose epoch changes only when it ends.
    pub(crate) fn is_renewable(&self) -> bool {
        !self.is_transactional
    }

    /// True if the server knows this producer and so rejects a batch after a gap. An unknown
    /// producer may start at any sequence number: of two batches in flight, the server could reject
    /// the first and store the second, and [`Self::is_in_log`] would then hold for the first
    /// (KAFKA-15591).
    pub(crate) fn is_confirmed(&self, now: Instant) -> bool {
        self.confirmed_at.is_some_and(|at| now.saturating_duration_since(at) < CONFIRMED_FOR)
    }

    pub(crate) fn set_confirmed_at(&mut self, sent_at: Option<Instant>) {
        self.confirmed_at = sent_at;
    }

    /// The request for an epoch bump, which must follow a rejected batch.
    pub(crate) fn renewal(&self) -> InitProducerRequest<'static> {
        InitProducerRequest { producer_id: self.id, epoch: self.epoch, ..new_id() }
    }

    /// Writes the id, epoch and next sequence number into a sealed batch.
    ///
    /// # Panics
    /// If `batch` is shorter than a batch header.
    pub(crate) fn stamp(&self, batch: &mut [u8]) {
        let stamped = batch::set_producer(batch, self.id, self.epoch, self.next);
        stamped.expect("a finished batch has a header");
    }

    /// Sets the id, epoch and next sequence number of a batch before it is sealed.
    pub(crate) fn mark(&self, batch: &mut BatchBuilder) {
        batch.producer(self.id, self.epoch, self.next);
        if self.is_transactional {
            batch.attributes(Attributes(0).with_transactional(true));
        }
    }

    /// Consumes the sequence numbers of a stamped or marked batch.
    pub(crate) fn take(&mut self, records: u32) -> Sequences {
        let first = self.next;
        self.next = sequence_add(first, records.cast_signed());
        Sequences { first, records }
    }

    /// True if a batch rejected as out of order is a duplicate: it was stored over an earlier
    /// connection, and the server no longer remembers its offset.
    pub(crate) fn is_in_log(&self, sequences: Sequences, error: &ServerError) -> bool {
        let Detail::Sequence { epoch, next } = error.detail else { return false };
        // Distance from the batch's first sequence number to the one that the server expects,
        // modulo 2^31. After a gap it is negative and wraps into the upper half.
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
        let identity = ProducerIdentity::new(InitProducerResponse { producer_id: 7, epoch: 3 });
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
