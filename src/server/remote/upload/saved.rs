//! Writes a partition's saved manifest. It blocks.
//!
//! The control thread may meanwhile rename the directory of a deleted topic, and create another
//! topic's under the same path. So the directory is opened once, and its topic id is checked.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

use rustix::fs::{AtFlags, Mode, OFlags, openat, renameat, unlinkat};
use rustix::io::Errno;

use crate::format::identity::parse_partition_metadata;
use crate::format::remote::{DOCUMENT_BYTES_MAX, Document, SAVED_MANIFEST_FILE, SavedManifest};
use crate::log::METADATA_NAME;

const METADATA_BYTES_MAX: u64 = 4096;

/// Replaces the file atomically and durably, or removes it for `None`.
pub(super) fn replace(
    dir: &Path,
    topic_id: [u8; 16],
    saved: Option<SavedManifest>,
) -> io::Result<()> {
    let dir = File::open(dir)?;
    let open = |name: &str, flags| {
        openat(&dir, name, flags | OFlags::CLOEXEC, Mode::from_raw_mode(0o666)).map(File::from)
    };
    let mut metadata = Vec::new();
    open(METADATA_NAME, OFlags::RDONLY)?.take(METADATA_BYTES_MAX).read_to_end(&mut metadata)?;
    if !parse_partition_metadata(&metadata).is_ok_and(|id| id.into_bytes() == topic_id) {
        return Err(io::Error::other(format!("{METADATA_NAME} does not have the topic's id")));
    }
    if let Some(mut saved) = saved {
        // The checkpoint may still have a false log start offset, so its note is carried over.
        let mut old = Vec::new();
        match open(SAVED_MANIFEST_FILE, OFlags::RDONLY) {
            Ok(file) => drop(file.take(DOCUMENT_BYTES_MAX as u64).read_to_end(&mut old)?),
            Err(Errno::NOENT) => {}
            Err(errno) => return Err(errno.into()),
        }
        let noted = saved.false_start.or_else(|| SavedManifest::parse(&old).ok()?.false_start);
        saved.false_start = noted.filter(|start| *start > saved.manifest.log_start);
        let temporary = format!("{SAVED_MANIFEST_FILE}.tmp");
        let mut file = open(&temporary, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?;
        file.write_all(&saved.render())?;
        file.sync_data()?;
        renameat(&dir, &temporary, &dir, SAVED_MANIFEST_FILE)?;
    } else {
        match unlinkat(&dir, SAVED_MANIFEST_FILE, AtFlags::empty()) {
            Ok(()) | Err(Errno::NOENT) => {}
            Err(errno) => return Err(errno.into()),
        }
    }
    dir.sync_all()
}
