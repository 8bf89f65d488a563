//! Commits the root, and fences other servers.
//!
//! A commit uploads the changed manifests, saves the new root on disk as *pending*, and overwrites
//! the root with `If-Match`. After any unclear answer the bucket's root decides: the pending one
//! means success, its predecessor means "send it again", and any other means another owner. No
//! clock or lease is involved. Objects are deleted only after a commit that does not name them.
//!
//! Ticks are written without the root, so each start and each takeover has three steps. It *claims*
//! the root, which ends the old owner's commits. It writes a *fence* at the journal's end, which
//! ends that owner's ticks. It *confirms* by another commit, which proves that nobody has claimed
//! the root meanwhile, and so that the fence has not taken the place of a deleted tick.

mod error;
mod ownership;
mod probe;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};

use super::host::host;
use super::reader::{Manifests, READ_AHEAD, StoredManifest, TickReader, read_manifests};
use super::store::{ETag, Store, StoreError, StoreErrorKind};
use crate::format::remote::{
    BucketState, Document, FENCE, Manifest, PartitionPrefix, ROOT_KEY, UploadId, sequence_of_key,
    tick_key, upload_of_key,
};
use crate::server::{copies, topic_file};
use ownership::{Ownership, foreign_cluster};

pub(crate) use error::CommitError;
pub(crate) use ownership::{STATE_FILE, check_state_file, is_paired};
pub(crate) use probe::{has_test_write, is_probe_key, probe, test_write};

/// Manifests that are uploaded at once.
const MANIFESTS_IN_FLIGHT: usize = 16;
/// How often one call sends a root that gets 409 or 412 although its predecessor is in place.
const SENDS_MAX: usize = 3;
/// How often a fence may lose the race for a sequence number. The old owner gives up sooner, at its
/// next commit.
const FENCES_MAX: usize = 100;
/// Limit on the keys that wait for deletion. The sweep finds those beyond it.
const DROPPED_MAX: usize = 100_000;

type CommitResult<T> = Result<T, CommitError>;

pub(crate) struct Committer {
    store: Store,
    data_dir: PathBuf,
    /// The directories that get a copy of the ownership file.
    copy_dirs: Vec<PathBuf>,
    ownership: Ownership,
    fenced: Option<String>,
    /// Until its first root is known, the directory may be an old backup of the owner.
    may_be_backup: bool,
    /// The committed root's version. `None` while it is uncertain which root the bucket has.
    tag: Option<ETag>,
    state: BucketState,
    manifests: Manifests,
    /// Keys that a commit has dropped, and that are not deleted yet.
    dropped: Vec<String>,
}

impl Committer {
    /// Reads the data directory's state. It sends no request.
    pub(crate) fn open(store: Store, data_dir: &Path) -> CommitResult<Committer> {
        let (dir, url) = (data_dir.display(), store.url());
        let ownership = match Ownership::load(data_dir)? {
            Some(saved) if saved.is_restoring => {
                return Err(CommitError::Refused(format!(
                    "the restore into {dir} did not finish; run `ringlog remote restore` again"
                )));
            }
            Some(saved) if saved.url == url => saved,
            Some(saved) if saved.committed.is_some() => {
                return Err(CommitError::Refused(format!(
                    "{dir} is copied to {:?}, not to {url}; correct --remote",
                    saved.url
                )));
            }
            _ => Ownership { url: url.to_string(), ..Ownership::default() },
        };
        Ok(Committer::new(store, data_dir, ownership))
    }

    /// Copies the ownership file to those of `dirs` that have a copy of the topic file. The others
    /// are not mounted.
    pub(crate) fn copy_state_to(&mut self, dirs: &[PathBuf]) {
        let is_in_use = |dir: &&PathBuf| {
            host().modified_ms(&copies::path_of(dir, topic_file::FILE_NAME)).is_ok()
        };
        self.copy_dirs = dirs.iter().filter(is_in_use).cloned().collect();
    }

    /// Fails if `data_dir` has committed to a prefix: a forgotten `--remote` must not end the copy.
    pub(crate) fn require_no_prefix(data_dir: &Path) -> CommitResult<()> {
        match Ownership::load(data_dir)?.filter(|saved| saved.committed.is_some()) {
            None => Ok(()),
            Some(saved) => Err(CommitError::Refused(format!(
                "{} is copied to a bucket: start with --remote {}, or remove its {STATE_FILE} to \
                 give the bucket up for good",
                data_dir.display(),
                saved.url.escape_debug()
            ))),
        }
    }

