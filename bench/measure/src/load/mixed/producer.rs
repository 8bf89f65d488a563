//! A producer of the mixed load, with one connection to each shard or leader of its topic.
//!
//! It batches as Kafka's Java producer does: records wait for `linger` or for a free place in the
//! window, and then leave together. Their latency counts from the moment they were due.

use std::collections::VecDeque;
use std::iter::Cycle;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;
use std::{io, slice};

use ringlog_client::internals::partition_for_key;
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::sim::Prng;
use ringlog_kafka::RecordsRange;
use ringlog_kafka::messages::PartitionProduceData;
use ringlog_wire::protocol::produce::{BATCHES_AT, request_head};
use ringlog_wire::types::AckLevel;

use super::plan::{Flow, FlowPartition, FlowTopic, NextStep, STEP_BYTES, StepContext};
use super::send_buffer::SendBuffer;
use crate::load::channel::Channel;
use crate::load::fetch::PartitionRef;
use crate::load::frames::by_address;
use crate::load::kafka;
use crate::load::stamps::{BatchWriter, Stamp, now_ms};

/// Small requests are written together, up to this many bytes.
const COALESCE_BYTES: usize = 64 << 10;
/// The interval at which a closed loop checks whether the consumers have caught up.
const BACKPRESSURE_NS: u64 = 1_000_000;

/// A thread needs up to this long to wake up for a request. That time is no part of the server's
/// latency, so the request's records count as due so much later.
const WAKE_UP_NS_MAX: u64 = 60_000;

/// The time until the next arrival of a Poisson process.
fn poisson_gap(rng: &mut Prng, mean: f64) -> f64 {
    const STEPS: u64 = 1 << 53;
    -((rng.below(STEPS) + 1) as f64 / STEPS as f64).ln() * mean
}

/// A record that is about to be sent. The order of the fields groups records into requests.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct DueRecord {
    channel: u32,
    partition: u32,
    due: u64,
    key: u32,
}

/// The unacked requests of one connection, oldest first. Acks come in the same order.
#[derive(Default)]
struct InFlight {
    requests: VecDeque<SentRequest>,
    dues: VecDeque<u64>,
    acked: u32,
    /// The places of the window that are taken.
    places: usize,
    /// The partition that counts the acks.
    first_partition: usize,
}

impl InFlight {
    /// Notes a request, and returns its correlation id.
    fn add(&mut self, records: &[DueRecord], bytes: usize, space_at: u64) -> u32 {
        self.dues.extend(records.iter().map(|record| record.due));
        let records = records.len();
        self.requests.push_back(SentRequest { records, bytes, space_at, frees_place: false });
        self.acked.wrapping_add(self.requests.len() as u32 - 1)
    }
}

struct SentRequest {
    records: usize,
    bytes: usize,
    /// The time since which the [`SendBuffer`] has had space for its records.
    space_at: u64,
    /// A Kafka request has batches for many partitions. ringlog's protocol needs a request for
    /// each, and those share one place of the window, which the last one frees.
    frees_place: bool,
}

pub(super) struct MixedProducer<'a> {
    pub channels: Vec<Channel>,
    in_flight: Vec<InFlight>,
    topic: &'a FlowTopic,
    /// Its number among the producers of its topic.
    number: u16,
    /// The connection and the next sequence number of each partition.
    routes: Vec<(u32, u32)>,
    next_due: f64,
    /// The time from the start of a span until this producer's first record.
    first_due: f64,
    /// The start of the span that it sends in, and whether it has sent all of that.
    span_start: u64,
    has_sent_span: bool,
    /// The time between this producer's records: within a request, and on average.
    gap: f64,
    mean_gap: f64,
    /// This producer's part of the flow's count of that name.
    scheduled: u64,
    /// Counts the records, or the requests if there are no keys.
    turn: usize,
    was_blocked: bool,
    buffer: SendBuffer,
    rng: Prng,
    values: Cycle<slice::Iter<'a, Vec<u8>>>,
    writer: BatchWriter,
    records: Vec<DueRecord>,
    /// The batches of the Kafka request that is being built.
    batches: Vec<u8>,
}

