//! `--flush-method`: the system calls that make writes durable.

use clap::ValueEnum;
use serde::Serialize;

use super::{ASKED_FOR, log};
use crate::io::kernel::Version;
use crate::io::probe::{DirFacts, journal};
use crate::policy::flush::FlushMethod;

/// The method that makes writes durable, under flush policies that promise it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FlushMethodFlag {
    /// The journal on ext4 and XFS with buffered I/O, while a shard appends to more than one
    /// partition; else fdatasync
    Auto,
    /// One fdatasync for each partition that has waiting appends
    Fdatasync,
    /// Each write is durable by itself (RWF_DSYNC), with several at once
    Dsync,
    /// Under the policy `group`, one durable write to the shard's journal for the small appends of
    /// all partitions; fdatasync for large ones and under other policies
    Journal,
}

/// The first kernel whose ext4 also syncs the new length of a file that a durable direct write made
/// longer (commit "ext4: properly sync file size update after O_SYNC direct IO").
const EXT4_GROWS_DURABLY: Version = Version::new(6, 7);

/// The first kernel whose syncfs(2) reports every error. Since 5.8 it reports pages that could not
/// be written. Since 5.17 it also reports a journal or a device's cache that could not be flushed
/// (commit "vfs: make sync_filesystem return errors from ->sync_fs").
const SYNCFS_TELLS: Version = Version::new(5, 17);

/// The method by which a log flushes in place.
pub fn in_place(asked: FlushMethodFlag) -> FlushMethod {
    if asked == FlushMethodFlag::Dsync { FlushMethod::Dsync } else { FlushMethod::Fdatasync }
}

/// Returns true if the shards keep journals. One setting holds for all data directories.
pub fn uses_journal(asked: FlushMethodFlag, direct: bool, dirs: &[DirFacts]) -> bool {
    let unsuited = dirs.iter().map(DirFacts::suits_journal).find(|verdict| !verdict.holds);
    let (uses, why) = match (asked, &unsuited) {
        (FlushMethodFlag::Fdatasync | FlushMethodFlag::Dsync, _) => (false, ASKED_FOR),
        (FlushMethodFlag::Journal, _) if direct => {
            tracing::warn!("--flush-method journal needs --io buffered; using fdatasync");
            return false;
        }
        (FlushMethodFlag::Journal, _) => (true, ASKED_FOR),
        (FlushMethodFlag::Auto, _) if direct => (false, "the journal needs --io buffered"),
        (FlushMethodFlag::Auto, Some(verdict)) => (false, verdict.why.as_str()),
        (FlushMethodFlag::Auto, None) if dirs.is_empty() => (false, "no directory was examined"),
        (FlushMethodFlag::Auto, None) => (true, "one commit serves all partitions"),
    };
    log("flush method", if uses { "journal" } else { in_place(asked).text() }, why);
    uses
}

/// Returns true if one syncfs(2) may flush many logs: they must all be on the same ext4.
///
/// With a journal, syncfs always ends with a commit or a flush of the device's cache
/// (`ext4_sync_fs`). Without one, it flushes the device first and writes the blocks with the files'
/// extents after that (`sync_filesystem`). So `io::sys::sync_fs` calls fdatasync(2) after each
/// syncfs, which flushes the device once more, whatever file it is called for (`ext4_sync_file`).
pub fn may_flush_together(asked: FlushMethodFlag, dirs: &[DirFacts], kernel: Version) -> bool {
    let is_same = |dir: &DirFacts| dir.source == dirs[0].source && dir.has_journal.is_some();
    matches!(asked, FlushMethodFlag::Auto | FlushMethodFlag::Journal)
        && kernel >= SYNCFS_TELLS
        && !dirs.is_empty()
        && dirs.iter().all(|dir| is_same(dir) && dir.durable.holds)
}

/// Returns true if a direct write with RWF_DSYNC that makes a file longer also makes the new length
/// durable. XFS does so, and ext4 since 6.7. For other file systems it is not certain: on btrfs,
/// syncs have raced with writes beside them. There, a plain write is followed by a flush.
pub fn grows_durably(dir: &DirFacts, kernel: Version) -> bool {
    match dir.fs.as_str() {
        "xfs" => true,
        fs => journal::is_ext4(fs) && kernel >= EXT4_GROWS_DURABLY && dir.durable.holds,
    }
}
