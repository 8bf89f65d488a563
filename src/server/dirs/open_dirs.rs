//! Opens the data directories at startup: locks and reads each, and checks that they belong to one
//! server.
//!
//! A directory with a storage error is left offline. These errors abort startup instead, because a
//! guess could damage data:
//! - directories of different servers;
//! - a partition in two directories, or one whose directory name is not a partition name;
//! - a directory locked by another process, or with an unfinished restore;
//! - any error in the first directory, which holds the topic file;
//! - a lack of file descriptors or memory, which says nothing about the directory.

use std::collections::HashSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use uuid::Uuid;

use super::loaded_dir::{self, LoadedDir};
use super::{DataDirs, Dir, FoundPartition};
use super::{arrivals, topic_list};
use crate::format::identity::{MetaProperties, parse_uuid, render_uuid};
use crate::io::blocking::BlockingFs;
use crate::io::process::lock::{DirLock, LockError, WithoutLocks};
use crate::io::{Errno, Io};
use crate::log::datadir::META;
use crate::log::datadir::{DataDir, DataDirError, UNFINISHED_MARKER};
use crate::server::config::ServerConfig;
use crate::server::copies::{self, ACCESS_FILE, OWNER_FILE};
use crate::server::error::{ControlError, path_error};
use crate::server::topic_file::{self, TopicFile, random_id};

/// Locks a directory. Returns `None` if locks are unavailable, as in the simulator.
pub type Locker<'l> = &'l mut dyn FnMut(&Path) -> Result<Option<DirLock>, LockError>;

type OpenResult<T = ()> = Result<T, ControlError>;

pub(super) const GIVEN_UP: &str = "`ringlog dirs remove` has given this drive up, so its records \
    are outdated. Mount the drive that has replaced it, leave its --data-dir out, or empty it and \
    add it as a new one";

/// The result of reading a directory's `meta.properties`.
enum MetaState {
    New,
    Known(MetaProperties),
    Failed(String),
}

#[derive(Copy, Clone, PartialEq, Eq)]
enum DirRole {
    First,
    /// The topic file lists it.
    Remembered,
    Added,
}

/// A `--data-dir` that is locked but not loaded yet.
struct Candidate {
    path: PathBuf,
    lock: Option<DirLock>,
    meta_state: MetaState,
}

