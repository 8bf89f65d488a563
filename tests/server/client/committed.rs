//! From logs with transactions, consumers get exactly what Kafka's consumer gets: in both isolation
//! levels, and through each client API. If the server cannot tell what was aborted, they say so.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime};

use crate::support::golden::{copy_dir, golden};
use crate::support::one_shard::{client, serve};
use crate::support::written;
use ringlog::server::RunningServer;
use ringlog_client::blocking::Client;
use ringlog_client::{ConsumerBuilder, ConsumerRecord, Isolation, Start};
use ringlog_wire::errors::ErrorCode;

const STATES: [&str; 4] = ["1-before", "2-cleaned", "3-more", "4-cleaned"];
const TOPICS: [&str; 2] = ["comp-transactions", "comp-txdrop"];
const LEVELS: [(Isolation, &str); 2] =
    [(Isolation::ReadUncommitted, "uncommitted"), (Isolation::ReadCommitted, "committed")];

/// Starts a server on a copy of a broker's data directory.
fn serve_copy(state: &str, prepare: impl FnOnce(&Path)) -> (RunningServer, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    copy_dir(&golden("compaction").join(state), dir.path());
    prepare(dir.path());
    (serve(dir.path()), dir)
}

/// The records that Kafka's consumer read, a line each: offset, time, key and value.
fn wanted(state: &str, topic: &str, level: &str) -> Vec<String> {
    let name = format!("compaction/{state}-read/{topic}.read_{level}.tsv");
    fs::read_to_string(golden(&name)).unwrap().lines().map(str::to_owned).collect()
}

fn line(offset: i64, ms: i64, key: Option<&[u8]>, value: Option<&[u8]>) -> String {
    let text = |bytes: Option<&[u8]>| {
        bytes.map_or("<null>".into(), |bytes| String::from_utf8(bytes.to_vec()).unwrap())
    };
    format!("{offset}\t{ms}\t{}\t{}", text(key), text(value))
}

fn line_of(record: &ConsumerRecord) -> String {
    let since = record.time.duration_since(SystemTime::UNIX_EPOCH).unwrap();
    line(record.offset, since.as_millis() as i64, record.key.as_deref(), record.value.as_deref())
}

fn reader(client: &Client, topic: &str, level: Isolation) -> ConsumerBuilder<Client> {
    client.consumer(topic).isolation(level).stop_at_end()
}

fn all(builder: ConsumerBuilder<Client>) -> Vec<String> {
    builder.open().unwrap().map(|record| line_of(&record.unwrap())).collect()
}

async fn read_async(address: &str, topic: &str, level: Isolation) -> Vec<String> {
    let client = ringlog_client::Client::connect(address).await.unwrap();
    let builder = client.consumer(topic).isolation(level).stop_at_end();
    let (mut consumer, mut read) = (builder.open().await.unwrap(), Vec::new());
    while let Some(record) = consumer.recv().await.unwrap() {
        read.push(line_of(&record));
    }
    read
}

/// This covers logs before and after compaction, which removes aborted records, their markers, and
/// at last their lines in the index.
#[test]
fn every_client_reads_what_kafkas_consumer_reads() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    for state in STATES {
        let (server, _dir) = serve_copy(state, |_| {});
        let address = server.addresses[0].to_string();
        let client = client(&server);
        for (topic, (level, name)) in TOPICS.iter().flat_map(|topic| LEVELS.map(|l| (*topic, l))) {
            let (what, wanted) = (format!("{state} {topic} {name}"), wanted(state, topic, name));
            let builder = || reader(&client, topic, level);
            assert_eq!(all(builder()), wanted, "{what}, blocking");
            for bytes in [1, 300] {
                assert_eq!(
                    all(builder().fetch_bytes(bytes)),
                    wanted,
                    "{what}, {bytes} bytes a fetch"
                );
            }
            // Reading may begin in the middle of a transaction.
            let end = builder().from(Start::Latest).open().unwrap().positions()[0].offset;
            for from in 0..=end {
                let offset = |line: &&String| line.split('\t').next().unwrap().parse::<i64>();
                let rest = wanted.iter().skip_while(|line| offset(line).unwrap() < from);
                let read = all(builder().from(Start::Offset(from)));
                assert!(read.iter().eq(rest), "{what} from {from}");
            }
            let read = runtime.block_on(read_async(&address, topic, level));
            assert_eq!(read, wanted, "{what}, async");
        }
        server.stop().unwrap();
    }
    let lens = LEVELS.map(|(_, level)| wanted("1-before", TOPICS[0], level).len());
    assert!(lens[0] > lens[1], "some were aborted");
}

