//! Calibrates `--fetch-path auto` and the journal's commits, and caches the results in the first
//! data directory.
//!
//! The send paths are measured in short trials on a background thread, and apply as soon as they
//! are known. Commits are measured at the start, while the disk is idle. The cache file is safe to
//! delete, and Kafka brokers ignore it.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{
    Receiver, RecvTimeoutError, SyncSender, TryRecvError, TrySendError, sync_channel,
};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::fetch_path::FetchPathFlag;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::engine::EngineKind;
use crate::io::host::kernel;
use crate::io::probe::commit::CommitMethod;
use crate::io::probe::sample::{ProbeSample, combine};
use crate::io::probe::{DirFacts, flush, sending};
use crate::io::process::affinity;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::{Errno, Io};
use crate::server::config::ServerConfig;
use crate::shard::mailbox::FromShard;

use crate::io::probe::ProbeResults;

pub const FILE_NAME: &str = "ringlog-measured.toml";
const FILE_BYTES_MAX: usize = 64 << 10;

const TRIALS: usize = 5;
/// The pause before each trial, which leaves disk and CPU to clients.
const PAUSE: Duration = Duration::from_millis(150);
/// How long shutdown waits for a running trial. The thread has low priority and may take longer.
const STOP_TIMEOUT: Duration = Duration::from_millis(100);
/// Attempts at a measurement whose trials give implausible results.
const ATTEMPTS: usize = 3;

/// Identifies the machine. Results from a different one are discarded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Machine {
    kernel: String,
    engine: String,
    device: String,
}

#[derive(Debug, Serialize, Deserialize)]
struct File {
    /// Measurements with a high variance. The next startup repeats them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    again: Vec<String>,
    machine: Machine,
    #[serde(flatten)]
    figures: ProbeResults,
}

/// The name of the only measurement in `again`.
const FETCH: &str = "fetch";

/// Returns the cached results, and the calibration to run if they are missing or unreliable.
pub(crate) fn load<I: Io>(
    b: &mut BlockingFs<'_, I>,
    config: &ServerConfig,
    engine: EngineKind,
    dir: &Path,
    facts: Option<&DirFacts>,
) -> (ProbeResults, Option<Calibration>) {
    if !config.autotune.is_on() {
        return (ProbeResults::default(), None);
    }
    let machine = Machine::of(engine, facts);
    let file = if config.recalibrate { None } else { read(b, &dir.join(FILE_NAME)) };
    let file = file.filter(|file| file.machine == machine);
    let fetch = file.as_ref().and_then(|file| file.figures.fetch).filter(ProbeSample::is_possible);
    let is_noisy = file.as_ref().is_some_and(|file| file.again.iter().any(|one| one == FETCH));
    let stored = file.and_then(|file| file.figures.flush).filter(ProbeSample::is_possible);
    let mut figures = ProbeResults { fetch, flush: stored, ..ProbeResults::default() };
    if let Some(facts) = facts.filter(|_| stored.is_none()) {
        CommitMethod::of(facts, || {
            figures.flush = flush::measure_commits(engine, dir).ok();
            figures.flush
        });
    }
    // The trial of the fetch paths needs two CPUs, even if one of them is a shard's.
    let cpus = if config.layout.others().len() < 2 { config.layout.all() } else { Vec::new() };
    let calibration = Calibration { dir: dir.to_path_buf(), engine, machine, figures, cpus };
    if config.fetch_path == FetchPathFlag::Auto {
        if fetch.is_none() || is_noisy {
            return (figures, Some(calibration));
        }
    } else {
        figures.fetch = None;
    }
    if figures.flush != stored {
        calibration.save(is_noisy);
    }
    (figures, None)
}

/// The server is shutting down.
struct Stopped;

/// A calibration that has not started yet.
pub struct Calibration {
    dir: PathBuf,
    engine: EngineKind,
    machine: Machine,
    figures: ProbeResults,
    /// The CPUs of its thread, or none to keep those of the starting thread.
    cpus: Vec<usize>,
}

