//! Locks and reads the directories of a relocation, and finds the newest list of topics in them.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use uuid::Uuid;

use crate::format::identity::{MetaProperties, render_uuid};
use crate::format::name::DirState;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::process::lock::{DirLock, LockError};
use crate::log::datadir::{DataDir, META, UNFINISHED_MARKER};
use crate::server::copies;
use crate::server::dirs::loaded_dir::{FoundPartition, LoadedDir};
use crate::server::dirs::open_dirs::{GIVEN_UP, Locker};
use crate::server::dirs::{DirResult, arrivals, topic_list};
use crate::server::topic_file::{Directory, FILE_NAME, StoredTopic, TopicFile, absolute, topic_id};

pub(super) struct Member {
    pub path: PathBuf,
    pub is_leaving: bool,
    /// `None` for a new directory, and for a leaving one that cannot be read.
    pub loaded: Option<LoadedDir>,
    meta: Option<MetaProperties>,
    failure: Option<String>,
    _lock: Option<DirLock>,
}

pub(super) struct HandMove {
    pub topic: String,
    pub index: u32,
    /// The place among the members of the listed directory, if that is readable.
    pub from: Option<usize>,
    /// The place of the one that has the partition.
    pub to: usize,
}

pub(super) struct Members {
    /// The staying directories in their order, and then the leaving ones.
    pub all: Vec<Member>,
    pub file: TopicFile,
    /// The directory from which `file` is.
    pub file_dir: PathBuf,
    /// An earlier command has left something to finish.
    pub was_interrupted: bool,
    /// The paths that the operator wants removed.
    named: Vec<PathBuf>,
    /// The position of each topic in `file`.
    pub topic_at: HashMap<String, usize>,
    /// Says how old `file` is, if it is from a copy.
    copy_age: Option<String>,
}

