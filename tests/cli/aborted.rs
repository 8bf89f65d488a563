//! Transactions meet compaction, retention, a deleted topic and the offline commands: whatever
//! happens to a log, readers of committed records see those and no others.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;

use ringlog_client::Isolation;
use ringlog_client::blocking::{Client, Producer};
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::io::sim::Prng;

use crate::remote::site::{Site, wait_until};
use crate::support::process::Server;

/// The journal would keep the cleaner from new segments for a while.
pub const EAGER_CLEANER: [&str; 2] = ["--compaction-interval=10ms", "--flush-method=fdatasync"];
const COMPACTED: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0"),
    ("delete.retention.ms", "0"),
];

/// A producer of the topic `t`, with this transactional id.
pub fn producer(server: &Server, id: &str) -> Producer {
    let client = Client::connect(&server.addresses[0]).unwrap();
    client.producer("t").transactional_id(id).open().unwrap()
}

/// Sends records such as `a1`, whose first letter is the key.
pub fn send(producer: &mut Producer, records: &str) {
    for record in records.split(' ') {
        producer.send((record[..1].to_owned(), record.to_owned())).unwrap();
    }
}

/// The records of the topic `t` up to the end for this isolation level.
pub fn read(server: &Server, isolation: Isolation) -> String {
    let client = Client::connect(&server.addresses[0]).unwrap();
    let consumer = client.consumer("t").isolation(isolation).stop_at_end().open().unwrap();
    consumer.map(|record| record.unwrap().text().to_string()).collect::<Vec<_>>().join(" ")
}

/// A commit is answered before its markers are written, so this waits for them.
#[track_caller]
pub fn assert_committed(server: &Server, records: &str) {
    wait_until(server, records, || {
        let found = read(server, Isolation::ReadCommitted);
        assert!(records.starts_with(&found), "{found}, not {records}:\n{}", server.log_text());
        found == records
    });
}

pub fn roll(server: &Server) {
    server.client().roll("t", 0).unwrap();
}

fn serve(site: &Site, configs: &[(&str, &str)]) -> Server {
    let server = site.serve_local("d", &EAGER_CLEANER);
    server.client().create_topic("t", 1, configs).unwrap();
    server
}

fn on_files(site: &Site, command: &str, flags: &[&str]) -> (i32, String) {
    let dir = site.path("d/t-0");
    let (code, out, error) = crate::run(&[&[command, dir.to_str().unwrap()], flags].concat());
    (code, out + &error)
}

/// Waits for a round of the cleaner that begins after the call, by compacting another topic.
fn await_cleaner(server: &Server) {
    let client = Client::connect(&server.addresses[0]).unwrap();
    client.ensure_topic("clock", 1, &COMPACTED).unwrap();
    for _ in 0..3 {
        let passes = server.lines("clock-0 compacted").len();
        client.producer("clock").open().unwrap().send(("k", "v")).unwrap();
        server.client().roll("clock", 0).unwrap();
        wait_until(server, "a pass ends", || server.lines("clock-0 compacted").len() > passes);
    }
}

#[test]
fn an_abort_in_the_active_segment_costs_no_committed_value_of_a_compacted_topic() {
    let site = Site::new();
    let server = serve(&site, &COMPACTED);
    let mut producer = producer(&server, "one");
    send(&mut producer, "a1 b1");
    producer.commit().unwrap();
    send(&mut producer, "a2");
    roll(&server);
    await_cleaner(&server);
    assert_eq!(read(&server, Isolation::ReadUncommitted), "a1 b1 a2");
    producer.abort().unwrap();
    send(&mut producer, "c1");
    producer.commit().unwrap();
    assert_committed(&server, "a1 b1 c1");
    await_cleaner(&server);
    assert_committed(&server, "a1 b1 c1");
    let (_, told) = on_files(&site, "compact", &["--dry-run", "--offset", "0"]);
    assert!(told.contains("offset 0 stays: the transaction from offset 3"), "{told}");
    roll(&server);
    wait_until(&server, "the aborted record is removed", || {
        read(&server, Isolation::ReadUncommitted) == "a1 b1 c1"
    });
}

