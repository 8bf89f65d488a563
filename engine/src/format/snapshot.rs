//! Producer state snapshots (`.snapshot`): a partition's idempotent producers up to an offset.
//! Recovery loads the newest one and replays only the later batches.
//!
//! Kafka stores only a producer's last batch, although five may be unacked. ringlog adds an entry
//! for each of the earlier ones, newest first, between two equal entries of the last. Of several
//! entries of one producer, Kafka keeps the last, and ringlog up to 0.5.0 the first.

use super::checksum::crc32c;
use super::sequence::sequence_sub;
use super::take;

const VERSION: i16 = 1;
/// Length of the fields before the entries (version, CRC, number of entries), in bytes.
const PREFIX_LEN: usize = 10;
/// The CRC covers the file from this position to its end.
const CRC_FROM: usize = 6;
const ENTRY_LEN: usize = 46;
/// Kafka's producers have up to five batches in flight.
pub const EARLIER_BATCHES_MAX: usize = 4;
/// Only this many producers, those that wrote last, keep their earlier batches. That adds at most
/// 2.3 MB to a file.
const PRODUCERS_WITH_EARLIER_MAX: usize = 10_000;

/// The last batch of one producer in this partition, and its open transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProducerEntry {
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// Sequence number of the last record, or -1 if the producer has no batch with data here.
    pub last_sequence: i32,
    pub last_offset: i64,
    /// Last offset of that batch minus its first offset.
    pub offset_delta: i32,
    /// Greatest timestamp of that batch, or of a later transaction marker, in ms since 1970.
    pub timestamp: i64,
    /// Epoch of the coordinator that ended the last transaction, or -1 if there was none.
    pub coordinator_epoch: i32,
    /// First offset of the open transaction, or -1 if none is open.
    pub current_txn_first_offset: i64,
}

impl ProducerEntry {
    pub fn first_sequence(&self) -> i32 {
        sequence_sub(self.last_sequence, self.offset_delta)
    }

    pub fn first_offset(&self) -> i64 {
        self.last_offset.saturating_sub(i64::from(self.offset_delta))
    }

    /// Returns true if the partition has had a transaction marker of this producer.
    pub fn has_marker(&self) -> bool {
        self.coordinator_epoch >= 0
    }

    fn decode(bytes: &[u8; ENTRY_LEN]) -> Option<ProducerEntry> {
        let mut rest = bytes.as_slice();
        Some(ProducerEntry {
            producer_id: i64::from_be_bytes(take(&mut rest)?),
            producer_epoch: i16::from_be_bytes(take(&mut rest)?),
            last_sequence: i32::from_be_bytes(take(&mut rest)?),
            last_offset: i64::from_be_bytes(take(&mut rest)?),
            offset_delta: i32::from_be_bytes(take(&mut rest)?),
            timestamp: i64::from_be_bytes(take(&mut rest)?),
            coordinator_epoch: i32::from_be_bytes(take(&mut rest)?),
            current_txn_first_offset: i64::from_be_bytes(take(&mut rest)?),
        })
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.producer_id.to_be_bytes());
        out.extend(self.producer_epoch.to_be_bytes());
        out.extend(self.last_sequence.to_be_bytes());
        out.extend(self.last_offset.to_be_bytes());
        out.extend(self.offset_delta.to_be_bytes());
        out.extend(self.timestamp.to_be_bytes());
        out.extend(self.coordinator_epoch.to_be_bytes());
        out.extend(self.current_txn_first_offset.to_be_bytes());
    }
}

/// The reason why a snapshot cannot be used. Recovery then deletes it and tries an older one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("unknown version {0}, expected 1")]
    Version(i16),
    #[error("wrong checksum: the file has {stored:#010x}, its data gives {computed:#010x}")]
    Crc { stored: u32, computed: u32 },
    #[error("the file declares {declared} entries, which do not fit its length of {len} bytes")]
    Length { len: usize, declared: i32 },
    #[error("{len} bytes are too short for a snapshot")]
    Short { len: usize },
}

