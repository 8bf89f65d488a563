//! Opens the data directories at startup: locks and reads each, and checks that they belong to one
//! server.
//!
//! A directory with a storage error is left offline. These errors abort startup instead, because a
//! guess could damage data:
//! - directories of different servers;
//! - a partition in two directories, or one whose directory name is not a partition name;
//! - a directory locked by another process;
//! - any error in the first directory, which holds the topic file;
//! - a lack of file descriptors or memory, which says nothing about the directory.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::loaded_dir::{self, Home, random_id};
use super::{Dir, Homes, set_place};
use crate::format::identity::{MetaProperties, parse_uuid, render_uuid};
use crate::io::blocking::Blocking;
use crate::io::lock::{DirLock, LockError, WithoutLocks};
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};
use crate::log::datadir::DataDirError;
use crate::server::config::Config;
use crate::server::control::{ControlError, fault};
use crate::server::topic_file::change_log;
use crate::server::topic_file::{self, TopicFile};

/// Locks a directory. Returns `None` if locks are unavailable, as in the simulator.
pub type Locker<'l> = &'l mut dyn FnMut(&Path) -> Result<Option<DirLock>, LockError>;

/// The result of reading a directory's `meta.properties`.
enum Met {
    New,
    Known(MetaProperties),
    Failed(String),
}

/// A `--data-dir` that is locked but not loaded yet.
struct Candidate {
    path: PathBuf,
    lock: Option<DirLock>,
    met: Met,
}

impl Homes {
    /// Locks and opens the configured data directories.
    pub fn open_locked<I: Io>(
        b: &mut Blocking<'_, I>,
        config: &Config,
    ) -> Result<(Homes, TopicFile), ControlError> {
        let without =
            if config.allow_unlocked { WithoutLocks::Proceed } else { WithoutLocks::Refuse };
        let mut lock = |dir: &Path| DirLock::acquire(dir, without).map(Some);
        Homes::open(b, &config.data_dirs, &mut lock)
    }

    /// Locks and reads the directories, and initializes new ones. Removes the clean-shutdown
    /// markers, so that a crash from now on leads to recovery.
    pub fn open<I: Io>(
        b: &mut Blocking<'_, I>,
        paths: &[PathBuf],
        lock: Locker<'_>,
    ) -> Result<(Homes, TopicFile), ControlError> {
        let (first, others) = paths.split_first().expect("the settings have a directory");
        let met = meet(b, first, false, lock)?;
        if let Met::Failed(why) = &met.met {
            let why = format!("{why} (this directory holds the topic file)");
            return Err(fault(first, why));
        }
        let read = read_topics(b, first)?;
        let mut file = read.clone().unwrap_or_default();
        let mut found = vec![met];
        for path in others {
            let is_remembered = file.directory_at(path).is_some();
            found.push(meet(b, path, is_remembered, lock)?);
        }
        must_be_first(b, &found, read.is_none())?;
        let (cluster_id, node_id) = identity(&found)?;
        let mut homes = Homes { dirs: Vec::new(), cluster_id, node_id, lies: HashMap::new() };
        for candidate in found {
            let dir = homes.read(b, candidate, &mut file)?;
            homes.dirs.push(dir);
        }
        homes.find_all()?;
        homes.prepare(b, &file)?;
        Ok((homes, file))
    }

