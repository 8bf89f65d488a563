//! The main loop of `ringlog produce`: it puts lines into batches and sends them to partitions.
//!
//! It also decides how often to reconnect, and tells the user how to go on after a run that ended
//! early. [`super::lines`] reads the input, and [`super::lane`] keeps each batch until its ack.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use memchr::memmem;

use super::destinations::{Spread, Target};
use super::filling::Filling;
use super::lane::{Batch, Lanes, Refused, Returned};
use super::lines::{LineError, LineReader, NextLine};
use crate::cli::args::time::now_ms;
use crate::cli::output::{eprint_line, resume_hint};
use crate::cli::{Failure, interrupt};
use crate::client::{Backoff, Client, Error, Resume, partition_for_key};
use crate::format::builder::BatchBuilder;

/// Time between two looks for acks and signals while no input comes.
const IDLE: Duration = Duration::from_millis(100);

/// The most memory for batches that are being filled, in bytes. With keys there is one for each
/// partition, and they share this.
const FILLING_BYTES_MAX: usize = 32 << 20;

#[derive(Clone, Debug)]
pub struct Settings {
    pub separator: Option<Vec<u8>>,
    /// Largest size of a batch, in bytes. Only a single record may be larger.
    pub batch_bytes: usize,
    pub linger: Duration,
    /// Number of the first line to send, counted from 1.
    pub from_line: u64,
    /// Attempts to reconnect before giving up. An ack starts the count anew.
    pub retries: u32,
    /// The input is standard input, so a command to go on with can't name it.
    pub is_piped: bool,
}

/// The way of the lines to the topic.
pub struct Route {
    pub client: Client,
    pub target: Target,
    pub spread: Spread,
    pub lanes: Lanes,
}

/// The reason why no more lines are sent.
enum Stop {
    /// A line can't be read or sent. The lines before it can still be sent, and another run can go
    /// on with the line `next`. If it has to wait for something, `when` says for what.
    Input { what: String, next: u64, when: &'static str },
    /// The user wants the command to end. The lines that were read can still be sent.
    Asked,
    /// The server can't be reached, or refuses what is sent.
    Gone(Failure),
}

/// The number of the first line that may not be in the log. It is shared with the signal handler,
/// which has to report it if the command is stuck.
#[derive(Clone, Debug, Default)]
pub struct Reached(Arc<AtomicU64>);

pub struct Feed {
    settings: Settings,
    target: Target,
    spread: Spread,
    finder: Option<memmem::Finder<'static>>,
    lanes: Lanes,
    /// The lane that lines without a key go to, until their batch is sent.
    turn: usize,
    filling: Filling,
    /// The time of the next look for acks and signals, if no input comes before.
    looks: Instant,
    reached: Reached,
    /// The number of the last line taken from the input, from 1.
    line: u64,
    /// The client for single requests. The lanes have connections of their own.
    client: Client,
    bar: ProgressBar,
    /// Bytes of the input before the first line that is sent.
    bytes_skipped: u64,
    bytes_taken: u64,
    /// Attempts to reconnect since the number of acked records was `acked_then`.
    attempts: u32,
    acked_then: u64,
    /// Number of reconnects that the user has been told about.
    reconnects: u64,
}

impl Feed {
    /// # Panics
    /// If there are no lanes, or `from_line` is 0.
    pub fn new(settings: Settings, route: Route, bar: ProgressBar) -> Feed {
        let Route { client, target, spread, lanes } = route;
        assert!(lanes.count() > 0, "lines have to go somewhere");
        let separator = settings.separator.as_deref();
        // The first partition is chosen at random, so that many short runs use all of them equally.
        let turn = RandomState::new().hash_one(0u8) % lanes.count() as u64;
        let reached = Reached::default();
        reached.0.store(settings.from_line, Ordering::Relaxed);
        let mut feed = Feed {
            finder: separator.map(|separator| memmem::Finder::new(separator).into_owned()),
            line: settings.from_line - 1,
            filling: Filling::new(lanes.count(), settings.linger),
            looks: Instant::now(),
            settings,
            target,
            spread,
            lanes,
            turn: turn as usize,
            reached,
            client,
            bar,
            bytes_skipped: 0,
            bytes_taken: 0,
            attempts: 0,
            acked_then: 0,
            reconnects: 0,
        };
        feed.fit_to_lanes();
        feed
    }

