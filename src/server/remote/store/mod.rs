//! The object store: S3 requests with deadlines, classed errors and counters.
//!
//! Keys are relative to the prefix of `--remote`. Connections belong to the tokio runtime that
//! opened them, so each thread opens its own [`Store`].

mod client;
mod counters;
mod error;
mod hedge;

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::poll_immediate;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{
    Error, GetOptions, MultipartUpload, ObjectStore, PutMode, PutPayload, UpdateVersion,
};

use super::host::{now, sleep, timeout};
use crate::format::remote::{DOCUMENT_BYTES_MAX, Document};
use crate::server::config::remote::StoreLocation;
use counters::StoreOperation;

pub(crate) use counters::StoreCounters;
pub(crate) use error::{StoreError, StoreErrorKind};
pub(crate) use hedge::Hedge;

/// The size of a multipart upload's parts. S3 requires at least 5 MiB, except in the last.
pub(crate) const PART_BYTES: usize = 8 << 20;
/// Parts in flight per upload, so that reading one overlaps with sending another.
const PARTS_IN_FLIGHT: usize = 2;
/// Time limit for a request with all its attempts, on an idle line.
const DEADLINE: Duration = Duration::from_secs(30);
/// A probe's writes and a listing's pages get this multiple of a shorter deadline. A store may hold
/// the losers of a race for seconds.
const SLOW_REQUEST_FACTOR: u32 = 4;
/// All requests share the network link, and the library reports no progress. So a deadline is
/// extended by the time that the bytes in flight take at this rate, 1 Mbit/s.
const BYTES_PER_SECOND_MIN: u64 = 125_000;
/// A listing that takes longer is given up, because a faulty store could page for ever.
const LIST_DEADLINE: Duration = Duration::from_secs(1800);
/// S3's limit for one DeleteObjects request.
const DELETE_KEYS_MAX: usize = 1000;

/// Cloudflare R2 takes one write of a key a second, and answers the others with 429.
const THROTTLED_PAUSE: Duration = Duration::from_millis(1100);
const THROTTLED_RETRIES: u32 = 3;
/// A patient store repeats a failed request after this pause.
pub(super) const OUTAGE_PAUSE: Duration = Duration::from_millis(500);

type StoreResult<T> = Result<T, StoreError>;

/// The version of an object, on which a write can be made conditional.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ETag(String);

#[derive(Clone, Debug)]
pub(crate) struct ListedObject {
    pub key: String,
    pub bytes: u64,
}

#[derive(Clone)]
pub(crate) struct Store {
    location: Arc<StoreLocation>,
    /// `None` after a denial. The next request builds a client, which reads the credentials again.
    client: Arc<Mutex<Option<Arc<dyn ObjectStore>>>>,
    counters: Arc<StoreCounters>,
    /// A read or write is repeated for this long while the store fails, if it has answered before.
    patience: Duration,
    deadline: Duration,
    /// The bytes that this store and its clones have written.
    uploaded_bytes: Arc<AtomicU64>,
}

impl Store {
    /// Sends no request, but fails if the credentials are missing.
    pub(crate) fn open(
        location: &StoreLocation,
        counters: Arc<StoreCounters>,
    ) -> StoreResult<Store> {
        Ok(Store::over(client::build(location)?, location, counters))
    }

    pub(super) fn over(
        client: Arc<dyn ObjectStore>,
        location: &StoreLocation,
        counters: Arc<StoreCounters>,
    ) -> Store {
        let client = Arc::new(Mutex::new(Some(client)));
        let (location, uploaded_bytes) = (Arc::new(location.clone()), Arc::default());
        let (patience, deadline) = (Duration::ZERO, DEADLINE);
        Store { location, client, counters, patience, deadline, uploaded_bytes }
    }

    /// Returns the same store for the requests on which a role in a pair depends. One that an
    /// outage has swallowed must leave time for another before `--standby-after` has passed.
    pub(crate) fn for_role(&self, standby_after: Option<Duration>) -> Store {
        let deadline = standby_after.map_or(DEADLINE, |after| DEADLINE.min(after / 2));
        Store { deadline, ..self.clone() }
    }

    /// Returns the same store for a probe, which repeats itself only as a whole.
    pub(super) fn for_probe(&self) -> Store {
        Store { deadline: self.slow_deadline(), patience: Duration::ZERO, ..self.clone() }
    }

    fn slow_deadline(&self) -> Duration {
        DEADLINE.min(self.deadline * SLOW_REQUEST_FACTOR)
    }

    pub(crate) fn deadline(&self) -> Duration {
        self.deadline
    }

    pub(crate) fn uploaded_bytes(&self) -> u64 {
        self.uploaded_bytes.load(Relaxed)
    }

