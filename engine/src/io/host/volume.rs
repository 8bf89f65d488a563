//! The size and free space of a file system, from statvfs(3), and where it begins.

use std::path::Path;

use crate::io::op::Errno;
use crate::io::sys::errno_of;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Space {
    pub total_bytes: u64,
    /// Bytes available to unprivileged processes.
    pub usable_bytes: u64,
}

pub fn space(dir: &Path) -> Result<Space, Errno> {
    let stat = rustix::fs::statvfs(dir).map_err(errno_of)?;
    let bytes = |blocks: u64| blocks.saturating_mul(stat.f_frsize);
    Ok(Space { total_bytes: bytes(stat.f_blocks), usable_bytes: bytes(stat.f_bavail) })
}

/// Returns true if a directory is on another file system than its parent.
pub(crate) fn is_mount_point(dir: &Path) -> bool {
    let device = |path: &Path| rustix::fs::stat(path).ok().map(|stat| stat.st_dev);
    device(dir).zip(dir.parent().and_then(device)).is_some_and(|(own, parents)| own != parents)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_reported_and_a_missing_path_fails() {
        let dir = tempfile::tempdir().unwrap();
        let found = space(dir.path()).unwrap();
        assert!(found.total_bytes > 0 && found.usable_bytes <= found.total_bytes, "{found:?}");
        assert_eq!(space(&dir.path().join("no")), Err(Errno::ENOENT));
    }
}
