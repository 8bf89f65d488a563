//! Makes a segment readable for a lookup: its file is opened, and its index brought into memory.

use std::path::PathBuf;

use super::Readable;
use crate::format::index;
use crate::format::name::{FileKind, file_name};
use crate::io::buffers::blocks_around;
use crate::io::op::OpenHow;
use crate::io::{Errno, FileId};
use crate::log::files::held::HeldFile;
use crate::log::segments::segment::Phase;

/// The next thing that a lookup wants from whoever drives it.
#[derive(Debug)]
pub enum Step<T> {
    /// Read at most `max` bytes there and give what came to the next step (nothing at the end).
    Read {
        file: FileId,
        pos: u64,
        max: u32,
    },
    /// Open this file and give the result to `opened`, then step again.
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

impl<T> Step<T> {
    /// The result if there is one. Otherwise the same step, for a lookup that contains this one.
    pub fn ready<U>(self) -> Result<T, Step<U>> {
        match self {
            Step::Ready(found) => Ok(found),
            Step::Read { file, pos, max } => Err(Step::Read { file, pos, max }),
            Step::Open { path, how } => Err(Step::Open { path, how }),
            Step::Failed { path, errno } => Err(Step::Failed { path, errno }),
        }
    }
}

/// The next thing that has to be done before a segment can be read.
#[derive(Debug)]
pub(super) enum Access {
    Ready(FileId),
    Read { file: FileId, pos: u64, max: u32 },
    Open(PathBuf, OpenHow),
    Failed { path: PathBuf, errno: Errno },
}

/// Largest read of an index file.
const INDEX_READ_BYTES: u32 = 128 << 10;

#[derive(Debug, Default)]
enum Loading {
    #[default]
    Nothing,
    OpeningLog {
        direct: bool,
    },
    Opening(FileKind),
    Reading(FileKind, HeldFile),
}

/// Makes one segment at a time readable, for one lookup.
#[derive(Debug, Default)]
pub(super) struct Reader {
    loading: Loading,
    offset: Vec<u8>,
    time: Vec<u8>,
    failed: Option<Errno>,
    /// The segment's file, kept open while its bytes are read.
    held: Option<HeldFile>,
    /// The number of that segment.
    number: u32,
    /// For a read in whole blocks: the number of bytes before the wanted ones, and the number of
    /// wanted bytes.
    asked: Option<(usize, usize)>,
}

impl Reader {
    /// The file that was given last, to be kept open while a range of it is in use.
    pub fn held(&self) -> HeldFile {
        self.held.clone().expect("a scanned segment's file is held")
    }

    /// Serves a read from memory if it begins at bytes that only the journal has. One that reaches
    /// into such bytes is shortened.
    pub fn read_unwritten<T>(&self, log: &Readable<'_>, step: &mut Step<T>) -> Option<Vec<u8>> {
        let Step::Read { file, pos, max } = step else { return None };
        self.held.as_ref().filter(|held| held.id() == *file)?;
        let progress = log.segments.get(self.number)?.progress();
        let (written, end) = (progress.written().pos, *pos + u64::from(*max));
        if end <= written || progress.visible().pos <= written {
            return None;
        }
        if *pos < written {
            *max = (written - *pos) as u32;
            return None;
        }
        let mut bytes = Vec::new();
        log.tail.read(self.number, *pos..end).for_each(|piece| bytes.extend_from_slice(&piece));
        Some(bytes)
    }

    /// Changes a lookup's step so that it can be carried out: a file that is open for direct I/O is
    /// read in whole blocks.
    pub fn ask<T>(&mut self, step: Step<T>) -> Step<T> {
        let Step::Read { file, pos, max } = step else { return step };
        if !self.held.as_ref().is_some_and(|held| held.is_direct() && held.id() == file) {
            return Step::Read { file, pos, max };
        }
        let (from, len) = blocks_around(pos, u64::from(max));
        self.asked = Some(((pos - from) as usize, max as usize));
        Step::Read { file, pos: from, max: u32::try_from(len).unwrap_or(max) }
    }

