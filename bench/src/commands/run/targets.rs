//! Questions whose answer is a list of ratios, each held against its target.

use serde_json::json;

use crate::commands::flags::ExperimentArgs;
use crate::commands::values::{METHOD, RowPair, cell, is_overloaded, missing};
use crate::commands::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::report::ratio::{Ratio, unit};
use crate::report::{ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow};
use crate::stats::ratio::RATIOS_MIN;
use crate::text::{factor, precise};
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::trial_set::TrialSet;

/// A difference is significant after a few trials, but its size takes more to narrow down.
const TRIALS_MIN: u32 = 12;
/// A run that reached less than this share of the logins has not tested their target.
const LOGINS_SHARE_MIN: f64 = 0.9;

pub struct CostQuestion {
    pub name: &'static str,
    pub question: &'static str,
    /// Says what is compared with what.
    pub comparison: &'static str,
    pub ratios: Vec<CostRatio>,
}

/// One ratio of the answer.
pub struct CostRatio {
    pub name: &'static str,
    pub case: Case,
    pub baseline: Case,
    pub metric: Metric,
    /// The worst ratio that ringlog aims at: the lowest for throughput, otherwise the highest.
    pub target: Option<f64>,
}

impl CostQuestion {
    /// Measures all ratios and reports them. `span` gives the length of a ratio's trials.
    pub fn run(
        &self,
        set: &ExperimentArgs,
        span: impl Fn(&CostRatio) -> TrialSpan,
    ) -> Result<(), String> {
        let mut plan = TrialPlan::default();
        for ratio @ CostRatio { case, baseline, metric, .. } in &self.ratios {
            for one in [baseline, case] {
                if plan.cases.iter().all(|planned| planned.case != *one) {
                    plan.cases.push(PlannedCase::new(one.clone(), span(ratio), TRIALS_MIN));
                }
            }
            plan.pairs.push((case.clone(), baseline.clone(), *metric));
        }
        let (name, question) = (self.name.into(), self.question.into());
        let schedule = schedule(&set.time, &set.common);
        let experiment = Experiment { name, question, plan, schedule, ..Experiment::default() };
        run_experiment(experiment, &set.common, &set.limits, |run| output(self, run))
    }
}

impl CostRatio {
    fn measured(&self, run: &RunResults<'_>) -> Option<Ratio> {
        let (row, baseline, trials) = (&self.case, &self.baseline, run.trial_set());
        if is_overloaded(trials, row) || is_overloaded(trials, baseline) {
            return None;
        }
        let comparisons = run.experiment.plan.comparisons(row, baseline, self.metric);
        RowPair { row, baseline, comparisons }.ratio(trials, self.metric)
    }

    fn logins_per_s(&self, trials: TrialSet<'_>) -> Option<f64> {
        trials.median(&self.case, |row| row.logins_per_s)
    }

    fn commits_per_s(&self, trials: TrialSet<'_>) -> Option<f64> {
        let Workload::Produce(load) = &self.case.workload else { return None };
        load.transactions.filter(|it| it.commits)?;
        trials.median(&self.case, |row| Some(row.requests as f64 / row.seconds))
    }

    /// A target is met or missed only if the ratio and its whole interval lie on one side of it.
    fn verdict(&self, ratio: &Ratio, trials: TrialSet<'_>) -> Option<&'static str> {
        let (target, times) = (self.target?, ratio.times());
        let Workload::Produce(load) = &self.case.workload else { return None };
        let logins = self.logins_per_s(trials).zip(load.logins);
        let lacks_logins = logins.is_some_and(|(rate, wanted)| rate < LOGINS_SHARE_MIN * wanted);
        let meets = |times: f64| {
            if self.metric.less_is_better() { times <= target } else { times >= target }
        };
        let range = ratio.blocks.range.filter(|_| ratio.blocks.blocks >= RATIOS_MIN);
        Some(match range.map(|range| [range.low, times, range.high].map(meets)) {
            Some([false, false, false]) => "missed",
            Some([true, true, true]) if !lacks_logins => "met",
            _ => "inconclusive",
        })
    }
}

fn output(asked: &CostQuestion, run: &RunResults<'_>) -> CommandOutput {
    let trials = run.trial_set();
    let (mut sentences, mut entries, mut details) = (Vec::new(), Vec::new(), Vec::new());
    for cost in &asked.ratios {
        let Some(ratio) = cost.measured(run) else {
            let is_slow = [&cost.case, &cost.baseline].iter().any(|it| is_overloaded(trials, it));
            let why = if is_slow { "the server did not keep up." } else { "a value is missing." };
            sentences.push(Sentence::new(format!("No ratio for {}", cost.name), why));
            continue;
        };
        let verdict = cost.verdict(&ratio, trials);
        let (logins, commits) = (cost.logins_per_s(trials), cost.commits_per_s(trials));
        let rate = logins.zip(Some("logins")).or(commits.zip(Some("commits")));
        let at = rate.map_or(String::new(), |(rate, of)| format!(", at {} {of}/s", precise(rate)));
        let lead = format!("{} for {}", ratio.phrase(), cost.name);
        sentences.push(Sentence::new(lead, format!("{}{at}.", ratio.evidence())));
        let target = cost.target.map_or("-".into(), factor);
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
    sentences.extend(missing(trials, run.experiment.plan.cases.iter().map(|it| &it.case)));
    let columns = [("with", true), ("without", true), ("ratio", false), ("target", false)];
    let columns = columns.map(|(title, is_minor)| TableColumn { title: title.into(), is_minor });
    let table = ReportTable {
        title: "Ratios and their targets".into(),
        of: "load".into(),
        columns: columns.into(),
        entries,
    };
    let asked = format!("{} {}", asked.question, asked.comparison);
    let report =
        RunReport { asked, sentences, table, method: vec![METHOD.into()], ..RunReport::default() };
    CommandOutput { report, details: json!({ "ratios": details }), ..CommandOutput::default() }
}
