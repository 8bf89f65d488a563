//! Groups are served although the server is full of connections, or lacks a part of their topic.

use std::io::Write;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::partition_of;

use super::{OFFSETS, commit, fetch, remove_own_files, restarted, run_command};
use crate::kafka::Served;
use crate::support::kafka::frame;
use crate::support::process::ringlog;

const COORDINATOR_NOT_AVAILABLE: Code = Code(15);

#[test]
fn connected_clients_commit_while_every_shard_is_at_its_connection_limit() {
    let served = Served::new(&["--connections-max=8"]);
    let hello = frame(0, ApiVersionsRequest::default(), &[]);
    let mut admitted = Vec::new();
    for shard in [0, 1].repeat(12) {
        let mut peer = served.connect(shard);
        if peer.call(&hello).is_some() {
            admitted.push(peer);
        }
    }
    assert!(admitted.len() <= 16, "the limit is reached");
    assert_eq!(commit(&mut admitted[0], "g", "t", 1), Code::NONE);
}

#[test]
fn the_first_group_commits_on_a_server_at_its_partition_limit() {
    let served = Served::new(&["--partitions-max=4"]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 1), Code::NONE);
}

#[test]
fn a_missing_partition_stops_only_its_own_groups() {
    // Without partition 3, nothing but the groups themselves tells that there were four.
    for missing in [[0, 2], [1, 3]] {
        let served = Served::new(&[]);
        served.server.client().create_topic(OFFSETS, 4, &[]).unwrap();
        let names: Vec<String> = (0..24).map(|number| format!("group-{number}")).collect();
        let mut peer = served.connect(0);
        names.iter().for_each(|name| assert_eq!(commit(&mut peer, name, "t", 1), Code::NONE));
        let served = restarted(served, |data| {
            remove_own_files(&data);
            for partition in missing {
                std::fs::remove_dir_all(data.join(format!("{OFFSETS}-{partition}"))).unwrap();
            }
        });
        let mut peer = served.connect(0);
        for name in &names {
            let results = (fetch(&served, name, "t"), commit(&mut peer, name, "t", 2));
            if missing.contains(&partition_of(name, 4)) {
                assert_eq!(results, (Err(COORDINATOR_NOT_AVAILABLE), COORDINATOR_NOT_AVAILABLE));
            } else {
                assert_eq!(results, (Ok(1), Code::NONE));
            }
        }
        let (is_ok, listed) = run_command(&served, ringlog(&["groups"]), b"");
        assert!(!is_ok && listed.contains("group-") && listed.contains("not listed"), "{listed}");
    }
}

#[test]
fn the_server_stops_while_commits_are_under_way() {
    let mut served = Served::new(&[]);
    let mut peer = served.connect(0);
    assert_eq!(commit(&mut peer, "g", "t", 0), Code::NONE);
    let commits =
        (1..2000).flat_map(|offset| frame(7, super::commit_request("g", "t", offset), &[]));
    peer.0.write_all(&commits.collect::<Vec<u8>>()).unwrap();
    assert!(served.server.stop().success());
    assert_eq!(served.server.lines("are not served"), [""; 0]);
}
