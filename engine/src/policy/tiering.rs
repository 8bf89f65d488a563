//! The settings of tiered storage for one log. `log::remote` and `log::retention` act on them.

use super::retention::RetentionLimits;

/// What a topic's settings ask of the object store.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub enum TieringMode {
    /// Segments are copied, and evicted by the local retention.
    Copy,
    /// Nothing is copied or evicted. Earlier copies stay readable until retention deletes them, so
    /// that a lost setting or a changed default loses no records.
    #[default]
    Keep,
    /// The copies are deleted, and the log start offset advances to the first local segment.
    Delete,
}

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct TieringConfig {
    /// The server runs with `--remote`.
    pub has_store: bool,
    pub mode: TieringMode,
    /// The age at which a copied segment is evicted. Negative means never.
    pub local_retention_ms: i64,
    /// The size to which eviction trims the local segments. Negative means unlimited.
    pub local_retention_bytes: i64,
}

impl Default for TieringConfig {
    fn default() -> Self {
        TieringConfig {
            has_store: false,
            mode: TieringMode::default(),
            local_retention_ms: -2,
            local_retention_bytes: -2,
        }
    }
}

impl TieringConfig {
    /// Returns true if the log's new records are copied to an object store.
    pub fn copies(&self) -> bool {
        self.has_store && self.mode == TieringMode::Copy
    }

    /// The limits for eviction. They apply under any `cleanup.policy` that does not compact,
    /// because eviction removes no record from the log.
    pub(crate) fn local_limits(&self) -> RetentionLimits {
        RetentionLimits {
            deletes: true,
            retention_ms: self.local_retention_ms,
            counts_from_arrival: false,
            retention_bytes: self.local_retention_bytes,
        }
    }
}
