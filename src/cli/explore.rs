//! `ringlog explore`: shows a partition's segments and indexes, and traces lookups.
//! [`crate::tools`] reads the files.

use std::fmt::Write;
use std::path::PathBuf;

use clap::Args;
use serde_json::json;

use super::Failure;
use super::args::{directory, time};
use super::output::print_line;
use super::output::render::{bytes, lines, table};
use crate::tools::explore::{PartitionSummary, picture};
use crate::tools::lookup::{self, LookupTrace};
use crate::tools::open_transactions::{OpenTransactionSummary, open_transactions};
use crate::tools::page::page;
use crate::tools::partition::Listing;

/// Without --transactions, at most this much of the log is read to find the open transactions.
const SCAN_BYTES_MAX: u64 = 16 << 20;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog explore d/events-0
  ringlog explore d/events-0 --lookup 4711
  ringlog explore d/events-0 --lookup-time 2026-01-01T00:00:00Z
  ringlog explore d/events-0 --json
  ringlog explore d/events-0 --html events.html

--html draws the partition as a web page, with the steps of each lookup and the
bytes of each batch. The other forms read only file names, indexes, checkpoints,
the parts of the log that a lookup needs, and up to 16 MiB after the last
producer snapshot, for the open transactions. The command is read-only, so the
server may be running; its in-memory state is not shown.")]
pub struct ExploreArgs {
    /// The directory of a partition.
    #[arg(value_name = "PARTITION_DIR", value_parser = directory)]
    dir: PathBuf,
    /// Trace the lookup of this offset.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    lookup: Option<i64>,
    /// Trace the lookup of the first record at this time or later: 2026-01-31T12:00+01:00, -1h, or
    /// seconds or milliseconds since 1970.
    #[arg(long, value_name = "T", value_parser = time::parse, allow_hyphen_values = true)]
    lookup_time: Option<time::TimeArg>,
    /// Find the open transactions however much of the log follows the last producer snapshot.
    #[arg(long, conflicts_with = "html")]
    transactions: bool,
    /// Write an HTML view of the partition to this file.
    #[arg(long, value_name = "FILE", conflicts_with = "json")]
    html: Option<PathBuf>,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

pub fn run(args: &ExploreArgs) -> Result<(), Failure> {
    let failed = |error| Failure(format!("{}: {error}", args.dir.display()));
    let listing = Listing::read(&args.dir).map_err(failed)?;
    if listing.segments.is_empty() {
        let dir = args.dir.display();
        return Err(Failure(format!("{dir}: holds no segment; give the directory of a partition")));
    }
    let by_offset = args
        .lookup
        .map(|offset| lookup::by_offset(&listing, offset))
        .transpose()
        .map_err(failed)?;
    let by_time = args
        .lookup_time
        .as_ref()
        .map(|time| lookup::by_time(&listing, time.resolve_ms()))
        .transpose()
        .map_err(failed)?;
    let picture = picture(&args.dir, &listing).map_err(failed)?;
    if let Some(file) = &args.html {
        let found = by_time.as_ref().and_then(|lookup| lookup.found.as_ref()?.offset);
        let page = page(&args.dir, &listing, &picture, args.lookup.or(found)).map_err(failed)?;
        std::fs::write(file, page).map_err(|why| Failure(format!("{}: {why}", file.display())))?;
        return print_line(&format!("wrote {}: open it in a browser", file.display()));
    }
    let bytes_max = if args.transactions { u64::MAX } else { SCAN_BYTES_MAX };
    let open = open_transactions(&listing, picture.log_end, bytes_max).map_err(failed)?;
    if args.json {
        let value = json!({"partition": picture, "open_transactions": open, "lookup": by_offset,
            "lookup_time": by_time});
        return print_line(&value.to_string());
    }
    let mut text = overview(&picture, open.as_deref());
    if let Some((offset, lookup)) = args.lookup.zip(by_offset) {
        let evicted = picture.evicted.as_ref().filter(|it| (it.start..it.end).contains(&offset));
        let absent = evicted.map_or("nothing".to_owned(), |it| {
            format!("offset {offset} is evicted: a server reads it from {}", it.url.escape_debug())
        });
        text += &steps("lookup by offset", &lookup, &absent);
    }
    if let Some(lookup) = by_time {
        text += &steps("lookup by time", &lookup, "nothing");
    }
    print_line(text.trim_end())
}

/// `open` is `None` if the open transactions are unknown.
fn overview(picture: &PartitionSummary, open: Option<&[OpenTransactionSummary]>) -> String {
    let mut text = format!("{}\n", picture.directory);
    let mut row = |name: &str, value: String| {
        let _ = writeln!(text, "  {name:15}{value}"); // writing to a String can't fail
    };
    let state = match picture.clean {
        Some(true) => "stopped cleanly",
        Some(false) => "in use, or not stopped cleanly",
        None => "not in a data directory: no checkpoints",
    };
    row("state", state.to_owned());
    row("offsets", format!("{} up to {}", picture.log_start, picture.log_end));
    if let Some(evicted) = &picture.evicted {
        let (start, end, size) = (evicted.start, evicted.end, bytes(evicted.bytes));
        let (count, url) = (evicted.segments, evicted.url.escape_debug());
        row("evicted", format!("{start} up to {end}: {size} in {count} segments, in {url}"));
    }
    let known = |offset: Option<i64>| offset.map_or("none".to_owned(), |offset| offset.to_string());
    row("high watermark", known(picture.high_watermark));
    row("recovery point", known(picture.recovery_point));
    if let Some(offset) = picture.compacted_to {
        row("compacted", format!("up to {offset}"));
    }
    let (log, index) = (bytes(picture.bytes), bytes(picture.index_bytes));
    row("size", format!("{log} in {} segments; indexes {index}", picture.segments.len()));
    let list = |items: Vec<String>| match items.len() {
        0 => "none".to_owned(),
        1..=4 => items.join(", "),
        count => format!("{}, .. {} ({count})", items[..3].join(", "), items[count - 1]),
    };
    let epochs = picture.epochs.iter().map(|e| format!("{} from {}", e.epoch, e.start_offset));
    let epochs = list(epochs.collect());
    row("leader epochs", picture.epochs_error.clone().unwrap_or(epochs));
    row("snapshots", list(picture.snapshots.iter().map(|s| s.offset.to_string()).collect()));
    let transactions = match open {
        None => "not read: the last snapshot is far back; add --transactions".to_owned(),
        Some([]) => "none open".to_owned(),
        Some(all @ [oldest, ..]) => {
            let stable = oldest
                .first_offset
                .max(picture.evicted.as_ref().map_or(picture.log_start, |it| it.start));
            format!("{} open; last stable offset {stable}", all.len())
        }
    };
    row("transactions", transactions);
    for name in &picture.deleted {
        row("deleted", name.clone());
    }
    for name in &picture.foreign {
        row("foreign", name.clone());
    }
    for cut in &picture.cuts {
        row("cut", cut.file.clone());
        let (size, segment, pos) = (bytes(cut.bytes), cut.segment, cut.position);
        row("", format!("{size} of segment {segment} at position {pos}"));
        row("", cut.reason.clone());
    }
    text.push('\n');
    text += &segments(picture);
    if let Some(open @ [_, ..]) = open {
        text += &transactions_table(open);
    }
    text
}

fn transactions_table(open: &[OpenTransactionSummary]) -> String {
    let mut rows = table(&["open transaction from", "producer", "epoch", "last batch"]);
    for one in open {
        rows.add_row([
            one.first_offset.to_string(),
            one.producer_id.to_string(),
            one.producer_epoch.to_string(),
            time::show(one.last_timestamp),
        ]);
    }
    format!("\n{}\n", lines(&rows))
}

fn segments(picture: &PartitionSummary) -> String {
    let mut rows = table(&["segment", "size", "index", "times", "aborted", "greatest time"]);
    let count = |entries: Option<u64>| entries.map_or("none".to_owned(), |n| n.to_string());
    for segment in &picture.segments {
        rows.add_row([
            segment.base_offset.to_string(),
            segment.bytes.map_or("no log".to_owned(), bytes),
            count(segment.index_entries),
            count(segment.time_index_entries),
            segment.aborted_transactions.to_string(),
            segment.max_timestamp.map_or("-".to_owned(), time::show),
        ]);
    }
    lines(&rows) + "\n"
}

/// `absent` is the result if the lookup has found no batch on the disk.
fn steps(title: &str, lookup: &LookupTrace, absent: &str) -> String {
    let mut text = format!("\n{title}\n");
    let mut read = 0;
    for (number, step) in lookup.steps.iter().enumerate() {
        read += step.read_bytes;
        let _ = writeln!(text, "  {}. {}", number + 1, step.what); // writing to a String can't fail
        if let Some(file) = &step.file {
            let _ = writeln!(text, "     {file}, {} bytes read", step.read_bytes);
        }
    }
    let found = match &lookup.found {
        None => absent.to_owned(),
        Some(hit) => {
            let record = hit.offset.map_or(String::new(), |offset| format!("offset {offset} in "));
            let (first, last, pos) = (hit.base_offset, hit.last_offset, hit.position);
            format!("{record}batch {first} to {last} at position {pos} of segment {}", hit.segment)
        }
    };
    let _ = writeln!(text, "  found: {found}; {read} bytes read");
    text
}
