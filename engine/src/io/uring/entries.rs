//! Builds the submission queue entries (SQEs) for ops.

use std::ffi::CString;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use io_uring::{opcode, squeue, types};

use crate::io::buffers::{BufList, CLASS_BYTES};
use crate::io::driver::SplicePipe;
use crate::io::op::{Errno, Op, OpenHow, Stat};
use crate::io::sys;

/// Per-op state besides the op's buffers, kept until the last CQE. Memory that an SQE points to is
/// on the heap, so it does not move with this value.
pub(super) enum OpState {
    None,
    Iovecs(Iovecs),
    PeerAddress(Box<PeerAddress>),
    Path(CString),
    Paths(CString, CString),
    Stat(CString, Box<libc::statx>),
    /// A directory opened for fsync.
    Dir(OwnedFd),
    /// A descriptor that the ring closes. Ownership returns only if the SQE is cancelled.
    Closing(RawFd),
    /// Marks a read with RWF_DONTCACHE. Removed if the file system rejects the flag.
    DontCache,
    /// Marks a receive that waits for bytes before its first attempt.
    PollFirst,
    /// Marks a system call on one of the engine's worker threads.
    OnWorker,
    /// The pipe of a splice.
    SplicePipe(SplicePipe),
    /// The pipe of a splice on the ring, which moves bytes unless it `is_polling` its socket.
    RingSplice {
        pipe: SplicePipe,
        file: RawFd,
        is_polling: bool,
    },
}

/// The iovecs and msghdr of a vectored op. They are recycled to avoid allocations.
pub(super) struct Iovecs(Box<Message>);

struct Message {
    iovecs: Vec<libc::iovec>,
    header: libc::msghdr,
}

/// Receives the peer address of an accept.
pub(super) struct PeerAddress {
    pub storage: libc::sockaddr_storage,
    len: libc::socklen_t,
}

impl Iovecs {
    fn new() -> Iovecs {
        let iovecs = Vec::with_capacity(sys::IOV_MAX);
        Iovecs(Box::new(Message { iovecs, header: sys::message_of(&mut []) }))
    }

    fn point_at(&mut self, bufs: &BufList) {
        let Message { iovecs, header } = &mut *self.0;
        sys::gather(bufs, iovecs);
        *header = sys::message_of(iovecs);
    }
}

/// The file of an SQE: a slot in the fixed file table, or a plain descriptor.
#[derive(Copy, Clone)]
pub(super) enum SqeFile {
    Fixed(u32),
    Fd(RawFd),
}

/// Builds an SQE for either kind of [`SqeFile`].
macro_rules! on {
    ($target:expr, |$fd:ident| $build:expr) => {
        match $target {
            SqeFile::Fixed(slot) => {
                let $fd = types::Fixed(slot);
                $build
            }
            SqeFile::Fd(raw) => {
                let $fd = types::Fd(raw);
                $build
            }
        }
    };
}

const CWD: types::Fd = types::Fd(libc::AT_FDCWD);
/// The `io_uring` crate does not export this constant of <linux/io_uring.h>.
const RECVSEND_POLL_FIRST: u16 = 1;

/// True for a receive whose socket is probably empty, so that an attempt before the poll would be
/// wasted. A small buffer without a partial frame belongs to a peer that sends little at a time.
pub(super) fn expects_wait(op: &Op) -> bool {
    matches!(op, Op::Recv { into, .. } if into.is_empty() && into.spare_len() <= CLASS_BYTES[0])
}

