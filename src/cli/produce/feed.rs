//! The main loop of `ringlog produce`: it turns lines into records for the client library's
//! producer, which batches, sends and retries them.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use indicatif::ProgressBar;
use ringlog_client::blocking::{Client, Producer};
use ringlog_client::internals::BulkLoad;
use ringlog_client::{Config, Record};

use super::destinations::{Destinations, TopicWatch};
use super::expiry::ExpiryCheck;
use super::json_line::JsonLineParser;
use super::lines::{CHUNK_BYTES, LineError, LineReader, NextLine};
use super::records::{BadLine, RecordFactory};
use super::size_limit::SizeLimit;
use super::tally::SharedTally;
use super::{InputFormat, ProduceArgs};
use crate::cli::connection::failed;
use crate::cli::output::eprint_line;
use crate::cli::{Failure, interrupt};
use crate::format::batch::Codec;

/// Polling interval for acks, signals and added partitions.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Memory limit for open batches. Keyed input has one per partition.
const OPEN_BYTES_MAX: usize = 32 << 20;

/// The reason why the loop stopped before the end of the input.
enum Stop {
    /// A line can't be read or sent. Another run can resume at line `next`, once `when` holds.
    Input {
        message: String,
        next: u64,
        when: &'static str,
    },
    Interrupted,
    Producer(ringlog_client::Error),
}

impl Stop {
    /// A stop at a line that another run can only skip, unless `message` says more.
    fn skipping(number: u64, message: String) -> Stop {
        Stop::Input { message, next: number + 1, when: " without it" }
    }
}

pub(super) enum FeedSource<'a> {
    Lines(Box<LineReader>),
    /// Each file is one record, and counts as one line.
    Files(&'a [PathBuf]),
}

pub(super) struct Feed<'a> {
    args: &'a ProduceArgs,
    client: Client,
    producer: Producer,
    codec: Codec,
    topic: TopicWatch,
    configs: Vec<Config>,
    expiry: ExpiryCheck,
    destinations: Destinations,
    tally: SharedTally,
    bar: ProgressBar,
    /// Number of the last queued line, counted from 1.
    line: u64,
    bytes_queued: u64,
}

