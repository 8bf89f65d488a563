//! `ringlog index-rebuild`: locks the data directory, then has [`crate::tools::rebuild`] rebuild a
//! partition's indexes and producer snapshots from its log.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;

use super::args::directory;
use super::output::print_line;
use super::output::progress::ScanProgress;
use super::{Failure, interrupt};
use crate::format::index::IndexLimits;
use crate::format::name::PartitionDir;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::io::process::owner::switch_to_owner;
use crate::server::dirs::read_stopped_topics;
use crate::tools::findings::{Finding, Reporter};
use crate::tools::partition::{is_data_dir, real_path};
use crate::tools::rebuild::{self, Change, RebuildOptions};
use crate::tools::verify;

/// The default of `index.interval.bytes`.
const INTERVAL_BYTES: u32 = 4096;
/// The default of `segment.index.bytes`.
const INDEX_BYTES: u32 = 10 << 20;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog index-rebuild d/events-0 --dry-run
  ringlog index-rebuild d/events-0
  ringlog index-rebuild d/events-0 --all --index-interval-bytes 512

It rebuilds .index, .timeindex, .txnindex and .snapshot files as a broker's
recovery does: those that `ringlog verify` finds invalid, or every one with
--all. It never modifies a log. Stop the server first. After an unclean shutdown
it leaves the files of segments that may be unflushed to the server's recovery.
It changes no file from a damaged segment on, because `ringlog repair` needs
them.")]
pub struct IndexRebuildArgs {
    /// The directory of a partition.
    #[arg(value_name = "PARTITION_DIR", value_parser = directory)]
    dir: PathBuf,
    /// Rebuild valid files too.
    #[arg(long)]
    all: bool,
    /// Only report what would change.
    #[arg(long)]
    dry_run: bool,
    /// Bytes of log between index entries. Default: the topic's setting, or 4096.
    #[arg(long, value_name = "N",
        value_parser = clap::value_parser!(u32).range(..=i64::from(i32::MAX)))]
    index_interval_bytes: Option<u32>,
    /// Maximum index size in bytes. Default: the topic's setting, or 10485760.
    #[arg(long, value_name = "N",
        value_parser = clap::value_parser!(u32).range(4..=i64::from(i32::MAX)))]
    segment_index_bytes: Option<u32>,
}

pub fn run(args: &IndexRebuildArgs) -> Result<(), Failure> {
    let dir = real_path(&args.dir)?;
    let root = if args.dry_run { None } else { enter(&args.dir)? };
    let _lock = root.as_deref().map(lock).transpose()?;
    let known = settings(&dir).unwrap_or_default();
    let own = |name: &str| known.get(name).and_then(|value| value.parse().ok());
    let interval = args.index_interval_bytes.or_else(|| own("index.interval.bytes"));
    let index_bytes = args.segment_index_bytes.or_else(|| own("segment.index.bytes"));
    let limits = IndexLimits {
        interval_bytes: interval.unwrap_or(INTERVAL_BYTES),
        index_bytes_max: index_bytes.unwrap_or(INDEX_BYTES) as usize,
    };
    let options = RebuildOptions { limits, all: args.all, dry_run: args.dry_run };
    let mut bar = Bar(ScanProgress::new(verify::log_bytes(&args.dir)?), Vec::new());
    interrupt::abort_with({
        let bar = bar.0.clone();
        move || format!("{}. No file is incomplete; to go on, run this again", bar.describe())
    });
    let changes = rebuild::run(&args.dir, &options, &mut bar)?;
    bar.0.end();
    for change in &changes {
        print_line(&tell(change))?;
    }
    bar.1.iter().try_for_each(|note| print_line(note))?;
    let done = if args.dry_run { "would change" } else { "changed" };
    print_line(&format!("{}: files {done}: {}", args.dir.display(), changes.len()))
}

/// Reads the topic's setting overrides from the server's topic file, if that exists.
fn settings(dir: &Path) -> Option<BTreeMap<String, String>> {
    let topic = PartitionDir::parse(dir.file_name()?.to_str()?).ok()?.topic;
    Some(read_stopped_topics(dir.parent()?)?.find(topic)?.configs.clone())
}

/// Continues as the user of the data directory that contains `dir`, or else as that of `dir`.
/// Returns that data directory.
pub(super) fn enter(dir: &Path) -> Result<Option<PathBuf>, Failure> {
    let real = real_path(dir)?;
    let root = real.parent().filter(|root| is_data_dir(root));
    switch_to_owner(root.unwrap_or(dir), &[dir])?;
    Ok(root.map(Path::to_path_buf))
}

fn lock(root: &Path) -> Result<DirLock, Failure> {
    DirLock::acquire(root, WithoutLocks::Refuse)
        .map_err(|error| Failure(format!("{error}; stop the server first")))
}

fn tell(change: &Change) -> String {
    let path = change.path.display();
    match (change.bytes_before, change.bytes) {
        (None, Some(bytes)) => format!("{path}: new, {bytes} bytes"),
        (Some(before), Some(bytes)) => format!("{path}: {before} bytes before, {bytes} now"),
        (_, None) => format!("{path}: removed"),
    }
}

/// The progress bar, and the notes that are printed after it.
struct Bar(ScanProgress, Vec<String>);

impl Reporter for Bar {
    fn finding(&mut self, _: Finding) {}

    fn note(&mut self, path: &Path, text: String) {
        self.1.push(format!("{}: {text}", path.display()));
    }

    fn progress(&mut self, bytes: u64) {
        self.0.add(bytes);
    }
}