impl Members {
    pub fn open<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        staying: &[PathBuf],
        leaving: &[PathBuf],
        lock: Locker<'_>,
    ) -> Result<Members, String> {
        let (mut all, named) =
            (Vec::<Member>::new(), Vec::from_iter(leaving.iter().map(|it| absolute(it))));
        let paths = staying.iter().map(|path| (absolute(path), false));
        for (path, is_leaving) in paths.chain(named.iter().map(|path| (path.clone(), true))) {
            if !all.iter().any(|one| one.path == path) {
                all.push(Member::open(fs, path, is_leaving, lock)?);
            }
        }
        let (file_dir, file) = newest_list(fs, &all)?;
        let has_list = |one: &&Member| fs.stat(&one.path.join(FILE_NAME)).is_ok();
        let was_interrupted = all.iter().filter(has_list).count() > 1
            || all.iter().any(|one| file.has_given_up(one.id()))
            || all.iter().any(|one| one.loaded.as_ref().is_some_and(LoadedDir::has_arrivals));
        let topic_at = file.topics.iter().map(|topic| topic.name.clone()).zip(0..).collect();
        let is_copy = fs.stat(&file_dir.join(FILE_NAME)).is_err();
        let copy_age = is_copy.then(|| topic_list::age_of_copies(fs, &file_dir));
        let mut members =
            Members { all, file, file_dir, was_interrupted, named, topic_at, copy_age };
        members.check(fs)?;
        let mut loaded =
            Vec::from_iter(members.all.iter_mut().filter_map(|one| one.loaded.as_mut()));
        arrivals::settle(fs, &mut loaded, &members.file).map_err(|error| error.to_string())?;
        members.adopt_new_partitions(fs).map_err(|error| error.to_string())?;
        Ok(members)
    }

    /// Lists the partitions that a topic was gaining at a crash, as a start does.
    fn adopt_new_partitions<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> DirResult {
        let listed = self.all.iter().filter(|one| self.number_of(one).is_some());
        let mut new = Vec::new();
        for dir in listed.filter_map(|one| one.loaded.as_ref()) {
            for FoundPartition { topic, index, .. } in dir.partitions() {
                let grown = self.topic(topic).filter(|it| *index >= it.partitions);
                if grown.is_some_and(|it| dir.holds(topic, topic_id(&it.id), *index)) {
                    dir.sync_partition(fs, topic, *index)?;
                    new.push((self.topic_at[topic], index.saturating_add(1)));
                }
            }
        }
        for (at, partitions) in new {
            let topic = &mut self.file.topics[at];
            topic.partitions = topic.partitions.max(partitions);
        }
        Ok(())
    }

    fn check<I: Io>(&self, fs: &mut BlockingFs<'_, I>) -> Result<(), String> {
        let ids = BTreeSet::from_iter(
            self.all.iter().filter_map(|one| one.meta.as_ref()?.cluster_id.as_ref()),
        );
        if ids.len() > 1 {
            return Err(
                "these directories have different cluster ids: name only those of one server"
                    .into(),
            );
        }
        for one in
            self.staying().filter(|one| one.meta.is_none() && !self.named.contains(&one.path))
        {
            if self.file.directory_at(&one.path).is_some() {
                let path = one.path.display();
                return Err(format!(
                    "{path} was in use, and is empty now: mount it, or remove it too"
                ));
            }
        }
        if let Some(old) = self.staying().find(|one| self.file.has_given_up(one.id())) {
            return Err(format!("{}: {GIVEN_UP}", old.path.display()));
        }
        let is_absent = |dir: &&Directory| !self.has(dir) && !self.named.contains(&dir.path);
        if let Some(absent) = self.file.directories.iter().find(is_absent) {
            return Err(format!(
                "the server also has {}: give it with --data-dir, or else remove it by `ringlog \
                 dirs remove`",
                absent.path.display()
            ));
        }
        let ids =
            self.all.iter().filter_map(|one| Some((&*one.path, one.meta.as_ref()?.directory_id?)));
        let (own, others): (Vec<_>, Vec<_>) = ids.partition(|(path, _)| *path == self.file_dir);
        for first in own {
            topic_list::check_not_replaced(fs, first, &self.file, &others)
                .map_err(|error| error.to_string())?;
        }
        let has_original = fs.stat(&self.file_dir.join(FILE_NAME)).is_ok();
        if self.named.is_empty() && !(has_original && self.file_dir == self.all[0].path) {
            return Err(
                "the first --data-dir has no topic file: give them in the server's order".into()
            );
        }
        Ok(())
    }

    pub fn staying(&self) -> impl Iterator<Item = &Member> {
        self.all.iter().filter(|one| !one.is_leaving)
    }

    fn has(&self, dir: &Directory) -> bool {
        self.all.iter().any(|one| one.is(dir))
    }

    /// The numbers of the listed directories that the operator has named, by path or by content.
    pub fn named_numbers(&self) -> BTreeSet<u16> {
        let is_named = |dir: &&Directory| match self.all.iter().find(|one| one.is(dir)) {
            Some(found) => self.named.contains(&found.path),
            None => self.named.contains(&dir.path),
        };
        self.file.directories.iter().filter(is_named).map(|dir| dir.number).collect()
    }

    /// Those of them that do not stay. One that stays only gives up the partitions that it lacks.
    pub fn removed_numbers(&self) -> BTreeSet<u16> {
        let stays = |number: &u16| {
            self.file.directory(*number).is_some_and(|dir| self.staying().any(|one| one.is(dir)))
        };
        self.named_numbers().into_iter().filter(|number| !stays(number)).collect()
    }

    pub fn topic(&self, name: &str) -> Option<&StoredTopic> {
        self.file.topics.get(*self.topic_at.get(name)?)
    }

    /// The directory that has this partition of a listed topic, and a staying one if possible.
    pub fn holder(&self, topic: &str, index: u32) -> Option<&Member> {
        let id = topic_id(&self.topic(topic).filter(|it| index < it.partitions)?.id);
        self.all
            .iter()
            .find(|one| one.loaded.as_ref().is_some_and(|dir| dir.holds(topic, id, index)))
    }

    /// Returns `None` for a directory that is new, or was given up earlier.
    pub fn number_of(&self, member: &Member) -> Option<u16> {
        self.file.directories.iter().find(|dir| member.is(dir)).map(|dir| dir.number)
    }

    /// Returns true if a crash has come before the creation of this partition, which a start does.
    pub fn is_uncreated(&self, topic: &StoredTopic, index: u32) -> bool {
        let is_readable =
            |dir: &Directory| self.all.iter().any(|one| one.is(dir) && one.loaded.is_some());
        topic.making
            && self.holder(&topic.name, index).is_none()
            && self.file.place_of(topic, index).is_some_and(is_readable)
    }

    /// The partitions that are in another directory than the listed one, because they were moved by
    /// hand.
    pub fn moved_by_hand(&self) -> Vec<HandMove> {
        let numbers = Vec::from_iter(self.all.iter().map(|one| self.number_of(one)));
        let mut found = Vec::new();
        for (topic, index) in
            self.file.topics.iter().flat_map(|it| (0..it.partitions).map(move |index| (it, index)))
        {
            let listed = self
                .file
                .listed_number(topic, index)
                .filter(|it| self.file.directory(*it).is_some());
            let holder = self.holder(&topic.name, index);
            let to =
                holder.and_then(|holder| self.all.iter().position(|one| one.path == holder.path));
            // A source that an interrupted command has left is in a directory that is given up.
            if let Some(to) = to.filter(|to| {
                listed.is_some()
                    && numbers[*to] != listed
                    && !self.file.has_given_up(self.all[*to].id())
            }) {
                let from = numbers
                    .iter()
                    .position(|it| *it == listed)
                    .filter(|at| self.all[*at].loaded.is_some());
                found.push(HandMove { topic: topic.name.clone(), index, from, to });
            }
        }
        found
    }

    pub fn meta(&self) -> Option<&MetaProperties> {
        self.all.iter().find_map(|one| one.meta.as_ref())
    }

    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.copy_age.clone());
        for one in self.all.iter().filter(|one| one.is_leaving) {
            let path = one.path.display();
            notes.extend(one.failure.as_ref().map(|why| format!("{path} cannot be read: {why}")));
            for FoundPartition { topic, index, .. } in
                one.loaded.iter().flat_map(LoadedDir::partitions)
            {
                if self.holder(topic, *index).is_none_or(|holder| holder.path != one.path) {
                    notes.push(format!(
                        "{topic}-{index} is left in {path}: it is outdated, or of no listed topic"
                    ));
                }
            }
        }
        notes
    }
}

