//! Lists a partition directory, and reads its rows in the data directory's checkpoints.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::source;
use crate::format::STATE_BYTES_MAX;
use crate::format::checkpoint::{EpochCache, parse_offsets};
use crate::format::cut_name::CutFile;
use crate::format::damage;
use crate::format::name::{
    FileKind, FileState, PartitionDir, SegmentFile, file_name, is_of_system,
};
use crate::format::node_file::NodeFile;
use crate::format::remote::{
    COMPACTED_FILE, Document, EARLIER_BATCHES_FILE, RemoteSegment, SAVED_MANIFEST_FILE,
    SavedManifest,
};
use crate::format::txn_index::CHECKSUMS_FILE;

pub const CLEAN_MARKER: &str = ".kafka_cleanshutdown";
pub const EPOCHS: &str = "leader-epoch-checkpoint";
pub const METADATA: &str = "partition.metadata";
/// The checkpoint files for recovery point, high watermark, log start and compacted offset.
pub const CHECKPOINTS: [&str; 4] = [
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
    "log-start-offset-checkpoint",
    "cleaner-offset-checkpoint",
];

/// The files of a segment.
#[derive(Clone, Debug, Default)]
pub struct SegmentFiles {
    pub base_offset: i64,
    /// Length of the log, or `None` if it is missing.
    pub log_bytes: Option<u64>,
    /// Lengths of the other files, by kind.
    pub others: BTreeMap<FileKind, u64>,
}

/// A side file with bytes that recovery cut off a log.
#[derive(Clone, Debug)]
pub struct ListedCut {
    pub path: PathBuf,
    pub origin: CutFile,
    pub bytes: u64,
    pub modified: Option<std::time::SystemTime>,
}

#[derive(Clone, Debug, Default)]
pub struct Listing {
    pub dir: PathBuf,
    /// The segments, by base offset.
    pub segments: BTreeMap<i64, SegmentFiles>,
    /// Lengths of the producer snapshots, by offset.
    pub snapshots: BTreeMap<i64, u64>,
    pub cuts: Vec<ListedCut>,
    pub guesses: Vec<damage::Provisional>,
    /// Files that were renamed and will soon be deleted, with their lengths.
    pub deleted: Vec<(PathBuf, u64)>,
    /// Unfinished `.cleaned` files of a compaction or index write. The next start removes them.
    pub cleaned: Vec<PathBuf>,
    /// Finished `.swap` files of a compaction, not yet renamed into place.
    pub swaps: Vec<PathBuf>,
    /// KRaft metadata snapshots, which consist of batches like a log.
    pub metadata_snapshots: Vec<PathBuf>,
    pub foreign: Vec<PathBuf>,
    /// The saved manifest of a tiered partition, or the reason why it cannot be read.
    pub remote: Option<Result<SavedManifest, String>>,
}

