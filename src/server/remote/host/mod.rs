//! The clock, the blocking threads and the local files that tiered storage uses.
//!
//! Its threads run on tokio and not on an `Io` engine, so this is their seam for the simulator.

mod system;

use std::io;
use std::path::Path;
use std::pin::pin;
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, Either, select};
use tokio::sync::oneshot;

use crate::tools::source::ReadAt;
use crate::types::{Micros, WallMs};

pub(super) trait Host: Sync {
    fn now(&self) -> Instant;

    /// The time by the clock of a shard's [`crate::io::Io::boot_time`].
    fn boot_time(&self) -> Micros;

    fn wall_ms(&self) -> WallMs;

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()>;

    /// Starts work that may block. All methods below this one do.
    fn spawn_blocking(&self, work: Box<dyn FnOnce() + Send>);

    fn open(&self, path: &Path) -> io::Result<Box<dyn LocalFile>>;

    fn open_dir(&self, path: &Path) -> io::Result<Box<dyn LocalDir>>;

    fn modified_ms(&self, path: &Path) -> io::Result<WallMs>;

    /// Reads a small file of a data directory, if it exists.
    fn load(&self, path: &Path, bytes_max: usize) -> Result<Option<Vec<u8>>, String>;

    /// Replaces such a file durably. On a full disk it uses the directory's reserve.
    fn save(&self, path: &Path, bytes: &[u8]) -> Result<(), String>;

    /// Writes a file without a flush, and creates its directory if necessary.
    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<()>;

    /// Creates a file that only its owner can read.
    fn write_secret(&self, path: &Path, bytes: &[u8]) -> io::Result<()>;

    /// This and `set_len` create the file if necessary.
    fn write_at(&self, path: &Path, position: u64, bytes: &[u8]) -> io::Result<()>;

    fn set_len(&self, path: &Path, len: u64) -> io::Result<()>;

    fn set_modified(&self, path: &Path, time: WallMs) -> io::Result<()>;

    fn create_dir(&self, path: &Path) -> io::Result<()>;

    /// The free space on the file system of a directory, if that is known.
    fn usable_bytes(&self, dir: &Path) -> Option<u64>;

    /// The names in a directory.
    fn list(&self, path: &Path) -> io::Result<Vec<String>>;

    fn remove(&self, path: &Path) -> io::Result<()>;

    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
}

/// A regular file, whose reads do not populate the page cache.
pub(super) trait LocalFile: ReadAt {
    fn modified_ms(&self) -> io::Result<WallMs>;

    /// Drops the file's cached pages, and turns read-ahead off.
    fn drop_cache(&self) -> io::Result<()>;
}

impl ReadAt for Box<dyn LocalFile> {
    fn read_at(&self, into: &mut [u8], pos: u64) -> io::Result<usize> {
        (**self).read_at(into, pos)
    }

    fn size(&self) -> io::Result<u64> {
        (**self).size()
    }
}

/// An open directory. It stays the same one if it is renamed.
pub(super) trait LocalDir {
    /// Reads the first `bytes_max` bytes of a file.
    fn read(&self, name: &str, bytes_max: usize) -> io::Result<Vec<u8>>;

    /// Creates or overwrites a file, and flushes its data.
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    fn unlink(&self, name: &str) -> io::Result<()>;

    fn sync(&self) -> io::Result<()>;

    /// Calls `syncfs` on the directory's file system.
    fn sync_fs(&self) -> io::Result<()>;
}

#[cfg(feature = "unstable-internals")]
thread_local! {
    pub(super) static INJECTED: std::cell::Cell<Option<&'static dyn Host>> = Default::default();
}

pub(super) fn host() -> &'static dyn Host {
    #[cfg(feature = "unstable-internals")]
    if let Some(injected) = INJECTED.get() {
        return injected;
    }
    &system::System
}

pub(super) fn now() -> Instant {
    host().now()
}

pub(super) async fn sleep(time: Duration) {
    host().sleep(time).await;
}

/// Returns `None` if `work` takes longer than `time`.
pub(super) async fn timeout<T>(time: Duration, work: impl Future<Output = T>) -> Option<T> {
    match select(pin!(work), host().sleep(time)).await {
        Either::Left((done, _)) => Some(done),
        Either::Right(_) => None,
    }
}

/// Starts `work` at once, on a thread that may block.
pub(super) fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = io::Result<T>> {
    let (to, done) = oneshot::channel();
    host().spawn_blocking(Box::new(move || drop(to.send(work()))));
    async { done.await.map_err(|_| io::Error::other("the thread that worked on it has ended")) }
}

/// Turns the error of a missing file into `None`.
pub(super) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
