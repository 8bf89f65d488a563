//! The output of `--verbose`: each case, each comparison, the noise and the machine.

use std::fmt::Write as _;

use super::html::TrialTable;
use super::summary::{PairResult, RunSummary};
use crate::harness::workload::{Case, Workload};
use crate::machine::meter::OTHERS_CORE_MAX;
use crate::metrics::row::TrialRow;
use crate::report::TableColumn;
use crate::report::ratio::TOO_NOISY;
use crate::stats::median;
use crate::stats::ratio::ValueRange;
use crate::text::{cpu, latency, push_wrapped, rounded, significant, thousands};
use crate::trials::Trial;
use crate::trials::trial_set::TrialSet;

const NAME_WIDTH: usize = 28;
/// A trial with more steal time than this counts as disturbed.
const STEAL_PERCENT: f64 = 4.0;
/// A trial counts as disturbed if the disk's sync latency is off its median by this fraction.
const FLUSH_MOVED: f64 = 0.3;

const LEGEND: [&str; 2] = [
    "k/s and MB/s: thousands of records and megabytes per second, as medians of the n trials. p50, \
     p99 and max: latencies in ms, of all trials together, host stalls included. They count from \
     the moment a record was due, or without a rate from when it was sent. !: no trial could be \
     measured.",
    "cpu/GB: CPU seconds of the server for 10^9 bytes. dev x: bytes on the device for each byte of \
     records.",
];

pub fn render(summary: &RunSummary, trials: &[Trial]) -> String {
    let mut out = format!("{}\n", summary.question);
    if !summary.guess.is_empty() {
        push_wrapped(&mut out, &format!("Expected before the run: {}", summary.guess), "  ");
    }
    let _ = writeln!(
        out,
        "\n{:<NAME_WIDTH$} {:>6} {:>6} {:>5} {:>5} {:>5} {:>6} {:>5} {:>2}",
        "", "k/s", "MB/s", "p50", "p99", "max", "cpu/GB", "dev x", "n"
    );
    cases(trials).into_iter().for_each(|case| line(&mut out, case, TrialSet(trials)));
    out.push('\n');
    LEGEND.iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    if !summary.findings.is_empty() {
        out.push('\n');
    }
    summary.findings.iter().for_each(|finding| push_wrapped(&mut out, &words(finding), "  "));
    out.push('\n');
    for trial in trials.iter().filter(|trial| !trial.row.is_valid()) {
        let TrialRow { name, block, invalid, .. } = &trial.row;
        push_wrapped(&mut out, &format!("! {name}, block {block}: {}", invalid.join(", ")), "    ");
    }
    chosen(trials).iter().for_each(|text| push_wrapped(&mut out, text, "    "));
    for case in cases(trials) {
        if let Some(counts) = TrialSet(trials).write_path(case) {
            push_wrapped(&mut out, &format!("{}: {}", case.name, counts.text(thousands)), "    ");
        }
    }
    let disturbed =
        trials.iter().filter(|trial| !disturbed_by(&trial.row, trials).is_empty()).count();
    push_wrapped(&mut out, &format!("Disturbed trials: {disturbed} of {}.", trials.len()), "  ");
    summary.env.heading().iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    summary.env.warnings.iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    push_wrapped(&mut out, &format!("To repeat it: {}", summary.command), "  ");
    out
}

