//! Every send path (send, SEND_ZC, sendfile, splice) delivers the file's bytes, on every engine of
//! a real server, with a hot or a cold page cache.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::support::engines::{engines, flag_of};
use crate::support::needs;
use crate::support::one_shard::{client, flags_for};
use crate::support::records::send_all;
use crate::support::wait::wait_until;
use clap::ValueEnum;
use ringlog::server::config::{ColdReadsFlag, EngineFlag, FetchPathFlag, Flags, IoFlag};
use ringlog::server::{RunningServer, start};
use ringlog_client::blocking::Client;
use ringlog_engine::format::batch;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::host::cpu::residency;
use ringlog_engine::io::op::OpenHow;
use ringlog_engine::io::page_bytes;
use ringlog_engine::io::syscall::{SyscallIo, SyscallOptions};
use ringlog_wire::protocol::api::{ResponseHeader, encode_request};
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::frame::{Scan, scan_response};
use ringlog_wire::types::{Handle, ShardId};

const VALUES: usize = 60;
const VALUE_BYTES: usize = 100_000;

/// Produces some megabytes into several segments. Returns the bytes of all batches, one after the
/// other.
fn fill(client: &Client, dir: &Path) -> Vec<u8> {
    fill_with(client, dir, VALUE_BYTES)
}

/// A segment takes about twenty values.
fn fill_with(client: &Client, dir: &Path, value_bytes: usize) -> Vec<u8> {
    let segment_bytes = (20 * value_bytes).to_string();
    let settings = [("segment.bytes", segment_bytes.as_str()), ("retention.ms", "-1")];
    client.create_topic("t", 1, &settings).unwrap();
    let value = |n| Vec::from_iter((0..value_bytes - n).map(|at| (at % 251 + n) as u8));
    send_all(client.producer("t"), 0, 1_700_000_000_000, (0..VALUES).map(value));
    client.flush("t", 0).unwrap();
    let files: Vec<_> = logs(dir).iter().map(|log| std::fs::read(log).unwrap()).collect();
    files.iter().flat_map(|file| batch::scan(file).flat_map(|found| found.bytes)).copied().collect()
}

fn logs(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir.join("data/t-0")).unwrap();
    let mut logs: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    logs.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    logs.sort();
    logs
}

/// Drops the logs from the page cache, as far as the file system lets go of them.
fn evict_from_page_cache(dir: &Path) {
    let mut io = SyscallIo::new(SyscallOptions::inline()).unwrap();
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    for log in logs(dir) {
        let file = fs.open(&log, OpenHow { write: true, ..OpenHow::default() }).unwrap();
        fs.fdatasync(file).unwrap();
        fs.drop_cache(file).unwrap();
        fs.close(file).unwrap();
    }
}

fn ask(parts: &[FetchPart], max_bytes: u32) -> FetchRequest<'_> {
    FetchRequest {
        max_bytes,
        min_bytes: 1,
        max_wait_ms: 0,
        isolation: Isolation::ReadUncommitted,
        may_defer: false,
        parts: Parts::List(parts),
    }
}

fn part(handle: Handle, offset: i64, max_bytes: u32) -> FetchPart {
    FetchPart { handle, offset, last_epoch: -1, max_bytes }
}

/// Reads the whole log, fetch by fetch, and compares every reply with the files.
fn read_all(client: &Client, handle: Handle, max: u32, files: &[u8], what: &str) {
    let mut connection = client.open(ShardId(0)).unwrap();
    let (mut offset, mut pos) = (0, 0);
    while pos < files.len() {
        connection.call(&ask(&[part(handle, offset, max)], max)).unwrap();
        let response: FetchResponse<'_> = connection.response().unwrap();
        let bytes = response.parts[0].bytes;
        assert!(!bytes.is_empty(), "{what}: nothing at {offset}");
        assert!(*bytes == files[pos..pos + bytes.len()], "{what}: other bytes at {offset}");
        for found in batch::scan(bytes) {
            offset = found.header.next_offset();
            pos += found.header.total_len();
        }
    }
    assert_eq!((offset, pos), (VALUES as i64, files.len()), "{what}");
}

/// Sends a fetch whose reply the test reads from the socket itself.
fn raw_fetch(server: &RunningServer, handle: Handle) -> TcpStream {
    let mut stream = TcpStream::connect(server.addresses[0]).unwrap();
    let mut frame = Vec::new();
    encode_request(&ask(&[part(handle, 0, 8 << 20)], 8 << 20), 1, &mut frame).unwrap();
    stream.write_all(&frame).unwrap();
    stream
}