/// Prepares the op's state once; resubmissions reuse it. `vectors` is the free list.
pub(super) fn prepare(op: &Op, vectors: &mut Vec<Iovecs>) -> Result<OpState, Errno> {
    Ok(match op {
        Op::Accept { .. } => {
            let len = size_of::<libc::sockaddr_storage>() as libc::socklen_t;
            OpState::PeerAddress(Box::new(PeerAddress { storage: sys::empty_address(), len }))
        }
        Op::Send { bufs, .. } | Op::SendZc { bufs, .. } | Op::Write { bufs, .. }
            if bufs.remaining().nth(1).is_some() =>
        {
            let mut vector = vectors.pop().unwrap_or_else(Iovecs::new);
            vector.point_at(bufs);
            OpState::Iovecs(vector)
        }
        Op::Open { path, .. }
        | Op::Unlink { path }
        | Op::CreateDir { path }
        | Op::RemoveDir { path } => OpState::Path(sys::c_path(path)?),
        Op::Rename { from, to } => OpState::Paths(sys::c_path(from)?, sys::c_path(to)?),
        Op::Stat { path } => OpState::Stat(sys::c_path(path)?, Box::new(sys::empty_statx())),
        Op::SyncDir { path } => OpState::Dir(sys::open_dir(path)?),
        Op::ReadOnce { .. } => OpState::DontCache,
        _ => OpState::None,
    })
}

/// Builds a zero-copy send. It yields two CQEs: the result, and a notification when the kernel has
/// released the buffers.
pub(super) fn send_zc(op: &Op, state: &OpState, target: SqeFile) -> squeue::Entry {
    let Op::SendZc { bufs, more, .. } = op else { unreachable!("{op:?} copies") };
    let flags = sys::send_flags(*more);
    if let OpState::Iovecs(vector) = state {
        let message: *const libc::msghdr = &vector.0.header;
        return on!(target, |fd| opcode::SendMsgZc::new(fd, message).flags(flags as u32).build());
    }
    let only = bufs.remaining().next().expect("empty sends complete in submit");
    let (at, len) = (only.as_ptr(), len_of(only.len()));
    on!(target, |fd| opcode::SendZc::new(fd, at, len).flags(flags).build())
}

