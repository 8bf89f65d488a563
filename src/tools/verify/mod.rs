//! Verifies a data directory or a partition: checksums, offset order, and every derived
//! file against the log. Only one batch is in memory at a time.
//!
//! `partition` checks one directory, `segment` one `.log`, and `indexes`, `epochs` and `journal`
//! compare those files with the batches. `second_scan` confirms findings while a server runs,
//! and `reports` tells it of damage.

mod epochs;
mod indexes;
mod journal;
mod partition;
mod remote;
pub(crate) mod reports;
mod second_scan;
mod segment;

use std::collections::HashSet;
use std::io;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use super::drive_reader::is_read_error;
use super::findings::{Finding, FindingKind, Reporter};
use super::partition::{
    CHECKPOINTS, CLEAN_MARKER, Checkpoints, Listing, is_data_dir, partition_dirs, read_small,
    real_path,
};
use super::source;
use super::walk::{Item, Walk};
use crate::format::checkpoint::{TextError, parse_offsets};
use crate::format::identity::MetaProperties;
use crate::format::name::{DirState, PartitionDir, dir_name, is_of_system};
use crate::format::node_file::NodeFile;

pub(crate) use second_scan::SecondScan;

/// Other files that belong in a data directory.
const KNOWN_FILES: [&str; 3] = [".lock", CLEAN_MARKER, META];
/// Prefix of the server's own files: topics, producer ids, calibration.
const OWN_PREFIX: &str = "ringlog-";
pub(crate) const META: &str = "meta.properties";
/// Prefix of the disk probe's temporary files, which a killed server leaves behind.
const PROBE_PREFIX: &str = ".ringlog-probe-";
/// A directory in which a broker caches indexes of remote segments.
const KNOWN_DIR: &str = "remote-log-index-cache";

/// The amount of data that was checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    pub partitions: u64,
    pub segments: u64,
    pub batches: u64,
    pub records: u64,
    /// Length of all logs, in bytes.
    pub bytes: u64,
}

/// Returns the partition directories without those marked `-delete`, which may be half removed.
fn kept_dirs(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut dirs = partition_dirs(dir)?;
    dirs.retain(|found| {
        let name = found.file_name().unwrap_or_default().to_string_lossy();
        found == dir || !PartitionDir::parse(&name).is_ok_and(|is| is.state == DirState::Delete)
    });
    Ok(dirs)
}

/// Length of the logs below `dir` that `run` will read, in bytes.
pub fn log_bytes(dir: &Path) -> io::Result<u64> {
    kept_dirs(dir)?.iter().map(|dir| Listing::read(dir).map(|listing| listing.log_bytes())).sum()
}

/// Checks a data directory, or the directory of one partition.
pub fn run(dir: &Path, reporter: &mut dyn Reporter) -> io::Result<Totals> {
    run_with(dir, reporter, &mut SecondScan::new(false), None)
}

/// Like [`run`], for a directory that a server may be using, at up to `rate` bytes a second.
pub(crate) fn run_with(
    dir: &Path,
    reporter: &mut dyn Reporter,
    scans: &mut SecondScan,
    rate: Option<NonZeroU64>,
) -> io::Result<Totals> {
    let (partitions, mut lacking) = (kept_dirs(dir)?, None);
    scans.run(reporter, |reporter| {
        if is_data_dir(dir) {
            data_dir(dir, reporter)?;
        }
        if partitions == [dir] {
            enclosing_data_dir(dir, &mut lacking, reporter)
        } else {
            journal::check(dir, &partitions, &mut lacking, reporter)
        }
    })?;
    let (mut totals, mut checkpoints) = (Totals::default(), Checkpoints::default());
    for dir in partitions {
        totals = scans.run(reporter, |reporter| {
            let mut totals = Totals { partitions: totals.partitions + 1, ..totals };
            match partition::check(&dir, &mut checkpoints, rate, reporter, &mut totals) {
                // Its topic was deleted meanwhile.
                Err(error) if error.kind() == io::ErrorKind::NotFound && !dir.exists() => {}
                Err(error) => reporter.finding(Finding::new(FindingKind::Unreadable, &dir, error)),
                Ok(()) => {}
            }
            totals
        });
    }
    Ok(totals)
}

/// Checks the directory of one partition.
pub fn partition(dir: &Path, reporter: &mut dyn Reporter) -> io::Result<Totals> {
    let mut totals = Totals { partitions: 1, ..Totals::default() };
    enclosing_data_dir(dir, &mut None, reporter)?;
    partition::check(dir, &mut Checkpoints::default(), None, reporter, &mut totals)?;
    Ok(totals)
}

/// Checks what the data directory above a partition holds of it: checkpoints and journal entries.
fn enclosing_data_dir(
    partition: &Path,
    lacking: &mut Option<journal::EntryPlaces>,
    reporter: &mut dyn Reporter,
) -> io::Result<()> {
    let partition = real_path(partition)?;
    let Some(root) = partition.parent() else { return Ok(()) };
    for path in CHECKPOINTS.iter().map(|name| root.join(name)).filter(|path| path.exists()) {
        parses(&path, FindingKind::Checkpoint, reporter, parse_offsets);
    }
    journal::check(root, std::slice::from_ref(&partition), lacking, reporter)
}

