//! The ways in which a transaction ends: commit, abort, timeout and fencing, each also repeated.

use ringlog_kafka::Code;
use ringlog_kafka::messages::{EndTxnRequest, InitProducerIdRequest};

use super::Protocol::{New, Old};
use super::{
    Transactor, await_state, describe, init_request, read_committed, settled, stable_offset,
};
use crate::kafka::Served;
use crate::support::wait::wait_until;

#[test]
fn readers_see_committed_records_and_offsets_and_no_others_under_both_protocols() {
    for protocol in [Old, New] {
        let served = Served::new(&[]);
        let mut producer = Transactor::new(&served, "p", protocol);
        for (offset, value, commit) in
            [(1, "first", true), (2, "aborted", false), (3, "last", true)]
        {
            (0..4).for_each(|index| producer.write(&served, index, value));
            assert_eq!(producer.commit_offset(&served, "g", offset), Code::NONE);
            let (visible, is_open) = read_committed(&served, 0);
            assert!(is_open && !visible.contains(&value.to_owned()), "{visible:?}");
            assert_eq!(stable_offset(&served, "g"), Err(Code::UNSTABLE_OFFSET_COMMIT));
            assert_eq!(producer.end(&served, commit), Code::NONE);
            assert_eq!(stable_offset(&served, "g"), Ok(if commit { offset } else { 1 }));
        }
        assert_eq!(producer.epoch, if protocol == Old { 0 } else { 3 });
        let served = served.killed_and_restarted();
        assert_eq!(stable_offset(&served, "g"), Ok(3));
        (0..4).for_each(|index| assert_eq!(settled(&served, index), ["first", "last"]));
    }
}

#[test]
fn a_delayed_end_does_not_end_the_next_transaction() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    for commit in [true, false] {
        producer.write(&served, 0, "early");
        let mut delayed = producer.clone();
        assert_eq!(producer.end(&served, commit), Code::NONE);
        producer.write(&served, 0, "late");
        assert_eq!(delayed.end(&served, commit), Code::PRODUCER_FENCED);
        assert_eq!(delayed.produce(&served, 1, "stray"), Code::INVALID_PRODUCER_EPOCH);
        assert_eq!(delayed.bump(&served), Code::PRODUCER_FENCED);
        assert_eq!(producer.end(&served, !commit), Code::NONE);
    }
    assert_eq!(settled(&served, 0), ["early", "late"]);
    assert_eq!(read_committed(&served, 1), (vec![], false));
}

#[test]
fn the_old_protocol_writes_only_to_partitions_that_it_has_added() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", Old);
    let refused = [Code::OPERATION_NOT_ATTEMPTED, Code::UNKNOWN_TOPIC_OR_PARTITION];
    assert_eq!(producer.add(&served, &[0, 9]), refused);
    assert_eq!(producer.produce(&served, 0, "stray"), Code::TRANSACTION_ABORTABLE);
    assert_eq!(producer.end(&served, true), Code::INVALID_TXN_STATE);
    producer.write(&served, 0, "kept");
    assert_eq!(producer.end(&served, true), Code::NONE);
    assert_eq!(producer.end(&served, false), Code::INVALID_TXN_STATE);
    assert_eq!(settled(&served, 0), ["kept"]);
    assert_eq!(producer.produce(&served, 0, "stray"), Code::TRANSACTION_ABORTABLE);
}

#[test]
fn after_a_timeout_a_producer_gets_an_epoch_error_and_can_continue() {
    let served = Served::new(&[]);
    for (index, protocol) in [(0, Old), (1, New)] {
        let mut producer = Transactor::with_timeout(&served, &format!("{protocol:?}"), protocol, 1);
        if protocol == Old {
            assert_eq!(producer.add(&served, &[index]), [Code::NONE]);
        }
        // The timeout may overtake even this first batch.
        producer.produce(&served, index, "late");
        await_state(&served, &producer.id, "CompleteAbort");
        for index in [index, 3] {
            assert_eq!(producer.produce(&served, index, "late"), Code::INVALID_PRODUCER_EPOCH);
        }
        assert_eq!(producer.end(&served, true), Code::PRODUCER_FENCED);
        if protocol == New {
            assert_eq!(producer.end(&served, false), Code::NONE);
        }
        assert_eq!(producer.bump(&served), Code::NONE);
        producer.write(&served, index, "again");
        assert_eq!(producer.end(&served, true), Code::NONE);
        assert_eq!(settled(&served, index), ["again"]);
    }
}

