//! The topic file's change log, which makes the cost of a change independent of the topic count.
//!
//! Each change is a line in `ringlog-topics.changes`: a hexadecimal CRC-32C, a space, and the
//! topic's new state as JSON, or an array of states if several topics change at once. The next
//! checkpoint rewrites the topic file. Each version of that file has a random log id, and lines
//! with another id are ignored. A clean shutdown leaves neither a log nor an id.
//!
//! Each data directory has a copy of both files, which gets every change after the originals.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::placement::TopicPlacement;
use super::{Deleted, StoredTopic, TopicFile, random_id};
use crate::format::identity::render_uuid;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};
use crate::server::checked_line;
use crate::server::copies;

pub(crate) const FILE_NAME: &str = "ringlog-topics.changes";

/// The log may grow to the larger of this and the size of the topic file.
const LOG_BYTES_MIN: u64 = 4 << 20;

/// The complete state of one topic name.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    log: String,
    generation: u32,
    name: String,
    topic: Option<StoredTopic>,
    is_compaction_paused: bool,
    deleted: Vec<Deleted>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    placement: Option<TopicPlacement>,
}

/// Writes the topic file and its change log.
#[derive(Default)]
pub(crate) struct TopicWriter {
    log_bytes: u64,
    /// Zero forces a rewrite of the topic file: at startup, and after an error that left the files
    /// in an unknown state.
    log_bytes_max: u64,
    /// The directories whose copies are up to date.
    copies: Vec<PathBuf>,
}

impl TopicWriter {
    pub fn copies(&self) -> usize {
        self.copies.len()
    }

    /// Rewrites the topic file in the first of `dirs`, which invalidates the log, and copies it to
    /// all of them. If `is_final`, no new log is started.
    pub fn rewrite<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dirs: &[&Path],
        file: &mut TopicFile,
        is_final: bool,
    ) -> Result<(), Errno> {
        *self = TopicWriter::default();
        // The topic file refers to a log only if that exists, so that startup can detect its loss.
        let (dir, log) = (dirs[0], dirs[0].join(FILE_NAME));
        // Its copies would not vouch for it after a crash between the topic file and theirs.
        if std::mem::take(&mut file.has_unreadable_log) {
            let _ = fs.replace_file(&log, b"");
        }
        let has_log = !is_final && create(fs, &log).and_then(|()| fs.sync_dir(dir)).is_ok();
        file.change_log = has_log.then(|| render_uuid(random_id()));
        let text = file.render();
        fs.replace_file(&dir.join(super::FILE_NAME), text.as_bytes())?;
        for dir in dirs.iter().filter(|_| has_log) {
            let copy = copies::path_of(dir, FILE_NAME);
            if fs.read_file(&copy, super::FILE_BYTES_MAX) == Err(Errno::EIO) {
                let _ = fs.unlink(&copy);
            }
            // The copy of the topic file syncs this name. The first change reports an error.
            let how = OpenHow { write: true, create: true, ..OpenHow::default() };
            let _ = fs.open(&copy, how).and_then(|log| fs.close(log));
        }
        let copies = copies::write_all(fs, dirs, super::FILE_NAME, text.as_bytes());
        self.copies = copies.into_iter().map(Path::to_path_buf).collect();
        let listed: HashSet<&String> = file.topics.iter().map(|topic| &topic.id).collect();
        file.placements.retain(|id, _| listed.contains(id));
        if has_log {
            self.log_bytes_max = LOG_BYTES_MIN.max(text.len() as u64);
        } else {
            // A leftover log is ignored.
            let _ = fs.unlink(&log);
            dirs.iter().for_each(|dir| _ = fs.unlink(&copies::path_of(dir, FILE_NAME)));
        }
        Ok(())
    }

    /// Durably appends the state of these distinct topics, as one line. Returns false on an error
    /// or if the log is full; the caller then rewrites the topic file.
    pub fn append<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        file: &TopicFile,
        names: &[&str],
    ) -> bool {
        let Some(log) = &file.change_log else { return false };
        let json = match &states(file, log, names)[..] {
            [only] => serde_json::to_string(only),
            all => serde_json::to_string(all),
        };
        let line = checked_line::render(&json.expect("strings, numbers and maps always render"));
        let end = self.log_bytes + line.len() as u64;
        if end > self.log_bytes_max || self.write(fs, &dir.join(FILE_NAME), &line, true).is_err() {
            self.log_bytes_max = 0;
            return false;
        }
        // Nothing is acked before the end of a creation, whose line flushes this one too.
        let is_begun = names.first().and_then(|name| file.find(name)).is_some_and(|it| it.making);
        for dir in std::mem::take(&mut self.copies) {
            match self.write(fs, &copies::path_of(&dir, FILE_NAME), &line, !is_begun) {
                Ok(()) => self.copies.push(dir),
                Err(errno) => copies::withdraw(fs, &dir, super::FILE_NAME, errno),
            }
        }
        self.log_bytes = end;
        true
    }

    fn write<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        path: &Path,
        line: &str,
        is_flushed: bool,
    ) -> Result<(), Errno> {
        let how = OpenHow { write: true, truncate: self.log_bytes == 0, ..OpenHow::default() };
        let log = fs.open(path, how)?;
        let written = fs
            .write_at(log, self.log_bytes, line.as_bytes())
            .and_then(|()| if is_flushed { fs.fdatasync(log) } else { Ok(()) });
        written.and(fs.close(log))
    }
}

