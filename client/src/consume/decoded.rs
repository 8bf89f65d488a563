//! Owned records, decoded from a fetch response.

use std::collections::VecDeque;
use std::time::{Duration, SystemTime};

use bytes::Bytes;

use crate::record::ConsumerRecord;
use ringlog_wire::format::record::Record;

pub(super) struct OwnedRecord {
    pub(super) record: ConsumerRecord,
    /// The leader epoch of its batch.
    pub(super) epoch: i32,
}

#[derive(Default)]
pub(super) struct Decoded {
    pub(super) records: VecDeque<OwnedRecord>,
    /// Approximate memory use of the records.
    pub(super) bytes: usize,
}

impl Decoded {
    pub(super) fn push(&mut self, record: ConsumerRecord, epoch: i32) {
        let len = |field: &Option<Bytes>| field.as_ref().map_or(0, Bytes::len);
        let headers = record.headers.iter().map(|one| size_of_val(one) + one.0.len() + len(&one.1));
        self.bytes += size_of::<OwnedRecord>() + len(&record.key) + len(&record.value);
        self.bytes += headers.sum::<usize>();
        self.records.push_back(OwnedRecord { record, epoch });
    }
}

/// Makes an owned record. Fields inside `fetched` share it; only decompressed ones are copied.
pub(super) fn owned(record: &Record<'_>, partition: u32, fetched: &Bytes) -> ConsumerRecord {
    let share = |field: &[u8]| {
        let at = field.as_ptr().addr().wrapping_sub(fetched.as_ptr().addr());
        match at.checked_add(field.len()) {
            Some(end) if end <= fetched.len() => fetched.slice(at..end),
            _ => Bytes::copy_from_slice(field),
        }
    };
    let distance = Duration::from_millis(record.timestamp.unsigned_abs());
    let time = match record.timestamp {
        0.. => SystemTime::UNIX_EPOCH.checked_add(distance),
        _ => SystemTime::UNIX_EPOCH.checked_sub(distance),
    };
    ConsumerRecord {
        partition,
        offset: record.offset,
        time: time.unwrap_or(SystemTime::UNIX_EPOCH),
        key: record.key.map(share),
        value: record.value.map(share),
        headers: record.headers.map(|one| (share(one.key), one.value.map(share))).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog_wire::format::batch::{Codec, scan};
    use ringlog_wire::format::builder::BatchBuilder;
    use ringlog_wire::format::unpack::Unpacker;

    #[test]
    fn only_what_was_compressed_is_copied() {
        let mut builder = BatchBuilder::new();
        builder.append(Some(b"key"), Some(b"value"), &[(b"name", None)], 1_700);
        for codec in [Codec::None, Codec::Gzip] {
            let fetched = Bytes::copy_from_slice(builder.finish(codec, None).unwrap());
            let found = scan(&fetched).next().unwrap();
            let mut unpacker = Unpacker::new(1 << 20);
            let mut records = unpacker.open(&found).unwrap();
            let record = owned(&records.next().unwrap().unwrap().record, 3, &fetched);
            assert_eq!(record.key.as_deref(), Some(&b"key"[..]));
            assert_eq!(record.headers, [(Bytes::from("name"), None)]);
            assert_eq!(record.time, SystemTime::UNIX_EPOCH + Duration::from_millis(1_700));
            let value = record.value.unwrap();
            let is_shared = fetched.as_ptr_range().contains(&value.as_ptr());
            assert_eq!((&value[..], is_shared), (&b"value"[..], codec == Codec::None));
        }
    }
}
