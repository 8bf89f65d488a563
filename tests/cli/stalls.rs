//! The metrics page shows a stall also for a group that has not committed yet.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use ringlog_client::Record;
use ringlog_client::blocking::Client;
use ringlog_kafka::Code;
use ringlog_kafka::consumer::Subscription;
use ringlog_kafka::messages::*;

use super::run;
use super::support::kafka::{frame, response};
use super::support::member::Member;
use super::support::ports::ReservedPorts;
use super::support::process::Server;
use super::support::wait::wait_until;

/// The value of a metric of the group `g` in the topic `t`.
fn metric(server: &Server, name: &str) -> Option<f64> {
    let line = server.lines("metrics on").remove(0);
    let mut socket = TcpStream::connect(line.split('/').nth(2).unwrap()).unwrap();
    socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
    let name = format!("ringlog_group_{name}{{group=\"g\",topic=\"t\"}} ");
    let page = std::io::read_to_string(socket).unwrap();
    page.lines().find_map(|line| line.strip_prefix(&name)?.parse().ok())
}

fn call(kafka: &str, request: &[u8]) -> Vec<u8> {
    let mut socket = TcpStream::connect(kafka).unwrap();
    socket.write_all(request).unwrap();
    let mut frame = vec![0; 4];
    socket.read_exact(&mut frame).unwrap();
    let len = u32::from_be_bytes(frame[..].try_into().unwrap());
    socket.take(len.into()).read_to_end(&mut frame).unwrap();
    frame
}

/// Joins `g` under the classic protocol. Returns the member's id and generation.
fn join_classic(kafka: &str) -> (String, i32) {
    let metadata = Subscription { topics: vec!["t".into()], user_data: None }.to_bytes();
    let join = JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 600_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata }],
        ..Default::default()
    };
    let joined = response::<JoinGroupRequest>(0, &call(kafka, &frame(0, join, &[])));
    let (member_id, generation_id) = (joined.member_id.clone(), joined.generation_id);
    let sync =
        SyncGroupRequest { group_id: "g".into(), member_id, generation_id, ..Default::default() };
    call(kafka, &frame(0, sync, &[]));
    (joined.member_id, generation_id)
}

/// The same under the consumer protocol.
fn join_consumer(kafka: &str) -> (String, i32) {
    let request = frame(1, Member::new("g", "m", &["t"]).full(), &[]);
    ("m".into(), response::<ConsumerGroupHeartbeatRequest>(1, &call(kafka, &request)).member_epoch)
}

fn commit(kafka: &str, (member_id, generation): (String, i32), partition_index: i32) {
    let partition =
        OffsetCommitRequestPartition { partition_index, committed_offset: 1, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: "t".into(),
        topic_id: [0; 16],
        partitions: vec![partition],
    };
    let request = OffsetCommitRequest {
        group_id: "g".into(),
        member_id,
        generation_id_or_member_epoch: generation,
        topics: vec![topic],
        ..Default::default()
    };
    let done = response::<OffsetCommitRequest>(9, &call(kafka, &frame(9, request, &[])));
    assert_eq!(done.topics[0].partitions[0].error_code, Code::NONE);
}

#[test]
fn a_member_that_is_stuck_at_its_first_record_is_a_stall_but_an_idle_one_is_none() {
    for join in [join_classic, join_consumer] {
        let dir = tempfile::tempdir().unwrap();
        let ports = ReservedPorts::reserve();
        let kafka = &*ports.address;
        let flags = ["--metrics=127.0.0.1:0", "--kafka", kafka, "--group-session-timeout=1h"];
        let server = Server::start(&dir.path().join("d"), 1, &flags, |_| {});
        let client = Client::connect(&server.addresses[0]).unwrap();
        client.ensure_topic("t", 3, &[]).unwrap();
        let mut producer = client.producer("t").open().unwrap();
        let mut send = |partition| producer.send(Record::new("x").partition(partition)).unwrap();
        send(0);
        let member = join(kafka);
        let stall = || metric(&server, "stall_seconds");
        wait_until("the subscription has a series", || stall().is_some());
        // The member may have started behind the older record, so no wait makes that a stall.
        std::thread::sleep(Duration::from_millis(1200));
        assert_eq!(stall(), Some(0.0));

        send(1);
        send(2);
        wait_until("the stall grows", || stall() >= Some(1.0));
        assert_eq!(metric(&server, "lag_records"), None, "the lag is unknown");
        let top = run(&["top", "--once", "--json", "--server", &server.addresses[0]]).1;
        assert!(top.contains("\"largest\":[]"), "{top}");

        commit(kafka, member.clone(), 1);
        wait_until("the page has the commit", || metric(&server, "lag_records") == Some(0.0));
        assert!(stall() >= Some(1.0), "the other partition is still stuck");
        commit(kafka, member, 2);
        wait_until("the commit ends the stall", || stall() == Some(0.0));
    }
}
