//! Renders a partition as a self-contained HTML page: segments to scale, the steps of a lookup, and
//! annotated batch bytes. A large partition is shown as a window, to keep the page below 1 MB.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::Serialize;

use super::explore::PartitionSummary;
use super::index_file::{Entries, IndexEntry};
use super::partition::{Listing, base_name};
use super::records::RecordReader;
use super::source;
use super::walk::{Item, ScannedBatch, Walk};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::index::{OffsetEntry, TimeEntry};
use crate::format::name::FileKind;
use crate::format::record::Record;
use crate::format::varint;

const PAGE: &str = include_str!("page.html");
const BATCHES_MAX: usize = 400;
/// Record limit of a page. The records nearest to the requested offset are kept.
const RECORDS_MAX: usize = 4000;
/// Keys, values and headers are cut to this length in bytes.
const FIELD_BYTES_MAX: usize = 24;
/// Limit of the entries shown for each index.
const ENTRIES_MAX: usize = 4000;
/// A larger partition gets a window without a count of its batches.
const WHOLE_BYTES_MAX: u64 = 16 << 20;

#[derive(Serialize)]
struct PageData {
    cut: usize,
    partitions: [PagePartition; 1],
}

#[derive(Serialize)]
struct PagePartition {
    name: String,
    /// The directory, as given on the command line.
    path: String,
    start: i64,
    end: i64,
    /// The offset up to which the log is compacted.
    cleaned: Option<i64>,
    /// The offset or time that the user asked for.
    asked: Option<i64>,
    /// The offsets whose batches are on the page; `None` for all.
    window: Option<(i64, i64)>,
    /// The offsets whose records are on the page.
    known: (i64, i64),
    epochs: Vec<(i32, i64)>,
    /// File count and total bytes, by file type.
    files: Vec<(String, u64, u64)>,
    segments: Vec<PageSegment>,
}

#[derive(Serialize)]
struct PageSegment {
    base: i64,
    bytes: u64,
    newest: i64,
    index_entries: u64,
    /// Offsets with their positions.
    index: Vec<(i64, u32)>,
    /// Times with their offsets.
    times: Vec<(i64, i64)>,
    /// Position, header and records of each batch.
    batches: Vec<(u64, String, Option<String>)>,
}

/// The batches on the page.
struct BatchWindow {
    batches: Vec<PageBatch>,
    is_whole: bool,
}

struct PageBatch {
    segment: i64,
    pos: u64,
    first: i64,
    next: i64,
    count: usize,
    header: String,
    /// `None` if the records are not on the page.
    records: Option<Vec<u8>>,
}

/// Renders the page, which includes the offset `asked`.
pub fn page(
    dir: &Path,
    listing: &Listing,
    summary: &PartitionSummary,
    asked: Option<i64>,
) -> io::Result<String> {
    let wanted = asked.unwrap_or(i64::MAX);
    let mut window = window(listing, wanted)?;
    let known = add_records(listing, &mut window.batches, wanted)?;
    let first = window.batches.first().map_or(summary.log_start, |one| one.first);
    let next = window.batches.last().map_or(summary.log_end, |one| one.next);
    let mut segments = Vec::new();
    for one in &summary.segments {
        let base = one.base_offset;
        let row = |batch: &PageBatch| {
            let records = batch.records.as_ref().map(|bytes| BASE64.encode(bytes));
            (batch.pos, batch.header.clone(), records)
        };
        let batches: Vec<_> =
            window.batches.iter().filter(|b| b.segment == base).map(row).collect();
        let (mut index, mut times) = (Vec::new(), Vec::new());
        if !batches.is_empty() {
            index = leading_to(offset_index(listing, base)?, first..next, |entry| entry.0);
            times = leading_to(time_index(listing, base)?, first..next, |entry| entry.1);
        }
        segments.push(PageSegment {
            base,
            bytes: one.bytes.unwrap_or(0),
            newest: one.max_timestamp.unwrap_or(-1),
            index_entries: one.index_entries.unwrap_or(0),
            index,
            times,
            batches,
        });
    }
    let has_all_records = window.is_whole && known == (first, next);
    let shown = PagePartition {
        name: base_name(&dir.canonicalize().unwrap_or_else(|_| dir.to_path_buf())),
        path: dir.display().to_string(),
        start: summary.log_start,
        end: summary.log_end,
        cleaned: summary.compacted_to,
        asked,
        window: (!window.is_whole).then_some((first, next)),
        known: if has_all_records { (summary.log_start, summary.log_end) } else { known },
        epochs: summary.epochs.iter().map(|epoch| (epoch.epoch, epoch.start_offset)).collect(),
        files: files(dir)?,
        segments,
    };
    let data = serde_json::to_string(&PageData { cut: FIELD_BYTES_MAX, partitions: [shown] })?;
    // Record data must not be able to close the `<script>` element.
    Ok(PAGE.replace("@DATA@", &data.replace('<', "\\u003c")))
}

