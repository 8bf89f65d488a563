//! Fuzz test of a bucket's objects. Each part of the input is a key, the body of a document, a
//! segment or a tail piece.
//!
//! A document that can be parsed is the same after it was written and parsed again, and has the
//! properties that its readers rely on. A shard then opens the first manifest's partition as after
//! a restore. Each read of it must be answered, and must lead the reader forward.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use ringlog::internals::remote_journal;
use ringlog_engine::format::batch::assign;
use ringlog_engine::format::checkpoint::EpochStart;
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::format::identity::{render_partition_metadata, render_uuid};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::*;
use ringlog_engine::format::stored;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::METADATA_NAME;
use ringlog_engine::messages::chunk_index::ChunkIndex;
use ringlog_engine::messages::downloads::{Download, DownloadLink, DownloadOrder, Downloaded};
use ringlog_wire::protocol::api::{Message, Request};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::offsets::{ListOffsetsRequest, special};
use ringlog_wire::types::Micros;
use serde_json::json;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::parts::{fix_checksums, join, split};
use super::shard::{ID, Response, Setup, SimShard, Wire, batch, partition_dir};

// The kinds of parts that belong to the manifest's rows, in their order. Any other part is text.
const SEGMENT: u8 = b'S';
const TAIL_PIECE: u8 = b'T';
const TEXT: u8 = b' ';

const CACHE_DIR: &str = "/data/cache";
const FETCHES_MAX: usize = 12;

fn prefix() -> PartitionPrefix {
    PartitionPrefix::new("t", ID, 0)
}

/// Parses the text as a whole document, and as the body of one with a correct CRC.
fn document<D: Document + PartialEq + Debug>(text: &str) -> Option<D> {
    let crc = crc32c(text.as_bytes());
    let sealed = format!("{{\"version\":1,\"crc32c\":\"{crc:08x}\",\"{}\":{text}}}\n", D::KIND);
    let value = D::parse(text.as_bytes()).or_else(|_| D::parse(sealed.as_bytes())).ok()?;
    assert_eq!(D::parse(&value.render()).as_ref(), Ok(&value));
    Some(value)
}

/// The sweep deletes each key of an upload that no manifest names, so a key that is taken for ours
/// must lie in that upload's folder, below the prefix.
fn check_key(key: &str) {
    let Some(upload) = upload_of_key(key) else { return };
    let folders: Vec<&str> = key.split('/').collect();
    assert!(folders.len() == 4 && folders[2] == upload.to_string(), "{key}");
    assert!(folders.iter().all(|name| !["", ".", ".."].contains(name)), "{key}");
}

fn check_root(root: &Root) {
    let mut prefixes = BTreeSet::new();
    for (prefix, upload) in root.manifests() {
        assert_eq!(upload_of_key(&prefix.manifest(upload)), Some(upload));
        check_key(&prefix.manifest(upload));
        assert!(prefixes.insert(prefix), "two partitions share their keys");
    }
}

fn check_manifest(manifest: &Manifest) {
    let keys = manifest.keys(&prefix());
    assert_eq!(BTreeSet::from_iter(&keys).len(), keys.len(), "two objects share a key");
    let owners: Option<BTreeSet<_>> = keys.iter().map(|key| upload_of_key(key)).collect();
    assert_eq!(owners, Some(manifest.uploads().collect()), "the sweep would misjudge a key");
    assert!(manifest.tail.iter().all(|piece| piece.end <= manifest.end()));
    for RemoteSegment { base, end, .. } in manifest.segments.iter().copied() {
        assert!(end <= manifest.end());
        for (start, until) in [(0, base), (base, end), (end, i64::MAX)] {
            let overlaps = |one: &&RemoteSegment| start < until.min(one.end) && one.base < until;
            let found = manifest.segments_between(start, until);
            assert!(manifest.segments.iter().filter(overlaps).eq(found), "{start}..{until}");
        }
    }
}

fn check_table(table: &ChunkTable) {
    let end = (0..).map_while(|index| table.range(index)).fold(0, |end, range| {
        assert!(range.start == end && range.end > end, "{range:?} follows byte {end}");
        range.end
    });
    assert_eq!(end, table.bytes);
}

/// A shard with one tiered log. This plays the download thread, and takes each CRC for correct.
struct TieredShard {
    server: SimShard,
    wire: Wire,
    orders: UnboundedReceiver<DownloadOrder>,
    tables: BTreeMap<String, ChunkTable>,
    segments: BTreeMap<String, Vec<u8>>,
}

