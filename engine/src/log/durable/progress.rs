//! The watermarks of one segment: staged, written, flushed, journaled and visible.

use std::ops::Range;

use super::marks::Mark;
use crate::types::Micros;

/// An `fdatasync` in flight. It only covers the writes that had completed at its submission.
#[derive(Copy, Clone, Debug)]
struct Flush {
    until: Mark,
    /// The file was truncated before the submission, so the flush also covers its size.
    covers_size: bool,
}

#[derive(Debug)]
pub(in crate::log) struct Progress {
    staged: Mark,
    written: Mark,
    flushed: Mark,
    /// The end of the bytes that were handed to the journal, and of those that are durable there.
    /// Both may be ahead of `written`.
    journaled: Mark,
    committed: Mark,
    /// Write-back was started for the bytes before this position.
    written_back: u64,
    visible: Mark,
    flush: Option<Flush>,
    /// All writes after this position used `RWF_DSYNC`.
    plain_until: u64,
    /// The completion time of the oldest write that no submitted flush covers.
    oldest_unflushed: Option<Micros>,
    /// The file was truncated, and no flush has covered its new size yet.
    is_size_unflushed: bool,
}

impl Progress {
    /// Creates the state of a segment that is flushed up to `end`.
    pub fn on_disk(end: Mark) -> Progress {
        Progress {
            staged: end,
            written: end,
            flushed: end,
            journaled: end,
            committed: end,
            written_back: end.pos,
            visible: end,
            flush: None,
            plain_until: end.pos,
            oldest_unflushed: None,
            is_size_unflushed: false,
        }
    }

    #[inline]
    pub fn staged(&self) -> Mark {
        self.staged
    }

    #[inline]
    pub fn written(&self) -> Mark {
        self.written
    }

    #[inline]
    pub fn flushed(&self) -> Mark {
        self.flushed
    }

    /// The end of the bytes that survive a power failure, in the segment or in the journal.
    #[inline]
    pub fn durable(&self) -> Mark {
        self.flushed.max(self.committed)
    }

    /// The end of the bytes that cannot be rolled back.
    #[inline]
    pub fn kept(&self) -> Mark {
        self.written.max(self.journaled)
    }

    /// The end of the bytes that readers may see.
    #[inline]
    pub fn visible(&self) -> Mark {
        self.visible
    }

    /// Returns true if no flush is in flight.
    pub fn is_idle(&self) -> bool {
        let Progress {
            flush,
            staged: _,
            written: _,
            flushed: _,
            journaled: _,
            committed: _,
            written_back: _,
            visible: _,
            plain_until: _,
            oldest_unflushed: _,
            is_size_unflushed: _,
        } = self;
        flush.is_none()
    }

    /// Returns true if all staged bytes and the file's size are flushed.
    pub fn is_flushed(&self) -> bool {
        self.flushed == self.staged && !self.is_size_unflushed
    }

    /// Notes a truncation, which needs another flush. One that is already in flight does not count.
    pub fn note_truncated(&mut self) {
        self.is_size_unflushed = true;
        if let Some(flush) = &mut self.flush {
            flush.covers_size = false;
        }
    }

    pub(super) fn is_size_unflushed(&self) -> bool {
        self.is_size_unflushed
    }

    pub(super) fn oldest_unflushed(&self) -> Option<Micros> {
        self.oldest_unflushed
    }

    #[inline]
    pub(super) fn stage(&mut self, end: Mark) {
        self.staged = end;
    }

    /// Notes that the writes up to `to` have completed, with `RWF_DSYNC` if `is_durable`.
    pub(super) fn write(&mut self, to: Mark, is_durable: bool, now: Micros) {
        assert!(to.pos >= self.written.pos, "a segment's written bytes moved back");
        assert!(to.pos <= self.staged.pos, "a segment is written past what was staged");
        if is_durable && self.flushed == self.written {
            self.flushed = to;
        } else {
            self.oldest_unflushed.get_or_insert(now);
        }
        if !is_durable {
            self.plain_until = to.pos;
        }
        self.written = to;
    }

