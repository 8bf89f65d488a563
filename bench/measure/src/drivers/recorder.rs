//! Cuts a long run into intervals and phases, and reads the machine at the end of each.
//!
//! It never asks the server, so it keeps its pace while the server hangs.

use std::io;
use std::time::{Duration, Instant};

use crate::ceiling::TrialContext;
use crate::load::mixed::RunningLoad;
use crate::load::mixed::plan::Flow;
use crate::machine::device::free_bytes;
use crate::machine::meter::{MachineSnapshot, MachineUsage, process_io, resident_bytes};
use crate::machine::neighbours::Neighbours;
use crate::machine::schedstat::{ServerTime, ThreadTime};
use crate::machine::stalls::StallDetector;
use crate::metrics::row::{OpenLoopMetrics, RawMetrics};
use crate::metrics::series::LatencySeries;
use crate::metrics::timeline::{
    IntervalHistograms, LatencySpread, MixedTally, Period, RunPhase, Timeline,
};
use crate::server::instance::ServerUnderTest;
use crate::sys;

/// The lengths that an interval may have, in seconds. Each divides a window.
const INTERVALS_S: [f64; 6] = [0.1, 0.5, 1.0, 2.0, 5.0, 10.0];
const WINDOW_S: f64 = 10.0;
/// The run ends when less than this share is left of the space that was free at its start.
const FREE_SHARE_MIN: f64 = 0.1;

/// The counters of the machine at one moment.
#[derive(Clone)]
struct Reading {
    machine: MachineSnapshot,
    server_cpu: Option<f64>,
    server_read: Option<u64>,
    server_written: Option<u64>,
    shards: Vec<ThreadTime>,
    writers: Neighbours,
    readers: Neighbours,
    free_bytes: u64,
}

/// A period that has not ended yet.
struct OpenPeriod {
    begin: Reading,
    tally: MixedTally,
}

pub(super) struct Recorder<'a> {
    ctx: &'a TrialContext<'a>,
    server: &'a ServerUnderTest,
    flow: &'a Flow,
    start: Instant,
    interval: Duration,
    keeps_histograms: bool,
    /// The reading at the start, and at the end of the latest interval.
    first: Reading,
    last: Reading,
    /// The machine at the last ack, which may come after the last interval.
    ended: Option<MachineSnapshot>,
    /// The growth of the queue in the latest phase.
    growth: Option<u64>,
    window: Option<OpenPeriod>,
    /// The tallies of the warm-up, and of all that follows it.
    warm_up: MixedTally,
    whole: MixedTally,
    series: LatencySeries,
    stalls: StallDetector,
    timeline: Timeline,
}

impl Reading {
    fn take(ctx: &TrialContext<'_>, server: &ServerUnderTest) -> Self {
        // A server whose process cannot be seen would count as another program.
        let (writers, readers) = server.pid().map(|it| Neighbours::read(&[it])).unwrap_or_default();
        let own = |name| process_io(&server.pid()?.to_string(), name);
        let ServerTime { process: server_cpu, shards } = server.cpu_time().unwrap_or_default();
        Self {
            machine: MachineSnapshot::take(ctx.device),
            server_cpu,
            server_read: own("read_bytes"),
            server_written: own("write_bytes"),
            shards,
            writers,
            readers,
            free_bytes: if server.is_local() { free_bytes(&ctx.device.dirs) } else { 0 },
        }
    }
}

impl<'a> Recorder<'a> {
    pub fn new(
        ctx: &'a TrialContext<'a>,
        server: &'a ServerUnderTest,
        flow: &'a Flow,
        start: Instant,
        expected_s: f64,
    ) -> Self {
        // A run has at least ten intervals, and at most about 600 unless it takes hours.
        let wanted = (expected_s / 10.0).min(1.0).max(expected_s / 500.0);
        let interval = INTERVALS_S.into_iter().rfind(|seconds| *seconds <= wanted);
        let first = Reading::take(ctx, server);
        let watched = [ctx.server_cpu, ctx.client_cpu].into_iter().flatten();
        Self {
            ctx,
            server,
            flow,
            start,
            interval: Duration::from_secs_f64(interval.unwrap_or(INTERVALS_S[0])),
            keeps_histograms: true,
            last: first.clone(),
            first,
            ended: None,
            growth: None,
            window: None,
            warm_up: MixedTally::default(),
            whole: MixedTally::default(),
            series: LatencySeries::over(Duration::from_secs_f64(expected_s.min(1e7))),
            stalls: StallDetector::over(&watched.collect::<Vec<_>>(), ctx.server_cpu),
            timeline: Timeline::default(),
        }
    }

