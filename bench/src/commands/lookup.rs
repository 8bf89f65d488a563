//! The command `lookup` measures the latency and the I/O of offset and time lookups in a full
//! segment of small records.
//!
//! A hot lookup should take microseconds: a binary search in memory and an 8 KiB read from the page
//! cache. A cold one adds a device read, and the first one also loads the indexes.
//!
//! One thread calls the library's lookups at random positions, on plain system calls, and checks
//! every result. Before each cold lookup the files are evicted from the page cache, which is
//! verified. Before each first lookup the log is also reopened. There is only one pass.

use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;

use crate::drivers::page_cache::{self, DirectPasses};
use crate::harness::scratch_dir::in_scratch_dirs;
use crate::machine::device::TestDevice;
use crate::machine::env::{Cores, Env};
use crate::micro::lookup::segment::{SegmentShape, TestSegment};
use crate::micro::lookup::{LookupBy, LookupRow, LookupState, measure};
use crate::text::{at_path, push_wrapped};
use crate::units::parse_segment;
use crate::{output, sys};

#[derive(Serialize)]
struct Report<'a> {
    experiment: &'static str,
    label: &'static str,
    settings: &'a LookupArgs,
    records: i64,
    log_bytes: u64,
    index_bytes: [u64; 2],
    write_seconds: f64,
    below: Option<DirectPasses>,
    env: &'a Env,
    interrupted: bool,
    rows: &'a [LookupRow],
}

#[derive(Args, Clone, Debug, Serialize)]
pub struct LookupArgs {
    /// Directory to measure in; a temporary directory is created there and removed at the end
    /// [default: the build's target directory; the current directory for an installed program]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print the result and the environment as JSON instead of a table
    #[arg(long)]
    pub json: bool,
    /// Size of the segment in bytes
    #[arg(long, default_value = "1GiB", value_parser = parse_segment, value_name = "BYTES")]
    pub segment: u64,
    /// Size of each record's value in bytes
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=65536))]
    pub record: u32,
    /// Approximate size of the batches that hold the records, in bytes
    #[arg(long, default_value_t = 16384, value_name = "BYTES",
          value_parser = clap::value_parser!(u32).range(256..=1_000_000))]
    pub batch: u32,
    /// Number of lookups with the files in the page cache
    #[arg(long, default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub lookups: u64,
    /// Number of lookups with the files dropped from the page cache before each
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub cold_lookups: u64,
    /// Number of lookups with the log reopened and its files dropped before each
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(1..))]
    pub first_lookups: u64,
    /// Seed for the random positions to look up
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

pub fn main(flags: &LookupArgs) -> Result<(), String> {
    in_scratch_dirs(flags.dir.as_slice(), false, |dirs| {
        run(flags, &dirs[0]).map_err(at_path(&dirs[0]))
    })
}

fn run(flags: &LookupArgs, dir: &Path) -> io::Result<()> {
    let device = TestDevice::open(&[dir.into()])?;
    let cores = Cores::choose(&sys::allowed_cpus()?);
    let uring = sys::ring_available().map_err(|error| error.to_string());
    let mut env = Env::collect(&device, cores, uring);
    if let Some(core) = cores.server {
        sys::pin_to(core)?;
    }
    note!("directory  {}", device.dir().display());
    note!("writes     {} MiB", flags.segment >> 20);
    env.warnings.iter().for_each(|warning| note!("warning    {warning}"));
    let began = Instant::now();
    let mut segment = write(flags, dir)?;
    let write_seconds = began.elapsed().as_secs_f64();
    env.warnings.extend(device.wait_idle(Duration::from_secs(10))?);
    let files = segment.files()?;
    let below = page_cache::probe_below(&segment.log_path(), flags.segment.min(BELOW_BYTES));
    if below.is_some_and(|below| below.cached()) {
        env.warnings.push("cached below: a second direct pass was faster".to_string());
    }
    let mut rows = Vec::new();
    for state in [LookupState::Hot, LookupState::Cold, LookupState::First] {
        let count = match state {
            LookupState::Hot => flags.lookups,
            LookupState::Cold => flags.cold_lookups,
            LookupState::First => flags.first_lookups,
        };
        for by in [LookupBy::Offset, LookupBy::Time] {
            rows.push(measure(&device, &mut segment, &files, (by, state), count, flags.seed)?);
        }
    }
    let sizes: Vec<u64> =
        files.iter().map(|file| Ok(file.metadata()?.len())).collect::<io::Result<_>>()?;
    let report = Report {
        experiment: "lookup",
        label: "screening",
        settings: flags,
        records: segment.records(),
        log_bytes: sizes[0],
        index_bytes: [sizes[1], sizes[2]],
        write_seconds,
        below,
        env: &env,
        interrupted: sys::stopped(),
        rows: &rows,
    };
    output::print_either(flags.json, &report, table).map_err(io::Error::other)
}

