//! Probes the kernel and data directories, for `ringlog probe` and the server's start-up.
//!
//! [`Features`] describes the kernel, [`dir`] a data directory. [`paths`] lists how each operation
//! runs, [`sending`] benchmarks the send paths, [`commit`] the journal's commits, and [`render`]
//! prints the report.

pub mod commit;
pub mod dir;
pub mod ext4;
pub mod flush;
pub mod paths;
pub mod render;
mod requirements;
pub mod sending;

use std::path::Path;

use serde::Serialize;

use super::engine::{self, EngineChoice, EngineKind};
use super::op::Errno;
use super::send_path::SendRates;

pub use super::engine::features::{Features, UringFacts};
pub use dir::DirFacts;
pub use paths::OpPath;

/// Everything that `ringlog probe` reports, as text ([`render::render`]) or as JSON.
#[derive(Clone, Debug, Serialize)]
pub struct ProbeReport {
    pub features: Features,
    /// The engine that `--engine auto` chooses here.
    pub engine: EngineChoice,
    pub dir: Option<DirFacts>,
    /// The mechanism of each operation. Empty without a directory.
    pub paths: Vec<OpPath>,
    /// The throughput of each send path. `None` without a directory or if the benchmark failed.
    pub sending: Option<SendRates>,
}

impl ProbeReport {
    /// Probes the kernel and, if given, a directory. Fails only if that cannot be examined.
    pub fn probe(dir: Option<&Path>) -> Result<ProbeReport, Errno> {
        let features = Features::probe();
        let engine = engine::choose(EngineKind::Auto, &features).expect("auto always has one");
        let dir = dir.map(DirFacts::probe).transpose()?;
        let paths = dir.as_ref().map(|dir| {
            let mut paths = paths::table(engine.kind, &features, dir);
            paths::describe_commit(&mut paths, commit::CommitMethod::probe(engine.kind, dir));
            paths
        });
        let sending = dir.as_ref().and_then(|dir| sending::measure(engine.kind, &dir.path).ok());
        Ok(ProbeReport { features, engine, dir, paths: paths.unwrap_or_default(), sending })
    }
}
