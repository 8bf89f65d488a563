//! The main loop of `ringlog produce`: it turns lines into records for the client library's
//! producer, which batches, sends and retries them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use memchr::memmem::Finder;
use ringlog_client::Record;
use ringlog_client::blocking::{BulkLoad, Client, Producer};

use super::ProduceArgs;
use super::destinations::{Destinations, TopicWatch};
use super::lines::{LineError, LineReader, NextLine};
use super::tally::SharedTally;
use crate::cli::connection::failed;
use crate::cli::output::eprint_line;
use crate::cli::{Failure, interrupt};
use crate::client::partition_for_key;
use crate::format::batch::HEADER_LEN;
use crate::format::builder::BatchBuilder;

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

pub(super) struct Feed<'a> {
    args: &'a ProduceArgs,
    client: Client,
    producer: Producer,
    topic: TopicWatch,
    destinations: Destinations,
    separator: Option<Finder<'a>>,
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
        let admin = args.server.connect_raw()?;
        let has_keys = args.key_separator.is_some();
        let mut topic = TopicWatch::new(admin, &args.topic, args.partition, has_keys);
        let destinations = topic.choose()?;
        let log_end = topic.log_end(&destinations)?;
        let client = args.server.connect()?;
        let producer =
            open_producer(args, &client, &destinations, log_end, tally).map_err(failed)?;
        tally.lock().start_producer(args.from_line, &destinations.partitions, log_end);
        Ok(Feed {
            args,
            client,
            producer,
            topic,
            destinations,
            separator: args.key_separator.as_ref().map(|separator| Finder::new(&separator.0)),
            tally: tally.clone(),
            bar: bar.clone(),
            line: args.from_line - 1,
            bytes_queued: 0,
        })
    }

    /// The length of the longest line that fits into a batch.
    pub(super) fn line_bytes_max(&self) -> Result<usize, Failure> {
        let (limit, topic) = (self.producer.batch_bytes_max(), &self.args.topic);
        let overhead = HEADER_LEN + BatchBuilder::record_len_max(Some(&[]), Some(&[]), &[]);
        limit.checked_sub(overhead).filter(|max| *max > 0).ok_or_else(|| {
            Failure(format!("topic {topic}: max.message.bytes {limit} is too small for any record"))
        })
    }

    /// Sends all lines and waits for their acks. The lines before an invalid one are still sent.
    pub(super) fn run(mut self, mut lines: LineReader) -> Result<(), Failure> {
        let stop = self.pump(&mut lines).err();
        let _ = self.producer.flush(); // the tally has seen every error
        let tally = self.tally.lock();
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

    fn pump(&mut self, lines: &mut LineReader) -> Result<(), Stop> {
        let mut poll_at = Instant::now();
        while !interrupt::is_requested() {
            let deadline = self.producer.linger_deadline().map_or(poll_at, |at| at.min(poll_at));
            match lines.next(Some(deadline)) {
                Ok(NextLine::Line(line)) => {
                    self.queue(std::iter::once(line))?;
                    self.queue(lines.buffered())?;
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
                Err(error) => {
                    let (LineError::TooLong { number, .. } | LineError::Read { number, .. }) =
                        error;
                    let message = error.to_string();
                    return Err(Stop::Input { message, next: number + 1, when: "" });
                }
            }
        }
        Err(Stop::Interrupted)
    }

    fn queue<'l>(&mut self, lines: impl Iterator<Item = &'l [u8]>) -> Result<(), Stop> {
        let mut stop = None;
        let records = lines.map_while(|line| {
            match to_record(line, self.line + 1, self.separator.as_ref(), &self.destinations) {
                Ok(record) => {
                    self.line += 1;
                    self.bytes_queued += line.len() as u64 + 1;
                    Some(record)
                }
                Err(reason) => {
                    stop = Some(reason);
                    None
                }
            }
        });
        self.producer.queue_all(records).map_err(Stop::Producer)?;
        stop.map_or(Ok(()), Err)
    }

    /// Switches to a producer that uses the added partitions. All earlier lines are acked first, so
    /// that a key's records in its new partition are stored after those in its old one.
    fn grow(&mut self) -> Result<(), ringlog_client::Error> {
        self.producer.flush()?;
        let Ok(destinations) = self.bar.suspend(|| self.topic.choose()) else {
            self.topic.forget_choice();
            return Ok(());
        };
        match open_producer(self.args, &self.client, &destinations, None, &self.tally) {
            Ok(producer) => {
                self.tally.lock().start_producer(self.line + 1, &destinations.partitions, None);
                (self.producer, self.destinations) = (producer, destinations);
            }
            Err(error) if error.is_retriable() => {
                let message = format!("added partitions are not used yet: {}", failed(error).0);
                self.bar.suspend(|| eprint_line(&message));
                self.tally.lock().clear_fatal();
                self.topic.forget_choice();
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

/// Opens a producer and waits until it is connected.
fn open_producer(
    args: &ProduceArgs,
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
        .compression(args.compression)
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

/// Splits a line into key and value, and chooses its partition unless any will do.
#[inline(always)]
fn to_record<'l>(
    line: &'l [u8],
    number: u64,
    separator: Option<&Finder<'_>>,
    destinations: &Destinations,
) -> Result<Record<'l>, Stop> {
    if interrupt::is_requested() {
        return Err(Stop::Interrupted);
    }
    let Some(separator) = separator else {
        return Ok(match *destinations.partitions {
            [only] => Record::new(line).partition(only),
            _ => Record::new(line),
        });
    };
    let Some(at) = separator.find(line) else {
        let separator = String::from_utf8_lossy(separator.needle());
        let message = format!("line {number} has no key: the separator {separator:?} is not in it");
        return Err(Stop::Input { message, next: number + 1, when: "" });
    };
    let key = &line[..at];
    let record = Record::new(&line[at + separator.needle().len()..]).key(key);
    let Some((count, offline)) = &destinations.by_key else {
        return Ok(record.partition(destinations.partitions[0]));
    };
    let partition = partition_for_key(key, *count);
    let Some(why) = offline.why(partition) else { return Ok(record.partition(partition)) };
    let message = format!(
        "line {number} was not sent: its key belongs to partition {partition}, which is left out: \
         {why}"
    );
    Err(Stop::Input { message, next: number, when: " when the partition is back" })
}
