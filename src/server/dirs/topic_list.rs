//! Reads the topic file with its change log, and lets a data directory with copies of the first
//! one's files take its place.

use std::path::Path;
use std::time::Duration;

use uuid::Uuid;

use crate::format::identity::render_uuid;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::op::OpenHow;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::io::{Errno, Io};
use crate::server::checked_line;
use crate::server::copies::{self, ACCESS_FILE, FileCopy, OWNER_FILE};
use crate::server::error::{ControlError, path_error};
use crate::server::producer_ids;
use crate::server::topic_file::change_log::{self, TopicWriter};
use crate::server::topic_file::{FILE_BYTES_MAX, FILE_NAME, TopicFile};

/// The files that only the first directory has.
const SERVER_FILES: [&str; 5] =
    [ACCESS_FILE, OWNER_FILE, producer_ids::FILE_NAME, FILE_NAME, change_log::FILE_NAME];

type ListResult<T> = Result<T, ControlError>;

/// Reads the topic file in the first of `dirs`. The copies in all of them stand in for damage.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
) -> ListResult<Option<TopicFile>> {
    let (dir, path) = (dirs[0], dirs[0].join(FILE_NAME));
    let unusable = |why: String| {
        let remedy = "restore the file, or move it away: the server then finds the topics by their \
                      directories, without their settings";
        path_error(&path, format!("{why}; {remedy}"))
    };
    let text = match copies::read_checked(fs, dirs, FILE_NAME) {
        Ok(Some(checked)) => checked.content,
        Ok(None) => return Ok(None),
        Err(Errno::EIO) => {
            return Err(unusable(format!("{}, and it has no current copy", Errno::EIO)));
        }
        Err(errno) => return Err(path_error(&path, errno)),
    };
    let mut file = TopicFile::parse(&text).map_err(unusable)?;
    let path = dir.join(change_log::FILE_NAME);
    let changes = read_changes(fs, dirs, &mut file, &text).map_err(|why| {
        let remedy =
            format!("To start without those changes, remove the line change_log from {FILE_NAME}");
        path_error(
            &path,
            format!("{why}, and may hold the latest changes of topics. Restore it. {remedy}"),
        )
    })?;
    change_log::replay(&mut file, &changes).map_err(|why| {
        let remedy = "remove that line, start the server, and check the settings of the topics \
                      that were changed in the minute before it stopped";
        path_error(&path, format!("{why}; {remedy}"))
    })?;
    // Startup completes these deletions and creations, so they must be durable first. After a
    // `kill -9` they may be in the page cache only.
    if !file.deleted.is_empty() || file.topics.iter().any(|topic| topic.making) {
        if let Ok(log) = fs.open(&path, OpenHow::default()) {
            let flushed = fs.fdatasync(log);
            flushed.and(fs.close(log)).map_err(|errno| path_error(&path, errno))?;
        }
        fs.sync_dir(dir).map_err(|errno| path_error(dir, errno))?;
    }
    Ok(Some(file))
}

/// Reads the topics for a command that is given one data directory, which need not be the first.
pub(super) fn read_from<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Option<TopicFile> {
    let Some(file) = read(fs, &[dir]).ok().flatten() else {
        return Some(newest_copy(fs, &[dir])?.1);
    };
    // A backup lists the directories of the live server.
    let others = file.directories.iter().filter(|_| file.directory_at(dir).is_some());
    let dirs = Vec::from_iter([dir].into_iter().chain(others.map(|it| &*it.path)));
    read(fs, &dirs).ok().flatten()
}

/// [`read_from`], for a command without an I/O engine.
pub(crate) fn read_stopped_topics(dir: &Path) -> Option<TopicFile> {
    let mut io = SyscallIo::new(SyscallOptions::inline()).ok()?;
    read_from(&mut BlockingFs::with_retries(&mut io, Pool::new(4 << 20)), dir)
}

