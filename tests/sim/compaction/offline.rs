//! Compacts a log in a simulated directory, without a server.

use std::collections::BTreeMap;
use std::path::Path;

use ringlog_engine::compaction::filter::FilterRules;
use ringlog_engine::compaction::{
    CompactionJob, Error, OfflineHost, OldSegment, PassBudget, PassResult, run, survey,
};
use ringlog_engine::format::index::IndexLimits;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::policy::compaction::{
    CleanerOffsets, CleanerSegment, CompactionConfig, cleanable,
};

pub const DIR: &str = "/log";
/// A broker forgets producers after this time.
const PRODUCERS_LIVE_MS: i64 = 24 * 3600 * 1000;

/// Puts the files of a directory into a simulated one.
pub fn load(world: &World, from: &Path) {
    world.make_dir_durably(DIR);
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = Path::new(DIR).join(entry.file_name());
        world.write_file_durably(to, std::fs::read(entry.path()).unwrap());
    }
}

/// The files of the simulated directory, by name.
pub fn files(world: &World) -> BTreeMap<String, Vec<u8>> {
    let read = |name: String| {
        let bytes = world.read_file(Path::new(DIR).join(&name)).unwrap();
        (name, bytes)
    };
    world.list(DIR).into_iter().map(read).collect()
}

/// The settings of a pass.
#[derive(Copy, Clone)]
pub struct Pass {
    pub clean_to: i64,
    pub now_ms: i64,
    pub delete_retention_ms: i64,
    pub segment_bytes: u64,
    /// Memory for keys, in bytes.
    pub memory: usize,
}

/// Compacts everything but the last segment.
pub fn compact(world: &World, pass: Pass) -> Result<PassResult, Error> {
    let mut io = world.engine();
    let fs = &mut BlockingFs::new(&mut io, Pool::new(16 << 20));
    let dir = Path::new(DIR);
    let found = survey(fs, dir)?;
    let (growing, closed) = found.segments.split_last().unwrap();
    let segment = |(one, newest_ms): (&OldSegment, &i64)| CleanerSegment {
        base: one.base,
        bytes: one.len,
        newest_ms: *newest_ms,
    };
    let segments: Vec<CleanerSegment> = closed.iter().zip(&found.newest_ms).map(segment).collect();
    let ends = CleanerOffsets {
        start: 0,
        end: found.end,
        last_stable: found.last_stable(),
        growing: growing.base,
        clean_to: Some(pass.clean_to),
    };
    let part = cleanable(&segments, &ends, &CompactionConfig::default(), pass.now_ms);
    let Pass { now_ms, delete_retention_ms, .. } = pass;
    let job = CompactionJob {
        dir,
        segments: closed,
        first_dirty: part.first_dirty,
        rules: FilterRules { now_ms, trusted_ms: now_ms, delete_retention_ms, end: part.end },
        producers: &found.producers_since(pass.now_ms - PRODUCERS_LIVE_MS),
        segment_bytes: pass.segment_bytes,
        index_limits: IndexLimits { interval_bytes: 512, index_bytes_max: 1200 },
        memory: pass.memory,
        is_dry: false,
        asked: None,
    };
    run(fs, &job, PassBudget::UNLIMITED, &mut OfflineHost(dir))
}
