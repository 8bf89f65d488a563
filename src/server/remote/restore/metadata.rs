//! Writes the files that turn a replica into data directories. Nothing here is flushed: the restore
//! ends with a `syncfs` of each.

use std::ops::Range;
use std::path::Path;

use ringlog_kafka::stored::{TRANSACTIONS_TOPIC, is_internal_topic};
use uuid::Uuid;

use super::error::{DamagePolicy, failed};
use super::layout::{EPOCHS_FILE, epochs, has_coordinator, has_remote_acks};
use super::replica::Replica;
use super::replica_log::ReplicaLog;
use super::settings::Successor;
use super::transactions::{abort_marker, segment_of, takeover_records};
use crate::format::checkpoint::{EpochCache, EpochStart, OffsetRow, render_offsets};
use crate::format::identity::{MetaProperties, render_partition_metadata, render_uuid};
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{
    BucketState, Document, LogTail, Manifest, RootTopic, SAVED_MANIFEST_FILE, SavedManifest,
};
use crate::log::METADATA_NAME;
use crate::log::datadir::{Checkpoint, META};
use crate::server::access::ACCESS_FILE_NAME;
use crate::server::remote::host::{host, if_found};
use crate::server::remote::reader::BucketView;
use crate::server::remote::store::StoreError;
use crate::server::topic_config::remembered::{INCOMPLETE, StoredSettings};
use crate::server::topic_file::placement::TopicPlacement;
use crate::server::topic_file::{self, StoredTopic, TopicFile, random_id};
use crate::server::{clock_file, producer_ids};

