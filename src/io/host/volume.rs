//! The size and free space of a file system, from statvfs(3).

use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use crate::io::op::Errno;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Space {
    pub total_bytes: u64,
    /// Bytes available to unprivileged processes.
    pub usable_bytes: u64,
}

pub fn space(dir: &Path) -> Result<Space, Errno> {
    let path = CString::new(dir.as_os_str().as_bytes()).map_err(|_| Errno::EINVAL)?;
    // SAFETY: statvfs consists of integers, so all zeros is a valid value.
    let mut found: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: `path` is a C string, and `found` is a local of the type that the call fills.
    match unsafe { libc::statvfs(path.as_ptr(), &mut found) } {
        0 => Ok(Space {
            total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
            usable_bytes: found.f_bavail.saturating_mul(found.f_frsize),
        }),
        _ => Err(Errno::last()),
    }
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
