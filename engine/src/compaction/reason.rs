//! The reasons why compaction retains or removes a record, and counts by reason.

/// The reason for the decision on one record.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Retained: the latest record of its key.
    Newest,
    /// Retained: beyond the range that the key map covers.
    Later,
    /// Retained: a tombstone before its delete horizon.
    Tombstone,
    /// Retained: a transaction marker or other control record that is still needed.
    Marker,
    /// Retained: the record has no key, so none replaces it. Kafka removes it.
    NoKey,
    /// Removed: a later record has the same key.
    Replaced,
    /// Removed: a tombstone past its delete horizon.
    Deleted,
    /// Removed: part of an aborted transaction.
    Aborted,
    /// Removed: the marker of a transaction that has no records left.
    MarkerOver,
}

impl Reason {
    pub const ALL: [Reason; 9] = [
        Reason::Newest,
        Reason::Later,
        Reason::Tombstone,
        Reason::Marker,
        Reason::NoKey,
        Reason::Replaced,
        Reason::Deleted,
        Reason::Aborted,
        Reason::MarkerOver,
    ];

    pub fn stays(self) -> bool {
        !matches!(self, Reason::Replaced | Reason::Deleted | Reason::Aborted | Reason::MarkerOver)
    }

    pub fn text(self) -> &'static str {
        match self {
            Reason::Newest => "the newest of its key in the closed segments",
            Reason::Later => "behind the part that is compacted now",
            Reason::Tombstone => "deletes its key, and readers still have time to see that",
            Reason::Marker => "the end of a transaction that is still in the log",
            Reason::Replaced => "a newer record has its key",
            Reason::Deleted => "deleted its key long enough ago",
            Reason::Aborted => "its transaction was aborted",
            Reason::NoKey => "it has no key, so no record replaces it",
            Reason::MarkerOver => "the end of a transaction of which nothing is left",
        }
    }
}

/// Number of records by reason.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally([u64; Reason::ALL.len()]);

impl Tally {
    pub fn count(&mut self, reason: Reason) {
        self.0[reason as usize] += 1;
    }

    pub fn of(&self, reason: Reason) -> u64 {
        self.0[reason as usize]
    }

    fn sum(&self, stays: bool) -> u64 {
        Reason::ALL.iter().filter(|one| one.stays() == stays).map(|one| self.of(*one)).sum()
    }

    pub fn kept(&self) -> u64 {
        self.sum(true)
    }

    pub fn removed(&self) -> u64 {
        self.sum(false)
    }
}
