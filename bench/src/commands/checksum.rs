//! The command `checksum` compares the CRC-32C throughput of `crc-fast`, which the server uses, and
//! `crc32c`. `crc-fast` should win from a few hundred bytes on, by wide carry-less multiplication.
//!
//! One pinned thread reads batches from a buffer that fits in the L2 cache, like freshly received
//! data. Each round runs both crates, in alternating order. The results are the thread's CPU time
//! and time-stamp counter ticks.

use clap::Args;
use comfy_table::{Table, presets};
use serde::Serialize;

use crate::machine::env::{self, Cores};
use crate::micro::checksum::{CRATES, time_checksum};
use crate::units::parse_bytes;
use crate::{output, stats};

/// Batch sizes in bytes: a single record with its header, small batches, and what a producer sends
/// under load.
const SIZES: [usize; 7] = [61, 128, 512, 1 << 10, 16 << 10, 64 << 10, 1 << 20];

/// The result of one crate for one batch size, as medians over the rounds.
#[derive(Clone, Debug, Serialize)]
struct Row {
    bytes: usize,
    name: &'static str,
    gb_per_second: f64,
    ticks_per_byte: f64,
    rounds: Vec<f64>,
}

#[derive(Serialize)]
struct Report<'a> {
    experiment: &'static str,
    settings: &'a ChecksumArgs,
    processor: String,
    rows: &'a [Row],
    /// For each batch size, the speed of the first crate divided by that of the second, in each
    /// round. Sorted from low to high.
    ratios: Vec<(usize, Vec<f64>)>,
}

#[derive(Args, Clone, Debug, Serialize)]
pub struct ChecksumArgs {
    /// Print the result as JSON instead of a table
    #[arg(long)]
    pub json: bool,
    /// Number of rounds; both crates run in each of them
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: u32,
    /// Bytes that each crate checks in a round, for each batch size
    #[arg(long, default_value = "256MiB", value_parser = parse_bytes, value_name = "BYTES")]
    pub bytes: u64,
}

pub fn main(flags: &ChecksumArgs) -> Result<(), String> {
    Cores::pin_as_server()?;
    let bytes: Vec<u8> = (0..SIZES[SIZES.len() - 1] as u32)
        .map(|at| (at.wrapping_mul(0x9e37_79b1) >> 13) as u8)
        .collect();
    let mut rows = Vec::new();
    for size in SIZES {
        rows.extend(measure(flags, &bytes, size)?);
    }
    let ratios = rows.chunks(2).map(|pair| (pair[0].bytes, ratios(&pair[0], &pair[1]))).collect();
    let report = Report {
        experiment: "checksum",
        settings: flags,
        processor: env::processor(),
        rows: &rows,
        ratios,
    };
    output::print_either(flags.json, &report, |report| render(report) + "\n")
}

fn measure(flags: &ChecksumArgs, bytes: &[u8], size: usize) -> Result<[Row; 2], String> {
    let mut rows = CRATES.map(|(name, _)| Row {
        bytes: size,
        name,
        gb_per_second: 0.0,
        ticks_per_byte: 0.0,
        rounds: Vec::new(),
    });
    let mut ticks = [Vec::new(), Vec::new()];
    // The first round fills the caches and lets the crates detect the CPU's features. It does not
    // count.
    for round in 0..=flags.rounds {
        for step in 0..CRATES.len() {
            let which = (step + round as usize) % CRATES.len();
            let (seconds, spent) = time_checksum(CRATES[which].1, bytes, size, flags.bytes);
            if round > 0 {
                rows[which].rounds.push(flags.bytes as f64 / seconds / 1e9);
                ticks[which].push(spent as f64 / flags.bytes as f64);
            }
        }
    }
    for (row, ticks) in rows.iter_mut().zip(&mut ticks) {
        row.gb_per_second = median(&mut row.rounds.clone());
        row.ticks_per_byte = median(ticks);
    }
    let sums = CRATES.map(|(_, crc)| crc(&bytes[..size]));
    if sums[0] == sums[1] {
        Ok(rows)
    } else {
        Err(format!("the crates disagree about {size} bytes: {sums:08x?}"))
    }
}

fn ratios(fast: &Row, slow: &Row) -> Vec<f64> {
    let mut ratios: Vec<f64> =
        fast.rounds.iter().zip(&slow.rounds).map(|(fast, slow)| fast / slow).collect();
    ratios.sort_by(f64::total_cmp);
    ratios
}

fn median(values: &mut [f64]) -> f64 {
    stats::median(values).unwrap_or(f64::NAN)
}

fn render(report: &Report<'_>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["bytes", "crc-fast GB/s", "crc32c GB/s", "ticks/byte", "ratio (min - max)"]);
    for (pair, (size, ratios)) in report.rows.chunks(2).zip(&report.ratios) {
        let [fast, slow] = [&pair[0], &pair[1]];
        let (low, high) = (ratios.first(), ratios.last());
        table.add_row([
            size.to_string(),
            format!("{:.1}", fast.gb_per_second),
            format!("{:.1}", slow.gb_per_second),
            format!("{:.3} : {:.3}", fast.ticks_per_byte, slow.ticks_per_byte),
            format!(
                "{:.2} ({:.2} - {:.2})",
                median(&mut ratios.clone()),
                low.copied().unwrap_or(f64::NAN),
                high.copied().unwrap_or(f64::NAN)
            ),
        ]);
    }
    format!(
        "{}\n{} rounds per crate and size; ticks of the time-stamp counter\n{table}",
        report.processor, report.settings.rounds
    )
}
