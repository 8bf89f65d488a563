//! Sets up the topics and flows of the workloads that run on the mixed load.

use std::io;
use std::rc::Rc;

use super::workload::{BackgroundLoad, EndToEndWorkload, LAGS, MixedLoad, ProduceWorkload};
use crate::drivers::backlog::Backlog;
use crate::drivers::endtoend::{EndToEndDriver, FlowPlan};
use crate::drivers::produce::ProduceMode;
use crate::drivers::sustained::SustainedDriver;
use crate::load::batches::BatchSet;
use crate::load::closed_loop::ClosedLoopClient;
use crate::load::mixed::plan::{Production, Reading};
use crate::load::records::{RecordSpec, SizeRange};
use crate::load::{Concurrency, batches};
use crate::server::instance::{BenchTopic, PartitionAddr, ServerUnderTest};
use crate::server::target::ServerSpec;

/// Settings that keep a topic under constant compaction while it is written.
const COMPACTED: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("segment.bytes", "16777216"),
    ("min.cleanable.dirty.ratio", "0.01"),
];
/// The size of a batch to one of many partitions.
const CROWD_BYTES: usize = 256;

/// Consumers that read the newest `bytes` of a log.
pub fn reader(log: &Backlog, consumers: usize, bytes: u64) -> FlowPlan {
    let behind = (bytes as f64 * log.records_per_byte) as i64;
    FlowPlan { partitions: log.topic.locations.clone(), consumers, behind, ..FlowPlan::default() }
}

/// Creates a topic with many partitions, and appends to each of them once. The server creates files
/// on first use, and no trial should measure that.
pub fn crowd(
    server: &ServerUnderTest,
    target: &ServerSpec,
    partitions: u32,
    cpu: Option<usize>,
) -> io::Result<BenchTopic> {
    let topic = server.topic(target, "crowd", partitions, &batches::build(CROWD_BYTES), &[]);
    // A running server has limits that the run cannot raise.
    let topic = topic.map_err(|error| {
        let is_refused = !target.is_managed() && error.kind() == io::ErrorKind::Other;
        let kind = if is_refused { io::ErrorKind::Unsupported } else { error.kind() };
        let why = format!("the server did not create {partitions} partitions: {error}");
        io::Error::new(kind, why.trim_end_matches('.'))
    })?;
    ClosedLoopClient::connect(Concurrency { connections: 64, window: 1 }, cpu, &topic.endpoints)?;
    Ok(topic)
}

pub fn endtoend(
    server: Rc<ServerUnderTest>,
    row: &EndToEndWorkload,
    backlog: Option<Rc<Backlog>>,
    crowd: Option<Rc<BenchTopic>>,
) -> io::Result<EndToEndDriver> {
    let EndToEndWorkload { load, target, beside, pace, behind, .. } = row;
    let consumers = row.readers.unwrap_or(1) as usize;
    let create = |name, partitions, settings| server.create(target, name, partitions, settings);
    let mut live = match backlog.as_ref().zip(*behind) {
        Some((log, bytes)) => reader(log, consumers, bytes),
        None => {
            let count = if row.same_shard { server.shard_count()? as u32 } else { load.partitions };
            let partitions = create("live", count, &[])?;
            FlowPlan { partitions, consumers, ..FlowPlan::default() }
        }
    };
    live.production = load.production(None)?;
    // A background producer sends batches of about `bytes` bytes.
    let producer = |partitions: Vec<PartitionAddr>, bytes, key, window| {
        let batches = batches::build(bytes);
        let rate = pace.map(|pace| (pace as f64 * batches.records_per_byte()).max(1.0));
        let records = RecordSpec { key: SizeRange { low: key, high: key }, ..batches.records };
        let production = Production { window, ..Production::of(&records, None, rate)? };
        io::Result::Ok(Some(FlowPlan { partitions, production, ..FlowPlan::default() }))
    };
    let mut background = match (beside, &backlog, crowd) {
        (BackgroundLoad::Flood, ..) => producer(create("flood", 1, &[])?, 64 << 10, 0, 16)?,
        (BackgroundLoad::Compaction, ..) => {
            producer(create("compacted", 1, &COMPACTED)?, 64 << 10, 16, 16)?
        }
        (BackgroundLoad::Gzip, ..) => {
            let topic = create("gzip", 1, &[("compression.type", "producer")])?;
            Some(bulk_producers(topic, "gzip", *pace)?)
        }
        (BackgroundLoad::Recompression, ..) => {
            let topic = create("recompressed", 1, &[("compression.type", "gzip")])?;
            Some(bulk_producers(topic, "none", *pace)?)
        }
        (BackgroundLoad::ColdReader | BackgroundLoad::HotReader, Some(log), _) => {
            let is_cold = *beside == BackgroundLoad::ColdReader;
            let reading = Reading::of(row.timed || !is_cold, is_cold);
            let plan = reader(log, consumers, row.lag.unwrap_or(u64::MAX));
            let length = (log.bytes / LAGS) as f64 * log.records_per_byte;
            let ends_behind = row.lag.map_or(0, |_| (plan.behind - length as i64).max(0));
            Some(FlowPlan { read_pace: *pace, reading, ends_behind, ..plan })
        }
        // Only the partitions on the shards of the live records disturb those.
        (.., Some(crowd)) => {
            let is_shared = |addr| live.partitions.iter().any(|one| one.addr == addr);
            let own = crowd.locations.iter().filter(|one| is_shared(one.addr));
            producer(own.cloned().collect(), CROWD_BYTES, 0, 64)?
        }
        _ => None,
    };
    if row.same_shard {
        keep_one_shard(&mut live, background.as_mut())?;
    }
    let is_cold = row.lag.is_none().then_some(row.cold || *beside == BackgroundLoad::ColdReader);
    let is_compacted = *beside == BackgroundLoad::Compaction;
    let awaits_checkpoints = row.same_shard && *beside != BackgroundLoad::Partitions;
    Ok(EndToEndDriver {
        server,
        live,
        beside: background,
        backlog,
        is_cold,
        is_compacted,
        awaits_checkpoints,
    })
}

