//! Writes the files of a restored data directory that follow from the root and the manifests.
//! Nothing here is flushed: the restore ends with one `syncfs`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::transactions::restored_part;
use super::{RestoredTopic, failed, now_ms};
use crate::format::checkpoint::{EpochCache, OffsetRow, render_offsets};
use crate::format::identity::{MetaProperties, render_partition_metadata};
use crate::format::name::{FileKind, dir_name, file_name};
use crate::format::remote::{Document, Manifest, RootTopic, SAVED_MANIFEST_FILE, SavedManifest};
use crate::log::METADATA_NAME;
use crate::log::datadir::{Checkpoint, META};
use crate::server::producer_ids;
use crate::server::remote::commit::Committer;
use crate::server::topic_file::{self, StoredTopic, TopicFile, random_id};

const EPOCHS_FILE: &str = "leader-epoch-checkpoint";
/// The old server may have raised its leader epochs after its last commit, once per restart. The
/// new epoch must be above those too, or their consumers would not detect the truncation.
const EPOCH_MARGIN: i32 = 1000;
/// The number of producer ids that the old server may have handed out after its last commit.
const PRODUCER_ID_MARGIN: i64 = 1 << 32;

/// All partitions get one leader epoch, because those without a copy have left no record of theirs.
pub(super) fn new_epoch(committer: &Committer) -> i32 {
    let manifests = committer.root().manifests().filter_map(|(it, _)| committer.manifest(&it));
    let newest = manifests.filter_map(|it| it.epochs.last().map(|start| start.epoch)).max();
    newest.unwrap_or(0).saturating_add(EPOCH_MARGIN)
}

pub(super) fn write(
    dir: &Path,
    url: &str,
    committer: &Committer,
) -> Result<Vec<RestoredTopic>, String> {
    let root = committer.root();
    let epoch = new_epoch(committer);
    let (mut restored, mut starts, mut ends) = (Vec::new(), Vec::new(), Vec::new());
    for topic in &root.topics {
        let mut partitions = Vec::new();
        for index in 0..topic.partitions.len() as u32 {
            let manifest = restored_part(committer, topic, index);
            let manifest = manifest.as_deref();
            let partition = index as i32;
            let log_dir = dir.join(dir_name(&topic.name, partition));
            write_partition(&log_dir, topic, manifest, epoch)?;
            if let Some(manifest) = manifest {
                let saved = SavedManifest::new(url, manifest);
                write_file(&log_dir.join(SAVED_MANIFEST_FILE), saved.render())?;
                let row = |offset| OffsetRow { topic: topic.name.clone(), partition, offset };
                starts.push(row(manifest.log_start));
                ends.push(row(manifest.end()));
            }
            partitions.push(manifest.map(|it| it.log_start..it.end()));
        }
        restored.push(RestoredTopic { name: topic.name.clone(), partitions });
    }
    write_file(&dir.join(Checkpoint::LogStart.file_name()), render_offsets(&starts))?;
    // Below the recovery point, invalid bytes count as damage, and never as a torn tail to cut.
    write_file(&dir.join(Checkpoint::RecoveryPoint.file_name()), render_offsets(&ends))?;
    let meta = MetaProperties {
        version: 1,
        node_id: Some(1),
        cluster_id: Some(root.cluster_id.clone()),
        directory_id: Some(random_id()),
    };
    write_file(&dir.join(META), meta.render("written by ringlog"))?;
    // A new server starts its ids at the time in microseconds, so both bounds hold independently.
    let next_id = root.next_producer_id.saturating_add(PRODUCER_ID_MARGIN);
    let next_id = next_id.max(now_ms().saturating_mul(1000));
    write_file(&dir.join(producer_ids::FILE_NAME), producer_ids::render(next_id))?;
    let mut file = TopicFile::default();
    file.topics = root.topics.iter().map(stored_topic).collect();
    write_file(&dir.join(topic_file::FILE_NAME), file.render())?;
    Ok(restored)
}

/// Creates a partition's directory, in which `epoch` starts at the restored end. The coordinator
/// lowers committed offsets to that point, as after any truncation.
fn write_partition(
    dir: &Path,
    topic: &RootTopic,
    manifest: Option<&Manifest>,
    epoch: i32,
) -> Result<(), String> {
    fs::create_dir_all(dir).map_err(failed("creating", dir))?;
    write_file(&dir.join(METADATA_NAME), render_partition_metadata(topic.uuid()))?;
    let end = manifest.map_or(0, Manifest::end);
    let mut epochs = EpochCache::new();
    for start in manifest.iter().flat_map(|manifest| &manifest.epochs) {
        epochs.assign(start.epoch, start.start_offset);
    }
    epochs.assign(epoch, end);
    write_file(&dir.join(EPOCHS_FILE), epochs.render())?;
    if manifest.is_none_or(|manifest| manifest.tail.is_empty()) {
        write_file(&dir.join(file_name(end, FileKind::Log)), [])?;
    }
    Ok(())
}

/// The effective settings become the topic's own, so that the new server's defaults delete nothing.
fn stored_topic(topic: &RootTopic) -> StoredTopic {
    let mut configs: BTreeMap<String, String> = topic.settings.clone();
    if configs.contains_key("flush.policy") {
        // The effective policy includes these two, and a topic must not set both.
        configs.retain(|name, _| !["flush.messages", "flush.ms"].contains(&name.as_str()));
    }
    if configs.get("remote.storage.enable").is_none_or(|value| value != "true") {
        // As a server's default this deleted nothing, but as the topic's own it would.
        configs.remove("remote.log.delete.on.disable");
    }
    StoredTopic {
        name: topic.name.clone(),
        id: topic.id.clone(),
        partitions: topic.partitions.len() as u32,
        making: false,
        dirs: Vec::new(),
        configs,
        unflushed_bytes: Some(0),
        shows_durable: true,
    }
}

fn write_file(path: &Path, bytes: impl AsRef<[u8]>) -> Result<(), String> {
    fs::write(path, bytes).map_err(failed("writing", path))
}
