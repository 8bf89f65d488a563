//! All groups in memory, with heap accounting and indexes by deadline, topic and producer. Every
//! change goes through an `update` method, which maintains them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ringlog_kafka::messages::ListedGroup;

use super::budget::btree_entry_bytes;
use super::index::OffsetIndex;
use super::membership::Membership;
use super::offsets::Offsets;
use super::round::{MonotonicMs, Round};
use super::uncommitted::Uncommitted;
use crate::messages::groups_mailbox::allocated;

/// Heap overhead per group, beyond its name, members and offsets.
const GROUP_BYTES: usize = allocated(size_of::<Group>())
    + btree_entry_bytes(size_of::<(Rc<str>, Box<Group>)>())
    + btree_entry_bytes(size_of::<(MonotonicMs, Rc<str>)>());
/// Overhead per group in a ListGroups response, beyond its name and protocol type.
const LISTING_BYTES: usize = size_of::<ListedGroup>() + 4 * allocated(1) + 64;

type Deadlines = BTreeSet<(MonotonicMs, Rc<str>)>;

pub(super) struct Group {
    pub members: Membership,
    pub offsets: Offsets,
    /// Lag reports maintain this, within a share of memory of their own.
    pub uncommitted: Uncommitted,
    /// The group's partition of `__consumer_offsets`.
    pub partition: usize,
    /// The running load created this group.
    pub is_loading: bool,
    /// The deadline and size under which the table has recorded this group.
    deadline: Option<MonotonicMs>,
    bytes: usize,
}

impl Group {
    pub fn is_unused(&self) -> bool {
        self.members.is_unused() && self.offsets.is_empty()
    }

    pub fn delete(&mut self, index: &mut OffsetIndex, round: &mut Round<'_>) {
        self.offsets.delete_all(index, round);
        self.members.delete(round);
    }

    /// Drops the group's state from memory without writing a tombstone.
    pub fn clear(&mut self, index: &mut OffsetIndex) {
        self.members = Membership::new(self.members.group());
        self.offsets.clear(index);
    }

    /// Updates the table's deadlines and size. Returns false if the group is now unused.
    fn refresh(&mut self, deadlines: &mut Deadlines, table_bytes: &mut usize) -> bool {
        self.members.classic.release_empty_maps();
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

    /// Includes the group's ListGroups entry, so that a full table can still be listed.
    fn heap_bytes(&self, name: &str) -> usize {
        let listing = LISTING_BYTES + 3 * (name.len() + self.members.classic.protocol_type().len());
        let name = allocated(2 * size_of::<usize>() + name.len());
        GROUP_BYTES + name + listing + self.members.bytes() + self.offsets.bytes()
    }
}

#[derive(Default)]
pub(super) struct GroupTable {
    groups: BTreeMap<Rc<str>, Box<Group>>,
    deadlines: Deadlines,
    index: OffsetIndex,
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

    /// Runs `work` on a group. A missing group is created in `partition`, and kept only if `work`
    /// leaves state in it.
    pub fn update<R>(
        &mut self,
        name: &str,
        partition: usize,
        work: impl FnOnce(&mut Group, &mut OffsetIndex) -> R,
    ) -> R {
        let group = match self.groups.get_mut(name) {
            Some(group) => group,
            None => self.groups.entry(name.into()).or_insert_with_key(|name| {
                Box::new(Group {
                    members: Membership::new(name),
                    offsets: Offsets::new(name),
                    uncommitted: Uncommitted::default(),
                    partition,
                    is_loading: false,
                    deadline: None,
                    bytes: 0,
                })
            }),
        };
        let result = work(group, &mut self.index);
        if !group.refresh(&mut self.deadlines, &mut self.bytes) {
            self.groups.remove(name);
        }
        result
    }

    pub fn update_all(&mut self, mut work: impl FnMut(&mut Group, &mut OffsetIndex)) {
        self.groups.retain(|_, group| {
            work(group, &mut self.index);
            group.refresh(&mut self.deadlines, &mut self.bytes)
        });
    }

    /// Drops the groups of a partition from memory.
    pub fn forget(&mut self, partition: usize) {
        self.update_all(|group, index| {
            if group.partition == partition {
                group.clear(index);
            }
        });
    }

    /// Commits or drops a producer's pending offsets in the groups that its marker covers.
    pub fn end_transaction(
        &mut self,
        producer_id: i64,
        commit: bool,
        is_covered: impl Fn(&Group) -> bool,
    ) {
        let mut previous = None;
        while let Some(name) = self.index.next_pending_group(producer_id, previous.as_deref()) {
            if self.get(&name).is_some_and(&is_covered) {
                self.update(&name, 0, |group, index| {
                    group.offsets.end_transaction(producer_id, commit, index);
                });
            }
            previous = Some(name);
        }
    }

    /// Runs `work` on each group that has offsets for this topic name.
    pub fn update_readers(
        &mut self,
        topic: &str,
        mut work: impl FnMut(&mut Group, &mut OffsetIndex),
    ) {
        let (topic, mut previous) = (Rc::from(topic), None);
        while let Some(name) = self.index.next_reader(&topic, previous) {
            self.update(&name, 0, &mut work);
            previous = Some(name);
        }
    }
}
