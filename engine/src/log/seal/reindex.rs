//! Rebuilds a sealed segment's indexes online, after a lookup has found them corrupt.
//!
//! One segment is rebuilt at a time, with one read in flight. Until the new files are in place,
//! lookups scan that segment from its start. Recovery has its own rebuild (`recovery::scan`).

use std::collections::VecDeque;
use std::path::Path;

use super::index_files;
use crate::format::batch::BatchError;
use crate::format::name::{FileKind, file_name};
use crate::format::stored;
use crate::io::op::OpenHow;
use crate::io::{Errno, Op, Outcome};
use crate::log::context::{Context, Wakeup};
use crate::log::files::Files;
use crate::log::files::replacement::{FileReplacement, POOL_RETRY_US, Status};
use crate::log::op_sink::Task;
use crate::log::segments::Segments;
use crate::log::segments::index::SegmentIndex;
use crate::log::segments::segment::{Phase, Segment};
use crate::log::shared_file::SharedFile;
use crate::types::{Micros, Offset};

/// The size of one read. Only the batch headers in it are used.
const READ_BYTES: u32 = 64 << 10;

#[derive(Debug)]
enum Step {
    Open,
    Read(SharedFile),
    /// The new index files are being written.
    Files(VecDeque<FileReplacement>),
}

#[derive(Debug)]
struct Rebuild {
    segment: u32,
    step: Step,
    /// All batches before this position are indexed.
    pos: u64,
    index: SegmentIndex,
    in_flight: bool,
}

#[derive(Debug, Default)]
pub(in crate::log) struct Reindexer {
    queue: VecDeque<u32>,
    current: Option<Rebuild>,
    /// Segments that were already rebuilt. If lookups fail in one again, its `.log` is damaged.
    seen: Vec<u32>,
}

impl Reindexer {
    /// Queues a segment whose index files are corrupt.
    pub fn enqueue(&mut self, segments: &Segments, number: u32, wake: &mut Wakeup) {
        let is_sealed = segments.get(number).is_some_and(|one| one.phase() == Phase::Sealed);
        let is_known = self.queue.contains(&number)
            || self.seen.contains(&number)
            || self.current.as_ref().is_some_and(|job| job.segment == number);
        if is_sealed && !is_known {
            self.queue.push_back(number);
            wake.soon();
        }
    }

    pub fn is_idle(&self) -> bool {
        self.current.is_none()
    }

    /// Clears the queue after compaction has renumbered the segments.
    pub fn clear(&mut self) {
        self.queue.clear();
        self.seen.clear();
    }

    pub fn plan(&mut self, segments: &mut Segments, cx: &mut Context<'_>) {
        if self.current.is_none() && !cx.is_closing() {
            self.begin(segments, cx);
        }
        let Some(job) = self.current.as_mut().filter(|job| !job.in_flight) else { return };
        let base = segments.get(job.segment).map(Segment::base);
        let op = match (&mut job.step, base) {
            (Step::Files(_), _) => return self.write_files(segments, cx),
            // The segment is deleted, or the log is closing and leaves the index to recovery.
            (_, None) => return self.current = None,
            _ if cx.is_closing() => return self.current = None,
            (Step::Open, Some(base)) => {
                let path = cx.dir.join(file_name(base.get(), FileKind::Log));
                Op::Open { path, how: OpenHow::default() }
            }
            (Step::Read(file), _) => {
                let Some(into) = cx.pool.window(READ_BYTES as usize) else {
                    return cx.wake.at(cx.now.plus(Micros(POOL_RETRY_US)));
                };
                let damage = segments.get(job.segment).map(Segment::damage);
                let known = damage.and_then(|damage| damage.at(job.pos));
                job.pos = known.map_or(job.pos, |known| known.end_pos);
                let end = job.pos + u64::from(READ_BYTES);
                let max =
                    (damage.map_or(end, |damage| damage.next_or(job.pos, end)) - job.pos) as u32;
                Op::ReadOnce { file: file.id(), pos: job.pos, max, into }
            }
        };
        job.in_flight = true;
        cx.out.push(Task::Reindex, op);
    }

