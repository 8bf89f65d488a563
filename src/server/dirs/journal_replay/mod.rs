//! Replays the previous run's journals into the segments, before any log is opened.
//!
//! An entry is written even if the segment appears to hold it: after a failed `fdatasync` the page
//! cache has bytes that the disk lacks. Journal files are removed only after the segments are
//! flushed, and replay is idempotent, so a crash during replay is safe. A partition whose entries
//! cannot be applied stays offline until a later startup applies them.
//!
//! The files of different shards have different partitions, so they are replayed in parallel.

mod files;
mod segments;

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use super::{DataDirs, DirResult, FoundPartition, PartitionName, Unservable};
use crate::format::journal::{DIR_NAME, JournalFile, PartitionKey};
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::host::kernel;
use crate::io::process::affinity;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::log::datadir::io;
use crate::server::topic_file::{StoredTopic, TopicFile, topic_id};
use crate::types::Offset;
use files::read_live;
use segments::{Replay, Replayed, Resolver};

pub(super) use segments::Target;

pub(super) use files::{JournalBytes, list, remove_if_empty};

/// The threads that a replay may use. They take the place and the memory of the idle shards.
pub(crate) struct ReplayThreads {
    pub count: usize,
    /// Empty in the simulator, whose files no other thread can reach.
    pub cpus: Vec<usize>,
}

impl ReplayThreads {
    /// The calling thread alone.
    pub const NONE: &ReplayThreads = &ReplayThreads { count: 1, cpus: Vec::new() };
}

#[derive(Copy, Clone)]
enum Pass {
    Survey,
    Apply,
}

/// A data directory's journal whose entries are flushed to their segments, and whose files are not
/// removed yet.
pub(crate) struct ReplayedJournal(Replayed);

impl ReplayedJournal {
    /// Returns the directories in the order of their replay. A journal goes last if one of its
    /// partitions has been served elsewhere since: that directory's journal has the newer records.
    pub fn order<I: Io>(
        fs: &mut BlockingFs<'_, I>,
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
            Some(has_entry_of(fs, dirs.online(at)?.path(), is_elsewhere))
        };
        let mut order: Vec<usize> = (0..dirs.dirs.len()).collect();
        if order.len() > 1 {
            order.sort_by_cached_key(|at| is_outdated(*at) == Some(true));
        }
        order
    }

    /// Replays the journal of directory `at`. Returns `None` if it has none or is offline.
    pub fn apply<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        threads: &ReplayThreads,
        dirs: &DataDirs,
        at: usize,
        file: &TopicFile,
        unservable: &Unservable,
    ) -> DirResult<Option<ReplayedJournal>> {
        let Some(data_dir) = dirs.online(at) else { return Ok(None) };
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
            Some(Target { topic: name.clone(), dir, end: 0 })
        };
        ReplayedJournal::of_dir(fs, threads, data_dir.path(), &resolve, false)
    }

    /// Replays the journal of a data directory, if it has one. With `accepts_loss`, an unreadable
    /// block counts as damage instead of failing the replay.
    pub(super) fn of_dir<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        threads: &ReplayThreads,
        data_dir: &Path,
        resolve: Resolver<'_>,
        accepts_loss: bool,
    ) -> DirResult<Option<ReplayedJournal>> {
        let (dir, started) = (data_dir.join(DIR_NAME), fs.io.now());
        let Some(files) = list(fs, &dir)? else { return Ok(None) };
        let replayed = replay(fs, threads, &dir, files, resolve, accepts_loss)?;
        if replayed.bytes > 0 {
            let took = std::time::Duration::from_millis(fs.io.now().since(started).0 / 1000);
            let (bytes, partitions) = (replayed.bytes, replayed.targets.len());
            tracing::info!(
                "{}: replayed {bytes} bytes of the journal into {partitions} logs in {took:?}",
                data_dir.display()
            );
        }
        Ok(Some(ReplayedJournal(replayed)))
    }

    /// The partitions whose entries are applied, each with their end offset.
    pub(super) fn ends(&self) -> Vec<(String, u32, Offset)> {
        let applied = self.0.targets.iter().filter(|(_, target)| target.dir.is_ok());
        applied
            .filter_map(|(index, it)| Some((it.topic.clone(), *index, Offset::new(it.end)?)))
            .collect()
    }

    /// The other partitions, each with the reason.
    pub(super) fn failures(&self) -> impl Iterator<Item = (PartitionName<'_>, &str)> {
        let targets = self.0.targets.iter();
        targets.filter_map(|(index, it)| Some(((&*it.topic, *index), &**it.dir.as_ref().err()?)))
    }

    pub fn has_damage(&self) -> bool {
        !self.0.damaged.is_empty()
    }

    /// Checkpoints the replayed offsets, then removes the journal files. Partitions whose entries
    /// could not be applied become unservable.
    pub fn finish<I: Io>(
        self,
        fs: &mut BlockingFs<'_, I>,
        dirs: &mut DataDirs,
        at: usize,
        unservable: &mut Unservable,
    ) -> DirResult {
        let data_dir = &dirs.dirs[at].path.clone();
        for ((topic, index), why) in self.failures() {
            let why = format!(
                "{} has acked records for it that could not be written: {why}. Fix that and \
                 restart, or delete the topic. For a bad sector, stop the server and run `ringlog \
                 repair {}`",
                data_dir.join(DIR_NAME).display(),
                data_dir.display()
            );
            unservable.insert((topic.to_owned(), index), why);
        }
        dirs.record_replayed(fs, &self.ends())?;
        self.remove_files(fs, data_dir)
    }

    /// Call this once the recovery points have the [`ReplayedJournal::ends`].
    pub(super) fn remove_files<I: Io>(
        self,
        fs: &mut BlockingFs<'_, I>,
        data_dir: &Path,
    ) -> DirResult {
        let (Replayed { applied, damaged, .. }, dir) = (self.0, data_dir.join(DIR_NAME));
        for path in damaged.iter().filter(|path| applied.contains(path)) {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let kept = data_dir.join(format!("ringlog-{name}.damaged"));
            fs.rename(path, &kept).map_err(io("renaming", path))?;
            fs.sync_dir(data_dir).map_err(io("syncing", data_dir))?;
            tracing::error!("the damaged journal file is kept as {}", kept.display());
        }
        for path in applied.iter().filter(|path| !damaged.contains(*path)) {
            fs.unlink(path).map_err(io("removing", path))?;
        }
        fs.sync_dir(&dir).map_err(io("syncing", &dir))?;
        remove_if_empty(fs, data_dir).map(drop)
    }
}

