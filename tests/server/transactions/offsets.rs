//! Offsets that a producer commits in its transaction.

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::Protocol::{New, Old};
use super::{Transactor, await_state, describe, settled, stable_offset};
use crate::kafka::Served;
use crate::support::wait::wait_until;

const UNSTABLE: Result<i64, Code> = Err(Code::UNSTABLE_OFFSET_COMMIT);

/// Stops the server, renames a directory in its data directory, and starts it again.
fn restarted_after_rename(mut served: Served, from: &str, to: &str) -> Served {
    assert!(served.server.stop().success());
    std::fs::rename(served.dir.path().join(from), served.dir.path().join(to)).unwrap();
    Served::on(served.dir, served.flags)
}

#[test]
fn pending_offsets_end_with_a_transaction_that_times_out() {
    let served = Served::new(&[]);
    // On a slow machine a short timeout overtakes the commit.
    let mut producers = (5..20).map(|bits| Transactor::with_timeout(&served, "p", New, 1 << bits));
    let producer = producers.find(|one| one.commit_offset(&served, "g", 1) == Code::NONE).unwrap();
    await_state(&served, "p", "CompleteAbort");
    assert_eq!(stable_offset(&served, "g"), Ok(-1));
    assert_eq!(producer.commit_offset(&served, "g", 2), Code::INVALID_PRODUCER_EPOCH);
    assert_eq!(stable_offset(&served.killed_and_restarted(), "g"), Ok(-1));
}

#[test]
fn offsets_are_applied_before_the_answer_and_never_mix_with_the_next_transactions() {
    for protocol in [Old, New] {
        let mut served = Served::new(&[]);
        let mut producer = Transactor::new(&served, "p", protocol);
        for offset in 0..6 {
            assert_eq!(producer.commit_offset(&served, "commits", offset), Code::NONE);
            assert_eq!(producer.end(&served, true), Code::NONE);
            // The kill races with the marker.
            served = if offset == 2 { served.killed_and_restarted() } else { served };
            assert_eq!(stable_offset(&served, "commits"), Ok(offset));
            assert_eq!(producer.commit_offset(&served, "aborts", offset), Code::NONE);
            served = if offset == 4 { served.killed_and_restarted() } else { served };
            assert_eq!(stable_offset(&served, "aborts"), UNSTABLE);
            assert_eq!(producer.end(&served, false), Code::NONE);
            assert_eq!(stable_offset(&served, "aborts"), Ok(-1));
        }
    }
}

#[test]
fn a_commit_that_was_decided_while_its_groups_partition_was_offline_reaches_the_group() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    producer.write(&served, 0, "record");
    assert_eq!(producer.commit_offset(&served, "g", 5), Code::NONE);
    let served = restarted_after_rename(served, "data/__consumer_offsets-0", "aside");
    assert_eq!(producer.end(&served, true), Code::NONE);
    assert_eq!(settled(&served, 0), ["record"]);
    assert_eq!(stable_offset(&served, "g"), Err(Code::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(describe(&served, "p").transaction_state, "PrepareCommit");
    let served = restarted_after_rename(served, "aside", "data/__consumer_offsets-0");
    assert_eq!(stable_offset(&served, "g"), Ok(5));
    await_state(&served, "p", "CompleteCommit");
    assert_eq!(stable_offset(&served.killed_and_restarted(), "g"), Ok(5));
}

#[test]
fn a_commit_does_not_bring_back_the_offsets_of_a_deleted_group_or_topic() {
    let served = Served::new(&[]);
    let [mut first, mut second] = ["first", "second"].map(|id| Transactor::new(&served, id, New));
    assert_eq!(first.commit_offset(&served, "g", 5), Code::NONE);
    let deleted = served.connect(0).ask(2, DeleteGroupsRequest { groups_names: vec!["g".into()] });
    assert_eq!(deleted.results[0].error_code, Code::NONE);
    assert_eq!(first.end(&served, true), Code::NONE);
    assert_eq!(stable_offset(&served, "g"), Ok(-1));
    assert_eq!(second.commit_offset(&served, "h", 6), Code::NONE);
    served.server.client().delete_topic("t").unwrap();
    wait_until("a new topic", || served.server.client().create_topic("t", 1, &[]).is_ok());
    assert_eq!(stable_offset(&served, "h"), Ok(-1));
    assert_eq!(second.end(&served, true), Code::NONE);
    let served = served.killed_and_restarted();
    assert_eq!(served.connect(0).ask(4, ListGroupsRequest::default()).groups, []);
    assert_eq!(["g", "h"].map(|group| stable_offset(&served, group)), [Ok(-1), Ok(-1)]);
}