/// Returns the directory's file count and total bytes, by extension.
fn files(dir: &Path) -> io::Result<Vec<(String, u64, u64)>> {
    let mut kinds: Vec<(String, u64, u64)> = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let kind = match name.split_once('.') {
            Some((digits, rest)) if digits.len() == 20 => format!(".{rest}"),
            _ => name,
        };
        // A live server may have deleted it meanwhile.
        let Ok(bytes) = entry.metadata().map(|about| about.len()) else { continue };
        match kinds.iter_mut().find(|(known, ..)| *known == kind) {
            Some((_, count, sum)) => (*count, *sum) = (*count + 1, *sum + bytes),
            None => kinds.push((kind, 1, bytes)),
        }
    }
    kinds.sort();
    Ok(kinds)
}

/// Selects all batches, or those around `wanted`, or the newest if that is past the end.
fn window(listing: &Listing, wanted: i64) -> io::Result<BatchWindow> {
    let bases = listing.log_bases();
    if listing.log_bytes() <= WHOLE_BYTES_MAX {
        let mut all = Vec::new();
        each_batch(listing, &bases, 0, &mut |found| {
            all.push(found);
            all.len() <= BATCHES_MAX
        })?;
        if all.len() <= BATCHES_MAX {
            return Ok(BatchWindow { batches: all, is_whole: true });
        }
    }
    let mut holder = bases.partition_point(|base| *base <= wanted).saturating_sub(1);
    let entries_of =
        |at: usize| bases.get(at).map_or(Ok(Vec::new()), |b| offset_index(listing, *b));
    let mut entries = entries_of(holder)?;
    let mut at = entries.partition_point(|(offset, _)| *offset <= wanted);
    let mut back = 1;
    // Half of the window precedes the offset. Step back through the index until enough batches do.
    loop {
        if at == 0 && holder > 0 {
            holder -= 1;
            entries = entries_of(holder)?;
            at = entries.len();
        }
        at = at.saturating_sub(back);
        back *= 2;
        let from = if at == 0 { 0 } else { entries.get(at).map_or(0, |(_, pos)| u64::from(*pos)) };
        let (before, after) =
            batches_around(listing, bases.get(holder..).unwrap_or_default(), from, wanted)?;
        let before_max = BATCHES_MAX - after.len().min(BATCHES_MAX / 2);
        if before.len() >= before_max || (at == 0 && holder == 0) {
            let skipped = before.len().saturating_sub(before_max);
            let shown = before.into_iter().skip(skipped).chain(after).take(BATCHES_MAX).collect();
            return Ok(BatchWindow { batches: shown, is_whole: false });
        }
    }
}

type Batches = VecDeque<PageBatch>;

/// Reads up to `BATCHES_MAX` batches on each side of `wanted`.
fn batches_around(
    listing: &Listing,
    bases: &[i64],
    from: u64,
    wanted: i64,
) -> io::Result<(Batches, Batches)> {
    let (mut before, mut after) = (VecDeque::new(), VecDeque::new());
    each_batch(listing, bases, from, &mut |found| {
        if found.next > wanted {
            after.push_back(found);
        } else {
            if before.len() == BATCHES_MAX {
                before.pop_front();
            }
            before.push_back(found);
        }
        after.len() < BATCHES_MAX
    })?;
    Ok((before, after))
}

/// Visits the batches from position `from` of the first segment on, until `then` returns false.
fn each_batch(
    listing: &Listing,
    bases: &[i64],
    mut from: u64,
    then: &mut dyn FnMut(PageBatch) -> bool,
) -> io::Result<()> {
    for base in bases {
        let log = source::open(listing.path(*base, FileKind::Log))?;
        let mut walk = Walk::part(log, from, u64::MAX)?;
        while let Some(item) = walk.next_item()? {
            let Item::Batch(batch) = item else { continue };
            // Legacy messages have no batch header.
            if batch.header.is_legacy() {
                continue;
            }
            let found = PageBatch {
                segment: *base,
                pos: batch.pos,
                first: batch.header.base_offset,
                next: batch.header.next_offset(),
                count: usize::try_from(batch.header.records_count).unwrap_or(0),
                header: BASE64.encode(batch.bytes.get(..HEADER_LEN).unwrap_or_default()),
                records: None,
            };
            if !then(found) {
                return Ok(());
            }
        }
        from = 0;
    }
    Ok(())
}

