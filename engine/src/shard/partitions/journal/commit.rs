//! Group commit across partitions: one `O_DIRECT` write makes the appends of all waiting logs
//! durable, with `RWF_DSYNC` or with an `fdatasync` after it. One commit is in flight at a time,
//! and the next one fills meanwhile.

use std::collections::VecDeque;

use super::files::{JournalFiles, TRIES_MAX, whole};
use super::{Slots, linked};
use crate::format::batch;
use crate::format::crc_combine::KnownCrc;
use crate::format::journal::{BLOCK_BYTES, COMMIT_HEAD_BYTES, ENTRY_HEAD_BYTES};
use crate::format::journal::{COMMIT_BYTES_MAX, CommitEnd, EntryHead, seal_commit};
use crate::io::buffers::{BufList, Pool, Window};
use crate::io::{Completion, Errno, Op, WriteHow};
use crate::policy::group_commit::GroupCommitDelay;
use crate::policy::write_behind::PAUSE;
use crate::shard::partitions::prefetch::prefetch_next;
use crate::types::Micros;

/// A commit has at most this many bytes, unless the pool has huge pages for more. Logs that do not
/// fit wait for the next one.
const SMALL_PAGES_COMMIT_BYTES_MAX: u64 = 1 << 20;

/// After a smaller commit, the next one waits a moment for the producers that it has acked. Larger
/// ones gain more by overlapping with the shard's work on the next.
const DELAYED_BYTES_MAX: u64 = 64 << 10;

/// A commit's checksum is derived from those of batches with at least this many bytes. Smaller ones
/// are read again in less time. A debug build compares each result with the checksum of the bytes,
/// so its limit is low enough for the small batches of the simulator's mix.
const KNOWN_CRC_BYTES_MIN: usize = if cfg!(debug_assertions) { 128 } else { 4 << 10 };

/// The size of the last commit, and the time when it began or ended.
#[derive(Copy, Clone, Debug, Default)]
pub(super) struct LastCommit {
    pub bytes: u64,
    pub logs: usize,
    pub appends: u64,
    pub at: Micros,
}

pub(super) enum Planned {
    Nothing,
    Write(Op),
    /// The journal has no space, so the waiting logs must flush in place.
    Full,
}

#[derive(Debug, Default)]
pub(super) struct Committer {
    /// The index of the journal in its shard.
    journal: usize,
    uses_fdatasync: bool,
    /// The slots of the logs that offer an entry.
    waiting: VecDeque<u32>,
    /// The slots of the logs in the commit in flight.
    in_flight: Vec<u32>,
    tries: u8,
    previous: CommitEnd,
    last: LastCommit,
    /// The entries of the last commit, and of the earlier ones since a pause.
    recent_entries: usize,
    delay: GroupCommitDelay,
    /// The earliest end of a waiting log's linger.
    linger_end: Option<Micros>,
    /// The policy of each waiting log has a linger.
    all_linger: bool,
    delayed_until: Option<Micros>,
    spare: BufList,
    /// The checksums of the large batches in the commit that is being built.
    known_crcs: Vec<KnownCrc>,
}

impl Committer {
    pub fn new(journal: usize, uses_fdatasync: bool) -> Committer {
        Committer { journal, uses_fdatasync, ..Committer::default() }
    }

    pub fn last(&self) -> LastCommit {
        self.last
    }

    pub fn recent_entries(&self) -> usize {
        self.recent_entries
    }

    /// The likely size of the next commit. The first one is estimated from the appends that wait
    /// for flushes in place: half of them would be in flight, and half would fill the next commit.
    pub fn expected_bytes(&self, slots: &mut Slots) -> u64 {
        if self.last.bytes > 0 {
            return self.last.bytes;
        }
        let waiting = (0..slots.len() as u32)
            .filter_map(|slot| Some(linked(slots, slot, self.journal)?.0.uncommitted_bytes()));
        waiting.sum::<u64>() / 2
    }

    pub fn is_committing(&self) -> bool {
        !self.in_flight.is_empty()
    }

