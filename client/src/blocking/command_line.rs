//! The methods that only `ringlog produce` and `ringlog consume` call. They are no API.

use std::future::poll_fn;
use std::sync::{Arc, PoisonError};
use std::task::Poll;
use std::time::{Duration, Instant};

use super::{Calls, Client, Consumer, Producer};
use crate::builder::{ConsumerBuilder, ProducerBuilder};
use crate::error::{Error, ErrorKind, Result};
use crate::group::RecordSource;
use crate::group::member::{GroupMember, OnDrop};
use crate::net::Net;
use crate::produce::buffer::Pushed;
use crate::produce::bulk::BulkLoad;
use crate::record::{AsRecord, Position, Start};
use ringlog_wire::format::record::Record;

/// Byte limit of a scan's fetches.
const SCAN_FETCH_BYTES: u32 = 4 << 20;

impl Client {
    /// Starts a group member for `ringlog consume`, which opens its consumers itself.
    pub fn group_member(&self, topic: &str, group: &str) -> Result<GroupMember> {
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let Calls { session, executor } = &mut *calls;
        executor.wait(GroupMember::start(session, topic, group, OnDrop::Wait))
    }
}

impl ProducerBuilder<Client> {
    pub fn bulk_load(mut self, load: BulkLoad) -> Self {
        self.config.bulk = Some(load);
        self
    }
}

impl Producer {
    /// Queues records without deliveries, taking the lock once per batch instead of once per
    /// record. Each full batch is sent before the next record is queued.
    pub fn queue_all(&mut self, records: impl IntoIterator<Item = impl AsRecord>) -> Result<()> {
        let mut records = records.into_iter();
        if self.transaction.is_some() {
            return records.try_for_each(|record| self.queue(record).map(drop));
        }
        loop {
            match self.buffer.add_all(&mut records)? {
                Pushed::All => return Ok(()),
                // Acks wait for the in-flight limit, which saves a `recv` per shard and batch.
                Pushed::BatchClosed => self.drain(true)?,
                Pushed::Blocked(record) => drop(self.queue(record)?),
            }
        }
    }

    /// Handles received acks, and blocks until all full and expired batches are written to their
    /// sockets. Fails once a bulk load has stopped.
    pub fn send_ready(&mut self) -> Result<()> {
        self.drain(false)
    }

    fn drain(&mut self, skips_acks: bool) -> Result<()> {
        let buffer = Arc::clone(&self.buffer);
        buffer.begin_drain(skips_acks);
        self.run_until(|_| buffer.poll_drained())
    }

    /// The time at which the oldest open batch expires and [`Self::send_ready`] is due.
    pub fn linger_deadline(&self) -> Option<Instant> {
        self.buffer.linger_deadline()
    }

    /// The largest batch that both the topic and the server accept.
    pub fn batch_bytes_max(&self) -> usize {
        self.buffer.batch_bytes_max()
    }
}

impl ConsumerBuilder<Client> {
    /// Overrides the start position of one partition.
    pub fn partition_from(mut self, partition: u32, start: Start) -> Self {
        self.config.starts.insert(partition, start);
        self
    }

    /// Ends the [`scan`](Self::scan) of one partition before this offset.
    pub fn partition_until(mut self, partition: u32, end: i64) -> Self {
        self.config.ends.insert(partition, end);
        self
    }

    /// Reads the partitions one after the other, in large fetches, up to their current ends.
    pub fn scan(mut self) -> Self {
        (self.config.is_scan, self.config.stop_at_end) = (true, true);
        self.fetch_bytes(SCAN_FETCH_BYTES)
    }

    /// Sets the byte limit of a fetch. The first batch is returned whole even if it is larger.
    pub fn fetch_bytes(mut self, bytes: u32) -> Self {
        self.config.fetch_bytes = bytes;
        self
    }
}

impl Consumer {
    /// A zero-copy alternative to `recv` for `ringlog consume`; the two must not be mixed.
    ///
    /// Waits up to `time` for a fetch response, and passes each record in it to `visit`, with its
    /// partition and leader epoch. That returns false to leave the record unread. Returns the new
    /// positions of the fetched partitions, or `None` at the end.
    pub fn visit_within(
        &mut self,
        time: Duration,
        mut visit: impl FnMut(u32, &Record<'_>, i32) -> bool,
    ) -> Result<Option<Vec<Position>>> {
        let RecordSource::Standalone(reader) = &mut self.reader else {
            let text = "a consumer in a group reads with `recv`".to_owned();
            return Err(Error::new(ErrorKind::Refused, None, text));
        };
        let mut timer = self.net.timer(time);
        self.executor.wait(poll_fn(|cx| match reader.poll_visit(cx, &mut visit) {
            Poll::Pending => timer.as_mut().poll(cx).map(|()| Ok(Some(Vec::new()))),
            visited => visited,
        }))
    }
}
