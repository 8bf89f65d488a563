//! Reads the workload files of the OpenMessaging Benchmark (YAML).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_saphyr::UserMessageFormatter;

use super::long_run::LongRun;
use crate::commands::sweep::{self, Setting};
use crate::commands::user_file;
use crate::harness::workload::{Load, MixedLoad, ProduceWorkload};
use crate::load::stamps::STAMP_BYTES;
use crate::server::target::ServerSpec;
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

/// The settings of the OpenMessaging Benchmark's Kafka driver: `linger.ms` and
/// `max.in.flight.requests.per.connection`. Its `batch.size` is about the default of a load.
const LINGER: &str = "1ms";
const WINDOW: u32 = 5;
/// With many producers their batches are smaller, and take at most this much memory together.
const BATCHES_BYTES: f64 = 256e6;
/// That benchmark's keys are seven random bytes in base64.
const KEY_BYTES: u32 = 10;

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum KeyDistributor {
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

/// Opens a file by its path, or a built-in workload by its name and scales it to `shards`. The
/// flags in `given` override its load, unless `own` replaces that.
pub fn open(
    name: &str,
    own: Option<&Load>,
    given: &[Setting],
    target: &ServerSpec,
    shards: u32,
) -> Result<LongRun, String> {
    let built_in = BUILT_IN.iter().find(|it| it.0 == name);
    let open = || {
        let text =
            built_in.map_or_else(|| user_file::text(Path::new(name)), |it| Ok(it.2.into()))?;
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
        let load = own.map_or_else(|| file.load(given), |own| Ok(own.clone()))?;
        (file.partitions_per_topic, file.producers_per_topic) =
            (load.partitions, load.shape.connections);
        file.check()?;
        if own.is_some() || given.iter().any(|it| sweep::VALUE_FLAGS.contains(&it.name.as_str())) {
            (file.payload_file, file.randomized_payload_pool_size) = (None, None);
        }
        file.into_run(
            Path::new(name),
            ProduceWorkload::new(load, target.clone()),
            built_in.is_some(),
        )
    };
    open().map_err(|why| user_file::printable(format!("{name}: {why}")))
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

    fn is_pooled(&self) -> bool {
        self.use_randomized_payloads == Some(true)
    }

    fn load(&self, given: &[Setting]) -> Result<Load, String> {
        let has_keys = self.key_distributor.as_ref().is_some_and(|it| *it != KeyDistributor::NoKey);
        let random_share =
            if self.is_pooled() { self.random_bytes_ratio.unwrap_or(0.0) } else { 1.0 };
        let own = vec![
            Setting::new("rate", self.producer_rate),
            Setting::new("record", self.message_size),
            Setting::new("key", if has_keys { KEY_BYTES } else { 0 }),
            Setting::new("compressible", (100.0 - random_share * 100.0).round()),
            Setting::new("linger", LINGER),
            Setting::new("partitions", self.partitions_per_topic),
            Setting::new("connections", self.producers_per_topic),
            Setting::new("window", WINDOW),
        ];
        Load::parse(sweep::expand(&sweep::overridden(own, given))?[0].words())
    }

    fn into_run(
        self,
        path: &Path,
        mut workload: ProduceWorkload,
        is_cold: bool,
    ) -> Result<LongRun, String> {
        let unknown = self.unknown.keys().map(|key| format!("the unknown key {key:?} is ignored"));
        let mut changes: Vec<String> = unknown.collect();
        let size = self.message_size.max(STAMP_BYTES as u32);
        changes.extend(
            (size > self.message_size)
                .then(|| format!("values have {size} bytes, for their stamps")),
        );
        let value_file = match self.payload_file.as_ref().filter(|_| !self.is_pooled()) {
            Some(name) => find_payload(name, path, self.message_size, &mut changes)?,
            None => None,
        };
        let (records, producers) =
            (&mut workload.load.records, self.topics * self.producers_per_topic);
        let fitting = ((BATCHES_BYTES / f64::from(producers) / records.mean_bytes()) as u32).max(1);
        if fitting < records.batch {
            records.batch = fitting;
            changes.push(format!("so many producers get requests of {fitting} records"));
        }
        let usual = MixedLoad::default();
        let mixed = MixedLoad {
            topics: self.topics as usize,
            subscriptions: self.subscriptions_per_topic as usize,
            consumers: self.consumer_per_subscription.min(self.partitions_per_topic) as usize,
            has_random_keys: self.key_distributor == Some(KeyDistributor::RandomNano),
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
        workload.mixed = Some(mixed);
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
