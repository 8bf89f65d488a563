//! Makes the batches with which a restored log continues.
//!
//! The logs in the cut are as a power cut could have left them, so the coordinator ends their
//! transactions. Any other copy ends at another moment: the coordinator's last decision about a
//! producer may concern the transaction before or after the one that is open there, and could
//! commit aborted records. So that one is aborted here.

use ringlog_kafka::stored::TransactionRecord;

use crate::format::batch::{self, Codec};
use crate::format::builder::BatchBuilder;
use crate::format::marker::Marker;
use crate::format::snapshot::ProducerEntry;
use crate::server::remote::host::host;
use crate::server::transactions::{PARTIAL_HEADER, TAKEOVER_ID};

/// The record of a takeover must fit into a small segment.
const LIST_BYTES_MAX: usize = 512;

pub(super) fn abort_marker(producer: &ProducerEntry) -> Vec<u8> {
    let epoch = producer.producer_epoch.saturating_add(1);
    let marker = Marker { producer_id: producer.producer_id, epoch, commit: false };
    marker.encode(producer.coordinator_epoch.max(0), host().wall_ms()).to_vec()
}

/// The records which tell the coordinator that the old server may have acked more than its log has.
/// `partial` has the topics whose copies may lack acked records; `None` stands for any topic.
pub(super) fn takeover_records(partial: Option<&[&str]>) -> Vec<Vec<u8>> {
    let Some(topics) = partial else { return vec![takeover_record(None)] };
    let mut lists = vec![String::new()];
    for topic in topics {
        match lists.last_mut().expect("there is one from the start") {
            list if list.is_empty() => list.push_str(topic),
            list if list.len() + topic.len() < LIST_BYTES_MAX => list.extend([",", topic]),
            _ => lists.push((*topic).to_owned()),
        }
    }
    lists.into_iter().map(|list| takeover_record(Some(list))).collect()
}

fn takeover_record(list: Option<String>) -> Vec<u8> {
    let header = (PARTIAL_HEADER, list.as_deref().map(str::as_bytes));
    let (key, mut builder) =
        (TransactionRecord { id: TAKEOVER_ID.into(), value: None }.key(), BatchBuilder::new());
    builder.append(
        Some(&key),
        None,
        (list.as_deref() != Some("")).then_some(header).as_slice(),
        host().wall_ms(),
    );
    builder.finish(Codec::None, None).expect("one short record fits a batch").to_vec()
}

/// Joins batches of one record each into a segment that begins at `base`.
pub(super) fn segment_of(batches: Vec<Vec<u8>>, base: i64, leader_epoch: i32) -> Vec<u8> {
    let numbered = batches.into_iter().zip(base..i64::MAX).flat_map(|(mut bytes, offset)| {
        batch::assign(&mut bytes, offset, leader_epoch).expect("it is a whole batch");
        bytes
    });
    numbered.collect()
}