    fn begin(&mut self, segments: &Segments, cx: &Context<'_>) {
        while let Some(number) = self.queue.pop_front() {
            // Retention may have deleted the segment.
            let Some(segment) = segments.get(number) else { continue };
            let index = SegmentIndex::empty(segment.base(), cx.config);
            let (step, pos, in_flight) = (Step::Open, 0, false);
            self.seen.push(number);
            self.current = Some(Rebuild { segment: number, step, pos, index, in_flight });
            return;
        }
    }

    fn write_files(&mut self, segments: &mut Segments, cx: &mut Context<'_>) {
        let Some(job) = &mut self.current else { return };
        let Step::Files(files) = &mut job.step else { return };
        let Some(file) = files.front_mut() else { return self.end(segments, cx) };
        match file.plan(Task::Reindex, cx) {
            Status::Busy => job.in_flight = true,
            Status::PoolExhausted => {}
            Status::Done => {
                files.pop_front();
                cx.wake.soon();
            }
            Status::Failed(errno) => {
                tracing::warn!(dir = %cx.dir.display(), %errno, "index not written");
                self.current = None;
                cx.wake.soon();
            }
        }
    }

    pub fn on_step(
        &mut self,
        segments: &Segments,
        files: &mut Files,
        op: Op,
        result: Result<Outcome, Errno>,
        dir: &Path,
        wake: &mut Wakeup,
    ) {
        let mut job = self.current.take().expect("a completion belongs to a job");
        job.in_flight = false;
        let step = std::mem::replace(&mut job.step, Step::Open);
        let continues = match (step, op, result) {
            (Step::Files(mut files), _, result) => {
                files.front_mut().expect("an op belongs to a file").on_done(result);
                job.step = Step::Files(files);
                true
            }
            (Step::Open, _, Ok(Outcome::File(file))) => {
                job.step = Step::Read(files.adopt_temporary(file, wake));
                true
            }
            (Step::Read(file), Op::ReadOnce { into, .. }, Ok(_)) => {
                job.step = Step::Read(file);
                job.index_batches(segments, into.bytes(), dir)
            }
            (step, _, Err(errno)) => {
                job.step = step;
                errno.is_transient()
            }
            (step, op, Ok(outcome)) => unreachable!("{step:?}: {op:?} gave {outcome:?}"),
        };
        if continues {
            self.current = Some(job);
        }
    }

    /// Installs the new index once both files are in place.
    fn end(&mut self, segments: &mut Segments, cx: &mut Context<'_>) {
        let Some(job) = self.current.take() else { return };
        cx.wake.soon();
        let Some(segment) = segments.get_mut(job.segment) else { return };
        tracing::info!(dir = %cx.dir.display(), base = %segment.base(), "index rebuilt");
        segment.replace_index(job.index);
        segment.damage_mut().note_index_rebuilt();
        segments.trim_indexes(cx.config.index_cache_bytes_max, job.segment);
    }
}

impl Rebuild {
    /// Indexes the headers in `bytes`, which were read at the job's position. After the last batch,
    /// starts writing the files. Returns false if the job must be abandoned.
    fn index_batches(&mut self, segments: &Segments, bytes: &[u8], dir: &Path) -> bool {
        let Some(segment) = segments.get(self.segment) else { return false };
        let (from, end) = (self.pos, segment.progress().staged().pos);
        while self.pos < end {
            if let Some(damage) = segment.damage().at(self.pos) {
                self.pos = damage.end_pos;
                continue;
            }
            let skip = usize::try_from(self.pos - from).unwrap_or(usize::MAX);
            let header = match stored::parse_header(bytes.get(skip..).unwrap_or_default()) {
                Ok(header) => header,
                Err(BatchError::NeedMore { .. }) => return self.pos > from,
                Err(_) => return false,
            };
            let Some(last) = Offset::new(header.last_offset()) else { return false };
            self.index.on_batch(self.pos, last, header.max_timestamp);
            self.pos += header.total_len() as u64;
        }
        self.index.close();
        self.step = Step::Files(index_files(&self.index, segment.base(), dir));
        true
    }
}