impl Member {
    fn open<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        path: PathBuf,
        is_leaving: bool,
        lock: Locker<'_>,
    ) -> Result<Member, String> {
        // A mistyped path must not send a drive's data to the root file system.
        if !is_leaving && let Err(errno) = fs.stat(&path) {
            return Err(format!(
                "{}: {errno}; mount or create a new directory first",
                path.display()
            ));
        }
        let _lock = match lock(&path) {
            // A drive that has failed may be read-only, or gone.
            Err(LockError::Failed { .. }) if is_leaving => None,
            locked => locked.map_err(|error| format!("{error}; stop the server first"))?,
        };
        let mut member =
            Member { path, is_leaving, loaded: None, meta: None, failure: None, _lock };
        match member.read(fs) {
            Err(why) if !is_leaving => return Err(why),
            Ok(()) if is_leaving && member.meta.is_none() => {
                member.failure = Some(format!("it has no {META}"))
            }
            read => member.failure = read.err(),
        }
        Ok(member)
    }

    fn read<I: Io>(&mut self, fs: &mut BlockingFs<'_, I>) -> Result<(), String> {
        let path = &self.path;
        if fs.stat(&path.join(UNFINISHED_MARKER)).is_ok() {
            return Err(format!(
                "{} belongs to a standby or an unfinished restore",
                path.display()
            ));
        }
        let _read_reports_errors = copies::refresh(fs, &[path], META);
        self.meta = DataDir::new(path).read_meta(fs).map_err(|error| error.to_string())?;
        let Some(meta) = &self.meta else {
            let found = DataDir::new(path).scan(fs).unwrap_or_default();
            return match found.iter().find(|it| it.state == DirState::Current) {
                Some(one) if !self.is_leaving => Err(format!(
                    "{} is in a directory without {META}: start the server with it once",
                    one.path.display()
                )),
                _ => Ok(()),
            };
        };
        let id = meta.directory_id.ok_or_else(|| {
            format!("{} has no directory.id: start the server on it once", path.display())
        })?;
        self.loaded = Some(LoadedDir::read(fs, path, id).map_err(|error| error.to_string())?);
        Ok(())
    }

    pub fn id(&self) -> Option<Uuid> {
        let registered = self.loaded.as_ref().map(LoadedDir::id);
        registered.or_else(|| self.meta.as_ref()?.directory_id)
    }

    fn is(&self, dir: &Directory) -> bool {
        self.id().is_some_and(|id| render_uuid(id) == dir.id)
    }
}

/// Returns the newest topic file, or else the newest copy, with its directory.
fn newest_list<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    all: &[Member],
) -> Result<(PathBuf, TopicFile), String> {
    let (known, mut lists) =
        (Vec::from_iter(all.iter().filter(|one| one.meta.is_some())), Vec::new());
    let paths: Vec<&Path> = known.iter().map(|one| one.path.as_path()).collect();
    for one in &known {
        match topic_list::read(fs, &[&[&*one.path], &paths[..]].concat()) {
            Err(error) if !one.is_leaving => return Err(error.to_string()),
            read => lists.extend(read.ok().flatten().map(|file| (one.path.clone(), file))),
        }
    }
    let copy = || topic_list::newest_copy(fs, &paths).map(|(dir, file)| (dir.to_path_buf(), file));
    lists.into_iter().max_by_key(|(_, file)| file.generation).or_else(copy).ok_or_else(|| {
        "none of these directories has the topic file or a copy of it: name all that the server \
         keeps with --data-dir. If the only list is lost, start the server with the others, and it \
         finds their topics without the settings"
            .to_owned()
    })
}