    /// Claims the root for `data_dir`, if it is still the one that was `seen`. A `fence` and a
    /// commit must follow. No server starts on the directory before `finish_restore`: it would
    /// commit an incomplete list of topics, and delete the others. The caller has run `probe`.
    ///
    /// With the root's version, the claim is the very next request, so a busy owner cannot outrun
    /// it. The manifests that are not `known` are read afterwards.
    pub(crate) async fn take_over(
        store: Store,
        data_dir: &Path,
        (seen, tag): (&BucketState, Option<&ETag>),
        known: &Manifests,
    ) -> CommitResult<Committer> {
        let root = stamped(claimed(seen.clone()));
        let ownership = Ownership {
            url: store.url().to_string(),
            committed: Some(seen.root.commit),
            pending: Some(root.clone()),
            fenced_by: None,
            is_restoring: true,
            leader_epoch: seen.journal.leader_epoch,
            is_paired: false,
        };
        ownership.save(data_dir, &[])?;
        let mut committer = Committer::new(store, data_dir, ownership);
        committer.manifests.clone_from(known);
        if tag.is_some()
            && let Ok(tag) = committer.store.put_if(ROOT_KEY, root.render().into(), tag).await
        {
            committer.adopt(root, tag, Manifests::new()).await?;
        }
        committer.sync().await?;
        Ok(committer)
    }

    /// Returns the ids of the roots that an unfinished restore into `data_dir` has replaced or
    /// written. Empty if there is no such restore.
    pub(crate) fn unfinished_restore(data_dir: &Path) -> CommitResult<Vec<UploadId>> {
        let saved = Ownership::load(data_dir)?.filter(|it| it.is_restoring).unwrap_or_default();
        Ok(saved.committed.into_iter().chain(saved.pending.map(|it| it.root.commit)).collect())
    }

    /// Returns true if an unfinished restore into `data_dir` has written this root. One that has
    /// only meant to has not fenced the owner, who may be alive.
    pub(crate) fn has_claimed(data_dir: &Path, root: &BucketState) -> CommitResult<bool> {
        let saved = Ownership::load(data_dir)?.filter(|it| it.is_restoring);
        let is_pending =
            |it: &Ownership| it.pending.iter().any(|it| it.root.commit == root.root.commit);
        Ok(saved
            .is_some_and(|it| is_pending(&it) || it.has_written(root) && root.journal.is_claimed))
    }

    pub(crate) fn finish_restore(&mut self) -> CommitResult<()> {
        self.ownership.is_restoring = false;
        Ok(self.ownership.save(&self.data_dir, &self.copy_dirs)?)
    }

    fn new(store: Store, data_dir: &Path, ownership: Ownership) -> Committer {
        Committer {
            fenced: ownership.fenced_by.map(|by| fenced_message(store.url(), by)),
            store,
            data_dir: data_dir.to_path_buf(),
            copy_dirs: Vec::new(),
            ownership,
            may_be_backup: false,
            tag: None,
            state: BucketState::default(),
            manifests: Manifests::new(),
            dropped: Vec::new(),
        }
    }

    /// The explanation, if another server has taken the prefix over. A restart remembers it.
    pub(crate) fn fenced(&self) -> Option<&str> {
        self.fenced.as_deref()
    }

    /// Lets the first `sync` accept a root that a later state of this directory has written.
    pub(crate) fn allow_backup(&mut self) {
        (self.may_be_backup, self.fenced, self.ownership.fenced_by) = (true, None, None);
    }

    pub(crate) fn fenced_by(&self) -> Option<UploadId> {
        self.ownership.fenced_by
    }

    /// The next commit saves this.
    pub(crate) fn set_paired(&mut self, is_paired: bool) {
        self.ownership.is_paired = is_paired;
    }

    pub(crate) fn leader_epoch(&self) -> i32 {
        self.ownership.leader_epoch
    }

    pub(crate) fn store(&self) -> &Store {
        &self.store
    }

