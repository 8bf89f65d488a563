//! Reduces a replaced owner's data to what its successor lacks. A record counts as the successor's
//! only if the takeover itself has recorded that, and a listing shows the segment in the bucket.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::io;
use std::ops::Range;
use std::path::Path;

use super::Standby;
use super::fenced::{
    COMPACTED_FILE, DATA_DIRS_FILE, DOUBT_FILE, FencedDir, FencedLog, LOST_OFFSETS_FILE,
    REMOTE_ACKS_FILE, load,
};
use crate::format::checkpoint::{OffsetRow, render_offsets};
use crate::format::remote::{BucketState, PartitionPrefix, RemoteSegment};
use crate::log::datadir::REMOTE_CACHE_DIR;
use crate::server::remote::commit::Committer;
use crate::server::remote::host::{host, if_found};
use crate::server::remote::reader::BucketView;
use crate::server::remote::restore::has_remote_acks;
use crate::server::remote::store::{Store, StoreError};
use crate::server::topic_file::{TopicFile, absolute};

/// A succession holds the facts by which a replaced owner decides which records to keep.
pub(super) struct Succession {
    head: BucketState,
    /// The leader epoch with which this server has owned the bucket.
    leader_epoch: i32,
    /// For each log, the offsets from the first to the last segment that the bucket has lost.
    missing: BTreeMap<PartitionPrefix, Range<i64>>,
    /// The topics that had `remote.acks` both in this server's last root, and when it ended. The
    /// successor's setting says nothing about what was acked here.
    remote_acks_topics: BTreeSet<String>,
    compacted_topics: BTreeSet<String>,
    data_dirs: Vec<String>,
}

impl Succession {
    pub async fn read(
        Standby { store, dirs, topic_defaults, .. }: &Standby,
        committer: &Committer,
        own: &TopicFile,
    ) -> Result<Succession, StoreError> {
        let mut view = BucketView::default();
        let missing = find_missing(store, &mut view).await?;
        let compacts = |settings: &BTreeMap<String, String>| {
            settings.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"))
        };
        let compacted = view.head.root.topics.iter().filter(|topic| compacts(&topic.settings));
        let mut compacted_topics = BTreeSet::from_iter(compacted.map(|topic| topic.name.clone()));
        let last_root = committer.last_sent_root().into_iter().flat_map(|it| &it.root.topics);
        let with_remote_acks: HashSet<_> =
            last_root.filter(|it| has_remote_acks(&it.settings)).map(|it| &it.id).collect();
        let mut remote_acks_topics = BTreeSet::new();
        for topic in &own.topics {
            let settings = topic_defaults.resolve_lenient(&topic.configs).to_restore();
            if has_remote_acks(&settings) && with_remote_acks.contains(&topic.id) {
                remote_acks_topics.insert(topic.name.clone());
            }
            compacted_topics.extend(compacts(&settings).then(|| topic.name.clone()));
        }
        Ok(Succession {
            head: view.head,
            leader_epoch: committer.leader_epoch(),
            missing,
            remote_acks_topics,
            compacted_topics,
            data_dirs: dirs.iter().map(|dir| absolute(dir).display().to_string()).collect(),
        })
    }

    /// A failure here must not keep the machine from being a standby.
    pub fn keep_lost_records(&self, aside: &Path, url: &str) {
        let (trimmed, aside) = (self.trim(aside), aside.display());
        match trimmed {
            Ok(false) => tracing::info!("another server has taken {url} over, with all records"),
            Ok(true) => tracing::warn!(
                "another server has taken {url} over. What it lacks is now in {aside}: `ringlog \
                 remote salvage` prints that. Remove the directory when you no longer need it"
            ),
            Err(error) => tracing::warn!(
                "another server has taken {url} over. What it may lack is now in {aside}, which \
                 is kept whole: {error}. Remove it when you no longer need it"
            ),
        }
    }

