//! The I/O budget of one drive, which all threads share without a lock.
//!
//! Background work first waits until the durable appends keep up (`append_lag`), or until its share
//! is due (`background`). Then it is a bulk transfer like a large append.
//!
//! While small durable appends are active, bulk transfers need a [`DrivePermit`], which is granted
//! once the bytes ahead of it fit a *window*. Otherwise they take the whole drive. Each permit has
//! a position in the stream of requested bytes, as in a ticket lock, so they are granted in order.
//!
//! The window follows the latency of the small appends. It shrinks while that is above the target,
//! and grows while transfers wait. So it needs to know neither the drive's bandwidth nor its depth.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use super::append_lag::AppendLag;
use super::background::{PassProgress, Patience, Reservation, Shares, Work};
use crate::types::Micros;

/// The window has at least this much for each shard of the drive, and a shard asks for no less.
pub const QUANTUM_BYTES: u64 = 256 << 10;
/// No wake-up announces another thread's release, so a waiting transfer asks again this often.
pub const POLL_INTERVAL: Micros = Micros(200);
const WINDOW_BYTES_MAX: u64 = 256 << 20;
/// Two equal transfers up to this size may always overlap, or the drive would idle while a shard
/// prepares the next. It has room for the largest batch that Kafka's defaults allow.
const PAIRED_BYTES_MAX: u64 = 1088 << 10;
/// Small appends count as active for this long after the last one.
const ACTIVE_FOR: Micros = Micros(250_000);
/// Bulk transfers may add this to the unloaded latency, or a multiple of that latency if it is
/// more: a network disk needs depth for its bandwidth.
const QUEUEING_MIN: Micros = Micros(500);
const QUEUEING_FACTOR: u64 = 3;
/// Each period begins with the smallest window, so that the unloaded latency can be seen.
const PERIOD: Micros = Micros(5_000_000);
const DRAINED_FOR: Micros = Micros(50_000);
/// A compaction pass is starved if it is this far behind its share, and a flush takes this multiple
/// of the time after which an append is late.
const PASS_LAG_BYTES_MAX: u64 = 4 << 20;
const SLOW_FLUSH_FACTOR: u64 = 4;
/// It counts as starved until it has caught up, or has made no flush for this long.
const STARVED_FOR: Micros = Micros(500_000);

/// Concurrent samples may overwrite each other's step, which only slows the adaptation.
#[derive(Debug)]
pub struct DriveBudget {
    window_bytes_min: u64,
    window_bytes: AtomicU64,
    active_until_us: AtomicU64,
    /// The least latency of a small append. It may rise by a quarter in each period.
    unloaded_us: AtomicU64,
    sampled_period: AtomicU64,
    /// A permit has had to wait since the last sample.
    has_waited: AtomicBool,
    requested_bytes: AtomicU64,
    released_bytes: AtomicU64,
    lag: AppendLag,
    shares: Shares,
    /// The bytes that the logs and journals have given the drive.
    appended_bytes: AtomicU64,
    spare_bytes: AtomicU64,
    /// The bytes that were appended to compacted topics.
    compactable_bytes: AtomicU64,
    starved_until_us: AtomicU64,
}

/// A place in a drive's queue, and then the right to transfer. Dropping it releases its bytes.
#[derive(Debug)]
pub struct DrivePermit {
    budget: Arc<DriveBudget>,
    start: u64,
    bytes: u64,
    is_granted: bool,
    patience: Patience,
}

/// A background transfer that wants to begin.
#[derive(Copy, Clone, Debug)]
pub struct Transfer {
    pub work: Work,
    pub bytes: u64,
    /// Its thread has few enough bytes in flight that an append would not wait long behind them.
    pub fits_window: bool,
}

/// The places of a background transfer in its share and in the drive's queue.
#[derive(Debug, Default)]
pub struct BackgroundTurn {
    share: Option<Share>,
    permit: Option<DrivePermit>,
    is_against_appends: bool,
    /// It needs no share any more, however often it asks before it begins.
    has_passed: bool,
}

