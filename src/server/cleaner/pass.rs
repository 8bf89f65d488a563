//! Runs one compaction pass over a log that is open on its shard.
//!
//! A pass uses a copy of the topic's settings. If they change, the shard refuses the segment swap,
//! which protects the records. The pass also polls for changes, to abort early.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use super::link::Link;
use crate::compaction::filter::FilterRules;
use crate::compaction::{
    self, CompactionJob, Error, NewSegment, OldSegment, PassBudget, PassHost, PassResult,
};
use crate::format::index::IndexLimits;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::COMPACTED_FILE;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::messages::{CompactionOrder, LogToCompact, ToCompact};
use crate::policy::compaction::{Cleanable, CleanerSegment};
use crate::server::config::ServerConfig;
use crate::types::Micros;

/// A pass sleeps only when it is this far ahead of its rate limit.
const AHEAD_MAX: Duration = Duration::from_millis(5);
const SETTINGS_CHECK_INTERVAL: Micros = Micros(250_000);

/// The resource limits of one pass.
#[derive(Copy, Clone, Debug)]
pub(super) struct Resources {
    pub memory_bytes: usize,
    /// The part of `memory_bytes` that the key map may use.
    pub key_map_bytes: usize,
    /// Bytes read and written per second, by all passes together.
    pub rate_bytes: u64,
}

impl Resources {
    pub fn of(config: &ServerConfig, threads: usize) -> Resources {
        Resources {
            memory_bytes: config.memory.compaction_bytes / threads,
            key_map_bytes: config.compaction_memory_bytes / threads,
            rate_bytes: config.compaction_rate_bytes,
        }
    }

    /// The size of the largest key map that a pass would allocate.
    pub fn key_map_bytes_max(&self) -> usize {
        self.key_map_bytes.min(PassBudget::new(self.memory_bytes, 0).key_map_bytes_max())
    }
}

/// A log that is due for compaction, its state, and the range to compact.
pub(super) struct DueLog<'a> {
    pub log: &'a ToCompact,
    pub state: LogToCompact,
    pub part: Cleanable,
}

/// Asks a shard for a log's state. Returns `None` if the topic's settings differ from `log`'s.
pub(super) fn query_if_unchanged(
    link: &mut Link<'_>,
    log: &ToCompact,
    wants_producers: bool,
) -> Option<LogToCompact> {
    link.query_log(log, wants_producers).or_else(|| {
        let current = link.compacted_logs().into_iter().find(|one| one.handle == log.handle)?;
        (current.settings == log.settings).then(|| link.query_log(log, wants_producers))?
    })
}

pub(super) fn run<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    link: &mut Link<'_>,
    due: DueLog<'_>,
    resources: Resources,
    passes: &AtomicU32,
) -> Result<PassResult, Error> {
    let DueLog { log, state, part } = due;
    // After a restart with another policy, the uploader, recovery and `verify` would take this pass
    // for lost records.
    let (path, end) = (log.dir.join(COMPACTED_FILE), state.closed.ends.growing.to_string());
    fs.replace_file(&path, end.as_bytes()).map_err(|errno| match errno {
        Errno::ENOENT => Error::Changed,
        errno => Error::io("writing", &path)(errno),
    })?;
    let segments = state.closed.segments.iter().take_while(|segment| segment.base < part.end);
    let segments: Vec<OldSegment> = segments.map(|segment| old_segment(fs, log, segment)).collect();
    let producers: HashMap<_, _> = state.producers.into_iter().collect();
    let (settings, now_ms) = (&log.settings, fs.io.wall_ms());
    let job = CompactionJob {
        dir: &log.dir,
        segments: &segments,
        first_dirty: part.first_dirty,
        rules: FilterRules {
            now_ms,
            trusted_ms: settings.log.clock.trusted(fs.io.now(), now_ms),
            delete_retention_ms: settings.compaction.delete_retention_ms,
            end: part.end,
        },
        producers: &producers,
        segment_bytes: settings.log.segment_bytes,
        index_limits: IndexLimits {
            interval_bytes: settings.log.index_interval_bytes,
            index_bytes_max: settings.log.segment_index_bytes,
        },
        memory: resources.key_map_bytes,
        is_dry: false,
        asked: None,
    };
    let began = fs.io.now();
    let rate_bytes = resources.rate_bytes;
    let mut host =
        ServedLog { link, log, rate_bytes, passes, began, charged_bytes: 0, checked_at: began };
    let budget = PassBudget::new(resources.memory_bytes, producers.len());
    match compaction::run(fs, &job, budget, &mut host) {
        // Retention may delete a segment before the pass has opened it.
        Err(Error::Io { errno: Errno::ENOENT, .. })
            if has_lost_first_segment(link, log, &segments) =>
        {
            Err(Error::Changed)
        }
        result => result,
    }
}

