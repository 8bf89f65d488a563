//! `ringlog verify` and `ringlog cuts`, over files that a broker wrote and over files damaged on
//! purpose.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use ringlog::tools::findings::{Finding, Reporter};
use ringlog_engine::format::batch;
use serde_json::Value;
use tempfile::TempDir;

use super::server::TempServer;
use super::{golden, output_of, ringlog};
use crate::support::golden::copy_dir;

const LOG: &str = "00000000000000000000.log";

fn verify(dir: &Path, args: &[&str]) -> (i32, String, String) {
    output_of(&ringlog().arg("verify").arg(dir).args(args).output().expect("runs"))
}

/// All findings that `ringlog verify --json` prints for a directory.
fn findings(dir: &Path) -> Vec<Value> {
    let (code, stdout, stderr) = verify(dir, &["--json"]);
    let lines: Vec<Value> =
        stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let found: Vec<Value> =
        lines.iter().filter(|line| line["type"] == "finding").cloned().collect();
    assert_eq!(code, i32::from(!found.is_empty()), "{stderr}");
    let totals = lines.last().expect("totals");
    assert_eq!(totals["findings"].as_u64(), Some(found.len() as u64));
    found
}

fn copy(state: &str) -> (TempDir, PathBuf) {
    let dir = tempfile::tempdir().expect("a directory");
    let to = dir.path().join("d");
    copy_dir(&golden(state), &to);
    (dir, to)
}

#[test]
fn what_a_broker_wrote_is_sound() {
    for state in ["clean", "killed"] {
        let (code, stdout, stderr) = verify(&golden(state), &[]);
        assert_eq!(code, 0, "{state}: {stdout}{stderr}");
        assert!(stdout.contains("partitions: 12, segments: 2"), "{stdout}");
    }
}

/// A node that is both broker and controller also keeps its votes and the cluster's metadata in
/// this directory.
#[test]
fn the_files_of_a_controller_are_in_their_place() {
    let (_dir, to) = copy("clean");
    let meta = to.join("__cluster_metadata-0");
    copy_dir(&to.join("gold-shapes-0"), &meta);
    let batches = fs::read(meta.join(LOG)).expect("a log");
    let snapshot = meta.join("00000000000000000007-0000000003.checkpoint");
    for path in [
        &to.join("bootstrap.checkpoint"),
        &snapshot,
        &meta.join("00000000000000000001-0000000001.checkpoint.deleted"),
        &meta.join("00000000000000000009-0000000003-123.checkpoint.part"),
    ] {
        fs::write(path, &batches).expect("written");
    }
    fs::write(meta.join("quorum-state"), "{\"leaderId\":1}").expect("written");
    assert_eq!(findings(&to), Vec::<Value>::new());
    let mut broken = batches;
    broken[40] ^= 1;
    fs::write(&snapshot, broken).expect("written");
    let found = findings(&to);
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0]["path"], snapshot.display().to_string());
    assert!(found[0]["next_step"].as_str().expect("text").contains("leave it"), "{found:?}");
}

/// KRaft starts its metadata log at a snapshot, which may lie in the middle of a segment.
#[test]
fn the_epochs_of_a_metadata_log_may_begin_at_its_snapshot() {
    let (_dir, to) = copy("clean");
    let meta = to.join("__cluster_metadata-0");
    copy_dir(&to.join("gold-shapes-0"), &meta);
    let epochs = meta.join("leader-epoch-checkpoint");
    let text = fs::read_to_string(&epochs).expect("epochs");
    fs::write(&epochs, text.replacen(" 0\n", " 1\n", 1)).expect("written");
    assert_eq!(findings(&to).len(), 1, "without a snapshot, the first epoch is missing");
    let snapshot = meta.join("00000000000000000001-0000000000.checkpoint");
    fs::copy(meta.join(LOG), snapshot).expect("copied");
    assert_eq!(findings(&to), Vec::<Value>::new());
}

