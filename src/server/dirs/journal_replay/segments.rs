//! Replays some journal files into their segments, in two passes.
//!
//! The survey finds the segments that have other records by now, because their partition was served
//! without this journal. Their entries go to a side file instead. Entries that cannot be applied
//! are copied to a new journal file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::files::{JournalBytes, read, read_live};
use crate::format::journal::{
    self, CommitEnd, EntryHead, HeaderError, JournalEntry, JournalFile, PartitionKey,
};
use crate::format::journal::{BLOCK_BYTES, COMMIT_HEAD_BYTES, ENTRY_HEAD_BYTES};
use crate::format::journal::{EXTENSION, FILE_BYTES_MAX, UNAPPLIED_PREFIX};
use crate::format::name::{FileKind, SegmentFile, file_name};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io, Op};
use crate::log::datadir::{DataDirError, io};
use crate::log::{JournaledRange, overwrites_other_batch};
use crate::server::dirs::DirResult;

/// With less free space than this, journal files are truncated before the replay.
const SPACE_BYTES_MIN: u64 = 1 << 30;

/// A partition that has journal entries.
#[derive(Clone)]
pub(in crate::server::dirs) struct Target {
    pub topic: String,
    /// The partition's directory, or the reason why its entries cannot be applied.
    pub dir: Result<PathBuf, String>,
    /// The end offset of the last batch that was replayed.
    pub end: i64,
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
pub(in crate::server::dirs) type Resolver<'r> = &'r (dyn Fn(PartitionKey) -> Option<Target> + Sync);

pub(super) struct Replay<'r> {
    dir: PathBuf,
    /// Each file with the bytes to read of it. After the survey, those that have commits or damage.
    live: Vec<(PathBuf, usize)>,
    resolve: Resolver<'r>,
    targets: BTreeMap<PartitionKey, Option<Target>>,
    segments: BTreeMap<SegmentKey, TargetSegment>,
    /// Segments or side files with unflushed writes.
    open: BTreeMap<SegmentKey, FileId>,
    open_max: usize,
    accepts_loss: bool,
    /// The position of the damage in each file that has some.
    damaged: BTreeMap<PathBuf, u64>,
    bytes: u64,
}

/// The result of a replay: its partitions, and the journal files that may be removed.
#[derive(Default)]
pub(super) struct Replayed {
    /// The partitions, each with its index.
    pub targets: Vec<(u32, Target)>,
    /// Journal files whose entries are all applied or copied to another file.
    pub applied: Vec<PathBuf>,
    pub damaged: BTreeSet<PathBuf>,
    pub bytes: u64,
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

impl<'r> Replay<'r> {
    /// `files` are in `dir`. At most `open_max` segments are open at a time.
    pub fn new(
        dir: &Path,
        files: &[PathBuf],
        resolve: Resolver<'r>,
        open_max: usize,
        accepts_loss: bool,
    ) -> Self {
        let live = files.iter().map(|path| (path.clone(), FILE_BYTES_MAX)).collect();
        let (dir, (targets, segments, open, damaged, bytes)) = (dir.into(), Default::default());
        Replay {
            dir,
            live,
            resolve,
            targets,
            segments,
            open,
            open_max,
            accepts_loss,
            damaged,
            bytes,
        }
    }

    /// The partitions that the survey has found entries of.
    pub fn partitions(&self) -> impl Iterator<Item = &PartitionKey> {
        self.targets.keys()
    }

    /// The first pass, which changes no segment. It removes the files without commits.
    pub fn survey<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        let (files, mut ends, mut named) = (std::mem::take(&mut self.live), Vec::new(), Vec::new());
        // A directory that takes no writes may still have the only copy of some records.
        files.iter().for_each(|(path, _)| _ = self.free_space(fs, path));
        for (path, _) in &files {
            ends.extend(self.survey_file(fs, path, read_live, &mut named)?.map(|end| (path, end)));
        }
        for (path, end) in ends {
            if named.iter().any(|named| end.is_short_of(*named)) {
                // A long stretch of damage may hide commits that are still valid.
                self.live.retain(|(other, _)| other != path);
                self.survey_file(fs, path, |fs, path| read(fs, path, FILE_BYTES_MAX), &mut named)?;
                self.damaged.entry(path.clone()).or_insert(end.pos);
            } else if end.pos <= BLOCK_BYTES as u64 && !self.damaged.contains_key(path) {
                self.live.retain(|(other, _)| other != path);
                let _stays_empty = fs.unlink(path);
            }
        }
        Ok(())
    }

