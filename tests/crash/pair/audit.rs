//! Compares what the producers were told with what the last owner has, and what the replaced ones
//! have set aside.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use ringlog_engine::format::batch::scan;
use ringlog_engine::format::marker::Marker;
use ringlog_engine::format::record::records;
use ringlog_engine::log::datadir::UNFINISHED_MARKER;
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::types::Micros;

use super::machine::Machine;
use super::{DIRS, ID_MARK, Pair, TOPICS};
use crate::support::simulated::{Connection, Patience, Server, files};

/// A stored log holds the records that a partition has served, by their ids.
#[derive(Default)]
struct StoredLog {
    offsets: BTreeMap<u64, i64>,
    /// The records of the committed transactions.
    committed: BTreeSet<u64>,
}

impl Pair {
    pub(super) fn audit(&mut self) {
        self.producers.iter_mut().for_each(|producer| producer.is_paused = true);
        self.run_until("the last batch", |it| it.producers.iter().all(|it| it.is_idle()));
        self.settle();
        self.run_until("the standby's download", |it| {
            let marker = Path::new(DIRS[0]).join(UNFINISHED_MARKER);
            it.machines[1 - it.owner].world.read_file(marker).is_some()
        });
        let logs = TOPICS.map(|topic| read_log(self.server(), topic));
        let kept = self.fenced_ids();
        for ack in &self.acks {
            if let Some(offset) = logs[ack.append.topic].offsets.get(&ack.append.id) {
                assert!(ack.offset.is_none_or(|it| it == *offset), "{ack:?} is at {offset}");
                continue;
            }
            let is_in_flight = |time: &Range<Micros>| {
                ack.append.sent_at < time.end && ack.received_at >= time.start
            };
            assert!(!ack.is_remote && self.losses.iter().any(is_in_flight), "{ack:?} is lost");
            assert!(kept.contains(&ack.append.id), "{ack:?} cannot be salvaged");
        }
        for transaction in &self.transactor().transactions {
            for record in &transaction.records {
                let is_visible = logs[record.topic].committed.contains(&record.id);
                assert_eq!(is_visible, transaction.is_committed, "{transaction:?}");
            }
        }
        let world = &self.machines[self.owner].world;
        let partitions = |dir| world.list(dir).iter().filter(|it| it.ends_with("-0")).count();
        assert!(partitions(DIRS[0]).abs_diff(partitions(DIRS[1])) <= 1, "one drive has most");
    }

    /// The records in the directories that replaced owners have set aside.
    fn fenced_ids(&self) -> BTreeSet<u64> {
        let mut ids = BTreeSet::new();
        for Machine { world, .. } in &self.machines {
            let all = DIRS.into_iter().flat_map(|dir| files(world, Path::new(dir)));
            for (_, bytes) in all.filter(|it| it.0.to_string_lossy().contains("ringlog-fenced.")) {
                let keys = bytes.array_windows().filter(|it| it.starts_with(&ID_MARK));
                ids.extend(keys.map(|key| u64::from_be_bytes(*key)));
            }
        }
        ids
    }
}

fn read_log(server: &mut Server, topic: &str) -> StoredLog {
    let partition = server.partition(topic, 0).unwrap().clone();
    let listener = server.listeners[usize::from(partition.shard.0)].native;
    let mut connection = Connection::open(&server.world, listener);
    let (mut log, mut open, mut offset) = (StoredLog::default(), Vec::new(), 0);
    let mut patience = Patience::default();
    loop {
        let (handle, max_bytes) = (partition.handle, 1 << 20);
        let parts = [FetchPart { handle, offset, last_epoch: -1, max_bytes }];
        let (isolation, parts) = (Isolation::ReadUncommitted, Parts::List(&parts));
        connection.send_request(&FetchRequest {
            max_bytes,
            min_bytes: 0,
            max_wait_ms: 0,
            isolation,
            may_defer: false,
            parts,
        });
        let body = loop {
            patience.wait(&server.world);
            server.step().unwrap();
            if let Some(response) = connection.next_response() {
                break response.ok().unwrap();
            }
        };
        let part = FetchResponse::parse(&body).unwrap().parts[0];
        assert_eq!(part.head.error, 0, "{}", String::from_utf8_lossy(part.bytes));
        for batch in scan(part.bytes) {
            offset = batch.header.next_offset();
            if let Some((marker, _)) = Marker::decode(&batch.header, batch.payload()) {
                log.committed.extend(open.drain(..).filter(|_| marker.commit));
                continue;
            }
            let record = records(batch.payload(), &batch.header).next().unwrap().unwrap();
            let id = u64::from_be_bytes(record.key.unwrap().try_into().unwrap());
            let earlier = log.offsets.insert(id, batch.header.base_offset);
            assert_eq!(earlier, None, "the record {id} of {topic} is doubled");
            open.extend(batch.header.is_transactional().then_some(id));
        }
        if offset >= part.head.high_watermark {
            return log;
        }
    }
}