impl DataDirs {
    /// Locks and opens the configured data directories.
    pub fn open_locked<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        config: &ServerConfig,
    ) -> Result<(DataDirs, TopicFile), ControlError> {
        let without =
            if config.allow_unlocked { WithoutLocks::Proceed } else { WithoutLocks::Refuse };
        let mut lock = |dir: &Path| DirLock::acquire(dir, without).map(Some);
        DataDirs::open(fs, &config.data_dirs, &mut lock)
    }

    /// The files that each shard's ring must hold: see [`DirLock`].
    pub(crate) fn io_locks(&self) -> Vec<Arc<File>> {
        self.dirs.iter().filter_map(|dir| dir.lock.as_ref()?.io_lock()).collect()
    }

    /// Locks and reads the directories, and initializes new ones. Removes the clean-shutdown
    /// markers, so that a crash from now on leads to recovery.
    pub fn open<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        paths: &[PathBuf],
        lock: Locker<'_>,
    ) -> Result<(DataDirs, TopicFile), ControlError> {
        let (first, others) = paths.split_first().expect("the settings have a directory");
        let candidate = lock_and_read_meta(fs, first, DirRole::First, lock)?;
        if let MetaState::Failed(why) = &candidate.meta_state {
            let advice =
                if others.is_empty() { String::new() } else { format!(". {}", if_lost(first)) };
            let why = format!("{why} (this directory holds the topic file){advice}");
            return Err(path_error(first, why));
        }
        let read = topic_list::read(fs, &Vec::from_iter(paths.iter().map(PathBuf::as_path)))?;
        let mut file = read.clone().unwrap_or_default();
        let mut found = vec![candidate];
        for path in others {
            let is_remembered = file.directory_at(path).is_some();
            let role = if is_remembered { DirRole::Remembered } else { DirRole::Added };
            found.push(lock_and_read_meta(fs, path, role, lock)?);
        }
        check_order(fs, &found, read.is_none())?;
        let (cluster_id, node_id) = identity(&found)?;
        let mut ids = found.iter().map(|one| match &one.meta_state {
            MetaState::Known(meta) => Some((one.path.as_path(), meta.directory_id?)),
            _ => None,
        });
        if let Some(first) = ids.next().flatten() {
            topic_list::check_not_replaced(fs, first, &file, &Vec::from_iter(ids.flatten()))?;
        }
        if read.is_none()
            && let Some(promoted) = promote_copy(fs, &found)?
        {
            file = promoted;
        }
        let (dirs, placement, moves, stranded, last_failure) = Default::default();
        let mut data_dirs =
            DataDirs { dirs, cluster_id, node_id, placement, moves, stranded, last_failure };
        for candidate in found {
            let dir = data_dirs.read(fs, candidate, &mut file)?;
            data_dirs.dirs.push(dir);
        }
        let deleted = file.deleted.iter().filter_map(|one| parse_uuid(&one.id)).collect();
        let mut online = Vec::from_iter(data_dirs.dirs.iter_mut().filter_map(Dir::online_mut));
        arrivals::settle(fs, &mut online, &file).map_err(|error| path_error(first, error))?;
        data_dirs.index_partitions(&deleted)?;
        data_dirs.follow_moves(&file);
        data_dirs.drop_stale_rows(&file);
        data_dirs.prepare(fs, &deleted)?;
        for name in [ACCESS_FILE, OWNER_FILE] {
            // Whoever needs the file reports an error in it.
            let _ = copies::refresh(fs, &data_dirs.online_paths(), name);
        }
        Ok((data_dirs, file))
    }

    /// Loads a directory and registers it in the topic file.
    fn read<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        candidate: Candidate,
        file: &mut TopicFile,
    ) -> OpenResult<Dir> {
        let Candidate { path, lock, meta_state } = candidate;
        let read = match meta_state {
            MetaState::Failed(why) => Err(why),
            MetaState::Known(meta) if file.has_given_up(meta.directory_id) => Err(GIVEN_UP.into()),
            MetaState::New => self.load(fs, &path, None)?,
            MetaState::Known(meta) => self.load(fs, &path, Some(&meta))?,
        };
        let mut dir =
            Dir { path, number: None, loaded: None, failed: None, partition_count: 0, lock };
        match read {
            Ok(loaded) => {
                self.check_unique_id(&dir.path, loaded.id())?;
                dir.number = Some(file.number_of(&render_uuid(loaded.id()), &dir.path));
                dir.loaded = Some(loaded);
            }
            Err(why) => {
                tracing::error!("data directory {} is offline: {why}", dir.path.display());
                dir.number = file.directory_at(&dir.path).map(|known| known.number);
                dir.failed = Some(why);
            }
        }
        Ok(dir)
    }

    /// The inner error takes this directory offline; the outer error aborts startup.
    fn load<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        path: &Path,
        meta: Option<&MetaProperties>,
    ) -> OpenResult<Result<LoadedDir, String>> {
        let id = loaded_dir::ensure_meta(fs, path, meta, &self.cluster_id, self.node_id);
        match id.and_then(|id| LoadedDir::read(fs, path, id)) {
            Ok(loaded) => Ok(Ok(loaded)),
            Err(error)
                if !self.dirs.is_empty() && (error.is_storage_failure() || error.is_no_space()) =>
            {
                Ok(Err(error.to_string()))
            }
            Err(error) => Err(path_error(path, error)),
        }
    }

    fn check_unique_id(&self, path: &Path, id: Uuid) -> OpenResult {
        let Some(duplicate) = self.dirs.iter().find(|dir| dir.id() == Some(id)) else {
            return Ok(());
        };
        let why = format!(
            "it has the directory.id of {}, so one is a copy of the other: name only one of them",
            duplicate.path.display()
        );
        Err(path_error(path, why))
    }

    /// Builds the placement map. A partition in two directories aborts startup. Those of `deleted`
    /// topics do not count: a new topic may have taken the name while their directory was offline.
    fn index_partitions(&mut self, deleted: &HashSet<Uuid>) -> OpenResult {
        for at in 0..self.dirs.len() {
            let Some(loaded) = &self.dirs[at].loaded else { continue };
            let kept = loaded.partitions().iter().filter(|found| !found.is_removable(deleted));
            for FoundPartition { topic, index, .. } in kept.clone() {
                let previous = self.placement.entry(topic.clone()).or_default().insert(*index, at);
                if let Some(other) = previous.and_then(|at| self.dirs[at].loaded.as_ref()) {
                    let (path, other) =
                        (loaded.log_dir(topic, *index), other.log_dir(topic, *index));
                    return Err(path_error(loaded.path(), DataDirError::Twice { path, other }));
                }
            }
            self.dirs[at].partition_count = kept.count();
        }
        Ok(())
    }

    fn prepare<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        deleted: &HashSet<Uuid>,
    ) -> OpenResult {
        for at in 0..self.dirs.len() {
            let Some(loaded) = self.dirs[at].online_mut() else { continue };
            match loaded.prepare(fs, deleted) {
                Ok(()) => {}
                Err(error) if at > 0 && !error.is_of_process() => self.fail(at, error.to_string()),
                Err(error) => return Err(path_error(&self.dirs[at].path, error)),
            }
        }
        Ok(())
    }
}