impl Listing {
    /// Lists a directory without opening any file in it but the saved manifest.
    pub fn read(dir: &Path) -> io::Result<Listing> {
        let mut listing = Listing { dir: dir.to_path_buf(), ..Listing::default() };
        let mut entries = fs::read_dir(dir)?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let name = entry.file_name();
            let name = name.to_string_lossy();
            if is_of_system(&name) {
                continue;
            }
            // The file may be gone, because a live server has just deleted it.
            let Ok(metadata) = entry.metadata() else { continue };
            listing.put(&name, &metadata);
        }
        let saved = read_small(&dir.join(SAVED_MANIFEST_FILE)).map_err(|error| error.to_string());
        let parse = |bytes: Vec<u8>| SavedManifest::parse(&bytes).map_err(|why| why.to_string());
        listing.remote = saved.transpose().map(|bytes| bytes.and_then(parse));
        // An evicted segment leaves its `.txnindex` behind, which is no orphan.
        for base in listing.evicted(None).iter().map(|row| row.base).collect::<Vec<_>>() {
            let is_all_left = |files: &SegmentFiles| files.others.keys().eq([&FileKind::TxnIndex]);
            if listing.segments.get(&base).is_some_and(is_all_left) {
                listing.segments.remove(&base);
            }
        }
        Ok(listing)
    }

    /// The segments that are only in the object store, given the checkpointed log start offset.
    pub(crate) fn evicted(&self, log_start: Option<i64>) -> &[RemoteSegment] {
        let Some(Ok(saved)) = &self.remote else { return &[] };
        let first_local = self.log_bases().first().copied().unwrap_or(i64::MAX);
        saved.manifest.segments_between(saved.log_start(log_start), first_local)
    }

    fn put(&mut self, name: &str, metadata: &fs::Metadata) {
        let path = self.dir.join(name);
        let bytes = metadata.len();
        if metadata.is_dir() {
            return self.foreign.push(path);
        }
        if damage::Suspect::parse(name).is_some() {
            return;
        }
        if let Some(guess) = damage::Provisional::parse(name) {
            return self.guesses.push(guess);
        }
        if let Some(origin) = CutFile::parse(name) {
            let modified = metadata.modified().ok();
            return self.cuts.push(ListedCut { path, origin, bytes, modified });
        }
        let known = [
            EPOCHS,
            METADATA,
            damage::FILE_NAME,
            CHECKSUMS_FILE,
            SAVED_MANIFEST_FILE,
            COMPACTED_FILE,
            EARLIER_BATCHES_FILE,
        ];
        let temporary = name.strip_suffix(".tmp").is_some_and(|name| known.contains(&name));
        let Some(file) = SegmentFile::parse(name) else {
            match NodeFile::parse(name) {
                Some(NodeFile::MetadataSnapshot { .. }) => self.metadata_snapshots.push(path),
                Some(NodeFile::Text | NodeFile::Passing) => {}
                _ if known.contains(&name) || temporary => {}
                _ => self.foreign.push(path),
            }
            return;
        };
        match (file.state, file.kind) {
            (FileState::Deleted, _) => self.deleted.push((path, bytes)),
            (FileState::Cleaned, _) => self.cleaned.push(path),
            (FileState::Swap, _) => self.swaps.push(path),
            (FileState::Live, FileKind::Snapshot) => {
                self.snapshots.insert(file.offset, bytes);
            }
            (FileState::Live, kind) => {
                let base_offset = file.offset;
                let segment = self
                    .segments
                    .entry(base_offset)
                    .or_insert_with(|| SegmentFiles { base_offset, ..SegmentFiles::default() });
                match kind {
                    FileKind::Log => segment.log_bytes = Some(bytes),
                    kind => drop(segment.others.insert(kind, bytes)),
                }
            }
        }
    }

    pub fn path(&self, base_offset: i64, kind: FileKind) -> PathBuf {
        self.dir.join(file_name(base_offset, kind))
    }

    /// The base offset of the last segment that has a log.
    pub fn last_base(&self) -> Option<i64> {
        self.log_bases().pop()
    }

    /// Returns the base offsets of the segments that have a log, in order.
    pub(super) fn log_bases(&self) -> Vec<i64> {
        let with_log = self.segments.values().filter(|segment| segment.log_bytes.is_some());
        with_log.map(|segment| segment.base_offset).collect()
    }

    /// Returns the total length of the `.log` files.
    pub(super) fn log_bytes(&self) -> u64 {
        self.segments.values().filter_map(|segment| segment.log_bytes).sum()
    }
}