    /// Returns the same store for a command, which would end at the first error.
    pub(crate) fn with_patience(&self, patience: Duration) -> Store {
        Store { patience, ..self.clone() }
    }

    pub(crate) fn counters(&self) -> &StoreCounters {
        &self.counters
    }

    pub(crate) fn url(&self) -> &str {
        &self.location.url
    }

    /// Reads a whole object of up to 256 MiB.
    pub(crate) async fn get(&self, key: &str) -> StoreResult<Bytes> {
        Ok(self.read(key, None, Vec::new()).await?.0.into())
    }

    /// Reads the first bytes of an object, or all of a shorter one.
    pub(crate) async fn get_head(&self, key: &str, bytes_max: u64) -> StoreResult<Bytes> {
        Ok(self.read(key, Some(0..bytes_max), Vec::new()).await?.0.into())
    }

    /// Reads exactly this range. An object that ends before it is an error.
    pub(crate) async fn get_range(&self, key: &str, range: Range<u64>) -> StoreResult<Bytes> {
        Ok(self.get_range_into(key, range, Vec::new()).await?.into())
    }

    /// Like [`Store::get_range`], but reuses the memory of `buffer`.
    pub(crate) async fn get_range_into(
        &self,
        key: &str,
        range: Range<u64>,
        buffer: Vec<u8>,
    ) -> StoreResult<Vec<u8>> {
        if range.is_empty() {
            return Ok(Vec::new());
        }
        let (bytes, _) = self.read(key, Some(range.clone()), buffer).await?;
        if bytes.len() as u64 != range.end - range.start {
            return Err(self.invalid(key, format_args!("it ends before byte {}", range.end)));
        }
        Ok(bytes)
    }

    pub(crate) async fn get_document<D: Document>(&self, key: &str) -> StoreResult<D> {
        D::parse(&self.get(key).await?).map_err(|why| self.invalid(key, why))
    }

    /// Reads a document with its version. Returns `None` if there is no such object.
    pub(crate) async fn get_versioned<D: Document>(
        &self,
        key: &str,
    ) -> StoreResult<Option<(D, ETag)>> {
        let Some((bytes, tag)) = self.get_tagged(key).await? else { return Ok(None) };
        Ok(Some((D::parse(&bytes).map_err(|why| self.invalid(key, why))?, tag)))
    }

