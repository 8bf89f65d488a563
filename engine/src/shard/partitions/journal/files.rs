//! The files of one journal: created on demand, filled one after the other, retired when their logs
//! are flushed, and reused.
//!
//! ```text
//! zero-fill, fdatasync, sync the directory, header -> free -> live -> new header -> free
//! ```
//! A commit overwrites blocks that exist, so it changes no metadata. One operation is in flight at
//! a time, and no append ever waits for it. Between large commits, `fallocate` replaces the zeros:
//! they would take bandwidth that the commits need, to save each one a metadata update.
//!
//! The files grow with the traffic: the first are small, and a new one is sized to last for a fifth
//! of the checkpoint interval. Its zero-fill ends early if it is needed before that. One that has
//! become much too small is removed, and not reused.
//!
//! Retired commits that no new ones have overwritten in time are erased with zeros. Meanwhile their
//! file is neither live nor free, so the zeros cannot meet a commit that a start would replay.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use super::config::JournalConfig;
use super::remains::Remains;
use crate::format::journal::{self, BLOCK_BYTES, CommitEnd, DIR_NAME, EXTENSION, GUARD_NAME};
use crate::io::buffers::{BufList, Pool};
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Op, Outcome, WriteHow};
use crate::throttle::log_seldom;
use crate::types::Micros;

const BLOCK: u64 = BLOCK_BYTES as u64;
/// Zeros are written in steps of at least this size. A commit may queue behind one.
const FILL_BYTES_MIN: u64 = 256 << 10;
/// The smallest file is this part of the largest.
const SMALLEST_PART: u64 = 16;
/// A new file holds at least this many commits of the current size.
const COMMITS_MIN: u64 = 16;
/// The last steps of a creation, its syncs and its header, take about this many commits' time.
const FINISH_COMMITS: u64 = 8;
const FILES_PER_CHECKPOINT: u64 = 5;
/// After a creation has failed, the next one waits this long.
const RETRY_AFTER: Micros = Micros(30_000_000);
/// An operation that was interrupted or short is submitted at most this often.
pub(super) const TRIES_MAX: u8 = 16;

#[derive(Debug)]
struct File {
    id: FileId,
    path: PathBuf,
    len: u64,
    salt: u64,
    remains: Remains,
}

/// A file that may have commits.
#[derive(Debug)]
struct LiveFile {
    file: File,
    /// The number of files that were made current before this one.
    generation: u64,
    /// The position of the next commit.
    pos: u64,
    first_commit_at: Micros,
    is_closed: bool,
    /// The number of logs that have not flushed their entries in it.
    pins: u32,
}

/// The work that `steps` belongs to.
#[derive(Debug)]
enum Job {
    /// Makes the directory and its guard file.
    Guard,
    Create {
        path: PathBuf,
        id: Option<FileId>,
        /// It is chosen at the first step of the zero-fill.
        len: u64,
        filled: u64,
        salt: u64,
    },
    /// Gives a live file a new salt.
    Retire { generation: u64, salt: u64 },
    /// Overwrites retired commits with zeros. It needs no flush, because a start removes the file.
    Erase(File),
    /// Unlinks a live file.
    Remove { generation: u64 },
    /// Unlinks a file without commits. An error does no harm.
    Discard,
}

#[derive(Debug)]
pub(super) struct JournalFiles {
    config: JournalConfig,
    dir: PathBuf,
    shard: u16,
    has_guard: bool,
    /// Those with retired commits come first, so that a busy journal overwrites them.
    free: VecDeque<File>,
    live: VecDeque<LiveFile>,
    /// The size of the next file. It never shrinks.
    wanted_bytes: u64,
    next_generation: u64,
    job: Option<Job>,
    steps: VecDeque<Op>,
    in_flight: bool,
    tries: u8,
    create_at: Micros,
    lacks_fallocate: bool,
    /// No more commits come, after an error or for a stop. Files are unlinked, not reused.
    is_draining: bool,
}

