//! Reads a range of a `.log` file once: checks its batches, builds the chunk rows from them, and
//! cuts the same bytes into the parts of an upload. It blocks.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use crate::format::batch::{BatchHeader, HEADER_LEN, NO_TIMESTAMP};
use crate::format::batch_check::{has_other_epoch, is_epoch_damaged};
use crate::format::checkpoint::EpochStart;
use crate::format::checksum::Crc32c;
use crate::format::damage::Suspect;
use crate::format::remote::{CHUNK_BYTES, ChunkRow};
use crate::format::stored;
use crate::io::background::Work;
use crate::io::drive_budget::DriveBudget;
use crate::messages::upload::LogView;
use crate::server::remote::host::{LocalFile, host};
use crate::server::remote::store::PART_BYTES;
use crate::shard::DriveSetup;
use crate::tools::source::{ReadAt, STEP_BYTES, read_full};
use crate::tools::walk::{Item, Walk};

/// The whole batches to read.
pub(super) struct LogRange {
    pub path: PathBuf,
    pub bytes: Range<u64>,
    pub offsets: Range<i64>,
    /// The file is written with `O_DIRECT`.
    pub is_direct: bool,
    pub epochs: Vec<EpochStart>,
}

impl LogRange {
    pub fn of(view: &LogView, path: PathBuf, bytes: Range<u64>, offsets: Range<i64>) -> LogRange {
        LogRange {
            path,
            bytes,
            offsets,
            is_direct: view.is_direct,
            epochs: view.state.epochs.clone(),
        }
    }
}

pub(super) struct ScannedRange {
    /// Positions count from the start of the range.
    pub rows: Vec<ChunkRow>,
    /// The CRC-32C of the whole range.
    pub crc: u32,
    pub modified_ms: i64,
    /// Every offset of the range has its record, and no batch has a delete horizon. So compaction
    /// has changed none of these batches.
    pub is_uncompacted: bool,
}

/// A file up to `end`, whose reads keep to its drive's budget.
#[derive(Copy, Clone)]
struct FilePrefix<'a> {
    path: &'a Path,
    file: &'a dyn LocalFile,
    end: u64,
    budget: Option<&'a Arc<DriveBudget>>,
}

impl ReadAt for FilePrefix<'_> {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        let _turn = self.budget.map(|budget| budget.await_turn(Work::Upload, into.len() as u64));
        let bytes = pos..pos + into.len() as u64;
        self.file.read_at(into, pos).inspect_err(|error| report_read_error(self.path, bytes, error))
    }

    fn size(&self) -> io::Result<u64> {
        Ok(self.end)
    }
}

/// Passes each part to `emit`, which returns false to cancel the scan.
pub(super) fn scan(
    range: &LogRange,
    drives: &[DriveSetup],
    emit: impl FnMut(Bytes) -> bool,
) -> io::Result<ScannedRange> {
    let file = host().open(&range.path)?;
    let modified_ms = file.modified_ms()?;
    // A buffered read that races with a direct write can leave a stale page in the cache. So
    // nothing is read ahead, and nothing that is cached is trusted or left behind.
    let drop_cache = || if range.is_direct { file.drop_cache() } else { Ok(()) };
    drop_cache()?;
    let mut cutter = Cutter::new(range, emit);
    let budget = range.path.parent().and_then(|dir| DriveSetup::budget_of(drives, dir));
    let source = FilePrefix {
        path: &range.path,
        file: &*file,
        end: range.bytes.end,
        budget: budget.as_ref(),
    };
    let walked = walk(source, range, &mut cutter);
    drop_cache()?;
    walked?;
    cutter.emit_part()?;
    for row in cutter.rows.iter().filter(|row| row.is_damaged) {
        let pos = range.bytes.start + row.position;
        report_damage(&range.path, pos..pos + 1);
    }
    let is_uncompacted = cutter.untouched_records == range.offsets.end - range.offsets.start;
    Ok(ScannedRange { rows: cutter.rows, crc: cutter.crc.value(), modified_ms, is_uncompacted })
}

/// Has the server inspect these bytes of a segment. The upload reports its own failure, so an error
/// here is ignored.
pub(super) fn report_damage(path: &Path, bytes: Range<u64>) {
    let report = Suspect::in_file(path, bytes).zip(path.parent());
    for path in report.iter().flat_map(|(suspect, dir)| suspect.report_files(dir)) {
        let _ = host().write(&path, &[]);
    }
}

pub(super) fn report_read_error(path: &Path, bytes: Range<u64>, error: &io::Error) {
    if error.raw_os_error() == Some(libc::EIO) {
        report_damage(path, bytes);
    }
}

