//! `ringlog top`: shows the server's current rates, latencies and consumer lag, live or once.
//!
//! `sample` reads the server's counters, `metrics` subtracts two samples, `lag` reads the consumer
//! lag, `advice` looks for a saturated shard, `page` formats the result, and `screen` draws it.

mod advice;
mod lag;
mod metrics;
mod page;
mod sample;
mod screen;

use std::io::IsTerminal;
use std::thread;
use std::time::{Duration, Instant};

use clap::Args;
use ringlog_client::blocking::Client;

use self::lag::LagReader;
use self::metrics::IntervalMetrics;
use self::sample::Sample;
use super::Failure;
use super::connection::ServerArgs;
use super::output::print_line;
use crate::protocol::stats::PARTITIONS_MAX;

#[derive(Args, Clone, Debug)]
#[command(after_help = "\
Examples:
  ringlog top
  ringlog top --every 5 --partitions 30
  ringlog top --once | tail -12
  ringlog top --json | jq .total.records_in_per_second

All metrics cover the last interval. A percentile needs at least 10 samples
above it; otherwise it is `-` (null with --json). `lag` is consumer lag, as in
`ringlog groups`: the records after the groups' committed offsets. `pending`
records are on their way to the disk: `unwritten` ones have an offset but are
in neither the segment nor the journal yet, and `unflushed` ones are written but
not durable yet. `cold` bytes missed the page cache. Press q, Escape or Ctrl-C
to leave the live view.")]
pub struct TopArgs {
    /// Length of an interval, in whole seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=3600))]
    every: u64,
    /// Number of partitions to show, the busiest first.
    #[arg(long, value_name = "N", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u16).range(..=i64::from(PARTITIONS_MAX)))]
    partitions: u16,
    /// Print the metrics of one interval and exit. This is the default without a terminal.
    #[arg(long)]
    once: bool,
    /// Print the metrics of one interval as a JSON object, with all shards and stages.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

pub fn run(args: &TopArgs) -> Result<(), Failure> {
    if !args.once && !args.json && std::io::stdout().is_terminal() {
        let (asked, every) = (args.clone(), Duration::from_secs(args.every));
        return screen::show(every, move |publish| {
            let mut intervals = Sampler::begin(&asked)?;
            while publish(intervals.next()?) {}
            Ok(())
        });
    }
    let metrics = Sampler::begin(args)?.next()?;
    if args.json {
        print_line(&serde_json::to_string(&metrics)?)
    } else {
        let lines = page::lines(&metrics, page::Viewport::UNBOUNDED);
        print_line(&lines.iter().map(|line| line.text.as_str()).collect::<Vec<_>>().join("\n"))
    }
}

/// Samples the server periodically.
struct Sampler {
    client: Client,
    every: Duration,
    partitions: u16,
    last: Sample,
    lag: LagReader,
    next_at: Instant,
    /// The time that the sample `last` took.
    last_took: Duration,
}

impl Sampler {
    fn begin(args: &TopArgs) -> Result<Sampler, Failure> {
        let began = Instant::now();
        let client = args.server.connect()?;
        let last = Sample::take(&client, args.partitions)?;
        let every = Duration::from_secs(args.every);
        let next_at = Instant::now() + every;
        let (lag, last_took) = (LagReader::default(), began.elapsed());
        Ok(Sampler { client, every, partitions: args.partitions, last, lag, next_at, last_took })
    }

    /// Waits for the end of the interval and returns its metrics.
    fn next(&mut self) -> Result<IntervalMetrics, Failure> {
        thread::sleep(self.next_at.saturating_duration_since(Instant::now()));
        let began = Instant::now();
        self.next_at = began + self.every;
        let now = Sample::take(&self.client, self.partitions)?;
        let mut metrics = IntervalMetrics::between(&self.last, &now);
        let spare_cores = now.shards.first().map_or(0, |shard| shard.counter("spare_cores"));
        let took = std::mem::replace(&mut self.last_took, began.elapsed()).max(self.last_took);
        metrics.advice = advice::for_saturation(&metrics.shards, &metrics.partitions, spare_cores)
            .or_else(|| advice::for_slow_sample(took));
        metrics.partitions.truncate(self.partitions.into());
        self.last = now;
        Ok(IntervalMetrics { consumer_lag: self.lag.read(&self.client), ..metrics })
    }
}
