//! Runs a mixed load for a long time, phase by phase, and records its timeline.

use std::cell::Cell;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::recorder::Recorder;
use crate::ceiling::TrialContext;
use crate::ceiling::direct::{BlockState, WriteShape, dsync};
use crate::load::mixed::plan::{Flow, Production};
use crate::load::mixed::{self, RunningLoad, commits};
use crate::machine::device::free_bytes;
use crate::machine::meter::MachineUsage;
use crate::machine::placement::Placement;
use crate::metrics::row::RawMetrics;
use crate::metrics::timeline::{AFTERMATH, BACKLOG_GREW, RunPhase};
use crate::server::instance::{PartitionAddr, ServerUnderTest};
use crate::sys;

/// The backlog counts as drained at this many records, as in the OpenMessaging Benchmark.
const DRAINED_RECORDS: u64 = 1000;
/// Consumers have failed to drain a backlog once it has grown by this factor.
const BACKLOG_GROWTH_MAX: f64 = 1.2;
/// A closed loop pauses while a subscription is this many bytes behind, or less in a small space.
const CLOSED_LOOP_LAG_BYTES: u64 = 64 << 20;
/// The limits of the measurement of the drives alone. The bytes are those of each job.
const PROBE_TIME: Duration = Duration::from_secs(1);
const PROBE_BYTES: u64 = 1 << 30;
/// A fixed rate that never lagged by this many seconds met no limit, so the drives are spared.
const PROBE_LAG_S: f64 = 0.1;

/// A workload adds these settings to the flags of `produce`. Of those flags, `--connections` then
/// counts the producers of each topic, and `--partitions` the partitions of each topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct MixedLoad {
    pub topics: usize,
    pub subscriptions: usize,
    pub consumers: usize,
    pub has_random_keys: bool,
    /// The number of distinct values, or the file that has the only one.
    pub values: Option<usize>,
    pub value_file: Option<PathBuf>,
    pub warm_up_s: f64,
    /// Bytes of values, over all subscriptions, that build up while the consumers pause.
    pub backlog: u64,
    pub drain_ratio: f64,
    /// The most stored bytes per second that all consumers together read of the backlog.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<u64>,
    /// True if the backlog is evicted from the page cache before it is read.
    pub is_cold: bool,
    /// The bytes that retention keeps of all partitions together.
    pub retained: u64,
    /// True for one step of a load that rises. Its window also binds at a fixed rate, so that an
    /// overload ends soon, and the drives are not measured after it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_step: bool,
}

impl Default for MixedLoad {
    fn default() -> Self {
        Self {
            topics: 1,
            subscriptions: 1,
            consumers: 1,
            has_random_keys: false,
            values: None,
            value_file: None,
            warm_up_s: 0.0,
            backlog: 0,
            drain_ratio: 1.0,
            pace: None,
            is_cold: false,
            retained: u64::MAX,
            is_step: false,
        }
    }
}

pub struct SustainedDriver {
    pub server: Rc<ServerUnderTest>,
    pub topics: Vec<Vec<PartitionAddr>>,
    pub load: MixedLoad,
    pub production: Production,
    /// True once the topics have records of an earlier round.
    pub is_used: Cell<bool>,
}

impl SustainedDriver {
    pub fn run_trial(&self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let is_used = self.is_used.replace(true);
        let Self { server, load, production, .. } = self;
        let topics = self.topics.iter().map(|topic| server.flow_topic(topic, is_used.then_some(0)));
        let mut flow =
            Flow::new(topics.collect::<io::Result<_>>()?, load.subscriptions, load.consumers);
        // One consumer may have the whole lag, and retention must not overtake it.
        let share = load.retained / 4 / (load.consumers * load.topics).max(1) as u64;
        let lag = CLOSED_LOOP_LAG_BYTES.min(share) * load.subscriptions as u64;
        flow.production = Production { backlog_max: self.records_in(lag), ..production.clone() };
        flow.read_pace = load.pace;
        let (flows, smart) = ([flow], ctx.device.smart());
        let (measured, commits) = commits::during(&flows[0], || {
            mixed::run(&flows, ctx.placement, |running| {
                // The drain's length is unknown, so it is taken for that of the build-up.
                let builds_s =
                    production.rate.map_or(0.0, |rate| self.records_in(load.backlog) as f64 / rate);
                let expected_s = load.warm_up_s + ctx.seconds.as_secs_f64() + 2.0 * builds_s;
                let mut recorder = Recorder::new(ctx, server, &flows[0], running.start, expected_s);
                if load.is_step {
                    recorder.read_seldom();
                }
                let outcome = self.phases(ctx, &flows[0], running, &mut recorder);
                Ok(recorder.finish(outcome))
            })
        });
        let mut measured = measured?;
        measured
            .flags
            .extend(commits.err().map(|why| format!("offsets were not committed: {why}")));
        if let Some(timeline) = &mut measured.timeline {
            let both = |(name, after)| Some((String::clone(&name), [*smart.get(&name)?, after]));
            timeline.smart_by_drive = ctx.device.smart().into_iter().filter_map(both).collect();
            timeline.smart = timeline.smart_by_drive.values().copied().reduce(|one, other| {
                [0, 1].map(|at| (one[at].0.max(other[at].0), one[at].1 + other[at].1))
            });
        }
        Ok(measured)
    }

