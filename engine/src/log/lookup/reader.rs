//! Prepares a segment for a lookup: opens its file and loads its indexes.

use std::ops::Range;
use std::path::PathBuf;

use super::LogRef;
use crate::format::index;
use crate::format::name::{FileKind, file_name};
use crate::io::buffers::{SharedSlice, blocks_around};
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId};
use crate::log::segments::segment::Phase;
use crate::log::shared_file::SharedFile;

/// The I/O that a lookup needs from its caller next, or its result.
#[derive(Debug)]
pub enum LookupStep<T> {
    /// Read at most `max` bytes and pass them to the next step. An empty slice means end of file.
    Read {
        file: FileId,
        pos: u64,
        max: u32,
    },
    /// Open this file, pass the result to `opened`, then step again.
    Open {
        path: PathBuf,
        how: OpenHow,
    },
    Ready(T),
    /// A file could not be opened, or is shorter than it was.
    Failed {
        path: PathBuf,
        errno: Errno,
    },
}

impl<T> LookupStep<T> {
    /// Returns the result if there is one, or else the same request for an enclosing lookup.
    pub fn ready<U>(self) -> Result<T, LookupStep<U>> {
        match self {
            LookupStep::Ready(found) => Ok(found),
            LookupStep::Read { file, pos, max } => Err(LookupStep::Read { file, pos, max }),
            LookupStep::Open { path, how } => Err(LookupStep::Open { path, how }),
            LookupStep::Failed { path, errno } => Err(LookupStep::Failed { path, errno }),
        }
    }
}

/// The maximum size of one read of an index file.
const INDEX_READ_BYTES: u32 = 128 << 10;

#[derive(Debug, Default)]
enum Loading {
    #[default]
    Nothing,
    OpeningLog {
        direct: bool,
    },
    Opening(FileKind),
    Reading(FileKind, SharedFile),
}

/// Gives one lookup access to one segment at a time.
#[derive(Debug, Default)]
pub(super) struct Reader {
    loading: Loading,
    offset: Vec<u8>,
    time: Vec<u8>,
    /// Both index files are read. They are kept here until the segment's file is open: a shard that
    /// lacks memory and descriptors could otherwise take each away while the other is loaded.
    has_indexes: bool,
    is_index_unreadable: bool,
    failed: Option<Errno>,
    /// The segment's file, kept open during the scan.
    held: Option<SharedFile>,
    /// The number of that segment.
    number: u32,
    /// For a block-aligned read, the number of bytes to skip and the number that were requested.
    asked: Option<(usize, usize)>,
}

impl Reader {
    /// A handle that keeps the current segment's file open.
    pub fn held(&self) -> SharedFile {
        self.held.clone().expect("a scanned segment's file is held")
    }

    /// Serves a read from memory, if it starts at bytes that only the journal has or if the block
    /// cache has it. A read that only extends into unwritten bytes is shortened.
    pub fn read_from_memory<T>(
        &self,
        log: &LogRef<'_>,
        step: &mut LookupStep<T>,
    ) -> Option<Vec<u8>> {
        let LookupStep::Read { file, pos, max } = step else { return None };
        let held = self.held.as_ref().filter(|held| held.id() == *file)?;
        let progress = log.segments.get(self.number)?.progress();
        let (written, mut end) = (progress.written().pos, *pos + u64::from(*max));
        let mut bytes = Vec::new();
        let append = |piece: SharedSlice| bytes.extend_from_slice(&piece);
        if end > written && progress.visible().pos > written {
            if *pos >= written {
                log.tail.read(self.number, *pos..end).for_each(append);
                return Some(bytes);
            }
            (*max, end) = ((written - *pos) as u32, written);
        }
        log.pool.cache().read(held.cache_key(), *pos..end)?.into_iter().for_each(append);
        Some(bytes)
    }

    /// Widens a read to whole blocks if the file uses `O_DIRECT`.
    pub fn align_read<T>(&mut self, step: LookupStep<T>) -> LookupStep<T> {
        let LookupStep::Read { file, pos, max } = step else { return step };
        if !self.held.as_ref().is_some_and(|held| held.is_direct() && held.id() == file) {
            return LookupStep::Read { file, pos, max };
        }
        let (from, len) = blocks_around(pos, u64::from(max));
        self.asked = Some(((pos - from) as usize, max as usize));
        LookupStep::Read { file, pos: from, max: u32::try_from(len).unwrap_or(max) }
    }

