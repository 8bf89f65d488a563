//! `ringlog verify`: prints the findings of [`crate::tools::verify`] for a data directory or a
//! partition, each with a remedy. It repairs nothing.

use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::json;

use super::args::directory;
use super::output::progress::ScanProgress;
use super::output::render::bytes;
use super::output::render::paragraph;
use super::output::{StdoutWriter, eprint_line};
use super::{Failure, interrupt};
use crate::format::checkpoint::parse_offsets;
use crate::format::identity::{MetaProperties, render_uuid};
use crate::io::process::lock::is_held_by_ringlog;
use crate::policy::units::parse_size;
use crate::server::dirs::read_stopped_topics;
use crate::server::remote::socket::is_standby_dir;
use crate::server::topic_file::change_log;
use crate::server::topics::{self, TopicFile};
use crate::server::{preflight, producer_ids};
use crate::tools::findings::{Finding, FindingKind, Reporter};
use crate::tools::partition::{CHECKPOINTS, read_small};
use crate::tools::verify::reports::DamageReports;
use crate::tools::verify::{self, SecondScan, Totals};

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog verify d
  ringlog verify d/events-0
  ringlog verify d --json | jq -r .path
  ringlog verify d --rate 50MiB

It scans every log and checks CRCs, records and offset order. Then it checks the
indexes, producer snapshots, leader epochs, checkpoints and file names against
the logs. The server may be running; a finding then counts only if a second scan
repeats it. It changes no file, but reports damaged records to the server, which
then lists them.

Exit codes: 0 if everything is valid, 1 for findings, 2 for bad usage. Each
finding gives its location, its effect and a remedy.")]
pub struct VerifyArgs {
    /// A data directory, or the directory of one partition.
    #[arg(value_name = "DIR", value_parser = directory)]
    dir: PathBuf,
    /// Print one line of JSON for each finding, and one for the totals at the end.
    #[arg(long)]
    json: bool,
    /// Read at most this many bytes a second, with O_DIRECT, to check a drive beside a server.
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    rate: Option<NonZeroU64>,
}

fn rate(text: &str) -> Result<NonZeroU64, &'static str> {
    parse_size(text).and_then(NonZeroU64::new).ok_or("expected a size above 0, such as 50MiB")
}

pub fn run(args: &VerifyArgs) -> Result<(), Failure> {
    if is_standby_dir(&args.dir) || is_standby_dir(&args.dir.join("..")) {
        eprint_line(
            "note: a standby runs here, whose files are complete only after a takeover, so nothing \
             was checked. `ringlog remote status --data-dir DIR` shows its state, and `ringlog \
             remote verify` checks the bucket",
        );
        // Scripts read the totals, which end every run.
        let (out, bar) = (StdoutWriter::stdout()?, ScanProgress::new(0));
        let mut reporter = FindingPrinter::new(out, bar, args);
        reporter.bar.end();
        reporter.totals(&Totals::default());
        reporter.out.finish()?;
        return Ok(());
    }
    let bar = ScanProgress::new(verify::log_bytes(&args.dir)?);
    let out = StdoutWriter::stdout()?;
    interrupt::abort_with({
        let (bar, dir) = (bar.clone(), args.dir.display().to_string());
        move || {
            format!(
                "{}; the rest was not checked. To check only one partition: ringlog verify \
                 {dir}/TOPIC-0",
                bar.describe()
            )
        }
    });
    let mut reporter = FindingPrinter::new(out, bar, args);
    let is_live = is_held_by_ringlog(&args.dir) || is_held_by_ringlog(&args.dir.join(".."));
    let mut scans = SecondScan::new(is_live);
    scans.run(&mut reporter, |reporter| own_files(&args.dir, reporter));
    let totals = verify::run_with(&args.dir, &mut reporter, &mut scans, args.rate)?;
    reporter.bar.end();
    if is_live && let unlisted @ 1.. = std::mem::take(&mut reporter.reports).await_listing()? {
        eprint_line(&format!(
            "ringlog: the server has not listed {unlisted} damaged ranges: see its log"
        ));
    }
    reporter.totals(&totals);
    let findings = reporter.findings;
    reporter.out.finish()?;
    match findings {
        0 => Ok(()),
        1 => Err(Failure("one finding: see above".to_owned())),
        findings => Err(Failure(format!("{findings} findings: see above"))),
    }
}

/// Checks ringlog's own metadata files.
fn own_files(dir: &Path, watch: &mut dyn Reporter) {
    let mut file = TopicFile::default();
    verify::text(&dir.join(topics::FILE_NAME), FindingKind::OwnFile, watch, |bytes| {
        TopicFile::parse(bytes).map(|parsed| file = parsed)
    });
    verify::text(&dir.join(change_log::FILE_NAME), FindingKind::OwnFile, watch, |bytes| {
        change_log::replay(&mut file, bytes)
    });
    verify::text(&dir.join(producer_ids::FILE_NAME), FindingKind::OwnFile, watch, |bytes| {
        producer_ids::parse(bytes).map(drop)
    });
    preflight::verify_files(dir, watch);
    check_partitions(dir, watch);
}

