//! An object store in memory, behind a network that delays and loses requests and responses.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMode, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};

use super::machine::draw;
use crate::server::remote::host::sleep;

/// The greatest one-way latency of a request or a response.
const DELAY_US_MAX: u64 = 600;
const OVER_QUOTA: &str = "Server returned non-2xx status code: 400 Bad Request: \
                          <Error><Code>XMinioAdminBucketQuotaExceeded</Code></Error>";

/// A bucket that outlives the simulated servers. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct SimulatedBucket {
    objects: Arc<InMemory>,
    line: Arc<Line>,
    /// Writes that have failed for their senders, but are still on their way.
    late: Arc<Mutex<Vec<(Path, PutPayload, PutOptions)>>>,
}

/// The faults of one machine's way to the bucket.
#[derive(Debug, Default)]
struct Line {
    losses_per_mille: AtomicU32,
    upload_us_per_kib: AtomicU32,
    refuses_writes: AtomicBool,
    is_full: AtomicBool,
    is_silent: AtomicBool,
}

impl SimulatedBucket {
    /// Returns the same bucket for a machine whose faults are its own.
    pub fn over_another_line(&self) -> SimulatedBucket {
        SimulatedBucket { line: Arc::default(), ..self.clone() }
    }

    /// Returns another bucket with the same objects.
    pub fn copy(&self) -> SimulatedBucket {
        SimulatedBucket { objects: Arc::new(self.objects.fork()), ..SimulatedBucket::default() }
    }

    /// Sets the time that a write takes for each KiB.
    pub fn slow_uploads(&self, us_per_kib: u32) {
        self.line.upload_us_per_kib.store(us_per_kib, Ordering::Relaxed);
    }

    /// Resets the connection of each write, so that its sender cannot tell whether it was applied.
    pub fn refuse_writes(&self, is_on: bool) {
        self.line.refuses_writes.store(is_on, Ordering::Relaxed);
    }

    /// Answers each write as MinIO does beyond a quota. Reads and deletions work.
    pub fn set_full(&self, is_on: bool) {
        self.line.is_full.store(is_on, Ordering::Relaxed);
    }

    /// The requests that are on their way meanwhile get no answer, ever. Half of them are applied.
    pub fn set_silent(&self, is_on: bool) {
        self.line.is_silent.store(is_on, Ordering::Relaxed);
    }

    /// Sets the probability of each fault: a lost request or response, a conflict, a late write.
    pub fn set_losses(&self, per_mille: u32) {
        self.line.losses_per_mille.store(per_mille, Ordering::Relaxed);
    }

    /// All objects, by key.
    pub fn objects(&self) -> BTreeMap<String, Bytes> {
        let read = self.objects.list(None).and_then(|ObjectMeta { location, .. }| async move {
            let object = self.objects.get_opts(&location, GetOptions::default()).await?;
            Ok((location.to_string(), object.bytes().await?))
        });
        read.try_collect().now_or_never().and_then(Result::ok).expect("memory answers at once")
    }

    pub fn object(&self, key: &str) -> Option<Bytes> {
        let read = async {
            self.objects.get_opts(&key.into(), GetOptions::default()).await?.bytes().await
        };
        read.now_or_never()?.ok()
    }

    fn is_unlucky(&self) -> bool {
        draw(1000) < self.line.losses_per_mille.load(Ordering::Relaxed).into()
    }

    async fn travel(&self) -> Result<()> {
        sleep(Duration::from_micros(draw(DELAY_US_MAX))).await;
        if self.is_unlucky() {
            self.land_a_late_write();
            return Err(connection_reset());
        }
        Ok(())
    }

    fn land_a_late_write(&self) {
        let mut late = self.late.lock().expect("there is one thread");
        let at = draw(late.len() as u64 + 8) as usize;
        if at < late.len() {
            let (path, payload, options) = late.swap_remove(at);
            self.objects.put_opts(&path, payload, options).now_or_never();
        }
    }

