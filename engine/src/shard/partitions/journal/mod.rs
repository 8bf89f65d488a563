//! The shard's write-ahead journals, one for each data directory. A commit stands in for the
//! `fdatasync` of many logs, so durable throughput does not depend on the number of partitions.
//!
//! | File            | Purpose                                                   |
//! |-----------------|-----------------------------------------------------------|
//! | `commit.rs`     | gathers the logs' entries into one durable write          |
//! | `in_place.rs`   | commits without the journal, to save the drive's bandwidth |
//! | `files.rs`      | creates, retires and reuses the journal's files           |
//! | `remains.rs`    | knows which retired commits a file still has              |
//! | `checkpoint.rs` | paces the flushes of the logs that let a file be retired  |
//! | `config.rs`     | the settings                                              |
//! | `link.rs`       | remembers which files name a partition                    |
//!
//! This file also ends write-behind, by age. The log's side is in `log::partition::journaled`, the
//! format in `format::journal`, and the replay in `server::dirs`.

pub(super) mod link;

mod checkpoint;
mod commit;
mod config;
mod files;
mod in_place;
mod remains;

use std::collections::VecDeque;
use std::path::PathBuf;

use super::Slots;
use super::free_space::FreeSpace;
use super::open_partition::OpenPartition;
use crate::format::journal::PartitionKey;
use crate::io::{Completion, Errno, Io, Op, Outcome, WriteHow};
use crate::log::{JournalMode, Partition};
use crate::messages::PartitionSpec;
use crate::metadata::catalogue::Catalogue;
use crate::metrics::counters::Counters;
use crate::policy::bandwidth::Transfers;
use crate::policy::route::ShardLoad;
use crate::policy::write_behind::WriteBehind;
use crate::shard::context::Context;
use crate::shard::event_loop::label::Label;
use crate::types::{Micros, Offset};
use checkpoint::CheckpointPacer;
use commit::{Committer, Planned};
use files::{Demand, JournalFiles};
use in_place::InPlaceCommitter;
use link::JournalLink;

pub use config::JournalConfig;

/// This bounds the deferred writes that delay an iteration of the event loop, or a commit.
const WRITES_PER_ITERATION: usize = 8;

/// A partition's log and its link, if it uses this journal. A slot in a queue may have been
/// given to another partition since.
#[inline]
fn linked(
    slots: &mut Slots,
    slot: u32,
    journal: usize,
) -> Option<(&mut Partition, &mut JournalLink)> {
    slots[slot as usize].as_mut()?.journaled().filter(|(_, link)| link.journal == journal)
}

struct Journal {
    index: usize,
    committer: Committer,
    in_place: InPlaceCommitter,
    files: JournalFiles,
    pacer: CheckpointPacer,
    /// The slots of the logs that are being flushed for the checkpoint.
    flushing: Vec<u32>,
    /// The slots of the logs with deferred writes, each with the time when those began.
    deferred: VecDeque<(u32, Micros)>,
    /// `None` if no write may be deferred.
    write_behind: Option<WriteBehind>,
    /// The deferred bytes to write early, because the pool is short.
    excess_bytes: u64,
    /// A log has offered an entry since the journal was last idle.
    is_wanted: bool,
    /// The data directory's index in [`FreeSpace`].
    dir: usize,
    drive: usize,
    /// The slot with the latest append, and the time from which it counts as the sole writer.
    last_writer: Option<(u32, Micros)>,
}

#[derive(Default)]
pub(super) struct Journals {
    /// `None` if the flush method is not the journal.
    config: Option<JournalConfig>,
    /// In these data directories, a commit is a write and an `fdatasync`.
    flushed_commit_dirs: Vec<PathBuf>,
    journals: Vec<Journal>,
    /// The number of partitions that were ever linked.
    links: usize,
    /// The slots whose logs need to be planned again.
    changed: Vec<u32>,
}

impl Journals {
    pub fn new(config: Option<JournalConfig>, flushed_commit_dirs: Vec<PathBuf>) -> Journals {
        Journals { config, flushed_commit_dirs, ..Journals::default() }
    }

