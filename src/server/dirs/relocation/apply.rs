//! Carries out a relocation: copies the partitions, commits, and then removes their sources.

use std::path::{Path, PathBuf};

use super::members::Member;
use super::{DirMove, PartitionSource, Relocation};
use crate::format::checkpoint::EpochCache;
use crate::format::damage::Suspect;
use crate::format::identity::render_uuid;
use crate::format::journal::{self, DIR_NAME, EXTENSION, UNAPPLIED_PREFIX};
use crate::format::name::{DirState, FileKind, SegmentFile, dir_name, marked_dir_name};
use crate::format::random;
use crate::io::blocking::BlockingFs;
use crate::io::unreadable::{NewFile, copy_file};
use crate::io::{Errno, Io};
use crate::log::datadir::{DataDir, io};
use crate::server::copies::{self, ACCESS_FILE, OWNER_FILE};
use crate::server::dirs::arrival_name::Arrival;
use crate::server::dirs::journal_replay::{self, JournalBytes};
use crate::server::dirs::loaded_dir::{self, LoadedDir, PartitionRecord};
use crate::server::dirs::{DirResult, Removals, topic_list};
use crate::server::producer_ids::ProducerIds;
use crate::server::topic_file::{FILE_NAME, NOWHERE};
use crate::types::Micros;

/// The epoch of a lost partition whose last one is not stored. No log is likely to have reached it.
const EPOCH_IF_UNKNOWN: i32 = 1000;
const EPOCHS_FILE: &str = "leader-epoch-checkpoint";

type Applied<T = ()> = Result<T, String>;

