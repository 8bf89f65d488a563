//! Tracks which lines `ringlog produce` has stored, for its summary and its resume hints.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use indicatif::ProgressBar;
use ringlog_client::ErrorKind;
use ringlog_client::internals::{LoadEvent, LoadedBatch};

use super::numbering::LineNumbers;
use super::summary::{LastOffset, LoadSummary};
use crate::cli::connection::failed;
use crate::cli::output::{eprint_line, resume_hint};
use crate::errors::ErrorCode;
use crate::types::AckLevel;

/// Shared by the main loop, the producer's listener and the signal handler.
#[derive(Clone)]
pub(super) struct SharedTally(Arc<Mutex<Tally>>);

#[derive(Default)]
pub(super) struct Tally {
    from_line: u64,
    /// The input is standard input, which a resume command can't name.
    is_piped: bool,
    bar: Option<ProgressBar>,
    lines: LineNumbers,
    /// The number of blank lines that were skipped.
    blanks: u64,
    /// The number of records of earlier producers.
    base_records: u64,
    /// The first line without a response.
    first_pending: u64,
    records: u64,
    bytes: u64,
    /// The weakest ack level reached.
    level: Option<AckLevel>,
    last_offsets: BTreeMap<u32, Option<i64>>,
    /// The initial log end offset, while this command is the sole writer of a single partition.
    initial_end: Option<i64>,
    /// The earliest rejected batch.
    rejected: Option<Rejection>,
    rejected_batches: u64,
    /// The error for which the producer gave up.
    fatal: Option<String>,
    /// The topic was deleted during the load, with the records that were acked.
    is_topic_gone: bool,
    /// The complete message for a log end that does not match the batches sent.
    mismatch: Option<String>,
}

struct Rejection {
    batch: LoadedBatch,
    first_line: u64,
    last_line: u64,
    error: String,
    /// The server has lost earlier batches of this producer.
    follows_gap: bool,
}

