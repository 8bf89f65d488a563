//! Keeps the files of a deleted or stopped log open while responses are still sent from them. A
//! response that ended early would cost its client the connection, with the acks behind it.

use crate::io::{Io, Op};
use crate::log::SharedFile;
use crate::shard::event_loop::EventLoop;
use crate::shard::event_loop::label::Label;
use crate::types::Micros;

/// The last reader may let go after an iteration's check, so an idle shard checks again.
const CHECK_INTERVAL: Micros = Micros(100_000);
/// A consumer that has stopped reading must not keep a deleted topic's disk space.
const LINGER_MAX: Micros = Micros(30_000_000);

#[derive(Default)]
pub(super) struct LingeringFiles {
    /// Each file, and the time at which it is closed in any case.
    files: Vec<(SharedFile, Micros)>,
    checked_at: Micros,
}

impl LingeringFiles {
    pub fn keep(&mut self, files: Vec<SharedFile>, now: Micros) {
        self.files.extend(files.into_iter().map(|file| (file, now.plus(LINGER_MAX))));
    }

    /// Returns true if `op` is a close that [`LingeringFiles::close_unread`] will submit instead.
    #[inline]
    pub fn postpones(&self, op: &Op) -> bool {
        matches!(op, Op::Close { file } if self.files.iter().any(|(kept, _)| kept.id() == *file))
    }

    #[inline]
    pub fn next_deadline(&self) -> Micros {
        if self.files.is_empty() { Micros::NEVER } else { self.checked_at.plus(CHECK_INTERVAL) }
    }

    #[inline]
    pub fn close_unread<I: Io>(&mut self, events: &mut EventLoop<I>) {
        if !self.files.is_empty() {
            self.checked_at = events.now();
            let now = self.checked_at;
            for (file, _) in self.files.extract_if(.., |(it, end)| !it.is_shared() || now >= *end) {
                events.submit(Op::Close { file: file.id() }, Label::Ignore);
            }
        }
    }
}
