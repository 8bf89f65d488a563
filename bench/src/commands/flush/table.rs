//! The table of the report, with one row for each policy, and its legend.

use super::advice::Advice;
use super::latency::Percentile;
use super::results::{FlushResults, MaxRate, PolicyResult, Unmeasured};
use super::search::Cutoff;
use super::sentences::reason;
use crate::report::{ReportTable, TableCell, TableColumn, TableRow};
use crate::server::target::Loss;
use crate::text::{rounded, thousands};

const TITLES: [&str; 7] =
    ["p50 ms", "p99 ms", "max rec/s", "syncs/s", "sync wait", "written", "loss"];
/// These columns stay on a narrow screen.
const DECIDING: [&str; 3] = ["p99 ms", "max rec/s", "loss"];

pub fn table(results: &FlushResults, advice: Advice<'_>) -> ReportTable {
    let column =
        |title| TableColumn { is_minor: !DECIDING.contains(&title), ..TableColumn::new(title) };
    let measured = results.candidates.iter().map(|candidate| entry(candidate, advice));
    ReportTable {
        title: title(results),
        of: "policy".into(),
        columns: TITLES.map(column).to_vec(),
        entries: measured.chain(results.unmeasured.iter().map(empty_entry)).collect(),
    }
}

fn title(results: &FlushResults) -> String {
    let eligible = results.candidates.iter().filter(|it| it.meets_limits());
    let labels: Vec<String> = eligible.map(|it| format!("'{}'", it.policy.label())).collect();
    match &labels[..] {
        [] => results.refusal().to_string(),
        [only] => format!("Only {only} meets the limits"),
        [others @ .., last] => format!("{} and {last} meet the limits", others.join(", ")),
    }
}

fn entry(candidate: &PolicyResult, advice: Advice<'_>) -> TableRow {
    let plain = |text: Option<String>| TableCell::new(text.unwrap_or("-".into()));
    let doubt = if candidate.is_doubtful() { "?" } else { "" };
    let cells = vec![
        plain(Some(latency(candidate.p50))),
        TableCell { text: latency(candidate.p99) + doubt, fails: !candidate.is_fast() },
        plain(Some(max_rate(candidate.max_rate))),
        plain(candidate.syncs_per_s.map(|syncs| rounded(syncs.round()))),
        plain(candidate.sync_wait_p99_ms.map(|ms| format!("{} ms", rounded(ms)))),
        plain(candidate.write_amplification.map(|times| format!("{}x", rounded(times)))),
        TableCell { text: loss(candidate), fails: !candidate.is_safe },
    ];
    let is_best = advice.recommends(candidate);
    let remark = match candidate {
        _ if is_best => "use this",
        PolicyResult { is_safe: false, policy, .. } if policy.loss() == Loss::None => "only local",
        PolicyResult { is_safe: false, .. } => "loses data",
        PolicyResult { keeps_up: false, .. } => "overloaded",
        _ if candidate.is_fast() => "also fits",
        _ if candidate.is_doubtful() => "undecided",
        _ => "too slow",
    };
    TableRow { name: candidate.policy.label(), cells, remark: remark.into(), is_best }
}

fn empty_entry(unmeasured: &Unmeasured) -> TableRow {
    let cells = vec![TableCell::new("-"); TITLES.len()];
    TableRow { name: unmeasured.policy.label(), cells, remark: "no result".into(), is_best: false }
}

fn latency(latency: Percentile) -> String {
    let measured = rounded(latency.measured_ms);
    if latency.stalls_matter() {
        return format!("{measured} ({})", rounded(latency.without_stalls_ms));
    }
    measured
}

fn max_rate(max: MaxRate) -> String {
    match (max.rate.map(|rate| thousands(rate as i64)), max.cutoff) {
        (Some(rate), None) => rate,
        (Some(rate), Some(_)) => format!("{rate}+"),
        (None, None) => "none".into(),
        (None, Some(_)) => "?".into(),
    }
}

fn loss(candidate: &PolicyResult) -> String {
    match (candidate.policy.loss(), candidate.exposure.filter(|it| it.records > 0.0)) {
        (Loss::Remote | Loss::None, _) => "none".into(),
        (Loss::Bounded, Some(exposure)) => format!("{} rec", rounded(exposure.records)),
        (Loss::Bounded, None) => "bounded".into(),
        (Loss::Unbounded, _) => "no limit".into(),
    }
}

/// Explains the columns, and each mark that the table has.
pub fn legend(results: &FlushResults) -> String {
    let candidates = &results.candidates;
    let mut text = String::from(
        "Max rec/s: the highest rate within the limit. Sync wait: p99 of an append's wait for its \
         sync. Written: write amplification. Loss: what a power cut could take.",
    );
    if candidates.iter().any(|it| it.p50.stalls_matter() || it.p99.stalls_matter()) {
        text.push_str(" Latencies include host stalls, except those in parentheses.");
    }
    if candidates.iter().any(|it| it.write_amplification.is_none()) {
        text.push_str(" Written is '-' if other programs wrote too, or the drive has no counters.");
    }
    if candidates.iter().any(PolicyResult::is_doubtful) {
        text.push_str(" A p99 with '?' may lie on either side of the limit; raise --budget.");
    }
    for (has_rate, meaning) in [(true, "with '+' is a lower bound"), (false, "of '?' is unknown")] {
        let marked = candidates.iter().filter(|it| it.max_rate.rate.is_some() == has_rate);
        let reasons = cutoff_reasons(marked);
        if !reasons.is_empty() {
            text.push_str(&format!(" A max rec/s {meaning}: {}.", reasons.join("; ")));
        }
    }
    text
}

/// Says why searches ended early. Policies with the same reason are named together.
fn cutoff_reasons<'a>(policies: impl Iterator<Item = &'a PolicyResult> + Clone) -> Vec<String> {
    let mut cutoffs: Vec<Cutoff> = policies.clone().filter_map(|it| it.max_rate.cutoff).collect();
    cutoffs.sort_by_key(|cutoff| *cutoff as u8);
    cutoffs.dedup();
    let explain = |cutoff: Cutoff| {
        let affected = policies.clone().filter(|it| it.max_rate.cutoff == Some(cutoff));
        let labels: Vec<String> = affected.map(|it| it.policy.label()).collect();
        format!("for {}, {}", labels.join(", "), reason(cutoff))
    };
    cutoffs.into_iter().map(explain).collect()
}
