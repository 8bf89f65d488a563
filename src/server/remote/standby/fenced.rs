//! A `ringlog-fenced.ID` directory: what a replaced owner had, and its successor lacks.
//!
//! The owner may have crashed, so its last records may be only in its journal. Nothing here writes
//! to a log: a reader merges the journal's batches with those of the segments.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use ringlog_kafka::stored::is_internal_topic;
use uuid::Uuid;

use crate::format::batch::scan;
use crate::format::checkpoint::{OffsetRow, parse_offsets};
use crate::format::identity::parse_partition_metadata;
use crate::format::journal::{self, JournalFile, PartitionKey};
use crate::format::name::{DirState, FileKind, FileState, PartitionDir, SegmentFile, file_name};
use crate::format::remote::DOCUMENT_BYTES_MAX;
use crate::log::datadir::{Checkpoint, FENCED_PREFIX, UNFINISHED_MARKER};
use crate::server::remote::host::{host, if_found};
use crate::server::remote::socket;
use crate::tools::partition::METADATA;
use crate::tools::walk::{Item, ScannedBatch, Walk};

/// The first lost offset of each partition that has one, in the format of Kafka's checkpoints.
pub(super) const LOST_OFFSETS_FILE: &str = "lost-offset-checkpoint";
/// The names of the topics that had `remote.acks`, one on each line.
pub(super) const REMOTE_ACKS_FILE: &str = "remote-acks-topics";
/// The same for the compacted topics, and for the paths of the server's data directories.
pub(super) const COMPACTED_FILE: &str = "compacted-topics";
pub(super) const DATA_DIRS_FILE: &str = "data-dirs";
/// The reason why the directory is kept whole.
pub(super) const DOUBT_FILE: &str = "doubt";

pub(crate) struct FencedDir {
    /// The internal topics are left out, because nobody can produce their records again.
    pub logs: Vec<FencedLog>,
    /// A reason why it may hold records that `logs` does not show.
    pub doubt: Option<String>,
    /// The lost records of these topics have got no durable ack.
    pub remote_acks_topics: HashSet<String>,
    pub compacted_topics: HashSet<String>,
}

pub(crate) struct FencedLog {
    pub topic: String,
    pub partition: u32,
    pub topic_id: Option<Uuid>,
    dir: PathBuf,
    /// The base offsets of the segments, in order.
    bases: Vec<i64>,
    /// The records before this offset were deleted, or the successor has them.
    lost_from: i64,
    /// The journal's entries from there on, by their next offset.
    journaled: BTreeMap<i64, Vec<u8>>,
    /// The greatest next offset of all its entries in the journal.
    journaled_end: i64,
}

