//! Reads a topic's partitions for `ringlog consume`, one after the other, up to their present ends.
//! [`super::consume`] has the flags, and [`super::following`] waits for new records.
//!
//! Large logs are read here, so records are printed from where the answers lie. The client's
//! [`Consumer`] shows them there, without a copy of each.

use std::ops::Range;
use std::time::Duration;

use ringlog_client::ConsumerRecord;
use serde::Serialize;

use super::member::GroupMember;
use super::{Begin, Progress};
use crate::cli::connection::partitions::{OfflinePartitions, is_storage_error};
use crate::cli::interrupt;
use crate::cli::output::{StdoutWriter, eprint_line, json};
use crate::client::{Client, Consumer, ConsumerOptions, Error, OutOfRange, Polled, Start};
use crate::format::record::Record;
use crate::protocol::fetch::Isolation;
use crate::protocol::offsets::special;

/// Bytes a fetch asks for.
const FETCH_BYTES: u32 = 4 << 20;

/// The work of one command: what to read, and what became of it so far.
pub struct Run {
    pub topic: String,
    pub begin: Begin,
    pub skip_damage: bool,
    pub isolation: Isolation,
    pub printer: Printer,
    pub offline: OfflinePartitions,
    pub progress: Progress,
    /// Present with `--group`.
    pub member: Option<GroupMember>,
    /// The number that the next added partition will have; `None` if such partitions are not read.
    pub next_partition: Option<u32>,
}

impl Run {
    /// True if enough records are printed, the user interrupts, or nobody reads the output any
    /// more.
    pub fn is_over(&self) -> bool {
        self.printer.is_done() || interrupt::is_requested()
    }

    /// True if reading has to stop: for good, or because the group shares its partitions anew.
    pub fn ends(&self) -> bool {
        self.is_over() || self.member.as_ref().is_some_and(GroupMember::must_rejoin)
    }

    /// Writes out what was printed. Only then do these places count as reached: the next offset of
    /// each partition, and the leader epoch of the record before it.
    pub fn write_out(&mut self, places: impl IntoIterator<Item = (u32, (i64, i32))>) {
        self.printer.out.flush();
        if !self.printer.out.is_closed() {
            self.progress.printed(places, self.printer.left);
        }
    }

    /// Names damaged records that were skipped.
    pub fn tell_skipped(&self, partition: u32, offsets: &Range<i64>) {
        let (topic, first, last) = (&self.topic, offsets.start, offsets.end - 1);
        eprint_line(&format!(
            "{topic}-{partition}: offsets {first} to {last} are damaged: skipped"
        ));
    }
}

pub struct Reader<'a> {
    pub run: &'a mut Run,
    pub client: Client,
    /// Leader epoch of the record before the first one to be read, if the user gave it.
    pub epoch: Option<i32>,
    /// The command goes on with new records, so those that came meanwhile are printed, too.
    pub follows: bool,
}

