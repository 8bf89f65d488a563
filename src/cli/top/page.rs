//! Formats the metrics of an interval as lines of text.

use std::time::Duration;

use super::lag::{ConsumerLag, LagRow};
use super::metrics::{
    IntervalMetrics, IntervalRates, PartitionMetrics, ShardMetrics, TAIL_SAMPLES_MIN,
};
use crate::cli::output::latency::{LatencySummary, missing_percentiles};
use crate::cli::output::render;

/// Only this many shards are listed, the busiest ones.
const SHARDS_SHOWN: usize = 8;
/// Only this many lags are listed, the largest ones.
const LAGS_SHOWN: usize = 5;
/// Width of the metrics beside the names of a group and a topic.
const LAG_COLUMNS: usize = 26;
/// Width of the metrics beside a partition's name.
const METRICS_COLUMNS: usize = 62;
/// Minimum width of a partition's name, which keeps the layout stable between intervals.
const NAME_COLUMNS: usize = 18;

pub struct ScreenLine {
    pub text: String,
    pub is_heading: bool,
}

/// The size of the output area. A pipe is unbounded, so its names are never shortened.
#[derive(Clone, Copy)]
pub struct Viewport {
    pub lines: usize,
    pub columns: usize,
}

impl Viewport {
    pub const UNBOUNDED: Viewport = Viewport { lines: usize::MAX, columns: usize::MAX };
}

/// Formats the metrics to fit `viewport`, dropping partitions and shortening their names as needed.
pub fn lines(metrics: &IntervalMetrics, viewport: Viewport) -> Vec<ScreenLine> {
    let height = viewport.lines;
    let mut lines = vec![head(&title(metrics))];
    lines.extend(flow(&metrics.total).into_iter().map(plain));
    lines.push(plain(lag_summary(&metrics.consumer_lag)));
    lines.push(plain(String::new()));
    if !metrics.consumer_lag.largest.is_empty() {
        let name_columns = (viewport.columns.saturating_sub(LAG_COLUMNS) / 2).max(NAME_COLUMNS);
        add_table(&mut lines, &lags(&metrics.consumer_lag.largest, name_columns));
        lines.push(plain(String::new()));
    }
    add_table(&mut lines, &latencies(&metrics.latencies));
    lines.extend(missing_percentiles(&metrics.latencies, TAIL_SAMPLES_MIN).map(plain));
    lines.push(plain(String::new()));
    add_table(&mut lines, &shards(&metrics.shards));
    lines
        .extend(metrics.advice.as_deref().map(|advice| plain(render::escaped(advice).to_string())));
    lines.push(plain(String::new()));
    let left = height.saturating_sub(lines.len() + 1);
    let shown = &metrics.partitions[..metrics.partitions.len().min(left)];
    let name_columns = viewport.columns.saturating_sub(METRICS_COLUMNS).max(NAME_COLUMNS);
    add_table(&mut lines, &partitions(shown, metrics.partitions_known, name_columns));
    lines.truncate(height);
    lines
}

fn plain(text: String) -> ScreenLine {
    ScreenLine { text, is_heading: false }
}

fn head(text: &str) -> ScreenLine {
    ScreenLine { text: text.to_owned(), is_heading: true }
}

fn add_table(lines: &mut Vec<ScreenLine>, table: &comfy_table::Table) {
    let text = render::lines(table);
    let rows = text.lines().enumerate();
    lines.extend(rows.map(|(at, row)| ScreenLine { text: row.to_owned(), is_heading: at == 0 }));
}

fn title(metrics: &IntervalMetrics) -> String {
    let up = humantime::format_duration(Duration::from_secs(metrics.uptime_ms / 1000));
    let title = format!("{}, up {up}", metrics.server);
    cut(&title, 80)
}

fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        None => text.to_owned(),
        Some(_) => text.chars().take(chars_max - 1).chain(['~']).collect(),
    }
}

fn rate(value: f64) -> String {
    format!("{value:.0}")
}

fn bytes(value: f64) -> String {
    render::bytes(value as u64)
}

fn flow(total: &IntervalRates) -> Vec<String> {
    let waiters = total.waiters_per_flush.map_or("-".to_owned(), |many| format!("{many:.2}"));
    let compacted = match total.compacted_bytes_per_second {
        0.0 => String::new(),
        rate => format!(", compacted: {}/s", bytes(rate)),
    };
    vec![
        format!(
            "in       {} records/s, {}/s, {} requests/s",
            rate(total.records_in_per_second),
            bytes(total.bytes_in_per_second),
            rate(total.produce_requests_per_second)
        ),
        format!(
            "out      {}/s, cold {}/s, {} requests/s",
            bytes(total.bytes_out_per_second),
            bytes(total.bytes_out_cold_per_second),
            rate(total.fetch_requests_per_second)
        ),
        format!(
            "flushes  {}/s, waiters a flush: {waiters}{compacted}",
            rate(total.flushes_per_second)
        ),
        format!(
            "pending  records unwritten: {}, unflushed: {} ({})",
            total.records_unwritten,
            total.records_unflushed,
            render::bytes(total.unflushed_bytes)
        ),
    ]
}

