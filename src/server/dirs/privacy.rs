//! Closes the records in a data directory to other users, as they are when ringlog creates them.
//! Earlier versions have left them open, and a copy of the directory may have too.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use crate::format::journal;
use crate::format::name::PartitionDir;
use crate::log::datadir::{FENCED_PREFIX, META, REMOTE_CACHE_DIR, UNFINISHED_MARKER};
use crate::server::copies::{self, ACCESS_FILE};

const OTHERS: u32 = 0o007;

/// Changes only the server's own entries, because `dir` itself may be shared with other programs.
/// The group keeps its rights. Whatever cannot be read here is reported when it is opened.
pub(in crate::server) fn close_to_others(dir: &Path) {
    if ![META, UNFINISHED_MARKER].iter().any(|name| dir.join(name).exists()) {
        return;
    }
    let holds_records = |name: &str| {
        PartitionDir::parse(name).is_ok()
            || [journal::DIR_NAME, REMOTE_CACHE_DIR].contains(&name)
            || name.starts_with(FENCED_PREFIX)
    };
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let records = entries.filter(|entry| entry.file_name().to_str().is_some_and(holds_records));
    let records = records.map(|entry| entry.path()).filter(|path| path.is_dir());
    let mut closed = 0;
    for path in records.chain([dir.join(ACCESS_FILE), copies::path_of(dir, ACCESS_FILE)]) {
        let mode = fs::metadata(&path).map_or(0, |found| found.mode());
        if mode & OTHERS == 0 {
            continue;
        }
        match fs::set_permissions(&path, Permissions::from_mode(mode & !OTHERS)) {
            Ok(()) => closed += 1,
            Err(error) => crate::throttle::log_seldom!(
                warn,
                "{} is open to all users of this machine, and closing it failed: {error}. Run \
                 `chmod o= {}`",
                path.display(),
                dir.display()
            ),
        }
    }
    if closed > 0 {
        tracing::info!("{}: closed {closed} entries to other users", dir.display());
    }
}
