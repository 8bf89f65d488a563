//! File reads of the syscall engine: inline on a page cache hit, on a worker thread on a miss.

use super::{Pending, SyscallIo, WaitingOn};
use crate::io::buffers::Window;
use crate::io::driver::{FdKind, FileCall, ReadTarget};
use crate::io::op::{Errno, Op, Outcome, Tag, Token};
use crate::io::sys;

pub(super) fn window_of(op: &mut Op) -> &mut Window {
    match op {
        Op::Read { into, .. } | Op::ReadOnce { into, .. } => into,
        other => unreachable!("{other:?} reads nothing"),
    }
}

impl SyscallIo {
    pub(super) fn start_read(&mut self, mut op: Op, tag: Tag) -> Token {
        let (file, pos, max, flags) = match &op {
            Op::Read { file, pos, max, .. } => (*file, *pos, *max, 0),
            Op::ReadOnce { file, pos, max, .. } => (*file, *pos, *max, libc::RWF_DONTCACHE),
            other => unreachable!("{other:?} is no read"),
        };
        let (fd, kind) = match self.files.fd(file).and_then(|fd| Ok((fd, self.files.kind(file)?))) {
            Ok(found) => found,
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        let into = window_of(&mut op);
        let len = into.spare_len().min(max as usize);
        let spare = &mut into.spare_mut()[..len];
        let now = match (self.workers.are_inline(), kind) {
            (true, _) => sys::read_at(fd, spare, pos),
            (false, FdKind::DirectFile) => Err(Errno::EAGAIN),
            // RWF_NOWAIT would start read-ahead, and those pages would stay cached.
            (false, _) if flags == libc::RWF_DONTCACHE => Err(Errno::EAGAIN),
            (false, _) => match sys::read_flagged(fd, spare, pos, libc::RWF_NOWAIT) {
                // A short read before end of file means that only a part is cached.
                Ok(n) if (n as usize) < len && !ends_at(fd, pos + u64::from(n)) => {
                    Err(Errno::EAGAIN)
                }
                // Without the flag, as on overlayfs, any read may be a miss.
                Err(Errno(libc::EOPNOTSUPP)) => Err(Errno::EAGAIN),
                result => result,
            },
        };
        if now != Err(Errno::EAGAIN) {
            self.counters.calls += 1;
            let result = now.map(|n| {
                into.grow(n as usize);
                Outcome::Bytes(n)
            });
            return self.complete_now(op, tag, result);
        }
        self.files.hold(file);
        let into = ReadTarget::of(spare);
        let token = self.pending.insert(Pending { op, tag, waiting_on: WaitingOn::Worker });
        self.punt(token, FileCall::Read { fd, pos, flags, into });
        token
    }
}

fn ends_at(fd: i32, pos: u64) -> bool {
    sys::file_len(fd).is_ok_and(|len| pos >= len)
}