/// Returns each producer's entry, without its earlier batches.
pub fn parse(bytes: &[u8]) -> Result<Vec<ProducerEntry>, SnapshotError> {
    parse_all(bytes).map(|all| without_earlier(&all))
}

pub fn without_earlier(all: &[ProducerEntry]) -> Vec<ProducerEntry> {
    let runs = all.chunk_by(|a, b| a.producer_id == b.producer_id);
    let kept = |run: &[ProducerEntry]| if earlier_of(run).is_empty() { run.len() } else { 1 };
    runs.flat_map(|run| run.iter().take(kept(run))).copied().collect()
}

/// Returns the earlier batches among the entries of one producer.
pub fn earlier_of(run: &[ProducerEntry]) -> &[ProducerEntry] {
    match run {
        [first, earlier @ .., last] if first == last => earlier,
        _ => &[],
    }
}

/// Returns all entries, as Kafka reads them.
pub fn parse_all(bytes: &[u8]) -> Result<Vec<ProducerEntry>, SnapshotError> {
    let len = bytes.len();
    let (prefix, body) =
        bytes.split_first_chunk::<PREFIX_LEN>().ok_or(SnapshotError::Short { len })?;
    let [v0, v1, c0, c1, c2, c3, n0, n1, n2, n3] = *prefix;
    let version = i16::from_be_bytes([v0, v1]);
    if version != VERSION {
        return Err(SnapshotError::Version(version));
    }
    let stored = u32::from_be_bytes([c0, c1, c2, c3]);
    let computed = crc32c(bytes.get(CRC_FROM..).unwrap_or_default());
    if stored != computed {
        return Err(SnapshotError::Crc { stored, computed });
    }
    let declared = i32::from_be_bytes([n0, n1, n2, n3]);
    let (entries, rest) = body.as_chunks::<ENTRY_LEN>();
    if !rest.is_empty() || usize::try_from(declared) != Ok(entries.len()) {
        return Err(SnapshotError::Length { len, declared });
    }
    Ok(entries.iter().filter_map(ProducerEntry::decode).collect())
}

/// Encodes a snapshot file. Like Kafka, a log without idempotent producers writes empty ones.
pub fn render(entries: &[ProducerEntry]) -> Vec<u8> {
    let mut body = Vec::with_capacity(4 + entries.len() * ENTRY_LEN);
    body.extend((entries.len() as i32).to_be_bytes());
    entries.iter().for_each(|entry| entry.encode(&mut body));
    let mut bytes = Vec::with_capacity(CRC_FROM + body.len());
    bytes.extend(VERSION.to_be_bytes());
    bytes.extend(crc32c(&body).to_be_bytes());
    bytes.extend(body);
    bytes
}

