//! When committed offsets are deleted or lowered, and when they are not.

use std::time::{SystemTime, UNIX_EPOCH};

use ringlog_kafka::Code;
use ringlog_kafka::consumer::Subscription;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{GroupRecord, OffsetKey, StoredOffset};

use super::{
    OFFSETS, commit, commit_request, fetch, remove_own_files, restarted, run, run_command,
};
use crate::kafka::Served;
use crate::support::process::ringlog;
use crate::support::wait::wait_until;

/// Stores offset 60 of group `g` in `t` without a topic id, as brokers before Kafka 4.1 do.
fn store_brokers_offset(served: &Served) {
    served.server.client().create_topic(OFFSETS, 1, &[("cleanup.policy", "compact")]).unwrap();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    let key = OffsetKey { group: "g".into(), topic: "t".into(), partition: 0 };
    let line = |commit_timestamp| {
        let offset = StoredOffset { offset: 60, commit_timestamp, ..Default::default() };
        let record = GroupRecord::Offset(key.clone(), Some(offset));
        [record.key(), b":".into(), record.value().unwrap()].concat()
    };
    let line = (now..).step_by(1001).map(line).find(|line| !line.contains(&b'\n')).unwrap();
    run(served, &["produce", OFFSETS, "--key-separator", ":", "--encoding", "bytes"], &line);
}

fn recreate_topic(served: &Served) {
    served.server.client().delete_topic("t").unwrap();
    served.server.client().create_topic("t", 1, &[]).unwrap();
}

fn durable_records(served: &Served) -> i64 {
    served.server.client().describe_topic(OFFSETS).unwrap().partitions[0].durable
}

#[test]
fn offsets_in_a_topic_that_is_merely_absent_stay() {
    let served = Served::new(&[]);
    served.server.client().create_topic("away", 1, &[]).unwrap();
    assert_eq!(commit(&mut served.connect(0), "g", "away", 2), Code::NONE);
    let aside = served.dir.path().join("aside");
    let served = restarted(served, |data| {
        remove_own_files(&data);
        std::fs::rename(data.join("away-0"), &aside).unwrap();
    });
    run(&served, &["groups"], b"");
    recreate_topic(&served);
    let served = restarted(served, |data| std::fs::rename(&aside, data.join("away-0")).unwrap());
    assert_eq!(fetch(&served, "g", "away"), Ok(2));
}

#[test]
fn offsets_go_with_their_topic_at_once_although_nobody_has_asked_about_a_group() {
    let served = Served::new(&[]);
    store_brokers_offset(&served);
    recreate_topic(&served);
    wait_until("the tombstone", || durable_records(&served) == 2);
    assert_eq!(fetch(&served, "g", "t"), Ok(-1));
}

#[test]
fn offsets_go_with_their_topic_although_the_server_dies_before_the_tombstones() {
    let served = Served::new(&["--checkpoint-interval=10ms"]);
    store_brokers_offset(&served);
    assert_eq!(fetch(&served, "g", "t"), Ok(60));
    let client = served.server.client();
    client.alter_topic(OFFSETS, &[("max.message.bytes", Some("1"))]).unwrap();
    recreate_topic(&served);
    wait_until("the failure", || !served.server.lines("are not served").is_empty());
    // The next start must remember the deletion, too.
    let served = served.killed_and_restarted();
    wait_until("the failure", || !served.server.lines("are not served").is_empty());
    served.server.client().alter_topic(OFFSETS, &[("max.message.bytes", None)]).unwrap();
    assert_eq!(durable_records(&served), 1);
    assert_eq!(fetch(&served.killed_and_restarted(), "g", "t"), Ok(-1));
}

#[test]
fn a_deletion_that_is_repeated_after_a_crash_spares_the_offsets_in_the_new_topic() {
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 1), Code::NONE);
    recreate_topic(&served);
    // The record of such an offset has no field for the topic's id.
    let request = OffsetCommitRequest { retention_time_ms: 1 << 40, ..commit_request("g", "t", 2) };
    assert_eq!(served.connect(0).ask(2, request).topics[0].partitions[0].error_code, Code::NONE);
    assert_eq!(fetch(&served.killed_and_restarted(), "g", "t"), Ok(2));
}

