//! Builds the batches that take the place of lost ones: empty batches, and the lost markers.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::format::batch::{
    self, Attributes, BatchHeader, HEADER_LEN, LENGTH_PREFIX, NO_LEADER_EPOCH, NO_SEQUENCE,
};
use crate::format::checkpoint::EpochStart;
use crate::format::marker::Marker;

/// Covers each of the `lost` offsets with a batch. No batch spans two leader epochs, because a
/// consumer would take that for a truncation.
pub(super) fn batches(
    lost: Range<i64>,
    markers: &BTreeMap<i64, Marker>,
    epochs: &[EpochStart],
    timestamp: i64,
) -> Vec<u8> {
    let (mut bytes, mut offset) = (Vec::new(), lost.start);
    while offset < lost.end {
        let (begun, later) =
            epochs.split_at(epochs.partition_point(|it| it.start_offset <= offset));
        let (from, epoch) = (bytes.len(), begun.last().map_or(NO_LEADER_EPOCH, |it| it.epoch));
        let next = if let Some(marker) = markers.get(&offset) {
            bytes.extend(marker.encode(0, timestamp));
            offset + 1
        } else {
            let limits = [
                markers.range(offset..).next().map(|(offset, _)| *offset),
                later.first().map(|it| it.start_offset),
                offset.checked_add(i32::MAX.into()),
            ];
            let next = limits.into_iter().flatten().fold(lost.end, i64::min);
            bytes.extend(empty_batch((next - offset - 1) as i32, timestamp));
            next
        };
        batch::assign(&mut bytes[from..], offset, epoch).expect("it is a whole batch");
        offset = next;
    }
    bytes
}

fn empty_batch(last_offset_delta: i32, timestamp: i64) -> [u8; HEADER_LEN] {
    let header = BatchHeader {
        magic: batch::MAGIC_V2,
        base_offset: 0,
        batch_length: (HEADER_LEN - LENGTH_PREFIX) as i32,
        leader_epoch: NO_LEADER_EPOCH,
        crc: 0,
        attributes: Attributes(0),
        last_offset_delta,
        base_timestamp: -1,
        max_timestamp: timestamp,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: NO_SEQUENCE,
        records_count: 0,
    };
    let mut bytes = [0; HEADER_LEN];
    let sealed = batch::write_header(&mut bytes, &header).and(batch::reseal(&mut bytes));
    sealed.expect("it has a header's length");
    bytes
}
