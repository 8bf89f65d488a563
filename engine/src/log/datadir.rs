//! A data directory: its partition directories, `meta.properties`, checkpoints and clean-shutdown
//! marker. The server locks the directory and opens the logs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::create::{CreateError, METADATA_NAME};
use crate::format::checkpoint::{OffsetRow, TextError, parse_offsets, render_offsets};
use crate::format::identity::{MetaProperties, render_clean_shutdown};
use crate::format::journal;
use crate::format::name::{
    DirError, DirState, PartitionDir, SegmentFile, is_of_system, marked_dir_name,
};
use crate::format::random;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};
use crate::types::Offset;

pub const CLEAN_MARKER: &str = ".kafka_cleanshutdown";
pub const META: &str = "meta.properties";
/// The cache of tiered storage, in Kafka as here. It holds no log.
pub const REMOTE_CACHE_DIR: &str = "remote-log-index-cache";
/// The file that a data directory holds while a restore into it is unfinished.
pub const UNFINISHED_MARKER: &str = "ringlog-restoring";
/// A former owner moves its data into a subdirectory whose name is this, and the id of the commit
/// that fenced it.
pub const FENCED_PREFIX: &str = "ringlog-fenced.";
/// Kafka's KRaft metadata topic, whose directories ringlog leaves alone.
const METADATA_TOPIC: &str = "__cluster_metadata";
const TEXT_BYTES_MAX: usize = 64 << 20;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DataDirError {
    #[error("{what} {}: {errno}{}", path.display(), advice(what, path, *errno))]
    Io { what: &'static str, path: PathBuf, errno: Errno },
    #[error(
        "{}: {error}, but it holds a partition's files: restore its original name, or move it out \
         of the data directory",
        path.display()
    )]
    Foreign { path: PathBuf, error: DirError },
    #[error(
        "{} and {} hold the same partition: move the one that is out of date away",
        path.display(), other.display()
    )]
    Twice { path: PathBuf, other: PathBuf },
    #[error("{} already holds a log", path.display())]
    Exists { path: PathBuf },
    #[error("{}: {error}; {remedy}", path.display())]
    Text { path: PathBuf, error: TextError, remedy: &'static str },
}

impl DataDirError {
    /// Returns true for an I/O error or a corrupt file: this data directory is unusable, but others
    /// still work. The remaining errors are temporary or need an operator's decision.
    pub fn is_storage_failure(&self) -> bool {
        matches!(self, DataDirError::Io { .. } | DataDirError::Text { .. })
            && !self.is_no_space()
            && !self.is_of_process()
    }

    /// Returns true if the process ran out of descriptors or memory. The directory may be fine.
    pub fn is_of_process(&self) -> bool {
        self.errno().is_some_and(Errno::is_resource_limit)
    }

    pub fn errno(&self) -> Option<Errno> {
        match self {
            DataDirError::Io { errno, .. } => Some(*errno),
            _ => None,
        }
    }

    /// Returns true if the disk is full, which is temporary.
    pub fn is_no_space(&self) -> bool {
        self.errno().is_some_and(Errno::is_no_space)
    }
}

impl From<CreateError> for DataDirError {
    fn from(error: CreateError) -> DataDirError {
        match error {
            CreateError::Exists { path } => DataDirError::Exists { path },
            CreateError::Io { what, path, errno } => DataDirError::Io { what, path, errno },
        }
    }
}

/// Kafka's checkpoint files, each of which holds one offset per partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Checkpoint {
    RecoveryPoint,
    LogStart,
    /// High watermarks.
    Replication,
    /// The first offsets that are not compacted yet.
    Cleaner,
}

impl Checkpoint {
    pub const ALL: [Checkpoint; 4] = [
        Checkpoint::RecoveryPoint,
        Checkpoint::LogStart,
        Checkpoint::Replication,
        Checkpoint::Cleaner,
    ];

    pub fn file_name(self) -> &'static str {
        match self {
            Checkpoint::RecoveryPoint => "recovery-point-offset-checkpoint",
            Checkpoint::LogStart => "log-start-offset-checkpoint",
            Checkpoint::Replication => "replication-offset-checkpoint",
            Checkpoint::Cleaner => "cleaner-offset-checkpoint",
        }
    }

    /// Returns true if a corrupt checkpoint can be rebuilt from the logs. They don't record how
    /// much was flushed before a crash, nor where DeleteRecords has moved the log start offset.
    pub fn is_derived(self, was_clean: bool) -> bool {
        match self {
            Checkpoint::RecoveryPoint => was_clean,
            Checkpoint::LogStart => false,
            Checkpoint::Replication | Checkpoint::Cleaner => true,
        }
    }

    /// Tells the operator how to fix a corrupt checkpoint, and the consequences.
    const fn remedy(self) -> &'static str {
        match self {
            Checkpoint::RecoveryPoint => {
                "restore a valid copy, or remove it: the next start then scans every log in the \
                 directory"
            }
            Checkpoint::LogStart => {
                "restore a valid copy, or remove it: records that were deleted on request but are \
                 still in a first segment then reappear"
            }
            Checkpoint::Replication => {
                "remove it: high watermarks are then taken from the logs themselves"
            }
            Checkpoint::Cleaner => {
                "remove it: a broker then compacts the directory's topics from their start"
            }
        }
    }
}