    /// Logs what the successor lacks, and removes the rest. Returns false if nothing is left.
    fn trim(&self, path: &Path) -> io::Result<bool> {
        if load(&path.join(LOST_OFFSETS_FILE))?.is_some() {
            return Ok(true);
        }
        if !self.compacted_topics.is_empty() {
            save_lines(&path.join(COMPACTED_FILE), &self.compacted_topics)?;
            save_lines(&path.join(DATA_DIRS_FILE), &self.data_dirs)?;
        }
        let BucketState { root, journal } = &self.head;
        if journal.replaced_epoch != Some(self.leader_epoch) {
            let why = "the takeover has accepted damage, was not the last, or was one of 0.4.0";
            return Err(io::Error::other(why));
        }
        let topics: HashMap<_, _> = root.topics.iter().map(|it| (it.uuid(), it)).collect();
        let prefix = |log: &FencedLog| Some(topics.get(&log.topic_id?)?.prefix(log.partition));
        let taken_at = |log: &FencedLog| journal.tails.get(&prefix(log)?)?.taken_at;
        let mut dir = FencedDir::read(path, |log| taken_at(log).unwrap_or(0))?;
        let (mut rows, mut unacked) = (Vec::new(), self.remote_acks_topics.clone());
        for log in &mut dir.logs {
            let (name, missing) = (log.name(), prefix(log).and_then(|it| self.missing.get(&it)));
            if log.widen_if_cut()? {
                dir.doubt = Some(format!("{name} ends before its copy"));
            } else if missing.is_some_and(|offsets| log.widen_to(offsets)) {
                dir.doubt = Some(format!(
                    "the bucket has lost segments of {name}, which `ringlog remote verify` names. \
                     The successor has its other records up to the takeover"
                ));
            } else if let Some(end) = prefix(log).and_then(|it| journal.partly_taken.get(&it)) {
                // A copy also leaves the cut if the log differs from it.
                dir.doubt = Some(format!(
                    "the successor has taken an incomplete copy of {name}, so it probably has the \
                     records before offset {end}"
                ));
            }
            let (Range { start, end }, topic) = (log.lost()?, log.topic.clone());
            if start < end {
                tracing::warn!("{name}: the successor lacks offsets {start} to {}", end - 1);
                // A log outside the cut may lack records from before it had remote acks.
                unacked.retain(|it| *it != topic || taken_at(log).is_some());
                rows.push(OffsetRow { topic, partition: log.partition as i32, offset: start });
            }
        }
        if rows.is_empty() && dir.doubt.is_none() {
            return host().remove_dir_all(path).map(|()| false);
        }
        // In doubt, records count as acked.
        save_lines(&path.join(REMOTE_ACKS_FILE), unacked.iter().filter(|_| dir.doubt.is_none()))?;
        dir.doubt.iter().try_for_each(|doubt| save_lines(&path.join(DOUBT_FILE), [doubt]))?;
        let offsets = render_offsets(&rows);
        host().save(&path.join(LOST_OFFSETS_FILE), offsets.as_bytes()).map_err(io::Error::other)?;
        if let Some(doubt) = &dir.doubt {
            tracing::warn!("{} is kept whole, because {doubt}", path.display());
            return Ok(true);
        }
        dir.logs.iter().try_for_each(FencedLog::remove_copied)?;
        if_found(host().remove_dir_all(&path.join(REMOTE_CACHE_DIR))).map(|_| true)
    }
}

/// Brings the view up to date, and returns the offsets of the segments that the bucket lacks. The
/// successor uploads and deletes meanwhile, so a segment counts only if the root names it both
/// before and after the listing. A lost manifest stands for all segments of its log.
async fn find_missing(
    store: &Store,
    view: &mut BucketView,
) -> Result<BTreeMap<PartitionPrefix, Range<i64>>, StoreError> {
    view.refresh(store).await?;
    let copies = view.manifests.values().flat_map(|stored| &stored.manifest);
    let before: HashSet<_> = copies.flat_map(|copy| copy.uploads()).collect();
    let listed = store.list("").await?;
    let listed = BTreeSet::from_iter(listed.iter().map(|object| object.key.as_str()));
    view.refresh(store).await?;
    let missing = view.manifests.iter().filter_map(|(prefix, stored)| {
        let is_missing = |segment: &&RemoteSegment| {
            before.contains(&segment.upload) && !segment.is_listed(prefix, &listed)
        };
        let offsets = match stored.manifest.as_ref().map(|copy| copy.segments.iter()) {
            Ok(all) => all.clone().find(is_missing)?.base..all.clone().rfind(is_missing)?.end,
            Err(_) => 0..i64::MAX,
        };
        Some((prefix.clone(), offsets))
    });
    Ok(missing.collect())
}

fn save_lines<'a>(path: &Path, lines: impl IntoIterator<Item = &'a String>) -> io::Result<()> {
    let text: String = lines.into_iter().flat_map(|line| [line, "\n"]).collect();
    host().save(path, text.as_bytes()).map_err(io::Error::other)
}
