//! What is uploaded, and when.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use ringlog_client::Error;
use ringlog_engine::format::batch::{self, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::checksum::crc32c;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::{CHUNK_BYTES, ChunkTable, Document, SAVED_MANIFEST_FILE};
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::protocol::stats::{CopiedPartition, RemoteRequest, RemoteResponse};
use ringlog_wire::types::AckLevel;

use super::history::wait_for_state;
use super::restore::{ask, restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::stored::{BucketCopy, has_records, parse_root};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

const ENABLE: &str = "remote.storage.enable";
pub(super) const NO_COPY: (&str, &str) = (ENABLE, "false");
pub(super) const LOCAL_ACKS: (&str, &str) = ("remote.acks", "false");
pub(super) const EVICT: (&str, &str) = ("local.retention.bytes", "1");
/// A compacted topic whose records are too young for the cleaner.
pub(super) const UNCLEANED: [(&str, &str); 2] =
    [("cleanup.policy", "compact"), ("min.compaction.lag.ms", "9000000000000")];

pub(super) fn create(server: &Server, configs: &[(&str, &str)]) {
    wait_for_state(server, "ok");
    let common = [(ENABLE, "true"), ("retention.ms", "-1"), ("file.delete.delay.ms", "0")];
    server.client().create_topic("t", 1, &[&common, configs].concat()).unwrap();
}

pub(super) fn alter(server: &Server, configs: &[(&str, &str)]) {
    let changes: Vec<_> = configs.iter().map(|(name, value)| (*name, Some(*value))).collect();
    server.client().alter_topic("t", &changes).unwrap();
}

/// Appends a batch of one record, without asking for a flush.
pub(super) fn try_put(server: &Server, key: &str, value: Option<&[u8]>) -> Result<(), Error> {
    let mut builder = BatchBuilder::new();
    builder.append(Some(key.as_bytes()), value, &[], 1_000);
    send(server, &mut builder)
}

pub(super) fn send(server: &Server, builder: &mut BatchBuilder) -> Result<(), Error> {
    let (batches, ack) = (builder.finish(Codec::None, None).unwrap(), AckLevel::Written);
    let client = server.client();
    let owner = client.partition("t", 0)?;
    client.call(owner.shard, &ProduceRequest { handle: owner.handle, ack, batches }).map(drop)
}

pub(super) fn put(server: &Server, key: &str) {
    try_put(server, key, Some(b"value")).unwrap();
}

pub(super) fn roll(server: &Server) {
    server.client().roll("t", 0).unwrap();
}

fn status(server: &Server) -> Option<CopiedPartition<'static>> {
    let client = server.client();
    let body = client.call(client.info().shard, &RemoteRequest { topic: "t" }).unwrap();
    let row = *RemoteResponse::parse(&body).unwrap().partitions.first()?;
    Some(CopiedPartition { topic: "", error: if row.error.is_empty() { "" } else { "yes" }, ..row })
}

#[track_caller]
pub(super) fn wait_for(server: &Server, what: &str, is_done: impl Fn(CopiedPartition<'_>) -> bool) {
    wait_until(server, what, || status(server).is_some_and(&is_done));
}

/// Appends a record for each letter, and rolls at each `|`.
pub(super) fn fill(server: &Server, keys: &str) {
    keys.chars()
        .for_each(|key| if key == '|' { roll(server) } else { put(server, &key.to_string()) });
}

/// Leaves a stopped server whose log, and its copy, were filled with `keys`.
pub(super) fn copied_site(configs: &[(&str, &str)], keys: &str) -> Site {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    create(&server, configs);
    fill(&server, keys);
    let end = keys.replace('|', "").len() as i64;
    let sealed = keys[..keys.rfind('|').unwrap_or(0)].replace('|', "").len() as i64;
    wait_for(&server, "all is copied", |it| (it.segments_end, it.copied_end) == (sealed, end));
    assert!(server.stop().success());
    site
}

pub(super) fn wait_for_upload_request(site: &Site, server: &Server) {
    wait_until(server, "an upload begins", || site.s3.count(|it| it.fault.is_some()) > 0);
}

pub(super) fn pause_records(site: &Site) {
    site.s3.inject(|it| (it.is_tick() && has_records(&it.body, "t")).then_some(Fault::Pause));
}

fn topic_objects(site: &Site) -> Vec<String> {
    site.s3.keys().into_iter().filter(|key| key.starts_with("prefix/t-")).collect()
}

/// Gives `fault` to the commits from that of the next manifest on.
pub fn hold_manifest_commits(site: &Site, fault: Fault) {
    let mut has_manifest = false;
    site.s3.inject(move |request| {
        has_manifest |= request.key.ends_with("/manifest");
        (has_manifest && request.is_commit()).then_some(fault)
    });
}

#[test]
fn retention_shrinks_the_manifest_and_the_bucket() {
    let site = copied_site(&[EVICT], "a|b|c|d");
    let server = site.serve("a", &[]);
    alter(&server, &[("retention.bytes", "1")]);
    wait_until(&server, "only the tail is left", || {
        let copy = BucketCopy::last(&site);
        copy.manifest.segments.is_empty() && copy.keys() == ["d"] && topic_objects(&site).len() == 1
    });
}

#[test]
fn a_partition_that_a_restore_would_keep_offline_is_pending() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[NO_COPY]);
    fill(&server, "a|b|");
    wait_for_copy(&site, &server);
    site.s3.inject(|it| it.is_tick().then_some(Fault::Pause));
    alter(&server, &[(ENABLE, "true")]);
    wait_for(&server, "the segments are copied", |it| it.copied_end == 2);
    assert!(status(&server).unwrap().pending_bytes > 0, "no tick has the partition yet");
    site.s3.heal();
    wait_for(&server, "nothing is pending", |it| it.pending_bytes == 0);
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_eq!(ask(&site.serve("b", &[]), "consume t"), "value\nvalue\n");
}

