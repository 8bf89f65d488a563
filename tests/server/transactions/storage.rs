//! What transactions store, also while the internal topics are compacted or a directory is offline.

use std::fs;
use std::path::Path;

use ringlog_engine::format::batch::TimestampType::{CreateTime, LogAppendTime};
use ringlog_engine::format::batch::scan;
use ringlog_kafka::Code;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use super::Protocol::New;
use super::{Transactor, describe, fetch_committed, init_request, settled, stable_offset};
use crate::kafka::Served;
use crate::support::wait::wait_until;

/// Rolls an internal topic, and waits for a pass over it.
fn compact(served: &Served, topic: &str) {
    let passes = || served.server.lines(&format!("{topic}-0 compacted")).len();
    let (before, client) = (passes(), served.server.client());
    client.roll(topic, 0).unwrap();
    client.alter_topic(topic, &[("min.cleanable.dirty.ratio", Some("0"))]).unwrap();
    wait_until("a pass ends", || passes() > before);
}

#[test]
fn compacting_the_internal_topics_keeps_committed_offsets_and_open_transactions() {
    let served = Served::new(&["--compaction-interval=10ms", "--flush-method=fdatasync"]);
    let [mut aborts, mut open] = ["aborts", "open"].map(|id| Transactor::new(&served, id, New));
    assert_eq!(aborts.commit_offset(&served, "g", 1), Code::NONE);
    assert_eq!(aborts.end(&served, true), Code::NONE);
    aborts.write(&served, 0, "aborted");
    compact(&served, OFFSETS_TOPIC);
    // This offset is in a sealed segment, and its abort marker in the active one.
    assert_eq!(aborts.commit_offset(&served, "g", 2), Code::NONE);
    served.server.client().roll(OFFSETS_TOPIC, 0).unwrap();
    assert_eq!(aborts.end(&served, false), Code::NONE);
    for _ in 0..3 {
        aborts.write(&served, 0, "committed");
        assert_eq!(aborts.end(&served, true), Code::NONE);
        compact(&served, TRANSACTIONS_TOPIC);
    }
    open.write(&served, 1, "open");
    compact(&served, TRANSACTIONS_TOPIC);
    compact(&served, OFFSETS_TOPIC);
    assert_eq!(open.commit_offset(&served, "g", 3), Code::NONE);
    served.server.client().roll(OFFSETS_TOPIC, 0).unwrap();

    let served = served.killed_and_restarted();
    assert_eq!(stable_offset(&served, "g"), Err(Code::UNSTABLE_OFFSET_COMMIT));
    assert_eq!(open.end(&served, false), Code::NONE);
    assert_eq!(stable_offset(&served, "g"), Ok(1));
    assert_eq!(settled(&served, 0), ["committed"; 3]);
    assert_eq!(settled(&served, 1), [""; 0]);
}

/// The records of concurrent requests share a batch, unless that would exceed the limit.
#[test]
fn producers_are_served_after_the_batch_limit_of_the_transactions_topic_is_lowered() {
    let served = Served::new(&[]);
    Transactor::new(&served, "first", New);
    let limit = [("max.message.bytes", Some("200"))];
    served.server.client().alter_topic(TRANSACTIONS_TOPIC, &limit).unwrap();
    std::thread::scope(|scope| {
        for id in 0..16 {
            let (mut peer, request) = (served.connect(0), init_request(&id.to_string(), 60_000));
            scope.spawn(move || {
                for _ in 0..10 {
                    assert_eq!(peer.ask(5, request.clone()).error_code, Code::NONE);
                }
            });
        }
    });
}

#[test]
fn a_marker_has_the_timestamp_type_of_its_topic() {
    let served = Served::new(&[]);
    let (mut producer, client) = (Transactor::new(&served, "p", New), served.server.client());
    for name in ["CreateTime", "LogAppendTime"] {
        client.alter_topic("t", &[("message.timestamp.type", Some(name))]).unwrap();
        producer.write(&served, 0, "record");
        assert_eq!(producer.end(&served, true), Code::NONE);
        settled(&served, 0);
    }
    let (bytes, _) = fetch_committed(&served, 0);
    assert!(scan(&bytes).all(|batch| batch.crc_ok()));
    let markers = scan(&bytes).map(|batch| batch.header).filter(|header| header.is_control());
    let types: Vec<_> = markers.map(|header| header.timestamp_type()).collect();
    assert_eq!(types, [CreateTime, LogAppendTime]);
}

/// Kills the server, and restarts it with its second data directory moved away or back.
fn restarted_with_second(served: Served, is_online: bool) -> Served {
    served.server.kill();
    let [second, away] = ["data", "away"].map(|name| served.dir.path().join(name));
    if is_online {
        _ = fs::remove_dir_all(&second);
        fs::rename(away, second).unwrap();
    } else {
        fs::rename(second, away).unwrap();
    }
    Served::on(served.dir, served.flags)
}

#[test]
fn a_transaction_outlives_an_offline_directory_with_its_records_or_its_state() {
    for is_state_offline in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let first: &str = folder.path().join("first").display().to_string().leak();
        let served = Served::new(&["--data-dir", first]);
        if is_state_offline {
            // The next partition goes to the directory that has fewer.
            served.server.client().create_topic("filler", 1, &[]).unwrap();
        }
        let mut producer = Transactor::new(&served, "p", New);
        (0..4).for_each(|index| producer.write(&served, index, "record"));
        let has_state = || Path::new(first).join(format!("{TRANSACTIONS_TOPIC}-0")).exists();
        assert_eq!(has_state(), !is_state_offline);

        let served = restarted_with_second(served, false);
        let mut repeats = producer.clone();
        if is_state_offline {
            assert_eq!(producer.end(&served, true), Code::COORDINATOR_NOT_AVAILABLE);
            let code = served.connect(0).ask(5, init_request("p", 60_000)).error_code;
            assert_eq!((code, has_state()), (Code::COORDINATOR_NOT_AVAILABLE, false));
        } else {
            assert_eq!(producer.end(&served, true), Code::NONE);
            wait_until("the marker is missed", || {
                !served.server.lines("cannot end until").is_empty()
            });
            assert_eq!(describe(&served, "p").transaction_state, "PrepareCommit");
        }
        let served = restarted_with_second(served, true);
        wait_until("the commit is answered", || repeats.end(&served, true) == Code::NONE);
        (0..4).for_each(|index| assert_eq!(settled(&served, index), ["record"]));
    }
}