#[test]
fn rebuilt_indexes_are_as_sound() {
    let (_dir, to) = copy("clean");
    for entry in fs::read_dir(golden("rebuilt")).expect("listed") {
        let entry = entry.expect("readable");
        if entry.file_type().expect("a type").is_dir() {
            copy_dir(&entry.path(), &to.join(entry.file_name()));
        }
    }
    assert_eq!(findings(&to), Vec::<Value>::new());
}

/// All files below a directory, with their contents.
fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut all = BTreeMap::new();
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("readable").path();
        match path.is_dir() {
            true => all.extend(contents(&path)),
            false => drop(all.insert(path.clone(), fs::read(&path).expect("readable"))),
        }
    }
    all
}

/// A torn tail, a flipped bit, a bad index and a foreign file are each reported with file, place,
/// effect and next step.
#[test]
fn each_fault_is_reported_with_its_effect_and_next_step() {
    let (_dir, to) = copy("killed");
    let at = |topic: &str, name: &str| to.join(format!("gold-{topic}-0")).join(name);
    let points = to.join("recovery-point-offset-checkpoint");
    fs::write(&points, "0\n1\ngold-segments 0 480\n").expect("written");

    let torn = at("zstd", LOG);
    let bytes = fs::read(&torn).expect("a log");
    let last = batch::scan(&bytes).last().expect("batches");
    let (last_pos, last_base) = (last.pos, last.header.base_offset);
    fs::write(&torn, &bytes[..bytes.len() - 5]).expect("written");

    let flipped = at("segments", LOG);
    let mut bytes = fs::read(&flipped).expect("a log");
    let found: Vec<_> = batch::scan(&bytes).map(|found| (found.pos, found.header)).collect();
    bytes[found[1].0 + 70] ^= 1;
    fs::write(&flipped, &bytes).expect("written");

    let index = at("producers", "00000000000000000000.index");
    let mut bytes = fs::read(&index).expect("an index");
    bytes[7] ^= 1; // changes the position in an index entry
    fs::write(&index, &bytes).expect("written");

    let foreign = at("gzip", "notes.txt");
    fs::write(&foreign, "mine").expect("written");

    let before = contents(&to);
    let found_now = findings(&to);
    let of = |path: &Path| {
        let mut of = found_now.iter().filter(|f| f["path"] == path.display().to_string());
        let one = of.next().unwrap_or_else(|| panic!("{}: {found_now:?}", path.display()));
        assert!(of.next().is_none(), "one finding a fault");
        assert!(!one["effect"].as_str().expect("text").is_empty());
        one
    };
    assert_eq!(of(&torn)["kind"], "torn tail");
    assert_eq!(of(&torn)["position"], last_pos);
    assert_eq!(of(&torn)["first_offset"], last_base);
    assert_eq!(of(&flipped)["kind"], "damage");
    assert_eq!(of(&flipped)["position"], found[1].0);
    assert_eq!(of(&flipped)["first_offset"], found[1].1.base_offset);
    assert_eq!(of(&flipped)["next_offset"], found[2].1.base_offset);
    assert_eq!(of(&index)["kind"], "offset index");
    let next = of(&index)["next_step"].as_str().expect("text").to_owned();
    assert!(next.contains("ringlog index-rebuild ") && next.contains("gold-producers-0"), "{next}");
    assert_eq!(of(&foreign)["kind"], "foreign file");
    // Readers had seen the batch that is now torn, so the high watermark lies past the log's end.
    assert_eq!(of(&to.join("replication-offset-checkpoint"))["kind"], "log end");
    assert_eq!(found_now.len(), 5, "{found_now:?}");

    let (code, stdout, stderr) = verify(&to, &[]);
    assert_eq!(code, 1);
    assert!(stderr.contains("5 findings"), "{stderr}");
    for word in ["torn tail", "damage", "offset index", "foreign file", "  effect  ", "  next    "]
    {
        assert!(stdout.contains(word), "{word}: {stdout}");
    }
    let (code, _, _) = verify(&to, &["--no-such-flag"]);
    assert_eq!(code, 2, "wrong usage");
    assert_eq!(contents(&to), before, "nothing is repaired without being asked for");
}

