//! A consumer's connection to one shard or leader. It has one fetch in flight for all its
//! partitions there, and checks every record.

use std::io;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::time::Duration;

use ringlog_engine::format::batch::{self, BatchRef, Codec};
use ringlog_engine::format::codec::{Workspace, decompress};
use ringlog_engine::format::record;

use super::plan::{
    CHECK_FAILED, Flow, FlowPartition, FlowTopic, NextStep, Reading, STEP_BYTES, StepContext,
};
use crate::load::channel::Channel;
use crate::load::fetch::PartitionRef;
use crate::load::kafka::FetchSession;
use crate::load::stamps::Stamp;
use crate::load::wire::{self, FetchedPart};

/// No batch of the load is larger before compression.
const BATCH_BYTES_MAX: u64 = 1 << 30;

/// Paced consumers may make up for this much time that they have lost.
const PACE_SLACK_NS: u64 = 20_000_000;

struct PartitionCursor<'a> {
    partition: &'a FlowPartition,
    index: usize,
    next: i64,
    /// The sequence number that is expected of each producer.
    sequences: Vec<u32>,
    /// True if the broker's fetch session does not know `next` yet.
    has_moved: bool,
}

pub(super) struct MixedConsumer<'a> {
    pub channel: Channel,
    reader: SubscriptionReader<'a>,
    /// When the fetch in flight was sent.
    asked_at: Option<u64>,
    asked: u32,
    fetch_bytes: usize,
}

struct SubscriptionReader<'a> {
    topic: &'a FlowTopic,
    subscription: usize,
    /// Sorted by their partitions' ids.
    cursors: Vec<PartitionCursor<'a>>,
    /// The next fetch begins with this cursor, so that a lagging consumer reads all in turn.
    first: usize,
    /// `None` in ringlog's protocol.
    session: Option<FetchSession>,
    plain: Vec<u8>,
    workspace: Workspace,
}

impl<'a> MixedConsumer<'a> {
    /// The `partitions` of `topic` must have one address.
    pub fn connect(
        flow: &Flow,
        (topic, subscription): (&'a FlowTopic, usize),
        partitions: Vec<usize>,
        fetch_bytes: usize,
    ) -> io::Result<Self> {
        let cursor = |index: usize| {
            let (partition, sequences) =
                (&topic.partitions[index], vec![0; flow.production.producers]);
            PartitionCursor {
                partition,
                index,
                next: partition.old.start,
                sequences,
                has_moved: true,
            }
        };
        let mut cursors: Vec<_> = partitions.into_iter().map(cursor).collect();
        cursors.sort_by_key(|cursor| cursor.partition.log.id());
        let FlowPartition { addr, log, .. } = cursors[0].partition;
        let reader = SubscriptionReader {
            topic,
            subscription,
            cursors,
            first: 0,
            session: matches!(log, PartitionRef::Kafka { .. }).then(FetchSession::default),
            plain: Vec::new(),
            workspace: Workspace::new(),
        };
        let channel = Channel::connect(*addr, log.protocol())?;
        Ok(Self { channel, reader, asked_at: None, asked: 0, fetch_bytes })
    }

    /// Reads the response, and sends the next fetch.
    pub fn step(&mut self, cx: &mut StepContext<'_>) -> io::Result<NextStep> {
        let Self { channel, reader, asked_at, asked, .. } = self;
        channel.receive(STEP_BYTES, |frame| {
            let asked_at = asked_at.take();
            let (answered, parts) = match &mut reader.session {
                Some(session) => session.fetched(frame)?,
                None => wire::fetched(frame)?,
            };
            let asked_at = asked_at.filter(|_| answered == *asked);
            reader.take(
                &parts,
                asked_at.ok_or_else(|| io::Error::other("a reply to no fetch"))?,
                cx,
            )
        })?;
        let mut next = NextStep::OnEvent;
        if asked_at.is_none() && cx.flow.is_reading() {
            let now = cx.now();
            let allowed = cx.flow.counts.fetches_at.load(SeqCst);
            if allowed > now {
                next = NextStep::At(allowed);
            } else {
                (*asked_at, *asked) = (Some(now), asked.wrapping_add(1));
                reader.request(*asked, self.fetch_bytes, &mut channel.outbox);
            }
        }
        Ok(if channel.send(usize::MAX)? || channel.is_readable { NextStep::Now } else { next })
    }
}

impl SubscriptionReader<'_> {
    fn request(&mut self, correlation: u32, bytes: usize, out: &mut Vec<u8>) {
        let is_incremental = self.session.as_ref().is_some_and(FetchSession::is_open);
        let (before, from_first) = self.cursors.split_at_mut(self.first);
        let parts = from_first.iter_mut().chain(before).filter_map(|cursor| {
            let is_needed = std::mem::take(&mut cursor.has_moved) || !is_incremental;
            is_needed.then(|| (cursor.partition.log.id(), cursor.next))
        });
        match &self.session {
            Some(session) => out.extend(session.fetch(&self.topic.name, parts, bytes, correlation)),
            None => wire::fetch_request(parts, bytes, correlation, out),
        }
    }

