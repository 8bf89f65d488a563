//! The checker of all records outside transactions. It notes what each producer was told, and
//! compares that with every complete read of a log.
//!
//! Without `remote.acks`, a failover may take the end of a log of "plain". The ledger keeps the
//! least that the bucket must have of it, and excuses only what lies behind that.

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
    /// The moment before it was first sent.
    sent_after: Moment,
    /// It was acked or read with `remote.acks`.
    is_copied: bool,
    /// The number of the failover that was allowed to lose it, and the offset in its ack.
    excused: Option<(u32, i64)>,
}

/// The part of a log that acks have promised: it is deleted up to `start`, and durable up to `end`.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
struct Bounds {
    start: i64,
    end: i64,
}

impl Bounds {
    /// Returns true if that has changed them.
    fn raise(&mut self, to: Bounds) -> bool {
        let raised = Bounds { start: self.start.max(to.start), end: self.end.max(to.end) };
        std::mem::replace(self, raised) != raised
    }
}

/// A snapshot of the acked offsets in each log of the topic "plain" that ticks cover. A tick that
/// begins after the snapshot must protect them against a failover.
#[derive(Copy, Clone, Debug)]
pub struct Moment {
    process: u32,
    failovers: u32,
    logs: [Option<(Life, Bounds)>; PLAIN.len()],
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
    /// Offsets whose bytes a power cut had destroyed, between a damaged batch and an intact one.
    torn: Vec<Range<i64>>,
    /// The topic has had `remote.acks` since before the batch with this number was first sent.
    remote_from: Option<usize>,
    /// Every tick includes the log. Otherwise it may be uncopied, or be catching up.
    is_in_cut: bool,
    /// The bucket has at least this.
    copied: Bounds,
    /// The bucket has this too, unless the log has gone offline in this process.
    ticked: Bounds,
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

/// The numbers of asynchronously acked batches that a failover may lose, and that it must keep.
#[derive(Default)]
pub struct Excuses {
    pub granted: u64,
    pub denied: u64,
}

#[derive(Debug, Default)]
pub struct Ledger {
    /// A batch is known by its position here.
    batches: Vec<Batch>,
    logs: [Log; LOGS.len()],
    process: u32,
    failovers: u32,
    /// "plain" has got `remote.acks`, but no tick is known to have the setting.
    is_switch_pending: bool,
    /// The batches before this one may have been stored in a "plain" that is deleted.
    first_after_deletion: usize,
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
        self.batches.push(Batch {
            log,
            keys,
            padding,
            base_min: self.logs[log].durable_end,
            acked_in: None,
            promise: None,
            is_damaged: false,
            sent_after: self.now(),
            is_copied: false,
            excused: None,
        });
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
        for batch in self.batches.iter_mut().filter(|batch| PLAIN.contains(&batch.log)) {
            (batch.promise, batch.base_min, batch.is_damaged) = (None, 0, false);
            (batch.is_copied, batch.excused) = (false, None);
        }
    }

    pub fn plain_deleted(&mut self) {
        self.first_after_deletion = self.batches.len();
    }

    /// Takes the settings of a new topic, which the bucket has. It is in the cut if it is copied.
    pub fn created(&mut self, topic: &str, is_copied: bool, has_remote_acks: bool) {
        for (log, _) in self.logs.iter_mut().zip(LOGS).filter(|(_, name)| name.0 == topic) {
            log.is_in_cut = is_copied || has_remote_acks;
            log.remote_from = has_remote_acks.then_some(0);
        }
    }

    pub fn has_remote_acks(&self, log: usize) -> bool {
        self.logs[log].remote_from.is_some()
    }

    fn is_remote(&self, batch: usize) -> bool {
        self.logs[self.batches[batch].log].remote_from.is_some_and(|first| batch >= first)
    }

    /// Call this before `remote.acks=false` is sent for "plain", and after `true` was acked.
    pub fn switch_plain(&mut self, has_remote_acks: bool) {
        self.is_switch_pending = has_remote_acks;
        for log in PLAIN {
            self.logs[log].remote_from = has_remote_acks.then_some(self.batches.len());
        }
    }

    pub fn switch_copied(&mut self) {
        self.is_switch_pending = false;
    }

    pub fn now(&self) -> Moment {
        let logs = PLAIN.map(|log| {
            let Log { life, start_min, durable_end, is_in_cut, .. } = self.logs[log];
            is_in_cut.then_some((life, Bounds { start: start_min, end: durable_end }))
        });
        Moment { process: self.process, failovers: self.failovers, logs }
    }

    /// Notes that the bucket has a tick whose cut began after this moment. Returns true if that
    /// protects more than before.
    pub fn ticked_after(&mut self, moment: Moment) -> bool {
        let mut protects_more = false;
        for (log, then) in PLAIN.into_iter().zip(moment.logs) {
            let log = &mut self.logs[log];
            if let Some((life, bounds)) = then
                && (life, moment.failovers) == (log.life, self.failovers)
                && log.is_in_cut
            {
                protects_more |= log.ticked.raise(bounds);
            }
        }
        protects_more
    }

    /// Notes that a batch with a durable promise is in the bucket. A tick is a consistent cut, so
    /// the bucket also has all that was acked before the batch was sent.
    fn copied(&mut self, number: usize) {
        let Batch { log, sent_after, promise, ref keys, .. } = self.batches[number];
        let end = promise.and_then(|it| it.base).map_or(0, |base| base + keys.len() as i64);
        self.logs[log].copied.raise(Bounds { start: 0, end });
        self.batches[number].is_copied = true;
        self.ticked_after(sent_after);
    }

