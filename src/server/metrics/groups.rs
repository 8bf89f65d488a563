//! The metrics of consumer groups, from the coordinator's report.

use std::collections::BTreeMap;

use prometheus_client::encoding::DescriptorEncoder;

use super::family::{gauge, gauges};
use crate::metrics::reports::{LagReport, TopicLag};
use crate::text::controls_display;

/// Without a report the lag is unknown. Its series are then absent, because 0 would end an alert.
pub(super) fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    report: Option<&LagReport>,
) -> std::fmt::Result {
    let help = "1: the coordinator reported in time and serves all stored groups; 0: it did not.";
    let is_available = report.is_some_and(|report| report.is_complete);
    gauge(encoder, "groups_available", help, u64::from(is_available))?;
    let Some(LagReport { groups, largest, omitted, .. }) = report else { return Ok(()) };
    gauge(encoder, "groups", "Consumer groups, with or without members.", *groups as u64)?;
    let help = "Pairs of group and topic without series: only the largest lags have them.";
    gauge(encoder, "group_lags_omitted", help, *omitted as u64)?;

    let help = "High watermark minus committed offset, summed over the topic's partitions.";
    let known = largest.iter().filter(|lag| lag.committed.is_some());
    let lags = known.map(|lag| (labels(lag), lag.records as f64));
    gauges(encoder, "group_lag_records", help, lags)?;
    let help = "Sum of the group's committed offsets in the topic.";
    let offsets = largest.iter().filter_map(|lag| Some((labels(lag), lag.committed? as f64)));
    gauges(encoder, "group_committed_offset", help, offsets)?;
    let help = "Longest time for which a partition's offset has not moved although records wait.";
    let stalls = largest.iter().map(|lag| (labels(lag), u64::from(lag.stall_seconds)));
    gauges(encoder, "group_stall_seconds", help, stalls)?;
    let members: BTreeMap<_, _> = largest.iter().map(|lag| (&*lag.group, lag.members)).collect();
    let members =
        members.into_iter().map(|(group, count)| ([("group", label_value(group))], count as u64));
    gauges(encoder, "group_members", "Members of the consumer group.", members)
}

fn labels(lag: &TopicLag) -> [(&'static str, String); 2] {
    [("group", label_value(&lag.group)), ("topic", label_value(&lag.topic))]
}

/// Spells out control characters as `\u{1b}`, because clients choose the names, and the text format
/// escapes only the line feed. A name that has such a spelling is changed too, or two groups could
/// share a series.
fn label_value(name: &str) -> String {
    let mut value = String::with_capacity(name.len());
    for (at, c) in name.char_indices() {
        if controls_display(c) && c != '\n' || name[at..].starts_with("\\u{") {
            value.extend(c.escape_unicode());
        } else {
            value.push(c);
        }
    }
    value
}