impl TieredShard {
    fn restore(manifest: &Manifest, tables: Vec<ChunkTable>, parts: &[(u8, &[u8])]) -> TieredShard {
        let objects = |kind| {
            parts.iter().filter(move |part| part.0 == kind).map(|(_, bytes)| {
                let mut bytes = bytes.to_vec();
                fix_checksums(&mut bytes);
                bytes
            })
        };
        let mut logs: BTreeMap<i64, Vec<u8>> = BTreeMap::new();
        for (piece, bytes) in manifest.tail.iter().zip(objects(TAIL_PIECE)) {
            logs.entry(piece.segment_base).or_default().extend(bytes);
        }
        if logs.is_empty() {
            logs.insert(manifest.end(), Vec::new());
        }
        let (world, dir) = (World::new(0), partition_dir(0));
        world.make_dir_durably(&dir);
        world.make_dir_durably(CACHE_DIR);
        world.write_file_durably(dir.join(METADATA_NAME), render_partition_metadata(ID));
        let saved = SavedManifest::new("s3://bucket/prefix", manifest);
        world.write_file_durably(dir.join(SAVED_MANIFEST_FILE), saved.render());
        for (base, bytes) in logs {
            world.write_file_durably(dir.join(file_name(base, FileKind::Log)), bytes);
        }
        let setup =
            Setup::default().log(|log| (log.retention_ms, log.tiering.has_store) = (-1, true));
        let (sender, orders) = unbounded_channel();
        let downloads = Some(DownloadLink {
            orders: sender,
            dir: CACHE_DIR.into(),
            disk_bytes_max: 1 << 40,
            memory_bytes_max: 1 << 30,
            prefetches_max: 32,
        });
        let mut server =
            SimShard::serve_from(world, &Setup { downloads, ..setup }, false, manifest.end());
        let rows = || manifest.segments.iter();
        let tables = rows().map(|row| prefix().chunks(row.upload)).zip(tables).collect();
        let segments = rows().map(|row| row.key(&prefix(), FileKind::Log)).zip(objects(SEGMENT));
        TieredShard { wire: server.connect(), server, orders, tables, segments: segments.collect() }
    }

    fn download(&self, download: Download) -> Option<Downloaded> {
        match download {
            Download::Table { object, segment_bytes } => {
                let table = self.tables.get(&object).filter(|table| table.bytes == segment_bytes);
                table.cloned().map(Downloaded::Table)
            }
            Download::Chunk { object, range, path, .. } => {
                let segment = self.segments.get(&object)?;
                let chunk = segment.get(range.start as usize..range.end as usize)?;
                let index = ChunkIndex::build(chunk)?;
                self.server.world.write_file_durably(path, chunk);
                Some(Downloaded::Chunk(index))
            }
        }
    }

    fn call<'a, R: Request<'a>>(&mut self, request: &R) -> Response {
        self.wire.send(request);
        // A failed download is repeated after a pause.
        for _ in 0..1000 {
            self.server.world.advance(Micros::from_ms(50));
            self.server.turns(2);
            while let Ok(order) = self.orders.try_recv() {
                let DownloadOrder::Get(download, reply) = order else { continue };
                let lost = || Downloaded::Failed { why: "it is lost".into(), is_transient: false };
                reply.send(self.download(download).unwrap_or_else(lost));
            }
            if let Some(response) = self.wire.poll() {
                return response;
            }
        }
        panic!("a read hangs");
    }

    /// Returns the offset after the first batch, unless there is an error or no batch.
    fn fetch(&mut self, offset: i64) -> Option<i64> {
        let (handle, isolation) = (self.server.handles[0], Isolation::ReadUncommitted);
        let parts = Parts::List(&[FetchPart { handle, offset, last_epoch: -1, max_bytes: 100 }]);
        let request = FetchRequest {
            max_bytes: 100,
            min_bytes: 1,
            max_wait_ms: 0,
            isolation,
            may_defer: false,
            parts,
        };
        let response = self.call(&request);
        let part = FetchResponse::parse(&response.body).expect("a fetch response").parts.remove(0);
        if part.head.error != 0 || part.bytes.is_empty() {
            return None;
        }
        let next = stored::scan(part.bytes).next().expect("a whole batch").header.next_offset();
        assert!(next > offset, "a reader is led back from {offset} to {next}");
        Some(next)
    }
}