fn lag_summary(lag: &ConsumerLag) -> String {
    let known = match lag.records.zip(lag.groups) {
        Some((_, 0)) if lag.error.is_none() => "no consumer groups".to_owned(),
        Some((records, groups)) => format!("{records} records, consumer groups: {groups}"),
        None => "unknown".to_owned(),
    };
    let error =
        lag.error.as_ref().map_or(String::new(), |why| format!("; {}", render::escaped(why)));
    format!("lag      {known}{error}")
}

fn lags(largest: &[LagRow], name_columns: usize) -> comfy_table::Table {
    let mut table = render::table(&["group", "topic", "members", "lag"]);
    for LagRow { group, topic, members, records } in largest.iter().take(LAGS_SHOWN) {
        let [group, topic] =
            [group, topic].map(|name| cut_middle(&render::escaped(name), name_columns));
        table.add_row([group, topic, members.to_string(), wide(records)]);
    }
    table
}

/// Pads a cell, so that columns do not move between intervals.
fn wide(text: impl std::fmt::Display) -> String {
    format!("{text:>8}")
}

/// The table of stages that have samples.
fn latencies(latencies: &[LatencySummary]) -> comfy_table::Table {
    let mut table = render::table(&["stage, us", "count", "p50", "p99", "p99.9", "max"]);
    for latency in latencies.iter().filter(|latency| latency.count > 0) {
        let shown = |value: Option<u64>| value.map_or(wide("-"), wide);
        let mut row = vec![latency.stage.clone(), wide(latency.count)];
        row.extend([latency.p50, latency.p99, latency.p99_9, latency.max].map(shown));
        table.add_row(row);
    }
    table
}

fn shards(all: &[ShardMetrics]) -> comfy_table::Table {
    let head = ["shard", "busy", "records/s", "in/s", "out/s", "cold/s", "flushes/s", "p99 us"];
    let mut table = render::table(&head);
    let mut shown: Vec<_> = all.iter().collect();
    if all.len() > SHARDS_SHOWN {
        shown.sort_by(|a, b| b.flow.busy.total_cmp(&a.flow.busy));
        shown.truncate(SHARDS_SHOWN);
    }
    for ShardMetrics { shard, flow, latencies, .. } in shown {
        let produce = latencies.iter().find(|latency| latency.stage == "produce.total");
        let p99 = produce.and_then(|latency| latency.p99);
        table.add_row([
            shard.to_string(),
            format!("{:>3.0}%", flow.busy * 100.0),
            wide(rate(flow.records_in_per_second)),
            wide(bytes(flow.bytes_in_per_second)),
            wide(bytes(flow.bytes_out_per_second)),
            wide(bytes(flow.bytes_out_cold_per_second)),
            wide(rate(flow.flushes_per_second)),
            p99.map_or(wide("-"), wide),
        ]);
    }
    if all.len() > SHARDS_SHOWN {
        table.add_row([format!("of {}", all.len())]);
    }
    table
}

/// Elides the middle of a long name, because the partition number is at its end.
fn cut_middle(name: &str, chars_max: usize) -> String {
    let count = name.chars().count();
    if count <= chars_max {
        return name.to_owned();
    }
    let kept_behind = chars_max / 2;
    let before = name.chars().take(chars_max - 1 - kept_behind);
    before.chain(['~']).chain(name.chars().skip(count - kept_behind)).collect()
}

fn partitions(shown: &[PartitionMetrics], known: u32, name_columns: usize) -> comfy_table::Table {
    let name = format!("{} of {known}", shown.len());
    let head = [&name, "shard", "records/s", "in/s", "out/s", "unwritten", "unflushed"];
    let mut table = render::table(&head);
    for one in shown {
        let or_dash = |shown: Option<String>| shown.map_or(wide("-"), wide);
        let name = cut_middle(&format!("{}-{}", one.topic, one.partition), name_columns);
        table.add_row([
            format!("{name:<NAME_COLUMNS$}"),
            one.shard.to_string(),
            or_dash(one.records_in_per_second.map(rate)),
            or_dash(one.bytes_in_per_second.map(bytes)),
            or_dash(one.bytes_out_per_second.map(bytes)),
            one.records_unwritten.to_string(),
            one.records_unflushed.to_string(),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_keeps_the_number_of_its_partition() {
        assert_eq!(cut_middle("shop.orders.payment-events-12", 18), "shop.ord~events-12");
        assert_eq!(cut_middle("orders-12", 18), "orders-12");
    }
}