    /// An offline or unreadable log leaves the cut, and a successor withholds it until the operator
    /// accepts the loss. Call this before [`Ledger::process_ended`].
    pub fn plain_may_be_offline(&mut self) {
        for log in PLAIN {
            (self.logs[log].is_in_cut, self.logs[log].ticked) = (false, Bounds::default());
        }
    }

    /// Allows "plain" to have lost the records and deletions that the bucket need not have. It
    /// still must not double, move or change a record, or lose one before another that it keeps.
    pub fn excuse_uncopied(&mut self) -> Excuses {
        self.failovers += 1;
        if self.is_switch_pending {
            self.switch_plain(false);
        }
        for log in PLAIN {
            let log = &mut self.logs[log];
            log.durable_end = log.durable_end.min(log.copied.end);
            log.start_min = log.start_min.min(log.copied.start);
        }
        let mut excuses = Excuses::default();
        for batch in self.batches.iter_mut().filter(|it| PLAIN.contains(&it.log) && !it.is_copied) {
            let copied_end = self.logs[batch.log].copied.end;
            batch.base_min = batch.base_min.min(copied_end);
            let Some(Promise { base, .. }) = batch.promise else { continue };
            if base.is_some_and(|base| base < copied_end) {
                batch.is_copied = true;
                excuses.denied += 1;
            } else {
                (batch.promise, batch.excused) = (None, base.map(|base| (self.failovers, base)));
                excuses.granted += 1;
            }
        }
        excuses
    }

    /// Takes the ack of a batch that was sent in this `life` of its topic.
    pub fn acked(&mut self, number: usize, life: Life, promise: Promise) {
        let (log, is_remote) = (self.batches[number].log, self.is_remote(number));
        // An ack without an offset says that the batch was stored, perhaps before the deletion.
        let may_be_deleted =
            promise.base.is_none() && PLAIN.contains(&log) && number < self.first_after_deletion;
        if life != self.life(log) || !self.exists(log) || may_be_deleted {
            return;
        }
        let (batch, log) = (&mut self.batches[number], &mut self.logs[log]);
        (batch.acked_in, batch.promise) = (Some((life, self.process)), Some(promise));
        if let Promise { is_durable: true, base: Some(base) } = promise {
            log.durable_end = log.durable_end.max(base + batch.keys.len() as i64);
        }
        if promise.is_durable && is_remote {
            // The ack of a duplicate may rest on a tick of an earlier process.
            log.is_in_cut |= batch.sent_after.process == self.process;
            self.copied(number);
        }
    }

    pub fn was_acked(&self, batch: usize) -> bool {
        self.batches[batch].acked_in.is_some()
    }

    /// With `remote.acks`, what a reader has seen must stay, as if it were acked.
    pub fn was_read<'a>(&mut self, found: impl Iterator<Item = (&'a i64, &'a Found)>) {
        for (offset, Found { value, .. }) in found {
            let (number, index) = origin(value);
            if !self.is_remote(number) {
                continue;
            }
            let promise = &mut self.batches[number].promise;
            let base = promise.and_then(|it| it.base).or(Some(offset - index as i64));
            *promise = Some(Promise { is_durable: true, base });
            self.copied(number);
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
        let log = &mut self.logs[log];
        log.start_min = log.start_min.max(before);
        // No switch overlaps a deletion.
        if log.remote_from.is_some() {
            log.copied.raise(Bounds { start: before, end: 0 });
        }
    }

    pub fn damage(&mut self, log: usize, batch: usize, offsets: Range<i64>) {
        self.batches[batch].is_damaged = true;
        self.logs[log].damaged.push(offsets);
    }

    /// Recovery cannot tell these offsets from the damage before them. None of them is excused, so
    /// an acked record among them still counts as lost.
    pub fn torn_after_damage(&mut self, log: usize, offsets: Range<i64>) {
        self.logs[log].torn.push(offsets);
    }

    pub fn end_of_torn(&self, log: usize, start: i64) -> Option<i64> {
        self.logs[log].torn.iter().find(|torn| torn.start == start).map(|torn| torn.end)
    }

    pub fn damaged(&self, log: usize) -> &[Range<i64>] {
        &self.logs[log].damaged
    }

    /// `has_lost_cache` says that records may be gone which were written, but not flushed.
    pub fn process_ended(&mut self, has_lost_cache: bool) {
        self.process += 1;
        self.logs.iter_mut().for_each(|log| _ = log.copied.raise(log.ticked));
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

    pub fn may_have_deleted(&self, log: usize, offset: i64) -> bool {
        offset < self.logs[log].start_max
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
            let base = base.or(batch.excused.map(|(_, base)| base));
            assert!(base.is_none_or(|base| base + index as i64 == offset), "moved: {}", what());
            let life = batch.acked_in.map_or(due.life, |(life, _)| life);
            assert_eq!(life, due.life, "of a deleted topic: {}", what());
            last_of_key[usize::from(*key)] = offset;
        }
        self.check_excused(due.log, offsets.start, |number| offset_of.contains_key(&(number, 0)));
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

    /// A failover takes only the end of a log.
    fn check_excused(&self, log: usize, start: i64, is_found: impl Fn(usize) -> bool) {
        let of_log = self.batches.iter().enumerate().filter(|(_, batch)| batch.log == log);
        let excused = of_log.filter_map(|(number, batch)| Some((batch.excused?, number)));
        let mut first_lost = BTreeMap::new();
        for ((failover, base), number) in BTreeSet::from_iter(excused) {
            if is_found(number) {
                let (name, lost) = (LOGS[log], first_lost.get(&failover));
                assert_eq!(lost, None, "{name:?} has lost a batch before {number}, at {base}");
            } else if base >= start {
                first_lost.entry(failover).or_insert(number);
            }
        }
    }
}
