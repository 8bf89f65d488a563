//! `ringlog produce`: sends the lines of a file or of standard input as records.
//!
//! This file has the flags, the progress bar and the summary. [`super::feed`] does the work.

mod destinations;
mod encoding;
mod feed;
mod filling;
mod lane;
mod lines;

use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;

use self::destinations::Target;
use self::encoding::{Encoding, Transcoder};
use self::feed::{Feed, Route, Settings};
use self::lane::{Lane, Lanes};
use self::lines::LineReader;
use super::connection::ServerArgs;
use super::output::{eprint_line, print_line, render};
use super::{Failure, interrupt};
use crate::client::{Backoff, Client, ProducerOptions};
use crate::format::batch::{Codec, HEADER_LEN};
use crate::format::builder::BatchBuilder;
use crate::policy::units::{parse_size, parse_time};
use crate::types::AckLevel;

/// Above this many partitions, the text summary prints a count instead of the last offsets.
const LAST_OFFSETS_MAX: usize = 64;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog produce events --file access.log --compression zstd --acks durable
  tail -f app.log | ringlog produce events --linger 50ms
  printf 'kitchen:20.5\\nhall:19\\n' | ringlog produce readings --key-separator :

Lines may contain any bytes. The newline is not sent, and the last line needs
none. Keyed records are partitioned as by Kafka's producers; without keys, whole
batches go to the partitions round-robin. Added partitions are used within
seconds.

After a lost connection or a server restart, the command reconnects and resends
all unacked batches. It is an idempotent producer, so none is stored twice. If
reconnecting fails, it exits with code 1. Then, and after Ctrl-C, it prints the
command to resume with. The last line of output says what was acked.

With --no-idempotence the command can resume only as the sole writer of a single
partition, by comparing what it sent with the log end offset. Otherwise it exits
as described above.")]
pub struct ProduceArgs {
    topic: String,
    /// Read this file instead of standard input.
    #[arg(long, value_name = "F")]
    file: Option<PathBuf>,
    /// Send to this partition only.
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Use the text before the first S in a line as the record's key. '\t' is a tab, '\x1f' a byte
    /// in hex.
    #[arg(long, value_name = "S", value_parser = separator)]
    key_separator: Option<Separator>,
    /// Input encoding: auto, bytes, utf-16le or utf-16be. UTF-16 is converted to UTF-8. With auto,
    /// a byte-order mark selects the encoding; without one, bytes are sent unchanged.
    #[arg(long, default_value = "auto", value_name = "E", value_parser = Encoding::parse)]
    encoding: Encoding,
    #[arg(long, default_value = "none", value_name = "CODEC", value_parser = codec,
          help = "none, gzip, snappy, lz4 or zstd")]
    compression: Codec,
    #[arg(long, default_value = "policy", value_name = "LEVEL", value_parser = ack_level,
          help = "What each ack waits for: none, written, durable, or policy (the flush policy of \
                  the topic)")]
    acks: AckLevel,
    /// Maximum batch size before compression.
    #[arg(long, default_value = "256KiB", value_name = "SIZE", value_parser = size)]
    batch_bytes: usize,
    /// Maximum time that a batch waits for more lines.
    #[arg(long, default_value = "5ms", value_name = "TIME", value_parser = time)]
    linger: Duration,
    /// Maximum unacked batches per partition. All partitions of a shard share a limit of 64.
    #[arg(long, default_value_t = 16, value_name = "N",
          value_parser = clap::value_parser!(u16).range(1..=1024))]
    in_flight: u16,
    /// Start at line N of the input.
    #[arg(long, default_value_t = 1, value_name = "N",
          value_parser = clap::value_parser!(u64).range(1..))]
    from_line: u64,
    /// Send batches without a producer id. After a lost connection it is then unknown which unacked
    /// batches were stored.
    #[arg(long)]
    no_idempotence: bool,
    /// Reconnect attempts before giving up. An ack resets the count.
    #[arg(long, default_value_t = 30, value_name = "N")]
    retries: u32,
    /// Print the summary as a JSON object.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// The bytes between a key and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Separator(Vec<u8>);