fn text(error: impl ToString) -> String {
    error.to_string()
}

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
        let journals = self.copy_journals(fs, accepts_loss)?;
        self.commit(fs)?;
        for (one, is_worn) in self.moves.clone().into_iter().zip(worn) {
            notes.extend(self.finish(fs, one, is_worn)?);
        }
        // A journal that stays is only replayed again if its directory returns.
        journals.iter().for_each(|path| _ = fs.unlink(path));
        self.clean_up(fs).map(|()| notes)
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
                // Without partitions, nothing needs a recovery.
                if DataDir::new(&one.path)
                    .scan(fs)
                    .map_err(text)?
                    .iter()
                    .all(|it| it.state != DirState::Current)
                {
                    DataDir::new(&one.path).write_clean_marker(fs).map_err(text)?;
                }
                one.loaded = Some(LoadedDir::read(fs, &one.path, id).map_err(text)?);
            }
            one.loaded.iter().for_each(|dir| _ = file.number_of(&render_uuid(dir.id()), &one.path));
        }
        Ok(())
    }

    /// Durably makes the partition's arrival and its checkpoint rows. Returns the files of which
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
        dir.retain_rows(|name, other| (name, other) != (topic, *index));
        record.into_iter().for_each(|record| dir.take_over(topic, *index, record));
        dir.write_changed(fs)?;
        if !dir.was_clean() {
            DataDir::new(to).take_clean_marker(fs)?;
        }
        let arrival = Arrival::new(to, *topic_id, *index);
        fs.rename(&staged, &arrival.path).map_err(io("renaming", &staged))?;
        DataDir::new(to).sync(fs).map(|()| unreadable)
    }

    /// An epoch above the last one of a lost partition, by which consumers notice the loss.
    fn next_epoch(&self, one: &DirMove) -> i32 {
        let placement = self.members.file.placements.get(&render_uuid(one.topic_id));
        let last =
            placement.and_then(|it| it.epochs.get(one.index as usize)).filter(|it| **it >= 0);
        last.map_or(EPOCH_IF_UNKNOWN, |last| last.saturating_add(1))
    }

    /// Copies the journals of the leaving directories to the first one, whose next start replays
    /// them. Returns the originals.
    fn copy_journals<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        accepts_loss: bool,
    ) -> Applied<Vec<PathBuf>> {
        let mut paths = Vec::new();
        // The partitions of a directory that was given up earlier have other records by now.
        let is_current = |one: &&Member| one.loaded.is_some() && self.members.is_listed(one);
        for one in self.members.all.iter().filter(|one| one.is_leaving).filter(is_current) {
            paths.extend(
                journal_replay::list(fs, &one.path.join(DIR_NAME))
                    .map_err(text)?
                    .unwrap_or_default(),
            );
        }
        let into = self.first().join(DIR_NAME);
        for path in &paths {
            let read = JournalBytes::read(fs, path).map_err(text)?;
            let (hides_commit, mut bytes) = (read.hiding_block().is_some(), read.bytes);
            if hides_commit && !accepts_loss {
                return Err(format!(
                    "{}, or add --accept-loss. Nothing was moved",
                    io("reading", path)(Errno::EIO)
                ));
            } else if hides_commit {
                journal::mark_damaged(&mut bytes);
            }
            DataDir::new(self.first()).take_clean_marker(fs).map_err(text)?;
            loaded_dir::create_dir_all(fs, &into).map_err(text)?;
            let copy =
                into.join(format!("{UNAPPLIED_PREFIX}{:016x}{EXTENSION}", journal::new_salt()));
            fs.replace_file(&copy, &bytes).map_err(io("writing", &copy)).map_err(text)?;
        }
        Ok(paths)
    }

    fn commit<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Applied {
        for one in self.moves.clone() {
            let id = render_uuid(self.loaded(&one.to).id());
            let file = &mut self.members.file;
            let (number, position) = (file.number_of(&id, &one.to), file.position(&one.topic));
            file.topics[position].dirs[one.index as usize] = number;
        }
        let staying = Vec::from_iter(self.members.staying().map(|one| one.path.clone()));
        let dirs = Vec::from_iter(staying.iter().map(PathBuf::as_path));
        if !self.removed.is_empty() {
            let leaving = self.members.all.iter().filter(|one| one.is_leaving);
            let leaving = Vec::from_iter(leaving.map(|one| one.path.as_path()));
            ProducerIds::carry_over(fs, &dirs, &leaving).map_err(text)?;
        }
        let (source, file) = (&self.members.file_dir, &mut self.members.file);
        file.directories.retain(|dir| !self.removed.contains(&dir.number));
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

    /// Removes a move's source, and gives its copy the final name. A source with unreadable sectors
    /// is kept under another name. Returns a note if the source is left as it is.
    fn finish<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        one: DirMove,
        is_worn: bool,
    ) -> Applied<Option<String>> {
        let DirMove { topic, topic_id, index, source, to, .. } = one;
        let mut note = None;
        if let PartitionSource::Dir(from) = source {
            let state = if is_worn { DirState::Stray } else { DirState::Delete };
            let aside =
                from.join(marked_dir_name(&topic, index as i32, random::uuid().as_u128(), state));
            let path = from.join(dir_name(&topic, index as i32));
            match fs.rename(&path, &aside).and_then(|()| fs.sync_dir(&from)) {
                Ok(()) => {}
                Err(errno) if self.member(&from).is_leaving => {
                    note = Some(format!(
                        "{} was copied, but cannot be removed: {errno}",
                        path.display()
                    ));
                }
                Err(errno) => return Err(text(io("removing", &path)(errno))),
            }
        }
        let arrival = Arrival::new(&to, topic_id, index);
        self.loaded(&to).end_arrival(fs, arrival, Some(&topic)).map_err(text).map(|()| note)
    }

    /// Leaves the server's files in the first directory only, and frees the space of the sources.
    fn clean_up<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Applied {
        let mut removals = Removals::quiet();
        for (at, one) in self.members.all.iter().enumerate().filter(|(_, one)| one.loaded.is_some())
        {
            let demoted = if at > 0 { topic_list::demote(fs, &one.path) } else { Ok(()) };
            if let Some(errno) = demoted.err().filter(|_| !one.is_leaving) {
                return Err(text(io("removing the server's files from", &one.path)(errno)));
            }
            if one.is_leaving {
                topic_list::remove_copies(fs, &one.path);
            }
            let found = DataDir::new(&one.path).scan(fs).unwrap_or_default().into_iter();
            let deleted = found.filter(|it| it.state == DirState::Delete).map(|it| it.path);
            removals.schedule(deleted.collect(), Micros(0), 0);
        }
        while removals.due() != Micros::NEVER {
            removals.step(fs);
        }
        Ok(())
    }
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
