//! Long polling: a fetch with fewer than `min_bytes` waits for more, and holds no file meanwhile.
//!
//! The fetch watches its partitions and remembers how many bytes each has for it. A change costs
//! one lookup in that partition, a *probe*. All parts are looked up again only when the probes show
//! that the response is due.
//!
//! A fetch that lacks a remote chunk waits in the same way, and is also woken by the download.

use std::task::{Poll, ready};

use super::Fetches;
use super::locate::poll_part;
use super::part::{Observation, PartResult};
use super::request::{Fetch, Phase};
use super::tasks::Task;
use crate::io::{Completion, Io};
use crate::protocol::fetch::FetchPart;
use crate::shard::partitions::watchers::{Watch, Watcher};
use crate::shard::refs::ShardRefs;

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
            self.poll_task(refs, self.resumed[at], None);
        }
        self.resumed.clear();
    }

    /// Resumes the tasks whose download has ended.
    #[inline]
    pub fn receive_downloads<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>) {
        let Some(cache) = &mut self.chunks else { return };
        cache.receive(&mut refs.cx, &mut self.resumed);
        let now = refs.cx.events.now();
        for id in self.resumed.drain(..) {
            match self.tasks.get(id) {
                // A fetch that is busy with another part sees this time before it sleeps.
                Some(Task::Fetch(fetch)) => {
                    fetch.remote_wait.iter_mut().for_each(|wait| wait.retry_at = now);
                }
                Some(Task::Search(_)) => {}
                None => continue,
            }
            self.tasks.wake_at(now, id);
        }
    }

    /// Begins or continues the wait, after all parts were looked up and had too few records.
    pub(super) fn park<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, fetch: &mut Fetch) {
        if let Some(wait) = fetch.remote_wait {
            refs.cx.metrics.count(|sum| sum.remote_waits += 1);
            self.tasks.wake_at(wait.retry_at, fetch.id);
            if wait.is_blocking {
                fetch.clear_results();
                fetch.phase = Phase::Probing;
                return;
            }
        } else {
            refs.cx.metrics.count(|sum| sum.fetches_parked += 1);
        }
        let is_first = !std::mem::replace(&mut fetch.wait.is_registered, true);
        if is_first {
            self.tasks.wake_at(fetch.deadline, fetch.id);
        }
        fetch.wait.available.clear();
        fetch.wait.available_bytes = fetch.total_bytes();
        let needs_watchers = is_first || fetch.session_id().is_some();
        for at in 0..fetch.results.len() {
            let observation = fetch.observation(at);
            if let Some((range, _)) = fetch.results[at].records() {
                fetch.wait.available.insert(observation.slot, range.len as u32);
            }
            // A partition may have changed while the lookup of a later part waited for the disk.
            if needs_watchers && !self.watch(refs, fetch, observation) {
                fetch.wait.changed.push(observation.slot);
            }
        }
        fetch.clear_results();
        fetch.phase = Phase::Probing;
    }

    /// Returns false if the partition has changed since it was observed.
    fn watch<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &Fetch,
        observation: Observation,
    ) -> bool {
        let is_running = |id| self.tasks.is_live(id);
        if let Some(session) = fetch.session_id() {
            return self.sessions.session(session).watch(observation, refs.partitions, is_running);
        }
        let Observation { slot, handle, offsets, .. } = observation;
        let watcher = Watcher::Fetch { id: fetch.id, part: slot };
        refs.partitions.watch(Watch { handle, offsets, watcher }, is_running)
    }

    /// Probes the partitions that have changed. Is ready when the response is due.
    pub(super) fn poll_probes<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,

        fetch: &mut Fetch,
        mut done: Option<Completion>,
    ) -> Poll<()> {
        let now = refs.cx.events.now();
        while let Some((slot, part)) = fetch.wait.probe.or_else(|| self.next_probe(refs, fetch)) {
            fetch.wait.probe = Some((slot, part));
            let (chunks, reads) = (self.chunks.as_deref_mut(), &mut self.disk_reads);
            let found = ready!(poll_part(refs, chunks, reads, fetch, done.take()));
            fetch.end_lookup();
            fetch.wait.probe = None;
            let observation = found.observation(slot, part.handle);
            if !self.watch(refs, fetch, observation) {
                // The lookup has failed. Nothing would notify the fetch, so it waits no longer.
                fetch.deadline = now;
                return Poll::Ready(());
            }
            let bytes_wanted = fetch.bytes_wanted().min(u64::from(fetch.spec.max_bytes.max(1)));
            let wait = &mut fetch.wait;
            wait.available_bytes -= u64::from(wait.available.remove(&slot).unwrap_or(0));
            wait.available_bytes += u64::from(found.bytes());
            if found.cannot_grow() || wait.available_bytes >= bytes_wanted {
                return Poll::Ready(());
            }
            if let PartResult::Range { .. } = found {
                wait.available.insert(slot, found.bytes());
            }
        }
        fetch.phase = Phase::LongPolling;
        if now >= fetch.wakes_at() { Poll::Ready(()) } else { Poll::Pending }
    }

    /// A partition that is no longer served here ends the wait.
    fn next_probe<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        fetch: &mut Fetch,
    ) -> Option<(u32, FetchPart)> {
        let slot = fetch.wait.changed.pop()?;
        let part = match fetch.session_id() {
            Some(id) => self.sessions.session(id).part(slot, refs.cx.catalogue, refs.cx.config.id),
            None => fetch.spec.parts.get(slot as usize).copied(),
        };
        if part.is_none() {
            (fetch.deadline, fetch.remote_wait) = (refs.cx.events.now(), None);
        }
        Some((slot, part?))
    }
}