/// Compares the partitions that a data directory should have with those that it has. Its checkpoint
/// keeps the rows of moved partitions for a while, so it counts only without a topic file.
fn check_partitions(dir: &Path, reporter: &mut dyn Reporter) {
    let read = |name| read_small(&dir.join(name)).ok().flatten().unwrap_or_default();
    let id = MetaProperties::parse(&read(verify::META))
        .ok()
        .and_then(|meta| meta.directory_id)
        .map(render_uuid);
    let Some(file) = read_stopped_topics(dir) else {
        let rows = parse_offsets(&read(CHECKPOINTS[0])).unwrap_or_default();
        let expected = rows.iter().map(|row| (&*row.topic, row.partition));
        return verify::missing_partitions(dir, CHECKPOINTS[0], expected, reporter);
    };
    let Some(own) = file.directories.iter().find(|it| Some(&it.id) == id.as_ref()) else { return };
    for topic in file.topics.iter().filter(|topic| !topic.making) {
        let here =
            (0..topic.partitions).filter(|it| file.listed_number(topic, *it) == Some(own.number));
        verify::missing_partitions(
            dir,
            "the topic file",
            here.map(|it| (&*topic.name, it as i32)),
            reporter,
        );
    }
}

struct FindingPrinter {
    out: StdoutWriter,
    bar: ScanProgress,
    json: bool,
    dir: String,
    findings: u64,
    reports: DamageReports,
}

impl FindingPrinter {
    fn new(out: StdoutWriter, bar: ScanProgress, args: &VerifyArgs) -> FindingPrinter {
        let (dir, reports) = (args.dir.display().to_string(), DamageReports::default());
        FindingPrinter { out, bar, json: args.json, dir, findings: 0, reports }
    }
}

impl Reporter for FindingPrinter {
    fn finding(&mut self, finding: Finding) {
        self.findings += 1;
        if let Err(error) = self.reports.add(&finding) {
            let path = finding.path.display();
            eprint_line(&format!(
                "ringlog: cannot report the damage in {path} to the server: {error}"
            ));
        }
        let next_step = finding.kind.next_step(&partition_of(&finding, &self.dir));
        if self.json {
            self.line(&json!({
                "type": "finding",
                "kind": finding.kind.name(),
                "path": finding.path.display().to_string(),
                "position": finding.pos,
                "first_offset": finding.offsets.map(|(first, _)| first),
                "next_offset": finding.offsets.and_then(|(_, next)| next),
                "fault": finding.fault,
                "effect": finding.kind.effect(),
                "next_step": next_step,
            }));
            return;
        }
        let mut text = format!("{}: {}\n", finding.path.display(), finding.kind.name());
        text += &paragraph("what", &finding.fault);
        text += &paragraph("where", &place(&finding));
        text += &paragraph("effect", finding.kind.effect());
        text += &paragraph("next", &next_step);
        self.bar.suspend(|| {
            self.out.bytes(text.as_bytes());
            self.out.flush();
        });
    }

    fn note(&mut self, path: &Path, text: String) {
        if self.json {
            let path = path.display().to_string();
            return self.line(&json!({"type": "note", "path": path, "note": text}));
        }
        self.out.line(format!("{}: {text}", path.display()).as_bytes());
    }

    fn progress(&mut self, bytes: u64) {
        self.bar.add(bytes);
    }
}

impl FindingPrinter {
    fn line(&mut self, value: &serde_json::Value) {
        self.out.json(value);
        self.out.bytes(b"\n");
    }

    fn totals(&mut self, totals: &Totals) {
        let Totals { partitions, segments, batches, records, bytes: count } = *totals;
        let findings = self.findings;
        if self.json {
            self.line(&json!({"type": "totals", "partitions": partitions, "segments": segments,
                "batches": batches, "records": records, "bytes": count, "findings": findings}));
            return;
        }
        let what = format!(
            "partitions: {partitions}, segments: {segments}, batches: {batches}, \
             records: {records}, {}",
            bytes(count)
        );
        self.out.line(format!("{what}; findings: {findings}").as_bytes());
    }
}

/// The directory to name in the suggested command.
fn partition_of(finding: &Finding, dir: &str) -> String {
    match finding.path.parent() {
        Some(parent) if finding.kind != FindingKind::Foreign => parent.display().to_string(),
        _ => dir.to_owned(),
    }
}

fn place(finding: &Finding) -> String {
    let pos = finding.pos.map(|pos| format!("position {pos}"));
    let offsets = finding.offsets.map(|(first, next)| match next {
        Some(next) if next > first => format!("offsets {first} to {}", next - 1),
        _ => format!("offset {first} on"),
    });
    let place: Vec<String> = pos.into_iter().chain(offsets).collect();
    place.join(", ")
}
