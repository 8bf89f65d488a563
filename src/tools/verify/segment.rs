//! Verifies one `.log` file: checksums, invalid ranges, offset order and records.

use std::collections::HashSet;
use std::io;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use super::Totals;
use super::epochs::Epochs;
use super::indexes::Indexes;
use crate::format::batch::BatchError;
use crate::format::damage::DamageRow;
use crate::format::index;
use crate::format::journal::BLOCK_BYTES;
use crate::format::name::FileKind;
use crate::tools::drive_reader::{DriveReader, is_read_error};
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{CheckpointedState, Listing, SegmentFiles};
use crate::tools::records::RecordReader;
use crate::tools::source;
use crate::tools::walk::{Item, ScannedBatch, Walk};

/// At most this many out-of-order batches of a segment are reported individually.
const ORDER_LISTED_MAX: u32 = 20;

/// A segment and its neighbours in the partition.
pub(super) struct SegmentContext<'a> {
    pub files: &'a SegmentFiles,
    /// True if the segment must be sealed or cleanly closed.
    pub is_closed: bool,
    pub next_base: Option<i64>,
    pub state: &'a CheckpointedState,
    /// The segment's last row in the damage list.
    pub last_listed: Option<&'a DamageRow>,
    /// The offset at which the segments before this one end.
    pub expected: i64,
    /// The most bytes to read in a second.
    pub rate: Option<NonZeroU64>,
}

/// An invalid byte range that may still grow.
struct SuspectRange {
    pos: u64,
    end_pos: u64,
    first: i64,
    why: BatchError,
    zeros: bool,
}

struct SegmentCheck<'a> {
    context: &'a SegmentContext<'a>,
    path: PathBuf,
    file: &'a DriveReader,
    /// The unreadable blocks that no finding has named yet begin at or after this position.
    reported_to: u64,
    base_offset: i64,
    /// The least offset that may come next.
    expected: i64,
    /// The value of `expected` before the last batch.
    expected_before: i64,
    pending: Option<SuspectRange>,
    out_of_order: u32,
    reader: RecordReader,
    reporter: &'a mut dyn Reporter,
}

/// Checks a segment, and returns the offset at which it ends. `open` has the producers with an
/// open transaction.
pub(super) fn check(
    listing: &Listing,
    context: &SegmentContext<'_>,
    epochs: &mut Epochs,
    open: &mut HashSet<i64>,
    reporter: &mut dyn Reporter,
    totals: &mut Totals,
) -> io::Result<i64> {
    let base_offset = context.files.base_offset;
    let path = listing.path(base_offset, FileKind::Log);
    let (mut indexes, file) =
        (open_indexes(&path, context, reporter)?, DriveReader::open(&path, context.rate)?);
    if indexes.is_none() {
        open.clear();
    }
    let mut check = SegmentCheck {
        context,
        path: path.clone(),
        file: &file,
        reported_to: 0,
        base_offset,
        expected: context.expected.max(base_offset),
        expected_before: base_offset,
        pending: None,
        out_of_order: 0,
        reader: RecordReader::default(),
        reporter,
    };
    if context.expected > base_offset {
        check.overlap();
    }
    let mut walk = Walk::new(&file)?;
    loop {
        let from = walk.pos();
        match walk.next_item()? {
            None => break,
            Some(Item::Bad(bad)) => {
                indexes.iter_mut().try_for_each(|it| it.skip(bad.pos + bad.len))?;
                check.suspect(bad.pos, bad.pos + bad.len, bad.why, bad.zeros);
            }
            Some(Item::Batch(batch)) => {
                totals.batches += 1;
                totals.records += u64::try_from(batch.header.records_count).unwrap_or(0);
                if let Some(why) = batch.fault {
                    let end_pos = batch.pos + batch.bytes.len() as u64;
                    indexes.iter_mut().try_for_each(|it| it.skip(end_pos))?;
                    check.suspect(batch.pos, end_pos, why, false);
                } else {
                    indexes.iter_mut().try_for_each(|it| it.check_batch(&batch, open))?;
                    epochs.check_batch(&path, &batch, check.reporter);
                    check.valid_batch(&batch);
                }
            }
        }
        let bytes = walk.pos() - from;
        totals.bytes += bytes;
        check.reporter.progress(bytes);
    }
    epochs.end_segment(&path, check.reporter);
    let is_cut_short = check.check_tail(indexes.as_ref(), walk.pos());
    indexes = indexes.filter(|_| !is_cut_short);
    let reported_end = context.next_base.filter(|_| is_cut_short || check.pending.is_some());
    check.finish();
    check.report_unreadable(u64::MAX);
    indexes
        .into_iter()
        .try_for_each(|it| it.close(walk.pos(), context.is_closed, check.reporter))?;
    Ok(reported_end.map_or(check.expected, |end| end.max(check.expected)))
}

