//! Everything that a part of a log is given when it is asked for its next operations, and the
//! trouble that it may report when one of them failed.

use std::path::Path;

use super::config::LogConfig;
use super::health::Shortage;
use super::op_sink::OpSink;
use super::partition::close::Closing;
use crate::io::Errno;
use crate::io::buffers::Pool;
use crate::policy::FlushPolicy;
use crate::policy::prealloc::Prealloc;
use crate::types::Micros;

/// The time when a log wants to be asked for operations again.
#[derive(Debug)]
pub(super) struct Wake {
    is_soon: bool,
    deadline: Micros,
}

impl Wake {
    /// A log that was just opened wants its first turn at once.
    pub fn new() -> Wake {
        Wake { is_soon: true, deadline: Micros::NEVER }
    }

    /// Asks for another turn as soon as possible.
    pub fn soon(&mut self) {
        self.is_soon = true;
    }

    /// Asks for another turn at this time, if none comes earlier.
    pub fn at(&mut self, time: Micros) {
        self.deadline = self.deadline.min(time);
    }

    /// A turn begins: whoever wants another one has to ask again.
    pub fn begin_turn(&mut self) {
        *self = Wake { is_soon: false, deadline: Micros::NEVER };
    }

    pub fn is_soon(&self) -> bool {
        self.is_soon
    }

    pub fn deadline(&self) -> Micros {
        self.deadline
    }
}

/// One turn of a log: its parts put the operations that they want next into `out`.
pub(super) struct Turn<'a> {
    pub now: Micros,
    pub dir: &'a Path,
    pub config: &'a LogConfig,
    /// The flush policy in force: while one is replaced, the one that promises more.
    pub policy: FlushPolicy,
    /// The preallocation method in force; never `Auto`.
    pub prealloc: Prealloc,
    pub closing: Closing,
    /// No append is staged, and no write is under way.
    pub is_idle: bool,
    pub pool: &'a Pool,
    pub out: &'a mut OpSink,
    pub wake: &'a mut Wake,
}

impl Turn<'_> {
    /// The log is being closed: only what is under way is brought to its end.
    pub fn is_closing(&self) -> bool {
        self.closing != Closing::No
    }

    /// The log is being closed, and all its records are written: the active segment ends here.
    pub fn is_ending(&self) -> bool {
        self.closing == Closing::Flushing && self.is_idle
    }
}

/// An operation failed. The part says what that means; `Partition` does what follows from it.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// There was no space, descriptor or memory for it: staged appends are taken back, and later
    /// ones are taken again.
    Shortage(Shortage),
    /// Nobody knows what of it is on the disk: no more appends until a restart.
    Lost { segment: u32, pos: u64, errno: Errno },
}

impl Trouble {
    /// For a write, or for the creation of a file. A flush that fails is always `Lost`, also when
    /// the disk is full: the kernel may have marked the pages clean that it could not write.
    pub fn of(errno: Errno, segment: u32, pos: u64) -> Trouble {
        match Shortage::of(errno) {
            Some(shortage) => Trouble::Shortage(shortage),
            None => Trouble::Lost { segment, pos, errno },
        }
    }
}
