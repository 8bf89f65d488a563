//! The values that the model test gives to each topic setting.

use ringlog_engine::io::sim::Prng;

/// Every setting, sorted by name, with values that make a difference in a log of a few kilobytes
/// and seconds.
pub const VALUES: &[(&str, &[&str])] = &[
    ("cleanup.policy", &["compact", "compact", "compact,delete", "delete"]),
    ("compression.gzip.level", &["1", "9"]),
    ("compression.lz4.level", &["1", "17"]),
    ("compression.type", &["producer", "uncompressed", "gzip", "lz4", "snappy", "zstd"]),
    ("compression.zstd.level", &["-5", "1"]),
    ("delete.retention.ms", &["0", "0", "200", "3000"]),
    ("file.delete.delay.ms", &["0", "100"]),
    ("flush.messages", &["1", "7"]),
    ("flush.ms", &["0", "5"]),
    (
        "flush.policy",
        &["each", "group", "group:300us", "dsync", "os", "os", "bytes:900", "interval:5ms"],
    ),
    ("follower.replication.throttled.replicas", &["*"]),
    ("index.interval.bytes", &["0", "100", "1000000"]),
    ("leader.replication.throttled.replicas", &["0:1"]),
    ("local.retention.bytes", &["1"]),
    ("local.retention.ms", &["1"]),
    ("max.compaction.lag.ms", &["1", "400", "100000"]),
    ("max.message.bytes", &["300", "1000"]),
    ("message.downconversion.enable", &["false"]),
    ("message.timestamp.after.max.ms", &["0"]),
    ("message.timestamp.before.max.ms", &["0", "1000"]),
    ("message.timestamp.type", &["CreateTime", "LogAppendTime"]),
    ("min.cleanable.dirty.ratio", &["0", "0", "0.2", "0.9"]),
    ("min.compaction.lag.ms", &["0", "300", "100000"]),
    ("min.insync.replicas", &["2"]),
    ("preallocate", &["true", "false"]),
    // The mix has the other value, because it needs a store and another promise.
    ("remote.acks", &["false"]),
    ("remote.copy.lag.bytes", &["1"]),
    ("remote.copy.lag.ms", &["1"]),
    ("remote.log.copy.disable", &["true"]),
    ("remote.log.delete.on.disable", &["true"]),
    ("remote.storage.enable", &["false"]),
    ("retention.bytes", &["-1", "-1", "0", "4000"]),
    ("retention.ms", &["-1", "-1", "300", "3000"]),
    ("segment.bytes", &["1024", "1024", "2500", "20000"]),
    ("segment.index.bytes", &["4", "40", "400", "4000"]),
    ("segment.jitter.ms", &["100"]),
    ("segment.ms", &["1", "500"]),
    ("unclean.leader.election.enable", &["true"]),
];

/// The settings that decide which records stay. They are chosen more often.
const DECISIVE: [&str; 7] = [
    "cleanup.policy",
    "cleanup.policy",
    "cleanup.policy",
    "delete.retention.ms",
    "flush.policy",
    "min.compaction.lag.ms",
    "retention.ms",
];

/// The name of a setting, and its new value or `None` for its default.
pub type Change = (&'static str, Option<&'static str>);

/// Chooses one alteration. The server refuses it if the settings would contradict each other.
pub fn random_changes(prng: &mut Prng) -> Vec<Change> {
    let mut changes = Vec::new();
    let decisive = DECISIVE[prng.below(DECISIVE.len() as u64) as usize];
    for (name, values) in VALUES {
        if *name != decisive && prng.below(14) > 0 {
            continue;
        }
        if name.starts_with("flush.") {
            // A topic may have only one of these.
            changes.extend(["flush.messages", "flush.ms", "flush.policy"].map(|name| (name, None)));
        }
        changes.push((*name, values.get(prng.below(values.len() as u64 + 1) as usize).copied()));
    }
    changes
}

/// The settings with which a tiered topic begins, and to which it often returns.
pub const TIERED: [Change; 5] = [
    ("cleanup.policy", Some("delete")),
    ("local.retention.bytes", Some("1")),
    ("remote.log.copy.disable", None),
    ("remote.storage.enable", Some("true")),
    ("retention.bytes", None),
];

/// Chooses one alteration of a tiered topic.
pub fn random_tiering_changes(prng: &mut Prng) -> Vec<Change> {
    let off = ("remote.storage.enable", Some("false"));
    match prng.below(10) {
        0..=2 => TIERED.to_vec(),
        3 => vec![off, ("remote.log.delete.on.disable", Some("true"))],
        4 => vec![("cleanup.policy", Some("compact"))],
        _ => random_changes(prng),
    }
}
