//! `ringlog produce`: sends the lines of a file or of standard input as records.
//!
//! Input passes through [`encoding`], [`lines`], [`json_line`] and [`records`] to the client
//! library's producer, driven by [`feed`]. The acks go to the [`tally`]. This file has the flags.

mod destinations;
mod encoding;
mod expiry;
mod feed;
pub(crate) mod json_line;
mod lines;
mod numbering;
mod records;
mod separator;
mod size_limit;
mod summary;
mod tally;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use rustix::pipe::{fcntl_getpipe_size, fcntl_setpipe_size};

use self::destinations::Routing;
use self::encoding::{Encoding, Transcoder};
use self::feed::{Feed, FeedSource};
use self::lines::{CHUNK_BYTES, LineEnd, LineReader};
use self::records::RecordFactory;
use self::separator::{KeySeparator, Separator};
use self::summary::LoadSummary;
use self::tally::SharedTally;
use super::connection::ServerArgs;
use super::output::{eprint_line, print_line};
use super::{Failure, interrupt};
use crate::format::batch::Codec;
use crate::policy::units::{parse_size, parse_time};
use crate::types::AckLevel;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog produce events --file access.log --compression zstd --acks durable
  tail -f app.log | ringlog produce events --linger 50ms
  printf 'kitchen:20.5\\nhall:19\\n' | ringlog produce readings -K : -H unit=C
  echo 'hall:' | ringlog produce readings -K : -Z     # a tombstone
  find . -print0 | ringlog produce paths -D '\\0'
  ringlog produce images a.png b.png                  # one record per file
  ringlog consume events --json | ringlog produce copy --input json

Lines may contain any bytes. Their end, LF or CR LF, is not sent, and the last
line needs none. Keyed records are partitioned as by Kafka's producers; without
keys, whole batches go to the partitions round-robin. Added partitions are used
within seconds.

With --input json, each line is an object as `consume --json` or `kcat -J`
prints it. Only its value is required. The record keeps the line's key, headers,
partition and timestamp (in milliseconds), and gets a new offset. Retention
counts from the kept timestamp; an expired record gets a warning. Blank lines
are skipped with --input json, and with -K unless -k gives them a key.

After a lost connection or a server restart, the command reconnects and resends
all unacked batches. It is an idempotent producer, so none is stored twice. If
reconnecting fails, it exits with code 1. Then, and after Ctrl-C, it prints the
command to resume with. The last line of output says what was acked.

With --no-idempotence the command can resume only as the sole writer of a single
partition, by comparing what it sent with the log end offset. Otherwise it exits
as described above.")]
pub struct ProduceArgs {
    topic: String,
    /// Send each of these files as one record, unchanged. For --from-line and in messages, a file
    /// counts as a line.
    #[arg(value_name = "FILE",
          conflicts_with_all = ["file", "input", "delimiter", "key_separator", "encoding"])]
    files: Vec<PathBuf>,
    /// Read the lines of this file instead of standard input.
    #[arg(long, value_name = "F")]
    file: Option<PathBuf>,
    /// What a line is: a record's value, or a record as `consume --json` prints it.
    #[arg(long, default_value = "lines", value_name = "FORMAT")]
    input: InputFormat,
    /// Ignore these fields of JSON lines: partition by key, or use the current time.
    #[arg(long, value_name = "FIELD", value_delimiter = ',', requires = "input")]
    ignore: Vec<IgnoredField>,
    /// End lines at exactly S instead of at LF or CR LF. It may contain '\n', '\r', '\t', '\0' and
    /// '\x1e'.
    #[arg(short = 'D', long, value_name = "S", value_parser = Separator::parse)]
    delimiter: Option<Separator>,
    /// Send to this partition only.
    #[arg(short, long, value_name = "N")]
    partition: Option<u32>,
    /// Use the text before the first S in a line as the record's key. S has the escapes of -D, and
    /// '\\' for a backslash.
    #[arg(short = 'K', long, value_name = "S", value_parser = KeySeparator::parse)]
    key_separator: Option<KeySeparator>,
    /// The key of every record that has none of its own.
    #[arg(short, long)]
    key: Option<OsString>,
    /// Add this header to every record. Without '=' its value is null. May be repeated.
    #[arg(short = 'H', long, value_name = "NAME=VALUE", value_parser = header)]
    header: Vec<HeaderArg>,
    /// Send empty values as null, which deletes their keys in a compacted topic. With -K, an empty
    /// key is no key.
    #[arg(short = 'Z', long)]
    tombstone: bool,
    /// With auto, input with a byte-order mark is decoded and sent as UTF-8, and other input is
    /// sent unchanged. With bytes, all input is, and only LF ends a line. UTF-16 without a mark
    /// needs its name.
    #[arg(long, default_value = "auto", value_name = "E", ignore_case = true)]
    encoding: Encoding,
    #[arg(short = 'z', long, value_name = "CODEC", value_parser = codec,
          help = "none, gzip, snappy, lz4 or zstd. The default is none, but JSON input changes to \
                  zstd at the first record that is too large without it")]
    compression: Option<Codec>,
    #[arg(long, default_value = "policy", value_name = "LEVEL", value_parser = ack_level,
          help = "The level that each ack waits for: none, written, durable, or policy (the \
                  topic's flush policy)")]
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

