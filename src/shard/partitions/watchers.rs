//! Change notification for readers. A waiting fetch or a fetch session registers a one-shot watcher
//! with a partition, and gets it back when the offsets that readers see have moved, or when the log
//! is closed or replaced. So readers never poll partitions in which nothing happens.
//!
//! The watchers of all partitions lie in one table, with a copy of each log's offsets. A fetch
//! passes its idle partitions there, and does not touch their much larger logs.

use super::{Closing, OpenPartition};
use crate::log::{Partition, View};
use crate::types::Handle;

/// The offsets of a log that a fetch response reports.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogOffsets {
    pub start: i64,
    pub high_watermark: i64,
    pub last_stable: i64,
}

impl LogOffsets {
    /// Differs from the offsets of every log.
    pub const UNKNOWN: LogOffsets = LogOffsets { start: -1, high_watermark: -1, last_stable: -1 };

    #[inline]
    pub fn of(log: &Partition) -> LogOffsets {
        LogOffsets {
            start: log.log_start().get(),
            high_watermark: log.high_watermark().get(),
            last_stable: log.last_stable().get(),
        }
    }

    /// The offset behind the last record that a reader with this view may see.
    pub fn end(self, view: View) -> i64 {
        match view {
            View::Uncommitted => self.high_watermark,
            View::Committed => self.last_stable,
        }
    }
}

/// The reader to notify of a change, and its own number for the partition.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Watcher {
    Fetch { id: u32, part: u32 },
    Session { id: i32, slot: u32 },
}

/// A request to be notified as soon as a partition's offsets differ from `offsets`.
#[derive(Copy, Clone, Debug)]
pub(in crate::shard) struct Watch {
    pub handle: Handle,
    pub offsets: LogOffsets,
    pub watcher: Watcher,
}

/// The watchers of one partition.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    list: Vec<Watcher>,
    /// The partition and the offsets of its log at its last plan. `None` once the log is replaced.
    planned: Option<(Handle, LogOffsets)>,
    is_closing: bool,
    /// The log knows that it has a reader.
    has_told_log: bool,
}

impl Watchers {
    /// The offsets of the partition `handle` at its last plan, if it was open then.
    #[inline]
    pub fn offsets(&self, handle: Handle) -> Option<LogOffsets> {
        let (planned, offsets) = self.planned?;
        (planned == handle && !self.is_closing).then_some(offsets)
    }

    /// Returns true if the offsets have changed.
    #[inline]
    pub fn notify_if_changed(
        &mut self,
        partition: &OpenPartition,
        woken: &mut Vec<Watcher>,
    ) -> bool {
        let planned = (partition.handle(), LogOffsets::of(partition.log()));
        let has_changed = self.planned.replace(planned) != Some(planned);
        self.is_closing = partition.closing() != Closing::No;
        if has_changed && !self.list.is_empty() {
            woken.append(&mut self.list);
        }
        has_changed
    }

    /// Fires all watchers, because the log is closed or replaced.
    pub fn notify(&mut self, woken: &mut Vec<Watcher>) {
        woken.append(&mut std::mem::take(self).list);
    }

    /// Returns true the first time for each log.
    #[inline]
    pub fn note_reader(&mut self) -> bool {
        !std::mem::replace(&mut self.has_told_log, true)
    }

    /// Fetches that end leave their watchers behind. The last one is replaced, which suffices for
    /// one consumer. The others are dropped when the list is full, in amortized constant time.
    #[inline]
    pub fn add(&mut self, watcher: Watcher, is_running: impl Fn(u32) -> bool) {
        if let Some(last) = self.list.last_mut()
            && matches!(*last, Watcher::Fetch { id, .. } if !is_running(id))
        {
            *last = watcher;
            return;
        }
        if self.list.len() == self.list.capacity() {
            self.list.retain(|one| match *one {
                Watcher::Fetch { id, .. } => is_running(id),
                Watcher::Session { .. } => true,
            });
            self.list.reserve(self.list.len());
        }
        self.list.push(watcher);
    }

    pub fn remove(&mut self, watcher: Watcher) {
        self.list.retain(|one| *one != watcher);
        if self.list.len() < self.list.capacity() / 4 {
            self.list.shrink_to(2 * self.list.len());
        }
    }
}