/// Builds the SQE for an op on an open file. For sendfile(2) and splice(2), that is a POLLOUT poll.
/// A write gets `write_flags` beside its own.
pub(super) fn on_file(
    op: &mut Op,
    state: &mut OpState,
    target: SqeFile,
    write_flags: i32,
) -> squeue::Entry {
    match (op, state) {
        (Op::Accept { .. }, OpState::PeerAddress(peer)) => {
            let address: *mut libc::sockaddr_storage = &mut peer.storage;
            let len: *mut libc::socklen_t = &mut peer.len;
            on!(target, |fd| opcode::Accept::new(fd, address.cast(), len)
                .flags(sys::ACCEPT_FLAGS)
                .build())
        }
        (Op::Recv { into, .. }, state) => {
            let flags = if matches!(state, OpState::PollFirst) { RECVSEND_POLL_FIRST } else { 0 };
            let spare = into.spare_mut();
            let (at, len) = (spare.as_mut_ptr(), len_of(spare.len()));
            on!(target, |fd| opcode::Recv::new(fd, at, len).ioprio(flags).build())
        }
        (Op::Send { more, .. } | Op::SendZc { more, .. }, OpState::Iovecs(vector)) => {
            let flags = sys::send_flags(*more);
            let message: *const libc::msghdr = &vector.0.header;
            on!(target, |fd| opcode::SendMsg::new(fd, message).flags(flags as u32).build())
        }
        (Op::Send { bufs, more, .. } | Op::SendZc { bufs, more, .. }, _) => {
            let only = bufs.remaining().next().expect("empty sends complete in submit");
            let (at, len, flags) = (only.as_ptr(), len_of(only.len()), sys::send_flags(*more));
            on!(target, |fd| opcode::Send::new(fd, at, len).flags(flags).build())
        }
        (Op::Splice { pos, len, .. }, OpState::RingSplice { pipe, file, is_polling: false }) => {
            let (from, to) = (types::Fd(pipe.read_end()), types::Fd(pipe.write_end()));
            match pipe.buffered() {
                0 => opcode::Splice::new(types::Fd(*file), *pos as i64, to, -1, pipe.fit(*len))
                    .build(),
                len => on!(target, |fd| opcode::Splice::new(from, -1, fd, -1, len)
                    .flags(libc::SPLICE_F_NONBLOCK)
                    .build()),
            }
        }
        (Op::Sendfile { .. } | Op::Splice { .. }, _) => {
            on!(target, |fd| opcode::PollAdd::new(fd, libc::POLLOUT as u32).build())
        }
        (Op::Read { pos, max, into, .. } | Op::ReadOnce { pos, max, into, .. }, state) => {
            let spare = into.spare_mut();
            let (at, len) = (spare.as_mut_ptr(), len_of(spare.len()).min(*max));
            let flags = if matches!(state, OpState::DontCache) { libc::RWF_DONTCACHE } else { 0 };
            on!(target, |fd| opcode::Read::new(fd, at, len).offset(*pos).rw_flags(flags).build())
        }
        (Op::Write { pos, how, .. }, OpState::Iovecs(vector)) => {
            let (at, count) = (vector.0.iovecs.as_ptr(), vector.0.iovecs.len() as u32);
            let flags = sys::write_flags(*how) | write_flags;
            let entry = |entry: opcode::Writev| entry.offset(*pos).rw_flags(flags).build();
            on!(target, |fd| entry(opcode::Writev::new(fd, at, count)))
        }
        (Op::Write { pos, bufs, how, .. }, _) => {
            let only = bufs.remaining().next().expect("empty writes complete in submit");
            let (at, len) = (only.as_ptr(), len_of(only.len()));
            let flags = sys::write_flags(*how) | write_flags;
            on!(target, |fd| opcode::Write::new(fd, at, len).offset(*pos).rw_flags(flags).build())
        }
        (Op::Allocate { pos, len, .. }, _) => {
            on!(target, |fd| opcode::Fallocate::new(fd, *len).offset(*pos).build())
        }
        (Op::Fdatasync { .. }, _) => {
            let flags = types::FsyncFlags::DATASYNC;
            on!(target, |fd| opcode::Fsync::new(fd).flags(flags).build())
        }
        (Op::SyncRange { pos, len, .. }, _) => {
            // The SQE's length has 32 bits. 0 means "to end of file", which is harmless for a hint.
            let (len, flags) = (u32::try_from(*len).unwrap_or(0), libc::SYNC_FILE_RANGE_WRITE);
            on!(target, |fd| opcode::SyncFileRange::new(fd, len).offset(*pos).flags(flags).build())
        }
        (Op::DropCache { .. }, _) => {
            on!(target, |fd| opcode::Fadvise::new(fd, 0, libc::POSIX_FADV_DONTNEED).build())
        }
        (Op::Truncate { len, .. }, _) => {
            on!(target, |fd| opcode::Ftruncate::new(fd, *len).build())
        }
        (op, _) => unreachable!("not an op on one file: {op:?}"),
    }
}

/// Builds the SQE for an op on a path.
pub(super) fn on_path(op: &Op, state: &mut OpState) -> squeue::Entry {
    match (op, state) {
        (Op::Open { how, .. }, OpState::Path(path)) => open_entry(path, *how),
        (Op::Unlink { .. }, OpState::Path(path)) => {
            opcode::UnlinkAt::new(CWD, path.as_ptr()).build()
        }
        (Op::RemoveDir { .. }, OpState::Path(path)) => {
            opcode::UnlinkAt::new(CWD, path.as_ptr()).flags(libc::AT_REMOVEDIR).build()
        }
        (Op::CreateDir { .. }, OpState::Path(path)) => {
            opcode::MkDirAt::new(CWD, path.as_ptr()).mode(sys::DIR_MODE).build()
        }
        (Op::Rename { .. }, OpState::Paths(from, to)) => {
            opcode::RenameAt::new(CWD, from.as_ptr(), CWD, to.as_ptr()).build()
        }
        (Op::Stat { .. }, OpState::Stat(path, buffer)) => {
            let buffer: *mut libc::statx = &mut **buffer;
            opcode::Statx::new(CWD, path.as_ptr(), buffer.cast())
                .mask(libc::STATX_BASIC_STATS)
                .build()
        }
        (Op::SyncDir { .. }, OpState::Dir(dir)) => {
            opcode::Fsync::new(types::Fd(dir.as_raw_fd())).build()
        }
        (op, _) => unreachable!("not an op on a path, or not prepared: {op:?}"),
    }
}

