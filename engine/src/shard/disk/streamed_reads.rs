//! Keeps the disk reads of responses that have begun (`connections::refill`) within one drive's
//! budget. Each connection has at most one, which stands in for its send.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::io::drive_budget::{DriveBudget, DrivePermit};
use crate::io::{Io, Op};
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Label;

#[derive(Default)]
pub(super) struct StreamedReads {
    waiting: VecDeque<(ConnId, Op)>,
    /// The place of the first waiting read in the drive's queue.
    next: Option<DrivePermit>,
    in_flight: Vec<(ConnId, DrivePermit)>,
}

impl StreamedReads {
    pub fn push(&mut self, conn: ConnId, read: Op) {
        self.waiting.push_back((conn, read));
    }

    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    #[inline(never)]
    pub fn submit<I: Io>(&mut self, budget: &Arc<DriveBudget>, events: &mut EventLoop<I>) {
        while let Some((_, Op::Read { max, .. } | Op::ReadOnce { max, .. })) = self.waiting.front()
            && budget.admit(&mut self.next, u64::from(*max), events.now())
            && let Some((conn, read)) = self.waiting.pop_front()
        {
            self.in_flight.extend(self.next.take().map(|permit| (conn, permit)));
            events.submit(read, Label::Send(conn));
        }
    }

    pub fn end(&mut self, conn: ConnId) {
        self.in_flight.retain(|(reader, _)| *reader != conn);
    }
}
