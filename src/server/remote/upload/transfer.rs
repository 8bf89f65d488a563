//! Uploads one segment, within the limits on memory and rate.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::try_join_all;
use futures_util::stream::unfold;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc};

use super::scan::{LogRange, ScannedRange, scan};
use crate::format::STATE_BYTES_MAX;
use crate::format::checksum::crc32c;
use crate::format::name::{FileKind, file_name};
use crate::format::remote::{ChunkTable, Document, PartitionPrefix, RemoteSegment, UploadId};
use crate::log::LocalSegment;
use crate::messages::upload::LogView;
use crate::server::remote::host::{blocking, host, if_found, now, sleep};
use crate::server::remote::store::{Store, StoreError, StoreErrorKind};
use crate::shard::DriveSetup;
use crate::tools::source::{ReadAt, read_full};

/// A larger upload holds a few parts in memory, so only some of them run at once.
const SMALL_BYTES_MAX: u64 = 1 << 20;

/// The two ends of a partition's uploads.
#[derive(Clone, Copy)]
pub(super) struct UploadRoute<'a> {
    pub dir: &'a Path,
    pub prefix: &'a PartitionPrefix,
    pub view: &'a LogView,
}

pub(super) struct Transfers {
    store: Store,
    drives: Arc<[DriveSetup]>,
    large: Semaphore,
    pacer: Pacer,
    journal_pacer: Pacer,
}

impl Transfers {
    pub fn new(
        store: Store,
        drives: Vec<DriveSetup>,
        large_max: usize,
        rate_bytes: Option<u64>,
    ) -> Transfers {
        let pacer = || Pacer { rate_bytes, free_at: Arc::new(Mutex::new(now())) };
        Transfers {
            store,
            drives: drives.into(),
            large: Semaphore::new(large_max),
            pacer: pacer(),
            journal_pacer: pacer(),
        }
    }

    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Returns the checksums of a range, or `None` if the file is missing or too short.
    pub async fn checksums(&self, range: LogRange) -> Result<Option<ScannedRange>, StoreError> {
        let _permit = self.large.acquire().await;
        let lacking = [io::ErrorKind::NotFound, io::ErrorKind::UnexpectedEof];
        let drives = Arc::clone(&self.drives);
        on_disk(range.path.clone(), move |_| match scan(&range, &drives, |_| true) {
            Err(error) if lacking.contains(&error.kind()) => Ok(None),
            scanned => scanned.map(Some),
        })
        .await
    }

