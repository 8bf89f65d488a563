//! Tests the advice and its wording on constructed trials.

use std::time::Duration;

use clap::Parser;

use super::search::Cutoff;
use super::*;
use crate::machine::meter::{IdleBaseline, MachineUsage};
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{
    OpenLoopMetrics, RawMetrics, RowKind, RowLabel, ServerCounters, TrialRow,
};
use crate::metrics::write_path::WritePathCounts;
use crate::output::terminal;
use crate::report::Chart;
use crate::trials::Trial;
use crate::trials::trial_set::TrialSet;

const JOURNAL: usize = 0;
const FDATASYNC: usize = 1;
const EACH: usize = 2;
const DSYNC: usize = 3;
const INTERVAL: usize = 4;
const OS: usize = 5;
const RATE: f64 = 10_000.0;

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    flags: FlushArgs,
}

/// A run of the built-in policies at 10,000 records per second, with a limit of 10 ms.
struct Run {
    flags: FlushArgs,
    trials: Vec<Trial>,
    searches: Vec<RateSearch>,
}

fn latencies(count: u32, ms: f64) -> Latencies {
    let mut all = Latencies::default();
    (0..count).for_each(|_| all.record(Duration::from_secs_f64(ms / 1e3)));
    all
}

impl Run {
    fn new(more: &[&str]) -> Self {
        let words = [&["flush", "--partitions", "200"], more].concat();
        let flags = CommandLine::parse_from(words).flags;
        Self { flags, trials: Vec::new(), searches: vec![RateSearch::default(); 6] }
    }

    /// Adds a trial of a second, in which every record took `ms`.
    fn trial(&mut self, policy: usize, rate: f64, ms: f64) -> &mut TrialRow {
        let case = cases::at_rate(&self.flags, &cases::policies(&self.flags)[policy], rate);
        let block = self.trials.iter().filter(|trial| trial.case == case).count() as u32 + 1;
        let measured = RawMetrics {
            bytes: rate as u64 * 1000,
            records: rate as u64,
            latencies: latencies(1000, ms),
            accepted: MachineUsage { wall: Duration::from_secs(1), ..MachineUsage::default() },
            open: Some(OpenLoopMetrics { offered: rate, ..OpenLoopMetrics::default() }),
            ..RawMetrics::default()
        };
        let label = RowLabel::sample(&case.name, RowKind::Server, block);
        let mut row = TrialRow::new(label, measured, &IdleBaseline::default());
        row.histogram = Some(latencies(1000, ms));
        self.trials.push(Trial { case, row });
        &mut self.trials.last_mut().unwrap().row
    }

    /// Adds a trial in which a host stall delayed a twentieth of the records to `stalled_ms`.
    fn stalled_trial(&mut self, policy: usize, ms: f64, stalled_ms: f64) {
        let row = self.trial(policy, RATE, ms);
        row.histogram.as_mut().unwrap().merge(&latencies(50, stalled_ms));
        row.stopped = Some(latencies(50, stalled_ms));
    }

    fn searched(&mut self, policy: usize, to_confirm: &[f64]) -> &mut RateSearch {
        let search = &mut self.searches[policy];
        (search.passed, search.to_confirm) = (to_confirm.first().copied(), to_confirm.to_vec());
        search
    }

    fn build(&self) -> RunReport {
        let results = FlushResults::new(&self.flags, TrialSet(&self.trials), &self.searches);
        build(&self.flags, &results, advise(&results))
    }

