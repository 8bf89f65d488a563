//! [`Producer`], which batches records in front of a [`Pipeline`].

use std::time::{Duration, Instant};

use super::cluster::Client;
use super::delivery::{Ack, ProducerOptions, Sent};
use super::error::Error;
use super::pipeline::Pipeline;
use ringlog_wire::format::builder::{BatchBuilder, NewHeader};

/// Batches records and sends them to one partition. [`Pipeline`] describes what happens when the
/// connection is lost.
pub struct Producer {
    pipeline: Pipeline,
    partition: u32,
    builder: BatchBuilder,
    /// When the open batch got its first record.
    opened: Option<Instant>,
}

impl Producer {
    /// Opens a dedicated connection to the shard that owns the partition.
    pub fn new(
        client: &mut Client,
        topic: &str,
        partition: u32,
        options: ProducerOptions,
    ) -> Result<Producer, Error> {
        let pipeline = Pipeline::new(client, topic, &[partition], options)?;
        Ok(Producer { pipeline, partition, builder: BatchBuilder::new(), opened: None })
    }

    /// Adds a record to the open batch; `timestamp` is in ms since 1970. A batch that is full or
    /// past its linger time is sent first, which may block on earlier acks.
    ///
    /// Call [`Self::drain_acks`] regularly, because acks accumulate.
    pub fn send(
        &mut self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[NewHeader<'_>],
        timestamp: i64,
    ) -> Result<(), Error> {
        let more = BatchBuilder::record_len_max(key, value, headers);
        let full = self.builder.plain_len() + more > self.pipeline.options().batch_bytes;
        if !self.builder.is_empty() && (full || self.lingered()) {
            self.send_open()?;
        }
        self.builder.append(key, value, headers, timestamp);
        self.opened.get_or_insert_with(Instant::now);
        Ok(())
    }

    fn lingered(&self) -> bool {
        let linger = self.pipeline.options().linger;
        self.opened.is_some_and(|opened| opened.elapsed() >= linger)
    }

    /// Sends the open batch, whatever its size.
    pub fn send_open(&mut self) -> Result<(), Error> {
        let before = self.records_sent();
        let sent = self.pipeline.send(self.partition, &mut self.builder);
        if self.records_sent() > before {
            self.builder.reset();
            self.opened = None;
        }
        sent
    }

    /// Sends the open batch if its linger time is over, then collects acks, waiting up to `timeout`
    /// for the first. Returns how many [`Self::drain_acks`] will yield.
    pub fn poll(&mut self, timeout: Duration) -> Result<usize, Error> {
        if self.lingered() {
            self.send_open()?;
        }
        self.pipeline.poll(timeout)
    }

    /// Sends the open batch and waits until every batch is acked.
    pub fn finish(&mut self) -> Result<(), Error> {
        self.send_open()?;
        self.pipeline.finish()
    }

    /// Takes the acks collected so far, in send order.
    pub fn drain_acks(&mut self) -> impl Iterator<Item = Ack> + '_ {
        self.pipeline.drain_acks()
    }

    /// The unacked batches, in send order. After an error they may or may not be in the log.
    pub fn unacked(&self) -> impl Iterator<Item = &Sent> {
        self.pipeline.unacked()
    }

    /// Number of records in the open batch, which is not sent yet.
    pub fn open_records(&self) -> u32 {
        self.builder.records_count().cast_unsigned()
    }

    /// Number of records sent, acked or not.
    pub fn records_sent(&self) -> u64 {
        self.pipeline.records_sent()
    }

    /// Number of lost connections that were replaced.
    pub fn reconnects(&self) -> u64 {
        self.pipeline.reconnects()
    }
}