    /// Connects a partition to the journal of its data directory.
    pub fn link<I: Io>(
        &mut self,
        cx: &Context<'_, I>,
        spec: &PartitionSpec,
        dir: usize,
        drive: usize,
    ) -> Option<JournalLink> {
        let (config, data_dir) = (self.config?, spec.dir.parent()?);
        let known = self.journals.iter().position(|one| one.files.data_dir() == data_dir);
        let index = known.unwrap_or(self.journals.len());
        if known.is_none() {
            let is_listed = self.flushed_commit_dirs.iter().any(|dir| dir == data_dir);
            self.journals.push(Journal {
                index,
                committer: Committer::new(index, is_listed),
                in_place: InPlaceCommitter::new(index),
                files: JournalFiles::new(data_dir, cx.config.id.0, config),
                pacer: CheckpointPacer::new(&config, spec.settings.log.direct),
                flushing: Vec::new(),
                deferred: VecDeque::new(),
                write_behind: config.write_behind(spec.settings.log.direct, cx.pool.bytes_max()),
                excess_bytes: 0,
                is_wanted: false,
                dir,
                drive,
                last_writer: None,
            });
        }
        self.links += 1;
        // The golden ratio spreads any number of partitions evenly.
        Some(JournalLink::new(index, self.links.wrapping_mul(159) as u8))
    }

    /// Tells a log what its route depends on in the shard, before it is planned.
    #[inline]
    pub fn before_plan<I: Io>(
        &mut self,
        cx: &Context<'_, I>,
        partition: &mut OpenPartition,
        slot: u32,
        space: &FreeSpace,
        lacks_descriptors: bool,
    ) {
        if partition.link().is_some_and(|link| link.key.is_none())
            && let Some(key) = key_of(partition.spec(), cx.catalogue)
            && let Some((_, link)) = partition.journaled()
        {
            link.key = Some(key);
        }
        let has_remote_acks = partition.has_remote_acks();
        let is_bandwidth_limited = cx.disk.is_bandwidth_limited(partition.drive());
        partition.log_mut().set_bandwidth_limited(is_bandwidth_limited);
        let (Some(config), Some((log, link))) = (&self.config, partition.journaled()) else {
            return;
        };
        let (journal, now) = (&mut self.journals[link.journal], cx.events.now());
        if let Some(after) = config.sole_writer_after
            && link.has_new_appends(log.staged_end())
        {
            journal.last_writer = Some(match journal.last_writer {
                None => (slot, now),
                Some((last, sole_at)) if last == slot => (slot, sole_at),
                Some(_) => (slot, now.plus(after)),
            });
        }
        let is_sole_writer =
            journal.last_writer.is_some_and(|(last, at)| last == slot && now >= at);
        let (limits, entries) = (journal.write_behind.as_ref(), journal.committer.recent_entries());
        let load = ShardLoad {
            is_bandwidth_limited: is_bandwidth_limited && config.saves_bandwidth,
            is_sole_writer,
            lacks_descriptors,
            has_frequent_commits: limits.is_some_and(|it| entries >= it.entries_min),
            has_remote_acks,
            has_memory: limits.is_some_and(|it| cx.pool.in_use() <= it.pool_bytes_max),
            is_disk_filling: space.may_refuse_writes(journal.dir, now),
        };
        let is_usable = link.key.is_some() && !journal.files.is_draining();
        let (in_place_bytes, stagger) = (config.in_place_bytes, link.stagger);
        let page_bytes = cx.events.io().page_bytes() as u32;
        let mode = JournalMode { in_place_bytes, load, page_bytes, stagger };
        log.set_journal(is_usable.then_some(mode));
    }

    /// Queues a log that was just planned for what it needs: a commit, a write, a checkpoint.
    #[inline]
    pub fn after_plan(&mut self, partition: &mut OpenPartition, slot: u32, now: Micros) {
        let Some((log, link)) = partition.journaled() else { return };
        let journal = &mut self.journals[link.journal];
        if let Some(offer) = log.journal_offer() {
            let counted = std::mem::replace(&mut link.appends_counted, offer.appends);
            journal.committer.note_offer(offer.appends.saturating_sub(counted), log.linger_end());
            if !std::mem::replace(&mut link.is_waiting, true) {
                journal.committer.push(slot);
            }
            journal.is_wanted = true;
        }
        let gathered_bytes = log.gathered_bytes();
        let counted = std::mem::replace(&mut link.gathered_bytes, gathered_bytes);
        if gathered_bytes > 0 {
            journal.in_place.note_gathered(gathered_bytes.saturating_sub(counted));
            if !std::mem::replace(&mut link.is_gathering, true) {
                journal.in_place.push(slot);
            }
        } else if log.has_deferred_writes() && !std::mem::replace(&mut link.is_deferred, true) {
            journal.deferred.push_back((slot, now));
        }
        link.unpin(&mut journal.files, log.flushed_end());
        if link.is_pinning() && !std::mem::replace(&mut link.is_dirty, true) {
            journal.pacer.push(slot, now);
        }
    }