    /// Makes the intervals last at least a second, because more readings would show in a p99.
    pub fn read_seldom(&mut self) {
        self.interval = self.interval.max(Duration::from_secs(1));
        self.keeps_histograms = false;
    }

    pub fn end_early(&mut self, why: &str) {
        self.timeline.ended_early.get_or_insert_with(|| why.into());
    }

    /// Records a phase that lasts for `seconds`, or until `is_done`.
    pub fn run(
        &mut self,
        load: &mut RunningLoad<'_>,
        phase: RunPhase,
        seconds: f64,
        is_done: impl Fn() -> bool,
    ) -> io::Result<()> {
        let mut own = OpenPeriod { begin: self.last.clone(), tally: MixedTally::default() };
        let (mut until, mut outcome) = (own.begin.machine.at, Ok(seconds <= 0.0));
        let end = until + Duration::from_secs_f64(seconds.min(1e9));
        // This also wakes the consumers, if they were resumed for this phase.
        let mut tally = load.take()?;
        while outcome.as_ref().is_ok_and(|is_done| !is_done) && !self.has_ended() {
            // The last interval of a phase takes the rest, so that none is very short.
            until = Some(until + self.interval)
                .filter(|it| *it + self.interval / 2 < end)
                .unwrap_or(end);
            let is_over = || sys::stopped() || self.flow.acked_bytes() >= self.ctx.bytes_max;
            outcome = load.wait(until, || is_done() || is_over()).and_then(|is_early| {
                tally.add(&load.take()?);
                Ok(!is_over() && (is_early || until == end))
            });
            own.tally.add(&tally);
            self.close_interval(phase, std::mem::take(&mut tally));
        }
        self.whole.add(&tally);
        self.growth = load.queue_growth(own.begin.machine.at);
        if self.last.machine.at > own.begin.machine.at {
            self.timeline.phases.push(self.period(phase, &own));
        }
        outcome.map(drop)
    }

    fn has_ended(&mut self) -> bool {
        if sys::is_halted() || self.flow.acked_bytes() >= self.ctx.bytes_max {
            self.end_early("the run reached --max-write");
        } else if sys::is_interrupted() {
            self.end_early("a signal stopped the run");
        } else if (self.last.free_bytes as f64) < self.first.free_bytes as f64 * FREE_SHARE_MIN {
            self.end_early("the disk is nearly full");
        }
        self.timeline.ended_early.is_some()
    }

    fn close_interval(&mut self, phase: RunPhase, tally: MixedTally) {
        let begin = std::mem::replace(&mut self.last, Reading::take(self.ctx, self.server));
        let interval = OpenPeriod { begin, tally };
        self.timeline.intervals.push(self.period(phase, &interval));
        self.series.slice_at(interval.begin.machine.at).merge(&interval.tally.publish);
        let seconds = |at: Instant| at.saturating_duration_since(self.start).as_secs_f64();
        let stalls = self.stalls.take().into_iter().map(|(from, to)| (seconds(from), seconds(to)));
        // The longest stall of each interval is enough to explain it.
        self.timeline.stalls.extend(stalls.max_by(|a, b| (a.1 - a.0).total_cmp(&(b.1 - b.0))));
        if phase == RunPhase::WarmUp {
            return self.warm_up.add(&interval.tally);
        }
        if self.keeps_histograms {
            let MixedTally { publish, end_to_end, .. } = &interval.tally;
            self.timeline.histograms.push(IntervalHistograms {
                interval: self.timeline.intervals.len() - 1,
                publish: publish.clone().into(),
                end_to_end: end_to_end.clone().into(),
            });
        }
        self.whole.add(&interval.tally);
        let mut window = self
            .window
            .take()
            .unwrap_or_else(|| OpenPeriod { begin: interval.begin, tally: MixedTally::default() });
        window.tally.add(&interval.tally);
        let length = self.last.machine.at - window.begin.machine.at + self.interval / 2;
        if length.as_secs_f64() >= WINDOW_S {
            self.close_window(&window);
        } else {
            self.window = Some(window);
        }
    }

    /// Ends a window with the latest interval. The queues may have drained since then.
    fn close_window(&mut self, window: &OpenPeriod) {
        let Some(&Period { phase, behind, backlog, .. }) = self.timeline.intervals.last() else {
            return;
        };
        let split = Some(window.tally.split.spreads());
        self.timeline.windows.push(Period { behind, backlog, split, ..self.period(phase, window) });
    }