/// Producers of compressible batches that just fit the default `max.message.bytes`. `pace` counts
/// uncompressed bytes.
fn bulk_producers(
    partitions: Vec<PartitionAddr>,
    codec: &str,
    pace: Option<u64>,
) -> io::Result<FlowPlan> {
    let records =
        RecordSpec { compressible: 75, codec: codec.into(), ..RecordSpec::plain(1024, 900) };
    let rate = pace.map(|pace| (pace as f64 / records.sizes().mean()).max(1.0));
    let prebuilt = Some(batches::from_spec(&records)?.all[0].to_vec());
    let production =
        Production { producers: 4, window: 2, prebuilt, ..Production::of(&records, None, rate)? };
    Ok(FlowPlan { partitions, production, ..FlowPlan::default() })
}

/// Keeps one live partition, and the background's partitions on the same shard or broker.
fn keep_one_shard(live: &mut FlowPlan, background: Option<&mut FlowPlan>) -> io::Result<()> {
    if let Some(FlowPlan { partitions, .. }) = background {
        live.partitions.retain(|own| partitions.iter().any(|other| other.addr == own.addr));
        let Some(own) = live.partitions.first() else {
            let why = "the server put the two loads on different shards or brokers";
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        };
        partitions.retain(|other| other.addr == own.addr);
    }
    live.partitions.truncate(1);
    Ok(())
}

/// Small batches for the frames of a topic whose producers build their own.
pub fn unused_batches() -> BatchSet {
    batches::build(0)
}

pub fn sustained(
    server: Rc<ServerUnderTest>,
    first: &BenchTopic,
    row: &ProduceWorkload,
    load: &MixedLoad,
) -> io::Result<ProduceMode> {
    let mut topics = vec![first.locations.clone()];
    for _ in 1..load.topics {
        topics.push(server.create(&row.target, "bench", row.load.partitions, &[])?);
    }
    let mut production =
        Production { has_random_keys: load.has_random_keys, ..row.load.production(load.values)? };
    if load.is_step {
        production.window = row.load.shape.window as usize;
    }
    if let Some(file) = &load.value_file {
        let (mut value, len) = (std::fs::read(file)?, production.values[0].len());
        value.resize(len, 0);
        production.values = vec![value];
    }
    let (load, is_used) = (load.clone(), false.into());
    Ok(ProduceMode::Sustained(Rc::new(SustainedDriver {
        server,
        topics,
        load,
        production,
        is_used,
    })))
}
