//! Plans rows that name their baselines, and reports on them. The rows are those of a question
//! file, of a sweep, or the only one of a single load.

mod rows;
mod sentences;
mod sweep_charts;
mod table;

use super::values::{INCONCLUSIVE_LEGEND, METHOD, TOO_FEW_FOR_P99, load_text, value};
use super::{CommandOutput, RunResults};
use crate::harness::testbed::TrialSpan;
use crate::harness::workload::{Case, Workload};
use crate::report::RunReport;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};
use crate::trials::trial_set::TrialSet;
pub use rows::Descriptions;
use rows::RowResult;

/// Trials per case if nothing is compared.
const TRIALS: u32 = 5;

/// The baseline of `case`: the case named in `against` with the same rate. It is an error if no
/// case has that name.
pub fn baseline<'c>(case: &Case, all: &'c [Case]) -> Result<Option<&'c Case>, String> {
    let Some(name) = &case.against else { return Ok(None) };
    let mut named = all.iter().filter(|other| other.name == *name).peekable();
    if named.peek().is_none() {
        return Err(format!("against '{name}': no row has this name"));
    }
    let rate = case.workload.rate();
    // If none has the same rate, there is nothing to compare.
    Ok(named.find(|other| other.workload.rate() == rate))
}

/// Builds the plan: each case with a baseline is compared with it by its workload's metrics.
pub fn plan(cases: Vec<Case>, span: TrialSpan) -> TrialPlan {
    let mut pairs = Vec::new();
    for case in &cases {
        // If the name has no row, the file was refused when it was read.
        if let Ok(Some(against)) = baseline(case, &cases) {
            let metrics = Metric::of_workload(&case.workload);
            pairs.extend(metrics.into_iter().map(|it| (case.clone(), against.clone(), it)));
        }
    }
    // Without comparisons, a case gets only its minimum of trials.
    let trials_min = if pairs.is_empty() { TRIALS } else { 2 };
    let cases = cases.into_iter().map(|case| PlannedCase::new(case, span, trials_min)).collect();
    TrialPlan::new(cases, pairs)
}

/// Builds the report for rows without descriptions.
pub fn output(run: &RunResults<'_>) -> CommandOutput {
    describe(run, &Descriptions::new())
}

pub fn describe(run: &RunResults<'_>, descriptions: &Descriptions) -> CommandOutput {
    let (trials, rows) = (run.trial_set(), rows::results(run, descriptions));
    let load = load_note(&rows, trials);
    // The question of a single load only repeats that.
    let is_single =
        rows.len() == 1 && load.is_some() && matches!(rows[0].case.workload, Workload::Produce(_));
    let question = Some(&run.experiment.question).filter(|it| !it.is_empty() && !is_single);
    let mut notes = Vec::from_iter(question.into_iter().chain(&load).map(String::as_str));
    if rows.iter().any(|row| row.comparison.is_some()) {
        notes.push("Ratios are to the baseline above a row.");
    }
    let table = table::table(&rows, trials);
    if table.entries.iter().any(|entry| entry.remark.contains('?')) {
        notes.push(INCONCLUSIVE_LEGEND);
    }
    if rows.iter().any(|row| matches!(row.case.workload, Workload::Ceiling(_))) {
        notes.push("A loop without requests counts each write as one record.");
    }
    if table::compares_codecs(&rows) {
        notes.push("CPU times in ns, and sizes in B, are for one record.");
    }
    let lacks_p99 = |row: &RowResult<'_>| {
        let [p50, p99] = [Metric::P50, Metric::P99].map(|it| value(trials, row.case, it));
        p50.is_some() && p99.is_none()
    };
    notes.extend(rows.iter().any(lacks_p99).then_some(TOO_FEW_FOR_P99));
    let legend = descriptions.iter().filter(|(name, text)| name != text);
    let legend: Vec<_> = legend.map(|(name, text)| format!("'{name}': {text}.")).collect();
    let report = RunReport {
        asked: notes.join(" "),
        sentences: sentences::sentences(&rows, trials),
        table,
        charts: table::charts(&rows, trials),
        method: (!legend.is_empty())
            .then(|| format!("The rows. {}", legend.join(" ")))
            .into_iter()
            .chain([METHOD.into()])
            .collect(),
        ..RunReport::default()
    };
    CommandOutput {
        report,
        missed: rows.iter().find_map(|row| row.regression(&rows)),
        ..CommandOutput::default()
    }
}

/// Describes the load of the first row that appends, unless the rows differ in unnamed ways.
fn load_note(rows: &[RowResult<'_>], trials: TrialSet<'_>) -> Option<String> {
    let all = rows.iter().map(|row| row.case).filter(|case| case.workload.counts_own_records());
    let first = all.clone().next()?;
    let (load, own) = (first.workload.load(), trials.valid(first));
    if all.clone().all(|case| case.workload.load() == load) {
        return Some(load_text(load, &own));
    }
    let is_swept = all.clone().all(|case| case.sweep.is_some());
    let coded = all.clone().find(|it| {
        it.workload.load().records.payload_file.is_some()
            && it.workload.load().records.codec != "none"
    });
    let shown = coded.or(is_swept.then_some(first))?;
    let text = load_text(shown.workload.load(), &trials.valid(shown));
    Some(text.replacen("Load", &format!("Load of '{}'", shown.name), 1))
}