/// Locks a directory and reads its `meta.properties`. If a remembered directory is missing or
/// empty, its file system is probably not mounted, so nothing is created there.
fn lock_and_read_meta<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    role: DirRole,
    lock: Locker<'_>,
) -> OpenResult<Candidate> {
    let remembered = role == DirRole::Remembered;
    let candidate = |lock, meta_state| Ok(Candidate { path: path.to_path_buf(), lock, meta_state });
    let failed = |why: String| candidate(None, MetaState::Failed(why));
    if remembered {
        if let Err(errno) = fs.stat(path) {
            abort_on_resource_error(path, errno)?;
            return failed(format!("{errno}; {}", not_mounted(path)));
        }
    } else if let Err(error) = loaded_dir::create_dir_all(fs, path) {
        error.errno().map_or(Ok(()), |errno| abort_on_resource_error(path, errno))?;
        return failed(error.to_string());
    }
    let guard = match lock(path) {
        Ok(guard) => guard,
        Err(LockError::Failed { path, errno }) => {
            abort_on_resource_error(&path, errno)?;
            return failed(format!("{}: {errno}", path.display()));
        }
        Err(error) => return Err(path_error(path, error)),
    };
    if fs.stat(&path.join(UNFINISHED_MARKER)).is_ok() {
        // A standby that has done without this directory must still start after its takeover.
        if role == DirRole::Added {
            let why = "it holds a part of an unfinished restore or replica: empty it, and restart";
            return failed(why.into());
        }
        let why = "a restore into it is unfinished: run `ringlog remote restore` again";
        return Err(path_error(path, why));
    }
    // The next read reports any other error.
    copies::refresh(fs, &[path], META).or_else(|errno| abort_on_resource_error(path, errno))?;
    let meta_state = match DataDir::new(path).read_meta(fs) {
        Ok(Some(meta)) => MetaState::Known(meta),
        Ok(None) if remembered => {
            MetaState::Failed(format!("its meta.properties is missing; {}", not_mounted(path)))
        }
        Ok(None) => MetaState::New,
        Err(error) => {
            error.errno().map_or(Ok(()), |errno| abort_on_resource_error(path, errno))?;
            MetaState::Failed(error.to_string())
        }
    };
    candidate(guard, meta_state)
}

/// Aborts startup if the process is out of file descriptors or memory.
fn abort_on_resource_error(path: &Path, errno: Errno) -> OpenResult {
    if errno.is_resource_limit() { Err(path_error(path, errno)) } else { Ok(()) }
}

fn not_mounted(path: &Path) -> String {
    format!("is its file system mounted? Mount it and start again. {}", if_lost(path))
}

