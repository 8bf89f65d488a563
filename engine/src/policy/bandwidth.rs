//! Decides whether a drive's bandwidth is the limit, so that each byte must be written only once.
//!
//! The journal and zero-fill shorten a flush, and write each byte twice for that. Once appends
//! queue for the drive, the rule tries to do without both. That does not always win: a drive may
//! also limit its operations, which the journal's few writes never show. So the throughput decides.
//!
//! ```text
//! Latency   -> Trial       appends are behind nearly all the time
//! Trial     -> Bandwidth   the throughput has risen; otherwise back to Latency, for a pause
//! Bandwidth -> Latency     the throughput has fallen, or it is time to measure the journal again
//! ```

use crate::types::Micros;

/// A window is at least this long, and ends when an append has become durable.
pub(crate) const WINDOW: Micros = Micros(250_000);
/// The drive is busy if appends were behind for this percentage of a window. That is enough to try
/// without zero-fill. To leave the journal costs more, because its second writes are due at once.
const BUSY_PERCENT: u64 = 50;
const SATURATED_PERCENT: u64 = 90;
/// Background work makes appends late too. They had time to spare if it got one part in this many.
const SPARE_PART: u64 = 16;
/// An `fdatasync` takes a drive about as long as this many bytes.
const FLUSH_COST_BYTES: u64 = 32 << 10;
/// Smaller commits wait for their flush, and not for their bytes, however late they seem.
const COMMIT_BYTES_MIN: u64 = 4 * FLUSH_COST_BYTES;
/// Nothing is tried unless one part in this many of the drive's work could be saved.
const WASTE_PART: u64 = 16;
/// No route is judged by less than this, which is the faded sum of three short windows.
const JUDGED_LENGTH_MIN: Micros = Micros(550_000);
/// The percentages of the journal's throughput that a trial must reach, and later keep.
const GAIN_PERCENT: u64 = 105;
const KEPT_PERCENT: u64 = 90;
/// One window below this percentage ends a trial.
const LOSS_PERCENT: u64 = 80;
const FINE_WINDOW_MAX: Micros = Micros(WINDOW.0 + WINDOW.0 / 8);
/// The least pause after such a trial, and after one that ends below `KEPT_PERCENT`.
const BACKOFF_AFTER_LOSS: Micros = Micros(32_000_000);
/// With smaller flushes, partial blocks and metadata cost more than the journal does.
const FLUSH_BYTES_MIN: u64 = 8 << 10;
/// The journal is measured again after this long, because a stall may have spoilt its result.
const TERM: Micros = Micros(30_000_000);
/// The pause after a failed trial. It grows fourfold with each further one.
const BACKOFF: [Micros; 2] = [Micros(1_500_000), Micros(128_000_000)];
/// Once the journal has kept up for this long, the load has changed, and the pause ends.
const CALM_FOR: Micros = Micros(1_000_000);

/// The work that the logs and journals have given a drive.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Transfers {
    /// The records that became durable through the journal, and without it.
    pub journal_bytes: u64,
    pub in_place_bytes: u64,
    /// All records on their way from memory to their segment, whether journaled or not.
    pub segment_bytes: u64,
    pub zero_bytes: u64,
    /// The flushes for `in_place_bytes`.
    pub flushes: u64,
    /// The commits for `journal_bytes`.
    pub commits: u64,
}

impl Transfers {
    pub(crate) const COUNTS: usize = 6;

    #[inline]
    pub(crate) fn counts(self) -> [u64; Transfers::COUNTS] {
        let Self { journal_bytes, in_place_bytes, segment_bytes, zero_bytes, flushes, commits } =
            self;
        [journal_bytes, in_place_bytes, segment_bytes, zero_bytes, flushes, commits]
    }

    #[inline]
    pub(crate) fn from_counts(counts: [u64; Transfers::COUNTS]) -> Transfers {
        let [journal_bytes, in_place_bytes, segment_bytes, zero_bytes, flushes, commits] = counts;
        Transfers { journal_bytes, in_place_bytes, segment_bytes, zero_bytes, flushes, commits }
    }

    #[inline]
    fn combined(&self, other: &Transfers, combine: impl Fn(u64, u64) -> u64) -> Transfers {
        let (own, other) = (self.counts(), other.counts());
        Transfers::from_counts(std::array::from_fn(|at| combine(own[at], other[at])))
    }