    /// Cuts the wanted part out of the bytes that were read.
    pub fn cut<'b>(&mut self, bytes: Option<&'b [u8]>) -> Option<&'b [u8]> {
        let Some((skip, max)) = self.asked.take() else { return bytes };
        let wanted = bytes?.get(skip..).unwrap_or_default();
        Some(wanted.get(..max).unwrap_or(wanted))
    }

    /// Takes the result of the open that was asked for.
    pub fn opened(
        &mut self,
        log: &mut Readable<'_>,
        (number, edition): (u32, u32),
        result: Result<FileId, Errno>,
    ) {
        if !log.segments.still_has(number, edition) {
            // The file may be that of another segment now. The lookup starts over.
            self.loading = Loading::Nothing;
            return drop(result.map(|file| log.files.lend(file, log.wake)));
        }
        match (std::mem::take(&mut self.loading), result) {
            (Loading::OpeningLog { direct }, Ok(file)) => {
                let file = HeldFile::opened(file, direct);
                log.files.attach(log.segments, number, file, (log.config, &mut *log.wake));
            }
            (Loading::Opening(kind), Ok(file)) => {
                self.loading = Loading::Reading(kind, log.files.lend(file, log.wake));
            }
            // Without its index a segment is scanned from its start.
            (Loading::Opening(kind), Err(Errno::ENOENT)) => self.next(log, number, kind),
            (_, Err(errno)) => self.failed = Some(errno),
            (loading, Ok(_)) => unreachable!("nothing was to be opened: {loading:?}"),
        }
    }

    /// Goes on towards a readable segment; `bytes` answer its own last read.
    pub fn step(&mut self, log: &mut Readable<'_>, number: u32, bytes: Option<&[u8]>) -> Access {
        if let (Loading::Reading(kind, _), Some(bytes)) = (&self.loading, bytes) {
            let kind = *kind;
            let into =
                if kind == FileKind::OffsetIndex { &mut self.offset } else { &mut self.time };
            into.extend_from_slice(bytes);
            if bytes.is_empty() || into.len() > log.config.segment_index_bytes {
                self.next(log, number, kind);
                log.wake.soon();
            }
        }
        let segment = log.segment(number);
        let path = |kind| log.dir.join(file_name(segment.base().get(), kind));
        if let Some(errno) = self.failed.take() {
            return Access::Failed { path: path(FileKind::Log), errno };
        }
        match (&self.loading, segment.open_file()) {
            (Loading::Opening(kind), _) => Access::Open(path(*kind), OpenHow::default()),
            (Loading::Reading(kind, file), _) => {
                let read = if *kind == FileKind::OffsetIndex { &self.offset } else { &self.time };
                Access::Read { file: file.id(), pos: read.len() as u64, max: INDEX_READ_BYTES }
            }
            (_, None) => {
                // A segment that may still get appends is opened for writing at once.
                let write = segment.phase() != Phase::Sealed;
                let direct = write && log.config.direct;
                self.loading = Loading::OpeningLog { direct };
                Access::Open(path(FileKind::Log), OpenHow { write, direct, ..OpenHow::default() })
            }
            (_, Some(_)) if segment.index().entries().is_none() => {
                self.loading = Loading::Opening(FileKind::OffsetIndex);
                Access::Open(path(FileKind::OffsetIndex), OpenHow::default())
            }
            (_, Some(file)) => {
                (self.held, self.number) = (segment.file().held().cloned(), number);
                log.files.note_use(log.segments, number);
                Access::Ready(file)
            }
        }
    }

    /// One index file is in memory; then the other one; then the segment has both.
    fn next(&mut self, log: &mut Readable<'_>, number: u32, kind: FileKind) {
        if kind == FileKind::OffsetIndex {
            self.loading = Loading::Opening(FileKind::TimeIndex);
            return;
        }
        self.loading = Loading::Nothing;
        let (offset, time) = (std::mem::take(&mut self.offset), std::mem::take(&mut self.time));
        log.keep_index(number, offset, time);
    }
}

impl Readable<'_> {
    /// Keeps index entries that were read from their files, if they can be true.
    fn keep_index(&mut self, number: u32, offset: Vec<u8>, time: Vec<u8>) {
        let Some(segment) = self.segments.get_mut(number) else { return };
        let newest = index::time_entries(&time).next_back().map(|entry| entry.timestamp);
        let is_newer = newest.is_some_and(|newest| newest > segment.index().max_timestamp().0);
        let sound = index::check_offset_index(&offset, segment.progress().written().pos)
            .and_then(|()| index::check_time_index(&time))
            .map_err(|fault| fault.to_string());
        let sound = sound.and_then(|()| match is_newer {
            true => Err("its newest record is newer than the segment's".to_string()),
            false => Ok(()),
        });
        match sound {
            Ok(()) => segment.keep_entries(offset, time),
            Err(fault) => {
                let (dir, base) = (self.dir.display(), segment.base());
                tracing::warn!(%dir, %base, %fault, "index ignored, and made anew");
                segment.keep_entries(Vec::new(), Vec::new());
                self.reindexer.want(self.segments, number, self.wake);
            }
        }
        self.segments.trim_indexes(self.config.index_cache_bytes_max, number);
    }
}
