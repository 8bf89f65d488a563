//! File ops as blocking system calls, run by a worker thread or inline.
//!
//! A call never owns a buffer: it points into memory that the engine keeps alive.

use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::files::FileTable;
use super::readahead;
use crate::io::buffers::BufList;
use crate::io::op::{DirEntry, Errno, LoadVisitor, Op, OpenHow, Outcome, Stat, WriteHow};
use crate::io::sys::{self, errno_of};

/// One blocking call. The engine keeps its descriptors open until the op completes.
#[derive(Debug)]
pub(crate) enum FileCall {
    Open {
        path: PathBuf,
        how: OpenHow,
    },
    Close(OwnedFd),
    Fdatasync(RawFd),
    SyncFs(RawFd),
    SyncRange {
        fd: RawFd,
        pos: u64,
        len: u64,
    },
    DropCache(RawFd),
    /// This call belongs to no op, so it has a descriptor of its own.
    DropCachedRange(OwnedFd, Range<u64>),
    Truncate {
        fd: RawFd,
        len: u64,
    },
    Allocate {
        fd: RawFd,
        pos: u64,
        len: u64,
    },
    Write {
        fd: RawFd,
        iovecs: WriteIovecs,
        pos: u64,
        how: WriteHow,
    },
    Len(RawFd),
    ReadAhead {
        fd: RawFd,
        pos: u64,
        len: u32,
        visitor: Option<Arc<dyn LoadVisitor>>,
    },
    Read {
        fd: RawFd,
        pos: u64,
        flags: i32,
        into: ReadTarget,
    },
    SyncDir(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    Unlink(PathBuf),
    CreateDir(PathBuf),
    RemoveDir(PathBuf),
    List(PathBuf),
    Stat(PathBuf),
    /// Blocks until the other end of the channel is dropped.
    #[cfg(test)]
    Hold(std::sync::mpsc::Receiver<()>),
}

/// The iovecs of a write that runs on a worker thread. They come back with its result, so that the
/// next write needs no allocation.
#[derive(Debug, Default)]
pub(crate) struct WriteIovecs(Vec<libc::iovec>);

impl WriteIovecs {
    pub fn of(bufs: &BufList, spare: &mut Vec<WriteIovecs>) -> WriteIovecs {
        let mut iovecs = spare.pop().unwrap_or_default();
        sys::gather(bufs, &mut iovecs.0);
        iovecs
    }
}

// SAFETY: the pointers refer to the op's buffers, which are immutable while it is in flight. The
// engine keeps the op until the call has returned: it cancels only calls that have not started, and
// joins its workers before it drops its ops.
unsafe impl Send for WriteIovecs {}

/// The spare capacity of a window that a worker thread reads into. The engine keeps the op and its
/// window until the call has returned or was cancelled before it started.
#[derive(Debug)]
pub(crate) struct ReadTarget {
    at: *mut u8,
    len: usize,
}

impl ReadTarget {
    pub fn of(spare: &mut [u8]) -> ReadTarget {
        ReadTarget { at: spare.as_mut_ptr(), len: spare.len() }
    }
}

// SAFETY: a `ReadTarget` is only an address. The op that owns the memory stays untouched in
// `pending` until `end_call`, which runs after the only worker that used the address has returned.
// `Workers` joins its threads before `pending` is dropped.
unsafe impl Send for ReadTarget {}

/// The result of a call, which the engine turns into an [`Outcome`].
#[derive(Debug)]
pub(crate) enum CallOutput {
    Ready(Outcome),
    /// A descriptor that is not in the file table yet.
    Opened(OwnedFd),
    /// A number of bytes by which the op's window has yet to grow.
    Read(u32),
    Written(u32, WriteIovecs),
}

impl FileCall {
    /// Builds the call for a file op other than a read or a close. A write reuses `spare` iovecs.
    pub fn of(op: &Op, files: &FileTable, spare: &mut Vec<WriteIovecs>) -> Result<FileCall, Errno> {
        Ok(match *op {
            Op::Write { file, pos, ref bufs, how } => FileCall::Write {
                fd: files.fd(file)?,
                iovecs: WriteIovecs::of(bufs, spare),
                pos,
                how,
            },
            Op::Open { ref path, how } => FileCall::Open { path: path.clone(), how },
            Op::Fdatasync { file } => FileCall::Fdatasync(files.fd(file)?),
            Op::SyncFs { file } => FileCall::SyncFs(files.fd(file)?),
            Op::SyncRange { file, pos, len } => {
                FileCall::SyncRange { fd: files.fd(file)?, pos, len }
            }
            Op::ReadAhead { file, pos, len, ref visitor } => {
                FileCall::ReadAhead { fd: files.fd(file)?, pos, len, visitor: visitor.clone() }
            }
            Op::DropCache { file } => FileCall::DropCache(files.fd(file)?),
            Op::Truncate { file, len } => FileCall::Truncate { fd: files.fd(file)?, len },
            Op::Allocate { file, pos, len } => FileCall::Allocate { fd: files.fd(file)?, pos, len },
            Op::Len { file } => FileCall::Len(files.fd(file)?),
            Op::SyncDir { ref path } => FileCall::SyncDir(path.clone()),
            Op::Rename { ref from, ref to } => {
                FileCall::Rename { from: from.clone(), to: to.clone() }
            }
            Op::Unlink { ref path } => FileCall::Unlink(path.clone()),
            Op::CreateDir { ref path } => FileCall::CreateDir(path.clone()),
            Op::RemoveDir { ref path } => FileCall::RemoveDir(path.clone()),
            Op::List { ref path } => FileCall::List(path.clone()),
            Op::Stat { ref path } => FileCall::Stat(path.clone()),
            _ => unreachable!("not a blocking call: {op:?}"),
        })
    }

