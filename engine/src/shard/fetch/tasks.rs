//! The table of running fetches and searches, with their deadlines.
//!
//! An id includes the generation of its slot, so a late completion for a finished task is ignored.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::request::{Fetch, Phase};
use super::search::Search;
use crate::types::{Handle, Micros};

const SLOT_BITS: u32 = 20;
/// Deadlines of finished tasks are swept out once there are more than this many.
const DEAD_DEADLINES_MAX: usize = 1024;

#[derive(Debug)]
pub(super) enum Task {
    Fetch(Box<Fetch>),
    Search(Box<Search>),
}

#[derive(Debug, Default)]
pub(super) struct Tasks {
    /// The generation and the task of each slot. A task is taken out while it is polled.
    slots: Vec<(u32, Option<Task>)>,
    free: Vec<u32>,
    deadlines: BinaryHeap<Reverse<(Micros, u32)>>,
}

impl Tasks {
    /// Adds the task that `new` makes from its id, and returns that id.
    pub(super) fn add(&mut self, new: impl FnOnce(u32) -> Task) -> u32 {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push((0, None));
            self.slots.len() as u32 - 1
        });
        assert!(slot < 1 << SLOT_BITS, "fetch slot {slot} beyond its bits");
        let (generation, task) = &mut self.slots[slot as usize];
        let id = *generation << SLOT_BITS | slot;
        *task = Some(new(id));
        id
    }

    pub fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    fn entry(&mut self, id: u32) -> Option<&mut (u32, Option<Task>)> {
        let entry = self.slots.get_mut((id & ((1 << SLOT_BITS) - 1)) as usize)?;
        (entry.0 == id >> SLOT_BITS).then_some(entry)
    }

    pub fn get(&mut self, id: u32) -> Option<&mut Task> {
        self.entry(id)?.1.as_mut()
    }

    /// The tasks that hold a position in this partition's log. Long-polling fetches hold none.
    pub fn reading_from(&self, handle: Handle) -> Vec<u32> {
        self.ids(|task| match task {
            Task::Fetch(fetch) => match fetch.phase {
                Phase::LongPolling => false,
                Phase::Probing => fetch.wait.probe.is_some_and(|(_, part)| part.handle == handle),
                _ => fetch.spec.parts.iter().any(|part| part.handle == handle),
            },
            Task::Search(search) => search.handle == handle,
        })
    }

    /// The tasks that wait for new records or for a download.
    pub fn waiting(&self) -> Vec<u32> {
        self.ids(|task| match task {
            Task::Fetch(fetch) => matches!(fetch.phase, Phase::LongPolling | Phase::Probing),
            Task::Search(search) => search.download_retry_at().is_some(),
        })
    }

    fn ids(&self, is_wanted: impl Fn(&Task) -> bool) -> Vec<u32> {
        let ids = self.slots.iter().zip(0u32..).filter_map(|((generation, task), slot)| {
            task.as_ref().is_some_and(&is_wanted).then_some(generation << SLOT_BITS | slot)
        });
        ids.collect()
    }

    /// Takes a task out to poll it, until [`Tasks::put_back`].
    pub fn take(&mut self, id: u32) -> Option<Task> {
        self.entry(id)?.1.take()
    }

    pub fn put_back(&mut self, id: u32, task: Task) {
        if let Some(entry) = self.entry(id) {
            entry.1 = Some(task);
        }
    }

    pub fn remove(&mut self, id: u32) -> Option<Task> {
        let entry = self.entry(id)?;
        let task = entry.1.take();
        entry.0 = (entry.0 + 1) & ((1 << (32 - SLOT_BITS)) - 1);
        self.free.push(id & ((1 << SLOT_BITS) - 1));
        task
    }

    pub fn is_live(&self, id: u32) -> bool {
        let slot = self.slots.get((id & ((1 << SLOT_BITS) - 1)) as usize);
        slot.is_some_and(|(generation, _)| *generation == id >> SLOT_BITS)
    }

    /// Schedules a wake-up of a task.
    pub fn wake_at(&mut self, at: Micros, id: u32) {
        if self.deadlines.len() > 2 * self.slots.len() + DEAD_DEADLINES_MAX {
            let mut deadlines = std::mem::take(&mut self.deadlines);
            deadlines.retain(|Reverse((_, id))| self.is_live(*id));
            self.deadlines = deadlines;
        }
        self.deadlines.push(Reverse((at, id)));
    }

    pub fn next_deadline(&self) -> Micros {
        self.deadlines.peek().map_or(Micros::NEVER, |Reverse((at, _))| *at)
    }

    pub fn pop_due(&mut self, now: Micros) -> Option<u32> {
        let Reverse((at, id)) = *self.deadlines.peek()?;
        if at > now {
            return None;
        }
        self.deadlines.pop();
        Some(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::View;
    use crate::shard::connections::queued_fetch::FetchProtocol;
    use crate::shard::connections::queued_fetch::FetchSpec;
    use crate::shard::connections::queued_fetch::QueuedFetch;
    use crate::shard::event_loop::ids::ConnId;
    use crate::shard::event_loop::ids::RequestId;

    #[test]
    fn deadlines_of_fetches_that_ended_early_are_swept_out() {
        let mut tasks = Tasks::default();
        let request = RequestId { conn: ConnId::new(0, 0), sequence: 0 };
        let fetch = |id| {
            let spec = FetchSpec {
                max_bytes: 1,
                min_bytes: 1,
                max_wait: Micros(1),
                view: View::Uncommitted,
                may_defer: false,
                parts: Vec::new(),
            };
            let queued = QueuedFetch { spec, protocol: FetchProtocol::Native { correlation: 0 } };
            Task::Fetch(Box::new(Fetch::new(id, request, queued, Micros(0))))
        };
        let kept = tasks.add(fetch);
        tasks.wake_at(Micros(7), kept);
        for _ in 0..100_000 {
            let id = tasks.add(fetch);
            tasks.wake_at(Micros(300_000_000), id);
            tasks.remove(id);
        }
        assert!(tasks.deadlines.len() < 2 * DEAD_DEADLINES_MAX, "{}", tasks.deadlines.len());
        assert_eq!(tasks.pop_due(Micros(7)), Some(kept), "a running fetch keeps its deadline");
    }
}