fn open_entry(path: &CString, how: OpenHow) -> squeue::Entry {
    opcode::OpenAt::new(CWD, path.as_ptr()).flags(sys::open_flags(how)).mode(sys::FILE_MODE).build()
}

/// Closes a regular file on an io-wq worker: the last close of a deleted file frees its blocks,
/// which can be slow.
pub(super) fn close(fd: RawFd) -> squeue::Entry {
    opcode::Close::new(types::Fd(fd)).build().flags(squeue::Flags::ASYNC)
}

/// True for ops that every kernel punts to an io-wq worker.
pub(super) fn is_punted(op: &Op) -> bool {
    match op {
        Op::Open { how, .. } => how.create || how.truncate,
        Op::Fdatasync { .. }
        | Op::SyncRange { .. }
        | Op::DropCache { .. }
        | Op::Truncate { .. }
        | Op::Allocate { .. }
        | Op::SyncDir { .. }
        | Op::Rename { .. }
        | Op::Unlink { .. }
        | Op::CreateDir { .. }
        | Op::RemoveDir { .. }
        | Op::Stat { .. } => true,
        _ => false,
    }
}

/// The op's opcode, or `None` if this engine runs the op as a system call.
pub(super) fn opcode_of(op: &Op) -> Option<u8> {
    Some(match op {
        Op::Accept { .. } => opcode::Accept::CODE,
        Op::Recv { .. } => opcode::Recv::CODE,
        Op::Send { .. } | Op::SendZc { .. } => opcode::SendMsg::CODE,
        Op::Open { .. } => opcode::OpenAt::CODE,
        Op::Close { .. } => opcode::Close::CODE,
        Op::Read { .. } | Op::ReadOnce { .. } => opcode::Read::CODE,
        Op::Write { .. } => opcode::Writev::CODE,
        Op::Fdatasync { .. } | Op::SyncDir { .. } => opcode::Fsync::CODE,
        Op::SyncRange { .. } => opcode::SyncFileRange::CODE,
        Op::DropCache { .. } => opcode::Fadvise::CODE,
        Op::Truncate { .. } => opcode::Ftruncate::CODE,
        Op::Allocate { .. } => opcode::Fallocate::CODE,
        Op::Rename { .. } => opcode::RenameAt::CODE,
        Op::Unlink { .. } | Op::RemoveDir { .. } => opcode::UnlinkAt::CODE,
        Op::CreateDir { .. } => opcode::MkDirAt::CODE,
        Op::Stat { .. } => opcode::Statx::CODE,
        Op::Cancel { .. } => opcode::AsyncCancel::CODE,
        Op::Sendfile { .. }
        | Op::Splice { .. }
        | Op::Shutdown { .. }
        | Op::SyncFs { .. }
        | Op::ReadAhead { .. }
        | Op::Len { .. }
        | Op::List { .. }
        | Op::Timeout { .. } => return None,
    })
}

pub(super) fn stat_of(buffer: &libc::statx) -> Stat {
    let time = buffer.stx_mtime;
    Stat {
        len: buffer.stx_size,
        is_dir: u32::from(buffer.stx_mode) & libc::S_IFMT == libc::S_IFDIR,
        modified_ms: time.tv_sec * 1000 + i64::from(time.tv_nsec) / 1_000_000,
    }
}

fn len_of(len: usize) -> u32 {
    len.min(i32::MAX as usize) as u32
}