/// If a file keeps the server from starting, `verify` says so first.
#[test]
fn verify_finds_what_keeps_the_server_from_starting() {
    // Other checkpoints are left out: after a clean stop, the server regenerates them.
    let names = [
        "log-start-offset-checkpoint",
        "meta.properties",
        "ringlog-topics.toml",
        "ringlog-producer-ids.toml",
    ];
    for name in names {
        let (_dir, to) = copy("clean");
        fs::write(to.join(name), "version=7\n").expect("written");
        let found = findings(&to);
        let path = to.join(name).display().to_string();
        let of = found.iter().find(|found| found["path"] == path).expect(name);
        let effect = of["effect"].as_str().expect("text");
        assert!(effect.contains("server does not start"), "{name}: {effect}");
        let mut serve = ringlog();
        serve.args(["serve", "--listen", "127.0.0.1:0", "--shards", "1", "--data-dir"]).arg(&to);
        let (code, _, stderr) = output_of(&serve.output().expect("it ends"));
        assert_eq!(code, 1, "{name}: {stderr}");
        assert!(stderr.lines().any(|line| line.contains(name)), "{name}: {stderr}");
    }
}

/// A server may have ten thousand partitions. The bytes read to verify them grow with their number,
/// not with its square.
#[test]
fn many_partitions_cost_no_reading_of_the_checkpoints_for_each() {
    struct Nobody;
    impl Reporter for Nobody {
        fn finding(&mut self, finding: Finding) {
            panic!("{finding:?}");
        }
        fn note(&mut self, _: &Path, _: String) {}
        fn progress(&mut self, _: u64) {}
    }
    const PARTITIONS: usize = 500;
    let dir = tempfile::tempdir().expect("a directory");
    let metadata = fs::read(golden("clean/gold-zstd-0/partition.metadata")).expect("readable");
    let mut rows = String::new();
    for index in 0..PARTITIONS {
        let partition = dir.path().join(format!("many-{index}"));
        fs::create_dir(&partition).expect("made");
        fs::write(partition.join(LOG), "").expect("written");
        fs::write(partition.join("partition.metadata"), &metadata).expect("written");
        rows += &format!("many {index} 0\n");
    }
    let checkpoint = format!("0\n{PARTITIONS}\n{rows}");
    fs::write(dir.path().join("recovery-point-offset-checkpoint"), &checkpoint).expect("written");
    let bytes_read = || {
        let told = fs::read_to_string("/proc/thread-self/io").expect("the kernel counts");
        let line = told.lines().find_map(|line| line.strip_prefix("rchar: ")).expect("a count");
        line.parse::<usize>().expect("a number")
    };
    let before = bytes_read();
    let totals = ringlog::tools::verify::run(dir.path(), &mut Nobody).expect("sound");
    let read = bytes_read() - before;
    assert_eq!(totals.partitions, PARTITIONS as u64);
    let once = checkpoint.len() + PARTITIONS * metadata.len();
    assert!(read < 3 * once, "{read} bytes read where {once} lie");
}

/// A running server removes the files of a deleted topic one by one. Missing files in such a
/// directory are no fault.
#[test]
fn a_directory_on_its_way_out_is_not_looked_into() {
    let (_dir, to) = copy("clean");
    let gone = to.join("gold-zstd-0.0123456789abcdef0123456789abcdef-delete");
    fs::rename(to.join("gold-zstd-0"), &gone).expect("renamed");
    for name in ["partition.metadata", "00000000000000000000.index"] {
        fs::remove_file(gone.join(name)).expect("removed");
    }
    let (code, stdout, stderr) = verify(&to, &[]);
    assert_eq!(code, 0, "{stdout}{stderr}");
    assert!(stdout.contains("partitions: 11,"), "{stdout}");
}

