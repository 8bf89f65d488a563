//! The checker of all records outside transactions. It notes what each producer was told, and
//! compares that with every complete read of a log.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{LOGS, PLAIN};

/// The durability and the offset that an ack has reported for a batch.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Promise {
    /// Otherwise the batch survives only the end of the process.
    pub is_durable: bool,
    /// `None` for a duplicate whose offset the server has forgotten.
    pub base: Option<i64>,
}

#[derive(Debug)]
struct Batch {
    log: usize,
    keys: Vec<u8>,
    padding: usize,
    /// The log had durable records up to here before the batch was first sent.
    base_min: i64,
    /// The life of its topic and the process in which it was acked.
    acked_in: Option<(Life, u32)>,
    /// `None` before the ack, and after a loss that the ack allowed.
    promise: Option<Promise>,
    is_damaged: bool,
}

/// Counts the deletions and creations of a topic. It is odd from the request for a deletion to the
/// ack of the next creation, while nobody knows which topic has answered.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Life(u32);

#[derive(Debug, Default)]
struct Log {
    life: Life,
    durable_end: i64,
    /// The highest offsets of a DeleteRecords that was acked, and of one that was sent.
    start_min: i64,
    start_max: i64,
    damaged: Vec<Range<i64>>,
}

/// A record that a consumer has read.
#[derive(Debug)]
pub struct Found {
    pub key: u8,
    pub value: Vec<u8>,
}

/// What a read must find, as of its beginning.
pub struct Due {
    log: usize,
    life: Life,
    process: u32,
    start_min: i64,
    batches: Vec<usize>,
}

#[derive(Debug, Default)]
pub struct Ledger {
    /// A batch is known by its position here.
    batches: Vec<Batch>,
    logs: [Log; LOGS.len()],
    process: u32,
    producer_ids: BTreeSet<i64>,
    /// The offset of each commit that the group has sent, and the number of the last acked one.
    commits: Vec<i64>,
    pub acked_commit: Option<usize>,
}

/// The batch that a record's value names, and the record's index in it.
pub fn origin(value: &[u8]) -> (usize, usize) {
    (u32::from_be_bytes(*value.first_chunk().unwrap()) as usize, value[4].into())
}

impl Ledger {
    pub fn producer_id_given(&mut self, id: i64) {
        assert!(self.producer_ids.insert(id), "producer id {id} was given out twice");
    }

    pub fn new_batch(&mut self, log: usize, keys: Vec<u8>, padding: usize) -> usize {
        let (base_min, acked_in, promise) = (self.logs[log].durable_end, None, None);
        let is_damaged = false;
        self.batches.push(Batch { log, keys, padding, base_min, acked_in, promise, is_damaged });
        self.batches.len() - 1
    }

    pub fn value(&self, batch: usize, index: usize) -> Vec<u8> {
        let mut value = [&(batch as u32).to_be_bytes()[..], &[index as u8]].concat();
        value.resize(value.len() + self.batches[batch].padding, batch as u8);
        value
    }

    pub fn life(&self, log: usize) -> Life {
        self.logs[log].life
    }

    pub fn exists(&self, log: usize) -> bool {
        self.life(log).0.is_multiple_of(2)
    }

    /// Call this before "plain" is deleted, and again when it has been created.
    pub fn next_life(&mut self) {
        for log in PLAIN {
            self.logs[log] = Log { life: Life(self.life(log).0 + 1), ..Log::default() };
        }
        self.excuse_plain();
    }

    /// Allows "plain" to have lost records and deletions. It still must not double or change any.
    pub fn excuse_plain(&mut self) {
        for log in PLAIN {
            (self.logs[log].durable_end, self.logs[log].start_min) = (0, 0);
        }
        for batch in self.batches.iter_mut().filter(|batch| PLAIN.contains(&batch.log)) {
            (batch.promise, batch.base_min, batch.is_damaged) = (None, 0, false);
        }
    }

    /// Takes the ack of a batch that was sent in this `life` of its topic.
    pub fn acked(&mut self, batch: usize, life: Life, promise: Promise) {
        let log = self.batches[batch].log;
        if life != self.life(log) || !self.exists(log) {
            return;
        }
        let (batch, log) = (&mut self.batches[batch], &mut self.logs[log]);
        (batch.acked_in, batch.promise) = (Some((life, self.process)), Some(promise));
        if let Promise { is_durable: true, base: Some(base) } = promise {
            log.durable_end = log.durable_end.max(base + batch.keys.len() as i64);
        }
    }

