//! Logs the findings of a recovery, one line each.

use std::path::Path;

use super::OpenReport;

impl OpenReport {
    pub(super) fn log(&self, dir: &Path) {
        for cut in &self.cuts {
            let (path, pos, bytes) = (cut.path.display(), cut.pos, cut.bytes);
            let kept = match &cut.side_file {
                Some(side) => side.display().to_string(),
                None if self.aside_full => "in place: cut-bytes-max reached".to_string(),
                None => "in place: no space".to_string(),
            };
            tracing::warn!(%path, pos, bytes, fault = %cut.fault, kept, "cut");
        }
        for damaged in &self.damage {
            let (path, fault) = (damaged.path.display(), damaged.fault);
            let damage = damaged.damage;
            let (pos, first, next) = (damage.pos, damage.first, damage.next);
            tracing::error!(
                %path, pos, %first, %next, %fault,
                "damage: these offsets are not served, all others are; see `ringlog repair`"
            );
        }
        let dir = dir.display();
        if let Some((end, point)) = self.shrunk {
            tracing::error!(
                %dir, %end, recovery_point = %point,
                "recovery point clamped to the log end offset: flushed records are lost; new \
                 records will reuse their offsets in a new leader epoch; to get the old ones back, \
                 restore the partition from a copy before appending"
            );
        }
        if let Some(lost) = &self.lost_front {
            tracing::error!(
                %dir, first = %lost.start, next = %lost.end,
                "the oldest segments were deleted while the server was stopped, so the log starts \
                 later; to get these records back, stop the server and copy their files back"
            );
        }
        if let Some(offset) = self.undecided {
            tracing::error!(
                %dir, offset,
                "the damage may hide how a transaction has ended, so read_committed consumers wait \
                 at this offset; stop the server, and copy the segment back or run `ringlog repair`"
            );
        }
        if self.aside_full {
            tracing::error!(
                %dir,
                "read-only: recovery's side files have reached --cut-bytes-max; inspect them with \
                 `ringlog cuts` and remove some; appends then resume automatically"
            );
        }
        if self.scanned_bytes > 0 || self.read_only {
            let (scanned, of, read_only) = (self.scanned_bytes, self.log_bytes, self.read_only);
            let (took_us, ready) = (self.took.0, self.ready_bytes);
            tracing::debug!(%dir, scanned, of, ready, took_us, read_only, "log recovered");
        }
    }
}
