//! Prints a `.log` file for `ringlog dump`, batch by batch. A server may be appending to it.

use std::fmt;
use std::fs::File;
use std::io;
use std::path::Path;

use super::{Diagnostics, DumpArgs, OffsetRange, json};
use crate::cli::output::StdoutWriter;
use crate::format::dump;
use crate::format::index::OffsetEntry;
use crate::format::name::{FileKind, file_name};
use crate::format::record::Record;
use crate::tools::index_check::header_at;
use crate::tools::index_file::floor;
use crate::tools::records::RecordReader;
use crate::tools::source;
use crate::tools::walk::{InvalidRange, Item, ScannedBatch, Walk};

/// Maximum number of offset gaps listed per file. A compacted log may have one per record.
const GAPS_LISTED_MAX: usize = 10_000;

/// Totals over all logs that one command prints.
#[derive(Default, Debug)]
pub struct DumpTotals {
    pub logs: u64,
    pub batches: u64,
    pub corrupt_batches: u64,
    /// Number of records according to the batch headers.
    pub records: u64,
    /// Number of compressed message sets (magic 0 and 1), whose headers have no record count.
    pub uncounted_sets: u64,
    /// Number of records printed; `None` if records are not printed.
    pub shown: Option<u64>,
}

impl fmt::Display for DumpTotals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DumpTotals { logs, batches, corrupt_batches, records, uncounted_sets, shown } = self;
        write!(f, "logs: {logs}, batches: {batches}, records: {records}")?;
        if *uncounted_sets > 0 {
            write!(f, " and those in {uncounted_sets} compressed sets, which do not say how many")?;
        }
        if let Some(shown) = shown.filter(|shown| shown != records) {
            write!(f, " (shown: {shown})")?;
        }
        write!(f, ", corrupt batches: {corrupt_batches}")
    }
}

/// The faults and gaps of one log.
#[derive(Default)]
struct Tally {
    /// Batches with an invalid CRC or header.
    corrupt_batches: u64,
    /// Other batches whose records cannot be read.
    broken_batches: u64,
    /// Bytes between batches that do not parse.
    skipped_bytes: u64,
    /// Trailing bytes that are not a whole batch.
    tail_bytes: u64,
    /// Pairs of consecutive records' offsets that differ by more than 1.
    gaps: Vec<(i64, i64)>,
    gaps_unlisted: u64,
    last_record_offset: Option<i64>,
}

pub struct LogDump<'a> {
    args: &'a DumpArgs,
    out: &'a mut StdoutWriter,
    shown: &'a mut DumpTotals,
    reader: RecordReader,
    tally: Tally,
}

