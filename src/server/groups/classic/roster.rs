//! A classic group's members and issued member ids, with the sums and indexes that spare a request
//! a scan of the group. Every change goes through a method that maintains them.

use std::collections::BTreeMap;

use super::member::Member;
use crate::messages::groups_mailbox::{allocated, string_bytes};
use crate::server::groups::budget::btree_bytes;
use crate::server::groups::round::MonotonicMs;

#[derive(Default)]
pub(super) struct ClassicRoster {
    members: BTreeMap<String, Member>,
    /// Member ids that were issued but have not joined yet, with their expiry times.
    pending_ids: BTreeMap<String, MonotonicMs>,
    /// The member id of each instance id.
    instances: BTreeMap<String, String>,
    /// The number of members that support each protocol, and that have each rebalance timeout.
    protocols: BTreeMap<String, usize>,
    timeouts: BTreeMap<i32, usize>,
    sums: Sums,
    /// The heap bytes of the strings that the maps have beside their members.
    key_bytes: usize,
    /// No session or pending id expires before this time. A heartbeat leaves it as it is.
    expires_from: Option<MonotonicMs>,
}

#[derive(Default)]
struct Sums {
    bytes: usize,
    assignment_bytes: usize,
    joining: usize,
    owing_sync: usize,
}

impl Sums {
    fn apply(&mut self, member: &Member, operator: fn(usize, usize) -> usize) {
        let assignment_bytes = allocated(member.stored.assignment.capacity());
        self.bytes = operator(self.bytes, member.bytes());
        self.assignment_bytes = operator(self.assignment_bytes, assignment_bytes);
        self.joining = operator(self.joining, member.joining.is_some().into());
        self.owing_sync = operator(self.owing_sync, member.owes_sync.into());
    }

    fn update<R>(&mut self, member: &mut Member, work: impl FnOnce(&mut Member) -> R) -> R {
        self.apply(member, usize::strict_sub);
        let result = work(member);
        self.apply(member, usize::strict_add);
        result
    }
}

impl ClassicRoster {
    pub fn len(&self) -> usize {
        self.members.len()
    }

    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub fn get(&self, id: &str) -> Option<&Member> {
        self.members.get(id)
    }

    pub fn values(&self) -> impl Iterator<Item = &Member> {
        self.members.values()
    }

    pub fn by_instance(&self, instance: &str) -> Option<&String> {
        self.instances.get(instance)
    }

    /// The number of members that support a protocol.
    pub fn supporters(&self, protocol: &str) -> usize {
        self.protocols.get(protocol).copied().unwrap_or(0)
    }

    pub fn longest_rebalance_timeout(&self) -> Option<i32> {
        self.timeouts.keys().next_back().copied()
    }

    pub fn have_all_joined(&self) -> bool {
        self.sums.joining == self.len()
    }

    pub fn is_sync_owed(&self) -> bool {
        self.sums.owing_sync > 0
    }

    /// Adds a member, in place of any with its id.
    pub fn insert(&mut self, member: Member) {
        let id = member.stored.member_id.clone();
        self.remove(&id);
        if let Some(instance) = &member.stored.group_instance_id
            && !self.instances.contains_key(instance)
        {
            self.key_bytes += allocated(instance.len()) + allocated(id.len());
            self.instances.insert(instance.clone(), id.clone());
        }
        for name in member.protocol_names() {
            let count = self.protocols.entry(name.to_owned()).or_default();
            self.key_bytes += if *count == 0 { allocated(name.len()) } else { 0 };
            *count += 1;
        }
        *self.timeouts.entry(member.rebalance_timeout()).or_default() += 1;
        self.sums.apply(&member, usize::strict_add);
        self.expires_from = earlier(self.expires_from, member.expires_at());
        self.members.insert(id, member);
    }

    pub fn remove(&mut self, id: &str) -> Option<Member> {
        let member = self.members.remove(id)?;
        if let Some(instance) = &member.stored.group_instance_id
            && self.instances.get(instance).is_some_and(|holder| holder == id)
        {
            self.key_bytes -= allocated(instance.len()) + allocated(id.len());
            self.instances.remove(instance);
        }
        for name in member.protocol_names() {
            if decrement(&mut self.protocols, name) {
                self.key_bytes -= allocated(name.len());
            }
        }
        decrement(&mut self.timeouts, &member.rebalance_timeout());
        self.sums.apply(&member, usize::strict_sub);
        Some(member)
    }

