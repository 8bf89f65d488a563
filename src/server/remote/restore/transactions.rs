//! Ends all transactions of the old server.
//!
//! Each partition was copied at another moment, so the coordinator's last decision about a producer
//! may concern the transaction before or after the one that is open in a partition. Applying it
//! could commit aborted records, and a producer that continued could commit a transaction whose
//! records are lost. So the coordinator starts without state, and what is open is aborted.

use std::fs;
use std::io::ErrorKind;
use std::sync::Arc;

use ringlog_kafka::stored::TRANSACTIONS_TOPIC;

use super::{RestoreOptions, RestoredTopic, failed, now_ms};
use crate::format::batch;
use crate::format::marker::Marker;
use crate::format::name::{FileKind, dir_name, file_name};
use crate::format::remote::{Manifest, RootTopic};
use crate::server::remote::commit::Committer;
use crate::tools::producers::open_transactions;

/// The part of a partition's copy that is restored. The coordinator's log starts where it ended.
pub(super) fn restored_part(
    committer: &Committer,
    topic: &RootTopic,
    index: u32,
) -> Option<Arc<Manifest>> {
    let copy = committer.manifest(&topic.prefix(index))?;
    if topic.name != TRANSACTIONS_TOPIC {
        return Some(Arc::clone(copy));
    }
    let (log_start, epochs) = (copy.end(), copy.epochs.clone());
    Some(Arc::new(Manifest { log_start, epochs, ..Manifest::default() }))
}

/// Appends an abort marker for each open transaction, and returns their number. The markers begin a
/// new segment, because a tail with accepted damage may not end with a whole batch.
pub(super) fn abort_open(
    options: &RestoreOptions<'_>,
    topics: &[RestoredTopic],
    leader_epoch: i32,
) -> Result<usize, String> {
    let mut count = 0;
    for topic in topics {
        for (partition, offsets) in (0..).zip(&topic.partitions) {
            let Some(offsets) = offsets else { continue };
            let dir = options.data_dir.join(dir_name(&topic.name, partition));
            let open = open_transactions(&dir, options.accept_damage).map_err(|error| {
                let is_damage = error.kind() == ErrorKind::InvalidData;
                let advice = "; to restore without it, add --accept-damage";
                failed("reading", &dir)(error) + if is_damage { advice } else { "" }
            })?;
            let mut markers = Vec::new();
            for (producer, offset) in open.iter().zip(offsets.end..i64::MAX) {
                let epoch = producer.producer_epoch.saturating_add(1);
                let marker = Marker { producer_id: producer.producer_id, epoch, commit: false };
                let mut bytes = marker.encode(producer.coordinator_epoch.max(0), now_ms());
                batch::assign(&mut bytes, offset, leader_epoch).expect("a marker is a whole batch");
                markers.extend(bytes);
            }
            if !markers.is_empty() {
                let path = dir.join(file_name(offsets.end, FileKind::Log));
                fs::write(&path, markers).map_err(failed("writing", &path))?;
            }
            count += open.len();
        }
    }
    Ok(count)
}