/// Returns true if the log no longer starts with the first of `segments`, or is not open.
fn has_lost_first_segment(link: &mut Link<'_>, log: &ToCompact, segments: &[OldSegment]) -> bool {
    let first = segments.first().map(|segment| segment.base);
    let state = link.query_log(log, false);
    state.is_none_or(|state| state.closed.segments.first().map(|segment| segment.base) != first)
}

fn old_segment<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &ToCompact,
    segment: &CleanerSegment,
) -> OldSegment {
    let mut len = |kind| {
        let path = log.dir.join(file_name(segment.base, kind));
        fs.stat(&path).map_or(0, |stat| stat.len)
    };
    OldSegment {
        base: segment.base,
        len: segment.bytes,
        index_len: len(FileKind::OffsetIndex),
        time_index_len: len(FileKind::TimeIndex),
    }
}

/// A log that stays open on its shard during compaction.
struct ServedLog<'a, 'l> {
    link: &'a mut Link<'l>,
    log: &'a ToCompact,
    rate_bytes: u64,
    /// The number of running passes, this one included.
    passes: &'a AtomicU32,
    began: Micros,
    /// Bytes read and written since the pass began, each times the passes that ran then.
    charged_bytes: u64,
    /// When the shard last confirmed the settings.
    checked_at: Micros,
}

impl ServedLog<'_, '_> {
    fn check_settings(&mut self, now: Micros) -> Result<(), Error> {
        self.checked_at = now;
        query_if_unchanged(self.link, self.log, false).map(drop).ok_or(Error::Changed)
    }
}

impl<I: Io> PassHost<I> for ServedLog<'_, '_> {
    fn moved(&mut self, fs: &mut BlockingFs<'_, I>, bytes: u64) -> Result<(), Error> {
        self.charged_bytes += bytes * u64::from(self.passes.load(Relaxed));
        let now = fs.io.now();
        if now.since(self.checked_at) >= SETTINGS_CHECK_INTERVAL {
            self.check_settings(now)?;
        }
        let due = Duration::from_secs_f64(self.charged_bytes as f64 / self.rate_bytes as f64);
        let ahead = due.saturating_sub(Duration::from_micros(now.since(self.began).0));
        let pause = if ahead > AHEAD_MAX { ahead } else { Duration::ZERO };
        if (self.link.sleep)(pause) { Err(Error::Stopped) } else { Ok(()) }
    }

    fn exchange(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        old: &[OldSegment],
        new: &[NewSegment],
    ) -> Result<(), Error> {
        let (log, dir) = (self.log, &self.log.dir);
        let hold = |to| CompactionOrder::Hold { old: old.to_vec(), to };
        if self.check_settings(fs.io.now()).is_err() || !self.link.ask(log, hold) {
            return compaction::roll_back(fs, dir).and(Err(Error::Changed));
        }
        let committed = compaction::commit(fs, dir, new);
        let exchange = |to| CompactionOrder::Exchange { old: old.to_vec(), new: new.to_vec(), to };
        let taken = committed.is_ok() && self.link.ask(log, exchange);
        let done = match (committed, taken) {
            (Ok(()), true) => compaction::finish_swap(fs, dir, old, new)
                .map_err(|why| Error::Unnamed(Box::new(why))),
            (committed, _) => {
                compaction::roll_back(fs, dir).and(committed).and(Err(Error::Changed))
            }
        };
        // If the shard refused the swap, nothing changed. A restart completes failed renames.
        let are_named = !taken || done.is_ok();
        self.link.order(log, CompactionOrder::Release { are_named });
        done
    }
}
