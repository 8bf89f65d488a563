//! The question `tls`: what TLS, logins and ACLs cost. Each ratio is held against its target.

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

pub const QUESTION: &str = "What do TLS, logins and ACLs cost?";

const TRIAL_SECONDS: f64 = 0.25;
const TRIAL_BYTES: u64 = 128 << 20;
/// A difference is significant after a few trials, but its size takes more to narrow down.
const TRIALS_MIN: u32 = 12;
const LOGINS_PER_S: f64 = 200.0;
/// A run that reached less than this share of the logins has not tested their target.
const LOGINS_SHARE_MIN: f64 = 0.9;
/// Busy polling would count as CPU time whenever the load is slower than the server.
const COPYING: &str = "--flush os --busy-poll off --fetch-path send";
const CALIBRATED: &str = "--flush os --busy-poll off";
const DURABLE: &str = "--flush group --fetch-path send";

/// One ratio of the answer.
struct CostRatio {
    name: &'static str,
    case: Case,
    baseline: Case,
    metric: Metric,
    /// The highest ratio that ringlog aims at.
    target: Option<f64>,
}

/// A case whose server has `flags`, and TLS and a login if `is_secured`.
fn case(name: &str, load: &str, flags: &str, is_secured: bool) -> Result<Case, String> {
    let security = if is_secured { "--tls --user bench" } else { "" };
    let words = load.split(' ').chain(security.split_whitespace()).map(String::from);
    let workload = Workload::parse(words.chain([format!("--flags={flags}")]))?;
    Ok(Case::new(name, workload))
}

fn ratios(is_smoke: bool) -> Result<Vec<CostRatio>, String> {
    let large = "produce --batch 63 --connections 4 --window 4";
    let fetch = if is_smoke { "fetch --log 4MiB" } else { "fetch --log 128MiB" };
    let lone = "produce --record 100 --batch 1 --connections 1 --window 1";
    let paced = "produce --record 100 --batch 1 --connections 4 --rate 4000";
    let logins = format!("{paced} --logins {LOGINS_PER_S}");
    let secured_fetch = case("fetch, TLS", fetch, COPYING, true)?;
    Ok(vec![
        CostRatio {
            name: "appends of 64 KiB",
            case: case("append, TLS", large, COPYING, true)?,
            baseline: case("append, plain", large, COPYING, false)?,
            metric: Metric::Cpu,
            target: Some(1.6),
        },
        CostRatio {
            name: "cached fetches, against send",
            case: secured_fetch.clone(),
            baseline: case("fetch, plain send", fetch, COPYING, false)?,
            metric: Metric::Cpu,
            target: Some(2.5),
        },
        CostRatio {
            name: "cached fetches, against the default path",
            case: secured_fetch,
            baseline: case("fetch, plain default", fetch, CALIBRATED, false)?,
            metric: Metric::Cpu,
            target: None,
        },
        CostRatio {
            name: "a lone durable append",
            case: case("lone append, TLS", lone, DURABLE, true)?,
            baseline: case("lone append, plain", lone, DURABLE, false)?,
            metric: Metric::P50,
            target: Some(1.1),
        },
        CostRatio {
            name: "durable appends during logins",
            case: case("logins", &logins, DURABLE, true)?,
            baseline: case("no logins", paced, DURABLE, true)?,
            metric: Metric::P99,
            target: Some(1.5),
        },
    ])
}

pub fn main(set: &ExperimentArgs) -> Result<(), String> {
    let ratios = ratios(set.common.smoke)?;
    let mut plan = TrialPlan::default();
    for CostRatio { case, baseline, metric, .. } in &ratios {
        // A p99 needs more samples than a median.
        let seconds = if *metric == Metric::P99 { 2.0 * TRIAL_SECONDS } else { TRIAL_SECONDS };
        let span = set.limits.span(set.time.seconds.unwrap_or(seconds));
        let span = TrialSpan { bytes_max: TRIAL_BYTES, ..span };
        for one in [baseline, case] {
            if plan.cases.iter().all(|planned| planned.case != *one) {
                plan.cases.push(PlannedCase::new(one.clone(), span, TRIALS_MIN));
            }
        }
        plan.pairs.push((case.clone(), baseline.clone(), *metric));
    }
    let (name, question, schedule) =
        ("tls".into(), QUESTION.into(), schedule(&set.time, &set.common));
    let experiment = Experiment { name, question, plan, schedule, ..Experiment::default() };
    run_experiment(experiment, &set.common, &set.limits, |run| output(&ratios, run))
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

    /// A target is met or missed only if the ratio and its whole interval lie on one side of it.
    fn verdict(&self, ratio: &Ratio, trials: TrialSet<'_>) -> Option<&'static str> {
        let (target, times) = (self.target?, ratio.times());
        let lacks_logins =
            self.logins_per_s(trials).is_some_and(|rate| rate < LOGINS_SHARE_MIN * LOGINS_PER_S);
        Some(match ratio.blocks.range.filter(|_| ratio.blocks.blocks >= RATIOS_MIN) {
            Some(range) if range.low.min(times) > target => "missed",
            Some(range) if range.high.max(times) <= target && !lacks_logins => "met",
            _ => "inconclusive",
        })
    }
}

fn output(ratios: &[CostRatio], run: &RunResults<'_>) -> CommandOutput {
    let trials = run.trial_set();
    let (mut sentences, mut entries, mut details) = (Vec::new(), Vec::new(), Vec::new());
    for cost in ratios {
        let Some(ratio) = cost.measured(run) else {
            let is_slow = [&cost.case, &cost.baseline].iter().any(|it| is_overloaded(trials, it));
            let why = if is_slow { "the server did not keep up." } else { "a value is missing." };
            sentences.push(Sentence::new(format!("No ratio for {}", cost.name), why));
            continue;
        };
        let verdict = cost.verdict(&ratio, trials);
        let logins = cost.logins_per_s(trials);
        let at = logins.map_or(String::new(), |rate| format!(", at {} logins/s", precise(rate)));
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
    let asked = format!(
        "{QUESTION} A server with all three is compared with a plain one; for the logins, with \
         itself. CPU time is the server's, for each byte."
    );
    let report =
        RunReport { asked, sentences, table, method: vec![METHOD.into()], ..RunReport::default() };
    CommandOutput { report, details: json!({ "ratios": details }), ..CommandOutput::default() }
}
