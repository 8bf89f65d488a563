//! Creates, opens, closes and deletes the files of a log's segments.
//!
//! Files are opened on demand. Those of sealed segments form an LRU cache, and an evicted file
//! stays open until its last reader is done. The shard also limits the open files of all its logs.

mod create;
pub(super) mod log_file;
mod remove;
pub(super) mod replacement;

use std::collections::VecDeque;
use std::path::Path;

use super::config::LogConfig;
use super::context::{Context, Wakeup};
use super::op_sink::{OpSink, Task};
use super::segments::Segments;
use super::segments::segment::{Phase, Segment};
use crate::format::name::{FileKind, file_name};
use crate::io::{Errno, FileId, Op, Outcome};
use crate::log::shared_file::SharedFile;
use crate::types::{Micros, Offset};
use log_file::Stage;
use remove::Removal;

/// The interval at which retired files are polled for their last reader.
const RETIRED_POLL_US: u64 = 20_000;

#[derive(Debug, Default)]
pub(super) struct Files {
    /// The base offsets of the segments with an open file.
    open: Vec<Offset>,
    /// Open files that no segment owns. Each is closed after its last reader.
    retired: Vec<SharedFile>,
    /// The LRU clock, which counts lookups.
    uses: u64,
    /// The retry time of a directory sync that found no descriptor or memory.
    dir_sync_retry_at: Micros,
    removal: Removal,
}

impl Files {
    pub fn new(segments: &Segments) -> Files {
        let open = segments.iter().filter(|segment| segment.open_file().is_some());
        Files { open: open.map(Segment::base).collect(), ..Files::default() }
    }

    pub fn open(&self) -> usize {
        self.open.len()
    }