/// The kinds of findings after one file was changed. Also checks that `verify` leaves the file
/// alone.
fn finding_of(topic: &str, name: &str, change: impl FnOnce(&mut Vec<u8>)) -> Vec<String> {
    let (_dir, to) = copy("clean");
    let dir = to.join(format!("gold-{topic}-0"));
    let path = dir.join(name);
    let mut bytes = fs::read(&path).unwrap_or_default();
    change(&mut bytes);
    fs::write(&path, &bytes).expect("written");
    let found = findings(&dir);
    assert_eq!(fs::read(&path).expect("still there"), bytes);
    found.iter().map(|found| found["kind"].as_str().expect("text").to_owned()).collect()
}

type Change = fn(&mut Vec<u8>);

#[test]
fn faults_of_every_derived_file_are_found() {
    let index = "00000000000000000000.index";
    let times = "00000000000000000000.timeindex";
    let cases: [(&str, &str, Change, &[&str]); 13] = [
        ("segments", index, |b| b.truncate(b.len() - 3), &["offset index"]),
        ("segments", index, |b| b[6] = 0x7f, &["offset index"]),
        ("segments", index, |b| b.extend([0; 8]), &["offset index"]),
        ("segments", index, |b| b.copy_within(0..8, 8), &["offset index"]),
        ("segments", times, |b| b.truncate(b.len() - 12), &["time index"]),
        ("segments", times, |b| b[7] ^= 1, &["time index"]),
        ("segments", times, |b| b.extend([0x7f; 12]), &["time index"]),
        ("transactions", "00000000000000000011.txnindex", |b| b[25] ^= 1, &["transaction index"]),
        ("transactions", "00000000000000000011.txnindex", |b| b.push(0), &["transaction index"]),
        ("segments", "00000000000000000080.snapshot", |b| b[9] ^= 1, &["producer snapshot"]),
        (
            "segments",
            "00000000000000000900.snapshot",
            |b| {
                b.extend([0, 1, 0x48, 0x67, 0x4b, 0xc7, 0, 0, 0, 0]);
            },
            &["producer snapshot"],
        ),
        ("shapes", "leader-epoch-checkpoint", |b| b[6] = b'9', &["leader epochs"]),
        ("shapes", "partition.metadata", |b| b.truncate(14), &["partition metadata"]),
    ];
    for (topic, name, change, kinds) in cases {
        assert_eq!(finding_of(topic, name, change), kinds, "{topic} {name}");
    }
}

#[test]
fn faults_of_order_and_records_are_found() {
    let twice = |bytes: &mut Vec<u8>| {
        let last = batch::scan(bytes).last().expect("batches").bytes.to_vec();
        bytes.extend(last);
    };
    assert_eq!(finding_of("segments", "00000000000000000480.log", twice), ["offset order"]);
    // The checksum is right, but the records are not.
    let records = |bytes: &mut Vec<u8>| {
        let (pos, len) = batch::scan(bytes).map(|f| (f.pos, f.bytes.len())).nth(1).expect("two");
        bytes[pos + 61] ^= 2;
        batch::reseal(&mut bytes[pos..pos + len]).expect("whole");
    };
    assert_eq!(finding_of("segments", LOG, records), ["records"]);
    let jump = |bytes: &mut Vec<u8>| {
        let pos = batch::scan(bytes).nth(1).expect("two").pos;
        bytes[pos + 5] = 1; // moves the base offset ahead by 65536
    };
    let found = finding_of("producers", "00000000000000000180.log", jump);
    assert!(found.iter().filter(|kind| *kind == "offset order").count() >= 1, "{found:?}");
}

