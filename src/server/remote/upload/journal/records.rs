//! Divides a tick's bytes into objects, and reads them from the segments and the shards' memory.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::TickError;
use super::cut::Draft;
use crate::format::checksum::crc32c;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{TICK_OBJECT_BYTES, TickExtent};
use crate::format::stored;
use crate::messages::upload::UnwrittenRange;
use crate::metadata::catalogue::{Gauges, STATE_POISONED};
use crate::server::remote::host::{blocking, host, now};
use crate::server::remote::store::{StoreError, StoreErrorKind};
use crate::server::remote::upload::exclusion::allow_exclusion;
use crate::server::remote::upload::progress::CatchUpGoal;
use crate::server::remote::upload::scan::report_read_error;
use crate::server::remote::upload::shared::UploadContext;
use crate::server::remote::upload::tracked::Tracked;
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

/// A log's read errors hold up the ticks of all others for this long.
const READ_ERRORS_LASTING: Duration = Duration::from_secs(10);

/// All that a blocking thread needs to read an extent.
struct ExtentRead {
    index: ExtentIndex,
    extent: TickExtent,
    path: PathBuf,
    gauges: Arc<Gauges>,
    is_direct: bool,
    /// The extent's last bytes, which the file does not have yet.
    unwritten: Vec<u8>,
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
        })
    });
    let reads: Vec<_> = reads.collect::<Option<_>>().ok_or(TickError::Outdated)?;
    let len = object.bytes as usize;
    let work = move || {
        let mut bytes = vec![0; len];
        let mut run = |one: &ExtentRead| {
            one.run(&mut bytes).map_err(|error| (one.index, one.path.clone(), error))
        };
        let checksums = reads.iter().map(|one| Ok((one.index, run(one)?)));
        let checksums = checksums.collect::<Result<_, (ExtentIndex, PathBuf, io::Error)>>()?;
        Ok(ReadObject { bytes: bytes.into(), checksums })
    };
    let read = blocking(work).await.map_err(|_| TickError::Outdated)?;
    if read.is_err() && cx.refresh().await && !all().all(|(_, draft, _)| cx.knows(&draft.partition))
    {
        return Err(TickError::Outdated);
    }
    let ((draft, extent), path, error) = match read {
        Ok(read) => {
            all().for_each(|(_, draft, _)| draft.partition.unreadable_since.set(None));
            return Ok(read);
        }
        Err(failure) => failure,
    };
    let Draft { partition, change, .. } = &drafts[draft];
    if error.raw_os_error() == Some(libc::EIO) {
        leave_if_lasting(cx, partition, change.extents[extent].end);
    }
    let why = format!(
        "{}: {error}. The bucket stays at its last consistent cut; to continue without this topic, \
         set its remote.log.copy.disable=true",
        path.display()
    );
    Err(StoreError::new(StoreErrorKind::Local, why).into())
}

/// Takes a log whose read errors last out of the ticks, if an offline one could leave them too. It
/// returns once its segments up to `end` are copied.
fn leave_if_lasting(cx: &UploadContext, partition: &Tracked, end: i64) {
    let since = partition.unreadable_since.get().unwrap_or_else(now);
    partition.unreadable_since.set(Some(since));
    if now() - since >= READ_ERRORS_LASTING && allow_exclusion(cx, &partition.id).is_ok() {
        let progress = &mut *partition.progress.borrow_mut();
        progress.leave_cut();
        progress.set_goal(Some(CatchUpGoal { end, backlog_bytes: 0 }));
    }
}

impl ExtentRead {
    /// Fills the extent's place in `object`, and returns its checksum.
    fn run(&self, object: &mut [u8]) -> io::Result<Option<u32>> {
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
        read.map(|()| Some(crc32c(bytes)))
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
