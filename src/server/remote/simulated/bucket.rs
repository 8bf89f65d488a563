//! An object store in memory, behind a network that delays and loses requests and responses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};

use super::machine::draw;
use crate::server::remote::host::sleep;

/// The greatest one-way latency of a request or a response.
const DELAY_US_MAX: u64 = 600;

/// A bucket that outlives the simulated servers. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct SimulatedBucket {
    objects: Arc<InMemory>,
    losses_per_mille: Arc<AtomicU32>,
}

impl SimulatedBucket {
    /// Sets the probability that a request is lost, and the same for its response.
    pub fn set_losses(&self, per_mille: u32) {
        self.losses_per_mille.store(per_mille, Ordering::Relaxed);
    }

    /// All objects, by key.
    pub fn objects(&self) -> BTreeMap<String, Bytes> {
        let read = self.objects.list(None).and_then(|ObjectMeta { location, .. }| async move {
            let object = self.objects.get_opts(&location, GetOptions::default()).await?;
            Ok((location.to_string(), object.bytes().await?))
        });
        read.try_collect().now_or_never().and_then(Result::ok).expect("memory answers at once")
    }

    async fn travel(&self) -> Result<()> {
        sleep(Duration::from_micros(draw(DELAY_US_MAX))).await;
        if draw(1000) < self.losses_per_mille.load(Ordering::Relaxed).into() {
            return Err(Error::Generic { store: "simulated", source: "connection reset".into() });
        }
        Ok(())
    }

    async fn round_trip<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.travel().await?;
        let response = request.await;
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
        self.round_trip(self.objects.put_opts(path, payload, options)).boxed()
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
