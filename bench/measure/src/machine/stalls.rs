//! Detects host stalls. A hypervisor may deschedule the virtual CPUs for milliseconds, which adds
//! to every latency measured meanwhile.
//!
//! A thread on each core sleeps for a millisecond at a time and records late wake-ups. It has
//! real-time priority where that is allowed, so that other programs do not delay it. The kernel's
//! own work for the load can delay it too, so its stalls count only if steal time covers them.
//!
//! A kernel without full preemption lets that thread wait for the end of a shard's io_uring_enter,
//! but charges it for the CPU time from its wake-up on. That is up to a quarter of the server's
//! time, so [`mischarged_server_cpu`] returns it.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::meter::steal_of;
use crate::sys;

const SLEEP: Duration = Duration::from_millis(1);
/// A real-time thread that wakes up this late was stalled. About 0.1 ms is normal.
const STALL_MIN: Duration = Duration::from_millis(5);
/// The threshold for a normal thread, which other programs also delay, but rarely for so long.
const STALL_MIN_WITHOUT_PRIORITY: Duration = Duration::from_millis(20);
/// A core's steal time must be at least this share of its stalls. It comes in ticks of 10 ms.
const STOLEN_SHARE_MIN: f64 = 0.5;
const STALLS_MAX: usize = 10_000;
/// A sleep and a wake-up cost the thread itself less CPU time than this.
const OWN_CPU_MAX: Duration = Duration::from_micros(40);

static MISCHARGED_NS: AtomicU64 = AtomicU64::new(0);

/// The CPU time of servers that the kernel has charged to stall detectors so far.
pub fn mischarged_server_cpu() -> Duration {
    Duration::from_nanos(MISCHARGED_NS.load(Ordering::Relaxed))
}

/// The start and the end of a stall of one core.
pub type StallSpan = (Instant, Instant);

#[derive(Copy, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Stalls {
    /// Number of stalls of the machine or of one core.
    pub stops: u32,
    pub longest_ms: f64,
    #[serde(default)]
    pub total_ms: f64,
}

impl Stalls {
    /// Overlapping stalls of several cores count once.
    pub fn of(stops: &[StallSpan]) -> Self {
        let mut sorted = stops.to_vec();
        sorted.sort_unstable();
        let mut apart: Vec<StallSpan> = Vec::new();
        for (from, to) in sorted {
            match apart.last_mut() {
                Some(last) if from <= last.1 => last.1 = last.1.max(to),
                _ => apart.push((from, to)),
            }
        }
        let each_ms = apart.iter().map(|(from, to)| to.duration_since(*from).as_secs_f64() * 1e3);
        Self {
            stops: apart.len() as u32,
            longest_ms: each_ms.clone().fold(0.0, f64::max),
            total_ms: each_ms.fold(0.0, |sum, ms| sum + ms),
        }
    }
}

/// Watches the given cores until it is dropped.
pub struct StallDetector {
    is_over: Arc<AtomicBool>,
    cores: Vec<WatchedCore>,
}

struct WatchedCore {
    number: usize,
    stops: Arc<Mutex<Vec<StallSpan>>>,
    /// The core's steal time when its stalls were last taken.
    steal: Cell<Duration>,
    thread: JoinHandle<()>,
}

impl StallDetector {
    /// `server` is the one of the `cores` on which a shard runs.
    pub fn over(cores: &[usize], server: Option<usize>) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let watch = |&number: &usize| {
            let (is_over, stops) = (is_over.clone(), Arc::default());
            let (found, has_shard) = (Arc::clone(&stops), server == Some(number));
            let thread = std::thread::spawn(move || detect(number, has_shard, &is_over, &found));
            WatchedCore { number, stops, steal: steal_of(number).into(), thread }
        };
        Self { cores: cores.iter().map(watch).collect(), is_over }
    }

    /// Takes the stalls recorded since the last call.
    pub fn take(&self) -> Vec<StallSpan> {
        let take = |core: &WatchedCore| {
            let stops = core.stops.lock().map_or(Vec::new(), |mut all| std::mem::take(&mut *all));
            let now = steal_of(core.number);
            proven(stops, now.saturating_sub(core.steal.replace(now)))
        };
        self.cores.iter().flat_map(take).collect()
    }
}

/// Returns one core's late wake-ups if the hypervisor took enough time from it, and else none.
fn proven(stops: Vec<StallSpan>, stolen: Duration) -> Vec<StallSpan> {
    let late: Duration = stops.iter().map(|(from, to)| *to - *from).sum();
    if stolen >= late.mul_f64(STOLEN_SHARE_MIN) { stops } else { Vec::new() }
}

impl Drop for StallDetector {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        for core in self.cores.drain(..) {
            let _ = core.thread.join();
        }
    }
}

fn detect(core: usize, has_shard: bool, is_over: &AtomicBool, stops: &Mutex<Vec<StallSpan>>) {
    // If pinning fails, the thread still detects stalls of all cores.
    let _ = sys::pin_to(core);
    let stop = if sys::real_time().is_ok() { STALL_MIN } else { STALL_MIN_WITHOUT_PRIORITY };
    let mut cpu = sys::thread_cpu();
    while !is_over.load(Ordering::Relaxed) {
        let due = Instant::now() + SLEEP;
        std::thread::sleep(SLEEP);
        let now = Instant::now();
        if has_shard {
            let before = std::mem::replace(&mut cpu, sys::thread_cpu());
            let mischarged = cpu.saturating_sub(before + OWN_CPU_MAX);
            MISCHARGED_NS.fetch_add(mischarged.as_nanos() as u64, Ordering::Relaxed);
        }
        if now.saturating_duration_since(due) < stop {
            continue;
        }
        if let Ok(mut stops) = stops.lock()
            && stops.len() < STALLS_MAX
        {
            stops.push((due, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_counts_with_its_length() {
        let now = Instant::now();
        let ms = Duration::from_millis;
        let other_core = (now + ms(1), now + ms(8));
        let stalls = Stalls::of(&[(now, now + ms(7)), (now + ms(20), now + ms(45)), other_core]);
        assert_eq!((stalls.stops, stalls.longest_ms), (2, 25.0));
        assert_eq!(Stalls::of(&[]), Stalls::default());
    }

    #[test]
    fn a_late_wake_up_without_steal_time_is_no_host_stall() {
        let (now, ms) = (Instant::now(), Duration::from_millis);
        let stops = vec![(now, now + ms(12)), (now + ms(50), now + ms(68))];
        let kept = |stolen| proven(stops.clone(), ms(stolen)).len();
        assert_eq!([0, 10, 20, 30].map(kept), [0, 0, 2, 2]);
    }

    #[test]
    fn a_watch_ends_with_its_threads() {
        let watch = StallDetector::over(&[0], None);
        std::thread::sleep(SLEEP * 5);
        watch.take();
        drop(watch);
    }
}
