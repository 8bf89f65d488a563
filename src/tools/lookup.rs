//! Traces a lookup by offset or time for `ringlog explore`: each step, and the bytes that it reads.
//! It follows the server's algorithm, but uses only the files.

use std::fs::File;
use std::io;

use serde::Serialize;

use super::index_check::header_at;
use super::index_file::{Floor, IndexEntry, floor};
use super::partition::{Listing, base_name};
use super::records::RecordReader;
use super::source::{self, ReadAt};
use super::walk::{Item, Walk};
use crate::format::batch::{BatchHeader, HEADER_LEN};
use crate::format::index::{OFFSET_ENTRY_LEN, OffsetEntry, TIME_ENTRY_LEN, TimeEntry};
use crate::format::name::FileKind;

/// One step of a lookup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TracedStep {
    pub what: String,
    pub file: Option<String>,
    pub read_bytes: u64,
}

/// The steps of a lookup, and its result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct LookupTrace {
    pub steps: Vec<TracedStep>,
    pub found: Option<Hit>,
}

/// The batch that was found, and the record if the lookup was for one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Hit {
    pub segment: i64,
    pub position: u64,
    pub base_offset: i64,
    pub last_offset: i64,
    /// Timestamp of the record, or the greatest one in the batch.
    pub timestamp: i64,
    /// Offset of the record, or `None` if the lookup was for a batch.
    pub offset: Option<i64>,
}

impl Hit {
    fn of_batch(segment: i64, position: u64, header: &BatchHeader) -> Hit {
        let (base_offset, last_offset) = (header.base_offset, header.last_offset());
        let timestamp = header.max_timestamp;
        Hit { segment, position, base_offset, last_offset, timestamp, offset: None }
    }
}

impl LookupTrace {
    fn step(&mut self, what: String, file: Option<String>, read_bytes: u64) {
        self.steps.push(TracedStep { what, file, read_bytes });
    }
}

fn open(listing: &Listing, base: i64, kind: FileKind) -> io::Result<(Option<File>, String)> {
    let path = listing.path(base, kind);
    Ok((source::open_optional(&path)?, base_name(&path)))
}

/// Finds the batch that has the offset `target`, or the first one after it.
pub fn by_offset(listing: &Listing, target: i64) -> io::Result<LookupTrace> {
    let mut lookup = LookupTrace::default();
    let bases = listing.log_bases();
    let Some(at) = bases.partition_point(|base| *base <= target).checked_sub(1) else {
        lookup.step(format!("no segment of {} begins at or below {target}", bases.len()), None, 0);
        return Ok(lookup);
    };
    let count = bases.len();
    lookup.step(format!("{target} belongs to segment {}, one of {count}", bases[at]), None, 0);
    let mut from = floor_pos(listing, bases[at], target, &mut lookup)?;
    for base in &bases[at..] {
        let (Some(log), name) = open(listing, *base, FileKind::Log)? else { continue };
        if let Some(hit) = scan_headers(&log, *base, from, target, &name, &mut lookup)? {
            lookup.found = Some(hit);
            break;
        }
        from = 0;
    }
    Ok(lookup)
}

/// The position at which a scan for `target` begins, according to the offset index.
fn floor_pos(
    listing: &Listing,
    base: i64,
    target: i64,
    lookup: &mut LookupTrace,
) -> io::Result<u64> {
    let (index, name) = open(listing, base, FileKind::OffsetIndex)?;
    let Some(index) = index else {
        lookup.step("no offset index: the scan begins at position 0".to_owned(), Some(name), 0);
        return Ok(0);
    };
    let relative = target.saturating_sub(base);
    let found: Floor<OffsetEntry> =
        floor(&index, |entry: &OffsetEntry| i64::from(entry.relative_offset) <= relative)?;
    let (probes, read) = (found.probes, u64::from(found.probes) * OFFSET_ENTRY_LEN as u64);
    let entry = found.entry.filter(|entry| !entry.is_blank());
    let what = match entry {
        Some(entry) => {
            let offset = base.saturating_add(i64::from(entry.relative_offset));
            format!("offset index: {probes} entries read, nearest is {offset} at {}", entry.pos)
        }
        None => format!("offset index: {probes} entries read, none at or below {target}"),
    };
    lookup.step(what, Some(name), read);
    Ok(entry.map_or(0, |entry| u64::from(entry.pos)))
}

fn scan_headers(
    log: &File,
    base: i64,
    from: u64,
    target: i64,
    name: &str,
    lookup: &mut LookupTrace,
) -> io::Result<Option<Hit>> {
    let (mut pos, mut headers, mut hit) = (from, 0u64, None);
    let mut end = "the end of the log";
    while pos < log.size()? {
        headers += 1;
        let Some(header) = header_at(log, pos)? else {
            end = "an invalid batch";
            break;
        };
        if header.last_offset() >= target {
            hit = Some(Hit::of_batch(base, pos, &header));
            break;
        }
        pos += header.total_len() as u64;
    }
    let (read, over) = (headers * HEADER_LEN as u64, pos - from);
    let to = match &hit {
        Some(hit) => {
            let Hit { position, base_offset, last_offset, .. } = hit;
            format!("batch at {position} holds {base_offset} to {last_offset}")
        }
        None => format!("{end} at {pos}"),
    };
    let what = format!("log: {headers} headers from {from}, over {over} bytes; {to}");
    lookup.step(what, Some(name.to_owned()), read);
    Ok(hit)
}

