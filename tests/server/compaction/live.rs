//! A real server compacts while producers write and consumers read.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime};

use ringlog::server::config::Flags;
use ringlog::server::{RunningServer, start};
use ringlog_client::{Isolation, Record, Start, blocking::Client};

use crate::support::compacted::{TOPICS, batches, stored_files};
use crate::support::golden::{copy_dir, golden};
use crate::support::wait::{STUCK_AFTER, wait_until};

/// The flags of a server that looks for work all the time.
fn eager(dir: &Path, defaults: &[&str]) -> Flags {
    Flags {
        data_dir: Some(vec![dir.into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(1),
        compaction_interval: Some("20ms".parse().unwrap()),
        topic_default: Some(defaults.iter().map(|one| one.parse().unwrap()).collect()),
        ..Flags::default()
    }
}

fn serve(dir: &Path, defaults: &[&str]) -> RunningServer {
    start(eager(dir, defaults)).unwrap()
}

/// Reads a topic to its end: a line for each record, as the files beside the logs have it.
fn read(client: &Client, topic: &str, isolation: Isolation) -> Vec<String> {
    let consumer = client.consumer(topic).isolation(isolation).stop_at_end().open().unwrap();
    let text = |bytes: Option<&[u8]>| {
        bytes.map_or("<null>".into(), |bytes| String::from_utf8(bytes.to_vec()).unwrap())
    };
    let line = |record: ringlog_client::ConsumerRecord| {
        let ms = record.time.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis();
        let (key, value) = (text(record.key.as_deref()), text(record.value.as_deref()));
        format!("{}\t{ms}\t{key}\t{value}", record.offset)
    };
    consumer.map(|record| line(record.unwrap())).collect()
}

#[test]
fn a_brokers_topics_are_compacted_as_the_broker_does_it() {
    let dir = tempfile::tempdir().unwrap();
    copy_dir(&golden("compaction/1-before"), dir.path());
    // Producer expiry also depends on the segment's mtime.
    for (topic, _) in TOPICS {
        for entry in fs::read_dir(dir.path().join(format!("{topic}-0"))).unwrap() {
            let file = fs::File::options().append(true).open(entry.unwrap().path()).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_000)).unwrap();
        }
    }
    let settings = [
        "cleanup.policy=compact",
        "segment.index.bytes=1200",
        "index.interval.bytes=512",
        "min.cleanable.dirty.ratio=0.01",
    ];
    let server = serve(dir.path(), &settings);
    let checkpoint = |dir: &Path| {
        let text = fs::read_to_string(dir.join("cleaner-offset-checkpoint")).unwrap();
        let mut rows: Vec<String> = text.lines().map(str::to_owned).collect();
        rows.sort();
        rows
    };
    let wanted = checkpoint(&golden("compaction/2-cleaned"));
    wait_until("all topics are compacted", || checkpoint(dir.path()) == wanted);
    let client = Client::connect(&server.addresses[0].to_string()).unwrap();
    for (topic, _) in TOPICS {
        for (isolation, name) in [
            (Isolation::ReadUncommitted, "read_uncommitted"),
            (Isolation::ReadCommitted, "read_committed"),
        ] {
            let stored = golden(&format!("compaction/2-cleaned-read/{topic}.{name}.tsv"));
            let wanted: Vec<String> =
                fs::read_to_string(stored).unwrap().lines().map(str::to_owned).collect();
            assert_eq!(read(&client, topic, isolation), wanted, "{topic}, {name}");
        }
    }
    drop(client);
    server.stop().unwrap();
    for (topic, _) in TOPICS {
        let left: BTreeMap<String, Vec<u8>> = fs::read_dir(dir.path().join(format!("{topic}-0")))
            .unwrap()
            .map(Result::unwrap)
            .map(|entry| {
                let name = entry.file_name().into_string().unwrap();
                (name, fs::read(entry.path()).unwrap())
            })
            .collect();
        assert_eq!(batches(&left), batches(&stored_files("2-cleaned", topic)), "{topic}");
    }
}

