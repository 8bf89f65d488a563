//! The output of `--verbose`: each case, each comparison, the noise and the machine.

use std::fmt::Write as _;

use super::head::{Finding, Head};
use super::page::{Head as Heading, Measurements};
use crate::figures::row::Row;
use crate::machine::meter::OTHERS_CORE_MAX;
use crate::stats::median;
use crate::text::{cpu, latency, push_wrapped, significant, spoken, thousands};
use crate::turns::Turn;
use crate::turns::evidence::Evidence;
use crate::work::task::{Case, Task};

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

pub fn render(head: &Head, turns: &[Turn]) -> String {
    let mut out = format!("{}\n", head.question);
    if !head.guess.is_empty() {
        push_wrapped(&mut out, &format!("Expected before the run: {}", head.guess), "  ");
    }
    let _ = writeln!(
        out,
        "\n{:<NAME_WIDTH$} {:>6} {:>6} {:>5} {:>5} {:>5} {:>6} {:>5} {:>2}",
        "", "k/s", "MB/s", "p50", "p99", "max", "cpu/GB", "dev x", "n"
    );
    cases(turns).into_iter().for_each(|case| line(&mut out, case, Evidence(turns)));
    out.push('\n');
    LEGEND.iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    if !head.findings.is_empty() {
        out.push('\n');
    }
    head.findings.iter().for_each(|finding| push_wrapped(&mut out, &words(finding), "  "));
    out.push('\n');
    for turn in turns.iter().filter(|turn| !turn.row.is_valid()) {
        let Row { name, pass, invalid, .. } = &turn.row;
        push_wrapped(&mut out, &format!("! {name}, block {pass}: {}", invalid.join(", ")), "    ");
    }
    chosen(turns).iter().for_each(|text| push_wrapped(&mut out, text, "    "));
    let disturbed = turns.iter().filter(|turn| !disturbed_by(&turn.row, turns).is_empty()).count();
    push_wrapped(&mut out, &format!("Disturbed trials: {disturbed} of {}.", turns.len()), "  ");
    head.env.heading().iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    head.env.warnings.iter().for_each(|text| push_wrapped(&mut out, text, "  "));
    push_wrapped(&mut out, &format!("To repeat it: {}", head.command), "  ");
    out
}