/// The state of the journal that decides about the next job.
#[derive(Copy, Clone)]
pub(super) struct Demand {
    pub wants_spare: bool,
    /// The disk is nearly full, so one free file must do.
    pub sheds_spares: bool,
    pub is_committing: bool,
}

impl JournalFiles {
    pub fn new(data_dir: &Path, shard: u16, config: JournalConfig) -> JournalFiles {
        let fits_entry = config.large_commit_bytes() + 2 * BLOCK;
        JournalFiles {
            wanted_bytes: config.file_size(fits_entry.max(config.file_bytes / SMALLEST_PART)),
            config,
            dir: data_dir.join(DIR_NAME),
            shard,
            has_guard: false,
            free: VecDeque::with_capacity(config.files_max),
            live: VecDeque::with_capacity(config.files_max),
            next_generation: 0,
            job: None,
            steps: VecDeque::new(),
            in_flight: false,
            tries: 0,
            create_at: Micros(0),
            lacks_fallocate: false,
            is_draining: false,
        }
    }

    pub fn data_dir(&self) -> &Path {
        self.dir.parent().expect("it was joined to one")
    }

    pub fn count(&self) -> usize {
        self.free.len() + self.live.len() + usize::from(self.is_erasing())
    }

    pub fn file_bytes(&self) -> u64 {
        let live = self.live.iter().map(|live| &live.file);
        live.chain(&self.free).chain(self.erasing()).map(|file| file.len).sum()
    }

    fn erasing(&self) -> Option<&File> {
        if let Some(Job::Erase(file)) = &self.job { Some(file) } else { None }
    }

    pub fn is_erasing(&self) -> bool {
        self.erasing().is_some()
    }

    /// Bytes of the commits that a start would replay.
    pub fn live_bytes(&self) -> u64 {
        self.live.iter().map(|live| live.pos - BLOCK).sum()
    }

    pub fn is_live(&self, generation: u64) -> bool {
        self.live.iter().any(|live| live.generation == generation)
    }

    fn position(&self, generation: u64) -> usize {
        self.live.iter().position(|live| live.generation == generation).expect("the file is live")
    }

    /// Returns true if only a checkpoint can provide the next file.
    pub fn is_exhausted(&self) -> bool {
        self.live.len() >= self.config.files_max
    }

    pub fn drain(&mut self) {
        self.is_draining = true;
        self.close_current();
    }

    pub fn is_draining(&self) -> bool {
        self.is_draining
    }

    /// Returns true if no operation is in flight, or is left to submit.
    pub fn is_idle(&self) -> bool {
        self.job.is_none()
    }

    pub fn close_current(&mut self) {
        self.live.back_mut().into_iter().for_each(|live| live.is_closed = true);
    }

    /// The time at which the current file is closed for its age. That is later while it is needed
    /// and has no successor.
    fn close_at(&self) -> Micros {
        let Some(live) = self.live.back().filter(|live| !live.is_closed) else {
            return Micros::NEVER;
        };
        let (interval, is_needed) =
            (self.config.checkpoint_interval, live.pins > 0 && self.free.is_empty());
        live.first_commit_at.plus(if is_needed { interval } else { Micros(interval.0 / 2) })
    }

    /// The time at which [`JournalFiles::plan`] next has work, unless a completion is earlier.
    pub fn next_deadline(&self) -> Micros {
        if !self.is_idle() {
            return Micros::NEVER;
        }
        let erase_at = self.free.iter().map(|file| file.remains.due_at(self.config.erase_after()));
        erase_at.fold(self.close_at(), Micros::min)
    }

