//! Lists, reads and removes the files of a data directory's journals.

use std::path::{Path, PathBuf};

use crate::format::journal;
use crate::format::journal::JournalFile;
use crate::format::journal::{COMMIT_BYTES_MAX, DIR_NAME, EXTENSION, FILE_BYTES_MAX, GUARD_NAME};
use crate::io::blocking::BlockingFs;
use crate::io::op::OpenHow;
use crate::io::unreadable::UnreadableBlocks;
use crate::io::{Errno, FileId, Io};
use crate::log::datadir::io;
use crate::server::dirs::DirResult;

/// Reads the first `bytes_max` bytes of a file. One that is missing is empty.
pub(super) fn read<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    bytes_max: usize,
) -> DirResult<Vec<u8>> {
    read_while(fs, path, |_| bytes_max).and_then(|read| read.unless_incomplete(path))
}

/// Reads the commits of a file, and as much behind them as the largest commit has: after a damaged
/// commit, the next one begins there. The rest is zeros or retired commits. A file is read whole if
/// it has damage, or a commit that is invalid so far: one of unapplied entries can fill its file.
pub(super) fn read_live<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult<Vec<u8>> {
    read_while(fs, path, |bytes| match JournalFile::parse(bytes) {
        _ if bytes.is_empty() => BEHIND_BYTES,
        // The salt is 0 if there are only zeros.
        Ok(JournalFile { end, damage: None, .. }) if end.salt != 0 => {
            let next = bytes.get(end.pos as usize..).unwrap_or_default();
            let has_commit = next.starts_with(&end.salt.to_be_bytes());
            if has_commit { FILE_BYTES_MAX } else { end.pos as usize + BEHIND_BYTES }
        }
        _ => FILE_BYTES_MAX,
    })?
    .unless_incomplete(path)
}

/// The bytes of a journal file, with zeros for the unreadable blocks.
#[derive(Default)]
pub(in crate::server::dirs) struct JournalBytes {
    pub bytes: Vec<u8>,
    unreadable: UnreadableBlocks,
}

impl JournalBytes {
    pub fn read<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult<JournalBytes> {
        read_while(fs, path, |_| FILE_BYTES_MAX)
    }

    /// The readable bytes of a file, which a replay takes for a damaged one.
    pub fn read_as_damaged<I: Io>(fs: &mut BlockingFs<'_, I>, path: &Path) -> DirResult<Vec<u8>> {
        let mut bytes = JournalBytes::read(fs, path)?.bytes;
        journal::mark_damaged(&mut bytes);
        Ok(bytes)
    }

    /// The position of the first unreadable block that may be part of a commit.
    pub fn hiding_block(&self) -> Option<u64> {
        self.unreadable
            .ranges()
            .map(|block| block.start)
            .find(|pos| journal::may_hide_commit(&self.bytes, *pos))
    }

    /// The error may pass, so no replay gives up a commit for it.
    fn unless_incomplete(self, path: &Path) -> DirResult<Vec<u8>> {
        if self.hiding_block().is_some() {
            return Err(io("reading", path)(Errno::EIO));
        }
        if let Some(pos) = self.unreadable.first_in(0..u64::MAX) {
            tracing::warn!(
                "{}: byte {pos} is unreadable, but in no commit: check the drive",
                path.display()
            );
        }
        Ok(self.bytes)
    }
}

/// One commit may be damaged, and the next must be read whole to be found valid.
const BEHIND_BYTES: usize = 2 * COMMIT_BYTES_MAX;

/// Reads until the file ends, or `wanted` asks for no more than the bytes that it is shown.
fn read_while<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    path: &Path,
    wanted: impl Fn(&[u8]) -> usize,
) -> DirResult<JournalBytes> {
    let file = match fs.open(path, OpenHow::default()) {
        Err(Errno::ENOENT) => return Ok(JournalBytes::default()),
        opened => opened.map_err(io("reading", path))?,
    };
    let bytes = read_open(fs, file, wanted);
    fs.close(file).and(bytes).map_err(io("reading", path))
}

fn read_open<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    file: FileId,
    wanted: impl Fn(&[u8]) -> usize,
) -> Result<JournalBytes, Errno> {
    let mut unreadable = UnreadableBlocks::default();
    let len = usize::try_from(fs.len(file)?).ok().filter(|len| *len <= FILE_BYTES_MAX);
    let (len, mut bytes) = (len.ok_or(Errno(libc::EFBIG))?, Vec::new());
    while bytes.len() < len {
        let (from, until) = (bytes.len(), wanted(&bytes).min(len));
        if until <= from {
            break;
        }
        bytes.reserve_exact(until - from);
        bytes.resize(until, 0);
        let read = unreadable.read_at(fs, file, from as u64, &mut bytes[from..])?;
        if from + read < until {
            bytes.truncate(from + read);
            break;
        }
    }
    Ok(JournalBytes { bytes, unreadable })
}

/// Lists the journal files. Returns `None` if `dir` does not exist.
pub(in crate::server::dirs) fn list<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> DirResult<Option<Vec<PathBuf>>> {
    let entries = match fs.list(dir) {
        Err(Errno::ENOENT) => return Ok(None),
        entries => entries.map_err(io("listing", dir))?,
    };
    let files = entries.iter().filter(|entry| entry.name.ends_with(EXTENSION));
    Ok(Some(files.map(|entry| dir.join(&entry.name)).collect()))
}

/// Removes the journal directory unless it holds journal files, so that a Kafka broker or an older
/// ringlog can open the data. Returns true if no journal file is left.
pub(in crate::server::dirs) fn remove_if_empty<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    data_dir: &Path,
) -> DirResult<bool> {
    let dir = data_dir.join(DIR_NAME);
    match list(fs, &dir)? {
        None => return Ok(true),
        Some(files) if !files.is_empty() => return Ok(false),
        Some(_) => fs.sync_dir(&dir).map_err(io("syncing", &dir))?,
    }
    for entry in fs.list(&dir).map_err(io("listing", &dir))? {
        if entry.name == GUARD_NAME || entry.name.ends_with(&format!("{EXTENSION}.tmp")) {
            fs.unlink(&dir.join(&entry.name)).map_err(io("removing", &dir))?;
        }
    }
    match fs.remove_dir(&dir) {
        Ok(()) => fs.sync_dir(data_dir).map_err(io("syncing", data_dir))?,
        Err(errno) => tracing::warn!("{}: {errno}; a Kafka broker refuses it", dir.display()),
    }
    Ok(true)
}
