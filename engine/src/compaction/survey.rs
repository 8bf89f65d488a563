//! Scans a log's files for the state that a server keeps in memory: segments, producers and the
//! last stable offset. For offline tools.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use super::OldSegment;
use super::error::Error;
use super::filter::{LastBatch, UNPACKED_BYTES_MAX, marker_of};
use super::source::SegmentReader;
use super::transactions::ControlType;
use crate::format::batch::BatchHeader;
use crate::format::name::{FileKind, FileState, SegmentFile};
use crate::format::unpack::Unpacker;
use crate::io::Io;
use crate::io::blocking::BlockingFs;

/// The state of a log.
#[derive(Debug, Default)]
pub struct LogSurvey {
    /// All segments in order. The last one is the active segment.
    pub segments: Vec<OldSegment>,
    /// The greatest timestamp in each segment, in milliseconds since 1970; -1 if it has none.
    pub newest_ms: Vec<i64>,
    /// The last batch of each producer, and its timestamp.
    producers: HashMap<i64, (LastBatch, i64)>,
    /// The first offset of each open transaction, by producer.
    open: HashMap<i64, i64>,
    /// The first offset of the oldest transaction that the last segment aborts.
    aborted_from: Option<i64>,
    /// The log end offset.
    pub end: i64,
}

impl LogSurvey {
    /// The last batches of the producers that have written since this time.
    pub fn producers_since(&self, ms: i64) -> HashMap<i64, LastBatch> {
        let recent = self.producers.iter().filter(|(_, (_, timestamp_ms))| *timestamp_ms > ms);
        recent.map(|(id, (last, _))| (*id, *last)).collect()
    }

    /// The first offset of the oldest open transaction, or the log end offset.
    pub fn last_stable(&self) -> i64 {
        self.open.values().copied().min().unwrap_or(self.end)
    }

    /// The offset up to which a server compacts. The active segment's `.txnindex` is incomplete, so
    /// the transactions that it aborts still count as open.
    pub fn indexed_stable(&self) -> i64 {
        self.last_stable().min(self.aborted_from.unwrap_or(i64::MAX))
    }

    fn take(&mut self, header: &BatchHeader, marker: Option<ControlType>) {
        self.end = header.next_offset();
        if !header.has_producer() {
            return;
        }
        let (id, epoch) = (header.producer_id, header.producer_epoch);
        let new = LastBatch { offset: None, epoch };
        let (known, timestamp_ms) = self.producers.entry(id).or_insert((new, -1));
        *timestamp_ms = header.max_timestamp;
        if known.epoch != epoch {
            *known = new;
        }
        if header.is_control() {
            if matches!(marker, Some(ControlType::Abort | ControlType::Commit)) {
                let aborted = self.open.remove(&id).filter(|_| marker == Some(ControlType::Abort));
                self.aborted_from = self.aborted_from.into_iter().chain(aborted).min();
            }
            return;
        }
        known.offset = Some(header.last_offset());
        if header.is_transactional() {
            self.open.entry(id).or_insert(header.base_offset);
        }
    }
}

/// Scans a whole log. An invalid tail of the active segment is ignored: a server may be writing it.
pub fn survey<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<LogSurvey, Error> {
    let entries = fs.list(dir).map_err(Error::io("listing", dir))?;
    let mut files: BTreeMap<i64, OldSegment> = BTreeMap::new();
    for file in entries.iter().filter_map(|entry| SegmentFile::parse(&entry.name)) {
        // The `.txnindex` of an evicted segment has no `.log`.
        let is_ignored = matches!(file.kind, FileKind::Snapshot | FileKind::TxnIndex);
        if file.state != FileState::Live || is_ignored {
            continue;
        }
        let path = dir.join(file.to_string());
        let len = fs.stat(&path).map_err(Error::io("inspecting", &path))?.len;
        let empty = OldSegment { base: file.offset, len: 0, index_len: 0, time_index_len: 0 };
        let segment = files.entry(file.offset).or_insert(empty);
        match file.kind {
            FileKind::Log => segment.len = len,
            FileKind::OffsetIndex => segment.index_len = len,
            FileKind::TimeIndex => segment.time_index_len = len,
            FileKind::TxnIndex | FileKind::Snapshot => {}
        }
    }
    let mut survey = LogSurvey { segments: files.into_values().collect(), ..LogSurvey::default() };
    let mut unpacker = Unpacker::new(UNPACKED_BYTES_MAX);
    for at in 0..survey.segments.len() {
        let mut source = SegmentReader::open(fs, dir, &survey.segments[at], usize::MAX)?;
        let read = read(fs, &mut source, &mut survey, &mut unpacker);
        let end = source.pos();
        source.close(fs)?;
        match read {
            Err(Error::Damaged { .. }) if at + 1 == survey.segments.len() => {
                survey.segments[at].len = end;
            }
            read => read?,
        }
    }
    Ok(survey)
}

fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    source: &mut SegmentReader,
    survey: &mut LogSurvey,
    unpacker: &mut Unpacker,
) -> Result<(), Error> {
    survey.newest_ms.push(-1);
    survey.aborted_from = None;
    while let Some((header, bytes)) = source.next(fs)? {
        let marker = if header.is_control() {
            marker_of(unpacker, &header, bytes).unwrap_or(None)
        } else {
            None
        };
        survey.take(&header, marker);
        if let Some(newest) = survey.newest_ms.last_mut() {
            *newest = header.max_timestamp.max(*newest);
        }
    }
    Ok(())
}
