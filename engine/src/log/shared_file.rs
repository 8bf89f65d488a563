//! A reference-counted open file, which the log closes after its last user has dropped it.

use std::sync::Arc;

use crate::io::FileId;
use crate::io::buffers::BlockCacheKey;

/// A handle that keeps a file open. A reader keeps a clone until its read is submitted; from then
/// on the engine keeps the file open.
#[derive(Clone, Debug)]
pub struct SharedFile {
    id: FileId,
    is_direct: bool,
    holds: Arc<BlockCacheKey>,
}

impl SharedFile {
    pub fn new(id: FileId) -> SharedFile {
        SharedFile { id, is_direct: false, holds: Arc::new(BlockCacheKey::new(id)) }
    }

    /// Wraps a file that was opened with `O_DIRECT` if `is_direct`.
    pub fn opened(id: FileId, is_direct: bool) -> SharedFile {
        SharedFile { is_direct, ..SharedFile::new(id) }
    }

    pub fn is_direct(&self) -> bool {
        self.is_direct
    }

    pub fn id(&self) -> FileId {
        self.id
    }

    pub(crate) fn cache_key(&self) -> BlockCacheKey {
        *self.holds
    }

    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.holds) > 1
    }
}

impl PartialEq for SharedFile {
    fn eq(&self, other: &SharedFile) -> bool {
        self.id == other.id
    }
}

impl Eq for SharedFile {}
