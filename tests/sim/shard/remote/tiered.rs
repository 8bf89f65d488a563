//! A shard with a tiered log, an untiered twin of it and an empty log, and a model of the download
//! thread.

use std::collections::HashMap;
use std::path::Path;

use ringlog_engine::format::batch::{self, Codec, scan};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::{
    ChunkRow, ChunkTable, Document, Manifest, PartitionPrefix, RemoteSegment, SAVED_MANIFEST_FILE,
    SavedManifest, UploadId,
};
use ringlog_engine::format::txn_index::TXN_ENTRY_LEN;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::sim::World;
use ringlog_engine::messages::chunk_index::ChunkIndex;
use ringlog_engine::messages::downloads::{
    Download, DownloadLink, DownloadOrder, DownloadReply, Downloaded,
};
use ringlog_wire::protocol::api::{Message, Request};
use ringlog_wire::protocol::error::ErrorBody;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse};
use ringlog_wire::types::{Handle, Micros};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::shard::harness::{ID, Response, Setup, SimShard, Wire, partition_dir};
use crate::shard::{SEED, ask};
use crate::support::model_store::STORE_URL;

const CACHE_DIR: &str = "/data/cache";

/// The batches of each segment. All segments but the last are evicted.
pub struct Layout {
    pub segments: Vec<Vec<u8>>,
    pub batches_per_chunk: usize,
    pub cache_bytes: u64,
    /// The chunk that starts at this offset is marked as damaged.
    pub damaged: Option<i64>,
    pub setup: Setup,
}

impl Layout {
    /// Five segments of four chunks of two batches. Each batch has one record, so the first local
    /// offset is 32.
    pub fn plain() -> Layout {
        let segment = |at: i64| (at * 8..at * 8 + 8).flat_map(|offset| stored(offset, &[offset]));
        Layout::of((0..5).map(|at| segment(at).collect()).collect(), 2)
    }

    pub fn of(segments: Vec<Vec<u8>>, batches_per_chunk: usize) -> Layout {
        let setup = Setup::default();
        Layout { segments, batches_per_chunk, cache_bytes: 1 << 30, damaged: None, setup }
    }
}

/// A batch at this offset, with a record of 1000 bytes for each timestamp.
pub fn stored(offset: i64, timestamps: &[i64]) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    for &timestamp in timestamps {
        builder.append(None, Some(&[offset as u8; 1000]), &[], timestamp);
    }
    let mut bytes = builder.finish(Codec::None, None).unwrap().to_vec();
    batch::assign(&mut bytes, offset, 0).unwrap();
    bytes
}

pub struct Tiered {
    pub server: SimShard,
    pub wire: Wire,
    pub tiered: Handle,
    pub twin: Handle,
    pub live: Handle,
    orders: UnboundedReceiver<DownloadOrder>,
    objects: HashMap<String, Vec<u8>>,
    /// The downloads that were ordered and have not ended.
    pub in_flight: Vec<(Download, DownloadReply)>,
    /// The number of downloads that were ordered.
    pub ordered: usize,
}

fn unlink(world: &World, path: &Path) {
    let mut io = world.engine();
    BlockingFs::new(&mut io, Pool::new(1 << 20)).unlink(path).unwrap();
}

fn chunk_table(segment: &[u8], layout: &Layout) -> ChunkTable {
    let batches: Vec<_> = scan(segment).collect();
    let rows = batches.chunks(layout.batches_per_chunk).map(|chunk| ChunkRow {
        first_offset: chunk[0].header.base_offset,
        position: chunk[0].pos as u64,
        max_timestamp: chunk.iter().map(|batch| batch.header.max_timestamp).max().unwrap(),
        crc: 0,
        is_damaged: layout.damaged == Some(chunk[0].header.base_offset),
    });
    ChunkTable { bytes: segment.len() as u64, rows: rows.collect() }
}

/// Moves the sealed segments of partition 0 into a store, and returns its objects.
fn evict(world: &World, layout: &Layout, bases: &[i64]) -> HashMap<String, Vec<u8>> {
    let (dir, prefix) = (partition_dir(0), PartitionPrefix::new("t", ID, 0));
    let (mut objects, mut manifest) = (HashMap::new(), Manifest::default());
    for (bytes, ends) in layout.segments.iter().zip(bases.windows(2)) {
        let (table, path) = (chunk_table(bytes, layout), |kind| dir.join(file_name(ends[0], kind)));
        let aborted = world.read_file(path(FileKind::TxnIndex)).unwrap_or_default();
        let segment = RemoteSegment {
            upload: UploadId(ends[1] as u128),
            base: ends[0],
            end: ends[1],
            bytes: table.bytes,
            max_timestamp: table.rows.iter().map(|row| row.max_timestamp).max().unwrap(),
            aborted: (aborted.len() / TXN_ENTRY_LEN) as u32,
            ..RemoteSegment::default()
        };
        objects.insert(segment.key(&prefix, FileKind::Log), bytes.clone());
        objects.insert(prefix.chunks(segment.upload), table.render());
        manifest.segments.push(segment);
        for kind in [FileKind::Log, FileKind::OffsetIndex, FileKind::TimeIndex] {
            unlink(world, &path(kind));
        }
    }
    let saved = SavedManifest { url: STORE_URL.into(), manifest, false_start: None };
    world.write_file_durably(dir.join(SAVED_MANIFEST_FILE), saved.render());
    objects
}

