//! Runs fetch trials on a backlog, hot (from the page cache) or cold (from the disk).

use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::appends::extents_of_first;
use super::cold::Heat;
use super::logs::OldLog;
use super::subject::{Place, Subject};
use crate::ceiling::Bench;
use crate::figures::row::Measured;
use crate::load::fetch::{self, Cursor, Log};
use crate::load::produce::Load;
use crate::load::threads::{Share, in_parallel};
use crate::load::{Shape, replies};

/// A cold trial ends when its log was read once. This limit only stops one that hangs.
pub const COLD_SECONDS_MAX: Duration = Duration::from_secs(60);

pub struct Reads {
    pub subject: Rc<Subject>,
    pub old: Rc<OldLog>,
    /// True if the log is evicted from the page cache before each trial.
    pub is_cold: bool,
    pub readers: usize,
    /// Requests in flight on each connection, if each reply has one batch. `None` for replies of
    /// 1 MiB, one at a time.
    pub window: Option<usize>,
}

impl Reads {
    /// The partition and the offsets of one of `readers`, which are assigned round-robin. Cold
    /// records can be read only once, so each reader gets its own range. Hot ones are read
    /// repeatedly by all.
    fn part(&self, reader: usize, readers: usize) -> (&Place, Range<i64>) {
        let partitions = self.old.ranges.len();
        let partition = reader % partitions;
        let (place, range) = (&self.old.topic.places[partition], &self.old.ranges[partition]);
        if !self.is_cold {
            return (place, range.clone());
        }
        let parts = (readers - partition).div_ceil(partitions) as i64;
        let len = ((range.end - range.start) / parts).max(1);
        let start = (range.start + len * (reader / partitions) as i64).min(range.end - 1);
        (place, start..(start + len).min(range.end))
    }

    /// Fetches with replies of 1 MiB.
    fn fetch(&self, bench: &Bench<'_>) -> io::Result<Load> {
        let (readers, records_per_byte) =
            (self.readers.max(self.old.ranges.len()), self.old.records_per_byte);
        let thread = |(share, cpu): (Share, usize)| {
            let parts: Vec<_> = share.of(readers).map(|one| self.part(one, readers)).collect();
            let records: i64 = parts.iter().map(|(_, range)| range.end - range.start).sum();
            let bytes = (records as f64 / records_per_byte) as u64;
            let plan = fetch::Plan {
                to: parts.iter().map(|(place, _)| place.addr).collect(),
                seconds: if self.is_cold { COLD_SECONDS_MAX } else { bench.seconds },
                bytes_max: if self.is_cold { bytes } else { u64::MAX },
                records_per_byte,
                cpu: Some(cpu),
            };
            let cursor = |(place, range): (&Place, _)| Cursor::over(place.log.clone(), range);
            (plan, parts.into_iter().map(cursor).collect::<Vec<_>>())
        };
        let mut threads: Vec<_> =
            Share::each(&bench.placement.clients, readers).map(thread).collect();
        let device = bench.device;
        in_parallel(&mut threads, |(plan, cursors)| fetch::run(plan, cursors, device))
            .map(Load::sum)
    }

    /// Connects a client that fetches one batch at a time.
    fn connect(&self, bench: &Bench<'_>, window: usize) -> io::Result<replies::Client> {
        let (old, cpu) = (&self.old, bench.client_cpu);
        let Log::Ringlog(handle) = old.place().log else {
            let why = "only ringlog is asked for single batches";
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        };
        let shape = Shape { connections: self.readers, window };
        let (to, range, batch) = (old.place().addr, old.ranges[0].clone(), old.batch);
        replies::Client::connect(replies::Plan { to, handle, range, batch, shape, cpu })
    }

    pub fn turn(&self, bench: &Bench<'_>) -> io::Result<Measured> {
        let Reads { subject, old, .. } = self;
        let heat = match (subject.is_child(), self.is_cold) {
            (true, cold) => Some(Heat::apply(cold, &old.files()?)?),
            (false, false) => None,
            (false, true) => {
                let why = "cold reads need a server that this run starts itself";
                return Err(io::Error::new(io::ErrorKind::Unsupported, why));
            }
        };
        let mut client = self.window.map(|window| self.connect(bench, window)).transpose()?;
        let counts = subject.counts()?;
        let cpu = subject.cpu_seconds()?;
        let load = match &mut client {
            None => self.fetch(bench),
            Some(client) => client.turn(bench.device, bench.seconds),
        }?;
        let served = load.bytes;
        let mut measured = super::from_load(load);
        measured.charge(cpu, subject.cpu_seconds()?);
        measured.calls = subject.counts()?.zip(counts).map(|(now, then)| now.calls_since(&then));
        measured.engine = subject.greeting.engine.clone();
        measured.extents = old.topic.folder.as_deref().and_then(extents_of_first);
        Ok(match heat {
            Some(heat) => heat.vouch(measured, served),
            None => {
                measured.flags.push("cache state unknown: the server was running already".into());
                measured
            }
        })
    }
}