#[test]
fn deleted_records_are_not_pending() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    put(&server, "a");
    wait_for(&server, "the record is copied", |it| it.copied_end == 1);
    server.client().delete_records("t", 0, 1).unwrap();
    wait_for(&server, "its copy is dropped", |it| it.remote_bytes == 0);
    assert_eq!(status(&server).unwrap().pending_bytes, 0);
}

#[test]
fn a_hung_upload_shows_as_lag_and_the_bound_refuses_appends_until_it_ends() {
    let (site, metrics) = (Site::new(), free_address());
    let server = site.serve("a", &["--remote-lag-max", "200ms", "--metrics", &metrics]);
    create(&server, &[]);
    pause_records(&site);
    put(&server, "a");
    wait_for(&server, "the lag shows", |it| it.lag_ms > 200 && it.pending_bytes > 0);
    let refusal = try_put(&server, "b", Some(b"")).unwrap_err().to_string();
    assert!(refusal.contains("--remote-lag-max"), "{refusal}");

    let value = |name: &str| -> f64 {
        let (mut socket, mut page) = (TcpStream::connect(&metrics).unwrap(), String::new());
        socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
        socket.read_to_string(&mut page).unwrap();
        let line = page.lines().find_map(|line| line.strip_prefix(name));
        line.unwrap_or_else(|| panic!("no {name} in {page}")).trim().parse().unwrap()
    };
    assert!(value("ringlog_remote_lag_seconds") > 0.2);
    assert!(value("ringlog_remote_pending_bytes") > 0.0);
    wait_until(&server, "a commit is counted", || value("ringlog_remote_commits_total") > 0.0);
    assert_eq!(value("ringlog_remote_state{state=\"ok\"}"), 1.0);

    site.s3.heal();
    wait_for(&server, "the lag ends", |it| it.copied_end == 1 && it.lag_ms == 0);
    put(&server, "c");
}