impl<'a> MixedProducer<'a> {
    /// Connects producer `index`, counted over all topics of the flow.
    pub fn connect(flow: &'a Flow, index: usize) -> io::Result<Self> {
        let producers = flow.production.producers;
        let topic = &flow.topics[index / producers];
        let (mut channels, mut in_flight) = (Vec::new(), Vec::new());
        let mut routes = vec![(0, 0); topic.partitions.len()];
        for (addr, partitions) in by_address(topic.partitions.iter().map(|it| it.addr).zip(0..)) {
            in_flight.push(InFlight { first_partition: partitions[0], ..InFlight::default() });
            partitions.into_iter().for_each(|at: usize| routes[at].0 = channels.len() as u32);
            channels.push(Channel::connect(addr, topic.partitions[0].log.protocol())?);
        }
        let step = flow.production.rate.map_or(0.0, |rate| 1e9 / rate);
        let mean_gap = step * (producers * flow.topics.len()) as f64;
        // Producers take turns record by record. Without a linger they do so batch by batch, or
        // each would wait much longer for its batch to fill.
        let (gap, turn) = match flow.production.linger {
            Some(_) => (mean_gap, step),
            None => (step, step * flow.production.batch as f64),
        };
        // The seed differs between trials, so that short ones do not all use the same partitions.
        let mut rng = Prng::new(((now_ms() as u64) << 20) + index as u64);
        let mut values = flow.production.values.iter().cycle();
        values.nth(rng.below(flow.production.values.len() as u64) as usize);
        Ok(Self {
            in_flight,
            channels,
            topic,
            number: (index % producers) as u16,
            routes,
            next_due: turn * index as f64,
            first_due: turn * index as f64,
            span_start: 0,
            has_sent_span: true,
            gap,
            mean_gap,
            turn: rng.below(1 << 30) as usize,
            scheduled: 0,
            was_blocked: false,
            buffer: SendBuffer::new(flow.production.values[0].len()),
            rng,
            values,
            writer: BatchWriter::new(flow.production.codec.unwrap_or(Codec::None))?,
            records: Vec::new(),
            batches: Vec::new(),
        })
    }

    /// Reads acks and sends what is due.
    pub fn step(&mut self, cx: &mut StepContext<'_>) -> io::Result<NextStep> {
        self.read_acks(cx)?;
        let (plan, now) = (&cx.flow.production, cx.now());
        // Requests that wait for the socket are not added to, which bounds the outbox.
        let mut budget = if self.has_unsent() { 0 } else { COALESCE_BYTES };
        let mut next = NextStep::OnEvent;
        if self.span_start != cx.span.start {
            self.end_span(cx.flow);
            (self.span_start, self.has_sent_span) = (cx.span.start, false);
            self.next_due = cx.span.start as f64 + self.first_due;
        }
        loop {
            let fill = self.gap * (plan.batch - 1) as f64;
            let wait = plan.linger.map_or(fill, |linger| fill.min(linger.as_nanos() as f64));
            let ready = (self.next_due + wait).ceil() as u64;
            let position =
                if plan.rate.is_some() { (ready as f64 / self.mean_gap) as u64 } else { 0 };
            let before = std::mem::replace(&mut self.scheduled, position);
            cx.flow.counts.scheduled.fetch_add(position.wrapping_sub(before), SeqCst);
            let due = if plan.rate.is_some() { self.next_due.round() as u64 } else { now };
            if cx.is_finishing || due >= cx.span.end {
                self.end_span(cx.flow);
                break;
            }
            let is_full = self.in_flight.iter().any(|one| one.places >= plan.window);
            if plan.rate.is_none() && cx.flow.backlog() > plan.backlog_max {
                next = NextStep::At(now + BACKPRESSURE_NS);
            } else if ready > now {
                (next, self.was_blocked) = (NextStep::At(ready), false);
            } else if is_full || budget == 0 {
                next = if is_full { NextStep::OnEvent } else { NextStep::Now };
                self.was_blocked = true;
            } else {
                let mut waking = 0;
                if plan.rate.is_some() && !self.was_blocked {
                    waking = (now - ready).min(WAKE_UP_NS_MAX);
                    cx.tally.delay.record(Duration::from_nanos(now - ready - waking));
                }
                self.draw(cx.flow, now, waking);
                let space_at = self.buffer.enter(self.records.len(), now);
                budget = budget.saturating_sub(self.encode(cx.flow, space_at)?);
                continue;
            }
            break;
        }
        let mut has_more = false;
        for channel in &mut self.channels {
            has_more |= channel.send(STEP_BYTES)? || channel.is_readable;
        }
        let next = if self.has_unsent() { NextStep::OnEvent } else { next };
        Ok(if has_more { NextStep::Now } else { next })
    }

    fn end_span(&mut self, flow: &Flow) {
        if !std::mem::replace(&mut self.has_sent_span, true) {
            flow.counts.spans.fetch_add(1, SeqCst);
        }
    }

    /// Counts the records in flight with their wait so far, because they may be the slowest.
    pub fn count_unacked(&self, cx: &mut StepContext<'_>) {
        let now = cx.now();
        for due in self.in_flight.iter().flat_map(|sent| &sent.dues) {
            cx.record_ack(now, *due, 0);
        }
    }

    fn has_unsent(&self) -> bool {
        self.channels.iter().any(|channel| !channel.outbox.is_empty())
    }