/// `verify` reports every damaged log of the golden files, and `dump` reaches the end of each.
#[test]
fn torn_logs_are_found_and_dumped_to_their_end() {
    for entry in fs::read_dir(golden("torn")).expect("listed") {
        let entry = entry.expect("readable");
        if !entry.file_type().expect("a type").is_dir() {
            continue;
        }
        let (_dir, to) = copy("clean");
        fs::remove_file(to.join(".kafka_cleanshutdown")).expect("removed");
        let partition = to.join(entry.file_name());
        for log in fs::read_dir(entry.path()).expect("listed") {
            let log = log.expect("readable");
            fs::copy(log.path(), partition.join(log.file_name())).expect("copied");
            if log.path().extension().is_some_and(|e| e == "log") {
                let dump = ringlog().arg("dump").arg(log.path()).output().expect("runs");
                let (_, stdout, stderr) = output_of(&dump);
                assert!(stderr.contains("logs: 1"), "{stderr}");
                assert!(stdout.lines().count() > 2);
            }
        }
        let found = findings(&partition);
        let logs = found.iter().filter(|f| f["path"].as_str().is_some_and(|p| p.ends_with(".log")));
        // Zeros at the end are no fault: preallocated files end like this.
        let zeros = verify(&partition, &[]).1.contains("bytes of zeros, preallocated");
        assert!(logs.count() >= 1 || zeros, "{:?}: {found:?}", entry.file_name());
    }
}

#[test]
fn the_padding_of_a_direct_write_gets_no_note() {
    let (_dir, to) = copy("clean");
    fs::remove_file(to.join(".kafka_cleanshutdown")).expect("removed");
    let partition = to.join("gold-gzip-0");
    let log = partition.join("00000000000000000000.log");
    let log = fs::File::options().write(true).open(log).expect("opened");
    let padded = log.metadata().expect("a size").len().next_multiple_of(4096);
    for (len, has_note) in [(padded, false), (padded + 4096, true)] {
        log.set_len(len).expect("extended");
        let (code, said, _) = verify(&partition, &[]);
        assert_eq!((code, said.contains("bytes of zeros")), (0, has_note), "{said}");
    }
}

#[test]
fn cuts_are_listed_and_removed_on_demand() {
    let (_dir, to) = copy("clean");
    let partition = to.join("gold-segments-0");
    let log = fs::read(partition.join(LOG)).expect("a log");
    let torn = partition.join("cut-00000000000000000480-4096-short");
    fs::write(&torn, &log[7..200]).expect("written");
    let whole = partition.join("cut-00000000000000000560-0-behind");
    fs::write(&whole, &log).expect("written");
    let other = to.join("gold-zstd-0").join("cut-00000000000000000000-12-header-3");
    fs::write(&other, [0; 10]).expect("written");

    let cuts = |args: &[&str]| {
        let mut command = ringlog();
        output_of(&command.current_dir(&to).arg("cuts").args(args).output().expect("runs"))
    };
    let (code, stdout, _) = cuts(&["list", "."]);
    assert_eq!(code, 0);
    assert!(stdout.contains("193 B, from position 4096 of segment 480"), "{stdout}");
    let (_, stdout, _) = cuts(&["list", "gold-segments-0", "--json"]);
    let lines: Vec<Value> =
        stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!((lines.len(), &lines[1]["batches"]), (2, &batch::scan(&log).count().into()));
    assert_eq!(lines[1]["next_offset"], 80);
    assert_eq!(findings(&to), Vec::<Value>::new(), "they are no fault");

    let name = "gold-segments-0/cut-00000000000000000560-0-behind";
    let (code, _, stderr) = cuts(&["remove", "gold-zstd-0", "--file", name]);
    assert!(code == 1 && whole.exists(), "{stderr}");
    let (code, stdout, _) = cuts(&["remove", "gold-segments-0", "--file", name]);
    assert!(code == 0 && stdout.contains("files removed: 1"), "{stdout}");
    assert!(!whole.exists() && torn.exists());
    assert_eq!(cuts(&["remove", "."]).0, 0);
    assert!(!torn.exists() && !other.exists());
    assert_eq!(fs::read(partition.join(LOG)).expect("a log"), log);
}