    pub(super) fn begin_commit(&mut self, end: Mark) {
        self.journaled = end;
    }

    pub(super) fn end_commit(&mut self, end: Mark) {
        self.committed = end;
    }

    /// Returns the whole units whose write-back should start now, once there are `bytes_min`.
    pub(super) fn begin_write_back(
        &mut self,
        bytes_min: u64,
        unit_bytes: u64,
    ) -> Option<Range<u64>> {
        let range = self.written_back..self.written.pos / unit_bytes * unit_bytes;
        (range.end >= range.start + bytes_min).then(|| {
            self.written_back = range.end;
            range
        })
    }

    /// The written bytes that a power failure could lose.
    pub(super) fn volatile_bytes(&self) -> u64 {
        self.written.pos.saturating_sub(self.durable().pos)
    }

    /// The written bytes whose write-back has not started.
    pub(super) fn dirty_bytes(&self) -> u64 {
        self.written.pos.saturating_sub(self.written_back.max(self.flushed.pos))
    }

    pub(super) fn begin_flush(&mut self) {
        self.written_back = self.written.pos;
        let covers_size = self.is_size_unflushed;
        self.flush = Some(Flush { until: self.written, covers_size });
        self.oldest_unflushed = None;
    }

    /// Ends the flush in flight, successful or not, and returns the mark that it was to cover.
    pub(super) fn end_flush(&mut self) -> Mark {
        let flush = self.flush.take().expect("a completion belongs to a flush");
        self.is_size_unflushed &= !flush.covers_size;
        flush.until
    }

    /// Notes a successful flush up to `until`. If only `RWF_DSYNC` writes follow, it covers all.
    pub(super) fn note_flushed(&mut self, until: Mark) {
        if until.pos > self.flushed.pos {
            self.flushed = until;
        }
        if self.flushed.pos >= self.plain_until && self.flushed != self.written {
            self.flushed = self.written;
            self.oldest_unflushed = None;
        }
    }

    /// Skips deleted records whose flush has failed, so that nothing waits for them.
    pub(super) fn skip_failed_flush(&mut self, until: Mark) {
        self.flushed = until;
    }

    pub(super) fn advance_visible(&mut self, to: Mark) {
        if to.pos > self.visible.pos {
            self.visible = to;
        }
    }

    /// Rolls back the bytes that are neither written nor journaled. The caller then truncates and
    /// syncs the file.
    pub(super) fn roll_back(&mut self) {
        assert!(self.flush.is_none(), "no rollback while a flush is in flight");
        self.staged = self.kept();
        self.is_size_unflushed = false;
    }

    /// Notes that the rollback has truncated and synced the file.
    pub(super) fn rolled_back(&mut self) {
        self.flushed = self.written;
        self.oldest_unflushed = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Offset;

    /// A log may change its flush method while plain writes wait for their flush.
    #[test]
    fn a_flush_covers_later_dsync_writes_but_no_plain_ones() {
        let mark = |pos: u64| Mark { end: Offset::new(pos as i64).unwrap(), pos };
        let mut progress = Progress::on_disk(mark(0));
        progress.stage(mark(100));
        let flush = |progress: &mut Progress, writes: &[(u64, bool)]| {
            progress.begin_flush();
            writes.iter().for_each(|(to, durable)| progress.write(mark(*to), *durable, Micros(1)));
            let until = progress.end_flush();
            progress.note_flushed(until);
            progress.flushed()
        };
        progress.write(mark(10), false, Micros(1));
        assert_eq!(flush(&mut progress, &[(20, true), (30, true)]), mark(30));
        progress.write(mark(40), false, Micros(1));
        progress.write(mark(50), true, Micros(1));
        assert_eq!(progress.flushed(), mark(30), "a durable write covers no plain one before it");
        assert_eq!(flush(&mut progress, &[(60, true), (70, false), (80, true)]), mark(50));
        assert_eq!(flush(&mut progress, &[]), mark(80));
        progress.write(mark(90), true, Micros(1));
        assert_eq!(progress.flushed(), mark(90));
    }
}
