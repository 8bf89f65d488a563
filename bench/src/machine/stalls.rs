//! Detects host stalls. A hypervisor may deschedule the virtual CPUs for milliseconds, which adds
//! to every latency measured meanwhile.
//!
//! A thread on each core sleeps for a millisecond at a time and records late wake-ups. It has
//! real-time priority where that is allowed, so that other programs do not delay it.
//!
//! A kernel without full preemption lets that thread wait for the end of a shard's io_uring_enter,
//! but charges it for the CPU time from its wake-up on. That is up to a quarter of the server's
//! time, so [`mischarged_server_cpu`] returns it.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::sys;

const SLEEP: Duration = Duration::from_millis(1);
/// A real-time thread that wakes up this late was stalled. About 0.1 ms is normal.
const STALL_MIN: Duration = Duration::from_millis(5);
/// The threshold for a normal thread, which other programs also delay, but rarely for so long.
const STALL_MIN_WITHOUT_PRIORITY: Duration = Duration::from_millis(20);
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
        let longest = apart.iter().map(|(from, to)| to.duration_since(*from)).max();
        Self {
            stops: apart.len() as u32,
            longest_ms: longest.map_or(0.0, |longest| longest.as_secs_f64() * 1e3),
        }
    }
}

/// Watches the given cores until it is dropped.
pub struct StallDetector {
    is_over: Arc<AtomicBool>,
    stops: Arc<Mutex<Vec<StallSpan>>>,
    threads: Vec<JoinHandle<()>>,
}

impl StallDetector {
    /// `server` is the one of the `cores` on which a shard runs.
    pub fn over(cores: &[usize], server: Option<usize>) -> Self {
        let (is_over, stops) = (Arc::new(AtomicBool::new(false)), Arc::default());
        let watch = |core: &usize| {
            let (core, is_over, stops) = (*core, is_over.clone(), Arc::clone(&stops));
            std::thread::spawn(move || detect(core, server == Some(core), &is_over, &stops))
        };
        let threads = cores.iter().map(watch).collect();
        Self { is_over, stops, threads }
    }

    /// Takes the stalls recorded since the last call.
    pub fn take(&self) -> Vec<StallSpan> {
        self.stops.lock().map_or(Vec::new(), |mut stops| std::mem::take(&mut *stops))
    }
}

impl Drop for StallDetector {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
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
    fn a_watch_ends_with_its_threads() {
        let watch = StallDetector::over(&[0], None);
        std::thread::sleep(SLEEP * 5);
        watch.take();
        drop(watch);
    }
}