    /// Makes a file current that has `bytes` left, and returns how many it has.
    pub fn reserve(&mut self, bytes: u64, now: Micros) -> Option<u64> {
        if let Some(current) = self.live.back().filter(|live| !live.is_closed) {
            let left = current.file.len - current.pos;
            if left >= bytes {
                return Some(left);
            }
            let lasted_us = now.since(current.first_commit_at).0.max(1);
            let to_last_us = self.config.checkpoint_interval.0 / FILES_PER_CHECKPOINT;
            let bytes = current.file.len.saturating_mul(to_last_us) / lasted_us;
            self.wanted_bytes = self.wanted_bytes.max(self.config.file_size(bytes));
        }
        self.close_current();
        let file = self.free.pop_front_if(|_| !self.is_draining)?;
        let (generation, left) = (self.next_generation, file.len - BLOCK);
        self.next_generation += 1;
        let live = LiveFile {
            file,
            generation,
            pos: BLOCK,
            first_commit_at: now,
            is_closed: false,
            pins: 0,
        };
        self.live.push_back(live);
        Some(left)
    }

    pub fn current_generation(&self) -> u64 {
        self.next_generation - 1
    }

    /// Takes the next `bytes` of the current file. Returns the file and their end.
    pub fn advance(&mut self, bytes: u64) -> (FileId, CommitEnd) {
        let live = self.live.back_mut().expect("space was reserved");
        live.pos += bytes;
        (live.file.id, CommitEnd { salt: live.file.salt, pos: live.pos })
    }

    pub fn pin_current(&mut self) {
        self.live.back_mut().expect("space was reserved").pins += 1;
    }

    pub fn unpin(&mut self, generation: u64) {
        let at = self.position(generation);
        self.live[at].pins -= 1;
    }

    /// Returns the next operation, if one is due. `commit_bytes` estimates the next commits' size.
    pub fn plan(
        &mut self,
        demand: Demand,
        commit_bytes: impl FnOnce() -> u64,
        pool: &Pool,
        now: Micros,
    ) -> Option<Op> {
        if self.in_flight {
            return None;
        }
        if now >= self.close_at() {
            self.close_current();
        }
        if self.job.is_none() {
            self.job = self.next_job(demand, pool, now);
        }
        if self.steps.is_empty() && self.job.is_some() {
            self.fill(commit_bytes(), pool);
        }
        let op = self.steps.pop_front()?;
        self.in_flight = true;
        Some(op)
    }

    fn next_job(&mut self, demand: Demand, pool: &Pool, now: Micros) -> Option<Job> {
        let is_written =
            |live: &LiveFile| !demand.is_committing || live.generation != self.current_generation();
        let unused =
            self.live.iter().find(|live| live.is_closed && live.pins == 0 && is_written(live));
        if let Some(&LiveFile { ref file, generation, .. }) = unused {
            if self.is_draining || 2 * file.len <= self.wanted_bytes {
                let sync = Op::SyncDir { path: self.dir.clone() };
                self.steps.extend([Op::Unlink { path: file.path.clone() }, sync]);
                return Some(Job::Remove { generation });
            }
            let salt = journal::new_salt();
            self.steps.push_back(write_header(file.id, salt, pool));
            return Some(Job::Retire { generation, salt });
        }
        if self.is_draining || demand.sheds_spares && self.free.len() > 1 {
            let File { id, path, .. } = self.free.pop_front()?;
            return Some(self.discard(path, Some(id)));
        }
        let lacks_spare = self.free.is_empty() && self.count() < self.config.files_max;
        if demand.wants_spare && lacks_spare && now >= self.create_at {
            return Some(self.create());
        }
        let age = self.config.erase_after();
        let at = self.free.iter().position(|file| now >= file.remains.due_at(age))?;
        let file = self.free.remove(at)?;
        self.erase_or_free(file, pool, now)
    }

    /// Begins to erase what is due in a file without live commits, or else makes the file free.
    fn erase_or_free(&mut self, mut file: File, pool: &Pool, now: Micros) -> Option<Job> {
        let Some(range) = file.remains.take_due(self.config.erase_after(), now) else {
            self.make_free(file);
            return None;
        };
        for pos in range.clone().step_by(FILL_BYTES_MIN as usize) {
            let bufs = pool.zeros_of(FILL_BYTES_MIN.min(range.end - pos));
            self.steps.push_back(Op::Write { file: file.id, pos, bufs, how: WriteHow::Ahead });
        }
        Some(Job::Erase(file))
    }

