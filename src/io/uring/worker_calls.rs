//! Runs the slow ops that have no opcode, syncfs(2) and read-ahead, on worker threads.

use super::entries::OpState;
use super::{Slot, UringIo};
use crate::io::driver::FileCall;
use crate::io::op::{FileId, Op, Outcome, Tag, Token};

impl UringIo {
    pub(super) fn start_on_worker(&mut self, file: FileId, op: Op, tag: Tag) -> Token {
        let call = match FileCall::of(&op, &self.files) {
            Ok(call) => call,
            Err(errno) => return self.complete_now(op, tag, Err(errno)),
        };
        self.files.hold(file);
        self.counters.punted += 1;
        self.worker_calls += 1;
        let token = self.slots.insert(Slot::new(op, tag, OpState::None));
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
            self.finish(slot.op, slot.tag, result.map(|_| Outcome::Nothing));
        }
    }
}
