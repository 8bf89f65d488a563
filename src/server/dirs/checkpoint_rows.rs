//! Reads and writes one checkpoint file of a data directory, together with its copy.

use super::DirResult;
use crate::io::blocking::BlockingFs;
use crate::io::{Errno, Io};
use crate::log::datadir::{
    Checkpoint, CheckpointOffsets, DataDir, DataDirError, render_checkpoint,
};
use crate::server::copies::{self, CheckedContent};
use crate::types::Offset;

/// The rows of one checkpoint file. `is_written` is true if they match the file on disk.
#[derive(Debug, Default)]
pub(super) struct CheckpointRows {
    pub offsets: CheckpointOffsets,
    pub is_written: bool,
}

/// A wrong digit in one of these would delete records, bring deleted ones back, or hide a torn
/// tail. So they have a copy.
pub(super) fn has_copy(which: Checkpoint) -> bool {
    !matches!(which, Checkpoint::Replication)
}

impl CheckpointRows {
    pub fn read<I: Io>(
        fs: &mut BlockingFs<'_, I>,
        dir: &DataDir,
        which: Checkpoint,
        was_clean: bool,
    ) -> DirResult<CheckpointRows> {
        let checked =
            has_copy(which).then(|| copies::read_checked(fs, &[dir.path()], which.file_name()));
        if let Some(Ok(Some(CheckedContent { content, is_from_copy: true }))) = checked {
            return Ok(CheckpointRows {
                offsets: dir.parse_checkpoint(which, &content)?,
                is_written: false,
            });
        }
        match dir.read_checkpoint(fs, which) {
            Ok(offsets) => Ok(CheckpointRows { offsets, is_written: true }),
            Err(
                error @ (DataDirError::Text { .. } | DataDirError::Io { errno: Errno::EIO, .. }),
            ) if which.is_derived(was_clean) => {
                let fault = error.to_string();
                tracing::warn!(
                    "{}; rebuilt from the logs",
                    fault.split("; ").next().unwrap_or(&fault)
                );
                Ok(CheckpointRows::default())
            }
            Err(error) => Err(error),
        }
    }

    pub fn write_if_changed<I: Io>(
        &mut self,
        fs: &mut BlockingFs<'_, I>,
        dir: &DataDir,
        which: Checkpoint,
    ) -> DirResult {
        if !self.is_written {
            dir.replace_checkpoint(fs, which, &self.offsets)?;
            if has_copy(which) {
                let text = render_checkpoint(&self.offsets);
                copies::write_all(fs, &[dir.path()], which.file_name(), text.as_bytes());
            }
            self.is_written = true;
        }
        Ok(())
    }

    pub fn set(&mut self, key: (String, i32), offset: Offset) {
        self.is_written &= self.offsets.insert(key, offset) == Some(offset);
    }

    pub fn remove(&mut self, key: &(String, i32)) {
        self.is_written &= self.offsets.remove(key).is_none();
    }
}