    fn make_free(&mut self, file: File) {
        let goes_before = |other: &File| other.remains.is_empty() && !file.remains.is_empty();
        let at = self.free.iter().position(goes_before).unwrap_or(self.free.len());
        self.free.insert(at, file);
    }

    /// Starts the creation of a file. The guard is durable first, so that no other program ever
    /// ignores a commit.
    fn create(&mut self) -> Job {
        let how = OpenHow { write: true, create: true, ..OpenHow::default() };
        if !self.has_guard {
            self.steps.extend([
                Op::CreateDir { path: self.dir.clone() },
                Op::Open { path: self.dir.join(GUARD_NAME), how },
                Op::SyncDir { path: self.dir.clone() },
                Op::SyncDir { path: self.data_dir().to_path_buf() },
            ]);
            return Job::Guard;
        }
        let name = format!("shard{}-{:016x}{EXTENSION}", self.shard, journal::new_salt());
        let path = self.dir.join(name);
        let how = OpenHow { exclusive: true, direct: self.config.direct, ..how };
        self.steps.push_back(Op::Open { path: path.clone(), how });
        Job::Create { path, id: None, len: 0, filled: 0, salt: journal::new_salt() }
    }

    /// Adds the next step of a zero-fill. Its size keeps it ahead of the commits.
    fn fill(&mut self, commit_bytes: u64, pool: &Pool) {
        let Some(Job::Create { id: Some(file), ref mut len, filled, salt, .. }) = self.job else {
            return;
        };
        if filled == 0 {
            *len = self.wanted_bytes.max(self.config.file_size(COMMITS_MIN * commit_bytes));
        }
        // Without a next file, every log would have to flush in place.
        if let Some(last) = self.live.back()
            && last.file.len - last.pos < FINISH_COMMITS * commit_bytes
            && filled >= 2 * last.file.len
        {
            *len = filled;
        }
        let left = *len - filled;
        match FILL_BYTES_MIN.max(2 * commit_bytes.next_multiple_of(BLOCK)).min(left) {
            0 => self.steps.extend([
                Op::Fdatasync { file },
                Op::SyncDir { path: self.dir.clone() },
                write_header(file, salt, pool),
            ]),
            _ if commit_bytes >= self.config.large_commit_bytes() && !self.lacks_fallocate => {
                self.steps.push_back(Op::Allocate { file, pos: filled, len: left });
            }
            len => {
                let (bufs, how) = (pool.zeros_of(len), WriteHow::Ahead);
                self.steps.push_back(Op::Write { file, pos: filled, bufs, how });
            }
        }
    }

    fn discard(&mut self, path: PathBuf, id: Option<FileId>) -> Job {
        self.steps.clear();
        self.steps.extend(id.map(|file| Op::Close { file }));
        self.steps.push_back(Op::Unlink { path });
        Job::Discard
    }