/// Finds the first record, in the order of offsets, that is at least as new as `time`.
pub fn by_time(listing: &Listing, time: i64) -> io::Result<LookupTrace> {
    let mut lookup = LookupTrace::default();
    let bases = listing.log_bases();
    for (i, base) in bases.iter().enumerate() {
        let is_last = i + 1 == bases.len();
        if !may_hold(listing, *base, time, is_last, &mut lookup)? {
            continue;
        }
        let offset = floor_time(listing, *base, time, &mut lookup)?;
        let from = floor_pos(listing, *base, offset, &mut lookup)?;
        let (Some(log), name) = open(listing, *base, FileKind::Log)? else { continue };
        if let Some(hit) = scan_records(log, *base, from, time, &name, &mut lookup)? {
            lookup.found = Some(hit);
            break;
        }
    }
    Ok(lookup)
}

/// Returns true if the segment's last time index entry allows a record at or after `time`. The
/// active segment always qualifies, because that entry may not be written yet.
fn may_hold(
    listing: &Listing,
    base: i64,
    time: i64,
    is_last: bool,
    lookup: &mut LookupTrace,
) -> io::Result<bool> {
    let (index, name) = open(listing, base, FileKind::TimeIndex)?;
    let Some(index) = index else {
        lookup.step(format!("segment {base} has no time index: searched"), Some(name), 0);
        return Ok(true);
    };
    let last: Floor<TimeEntry> = floor(&index, |_| true)?;
    let read = u64::from(last.probes) * TIME_ENTRY_LEN as u64;
    let greatest = last.entry.filter(|entry| !entry.is_blank()).map(|entry| entry.timestamp);
    let holds = greatest.is_some_and(|greatest| greatest >= time) || is_last;
    let shown = greatest.map_or("none".to_owned(), |greatest| greatest.to_string());
    let verdict = match (holds, is_last) {
        (true, true) => "the last one: searched",
        (true, false) => "searched",
        (false, _) => "skipped",
    };
    let what = format!("segment {base}: greatest indexed time {shown}, {verdict}");
    lookup.step(what, Some(name), read);
    Ok(holds)
}

/// The offset after which records may be as new as `time`.
fn floor_time(
    listing: &Listing,
    base: i64,
    time: i64,
    lookup: &mut LookupTrace,
) -> io::Result<i64> {
    let (Some(index), name) = open(listing, base, FileKind::TimeIndex)? else { return Ok(base) };
    let found = floor(&index, |entry: &TimeEntry| entry.timestamp <= time)?;
    let (probes, read) = (found.probes, u64::from(found.probes) * TIME_ENTRY_LEN as u64);
    let entry = found.entry.filter(|entry| !entry.is_blank());
    let offset = entry.map_or(base, |e| base.saturating_add(i64::from(e.relative_offset)));
    let what = match entry {
        Some(e) => {
            format!("time index: {probes} entries read, nearest is {} up to {offset}", e.timestamp)
        }
        None => format!("time index: {probes} entries read, none at or before {time}"),
    };
    lookup.step(what, Some(name), read);
    Ok(offset)
}

fn scan_records(
    log: File,
    base: i64,
    from: u64,
    time: i64,
    name: &str,
    lookup: &mut LookupTrace,
) -> io::Result<Option<Hit>> {
    let mut walk = Walk::part(log, from, u64::MAX)?;
    let mut reader = RecordReader::default();
    let (mut batches, mut opened, mut hit) = (0u64, 0u64, None);
    while let Some(item) = walk.next_item()? {
        let Item::Batch(batch) = item else { continue };
        batches += 1;
        if batch.fault.is_some() || batch.header.max_timestamp < time {
            continue;
        }
        opened += 1;
        // A malformed batch is skipped here; `verify` reports it.
        let _ = reader.each(&batch, &mut |unpacked| {
            let record = &unpacked.record;
            if record.timestamp >= time && hit.is_none() {
                let (timestamp, offset) = (record.timestamp, Some(record.offset));
                hit = Some(Hit {
                    timestamp,
                    offset,
                    ..Hit::of_batch(base, batch.pos, &batch.header)
                });
            }
        });
        if hit.is_some() {
            break;
        }
    }
    let to = match &hit {
        Some(Hit { offset: Some(offset), timestamp, .. }) => {
            format!("record {offset} has time {timestamp}")
        }
        _ => "no record is new enough".to_owned(),
    };
    let what = format!("log: {batches} batches from {from}, {opened} opened; {to}");
    lookup.step(what, Some(name.to_owned()), walk.read_bytes());
    Ok(hit)
}