/// Parses `--key-separator`, including the escapes `\t` and `\x1f`, which shells pass on verbatim.
fn separator(text: &str) -> Result<Separator, String> {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, behind @ ..] = rest {
        let escaped = match rest {
            [b'\\', b't', ..] => Some((b'\t', 2)),
            [b'\\', b'x', high, low, ..] => {
                let digits = [*high, *low];
                let is_hex = digits.iter().all(u8::is_ascii_hexdigit);
                let byte = std::str::from_utf8(&digits).ok().filter(|_| is_hex);
                byte.and_then(|digits| u8::from_str_radix(digits, 16).ok()).map(|byte| (byte, 4))
            }
            _ => None,
        };
        bytes.push(escaped.map_or(*first, |(byte, _)| byte));
        rest = escaped.map_or(behind, |(_, len)| &rest[len..]);
    }
    match bytes.as_slice() {
        [] => Err("a separator has at least one character".to_owned()),
        bytes if bytes.contains(&b'\n') || text == r"\n" => {
            Err("it can't contain a newline, because that ends a line".to_owned())
        }
        _ => Ok(Separator(bytes)),
    }
}

fn codec(name: &str) -> Result<Codec, String> {
    Codec::from_name(name).ok_or_else(|| "one of none, gzip, snappy, lz4, zstd".to_owned())
}

fn ack_level(name: &str) -> Result<AckLevel, String> {
    [AckLevel::None, AckLevel::Written, AckLevel::Durable, AckLevel::Policy]
        .into_iter()
        .find(|level| level.name() == name)
        .ok_or_else(|| "one of none, written, durable, policy".to_owned())
}

fn size(text: &str) -> Result<usize, String> {
    let size = parse_size(text).and_then(|size| usize::try_from(size).ok());
    size.filter(|size| *size > 0).ok_or_else(|| "a size like 64KiB or 1MiB".to_owned())
}

fn time(text: &str) -> Result<Duration, String> {
    let time = parse_time(text).map(|time| Duration::from_micros(time.0));
    time.ok_or_else(|| "a time with its unit, like 5ms or 1s".to_owned())
}

pub fn run(args: &ProduceArgs) -> Result<(), Failure> {
    let input = Input::open(args)?;
    let mut client = args.server.connect_raw()?;
    let mut target = Target::new(&args.topic, args.partition, args.key_separator.is_some());
    let selected = target.choose(&mut client)?;
    let lanes = open_lanes(args, &mut client, &selected.partitions)?;
    let limit = batch_limit(args, &mut client, &lanes)?;
    let bar = progress(input.len);
    let route = Route { client, target, spread: selected.spread, lanes };
    let mut feed = Feed::new(settings(args, limit), route, bar.clone());
    interrupt::defer_signals(feed.final_message());
    let lines = LineReader::new(input.from, limit - lone_record_overhead(), args.from_line);
    let started = Instant::now();
    let fed = feed.run(lines);
    bar.finish_and_clear();
    let summary = Summary::of(&args.topic, feed.lanes(), started.elapsed());
    let told =
        print_line(&if args.json { serde_json::to_string(&summary)? } else { summary.text() });
    fed.and(told)
}

struct Input {
    from: Box<dyn io::Read + Send>,
    len: Option<u64>,
}

impl Input {
    fn open(args: &ProduceArgs) -> Result<Input, Failure> {
        let Some(path) = &args.file else {
            if io::stdin().is_terminal() {
                eprint_line("reading lines from the terminal; end with Ctrl-D");
            }
            let from = Box::new(Transcoder::new(io::stdin(), args.encoding, eprint_line));
            return Ok(Input { from, len: None });
        };
        let say = |error| Failure(format!("{}: {error}", path.display()));
        let file = File::open(path).map_err(say)?;
        let about = file.metadata().map_err(say)?;
        let mut first = [0; 2];
        let has_lines_of_its_length = about.is_file()
            && file
                .read_at(&mut first, 0)
                .is_ok_and(|len| args.encoding.keeps_length(&first[..len]));
        let len = has_lines_of_its_length.then_some(about.len());
        Ok(Input { from: Box::new(Transcoder::new(file, args.encoding, eprint_line)), len })
    }
}

fn open_lanes(
    args: &ProduceArgs,
    client: &mut Client,
    partitions: &[u32],
) -> Result<Lanes, Failure> {
    let options = ProducerOptions {
        codec: args.compression,
        ack: args.acks,
        in_flight_max: usize::from(args.in_flight),
        idempotent: !args.no_idempotence,
        reconnect: Backoff { attempts_max: args.retries, ..Backoff::default() },
        ..ProducerOptions::default()
    };
    Ok(Lanes::open(client, &args.topic, partitions, options)?)
}

