//! The command `selfcheck` measures the smallest difference that the benchmark can detect on this
//! machine, and whether it detects an injected slowdown.
//!
//! A minimal durable server runs twice unchanged (an A/A test), and once with its acks delayed by
//! 10 %. ringlog with the policy `group` is also compared with itself.

use clap::Args;

use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::values::missing;
use super::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::Case;
use crate::report::ratio::interval;
use crate::report::{
    Bar, BarChart, Chart, ReportTable, RunReport, Sentence, TableCell, TableColumn, TableRow,
};
use crate::stats::ratio::{BlockComparison, Certainty, RATIOS_MIN, interval_95};
use crate::text::{factor, percent, rounded};
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::units::parse_seconds;

const BYTES_MAX: u64 = 16 << 20;
/// The injected slowdown, in percent.
const INJECTED: u32 = 10;

#[derive(Args, Clone, Debug)]
pub struct SelfcheckArgs {
    /// Seconds of load in a trial
    #[arg(long, default_value_t = 0.25, value_parser = parse_seconds)]
    pub seconds: f64,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn main(flags: &SelfcheckArgs) -> Result<(), String> {
    let SelfcheckArgs { seconds, common } = flags;
    let cases = cases();
    let span = TrialSpan { seconds: *seconds, bytes_max: BYTES_MAX, warm_up: 0.2 };
    let planned = cases.iter().map(|case| PlannedCase::new(case.clone(), span, 2)).collect();
    let pairs = pairs(&cases).to_vec();
    let experiment = Experiment {
        name: "selfcheck".into(),
        question: "How small a difference shows on this machine?".into(),
        plan: TrialPlan::new(planned, pairs),
        schedule: schedule(&TimeArgs::default(), common),
        ..Experiment::default()
    };
    let mut is_found = true;
    let limits = LimitArgs::default();
    run_experiment(experiment, common, &limits, |run| {
        let (output, injected) = output(&cases, run);
        is_found = injected;
        output
    })?;
    if !is_found {
        return Err(format!(
            "{INJECTED} % more latency was not detected in the noise of this machine"
        ));
    }
    Ok(())
}

/// The cases: the minimal server twice, the same 10 % slower, and `group` twice.
fn cases() -> [Case; 5] {
    let small = |name: &str, slower: u32| {
        let words = "ceiling --of serve-durable --batch 4 --connections 4 --window 1";
        Case::parse(name, &format!("{words} --slower {slower}"), None)
    };
    let group = |name: &str| {
        Case::parse(name, "produce --batch 20 --rate 20000", Some("--flags=--flush group".into()))
    };
    [
        small("small server", 0),
        small("the same", 0),
        small("10 % slower", INJECTED),
        group("group"),
        group("group again"),
    ]
}

fn pairs([one, same, slower, group, again]: &[Case; 5]) -> [(Case, Case, Metric); 3] {
    [
        (same.clone(), one.clone(), Metric::P50),
        (slower.clone(), one.clone(), Metric::P50),
        (again.clone(), group.clone(), Metric::P50),
    ]
}

/// The comparison of one pair by its p50 latency.
struct Check {
    name: &'static str,
    /// `None` if no block has both values.
    compared: Option<BlockComparison>,
    /// The smallest difference that would show, as a share: half the width of the 95 % confidence
    /// interval.
    resolution: Option<f64>,
}

fn checks(cases: &[Case; 5], run: &RunResults<'_>) -> [Check; 3] {
    let (trials, pairs) = (run.trial_set(), pairs(cases));
    let names = ["a small server and itself", "the same, 10 % slower", "policy group and itself"];
    std::array::from_fn(|at| {
        let (case, against, metric) = &pairs[at];
        let range = interval_95(&trials.ratios(case, against, *metric));
        Check {
            name: names[at],
            compared: trials.compare(case, against, *metric, 1, true).filter(|it| it.blocks > 0),
            resolution: range.map(|range| (range.high / range.low).sqrt() - 1.0),
        }
    })
}

/// Says whether the added latency was detected. The flag is true if it was.
fn detection(injected: Option<&BlockComparison>) -> (Sentence, bool) {
    let (is_found, finding) = match injected.map(|it| (it.times > 1.0, it.certainty)) {
        Some((true, Certainty::Sure)) => (true, "was detected"),
        Some((true, Certainty::Likely)) => (true, "was detected with low confidence"),
        Some(_) => (false, "was not detected"),
        None => (false, "was not measured"),
    };
    let text = injected.map_or(String::new(), |it| {
        let range = it.range.filter(|_| it.blocks >= RATIOS_MIN).map_or(String::new(), |range| {
            let level = (it.certainty.confidence() * 1000.0).round() / 10.0;
            format!(" ({level} % confidence interval {})", interval(range))
        });
        format!("{} the p50 latency{range}.", factor(it.times))
    });
    (Sentence::new(format!("A delay of {INJECTED} %, added on purpose, {finding}"), text), is_found)
}

/// Says how many pairs of equal servers were called different.
fn false_alarms(equal: [&Check; 2]) -> Option<Sentence> {
    let measured: Vec<&BlockComparison> =
        equal.iter().filter_map(|it| it.compared.as_ref()).collect();
    let alarms = measured.iter().filter(|it| it.certainty == Certainty::Sure).count();
    let advice =
        if alarms > 0 { "; chance does that in up to 1 of 20 runs, so run it again" } else { "" };
    let text = format!(
        "{alarms} of {} pairs of equal servers were called different{advice}.",
        measured.len()
    );
    (!measured.is_empty()).then(|| Sentence::new("False alarms", text))
}

fn table(checks: &[Check; 3]) -> ReportTable {
    let entry = |check: &Check| {
        let cells = [
            check.compared.as_ref().map_or("-".into(), |it| format!("{:.2}x", it.times)),
            check.resolution.map_or("-".into(), percent),
            check.compared.as_ref().map_or(0, |it| it.blocks).to_string(),
        ];
        let cells = cells.map(TableCell::new).to_vec();
        TableRow::new(check.name, cells)
    };
    ReportTable {
        title: "The pairs that were compared".into(),
        of: "pair".into(),
        columns: ["ratio of p50", "detectable from", "blocks"].map(TableColumn::new).to_vec(),
        entries: checks.iter().map(entry).collect(),
    }
}

fn chart(checks: &[Check; 3]) -> Option<Chart> {
    let bar = |check: &Check| {
        let value = check.resolution?;
        Some(Bar { name: check.name.into(), value, text: percent(value), ..Bar::default() })
    };
    let bars: Vec<Bar> = checks.iter().filter_map(bar).collect();
    (!bars.is_empty()).then(|| {
        Chart::Bars(BarChart {
            title: "The smallest detectable difference in p50 latency".into(),
            note: "Half the width of the 95 % confidence interval.".into(),
            of: "pair".into(),
            unit: "percent".into(),
            bars,
        })
    })
}

fn output(cases: &[Case; 5], run: &RunResults<'_>) -> (CommandOutput, bool) {
    let checks = checks(cases, run);
    let [equal, injected, group] = &checks;
    let resolution = match group.resolution {
        Some(share) => Sentence::new(
            format!("This machine shows differences in p50 latency from {} on", percent(share)),
            format!("for durable appends, in a run of {} s.", rounded(run.seconds)),
        ),
        None => Sentence::new("Too few trials to tell how small a difference shows", ""),
    };
    let (detection, is_found) = detection(injected.compared.as_ref());
    let mut sentences = vec![resolution, detection];
    sentences.extend(false_alarms([equal, group]));
    sentences.extend(missing(run.trial_set(), cases));
    let report = RunReport {
        sentences,
        table: table(&checks),
        charts: chart(&checks).into_iter().collect(),
        method: vec![
            "A small server writes, flushes and acks, and so do two others: one like it, and one \
             that waits before each ack for a tenth of the time it took. All have trials in random \
             order. A ratio is the geometric mean of the ratios within each block."
                .into(),
        ],
        ..RunReport::default()
    };
    (CommandOutput { report, ..CommandOutput::default() }, is_found)
}
