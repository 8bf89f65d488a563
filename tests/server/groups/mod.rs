//! Consumer groups and their committed offsets in a real server. Rebalances are in
//! `kafka/groups.rs`.

mod availability;
mod command_line;
mod consumer_protocol;
mod lifetime;

use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use crate::kafka::{Peer, Served};
use crate::support::process::{output_of, ringlog};

const OFFSETS: &str = "__consumer_offsets";

fn commit_request(group: &str, topic: &str, committed_offset: i64) -> OffsetCommitRequest {
    let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
    let topics =
        vec![OffsetCommitRequestTopic { name: topic.into(), topic_id: [0; 16], partitions }];
    OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }
}

/// Commits an offset in partition 0, without a leader epoch.
fn commit(peer: &mut Peer, group: &str, topic: &str, offset: i64) -> Code {
    peer.ask(7, commit_request(group, topic, offset)).topics[0].partitions[0].error_code
}

/// The offset in partition 0, which is -1 if there is none.
fn fetch(served: &Served, group: &str, topic: &str) -> Result<i64, Code> {
    let (name, partition_indexes) = (topic.into(), vec![0]);
    let topics = Some(vec![OffsetFetchRequestTopic { name, topic_id: [0; 16], partition_indexes }]);
    let request = OffsetFetchRequest { group_id: group.into(), topics, ..Default::default() };
    let response = served.connect(0).ask(7, request);
    match response.error_code {
        Code::NONE => Ok(response.topics[0].partitions[0].committed_offset),
        code => Err(code),
    }
}

fn data_dir(served: &Served) -> PathBuf {
    served.dir.path().join("data")
}

/// Kills the server, changes its data directory, and starts it again.
fn restarted(served: Served, change: impl FnOnce(PathBuf)) -> Served {
    // A journal replay would undo the change, so it comes first.
    let served = served.killed_and_restarted();
    let data = data_dir(&served);
    served.server.kill();
    let _ = std::fs::remove_dir_all(data.join("ringlog-journal"));
    change(data);
    Served::on(served.dir, served.flags)
}

/// Makes a data directory look like a broker's.
pub fn remove_own_files(data: &std::path::Path) {
    for entry in std::fs::read_dir(data).unwrap().map(Result::unwrap) {
        if entry.file_name().to_string_lossy().starts_with("ringlog-") {
            std::fs::remove_file(entry.path()).unwrap();
        }
    }
}

/// Runs a command with this input. Gives whether it succeeded, and all that it printed.
fn run_command(served: &Served, mut command: Command, input: &[u8]) -> (bool, String) {
    command.env("RINGLOG_SERVER", &served.server.addresses[0]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input).unwrap();
    let output = child.wait_with_output().unwrap();
    (output.status.success(), output_of(&output))
}

fn run(served: &Served, args: &[&str], input: &[u8]) -> String {
    let (is_ok, printed) = run_command(served, ringlog(args), input);
    assert!(is_ok, "{args:?}: {printed}");
    printed
}
