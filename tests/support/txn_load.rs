//! A random load of grants, markers and batches of all kinds for one log. It predicts the answer to
//! each of them from the batches that the log has accepted before.

use std::collections::BTreeMap;

use ringlog_engine::format::batch::TimestampType::CreateTime;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{AppendBatches, AppendError, Marker, Partition, Staged, Waiter};
use ringlog_wire::types::AckLevel;

use super::history::{Content, Entry, History};

/// Clients have the producer ids below this one, which the server uses for its own batches.
const SERVER: i64 = 4;

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    New,
    Repeat(i64),
    Stale,
    NeedsGrant,
    Gap,
    InTransaction,
}

pub struct TxnLoad {
    world: World,
    prng: Prng,
    pool: Pool,
    /// The accepted batches. Rolled-back ones stay until their offsets are used again, because a
    /// crash may come before the rollback has truncated the file.
    entries: Vec<Entry>,
    grants: BTreeMap<i64, i16>,
    next_id: u64,
}

impl TxnLoad {
    pub fn new(world: &World, seed: u64) -> TxnLoad {
        let (world, prng, pool) = (world.clone(), Prng::new(seed), Pool::new(64 << 20));
        TxnLoad { world, prng, pool, entries: Vec::new(), grants: BTreeMap::new(), next_id: 0 }
    }

    /// The accepted batches before the offset `end`.
    pub fn before(&self, end: i64) -> History<'_> {
        History(&self.entries).before(end)
    }

    /// Notes that the log was opened again, and now ends at `end`.
    pub fn recovered(&mut self, end: i64) {
        self.entries.retain(|entry| entry.base < end);
        self.grants.clear();
    }

    /// Offers the log one batch or marker. Returns it if the log will ack `waiter` for it.
    pub fn offer(&mut self, log: &mut Partition, waiter: Waiter) -> Option<Entry> {
        let end = log.staged_end().get();
        let producer = self.prng.below(SERVER as u64 + 1) as i64;
        let known = self.before(end).epoch(producer).unwrap_or(0);
        let current = self.grants.get(&producer).map_or(known, |granted| known.max(*granted));
        let epoch = match self.prng.below(16) {
            0 => (current - 1).max(0),
            1 => current + 1,
            _ => current,
        };
        let entry = match self.prng.below(12) {
            0..=2 => {
                log.grant(producer, epoch);
                self.grants.insert(producer, epoch);
                self.draw_batch(end, producer, epoch, true)
            }
            3..=5 => self.draw_batch(end, producer, epoch, true),
            6 => self.draw_batch(end, producer, epoch, producer == SERVER),
            7 => self.draw_batch(end, -1, -1, false),
            kind => {
                // The newer protocol raises the epoch with each marker.
                let epoch = epoch + self.prng.below(2) as i16;
                let content = if kind % 2 == 0 { Content::Commit } else { Content::Abort };
                Entry { base: end, producer, epoch, content }
            }
        };
        let wanted = self.judge(&entry);
        let result = self.append(log, &entry, wanted == Verdict::NeedsGrant, waiter);
        let verdict = match result {
            Ok(Staged { repeats: Some(_), base_offset, .. }) => Verdict::Repeat(base_offset.get()),
            Ok(staged) => {
                assert_eq!(staged.base_offset.get(), end);
                self.entries.retain(|earlier| earlier.base < end);
                self.entries.push(entry);
                Verdict::New
            }
            Err(AppendError::StaleEpoch { .. }) => Verdict::Stale,
            Err(AppendError::Transaction { open: false, .. }) => Verdict::NeedsGrant,
            Err(AppendError::Transaction { open: true, .. }) => Verdict::InTransaction,
            Err(AppendError::OutOfOrder { .. }) => Verdict::Gap,
            Err(AppendError::NoSpace | AppendError::Poisoned) => return None,
            Err(other) => panic!("{other}"),
        };
        assert_eq!(verdict, wanted, "{entry:?}");
        result.ok().map(|staged| Entry { base: staged.base_offset.get(), ..entry })
    }

    /// A batch that mostly continues its producer's sequence, but may repeat or skip one.
    fn draw_batch(&mut self, base: i64, producer: i64, epoch: i16, transactional: bool) -> Entry {
        self.next_id += 1;
        let (kind, records) = (self.prng.below(12), 1 + self.prng.below(3) as i32);
        let history = self.before(base);
        let is_known_client = (0..SERVER).contains(&producer) && history.epoch(producer).is_some();
        let sequence = match producer {
            -1 => -1,
            SERVER => 0,
            _ => history.next_sequence(producer, epoch) + i32::from(kind == 0 && is_known_client),
        };
        let content = match history.last_data(producer, epoch) {
            Some(last) if kind == 1 && is_known_client => last.content,
            _ => Content::Data { id: self.next_id, sequence, records, transactional },
        };
        Entry { base, producer, epoch, content }
    }

    fn judge(&self, entry: &Entry) -> Verdict {
        let Entry { base, producer, epoch, content } = *entry;
        let history = self.before(base);
        let known = history.epoch(producer);
        let Content::Data { sequence, transactional, .. } = content else {
            return if known > Some(epoch) { Verdict::Stale } else { Verdict::New };
        };
        let is_open = history.open().iter().any(|txn| txn.1 == producer);
        let continues = is_open && known == Some(epoch) && transactional;
        let last = history.last_data(producer, epoch).filter(|_| known == Some(epoch));
        match last.filter(|last| last.content == content) {
            _ if producer < 0 => Verdict::New,
            Some(original) => Verdict::Repeat(original.base),
            None if known > Some(epoch) => Verdict::Stale,
            None if producer == SERVER => Verdict::New,
            None if transactional && !continues && self.grants.get(&producer) != Some(&epoch) => {
                Verdict::NeedsGrant
            }
            None if sequence != history.next_sequence(producer, epoch) => Verdict::Gap,
            None if is_open && !continues => Verdict::InTransaction,
            None => Verdict::New,
        }
    }

    fn append(
        &mut self,
        log: &mut Partition,
        entry: &Entry,
        needs_grant: bool,
        waiter: Waiter,
    ) -> Result<Staged, AppendError> {
        let (now, wall) = (self.world.now(), self.world.wall_ms());
        let Entry { producer, epoch, content, .. } = *entry;
        if entry.is_marker() {
            self.grants.retain(|id, granted| *id != producer || *granted > epoch);
            let marker =
                Marker { producer_id: producer, epoch, commit: content == Content::Commit };
            return log.append_marker(marker, CreateTime, waiter, now, wall);
        }
        let bytes = entry.bytes();
        let batches = AppendBatches::from_headers(self.pool.copied(&bytes).unwrap()).unwrap();
        if producer == SERVER {
            return log.append_unverified(batches, waiter, now, wall);
        }
        assert_eq!(log.needs_grant(&bytes), needs_grant.then_some((producer, epoch)));
        let level = [AckLevel::Policy, AckLevel::Written][self.prng.below(2) as usize];
        log.append(batches, level, waiter, now, wall)
    }

    /// Compares the last stable offset, the open transactions and the entries that are in memory.
    pub fn check(&self, log: &Partition) {
        let visible = self.before(log.high_watermark().get());
        assert_eq!(log.last_stable().get(), visible.last_stable());
        let open = log.open_transactions();
        let open: Vec<_> =
            open.map(|one| (one.current_txn_first_offset, one.producer_id)).collect();
        assert_eq!(open, self.before(log.staged_end().get()).open());
        let newest = log.unsealed_aborted().pop();
        assert!(newest.is_none_or(|txn| Some(txn) == visible.aborted_by(txn.last_offset)));
    }
}