/// Encodes a snapshot with the `earlier` batches of each producer, which come newest first.
pub fn render_with_earlier<E: Iterator<Item = ProducerEntry>>(
    entries: &[ProducerEntry],
    earlier: impl Fn(i64) -> E,
) -> Vec<u8> {
    let offset_min = entries.len().checked_sub(PRODUCERS_WITH_EARLIER_MAX).map_or(0, |others| {
        let mut offsets = Vec::from_iter(entries.iter().map(|entry| entry.last_offset));
        (*offsets.select_nth_unstable(others).1).max(0)
    });
    let mut all = Vec::with_capacity(entries.len());
    for last in entries {
        all.push(*last);
        if last.last_offset < offset_min {
            continue;
        }
        let (before, batches) = (all.len(), earlier(last.producer_id).take(EARLIER_BATCHES_MAX));
        let batches =
            batches.filter(|it| it.producer_epoch == last.producer_epoch && it.last_offset >= 0);
        all.extend(batches.map(|it| ProducerEntry {
            // Kafka skips expired entries, so none may outlive the last one.
            timestamp: it.timestamp.min(last.timestamp),
            coordinator_epoch: last.coordinator_epoch,
            current_txn_first_offset: last.current_txn_first_offset,
            ..it
        }));
        all.extend((all.len() > before).then_some(*last));
    }
    render(&all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const KAFKAS: &str = "0001da5bbab8000000010000000000000fa000030000000c0000000000000066\
                          000000020000018bcfe56805ffffffffffffffffffffffff";

    #[test]
    fn the_vectors_of_the_specification() {
        assert_eq!(render(&[]), [0, 1, 0x48, 0x67, 0x4b, 0xc7, 0, 0, 0, 0]);
        let entry = ProducerEntry {
            producer_id: 4000,
            producer_epoch: 3,
            last_sequence: 12,
            last_offset: 102,
            offset_delta: 2,
            timestamp: 1_700_000_000_005,
            coordinator_epoch: -1,
            current_txn_first_offset: -1,
        };
        let bytes = render(&[entry]);
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, KAFKAS);
        assert_eq!(parse(&bytes), Ok(vec![entry]));
        assert_eq!((entry.first_sequence(), entry.first_offset()), (10, 100));
    }

    #[test]
    fn earlier_batches_hide_the_last_one_from_no_reader() {
        let batch = |producer_id, last_offset| ProducerEntry {
            producer_id,
            producer_epoch: 0,
            last_sequence: last_offset as i32,
            last_offset,
            offset_delta: 0,
            timestamp: 0,
            coordinator_epoch: -1,
            current_txn_first_offset: -1,
        };
        let last =
            Vec::from_iter((0..=PRODUCERS_WITH_EARLIER_MAX as i64).map(|id| batch(id, id + 9)));
        let bytes = render_with_earlier(&last, |id| (0..id + 9).rev().map(move |at| batch(id, at)));
        assert_eq!(parse(&bytes).unwrap(), last);
        // The producer that wrote first is beyond the limit.
        let offsets = parse_all(&bytes).unwrap().into_iter().map(|it| it.last_offset).take(8);
        assert_eq!(Vec::from_iter(offsets), [9, 10, 9, 8, 7, 6, 10, 11]);
    }

    #[test]
    fn what_is_refused() {
        assert_eq!(parse(&[0; 9]), Err(SnapshotError::Short { len: 9 }));
        assert_eq!(parse(&[0; 10]), Err(SnapshotError::Version(0)));
        let mut huge = render(&[]);
        huge[6..10].copy_from_slice(&i32::MAX.to_be_bytes());
        assert!(matches!(parse(&huge), Err(SnapshotError::Crc { .. })));
        let crc = crc32c(&huge[6..]);
        huge[2..6].copy_from_slice(&crc.to_be_bytes());
        assert_eq!(parse(&huge), Err(SnapshotError::Length { len: 10, declared: i32::MAX }));
    }

    proptest! {
        #[test]
        fn comes_back_and_notices_damage(
            numbers in prop::collection::vec((any::<i64>(), any::<i32>(), any::<i16>()), 0..20),
            at in any::<prop::sample::Index>(), bit in 0..8,
        ) {
            let entries: Vec<_> = numbers.iter().map(|&(wide, int, short)| ProducerEntry {
                producer_id: wide,
                producer_epoch: short,
                last_sequence: int,
                last_offset: wide.rotate_left(17),
                offset_delta: int.rotate_left(7),
                timestamp: !wide,
                coordinator_epoch: !int,
                current_txn_first_offset: wide ^ 1,
            }).collect();
            let mut bytes = render(&entries);
            prop_assert_eq!(parse_all(&bytes), Ok(entries));
            let at = at.index(bytes.len());
            bytes[at] ^= 1u8 << bit;
            prop_assert!(parse(&bytes).is_err());
            prop_assert!(parse(&bytes[..at]).is_err());
        }
    }
}
