//! A group of the consumer protocol continues after an upgrade, without a rebalance.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog_kafka::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use ringlog_kafka::{ApiKey, Code, RequestHead};

use crate::data_dirs::compare;
use crate::features::unpacked;
use crate::released_text;
use crate::server::Server;

#[test]
fn members_keep_their_epochs_their_partitions_and_their_offsets() {
    ["0.4.0", "0.5.0", "0.6.0"].into_iter().for_each(members_continue);
}

fn members_continue(version: &str) {
    let home = unpacked(version, "consumers");
    let wanted = released_text(version, "consumers.txt");
    // The second start loads what this version has written after the released records.
    for _ in 0..2 {
        let flags = ["--kafka=127.0.0.1:0", "--group-session-timeout=1h"];
        let mut server = Server::over(home.path(), &flags);
        let kafka = server.next_line().replace("kafka on ", "");
        compare(&server, &wanted, false);
        for line in released_text(version, "consumers-epochs.txt").lines() {
            let (member, epoch) = line.split_once(' ').expect("a member and its epoch");
            let epoch = epoch.parse().expect("a number");
            assert_eq!(heartbeat(&kafka, member, epoch), (Code::NONE, epoch), "{member}");
        }
        compare(&server, &wanted, false);
    }
}

/// Sends a heartbeat that says that nothing has changed. Returns its result and the new epoch.
fn heartbeat(address: &str, member: &str, member_epoch: i32) -> (Code, i32) {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: "billing".into(),
        member_id: member.into(),
        member_epoch,
        ..Default::default()
    };
    let request = request.into();
    let head = RequestHead { api: ApiKey::ConsumerGroupHeartbeat, version: 1, correlation: 0 };
    let mut socket = TcpStream::connect(address).expect("connects");
    socket.write_all(&head.request("recorder", &request).bytes).expect("sent");
    let mut frame = vec![0; 4];
    socket.read_exact(&mut frame).expect("a length");
    let len = u32::from_be_bytes(frame[..].try_into().expect("four bytes"));
    socket.take(len.into()).read_to_end(&mut frame).expect("a response");
    let answer = head.read_response(&frame).expect("it parses");
    let answer: ConsumerGroupHeartbeatResponse = answer.try_into().expect("of its API");
    (answer.error_code, answer.member_epoch)
}