fn read_slowly(mut stream: TcpStream, files: &[u8], what: &str) {
    let mut bytes = Vec::new();
    loop {
        if let Scan::Frame(frame) = scan_response(&bytes, u32::MAX).unwrap() {
            let (header, body) = ResponseHeader::split(&frame).unwrap();
            assert!(header.is_ok(), "{what}");
            let response = <FetchResponse<'_> as ringlog_wire::protocol::Message<'_>>::parse(body);
            let found = response.unwrap().parts[0].bytes.to_vec();
            assert!(!found.is_empty() && found == files[..found.len()], "{what}: slow reader");
            return;
        }
        std::thread::sleep(Duration::from_millis(2));
        let mut more = vec![0; 100_000];
        let got = stream.read(&mut more).unwrap();
        assert!(got > 0, "{what}: closed on a slow reader");
        bytes.extend_from_slice(&more[..got]);
    }
}

fn counter(client: &Client, name: &str) -> u64 {
    let stats = client.stats().unwrap();
    stats.counters.iter().find(|(known, _)| known == name).expect(name).1
}

#[test]
fn every_path_gives_the_files_bytes_hot_and_cold_on_every_engine() {
    for engine in engines() {
        for path in FetchPathFlag::value_variants() {
            // The directory is next to the source code, usually on a disk: a file system in memory
            // has no cache to drop.
            let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
            let cold_reads = match *path {
                FetchPathFlag::Send | FetchPathFlag::Splice => ColdReadsFlag::Dontcache,
                _ => ColdReadsFlag::Cached,
            };
            let flags = flags_for(dir.path(), flag_of(engine), *path);
            let server = start(Flags { cold_reads: Some(cold_reads), ..flags }).unwrap();
            let client = client(&server);
            let files = fill(&client, dir.path());
            let handle = client.partition("t", 0).unwrap().handle;
            let what = format!("{engine} {path:?}");
            read_all(&client, handle, 1 << 20, &files, &what);
            for max in [100, 300_000, 8 << 20] {
                evict_from_page_cache(dir.path());
                read_all(&client, handle, max, &files, &format!("{what}, cold, {max}"));
            }
            evict_from_page_cache(dir.path());
            for _ in 0..3 {
                let mut left = raw_fetch(&server, handle);
                left.read_exact(&mut [0; 1000]).unwrap();
            }
            read_slowly(raw_fetch(&server, handle), &files, &what);
            let used = match path {
                FetchPathFlag::SendZc if engine != "uring" => "fetch_bytes_send",
                FetchPathFlag::RingSplice if engine != "uring" => "fetch_bytes_splice",
                FetchPathFlag::Send => "fetch_bytes_send",
                FetchPathFlag::SendZc => "fetch_bytes_send_zc",
                FetchPathFlag::Auto | FetchPathFlag::Sendfile => "fetch_bytes_sendfile",
                FetchPathFlag::Splice => "fetch_bytes_splice",
                FetchPathFlag::RingSplice => "fetch_bytes_ring_splice",
            };
            assert!(counter(&client, used) > 1 << 20, "{what}");
            let by_reference = counter(&client, "io_by_reference");
            let wanted = engine == "uring" && *path == FetchPathFlag::SendZc;
            assert_eq!(by_reference > 0, wanted, "{what}");
            server.stop().unwrap();
        }
    }
}

/// Number of the logs' bytes that are in the page cache.
fn cached_bytes(dir: &Path) -> usize {
    let pages = logs(dir).into_iter().map(|log| {
        let file = std::fs::File::open(log).unwrap();
        residency(&file, 0, file.metadata().unwrap().len()).unwrap().resident
    });
    (pages.sum::<u64>() * page_bytes()) as usize
}

/// Each reply ends inside a batch, so the next one starts before its end.
#[test]
fn a_lagging_consumer_is_read_ahead_of() {
    for engine in engines() {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let server =
            start(flags_for(dir.path(), flag_of(engine), FetchPathFlag::Sendfile)).unwrap();
        let client = client(&server);
        client.create_topic("t", 1, &[]).unwrap();
        send_all(client.producer("t"), 0, 1_700_000_000_000, [&[7; VALUE_BYTES]; 200]);
        evict_from_page_cache(dir.path());
        let handle = client.partition("t", 0).unwrap().handle;
        let mut connection = client.open(ShardId(0)).unwrap();
        for offset in (0..40).step_by(5) {
            connection.call(&ask(&[part(handle, offset, 550_000)], 550_000)).unwrap();
        }
        let has_read_ahead = |_| {
            std::thread::sleep(Duration::from_millis(10));
            is_cached(&logs(dir.path())[0], 40 * VALUE_BYTES as u64 + (6 << 20))
        };
        assert!((0..3000).any(has_read_ahead), "{engine}");
        server.stop().unwrap();
    }
}

/// A read with `RWF_NOWAIT` would not do, because it can fail on a cached page.
fn is_cached(log: &Path, pos: u64) -> bool {
    residency(&std::fs::File::open(log).unwrap(), pos, 1).unwrap().resident == 1
}

