//! `ringlog groups --transactions`: the open transactions that the coordinator knows.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ringlog_kafka::Code;
use ringlog_kafka::messages::{
    DescribeTransactionsRequest, DescribedTransaction, ListTransactionsRequest,
};
use ringlog_kafka::stored::TransactionStatus;
use serde::Serialize;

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
        }
    }
}

pub(super) fn run(coordinator: &mut CoordinatorClient, json: bool) -> Result<(), Failure> {
    coordinator.require_transactions()?;
    let states = OPEN.map(|status| status.name().to_owned());
    let request = ListTransactionsRequest { state_filters: states.to_vec(), ..Default::default() };
    let listed = coordinator.ask(request)?;
    if listed.error_code != Code::NONE {
        eprint_line(
            "warning: some transactions are not served and not listed; the server's log says why",
        );
    }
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
    match &open[..] {
        all if json => all.iter().try_for_each(|one| print_line(&serde_json::to_string(one)?)),
        [] => {
            eprint_line("no open transactions");
            Ok(())
        }
        all => print_line(&overview(all)),
    }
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