/// Returns true if a data directory's journal has an entry of a `wanted` partition. The replay
/// reports any error.
pub(super) fn has_entry_of<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    data_dir: &Path,
    wanted: impl Fn(PartitionKey) -> bool,
) -> bool {
    let paths = list(fs, &data_dir.join(DIR_NAME)).ok().flatten().unwrap_or_default();
    paths.iter().filter_map(|path| read_live(fs, path).ok()).any(|bytes| {
        let file = JournalFile::parse(&bytes).unwrap_or_default();
        let keys: BTreeSet<_> = file.entries().map(|entry| entry.head.partition).collect();
        keys.into_iter().any(&wanted)
    })
}

/// Maps the key of each topic's partition 0 to that topic.
fn topics_by_key(file: &TopicFile) -> HashMap<PartitionKey, &StoredTopic> {
    let key = |one: &StoredTopic| PartitionKey::new(topic_id(&one.id).into_bytes(), &one.name, 0);
    file.topics.iter().map(|topic| (key(topic), topic)).collect()
}

fn replay<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    threads: &ReplayThreads,
    dir: &Path,
    mut files: Vec<PathBuf>,
    resolve: Resolver<'_>,
    accepts_loss: bool,
) -> DirResult<Replayed> {
    let open_max = kernel::nofile().soft.map_or(8192, |limit| (limit / 2).min(8192)) as usize;
    let new = |files: &[PathBuf]| {
        Replay::new(dir, files, resolve, (open_max / threads.count).max(1), accepts_loss)
    };
    // A file's name begins with its shard, up to a dash.
    let shard = |path: &PathBuf| Some(path.file_name()?.to_str()?.split_once('-')?.0.to_owned());
    let mut parts: Vec<Replay<'_>> = files.chunk_by(|a, b| shard(a) == shard(b)).map(new).collect();
    run(Pass::Survey, &mut parts, fs, threads)?;
    // Files that an earlier start has left behind may share a partition with those of any shard.
    let mut seen = BTreeSet::new();
    if !parts.iter().flat_map(Replay::partitions).all(|partition| seen.insert(*partition)) {
        files = parts.iter().flat_map(Replay::files).collect();
        parts = vec![new(&files)];
        run(Pass::Survey, &mut parts, fs, threads)?;
    }
    run(Pass::Apply, &mut parts, fs, threads)?;
    let mut replayed = Replayed::default();
    parts.into_iter().for_each(|part| part.add_to(&mut replayed));
    Ok(replayed)
}

/// Runs a pass over all parts. The calling thread takes those that no other one does.
fn run<I: Io>(
    pass: Pass,
    parts: &mut [Replay<'_>],
    fs: &mut BlockingFs<'_, I>,
    threads: &ReplayThreads,
) -> DirResult {
    let helpers = if threads.cpus.is_empty() { 0 } else { threads.count.min(parts.len()) };
    let left = Mutex::new(parts.iter_mut());
    let next = || left.lock().expect("nothing panics under this lock").next();
    let help = || {
        affinity::confine(&threads.cpus);
        let Ok(mut io) = SyscallIo::new(SyscallOptions::inline()) else { return Ok(()) };
        run_some(pass, next, &mut BlockingFs::with_retries(&mut io, Pool::new(4 << 20)))
    };
    std::thread::scope(|scope| {
        let spawn = |_| std::thread::Builder::new().name("replay".into()).spawn_scoped(scope, help);
        let helpers: Vec<_> = (1..helpers).map(spawn).map_while(Result::ok).collect();
        let own = run_some(pass, next, fs);
        let join = |helper: std::thread::ScopedJoinHandle<'_, DirResult>| {
            helper.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        helpers.into_iter().map(join).fold(own, Result::and)
    })
}

fn run_some<'p, 'r: 'p, I: Io>(
    pass: Pass,
    next: impl Fn() -> Option<&'p mut Replay<'r>>,
    fs: &mut BlockingFs<'_, I>,
) -> DirResult {
    std::iter::from_fn(next).try_for_each(|part| match pass {
        Pass::Survey => part.survey(fs),
        Pass::Apply => part.apply(fs),
    })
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