    pub fn remove_where(&mut self, is_out: impl Fn(&Member) -> bool) -> Vec<Member> {
        let out = self.values().filter(|member| is_out(member));
        let ids: Vec<String> = out.map(|member| member.stored.member_id.clone()).collect();
        ids.iter().filter_map(|id| self.remove(id)).collect()
    }

    /// `work` must leave the member's ids, protocols and timeouts as they are.
    pub fn update<R>(&mut self, id: &str, work: impl FnOnce(&mut Member) -> R) -> Option<R> {
        let member = self.members.get_mut(id)?;
        let result = self.sums.update(member, work);
        self.expires_from = earlier(self.expires_from, member.expires_at());
        Some(result)
    }

    /// Like [`ClassicRoster::update`], for each member.
    pub fn update_all(&mut self, mut work: impl FnMut(&mut Member)) {
        self.members.values_mut().for_each(|member| self.sums.update(member, &mut work));
        self.find_first_expiry();
    }

    pub fn pending_ids(&self) -> usize {
        self.pending_ids.len()
    }

    pub fn is_pending(&self, id: &str) -> bool {
        self.pending_ids.contains_key(id)
    }

    pub fn add_pending(&mut self, id: String, until: MonotonicMs) {
        self.key_bytes += string_bytes(&id);
        self.pending_ids.insert(id, until);
        self.expires_from = earlier(self.expires_from, Some(until));
    }

    /// Returns false if the id was not pending.
    pub fn remove_pending(&mut self, id: &str) -> bool {
        let removed = self.pending_ids.remove_entry(id);
        self.key_bytes -= removed.as_ref().map_or(0, |(id, _)| string_bytes(id));
        removed.is_some()
    }

    /// The time at which [`ClassicRoster::expire`] may first find something.
    pub fn expires_from(&self) -> Option<MonotonicMs> {
        self.expires_from
    }

    /// Drops the expired pending ids, and returns the members whose sessions have expired.
    pub fn expire(&mut self, now: MonotonicMs) -> Vec<Member> {
        for (id, _) in self.pending_ids.extract_if(.., |_, until| *until <= now) {
            self.key_bytes -= string_bytes(&id);
        }
        let expired = self.remove_where(|member| member.expires_at().is_some_and(|at| at <= now));
        self.find_first_expiry();
        expired
    }

    fn find_first_expiry(&mut self) {
        let sessions = self.members.values().filter_map(Member::expires_at);
        self.expires_from = sessions.chain(self.pending_ids.values().copied()).min();
    }

    pub fn bytes(&self) -> usize {
        let maps = btree_bytes(self.members.len(), size_of::<(String, Member)>())
            + btree_bytes(self.pending_ids.len(), size_of::<(String, MonotonicMs)>())
            + btree_bytes(self.instances.len(), size_of::<(String, String)>())
            + btree_bytes(self.protocols.len(), size_of::<(String, usize)>())
            + btree_bytes(self.timeouts.len(), size_of::<(i32, usize)>());
        maps + self.key_bytes + self.sums.bytes
    }

    pub fn assignment_bytes(&self) -> usize {
        self.sums.assignment_bytes
    }

    /// An emptied `BTreeMap` keeps its last node, which `bytes` does not count.
    pub fn release_empty_maps(&mut self) {
        if self.members.is_empty() {
            (self.members, self.protocols, self.timeouts) = Default::default();
        }
        if self.pending_ids.is_empty() {
            self.pending_ids = BTreeMap::new();
        }
        if self.instances.is_empty() {
            self.instances = BTreeMap::new();
        }
    }
}

fn earlier(one: Option<MonotonicMs>, other: Option<MonotonicMs>) -> Option<MonotonicMs> {
    one.into_iter().chain(other).min()
}

/// Returns true if the count has reached 0, which removes the key.
fn decrement<K, Q>(counts: &mut BTreeMap<K, usize>, key: &Q) -> bool
where
    K: Ord + std::borrow::Borrow<Q>,
    Q: Ord + ?Sized,
{
    let count = counts.get_mut(key).expect("it was counted");
    *count -= 1;
    *count == 0 && counts.remove(key).is_some()
}