    #[inline]
    pub(crate) fn add(&mut self, other: &Transfers) {
        *self = self.combined(other, |own, other| own + other);
    }

    pub(crate) fn drive_bytes(&self) -> u64 {
        self.journal_bytes + self.segment_bytes + self.zero_bytes
    }

    fn record_bytes(&self) -> u64 {
        self.journal_bytes + self.in_place_bytes
    }

    fn repeated_bytes(&self) -> u64 {
        self.journal_bytes + self.zero_bytes
    }
}

/// The measurements of one drive over a window of time, from which the rule decides.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct DriveWindow {
    pub length: Micros,
    /// The time for which durable appends waited much longer than a flush takes.
    pub behind: Micros,
    /// The background work that began because the appends had caught up.
    pub spare_bytes: u64,
    pub transfers: Transfers,
}

impl DriveWindow {
    /// A sum in which the older windows fade, by a quarter with each new one.
    fn followed_by(&self, next: &DriveWindow) -> DriveWindow {
        let sum = |old: u64, new: u64| old - old / 4 + new;
        DriveWindow {
            length: Micros(sum(self.length.0, next.length.0)),
            behind: Micros(sum(self.behind.0, next.behind.0)),
            spare_bytes: sum(self.spare_bytes, next.spare_bytes),
            transfers: self.transfers.combined(&next.transfers, sum),
        }
    }

    /// A pause of the producers is no loss, so only the time in which appends waited can show one.
    fn busy_time(&self) -> Micros {
        self.behind.min(self.length)
    }

    fn is_behind_for(&self, percent: u64) -> bool {
        100 * self.behind.0 >= percent * self.length.0
            && SPARE_PART * self.spare_bytes <= self.transfers.drive_bytes()
    }

    /// Returns true if this window alone shows the throughput in place. Long commits make it too
    /// coarse, and the first one may still belong to the journal.
    fn is_telling(&self) -> bool {
        self.length <= FINE_WINDOW_MAX
            && 4 * self.transfers.journal_bytes <= self.transfers.segment_bytes
    }

    fn is_worth_a_trial(&self) -> bool {
        let it = &self.transfers;
        let waste = it.repeated_bytes() + it.flushes * FLUSH_COST_BYTES;
        self.is_behind_for(if it.journal_bytes > 0 { SATURATED_PERCENT } else { BUSY_PERCENT })
            && WASTE_PART * waste > it.record_bytes()
            && it.journal_bytes >= it.commits * COMMIT_BYTES_MIN
            // A checkpoint that writes more than has arrived is soon over.
            && 3 * it.segment_bytes <= 4 * it.record_bytes()
    }

    /// The bytes of records per second that the drive would keep up. The journal leaves its second
    /// writes for later, so a window's own records say little.
    fn sustained_rate(&self) -> u64 {
        let it = &self.transfers;
        let needed = u128::from(it.record_bytes() + it.repeated_bytes()).max(1);
        let bytes = u128::from(it.drive_bytes()) * u128::from(it.record_bytes()) / needed;
        per_second(bytes as u64, self.length)
    }

    /// The least rate that the journal would keep up, by this one window. Its first commit may have
    /// begun earlier, and flushes in place end in bursts, so neither counts.
    fn journal_rate(&self) -> u64 {
        let it = &self.transfers;
        let first_bytes = it.journal_bytes - it.journal_bytes / it.commits.max(1);
        let second_bytes = it.segment_bytes.saturating_sub(it.in_place_bytes);
        per_second(first_bytes + second_bytes, self.length) / 2
    }
}

fn per_second(bytes: u64, time: Micros) -> u64 {
    bytes.saturating_mul(1_000_000) / time.0.max(1)
}

#[derive(Copy, Clone, Debug, Default)]
enum Limit {
    #[default]
    Latency,
    Trial,
    Bandwidth,
}