    /// Applies what depends on the number of lanes.
    fn fit_to_lanes(&mut self) {
        let filled_at_once = match self.spread {
            Spread::Keys { .. } => self.lanes.count(),
            Spread::Batches => 1,
        };
        let share = (FILLING_BYTES_MAX / filled_at_once).max(1);
        self.settings.batch_bytes = self.settings.batch_bytes.min(share);
        if matches!(self.spread, Spread::Batches) {
            self.lanes.give_back();
        }
    }

    pub fn lanes(&self) -> &Lanes {
        &self.lanes
    }

    /// Returns a function that makes the message for a run that has to end while it is stuck.
    pub fn final_message(&self) -> impl Fn() -> String + Send + Sync + 'static {
        let (reached, is_piped) = (self.reached.clone(), self.settings.is_piped);
        move || {
            let line = reached.0.load(Ordering::Relaxed);
            format!(
                "ended before all acks came. Every line before {line} is in the log, and perhaps \
                 some later ones, which the next run will store again. To go on: {}",
                command_from(&line.to_string(), is_piped)
            )
        }
    }

    /// Sends all lines and waits for their acks. If a line is wrong, those before it are still
    /// sent.
    pub fn run(&mut self, mut lines: LineReader) -> Result<(), Failure> {
        let stop = match self.pump(&mut lines) {
            Ok(()) => return self.settle().map_err(|stop| self.explain(stop)),
            Err(stop) => stop,
        };
        if matches!(stop, Stop::Gone(_)) {
            return Err(self.explain(stop));
        }
        match self.settle() {
            Ok(()) => Err(self.explain(stop)),
            // Some of the lines before it are not in the log either, so the later failure says
            // where to go on.
            Err(worse) => {
                let then = self.explain(worse);
                match stop {
                    Stop::Input { what, .. } => Err(Failure(format!("{what}\n{}", then.0))),
                    _ => Err(then),
                }
            }
        }
    }

    fn explain(&self, stop: Stop) -> Failure {
        match stop {
            Stop::Input { what, next, when } => Failure(format!(
                "{what}\n{} records before it are in the log. To go on{when}: {}",
                self.lanes.acked().records,
                self.command_from(next)
            )),
            Stop::Asked if self.line < self.settings.from_line => {
                Failure("stopped before the first line".to_owned())
            }
            Stop::Asked => Failure(format!(
                "stopped when all lines up to {} were in the log. To go on: {}",
                self.line,
                self.command_from(self.line + 1)
            )),
            Stop::Gone(failure) => failure,
        }
    }

    fn command_from(&self, line: u64) -> String {
        command_from(&line.to_string(), self.settings.is_piped)
    }

    fn pump(&mut self, lines: &mut LineReader) -> Result<(), Stop> {
        loop {
            if interrupt::is_requested() {
                return Err(Stop::Asked);
            }
            self.bytes_skipped = lines.bytes_skipped();
            let leaves = self.filling.next_leaves();
            let deadline = leaves.map_or(self.looks, |leaves| leaves.min(self.looks));
            match lines.next(Some(deadline)) {
                Ok(NextLine::Line(line)) => self.take(line)?,
                Ok(NextLine::Waiting) => self.idle()?,
                Ok(NextLine::End) => return Ok(()),
                Err(error) => {
                    let next = match &error {
                        LineError::TooLong { number, .. } => number + 1,
                        LineError::Read { number, .. } => number + 1,
                    };
                    return Err(Stop::Input { what: error.to_string(), next, when: "" });
                }
            }
        }
    }