impl<'a> Feed<'a> {
    pub(super) fn open(
        args: &'a ProduceArgs,
        tally: &SharedTally,
        bar: &ProgressBar,
    ) -> Result<Feed<'a>, Failure> {
        let client = args.server.connect()?;
        let mut topic =
            TopicWatch::new(client.clone(), &args.topic, args.partition, args.routing());
        let destinations = topic.choose()?;
        let log_end = topic.log_end(&destinations).map_err(failed)?;
        let configs = topic.configs().map_err(failed)?;
        let codec = args.compression.unwrap_or(Codec::None);
        let producer =
            open_producer(args, codec, &client, &destinations, log_end, tally).map_err(failed)?;
        tally.lock().start_producer(args.from_line, &destinations.partitions, log_end);
        Ok(Feed {
            args,
            client,
            producer,
            codec,
            topic,
            expiry: ExpiryCheck::new(&configs),
            configs,
            destinations,
            tally: tally.clone(),
            bar: bar.clone(),
            line: args.from_line - 1,
            bytes_queued: 0,
        })
    }

    pub(super) fn size_limit(&self) -> SizeLimit<'a> {
        SizeLimit::new(self.args, &self.configs, self.producer.batch_bytes_max())
    }

    /// Sends all lines and waits for their acks. The lines before an invalid one are still sent.
    pub(super) fn run(
        mut self,
        source: FeedSource<'_>,
        factory: &RecordFactory<'_>,
        line_bytes_max: usize,
    ) -> Result<(), Failure> {
        let stop = match source {
            FeedSource::Lines(mut lines) => self.pump(&mut lines, factory).err(),
            FeedSource::Files(paths) => self.pump_files(paths, factory, line_bytes_max).err(),
        };
        let _ = self.producer.flush(); // the tally has seen every error
        if let Some(warning) = self.expiry.summary(&self.args.topic) {
            self.warn(&warning);
        }
        if factory.empty_keys() > 0 && self.destinations.by_key.is_some() {
            self.warn(&format!(
                "note: lines with an empty key, which all go to one partition: {}. With -Z they \
                 have no key",
                factory.empty_keys()
            ));
        }
        let mut tally = self.tally.lock();
        if let Some(Stop::Producer(error)) = &stop {
            tally.note_cause(error.kind());
        }
        Err(Failure(match (stop, tally.failure()) {
            (None, None) => return Ok(()),
            // Earlier lines are missing too, so the later failure says where to resume.
            (Some(Stop::Input { message, .. }), Some(failure)) => format!("{message}\n{failure}"),
            (_, Some(failure)) => failure,
            (Some(Stop::Input { message, next, when }), None) => format!(
                "{message}\n{} records before it are in the log. To go on{when}: {}",
                tally.summary().records_acked,
                tally.resume_command(next)
            ),
            (Some(Stop::Interrupted), None) if self.line < self.args.from_line => {
                "stopped before the first line".to_owned()
            }
            (Some(Stop::Interrupted), None) => format!(
                "stopped when all lines up to {} were in the log. To go on: {}",
                self.line,
                tally.resume_command(self.line + 1)
            ),
            (Some(Stop::Producer(error)), None) => tally.with_resume_hint(&failed(error).0),
        }))
    }

    fn pump(&mut self, lines: &mut LineReader, factory: &RecordFactory<'_>) -> Result<(), Stop> {
        let mut decoded = Vec::new();
        let mut poll_at = Instant::now();
        while !interrupt::is_requested() {
            let deadline = self.producer.linger_deadline().map_or(poll_at, |at| at.min(poll_at));
            match lines.next(Some(deadline)) {
                Ok(NextLine::Line(line)) => {
                    if self.args.input == InputFormat::Json {
                        self.queue_json(std::iter::once(line), line.len(), factory, &mut decoded)?;
                        self.queue_json(lines.buffered(), CHUNK_BYTES, factory, &mut decoded)?;
                    } else {
                        self.queue_text(std::iter::once(line), factory)?;
                        self.queue_text(lines.buffered(), factory)?;
                    }
                    self.bar.set_position(lines.bytes_skipped() + self.bytes_queued);
                }
                Ok(NextLine::Waiting) => {
                    self.producer.send_ready().map_err(Stop::Producer)?;
                    if self.topic.has_grown() {
                        self.grow().map_err(Stop::Producer)?;
                    }
                    poll_at = Instant::now() + POLL_INTERVAL;
                }
                Ok(NextLine::End) => return Ok(()),
                Err(error @ LineError::TooLong { number, .. }) => {
                    let advice = factory.limit().advice_for_unread(number);
                    return Err(Stop::skipping(number, format!("{error}. {advice}")));
                }
                Err(error @ LineError::CrAlone) => {
                    let when = " with one of these flags";
                    return Err(Stop::Input { message: error.to_string(), next: 1, when });
                }
                Err(error @ LineError::Read { number, .. }) => {
                    let message = error.to_string();
                    return Err(Stop::Input { message, next: number + 1, when: "" });
                }
            }
        }
        Err(Stop::Interrupted)
    }

    fn pump_files(
        &mut self,
        paths: &[PathBuf],
        factory: &RecordFactory<'_>,
        bytes_max: usize,
    ) -> Result<(), Stop> {
        let mut bytes = Vec::new();
        for path in paths.iter().skip(usize::try_from(self.line).unwrap_or(usize::MAX)) {
            bytes.clear();
            let read = File::open(path)
                .and_then(|file| file.take(bytes_max as u64 + 1).read_to_end(&mut bytes));
            let number = self.line + 1;
            match read {
                Ok(len) if len <= bytes_max => {
                    self.queue_text(std::iter::once(&*bytes), factory)?
                }
                Ok(_) => {
                    let message = format!(
                        "file {number}, {path:?}, is longer than {bytes_max} bytes, the maximum \
                         for a batch. {}",
                        factory.limit().advice_for_unread(number)
                    );
                    return Err(Stop::skipping(number, message));
                }
                Err(error) => {
                    let message = format!("file {number}, {path:?}: {error}");
                    return Err(Stop::Input {
                        message,
                        next: number,
                        when: " when it can be read",
                    });
                }
            }
            self.producer.send_ready().map_err(Stop::Producer)?;
            self.bar.set_position(self.bytes_queued);
        }
        Ok(())
    }

    fn queue_text<'l>(
        &mut self,
        lines: impl Iterator<Item = &'l [u8]>,
        factory: &'l RecordFactory<'_>,
    ) -> Result<(), Stop> {
        let lines = lines.map(|line| (line.len(), line));
        let bad = self.queue(lines, |line, to| factory.of_text(line, to))?;
        bad.map_or(Ok(()), |bad| Err(self.stop_at(bad, factory)))
    }

    /// Parses all `lines`, which have at most `bytes_max` bytes together, and then queues them.
    /// Their records can thus borrow from one list of headers.
    fn queue_json<'l>(
        &mut self,
        lines: impl Iterator<Item = &'l [u8]>,
        bytes_max: usize,
        factory: &'l RecordFactory<'_>,
        decoded: &'l mut Vec<u8>,
    ) -> Result<(), Stop> {
        let mut parser = JsonLineParser::new(decoded, bytes_max, factory.headers());
        let parsed: Vec<_> = lines.map(|line| (line.len(), parser.parse(line))).collect();
        let mut rest = parsed.as_slice();
        loop {
            let first = self.line + 1;
            let lines = rest.iter().map(|(len, line)| (*len, line));
            let bad = self.queue(lines, |line, to| match line {
                Ok(Some(line)) => factory.of_json(line, parser.headers(), to),
                Ok(None) => Err(BadLine::Blank),
                Err(error) => Err(BadLine::Invalid(format!("is not a JSON record: {error}"))),
            });
            let queued;
            (queued, rest) = rest.split_at((self.line + 1 - first) as usize);
            let now_ms = wall_ms();
            for (number, (_, line)) in (first..).zip(queued) {
                if let Ok(Some(line)) = line
                    && let Some(timestamp) = factory.timestamp_of(line)
                    && let Some(warning) = self.expiry.observe(number, timestamp, now_ms)
                {
                    self.warn(&warning);
                }
            }
            match bad? {
                None => return Ok(()),
                Some(BadLine::TooLarge(size))
                    if size.fits_with_zstd && self.args.compresses_on_demand() =>
                {
                    self.compress(factory.limit()).map_err(Stop::Producer)?;
                }
                Some(bad) => return Err(self.stop_at(bad, factory)),
            }
        }
    }

    /// Queues lines, which come with their lengths, up to the first one that is neither blank nor a
    /// record. Returns what is wrong with that one.
    fn queue<'l, L>(
        &mut self,
        mut lines: impl Iterator<Item = (usize, L)>,
        to_record: impl Fn(L, &Destinations) -> Result<Record<'l>, BadLine>,
    ) -> Result<Option<BadLine>, Stop> {
        let (mut outcome, delimiter_len) = (Ok(None), self.args.line_end().delimiter().len());
        let records = std::iter::from_fn(|| {
            loop {
                let (len, line) = lines.next()?;
                if interrupt::is_requested() {
                    outcome = Err(Stop::Interrupted);
                    return None;
                }
                let record = match to_record(line, &self.destinations) {
                    Ok(record) => Some(record),
                    Err(BadLine::Blank) => None,
                    Err(bad) => {
                        outcome = Ok(Some(bad));
                        return None;
                    }
                };
                self.line += 1;
                self.bytes_queued += (len + delimiter_len) as u64;
                if record.is_some() {
                    return record;
                }
                self.tally.lock().skip_blank(self.line);
            }
        });
        self.producer.queue_all(records).map_err(Stop::Producer)?;
        outcome
    }

    /// The stop at the line after the last queued one.
    #[cold]
    fn stop_at(&self, bad: BadLine, factory: &RecordFactory<'_>) -> Stop {
        let number = self.line + 1;
        let noun = if self.args.files.is_empty() { "line" } else { "file" };
        let reason = match bad {
            BadLine::Blank => unreachable!("`queue` skips blank lines"),
            BadLine::TooLarge(size) => factory.limit().explain(number, size),
            BadLine::Invalid(reason) => reason,
            BadLine::Unroutable { reason, when } => {
                let message = format!("{noun} {number} {reason}");
                return Stop::Input { message, next: number, when };
            }
        };
        Stop::skipping(number, format!("{noun} {number} {reason}"))
    }

    fn warn(&self, message: &str) {
        self.bar.suspend(|| eprint_line(message));
    }

    /// Switches to a producer that compresses with zstd, once all earlier lines are acked.
    fn compress(&mut self, limit: &SizeLimit<'_>) -> Result<(), ringlog_client::Error> {
        self.producer.flush()?;
        self.codec = Codec::Zstd;
        limit.set_codec(self.codec);
        self.producer = self.open_producer(&self.destinations)?;
        self.tally.lock().start_producer(self.line + 1, &self.destinations.partitions, None);
        self.warn(&format!(
            "line {} may fit into max.message.bytes only if compressed: using zstd from there on",
            self.line + 1
        ));
        Ok(())
    }

    /// Opens a producer that takes over from the current one.
    fn open_producer(&self, to: &Destinations) -> Result<Producer, ringlog_client::Error> {
        open_producer(self.args, self.codec, &self.client, to, None, &self.tally)
    }

    /// Switches to a producer that uses the added partitions. All earlier lines are acked first, so
    /// that a key's records in its new partition are stored after those in its old one.
    fn grow(&mut self) -> Result<(), ringlog_client::Error> {
        self.producer.flush()?;
        let Ok(destinations) = self.bar.suspend(|| self.topic.choose()) else {
            self.topic.forget_choice();
            return Ok(());
        };
        match self.open_producer(&destinations) {
            Ok(producer) => {
                self.tally.lock().start_producer(self.line + 1, &destinations.partitions, None);
                (self.producer, self.destinations) = (producer, destinations);
            }
            Err(error) if error.is_retriable() => {
                self.warn(&format!("added partitions are not used yet: {}", failed(error).0));
                self.tally.lock().clear_fatal();
                self.topic.forget_choice();
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

fn wall_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
}

/// Opens a producer and waits until it is connected.
fn open_producer(
    args: &ProduceArgs,
    codec: Codec,
    client: &Client,
    destinations: &Destinations,
    log_end: Option<i64>,
    tally: &SharedTally,
) -> Result<Producer, ringlog_client::Error> {
    let (partitions, is_keyed) = (destinations.partitions.clone(), destinations.by_key.is_some());
    let open_batches = if is_keyed { partitions.len() } else { 1 };
    let tally = tally.clone();
    let load = BulkLoad {
        failover: !is_keyed && partitions.len() > 1,
        partitions,
        retries: args.retries,
        log_end,
        listener: Arc::new(move |event| tally.lock().record(event)),
    };
    let mut producer = client
        .producer(&args.topic)
        .acks(args.acks)
        .compression(codec)
        .batch_bytes(args.batch_bytes.min(OPEN_BYTES_MAX / open_batches))
        .buffer_bytes(usize::MAX) // `queue_all` blocks on the in-flight limits instead
        .linger(args.linger)
        .in_flight(args.in_flight.into())
        .idempotence(!args.no_idempotence)
        .bulk_load(load)
        .open()?;
    producer.send_ready()?;
    Ok(producer)
}
