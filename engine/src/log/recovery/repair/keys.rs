//! Finds the keys of a compacted log whose latest record is in a lost range. Such a key returns to
//! an older value, or to none, and a deleted one may return.

use std::collections::{BTreeSet, HashMap};

use super::{DamagedRange, DamagedSegment, StoppedLog};
use crate::format::name::FileKind;
use crate::format::stored;
use crate::format::unpack::Unpacker;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, Io};
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::inspect::{DamageScan, ScanItem};
use crate::log::recovery::listing::{self, LogFiles};
use crate::log::recovery::order::OffsetBounds;
use crate::log::recovery::{OpenError, path_of, with_file};

/// No larger range or batch is decoded.
const BYTES_MAX: u64 = 64 << 20;

/// The keys of a lost range, as far as its damaged bytes can be decoded. The damage may be in a
/// key.
#[derive(Debug, Default)]
pub struct LostKeys {
    /// The number of records that were decoded.
    pub records: u64,
    /// Their keys that have no later record.
    pub without_successor: BTreeSet<Vec<u8>>,
}

/// Returns the keys of each range of these segments, in their order. It reads the log once.
pub fn lost_keys<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segments: &[DamagedSegment],
) -> Result<Vec<LostKeys>, OpenError> {
    let failed = |base| OpenError::io("reading", path_of(&log.dir, base, FileKind::Log));
    let mut all = Vec::new();
    for segment in segments {
        for range in &segment.ranges {
            all.push((
                range.damage.next,
                keys_in(fs, log, segment, range).map_err(failed(segment.base))?,
            ));
        }
    }
    let keys = all.iter().flat_map(|(_, lost)| &lost.without_successor);
    let mut latest: LatestOffsets = keys.map(|key| (key.clone(), -1)).collect();
    let first = segments.iter().map(|segment| segment.base).min().filter(|_| !latest.is_empty());
    let logs = listing::find(fs, &log.dir)?.logs;
    for (at, files) in
        logs.iter().enumerate().filter(|(_, it)| first.is_some_and(|first| it.base >= first))
    {
        let flushed = all.last().map(|(next, _)| *next).max(log.recovery_point).unwrap_or_default();
        let order = OffsetBounds {
            base: files.base,
            next_base: logs.get(at + 1).map(|next| next.base),
            flushed,
        };
        note_latest(fs, log, files, order, &mut latest).map_err(failed(files.base))?;
    }
    for (next, lost) in &mut all {
        lost.without_successor.retain(|key| latest[key] < next.get());
    }
    Ok(all.into_iter().map(|(_, lost)| lost).collect())
}

/// The base offset of the last batch that has each key, or -1.
type LatestOffsets = HashMap<Vec<u8>, i64>;

fn keys_in<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    range: &DamagedRange,
) -> Result<LostKeys, Errno> {
    let (mut lost, damage) = (LostKeys::default(), range.damage);
    let pos = damage.pos + range.copy.len() as u64;
    if pos < damage.end_pos && !damage.is_unreadable() {
        let mut bytes = vec![0; (damage.end_pos - pos).min(BYTES_MAX) as usize];
        let path = path_of(&log.dir, segment.base, FileKind::Log);
        with_file(fs, &path, |fs, file| fs.read_at(file, pos, &mut bytes))?;
        each_key(&bytes, |key| {
            lost.records += 1;
            lost.without_successor.insert(key.to_vec());
        });
    }
    Ok(lost)
}

/// Notes a segment's records outside of transactions, which may be aborted.
fn note_latest<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    files: &LogFiles,
    order: OffsetBounds,
    latest: &mut LatestOffsets,
) -> Result<(), Errno> {
    with_file(fs, &path_of(&log.dir, files.base, FileKind::Log), |fs, file| {
        let cursor = FileCursor::tolerant(file, files.len, UnreadableBlocks::default());
        let mut scan = DamageScan::new(&log.dir, cursor, order);
        while let Some(item) = scan.next(fs)? {
            if let ScanItem::Batch { pos, header } = item
                && !header.is_transactional()
                && header.total_len() as u64 <= BYTES_MAX
            {
                let mut bytes = vec![0; header.total_len()];
                fs.read_at(file, pos, &mut bytes)?;
                each_key(&bytes, |key| {
                    latest.get_mut(key).into_iter().for_each(|at| *at = header.base_offset)
                });
            }
        }
        Ok(())
    })
}

/// Passes the keys of all records that can be decoded, whatever their batch's checksum.
fn each_key(batches: &[u8], mut visit: impl FnMut(&[u8])) {
    let mut unpacker = Unpacker::new(BYTES_MAX);
    for batch in stored::scan(batches).filter(|batch| !batch.header.is_control()) {
        let Ok(mut records) = unpacker.open_bytes(batch.bytes, &batch.header) else { continue };
        while let Some(Ok(unpacked)) = records.next() {
            unpacked.record.key.into_iter().for_each(&mut visit);
        }
    }
}
