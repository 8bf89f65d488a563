//! The command `soak` runs the load of `produce` for a long time, with consumers and retention.

use std::process::ExitCode;

use clap::Args;

use super::single::{LoadArgs, run_cases};
use super::sweep::Sweep;
use super::workloads::{LongArgs, LongRun, execute, shards};
use crate::harness::workload::{Case, MixedLoad, ProduceWorkload, Workload};

const SOAK_S: f64 = 900.0;
/// The default space for each shard. At a low rate it is less, so that retention is reached.
const SOAK_SPACE: u64 = 4 << 30;

#[derive(Args)]
pub struct SoakArgs {
    #[command(flatten)]
    pub(super) long: LongArgs,
    #[command(flatten)]
    pub(super) load: LoadArgs<ProduceWorkload>,
}

pub fn main(flags: &SoakArgs, sweep: &Sweep) -> Result<ExitCode, String> {
    let LoadArgs { workload, set } = &flags.load;
    if workload.target.tokio_uring || !workload.by.is_default() || workload.logins.is_some() {
        if flags.long != LongArgs::default() || !sweep.is_single() {
            return Err(
                "with --by, --logins or --tokio-uring a soak takes only the flags of one `produce`"
                    .into(),
            );
        }
        note!("note       this soak has no consumers and no retention: it runs as 'produce'");
        let cases = vec![Case::new("soak", Workload::Produce(workload.clone()))];
        return run_cases("soak", "", cases, set, Some(SOAK_S));
    }
    execute(sweep, &flags.long, set, |_, own| long_run(own, sweep.variants.len()))
}

/// One of `runs` soaks that share the disk.
pub(super) fn long_run(flags: &SoakArgs, runs: usize) -> Result<LongRun, String> {
    let SoakArgs { long, load: LoadArgs { workload, set } } = flags;
    let (seconds, mut workload) = (set.time.seconds.unwrap_or(SOAK_S), workload.clone());
    let load = &workload.load;
    let space = SOAK_SPACE * u64::from(shards(&set.common).min(load.partitions));
    // Compaction may remove a record before it is read, so there is nothing to check.
    workload.mixed = Some(MixedLoad {
        subscriptions: usize::from(!workload.target.is_compacted()),
        consumers: load.partitions.min(load.shape.connections) as usize,
        warm_up_s: set.limits.span(seconds).warm_up,
        is_cold: true,
        ..MixedLoad::default()
    });
    let (rounds, changes) = (set.time.rounds.unwrap_or(1), Vec::new());
    let mut run = LongRun { name: "soak".into(), workload, seconds, rounds, space: 0, changes };
    run.set_backlog(long)?;
    let usual = run.planned_bytes().map_or(space, |bytes| space.min(bytes / 4));
    run.bound_space(long.space, usual, &set.common, runs)?;
    Ok(run)
}
