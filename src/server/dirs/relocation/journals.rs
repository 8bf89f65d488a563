//! Replays the journals that a crash has left, so that no partition moves without its acked records
//! and none that is given up gets its old ones back.

use std::collections::HashMap;
use std::path::PathBuf;

use super::{Applied, text};
use super::{DirMove, PartitionSource, Relocation};
use crate::format::journal::PartitionKey;
use crate::format::name::dir_name;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::server::dirs::arrival_name::Arrival;
use crate::server::dirs::journal_replay::{Target, has_entry_of};
use crate::server::dirs::{ReplayThreads, ReplayedJournal};
use crate::server::topic_file::topic_id;

/// Where the entries of the partitions that move are written.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum ReplayInto {
    /// As at a start. The journals are removed afterwards.
    Sources,
    /// For what a failing drive has not taken. The journals stay, because the sources may too.
    Copies,
}

/// A listed partition that is not given up.
struct KeptPartition {
    target: Target,
    listed: Option<u16>,
    /// The places among the members of the directory that has it, and of the one that gets the
    /// entries.
    holder: Option<usize>,
    receiver: Option<usize>,
}

impl Relocation {
    pub(super) fn replay_journals<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        into: ReplayInto,
        accepts_loss: bool,
    ) -> Applied {
        let kept = self.kept_partitions(into);
        let all = &self.members.all;
        let mut order = Vec::from_iter((0..all.len()).filter(|at| all[*at].loaded.is_some()));
        // As at a start, a journal goes last if one of its partitions has been served elsewhere.
        order.sort_by_cached_key(|at| {
            let number = self.members.number_of(&all[*at]);
            has_entry_of(fs, &all[*at].path, |key| {
                kept.get(&key).is_some_and(|it| it.listed != number)
            })
        });
        for at in order {
            let replayed = self.replay(fs, at, &kept, into, accepts_loss);
            if into == ReplayInto::Copies || !self.members.all[at].is_leaving {
                replayed?;
            }
        }
        Ok(())
    }

    fn kept_partitions(&self, into: ReplayInto) -> HashMap<PartitionKey, KeptPartition> {
        let (members, mut kept) = (&self.members, HashMap::new());
        let moves: HashMap<_, _> =
            self.moves.iter().map(|it| ((&*it.topic, it.index), it)).collect();
        let place = |path: &PathBuf| members.all.iter().position(|one| one.path == *path);
        for (topic, index) in members
            .file
            .topics
            .iter()
            .flat_map(|it| (0..it.partitions).map(move |index| (it, index)))
        {
            let (name, id) = (&topic.name, topic_id(&topic.id));
            let holder = members.holder(name, index).map(|one| &one.path);
            let (dir, receiver) = match moves.get(&(name, index)) {
                Some(DirMove { source: PartitionSource::Dir(_), to, .. })
                    if into == ReplayInto::Copies =>
                {
                    (Some(Arrival::new(to, id, index).path), Some(to))
                }
                Some(DirMove { source: PartitionSource::Dir(_), .. }) | None => {
                    (holder.map(|path| path.join(dir_name(name, index as i32))), holder)
                }
                Some(_) => continue,
            };
            let dir = dir.ok_or_else(|| "it is in none of the directories".to_owned());
            kept.insert(
                PartitionKey::new(id.into_bytes(), name, index),
                KeptPartition {
                    target: Target { topic: name.clone(), dir, end: 0 },
                    listed: members.file.listed_number(topic, index),
                    holder: holder.and_then(place),
                    receiver: receiver.and_then(place),
                },
            );
        }
        kept
    }

    fn replay<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        at: usize,
        kept: &HashMap<PartitionKey, KeptPartition>,
        into: ReplayInto,
        accepts_loss: bool,
    ) -> Applied {
        let member = &self.members.all[at];
        let (path, is_leaving) = (member.path.clone(), member.is_leaving);
        // The other partitions of a directory that was given up earlier have new records by now.
        let is_outdated = self.members.file.has_given_up(member.id())
            || is_leaving && self.members.number_of(member).is_none();
        let resolve = |key| {
            Some(kept.get(&key).filter(|it| !is_outdated || it.holder == Some(at))?.target.clone())
        };
        let replayed = ReplayedJournal::of_dir(
            fs,
            ReplayThreads::NONE,
            &path,
            &resolve,
            accepts_loss && is_leaving,
        );
        let advice = if is_leaving { ", or add --accept-loss" } else { "" };
        let replayed = replayed.map_err(|error| format!("{error}{advice}. Nothing was moved"))?;
        let Some(replayed) = replayed else { return Ok(()) };
        let must_apply = is_leaving && into == ReplayInto::Copies && !accepts_loss;
        if let Some(((topic, index), why)) = replayed.failures().next().filter(|_| must_apply) {
            return Err(format!(
                "{} has acked records of {topic}-{index} that cannot be written: {why}. Nothing \
                 was moved. To give them up, add --accept-loss",
                path.display()
            ));
        }
        let mut ends = vec![Vec::new(); self.members.all.len()];
        for end @ (topic, index, _) in &replayed.ends() {
            let id = topic_id(&self.members.file.topics[self.members.topic_at[topic]].id);
            let receiver = kept[&PartitionKey::new(id.into_bytes(), topic, *index)].receiver;
            receiver.into_iter().for_each(|at| ends[at].push(end.clone()));
        }
        for (one, ends) in
            self.members.all.iter_mut().zip(ends).filter(|(_, ends)| !ends.is_empty())
        {
            let dir = one.loaded.as_mut().expect("it has a partition");
            dir.record_replayed(fs, &ends).and_then(|()| dir.write_rows(fs)).map_err(text)?;
        }
        if replayed.has_damage() {
            // Consumers may have seen records that are lost, so every log gets a new leader epoch.
            self.members.file.topics.iter_mut().for_each(|topic| topic.shows_durable = false);
        }
        // Only the commit stores that, so a damaged journal stays. But no start may give its
        // entries to a partition that begins again.
        let is_needed = replayed.has_damage() && (is_leaving || !self.has_loss());
        if into == ReplayInto::Sources && !is_needed {
            replayed.remove_files(fs, &path).map_err(text)?;
        }
        Ok(())
    }
}