/// The size of the largest batch that both the connection and the topic accept, in bytes.
fn batch_limit(args: &ProduceArgs, client: &mut Client, lanes: &Lanes) -> Result<usize, Failure> {
    let topic = client.describe_topic(&args.topic)?;
    let configured = topic
        .configs
        .iter()
        .find(|config| config.key == "max.message.bytes")
        .and_then(|config| config.value.parse::<usize>().ok());
    let limit = lanes.batch_bytes_max().min(configured.unwrap_or(usize::MAX));
    if limit <= lone_record_overhead() {
        return Err(Failure(format!(
            "topic {}: max.message.bytes {limit} is too small for any record",
            args.topic
        )));
    }
    Ok(limit)
}

/// The maximum size of a one-record batch, excluding the key and value.
fn lone_record_overhead() -> usize {
    HEADER_LEN + BatchBuilder::record_len_max(Some(&[]), Some(&[]), &[])
}

fn settings(args: &ProduceArgs, limit: usize) -> Settings {
    Settings {
        separator: args.key_separator.clone().map(|separator| separator.0),
        batch_bytes: args.batch_bytes.min(limit),
        linger: args.linger,
        from_line: args.from_line,
        retries: args.retries,
        is_piped: args.file.is_none(),
    }
}

/// A progress bar on standard error, hidden unless that is a terminal.
fn progress(len: Option<u64>) -> ProgressBar {
    let (bar, template) = match len {
        Some(len) => {
            (ProgressBar::new(len), "{bar:30} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
        }
        None => (ProgressBar::no_length(), "{spinner} {bytes} {bytes_per_sec}"),
    };
    bar.set_draw_target(ProgressDrawTarget::stderr());
    match ProgressStyle::with_template(template) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}

#[derive(Serialize)]
struct Summary<'a> {
    topic: &'a str,
    records_acked: u64,
    bytes: u64,
    seconds: f64,
    /// The weakest ack level reached; `None` without acks.
    level_met: Option<&'static str>,
    last_offsets: Vec<LastOffset>,
}

#[derive(Serialize)]
struct LastOffset {
    partition: u32,
    offset: Option<i64>,
}

impl<'a> Summary<'a> {
    fn of(topic: &'a str, lanes: &Lanes, took: Duration) -> Summary<'a> {
        let acked = lanes.acked();
        let last = |lane: &Lane| LastOffset { partition: lane.partition, offset: lane.last_offset };
        Summary {
            topic,
            records_acked: acked.records,
            bytes: acked.bytes,
            seconds: took.as_secs_f64(),
            level_met: acked.level.map(AckLevel::name),
            last_offsets: lanes.iter().map(last).collect(),
        }
    }

    fn text(&self) -> String {
        let rate = (self.bytes as f64 / self.seconds.max(1e-9)) as u64;
        let mut line = format!(
            "records acked: {}, bytes: {} ({}/s)",
            self.records_acked,
            self.bytes,
            render::bytes(rate)
        );
        let shown = |offset: Option<i64>| offset.map_or("none".to_owned(), |o| o.to_string());
        match self.last_offsets.as_slice() {
            [one] => line.push_str(&format!(", last offset: {}", shown(one.offset))),
            many if many.len() > LAST_OFFSETS_MAX => {
                let written = many.iter().filter(|last| last.offset.is_some()).count();
                line.push_str(&format!(", partitions written: {written} of {}", many.len()));
            }
            many => {
                let each: Vec<String> =
                    many.iter().map(|l| format!("{}:{}", l.partition, shown(l.offset))).collect();
                line.push_str(&format!(", last offsets: {}", each.join(" ")));
            }
        }
        if let Some(level) = self.level_met {
            line.push_str(&format!(", level met: {level}"));
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_may_be_bytes_that_no_shell_gives() {
        for (typed, bytes) in [
            (":", &b":"[..]),
            ("=>", b"=>"),
            (r"\t", b"\t"),
            ("\t", b"\t"),
            (r"\x1f", b"\x1f"),
            (r"\x00|\xff", b"\x00|\xff"),
            (r"\", br"\"),
            (r"\x5ct", br"\t"),
            (r"\x+1", br"\x+1"),
            (r"\xg0", br"\xg0"),
            ("\u{e9}", "\u{e9}".as_bytes()),
        ] {
            assert_eq!(separator(typed), Ok(Separator(bytes.to_vec())), "{typed}");
        }
        for wrong in ["", "\n", r"\n", r"\x0a"] {
            assert!(separator(wrong).is_err(), "{wrong:?}");
        }
    }
}
