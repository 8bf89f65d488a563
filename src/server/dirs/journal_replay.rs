//! Replays the previous run's journals into the segments, before any log is opened.
//!
//! Every entry is written, whatever the segment appears to hold: after a failed `fdatasync` the
//! page cache has bytes that the disk lacks. Journal files are removed only after the segments are
//! flushed, and replay is idempotent, so a crash during replay is safe.
//!
//! Entries that cannot be applied are copied to a new journal file. Their partitions stay offline
//! until a later startup applies them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::{DataDirs, DirResult, FoundPartition, Unservable};
use crate::format::journal::{
    self, CommitEnd, HeaderError, JournalEntry, JournalFile, PartitionKey,
};
use crate::format::journal::{BLOCK_BYTES, COMMIT_HEAD_BYTES, ENTRY_HEAD_BYTES, FILE_BYTES_MAX};
use crate::format::journal::{DIR_NAME, EXTENSION, GUARD_NAME};
use crate::format::name::{FileKind, SegmentFile, file_name};
use crate::io::blocking::BlockingFs;
use crate::io::host::kernel;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io, Op};
use crate::log::datadir::io;
use crate::server::topic_file::{TopicFile, topic_id};
use crate::types::Offset;

/// With less free space than this, journal files are truncated before the replay.
const SPACE_BYTES_MIN: u64 = 1 << 30;

/// A partition that has journal entries.
struct Target {
    topic: String,
    /// The partition's directory, or the reason why its entries cannot be applied.
    dir: Result<PathBuf, String>,
    /// The end offset of the last entry.
    end: i64,
}

/// Finds the partition for a journal key. Returns `None` if its topic was deleted.
type Resolver<'r> = &'r dyn Fn(PartitionKey) -> Option<Target>;

struct Replay<'r, 'b, I: Io> {
    b: BlockingFs<'b, I>,
    dir: PathBuf,
    resolve: Resolver<'r>,
    targets: BTreeMap<PartitionKey, Option<Target>>,
    /// Segments with unflushed writes, by partition and base offset.
    open: BTreeMap<(PartitionKey, i64), FileId>,
    open_max: usize,
    /// Journal files that have commits or damage.
    live: Vec<PathBuf>,
    damaged: BTreeSet<PathBuf>,
    bytes: u64,
}

/// A data directory's journal whose entries are flushed to their segments, and whose files are not
/// removed yet.
pub(crate) struct ReplayedJournal {
    targets: Vec<(u32, Target)>,
    /// Journal files whose entries are all applied or copied to another file.
    applied: Vec<PathBuf>,
    damaged: BTreeSet<PathBuf>,
}

impl ReplayedJournal {
    /// Replays the journal of directory `at`. Returns `None` if it has none or is offline.
    pub fn apply<I: Io>(
        mut b: BlockingFs<'_, I>,
        dirs: &DataDirs,
        at: usize,
        file: &TopicFile,
        unservable: &Unservable,
    ) -> DirResult<Option<ReplayedJournal>> {
        let Some(data_dir) = dirs.online(at) else { return Ok(None) };
        let dir = data_dir.path().join(DIR_NAME);
        let Some(files) = list(&mut b, &dir)? else { return Ok(None) };
        let key = |name: &str, id: &str| PartitionKey::new(topic_id(id).into_bytes(), name, 0);
        let by_key: HashMap<_, _> = file.topics.iter().map(|t| (key(&t.name, &t.id), t)).collect();
        let resolve = |partition: PartitionKey| {
            let Some(topic) = by_key.get(&PartitionKey { index: 0, ..partition }) else {
                return unlisted_partition(data_dir.partitions(), unservable, partition);
            };
            let (name, index) = (&topic.name, partition.index);
            let dir = match (unservable.get(&(name.clone(), index)), dirs.place(name, index)) {
                (Some(why), _) => Err(why.clone()),
                (None, Some(place)) if place == at => Ok(data_dir.log_dir(name, index)),
                // The partition may have taken appends there while this journal was offline.
                (None, Some(_)) => {
                    Err("it was moved to another data directory: move it back".into())
                }
                (None, None) => Err(dirs.why_missing(file, topic, index)),
            };
            Some(Target { topic: name.clone(), dir, end: 0 })
        };
        let started = b.io.now();
        let mut replay = Replay {
            b,
            dir,
            resolve: &resolve,
            targets: BTreeMap::new(),
            open: BTreeMap::new(),
            open_max: kernel::nofile().soft.map_or(8192, |limit| (limit / 2).min(8192)) as usize,
            live: Vec::new(),
            damaged: BTreeSet::new(),
            bytes: 0,
        };
        let replayed = replay.run(&files)?;
        if replay.bytes > 0 {
            let took = std::time::Duration::from_millis(replay.b.io.now().since(started).0 / 1000);
            let (bytes, partitions) = (replay.bytes, replayed.targets.len());
            tracing::info!(
                "{}: replayed {bytes} bytes of the journal into {partitions} logs in {took:?}",
                data_dir.path().display()
            );
        }
        Ok(Some(replayed))
    }

