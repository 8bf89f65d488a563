//! Replays the previous run's journals into the segments, before any log is opened.
//!
//! An entry is written even if the segment appears to hold it: after a failed `fdatasync` the page
//! cache has bytes that the disk lacks. Journal files are removed only after the segments are
//! flushed, and replay is idempotent, so a crash during replay is safe.
//!
//! A first pass finds the segments that have other records by now, because their partition was
//! served without this journal. Their entries go to a side file instead.
//!
//! Entries that cannot be applied are copied to a new journal file. Their partitions stay offline
//! until a later startup applies them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::{DataDirs, DirResult, FoundPartition, Unservable};
use crate::format::batch::scan;
use crate::format::journal::{
    self, CommitEnd, EntryHead, HeaderError, JournalEntry, JournalFile, PartitionKey,
};
use crate::format::journal::{BLOCK_BYTES, COMMIT_HEAD_BYTES, ENTRY_HEAD_BYTES, FILE_BYTES_MAX};
use crate::format::journal::{DIR_NAME, EXTENSION, GUARD_NAME};
use crate::format::name::{FileKind, SegmentFile, file_name};
use crate::io::blocking::BlockingFs;
use crate::io::host::kernel;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io, Op};
use crate::log::datadir::io;
use crate::log::{JournaledRange, extend_epoch, overwrites_other_batch};
use crate::server::topic_file::{StoredTopic, TopicFile, topic_id};
use crate::types::Offset;

/// With less free space than this, journal files are truncated before the replay.
const SPACE_BYTES_MIN: u64 = 1 << 30;

/// A partition that has journal entries.
struct Target {
    topic: String,
    /// The partition's directory, or the reason why its entries cannot be applied.
    dir: Result<PathBuf, String>,
    /// The end offset of the last batch that was replayed, and its leader epoch.
    end: i64,
    epoch: i32,
}

/// A segment that has journal entries.
struct TargetSegment {
    range: JournaledRange,
    /// The segment has other records where the entries belong.
    has_moved_on: bool,
    /// The file that takes the entries then.
    side_file: Option<PathBuf>,
}

/// A partition and the base offset of one of its segments.
type SegmentKey = (PartitionKey, i64);

/// Adjacent entries of one segment, which one system call reads or writes.
struct EntryRun {
    first: EntryHead,
    end: i64,
    batches: Vec<u8>,
}

/// Finds the partition for a journal key. Returns `None` if its topic was deleted.
type Resolver<'r> = &'r dyn Fn(PartitionKey) -> Option<Target>;