#[test]
fn a_new_producer_aborts_and_fences_the_old_one() {
    let served = Served::new(&[]);
    for (index, protocol) in [(0, Old), (1, New)] {
        let mut old = Transactor::new(&served, "p", protocol);
        old.write(&served, index, "old");
        assert_eq!(old.commit_offset(&served, "g", 7), Code::NONE);
        let mut new = Transactor::new(&served, "p", protocol);
        assert_eq!(stable_offset(&served, "g"), Ok(-1));
        assert_eq!(old.produce(&served, index, "old"), Code::INVALID_PRODUCER_EPOCH);
        let refusals = [old.end(&served, true), old.end(&served, false), old.bump(&served)];
        assert_eq!(refusals, [Code::PRODUCER_FENCED; 3]);
        assert_eq!(
            served.connect(0).ask(1, old.end_request(true)).error_code,
            Code::INVALID_PRODUCER_EPOCH
        );
        new.write(&served, index, "new");
        assert_eq!(new.end(&served, true), Code::NONE);
        assert_eq!(settled(&served, index), ["new"]);
    }
}

#[test]
fn an_empty_abort_right_after_a_commit_does_not_fence_its_own_producer() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    producer.write(&served, 0, "kept");
    let next = Transactor::resumed("p", New, producer.producer_id, producer.epoch + 1);
    let mut peer = served.connect(0);
    peer.send(5, producer.end_request(true));
    peer.send(5, next.end_request(false));
    for epoch in [1, 2] {
        let response = peer.receive::<EndTxnRequest>(5);
        assert_eq!((response.error_code, response.producer_epoch), (Code::NONE, epoch));
    }
    assert_eq!(settled(&served, 0), ["kept"]);
}

/// Kafka's Java producer can send EndTxn before the transaction's only batch.
#[test]
fn a_commit_that_overtakes_its_records_is_not_answered_with_success() {
    let mut served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", New);
    producer.write(&served, 0, "first");
    assert_eq!(producer.end(&served, true), Code::NONE);
    for _ in 0..2 {
        assert_eq!(producer.clone().end(&served, true), Code::INVALID_TXN_STATE);
        served = served.killed_and_restarted();
    }
}

#[test]
fn a_commit_needs_only_the_id_and_epoch_and_may_be_repeated_after_restarts() {
    let served = Served::new(&[]);
    let [mut resumed, mut ended] = ["resumed", "ended"].map(|id| Transactor::new(&served, id, New));
    resumed.write(&served, 0, "checkpointed");
    ended.write(&served, 1, "checkpointed");
    assert_eq!(ended.clone().end(&served, true), Code::NONE);
    let mut served = served;
    for _ in 0..2 {
        served = served.killed_and_restarted();
        for producer in [&resumed, &ended] {
            let mut flink = Transactor { protocol: Old, ..producer.clone() };
            assert_eq!(flink.end(&served, true), Code::NONE);
            assert_ne!(flink.end(&served, false), Code::NONE);
        }
    }
    assert_eq!((ended.end(&served, true), ended.epoch), (Code::NONE, 1));
    (0..2).for_each(|index| assert_eq!(settled(&served, index), ["checkpointed"]));
}

