//! Carries out a relocation: copies the partitions, commits, and then removes their sources.

use std::path::{Path, PathBuf};

use super::journals::ReplayInto;
use super::members::{HandMove, Member, Members};
use super::{Applied, DirMove, PartitionSource, Relocation, text};
use crate::format::checkpoint::EpochCache;
use crate::format::damage::Suspect;
use crate::format::identity::render_uuid;
use crate::format::name::{DirState, FileKind, SegmentFile, dir_name, marked_dir_name};
use crate::format::random;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::{NewFile, copy_file};
use crate::log::datadir::{Checkpoint, DataDir, META, io};
use crate::server::copies::{self, ACCESS_FILE, OWNER_FILE};
use crate::server::dirs::arrival_name::Arrival;
use crate::server::dirs::loaded_dir::{self, LoadedDir, PartitionRecord};
use crate::server::dirs::{DirResult, Removals, journal_replay, topic_list};
use crate::server::producer_ids::ProducerIds;
use crate::server::topic_file::{FILE_NAME, NOWHERE, topic_id};
use crate::types::Micros;

/// The epoch of a lost partition whose last one is not stored. No log is likely to have reached it.
const EPOCH_IF_UNKNOWN: i32 = 1000;
const EPOCHS_FILE: &str = "leader-epoch-checkpoint";

impl Relocation {
    /// Unless `accepts_loss`, it commits nothing if a record turns out to be unreadable. `progress`
    /// gets each move that begins. Returns what the operator still has to know.
    pub fn apply<I: Io>(
        mut self,
        fs: &mut BlockingFs<'_, I>,
        accepts_loss: bool,
        progress: &mut dyn FnMut(&DirMove),
    ) -> Applied<Vec<String>> {
        assert!(accepts_loss || !self.has_loss(), "the caller checks for a loss");
        self.register(fs)?;
        self.follow_moves_by_hand();
        self.replay_journals(fs, ReplayInto::Sources, accepts_loss)?;
        let (mut notes, mut worn) = (Vec::new(), Vec::new());
        for one in self.moves.clone() {
            progress(&one);
            let unreadable = self.stage(fs, &one).map_err(text)?;
            if let Some(path) = unreadable.first().filter(|_| !accepts_loss) {
                return Err(format!(
                    "{} has unreadable sectors, so nothing was moved. Run `ringlog repair` on its \
                     directory first, or add --accept-loss to move what is readable",
                    path.display()
                ));
            }
            notes.extend(unreadable.iter().map(|path| {
                format!(
                    "{} has unreadable sectors, so its directory is kept as *-stray. Run `ringlog \
                     repair {}`",
                    path.display(),
                    one.to.display()
                )
            }));
            worn.push(!unreadable.is_empty());
        }
        self.each_staying(|dir| dir.write_rows(fs).and_then(|()| dir.sync(fs)))?;
        self.replay_journals(fs, ReplayInto::Copies, accepts_loss)?;
        self.commit(fs)?;
        notes.extend(self.remove_sources(fs, worn)?);
        for DirMove { topic, topic_id, index, to, .. } in self.moves.clone() {
            let arrival = Arrival::new(&to, topic_id, index);
            self.loaded(&to).end_arrival(fs, arrival, Some(&topic)).map_err(text)?;
        }
        self.each_staying(|dir| dir.sync(fs))?;
        self.clean_up(fs).map(|()| notes)
    }

    fn each_staying(&mut self, act: impl FnMut(&mut LoadedDir) -> DirResult) -> Applied {
        let staying = self.members.all.iter_mut().filter(|one| !one.is_leaving);
        staying.filter_map(|one| one.loaded.as_mut()).try_for_each(act).map_err(text)
    }

    /// Gives the partitions that were moved by hand their checkpoint rows, as a start does.
    fn follow_moves_by_hand(&mut self) {
        for HandMove { topic, index, from, to } in &self.moved_by_hand {
            let Members { all, file, topic_at, .. } = &mut self.members;
            let record =
                from.and_then(|from| Some(all[from].loaded.as_ref()?.record_of(topic, *index)));
            // Consumers may have seen records that only the lost journal had.
            file.topics[topic_at[topic]].shows_durable &= record.is_some();
            all[*to]
                .loaded
                .iter_mut()
                .for_each(|dir| dir.take_over(topic, *index, record.unwrap_or_default()));
        }
    }

    fn member(&mut self, path: &Path) -> &mut Member {
        self.members.all.iter_mut().find(|one| one.path == path).expect("moves name members")
    }

    fn loaded(&mut self, path: &Path) -> &mut LoadedDir {
        self.member(path).loaded.as_mut().expect("it holds partitions, or is registered")
    }