#[derive(Debug, Default)]
pub(crate) struct RestoreReport {
    pub topics: Vec<RestoredTopic>,
    pub downloaded_bytes: u64,
    /// The number of copies that are not a part of the consistent cut.
    pub outside_cut: usize,
    /// The number of abort markers that were appended, one per transaction and partition.
    pub abort_markers: usize,
    /// The errors that were passed over.
    pub damage: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct RestoredTopic {
    pub name: String,
    /// The log start and end offset of each partition, or `None` if it had no copy.
    pub partitions: Vec<Option<Range<i64>>>,
    /// Some partitions stay offline until a person accepts that they may lack records.
    pub is_withheld: bool,
    settings: StoredSettings,
}

/// Seals each log's tail, and begins a segment after it. So a start scans no restored record.
pub(super) fn write_logs(
    replica: &mut Replica,
    url: &str,
    view: &BucketView,
    damage: &mut DamagePolicy,
    successor: Successor<'_>,
) -> Result<RestoreReport, StoreError> {
    let (mut report, state) = (RestoreReport::default(), &view.head);
    let (has_coordinator, epoch) = (has_coordinator(state), state.journal.leader_epoch);
    let (no_manifest, no_tail, mut coordinator_logs) =
        (Manifest::default(), LogTail::default(), Vec::new());
    let mut partial_topics = Vec::new();
    for topic in &state.root.topics {
        let (mut partitions, outside_before) = (Vec::new(), report.outside_cut);
        let has_remote_acks = has_remote_acks(&topic.settings);
        for prefix in (0..topic.partitions.len() as u32).map(|index| topic.prefix(index)) {
            let (manifest, tail) = (view.manifest(&prefix)?, state.journal.tails.get(&prefix));
            let (log, is_in_cut) = (replica.log(&prefix), tail.is_some_and(|tail| tail.is_in_cut));
            let mut open = log.seal(damage)?;
            open.retain(|_| !is_in_cut || !has_coordinator);
            report.abort_markers += open.len();
            write_active(log, open.iter().map(abort_marker).collect(), epoch)?;
            write_epochs(
                log,
                epochs(manifest.map_or(&no_manifest, |it| it), tail.unwrap_or(&no_tail)),
                epoch,
            )?;
            log.write(METADATA_NAME, render_partition_metadata(topic.uuid()))?;
            if let Some(manifest) = manifest {
                log.write(SAVED_MANIFEST_FILE, SavedManifest::new(url, manifest).render())?;
            }
            let has_copy = manifest.is_some() || tail.is_some();
            report.outside_cut += usize::from(has_copy && !is_in_cut);
            partitions.push(has_copy.then(|| log.offsets()));
            coordinator_logs
                .extend((has_coordinator && topic.name == TRANSACTIONS_TOPIC).then_some(prefix));
        }
        // The new server may give `remote.acks` to a topic whose acks have not waited so far.
        let has_waited = has_remote_acks || is_internal_topic(&topic.name);
        let is_partial = report.outside_cut > outside_before || !has_waited;
        partial_topics.extend(is_partial.then_some(topic.name.as_str()));
        let settings = successor.settings(topic, state);
        let (name, is_withheld) = (topic.name.clone(), settings.contains_key(INCOMPLETE));
        report.topics.push(RestoredTopic { name, partitions, is_withheld, settings });
    }
    let partial = damage.accepted.is_empty().then_some(&partial_topics[..]);
    // Even a server that has stopped cleanly may have run again without reaching the store.
    for prefix in &coordinator_logs {
        write_active(replica.log(prefix), takeover_records(partial), epoch)?;
    }
    Ok(report)
}

pub(super) fn write_active(
    log: &ReplicaLog,
    batches: Vec<Vec<u8>>,
    epoch: i32,
) -> Result<(), StoreError> {
    let end = log.offsets().end;
    log.write(&file_name(end, FileKind::Log), segment_of(batches, end, epoch))
}

/// Lets `epoch` start at the restored end. The group coordinator lowers committed offsets to that
/// point, as after any truncation.
pub(super) fn write_epochs(
    log: &ReplicaLog,
    older: &[EpochStart],
    epoch: i32,
) -> Result<(), StoreError> {
    let mut epochs = EpochCache::new();
    for start in older {
        epochs.assign(start.epoch, start.start_offset);
    }
    epochs.assign(epoch, log.offsets().end);
    log.write(EPOCHS_FILE, epochs.render())
}

/// Writes the checkpoints and the identity of the replica's directory `at`. Returns its id.
fn write_dir_files(
    replica: &Replica,
    (at, dir): (usize, &Path),
    BucketState { root, journal }: &BucketState,
    report: &RestoreReport,
) -> Result<Uuid, StoreError> {
    let (mut starts, mut ends) = (Vec::new(), Vec::new());
    for (topic, restored) in root.topics.iter().zip(&report.topics) {
        for (partition, offsets) in (0..).zip(&restored.partitions) {
            let is_here = replica.place_of(&topic.prefix(partition as u32)) == at;
            let Some(offsets) = offsets.as_ref().filter(|_| is_here) else { continue };
            let row = |offset| OffsetRow { topic: topic.name.clone(), partition, offset };
            starts.push(row(offsets.start));
            ends.push(row(offsets.end));
        }
    }
    write_file(&dir.join(Checkpoint::LogStart.file_name()), render_offsets(&starts))?;
    // Below the recovery point, invalid bytes count as damage, and never as a torn tail to cut.
    write_file(&dir.join(Checkpoint::RecoveryPoint.file_name()), render_offsets(&ends))?;
    let id = random_id();
    let meta = MetaProperties {
        version: 1,
        node_id: Some(journal.node.id),
        cluster_id: Some(root.cluster_id.clone()),
        directory_id: Some(id),
    };
    write_file(&dir.join(META), meta.render("written by ringlog")).map(|()| id)
}

pub(super) fn write_server_files(
    replica: &Replica,
    state @ BucketState { root, journal }: &BucketState,
    report: &RestoreReport,
    access: Option<&[u8]>,
) -> Result<(), StoreError> {
    let (dir, mut file, mut numbers) = (replica.first_dir(), TopicFile::default(), Vec::new());
    for (at, path) in replica.dirs().enumerate() {
        let id = write_dir_files(replica, (at, path), state, report)?;
        numbers.push(file.number_of(&render_uuid(id), path));
    }
    write_file(&dir.join(clock_file::FILE_NAME), clock_file::render(&state.clock()))?;
    write_file(&dir.join(producer_ids::FILE_NAME), producer_ids::render(root.next_producer_id))?;
    file.generation = journal.node.generation;
    file.topics = root
        .topics
        .iter()
        .zip(&report.topics)
        .map(|(topic, restored)| {
            let logs = (0..topic.partitions.len() as u32).map(|index| topic.prefix(index));
            let dirs = file.numbers_of(logs.map(|log| numbers[replica.place_of(&log)]));
            stored_topic(topic, restored.settings.clone(), dirs)
        })
        .collect();
    file.placements = root.topics.iter().filter_map(|topic| placement(topic, state)).collect();
    write_file(&dir.join(topic_file::FILE_NAME), file.render())?;
    let path = dir.join(ACCESS_FILE_NAME);
    let written = match access {
        Some(bytes) => host().write_secret(&path, bytes),
        None => if_found(host().remove(&path)).map(drop),
    };
    written.map_err(failed("writing", &path))
}

/// Returns a topic's id and the shards that its old owner has recorded. Nobody has led the epoch of
/// the takeover yet, so the start need not raise it.
fn placement(
    topic: &RootTopic,
    BucketState { journal, .. }: &BucketState,
) -> Option<(String, TopicPlacement)> {
    let shards = journal.placement.shards.get(&topic.name)?;
    let placement = TopicPlacement {
        node: journal.node.id,
        shard_count: journal.placement.shard_count,
        shards: shards.clone(),
        epochs: vec![journal.leader_epoch; shards.len()],
        ..Default::default()
    };
    Some((topic.id.clone(), placement))
}

fn stored_topic(topic: &RootTopic, configs: StoredSettings, dirs: Vec<u16>) -> StoredTopic {
    StoredTopic {
        name: topic.name.clone(),
        id: topic.id.clone(),
        partitions: topic.partitions.len() as u32,
        making: false,
        dirs,
        configs,
        unflushed_bytes: Some(0),
        shows_durable: true,
    }
}

fn write_file(path: &Path, bytes: impl AsRef<[u8]>) -> Result<(), StoreError> {
    host().write(path, bytes.as_ref()).map_err(failed("writing", path))
}
