//! Replays one partition of a state store, in log order. Records of transactions and their markers
//! are passed on as such: only the store's user can hold pending records within its memory budget.

use super::StoreTransport;
use crate::errors::ErrorCode;
use crate::format::batch::BatchRef;
use crate::format::codec::CodecError;
use crate::format::record::Headers;
use crate::format::stored::scan;
use crate::format::unpack::{UnpackError, UnpackFault, Unpacker};
use crate::messages::internal::{InternalError, InternalReply, InternalRequest};
use crate::metadata::catalogue::PartitionEntry;

/// The key of the control record that commits a transaction.
const COMMIT_MARKER: [u8; 4] = [0, 0, 0, 1];

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum RecordKind {
    Plain,
    /// The record is pending until its producer's next marker.
    Transactional {
        producer_id: i64,
    },
    /// The end of a transaction. Its key and value mean nothing to the store's user.
    Marker {
        producer_id: i64,
        commit: bool,
    },
    /// Records are unreadable here. There is no key, value or headers.
    Damage,
}

pub(crate) struct LoadedRecord<'a> {
    pub kind: RecordKind,
    pub key: &'a [u8],
    /// `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    pub headers: Option<Headers<'a>>,
}

pub(super) fn replay(
    transport: &dyn StoreTransport,
    partition: &PartitionEntry,
    bytes_max: usize,
    apply: &mut dyn FnMut(LoadedRecord<'_>),
) -> Result<u64, InternalError> {
    let mut replay = Replay { unpacker: Unpacker::new(bytes_max as u64), damaged: 0, apply };
    let (handle, mut offset) = (partition.handle, 0);
    loop {
        let request = InternalRequest::Read { handle, offset, batch_bytes_max: bytes_max };
        let reply = transport.exchange(vec![(partition.shard, request)]).remove(0)?;
        offset = offset.max(partition.gauges.now().start) + 1;
        match reply {
            InternalReply::Batches { bytes, end, place } => {
                let mut is_damaged = false;
                for batch in scan(&bytes) {
                    is_damaged |= !batch.crc_ok();
                    if !batch.crc_ok() {
                        // A corrupt batch's offsets are unreliable, so they do not advance the
                        // read.
                        replay.skip_damage();
                    } else if batch.header.base_offset < end {
                        replay.batch(&batch)?;
                        offset = offset.max(batch.header.next_offset());
                    }
                }
                if is_damaged {
                    let request = InternalRequest::Suspect { handle, suspect: place };
                    transport.exchange(vec![(partition.shard, request)]);
                }
            }
            InternalReply::Damaged { next } => {
                replay.skip_damage();
                offset = offset.max(next);
            }
            InternalReply::EndOfLog => break,
            other => unreachable!("{other:?} is no reply to a read"),
        }
    }
    Ok(replay.damaged)
}

struct Replay<'a> {
    unpacker: Unpacker,
    damaged: u64,
    apply: &'a mut dyn FnMut(LoadedRecord<'_>),
}

impl Replay<'_> {
    fn skip_damage(&mut self) {
        self.damaged += 1;
        let kind = RecordKind::Damage;
        (self.apply)(LoadedRecord { kind, key: &[], value: None, headers: None });
    }

    fn batch(&mut self, batch: &BatchRef<'_>) -> Result<(), InternalError> {
        match self.records(batch).map_err(|error| error.fault) {
            Ok(()) => {}
            Err(UnpackFault::Codec(CodecError::TooLarge { .. })) => {
                let why = "it has a batch that is too large to decompress".into();
                return Err(InternalError { code: ErrorCode::MessageTooLarge, why });
            }
            Err(_) => self.skip_damage(),
        }
        Ok(())
    }

    fn records(&mut self, batch: &BatchRef<'_>) -> Result<(), UnpackError> {
        let (header, producer_id) = (&batch.header, batch.header.producer_id);
        let mut records = self.unpacker.open(batch)?;
        while let Some(unpacked) = records.next() {
            let record = unpacked?.record;
            let key = record.key.unwrap_or_default();
            let kind = if header.is_control() {
                RecordKind::Marker { producer_id, commit: key == COMMIT_MARKER }
            } else if header.is_transactional() {
                RecordKind::Transactional { producer_id }
            } else {
                RecordKind::Plain
            };
            (self.apply)(LoadedRecord {
                kind,
                key,
                value: record.value,
                headers: Some(record.headers),
            });
        }
        Ok(())
    }
}