    /// The last root that this directory has sent, as far as its file tells.
    pub(crate) fn last_sent_root(&self) -> Option<&BucketState> {
        self.ownership.pending.as_ref()
    }

    pub(crate) fn manifests(&self) -> &Manifests {
        &self.manifests
    }

    /// The committed root, as of the last successful `sync` or `commit`.
    pub(crate) fn state(&self) -> &BucketState {
        &self.state
    }

    /// Fails if the partition's manifest is missing or corrupt.
    pub(crate) fn manifest(
        &self,
        prefix: &PartitionPrefix,
    ) -> Result<Option<Arc<Manifest>>, StoreError> {
        self.manifests.get(prefix).map(|it| it.manifest.clone()).transpose()
    }

    pub(crate) fn has_committed(&self) -> bool {
        self.ownership.committed.is_some()
    }

    /// Fails unless the root is still this directory's. It writes nothing to the bucket, where a
    /// standby would take that for life.
    pub(crate) async fn require_own_root(&mut self) -> CommitResult<()> {
        let found = self.store.get_versioned::<BucketState>(ROOT_KEY).await?.map(|(root, _)| root);
        let Some(root) = found.as_ref().filter(|root| self.ownership.has_written(root)) else {
            return Err(self.on_foreign_root(found.as_ref()));
        };
        // The file of version 0.4.0 lacks the epoch. A root that is ours has also not fenced us.
        let (epoch, ownership) = (root.journal.leader_epoch, &mut self.ownership);
        if (ownership.leader_epoch, ownership.fenced_by) != (epoch, None) {
            (ownership.leader_epoch, ownership.fenced_by, self.fenced) = (epoch, None, None);
            ownership.save(&self.data_dir, &self.copy_dirs)?;
        }
        Ok(())
    }

    /// Claims the root again, which this directory has written in an earlier run.
    pub(crate) async fn claim(&mut self) -> CommitResult<()> {
        self.sync().await?;
        self.commit(claimed(self.state.clone()), Vec::new()).await
    }

    /// Ends the journal of the claimed root with a fence. Returns the state to confirm.
    pub(crate) async fn fence(&self, ticks: &mut TickReader) -> CommitResult<BucketState> {
        let mut state = self.state.clone();
        ticks.restart();
        for _ in 0..FENCES_MAX {
            ticks.advance(&self.store, &mut state, READ_AHEAD).await?;
            match self.store.put_if(&tick_key(state.journal.next), FENCE.into(), None).await {
                Err(error) if error.kind == StoreErrorKind::Precondition => continue,
                written => written?,
            };
            state.skip();
            state.journal.is_claimed = false;
            return Ok(state);
        }
        let url = self.store.url();
        Err(CommitError::Refused(format!("another server keeps writing to {url}; stop it")))
    }

