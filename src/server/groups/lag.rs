//! Consumer lag for the metrics page and `ringlog top`: committed offsets against the high
//! watermarks that the shards publish. No shard takes part in it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::atomic::Ordering::Relaxed;

use tokio::sync::oneshot;

use super::budget::Budget;
use super::offset::Offset;
use super::round::MonotonicMs;
use super::table::GroupTable;
use super::uncommitted::UncommittedScan;
use crate::access::{Operation::Describe, Resource};
use crate::errors::ErrorCode;
use crate::messages::{ReturnAddress, ShardBox};
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::metadata::rights::Rights;
use crate::metrics::reports::{LagReport, TopicLag};
use crate::protocol::stats::{GroupLag, LagResponse};
use crate::server::context::encode;

/// The most lags in a report, which bounds the series of the metrics page.
const LAGS_MAX: usize = 1000;

/// A request that waits for a report.
pub(in crate::server) enum LagRecipient {
    Client { to: ReturnAddress, lags_max: u16, rights: Rights },
    Prometheus(oneshot::Sender<LagReport>),
}

impl LagRecipient {
    /// The rights of a client that may not see everything.
    pub fn limits(&self) -> Option<&Rights> {
        let LagRecipient::Client { rights, .. } = self else { return None };
        (!rights.is_unrestricted()).then_some(rights)
    }

    pub fn respond(self, shards: &[ShardBox], report: &LagReport) {
        match self {
            LagRecipient::Client { to, lags_max, .. } => {
                to.respond(shards, encode(&response(report, usize::from(lags_max))));
            }
            // The send fails only if the scrape has timed out.
            LagRecipient::Prometheus(to) => drop(to.send(report.clone())),
        }
    }

    /// A scrape learns of the failure from the dropped sender.
    pub fn fail(self, shards: &[ShardBox], code: ErrorCode, why: String) {
        if let LagRecipient::Client { to, .. } = self {
            to.respond(shards, Err((code, why)));
        }
    }
}

fn response(report: &LagReport, lags_max: usize) -> LagResponse<'_> {
    let known = report.largest.iter().filter(|lag| lag.committed.is_some());
    let lags = known.take(lags_max).map(|lag| GroupLag {
        group: &lag.group,
        topic: &lag.topic,
        members: lag.members as u32,
        records: lag.records,
    });
    let LagReport { is_complete, groups, records, .. } = *report;
    LagResponse { is_complete, groups: groups as u32, records, lags: lags.collect() }
}

/// Ties are broken by the names of group and topic, so that the same series stay on the page.
pub(super) fn report(
    table: &GroupTable,
    catalogue: &Catalogue,
    rights: &Rights,
    budget: Budget,
    now: MonotonicMs,
) -> LagReport {
    let mut report = LagReport::NO_GROUPS;
    let mut largest = BinaryHeap::new();
    let mut scan = UncommittedScan::new(catalogue, budget.uncommitted_bytes(), now);
    for (name, group) in
        table.iter().filter(|(name, _)| rights.allows(Describe, Resource::Group(name)))
    {
        report.groups += 1;
        let committed = group.offsets.committed(catalogue);
        let mut topics: BTreeMap<&str, Progress> = committed
            .filter(|(topic, _)| rights.allows(Describe, Resource::Topic(&topic.name)))
            .filter_map(|(topic, offsets)| Some((&*topic.name, progress(topic, offsets, now)?)))
            .collect();
        // Only the metrics page shows stalls, and its report has all rights.
        if rights.is_unrestricted() {
            for (topic, seconds) in scan.stalls(&group.uncommitted, &group.members, &group.offsets)
            {
                let longest = &mut topics.entry(topic).or_default().stall_seconds;
                *longest = seconds.max(*longest);
            }
        }
        for (topic, Progress { records, committed, stall_seconds }) in topics {
            report.records = report.records.saturating_add(records);
            let rank = (Reverse(records), committed.is_none(), &**name, topic);
            largest.push((rank, committed, group.members.count(), stall_seconds));
            if largest.len() > LAGS_MAX {
                largest.pop();
                report.omitted += 1;
            }
        }
    }
    report.omitted += scan.omitted();
    for ((Reverse(records), _, group, topic), committed, members, stall_seconds) in
        largest.into_sorted_vec()
    {
        let (group, topic) = (group.to_owned(), topic.to_owned());
        report.largest.push(TopicLag { group, topic, members, records, committed, stall_seconds });
    }
    report
}

#[derive(Default)]
struct Progress {
    records: u64,
    committed: Option<u64>,
    stall_seconds: u32,
}

/// Returns `None` if no open partition has an offset: the lag is then unknown, not 0. Clients may
/// commit any number, so the sums saturate.
fn progress<'a>(
    topic: &TopicEntry,
    offsets: impl Iterator<Item = &'a Offset>,
    now: MonotonicMs,
) -> Option<Progress> {
    let mut found = None;
    for entry in offsets {
        let partition =
            usize::try_from(entry.partition).ok().and_then(|at| topic.partitions.get(at));
        let Some(partition) = partition.filter(|one| one.gauges.is_open()) else { continue };
        let Ok(offset) = u64::try_from(entry.offset) else { continue };
        let end = partition.gauges.high_watermark.load(Relaxed) as u64;
        let sum: &mut Progress = found.get_or_insert_default();
        sum.records = sum.records.saturating_add(end.saturating_sub(offset));
        sum.committed = Some(offset.saturating_add(sum.committed.unwrap_or(0)));
        // Unlike the lag, this leaves out markers, and aborted and deleted records.
        let next = entry.offset.max(partition.gauges.start.load(Relaxed));
        let has_records = next < partition.gauges.scraped_committed_end.load(Relaxed);
        sum.stall_seconds = sum.stall_seconds.max(entry.stall_seconds(has_records, now));
    }
    found
}
