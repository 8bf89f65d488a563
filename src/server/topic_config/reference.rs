//! Generates the manual's page of topic settings from their table.

use super::table::{Effect, SETTINGS, Setting};
use super::value::{SettingKind, SettingUnit};

const INTRODUCTION: &str = "\
# Topic settings

This page is generated from the server's table of settings. They have Kafka's names and defaults;
`flush.policy` and `remote.acks` are ringlog's own. Give one with `--config KEY=VALUE` to
`ringlog topic create` or `ringlog topic alter`, or for all topics with
`ringlog serve --topic-default KEY=VALUE`. A size may be written as `64MiB`, and a time as `10s`.
[A change](../internals/recovery.md#changing-a-topics-settings) needs no restart.

| Setting | Default | Values | Meaning |
|---|---|---|---|
";

/// The meaning of each setting that has an effect, in the order of the table.
const MEANINGS: &str = "\
cleanup.policy: Old records are deleted by retention, \
    [compacted](../operating.md#log-compaction), or both.
compression.gzip.level: The level with which the server recompresses batches to gzip.
compression.lz4.level: It has no effect, because the server recompresses to lz4 only at the fast \
    level.
compression.type: The codec of stored batches. `producer` keeps the producer's, which spares \
    the server a recompression. It still decompresses each batch to validate it.
compression.zstd.level: The level with which the server recompresses batches to zstd.
delete.retention.ms: Compaction keeps a tombstone for this long, so that consumers can see it.
file.delete.delay.ms: The files of a deleted segment stay on the disk for this long.
flush.messages: At most this many acked records are unflushed. A durable `flush.policy` meets \
    that anyway, and a weaker one is tightened.
flush.ms: The same for a bound in time.
flush.policy: It decides [what an ack means](../durability.md#flush-policies).
index.interval.bytes: The offset index gets an entry after this many bytes of records.
local.retention.bytes: Copied segments beyond this size are [evicted](../tiering.md#settings). \
    -2 stands for `retention.bytes`.
local.retention.ms: The same by age. -2 stands for `retention.ms`.
max.compaction.lag.ms: A log is compacted once a record has waited this long, however little is \
    dirty.
max.message.bytes: The largest batch, after compression.
message.timestamp.after.max.ms: A record whose timestamp is further in the future is refused.
message.timestamp.before.max.ms: A record whose timestamp is further in the past is refused.
message.timestamp.type: A record's timestamp is its producer's, or the time of its append.
min.cleanable.dirty.ratio: A log is compacted once this share of it has not been compacted yet.
min.compaction.lag.ms: Compaction leaves younger records alone.
preallocate: Segments reserve their space with `fallocate`, unless `--prealloc` asks for more.
remote.acks: Acks [wait for the bucket](../failover.md#acks-that-wait-for-the-bucket). It is on \
    with `--standby-after`.
remote.log.copy.disable: Copying and eviction pause.
remote.log.delete.on.disable: It allows turning `remote.storage.enable` off, which deletes the copy.
remote.storage.enable: The topic is [copied to the bucket](../tiering.md). It is on for a topic \
    that is created with `--remote`.
retention.bytes: The oldest segments of a partition beyond this size are deleted. -1 is no limit.
retention.ms: [Older segments](../operating.md#retention) are deleted. -1 keeps them for ever.
segment.bytes: A segment rolls at this size.
segment.index.bytes: A segment rolls when an index reaches this size.
segment.jitter.ms: Up to this much is taken from `segment.ms`, so that partitions do not roll \
    together.
segment.ms: A segment rolls at this age.";

fn values(kind: SettingKind) -> String {
    match kind {
        SettingKind::Int { low, high, unit } => {
            let unit = match unit {
                SettingUnit::None => "a number",
                SettingUnit::Bytes => "bytes",
                SettingUnit::Millis => "milliseconds",
            };
            let low = if low > i64::MIN { format!(" from {low}") } else { String::new() };
            let high = if high < i64::MAX { format!(" to {high}") } else { String::new() };
            format!("{unit}{low}{high}")
        }
        SettingKind::GzipLevel => "1 to 9, or -1 for the codec's default".into(),
        SettingKind::Ratio => "0 to 1".into(),
        SettingKind::Flag => "true, false".into(),
        SettingKind::OneOf(names) => names.join(", "),
        SettingKind::List(names) => format!("a list of {}", names.join(", ")),
        SettingKind::Replicas => "a list of replicas".into(),
        SettingKind::Policy => "a flush policy".into(),
    }
}

fn row(Setting { name, kind, default, effect }: &Setting) -> String {
    let own = MEANINGS.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    let meaning = match effect {
        Effect::Applied => own.unwrap_or_else(|| panic!("{name} lacks its meaning")).to_string(),
        Effect::None(why) | Effect::Removed(why) => format!("It has no effect: {why}."),
    };
    format!("| `{name}` | {default} | {} | {meaning} |\n", values(*kind))
}

#[test]
fn the_page_of_topic_settings_is_current() {
    let page = INTRODUCTION.to_string() + &SETTINGS.iter().map(row).collect::<String>();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/topic-settings.md");
    if std::env::var_os("RINGLOG_WRITE_REFERENCE").is_some() {
        std::fs::write(path, &page).unwrap();
    }
    let is_current = std::fs::read_to_string(path).unwrap() == page;
    assert!(is_current, "{path} is old: repeat this with RINGLOG_WRITE_REFERENCE=1");
}
