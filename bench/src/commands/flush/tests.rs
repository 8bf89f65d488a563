//! Tests the advice and its wording on constructed trials.

use std::time::Duration;

use clap::Parser;

use super::advice::next_to_hold;
use super::trials::RowTrials;
use super::*;
use crate::harness::workload::Case;
use crate::machine::meter::{IdleBaseline, MachineUsage};
use crate::machine::stalls::Stalls;
use crate::metrics::histogram::Latencies;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics, RowKind, RowLabel, Throughput, TrialRow};
use crate::output::terminal;
use crate::report::RunReport;

const GROUP: usize = 0;
const DIRECT: usize = 1;
const FDATASYNC: usize = 2;
const EACH: usize = 3;
const DSYNC: usize = 4;
const INTERVAL: usize = 5;
const OS: usize = 6;
const RATE: f64 = 10_000.0;

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    flags: FlushArgs,
}

/// A run of the built-in policies at 10,000 records per second, with a limit of 10 ms.
struct Run {
    flags: FlushArgs,
    steps: Steps,
}

/// A trial of a second with this many records, each of which took `ms`.
fn trial(case: Case, records: f64, ms: f64) -> Trial {
    let mut latencies = Latencies::default();
    (0..1000).for_each(|_| latencies.record(Duration::from_secs_f64(ms / 1e3)));
    let open = |offered| OpenLoopMetrics { offered, ..OpenLoopMetrics::default() };
    let measured = RawMetrics {
        bytes: records as u64 * 1024,
        records: records as u64,
        latencies: latencies.clone(),
        accepted: MachineUsage { wall: Duration::from_secs(1), ..MachineUsage::default() },
        open: case.workload.rate().map(open),
        ..RawMetrics::default()
    };
    let label = RowLabel::sample(&case.name, RowKind::Server, 1);
    let row = TrialRow::new(label, measured, &IdleBaseline::default());
    Trial { case, row: TrialRow { histogram: Some(latencies), ..row } }
}

impl Run {
    fn new(more: &[&str]) -> Self {
        let words = [&["flush", "--partitions", "200"], more].concat();
        Self::of(CommandLine::parse_from(words).flags)
    }

    fn of(flags: FlushArgs) -> Self {
        let policies = vec![RowTrials::default(); cases::policies(&flags).len()];
        let rates = cases::rates(&flags, 300_000.0);
        Self { flags, steps: Steps { rates, step_s: 1.0, policies, ..Steps::default() } }
    }

    fn case(&self, policy: usize, rate: Option<f64>) -> Case {
        PolicyLoad::new(&self.flags, &cases::policies(&self.flags)[policy]).at(rate)
    }

    fn step(&mut self, policy: usize, rate: f64, ms: f64) -> &mut TrialRow {
        let step = trial(self.case(policy, Some(rate)), rate, ms);
        let steps = &mut self.steps.policies[policy].steps;
        steps.push(step);
        &mut steps.last_mut().unwrap().row
    }

    fn peak(&mut self, policy: usize, rate: f64) -> &mut TrialRow {
        let peak = trial(self.case(policy, None), rate, 300.0);
        let peaks = &mut self.steps.policies[policy].peaks;
        peaks.push(peak);
        &mut peaks.last_mut().unwrap().row
    }

    fn alone(&mut self, ms: f64) {
        self.steps.drive.steps.push(trial(cases::drive_at(&self.flags, RATE), RATE, ms));
        self.steps.drive.peaks.push(trial(cases::drive_peak(1), 1e6, 1.0));
    }

    /// Runs the holds, whose p99 each policy has in `ms`. Returns the policies that got one.
    fn hold(&mut self, ms: impl Fn(usize) -> f64) -> Vec<usize> {
        let mut held = Vec::new();
        while let Some(policy) = next_to_hold(&FlushResults::new(&self.flags, &self.steps)) {
            let hold = trial(self.case(policy, Some(RATE)), RATE, ms(policy));
            self.steps.policies[policy].hold = Some(hold);
            held.push(policy);
        }
        held
    }