    /// Initializes the new directories, and gives all that stay a number.
    fn register<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Applied {
        let meta = self.members.meta().cloned().expect("a directory has the list");
        let (cluster_id, node_id) =
            (meta.cluster_id.unwrap_or_default(), meta.node_id.unwrap_or(1));
        let file = &mut self.members.file;
        for at in 0..file.topics.len() {
            let topic = &file.topics[at];
            let numbers = (0..topic.partitions).map(|index| file.listed_number(topic, index));
            file.topics[at].dirs = numbers.map(|number| number.unwrap_or(NOWHERE)).collect();
        }
        for one in self.members.all.iter_mut().filter(|one| !one.is_leaving) {
            if one.loaded.is_none() {
                let id = loaded_dir::ensure_meta(fs, &one.path, None, &cluster_id, node_id)
                    .map_err(text)?;
                // It has no partitions, so nothing needs a recovery.
                DataDir::new(&one.path).write_clean_marker(fs).map_err(text)?;
                one.loaded = Some(LoadedDir::read(fs, &one.path, id).map_err(text)?);
            }
            one.loaded.iter().for_each(|dir| _ = file.number_of(&render_uuid(dir.id()), &one.path));
        }
        Ok(())
    }

    /// Makes the partition's arrival, and notes its checkpoint rows. Returns the files of which
    /// parts are unreadable.
    fn stage<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        one: &DirMove,
    ) -> DirResult<Vec<PathBuf>> {
        let DirMove { topic, topic_id, index, source, to, .. } = one;
        // A start removes a directory of this name, so an incomplete copy is never served.
        let id = random::uuid().as_u128();
        let staged = to.join(marked_dir_name(topic, *index as i32, id, DirState::Delete));
        let (unreadable, record) = match source {
            PartitionSource::Dir(from) => {
                let record = self.loaded(from).record_of(topic, *index);
                (
                    copy_partition(fs, &from.join(dir_name(topic, *index as i32)), &staged)?,
                    Some(record),
                )
            }
            PartitionSource::Restored(from, offsets) => {
                let unreadable = copy_partition(fs, from, &staged)?;
                begin_epoch(fs, &staged, self.next_epoch(one), offsets.end)?;
                (unreadable, Some(PartitionRecord::of_restored(offsets)))
            }
            PartitionSource::Lost => {
                crate::log::create(fs, &staged, *topic_id, self.next_epoch(one))?;
                (Vec::new(), None)
            }
        };
        let dir = self.loaded(to);
        dir.drop_rows(topic, *index);
        record.into_iter().for_each(|record| dir.take_over(topic, *index, record));
        let arrival = Arrival::new(to, *topic_id, *index);
        fs.rename(&staged, &arrival.path).map_err(io("renaming", &staged)).map(|()| unreadable)
    }

    /// An epoch above the last one of a lost partition, by which consumers notice the loss.
    fn next_epoch(&self, one: &DirMove) -> i32 {
        let placement = self.members.file.placements.get(&render_uuid(one.topic_id));
        let last =
            placement.and_then(|it| it.epochs.get(one.index as usize)).filter(|it| **it >= 0);
        last.map_or(EPOCH_IF_UNKNOWN, |last| last.saturating_add(1))
    }

    fn commit<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Applied {
        let all = &self.members.all;
        let numbers = Vec::from_iter(
            all.iter().map(|one| self.members.number_of(one).filter(|_| !one.is_leaving)),
        );
        let by_hand = self.moved_by_hand.iter().map(|it| (&it.topic, it.index, Some(it.to)));
        let moves = self
            .moves
            .iter()
            .map(|it| (&it.topic, it.index, all.iter().position(|one| one.path == it.to)));
        for (topic, index, to) in by_hand.chain(moves) {
            let listed =
                &mut self.members.file.topics[self.members.topic_at[topic]].dirs[index as usize];
            *listed = to.and_then(|to| numbers[to]).unwrap_or(*listed);
        }
        // The other partitions of a removed directory are yet to be created.
        let listed = self.members.file.topics.iter_mut().flat_map(|topic| &mut topic.dirs);
        listed
            .filter(|it| self.removed.contains(it))
            .for_each(|it| *it = numbers[0].unwrap_or(*it));
        let staying = Vec::from_iter(self.members.staying().map(|one| one.path.clone()));
        let dirs = Vec::from_iter(staying.iter().map(PathBuf::as_path));
        if !self.removed.is_empty() {
            let leaving = self.members.all.iter().filter(|one| one.is_leaving);
            let leaving = Vec::from_iter(leaving.map(|one| one.path.as_path()));
            ProducerIds::carry_over(fs, &dirs, &leaving).map_err(text)?;
        }
        let (source, file) = (&self.members.file_dir, &mut self.members.file);
        let removed = file.directories.extract_if(.., |dir| self.removed.contains(&dir.number));
        file.given_up.extend(removed.map(|dir| dir.id));
        if source == dirs[0] && fs.stat(&source.join(FILE_NAME)).is_ok() {
            for name in [ACCESS_FILE, OWNER_FILE] {
                copies::refresh(fs, &dirs, name)
                    .map_err(io("copying", &source.join(name)))
                    .map_err(text)?;
            }
            return topic_list::write(fs, &dirs, file).map_err(text);
        }
        topic_list::promote(fs, source, &dirs, file).map_err(text)
    }

    /// Durably removes the sources. One that `is_worn` is kept under another name. Returns a note
    /// for each that a leaving directory keeps as it is.
    fn remove_sources<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        worn: Vec<bool>,
    ) -> Applied<Vec<String>> {
        let mut notes = Vec::new();
        for (DirMove { topic, index, source, .. }, is_worn) in
            self.moves.clone().into_iter().zip(worn)
        {
            let PartitionSource::Dir(from) = source else { continue };
            let state = if is_worn { DirState::Stray } else { DirState::Delete };
            let aside =
                from.join(marked_dir_name(&topic, index as i32, random::uuid().as_u128(), state));
            let path = from.join(dir_name(&topic, index as i32));
            match fs.rename(&path, &aside) {
                Ok(()) => {}
                Err(errno) if self.member(&from).is_leaving => {
                    notes.push(format!(
                        "{} was copied, but cannot be removed: {errno}",
                        path.display()
                    ));
                }
                Err(errno) => return Err(text(io("removing", &path)(errno))),
            }
        }
        let leaving = self.members.all.iter().filter(|one| one.is_leaving);
        leaving.for_each(|one| _ = fs.sync_dir(&one.path));
        self.each_staying(|dir| dir.sync(fs)).map(|()| notes)
    }

    /// Leaves the server's files in the first directory only, and frees the space of the sources.
    fn clean_up<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Applied {
        let mut removals = Removals::quiet();
        let deleted_ids = self.members.file.deleted.iter().map(|it| topic_id(&it.id)).collect();
        for (at, one) in self.members.all.iter().enumerate() {
            let Some(dir) = &one.loaded else { continue };
            let demoted = if at > 0 { topic_list::demote(fs, &one.path) } else { Ok(()) };
            if let Some(errno) = demoted.err().filter(|_| !one.is_leaving) {
                return Err(text(io("removing the server's files from", &one.path)(errno)));
            }
            if one.is_leaving {
                topic_list::remove_copies(fs, &one.path);
                // No start will remove what a crash has left of a creation or a deletion.
                let unused = dir.partitions().iter().filter(|it| it.is_removable(&deleted_ids));
                let unused = unused.map(|it| dir.log_dir(&it.topic, it.index));
                removals.schedule(unused.collect(), Micros(0), 0);
            }
            let found = DataDir::new(&one.path).scan(fs).unwrap_or_default().into_iter();
            let deleted = found.filter(|it| it.state == DirState::Delete).map(|it| it.path);
            removals.schedule(deleted.collect(), Micros(0), 0);
        }
        while removals.due() != Micros::NEVER {
            removals.step(fs);
        }
        for one in self.members.all.iter().filter(|one| one.is_leaving && one.loaded.is_some()) {
            let _may_have_failed = forget_if_empty(fs, &one.path);
        }
        Ok(())
    }
}

