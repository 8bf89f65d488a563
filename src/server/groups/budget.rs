//! Divides the coordinator's memory. All sizes are heap bytes, including `malloc`'s overhead.
//!
//! | Share | For                                                                       |
//! |-------|---------------------------------------------------------------------------|
//! | 8/16  | offsets and members                                                       |
//! | 1/16  | headroom for rebalances of existing members                               |
//! | 2/16  | requests in the mailbox                                                   |
//! | 1/16  | transactional ids, which have a limit of their own                        |
//! | 4/16  | the round's records and responses, and the work on one request or a load  |
//!
//! A request may also use the free part of the share for offsets and members.

use crate::server::state_store::BUFFER_BYTES;

/// A round stops taking requests when its records and responses reach this size.
pub(super) const ROUND_BYTES: usize = BUFFER_BYTES;
/// A round's memory beyond the current request: vectors may be half empty, and a batch is copied
/// when sent.
const ROUND_RESERVE_BYTES: usize = 3 * BUFFER_BYTES + 2 * ROUND_BYTES;
/// Most classic requests scan all members of their group, hence this limit.
pub(super) const MEMBERS_MAX: usize = 10_000;
/// The length limit of the names of groups, members, instances and protocols.
pub(super) const NAME_BYTES_MAX: usize = 1024;
/// The last clause of every out-of-memory message.
pub(super) const ADVICE: &str = "give the server more memory, or delete groups that are unused";

#[derive(Copy, Clone, Debug)]
pub(super) struct Budget {
    total_bytes: usize,
}

impl Budget {
    pub fn new(total_bytes: usize) -> Budget {
        Budget { total_bytes }
    }

    fn sixteenths(self, count: usize) -> usize {
        self.total_bytes / 16 * count
    }

    /// The limit for new members and offsets.
    pub fn state_bytes(self) -> usize {
        self.sixteenths(8)
    }

    /// The higher limit for rebalances of existing members, so that their groups keep working.
    pub fn state_bytes_max(self) -> usize {
        self.sixteenths(9)
    }

    pub fn queue_bytes(self) -> usize {
        self.sixteenths(2)
    }

    /// The limit for one group's members. A rebalance holds up to four more copies of them.
    pub fn members_bytes_max(self) -> usize {
        self.sixteenths(1)
    }

    /// The memory left for a group whose members use `members_bytes` of the `state_bytes`.
    pub fn member_room(self, state_bytes: usize, members_bytes: usize) -> MemberRoom {
        let left = |all_max: usize, own_max: usize| {
            all_max.saturating_sub(state_bytes).min(own_max.saturating_sub(members_bytes))
        };
        MemberRoom {
            // A quarter is reserved for assignments.
            for_new_bytes: left(self.state_bytes(), self.members_bytes_max() / 4 * 3),
            for_known_bytes: left(self.state_bytes_max(), self.members_bytes_max()),
            work_bytes: self.work_bytes(state_bytes),
        }
    }

    /// The limit for the matches of patterns, which are part of the share for work.
    pub fn matches_bytes(self) -> usize {
        self.sixteenths(1) / 4
    }

    /// Likewise, the limit for watching partitions that have no committed offset.
    pub fn uncommitted_bytes(self) -> usize {
        self.sixteenths(1) / 4
    }

    /// The limit for a loaded batch. By default, ringlog and Kafka write up to 1 MiB.
    pub fn load_bytes_max(self) -> usize {
        self.sixteenths(1).max(1 << 20) + (64 << 10)
    }

    /// The memory left for one request when offsets and members use `state_bytes`.
    pub fn work_bytes(self, state_bytes: usize) -> usize {
        let reserved = self.queue_bytes() + self.sixteenths(1) + ROUND_RESERVE_BYTES;
        self.total_bytes.saturating_sub(state_bytes + reserved)
    }
}

#[derive(Copy, Clone, Debug)]
pub(super) struct MemberRoom {
    pub for_new_bytes: usize,
    /// For members that the group has already, and for assignments.
    pub for_known_bytes: usize,
    /// For temporary use.
    pub work_bytes: usize,
}

/// A request or its response does not fit into the remaining memory.
#[derive(Copy, Clone, Debug)]
pub(super) struct TooLarge;

/// Accounts for the parts of a response before they are built.
pub(super) struct ResponseBudget {
    left_bytes: usize,
}

impl ResponseBudget {
    pub fn new(left_bytes: usize) -> ResponseBudget {
        ResponseBudget { left_bytes }
    }

    /// A part needs its size once as a value, and up to twice more in growing vectors.
    pub fn charge(&mut self, bytes: usize) -> Result<(), TooLarge> {
        self.left_bytes = self.left_bytes.checked_sub(3 * bytes).ok_or(TooLarge)?;
        Ok(())
    }
}

/// An upper bound of a `BTreeMap`'s heap size. A node holds 5 to 11 entries.
pub(super) const fn btree_bytes(entries: usize, entry_bytes: usize) -> usize {
    if entries == 0 { 0 } else { (4 + entries) * btree_entry_bytes(entry_bytes) }
}

/// The amortized heap size of one `BTreeMap` entry.
pub(super) const fn btree_entry_bytes(entry_bytes: usize) -> usize {
    (11 * entry_bytes + 48).div_ceil(4)
}
