//! A producer on ringlog's client library, used as an application would: it queues records and
//! awaits their acks later. Compared with prebuilt frames, it shows the library's overhead.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use ringlog_client::{Record, blocking};
use serde::{Deserialize, Serialize};

use super::address::ServerAddr;
use super::batches::distinct_bytes;
use super::records::{RecordGenerator, RecordSpec};
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::threads::on_core;
use crate::machine::device::TestDevice;
use crate::sys;

const RECORDS_BYTES: usize = 4 << 20;
/// Maximum unacked records: 4 MiB at 1 KiB each.
const AWAITED_MAX: usize = 4 << 10;
/// Only one record in this many is timed, so that reading the clock does not limit the load.
const TIMED: u64 = 64;

#[derive(Copy, Clone, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProducerKind {
    /// The benchmark's own client, with prebuilt frames
    #[default]
    Frames,
    /// The client library's blocking API: one producer, which fills its own batches
    Library,
    /// The same with the library's async API on tokio
    LibraryTokio,
}

impl ProducerKind {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Clone, Debug)]
pub struct LibraryPlan {
    pub sender: ProducerKind,
    pub records: RecordSpec,
    pub partitions: u32,
    pub cpu: Option<usize>,
}

enum Producer {
    Blocking(Box<blocking::Producer>),
    Tokio(tokio::runtime::Runtime, ringlog_client::Producer),
}

/// A producer that stays open from one trial to the next.
pub struct LibraryClient {
    cpu: Option<usize>,
    /// Keys and values; an empty key stands for none.
    records: Vec<(Vec<u8>, Vec<u8>)>,
    producer: Producer,
}

/// The limits of a trial, and the records acked so far.
struct Progress {
    until: Instant,
    bytes_left: u64,
    tally: LoadTally,
}

impl LibraryClient {
    pub fn connect(plan: &LibraryPlan, addr: ServerAddr, topic: &str) -> io::Result<Self> {
        let failed = io::Error::other::<ringlog_client::Error>;
        let (name, security) = (addr.name(), addr.library_security());
        let codec = plan.records.codec();
        let producer = match plan.sender {
            ProducerKind::LibraryTokio => {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
                let opened = runtime.block_on(async {
                    let client = ringlog_client::Client::builder().security(security);
                    client.connect(&name).await?.producer(topic).compression(codec).open().await
                });
                Producer::Tokio(runtime, opened.map_err(failed)?)
            }
            ProducerKind::Frames | ProducerKind::Library => {
                let client = blocking::Client::builder().security(security).connect(&name);
                let client = client.map_err(failed)?;
                Producer::Blocking(Box::new(
                    client.producer(topic).compression(codec).open().map_err(failed)?,
                ))
            }
        };
        Ok(Self { cpu: plan.cpu, records: distinct(&plan.records, plan.partitions)?, producer })
    }

    /// Sends at peak throughput until the time or the bytes are used up.
    pub fn run_trial(
        &mut self,
        device: &TestDevice,
        time: Duration,
        bytes_max: u64,
    ) -> io::Result<LoadResult> {
        let Self { cpu, records, producer } = self;
        on_core(*cpu, || {
            let (tally, watch) = (LoadTally::over(time), Stopwatch::start(device));
            let mut progress =
                Progress { until: Instant::now() + time, bytes_left: bytes_max, tally };
            let sent = match producer {
                Producer::Blocking(producer) => send(producer, records, &mut progress),
                Producer::Tokio(runtime, producer) => {
                    runtime.block_on(send_async(producer, records, &mut progress))
                }
            };
            sent.map_err(io::Error::other)?;
            Ok(watch.stop(progress.tally))
        })
    }
}

/// Distinct records, like those in the other loads' batches.
pub(super) fn distinct(
    records: &RecordSpec,
    partitions: u32,
) -> io::Result<Vec<(Vec<u8>, Vec<u8>)>> {
    let mut source = RecordGenerator::open(records)?;
    let (mut all, mut bytes) = (Vec::new(), 0);
    let partitions = partitions as usize;
    while bytes < RECORDS_BYTES.max(partitions * distinct_bytes(partitions)) {
        let (mut key, mut value) = (Vec::new(), Vec::new());
        source.key(&mut key);
        source.value(&mut value);
        bytes += key.len() + value.len() + 1;
        all.push((key, value));
    }
    Ok(all)
}

impl Progress {
    /// Counts a record before it is sent. Returns `None` when the trial is over, and otherwise the
    /// send time if this record is timed.
    fn begin(&mut self, number: u64, len: usize) -> Option<Option<Instant>> {
        self.bytes_left = self.bytes_left.checked_sub(len as u64)?;
        self.tally.bytes += len as u64;
        if !number.is_multiple_of(TIMED) {
            return Some(None);
        }
        let now = Instant::now();
        (now < self.until && !sys::stopped()).then_some(Some(now))
    }

    fn acked(&mut self, sent: Option<Instant>) {
        self.tally.add_request(1, 0);
        if let Some(sent) = sent {
            let now = Instant::now();
            self.tally.latencies.record(now, now.duration_since(sent));
        }
    }
}

fn record((key, value): &(Vec<u8>, Vec<u8>)) -> Record<'_> {
    let record = Record::new(value);
    if key.is_empty() { record } else { record.key(key) }
}

fn send(
    producer: &mut blocking::Producer,
    records: &[(Vec<u8>, Vec<u8>)],
    progress: &mut Progress,
) -> ringlog_client::Result<()> {
    let mut awaited = VecDeque::with_capacity(AWAITED_MAX);
    for (number, one) in (0..).zip(records.iter().cycle()) {
        let Some(at) = progress.begin(number, one.0.len() + one.1.len()) else { break };
        awaited.push_back((at, producer.queue(record(one))?));
        if awaited.len() == AWAITED_MAX
            && let Some((at, delivery)) = awaited.pop_front()
        {
            producer.wait(delivery)?;
            progress.acked(at);
        }
    }
    for (at, delivery) in awaited {
        producer.wait(delivery)?;
        progress.acked(at);
    }
    Ok(())
}

async fn send_async(
    producer: &ringlog_client::Producer,
    records: &[(Vec<u8>, Vec<u8>)],
    progress: &mut Progress,
) -> ringlog_client::Result<()> {
    let mut awaited = VecDeque::with_capacity(AWAITED_MAX);
    for (number, one) in (0..).zip(records.iter().cycle()) {
        let Some(at) = progress.begin(number, one.0.len() + one.1.len()) else { break };
        awaited.push_back((at, producer.queue(record(one)).await?));
        if awaited.len() == AWAITED_MAX
            && let Some((at, delivery)) = awaited.pop_front()
        {
            delivery.await?;
            progress.acked(at);
        }
    }
    for (at, delivery) in awaited {
        delivery.await?;
        progress.acked(at);
    }
    Ok(())
}
