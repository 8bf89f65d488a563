//! Tracks the members of the consumer protocol whose removal may or may not be stored.
//!
//! After a failed flush, a reload sees only the durable records, but the next start may find the
//! others too. A heartbeat must not renew the session of a member that those would remove, because
//! its partitions could then go to another member while it still reads them.

use std::collections::BTreeSet;

use super::round::{Removal, Round, RoundResult};
use super::table::GroupTable;

/// Keeps the memory bounded while a partition fails for a long time.
const REMOVALS_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct RemovalsInDoubt(BTreeSet<Removal>);

impl RemovalsInDoubt {
    pub fn note_round(&mut self, result: &mut RoundResult) {
        for removal in result.removals.drain(..) {
            if !result.failures.contains_key(&removal.partition) {
                self.0.remove(&removal);
            } else if self.0.len() < REMOVALS_MAX {
                self.0.insert(removal);
            }
        }
    }

    /// Removes the member again if it is in doubt, so that its response awaits that flush.
    pub fn repeat(
        &mut self,
        group: &str,
        member: &str,
        table: &mut GroupTable,
        round: &mut Round<'_>,
    ) {
        if self.0.is_empty() {
            return;
        }
        let Some(partition) = table.get(group).map(|group| group.partition) else { return };
        if self.0.remove(&Removal { partition, group: group.into(), member: member.into() }) {
            round.select(Some(partition));
            // The member is unknown if the reload has seen its removal.
            let _ = table.update(group, partition, |it, _| it.members.leave(member, None, round));
        }
    }
}