impl BackgroundTurn {
    pub fn is_taken(&self) -> bool {
        self.share.is_some() || self.permit.is_some()
    }

    /// Returns true if the transfer has begun while the appends were behind, and none is small.
    pub(super) fn is_behind_bulk(&self) -> bool {
        self.is_against_appends && self.permit.is_none()
    }
}

#[derive(Debug)]
struct Share {
    budget: Arc<DriveBudget>,
    reservation: Reservation,
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.shares.settle(&self.reservation);
    }
}

impl DriveBudget {
    pub fn new(window_bytes_min: u64) -> Arc<DriveBudget> {
        Arc::new(DriveBudget {
            window_bytes_min,
            window_bytes: window_bytes_min.into(),
            active_until_us: 0.into(),
            unloaded_us: u64::MAX.into(),
            sampled_period: 0.into(),
            has_waited: false.into(),
            requested_bytes: 0.into(),
            released_bytes: 0.into(),
            lag: AppendLag::default(),
            shares: Shares::default(),
            appended_bytes: 0.into(),
            spare_bytes: 0.into(),
            compactable_bytes: 0.into(),
            starved_until_us: 0.into(),
        })
    }

    pub fn lag(&self) -> &AppendLag {
        &self.lag
    }

    /// Returns true while durable appends of any size are active.
    pub fn has_appends(&self, now: Micros) -> bool {
        self.lag.is_active(now) || self.applies(now)
    }

    pub fn count_appended(&self, bytes: u64) {
        self.appended_bytes.fetch_add(bytes, Relaxed);
        self.shares.count_appended(bytes);
    }

    /// The bytes that background work has got since the last call, because the appends kept up.
    pub fn take_spare_bytes(&self) -> u64 {
        self.spare_bytes.swap(0, Relaxed)
    }

    /// Counts appended bytes that `work` will have to process.
    pub fn count_backlog(&self, work: Work, bytes: u64) {
        self.shares.count_backlog(work, bytes);
        if work == Work::Compaction {
            self.compactable_bytes.fetch_add(bytes, Relaxed);
        }
    }

    pub fn begin_pass(&self) -> PassProgress {
        PassProgress { backlog_before: self.compactable_bytes.load(Relaxed), moved_bytes: 0 }
    }

    /// Takes the time of one of the cleaner's flushes. It needs six for each segment, one after the
    /// other, so behind a long queue it cannot use its share.
    pub fn note_pass_flush(&self, pass: &PassProgress, latency: Micros, now: Micros) {
        let new_bytes = self.compactable_bytes.load(Relaxed) - pass.backlog_before;
        let due_bytes = new_bytes * Work::Compaction.bytes_per_backlog_byte();
        let is_slow = latency.0 > SLOW_FLUSH_FACTOR * self.lag.late_after().0;
        let is_starved = (is_slow || self.is_cleaner_starved(now))
            && due_bytes > pass.moved_bytes + PASS_LAG_BYTES_MAX;
        self.starved_until_us.store(if is_starved { now.plus(STARVED_FOR).0 } else { 0 }, Relaxed);
    }

    /// Returns true while bulk appends to compacted topics must wait, or the disk would fill.
    #[inline]
    pub fn is_cleaner_starved(&self, now: Micros) -> bool {
        now.0 < self.starved_until_us.load(Relaxed)
    }

    /// Returns true if a background transfer may begin: the durable appends keep up, or its share
    /// is due. `turn` keeps its place between calls, and must be held until the transfer has ended.
    pub fn admit_background(
        self: &Arc<Self>,
        turn: &mut BackgroundTurn,
        Transfer { work, bytes, fits_window }: Transfer,
        now: Micros,
    ) -> bool {
        if !turn.has_passed && self.lag.is_active(now) {
            turn.is_against_appends = self.lag.is_behind(now);
            if turn.is_against_appends || !fits_window {
                let share = turn.share.get_or_insert_with(|| Share {
                    budget: Arc::clone(self),
                    reservation: self.shares.reserve(work, bytes, self.lag.commit_bytes(), now),
                });
                if !self.shares.is_due(&mut share.reservation, now) {
                    return false;
                }
            } else {
                self.spare_bytes.fetch_add(bytes, Relaxed);
            }
            self.lag.note_disturbance();
        }
        (turn.share, turn.has_passed) = (None, true);
        self.admit(&mut turn.permit, bytes, now)
    }