#[test]
fn neither_damage_nor_missing_side_files_block_an_upload() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[("remote.log.copy.disable", "true")]);
    ["a", "b", "c", "d", "e"].iter().for_each(|key| put(&server, key));
    roll(&server);
    let file = |offset, kind| site.path("a/t-0").join(file_name(offset, kind));
    wait_until(&server, "the segment is sealed", || file(5, FileKind::Snapshot).exists());
    std::fs::remove_file(file(5, FileKind::Snapshot)).unwrap();
    std::fs::write(file(0, FileKind::OffsetIndex), b"not an index").unwrap();
    let log = std::fs::File::options().write(true).open(file(0, FileKind::Log)).unwrap();
    let len = log.metadata().unwrap().len() / 5;
    // One batch gets a wrong base offset, and one a length, which no checksum covers.
    log.write_all_at(&[0x7f], len + 4).unwrap();
    log.write_all_at(&[0x7f], 3 * len + 8).unwrap();
    wait_for_copy(&site, &server);
    alter(&server, &[("remote.log.copy.disable", "false")]);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 5);

    let copy = BucketCopy::last(&site);
    let (prefix, segment) = (copy.prefix.clone(), copy.manifest.segments[0]);
    assert!(!segment.has_snapshot);
    let bytes = copy.object(&segment.key(&prefix, FileKind::Log));
    assert_eq!(*bytes, std::fs::read(file(0, FileKind::Log)).unwrap());
    let table = ChunkTable::parse(copy.object(&prefix.chunks(segment.upload))).unwrap();
    let rows = table.rows.iter().map(|row| (row.first_offset, row.position, row.is_damaged));
    assert!(rows.eq((0..5).map(|at| (at as i64, at * len, at % 2 == 1))), "{table:?}");
}

#[test]
fn a_large_segment_goes_up_in_parts_and_its_chunks_are_whole_batches() {
    let site = Site::new();
    let server = site.serve("a", &["--remote-interval", "1h"]);
    create(&server, &[]);
    (0..10).for_each(|_| try_put(&server, "a", Some(&vec![7; 900_000])).unwrap());
    roll(&server);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 10);
    assert_eq!(site.s3.count(|it| it.request.query.contains_key("partNumber")), 2);
    let copy = BucketCopy::last(&site);
    let (prefix, segment) = (copy.prefix.clone(), copy.manifest.segments[0]);
    let bytes = site.s3.get(&format!("prefix/{}", segment.key(&prefix, FileKind::Log))).unwrap();
    assert!(bytes == std::fs::read(site.path("a/t-0").join(file_name(0, FileKind::Log))).unwrap());
    let table = ChunkTable::parse(copy.object(&prefix.chunks(segment.upload))).unwrap();
    assert!(table.rows.len() == 2 && table.rows[1].position >= CHUNK_BYTES, "{table:?}");
    for (at, row) in table.rows.iter().enumerate() {
        let range = table.range(at).unwrap();
        let chunk = &bytes[range.start as usize..range.end as usize];
        assert_eq!((row.crc, row.max_timestamp), (crc32c(chunk), 1_000));
        assert_eq!(batch::parse_header(chunk).unwrap().base_offset, row.first_offset);
    }
}

#[test]
fn uploads_keep_to_the_rate() {
    let site = Site::new();
    let server = site.serve("a", &["--remote-rate", "1MiB"]);
    create(&server, &[("remote.log.copy.disable", "true")]);
    for _ in 0..3 {
        try_put(&server, "a", Some(&vec![7; 256 << 10])).unwrap();
        roll(&server);
    }
    let began = Instant::now();
    alter(&server, &[("remote.log.copy.disable", "false")]);
    wait_for(&server, "the segments are copied", |it| it.segments_end == 3);
    assert!(began.elapsed() >= Duration::from_millis(500), "a slow machine only adds to this");
}

#[test]
fn a_compacted_topic_is_mirrored_and_no_commit_brings_a_deleted_key_back() {
    let site = Site::new();
    let server = site.serve("a", &["--compaction-interval", "10ms"]);
    let eager = [("min.cleanable.dirty.ratio", "0"), ("delete.retention.ms", "0")];
    create(&server, &[&eager[..], &[EVICT], &UNCLEANED].concat());
    put(&server, "gone");
    put(&server, "kept");
    roll(&server);
    wait_for(&server, "the value is copied", |it| it.segments_end == 2);
    // The cleaner removes the value and its tombstone while the tombstone's upload is under way.
    site.s3.inject(|request| request.key.ends_with(".log").then_some(Fault::Pause));
    try_put(&server, "gone", None).unwrap();
    roll(&server);
    wait_for_upload_request(&site, &server);
    alter(&server, &[("min.compaction.lag.ms", "0")]);
    wait_until(&server, "the key is compacted away", || {
        put(&server, "filler");
        roll(&server);
        let read = |base| std::fs::read(site.path("a/t-0").join(file_name(base, FileKind::Log)));
        let has_key = |bytes: Vec<u8>| bytes.windows(4).any(|window| window == b"gone");
        !site.local_segments("a/t-0").into_iter().any(|base| read(base).map_or(true, has_key))
    });
    site.s3.heal();
    let end = server.client().flush("t", 0).unwrap();
    wait_until(&server, "the copy is compacted", || {
        let copy = BucketCopy::last(&site);
        copy.end() == end && copy.keys() == ["kept", "filler"]
    });
    for copy in BucketCopy::history(&site).iter().filter(|copy| copy.end() > 2) {
        let keys = copy.keys();
        let last = keys.iter().rfind(|key| key.ends_with("gone"));
        assert!(last.is_none_or(|key| key == "-gone"), "{keys:?}");
    }
    assert_eq!(status(&server).unwrap().local_start, 0, "a compacted log is never evicted");
}

