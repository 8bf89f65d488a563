//! Reserves disk space in each data directory for requests that must work on a full disk: deleting
//! a topic, shortening its retention, deleting records.
//!
//! Each must write a small file before it can free anything. On `ENOSPC`, `io::blocking` reuses the
//! blocks of a reserve file for that.

use std::path::Path;

use crate::io::blocking::{BlockingFs, reserves};
use crate::io::op::OpenHow;
use crate::io::{Errno, Io};
use crate::log::datadir::Checkpoint;
use crate::server::topic_file;

/// The size of a reserve file is a multiple of this.
const STEP_BYTES: u64 = 64 << 10;

/// Creates missing reserve files, and grows them to twice the largest file they may replace.
pub(in crate::server) fn refill<I: Io>(
    fs: &mut BlockingFs<'_, I>,
    dir: &Path,
) -> Result<(), Errno> {
    let names =
        Checkpoint::ALL.iter().map(|which| which.file_name()).chain([topic_file::FILE_NAME]);
    let lengths = names.filter_map(|name| fs.stat(&dir.join(name)).ok()).map(|stat| stat.len);
    let longest = lengths.max().unwrap_or(0);
    let wanted = (2 * longest).max(1).next_multiple_of(STEP_BYTES);
    for path in reserves(dir) {
        if fs.stat(&path).is_ok_and(|stat| stat.len >= wanted) {
            continue;
        }
        let how = OpenHow { write: true, create: true, ..OpenHow::default() };
        let file = fs.open(&path, how)?;
        // Zero-fill instead of `fallocate`: on some file systems the first write to an unwritten
        // extent needs space of its own.
        let zeros = vec![0; STEP_BYTES as usize];
        let steps = (0..wanted).step_by(zeros.len());
        let written = steps.into_iter().try_for_each(|pos| fs.write_at(file, pos, &zeros));
        let written = written.and_then(|()| fs.fdatasync(file));
        fs.close(file)?;
        if written.is_err() {
            fs.unlink(&path)?;
        }
        written?;
    }
    Ok(())
}
