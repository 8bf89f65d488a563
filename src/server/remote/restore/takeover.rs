//! Makes a replica the owner of its bucket: fences the old server, and completes the directories.

use std::collections::BTreeMap;

use super::error::DamagePolicy;
use super::metadata::{self, RestoreReport};
use super::replica::Replica;
use super::settings::Successor;
use crate::format::checksum::crc32c;
use crate::format::remote::{LogTail, PartitionPrefix, ROOT_KEY};
use crate::log::TAKEOVER_EPOCHS;
use crate::server::access::closed_file;
use crate::server::remote::commit::{CommitError, Committer};
use crate::server::remote::host::host;
use crate::server::remote::reader::{BucketView, Manifests};
use crate::server::remote::store::{Store, StoreError};
use crate::server::topic_config::TopicDefaults;

/// The generation of handles rises by this much, so that no handle of the old server names a
/// partition here.
const GENERATION_MARGIN: u32 = 100;
/// The number of producer ids that the old server may have handed out after its last tick.
const PRODUCER_ID_MARGIN: i64 = 1 << 32;

/// A bucket that is ours, and whose records the replica has.
pub(crate) struct Takeover {
    committer: Committer,
    access: Option<bytes::Bytes>,
    follows_takeover: bool,
}

impl Takeover {
    /// Fails with `Refused` if the root is no longer the view's; by force it takes the latest root.
    /// After any error but one of the disk, it may be repeated with a refreshed view.
    pub async fn begin(
        store: &Store,
        view: &mut BucketView,
        replica: &mut Replica,
        damage: &mut DamagePolicy,
        is_forced: bool,
    ) -> Result<Takeover, CommitError> {
        let latest = if is_forced { store.get_versioned(ROOT_KEY).await? } else { None };
        let seen =
            latest.as_ref().map_or((&view.checkpoint, None), |(root, tag)| (root, Some(tag)));
        let (dir, known) = (replica.first_dir(), &view.manifests);
        let mut committer = Committer::take_over(store.clone(), dir, seen, known).await?;
        let mut head = committer.fence(&mut view.ticks).await?;
        // The confirmation gives up the ticks after a damaged one.
        view.ticks.damage().map_or(Ok(()), |it| damage.on_error(it.error.clone()))?;
        // All logs get one epoch, because those without a copy have left no record of theirs.
        let manifests =
            committer.manifests().values().flat_map(|it| &it.manifest).map(|it| &it.epochs);
        let epochs = manifests.chain(head.journal.tails.values().map(|tail| &tail.epochs));
        let newest = epochs.flatten().map(|it| it.epoch).fold(head.journal.leader_epoch, i32::max);
        let follows_takeover = head.journal.leader_epoch > 0;
        head.journal.replaced_epoch = (!damage.accepts).then_some(head.journal.leader_epoch);
        for tail in head.journal.tails.values_mut() {
            tail.taken_at = tail.is_in_cut.then_some(tail.end);
        }
        head.journal.partly_taken = partial_copies(committer.manifests(), &head.journal.tails);
        head.journal.leader_epoch = newest.saturating_add(TAKEOVER_EPOCHS);
        head.journal.node.generation = head.journal.node.generation.wrapping_add(GENERATION_MARGIN);
        // A new server starts its ids at the time in microseconds, so both bounds hold
        // independently.
        let next_id = head.root.next_producer_id.saturating_add(PRODUCER_ID_MARGIN);
        head.root.next_producer_id = next_id.max(host().wall_ms().saturating_mul(1000));
        committer.commit(head, Vec::new()).await?;
        (view.checkpoint, view.head) = (committer.state().clone(), committer.state().clone());
        view.manifests.clone_from(committer.manifests());
        replica.update(store, view, damage).await?;
        // The loss of the users must not open the server.
        let access = read_access(store, view)
            .await
            .or_else(|error| damage.on_error(error).map(|()| Some(closed_file().into())))?;
        Ok(Takeover { committer, access, follows_takeover })
    }

    /// Sends no request. `defaults` are those of the server that will start, if that is known.
    pub fn finish(
        mut self,
        store: &Store,
        view: &BucketView,
        mut replica: Replica,
        mut damage: DamagePolicy,
        defaults: Option<&TopicDefaults>,
    ) -> Result<RestoreReport, CommitError> {
        let successor = Successor { defaults, follows_takeover: self.follows_takeover };
        let mut report =
            metadata::write_logs(&mut replica, store.url(), view, &mut damage, successor)?;
        metadata::write_server_files(&replica, &view.head, &report, self.access.as_deref())?;
        (report.downloaded_bytes, report.damage) = (replica.downloaded_bytes(), damage.accepted);
        replica.finish()?;
        self.committer.finish_restore().map(|()| report)
    }
}

/// The end of each copy that has records, but is not in the cut.
fn partial_copies(
    manifests: &Manifests,
    tails: &BTreeMap<PartitionPrefix, LogTail>,
) -> BTreeMap<PartitionPrefix, i64> {
    let sealed_end = |log| Some(manifests.get(log)?.manifest.as_ref().ok()?.end());
    let outside = manifests.keys().chain(tails.keys());
    let outside = outside.filter(|log| !tails.get(log).is_some_and(|tail| tail.is_in_cut));
    let ends = outside.filter_map(|log| {
        let end = sealed_end(log).max(tails.get(log).map(|tail| tail.end));
        Some((log.clone(), end.filter(|end| *end > 0)?))
    });
    ends.collect()
}

/// Downloads the file of users and ACLs, if the old server had one.
pub(in crate::server::remote) async fn read_access(
    store: &Store,
    view: &BucketView,
) -> Result<Option<bytes::Bytes>, StoreError> {
    let Some(copy) = view.head.journal.access else { return Ok(None) };
    let bytes = store.get(&copy.key()).await?;
    if (bytes.len() as u64, crc32c(&bytes)) != (copy.bytes, copy.crc) {
        return Err(store.invalid(&copy.key(), "the users and ACLs have a wrong CRC-32C"));
    }
    Ok(Some(bytes))
}
