//! Delimits the damage in a part of a segment: for an open log whose reader has met some, for the
//! listed ranges at a start, and for a repair. It reads what the drive has, and changes nothing.

use std::ops::Range;
use std::path::{Path, PathBuf};

use super::cursor::FileCursor;
use super::order::{IndexHints, OffsetBounds};
use super::resync::first_offset;
use super::{Fault, epochs, path_of, with_file};
use crate::format::STATE_BYTES_MAX;
use crate::format::batch::BatchHeader;
use crate::format::batch_check::{has_other_epoch, is_epoch_damaged};
use crate::format::checkpoint::EpochCache;
use crate::format::cut_name::CutReason;
use crate::format::name::FileKind;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, Io};
use crate::log::Damage;
use crate::log::durable::marks::Mark;
use crate::types::Offset;

/// An inspection gives up after 16 MiB of unreadable blocks: that drive is dead, and not worn.
const UNREADABLE_BLOCKS_MAX: usize = 4096;

/// A part of a segment that is to be inspected.
#[derive(Debug)]
pub struct Inspection {
    pub(in crate::log) dir: PathBuf,
    pub base: Offset,
    /// The offset and the position up to which the segment is flushed.
    pub(in crate::log) end: Offset,
    pub(in crate::log) end_pos: u64,
    pub(in crate::log) bytes: Range<u64>,
    /// The offset index, if its file may lack entries.
    pub(in crate::log) index: Option<Vec<u8>>,
}

#[derive(Debug)]
pub struct Findings {
    /// The bytes that were inspected, which are whole batches.
    pub bytes: Range<u64>,
    pub damage: Vec<Damage>,
}

impl Inspection {
    pub fn run<I: Io>(self, fs: &mut BlockingFs<'_, I>) -> Result<Findings, Errno> {
        let Inspection { dir, base, end, end_pos, bytes, index } = self;
        let missing = |pos, first, reason| Damage { pos, end_pos, first, next: end, reason };
        let findings = with_file(fs, &path_of(&dir, base, FileKind::Log), |fs, file| {
            // The page cache may have a good copy of bad bytes, or a failed folio around good ones.
            fs.drop_cache(file)?;
            fs.io.advise_random(file);
            let unreadable = UnreadableBlocks::at_most(UNREADABLE_BLOCKS_MAX);
            let len = fs.len(file)?.min(end_pos);
            let cursor = FileCursor::tolerant(file, len, unreadable);
            let order = OffsetBounds { base, next_base: Some(end), flushed: end };
            let mut scan = DamageScan::new(&dir, cursor, order).with_epochs(fs, &dir);
            scan.hints = scan.hints.with_entries(index);
            scan.at = scan.hints.batch_before(fs, &mut scan.cursor, bytes.start.min(len))?;
            let (from, mut damage) = (scan.at.pos, Vec::new());
            while scan.at.pos < bytes.end {
                match scan.next(fs)? {
                    Some(ScanItem::Damage(found)) => damage.push(found),
                    Some(ScanItem::Batch { .. }) => {}
                    None => break,
                }
            }
            if scan.at.pos == len && len < end_pos {
                let last = damage.pop_if(|last| last.end_pos == len);
                let (pos, first) = last.map_or((len, scan.at.end), |last| (last.pos, last.first));
                damage.push(missing(pos, first, CutReason::Short));
                scan.at.pos = end_pos;
            }
            Ok(Findings { bytes: from..scan.at.pos, damage })
        });
        match findings {
            Err(Errno::ENOENT) if end_pos > 0 => Ok(Findings {
                bytes: 0..end_pos,
                damage: vec![missing(0, base, CutReason::Missing)],
            }),
            findings => findings,
        }
    }
}

pub(super) enum ScanItem {
    Batch { pos: u64, header: BatchHeader },
    Damage(Damage),
}

/// Divides a segment into valid batches and damage.
pub(super) struct DamageScan {
    pub cursor: FileCursor,
    /// The end of the last item.
    pub at: Mark,
    order: OffsetBounds,
    hints: IndexHints,
    pub epochs: EpochCache,
    /// The leader epoch of the last valid batch.
    last_epoch: Option<i32>,
}

impl DamageScan {
    pub fn new(dir: &Path, cursor: FileCursor, order: OffsetBounds) -> DamageScan {
        let hints = IndexHints::new(order, path_of(dir, order.base, FileKind::OffsetIndex));
        let at = Mark { end: order.base, pos: 0 };
        DamageScan { cursor, at, order, hints, epochs: EpochCache::new(), last_epoch: None }
    }

    /// Also takes a batch for damaged if its leader epoch is. Without a checkpoint, none is.
    pub fn with_epochs<I: Io>(self, fs: &mut BlockingFs<'_, I>, dir: &Path) -> DamageScan {
        let stored = fs.read_file(&dir.join(epochs::FILE_NAME), STATE_BYTES_MAX).ok().flatten();
        let epochs = EpochCache::parse(&stored.unwrap_or_default()).unwrap_or_default();
        DamageScan { epochs, ..self }
    }

    /// Returns true if the leader epoch of the batch that ends at `self.at` is damaged.
    fn has_wrong_epoch<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        header: &BatchHeader,
    ) -> Result<bool, Errno> {
        if self.at.end > self.order.flushed || !has_other_epoch(header, self.epochs.entries()) {
            return Ok(false);
        }
        let after = self.cursor.header(fs, self.at.pos)?.ok().map(|next| next.leader_epoch);
        Ok(is_epoch_damaged(header, self.epochs.entries(), self.last_epoch, after))
    }

    /// Returns `None` at the end of the file, and at readable bytes that may be a torn tail.
    pub fn next<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Result<Option<ScanItem>, Errno> {
        let (Mark { end: first, pos }, DamageScan { cursor, order, .. }) = (self.at, &mut *self);
        if pos >= cursor.len {
            return Ok(None);
        }
        let fault = match order.verify(fs, cursor, pos, first, false)? {
            Ok(header) => {
                let end = Offset::new(header.next_offset()).expect("it is above the expected one");
                self.at = Mark { end, pos: pos + header.total_len() as u64 };
                if self.has_wrong_epoch(fs, &header)? {
                    let (end_pos, reason) = (self.at.pos, CutReason::Header);
                    let first = Offset::new(header.base_offset).unwrap_or(first);
                    return Ok(Some(ScanItem::Damage(Damage {
                        pos,
                        end_pos,
                        first,
                        next: end,
                        reason,
                    })));
                }
                self.last_epoch = Some(header.leader_epoch);
                return Ok(Some(ScanItem::Batch { pos, header }));
            }
            Err(fault) => fault,
        };
        if first >= order.flushed && !order.is_sealed() && fault != Fault::Unreadable {
            return Ok(None);
        }
        self.at = match self.hints.next_batch(fs, &mut self.cursor, pos, first)? {
            Some((pos, header)) => {
                Mark { end: first_offset(fs, &mut self.cursor, pos, &header, first)?, pos }
            }
            None => {
                let end = self.order.next_base.unwrap_or(self.order.flushed);
                Mark { end: end.max(first), pos: self.cursor.len }
            }
        };
        let Mark { end: next, pos: end_pos } = self.at;
        let reason = self
            .cursor
            .first_unreadable(pos..end_pos)
            .map_or(fault.reason(), |_| CutReason::Unreadable);
        Ok(Some(ScanItem::Damage(Damage { pos, end_pos, first, next, reason })))
    }
}
