//! Times the journal's commits at the start, while the disk is idle, and caches the result in the
//! data directory. The file is safe to delete, and Kafka brokers ignore it.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::engine::EngineKind;
use crate::io::host::kernel;
use crate::io::probe::DirFacts;
use crate::io::probe::commit::CommitMethod;
use crate::io::probe::flush::{self, FlushCosts};
use crate::server::config::ServerConfig;

pub const FILE_NAME: &str = "ringlog-measured.toml";
const FILE_BYTES_MAX: usize = 64 << 10;

/// Identifies the machine. Results from a different one are discarded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Machine {
    kernel: String,
    engine: String,
    device: String,
}

#[derive(Debug, Serialize, Deserialize)]
struct File {
    machine: Machine,
    flush: FlushCosts,
}

/// Returns the cached results, or measures them if the device has both FUA and a volatile cache.
pub fn load<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    config: &ServerConfig,
    engine: EngineKind,
    facts: &DirFacts,
) -> Option<FlushCosts> {
    if !config.autotune.is_on() {
        return None;
    }
    let (machine, path) = (Machine::of(engine, facts), facts.path.join(FILE_NAME));
    let file = if config.recalibrate { None } else { read(fs, &path) };
    let cached = file.filter(|file| file.machine == machine).map(|file| file.flush);
    let mut costs = cached.filter(|costs| costs.dsync_us > 0 && costs.fdatasync_us > 0);
    if costs.is_some() {
        return costs;
    }
    CommitMethod::of(facts, || {
        costs = flush::measure(engine, &facts.path).ok();
        costs
    });
    let values = toml::to_string(&File { machine, flush: costs? }).expect("plain values");
    let text = format!("# Calibration results of ringlog. Safe to delete.\n{values}");
    if let Err(errno) = fs.replace_file(&path, text.as_bytes()) {
        tracing::warn!("{}: {errno}; the next start measures again", path.display());
    }
    costs
}

impl Machine {
    fn of(engine: EngineKind, facts: &DirFacts) -> Machine {
        let name = facts.device.as_ref().map_or("no known device", |device| &device.name);
        let device = format!("{} on {name}", facts.fs);
        Machine { kernel: kernel::release(), engine: engine.to_string(), device }
    }
}

/// Returns `None` if the cache file is missing or invalid.
fn read<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> Option<File> {
    let bytes = fs.read_file(path, FILE_BYTES_MAX).ok()??;
    toml::from_str(std::str::from_utf8(&bytes).ok()?).ok()
}
