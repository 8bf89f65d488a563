//! The queue of flushes that are not submitted yet. It serves clients round-robin, so a producer
//! with thousands of partitions does not starve one with a single partition.

use std::collections::VecDeque;

use crate::io::{Io, Op};
use crate::log::{LocalTag, Waiter};
use crate::policy::route::Route;
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::ids::{RequestId, is_internal};
use crate::shard::event_loop::label::Label;

/// An operation that the log in `slot` has planned, and that is not submitted yet.
#[derive(Debug)]
pub(in crate::shard) struct LogOp {
    pub slot: u32,
    pub local: LocalTag,
    pub op: Op,
}

impl LogOp {
    #[inline]
    pub(super) fn submit<I: Io>(self, events: &mut EventLoop<I>) {
        events.submit(self.op, Label::Log { slot: self.slot, local: self.local });
    }
}

/// The client that waits for a flush. The coordinators share one queue, and so do the flushes that
/// nobody waits for. Each has a second queue, with an odd number, for the flushes that no `syncfs`
/// may replace.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Client(usize);

impl Client {
    pub fn of(waiter: Option<Waiter>, route: Route) -> Client {
        let number = match waiter {
            None => 0,
            Some(waiter) if is_internal(waiter) => 1,
            Some(waiter) => RequestId::of(waiter).conn.slot as usize + 2,
        };
        Client(2 * number + usize::from(!route.shares_flushes()))
    }

    fn shares_flushes(self) -> bool {
        self.0.is_multiple_of(2)
    }
}

#[derive(Debug, Default)]
pub(super) struct FlushQueue {
    /// The flushes of each client, oldest first.
    of_clients: Vec<VecDeque<LogOp>>,
    /// The clients with queued flushes, in round-robin order.
    rotation: VecDeque<usize>,
    shareable: usize,
    unshareable: usize,
}

impl FlushQueue {
    /// The number of flushes that a `syncfs` may replace.
    pub fn shareable(&self) -> usize {
        self.shareable
    }

    pub fn is_empty(&self) -> bool {
        self.rotation.is_empty()
    }

    fn count_for(&mut self, client: Client) -> &mut usize {
        if client.shares_flushes() { &mut self.shareable } else { &mut self.unshareable }
    }

    pub fn push(&mut self, client: Client, queued: LogOp) {
        *self.count_for(client) += 1;
        let Client(client) = client;
        if self.of_clients.len() <= client {
            self.of_clients.resize_with(client + 1, VecDeque::new);
        }
        let own = &mut self.of_clients[client];
        if own.is_empty() {
            self.rotation.push_back(client);
        }
        own.push_back(queued);
    }

    pub fn pop(&mut self) -> Option<LogOp> {
        self.pop_at(0)
    }

    /// Moves all flushes that a `syncfs` may replace to `out`.
    pub fn take_shareable(&mut self, out: &mut Vec<LogOp>) {
        self.rotation.retain(|&client| {
            let shares = Client(client).shares_flushes();
            if shares {
                out.extend(self.of_clients[client].drain(..));
            }
            !shares
        });
        self.shareable = 0;
    }

    /// The next flush that should not wait for a `syncfs`: it cannot share one, or its client has
    /// at most `few` queued. Without one of the first kind, the search ends after `few` clients.
    pub fn pop_of_few(&mut self, few: usize) -> Option<LogOp> {
        let mut next =
            self.rotation.iter().take(if self.unshareable > 0 { usize::MAX } else { few });
        let at = next.position(|&client| {
            !Client(client).shares_flushes() || self.of_clients[client].len() <= few
        })?;
        self.pop_at(at)
    }

    fn pop_at(&mut self, at: usize) -> Option<LogOp> {
        let client = self.rotation.remove(at)?;
        let own = &mut self.of_clients[client];
        let queued = own.pop_front();
        if !own.is_empty() {
            self.rotation.push_back(client);
        }
        *self.count_for(Client(client)) -= 1;
        queued
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::FileId;
    use crate::shard::event_loop::ids::ConnId;
    use crate::shard::event_loop::ids::marker_waiter;

    fn queue(clients: &[(usize, u32)]) -> FlushQueue {
        let mut queue = FlushQueue::default();
        for (client, flushes) in clients {
            for at in 0..*flushes {
                let file = FileId { slot: *client as u32, generation: at };
                queue.push(
                    Client(2 * client),
                    LogOp { slot: 0, local: LocalTag(0), op: Op::Fdatasync { file } },
                );
            }
        }
        queue
    }

    fn client_of(queued: Option<LogOp>) -> Option<u32> {
        match queued?.op {
            Op::Fdatasync { file } => Some(file.slot),
            other => unreachable!("{other:?}"),
        }
    }

    #[test]
    fn one_flush_of_a_client_never_waits_for_the_thousands_of_another() {
        let mut queue = queue(&[(7, 3000), (9, 1), (8, 2)]);
        let order: Vec<_> = (0..6).map(|_| client_of(queue.pop()).unwrap()).collect();
        assert_eq!(order, [7, 9, 8, 7, 8, 7]);
        let rest = std::iter::from_fn(|| queue.pop()).count();
        assert_eq!((rest, queue.shareable()), (2997, 0));
    }

    #[test]
    fn neither_a_coordinator_nor_a_connection_waits_behind_a_checkpoint() {
        let request = RequestId { conn: ConnId::new(0, 0), sequence: 0 };
        let [checkpoint, coordinator, connection] =
            [None, Some(marker_waiter(0)), Some(request.to_waiter())]
                .map(|it| Client::of(it, Route::InPlace).0);
        let mut queue = queue(&[(checkpoint, 256), (coordinator, 1), (connection, 1)]);
        assert_eq!(std::iter::from_fn(|| queue.pop_of_few(4)).count(), 2);
    }

    #[test]
    fn a_flush_that_cannot_share_a_syncfs_does_not_wait_behind_those_that_will() {
        let mut queue = queue(&[1, 2, 3, 4, 5].map(|client| (client, 100)));
        for generation in 0..50 {
            let op = Op::Fdatasync { file: FileId { slot: 0, generation } };
            queue
                .push(Client::of(None, Route::OwnFlush), LogOp { slot: 0, local: LocalTag(0), op });
        }
        assert_eq!(std::iter::from_fn(|| queue.pop_of_few(4)).count(), 50);
    }

    #[test]
    fn clients_with_many_flushes_are_passed_over() {
        let mut queue = queue(&[(7, 3000), (9, 1), (8, 2)]);
        let few: Vec<_> = std::iter::from_fn(|| client_of(queue.pop_of_few(4))).collect();
        assert_eq!(few, [9, 8, 8]);
        assert_eq!(queue.shareable(), 3000);
    }
}