impl ProduceArgs {
    fn line_end(&self) -> LineEnd<'_> {
        match &self.delimiter {
            Some(Separator(bytes)) => LineEnd::Exactly(bytes),
            // To JSON, a CR is white space.
            None if self.encoding == Encoding::Bytes || self.input == InputFormat::Json => {
                LineEnd::Exactly(b"\n")
            }
            None => LineEnd::LfOrCrLf,
        }
    }

    /// True if a record goes to the partition that its JSON line names.
    fn keeps_partitions(&self) -> bool {
        self.partition.is_none() && !self.ignore.contains(&IgnoredField::Partition)
    }

    /// True if the command chooses a codec once a record needs one, so that a topic can be copied.
    fn compresses_on_demand(&self) -> bool {
        self.input == InputFormat::Json && self.compression.is_none()
    }

    fn routing(&self) -> Routing {
        match self.input {
            InputFormat::Json if self.keeps_partitions() => Routing::ByLine,
            InputFormat::Lines if self.key.is_none() && self.key_separator.is_none() => {
                Routing::RoundRobin
            }
            _ => Routing::ByKey,
        }
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum)]
enum InputFormat {
    Lines,
    Json,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, ValueEnum)]
enum IgnoredField {
    Partition,
    Timestamp,
}

#[derive(Clone, Debug)]
struct HeaderArg {
    name: Vec<u8>,
    value: Option<Vec<u8>>,
}

fn header(text: &str) -> Result<HeaderArg, String> {
    match text.split_once('=') {
        Some((name, value)) => Ok(HeaderArg { name: name.into(), value: Some(value.into()) }),
        // `name:value` is rpk's form, and would silently become a name without a value.
        None if text.is_empty() || text.contains(':') => Err("write it as NAME=VALUE".to_owned()),
        None => Ok(HeaderArg { name: text.into(), value: None }),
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
    if let Some(separator) = &args.key_separator
        && (args.input == InputFormat::Json || separator.contains(args.line_end().delimiter()))
    {
        let message = if args.input == InputFormat::Json {
            "--key-separator can't be used with --input json, whose lines have a key field\n"
        } else {
            "--key-separator can't contain a newline or other --delimiter, which ends a line\n"
        };
        clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, message).exit();
    }
    let input = args.files.is_empty().then(|| Input::open(args)).transpose()?;
    let bar = progress(input.as_ref().and_then(|input| input.len));
    let is_piped = args.file.is_none() && args.files.is_empty();
    let tally = SharedTally::new(args.from_line, is_piped, &bar);
    let feed = Feed::open(args, &tally, &bar)?;
    let factory = RecordFactory::new(args, feed.size_limit());
    let line_bytes_max = factory.line_bytes_max(args)?;
    interrupt::defer_signals({
        let tally = tally.clone();
        move || tally.lock().final_message()
    });
    let started = Instant::now();
    let source = input.map_or(FeedSource::Files(&args.files), |input| {
        let lines = LineReader::new(input.from, args.line_end(), line_bytes_max, args.from_line);
        FeedSource::Lines(Box::new(lines))
    });
    let fed = feed.run(source, &factory, line_bytes_max);
    bar.finish_and_clear();
    let (topic, seconds) = (args.topic.clone(), started.elapsed().as_secs_f64());
    let summary = LoadSummary { topic, seconds, ..tally.lock().summary() };
    let line = if args.json { serde_json::to_string(&summary)? } else { summary.text() };
    fed.and(print_line(&line))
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
            // A pipe's default 64 KiB would cost four times the reads and context switches.
            if fcntl_getpipe_size(io::stdin()).is_ok_and(|size| size < CHUNK_BYTES) {
                let _refused = fcntl_setpipe_size(io::stdin(), CHUNK_BYTES);
            }
            let from = Box::new(Transcoder::new(io::stdin(), args.encoding, eprint_line));
            return Ok(Input { from, len: None });
        };
        let say = |error| Failure(format!("{}: {error}", path.display()));
        let file = File::open(path).map_err(say)?;
        let about = file.metadata().map_err(say)?;
        let mut first = [0; 2];
        let is_size_known = about.is_file()
            && file
                .read_at(&mut first, 0)
                .is_ok_and(|len| args.encoding.of_text(&first[..len]).is_none());
        let len = is_size_known.then_some(about.len());
        Ok(Input { from: Box::new(Transcoder::new(file, args.encoding, eprint_line)), len })
    }
}

/// A progress bar on standard error, hidden unless that is a terminal.
fn progress(len: Option<u64>) -> ProgressBar {
    let (bar, factory) = match len {
        Some(len) => {
            (ProgressBar::new(len), "{bar:30} {bytes}/{total_bytes} {bytes_per_sec} {eta}")
        }
        None => (ProgressBar::no_length(), "{spinner} {bytes} {bytes_per_sec}"),
    };
    bar.set_draw_target(ProgressDrawTarget::stderr());
    match ProgressStyle::with_template(factory) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}