#[test]
fn a_group_reads_the_records_that_replace_those_which_a_power_cut_took() {
    let served = Served::new(&["--flush=os"]);
    served.server.client().create_topic("cut", 1, &[]).unwrap();
    let produce = |served: &Served, count| run(served, &["produce", "cut"], &b"x\n".repeat(count));
    produce(&served, 50);
    let kept_bytes = served.server.client().describe_topic("cut").unwrap().partitions[0].bytes;
    produce(&served, 50);
    let mut peer = served.connect(0);
    for (group, offset) in [("before", 40), ("within", 90), ("ahead", 1000)] {
        assert_eq!(commit(&mut peer, group, "cut", offset), Code::NONE);
    }
    let mut served = restarted(served, |data| {
        let log =
            std::fs::File::options().write(true).open(data.join("cut-0/00000000000000000000.log"));
        log.unwrap().set_len(kept_bytes).unwrap();
    });
    for _ in 0..2 {
        produce(&served, 100);
        let offsets = ["before", "within", "ahead"].map(|group| fetch(&served, group, "cut"));
        assert_eq!(offsets, [Ok(40), Ok(50), Ok(1000)]);
        served = served.killed_and_restarted();
    }
    assert_eq!(commit(&mut served.connect(0), "within", "cut", 90), Code::NONE);
    assert_eq!(fetch(&served.killed_and_restarted(), "within", "cut"), Ok(90));
}

#[test]
fn offsets_expire_in_a_topic_that_a_living_group_has_left() {
    let served = Served::new(&["--group-retention=300ms"]);
    served.server.client().create_topic("left", 1, &[]).unwrap();
    let metadata = Subscription { topics: vec!["t".into()], user_data: None }.to_bytes();
    let join = JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 600_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata }],
        ..Default::default()
    };
    let mut peer = served.connect(0);
    let JoinGroupResponse { member_id, generation_id, .. } = peer.ask(3, join);
    let (group_id, id) = ("g".into(), member_id.clone());
    peer.ask(3, SyncGroupRequest { group_id, generation_id, member_id, ..Default::default() });
    for topic in ["t", "left"] {
        let mut request = commit_request("g", topic, 5);
        (request.member_id, request.generation_id_or_member_epoch) = (id.clone(), generation_id);
        assert_eq!(peer.ask(7, request).topics[0].partitions[0].error_code, Code::NONE);
    }
    wait_until("the expiry", || fetch(&served, "g", "left") == Ok(-1));
    assert_eq!(fetch(&served, "g", "t"), Ok(5));
}

#[test]
fn an_offset_is_kept_as_long_as_its_commit_has_asked_also_after_a_restart() {
    let served = Served::new(&["--group-retention=200ms"]);
    let request =
        OffsetCommitRequest { retention_time_ms: 1 << 40, ..commit_request("long", "t", 7) };
    assert_eq!(served.connect(0).ask(2, request).topics[0].partitions[0].error_code, Code::NONE);
    let served = served.killed_and_restarted();
    assert_eq!(commit(&mut served.connect(0), "usual", "t", 7), Code::NONE);
    wait_until("the expiry", || fetch(&served, "usual", "t") == Ok(-1));
    assert_eq!(fetch(&served, "long", "t"), Ok(7));
}

#[test]
fn an_adopted_offsets_topic_is_compacted_before_its_first_commit() {
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 0), Code::NONE);
    let served = restarted(served, |data| remove_own_files(&data));
    let configs = served.server.client().describe_topic(OFFSETS).unwrap().configs;
    let policy = configs.iter().find(|one| one.key == "cleanup.policy").unwrap();
    assert_eq!(policy.value, "compact");
}

#[test]
fn the_offsets_topic_refuses_records_that_no_coordinator_could_load() {
    let served = Served::new(&[]);
    store_brokers_offset(&served);
    for junk in [&b"key:value"[..], b"\0\x01cut short:value"] {
        let produce = ringlog(&["produce", OFFSETS, "--key-separator", ":", "--encoding", "bytes"]);
        let (is_ok, printed) = run_command(&served, produce, junk);
        assert!(!is_ok && printed.contains("only offsets and groups"), "{printed}");
    }
    assert_eq!(durable_records(&served), 1);
}
