//! The checker. Every response is evidence about a transaction: an answer to EndTxn, a record that
//! a read_committed fetch returns or skips, a stable offset. All evidence, from before and after
//! any power cut, must show the same outcome, and only a commit that was asked for may happen.

use std::collections::BTreeMap;
use std::ops::Range;

use super::PARTITIONS;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Open,
    /// The producer has sent its commit.
    InDoubt,
    Committed,
    Aborted,
}

#[derive(Debug)]
struct Transaction {
    /// The number of its transactional id, which has a consumer group of its own.
    id: usize,
    outcome: Outcome,
    /// The evidence for the outcome.
    evidence: &'static str,
    /// The commit of its own number as the group's offset was acked.
    has_offsets: bool,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub transaction: usize,
    /// A number that no other record has.
    pub serial: u32,
    pub key: u8,
}

/// The InitProducerId requests of one transactional id.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Inits {
    pub sent: u32,
    pub answered: u32,
}

#[derive(Debug, Default)]
pub struct History {
    transactions: Vec<Transaction>,
    /// The acked records of each partition, by offset.
    acked: [BTreeMap<i64, Record>; PARTITIONS.len()],
    /// The records that were acked as duplicates without an offset, until a reader finds them.
    pub unplaced: [Vec<Record>; PARTITIONS.len()],
    records: u32,
    pub inits: BTreeMap<usize, Inits>,
    /// Compaction and retention may remove records of the topic "t".
    pub may_remove: bool,
    /// The server has a table of producers that can be full.
    pub may_refuse_producers: bool,
    /// The partitions whose damaged batches were deleted before a remedy could bring them back.
    pub lost_batches: Vec<(&'static str, i32)>,
    /// How often a reader found a committed record compacted away.
    pub compacted: u64,
    pub fenced: u64,
    pub timeouts: u64,
    pub failovers: u64,
    /// The requests that may turn `remote.acks` off, which aborts the open transactions of a topic.
    pub releases_sent: u64,
    pub releases_ended: u64,
    /// How often a producer was told of such an abort.
    pub released: u64,
}

impl History {
    pub fn with_removals() -> History {
        History { may_remove: true, ..History::default() }
    }

    pub fn begin(&mut self, id: usize) -> usize {
        let (outcome, evidence) = (Outcome::Open, "no commit was sent");
        self.transactions.push(Transaction { id, outcome, evidence, has_offsets: false });
        self.transactions.len() - 1
    }

    pub fn new_record(&mut self, transaction: usize, key: u8) -> Record {
        self.records += 1;
        Record { transaction, serial: self.records, key }
    }

    pub fn outcome(&self, transaction: usize) -> Outcome {
        self.transactions[transaction].outcome
    }

    pub fn count(&self, outcome: Outcome) -> u64 {
        self.transactions.iter().filter(|one| one.outcome == outcome).count() as u64
    }

    /// The offset after the last acked record.
    pub fn acked_end(&self, partition: usize) -> i64 {
        self.acked[partition].last_key_value().map_or(0, |(offset, _)| offset + 1)
    }

    pub fn is_acked(&self, partition: usize, offset: i64) -> bool {
        self.acked[partition].contains_key(&offset)
    }

    /// The first acked offset of the transactions that have not been seen to end.
    pub fn first_open(&self, partition: usize) -> Option<i64> {
        let is_open = |record: &Record| self.outcome(record.transaction) == Outcome::Open;
        self.acked[partition].iter().find(|(_, record)| is_open(record)).map(|(offset, _)| *offset)
    }

    pub fn records_acked(&mut self, partition: usize, base: i64, records: &[Record]) {
        for (offset, record) in (base..).zip(records) {
            let before = self.acked[partition].insert(offset, *record);
            assert_eq!(before, None, "{:?} acks offset {offset} twice", PARTITIONS[partition]);
        }
    }

    pub fn offsets_acked(&mut self, transaction: usize) {
        self.transactions[transaction].has_offsets = true;
    }

    pub fn commit_sent(&mut self, transaction: usize) {
        if self.outcome(transaction) == Outcome::Open {
            self.transactions[transaction].outcome = Outcome::InDoubt;
        }
    }

    pub fn observe(&mut self, number: usize, seen: Outcome, evidence: &'static str) {
        let known = &mut self.transactions[number];
        match (known.outcome, seen) {
            (Outcome::InDoubt, _) | (Outcome::Open, Outcome::Aborted) => {
                (known.outcome, known.evidence) = (seen, evidence);
            }
            (outcome, _) => assert!(
                outcome == seen,
                "transaction {number} is {outcome:?} ({}), but also {seen:?} ({evidence})",
                known.evidence
            ),
        }
    }

    fn may_lose_records(&self, partition: usize) -> bool {
        self.may_remove && PARTITIONS[partition].0 == "t"
    }

    pub fn log_start_seen(&self, partition: usize, start: i64) {
        let name = PARTITIONS[partition];
        assert!(start == 0 || self.may_lose_records(partition), "{name:?} starts at {start}");
    }

    /// Takes the records that a read_committed consumer got for a range of offsets.
    pub fn fetched(&mut self, partition: usize, range: Range<i64>, read: &BTreeMap<i64, Record>) {
        for (offset, record) in read {
            self.observe(record.transaction, Outcome::Committed, "a fetch returned its record");
            if self.unplaced[partition].extract_if(.., |it| it == record).count() > 0 {
                self.records_acked(partition, *offset, &[*record]);
            }
            let (name, acked) = (PARTITIONS[partition], self.acked[partition].get(offset));
            assert_eq!(Some(record), acked, "offset {offset} of {name:?} was not acked so");
        }
        let acked = self.acked[partition].range(range).map(|(offset, record)| (*offset, *record));
        let skipped: Vec<_> = acked.filter(|(offset, _)| !read.contains_key(offset)).collect();
        for (offset, Record { transaction, key, .. }) in skipped {
            let replaces = |later: &Record| {
                let outcome = self.outcome(later.transaction);
                later.key == key && matches!(outcome, Outcome::Committed | Outcome::InDoubt)
            };
            let later = self.acked[partition].range(offset + 1..).map(|(_, record)| record);
            let mut later = later.chain(&self.unplaced[partition]);
            if self.may_lose_records(partition) && later.any(replaces) {
                self.compacted += u64::from(self.outcome(transaction) == Outcome::Committed);
            } else {
                self.observe(transaction, Outcome::Aborted, "a fetch skipped its record");
            }
        }
    }

    /// The transactions of this id whose offsets were acked so far.
    pub fn with_offsets(&self, id: usize) -> Vec<usize> {
        let all = self.transactions.iter().enumerate();
        all.filter(|(_, one)| one.id == id && one.has_offsets).map(|(number, _)| number).collect()
    }

    /// Takes a group's stable offset, or -1. `acked` is [`Self::with_offsets`] before the request.
    pub fn stable_offset_seen(&mut self, offset: i64, acked: &[usize]) {
        if let Ok(transaction) = usize::try_from(offset) {
            self.observe(transaction, Outcome::Committed, "OffsetFetch returned its offset");
        }
        for transaction in acked.iter().filter(|number| **number as i64 > offset) {
            self.observe(*transaction, Outcome::Aborted, "OffsetFetch returned an older offset");
        }
    }
}
