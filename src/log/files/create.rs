//! Creates or reopens the file of a segment whose appends are already staged.

use super::Files;
use super::held::HeldFile;
use super::log_file::Stage;
use crate::format::name::{FileKind, deleted_name, file_name};
use crate::io::op::OpenHow;
use crate::io::{Errno, Op, Outcome};
use crate::log::config::LogConfig;
use crate::log::error::{SHORTAGE_RETRY_US, Trouble};
use crate::log::op_sink::Task;
use crate::log::prealloc::Preallocation;
use crate::log::segments::Segments;
use crate::log::segments::segment::Segment;
use crate::log::turn::{Turn, Wake};
use crate::types::Micros;

impl Files {
    /// Creates and opens the files that appends wait for, then calls `fsync` on the directory: no
    /// durable ack may depend on a directory entry that a crash could lose.
    pub fn plan(
        &mut self,
        segments: &mut Segments,
        prealloc: &mut Preallocation,
        turn: &mut Turn<'_>,
    ) {
        for (number, segment) in segments.live_mut() {
            let needs_dir_sync = segment.file().needs_dir_sync();
            match segment.file().stage() {
                Stage::Wanted => {
                    let op = create(segment, prealloc, turn);
                    turn.out.push(Task::Create(number), op);
                }
                Stage::Leftover => {
                    let base = segment.base().get();
                    let from = turn.dir.join(file_name(base, FileKind::Log));
                    tracing::warn!(path = %from.display(), "renaming a stray segment file");
                    let to = turn.dir.join(deleted_name(base, FileKind::Log));
                    turn.out.push(Task::Create(number), Op::Rename { from, to });
                    segment.file_mut().set_stage(Stage::Creating);
                }
                Stage::Closed if is_needed(segment, turn.is_ending()) => {
                    let path = turn.dir.join(file_name(segment.base().get(), FileKind::Log));
                    let direct = turn.config.direct;
                    let how = OpenHow { write: true, direct, ..OpenHow::default() };
                    turn.out.push(Task::Create(number), Op::Open { path, how });
                    segment.file_mut().set_stage(Stage::Creating);
                }
                Stage::Open(_) if needs_dir_sync && turn.now < self.name_at => {
                    turn.wake.at(self.name_at);
                }
                Stage::Open(_) if needs_dir_sync => {
                    let path = turn.dir.to_path_buf();
                    turn.out.push(Task::Name(number), Op::SyncDir { path });
                    segment.file_mut().set_syncing_dir(true);
                }
                Stage::Creating | Stage::Naming | Stage::Open(_) | Stage::Closed => {}
            }
        }
    }

    /// Handles the completion of an open, or of a rename that precedes it.
    pub fn created(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
        config: &LogConfig,
        wake: &mut Wake,
    ) -> Result<(), Trouble> {
        let (number, segment) = segments.live_by_id(id);
        let file = segment.file_mut();
        match result {
            Ok(Outcome::File(opened)) => {
                let opened = HeldFile::opened(opened, config.direct);
                self.attach(segments, number, opened, config, wake);
            }
            Ok(Outcome::Nothing) if file.is_being_renamed() => file.set_stage(Stage::Closed),
            // The stray file is renamed to `.deleted`. The next recovery removes it.
            Ok(Outcome::Nothing) => file.set_stage(Stage::Wanted),
            Ok(other) => unreachable!("open gave {other:?}"),
            // The file exists, and was closed while the log was idle.
            Err(errno) if file.is_named() => {
                file.set_stage(Stage::Closed);
                if !errno.is_transient() {
                    return Err(Trouble::of(errno, number, 0));
                }
            }
            Err(errno) => {
                let is_in_the_way = errno == Errno::EEXIST;
                file.set_stage(if is_in_the_way { Stage::Leftover } else { Stage::Wanted });
                segment.room_mut().clear();
                if !errno.is_transient() && !is_in_the_way {
                    return Err(Trouble::of(errno, number, 0));
                }
            }
        }
        Ok(())
    }

    /// Handles the completion of the directory's `fsync` for a new segment.
    pub fn named(
        &mut self,
        segments: &mut Segments,
        id: u32,
        result: Result<Outcome, Errno>,
        now: Micros,
    ) -> Result<(), Trouble> {
        let (segment, row) = segments.live_by_id(id);
        let file = row.file_mut();
        file.set_syncing_dir(false);
        match result {
            Ok(_) => file.set_name_durable(true),
            // The directory could not be opened. Nothing is lost, and durable acks keep waiting.
            Err(errno) if errno.is_of_process() => {
                self.name_at = now.plus(Micros(SHORTAGE_RETRY_US));
            }
            Err(errno) => return Err(Trouble::Lost { segment, pos: 0, errno }),
        }
        Ok(())
    }
}

/// Renames the preallocated file to the segment's name, or creates a file with `O_EXCL`.
fn create(segment: &mut Segment, prealloc: &mut Preallocation, turn: &Turn<'_>) -> Op {
    let path = turn.dir.join(file_name(segment.base().get(), FileKind::Log));
    if let Some(from) = prealloc.give_next(segment) {
        segment.file_mut().set_stage(Stage::Naming);
        return Op::Rename { from, to: path };
    }
    segment.file_mut().set_stage(Stage::Creating);
    let (write, create, exclusive, truncate) = (true, true, true, false);
    let how = OpenHow { write, create, exclusive, truncate, direct: turn.config.direct };
    Op::Open { path, how }
}

/// Returns true if a closed file must be opened for a write, a truncation or a directory sync.
fn is_needed(segment: &Segment, is_ending: bool) -> bool {
    let progress = segment.progress();
    !segment.file().is_named()
        || progress.written().pos < progress.staged().pos
        || segment.is_to_be_cut(is_ending)
}
