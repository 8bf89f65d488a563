//! Warnings about noise during a run. They are shown before its results.

use crate::machine::meter::OTHERS_CORE_MAX;
use crate::stats::median;
use crate::stats::ratio::mean;
use crate::stats::tail::SLOW;
use crate::text::{rounded, thousands};
use crate::trials::Trial;

/// An fdatasync that is faster than this cannot have reached persistent media.
const SYNC_US_MIN: f64 = 8.0;

/// Joins all warnings of a run. `no_disk` is the warning that its directory is not on a disk.
/// `has_stalls` is true if the report's latencies include host stalls.
pub fn noise_warnings(
    trials: &[Trial],
    cores: usize,
    no_disk: Option<&str>,
    has_stalls: bool,
) -> Option<String> {
    // Only servers that the run started keep their data in its directory.
    let is_local =
        |trial: &&Trial| trial.case.workload.target().is_none_or(|target| target.is_managed());
    let local: Vec<&Trial> = trials.iter().filter(is_local).collect();
    let no_disk = no_disk.filter(|_| !local.is_empty()).map(|why| format!("{why}."));
    let device = no_disk.or_else(|| fast_syncs(&local));
    let all: Vec<String> = [
        device,
        other_programs(trials, cores),
        other_writers(&local),
        host_stalls(trials, has_stalls),
    ]
    .into_iter()
    .flatten()
    .collect();
    (!all.is_empty()).then(|| all.join(" "))
}

/// Warns if syncs are so fast that the device cannot be making the data durable.
fn fast_syncs(trials: &[&Trial]) -> Option<String> {
    let mut all: Vec<f64> = trials.iter().map(|trial| trial.row.sentinel_us).collect();
    let usual = median(&mut all)?;
    (usual > 0.0 && usual < SYNC_US_MIN).then(|| {
        "A flush costs next to nothing here: this is memory, or a disk that may not keep what it \
         is given."
            .to_string()
    })
}

fn other_programs(trials: &[Trial], cores: usize) -> Option<String> {
    let shares: Vec<f64> = trials.iter().filter_map(|trial| trial.row.others_core).collect();
    let share = mean(&shares);
    (share > 2.0 * OTHERS_CORE_MAX).then(|| {
        let of = if cores == 1 { "your core".to_string() } else { format!("your {cores} cores") };
        format!("Other programs use {} of {of}: close them and run this again.", rounded(share))
    })
}

/// Warns if other programs wrote much in most trials of a case.
fn other_writers(trials: &[&Trial]) -> Option<String> {
    let rate = |trial: &Trial| {
        let row = &trial.row;
        // A long run has the other writer in its verdict.
        (row.has_other_writers() && !trial.is_long_run())
            .then(|| row.others_written as f64 / row.seconds / 1e6)
    };
    let matters = |trial: &&&Trial| {
        let own = trials.iter().filter(|other| other.case == trial.case);
        own.clone().filter_map(|other| rate(other)).count() * 2 >= own.count()
    };
    let mut rates: Vec<f64> = trials.iter().filter(matters).filter_map(|it| rate(it)).collect();
    let rate = rounded(median(&mut rates)?);
    Some(format!("Other programs wrote {rate} MB/s, which distorts write amplification."))
}

/// Warns about host stalls, unless they delayed too few records to change a p99.
fn host_stalls(trials: &[Trial], has_stalls: bool) -> Option<String> {
    let paced = trials.iter().filter(|trial| trial.case.workload.rate().is_some());
    let rows: Vec<_> = paced.map(|trial| &trial.row).filter(|row| row.is_valid()).collect();
    let stopped = rows.iter().filter_map(|row| row.stopped.as_ref());
    let stopped: u64 = stopped.map(|latencies| latencies.summary().n).sum();
    let records: u64 = rows.iter().map(|row| row.latency.n).sum();
    let stalls = || rows.iter().filter_map(|row| row.stalls);
    // A long run does not know which records a stall has delayed, so the stalls' time counts too.
    let stalled_s = stalls().map(|stalls| stalls.total_ms / 1e3).sum::<f64>();
    let of_time = stalled_s / rows.iter().map(|row| row.seconds).sum::<f64>();
    let share = (stopped as f64 / records.max(1) as f64).max(of_time);
    let excluded = if has_stalls { "" } else { " Latencies exclude them." };
    let stops: u32 = stalls().map(|stalls| stalls.stops).sum();
    (share > SLOW / 10.0).then(|| {
        format!(
            "Host stalls: {}, up to {} ms.{excluded}",
            thousands(stops.into()),
            rounded(stalls().map(|stalls| stalls.longest_ms).fold(0.0, f64::max))
        )
    })
}
