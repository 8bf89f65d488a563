//! `ringlog produce`: sends the lines of a file or of standard input as records.
//!
//! Input passes through [`encoding`], [`lines`] and [`feed`] to the client library's producer. Its
//! acks go to the [`tally`]. This file has the flags.

mod destinations;
mod encoding;
mod feed;
mod lines;
mod summary;
mod tally;

use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use self::encoding::{Encoding, Transcoder};
use self::feed::Feed;
use self::lines::LineReader;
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
    let bar = progress(input.len);
    let tally = SharedTally::new(args.from_line, args.file.is_none(), &bar);
    let feed = Feed::open(args, &tally, &bar)?;
    let line_bytes_max = feed.line_bytes_max()?;
    interrupt::defer_signals({
        let tally = tally.clone();
        move || tally.lock().final_message()
    });
    let started = Instant::now();
    let fed = feed.run(LineReader::new(input.from, line_bytes_max, args.from_line));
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
                .is_ok_and(|len| args.encoding.keeps_length(&first[..len]));
        let len = is_size_known.then_some(about.len());
        Ok(Input { from: Box::new(Transcoder::new(file, args.encoding, eprint_line)), len })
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