/// Makes a directory that has left a new one, unless it still has records, which are outdated now.
fn forget_if_empty<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult {
    let dir = DataDir::new(path);
    if dir.scan(fs)?.iter().all(|it| it.state != DirState::Current)
        && journal_replay::remove_if_empty(fs, path)?
    {
        for name in Checkpoint::ALL.map(Checkpoint::file_name).into_iter().chain([META]) {
            [copies::path_of(path, name), path.join(name)].iter().for_each(|it| _ = fs.unlink(it));
            dir.sync(fs)?;
        }
    }
    Ok(())
}

/// Copies the files of a partition. Returns those with unreadable blocks that no start rebuilds.
/// The copy of such a segment is reported as suspect.
fn copy_partition<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    from: &Path,
    to: &Path,
) -> DirResult<Vec<PathBuf>> {
    let mut worn = Vec::new();
    fs.create_dir(to).map_err(io("creating", to))?;
    for entry in fs.list(from).map_err(io("listing", from))? {
        let (path, copy) = (from.join(&entry.name), to.join(&entry.name));
        if entry.is_dir {
            worn.extend(copy_partition(fs, &path, &copy)?);
            continue;
        }
        let unreadable = copy_file(fs, &path, &copy).map_err(io("copying", &path))?;
        for suspect in unreadable.ranges().filter_map(|bytes| Suspect::in_file(&path, bytes)) {
            let report = to.join(suspect.file_name());
            NewFile::write(fs, &report, |_, _| Ok(())).map_err(io("creating", &report))?;
        }
        let is_rebuilt = SegmentFile::parse(&entry.name).is_some_and(|it| {
            matches!(it.kind, FileKind::OffsetIndex | FileKind::TimeIndex | FileKind::Snapshot)
        });
        worn.extend((!is_rebuilt && unreadable.ranges().next().is_some()).then_some(path));
    }
    fs.sync_dir(to).map_err(io("syncing", to)).map(|()| worn)
}

/// Begins `epoch`, or a higher one if the log has that, at the end of a restored log.
fn begin_epoch<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path, epoch: i32, end: i64) -> DirResult {
    let path = dir.join(EPOCHS_FILE);
    let bytes = fs.read_file(&path, usize::MAX).map_err(io("reading", &path))?;
    let mut epochs = EpochCache::parse(&bytes.unwrap_or_default()).unwrap_or_default();
    epochs.assign(epoch.max(epochs.latest().map_or(0, |it| it.epoch.saturating_add(1))), end);
    fs.replace_file(&path, epochs.render().as_bytes()).map_err(io("writing", &path))
}
