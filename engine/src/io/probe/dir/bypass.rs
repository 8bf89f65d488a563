//! Probes the two ways around the page cache: O_DIRECT and RWF_DONTCACHE.
//!
//! A full disk or a lack of descriptors says nothing about the file system. So such a failure of a
//! trial never counts as "not supported": the answer would outlast its cause.

use std::fs::{File, OpenOptions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use rustix::fs::{AtFlags, StatxFlags};

use super::{DIRECT_ALIGN, DirCheck, DirectIo, trial_file};
use crate::io::buffers::{BufList, Pool};
use crate::io::host::mounts::Mount;
use crate::io::op::Errno;
use crate::io::sys;

pub(super) fn direct(dir: &Path, mount: &Mount) -> DirectIo {
    let file = any_file(dir, libc::O_DIRECT);
    let align = file.as_ref().ok().and_then(|(file, _)| dio_align(file));
    let nonzero = |align: u32| (align != 0).then_some(align);
    let (memory_align, offset_align) =
        align.map_or((None, None), |(memory, offset)| (nonzero(memory), nonzero(offset)));
    // Before Linux 6.1 statx(2) does not tell, but the mount options do.
    let is_buffered = align.map_or_else(
        || mount.all_options().iter().any(|option| option == "data=journal"),
        |(_, offset)| offset == 0,
    );
    let verdict = match file {
        Err(Errno::EINVAL) => Err(format!("{} refuses O_DIRECT", mount.fs)),
        Err(errno) => Err(format!("no file could be opened to try it: {errno}")),
        Ok(_) if is_buffered => Err(format!(
            "{} accepts O_DIRECT but uses the page cache, as ext4 does with data=journal",
            mount.fs
        )),
        Ok((file, errno)) => match (too_coarse(memory_align, offset_align), errno) {
            (Some(why), _) => Err(why),
            (None, Some(errno)) => Ok(untried(errno)),
            (None, None) => write_block(&file),
        },
    };
    let works = verdict.is_ok();
    DirectIo { works, why: verdict.unwrap_or_else(|why| why), memory_align, offset_align }
}

pub(super) fn dontcache(dir: &Path, fs: &str) -> DirCheck {
    let read = |(file, _): (File, _)| {
        sys::read_flagged(file.as_raw_fd(), &mut [0], 0, libc::RWF_DONTCACHE)
    };
    let (holds, why) = match any_file(dir, 0).and_then(read) {
        Ok(_) => (true, "a read with RWF_DONTCACHE worked".to_owned()),
        Err(Errno(libc::EOPNOTSUPP)) => {
            let needs = "XFS has it since Linux 6.16, and ext4 since 6.17";
            (false, format!("this {fs} refuses RWF_DONTCACHE ({needs})"))
        }
        Err(errno) => (false, format!("no file could be read to try it: {errno}")),
    };
    DirCheck { holds, why }
}

/// Creates a trial file. If that fails, as on a full disk, opens an existing file for reading, and
/// returns it with the error.
fn any_file(dir: &Path, flags: i32) -> Result<(File, Option<Errno>), Errno> {
    let errno = match trial_file(dir, flags) {
        Ok(file) => return Ok((file, None)),
        Err(errno) => errno,
    };
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let found = entries.find(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
    let opened = OpenOptions::new().read(true).custom_flags(flags).open(found.ok_or(errno)?.path());
    Ok((opened.map_err(sys::errno_of)?, Some(errno)))
}

fn untried(errno: Errno) -> String {
    format!("files open with O_DIRECT, but no write could be tried now: {errno}")
}

fn write_block(file: &File) -> Result<String, String> {
    let block = Pool::new(0).copied_past_bound(&[0; DIRECT_ALIGN as usize]);
    match sys::write_at(file.as_raw_fd(), &BufList::of(block), 0, &mut Vec::new()) {
        Ok(DIRECT_ALIGN) => Ok(format!("an aligned write of {DIRECT_ALIGN} bytes worked")),
        Ok(_) => Ok(untried(Errno::ENOSPC)),
        Err(errno @ (Errno::EINVAL | Errno(libc::EOPNOTSUPP))) => {
            Err(format!("an aligned write failed: {errno}"))
        }
        Err(errno) => Ok(untried(errno)),
    }
}

/// Returns an explanation if the device needs a larger alignment than [`DIRECT_ALIGN`].
fn too_coarse(memory: Option<u32>, offset: Option<u32>) -> Option<String> {
    let wanted = memory.max(offset).filter(|align| *align > DIRECT_ALIGN)?;
    Some(format!("the device needs an alignment of {wanted} bytes, ringlog uses {DIRECT_ALIGN}"))
}

/// The buffer and offset alignment from STATX_DIOALIGN, if the file system tells. Zero means that
/// it has no direct I/O for this file.
fn dio_align(file: &File) -> Option<(u32, u32)> {
    let stat = rustix::fs::statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::DIOALIGN).ok()?;
    let is_known = stat.stx_mask & StatxFlags::DIOALIGN.bits() != 0;
    is_known.then_some((stat.stx_dio_mem_align, stat.stx_dio_offset_align))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::probe::DirFacts;
    use crate::needs;

    /// Sectors of 512 and 4096 bytes fit, and larger ones are refused with the reason. If the
    /// kernel does not tell the size, the trial write decides.
    #[test]
    fn sectors_of_4096_bytes_fit_and_larger_ones_are_told() {
        for sector in [None, Some(512), Some(4096)] {
            assert_eq!(too_coarse(Some(4), sector), None);
            assert_eq!(too_coarse(sector, sector), None);
        }
        for (memory, offset) in [(Some(512), Some(16384)), (Some(8192), None)] {
            let why = too_coarse(memory, offset).unwrap();
            assert!(why.contains("16384") || why.contains("8192"), "{why}");
            assert!(why.contains("4096"), "{why}");
        }
    }

    /// The reported O_DIRECT support matches an actual write, here and on tmpfs.
    #[test]
    fn direct_io_is_tried_in_each_directory() {
        for dir in [tempfile::tempdir().unwrap()].into_iter().chain(needs::tmpfs_dir()) {
            let path = dir.path();
            let facts = DirFacts::probe(path).unwrap();
            let opened = trial_file(path, libc::O_DIRECT);
            let block = Pool::new(4096).copied(&[0; 4096]).unwrap();
            let wrote = opened.and_then(|file| {
                sys::write_at(file.as_raw_fd(), &BufList::of(block), 0, &mut Vec::new())
            });
            assert_eq!(facts.direct.works, wrote == Ok(4096), "{:?}", facts.direct);
            assert!(!facts.direct.why.is_empty());
        }
    }
}