/// Reads the change log of the topic file `text`. A copy gets each change later, so it has more
/// only if the log is damaged: a flipped bit in the last line looks like a torn write.
fn read_changes<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
    file: &mut TopicFile,
    text: &[u8],
) -> Result<Vec<u8>, String> {
    if file.change_log.is_none() {
        return Ok(Vec::new());
    }
    let path = dirs[0].join(change_log::FILE_NAME);
    let own = fs.read_file(&path, FILE_BYTES_MAX).transpose().ok_or("it is missing")?;
    let mut most = own.as_ref().ok().and_then(|bytes| change_log::count(file, bytes));
    // A copy that ends before the log's last valid line lacks acked changes.
    let len_min = own.as_ref().map_or(0, |bytes| valid_ends(bytes).flatten().last().unwrap_or(0));
    file.has_unreadable_log = own == Err(Errno::EIO);
    let mut best = own.map_err(|errno| format!("it is unreadable ({errno})"));
    for dir in dirs {
        let is_current =
            FileCopy::read(fs, dir, FILE_NAME).is_some_and(|copy| copy.content == text);
        let Some(copy) = is_current.then(|| copied_changes(fs, dir).ok()).flatten() else {
            continue;
        };
        let count = change_log::count(file, &copy);
        if count > most && copy.len() >= len_min {
            tracing::error!("{} is damaged, so its copy is used: check the drive", path.display());
            (most, best) = (count, Ok(copy));
        }
    }
    best
}

/// Reads a copy of the change log up to its first invalid line. Not every line of it is flushed, so
/// a crash may tear one before the last.
fn copied_changes<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<Vec<u8>, Errno> {
    let path = copies::path_of(dir, change_log::FILE_NAME);
    let mut bytes = fs.read_file(&path, FILE_BYTES_MAX)?.unwrap_or_default();
    bytes.truncate(valid_ends(&bytes).map_while(|end| end).last().unwrap_or(0));
    Ok(bytes)
}

/// The position after each line of a change log, or `None` for an invalid line.
fn valid_ends(bytes: &[u8]) -> impl Iterator<Item = Option<usize>> {
    bytes.split_inclusive(|byte| *byte == b'\n').scan(0, |end, line| {
        *end += line.len();
        Some(checked_line::parse(line.trim_ascii_end()).map(|_| *end))
    })
}

/// Fails if `file` is from a first directory that was given up, and has returned. Its settings are
/// outdated, and could delete the records of the `others`, each of which comes with its id.
pub(super) fn check_not_replaced<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    (first, first_id): (&Path, Uuid),
    file: &TopicFile,
    others: &[(&Path, Uuid)],
) -> ListResult<()> {
    let lists = |file: &TopicFile, id| file.directories.iter().any(|dir| dir.id == render_uuid(id));
    for (other, _) in others.iter().filter(|(_, id)| lists(file, *id)) {
        if let Some((_, copy)) = newest_copy(fs, &[other])
            && copy.generation > file.generation
            && !lists(&copy, first_id)
        {
            let why = format!(
                "this drive was given up, and {} has a newer list of topics. Mount the drive that \
                 has replaced it, or leave this --data-dir out",
                other.display()
            );
            return Err(path_error(first, why));
        }
    }
    Ok(())
}

/// Returns the newest copy of the topic file in `dirs`, and its directory.
pub(super) fn newest_copy<'d, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&'d Path],
) -> Option<(&'d Path, TopicFile)> {
    let read = |dir: &&'d Path| {
        let copy = FileCopy::read(fs, dir, FILE_NAME)?;
        let mut file = TopicFile::parse(&copy.content).ok()?;
        let changes =
            if file.change_log.is_some() { copied_changes(fs, dir).ok()? } else { Vec::new() };
        let count = change_log::count(&file, &changes)?;
        change_log::replay(&mut file, &changes).ok()?;
        Some(((file.generation, copy.modified_ms, count), *dir, file))
    };
    dirs.iter().filter_map(read).max_by_key(|(age, ..)| *age).map(|(_, dir, file)| (dir, file))
}

/// Says how old the copies in `dir` are, for a command that has to use them.
pub(super) fn age_of_copies<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> String {
    let mut age = |names: &[&str]| {
        let stats = names.iter().filter_map(|name| fs.stat(&copies::path_of(dir, name)).ok());
        let written_ms = stats.map(|stat| stat.modified_ms).max()?;
        let seconds = u64::try_from(fs.io.wall_ms() - written_ms).unwrap_or(0) / 1000;
        Some(humantime::format_duration(Duration::from_secs(seconds)))
    };
    let (topics, users) = (age(&[FILE_NAME, change_log::FILE_NAME]), age(&[ACCESS_FILE]));
    let ages = [
        topics.map(|it| format!("the topics {it} ago")),
        users.map(|it| format!("the users {it} ago")),
    ];
    format!(
        "the first directory is lost, so its copies in {} are used. They lack any change since \
         they were written: {}",
        dir.display(),
        Vec::from_iter(ages.into_iter().flatten()).join(" and ")
    )
}

