//! Finds the keys of a compacted log whose latest record is in a lost range. Such a key returns to
//! an older value, or to none, and a deleted one may return.

use std::collections::BTreeSet;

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
use crate::types::Offset;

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

pub fn lost_keys<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    segment: &DamagedSegment,
    range: &DamagedRange,
) -> Result<LostKeys, OpenError> {
    let (mut lost, damage) = (LostKeys::default(), range.damage);
    let (pos, path) =
        (damage.pos + range.copy.len() as u64, path_of(&log.dir, segment.base, FileKind::Log));
    if pos >= damage.end_pos {
        return Ok(lost);
    }
    let mut bytes = vec![0; (damage.end_pos - pos).min(BYTES_MAX) as usize];
    with_file(fs, &path, |fs, file| UnreadableBlocks::default().read_at(fs, file, pos, &mut bytes))
        .map_err(OpenError::io("reading", &path))?;
    // Zeros in place of an unreadable block would pass for keys.
    if !damage.is_unreadable() {
        each_key(&bytes, |key| {
            lost.records += 1;
            lost.without_successor.insert(key.to_vec());
        });
    }
    for files in listing::find(fs, &log.dir)?.logs.iter().filter(|files| files.base >= segment.base)
    {
        let path = path_of(&log.dir, files.base, FileKind::Log);
        remove_later(fs, log, files, damage.next, &mut lost.without_successor)
            .map_err(OpenError::io("reading", path))?;
    }
    Ok(lost)
}

/// Removes the keys that a segment has from the offset `from` on, outside of transactions, which
/// may be aborted.
fn remove_later<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &StoppedLog,
    files: &LogFiles,
    from: Offset,
    keys: &mut BTreeSet<Vec<u8>>,
) -> Result<(), Errno> {
    with_file(fs, &path_of(&log.dir, files.base, FileKind::Log), |fs, file| {
        let flushed = log.recovery_point.unwrap_or_default().max(from);
        let order = OffsetBounds { base: files.base, next_base: None, flushed };
        let cursor = FileCursor::tolerant(file, files.len, UnreadableBlocks::default());
        let mut scan = DamageScan::new(&log.dir, cursor, order);
        while !keys.is_empty()
            && let Some(item) = scan.next(fs)?
        {
            if let ScanItem::Batch { pos, header } = item
                && header.base_offset >= from.get()
                && !header.is_transactional()
                && header.total_len() as u64 <= BYTES_MAX
            {
                let mut bytes = vec![0; header.total_len()];
                fs.read_at(file, pos, &mut bytes)?;
                each_key(&bytes, |key| _ = keys.remove(key));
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
