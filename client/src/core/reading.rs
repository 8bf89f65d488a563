//! A consumer's position in a partition. [`LogCursor`] decodes fetch responses and advances past
//! their records. It detects log truncation, corrupt batches and inconsistent responses.

use std::ops::Range;

use super::batches::Decoder;
use super::error::{Cause, ServerError};
use super::transactions::{TransactionFilter, Unlisted};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::batch::BatchHeader;
use ringlog_wire::format::record::Record;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::aborted::AbortedResponse;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::fetch::{Isolation, PartData};
use ringlog_wire::types::Offset;

/// Maximum consecutive empty responses while the log has more records.
const EMPTY_RESPONSES_MAX: u32 = 10;

#[derive(Copy, Clone, Debug)]
pub(crate) struct CursorOptions {
    pub(crate) isolation: Isolation,
    pub(crate) skip_damage: bool,
}

pub(crate) struct LogCursor {
    topic: String,
    partition: u32,
    position: i64,
    /// Leader epoch of the last batch read; -1 if unknown. Each fetch carries it, so that the
    /// server can detect truncation.
    epoch: i32,
    rules: CursorOptions,
    /// Used only with `ReadCommitted`.
    transactions: TransactionFilter,
    /// Consecutive empty responses while the log has more records.
    empty_responses: u32,
}

impl LogCursor {
    pub(crate) fn new(
        topic: &str,
        partition: u32,
        position: i64,
        rules: CursorOptions,
    ) -> LogCursor {
        LogCursor {
            topic: topic.to_owned(),
            partition,
            position,
            epoch: -1,
            rules,
            transactions: TransactionFilter::from(position),
            empty_responses: 0,
        }
    }

    pub(crate) fn partition(&self) -> u32 {
        self.partition
    }

    pub(crate) fn position(&self) -> i64 {
        self.position
    }

    pub(crate) fn epoch(&self) -> i32 {
        self.epoch
    }

    /// `epoch` is the leader epoch of the batch before `offset`, or -1.
    pub(crate) fn seek(&mut self, offset: i64, epoch: i32) {
        (self.position, self.epoch) = (offset, epoch);
        self.transactions = TransactionFilter::from(offset);
    }

    /// Checks by the batch headers that a response lets the consumer advance. `scan_end` is where
    /// it stops, if anywhere; no transaction was open before that.
    pub(crate) fn check_progress(
        &mut self,
        part: &PartData<'_>,
        scan_end: Option<i64>,
    ) -> Result<(), Cause> {
        let end = part.head.high_watermark;
        let walked = Decoder::walk(part.bytes, end).map_err(|what| self.error_here(&what))?;
        if walked.batches == 0 && walked.cut {
            return Err(self.error_here("the server sent only a part of the first batch"));
        }
        if walked.batches > 0 && walked.next <= self.position {
            return Err(self.error_here("the server sent only batches before this offset"));
        }
        let is_readable = self.rules.isolation == Isolation::ReadUncommitted
            || scan_end.is_some_and(|end| self.position < end);
        self.empty_responses = match walked.batches == 0 && is_readable && self.position < end {
            true => self.empty_responses + 1,
            false => 0,
        };
        if self.empty_responses > EMPTY_RESPONSES_MAX {
            self.empty_responses = 0;
            return Err(
                self.error_here(&format!("the server sends nothing, but the log ends at {end}"))
            );
        }
        Ok(())
    }

    /// True if the fetched records can be delivered. Otherwise the aborted transactions must be
    /// listed (see [`Self::missing_from`]) and the records refetched.
    pub(crate) fn can_deliver(&mut self, part: &PartData<'_>) -> Result<bool, Cause> {
        if self.rules.isolation == Isolation::ReadUncommitted {
            return Ok(true);
        }
        if !self.transactions.covers(part.bytes, part.head.high_watermark) {
            return Ok(false);
        }
        match self.transactions.follow(part.bytes, self.position) {
            Some(late) if !self.rules.skip_damage => {
                Err(self.error_here(&late_abort_message(&late)))
            }
            _ => Ok(true),
        }
    }

    /// The offset from which aborted transactions must be listed, if any.
    pub(crate) fn missing_from(&self) -> Option<Offset> {
        self.transactions.missing_from()
    }

