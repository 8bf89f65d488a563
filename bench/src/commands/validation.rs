//! The command `validation` holds the server's check of a compressed batch against its lower bound:
//! the decompression by the system's C library, plus the walk through the uncompressed records.

use clap::Args;
use comfy_table::{Table, presets};
use ringlog_engine::format::batch::Codec;
use serde::Serialize;

use crate::machine::env::{self, Cores};
use crate::micro::validation::ValidationTimer;
use crate::sys::codec_library::CodecLibrary;
use crate::{output, stats};

const CODECS: [Codec; 4] = [Codec::Lz4, Codec::Snappy, Codec::Zstd, Codec::Gzip];
const BATCH_RECORDS: [u32; 2] = [50, 2000];

#[derive(Args, Clone, Debug)]
pub struct ValidationArgs {
    /// Print the result as JSON instead of a table
    #[arg(long)]
    pub json: bool,
    /// Number of rounds; ringlog and the C library run in each of them
    #[arg(long, default_value_t = 101, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub rounds: u32,
}

/// Medians over the rounds. The times are CPU nanoseconds for a record.
#[derive(Serialize)]
struct Row {
    codec: &'static str,
    records: u32,
    library: String,
    validation_ns: f64,
    walk_ns: f64,
    /// `None` if the library is not installed.
    library_ns: Option<f64>,
    ratio: Option<f64>,
}

#[derive(Serialize)]
struct Report {
    experiment: &'static str,
    processor: String,
    rounds: u32,
    rows: Vec<Row>,
}

pub fn main(flags: &ValidationArgs) -> Result<(), String> {
    Cores::pin_as_server()?;
    let shapes = CODECS.into_iter().flat_map(|codec| BATCH_RECORDS.map(|count| (codec, count)));
    let rows = shapes.map(|(codec, records)| measure(codec, records, flags.rounds));
    let rows = rows.collect::<Result<_, _>>()?;
    let report = Report {
        experiment: "validation",
        processor: env::processor(),
        rounds: flags.rounds,
        rows,
    };
    output::print_either(flags.json, &report, render)
}

fn measure(codec: Codec, records: u32, rounds: u32) -> Result<Row, String> {
    let mut timer = ValidationTimer::new(codec, records).map_err(|error| error.to_string())?;
    let refused = || format!("a valid {} batch was refused", codec.name());
    let mut all = Vec::new();
    // The first round allocates the contexts, and does not count.
    for _ in 0..=rounds {
        let (validation, walk) = timer.validate().zip(timer.walk_plain()).ok_or_else(refused)?;
        let library = timer.decompress_in_c();
        all.push([Some(validation), Some(walk), library, library.map(|c| validation / (c + walk))]);
    }
    let [validation_ns, walk_ns, library_ns, ratio] = [0, 1, 2, 3].map(|at| {
        stats::median(&mut all[1..].iter().filter_map(|round| round[at]).collect::<Vec<_>>())
    });
    let (validation_ns, walk_ns) = validation_ns.zip(walk_ns).ok_or_else(refused)?;
    let library = CodecLibrary::file_name(codec).to_string_lossy().into_owned();
    Ok(Row { codec: codec.name(), records, library, validation_ns, walk_ns, library_ns, ratio })
}

fn render(report: &Report) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["codec", "records", "validation", "walk", "C library", "ratio"]);
    for row in &report.rows {
        let advice = if CodecLibrary::CAN_BE_LOADED {
            format!("install {}", row.library)
        } else {
            "not in a static build".into()
        };
        table.add_row([
            row.codec.to_string(),
            row.records.to_string(),
            format!("{:.0}", row.validation_ns),
            format!("{:.0}", row.walk_ns),
            row.library_ns.map_or(advice, |ns| format!("{ns:.0}")),
            row.ratio.map_or("-".into(), |ratio| format!("{ratio:.2}")),
        ]);
    }
    format!(
        "{}\nCPU ns for a JSON event, as medians of {} rounds. The ratio is validation / \
         (C library + walk).\n{table}\n",
        report.processor, report.rounds
    )
}
