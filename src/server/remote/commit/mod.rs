//! Commits to the bucket, fences, and deletes what no commit needs.
//!
//! A commit uploads the changed manifests, saves the new root on disk as *pending*, and overwrites
//! the root with `If-Match`. After any unclear answer the bucket's root decides: the pending one
//! means success, its predecessor means "send it again", and any other means another owner. No
//! clock or lease is involved. Objects are deleted only after a commit that does not name them.

mod error;
mod ownership;
mod probe;

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};

use super::host::host;
use super::store::{ETag, Store, StoreError, StoreErrorKind};
use crate::format::remote::{
    Document, Manifest, PartitionPrefix, ROOT_KEY, Root, UploadId, upload_of_key,
};
use ownership::Ownership;

pub(crate) use error::CommitError;
pub(crate) use ownership::{STATE_FILE, check_state_file};
pub(crate) use probe::probe;

/// Manifests that are uploaded or downloaded at once.
const MANIFESTS_IN_FLIGHT: usize = 16;
/// How often one call sends a root that gets 409 or 412 although its predecessor is in place.
const SENDS_MAX: usize = 3;
/// Limit on the keys that wait for deletion. The sweep finds those beyond it.
const DROPPED_MAX: usize = 100_000;

type CommitResult<T> = Result<T, CommitError>;

/// Manifests with the ids under which they were uploaded.
type Manifests = BTreeMap<PartitionPrefix, (UploadId, Arc<Manifest>)>;

pub(crate) struct Committer {
    store: Store,
    data_dir: PathBuf,
    ownership: Ownership,
    fenced: Option<String>,
    /// The committed root's version. `None` while it is uncertain which root the bucket has.
    tag: Option<ETag>,
    root: Root,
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

    /// Makes `data_dir` the owner of the prefix if its root is still `seen`, which fences the
    /// previous owner. No server starts on the directory before `finish_restore`: it would commit
    /// an incomplete list of topics, and delete the others. The caller has run `probe`.
    pub(crate) async fn take_over(
        store: Store,
        data_dir: &Path,
        seen: &Root,
    ) -> CommitResult<Committer> {
        let ownership = Ownership {
            url: store.url().to_string(),
            committed: Some(seen.commit),
            pending: Some(stamped(seen.clone())),
            fenced_by: None,
            is_restoring: true,
        };
        ownership.save(data_dir)?;
        let mut committer = Committer::new(store, data_dir, ownership);
        committer.sync().await?;
        Ok(committer)
    }

    /// Returns the ids of the roots that an unfinished restore into `data_dir` has replaced or
    /// written. Empty if there is no such restore.
    pub(crate) fn unfinished_restore(data_dir: &Path) -> CommitResult<Vec<UploadId>> {
        let saved = Ownership::load(data_dir)?.filter(|it| it.is_restoring).unwrap_or_default();
        Ok(saved.committed.into_iter().chain(saved.pending.map(|root| root.commit)).collect())
    }

    pub(crate) fn finish_restore(&mut self) -> CommitResult<()> {
        self.ownership.is_restoring = false;
        Ok(self.ownership.save(&self.data_dir)?)
    }

    fn new(store: Store, data_dir: &Path, ownership: Ownership) -> Committer {
        Committer {
            fenced: ownership.fenced_by.map(|by| fenced_message(store.url(), by)),
            store,
            data_dir: data_dir.to_path_buf(),
            ownership,
            tag: None,
            root: Root::default(),
            manifests: Manifests::new(),
            dropped: Vec::new(),
        }
    }

    /// The explanation, if another server has taken the prefix over. A restart remembers it.
    pub(crate) fn fenced(&self) -> Option<&str> {
        self.fenced.as_deref()
    }

    /// The committed root, as of the last successful `sync` or `commit`.
    pub(crate) fn root(&self) -> &Root {
        &self.root
    }

    pub(crate) fn manifest(&self, prefix: &PartitionPrefix) -> Option<&Arc<Manifest>> {
        self.manifests.get(prefix).map(|(_, manifest)| manifest)
    }

