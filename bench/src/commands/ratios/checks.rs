//! The kinds of work that `ratios` knows, the rows that measure them, and their baselines and
//! targets.

use crate::harness::workload::{Case, Workload};
use crate::trials::metric::Metric;

/// The kinds of work with their descriptions, in the order of the report.
pub const WORKS: [(&str, &str); 11] = [
    ("os", "buffered produce, 1 KiB records in 64 KiB batches, 1 connection x 16 in flight"),
    ("durable", "the same records, acked when they are durable"),
    ("small", "durable, 100-byte records, one per request, 64 connections x 16 in flight"),
    ("single", "durable, one request of 1 KiB at a time: p50"),
    ("prealloc", "group on pre-written segments, 1 KiB batches: p50 against segments that grow"),
    ("hot", "fetch of what is in memory, 1 MiB at a time, 2 connections"),
    ("cold", "sequential fetch from the device"),
    ("tail", "p99 of a live consumer while another one reads cold"),
    ("fair", "p99 of a live consumer while another connection floods the shard"),
    ("partitions", "1,000 partitions round-robin, group, 1 KiB batches"),
    ("cpu", "CPU time of the server for each GB that is produced (os) or fetched (hot)"),
];

/// A row with its workload as on the command line. Words in capitals, such as `DURABLE`, stand for
/// flags of the server, which [`RowSpec::case`] fills in.
pub struct RowSpec {
    pub name: &'static str,
    /// Rows are compared within a group, so a group's trials run consecutively.
    pub group: u32,
    words: &'static str,
}

const fn entry(name: &'static str, group: u32, words: &'static str) -> RowSpec {
    RowSpec { name, group, words }
}

#[rustfmt::skip]
pub const ROWS: [RowSpec; 24] = [
    entry("os", 0, "produce --batch 63 --connections 1 --window 16 --flags=--flush=os"),
    entry("min os", 0, "ceiling --of serve --batch 63 --connections 1 --window 16"),
    entry("durable", 0, "produce --batch 63 --connections 1 --window 16 DURABLE \
        --topic-config segment.bytes=67108864"),
    entry("device durable", 0, "ceiling --of dsync --batch 63 --like durable"),
    entry("group grows", 0, "produce --batch 63 --connections 1 --window 16 GROWS"),
    entry("small", 1, "produce --record 100 --connections 64 --window 16 DURABLE \
        --topic-config segment.bytes=16777216"),
    entry("device small", 1, "ceiling --of dsync --record 100 --like small"),
    entry("single", 2, "produce --connections 1 --window 1 DURABLE \
        --topic-config segment.bytes=4194304"),
    entry("min single", 2, "ceiling --of serve-dsync --connections 1 --window 1"),
    entry("group ahead 1K", 3, "produce --connections 16 --window 1 AHEAD \
        --topic-config segment.bytes=4194304"),
    entry("group grows 1K", 3, "produce --connections 16 --window 1 GROWS \
        --topic-config segment.bytes=4194304"),
    entry("hot", 4, "fetch --connections 2 --log 512MiB FETCH"),
    entry("min hot send", 4, "ceiling --of send --connections 2 --log 512MiB"),
    entry("min hot sendfile", 4, "ceiling --of sendfile --connections 2 --log 512MiB"),
    entry("min hot splice", 4, "ceiling --of splice --connections 2 --log 512MiB"),
    entry("cold", 5, "fetch --cold --connections 1 --log 512MiB FETCH"),
    entry("direct read", 5, "ceiling --of read --log 512MiB"),
    entry("loopback", 5, "ceiling --of loopback --batch 1000"),
    entry("tail alone", 6, "endtoend --rate 8000"),
    entry("tail beside", 6, "endtoend --rate 8000 --beside cold-reader --pace 400MiB --log 512MiB"),
    entry("tail flood", 6, "endtoend --rate 8000 --beside flood --pace 400MiB"),
    entry("partitions", 7, "produce --connections 64 --window 16 --partitions 1000 \
        --flags=--flush=group"),
    entry("min fdatasync", 7, "ceiling --of serve-durable --connections 64 --window 16 \
        --partitions 1000"),
    entry("min syncfs", 7, "ceiling --of serve-syncfs --connections 64 --window 16 \
        --partitions 1000"),
];