/// Offsets by topic and partition.
pub type CheckpointOffsets = BTreeMap<(String, i32), Offset>;

/// A partition directory found in a data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionPath {
    pub topic: String,
    pub partition: i32,
    pub path: PathBuf,
    /// Only directories in the state `Current` are served.
    pub state: DirState,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataDir {
    path: PathBuf,
}

impl DataDir {
    pub fn new(path: impl Into<PathBuf>) -> DataDir {
        DataDir { path: path.into() }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn log_dir(&self, topic: &str, partition: i32) -> PathBuf {
        self.path.join(crate::format::name::dir_name(topic, partition))
    }

    /// Lists the partition directories. A log in a directory with an invalid name is an error,
    /// because its partition is unknown.
    pub fn scan<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<Vec<PartitionPath>, DataDirError> {
        self.scan_all(fs).map(|(logs, _)| logs)
    }

    /// Like [`DataDir::scan`], and also returns the unrecognised directories.
    pub fn scan_all<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<(Vec<PartitionPath>, Vec<PathBuf>), DataDirError> {
        let entries = fs.list(&self.path).map_err(io("listing", &self.path))?;
        let (mut found, mut others): (Vec<PartitionPath>, Vec<PathBuf>) = (Vec::new(), Vec::new());
        // Detects two directories for one partition, such as `t-1` and `t-01`.
        let mut current: BTreeMap<(String, i32), usize> = BTreeMap::new();
        for entry in entries {
            let path = self.path.join(&entry.name);
            let is_dir =
                entry.is_dir || entry.is_link && is_linked_partition(fs, &path, &entry.name);
            if !is_dir || entry.name == REMOTE_CACHE_DIR || entry.name == journal::DIR_NAME {
                continue;
            }
            let dir = match PartitionDir::parse(&entry.name) {
                Ok(dir) => dir,
                Err(_) if is_of_system(&entry.name) || entry.name.starts_with(FENCED_PREFIX) => {
                    continue;
                }
                Err(error) if holds_log(fs, &path) => {
                    return Err(DataDirError::Foreign { path, error });
                }
                Err(_) => {
                    others.push(path);
                    continue;
                }
            };
            if dir.topic == METADATA_TOPIC {
                continue;
            }
            let topic = dir.topic.to_string();
            if dir.state == DirState::Current
                && let Some(at) = current.insert((topic.clone(), dir.partition), found.len())
            {
                return Err(DataDirError::Twice { path, other: found[at].path.clone() });
            }
            found.push(PartitionPath { topic, partition: dir.partition, path, state: dir.state });
        }
        Ok((found, others))
    }

    /// Renames a partition directory to a unique `-delete` name, as Kafka does. The rename is
    /// durable after [`DataDir::sync`].
    pub fn set_aside<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        topic: &str,
        partition: i32,
        from: &Path,
    ) -> Result<PathBuf, DataDirError> {
        let name = marked_dir_name(topic, partition, random::uuid().as_u128(), DirState::Delete);
        let to = self.path.join(name);
        fs.rename(from, &to).map_err(io("renaming", from))?;
        Ok(to)
    }

    /// Calls `fsync` on the directory, which makes its entries durable.
    pub fn sync<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<(), DataDirError> {
        fs.sync_dir(&self.path).map_err(io("syncing", &self.path))
    }

    /// Returns true if the clean-shutdown marker exists.
    pub fn has_clean_marker<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> bool {
        fs.stat(&self.path.join(CLEAN_MARKER)).is_ok()
    }

    /// Durably removes the clean-shutdown marker, and returns whether it existed. This must precede
    /// every append, or a crash would look like a clean shutdown.
    pub fn take_clean_marker<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<bool, DataDirError> {
        let path = self.path.join(CLEAN_MARKER);
        match fs.unlink(&path) {
            Err(Errno::ENOENT) => return Ok(false),
            gone => gone.map_err(io("removing", &path))?,
        }
        self.sync(fs)?;
        Ok(true)
    }

    /// Durably writes the clean-shutdown marker. This is the last step of a shutdown, and only
    /// allowed if every log in the directory closed cleanly.
    pub fn write_clean_marker<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<(), DataDirError> {
        let path = self.path.join(CLEAN_MARKER);
        let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
        let file = fs.open(&path, how).map_err(io("creating", &path))?;
        let written = fs
            .write_at(file, 0, render_clean_shutdown(-1).as_bytes())
            .and_then(|()| fs.fdatasync(file));
        fs.close(file).map_err(io("closing", &path))?;
        written.map_err(io("writing", &path))?;
        self.sync(fs)
    }