    /// Measures what the drives write to new blocks with as many bytes in flight as the load may
    /// have. That is done last, because a drive may have become slower during the run.
    pub fn drives_alone(&self, ctx: &TrialContext<'_>, measured: &RawMetrics) -> Option<f64> {
        let intervals = &measured.timeline.as_ref().filter(|_| !self.load.is_step)?.intervals;
        let lag = intervals.iter().map(|it| it.behind + it.backlog).max().unwrap_or(0) as f64;
        let is_limited = self.production.rate.is_none_or(|rate| lag > rate * PROBE_LAG_S);
        let written = measured.accepted.disk.map_or(0, |it| it.written_bytes).max(measured.bytes);
        let left = ctx.bytes_max.saturating_sub(written);
        (is_limited && self.server.is_child() && left >= PROBE_BYTES / 8 && !sys::stopped())
            .then(|| ctx.device.syncfs().ok())??;
        let request_bytes = measured.bytes / measured.requests.max(1);
        let seconds = PROBE_TIME.min(ctx.seconds / 10);
        // Each directory needs a job, even if there are fewer shards.
        let count = ctx.placement.shards.len().max(ctx.device.dirs.len());
        let shards = ctx.placement.shards.iter().copied().cycle().take(count).collect();
        let placement = &Placement { shards, ..Placement::default() };
        let free = free_bytes(&ctx.device.dirs).min(left);
        let bytes_max = (PROBE_BYTES * count as u64).min(free / 8);
        let mut jobs = TrialContext { seconds, bytes_max, placement, ..*ctx }.jobs(None);
        let Production { producers, window, .. } = self.production;
        let each = (request_bytes as usize).saturating_mul(producers * self.topics.len() * window);
        let each = each.clamp(4096, 16 << 20);
        let (bytes, depth) = (each.min(1 << 20), each.div_ceil(1 << 20));
        let shape = WriteShape { bytes, depth, blocks: BlockState::New("probe") };
        let MachineUsage { disk, wall, .. } = dsync(&mut jobs, shape).ok()?.accepted;
        Some(disk?.written_bytes as f64 / wall.as_secs_f64())
    }

    /// A backlog counts only values, as in the OpenMessaging Benchmark.
    fn records_in(&self, bytes: u64) -> u64 {
        let values = &self.production.values;
        bytes / (values.iter().map(Vec::len).sum::<usize>() / values.len()) as u64
    }

    fn phases(
        &self,
        ctx: &TrialContext<'_>,
        flow: &Flow,
        running: &mut RunningLoad<'_>,
        recorder: &mut Recorder<'_>,
    ) -> io::Result<()> {
        let load = &self.load;
        flow.set_reading(true);
        recorder.run(running, RunPhase::WarmUp, load.warm_up_s, || false)?;
        if load.backlog > 0 {
            let size = self.records_in(load.backlog);
            flow.set_reading(false);
            recorder.run(running, RunPhase::BacklogBuilds, f64::MAX, || flow.backlog() >= size)?;
            if load.is_cold && self.server.is_child() && !sys::stopped() {
                std::thread::scope(|scope| {
                    let eviction =
                        scope.spawn(|| ctx.device.syncfs().and(ctx.device.evict_pages()));
                    recorder
                        .run(running, RunPhase::Eviction, f64::MAX, || eviction.is_finished())?;
                    crate::load::threads::join(eviction)
                })?;
            }
            let least =
                DRAINED_RECORDS.min(size / 10).max(((1.0 - load.drain_ratio) * size as f64) as u64);
            let most = (flow.backlog() as f64 * BACKLOG_GROWTH_MAX) as u64 + DRAINED_RECORDS;
            flow.set_reading(true);
            let has_ended = || !(least + 1..most).contains(&flow.backlog());
            recorder.run(running, RunPhase::BacklogDrains, f64::MAX, has_ended)?;
            if flow.backlog() >= most {
                recorder.end_early(BACKLOG_GREW);
            }
        }
        recorder.run(running, RunPhase::Tailing, ctx.seconds.as_secs_f64(), || false)?;
        recorder.add_last(&running.finish()?);
        running.wait(Instant::now() + AFTERMATH, || load.subscriptions == 0).map(drop)
    }
}
