//! A trial's time series: latencies together with the server's counters, to show what the server
//! did during a stall.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::histogram::{Latencies, LatencyPercentiles};
use super::series::LatencySeries;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// The steady-state test compares the device's write rate in this many windows of a trial.
pub const WINDOWS: usize = 5;
/// The largest range of those rates in a steady state, relative to their mean.
const RANGE_MAX: f64 = 0.2;
/// The largest drift from the first window to the last, relative to the mean.
const SLOPE_MAX: f64 = 0.1;
/// A trial has slowed down if its last window is below this fraction of its best one.
const SLOWED_DOWN: f64 = 0.8;

/// Counters of a server and of its device at one moment.
#[derive(Copy, Clone, Debug)]
pub struct CounterSample {
    pub at: Instant,
    pub flushes: u64,
    pub segments_rolled: u64,
    /// Bytes that are written but not yet covered by a flush.
    pub unflushed_bytes: u64,
    /// Bytes written to the device since boot.
    pub device_written: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimeSlice {
    /// End of the slice, in seconds since the trial began.
    pub until_s: f64,
    pub n: u64,
    pub p50_us: Option<f64>,
    pub max_us: Option<f64>,
    pub flushes: u64,
    pub segments_rolled: u64,
    pub device_written: u64,
}

/// Runs `body`, and samples the counters every `SAMPLE_INTERVAL` until it returns.
pub fn sample_during<T>(
    sample: impl Fn() -> Option<CounterSample> + Sync,
    body: impl FnOnce() -> T,
) -> (T, Vec<CounterSample>) {
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let samples = scope.spawn(|| {
            let mut samples = Vec::new();
            while !is_over.load(Ordering::Relaxed) {
                samples.extend(sample());
                std::thread::sleep(SAMPLE_INTERVAL);
            }
            samples
        });
        let result = body();
        is_over.store(true, Ordering::Relaxed);
        (result, samples.join().unwrap_or_default())
    })
}

/// The median and the maximum of the acked bytes that a power cut could have lost. Bytes that were
/// unflushed before the trial belong to other topics, and are subtracted.
pub fn exposed_bytes(before: Option<CounterSample>, samples: &[CounterSample]) -> Option<[u64; 2]> {
    let others = before?.unflushed_bytes;
    let own = samples.iter().map(|sample| sample.unflushed_bytes.saturating_sub(others));
    let mut seen: Vec<u64> = own.collect();
    seen.sort_unstable();
    Some([*seen.get(seen.len() / 2)?, *seen.last()?])
}

pub fn slices(series: &LatencySeries, samples: &[CounterSample]) -> Vec<TimeSlice> {
    let mut before = samples.first().copied();
    let slice = |(at, latencies): (usize, &Latencies)| {
        let until = series.step * (at as u32 + 1);
        let last =
            samples.iter().take_while(|sample| sample.at <= series.start + until).last().copied();
        let change = |of: fn(&CounterSample) -> u64| {
            last.zip(before).map_or(0, |(last, before)| of(&last).saturating_sub(of(&before)))
        };
        let summary = latencies.summary();
        let slice = TimeSlice {
            until_s: until.as_secs_f64(),
            n: summary.n,
            p50_us: summary.p50_us,
            max_us: summary.max_us,
            flushes: change(|sample| sample.flushes),
            segments_rolled: change(|sample| sample.segments_rolled),
            device_written: change(|sample| sample.device_written),
        };
        before = last.or(before);
        slice
    };
    series.slices.iter().enumerate().map(slice).collect()
}

/// Latencies of the slices in which a segment was rolled, and of all other slices; `None` if no
/// segment was rolled.
pub fn by_rolls(series: &LatencySeries, slices: &[TimeSlice]) -> Option<[LatencyPercentiles; 2]> {
    let mut parts = [Latencies::default(), Latencies::default()];
    for (latencies, slice) in series.slices.iter().zip(slices) {
        parts[usize::from(slice.segments_rolled == 0)].merge(latencies);
    }
    let [rolling, quiet] = parts.map(|part| part.summary());
    (rolling.n > 0).then_some([rolling, quiet])
}