/// Reports the partitions that a data directory should have, and lacks. `source` says so.
pub(crate) fn missing_partitions<'t>(
    dir: &Path,
    source: &str,
    expected: impl Iterator<Item = (&'t str, i32)>,
    reporter: &mut dyn Reporter,
) {
    let names = std::fs::read_dir(dir).into_iter().flatten().flatten().map(|it| it.file_name());
    let deleted = HashSet::<String>::from_iter(names.filter_map(|name| {
        let found = PartitionDir::parse(name.to_str()?).ok()?;
        (found.state == DirState::Delete).then(|| dir_name(found.topic, found.partition))
    }));
    // A broker's checkpoint keeps a partition for a while after its deletion.
    let names = expected.map(|(topic, index)| dir_name(topic, index));
    let paths = names.filter(|name| !deleted.contains(name)).map(|name| dir.join(name));
    for path in paths.filter(|it| !it.is_dir()) {
        let fault = format!("{source} has this partition here, but its directory is missing");
        reporter.finding(Finding::new(FindingKind::MissingPartition, path, fault));
    }
}

/// Checks the names in a data directory, and its text files.
fn data_dir(dir: &Path, reporter: &mut dyn Reporter) -> io::Result<()> {
    let mut entries = std::fs::read_dir(dir)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let (name, path) = (entry.file_name(), entry.path());
        let name = name.to_string_lossy();
        if is_of_system(&name) {
            continue;
        }
        if path.is_dir() || path.is_symlink() && PartitionDir::parse(&name).is_ok() {
            let is_known = name == KNOWN_DIR || name == crate::format::journal::DIR_NAME;
            if !is_known && let Err(error) = PartitionDir::parse(&name) {
                reporter.finding(Finding::new(FindingKind::Foreign, path, error));
            }
            continue;
        }
        let plain = name.strip_suffix(".tmp").unwrap_or(&name);
        if CHECKPOINTS.contains(&&*name) {
            parses(&path, FindingKind::Checkpoint, reporter, parse_offsets);
        } else if name == META {
            parses(&path, FindingKind::Checkpoint, reporter, MetaProperties::parse);
        } else if name.starts_with(PROBE_PREFIX) {
            let text = "left over from a disk probe; harmless, the next start removes it";
            reporter.note(&path, text.to_owned());
        } else if NodeFile::parse(&name) == Some(NodeFile::Bootstrap) {
            batches(&path, reporter);
        } else if !KNOWN_FILES.contains(&plain)
            && !CHECKPOINTS.contains(&plain)
            && !plain.starts_with(OWN_PREFIX)
            && NodeFile::parse(&name).is_none()
        {
            let fault = "a data directory has no file of this name";
            reporter.finding(Finding::new(FindingKind::Foreign, path, fault));
        }
    }
    Ok(())
}

/// Checks that a KRaft metadata file consists of valid batches.
pub(super) fn batches(path: &Path, reporter: &mut dyn Reporter) {
    let mut walk = match source::open(path).and_then(Walk::new) {
        Ok(walk) => walk,
        Err(error) => return reporter.finding(Finding::new(FindingKind::Unreadable, path, error)),
    };
    loop {
        let (pos, why) = match walk.next_item() {
            Ok(None) => return,
            Ok(Some(Item::Batch(batch))) => match batch.fault {
                None => continue,
                Some(why) => (batch.pos, why.to_string()),
            },
            Ok(Some(Item::Bad(bad))) => (bad.pos, bad.why.to_string()),
            Err(error) => {
                return reporter.finding(Finding::new(FindingKind::Unreadable, path, error));
            }
        };
        return reporter.finding(Finding::new(FindingKind::NodeFile, path, why).at(pos));
    }
}

/// Checks a text file with its parser from `format`.
fn parses<T>(path: &Path, kind: FindingKind, reporter: &mut dyn Reporter, parse: TextParser<T>) {
    text(path, kind, reporter, |bytes| parse(bytes).map(drop).map_err(|error| error.to_string()));
}

type TextParser<T> = fn(&[u8]) -> Result<T, TextError>;

/// Checks a small file with a parser.
pub fn text(
    path: &Path,
    kind: FindingKind,
    reporter: &mut dyn Reporter,
    parse: impl FnOnce(&[u8]) -> Result<(), String>,
) {
    match read_small(path) {
        Ok(Some(bytes)) => {
            if let Err(fault) = parse(&bytes) {
                reporter.finding(Finding::new(kind, path, fault));
            }
        }
        Ok(None) => {}
        Err(error) if is_read_error(&error) => reporter.finding(Finding::new(kind, path, error)),
        Err(error) => reporter.finding(Finding::new(FindingKind::Unreadable, path, error)),
    }
}