/// `verify` finds no fault in a server's own directory, neither while it runs nor after recovery.
/// After a kill a torn tail is possible. Offline commands refuse to change the directory of a
/// running server.
#[test]
fn a_servers_own_directory_is_sound_while_it_runs_and_after_a_kill() {
    let mut server = TempServer::start();
    let dir = server.path("data");
    server.ok(&["topic", "create", "t", "--config", "segment.bytes=1048588"]);
    let lines: String = (0..60_000).map(|number| format!("line {number} of many\n")).collect();
    for codec in ["none", "zstd"] {
        let args = ["produce", "t", "--compression", codec];
        assert_eq!(server.fed(&args, lines.as_bytes()).0, 0);
    }
    assert_eq!(findings(&dir), Vec::<Value>::new(), "running");
    let (code, _, stderr) =
        output_of(&ringlog().arg("index-rebuild").arg(dir.join("t-0")).output().expect("runs"));
    assert!(code == 1 && stderr.contains("stop the server first"), "{stderr}");
    let mut explored = ringlog();
    explored.arg("explore").arg(dir.join("t-0")).args(["--lookup", "70000"]);
    assert!(output_of(&explored.output().expect("runs")).1.contains("found: batch "));
    server.kill();
    let after_kill = findings(&dir);
    assert!(after_kill.iter().all(|found| found["kind"] == "torn tail"), "{after_kill:?}");
    server.restart();
    assert_eq!(findings(&dir), Vec::<Value>::new(), "recovered");
}

/// Only the partition with an unreadable file is offline, and the error names the file. A FIFO is
/// not opened for reading, because that would block for ever.
#[test]
fn a_fifo_in_place_of_a_file_blocks_neither_verify_nor_the_server() {
    let mut server = TempServer::start();
    for topic in ["good", "bad"] {
        server.ok(&["topic", "create", topic]);
        assert_eq!(server.fed(&["produce", topic], b"a line\n").0, 0);
    }
    server.kill();
    let dir = server.path("data");
    for name in ["partition.metadata", "00000000000000000000.index"] {
        let path = dir.join("bad-0").join(name);
        let _ = fs::remove_file(&path);
        assert!(std::process::Command::new("mkfifo").arg(&path).status().expect("runs").success());
    }
    let found = findings(&dir);
    let unread = found.iter().filter(|f| f["fault"].as_str().unwrap().contains("regular file"));
    assert_eq!(unread.count(), 2, "{found:?}");
    server.restart();
    assert_eq!(server.ok(&["consume", "good"]), "a line\n");
    let (code, _, error) = server.run(&["consume", "bad"]);
    assert_eq!(code, 1);
    assert!(error.contains("bad-0/partition.metadata"), "{error}");
}

/// Missing files are found, too. A time index can be rebuilt. A missing log in the middle is a
/// loss, and the finding gives its offsets.
#[test]
fn missing_files_are_found() {
    let (_dir, to) = copy("clean");
    let dir = to.join("gold-segments-0");
    let mut bases: Vec<String> = fs::read_dir(&dir)
        .expect("a directory")
        .filter_map(|e| {
            e.expect("one").file_name().to_str()?.strip_suffix(".log").map(str::to_owned)
        })
        .collect();
    bases.sort();
    let (gone, next) = (&bases[3], &bases[4]);
    fs::remove_file(dir.join(format!("{}.timeindex", bases[1]))).expect("removed");
    fs::remove_file(dir.join(format!("{gone}.log"))).expect("removed");
    let found = findings(&to);
    let kinds: Vec<_> = found.iter().map(|found| found["kind"].as_str().unwrap()).collect();
    assert_eq!(kinds, ["time index", "damage"], "{found:?}");
    assert!(found[0]["next_step"].as_str().unwrap().contains("index-rebuild"), "{found:?}");
    assert!(found[1]["path"].as_str().unwrap().ends_with(&format!("{gone}.log")), "{found:?}");
    let offsets =
        [&found[1]["first_offset"], &found[1]["next_offset"]].map(|o| o.as_i64().unwrap());
    assert_eq!(offsets, [gone.parse::<i64>().unwrap(), next.parse::<i64>().unwrap()]);
    let rebuild = ringlog().arg("index-rebuild").arg(&dir).output().expect("runs");
    assert_eq!(output_of(&rebuild).0, 0, "{rebuild:?}");
    let kinds: Vec<_> = findings(&to).iter().map(|found| found["kind"].clone()).collect();
    assert_eq!(kinds, ["damage"]);
}