fn remove_indexes(dir: &Path) {
    for entry in fs::read_dir(dir.join("comp-transactions-0")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "txnindex") {
            fs::remove_file(path).unwrap();
        }
    }
}

/// If transaction indexes vanish at run time, the error names them and no possibly aborted record
/// is returned. The consumer resumes once they are back.
#[test]
fn a_consumer_says_which_index_was_lost() {
    let (server, dir) = serve_copy("1-before", |_| {});
    let address = server.addresses[0].to_string();
    remove_indexes(dir.path());
    let client = Client::connect(&address).unwrap();
    let builder = client.consumer(TOPICS[0]).isolation(Isolation::ReadCommitted).stop_at_end();
    let mut consumer = builder.open().unwrap();
    for _ in 0..2 {
        let mut read = Vec::new();
        let error = loop {
            match consumer.recv() {
                Ok(record) => read.push(record.expect("no end before the error").offset),
                Err(error) => break error,
            }
        };
        assert_eq!(error.server_code(), Some(ErrorCode::KafkaStorageError));
        let text = error.to_string();
        assert!(text.contains(".txnindex") && text.contains("index-rebuild --all"), "{text}");
    }
    let from = golden("compaction/1-before/comp-transactions-0");
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.path().extension().is_some_and(|extension| extension == "txnindex") {
            fs::copy(entry.path(), dir.path().join("comp-transactions-0").join(entry.file_name()))
                .unwrap();
        }
    }
    // The next request may have been under way before.
    let mut next = consumer.recv();
    if next.is_err() {
        next = consumer.recv();
    }
    let next = line_of(&next.unwrap().unwrap());
    let rest = [next].into_iter().chain(consumer.map(|record| line_of(&record.unwrap())));
    assert!(wanted("1-before", TOPICS[0], "committed").ends_with(&rest.collect::<Vec<_>>()));
    server.stop().unwrap();
}

/// Removes the indexes, and writes checksums by which no segment ever had one.
fn remove_indexes_without_a_trace(dir: &Path) {
    remove_indexes(dir);
    let dir = dir.join("comp-transactions-0");
    let mut rows = Vec::new();
    for entry in fs::read_dir(&dir).unwrap().map(Result::unwrap) {
        if let Some(base) = entry.file_name().to_str().unwrap().strip_suffix(".log") {
            rows.push((base.parse::<i64>().unwrap(), entry.metadata().unwrap().len()));
        }
    }
    rows.sort_unstable();
    let lines: String = rows.iter().map(|(base, len)| format!("{base} {len} 0\n")).collect();
    fs::write(dir.join("ringlog-txnindex-crcs"), format!("0\n{}\n{lines}", rows.len())).unwrap();
}

#[test]
fn indexes_that_were_lost_before_the_start_are_rebuilt() {
    let topic = TOPICS[0];
    let (server, _dir) = serve_copy("1-before", remove_indexes);
    let read = all(reader(&client(&server), topic, Isolation::ReadCommitted).fetch_bytes(1));
    assert_eq!(read, wanted("1-before", topic, "committed"));
    server.stop().unwrap();
}