/// Loads the records of the batch at `wanted` and of its neighbours, up to `RECORDS_MAX`. Returns
/// their offset range.
fn add_records(
    listing: &Listing,
    batches: &mut [PageBatch],
    wanted: i64,
) -> io::Result<(i64, i64)> {
    let holder = batches.partition_point(|one| one.next <= wanted);
    let holder = holder.min(batches.len().saturating_sub(1));
    let (mut low, mut high, mut budget) = (holder, holder, RECORDS_MAX);
    let mut takes = |at: Option<usize>| {
        let count = at.and_then(|at| batches.get(at)).map(|one| one.count);
        let fits = count.filter(|count| *count <= budget);
        budget -= fits.unwrap_or(0);
        fits.is_some()
    };
    loop {
        let (after, before) = (takes(Some(high)), takes(low.checked_sub(1)));
        (low, high) = (low - usize::from(before), high + usize::from(after));
        if !before && !after {
            break;
        }
    }
    // A batch with more records than a page may have shows its first ones.
    let chosen = batches.get_mut(low..high.max(holder + 1)).unwrap_or_default();
    let (mut reader, mut known) = (RecordReader::default(), None);
    for one in chosen {
        let log = source::open(listing.path(one.segment, FileKind::Log))?;
        let mut walk = Walk::part(log, one.pos, u64::MAX)?;
        let Some(Item::Batch(batch)) = walk.next_item()? else { continue };
        let next = read_records(&batch, &mut reader, one);
        known = Some((known.map_or(one.first, |(first, _)| first), next));
    }
    Ok(known.unwrap_or((0, 0)))
}

/// Reads the records of a batch, and returns the offset after the last one.
fn read_records(batch: &ScannedBatch<'_>, reader: &mut RecordReader, one: &mut PageBatch) -> i64 {
    let (mut bytes, mut left, mut last) = (Vec::new(), RECORDS_MAX, one.first - 1);
    let mut add = |record: &Record<'_>| {
        if left > 0 {
            (left, last) = (left - 1, record.offset);
            encode_record(record, &batch.header, &mut bytes);
        }
    };
    // The records before a damaged one are shown.
    let read = reader.each(batch, &mut |unpacked| add(&unpacked.record));
    let is_whole = read.is_ok() && left > 0;
    one.records = Some(bytes);
    if is_whole { one.next } else { last + 1 }
}

/// Encodes a record as in the log, with its true lengths, but with long fields truncated.
fn encode_record(record: &Record<'_>, header: &BatchHeader, out: &mut Vec<u8>) {
    let field = |bytes: Option<&[u8]>, into: &mut Vec<u8>| {
        varint::encode_i32(bytes.map_or(-1, |bytes| bytes.len() as i32), into);
        let bytes = bytes.unwrap_or_default();
        into.extend_from_slice(bytes.get(..FIELD_BYTES_MAX).unwrap_or(bytes));
        bytes.len().saturating_sub(FIELD_BYTES_MAX)
    };
    let (mut body, mut cut) = (vec![0], 0);
    varint::encode_i64(record.timestamp.wrapping_sub(header.base_timestamp), &mut body);
    varint::encode_i32(record.offset.wrapping_sub(header.base_offset) as i32, &mut body);
    cut += field(record.key, &mut body) + field(record.value, &mut body);
    varint::encode_i32(record.headers.count() as i32, &mut body);
    for one in record.headers {
        cut += field(Some(one.key), &mut body) + field(one.value, &mut body);
    }
    varint::encode_i32((body.len() + cut) as i32, out);
    out.extend_from_slice(&body);
}

fn entries<E: IndexEntry>(listing: &Listing, base: i64, kind: FileKind) -> io::Result<Vec<E>> {
    let Some(file) = source::open_optional(listing.path(base, kind))? else {
        return Ok(Vec::new());
    };
    let (mut read, mut all) = (Entries::new(file)?, Vec::new());
    while let Some(entry) = read.next_entry()? {
        all.push(entry);
    }
    Ok(all)
}

fn offset_index(listing: &Listing, base: i64) -> io::Result<Vec<(i64, u32)>> {
    let all = entries::<OffsetEntry>(listing, base, FileKind::OffsetIndex)?;
    let absolute = |entry: OffsetEntry| (base + i64::from(entry.relative_offset), entry.pos);
    Ok(all.into_iter().map(absolute).collect())
}

fn time_index(listing: &Listing, base: i64) -> io::Result<Vec<(i64, i64)>> {
    let all = entries::<TimeEntry>(listing, base, FileKind::TimeIndex)?;
    let absolute = |entry: TimeEntry| (entry.timestamp, base + i64::from(entry.relative_offset));
    Ok(all.into_iter().map(absolute).collect())
}

/// Keeps the index entries from which a lookup of these offsets can start.
fn leading_to<E>(all: Vec<E>, offsets: Range<i64>, offset_of: fn(&E) -> i64) -> Vec<E> {
    let from = all.partition_point(|entry| offset_of(entry) < offsets.start).saturating_sub(1);
    let some = all.into_iter().skip(from).take_while(|entry| offset_of(entry) < offsets.end);
    some.take(ENTRIES_MAX).collect()
}
