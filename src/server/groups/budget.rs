//! Divides the memory of the groups' thread. All sizes are heap bytes, with `malloc`'s overhead.
//!
//! | Share | For                                                                       |
//! |-------|---------------------------------------------------------------------------|
//! | 8/16  | offsets and members                                                       |
//! | 1/16  | more of the same, only for rebalances of members that are there already   |
//! | 2/16  | requests in the mailbox                                                   |
//! | 5/16  | the round's records and responses, and the work on one request or a load  |
//!
//! The work on a request may also use what the offsets and members leave free.

use crate::server::state_store::BUFFER_BYTES;

/// A round takes no further requests when its records and responses have this many bytes.
pub(super) const ROUND_BYTES: usize = BUFFER_BYTES;
/// Memory for one round beside the request in progress: vectors may be half empty, and a batch is
/// copied when it is sent.
const ROUND_RESERVE_BYTES: usize = 3 * BUFFER_BYTES + 2 * ROUND_BYTES;
/// The end of each message about memory.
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

    /// Beyond this, no member and no offset is added.
    pub fn state_bytes(self) -> usize {
        self.sixteenths(8)
    }

    /// Known members may rebalance up to this bound, so that their groups continue.
    pub fn state_bytes_max(self) -> usize {
        self.sixteenths(9)
    }

    pub fn queue_bytes(self) -> usize {
        self.sixteenths(2)
    }

    /// The members of one group. A rebalance holds up to four more copies of them.
    pub fn members_bytes_max(self) -> usize {
        self.sixteenths(1)
    }

    /// A batch that is loaded. Those that ringlog and brokers write by default have up to 1 MiB.
    pub fn load_bytes_max(self) -> usize {
        self.sixteenths(1).max(1 << 20) + (64 << 10)
    }

    /// The memory for one request while the offsets and members take `state_bytes`.
    pub fn work_bytes(self, state_bytes: usize) -> usize {
        self.total_bytes.saturating_sub(state_bytes + self.queue_bytes() + ROUND_RESERVE_BYTES)
    }
}

/// A request or its response does not fit the memory that is left.
#[derive(Copy, Clone, Debug)]
pub(super) struct TooLarge;

/// Counts the parts of a response before they are built.
pub(super) struct ResponseBudget {
    left_bytes: usize,
}

impl ResponseBudget {
    pub fn new(left_bytes: usize) -> ResponseBudget {
        ResponseBudget { left_bytes }
    }

    /// A part takes its bytes once as a value, and up to twice more in vectors that grow.
    pub fn charge(&mut self, bytes: usize) -> Result<(), TooLarge> {
        self.left_bytes = self.left_bytes.checked_sub(3 * bytes).ok_or(TooLarge)?;
        Ok(())
    }
}

/// An upper bound of the nodes of a `BTreeMap`. A node has 5 to 11 entries.
pub(super) const fn btree_bytes(entries: usize, entry_bytes: usize) -> usize {
    if entries == 0 {
        0
    } else {
        4 * btree_entry_bytes(entry_bytes) + entries * btree_entry_bytes(entry_bytes)
    }
}

/// One entry's share of that, in a large map.
pub(super) const fn btree_entry_bytes(entry_bytes: usize) -> usize {
    (11 * entry_bytes + 48).div_ceil(4)
}
