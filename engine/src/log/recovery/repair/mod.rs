//! Repairs the damaged segments of a log that no server has open.
//!
//! A survey delimits the damage, the caller offers copies of the damaged bytes, and the segments
//! are then rewritten. Empty batches take the place of what has no copy, as after compaction, so
//! the offsets stay contiguous and the log keeps its end. The damaged bytes go to side files.
//!
//! | File              | Purpose                                                      |
//! |-------------------|--------------------------------------------------------------|
//! | `survey.rs`       | finds the damaged ranges of each segment                     |
//! | `transactions.rs` | finds the transactions that they touch, and the lost markers |
//! | `keys.rs`         | finds the keys of a compacted log that lose their value      |
//! | `filler.rs`       | builds the batches that replace lost ones                    |
//! | `rewrite.rs`      | replaces a segment, safely against a crash                   |

mod filler;
mod keys;
mod rewrite;
mod survey;
mod transactions;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;

pub use keys::{LostKeys, lost_keys};
pub use rewrite::rewrite_segments;
pub use survey::survey;
pub use transactions::{TransactionLosses, transaction_losses};

use crate::format::batch::BatchHeader;
use crate::format::index::IndexLimits;
use crate::format::stored;
use crate::log::Damage;
use crate::types::Offset;
use transactions::TransactionEvent;

/// A log, and what its data directory has recorded about it.
#[derive(Clone, Debug)]
pub struct StoppedLog {
    pub dir: PathBuf,
    pub recovery_point: Option<Offset>,
    /// The server has stopped cleanly, so the last segment ends with its last batch.
    pub is_clean: bool,
    pub limits: IndexLimits,
    /// The base offsets of the segments that a journal will write to. Their batches must not move.
    pub journaled: BTreeSet<i64>,
}

#[derive(Debug)]
pub struct DamagedSegment {
    pub base: Offset,
    /// The size of its `.log`.
    pub len: u64,
    pub ranges: Vec<DamagedRange>,
    /// A journal has entries for it, so its damage is only made readable, and stays listed.
    pub is_journaled: bool,
    /// The offset after its last batch, and the position after the last byte that is kept.
    end: Offset,
    kept_len: u64,
    /// The base offset of the next segment.
    next_base: Option<Offset>,
    events: Vec<TransactionEvent>,
    /// A start has derived its `.txnindex` and the snapshot at its end across damage.
    is_guessed: bool,
}

#[derive(Debug)]
pub struct DamagedRange {
    pub damage: Damage,
    /// The range ends the log after a crash, so it may have had more offsets than `damage` says.
    pub is_open_ended: bool,
    /// The copy was made from the damaged bytes themselves.
    pub is_corrected: bool,
    /// What the damaged bytes begin with.
    header: Option<BatchHeader>,
    /// Valid batches that replace the first bytes, or all.
    copy: Vec<u8>,
    /// The offset after them.
    copy_end: Offset,
    /// The maximum timestamp of the batch before the range.
    timestamp: i64,
}

impl DamagedRange {
    /// Takes the batches at the start of `bytes` that fit this range. They are a copy of its bytes.
    pub fn offer_copy(&mut self, bytes: &[u8]) {
        let Damage { pos, end_pos, first, next, .. } = self.damage;
        let (mut len, mut end) = (0, first.get());
        for batch in stored::scan(bytes) {
            let fits = batch.header.base_offset >= end
                && (batch.header.next_offset() <= next.get() || self.is_open_ended)
                && (self.damage.is_cut_short()
                    || pos + (len + batch.bytes.len()) as u64 <= end_pos);
            if !fits || !batch.crc_ok() {
                break;
            }
            (len, end) = (len + batch.bytes.len(), batch.header.next_offset());
        }
        if let Some(end) = Offset::new(end).filter(|_| len > self.copy.len()) {
            (self.copy, self.copy_end) = (bytes[..len].to_vec(), end);
        }
    }

    /// The offsets that have a copy.
    pub fn restored(&self) -> Range<i64> {
        self.damage.first.get()..self.copy_end.get()
    }

    /// The offsets without a copy. Returns `None` if nothing is lost. They are empty if they are
    /// unknown, or if the damaged bytes were no part of the log.
    pub fn lost(&self) -> Option<Range<i64>> {
        let Damage { pos, end_pos, next, .. } = self.damage;
        let has_all_bytes = self.copy.len() as u64 >= (end_pos - pos).max(1);
        let is_whole = has_all_bytes
            && (self.copy_end >= next || self.is_corrected || !self.damage.is_cut_short());
        (!is_whole).then(|| self.copy_end.get()..next.max(self.copy_end).get())
    }
}

impl DamagedSegment {
    pub fn has_loss(&self) -> bool {
        self.ranges.iter().any(|range| range.lost().is_some())
    }

    /// Returns true if a rewrite has to wait for the journal's replay, because it would change
    /// nothing.
    pub fn awaits_replay(&self) -> bool {
        let changes = |range: &DamagedRange| range.damage.is_unreadable() || !range.copy.is_empty();
        self.is_journaled && !self.ranges.iter().any(changes)
    }
}