    /// True if the call may block on the device, directly or through a lock.
    pub fn may_block(&self) -> bool {
        !matches!(self, FileCall::Len(_))
    }

    pub fn run(self) -> Result<CallOutput, Errno> {
        let nothing = |()| CallOutput::Ready(Outcome::Nothing);
        let std_nothing = |result: std::io::Result<()>| result.map(nothing).map_err(errno_of);
        match self {
            FileCall::Open { path, how } => sys::open(&path, how).map(CallOutput::Opened),
            FileCall::Close(fd) => sys::close(fd).map(nothing),
            FileCall::Fdatasync(fd) => sys::fdatasync(fd).map(nothing),
            FileCall::SyncFs(fd) => sys::sync_fs(fd).map(nothing),
            FileCall::SyncRange { fd, pos, len } => sys::sync_range(fd, pos, len).map(nothing),
            FileCall::DropCache(fd) => sys::drop_cache(fd).map(nothing),
            FileCall::DropCachedRange(fd, Range { start, end }) => {
                let advice = libc::POSIX_FADV_DONTNEED;
                sys::advise(fd.as_raw_fd(), start, end - start, advice).map(nothing)
            }
            FileCall::Truncate { fd, len } => sys::truncate(fd, len).map(nothing),
            FileCall::Allocate { fd, pos, len } => sys::allocate(fd, pos, len).map(nothing),
            FileCall::Write { fd, iovecs, pos, how } => {
                // SAFETY: see `WriteIovecs`.
                let written = unsafe { sys::write_iovecs(fd, &iovecs.0, pos, how) }?;
                Ok(CallOutput::Written(written, iovecs))
            }
            FileCall::Len(fd) => sys::file_len(fd).map(Outcome::Len).map(CallOutput::Ready),
            FileCall::ReadAhead { fd, pos, len, visitor } => {
                readahead::load(fd, pos, len, visitor.as_deref()).map(nothing)
            }
            FileCall::Read { fd, pos, flags, into } => {
                read(fd, pos, flags, &into).map(CallOutput::Read)
            }
            FileCall::SyncDir(path) => sync_dir(&path).map(nothing),
            FileCall::Rename { from, to } => std_nothing(std::fs::rename(from, to)),
            FileCall::Unlink(path) => std_nothing(std::fs::remove_file(path)),
            FileCall::CreateDir(path) => std_nothing(std::fs::create_dir(path)),
            FileCall::RemoveDir(path) => std_nothing(std::fs::remove_dir(path)),
            FileCall::List(path) => list(&path).map(Outcome::Entries).map(CallOutput::Ready),
            FileCall::Stat(path) => stat(&path).map(Outcome::Stat).map(CallOutput::Ready),
            #[cfg(test)]
            FileCall::Hold(end) => {
                let _ = end.recv();
                Ok(nothing(()))
            }
        }
    }
}

fn read(fd: RawFd, pos: u64, flags: i32, into: &ReadTarget) -> Result<u32, Errno> {
    // SAFETY: the memory is alive and exclusively ours until the call returns, see `ReadTarget`.
    let read = |flags| unsafe { sys::read_raw(fd, into.at, into.len, pos, flags) };
    if flags == libc::RWF_DONTCACHE {
        sys::disable_read_ahead(fd, true);
    }
    match read(flags) {
        Err(Errno(libc::EOPNOTSUPP)) if flags != 0 => {
            sys::disable_read_ahead(fd, false);
            read(0)
        }
        result => result,
    }
}

fn sync_dir(path: &Path) -> Result<(), Errno> {
    let dir = sys::open_dir(path)?;
    sys::fsync(dir.as_raw_fd())
}

fn list(path: &Path) -> Result<Vec<DirEntry>, Errno> {
    let mut entries = Vec::new();
    for entry in std::fs::read_dir(path).map_err(errno_of)? {
        let entry = entry.map_err(errno_of)?;
        // The entry was deleted meanwhile.
        let Ok(kind) = entry.file_type() else { continue };
        let name = entry.file_name().to_string_lossy().into_owned();
        entries.push(DirEntry { name, is_dir: kind.is_dir(), is_link: kind.is_symlink() });
    }
    Ok(entries)
}

fn stat(path: &Path) -> Result<Stat, Errno> {
    let meta = std::fs::metadata(path).map_err(errno_of)?;
    let modified_ms = meta.mtime() * 1000 + meta.mtime_nsec() / 1_000_000;
    Ok(Stat { len: meta.len(), is_dir: meta.is_dir(), modified_ms })
}
