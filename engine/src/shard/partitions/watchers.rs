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
    /// The newest watcher, which spares a single reader the cache miss on `earlier`.
    last: Option<Watcher>,
    earlier: Vec<Watcher>,
    /// The partition and the offsets of its log at its last plan. `None` once the log is replaced.
    planned: Option<(Handle, LogOffsets)>,
    /// The latest leader epoch of that log, which does not change while it is open.
    latest_epoch: Option<i32>,
    /// The partition was being closed at its last plan, so `planned` is not for new readers.
    is_closing: bool,
    /// The log knows that it has a reader.
    has_told_log: bool,
}

impl Watchers {
    /// The offsets of the partition `handle` at its last plan, if it was open then.
    #[inline]
    pub fn offsets(&self, handle: Handle) -> Option<&LogOffsets> {
        let (planned, offsets) = self.planned.as_ref()?;
        (*planned == handle && !self.is_closing).then_some(offsets)
    }

    #[inline]
    pub fn is_latest_epoch(&self, handle: Handle, epoch: i32) -> bool {
        self.latest_epoch == Some(epoch) && self.offsets(handle).is_some()
    }

    /// Returns true if the offsets have changed.
    #[inline]
    pub fn notify_if_changed(
        &mut self,
        partition: &OpenPartition,
        woken: &mut Vec<Watcher>,
    ) -> bool {
        let planned = (partition.handle(), LogOffsets::of(partition.log()));
        if self.planned.is_none() {
            self.latest_epoch = partition.log().leader_epochs().last().map(|one| one.epoch);
        }
        let has_changed = self.planned.replace(planned) != Some(planned);
        self.is_closing = partition.closing() != Closing::No;
        if has_changed {
            self.fire(woken);
        }
        has_changed
    }

    #[inline]
    fn fire(&mut self, woken: &mut Vec<Watcher>) {
        if !self.earlier.is_empty() {
            woken.append(&mut self.earlier);
        }
        if let Some(last) = self.last.take() {
            woken.push(last);
        }
    }

    /// Fires all watchers, because the log is closed or replaced.
    pub fn notify(&mut self, woken: &mut Vec<Watcher>) {
        std::mem::take(self).fire(woken);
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
        let is_live = |one: &Watcher| match *one {
            Watcher::Fetch { id, .. } => is_running(id),
            Watcher::Session { .. } => true,
        };
        let Some(last) = self.last.replace(watcher).filter(is_live) else { return };
        if self.earlier.len() == self.earlier.capacity() {
            self.earlier.retain(is_live);
            self.earlier.reserve(self.earlier.len());
        }
        self.earlier.push(last);
    }

    pub fn remove(&mut self, watcher: Watcher) {
        self.last.take_if(|last| *last == watcher);
        self.earlier.retain(|one| *one != watcher);
        if self.earlier.len() < self.earlier.capacity() / 4 {
            self.earlier.shrink_to(2 * self.earlier.len());
        }
    }
}
