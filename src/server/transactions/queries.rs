//! DescribeTransactions and ListTransactions, which show only the ids that the client may
//! describe, and the metrics.

use std::collections::BTreeSet;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_kafka::stored::TransactionStatus;

use super::ledger::Ledger;
use super::transaction::Transaction;
use crate::access::{Operation, Resource};
use crate::metadata::named::once_each;
use crate::metadata::rights::Rights;
use crate::metrics::reports::TransactionReport;
use crate::server::pattern;
use crate::server::state_store::Clocks;

/// The wall clock covers the time before a restart, and the monotonic one a jump back.
fn age_ms(transaction: &Transaction, clocks: Clocks) -> i64 {
    clocks.wall.saturating_sub(transaction.started_at).max(clocks.now - transaction.since)
}

pub(super) fn report(ledger: &Ledger, clocks: Clocks) -> TransactionReport {
    let (table, counts) = (ledger.table(), ledger.counts());
    TransactionReport {
        is_complete: ledger.placement().is_complete(),
        ids: table.len(),
        open: table.open().count(),
        oldest_open_ms: table.open().map(|(_, one)| age_ms(one, clocks)).max().unwrap_or(0),
        commits: counts.commits,
        aborts: counts.aborts,
        timeouts: counts.timeouts,
        early_expiries: counts.early_expiries,
    }
}

pub(super) fn describe(
    ledger: &Ledger,
    request: &DescribeTransactionsRequest,
    rights: &Rights,
) -> DescribeTransactionsResponse {
    let describe = |id: &str| {
        rights.check(Operation::Describe, Resource::TransactionalId(id))?;
        ledger.locate(id)?;
        let found = ledger.table().get(id).ok_or(Code::TRANSACTIONAL_ID_NOT_FOUND)?;
        let mut topics = found.to_stored().partitions.unwrap_or_default();
        topics.retain(|one| rights.allows(Operation::Describe, Resource::Topic(&one.topic)));
        Ok(DescribedTransaction {
            transaction_state: found.status.name().to_owned(),
            transaction_timeout_ms: found.timeout_ms,
            transaction_start_time_ms: found.started_at,
            producer_id: found.producer.id,
            producer_epoch: found.producer.epoch,
            topics,
            ..Default::default()
        })
    };
    let states = once_each(request.transactional_ids.clone(), String::clone).map(|id| {
        let refused = |error_code| DescribedTransaction { error_code, ..Default::default() };
        let described = describe(&id).unwrap_or_else(refused);
        DescribedTransaction { transactional_id: id, ..described }
    });
    DescribeTransactionsResponse { throttle_time_ms: 0, transaction_states: states.collect() }
}

/// Lists the ids that pass the request's filters and `is_own`.
pub(super) fn list(
    ledger: &Ledger,
    request: &ListTransactionsRequest,
    rights: &Rights,
    is_own: impl Fn(&str) -> bool,
) -> ListTransactionsResponse {
    let refused = |error_code| ListTransactionsResponse { error_code, ..Default::default() };
    if ledger.placement().is_reloading() {
        return refused(Code::COORDINATOR_LOAD_IN_PROGRESS);
    }
    let pattern = request.transactional_id_pattern.as_deref().filter(|text| !text.is_empty());
    let pattern = pattern.map(pattern::for_transactional_ids);
    let Ok(pattern) = pattern.transpose() else {
        return refused(Code::INVALID_REGULAR_EXPRESSION);
    };
    let names = TransactionStatus::ALL.map(TransactionStatus::name);
    let (states, unknown): (BTreeSet<&str>, BTreeSet<&str>) =
        request.state_filters.iter().map(String::as_str).partition(|name| names.contains(name));
    let producers: BTreeSet<i64> = request.producer_id_filters.iter().copied().collect();
    let (duration_ms, wall) = (request.duration_filter, ledger.clocks().wall);
    let listed = ledger.table().iter().filter(|(id, one)| {
        (request.state_filters.is_empty() || states.contains(one.status.name()))
            && (producers.is_empty() || producers.contains(&one.producer.id))
            && (duration_ms < 0 || wall.saturating_sub(one.started_at) > duration_ms)
            && is_own(id)
            && rights.allows(Operation::Describe, Resource::TransactionalId(id))
            && pattern.as_ref().is_none_or(|pattern| pattern.is_match(id))
    });
    let listed = listed.map(|(id, one)| ListedTransaction {
        transactional_id: id.to_string(),
        producer_id: one.producer.id,
        transaction_state: one.status.name().to_owned(),
    });
    ListTransactionsResponse {
        unknown_state_filters: unknown.into_iter().map(str::to_owned).collect(),
        transaction_states: listed.collect(),
        ..Default::default()
    }
}
