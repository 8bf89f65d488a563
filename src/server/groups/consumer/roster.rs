//! A group's members, with heap accounting and indexes, so that a heartbeat never scans the group.
//! Every change goes through [`Roster::update`], which maintains them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::member::{Holders, Member, settings_bytes};
use super::partitions::{Grant, PartitionId};
use crate::messages::groups_mailbox::allocated;
use crate::metadata::rights::Rights;
use crate::server::groups::budget::{btree_bytes, btree_entry_bytes};
use crate::server::state_store::MonotonicMs;

/// The size of a member's entries in the three maps.
const ENTRIES_BYTES: usize = size_of::<(Rc<str>, Box<Member>)>()
    + size_of::<(MonotonicMs, Rc<str>)>()
    + size_of::<(String, Rc<str>)>();
/// Heap overhead per member, beyond its id, settings, rights and partitions.
pub(super) const MEMBER_BYTES: usize =
    allocated(size_of::<Member>()) + 4 * allocated(1) + btree_entry_bytes(ENTRIES_BYTES);
/// The heap size of a partition that is in a target and has a holder.
pub(super) const PARTITION_BYTES: usize = size_of::<PartitionId>()
    + size_of::<Grant>()
    + btree_entry_bytes(size_of::<(PartitionId, u32)>());
/// An emptied `BTreeMap` keeps its last node.
const EMPTY_BYTES: usize = btree_bytes(1, ENTRIES_BYTES + size_of::<(PartitionId, u32)>());

#[derive(Default)]
pub(super) struct Roster {
    members: BTreeMap<Rc<str>, Box<Member>>,
    deadlines: BTreeSet<(MonotonicMs, Rc<str>)>,
    /// The member id of each instance id.
    instances: BTreeMap<String, Rc<str>>,
    holders: Holders,
    /// The number of partitions in all targets.
    targeted: usize,
    members_bytes: usize,
}

impl Roster {
    pub fn len(&self) -> usize {
        self.members.len()
    }

    pub fn get(&self, id: &str) -> Option<&Member> {
        self.members.get(id).map(|member| &**member)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Rc<str>, &Member)> {
        self.members.iter().map(|(id, member)| (id, &**member))
    }

    pub fn by_instance(&self, instance: &str) -> Option<(&Rc<str>, &Member)> {
        let id = self.instances.get(instance)?;
        Some((id, self.get(id)?))
    }

    pub fn first_deadline(&self) -> Option<&(MonotonicMs, Rc<str>)> {
        self.deadlines.first()
    }

    /// A partition counts in full once it is in a target, so that granting it needs no memory.
    pub fn partitions(&self) -> usize {
        self.targeted.max(self.holders.len())
    }

    pub fn bytes(&self) -> usize {
        EMPTY_BYTES + self.members_bytes + PARTITION_BYTES * self.partitions()
    }

    /// Runs `work` on a member, which is created if it is missing.
    pub fn update<R>(&mut self, id: &str, work: impl FnOnce(&mut Member, &mut Holders) -> R) -> R {
        let (id, mut member) = self.take(id).unwrap_or_else(|| (id.into(), Box::default()));
        let result = work(&mut member, &mut self.holders);
        self.put(id, member);
        result
    }

    /// Removes a member, and frees its partitions.
    pub fn remove(&mut self, id: &str) {
        if let Some((_, mut member)) = self.take(id) {
            member.set_assignment(&Default::default(), &mut self.holders);
        }
    }

    /// Gives a member an id that is not in use.
    pub fn rename(&mut self, old: &str, new: &str) {
        if let Some((_, member)) = self.take(old) {
            self.put(new.into(), member);
        }
    }

    fn take(&mut self, id: &str) -> Option<(Rc<str>, Box<Member>)> {
        let (id, member) = self.members.remove_entry(id)?;
        self.deadlines.remove(&(member.deadline(), Rc::clone(&id)));
        if let Some(instance) = &member.stored.instance_id
            && self.instances.get(instance) == Some(&id)
        {
            self.instances.remove(instance);
        }
        self.targeted -= member.target.len();
        self.members_bytes -= member_bytes(&id, &member);
        Some((id, member))
    }

    fn put(&mut self, id: Rc<str>, member: Box<Member>) {
        self.deadlines.insert((member.deadline(), Rc::clone(&id)));
        self.instances.extend(member.stored.instance_id.clone().map(|it| (it, Rc::clone(&id))));
        self.targeted += member.target.len();
        self.members_bytes += member_bytes(&id, &member);
        self.members.insert(id, member);
    }
}

fn member_bytes(id: &str, member: &Member) -> usize {
    let rights = member.rights.as_ref().map_or(0, Rights::heap_bytes);
    MEMBER_BYTES + id.len() + member.peer.len() + settings_bytes(&member.stored) + rights
}
