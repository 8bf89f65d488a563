//! `ringlog repair`: repairs the known damage in a data directory whose lock the caller holds.
//!
//! A survey replays the journal as a start would, and then only reads. `losses` says what would be
//! lost, and the engine's `log::repair` rewrites the segments.

mod losses;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use ringlog_kafka::stored::is_internal_topic;
use uuid::Uuid;

use super::journal_replay::{self, JournalBytes, Target};
use super::{FoundPartition, LoadedDir, ReplayThreads, ReplayedJournal, topic_list};
use crate::format::identity::parse_partition_metadata;
use crate::format::index::IndexLimits;
use crate::format::journal::{self, JournalFile, PartitionKey};
use crate::format::name::DirState;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::datadir::{DataDir, PartitionPath, io};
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

        let file = topic_list::read_from(fs, data_dir).unwrap_or_default();
        // Its checkpoints may be beyond repair. The logs are then surveyed without them.
        let mut loaded = LoadedDir::read(fs, data_dir, Uuid::nil()).ok();
        if let Some(loaded) = &mut loaded {
            let _shows_in_the_survey = replay_journal(fs, loaded, &file);
        }
        let mut journaled = JournaledSegments::new();
        let unreadable =
            read_journals(fs, data_dir, &mut journaled).map_err(|error| error.to_string())?;
        repair.journals = if only.is_some() { Vec::new() } else { unreadable };
        // A moved partition's entries stay in its old directory, which may be gone.
        file.directories
            .iter()
            .for_each(|other| _ = read_journals(fs, &other.path, &mut journaled));
        let by_name: HashMap<_, _> = file.topics.iter().map(|it| (&it.name, it)).collect();
        let is_clean = dir.has_clean_marker(fs);
        let is_wanted = |one: &PartitionPath| {
            one.state == DirState::Current && only.is_none_or(|name| one.path.ends_with(name))
        };
        for found in dir.scan(fs).map_err(|error| error.to_string())?.into_iter().filter(is_wanted)
        {
            let PartitionPath { topic, partition, path, .. } = found;
            let (index, stored) = (partition as u32, by_name.get(&topic).copied());
            let topic_id = id_of(fs, &path, stored);
            let key = topic_id.map(|id| PartitionKey::new(id.into_bytes(), &topic, index));
            let log = StoppedLog {
                dir: path,
                recovery_point: loaded.as_ref().and_then(|it| it.recovery_point(&topic, index)),
                is_clean,
                limits: index_limits(stored),
                journaled: key.and_then(|key| journaled.get(&key).cloned()).unwrap_or_default(),
            };
            let segments =
                repair::survey(fs, &log, only.is_some()).map_err(|error| error.to_string())?;
            let policy = stored.and_then(|topic| topic.configs.get("cleanup.policy"));
            let is_compacted = is_internal_topic(&topic)
                || policy.map_or(
                    loaded.as_ref().is_some_and(|it| it.clean_to(&topic, index).is_some()),
                    |it| it.contains("compact"),
                );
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
            outcome.awaits_replay |= segments.iter().any(|it| it.is_journaled && it.has_loss());
            let ready = segments.iter().filter(|segment| !segment.awaits_replay());
            let (chosen, refused): (Vec<_>, Vec<_>) =
                ready.partition(|segment| accepts_loss || !segment.has_loss());
            outcome.refused += refused.len();
            let kept =
                repair::rewrite_segments(fs, log, &chosen).map_err(|error| error.to_string())?;
            outcome
                .repaired
                .extend(chosen.iter().map(|it| losses::segment_path(log, it)).zip(kept));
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
        let bytes = JournalBytes::read_as_damaged(fs, path)?;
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

/// Replays a directory's journal into its own partitions. All other entries are kept for the next
/// start. So is a damaged journal, for which that raises the leader epochs.
fn replay_journal<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &mut LoadedDir,
    file: &TopicFile,
) -> super::DirResult {
    let ids: HashMap<_, _> = file.topics.iter().map(|it| (&it.name, topic_id(&it.id))).collect();
    let mut own = HashMap::new();
    for FoundPartition { topic, index, .. } in dir.partitions() {
        let id = ids.get(topic).filter(|id| dir.holds(topic, **id, *index));
        own.extend(id.map(|id| {
            (PartitionKey::new(id.into_bytes(), topic, *index), (topic, dir.log_dir(topic, *index)))
        }));
    }
    let resolve = |key| {
        let (topic, dir) =
            own.get(&key).map_or((String::new(), Err(String::new())), |(topic, dir)| {
                ((*topic).clone(), Ok(dir.clone()))
            });
        Some(Target { topic, dir, end: 0 })
    };
    let replayed = ReplayedJournal::of_dir(fs, ReplayThreads::NONE, dir.path(), &resolve, false)?;
    let Some(replayed) = replayed.filter(|it| !it.has_damage()) else { return Ok(()) };
    dir.record_replayed(fs, &replayed.ends()).and_then(|()| dir.write_rows(fs))?;
    replayed.remove_files(fs, dir.path())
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
    topic: Option<&StoredTopic>,
) -> Option<Uuid> {
    let metadata = fs.read_file(&dir.join(METADATA_NAME), METADATA_BYTES_MAX).ok().flatten();
    let own = metadata.and_then(|bytes| parse_partition_metadata(&bytes).ok());
    own.or_else(|| Some(topic_id(&topic?.id)))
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
