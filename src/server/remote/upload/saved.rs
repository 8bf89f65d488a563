//! Writes a partition's saved manifest. It blocks.
//!
//! The control thread may meanwhile rename the directory of a deleted topic, and create another
//! topic's under the same path. So the directory is opened once, and its topic id is checked.

use std::io;
use std::path::Path;

use crate::format::identity::parse_partition_metadata;
use crate::format::remote::{DOCUMENT_BYTES_MAX, Document, SAVED_MANIFEST_FILE, SavedManifest};
use crate::log::METADATA_NAME;
use crate::server::remote::host::{host, if_found};

const METADATA_BYTES_MAX: usize = 4096;

/// Replaces the file atomically and durably, or removes it for `None`.
pub(super) fn replace(
    dir: &Path,
    topic_id: [u8; 16],
    saved: Option<SavedManifest>,
) -> io::Result<()> {
    let dir = host().open_dir(dir)?;
    let metadata = dir.read(METADATA_NAME, METADATA_BYTES_MAX)?;
    if !parse_partition_metadata(&metadata).is_ok_and(|id| id.into_bytes() == topic_id) {
        return Err(io::Error::other(format!("{METADATA_NAME} does not have the topic's id")));
    }
    if let Some(mut saved) = saved {
        // The checkpoint may still have a false log start offset, so its note is carried over.
        let old = if_found(dir.read(SAVED_MANIFEST_FILE, DOCUMENT_BYTES_MAX))?.unwrap_or_default();
        let noted = saved.false_start.or_else(|| SavedManifest::parse(&old).ok()?.false_start);
        saved.false_start = noted.filter(|start| *start > saved.manifest.log_start);
        let temporary = format!("{SAVED_MANIFEST_FILE}.tmp");
        dir.write(&temporary, &saved.render())?;
        dir.rename(&temporary, SAVED_MANIFEST_FILE)?;
    } else {
        if_found(dir.unlink(SAVED_MANIFEST_FILE))?;
    }
    dir.sync()
}
