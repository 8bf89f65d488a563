//! Runs the ops that have no opcode as system calls, on worker threads if they may block:
//! syncfs(2), read-ahead, listings, and truncations before Linux 6.9.
//!
//! io-wq hashes the buffered writes, `fallocate` calls and truncations of a ring into 64 buckets by
//! inode, and runs one at a time in each. So those of a stuck drive would hold up all others, and
//! an engine with several drives gives them to its own workers too.

use super::entries::OpState;
use super::{Slot, UringIo};
use crate::io::driver::{CallOutput, FdKind, FileCall, WriteIovecs};
use crate::io::op::{Errno, FileId, Op, Outcome, Tag, Token, WriteHow};

impl UringIo {
    /// Returns true if the op must stay away from io-wq, and has no inline attempt to make.
    pub(super) fn avoids_ring(&self, op: &Op) -> bool {
        self.has_several_drives
            && match op {
                Op::Write { file, bufs, how, .. } => {
                    *how != WriteHow::Plain && !bufs.is_empty() && self.is_buffered(*file)
                }
                op => matches!(op, Op::Allocate { .. } | Op::Truncate { .. }),
            }
    }

    /// RWF_NOWAIT keeps a buffered write from being punted to io-wq.
    #[inline]
    pub(super) fn write_flags(&self, file: FileId) -> i32 {
        if self.has_several_drives && self.is_buffered(file) { libc::RWF_NOWAIT } else { 0 }
    }

    fn is_buffered(&self, file: FileId) -> bool {
        self.files.kind(file) == Ok(FdKind::File)
    }

    /// Moves a write to a worker, because its inline attempt would have blocked.
    pub(super) fn punt_write(&mut self, token: Token) {
        let slot = self.slots.get_mut(token).expect("it has just had a completion");
        let Op::Write { file, pos, ref bufs, how } = slot.op else { unreachable!("only writes") };
        let iovecs = WriteIovecs::of(bufs, &mut self.spare_iovecs);
        let call = FileCall::Write { fd: self.files.held_fd(file), iovecs, pos, how };
        if let OpState::Iovecs(vector) = std::mem::replace(&mut slot.state, OpState::OnWorker) {
            self.vectors.push(vector);
        }
        (self.kernel_ops, self.worker_calls) = (self.kernel_ops - 1, self.worker_calls + 1);
        self.counters.punted += 1;
        self.workers.submit(token, call);
    }

    pub(super) fn start_call(&mut self, op: Op, tag: Tag) -> Token {
        let call = match FileCall::of(&op, &self.files, &mut self.spare_iovecs) {
            Ok(call) if call.may_block() => call,
            call => {
                self.counters.calls += 1;
                let result = self.call_outcome(&op, call.and_then(FileCall::run));
                return self.complete_now(op, tag, result);
            }
        };
        if let Some(file) = op.file() {
            self.files.hold(file);
        }
        self.counters.punted += 1;
        self.worker_calls += 1;
        let token = self.slots.insert(Slot::new(op, tag, OpState::OnWorker));
        self.workers.submit(token, call);
        token
    }

    /// Completes the ops whose calls have returned.
    pub(super) fn collect_calls(&mut self) {
        while self.worker_calls > 0
            && let Some((token, result)) = self.workers.collect()
        {
            self.worker_calls -= 1;
            let slot = self.slots.remove(token).expect("a call keeps its slot");
            if let Some(file) = slot.op.file() {
                self.release(file);
            }
            let result = self.call_outcome(&slot.op, result);
            self.finish(slot.op, slot.tag, result);
        }
    }

    fn call_outcome(
        &mut self,
        op: &Op,
        result: Result<CallOutput, Errno>,
    ) -> Result<Outcome, Errno> {
        result.map(|output| match output {
            CallOutput::Ready(outcome) => outcome,
            CallOutput::Opened(fd) => Outcome::File(self.add_file(fd, FdKind::opened_by(op))),
            CallOutput::Written(bytes, iovecs) => {
                self.spare_iovecs.push(iovecs);
                Outcome::Bytes(bytes)
            }
            CallOutput::Read(_) => unreachable!("reads have an entry in every kernel"),
        })
    }
}