/// Two producers with keys of their own interleave transactions, and segments roll inside them.
#[test]
fn compaction_during_transactions_keeps_the_last_committed_values_through_a_kill() {
    let (site, mut prng) = (Site::new(), Prng::new(3));
    let server = serve(&site, &COMPACTED);
    let mut producers = ["one", "two"].map(|id| (producer(&server, id), Vec::new()));
    let mut committed = Vec::new();
    let newest = |records: &mut dyn Iterator<Item = &str>| {
        let pairs = records.map(|record| (record[..1].to_owned(), record.to_owned()));
        pairs.collect::<std::collections::BTreeMap<_, _>>()
    };
    for step in 0..150 {
        let at = if step < 148 { prng.below(2) as usize } else { step % 2 };
        let (producer, open) = &mut producers[at];
        let key = [["a", "b", "c"], ["x", "y", "z"]][at][prng.below(3) as usize];
        open.push(format!("{key}{step}"));
        send(producer, open.last().unwrap());
        match if step < 148 { prng.below(6) } else { 0 } {
            0 => producer.commit().map(|()| committed.append(open)).unwrap(),
            1 => producer.abort().map(|()| open.clear()).unwrap(),
            2 => roll(&server),
            _ => {}
        }
        let found = if step % 10 == 9 { read(&server, Isolation::ReadCommitted) } else { continue };
        assert!(
            found.split_terminator(' ').all(|it| committed.iter().any(|one| one == it)),
            "{found}"
        );
    }
    drop(producers);
    wait_until(&server, "a pass ends", || !server.lines("t-0 compacted").is_empty());
    server.kill();
    let mut server = site.serve_local("d", &EAGER_CLEANER);
    roll(&server);
    let wanted = newest(&mut committed.iter().map(String::as_str));
    wait_until(&server, "only the newest committed values are left", || {
        let all = read(&server, Isolation::ReadUncommitted);
        all.split(' ').count() == wanted.len() && newest(&mut all.split(' ')) == wanted
    });
    assert!(server.stop().success());
    assert_eq!(on_files(&site, "verify", &[]).0, 0);
}

#[test]
fn a_transaction_whose_marker_is_compacted_away_is_not_reopened_by_a_scan() {
    let site = Site::new();
    let mut server = serve(&site, &[&COMPACTED[..], &[("segment.bytes", "4096")]].concat());
    let client = Client::connect(&server.addresses[0]).unwrap();
    let (mut plain, mut one) = (client.producer("t").open().unwrap(), producer(&server, "one"));
    // The padding keeps the cleaner from merging the segments, and so keeps the snapshot between.
    let [p, q] = ["p", "q"].map(|key| key.repeat(3000));
    send(&mut plain, &p);
    send(&mut one, "a1");
    roll(&server);
    one.commit().unwrap();
    assert_committed(&server, &format!("{p} a1"));
    send(&mut plain, &format!("{q} a2"));
    let marker_segment = site.path("d/t-0").join(file_name(2, FileKind::Log));
    wait_until(&server, "the marker is removed", || {
        send(&mut plain, "z1");
        roll(&server);
        let bytes = fs::read(&marker_segment).unwrap_or_default();
        let first = ringlog_engine::format::batch::scan(&bytes).next();
        first.is_some_and(|it| !it.header.is_control() || it.header.records_count == 0)
    });
    drop((plain, one));
    assert!(server.stop().success());
    for base in site.local_segments("d/t-0").into_iter().skip(1) {
        _ = fs::remove_file(site.path("d/t-0").join(file_name(base, FileKind::OffsetIndex)));
    }
    let server = site.serve_local("d", &[]);
    let found = read(&server, Isolation::ReadCommitted);
    assert!(found.ends_with("z1"), "{} bytes", found.len());
}

