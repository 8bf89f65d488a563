//! A consumer that has fallen behind: all partitions get their share of the fetches, and its memory
//! does not grow with the compression ratio.

use std::io::{self, Read};
use std::process::Stdio;

use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::Codec;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::types::AckLevel;

use crate::support::fake::ends::batch_of;
use crate::support::process::{Server, ringlog};

/// Appends batches in one request, so that readers see all of them at once.
fn append(server: &Server, partition: u32, batches: &[u8]) {
    let client = server.client();
    let owner = client.partition("t", partition).unwrap();
    let request = ProduceRequest { handle: owner.handle, ack: AckLevel::Policy, batches };
    client.call(owner.shard, &request).unwrap();
}

fn start(dir: &tempfile::TempDir, shards: usize, partitions: u32) -> Server {
    let server = Server::start(&dir.path().join("data"), shards, &[], |_| {});
    server.client().create_topic("t", partitions, &[]).unwrap();
    server
}

#[test]
fn partitions_of_one_shard_take_turns_while_all_of_them_lag() {
    let dir = tempfile::tempdir().unwrap();
    let server = start(&dir, 2, 3);
    // Only one of these batches fits into a fetch.
    let batches = batch_of(&[&"x".repeat(600_000)], Codec::None).repeat(8);
    (0..3).for_each(|partition| append(&server, partition, &batches));
    let client = Client::connect(&server.addresses[0]).unwrap();
    let mut read = [0u32; 3];
    for record in client.consumer("t").stop_at_end().open().unwrap() {
        read[record.unwrap().partition as usize] += 1;
        assert!(read[0].abs_diff(read[2]) <= 1, "these two share a shard: {read:?}");
    }
    assert_eq!(read, [8; 3]);
}

#[test]
fn a_fetch_that_expands_in_several_steps_loses_and_repeats_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let server = start(&dir, 1, 2);
    let value = "x".repeat(400_000);
    let batches =
        [Codec::Zstd, Codec::Zstd, Codec::Lz4].map(|codec| batch_of(&[&value, &value], codec));
    let batches = [&batches.concat()[..], &batch_of(&["a", "b"], Codec::None)].concat().repeat(3);
    (0..2).for_each(|partition| append(&server, partition, &batches));
    let client = Client::connect(&server.addresses[0]).unwrap();
    let mut consumer = client.consumer("t").stop_at_end().open().unwrap();
    let mut next = [0; 2];
    while let Some(record) = consumer.recv().unwrap() {
        assert_eq!(record.offset, next[record.partition as usize]);
        next[record.partition as usize] += 1;
        let positions: Vec<i64> = consumer.positions().iter().map(|at| at.offset).collect();
        assert_eq!(positions, next);
    }
    assert_eq!(next, [24; 2]);
}

#[test]
fn a_follower_holds_only_a_few_expanded_batches() {
    const VALUE_BYTES: usize = 2 << 20;
    const BATCHES: usize = 100;
    let dir = tempfile::tempdir().unwrap();
    let server = start(&dir, 1, 1);
    append(&server, 0, &batch_of(&["a"], Codec::None));
    let mut command = ringlog(&["consume", "t", "--follow", "--server", &server.addresses[0]]);
    let mut follower = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut output = follower.stdout.take().unwrap();
    // The first record is read before the command follows, the second one shows that it does.
    output.read_exact(&mut [0; 2]).unwrap();
    append(&server, 0, &batch_of(&["b"], Codec::None));
    output.read_exact(&mut [0; 2]).unwrap();

    append(&server, 0, &batch_of(&[&"x".repeat(VALUE_BYTES)], Codec::Zstd).repeat(BATCHES));
    let len = (BATCHES * (VALUE_BYTES + 1)) as u64;
    assert_eq!(io::copy(&mut output.by_ref().take(len), &mut io::sink()).unwrap(), len);
    let status = std::fs::read_to_string(format!("/proc/{}/status", follower.id())).unwrap();
    follower.kill().unwrap();
    follower.wait().unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    let peak_kib: u64 = peak.trim_end_matches("kB").trim().parse().unwrap();
    assert!(peak_kib < 100 << 10, "{peak_kib} KiB for {len} bytes of records");
}
