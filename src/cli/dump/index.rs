//! Prints index files for `ringlog dump` and checks them against their log, with the diagnostics of
//! `kafka-dump-log`. `ringlog verify` tells whether lookups still work.

use std::fs::File;
use std::io;
use std::path::Path;

use super::{Diagnostics, DumpArgs, json};
use crate::cli::output::StdoutWriter;
use crate::format::dump;
use crate::format::index::{IndexFault, OffsetEntry, TimeEntry};
use crate::format::name::{FileKind, SegmentFile};
use crate::tools::index_check::{IndexChecker, TimeMismatch};
use crate::tools::index_file::{Entries, IndexEntry};
use crate::tools::source;

/// Maximum number of mismatches listed per kind. The rest are counted.
const LISTED_MAX: usize = 10_000;

/// The faults of an index, grouped as `kafka-dump-log` lists them.
#[derive(Default)]
pub struct IndexFaults {
    /// Pairs of indexed offset and log offset.
    mismatches: Vec<(i64, i64)>,
    /// Pairs of indexed timestamp and log timestamp.
    times: Vec<(i64, i64)>,
    /// Pairs of indexed timestamp and its predecessor.
    out_of_order: Vec<(i64, i64)>,
    /// Pairs of indexed offset and the log offset found instead.
    not_found: Vec<(i64, i64)>,
    /// Number of mismatches omitted from these lists.
    unlisted: u64,
    faults: Vec<String>,
    /// There is no .log to compare the index with.
    has_no_log: bool,
}

impl IndexFaults {
    fn put(&mut self, list: fn(&mut Self) -> &mut Vec<(i64, i64)>, pair: (i64, i64)) {
        if list(self).len() < LISTED_MAX { list(self).push(pair) } else { self.unlisted += 1 }
    }

    pub fn into_findings(mut self, path: &Path, findings: &mut Diagnostics) {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
        let path = path.display();
        self.mismatches.reverse(); // Kafka's tool lists the last one first
        let mut say = |title: String, pairs: &[(i64, i64)], pair: &dyn Fn(i64, i64) -> String| {
            if !pairs.is_empty() {
                findings.kafka_lines.push(title);
                findings.kafka_lines.extend(pairs.iter().map(|(a, b)| pair(*a, *b)));
                findings
                    .faults
                    .push(format!("entries that disagree with the log: {}", pairs.len()));
            }
        };
        say(format!("Mismatches in :{path}"), &self.mismatches, &|a, b| {
            format!("  Index offset: {a}, log offset: {b}")
        });
        say(format!("Found timestamp mismatch in :{path}"), &self.times, &|a, b| {
            format!("  Index timestamp: {a}, log timestamp: {b}")
        });
        say(format!("Found out of order timestamp in :{path}"), &self.out_of_order, &|a, b| {
            format!("  Index timestamp: {a}, Previously indexed timestamp: {b}")
        });
        let title = "The following indexed offsets are not found in the log.".to_owned();
        say(title, &self.not_found, &|a, b| format!("Indexed offset: {a}, found log offset: {b}"));
        if self.unlisted > 0 {
            findings.faults.push(format!("more remarks, which are not listed: {}", self.unlisted));
        }
        if self.has_no_log {
            findings.notes.push("there is no .log beside it to compare it with".to_owned());
        }
        findings.faults.append(&mut self.faults);
    }
}

pub fn print(
    path: &Path,
    file: SegmentFile,
    args: &DumpArgs,
    out: &mut StdoutWriter,
    remarks: &mut IndexFaults,
) -> io::Result<()> {
    let source = source::open(path)?;
    let mut dump =
        IndexDump { path, file, args, out, remarks, beside: IndexChecker::open(path, file) };
    match file.kind {
        FileKind::OffsetIndex if source.metadata()?.len() == 0 => {
            if !args.json {
                dump.out.line(dump::empty_line(&path.display().to_string()).as_bytes());
            }
            Ok(())
        }
        FileKind::OffsetIndex => dump.offsets(source),
        _ => dump.times(source),
    }
}

struct IndexDump<'a> {
    path: &'a Path,
    file: SegmentFile,
    args: &'a DumpArgs,
    out: &'a mut StdoutWriter,
    remarks: &'a mut IndexFaults,
    beside: Option<IndexChecker>,
}

