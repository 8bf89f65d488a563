//! `group_stall_seconds` grows only while a committed record waits at an offset that stands still.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog_client::Record;
use ringlog_client::blocking::Client;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::Protocol::{New, Old};
use super::{Transactor, settled};
use crate::kafka::Served;
use crate::support::wait::wait_until;

/// Commits these offsets in the first partitions of `t`.
fn commit(served: &Served, group: &str, offsets: &[i64]) {
    let partition = |(partition_index, &committed_offset)| OffsetCommitRequestPartition {
        partition_index,
        committed_offset,
        ..Default::default()
    };
    let partitions = (0..).zip(offsets).map(partition).collect();
    let topics = vec![OffsetCommitRequestTopic { name: "t".into(), topic_id: [0; 16], partitions }];
    let request = OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() };
    assert_eq!(served.connect(0).ask(7, request).topics[0].partitions[0].error_code, Code::NONE);
}

/// The stalls of these groups on one page; -1 for one without a series.
fn stalls<const N: usize>(served: &Served, groups: [&str; N]) -> [i64; N] {
    let line = served.server.lines("metrics on").remove(0);
    let mut socket = TcpStream::connect(line.split('/').nth(2).unwrap()).unwrap();
    socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
    let mut page = String::new();
    socket.read_to_string(&mut page).unwrap();
    groups.map(|group| {
        let name = format!("ringlog_group_stall_seconds{{group=\"{group}\",topic=\"t\"}} ");
        page.lines().find_map(|line| line.strip_prefix(&name)).map_or(-1, |it| it.parse().unwrap())
    })
}

#[test]
fn one_stuck_partition_is_a_stall_but_markers_and_aborted_records_are_none() {
    let mut served = Served::new(&["--metrics=127.0.0.1:0"]);
    for (index, protocol) in [(0, Old), (1, New)] {
        let mut producer = Transactor::new(&served, &format!("p{index}"), protocol);
        for commits in [true, false] {
            producer.write(&served, index, "record");
            assert_eq!(producer.end(&served, commits), Code::NONE);
            settled(&served, index);
        }
    }
    let client = Client::connect(&served.server.addresses[0]).unwrap();
    client.producer("t").open().unwrap().send(Record::new("plain").partition(2)).unwrap();
    commit(&served, "caught up", &[1, 1, 1]);
    commit(&served, "before a commit", &[1, 0, 1]);

    // This group's offsets move in one partition, and are committed again in the stuck one.
    let mut moving = 0;
    wait_until("the stalls grow", || {
        moving += 1;
        commit(&served, "stuck", &[1, 1, 0, moving]);
        stalls(&served, ["stuck", "before a commit"]).iter().all(|seconds| *seconds > 1)
    });
    assert_eq!(stalls(&served, ["caught up"]), [0]);
    commit(&served, "before a commit", &[1, 1, 1]);
    wait_until("the stall ends", || stalls(&served, ["before a commit"]) == [0]);

    // After a clean stop, recovery reads only the last batch headers.
    assert!(served.server.stop().success());
    let served = Served::on(served.dir, served.flags);
    wait_until("the stall is found again", || stalls(&served, ["stuck"])[0] > 0);
    assert_eq!(stalls(&served, ["caught up"]), [0]);
}
