//! The main loop of `ringlog consume`. It first scans the partitions up to their current ends, one
//! after the other; with `--follow` it then long-polls all of them together.
//!
//! Both phases use the client library's consumer and print records straight from its receive
//! buffer. The consumer is reopened when a partition goes offline, comes back or is added.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use ringlog_client::blocking::{Client, Consumer};
use ringlog_client::internals::{Cause, METADATA_MAX_AGE};
use ringlog_client::{Error, ErrorKind, Isolation, Position, Start};

use super::ConsumeArgs;
use super::bounds::{PartitionBounds, ReadBound};
use super::delivery::Delivery;
use super::progress::ReadProgress;
use crate::cli::connection::failed;
use crate::cli::connection::partitions::OfflinePartitions;
use crate::cli::interrupt;
use crate::cli::output::{StdoutWriter, eprint_line};
use crate::errors::ErrorCode;

/// Polling interval for signals and rebalances.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Polling interval for offline partitions.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// A partition that fails at the same offset this soon after coming back has a permanent error.
const FLAP_WINDOW: Duration = Duration::from_secs(30);

pub(super) struct ReadError {
    pub(super) message: String,
    /// The server is unreachable, so a later run can resume.
    pub(super) is_retriable: bool,
    /// The partition whose storage has failed, if that is the cause.
    offline: Option<u32>,
}

impl From<Error> for ReadError {
    fn from(error: Error) -> ReadError {
        let offline = error.partition().filter(|_| is_storage_error(&error));
        ReadError { is_retriable: error.is_retriable(), offline, message: failed(error).0 }
    }
}

fn fatal(error: Cause) -> ReadError {
    ReadError { message: error.to_string(), is_retriable: false, offline: None }
}

fn is_storage_error(error: &Error) -> bool {
    error.server_code() == Some(ErrorCode::KafkaStorageError)
}

pub(super) struct TopicReader<'a> {
    pub(super) args: &'a ConsumeArgs,
    pub(super) client: Client,
    /// Detects a topic that was recreated under the same name.
    pub(super) topic_id: [u8; 16],
    pub(super) start: PartitionBounds,
    pub(super) until: PartitionBounds,
    pub(super) out: StdoutWriter,
    /// Number of records that may still be printed.
    pub(super) left: u64,
    pub(super) offline: OfflinePartitions,
    pub(super) progress: ReadProgress,
    /// Set with `--group`.
    pub(super) delivery: Option<Arc<Delivery>>,
    /// The number that the next added partition will have; `None` if those are not read.
    pub(super) next_partition: Option<u32>,
    /// The time and offset at which each partition last came back online.
    pub(super) returns: BTreeMap<u32, (Instant, i64)>,
}

