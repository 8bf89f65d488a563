//! The positions up to which `ringlog consume` has printed each partition. The signal handler turns
//! them into a resume hint.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ringlog_client::Position;

use crate::cli::output::{is_hung_up, resume_hint};

/// For each partition, the next offset and the leader epoch of the record before it.
pub(super) type Positions = BTreeMap<u32, (i64, i32)>;

#[derive(Clone, Default)]
pub(super) struct ReadProgress(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    positions: Positions,
    /// Number of records that may still be printed.
    left: u64,
    /// True once a fetch has succeeded. Until then a start offset may be invalid.
    is_confirmed: bool,
}

impl ReadProgress {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn start_at(&self, partition: u32, position: (i64, i32)) {
        self.lock().positions.insert(partition, position);
    }

    pub(super) fn positions(&self) -> Positions {
        self.lock().positions.clone()
    }

    /// Replaces all positions by a group's offsets.
    pub(super) fn reset(&self, to: &[Position]) {
        let positions = to.iter().map(|one| (one.partition, (one.offset, one.epoch))).collect();
        *self.lock() = State { positions, ..State::default() };
    }

    /// Notes that all records before these positions have been written to standard output. A
    /// position never moves back: one that would is raised to the known one.
    pub(super) fn printed(&self, positions: &mut [Position], left: u64) {
        let mut state = self.lock();
        for Position { partition, offset, epoch } in positions {
            let known = state.positions.entry(*partition).or_insert((*offset, *epoch));
            if *offset >= known.0 {
                *known = (*offset, *epoch);
            }
            (*offset, *epoch) = *known;
            state.is_confirmed = true;
        }
        state.left = left;
    }

    /// The sentence that says how to resume; empty if nothing was read. A reader that has gone may
    /// have left printed records unread, which these positions would skip.
    pub(super) fn resume_hint(&self, is_single: bool, has_count: bool, has_epoch: bool) -> String {
        let state = self.lock();
        if !state.is_confirmed || is_hung_up() {
            return String::new();
        }
        let mut with = Vec::new();
        match state.positions.first_key_value() {
            Some((_, (offset, epoch))) if is_single && state.positions.len() == 1 => {
                with.push(("--offset", offset.to_string()));
                if has_epoch && *epoch >= 0 {
                    with.push(("--epoch", epoch.to_string()));
                }
            }
            _ => {
                let each =
                    state.positions.iter().map(|(one, (offset, _))| format!("{one}:{offset}"));
                with.push(("--offset", each.collect::<Vec<_>>().join(",")));
            }
        }
        if has_count {
            with.push(("--count", state.left.to_string()));
        }
        let without = ["--offset", "-o", "--time", "--epoch", "--count", "-c", "-n"];
        format!(" To go on: `{}`", resume_hint::command(&without, &with))
    }
}
