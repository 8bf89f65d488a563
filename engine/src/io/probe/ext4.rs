//! Detects whether an ext4 has a journal. Some cloud images omit it to save writes.
//!
//! Two guarantees depend on the journal: that syncfs(2) flushes the device cache last, and, on
//! older kernels, that fdatasync(2) persists the file length.

use std::path::{Path, PathBuf};

use crate::io::host::kernel::{self, Version};

/// File system types handled by the ext4 driver.
const DRIVEN_BY_EXT4: [&str; 3] = ["ext2", "ext3", "ext4"];

/// The first release of each stable series with "ext4: fix fsync(2) for nojournal mode". Before it,
/// fdatasync(2) skipped the inode block if background write-back had already copied the new length
/// into it.
const SYNCS_LENGTHS: [(u32, u32, u32); 5] =
    [(6, 6, 131), (6, 12, 80), (6, 18, 21), (6, 19, 11), (7, 0, 0)];

pub fn is_ext4(fs: &str) -> bool {
    DRIVEN_BY_EXT4.contains(&fs)
}

/// True if the ext4 on this device has a journal. `None` for other file systems, or if sysfs does
/// not tell (old kernel, container).
pub fn has_journal(fs: &str, device: u64) -> Option<bool> {
    let number = format!("{}:{}", libc::major(device), libc::minor(device));
    let disk: PathBuf = Path::new("/sys/dev/block").join(number).canonicalize().ok()?;
    let task = Path::new("/sys/fs/ext4").join(disk.file_name()?).join("journal_task");
    let text = std::fs::read_to_string(task).ok().filter(|_| is_ext4(fs))?;
    Some(text.trim() != "<none>")
}

/// True if this kernel's fdatasync(2) persists file lengths on an ext4 without a journal.
/// Conservative: a distribution may have backported the fix.
pub fn syncs_lengths_without(release: &str) -> bool {
    kernel::has_fix(release, Version::new(7, 0), &SYNCS_LENGTHS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernels_that_forget_a_length_without_a_journal_are_known_by_their_release() {
        for (release, keeps) in [
            ("7.0.0", true),
            ("7.2.0-rc1", true),
            ("6.18.44-cloud", true),
            ("6.18.20", false),
            ("6.17.13", false),
            ("6.6.131", true),
            ("6.1.0-18-amd64", false),
            ("5.14.0-503.el9.x86_64", false),
            ("", false),
        ] {
            assert_eq!(syncs_lengths_without(release), keeps, "{release}");
        }
    }

    #[test]
    fn only_an_ext4_is_asked_for_its_journal() {
        use std::os::linux::fs::MetadataExt;
        let device = std::fs::metadata("/").unwrap().st_dev();
        assert_eq!(has_journal("xfs", device), None);
        assert_eq!(has_journal("ext4", 0), None);
    }
}