/// If the server has not noticed the loss, only the markers in the log say what was aborted. A
/// consumer that has handed out aborted records by then says so, and the command that it names
/// regenerates the files.
#[test]
fn a_hole_in_the_servers_list_never_goes_unnoticed() {
    let topic = TOPICS[0];
    let (server, dir) = serve_copy("1-before", remove_indexes_without_a_trace);
    let (wanted, committed) = (wanted("1-before", topic, "committed"), Isolation::ReadCommitted);
    for max_bytes in [1, 1 << 20] {
        let builder = reader(&client(&server), topic, committed).fetch_bytes(max_bytes);
        let (mut consumer, mut lines, mut errors) =
            (builder.open().unwrap(), Vec::new(), Vec::new());
        while let Some(next) = consumer.recv().transpose() {
            match next {
                Ok(record) => lines.push(line_of(&record)),
                Err(error) => errors.push(error),
            }
            assert!(lines.len() + errors.len() < 10_000, "no end");
        }
        assert!(wanted.iter().all(|line| lines.contains(line)), "no record is missing");
        assert!(lines.len() > wanted.len() && !errors.is_empty(), "{max_bytes}: {errors:?}");
        for error in errors {
            let text = error.to_string();
            assert!(text.contains("`ringlog index-rebuild --all`"), "{text}");
        }
    }
    server.stop().unwrap();

    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    let partition = dir.path().join("comp-transactions-0");
    let rebuilt = command.args(["index-rebuild", "--all"]).arg(partition).output().unwrap();
    assert!(rebuilt.status.success(), "{}", String::from_utf8_lossy(&rebuilt.stderr));
    let server = serve(dir.path());
    assert_eq!(all(reader(&client(&server), topic, committed).fetch_bytes(1)), wanted);
    server.stop().unwrap();
}

/// A transaction that a broker left open stays open. `read_committed` consumers stop before it,
/// even if more records follow, and "latest" means its start.
#[test]
fn readers_of_committed_records_end_before_an_open_transaction() {
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path());
    let create = |server: &RunningServer| {
        let client = Client::connect(&server.addresses[0].to_string()).unwrap();
        client.ensure_topic("t", 1, &[]).unwrap();
        client
    };
    create(&server);
    server.stop().unwrap();
    let log = dir.path().join("t-0/00000000000000000000.log");
    fs::write(log, written::log_with_transactions()).unwrap();
    let server = serve(dir.path());
    let client = create(&server);
    client.producer("t").open().unwrap().send("later").unwrap();
    let offsets = |level, start| {
        let builder = client.consumer("t").from(start).isolation(level).stop_at_end();
        let mut consumer = builder.open().unwrap();
        let read: Vec<_> = consumer.by_ref().map(|record| record.unwrap().offset).collect();
        (read, consumer.positions()[0].offset)
    };
    use Start::{Earliest, Latest};
    let all = vec![0, 1, 2, 4, 5, 6, 7, 8];
    assert_eq!(offsets(Isolation::ReadUncommitted, Earliest), (all, 9));
    assert_eq!(offsets(Isolation::ReadCommitted, Earliest), (vec![4], 5));
    assert_eq!(offsets(Isolation::ReadCommitted, Latest), (vec![], 5));
    let mut follower = client.consumer("t").isolation(Isolation::ReadCommitted).open().unwrap();
    assert_eq!(follower.recv().unwrap().unwrap().offset, 4);
    assert_eq!(follower.recv_within(Duration::from_millis(50)).unwrap(), None);
    server.stop().unwrap();
}

#[test]
fn the_consume_command_prints_what_kafkas_consumer_reads() {
    let (server, _dir) = serve_copy("1-before", |_| {});
    let address = server.addresses[0].to_string();
    for (topic, (_, level)) in TOPICS.iter().flat_map(|topic| LEVELS.map(|level| (topic, level))) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
        command.args(["consume", topic, "--isolation", &format!("read_{level}"), "--json"]);
        let output = command.args(["--server", &address]).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let lines = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
        let printed = lines.map(|record: Result<serde_json::Value, _>| {
            let record = record.unwrap();
            let (offset, ms) = (record["offset"].as_i64(), record["timestamp"].as_i64());
            let text = |name: &str| record[name].as_str().map(str::as_bytes);
            line(offset.unwrap(), ms.unwrap(), text("key"), text("value"))
        });
        assert_eq!(
            printed.collect::<Vec<_>>(),
            wanted("1-before", topic, level),
            "{topic} {level}"
        );
    }
    server.stop().unwrap();
}