    async fn round_trip<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        let is_silent = || self.line.is_silent.load(Ordering::Relaxed);
        self.travel().await?;
        let is_swallowed = is_silent();
        if is_swallowed && draw(2) == 0 {
            return std::future::pending().await;
        }
        let response = request.await;
        if is_swallowed || is_silent() {
            return std::future::pending().await;
        }
        self.travel().await.and(response)
    }

    /// Like [`SimulatedBucket::round_trip`], for a response that is a stream.
    fn streamed<T: Send + 'static>(
        &self,
        request: impl FnOnce(&InMemory) -> BoxStream<'static, Result<T>> + Send + 'static,
    ) -> BoxStream<'static, Result<T>> {
        let bucket = self.clone();
        let items = async move {
            let all = async { request(&bucket.objects).try_collect::<Vec<T>>().await };
            bucket.round_trip(all).await.map(|all| stream::iter(all).map(Ok))
        };
        stream::once(items).try_flatten().boxed()
    }
}

fn connection_reset() -> Error {
    Error::Generic { store: "simulated", source: "connection reset".into() }
}

impl std::fmt::Display for SimulatedBucket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a simulated bucket")
    }
}

impl ObjectStore for SimulatedBucket {
    fn put_opts<'s: 'f, 'p: 'f, 'f>(
        &'s self,
        path: &'p Path,
        payload: PutPayload,
        options: PutOptions,
    ) -> BoxFuture<'f, Result<PutResult>> {
        let put = async move {
            let us_per_kib = u64::from(self.line.upload_us_per_kib.load(Ordering::Relaxed));
            if us_per_kib > 0 {
                sleep(Duration::from_micros(payload.content_length() as u64 * us_per_kib / 1024))
                    .await;
            }
            if self.line.refuses_writes.load(Ordering::Relaxed) {
                return Err(connection_reset());
            }
            if self.line.is_full.load(Ordering::Relaxed) {
                return Err(Error::Generic { store: "simulated", source: OVER_QUOTA.into() });
            }
            // S3 may refuse a conditional write with 409, although no other one succeeds.
            if options.mode != PutMode::Overwrite && self.is_unlucky() {
                return Err(Error::AlreadyExists { path: path.to_string(), source: "409".into() });
            }
            if self.is_unlucky() {
                let write = (path.clone(), payload, options);
                self.late.lock().expect("there is one thread").push(write);
                return Err(connection_reset());
            }
            self.objects.put_opts(path, payload, options).await
        };
        self.round_trip(put).boxed()
    }

    fn put_multipart_opts<'s: 'f, 'p: 'f, 'f>(
        &'s self,
        path: &'p Path,
        options: PutMultipartOptions,
    ) -> BoxFuture<'f, Result<Box<dyn MultipartUpload>>> {
        self.round_trip(self.objects.put_multipart_opts(path, options)).boxed()
    }

    fn get_opts<'s: 'f, 'p: 'f, 'f>(
        &'s self,
        path: &'p Path,
        options: GetOptions,
    ) -> BoxFuture<'f, Result<GetResult>> {
        self.round_trip(self.objects.get_opts(path, options)).boxed()
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.streamed(|objects| objects.delete_stream(paths))
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let prefix = prefix.cloned();
        self.streamed(move |objects| objects.list(prefix.as_ref()))
    }

    fn list_with_delimiter<'s: 'f, 'p: 'f, 'f>(
        &'s self,
        prefix: Option<&'p Path>,
    ) -> BoxFuture<'f, Result<ListResult>> {
        self.round_trip(self.objects.list_with_delimiter(prefix)).boxed()
    }

    fn copy_opts<'s: 'f, 'p: 'f, 'q: 'f, 'f>(
        &'s self,
        from: &'p Path,
        to: &'q Path,
        options: CopyOptions,
    ) -> BoxFuture<'f, Result<()>> {
        self.round_trip(self.objects.copy_opts(from, to, options)).boxed()
    }
}
