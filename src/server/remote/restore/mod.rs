//! Builds a data directory from a bucket alone, for a server that replaces a lost one.
//!
//! 1. Write [`UNFINISHED_MARKER`]. No server starts on a directory that has it.
//! 2. Commit the root under a new id, which fences the old server.
//! 3. Download what a server needs locally (`downloads`), and write the rest (`metadata`).
//! 4. Abort the transactions that are open at the end of each copy (`transactions`).
//! 5. Call `syncfs`, and remove the marker.
//!
//! An interrupted restore is repeated from the start. It recognizes its own root by the id.

mod downloads;
mod metadata;
mod transactions;

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::commit::{CommitError, Committer, probe};
use super::store::{Store, StoreError, StoreErrorKind};
use crate::format::name::{PartitionDir, is_of_system};
use crate::format::remote::{ROOT_KEY, Root};
use crate::io::process::lock::{DirLock, LOCK_FILE, WithoutLocks};

/// The file that a data directory holds while a restore into it is unfinished.
pub(crate) const UNFINISHED_MARKER: &str = "ringlog-restoring";
/// How often a takeover is tried against an owner that keeps committing.
const TAKEOVERS_MAX: usize = 20;

pub(crate) struct RestoreOptions<'a> {
    pub data_dir: &'a Path,
    /// Take the prefix over even if its owner seems alive.
    pub force: bool,
    /// Continue past missing and corrupt records.
    pub accept_damage: bool,
}

#[derive(Debug)]
pub(crate) struct RestoreReport {
    pub topics: Vec<RestoredTopic>,
    pub downloaded_bytes: u64,
    /// The number of abort markers that were appended, one per transaction and partition.
    pub abort_markers: usize,
    /// The errors that [`RestoreOptions::accept_damage`] has passed over.
    pub damage: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct RestoredTopic {
    pub name: String,
    /// The log start and end offset of each partition, or `None` if it had no copy.
    pub partitions: Vec<Option<std::ops::Range<i64>>>,
}

/// The error says what happened and what to do.
pub(crate) async fn restore(
    store: &Store,
    options: &RestoreOptions<'_>,
) -> Result<RestoreReport, String> {
    let dir = options.data_dir;
    fs::create_dir_all(dir).map_err(failed("creating", dir))?;
    // `syncfs` only reports write-back errors that occur after its descriptor was opened.
    let handle = File::open(dir).map_err(failed("opening", dir))?;
    let sync = || rustix::fs::syncfs(&handle).map_err(|e| failed("syncing", dir)(e.into()));
    let marker = dir.join(UNFINISHED_MARKER);
    require_empty(dir)?;
    let _lock = DirLock::acquire(dir, WithoutLocks::Proceed).map_err(|error| error.to_string())?;
    require_empty(dir)?;
    let mut committer = take_over(store, options, &sync).await?;
    let filled = async {
        remove_partitions(dir)?;
        let topics = metadata::write(dir, store.url(), &committer)?;
        let (downloaded_bytes, damage) = downloads::run(store, &committer, options).await?;
        let abort_markers =
            transactions::abort_open(options, &topics, metadata::new_epoch(&committer))?;
        sync()?;
        fs::remove_file(&marker).map_err(failed("removing", &marker))?;
        committer.finish_restore().map_err(|error| error.to_string())?;
        Ok(RestoreReport { topics, downloaded_bytes, abort_markers, damage })
    };
    filled.await.map_err(|why: String| {
        format!("{why}\nThe old server is fenced, and the restore is unfinished: run it again")
    })
}

/// Fails unless `dir` is empty or holds an unfinished restore.
fn require_empty(dir: &Path) -> Result<(), String> {
    let names = names_in(dir)?;
    let found = names.iter().find(|name| *name != LOCK_FILE && !is_of_system(name));
    let is_unfinished = names.iter().any(|name| name == UNFINISHED_MARKER)
        || Committer::unfinished_restore(dir).is_ok_and(|roots| !roots.is_empty());
    match found.filter(|_| !is_unfinished) {
        Some(name) => Err(format!(
            "{} is not empty (it holds {name:?}): restore into a new directory, or, if this one \
             has no records that you need, stop its server and remove it",
            dir.display()
        )),
        None => Ok(()),
    }
}

async fn take_over(
    store: &Store,
    options: &RestoreOptions<'_>,
    sync: &impl Fn() -> Result<(), String>,
) -> Result<Committer, String> {
    let (dir, mut last_refusal) = (options.data_dir, String::new());
    let accepted = Committer::unfinished_restore(dir).map_err(|error| error.to_string())?;
    let read_root = async || {
        let root: Root = store.get_document(ROOT_KEY).await.map_err(|e| no_root(store, &e))?;
        if root.cluster_id.is_empty() {
            let url = store.url();
            return Err(format!(
                "{url} has nothing to restore: a server has claimed it, but committed no topics. \
                 If that server is gone, delete {url}/{ROOT_KEY} to use the prefix again"
            ));
        }
        if !options.force && !accepted.contains(&root.commit) {
            require_silent_owner(store, &root)?;
        }
        Ok::<_, String>(root)
    };
    read_root().await?;
    probe(store).await.map_err(|error| error.to_string())?;
    let marker = dir.join(UNFINISHED_MARKER);
    File::create(&marker).map_err(failed("creating", &marker))?;
    sync()?;
    // A live owner commits up to once a second, so nothing slow may precede the conditional PUT.
    for _ in 0..TAKEOVERS_MAX {
        match Committer::take_over(store.clone(), dir, &read_root().await?).await {
            Ok(committer) => return Ok(committer),
            Err(CommitError::Refused(why)) => last_refusal = why,
            Err(error) => return Err(format!("{error}\nThe restore is unfinished: run it again")),
        }
    }
    Err(last_refusal)
}

fn no_root(store: &Store, error: &StoreError) -> String {
    match error.kind {
        StoreErrorKind::NotFound => {
            format!("{} has no root, so no server has committed there: check --remote", store.url())
        }
        _ => error.to_string(),
    }
}

/// A live owner commits once per interval, so a root younger than two suggests one.
fn require_silent_owner(store: &Store, root: &Root) -> Result<(), String> {
    let age_ms = u64::try_from(now_ms().saturating_sub(root.committed_ms)).unwrap_or(0);
    let silence_ms = root.interval_ms.saturating_mul(2);
    if age_ms >= silence_ms {
        return Ok(());
    }
    let shown = |ms| humantime::format_duration(Duration::from_millis(ms));
    Err(format!(
        "the last commit to {} was {} ago, so its server may be alive. Stop it and wait until the \
         commit is {} old, or fence it with --force: what it has not copied is then lost",
        store.url(),
        shown(age_ms),
        shown(silence_ms)
    ))
}

/// Removes what an interrupted restore has downloaded. Its other files are overwritten.
fn remove_partitions(dir: &Path) -> Result<(), String> {
    for name in names_in(dir)? {
        let path = dir.join(&name);
        if PartitionDir::parse(&name).is_ok() && !is_of_system(&name) && path.is_dir() {
            fs::remove_dir_all(&path).map_err(failed("removing", &path))?;
        }
    }
    Ok(())
}

fn names_in(dir: &Path) -> Result<Vec<String>, String> {
    let name = |entry: fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
    let names = fs::read_dir(dir).and_then(|all| all.map(|entry| entry.map(name)).collect());
    names.map_err(failed("listing", dir))
}

fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as i64)
}

/// Returns a function that adds the action and the path to an error.
fn failed(what: &str, path: &Path) -> impl FnOnce(std::io::Error) -> String {
    move |error| format!("{what} {}: {error}", path.display())
}