/// Returns `None` if one of the segment's indexes is unreadable, which is a finding of that file.
fn open_indexes(
    log: &Path,
    context: &SegmentContext<'_>,
    reporter: &mut dyn Reporter,
) -> io::Result<Option<Indexes>> {
    let derived = |extension: &str| log.with_extension(extension);
    let kinds = [
        (FindingKind::Index, "index"),
        (FindingKind::TimeIndex, "timeindex"),
        (FindingKind::TxnIndex, "txnindex"),
    ];
    let mut are_readable = true;
    for (kind, extension) in kinds {
        let read = source::open(derived(extension))
            .and_then(|mut file| io::copy(&mut file, &mut io::sink()));
        if let Some(error) = read.err().filter(is_read_error) {
            reporter.finding(Finding::new(kind, derived(extension), error));
            are_readable = false;
        }
    }
    let indexes =
        are_readable.then(|| Indexes::open(context.files.base_offset, derived)).transpose()?;
    for (kind, extension) in indexes.iter().flat_map(Indexes::missing).filter(|_| context.is_closed)
    {
        reporter.finding(Finding::new(kind, derived(extension), "it is missing"));
    }
    Ok(indexes)
}

impl SegmentCheck<'_> {
    fn overlap(&mut self) {
        let (end, base) = (self.context.expected, self.base_offset);
        let fault = format!("begins at offset {base}; the segment before it ends at {end}");
        let finding = Finding::new(FindingKind::Order, &self.path, fault);
        self.reporter.finding(finding.offsets(base, Some(end)));
    }

    fn suspect(&mut self, pos: u64, end_pos: u64, why: BatchError, zeros: bool) {
        let first = self.expected;
        let new = SuspectRange { pos, end_pos, first, why, zeros };
        let pending = self.pending.get_or_insert(new);
        pending.zeros &= zeros;
        pending.end_pos = end_pos;
    }

    fn valid_batch(&mut self, batch: &ScannedBatch<'_>) {
        let header = &batch.header;
        let (first, last, next) = (header.base_offset, header.last_offset(), header.next_offset());
        if let Some(pending) = self.pending.take() {
            self.damage(&pending, Some(first));
        }
        if first < self.expected {
            self.order(batch);
        } else if index::relative_offset(self.base_offset, last).is_none() {
            let fault = format!("offset {last} does not fit this segment's indexes");
            self.report(FindingKind::Order, fault, batch);
        } else if self.context.next_base.is_some_and(|base| last >= base) {
            let base = self.context.next_base.unwrap_or(last);
            self.report(
                FindingKind::Order,
                format!("the next segment already begins at {base}"),
                batch,
            );
        }
        if first >= self.expected {
            (self.expected_before, self.expected) = (self.expected, next);
        } else if first >= self.expected_before {
            self.expected = next; // the batch before this one was out of order
        }
        self.records(batch);
    }

    /// Reports a valid batch whose offset is too low: a stale copy, or its predecessor was wrong.
    fn order(&mut self, batch: &ScannedBatch<'_>) {
        self.out_of_order += 1;
        if self.out_of_order > ORDER_LISTED_MAX {
            return;
        }
        let (first, due) = (batch.header.base_offset, self.expected);
        let fault = format!("base offset {first}, but at least {due} was expected");
        self.report(FindingKind::Order, fault, batch);
    }

    fn records(&mut self, batch: &ScannedBatch<'_>) {
        let header = &batch.header;
        // A legacy message's header has the offset of its last record, not of its first.
        let before = if header.is_legacy() { -1 } else { header.base_offset - 1 };
        let (mut last, mut max_timestamp) = (before, -1);
        let mut fault = None;
        let read = self.reader.each(batch, &mut |unpacked| {
            let record = &unpacked.record;
            if record.offset <= last || record.offset > header.last_offset() {
                let offset = record.offset;
                fault.get_or_insert_with(|| format!("a record has offset {offset} after {last}"));
            }
            last = record.offset;
            max_timestamp = max_timestamp.max(record.timestamp);
        });
        if max_timestamp > header.max_timestamp {
            let said = header.max_timestamp;
            fault.get_or_insert_with(|| {
                format!("a record has time {max_timestamp}, above the batch's greatest {said}")
            });
        }
        let fault = read.err().map(|error| error.to_string()).or(fault);
        if let Some(fault) = fault {
            self.report(FindingKind::Records, fault, batch);
        }
    }

    fn report(&mut self, kind: FindingKind, fault: String, batch: &ScannedBatch<'_>) {
        let (first, next) = (batch.header.base_offset, batch.header.next_offset());
        let finding = Finding::new(kind, &self.path, fault).at(batch.pos);
        self.reporter.finding(finding.offsets(first, Some(next)));
    }

    fn damage(&mut self, pending: &SuspectRange, next: Option<i64>) {
        let bytes = pending.end_pos - pending.pos;
        self.report_unreadable(pending.pos);
        self.reported_to = pending.end_pos;
        let fault = match self.file.first_unreadable(pending.pos..pending.end_pos) {
            Some(pos) => format!("{bytes} bytes are lost while the drive cannot read byte {pos}"),
            None => format!("{bytes} bytes are not a valid batch: {}", pending.why),
        };
        let finding = Finding::new(FindingKind::Damage, &self.path, fault).at(pending.pos);
        self.reporter.finding(finding.offsets(pending.first, next));
    }

    /// Reports an unreadable block before `end` that is in no invalid batch: it held only zeros.
    fn report_unreadable(&mut self, end: u64) {
        if let Some(pos) = self.file.first_unreadable(self.reported_to..end) {
            let finding =
                Finding::new(FindingKind::Unreadable, &self.path, "the drive cannot read it");
            self.reporter.finding(finding.at(pos));
        }
    }

    /// Reports the records behind the last batch that an index or the damage list still names.
    fn check_tail(&mut self, indexes: Option<&Indexes>, len: u64) -> bool {
        let next =
            self.context.next_base.filter(|next| self.expected < *next && self.pending.is_none());
        let Some(next) = next else { return false };
        let is_listed =
            self.context.last_listed.is_some_and(|row| row.pos >= len && row.next > self.expected);
        let is_missing =
            is_listed || indexes.is_some_and(|it| it.name_any_of(self.expected..next, len));
        if is_missing {
            let finding =
                Finding::new(FindingKind::Damage, &self.path, "the file was deleted or shortened");
            self.reporter.finding(finding.at(len).offsets(self.expected, Some(next)));
        }
        is_missing
    }

    /// Reports an invalid range at the end of the file.
    fn finish(&mut self) {
        if self.out_of_order > ORDER_LISTED_MAX {
            let more = self.out_of_order - ORDER_LISTED_MAX;
            let fault = format!("{more} more batches are out of order");
            self.reporter.finding(Finding::new(FindingKind::Order, &self.path, fault));
        }
        let Some(pending) = self.pending.take() else { return };
        let bytes = pending.end_pos - pending.pos;
        let closed = self.context.is_closed;
        let flushed = self.context.state.recovery_point.is_some_and(|point| pending.first < point);
        // Behind readable zeros, the log has ended before any unreadable block.
        let suspect = pending.pos..if pending.zeros { pending.pos + 1 } else { pending.end_pos };
        if closed || flushed || self.file.first_unreadable(suspect).is_some() {
            return self.damage(&pending, self.context.next_base);
        }
        if pending.zeros {
            // A direct write pads its last block. A note for each log would bury the findings.
            if pending.end_pos == pending.pos.next_multiple_of(BLOCK_BYTES as u64) {
                return;
            }
            let text = format!("{bytes} bytes of zeros, preallocated for later batches");
            return self.reporter.note(&self.path, text);
        }
        let fault = format!("the last {bytes} bytes are not a valid batch: {}", pending.why);
        let finding = Finding::new(FindingKind::TornTail, &self.path, fault).at(pending.pos);
        self.reporter.finding(finding.offsets(pending.first, None));
    }
}
