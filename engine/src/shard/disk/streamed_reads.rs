//! Keeps the disk reads of responses that have begun (`connections::refill`) within one drive's
//! budget. Each connection has at most one, which stands in for its send.

use std::collections::VecDeque;
use std::sync::Arc;

use super::read_budget::{ReadBudget, ReadSize};
use crate::io::drive_budget::DriveBudget;
use crate::io::{Io, Op};
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Label;
use crate::types::Micros;

pub(super) struct StreamedReads {
    budget: ReadBudget,
    waiting: VecDeque<(ConnId, Op)>,
    /// The connection and the length of each read.
    in_flight: Vec<(ConnId, u32)>,
}

impl StreamedReads {
    pub fn new(budget: &Arc<DriveBudget>) -> StreamedReads {
        let (waiting, in_flight) = Default::default();
        StreamedReads { budget: ReadBudget::new(budget), waiting, in_flight }
    }

    pub fn push(&mut self, conn: ConnId, read: Op) {
        self.waiting.push_back((conn, read));
    }

    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    #[inline(never)]
    pub fn submit<I: Io>(&mut self, events: &mut EventLoop<I>) {
        while let Some((_, read)) = self.waiting.front()
            && let &(Op::Read { max, .. }
            | Op::ReadOnce { max, .. }
            | Op::ReadAhead { len: max, .. }) = read
            && let size = (ReadSize { bytes: max, cost: max })
            && self.budget.fits(size, events.now())
            && let Some((conn, read)) = self.waiting.pop_front()
        {
            self.budget.take(size, events.now());
            self.in_flight.push((conn, max));
            events.submit(read, Label::Send(conn));
        }
    }

    pub fn end(&mut self, conn: ConnId, now: Micros) {
        for (_, len) in self.in_flight.extract_if(.., |(reader, _)| *reader == conn) {
            self.budget.release(len, now);
        }
    }
}
