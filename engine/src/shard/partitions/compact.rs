//! The shard's side of compaction: it describes a log to the cleaner's thread (in `server`), and
//! swaps in the segments that the cleaner has written.
//!
//! The cleaner works with a copy of the topic's settings. Config changes and the cleaner's requests
//! share one mailbox, so the shard knows when that copy is stale: it then swaps no segments,
//! and drops the next `Look`, which makes the cleaner fetch the settings again.

use std::sync::mpsc::SyncSender;

use super::Partitions;
use crate::compaction::{NewSegment, path_of};
use crate::format::name::{FileKind, FileState};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId, Io};
use crate::log::ClosedSegments;
use crate::messages::{CompactionOrder, LogToCompact};
use crate::shard::context::Context;
use crate::types::{Handle, Offset};

impl Partitions {
    /// Handles a request from the cleaner. If the partition is not open here, the reply channel is
    /// dropped, which the cleaner notices.
    pub fn compact<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        handle: Handle,
        order: CompactionOrder,
    ) {
        match order {
            CompactionOrder::Look { wants_producers, to } => {
                let journaled = self.first_journaled_segment(handle);
                let looked = self.with(handle, |partition| {
                    let log = partition.log_mut();
                    let end = log.swap_gate_mut().begin_pass(journaled).ok()?;
                    let producers = if wants_producers { log.last_batches() } else { Vec::new() };
                    Some(LogToCompact { closed: before(log.closed_segments(), end), producers })
                });
                answer(&to, looked.flatten());
            }
            CompactionOrder::Hold { old, to } => {
                let journaled = self.first_journaled_segment(handle);
                let has_begun = self.with(handle, |partition| {
                    let begun = partition.log_mut().begin_swap(&old, journaled);
                    if let Err(why) = begun {
                        tracing::debug!("{} is not compacted this time: {why}", partition.name());
                    }
                    begun.is_ok()
                });
                answer(&to, has_begun);
            }
            CompactionOrder::Exchange { old, new, to } => {
                let dir = self.with(handle, |partition| {
                    partition.log().swap_gate().check_settings().ok()?;
                    Some(partition.spec().dir.clone())
                });
                let Some(dir) = dir.flatten() else { return };
                // These files were just renamed, so opening them does not wait for the disk.
                let opened = cx.events.run_blocking(cx.pool, |fs| open_all(fs, &dir, new));
                let exchanged = match opened {
                    Ok(new) => {
                        self.with(handle, |partition| partition.log_mut().exchange(&old, new))
                    }
                    Err(errno) => {
                        tracing::warn!("{}: {errno}; not compacted this time", dir.display());
                        Some(false)
                    }
                };
                answer(&to, exchanged);
            }
            CompactionOrder::Release { are_named } => {
                // The log of a deleted topic needs the release too, or it cannot close.
                if let Some(slot) = self.find_any(handle)
                    && let Some(partition) = self.get(slot)
                {
                    partition.log_mut().release(are_named);
                    self.schedule(slot);
                }
            }
            CompactionOrder::Count(done) => cx.metrics.count(|sum| {
                sum.compactions += 1;
                sum.compaction_bytes_read += done.bytes_before;
                sum.compaction_bytes_freed += done.bytes_before.saturating_sub(done.bytes_after);
                sum.compaction_records_removed += done.records.removed();
            }),
        }
    }

    /// The base offset of the first segment that a journal replay would write to, or that the
    /// remote journal has yet to read.
    fn first_journaled_segment(&self, handle: Handle) -> Option<Offset> {
        let partition = self.slots[self.find(handle)? as usize].as_ref()?;
        let local = self.journals.first_named_segment(partition);
        local.into_iter().chain(partition.first_uncopied_segment()).min()
    }
}

/// Hides the segments from `base` on from the cleaner, as if they were still active.
fn before(mut closed: ClosedSegments, base: i64) -> ClosedSegments {
    closed.segments.retain(|segment| segment.base < base);
    closed.ends.growing = closed.ends.growing.min(base);
    closed
}

/// Sends a reply, if there is one and the cleaner still waits for it.
fn answer<T>(to: &SyncSender<T>, told: Option<T>) {
    if let Some(told) = told {
        let _ = to.try_send(told);
    }
}

fn open_all<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &std::path::Path,
    new: Vec<NewSegment>,
) -> Result<Vec<(NewSegment, FileId)>, Errno> {
    let mut opened: Vec<(NewSegment, FileId)> = Vec::new();
    for one in new {
        let path = path_of(dir, one.base, FileKind::Log, FileState::Swap);
        match fs.open(&path, OpenHow::default()) {
            Ok(file) => opened.push((one, file)),
            Err(errno) => {
                for (_, file) in opened {
                    let _ = fs.close(file); // nothing was written to it
                }
                return Err(errno);
            }
        }
    }
    Ok(opened)
}
