//! A queue that serves connections in turn, so that one with many entries delays no other.

use std::collections::VecDeque;
use std::collections::hash_map::{Entry, HashMap};

use crate::shard::event_loop::ids::ConnId;

#[derive(Debug)]
pub(in crate::shard) struct RoundRobin<T> {
    /// No queue is empty.
    queues: HashMap<u32, VecDeque<T>>,
    /// Each key of `queues`, once.
    rotation: VecDeque<u32>,
}

impl<T> Default for RoundRobin<T> {
    fn default() -> Self {
        RoundRobin { queues: HashMap::new(), rotation: VecDeque::new() }
    }
}

impl<T> RoundRobin<T> {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.rotation.is_empty()
    }

    pub fn push(&mut self, conn: ConnId, entry: T) {
        let queue = self.queues.entry(conn.to_bits()).or_default();
        if queue.is_empty() {
            self.rotation.push_back(conn.to_bits());
        }
        queue.push_back(entry);
    }

    pub fn pop(&mut self) -> Option<T> {
        let key = self.rotation.pop_front()?;
        let Entry::Occupied(mut queue) = self.queues.entry(key) else { unreachable!("it rotates") };
        if queue.get().len() == 1 {
            return queue.remove().pop_front();
        }
        self.rotation.push_back(key);
        queue.get_mut().pop_front()
    }

    /// Drops the entries of a connection.
    pub fn remove(&mut self, conn: ConnId) {
        if !self.is_empty() && self.queues.remove(&conn.to_bits()).is_some() {
            self.rotation.retain(|key| *key != conn.to_bits());
        }
    }
}
