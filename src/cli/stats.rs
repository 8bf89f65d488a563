//! `ringlog stats`: prints the server's counters and the latency of each stage of a request.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::thread;
use std::time::{Duration, Instant};

use clap::Args;
use ringlog_client::Stats;
use serde::Serialize;

use super::Failure;
use super::connection::{ServerArgs, failed};
use super::output::latency::{LatencySummary, TAIL_SAMPLES_MIN, missing_percentiles};
use super::output::{exit_on_hangup, print_line, render};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog stats
  ringlog stats --watch 5
  ringlog stats --json | jq .counters

Latencies are in microseconds, cumulative since the server started. A percentile
needs at least 100 samples above it; otherwise it is `-` (null with --json).
With --watch the rate of each counter is shown too.

On a terminal, stages without samples and counters that are 0 are left out. They
are listed with --json, and when the output goes to a pipe or a file.")]
pub struct StatsArgs {
    /// Repeat at this interval, until interrupted.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    watch: Option<u64>,
    /// Print one line of JSON; with --watch, one per interval.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

pub fn run(args: &StatsArgs) -> Result<(), Failure> {
    let client = args.server.connect()?;
    if args.watch.is_some() {
        exit_on_hangup()?;
    }
    let mut before: Option<(Instant, Stats)> = None;
    // Scripts look for a counter's row also while it is 0.
    let shows_zeros = !std::io::stdout().is_terminal();
    let info = client.info();
    let server = format!("{}; engine {}; flush {}", info.server, info.engine, info.flush_policy);
    loop {
        let stats = client.stats().map_err(failed)?;
        let latencies = latencies(&stats)?;
        let at = Instant::now();
        let shown = if args.json {
            serde_json::to_string(&report(&stats, &latencies, &server))?
        } else {
            let since = before.as_ref().map(|(then, stats)| (at.duration_since(*then), stats));
            let server = server.replace("; ", "\n").replace(", ", "\n  ");
            format!("{server}\n{}", text(&stats, &latencies, since, shows_zeros))
        };
        print_line(&shown)?;
        let Some(seconds) = args.watch else { return Ok(()) };
        if !args.json {
            print_line("")?;
        }
        before = Some((at, stats));
        thread::sleep(Duration::from_secs(seconds));
    }
}

fn latencies(stats: &Stats) -> Result<Vec<LatencySummary>, Failure> {
    let read = stats.histograms.iter().map(|export| {
        LatencySummary::read(&export.name, &export.unit, &export.data)
            .map_err(|error| Failure(format!("histogram {}: {error}", export.name)))
    });
    read.collect()
}

/// Ratios of counters: the label, those that add up to the numerator, and the denominator.
const DERIVED: [(&str, &[&str], &str); 6] = [
    ("batches a write", &["batches"], "writes"),
    ("waiters a flush", &["flush_waiters"], "flushes"),
    ("partitions a journal commit", &["journal_entries"], "journal_commits"),
    (
        "bytes written per byte appended",
        &["bytes_in", "journal_bytes", "journal_erased_bytes", "zero_fill_bytes"],
        "bytes_in",
    ),
    ("enters a request", &["io_enters"], "requests"),
    ("sleeps a request", &["sleeps"], "requests"),
];

fn counter(stats: &Stats, name: &str) -> Option<u64> {
    stats.counters.iter().find(|(known, _)| known == name).map(|(_, value)| *value)
}

/// The ratios whose counters both exist and whose denominator is not 0.
fn derived(stats: &Stats) -> impl Iterator<Item = (&'static str, u64, u64)> + '_ {
    DERIVED.iter().filter_map(|(label, parts, whole)| {
        let part = parts.iter().map(|part| counter(stats, part)).sum::<Option<u64>>()?;
        let whole = counter(stats, whole)?;
        (whole > 0).then_some((*label, part, whole))
    })
}

#[derive(Serialize)]
struct Report<'a> {
    /// The server's version, its I/O engine and its flush policy.
    server: &'a str,
    uptime_ms: u64,
    shards: u16,
    counters: BTreeMap<&'a str, u64>,
    derived: BTreeMap<&'static str, f64>,
    latencies: &'a [LatencySummary],
}

fn report<'a>(stats: &'a Stats, latencies: &'a [LatencySummary], server: &'a str) -> Report<'a> {
    Report {
        server,
        uptime_ms: stats.uptime_ms,
        shards: stats.shards,
        counters: stats.counters.iter().map(|(name, value)| (name.as_str(), *value)).collect(),
        derived: derived(stats)
            .map(|(label, part, whole)| (label, part as f64 / whole as f64))
            .collect(),
        latencies,
    }
}

