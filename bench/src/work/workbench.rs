//! The place of a run: its folder and device, its cores, and the cases that are set up for their
//! next turn.

use std::io;
use std::path::Path;
use std::time::Duration;

use super::measure::{Shared, Stand, label};
use super::task::{Case, Produce, Task};
use crate::ceiling::Bench;
use crate::figures::row::{Measured, Row};
use crate::figures::slices::course;
use crate::machine::device::{Device, DiskCounters};
use crate::machine::env::{Cores, Env};
use crate::machine::meter::{self, Idle, Others};
use crate::machine::pages::Pages;
use crate::machine::stalls::{Stalls, Stop, Watch};
use crate::served::Servers;
use crate::sys;

/// Size of the file for loops that write to pre-written blocks, in bytes. After its end they start
/// again at its beginning.
const PREWRITTEN_BYTES: u64 = 256 << 20;

/// A topic with this many partitions takes long to create and to remove, so cases that differ only
/// in their rate share one.
pub const MANY_PARTITIONS: u32 = 16;

/// The length of a turn.
#[derive(Copy, Clone, Debug, PartialEq)]
pub struct Span {
    pub seconds: f64,
    /// A load without a fixed rate ends after this many bytes, even if there is time left.
    pub bytes_max: u64,
    /// Seconds for which an open loop runs before its first turn counts.
    pub warm_up: f64,
}

pub struct Workbench {
    pub device: Device,
    /// Counters of the device when the run began.
    before: Option<DiskCounters>,
    pub env: Env,
    pub cores: Cores,
    pub idle: Idle,
    shared: Shared,
    stands: Vec<(Case, Stand)>,
    pages: Pages,
    watch: Watch,
    /// Seed for the random times at which records are due.
    seed: u64,
    /// Median time of a small flush right before the present block.
    flush_us: f64,
    /// Cases with a failed turn, each with the reason. If this machine can't do what a case needs,
    /// that is no failure.
    failed: Vec<(Case, String)>,
}

