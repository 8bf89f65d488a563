//! All groups in memory, with their heap bytes and with indexes by deadline and by topic. Every
//! change goes through the `update` methods, which keep these right.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_kafka::messages::ListedGroup;

use super::budget::btree_entry_bytes;
use super::members::Members;
use super::offsets::{Offsets, TopicIndex};
use super::round::{MonotonicMs, Round};
use crate::shard::groups_mailbox::allocated;

/// Heap bytes of a group beside its name, members and offsets: itself and its entries in the maps.
const GROUP_BYTES: usize = allocated(size_of::<Group>())
    + btree_entry_bytes(size_of::<(Rc<str>, Box<Group>)>())
    + btree_entry_bytes(size_of::<(MonotonicMs, Rc<str>)>());
/// Bytes of a group in a response to ListGroups, beside its name and its protocol type.
const LISTING_BYTES: usize = size_of::<ListedGroup>() + 4 * allocated(1) + 64;

type Deadlines = BTreeSet<(MonotonicMs, Rc<str>)>;

pub(super) struct Group {
    pub members: Members,
    pub offsets: Offsets,
    /// The partition of `__consumer_offsets` that has its records.
    pub partition: usize,
    /// The load that is under way has created it.
    pub is_loading: bool,
    /// Its entry in the table's deadlines, and its part of the table's bytes.
    deadline: Option<MonotonicMs>,
    bytes: usize,
}

impl Group {
    pub fn is_unused(&self) -> bool {
        self.members.is_unused() && self.offsets.is_empty()
    }

    pub fn delete(&mut self, topics: &mut TopicIndex, round: &mut Round<'_>) {
        self.offsets.delete_all(topics, round);
        self.members.clear();
        round.write_group(self.members.group(), None);
    }

    /// Drops everything from memory, without a record. The table then removes the group.
    pub fn clear(&mut self, topics: &mut TopicIndex) {
        self.members.clear();
        self.offsets.clear(topics);
    }

    /// Brings the table's deadlines and bytes up to date after a change. False: nothing is left of
    /// the group, and it has to be removed.
    fn refresh(&mut self, deadlines: &mut Deadlines, table_bytes: &mut usize) -> bool {
        self.members.release_empty_maps();
        let (name, is_used) = (self.members.group(), !self.is_unused());
        let deadline = self.members.next_deadline().filter(|_| is_used);
        if deadline != self.deadline {
            if let Some(before) = std::mem::replace(&mut self.deadline, deadline) {
                deadlines.remove(&(before, Rc::clone(name)));
            }
            deadlines.extend(deadline.map(|at| (at, Rc::clone(name))));
        }
        *table_bytes -= self.bytes;
        self.bytes = if is_used { self.heap_bytes(name) } else { 0 };
        *table_bytes += self.bytes;
        is_used
    }

    /// Memory for the group's entry in ListGroups is included, so that a full table can be listed.
    fn heap_bytes(&self, name: &str) -> usize {
        let listing = LISTING_BYTES + 3 * (name.len() + self.members.protocol_type().len());
        let name = allocated(2 * size_of::<usize>() + name.len());
        GROUP_BYTES + name + listing + self.members.bytes() + self.offsets.bytes()
    }
}

#[derive(Default)]
pub(super) struct GroupTable {
    groups: BTreeMap<Rc<str>, Box<Group>>,
    deadlines: Deadlines,
    topics: TopicIndex,
    bytes: usize,
}

impl GroupTable {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn get(&self, name: &str) -> Option<&Group> {
        self.groups.get(name).map(|group| &**group)
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&Rc<str>, &Group)> + Clone {
        self.groups.iter().map(|(name, group)| (name, &**group))
    }

    pub fn first_deadline(&self) -> Option<&(MonotonicMs, Rc<str>)> {
        self.deadlines.first()
    }

    /// Works on a group. One that does not exist is an empty one in `partition`, which is kept only
    /// if the work has left something in it.
    pub fn update<R>(
        &mut self,
        name: &str,
        partition: usize,
        work: impl FnOnce(&mut Group, &mut TopicIndex) -> R,
    ) -> R {
        let group = match self.groups.get_mut(name) {
            Some(group) => group,
            None => self.groups.entry(name.into()).or_insert_with_key(|name| {
                let (members, offsets) = (Members::new(name), Offsets::new(name));
                let (is_loading, deadline) = (false, None);
                Box::new(Group { members, offsets, partition, is_loading, deadline, bytes: 0 })
            }),
        };
        let result = work(group, &mut self.topics);
        if !group.refresh(&mut self.deadlines, &mut self.bytes) {
            self.groups.remove(name);
        }
        result
    }

    pub fn update_all(&mut self, mut work: impl FnMut(&mut Group, &mut TopicIndex)) {
        self.groups.retain(|_, group| {
            work(group, &mut self.topics);
            group.refresh(&mut self.deadlines, &mut self.bytes)
        });
    }

    /// Drops the groups of a partition from memory.
    pub fn forget(&mut self, partition: usize) {
        self.update_all(|group, topics| {
            if group.partition == partition {
                group.clear(topics);
            }
        });
    }

    /// Works on the groups that have offsets in a topic of this name.
    pub fn update_readers(
        &mut self,
        topic: &str,
        mut work: impl FnMut(&mut Group, &mut TopicIndex),
    ) {
        let (topic, mut previous) = (Rc::from(topic), None);
        while let Some(name) = self.topics.next_group(&topic, previous) {
            self.update(&name, 0, &mut work);
            previous = Some(name);
        }
    }
}