impl SharedTally {
    pub(super) fn new(from_line: u64, is_piped: bool, bar: &ProgressBar) -> SharedTally {
        let tally = Tally { from_line, is_piped, bar: Some(bar.clone()), ..Tally::default() };
        SharedTally(Arc::new(Mutex::new(tally)))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Tally> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tally {
    /// Notes a new producer whose first record is `line`. All earlier lines are acked.
    pub(super) fn start_producer(&mut self, line: u64, partitions: &[u32], log_end: Option<i64>) {
        self.lines.start_at(line);
        (self.base_records, self.first_pending, self.initial_end) = (self.records, line, log_end);
        for partition in partitions {
            self.last_offsets.entry(*partition).or_default();
        }
    }

    pub(super) fn skip_blank(&mut self, line: u64) {
        self.lines.skip(line);
        self.blanks += 1;
    }

    pub(super) fn clear_fatal(&mut self) {
        self.fatal = None;
    }

    pub(super) fn record(&mut self, event: LoadEvent<'_>) {
        let message = |error: &ringlog_client::Error| failed(error.clone()).0;
        match event {
            LoadEvent::Acked { batch, at, first_pending } => {
                let last = self.last_offsets.entry(at.partition).or_default();
                let expected = last.map(|last| last + 1).or(self.initial_end);
                // If the server has forgotten a duplicate's offset, it is where it was expected.
                *last = at.offset.or(expected).map(|base| base + i64::from(batch.records) - 1);
                self.initial_end.take_if(|_| at.offset != expected);
                self.first_pending = self.lines.line_of(first_pending);
                self.lines.forget_before(first_pending);
                self.records += u64::from(batch.records);
                self.bytes += batch.payload_bytes;
                self.level = Some(self.level.map_or(at.level, |level| level.min(at.level)));
            }
            LoadEvent::Rejected { batch, error } => {
                self.rejected_batches += 1;
                if self.rejected.as_ref().is_none_or(|known| batch.first < known.batch.first) {
                    let [first_line, last_line] =
                        [batch.first, batch.last].map(|record| self.lines.line_of(record));
                    let follows_gap = self.rejected.is_none()
                        && error.server_code() == Some(ErrorCode::OutOfOrderSequenceNumber);
                    let error = message(error);
                    self.rejected =
                        Some(Rejection { batch, first_line, last_line, error, follows_gap });
                }
            }
            LoadEvent::FailedOver { batch, error } => self.warn(&format!(
                "partition {} takes no more records: {}\nIts lines go to other partitions, from \
                 line {} on. Any that its disk did store will be duplicates once it is back.",
                error.partition().unwrap_or_default(),
                message(error),
                self.lines.line_of(batch.first)
            )),
            LoadEvent::Reconnected { log_end: None } => {
                self.warn("connected again: what was unacked is sent again");
            }
            LoadEvent::Reconnected { log_end: Some(end) } => self.warn(&format!(
                "connected again: the log ends at {end}; resuming with line {}",
                self.first_pending
            )),
            LoadEvent::LogEndMismatch { expected, end } => {
                self.mismatch = Some(self.explain_mismatch(expected, end));
            }
            LoadEvent::GaveUp(error) => {
                self.note_cause(error.kind());
                self.fatal = Some(message(error));
            }
        }
    }

    fn warn(&self, message: &str) {
        self.bar.iter().for_each(|bar| bar.suspend(|| eprint_line(message)));
    }

    /// The first line that may not be in the log.
    fn first_uncertain(&self) -> u64 {
        let rejected = self.rejected.as_ref().map(|rejected| rejected.first_line);
        self.first_pending.min(rejected.unwrap_or(u64::MAX))
    }

    /// The message for a producer that has stopped; `None` if it has not.
    pub(super) fn failure(&self) -> Option<String> {
        let Some(rejection) = &self.rejected else {
            let fatal = self.fatal.as_ref().map(|error| self.with_resume_hint(error));
            return self.mismatch.clone().or(fatal);
        };
        let Rejection { batch, first_line: first, last_line: last, error, follows_gap } = rejection;
        let mut text = if batch.last - batch.first + 1 == u64::from(batch.records) {
            format!("lines {first} to {last} were refused: {error}")
        } else {
            let records = batch.records;
            format!(
                "{records} of the lines {first} to {last} were refused, those of one \
                 partition: {error}"
            )
        };
        if self.rejected_batches > 1 {
            text += &format!("; so were {} later batches", self.rejected_batches - 1);
        }
        if let Some(fatal) = &self.fatal {
            return Some(self.with_resume_hint(&format!("{text}; then {fatal}")));
        }
        text += if *follows_gap {
            "\nThe server has lost earlier lines that it had acked. After a failover, `ringlog \
             remote salvage` prints those on the former owner. The others are in the log"
        } else {
            "\nEvery line before them is in the log"
        };
        let later = self.records.saturating_sub(self.base_records + batch.first);
        if later > 0 {
            text +=
                &format!(", and so are {later} later ones, which the next run will store again");
        }
        Some(format!("{text}. To go on: {}", self.resume_command(first)))
    }

    fn explain_mismatch(&self, expected: i64, end: i64) -> String {
        let line = self.first_uncertain();
        if end < expected {
            return format!(
                "the partition ends at offset {end}, but all records before {expected} were acked. \
                 Either a crash lost records that were not durable yet, or this is a different \
                 log. The first missing line is {}{}",
                line.saturating_sub(expected.abs_diff(end) + self.blanks).max(1),
                if self.blanks > 0 { " or a later one" } else { "" }
            );
        }
        format!(
            "the partition ends at offset {end}, which does not match the batches sent from \
             {expected} on: it has another writer. Every line before {line} is in the log. Find \
             out which later ones are, and resume with --from-line"
        )
    }

    /// Notes the kind of error that ends the load.
    pub(super) fn note_cause(&mut self, kind: ErrorKind) {
        self.is_topic_gone |= matches!(kind, ErrorKind::NoSuchTopic | ErrorKind::TopicReplaced);
    }

    /// Appends the resume hint to the message of a failure that left batches unacked.
    pub(super) fn with_resume_hint(&self, message: &str) -> String {
        if self.is_topic_gone {
            return format!("{message}\nThe lines that were acked are gone with the deleted topic");
        }
        let line = self.first_uncertain();
        let text = format!(
            "{message}\nEvery line before {line} is in the log, and perhaps some later ones"
        );
        // After a rejected batch or a blank line, the log's end no longer tells the line.
        let is_in_step = self.rejected.is_none() && self.blanks == 0;
        let Some(initial_end) = self.initial_end.filter(|_| is_in_step) else {
            let command = self.resume_command(line);
            return format!("{text}, which the next run will store again. To go on: {command}");
        };
        let shift = i128::from(self.from_line) - i128::from(initial_end);
        format!(
            "{text}. To go on, if nobody else writes there: {}, where N is the log's end (`ringlog \
             offsets`) {} {}",
            self.resume_command("N"),
            if shift < 0 { '-' } else { '+' },
            shift.abs()
        )
    }

    /// The message for a command that is terminated while it is blocked.
    pub(super) fn final_message(&self) -> String {
        let line = self.first_uncertain();
        format!(
            "ended before all acks came. Every line before {line} is in the log, and perhaps some \
             later ones, which the next run will store again. To go on: {}",
            self.resume_command(line)
        )
    }

    /// This command, changed to start at another line.
    pub(super) fn resume_command(&self, line: impl Display) -> String {
        let command = resume_hint::command(&["--from-line"], &[("--from-line", line.to_string())]);
        let input = if self.is_piped { " with the same input" } else { "" };
        format!("`{command}`{input}")
    }

    pub(super) fn summary(&self) -> LoadSummary {
        let last = |(&partition, &offset)| LastOffset { partition, offset };
        LoadSummary {
            records_acked: self.records,
            bytes: self.bytes,
            level_met: self.level.map(AckLevel::name),
            last_offsets: self.last_offsets.iter().map(last).collect(),
            ..LoadSummary::default()
        }
    }
}