/// The state of the rule for one drive.
#[derive(Debug, Default)]
pub(crate) struct BandwidthRule {
    limit: Limit,
    /// The sum of the last few windows, since the route changed or the drive became saturated. The
    /// first one is left out, because it also has the work of the time before.
    recent: Option<DriveWindow>,
    /// The best sustained rate with second writes. A mean would include the time in which a journal
    /// lacks files, and any trial would beat that.
    journal_rate: u64,
    /// The time of the next trial, or the end of the term.
    change_at: Micros,
    backoff: Micros,
    /// The time for which the journal has kept up without a break.
    calm_for: Micros,
}

impl BandwidthRule {
    /// Takes the window that ends now. Returns true if the bandwidth is the limit from now on.
    pub fn judge(&mut self, window: DriveWindow, now: Micros) -> bool {
        let is_calm = matches!(self.limit, Limit::Latency) && !window.is_behind_for(BUSY_PERCENT);
        self.calm_for = if is_calm { self.calm_for.plus(window.length) } else { Micros(0) };
        if matches!(self.limit, Limit::Latency) && window.is_worth_a_trial() {
            self.journal_rate = self.journal_rate.max(window.journal_rate());
        }
        if self.calm_for >= CALM_FOR {
            *self = BandwidthRule::default();
        } else if is_calm {
            self.recent = None;
        } else if matches!(self.limit, Limit::Trial)
            && window.is_telling()
            && !self.reaches(LOSS_PERCENT, &window, window.busy_time())
        {
            self.back_off(BACKOFF_AFTER_LOSS, now);
        } else if let Some(recent) = &mut self.recent {
            *recent = recent.followed_by(&window);
            let recent = *recent;
            self.change_if_due(&recent, now);
        } else {
            self.recent = Some(DriveWindow::default());
        }
        !matches!(self.limit, Limit::Latency)
    }

    /// Compares the throughput in place with the journal's. The segments' bytes include those that
    /// the journal has left to write.
    fn reaches(&self, percent: u64, window: &DriveWindow, time: Micros) -> bool {
        per_second(window.transfers.segment_bytes, time) >= self.journal_rate / 100 * percent
    }

    fn change_if_due(&mut self, recent: &DriveWindow, now: Micros) {
        let Transfers { segment_bytes, flushes, .. } = recent.transfers;
        let has_large_flushes = segment_bytes >= flushes * FLUSH_BYTES_MIN;
        let wins = |percent| has_large_flushes && self.reaches(percent, recent, recent.length);
        match self.limit {
            _ if recent.length < JUDGED_LENGTH_MIN => {}
            Limit::Latency if now < self.change_at || !recent.is_worth_a_trial() => {}
            Limit::Latency => {
                self.journal_rate = self.journal_rate.max(recent.sustained_rate());
                (self.limit, self.recent) = (Limit::Trial, None);
            }
            Limit::Trial if wins(GAIN_PERCENT) => {
                (self.limit, self.change_at) = (Limit::Bandwidth, now.plus(TERM));
            }
            Limit::Bandwidth if now >= self.change_at => *self = BandwidthRule::default(),
            Limit::Bandwidth if wins(KEPT_PERCENT) => {}
            Limit::Trial if !self.reaches(KEPT_PERCENT, recent, recent.busy_time()) => {
                self.back_off(BACKOFF_AFTER_LOSS, now)
            }
            Limit::Trial | Limit::Bandwidth => self.back_off(BACKOFF[0], now),
        }
    }