fn walk(
    source: FilePrefix<'_>,
    range: &LogRange,
    cutter: &mut Cutter<impl FnMut(Bytes) -> bool>,
) -> io::Result<()> {
    let mut walk = Walk::part(source, range.bytes.start, u64::MAX)?;
    while let Some(item) = walk.next_item()? {
        match item {
            Item::Batch(batch) => {
                let header = &batch.header;
                let is_valid = batch.fault.is_none() && is_in_order(source, range, cutter, header)?;
                cutter.push(batch.bytes, is_valid.then_some(header))?;
            }
            Item::Bad(bad) => {
                let end = bad.pos + bad.len;
                for pos in (bad.pos..end).step_by(STEP_BYTES) {
                    let mut bytes = vec![0; (end - pos).min(STEP_BYTES as u64) as usize];
                    if read_full(&source, &mut bytes, pos)? < bytes.len() {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                    cutter.push(&bytes, None)?;
                }
            }
        }
        walk.expect_offset(cutter.next_offset);
    }
    if cutter.left > 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
}

/// Checks the base offset and the leader epoch of the cutter's next batch, which no checksum
/// covers. After a gap or with another epoch than the checkpoint's, the following header decides.
fn is_in_order<F>(
    source: FilePrefix<'_>,
    range: &LogRange,
    cutter: &Cutter<F>,
    header: &BatchHeader,
) -> io::Result<bool> {
    if header.base_offset < cutter.next_offset || header.next_offset() > range.offsets.end {
        return Ok(false);
    }
    if header.base_offset == cutter.next_offset && !has_other_epoch(header, &range.epochs) {
        return Ok(true);
    }
    let pos = range.bytes.start + cutter.position + header.total_len() as u64;
    let mut bytes = vec![0; range.bytes.end.saturating_sub(pos).min(HEADER_LEN as u64) as usize];
    read_full(&source, &mut bytes, pos)?;
    let next = stored::parse_header(&bytes).ok();
    let is_overlapped = next
        .is_some_and(|next| (cutter.next_offset..header.next_offset()).contains(&next.base_offset));
    let after = next.map(|next| next.leader_epoch);
    Ok(!is_overlapped && !is_epoch_damaged(header, &range.epochs, cutter.last_epoch, after))
}

/// Cuts a sequence of batches and damaged bytes into chunks, and independently into parts.
struct Cutter<F> {
    emit: F,
    part: Vec<u8>,
    rows: Vec<ChunkRow>,
    row_crc: Crc32c,
    crc: Crc32c,
    position: u64,
    left: u64,
    next_offset: i64,
    last_epoch: Option<i32>,
    /// The number of records in batches without a delete horizon.
    untouched_records: i64,
}

impl<F: FnMut(Bytes) -> bool> Cutter<F> {
    fn new(range: &LogRange, emit: F) -> Cutter<F> {
        let (part, rows, row_crc, crc) = Default::default();
        let (left, next_offset) = (range.bytes.end - range.bytes.start, range.offsets.start);
        Cutter {
            emit,
            part,
            rows,
            row_crc,
            crc,
            position: 0,
            left,
            next_offset,
            last_epoch: None,
            untouched_records: 0,
        }
    }

    /// Adds a batch or, without a header, damaged bytes.
    fn push(&mut self, mut bytes: &[u8], header: Option<&BatchHeader>) -> io::Result<()> {
        let (position, is_damaged) = (self.position, header.is_none());
        let continues =
            |row: &ChunkRow| row.is_damaged == is_damaged && position - row.position < CHUNK_BYTES;
        let last = self.rows.last();
        if !last.is_some_and(continues) {
            // The offsets between damage and the next batch belong to the damage. The header of a
            // compressed legacy message set has only its last offset.
            let follows_damage = last.is_some_and(|row| row.is_damaged);
            let exact = header.filter(|header| follows_damage && !header.is_legacy());
            let first_offset = exact.map_or(self.next_offset, |header| header.base_offset);
            let max_timestamp = NO_TIMESTAMP;
            self.rows.push(ChunkRow { first_offset, position, max_timestamp, crc: 0, is_damaged });
            self.row_crc = Crc32c::default();
        }
        let row = self.rows.last_mut().expect("one was just pushed");
        self.row_crc.update(bytes);
        self.crc.update(bytes);
        row.crc = self.row_crc.value();
        if let Some(header) = header {
            row.max_timestamp = row.max_timestamp.max(header.max_timestamp);
            (self.next_offset, self.last_epoch) = (header.next_offset(), Some(header.leader_epoch));
            if header.delete_horizon_ms().is_none() {
                self.untouched_records += i64::from(header.records_count);
            }
        }
        self.position += bytes.len() as u64;
        while !bytes.is_empty() {
            if self.part.is_empty() {
                self.part.reserve_exact(self.left.min(PART_BYTES as u64) as usize);
            }
            let (taken, rest) = bytes.split_at(bytes.len().min(PART_BYTES - self.part.len()));
            self.part.extend_from_slice(taken);
            (bytes, self.left) = (rest, self.left - taken.len() as u64);
            if self.part.len() == PART_BYTES {
                self.emit_part()?;
            }
        }
        Ok(())
    }

    fn emit_part(&mut self) -> io::Result<()> {
        let part = std::mem::take(&mut self.part);
        let is_taken = part.is_empty() || (self.emit)(part.into());
        if is_taken { Ok(()) } else { Err(io::ErrorKind::BrokenPipe.into()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::now;

    #[test]
    fn an_upload_reads_nothing_while_its_drive_has_a_full_window() {
        let data_dir = tempfile::tempdir().unwrap();
        let path = data_dir.path().join("t-0/0.log");
        host().write(&path, &[1; 1000]).unwrap();
        let (budget, mut permit, began) = (DriveBudget::new(1), None, now());
        budget.note_small_append(began);
        assert!(budget.admit(&mut permit, 64 << 20, began));
        let drives = [DriveSetup::new(vec![data_dir.path().into()], budget)];
        let range =
            LogRange { path, bytes: 0..1000, offsets: 0..1, is_direct: false, epochs: Vec::new() };
        scan(&range, &drives, |_| true).unwrap();
        assert!(!drives[0].budget.applies(now()));
    }
}