impl Workbench {
    /// Prepares a run in the folder `dir`. `fills` is the most that a turn puts into the page
    /// cache, in bytes. `flags` are given to each server that is started, unless its own flags say
    /// otherwise.
    pub fn open(
        dir: &Path,
        seed: u64,
        fills: u64,
        flags: Vec<(&'static str, &'static str)>,
    ) -> Result<Workbench, String> {
        let device = Device::open(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let allowed = sys::allowed_cpus().map_err(|error| error.to_string())?;
        let cores = Cores::choose(&allowed);
        let ring = sys::ring_available().map_err(|error| error.to_string());
        let env = Env::collect(&device, cores, ring);
        let before = device.counters();
        let watched: Vec<usize> = allowed.into_iter().take(2).collect();
        let shared = Shared::new(Servers::new(device.dir().to_path_buf(), cores.server, flags));
        Ok(Workbench {
            device,
            before,
            env,
            cores,
            idle: Idle::default(),
            shared,
            stands: Vec::new(),
            pages: Pages::new(fills),
            watch: Watch::over(&watched),
            seed,
            flush_us: 0.0,
            failed: Vec::new(),
        })
    }

    /// Makes memory ready, then watches the machine at rest, before the first turn.
    pub fn observe_idle(&mut self, time: Duration) {
        self.pages.hold();
        self.idle = Idle::observe(&self.device, time);
    }

    /// Bytes that all programs have written to the device since the run began. `None` if this
    /// kernel doesn't count them.
    pub fn written(&self) -> Option<u64> {
        let now = self.device.counters()?;
        Some(now.since(self.before.as_ref()?).written_bytes)
    }

    /// Measures how fast the disk flushes right now.
    pub fn begin_block(&mut self) -> io::Result<()> {
        self.flush_us = self.device.flush_us()?;
        Ok(())
    }

    /// Runs one turn of a case. If the turn fails, the row holds the reason.
    pub fn turn(&mut self, case: &Case, block: u32, span: &Span) -> Row {
        self.close_other_rates(case);
        let label = label(case, block);
        let mut row = match self.measure(case, span) {
            Ok((measured, others, stops)) => {
                let stopped = measured.series.as_ref().map(|series| series.during(&stops));
                let mut row = Row::new(label, measured, &self.idle);
                row.others_core = others;
                row.stalls = Some(Stalls::of(&stops));
                if matches!(case.task, Task::Produce(_)) {
                    row.flags.extend(course(&row.slices));
                }
                row.stopped = stopped.filter(|latencies| latencies.summary().n > 0);
                row
            }
            Err(error) => {
                // The open connections may be the cause, so the next turn starts with new ones.
                self.stands.retain(|(other, _)| other != case);
                if self.shared.forget_dead() {
                    self.stands.clear();
                }
                if error.kind() != io::ErrorKind::Unsupported {
                    self.failed.push((case.clone(), error.to_string()));
                }
                Row::left_out(label, error.to_string())
            }
        };
        row.sentinel_us = self.flush_us;
        row.cpu_pressure = meter::pressure_some("cpu");
        row.io_pressure = meter::pressure_some("io");
        if sys::stopped() {
            row.invalid.push("cut short by a signal".to_string());
        }
        self.shared.learn(&case.name, &row);
        row
    }

    /// Frees the topic that the same case has at another rate, if it has many partitions.
    fn close_other_rates(&mut self, case: &Case) {
        let without_rate = |case: &Case| match &case.task {
            Task::Produce(it) if it.partitions >= MANY_PARTITIONS => {
                Some((case.name.clone(), Produce { rate: None, ..it.clone() }))
            }
            _ => None,
        };
        let Some(own) = without_rate(case) else { return };
        let mut others = self.stands.iter().map(|(other, _)| other).filter(|other| *other != case);
        if let Some(other) = others.find(|it| without_rate(it).as_ref() == Some(&own)).cloned() {
            self.close(&other);
        }
    }

    /// Closes the connections of a case. Its next turn opens new ones.
    pub fn close(&mut self, case: &Case) {
        if let Some(at) = self.stands.iter().position(|(other, _)| other == case) {
            let (case, stand) = self.stands.swap_remove(at);
            self.shared.take_back(&case.task, stand);
        }
    }

    fn measure(
        &mut self,
        case: &Case,
        span: &Span,
    ) -> io::Result<(Measured, Option<f64>, Vec<Stop>)> {
        let bench = Bench {
            device: &self.device,
            seconds: Duration::from_secs_f64(span.seconds),
            bytes_max: span.bytes_max,
            prewritten_bytes: PREWRITTEN_BYTES.min(span.bytes_max.max(1 << 20)),
            server_cpu: self.cores.server,
            client_cpu: self.cores.client,
        };
        let at = match self.stands.iter().position(|(other, _)| other == case) {
            Some(at) => at,
            None => {
                let how = (Duration::from_secs_f64(span.warm_up), self.seed);
                let stand = self.shared.open(&bench, &case.task, how)?;
                self.stands.push((case.clone(), stand));
                self.stands.len() - 1
            }
        };
        let is_filling = fills_the_cache(&case.task);
        if is_filling {
            self.pages.let_go();
        }
        let others = self.shared.pids().map(Others::watch);
        self.watch.take();
        let measured = self.shared.turn(&bench, &mut self.stands[at].1);
        let seen = (others.and_then(|others| others.share()), self.watch.take());
        if is_filling {
            // Frees the cached pages and holds them again, so that the next such turn finds the
            // same ones.
            self.device.forget_pages()?;
            self.pages.hold();
        }
        Ok((measured?, seen.0, seen.1))
    }

    pub fn failures(&self) -> &[(Case, String)] {
        &self.failed
    }

    /// Ends all that stayed open.
    pub fn end(&mut self) -> io::Result<()> {
        self.stands.clear();
        self.shared.end()
    }
}

/// True if a turn of the task writes as much as it can through the page cache.
fn fills_the_cache(task: &Task) -> bool {
    task.is_closed_append() && !task.target().is_some_and(|target| target.is_direct())
}
