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

use std::time::Duration;

use clap::Args;

use super::flags::ExperimentArgs;
use crate::load::records::parse_codec;
use crate::server::target::ServerSpec;
use crate::text::{duration, size, thousands};
use crate::units::{parse_bytes, parse_duration, parse_ms, parse_rate_or_zero};
#[cfg(test)]
pub use execute::define;
pub use execute::execute;
pub use file::{BUILT_IN, is_workload};
pub use long_run::{LongRun, shards};

const BATCH_BYTES_MAX: u64 = 4 << 20;

// The structs below have no doc comments, because clap would show those as the commands' help.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub struct LongArgs {
    /// Length of the run after its warm-up and its backlog, such as 90s, 30m or 12h
    #[arg(long, value_parser = parse_duration, value_name = "TIME", conflicts_with = "seconds")]
    pub duration: Option<f64>,
    /// Disk space for topics and journals; retention deletes the rest [default: for soak 4GiB a
    /// shard beside the journals, or what its partitions need; otherwise 70 % of the free space,
    /// and no limit on a running server]
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    pub space: Option<u64>,
    /// The longest p99 from a record's due time until its ack with which a fixed rate counts as
    /// sustained
    #[arg(long, value_parser = parse_ms, value_name = "TIME")]
    pub p99: Option<f64>,
    /// Print what the run would do and write, and start nothing
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Args, Clone, Debug, Default, PartialEq)]
pub struct WorkloadArgs {
    /// Records per second over all producers, in place of the workload's; 0 for as many as the
    /// server takes and the consumers read
    #[arg(long, value_parser = parse_rate_or_zero)]
    rate: Option<f64>,
    /// Size of the backlog over all subscriptions, in place of the workload's; 0 for none
    #[arg(long, value_parser = parse_bytes, value_name = "BYTES")]
    backlog: Option<u64>,
    /// Codec that compresses the batches: none, gzip, snappy, lz4 or zstd [default: none]
    #[arg(long, value_parser = parse_codec)]
    codec: Option<String>,
    /// Time for which a producer waits for more records, as Kafka's linger.ms [default: 1ms]
    #[arg(long, value_parser = parse_linger, value_name = "TIME")]
    linger: Option<Duration>,
    /// Most bytes of uncompressed records that a producer sends at once [default: 1MB]
    #[arg(long, value_parser = parse_batch_size, value_name = "BYTES")]
    batch_size: Option<u64>,
    #[command(flatten)]
    long: LongArgs,
    #[command(flatten)]
    target: ServerSpec,
}

fn parse_linger(text: &str) -> Result<Duration, String> {
    let ms = if matches!(text, "0" | "0ms") { 0.0 } else { parse_ms(text)? };
    Ok(Duration::from_secs_f64(ms / 1e3))
}

fn parse_batch_size(text: &str) -> Result<u64, String> {
    let bytes = Some(parse_bytes(text)?).filter(|bytes| *bytes <= BATCH_BYTES_MAX);
    bytes.ok_or_else(|| format!("'{text}' is more than {}", size(BATCH_BYTES_MAX)))
}

impl WorkloadArgs {
    /// The running server, if the flags name one and say only how to reach it.
    pub fn only_running_server(&self) -> Option<&ServerSpec> {
        let target = ServerSpec { topic_config: Vec::new(), ..self.target.clone() };
        (!target.is_managed() && *self == Self { target, ..Self::default() })
            .then_some(&self.target)
    }

    pub fn is_unused(&self) -> bool {
        // A variable of the environment may have set `pid`.
        let target = ServerSpec { pid: self.target.pid, ..ServerSpec::default() };
        *self == Self { target, ..Self::default() }
    }
}

pub fn main(name: &str, flags: &WorkloadArgs, set: &ExperimentArgs) -> Result<(), String> {
    if flags.target.tokio_uring {
        return Err("the server of --tokio-uring has no consumers: leave it out".into());
    }
    if set.time.budget.is_some() {
        return Err("a workload has no --budget: use --duration".into());
    }
    let mut run = file::open(name, flags, shards(&set.common))?;
    let LongRun { workload, seconds, changes, .. } = &mut run;
    let load = workload.mixed.as_mut().expect("a workload file describes a mixed load");
    let mut change =
        |what, now, before| changes.push(format!("{what} is {now} in place of {before}"));
    if let Some(rate) = flags.rate {
        let words = |rate: f64| format!("{}/s", thousands(rate as i64));
        change("the rate", words(rate), workload.rate.map_or("the highest".into(), words));
        workload.rate = (rate > 0.0).then_some(rate);
    }
    if let Some(backlog) = flags.backlog {
        change("the backlog", size(backlog), size(std::mem::replace(&mut load.backlog, backlog)));
    }
    if let Some(codec) = &flags.codec {
        change("the codec", codec.clone(), "none".into());
    }
    if let Some(linger) = flags.linger {
        let ms = |time: Duration| format!("{} ms", time.as_micros() as f64 / 1e3);
        change("the linger", ms(linger), ms(file::LINGER));
    }
    if let Some(bytes) = flags.batch_size {
        change("the batch size", size(bytes), size(file::BATCH_BYTES));
    }
    let mut warm_up_s = load.warm_up_s;
    if let Some(wanted) = flags.long.duration.or(set.time.seconds) {
        change("the duration", duration(wanted), duration(std::mem::replace(seconds, wanted)));
        warm_up_s = warm_up_s.min(wanted / 4.0);
    }
    let before = std::mem::replace(&mut load.warm_up_s, set.limits.warm_up.unwrap_or(warm_up_s));
    if load.warm_up_s != before {
        change("the warm-up", duration(load.warm_up_s), duration(before));
    }
    match (load.backlog, load.subscriptions, workload.rate) {
        (1.., 0, _) => return Err("a backlog needs a subscription: add one, or --backlog 0".into()),
        (1.., _, None) => return Err("a backlog needs a fixed rate: add --rate".into()),
        (_, 1.., _) if workload.target.is_compacted() => {
            return Err("compaction removes records that the subscriptions must read: leave out \
                        cleanup.policy, or set subscriptionsPerTopic to 0"
                .into());
        }
        _ => {}
    }
    run.rounds = set.time.rounds.unwrap_or(1);
    run.bound_space(flags.long.space, u64::MAX, &set.common)?;
    execute(&run, &flags.long, &set.limits, &set.common)
}
