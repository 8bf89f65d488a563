//! Times the journal's commits at the start, while the disk is idle, and caches the result in the
//! data directory. The file is safe to delete, and Kafka brokers ignore it.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::engine::EngineKind;
use crate::io::host::kernel;
use crate::io::probe::commit::CommitMethod;
use crate::io::probe::sample::ProbeSample;
use crate::io::probe::{DirFacts, ProbeResults, flush};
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
    #[serde(flatten)]
    figures: ProbeResults,
}

/// Returns the cached results, or measures them if the device has both FUA and a volatile cache.
pub fn load<I: Io>(
    b: &mut BlockingFs<'_, I>,
    config: &ServerConfig,
    engine: EngineKind,
    dir: &Path,
    facts: Option<&DirFacts>,
) -> ProbeResults {
    if !config.autotune.is_on() {
        return ProbeResults::default();
    }
    let (machine, path) = (Machine::of(engine, facts), dir.join(FILE_NAME));
    let file = if config.recalibrate { None } else { read(b, &path) };
    let file = file.filter(|file| file.machine == machine);
    let mut figures = file.map(|file| file.figures).unwrap_or_default();
    figures.flush = figures.flush.filter(ProbeSample::is_possible);
    let Some(facts) = facts.filter(|_| figures.flush.is_none()) else { return figures };
    CommitMethod::of(facts, || {
        figures.flush = flush::measure_commits(engine, dir).ok();
        figures.flush
    });
    if figures.flush.is_some() {
        let values = toml::to_string(&File { machine, figures }).expect("plain values");
        let text = format!("# Calibration results of ringlog. Safe to delete.\n{values}");
        if let Err(errno) = b.replace_file(&path, text.as_bytes()) {
            tracing::warn!("{}: {errno}; the next start measures again", path.display());
        }
    }
    figures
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
