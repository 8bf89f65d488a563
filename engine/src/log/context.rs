//! The context in which the parts of a log plan their next operations.

use std::path::Path;

use super::config::LogConfig;
use super::op_sink::OpSink;
use crate::io::buffers::Pool;
use crate::policy::FlushPolicy;
use crate::policy::prealloc::Prealloc;
use crate::types::Micros;

/// The time at which a log needs its next call of `Partition::plan`.
#[derive(Debug)]
pub(super) struct Wakeup {
    is_soon: bool,
    /// An append or a commit has changed the journal's tail, which may need no plan.
    has_tail_news: bool,
    deadline: Micros,
}

impl Wakeup {
    /// A newly opened log needs a plan at once.
    pub fn new() -> Wakeup {
        Wakeup { is_soon: true, has_tail_news: false, deadline: Micros::NEVER }
    }

    /// Requests a plan in the next event-loop iteration.
    pub fn soon(&mut self) {
        self.is_soon = true;
    }

    /// Like [`Wakeup::soon`], but `Partition::skip_plan` may waive this request.
    pub fn for_tail(&mut self) {
        self.has_tail_news = true;
    }

    /// Clears a request of [`Wakeup::for_tail`]. Returns false if there is another request.
    pub fn waive(&mut self) -> bool {
        self.has_tail_news = false;
        !self.is_soon
    }

    /// Requests a plan at `time`, or earlier.
    pub fn at(&mut self, time: Micros) {
        self.deadline = self.deadline.min(time);
    }

    /// Clears all requests at the start of a plan. Parts that need another one must ask again.
    pub fn reset(&mut self) {
        *self = Wakeup { is_soon: false, has_tail_news: false, deadline: Micros::NEVER };
    }

    pub fn is_soon(&self) -> bool {
        self.is_soon || self.has_tail_news
    }

    pub fn deadline(&self) -> Micros {
        self.deadline
    }
}

/// The progress of a log's shutdown.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum CloseState {
    /// No shutdown was requested.
    Open,
    /// The last writes, flushes and index files are in progress.
    Flushing,
    /// The descriptors are being closed.
    ClosingFiles { clean: bool },
    /// `clean` is true if all records and indexes are durable.
    Closed { clean: bool },
}

/// The arguments of one plan. The parts push their operations to `out`.
pub(super) struct Context<'a> {
    pub now: Micros,
    pub dir: &'a Path,
    pub config: &'a LogConfig,
    /// The flush policy in force. During a change of policy, this is the stricter one.
    pub policy: FlushPolicy,
    /// The preallocation method in force, never `Auto`.
    pub prealloc: Prealloc,
    pub closing: CloseState,
    /// No append is waiting to be written, and no write is in flight.
    pub is_idle: bool,
    pub pool: &'a Pool,
    pub out: &'a mut OpSink,
    pub wake: &'a mut Wakeup,
}

impl Context<'_> {
    /// Returns true if the log is closing, so that no new background work may start.
    pub fn is_closing(&self) -> bool {
        self.closing != CloseState::Open
    }

    /// Returns true if the log is closing and fully written: the active segment is final.
    pub fn is_ending(&self) -> bool {
        self.closing == CloseState::Flushing && self.is_idle
    }
}
