//! Transaction markers: the control batches that commit or abort a transaction in one partition.
//!
//! A marker has one record. Its key is a version and the type, and its value is a version and the
//! epoch of the coordinator that wrote it.

use super::batch::{
    self, Attributes, BatchHeader, HEADER_LEN, LENGTH_PREFIX, NO_LEADER_EPOCH, NO_SEQUENCE,
};
use super::record::records;

const RECORD_LEN: usize = 17;
pub const MARKER_LEN: usize = HEADER_LEN + RECORD_LEN;

const ABORT: u16 = 0;
const COMMIT: u16 = 1;

/// The end of a producer's transaction.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Marker {
    pub producer_id: i64,
    /// The transaction's producer epoch, or the next one if ending it has raised the epoch.
    pub epoch: i16,
    pub commit: bool,
}

impl Marker {
    /// Encodes the batch, with base offset 0. `timestamp` is in ms since 1970.
    pub fn encode(self, coordinator_epoch: i32, timestamp: i64) -> [u8; MARKER_LEN] {
        let header = BatchHeader {
            magic: batch::MAGIC_V2,
            base_offset: 0,
            batch_length: (MARKER_LEN - LENGTH_PREFIX) as i32,
            leader_epoch: NO_LEADER_EPOCH,
            crc: 0,
            attributes: Attributes(0).with_transactional(true).with_control(true),
            last_offset_delta: 0,
            base_timestamp: timestamp,
            max_timestamp: timestamp,
            producer_id: self.producer_id,
            producer_epoch: self.epoch,
            base_sequence: NO_SEQUENCE,
            records_count: 1,
        };
        let [t0, t1] = if self.commit { COMMIT } else { ABORT }.to_be_bytes();
        let [e0, e1, e2, e3] = coordinator_epoch.to_be_bytes();
        // The lengths of the record (16), its key (4) and its value (6) are zigzag varints.
        let record = [32, 0, 0, 0, 8, 0, 0, t0, t1, 12, 0, 0, e0, e1, e2, e3, 0];
        let mut bytes = [0; MARKER_LEN];
        bytes.split_at_mut(HEADER_LEN).1.copy_from_slice(&record);
        let sealed = batch::write_header(&mut bytes, &header).and(batch::reseal(&mut bytes));
        sealed.expect("a marker is longer than a header");
        bytes
    }

    /// Decodes a batch whose records are `payload`, and returns the marker with its coordinator
    /// epoch, which is -1 if the value lacks it. Returns `None` for any other kind of batch, and
    /// for a marker whose record compaction has removed.
    pub fn decode(header: &BatchHeader, payload: &[u8]) -> Option<(Marker, i32)> {
        if !header.is_control() || !header.has_producer() {
            return None;
        }
        let record = records(payload, header).next()?.ok()?;
        let commit = match u16::from_be_bytes(*record.key?.get(2..)?.first_chunk()?) {
            ABORT => false,
            COMMIT => true,
            _ => return None,
        };
        let coordinator = record.value.and_then(|value| value.get(2..)?.first_chunk().copied());
        let (producer_id, epoch) = (header.producer_id, header.producer_epoch);
        Some((Marker { producer_id, epoch, commit }, coordinator.map_or(-1, i32::from_be_bytes)))
    }
}
