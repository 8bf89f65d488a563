//! Finds the groups that a deleted topic or the end of a transaction concerns. Each group's
//! `Offsets` maintains its own entries and accounts for their memory.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::rc::Rc;

use super::offset::{PendingKey, PendingOffset};

#[derive(Default)]
pub(super) struct OffsetIndex {
    /// Pairs of a topic name and a group that has offsets for it, committed or pending.
    topics: BTreeSet<(Rc<str>, Rc<str>)>,
    pending: BTreeSet<PendingKey>,
    /// The empty string, which sorts before every name.
    first_name: Rc<str>,
}

impl OffsetIndex {
    pub fn add_topic(&mut self, group: &Rc<str>, topic: &Rc<str>) {
        self.topics.insert((Rc::clone(topic), Rc::clone(group)));
    }

    pub fn remove_topic(&mut self, group: &Rc<str>, topic: Rc<str>) {
        self.topics.remove(&(topic, Rc::clone(group)));
    }

    /// The next group after `previous` that has offsets for a topic.
    pub fn next_reader(&self, topic: &Rc<str>, previous: Option<Rc<str>>) -> Option<Rc<str>> {
        let from = match previous {
            Some(group) => Excluded((Rc::clone(topic), group)),
            None => Included((Rc::clone(topic), Rc::clone(&self.first_name))),
        };
        let (found, group) = self.topics.range((from, Unbounded)).next()?;
        (found == topic).then(|| Rc::clone(group))
    }

    pub fn add_pending(&mut self, group: &Rc<str>, topic: &Rc<str>, pending: &PendingOffset) {
        self.pending.insert(pending_key(group, topic, pending));
    }

    pub fn remove_pending(&mut self, group: &Rc<str>, topic: &Rc<str>, pending: &[PendingOffset]) {
        for one in pending {
            self.pending.remove(&pending_key(group, topic, one));
        }
    }

    /// The next group after `previous` in which a producer has pending offsets.
    pub fn next_pending_group(&self, producer_id: i64, previous: Option<&str>) -> Option<Rc<str>> {
        // No string sorts between a name and that name with a zero byte appended.
        let from = previous.map(|group| Rc::from(format!("{group}\0")));
        let (_, group, ..) =
            self.first_from(producer_id, from.as_ref().unwrap_or(&self.first_name))?;
        Some(Rc::clone(group))
    }

    /// The topic and partition of a producer's first pending offset in a group.
    pub fn first_pending(&self, producer_id: i64, group: &Rc<str>) -> Option<(Rc<str>, i32)> {
        let (_, found, topic, partition) = self.first_from(producer_id, group)?;
        (found == group).then(|| (Rc::clone(topic), *partition))
    }

    fn first_from(&self, producer_id: i64, group: &Rc<str>) -> Option<&PendingKey> {
        let from = (producer_id, Rc::clone(group), Rc::clone(&self.first_name), i32::MIN);
        self.pending.range(from..).next().filter(|(found, ..)| *found == producer_id)
    }
}

fn pending_key(group: &Rc<str>, topic: &Rc<str>, pending: &PendingOffset) -> PendingKey {
    (pending.producer_id, Rc::clone(group), Rc::clone(topic), pending.offset.partition)
}
