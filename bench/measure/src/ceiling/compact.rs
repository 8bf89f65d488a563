//! Compacts a log in which half of the records are obsolete, without a server or a rate limit. This
//! gives the upper bound for `--compaction-rate`, and the memory per key.

use std::collections::HashMap;
use std::fs;
use std::io;
use std::path::Path;

use ringlog_engine::compaction::filter::FilterRules;
use ringlog_engine::compaction::{self, CompactionJob, OfflineHost, OldSegment};
use ringlog_engine::format::batch::{self, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::index::IndexLimits;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};

use super::{TrialContext, create_new, pinned};
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::RawMetrics;

const SEGMENTS: u64 = 8;
/// Bytes of memory per key, with which the key map is exactly full.
const KEY_BYTES: usize = 20;

pub fn run(
    ctx: &TrialContext<'_>,
    name: &str,
    log_bytes: u64,
    records_each: i64,
    value_len: usize,
) -> io::Result<RawMetrics> {
    let dir = ctx.path(name);
    fs::create_dir(&dir)?;
    let (segments, end) = write(&dir, log_bytes, records_each, value_len)?;
    ctx.device.syncfs()?;
    let keys = end as usize / 2;
    let job = CompactionJob {
        dir: &dir,
        segments: &segments,
        first_dirty: 0,
        rules: FilterRules { now_ms: 0, trusted_ms: 0, delete_retention_ms: 0, end },
        producers: &HashMap::new(),
        segment_bytes: log_bytes / SEGMENTS,
        index_limits: IndexLimits { interval_bytes: 4096, index_bytes_max: 10 << 20 },
        memory: (keys + 1) * KEY_BYTES,
        is_dry: false,
        asked: None,
    };
    let begin = MachineSnapshot::take(ctx.device);
    let (done, cpu) = pinned(ctx.server_cpu, || {
        let mut io = SyscallIo::new(SyscallOptions::inline())?;
        let b = &mut BlockingFs::with_retries(&mut io, Pool::new(8 << 20));
        compaction::run(b, &job, compaction::PassBudget::UNLIMITED, &mut OfflineHost(&dir))
            .map_err(io::Error::other)
    })?;
    let accepted = begin.until_now(ctx.device);
    fs::remove_dir_all(&dir)?;
    // Otherwise the next trial's first sync would also wait for the deletion.
    ctx.device.syncfs()?;
    let is_whole = done.clean_to == end && done.records.removed() == end as u64 / 2;
    Ok(RawMetrics {
        bytes: done.bytes_before,
        records: end as u64,
        requests: SEGMENTS,
        accepted,
        server_cpu: Some(cpu),
        engine: "syscall".into(),
        flags: vec![format!("{} bytes of memory a key", done.keys_bytes / done.keys.max(1))],
        invalid_reason: (!is_whole).then(|| format!("not all was compacted: {done:?}")),
        ..RawMetrics::default()
    })
}

/// Writes the segments. Each key comes twice: in the first half of the log, and in the second.
fn write(
    dir: &Path,
    log_bytes: u64,
    records_each: i64,
    value_len: usize,
) -> io::Result<(Vec<OldSegment>, i64)> {
    let (value, mut builder) = (vec![0x5a; value_len], BatchBuilder::new());
    let mut batch_of = |first: i64, keys: i64| {
        builder.reset();
        for offset in first..first + records_each {
            builder.append(Some(&(offset % keys).to_be_bytes()), Some(&value), &[], 0);
        }
        let mut made = builder.finish(Codec::None, None)?.to_vec();
        batch::assign(&mut made, first, 0).map_err(io::Error::other)?;
        Ok::<_, io::Error>(made)
    };
    let batches = (log_bytes / SEGMENTS / batch_of(0, 1)?.len() as u64).max(1) as i64;
    let end = SEGMENTS as i64 * batches * records_each;
    let mut segments = Vec::new();
    for base in (0..end).step_by((batches * records_each) as usize) {
        let mut bytes = Vec::new();
        for at in 0..batches {
            bytes.extend(batch_of(base + at * records_each, end / 2)?);
        }
        io::Write::write_all(&mut create_new(&dir.join(file_name(base, FileKind::Log)))?, &bytes)?;
        segments.push(OldSegment {
            base,
            len: bytes.len() as u64,
            index_len: 0,
            time_index_len: 0,
        });
    }
    Ok((segments, end))
}
