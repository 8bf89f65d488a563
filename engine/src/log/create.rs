//! Creates new logs durably: directory, `partition.metadata`, leader epochs and first segment.
//!
//! The metadata is durable before the segment is created, so no log exists without its topic id.
//! Creation is idempotent: after a crash it can be repeated.

use std::path::{Path, PathBuf};

use uuid::Uuid;

use super::recovery::epochs;
use crate::format::checkpoint::EpochCache;
use crate::format::identity::render_partition_metadata;
use crate::format::name::{FileKind, file_name, is_of_system};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};

pub const METADATA_NAME: &str = "partition.metadata";
const STAGED_METADATA_NAME: &str = "partition.metadata.tmp";

/// The files of an empty log after a clean shutdown, so that the first open needs no recovery.
const FILES: [FileKind; 3] = [FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::Log];

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateError {
    #[error("{} already holds a log", path.display())]
    Exists { path: PathBuf },
    #[error("{what} {}: {errno}", path.display())]
    Io { what: &'static str, path: PathBuf, errno: Errno },
}

fn io(what: &'static str, path: &Path) -> impl FnOnce(Errno) -> CreateError {
    let path = path.to_path_buf();
    move |errno| CreateError::Io { what, path, errno }
}

/// Creates the partition directory `dir` with an empty log, or completes an interrupted creation.
/// The files, the directory and its parent are synced before this returns.
pub fn create<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    topic_id: Uuid,
    leader_epoch: i32,
) -> Result<(), CreateError> {
    stage_identity(fs, dir, topic_id, leader_epoch)?;
    commit_identity(fs, dir)?;
    create_files(fs, dir)?;
    fs.sync_dir(dir).map_err(io("syncing", dir))?;
    let parent = dir.parent().unwrap_or(Path::new("."));
    fs.sync_dir(parent).map_err(io("syncing", parent))
}

/// The first step of [`create`]: the directory, its leader epochs, and `partition.metadata` under a
/// temporary name. A start removes a directory that has got no further.
pub fn stage_identity<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
    topic_id: Uuid,
    leader_epoch: i32,
) -> Result<(), CreateError> {
    match fs.create_dir(dir) {
        Ok(()) => {}
        Err(Errno::EEXIST) => must_be_empty(fs, dir)?,
        Err(errno) => return Err(io("creating", dir)(errno)),
    }
    let mut cache = EpochCache::new();
    cache.assign(leader_epoch.max(0), 0);
    let path = dir.join(epochs::FILE_NAME);
    fs.replace_file(&path, cache.render().as_bytes()).map_err(io("writing", &path))?;
    write_file(fs, &dir.join(STAGED_METADATA_NAME), render_partition_metadata(topic_id).as_bytes())
}

/// The second step, which makes the directory a partition.
pub fn commit_identity<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), CreateError> {
    let path = dir.join(METADATA_NAME);
    let renamed = fs.rename(&dir.join(STAGED_METADATA_NAME), &path);
    renamed.and_then(|()| fs.sync_dir(dir)).map_err(io("writing", &path))
}

/// The third step: the files of the first segment.
pub fn create_files<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), CreateError> {
    FILES.into_iter().try_for_each(|kind| write_file(fs, &dir.join(file_name(0, kind)), &[]))
}

fn write_file<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    bytes: &[u8],
) -> Result<(), CreateError> {
    let how = OpenHow { write: true, create: true, truncate: true, ..OpenHow::default() };
    let file = fs.open(path, how).map_err(io("creating", path))?;
    let written = fs.write_at(file, 0, bytes).map_err(io("writing", path));
    let flushed = written.and_then(|()| fs.fdatasync(file).map_err(io("flushing", path)));
    flushed.and(fs.close(file).map_err(io("closing", path)))
}

/// Returns true if `dir` holds only files that [`create`] writes before the first segment.
pub fn is_incomplete_dir<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<bool, Errno> {
    let is_begun = |name: &str| [epochs::FILE_NAME, METADATA_NAME].contains(&name);
    let entries = fs.list(dir)?;
    Ok(entries.iter().all(|entry| {
        let name = entry.name.strip_suffix(".tmp").unwrap_or(&entry.name);
        is_of_system(&entry.name) || (!entry.is_dir && is_begun(name))
    }))
}

/// Fails unless `dir` holds only files that an interrupted [`create`] leaves.
fn must_be_empty<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path) -> Result<(), CreateError> {
    let files = FILES.map(|kind| file_name(0, kind));
    let entries = match fs.list(dir) {
        // It is a link to a drive that is not mounted.
        Err(Errno::ENOENT) => return Err(CreateError::Exists { path: dir.to_path_buf() }),
        entries => entries.map_err(io("listing", dir))?,
    };
    for entry in entries.into_iter().filter(|entry| !is_of_system(&entry.name)) {
        let path = dir.join(&entry.name);
        let ours = entry.name.starts_with(epochs::FILE_NAME)
            || entry.name.starts_with(METADATA_NAME)
            || files.contains(&entry.name);
        let stat = fs.stat(&path).map_err(io("looking at", &path))?;
        if !ours || entry.is_dir || (files.contains(&entry.name) && stat.len > 0) {
            return Err(CreateError::Exists { path: dir.to_path_buf() });
        }
    }
    Ok(())
}
