//! Partitions are added to a topic while producers and consumers run.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write;
use std::process::{Child, Stdio};
use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::internals::partition_for_key;
use ringlog_client::{ErrorKind, Record, Start};
use ringlog_kafka::Code;
use ringlog_kafka::messages::{CreatePartitionsRequest, CreatePartitionsTopic};

use crate::kafka::{Served, TIMEOUT};
use crate::support::process::ringlog;
use crate::support::wait::wait_until;

/// Starts a server of two shards with a topic of one partition, so that growth needs a connection
/// to another shard.
fn start() -> (Served, Client) {
    let served = Served::new(&[]);
    let client = Client::connect(&served.server.addresses[0]).unwrap();
    client.create_topic("g", 1, &[]).unwrap();
    (served, client)
}

fn grow(served: &Served, count: i32) {
    let topics = vec![CreatePartitionsTopic { name: "g".into(), count, assignments: None }];
    let grown = served.connect(0).ask(3, CreatePartitionsRequest { topics, ..Default::default() });
    assert_eq!(grown.results[0].error_code, Code::NONE);
}

/// A command that is killed when the test ends.
struct RunningCommand(Child);

impl RunningCommand {
    fn start(served: &Served, words: &str, output: &str) -> RunningCommand {
        let mut command = ringlog(&words.split(' ').collect::<Vec<_>>());
        command.env("RINGLOG_SERVER", &served.server.addresses[0]).stdin(Stdio::piped());
        command.stdout(File::create(served.dir.path().join(output)).unwrap());
        RunningCommand(command.stderr(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for RunningCommand {
    fn drop(&mut self) {
        let _ = self.0.kill(); // it may have ended already
        let _ = self.0.wait();
    }
}

#[test]
fn a_consumer_reads_added_partitions_from_their_start() {
    let (served, client) = start();
    let mut all = client.consumer("g").from(Start::Latest).open().unwrap();
    let mut chosen = client.consumer("g").partitions(&[0]).open().unwrap();
    grow(&served, 3);
    let mut producer = client.producer("g").open().unwrap();
    for (partition, value) in [(1, "a"), (1, "b"), (2, "c")] {
        producer.send(Record::new(value).partition(partition)).unwrap();
    }
    let mut values = BTreeSet::new();
    for _ in 0..3 {
        let record = all.recv_within(TIMEOUT).unwrap().expect("a record of an added partition");
        let position = all.positions().into_iter().find(|at| at.partition == record.partition);
        assert_eq!(position.map(|at| at.offset), Some(record.offset + 1));
        values.insert(record.text().into_owned());
    }
    assert_eq!(Vec::from_iter(values), ["a", "b", "c"]);
    assert_eq!(chosen.recv_within(Duration::from_millis(300)).unwrap(), None);
}

#[test]
fn a_producer_finds_an_added_partition_that_a_record_names() {
    let (served, client) = start();
    let mut producer = client.producer("g").open().unwrap();
    // In the first round the producer has no connection yet.
    for last in [1, 2] {
        let record = || Record::new("x").partition(last);
        assert_eq!(producer.send(record()).unwrap_err().kind(), ErrorKind::NoSuchTopic);
        grow(&served, last as i32 + 1);
        assert_eq!(producer.send(record()).unwrap().partition, last);
    }
}

#[test]
fn producers_spread_keys_over_added_partitions() {
    let (served, client) = start();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let on_tokio = runtime.block_on(async {
        let client = ringlog_client::Client::connect(&served.server.addresses[0]).await.unwrap();
        client.producer("g").open().await.unwrap()
    });
    let mut blocking = client.producer("g").open().unwrap();
    grow(&served, 12);
    let (record, wanted) = (("kitchen", "20.5"), partition_for_key(b"kitchen", 12));
    wait_until("both producers use the new count", || {
        let sent = [blocking.send(record), runtime.block_on(on_tokio.send(record))];
        sent.into_iter().all(|appended| appended.unwrap().partition == wanted)
    });
}

#[test]
fn commands_use_added_partitions() {
    let (served, client) = start();
    let read = |name: &str| fs::read_to_string(served.dir.path().join(name)).unwrap();
    client.producer("g").open().unwrap().send("skipped").unwrap();
    let _followers = [
        RunningCommand::start(&served, "consume g --follow --offset 1", "alone"),
        RunningCommand::start(&served, "consume g --follow --offset 1 --group x", "member"),
    ];
    let mut producer = RunningCommand::start(&served, "produce g --key-separator :", "summary");
    let (mut input, mut lines) = (producer.0.stdin.take().unwrap(), 0);
    let mut write_line = || {
        writeln!(input, "kitchen:{lines}").unwrap();
        lines += 1;
    };
    write_line();
    wait_until("the commands run", || read("alone") == "0\n" && read("member") == "0\n");

    grow(&served, 12);
    wait_until("the key has moved", || {
        write_line();
        client.offset_at("g", partition_for_key(b"kitchen", 12), &Start::Latest).unwrap() > 0
    });
    drop(input);
    assert!(producer.0.wait().unwrap().success());
    assert!(read("summary").starts_with(&format!("records acked: {lines},")));
    for name in ["alone", "member"] {
        wait_until(name, || read(name).lines().collect::<BTreeSet<_>>().len() == lines);
        assert_eq!(read(name).lines().count(), lines, "{name}");
    }
}
