//! `--prealloc`: the space that is prepared ahead of the records. `policy::prealloc` says how much
//! of it a log gets, and `log::prealloc` prepares it.

use clap::ValueEnum;
use serde::Serialize;

use super::{ASKED_FOR, log};
use crate::io::probe::DirFacts;
use crate::policy::prealloc::Prealloc;

/// The space that is prepared ahead of the records, in the file that takes appends.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PreallocFlag {
    /// Zero-fill where durable acks wait for flushes of under 96 KiB without the journal; else
    /// fallocate for direct I/O, and nothing for buffered I/O
    Auto,
    /// Nothing: the file grows with every append
    None,
    /// Reserved blocks that were never written
    Fallocate,
    /// Blocks of zeros, written in the background
    Zero,
    /// Like zero, but with direct I/O in old files that retention has removed
    Recycle,
}

/// Zero-fill saves time at each flush and costs bandwidth, so it pays only below this size.
const WORTH_BELOW: u64 = 96 << 10;

/// Chooses for all logs.
pub fn choose(asked: PreallocFlag, dirs: &[DirFacts], direct: bool) -> Prealloc {
    // A file system that copies on write never writes a block twice in the same place, so space
    // that is prepared there is of no use.
    let copies = dirs.iter().find(|facts| facts.copies_on_write);
    if let Some(facts) = copies.filter(|_| asked != PreallocFlag::None) {
        log("prealloc", "nothing", &format!("{} copies on write", facts.fs));
        return Prealloc::None;
    }
    let way = match asked {
        PreallocFlag::Auto => Prealloc::Auto { worth_below: WORTH_BELOW },
        PreallocFlag::None => Prealloc::None,
        PreallocFlag::Fallocate => Prealloc::Fallocate,
        PreallocFlag::Zero => Prealloc::Zero,
        // With buffered I/O, an append that fills only a part of an old block would first have to
        // read it.
        PreallocFlag::Recycle if !direct => {
            tracing::warn!("--prealloc recycle needs --io direct; it works like zero now");
            Prealloc::Zero
        }
        PreallocFlag::Recycle => Prealloc::Recycle,
    };
    log("prealloc", &text(way, direct), ASKED_FOR);
    way
}

/// Describes the prepared space.
pub fn text(way: Prealloc, direct: bool) -> String {
    match way {
        Prealloc::Auto { .. } => {
            format!("zeros before small flushes, else {}", Prealloc::without_zeros(direct).text())
        }
        chosen => chosen.text().to_string(),
    }
}
