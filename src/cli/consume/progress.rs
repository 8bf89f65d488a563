//! The positions up to which `ringlog consume` has printed each partition. The group's thread
//! commits them, and the signal handler turns them into a resume hint.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ringlog_client::Position;

use crate::cli::output::resume_hint;

/// For each partition, the next offset and the leader epoch of the record before it.
pub(super) type Positions = BTreeMap<u32, (i64, i32)>;

#[derive(Clone, Default)]
pub(super) struct ReadProgress(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    positions: Positions,
    /// Number of records that may still be printed.
    left: u64,
    /// The partitions whose position the server has confirmed.
    confirmed: BTreeSet<u32>,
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

    /// The positions that are safe to commit: a start offset may be invalid until it is fetched.
    pub(super) fn confirmed(&self) -> Positions {
        let state = self.lock();
        state.confirmed.iter().map(|partition| (*partition, state.positions[partition])).collect()
    }

    pub(super) fn clear(&self) {
        *self.lock() = State::default();
    }

    /// Notes that all records before these positions have been written to standard output.
    pub(super) fn printed(&self, positions: &[Position], left: u64) {
        let mut state = self.lock();
        for &Position { partition, offset, epoch } in positions {
            let known = state.positions.entry(partition).or_insert((offset, epoch));
            if offset >= known.0 {
                *known = (offset, epoch);
            }
            state.confirmed.insert(partition);
        }
        state.left = left;
    }

    /// The sentence that says how to resume; empty if nothing was read.
    pub(super) fn resume_hint(&self, is_single: bool, has_count: bool, has_epoch: bool) -> String {
        let state = self.lock();
        if state.confirmed.is_empty() {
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
