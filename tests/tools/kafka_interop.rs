//! The ringlog side of `scripts/kafka_interop.sh`, which lets ringlog and a Kafka broker open each
//! other's directories. This program writes topics of many kinds; the script compares the answers
//! of both servers.
//!
//! - `kafka_interop ports` prints two free ports.
//! - `kafka_interop topics` prints the topics and their settings, for the broker to create.
//! - `kafka_interop write ADDRESS` creates and fills the topics in a ringlog server.
//! - `kafka_interop append ADDRESS` adds records to them.
//! - `kafka_interop answers ADDRESS FILE` looks up offsets: the file has a line "topic partition
//!   time" for each.

use std::fs::read_to_string;
use std::net::TcpListener;
use std::time::{Duration, SystemTime};

use ringlog_client::blocking::{Client, Producer};
use ringlog_client::{Error, Record};
use ringlog_wire::format::batch::Codec;
use ringlog_wire::format::builder::NewHeader;
use ringlog_wire::types::AckLevel;

const CODECS: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
/// Settings of all topics. A broker knows them, too. The small interval makes many index entries.
const COMMON: &[(&str, &str)] = &[
    ("index.interval.bytes", "512"),
    ("max.message.bytes", "262144"),
    ("retention.ms", "-1"),
    ("segment.bytes", "1048576"),
];
/// The new start of the topic whose first records are deleted. It lies in the first segment: if a
/// whole segment is below the log start, a broker searches that one for times and finds nothing.
const DELETED_BEFORE: i64 = 123;
const HOUR_MS: i64 = 3_600_000;

struct Topic {
    name: String,
    partitions: u32,
    more: &'static [(&'static str, &'static str)],
    kind: Kind,
}

#[derive(Copy, Clone)]
enum Kind {
    /// Records of every shape, compressed with one codec.
    Shapes(Codec),
    /// Timestamps that are far apart and out of order, so that segments roll by record time.
    Times,
    /// More records than one segment holds.
    Large,
}

fn topics() -> Vec<Topic> {
    let topic = |name: &str, partitions, more, kind| Topic {
        name: name.to_owned(),
        partitions,
        more,
        kind,
    };
    let shapes =
        |codec: Codec| topic(&format!("shapes-{}", codec.name()), 1, &[], Kind::Shapes(codec));
    let mut all: Vec<Topic> = CODECS.into_iter().map(shapes).collect();
    all.push(topic("times", 1, &[("segment.ms", "60000")], Kind::Times));
    all.push(topic("rolls", 3, &[], Kind::Large));
    all.push(topic("deleted", 1, &[], Kind::Large));
    let append_time = &[("message.timestamp.type", "LogAppendTime")];
    all.push(topic("append-time", 1, append_time, Kind::Shapes(Codec::Lz4)));
    all
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["ports"] => print_ports()?,
        ["topics"] => print_topics(),
        ["write", address] => write(&Client::connect(address)?)?,
        ["append", address] => append(&Client::connect(address)?)?,
        ["answers", address, file] => answer(&Client::connect(address)?, &read_to_string(file)?)?,
        _ => return Err("usage: see the head of tests/tools/kafka_interop.rs".into()),
    }
    Ok(())
}

fn print_ports() -> std::io::Result<()> {
    let free = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
    for listener in &free {
        println!("{}", listener.local_addr()?.port());
    }
    Ok(())
}

fn print_topics() {
    for topic in topics() {
        let configs: Vec<String> =
            COMMON.iter().chain(topic.more).map(|(key, value)| format!(" {key}={value}")).collect();
        println!("create {} {}{}", topic.name, topic.partitions, configs.concat());
    }
}

fn write(client: &Client) -> Result<(), Error> {
    for topic in topics() {
        let configs: Vec<(&str, &str)> = COMMON.iter().chain(topic.more).copied().collect();
        client.create_topic(&topic.name, topic.partitions, &configs)?;
        for partition in 0..topic.partitions {
            fill(client, &topic, partition, 1)?;
        }
    }
    let start = client.delete_records("deleted", 0, DELETED_BEFORE)?;
    assert_eq!(start, DELETED_BEFORE);
    Ok(())
}

fn append(client: &Client) -> Result<(), Error> {
    for topic in topics() {
        for partition in 0..topic.partitions {
            fill(client, &topic, partition, 2)?;
        }
    }
    Ok(())
}

fn fill(client: &Client, topic: &Topic, partition: u32, round: u8) -> Result<(), Error> {
    let (codec, batch_bytes) = match topic.kind {
        Kind::Shapes(codec) => (codec, 700),
        Kind::Times => (Codec::None, 200),
        Kind::Large => (Codec::None, 16 << 10),
    };
    let builder = client.producer(&topic.name).acks(AckLevel::Durable).compression(codec);
    let producer = builder.batch_bytes(batch_bytes).linger(Duration::from_secs(1)).open()?;
    let mut writer = PartitionWriter { producer, partition };
    match topic.kind {
        Kind::Shapes(_) => shapes(&mut writer, now_ms())?,
        Kind::Times => times(&mut writer, now_ms())?,
        Kind::Large => large(&mut writer, now_ms(), round)?,
    }
    writer.producer.flush()
}

