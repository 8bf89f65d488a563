//! A blocking file API on top of an engine, for recovery, compaction and the control thread.
//!
//! A serving shard must not block like this, except to reopen a read-only partition.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::Io;
use super::background::{PassProgress, Work};
use super::buffers::{BufList, Pool, Window};
use super::drive_budget::{BackgroundTurn, DriveBudget, POLL_INTERVAL, Transfer};
use super::op::{
    Completion, DirEntry, Errno, FileId, Op, OpenHow, Outcome, Stat, Tag, Wait, WriteHow,
};
use crate::types::Micros;

/// Maximum size of a single read or write.
const STEP_BYTES: usize = 1 << 20;
/// A smaller read or write does not ask its drive's budget.
const BUDGETED_BYTES_MIN: usize = 1 << 10;

/// Tag of the ops submitted by this module. No other submitter uses it.
pub const TAG: Tag = Tag(u64::MAX);

/// Number of retries of an op that failed with EMFILE, ENFILE or ENOMEM.
const RETRIES: u32 = 20;
const RETRY_PAUSE: Micros = Micros(100_000);

/// Name prefix of the reserve files. No partition directory can have such a name.
pub const RESERVE_NAME: &str = "ringlog-reserve.";
/// Reserve files per directory. Each serves one request on a full disk.
const RESERVES: u32 = 4;

/// The paths of the files in `dir` that hold disk space for [`BlockingFs::with_reserve`].
pub fn reserves(dir: &Path) -> impl Iterator<Item = PathBuf> {
    (1..=RESERVES).map(move |number| dir.join(format!("{RESERVE_NAME}{number}")))
}

/// Borrows an engine and runs one op at a time to completion.
pub struct BlockingFs<'a, I: Io> {
    pub io: &'a mut I,
    pool: Pool,
    /// Completions of other ops that arrived during a wait. The engine's owner handles them later.
    pub foreign: Vec<Completion>,
    tries: u32,
    defers_syncs: bool,
    /// The number of reserve files that must stay.
    reserves_kept: usize,
    budget: Option<Arc<DriveBudget>>,
    pass: PassProgress,
}

impl<'a, I: Io> BlockingFs<'a, I> {
    /// It holds one buffer of at most 1 MiB at a time. That may exceed the limit of `pool`, whose
    /// other users cannot free any memory while this thread blocks.
    pub fn new(io: &'a mut I, pool: Pool) -> Self {
        BlockingFs {
            io,
            pool,
            foreign: Vec::new(),
            tries: 0,
            defers_syncs: false,
            reserves_kept: RESERVES as usize,
            budget: None,
            pass: PassProgress::default(),
        }
    }

    /// Like [`BlockingFs::new`], but retries for about two seconds if descriptors or memory run
    /// out. Only for threads that serve no clients.
    pub fn with_retries(io: &'a mut I, pool: Pool) -> Self {
        BlockingFs { tries: RETRIES, ..BlockingFs::new(io, pool) }
    }

    /// Lets [`BlockingFs::replace_file`] and [`BlockingFs::rename`] succeed on a full disk, by
    /// consuming a reserve file of the same directory.
    pub fn with_reserve(self) -> Self {
        BlockingFs { reserves_kept: 0, ..self }
    }

    /// Like [`BlockingFs::with_reserve`], but leaves half of the files for requests that free
    /// space.
    pub fn with_spare_reserve(self) -> Self {
        BlockingFs { reserves_kept: RESERVES as usize / 2, ..self }
    }

    /// Makes the cleaner's reads and writes give way to the durable appends of a drive. Each write
    /// is then flushed, or the next append would pay for it, so it can fail as a flush does. While
    /// bulk appends are behind, it only starts its write-back. Each call begins a pass.
    pub fn set_budget(&mut self, budget: Option<Arc<DriveBudget>>) {
        self.pass = budget.as_deref().map(DriveBudget::begin_pass).unwrap_or_default();
        self.budget = budget;
    }

    /// Returns `None` if the transfer need not give way.
    fn await_turn(&mut self, bytes: usize) -> Result<Option<BackgroundTurn>, Errno> {
        self.pass.moved_bytes += bytes as u64;
        let budget = self.budget.clone().filter(|_| bytes >= BUDGETED_BYTES_MIN);
        let Some(budget) = budget.filter(|it| it.has_appends(self.io.now())) else {
            return Ok(None);
        };
        let mut turn = BackgroundTurn::default();
        let transfer = Transfer { work: Work::Compaction, bytes: bytes as u64, fits_window: true };
        while !budget.admit_background(&mut turn, transfer, self.io.now()) {
            self.once(Op::Timeout { at: self.io.now().plus(POLL_INTERVAL) })?;
        }
        Ok(Some(turn))
    }

