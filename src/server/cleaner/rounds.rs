//! Chooses the logs to compact.
//!
//! Each round gives one pass to every log that is due, highest dirty ratio first. A log that grows
//! faster than it is compacted therefore cannot starve the others.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::mpsc::SyncSender;
use std::time::Duration;

use super::link::{Link, Mailboxes};
use super::pass::{self, DueLog, Resources};
use crate::compaction::{Error, PassResult};
use crate::format::batch::HEADER_LEN;
use crate::format::damage::Suspect;
use crate::format::name::{FileKind, file_name};
use crate::format::stored;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::op::OpenHow;
use crate::messages::{
    CompactionOrder, LogToCompact, ShardBox, ToCompact, ToControl, ToDispatcher, ToShard,
};
use crate::metadata::catalogue::handle_index;
use crate::policy::compaction::{Cleanable, CleanerOffsets, CleanerSegment, cleanable};
use crate::server::config::ServerConfig;
use crate::shard::DriveSetup;
use crate::types::Handle;

/// The size of the buffer pool. A pass has one operation in flight.
const POOL_BYTES: usize = 2 << 20;
/// The key map of a log with large batches shrinks by this factor.
const SMALL_KEY_MAP_FACTOR: usize = 16;

/// The bytes from the position of a pass's error on that its cause may lie in.
const SUSPECT_BYTES: u64 = 1 << 20;
/// A log is given up after this many passes in a row whose damage no inspection has confirmed.
const SUSPICIONS_MAX: u32 = 3;

/// One thread's part of the logs.
pub(super) struct CleanerShare {
    index: usize,
    threads: usize,
    /// The passes that run on any thread, and so share the rate.
    passes: Arc<AtomicU32>,
}

impl CleanerShare {
    pub fn each(threads: usize) -> impl Iterator<Item = CleanerShare> {
        let passes = Arc::default();
        (0..threads).map(move |index| CleanerShare { index, threads, passes: Arc::clone(&passes) })
    }

    fn has(&self, log: Handle) -> bool {
        handle_index(log) % self.threads == self.index
    }
}

/// The state of a cleaner thread between rounds.
pub struct Rounds {
    share: CleanerShare,
    mailboxes: Mailboxes,
    resources: Resources,
    drives: Vec<DriveSetup>,
    failures: Failures,
}

#[derive(Default)]
struct Failures {
    /// Logs with a batch that did not fit into memory next to a full-size key map.
    large_batches: HashSet<Handle>,
    /// The passes in a row that have ended at damage, by log.
    suspicions: HashMap<Handle, u32>,
    /// Logs that are skipped until the next restart.
    uncleanable: HashSet<Handle>,
}

impl Rounds {
    pub(super) fn new(config: &ServerConfig, mailboxes: Mailboxes, share: CleanerShare) -> Rounds {
        let resources = Resources::of(config, share.threads);
        Rounds { share, mailboxes, resources, drives: Vec::new(), failures: Failures::default() }
    }

    /// Makes the passes give way to small appends on these drives.
    pub fn with_drives(self, drives: &[DriveSetup]) -> Rounds {
        Rounds { drives: drives.to_vec(), ..self }
    }

    /// Creates a cleaner that never blocks, for the simulator.
    pub(crate) fn simulated(
        config: &ServerConfig,
        control: SyncSender<ToDispatcher>,
        shards: Vec<ShardBox>,
        memory_bytes: usize,
    ) -> Rounds {
        let mailboxes = Mailboxes { control, shards, timeout: Duration::ZERO };
        let share = CleanerShare { index: 0, threads: 1, passes: Arc::default() };
        let mut rounds = Rounds::new(config, mailboxes, share);
        rounds.resources.memory_bytes = memory_bytes;
        rounds
    }

    /// Runs one round, and returns true if the next should follow at once. `sleep` waits for the
    /// given time and returns true on shutdown.
    pub fn run_one<I: Io>(&mut self, io: &mut I, sleep: &mut dyn FnMut(Duration) -> bool) -> bool {
        let fs = &mut BlockingFs::with_retries(io, Pool::new(POOL_BYTES));
        let link = &mut Link { mailboxes: &self.mailboxes, sleep };
        let mut has_progress = false;
        let is_wanted = |log| self.share.has(log) && !self.failures.uncleanable.contains(&log);
        for log in due_logs(fs, link, is_wanted) {
            // The log and its settings may have changed during earlier passes.
            let Some(state) = pass::query_if_unchanged(link, &log, true) else { continue };
            let Some(part) = due_part(fs, &log, &state) else { continue };
            let mut resources = self.resources;
            if self.failures.large_batches.contains(&log.handle) {
                resources.key_map_bytes = resources.key_map_bytes_max() / SMALL_KEY_MAP_FACTOR;
            }
            let due = DueLog { log: &log, state, part };
            fs.set_budget(DriveSetup::budget_of(&self.drives, &log.dir));
            self.share.passes.fetch_add(1, Relaxed);
            let result = pass::run(fs, link, due, resources, &self.share.passes);
            self.share.passes.fetch_sub(1, Relaxed);
            has_progress |= match result {
                Ok(done) => {
                    self.failures.suspicions.remove(&log.handle);
                    report(link, &log, done);
                    true
                }
                Err(error) => self.failures.note(link, &log, &error),
            };
        }
        if has_progress {
            link.send_to_control(ToControl::CompactionRoundEnded);
        }
        has_progress && !link.is_stopped()
    }
}