impl TopicReader<'_> {
    /// True after `--count` records, a signal, or a failure of standard output.
    pub(super) fn is_done(&self) -> bool {
        let is_broken = self.delivery.as_deref().is_some_and(Delivery::is_broken);
        self.left == 0 || self.out.is_closed() || is_broken || interrupt::is_requested()
    }

    fn must_stop(&self) -> bool {
        self.is_done() || self.delivery.as_deref().is_some_and(Delivery::must_rejoin)
    }

    pub(super) fn read(&mut self, partitions: &[u32]) -> Result<(), ReadError> {
        while !self.must_stop()
            && let Err(error) = self.scan(partitions)
        {
            self.take_offline(error)?;
        }
        if self.args.follow {
            self.start.pin_latest();
        }
        while self.args.follow && !self.must_stop() {
            self.follow().or_else(|error| self.take_offline(error))?;
        }
        Ok(())
    }

    fn scan(&mut self, partitions: &[u32]) -> Result<(), ReadError> {
        // These are looked up before the scan's ends, so that no new record counts as held back.
        let wanted = self.uncommitted_ends(partitions);
        let Some(mut consumer) = self.open_with_retries(partitions, true)? else { return Ok(()) };
        while !self.must_stop() && self.print(&mut consumer)? {}
        if !self.must_stop() {
            self.note_open_transactions(&wanted);
        }
        Ok(())
    }

    /// The offsets at which a `read_committed` scan would end if no transaction were open. Errors
    /// are left to the scan.
    fn uncommitted_ends(&self, partitions: &[u32]) -> BTreeMap<u32, i64> {
        if self.args.isolation != Isolation::ReadCommitted || self.args.follow {
            return BTreeMap::new();
        }
        let end = |partition| {
            let (until, end) = (self.until.of(partition), self.high_watermark(partition).ok()?);
            let until =
                if until.is_latest() { end } else { self.offset_of(partition, until).ok()? };
            Some((partition, until.min(end)))
        };
        partitions.iter().copied().filter_map(end).collect()
    }

    /// Says where a finished scan has stopped before the `wanted` end.
    fn note_open_transactions(&self, wanted: &BTreeMap<u32, i64>) {
        let topic = &self.args.topic;
        for (partition, (offset, _)) in self.progress.positions() {
            if let Some(end) = wanted.get(&partition).filter(|end| offset < **end) {
                eprint_line(&format!(
                    "note: {topic}-{partition}: an open transaction holds back offsets {offset} to \
                     {}; --follow waits for it",
                    end - 1
                ));
            }
        }
    }

    fn high_watermark(&self, partition: u32) -> Result<i64, Error> {
        self.client.offset_at(&self.args.topic, partition, &Start::Latest)
    }

    /// Prints new records until the set of online partitions grows.
    fn follow(&mut self) -> Result<(), ReadError> {
        let partitions: Vec<u32> = self.progress.positions().into_keys().collect();
        let mut consumer = self.open_with_retries(&partitions, false)?;
        let (mut probed_at, mut counted_at) = (Instant::now(), Instant::now());
        while !self.must_stop() {
            match &mut consumer {
                Some(consumer) => drop(self.print(consumer)?),
                None => thread::sleep(POLL_INTERVAL),
            }
            if self.find_returned(&mut probed_at)? | self.find_added(&mut counted_at)? {
                break;
            }
        }
        Ok(())
    }

    fn patience(&self) -> std::time::Duration {
        self.args.server.patience(self.client.info().features)
    }

    /// Like [`Self::open`], but with `--follow` it waits for a server that is restarting.
    fn open_with_retries(
        &self,
        partitions: &[u32],
        is_scan: bool,
    ) -> Result<Option<Consumer>, ReadError> {
        let began = Instant::now();
        let may_wait =
            || self.args.follow && began.elapsed() < self.patience() && !self.must_stop();
        loop {
            match self.open(partitions.to_vec(), is_scan) {
                Err(error) if error.is_retriable && may_wait() => thread::sleep(POLL_INTERVAL),
                opened => return opened,
            }
        }
    }

    /// Opens a consumer of those `partitions` that are online; `None` if there are none.
    fn open(&self, mut partitions: Vec<u32>, is_scan: bool) -> Result<Option<Consumer>, ReadError> {
        let ConsumeArgs { topic, isolation, skip_damage, epoch, .. } = self.args;
        if self.client.describe_topic(topic)?.id != self.topic_id {
            return Err(fatal(Cause::TopicReplaced { topic: topic.clone() }));
        }
        partitions.retain(|partition| self.offline.why(*partition).is_none());
        if partitions.is_empty() {
            return Ok(None);
        }
        let mut known = self.progress.positions();
        let mut builder = self.client.consumer(topic).partitions(&partitions).isolation(*isolation);
        for &partition in &partitions {
            let (bound, until) = (self.start.of(partition), self.until.of(partition));
            let mut start = bound.anchor.clone();
            if !known.contains_key(&partition)
                && (epoch.is_some() || bound.back > 0 || matches!(start, Start::Offset(_)))
            {
                known.insert(partition, (self.offset_of(partition, bound)?, epoch.unwrap_or(-1)));
            }
            if !until.is_latest() {
                builder = builder.partition_until(partition, self.offset_of(partition, until)?);
            }
            if let Some(&(offset, epoch)) = known.get(&partition) {
                start = Start::Positions(vec![Position { partition, offset, epoch }]);
            }
            builder = builder.partition_from(partition, start);
        }
        builder = if *skip_damage { builder.skip_damage() } else { builder };
        let consumer = if is_scan { builder.scan() } else { builder }.open()?;
        // A scan clamps its positions to the log's end.
        for Position { partition, offset: end, .. } in consumer.positions() {
            let (offset, last_epoch) = known.get(&partition).copied().unwrap_or((end, -1));
            // With --epoch, the first fetch gives the better error: where the log was truncated.
            if offset > end && epoch.is_none() {
                // Under `read_committed`, `end` is the last stable offset, and the log continues.
                let end = self.high_watermark(partition)?;
                if offset > end {
                    let what = format!("this is after the end of the log, which is {end}");
                    let topic = topic.clone();
                    return Err(fatal(Cause::Records { topic, partition, offset, what }));
                }
            }
            self.progress.start_at(partition, (offset, last_epoch));
            // The partition's next reader would count back from a later end or time, and skip
            // records.
            let start = self.start.of(partition);
            if let Some(delivery) = &self.delivery
                && (start.back > 0 || matches!(start.anchor, Start::Time(_)))
            {
                delivery.reached(&self.out, &[Position { partition, offset, epoch: last_epoch }]);
            }
        }
        Ok(Some(consumer))
    }

    fn offset_of(&self, partition: u32, bound: &ReadBound) -> Result<i64, Error> {
        let ConsumeArgs { topic, isolation, .. } = self.args;
        let find = |start| self.client.offset_at(topic, partition, start);
        if bound.back == 0 {
            return find(&bound.anchor);
        }
        let mut anchor = find(&bound.anchor)?;
        if *isolation == Isolation::ReadCommitted {
            // The log ends at the last stable offset, which only a consumer looks up.
            let stable = self.client.consumer(topic).partitions(&[partition]).isolation(*isolation);
            let ends = stable.from(Start::Latest).open()?.positions();
            anchor = ends.iter().fold(anchor, |anchor, end| anchor.min(end.offset));
        }
        Ok(anchor.saturating_sub_unsigned(bound.back).max(find(&Start::Earliest)?))
    }

    /// Prints the records of one fetch. Returns false at the end of a scan.
    fn print(&mut self, consumer: &mut Consumer) -> Result<bool, Error> {
        let ConsumeArgs { topic, json: is_json, format, key_separator, .. } = self.args;
        let template = format.as_ref().or(key_separator.as_ref());
        let (out, left, delivery) = (&mut self.out, &mut self.left, self.delivery.as_deref());
        let moved = consumer.visit_within(POLL_INTERVAL, |partition, record, epoch| {
            if *left == 0 || out.is_closed() {
                return false;
            }
            *left -= 1;
            match template {
                Some(template) => template.print(out, topic, partition, record),
                None if *is_json => {
                    out.json_record(partition, record);
                    out.bytes(b"\n");
                }
                None => out.line(record.value.unwrap_or_default()),
            }
            if let Some(delivery) = delivery {
                let next = Position { partition, offset: record.offset + 1, epoch };
                delivery.record_printed(out, next, *left == 0);
            }
            true
        });
        self.out.flush();
        for (partition, offsets) in consumer.skipped() {
            let (first, last) = (offsets.start, offsets.end - 1);
            eprint_line(&format!(
                "{topic}-{partition}: offsets {first} to {last} are damaged: skipped"
            ));
        }
        let moved = moved?;
        let has_more = moved.is_some();
        // Only records that reached standard output count as printed.
        if !self.out.is_closed() {
            let mut positions = moved.unwrap_or_else(|| consumer.positions());
            self.progress.printed(&mut positions, self.left);
            if let Some(delivery) = &self.delivery {
                delivery.reached(&self.out, &positions);
            }
        }
        Ok(has_more)
    }

    /// Takes a partition offline after a storage error. Returns any other error.
    fn take_offline(&mut self, error: ReadError) -> Result<(), ReadError> {
        let is_flapping = |partition: &u32| {
            let offset = self.progress.positions().get(partition).map(|(offset, _)| *offset);
            let returned = self.returns.get(partition);
            returned.is_some_and(|(at, from)| at.elapsed() < FLAP_WINDOW && Some(*from) == offset)
        };
        let Some(partition) = error.offline.filter(|partition| !is_flapping(partition)) else {
            return Err(error);
        };
        self.offline.add(partition, &error.message);
        Ok(())
    }

    /// Probes the offline partitions if that is due. Returns true if some are back.
    fn find_returned(&mut self, probed_at: &mut Instant) -> Result<bool, Error> {
        if self.offline.is_empty() || probed_at.elapsed() < PROBE_INTERVAL {
            return Ok(false);
        }
        let mut any = false;
        for partition in self.offline.partitions().collect::<Vec<_>>() {
            match self.resume_position(partition) {
                Ok((offset, epoch)) => {
                    self.progress.start_at(partition, (offset, epoch));
                    self.offline.remove(partition);
                    self.returns.insert(partition, (Instant::now(), offset));
                    let topic = &self.args.topic;
                    eprint_line(&format!(
                        "{topic}: partition {partition} is back, read from {offset} on"
                    ));
                    any = true;
                }
                Err(error) if is_storage_error(&error) => {}
                // The server may be restarting.
                Err(error) if error.is_retriable() && probed_at.elapsed() < self.patience() => {
                    return Ok(any);
                }
                Err(error) => return Err(error),
            }
        }
        *probed_at = Instant::now();
        Ok(any)
    }

    /// The offset and leader epoch at which to resume a partition. Fails while it is offline.
    fn resume_position(&self, partition: u32) -> Result<(i64, i32), Error> {
        self.client.offset_at(&self.args.topic, partition, &Start::Earliest)?;
        match self.progress.positions().remove(&partition) {
            Some(position) => Ok(position),
            None => Ok((self.offset_of(partition, self.start.of(partition))?, -1)),
        }
    }

    /// Looks for added partitions if that is due. Returns true if there are some.
    fn find_added(&mut self, counted_at: &mut Instant) -> Result<bool, Error> {
        if counted_at.elapsed() < METADATA_MAX_AGE {
            return Ok(false);
        }
        let (topic, first) = (&self.args.topic, self.next_partition);
        while let Some(partition) = self.next_partition {
            match self.client.offset_at(topic, partition, &Start::Earliest) {
                Ok(start) => {
                    self.progress.start_at(partition, (start, -1));
                    eprint_line(&format!("{topic}: partition {partition} was added"));
                }
                Err(error) if is_storage_error(&error) => {
                    self.offline.add(partition, &failed(error).0)
                }
                // The consumer reports a topic or server that is gone.
                Err(error) if error.kind() == ErrorKind::NoSuchTopic || error.is_retriable() => {
                    break;
                }
                Err(error) => return Err(error),
            }
            self.next_partition = partition.checked_add(1);
        }
        *counted_at = Instant::now();
        Ok(self.next_partition != first)
    }
}
