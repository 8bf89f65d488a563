//! Knows which partitions to plan in the next iteration, and when the others are due.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use crate::types::Micros;

#[derive(Copy, Clone, Default)]
struct SlotSchedule {
    is_scheduled: bool,
    /// The earliest of the partition's deadlines in the heap.
    deadline: Micros,
    /// The time of its retention pass in the heap.
    retain_at: Micros,
}

#[derive(Default)]
pub(super) struct Scheduler {
    slots: Vec<SlotSchedule>,
    /// The slots to plan, without duplicates. Their partitions may have closed since.
    scheduled: VecDeque<u32>,
    deadlines: BinaryHeap<Reverse<(Micros, u32)>>,
}

impl Scheduler {
    /// Prepares a new or reused slot for its partition.
    pub fn add(&mut self, slot: u32) {
        self.slots.resize(self.slots.len().max(slot as usize + 1), SlotSchedule::default());
        let queued = &mut self.slots[slot as usize];
        (queued.deadline, queued.retain_at) = (Micros::NEVER, Micros::NEVER);
    }

    pub fn schedule(&mut self, slot: u32) {
        if !std::mem::replace(&mut self.slots[slot as usize].is_scheduled, true) {
            self.scheduled.push_back(slot);
        }
    }

    /// The number of slots to plan.
    pub fn scheduled(&self) -> usize {
        self.scheduled.len()
    }

    #[inline]
    pub fn is_scheduled(&self, slot: u32) -> bool {
        self.slots[slot as usize].is_scheduled
    }

    /// The slots to plan, in order.
    pub fn upcoming(&self) -> impl Iterator<Item = &u32> {
        self.scheduled.iter()
    }

    pub fn pop_scheduled(&mut self) -> Option<u32> {
        let slot = self.scheduled.pop_front()?;
        self.slots[slot as usize].is_scheduled = false;
        Some(slot)
    }

    /// The retention pass has an entry of its own. Otherwise it would be queued again after every
    /// earlier deadline, and the heap would grow for minutes.
    pub fn set_deadlines(&mut self, slot: u32, deadline: Micros, retain_at: Micros) {
        let queued = &mut self.slots[slot as usize];
        if std::mem::replace(&mut queued.retain_at, retain_at) != retain_at {
            self.deadlines.push(Reverse((retain_at, slot)));
        }
        if deadline < queued.deadline {
            queued.deadline = deadline;
            self.deadlines.push(Reverse((deadline, slot)));
        }
    }

    pub fn next_deadline(&self) -> Micros {
        self.deadlines.peek().map_or(Micros::NEVER, |Reverse((at, _))| *at)
    }

    /// Takes the next slot whose deadline has passed.
    pub fn pop_due(&mut self, now: Micros) -> Option<u32> {
        if self.next_deadline() > now {
            return None;
        }
        let Reverse((_, slot)) = self.deadlines.pop()?;
        let queued = &mut self.slots[slot as usize];
        if queued.deadline <= now {
            queued.deadline = Micros::NEVER;
        }
        Some(slot)
    }
}