/// One record in `KEYS` has a key of its own, so a reader that reaches the end must see all such
/// records, whatever compaction does meanwhile. Any other may give way to a record beyond the end
/// at which the reader stops.
#[test]
fn readers_miss_nothing_while_segments_are_exchanged() {
    const KEYS: u64 = 40;
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path(), &[]);
    let address = server.addresses[0].to_string();
    let client = Client::connect(&address).unwrap();
    let settings = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "8192"),
        ("min.cleanable.dirty.ratio", "0"),
        ("delete.retention.ms", "0"),
        ("flush.policy", "os"),
    ];
    client.ensure_topic("t", 1, &settings).unwrap();
    let (acked, is_over) = (AtomicU64::new(0), AtomicBool::new(false));
    let compactions = || {
        let counters = client.stats().unwrap().counters;
        counters.iter().find(|(name, _)| name == "compactions").unwrap().1
    };
    std::thread::scope(|scope| {
        for start in [Start::Earliest, Start::Offset(0)] {
            let (acked, is_over, address) = (&acked, &is_over, address.as_str());
            scope.spawn(move || {
                let client = Client::connect(address).unwrap();
                while !is_over.load(Ordering::Acquire) {
                    let known = acked.load(Ordering::Acquire);
                    let consumer = client.consumer("t").from(start.clone()).stop_at_end();
                    let (mut kept, mut last) = (0, -1);
                    for record in consumer.open().unwrap() {
                        let record = record.unwrap();
                        assert!(record.offset > last, "{} behind {last}", record.offset);
                        last = record.offset;
                        let value: u64 = record.text().parse().unwrap();
                        if value.is_multiple_of(KEYS) {
                            assert_eq!(value, kept * KEYS, "a record is missing");
                            kept += 1;
                        }
                    }
                    assert!(kept >= known.div_ceil(KEYS), "{kept} among {known} records");
                }
            });
        }
        let mut producer = client.producer("t").open().unwrap();
        let (mut count, mut counted_at) = (0, Instant::now());
        for value in 0u64.. {
            let key = if value.is_multiple_of(KEYS) { value } else { value % KEYS };
            producer.send((key.to_string(), value.to_string())).unwrap();
            acked.store(value + 1, Ordering::Release);
            if value % 500 == 0 && compactions() > count {
                (count, counted_at) = (compactions(), Instant::now());
            }
            if count >= 30 || counted_at.elapsed() > STUCK_AFTER {
                break;
            }
        }
        is_over.store(true, Ordering::Release);
    });
    assert!(compactions() >= 30, "{}", compactions());
    // An offset that compaction has removed leads to the next record that is left.
    let mut from = client.consumer("t").from(Start::Offset(1)).stop_at_end().open().unwrap();
    assert_eq!(from.next().unwrap().unwrap().offset, KEYS as i64, "the first ones are outdated");
    // With nothing beyond the end, each key's last value is there too.
    let values: Vec<u64> = from.map(|record| record.unwrap().text().parse().unwrap()).collect();
    let end = acked.into_inner();
    assert!(values.ends_with(&Vec::from_iter(end - KEYS..end)), "{end}: {values:?}");
    drop(client);
    server.stop().unwrap();
}

#[test]
fn the_cleaners_threads_together_compact_every_partition() {
    const PARTITIONS: u32 = 9;
    let dir = tempfile::tempdir().unwrap();
    let flags = Flags { shards: Some(8), ..eager(dir.path(), &[]) };
    let server = start(flags).unwrap();
    let client = Client::connect(&server.addresses[0].to_string()).unwrap();
    let settings = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1024"),
        ("min.cleanable.dirty.ratio", "0"),
        ("flush.policy", "os"),
    ];
    client.ensure_topic("t", PARTITIONS, &settings).unwrap();
    let mut producer = client.producer("t").open().unwrap();
    for number in 0..50 * PARTITIONS {
        producer.send(Record::new("value").key("key").partition(number % PARTITIONS)).unwrap();
    }
    wait_until("every partition has lost its first record", || {
        let mut records = client.consumer("t").stop_at_end().open().unwrap();
        records.all(|record| record.unwrap().offset > 0)
    });
    drop((producer, client));
    server.stop().unwrap();
}
