//! The metrics of transactions, from the coordinator's report.

use prometheus_client::encoding::DescriptorEncoder;

use super::family::{counter, gauge};
use crate::shard::mailbox::TransactionReport;

/// Without a report the series are absent, because 0 would end an alert.
pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    report: Option<&TransactionReport>,
) -> std::fmt::Result {
    let help =
        "1: the coordinator reported in time and serves all transactional ids; 0: it did not.";
    let is_available = report.is_some_and(|report| report.is_complete);
    gauge(encoder, "transactions_available", help, u64::from(is_available))?;
    let Some(report) = report else { return Ok(()) };
    let help = "Transactional ids, with or without an open transaction.";
    gauge(encoder, "transactional_ids", help, report.ids as u64)?;
    let help = "Transactions that are ongoing, or whose markers are being written.";
    gauge(encoder, "transactions_open", help, report.open as u64)?;
    let help = "Age of the oldest open transaction, or 0.";
    gauge(encoder, "oldest_transaction_age_seconds", help, report.oldest_open_ms as f64 / 1e3)?;
    counter(encoder, "transaction_commits", "Committed transactions.", report.commits)?;
    let help = "Aborted transactions, those that timed out included.";
    counter(encoder, "transaction_aborts", help, report.aborts)?;
    counter(encoder, "transaction_timeouts", "Transactions that timed out.", report.timeouts)?;
    let help = "Ids that expired before --transactional-id-retention, for lack of memory.";
    counter(encoder, "transactional_id_early_expiries", help, report.early_expiries)
}
