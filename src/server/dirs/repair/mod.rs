//! `ringlog repair`: repairs the known damage in a data directory whose lock the caller holds.
//!
//! A survey only reads. `losses` says what would be lost, and the engine's `log::repair` rewrites
//! the segments.

mod losses;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ringlog_kafka::stored::is_internal_topic;
use uuid::Uuid;

use super::journal_replay::{self, JournalBytes};
use super::topic_list;
use crate::format::identity::parse_partition_metadata;
use crate::format::index::IndexLimits;
use crate::format::journal::{self, JournalFile, PartitionKey};
use crate::format::name::DirState;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::datadir::{Checkpoint, DataDir, PartitionPath, io};
use crate::log::repair::{self, DamagedSegment, StoppedLog};
use crate::log::{LogConfig, METADATA_NAME};
use crate::server::topic_file::{StoredTopic, TopicFile, topic_id};

const METADATA_BYTES_MAX: usize = 4096;

type JournaledSegments = BTreeMap<PartitionKey, BTreeSet<i64>>;

/// The damage that a survey has found.
pub struct Repair {
    data_dir: PathBuf,
    /// The journal files with an unreadable block that may hide a commit, and its position.
    journals: Vec<(PathBuf, u64)>,
    /// All surveyed partitions, damaged or not.
    pub partitions: Vec<PartitionRepair>,
}

pub struct PartitionRepair {
    pub topic: String,
    pub index: u32,
    pub topic_id: Option<Uuid>,
    pub log: StoppedLog,
    pub segments: Vec<DamagedSegment>,
    is_compacted: bool,
}

impl PartitionRepair {
    /// Returns true if some of its damaged records have a copy.
    pub fn has_copies(&self) -> bool {
        let mut ranges = self.segments.iter().flat_map(|segment| &segment.ranges);
        ranges.any(|range| !range.restored().is_empty())
    }
}

/// The result of a repair.
#[derive(Debug, Default)]
pub struct RepairOutcome {
    /// The files that were replaced, each with the files that keep its damaged bytes.
    pub repaired: Vec<(PathBuf, Vec<PathBuf>)>,
    /// The number of files that stay as they are, because their repair would lose records.
    pub refused: usize,
    /// Some damage can be removed only after a start has replayed the journal.
    pub awaits_replay: bool,
}