    fn build(&self) -> RunReport {
        let results = FlushResults::new(&self.flags, &self.steps);
        build(&self.flags, &results, &self.steps, advise(&results))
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
fn the_default_is_advised_unless_every_round_of_it_is_too_slow() {
    let advised = |journal_ms: [f64; 2]| {
        let mut run = Run::new(&[]);
        for ms in journal_ms {
            run.step(GROUP, RATE, ms);
            run.step(FDATASYNC, RATE, 2.0);
            run.step(DSYNC, RATE, 3.0);
            run.step(OS, RATE, 0.1);
        }
        run.hold(|_| 5.0);
        run.advised().unwrap()
    };
    assert_eq!(advised([5.0, 50.0]), "group");
    assert_eq!(advised([50.0, 50.0]), "group (fdatasync)");
}

#[test]
fn what_only_short_steps_support_is_called_unconfirmed() {
    let mut run = Run::new(&["--max-loss", "bounded"]);
    for policy in [GROUP, FDATASYNC, INTERVAL] {
        run.step(policy, RATE, 2.0);
    }
    run.assert_says(&["Use 'group'", "This advice is unconfirmed"]);
    run.hold(|policy| if policy == GROUP { 50.0 } else { 2.0 });
    let safer = "'group (fdatasync)' is safer, but unconfirmed";
    run.assert_says(&["Use 'interval:10ms'", safer, "'group' broke it in a long run"]);
    assert!(!run.text().contains("This advice"));
}

#[test]
fn only_a_long_run_within_the_limit_makes_a_policy_the_advice() {
    let held = |max_loss, ms: fn(usize) -> f64| {
        let mut run = Run::new(&["--max-loss", max_loss]);
        for policy in GROUP..=OS {
            run.step(policy, RATE, 1.0 + policy as f64);
        }
        (run.hold(ms), run.advised(), run.text())
    };
    let (order, advised, _) = held("none", |policy| if policy == GROUP { 40.0 } else { 4.0 });
    assert_eq!((order, advised.unwrap()), (vec![GROUP, DIRECT], "group (direct)".into()));
    let (order, advised, text) = held("bounded", |_| 40.0);
    assert_eq!((order, advised), (vec![GROUP, INTERVAL], None));
    assert!(text.contains("'group' is nearest, with a p99 of 40 ms"), "{text}");
}

#[test]
fn a_tie_advises_the_defaults_and_direct_io_only_where_they_fail() {
    let run = |group_ms| {
        let mut run = Run::new(&[]);
        run.step(GROUP, RATE, group_ms);
        run.step(DIRECT, RATE, 2.0);
        run.step(FDATASYNC, RATE, 2.5);
        run.hold(|_| 3.0);
        run
    };
    run(3.0).assert_says(&["Use 'group' with buffered I/O", "keep the defaults"]);
    assert!(run(3.0).text().ends_with("ringlog serve --data-dir DIR"));
    run(30.0).assert_says(&["Use 'group' with direct I/O", "DIR --flush group --io direct"]);
}

#[test]
fn an_alternative_is_advised_if_only_it_meets_the_limits_or_it_wears_the_drive_clearly_less() {
    let advised = |own_ms, amplification| {
        let mut flags = Run::new(&["--arm", "group=--flush group"]).flags;
        let load = Load { linger: Some(Duration::from_millis(5)), ..flags.load.clone() };
        flags.alternatives.push(Alternative { flags: "--linger 5ms".into(), load });
        let mut run = Run::of(flags);
        run.step(0, RATE, own_ms).write_amplification = Some(4.0);
        run.step(1, RATE, 7.0).write_amplification = Some(amplification);
        run.hold(|_| 7.0);
        run.assert_says(&["your load: ", "--linger 5ms: 7.0 / "]);
        (run.advised().unwrap(), run.text())
    };
    assert_eq!(advised(2.0, 3.5).0, "group");
    for (name, text) in [advised(2.0, 2.0), advised(20.0, 5.0)] {
        assert_eq!(name, "group --linger 5ms");
        assert!(
            text.contains("I/O and --linger 5ms") && text.contains("a linger of 5 ms"),
            "{text}"
        );
    }
}

#[test]
fn no_rate_is_advised_that_the_drive_cannot_write_back() {
    let mut run = Run::new(&["--max-loss", "unbounded", "--arm", "os=--flush os"]);
    run.step(0, RATE, 0.1);
    assert!(run.advised().is_some());
    let half = Some(Throughput { bytes_per_s: 512.0 * RATE, records_per_s: RATE / 2.0 });
    run.peak(0, 1e6).sustained = half;
    run.assert_says(&["does not keep up", "it sustains 5,000 records/s"]);
    run.steps.policies[0].peaks.clear();
    let row = &mut run.steps.policies[0].steps[0].row;
    (row.sustained, row.drain_seconds) = (half, Some(2.0));
    assert_eq!(run.advised(), None);
}

#[test]
fn no_policy_is_advised_if_none_meets_the_limits() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 70.0);
    run.step(FDATASYNC, RATE, 31.0);
    run.step(FDATASYNC, 5000.0, 5.0);
    run.step(EACH, RATE, 20.0).open.as_mut().unwrap().behind = 5000;
    run.step(INTERVAL, RATE, 2.0);
    run.step(DSYNC, RATE, 40.0);
    run.step(DIRECT, RATE, 75.0);
    assert_eq!(run.hold(|_| 31.0), [FDATASYNC]);
    let text = run.text();
    let first = "No policy meets the limits: 'group (fdatasync)' is nearest, with a p99 of 31 ms";
    assert!(text.starts_with(first), "{text}");
    let disturbed = RunReport { disturbed: Some("Host stalls: 3.".into()), ..run.build() };
    assert!(terminal::render(&disturbed).starts_with("No policy meets the limits"));
    run.assert_says(&[
        "over 200 partitions",
        "lower the rate to 5,000 records/s",
        "accept a p99 above 31 ms",
        "accept --max-loss bounded, with 'interval:10ms'",
        "Ranking by p99: a tie of group (fdatasync), dsync (direct) from 31 ms",
        "then a tie of group, group (direct) from 70",
    ]);
    assert!(!text.to_lowercase().contains("use ") && run.advised().is_none(), "{text}");
}

