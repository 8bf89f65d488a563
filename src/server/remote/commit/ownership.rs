//! The file by which a data directory recognizes its own root in the bucket.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::error::CommitError;
use crate::format::identity::MetaProperties;
use crate::format::remote::{BucketState, DOCUMENT_BYTES_MAX, Document, RootTopic, UploadId};
use crate::log::datadir::META;
use crate::server::copies::{self, FileCopy};
use crate::server::remote::host::host;
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::throttle::log_seldom;

/// The file's name in the first data directory.
pub(crate) const STATE_FILE: &str = copies::OWNER_FILE;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Ownership {
    pub url: String,
    /// The id of a root that is known to have been committed. `None` before the first commit.
    pub committed: Option<UploadId>,
    /// The root that was to replace it. Only the bucket knows whether it has, so the file needs
    /// no second write after a commit.
    pub pending: Option<BucketState>,
    /// The id of the foreign root that fenced this directory.
    pub fenced_by: Option<UploadId>,
    /// True from a takeover until the restore has written everything.
    pub is_restoring: bool,
    /// The leader epoch of this directory's roots, by which it recognizes a successor's lease.
    #[serde(default)]
    pub leader_epoch: i32,
    /// The last server that committed had `--standby`, so another one may have taken over since.
    #[serde(default)]
    pub is_paired: bool,
}

impl Document for Ownership {
    const KIND: &'static str = "ownership";
    /// A server that reads only version 1 would send the pending root without its journal.
    const VERSION: u32 = 2;

    fn validate(&self) -> Result<(), String> {
        self.pending.as_ref().map_or(Ok(()), BucketState::validate)
    }
}

impl Ownership {
    /// A standby reads the file before any start has restored it, so its copy stands in for damage.
    pub(super) fn load(data_dir: &Path) -> Result<Option<Ownership>, CommitError> {
        Self::load_original(data_dir)
            .or_else(|error| Self::load_copy(data_dir).map(Some).ok_or(error))
    }

    /// Returns `None` unless the copy is of the file's present version.
    fn load_copy(data_dir: &Path) -> Option<Ownership> {
        let bytes = host().load(&copies::path_of(data_dir, STATE_FILE), DOCUMENT_BYTES_MAX);
        let copy = FileCopy::parse(&bytes.ok()??)?;
        let modified_ms = host().modified_ms(&data_dir.join(STATE_FILE)).ok()?;
        Ownership::parse(&copy.content).ok().filter(|_| copy.modified_ms == modified_ms)
    }

    fn load_original(data_dir: &Path) -> Result<Option<Ownership>, CommitError> {
        let path = data_dir.join(STATE_FILE);
        let bytes =
            host().load(&path, DOCUMENT_BYTES_MAX).map_err(|why| inaccessible(&path, &why))?;
        bytes.map(|bytes| Ownership::parse(&bytes)).transpose().map_err(|why| {
            CommitError::Refused(format!(
                "{}: {why}. Without it this directory cannot prove that it owns its prefix; run \
                 `ringlog remote restore` into an empty directory",
                path.display()
            ))
        })
    }

    pub(super) fn has_written(&self, root: &BucketState) -> bool {
        let id = Some(root.root.commit);
        id == self.committed || id == self.pending.as_ref().map(|it| it.root.commit)
    }

    /// Returns true if no takeover lies between this directory and `later`, and the directory has
    /// all its partitions. A commit would delete the copies of the others.
    pub(super) fn is_backup_of(&self, later: &BucketState) -> bool {
        let Some(own) = &self.pending else { return false };
        let is_known = |topic: &RootTopic| {
            let mut known = own.root.topics.iter();
            known.any(|it| it.id == topic.id && it.partitions.len() == topic.partitions.len())
        };
        own.root.cluster_id == later.root.cluster_id
            && own.journal.leader_epoch == later.journal.leader_epoch
            && !later.journal.is_claimed
            && later.root.topics.iter().all(is_known)
    }

    /// Replaces the file durably. A full disk must not prevent the commit that frees it, so this
    /// may use the directory's reserve.
    /// Each of `copy_dirs` then gets a copy, or has none.
    pub(super) fn save(&self, data_dir: &Path, copy_dirs: &[PathBuf]) -> Result<(), StoreError> {
        let (path, content) = (data_dir.join(STATE_FILE), self.render());
        host().save(&path, &content).map_err(|why| inaccessible(&path, &why))?;
        let modified_ms = host().modified_ms(&path).unwrap_or(-1);
        let mut copy = FileCopy { modified_ms, is_beside_original: true, content };
        for dir in copy_dirs {
            copy.is_beside_original = dir == data_dir;
            let path = copies::path_of(dir, STATE_FILE);
            if let Err(why) = host().save(&path, &copy.render()) {
                log_seldom!(
                    warn,
                    "writing {}: {why}; this directory has no copy for now",
                    path.display()
                );
                let _ = host().remove(&path).and_then(|()| host().open_dir(dir)?.sync());
            }
        }
        Ok(())
    }
}

/// Returns the id of the root's cluster if the directory is known to be another's. A takeover keeps
/// that id, so such a root is no successor's: the flags name the wrong store.
pub(super) fn foreign_cluster<'a>(data_dir: &Path, root: &'a BucketState) -> Option<&'a str> {
    let bytes = host().load(&data_dir.join(META), DOCUMENT_BYTES_MAX).ok()??;
    let own = MetaProperties::parse(&bytes).ok()?.cluster_id?;
    Some(root.root.cluster_id.as_str()).filter(|id| *id != own)
}

/// Returns true if a standby may replace this directory, and with it any change that is made there.
pub(crate) fn is_paired(data_dir: &Path) -> bool {
    Ownership::load(data_dir).is_ok_and(|saved| saved.is_some_and(|it| it.is_paired))
}

/// Checks the contents of [`STATE_FILE`].
pub(crate) fn check_state_file(bytes: &[u8]) -> Result<(), String> {
    Ownership::parse(bytes).map(drop).map_err(|why| why.to_string())
}

fn inaccessible(path: &Path, why: &str) -> StoreError {
    StoreError::new(StoreErrorKind::Local, format!("cannot access {}: {why}", path.display()))
}
