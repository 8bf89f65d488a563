//! Runs fetch trials on a backlog, hot (from the page cache) or cold (from the disk).

use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::backlog::Backlog;
use super::first_record::{self, SEEKS};
use super::page_cache::CacheSetup;
use super::produce::extents_of_first;
use crate::ceiling::TrialContext;
use crate::load::Concurrency;
use crate::load::batch_fetch::{BatchFetchClient, BatchFetchPlan};
use crate::load::fetch::{self, FetchCursor, FetchPlan, PartitionRef};
use crate::load::result::LoadResult;
use crate::load::threads::{ThreadShare, in_parallel};
use crate::load::wire::RESPONSE_LEN_MAX;
use crate::metrics::row::RawMetrics;
use crate::server::instance::{PartitionAddr, ServerUnderTest};

/// A cold trial ends when its log was read once. This limit only stops one that hangs.
pub const COLD_SECONDS_MAX: Duration = Duration::from_secs(60);

pub struct FetchDriver {
    pub server: Rc<ServerUnderTest>,
    pub backlog: Rc<Backlog>,
    /// True if the log is evicted from the page cache before each trial.
    pub is_cold: bool,
    pub readers: usize,
    /// Requests in flight on each connection, if each reply has one batch. `None` for replies of
    /// 1 MiB, one at a time.
    pub window: Option<usize>,
    /// True if a trial has only single fetches, at evenly spaced offsets.
    pub seeks: bool,
    /// True if a cold trial ends with its time, and not only with the log.
    pub is_timed: bool,
}

impl FetchDriver {
    /// The partition and the offsets of one of `readers`, which are assigned round-robin. Cold
    /// records can be read only once, so each reader gets its own range. Hot ones are read
    /// repeatedly by all.
    fn part(&self, reader: usize, readers: usize) -> (&PartitionAddr, Range<i64>) {
        let partitions = self.backlog.ranges.len();
        let partition = reader % partitions;
        let (location, range) =
            (&self.backlog.topic.locations[partition], &self.backlog.ranges[partition]);
        if !self.is_cold {
            return (location, range.clone());
        }
        let parts = (readers - partition).div_ceil(partitions) as i64;
        let len = ((range.end - range.start) / parts).max(1);
        let start = (range.start + len * (reader / partitions) as i64).min(range.end - 1);
        (location, start..(start + len).min(range.end))
    }

    /// Fetches with replies of 1 MiB.
    fn fetch(&self, ctx: &TrialContext<'_>) -> io::Result<LoadResult> {
        let (readers, records_per_byte) =
            (self.readers.max(self.backlog.ranges.len()), self.backlog.records_per_byte);
        let thread = |(share, cpu): (ThreadShare, usize)| {
            let parts: Vec<_> = share.of(readers).map(|one| self.part(one, readers)).collect();
            let records: i64 = parts.iter().map(|(_, range)| range.end - range.start).sum();
            let bytes = (records as f64 / records_per_byte) as u64;
            let plan = FetchPlan {
                to: parts.iter().map(|(location, _)| location.addr).collect(),
                seconds: if self.is_cold && !self.is_timed {
                    COLD_SECONDS_MAX
                } else {
                    ctx.seconds
                },
                bytes_max: if self.is_cold { bytes } else { u64::MAX },
                records_per_byte,
                cpu: Some(cpu),
            };
            let cursor = |(location, range): (&PartitionAddr, _)| {
                FetchCursor::over(location.log.clone(), range)
            };
            (plan, parts.into_iter().map(cursor).collect::<Vec<_>>())
        };
        let mut threads: Vec<_> =
            ThreadShare::each(&ctx.placement.clients, readers).map(thread).collect();
        let device = ctx.device;
        in_parallel(&mut threads, |(plan, cursors)| fetch::run(plan, cursors, device))
            .map(LoadResult::sum)
    }

    fn seek(&self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let (range, records_per_byte) = (&self.backlog.ranges[0], self.backlog.records_per_byte);
        // Two replies must not overlap, or the second one would not be cold.
        let apart_min = (RESPONSE_LEN_MAX as f64 * records_per_byte) as usize;
        let apart = (range.end - range.start) as usize / SEEKS as usize;
        let offsets: Vec<i64> = range.clone().step_by(apart.max(apart_min)).collect();
        first_record::seek(ctx, self.backlog.location(), &offsets)
    }

    /// Connects a client that fetches one batch at a time.
    fn connect(&self, ctx: &TrialContext<'_>, window: usize) -> io::Result<BatchFetchClient> {
        let (backlog, cpu) = (&self.backlog, ctx.client_cpu);
        let PartitionRef::Ringlog(handle) = backlog.location().log else {
            let why = "only ringlog is asked for single batches";
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        };
        let shape = Concurrency { connections: self.readers, window };
        let (to, range) = (backlog.location().addr, backlog.ranges[0].clone());
        let (records_each, bytes_each) = (backlog.records_each, backlog.bytes_each);
        BatchFetchClient::connect(BatchFetchPlan {
            to,
            handle,
            range,
            records_each,
            bytes_each,
            shape,
            cpu,
        })
    }

    pub fn run_trial(&self, ctx: &TrialContext<'_>) -> io::Result<RawMetrics> {
        let Self { server, backlog, .. } = self;
        let cache = CacheSetup::of_log(server, self.is_cold, || backlog.files())?;
        let mut client = self.window.map(|window| self.connect(ctx, window)).transpose()?;
        let counts = server.counts()?;
        let cpu = server.cpu_time()?;
        let mut measured = match &mut client {
            None if self.seeks => self.seek(ctx)?,
            None => self.fetch(ctx)?.into_metrics(),
            Some(client) => client.run_trial(ctx.device, ctx.seconds)?.into_metrics(),
        };
        let served = measured.bytes;
        measured.charge(cpu, server.cpu_time()?);
        measured.calls = server.counts()?.zip(counts).map(|(now, then)| now.calls_since(&then));
        measured.engine = server.identity.engine.clone();
        measured.extents = backlog.topic.dir(0).as_deref().and_then(extents_of_first);
        Ok(match cache {
            Some(cache) => cache.annotate(measured, served),
            None => {
                measured.flags.push("cache state unknown: the server was running already".into());
                measured
            }
        })
    }
}
