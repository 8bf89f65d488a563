//! Builds data directories from a bucket alone, for a server that replaces a lost one.
//!
//! A `replica` downloads the files that the `layout` asks for. Its `takeover` then fences the old
//! server, and writes the `metadata`. A standby has the same two steps, but repeats the first.
//!
//! An interrupted restore is repeated from the start. It recognizes its own root by the id.

mod downloads;
mod error;
mod layout;
mod lost;
mod metadata;
mod replica;
mod replica_log;
mod settings;
mod takeover;
mod transactions;

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join;

use super::commit::{CommitError, Committer, probe};
use super::host::host;
use super::lease;
use super::reader::BucketView;
use super::store::{Store, StoreError, StoreErrorKind};
use crate::format::identity::{MetaProperties, render_uuid};
use crate::format::name::is_of_system;
use crate::format::remote::{BucketState, ROOT_KEY};
use crate::io::process::lock::{DirLock, LOCK_FILE, WithoutLocks};
use crate::log::datadir::{META, UNFINISHED_MARKER};
use crate::server::topic_file::{self, TopicFile};

pub(super) use error::{DamagePolicy, failed};
pub(super) use layout::has_remote_acks;
pub(crate) use lost::find_copies;
pub(crate) use metadata::RestoreReport;
pub(super) use replica::Replica;
pub(super) use takeover::{Takeover, read_access};

/// How often a takeover is tried against an owner that keeps committing.
pub(super) const TAKEOVERS_MAX: usize = 20;

/// S3 answers 503 for some seconds while it scales a prefix up.
const OUTAGE_MAX: Duration = Duration::from_secs(20);

pub(crate) struct RestoreOptions<'a> {
    pub data_dirs: &'a [PathBuf],
    /// Take the prefix over even if its owner seems alive.
    pub force: bool,
    /// Continue past missing and corrupt records.
    pub accept_damage: bool,
}

/// The error says what happened and what to do.
pub(crate) async fn restore(
    store: &Store,
    options: &RestoreOptions<'_>,
) -> Result<RestoreReport, String> {
    let (dirs, store) = (options.data_dirs, &store.with_patience(OUTAGE_MAX));
    let _locks = dirs.iter().map(|dir| lock_empty(dir, &dirs[0])).collect::<Result<Vec<_>, _>>()?;
    let own_roots = Committer::unfinished_restore(&dirs[0]).map_err(|error| error.to_string())?;
    let refresh = async |view: &mut BucketView| {
        let before = (!view.head.root.cluster_id.is_empty()).then(|| view.position());
        let read =
            if options.force { view.refresh_root(store).await } else { view.refresh(store).await };
        read.map_err(|error| no_root(store, &error))?;
        require_topics(store, &view.head)?;
        if options.force || own_roots.contains(&view.checkpoint.root.commit) {
            return Ok(());
        }
        // A write during the download shows life, whatever the two machines' clocks say.
        let has_written = before.is_some_and(|before| before != view.position());
        let age_ms = host().wall_ms().saturating_sub(view.head.root.committed_ms);
        let age = Duration::from_millis(if has_written { 0 } else { age_ms.max(0) as u64 });
        require_silent_owner(store, &view.head, age)
    };
    let (mut view, mut last_refusal) = (BucketView::default(), String::new());
    refresh(&mut view).await?;
    let mut replica = Replica::begin(dirs).map_err(|error| error.to_string())?;
    let unfinished = |error: CommitError| {
        format!(
            "{error}\nThe restore is unfinished, and may have fenced the old server: run it again"
        )
    };
    let (probed, updated) =
        join(probe(store), replica.update(store, &view, &mut DamagePolicy::default())).await;
    probed.map_err(|error| error.to_string())?;
    // A live owner may have deleted objects, so only the update after the fence judges the bucket.
    if let Some(error) = updated.err().filter(|error| error.kind == StoreErrorKind::Local) {
        return Err(error.to_string());
    }
    let mut damage = DamagePolicy { accepts: options.accept_damage, accepted: Vec::new() };
    for _ in 0..TAKEOVERS_MAX {
        refresh(&mut view).await?;
        let revoked = lease::revoke(store, view.head.journal.leader_epoch).await;
        revoked.map_err(|error| unfinished(error.into()))?;
        match Takeover::begin(store, &mut view, &mut replica, &mut damage, options.force).await {
            Ok(takeover) => {
                return takeover.finish(store, &view, replica, damage, None).map_err(unfinished);
            }
            Err(CommitError::Refused(why)) => last_refusal = why,
            Err(error) => return Err(unfinished(error)),
        }
    }
    Err(last_refusal)
}

fn lock_empty(dir: &Path, first: &Path) -> Result<DirLock, String> {
    std::fs::create_dir_all(dir).map_err(|error| failed("creating", dir)(error).message)?;
    require_empty(dir, first)?;
    let lock = DirLock::acquire(dir, WithoutLocks::Proceed).map_err(|error| error.to_string())?;
    require_empty(dir, first).map(|()| lock)
}

/// Returns true if `dir` holds a part of an unfinished restore or replica, whose first directory is
/// `first`. A takeover removes the markers just before it ends, but has listed the directories
/// then.
pub(super) fn is_unfinished(dir: &Path, first: &Path) -> bool {
    let load = |path: PathBuf| host().load(&path, topic_file::FILE_BYTES_MAX).ok().flatten();
    let is_listed = || {
        let id = render_uuid(MetaProperties::parse(&load(dir.join(META))?).ok()?.directory_id?);
        let file = TopicFile::parse(&load(first.join(topic_file::FILE_NAME))?).ok()?;
        Some(file.directories.iter().any(|listed| listed.id == id))
    };
    host().modified_ms(&dir.join(UNFINISHED_MARKER)).is_ok()
        || Committer::unfinished_restore(first).is_ok_and(|roots| !roots.is_empty())
            && (dir == first || is_listed() == Some(true))
}

/// Fails unless `dir` is empty or holds an unfinished restore.
fn require_empty(dir: &Path, first: &Path) -> Result<(), String> {
    let names = host().list(dir).map_err(|error| failed("listing", dir)(error).message)?;
    let found = names.iter().find(|name| *name != LOCK_FILE && !is_of_system(name));
    match found.filter(|_| !is_unfinished(dir, first)) {
        Some(name) => Err(format!(
            "{} is not empty (it holds {name:?}): restore into a new directory, or, if this one \
             has no records that you need, stop its server and remove it",
            dir.display()
        )),
        None => Ok(()),
    }
}

pub(super) fn require_topics(store: &Store, state: &BucketState) -> Result<(), String> {
    let url = store.url();
    if state.root.cluster_id.is_empty() {
        return Err(format!(
            "{url} has nothing to restore: a server has claimed it, but committed no topics. If \
             that server is gone, delete {url}/{ROOT_KEY} and {url}/journal to use the prefix again"
        ));
    }
    Ok(())
}

fn no_root(store: &Store, error: &StoreError) -> String {
    match error.kind {
        StoreErrorKind::NotFound => {
            format!("{} has no root, so no server has committed there: check --remote", store.url())
        }
        _ => error.to_string(),
    }
}

/// A live owner writes a tick once per interval, so one younger than two suggests that there is
/// one.
pub(super) fn require_silent_owner(
    store: &Store,
    state: &BucketState,
    age: Duration,
) -> Result<(), String> {
    let (age_ms, silence_ms) = (age.as_millis() as u64, state.root.interval_ms.saturating_mul(2));
    if age_ms >= silence_ms || state.is_handed_over() {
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
