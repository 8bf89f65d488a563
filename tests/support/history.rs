//! A model of one partition with transactions: the list of its batches, and what follows from it.

use std::collections::BTreeSet;

use ringlog_engine::format::batch::{Attributes, Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::record::records;
use ringlog_engine::format::txn_index::AbortedTxn;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// `id` is the value of each record.
    Data {
        id: u64,
        sequence: i32,
        records: i32,
        transactional: bool,
    },
    Commit,
    Abort,
}

/// One batch. Its producer is -1 if it has none.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub base: i64,
    pub producer: i64,
    pub epoch: i16,
    pub content: Content,
}

impl Entry {
    pub fn end(&self) -> i64 {
        match self.content {
            Content::Data { records, .. } => self.base + i64::from(records),
            Content::Commit | Content::Abort => self.base + 1,
        }
    }

    pub fn is_marker(&self) -> bool {
        matches!(self.content, Content::Commit | Content::Abort)
    }

    pub fn is_transactional(&self) -> bool {
        !matches!(self.content, Content::Data { transactional: false, .. })
    }

    /// Encodes a batch with data, as a producer sends it.
    pub fn bytes(&self) -> Vec<u8> {
        let Content::Data { id, sequence, records, transactional } = self.content else {
            panic!("only the log makes markers")
        };
        let mut builder = BatchBuilder::new();
        builder.producer(self.producer, self.epoch, sequence);
        builder.attributes(Attributes(0).with_transactional(transactional));
        (0..records).for_each(|_| builder.append(None, Some(&id.to_be_bytes()), &[], -1));
        builder.finish(Codec::None, None).unwrap().to_vec()
    }

    /// Decodes the whole batches in `bytes`.
    pub fn decode_all(bytes: &[u8]) -> Vec<Entry> {
        let entries = scan(bytes).map(|batch| {
            assert!(batch.crc_ok());
            let header = batch.header;
            let record = records(batch.payload(), &header).next().unwrap().unwrap();
            let content = match (header.is_control(), record.key) {
                (true, Some([0, 0, 0, 0])) => Content::Abort,
                (true, Some([0, 0, 0, 1])) => Content::Commit,
                _ => Content::Data {
                    id: u64::from_be_bytes(record.value.unwrap().try_into().unwrap()),
                    sequence: header.base_sequence,
                    records: header.records_count,
                    transactional: header.is_transactional(),
                },
            };
            let (producer, epoch) = (header.producer_id, header.producer_epoch);
            Entry { base: header.base_offset, producer, epoch, content }
        });
        entries.collect()
    }
}

/// The batches of a partition, in order.
#[derive(Copy, Clone, Debug)]
pub struct History<'a>(pub &'a [Entry]);

impl History<'_> {
    pub fn before(self, end: i64) -> Self {
        History(&self.0[..self.0.partition_point(|entry| entry.base < end)])
    }

    pub fn end(self) -> i64 {
        self.0.last().map_or(0, Entry::end)
    }

    /// The epoch of a producer's last batch or marker.
    pub fn epoch(self, producer: i64) -> Option<i16> {
        self.0.iter().rfind(|entry| entry.producer == producer).map(|entry| entry.epoch)
    }

    /// A producer's last batch with data, if it has this epoch.
    pub fn last_data(self, producer: i64, epoch: i16) -> Option<Entry> {
        let last = self.0.iter().rfind(|entry| entry.producer == producer && !entry.is_marker());
        last.copied().filter(|entry| entry.epoch == epoch)
    }

    pub fn next_sequence(self, producer: i64, epoch: i16) -> i32 {
        match self.last_data(producer, epoch).map(|entry| entry.content) {
            Some(Content::Data { sequence, records, .. }) => sequence + records,
            _ => 0,
        }
    }

    /// The first offsets and producers of the open transactions, oldest first.
    pub fn open(self) -> Vec<(i64, i64)> {
        let mut open: Vec<(i64, i64)> = Vec::new();
        for entry in self.0.iter().filter(|entry| entry.is_transactional()) {
            if entry.is_marker() {
                open.retain(|(_, producer)| *producer != entry.producer);
            } else if open.iter().all(|(_, producer)| *producer != entry.producer) {
                open.push((entry.base, entry.producer));
            }
        }
        open
    }

    pub fn last_stable(self) -> i64 {
        self.open().first().map_or(self.end(), |(first, _)| *first)
    }

    /// The entries of all `.txnindex` files.
    pub fn aborted(self) -> Vec<AbortedTxn> {
        self.0.iter().filter_map(|entry| self.aborted_by(entry.base)).collect()
    }

    /// The transaction that the batch at this offset aborts, if any.
    pub fn aborted_by(self, last_offset: i64) -> Option<AbortedTxn> {
        let with_marker = self.before(last_offset + 1);
        let marker = with_marker.0.last().filter(|entry| entry.content == Content::Abort)?;
        let open = self.before(last_offset).open();
        let (first_offset, producer_id) = *open.iter().find(|txn| txn.1 == marker.producer)?;
        let last_stable_offset = with_marker.last_stable();
        Some(AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset })
    }

    /// The batches that a `read_committed` consumer must get.
    pub fn committed(self) -> Vec<Entry> {
        let is_committed = |at: usize, entry: &Entry| {
            let mut own = self.0[at..].iter().filter(|later| later.producer == entry.producer);
            own.find(|later| later.is_marker()).is_some_and(|end| end.content == Content::Commit)
        };
        let stable = self.before(self.last_stable()).0.iter().enumerate();
        let data = stable.filter(|(_, entry)| !entry.is_marker());
        let kept = data.filter(|(at, entry)| !entry.is_transactional() || is_committed(*at, entry));
        kept.map(|(_, entry)| *entry).collect()
    }
}

/// Filters one fetch as Kafka's consumer does, given the producers and first offsets of the aborted
/// transactions that came with it.
pub fn without_aborted(fetched: &[Entry], aborted: &[(i64, i64)]) -> Vec<Entry> {
    let (mut upcoming, mut aborting) = (aborted.to_vec(), BTreeSet::new());
    let is_kept = |entry: &&Entry| {
        let begun = upcoming.extract_if(.., |(_, first)| *first < entry.end());
        aborting.extend(begun.map(|(producer, _)| producer));
        if entry.content == Content::Abort {
            aborting.remove(&entry.producer);
        }
        let is_aborted = entry.is_transactional() && aborting.contains(&entry.producer);
        !entry.is_marker() && !is_aborted
    };
    fetched.iter().filter(is_kept).copied().collect()
}