    /// Takes the due records from the schedule, and gives them their keys and partitions.
    fn draw(&mut self, flow: &Flow, now: u64, waking: u64) {
        let (plan, partitions) = (&flow.production, self.routes.len());
        self.records.clear();
        self.turn += usize::from(plan.keys.is_empty());
        let dues = (0..plan.batch).map(|number| self.next_due + self.gap * number as f64);
        for due in dues.take_while(|due| *due <= now as f64) {
            let due = if plan.rate.is_some() { now.min(due as u64 + waking) } else { now };
            let (key, partition) = match plan.keys.len() {
                0 => (u32::MAX, (self.turn % partitions) as u32),
                keys => {
                    self.turn +=
                        if plan.has_random_keys { self.rng.below(keys as u64) as usize } else { 1 };
                    let key = self.turn % keys;
                    (key as u32, partition_for_key(&plan.keys[key], partitions as u32))
                }
            };
            let channel = self.routes[partition as usize].0;
            self.records.push(DueRecord { channel, partition, due, key });
        }
        self.records.sort_unstable();
        let mean = self.mean_gap * self.records.len() as f64;
        self.next_due += if plan.is_poisson { poisson_gap(&mut self.rng, mean) } else { mean };
    }

    /// Turns the drawn records into requests. Returns their bytes.
    fn encode(&mut self, flow: &Flow, space_at: u64) -> io::Result<usize> {
        let Self { writer, batches, topic, values, .. } = self;
        let (keys, producer, mut total) = (&flow.production.keys, self.number, 0);
        flow.counts.sent.fetch_add(self.records.len() as u64, SeqCst);
        for own in self.records.chunk_by(|a, b| a.channel == b.channel) {
            let at = own[0].channel as usize;
            let (out, sent) = (&mut self.channels[at].outbox, &mut self.in_flight[at]);
            let (mut parts, before) = (Vec::new(), out.len());
            batches.clear();
            for records in own.chunk_by(|a, b| a.partition == b.partition) {
                let index = records[0].partition as usize;
                let FlowPartition { log, number: partition, .. } = &topic.partitions[index];
                let next = &mut self.routes[index].1;
                let stamped = records.iter().zip(&mut *values).map(|(record, value)| {
                    let sequence = std::mem::replace(next, next.wrapping_add(1));
                    let (due, delay) = (record.due, space_at.saturating_sub(record.due));
                    let stamp = Stamp { due, producer, partition: *partition, sequence, delay };
                    let key = keys.get(record.key as usize).map_or(&[][..], Vec::as_slice);
                    (stamp, key, &value[..])
                });
                let write = |out: &mut Vec<u8>| match &flow.production.prebuilt {
                    Some(batch) => io::Write::write_all(out, batch),
                    None => writer.write(stamped, out),
                };
                match *log {
                    PartitionRef::Ringlog(handle) => {
                        let at = out.len() + BATCHES_AT;
                        out.resize(at, 0);
                        write(out)?;
                        let bytes = out.len() - at;
                        let correlation = sent.add(records, bytes, space_at);
                        let head = request_head(handle, AckLevel::Policy, correlation, bytes);
                        out[at - BATCHES_AT..at].copy_from_slice(&head);
                    }
                    PartitionRef::Kafka { partition: index, .. } => {
                        let at = batches.len();
                        write(batches)?;
                        let records = RecordsRange { at, len: batches.len() - at };
                        parts.push(PartitionProduceData { index, records });
                    }
                }
            }
            if !parts.is_empty() {
                let correlation = sent.add(own, batches.len(), space_at);
                kafka::produce(&topic.name, correlation, parts, batches, out);
            }
            sent.requests.back_mut().into_iter().for_each(|last| last.frees_place = true);
            sent.places += 1;
            total += out.len() - before;
        }
        Ok(total)
    }

    fn read_acks(&mut self, cx: &mut StepContext<'_>) -> io::Result<()> {
        let protocol = self.topic.partitions[0].log.protocol();
        let (mut records, mut bytes, mut now) = (0, 0, None);
        for (channel, sent) in self.channels.iter_mut().zip(&mut self.in_flight) {
            let before = sent.acked;
            channel.receive(STEP_BYTES, |ack| {
                let is_next = protocol.acked(ack)? == sent.acked;
                let request = sent.requests.pop_front().filter(|_| is_next);
                let request = request.ok_or_else(|| io::Error::other("an ack for no request"))?;
                let now = *now.get_or_insert_with(|| cx.now());
                for due in sent.dues.drain(..request.records) {
                    cx.record_ack(now, due, request.space_at);
                }
                sent.acked = sent.acked.wrapping_add(1);
                sent.places -= usize::from(request.frees_place);
                cx.tally.acked.add(request.records as u64, request.bytes as u64);
                (records, bytes) = (records + request.records as u64, bytes + request.bytes as u64);
                Ok(())
            })?;
            let requests = &self.topic.partitions[sent.first_partition].requests;
            requests.fetch_add(sent.acked.wrapping_sub(before).into(), SeqCst);
        }
        if let Some(now) = now {
            self.buffer.free(records, now);
        }
        cx.flow.counts.acked.fetch_add(records, SeqCst);
        cx.flow.counts.acked_bytes.fetch_add(bytes, SeqCst);
        Ok(())
    }
}