impl IndexDump<'_> {
    fn offsets(&mut self, source: File) -> io::Result<()> {
        let mut entries = Entries::<_, OffsetEntry>::new(source)?;
        let shows = self.shows();
        while let Some(entry) = entries.next_entry()? {
            if !self.args.index_sanity_check {
                self.compare_offset(entry)?;
            }
            let offset = self.offset(entry.relative_offset);
            match (shows, self.args.json) {
                (false, _) => {}
                (true, false) => self.out.line(dump::index_line(offset, entry.pos).as_bytes()),
                (true, true) => json::offset_entry(self.out, offset, entry.pos),
            }
        }
        self.close(&mut entries)
    }

    fn times(&mut self, source: File) -> io::Result<()> {
        let mut entries = Entries::<_, TimeEntry>::new(source)?;
        let shows = self.shows();
        let mut last = -1;
        while let Some(entry) = entries.next_entry()? {
            if !self.args.index_sanity_check {
                self.compare_time(entry, last)?;
            }
            last = entry.timestamp;
            let offset = self.offset(entry.relative_offset);
            match (shows, self.args.json) {
                (false, _) => {}
                (true, false) => {
                    self.out.line(dump::time_index_line(entry.timestamp, offset).as_bytes());
                }
                (true, true) => json::time_entry(self.out, entry.timestamp, offset),
            }
        }
        self.close(&mut entries)
    }

    fn shows(&self) -> bool {
        !self.args.index_sanity_check && !self.args.verify_index_only
    }

    /// The absolute offset of an entry. Like Kafka, this reads the relative offset as signed,
    /// although it is never negative in a valid index.
    fn offset(&self, relative: u32) -> i64 {
        self.file.offset.saturating_add(i64::from(relative.cast_signed()))
    }

    fn compare_offset(&mut self, entry: OffsetEntry) -> io::Result<()> {
        let Some(beside) = &self.beside else { return Ok(()) };
        // An active index without entries shows one blank slot, as in Kafka's tool.
        let Some(log) = beside.offset_mismatch(entry)?.filter(|_| !entry.is_blank()) else {
            return Ok(());
        };
        let offset = self.offset(entry.relative_offset);
        self.remarks.put(|remarks| &mut remarks.mismatches, (offset, log));
        Ok(())
    }

    fn compare_time(&mut self, entry: TimeEntry, last: i64) -> io::Result<()> {
        let Some(beside) = self.beside.as_mut().filter(|_| !entry.is_blank()) else {
            return Ok(());
        };
        let found = beside.time_mismatch(entry)?;
        let offset = self.offset(entry.relative_offset);
        match found {
            Some(TimeMismatch::Offset { log }) => {
                self.remarks.put(|remarks| &mut remarks.not_found, (offset, log));
                return Ok(());
            }
            Some(TimeMismatch::Timestamp { log }) => {
                self.remarks.put(|remarks| &mut remarks.times, (entry.timestamp, log));
            }
            None => {}
        }
        if last >= entry.timestamp {
            self.remarks.put(|remarks| &mut remarks.out_of_order, (entry.timestamp, last));
        }
        Ok(())
    }

    /// Checks the order of the entries and the bytes after the last one.
    fn close<E: IndexEntry>(&mut self, entries: &mut Entries<File, E>) -> io::Result<()> {
        let (unused, written) = entries.unused()?;
        let faults = &mut self.remarks.faults;
        faults.extend(entries.fault().map(|fault| fault.to_string()));
        if let Some(pos) = written.filter(|_| unused >= E::LEN as u64) {
            faults.push(format!("unknown bytes at position {pos}, after its last entry"));
        } else if !entries.file_len().is_multiple_of(E::LEN as u64) {
            let len = usize::try_from(entries.file_len()).unwrap_or(usize::MAX);
            faults.push(IndexFault::Length { len, entry_len: E::LEN }.to_string());
        }
        if self.args.index_sanity_check && faults.is_empty() && !self.args.json {
            let line = format!("{} passed sanity check.", self.path.display());
            self.out.line(line.as_bytes());
        }
        self.remarks.has_no_log = self.beside.is_none() && !self.args.index_sanity_check;
        Ok(())
    }
}
