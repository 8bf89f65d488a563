//! `ringlog groups --transactions`: the open transactions that the coordinator knows, and those
//! that hang in a partition.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ringlog_kafka::Code;
use ringlog_kafka::messages::{
    DescribeTransactionsRequest, DescribedTransaction, ListTransactionsRequest,
};
use ringlog_kafka::stored::TransactionStatus;
use serde::Serialize;

use super::check_complete;
use super::hanging::{PartitionTransaction, open_in_partitions};
use super::shown;
use crate::cli::Failure;
use crate::cli::connection::coordinator::CoordinatorClient;
use crate::cli::output::{eprint_line, print_line, render};

const OPEN: [TransactionStatus; 4] = [
    TransactionStatus::Ongoing,
    TransactionStatus::PrepareCommit,
    TransactionStatus::PrepareAbort,
    TransactionStatus::PrepareEpochFence,
];
/// This many ids go into one request, so that its response stays small.
const IDS_PER_REQUEST: usize = 64;

#[derive(Serialize)]
struct TransactionJson {
    transactional_id: String,
    state: String,
    producer_id: i64,
    producer_epoch: i16,
    start_timestamp: i64,
    timeout_ms: i32,
    topics: Vec<TopicJson>,
    /// The first offset of a hanging transaction, which has one partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    start_offset: Option<i64>,
}

#[derive(Serialize)]
struct TopicJson {
    topic: String,
    partitions: Vec<i32>,
}

impl From<DescribedTransaction> for TransactionJson {
    fn from(one: DescribedTransaction) -> TransactionJson {
        let topics = one.topics.into_iter();
        TransactionJson {
            transactional_id: one.transactional_id,
            state: one.transaction_state,
            producer_id: one.producer_id,
            producer_epoch: one.producer_epoch,
            start_timestamp: one.transaction_start_time_ms,
            timeout_ms: one.transaction_timeout_ms,
            topics: topics
                .map(|it| TopicJson { topic: it.topic, partitions: it.partitions })
                .collect(),
            start_offset: None,
        }
    }
}

impl From<PartitionTransaction> for TransactionJson {
    fn from(one: PartitionTransaction) -> TransactionJson {
        TransactionJson {
            transactional_id: String::new(),
            state: "Hanging".to_owned(),
            producer_id: one.producer_id,
            producer_epoch: one.producer_epoch,
            start_timestamp: -1,
            timeout_ms: -1,
            topics: vec![TopicJson { topic: one.topic, partitions: vec![one.partition] }],
            start_offset: Some(one.start_offset),
        }
    }
}

impl TransactionJson {
    fn includes(&self, part: &PartitionTransaction) -> bool {
        let has_partition =
            |one: &TopicJson| one.topic == part.topic && one.partitions.contains(&part.partition);
        self.producer_id == part.producer_id && self.topics.iter().any(has_partition)
    }
}

pub(super) fn run(coordinator: &mut CoordinatorClient, json: bool) -> Result<(), Failure> {
    // A transaction hangs only if it was open both before and after the coordinator's answer.
    let mut hanging = open_in_partitions(coordinator.client())?;
    let (open, listing) = known(coordinator)?;
    hanging.retain(|part| !open.iter().any(|one| one.includes(part)));
    if !hanging.is_empty() {
        hanging = &hanging & &open_in_partitions(coordinator.client())?;
    }
    if json {
        let mut all = open.into_iter().chain(hanging.into_iter().map(Into::into));
        all.try_for_each(|one| print_line(&serde_json::to_string(&one)?))?;
        return check_complete(listing, "transactions");
    }
    if !open.is_empty() {
        print_line(&overview(&open))?;
    }
    if !hanging.is_empty() {
        print_line(&hanging_overview(&hanging))?;
        eprint_line(
            "a hanging transaction stops read_committed readers at its start offset until \
             `kafka-transactions.sh abort` ends it. One whose id you may not describe looks \
             the same",
        );
    } else if open.is_empty() && listing == Code::NONE {
        eprint_line("no open transactions");
    }
    check_complete(listing, "transactions")
}

/// The open transactions that the coordinator lists, oldest first, and the list's error code.
fn known(coordinator: &mut CoordinatorClient) -> Result<(Vec<TransactionJson>, Code), Failure> {
    let states = OPEN.map(|status| status.name().to_owned());
    let request = ListTransactionsRequest { state_filters: states.to_vec(), ..Default::default() };
    let listed = coordinator.ask(request)?;
    let mut open: Vec<TransactionJson> = Vec::new();
    for chunk in listed.transaction_states.chunks(IDS_PER_REQUEST) {
        let transactional_ids = chunk.iter().map(|one| one.transactional_id.clone()).collect();
        let described = coordinator.ask(DescribeTransactionsRequest { transactional_ids })?;
        // A transaction may have ended since it was listed.
        let described = described.transaction_states.into_iter();
        open.extend(
            described.filter(|one| states.contains(&one.transaction_state)).map(Into::into),
        );
    }
    open.sort_by_key(|one| one.start_timestamp);
    Ok((open, listed.error_code))
}

fn hanging_overview(hanging: &BTreeSet<PartitionTransaction>) -> String {
    let header = ["hanging in topic", "partition", "start offset", "producer", "epoch"];
    let mut table = render::table(&header);
    for one in hanging {
        table.add_row([
            shown(&one.topic),
            one.partition.to_string(),
            one.start_offset.to_string(),
            one.producer_id.to_string(),
            one.producer_epoch.to_string(),
        ]);
    }
    render::lines(&table)
}

fn overview(open: &[TransactionJson]) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64;
    let seconds = |ms: i64| {
        humantime::format_duration(Duration::from_secs(ms.max(0) as u64 / 1000)).to_string()
    };
    let header = ["transactional id", "state", "producer", "epoch", "age", "timeout", "topics"];
    let mut table = render::table(&header);
    for one in open {
        let topics: Vec<String> = one.topics.iter().map(|it| shown(&it.topic)).collect();
        table.add_row([
            shown(&one.transactional_id),
            one.state.clone(),
            one.producer_id.to_string(),
            one.producer_epoch.to_string(),
            seconds(now.saturating_sub(one.start_timestamp)),
            seconds(one.timeout_ms.into()),
            topics.join(", "),
        ]);
    }
    render::lines(&table)
}
