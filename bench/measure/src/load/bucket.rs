//! A direct client of the object store. It owns the run's prefix, and sends the GETs that a
//! server's remote reads are compared with.

use std::io;
use std::ops::Range;
use std::time::{Duration, Instant, UNIX_EPOCH};

use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectMeta, ObjectStore, ObjectStoreExt, RetryConfig};
use serde::{Deserialize, Serialize};
use tokio::runtime::{Builder, Runtime};

use super::result::{LoadResult, LoadTally, Stopwatch};
use crate::machine::device::TestDevice;
use crate::sys;

/// The size of a server's chunks, and so of the baseline's range GETs.
const CHUNK_BYTES: u64 = 4 << 20;
/// The name of the chunk table beside a segment.
const CHUNK_TABLE: &str = "chunks";
const GETS_IN_FLIGHT: usize = 8;
const RETRIES_MAX: usize = 3;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BucketSpec {
    /// `s3://BUCKET` or `s3://BUCKET/PREFIX`.
    pub url: String,
    pub endpoint: Option<String>,
    pub region: Option<String>,
}

impl BucketSpec {
    /// The flags with which `ringlog serve` uses this prefix.
    pub fn server_flags(&self) -> String {
        let BucketSpec { url, endpoint, region } = self;
        let optional = [("endpoint", endpoint), ("region", region)];
        let flag = |(name, value): (&str, &Option<String>)| {
            value.as_ref().map(|value| format!(" --remote-{name}={value}"))
        };
        format!("--remote={url}{}", optional.into_iter().filter_map(flag).collect::<String>())
    }
}

pub struct SegmentObject {
    pub base_offset: i64,
    pub bytes: u64,
    log: Path,
    chunk_table: Path,
}

/// A new, empty prefix below the URL that the user named.
pub struct BenchPrefix {
    pub spec: BucketSpec,
    prefix: Path,
    store: AmazonS3,
    runtime: Runtime,
}

impl BenchPrefix {
    /// Chooses the prefix, and lists it to check the credentials and that it is empty.
    pub fn open(parent: &BucketSpec) -> io::Result<Self> {
        let clock = UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
        let name = format!("ringlog-bench-{clock}-{}", std::process::id());
        let url = format!("{}/{name}", parent.url.trim_end_matches('/'));
        let parts = url.strip_prefix("s3://").and_then(|rest| rest.split_once('/'));
        let (bucket, prefix) =
            parts.ok_or_else(|| io::Error::other("write it as s3://BUCKET/PREFIX"))?;
        let opened = Self {
            prefix: Path::parse(prefix).map_err(io::Error::other)?,
            store: client(bucket, parent)?,
            runtime: Builder::new_current_thread().enable_all().build()?,
            spec: BucketSpec { url, ..parent.clone() },
        };
        if !opened.list()?.is_empty() {
            return Err(io::Error::other(format!("{} is not empty", opened.spec.url)));
        }
        Ok(opened)
    }

    pub fn url(&self) -> &str {
        &self.spec.url
    }

    fn list(&self) -> io::Result<Vec<ObjectMeta>> {
        let objects = self.store.list(Some(&self.prefix)).try_collect();
        self.runtime.block_on(objects).map_err(io::Error::other)
    }

    /// The sealed segments of a topic with one partition, oldest first.
    pub fn segments(&self, topic: &str) -> io::Result<Vec<SegmentObject>> {
        let (objects, folder) = (self.list()?, format!("{}/{topic}-", self.prefix));
        let segment = |object: &ObjectMeta| {
            let key = object.location.as_ref();
            let (upload, file) = key.rsplit_once('/').filter(|_| key.starts_with(&folder))?;
            let base_offset = file.strip_suffix(".log")?.parse().ok()?;
            // A tail piece is a `.log` too, but has no chunk table.
            let table = format!("{upload}/{CHUNK_TABLE}");
            let table = objects.iter().find(|other| other.location.as_ref() == table)?;
            let (log, chunk_table) = (object.location.clone(), table.location.clone());
            Some(SegmentObject { base_offset, bytes: object.size, log, chunk_table })
        };
        let mut segments: Vec<_> = objects.iter().filter_map(segment).collect();
        segments.sort_by_key(|segment| segment.base_offset);
        Ok(segments)
    }

    /// Downloads the segments into memory, with eight range GETs in flight.
    pub fn download(
        &self,
        segments: &[SegmentObject],
        device: &TestDevice,
    ) -> io::Result<LoadResult> {
        let chunks = segments.iter().flat_map(|segment| {
            let starts = (0..segment.bytes).step_by(CHUNK_BYTES as usize);
            starts.map(move |start| (segment, chunk_at(segment, start)))
        });
        let gets = chunks.take_while(|_| !sys::stopped()).map(|(segment, range)| async move {
            let asked = Instant::now();
            self.store.get_range(&segment.log, range).await.map(|bytes| (asked, bytes.len()))
        });
        let mut gets = stream::iter(gets).buffer_unordered(GETS_IN_FLIGHT);
        let (mut tally, watch) = (LoadTally::over(Duration::ZERO), Stopwatch::start(device));
        while let Some(got) = self.runtime.block_on(gets.next()) {
            let ((asked, len), now) = (got.map_err(io::Error::other)?, Instant::now());
            tally.latencies.record(now, now - asked);
            tally.add_request(0, len as u64);
        }
        Ok(watch.stop(tally))
    }

    /// Downloads a segment's chunk table, and then its first chunk. Returns the chunk's size.
    pub fn download_first_chunk(&self, segment: &SegmentObject) -> io::Result<usize> {
        let gets = async {
            self.store.get(&segment.chunk_table).await?.bytes().await?;
            self.store.get_range(&segment.log, chunk_at(segment, 0)).await
        };
        self.runtime.block_on(gets).map(|bytes| bytes.len()).map_err(io::Error::other)
    }

    /// Deletes every object below the prefix, or asks the user to.
    pub fn remove(&self) {
        if let Err(error) = self.try_remove() {
            note!("ringlog-bench: delete the objects left in {}: {error}", self.url());
        }
    }

    fn try_remove(&self) -> io::Result<()> {
        let keys = self.list()?.into_iter().map(|object| Ok(object.location));
        let deleted = self.store.delete_stream(stream::iter(keys).boxed());
        self.runtime.block_on(deleted.try_collect::<Vec<_>>()).map(drop).map_err(io::Error::other)
    }
}

fn chunk_at(segment: &SegmentObject, start: u64) -> Range<u64> {
    start..segment.bytes.min(start + CHUNK_BYTES)
}

/// The keys are required, because a client without them asks the cloud's metadata address.
fn client(bucket: &str, spec: &BucketSpec) -> io::Result<AmazonS3> {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let keys = variable("AWS_ACCESS_KEY_ID").zip(variable("AWS_SECRET_ACCESS_KEY"));
    let (id, secret) =
        keys.ok_or_else(|| io::Error::other("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))?;
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_access_key_id(id)
        .with_secret_access_key(secret)
        .with_retry(RetryConfig { max_retries: RETRIES_MAX, ..RetryConfig::default() });
    if let Some(token) = variable("AWS_SESSION_TOKEN") {
        builder = builder.with_token(token);
    }
    if let Some(endpoint) = &spec.endpoint {
        let is_http = endpoint.starts_with("http://");
        let options =
            ClientOptions::new().with_allow_http(is_http).with_no_system_certificates(is_http);
        builder = builder.with_endpoint(endpoint).with_client_options(options);
    }
    if let Some(region) = &spec.region {
        builder = builder.with_region(region);
    }
    builder.build().map_err(io::Error::other)
}