    /// Releases the pins of a partition whose topic was deleted. A replay drops its entries.
    pub fn forget(&mut self, partition: &mut OpenPartition) {
        if let Some((log, link)) = partition.journaled() {
            link.unpin(&mut self.journals[link.journal].files, log.staged_end());
        }
    }

    /// The oldest segment of a partition that a replay would write to. Compaction reuses the names
    /// of segments, so it must leave this one and all later ones alone.
    pub fn first_named_segment(&self, partition: &OpenPartition) -> Option<Offset> {
        let link = partition.link()?;
        link.first_named_segment(&self.journals[link.journal].files)
    }

    /// Submits the commits and the background work that are due.
    pub fn plan<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slots: &mut Slots,
        space: &FreeSpace,
        is_urgent: bool,
    ) {
        for journal in &mut self.journals {
            journal.plan_commit(cx, slots, &mut self.changed);
            if !journal.in_place.is_idle() {
                let commits = journal.in_place.plan(slots, &mut self.changed, cx.events.now());
                cx.metrics.count(|sum| sum.in_place_commits += commits);
            }
            if !journal.deferred.is_empty() {
                if journal.write_behind.is_some_and(|it| it.writes_all(cx.pool.in_use())) {
                    journal.excess_bytes = u64::MAX;
                }
                journal.plan_deferred(slots, &mut self.changed, cx.events.now());
            }
            journal.plan_checkpoint(cx, slots, &mut self.changed, is_urgent);
            journal.plan_files(cx, slots, !space.is_nearly_full(journal.dir));
        }
    }

    pub fn committed<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slots: &mut Slots,
        index: u16,
        done: Completion,
    ) {
        let journal = &mut self.journals[usize::from(index)];
        match journal.committer.done(slots, done, &mut self.changed, cx.events.now()) {
            Ok(None) => {}
            Ok(Some(next)) => cx.events.submit(next, Label::JournalCommit(index)),
            Err(errno) => journal.fail(cx, errno),
        }
    }

    pub fn file_done<I: Io>(&mut self, cx: &mut Context<'_, I>, index: u16, done: Completion) {
        let journal = &mut self.journals[usize::from(index)];
        if let (true, Ok(Outcome::Bytes(bytes))) = (journal.files.is_erasing(), &done.result) {
            cx.metrics.count(|sum| sum.journal_erased_bytes += u64::from(*bytes));
        }
        if let Err(errno) = journal.files.done(done.op, done.result, cx.pool, cx.events.now()) {
            journal.fail(cx, errno);
        }
    }

    pub fn next_changed(&mut self) -> Option<u32> {
        self.changed.pop()
    }

    pub fn next_deadline(&self) -> Micros {
        self.journals.iter().map(Journal::next_deadline).min().unwrap_or(Micros::NEVER)
    }

    /// Ends the commits for a shutdown. Each file is unlinked once its logs have closed.
    pub fn stop(&mut self) {
        self.journals.iter_mut().for_each(|journal| journal.files.drain());
    }

    pub fn is_idle(&self) -> bool {
        self.journals.iter().all(|one| one.files.is_idle() && !one.committer.is_committing())
    }

    pub fn open_files(&self) -> usize {
        self.journals.iter().map(|journal| journal.files.count()).sum()
    }

    pub fn add_gauges(&self, counters: &mut Counters) {
        counters.journal_file_bytes = self.journals.iter().map(|one| one.files.file_bytes()).sum();
        counters.journal_live_bytes = self.journals.iter().map(|one| one.files.live_bytes()).sum();
    }
}

/// A topic without an id cannot be told from its successor, so it stays out of the journal.
fn key_of(spec: &PartitionSpec, catalogue: &Catalogue) -> Option<PartitionKey> {
    let topic = catalogue.topic(&spec.topic).filter(|topic| topic.id != [0; 16])?;
    topic.partitions.get(spec.index as usize).filter(|one| one.handle == spec.handle)?;
    Some(PartitionKey::new(topic.id, &spec.topic, spec.index))
}