fn states(file: &TopicFile, log: &str, names: &[&str]) -> Vec<Change> {
    let wanted: HashSet<&str> = names.iter().copied().collect();
    // Topics that are being created are last in the list.
    let topics = file.topics.iter().rev().filter(|topic| wanted.contains(&*topic.name));
    let topics: HashMap<&str, _> = topics.take(names.len()).map(|it| (&*it.name, it)).collect();
    let mut deleted: HashMap<&str, Vec<Deleted>> = HashMap::new();
    for one in file.deleted.iter().filter(|one| wanted.contains(&*one.name)) {
        deleted.entry(&one.name).or_default().push(one.clone());
    }
    let state = |&name: &&str| {
        let topic = topics.get(name).copied();
        Change {
            log: log.to_owned(),
            generation: file.generation,
            name: name.to_owned(),
            topic: topic.cloned(),
            is_compaction_paused: topic.is_some_and(|one| file.compaction_paused.contains(&one.id)),
            deleted: deleted.remove(name).unwrap_or_default(),
            placement: topic.and_then(|one| file.placements.get(&one.id).cloned()),
        }
    };
    names.iter().map(state).collect()
}

/// Creates the log if it is missing. Existing lines stay valid until the topic file is replaced.
fn create<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> Result<(), Errno> {
    let how = OpenHow { write: true, create: true, exclusive: true, ..OpenHow::default() };
    let log = match fs.open(path, how) {
        Err(Errno::EEXIST) => return Ok(()),
        opened => opened?,
    };
    let flushed = fs.fdatasync(log);
    flushed.and(fs.close(log))
}

/// Returns the number of changes that a log has for this topic file, unless it is corrupt.
pub(crate) fn count(file: &TopicFile, bytes: &[u8]) -> Option<usize> {
    parse(file, bytes).ok().map(|changes| changes.len())
}

/// Parses the changes that belong to this topic file.
///
/// Each line was flushed before the next was written, so only the last can be torn, and that change
/// was never acked. An invalid line before a valid one is corruption.
fn parse(file: &TopicFile, bytes: &[u8]) -> Result<Vec<Change>, String> {
    let (mut changes, mut invalid) = (Vec::new(), None);
    for (number, line) in (1..).zip(bytes.split(|byte| *byte == b'\n')) {
        let Some(json) = checked_line::parse(line) else {
            invalid.get_or_insert(number);
            continue;
        };
        let parsed = match json.first() {
            Some(b'[') => serde_json::from_slice(json),
            _ => serde_json::from_slice(json).map(|change| vec![change]),
        };
        let mut line: Vec<Change> = parsed.map_err(|error| format!("line {number}: {error}"))?;
        line.retain(|change| file.change_log.as_ref() == Some(&change.log));
        if line.is_empty() {
            continue;
        }
        if let Some(invalid) = invalid {
            return Err(format!("line {invalid} is damaged"));
        }
        changes.append(&mut line);
    }
    Ok(changes)
}

/// Applies a change log to its topic file.
pub(crate) fn replay(file: &mut TopicFile, bytes: &[u8]) -> Result<(), String> {
    let changes = parse(file, bytes)?;
    let names = file.topics.iter().enumerate().map(|(at, topic)| (topic.name.clone(), at));
    let mut slot_of: HashMap<String, usize> = names.collect();
    let mut slots: Vec<Option<StoredTopic>> = file.topics.drain(..).map(Some).collect();
    for Change { generation, name, topic, is_compaction_paused, deleted, placement, .. } in changes
    {
        file.placements.extend(topic.as_ref().map(|topic| topic.id.clone()).zip(placement));
        if let Some(topic) = topic.as_ref().filter(|_| !is_compaction_paused) {
            file.compaction_paused.remove(&topic.id);
        }
        file.generation = generation;
        file.deleted.retain(|one| one.name != name);
        file.deleted.extend(deleted);
        let at = *slot_of.entry(name).or_insert(slots.len());
        slots.resize(slots.len().max(at + 1), None);
        slots[at] = topic;
    }
    file.topics = slots.into_iter().flatten().collect();
    Ok(())
}