#[test]
fn a_transaction_whose_first_records_are_deleted_still_hides_the_rest() {
    let site = Site::new();
    let mut server = serve(&site, &[("file.delete.delay.ms", "0")]);
    let (mut open, mut other) = (producer(&server, "open"), producer(&server, "other"));
    send(&mut open, "a1");
    roll(&server);
    send(&mut open, "a2 a3");
    send(&mut other, "b1");
    other.commit().unwrap();
    server.client().delete_records("t", 0, 2).unwrap();
    wait_until(&server, "the segment is deleted", || site.local_segments("d/t-0") == [1]);
    assert_eq!(read(&server, Isolation::ReadCommitted), "");
    open.abort().unwrap();
    assert_committed(&server, "b1");
    drop((open, other));
    server.kill();
    server = site.serve_local("d", &[]);
    assert_committed(&server, "b1");
    assert!(server.stop().success());
    assert_eq!(on_files(&site, "verify", &[]).0, 0);
}

#[test]
fn a_topic_that_is_created_again_inside_a_transaction_gets_its_marker() {
    let site = Site::new();
    let server = serve(&site, &[]);
    let mut old = producer(&server, "one");
    send(&mut old, "a1");
    server.client().delete_topic("t").unwrap();
    server.client().create_topic("t", 1, &[]).unwrap();
    // Whether the client follows the topic or not, nothing of this transaction may stay open.
    _ = old.send(("a", "a2"));
    let mut new = producer(&server, "one");
    send(&mut new, "b1");
    new.commit().unwrap();
    assert_committed(&server, "b1");
}

/// Runs a command of the server that succeeds. Returns its standard output and standard error.
fn succeeds(server: &Server, command: &str) -> (String, String) {
    let args: Vec<&str> = command.split(' ').chain(["--server", &server.addresses[0]]).collect();
    let (code, out, error) = crate::run(&args);
    assert_eq!(code, 0, "{command}: {error}");
    (out, error)
}

/// The log has a record at offset 0, an open transaction at 1 and 2, and a record at 3.
fn with_open_transaction(site: &Site, id: &str) -> (Server, Producer) {
    let server = serve(site, &[]);
    let client = Client::connect(&server.addresses[0]).unwrap();
    let (mut plain, mut open) = (client.producer("t").open().unwrap(), producer(&server, id));
    send(&mut plain, "p1");
    send(&mut open, "a1 a2");
    send(&mut plain, "p2");
    (server, open)
}

#[test]
fn consume_says_when_an_open_transaction_holds_records_back() {
    let site = Site::new();
    let (server, mut open) = with_open_transaction(&site, "one");
    let consume = |flags| succeeds(&server, &format!("consume t{flags}"));
    for (flags, offsets) in [("", "1 to 3"), (" --until=3", "1 to 2"), (" --until=9", "1 to 3")] {
        let (out, error) = consume(flags);
        assert_eq!(out, "p1\n");
        assert!(error.contains(&format!("holds back offsets {offsets};")), "{flags}: {error}");
    }
    for flags in [" --until=1", " --count=1"] {
        assert_eq!(consume(flags), ("p1\n".to_owned(), String::new()), "{flags}");
    }
    open.abort().unwrap();
    assert_committed(&server, "p1 p2");
    assert_eq!(consume(""), ("p1\np2\n".to_owned(), String::new()));
}

#[test]
fn by_default_no_reader_gets_an_aborted_record_and_a_group_passes_it() {
    let site = Site::new();
    let (server, mut open) = with_open_transaction(&site, "one");
    let lag = || succeeds(&server, "groups g --json").0.parse::<serde_json::Value>().unwrap();
    assert_eq!(succeeds(&server, "consume t --group=g").0, "p1\n");
    assert_eq!(lag()["lag"], 3);
    open.abort().unwrap();
    assert_committed(&server, "p1 p2");
    assert_eq!(succeeds(&server, "consume t --group=g").0, "p2\n");
    assert_eq!(lag()["lag"], 0);
    let client = Client::connect(&server.addresses[0]).unwrap();
    assert_eq!(client.consumer("t").stop_at_end().open().unwrap().count(), 2);
}