    /// Returns the segment's row, and the offset and position of its first damage.
    pub async fn segment(
        &self,
        route: UploadRoute<'_>,
        segment: &LocalSegment,
        upload: UploadId,
    ) -> Result<(RemoteSegment, Option<(i64, u64)>), StoreError> {
        let &LocalSegment { base, end, bytes, max_timestamp, aborted_crc, .. } = segment;
        let aborted = u32::try_from(segment.aborted).unwrap_or(u32::MAX);
        let mut row = RemoteSegment {
            upload,
            base,
            end,
            bytes,
            max_timestamp,
            aborted,
            aborted_crc,
            ..Default::default()
        };
        let path = route.dir.join(file_name(base, FileKind::Log));
        let range = LogRange::of(route.view, path, 0..bytes, base..end);
        let scanned = self.range(row.key(route.prefix, FileKind::Log), range).await?;
        let damage = scanned
            .rows
            .iter()
            .find(|row| row.is_damaged)
            .map(|row| (row.first_offset, row.position));
        if let Some((offset, _)) = damage {
            let dir = route.dir.display();
            tracing::warn!("{dir}: segment {base} is uploaded with damage at offset {offset}");
        }
        let read = |offset, kind| read_side_file(route.dir.join(file_name(offset, kind)));
        let mut files = Vec::new();
        // No read depends on the indexes, and recovery rebuilds empty ones.
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            files.push((row.key(route.prefix, kind), read(base, kind).await.unwrap_or_default()));
        }
        if aborted > 0 {
            let (kind, entries) = (FileKind::TxnIndex, read(base, FileKind::TxnIndex).await?);
            if crc32c(&entries) != aborted_crc {
                let why = io::Error::other("it is damaged; restart the server, which rebuilds it");
                return Err(local_error(&route.dir.join(file_name(base, kind)), &why));
            }
            files.push((row.key(route.prefix, kind), entries));
        }
        // After a restore, only the snapshot knows of the transactions that are open at `end`. So
        // it is left out only if there is none, and not because one read has failed.
        let path = route.dir.join(file_name(end, FileKind::Snapshot));
        if on_disk(path, |path| if_found(host().modified_ms(path))).await?.is_some() {
            let snapshot = read(end, FileKind::Snapshot).await?;
            row.has_snapshot = true;
            files.push((row.key(route.prefix, FileKind::Snapshot), snapshot));
        }
        let table = ChunkTable { bytes, rows: scanned.rows };
        files.push((route.prefix.chunks(upload), table.render().into()));
        try_join_all(files.iter().map(|(key, bytes)| self.store.put(key, bytes.clone()))).await?;
        (row.modified_ms, row.is_damaged) = (scanned.modified_ms, damage.is_some());
        Ok((row, damage))
    }

    /// Waits until the journal may send these bytes. It has priority: segments get what it leaves
    /// of the rate.
    pub async fn pace_journal(&self, bytes: usize) {
        self.pacer.reserve(bytes);
        self.journal_pacer.wait(bytes).await;
    }

    async fn range(&self, key: String, range: LogRange) -> Result<ScannedRange, StoreError> {
        let is_large = range.bytes.end - range.bytes.start > SMALL_BYTES_MAX;
        let _permit = if is_large { self.large.acquire().await.ok() } else { None };
        let (to, parts) = mpsc::channel(1);
        let (path, drives) = (range.path.clone(), Arc::clone(&self.drives));
        let scanning = blocking(move || {
            // The simulator has no thread that could block, and no upload with a second part.
            let send = |item| match to.try_send(item) {
                Err(TrySendError::Full(item)) => to.blocking_send(item).is_ok(),
                sent => sent.is_ok(),
            };
            // Without the error, the store would complete a truncated object.
            scan(&range, &drives, |part| send(Ok(part)))
                .inspect_err(|error| _ = send(Err(error.kind().into())))
        });
        let parts = unfold((parts, self.pacer.clone()), |(mut parts, pacer)| async move {
            let part: io::Result<Bytes> = parts.recv().await?;
            pacer.wait(part.as_ref().map_or(0, Bytes::len)).await;
            Some((part, (parts, pacer)))
        });
        let put = self.store.put_parts(&key, Box::pin(parts)).await;
        match (scanning.await.flatten(), put) {
            (Err(error), Err(put)) if error.kind() == io::ErrorKind::BrokenPipe => Err(put),
            (Err(error), _) => Err(local_error(&path, &error)),
            (Ok(scanned), put) => put.map(|()| scanned),
        }
    }
}

/// Spaces parts so that all uploads together keep to `--remote-rate`.
#[derive(Clone)]
struct Pacer {
    rate_bytes: Option<u64>,
    free_at: Arc<Mutex<Instant>>,
}

impl Pacer {
    /// Returns the time at which the bytes may be sent, if there is a limit.
    fn reserve(&self, bytes: usize) -> Option<Instant> {
        let rate = self.rate_bytes.filter(|rate| *rate > 0)?;
        let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        let at = now().max(*free_at);
        *free_at = at + Duration::from_secs_f64(bytes as f64 / rate as f64);
        Some(at)
    }

    async fn wait(&self, bytes: usize) {
        if let Some(at) = self.reserve(bytes) {
            sleep(at.saturating_duration_since(now())).await;
        }
    }
}

async fn read_side_file(path: PathBuf) -> Result<Bytes, StoreError> {
    on_disk(path, |path| {
        let file = host().open(path)?;
        let len = file.size()?;
        if len > STATE_BYTES_MAX as u64 {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        let mut bytes = vec![0; len as usize];
        let read = read_full(&file, &mut bytes, 0)?;
        bytes.truncate(read);
        Ok(bytes.into())
    })
    .await
}

/// Runs blocking work on a file, off the upload thread.
pub(super) async fn on_disk<T: Send + 'static>(
    path: PathBuf,
    work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
) -> Result<T, StoreError> {
    let named = path.clone();
    let done = blocking(move || work(&path)).await;
    done.flatten().map_err(|error| local_error(&named, &error))
}

fn local_error(path: &Path, error: &io::Error) -> StoreError {
    StoreError { kind: StoreErrorKind::Local, message: format!("{}: {error}", path.display()) }
}
