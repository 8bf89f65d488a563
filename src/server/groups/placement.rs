//! Tells which groups are unavailable: those in a partition that is not loaded, and those that did
//! not fit into memory. Such a group must never look like a new one without offsets.

use std::hash::{DefaultHasher, Hasher};

use ringlog_kafka::Request;
use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::budget::{ADVICE, NAME_BYTES_MAX};
use super::table::GroupTable;
use crate::server::state_store::StatePlacement;

const FILTER_BITS: usize = 1 << 21;

/// A 256 KiB Bloom filter of group names, with one hash function.
#[derive(Default)]
pub(super) struct NameFilter(Vec<u64>);

impl NameFilter {
    /// Returns a name's word index and bit mask.
    fn bit(name: &str) -> (usize, u64) {
        let mut hasher = DefaultHasher::new();
        hasher.write(name.as_bytes());
        let bit = hasher.finish() as usize % FILTER_BITS;
        (bit / 64, 1 << (bit % 64))
    }

    pub fn insert(&mut self, name: &str) {
        let (word, mask) = NameFilter::bit(name);
        self.0.resize(FILTER_BITS / 64, 0);
        self.0[word] |= mask;
    }

    pub fn contains(&self, name: &str) -> bool {
        !self.is_empty() && {
            let (word, mask) = NameFilter::bit(name);
            self.0[word] & mask != 0
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A lower bound of the number of names.
    pub fn len(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}

pub(super) struct Placement {
    pub partitions: StatePlacement,
    /// Stored groups that did not fit into memory. A group that is in the table is complete.
    pub oversized: NameFilter,
}

impl Placement {
    pub fn new(partitions: usize) -> Placement {
        let partitions = StatePlacement::new(OFFSETS_TOPIC, "consumer groups", partitions);
        Placement { partitions, oversized: NameFilter::default() }
    }

    /// The partition of a group, or the reason why the group cannot be served.
    pub fn locate(&self, name: &str, table: &GroupTable) -> Result<usize, String> {
        if let Some(group) = table.get(name) {
            return Ok(group.partition);
        }
        let partition =
            self.partitions.locate(name).map_err(|why| format!("the group is in {why}"))?;
        if self.oversized.contains(name) {
            return Err(format!("the group is stored, but does not fit into memory: {ADVICE}"));
        }
        Ok(partition)
    }

    pub fn why_unavailable(&self, name: &str, table: &GroupTable) -> Option<String> {
        let why = self.locate(name, table).err()?;
        let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
        Some(format!("group {name:?} is not served: {why}"))
    }

    /// Returns the reason why a group in the request cannot be served.
    pub fn find_unavailable(&self, request: &Request, table: &GroupTable) -> Option<String> {
        let check = |name: &String| self.why_unavailable(name, table);
        match request {
            Request::OffsetFetch(request) if request.groups.is_empty() => check(&request.group_id),
            Request::OffsetFetch(request) => {
                request.groups.iter().find_map(|one| check(&one.group_id))
            }
            Request::DescribeGroups(request) => request.groups.iter().find_map(check),
            Request::DeleteGroups(request) => request.groups_names.iter().find_map(check),
            request => changed_group(request).and_then(check),
        }
    }

    /// True if every stored group is in the table.
    pub fn is_complete(&self) -> bool {
        self.partitions.is_complete() && self.oversized.is_empty()
    }
}

/// The group of a request that modifies exactly one.
fn changed_group(request: &Request) -> Option<&String> {
    match request {
        Request::JoinGroup(request) => Some(&request.group_id),
        Request::SyncGroup(request) => Some(&request.group_id),
        Request::Heartbeat(request) => Some(&request.group_id),
        Request::LeaveGroup(request) => Some(&request.group_id),
        Request::OffsetCommit(request) => Some(&request.group_id),
        Request::TxnOffsetCommit(request) => Some(&request.group_id),
        Request::OffsetDelete(request) => Some(&request.group_id),
        _ => None,
    }
}