/// The distinct self-descriptions of the servers.
fn chosen(trials: &[Trial]) -> Vec<String> {
    let described = trials.iter().filter(|trial| !trial.row.server.is_empty());
    let mut all: Vec<String> =
        described.map(|trial| format!("{}: {}", trial.row.name, trial.row.server)).collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// All cases, in the order of their first trials.
pub fn cases(trials: &[Trial]) -> Vec<&Case> {
    let mut all: Vec<&Case> = Vec::new();
    for trial in trials {
        if !all.contains(&&trial.case) {
            all.push(&trial.case);
        }
    }
    all
}

fn line(out: &mut String, case: &Case, trials: TrialSet<'_>) {
    let rate = case.workload.rate().map_or(String::new(), |rate| format!(" {rate}"));
    let name = format!("{}{rate}", case.name);
    let short: String = name.chars().take(NAME_WIDTH).collect();
    let own = trials.valid(case);
    if own.is_empty() {
        let _ = writeln!(out, "{short:<NAME_WIDTH$} !");
        return;
    }
    let shown = |value: Option<f64>| value.map_or("-".to_string(), significant);
    let latencies = trials.latencies_with_stalls(case).summary();
    let writes = matches!(case.workload, Workload::Produce(_) | Workload::Ceiling(_));
    let _ = writeln!(
        out,
        "{short:<NAME_WIDTH$} {:>6} {:>6} {:>5} {:>5} {:>5} {:>6} {:>5} {:>2}{}",
        shown(trials.median(case, |row| Some(row.accepted.records_per_s / 1e3))),
        shown(trials.median(case, |row| Some(row.accepted.bytes_per_s / 1e6))),
        latency(latencies.p50_us),
        latency(latencies.p99_us),
        latency(latencies.max_us),
        cpu(trials.median(case, |row| row.cpu_s_per_gb.server)),
        shown(trials.median(case, |row| row.write_amplification).filter(|_| writes)),
        own.len(),
        if trials.kept_up(case) { "" } else { " behind" },
    );
    if let Some(more) = beside(case, trials) {
        let _ = writeln!(out, "  {more}");
    }
}

/// Metrics that only some workloads have: the times to catch up, to seek, and after a restart.
fn beside(case: &Case, trials: TrialSet<'_>) -> Option<String> {
    let median = |of: fn(&TrialRow) -> Option<f64>| trials.median(case, of).map(significant);
    if let Some(seconds) = median(|row| row.caught_up_s) {
        return Some(format!("caught up after {seconds} s"));
    }
    if let Some(ms) = median(|row| row.first_record_ms) {
        return Some(format!("first record after {ms} ms"));
    }
    let produce = median(|row| Some(row.restart?.first_produce_ms))?;
    let fetch = median(|row| Some(row.restart?.first_fetch_ms))?;
    let read = median(|row| Some(row.restart?.read_bytes as f64 / 1048576.0))?;
    Some(format!("first ack after {produce} ms, first fetch {fetch} ms, {read} MiB read"))
}

fn words(finding: &PairResult) -> String {
    let PairResult { case, against, metric, .. } = finding;
    let times = finding.compared.as_ref().map_or(finding.median.unwrap_or(1.0), |it| it.times);
    let range = finding.interval.map_or(String::new(), |at| {
        if (ValueRange { low: at.low, high: at.high }).is_useless() {
            return format!(", {TOO_NOISY}");
        }
        format!(
            ", {:.1} % confidence interval {:.2}-{:.2}x",
            at.confidence * 100.0,
            at.low,
            at.high
        )
    });
    let blocks = finding.compared.as_ref().map_or(finding.ratios.len(), |it| it.blocks);
    if blocks == 0 {
        return format!("{case}: no block has its {metric} and that of {against}");
    }
    let neighbours = finding.compared.as_ref().map_or(0.0, |it| it.neighbours);
    format!(
        "{case}: {times:.3}x the {metric} of {against} (from {blocks} blocks with both{range}; \
         neighbouring blocks correlate by {neighbours:.1})"
    )
}

/// Lists what disturbed a trial; empty if nothing did.
fn disturbed_by(row: &TrialRow, trials: &[Trial]) -> String {
    let mut causes = Vec::new();
    if let Some(share) = row.others_core.filter(|share| *share > OTHERS_CORE_MAX) {
        causes.push(format!("other programs {:.0} %", share * 100.0));
    }
    if let Some(steal) = row.steal_percent.filter(|steal| *steal > STEAL_PERCENT) {
        causes.push(format!("host withheld {steal:.0} %"));
    }
    if let Some(stalls) = row.stalls.filter(|stalls| stalls.stops > 0) {
        causes.push(format!(
            "{} host stalls, up to {} ms",
            stalls.stops,
            rounded(stalls.longest_ms)
        ));
    }
    let usual = median(&mut trials.iter().map(|trial| trial.row.sentinel_us).collect::<Vec<_>>());
    let moved = usual.filter(|us| *us > 0.0).map_or(0.0, |usual| row.sentinel_us / usual - 1.0);
    if moved.abs() > FLUSH_MOVED {
        causes.push(format!("disk flush {:+.0} %", moved * 100.0));
    }
    causes.join(", ")
}

pub fn measurements(trials: &[Trial]) -> TrialTable {
    let heads = [
        ("row", false),
        ("records/s asked", true),
        ("block", true),
        ("records/s", false),
        ("MB/s", true),
        ("p50, ms", false),
        ("p99, ms", false),
        ("slowest, ms", true),
        ("CPU, s/GB", true),
        ("write amplification", true),
        ("disturbed by", false),
    ];
    let ms = |us: Option<f64>| us.map_or("-".to_string(), |us| rounded(us / 1e3));
    let shown = |value: Option<f64>| value.map_or("-".to_string(), rounded);
    let row = |Trial { case, row }: &Trial| {
        let latency = &row.latency;
        let why = if row.is_valid() {
            disturbed_by(row, trials)
        } else {
            format!("not measured: {}", row.invalid.join(", "))
        };
        vec![
            case.name.clone(),
            case.workload.rate().map_or("-".to_string(), |rate| thousands(rate as i64)),
            row.block.to_string(),
            rounded(row.accepted.records_per_s),
            rounded(row.accepted.bytes_per_s / 1e6),
            ms(latency.p50_us),
            ms(latency.p99_us),
            ms(latency.max_us),
            shown(row.cpu_s_per_gb.server),
            shown(row.write_amplification),
            why,
        ]
    };
    let heads =
        heads.map(|(title, is_minor)| TableColumn { title: title.into(), is_minor }).to_vec();
    TrialTable { heads, rows: trials.iter().map(row).collect() }
}