    /// The screen output with single spaces in place of line breaks and padding.
    fn text(&self) -> String {
        terminal::render(&self.build()).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn assert_says(&self, parts: &[&str]) {
        let text = self.text();
        parts.iter().for_each(|part| assert!(text.contains(part), "no \"{part}\" in: {text}"));
    }

    fn advised(&self) -> Option<String> {
        self.build().table.entries.into_iter().find(|entry| entry.is_best).map(|entry| entry.name)
    }
}

#[test]
fn the_default_is_advised_unless_it_is_too_slow_or_clearly_costlier() {
    let advised = |journal_ms, dsync_cpu| {
        let mut run = Run::new(&[]);
        for noise in [1.0, 1.02, 0.98, 1.01, 0.99, 1.0] {
            run.trial(JOURNAL, RATE, journal_ms).cpu_s_per_gb.server = Some(1.0);
            run.trial(FDATASYNC, RATE, 2.0).cpu_s_per_gb.server = Some(1.0);
            run.trial(DSYNC, RATE, 3.0).cpu_s_per_gb.server = Some(dsync_cpu * noise);
            run.trial(OS, RATE, 0.1).cpu_s_per_gb.server = Some(0.1);
        }
        run.advised().unwrap()
    };
    assert_eq!(advised(5.0, 0.9), "group (journal)");
    assert_eq!(advised(50.0, 0.9), "group (fdatasync)");
    assert_eq!(advised(5.0, 0.5), "dsync");
}

#[test]
fn no_policy_is_advised_if_none_meets_the_limits() {
    let mut run = Run::new(&[]);
    run.trial(JOURNAL, RATE, 60.0);
    run.trial(FDATASYNC, RATE, 31.0);
    run.trial(EACH, RATE, 200.0).open.as_mut().unwrap().behind = 5000;
    run.trial(INTERVAL, RATE, 2.0);
    run.trial(DSYNC, RATE, 40.0);
    run.trial(JOURNAL, 4000.0, 5.0);
    run.searched(JOURNAL, &[4000.0]).failed = Some(5000.0);
    let text = run.text();
    let first = "No policy meets the limits: 'group (fdatasync)' is nearest, with a p99 of 31 ms";
    assert!(text.starts_with(first), "{text}");
    let disturbed = RunReport { disturbed: Some("Host stalls: 3.".into()), ..run.build() };
    assert!(terminal::render(&disturbed).starts_with("No policy meets the limits"));
    run.assert_says(&[
        "over 200 partitions",
        "lower the rate to 4,000 records/s, with 'group (journal)'",
        "accept a p99 above 31 ms",
        "accept --max-loss bounded, with 'interval:10ms'",
    ]);
    assert!(!text.to_lowercase().contains("use ") && run.advised().is_none(), "{text}");
}

#[test]
fn no_verdict_rests_on_a_policy_without_a_trial() {
    let mut run = Run::new(&[]);
    run.trial(OS, RATE, 0.1);
    let untried = run.text();
    assert!(untried.starts_with("There is no advice: no policy that is safe"), "{untried}");
    run.trial(EACH, RATE, 200.0);
    let partly = run.text();
    assert!(partly.starts_with("No measured policy meets the limits: 'each'"), "{partly}");
    for text in [untried, partly] {
        assert!(!text.contains("No policy meets") && !text.contains("--max-loss"), "{text}");
    }
}

#[test]
fn policies_that_all_lose_too_much_are_not_advised() {
    let mut run = Run::new(&["--arm", "o=--flush os"]);
    run.trial(0, RATE, 1.0);
    run.assert_says(&["No policy meets the limits", "not safe enough", "add a durable policy"]);
    assert_eq!(run.advised(), None);
}

#[test]
fn room_to_grow_is_a_rate_that_kept_the_limit_in_the_interleaved_trials() {
    let mut run = Run::new(&[]);
    run.trial(JOURNAL, RATE, 3.0);
    run.searched(JOURNAL, &[42_000.0, 25_000.0]).failed = Some(50_000.0);
    run.trial(JOURNAL, 42_000.0, 30.0);
    run.trial(JOURNAL, 25_000.0, 8.0);
    run.assert_says(&["Headroom: it keeps the limit up to 25,000 records/s, and broke it at 42"]);
    let is_title = |chart: &Chart| match chart {
        Chart::Curves(curves) => curves.title.ends_with("up to 25,000 records/s"),
        _ => false,
    };
    assert!(run.build().charts.iter().any(is_title));
    run.trials.pop();
    run.trial(JOURNAL, 25_000.0, 12.0);
    run.assert_says(&["Headroom is unknown", "repeated trials disagreed", "10,000+"]);
    assert!(!run.text().contains("'?'"), "the legend explains only the marks that the table has");
}

#[test]
fn a_search_that_ran_out_says_so() {
    let mut run = Run::new(&[]);
    run.trial(JOURNAL, RATE, 3.0);
    run.trial(JOURNAL, 50_000.0, 4.0);
    run.searched(JOURNAL, &[50_000.0]).cutoff = Some(Cutoff::Bytes);
    run.trial(EACH, RATE, 900.0);
    run.searched(EACH, &[]).cutoff = Some(Cutoff::Time);
    run.trial(DSYNC, RATE, 900.0);
    run.searched(DSYNC, &[]).failed = Some(200.0);
    run.assert_says(&[
        "at least 50,000 records/s; the search ran out of bytes (--max-write)",
        "group (journal) 3.0 3.0 50,000+",
        "each 900 900 ?",
        "with '+' is a lower bound: for group (journal), the search ran out of bytes",
        "of '?' is unknown: for each, the search ran out of time (--budget)",
        "dsync 900 900 none",
    ]);
}

#[test]
fn the_advice_goes_by_the_measured_latency() {
    let only_group = || Run::new(&["--arm", "g=--flush group"]);
    let mut run = only_group();
    run.stalled_trial(0, 4.0, 16.0);
    run.assert_says(&[
        "No policy meets the limits on this machine: 'g' is nearest, with a p99 of 16 ms",
        "It has 4.0 ms without the hypervisor's pauses",
        "g 4.0 16 (4.0)",
    ]);
    assert_eq!(run.advised(), None);
    let mut run = only_group();
    run.stalled_trial(0, 12.0, 16.0);
    run.assert_says(&["No policy meets the limits: 'g' is nearest, with a p99 of 16 ms"]);
}

#[test]
fn a_p99_that_may_break_the_limit_is_marked_in_the_table() {
    let text = |slow: [u32; 8]| {
        let mut run = Run::new(&["--arm", "g=--flush group"]);
        for slow in slow {
            run.trial(0, RATE, 4.0).histogram.as_mut().unwrap().merge(&latencies(slow, 20.0));
        }
        run.text()
    };
    let (clear, close) = (text([0; 8]), text([0, 25, 0, 20, 0, 0, 25, 0]));
    assert!(close.contains("g 4.0 4.0? ") && close.contains("either side"), "{close}");
    assert!(clear.contains("g 4.0 4.0 ") && !clear.contains("either side"), "{clear}");
    let above = text([0, 35, 0, 30, 0, 0, 35, 0]);
    assert!(above.contains("undecided") && !above.contains("too slow"), "{above}");
}

#[test]
fn a_row_without_a_result_is_never_advised() {
    let mut run = Run::new(&[]);
    run.trial(JOURNAL, RATE, 1.0).invalid.push("the server ended".into());
    run.assert_says(&["Nothing could be measured", "'group (journal)': the server ended."]);
    assert_eq!(run.advised(), None);
    run.trial(DSYNC, RATE, 5.0);
    assert_eq!(run.advised().unwrap(), "dsync");
    run.assert_says(&["group (journal) - - - - - - - no result"]);
    // A stall that covers all records leaves no latency that could be within the limit.
    let mut run = Run::new(&[]);
    run.trial(JOURNAL, RATE, 40.0).stopped = Some(latencies(1000, 40.0));
    assert_eq!(run.advised(), None);
}

#[test]
fn the_loss_is_the_measured_one_and_not_the_setting() {
    let mut run = Run::new(&["--max-loss", "bounded"]);
    run.trial(INTERVAL, RATE, 1.0).exposed_bytes = Some([50_000, 320_000]);
    run.assert_says(&["up to 320 (32 ms of the load)", "320 rec <- use this"]);
}

#[test]
fn a_full_table_has_the_syncs_that_the_server_counted_and_fits_100_columns() {
    let mut run = Run::new(&[]);
    for policy in JOURNAL..=OS {
        run.stalled_trial(policy, 0.25, 4.0);
        let row = &mut run.trials.last_mut().unwrap().row;
        let mut counts = WritePathCounts::default();
        if policy == DSYNC {
            (counts.appends_dsync, counts.syncs_rwf_dsync) = (10_000, 9800);
        } else {
            (counts.appends_in_place, counts.syncs_fdatasync, counts.syncs_syncfs) =
                (10_000, 4000, 100);
        }
        row.served = Some(ServerCounters {
            flushes: 9000,
            write_path: Some(counts),
            ..ServerCounters::default()
        });
        (row.sync_wait, row.write_amplification) = (Some(latencies(10, 0.19)), Some(2.3));
        run.trial(policy, 180_000.0, 5.0);
        run.searched(policy, &[180_000.0]).cutoff = Some(Cutoff::Time);
    }
    run.assert_says(&[
        "group (journal) 0.25 4.0 (0.25) 180,000+ 4,100 0.19 ms 2.3x none <- use this",
        "dsync 0.25 4.0 (0.25) 180,000+ 9,800 0.19 ms",
        "'interval:10ms': appends 10,000 in place; syncs 4,000 fdatasync, 100 syncfs.",
    ]);
    let screen = terminal::render(&run.build());
    assert!(screen.lines().all(|line| line.chars().count() <= 100), "{screen}");
    assert!(screen.lines().all(|line| line.trim() != "<- use this"), "{screen}");
}

#[test]
fn a_trial_beside_another_writer_has_no_write_amplification() {
    let mut run = Run::new(&[]);
    let row = run.trial(JOURNAL, RATE, 1.0);
    row.write_amplification = Some(2.3);
    assert!(terminal::render(&run.build()).contains("2.3x"));
    let row = &mut run.trials[0].row;
    (row.device_written, row.others_written) = (Some(300 << 20), 290 << 20);
    assert!(!terminal::render(&run.build()).contains("2.3x"));
    run.assert_says(&["Written is '-' if other programs wrote too"]);
}

#[test]
fn one_slow_sync_at_the_end_of_a_trial_is_no_overload() {
    let advised = |behind| {
        let mut run = Run::new(&["--p99", "1s"]);
        run.trial(JOURNAL, RATE, 5.0).open.as_mut().unwrap().behind = behind;
        run.advised()
    };
    assert!(advised(400).is_some() && advised(3000).is_none());
}
