//! `--io`: buffered I/O or `O_DIRECT` for appends.

use clap::ValueEnum;
use serde::Serialize;

use super::{CONFIGURED, log};
use crate::io::probe::DirFacts;

/// The I/O mode of appends.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum IoFlag {
    /// Write through the page cache, which also serves consumers
    Buffered,
    /// Write and read with O_DIRECT; the newest records are served from the server's memory
    Direct,
}

/// Returns true if appends use `O_DIRECT`, which every data directory must support.
pub(crate) fn is_direct(flag: IoFlag, dirs: &[DirFacts]) -> bool {
    if flag == IoFlag::Buffered {
        log("io", "buffered", CONFIGURED);
        return false;
    }
    let Some(cannot) = dirs.iter().find(|facts| !facts.direct.works) else {
        log("io", "direct", CONFIGURED);
        return true;
    };
    tracing::warn!(
        "--io direct does not work in {}: {}; all appends are buffered",
        cannot.path.display(),
        cannot.direct.why
    );
    false
}
