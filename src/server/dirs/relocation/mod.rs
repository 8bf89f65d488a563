//! `ringlog dirs`: moves partitions between the data directories of a stopped server, and removes
//! directories.
//!
//! `members` reads the directories, this file plans, `journals` replays what a crash has left, and
//! `apply` copies and commits. One write of the topic file commits all; `dirs::arrivals` tells what
//! a crash leaves.

mod apply;
mod journals;
mod members;

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::open_dirs::Locker;
use crate::format::name::PartitionDir;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::policy::place::with_space;
use crate::server::topic_file::{absolute, topic_id};
use members::{HandMove, Member, Members};

type Applied<T = ()> = Result<T, String>;

fn text(error: impl ToString) -> String {
    error.to_string()
}

/// The place from which a partition comes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionSource {
    /// The data directory with this path has it.
    Dir(PathBuf),
    /// It is lost, and this directory has its copy from the bucket, with these offsets.
    Restored(PathBuf, Range<i64>),
    /// It is lost, and begins again empty.
    Lost,
}

#[derive(Clone, Debug)]
pub struct DirMove {
    pub topic: String,
    pub topic_id: Uuid,
    pub index: u32,
    pub source: PartitionSource,
    pub to: PathBuf,
    pub bytes: u64,
}

/// A plan, and the locks of its directories.
pub struct Relocation {
    pub moves: Vec<DirMove>,
    /// Facts about the directories that the operator should know before accepting the plan.
    pub notes: Vec<String>,
    members: Members,
    moved_by_hand: Vec<HandMove>,
    /// The numbers of the directories that leave the topic file.
    removed: BTreeSet<u16>,
}

impl Relocation {
    /// Plans to move the partitions with these directory names to `to`, which is one of `dirs`.
    pub fn of_partitions<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dirs: &[PathBuf],
        names: &[String],
        to: &Path,
        lock: Locker<'_>,
    ) -> Result<Relocation, String> {
        let members = Members::open(fs, dirs, &[], lock)?;
        let to = members
            .staying()
            .find(|one| one.path == absolute(to))
            .map(|one| one.path.clone())
            .ok_or_else(|| format!("--to {} is none of the --data-dir: add it", to.display()))?;
        let mut moves = Vec::new();
        for name in BTreeSet::from_iter(names) {
            let unknown =
                || format!("{name:?} is no partition in these directories: name it as TOPIC-N");
            let PartitionDir { topic, partition, .. } =
                PartitionDir::parse(name).map_err(|_| unknown())?;
            let found = members.holder(topic, partition as u32).ok_or_else(unknown)?;
            if found.path != to {
                moves.push(DirMove {
                    to: to.clone(),
                    ..moved_from(fs, &members, found, topic, partition as u32)
                });
            }
        }
        Ok(Relocation {
            moves,
            notes: Vec::new(),
            moved_by_hand: members.moved_by_hand(),
            members,
            removed: BTreeSet::new(),
        })
    }

    /// Plans to remove the `leaving` directories. Their partitions go to the `staying` ones. A path
    /// may be in both lists, if an empty drive has replaced the old one.
    pub fn of_removal<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        staying: &[PathBuf],
        leaving: &[PathBuf],
        lock: Locker<'_>,
    ) -> Result<Relocation, String> {
        let members = Members::open(fs, staying, leaving, lock)?;
        let (file, named, removed) =
            (&members.file, members.named_numbers(), members.removed_numbers());
        let mut moves = Vec::new();
        for topic in &file.topics {
            for index in 0..topic.partitions {
                let listed = file.listed_number(topic, index);
                let is_given_up =
                    listed.is_some_and(|it| named.contains(&it) || file.directory(it).is_none());
                match members.holder(&topic.name, index) {
                    Some(found) if found.is_leaving => {
                        moves.push(moved_from(fs, &members, found, &topic.name, index))
                    }
                    None if is_given_up && !members.is_uncreated(topic, index) => {
                        moves.push(DirMove {
                            topic: topic.name.clone(),
                            topic_id: topic_id(&topic.id),
                            index,
                            source: PartitionSource::Lost,
                            to: PathBuf::new(),
                            bytes: 0,
                        })
                    }
                    _ => {}
                }
            }
        }
        if moves.is_empty() && removed.is_empty() && !members.was_interrupted {
            let listed =
                Vec::from_iter(file.directories.iter().map(|dir| dir.path.display().to_string()));
            return Err(format!(
                "there is nothing to remove. These directories are in use: {}",
                listed.join(", ")
            ));
        }
        choose_destinations(fs, &members, &mut moves);
        Ok(Relocation {
            notes: members.notes(),
            moved_by_hand: members.moved_by_hand(),
            moves,
            members,
            removed,
        })
    }

    /// The directory that will have the topic file.
    pub fn first(&self) -> &Path {
        &self.members.all[0].path
    }

    pub fn has_loss(&self) -> bool {
        self.moves.iter().any(|one| !matches!(one.source, PartitionSource::Dir(_)))
            || self.stranded().next().is_some()
    }

    /// The partitions that were moved by hand from a directory that is lost, with its checkpoints
    /// and its journal.
    pub fn stranded(&self) -> impl Iterator<Item = (&str, u32)> {
        self.moved_by_hand.iter().filter(|it| it.from.is_none()).map(|it| (&*it.topic, it.index))
    }

    /// The topics whose partitions are lost, in whole or in part.
    pub fn topics_with_loss(&self) -> HashSet<&str> {
        let lost = self.moves.iter().filter(|one| !matches!(one.source, PartitionSource::Dir(_)));
        lost.map(|one| one.topic.as_str()).collect()
    }
}

/// A move without its destination, for a partition that `from` holds.
fn moved_from<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    members: &Members,
    from: &Member,
    topic: &str,
    index: u32,
) -> DirMove {
    let dir = from.path.join(crate::format::name::dir_name(topic, index as i32));
    let entries = fs.list(&dir).unwrap_or_default();
    DirMove {
        topic: topic.to_owned(),
        topic_id: topic_id(&members.file.topics[members.topic_at[topic]].id),
        index,
        source: PartitionSource::Dir(from.path.clone()),
        to: PathBuf::new(),
        bytes: entries
            .iter()
            .filter_map(|entry| fs.stat(&dir.join(&entry.name)).ok())
            .map(|it| it.len)
            .sum(),
    }
}

/// Gives each partition the directory with the fewest, among those that it does not nearly fill.
fn choose_destinations<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    members: &Members,
    moves: &mut [DirMove],
) {
    let staying = Vec::from_iter(members.staying());
    let mut free = Vec::from_iter(staying.iter().map(|one| fs.io.usable_bytes(&one.path)));
    let count = |one: &&Member| one.loaded.as_ref().map_or(0, |dir| dir.partitions().len());
    let mut counts = Vec::from_iter(staying.iter().map(count));
    for one in moves {
        let left = free.iter().map(|free| free.map(|free| free.saturating_sub(one.bytes)));
        let left = Vec::from_iter(left.enumerate());
        let at = with_space(left.clone()).into_iter().min_by_key(|at| counts[*at]).unwrap_or(0);
        (free[at], counts[at], one.to) = (left[at].1, counts[at] + 1, staying[at].path.clone());
    }
}
