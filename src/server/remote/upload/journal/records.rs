//! Divides a tick's bytes into objects, and reads them from the segments and the shards' memory.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::TickError;
use super::cut::Draft;
use crate::format::batch_check::{BatchCheck, CheckScope};
use crate::format::checksum::crc32c;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{TICK_OBJECT_BYTES, TickExtent};
use crate::format::stored;
use crate::messages::upload::UnwrittenRange;
use crate::metadata::catalogue::{Gauges, STATE_POISONED};
use crate::server::remote::host::{blocking, host, now};
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::server::remote::upload::exclusion::{READ_ERRORS_LASTING, may_stall};
use crate::server::remote::upload::progress::CatchUpGoal;
use crate::server::remote::upload::scan::{report_damage, report_read_error};
use crate::server::remote::upload::shared::UploadContext;
use crate::server::remote::upload::tracked::{ReadFailure, Tracked};
use crate::tools::source::read_full;

/// The index of a draft, and that of one of its extents.
type ExtentIndex = (usize, usize);

/// The extents of one object.
#[derive(Default)]
pub(super) struct PackedObject {
    /// As in [`TickExtent::object`].
    pub number: u32,
    extents: Vec<ExtentIndex>,
    bytes: u64,
}

pub(super) struct ReadObject {
    pub bytes: Bytes,
    /// Each extent's CRC-32C, or `None` if retention has deleted its segment.
    checksums: Vec<(ExtentIndex, Option<u32>)>,
}

/// Gives each extent its place. Only one that is larger than an object is split.
pub(super) fn pack(drafts: &mut [Draft]) -> Vec<PackedObject> {
    let total: u64 = drafts.iter().flat_map(|it| &it.change.extents).map(|it| it.bytes).sum();
    let (first, mut objects) = (u32::from(total > TICK_OBJECT_BYTES), Vec::<PackedObject>::new());
    // Data objects are smaller than a tick's own, because several are in memory at once.
    let bytes_max = if first == 0 { TICK_OBJECT_BYTES } else { TICK_OBJECT_BYTES / 2 };
    for (index, Draft { change, .. }) in drafts.iter_mut().enumerate() {
        for whole in std::mem::take(&mut change.extents) {
            for position in whole.in_segment().step_by(bytes_max as usize) {
                let bytes = bytes_max.min(whole.in_segment().end - position);
                let mut object =
                    objects.pop_if(|last| last.bytes + bytes <= bytes_max).unwrap_or_default();
                object.number = first + objects.len() as u32;
                object.extents.push((index, change.extents.len()));
                change.extents.push(TickExtent {
                    position,
                    bytes,
                    object: object.number,
                    at: object.bytes,
                    ..whole
                });
                object.bytes += bytes;
                objects.push(object);
            }
        }
    }
    objects
}

/// All that a blocking thread needs to read an extent.
struct ExtentRead {
    index: ExtentIndex,
    extent: TickExtent,
    path: PathBuf,
    gauges: Arc<Gauges>,
    is_direct: bool,
    /// The extent's last bytes, which the file does not have yet.
    unwritten: Vec<u8>,
    /// `None` if the extent continues another, and so may begin within a batch.
    scope: Option<CheckScope>,
}

pub(super) async fn read(
    cx: &UploadContext,
    drafts: &[Draft],
    object: &PackedObject,
) -> Result<ReadObject, TickError> {
    let all =
        || object.extents.iter().map(|&at| (at, &drafts[at.0], drafts[at.0].change.extents[at.1]));
    let ranges = all().filter(|(_, draft, _)| draft.has_unwritten).map(|(_, draft, extent)| {
        let entry = &draft.partition.id.entry;
        (
            entry.shard,
            UnwrittenRange {
                handle: entry.handle,
                segment: extent.segment,
                bytes: extent.in_segment(),
            },
        )
    });
    let mut unwritten = cx.link.unwritten(ranges.collect()).await.into_iter();
    let reads = all().map(|(index, draft, extent)| {
        let (id, is_direct) = (&draft.partition.id, draft.is_direct);
        let unwritten = if draft.has_unwritten { unwritten.next()?? } else { Vec::new() };
        let path = id.dir.join(file_name(extent.segment, FileKind::Log));
        Some(ExtentRead {
            index,
            extent,
            path,
            gauges: Arc::clone(&id.entry.gauges),
            is_direct,
            unwritten,
            scope: scope_of(draft, index.1),
        })
    });
    let reads: Vec<_> = reads.collect::<Option<_>>().ok_or(TickError::Outdated)?;
    let len = object.bytes as usize;
    let work = move || {
        let mut bytes = vec![0; len];
        let checksums = reads.into_iter().map(|mut one| match one.run(&mut bytes) {
            Ok(crc) => Ok((one.index, crc)),
            Err(error) => Err((one.index, one.path, error)),
        });
        let checksums = checksums.collect::<Result<_, (ExtentIndex, PathBuf, io::Error)>>()?;
        Ok(ReadObject { bytes: bytes.into(), checksums })
    };
    let read = blocking(work).await.map_err(|_| TickError::Outdated)?;
    if read.is_err() && cx.refresh().await && !all().all(|(_, draft, _)| cx.knows(&draft.partition))
    {
        return Err(TickError::Outdated);
    }
    read.map_err(|((draft, extent), path, error)| {
        let Draft { partition, change, .. } = &drafts[draft];
        on_read_error(cx, partition, change.extents[extent].end, &path, &error)
    })
}