/// The distinct self-descriptions of the servers. A case can have several, because `auto`
/// calibrates at each start.
fn chosen(turns: &[Turn]) -> Vec<String> {
    let told = turns.iter().filter(|turn| !turn.row.server.is_empty());
    let mut all: Vec<String> =
        told.map(|turn| format!("{}: {}", turn.row.name, turn.row.server)).collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// All cases, in the order of their first trials.
pub fn cases(turns: &[Turn]) -> Vec<&Case> {
    let mut all: Vec<&Case> = Vec::new();
    for turn in turns {
        if !all.contains(&&turn.case) {
            all.push(&turn.case);
        }
    }
    all
}

fn line(out: &mut String, case: &Case, turns: Evidence<'_>) {
    let rate = case.task.rate().map_or(String::new(), |rate| format!(" {rate}"));
    let name = format!("{}{rate}", case.name);
    let short: String = name.chars().take(NAME_WIDTH).collect();
    let own = turns.turns(case);
    if own.is_empty() {
        let _ = writeln!(out, "{short:<NAME_WIDTH$} !");
        return;
    }
    let shown = |value: Option<f64>| value.map_or("-".to_string(), significant);
    let latencies = turns.latencies_with_stops(case).summary();
    let writes = matches!(case.task, Task::Produce(_) | Task::Ceiling(_));
    let _ = writeln!(
        out,
        "{short:<NAME_WIDTH$} {:>6} {:>6} {:>5} {:>5} {:>5} {:>6} {:>5} {:>2}{}",
        shown(turns.median(case, |row| Some(row.accepted.records_per_s / 1e3))),
        shown(turns.median(case, |row| Some(row.accepted.bytes_per_s / 1e6))),
        latency(latencies.p50_us),
        latency(latencies.p99_us),
        latency(latencies.max_us),
        cpu(turns.median(case, |row| row.cpu_s_per_gb.server)),
        shown(turns.median(case, |row| row.write_amplification).filter(|_| writes)),
        own.len(),
        if turns.kept_up(case) { "" } else { " behind" },
    );
    if let Some(more) = beside(case, turns) {
        let _ = writeln!(out, "  {more}");
    }
}

/// Metrics that only some workloads have: the time to catch up, or the times after a restart.
fn beside(case: &Case, turns: Evidence<'_>) -> Option<String> {
    let median = |of: fn(&Row) -> Option<f64>| turns.median(case, of).map(significant);
    if let Some(seconds) = median(|row| row.caught_up_s) {
        return Some(format!("caught up after {seconds} s"));
    }
    let produce = median(|row| Some(row.restart?.first_produce_ms))?;
    let fetch = median(|row| Some(row.restart?.first_fetch_ms))?;
    let read = median(|row| Some(row.restart?.read_bytes as f64 / 1048576.0))?;
    Some(format!("first ack after {produce} ms, first fetch {fetch} ms, {read} MiB read"))
}

fn words(finding: &Finding) -> String {
    let Finding { case, against, figure, .. } = finding;
    let times = finding.compared.as_ref().map_or(finding.median.unwrap_or(1.0), |it| it.times);
    let range = finding.interval.map_or(String::new(), |at| {
        format!(
            ", {:.1} % confidence interval {:.2}-{:.2}x",
            at.confidence * 100.0,
            at.low,
            at.high
        )
    });
    let blocks = finding.compared.as_ref().map_or(finding.ratios.len(), |it| it.blocks);
    if blocks == 0 {
        return format!("{case}: no block has its {figure} and that of {against}");
    }
    let neighbours = finding.compared.as_ref().map_or(0.0, |it| it.neighbours);
    format!(
        "{case}: {times:.3}x the {figure} of {against} (from {blocks} blocks with both{range}; \
         neighbouring blocks correlate by {neighbours:.1})"
    )
}

/// Lists what disturbed a trial; empty if nothing did.
fn disturbed_by(row: &Row, turns: &[Turn]) -> String {
    let mut said = Vec::new();
    if let Some(share) = row.others_core.filter(|share| *share > OTHERS_CORE_MAX) {
        said.push(format!("other programs {:.0} %", share * 100.0));
    }
    if let Some(steal) = row.steal_percent.filter(|steal| *steal > STEAL_PERCENT) {
        said.push(format!("host withheld {steal:.0} %"));
    }
    if let Some(stalls) = row.stalls.filter(|stalls| stalls.stops > 0) {
        said.push(format!("{} host stalls, up to {} ms", stalls.stops, spoken(stalls.longest_ms)));
    }
    let usual = median(&mut turns.iter().map(|turn| turn.row.sentinel_us).collect::<Vec<_>>());
    let moved = usual.filter(|us| *us > 0.0).map_or(0.0, |usual| row.sentinel_us / usual - 1.0);
    if moved.abs() > FLUSH_MOVED {
        said.push(format!("disk flush {:+.0} %", moved * 100.0));
    }
    said.join(", ")
}

/// The table of all trials for the page.
pub fn measurements(turns: &[Turn]) -> Measurements {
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
    let ms = |us: Option<f64>| us.map_or("-".to_string(), |us| spoken(us / 1e3));
    let figure = |value: Option<f64>| value.map_or("-".to_string(), spoken);
    let row = |Turn { case, row }: &Turn| {
        let latency = &row.latency;
        let why = match row.is_valid() {
            true => disturbed_by(row, turns),
            false => format!("not measured: {}", row.invalid.join(", ")),
        };
        vec![
            case.name.clone(),
            case.task.rate().map_or("-".to_string(), |rate| thousands(rate as i64)),
            row.pass.to_string(),
            spoken(row.accepted.records_per_s),
            spoken(row.accepted.bytes_per_s / 1e6),
            ms(latency.p50_us),
            ms(latency.p99_us),
            ms(latency.max_us),
            figure(row.cpu_s_per_gb.server),
            figure(row.write_amplification),
            why,
        ]
    };
    let heads = heads.map(|(title, is_minor)| Heading { title: title.into(), is_minor }).to_vec();
    Measurements { heads, rows: turns.iter().map(row).collect() }
}