/// Flags that fix how a server flushes, so that both sides of a comparison do it in the same way.
const GROUP: &str = "--flush group --flush-method fdatasync --io buffered";

impl RowSpec {
    /// Builds this row's case. `durable` has the server's flags for durable work.
    pub fn case(&self, durable: &str, fetch_path: &str, smoke: bool) -> Result<Case, String> {
        let words = self.words.split_whitespace().map(|word| match word {
            "DURABLE" => format!("--flags={durable}"),
            "FETCH" => format!("--flags=--fetch-path {fetch_path}"),
            "AHEAD" => format!("--flags={GROUP} --prealloc zero"),
            "GROWS" => format!("--flags={GROUP} --prealloc none"),
            "512MiB" if smoke => "8MiB".to_string(),
            "1000" if smoke => "20".to_string(),
            word => word.to_string(),
        });
        Ok(Case::new(self.name, Workload::parse(words)?))
    }
}

/// The baseline by which a row's value is divided.
#[derive(Copy, Clone, Debug)]
pub enum Baseline {
    /// The fastest of these rows, by the medians of the run.
    Best(&'static [&'static str]),
    /// The lowest of these rows after each is multiplied by its share, by the medians of the run.
    Lowest(&'static [(f64, &'static str)]),
    /// The device's writes per second, each with as many records as the row's own writes had.
    Writes(&'static str),
    /// A fixed number of records per second. Only blocks count in which the device's writes were
    /// fast enough for it.
    Records(f64, &'static str),
}

impl Baseline {
    pub fn names(&self) -> Vec<&'static str> {
        match self {
            Self::Best(names) => names.to_vec(),
            Self::Lowest(shares) => shares.iter().map(|(_, name)| *name).collect(),
            Self::Writes(name) | Self::Records(_, name) => vec![name],
        }
    }
}

#[derive(Copy, Clone, Debug, PartialEq)]
pub enum RatioTarget {
    AtLeast(f64),
    AtMost(f64),
}

/// One line of the report: a row, its baseline and its target.
pub struct RatioCheck {
    /// The name of this line. It is that of the work if the work has no other line.
    pub name: &'static str,
    pub work: &'static str,
    /// Describes the baseline.
    pub against_what: &'static str,
    pub row: &'static str,
    pub metric: Metric,
    pub against: Baseline,
    /// Without a target, the ratio is shown but not judged.
    pub target: Option<RatioTarget>,
}

const HOT_LOOPS: &[&str] = &["min hot send", "min hot sendfile", "min hot splice"];

/// The only check of its kind of work, which gives it its name.
const fn check(
    work: &'static str,
    against_what: &'static str,
    row: &'static str,
    metric: Metric,
    against: Baseline,
    target: Option<RatioTarget>,
) -> RatioCheck {
    RatioCheck { name: work, work, against_what, row, metric, against, target }
}

const fn named(name: &'static str, check: RatioCheck) -> RatioCheck {
    RatioCheck { name, ..check }
}

const fn at_least(share: f64) -> Option<RatioTarget> {
    Some(RatioTarget::AtLeast(share))
}

const fn at_most(share: f64) -> Option<RatioTarget> {
    Some(RatioTarget::AtMost(share))
}