    /// Runs one op and returns its outcome together with the op.
    pub fn run(&mut self, mut op: Op) -> Result<(Outcome, Op), Errno> {
        for _ in 0..self.tries {
            let is_flush = matches!(op, Op::Fdatasync { .. } | Op::SyncFs { .. });
            let one = self.once(op)?;
            match one.result {
                Err(errno) if errno.is_resource_limit() && !is_flush => op = one.op,
                result => return result.map(|outcome| (outcome, one.op)),
            }
            let at = self.io.now().plus(RETRY_PAUSE);
            self.once(Op::Timeout { at })?;
        }
        let one = self.once(op)?;
        one.result.map(|outcome| (outcome, one.op))
    }

    fn once(&mut self, mut op: Op) -> Result<Completion, Errno> {
        let mut done = Vec::new();
        loop {
            match self.io.submit(op, TAG) {
                Ok(_) => break,
                Err(refused) => {
                    op = refused.op;
                    self.io.reap(Wait::Forever, &mut done)?;
                    self.foreign.append(&mut done);
                }
            }
        }
        loop {
            self.io.reap(Wait::Forever, &mut done)?;
            let mut mine = None;
            for one in done.drain(..) {
                if one.tag == TAG {
                    mine = Some(one);
                } else {
                    self.foreign.push(one);
                }
            }
            if let Some(one) = mine {
                return Ok(one);
            }
        }
    }

    fn flush(&mut self, flush: Op) -> Result<(), Errno> {
        if self.defers_syncs {
            return Ok(());
        }
        let began = self.io.now();
        self.run_plain(flush)?;
        let now = self.io.now();
        self.budget.iter().for_each(|it| it.note_pass_flush(&self.pass, now.since(began), now));
        Ok(())
    }

    fn run_plain(&mut self, op: Op) -> Result<(), Errno> {
        self.run(op).map(|_| ())
    }

    pub fn open(&mut self, path: &Path, how: OpenHow) -> Result<FileId, Errno> {
        match self.run(Op::Open { path: path.to_path_buf(), how })?.0 {
            Outcome::File(file) => Ok(file),
            other => unreachable!("open gave {other:?}"),
        }
    }

    pub fn close(&mut self, file: FileId) -> Result<(), Errno> {
        self.run_plain(Op::Close { file })
    }

    /// Reads up to `buf.len()` bytes at `pos`. The read is short only at end of file.
    pub fn read_at(&mut self, file: FileId, pos: u64, buf: &mut [u8]) -> Result<usize, Errno> {
        let op = |pos, max, into| Op::Read { file, pos, max, into };
        self.read_by(op, file, pos, buf)
    }

    /// Like [`BlockingFs::read_at`], but does not populate the page cache (see [`Op::ReadOnce`]).
    pub fn read_once_at(&mut self, file: FileId, pos: u64, buf: &mut [u8]) -> Result<usize, Errno> {
        let op = |pos, max, into| Op::ReadOnce { file, pos, max, into };
        self.read_by(op, file, pos, buf)
    }

    fn read_by(
        &mut self,
        op: impl Fn(u64, u32, Window) -> Op,
        file: FileId,
        pos: u64,
        buf: &mut [u8],
    ) -> Result<usize, Errno> {
        let mut read = 0;
        while read < buf.len() {
            let max = (buf.len() - read).min(STEP_BYTES);
            let _turn = self.await_turn(max)?;
            let into = self.pool.window_past_bound(max);
            let (n, into) = match self.run(op(pos + read as u64, max as u32, into)) {
                Ok((Outcome::Bytes(n), Op::Read { into, .. } | Op::ReadOnce { into, .. })) => {
                    (n as usize, into)
                }
                Ok(other) => unreachable!("read gave {other:?}"),
                Err(errno) if errno.is_transient() => continue,
                Err(Errno::EIO) => {
                    read += self.read_lost(file, pos + read as u64, &mut buf[read..])?;
                    continue;
                }
                Err(errno) => return Err(errno),
            };
            if n == 0 {
                break;
            }
            buf[read..read + n].copy_from_slice(&into.bytes()[..n]);
            read += n;
        }
        Ok(read)
    }

