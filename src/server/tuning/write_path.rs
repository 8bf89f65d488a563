//! `--write-path`: whether buffered writes go through io_uring or a system call.

use clap::ValueEnum;
use serde::Serialize;

use super::{CONFIGURED, log};
use crate::io::engine::EngineKind;
use crate::io::probe::DirFacts;
use crate::io::uring::WritePath;

/// The submission path of buffered writes.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum WritePathFlag {
    /// io_uring if the file system needs no worker threads for that (XFS, btrfs), otherwise
    /// pwritev2, which workers call if the server has several drives
    Auto,
    /// Always io_uring, even through its worker threads
    Ring,
    /// pwritev2(2) on the shard's thread (unrelated to O_DIRECT)
    Direct,
}

/// One ring serves all directories, so `auto` uses it only if no file system punts buffered writes
/// to an io_uring worker thread.
pub(crate) fn choose(flag: WritePathFlag, engine: EngineKind, dirs: &[DirFacts]) -> WritePath {
    let slowest = dirs.iter().find(|facts| !facts.inline_writes.inline).or(dirs.first());
    let (method, why) = match (flag, slowest) {
        _ if engine == EngineKind::Syscall => (WritePath::Direct, "the engine is not io_uring"),
        (WritePathFlag::Ring, _) => (WritePath::Ring, CONFIGURED),
        (WritePathFlag::Direct, _) => (WritePath::Direct, CONFIGURED),
        (WritePathFlag::Auto, Some(facts)) => {
            (facts.write_path(), facts.inline_writes.why.as_str())
        }
        (WritePathFlag::Auto, None) => (WritePath::Direct, "no data directory could be probed"),
    };
    let text = match method {
        WritePath::Ring => "io_uring",
        WritePath::Direct => "pwritev2",
    };
    log("write path", text, why);
    method
}
