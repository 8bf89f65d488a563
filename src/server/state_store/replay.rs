//! Replays one partition of a state store.
//!
//! A Kafka broker writes some records in transactions. Such a record is applied at its commit
//! marker, unless a later record with its key was already applied: as in compaction, log position
//! decides, not marker order.

use std::collections::HashMap;
use std::rc::Rc;

use super::StoreTransport;
use crate::errors::ErrorCode;
use crate::format::batch::BatchRef;
use crate::format::codec::CodecError;
use crate::format::record::Headers;
use crate::format::stored::scan;
use crate::format::unpack::{UnpackError, UnpackFault, Unpacker};
use crate::shard::catalogue::PartitionEntry;
use crate::shard::internal::{InternalError, InternalReply, InternalRequest};

/// The key of the control record that commits a transaction.
const COMMIT_MARKER: [u8; 4] = [0, 0, 0, 1];
/// Upper bound of a pending record's heap overhead beyond key and value.
const PENDING_RECORD_BYTES: usize = 512;

pub(crate) struct LoadedRecord<'a> {
    pub key: &'a [u8],
    /// `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    /// The headers of transactional records are not kept.
    pub headers: Option<Headers<'a>>,
    /// The record's transaction is still open at the end of the log. Such records come last.
    pub is_pending: bool,
}

pub(super) fn replay(
    transport: &dyn StoreTransport,
    partition: &PartitionEntry,
    bytes_max: usize,
    apply: &mut dyn FnMut(LoadedRecord<'_>),
) -> Result<u64, InternalError> {
    let (unpacker, pending) = (Unpacker::new(bytes_max as u64), PendingRecords::default());
    let mut replay = Replay { unpacker, pending, bytes_max, damaged: 0, apply };
    let (handle, mut offset) = (partition.handle, 0);
    loop {
        let request = InternalRequest::Read { handle, offset, batch_bytes_max: bytes_max };
        let reply = transport.exchange(vec![(partition.shard, request)]).remove(0)?;
        offset = offset.max(partition.marks.now().start) + 1;
        match reply {
            InternalReply::Batches { bytes, end } => {
                for batch in scan(&bytes) {
                    if !batch.crc_ok() {
                        // A corrupt batch's offsets are unreliable, so they do not advance the
                        // read.
                        replay.damaged += 1;
                    } else if batch.header.base_offset < end {
                        replay.batch(&batch)?;
                        offset = offset.max(batch.header.next_offset());
                    }
                }
            }
            InternalReply::Damaged { next } => {
                replay.damaged += 1;
                offset = offset.max(next);
            }
            InternalReply::EndOfLog => break,
            other => unreachable!("{other:?} is no reply to a read"),
        }
    }
    for (key, records) in &replay.pending.by_key {
        for PendingRecord { value, .. } in records {
            let value = value.as_deref();
            (replay.apply)(LoadedRecord { key, value, headers: None, is_pending: true });
        }
    }
    Ok(replay.damaged)
}

struct Replay<'a> {
    unpacker: Unpacker,
    pending: PendingRecords,
    bytes_max: usize,
    damaged: u64,
    apply: &'a mut dyn FnMut(LoadedRecord<'_>),
}

impl Replay<'_> {
    fn batch(&mut self, batch: &BatchRef<'_>) -> Result<(), InternalError> {
        let too_large =
            |why: &str| InternalError { code: ErrorCode::MessageTooLarge, why: why.into() };
        match self.records(batch).map_err(|error| error.fault) {
            Ok(()) => {}
            Err(UnpackFault::Codec(CodecError::TooLarge { .. })) => {
                return Err(too_large("it has a batch that is too large to decompress"));
            }
            Err(_) => self.damaged += 1,
        }
        if self.pending.bytes > self.bytes_max {
            return Err(too_large("its open transactions have too many records"));
        }
        Ok(())
    }

    fn records(&mut self, batch: &BatchRef<'_>) -> Result<(), UnpackError> {
        let header = &batch.header;
        let mut records = self.unpacker.open(batch)?;
        while self.pending.bytes <= self.bytes_max
            && let Some(unpacked) = records.next()
        {
            let record = unpacked?.record;
            let (key, value) = (record.key.unwrap_or_default(), record.value);
            if header.is_control() {
                self.pending.end(header.producer_id, key == COMMIT_MARKER, self.apply);
            } else if header.is_transactional() {
                self.pending.add(header.producer_id, key, value);
            } else {
                self.pending.supersede(key);
                let headers = Some(record.headers);
                (self.apply)(LoadedRecord { key, value, headers, is_pending: false });
            }
        }
        Ok(())
    }
}

struct PendingRecord {
    producer_id: i64,
    value: Option<Box<[u8]>>,
}

#[derive(Default)]
struct OpenTransaction {
    keys: Vec<Rc<[u8]>>,
    bytes: usize,
}

/// The records of open transactions.
#[derive(Default)]
struct PendingRecords {
    /// Each key's records are in log order, at most one per producer.
    by_key: HashMap<Rc<[u8]>, Vec<PendingRecord>>,
    by_producer: HashMap<i64, OpenTransaction>,
    bytes: usize,
}

impl PendingRecords {
    fn add(&mut self, producer_id: i64, key: &[u8], value: Option<&[u8]>) {
        let bytes = PENDING_RECORD_BYTES + key.len() + value.map_or(0, <[u8]>::len);
        let key: Rc<[u8]> = key.into();
        let records = self.by_key.entry(Rc::clone(&key)).or_default();
        records.retain(|record| record.producer_id != producer_id);
        records.push(PendingRecord { producer_id, value: value.map(Box::from) });
        let transaction = self.by_producer.entry(producer_id).or_default();
        transaction.keys.push(key);
        transaction.bytes += bytes;
        self.bytes += bytes;
    }

    /// Drops a key's pending records, because a later record was applied.
    fn supersede(&mut self, key: &[u8]) {
        if !self.by_key.is_empty() {
            self.by_key.remove(key);
        }
    }

    fn end(&mut self, producer_id: i64, commits: bool, apply: &mut dyn FnMut(LoadedRecord<'_>)) {
        let transaction = self.by_producer.remove(&producer_id).unwrap_or_default();
        self.bytes -= transaction.bytes;
        for key in &transaction.keys {
            let Some(records) = self.by_key.get_mut(key) else { continue };
            let position = records.iter().position(|record| record.producer_id == producer_id);
            let Some(position) = position else { continue };
            let record = records.remove(position);
            if commits {
                records.drain(..position);
                let value = record.value.as_deref();
                apply(LoadedRecord { key, value, headers: None, is_pending: false });
            }
            if records.is_empty() {
                self.by_key.remove(key);
            }
        }
    }
}