struct Replay<'r, 'b, I: Io> {
    b: BlockingFs<'b, I>,
    dir: PathBuf,
    resolve: Resolver<'r>,
    targets: BTreeMap<PartitionKey, Option<Target>>,
    segments: BTreeMap<SegmentKey, TargetSegment>,
    /// Segments or side files with unflushed writes.
    open: BTreeMap<SegmentKey, FileId>,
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
    /// Returns the directories in the order of their replay. A journal goes last if one of its
    /// partitions has been served elsewhere since: that directory's journal has the newer records.
    pub fn order<I: Io>(
        b: &mut BlockingFs<'_, I>,
        dirs: &DataDirs,
        file: &TopicFile,
    ) -> Vec<usize> {
        let topics = topics_by_key(file);
        let mut is_outdated = |at: usize| {
            let is_elsewhere = |key: PartitionKey| {
                let topic = topics.get(&PartitionKey { index: 0, ..key });
                let place = topic.and_then(|topic| dirs.previous_place(&topic.name, key.index));
                place.is_some() && place != dirs.number(at)
            };
            // The replay reports any error.
            let paths = list(b, &dirs.online(at)?.path().join(DIR_NAME)).ok()??;
            Some(paths.iter().filter_map(|path| read(b, path).ok()).any(|bytes| {
                let file = JournalFile::parse(&bytes).unwrap_or_default();
                let keys: BTreeSet<_> = file.entries().map(|entry| entry.head.partition).collect();
                keys.into_iter().any(is_elsewhere)
            }))
        };
        let mut order: Vec<usize> = (0..dirs.dirs.len()).collect();
        if order.len() > 1 {
            order.sort_by_cached_key(|at| is_outdated(*at) == Some(true));
        }
        order
    }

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
        let by_key = topics_by_key(file);
        let resolve = |partition: PartitionKey| {
            let Some(topic) = by_key.get(&PartitionKey { index: 0, ..partition }) else {
                return unlisted_partition(data_dir.partitions(), unservable, partition);
            };
            let (name, index) = (&topic.name, partition.index);
            let dir = match unservable.get(&(name.clone(), index)) {
                Some(why) => Err(why.clone()),
                None => dirs.locate(file, topic, index).map(|dir| dir.log_dir(name, index)),
            };
            Some(Target { topic: name.clone(), dir, end: 0, epoch: -1 })
        };
        let started = b.io.now();
        let mut replay = Replay {
            b,
            dir,
            resolve: &resolve,
            targets: BTreeMap::new(),
            segments: BTreeMap::new(),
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
        for (index, Target { topic, dir: outcome, end, .. }) in targets {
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

/// Maps the key of each topic's partition 0 to that topic.
fn topics_by_key(file: &TopicFile) -> HashMap<PartitionKey, &StoredTopic> {
    let key = |one: &StoredTopic| PartitionKey::new(topic_id(&one.id).into_bytes(), &one.name, 0);
    file.topics.iter().map(|topic| (key(topic), topic)).collect()
}

/// Joins the consistent entries of a file into runs.
fn runs(file: &JournalFile<'_>) -> Vec<EntryRun> {
    let mut entries: Vec<_> = file.entries().filter(|entry| entry.is_consistent()).collect();
    entries.sort_by_key(|entry| (entry.head.partition, entry.head.segment, entry.head.pos));
    let follows = |a: &&JournalEntry<'_>, b: &&JournalEntry<'_>| {
        (a.head.partition, a.head.segment) == (b.head.partition, b.head.segment)
            && a.head.pos.checked_add(a.head.len) == Some(b.head.pos)
    };
    let join = |run: &[&JournalEntry<'_>]| EntryRun {
        first: run[0].head,
        end: run[run.len() - 1].head.next_offset,
        batches: run.iter().map(|entry| entry.batches).collect::<Vec<_>>().concat(),
    };
    entries.chunk_by(follows).map(join).collect()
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
    Some(Target { topic, dir: Err(why), end: 0, epoch: -1 })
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
                    runs(&file).iter().for_each(|run| self.check(run));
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
        self.divert_superseded();
        for path in self.live.clone() {
            let bytes = read(&mut self.b, &path)?;
            let file = JournalFile::parse(&bytes).unwrap_or_default();
            runs(&file).iter().for_each(|run| self.write(run));
        }
        self.flush_segments();
        for target in self.targets.values_mut().flatten() {
            if let Ok(dir) = &target.dir
                && let Err(error) = extend_epoch(&mut self.b, dir, target.epoch, target.end)
            {
                target.fail(|| error.to_string());
            }
        }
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

    /// The directory of a partition whose entries are to be applied.
    fn dir_of(&mut self, partition: PartitionKey) -> Option<PathBuf> {
        let target = self.targets.entry(partition).or_insert_with(|| (self.resolve)(partition));
        target.as_ref()?.dir.clone().ok()
    }

    /// Compares a run with its segment.
    fn check(&mut self, run: &EntryRun) {
        let EntryHead { partition, segment: base, pos, .. } = run.first;
        let Some(dir) = self.dir_of(partition) else { return };
        let (pos, end_pos) = (u64::from(pos), u64::from(pos) + run.batches.len() as u64);
        let range = JournaledRange { base, pos, end: run.end, end_pos };
        let new = TargetSegment { range, has_moved_on: false, side_file: None };
        let segment = self.segments.entry((partition, base)).or_insert(new);
        segment.range.pos = segment.range.pos.min(range.pos);
        segment.range.end = segment.range.end.max(range.end);
        segment.range.end_pos = segment.range.end_pos.max(end_pos);
        if !segment.has_moved_on {
            let path = dir.join(file_name(base, FileKind::Log));
            match overwrites_other_batch(&mut self.b, &path, range.pos, &run.batches) {
                Ok(overwrites) => segment.has_moved_on = overwrites,
                Err(errno) => self.fail(partition, base, errno),
            }
        }
    }

    /// Chooses a side file for each segment whose log has moved on.
    fn divert_superseded(&mut self) {
        for ((partition, base), mut segment) in std::mem::take(&mut self.segments) {
            let Some(dir) = self.dir_of(partition) else { continue };
            let TargetSegment { range, has_moved_on, .. } = segment;
            let side_file = range.is_displaced(&mut self.b, &dir).and_then(|is_displaced| {
                let side_path = || range.side_path(&mut self.b, &dir);
                (has_moved_on || is_displaced).then(side_path).transpose()
            });
            match side_file {
                Ok(side_file) => segment.side_file = side_file,
                Err(errno) => self.fail(partition, base, errno),
            }
            if let Some(side_file) = &segment.side_file {
                tracing::error!(
                    "{} has acked records up to offset {} that do not fit {} any more: the \
                     partition was served without that journal, and has changed. The log stays as \
                     it is. Those records go to {}; see `ringlog cuts list`",
                    self.dir.display(),
                    range.end - 1,
                    dir.display(),
                    side_file.display()
                );
            }
            self.segments.insert((partition, base), segment);
        }
    }

    /// Writes a run to its segment, or to that segment's side file.
    fn write(&mut self, run: &EntryRun) {
        let EntryHead { partition, segment: base, pos, .. } = run.first;
        let (key, pos) = ((partition, base), u64::from(pos));
        let Some(dir) = self.dir_of(partition) else { return };
        let diverted = self.segments.get(&key).and_then(|segment| {
            Some((segment.side_file.clone()?, pos.checked_sub(segment.range.pos)?))
        });
        if self.open.len() >= self.open_max && !self.open.contains_key(&key) {
            self.flush_segments();
        }
        let (file, pos) = match diverted {
            Some((path, pos)) => (self.side_file(key, &path).map(Some), pos),
            None => {
                if let Some(Some(target)) = self.targets.get_mut(&partition) {
                    let epoch =
                        scan(&run.batches).last().map_or(-1, |last| last.header.leader_epoch);
                    (target.end, target.epoch) = (target.end, target.epoch).max((run.end, epoch));
                }
                (self.segment(key, &dir.join(file_name(base, FileKind::Log))), pos)
            }
        };
        let write = |file| self.b.write_at(file, pos, &run.batches);
        match file.and_then(|file| file.map_or(Ok(()), write)) {
            Ok(()) => self.bytes += run.batches.len() as u64,
            Err(errno) => self.fail(partition, base, errno),
        }
    }

    fn side_file(&mut self, key: SegmentKey, path: &Path) -> Result<FileId, Errno> {
        self.open.get(&key).copied().map_or_else(|| self.create(key, path), Ok)
    }

    fn create(&mut self, key: SegmentKey, path: &Path) -> Result<FileId, Errno> {
        let file =
            self.b.open(path, OpenHow { write: true, create: true, ..OpenHow::default() })?;
        self.open.insert(key, file);
        self.b.sync_dir(path.parent().unwrap_or(path)).map(|()| file)
    }

    /// Opens a segment. Returns `None` if retention has deleted it. A segment that is missing for
    /// another reason is recreated, so that its journaled records are served.
    fn segment(&mut self, key: SegmentKey, path: &Path) -> Result<Option<FileId>, Errno> {
        if let Some(file) = self.open.get(&key) {
            return Ok(Some(*file));
        }
        let how = OpenHow { write: true, ..OpenHow::default() };
        let file = match self.b.open(path, how) {
            Err(Errno::ENOENT) => {
                let names = self.b.list(path.parent().unwrap_or(path))?;
                let files = names.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
                let mut logs =
                    files.filter(|one| *one == SegmentFile::live(one.offset, FileKind::Log));
                if logs.next().is_some_and(|first| first.offset > key.1) {
                    return Ok(None);
                }
                tracing::error!("{} is missing: restoring it from the journal", path.display());
                return self.create(key, path).map(Some);
            }
            opened => opened?,
        };
        self.open.insert(key, file);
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
