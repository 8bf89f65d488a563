//! The command `compare` finds out which of two builds, two sets of server flags, or two running
//! servers is faster.

mod report;

use std::path::Path;
use std::process::ExitCode;
use std::str::FromStr;

use clap::Args;

use super::flags::ExperimentArgs;
use super::sweep::Sweep;
use super::{Experiment, question, run_experiment, schedule};
use crate::harness::workload::{Case, Load, ProduceWorkload, Workload, with_default_rate};
use crate::server::security::SecuritySpec;
use crate::server::target::ServerSpec;
use crate::trials::metric::Metric;
use crate::trials::scheduler::{PlannedCase, TrialPlan};

const NAME_MAX: usize = 32;
const TRIAL_S: f64 = 1.0;
/// A short trial varies hardly more than a long one, so many of them show a smaller regression.
const CHECK_TRIAL_S: f64 = 0.25;

#[derive(Args, Clone, Debug)]
#[command(mut_arg("rate", with_default_rate))]
pub struct CompareArgs {
    /// One side: flags of a server ("--flush each"); another build of ringlog (its path, flags may
    /// follow); a running ringlog (HOST:PORT); or a Kafka broker (kafka:HOST:PORT). NAME= in front
    /// gives it a name
    #[arg(value_name = "A", allow_hyphen_values = true)]
    pub one: Option<Contender>,
    /// The other side, written in the same way
    #[arg(value_name = "B", allow_hyphen_values = true)]
    pub other: Option<Contender>,
    /// A running ringlog, here or on another machine; give this flag twice to compare two
    #[arg(long, value_name = "HOST:PORT")]
    pub server: Vec<String>,
    /// A running Kafka broker
    #[arg(long, value_name = "HOST:PORT")]
    pub kafka: Vec<String>,
    /// Settings for the topic that the benchmark creates on each side, such as "flush.policy=group"
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',')]
    pub topic_config: Vec<String>,
    /// Exit with code 3 if B is conclusively slower than A, or falls behind the rate
    #[arg(long)]
    pub check: bool,
    #[command(flatten)]
    pub load: Load,
    #[command(flatten)]
    pub security: SecuritySpec,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Contender {
    name: String,
    target: ServerSpec,
}

impl FromStr for Contender {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c))
        };
        let (name, what) = match text.split_once('=') {
            Some((name, what)) if is_name(name) && !name.starts_with('-') => (Some(name), what),
            _ => (None, text),
        };

        let (default, target) = parse_target(what.trim()).ok_or_else(|| {
            format!("'{text}' is neither flags (they begin with a dash), nor a file, nor HOST:PORT")
        })?;
        Ok(Self { name: name.unwrap_or(&default).chars().take(NAME_MAX).collect(), target })
    }
}

/// Returns the server that `text` describes, and its default name.
fn parse_target(text: &str) -> Option<(String, ServerSpec)> {
    if text.is_empty() || text.starts_with('-') {
        let flags = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let name = if flags.is_empty() { "no flags".into() } else { flags.clone() };
        return Some((name, ServerSpec::with_flags(flags)));
    }
    let (first, flags) = text.split_once(' ').unwrap_or((text, ""));
    let target = if let Some(at) = text.strip_prefix("kafka:") {
        ServerSpec { kafka: Some(at.into()), ..ServerSpec::default() }
    } else if Path::new(first).is_file() {
        ServerSpec { binary: Some(first.into()), ..ServerSpec::with_flags(flags.trim()) }
    } else {
        first.rsplit_once(':')?.1.parse::<u16>().ok()?;
        let is_address = !first.contains('/') && flags.is_empty();
        is_address.then(|| ServerSpec { server: Some(text.into()), ..ServerSpec::default() })?
    };
    Some((text.to_string(), target))
}

impl CompareArgs {
    /// Both sides, in the order in which they were given, with different names.
    pub(super) fn both(&self) -> Result<[Contender; 2], String> {
        let server = self.server.iter().map(|at| at.parse::<Contender>());
        let kafka = self.kafka.iter().map(|at| format!("kafka:{at}").parse::<Contender>());
        let running = server.chain(kafka).collect::<Result<Vec<_>, _>>()?;
        let given = self.one.iter().chain(&self.other).cloned();
        let sides: Vec<Contender> = given.chain(running).collect();
        let [mut one, mut other] = <[Contender; 2]>::try_from(sides).map_err(|sides| {
            format!("compare needs two sides, not {}; --help says what a side can be", sides.len())
        })?;
        for side in [&mut one, &mut other] {
            side.target.topic_config.extend(self.topic_config.clone());
            side.target.security = self.security.clone();
        }
        if one.name == other.name {
            (one.name, other.name) = (format!("A {}", one.name), format!("B {}", other.name));
        }
        Ok([one, other])
    }