    /// Sends the batches that have waited long enough, and takes the acks that have come.
    fn idle(&mut self) -> Result<(), Stop> {
        let now = Instant::now();
        self.looks = now + IDLE;
        while self.filling.next_leaves().is_some_and(|at| at <= now) {
            let Some((_, lane)) = self.filling.oldest() else { break };
            self.ship(lane)?;
        }
        let polled = self.lanes.poll();
        self.check(polled)?;
        if self.target.has_grown(&mut self.client) { self.grow() } else { Ok(()) }
    }

    /// Begins to use added partitions. All earlier lines are acked first, so that a key's records
    /// in its new partition are stored after those in its old one.
    fn grow(&mut self) -> Result<(), Stop> {
        self.settle()?;
        let selected = self.bar.suspend(|| self.target.choose(&mut self.client));
        let Ok(selected) = selected else {
            self.target.forget_choice();
            return Ok(());
        };
        match self.lanes.extend(&mut self.client, &selected.partitions) {
            Ok(()) => {
                self.spread = selected.spread;
                self.filling = Filling::new(self.lanes.count(), self.settings.linger);
                self.reconnects = 0;
                self.fit_to_lanes();
            }
            Err(error) if error.may_pass() => {
                self.bar.suspend(|| {
                    eprint_line(&format!("added partitions are not used yet: {error}"))
                });
                self.target.forget_choice();
            }
            Err(error) => return Err(self.gone(&error)),
        }
        Ok(())
    }

    /// Adds a line to the batch of its partition.
    fn take(&mut self, line: &[u8]) -> Result<(), Stop> {
        let number = self.line + 1;
        self.bytes_taken += line.len() as u64 + 1;
        let (key, value) = self.split(line)?;
        let mut lane = self.lane_for(key)?;
        let more = BatchBuilder::record_len_max(key, Some(value), &[]);
        let batch_bytes = self.settings.batch_bytes;
        let open = self.filling.batch(lane);
        if open.is_some_and(|open| open.builder.plain_len() + more > batch_bytes) {
            self.ship(lane)?;
            lane = self.lane_for(key)?;
        }
        let batch = match self.filling.batch(lane) {
            Some(batch) => batch,
            None => {
                let mut batch = self.lanes.empty_batch();
                (batch.first_line, batch.timestamp) = (number, now_ms());
                self.filling.begin(lane, batch)
            }
        };
        batch.last_line = number;
        batch.bytes += (key.map_or(0, <[u8]>::len) + value.len()) as u64;
        batch.builder.append(key, Some(value), &[], batch.timestamp);
        self.line = number;
        Ok(())
    }

