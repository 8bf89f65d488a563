//! The share of a drive that background work keeps while durable appends are behind.
//!
//! Each kind of work has an account, into which the appends pay as they give bytes to the drive. A
//! transfer that has to wait takes the next place in that account, so all threads get their turns.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::types::Micros;

/// Each kind gets one byte for this many of the appends'. That is over a tenth of the drive, even
/// if flushes and metadata take half of the appends' time.
const APPENDED_PER_BYTE: u64 = 4;
pub(super) const PATIENCE: Micros = Micros(1_000_000);

/// Ends a wait for a counter that has stood still for [`PATIENCE`], because those who would advance
/// it may be stuck.
#[derive(Debug)]
pub(super) struct Patience {
    seen: u64,
    since: Micros,
}

impl Patience {
    pub fn new(now: Micros) -> Patience {
        Patience { seen: 0, since: now }
    }

    pub fn has_ended(&mut self, counter: u64, now: Micros) -> bool {
        if counter != self.seen {
            *self = Patience { seen: counter, since: now };
        }
        now.since(self.since) >= PATIENCE
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Work {
    /// Cold reads and downloads.
    Fetch,
    Compaction,
    Upload,
}

impl Work {
    const ALL: [Work; 3] = [Work::Fetch, Work::Compaction, Work::Upload];

    /// The bytes that this work gets for each one that is added to its backlog. They exceed what it
    /// needs for that byte, or the disk would fill: the cleaner reads it twice, an upload once.
    pub(super) fn bytes_per_backlog_byte(self) -> u64 {
        match self {
            Work::Fetch => 0,
            Work::Compaction => 3,
            Work::Upload => 2,
        }
    }
}

/// The bytes that a compaction pass has read and written, and the backlog at its start.
#[derive(Debug, Default)]
pub struct PassProgress {
    pub(super) backlog_before: u64,
    pub moved_bytes: u64,
}

#[derive(Debug, Default)]
struct Account {
    earned_bytes: AtomicU64,
    reserved_bytes: AtomicU64,
}

#[derive(Debug, Default)]
pub(super) struct Shares([Account; Work::ALL.len()]);

/// A transfer's place in its account.
#[derive(Debug)]
pub(super) struct Reservation {
    work: Work,
    bytes: u64,
    end: u64,
    patience: Patience,
}

impl Shares {
    pub fn count_appended(&self, bytes: u64) {
        for account in &self.0 {
            account.earned_bytes.fetch_add(bytes / APPENDED_PER_BYTE, Relaxed);
        }
    }

    pub fn count_backlog(&self, work: Work, bytes: u64) {
        let earned = bytes * work.bytes_per_backlog_byte();
        self.0[work as usize].earned_bytes.fetch_add(earned, Relaxed);
    }

    /// The appends pay for a whole commit at once, so an account keeps what `commit_bytes` earn.
    /// Larger savings would come back as a burst.
    pub fn reserve(&self, work: Work, bytes: u64, commit_bytes: u64, now: Micros) -> Reservation {
        let Account { earned_bytes, reserved_bytes } = &self.0[work as usize];
        let kept = commit_bytes / APPENDED_PER_BYTE + commit_bytes * work.bytes_per_backlog_byte();
        reserved_bytes.fetch_max(earned_bytes.load(Relaxed).saturating_sub(kept), Relaxed);
        let end = reserved_bytes.fetch_add(bytes, Relaxed) + bytes;
        Reservation { work, bytes, end, patience: Patience::new(now) }
    }

    pub fn is_due(&self, reservation: &mut Reservation, now: Micros) -> bool {
        let earned = self.0[reservation.work as usize].earned_bytes.load(Relaxed);
        earned >= reservation.end || reservation.patience.has_ended(earned, now)
    }

    /// Ends a reservation. The bytes that were not earned yet are no debt.
    pub fn settle(&self, reservation: &Reservation) {
        let Account { earned_bytes, reserved_bytes } = &self.0[reservation.work as usize];
        let unpaid = reservation.end.saturating_sub(earned_bytes.load(Relaxed));
        reserved_bytes.fetch_sub(unpaid.min(reservation.bytes), Relaxed);
    }
}
