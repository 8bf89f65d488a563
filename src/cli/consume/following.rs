//! Prints new records as they come, for `ringlog consume --follow`, once [`super::reading`] has
//! printed the older ones.
//!
//! One consumer of the client library reads all partitions that are there. If the storage of one
//! fails, it is left out, and read from where it stopped once it is back. Partitions that are added
//! to the topic are read from their start.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use ringlog_client::blocking::{Client, Consumer};
use ringlog_client::{Error, ErrorKind, Position, Start};

use super::Ended;
use super::reading::Run;
use crate::cli::connection::{RESTART_TIMEOUT, ServerArgs, failed};
use crate::cli::output::eprint_line;
use crate::client::{self, METADATA_MAX_AGE};
use crate::errors::ErrorCode;

/// Longest wait for a record. Then the command looks for signals and for missing partitions.
const WAIT: Duration = Duration::from_millis(100);
/// Records after which the output is written out, even if more are there.
const WRITTEN_EACH: usize = 10_000;
/// Time between two questions whether a partition that was away is back.
const BACK_EVERY: Duration = Duration::from_secs(1);
/// If a partition comes back, but fails at the same offset within this time, the cause is not that
/// its disk was away. Reading then ends with the error.
const BACK_FOR: Duration = Duration::from_secs(30);

pub struct Follower<'a> {
    run: &'a mut Run,
    client: Client,
    /// The id of the topic that is meant: another one may take its name.
    topic_id: [u8; 16],
    /// When a partition last came back after it was away, and the offset it went on at.
    back: BTreeMap<u32, (Instant, i64)>,
    /// When the server last said whether missing partitions are back.
    asked: Instant,
    /// The time of the last search for added partitions.
    counted: Instant,
}

