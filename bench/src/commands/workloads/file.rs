//! Reads the workload files of the OpenMessaging Benchmark (YAML).

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_saphyr::UserMessageFormatter;

use super::WorkloadArgs;
use super::long_run::LongRun;
use crate::harness::workload::{ConnectionArgs, MixedLoad, ProduceWorkload};
use crate::load::mixed::stamps::STAMP_BYTES;
use crate::load::records::{RecordSpec, SizeRange};
use crate::text::{counted, thousands};
use crate::units::DURATION_MAX_S;

/// Each name with its description and its file. The rates and backlogs are those for one shard.
pub const BUILT_IN: [(&str, &str, &str); 3] = [
    (
        "tailing",
        "Producers, and consumers that keep up",
        include_str!("../../../experiments/tailing.yaml"),
    ),
    (
        "fan-out",
        "Eight subscriptions read every record",
        include_str!("../../../experiments/fan-out.yaml"),
    ),
    (
        "backlog",
        "Consumers catch up from the disk",
        include_str!("../../../experiments/backlog.yaml"),
    ),
];

const FILE_BYTES_MAX: u64 = 1 << 20;
/// The settings of the OpenMessaging Benchmark's Kafka driver: `linger.ms`, `batch.size` less some
/// headroom, and `max.in.flight.requests.per.connection`.
pub const LINGER: Duration = Duration::from_millis(1);
pub const BATCH_BYTES: u64 = 1_000_000;
const WINDOW: u32 = 5;
/// With many producers their batches are smaller, and take at most this much memory together.
const BATCHES_BYTES: u64 = 256 << 20;
/// That benchmark's keys are seven random bytes in base64.
const KEY_BYTES: u32 = 10;
/// An upper bound of the bytes that a batch needs for a record, besides its value.
const RECORD_OVERHEAD: u64 = 24;

#[derive(Deserialize, Default, PartialEq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum KeyDistributor {
    #[default]
    NoKey,
    KeyRoundRobin,
    RandomNano,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WorkloadFile {
    name: Option<String>,
    topics: u32,
    partitions_per_topic: u32,
    message_size: u32,
    producers_per_topic: u32,
    producer_rate: f64,
    subscriptions_per_topic: u32,
    consumer_per_subscription: u32,
    test_duration_minutes: f64,
    warmup_duration_minutes: Option<f64>,
    key_distributor: Option<KeyDistributor>,
    payload_file: Option<PathBuf>,
    use_randomized_payloads: Option<bool>,
    random_bytes_ratio: Option<f64>,
    randomized_payload_pool_size: Option<u32>,
    #[serde(rename = "consumerBacklogSizeGB")]
    backlog_gib: Option<f64>,
    backlog_drain_ratio: Option<f64>,
    #[serde(flatten)]
    unknown: BTreeMap<String, IgnoredAny>,
}

pub fn is_workload(name: &str) -> bool {
    let lower = name.to_lowercase();
    lower.ends_with(".yaml") || lower.ends_with(".yml") || BUILT_IN.iter().any(|it| it.0 == name)
}

/// Opens a file by its path, or a built-in workload by its name and scales it to `shards`.
pub fn open(name: &str, flags: &WorkloadArgs, shards: u32) -> Result<LongRun, String> {
    let built_in = BUILT_IN.iter().find(|it| it.0 == name);
    let open = || {
        let mut bytes = built_in.map_or(Vec::new(), |it| it.2.into());
        if built_in.is_none() {
            let file = std::fs::File::open(name).map(|file| file.take(FILE_BYTES_MAX + 1));
            file.and_then(|mut file| file.read_to_end(&mut bytes)).map_err(|it| it.to_string())?;
        }
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err("it has more than 1 MiB, so it is not a workload file".to_string());
        }
        let text = ringlog_client::internals::files::text(&bytes).map_err(|why| why.to_string())?;
        if text.trim().is_empty() {
            return Err("it is empty; docs/workloads.md lists the keys of a workload".into());
        }
        let for_users = |why: serde_saphyr::Error| why.render_with_formatter(&UserMessageFormatter);
        let mut file: WorkloadFile = serde_saphyr::from_str(&text).map_err(for_users)?;
        if built_in.is_some() {
            file.producer_rate *= f64::from(shards);
            file.backlog_gib = file.backlog_gib.map(|gib| gib * f64::from(shards));
            file.producers_per_topic = file.producers_per_topic.max(shards);
            file.consumer_per_subscription = file.consumer_per_subscription.max(shards);
        }
        file.check()?;
        file.into_run(Path::new(name), flags, built_in.is_some())
    };
    let printable = |why: String| why.replace(|it: char| it.is_control() && it != '\n', "?");
    open().map_err(|why| printable(format!("{name}: {why}")))
}

