//! Long runs with producers and consumers together: the workloads of `run`, and `soak`.
//!
//! [`mod@file`] reads a workload, [`long_run`] fits it to the disk, and [`mod@execute`] runs it.
//! [`verdict`], [`steady`], [`blame`], [`charts`] and [`result_file`] show its timeline.

mod blame;
mod charts;
mod execute;
mod file;
mod long_run;
mod result_file;
mod steady;
mod verdict;

use std::process::ExitCode;

use clap::Args;

use super::flags::ExperimentArgs;
use super::sweep::{Setting, Sweep, Variant};
use crate::harness::workload::Load;
use crate::server::target::ServerSpec;
use crate::text::duration;
use crate::units::{parse_bytes, parse_ms, parse_pace};
#[cfg(test)]
pub use execute::define;
pub use execute::execute;
pub use file::{BUILT_IN, is_workload};
pub use long_run::{LongRun, shards};
pub use verdict::SUSTAINED;

// The structs below have no doc comments, because clap would show those as the commands' help.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub struct LongArgs {
    /// Bytes of values that build up while the consumers pause, over all subscriptions; they are
    /// then replayed beside the producers [default: 0, or the workload's]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    backlog: Option<u64>,
    /// Rate limit of that replay in stored bytes, such as 50MB/s [default: none]
    #[arg(long, value_parser = parse_pace, value_name = "RATE")]
    pace: Option<u64>,
    /// Disk space for topics and journals; retention deletes the rest [default: for soak 4GiB a
    /// shard beside the journals, or what its partitions need; otherwise 70 % of the free space,
    /// and no limit on a running server]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    pub space: Option<u64>,
    /// The longest p99 from a record's due time until its ack with which a fixed rate counts as
    /// sustained
    #[arg(long, value_parser = parse_ms, value_name = "TIME")]
    pub p99: Option<f64>,
    /// Exit with code 3 if a load is not sustained, a target is missed, or a row of a question
    /// without targets is conclusively slower than its baseline
    #[arg(long)]
    pub check: bool,
    /// Print what the run would do and write, and start nothing
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Args, Clone, Debug)]
pub struct WorkloadArgs {
    // The flags that the user gives override those of the file.
    #[command(flatten)]
    pub load: Load,
    #[command(flatten)]
    pub long: LongArgs,
    #[command(flatten)]
    pub target: ServerSpec,
    #[command(flatten)]
    pub set: ExperimentArgs,
}

impl LongArgs {
    /// A flag that was given although it is only for long runs, or for a question that `has_rows`.
    pub fn unfit_flag(&self, has_rows: bool) -> Option<&'static str> {
        let given = [
            ("backlog", self.backlog.is_some()),
            ("pace", self.pace.is_some()),
            ("space", self.space.is_some()),
            ("p99", self.p99.is_some()),
            ("check", self.check && !has_rows),
            ("dry-run", self.dry_run && !has_rows),
        ];
        given.into_iter().find(|it| it.1).map(|it| it.0)
    }
}

pub fn main(name: &str, flags: &WorkloadArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    if flags.target.tokio_uring {
        return Err("the server of --tokio-uring has no consumers: leave it out".into());
    }
    execute(sweep, &flags.long, &flags.set, |variant, own| long_run(name, variant, own, sweep))
}

/// The workload of a file with the changes of the flags. A load file replaces its whole load.
fn long_run(
    name: &str,
    variant: &Variant,
    flags: &WorkloadArgs,
    sweep: &Sweep,
) -> Result<LongRun, String> {
    let WorkloadArgs { long, target, set: ExperimentArgs { time, limits, common }, .. } = flags;
    let given = variant.settings.iter().filter(|it| Load::has_flag(&it.name));
    let given: Vec<Setting> = given.cloned().collect();
    let own = sweep.has_load_file.then_some(&flags.load);
    let mut run = file::open(name, own, &given, target, shards(common))?;
    let LongRun { workload, seconds, changes, .. } = &mut run;
    let load = workload.mixed.as_mut().expect("a workload file describes a mixed load");
    let named = variant
        .settings
        .iter()
        .filter(|it| own.is_none() && Load::has_flag(&it.name) || it.name == "backlog");
    changes.extend(own.map(|_| "the load is that of --load".into()));
    changes.extend(named.map(|it| format!("--{} {}", it.name, it.values[0])));
    let mut change = |what, now, before| {
        changes.push(format!("{what} is {} in place of {}", duration(now), duration(before)))
    };
    let mut warm_up_s = load.warm_up_s;
    if let Some(wanted) = time.seconds {
        change("the duration", wanted, std::mem::replace(seconds, wanted));
        warm_up_s = warm_up_s.min(wanted / 4.0);
    }
    let before = std::mem::replace(&mut load.warm_up_s, limits.warm_up.unwrap_or(warm_up_s));
    if load.warm_up_s != before {
        change("the warm-up", load.warm_up_s, before);
    }
    if load.subscriptions > 0 && workload.target.is_compacted() {
        return Err("compaction removes records that the subscriptions must read: leave out \
                    cleanup.policy, or set subscriptionsPerTopic to 0"
            .into());
    }
    run.rounds = time.rounds.unwrap_or(1);
    run.set_backlog(long)?;
    run.bound_space(long.space, u64::MAX, common, sweep.variants.len())?;
    Ok(run)
}