#[test]
fn the_advised_range_leaves_out_no_latency_that_the_run_has_seen_at_that_rate() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 2.0);
    run.step(GROUP, RATE, 7.0);
    run.hold(|_| 5.0);
    run.assert_says(&["had a p99 of 5.0 ms (2.0-7.0)"]);
}

#[test]
fn small_differences_do_not_add_up_in_a_tie() {
    let mut run = Run::new(&[]);
    for (policy, ms) in [(GROUP, 30.0), (DSYNC, 38.0), (FDATASYNC, 48.0), (EACH, 60.0)] {
        run.step(policy, RATE, ms);
    }
    run.assert_says(&[
        "dsync (direct) from 30 ms; then a tie of group (fdatasync), each from 48 ms.",
    ]);
}

#[test]
fn a_default_that_is_named_behind_faster_policies_has_its_reason() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 30.0);
    run.step(DSYNC, RATE, 27.0);
    assert!(!run.text().contains("The default"));
    run.step(FDATASYNC, RATE, 20.0);
    run.assert_says(&["'group' is nearest", "27 ms. The default stays unless another"]);
}

#[test]
fn a_machine_that_cannot_keep_the_limit_is_named_and_the_policies_are_still_ranked() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 16.0);
    run.step(DSYNC, RATE, 14.0);
    run.alone(12.0);
    let ranked = ["on this machine", "Ranking by p50: a tie of group, dsync (direct)", "To use it"];
    run.assert_says(&[&ranked[..], &["The drive alone has 12 ms"]].concat());
    run.steps.drive.steps.clear();
    assert!(!run.text().contains("this machine"));
    run.step(GROUP, RATE, 16.0).stalls =
        Some(Stalls { stops: 9, longest_ms: 15.0, total_ms: 120.0 });
    run.assert_says(&[&ranked[..], &["paused it for 4 % of the time"]].concat());
    assert_eq!(run.advised(), None);
}

#[test]
fn no_verdict_rests_on_a_policy_without_a_trial() {
    let mut run = Run::new(&[]);
    run.step(OS, RATE, 0.1);
    let untried = run.text();
    assert!(untried.starts_with("There is no advice: no policy that is safe"), "{untried}");
    run.step(EACH, RATE, 200.0);
    let partly = run.text();
    assert!(partly.starts_with("No measured policy meets the limits: 'each'"), "{partly}");
    for text in [untried, partly] {
        assert!(!text.contains("No policy meets") && !text.contains("--max-loss"), "{text}");
    }
}