    /// The metrics from the start of a period to the latest reading.
    fn period(&self, phase: RunPhase, OpenPeriod { begin, tally }: &OpenPeriod) -> Period {
        let (end, usage) = (&self.last, MachineUsage::between(&begin.machine, &self.last.machine));
        let (seconds, cpu) = (usage.wall.as_secs_f64().max(1e-9), usage.cpu.unwrap_or_default());
        let disk = usage.disk.filter(|_| self.server.is_local()).unwrap_or_default();
        let (others_written, other_writer) = end.writers.since(&begin.writers, self.ctx.device);
        let (others_read, other_reader) = end.readers.since(&begin.readers, self.ctx.device);
        let grown = |of: fn(&Reading) -> Option<u64>| Some(of(end)?.saturating_sub(of(begin)?));
        let server_read = grown(|it| it.server_read);
        // The others may have used another drive. The server's counter charges a whole folio for
        // a small write.
        let own_written = grown(|it| it.server_written).unwrap_or(0).min(tally.acked.bytes * 5 / 2);
        let shards = end.shards.iter().zip(&begin.shards);
        Period {
            phase,
            from_s: (begin.machine.at - self.start).as_secs_f64(),
            seconds,
            acked: tally.acked,
            read: tally.read,
            behind: self.flow.behind(end.machine.at - self.start),
            backlog: self.flow.backlog(),
            publish: LatencySpread::of(&tally.publish),
            end_to_end: LatencySpread::of(&tally.end_to_end),
            delay: LatencySpread::of(&tally.delay),
            split: None,
            has_deleted: tally.has_deleted,
            device_written: disk.written_bytes,
            device_read: disk.read_bytes,
            device_flushes: disk.flushes,
            device_busy: disk.busy_ms as f64 / 1e3 / seconds,
            device_write_ms: disk.write_ms as f64 / disk.writes.max(1) as f64,
            server_read,
            others_written: others_written.min(disk.written_bytes.saturating_sub(own_written)),
            other_writer,
            others_read: others_read.min(disk.read_bytes.saturating_sub(server_read.unwrap_or(0))),
            other_reader,
            server_cores: end.server_cpu.zip(begin.server_cpu).map(|(a, b)| (a - b) / seconds),
            load_cores: tally.load_cpu.as_secs_f64() / seconds,
            busiest_load_thread: tally.busiest.ran / seconds,
            load_waited: tally.busiest.waited / seconds,
            shards: shards.map(|(now, then)| now.since(*then, seconds)).collect(),
            machine_busy: cpu.busy / (cpu.busy + cpu.idle).max(1e-9),
            steal: cpu.steal_percent() / 100.0,
            server_memory: self.server.pid().and_then(resident_bytes),
            load_memory: resident_bytes(std::process::id()),
            space: self.first.free_bytes.saturating_sub(end.free_bytes),
        }
    }

    /// Adds the records that were in flight when the time was up. They may be the slowest.
    pub fn add_last(&mut self, tally: &MixedTally) {
        self.whole.add(tally);
        self.ended = Some(MachineSnapshot::take(self.ctx.device));
    }

    /// The row counts the records of the whole run, and the latencies after the warm-up.
    pub fn finish(mut self, outcome: io::Result<()>) -> RawMetrics {
        if let Some(window) = self.window.take() {
            self.close_window(&window);
        }
        let Self { flow, mut whole, warm_up, mut timeline, first, last, ended, growth, .. } = self;
        timeline.failure = outcome.err().map(|error| error.to_string());
        timeline.checked =
            (timeline.failure.is_none() && !sys::is_interrupted()).then(|| flow.acked());
        let open = flow.production.rate.map(|offered| OpenLoopMetrics {
            offered,
            behind: timeline.intervals.last().map_or(0, |last| last.behind),
            growth,
            lag: whole.delay.summary(),
            warm_up: warm_up.publish.summary(),
        });
        let latencies = std::mem::take(&mut whole.publish);
        (timeline.end_to_end, timeline.delay) = (whole.end_to_end.clone(), whole.delay.clone());
        timeline.split = whole.split.clone();
        whole.add(&warm_up);
        RawMetrics {
            bytes: whole.acked.bytes,
            records: whole.acked.records,
            requests: whole.acked.requests,
            requests_by_shard: flow.requests_by_address(),
            latencies,
            series: Some(self.series),
            began: Some(first.machine),
            accepted: MachineUsage::between(&first.machine, &ended.unwrap_or(last.machine)),
            client_cpu: whole.load_cpu.as_secs_f64(),
            busiest_client: whole.busiest.runnable(),
            flags: vec![if open.is_some() { "open loop" } else { crate::load::CLOSED_LOOP }.into()],
            open,
            invalid_reason: timeline.failure.clone(),
            timeline: Some(timeline),
            ..RawMetrics::default()
        }
    }
}
