//! The queue of flushes that are not submitted yet. It serves clients round-robin, so a producer
//! with thousands of partitions does not starve one with a single partition.

use std::collections::VecDeque;

use crate::io::Op;
use crate::log::Waiter;
use crate::shard::ids::{RequestId, is_internal};
use crate::shard::label::Label;

/// An fdatasync, and the label of its log.
pub(super) type QueuedFlush = (Op, Label);

/// The client that waits for a flush. The coordinators share one queue, and so do the flushes that
/// nobody waits for.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) struct Client(usize);

impl Client {
    pub fn of(waiter: Option<Waiter>) -> Client {
        Client(match waiter {
            None => 0,
            Some(waiter) if is_internal(waiter) => 1,
            Some(waiter) => RequestId::of(waiter).conn.slot as usize + 2,
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct FlushQueue {
    /// The flushes of each client, oldest first.
    of_clients: Vec<VecDeque<QueuedFlush>>,
    /// The clients with queued flushes, in round-robin order.
    rotation: VecDeque<usize>,
    len: usize,
}

impl FlushQueue {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn push(&mut self, client: Client, queued: QueuedFlush) {
        let Client(client) = client;
        if self.of_clients.len() <= client {
            self.of_clients.resize_with(client + 1, VecDeque::new);
        }
        let own = &mut self.of_clients[client];
        if own.is_empty() {
            self.rotation.push_back(client);
        }
        own.push_back(queued);
        self.len += 1;
    }

    pub fn pop(&mut self) -> Option<QueuedFlush> {
        self.pop_at(0)
    }

    /// The next flush of a client with at most `few` queued, among the next `few` clients.
    pub fn pop_of_few(&mut self, few: usize) -> Option<QueuedFlush> {
        let mut next = self.rotation.iter().take(few);
        let at = next.position(|client| self.of_clients[*client].len() <= few)?;
        self.pop_at(at)
    }

    fn pop_at(&mut self, at: usize) -> Option<QueuedFlush> {
        let client = self.rotation.remove(at)?;
        let own = &mut self.of_clients[client];
        let queued = own.pop_front();
        if !own.is_empty() {
            self.rotation.push_back(client);
        }
        self.len -= 1;
        queued
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::FileId;
    use crate::shard::ids::{ConnId, marker_waiter};

    fn queue(clients: &[(usize, u32)]) -> FlushQueue {
        let mut queue = FlushQueue::default();
        for (client, flushes) in clients {
            for at in 0..*flushes {
                let file = FileId { slot: *client as u32, generation: at };
                queue.push(Client(*client), (Op::Fdatasync { file }, Label::Ignore));
            }
        }
        queue
    }

    fn client_of(queued: Option<QueuedFlush>) -> Option<u32> {
        match queued?.0 {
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
        assert_eq!((rest, queue.len()), (2997, 0));
    }

    #[test]
    fn neither_a_coordinator_nor_a_connection_waits_behind_a_checkpoint() {
        let request = RequestId { conn: ConnId::new(0, 0), sequence: 0 };
        let [checkpoint, coordinator, connection] =
            [None, Some(marker_waiter(0)), Some(request.to_waiter())].map(|it| Client::of(it).0);
        let mut queue = queue(&[(checkpoint, 256), (coordinator, 1), (connection, 1)]);
        assert_eq!(std::iter::from_fn(|| queue.pop_of_few(4)).count(), 2);
    }

    #[test]
    fn clients_with_many_flushes_are_passed_over() {
        let mut queue = queue(&[(7, 3000), (9, 1), (8, 2)]);
        let few: Vec<_> = std::iter::from_fn(|| client_of(queue.pop_of_few(4))).collect();
        assert_eq!(few, [9, 8, 8]);
        assert_eq!(queue.len(), 3000);
    }
}
