//! Filters aborted transactions for a `ReadCommitted` consumer.
//!
//! The consumer requests the list of aborted transactions only after a fetch has returned
//! transactional batches, and caches it.

use std::collections::BTreeMap;

use ringlog_wire::format::batch::{BatchHeader, BatchRef};
use ringlog_wire::format::record::records;
use ringlog_wire::format::stored;
use ringlog_wire::protocol::aborted::AbortedResponse;
use ringlog_wire::types::Offset;

/// The transactions of a partition that a consumer knows about.
#[derive(Debug, Default)]
pub(crate) struct TransactionFilter {
    /// The first offset of each aborted transaction, keyed by producer id and marker offset.
    aborted: BTreeMap<(i64, i64), i64>,
    /// `aborted` is complete for records below this offset.
    known_to: i64,
    /// The offset at which the next list request starts.
    next: i64,
    /// `aborted` must be complete up to this offset before the fetched records are delivered.
    needed_to: i64,
    /// The first offset of each open transaction that is not known to abort, by producer id.
    open: BTreeMap<i64, i64>,
}

/// A transaction that the server did not list but whose marker says abort. Some of its records have
/// already been delivered.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unlisted {
    pub(crate) producer_id: i64,
    pub(crate) first: i64,
    pub(crate) last: i64,
}

impl TransactionFilter {
    pub(crate) fn from(position: i64) -> TransactionFilter {
        TransactionFilter { next: position.max(0), ..TransactionFilter::default() }
    }

    /// True if the list of aborted transactions covers those of these batches that precede `end`.
    pub(crate) fn covers(&mut self, bytes: &[u8], end: i64) -> bool {
        let headers = stored::scan(bytes).map(|found| found.header);
        let in_question = headers.filter(|header| {
            header.is_transactional() && !header.is_control() && header.next_offset() <= end
        });
        self.needed_to = in_question.map(|header| header.base_offset + 1).max().unwrap_or(0);
        self.needed_to <= self.known_to
    }

    /// The offset from which aborted transactions must be listed before the fetched records can be
    /// delivered, if any.
    pub(crate) fn missing_from(&self) -> Option<Offset> {
        Offset::new(self.next).filter(|_| self.needed_to > self.known_to)
    }

    /// Adds a response. Returns false if it has nothing new. Repeating the request would not help
    /// then, but the log may have changed, so the next request is a fetch.
    pub(crate) fn add_aborted(&mut self, answer: &AbortedResponse, position: i64) -> bool {
        let (next, known_to) = (answer.next.get(), answer.known_to.get());
        let is_new = next > self.next || known_to > self.known_to;
        self.aborted.retain(|(_, last), _| *last >= position);
        self.aborted.extend(
            answer
                .transactions
                .iter()
                .map(|one| ((one.producer_id, one.last.get()), one.first.get())),
        );
        (self.next, self.known_to) = (self.next.max(next), self.known_to.max(known_to));
        if !is_new {
            self.needed_to = 0;
        }
        is_new
    }

    pub(crate) fn known_to(&self) -> i64 {
        self.known_to
    }

    /// True if the records of this batch were aborted.
    pub(crate) fn is_aborted(&self, header: &BatchHeader) -> bool {
        if !header.is_transactional() {
            return false;
        }
        // A producer has one transaction at a time, so only the first that ends after the batch can
        // contain it.
        let (producer, base) = (header.producer_id, header.base_offset);
        let ends = self.aborted.range((producer, base)..=(producer, i64::MAX)).next();
        ends.is_some_and(|(_, first)| *first <= header.last_offset())
    }

    /// Tracks transactions through batches that are about to be delivered from `position` on.
    ///
    /// If the server has lost its list, only the marker reveals an abort, and the records are
    /// filtered from then on. Returns the transaction if some were delivered earlier.
    pub(crate) fn follow(&mut self, bytes: &[u8], position: i64) -> Option<Unlisted> {
        let mut late = None;
        for found in stored::scan(bytes) {
            let header = &found.header;
            if !header.is_transactional() || header.next_offset() <= position {
                continue;
            }
            let (producer_id, last) = (header.producer_id, header.last_offset());
            if !header.is_control() {
                if header.records_count > 0 && !self.is_aborted(header) {
                    self.open.entry(producer_id).or_insert(header.base_offset.max(position));
                }
                continue;
            }
            let Some(first) = self.open.remove(&producer_id) else { continue };
            if is_abort(&found) && !self.aborted.contains_key(&(producer_id, last)) {
                self.aborted.insert((producer_id, last), first);
                if first < position {
                    late = late.or(Some(Unlisted { producer_id, first, last }));
                }
            }
        }
        late
    }
}