    /// A trial must last for several lingers and commit intervals.
    fn trial_s(&self, sides: &[Contender; 2]) -> f64 {
        let is_prompt =
            self.load.linger.is_none() && sides.iter().all(|side| side.target.flushes_at_once());
        self.set.time.seconds.unwrap_or(if self.check && is_prompt {
            CHECK_TRIAL_S
        } else {
            TRIAL_S
        })
    }

    fn case(&self, side: &Contender, rate: Option<f64>) -> Case {
        let produce = ProduceWorkload::new(self.load.at(rate), side.target.clone());
        Case::new(side.name.clone(), Workload::Produce(produce))
    }
}

pub fn main(flags: &CompareArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    let (sides, set) = (flags.both()?, &flags.set);
    let mut experiment = define(flags, &sides);
    if sweep.is_single() {
        return run_experiment(experiment, &set.common, &set.limits, |run| {
            report::build(flags, &sides, run)
        });
    }
    // A sweep is a question in which each row of B has that of A as its baseline.
    let mut cases = Vec::new();
    for (variant, own) in sweep.each::<CompareArgs>() {
        let sides = own.both()?;
        for rate in [own.load.rate, None] {
            let [one, other] =
                sides.each_ref().map(|it| variant.case(&it.name, own.case(it, rate).workload));
            // The peak does not depend on the rate, so a list of rates has it once.
            if !cases.iter().any(|it: &Case| it.name == one.name && it.workload == one.workload) {
                let against = Some(one.name.clone());
                cases.extend([one, Case { against, ..other }]);
            }
        }
    }
    experiment.plan = question::plan(cases, experiment.plan.cases[0].span);
    run_experiment(experiment, &set.common, &set.limits, question::output)
}

pub(super) fn define(flags: &CompareArgs, sides: &[Contender; 2]) -> Experiment {
    let (set, rate) = (&flags.set, flags.load.rate);
    let span = set.limits.span(flags.trial_s(sides));
    let mut plan = TrialPlan::default();
    for side in sides {
        for rate in [rate, None] {
            plan.cases.push(PlannedCase::new(flags.case(side, rate), span, 2));
        }
    }
    let [one, other] = sides;
    let pair = |rate, metric| (flags.case(other, rate), flags.case(one, rate), metric);
    plan.pairs = vec![pair(rate, Metric::P50), pair(None, Metric::Throughput)];
    Experiment {
        name: "compare".into(),
        question: format!("Which is faster, '{}' or '{}'?", one.name, other.name),
        plan,
        schedule: schedule(&set.time, &set.common),
        rate,
        is_checked: flags.check,
        avoids_page_reports: true,
        ..Experiment::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_has_short_trials_unless_records_wait_on_purpose() {
        let seconds = |words: &str| {
            let command = CompareArgs::augment_args(clap::Command::new("compare"));
            let matches = command.get_matches_from(format!("compare a= {words}").split(' '));
            let flags: CompareArgs = clap::FromArgMatches::from_arg_matches(&matches).unwrap();
            define(&flags, &flags.both().unwrap()).plan.cases[0].span.seconds
        };
        assert_eq!(seconds("b= --check"), 0.25);
        assert_eq!(seconds("b= --check --seconds 2"), 2.0);
        for words in
            ["b=", "b= --check --linger 5ms", "b=--flush=group:250ms --check", "h:1 --check"]
        {
            assert_eq!(seconds(words), 1.0, "{words}");
        }
    }

    #[test]
    fn a_side_is_flags_a_file_or_an_address() {
        let side = |text: &str| text.parse::<Contender>();
        let flags = side("mine=--flush each  --io direct").unwrap();
        assert_eq!(
            (flags.name.as_str(), flags.target.flags.as_str()),
            ("mine", "--flush each --io direct")
        );
        assert_eq!(side("--flush=os").unwrap().target.flags, "--flush=os");
        assert_eq!(side("db1:7440").unwrap().target.server.as_deref(), Some("db1:7440"));
        assert_eq!(side("kafka:db1:9092").unwrap().target.kafka.as_deref(), Some("db1:9092"));
        let exe = std::env::current_exe().unwrap();
        let built = side(&format!("new={} --flush os", exe.display())).unwrap();
        assert_eq!((built.target.binary, built.target.flags.as_str()), (Some(exe), "--flush os"));
        assert!(side("./no-such-build").unwrap_err().contains("nor a file"));
        assert!(side("").unwrap().target.flags.is_empty());
    }
}
