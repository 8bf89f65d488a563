//! The command `receive` compares the CPU cost of single-shot and multishot receives with io_uring.
//!
//! A single-shot receive needs an SQE per request, and lands in the connection's own buffer. A
//! multishot receive needs one SQE per connection and uses a provided-buffer ring. That saves SQEs
//! and polls but costs a copy, so it can win only for small requests.
//!
//! 64 connections send bursts with one request in flight each. The receiver and the clients have a
//! core each. Each round runs both methods, in alternating order. The result is the receiver's user
//! and system time per request.

use clap::Args;
use comfy_table::{Table, presets};
use serde::Serialize;

use crate::machine::env::Cores;
use crate::micro::receive::{CONNECTIONS, cpu_ns};
use crate::stats::median;
use crate::sys::receive::ReceiveMode;
use crate::units::parse_seconds;
use crate::{output, sys};

const SIZES: [usize; 6] = [64, 256, 1 << 10, 4 << 10, 16 << 10, 64 << 10];

/// One request size: CPU time of the receiving thread for each request, in nanoseconds, by round.
#[derive(Clone, Debug, Serialize)]
struct Row {
    bytes: usize,
    single_ns: Vec<f64>,
    multishot_ns: Vec<f64>,
}

impl Row {
    /// The cost of a multishot receive divided by that of a single one, by round.
    fn ratios(&self) -> Vec<f64> {
        self.multishot_ns.iter().zip(&self.single_ns).map(|(multi, one)| multi / one).collect()
    }
}

#[derive(Serialize)]
struct Report<'a> {
    experiment: &'static str,
    settings: &'a ReceiveArgs,
    connections: usize,
    rows: &'a [Row],
}

#[derive(Args, Clone, Debug, Serialize)]
pub struct ReceiveArgs {
    /// Print the result as JSON instead of a table
    #[arg(long)]
    pub json: bool,
    /// Number of rounds; both methods run in each of them
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub rounds: u32,
    /// Seconds of load for each method, request size and round
    #[arg(long, default_value_t = 0.3, value_parser = parse_seconds)]
    pub seconds: f64,
}

pub fn main(flags: &ReceiveArgs) -> Result<(), String> {
    let allowed = sys::allowed_cpus().map_err(|error| format!("CPU affinity: {error}"))?;
    let cores = Cores::choose(&allowed);
    let mut rows = Vec::new();
    for bytes in SIZES {
        let mut row = Row { bytes, single_ns: Vec::new(), multishot_ns: Vec::new() };
        // The first round is a warm-up and does not count.
        for round in 0..=flags.rounds {
            let mut modes = [ReceiveMode::Single, ReceiveMode::Multishot];
            if round % 2 == 1 {
                modes.reverse();
            }
            for mode in modes {
                let ns = cpu_ns(bytes, mode, cores, flags.seconds)
                    .map_err(|error| format!("{mode:?}, {bytes} bytes: {error}"))?;
                match mode {
                    _ if round == 0 => {}
                    ReceiveMode::Single => row.single_ns.push(ns),
                    ReceiveMode::Multishot => row.multishot_ns.push(ns),
                }
            }
        }
        rows.push(row);
    }
    let report =
        Report { experiment: "receive", settings: flags, connections: CONNECTIONS, rows: &rows };
    output::print_either(flags.json, &report, |report| render(report) + "\n")
}

fn render(report: &Report<'_>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["bytes", "single ns", "multishot ns", "ratio (min - max)"]);
    for row in report.rows {
        let ratios = row.ratios();
        let low = ratios.iter().copied().fold(f64::INFINITY, f64::min);
        let high = ratios.iter().copied().fold(0.0, f64::max);
        let middle = |values: &[f64]| median(&mut values.to_vec()).unwrap_or(f64::NAN);
        table.add_row([
            row.bytes.to_string(),
            format!("{:.0}", middle(&row.single_ns)),
            format!("{:.0}", middle(&row.multishot_ns)),
            format!("{:.2} ({low:.2} - {high:.2})", middle(&ratios)),
        ]);
    }
    format!(
        "Receiver's CPU time per request; {} connections, one in flight on each; {} rounds\n\
         {table}",
        report.connections, report.settings.rounds
    )
}
