//! Keeps copies of the small files that nothing else can rebuild, against a bad sector, a flipped
//! bit, and the loss of the first data directory.
//!
//! The copy of `ringlog-NAME` or `NAME` is `ringlog-copy.NAME`. It has a line with a checksum, and
//! then the original's bytes. A copy is written after its original, and before the change is acked.
//!
//! The originals have no checksum, because Kafka reads some and operators may edit others. An edit
//! changes the modification time, and rot does not. So an original counts as damaged if it differs
//! from a copy that has recorded its present time and size.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::checked_line;
use crate::format::checksum::crc32c;
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::unreadable::NewFile;
use crate::io::{Errno, Io};
use crate::throttle::log_seldom;
use crate::types::WallMs;

pub(crate) const PREFIX: &str = "ringlog-copy.";
/// The users and ACLs, and the proof that the server owns its bucket. A start only copies these
/// two.
pub(crate) const ACCESS_FILE: &str = "ringlog-access.toml";
pub(crate) const OWNER_FILE: &str = "ringlog-remote-owner.json";
const BYTES_MAX: usize = 256 << 20;

#[derive(Serialize, Deserialize)]
struct Header {
    modified_ms: WallMs,
    is_beside_original: bool,
    crc32c: u32,
}

#[derive(Debug)]
pub(crate) struct FileCopy {
    /// The modification time of the original.
    pub modified_ms: WallMs,
    /// The original was in the copy's own directory.
    pub is_beside_original: bool,
    pub content: Vec<u8>,
}

/// The content of a file, from a copy if the file is damaged.
pub(crate) struct CheckedContent {
    pub content: Vec<u8>,
    /// The caller should write the file again.
    pub is_from_copy: bool,
}

pub(crate) fn path_of(dir: &Path, name: &str) -> PathBuf {
    dir.join(format!("{PREFIX}{}", name.strip_prefix("ringlog-").unwrap_or(name)))
}

impl FileCopy {
    pub fn render(&self) -> Vec<u8> {
        let FileCopy { modified_ms, is_beside_original, ref content } = *self;
        let header = Header { modified_ms, is_beside_original, crc32c: crc32c(content) };
        let json = serde_json::to_string(&header).expect("numbers always render");
        [checked_line::render(&json).as_bytes(), content].concat()
    }

    pub fn parse(bytes: &[u8]) -> Option<FileCopy> {
        let (line, rest) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n')?);
        let header: Header = serde_json::from_slice(checked_line::parse(line)?).ok()?;
        let Header { modified_ms, is_beside_original, crc32c: crc } = header;
        let content = rest.get(1..).filter(|content| crc32c(content) == crc)?.to_vec();
        Some(FileCopy { modified_ms, is_beside_original, content })
    }

    /// Like [`Self::read`], for callers without an I/O engine. It logs nothing.
    pub fn load(dir: &Path, name: &str) -> Option<FileCopy> {
        FileCopy::parse(&std::fs::read(path_of(dir, name)).ok()?)
    }

    /// Returns `None` if the copy is missing or damaged.
    pub fn read<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path, name: &str) -> Option<FileCopy> {
        let path = path_of(dir, name);
        let copy =
            fs.read_file(&path, BYTES_MAX).transpose()?.ok().and_then(|it| FileCopy::parse(&it));
        if copy.is_none() {
            tracing::warn!("{} is damaged or unreadable, and is ignored", path.display());
        }
        copy
    }

    /// Replaces the copy in `dir`. If a crash on a full disk tears it, its checksum tells.
    pub fn write<I: Io>(
        &self,
        fs: &mut BlockingFs<'_, I>,
        dir: &Path,
        name: &str,
    ) -> Result<(), Errno> {
        replace_or_overwrite(fs, &path_of(dir, name), &self.render())
    }
}

/// A full disk has no space for a second file, so the file is overwritten there.
pub(super) fn replace_or_overwrite<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    bytes: &[u8],
) -> Result<(), Errno> {
    match replace_privately(fs, path, bytes) {
        Err(errno) if errno.is_no_space() => {
            let file =
                fs.open(path, OpenHow { write: true, ..OpenHow::default() }).or(Err(errno))?;
            let written =
                fs.write_at(file, 0, bytes).and_then(|()| fs.truncate(file, bytes.len() as u64));
            written.and_then(|()| fs.fdatasync(file)).and(fs.close(file))
        }
        replaced => replaced,
    }
}