#[test]
fn an_upload_for_a_deleted_topic_never_reaches_its_successor() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    fill(&server, "o|p");
    wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
    let old = topic_objects(&site);
    // The commit of a sealed segment is under way, so its manifest is yet to be saved.
    hold_manifest_commits(&site, Fault::Pause);
    roll(&server);
    wait_until(&server, "the commit begins", || site.s3.count(|it| it.fault.is_some()) > 0);
    server.client().delete_topic("t").unwrap();
    create(&server, &[("remote.log.copy.disable", "true")]);
    site.s3.heal();
    wait_until(&server, "the old objects are deleted", || topic_objects(&site).is_empty());
    assert!(!old.is_empty() && !site.path("a/t-0").join(SAVED_MANIFEST_FILE).exists());
    alter(&server, &[("remote.log.copy.disable", "false")]);
    put(&server, "new");
    wait_until(&server, "the record is copied", || {
        BucketCopy::read(site.s3.objects(), "t", 0).is_some_and(|it| it.keys() == ["new"])
    });
}

#[test]
fn switching_tiering_off_and_on_during_a_commit_evicts_nothing_whose_copy_is_deleted() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    for key in ["a", "b"] {
        put(&server, key);
        roll(&server);
    }
    wait_for(&server, "the segments are copied", |it| it.segments_end == 2);
    let old = topic_objects(&site);
    site.s3.inject(|request| {
        let drops = request.is_commit() && parse_root(&request.body).manifests().count() == 0;
        drops.then_some(Fault::Pause)
    });
    alter(&server, &[(ENABLE, "false"), ("remote.log.delete.on.disable", "true")]);
    wait_until(&server, "the commit begins", || site.s3.count(|it| it.fault.is_some()) > 0);
    alter(&server, &[(ENABLE, "true"), EVICT]);
    put(&server, "c");
    wait_for(&server, "some retention passes have run", |it| it.lag_ms > 100);
    assert_eq!(site.local_segments("a/t-0"), [0, 1, 2]);
    site.s3.heal();
    wait_for(&server, "all is copied again", |it| it.local_start > 0 && it.copied_end == 3);
    let (copy, keys) = (BucketCopy::last(&site), site.s3.keys());
    assert_eq!(copy.keys(), ["a", "b", "c"]);
    assert!(
        copy.manifest.keys(&copy.prefix).iter().all(|it| keys.contains(&format!("prefix/{it}")))
    );
    wait_until(&server, "the old copy is deleted", || {
        old.iter().all(|key| site.s3.get(key).is_none())
    });

    alter(&server, &[(ENABLE, "false")]);
    wait_until(&server, "the copy is deleted", || topic_objects(&site).is_empty());
    assert!(!site.path("a/t-0").join(SAVED_MANIFEST_FILE).exists());
}

#[test]
fn a_clean_stop_commits_all_records_and_a_restart_continues_the_tail() {
    let site = Site::new();
    for key in ["a", "b"] {
        let mut server = site.serve("a", &["--remote-interval", "1h", "--flush", "os"]);
        if key == "a" {
            create(&server, &[]);
        }
        put(&server, key);
        assert!(server.stop().success(), "{}", server.log_text());
    }
    assert_eq!(BucketCopy::last(&site).keys(), ["a", "b"]);
}

#[test]
fn a_hung_store_does_not_keep_the_server_from_stopping_and_the_exit_code_tells() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    create(&server, &[]);
    pause_records(&site);
    put(&server, "a");
    wait_for_upload_request(&site, &server);
    assert_eq!(server.stop().code(), Some(1));
    assert!(server.log_text().contains("bytes that are not copied"), "{}", server.log_text());
}
