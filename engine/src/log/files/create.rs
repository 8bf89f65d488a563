//! Creates or reopens the file of a segment whose appends are already staged.

use super::Files;
use super::log_file::Stage;
use crate::format::name::{FileKind, deleted_name, file_name};
use crate::io::op::OpenHow;
use crate::io::{Errno, Op, Outcome};
use crate::log::config::LogConfig;
use crate::log::context::{Context, Wakeup};
use crate::log::error::{Failure, SHORTAGE_RETRY_US};
use crate::log::op_sink::Task;
use crate::log::prealloc::Preallocation;
use crate::log::segments::Segments;
use crate::log::segments::segment::Segment;
use crate::log::shared_file::SharedFile;
use crate::types::Micros;

impl Files {
    /// Creates and opens the files that appends wait for, then calls `fsync` on the directory: no
    /// durable ack may depend on a directory entry that a crash could lose.
    pub fn plan(
        &mut self,
        segments: &mut Segments,
        prealloc: &mut Preallocation,
        cx: &mut Context<'_>,
    ) {
        for (number, segment) in segments.live_mut() {
            let needs_dir_sync = segment.file().needs_dir_sync();
            match segment.file().stage() {
                Stage::Missing => {
                    let op = create(segment, prealloc, cx);
                    cx.out.push(Task::Create(number), op);
                }
                Stage::Obstructed => {
                    let base = segment.base().get();
                    let from = cx.dir.join(file_name(base, FileKind::Log));
                    tracing::warn!(path = %from.display(), "renaming a stray segment file");
                    let to = cx.dir.join(deleted_name(base, FileKind::Log));
                    cx.out.push(Task::Create(number), Op::Rename { from, to });
                    segment.file_mut().set_stage(Stage::Creating);
                }
                Stage::Closed if is_needed(segment, cx.is_ending()) => {
                    let path = cx.dir.join(file_name(segment.base().get(), FileKind::Log));
                    let direct = cx.config.direct;
                    let how = OpenHow { write: true, direct, ..OpenHow::default() };
                    cx.out.push(Task::Create(number), Op::Open { path, how });
                    segment.file_mut().set_stage(Stage::Creating);
                }
                Stage::Open(_) if needs_dir_sync && cx.now < self.dir_sync_retry_at => {
                    cx.wake.at(self.dir_sync_retry_at);
                }
                Stage::Open(_) if needs_dir_sync => {
                    let path = cx.dir.to_path_buf();
                    cx.out.push(Task::SyncDir(number), Op::SyncDir { path });
                    segment.file_mut().set_syncing_dir(true);
                }
                Stage::Creating | Stage::Renaming | Stage::Open(_) | Stage::Closed => {}
            }
        }
    }

    /// Handles the completion of an open, or of a rename that precedes it.
    pub fn on_opened(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
        config: &LogConfig,
        wake: &mut Wakeup,
    ) -> Result<(), Failure> {
        let (number, segment) = segments.live_by_id(id);
        let file = segment.file_mut();
        match result {
            Ok(Outcome::File(opened)) => {
                let opened = SharedFile::opened(opened, config.direct);
                self.attach(segments, number, opened, config, wake);
            }
            Ok(Outcome::Nothing) if file.is_being_renamed() => file.set_stage(Stage::Closed),
            // The stray file is renamed to `.deleted`. The next recovery removes it.
            Ok(Outcome::Nothing) => file.set_stage(Stage::Missing),
            Ok(other) => unreachable!("open gave {other:?}"),
            // The file exists, and was closed while the log was idle.
            Err(errno) if file.is_name_durable() => {
                file.set_stage(Stage::Closed);
                if !errno.is_transient() {
                    return Err(Failure::of(errno, number, 0));
                }
            }
            Err(errno) => {
                let is_obstructed = errno == Errno::EEXIST;
                let stage = if is_obstructed { Stage::Obstructed } else { Stage::Missing };
                file.set_stage(stage);
                segment.space_mut().clear();
                if config.direct {
                    let staged = segment.progress().staged();
                    segment.space_mut().note_blocks(staged.pos);
                }
                if !errno.is_transient() && !is_obstructed {
                    return Err(Failure::of(errno, number, 0));
                }
            }
        }
        Ok(())
    }

    /// Handles the completion of the directory's `fsync` for a new segment.
    pub fn on_dir_synced(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) -> Result<(), Failure> {
        let (number, segment) = segments.live_by_id(id);
        let file = segment.file_mut();
        file.set_syncing_dir(false);
        match result {
            Ok(_) => file.set_name_durable(true),
            // The directory could not be opened. Nothing is lost, and durable acks keep waiting.
            Err(errno) if errno.is_resource_limit() => {
                self.dir_sync_retry_at = now.plus(Micros(SHORTAGE_RETRY_US));
            }
            Err(errno) => return Err(Failure::Fatal { segment: number, pos: 0, errno }),
        }
        Ok(())
    }
}

/// Renames the preallocated file to the segment's name, or creates a file with `O_EXCL`.
fn create(segment: &mut Segment, prealloc: &mut Preallocation, cx: &Context<'_>) -> Op {
    let path = cx.dir.join(file_name(segment.base().get(), FileKind::Log));
    if let Some(from) = prealloc.take_next_file(segment) {
        segment.file_mut().set_stage(Stage::Renaming);
        return Op::Rename { from, to: path };
    }
    segment.file_mut().set_stage(Stage::Creating);
    let (write, create, exclusive, truncate) = (true, true, true, false);
    let how = OpenHow { write, create, exclusive, truncate, direct: cx.config.direct };
    Op::Open { path, how }
}

/// Returns true if a closed file must be opened for a write, a truncation or a directory sync.
fn is_needed(segment: &Segment, is_ending: bool) -> bool {
    let progress = segment.progress();
    !segment.file().is_name_durable()
        || progress.written().pos < progress.staged().pos
        || segment.needs_truncation(is_ending)
}