#[test]
fn policies_that_all_lose_too_much_are_not_advised() {
    let mut run = Run::new(&["--arm", "o=--flush os"]);
    run.step(0, RATE, 1.0);
    run.assert_says(&["No policy meets the limits", "not safe enough", "add a durable policy"]);
    assert_eq!(run.advised(), None);
}

#[test]
fn the_headroom_names_only_rates_on_which_all_rounds_agree() {
    let mut run = Run::new(&[]);
    assert_eq!(run.steps.rates, [5e3, RATE, 50e3, 100e3, 200e3]);
    for (ms, peak) in [(4.0, 210e3), (30.0, 230e3)] {
        run.peak(GROUP, peak);
        for (rate, ms) in [(RATE, 3.0), (50e3, 5.0), (100e3, ms), (200e3, 40.0)] {
            run.step(GROUP, rate, ms);
        }
    }
    run.assert_says(&[
        "it kept the limit at 50,000 records/s, but not at 200,000",
        "it sustains 220,000 records/s (210,000-230,000)",
    ]);
}

#[test]
fn a_peak_that_falls_in_its_long_run_is_not_put_beside_short_ones_in_silence() {
    let text = |held: f64| {
        let mut run = Run::new(&[]);
        for policy in [GROUP, DSYNC] {
            run.step(policy, RATE, 1.0);
            run.peak(policy, 500e3);
        }
        run.steps.policies[GROUP].peak_hold = Some(trial(run.case(GROUP, None), held, 300.0));
        run.text()
    };
    let fallen = text(250e3);
    assert!(fallen.contains("sustains 250,000 records/s (250,000-500,000)"), "{fallen}");
    assert!(fallen.contains("short steps, in which 'group' had 500,000"), "{fallen}");
    assert!(!text(450e3).contains("other peaks"));
}

#[test]
fn a_row_without_a_result_is_never_advised() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 1.0).invalid.push("the server ended".into());
    run.assert_says(&["Nothing could be measured", "'group': the server ended."]);
    assert_eq!(run.advised(), None);
    run.step(DSYNC, RATE, 5.0);
    assert_eq!(run.advised().unwrap(), "dsync (direct)");
}

#[test]
fn the_loss_is_the_measured_one_and_not_the_setting() {
    let mut run = Run::new(&["--max-loss", "bounded"]);
    run.step(INTERVAL, RATE, 1.0).exposed_bytes = Some([50_000, 320 * 1024]);
    run.assert_says(&["up to 320 (32 ms of the load)", "320 rec"]);
}

#[test]
fn a_full_answer_has_every_rate_and_fits_a_screen() {
    let mut run = Run::new(&[]);
    for policy in GROUP..=OS {
        run.peak(policy, 1_230_000.0);
        for rate in run.steps.rates.clone() {
            run.step(policy, rate, 0.75).write_amplification = Some(2.3);
        }
    }
    run.alone(0.5);
    run.assert_says(&[
        "dsync (direct) 0.75 0.75 0.75 0.75 0.75 1,200,000 2.3x none",
        "drive alone - 0.50",
    ]);
    let disturbed = Some("A warning of two lines. ".repeat(6));
    let screen = terminal::render(&RunReport { disturbed, ..run.build() });
    assert!(screen.lines().all(|line| line.chars().count() <= 80), "{screen}");
    assert!(screen.lines().count() <= 23, "one line is for the footer: {screen}");
}

#[test]
fn a_trial_beside_another_writer_has_no_write_amplification() {
    let mut run = Run::new(&[]);
    run.step(GROUP, RATE, 1.0).write_amplification = Some(2.3);
    assert!(run.text().contains("2.3x"));
    let row = &mut run.steps.policies[GROUP].steps[0].row;
    (row.device_written, row.others_written) = (Some(300 << 20), 290 << 20);
    assert!(!run.text().contains("2.3x") && !run.text().contains("Wear"));
}

#[test]
fn one_slow_sync_at_the_end_of_a_step_is_no_overload() {
    let advised = |behind| {
        let mut run = Run::new(&["--p99", "1s"]);
        run.step(GROUP, RATE, 5.0).open.as_mut().unwrap().behind = behind;
        run.advised()
    };
    assert!(advised(400).is_some() && advised(3000).is_none());
}