    /// Trims the result of a widened read to the requested bytes.
    pub fn trim_read<'b>(&mut self, bytes: Option<&'b [u8]>) -> Option<&'b [u8]> {
        let Some((skip, max)) = self.asked.take() else { return bytes };
        let wanted = bytes?.get(skip..).unwrap_or_default();
        Some(wanted.get(..max).unwrap_or(wanted))
    }

    /// Handles the result of the requested open.
    pub fn opened(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        generation: u32,
        result: Result<FileId, Errno>,
    ) {
        if !log.segments.still_has(number, generation) {
            // The file may belong to another segment by now, so the lookup restarts.
            *self = Reader::default();
            return drop(result.map(|file| log.files.adopt_temporary(file, log.wake)));
        }
        match (std::mem::take(&mut self.loading), result) {
            (Loading::OpeningLog { direct }, Ok(file)) => {
                let file = SharedFile::opened(file, direct);
                log.files.attach(log.segments, number, file, log.config, log.wake);
            }
            (Loading::Opening(kind), Ok(file)) => {
                self.loading = Loading::Reading(kind, log.files.adopt_temporary(file, log.wake));
            }
            // Without its index a segment is scanned from its start.
            (Loading::Opening(kind), Err(Errno::ENOENT)) => self.next(kind),
            (_, Err(errno)) => self.failed = Some(errno),
            (loading, Ok(_)) => unreachable!("nothing was to be opened: {loading:?}"),
        }
    }

    /// Handles `EIO` from the last read. Returns true if the lookup can continue, because it has
    /// only failed to read an index. A segment's bytes become suspect instead.
    pub fn read_failed(
        &mut self,
        log: &mut LogRef<'_>,
        generation: u32,
        bytes: Range<u64>,
    ) -> bool {
        self.asked = None;
        if let Loading::Reading(..) = self.loading {
            self.is_index_unreadable = true;
            self.next(FileKind::TimeIndex);
            log.wake.soon();
            return true;
        }
        if log.segments.still_has(self.number, generation) {
            log.read_failed(log.segment(self.number).base(), bytes);
        }
        false
    }

    /// Returns the segment's file once it is ready. `bytes` is the result of the last index read.
    pub fn step(
        &mut self,
        log: &mut LogRef<'_>,
        number: u32,
        bytes: Option<&[u8]>,
    ) -> LookupStep<FileId> {
        if let (Loading::Reading(kind, _), Some(bytes)) = (&self.loading, bytes) {
            let kind = *kind;
            let into =
                if kind == FileKind::OffsetIndex { &mut self.offset } else { &mut self.time };
            into.extend_from_slice(bytes);
            if bytes.is_empty() || into.len() > log.config.segment_index_bytes {
                self.next(kind);
                log.wake.soon();
            }
        }
        if self.has_indexes && log.segment(number).open_file().is_some() {
            self.has_indexes = false;
            let (offset, time) = (std::mem::take(&mut self.offset), std::mem::take(&mut self.time));
            if std::mem::take(&mut self.is_index_unreadable) {
                log.reject_index(number, "it is unreadable");
            } else {
                log.keep_index(number, offset, time);
            }
        }
        let segment = log.segment(number);
        let path = |kind| log.dir.join(file_name(segment.base().get(), kind));
        if let Some(errno) = self.failed.take() {
            let path = path(FileKind::Log);
            if errno == Errno::ENOENT {
                log.file_ended(segment.base(), 0);
            }
            return LookupStep::Failed { path, errno };
        }
        match (&self.loading, segment.open_file()) {
            (Loading::Opening(kind), _) => {
                LookupStep::Open { path: path(*kind), how: OpenHow::default() }
            }
            (Loading::Reading(kind, file), _) => {
                let read = if *kind == FileKind::OffsetIndex { &self.offset } else { &self.time };
                LookupStep::Read { file: file.id(), pos: read.len() as u64, max: INDEX_READ_BYTES }
            }
            (_, None) => {
                // A segment that may still get appends is opened for writing at once.
                let write = segment.phase() != Phase::Sealed;
                let direct = log.config.direct;
                self.loading = Loading::OpeningLog { direct };
                let how = OpenHow { write, direct, ..OpenHow::default() };
                LookupStep::Open { path: path(FileKind::Log), how }
            }
            (_, Some(_)) if segment.index().entries().is_none() => {
                self.loading = Loading::Opening(FileKind::OffsetIndex);
                LookupStep::Open { path: path(FileKind::OffsetIndex), how: OpenHow::default() }
            }
            (_, Some(file)) => {
                (self.held, self.number) = (segment.file().held().cloned(), number);
                log.files.note_use(log.segments, number);
                LookupStep::Ready(file)
            }
        }
    }

    /// Finishes one index file. The time index follows the offset index.
    fn next(&mut self, kind: FileKind) {
        self.has_indexes = kind == FileKind::TimeIndex;
        self.loading =
            if self.has_indexes { Loading::Nothing } else { Loading::Opening(FileKind::TimeIndex) };
    }
}

impl LogRef<'_> {
    /// Caches index entries that were read from their files. Invalid ones trigger a rebuild.
    fn keep_index(&mut self, number: u32, offset: Vec<u8>, time: Vec<u8>) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        let newest = index::time_entries(&time).next_back().map(|entry| entry.timestamp);
        let is_newer = newest.is_some_and(|newest| newest > segment.index().max_timestamp().0);
        let validity = index::check_offset_index(&offset, segment.progress().written().pos)
            .and_then(|()| index::check_time_index(&time))
            .map_err(|fault| fault.to_string());
        let newer = is_newer.then(|| "its last timestamp exceeds the segment's maximum".into());
        match validity.err().or(newer) {
            None => segment.keep_entries(offset, time),
            Some(fault) => self.reject_index(number, &fault),
        }
        self.segments.trim_indexes(self.config.index_cache_bytes_max, number);
    }

    /// Has lookups scan a segment from its start, until its indexes are rebuilt.
    fn reject_index(&mut self, number: u32, fault: &str) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        let (dir, base) = (self.dir.display(), segment.base());
        tracing::warn!(%dir, %base, %fault, "invalid index ignored and rebuilt");
        segment.keep_entries(Vec::new(), Vec::new());
        self.reindexer.enqueue(self.segments, number, self.wake);
    }
}