impl FencedDir {
    /// True if `path` is named like such a directory.
    pub fn has_name(path: &Path) -> bool {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(FENCED_PREFIX))
    }

    /// Opens a directory for reading. If it was not trimmed, all counts as lost.
    pub fn open(path: &Path) -> io::Result<FencedDir> {
        let Some(bytes) = load(&path.join(LOST_OFFSETS_FILE))? else {
            let doubt = "it does not say which records the successor has";
            return Ok(FencedDir { doubt: Some(doubt.into()), ..FencedDir::read(path, |_| 0)? });
        };
        let rows = parse_offsets(&bytes)
            .map_err(|why| io::Error::other(format!("{LOST_OFFSETS_FILE}: {why}")))?;
        let rows = by_partition(&rows);
        let offset = |log: &FencedLog| rows.get(&(&log.topic[..], log.partition as i32)).copied();
        let dir = FencedDir::read(path, |log| offset(log).unwrap_or(i64::MAX))?;
        Ok(FencedDir { doubt: lines_of(path, DOUBT_FILE).into_iter().next().or(dir.doubt), ..dir })
    }

    /// Returns the logs in the data directories beside a fenced one, as far as they can be read.
    /// Their replica or their server has the successor's records. `WouldBlock` says that a standby
    /// has yet to download them.
    pub fn live_logs(path: &Path) -> io::Result<Vec<FencedLog>> {
        let mut dirs =
            Vec::from_iter(lines_of(path, DATA_DIRS_FILE).into_iter().map(PathBuf::from));
        dirs.push(path.join(".."));
        let is_replica = dirs.iter().any(|dir| dir.join(UNFINISHED_MARKER).exists());
        let standby = dirs.iter().find_map(|dir| socket::status(dir).ok());
        match standby.filter(|report| !report.is_of_owner()) {
            Some(report) if !report.is_following => return Err(io::ErrorKind::WouldBlock.into()),
            None if is_replica => return Err(io::Error::other("its standby does not run")),
            _ => {}
        }
        let read = dirs.iter().filter_map(|dir| FencedDir::read(dir, |_| 0).ok());
        Ok(read.flat_map(|dir| dir.logs).collect())
    }

    /// `lost_from` returns the offset before which a log's records do not count.
    pub(super) fn read(
        path: &Path,
        lost_from: impl Fn(&FencedLog) -> i64,
    ) -> io::Result<FencedDir> {
        let (remote_acks_topics, compacted_topics) =
            (lines_of(path, REMOTE_ACKS_FILE), lines_of(path, COMPACTED_FILE));
        let mut dir =
            FencedDir { logs: Vec::new(), doubt: None, remote_acks_topics, compacted_topics };
        let starts = load(&path.join(Checkpoint::LogStart.file_name()))?;
        let starts = starts.and_then(|bytes| parse_offsets(&bytes).ok()).unwrap_or_default();
        let starts = by_partition(&starts);
        for name in host().list(path)? {
            let Ok(parsed) = PartitionDir::parse(&name) else { continue };
            if parsed.state == DirState::Current {
                let names = host().list(&path.join(&name))?;
                let files = Vec::from_iter(names.iter().filter_map(|it| SegmentFile::parse(it)));
                if files.iter().any(|file| file.state == FileState::Swap) {
                    dir.doubt =
                        Some(format!("{name} has records in the .swap files of a compaction"));
                }
                let mut log = FencedLog::read(path.join(&name), parsed, &files)?;
                let start = starts.get(&(&log.topic[..], log.partition as i32)).copied();
                let from = lost_from(&log).max(start.unwrap_or(0));
                log.lost_from = if log.is_internal() { i64::MAX } else { from };
                dir.logs.push(log);
            } else if parsed.state != DirState::Delete {
                dir.doubt = Some(format!("it has the directory {name}"));
            }
        }
        dir.read_journal(&path.join(journal::DIR_NAME))?;
        dir.logs.retain(|log| !log.is_internal());
        dir.logs.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        Ok(dir)
    }

    fn read_journal(&mut self, dir: &Path) -> io::Result<()> {
        let key = |log: &FencedLog| {
            Some(PartitionKey::new(log.topic_id?.into_bytes(), &log.topic, log.partition))
        };
        let mut logs: HashMap<_, _> =
            self.logs.iter_mut().filter_map(|log| Some((key(log)?, log))).collect();
        let names = if_found(host().list(dir))?.unwrap_or_default();
        for name in names.iter().filter(|name| name.ends_with(journal::EXTENSION)) {
            let bytes = load(&dir.join(name))?.unwrap_or_default();
            let parsed = JournalFile::parse(&bytes).ok();
            if parsed.as_ref().is_none_or(|it| it.damage.or(it.inconsistent_commit()).is_some()) {
                self.doubt = Some(format!("the journal file {name} is damaged"));
            }
            for entry in parsed.iter().flat_map(JournalFile::entries) {
                match logs.get_mut(&entry.head.partition) {
                    Some(log) if entry.is_consistent() => {
                        let next = entry.head.next_offset;
                        log.journaled_end = log.journaled_end.max(next);
                        log.journaled
                            .extend((next > log.lost_from).then(|| (next, entry.batches.to_vec())));
                    }
                    // Other entries without a log are those of deleted topics.
                    None if name.starts_with(journal::UNAPPLIED_PREFIX) => {
                        self.doubt = Some(format!("{name} has records of a missing partition"));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }
}

impl FencedLog {
    fn read(dir: PathBuf, name: PartitionDir<'_>, files: &[SegmentFile]) -> io::Result<FencedLog> {
        let logs =
            files.iter().filter(|file| **file == SegmentFile::live(file.offset, FileKind::Log));
        let mut bases: Vec<i64> = logs.map(|file| file.offset).collect();
        bases.sort_unstable();
        Ok(FencedLog {
            topic: name.topic.to_owned(),
            partition: name.partition as u32,
            topic_id: load(&dir.join(METADATA))?.and_then(|it| parse_partition_metadata(&it).ok()),
            dir,
            bases,
            lost_from: 0,
            journaled: BTreeMap::new(),
            journaled_end: 0,
        })
    }

    pub fn name(&self) -> String {
        format!("{}-{}", self.topic, self.partition)
    }

    fn is_internal(&self) -> bool {
        is_internal_topic(&self.topic)
    }

    /// Returns true if the log ends before the offset from which its records count. It was cut
    /// then, and may have used those offsets again, so all records count from now on.
    pub(super) fn widen_if_cut(&mut self) -> io::Result<bool> {
        let is_cut = self.lost()?.end < self.lost_from;
        self.lost_from = if is_cut { 0 } else { self.lost_from };
        Ok(is_cut)
    }

    /// Returns true if the log has some of these offsets, which count from now on.
    pub(super) fn widen_to(&mut self, offsets: &Range<i64>) -> bool {
        let has_some = self.bases.first().is_some_and(|first| *first < offsets.end);
        self.lost_from = if has_some { self.lost_from.min(offsets.start) } else { self.lost_from };
        has_some
    }

    /// The offsets that the successor lacks. The range is empty if there are none.
    pub fn lost(&self) -> io::Result<Range<i64>> {
        let mut end = self.journaled_end.max(self.bases.last().copied().unwrap_or(0));
        if let Some(&base) = self.bases.last() {
            self.walk(base, i64::MAX, &mut |batch| end = end.max(batch.header.next_offset()))?;
        }
        Ok(self.lost_from.max(self.bases.first().copied().unwrap_or(0))..end)
    }

    /// Visits each valid batch that the successor lacks once, in the order of the offsets.
    pub fn each_lost_batch(&self, mut visit: impl FnMut(&ScannedBatch<'_>)) -> io::Result<()> {
        let mut next = self.lost_from;
        let mut visit_new = |batch: &ScannedBatch<'_>| {
            if batch.header.next_offset() > next {
                next = batch.header.next_offset();
                visit(batch);
            }
        };
        let journaled = self.journaled.values().flat_map(|bytes| scan(bytes));
        let mut journaled = journaled
            .map(|it| ScannedBatch { pos: 0, header: it.header, bytes: it.bytes, fault: None })
            .peekable();
        for &base in &self.bases[self.copied_segments()..] {
            self.walk(base, self.lost_from, &mut |batch| {
                let offset = batch.header.base_offset;
                while let Some(earlier) = journaled.next_if(|it| it.header.base_offset < offset) {
                    visit_new(&earlier);
                }
                visit_new(batch);
            })?;
        }
        journaled.for_each(|batch| visit_new(&batch));
        Ok(())
    }

    /// Visits the valid batches of a segment, from its last indexed one before `offset`.
    fn walk(
        &self,
        base: i64,
        offset: i64,
        visit: &mut dyn FnMut(&ScannedBatch<'_>),
    ) -> io::Result<()> {
        let index = load(&self.dir.join(file_name(base, FileKind::OffsetIndex)))?;
        let entries = index.as_deref().unwrap_or_default().as_chunks::<8>().0.iter();
        let entries = entries.map(|entry| u64::from_be_bytes(*entry));
        let before = entries.filter(|entry| ((entry >> 32) as i64) < offset.saturating_sub(base));
        let indexed = before.max().map_or(0, |entry| entry & u64::from(u32::MAX));
        // After a crash the index may be wrong, or ahead of the segment.
        for start in [indexed, 0] {
            let file = host().open(&self.dir.join(file_name(base, FileKind::Log)))?;
            let mut walk = Walk::part(file, start, u64::MAX)?;
            match walk.next_item()? {
                Some(Item::Batch(it)) if it.fault.is_none() && it.header.base_offset <= offset => {
                    visit(&it)
                }
                _ if start > 0 => continue,
                Some(Item::Batch(it)) if it.fault.is_none() => visit(&it),
                _ => {}
            }
            while let Some(item) = walk.next_item()? {
                match item {
                    Item::Batch(batch) if batch.fault.is_none() => visit(&batch),
                    _ => {}
                }
            }
            break;
        }
        Ok(())
    }

    /// The number of segments that end before the lost records.
    fn copied_segments(&self) -> usize {
        self.bases.partition_point(|base| *base <= self.lost_from).saturating_sub(1)
    }

    pub(super) fn remove_copied(&self) -> io::Result<()> {
        if self.lost()?.is_empty() {
            return host().remove_dir_all(&self.dir);
        }
        let kinds = [FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::TxnIndex, FileKind::Log];
        for base in &self.bases[..self.copied_segments()] {
            for kind in kinds {
                if_found(host().remove(&self.dir.join(file_name(*base, kind))))?;
            }
        }
        Ok(())
    }
}

/// Returns the fenced directories in `data_dirs` that may have acked records. One that cannot be
/// read counts.
pub(in crate::server::remote) fn dirs_to_salvage(data_dirs: &[PathBuf]) -> Vec<PathBuf> {
    let has_only_unacked = |path: &Path| {
        let rows = parse_offsets(&load(&path.join(LOST_OFFSETS_FILE)).ok()??).ok()?;
        let unacked = lines_of(path, REMOTE_ACKS_FILE);
        Some(!rows.is_empty() && rows.iter().all(|row| unacked.contains(&row.topic)))
    };
    let fenced = data_dirs.iter().flat_map(|dir| {
        let names = host().list(dir).unwrap_or_default().into_iter();
        names.filter(|name| name.starts_with(FENCED_PREFIX)).map(|name| dir.join(name))
    });
    fenced.filter(|path| has_only_unacked(path) != Some(true)).collect()
}

fn by_partition(rows: &[OffsetRow]) -> HashMap<(&str, i32), i64> {
    rows.iter().map(|row| ((&row.topic[..], row.partition), row.offset)).collect()
}

/// A file that is missing or unreadable has no lines.
fn lines_of(dir: &Path, name: &str) -> HashSet<String> {
    let bytes = load(&dir.join(name)).ok().flatten().unwrap_or_default();
    String::from_utf8_lossy(&bytes).lines().map(Into::into).collect()
}

pub(super) fn load(path: &Path) -> io::Result<Option<Vec<u8>>> {
    host().load(path, DOCUMENT_BYTES_MAX).map_err(io::Error::other)
}