    /// Takes the completion of the last planned operation. An error means that the journal's disk
    /// has failed.
    pub fn done(
        &mut self,
        op: Op,
        result: Result<Outcome, Errno>,
        pool: &Pool,
        now: Micros,
    ) -> Result<(), Errno> {
        self.in_flight = false;
        let result = whole(&op, result);
        let is_flush = matches!(op, Op::Fdatasync { .. } | Op::SyncDir { .. });
        if result.as_ref().is_err_and(|errno| errno.is_transient()) && !is_flush {
            self.tries += 1;
            if self.tries < TRIES_MAX {
                self.steps.push_front(op);
                return Ok(());
            }
        }
        self.tries = 0;
        match (self.job.as_mut().expect("an operation belongs to a job"), &op, result) {
            (Job::Guard, _, Ok(Outcome::File(file))) => self.steps.push_front(Op::Close { file }),
            (Job::Guard, Op::CreateDir { .. }, Err(Errno::EEXIST)) | (Job::Discard, ..) => {}
            (Job::Create { id, .. }, _, Ok(Outcome::File(file))) => *id = Some(file),
            (Job::Create { filled, .. }, Op::Write { how: WriteHow::Ahead, bufs, .. }, Ok(_)) => {
                *filled += bufs.len() as u64;
            }
            (Job::Create { filled, .. }, Op::Allocate { len, .. }, Ok(_)) => *filled += len,
            (_, Op::Allocate { .. }, Err(Errno(libc::EOPNOTSUPP))) => self.lacks_fallocate = true,
            (_, _, Ok(_)) => {}
            (_, _, Err(errno)) => return self.fail_job(errno, now),
        }
        let is_filling = matches!(self.job, Some(Job::Create { .. }))
            && !matches!(op, Op::Write { how: WriteHow::Durable, .. });
        if is_filling && self.is_draining {
            self.abandon_creation();
        } else if self.steps.is_empty() && !is_filling {
            self.end_job(pool, now);
        }
        Ok(())
    }

    fn end_job(&mut self, pool: &Pool, now: Micros) {
        match self.job.take().expect("the caller has looked") {
            Job::Guard => self.has_guard = true,
            Job::Create { path, id, len, salt, .. } => {
                let (id, remains) = (id.expect("it was opened"), Remains::NONE);
                self.make_free(File { id, path, len, salt, remains });
            }
            Job::Retire { generation, salt } => {
                let LiveFile { mut file, pos, first_commit_at, .. } = self.take_live(generation);
                file.remains.add_use(pos, first_commit_at);
                // Under load the file is never free for long, so its old tail has to go now.
                self.job = self.erase_or_free(File { salt, ..file }, pool, now);
            }
            Job::Erase(file) => self.make_free(file),
            Job::Remove { generation } => {
                let file = self.take_live(generation).file.id;
                self.steps.push_back(Op::Close { file });
                self.job = Some(Job::Discard);
            }
            Job::Discard => {}
        }
    }

    fn take_live(&mut self, generation: u64) -> LiveFile {
        self.live.remove(self.position(generation)).expect("it has a position")
    }

    fn abandon_creation(&mut self) {
        if let Some(Job::Create { path, id, .. }) = self.job.take() {
            self.job = Some(self.discard(path, id));
        }
    }

    fn fail_job(&mut self, errno: Errno, now: Micros) -> Result<(), Errno> {
        self.steps.clear();
        if let Some(Job::Guard | Job::Create { .. }) = self.job {
            let dir = self.dir.display();
            log_seldom!(warn, %dir, %errno, "no journal file could be created; trying again later");
            self.create_at = now.plus(RETRY_AFTER);
            self.abandon_creation();
            return Ok(());
        }
        match self.job.take() {
            Some(Job::Remove { generation }) => {
                // The file stays live until the next start.
                let at = self.position(generation);
                self.live[at].pins += 1;
            }
            // The journal drains now, which unlinks the free files.
            Some(Job::Erase(file)) => self.make_free(file),
            _ => {}
        }
        Err(errno)
    }
}

/// Turns a short write into an interruption. No ack depends on its blocks yet, so it is simply
/// submitted again.
pub(super) fn whole(op: &Op, result: Result<Outcome, Errno>) -> Result<Outcome, Errno> {
    match (op, result) {
        (Op::Write { bufs, .. }, Ok(Outcome::Bytes(n))) if (n as usize) < bufs.len() => {
            Err(Errno::EINTR)
        }
        (_, result) => result,
    }
}

fn write_header(file: FileId, salt: u64, pool: &Pool) -> Op {
    let bufs = BufList::of(pool.copied_past_bound(&journal::header_block(salt)));
    Op::Write { file, pos: 0, bufs, how: WriteHow::Durable }
}