    /// Handles EIO at `pos`. After a failed write-back, ext4 may give it for the blocks that never
    /// reached the disk. They are read as the zeros that a remount would show. An unreadable block
    /// that is on the disk stays an error.
    fn read_lost(&mut self, file: FileId, pos: u64, buf: &mut [u8]) -> Result<usize, Errno> {
        let lost = self.io.delayed_extent(file, pos).filter(|extent| extent.contains(&pos));
        let end = lost.ok_or(Errno::EIO)?.end.min(self.len(file)?);
        let len = end.saturating_sub(pos).min(buf.len() as u64) as usize;
        buf[..len].fill(0);
        if len == 0 { Err(Errno::EIO) } else { Ok(len) }
    }

    /// Rewrites the blocks before `end` that a failed write-back has lost, so that all readers can
    /// read them. The file must be flushed before and after.
    pub(crate) fn rewrite_lost(&mut self, file: FileId, end: u64) -> Result<(), Errno> {
        let mut pos = 0;
        while let Some(lost) = self.io.delayed_extent(file, pos) {
            pos = pos.max(lost.start);
            let len = lost.end.min(end).saturating_sub(pos).min(STEP_BYTES as u64);
            let mut bytes = vec![0; len as usize];
            let read = self.read_at(file, pos, &mut bytes)?;
            if read == 0 {
                break;
            }
            self.write_at(file, pos, &bytes[..read])?;
            pos += read as u64;
        }
        Ok(())
    }

    /// Writes all of `bytes` at `pos`, continuing after short writes.
    pub fn write_at(&mut self, file: FileId, pos: u64, bytes: &[u8]) -> Result<(), Errno> {
        let (turn, mut written) = (self.await_turn(bytes.len())?, 0);
        while written < bytes.len() {
            let end = bytes.len().min(written + STEP_BYTES);
            let slice = self.pool.copied_past_bound(&bytes[written..end]);
            let op = Op::Write {
                file,
                pos: pos + written as u64,
                bufs: BufList::of(slice),
                how: WriteHow::Plain,
            };
            match self.run(op) {
                Ok((Outcome::Bytes(0), _)) => return Err(Errno::EIO),
                Ok((Outcome::Bytes(n), _)) => written += n as usize,
                Ok(other) => unreachable!("write gave {other:?}"),
                Err(errno) if errno.is_transient() => {}
                Err(errno) => return Err(errno),
            }
        }
        match turn {
            None => Ok(()),
            // A flush would wait for a whole commit, which leaves the cleaner far below its share.
            Some(turn) if turn.is_behind_bulk() => {
                // The flush at the end of the pass reports any error.
                let _ = self.run_plain(Op::SyncRange { file, pos, len: bytes.len() as u64 });
                Ok(())
            }
            Some(_turn) => self.fdatasync(file),
        }
    }

    /// Reads a whole small file. Returns `None` if it is missing, EFBIG if it exceeds `bytes_max`.
    pub fn read_file(&mut self, path: &Path, bytes_max: usize) -> Result<Option<Vec<u8>>, Errno> {
        let file = match self.open(path, OpenHow::default()) {
            Ok(file) => file,
            Err(Errno::ENOENT) => return Ok(None),
            Err(errno) => return Err(errno),
        };
        let read = self.len(file).and_then(|len| {
            if len > bytes_max as u64 {
                return Err(Errno(libc::EFBIG));
            }
            let mut bytes = vec![0; len as usize];
            let n = self.read_at(file, 0, &mut bytes)?;
            bytes.truncate(n);
            Ok(bytes)
        });
        self.close(file)?;
        read.map(Some)
    }