impl Failures {
    /// Records a failed pass. Returns true if an immediate retry may succeed.
    fn note(&mut self, link: &Link<'_>, log: &ToCompact, error: &Error) -> bool {
        let (name, handle) = (&log.name, log.handle);
        // Listed damage bars the log by itself, and only for as long as it lasts.
        if let Error::Damaged { path, pos, .. } = error
            && let Some(suspect) = Suspect::in_file(path, *pos..pos + SUSPECT_BYTES)
            && let suspicions = self.suspicions.entry(handle).or_default()
            && *suspicions < SUSPICIONS_MAX
        {
            *suspicions += 1;
            tracing::error!("{name} is not compacted this time: {error}");
            link.tell(log, ToShard::suspect(handle, suspect));
            return false;
        }
        match error {
            Error::Stopped | Error::Changed => {}
            Error::NoRoom { .. } if self.large_batches.insert(log.handle) => return true,
            _ if error.may_pass() => tracing::warn!("{name} is not compacted this time: {error}"),
            _ => {
                self.uncleanable.insert(log.handle);
                link.tell(log, ToShard::Uncleanable(handle));
                tracing::error!(
                    "{name} is not compacted any more until the server restarts: {error}"
                );
            }
        }
        false
    }
}

/// Returns the logs that are due, highest dirty ratio first.
fn due_logs<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    link: &mut Link<'_>,
    is_wanted: impl Fn(Handle) -> bool,
) -> Vec<ToCompact> {
    let mut due = Vec::new();
    let mut answered = HashSet::new();
    // A log with new settings answers only after they have been fetched again.
    for _ in 0..2 {
        let mut is_complete = true;
        for log in link.compacted_logs() {
            if !is_wanted(log.handle) || answered.contains(&log.handle) {
                continue;
            }
            let Some(state) = link.query_log(&log, false) else {
                is_complete = false;
                continue;
            };
            answered.insert(log.handle);
            due.extend(due_part(fs, &log, &state).map(|part| (part.dirty_millionths(), log)));
        }
        if is_complete {
            break;
        }
    }
    due.sort_by_key(|(dirty, _)| Reverse(*dirty));
    due.into_iter().map(|(_, log)| log).collect()
}

/// Returns the range to compact, or `None` if the log is not due.
fn due_part<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &ToCompact,
    state: &LogToCompact,
) -> Option<Cleanable> {
    let closed = Some(&state.closed).filter(|closed| !closed.is_unsound)?;
    let ends = CleanerOffsets { clean_to: log.clean_to, ..closed.ends };
    let (config, now_ms) = (&log.settings.compaction, fs.io.wall_ms());
    let trusted_ms = log.settings.log.clock.trusted_for(config.lag_min_ms, fs.io.now(), now_ms);
    let part = cleanable(&closed.segments, &ends, config, trusted_ms);
    let oldest_ms = match config.lag_max_ms {
        i64::MAX => None,
        _ => oldest_ms(fs, log, &closed.segments, part.first_dirty),
    };
    part.is_due(config, oldest_ms, now_ms).then_some(part)
}

/// The maximum timestamp of the first batch in the first dirty segment.
fn oldest_ms<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    log: &ToCompact,
    segments: &[CleanerSegment],
    first_dirty: i64,
) -> Option<i64> {
    let dirty = segments.partition_point(|segment| segment.base <= first_dirty).saturating_sub(1);
    let base = segments.iter().skip(dirty).find(|segment| segment.bytes > 0)?.base;
    let file = fs.open(&log.dir.join(file_name(base, FileKind::Log)), OpenHow::default()).ok()?;
    let mut head = [0; HEADER_LEN];
    let read = fs.read_at(file, 0, &mut head);
    let _ = fs.close(file); // it was only read
    let header = stored::parse_header(&head[..read.ok()?]).ok()?;
    Some(header.max_timestamp).filter(|time| *time >= 0)
}

/// Reports a finished pass to the log, the metrics and `cleaner-offset-checkpoint`.
fn report(link: &mut Link<'_>, log: &ToCompact, done: PassResult) {
    let PassResult { clean_to, bytes_before, bytes_after, segments_before, segments_after, .. } =
        done;
    tracing::info!(
        "{} compacted up to offset {clean_to}: {bytes_before} bytes in {segments_before} segments \
         are {bytes_after} bytes in {segments_after}; records removed: {}",
        log.name,
        done.records.removed()
    );
    link.order(log, CompactionOrder::Count(Box::new(done)));
    link.send_to_control(ToControl::Compacted { handle: log.handle, clean_to });
}
