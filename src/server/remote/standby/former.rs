//! The directories of a former owner. They claim the bucket again. If another server has taken it
//! over, their contents move into a subdirectory, because they may have records that the bucket
//! lacks.

use std::io;
use std::path::{Path, PathBuf};

use super::promotion::SOCKET_NAME;
use super::{POLL_MAX, Standby};
use crate::format::name::{FileKind, PartitionDir, dir_name, file_name, is_of_system};
use crate::format::remote::{
    DOCUMENT_BYTES_MAX, Document, Manifest, SAVED_MANIFEST_FILE, SavedManifest, UploadId,
};
use crate::log::datadir::{META, REMOTE_CACHE_DIR, UNFINISHED_MARKER};
use crate::server::remote::commit::{CommitError, Committer, STATE_FILE};
use crate::server::remote::host::{host, if_found, sleep};
use crate::server::remote::reader::BucketView;
use crate::server::remote::restore::failed;
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::throttle::log_seldom;

/// The subdirectory's name begins with this, and ends with the id of the commit that fenced it.
const FENCED_PREFIX: &str = "ringlog-fenced.";

/// Returns true if the directories own the bucket. Otherwise they are free for a replica.
pub(super) async fn reclaim(standby: &Standby) -> Result<bool, String> {
    loop {
        match try_reclaim(standby).await {
            Err(CommitError::Store(error)) if error.kind != StoreErrorKind::Local => {
                log_seldom!(warn, "waiting for the store to tell who owns it: {error}");
                sleep(POLL_MAX.min(standby.config.interval)).await;
            }
            Err(CommitError::Occupied(_)) => return Err(not_empty(&standby.dirs[0]).to_string()),
            decided => return decided.map_err(|error| error.to_string()),
        }
    }
}

async fn try_reclaim(Standby { store, dirs, .. }: &Standby) -> Result<bool, CommitError> {
    let names = contents(&dirs[0])?;
    let is_replica = names.iter().any(|name| name == UNFINISHED_MARKER)
        || !Committer::unfinished_restore(&dirs[0])?.is_empty();
    let is_unused = !has_data(&dirs[0])? && Committer::require_no_prefix(&dirs[0]).is_ok();
    if is_replica || is_unused {
        let used = dirs[1..].iter().find(|dir| has_data(dir).unwrap_or(true));
        return used.map_or(Ok(false), |dir| Err(not_empty(dir)));
    }
    let mut committer = Committer::open(store.clone(), &dirs[0])?;
    let claimed = committer.claim().await;
    let Some(fenced_by) = committer.fenced_by() else { return claimed.map(|()| true) };
    let mut view = BucketView::default();
    view.refresh(store).await?;
    // The first directory has the file that tells a restart to continue this.
    for dir in dirs.iter().rev() {
        if let Some(aside) = set_aside(dir, fenced_by)? {
            remove_copies(&aside, &view).map_err(failed("removing copied segments in", &aside))?;
            tracing::warn!(
                "another server has taken {} over. What the bucket may lack is now in {}: remove \
                 it when you no longer need it",
                store.url(),
                aside.display()
            );
        }
    }
    Ok(false)
}

fn not_empty(dir: &Path) -> CommitError {
    CommitError::Refused(format!(
        "{} has data that is not known to be from this --remote: give a standby empty directories",
        dir.display()
    ))
}

pub(super) fn has_data(dir: &Path) -> Result<bool, StoreError> {
    let is_data = |name: &String| {
        name == META || name == UNFINISHED_MARKER || PartitionDir::parse(name).is_ok()
    };
    Ok(contents(dir)?.iter().any(is_data))
}

/// The names that a server or a replica has created, except for the ownership file. The user's own
/// files, such as certificates, must stay where they are.
fn contents(dir: &Path) -> Result<Vec<String>, StoreError> {
    let mut names = if_found(host().list(dir)).map_err(failed("listing", dir))?.unwrap_or_default();
    names.retain(|name| {
        let is_ours = PartitionDir::parse(name).is_ok()
            || ["ringlog-", ".kafka", META, REMOTE_CACHE_DIR].iter().any(|it| name.starts_with(it))
            || name.ends_with("-checkpoint");
        is_ours
            && ![SOCKET_NAME, STATE_FILE].contains(&name.as_str())
            && !name.starts_with(FENCED_PREFIX)
            && !is_of_system(name)
    });
    Ok(names)
}

/// Returns the subdirectory, unless `dir` does not exist.
fn set_aside(dir: &Path, fenced_by: UploadId) -> Result<Option<PathBuf>, StoreError> {
    let (names, aside) = (contents(dir)?, format!("{FENCED_PREFIX}{fenced_by}"));
    let path = dir.join(&aside);
    let move_all = || {
        let Some(handle) = if_found(host().open_dir(dir))? else { return Ok(None) };
        if if_found(host().open_dir(&path))?.is_none() {
            host().create_dir(&path)?;
            handle.sync()?;
        }
        let move_one = |name: &str| handle.rename(name, &format!("{aside}/{name}"));
        names.iter().try_for_each(|name| move_one(name))?;
        handle.sync_fs()?;
        if_found(move_one(STATE_FILE))?;
        handle.sync_fs().map(|()| Some(path.clone()))
    };
    move_all().map_err(failed("moving the data to", &path))
}

/// Removes the sealed segments that this server has uploaded, and that the bucket still has.
fn remove_copies(aside: &Path, view: &BucketView) -> io::Result<()> {
    if_found(host().remove_dir_all(&aside.join(REMOTE_CACHE_DIR)))?;
    for topic in &view.head.root.topics {
        for index in 0..topic.partitions.len() as u32 {
            if let Ok(Some(manifest)) = view.manifest(&topic.prefix(index)) {
                remove_segments(&aside.join(dir_name(&topic.name, index as i32)), manifest)?;
            }
        }
    }
    Ok(())
}

fn remove_segments(log: &Path, in_bucket: &Manifest) -> io::Result<()> {
    let saved = host().load(&log.join(SAVED_MANIFEST_FILE), DOCUMENT_BYTES_MAX).ok().flatten();
    let Some(saved) = saved.and_then(|bytes| SavedManifest::parse(&bytes).ok()) else {
        return Ok(());
    };
    for segment in &saved.manifest.segments {
        let path = |kind| log.join(file_name(segment.base, kind));
        // The cleaner may have merged later records into the file.
        let bytes = if_found(host().open(&path(FileKind::Log)).and_then(|file| file.size()))?;
        if bytes == Some(segment.bytes) && in_bucket.segments.contains(segment) {
            for kind in
                [FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::TxnIndex, FileKind::Log]
            {
                if_found(host().remove(&path(kind)))?;
            }
        }
    }
    Ok(())
}
