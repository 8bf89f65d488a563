//! The share of the line and of the disk that a shard's chunk cache may take at the moment.

use crate::io::Io;
use crate::messages::downloads::DownloadLink;
use crate::shard::context::Context;
use crate::types::Micros;

/// Downloads share the network link, so each takes longer the more of them run. Prefetching slows
/// down well before a reader's chunk could be late.
const FAST_DOWNLOAD: Micros = Micros(1_000_000);
const SLOW_DOWNLOAD: Micros = Micros(2_500_000);
const FIRST_WINDOW: usize = 2;
/// The caches take at most this part (1/n) of the space that they and the logs could use.
const DISK_PART: u64 = 4;
/// A cache that holds chunks looks at the free space this often.
const DISK_CHECK_INTERVAL: Micros = Micros(1_000_000);

pub(super) struct CacheAllowance {
    /// Nothing is prefetched while this many downloads run.
    window: usize,
    window_max: usize,
    disk_bytes: u64,
    disk_check_at: Micros,
}

impl CacheAllowance {
    pub fn new(link: &DownloadLink, window_max: usize) -> CacheAllowance {
        let (window, disk_bytes) = (FIRST_WINDOW.min(window_max), link.disk_bytes_max);
        CacheAllowance { window, window_max, disk_bytes, disk_check_at: Micros(0) }
    }

    pub fn window(&self) -> usize {
        self.window
    }

    pub fn on_chunk_downloaded(&mut self, took: Micros) {
        if took <= FAST_DOWNLOAD {
            self.window = self.window_max.min(self.window + 1);
        } else if took >= SLOW_DOWNLOAD {
            self.window = self.window.div_ceil(2);
        }
    }

    pub fn disk_bytes(&self) -> u64 {
        self.disk_bytes
    }

    pub fn disk_check_at(&self) -> Micros {
        self.disk_check_at
    }

    /// `used` is what this shard's cache holds.
    pub fn check_disk<I: Io>(&mut self, cx: &Context<'_, I>, link: &DownloadLink, used: u64) {
        let (io, shards) = (cx.events.io(), cx.config.hello.shards.len().max(1) as u64);
        // The cache's own directory is created with its first chunk.
        let usable = link.dir.parent().and_then(|dir| io.usable_bytes(dir));
        let share = usable.map_or(u64::MAX, |usable| (usable / shards + used) / DISK_PART);
        self.disk_bytes = share.min(link.disk_bytes_max);
        self.disk_check_at = cx.events.now().plus(DISK_CHECK_INTERVAL);
    }
}