    pub fn has_damage(&self) -> bool {
        !self.damaged.is_empty()
    }

    /// Checkpoints the replayed offsets, then removes the journal files. Partitions whose entries
    /// could not be applied become unservable.
    pub fn finish<I: Io>(
        self,
        b: &mut BlockingFs<'_, I>,
        dirs: &mut DataDirs,
        at: usize,
        unservable: &mut Unservable,
    ) -> DirResult {
        let ReplayedJournal { targets, applied, damaged } = self;
        let data_dir = &dirs.dirs[at].path.clone();
        let dir = data_dir.join(DIR_NAME);
        let mut ends = Vec::new();
        for (index, Target { topic, dir: outcome, end }) in targets {
            match outcome {
                Ok(_) => ends.extend(Offset::new(end).map(|end| (topic, index, end))),
                Err(why) => {
                    let why = format!(
                        "{} has acked records for it that could not be written: {why}. Fix that \
                         and restart, or delete the topic",
                        dir.display()
                    );
                    unservable.insert((topic, index), why);
                }
            }
        }
        dirs.record_replayed(b, &ends)?;
        for path in damaged.iter().filter(|path| applied.contains(path)) {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let kept = data_dir.join(format!("ringlog-{name}.damaged"));
            b.rename(path, &kept).map_err(io("renaming", path))?;
            b.sync_dir(data_dir).map_err(io("syncing", data_dir))?;
            tracing::error!("the damaged journal file is kept as {}", kept.display());
        }
        for path in applied.iter().filter(|path| !damaged.contains(*path)) {
            b.unlink(path).map_err(io("removing", path))?;
        }
        b.sync_dir(&dir).map_err(io("syncing", &dir))?;
        remove_if_empty(b, data_dir).map(drop)
    }
}

/// Finds a partition that is on disk although its topic id is not in the topic file. It was not
/// deleted, so its entries are kept.
fn unlisted_partition(
    found: &[FoundPartition],
    unservable: &Unservable,
    key: PartitionKey,
) -> Option<Target> {
    let is_owner = |one: &&FoundPartition| {
        let id = one.topic_id.clone().ok().flatten().map_or(key.topic_id, |id| id.into_bytes());
        one.index == key.index && PartitionKey::new(id, &one.topic, one.index) == key
    };
    let topic = found.iter().find(is_owner)?.topic.clone();
    let why = unservable.get(&(topic.clone(), key.index))?.clone();
    Some(Target { topic, dir: Err(why), end: 0 })
}

impl<I: Io> Replay<'_, '_, I> {
    fn run(&mut self, files: &[PathBuf]) -> DirResult<ReplayedJournal> {
        let (mut ends, mut named) = (Vec::new(), Vec::new());
        files.iter().try_for_each(|path| self.free_space(path))?;
        for path in files {
            let bytes = read(&mut self.b, path)?;
            match JournalFile::parse(&bytes) {
                Ok(file) if file.commits.is_empty() && file.damage.is_none() => {
                    self.b.unlink(path).map_err(io("removing", path))?;
                    continue;
                }
                Ok(file) => {
                    let damage = file.damage.or(file.inconsistent_commit());
                    damage.into_iter().for_each(|pos| self.report_damage(path, pos));
                    ends.push((path, file.end));
                    named.extend(file.previous());
                    self.apply_file(&file);
                }
                Err(HeaderError::Damaged) => self.report_damage(path, 0),
                Err(error) => {
                    tracing::error!("{}: {error}", path.display());
                    return Err(io("reading", path)(Errno::EINVAL));
                }
            }
            self.live.push(path.clone());
        }
        for (path, end) in ends {
            if named.iter().any(|named| end.is_short_of(*named)) {
                self.report_damage(path, end.pos);
            }
        }
        self.flush_segments();
        if let Err(error) = self.save_unapplied() {
            // The old files stay and will be replayed again, so none of their partitions may
            // change.
            let why = format!("saving the entries of another partition: {error}");
            self.targets.values_mut().flatten().for_each(|one| one.fail(|| why.clone()));
            self.live.clear();
        }
        let targets = std::mem::take(&mut self.targets).into_iter();
        Ok(ReplayedJournal {
            targets: targets.filter_map(|(key, target)| Some((key.index, target?))).collect(),
            applied: std::mem::take(&mut self.live),
            damaged: std::mem::take(&mut self.damaged),
        })
    }