#[test]
fn direct_io_gives_the_files_bytes_from_its_cache_and_from_the_disk() {
    for engine in engines() {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let flags = flags_for(dir.path(), flag_of(engine), FetchPathFlag::Send);
        let (flags, mut files) = (Flags { io: Some(IoFlag::Direct), ..flags }, None);
        for max in [1 << 20, 100, 300_000, 8 << 20] {
            let server = start(flags.clone()).unwrap();
            let client = client(&server);
            let files = files.get_or_insert_with(|| fill(&client, dir.path()));
            let (handle, what) =
                (client.partition("t", 0).unwrap().handle, format!("{engine} {max}"));
            (0..2).for_each(|_| read_all(&client, handle, max, files, &what));
            read_slowly(raw_fetch(&server, handle), files, &what);
            server.stop().unwrap();
        }
    }
}

#[test]
fn direct_io_bypasses_the_page_cache_after_a_compaction_too() {
    let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
    if !needs::has_direct_io(dir.path()) {
        return;
    }
    let flags = Flags {
        io: Some(IoFlag::Direct),
        compaction_interval: Some("20ms".parse().unwrap()),
        ..flags_for(dir.path(), EngineFlag::Auto, FetchPathFlag::Sendfile)
    };
    let server = start(flags).unwrap();
    let client = client(&server);
    let settings = [("cleanup.policy", "compact"), ("segment.bytes", "250000")];
    client.create_topic("t", 1, &settings).unwrap();
    let records = [1, 1, 2].map(|key| ([key], &[7; VALUE_BYTES]));
    send_all(client.producer("t"), 0, 1_700_000_000_000, records);
    wait_until("a compaction", || counter(&client, "compaction_records_removed") == 1);
    let handle = client.partition("t", 0).unwrap().handle;
    client.open(ShardId(0)).unwrap().call(&ask(&[part(handle, 0, 1 << 20)], 1 << 20)).unwrap();
    assert!(counter(&client, "fetch_bytes") > VALUE_BYTES as u64);
    assert_eq!(counter(&client, "fetch_bytes_sendfile"), 0);
    server.stop().unwrap();
}

/// With `--cold-reads dontcache`, readers of old records leave next to nothing in the page cache,
/// however much they ask for and however it is sent.
#[test]
fn cold_reads_that_spare_the_cache_leave_next_to_nothing_in_it() {
    if !needs::has_dontcache(Path::new(env!("CARGO_MANIFEST_DIR"))) {
        return;
    }
    for engine in engines() {
        for path in [FetchPathFlag::Auto, FetchPathFlag::Send, FetchPathFlag::Sendfile] {
            let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
            let flags = flags_for(dir.path(), flag_of(engine), path);
            let cold_reads = Some(ColdReadsFlag::Dontcache);
            let server = start(Flags { cold_reads, ..flags }).unwrap();
            let client = client(&server);
            let files = fill(&client, dir.path());
            let handle = client.partition("t", 0).unwrap().handle;
            for max in [100, 300_000, 1 << 20, 8 << 20] {
                let what = format!("{engine} {path:?}, {max}");
                evict_from_page_cache(dir.path());
                read_all(&client, handle, max, &files, &what);
                let left = cached_bytes(dir.path());
                assert!(left < files.len() / 20, "{what}: {left} of {} bytes stay", files.len());
            }
            server.stop().unwrap();
        }
    }
}

#[test]
fn cold_reads_that_spare_the_cache_read_ahead_and_drop_only_what_they_have_loaded() {
    if !needs::has_dontcache(Path::new(env!("CARGO_MANIFEST_DIR"))) {
        return;
    }
    for engine in engines() {
        let dir = tempfile::tempdir_in(env!("CARGO_MANIFEST_DIR")).unwrap();
        let flags = flags_for(dir.path(), flag_of(engine), FetchPathFlag::Auto);
        let server = start(Flags { cold_reads: Some(ColdReadsFlag::Dontcache), ..flags }).unwrap();
        let client = client(&server);
        let files = fill_with(&client, dir.path(), 900_000);
        let handle = client.partition("t", 0).unwrap().handle;
        evict_from_page_cache(dir.path());
        let mut connection = client.open(ShardId(0)).unwrap();
        connection.call(&ask(&[part(handle, 0, 1 << 20)], 1 << 20)).unwrap();
        wait_until("the next response is read ahead", || cached_bytes(dir.path()) > 900_000);

        evict_from_page_cache(dir.path());
        let hot = std::fs::read(&logs(dir.path())[1]).unwrap().len();
        read_all(&client, handle, 1 << 20, &files, engine);
        let is_dropped = || cached_bytes(dir.path()) < hot + files.len() / 20;
        wait_until("what was read ahead is dropped", is_dropped);
        assert!(cached_bytes(dir.path()) >= hot * 9 / 10, "{engine}: the hot segment has gone");
        server.stop().unwrap();
    }
}