    /// Finds out what is committed, after a start or a failed commit. It completes a pending
    /// commit, and on the first start it claims the prefix. Otherwise it does nothing.
    pub(crate) async fn sync(&mut self) -> CommitResult<()> {
        if let Some(why) = &self.fenced {
            return Err(CommitError::Fenced(why.clone()));
        }
        let mut sends = 0;
        while self.tag.is_none() {
            let found = self.store.get_versioned::<BucketState>(ROOT_KEY).await?;
            let id = found.as_ref().map(|(state, _)| state.root.commit);
            let pending = self.ownership.pending.clone();
            let has_landed = pending.as_ref().is_some_and(|state| Some(state.root.commit) == id);
            if !has_landed && id != self.ownership.committed {
                if let Some((root, tag)) = found.clone().filter(|_| self.may_be_backup) {
                    let mut head = root.clone();
                    TickReader::default().advance(&self.store, &mut head, READ_AHEAD).await?;
                    if self.ownership.is_backup_of(&head) {
                        return self.adopt(root, tag, Manifests::new()).await;
                    }
                }
                return Err(self.on_foreign_root(found.as_ref().map(|(root, _)| root)));
            }
            let (root, current) = match (found, pending.filter(|_| !has_landed)) {
                (Some((root, tag)), None) => return self.adopt(root, tag, Manifests::new()).await,
                (found, Some(pending)) => (pending, found.map(|(_, tag)| tag)),
                (None, None) => (self.prepare_claim().await?, None),
            };
            sends += 1;
            match self.store.put_if(ROOT_KEY, root.render().into(), current.as_ref()).await {
                Ok(tag) => self.adopt(root, tag, Manifests::new()).await?,
                Err(error) if error.kind == StoreErrorKind::Precondition && sends < SENDS_MAX => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Commits `root` with the `changed` manifests, where `None` drops one. All other partitions
    /// keep their committed ones; the ids in `root` are ignored.
    ///
    /// After an error, the next `sync` may still complete the commit.
    pub(crate) async fn commit(
        &mut self,
        mut root: BucketState,
        changed: Vec<(PartitionPrefix, Option<Arc<Manifest>>)>,
    ) -> CommitResult<()> {
        self.sync().await?;
        let (mut manifests, mut puts) = (self.manifests.clone(), Vec::new());
        for (prefix, manifest) in changed {
            manifests.remove(&prefix);
            let Some(manifest) = manifest else { continue };
            manifest.validate().map_err(|why| self.unreadable(&prefix, &why))?;
            let upload = UploadId::random();
            let (store, key) = (self.store.clone(), prefix.manifest(upload));
            manifests.insert(prefix, StoredManifest { upload, manifest: Ok(manifest.clone()) });
            puts.push(async move { store.put(&key, manifest.render().into()).await });
        }
        for topic in &mut root.root.topics {
            for number in 0..topic.partitions.len() {
                let prefix = topic.prefix(number as u32);
                let stored = manifests.get(&prefix);
                topic.partitions[number] = stored.map(|it| it.upload);
                stored
                    .iter()
                    .flat_map(|it| &it.manifest)
                    .for_each(|it| root.journal.trim(&prefix, it));
            }
        }
        root.validate().map_err(|why| self.unreadable(&ROOT_KEY, &why))?;
        stream::iter(puts).buffer_unordered(MANIFESTS_IN_FLIGHT).try_collect::<()>().await?;
        let root = self.save_pending(root)?;
        let current = self.tag.take();
        match self.store.put_if(ROOT_KEY, root.render().into(), current.as_ref()).await {
            Ok(tag) => self.adopt(root, tag, manifests).await,
            Err(error) if error.kind == StoreErrorKind::Precondition => self.sync().await,
            Err(error) => Err(error.into()),
        }
    }

    /// The keys that commits have dropped. A later commit may have named their uploads again.
    pub(crate) fn take_dropped(&mut self) -> Vec<String> {
        std::mem::take(&mut self.dropped)
    }

    /// Checks that the prefix is unused and the store is fit, and returns an empty first root.
    async fn prepare_claim(&mut self) -> CommitResult<BucketState> {
        let listed = self.store.list("").await?;
        let is_ours = |key| upload_of_key(key).is_some() || sequence_of_key(key).is_some();
        if let Some(object) = listed.iter().find(|object| is_ours(&object.key)) {
            return Err(CommitError::Occupied(format!(
                "{} has no root, but it has another server's objects, such as {}; put its root \
                 back, or restart with another prefix. Appends are refused",
                self.store.url(),
                object.key
            )));
        }
        probe::probe(&self.store).await?;
        self.save_pending(BucketState::default())
    }

    /// The refusal of a commit that could not be read back.
    fn unreadable(&self, what: &dyn std::fmt::Display, why: &str) -> CommitError {
        let url = self.store.url();
        CommitError::Refused(format!("cannot commit {what} to {url}: {why}; please report this"))
    }

    /// Gives `root` a new id, and saves it durably. Only then may it be sent.
    fn save_pending(&mut self, root: BucketState) -> CommitResult<BucketState> {
        let root = stamped(root);
        let (pending, leader_epoch) = (Some(root.clone()), root.journal.leader_epoch);
        let ownership = Ownership { pending, leader_epoch, ..self.ownership.clone() };
        ownership.save(&self.data_dir, &self.copy_dirs)?;
        self.ownership = ownership;
        Ok(root)
    }

    /// Makes a root of ours, which the bucket is known to have, the committed one. Manifests that
    /// are neither in `known` nor already committed are downloaded.
    async fn adopt(&mut self, root: BucketState, tag: ETag, known: Manifests) -> CommitResult<()> {
        let manifests = read_manifests(&self.store, &root.root, &[&known, &self.manifests]).await?;
        let ownership = Ownership {
            committed: Some(root.root.commit),
            pending: None,
            ..self.ownership.clone()
        };
        if self.ownership.committed.is_none() {
            // From now on, a missing root is an error and not a first start.
            ownership.save(&self.data_dir, &self.copy_dirs)?;
        }
        self.dropped.extend(dropped_keys(&self.manifests, &manifests));
        self.dropped.truncate(DROPPED_MAX);
        (self.ownership, self.state, self.manifests) = (ownership, root, manifests);
        (self.tag, self.may_be_backup) = (Some(tag), false);
        Ok(())
    }

    /// Concludes from a root that is missing, or that this directory did not write.
    fn on_foreign_root(&mut self, found: Option<&BucketState>) -> CommitError {
        let url = self.store.url();
        let Some(found) = found else {
            return CommitError::Vanished(format!(
                "{url}/{ROOT_KEY} has vanished; check --remote-endpoint, or put the object back"
            ));
        };
        if self.ownership.is_restoring {
            return CommitError::Refused(format!(
                "another server has just committed to {url}; stop it, and restore again"
            ));
        }
        if self.ownership.committed.is_none() {
            return CommitError::Occupied(format!(
                "{url} belongs to another data directory, so appends are refused. To follow its \
                 server, restart with --standby; to begin another cluster, with another prefix. If \
                 that server is lost, run `ringlog remote restore` into a new directory"
            ));
        }
        if let Some(cluster) = foreign_cluster(&self.data_dir, found) {
            return CommitError::Occupied(format!(
                "{url} belongs to another cluster ({cluster:?}), so appends are refused; check \
                 --remote and --remote-endpoint, and restart. Nothing was changed"
            ));
        }
        // A standby has named its subdirectory after the first successor.
        let found = *self.ownership.fenced_by.get_or_insert(found.root.commit);
        if let Err(error) = self.ownership.save(&self.data_dir, &self.copy_dirs) {
            tracing::error!("after a restart, only the store can tell that it is fenced: {error}");
        }
        CommitError::Fenced(self.fenced.insert(fenced_message(url, found)).clone())
    }

    /// The uploads that the root names, as far as its manifests can be read.
    pub(crate) fn live_uploads(&self) -> HashSet<UploadId> {
        let manifests = self.manifests.values().flat_map(|it| &it.manifest);
        manifests
            .flat_map(|it| it.uploads())
            .chain(self.manifests.values().map(|it| it.upload))
            .collect()
    }

    pub(crate) fn has_lost_manifests(&self) -> bool {
        self.manifests.values().any(|it| it.manifest.is_err())
    }
}

fn stamped(mut state: BucketState) -> BucketState {
    (state.root.commit, state.root.committed_ms) = (UploadId::random(), host().wall_ms());
    state
}

fn claimed(mut state: BucketState) -> BucketState {
    state.journal.is_claimed = true;
    // The new root gets the time of another clock.
    state.journal.clock = Some(state.clock());
    state
}

fn fenced_message(url: &str, by: UploadId) -> String {
    format!(
        "this server is fenced: another one has taken {url} over, with commit {by}. Move the \
         clients to that server; reads still work here. If this directory is an old backup, see \
         docs/tiering.md"
    )
}

/// The keys that `old` names and `new` does not.
fn dropped_keys(old: &Manifests, new: &Manifests) -> Vec<String> {
    let mut keys = Vec::new();
    for (prefix, StoredManifest { upload: id, manifest }) in old {
        let (successor, Ok(manifest)) = (new.get(prefix), manifest) else { continue };
        if successor.is_some_and(|it| it.upload == *id || it.manifest.is_err()) {
            continue;
        }
        let kept: HashSet<UploadId> =
            successor.iter().flat_map(|it| &it.manifest).flat_map(|it| it.uploads()).collect();
        let segments = manifest.segments.iter().filter(|it| !kept.contains(&it.upload));
        keys.extend(segments.flat_map(|segment| segment.keys(prefix)));
        let pieces = manifest.tail.iter().filter(|it| !kept.contains(&it.upload));
        keys.extend(pieces.map(|piece| piece.key(prefix)).chain([prefix.manifest(*id)]));
    }
    keys
}