/// Like [`BlockingFs::replace_file`], with the mode 0600, because the users' file has verifiers.
pub(crate) fn replace_privately<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    bytes: &[u8],
) -> Result<(), Errno> {
    if !path.to_string_lossy().ends_with("access.toml") {
        return fs.replace_file(path, bytes);
    }
    let temporary = path.with_added_extension("tmp");
    NewFile::write(fs, &temporary, |fs, file| {
        fs.io.make_private(&temporary)?;
        file.append(fs, bytes)
    })?;
    fs.rename(&temporary, path)?;
    fs.sync_dir(path.parent().unwrap_or(path))
}

/// Reads the file `name` in the first of `dirs`, all of which may have copies of it.
pub(crate) fn read_checked<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
    name: &str,
) -> Result<Option<CheckedContent>, Errno> {
    let path = dirs[0].join(name);
    let original = match fs.read_file(&path, BYTES_MAX) {
        Ok(None) => return Ok(None),
        Err(errno) if errno != Errno::EIO => return Err(errno),
        read => read.map(Option::unwrap_or_default),
    };
    let stat = fs.stat(&path)?;
    let mut copies = dirs.iter().filter_map(|dir| FileCopy::read(fs, dir, name));
    // An edit, an older version or a crash leaves outdated copies, which must not stand in.
    let is_usable = |copy: &FileCopy| {
        (copy.modified_ms, copy.content.len() as u64) == (stat.modified_ms, stat.len)
    };
    match copies.find(is_usable).filter(|copy| original.as_ref() != Ok(&copy.content)) {
        Some(FileCopy { content, .. }) => {
            let fault = if original.is_err() { "is unreadable" } else { "has changed by itself" };
            tracing::error!("{} {fault}, so its copy is used: check the drive", path.display());
            Ok(Some(CheckedContent { content, is_from_copy: true }))
        }
        None => original.map(|content| Some(CheckedContent { content, is_from_copy: false })),
    }
}

/// Copies `content`, which the file `name` in the first of `dirs` has just got, to each of them.
/// Returns the directories that have the copy. Any other has none, so no copy is outdated.
pub(crate) fn write_all<'d, I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&'d Path],
    name: &str,
    content: &[u8],
) -> Vec<&'d Path> {
    let modified_ms = fs.stat(&dirs[0].join(name)).map_or(-1, |stat| stat.modified_ms);
    let mut copy = FileCopy { modified_ms, is_beside_original: true, content: content.to_vec() };
    let is_written = |dir: &&Path| {
        copy.is_beside_original = *dir == dirs[0];
        copy.write(fs, dir, name).inspect_err(|errno| withdraw(fs, dir, name, *errno)).is_ok()
    };
    dirs.iter().copied().filter(is_written).collect()
}

/// Removes a copy that has missed a change.
pub(crate) fn withdraw<I: Io>(fs: &mut BlockingFs<'_, I>, dir: &Path, name: &str, errno: Errno) {
    let path = path_of(dir, name);
    log_seldom!(warn, "writing {}: {errno}; this directory has no copy for now", path.display());
    // After an error here, the directory has failed.
    let _ = fs.unlink(&path).and_then(|()| fs.sync_dir(dir));
}

/// Restores the file `name` in the first of `dirs` if it is damaged, and brings its copies up to
/// date. If an operator has removed the file, they go too.
pub(crate) fn refresh<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dirs: &[&Path],
    name: &str,
) -> Result<(), Errno> {
    let (path, Some(checked)) = (dirs[0].join(name), read_checked(fs, dirs, name)?) else {
        for dir in dirs {
            let _may_be_absent = fs.unlink(&path_of(dir, name)).and_then(|()| fs.sync_dir(dir));
        }
        return Ok(());
    };
    if checked.is_from_copy {
        replace_or_overwrite(fs, &path, &checked.content)?;
    }
    let modified_ms = fs.stat(&path)?.modified_ms;
    let is_current = |dir: &&Path| {
        let wanted = (modified_ms, *dir == dirs[0], &checked.content);
        FileCopy::read(fs, dir, name)
            .is_some_and(|it| (it.modified_ms, it.is_beside_original, &it.content) == wanted)
    };
    if !dirs.iter().all(is_current) {
        write_all(fs, dirs, name, &checked.content);
    }
    Ok(())
}