impl Calibration {
    /// Starts the calibration thread, which sends its results to the control thread.
    pub fn start(self, control: SyncSender<FromShard>) -> CalibrationThread {
        let (stop, is_stopped) = sync_channel(0);
        let run = move || {
            affinity::confine(&self.cpus);
            affinity::lower_priority();
            let Ok(figures) = self.run(&is_stopped) else { return };
            let mut message = FromShard::Measured(Box::new(figures));
            // Retry while the mailbox is full; give up if the control thread has exited.
            while let Err(TrySendError::Full(back)) = control.try_send(message) {
                message = back;
                let Err(RecvTimeoutError::Timeout) = is_stopped.recv_timeout(PAUSE) else { return };
            }
        };
        let thread = std::thread::Builder::new().name("measure".to_string()).spawn(run);
        let thread = thread.inspect_err(|error| tracing::warn!("cannot calibrate: {error}"));
        CalibrationThread { stop: Some(stop), thread: thread.ok() }
    }

    fn run(mut self, stop: &Receiver<()>) -> Result<ProbeResults, Stopped> {
        let measured = run_trials(stop, || sending::measure(self.engine, &self.dir))?;
        self.figures.fetch = measured.map(|(rates, _)| rates).or(self.figures.fetch);
        // A stopped server has released the directory lock and must not write there.
        if let Err(TryRecvError::Disconnected) = stop.try_recv() {
            return Err(Stopped);
        }
        self.save(measured.is_some_and(|(_, agree)| !agree));
        Ok(self.figures)
    }

    fn save(&self, is_noisy: bool) {
        let again = Vec::from_iter(is_noisy.then(|| FETCH.to_owned()));
        let file = File { again, machine: self.machine.clone(), figures: self.figures };
        let head = "# Calibration results of ringlog. Safe to delete.\n";
        let text = format!("{head}{}", toml::to_string(&file).expect("plain values"));
        let path = self.dir.join(FILE_NAME);
        let saved = SyscallIo::new(SyscallOptions::inline()).and_then(|mut io| {
            BlockingFs::new(&mut io, Pool::new(1 << 20)).replace_file(&path, text.as_bytes())
        });
        if let Err(errno) = saved {
            tracing::warn!("{}: {errno}; the next start measures again", path.display());
        }
    }
}

/// Runs the trials of one measurement. Returns the result and whether the trials agree, or `None`
/// if measuring failed (a full disk, for example) or gave implausible results.
fn run_trials<T: ProbeSample>(
    stop: &Receiver<()>,
    measure: impl Fn() -> Result<T, Errno>,
) -> Result<Option<(T, bool)>, Stopped> {
    for _ in 0..ATTEMPTS {
        let mut trials = Vec::new();
        for _ in 0..TRIALS {
            let Err(RecvTimeoutError::Timeout) = stop.recv_timeout(PAUSE) else {
                return Err(Stopped);
            };
            match measure() {
                Ok(trial) => trials.push(trial),
                Err(errno) => {
                    tracing::warn!("fetch path auto: calibration failed: {errno}");
                    return Ok(None);
                }
            }
        }
        if let Some((found, agree)) = combine(&trials) {
            if !agree {
                tracing::debug!("fetch path auto: noisy calibration; the next start repeats it");
            }
            return Ok(Some((found, agree)));
        }
    }
    tracing::warn!("fetch path auto: implausible calibration results; the next start tries again");
    Ok(None)
}

/// The calibration thread. Dropping this stops it; a running trial finishes and is discarded.
pub struct CalibrationThread {
    stop: Option<SyncSender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for CalibrationThread {
    fn drop(&mut self) {
        drop(self.stop.take());
        let until = Instant::now() + STOP_TIMEOUT;
        while self.thread.as_ref().is_some_and(|thread| !thread.is_finished())
            && Instant::now() < until
        {
            std::thread::sleep(STOP_TIMEOUT / 20);
        }
    }
}

impl Machine {
    fn of(engine: EngineKind, facts: Option<&DirFacts>) -> Machine {
        let device = facts.map_or("unknown".to_string(), |facts| {
            let device = facts.device.as_ref();
            let name = device.map_or("no known device", |device| &device.name);
            format!("{} on {name}", facts.fs)
        });
        Machine { kernel: kernel::release(), engine: engine.to_string(), device }
    }
}

/// Returns `None` if the cache file is missing or invalid.
fn read<I: Io>(b: &mut BlockingFs<'_, I>, path: &Path) -> Option<File> {
    let bytes = b.read_file(path, FILE_BYTES_MAX).ok()??;
    toml::from_str(std::str::from_utf8(&bytes).ok()?).ok()
}