    /// On a nearly full disk, truncates a journal file after its last commit.
    fn free_space(&mut self, path: &Path) -> DirResult {
        if self.b.io.usable_bytes(&self.dir).is_none_or(|bytes| bytes >= SPACE_BYTES_MIN) {
            return Ok(());
        }
        let bytes = read(&mut self.b, path)?;
        let Ok(JournalFile { end, damage: None, .. }) = JournalFile::parse(&bytes) else {
            return Ok(());
        };
        let how = OpenHow { write: true, ..OpenHow::default() };
        let file = self.b.open(path, how).map_err(io("opening", path))?;
        let cut = self.b.truncate(file, end.pos.min(bytes.len() as u64));
        cut.and(self.b.close(file)).map_err(io("truncating", path))
    }

    fn report_damage(&mut self, path: &Path, pos: u64) {
        tracing::error!(
            "{}: the journal is damaged at byte {pos}. Acked records that had not reached their \
             segments before a power cut may be lost; all others are replayed. Check the disk",
            path.display()
        );
        self.damaged.insert(path.to_path_buf());
    }

    /// Writes each run of adjacent entries with one system call.
    fn apply_file(&mut self, file: &JournalFile<'_>) {
        let mut entries: Vec<_> = file.entries().filter(|entry| entry.is_consistent()).collect();
        entries.sort_by_key(|entry| (entry.head.partition, entry.head.segment, entry.head.pos));
        let follows = |a: &&JournalEntry<'_>, b: &&JournalEntry<'_>| {
            (a.head.partition, a.head.segment) == (b.head.partition, b.head.segment)
                && a.head.pos.checked_add(a.head.len) == Some(b.head.pos)
        };
        let mut bytes = Vec::new();
        for run in entries.chunk_by(follows) {
            let (first, last) = (run[0].head, run[run.len() - 1].head);
            let target = self.targets.entry(first.partition);
            let target = target.or_insert_with(|| (self.resolve)(first.partition));
            let Some(Target { dir: Ok(dir), end, .. }) = target else { continue };
            *end = last.next_offset.max(*end);
            let path = dir.join(file_name(first.segment, FileKind::Log));
            bytes.clear();
            run.iter().for_each(|entry| bytes.extend_from_slice(entry.batches));
            let written = self.segment(first.partition, first.segment, &path).and_then(|file| {
                file.map_or(Ok(()), |file| self.b.write_at(file, u64::from(first.pos), &bytes))
            });
            match written {
                Ok(()) => self.bytes += bytes.len() as u64,
                Err(errno) => self.fail(first.partition, first.segment, errno),
            }
        }
    }

    /// Opens a segment. Returns `None` if retention has deleted it. A segment that is missing for
    /// another reason is recreated, so that its journaled records are served.
    fn segment(
        &mut self,
        key: PartitionKey,
        base: i64,
        path: &Path,
    ) -> Result<Option<FileId>, Errno> {
        if let Some(file) = self.open.get(&(key, base)) {
            return Ok(Some(*file));
        }
        if self.open.len() >= self.open_max {
            self.flush_segments();
        }
        let how = OpenHow { write: true, ..OpenHow::default() };
        let file = match self.b.open(path, how) {
            Err(Errno::ENOENT) => {
                let dir = path.parent().unwrap_or(path);
                let names = self.b.list(dir)?;
                let files = names.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
                let mut logs =
                    files.filter(|one| *one == SegmentFile::live(one.offset, FileKind::Log));
                if logs.next().is_some_and(|first| first.offset > base) {
                    return Ok(None);
                }
                tracing::error!("{} is missing: restoring it from the journal", path.display());
                let file = self.b.open(path, OpenHow { create: true, ..how })?;
                self.open.insert((key, base), file);
                return self.b.sync_dir(dir).map(|()| Some(file));
            }
            opened => opened?,
        };
        self.open.insert((key, base), file);
        Ok(Some(file))
    }

