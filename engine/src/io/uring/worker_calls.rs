//! Runs the ops that have no opcode as system calls, on worker threads if they may block:
//! syncfs(2), read-ahead, listings, and truncations before Linux 6.9.

use super::entries::OpState;
use super::{Slot, UringIo};
use crate::io::driver::{CallOutput, FdKind, FileCall};
use crate::io::op::{Errno, Op, Outcome, Tag, Token};

impl UringIo {
    pub(super) fn start_call(&mut self, op: Op, tag: Tag) -> Token {
        let call = match FileCall::of(&op, &self.files) {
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
            CallOutput::Read(_) | CallOutput::Written(..) => {
                unreachable!("reads and writes have an entry in every kernel")
            }
        })
    }
}