    /// Like [`Store::get_versioned`], for any bytes.
    pub(crate) async fn get_tagged(&self, key: &str) -> StoreResult<Option<(Vec<u8>, ETag)>> {
        let (bytes, tag) = match self.read(key, None, Vec::new()).await {
            Err(error) if error.kind == StoreErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        Ok(Some((bytes, self.require_tag(key, tag)?)))
    }

    pub(crate) async fn put(&self, key: &str, bytes: Bytes) -> StoreResult<()> {
        self.write(key, bytes.into(), PutMode::Overwrite).await.map(drop)
    }

    /// Writes an object only if it has the version `current` (`If-Match`) or, with `None`, if it
    /// does not exist (`If-None-Match`). Returns the new version.
    pub(crate) async fn put_if(
        &self,
        key: &str,
        bytes: PutPayload,
        current: Option<&ETag>,
    ) -> StoreResult<ETag> {
        let mode = current.map_or(PutMode::Create, |tag| {
            let tag =
                if self.counters.wants_bare_tags() { tag.0.trim_matches('"') } else { &tag.0 };
            PutMode::Update(UpdateVersion { e_tag: Some(tag.to_owned()), version: None })
        });
        self.require_tag(key, self.write(key, bytes, mode).await?)
    }

    /// Uploads an object from parts of `PART_BYTES`, the last of which may be shorter. A single
    /// part takes one plain PUT.
    pub(crate) async fn put_parts(
        &self,
        key: &str,
        parts: impl Stream<Item = io::Result<Bytes>>,
    ) -> StoreResult<()> {
        let unreadable = |error| {
            StoreError::new(
                StoreErrorKind::Local,
                format!("cannot read the file for {key}: {error}"),
            )
        };
        let mut parts = pin!(parts.map_err(unreadable).fuse());
        let first = parts.try_next().await?.unwrap_or_default();
        let Some(second) = parts.try_next().await? else { return self.put(key, first).await };
        let (client, path) = (self.client()?, self.path(key));
        let begin = client.put_multipart_opts(&path, Default::default());
        let mut upload = self.request(StoreOperation::Put, key, begin).await?;
        let parts = stream::iter([Ok(first), Ok(second)]).chain(parts);
        let sent = self.send_parts(key, &mut *upload, parts).await;
        if sent.is_err() {
            // If this fails too, only the bucket's lifecycle rule can remove the parts.
            let _ = self.request(StoreOperation::Delete, key, upload.abort()).await;
        }
        sent
    }

    /// Lists all objects in a folder of the prefix, or for "" in all.
    pub(crate) async fn list(&self, folder: &str) -> StoreResult<Vec<ListedObject>> {
        let (client, prefix) = (self.client()?, self.path(""));
        let start = if prefix.as_ref().is_empty() { String::new() } else { format!("{prefix}/") };
        let objects = client.list(Some(&self.path(folder))).try_filter_map(|object| {
            let key = object.location.as_ref().strip_prefix(&start).map(str::to_string);
            std::future::ready(Ok(key.map(|key| ListedObject { key, bytes: object.size })))
        });
        let (mut objects, mut listed) = (pin!(objects), Vec::new());
        let pages = async {
            let silence = || Error::Generic { store: "S3", source: "a page has not come".into() };
            loop {
                // The objects of a page come at once, and need no timer each.
                let next = match poll_immediate(objects.try_next()).await {
                    Some(next) => next,
                    None => timeout(self.slow_deadline(), objects.try_next())
                        .await
                        .ok_or_else(silence)?,
                };
                let Some(object) = next? else { return Ok(listed) };
                listed.push(object);
            }
        };
        self.request_within(LIST_DEADLINE, StoreOperation::List, "", pages).await
    }

    /// Deletes objects, and takes their keys out of the set. One that does not exist counts as
    /// deleted. A batch that fails does not hold up the others. MinIO cannot answer a repeated key.
    pub(crate) async fn delete(&self, keys: &mut BTreeSet<String>) -> StoreResult<()> {
        let mut result = Ok(());
        for batch in Vec::from_iter(keys.iter().cloned()).chunks(DELETE_KEYS_MAX) {
            let paths: Vec<_> = batch.iter().map(|key| Ok(self.path(key))).collect();
            let deleted = self.client()?.delete_stream(stream::iter(paths).boxed());
            match self.request(StoreOperation::Delete, "", deleted.try_collect::<Vec<_>>()).await {
                Ok(_) => batch.iter().for_each(|key| _ = keys.remove(key)),
                Err(error) => result = result.and(Err(error)),
            }
        }
        result
    }

    /// Returns true if a request that was first sent at `since` is to be repeated.
    pub(super) fn is_patient(&self, since: Instant) -> bool {
        now() < since + self.patience && self.counters.has_answered()
    }

    /// Repeats a request that was throttled and, with patience, one that has got no answer.
    async fn with_retries<T, F>(&self, mut attempt: impl FnMut() -> F) -> StoreResult<T>
    where
        F: Future<Output = StoreResult<T>>,
    {
        let (began, mut throttled) = (now(), 0);
        loop {
            let result = attempt().await;
            let is_patient = || self.is_patient(began);
            let pause = match result.as_ref().map_err(|error| error.kind) {
                Err(StoreErrorKind::Throttled) if throttled < THROTTLED_RETRIES || is_patient() => {
                    throttled += 1;
                    THROTTLED_PAUSE
                }
                Err(StoreErrorKind::Unreachable) if is_patient() => OUTAGE_PAUSE,
                _ => return result,
            };
            sleep(pause).await;
        }
    }

    async fn read(
        &self,
        key: &str,
        range: Option<Range<u64>>,
        mut buffer: Vec<u8>,
    ) -> StoreResult<(Vec<u8>, Option<String>)> {
        self.with_retries(|| self.read_once(key, range.clone(), std::mem::take(&mut buffer))).await
    }

    async fn write(
        &self,
        key: &str,
        bytes: PutPayload,
        mode: PutMode,
    ) -> StoreResult<Option<String>> {
        self.with_retries(|| self.write_once(key, bytes.clone(), mode.clone())).await
    }

    async fn read_once(
        &self,
        key: &str,
        range: Option<Range<u64>>,
        mut bytes: Vec<u8>,
    ) -> StoreResult<(Vec<u8>, Option<String>)> {
        let (client, path) = (self.client()?, self.path(key));
        let bytes_max = range.as_ref().map_or(DOCUMENT_BYTES_MAX as u64, |it| it.end - it.start);
        let expected = range.as_ref().map_or(0, |_| bytes_max.min(PART_BYTES as u64) as usize);
        let options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        // Beyond one part, the buffer grows with the bytes that arrive, never by a claimed length.
        let download = async {
            let response = client.get_opts(&path, options).await?;
            let tag = response.meta.e_tag.clone();
            let size = response.meta.size.min(bytes_max) as usize;
            let mut body = response.into_stream();
            bytes.clear();
            bytes.reserve_exact(expected.min(size));
            let _transfer = self.counters.begin_transfer(size.min(PART_BYTES));
            while bytes.len() as u64 <= bytes_max {
                let Some(piece) = body.try_next().await? else { break };
                bytes.extend_from_slice(&piece);
            }
            Ok((bytes, tag))
        };
        let (bytes, tag) = self.request(StoreOperation::Get, key, download).await?;
        self.counters.count_bytes(StoreOperation::Get, bytes.len());
        if bytes.len() as u64 > bytes_max {
            return Err(self.invalid(key, format_args!("it has more than {bytes_max} bytes")));
        }
        Ok((bytes, tag))
    }

    async fn write_once(
        &self,
        key: &str,
        bytes: PutPayload,
        mode: PutMode,
    ) -> StoreResult<Option<String>> {
        let (client, path, len) = (self.client()?, self.path(key), bytes.content_length());
        let _transfer = self.counters.begin_transfer(len);
        let put = client.put_opts(&path, bytes, mode.into());
        let written = self.request(StoreOperation::Put, key, put).await?;
        self.count_upload(len);
        if written.version.is_some_and(|id| id != "null") && self.counters.note_versioning() {
            tracing::warn!(
                "the bucket of {} has versioning, so it keeps all that ringlog deletes, unless a \
                 lifecycle rule expires its noncurrent versions",
                self.url()
            );
        }
        Ok(written.e_tag)
    }

    async fn send_parts(
        &self,
        key: &str,
        upload: &mut dyn MultipartUpload,
        parts: impl Stream<Item = StoreResult<Bytes>>,
    ) -> StoreResult<()> {
        let requests = parts.map_ok(|part| {
            let (len, put) = (part.len(), upload.put_part(part.into()));
            async move {
                let _transfer = self.counters.begin_transfer(len);
                self.request(StoreOperation::Put, key, put).await?;
                self.count_upload(len);
                Ok(())
            }
        });
        requests.try_buffer_unordered(PARTS_IN_FLIGHT).try_collect::<()>().await?;
        self.request(StoreOperation::Put, key, upload.complete()).await.map(drop)
    }

    fn count_upload(&self, bytes: usize) {
        self.counters.count_bytes(StoreOperation::Put, bytes);
        self.uploaded_bytes.fetch_add(bytes as u64, Relaxed);
    }

    async fn request<T>(
        &self,
        operation: StoreOperation,
        key: &str,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> StoreResult<T> {
        self.request_within(self.deadline, operation, key, request).await
    }

    /// Runs a request with a deadline, counts it, and names the object in its error.
    async fn request_within<T>(
        &self,
        deadline: Duration,
        operation: StoreOperation,
        key: &str,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> StoreResult<T> {
        let (mut request, mut extension) = (pin!(request), Duration::ZERO);
        let mut answer = timeout(deadline, &mut request).await;
        if answer.is_none() {
            let in_flight = self.counters.in_flight_bytes();
            extension = Duration::from_millis(in_flight * 1000 / BYTES_PER_SECOND_MIN);
            answer = timeout(extension, request).await;
        }
        let result = match answer {
            Some(result) => result.map_err(StoreError::from),
            None => {
                let why = format!("no answer within {:.1} s", (deadline + extension).as_secs_f64());
                Err(StoreError::new(StoreErrorKind::Unreachable, why))
            }
        };
        let failure = result.as_ref().err().map(|error| error.kind);
        self.counters.count_request(operation, failure);
        if failure == Some(StoreErrorKind::Denied) {
            *self.client_slot() = None;
        }
        result
            .map_err(|error| StoreError::new(error.kind, format!("{}/{key}: {error}", self.url())))
    }

    fn client(&self) -> StoreResult<Arc<dyn ObjectStore>> {
        let mut slot = self.client_slot();
        let client = slot.take().map_or_else(|| client::build(&self.location), Ok)?;
        Ok(slot.insert(client).clone())
    }

    fn client_slot(&self) -> MutexGuard<'_, Option<Arc<dyn ObjectStore>>> {
        self.client.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn path(&self, key: &str) -> Path {
        Path::from(format!("{}/{key}", self.location.bucket_and_prefix().1))
    }

    fn require_tag(&self, key: &str, tag: Option<String>) -> StoreResult<ETag> {
        tag.map(ETag).ok_or_else(|| self.invalid(key, "the store sent no ETag; use another store"))
    }

    pub(super) fn invalid(&self, key: &str, why: impl std::fmt::Display) -> StoreError {
        StoreError::new(StoreErrorKind::Invalid, format!("{}/{key}: {why}", self.url()))
    }
}