impl Journal {
    fn plan_commit<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slots: &mut Slots,
        changed: &mut Vec<u32>,
    ) {
        match self.committer.plan(slots, &mut self.files, cx.pool, cx.events.now()) {
            Planned::Nothing => {}
            Planned::Write(op) => {
                let last = self.committer.last();
                self.pacer.count_commit(last.bytes);
                let transfers =
                    Transfers { journal_bytes: last.bytes, commits: 1, ..Transfers::default() };
                cx.disk.count(self.drive, &transfers);
                let is_short =
                    self.write_behind.is_some_and(|it| it.writes_early(cx.pool.in_use()));
                self.excess_bytes = if is_short { 2 * last.bytes } else { 0 };
                cx.events.submit(op, Label::JournalCommit(self.index as u16));
                cx.metrics.count(|sum| {
                    sum.flushes += 1;
                    sum.journal_commits += 1;
                    sum.journal_entries += last.logs as u64;
                    sum.journal_bytes += last.bytes;
                });
            }
            Planned::Full => {
                while let Some(slot) = self.committer.pop() {
                    let Some((log, link)) = linked(slots, slot, self.index) else { continue };
                    (link.is_waiting, link.appends_counted) = (false, 0);
                    log.flush_in_place();
                    changed.push(slot);
                    cx.metrics.count(|sum| sum.journal_fallbacks += 1);
                }
            }
        }
    }

    /// The time at which the oldest deferred writes are due.
    fn deferred_deadline(&self) -> Micros {
        let Some((_, since)) = self.deferred.front() else { return Micros::NEVER };
        let idle_since = self.committer.is_idle().then(|| self.committer.last().at);
        let limits = self.write_behind.filter(|_| self.excess_bytes == 0);
        limits.map_or(*since, |limits| limits.deadline(*since, idle_since))
    }

    fn plan_deferred(&mut self, slots: &mut Slots, changed: &mut Vec<u32>, now: Micros) {
        for _ in 0..WRITES_PER_ITERATION {
            let is_due = now >= self.deferred_deadline();
            let Some((slot, _)) = self.deferred.pop_front_if(|_| is_due) else { return };
            if let Some((log, link)) = linked(slots, slot, self.index) {
                link.is_deferred = false;
                self.excess_bytes = self.excess_bytes.saturating_sub(log.deferred_bytes());
                log.write_deferred();
                changed.push(slot);
            }
        }
    }

    fn plan_checkpoint<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        slots: &mut Slots,
        changed: &mut Vec<u32>,
        is_urgent: bool,
    ) {
        let now = cx.events.now();
        self.flushing.retain(|&slot| {
            let Some((log, link)) = linked(slots, slot, self.index) else { return false };
            if !log.is_checkpointing() {
                link.is_dirty = link.is_pinning();
                // A log that cannot flush now stays out of the queue until it is planned again.
                link.is_dirty &= log.can_checkpoint();
                if link.is_dirty {
                    self.pacer.push(slot, now);
                }
            }
            log.is_checkpointing()
        });
        let is_urgent = is_urgent || self.files.is_exhausted() || self.files.is_draining();
        self.pacer.begin_due(now, is_urgent, self.flushing.len(), |slot| {
            let Some((log, link)) = linked(slots, slot, self.index) else { return false };
            link.is_dirty = link.is_pinning() && log.can_checkpoint();
            if link.is_dirty {
                log.checkpoint();
                self.flushing.push(slot);
                changed.push(slot);
                cx.metrics.count(|sum| sum.journal_checkpoint_flushes += 1);
            }
            link.is_dirty
        });
    }

    fn plan_files<I: Io>(&mut self, cx: &mut Context<'_, I>, slots: &mut Slots, has_space: bool) {
        let now = cx.events.now();
        let demand = Demand {
            wants_spare: self.is_wanted && has_space,
            sheds_spares: !has_space,
            is_committing: self.committer.is_committing(),
        };
        let commit_bytes = || self.committer.expected_bytes(slots);
        if let Some(op) = self.files.plan(demand, commit_bytes, cx.pool, now) {
            if let Op::Write { bufs, how: WriteHow::Ahead, .. } = &op
                && !self.files.is_erasing()
            {
                cx.metrics.count(|sum| sum.zero_fill_bytes += bufs.len() as u64);
            }
            cx.events.submit(op, Label::JournalFile(self.index as u16));
        }
        self.is_wanted &= !self.committer.is_idle() || !self.files.is_idle();
    }

    fn next_deadline(&self) -> Micros {
        let checkpoint = self.pacer.next_deadline(self.flushing.len());
        let files = self.files.next_deadline();
        let commit = self.committer.next_deadline().min(self.in_place.next_deadline());
        commit.min(self.deferred_deadline()).min(checkpoint).min(files)
    }

    /// A failed write is never retried. The logs have their bytes, and flush them in place.
    fn fail<I: Io>(&mut self, cx: &mut Context<'_, I>, errno: Errno) {
        cx.metrics.count(|sum| sum.journal_failures += 1);
        tracing::error!(
            "shard {}: the journal in {} has failed: {errno}. Nothing is lost, but until a restart \
             each partition needs its own fdatasync. Check the disk",
            cx.config.id,
            self.files.data_dir().display()
        );
        self.files.drain();
    }
}
