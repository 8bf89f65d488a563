//! The order in which the ops of one event-loop iteration reach the kernel:
//!
//! 1. SQEs that start work elsewhere: syncs and disk transfers, and then sends.
//! 2. Buffered writes that run on this thread.
//! 3. Receives.
//!
//! Sends, writes and receives copy data on this thread, which can take milliseconds. In this order,
//! clients and the disk work in parallel with those copies.

use io_uring::squeue;

use super::entries::{self, OpState};
use super::{UringIo, WritePath};
use crate::io::op::{Errno, FileId, Op, Tag, Token, WriteHow};
use crate::io::sys;

impl UringIo {
    /// Submits the queued writes ahead of a send. The block layer holds a write back until the end
    /// of its io_uring_enter (plugging), so a commit would start only after the acks of the last.
    pub(super) fn submit_writes(&mut self) {
        if std::mem::take(&mut self.has_queued_writes) {
            // On failure, the next reap fails too and reports the error.
            let _ = self.submit_without_receiving();
        }
    }

    /// Holds a receive back until the engine next fetches CQEs.
    pub(super) fn postpone_receive(&mut self, entry: squeue::Entry) {
        if self.receives.len() == self.receives.capacity() {
            self.queue_receives();
        }
        self.receives.push_back(entry);
    }

    pub(super) fn queue_receives(&mut self) {
        while let Some(entry) = self.receives.pop_front() {
            self.push(entry);
        }
    }

    /// True if the write runs as pwritev2(2) on this thread.
    pub(super) fn writes_directly(&self, file: FileId, how: WriteHow) -> bool {
        self.write_path == WritePath::Direct && self.files.is_buffered_write(file, how)
    }

    /// Defers a buffered write to the end of the iteration, and holds its file open.
    pub(super) fn postpone_write(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        if let Err(errno) = self.files.fd(file) {
            return self.complete_now(op, tag, Err(errno));
        }
        if self.writes.len() == self.writes.capacity() {
            self.do_writes();
        }
        self.files.hold(file);
        let token = self.insert(op, tag, OpState::None);
        self.writes.push_back(token);
        token
    }

    pub(super) fn do_writes(&mut self) {
        while let Some(token) = self.writes.pop_front() {
            let slot = self.slots.get_mut(token).expect("a postponed write keeps its slot");
            if self.direct_writes.forbid_inline_writes()
                && matches!(slot.op.trivial_result(), Ok(None))
            {
                slot.state = entries::prepare(&slot.op, &mut self.vectors).expect("it has no path");
                self.counters.punted += 1;
                self.resubmit(token);
                continue;
            }
            let Op::Write { file, pos, bufs, .. } = &slot.op else { unreachable!("only writes") };
            self.counters.calls += 1;
            let written = sys::write_at(self.files.held_fd(*file), bufs, *pos, &mut self.iovecs);
            self.end(token, written);
        }
    }

    /// Submits the queued SQEs, but not the postponed receives, and fetches no CQEs.
    pub(super) fn submit_without_receiving(&mut self) -> Result<(), Errno> {
        self.has_queued_writes = false;
        self.direct_writes.take_queued();
        self.flush_deferred();
        if !self.ring.has_entries() {
            return Ok(());
        }
        self.counters.enters += 1;
        self.ring.submit()
    }
}