/// Describes the batches that begin in a draft's extent, unless it continues the previous one.
fn scope_of(draft: &Draft, at: usize) -> Option<CheckScope> {
    let (before, rest) = draft.change.extents.split_at(at);
    let (own, is_in_segment) = (rest[0], |other: &&TickExtent| other.segment == rest[0].segment);
    before.last().filter(is_in_segment).is_none().then(|| CheckScope {
        bytes: own.in_segment(),
        next: Some(draft.copied_end.max(own.segment)),
        end_pos: rest.iter().rfind(is_in_segment).unwrap_or(&own).in_segment().end,
        end: own.end,
        epochs: draft.epochs.clone(),
    })
}

/// Lets the log stall for a while. One that may not holds the ticks up, and leaves them if its
/// errors last; it returns once its segments up to `end` are copied.
fn on_read_error(
    cx: &UploadContext,
    log: &Tracked,
    end: i64,
    path: &Path,
    error: &io::Error,
) -> TickError {
    let is_shortage =
        matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE | libc::ENOMEM));
    let error = StoreError::new(StoreErrorKind::Local, format!("{}: {error}", path.display()));
    if is_shortage {
        return error.into();
    }
    let before = log.read_failure.take();
    if before.is_none() {
        tracing::warn!("{}-{} is not copied: {error}", log.id.topic.name, log.id.entry.index);
    }
    let (since, stalls) = (before.map_or_else(now, |it| it.since), may_stall(cx, &log.id));
    let is_in_cut =
        cx.head.borrow().journal.tails.get(&log.id.prefix).is_some_and(|it| it.is_in_cut);
    let retry_at = (!stalls || !is_in_cut).then(now);
    log.read_failure.replace(Some(ReadFailure { error: error.clone(), since, retry_at }));
    if retry_at.is_none() {
        return TickError::Outdated;
    } else if now() >= since + READ_ERRORS_LASTING {
        let progress = &mut *log.progress.borrow_mut();
        progress.leave_cut();
        progress.set_goal(Some(CatchUpGoal { end, backlog_bytes: 0 }));
    }
    error.into()
}

impl ExtentRead {
    /// Fills the extent's place in `object`, and returns its checksum.
    fn run(&mut self, object: &mut [u8]) -> io::Result<Option<u32>> {
        let bytes = &mut object[self.extent.at as usize..][..self.extent.bytes as usize];
        let (written, unwritten) = bytes.split_at_mut(bytes.len() - self.unwritten.len());
        unwritten.copy_from_slice(&self.unwritten);
        let mut read = if written.is_empty() { Ok(()) } else { self.read_file(written) };
        // The file of a deleted segment may be recycled, even while it is read.
        let gauges = self.gauges.now();
        if gauges.first_base > self.extent.segment && gauges.start >= self.extent.end {
            bytes.fill(0);
            return Ok(None);
        }
        // After a failed flush the kernel may drop pages, whose records only the local journal has.
        if read.is_ok() && gauges.state >= STATE_POISONED && !are_whole_batches(bytes) {
            read =
                Err(io::Error::other("a failed flush may have left it incomplete until a restart"));
        }
        read.and_then(|()| self.check(bytes)).map(|()| Some(crc32c(bytes)))
    }

    /// A tick cannot mark damage, so only the upload of the sealed segment may copy that.
    fn check(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some(mut check) = self.scope.take().map(BatchCheck::new) else { return Ok(()) };
        check.feed(bytes);
        let Some(fault) = check.fault() else { return Ok(()) };
        let error = io::Error::other(format!("it is damaged at byte {}", fault.start));
        report_damage(&self.path, fault);
        Err(error)
    }

    fn read_file(&self, into: &mut [u8]) -> io::Result<()> {
        let file = host().open(&self.path)?;
        // A buffered read that races with a direct write can leave a stale page in the cache.
        let drop_cache = || if self.is_direct { file.drop_cache() } else { Ok(()) };
        drop_cache()?;
        let bytes = self.extent.position..self.extent.position + into.len() as u64;
        let read = read_full(&file, into, bytes.start);
        let read = read.inspect_err(|error| report_read_error(&self.path, bytes, error));
        drop_cache()?;
        if read? < into.len() { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
    }
}

fn are_whole_batches(bytes: &[u8]) -> bool {
    let valid = stored::scan(bytes).take_while(|batch| batch.crc_ok());
    valid.map(|batch| batch.bytes.len()).sum::<usize>() == bytes.len()
}

/// Enters the checksums. A log whose segment was deleted starts after it instead.
pub(super) fn finish(drafts: &mut [Draft], objects: Vec<ReadObject>) {
    for ((draft, extent), crc) in objects.into_iter().flat_map(|object| object.checksums) {
        let change = &mut drafts[draft].change;
        let extent = &mut change.extents[extent];
        match crc {
            Some(crc) => extent.crc = crc,
            None => {
                change.log_start = change.log_start.max(extent.end);
                change.active = change.active.max(extent.end);
            }
        }
    }
    for Draft { change, .. } in drafts {
        change.extents.retain(|it| it.end > change.log_start || it.segment >= change.active);
    }
}