    pub fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.waiting.is_empty()
    }

    pub fn next_deadline(&self) -> Micros {
        self.delayed_until.unwrap_or(Micros::NEVER)
    }

    pub fn push(&mut self, slot: u32) {
        self.waiting.push_back(slot);
    }

    pub fn pop(&mut self) -> Option<u32> {
        self.waiting.pop_front()
    }

    /// Takes the number of a log's new appends and the end of their linger, before it is pushed.
    #[inline]
    pub fn note_offer(&mut self, appends: usize, linger_end: Option<Micros>) {
        if self.waiting.is_empty() {
            (self.linger_end, self.all_linger) = (None, true);
        }
        match linger_end {
            Some(end) => self.linger_end = Some(self.linger_end.map_or(end, |old| old.min(end))),
            None => self.all_linger = false,
        }
        (0..appends).for_each(|_| self.delay.appended());
    }

    /// The time until which the next commit waits for more appends. A linger replaces the group
    /// commit delay, and the log that may wait least decides for all.
    fn wait_until(&mut self, now: Micros) -> Option<Micros> {
        let mut until = self.linger_end.unwrap_or(Micros::NEVER);
        if !self.all_linger {
            let is_small = self.last.bytes < DELAYED_BYTES_MAX;
            until = until.min(is_small.then(|| self.delay.wait_until(true, now)).flatten()?);
        }
        (now < until).then_some(until)
    }

    pub fn plan(
        &mut self,
        slots: &mut Slots,
        files: &mut JournalFiles,
        pool: &Pool,
        now: Micros,
    ) -> Planned {
        self.delayed_until = None;
        self.delay.note_iteration(now);
        if self.is_committing() || self.waiting.is_empty() {
            return Planned::Nothing;
        }
        self.delayed_until = self.wait_until(now);
        if self.delayed_until.is_some() {
            return Planned::Nothing;
        }
        let bytes_max =
            pool.huge_bytes_max().map_or(SMALL_PAGES_COMMIT_BYTES_MAX, |bytes| bytes as u64);
        let bytes_max = bytes_max.min(COMMIT_BYTES_MAX as u64);
        let Some(len) = self.choose(slots, files, bytes_max, now) else { return Planned::Full };
        if self.in_flight.is_empty() {
            return Planned::Nothing;
        }
        let padded = len.next_multiple_of(BLOCK_BYTES);
        let mut window = pool.direct_window(padded);
        window.grow(COMMIT_HEAD_BYTES);
        let appends = self.copy_entries(slots, files, &mut window, now);
        assert_eq!(window.len(), len, "an offer has changed within a commit");
        let (file, end) = files.advance(padded as u64);
        let previous = std::mem::replace(&mut self.previous, end);
        seal_commit(window.bytes_mut(), end.salt, previous, &self.known_crcs);
        window.spare_mut()[..padded - len].fill(0);
        window.grow(padded - len);
        let mut bufs = std::mem::take(&mut self.spare);
        bufs.push(window.take(padded));
        let earlier = if now.since(self.last.at) < PAUSE { self.recent_entries } else { 0 };
        self.recent_entries = earlier.saturating_add(self.in_flight.len());
        self.last =
            LastCommit { bytes: padded as u64, logs: self.in_flight.len(), appends, at: now };
        self.delay.flush_begins(now);
        Planned::Write(Op::Write {
            file,
            pos: end.pos - padded as u64,
            bufs,
            how: if self.uses_fdatasync { WriteHow::Plain } else { WriteHow::Durable },
        })
    }

    /// Moves the waiting logs that fit to `in_flight`, and returns the commit's length.
    fn choose(
        &mut self,
        slots: &mut Slots,
        files: &mut JournalFiles,
        bytes_max: u64,
        now: Micros,
    ) -> Option<usize> {
        let (mut len, mut len_max) = (COMMIT_HEAD_BYTES as u64, None);
        while let Some(&slot) = self.waiting.front() {
            prefetch_next(slots, self.waiting.iter().skip(1));
            if let Some((log, link)) = linked(slots, slot, self.journal)
                && link.is_waiting
            {
                if let Some(offer) = log.journal_offer() {
                    let longer = len + ENTRY_HEAD_BYTES as u64 + offer.len;
                    match len_max {
                        None => len_max = Some(files.reserve(longer, now)?.min(bytes_max)),
                        Some(len_max) if longer > len_max => break,
                        Some(_) => {}
                    }
                    len = longer;
                    self.in_flight.push(slot);
                }
                (link.is_waiting, link.appends_counted) = (false, 0);
            }
            self.waiting.pop_front();
        }
        Some(len as usize)
    }

    /// Returns the number of appends in the commit.
    fn copy_entries(
        &mut self,
        slots: &mut Slots,
        files: &mut JournalFiles,
        window: &mut Window,
        now: Micros,
    ) -> u64 {
        let mut appends = 0;
        self.known_crcs.clear();
        for (at, &slot) in self.in_flight.iter().enumerate() {
            prefetch_next(slots, self.in_flight[at + 1..].iter());
            let (log, link) = linked(slots, slot, self.journal).expect("it was chosen");
            let offer = log.journal_offer().expect("it was chosen");
            let head = EntryHead {
                partition: link.key.expect("a log waits only with a key"),
                segment: offer.segment.get(),
                pos: u32::try_from(offer.pos).expect("a segment is shorter than 2 GiB"),
                next_offset: offer.end.get(),
                len: offer.len as u32,
            };
            window.extend_from_slice(&head.encode());
            log.accept_offer(&offer, now, |bytes| {
                let at = window.len();
                window.extend_from_slice(bytes);
                if bytes.len() >= KNOWN_CRC_BYTES_MIN {
                    self.known_crcs.extend(known_crcs(bytes, at));
                }
            });
            link.pin(files, &offer);
            link.entries_in_flight += 1;
            appends += offer.appends as u64;
        }
        appends
    }

    /// Handles the completion of a commit and tells its logs, whose slots are added to `changed`.
    /// Returns the commit's next op instead: its flush, or the write again if that was interrupted.
    pub fn done(
        &mut self,
        slots: &mut Slots,
        Completion { op, result, .. }: Completion,
        changed: &mut Vec<u32>,
        now: Micros,
    ) -> Result<Option<Op>, Errno> {
        let result = whole(&op, result);
        self.tries += 1;
        // A failed flush is never retried.
        if let Op::Write { file, mut bufs, pos, how } = op {
            if result.as_ref().is_err_and(|errno| errno.is_transient()) && self.tries < TRIES_MAX {
                return Ok(Some(Op::Write { file, pos, bufs, how }));
            }
            bufs.clear();
            self.spare = bufs;
            if result.is_ok() && how != WriteHow::Durable {
                return Ok(Some(Op::Fdatasync { file }));
            }
        }
        (self.tries, self.last.at) = (0, now);
        self.delay.answered(self.last.appends, now);
        for (at, &slot) in self.in_flight.iter().enumerate() {
            prefetch_next(slots, self.in_flight[at + 1..].iter());
            let (log, link) = linked(slots, slot, self.journal).expect("it is in flight");
            link.entries_in_flight -= 1;
            if result.is_ok() {
                log.on_committed(now);
            } else {
                log.on_commit_failed();
            }
            changed.push(slot);
        }
        self.in_flight.clear();
        result.map(|_| None)
    }
}

/// The checksums of the leading large `batches`, which lie at `at` in a commit. The shard has
/// verified or computed each of them.
fn known_crcs(batches: &[u8], at: usize) -> impl Iterator<Item = KnownCrc> {
    let large = batch::scan(batches).take_while(|one| one.bytes.len() >= KNOWN_CRC_BYTES_MIN);
    large.map(move |one| KnownCrc {
        range: at + one.pos + batch::ATTRIBUTES..at + one.pos + one.bytes.len(),
        crc: one.header.crc,
    })
}
