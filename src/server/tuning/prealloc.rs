//! `--prealloc`: the preallocation method. `policy::prealloc` decides the amount, and
//! `log::prealloc` does the work.

use clap::ValueEnum;
use serde::Serialize;

use super::{CONFIGURED, log};
use crate::io::probe::DirFacts;
use crate::policy::prealloc::Prealloc;

/// The preallocation method for the active segment.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PreallocFlag {
    /// Zero-fill where durable acks wait for flushes below 96 KiB outside the journal; otherwise
    /// fallocate with O_DIRECT and none with buffered I/O. Always fallocate while the drive's
    /// bandwidth is the limit
    Auto,
    /// No preallocation: every append extends the file
    None,
    /// Reserve unwritten extents with fallocate(2)
    Fallocate,
    /// Zero-fill in the background
    Zero,
    /// Like zero, but reuse segment files that retention deleted (needs --io direct)
    Recycle,
}

/// Zero-fill speeds up each flush but costs bandwidth, so it pays only for flushes below this size.
const WORTH_BELOW: u64 = 96 << 10;

impl PreallocFlag {
    fn method(self) -> Prealloc {
        match self {
            PreallocFlag::Auto => Prealloc::Auto { worth_below: WORTH_BELOW },
            PreallocFlag::None => Prealloc::None,
            PreallocFlag::Fallocate => Prealloc::Fallocate,
            PreallocFlag::Zero => Prealloc::Zero,
            PreallocFlag::Recycle => Prealloc::Recycle,
        }
    }

    pub(crate) fn is_met_by(self, chosen: Prealloc) -> bool {
        self == PreallocFlag::Auto || self.method() == chosen
    }
}

pub(crate) fn choose(flag: PreallocFlag, dirs: &[DirFacts], direct: bool) -> Prealloc {
    // A copy-on-write file system never overwrites in place, so preallocation is useless.
    if let Some(facts) = dirs.iter().find(|facts| facts.copies_on_write) {
        let why = format!("{} is copy-on-write", facts.fs);
        if !flag.is_met_by(Prealloc::None) {
            tracing::warn!("--prealloc has no effect: {why}");
        }
        log("prealloc", "none", &why);
        return Prealloc::None;
    }
    let method = match flag {
        // A buffered write to part of a recycled block would have to read that block first.
        PreallocFlag::Recycle if !direct => {
            tracing::warn!("--prealloc recycle needs --io direct; using zero");
            Prealloc::Zero
        }
        flag => flag.method(),
    };
    log("prealloc", &text(method, direct), CONFIGURED);
    method
}

pub(crate) fn text(method: Prealloc, direct: bool) -> String {
    match method {
        Prealloc::Auto { .. } => {
            let large = Prealloc::without_zeros(direct).text();
            format!("zero-fill for small flushes and {large} for large ones")
        }
        chosen => chosen.text().to_string(),
    }
}
