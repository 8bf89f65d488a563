//! Reads whole logs for the ledger, as a consumer with `read_uncommitted` does.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::errors::ErrorCode;

use super::ledger::Found;
use super::{LOGS, Scene, reassignments, wear};
use crate::support::kafka::{fetch, fetched, frame};
use crate::transactions::client::{Client, is_retriable};
use crate::transactions::consumer::log_start;

const FETCH_VERSION: i16 = 12;

/// Returns when one read has reached the high watermark, without a restart in between.
pub async fn audit(scene: Rc<Scene>, log: usize) {
    let mut client = Client::new(&scene.network);
    while try_audit(&scene, &mut client, log).await.is_none() {
        scene.network.back_off().await;
    }
    scene.count("audits");
}

async fn try_audit(scene: &Scene, client: &mut Client, log: usize) -> Option<()> {
    let name = LOGS[log];
    let due = scene.ledger().due(log);
    let damaged = scene.ledger().damaged(log).to_vec();
    let (mut position, mut found) = (0, BTreeMap::new());
    loop {
        // Damage may cost its own batch, and nothing before or after it.
        while let Some(lost) = damaged.iter().find(|offsets| offsets.contains(&position)) {
            probe(scene, client, log, position).await?;
            scene.ledger().is_current(&due).then_some(())?;
            position = lost.end;
            scene.count("reads around damage");
        }
        let shard = scene.network.leader(name);
        let (batches, head) = fetch_at(client, name, position).await?;
        scene.ledger().is_current(&due).then_some(())?;
        if head.error_code == Code::OFFSET_OUT_OF_RANGE {
            let start = log_start(client, name).await;
            scene.ledger().is_current(&due).then_some(())?;
            assert!(start > position, "{name:?} starts at {start}, and ends before {position}");
            position = start;
            continue;
        }
        if is_retriable(head.error_code)
            || scene.network.is_refused_for_damage(name, head.error_code)
        {
            scene.network.back_off().await;
            continue;
        }
        if head.error_code.0 == ErrorCode::CorruptMessage.code()
            && let Some(end) = scene.ledger().end_of_torn(log, position)
        {
            position = end;
            continue;
        }
        assert_eq!(head.error_code, Code::NONE, "offset {position} of {name:?}; {damaged:?}");
        scene.ledger().check_start(&due, head.log_start_offset);
        let next = take_records(&batches, position, &mut found);
        // After a failed flush, the kernel may drop pages that never reached the disk.
        if next == position && !batches.is_empty() && scene.may_fail_a_flush.get() {
            assert!(position >= scene.ledger().durable_end(log), "{name:?} has lost {position}");
            return None;
        }
        assert!(next > position || batches.is_empty(), "{name:?} is stuck at {next}; {damaged:?}");
        scene.ledger().was_read(found.range(position..));
        position = next;
        if position >= head.high_watermark {
            let offsets = head.log_start_offset..head.high_watermark;
            let compacted = scene.ledger().check(&due, offsets, &found);
            scene.count_if(compacted > 0, "audits of compacted records");
            reassignments::count_audit(scene, log, shard);
            return Some(());
        }
    }
}

async fn fetch_at(
    client: &mut Client,
    name: (&str, i32),
    position: i64,
) -> Option<(Vec<u8>, FetchedPartition)> {
    let mut request = FetchRequest { max_bytes: 1 << 20, ..fetch(&[(name.1, position)]) };
    request.topics[0].topic = name.0.into();
    let shard = client.network.leader(name);
    client.send(shard, &frame(FETCH_VERSION, request, &[])).await;
    Some(fetched(FETCH_VERSION, &client.receive(shard).await?).remove(0))
}

/// Fetches damaged offsets. They must not be served as they are, listed or not.
async fn probe(scene: &Scene, client: &mut Client, log: usize, position: i64) -> Option<()> {
    let was_listed =
        wear::listed(&scene.network.world, log).iter().any(|it| it.contains(&position));
    let (batches, head) = fetch_at(client, LOGS[log], position).await?;
    if head.error_code.0 == ErrorCode::CorruptMessage.code()
        || head.error_code == Code::KAFKA_STORAGE_ERROR
    {
        scene.refused.borrow_mut().push((log, position));
    }
    let is_damage = scan(&batches).next().is_some_and(|batch| !batch.crc_ok());
    assert!(!is_damage, "{:?} serves {position}", LOGS[log]);
    scene.count_if(was_listed, "fetches of listed damage");
    Some(())
}

/// Adds the records that are outside transactions, and returns the next position.
fn take_records(batches: &[u8], mut position: i64, found: &mut BTreeMap<i64, Found>) -> i64 {
    let mut unpacker = Unpacker::new(1 << 20);
    for batch in scan(batches) {
        let header = batch.header;
        assert!(batch.crc_ok(), "the batch for offset {position} is damaged: {header:?}");
        if !header.is_transactional() && !header.is_control() {
            let mut records = unpacker.open(&batch).unwrap();
            while let Some(unpacked) = records.next() {
                let record = unpacked.unwrap().record;
                let (key, value) = (record.key.unwrap()[0], record.value.unwrap().to_vec());
                found.insert(record.offset, Found { key, value });
            }
        }
        position = position.max(header.next_offset());
    }
    position
}