    /// Starts writeback of all segments before the first `fdatasync`, to keep the device busy.
    fn flush_segments(&mut self) {
        let open = std::mem::take(&mut self.open);
        for &file in open.values() {
            // This is only a hint: `fdatasync` reports any error.
            let _ = self.b.run(Op::SyncRange { file, pos: 0, len: 0 });
        }
        for ((key, base), file) in open {
            let flushed = self.b.fdatasync(file);
            if let Err(errno) = flushed.and(self.b.close(file)) {
                self.fail(key, base, errno);
            }
        }
    }

    fn fail(&mut self, key: PartitionKey, base: i64, errno: Errno) {
        if let Some(Some(target)) = self.targets.get_mut(&key) {
            target.fail(|| format!("{}: {errno}", file_name(base, FileKind::Log)));
        }
    }

    /// Copies the entries of failed partitions into new journal files.
    fn save_unapplied(&mut self) -> DirResult {
        let has_failed = |target: &Option<Target>| target.as_ref().is_some_and(|t| t.dir.is_err());
        if !self.targets.values().any(has_failed) {
            return Ok(());
        }
        for path in &self.live {
            let bytes = read(&mut self.b, path)?;
            let Ok(file) = JournalFile::parse(&bytes) else { continue };
            let salt = journal::new_salt();
            let mut copy = journal::header_block(salt).to_vec();
            copy.resize(BLOCK_BYTES + COMMIT_HEAD_BYTES, 0);
            let is_kept = |entry: &&JournalEntry<'_>| {
                self.targets.get(&entry.head.partition).is_some_and(has_failed)
            };
            for entry in file.entries().filter(is_kept) {
                copy.extend_from_slice(&entry.head.encode());
                copy.extend_from_slice(entry.batches);
            }
            if copy.len() >= BLOCK_BYTES + COMMIT_HEAD_BYTES + ENTRY_HEAD_BYTES {
                journal::seal_commit(&mut copy[BLOCK_BYTES..], salt, CommitEnd::default());
                let path =
                    self.dir.join(format!("unapplied-{:016x}{EXTENSION}", journal::new_salt()));
                self.b.replace_file(&path, &copy).map_err(io("writing", &path))?;
            }
        }
        Ok(())
    }
}

impl Target {
    /// Keeps the first error.
    fn fail(&mut self, why: impl FnOnce() -> String) {
        if self.dir.is_ok() {
            self.dir = Err(why());
        }
    }
}

fn read<I: Io>(b: &mut BlockingFs<'_, I>, path: &Path) -> DirResult<Vec<u8>> {
    Ok(b.read_file(path, FILE_BYTES_MAX).map_err(io("reading", path))?.unwrap_or_default())
}

/// Lists the journal files. Returns `None` if `dir` does not exist.
fn list<I: Io>(b: &mut BlockingFs<'_, I>, dir: &Path) -> DirResult<Option<Vec<PathBuf>>> {
    let entries = match b.list(dir) {
        Err(Errno::ENOENT) => return Ok(None),
        entries => entries.map_err(io("listing", dir))?,
    };
    let files = entries.iter().filter(|entry| entry.name.ends_with(EXTENSION));
    Ok(Some(files.map(|entry| dir.join(&entry.name)).collect()))
}

/// Removes the journal directory unless it holds journal files, so that a Kafka broker or an older
/// ringlog can open the data. Returns true if no journal file is left.
pub(super) fn remove_if_empty<I: Io>(
    b: &mut BlockingFs<'_, I>,
    data_dir: &Path,
) -> DirResult<bool> {
    let dir = data_dir.join(DIR_NAME);
    match list(b, &dir)? {
        None => return Ok(true),
        Some(files) if !files.is_empty() => return Ok(false),
        Some(_) => b.sync_dir(&dir).map_err(io("syncing", &dir))?,
    }
    for entry in b.list(&dir).map_err(io("listing", &dir))? {
        if entry.name == GUARD_NAME || entry.name.ends_with(&format!("{EXTENSION}.tmp")) {
            b.unlink(&dir.join(&entry.name)).map_err(io("removing", &dir))?;
        }
    }
    match b.remove_dir(&dir) {
        Ok(()) => b.sync_dir(data_dir).map_err(io("syncing", data_dir))?,
        Err(errno) => tracing::warn!("{}: {errno}; a Kafka broker refuses it", dir.display()),
    }
    Ok(true)
}