    /// Adds the server's list of aborted transactions.
    pub(crate) fn add_aborted(&mut self, answer: &AbortedResponse) -> Result<(), Cause> {
        if self.transactions.add_aborted(answer, self.position) {
            return Ok(());
        }
        let end = self.transactions.known_to();
        Err(self
            .error_here(&format!("the server's list of aborted transactions ends at offset {end}")))
    }

    /// Calls `visit` with each record and its leader epoch, and advances the position. The batches
    /// behind a compressed one remain in `part`. Returns the corrupt offsets that it has skipped.
    pub(crate) fn hand_out(
        &mut self,
        decoder: &mut Decoder,
        part: &mut PartData<'_>,
        visit: &mut impl FnMut(&Record<'_>, i32),
    ) -> Result<Option<Range<i64>>, Cause> {
        let (asked, end) = (self.position, part.head.high_watermark);
        let left_out = |header: &BatchHeader| {
            self.rules.isolation == Isolation::ReadCommitted && self.transactions.is_aborted(header)
        };
        let done = decoder.hand_out(&mut part.bytes, (asked, end), left_out, visit);
        self.position = done.position;
        self.epoch = done.epoch.unwrap_or(self.epoch);
        let Some(fault) = done.fault else { return Ok(None) };
        match fault.next.filter(|next| self.rules.skip_damage && *next <= end) {
            Some(next) => Ok(Some(self.skip(next))),
            // Deliver the records before the fault first. The next fetch starts at the fault, and
            // the server's error then names the file, the bytes and the next valid offset.
            None if fault.next.is_none() && self.position > asked => Ok(None),
            None => Err(self.error_here(&fault.what)),
        }
    }

    /// Skips corrupt batches. They may contain a leader epoch change, so the epoch becomes unknown.
    fn skip(&mut self, next: i64) -> Range<i64> {
        let from = self.position;
        self.seek(next, -1);
        from..next
    }

    /// Handles a partition's fetch error. Succeeds only for corruption that is to be skipped.
    pub(crate) fn refused(&mut self, part: &PartData<'_>) -> Result<Range<i64>, Cause> {
        let head = &part.head;
        let error = ServerError::read(Api::Fetch, head.error, part.bytes)?;
        match (error.code(), error.detail) {
            (Some(ErrorCode::OffsetOutOfRange), _) => {
                let (start, end) = (head.start, head.high_watermark);
                Err(Cause::OutOfRange { offset: self.position, start, end })
            }
            (Some(ErrorCode::CorruptMessage), Detail::Damage { next, .. })
                if self.rules.skip_damage && next > self.position =>
            {
                Ok(self.skip(next))
            }
            (_, Detail::Diverged { epoch, end }) => Err(Cause::Cut {
                topic: self.topic.clone(),
                partition: self.partition,
                offset: self.position,
                last_epoch: self.epoch,
                end,
                epoch,
            }),
            _ => Err(Cause::Server(error)),
        }
    }

    /// An error about the records at this position.
    pub(crate) fn error_here(&self, what: &str) -> Cause {
        Cause::Records {
            topic: self.topic.clone(),
            partition: self.partition,
            offset: self.position,
            what: what.to_owned(),
        }
    }
}

fn late_abort_message(late: &Unlisted) -> String {
    let Unlisted { producer_id, first, last } = late;
    format!(
        "records of producer {producer_id} from offset {first} on were delivered, but the marker \
         at offset {last} says that they were aborted. The server has lost a list of aborted \
         transactions: to rebuild it, stop the server and run `ringlog index-rebuild --all` on \
         the partition's directory"
    )
}

#[cfg(test)]
mod tests {
    use ringlog_wire::protocol::fetch::PartHead;
    use ringlog_wire::types::Handle;

    use super::*;

    #[test]
    fn a_scan_of_committed_records_does_not_ask_a_silent_server_for_ever() {
        let head = PartHead { handle: Handle(1), error: 0, start: 0, high_watermark: 5, len: 0 };
        let rules = CursorOptions { isolation: Isolation::ReadCommitted, skip_damage: false };
        let gives_up = |scan_end| {
            let (mut cursor, empty) =
                (LogCursor::new("t", 0, 0, rules), PartData { head, bytes: &[] });
            (0..=EMPTY_RESPONSES_MAX).any(|_| cursor.check_progress(&empty, scan_end).is_err())
        };
        assert!(gives_up(Some(5)));
        assert!(!gives_up(None), "an open transaction may hold the records back");
    }
}