impl Repair {
    /// Surveys the partition with the directory name `only`, or else all and the journal.
    pub fn survey<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        data_dir: &Path,
        only: Option<&str>,
    ) -> Result<Repair, String> {
        let (dir, mut repair) = (
            DataDir::new(data_dir),
            Repair { data_dir: data_dir.into(), journals: Vec::new(), partitions: Vec::new() },
        );

        let file = topic_list::read(fs, &[data_dir]).ok().flatten();
        let file =
            file.or_else(|| Some(topic_list::newest_copy(fs, &[data_dir])?.1)).unwrap_or_default();
        let mut journaled = JournaledSegments::new();
        let unreadable =
            read_journals(fs, data_dir, &mut journaled).map_err(|error| error.to_string())?;
        repair.journals = if only.is_some() { Vec::new() } else { unreadable };
        // A moved partition's entries stay in its old directory, which may be gone.
        file.directories
            .iter()
            .for_each(|other| _ = read_journals(fs, &other.path, &mut journaled));
        let [points, cleaned] = [Checkpoint::RecoveryPoint, Checkpoint::Cleaner]
            .map(|which| dir.read_checkpoint(fs, which).unwrap_or_default());
        let is_clean = dir.has_clean_marker(fs);
        let is_wanted = |one: &PartitionPath| {
            one.state == DirState::Current && only.is_none_or(|name| one.path.ends_with(name))
        };
        for found in dir.scan(fs).map_err(|error| error.to_string())?.into_iter().filter(is_wanted)
        {
            let PartitionPath { topic, partition, path, .. } = found;
            let (row, index, stored) =
                ((topic.clone(), partition), partition as u32, file.find(&topic));
            let topic_id = id_of(fs, &path, &file, &topic);
            let key = topic_id.map(|id| PartitionKey::new(id.into_bytes(), &topic, index));
            let log = StoppedLog {
                dir: path,
                recovery_point: points.get(&row).copied(),
                is_clean,
                limits: index_limits(stored),
                journaled: key.and_then(|key| journaled.get(&key).cloned()).unwrap_or_default(),
            };
            let segments =
                repair::survey(fs, &log, only.is_some()).map_err(|error| error.to_string())?;
            let policy = stored.and_then(|topic| topic.configs.get("cleanup.policy"));
            let is_compacted = is_internal_topic(&topic)
                || policy.map_or(cleaned.contains_key(&row), |it| it.contains("compact"));
            repair.partitions.push(PartitionRepair {
                topic,
                index,
                topic_id,
                log,
                segments,
                is_compacted,
            });
        }
        Ok(repair)
    }

    pub fn has_damage(&self) -> bool {
        !self.journals.is_empty() || self.partitions.iter().any(|one| !one.segments.is_empty())
    }

    /// Repairs each file that loses nothing by it, and the others too if `accepts_loss`.
    pub fn apply<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        accepts_loss: bool,
    ) -> Result<RepairOutcome, String> {
        let mut outcome = RepairOutcome::default();
        for (path, _) in &self.journals {
            if accepts_loss {
                let kept = self.give_up_commits(fs, path).map_err(|error| error.to_string())?;
                outcome.repaired.push((path.clone(), vec![kept]));
                outcome.awaits_replay = true;
            } else {
                outcome.refused += 1;
            }
        }
        for PartitionRepair { log, segments, .. } in &self.partitions {
            for segment in segments {
                outcome.awaits_replay |= segment.is_journaled && segment.has_loss();
                if segment.awaits_replay() {
                    continue;
                } else if segment.has_loss() && !accepts_loss {
                    outcome.refused += 1;
                    continue;
                }
                let kept =
                    repair::rewrite_segment(fs, log, segment).map_err(|error| error.to_string())?;
                outcome.repaired.push((losses::segment_path(log, segment), kept));
            }
        }
        Ok(outcome)
    }

    /// Replaces a journal file by its readable bytes, which the next start replays as a damaged
    /// file. Returns the original's new name.
    fn give_up_commits<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        path: &Path,
    ) -> super::DirResult<PathBuf> {
        let mut bytes = JournalBytes::read(fs, path)?.bytes;
        journal::mark_damaged(&mut bytes);
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let named =
            |number: u32| self.data_dir.join(format!("ringlog-{name}.unreadable-{number}.damaged"));
        let linked = (1..100).map(named).map(|kept| fs.io.link(path, &kept).map(|()| kept));
        let kept = linked.into_iter().find(|linked| *linked != Err(Errno::EEXIST));
        let kept = kept.unwrap_or(Err(Errno::EEXIST)).map_err(io("setting aside", path))?;
        fs.sync_dir(&self.data_dir).map_err(io("syncing", &self.data_dir))?;
        fs.replace_file(path, &bytes).map_err(io("writing", path)).map(|()| kept)
    }
}

/// Adds the segments that a directory's journal has entries for. Returns its files with an
/// unreadable block that may hide a commit.
fn read_journals<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    data_dir: &Path,
    segments: &mut JournaledSegments,
) -> super::DirResult<Vec<(PathBuf, u64)>> {
    let mut unreadable = Vec::new();
    for path in journal_replay::list(fs, &data_dir.join(journal::DIR_NAME))?.unwrap_or_default() {
        let read = JournalBytes::read(fs, &path)?;
        for entry in JournalFile::parse(&read.bytes).unwrap_or_default().entries() {
            segments.entry(entry.head.partition).or_default().insert(entry.head.segment);
        }
        unreadable.extend(read.hiding_block().map(|pos| (path, pos)));
    }
    Ok(unreadable)
}

fn id_of<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    file: &TopicFile,
    topic: &str,
) -> Option<Uuid> {
    let metadata = fs.read_file(&dir.join(METADATA_NAME), METADATA_BYTES_MAX).ok().flatten();
    let own = metadata.and_then(|bytes| parse_partition_metadata(&bytes).ok());
    own.or_else(|| Some(topic_id(&file.find(topic)?.id)))
}

/// The topic's own index settings, or else the defaults.
fn index_limits(topic: Option<&StoredTopic>) -> IndexLimits {
    let own = |name: &str| topic?.configs.get(name)?.parse::<u32>().ok();
    let defaults = LogConfig::default();
    IndexLimits {
        interval_bytes: own("index.interval.bytes").unwrap_or(defaults.index_interval_bytes),
        index_bytes_max: own("segment.index.bytes")
            .map_or(defaults.segment_index_bytes, |it| it as usize),
    }
}
