//! `--flush-method`: the system calls that make writes durable.

use clap::ValueEnum;
use serde::Serialize;

use super::{CONFIGURED, log};
use crate::io::host::kernel::Version;
use crate::io::probe::commit::CommitMethod;
use crate::io::probe::flush::FlushCosts;
use crate::io::probe::{DirFacts, ext4};
use crate::policy::flush::FlushMethod;
use crate::policy::route::Route;

/// The method that makes writes durable when the flush policy asks for it.
#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FlushMethodFlag {
    /// The journal on ext4 and XFS, while a shard appends to several partitions and the drive has
    /// bandwidth to spare; otherwise fdatasync
    Auto,
    /// One fdatasync per partition with pending appends
    Fdatasync,
    /// Under --flush each, and group without a linger, writes with RWF_DSYNC, which are concurrent
    /// with --io direct; otherwise fdatasync
    Dsync,
    /// Under --flush group, one write to the shard's write-ahead journal commits the small appends
    /// of all partitions; otherwise fdatasync
    Journal,
}

impl FlushMethodFlag {
    /// Returns true if appends on this route use the method that the flag names.
    pub(crate) fn is_met_by(self, route: Route) -> bool {
        match self {
            FlushMethodFlag::Auto => true,
            FlushMethodFlag::Fdatasync => route != Route::Dsync,
            FlushMethodFlag::Dsync => route == Route::Dsync,
            FlushMethodFlag::Journal => route.is_journaled(),
        }
    }
}

/// The first kernel whose ext4 syncs the file size after an extending `O_DIRECT | O_DSYNC` write
/// (commit "ext4: properly sync file size update after O_SYNC direct IO").
const EXT4_GROWS_DURABLY: Version = Version::new(6, 7);

/// The first kernel whose `syncfs` reports every error: writeback errors since 5.8, journal and
/// cache flush errors since 5.17 (commit "vfs: make sync_filesystem return errors from ->sync_fs").
const SYNCFS_REPORTS_ERRORS: Version = Version::new(5, 17);

/// The method that flushes a segment file.
pub(crate) fn in_place(flag: FlushMethodFlag) -> FlushMethod {
    if flag == FlushMethodFlag::Dsync { FlushMethod::Dsync } else { FlushMethod::Fdatasync }
}

/// Returns true if the shards use journals. The choice applies to all data directories.
pub(crate) fn uses_journal(flag: FlushMethodFlag, dirs: &[DirFacts]) -> bool {
    let unsuited = dirs.iter().map(DirFacts::suits_journal).find(|verdict| !verdict.holds);
    let (uses, why) = match (flag, &unsuited) {
        (FlushMethodFlag::Fdatasync | FlushMethodFlag::Dsync, _) => (false, CONFIGURED),
        (FlushMethodFlag::Journal, _) => (true, CONFIGURED),
        (FlushMethodFlag::Auto, Some(verdict)) => (false, verdict.why.as_str()),
        (FlushMethodFlag::Auto, None) if dirs.is_empty() => (false, "no directory was probed"),
        (FlushMethodFlag::Auto, None) => (true, "one commit serves all partitions"),
    };
    log("flush method", if uses { "journal" } else { in_place(flag).text() }, why);
    uses
}

/// Returns true if a journal commit is a write and an `fdatasync`, rather than `RWF_DSYNC`.
pub(crate) fn flushes_commits(dir: &DirFacts, measured: Option<FlushCosts>) -> bool {
    let method = CommitMethod::of(dir, || measured);
    let call = if method.uses_fdatasync() { "write and fdatasync" } else { "RWF_DSYNC" };
    log("journal commit", call, &format!("in {}, {method}", dir.path.display()));
    method.uses_fdatasync()
}

/// Returns true if a `syncfs`, with the `fdatasync` that the I/O layer adds, makes all of a
/// directory durable.
///
/// With an ext4 journal, `syncfs` ends with a commit or a device cache flush (`ext4_sync_fs`).
/// Without one, it flushes the device before it writes the extent blocks (`sync_filesystem`), and
/// on XFS it only forces the log. The `fdatasync` flushes the device again, whatever its file
/// (`ext4_sync_file`, `xfs_file_fsync`).
pub(crate) fn may_syncfs(flag: FlushMethodFlag, dirs: &[DirFacts], kernel: Version) -> bool {
    let is_known = |dir: &DirFacts| dir.has_journal.is_some() || dir.fs == "xfs";
    matches!(flag, FlushMethodFlag::Auto | FlushMethodFlag::Journal)
        && kernel >= SYNCFS_REPORTS_ERRORS
        && !dirs.is_empty()
        && dirs.iter().all(|dir| is_known(dir) && dir.durable.holds)
}

/// Returns true if an extending `O_DIRECT` write with `RWF_DSYNC` also makes the new file size
/// durable: on XFS, and on ext4 since Linux 6.7. Elsewhere (btrfs has had races between syncs and
/// concurrent writes), a plain write is followed by `fdatasync`.
pub(crate) fn grows_durably(dir: &DirFacts, kernel: Version) -> bool {
    match dir.fs.as_str() {
        "xfs" => true,
        fs => ext4::is_ext4(fs) && kernel >= EXT4_GROWS_DURABLY && dir.durable.holds,
    }
}