    /// Like [`DriveBudget::admit_background`], for a thread that has one transfer at a time and
    /// may sleep.
    pub fn await_turn(self: &Arc<Self>, work: Work, bytes: u64) -> BackgroundTurn {
        let (mut turn, transfer) =
            (Default::default(), Transfer { work, bytes, fits_window: true });
        while !self.admit_background(&mut turn, transfer, super::now()) {
            std::thread::sleep(std::time::Duration::from_micros(POLL_INTERVAL.0));
        }
        turn
    }

    /// Begins to time a durable append, and returns true, unless another one is being timed.
    pub fn begin_timing(&self, since: Micros) -> bool {
        self.lag.begin(since, self.appended_bytes.load(Relaxed))
    }

    pub fn end_timing(&self, now: Micros, is_shared: bool) {
        self.lag.end(now, self.appended_bytes.load(Relaxed), is_shared);
    }

    /// Returns true while bulk transfers need permits.
    #[inline]
    pub fn applies(&self, now: Micros) -> bool {
        now.0 < self.active_until_us.load(Relaxed)
    }

    /// Notes that a small durable append is waiting for the drive.
    pub fn note_small_append(&self, now: Micros) {
        self.active_until_us.store(now.plus(ACTIVE_FOR).0, Relaxed);
    }

    /// Adapts the window to the time that a small append has taken to become durable.
    pub fn sample(&self, latency: Micros, now: Micros) {
        let (period, mut unloaded) = (now.0 / PERIOD.0, self.unloaded_us.load(Relaxed));
        if self.sampled_period.swap(period, Relaxed) < period {
            unloaded = unloaded.saturating_add(unloaded / 4 + 1);
        }
        unloaded = unloaded.min(latency.0);
        self.unloaded_us.store(unloaded, Relaxed);
        let target = unloaded + QUEUEING_MIN.0.max(QUEUEING_FACTOR * unloaded);
        // Without a waiting transfer, the window is not what decides the latency.
        let is_limiting = self.has_waited.swap(false, Relaxed) && !is_draining(now);
        let is_in_use = self.requested_bytes.load(Relaxed) > self.released_bytes.load(Relaxed);
        let window = match self.window_bytes.load(Relaxed) {
            window if latency.0 > target && is_in_use => window - window / 8,
            window if latency.0 <= target && is_limiting => window + window / 8,
            window => window,
        };
        self.window_bytes.store(window.min(WINDOW_BYTES_MAX).max(self.window_bytes_min), Relaxed);
    }

    /// Returns true if a transfer may begin. If it needs a permit, `permit` keeps its place in the
    /// queue between calls, and must then be held until the transfer has ended.
    pub fn admit(
        self: &Arc<Self>,
        permit: &mut Option<DrivePermit>,
        bytes: u64,
        now: Micros,
    ) -> bool {
        self.admit_behind(1, permit, bytes, now)
    }

    /// Like [`DriveBudget::admit`], but also admits behind this many `transfers` of the same size.
    pub(crate) fn admit_behind(
        self: &Arc<Self>,
        transfers: u64,
        permit: &mut Option<DrivePermit>,
        bytes: u64,
        now: Micros,
    ) -> bool {
        if !self.applies(now) {
            *permit = None;
            return true;
        }
        let permit = permit.get_or_insert_with(|| self.request(bytes, now));
        permit.is_granted = permit.is_granted || permit.fits_behind(transfers, now);
        permit.is_granted
    }

    fn request(self: &Arc<Self>, bytes: u64, now: Micros) -> DrivePermit {
        let start = self.requested_bytes.fetch_add(bytes, Relaxed);
        DrivePermit {
            budget: Arc::clone(self),
            start,
            bytes,
            is_granted: false,
            patience: Patience::new(now),
        }
    }
}

