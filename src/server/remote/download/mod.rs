//! The download thread: gets chunk tables and chunks for the shards' caches.
//!
//! The shards decide what is downloaded and what is removed. This thread talks to the store, checks
//! what it gets, and writes and unlinks the cache's files.

use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::host::{blocking, host};
use super::store::{Hedge, Store, StoreCounters, StoreError, StoreErrorKind};
use crate::format::checksum::crc32c;
use crate::format::remote::ChunkTable;
use crate::io::background::Work;
use crate::io::drive_budget::DriveBudget;
use crate::io::process::affinity;
use crate::log::datadir::REMOTE_CACHE_DIR;
use crate::messages::chunk_index::ChunkIndex;
use crate::messages::downloads::{Download, DownloadLink, DownloadOrder, Downloaded};
use crate::server::config::ServerConfig;
use crate::server::config::remote::RemoteConfig;
use crate::server::error::RunError;
use crate::shard::DriveSetup;
use crate::throttle::log_seldom;

/// Threads that check and write chunks, and resolve the store's name.
const BLOCKING_THREADS_MAX: usize = 4;
/// At shutdown, chunks that are being written get this long.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Stops the thread and removes the cache when it is dropped.
pub(in crate::server) struct Downloader {
    link: DownloadLink,
    stop: tokio::sync::watch::Sender<bool>,
    thread: Option<JoinHandle<()>>,
}

impl Downloader {
    /// Starts with an empty cache in `data_dir`, so that no damaged file outlives a restart.
    /// Without `--remote`, it only removes what a crash has left there, and returns `None`.
    pub fn start(
        config: &ServerConfig,
        data_dir: &Path,
        drives: &[DriveSetup],
        counters: &Arc<StoreCounters>,
    ) -> Result<Option<Downloader>, RunError> {
        let Some(remote) = config.remote() else {
            remove_cache(&data_dir.join(REMOTE_CACHE_DIR));
            return Ok(None);
        };
        let failed = |why: String| RunError::Failed(format!("starting the download thread: {why}"));
        let store = Store::open(&remote.location, Arc::clone(counters));
        let store = store.map_err(|error| RunError::Failed(error.to_string()))?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(BLOCKING_THREADS_MAX)
            .thread_name("download-file")
            .build()
            .map_err(|e| failed(e.to_string()))?;
        let (link, serving) = prepare(config, &remote, data_dir, drives, &store);
        let (stop, mut stopped) = tokio::sync::watch::channel(false);
        let run = move || {
            affinity::lower_priority();
            runtime.spawn(serving);
            // An error means that the sender is gone, which asks for the same.
            let _ = runtime.block_on(stopped.changed());
            runtime.shutdown_timeout(STOP_TIMEOUT);
        };
        let thread = std::thread::Builder::new().name("download".to_owned()).spawn(run);
        let thread = Some(thread.map_err(|e| failed(e.to_string()))?);
        Ok(Some(Downloader { link, stop, thread }))
    }

    /// The link for each shard.
    pub fn link(&self) -> DownloadLink {
        self.link.clone()
    }
}

impl Drop for Downloader {
    fn drop(&mut self) {
        self.stop.send_replace(true);
        // The thread has already reported any panic.
        let _ = self.thread.take().map(JoinHandle::join);
        remove_cache(&self.link.dir);
    }
}

/// Empties the cache. Returns the shards' link, and the task that serves it.
pub(super) fn prepare(
    config: &ServerConfig,
    remote: &RemoteConfig,
    data_dir: &Path,
    drives: &[DriveSetup],
    store: &Store,
) -> (DownloadLink, impl Future<Output = ()> + Send + use<>) {
    let (dir, downloads_max) = (data_dir.join(REMOTE_CACHE_DIR), config.memory.downloads_max);
    remove_cache(&dir);
    let source = Source {
        store: store.clone(),
        hedge: Hedge::default(),
        budget: DriveSetup::budget_of(drives, &dir),
    };
    let (orders, inbox) = unbounded_channel();
    let link = DownloadLink {
        orders,
        dir,
        disk_bytes_max: remote.cache_bytes / u64::from(config.shards),
        memory_bytes_max: config.memory.chunk_index_bytes,
        prefetches_max: downloads_max,
    };
    (link, serve(source, inbox, downloads_max))
}

/// The descriptors that the thread needs: sockets, files being written, and the runtime's own.
pub(in crate::server) fn descriptors_max(config: &ServerConfig) -> u64 {
    config.remote().map_or(0, |_| 2 * (config.memory.downloads_max + BLOCKING_THREADS_MAX) as u64)
}

pub(super) fn remove_cache(dir: &Path) {
    warn_unless_missing(dir, host().remove_dir_all(dir));
}