/// True for an abort marker, whose key is a version followed by type 0.
fn is_abort(found: &BatchRef<'_>) -> bool {
    let marker = records(found.payload(), &found.header).next();
    let key = marker.and_then(|marker| marker.ok()?.key);
    found.crc_ok() && key.and_then(|key| key.get(2..4)) == Some(&[0, 0])
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog_wire::format::batch::{Attributes, Codec, assign, scan};
    use ringlog_wire::format::builder::BatchBuilder;
    use ringlog_wire::protocol::aborted::AbortedTransaction;

    /// A batch of two records of a transaction, or the marker that ends one.
    fn batch(producer: i64, base: i64, marker: Option<bool>) -> Vec<u8> {
        let mut builder = BatchBuilder::new();
        let attributes = Attributes(0).with_transactional(true);
        match marker {
            Some(commits) => builder.append(Some(&[0, 0, 0, u8::from(commits)]), None, &[], 1),
            None => (0..2).for_each(|_| builder.append(None, Some(b"value"), &[], 1)),
        }
        builder.attributes(attributes.with_control(marker.is_some()));
        builder.producer(producer, 0, if marker.is_some() { -1 } else { 0 });
        let mut batch = builder.finish(Codec::None, None).unwrap().to_vec();
        assign(&mut batch, base, 0).unwrap();
        batch
    }

    fn answer(next: i64, known_to: i64, listed: &[(i64, i64, i64)]) -> AbortedResponse {
        let at = |raw| Offset::new(raw).unwrap();
        let transaction = |(producer_id, first, last): &(i64, i64, i64)| AbortedTransaction {
            producer_id: *producer_id,
            first: at(*first),
            last: at(*last),
        };
        let transactions = listed.iter().map(transaction).collect();
        AbortedResponse { next: at(next), known_to: at(known_to), transactions }
    }

    /// The base offsets of the filtered batches.
    fn left_out(transactions: &TransactionFilter, bytes: &[u8]) -> Vec<i64> {
        let data = scan(bytes).map(|found| found.header).filter(|header| !header.is_control());
        let left_out = data.filter(|header| transactions.is_aborted(header));
        left_out.map(|header| header.base_offset).collect()
    }

    /// The list may take several responses to reach the last batch.
    #[test]
    fn the_server_is_asked_until_its_list_covers_the_batches() {
        let bytes = [batch(1, 10, None), batch(2, 12, None), batch(1, 14, Some(false))].concat();
        let mut transactions = TransactionFilter::from(10);
        assert!(!transactions.covers(&bytes, 15));
        assert_eq!(transactions.missing_from(), Offset::new(10));
        assert!(transactions.add_aborted(&answer(15, 10, &[(1, 10, 14)]), 10));
        assert_eq!(transactions.missing_from(), Offset::new(15));
        assert!(transactions.add_aborted(&answer(40, 40, &[(2, 30, 32)]), 10));
        assert_eq!(transactions.missing_from(), None);
        assert!(transactions.covers(&bytes, 15));
        assert_eq!(transactions.follow(&bytes, 10), None);
        assert_eq!(left_out(&transactions, &bytes), [10]);
        assert!(!transactions.covers(&batch(1, 50, None), 52));
        assert!(!transactions.add_aborted(&answer(40, 40, &[]), 10), "nothing new");
        assert_eq!(transactions.missing_from(), None, "it is not asked again and again");
    }

    /// Without the server's list, aborted records are delivered only if their marker comes in a
    /// later fetch, and the consumer then gets an error.
    #[test]
    fn a_hole_in_the_list_is_noticed() {
        let all = [batch(1, 0, None), batch(1, 2, None), batch(1, 4, Some(false))];
        let mut transactions = TransactionFilter::from(0);
        transactions.add_aborted(&answer(5, 5, &[]), 0);
        assert_eq!(transactions.follow(&all.concat(), 0), None);
        assert_eq!(left_out(&transactions, &all.concat()), [0, 2], "its own marker tells");

        let mut transactions = TransactionFilter::from(0);
        transactions.add_aborted(&answer(5, 5, &[]), 0);
        assert_eq!(transactions.follow(&all[0], 0), None);
        let late = Unlisted { producer_id: 1, first: 0, last: 4 };
        assert_eq!(transactions.follow(&all[1..].concat(), 2), Some(late));
        assert_eq!(left_out(&transactions, &all[1]), [2], "no more of it");
        assert_eq!(transactions.follow(&all[1..].concat(), 2), None, "it is told once");
        // A marker without records before it aborts nothing, so it need not be listed.
        assert_eq!(transactions.follow(&batch(1, 5, Some(false)), 5), None);
    }
}