#[test]
fn a_request_for_the_next_epoch_may_be_repeated_after_a_restart() {
    let served = Served::new(&[]);
    let mut producer = Transactor::new(&served, "p", Old);
    producer.write(&served, 0, "aborted");
    let mut unanswered = producer.clone();
    assert_eq!(producer.bump(&served), Code::NONE);
    let served = served.killed_and_restarted();
    assert_eq!((unanswered.bump(&served), unanswered.epoch), (Code::NONE, producer.epoch));
    assert_eq!(settled(&served, 0), [""; 0]);
}

#[test]
fn a_transaction_completes_without_a_deleted_topic_and_ends_in_its_successor() {
    let served = Served::new(&[]);
    let [mut first, mut second] = ["first", "second"].map(|id| Transactor::new(&served, id, New));
    first.write(&served, 0, "deleted");
    second.write(&served, 0, "deleted");
    second.write(&served, 3, "deleted");
    served.server.client().delete_topic("t").unwrap();
    assert_eq!(first.end(&served, true), Code::NONE);
    await_state(&served, "first", "CompleteCommit");
    served.server.client().create_topic("t", 2, &[]).unwrap();
    let mut second = Transactor::resumed("second", New, second.producer_id, second.epoch);
    second.write(&served, 0, "kept");
    assert_eq!(second.end(&served, true), Code::NONE);
    await_state(&served, "second", "CompleteCommit");
    assert_eq!(settled(&served, 0), ["kept"]);
}

#[test]
fn an_idle_id_expires_for_good_and_an_open_one_does_not() {
    let served = Served::new(&["--transactional-id-retention=300ms"]);
    let mut open = Transactor::new(&served, "open", New);
    // On a slow machine, the id may expire before its first batch.
    while open.produce(&served, 0, "kept") != Code::NONE {
        open = Transactor::new(&served, "open", New);
    }
    let mut idle = Transactor::new(&served, "idle", New);
    let is_gone =
        |served: &Served| describe(served, "idle").error_code == Code::TRANSACTIONAL_ID_NOT_FOUND;
    wait_until("the id expires", || is_gone(&served));
    served.server.kill();
    let served = Served::on(served.dir, vec!["--kafka=127.0.0.1:0"]);
    assert!(is_gone(&served));
    assert_eq!(idle.end(&served, false), Code::INVALID_PRODUCER_ID_MAPPING);
    assert_eq!(open.end(&served, true), Code::NONE);
}

#[test]
fn bad_ids_and_timeouts_are_refused() {
    let served = Served::new(&["--transaction-timeout-max=1m", "--partitions-max=4"]);
    let init = |request: InitProducerIdRequest| served.connect(0).ask(5, request).error_code;
    for timeout_ms in [i32::MIN, 0, 60_001] {
        assert_eq!(init(init_request("p", timeout_ms)), Code::INVALID_TRANSACTION_TIMEOUT);
    }
    assert_eq!(init(init_request("", 1)), Code::INVALID_REQUEST);
    let mut half = init_request("p", 1);
    half.producer_id = 7;
    assert_eq!(init(half), Code::INVALID_REQUEST);
    assert_eq!(init(init_request(&"x".repeat(32_767), 60_000)), Code::NONE);
}

#[test]
fn the_server_stops_while_markers_are_in_flight_and_its_next_start_ends_them() {
    let mut served = Served::new(&[]);
    let mut producers: Vec<_> =
        (0..8).map(|at| Transactor::new(&served, &format!("p{at}"), New)).collect();
    for producer in &mut producers {
        (0..4).for_each(|index| producer.write(&served, index, "kept"));
    }
    let mut peers: Vec<_> = producers.iter().map(|_| served.connect(0)).collect();
    peers.iter_mut().zip(&producers).for_each(|(peer, one)| peer.send(5, one.end_request(true)));
    assert!(served.server.stop().success());
    assert_eq!(served.server.lines("ERROR"), [""; 0]);
    let served = Served::on(served.dir, served.flags);
    producers.iter_mut().for_each(|producer| assert_eq!(producer.end(&served, true), Code::NONE));
    (0..4).for_each(|index| assert_eq!(settled(&served, index), ["kept"; 8]));
}