/// Bytes that are read twice with `O_DIRECT`, to detect a cache in the host or the controller.
const BELOW_BYTES: u64 = 256 << 20;

fn write(flags: &LookupArgs, dir: &Path) -> io::Result<TestSegment> {
    let shape = SegmentShape {
        segment_bytes: flags.segment,
        record_bytes: flags.record as usize,
        batch_bytes: flags.batch as usize,
    };
    let bar = ProgressBar::new(flags.segment);
    let style = ProgressStyle::with_template("{bar:30} {bytes}/{total_bytes} writing the segment");
    bar.set_style(style.map_err(io::Error::other)?);
    let segment = TestSegment::write(dir, shape, &|bytes| bar.inc(bytes))?;
    bar.finish_and_clear();
    Ok(segment)
}

fn table(report: &Report<'_>) -> String {
    let mut out = String::new();
    let mut heading = report.env.heading();
    heading.push(format!(
        "a segment of {} MiB, {} records of {} bytes in batches of {}; indexes {} KiB and {} KiB; \
         seed {}",
        report.log_bytes >> 20,
        report.records,
        report.settings.record,
        report.settings.batch,
        report.index_bytes[0] >> 10,
        report.index_bytes[1] >> 10,
        report.settings.seed
    ));
    heading.iter().for_each(|line| push_wrapped(&mut out, line, "  "));
    let _ = writeln!(
        out,
        "\n{:<14}{:>8}{:>11}{:>11}{:>11}{:>8}{:>8}{:>8}",
        "lookup by", "n", "p50 us", "p99 us", "max us", "reads", "KiB", "dev KiB"
    );
    for row in report.rows {
        let by = if row.by == LookupBy::Offset { "offset" } else { "time" };
        let mark = if row.invalid.is_empty() { "" } else { " !" };
        let us = |value: Option<f64>| value.map_or("-".to_string(), |us| format!("{us:.1}"));
        let kib = |bytes: f64| format!("{:.1}", bytes / 1024.0);
        let _ = writeln!(
            out,
            "{:<14}{:>8}{:>11}{:>11}{:>11}{:>8.2}{:>8}{:>8}",
            format!("{by}, {}{mark}", row.state.name()),
            row.latency.n,
            us(row.latency.p50_us),
            us(row.latency.p99_us),
            us(row.latency.max_us),
            row.reads_per_lookup,
            kib(row.bytes_per_lookup),
            row.device_bytes_per_lookup.map_or("-".to_string(), kib),
        );
    }
    out.push('\n');
    for row in report.rows.iter().filter(|row| !row.invalid.is_empty()) {
        let note = format!("! {:?}, {}: {}", row.by, row.state.name(), row.invalid.join("; "));
        push_wrapped(&mut out, &note, "  ");
    }
    for warning in &report.env.warnings {
        push_wrapped(&mut out, &format!("warning: {warning}"), "  ");
    }
    push_wrapped(
        &mut out,
        "A screening of a single pass. One thread does one lookup after another, with \
         plain system calls. hot: the files are in the page cache. cold: they were dropped from it \
         before each lookup. first: the log was also reopened, so its indexes are read, too. \
         KiB: bytes that a lookup asked for. dev KiB: bytes that the device read for it, \
         read-ahead included.",
        "",
    );
    out
}