/// Reads a whole small file. Returns `None` if there is no such file.
pub fn read_small(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let Some(file) = source::open_optional(path)? else { return Ok(None) };
    let mut bytes = Vec::new();
    file.take(STATE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > STATE_BYTES_MAX {
        return Err(io::Error::other(format!("longer than {STATE_BYTES_MAX} bytes")));
    }
    Ok(Some(bytes))
}

/// Reads a partition's leader epoch checkpoint. A missing file counts as empty.
pub(super) fn read_epochs(dir: &Path) -> Result<EpochCache, String> {
    let bytes = read_small(&dir.join(EPOCHS)).map_err(|error| error.to_string())?;
    EpochCache::parse(&bytes.unwrap_or_default()).map_err(|error| error.to_string())
}

/// Returns the last component of a path, for display.
pub(super) fn base_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// A cache of parsed checkpoint files. Parsing them again for each of ten thousand partitions would
/// take minutes.
#[derive(Default)]
pub struct Checkpoints(BTreeMap<PathBuf, (Stamp, Rows)>);

/// Inode, length and mtime. At least one changes when a file is replaced.
type Stamp = (u64, u64, i64, i64);
type Rows = BTreeMap<(String, i32), i64>;

impl Checkpoints {
    /// The offset of a partition in a checkpoint. A checkpoint that cannot be read counts as empty.
    fn offset(&mut self, path: &Path, partition: &PartitionDir<'_>) -> Option<i64> {
        let found = fs::metadata(path).ok()?;
        let stamp = (found.ino(), found.len(), found.mtime(), found.mtime_nsec());
        if self.0.get(path).is_none_or(|(known, _)| *known != stamp) {
            let bytes = read_small(path).ok().flatten().unwrap_or_default();
            let rows = parse_offsets(&bytes).unwrap_or_default().into_iter();
            let rows = rows.map(|row| ((row.topic, row.partition), row.offset)).collect();
            self.0.insert(path.to_path_buf(), (stamp, rows));
        }
        let (_, rows) = self.0.get(path)?;
        rows.get(&(partition.topic.to_owned(), partition.partition)).copied()
    }
}

/// A partition's checkpointed state. All fields are `None` outside a data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckpointedState {
    /// Whether the clean-shutdown marker exists.
    pub clean: Option<bool>,
    pub recovery_point: Option<i64>,
    pub high_watermark: Option<i64>,
    pub log_start: Option<i64>,
    /// The offset up to which the log is compacted.
    pub compacted_to: Option<i64>,
}

impl CheckpointedState {
    /// Reads the data directory above `dir`. Checkpoints that cannot be read count as empty.
    pub fn read(dir: &Path, checkpoints: &mut Checkpoints) -> CheckpointedState {
        let full = real_path(dir).unwrap_or_else(|_| dir.to_path_buf());
        let (Some(root), Some(name)) = (full.parent(), full.file_name()) else {
            return CheckpointedState::default();
        };
        let is_data_dir = is_data_dir(root);
        let name = name.to_string_lossy();
        let Some(partition) = PartitionDir::parse(&name).ok().filter(|_| is_data_dir) else {
            return CheckpointedState::default();
        };
        let mut offset = |file: &str| checkpoints.offset(&root.join(file), &partition);
        let [recovery, replication, log_start, cleaner] = CHECKPOINTS;
        CheckpointedState {
            clean: Some(root.join(CLEAN_MARKER).exists()),
            recovery_point: offset(recovery),
            high_watermark: offset(replication),
            log_start: offset(log_start),
            compacted_to: offset(cleaner),
        }
    }
}

/// Returns true if a directory holds partitions and is not one itself.
pub fn is_data_dir(dir: &Path) -> bool {
    let marks = ["meta.properties", CLEAN_MARKER].into_iter().chain(CHECKPOINTS);
    marks.map(|name| dir.join(name)).any(|path| path.is_file())
}

/// Resolves the path of a partition's directory, but not its link in a data directory.
pub fn real_path(dir: &Path) -> io::Result<PathBuf> {
    let whole = std::path::absolute(dir)?;
    match whole.parent().filter(|parent| is_data_dir(parent)).zip(whole.file_name()) {
        Some((parent, name)) => Ok(fs::canonicalize(parent)?.join(name)),
        None => fs::canonicalize(dir),
    }
}

/// Returns true if a directory has files that only a partition has.
fn holds_log(dir: &Path) -> bool {
    let names = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.file_name());
    names.into_iter().any(|name| SegmentFile::parse(&name.to_string_lossy()).is_some())
}

/// Returns the partition directories in `dir`, sorted, or `dir` alone if it is one itself.
pub fn partition_dirs(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut dirs = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name();
        let name = name.to_string_lossy();
        let is_one = PartitionDir::parse(&name).is_ok() && entry.path().is_dir();
        if is_one && (!is_of_system(&name) || holds_log(&entry.path())) {
            dirs.push(entry.path());
        }
    }
    if dirs.is_empty() && !is_data_dir(dir) {
        return Ok(vec![dir.to_path_buf()]);
    }
    dirs.sort();
    Ok(dirs)
}
