//! Long polling: a fetch with fewer than `min_bytes` waits for more, and holds no file meanwhile.
//!
//! It watches its partitions and remembers how many bytes each has for it. A change costs one
//! lookup in the partition that changed, a *probe*. All parts are looked up again only when the
//! probes show that the reply is due.

use std::collections::HashMap;

use super::locate::locate;
use super::request::{Fetch, PartResult, PartSpec, Phase};
use super::tasks::Task;
use super::{Came, Fetches};
use crate::io::Io;
use crate::shard::context::ShardRefs;
use crate::shard::kafka::fetch::session_part;
use crate::shard::kafka::session::Observation;
use crate::shard::partitions::watchers::{Watch, Watcher};

/// The state of a fetch's wait. A partition is known here by its slot in the fetch session, or
/// without one by the number of its part.
#[derive(Debug, Default)]
pub(crate) struct Wait {
    /// True once the fetch has registered its deadline and its watchers.
    is_registered: bool,
    /// The partitions whose watcher has fired, and which were not probed since.
    changed: Vec<u32>,
    probe: Option<(u32, PartSpec)>,
    /// The bytes that the fetch would get, for each partition that has any, and their sum.
    available: HashMap<u32, u32>,
    available_bytes: u64,
}

impl Wait {
    /// The part that is being probed.
    pub fn probe(&self) -> Option<PartSpec> {
        self.probe.map(|(_, part)| part)
    }
}

impl Fetches {
    /// Handles the watchers that have fired. Each waiting fetch is polled once, after all of them.
    pub fn notify<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, watchers: &mut Vec<Watcher>) {
        for watcher in watchers.drain(..) {
            let (id, slot) = match watcher {
                Watcher::Fetch { id, part } => (Some(id), part),
                Watcher::Session { id, slot } => (self.sessions.notify(id, slot), slot),
            };
            let Some(id) = id else { continue };
            let Some(Task::Fetch(fetch)) = self.tasks.get(id) else { continue };
            fetch.wait.changed.push(slot);
            if matches!(fetch.phase, Phase::LongPolling) {
                fetch.phase = Phase::Probing;
                self.resumed.push(id);
            }
        }
        for at in 0..self.resumed.len() {
            self.step(refs, self.resumed[at], None);
        }
        self.resumed.clear();
    }

    /// Begins or continues the wait, after all parts were looked up and had too few records.
    pub(super) fn park<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, id: u32, fetch: &mut Fetch) {
        refs.cx.metrics.count(|sum| sum.fetches_parked += 1);
        let is_first = !std::mem::replace(&mut fetch.wait.is_registered, true);
        if is_first {
            self.tasks.wake_at(fetch.deadline, id);
        }
        fetch.wait.available.clear();
        fetch.wait.available_bytes = fetch.total_bytes();
        let needs_watchers = is_first || fetch.session_id().is_some();
        for at in 0..fetch.parts_found() {
            let observation = fetch.observation(at);
            if let Some((range, _)) = fetch.records(at) {
                let bytes = range.len as u32;
                fetch.wait.available.insert(observation.slot, bytes);
            }
            // A partition may have changed while the lookup of a later part waited for the disk.
            if needs_watchers && !self.watch(refs, id, fetch, observation) {
                fetch.wait.changed.push(observation.slot);
            }
        }
        fetch.forget_found();
        fetch.phase = Phase::Probing;
    }

    /// Returns false if the partition has changed since it was observed.
    fn watch<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &Fetch,
        observation: Observation,
    ) -> bool {
        let is_running = |id| self.tasks.is_live(id);
        if let Some(session) = fetch.session_id() {
            return self.sessions.session(session).watch(observation, refs.partitions, is_running);
        }
        let Observation { slot, handle, offsets, .. } = observation;
        let watcher = Watcher::Fetch { id, part: slot };
        refs.partitions.watch(Watch { handle, offsets, watcher }, is_running)
    }

    /// Probes the partitions that have changed. Is ready when the response is due.
    pub(super) fn probe<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        id: u32,
        fetch: &mut Fetch,
        mut came: Option<Came>,
    ) -> bool {
        let now = refs.cx.events.now();
        while let Some((slot, part)) = fetch.wait.probe.or_else(|| self.next_probe(refs, fetch)) {
            fetch.wait.probe = Some((slot, part));
            let Some(found) = locate(refs, id, fetch, came.take()) else { return false };
            fetch.end_lookup();
            fetch.wait.probe = None;
            let observation = found.observation(slot, part.handle);
            if !self.watch(refs, id, fetch, observation) {
                // The lookup has failed. Nothing would notify the fetch, so it waits no longer.
                fetch.deadline = now;
                return true;
            }
            let wait = &mut fetch.wait;
            wait.available_bytes -= u64::from(wait.available.remove(&slot).unwrap_or(0));
            wait.available_bytes += u64::from(found.bytes());
            let bytes_wanted = fetch.spec.min_bytes.min(fetch.spec.max_bytes.max(1));
            if found.cannot_grow() || wait.available_bytes >= u64::from(bytes_wanted) {
                return true;
            }
            if let PartResult::Range { .. } = found {
                wait.available.insert(slot, found.bytes());
            }
        }
        fetch.phase = Phase::LongPolling;
        now >= fetch.deadline
    }

    /// A partition that is no longer served here ends the wait.
    fn next_probe<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> Option<(u32, PartSpec)> {
        let slot = fetch.wait.changed.pop()?;
        let part = match fetch.session_id() {
            Some(session) => session_part(&refs.cx, self.sessions.session(session), slot),
            None => fetch.spec.parts.get(slot as usize).copied(),
        };
        if part.is_none() {
            fetch.deadline = refs.cx.events.now();
        }
        Some((slot, part?))
    }
}