    /// With `remote.acks`, what a reader has seen must stay, as if it were acked.
    pub fn was_read<'a>(&mut self, found: impl Iterator<Item = (&'a i64, &'a Found)>) {
        for (offset, Found { value, .. }) in found {
            let (number, index) = origin(value);
            let promise = &mut self.batches[number].promise;
            let base = promise.and_then(|it| it.base).or(Some(offset - index as i64));
            *promise = Some(Promise { is_durable: true, base });
        }
    }

    /// Takes a log's statement that a producer's sequence ends before this batch does.
    pub fn sequence_lacks(&self, batch: usize) {
        let Batch { log, promise, .. } = self.batches[batch];
        let has_excuse = promise.is_none() || !self.logs[log].damaged.is_empty();
        assert!(has_excuse, "{:?} has acked batch {batch}, and expects it again", LOGS[log]);
    }

    pub fn durable_end(&self, log: usize) -> i64 {
        self.logs[log].durable_end
    }

    /// Returns the number of a new offset commit, and its offset: the log's durable end.
    pub fn new_commit(&mut self, log: usize) -> (usize, i64) {
        self.commits.push(self.durable_end(log));
        (self.commits.len() - 1, self.durable_end(log))
    }

    pub fn committed_offset(&self, commit: usize) -> i64 {
        self.commits[commit]
    }

    pub fn deletion_sent(&mut self, log: usize, before: i64) {
        self.logs[log].start_max = self.logs[log].start_max.max(before);
    }

    pub fn deletion_acked(&mut self, log: usize, before: i64) {
        self.logs[log].start_min = self.logs[log].start_min.max(before);
    }

    pub fn damage(&mut self, log: usize, batch: usize, offsets: Range<i64>) {
        self.batches[batch].is_damaged = true;
        self.logs[log].damaged.push(offsets);
    }

    pub fn damaged(&self, log: usize) -> &[Range<i64>] {
        &self.logs[log].damaged
    }

    /// `has_lost_cache` says that records may be gone which were written, but not flushed.
    pub fn process_ended(&mut self, has_lost_cache: bool) {
        self.process += 1;
        for batch in self.batches.iter_mut().filter(|_| has_lost_cache) {
            batch.promise.take_if(|promise| !promise.is_durable);
        }
    }

    pub fn due(&self, log: usize) -> Due {
        let is_due =
            |batch: &Batch| batch.log == log && batch.promise.is_some() && !batch.is_damaged;
        let batches = (0..self.batches.len()).filter(|at| is_due(&self.batches[*at])).collect();
        let Log { life, start_min, .. } = self.logs[log];
        Due { log, life, process: self.process, start_min, batches }
    }

    /// Returns false if the server was restarted or the topic deleted since the read began.
    pub fn is_current(&self, due: &Due) -> bool {
        (due.life, due.process) == (self.life(due.log), self.process) && self.exists(due.log)
    }

    pub fn check_start(&self, due: &Due, start: i64) {
        let (name, Due { start_min, .. }) = (LOGS[due.log], due);
        assert!(start >= *start_min, "{name:?} starts at {start}, and was deleted to {start_min}");
        let start_max = self.logs[due.log].start_max;
        assert!(start <= start_max || name.0 == "t", "{name:?} has lost all before {start}");
    }

    /// Checks the records of a log, which has these `offsets`. Returns how many of the due ones
    /// compaction has removed.
    pub fn check(&self, due: &Due, offsets: Range<i64>, found: &BTreeMap<i64, Found>) -> u64 {
        let (name, mut offset_of, mut last_of_key) = (LOGS[due.log], BTreeMap::new(), [-1; 256]);
        for (&offset, Found { key, value }) in found.range(offsets.start..) {
            let (number, index) = origin(value);
            let batch = &self.batches[number];
            let what = || format!("{name:?} has at {offset} record {index} of {number}, {batch:?}");
            let sent = (batch.log, batch.keys[index], self.value(number, index));
            assert_eq!((due.log, *key, value.clone()), sent, "changed: {}", what());
            assert_eq!(offset_of.insert((number, index), offset), None, "doubled: {}", what());
            let base = batch.promise.and_then(|promise| promise.base);
            assert!(base.is_none_or(|base| base + index as i64 == offset), "moved: {}", what());
            let life = batch.acked_in.map_or(due.life, |(life, _)| life);
            assert_eq!(life, due.life, "of a deleted topic: {}", what());
            last_of_key[usize::from(*key)] = offset;
        }
        let mut compacted = 0;
        for (&number, batch) in due.batches.iter().map(|at| (at, &self.batches[*at])) {
            let Promise { is_durable, base } = batch.promise.unwrap();
            // The high watermark may be the durable offset.
            let may_be_hidden = !is_durable && batch.acked_in.unwrap().1 == self.process;
            for (index, key) in batch.keys.iter().enumerate() {
                let offset_min = base.unwrap_or(batch.base_min) + index as i64;
                let is_hidden = may_be_hidden && base.is_none_or(|_| offset_min >= offsets.end);
                if offset_of.contains_key(&(number, index))
                    || offset_min < offsets.start
                    || is_hidden
                {
                    continue;
                }
                let is_replaced = name.0 == "t" && last_of_key[usize::from(*key)] > offset_min;
                assert!(is_replaced, "{name:?} at {offsets:?} has lost batch {number}, {batch:?}");
                compacted += 1;
            }
        }
        compacted
    }
}