/// Returns true if `dir` has had the topic file, and not just a copy.
pub(super) fn was_first<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> bool {
    FileCopy::read(fs, dir, FILE_NAME).is_some_and(|copy| copy.is_beside_original)
}

/// Makes the first of `dirs` the directory with the server's files, which `source` has or has
/// copies of. The topic file commits that, so it is written last.
pub(super) fn promote<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    source: &Path,
    dirs: &[&Path],
    file: &mut TopicFile,
) -> ListResult<()> {
    let has_originals = was_first(fs, source) || fs.stat(&source.join(FILE_NAME)).is_ok();
    // The producer ids need no original: they continue from the highest copy and the time.
    for name in [ACCESS_FILE, OWNER_FILE] {
        let from = if has_originals { source } else { dirs[0] };
        let original = copies::read_checked(fs, &[&[from], dirs].concat(), name);
        let content = match original.map_err(|errno| path_error(&from.join(name), errno))? {
            None if !has_originals => newest_content(fs, &[&[source], dirs].concat(), name)?,
            original => original.map(|it| it.content),
        };
        if let Some(content) = content {
            let path = dirs[0].join(name);
            copies::replace_privately(fs, &path, &content)
                .map_err(|errno| path_error(&path, errno))?;
            copies::write_all(fs, dirs, name, &content);
        }
    }
    write(fs, dirs, file)
}

/// Returns the newest copy of a file in `dirs`. Fails if there are only damaged ones.
fn newest_content<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
    name: &str,
) -> ListResult<Option<Vec<u8>>> {
    let valid = dirs.iter().filter_map(|dir| FileCopy::read(fs, dir, name));
    if let Some(newest) = valid.max_by_key(|copy| copy.modified_ms) {
        return Ok(Some(newest.content));
    }
    match dirs.iter().map(|dir| copies::path_of(dir, name)).find(|path| fs.stat(path).is_ok()) {
        None => Ok(None),
        Some(path) => Err(path_error(
            &path,
            "this last copy is damaged: restore it, or remove it to continue without that file",
        )),
    }
}

/// Writes the topic file of a stopped server into the first of `dirs`, and its copies.
pub(super) fn write<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
    file: &mut TopicFile,
) -> ListResult<()> {
    file.generation = file.generation.wrapping_add(1);
    let written = TopicWriter::default().rewrite(fs, dirs, file, true);
    written.map_err(|errno| path_error(&dirs[0].join(FILE_NAME), errno))
}

/// Removes the server's files from a directory that is no longer the first.
pub(super) fn demote<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), Errno> {
    // While the topic file exists, a repeated command gets here again.
    for name in SERVER_FILES {
        match fs.unlink(&dir.join(name)) {
            Ok(()) => fs.sync_dir(dir)?,
            Err(Errno::ENOENT) => {}
            Err(errno) => return Err(errno),
        }
    }
    Ok(())
}

/// Removes the copies from a directory that has left the server. They would soon be outdated, and
/// one has the users' verifiers. Its drive may have failed, so errors are ignored.
pub(super) fn remove_copies<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) {
    SERVER_FILES.iter().for_each(|name| _ = fs.unlink(&copies::path_of(dir, name)));
    let _ = fs.sync_dir(dir);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::sim::World;

    #[test]
    fn a_start_that_is_cut_beside_an_unreadable_change_log_does_not_stop_the_next() {
        for steps in 0..60 {
            let (world, dir) = (World::new(steps), Path::new("/d"));
            world.make_dir_durably(dir);
            let mut io = world.engine();
            let fs = &mut BlockingFs::new(&mut io, Pool::new(1 << 20));
            let (mut writer, mut file) = (TopicWriter::default(), TopicFile::default());
            writer.rewrite(fs, &[dir], &mut file, false).unwrap();
            file.generation = 7;
            assert!(writer.append(fs, dir, &file, &["gone"]));
            assert!(world.spoil(dir.join(change_log::FILE_NAME), 0));
            let mut file = read(fs, &[dir]).unwrap().unwrap();
            world.cut_after(steps);
            let _ = TopicWriter::default().rewrite(fs, &[dir], &mut file, false);
            world.power_cut();
            let mut io = world.engine();
            let fs = &mut BlockingFs::new(&mut io, Pool::new(1 << 20));
            assert_eq!(read(fs, &[dir]).unwrap().unwrap().generation, 7, "cut after {steps}");
        }
    }
}