fn if_lost(path: &Path) -> String {
    let path = topic_file::absolute(path);
    format!(
        "If its data is lost, stop the server and run `ringlog dirs remove {}` with its --data-dir \
         flags",
        path.display()
    )
}

/// Lets the first directory take over from one that is gone, if only copies of the topic file are
/// left. A file that an operator has removed from its own directory stays removed.
fn promote_copy<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    found: &[Candidate],
) -> OpenResult<Option<TopicFile>> {
    let known = found.iter().filter(|one| matches!(one.meta_state, MetaState::Known(_)));
    let known = Vec::from_iter(known.map(|one| one.path.as_path()));
    if known.first() != Some(&found[0].path.as_path()) || topic_list::was_first(fs, known[0]) {
        return Ok(None);
    }
    let Some((source, mut file)) = topic_list::newest_copy(fs, &known) else { return Ok(None) };
    tracing::warn!(
        "{} is now the first data directory, and gets the topics, users and ACLs from the copies \
         in {}. The partitions of a directory that is gone stay offline until `ringlog dirs \
         remove` gives them up",
        known[0].display(),
        source.display()
    );
    topic_list::promote(fs, source, &known, &mut file).map(|()| Some(file))
}

/// Checks the order of the directories: only the first may hold the topic file, and the first must
/// not be new if another is in use.
fn check_order<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    found: &[Candidate],
    has_none: bool,
) -> OpenResult {
    let Some((first, others)) = found.split_first() else { return Ok(()) };
    for Candidate { path, meta_state, .. } in others {
        let MetaState::Known(_) = meta_state else { continue };
        let topics = path.join(topic_file::FILE_NAME);
        if matches!(first.meta_state, MetaState::New) {
            let why = format!(
                "it is new, but {} is in use already. Keep the original first --data-dir first (is \
                 its file system mounted?), and list new directories last. {}",
                path.display(),
                if_lost(&first.path)
            );
            return Err(path_error(&first.path, why));
        }
        if fs.stat(&topics).is_ok() {
            let why = if has_none {
                format!("list {} first: it holds the topic file", path.display())
            } else {
                two_lists(fs, &first.path, path)
            };
            return Err(path_error(&topics, why));
        }
    }
    Ok(())
}

/// Says what to do if two directories have a topic file, as after a start without the first one.
fn two_lists<I: Io>(fs: &mut BlockingFs<'_, I>, first: &Path, other: &Path) -> String {
    let mut modified =
        |dir: &Path| fs.stat(&dir.join(topic_file::FILE_NAME)).ok().map(|it| it.modified_ms);
    let (older, newer) =
        if modified(first) < modified(other) { (first, other) } else { (other, first) };
    format!(
        "{} also has a topic file: move the older one away, which is in {}, with any {ACCESS_FILE} \
         beside it, and list {} first",
        first.display(),
        older.display(),
        newer.display()
    )
}

/// Returns the cluster id and node id, on which all directories must agree.
fn identity(found: &[Candidate]) -> OpenResult<(String, i32)> {
    let cluster = common_id(found, "cluster.id", |meta| meta.cluster_id.clone())?;
    let node = common_id(found, "node.id", |meta| meta.node_id)?;
    Ok((cluster.unwrap_or_else(|| render_uuid(random_id())), node.unwrap_or(1)))
}

fn common_id<T: PartialEq + std::fmt::Display>(
    found: &[Candidate],
    key: &str,
    id_of: fn(&MetaProperties) -> Option<T>,
) -> OpenResult<Option<T>> {
    let mut ids = found.iter().filter_map(|one| match &one.meta_state {
        MetaState::Known(meta) => Some((&one.path, id_of(meta)?)),
        _ => None,
    });
    let Some((other, known)) = ids.next() else { return Ok(None) };
    let Some((path, id)) = ids.find(|(_, id)| *id != known) else { return Ok(Some(known)) };
    let why = format!(
        "its meta.properties has {key} {id}, that of {} has {known}. They belong to different \
         servers: name only the directories of one server",
        other.display()
    );
    Err(path_error(path, why))
}
