//! Describes the data directories for LogDirs requests: state, free space and partition sizes.

use std::collections::BTreeMap;
use std::path::Path;

use super::DataDirs;
use crate::errors::ErrorCode;
use crate::io::host::volume;
use crate::metadata::catalogue::{Catalogue, STATE_NOT_OPEN};
use crate::protocol::log_dirs::{DirPartition, DirTopic, LogDir};

impl DataDirs {
    /// Lists the partitions of the `wanted` topics, or of all if that is empty. The result borrows
    /// its directory names from `paths`.
    pub(crate) fn describe<'a>(
        &'a self,
        catalogue: &'a Catalogue,
        wanted: &[&str],
        paths: &'a [String],
    ) -> Vec<LogDir<'a>> {
        let mut by_dir = vec![BTreeMap::<&str, Vec<DirPartition>>::new(); self.dirs.len()];
        let is_wanted = |name: &str| wanted.is_empty() || wanted.contains(&name);
        for topic in catalogue.topics().iter().filter(|topic| is_wanted(&topic.name)) {
            for partition in &topic.partitions {
                let Some(at) = self.place(&topic.name, partition.index) else { continue };
                let gauges = partition.gauges.now();
                let lag = match gauges.state {
                    STATE_NOT_OPEN => -1,
                    _ => (gauges.staged - gauges.high_watermark).max(0),
                };
                let one = DirPartition { index: partition.index, bytes: gauges.bytes as u64, lag };
                by_dir[at].entry(&topic.name).or_default().push(one);
            }
        }
        let dirs = self.dirs.iter().zip(paths).zip(by_dir).map(|((dir, path), topics)| {
            let (total_bytes, usable_bytes) = disk_space(&dir.path);
            let topics = topics.into_iter().map(|(name, partitions)| DirTopic { name, partitions });
            LogDir {
                path,
                id: dir.id().unwrap_or_default().into_bytes(),
                error: dir
                    .failure()
                    .map_or(ErrorCode::None, |_| ErrorCode::KafkaStorageError)
                    .code(),
                why: dir.failure().unwrap_or_default(),
                total_bytes,
                usable_bytes,
                topics: topics.collect(),
            }
        });
        dirs.collect()
    }
}

/// The total and usable bytes of a file system, or -1 for both if `statvfs` fails.
fn disk_space(path: &Path) -> (i64, i64) {
    let capped = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
    volume::space(path).map_or((-1, -1), |it| (capped(it.total_bytes), capped(it.usable_bytes)))
}
