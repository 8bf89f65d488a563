//! Downloads what a restored server needs on its disk: tail pieces, joined into segments;
//! transaction indexes; the last producer snapshot; and all segments of compacted topics.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use futures_util::{StreamExt, stream};
use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::transactions::restored_part;
use super::{RestoreOptions, failed};
use crate::format::name::{FileKind, dir_name, file_name};
use crate::format::remote::{Manifest, PartitionPrefix, RemoteSegment, RootTopic};
use crate::server::remote::commit::Committer;
use crate::server::remote::extents::{Extent, PARALLEL_GETS, chunk_table, is_damage, read_extents};
use crate::server::remote::store::{Store, StoreError};

/// The destination of a downloaded object.
#[derive(Clone)]
struct Destination {
    path: PathBuf,
    /// The position of the object's first byte in the file.
    position: u64,
}

/// A segment of a compacted topic, which is downloaded whole.
struct WholeSegment {
    prefix: PartitionPrefix,
    segment: RemoteSegment,
    path: PathBuf,
}

#[derive(Default)]
struct DownloadPlan {
    extents: Vec<Extent>,
    /// Indexed like `extents`.
    destinations: Vec<Destination>,
    whole: Vec<WholeSegment>,
}

/// Returns the number of downloaded bytes, and the damage that was accepted.
pub(super) async fn run(
    store: &Store,
    committer: &Committer,
    options: &RestoreOptions<'_>,
) -> Result<(u64, Vec<String>), String> {
    let mut plan = DownloadPlan::default();
    for topic in &committer.root().topics {
        for index in 0..topic.partitions.len() as u32 {
            let prefix = topic.prefix(index);
            let Some(manifest) = &restored_part(committer, topic, index) else { continue };
            let dir = options.data_dir.join(dir_name(&topic.name, index as i32));
            plan.add_segments(&dir, &prefix, manifest, is_compacted(topic));
            plan.add_tail(&dir, &prefix, manifest);
        }
    }
    let (mut bytes, mut damage) = (0, Vec::new());
    let mut on_error = |error: StoreError| match (is_damage(&error), options.accept_damage) {
        (true, true) => {
            damage.push(error.to_string());
            Ok(())
        }
        (true, false) => Err(format!("{error}; to restore all the rest, add --accept-damage")),
        (false, _) => Err(error.to_string()),
    };
    plan.add_chunks(store, &mut on_error).await?;
    read_extents(store, &plan.extents, |at, part| {
        let Destination { path, position } = &plan.destinations[at];
        let part = match part {
            Ok(part) => part,
            Err(error) => return on_error(error),
        };
        bytes += part.bytes.len() as u64;
        let written =
            open(path).and_then(|it| it.write_all_at(&part.bytes, position + part.position));
        written.map_err(failed("writing", path))
    })
    .await?;
    for WholeSegment { segment, path, .. } in &plan.whole {
        // Retention and compaction read the modification time of a segment without timestamps.
        let since_1970 = Duration::from_millis(u64::try_from(segment.modified_ms).unwrap_or(0));
        let dated = open(path).and_then(|it| it.set_modified(SystemTime::UNIX_EPOCH + since_1970));
        dated.map_err(failed("setting the time of", path))?;
    }
    Ok((bytes, damage))
}

impl DownloadPlan {
    fn add(&mut self, extent: Extent, path: PathBuf, position: u64) {
        self.extents.push(extent);
        self.destinations.push(Destination { path, position });
    }

    fn add_segments(
        &mut self,
        dir: &Path,
        prefix: &PartitionPrefix,
        manifest: &Manifest,
        is_compacted: bool,
    ) {
        for segment in &manifest.segments {
            let mut add_file = |offset, kind| {
                let extent = Extent::whole(segment.key(prefix, kind));
                self.add(extent, dir.join(file_name(offset, kind)), 0);
            };
            if segment.aborted > 0 {
                add_file(segment.base, FileKind::TxnIndex);
            }
            // An older snapshot would be stale: recovery cannot replay remote segments.
            if segment.has_snapshot && Some(segment) == manifest.segments.last() {
                add_file(segment.end, FileKind::Snapshot);
            }
            if is_compacted {
                add_file(segment.base, FileKind::OffsetIndex);
                add_file(segment.base, FileKind::TimeIndex);
                let path = dir.join(file_name(segment.base, FileKind::Log));
                self.whole.push(WholeSegment { prefix: prefix.clone(), segment: *segment, path });
            }
        }
    }

    fn add_tail(&mut self, dir: &Path, prefix: &PartitionPrefix, manifest: &Manifest) {
        for pieces in manifest.tail.chunk_by(|a, b| a.segment_base == b.segment_base) {
            let first = &pieces[0];
            // Without the segment's first bytes, the file is another segment, which starts later.
            let base = if first.position == 0 { first.segment_base } else { first.base };
            let path = dir.join(file_name(base, FileKind::Log));
            for piece in pieces {
                let position = piece.position - first.position;
                self.add(Extent::of_piece(prefix, piece), path.clone(), position);
            }
        }
    }

    /// Adds the `.log` files of the whole segments, by their chunk tables, which have the CRCs.
    async fn add_chunks(
        &mut self,
        store: &Store,
        on_error: &mut impl FnMut(StoreError) -> Result<(), String>,
    ) -> Result<(), String> {
        let gets = self
            .whole
            .iter()
            .map(|it| async move { (it, chunk_table(store, &it.prefix, &it.segment).await) });
        let mut tables = stream::iter(gets).buffer_unordered(PARALLEL_GETS);
        while let Some((WholeSegment { prefix, segment, path }, table)) = tables.next().await {
            let key = segment.key(prefix, FileKind::Log);
            match table {
                Ok(table) => self.extents.extend(Extent::of_chunks(&key, &table)),
                Err(error) => {
                    on_error(error)?;
                    self.extents.push(Extent { key, range: Some(0..segment.bytes), crc: None });
                }
            }
            let destination = Destination { path: path.clone(), position: 0 };
            self.destinations.resize(self.extents.len(), destination);
        }
        Ok(())
    }
}

fn is_compacted(topic: &RootTopic) -> bool {
    let policy = topic.settings.get("cleanup.policy").map_or("", String::as_str);
    topic.name == OFFSETS_TOPIC || policy.split(',').any(|one| one == "compact")
}

fn open(path: &Path) -> std::io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(false).open(path)
}
