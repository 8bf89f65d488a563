//! The messages between a shard's chunk cache and the download thread.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::mpsc::SyncSender;

use tokio::sync::mpsc::UnboundedSender;

use super::chunk_index::ChunkIndex;
use crate::format::remote::{ChunkTable, UploadId};
use crate::io::op::Waker;

/// A shard's share of the cache, and its channel to the download thread.
#[derive(Clone, Debug)]
pub struct DownloadLink {
    /// The shard bounds this queue: by its downloads in flight, and by the files that it has.
    pub orders: UnboundedSender<DownloadOrder>,
    /// The directory of the cached chunks.
    pub dir: PathBuf,
    pub disk_bytes_max: u64,
    /// The limit on chunk tables and chunk indexes.
    pub memory_bytes_max: u64,
    /// Prefetching pauses at this many downloads in flight, so that readers do not queue behind it.
    pub prefetches_max: usize,
}

/// Identifies a chunk of a remote segment or, without `chunk`, its chunk table.
#[derive(Copy, Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CacheKey {
    pub upload: UploadId,
    pub chunk: Option<usize>,
}

/// The download thread takes requests in order, so a file is unlinked before its space is reused.
#[derive(Debug)]
pub enum DownloadOrder {
    Get(Download, DownloadReply),
    Remove(PathBuf),
}

#[derive(Clone, Debug)]
pub enum Download {
    /// The chunk table of a segment with `segment_bytes`.
    Table { object: String, segment_bytes: u64 },
    /// A range of a segment, which is saved as the file `path` if it has this CRC-32C.
    Chunk { object: String, range: Range<u64>, crc: u32, path: PathBuf },
}

#[derive(Debug)]
pub enum Downloaded {
    Table(ChunkTable),
    Chunk(ChunkIndex),
    /// `is_transient` is false if the object is missing or damaged, so that waiting will not help.
    Failed {
        why: String,
        is_transient: bool,
    },
}

/// Returns the result of one download to its shard.
#[derive(Debug)]
pub struct DownloadReply {
    pub(crate) key: CacheKey,
    pub(crate) results: SyncSender<(CacheKey, Downloaded)>,
    pub(crate) waker: Waker,
}

impl DownloadReply {
    pub fn send(self, result: Downloaded) {
        // The channel fits all downloads in flight, so this fails only after a shutdown.
        let _ = self.results.try_send((self.key, result));
        self.waker.wake();
    }
}

impl Download {
    pub fn object(&self) -> &str {
        let (Download::Table { object, .. } | Download::Chunk { object, .. }) = self;
        object
    }
}