fn text(
    stats: &Stats,
    latencies: &[LatencySummary],
    since: Option<(Duration, &Stats)>,
    shows_zeros: bool,
) -> String {
    let uptime = Duration::from_secs(stats.uptime_ms / 1000);
    let uptime = humantime::format_duration(uptime);
    let mut stages = render::table(&["stage", "unit", "count", "p50", "p99", "p99.9", "max"]);
    for latency in latencies.iter().filter(|latency| shows_zeros || latency.count > 0) {
        let mut row = vec![latency.stage.clone(), latency.unit.clone(), latency.count.to_string()];
        let shown = |value: Option<u64>| value.map_or("-".to_owned(), |value| value.to_string());
        row.extend([latency.p50, latency.p99, latency.p99_9, latency.max].map(shown));
        stages.add_row(row);
    }
    let mut lines = vec![
        format!("up {uptime}, shards: {}", stats.shards),
        String::new(),
        render::lines(&stages),
        String::new(),
        render::lines(&counters(stats, since, shows_zeros)),
        String::new(),
    ];
    lines.extend(
        derived(stats)
            .map(|(label, part, whole)| format!("{label}: {}", render::ratio(part, whole))),
    );
    lines.extend(missing_percentiles(latencies, TAIL_SAMPLES_MIN));
    if !shows_zeros {
        lines.push("rows of zeros are left out; `ringlog stats | cat` has all".to_owned());
    }
    lines.join("\n")
}

fn counters(
    stats: &Stats,
    since: Option<(Duration, &Stats)>,
    shows_zeros: bool,
) -> comfy_table::Table {
    let shown = stats.counters.iter().filter(|(_, value)| shows_zeros || *value > 0);
    let Some((elapsed, before)) = since else {
        let mut table = render::table(&["counter", "total"]);
        table.add_rows(shown.map(|(name, value)| [name.clone(), value.to_string()]));
        return table;
    };
    let mut table = render::table(&["counter", "total", "per second"]);
    for (name, value) in shown {
        // Counters restart from 0 with the server.
        let added = value.saturating_sub(counter(before, name).unwrap_or(0));
        let rate = added as f64 / elapsed.as_secs_f64().max(f64::MIN_POSITIVE);
        table.add_row([name.clone(), value.to_string(), format!("{rate:.0}")]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(counters: &[(&str, u64)]) -> Stats {
        let counters = counters.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
        Stats { uptime_ms: 61_000, shards: 2, counters, histograms: Vec::new() }
    }

    #[test]
    fn quotients_come_only_from_counters_that_are_there() {
        let given = stats(&[("batches", 30), ("writes", 10), ("flushes", 0), ("flush_waiters", 0)]);
        let shown: Vec<_> = derived(&given).collect();
        assert_eq!(shown, [("batches a write", 30, 10)]);
        let text = text(&given, &[], None, true);
        assert!(text.contains("batches a write: 3.00"), "{text}");
        assert!(text.contains("up 1m 1s, shards: 2"), "{text}");
    }

    #[test]
    fn a_watch_shows_what_a_second_added() {
        let (before, now) = (stats(&[("records", 100)]), stats(&[("records", 700)]));
        let table = counters(&now, Some((Duration::from_secs(2), &before)), true);
        assert!(render::lines(&table).contains("300"), "{table}");
    }
}
