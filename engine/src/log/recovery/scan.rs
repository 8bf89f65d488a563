//! Scans one segment for valid batches, a torn tail and damage, and builds its indexes in memory.
//! The file is not changed.

use std::path::PathBuf;

use super::correction::is_flipped_marker;
use super::cursor::FileCursor;
use super::epochs::SeenEpochs;
use super::order::{IndexHints, OffsetBounds};
use super::resync::{chain_len, first_offset, is_whole_despite_length};
use super::snapshots::Replay;
use super::{Fault, OpenError, OpenParams, path_of};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::damage::DamageRow;
use crate::format::marker::MARKER_LEN;
use crate::format::name::FileKind;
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
    pub dir: PathBuf,
}

impl ScanInput {
    /// Finds listed damage that starts at `pos`. It is never a torn tail, even above `flushed`.
    fn listed(&self, pos: u64) -> Option<&DamageRow> {
        self.damage.get(self.damage.binary_search_by_key(&pos, |row| row.pos).ok()?)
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
    /// The scan began without the producers of earlier segments, so it may have missed some.
    pub lacks_earlier_batches: bool,
    pub max_timestamp: WallMs,
}

pub(super) fn scan<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    input: &ScanInput,
    params: &OpenParams,
    producers: &mut Replay,
    epochs: &mut SeenEpochs,
) -> Result<ScanResult, OpenError> {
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
        lacks_earlier_batches: producers.state.lacks_batches(),
        max_timestamp: -1,
    };
    let mut hints = IndexHints::new(input.order, path_of(&input.dir, base, FileKind::OffsetIndex));
    let failed = |errno| OpenError::io("reading", path_of(&input.dir, base, FileKind::Log))(errno);
    while scanned.end.pos < cursor.len {
        let Mark { end, pos } = scanned.end;
        match input.order.verify(fs, cursor, pos, end, false).map_err(failed)? {
            Ok(header) => {
                producers.bridge(fs, &input.dir, end)?;
                let marker = cursor.marker(fs, pos, &header).map_err(failed)?;
                let aborted =
                    marker.and_then(|it| producers.state.aborted_by(it, header.last_offset()));
                scanned.aborted.extend(aborted);
                producers.take(fs, cursor, pos, &header).map_err(failed)?;
                epochs.note(&header);
                scanned.take(&header);
            }
            Err(fault) => {
                let max = params.unflushed_max;
                let continues = fault != Fault::Unreadable
                    && scanned
                        .on_invalid(fs, cursor, fault, input, max, &mut hints)
                        .map_err(failed)?;
                // The error may pass, so neither the log's end nor the state of its producers may
                // depend on it. It is harmless only behind a torn tail, or in unused space.
                let lost = cursor.first_unreadable(pos..scanned.end.pos);
                if fault == Fault::Unreadable || lost.is_some() {
                    return Err(failed(Errno::EIO));
                }
                if let Some((damage, _)) = scanned.damage.last().filter(|(it, _)| it.pos == pos) {
                    producers
                        .cross_damage(damage, cursor.claimed(fs, pos).map_err(failed)?.as_ref());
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
        self.max_timestamp = self.max_timestamp.max(header.max_timestamp);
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
        if used == pos && (ends_whole || cursor.len - pos >= HEADER_LEN as u64) && !holds_flushed {
            self.has_unused_space = true;
            return Ok(false);
        }
        // A sealed segment was flushed as a whole, so its invalid bytes are damage, too.
        let was_flushed = holds_flushed || input.order.is_sealed();
        // Without its marker, a transaction would get the outcome of its producer's next one.
        if !was_flushed
            && let Some(bytes) = cursor.bytes(fs, pos, MARKER_LEN)?.get(..MARKER_LEN)
            && is_flipped_marker(bytes, next)
        {
            self.skip(pos + MARKER_LEN as u64, next.next(), fault);
            return Ok(true);
        }
        let window = unflushed_max.filter(|max| used - pos > *max);
        if !was_flushed && window.is_none() {
            self.torn = Some(fault);
            return Ok(false);
        }
        match hints.next_batch(fs, cursor, pos, next)? {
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
            // The bytes were never flushed, or the log ends inside its last batch. No valid batch
            // follows, so the file is cut to whole batches.
            None if !was_flushed
                || (matches!(fault, Fault::CutShort { .. })
                    && !input.order.is_sealed()
                    && input.listed(pos).is_none()
                    && !is_whole_despite_length(fs, cursor, pos)?) =>
            {
                self.torn = Some(fault);
                Ok(false)
            }
            None => {
                let OffsetBounds { next_base, flushed, .. } = input.order;
                let end = next_base.map_or(flushed, |base| base.min(flushed));
                if !input.order.is_sealed()
                    && let Some(end_pos) = end_of_last_flushed(fs, cursor, self.end, end)?
                {
                    self.skip(end_pos, end, fault);
                    return Ok(true);
                }
                self.skip(cursor.len, end.max(next), fault);
                Ok(false)
            }
        }
    }

    pub fn skip(&mut self, end_pos: u64, next: Offset, fault: Fault) {
        let (pos, first, reason) = (self.end.pos, self.end.end, fault.reason());
        let damage = Damage { pos, end_pos, first, next, reason };
        self.damage.push((damage, fault));
        self.keep_closed = true;
        self.end = Mark { end: next, pos: end_pos };
    }
}

/// Returns where the damaged batch at `at` ends, if it has the offsets up to `end` and more bytes
/// follow. Those are unused space or a torn tail. As part of the damage, they would outlive it.
fn end_of_last_flushed<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    cursor: &mut FileCursor,
    at: Mark,
    end: Offset,
) -> Result<Option<u64>, Errno> {
    let Ok(header) = cursor.header(fs, at.pos)? else { return Ok(None) };
    let end_pos = at.pos + header.total_len() as u64;
    let is_last = (header.base_offset, header.next_offset()) == (at.end.get(), end.get())
        && end_pos < cursor.len
        && !is_whole_despite_length(fs, cursor, at.pos)?;
    Ok(is_last.then_some(end_pos))
}
