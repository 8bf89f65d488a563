//! Runs end-to-end trials with a tailing consumer: alone, with a background load, or catching up
//! from a lag.

use std::io;
use std::rc::Rc;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::backlog::Backlog;
use super::fetch::COLD_SECONDS_MAX;
use super::neighbour::Neighbour;
use super::page_cache::CacheSetup;
use crate::ceiling::TrialContext;
use crate::load::batches::BatchSet;
use crate::load::fetch::FetchCursor;
use crate::load::frames::ProduceEndpoint;
use crate::load::tail::{self, BackgroundPlan, TailPlan, TailResult};
use crate::metrics::row::RawMetrics;
use crate::server::instance::{BenchTopic, PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackgroundLoad {
    #[default]
    Nothing,
    /// Another consumer reads the whole old log, cold
    ColdReader,
    /// Another producer sends batches of 64 KiB as fast as the server takes them
    Flood,
    /// Another producer sends small batches to 10,000 partitions, round-robin
    Partitions,
    /// Another producer sends batches of 64 KiB to a topic that the server compacts
    Compaction,
}

impl BackgroundLoad {
    pub fn words(self) -> &'static str {
        match self {
            Self::Nothing => "nothing beside",
            Self::ColdReader => "a cold reader beside",
            Self::Flood => "a flood beside",
            Self::Partitions => "appends to many partitions beside",
            Self::Compaction => "a compaction beside",
        }
    }
}

pub struct EndToEndDriver {
    server: Rc<ServerUnderTest>,
    endpoint: ProduceEndpoint,
    location: PartitionAddr,
    /// The log that the cold reader reads, or whose newest records the consumer has missed.
    backlog: Option<Rc<Backlog>>,
    producer: Option<Neighbour>,
    plan: EndToEndPlan,
}

#[derive(Copy, Clone, Debug)]
pub struct EndToEndPlan {
    pub per_second: f64,
    pub beside: BackgroundLoad,
    /// The background load's limit in bytes per second, if it has one.
    pub pace: Option<u64>,
    /// The consumer's initial lag in bytes.
    pub behind: Option<u64>,
    /// True if those bytes must not be cached.
    pub cold: bool,
}

impl EndToEndDriver {
    pub fn open(
        server: Rc<ServerUnderTest>,
        target: &ServerSpec,
        live: &BatchSet,
        backlog: Option<Rc<Backlog>>,
        crowd: Option<Rc<BenchTopic>>,
        plan: EndToEndPlan,
    ) -> io::Result<Self> {
        let producer = match plan.beside {
            BackgroundLoad::Flood => Some(Neighbour::flood(&server, target)?),
            BackgroundLoad::Compaction => Some(Neighbour::compacted(&server, target)?),
            _ => crowd.map(Neighbour::of_crowd),
        };
        let (endpoint, location) = match (plan.behind, &backlog) {
            // The consumer must find the live records after those it missed, in the same partition.
            (Some(_), Some(backlog)) => {
                let frames = backlog.location().frames(live);
                (
                    ProduceEndpoint { addr: backlog.location().addr, frames },
                    backlog.location().clone(),
                )
            }
            _ => {
                let topic = server.topic(target, "live", 1, live, &[])?;
                (topic.endpoints[0].clone(), topic.locations[0].clone())
            }
        };
        Ok(Self { server, endpoint, location, backlog, producer, plan })
    }

    pub fn run_trial(&mut self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let EndToEndPlan { per_second, beside, pace, behind, cold } = self.plan;
        let reads_backlog = beside == BackgroundLoad::ColdReader;
        let first = self.server.ends(&self.location)?.end;
        let (mut from, mut cache) = (first, None);
        match &self.backlog {
            Some(backlog) if self.server.is_child() => {
                cache = match behind {
                    Some(bytes) => Some(CacheSetup::apply(cold, &backlog.newest(bytes)?)?),
                    None => Some(CacheSetup::apply(true, &backlog.files()?)?),
                };
            }
            Some(_) if cold || reads_backlog => {
                let why = "cold reads need a server that this run starts itself";
                return Err(io::Error::new(io::ErrorKind::Unsupported, why));
            }
            _ => {}
        }
        if let Some((bytes, backlog)) = behind.zip(self.backlog.as_ref()) {
            let records = (bytes as f64 * backlog.records_per_byte) as i64;
            from = first.saturating_sub(records).max(backlog.ranges[0].start);
        }
        let plan = TailPlan {
            to: self.endpoint.addr,
            live: FetchCursor::over(self.location.log.clone(), from..i64::MAX),
            first,
            frames: &self.endpoint.frames,
            per_second,
            seconds: if reads_backlog { COLD_SECONDS_MAX } else { ctx.seconds },
            seconds_max: COLD_SECONDS_MAX,
            beside: match (&self.backlog, &self.producer) {
                // The trial ends just before the end of the log, where the reader would wrap around
                // to cached records.
                (Some(backlog), _) if reads_backlog => BackgroundPlan::Consumer(
                    backlog.location().addr,
                    FetchCursor::over(backlog.location().log.clone(), backlog.ranges[0].clone()),
                    (backlog.bytes as f64 * 0.99) as u64,
                ),
                (_, Some(producer)) => producer.load(),
                _ => BackgroundPlan::Nothing,
            },
            pace,
            cpu: ctx.client_cpu,
        };
        let cpu = self.server.cpu_seconds()?;
        let compacted = self.compacted()?;
        let tail = tail::run(plan, ctx.device)?;
        let compacted = self.compacted()? - compacted;
        if let Some(producer) = &mut self.producer {
            producer.note_acked(tail.beside_bytes);
        }
        let mut measured = self.measured(tail, cache);
        if beside == BackgroundLoad::Compaction {
            measured.flags.push(format!("{} MiB compacted", compacted >> 20));
        }
        measured.charge(cpu, self.server.cpu_seconds()?);
        measured.engine = self.server.identity.engine.clone();
        Ok(measured)
    }

    fn compacted(&self) -> io::Result<u64> {
        match self.plan.beside {
            BackgroundLoad::Compaction => self.server.counter("compaction_bytes_read"),
            _ => Ok(0),
        }
    }

    fn measured(&self, tail: TailResult, cache: Option<CacheSetup>) -> RawMetrics {
        let EndToEndPlan { beside, behind, .. } = self.plan;
        let read = tail.beside_bytes + behind.unwrap_or(0);
        let mut measured = tail.load.into_open_loop_metrics(&tail.lag.summary());
        measured.caught_up_s = tail.caught_up.map(|time| time.as_secs_f64());

        if behind.is_some() && tail.caught_up.is_none() {
            measured.invalid_reason = Some("the consumer did not catch up".into());
        }
        if beside != BackgroundLoad::Nothing {
            measured.flags.push(format!("{} MiB moved beside it", tail.beside_bytes >> 20));
        }
        match cache {
            Some(cache) => cache.annotate(measured, read),
            None => measured,
        }
    }
}