    fn take(
        &mut self,
        parts: &[FetchedPart<'_>],
        asked_at: u64,
        cx: &mut StepContext<'_>,
    ) -> io::Result<()> {
        let (now, mut records, mut bytes) = (cx.now(), 0, 0);
        for part in parts {
            cx.tally.has_deleted |= part.log_start > 0;
            if part.batches.is_empty() {
                continue;
            }
            let at = self.cursors.binary_search_by_key(&part.id, |it| it.partition.log.id());
            let at = at.map_err(|_| io::Error::other("a reply with another partition"))?;
            let from = self.cursors[at].next;
            // A truncated last batch is fetched again.
            for found in batch::scan(part.batches) {
                self.check(at, &found, now, cx).map_err(|why| {
                    let (topic, index) = (&self.topic.name, self.cursors[at].index);
                    let offset = found.header.base_offset;
                    io::Error::other(format!(
                        "{CHECK_FAILED} at offset {offset} of {topic}-{index}: {why}"
                    ))
                })?;
                bytes += found.bytes.len() as u64;
                self.first = (at + 1) % self.cursors.len();
            }
            let cursor = &mut self.cursors[at];
            cursor.partition.positions[self.subscription].store(cursor.next, Relaxed);
            records += (cursor.next - from) as u64;
            if cx.flow.reading == Reading::Repeated && cursor.next >= cursor.partition.old.end {
                cursor.next = cursor.partition.old.start;
            }
        }
        if cx.flow.production.producers == 0 && records > 0 {
            // Without live records there is only the latency of the fetch itself.
            cx.tally.record_end_to_end(cx.start, now, asked_at);
        }
        if let Some(pace) = cx.flow.read_pace {
            // Time in which nobody has read earns no burst.
            let took = (bytes as f64 / pace as f64 * 1e9) as u64;
            cx.flow.counts.fetches_at.fetch_max(asked_at.saturating_sub(PACE_SLACK_NS), SeqCst);
            cx.flow.counts.fetches_at.fetch_add(took, SeqCst);
        }
        cx.tally.read.add(records, bytes);
        cx.flow.counts.read.fetch_add(records, SeqCst);
        cx.flow.counts.read_bytes.fetch_add(bytes, SeqCst);
        Ok(())
    }

    /// Checks a batch's offsets and, if it is of this load, its checksum and its records' stamps.
    fn check(
        &mut self,
        at: usize,
        found: &BatchRef<'_>,
        now: u64,
        cx: &mut StepContext<'_>,
    ) -> Result<(), String> {
        let (cursor, header) = (&mut self.cursors[at], &found.header);
        let is_old = cursor.next < cursor.partition.old.end || cursor.sequences.is_empty();
        // A consumer of old records may begin inside a batch.
        let lowest =
            if is_old && cursor.next == cursor.partition.old.start { 0 } else { cursor.next };
        if !(lowest..=cursor.next).contains(&header.base_offset)
            || header.next_offset() <= cursor.next
        {
            return Err(format!("offset {} was skipped or repeated", cursor.next));
        }
        (cursor.next, cursor.has_moved) = (header.next_offset(), true);
        if is_old {
            return Ok(());
        }
        // Readers are counted by offsets, so a batch must not have gaps as compaction leaves them.
        if i64::from(header.records_count) != header.next_offset() - header.base_offset {
            return Err(format!("a record was lost: the batch has only {}", header.records_count));
        }
        let damaged = |error: &dyn std::fmt::Display| format!("records were damaged ({error})");
        batch::verify_stored(found.bytes).map_err(|error| damaged(&error))?;
        let mut payload = found.payload();
        if let Some(codec) = header.codec().filter(|codec| *codec != Codec::None) {
            self.plain.clear();
            decompress(codec, payload, BATCH_BYTES_MAX, &mut self.workspace, &mut self.plain)
                .map_err(|error| damaged(&error))?;
            payload = &self.plain;
        }
        for record in record::records(payload, header) {
            let value = record.map_err(|error| damaged(&error))?.value.unwrap_or_default();
            let stamp = Stamp::of(value).filter(|stamp| {
                usize::from(stamp.producer) < cursor.sequences.len()
                    && stamp.partition == cursor.partition.number
            });
            let Stamp { due, producer, sequence, delay, .. } =
                stamp.ok_or("a record was not sent to this partition")?;
            let expected = &mut cursor.sequences[producer as usize];
            if sequence != *expected {
                let is_ahead = sequence.wrapping_sub(*expected).cast_signed() > 0;
                let what = if is_ahead { "lost or reordered" } else { "repeated" };
                return Err(format!(
                    "a record was {what}: producer {producer} has number {sequence} where \
                     {expected} belongs"
                ));
            }
            *expected = sequence.wrapping_add(1);
            cx.tally.record_end_to_end(cx.start, now, due);
            let took = now.saturating_sub(due).saturating_sub(delay);
            cx.tally.split.end_to_end.record(Duration::from_nanos(took));
        }
        Ok(())
    }
}