    /// The segments with an open file, and their numbers.
    fn open_segments<'s>(&self, all: &'s Segments) -> impl Iterator<Item = (u32, &'s Segment)> {
        let segments = self.open.iter().filter_map(|base| all.by_base(*base));
        segments.filter(|(_, segment)| segment.open_file().is_some())
    }

    fn note_closed(&mut self, segment: &Segment) {
        self.open.retain(|base| *base != segment.base());
    }

    fn detach_where(
        &mut self,
        segments: &mut Segments,
        wake: &mut Wakeup,
        is_wanted: impl Fn(&Segment) -> bool,
    ) {
        let find = |files: &Files, segments: &Segments| {
            files.open_segments(segments).find(|(_, one)| is_wanted(one)).map(|(number, _)| number)
        };
        while let Some(number) = find(self, segments) {
            self.detach(segments, number, wake);
        }
    }

    pub fn retired(&self) -> usize {
        self.retired.len()
    }

    /// Gives a segment its newly opened file.
    pub fn attach(
        &mut self,
        segments: &mut Segments,
        number: u32,
        file: SharedFile,
        config: &LogConfig,
        wake: &mut Wakeup,
    ) {
        match segments.get_mut(number) {
            Some(segment) if segment.open_file().is_none() => {
                segment.file_mut().set_stage(Stage::Open(file));
                self.open.push(segment.base());
            }
            // Another lookup was faster, or the segment is gone.
            _ => drop(self.adopt_temporary(file.id(), wake)),
        }
        self.note_use(segments, number);
        self.enforce_open_limit(segments, number, config, wake);
    }

    /// Wraps a temporary file, which is closed once the returned handle is dropped.
    pub fn adopt_temporary(&mut self, file: FileId, wake: &mut Wakeup) -> SharedFile {
        let held = SharedFile::new(file);
        self.retire(held.clone(), wake);
        held
    }

    /// Closes a file after its last reader.
    pub fn retire(&mut self, file: SharedFile, wake: &mut Wakeup) {
        self.retired.push(file);
        wake.soon();
    }

    pub fn note_use(&mut self, segments: &mut Segments, number: u32) {
        self.uses += 1;
        if let Some(segment) = segments.get_mut(number) {
            segment.file_mut().touch(self.uses);
        }
    }

    /// Retires a segment's file. A later lookup or append reopens it.
    pub fn detach(&mut self, segments: &mut Segments, number: u32, wake: &mut Wakeup) {
        if let Some(segment) = segments.get_mut(number)
            && let Some(file) = segment.file_mut().take()
        {
            self.note_closed(segment);
            self.retire(file, wake);
        }
    }

    /// Enforces `sealed_files_max`, but keeps the file of `spared` open.
    pub fn enforce_open_limit(
        &mut self,
        segments: &mut Segments,
        spared: u32,
        config: &LogConfig,
        wake: &mut Wakeup,
    ) {
        let keep = config.sealed_files_max;
        if self.open() > keep {
            self.close_least_used(segments, keep, Some(spared), wake);
        }
    }

    /// Closes the files of sealed segments, except `spared` and the `keep` most recently used ones.
    pub fn close_least_used(
        &mut self,
        segments: &mut Segments,
        keep: usize,
        spared: Option<u32>,
        wake: &mut Wakeup,
    ) {
        let mut open: Vec<(u64, u32)> = Vec::new();
        for (number, segment) in self.open_segments(segments) {
            let may_close = segment.phase() == Phase::Sealed && segment.file().is_name_durable();
            if may_close && Some(number) != spared {
                open.push((segment.file().last_use(), number));
            }
        }
        open.sort_unstable();
        let many = open.len().saturating_sub(keep);
        for (_, number) in open.into_iter().take(many) {
            self.detach(segments, number, wake);
        }
    }

    /// Closes the files of all segments whose directory entries are durable.
    pub fn close_all_durable(&mut self, segments: &mut Segments, wake: &mut Wakeup) {
        self.detach_where(segments, wake, |segment| segment.file().is_name_durable());
    }

    /// Closes the files of sealed segments that were opened without `O_DIRECT`.
    pub fn close_buffered(&mut self, segments: &mut Segments, wake: &mut Wakeup) {
        self.detach_where(segments, wake, |one| {
            one.phase() == Phase::Sealed && one.file().is_name_durable() && !one.file().is_direct()
        });
    }

    /// Retires the files of segments that compaction has replaced. Those of the `many` new ones
    /// stay open until they have their final names.
    pub fn note_exchanged(
        &mut self,
        old: Vec<Segment>,
        segments: &mut Segments,
        from: u32,
        many: usize,
        wake: &mut Wakeup,
    ) {
        for mut segment in old {
            if let Some(file) = segment.file_mut().take() {
                self.note_closed(&segment);
                self.retire(file, wake);
            }
        }
        for number in (from..).take(many) {
            if let Some(segment) = segments.get_mut(number) {
                segment.file_mut().set_name_durable(false);
                self.open.push(segment.base());
            }
        }
    }

    /// Notes that the files of all sealed segments durably have their final names.
    pub fn note_final_names(&mut self, segments: &mut Segments) {
        for segment in segments.iter_mut().filter(|one| one.phase() == Phase::Sealed) {
            segment.file_mut().set_name_durable(true);
            segment.note_final_names();
        }
        segments.recount();
    }

    /// Closes the retired files that have no readers left.
    pub fn close_retired(&mut self, cx: &mut Context<'_>) {
        if self.retired.is_empty() {
            return;
        }
        self.retired.retain(|held| {
            if !held.is_shared() {
                cx.out.push(Task::Close, Op::Close { file: held.id() });
            }
            held.is_shared()
        });
        if !self.retired.is_empty() {
            cx.wake.at(cx.now.plus(Micros(RETIRED_POLL_US)));
        }
    }

    /// Closes all files at shutdown, except those with unflushed bytes: closing one could lose the
    /// write-back error that its next `fdatasync` would report.
    pub fn close_all(&mut self, segments: &mut Segments, out: &mut OpSink) {
        for segment in segments.iter_mut() {
            let progress = segment.progress();
            let is_flushed = progress.flushed() == progress.written();
            if let Some(file) = segment.file().held().filter(|_| is_flushed) {
                out.close(file);
                segment.file_mut().set_stage(Stage::Closed);
                self.note_closed(segment);
            }
        }
        for held in self.retired.drain(..) {
            out.close(&held);
        }
    }

    /// Adds the rollback steps that remove the file of a segment without written records.
    pub fn roll_back(&mut self, segment: &Segment, dir: &Path, steps: &mut VecDeque<Op>) {
        if let Some(file) = segment.open_file() {
            // The file is about to be unlinked, so no write-back error matters.
            self.note_closed(segment);
            steps.push_back(Op::Close { file });
        }
        // Unlink even if the creation failed, so that no stray file remains.
        let path = dir.join(file_name(segment.base().get(), FileKind::Log));
        steps.push_back(Op::Unlink { path });
    }

    /// Removes the oldest segment from the log, and queues its files for deletion.
    pub fn remove_first(&mut self, segments: &mut Segments, wake: &mut Wakeup) -> Segment {
        self.detach(segments, segments.first_number(), wake);
        let segment = segments.remove_first();
        self.removal.push(segment.base(), false);
        segment
    }

    /// Like [`Files::remove_first`] for a segment that has a remote copy. Its `.txnindex` stays.
    pub fn evict_first(&mut self, segments: &mut Segments, wake: &mut Wakeup) -> Segment {
        self.detach(segments, segments.first_number(), wake);
        let segment = segments.remove_first();
        self.removal.push(segment.base(), segment.aborted() > 0);
        segment
    }

    /// Queues what is left of an evicted segment for deletion.
    pub fn remove_evicted(&mut self, base: Offset) {
        self.removal.push(base, false);
    }

    /// Renames and unlinks the files of deleted segments.
    pub fn plan_removal(&mut self, cx: &mut Context<'_>) {
        let later = self.removal.plan(cx.dir, cx.now, cx.out);
        cx.wake.at(later);
    }

    pub fn on_removal_step(
        &mut self,
        op: &Op,
        result: &Result<Outcome, Errno>,
        config: &LogConfig,
        now: Micros,
    ) {
        let delay = u64::try_from(config.file_delete_delay_ms).unwrap_or(0);
        self.removal.on_done(op, result, now, Micros::from_ms(delay));
    }

    /// Skips the delay before deleted files are unlinked. Returns true if there are any.
    pub fn remove_now(&mut self) -> bool {
        self.removal.expedite()
    }

    /// Hands over the next deleted `.log` for reuse instead of unlinking it, by its base offset.
    /// Returns `None` while any retired file may still have a reader.
    pub fn take_removed(&mut self, now: Micros) -> Option<Offset> {
        if !self.retired.is_empty() {
            return None;
        }
        self.removal.take_log(now)
    }

    /// The base offset of the first deleted segment whose `.log` may not be renamed yet.
    pub fn first_removed(&self) -> Option<Offset> {
        self.removal.first_base()
    }
}