/// Returns the number of batches that a reader gets.
pub fn batches_served(input: &[u8]) -> usize {
    let (parts, mut manifests, mut tables) = (split(input), Vec::new(), Vec::new());
    for text in parts.iter().filter_map(|(_, bytes)| str::from_utf8(bytes).ok()) {
        check_key(text);
        document(text).inspect(check_root);
        manifests.extend(document(text).inspect(check_manifest));
        tables.extend(document(text).inspect(check_table));
    }
    let Some(manifest) = manifests.first() else { return 0 };
    let mut shard = TieredShard::restore(manifest, tables, &parts);
    let (handle, isolation) = (shard.server.handles[0], Isolation::ReadUncommitted);
    for timestamp in [special::EARLIEST, special::MAX_TIMESTAMP, 0, 1000] {
        shard.call(&ListOffsetsRequest { handle, timestamp, isolation });
    }
    for segment in manifest.segments.iter().take(FETCHES_MAX) {
        shard.fetch(segment.end.saturating_sub(1).max(0));
    }
    let offsets = std::iter::successors(Some(manifest.log_start), |at| shard.fetch(*at));
    offsets.take(FETCHES_MAX).count() - 1
}

pub fn run(input: &[u8]) {
    batches_served(input);
    ticks_applied(input);
}

pub fn ticks_applied(input: &[u8]) -> usize {
    remote_journal::replay(split(input).into_iter().map(|(_, bytes)| bytes))
}

/// Ticks that each add a batch to a log, with two batches in a segment.
pub fn journal(ticks: i64) -> Vec<u8> {
    let tick = |number: i64| {
        let (segment, end) = (number / 2 * 2, number + 1);
        let extent = [segment, end, number % 2 * 70, 70, 0, 0, 0];
        let topic =
            json!({"name": "t", "id": render_uuid(ID), "settings": {}, "partitions": [null]});
        let tick = json!({
            "sequence": number, "id": UploadId(1), "time_ms": 1000, "interval_ms": 250,
            "next_producer_id": 0, "is_last": false,
            "catalogue": {"cluster_id": "c", "node": {"id": 1, "generation": 0}, "topics": [topic]},
            "logs": [[prefix(), "included", 0, end, segment, [], [extent]]],
        });
        (TEXT, tick.to_string().into_bytes())
    };
    join(&Vec::from_iter((0..ticks).map(tick)))
}

/// The objects of a partition with two chunks in each segment, and one batch in each chunk and in
/// each tail piece.
pub fn partition(segments: i64, pieces: i64, damaged: Option<i64>) -> Vec<u8> {
    let stored = |offset| {
        let mut bytes = batch(&[b"a"]);
        assign(&mut bytes, offset, 0).expect("a whole batch");
        bytes
    };
    let (len, max_timestamp) = (stored(0).len() as u64, 1000);
    let epochs = vec![EpochStart { epoch: 0, start_offset: 0 }];
    let (mut manifest, mut parts) = (Manifest { epochs, ..Manifest::default() }, Vec::new());
    for base in (0..segments).map(|number| 2 * number) {
        let row = |at: i64| ChunkRow {
            first_offset: base + at,
            position: at as u64 * len,
            max_timestamp,
            crc: 0,
            is_damaged: damaged == Some(base + at),
        };
        let (upload, end, bytes) = (UploadId(base as u128), base + 2, 2 * len);
        let segment =
            RemoteSegment { upload, base, end, bytes, max_timestamp, ..Default::default() };
        manifest.segments.push(segment);
        let table = ChunkTable { bytes, rows: vec![row(0), row(1)] };
        parts.push((TEXT, serde_json::to_vec(&table).expect("plain values")));
        parts.push((SEGMENT, [stored(base), stored(base + 1)].concat()));
    }
    let segment_base = 2 * segments;
    for (base, position) in (0..pieces).map(|at| (segment_base + at, at as u64 * len)) {
        let (upload, end) = (UploadId(base as u128), base + 1);
        let piece = TailPiece { upload, segment_base, position, base, end, bytes: len, crc: 0 };
        manifest.tail.push(piece);
        parts.push((TAIL_PIECE, stored(base)));
    }
    parts.insert(0, (TEXT, serde_json::to_vec(&manifest).expect("plain values")));
    join(&parts)
}

pub fn seeds() -> Vec<Vec<u8>> {
    let (upload, settings) = (UploadId(1), [("retention.ms".into(), "-1".into())].into());
    let partitions = vec![Some(upload), None];
    let topic = RootTopic { name: "t".into(), id: render_uuid(ID), settings, partitions };
    let root = Root { cluster_id: "c".into(), topics: vec![topic], ..Root::default() };
    let texts = [
        root.render(),
        serde_json::to_vec(&root).expect("plain values"),
        prefix().manifest(upload).into(),
        prefix().file(upload, 5, FileKind::Snapshot).into(),
    ];
    let shapes = [(0, 2, None), (1, 0, None), (1, 1, None), (2, 2, None), (2, 0, Some(1))];
    let partitions = shapes.map(|(segments, pieces, damaged)| partition(segments, pieces, damaged));
    let texts = texts.into_iter().map(|text| join(&[(TEXT, text)]));
    texts.chain(partitions).chain([partition(1, 0, Some(0)), journal(3)]).collect()
}