    /// Replaces a small file atomically: write a temporary file, fdatasync, rename, fsync the
    /// directory.
    pub fn replace_file(&mut self, path: &Path, bytes: &[u8]) -> Result<(), Errno> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(".tmp");
        let temporary = PathBuf::from(temporary);
        let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
        let mut replaced = self.replace_by(&temporary, how, path, bytes);
        if replaced.is_err_and(Errno::is_no_space) {
            // The incomplete temporary file takes some of the little space that is left.
            let _ = self.unlink(&temporary);
            let how = OpenHow { write: true, ..OpenHow::default() };
            let dir = path.parent().unwrap_or(Path::new("."));
            let mut reserves = reserves(dir).skip(self.reserves_kept).collect::<Vec<_>>();
            while let (Err(_), Some(reserve)) = (replaced, reserves.pop()) {
                let by_reserve = self.replace_by(&reserve, how, path, bytes);
                // ENOENT means that this reserve file was consumed earlier: keep the first error.
                replaced = if by_reserve == Err(Errno::ENOENT) { replaced } else { by_reserve };
            }
        }
        replaced
    }

    /// Makes `bytes` the whole content of the file `temporary`, and renames that file to `path`.
    fn replace_by(
        &mut self,
        temporary: &Path,
        how: OpenHow,
        path: &Path,
        bytes: &[u8],
    ) -> Result<(), Errno> {
        let file = self.open(temporary, how)?;
        let written = self.write_at(file, 0, bytes).and_then(|()| {
            if how.truncate { Ok(()) } else { self.truncate(file, bytes.len() as u64) }
        });
        let written = written.and_then(|()| self.fdatasync(file));
        self.close(file)?;
        written?;
        self.rename(temporary, path)?;
        self.sync_dir(path.parent().unwrap_or(Path::new(".")))
    }

    pub fn len(&mut self, file: FileId) -> Result<u64, Errno> {
        match self.run(Op::Len { file })?.0 {
            Outcome::Len(len) => Ok(len),
            other => unreachable!("len gave {other:?}"),
        }
    }

    pub fn stat(&mut self, path: &Path) -> Result<Stat, Errno> {
        match self.run(Op::Stat { path: path.to_path_buf() })?.0 {
            Outcome::Stat(stat) => Ok(stat),
            other => unreachable!("stat gave {other:?}"),
        }
    }

    /// Lists a directory, sorted by name.
    pub fn list(&mut self, path: &Path) -> Result<Vec<DirEntry>, Errno> {
        match self.run(Op::List { path: path.to_path_buf() })?.0 {
            Outcome::Entries(mut entries) => {
                entries.sort_by(|a, b| a.name.cmp(&b.name));
                Ok(entries)
            }
            other => unreachable!("list gave {other:?}"),
        }
    }

    pub fn fdatasync(&mut self, file: FileId) -> Result<(), Errno> {
        self.flush(Op::Fdatasync { file })
    }

    /// Runs `work` without its fdatasync and directory fsync calls. The files are not durable until
    /// the caller has called [`BlockingFs::sync_fs`].
    pub fn with_deferred_syncs<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.defers_syncs = true;
        let done = work(self);
        self.defers_syncs = false;
        done
    }

    /// Calls syncfs(2). On success, all writes to the file system since `file` was opened are
    /// durable.
    pub fn sync_fs(&mut self, file: FileId) -> Result<(), Errno> {
        self.run_plain(Op::SyncFs { file })
    }

    pub fn drop_cache(&mut self, file: FileId) -> Result<(), Errno> {
        self.run_plain(Op::DropCache { file })
    }

    pub fn truncate(&mut self, file: FileId, len: u64) -> Result<(), Errno> {
        self.run_plain(Op::Truncate { file, len })
    }

    pub fn sync_dir(&mut self, path: &Path) -> Result<(), Errno> {
        self.flush(Op::SyncDir { path: path.to_path_buf() })
    }

    pub fn rename(&mut self, from: &Path, to: &Path) -> Result<(), Errno> {
        let rename = || Op::Rename { from: from.to_path_buf(), to: to.to_path_buf() };
        match self.run_plain(rename()) {
            // The new entry may need another directory block, so free one reserve file.
            Err(errno) if errno.is_no_space() => {
                let dir = to.parent().unwrap_or(Path::new("."));
                let freed = reserves(dir)
                    .skip(self.reserves_kept)
                    .any(|reserve| self.unlink(&reserve).is_ok());
                if freed { self.run_plain(rename()) } else { Err(errno) }
            }
            renamed => renamed,
        }
    }

    pub fn unlink(&mut self, path: &Path) -> Result<(), Errno> {
        self.run_plain(Op::Unlink { path: path.to_path_buf() })
    }

    pub fn create_dir(&mut self, path: &Path) -> Result<(), Errno> {
        self.run_plain(Op::CreateDir { path: path.to_path_buf() })
    }

    pub fn remove_dir(&mut self, path: &Path) -> Result<(), Errno> {
        self.run_plain(Op::RemoveDir { path: path.to_path_buf() })
    }
}
