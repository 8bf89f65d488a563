//! Runs a short trial of the mixed load: a live consumer alone or beside a background load, or
//! consumers that catch up.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use super::backlog::Backlog;
use super::fetch::COLD_SECONDS_MAX;
use super::page_cache::CacheSetup;
use crate::ceiling::TrialContext;
use crate::load::mixed;
use crate::load::mixed::plan::{Flow, FlowPartition, Production, Reading};
use crate::load::result::{LoadResult, LoadTally};
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics};
use crate::metrics::series::LatencySeries;
use crate::server::instance::{PartitionAddr, ServerUnderTest};
use crate::sys;

/// The first records wait for the server's lazy setup, so they are not measured.
const WARM_UP: Duration = Duration::from_millis(30);
/// Consumers have caught up when they lack no more records than are due in this many seconds.
const CAUGHT_UP_S: f64 = 0.01;
/// A server is calm with so few checkpoint flushes between two polls. One with other users may
/// never be, so the wait has a limit.
const CALM_FLUSHES_MAX: u64 = 2;
const CALM_POLL_INTERVAL: Duration = Duration::from_millis(250);
const CALM_POLLS_MAX: u32 = 80;

/// The topic and the clients of a flow.
#[derive(Clone, Default)]
pub struct FlowPlan {
    pub partitions: Vec<PartitionAddr>,
    /// The default has no producer.
    pub production: Production,
    pub consumers: usize,
    /// The consumers begin this many records before the end, over all partitions.
    pub behind: i64,
    /// They have read all once only this many are left.
    pub ends_behind: i64,
    /// The consumers' limit in bytes per second, over all of them.
    pub read_pace: Option<u64>,
    pub reading: Reading,
}

impl FlowPlan {
    pub fn flow(&self, server: &ServerUnderTest) -> io::Result<Flow> {
        let behind = (self.consumers > 0).then(|| self.behind / self.partitions.len() as i64);
        let mut topic = server.flow_topic(&self.partitions, behind)?;
        for FlowPartition { old, .. } in &mut topic.partitions {
            old.end = old.start.max(old.end - self.ends_behind / self.partitions.len() as i64);
        }
        Ok(Flow {
            production: self.production.clone(),
            read_pace: self.read_pace,
            reading: self.reading,
            ..Flow::new(vec![topic], self.consumers.min(1), self.consumers)
        })
    }
}

/// Measures `live`. The trial lasts for its time and until the consumers have caught up. If the
/// background load is a reader, its [`Reading`] decides, but it gets at least one response.
pub fn follow(
    ctx: &TrialContext<'_>,
    mut live: Flow,
    beside: Option<Flow>,
) -> io::Result<RawMetrics> {
    live.sliced_over = Some(ctx.seconds);
    let flows: Vec<Flow> = [live].into_iter().chain(beside).collect();
    let (live, beside) = (&flows[0], flows.get(1));
    let (rate, is_behind) = (live.production.rate, live.backlog() > 0);
    let reader = beside.filter(|flow| flow.subscriptions > 0);
    let read_time =
        |it: &Flow| if it.reading == Reading::Whole { COLD_SECONDS_MAX } else { ctx.seconds };
    let lacks =
        |flow: &Flow, records| flow.reading == Reading::Repeated || flow.backlog() > records;
    let is_due = |Flow { production, .. }: &Flow| {
        production.rate.is_none_or(|it| it * ctx.seconds.as_secs_f64() >= production.batch as f64)
    };
    mixed::run(&flows, ctx.placement, |load| {
        live.set_reading(!is_behind);
        load.take()?;
        load.wait(load.start + WARM_UP, || false)?;
        let begin = MachineSnapshot::take(ctx.device);
        let warm_up_bytes = beside.map_or(0, Flow::bytes);
        let moved = || beside.map(|flow| flow.bytes() - warm_up_bytes);
        flows.iter().for_each(|flow| flow.set_reading(true));
        load.take()?;
        let lag_max =
            rate.map_or(0, |rate| (rate * CAUGHT_UP_S) as u64 + live.production.batch as u64);
        let has_caught_up = || !lacks(live, lag_max) || sys::stopped();
        let (mut caught_up_s, mut catching_up) = (None, None);
        if is_behind && load.wait(begin.at + read_time(live), has_caught_up)? && rate.is_some() {
            caught_up_s = Some(begin.at.elapsed().as_secs_f64());
            catching_up = Some(load.take()?);
        }
        let seconds = reader.map_or(ctx.seconds, read_time);
        let is_read = || reader.is_some_and(|flow| !lacks(flow, 0));
        load.wait(begin.at + seconds, || rate.is_none() || is_read() || sys::stopped())?;
        // The background has the lowest priority, so a busy machine may not have run it yet.
        let has_run = || !beside.is_some_and(is_due) || moved() > Some(0) || sys::stopped();
        let is_starved = !load.wait(begin.at + COLD_SECONDS_MAX, has_run)?;
        let (moved, end) = (moved(), MachineSnapshot::take(ctx.device));
        let (behind, growth) = (load.behind(), load.queue_growth(begin.at));
        let is_late = is_behind && caught_up_s.is_none() && !has_caught_up();
        let mut tally = if is_late { load.take()? } else { load.finish()? };
        // Records that waited for the consumers to catch up count, but their latencies do not.
        let latencies = tally.slices.take().unwrap_or_else(|| LatencySeries::over(ctx.seconds));
        catching_up.iter().for_each(|earlier| tally.add(earlier));
        let publish = rate.map(|_| std::mem::take(&mut tally.publish));
        let (read, client_cpu) = (tally.read, tally.load_cpu.as_secs_f64());
        let counts = LoadTally {
            requests: read.requests,
            records: read.records,
            bytes: read.bytes,
            latencies,
        };
        let result =
            LoadResult { begin, end, tally: counts, client_cpu, busiest: tally.busiest.runnable() };
        let mut measured = match rate {
            Some(offered) => {
                let (lag, warm_up) = (tally.delay.summary(), Default::default());
                result.into_open_loop_metrics(OpenLoopMetrics {
                    offered,
                    behind,
                    growth,
                    lag,
                    warm_up,
                })
            }
            None => result.into_metrics(),
        };
        if is_behind && live.reading == Reading::Whole {
            // The time to catch up does not depend on how punctually the live records left.
            measured.invalid_reason = is_late.then(|| "the consumer did not catch up".into());
        }
        measured.invalid_reason =
            is_starved.then(|| "the load beside it never ran".into()).or(measured.invalid_reason);
        measured.flags.extend(moved.map(|bytes| format!("{} MiB moved beside it", bytes >> 20)));
        Ok(RawMetrics { caught_up_s, publish, beside_bytes: moved, ..measured })
    })
}

