//! Clients behind a forwarded port, as with `ssh -L` or a container: they use the address that they
//! were given, and never send records to another server.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::{ErrorKind, Fate, Record};
use ringlog_wire::protocol::offsets::special;
use ringlog_wire::types::ShardId;

use crate::support::fake::closed_port;
use crate::support::process::{Server, output_of, ringlog};
use crate::support::proxy::Proxy;

/// Starts a server with one partition of `topic` on each shard. New servers hand out the same
/// handles, so a record that goes astray is stored.
fn server_with(dir: &Path, topic: &str, shards: u32) -> Server {
    let server = Server::start(dir, shards as usize, &[], |_| {});
    server.client().create_topic(topic, shards, &[]).unwrap();
    server
}

fn forward(server: &Server) -> Arc<Proxy> {
    Proxy::start(server.addresses[0].parse().unwrap(), None)
}

fn port_of(address: &str) -> u16 {
    address.rsplit_once(':').unwrap().1.parse().unwrap()
}

fn records_in(server: &Server, topic: &str) -> i64 {
    let client = server.client();
    let count = client.describe_topic(topic).unwrap().partitions.len() as u32;
    (0..count).map(|at| client.list_offsets(topic, at, special::LATEST).unwrap().0).sum()
}

/// Runs a command with this input. Returns whether it succeeded, and its output.
fn run(address: &str, words: &str, input: &str) -> (bool, String) {
    let mut command = ringlog(&words.split(' ').collect::<Vec<_>>());
    command.args(["--server", address]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes()); // it may have ended already
    let output = child.wait_with_output().unwrap();
    (output.status.success(), output_of(&output))
}

#[test]
fn records_travel_through_the_address_that_was_given() {
    let dir = tempfile::tempdir().unwrap();
    let server = server_with(&dir.path().join("data"), "t", 1);
    let (proxy, value) = (forward(&server), "x".repeat(20_000));
    let address = proxy.address();
    let has_carried = |what: &str| assert!(proxy.bytes.swap(0, SeqCst) > value.len(), "{what}");

    let client = Client::connect(&address).unwrap();
    client.producer("t").open().unwrap().send(&value).unwrap();
    has_carried("the library's producer");
    assert_eq!(client.consumer("t").stop_at_end().open().unwrap().count(), 1);
    has_carried("the library's consumer");
    for words in ["produce t", "consume t", "consume t --group g"] {
        let (is_ok, output) = run(&address, words, &value);
        assert!(is_ok, "{words}: {output}");
        has_carried(words);
    }
}

#[test]
fn a_shard_address_that_leads_elsewhere_is_an_error_with_advice() {
    let dir = tempfile::tempdir().unwrap();
    let (data, copy) = (dir.path().join("data"), dir.path().join("copy"));
    assert!(server_with(&data, "t", 2).stop().success());
    assert!(Command::new("cp").arg("-r").args([&data, &copy]).status().unwrap().success());
    let [meant, twin] = [data, copy].map(|dir| Server::start(&dir, 2, &[], |_| {}));
    let (other, closed) = (server_with(&dir.path().join("other"), "t", 2), closed_port());
    let proxy = forward(&meant);
    let partitions = meant.client().describe_topic("t").unwrap().partitions;
    let partition = partitions.iter().find(|one| one.shard == ShardId(1)).unwrap().index;

    for (address, kind, wanted) in [
        (&other.addresses[1], ErrorKind::WrongServer, "another server answers here (cluster id"),
        (&twin.addresses[1], ErrorKind::WrongServer, "a copy of its data directory"),
        (&meant.addresses[0], ErrorKind::WrongServer, "its shard 0 answers here"),
        (&closed.address, ErrorKind::Connect, "names this address for its shard 1"),
    ] {
        proxy.last_shard_port.store(port_of(address), SeqCst);
        let check = |text: String| {
            let is_clear = [address, wanted, "--advertise"].iter().all(|part| text.contains(part));
            assert!(is_clear, "{wanted}: {text}");
        };
        let client = Client::builder().reconnect(Duration::ZERO).connect(&proxy.address()).unwrap();
        let mut producer = client.producer("t").open().unwrap();
        let error = producer.send(Record::new("x").partition(partition)).unwrap_err();
        assert_eq!((error.kind(), error.fate()), (kind, Fate::NotAppended), "{error}");
        check(error.to_string());
        proxy.bytes.store(0, SeqCst);
        drop(producer);
        assert!(proxy.bytes.load(SeqCst) < 2_000, "a producer that gave up does not keep dialling");
        check(client.open(ShardId(1)).err().unwrap().to_string());
        for command in ["produce", "consume"] {
            let words = format!("{command} t --partition {partition}");
            let (is_ok, output) = run(&proxy.address(), &words, "x");
            assert!(!is_ok, "{output}");
            check(output);
        }
    }
    assert_eq!([&meant, &twin, &other].map(|server| records_in(server, "t")), [0; 3]);
}

/// The clients have handles of the first server, which stand for another topic in the second.
#[test]
fn a_reconnect_that_reaches_another_server_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let first = server_with(&dir.path().join("first"), "t", 1);
    let second = server_with(&dir.path().join("second"), "other", 1);
    let proxy = forward(&first);
    let client = Client::connect(&proxy.address()).unwrap();
    let mut producer = client.producer("t").open().unwrap();
    producer.send("stored").unwrap();
    let mut consumer = client.consumer("t").open().unwrap();
    consumer.recv().unwrap();

    *proxy.server.lock().unwrap() = second.addresses[0].parse().unwrap();
    first.kill();
    for error in [
        producer.send("astray").unwrap_err(),
        consumer.recv().unwrap_err(),
        client.delete_records("t", 0, 0).unwrap_err(),
        client.delete_topic("other").unwrap_err(),
        client.roll("t", 0).unwrap_err(),
        client.producer("t").idempotence(false).open().err().unwrap(),
    ] {
        assert!(error.kind() == ErrorKind::WrongServer && !error.is_retriable(), "{error:?}");
        assert!(error.to_string().contains("another server answers here now"), "{error}");
    }
    assert_eq!(records_in(&second, "other"), 0);
}

#[test]
fn a_group_member_does_not_move_to_another_server() {
    let dir = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|at| server_with(&dir.path().join(at), "t", 1));
    let proxy = forward(&first);
    assert!(run(&proxy.address(), "produce t", "x").0);
    let mut command = ringlog(&["consume", "t", "--group", "g", "--follow"]);
    command.args(["--server", &proxy.address()]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut member = command.spawn().unwrap();
    member.stdout.as_mut().unwrap().read_exact(&mut [0; 2]).unwrap();

    *proxy.server.lock().unwrap() = second.addresses[0].parse().unwrap();
    first.kill();
    assert!(!member.wait_with_output().unwrap().status.success());
    let (_, groups) = run(&second.addresses[0], "groups --json", "");
    assert!(!groups.contains("\"g\""), "{groups}");
}
