//! The metrics of transactions, from the coordinator's report and from the partitions' last stable
//! offsets. Only the latter show a transaction that the coordinator does not know.

use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use prometheus_client::encoding::DescriptorEncoder;

use super::family::{counter, gauge};
use crate::metadata::catalogue::Catalogue;
use crate::metrics::reports::TransactionReport;
use crate::types::Handle;

/// The partitions whose last stable offset is behind their high watermark: that offset, and the
/// scrape that first saw it.
#[derive(Default)]
pub(super) struct StableOffsetStalls(HashMap<Handle, (i64, Instant)>);

impl StableOffsetStalls {
    /// Call this at each scrape. Returns the longest time for which such an offset has not moved.
    pub fn update(&mut self, catalogue: &Catalogue, now: Instant) -> Duration {
        let partitions = catalogue.topics().iter().flat_map(|topic| &topic.partitions);
        let stalled = partitions.filter(|one| one.gauges.is_open()).filter_map(|partition| {
            let stable = partition.gauges.scraped_last_stable.load(Relaxed);
            let known = self.0.get(&partition.handle).filter(|(offset, _)| *offset == stable);
            let is_behind = stable < partition.gauges.high_watermark.load(Relaxed);
            is_behind.then(|| (partition.handle, known.copied().unwrap_or((stable, now))))
        });
        self.0 = stalled.collect();
        self.0.values().map(|(_, since)| now - *since).max().unwrap_or_default()
    }
}

/// Without a report the coordinator's series are absent, because 0 would end an alert.
pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    report: Option<&TransactionReport>,
    stall: Duration,
) -> std::fmt::Result {
    let help = "Longest time for which an open transaction has held a last stable offset in place.";
    gauge(encoder, "last_stable_offset_stall_seconds", help, stall.as_secs_f64())?;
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