    fn back_off(&mut self, shortest: Micros, now: Micros) {
        // A drive may have lost the speed of a burst.
        self.journal_rate -= self.journal_rate / 8;
        self.backoff = Micros(4 * self.backoff.0).clamp(shortest, BACKOFF[1]);
        (self.limit, self.recent, self.change_at) = (Limit::Latency, None, now.plus(self.backoff));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes that the drive writes in a window.
    const DRIVE_BYTES: u64 = 10 << 20;

    /// Producers that offer this percentage of a drive, on which commits in place reach another.
    fn window(is_limited: bool, offered: u64, in_place_max: u64) -> DriveWindow {
        let bytes_max = DRIVE_BYTES * if is_limited { in_place_max } else { 50 } / 100;
        let bytes = (DRIVE_BYTES * offered / 100).min(bytes_max);
        let (in_place_bytes, journal_bytes) = if is_limited { (bytes, 0) } else { (0, bytes) };
        let (segment_bytes, flushes) = (bytes, in_place_bytes / (32 << 10));
        DriveWindow {
            length: WINDOW,
            behind: if bytes == bytes_max { WINDOW } else { Micros(0) },
            spare_bytes: 0,
            transfers: Transfers {
                journal_bytes,
                in_place_bytes,
                segment_bytes,
                flushes,
                zero_bytes: 0,
                commits: journal_bytes >> 20,
            },
        }
    }

    #[derive(Default)]
    struct Drive {
        rule: BandwidthRule,
        now: Micros,
        is_limited: bool,
    }

    impl Drive {
        /// Returns the percentage of these seconds for which the bandwidth was the limit.
        fn run(&mut self, seconds: u64, window: impl Fn(bool) -> DriveWindow) -> u64 {
            let windows = seconds * 1_000_000 / WINDOW.0;
            let limited = (0..windows).filter(|_| {
                self.now = self.now.plus(WINDOW);
                self.is_limited = self.rule.judge(window(self.is_limited), self.now);
                self.is_limited
            });
            100 * limited.count() as u64 / windows
        }
    }

    #[test]
    fn a_load_that_swings_gets_each_route_within_two_seconds() {
        let mut drive = Drive::default();
        for _ in 0..10 {
            drive.run(2, |is_limited| window(is_limited, 25, 90));
            assert_eq!(drive.run(3, |is_limited| window(is_limited, 25, 90)), 0);
            drive.run(1, |is_limited| window(is_limited, 70, 90));
            assert_eq!(drive.run(3, |is_limited| window(is_limited, 70, 90)), 100);
        }
        assert!(drive.run(300, |is_limited| window(is_limited, 200, 90)) >= 95);
    }

    #[test]
    fn a_drive_that_limits_its_operations_keeps_the_journal() {
        assert!(Drive::default().run(300, |is_limited| window(is_limited, 200, 40)) <= 2);
    }

    #[test]
    fn a_journal_that_starts_slowly_is_judged_by_its_best_window() {
        let mut drive = Drive::default();
        let starting = DriveWindow { behind: WINDOW, ..window(false, 5, 45) };
        (0..3).for_each(|_| assert!(!drive.rule.judge(starting, Micros(0))));
        assert!(drive.run(25, |is_limited| window(is_limited, 200, 45)) <= 15);
    }

    #[test]
    fn flushes_that_end_in_one_window_do_not_flatter_the_journal() {
        let (mut drive, mut burst) = (Drive::default(), window(false, 200, 60));
        burst.transfers.add(&window(true, 200, 60).transfers);
        assert!(!drive.rule.judge(burst, Micros(0)));
        assert!(drive.run(20, |is_limited| window(is_limited, 200, 60)) >= 90);
    }

    #[test]
    fn a_trial_that_clearly_loses_costs_one_window_in_half_a_minute() {
        assert_eq!(Drive::default().run(25, |is_limited| window(is_limited, 200, 25)), 1);
    }

    #[test]
    fn a_trial_that_narrowly_loses_is_not_repeated_for_half_a_minute() {
        assert_eq!(Drive::default().run(25, |is_limited| window(is_limited, 200, 43)), 4);
    }

    #[test]
    fn a_slow_flush_is_no_lack_of_bandwidth() {
        let slow_flush = |is_limited| {
            let mut window = DriveWindow { behind: WINDOW, ..window(is_limited, 25, 90) };
            window.transfers.commits = window.transfers.journal_bytes / (64 << 10);
            window
        };
        assert_eq!(Drive::default().run(60, slow_flush), 0);
    }

    #[test]
    fn second_writes_that_are_left_for_later_do_not_flatter_the_journal() {
        let deferring = |is_limited| {
            let mut window = window(is_limited, 200, 70);
            if !is_limited {
                (window.transfers.journal_bytes, window.transfers.segment_bytes) = (DRIVE_BYTES, 0);
            }
            window
        };
        assert!(Drive::default().run(20, deferring) >= 90);
    }

    #[test]
    fn appends_that_only_wait_for_background_work_keep_the_journal() {
        let beside_reader = |is_limited| DriveWindow {
            behind: WINDOW,
            spare_bytes: DRIVE_BYTES / 10,
            ..window(is_limited, 25, 90)
        };
        assert_eq!(Drive::default().run(60, beside_reader), 0);
    }
}
