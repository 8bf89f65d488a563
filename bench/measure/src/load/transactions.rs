//! Transactional producers on the client library, and idempotent ones in the same loop as their
//! baseline. All are tasks of one thread.
//!
//! The tally counts a whole transaction as one request, and its latency runs from its first record
//! to the response to its commit.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ringlog_client::{Client, Producer, Record};
use serde::{Deserialize, Serialize};
use tokio::runtime::Runtime;

use super::address::ServerAddr;
use super::library::distinct;
use super::records::RecordSpec;
use super::result::{LoadResult, LoadTally, Stopwatch};
use super::threads::on_core;
use crate::machine::device::TestDevice;
use crate::sys;

/// Records between two looks at the clock, at peak throughput.
const RECORDS_PER_CLOCK_READ: u64 = 64;

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TransactionLoad {
    /// False for the baseline, which only waits for its acks.
    pub commits: bool,
    /// Each transaction takes records for this long; the baseline never pauses then. With `None`, a
    /// transaction has one record for each partition.
    pub interval_ms: Option<u64>,
}

impl std::str::FromStr for TransactionLoad {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "give commit or wait, and perhaps milliseconds, as in commit:100";
        let (kind, ms) = text.split_once(':').map_or((text, None), |(kind, ms)| (kind, Some(ms)));
        let interval_ms =
            ms.map(|ms| ms.parse::<u16>().map(u64::from)).transpose().or(Err(FORM))?;
        let commits = kind == "commit";
        (commits || kind == "wait").then_some(Self { commits, interval_ms }).ok_or(FORM)
    }
}

#[derive(Clone, Debug)]
pub struct TransactionPlan {
    pub load: TransactionLoad,
    pub records: RecordSpec,
    pub producers: u32,
    pub partitions: u32,
    pub cpu: Option<usize>,
}

/// Producers that stay open from one trial to the next.
pub struct TransactionProducers {
    plan: TransactionPlan,
    values: Arc<Vec<Vec<u8>>>,
    producers: Vec<Producer>,
    runtime: Runtime,
}

/// One producer's part of a trial.
struct ProducerLoop {
    producer: Producer,
    load: TransactionLoad,
    partitions: u64,
    values: Arc<Vec<Vec<u8>>>,
    until: Instant,
    bytes_left: u64,
    tally: Arc<Mutex<LoadTally>>,
}

impl TransactionProducers {
    pub fn connect(plan: &TransactionPlan, addr: ServerAddr, topic: &str) -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let producers = runtime.block_on(async {
            let client = Client::builder().security(addr.library_security());
            let (client, mut producers) = (client.connect(&addr.name()).await?, Vec::new());
            for number in 0..plan.producers {
                let mut builder = client.producer(topic).compression(plan.records.codec());
                if plan.load.commits {
                    builder = builder.transactional_id(&format!("{topic}-{number}"));
                }
                producers.push(builder.open().await?);
            }
            Ok(producers)
        });
        let producers = producers.map_err(io::Error::other::<ringlog_client::Error>)?;
        let values =
            distinct(&plan.records, plan.partitions)?.into_iter().map(|(_, value)| value).collect();
        Ok(Self { plan: plan.clone(), values: Arc::new(values), producers, runtime })
    }

    pub fn run_trial(
        &self,
        device: &TestDevice,
        time: Duration,
        bytes_max: u64,
    ) -> io::Result<LoadResult> {
        on_core(self.plan.cpu, || {
            let tally = Arc::new(Mutex::new(LoadTally::over(time)));
            let (watch, until) = (Stopwatch::start(device), Instant::now() + time);
            let spawn = |producer: &Producer| {
                let one = ProducerLoop {
                    producer: producer.clone(),
                    load: self.plan.load,
                    partitions: self.plan.partitions.into(),
                    values: Arc::clone(&self.values),
                    until,
                    bytes_left: bytes_max / u64::from(self.plan.producers),
                    tally: Arc::clone(&tally),
                };
                self.runtime.spawn(one.run())
            };
            for task in self.producers.iter().map(spawn).collect::<Vec<_>>() {
                self.runtime.block_on(task)?.map_err(io::Error::other)?;
            }
            let tally = Arc::into_inner(tally).and_then(|tally| tally.into_inner().ok());
            Ok(watch.stop(tally.expect("all producers have ended")))
        })
    }
}

impl ProducerLoop {
    async fn run(mut self) -> ringlog_client::Result<()> {
        let mut values = self.values.iter().cycle();
        let mut began = Instant::now();
        while began < self.until && self.bytes_left > 0 && !sys::stopped() {
            let (mut records, mut bytes) = (0, 0);
            for value in values.by_ref() {
                let record = Record::new(value).partition((records % self.partitions) as u32);
                drop(self.producer.queue(record).await?);
                (records, bytes) = (records + 1, bytes + value.len() as u64);
                if self.is_complete(began, records, bytes) {
                    break;
                }
            }
            if self.load.commits {
                self.producer.commit().await?;
            } else {
                self.producer.flush().await?;
            }
            let now = Instant::now();
            let mut tally = self.tally.lock().expect("no producer panics");
            tally.add_request(records, bytes);
            tally.latencies.record(now, now - began);
            (self.bytes_left, began) = (self.bytes_left.saturating_sub(bytes), now);
        }
        Ok(())
    }

    /// True if the transaction that `began` then has all its records.
    fn is_complete(&self, began: Instant, records: u64, bytes: u64) -> bool {
        let Some(interval_ms) = self.load.interval_ms else { return records == self.partitions };
        if !records.is_multiple_of(RECORDS_PER_CLOCK_READ) {
            return false;
        }
        let now = Instant::now();
        let is_due = self.load.commits && now - began >= Duration::from_millis(interval_ms);
        is_due || now >= self.until || bytes >= self.bytes_left || sys::stopped()
    }
}