    /// Finds out what is committed, after a start or a failed commit. It completes a pending
    /// commit, and on the first start it claims the prefix. Otherwise it does nothing.
    pub(crate) async fn sync(&mut self) -> CommitResult<()> {
        if let Some(why) = &self.fenced {
            return Err(CommitError::Fenced(why.clone()));
        }
        let mut sends = 0;
        while self.tag.is_none() {
            let found = self.store.get_versioned::<Root>(ROOT_KEY).await?;
            let id = found.as_ref().map(|(root, _)| root.commit);
            let pending = self.ownership.pending.clone();
            let has_landed = pending.as_ref().is_some_and(|root| Some(root.commit) == id);
            if !has_landed && id != self.ownership.committed {
                return Err(self.on_foreign_root(id));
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

    /// Commits `root` with the `changed` manifests. A partition that is `Some` in `root` gets its
    /// changed manifest, or else keeps its committed one; the id given there is ignored.
    ///
    /// After an error, the next `sync` may still complete the commit.
    pub(crate) async fn commit(
        &mut self,
        mut root: Root,
        changed: Vec<(PartitionPrefix, Arc<Manifest>)>,
    ) -> CommitResult<()> {
        self.sync().await?;
        let changed: Manifests =
            changed.into_iter().map(|(prefix, it)| (prefix, (UploadId::random(), it))).collect();
        for topic in &mut root.topics {
            for number in 0..topic.partitions.len() {
                let prefix = topic.prefix(number as u32);
                let id = changed.get(&prefix).or(self.manifests.get(&prefix)).map(|it| it.0);
                topic.partitions[number] = topic.partitions[number].and(id);
            }
        }
        self.check(&root, &changed)?;
        let puts: Vec<_> = changed
            .iter()
            .map(|(prefix, (id, manifest))| {
                let (store, key, manifest) =
                    (self.store.clone(), prefix.manifest(*id), manifest.clone());
                async move { store.put(&key, manifest.render().into()).await }
            })
            .collect();
        stream::iter(puts).buffer_unordered(MANIFESTS_IN_FLIGHT).try_collect::<()>().await?;
        let root = self.save_pending(root)?;
        let current = self.tag.take();
        match self.store.put_if(ROOT_KEY, root.render().into(), current.as_ref()).await {
            Ok(tag) => self.adopt(root, tag, changed).await,
            Err(error) if error.kind == StoreErrorKind::Precondition => self.sync().await,
            Err(error) => Err(error.into()),
        }
    }

    /// Deletes the objects that commits have dropped. Call it after the logs have learnt of them.
    pub(crate) async fn delete_dropped(&mut self) -> CommitResult<()> {
        if self.dropped.is_empty() {
            return Ok(());
        }
        // A pending root might name an upload again.
        self.sync().await?;
        let live = self.live_uploads();
        self.dropped.retain(|key| upload_of_key(key).is_some_and(|id| !live.contains(&id)));
        self.store.delete(self.dropped.clone()).await?;
        self.dropped.clear();
        Ok(())
    }

    /// Deletes the objects of our layout that belong neither to the root nor to the `uncommitted`
    /// uploads, and returns their number. The commit after the listing proves that the listed
    /// objects are not a successor's.
    pub(crate) async fn sweep(
        &mut self,
        uncommitted: impl FnOnce() -> HashSet<UploadId>,
    ) -> CommitResult<usize> {
        self.sync().await?;
        let listed = self.store.list().await?;
        let mut live = uncommitted();
        live.extend(self.live_uploads());
        let is_orphan = |key: &String| {
            upload_of_key(key).map_or(probe::is_probe_key(key), |id| !live.contains(&id))
        };
        let orphans: Vec<String> = listed.into_iter().map(|it| it.key).filter(is_orphan).collect();
        let count = orphans.len();
        if count > 0 {
            self.commit(self.root.clone(), Vec::new()).await?;
            self.store.delete(orphans).await?;
        }
        Ok(count)
    }

    /// Checks that the prefix is unused and the store is fit, and returns an empty first root.
    async fn prepare_claim(&mut self) -> CommitResult<Root> {
        let listed = self.store.list().await?;
        if let Some(object) = listed.iter().find(|object| upload_of_key(&object.key).is_some()) {
            return Err(CommitError::Occupied(format!(
                "{} has no root, but it has another server's objects, such as {}; put its root \
                 back, or restart with another prefix. Appends are refused",
                self.store.url(),
                object.key
            )));
        }
        probe::probe(&self.store).await?;
        self.save_pending(Root::default())
    }

    /// Refuses a commit that could not be read back, or would replace another cluster's topics.
    fn check(&self, root: &Root, changed: &Manifests) -> CommitResult<()> {
        let (url, owner) = (self.store.url(), &self.root.cluster_id);
        if !owner.is_empty() && *owner != root.cluster_id {
            return Err(CommitError::Refused(format!(
                "{url} belongs to cluster {owner:?}, but the data directory to {:?}; run `ringlog \
                 remote restore` into an empty directory",
                root.cluster_id
            )));
        }
        let invalid = |what: &dyn std::fmt::Display, why| {
            CommitError::Refused(format!(
                "cannot commit {what} to {url}: {why}; please report this"
            ))
        };
        root.validate().map_err(|why| invalid(&ROOT_KEY, why))?;
        changed.iter().try_for_each(|(prefix, (_, manifest))| {
            manifest.validate().map_err(|why| invalid(prefix, why))
        })
    }

    /// Gives `root` a new id, and saves it durably. Only then may it be sent.
    fn save_pending(&mut self, root: Root) -> CommitResult<Root> {
        let root = stamped(root);
        let ownership = Ownership { pending: Some(root.clone()), ..self.ownership.clone() };
        ownership.save(&self.data_dir)?;
        self.ownership = ownership;
        Ok(root)
    }

    /// Makes a root of ours, which the bucket is known to have, the committed one. Manifests that
    /// are neither in `known` nor already committed are downloaded.
    async fn adopt(&mut self, root: Root, tag: ETag, known: Manifests) -> CommitResult<()> {
        let (mut manifests, mut gets) = (Manifests::new(), Vec::new());
        for (prefix, id) in root.manifests() {
            let candidates = [known.get(&prefix), self.manifests.get(&prefix)];
            if let Some(manifest) = candidates.into_iter().flatten().find(|it| it.0 == id) {
                manifests.insert(prefix, manifest.clone());
                continue;
            }
            let store = self.store.clone();
            gets.push(async move {
                let manifest = store.get_document(&prefix.manifest(id)).await?;
                Ok::<_, StoreError>((prefix, (id, Arc::new(manifest))))
            });
        }
        let gets = stream::iter(gets).buffer_unordered(MANIFESTS_IN_FLIGHT);
        manifests.extend(gets.try_collect::<Vec<_>>().await?);
        let ownership =
            Ownership { committed: Some(root.commit), pending: None, ..self.ownership.clone() };
        if self.ownership.committed.is_none() {
            // From now on, a missing root is an error and not a first start.
            ownership.save(&self.data_dir)?;
        }
        self.dropped.extend(dropped_keys(&self.manifests, &manifests));
        self.dropped.truncate(DROPPED_MAX);
        (self.ownership, self.root, self.manifests) = (ownership, root, manifests);
        self.tag = Some(tag);
        Ok(())
    }

    /// Concludes from a root that is missing, or that this directory did not write.
    fn on_foreign_root(&mut self, found: Option<UploadId>) -> CommitError {
        let url = self.store.url();
        let Some(found) = found else {
            return CommitError::Refused(format!(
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
                "{url} belongs to another data directory, so appends are refused; restart with \
                 another prefix, or take it over with `ringlog remote restore` into a new directory"
            ));
        }
        self.ownership.fenced_by = Some(found);
        if let Err(error) = self.ownership.save(&self.data_dir) {
            tracing::error!("after a restart, only the store can tell that it is fenced: {error}");
        }
        CommitError::Fenced(self.fenced.insert(fenced_message(url, found)).clone())
    }

    fn live_uploads(&self) -> HashSet<UploadId> {
        self.manifests.values().flat_map(|(id, manifest)| manifest.uploads().chain([*id])).collect()
    }
}

fn stamped(root: Root) -> Root {
    Root { commit: UploadId::random(), committed_ms: host().wall_ms(), ..root }
}

fn fenced_message(url: &str, by: UploadId) -> String {
    format!(
        "this server is fenced: another one has taken {url} over, with commit {by}. Move the \
         clients to that server; reads still work here"
    )
}

/// The keys that `old` names and `new` does not.
fn dropped_keys(old: &Manifests, new: &Manifests) -> Vec<String> {
    let mut keys = Vec::new();
    for (prefix, (id, manifest)) in old {
        let successor = new.get(prefix);
        if successor.is_some_and(|it| it.0 == *id) {
            continue;
        }
        let kept: HashSet<UploadId> = successor.iter().flat_map(|it| it.1.uploads()).collect();
        let segments = manifest.segments.iter().filter(|it| !kept.contains(&it.upload));
        keys.extend(segments.flat_map(|segment| segment.keys(prefix)));
        let pieces = manifest.tail.iter().filter(|it| !kept.contains(&it.upload));
        keys.extend(pieces.map(|piece| piece.key(prefix)).chain([prefix.manifest(*id)]));
    }
    keys
}