    /// Reads a checkpoint; a missing file counts as empty. A corrupt file is an error, because it
    /// is replaced atomically and no crash can tear it. See also [`Checkpoint::is_derived`].
    pub fn read_checkpoint<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        which: Checkpoint,
    ) -> Result<CheckpointOffsets, DataDirError> {
        let path = self.path.join(which.file_name());
        let bytes = fs.read_file(&path, TEXT_BYTES_MAX).map_err(io("reading", &path))?;
        self.parse_checkpoint(which, &bytes.unwrap_or_default())
    }

    pub fn parse_checkpoint(
        &self,
        which: Checkpoint,
        bytes: &[u8],
    ) -> Result<CheckpointOffsets, DataDirError> {
        let path = self.path.join(which.file_name());
        let rows = parse_offsets(bytes).map_err(|error| DataDirError::Text {
            path,
            error,
            remedy: which.remedy(),
        })?;
        let row = |row: OffsetRow| Some(((row.topic, row.partition), Offset::new(row.offset)?));
        Ok(rows.into_iter().filter_map(row).collect())
    }

    /// Creates missing checkpoints as empty files, as Kafka does at startup.
    pub fn make_checkpoints<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<(), DataDirError> {
        for which in Checkpoint::ALL {
            let path = self.path.join(which.file_name());
            match fs.stat(&path) {
                Err(Errno::ENOENT) => {}
                known => {
                    known.map_err(io("looking at", &path))?;
                    continue;
                }
            }
            let how = OpenHow { write: true, create: true, ..OpenHow::default() };
            let made = fs.open(&path, how).and_then(|file| fs.close(file));
            made.map_err(io("creating", &path))?;
        }
        Ok(())
    }

    pub fn replace_checkpoint<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        which: Checkpoint,
        offsets: &CheckpointOffsets,
    ) -> Result<(), DataDirError> {
        let path = self.path.join(which.file_name());
        fs.replace_file(&path, render_checkpoint(offsets).as_bytes()).map_err(io("writing", &path))
    }

    /// Reads `meta.properties`. Returns `None` for a new directory.
    pub fn read_meta<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
    ) -> Result<Option<MetaProperties>, DataDirError> {
        let path = self.path.join(META);
        let bytes = fs.read_file(&path, TEXT_BYTES_MAX).map_err(io("reading", &path))?;
        bytes.map(|bytes| MetaProperties::parse(&bytes)).transpose().map_err(|error| {
            let remedy = "restore a valid copy";
            DataDirError::Text { path, error, remedy }
        })
    }

    pub fn write_meta<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        meta: &MetaProperties,
        comment: &str,
    ) -> Result<(), DataDirError> {
        let path = self.path.join(META);
        fs.replace_file(&path, meta.render(comment).as_bytes()).map_err(io("writing", &path))
    }
}

pub fn render_checkpoint(offsets: &CheckpointOffsets) -> String {
    let row = |((topic, partition), offset): (&(String, i32), &Offset)| OffsetRow {
        topic: topic.clone(),
        partition: *partition,
        offset: offset.get(),
    };
    render_offsets(&Vec::from_iter(offsets.iter().map(row)))
}

/// The way on after a read error in a checkpoint or a journal file.
fn advice(what: &str, path: &Path, errno: Errno) -> String {
    let checkpoint = Checkpoint::ALL.into_iter().find(|which| path.ends_with(which.file_name()));
    let journal = path.parent().filter(|dir| dir.ends_with(journal::DIR_NAME));
    match (checkpoint, journal.and_then(Path::parent)) {
        _ if what != "reading" || errno != Errno::EIO => String::new(),
        (Some(which), _) => format!("; {}", which.remedy()),
        (_, Some(dir)) => format!(
            "; the unreadable block may have acked records. The next start tries again. If the \
             error lasts, give them up with `ringlog repair {}`",
            dir.display()
        ),
        _ => String::new(),
    }
}

/// Returns true if a symbolic link stands for a partition's directory, as a Kafka broker allows.
fn is_linked_partition<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path, name: &str) -> bool {
    if PartitionDir::parse(name).is_err() {
        return false;
    }
    let has_files = fs.list(path).is_ok_and(|all| all.iter().any(|it| !is_of_system(&it.name)));
    if !has_files {
        let path = path.display();
        tracing::warn!("{path} is a link that leads to no files: mount its drive, and restart");
    }
    has_files
}

/// Returns true if `dir` holds a partition's files, and false also if it cannot be listed.
pub fn holds_log<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> bool {
    let of_log = |name: &str| name == METADATA_NAME || SegmentFile::parse(name).is_some();
    fs.list(dir)
        .is_ok_and(|entries| entries.iter().any(|entry| !entry.is_dir && of_log(&entry.name)))
}

/// Returns a function that adds the action and the path to an errno.
pub fn io(what: &'static str, path: &Path) -> impl FnOnce(Errno) -> DataDirError {
    let path = path.to_path_buf();
    move |errno| DataDirError::Io { what, path, errno }
}