    fn split<'l>(&self, line: &'l [u8]) -> Result<(Option<&'l [u8]>, &'l [u8]), Stop> {
        let Some(finder) = &self.finder else { return Ok((None, line)) };
        match finder.find(line) {
            Some(at) => Ok((line.get(..at), line.get(at + finder.needle().len()..).unwrap_or(&[]))),
            None => Err(Stop::Input {
                what: format!(
                    "line {} has no key: the separator {:?} is not in it",
                    self.line + 1,
                    String::from_utf8_lossy(finder.needle())
                ),
                next: self.line + 2,
                when: "",
            }),
        }
    }

    /// The lane that a line with this key goes to.
    fn lane_for(&self, key: Option<&[u8]>) -> Result<usize, Stop> {
        let (Spread::Keys { partitions, offline }, Some(key)) = (&self.spread, key) else {
            return Ok(self.turn);
        };
        let partition = partition_for_key(key, *partitions);
        self.lanes.position(partition).ok_or_else(|| Stop::Input {
            what: format!(
                "line {} was not sent: its key belongs to partition {partition}, which is left \
                 out: {}",
                self.line + 1,
                offline.why(partition).unwrap_or("the server does not say why")
            ),
            next: self.line + 1,
            when: " when the partition is back",
        })
    }

    /// Sends the batch that is being filled for a lane.
    fn ship(&mut self, lane: usize) -> Result<(), Stop> {
        self.bar.set_position(self.bytes_skipped + self.bytes_taken);
        let Some(batch) = self.filling.take(lane) else { return Ok(()) };
        let sent = match self.spread {
            Spread::Keys { .. } => self.lanes.send(lane, batch),
            Spread::Batches => self.send_in_turn(batch),
        };
        self.check(sent)
    }

    /// Sends a batch to the partition whose turn it is, or to the next one that takes it.
    fn send_in_turn(&mut self, batch: Batch) -> Result<(), Error> {
        let lane = self.lanes.taking(self.turn).unwrap_or(self.turn);
        self.turn = (lane + 1) % self.lanes.count();
        self.lanes.send(lane, batch)
    }

    /// Takes a batch that one partition could not store, and sends it to another.
    fn send_elsewhere(&mut self, returned: Returned) -> Result<(), Error> {
        if self.lanes.taking(self.turn).is_none() {
            self.lanes.refuse(returned);
            return Ok(());
        }
        let Returned { batch, partition, error, is_first } = returned;
        if is_first {
            self.bar.suspend(|| {
                eprint_line(&format!(
                    "partition {partition} takes no more records: {error}\nOther partitions get \
                     its lines, from line {} on. If its disk has stored some of them anyway, they \
                     are there twice once it is back.",
                    batch.first_line
                ));
            });
        }
        self.send_in_turn(batch)
    }

    /// Sends the batches that are being filled, and waits for every ack.
    fn settle(&mut self) -> Result<(), Stop> {
        while let Some((_, lane)) = self.filling.oldest() {
            self.ship(lane)?;
        }
        while self.lanes.has_pending() {
            let finished = self.lanes.finish();
            self.check(finished)?;
        }
        Ok(())
    }

    /// Handles the result of a step. A lost connection is replaced if possible. A refused batch
    /// ends the run, after all later batches have their answers.
    fn check(&mut self, mut step: Result<(), Error>) -> Result<(), Stop> {
        loop {
            self.reached.0.store(self.first_uncertain_line(), Ordering::Relaxed);
            match step {
                Err(error) if error.is_disconnect() => self.recover(error)?,
                Err(error) => return Err(self.gone(&error)),
                Ok(()) => {}
            }
            if self.lanes.reconnects() > self.reconnects {
                self.reconnects = self.lanes.reconnects();
                self.lanes.forgive();
                self.bar.suspend(|| eprint_line("connected again: what was unacked is sent again"));
            }
            let Some(returned) = self.lanes.take_returned() else { break };
            step = self.send_elsewhere(returned);
        }
        if self.lanes.refused().is_none() { Ok(()) } else { Err(self.refused()) }
    }

    /// Makes the message that names the refused lines. Before that it sends the lines before them
    /// that were still waiting, and takes the answers to all later batches.
    fn refused(&mut self) -> Stop {
        let mut rest = self.lanes.finish();
        while let Some(returned) = self.lanes.take_returned() {
            self.lanes.refuse(returned); // the run ends, so it is not sent to another partition
        }
        while let Some(refused) = self.lanes.refused()
            && let Some((line, lane)) = self.filling.oldest()
            && line < refused.first_line
            && let Some(batch) = self.filling.take(lane)
            && rest.is_ok()
        {
            rest = self.lanes.send(lane, batch).and_then(|()| self.lanes.finish());
        }
        let Some(refused) = self.lanes.refused() else {
            return Stop::Gone(Failure("a batch was refused".to_owned()));
        };
        let Refused { first_line, last_line, records, error, batches } = refused;
        let mut text = match last_line - first_line + 1 == u64::from(*records) {
            true => format!("lines {first_line} to {last_line} were refused: {error}"),
            false => format!(
                "{records} of the lines {first_line} to {last_line} were refused, those of one \
                 partition: {error}"
            ),
        };
        if *batches > 1 {
            text.push_str(&format!("; so were {} later batches", batches - 1));
        }
        if let Err(error) = rest {
            text.push_str(&format!("; then {error}"));
        }
        // Each line is one record, and all lines before the first refused one are acked.
        let before = first_line - self.settings.from_line;
        match self.lanes.acked().records.saturating_sub(before) {
            0 => text.push_str("\nEvery line before them is in the log. "),
            behind => text.push_str(&format!(
                "\nEvery line before them is in the log, and so are {behind} later ones, which \
                 the next run will store again. "
            )),
        }
        text.push_str(&format!("To go on: {}", self.command_from(*first_line)));
        Stop::Gone(Failure(text))
    }

    /// Reconnects and goes on where the log ends, or says why that is not possible.
    fn recover(&mut self, mut error: Error) -> Result<(), Stop> {
        // An idempotent producer has already tried to reconnect by itself.
        if self.lanes.is_idempotent() || self.lanes.begin_if_alone().is_none() {
            return Err(self.gone(&error));
        }
        let acked = self.lanes.acked().records;
        if acked > self.acked_then {
            (self.attempts, self.acked_then) = (0, acked);
        }
        let backoff = Backoff { attempts_max: u32::MAX, ..Backoff::default() };
        while self.attempts < self.settings.retries {
            self.attempts += 1;
            thread::sleep(backoff.delay(self.attempts).unwrap_or(backoff.cap));
            match self.lanes.resume(&mut self.client) {
                Ok(Resume::From { end, .. }) => {
                    let line = self.lanes.first_pending_line().unwrap_or(self.line + 1);
                    self.bar.suspend(|| {
                        eprint_line(&format!(
                            "connected again: the log ends at {end}; going on with line {line}"
                        ));
                    });
                    return Ok(());
                }
                Ok(other) => return Err(self.cannot_resume(&other)),
                Err(again) if again.is_disconnect() => error = again,
                Err(fatal) => return Err(self.gone(&fatal)),
            }
        }
        Err(self.gone(&error))
    }

    fn cannot_resume(&self, found: &Resume) -> Stop {
        let line = self.first_uncertain_line();
        Stop::Gone(Failure(match found {
            Resume::AckedLost { expected, end } => format!(
                "the partition ends at offset {end}, but all records before {expected} were acked. \
                 Either a crash took records that were not durable yet, or this is a different \
                 log. The first line that is missing is {}",
                line.saturating_sub(expected.abs_diff(*end))
            ),
            Resume::NotAlone { expected, end } => format!(
                "the partition ends at offset {end}, which does not fit the batches that were sent \
                 from {expected} on: somebody else writes there, too. Every line before {line} is \
                 in the log. Find out which of the others are, and go on with --from-line"
            ),
            Resume::From { .. } => unreachable!("that is no failure"),
        }))
    }

    /// The number of the first line that may not be in the log. All lines before it are.
    fn first_uncertain_line(&self) -> u64 {
        let unsent = self.filling.oldest().map(|(line, _)| line);
        let unacked = self.lanes.first_pending_line();
        unsent.into_iter().chain(unacked).min().unwrap_or(self.line + 1)
    }

    fn gone(&self, error: &Error) -> Stop {
        let line = self.first_uncertain_line();
        let mut text = format!("{error}\nEvery line before {line} is in the log, ");
        if let Some(begin) = self.lanes.begin_if_alone() {
            text.push_str(&format!(
                "and perhaps some later ones. To go on, if nobody else writes there: {}, where N \
                 is the log's end (`ringlog offsets`) {}",
                command_from("N", self.settings.is_piped),
                plus(self.settings.from_line, begin)
            ));
        } else {
            text.push_str(&format!(
                "and perhaps some later ones, which the next run will store again. To go on: {}",
                self.command_from(line)
            ));
        }
        Stop::Gone(Failure(text))
    }
}

/// This command, changed to begin with another line of the input.
fn command_from(line: &str, is_piped: bool) -> String {
    let command = resume_hint::command(&["--from-line"], &[("--from-line", line.to_owned())]);
    let input = if is_piped { " with the same input" } else { "" };
    format!("`{command}`{input}")
}

/// Formats `from_line - begin` as a number to add: `+ 3` or `- 3`.
fn plus(from_line: u64, begin: i64) -> String {
    let difference = i128::from(from_line) - i128::from(begin);
    if difference < 0 { format!("- {}", -difference) } else { format!("+ {difference}") }
}