struct PartitionWriter {
    producer: Producer,
    partition: u32,
}

impl PartitionWriter {
    /// Queues a record. The next flush reports its error.
    fn send(
        &mut self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[NewHeader<'_>],
        time: i64,
    ) -> Result<(), Error> {
        let mut record = value.map_or_else(Record::default, Record::new);
        if let Some(key) = key {
            record = record.key(key);
        }
        let record = record.headers(headers).timestamp_ms(time).partition(self.partition);
        self.producer.queue(record).map(drop)
    }
}

fn now_ms() -> i64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    now.map_or(0, |since| since.as_millis() as i64)
}

/// Sends keys and values that are null, empty or binary; lengths at which a varint gets longer;
/// headers of every kind; timestamps out of order, and a record without one.
fn shapes(writer: &mut PartitionWriter, now: i64) -> Result<(), Error> {
    let binary: Vec<u8> = (0..=255).collect();
    writer.send(None, None, &[], now)?;
    writer.send(Some(b""), Some(b""), &[], now - 5)?;
    writer.send(Some(&binary), Some(&binary), &[], now + 5)?;
    writer.send(Some("h\u{e9}\u{1f980}\"\\\n\t".as_bytes()), None, &[], -1)?;
    for len in [62_usize, 63, 64, 65, 127, 128, 8190, 8191, 8192, 8193, 20_000] {
        writer.send(None, Some(&noise(len)), &[], now - len as i64)?;
        writer.send(Some(&noise(len.min(200))), Some(b"v"), &[], now)?;
    }
    let many: Vec<(&[u8], Option<&[u8]>)> = vec![(b"n", Some(b"v")); 80];
    writer.send(None, Some(b"many headers"), &many, now)?;
    let odd: [(&[u8], Option<&[u8]>); 5] = [
        (b"twice", Some(b"1")),
        (b"twice", None),
        (b"", Some(b"")),
        ("\u{fc}".as_bytes(), Some(&binary)),
        (b"twice", Some(b"3")),
    ];
    writer.send(Some(b"odd headers"), None, &odd, now)?;
    writer.producer.flush()?;
    for at in 0..200_u32 {
        let text = format!("record {at} {}", "abc ".repeat((at % 17) as usize));
        let header: [(&[u8], Option<&[u8]>); 1] = [(b"at", Some(text.as_bytes()))];
        let headers = if at % 3 == 0 { &header[..] } else { &[] };
        let time = now + i64::from(at * 37 % 101);
        writer.send(Some(text.as_bytes()), Some(text.as_bytes()), headers, time)?;
    }
    Ok(())
}

/// Sends records whose timestamps jump back and forth by up to 400 days.
fn times(writer: &mut PartitionWriter, now: i64) -> Result<(), Error> {
    for at in 0..120_i64 {
        let back = [0, 400 * 24, 1, 90 * 24, 2, 30, 5, 0][(at / 10 % 8) as usize] * HOUR_MS;
        let time = now - back + (at * 7919 % 1000);
        writer.send(None, Some(format!("at {at}").as_bytes()), &[], time)?;
    }
    writer.send(None, Some(b"no time"), &[], -1)?;
    writer.send(None, Some(b"1970"), &[], 0)
}

fn large(writer: &mut PartitionWriter, now: i64, round: u8) -> Result<(), Error> {
    let records = if round == 1 { 2600 } else { 300 };
    for at in 0..records {
        let value = noise(900 + (at * 31 % 400) as usize);
        writer.send(Some(&i64::to_be_bytes(at)), Some(&value), &[], now + at * 3 - at % 50 * 20)?;
    }
    Ok(())
}

/// Makes bytes that hardly compress, and are always the same for a length. They are letters, so
/// that people can read a diff.
fn noise(len: usize) -> Vec<u8> {
    let mut state = len as u64 + 1;
    let letter = |_| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        b'a' + ((state >> 33) % 26) as u8
    };
    (0..len).map(letter).collect()
}

/// Prints each line "topic partition time" with the offset and the timestamp that the server found.
fn answer(client: &Client, questions: &str) -> Result<(), Box<dyn std::error::Error>> {
    for question in questions.lines() {
        let [topic, partition, time] = question.split(' ').collect::<Vec<_>>()[..] else {
            return Err(format!("{question:?} is not \"topic partition time\"").into());
        };
        let (offset, timestamp) = client.list_offsets(topic, partition.parse()?, time.parse()?)?;
        println!("{question} {offset} {timestamp}");
    }
    Ok(())
}