#[test]
fn consume_may_start_between_the_last_stable_offset_and_the_end() {
    let site = Site::new();
    let (server, mut open) = with_open_transaction(&site, "one");
    let consume = |flag| succeeds(&server, &format!("consume t --isolation=read_committed {flag}"));
    assert_eq!(succeeds(&server, "consume t --isolation=read_uncommitted -gg -c2").0, "p1\na1\n");
    for flag in ["--offset=2", "--offset=4", "--group=g"] {
        assert_eq!(consume(flag).0, "", "{flag}");
    }
    let address = &server.addresses[0];
    let (code, _, error) =
        crate::run(&["consume", "t", "--isolation=read_committed", "-o5", "--server", address]);
    assert!(code == 1 && error.contains("the end of the log, which is 4"), "{error}");
    open.commit().unwrap();
    assert_committed(&server, "p1 a1 a2 p2");
    assert_eq!(consume("--group=g").0, "a2\np2\n");
}

#[test]
fn a_transactional_id_cannot_reverse_its_row() {
    let site = Site::new();
    let (server, _open) = with_open_transaction(&site, "job\u{202e}");
    let (out, _) = succeeds(&server, "groups --transactions");
    assert!(out.contains(r"job\u{202e} "), "{out}");
}

/// Leaves a stopped server with an aborted transaction in two segments, and then a committed one.
fn stopped_with_abort(site: &Site) {
    let mut server = serve(site, &[]);
    let mut producer = producer(&server, "one");
    send(&mut producer, "a1");
    roll(&server);
    send(&mut producer, "a2");
    producer.abort().unwrap();
    send(&mut producer, "b1");
    producer.commit().unwrap();
    assert_committed(&server, "b1");
    drop(producer);
    assert!(server.stop().success());
}

#[test]
fn verify_finds_a_missing_transaction_index_and_a_rebuild_restores_it() {
    let site = Site::new();
    stopped_with_abort(&site);
    let path = site.path("d/t-0").join(file_name(1, FileKind::TxnIndex));
    let written = fs::read(&path).unwrap();
    fs::remove_file(&path).unwrap();
    let (code, told) = on_files(&site, "verify", &[]);
    assert!(code != 0 && told.contains("no entry for the abort marker at offset 2"), "{told}");
    assert_eq!(on_files(&site, "index-rebuild", &[]).0, 0);
    assert_eq!(fs::read(&path).unwrap(), written);
}

#[test]
fn a_rebuild_keeps_the_abort_entries_that_the_log_no_longer_shows() {
    let lose_first_segment: fn(&Path) = |dir| {
        for (base, kind) in
            FileKind::ALL.map(|kind| (0, kind)).into_iter().chain([(1, FileKind::Snapshot)])
        {
            _ = fs::remove_file(dir.join(file_name(base, kind)));
        }
    };
    let damage_marker: fn(&Path) = |dir| {
        let path = dir.join(file_name(1, FileKind::Log));
        let bytes = fs::read(&path).unwrap();
        let marker = ringlog_engine::format::batch::scan(&bytes).nth(1).unwrap();
        let file = fs::File::options().write(true).open(&path).unwrap();
        file.write_all_at(b"rot", marker.pos as u64 + 62).unwrap();
    };
    for change in [lose_first_segment, damage_marker] {
        let site = Site::new();
        stopped_with_abort(&site);
        let path = site.path("d/t-0").join(file_name(1, FileKind::TxnIndex));
        let written = fs::read(&path).unwrap();
        change(&site.path("d/t-0"));
        assert_eq!(on_files(&site, "index-rebuild", &["--all"]).0, 0);
        assert_eq!(fs::read(&path).unwrap(), written);
    }
}

/// Several partitions are recovered on other threads, whose descriptors no shard can use.
#[test]
fn a_segment_whose_index_a_start_has_rebuilt_is_read_before_a_trusted_one() {
    let site = Site::new();
    stopped_with_abort(&site);
    let mut server = site.serve_local("d", &[]);
    roll(&server);
    let mut producer = producer(&server, "two");
    send(&mut producer, "c1");
    producer.commit().unwrap();
    assert_committed(&server, "b1 c1");
    roll(&server);
    drop(producer);
    for kind in [FileKind::OffsetIndex, FileKind::TxnIndex] {
        assert!(server.stop().success());
        fs::remove_file(site.path("d/t-0").join(file_name(1, kind))).unwrap();
        server = site.serve_local("d", &[]);
        assert_committed(&server, "b1 c1");
    }
}