impl WorkloadFile {
    fn check(&self) -> Result<(), String> {
        let [topics, partitions, producers, subscriptions, consumers] = [
            self.topics,
            self.partitions_per_topic,
            self.producers_per_topic,
            self.subscriptions_per_topic,
            self.consumer_per_subscription,
        ]
        .map(f64::from);
        let clients = topics * (producers + subscriptions * consumers.min(partitions));
        let sequences = topics * partitions * producers * (subscriptions + 1.0);
        let minutes_max = DURATION_MAX_S / 60.0;
        let limits = [
            ("topics x partitionsPerTopic", topics * partitions, 1.0, 1e4),
            ("producersPerTopic", producers, 1.0, 1e4),
            ("consumerPerSubscription", consumers, subscriptions.min(1.0), 1e4),
            ("the number of producers and consumers", clients, 1.0, 1e4),
            ("partitions x producers x (subscriptions + 1)", sequences, 1.0, 1e8),
            ("messageSize", self.message_size.into(), 0.0, 1_048_576.0),
            ("producerRate", self.producer_rate, self.producer_rate.ceil().clamp(0.0, 1.0), 1e8),
            ("testDurationMinutes", self.test_duration_minutes, 0.0, minutes_max),
            (
                "warmupDurationMinutes",
                self.warmup_duration_minutes.unwrap_or(0.0),
                0.0,
                minutes_max,
            ),
            ("randomBytesRatio", self.random_bytes_ratio.unwrap_or(0.0), 0.0, 1.0),
            ("consumerBacklogSizeGB", self.backlog_gib.unwrap_or(0.0), 0.0, 1e6),
            ("backlogDrainRatio", self.backlog_drain_ratio.unwrap_or(1.0), 0.0, 1.0),
        ];
        match limits.into_iter().find(|(_, value, low, high)| !(*low..=*high).contains(value)) {
            Some((what, value, low, high)) => Err(format!(
                "{what} is {value}, and the limit is {low} to {}",
                thousands(high as i64)
            )),
            None => Ok(()),
        }
    }

    fn into_run(self, path: &Path, flags: &WorkloadArgs, is_cold: bool) -> Result<LongRun, String> {
        let unknown = self.unknown.keys().map(|key| format!("the unknown key {key:?} is ignored"));
        let mut changes: Vec<String> = unknown.collect();
        let size = self.message_size.max(STAMP_BYTES as u32);
        changes.extend(
            (size > self.message_size)
                .then(|| format!("values have {size} bytes, for their stamps")),
        );
        let is_pooled = self.use_randomized_payloads == Some(true);
        let value_file = match self.payload_file.as_ref().filter(|_| !is_pooled) {
            Some(name) => find_payload(name, path, self.message_size, &mut changes)?,
            None => None,
        };
        let producers = u64::from(self.topics * self.producers_per_topic);
        let wanted = flags.batch_size.unwrap_or(BATCH_BYTES);
        let bytes = wanted.min(BATCHES_BYTES / producers);
        let batch = bytes / (u64::from(size) + RECORD_OVERHEAD);
        changes.extend(
            (bytes < wanted)
                .then(|| format!("so many producers get batches of {}", crate::text::size(bytes))),
        );
        let keys = self.key_distributor.unwrap_or_default();
        let key = if keys == KeyDistributor::NoKey { 0 } else { KEY_BYTES };
        let random_share = if is_pooled { self.random_bytes_ratio.unwrap_or(0.0) } else { 1.0 };
        let records = RecordSpec {
            key: SizeRange { low: key, high: key },
            compressible: (100.0 - random_share * 100.0).round() as u8,
            codec: flags.codec.clone().unwrap_or("none".into()),
            ..RecordSpec::plain(size, batch.max(1) as u32)
        };
        let usual = MixedLoad::default();
        let mixed = MixedLoad {
            topics: self.topics as usize,
            subscriptions: self.subscriptions_per_topic as usize,
            consumers: self.consumer_per_subscription.min(self.partitions_per_topic) as usize,
            has_random_keys: keys == KeyDistributor::RandomNano,
            linger: Some(flags.linger.unwrap_or(LINGER)),
            values: self.randomized_payload_pool_size.map(|it| it as usize),
            value_file,
            warm_up_s: self.warmup_duration_minutes.unwrap_or(1.0) * 60.0,
            backlog: (self.backlog_gib.unwrap_or(0.0) * f64::from(1 << 30)) as u64,
            drain_ratio: self.backlog_drain_ratio.unwrap_or(1.0),
            is_cold,
            ..usual
        };
        let idle =
            (self.consumer_per_subscription as usize - mixed.consumers) * mixed.subscriptions;
        changes.extend(
            (idle > 0).then(|| {
                format!("{} of a topic would have no partition", counted(idle, "consumer"))
            }),
        );
        let shape = ConnectionArgs { connections: self.producers_per_topic, window: WINDOW };
        let rate = (self.producer_rate > 0.0).then_some(self.producer_rate);
        let usual = ProduceWorkload::new(records, flags.target.clone(), rate, shape);
        let workload =
            ProduceWorkload { partitions: self.partitions_per_topic, mixed: Some(mixed), ..usual };
        let stem = || path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let name = self.name.unwrap_or_else(stem).replace(char::is_control, " ");
        Ok(LongRun {
            name,
            workload,
            seconds: self.test_duration_minutes * 60.0,
            rounds: 1,
            space: 0,
            changes,
        })
    }
}

/// The path is relative to the root of that benchmark's repository, so it is looked for in the
/// current directory and in each one above the workload file.
fn find_payload(
    name: &Path,
    workload: &Path,
    size: u32,
    changes: &mut Vec<String>,
) -> Result<Option<PathBuf>, String> {
    let workload = workload.canonicalize().unwrap_or_default();
    let dirs = [Path::new("")].into_iter().chain(workload.ancestors().skip(1));
    let found = dirs.map(|dir| dir.join(name)).find(|path| path.is_file());
    match found.as_ref().and_then(|path| path.metadata().ok()).map(|file| file.len()) {
        None => changes.push(format!("the values are random, because {name:?} was not found")),
        Some(len) if len != u64::from(size) => {
            return Err(format!("payloadFile {name:?} has {len} bytes, but messageSize is {size}"));
        }
        Some(_) => {}
    }
    Ok(found)
}
