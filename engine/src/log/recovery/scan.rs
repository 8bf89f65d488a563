//! Scans one segment for valid batches, a torn tail and damage, and builds its indexes in memory.
//! The file is not changed.

use std::path::PathBuf;

use super::aborted::aborted_by;
use super::cursor::FileCursor;
use super::order::{IndexHints, OffsetBounds};
use super::resync::{chain_len, first_offset, is_whole_despite_length};
use super::snapshots::Replay;
use super::{Fault, OpenParams};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::damage::DamageRow;
use crate::format::txn_index::AbortedTxn;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::DIRECT_BLOCK;
use crate::io::{Errno, Io};
use crate::log::damage::Damage;
use crate::log::durable::marks::Mark;
use crate::log::segments::index::SegmentIndex;
use crate::types::{Offset, WallMs};

/// The facts that are known about a segment before its scan.
#[derive(Debug)]
pub(super) struct ScanInput {
    /// Invalid bytes below `order.flushed` are damage, and not a torn tail.
    pub order: OffsetBounds,
    /// The ranges that earlier runs have found damaged.
    pub damage: Vec<DamageRow>,
    /// The path of the offset index.
    pub index: PathBuf,
}

impl ScanInput {
    /// Finds listed damage that starts at `pos`. It is never a torn tail, even above `flushed`.
    fn listed(&self, pos: u64) -> Option<&DamageRow> {
        self.damage.iter().find(|row| row.pos == pos)
    }
}

#[derive(Debug)]
pub(super) struct ScanResult {
    /// The end of the last valid batch or damaged range.
    pub end: Mark,
    /// The bytes after `end` are a torn tail.
    pub torn: Option<Fault>,
    /// The bytes after `end` are unused preallocated space.
    pub has_unused_space: bool,
    pub damage: Vec<(Damage, Fault)>,
    /// Damaged bytes stay in the file, so nothing may be appended to it.
    pub keep_closed: bool,
    pub index: SegmentIndex,
    pub first_timestamp: Option<WallMs>,
    /// The transactions that the segment's markers abort.
    pub aborted: Vec<AbortedTxn>,
    /// The leader epochs, with their start offsets.
    pub epochs: Vec<(i32, i64)>,
}

pub(super) fn scan<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    input: &ScanInput,
    params: &OpenParams,
    producers: &mut Replay,
) -> Result<ScanResult, Errno> {
    let base = input.order.base;
    let mut scanned = ScanResult {
        end: Mark { end: base, pos: 0 },
        torn: None,
        has_unused_space: false,
        damage: Vec::new(),
        keep_closed: false,
        index: SegmentIndex::empty(base, &params.config),
        first_timestamp: None,
        aborted: Vec::new(),
        epochs: Vec::new(),
    };
    let mut hints = IndexHints::new(input.order, input.index.clone());
    while scanned.end.pos < cursor.len {
        match input.order.verify(fs, cursor, scanned.end.pos, scanned.end.end, false)? {
            Ok(header) => {
                let aborted = aborted_by(fs, cursor, scanned.end.pos, &header, producers)?;
                scanned.aborted.extend(aborted);
                producers.take(fs, cursor, scanned.end.pos, &header)?;
                scanned.take(&header);
            }
            Err(fault) => {
                let (pos, max) = (scanned.end.pos, params.unflushed_max);
                let continues = fault != Fault::Unreadable
                    && scanned.on_invalid(fs, cursor, fault, input, max, &mut hints)?;
                // The error may pass, so neither the log's end nor the state of its producers may
                // depend on it. It is harmless only behind a torn tail, or in unused space.
                let lost = cursor.first_unreadable(pos..scanned.end.pos);
                if fault == Fault::Unreadable || lost.is_some() {
                    return Err(Errno::EIO);
                }
                if !continues {
                    break;
                }
            }
        }
    }
    Ok(scanned)
}

impl ScanResult {
    fn take(&mut self, header: &BatchHeader) {
        let last = Offset::new(header.last_offset()).expect("checked against the expected one");
        if self.end.pos == 0 && header.max_timestamp >= 0 {
            self.first_timestamp = Some(header.max_timestamp);
        }
        self.index.on_batch(self.end.pos, last, header.max_timestamp);
        if self.epochs.last().is_none_or(|(epoch, _)| header.leader_epoch > *epoch) {
            self.epochs.push((header.leader_epoch, header.base_offset));
        }
        self.end = Mark { end: last.next(), pos: self.end.pos + header.total_len() as u64 };
    }

    /// Classifies invalid bytes as preallocated space, a torn tail or damage. Returns true if the
    /// scan continues after them.
    fn on_invalid<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        cursor: &mut FileCursor,
        fault: Fault,
        input: &ScanInput,
        unflushed_max: Option<u64>,
        hints: &mut IndexHints,
    ) -> Result<bool, Errno> {
        let (next, pos) = (self.end.end, self.end.pos);
        let holds_flushed = next < input.order.flushed || input.listed(pos).is_some();
        let used = cursor.find_used(fs, pos)?;
        // Fewer zeros than a header's length may be the start of a torn batch.
        let ends_whole = cursor.len.is_multiple_of(DIRECT_BLOCK as u64);
        let may_be_preallocated = ends_whole || cursor.len - pos >= HEADER_LEN as u64;
        if used == pos && may_be_preallocated && !holds_flushed {
            self.has_unused_space = true;
            return Ok(false);
        }
        // A sealed segment was flushed as a whole, so its invalid bytes are damage, too.
        let was_flushed = holds_flushed || input.order.is_sealed();
        let window = unflushed_max.filter(|max| used - pos > *max);
        if !was_flushed && window.is_none() {
            self.torn = Some(fault);
            return Ok(false);
        }
        let found = hints.next_batch(fs, cursor, pos, next)?;
        match found {
            Some((at, header)) => {
                let from = first_offset(fs, cursor, at, &header, next)?;
                if let Some(window) = window.filter(|_| !was_flushed)
                    && chain_len(fs, cursor, at, from, window)? <= window
                {
                    self.torn = Some(fault);
                    return Ok(false);
                }
                self.skip(at, from, fault);
                Ok(true)
            }
            // The bytes were never flushed, or the file ends inside its last batch. No valid batch
            // follows, so the file is cut to whole batches.
            None if !was_flushed
                || (matches!(fault, Fault::CutShort { .. })
                    && !is_whole_despite_length(fs, cursor, pos)?) =>
            {
                self.torn = Some(fault);
                Ok(false)
            }
            None => {
                let OffsetBounds { next_base, flushed, .. } = input.order;
                let end = next_base.map_or(flushed, |base| base.min(flushed));
                self.skip(cursor.len, end.max(next), fault);
                Ok(false)
            }
        }
    }

    fn skip(&mut self, end_pos: u64, next: Offset, fault: Fault) {
        let (pos, first, reason) = (self.end.pos, self.end.end, fault.reason());
        let damage = Damage { pos, end_pos, first, next, reason };
        self.damage.push((damage, fault));
        self.keep_closed = true;
        self.end = Mark { end: next, pos: end_pos };
    }
}
