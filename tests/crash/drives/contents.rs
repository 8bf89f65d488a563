//! Reads all that clients can see of a server, and compares it with what they saw before.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;

use ringlog_engine::format::batch::{RECORDS, scan};
use ringlog_engine::format::marker::Marker;
use ringlog_kafka::Code;
use ringlog_kafka::stored::is_internal_topic;

use super::site::Site;
use crate::support::kafka::{fetched, frame};
use crate::support::simulated::Server;
use crate::transactions::client::{Client, Network};
use crate::transactions::consumer::{committed_fetch, log_start};

/// A partition's directory name, and the base offset of a batch in it.
pub type BatchName = (String, i64);

#[derive(Debug, Default)]
pub struct Contents {
    /// Each topic's id, partition count and settings.
    pub topics: BTreeMap<String, String>,
    /// The partitions that are online.
    pub logs: BTreeMap<String, LogContents>,
}

#[derive(Debug, Default)]
pub struct LogContents {
    pub offsets: Range<i64>,
    /// The batches that a consumer with `read_committed` returns.
    pub committed: BTreeMap<i64, Vec<u8>>,
    /// The offsets at which a fetch fails.
    failures: Vec<i64>,
    /// It is before the end if damage hides the outcome of a transaction.
    read_to: i64,
}

impl Contents {
    pub fn read(site: &Site, server: &mut Server) -> Contents {
        let contents = Rc::new(RefCell::new(Contents::default()));
        for topic in server.catalogue.topics().to_vec() {
            let facts = format!("{:?}", (topic.id, topic.partitions.len(), &topic.configs));
            contents.borrow_mut().topics.insert(topic.name.clone(), facts);
            for partition in &topic.partitions {
                if server.offline.contains_key(&partition.handle.0) {
                    continue;
                }
                let (network, into) = (Rc::clone(&site.network), Rc::clone(&contents));
                let (name, index) = (topic.name.clone(), partition.index as i32);
                let may_wait = site.is_undecided(&format!("{name}-{index}"));
                site.run(server, async move {
                    let log = read_log(&network, (&name, index), may_wait).await;
                    into.borrow_mut().logs.insert(format!("{name}-{index}"), log);
                });
            }
        }
        contents.take()
    }

    pub fn failures(&self) -> Vec<BatchName> {
        let logs = self.logs.iter();
        logs.flat_map(|(name, log)| log.failures.iter().map(|at| (name.clone(), *at))).collect()
    }

    /// Asserts that the online partitions have what they had `before`, and nothing else, except
    /// that they may lack the `damaged` batches.
    pub fn assert_keeps(&self, before: &Contents, damaged: &BTreeSet<BatchName>) {
        assert_eq!(self.topics, before.topics);
        for (name, log) in &self.logs {
            let (old, is_damaged) =
                (&before.logs[name], |at| damaged.contains(&(name.clone(), at)));
            assert_eq!(log.offsets.start, old.offsets.start, "the start of {name}");
            for (at, bytes) in old
                .committed
                .range(..if log.read_to < log.offsets.end { log.read_to } else { i64::MAX })
            {
                let is_kept = log.committed.get(at).map_or(is_damaged(*at), |now| now == bytes);
                assert!(is_kept, "{name} has lost or changed {at}, with {damaged:?} damaged");
            }
            // A start may write to the internal topics.
            let is_internal = is_internal_topic(name.rsplit_once('-').unwrap().0);
            let is_old = |at: &i64| old.committed.contains_key(at) || is_damaged(*at);
            let mut added = log.committed.keys().filter(|at| !is_old(at));
            let added = added.find(|at| !is_internal || **at < old.offsets.end);
            assert_eq!(added, None, "{name} shows an aborted batch");
        }
    }
}

/// The batches of the file at `path` that have some of these bytes, if it is a segment.
pub fn batches_in(path: &Path, content: &[u8], bytes: Range<usize>) -> BTreeSet<BatchName> {
    let partition = path.parent().unwrap().file_name().unwrap().to_str().unwrap();
    let batches = scan(content).filter(|_| path.extension().is_some_and(|it| it == "log"));
    let hit = batches.filter(|it| it.pos < bytes.end && bytes.start < it.pos + it.bytes.len());
    hit.map(|batch| (partition.to_owned(), batch.header.base_offset)).collect()
}

async fn read_log(network: &Rc<Network>, name: (&str, i32), may_wait: bool) -> LogContents {
    let (mut client, shard) = (Client::new(network), network.leader(name));
    let start = log_start(&mut client, name).await;
    let (mut log, mut position) = (LogContents::default(), start);
    loop {
        client.send(shard, &frame(12, committed_fetch(name, position, 1 << 20), &[])).await;
        let response = client.receive(shard).await.expect("damage closes no connection");
        let (batches, head) = fetched(12, &response).remove(0);
        if head.error_code != Code::NONE {
            assert!(log.failures.len() < 1000, "{name:?} only answers {}", head.error_code);
            log.failures.push(position);
            position += 1;
            continue;
        }
        let (mut aborted, mut aborting) =
            (head.aborted_transactions.unwrap_or_default(), BTreeSet::new());
        for batch in scan(&batches) {
            let header = batch.header;
            assert!(batch.crc_ok(), "{name:?} serves damage at {position}");
            let begun = aborted.extract_if(.., |one| one.first_offset <= header.last_offset());
            aborting.extend(begun.map(|one| one.producer_id));
            if Marker::decode(&header, &batch.bytes[RECORDS..]).is_some_and(|it| !it.0.commit) {
                aborting.remove(&header.producer_id);
            }
            let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id);
            if !header.is_control() && header.records_count > 0 && !is_aborted {
                log.committed.insert(header.base_offset, batch.bytes.to_vec());
            }
            position = header.next_offset();
        }
        // It waits for the open transactions, and so fails the test if one hangs.
        let is_held = may_wait && position >= head.last_stable_offset;
        if position >= head.high_watermark || is_held {
            return LogContents { offsets: start..head.high_watermark, read_to: position, ..log };
        }
        network.back_off().await;
    }
}
