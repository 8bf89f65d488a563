//! Starts on a `__transaction_state` that a broker, a crash or a bad disk has left.

use ringlog_engine::format::batch::{Codec, assign, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::TransactionStatus::{self, *};
use ringlog_kafka::stored::{
    StoredTransaction, TRANSACTIONS_TOPIC, TransactionRecord, partition_of,
};

use super::Protocol::{New, Old};
use super::{
    Transactor, await_state, describe, fetch_committed, init_request, now_ms, read_committed,
    settled, stable_offset,
};
use crate::groups::remove_own_files;
use crate::kafka::Served;
use crate::support::wait::wait_until;

const LAST_EPOCH: i16 = i16::MAX - 1;

fn record(producer: &Transactor, status: TransactionStatus) -> TransactionRecord {
    let topic = |topic: &str, partitions| TopicPartitions { topic: topic.into(), partitions };
    let value = StoredTransaction {
        producer_id: producer.producer_id,
        producer_epoch: producer.epoch,
        timeout_ms: 600_000,
        status: status as i8,
        partitions: Some(vec![topic("t", vec![0, 1]), topic("__consumer_offsets", vec![0])]),
        last_update_timestamp: now_ms(),
        ..Default::default()
    };
    TransactionRecord { id: producer.id.clone(), value: Some(value) }
}

/// The batches of each partition, one for each record.
fn batches(partitions: usize, records: &[TransactionRecord]) -> Vec<Vec<Vec<u8>>> {
    let mut logs = vec![Vec::new(); partitions];
    for record in records {
        let (log, mut batch) =
            (&mut logs[partition_of(&record.id, partitions)], BatchBuilder::new());
        batch.append(Some(&record.key()), record.value().as_deref(), &[], now_ms());
        let mut bytes = batch.finish(Codec::None, None).unwrap().to_vec();
        assign(&mut bytes, log.len() as i64, 0).unwrap();
        log.push(bytes);
    }
    logs
}

/// Stops the server, and replaces its topic. Each batch is a segment.
fn replace_topic(served: &mut Served, logs: &[Vec<Vec<u8>>]) {
    assert!(served.server.stop().success());
    let data = served.dir.path().join("data");
    remove_own_files(&data);
    let entries = std::fs::read_dir(&data).unwrap().map(Result::unwrap);
    for old in entries.filter(|it| it.file_name().to_string_lossy().starts_with(TRANSACTIONS_TOPIC))
    {
        std::fs::remove_dir_all(old.path()).unwrap();
    }
    for (index, log) in logs.iter().enumerate() {
        let dir = data.join(format!("{TRANSACTIONS_TOPIC}-{index}"));
        std::fs::create_dir(&dir).unwrap();
        std::fs::write(dir.join(format!("{:020}.log", 0)), b"").unwrap();
        for (offset, batch) in log.iter().enumerate() {
            std::fs::write(dir.join(format!("{offset:020}.log")), batch).unwrap();
        }
    }
}

pub fn restarted_with(mut served: Served, logs: &[Vec<Vec<u8>>]) -> Served {
    replace_topic(&mut served, logs);
    Served::on(served.dir, served.flags)
}

#[test]
fn a_start_ends_what_a_broker_has_prepared_and_keeps_its_fifty_partitions() {
    let served = Served::new(&[]);
    let mut producers =
        ["commits", "aborts", "goes on"].map(|id| Transactor::new(&served, id, Old));
    for producer in &mut producers {
        let id = producer.id.clone();
        (0..2).for_each(|index| producer.write(&served, index, &id));
        assert_eq!(producer.commit_offset(&served, &id, 5), Code::NONE);
    }
    let states = producers.iter().zip([PrepareCommit, PrepareAbort, Ongoing]);
    let records: Vec<_> = states.map(|(producer, status)| record(producer, status)).collect();
    let served = restarted_with(served, &batches(50, &records));
    // No request starts the coordinator here.
    wait_until("a marker", || read_committed(&served, 0).0 == ["commits"]);
    let offsets = ["commits", "aborts", "goes on"].map(|group| stable_offset(&served, group));
    assert_eq!(offsets, [Ok(5), Ok(-1), Err(Code::UNSTABLE_OFFSET_COMMIT)]);
    // The broker's transaction began in 1970, but a start gives it its whole timeout again.
    assert_eq!(producers[2].end(&served, true), Code::NONE);
    (0..2).for_each(|index| assert_eq!(settled(&served, index), ["commits", "goes on"]));
    let partition = partition_of("new", 50);
    assert!(records.iter().all(|one| partition_of(&one.id, 50) != partition));
    Transactor::new(&served, "new", New);
    let topic = served.server.client().describe_topic(TRANSACTIONS_TOPIC).unwrap();
    assert_eq!((topic.partitions.len(), topic.partitions[partition].high_watermark), (50, 1));
}

#[test]
fn ids_whose_partition_is_missing_are_refused_instead_of_starting_anew() {
    let producers = (0..100).map(|at| Transactor::resumed(&format!("p{at}"), Old, at, 3));
    let records: Vec<_> = producers.map(|producer| record(&producer, Empty)).collect();
    // A count other than a broker's default is inferred only if the partitions also have a gap.
    for (count, missing) in [(50, Vec::from_iter(12..50)), (4, vec![1, 3])] {
        let mut served = Served::new(&[]);
        replace_topic(&mut served, &batches(count, &records));
        for index in &missing {
            let dir = served.dir.path().join(format!("data/{TRANSACTIONS_TOPIC}-{index}"));
            std::fs::remove_dir_all(dir).unwrap();
        }
        let served = Served::on(served.dir, served.flags);
        let mut peer = served.connect(0);
        for TransactionRecord { id, .. } in &records {
            let response = peer.ask(5, init_request(id, 1000));
            let is_here = !missing.contains(&partition_of(id, count));
            let expected =
                if is_here { (Code::NONE, 4) } else { (Code::COORDINATOR_NOT_AVAILABLE, -1) };
            assert_eq!((response.error_code, response.producer_epoch), expected);
        }
    }
}

#[test]
fn a_producer_id_that_only_the_topic_has_is_not_handed_out_again() {
    let stored = Transactor::resumed("stored", Old, 1 << 60, 0);
    let served = restarted_with(Served::new(&[]), &batches(1, &[record(&stored, Empty)]));
    let idempotent = served.connect(0).ask(5, InitProducerIdRequest::default()).producer_id;
    assert!(idempotent > stored.producer_id, "{idempotent}");
    assert!(Transactor::new(&served, "new", New).producer_id > idempotent);
}

#[test]
fn the_last_epoch_leads_to_a_new_producer_id_by_commit_repeat_timeout_and_fencing() {
    let ids = [("commits", 1), ("times out", 2), ("is fenced", 3), ("is idle", 4)];
    let producers = ids.map(|(id, number)| Transactor::resumed(id, New, number, LAST_EPOCH));
    let mut records = producers.each_ref().map(|producer| record(producer, Empty));
    records[1].value.as_mut().unwrap().timeout_ms = 1;
    let served = restarted_with(Served::new(&[]), &batches(1, &records));
    let [mut commits, mut times_out, mut fenced, mut idle] = producers;
    commits.write(&served, 0, "last epoch");
    let mut repeats = commits.clone();
    assert_eq!(commits.end(&served, true), Code::NONE);
    times_out.produce(&served, 1, "aborted");
    fenced.write(&served, 2, "aborted");
    let successor = Transactor::new(&served, &fenced.id, New);
    await_state(&served, &times_out.id, "CompleteAbort");
    await_state(&served, &commits.id, "CompleteCommit");
    let served = served.killed_and_restarted();
    let mut flink = Transactor { protocol: Old, ..repeats.clone() };
    assert_eq!(flink.end(&served, true), Code::NONE);
    assert_eq!(
        (repeats.end(&served, true), repeats.producer_id),
        (Code::NONE, commits.producer_id)
    );
    assert_eq!(times_out.end(&served, false), Code::NONE);
    assert_eq!(idle.end(&served, false), Code::NONE);
    assert_ne!(fenced.end(&served, false), Code::NONE);
    for renewed in [&commits, &times_out, &successor, &idle] {
        assert!(renewed.producer_id > 4 && renewed.epoch == 0, "{renewed:?}");
    }
    commits.write(&served, 0, "new id");
    assert_eq!(commits.end(&served, true), Code::NONE);
    assert_eq!(settled(&served, 0), ["last epoch", "new id"]);
    (1..3).for_each(|index| assert_eq!(settled(&served, index), [""; 0]));
    for index in 0..3 {
        let marker = scan(&fetch_committed(&served, index).0)
            .find(|one| one.header.is_control())
            .map(|one| one.header.producer_epoch);
        assert_eq!(marker, Some(i16::MAX), "the first marker of partition {index}");
    }
}

#[test]
fn a_decision_that_damage_may_have_outdated_is_not_repeated_into_the_next_transaction() {
    for is_checksum_wrong in [true, false] {
        let served = Served::new(&[]);
        let [mut producer, other] = ["p", "other"].map(|id| Transactor::new(&served, id, Old));
        producer.write(&served, 0, "undecided");
        let mut records =
            [record(&producer, PrepareCommit), record(&producer, Ongoing), record(&other, Empty)];
        if !is_checksum_wrong {
            records[1].value.as_mut().unwrap().status = 99;
        }
        let mut logs = batches(1, &records);
        let mut served = restarted_with(served, &logs);
        if is_checksum_wrong {
            // In a log that was never closed cleanly, recovery would take this for a torn write.
            assert!(served.server.stop().success());
            *logs[0][1].last_mut().unwrap() ^= 1;
            let segment = format!("data/{TRANSACTIONS_TOPIC}-0/{:020}.log", 1);
            std::fs::write(served.dir.path().join(segment), &logs[0][1]).unwrap();
            served = Served::on(served.dir, served.flags);
        }
        assert_eq!(describe(&served, "other").transaction_state, "Empty");
        assert_eq!(producer.end(&served, true), Code::INVALID_PRODUCER_ID_MAPPING);
        assert_ne!(Transactor::new(&served, "p", Old).producer_id, producer.producer_id);
        assert_eq!(read_committed(&served, 0), (vec![], true));
        assert_eq!(served.server.lines("1 transactional ids are forgotten").len(), 1);
    }
}
