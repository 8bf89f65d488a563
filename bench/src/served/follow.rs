//! Runs end-to-end trials with a tailing consumer: alone, with a background load, or catching up
//! from a lag.

use std::io;
use std::rc::Rc;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::appends::late;
use super::cold::Heat;
use super::logs::OldLog;
use super::neighbour::Neighbour;
use super::reads::COLD_SECONDS_MAX;
use super::subject::{Place, Subject, Target, Topic};
use crate::ceiling::Bench;
use crate::figures::row::Measured;
use crate::load::batches::Batches;
use crate::load::fetch::Cursor;
use crate::load::lane::Door;
use crate::load::tail;

/// The background load of an end-to-end trial.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Beside {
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

impl Beside {
    pub fn words(self) -> &'static str {
        match self {
            Beside::Nothing => "nothing beside",
            Beside::ColdReader => "a cold reader beside",
            Beside::Flood => "a flood beside",
            Beside::Partitions => "appends to many partitions beside",
            Beside::Compaction => "a compaction beside",
        }
    }
}

pub struct Follow {
    subject: Rc<Subject>,
    door: Door,
    place: Place,
    /// The log that the cold reader reads, or whose newest records the consumer has missed.
    old: Option<Rc<OldLog>>,
    producer: Option<Neighbour>,
    plan: Plan,
}

#[derive(Copy, Clone, Debug)]
pub struct Plan {
    pub per_second: f64,
    pub beside: Beside,
    /// The background load's limit in bytes per second, if it has one.
    pub pace: Option<u64>,
    /// The consumer's initial lag in bytes.
    pub behind: Option<u64>,
    /// True if those bytes must not be cached.
    pub cold: bool,
}

impl Follow {
    pub fn open(
        subject: Rc<Subject>,
        target: &Target,
        live: &Batches,
        (old, crowd): (Option<Rc<OldLog>>, Option<Rc<Topic>>),
        plan: Plan,
    ) -> io::Result<Follow> {
        let producer = match plan.beside {
            Beside::Flood => Some(Neighbour::flood(&subject, target)?),
            Beside::Compaction => Some(Neighbour::compacted(&subject, target)?),
            _ => crowd.map(Neighbour::of_crowd),
        };
        let (door, place) = match (plan.behind, &old) {
            // The consumer must find the live records after those it missed, in the same partition.
            (Some(_), Some(old)) => {
                let frames = old.place().frames(live);
                (Door { addr: old.place().addr, frames }, old.place().clone())
            }
            _ => {
                let topic = subject.topic(target, "live", 1, live)?;
                (topic.doors[0].clone(), topic.places[0].clone())
            }
        };
        Ok(Follow { subject, door, place, old, producer, plan })
    }

    pub fn turn(&mut self, bench: &Bench<'_>) -> io::Result<Measured> {
        let Plan { per_second, beside, pace, behind, cold } = self.plan;
        let reads_old = beside == Beside::ColdReader;
        let first = self.subject.ends(&self.place)?.end;
        let (mut from, mut heat) = (first, None);
        match &self.old {
            Some(old) if self.subject.is_child() => {
                heat = match behind {
                    Some(bytes) => Some(Heat::apply(cold, &old.newest(bytes)?)?),
                    None => Some(Heat::apply(true, &old.files()?)?),
                };
            }
            Some(_) if cold || reads_old => {
                let why = "cold reads need a server that this run starts itself";
                return Err(io::Error::new(io::ErrorKind::Unsupported, why));
            }
            _ => {}
        }
        if let Some((bytes, old)) = behind.zip(self.old.as_ref()) {
            let records = (bytes as f64 * old.records_per_byte) as i64;
            from = first.saturating_sub(records).max(old.ranges[0].start);
        }
        let plan = tail::Plan {
            to: self.door.addr,
            live: Cursor::over(self.place.log.clone(), from..i64::MAX),
            first,
            frames: &self.door.frames,
            per_second,
            seconds: if reads_old { COLD_SECONDS_MAX } else { bench.seconds },
            seconds_max: COLD_SECONDS_MAX,
            beside: match (&self.old, &self.producer) {
                // The trial ends just before the end of the log, where the reader would wrap around
                // to cached records.
                (Some(old), _) if reads_old => tail::Beside::Old(
                    old.place().addr,
                    Cursor::over(old.place().log.clone(), old.ranges[0].clone()),
                    (old.bytes as f64 * 0.99) as u64,
                ),
                (_, Some(producer)) => producer.load(),
                _ => tail::Beside::Nothing,
            },
            pace,
            cpu: bench.client_cpu,
        };
        let cpu = self.subject.cpu_seconds()?;
        let compacted = self.compacted()?;
        let tail = tail::run(plan, bench.device)?;
        let compacted = self.compacted()? - compacted;
        if let Some(producer) = &mut self.producer {
            producer.note_acked(tail.beside_bytes);
        }
        let mut measured = self.measured(tail, heat);
        if beside == Beside::Compaction {
            measured.flags.push(format!("{} MiB compacted", compacted >> 20));
        }
        measured.charge(cpu, self.subject.cpu_seconds()?);
        measured.engine = self.subject.greeting.engine.clone();
        Ok(measured)
    }

    /// Bytes of segments that the server has compacted so far.
    fn compacted(&self) -> io::Result<u64> {
        match self.plan.beside {
            Beside::Compaction => self.subject.counter("compaction_bytes_read"),
            _ => Ok(0),
        }
    }

    fn measured(&self, tail: tail::Tail, heat: Option<Heat>) -> Measured {
        let Plan { beside, behind, .. } = self.plan;
        let read = tail.beside_bytes + behind.unwrap_or(0);
        let mut measured = super::from_load(tail.load);
        measured.caught_up_s = tail.caught_up.map(|time| time.as_secs_f64());
        measured.flags = vec!["open loop".into()];
        measured.doubt = late(&tail.lag.summary(), &measured.latencies.summary());
        if behind.is_some() && tail.caught_up.is_none() {
            measured.doubt = Some("the consumer did not catch up".into());
        }
        if beside != Beside::Nothing {
            measured.flags.push(format!("{} MiB moved beside it", tail.beside_bytes >> 20));
        }
        match heat {
            Some(heat) => heat.vouch(measured, read),
            None => measured,
        }
    }
}