impl<'a> LogDump<'a> {
    pub fn new(
        args: &'a DumpArgs,
        out: &'a mut StdoutWriter,
        shown: &'a mut DumpTotals,
    ) -> LogDump<'a> {
        let (reader, tally) = (RecordReader::default(), Tally::default());
        LogDump { args, out, shown, reader, tally }
    }

    /// Prints the file. `base_offset` is `None` for a file that is not a segment and has no index.
    pub fn run(&mut self, path: &Path, base_offset: Option<i64>, findings: &mut Diagnostics) {
        self.shown.logs += 1;
        if let Err(error) = self.walk(path, base_offset, findings) {
            findings.faults.push(error.to_string());
        }
        let tally = std::mem::take(&mut self.tally);
        tally.into_findings(path, findings);
    }

    fn walk(
        &mut self,
        path: &Path,
        base_offset: Option<i64>,
        findings: &mut Diagnostics,
    ) -> io::Result<()> {
        let file = source::open(path)?;
        let range = self.args.offset_range.unwrap_or(OffsetRange(0, i64::MAX));
        let from = match base_offset {
            Some(base_offset) => self.begin(path, &file, base_offset, range.0, findings)?,
            None => 0,
        };
        let limit = self.args.max_bytes.map_or(u64::MAX, |bytes| from.saturating_add(bytes));
        let mut walk = Walk::part(file, from, limit)?;
        let mut stopped = None;
        while !self.out.is_closed() {
            let pos = walk.pos();
            match walk.next_item()? {
                None => {
                    stopped = walk.is_at_limit().then_some((pos, "--max-bytes"));
                    break;
                }
                Some(Item::Bad(bad)) => self.bad(path, &bad),
                Some(Item::Batch(batch)) if batch.header.base_offset >= range.1 => {
                    stopped = Some((pos, "--offset-range"));
                    break;
                }
                Some(Item::Batch(batch)) if batch.header.last_offset() < range.0 => {}
                Some(Item::Batch(batch)) => self.batch(&batch),
            }
        }
        if let Some((pos, flag)) = stopped {
            let read = walk.read_bytes();
            let note = format!("stopped at position {pos}, as {flag} asks; {read} bytes were read");
            findings.notes.push(note);
        }
        Ok(())
    }

    /// Uses the offset index to find the position of a batch at or before offset `first`.
    fn begin(
        &mut self,
        path: &Path,
        log: &File,
        base_offset: i64,
        first: i64,
        findings: &mut Diagnostics,
    ) -> io::Result<u64> {
        let Some(relative) = first.checked_sub(base_offset).filter(|relative| *relative > 0) else {
            return Ok(0);
        };
        let index = path.with_file_name(file_name(base_offset, FileKind::OffsetIndex));
        let entry = match source::open(&index) {
            Ok(index) => floor(&index, |e: &OffsetEntry| i64::from(e.relative_offset) <= relative)?,
            Err(error) => {
                let note = format!("{}: {error}: the log is read from its start", index.display());
                findings.notes.push(note);
                return Ok(0);
            }
        };
        let pos = entry.entry.map_or(0, |entry| u64::from(entry.pos));
        match header_at(log, pos)? {
            Some(header) if header.base_offset <= first => Ok(pos),
            _ if pos == 0 => Ok(0),
            _ => {
                let index = index.display();
                let fault = format!("{index} points to position {pos}, where no such batch begins");
                findings.faults.push(fault);
                Ok(0)
            }
        }
    }

    fn bad(&mut self, path: &Path, bad: &InvalidRange) {
        if !bad.at_end {
            self.tally.skipped_bytes += bad.len;
        } else if !bad.zeros {
            self.tally.tail_bytes += bad.len;
        }
        if self.args.json {
            return json::bad(self.out, bad);
        }
        let (pos, len, why) = (bad.pos, bad.len, bad.why);
        let line = if !bad.at_end {
            format!("Skipped {len} invalid bytes at position: {pos} ({why})")
        } else if self.args.max_bytes.is_none() {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            format!("Found {len} invalid bytes at the end of {name}")
        } else {
            return; // Kafka's tool omits this line with --max-bytes
        };
        self.out.line(line.as_bytes());
    }

    fn batch(&mut self, batch: &ScannedBatch<'_>) {
        let header = &batch.header;
        self.shown.batches += 1;
        self.shown.records += u64::try_from(header.records_count).unwrap_or(0);
        let counts_none = header.is_legacy() && header.records_count < 0;
        self.shown.uncounted_sets += u64::from(counts_none);
        self.shown.corrupt_batches += u64::from(batch.fault.is_some());
        self.tally.corrupt_batches += u64::from(batch.fault.is_some());
        let deep = self.args.records || self.args.deep || self.args.decoder().is_some();
        if self.args.json {
            let LogDump { args, out, reader, tally, shown } = self;
            let mut seen = |record: &Record<'_>| tally.see(record, shown);
            let read = json::batch(out, batch, deep.then_some(reader), args.decoder(), &mut seen);
            tally.broken_batches += u64::from(read.is_err() && batch.fault.is_none());
            return;
        }
        self.out.line(dump::batch_line(header, batch.pos, batch.crc_ok()).as_bytes());
        if deep {
            self.records(batch);
        }
    }

    fn records(&mut self, batch: &ScannedBatch<'_>) {
        let LogDump { args, out, reader, tally, shown } = self;
        let (data, metadata) = (args.records, !args.skip_record_metadata);
        let decoder = args.decoder().filter(|_| !batch.header.is_control());
        let read = reader.each(batch, &mut |unpacked| {
            tally.see(&unpacked.record, shown);
            let line = match (metadata, decoder.map(|decode| decode(&unpacked.record).text())) {
                (true, Some(text)) => dump::record_line(unpacked, &batch.header, false) + &text,
                (false, Some(text)) => format!("|{text}"),
                (true, None) => dump::record_line(unpacked, &batch.header, data),
                (false, None) => dump::data_line(&unpacked.record, &batch.header, data),
            };
            out.text_line(&line);
        });
        if let Err(error) = read {
            tally.broken_batches += u64::from(batch.fault.is_none());
            out.line(format!("| {error}").as_bytes());
        }
    }
}

impl Tally {
    fn see(&mut self, record: &Record<'_>, shown: &mut DumpTotals) {
        *shown.shown.get_or_insert(0) += 1;
        let last = self.last_record_offset.replace(record.offset);
        if let Some(last) = last.filter(|last| record.offset != last.saturating_add(1)) {
            if self.gaps.len() < GAPS_LISTED_MAX {
                self.gaps.push((last, record.offset))
            } else {
                self.gaps_unlisted += 1
            }
        }
    }

    fn into_findings(self, path: &Path, findings: &mut Diagnostics) {
        let mut fault = |count: u64, what: &str| {
            if count > 0 {
                findings.faults.push(format!("{what}: {count}"));
            }
        };
        fault(self.corrupt_batches, "batches with a wrong checksum or wrong counts");
        fault(self.broken_batches, "batches whose records cannot all be read");
        fault(self.skipped_bytes, "bytes between batches that belong to none");
        fault(self.tail_bytes, "bytes at the end that are not a whole batch");
        if self.gaps.is_empty() {
            return;
        }
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
        findings.kafka_lines.push(format!("Non-consecutive offsets in {}", path.display()));
        let pair = |(offset, next)| format!("  {offset} is followed by {next}");
        findings.kafka_lines.extend(self.gaps.into_iter().map(pair));
        if self.gaps_unlisted > 0 {
            findings.kafka_lines.push(format!("  and {} more", self.gaps_unlisted));
        }
    }
}
