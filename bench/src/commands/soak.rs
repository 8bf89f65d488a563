//! The command `soak` runs the load of `produce` for a long time, with consumers and retention.

use clap::Args;

use super::run::{LoadArgs, run_single};
use super::workloads::{LongArgs, LongRun, execute, shards};
use crate::harness::workload::{MixedLoad, ProduceWorkload, Workload};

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

pub fn main(SoakArgs { long, load }: &SoakArgs) -> Result<(), String> {
    let workload = load.workload.clone();
    if workload.target.tokio_uring || !workload.by.is_default() || workload.logins.is_some() {
        if long.dry_run || long.space.is_some() || long.p99.is_some() {
            return Err(
                "--space, --p99 and --dry-run do not work with --by, --logins or --tokio-uring"
                    .into(),
            );
        }
        note!("note       this soak has no consumers and no retention: it runs as 'produce'");
        let (limits, common) = (load.limits.clone(), load.common.clone());
        let seconds = long.duration.or(load.seconds).or(Some(SOAK_S));
        let load = LoadArgs { workload, seconds, rounds: load.rounds, limits, common };
        return run_single("soak", &load, Workload::Produce);
    }
    execute(&long_run(long, load)?, long, &load.limits, &load.common)
}

pub(super) fn long_run(
    long: &LongArgs,
    load: &LoadArgs<ProduceWorkload>,
) -> Result<LongRun, String> {
    let seconds = long.duration.or(load.seconds).unwrap_or(SOAK_S);
    let mut workload = load.workload.clone();
    let space = SOAK_SPACE * u64::from(shards(&load.common).min(workload.partitions));
    // Compaction may remove a record before it is read, so there is nothing to check.
    let is_compacted = workload.target.is_compacted();
    workload.mixed = Some(MixedLoad {
        subscriptions: usize::from(!is_compacted),
        consumers: workload.partitions.min(workload.shape.connections) as usize,
        warm_up_s: load.limits.span(seconds).warm_up,
        ..MixedLoad::default()
    });
    let mut run = LongRun {
        name: "soak".into(),
        workload,
        seconds,
        rounds: load.rounds,
        space: 0,
        changes: Vec::new(),
    };
    let usual = run.planned_bytes().map_or(space, |bytes| space.min(bytes / 4));
    run.bound_space(long.space, usual, &load.common)?;
    Ok(run)
}