    /// Loads a directory and registers it in the topic file.
    fn read<I: Io>(
        &self,
        b: &mut Blocking<'_, I>,
        Candidate { path, lock, met }: Candidate,
        file: &mut TopicFile,
    ) -> Result<Dir, ControlError> {
        let read = match met {
            Met::Failed(why) => Err(why),
            Met::New => self.read_home(b, &path, None)?,
            Met::Known(meta) => self.read_home(b, &path, Some(&meta))?,
        };
        let mut dir = Dir { path, number: None, home: None, failed: None, held: 0, _lock: lock };
        match read {
            Ok(home) => {
                self.must_be_single(&dir.path, home.id())?;
                dir.number = Some(file.number_of(&render_uuid(home.id()), &dir.path));
                dir.home = Some(home);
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
    fn read_home<I: Io>(
        &self,
        b: &mut Blocking<'_, I>,
        path: &Path,
        meta: Option<&MetaProperties>,
    ) -> Result<Result<Home, String>, ControlError> {
        let settled = loaded_dir::settle_meta(b, path, meta, &self.cluster_id, self.node_id);
        match settled.and_then(|id| Home::read(b, path, id)) {
            Ok(home) => Ok(Ok(home)),
            Err(error)
                if !self.dirs.is_empty() && (error.is_of_storage() || error.is_no_space()) =>
            {
                Ok(Err(error.to_string()))
            }
            Err(error) => Err(fault(path, error)),
        }
    }

    fn must_be_single(&self, path: &Path, id: Uuid) -> Result<(), ControlError> {
        let Some(twin) = self.dirs.iter().find(|dir| dir.id() == Some(id)) else { return Ok(()) };
        let why = format!(
            "it has the directory.id of {}, so one is a copy of the other: name only one of them",
            twin.path.display()
        );
        Err(fault(path, why))
    }

    /// Builds the placement map. A partition in two directories aborts startup.
    fn find_all(&mut self) -> Result<(), ControlError> {
        let Homes { dirs, lies, .. } = self;
        for at in 0..dirs.len() {
            let Some(home) = &dirs[at].home else { continue };
            for found in home.partitions() {
                let twin = set_place(lies, &found.topic, found.index, at);
                let Some(twin) = twin.and_then(|twin| dirs[twin].home.as_ref()) else { continue };
                let path = home.log_dir(&found.topic, found.index);
                let other = twin.log_dir(&found.topic, found.index);
                return Err(fault(home.path(), DataDirError::Twice { path, other }));
            }
            dirs[at].held = home.partitions().len();
        }
        Ok(())
    }

    fn prepare<I: Io>(
        &mut self,
        b: &mut Blocking<'_, I>,
        file: &TopicFile,
    ) -> Result<(), ControlError> {
        let deleted: HashSet<Uuid> =
            file.deleted.iter().filter_map(|one| parse_uuid(&one.id)).collect();
        for at in 0..self.dirs.len() {
            let Some(home) = self.dirs[at].online() else { continue };
            match home.prepare(b, &deleted) {
                Ok(()) => {}
                Err(error) if at > 0 && !error.is_of_process() => self.fail(at, error.to_string()),
                Err(error) => return Err(fault(&self.dirs[at].path, error)),
            }
        }
        // `prepare` has renamed the directories of deleted partitions.
        self.lies.clear();
        self.find_all()
    }
}

/// Locks a directory and reads its `meta.properties`. If a `remembered` directory, one that the
/// topic file lists, is missing or empty, its file system is probably not mounted, so nothing is
/// created there.
fn meet<I: Io>(
    b: &mut Blocking<'_, I>,
    path: &Path,
    remembered: bool,
    lock: Locker<'_>,
) -> Result<Candidate, ControlError> {
    let candidate = |lock, met| Ok(Candidate { path: path.to_path_buf(), lock, met });
    let failed = |why: String| candidate(None, Met::Failed(why));
    if remembered {
        if let Err(errno) = b.stat(path) {
            unless_of_process(path, errno)?;
            return failed(format!("{errno}; {}", not_mounted(path)));
        }
    } else if let Err(error) = loaded_dir::make(b, path) {
        error.errno().map_or(Ok(()), |errno| unless_of_process(path, errno))?;
        return failed(error.to_string());
    }
    let held = match lock(path) {
        Ok(held) => held,
        Err(LockError::Failed { path, errno }) => {
            unless_of_process(&path, errno)?;
            return failed(format!("{}: {errno}", path.display()));
        }
        Err(error) => return Err(fault(path, error)),
    };
    let met = match loaded_dir::read_meta(b, path) {
        Ok(Some(meta)) => Met::Known(meta),
        Ok(None) if remembered => {
            Met::Failed(format!("its meta.properties is missing; {}", not_mounted(path)))
        }
        Ok(None) => Met::New,
        Err(error) => {
            error.errno().map_or(Ok(()), |errno| unless_of_process(path, errno))?;
            Met::Failed(error.to_string())
        }
    };
    candidate(held, met)
}

/// Aborts startup if the process is out of file descriptors or memory.
fn unless_of_process(path: &Path, errno: Errno) -> Result<(), ControlError> {
    if errno.is_of_process() { Err(fault(path, errno)) } else { Ok(()) }
}

fn not_mounted(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    format!(
        "is its file system mounted? Mount it and start again. If its data is lost, remove the \
         [[directory]] with path {path:?} from {}",
        topic_file::FILE_NAME
    )
}

fn read_topics<I: Io>(
    b: &mut Blocking<'_, I>,
    dir: &Path,
) -> Result<Option<TopicFile>, ControlError> {
    let path = dir.join(topic_file::FILE_NAME);
    let bytes = b.read_file(&path, topic_file::FILE_BYTES_MAX).map_err(|e| fault(&path, e))?;
    let Some(bytes) = bytes else { return Ok(None) };
    let mut file = TopicFile::parse(&bytes).map_err(|why| {
        let remedy = "restore the file, or move it away: the server then finds the topics by their \
                      directories, without their settings";
        fault(&path, format!("{why}; {remedy}"))
    })?;
    let path = dir.join(change_log::FILE_NAME);
    let changes = b.read_file(&path, topic_file::FILE_BYTES_MAX).map_err(|e| fault(&path, e))?;
    if changes.is_none() && file.change_log.is_some() {
        let why = format!(
            "it is missing, and may hold the latest changes of topics. Restore it. To start \
             without those changes, remove the line change_log from {}",
            topic_file::FILE_NAME
        );
        return Err(fault(&path, why));
    }
    change_log::replay(&mut file, &changes.unwrap_or_default()).map_err(|why| {
        let remedy = "remove that line, start the server, and check the settings of the topics \
                      that were changed in the minute before it stopped";
        fault(&path, format!("{why}; {remedy}"))
    })?;
    // Startup completes these deletions, so they must be durable first. After a `kill -9` they may
    // be in the page cache only.
    if !file.deleted.is_empty() {
        if let Ok(log) = b.open(&path, OpenHow::default()) {
            let flushed = b.fdatasync(log);
            flushed.and(b.close(log)).map_err(|errno| fault(&path, errno))?;
        }
        b.sync_dir(dir).map_err(|errno| fault(dir, errno))?;
    }
    Ok(Some(file))
}

/// Checks the order of the directories: only the first may hold the topic file, and the first must
/// not be new if another is in use.
fn must_be_first<I: Io>(
    b: &mut Blocking<'_, I>,
    found: &[Candidate],
    has_none: bool,
) -> Result<(), ControlError> {
    let Some((first, others)) = found.split_first() else { return Ok(()) };
    for Candidate { path, met, .. } in others {
        let Met::Known(_) = met else { continue };
        let topics = path.join(topic_file::FILE_NAME);
        if matches!(first.met, Met::New) {
            let why = format!(
                "it is new, but {} is in use already. Keep the original first --data-dir first (is \
                 its file system mounted?), and list new directories last",
                path.display()
            );
            return Err(fault(&first.path, why));
        }
        if b.stat(&topics).is_ok() {
            let why = match has_none {
                true => format!("list {} first: it holds the topic file", path.display()),
                false => format!(
                    "{} also has a topic file: move the older one away",
                    first.path.display()
                ),
            };
            return Err(fault(&topics, why));
        }
    }
    Ok(())
}

/// Returns the cluster id and node id, on which all directories must agree.
fn identity(found: &[Candidate]) -> Result<(String, i32), ControlError> {
    let mut cluster: Option<(&str, &Path)> = None;
    let mut node: Option<(i32, &Path)> = None;
    for Candidate { path, met, .. } in found {
        let Met::Known(meta) = met else { continue };
        if let Some(id) = meta.cluster_id.as_deref() {
            let (known, other) = *cluster.get_or_insert((id, path));
            agree(path, "cluster.id", &id, other, &known)?;
        }
        if let Some(id) = meta.node_id {
            let (known, other) = *node.get_or_insert((id, path));
            agree(path, "node.id", &id, other, &known)?;
        }
    }
    let cluster = cluster.map_or_else(|| render_uuid(random_id()), |(id, _)| id.to_string());
    Ok((cluster, node.map_or(1, |(id, _)| id)))
}

fn agree<T: PartialEq + std::fmt::Display>(
    path: &Path,
    what: &str,
    id: &T,
    other: &Path,
    known: &T,
) -> Result<(), ControlError> {
    if id == known {
        return Ok(());
    }
    let why = format!(
        "its meta.properties has {what} {id}, that of {} has {known}. They belong to different \
         servers: name only the directories of one server",
        other.display()
    );
    Err(fault(path, why))
}