/// Waits until a counter of flushes hardly grows. A journal spreads its checkpoints over many
/// seconds after the appends, so they would count against the next rows, even the baseline.
fn await_calm(mut flushes: impl FnMut() -> io::Result<u64>) -> io::Result<()> {
    let mut before = flushes()?;
    for _ in 0..CALM_POLLS_MAX {
        std::thread::sleep(CALM_POLL_INTERVAL);
        let now = flushes()?;
        if now <= before + CALM_FLUSHES_MAX || sys::stopped() {
            break;
        }
        before = now;
    }
    Ok(())
}

pub struct EndToEndDriver {
    pub server: Rc<ServerUnderTest>,
    pub live: FlowPlan,
    pub beside: Option<FlowPlan>,
    /// The log whose old records one of the two reads.
    pub backlog: Option<Rc<Backlog>>,
    /// True if those records must not be cached. With `None` the page cache stays as it is.
    pub is_cold: Option<bool>,
    pub is_compacted: bool,
    /// True if another row may have left the server with many logs to flush.
    pub awaits_checkpoints: bool,
}

impl EndToEndDriver {
    pub fn run_trial(&self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let server = &self.server;
        if self.awaits_checkpoints {
            await_calm(|| server.counter("journal_checkpoint_flushes"))?;
        }
        let (backlog, mut plans) =
            (self.backlog.as_ref(), (self.live.clone(), self.beside.clone()));
        let reader = plans.1.as_mut().unwrap_or(&mut plans.0);
        let may_choose =
            self.is_cold == Some(true) && reader.reading == Reading::Timed && !server.is_direct;
        let uncached = backlog.filter(|_| may_choose).map_or(Ok(None), |log| log.uncached())?;
        if let Some(lags) = &uncached {
            (reader.behind, reader.ends_behind) = (lags.end, lags.start);
        }
        let live = plans.0.flow(server)?;
        let beside = plans.1.map(|plan| plan.flow(server)).transpose()?;
        let records = live.backlog() + beside.as_ref().map_or(0, Flow::backlog);
        let old_bytes = backlog.map_or(0, |log| (records as f64 / log.records_per_byte) as u64);
        let cache = match backlog.zip(self.is_cold) {
            Some(_) if uncached.is_some() => Some(CacheSetup::found_cold()),
            Some((log, is_cold)) => CacheSetup::of_log(server, is_cold, || log.newest(old_bytes))?,
            None => None,
        };
        let compacted =
            || if self.is_compacted { server.counter("compaction_bytes_read") } else { Ok(0) };
        let (before, counts, cpu) = (compacted()?, server.counts()?, server.cpu_time()?);
        let mut measured = follow(ctx, live, beside)?;
        measured.charge(cpu, server.cpu_time()?);
        measured.calls = server.counts()?.zip(counts).map(|(now, then)| now.calls_since(&then));
        if self.is_compacted {
            measured.flags.push(format!("{} MiB compacted", (compacted()? - before) >> 20));
        }
        measured.engine = server.identity.engine.clone();
        if backlog.is_some() && !server.is_child() {
            measured.flags.push("cache state unknown: the server was running already".into());
        }
        // Live records of earlier trials are smaller than the old ones, so fewer bytes may be read.
        let served = old_bytes.min(measured.beside_bytes.unwrap_or(measured.bytes));
        Ok(match cache {
            Some(cache) => cache.annotate(measured, served),
            None => measured,
        })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_trial_begins_only_after_the_checkpoints_of_earlier_rows() {
        let mut counts = [0, 250, 251, 252].into_iter();
        super::await_calm(|| Ok(counts.next().unwrap())).unwrap();
        assert_eq!(counts.next(), Some(252));
    }
}
