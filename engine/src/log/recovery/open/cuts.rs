//! The steps of recovery that cut segments or tails. Bytes are only cut if a side file can keep
//! them; otherwise the log becomes read-only.

use super::Recovery;
use crate::format::name::FileKind;
use crate::io::Io;
use crate::log::durable::marks::Mark;
use crate::log::recovery::cursor::FileCursor;
use crate::log::recovery::listing::{DirListing, LogFiles};
use crate::log::recovery::{Fault, OpenError, RecoveryCut, cut, path_of};
use crate::log::segments::segment::SegmentInit;
use crate::types::Offset;

impl<I: Io> Recovery<'_, '_, I> {
    /// Cuts empty first files that compaction did not leave, if the log is known to start later.
    pub(super) fn cut_stray_files(&mut self, listing: &mut DirListing) -> Result<(), OpenError> {
        while let [first, second, ..] = &listing.logs[..] {
            let begun = self.params.log_start.max(self.params.recovery_point);
            let after = self.params.clean || begun >= Some(second.base);
            if first.len > 0 || !after || self.gaps.allows_empty(self.fs, self.dir, first)? {
                break;
            }
            let (base, fault) = (first.base, Fault::Stray);
            let side_file = Some(cut::cut_segment(self.fs, self.dir, base, fault.reason())?);
            let path = path_of(self.dir, base, FileKind::Log);
            self.report.cuts.push(RecoveryCut { path, pos: 0, bytes: 0, fault, side_file });
            listing.logs.remove(0);
        }
        Ok(())
    }

    /// Cuts first segments without a valid batch, unless compaction has emptied them.
    pub(super) fn cut_empty_front(&mut self, logs: &[LogFiles]) -> Result<(), OpenError> {
        let is_empty = |first: &&SegmentInit| first.end.pos == 0 && first.damage.is_empty();
        while self.segments.len() > 1
            && !self.report.read_only
            && let Some(base) = self.segments.front().filter(is_empty).map(|first| first.base)
        {
            if let Some(log) = logs.iter().find(|log| log.base == base && log.len == 0)
                && self.gaps.allows_empty(self.fs, self.dir, log)?
            {
                break;
            }
            let path = path_of(self.dir, base, FileKind::Log);
            if let Some(file) = self.segments.pop_front().and_then(|first| first.file) {
                self.fs.close(file).map_err(OpenError::io("closing", &path))?;
            }
            self.cut_segment(base, 0, Fault::Stray)?;
        }
        Ok(())
    }

    /// Cuts these segments, newest first, so that a crash leaves no hole.
    pub(super) fn cut_segments(
        &mut self,
        logs: &[LogFiles],
        fault: Fault,
    ) -> Result<(), OpenError> {
        logs.iter().rev().try_for_each(|log| self.cut_segment(log.base, log.len, fault))
    }

    /// Cuts one segment, and reports it. Without space for the side file, the segment stays.
    fn cut_segment(&mut self, base: Offset, bytes: u64, fault: Fault) -> Result<(), OpenError> {
        let mut side_file = None;
        if self.reserve_side_bytes(bytes) {
            let saved = cut::cut_segment(self.fs, self.dir, base, fault.reason());
            side_file = self.unless_full(saved)?;
        }
        let path = path_of(self.dir, base, FileKind::Log);
        self.report.cuts.push(RecoveryCut { path, pos: 0, bytes, fault, side_file });
        Ok(())
    }

    pub(super) fn cut_tail(
        &mut self,
        base: Offset,
        cursor: &FileCursor,
        end: Mark,
        fault: Fault,
    ) -> Result<(), OpenError> {
        let bytes = cursor.used_len() - end.pos;
        let at = cut::CutPoint { base, pos: end.pos, reason: fault.reason() };
        let mut side_file = None;
        if !self.report.read_only && self.reserve_side_bytes(bytes) {
            let saved = cut::cut_tail(self.fs, self.dir, at, cursor.file, cursor.used_len());
            side_file = self.unless_full(saved)?;
        }
        let path = path_of(self.dir, base, FileKind::Log);
        self.report.cuts.push(RecoveryCut { path, pos: end.pos, bytes, fault, side_file });
        self.needs_new_epoch = true;
        Ok(())
    }

    /// Charges `bytes` to `cut_bytes_max`. Once that fails, this recovery cuts nothing more.
    fn reserve_side_bytes(&mut self, bytes: u64) -> bool {
        let kept = self.side_file_bytes.saturating_add(bytes);
        if self.report.aside_full || (bytes > 0 && kept > self.params.config.cut_bytes_max) {
            self.report.aside_full = true;
            self.report.read_only = true;
            return false;
        }
        self.side_file_bytes = kept;
        true
    }

    /// Restarts the log, empty, at its checkpointed start offset if it ends before that.
    pub(super) fn restart_if_before_start(&mut self) -> Result<(), OpenError> {
        let Some(log_start) = self.params.log_start else { return Ok(()) };
        if self.end().is_none_or(|end| end >= log_start) {
            return Ok(());
        }
        while let Some(segment) = self.segments.pop_back() {
            let path = path_of(self.dir, segment.base, FileKind::Log);
            if let Some(file) = segment.file {
                self.fs.close(file).map_err(OpenError::io("closing", &path))?;
            }
            self.cut_segment(segment.base, segment.end.pos, Fault::BeforeStart { log_start })?;
        }
        // The checkpoint may be wrong, so these segments are saved instead of deleted.
        let below = std::mem::take(&mut self.below);
        self.cut_segments(&below, Fault::BeforeStart { log_start })?;
        tracing::error!(
            dir = %self.dir.display(), %log_start,
            "the log ended before its start offset: it begins again there, empty"
        );
        self.producers.start_over(log_start);
        self.needs_new_epoch = true;
        Ok(())
    }
}
