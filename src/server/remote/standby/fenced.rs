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
use crate::format::checkpoint::{OffsetRow, parse_offsets, render_offsets};
use crate::format::identity::parse_partition_metadata;
use crate::format::journal::{self, JournalFile, PartitionKey};
use crate::format::name::{DirState, FileKind, FileState, PartitionDir, SegmentFile, file_name};
use crate::format::remote::{BucketState, DOCUMENT_BYTES_MAX, RootTopic};
use crate::log::datadir::REMOTE_CACHE_DIR;
use crate::server::remote::host::{host, if_found};
use crate::tools::partition::METADATA;
use crate::tools::walk::{Item, ScannedBatch, Walk};

/// The first lost offset of each partition that has one, in the format of Kafka's checkpoints.
const LOST_OFFSETS_FILE: &str = "lost-offset-checkpoint";
/// The names of the topics that have `remote.acks`, one on each line.
const REMOTE_ACKS_FILE: &str = "remote-acks-topics";

pub(crate) struct FencedDir {
    /// The internal topics are left out, because nobody can produce their records again.
    pub logs: Vec<FencedLog>,
    /// A reason why it may hold records that `logs` does not show.
    pub doubt: Option<String>,
    /// The lost records of these topics have got no remote ack, unless the setting was off then.
    pub remote_acks_topics: HashSet<String>,
}

pub(crate) struct FencedLog {
    pub topic: String,
    pub partition: u32,
    dir: PathBuf,
    topic_id: Option<Uuid>,
    /// The base offsets of the segments, in order.
    bases: Vec<i64>,
    /// The successor has all records before this offset.
    lost_from: i64,
    /// The journal's entries from there on, by their next offset.
    journaled: BTreeMap<i64, Vec<u8>>,
    /// The greatest next offset of all its entries in the journal.
    journaled_end: i64,
}

impl FencedDir {
    /// Opens a directory for reading. If [`FencedDir::trim`] has not run, all counts as lost.
    pub fn open(path: &Path) -> io::Result<FencedDir> {
        let Some(bytes) = load(&path.join(LOST_OFFSETS_FILE))? else {
            let doubt = "it does not say which records the successor has, so all are shown";
            return Ok(FencedDir { doubt: Some(doubt.into()), ..FencedDir::read(path, |_| 0)? });
        };
        let rows = parse_offsets(&bytes)
            .map_err(|why| io::Error::other(format!("{LOST_OFFSETS_FILE}: {why}")))?;
        let rows: HashMap<_, _> =
            rows.iter().map(|row| ((&row.topic[..], row.partition), row.offset)).collect();
        let offset = |log: &FencedLog| rows.get(&(&log.topic[..], log.partition as i32)).copied();
        let names = load(&path.join(REMOTE_ACKS_FILE))?.unwrap_or_default();
        let remote_acks_topics = String::from_utf8_lossy(&names).lines().map(Into::into).collect();
        let dir = FencedDir::read(path, |log| offset(log).unwrap_or(i64::MAX))?;
        Ok(FencedDir { remote_acks_topics, ..dir })
    }

    /// Logs what the successor lacks, and removes the rest. Returns false if nothing is left.
    /// `leader_epoch` is the one with which this server has owned the bucket. Only what the
    /// takeover itself has recorded counts as evidence that the successor has a record.
    pub(super) fn trim(path: &Path, head: &BucketState, leader_epoch: i32) -> io::Result<bool> {
        if load(&path.join(LOST_OFFSETS_FILE))?.is_some() {
            return Ok(true);
        } else if head.journal.replaced_epoch != Some(leader_epoch) {
            let why = "the takeover has accepted damage, was not the last, or was one of 0.4.0";
            return Err(io::Error::other(why));
        }
        let topics: HashMap<_, _> = head.root.topics.iter().map(|it| (it.uuid(), it)).collect();
        let taken_at = |log: &FencedLog| {
            head.journal.tails.get(&topics.get(&log.topic_id?)?.prefix(log.partition))?.taken_at
        };
        let mut dir = FencedDir::read(path, |log| taken_at(log).unwrap_or(0))?;
        let mut rows = Vec::new();
        for log in &mut dir.logs {
            // A log that ends before its copy was cut, and may have used those offsets again.
            if log.lost()?.end < log.lost_from {
                log.lost_from = 0;
                dir.doubt = Some(format!("{} ends before its copy", log.name()));
            }
            let (Range { start, end }, topic) = (log.lost()?, log.topic.clone());
            if start < end {
                tracing::warn!(
                    "{}: the successor lacks offsets {start} to {}",
                    log.name(),
                    end - 1
                );
                rows.push(OffsetRow { topic, partition: log.partition as i32, offset: start });
            }
        }
        if rows.is_empty() && dir.doubt.is_none() {
            return host().remove_dir_all(path).map(|()| false);
        }
        let has_remote_acks =
            |it: &&RootTopic| it.settings.get("remote.acks").is_some_and(|it| it == "true");
        let names = head.root.topics.iter().filter(has_remote_acks);
        let names: String = names.flat_map(|topic| [&topic.name, "\n"]).collect();
        for (name, text) in [(REMOTE_ACKS_FILE, names), (LOST_OFFSETS_FILE, render_offsets(&rows))]
        {
            host().save(&path.join(name), text.as_bytes()).map_err(io::Error::other)?;
        }
        if let Some(doubt) = &dir.doubt {
            tracing::warn!("{} is kept whole, because {doubt}", path.display());
            return Ok(true);
        }
        dir.logs.iter().try_for_each(FencedLog::remove_copied)?;
        if_found(host().remove_dir_all(&path.join(REMOTE_CACHE_DIR))).map(|_| true)
    }

    fn read(path: &Path, lost_from: impl Fn(&FencedLog) -> i64) -> io::Result<FencedDir> {
        let mut dir =
            FencedDir { logs: Vec::new(), doubt: None, remote_acks_topics: HashSet::new() };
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
                log.lost_from = if log.is_internal() { i64::MAX } else { lost_from(&log) };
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

    fn remove_copied(&self) -> io::Result<()> {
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

fn load(path: &Path) -> io::Result<Option<Vec<u8>>> {
    host().load(path, DOCUMENT_BYTES_MAX).map_err(io::Error::other)
}
