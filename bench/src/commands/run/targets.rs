//! Questions whose answer is a list of ratios, each held against its target.

use serde::Deserialize;
use serde_json::json;

use crate::commands::values::{METHOD, RowPair, cell, is_overloaded, missing, undecided};
use crate::commands::{CommandOutput, RunResults};
use crate::harness::workload::{Case, Workload};
use crate::report::ratio::{Ratio, TOO_FEW_TO_CHECK, unit};
use crate::report::{ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow};
use crate::text::{factor, precise};
use crate::trials::metric::Metric;
use crate::trials::scheduler::TrialPlan;
use crate::trials::trial_set::TrialSet;

/// A difference is significant after a few trials, but its size takes more to narrow down.
const TRIALS_MIN: u32 = 8;
/// The default budget, in which about ten rows get that many trials.
pub const BUDGET_S: f64 = 120.0;
/// A run that reached less than this share of the logins has not tested their target.
const LOGINS_SHARE_MIN: f64 = 0.9;

/// A `[[ratio]]` of a question file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CostRatio {
    name: String,
    pub row: String,
    pub against: String,
    metric: Metric,
    /// The worst ratio that is aimed at: the lowest for throughput, otherwise the highest.
    target: Option<f64>,
}

/// Adds the comparisons of these ratios to a plan, in their order and before all others.
pub fn compare(ratios: &[CostRatio], plan: &mut TrialPlan) {
    let others = std::mem::take(&mut plan.pairs);
    ratios.iter().for_each(|it| plan.compare(&it.row, &it.against, it.metric));
    plan.pairs.extend(others);
    plan.cases.iter_mut().for_each(|planned| planned.trials_min = TRIALS_MIN);
}

impl CostRatio {
    /// A target is met or missed only if the ratio and its whole interval lie on one side of it.
    fn verdict(&self, case: &Case, ratio: &Ratio, trials: TrialSet<'_>) -> Option<&'static str> {
        let (target, times) = (self.target?, ratio.times());
        let wanted = if let Workload::Produce(load) = &case.workload { load.logins } else { None };
        let logins = trials.median(case, |row| row.logins_per_s).zip(wanted);
        let lacks_logins = logins.is_some_and(|(rate, wanted)| rate < LOGINS_SHARE_MIN * wanted);
        let meets = |times: f64| {
            if self.metric.less_is_better() { times <= target } else { times >= target }
        };
        let range = ratio.blocks.range.filter(|_| ratio.can_be_checked());
        Some(match range.map(|range| [range.low, times, range.high].map(meets)) {
            Some([false, false, false]) => "missed",
            Some([true, true, true]) if !lacks_logins => "met",
            _ => "inconclusive",
        })
    }
}

fn commits_per_s(case: &Case, trials: TrialSet<'_>) -> Option<f64> {
    let Workload::Produce(row) = &case.workload else { return None };
    row.transactions.filter(|load| load.commits)?;
    trials.median(case, |row| Some(row.requests as f64 / row.seconds))
}

fn table(entries: Vec<TableRow>) -> ReportTable {
    let columns = [("with", true), ("without", true), ("ratio", false), ("target", false)];
    let columns = columns.map(|(title, is_minor)| TableColumn { title: title.into(), is_minor });
    let title = "Ratios and their targets".into();
    ReportTable { title, of: "load".into(), columns: columns.into(), entries }
}

pub fn output(ratios: &[CostRatio], legend: &str, run: &RunResults<'_>) -> CommandOutput {
    let (trials, plan) = (run.trial_set(), &run.experiment.plan);
    let (mut sentences, mut entries, mut details) = (Vec::new(), Vec::new(), Vec::new());
    let (mut notes, mut missed) = (Vec::new(), None);
    for (cost, (row, baseline, _)) in ratios.iter().zip(&plan.pairs) {
        let is_slow = is_overloaded(trials, row) || is_overloaded(trials, baseline);
        let comparisons = plan.comparisons(row, baseline, cost.metric);
        let ratio = RowPair { row, baseline, comparisons }.ratio(trials, cost.metric);
        let Some(ratio) = ratio.filter(|_| !is_slow) else {
            let why = if is_slow { "the server did not keep up." } else { "a value is missing." };
            sentences.push(Sentence::new(format!("No ratio for {}", cost.name), why));
            missed = missed.or(Some(format!("there is no ratio for {}", cost.name)));
            continue;
        };
        let verdict = cost.verdict(row, &ratio, trials);
        if verdict == Some("missed") {
            missed = Some(format!("{} has missed its target", cost.name));
        } else if verdict.is_some() && !ratio.can_be_checked() {
            missed = missed.or(Some(TOO_FEW_TO_CHECK.into()));
        }
        let commits = commits_per_s(row, trials);
        let logins = trials.median(row, |row| row.logins_per_s);
        let rate = logins.zip(Some("logins")).or(commits.zip(Some("commits")));
        let at = rate.map_or(String::new(), |(rate, of)| format!(", at {} {of}/s", precise(rate)));
        let lead = format!("{} for {}", ratio.phrase(), cost.name);
        let list = if ratio.is_conclusive() { &mut sentences } else { &mut notes };
        list.push(Sentence::new(lead, format!("{}{at}.", ratio.evidence())));
        let side = if cost.metric.less_is_better() { "<=" } else { ">=" };
        let target = cost.target.map_or("-".into(), |target| format!("{side}{}", factor(target)));
        let texts = [factor(ratio.times()), target].map(TableCell::new);
        let values = [ratio.value, ratio.baseline].map(|value| cell(Some(value)));
        entries.push(TableRow {
            name: format!("{}, {}", cost.name, unit(cost.metric)),
            cells: values.into_iter().chain(texts).collect(),
            remark: verdict.unwrap_or_default().into(),
            is_best: false,
        });
        details.push(json!({
            "name": cost.name, "metric": cost.metric, "unit": unit(cost.metric),
            "value": ratio.value, "baseline": ratio.baseline, "ratio": ratio.times(),
            "interval": ratio.blocks.range.map(|range| [range.low, range.high]),
            "target": cost.target, "verdict": verdict, "logins_per_s": logins,
            "commits_per_s": commits,
        }));
    }
    sentences.extend(sentences.is_empty().then(undecided));
    sentences.extend(missing(trials, plan.cases.iter().map(|it| &it.case)));
    let asked = format!("{} {legend}", run.experiment.question);
    let report = RunReport {
        asked,
        sentences,
        notes,
        table: table(entries),
        method: vec![METHOD.into()],
        ..RunReport::default()
    };
    CommandOutput {
        report,
        details: json!({ "ratios": details }),
        missed,
        ..CommandOutput::default()
    }
}