    /// Returns the end of the file's commits, unless its header is lost. The end that it names for
    /// its predecessor is added to `named`.
    fn survey_file<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        path: &Path,
        read: fn(&mut BlockingFs<'_, I>, &Path) -> DirResult<Vec<u8>>,
        named: &mut Vec<CommitEnd>,
    ) -> DirResult<Option<CommitEnd>> {
        let bytes = read(fs, path).or_else(|error| self.read_around(fs, path, error))?;
        let (damage, end) = match JournalFile::parse(&bytes) {
            Ok(file) => {
                named.extend(file.previous());
                runs(&file).iter().for_each(|run| self.check(fs, run));
                (file.damage.or(file.inconsistent_commit()), Some(file.end))
            }
            Err(HeaderError::Damaged) => (Some(0), None),
            Err(error) => {
                tracing::error!("{}: {error}", path.display());
                return Err(io("reading", path)(Errno::EINVAL));
            }
        };
        self.damaged.extend(damage.map(|pos| (path.to_path_buf(), pos)));
        let len = end.filter(|_| damage.is_none()).map_or(bytes.len(), |end| end.pos as usize);
        self.live.push((path.to_path_buf(), len));
        Ok(end)
    }

    /// Gives up the unreadable commits of a file, if that is allowed.
    fn read_around<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        path: &Path,
        error: DataDirError,
    ) -> DirResult<Vec<u8>> {
        if !self.accepts_loss || error.errno() != Some(Errno::EIO) {
            return Err(error);
        }
        JournalBytes::read_as_damaged(fs, path)
    }

    /// The files that the survey has not removed.
    pub fn files(&self) -> impl Iterator<Item = PathBuf> {
        self.live.iter().map(|(path, _)| path.clone())
    }

    /// The second pass, which writes the entries and flushes their segments.
    pub fn apply<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        for (path, pos) in &self.damaged {
            tracing::error!(
                "{}: the journal is damaged at byte {pos}. Acked records that had not reached \
                 their segments before a power cut may be lost; all others are replayed. \
                 Check the disk",
                path.display()
            );
        }
        self.divert_superseded(fs);
        for (path, len) in self.live.clone() {
            let bytes = read(fs, &path, len).or_else(|error| self.read_around(fs, &path, error))?;
            let file = JournalFile::parse(&bytes).unwrap_or_default();
            runs(&file).iter().for_each(|run| self.write(fs, run));
        }
        self.flush_segments(fs);
        if let Err(error) = self.save_unapplied(fs) {
            // The old files stay and will be replayed again, so none of their partitions may
            // change.
            let why = format!("saving the entries of another partition: {error}");
            self.targets.values_mut().flatten().for_each(|one| one.fail(|| why.clone()));
            self.live.clear();
        }
        Ok(())
    }

    pub fn add_to(self, all: &mut Replayed) {
        all.applied.extend(self.files());
        let targets = self.targets.into_iter();
        all.targets.extend(targets.filter_map(|(key, target)| Some((key.index, target?))));
        all.damaged.extend(self.damaged.into_keys());
        all.bytes += self.bytes;
    }

    /// On a nearly full disk, truncates a journal file after its last commit.
    fn free_space<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult {
        if fs.io.usable_bytes(&self.dir).is_none_or(|bytes| bytes >= SPACE_BYTES_MIN) {
            return Ok(());
        }
        let bytes = read(fs, path, FILE_BYTES_MAX)?;
        let Ok(JournalFile { end, damage: None, .. }) = JournalFile::parse(&bytes) else {
            return Ok(());
        };
        let how = OpenHow { write: true, ..OpenHow::default() };
        let file = fs.open(path, how).map_err(io("opening", path))?;
        let cut = fs.truncate(file, end.pos.min(bytes.len() as u64));
        cut.and(fs.close(file)).map_err(io("truncating", path))
    }

    /// The directory of a partition whose entries are to be applied.
    fn dir_of(&mut self, partition: PartitionKey) -> Option<PathBuf> {
        let target = self.targets.entry(partition).or_insert_with(|| (self.resolve)(partition));
        target.as_ref()?.dir.clone().ok()
    }

    /// Compares a run with its segment.
    fn check<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, run: &EntryRun) {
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
            match overwrites_other_batch(fs, &path, range.pos, &run.batches) {
                Ok(overwrites) => segment.has_moved_on = overwrites,
                Err(errno) => self.fail(partition, base, errno),
            }
        }
    }

    /// Chooses a side file for each segment whose log has moved on.
    fn divert_superseded<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) {
        for ((partition, base), mut segment) in std::mem::take(&mut self.segments) {
            let Some(dir) = self.dir_of(partition) else { continue };
            let TargetSegment { range, has_moved_on, .. } = segment;
            let side_file = range.is_displaced(fs, &dir).and_then(|is_displaced| {
                let side_path = || range.side_path(fs, &dir);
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
    fn write<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>, run: &EntryRun) {
        let EntryHead { partition, segment: base, pos, .. } = run.first;
        let (key, pos) = ((partition, base), u64::from(pos));
        let Some(dir) = self.dir_of(partition) else { return };
        let diverted = self.segments.get(&key).and_then(|segment| {
            Some((segment.side_file.clone()?, pos.checked_sub(segment.range.pos)?))
        });
        if self.open.len() >= self.open_max && !self.open.contains_key(&key) {
            self.flush_segments(fs);
        }
        let (file, pos) = match diverted {
            Some((path, pos)) => (self.side_file(fs, key, &path).map(Some), pos),
            None => {
                if let Some(Some(target)) = self.targets.get_mut(&partition) {
                    target.end = target.end.max(run.end);
                }
                (self.segment(fs, key, &dir.join(file_name(base, FileKind::Log))), pos)
            }
        };
        let write = |file| fs.write_at(file, pos, &run.batches);
        match file.and_then(|file| file.map_or(Ok(()), write)) {
            Ok(()) => self.bytes += run.batches.len() as u64,
            Err(errno) => self.fail(partition, base, errno),
        }
    }

    fn side_file<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        key: SegmentKey,
        path: &Path,
    ) -> Result<FileId, Errno> {
        self.open.get(&key).copied().map_or_else(|| self.create(fs, key, path), Ok)
    }

    fn create<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        key: SegmentKey,
        path: &Path,
    ) -> Result<FileId, Errno> {
        let file = fs.open(path, OpenHow { write: true, create: true, ..OpenHow::default() })?;
        self.open.insert(key, file);
        fs.sync_dir(path.parent().unwrap_or(path)).map(|()| file)
    }

    /// Opens a segment. Returns `None` if retention has deleted it. A segment that is missing for
    /// another reason is recreated, so that its journaled records are served.
    fn segment<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        key: SegmentKey,
        path: &Path,
    ) -> Result<Option<FileId>, Errno> {
        if let Some(file) = self.open.get(&key) {
            return Ok(Some(*file));
        }
        let how = OpenHow { write: true, ..OpenHow::default() };
        let file = match fs.open(path, how) {
            Err(Errno::ENOENT) => {
                let names = fs.list(path.parent().unwrap_or(path))?;
                let files = names.iter().filter_map(|entry| SegmentFile::parse(&entry.name));
                let mut logs =
                    files.filter(|one| *one == SegmentFile::live(one.offset, FileKind::Log));
                if logs.next().is_some_and(|first| first.offset > key.1) {
                    return Ok(None);
                }
                tracing::error!("{} is missing: restoring it from the journal", path.display());
                return self.create(fs, key, path).map(Some);
            }
            opened => opened?,
        };
        self.open.insert(key, file);
        Ok(Some(file))
    }

    /// Starts writeback of all segments before the first `fdatasync`, to keep the device busy.
    fn flush_segments<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) {
        let open = std::mem::take(&mut self.open);
        for &file in open.values() {
            // This is only a hint: `fdatasync` reports any error.
            let _ = fs.run(Op::SyncRange { file, pos: 0, len: 0 });
        }
        for ((key, base), file) in open {
            let flushed = fs.fdatasync(file);
            if let Err(errno) = flushed.and(fs.close(file)) {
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
    fn save_unapplied<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        let has_failed = |target: &Option<Target>| target.as_ref().is_some_and(|t| t.dir.is_err());
        if !self.targets.values().any(has_failed) {
            return Ok(());
        }
        for (path, len) in &self.live {
            let bytes = read(fs, path, *len).or_else(|error| self.read_around(fs, path, error))?;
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
                journal::seal_commit(&mut copy[BLOCK_BYTES..], salt, CommitEnd::default(), &[]);
                let path = self
                    .dir
                    .join(format!("{UNAPPLIED_PREFIX}{:016x}{EXTENSION}", journal::new_salt()));
                fs.replace_file(&path, &copy).map_err(io("writing", &path))?;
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
