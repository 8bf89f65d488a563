//! `ringlog dump`: prints the files of a partition like `kafka-dump-log`. It is read-only and needs
//! no server.
//!
//! This file has the flags and dispatches by file name.

mod consumer_records;
mod decoder;
mod index;
mod journal;
mod json;
mod log;
mod offsets_decoder;
mod small;
mod transaction_decoder;

use std::path::{Path, PathBuf};

use clap::Args;

use self::decoder::DecodedRecord;
use self::index::IndexFaults;
use self::log::{DumpTotals, LogDump};
use super::Failure;
use super::output::{self, StdoutWriter};
use crate::format::name::{FileKind, SegmentFile};
use crate::format::node_file::NodeFile;
use crate::format::record::Record;
use crate::format::{self, damage, dump};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog dump d/events-0/00000000000000000000.log
  ringlog dump d/events-0/*.log --records
  ringlog dump d/events-0/*.log --records --json | jq .records
  ringlog dump d/events-0/00000000000000000000.index
  ringlog dump big.log --offset-range 500000.. --max-bytes 1048576
  ringlog dump d/__consumer_offsets-0/*.log --offsets-decoder
  ringlog dump d/__transaction_state-0/*.log --transaction-log-decoder

It reads .log, .checkpoint, .index, .timeindex, .txnindex, .snapshot and
.journal files, offset and leader-epoch checkpoints, and the small text files
beside them. An index is checked against its .log. The flags of kafka-dump-log
work too: --files a,b, --print-data-log, --deep-iteration.

It is read-only, so the server may be running. Then, and after a crash, the
newest acked records may be only in the journal, and a segment may end with
preallocated zeros, which Kafka's wording calls invalid bytes. `ringlog verify`
tells those from damage.

With --json each line is an object with a \"type\". Bytes that are not UTF-8 are
{\"base64\": \"..\"}; null is distinct from the empty string. A batch can be rebuilt
from its line.

Exit code 1 means that a file is corrupt or unreadable. The message says what is
wrong and where, and the dump continues after the corruption.")]
pub struct DumpArgs {
    /// Files of a partition or of a data directory.
    #[arg(required_unless_present = "list", value_name = "FILE")]
    files: Vec<PathBuf>,
    #[arg(long = "files", value_delimiter = ',', hide = true, value_name = "FILES")]
    list: Vec<PathBuf>,
    /// Also print each record, with its key and value.
    #[arg(long, alias = "print-data-log")]
    pub records: bool,
    /// Also print each record, without its key and value.
    #[arg(long, alias = "deep-iteration")]
    pub deep: bool,
    /// Also print each record of __consumer_offsets, decoded: committed offsets and the metadata of
    /// consumer groups. With --json that is the field "decoded".
    #[arg(long)]
    pub offsets_decoder: bool,
    /// Also print each record of __transaction_state, decoded in the same way.
    #[arg(long, conflicts_with = "offsets_decoder")]
    pub transaction_log_decoder: bool,
    /// With --records: print only keys and values.
    #[arg(long)]
    pub skip_record_metadata: bool,
    /// For an index: run only the broker's sanity checks.
    #[arg(long)]
    pub index_sanity_check: bool,
    /// For an index: compare it with its log, and print no entries.
    #[arg(long)]
    pub verify_index_only: bool,
    /// For a .log: read at most N bytes, and print only whole batches.
    #[arg(long, value_name = "N")]
    pub max_bytes: Option<u64>,
    /// For a .log: print only batches with offsets from A (inclusive) to B (exclusive). Either
    /// bound may be omitted. The offset index is used to seek.
    #[arg(long, value_name = "A..B", value_parser = offset_range)]
    pub offset_range: Option<OffsetRange>,
    /// Print JSON, one object a line.
    #[arg(long)]
    pub json: bool,
}

/// Decodes a record of an internal topic.
type Decoder = fn(&Record<'_>) -> DecodedRecord;

impl DumpArgs {
    fn decoder(&self) -> Option<Decoder> {
        if self.offsets_decoder {
            Some(|record| DecodedRecord::of(record, offsets_decoder::decode))
        } else if self.transaction_log_decoder {
            Some(|record| DecodedRecord::of(record, transaction_decoder::decode))
        } else {
            None
        }
    }
}

/// A half-open range of offsets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetRange(pub i64, pub i64);

fn offset_range(text: &str) -> Result<OffsetRange, String> {
    let wrong = || "give it as A..B, A.. or ..B, with offsets".to_owned();
    let (from, to) = text.split_once("..").ok_or_else(wrong)?;
    let number = |text: &str, none: i64| match text {
        "" => Ok(none),
        text => text.parse().ok().filter(|offset| *offset >= 0).ok_or_else(wrong),
    };
    let range = OffsetRange(number(from, 0)?, number(to, i64::MAX)?);
    if text == ".." || range.0 >= range.1 {
        Err(format!("{}; A must be less than B", wrong()))
    } else {
        Ok(range)
    }
}

pub fn run(args: &DumpArgs) -> Result<(), Failure> {
    let out = StdoutWriter::stdout()?;
    let mut dumper =
        Dumper { args, out, remarks: Vec::new(), failed: 0, shown: DumpTotals::default() };
    for path in args.files.iter().chain(&args.list) {
        if dumper.out.is_closed() {
            break;
        }
        dumper.file(path);
    }
    dumper.finish()
}

struct Dumper<'a> {
    args: &'a DumpArgs,
    out: StdoutWriter,
    /// Lines for standard error, printed after all files.
    remarks: Vec<String>,
    /// Number of corrupt or unreadable files.
    failed: u64,
    shown: DumpTotals,
}

/// The diagnostics for one file.
#[derive(Debug, Default)]
pub struct Diagnostics {
    /// Empty if the file is valid.
    pub faults: Vec<String>,
    pub notes: Vec<String>,
    /// Diagnostics in the exact wording of `kafka-dump-log`.
    pub kafka_lines: Vec<String>,
}

/// The kind of a file, by its name.
#[derive(Clone, Copy)]
enum Contents {
    Segment(SegmentFile),
    /// Record batches outside a log, such as a KRaft snapshot.
    Batches(NodeFile),
    /// A checkpoint with offsets or leader epochs.
    Checkpoint,
    Journal,
    Text,
}

impl Contents {
    fn of(name: &str) -> Option<Contents> {
        if let Some(file) = SegmentFile::parse(name) {
            return Some(Contents::Segment(file));
        }
        if name.trim_end_matches(".damaged").ends_with(format::journal::EXTENSION) {
            return Some(Contents::Journal);
        }
        let is_ours = name == damage::FILE_NAME || name.starts_with("ringlog-");
        match NodeFile::parse(name) {
            Some(NodeFile::Text) => Some(Contents::Text),
            Some(NodeFile::Passing) => None,
            Some(batches) => Some(Contents::Batches(batches)),
            None if name.ends_with("-checkpoint") => Some(Contents::Checkpoint),
            None if is_ours => Some(Contents::Text),
            None => None,
        }
    }
}

/// Appended to the error for an unknown file name.
const READS: &str = "dump reads .log, .checkpoint, .index, .timeindex, .txnindex, .snapshot, \
                     .journal and *-checkpoint, and knows them by these names";

/// Returns a message if the path is a directory or does not exist.
fn not_a_file(path: &Path) -> Option<String> {
    match std::fs::metadata(path) {
        Ok(found) if found.is_dir() => {
            Some("this is a directory: name the files in it, for example DIR/*.log".to_owned())
        }
        Ok(_) => None,
        Err(error) => Some(error.to_string()),
    }
}

impl Dumper<'_> {
    fn file(&mut self, path: &Path) {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let contents = match (not_a_file(path), Contents::of(name)) {
            (None, Some(contents)) => contents,
            (wrong, _) => {
                let wrong = wrong
                    .unwrap_or_else(|| format!("the name is not that of a log's file: {READS}"));
                self.failed += 1;
                self.remarks.push(format!("{}: {wrong}", path.display()));
                return;
            }
        };
        self.title(path, name, contents);
        let mut findings = Diagnostics::default();
        match contents {
            Contents::Segment(file) if file.kind == FileKind::Log => {
                let mut dump = LogDump::new(self.args, &mut self.out, &mut self.shown);
                dump.run(path, Some(file.offset), &mut findings);
            }
            Contents::Batches(_) => {
                let mut dump = LogDump::new(self.args, &mut self.out, &mut self.shown);
                dump.run(path, None, &mut findings);
            }
            Contents::Segment(
                file @ SegmentFile { kind: FileKind::OffsetIndex | FileKind::TimeIndex, .. },
            ) => {
                let mut remarks = IndexFaults::default();
                let read = index::print(path, file, self.args, &mut self.out, &mut remarks);
                findings.faults.extend(read.err().map(|error| error.to_string()));
                remarks.into_findings(path, &mut findings);
            }
            Contents::Journal => {
                findings.faults.extend(journal::print(path, self.args.json, &mut self.out).err());
            }
            Contents::Text => {
                findings.faults = small::text(path, self.args.json, &mut self.out);
            }
            Contents::Segment(_) | Contents::Checkpoint => {
                let kind = SegmentFile::parse(name).map(|file| file.kind);
                let faults = small::print(path, name, kind, self.args.json, &mut self.out);
                findings.faults = faults;
            }
        }
        self.failed += u64::from(!findings.faults.is_empty());
        self.remarks.extend(findings.kafka_lines);
        for said in findings.faults.into_iter().chain(findings.notes) {
            self.remarks.push(format!("{}: {said}", path.display()));
        }
    }

    fn title(&mut self, path: &Path, name: &str, contents: Contents) {
        let shown = path.display().to_string();
        if self.args.json {
            let offset = SegmentFile::parse(name).map(|file| file.offset);
            json::file(&mut self.out, &shown, name, offset);
            return;
        }
        self.out.line(dump::title_line(&shown).as_bytes());
        match contents {
            Contents::Segment(SegmentFile { kind: FileKind::Log, offset, .. }) => {
                self.out.line(dump::start_line(offset).as_bytes());
            }
            Contents::Batches(file) => self.out.line(dump::snapshot_title(file).as_bytes()),
            Contents::Segment(_) | Contents::Checkpoint | Contents::Journal | Contents::Text => {}
        }
    }

    fn finish(self) -> Result<(), Failure> {
        self.out.finish()?;
        for line in self.remarks {
            output::eprint_line(&line);
        }
        if self.shown.logs > 0 {
            output::eprint_line(&self.shown.to_string());
        }
        match self.failed {
            0 => Ok(()),
            1 => Err(Failure("one file is damaged or cannot be read: see above".to_owned())),
            failed => {
                Err(Failure(format!("{failed} files are damaged or cannot be read: see above")))
            }
        }
    }
}