impl Reader<'_> {
    /// Reads each partition up to its present end.
    pub fn up_to_ends(&mut self, partitions: &[u32]) -> Result<(), Error> {
        // A group has brought its offsets.
        let mut places = self.run.progress.places();
        if self.run.begin.is_by_time() {
            // Finds the first offset of every partition before anything is printed. If the command
            // is interrupted, it can then name the offsets for another run.
            for &partition in partitions {
                match self.open(partition, places.get(&partition).copied()) {
                    Err(error) if is_storage_error(&error) => {} // reading it fails below, and says so
                    Err(error) => return Err(error),
                    Ok(consumer) => {
                        places.insert(partition, (consumer.position(), consumer.epoch()));
                        consumer.end(&mut self.client);
                    }
                }
            }
        }
        for &partition in partitions {
            if self.run.ends() {
                return Ok(());
            }
            match self.up_to_end(partition, places.get(&partition).copied()) {
                Err(error) if is_storage_error(&error) => self.run.offline.add(partition, &error),
                done => done?,
            }
        }
        Ok(())
    }

    fn up_to_end(&mut self, partition: u32, place: Option<(i64, i32)>) -> Result<(), Error> {
        // The end is asked for last. With `latest`, records that come in between would otherwise
        // make the beginning seem to be behind the end.
        let mut consumer = self.open(partition, place)?;
        let end = self.end_of(partition)?;
        let offset = consumer.position();
        if offset > end && self.epoch.is_none() {
            let what = format!("this is after the end of the log, which is {end}");
            let topic = self.run.topic.clone();
            return Err(Error::Records { topic, partition, offset, what });
        }
        // With an epoch at least one fetch is sent, even if there is nothing to read: the answer
        // tells if records before this offset were cut. A group commits only what was fetched.
        let asks = self.epoch.is_some() || self.run.member.is_some();
        let stop = if self.follows { i64::MAX } else { end };
        self.read(partition, &mut consumer, (end, stop), asks)?;
        consumer.end(&mut self.client);
        Ok(())
    }

    /// The end of what can be read now: an open transaction may lie before the log's end.
    fn end_of(&mut self, partition: u32) -> Result<i64, Error> {
        let (topic, isolation) = (&self.run.topic, self.run.isolation);
        let end = self.client.find_offset(topic, partition, special::LATEST, isolation)?;
        Ok(end.offset)
    }

    /// Opens a consumer at `place`, or if that is `None`, where the user wants to begin.
    fn open(&mut self, partition: u32, place: Option<(i64, i32)>) -> Result<Consumer, Error> {
        let options = ConsumerOptions {
            max_bytes: FETCH_BYTES,
            max_wait: Duration::ZERO, // the records before the end are there already
            out_of_range: OutOfRange::Fail,
            skip_damage: self.run.skip_damage,
            isolation: self.run.isolation,
            ..ConsumerOptions::default()
        };
        let start = match place {
            Some((position, _)) => Start::Offset(position),
            None => self.run.begin.of(partition),
        };
        let mut consumer =
            Consumer::new(&mut self.client, &self.run.topic, partition, start, options)?;
        if let Some(epoch) = place.map(|(_, epoch)| epoch).or(self.epoch) {
            consumer.seek_in_epoch(consumer.position(), epoch);
        }
        self.run.progress.begins(partition, (consumer.position(), consumer.epoch()));
        Ok(consumer)
    }

    /// Reads up to `end` and prints the records before `stop`. If `asks` is true, it sends at least
    /// one fetch.
    fn read(
        &mut self,
        partition: u32,
        consumer: &mut Consumer,
        (end, stop): (i64, i64),
        mut asks: bool,
    ) -> Result<(), Error> {
        while (asks || consumer.position() < end) && !self.run.ends() {
            asks = false;
            self.poll(partition, consumer, stop)?;
        }
        Ok(())
    }

    /// Prints the records of one fetch.
    fn poll(&mut self, partition: u32, consumer: &mut Consumer, stop: i64) -> Result<(), Error> {
        let printer = &mut self.run.printer;
        let (mut printed, mut is_cut_short) = ((consumer.position(), consumer.epoch()), false);
        let polled = consumer.poll_with_epochs(&mut self.client, |record, epoch| {
            if record.offset < stop && !printer.is_done() {
                printer.fetched(partition, record);
                printed = (record.offset + 1, epoch);
            } else {
                is_cut_short = true;
            }
        });
        // The consumer is behind the fetch's last record, which may not have been printed.
        let place = if is_cut_short { printed } else { (consumer.position(), consumer.epoch()) };
        self.run.write_out([(partition, place)]);
        if let Polled { skipped: Some((first, next)), .. } = polled? {
            self.run.tell_skipped(partition, &(first..next));
        }
        Ok(())
    }
}

pub struct Printer {
    pub out: StdoutWriter,
    pub json: bool,
    /// Records that may still be printed.
    pub left: u64,
}

impl Printer {
    fn is_done(&self) -> bool {
        self.left == 0 || self.out.is_closed()
    }

    /// Prints a record from where its answer lies.
    fn fetched(&mut self, partition: u32, record: &Record<'_>) {
        self.print(record.value, || json::seen(partition, record));
    }

    /// Prints a record that a consumer has returned.
    pub fn received(&mut self, record: &ConsumerRecord) {
        self.print(record.value.as_deref(), || json::received(record));
    }

    fn print<J: Serialize>(&mut self, value: Option<&[u8]>, json: impl FnOnce() -> J) {
        if self.is_done() {
            return;
        }
        self.left -= 1;
        if self.json {
            self.out.json(&json());
        } else {
            self.out.bytes(value.unwrap_or_default());
        }
        self.out.bytes(b"\n");
    }
}