impl Tiered {
    pub fn start(layout: &Layout) -> Tiered {
        let setup = Setup { partitions: 3, ..layout.setup.clone() };
        let setup = setup.log(|log| (log.retention_ms, log.tiering.has_store) = (-1, true));
        let world = SimShard::create(SEED, &setup).world.clone();
        world.kill();
        let base = |bytes: &Vec<u8>| scan(bytes).next().unwrap().header.base_offset;
        let bases: Vec<i64> = layout.segments.iter().map(base).collect();
        for (bytes, base) in layout.segments.iter().zip(&bases) {
            for dir in [partition_dir(0), partition_dir(1)] {
                world.write_file_durably(dir.join(file_name(*base, FileKind::Log)), bytes.clone());
                // A segment with indexes may follow a gap: recovery takes that for compaction's.
                for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
                    world.write_file_durably(dir.join(file_name(*base, kind)), Vec::new());
                }
            }
        }
        // Recovery writes the indexes and the producer snapshots.
        SimShard::serve(world.clone(), &setup, false).run_us(10_000);
        world.kill();
        let objects = evict(&world, layout, &bases);
        world.make_dir_durably(CACHE_DIR);
        let (sender, orders) = unbounded_channel();
        let downloads = Some(DownloadLink {
            orders: sender,
            dir: CACHE_DIR.into(),
            disk_bytes_max: layout.cache_bytes,
            memory_bytes_max: 1 << 20,
            prefetches_max: 32,
        });
        let mut server = SimShard::serve(world, &Setup { downloads, ..setup }, false);
        let (wire, [tiered, twin, live]) =
            (server.connect(), server.handles[..].try_into().unwrap());
        let in_flight = Vec::new();
        Tiered { server, wire, tiered, twin, live, orders, objects, in_flight, ordered: 0 }
    }

    /// Lets this much time pass, in which no download ends.
    pub fn run_ms(&mut self, ms: u64) {
        self.server.run_us(200);
        self.server.world.advance(Micros::from_ms(ms));
        self.server.run_us(400);
        while let Ok(order) = self.orders.try_recv() {
            match order {
                DownloadOrder::Remove(path) if self.server.world.read_file(&path).is_none() => {}
                DownloadOrder::Remove(path) => unlink(&self.server.world, &path),
                DownloadOrder::Get(download, reply) => {
                    self.ordered += 1;
                    self.in_flight.push((download, reply));
                }
            }
        }
    }

    /// Completes the downloads in flight.
    pub fn deliver(&mut self) {
        for (download, reply) in self.in_flight.drain(..) {
            let object = &self.objects[download.object()];
            reply.send(match download {
                Download::Table { .. } => Downloaded::Table(ChunkTable::parse(object).unwrap()),
                Download::Chunk { range, path, .. } => {
                    let chunk = &object[range.start as usize..range.end as usize];
                    self.server.world.write_file_durably(path, chunk);
                    Downloaded::Chunk(ChunkIndex::build(chunk).unwrap())
                }
            });
        }
        self.run_ms(0);
    }

    pub fn fail(&mut self, is_transient: bool) {
        for (_, reply) in self.in_flight.drain(..) {
            reply.send(Downloaded::Failed { why: "it is broken".into(), is_transient });
        }
        self.run_ms(0);
    }

    /// Completes all downloads until `poll` has a response.
    pub fn served<T>(&mut self, poll: impl Fn(&mut Wire) -> Option<T>) -> T {
        let response = (0..1000).find_map(|_| {
            self.deliver();
            poll(&mut self.wire)
        });
        response.expect("a response")
    }

    pub fn call<'a, R: Request<'a>>(&mut self, request: &R) -> Response {
        self.wire.send(request);
        self.served(Wire::poll)
    }

    /// The cache's files.
    pub fn cached(&self) -> Vec<std::path::PathBuf> {
        self.server
            .world
            .list(CACHE_DIR)
            .iter()
            .map(|name| Path::new(CACHE_DIR).join(name))
            .collect()
    }

    pub fn truncate_cache(&self) {
        let mut io = self.server.world.engine();
        let mut blocking = BlockingFs::new(&mut io, Pool::new(1 << 20));
        for path in self.cached() {
            blocking
                .open(&path, OpenHow { write: true, truncate: true, ..OpenHow::default() })
                .unwrap();
        }
    }

    pub fn lose_cache(&self) {
        self.cached().iter().for_each(|path| unlink(&self.server.world, path));
    }
}

/// A fetch that does not long-poll, and may defer its first part.
pub fn deferrable(parts: &[FetchPart]) -> FetchRequest<'_> {
    FetchRequest { may_defer: true, ..ask(parts, 1 << 20, 1, 0) }
}

/// The base offsets of the whole batches in each part, or the part's error code and message.
pub fn offsets(response: &Response) -> Vec<Result<Vec<i64>, (i16, String)>> {
    let parts = FetchResponse::parse(&response.body).unwrap().parts.into_iter();
    let offsets = parts.map(|part| match part.head.error {
        0 => Ok(scan(part.bytes).map(|batch| batch.header.base_offset).collect()),
        code => Err((code, ErrorBody::parse(code, part.bytes).unwrap().message.to_owned())),
    });
    offsets.collect()
}
