//! The size and free space of a file system, from statvfs(3).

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