fn warn_unless_missing(path: &Path, removed: std::io::Result<()>) {
    if let Some(error) = removed.err().filter(|error| error.kind() != ErrorKind::NotFound) {
        log_seldom!(warn, "cannot remove {} of the chunk cache: {error}", path.display());
    }
}

/// The buffers of finished chunks, which spare the next ones their page faults. They are freed when
/// no download runs.
#[derive(Default)]
struct SpareBuffers(Mutex<Vec<Vec<u8>>>);

impl SpareBuffers {
    fn take(&self) -> Vec<u8> {
        self.0.lock().ok().and_then(|mut all| all.pop()).unwrap_or_default()
    }

    fn put(&self, buffer: Vec<u8>) {
        if let Ok(mut all) = self.0.lock() {
            all.push(buffer);
        }
    }
}

/// The store that downloads read from, and the state that paces their requests and their writes.
struct Source {
    store: Store,
    hedge: Hedge,
    /// The budget of the drive that has the cache.
    budget: Option<Arc<DriveBudget>>,
}

/// Runs up to `downloads_max` downloads at once, in the order in which they were asked for.
async fn serve(source: Source, mut orders: UnboundedReceiver<DownloadOrder>, downloads_max: usize) {
    let shared = Arc::new((source, Semaphore::new(downloads_max)));
    let mut running = Weak::new();
    while let Some(order) = orders.recv().await {
        match order {
            DownloadOrder::Remove(path) => warn_unless_missing(&path, host().remove(&path)),
            DownloadOrder::Get(download, reply) => {
                let shared = Arc::clone(&shared);
                let spare: Arc<SpareBuffers> = running.upgrade().unwrap_or_default();
                running = Arc::downgrade(&spare);
                tokio::spawn(async move {
                    let (source, permits) = &*shared;
                    let _permit = permits.acquire().await;
                    reply.send(get_checked(source, &spare, &download).await);
                });
            }
        }
    }
}

/// Downloads a damaged object a second time, because the network may have damaged it.
async fn get_checked(source: &Source, spare: &SpareBuffers, download: &Download) -> Downloaded {
    let result = match get(source, spare, download).await {
        Err(error) if error.kind == StoreErrorKind::Invalid => get(source, spare, download).await,
        result => result,
    };
    result.unwrap_or_else(|error| {
        log_seldom!(warn, "downloading {}/{}: {error}", source.store.url(), download.object());
        let is_lost = matches!(error.kind, StoreErrorKind::Invalid | StoreErrorKind::NotFound);
        let advice =
            if is_lost { "; `ringlog remote verify --deep` checks the bucket" } else { "" };
        Downloaded::Failed { why: format!("{error}{advice}"), is_transient: !is_lost }
    })
}

async fn get(
    Source { store, hedge, budget }: &Source,
    spare: &SpareBuffers,
    download: &Download,
) -> Result<Downloaded, StoreError> {
    match download.clone() {
        Download::Table { object, segment_bytes } => {
            let table: ChunkTable = hedge.run(|| store.get_document(&object)).await?;
            if table.bytes != segment_bytes {
                let bytes = table.bytes;
                return Err(invalid(format!("it is for {bytes} bytes, not for {segment_bytes}")));
            }
            Ok(Downloaded::Table(table))
        }
        Download::Chunk { object, range, crc, path } => {
            let request = || store.get_range_into(&object, range.clone(), spare.take());
            let chunk = hedge.run(request).await?;
            let budget = budget.clone();
            let saving = blocking(move || {
                let _turn = budget.map(|it| it.await_turn(Work::Fetch, chunk.len() as u64));
                (save(&chunk, range, crc, path), chunk)
            });
            let (saved, buffer) = saving.await.map_err(|error| local(error.to_string()))?;
            spare.put(buffer);
            saved.map(Downloaded::Chunk)
        }
    }
}

/// Checks a chunk and writes its file. That needs no flush: the cache outlives no restart.
fn save(
    chunk: &[u8],
    range: Range<u64>,
    crc: u32,
    path: PathBuf,
) -> Result<ChunkIndex, StoreError> {
    if crc32c(chunk) != crc {
        return Err(invalid(format!("bytes {range:?} do not have their recorded CRC-32C")));
    }
    let index = ChunkIndex::build(chunk)
        .ok_or_else(|| invalid(format!("bytes {range:?} are not a sequence of whole batches")))?;
    host().write(&path, chunk).map_err(|error| {
        warn_unless_missing(&path, host().remove(&path));
        local(format!("{}: {error}", path.display()))
    })?;
    Ok(index)
}

fn invalid(message: String) -> StoreError {
    StoreError::new(StoreErrorKind::Invalid, message)
}

fn local(message: String) -> StoreError {
    StoreError::new(StoreErrorKind::Local, message)
}