impl<'a> Follower<'a> {
    /// Connects to the server. Each partition will be read from where `run` has stopped.
    pub fn connect(
        server: &ServerArgs,
        run: &'a mut Run,
        topic_id: [u8; 16],
    ) -> Result<Follower<'a>, Ended> {
        let builder = server.builder().reconnect(RESTART_TIMEOUT);
        let client = builder.wait_for_server(RESTART_TIMEOUT).connect(&server.address)?;
        let now = Instant::now();
        Ok(Follower { run, client, topic_id, back: BTreeMap::new(), asked: now, counted: now })
    }

    /// Prints new records until the run ends.
    pub fn follow(&mut self) -> Result<(), Ended> {
        let mut consumer = self.open()?;
        while !self.run.ends() {
            let printed = self.print(consumer.as_mut());
            if let Some(consumer) = &mut consumer {
                let place = |at: Position| (at.partition, (at.offset, at.epoch));
                self.run.write_out(consumer.positions().into_iter().map(place));
                for (partition, offsets) in consumer.skipped() {
                    self.run.tell_skipped(partition, &offsets);
                }
            }
            let has_changed = match printed {
                Ok(()) => self.find_back()? | self.find_added()?,
                Err(error) => self.leave_out(error).map(|()| true)?,
            };
            if has_changed {
                consumer = self.open()?;
            }
        }
        Ok(())
    }

    /// Opens a consumer of all partitions that are there; `None` if there are none. If the server
    /// is gone, it gets time to restart.
    fn open(&self) -> Result<Option<Consumer>, Ended> {
        let began = Instant::now();
        loop {
            let opened = self.try_open();
            let may_pass = opened.as_ref().is_err_and(|ended| ended.may_pass);
            if !may_pass || began.elapsed() >= RESTART_TIMEOUT || self.run.ends() {
                return opened;
            }
            thread::sleep(WAIT);
        }
    }

    fn try_open(&self) -> Result<Option<Consumer>, Ended> {
        let topic = &self.run.topic;
        if self.client.describe_topic(topic)?.id != self.topic_id {
            return Err(client::Error::TopicReplaced { topic: topic.clone() }.into());
        }
        let mut places = self.run.progress.places();
        places.retain(|partition, _| self.run.offline.why(*partition).is_none());
        if places.is_empty() {
            return Ok(None);
        }
        let partitions: Vec<u32> = places.keys().copied().collect();
        let position = |(partition, (offset, epoch))| Position { partition, offset, epoch };
        let start = Start::Positions(places.into_iter().map(position).collect());
        let builder = self.client.consumer(topic).partitions(&partitions).from(start);
        let mut builder = builder.isolation(self.run.isolation);
        if self.run.skip_damage {
            builder = builder.skip_damage();
        }
        Ok(Some(builder.open()?))
    }

    /// Prints the records that are there, or waits a moment for some.
    fn print(&mut self, consumer: Option<&mut Consumer>) -> Result<(), Error> {
        let Some(consumer) = consumer else {
            thread::sleep(WAIT);
            return Ok(());
        };
        let mut wait = WAIT;
        for _ in 0..WRITTEN_EACH {
            if self.run.ends() {
                break;
            }
            let Some(record) = consumer.recv_within(wait)? else { break };
            self.run.printer.received(&record);
            wait = Duration::ZERO;
        }
        Ok(())
    }

    /// Leaves out the partition whose storage has failed. Any other error ends the run.
    fn leave_out(&mut self, error: Error) -> Result<(), Ended> {
        let is_storage_error = is_storage_error(&error);
        match error
            .partition()
            .filter(|partition| is_storage_error && !self.fails_again(*partition))
        {
            Some(partition) => {
                self.run.offline.add(partition, &failed(error).0);
                self.asked = Instant::now(); // it failed only now, so give it time
                Ok(())
            }
            None => Err(error.into()),
        }
    }

    /// True if a partition came back only a moment ago, and fails at the same offset again.
    fn fails_again(&self, partition: u32) -> bool {
        let place = self.run.progress.places().get(&partition).map(|(offset, _)| *offset);
        let back = self.back.get(&partition);
        back.is_some_and(|(at, from)| at.elapsed() < BACK_FOR && Some(*from) == place)
    }

    /// Asks for the missing partitions, if it is time to. Returns true if some are back.
    fn find_back(&mut self) -> Result<bool, Ended> {
        if self.run.offline.is_empty() || self.asked.elapsed() < BACK_EVERY {
            return Ok(false);
        }
        let mut any = false;
        let offline: Vec<u32> = self.run.offline.partitions().collect();
        for partition in offline {
            match self.place(partition) {
                Ok(place) => {
                    self.take_back(partition, place);
                    any = true;
                }
                Err(error) if is_storage_error(&error) => {}
                // The server may be restarting.
                Err(error) if error.may_pass() && self.asked.elapsed() < RESTART_TIMEOUT => {
                    return Ok(any);
                }
                Err(error) => return Err(error.into()),
            }
        }
        self.asked = Instant::now();
        Ok(any)
    }

    /// Asks for added partitions, if it is time to. Returns true if there are some.
    fn find_added(&mut self) -> Result<bool, Ended> {
        if self.counted.elapsed() < METADATA_MAX_AGE {
            return Ok(false);
        }
        let first = self.run.next_partition;
        while let Some(partition) = self.run.next_partition {
            match self.client.offset_at(&self.run.topic, partition, &Start::Earliest) {
                Ok(start) => {
                    self.run.progress.begins(partition, (start, -1));
                    eprint_line(&format!("{}: partition {partition} was added", self.run.topic));
                }
                Err(error) if is_storage_error(&error) => {
                    self.run.offline.add(partition, &failed(error).0)
                }
                // If the topic or the server is gone, the consumer reports that.
                Err(error) if error.kind() == ErrorKind::NoSuchTopic || error.may_pass() => break,
                Err(error) => return Err(error.into()),
            }
            self.run.next_partition = partition.checked_add(1);
        }
        self.counted = Instant::now();
        Ok(self.run.next_partition != first)
    }

    /// The offset at which to go on with a missing partition, and the leader epoch of the record
    /// before it. It is an error if the partition is still away.
    fn place(&self, partition: u32) -> Result<(i64, i32), Error> {
        let find = |start| self.client.offset_at(&self.run.topic, partition, &start);
        find(Start::Earliest)?; // the answer tells whether the partition is back
        match self.run.progress.places().remove(&partition) {
            Some(place) => Ok(place),
            None => Ok((find(start(self.run.begin.of(partition)))?, -1)),
        }
    }

    fn take_back(&mut self, partition: u32, place: (i64, i32)) {
        self.run.progress.begins(partition, place);
        self.run.offline.remove(partition);
        self.back.insert(partition, (Instant::now(), place.0));
        let topic = &self.run.topic;
        eprint_line(&format!("{topic}: partition {partition} is back, read from {} on", place.0));
    }
}

fn is_storage_error(error: &Error) -> bool {
    error.server_code() == Some(ErrorCode::KafkaStorageError)
}

fn start(start: client::Start) -> Start {
    match start {
        client::Start::Offset(offset) => Start::Offset(offset),
        client::Start::Earliest => Start::Earliest,
        client::Start::Latest => Start::Latest,
        client::Start::Time(ms) => {
            Start::Time(UNIX_EPOCH + Duration::from_millis(ms.unsigned_abs()))
        }
    }
}