#[rustfmt::skip]
pub const CHECKS: [RatioCheck; 16] = [
    check("os", "recv, crc, pwrite loop", "os", Metric::Throughput,
        Baseline::Best(&["min os"]), at_least(1.0)),
    named("durable-vs-limit", check("durable", "lower: .8 os, .9 device", "durable",
        Metric::Throughput, Baseline::Lowest(&[(0.8, "os"), (0.9, "device durable")]),
        at_least(1.0))),
    named("durable-vs-os", check("durable", "os", "durable", Metric::Throughput,
        Baseline::Best(&["os"]), None)),
    named("durable-vs-device", check("durable", "device's dsync writes", "durable",
        Metric::Throughput, Baseline::Best(&["device durable"]), None)),
    named("durable-vs-group", check("durable", "group, not pre-written", "durable",
        Metric::Throughput, Baseline::Best(&["group grows"]), at_least(1.5))),
    // Requests of 100 bytes are CPU-bound, so the device's throughput is not a target for them.
    named("small-vs-device", check("small", "device's dsync writes", "small", Metric::Throughput,
        Baseline::Writes("device small"), None)),
    named("small-vs-100k", check("small", "100,000 acks a second", "small", Metric::Throughput,
        Baseline::Records(100_000.0, "device small"), at_least(1.0))),
    check("single", "recv, dsync, send loop", "single", Metric::P50,
        Baseline::Best(&["min single"]), at_most(1.15)),
    check("prealloc", "segments that grow", "group ahead 1K", Metric::P50,
        Baseline::Best(&["group grows 1K"]), at_most(0.65)),
    check("hot", "best minimal loop", "hot", Metric::Throughput,
        Baseline::Best(HOT_LOOPS), at_least(1.0)),
    check("cold", "lower: device, loopback", "cold", Metric::Throughput,
        Baseline::Lowest(&[(1.0, "direct read"), (1.0, "loopback")]), at_least(0.9)),
    check("tail", "the same alone", "tail beside", Metric::P99,
        Baseline::Best(&["tail alone"]), at_most(2.0)),
    check("fair", "the same alone", "tail flood", Metric::P99,
        Baseline::Best(&["tail alone"]), at_most(3.0)),
    check("partitions", "best loop, 1,000 files", "partitions", Metric::Throughput,
        Baseline::Best(&["min fdatasync", "min syncfs"]), at_least(0.9)),
    named("cpu-produce", check("cpu", "produced: min os", "os", Metric::Cpu,
        Baseline::Best(&["min os"]), at_most(1.15))),
    named("cpu-fetch", check("cpu", "fetched: best loop", "hot", Metric::Cpu,
        Baseline::Best(HOT_LOOPS), at_most(1.15))),
];

/// The checks with these names or for these kinds of work; all if none is named.
pub fn checks(works: &[String]) -> Result<Vec<&'static RatioCheck>, String> {
    let is_called = |check: &RatioCheck, name: &str| [check.work, check.name].contains(&name);
    let known = |name: &String| CHECKS.iter().any(|check| is_called(check, name));
    if let Some(name) = works.iter().find(|name| !known(name)) {
        let names: Vec<&str> = WORKS.iter().map(|(work, _)| *work).collect();
        return Err(format!(
            "--works: no work is called '{name}'; there are {}, and the rows that --list shows",
            names.join(", ")
        ));
    }
    let wanted =
        |check: &&RatioCheck| works.is_empty() || works.iter().any(|name| is_called(check, name));
    Ok(CHECKS.iter().filter(wanted).collect())
}

/// The rows that the checks need, in the order of the table.
pub fn entries(checks: &[&RatioCheck]) -> Vec<&'static RowSpec> {
    let asks =
        |check: &&RatioCheck, name| check.row == name || check.against.names().contains(&name);
    // A loop that repeats a row's writes needs that row, which is always asked for beside it.
    ROWS.iter().filter(|entry| checks.iter().any(|check| asks(check, entry.name))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_answers_something_and_is_compared_within_its_field() {
        let find = |name| ROWS.iter().find(|entry| entry.name == name).unwrap();
        let all = checks(&[]).unwrap();
        assert_eq!(entries(&all).len(), ROWS.len());
        for check in &all {
            for name in check.against.names() {
                assert_eq!(find(name).group, find(check.row).group, "{name}");
            }
            assert!(WORKS.iter().any(|(work, _)| *work == check.work));
        }
        for entry in &ROWS {
            for smoke in [false, true] {
                let case = entry.case("--flush dsync --io direct", "auto", smoke);
                assert!(case.is_ok(), "{}: {case:?}", entry.name);
            }
        }
    }

    #[test]
    fn every_line_has_a_name_that_selects_it_alone() {
        for check in &CHECKS {
            assert_eq!(checks(&[check.name.into()]).unwrap().len(), 1, "{}", check.name);
        }
    }

    #[test]
    fn works_are_asked_for_by_name() {
        let of = |works: &[&str]| {
            let works: Vec<String> = works.iter().map(|work| work.to_string()).collect();
            checks(&works)
                .map(|checks| entries(&checks).iter().map(|entry| entry.name).collect::<Vec<_>>())
        };
        assert_eq!(of(&["os"]).unwrap(), ["os", "min os"]);
        assert!(of(&["nothing"]).unwrap_err().contains("partitions"));
        for (work, _) in WORKS {
            assert!(!of(&[work]).unwrap().is_empty(), "{work}");
        }
    }
}