fn is_draining(now: Micros) -> bool {
    now.0 % PERIOD.0 < DRAINED_FOR.0
}

impl DrivePermit {
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns true if the bytes ahead fit the window, or this many `transfers` of the same size.
    pub(crate) fn fits_behind(&mut self, transfers: u64, now: Micros) -> bool {
        let budget = &*self.budget;
        let released = budget.released_bytes.load(Relaxed);
        let window = if is_draining(now) {
            budget.window_bytes_min
        } else {
            budget.window_bytes.load(Relaxed)
        };
        let ahead_max = window.max(transfers * self.bytes.min(PAIRED_BYTES_MAX));
        let fits = self.start.saturating_sub(released) <= ahead_max
            || !budget.applies(now)
            || self.patience.has_ended(released, now);
        if !fits && !budget.has_waited.load(Relaxed) {
            budget.has_waited.store(true, Relaxed);
        }
        fits
    }
}

impl Drop for DrivePermit {
    fn drop(&mut self) {
        self.budget.released_bytes.fetch_add(self.bytes, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::background::PATIENCE;

    /// Floods a drive that transfers in order, beside a small append every 5 ms. Returns the share
    /// of its bandwidth in use and the median latency of the appends, both in the last second.
    fn flood(bytes_per_us: u64, latency_us: u64) -> (f64, u64) {
        let (budget, mut busy_until) = (DriveBudget::new(QUANTUM_BYTES), 0);
        let (mut in_flight, mut latencies) = (std::collections::VecDeque::new(), Vec::new());
        let (mut waiting, mut bytes) = (budget.request(QUANTUM_BYTES, Micros(0)), 0);
        let (mut small_began, mut small_end) = (0, None);
        for now in (5_000..12_000_000).step_by(20) {
            let counts = now >= 11_000_000;
            if small_end.take_if(|end| *end <= now).is_some() {
                budget.sample(Micros(now - small_began), Micros(now));
                latencies.extend(counts.then_some(now - small_began));
            } else if small_end.is_none() && now >= small_began + 5_000 {
                budget.note_small_append(Micros(now));
                (small_began, small_end) = (now, Some(busy_until.max(now) + latency_us));
            }
            while in_flight.pop_front_if(|(end, _)| *end <= now).is_some() {
                bytes += QUANTUM_BYTES * u64::from(counts);
            }
            while waiting.fits_behind(1, Micros(now)) {
                busy_until = busy_until.max(now) + QUANTUM_BYTES / bytes_per_us;
                let next = budget.request(QUANTUM_BYTES, Micros(now));
                in_flight
                    .push_back((busy_until + latency_us, std::mem::replace(&mut waiting, next)));
            }
        }
        latencies.sort_unstable();
        (bytes as f64 / 1e6 / bytes_per_us as f64, latencies[latencies.len() / 2])
    }

    #[test]
    fn every_kind_of_drive_stays_busy_and_small_appends_stay_fast() {
        for bytes_per_us in [100, 500, 2_000, 7_000] {
            for latency_us in [20, 200, 2_000] {
                let (share, median_us) = flood(bytes_per_us, latency_us);
                let allowed_us = 6 * latency_us + 700 + 2 * QUANTUM_BYTES / bytes_per_us;
                assert!(
                    share >= 0.7 && median_us <= allowed_us,
                    "{bytes_per_us} MB/s, {latency_us} us: {share}, {median_us} us"
                );
            }
        }
    }

    #[test]
    fn a_permit_that_is_never_released_stops_nobody_for_good() {
        let budget = DriveBudget::new(QUANTUM_BYTES);
        let [_hung, _too, mut next] = [(); 3].map(|()| budget.request(QUANTUM_BYTES, Micros(0)));
        budget.note_small_append(PATIENCE);
        assert!(!next.fits_behind(1, Micros(PATIENCE.0 - 1)) && next.fits_behind(1, PATIENCE));
    }
}
