//! Times lookups of one kind in a segment, with its files in one state.

pub mod segment;

use std::fs::File;
use std::io;
use std::time::Instant;

use ringlog_engine::io::sim::Prng;
use serde::Serialize;

use crate::drivers::page_cache::{self, CacheState};
use crate::machine::device::TestDevice;
use crate::machine::meter::{ForeignCpu, OTHERS_CORE_MAX};
use crate::metrics::histogram::{Latencies, LatencyPercentiles};
use crate::sys;
use segment::{FIRST_TIME_MS, ReadCount, TestSegment};

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LookupBy {
    Offset,
    Time,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LookupState {
    /// The files are in the page cache, and the indexes are loaded.
    Hot,
    /// The files are not cached, but the indexes are loaded.
    Cold,
    /// The files are not cached, and the log was just opened, without its indexes.
    First,
}

impl LookupState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Hot => "hot",
            Self::Cold => "cold",
            Self::First => "first",
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct LookupRow {
    pub by: LookupBy,
    pub state: LookupState,
    pub latency: LatencyPercentiles,
    pub reads_per_lookup: f64,
    pub bytes_per_lookup: f64,
    /// Bytes that the device read per lookup, including read-ahead.
    pub device_bytes_per_lookup: Option<f64>,
    /// Reasons why the row is not valid; empty if it is.
    pub invalid: Vec<String>,
}

/// Looks up `count` random records.
pub fn measure(
    device: &TestDevice,
    segment: &mut TestSegment,
    files: &[File],
    (by, state): (LookupBy, LookupState),
    count: u64,
    seed: u64,
) -> io::Result<LookupRow> {
    let mut rng = Prng::new(seed ^ (state as u64) << 8 ^ by as u64);
    let (mut latencies, mut all) = (Latencies::default(), ReadCount::default());
    let mut before = CacheState::Cold;
    let mut invalid = Vec::new();
    if state == LookupState::Hot && page_cache::warm(files)?.is_none_or(|share| share < 0.99) {
        invalid.push("not hot: the files do not stay in the page cache".to_string());
    }
    // Loads the indexes. `LookupState::First` discards them again before each lookup.
    find(segment, by, rng.below(segment.records() as u64) as i64)?;
    let (counters, others) = (device.counters(), ForeignCpu::watch(Vec::new()));
    for _ in 0..count {
        if sys::stopped() {
            invalid.push("cut short by a signal".to_string());
            break;
        }
        if state == LookupState::First {
            segment.reopen()?;
        }
        if state != LookupState::Hot && before == CacheState::Cold {
            before = page_cache::evict(files)?;
        }
        let at = rng.below(segment.records() as u64) as i64;
        let start = Instant::now();
        let reads = find(segment, by, at)?;
        latencies.record(start.elapsed());
        all.reads += reads.reads;
        all.bytes += reads.bytes;
    }
    let read = counters.zip(device.counters()).map(|(before, now)| now.since(&before).read_bytes);
    if state != LookupState::Hot {
        invalid.extend(page_cache::invalid_reason(&before, all.bytes, read));
    }
    let share = others.share().filter(|share| *share > OTHERS_CORE_MAX);
    invalid.extend(share.map(|share| format!("other programs used {share:.2} cores")));
    let latency = latencies.summary();
    let mean = |sum: u64| sum as f64 / latency.n.max(1) as f64;
    Ok(LookupRow {
        by,
        state,
        reads_per_lookup: mean(all.reads),
        bytes_per_lookup: mean(all.bytes),
        device_bytes_per_lookup: read.map(mean),
        latency,
        invalid,
    })
}

fn find(segment: &mut TestSegment, by: LookupBy, record: i64) -> io::Result<ReadCount> {
    match by {
        LookupBy::Offset => segment.by_offset(record),
        LookupBy::Time => segment.by_time(FIRST_TIME_MS + record),
    }
}
