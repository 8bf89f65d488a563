//! The command `selfcheck` measures the smallest difference that the benchmark can detect on this
//! machine, and whether it detects an injected slowdown.
//!
//! A minimal durable server runs twice unchanged (an A/A test), and once with its acks delayed by
//! 10 %. ringlog with the policy `group` is also compared with itself. A last pair shows
//! whether the load slows the server: it differs only in that the shard and the load thread swap
//! their CPUs, of which one may also take the drive's interrupts.

use std::process::ExitCode;

use clap::Args;

use super::flags::{CommonArgs, LimitArgs, TimeArgs};
use super::sweep::Sweep;
use super::values::missing;
use super::{CommandOutput, Experiment, RunResults, run_experiment, schedule};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::Case;
use crate::machine::placement::{Demand, place};
use crate::machine::topology::Topology;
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
/// The load slows the server if swapping their CPUs lowers the p50 below this share.
const SWAPPED_SHARE_MIN: f64 = 0.8;
const SWAP_TRIALS: u32 = 10;

#[derive(Args, Clone, Debug)]
pub struct SelfcheckArgs {
    /// Seconds of load in a trial
    #[arg(long, default_value_t = 0.25, value_parser = parse_seconds)]
    pub seconds: f64,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn main(flags: &SelfcheckArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    sweep.only(|_| false, "run it once for each value")?;
    let SelfcheckArgs { seconds, common } = flags;
    let cases = cases();
    let span = TrialSpan { seconds: *seconds, bytes_max: BYTES_MAX, warm_up: 0.2 };
    let trials = |at| if at < 5 { 2 } else { SWAP_TRIALS };
    let planned = cases
        .iter()
        .zip(0..)
        .map(|(case, at)| PlannedCase::new(case.clone(), span, trials(at)))
        .collect();
    let pairs = pairs(&cases)[..3].to_vec();
    let experiment = Experiment {
        name: "selfcheck".into(),
        question: "How small a difference shows on this machine?".into(),
        plan: TrialPlan::new(planned, pairs),
        schedule: schedule(&TimeArgs::default(), common),
        search: Some(Box::new(|search, plan, _| swap_cpus(plan, &search.testbed().topology))),
        ..Experiment::default()
    };
    let mut failure = None;
    let code = run_experiment(experiment, common, &LimitArgs::default(), |run| {
        let cases = std::array::from_fn(|at| run.experiment.plan.cases[at].case.clone());
        let output = output(&cases, run);
        failure.clone_from(&output.missed);
        output
    })?;
    failure.map_or(Ok(code), Err)
}

/// The cases: the minimal server twice, the same 10 % slower, `group` twice, and a load of many
/// requests twice.
fn cases() -> [Case; 7] {
    let busy = |name: &str| Case::parse(name, "produce --rate 20000 --partitions 200", None);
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
        busy("many requests"),
        busy("CPUs swapped"),
    ]
}

/// Gives the last case's shard the CPU that the load has in the others.
fn swap_cpus(plan: &mut TrialPlan, topology: &Topology) {
    let usual = place(topology, &Demand { shards: 1, clients: 1, ..Demand::default() });
    if let Some(target) = plan.cases.last_mut().and_then(|it| it.case.workload.target_mut()) {
        target.flags = format!("--cores {}", usual.clients[0]);
    }
}

fn pairs(
    [one, same, slower, group, again, busy, swapped]: &[Case; 7],
) -> [(Case, Case, Metric); 4] {
    [
        (same.clone(), one.clone(), Metric::P50),
        (slower.clone(), one.clone(), Metric::P50),
        (again.clone(), group.clone(), Metric::P50),
        (swapped.clone(), busy.clone(), Metric::P50),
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

fn checks(cases: &[Case; 7], run: &RunResults<'_>) -> [Check; 4] {
    let (trials, pairs) = (run.trial_set(), pairs(cases));
    let names = [
        "a small server and itself",
        "the same, 10 % slower",
        "policy group and itself",
        "shard and load swapped",
    ];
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

/// Says whether the load slows the server. The flag is true if it does.
fn disturbance(swapped: &BlockComparison) -> (Sentence, bool) {
    let is_slowed = swapped.certainty == Certainty::Sure && swapped.times < SWAPPED_SHARE_MIN;
    let lead = match swapped.range {
        _ if is_slowed => "The load may slow the server",
        Some(range) if range.low >= SWAPPED_SHARE_MIN => "The load does not slow the server",
        _ => "Too much noise to tell whether the load slows the server",
    };
    let text = format!(
        "with their CPUs swapped, 20,000 requests a second have {} the p50.",
        factor(swapped.times)
    );
    (Sentence::new(lead, text), is_slowed)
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

fn table(checks: &[Check; 4]) -> ReportTable {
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

fn chart(checks: &[Check; 4]) -> Option<Chart> {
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

fn output(cases: &[Case; 7], run: &RunResults<'_>) -> CommandOutput {
    let checks = checks(cases, run);
    let [equal, injected, group, swapped] = &checks;
    let resolution = match group.resolution {
        Some(share) => Sentence::new(
            format!("This machine shows differences in p50 latency from {} on", percent(share)),
            format!("for durable appends, in a run of {} s.", rounded(run.seconds)),
        ),
        None => Sentence::new("Too few trials to tell how small a difference shows", ""),
    };
    let (detection, is_found) = detection(injected.compared.as_ref());
    let mut sentences = vec![resolution, detection];
    let (disturbance, is_slowed) = swapped.compared.as_ref().map(disturbance).unzip();
    sentences.extend(disturbance);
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
    let missed = if is_slowed == Some(true) {
        Some(
            "the load slows the server: give the shard the load's CPU, by --flags \"--cores N\""
                .into(),
        )
    } else {
        (!is_found).then(|| {
            format!("{INJECTED} % more latency was not detected in the noise of this machine")
        })
    };
    CommandOutput { report, missed, ..CommandOutput::default() }
}

#[cfg(test)]
mod tests {
    use crate::stats::ratio::compare;

    #[test]
    fn the_load_is_cleared_only_if_the_interval_excludes_a_slowdown() {
        let said = |ratios: [f64; 2]| {
            let (sentence, is_slowed) =
                super::disturbance(&compare(&ratios.repeat(5), 1, true).unwrap());
            (sentence.lead, is_slowed)
        };
        assert_eq!(said([0.95, 1.1]), ("The load does not slow the server".into(), false));
        assert_eq!(said([0.2, 0.25]), ("The load may slow the server".into(), true));
        assert!(said([0.4, 2.0]).0.starts_with("Too much noise"));
    }
}