/// Flags that say whether the device's write rate reached a steady state, and whether the trial
/// slowed down. A short trial gets none.
pub fn steady_state_flags(slices: &[TimeSlice]) -> Vec<String> {
    let mut flags = Vec::new();
    let windows = |of: fn(&TimeSlice) -> u64| -> Vec<f64> {
        let each = slices.len() / WINDOWS;
        let sum = |window: &[TimeSlice]| window.iter().map(of).sum::<u64>() as f64;
        slices.chunks_exact(each.max(1)).take(WINDOWS).map(sum).collect()
    };
    if slices.len() < 2 * WINDOWS {
        return flags;
    }
    flags.push(if is_steady(&windows(|slice| slice.device_written)) {
        "sustained: the device's write rate had settled".to_string()
    } else {
        "burst: the device's write rate had not settled".to_string()
    });
    let rates = windows(|slice| slice.n);
    let (peak, last) = (rates.iter().copied().fold(0.0, f64::max), rates[WINDOWS - 1]);
    if last < peak * SLOWED_DOWN {
        flags.push(format!(
            "slowed down: the last fifth at {:.0} % of the best",
            100.0 * last / peak
        ));
    }
    flags
}

/// Applies SNIA's rule: the rates are within 20 % of their mean, and their trend within 10 %.
pub fn is_steady(rates: &[f64]) -> bool {
    let count = rates.len() as f64;
    let mean = rates.iter().sum::<f64>() / count;
    let (low, high) = rates
        .iter()
        .fold((f64::MAX, 0.0f64), |(low, high), rate| (low.min(*rate), high.max(*rate)));
    let middle = (count - 1.0) / 2.0;
    let moment = |(at, rate): (usize, &f64)| (at as f64 - middle) * (rate - mean);
    let spread = |at: usize| (at as f64 - middle).powi(2);
    let slope = rates.iter().enumerate().map(moment).sum::<f64>()
        / (0..rates.len()).map(spread).sum::<f64>();
    mean > 0.0
        && high - low <= RANGE_MAX * mean
        && (slope * (count - 1.0)).abs() <= SLOPE_MAX * mean
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_server_did_stands_in_the_slice_in_which_it_did_it() {
        let mut series = LatencySeries::over(Duration::from_secs(1));
        let start = series.start;
        series.record(start + Duration::from_millis(250), Duration::from_millis(7));
        let sample = |ms, flushes, segments_rolled| CounterSample {
            at: start + Duration::from_millis(ms),
            flushes,
            segments_rolled,
            unflushed_bytes: flushes * 10,
            device_written: 0,
        };
        let samples = [sample(0, 5, 0), sample(90, 6, 0), sample(190, 8, 0), sample(290, 9, 1)];
        let slices = slices(&series, &samples);
        let change: Vec<_> = slices.iter().map(|one| (one.flushes, one.segments_rolled)).collect();
        assert_eq!(change[..4], [(1, 0), (2, 0), (1, 1), (0, 0)]);
        assert_eq!((slices[2].n, slices[1].n), (1, 0));
        let [rolling, quiet] = by_rolls(&series, &slices).expect("there was a roll");
        assert!(rolling.n == 1 && quiet.n == 0 && rolling.max_us.unwrap() > 6_900.0);
        assert_eq!(by_rolls(&series, &slices[..2]), None);
        let exposed = exposed_bytes(Some(samples[0]), &samples);
        assert_eq!(exposed, Some([30, 40]), "50 unflushed bytes are those of other topics");
    }

    #[test]
    fn a_row_that_slows_down_says_so() {
        let of = |rate: fn(u64) -> u64| -> Vec<TimeSlice> {
            let slice = |at| TimeSlice {
                until_s: at as f64,
                n: rate(at),
                p50_us: None,
                max_us: None,
                flushes: 0,
                segments_rolled: 0,
                device_written: rate(at) * 1000,
            };
            (0..50).map(slice).collect()
        };
        let even = steady_state_flags(&of(|at| 1000 + at % 3));
        assert!(even.len() == 1 && even[0].starts_with("sustained"), "{even:?}");
        let fading = steady_state_flags(&of(|at| 1000 - at * 10));
        assert!(fading[0].starts_with("burst") && fading[1].contains("slowed down"), "{fading:?}");
        assert!(steady_state_flags(&of(|_| 1)[..5]).is_empty(), "too short to say");
    }

    #[test]
    fn looks_are_taken_while_the_body_runs() {
        let (sampled, has_sampled) = std::sync::mpsc::channel();
        let sample = || {
            sampled.send(()).unwrap();
            let at = Instant::now();
            Some(CounterSample {
                at,
                flushes: 0,
                segments_rolled: 0,
                unflushed_bytes: 3,
                device_written: 0,
            })
        };
        let (result, samples) = sample_during(sample, || {
            has_sampled.recv().unwrap();
            7
        });
        assert!(result == 7 && !samples.is_empty());
    }
}
