//! Workload files and `soak`: every record is checked, and the verdict says what happened when.

use std::cell::RefCell;
use std::fs;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ringlog_engine::format::batch::{self, BatchRef, Codec, HEADER_LEN, LENGTH_PREFIX};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::record;
use ringlog_wire::protocol::api::{Api, BODY_AT, Message};
use ringlog_wire::protocol::fetch::FetchResponse;
use ringlog_wire::protocol::produce::BATCHES_AT;
use ringlog_wire::protocol::topics::CreateResponse;
use serde_json::{Value, json};

use crate::process::Server;

const BENCH: &str = env!("CARGO_BIN_EXE_ringlog-bench");
const WORKLOAD: &str = "\
name: two topics
topics: 2
partitionsPerTopic: 5
messageSize: 100
producersPerTopic: 3
producerRate: 4000
subscriptionsPerTopic: 2
consumerPerSubscription: 2
keyDistributor: KEY_ROUND_ROBIN
consumerBacklogSizeGB: 0
testDurationMinutes: 15
";

/// A directory with `w.yaml`, which is [`WORKLOAD`] after one replacement.
pub fn folder(from: &str, to: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    fs::write(dir.path().join("w.yaml"), WORKLOAD.replace(from, to)).unwrap();
    dir
}

pub fn bench(dir: &Path, words: &str) -> Output {
    let words = words.split(' ').chain(["--smoke", "--dir", "."]);
    Command::new(BENCH).args(words).current_dir(dir).output().unwrap()
}

/// All that a command printed, on one line.
pub fn said(output: &Output) -> String {
    let text = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub fn measure(dir: &Path, words: &str) -> Value {
    let output = bench(dir, &format!("{words} --json"));
    assert!(output.status.success(), "{words}: {}", said(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

pub fn timeline(result: &Value) -> &Value {
    &result["rows"][0]["row"]["timeline"]
}

fn sum(periods: &Value, pointer: &str) -> u64 {
    periods
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it.pointer(pointer).unwrap().as_u64().unwrap())
        .sum()
}

pub fn assert_has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} are not all in: {text}");
}

/// Starts a server, and returns the address that it prints behind `label`.
pub fn serve(dir: &Path, flags: &str, label: &str) -> (Server, String) {
    let mut command = Command::new(BENCH);
    command.args(["__serve", "--listen", "127.0.0.1:0", "--fetch-path", "sendfile"]);
    command.args(flags.split(' ')).arg("--data-dir").arg(dir.join("data"));
    let mut server = Server::spawn_command(command, &dir.join("server.log"), |_| {});
    let at = server.printed_after(label);
    (server, at)
}

#[test]
fn every_subscription_reads_a_backlog_and_the_rest_in_both_protocols() {
    let dir = folder("", "");
    let (_server, at) = serve(dir.path(), "--shards 2 --kafka 127.0.0.1:0", "kafka on ");
    for (name, target) in
        [("native", "--shards 2 --tls".into()), ("kafka", format!("--kafka {at}"))]
    {
        let words = format!("run w.yaml {target} --clients 2 --duration 1 --backlog 600KiB");
        let result = measure(dir.path(), &format!("{words} --out {name}"));
        let (row, timeline) = (&result["rows"][0]["row"], timeline(&result));
        let phases = timeline["phases"].as_array().unwrap();
        let names: Vec<&str> = phases.iter().map(|it| it["phase"].as_str().unwrap()).collect();
        assert_eq!(names, ["warm-up", "backlog-builds", "backlog-drains", "tailing"]);
        assert!(phases[1]["backlog"].as_u64() >= Some(6144), "{}", phases[1]);
        assert!(phases[2]["read"]["records"].as_u64() > Some(5000), "{}", phases[2]);
        assert_eq!(timeline["checked"], row["records"]);
        assert!(!row["flags"].to_string().contains("not committed"), "{}", row["flags"]);
        let out = dir.path().join(name);
        let theirs: Value =
            serde_json::from_slice(&fs::read(out.join("openmessaging.json")).unwrap()).unwrap();
        assert_eq!((&theirs["workload"], &theirs["partitions"]), (&json!("two topics"), &json!(5)));
        assert_eq!(theirs.as_object().unwrap().len(), 62, "the fields of TestResult");
        assert!(theirs["publishRate"][0].as_f64() > Some(0.0), "{theirs}");
        assert!(theirs["aggregatedEndToEndLatencyQuantiles"]["100.0"].as_f64() > Some(0.0));
        let chart = fs::read_to_string(out.join("throughput.svg")).unwrap();
        assert!(chart.contains("over time") && chart.contains("class=\"band\""), "{chart}");
    }
}

/// Reads a request or a response.
fn read_frame(mut from: &TcpStream) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; 4];
    from.read_exact(&mut frame)?;
    let len = u32::from_be_bytes(frame[..4].try_into().unwrap());
    from.take(len.into()).read_to_end(&mut frame)?;
    Ok(frame)
}

/// Soaks a server behind a proxy, which lets `change` alter each request and each response.
fn soak_through(change: impl Fn(&mut Vec<u8>, bool) + Send + Sync + 'static) -> (bool, String) {
    let (dir, listener) = (folder("", ""), TcpListener::bind("127.0.0.1:0").unwrap());
    let (proxy, change) = (listener.local_addr().unwrap(), Arc::new(change));
    let flags = format!("--shards 1 --advertise {proxy}");
    let (_server, at) = serve(dir.path(), &flags, "listening on ");
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(&at).unwrap();
            let back = (server.try_clone().unwrap(), client.try_clone().unwrap(), false);
            for (from, mut to, is_request) in [(client, server, true), back] {
                let change = change.clone();
                std::thread::spawn(move || -> io::Result<()> {
                    loop {
                        let mut frame = read_frame(&from)?;
                        change(&mut frame, is_request);
                        let len = frame.len() as u32 - 4;
                        frame[..4].copy_from_slice(&len.to_be_bytes());
                        to.write_all(&frame)?;
                    }
                });
            }
        }
    });
    let load = "--rate 4000 --batch 4 --connections 2 --partitions 3 --duration 1";
    let output = bench(dir.path(), &format!("soak --server {proxy} {load}"));
    (output.status.success(), said(&output))
}

/// Rebuilds a batch with `copies` copies of its first record.
fn with_copies(bytes: &[u8], copies: usize) -> Vec<u8> {
    let (header, mut builder) = (batch::verify(bytes).unwrap(), BatchBuilder::new());
    for (at, record) in record::records(&bytes[HEADER_LEN..], &header).enumerate() {
        let record = record.unwrap();
        for _ in 0..if at == 0 { copies } else { 1 } {
            builder.append(record.key, record.value, &[], record.timestamp);
        }
    }
    builder.finish(Codec::None, None).unwrap().to_vec()
}

#[test]
fn a_record_that_a_proxy_drops_or_doubles_fails_the_run() {
    for (copies, fault) in [(0, "a record was lost"), (2, "a record was repeated"), (1, "")] {
        let (produced, commits) = (AtomicUsize::new(0), Arc::new(AtomicUsize::new(0)));
        let counted = commits.clone();
        let (succeeded, text) = soak_through(move |frame, is_request| {
            counted.fetch_add(usize::from(frame[4] == Api::Groups.to_wire()), SeqCst);
            let is_produce = is_request && frame[4] == Api::Produce.to_wire();
            if is_produce && produced.fetch_add(1, SeqCst) == 40 {
                *frame =
                    [&frame[..BATCHES_AT], &with_copies(&frame[BATCHES_AT..], copies)].concat();
            }
        });
        assert_eq!(succeeded, fault.is_empty(), "{text}");
        assert_eq!(text.contains("once and in order"), fault.is_empty(), "{text}");
        assert!(text.contains(fault) && commits.load(SeqCst) > 0, "{text}");
    }
}

#[test]
fn a_batch_that_keeps_its_offsets_and_loses_its_records_fails_the_run() {
    let (succeeded, text) = soak_through(|frame, is_request| {
        if is_request || frame[4] != Api::Fetch.to_wire() {
            return;
        }
        let mut response = FetchResponse::parse(&frame[BODY_AT..]).unwrap();
        let empty = |found: BatchRef<'_>| {
            let (mut bytes, mut header) = (vec![0; HEADER_LEN], found.header);
            (header.records_count, header.batch_length) = (0, (HEADER_LEN - LENGTH_PREFIX) as i32);
            batch::write_header(&mut bytes, &header)
                .and_then(|()| batch::reseal(&mut bytes))
                .unwrap();
            bytes
        };
        let emptied: Vec<Vec<u8>> = response
            .parts
            .iter()
            .map(|it| batch::scan(it.bytes).flat_map(empty).collect())
            .collect();
        for (part, bytes) in response.parts.iter_mut().zip(&emptied) {
            (part.bytes, part.head.len) = (bytes, bytes.len() as u32);
        }
        let mut changed = frame[..BODY_AT].to_vec();
        response.encode(&mut changed).unwrap();
        *frame = changed;
    });
    assert!(!succeeded && text.contains("a record was lost"), "{text}");
}

#[test]
fn records_that_arrive_in_another_partition_fail_the_run() {
    // Each partition gets the records of the next one, so all sequences are whole.
    let handles = Mutex::new(Vec::new());
    let (succeeded, text) = soak_through(move |frame, is_request| {
        let mut handles = handles.lock().unwrap();
        if !is_request && frame[4] == Api::CreateTopic.to_wire() {
            let made = CreateResponse::parse(&frame[BODY_AT..]).unwrap();
            *handles = made.partitions.iter().map(|it| it.handle.0.to_be_bytes()).collect();
        } else if is_request && frame[4] == Api::Produce.to_wire() {
            let own = &mut frame[BODY_AT..BODY_AT + 4];
            let at = handles.iter().position(|handle| handle == own).unwrap();
            own.copy_from_slice(&handles[(at + 1) % handles.len()]);
        }
    });
    assert!(!succeeded && text.contains("not sent to this partition"), "{text}");
}

/// Waits until the server in `dir` has this many MiB of the benchmark's records.
fn await_records(dir: &Path, mib: usize, has_ended: impl Fn() -> bool) {
    let logged = || {
        let dirs = fs::read_dir(dir.join("data")).unwrap().flatten();
        let logs = dirs.filter(|it| it.file_name().to_string_lossy().starts_with("bench-"));
        let read = |it: fs::DirEntry| fs::read(it.path().join(format!("{:020}.log", 0))).ok();
        // Preallocated zeros do not count.
        logs.filter_map(read).flatten().filter(|byte| *byte != 0).count()
    };
    while logged() < mib << 20 && !has_ended() {
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn signal(name: &str, to: &Child) {
    let kill = format!("kill -{name} {}", to.id());
    assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
}

#[test]
fn a_soak_survives_a_logout_under_nohup_and_keeps_its_page_when_it_is_stopped() {
    let dir = folder("", "");
    let (_server, at) = serve(dir.path(), "--shards 1", "listening on ");
    let words = format!("soak --server {at} --rate 2000 --duration 10m --out out --smoke --dir .");
    let mut command = Command::new("nohup");
    command.arg(BENCH).args(words.split(' ')).current_dir(dir.path());
    let run = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let run = RefCell::new(run);
    let has_ended = || run.borrow_mut().try_wait().unwrap().is_some();
    await_records(dir.path(), 1, has_ended);
    signal("HUP", &run.borrow());
    await_records(dir.path(), 3, has_ended);
    assert!(!has_ended());
    signal("TERM", &run.borrow());
    let text = said(&run.into_inner().wait_with_output().unwrap());
    assert_has(&text, &["Ended early", "a signal stopped the run"]);
    assert!(dir.path().join("out/throughput.svg").exists(), "{text}");
}

#[test]
fn a_terminals_ctrl_c_keeps_the_result_of_a_soak() {
    let dir = folder("", "");
    fs::create_dir(dir.path().join("data")).unwrap();
    let words = "soak --rate 2000 --duration 10m --flags=--flush=os --out out --smoke --dir data";
    let mut command = Command::new(BENCH);
    command.args(words.split(' ')).current_dir(dir.path()).process_group(0);
    let mut run = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let has_records = "find data -name '*.log' -path '*/bench-*' -size +1024k | grep -q .";
    let shell = |script: &str| {
        let output = Command::new("bash").args(["-c", script]).current_dir(dir.path()).output();
        output.unwrap().status.success()
    };
    while !shell(has_records) && run.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(100));
    }
    assert!(shell(&format!("kill -INT -- -{}", run.id())));
    let text = said(&run.wait_with_output().unwrap());
    assert_has(&text, &["Ended early", "a signal stopped the run"]);
    assert!(dir.path().join("out/throughput.svg").exists(), "{text}");
}

#[test]
fn a_pause_of_the_server_shows_in_the_series_and_in_the_tail() {
    let dir = folder("keyDistributor: KEY_ROUND_ROBIN", "warmupDurationMinutes: 0");
    let (server, at) = serve(dir.path(), "--shards 1", "listening on ");
    let words = format!("run w.yaml --server {at} --rate 25000 --duration 5");
    let result = std::thread::scope(|scope| {
        let run = scope.spawn(|| measure(dir.path(), &words));
        await_records(dir.path(), 1, || run.is_finished());
        server.signal("STOP");
        std::thread::sleep(Duration::from_secs(2));
        server.signal("CONT");
        run.join().unwrap()
    });
    let intervals = timeline(&result)["intervals"].as_array().unwrap();
    let is_paused = |it: &&Value| it["acked"]["records"] == 0 && it["behind"].as_u64() > Some(0);
    assert!(intervals.iter().filter(is_paused).count() >= 1, "{intervals:?}");
    let latency = &result["rows"][0]["row"]["latency"];
    assert!(latency["p999_us"].as_f64() > Some(1.9e6), "{latency}");
}

#[test]
fn a_run_whose_server_dies_keeps_its_timeline() {
    let dir = folder("", "");
    let (server, at) = serve(dir.path(), "--shards 1", "listening on ");
    let words = format!("soak --server {at} --rate 2000 --duration 10m --out out");
    let output = std::thread::scope(|scope| {
        let run = scope.spawn(|| bench(dir.path(), &words));
        await_records(dir.path(), 1, || run.is_finished());
        drop(server);
        run.join().unwrap()
    });
    assert!(
        !output.status.success() && said(&output).contains("Failed after"),
        "{}",
        said(&output)
    );
    assert!(dir.path().join("out/throughput.svg").exists());
}

#[test]
fn waiting_for_a_batch_or_for_chance_is_not_falling_behind() {
    let load = "--rate 100 --batch 20 --connections 2 --poisson --flags=--flush=os --duration 3";
    let result = measure(folder("", "").path(), &format!("soak {load}"));
    let intervals = timeline(&result)["intervals"].as_array().unwrap();
    let on_time = intervals.iter().filter(|it| it["behind"] == 0).count();
    assert!(on_time > intervals.len() / 2, "{intervals:?}");
    assert!(result["rows"][0]["row"]["requests_by_shard"][0].as_u64() > Some(0));
}

#[test]
fn a_soak_writes_more_than_its_space_and_its_consumers_check_compressed_records() {
    let dir = folder("", "");
    let load = "--batch 50 --connections 2 --window 2 --codec lz4 --flags=--flush=os --space 16MiB";
    let result =
        measure(dir.path(), &format!("soak {load} --duration 10m --max-write 200MiB --keep"));
    let timeline = timeline(&result);
    assert!(sum(&timeline["intervals"], "/acked/bytes") > 5 * (16 << 20), "{timeline}");
    assert_eq!(timeline["checked"], result["rows"][0]["row"]["records"]);
    assert!(result["answer"].as_str().unwrap().contains("Retention began"), "{}", result["answer"]);
}

#[test]
fn a_workload_file_is_understood_or_refused_with_its_reason() {
    let dry_run = |from: &str, to: &str, flags: &str| {
        let output = bench(folder(from, to).path(), &format!("run w.yaml --dry-run{flags}"));
        (output.status.success(), said(&output))
    };
    for (from, to, flags, is_fine, part) in [
        ("", "", " --rate 50", true, "Changed: --rate 50."),
        ("name:", "fork: [1, 2]\nname:", "", true, "unknown key \"fork\""),
        ("name:", "payloadFile: gone.data\nname:", "", true, "\"gone.data\" was not found"),
        ("name:", "payloadFile: w.yaml\nname:", "", false, "but messageSize is 100"),
        ("", "", " --warm-up 7", true, "the warm-up is 7 s in place of 1 min"),
        ("", "", " --topic-config cleanup.policy=compact", false, "compaction removes"),
        (WORKLOAD, "", "", false, "it is empty"),
        ("\n", "\r\n", "", true, "5 partitions. 'two topics': 2 topics"),
        ("topics: 2", "topics: 50000", "", false, "is 250000, and the limit is 1 to 10,000"),
        ("topics: 2", "topics: -1", "", false, "line 2"),
        ("producerRate", "producerRates", "", false, "producerRate"),
        ("4000", ".nan", "", false, "w.yaml"),
        ("KEY_ROUND_ROBIN", "ZIPF", "", false, "RANDOM_NANO"),
        ("GB: 0", "GB: 900000", "", false, "of disk space"),
        ("GB: 0", "GB: 1", " --rate 0", false, "a backlog needs a fixed rate"),
    ] {
        let (succeeded, text) = dry_run(from, to, flags);
        assert!(succeeded == is_fine && text.contains(part), "{to}{flags}: {text}");
    }
    let dir = folder("", "");
    for name in ["tailing", "fan-out", "backlog --backlog 1MiB"] {
        let text = said(&bench(dir.path(), &format!("run {name} --dry-run --duration 1")));
        assert_has(&text, &["100 partitions", "It will send"]);
    }
    assert_has(&said(&bench(dir.path(), "run control --space 5GB")), &["takes no --space"]);
}

#[test]
fn a_workload_creates_only_its_own_topics() {
    let dir = folder("partitionsPerTopic: 5", "partitionsPerTopic: 1");
    let (_server, at) = serve(dir.path(), "--shards 4", "listening on ");
    // With this topic on the first shard, no other begins there.
    let mut create = Command::new(BENCH);
    create.arg0("__ringlog").args(["topic", "create", "earlier", "--server", &at]);
    assert!(create.output().unwrap().status.success());
    measure(dir.path(), &format!("run w.yaml --server {at} --clients 1 --duration 0.2"));
    // Deleted topics stay on the disk for a minute.
    let names = fs::read_dir(dir.path().join("data")).unwrap().map(|it| it.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().starts_with("bench-")).count(), 2);
}

#[test]
fn what_other_programs_read_does_not_make_a_drain_cold() {
    let dir = folder("", "");
    let (file, is_over) = (dir.path().join("other"), AtomicBool::new(false));
    fs::write(&file, vec![1; 4 << 20]).unwrap();
    let answer = std::thread::scope(|scope| {
        scope.spawn(|| {
            let words = ["of=/dev/null", "bs=1M", "iflag=direct", "status=none"];
            while !is_over.load(SeqCst) {
                Command::new("dd").arg(format!("if={}", file.display())).args(words).status().ok();
            }
        });
        let output = bench(dir.path(), "run w.yaml --duration 0.2 --backlog 600KiB");
        is_over.store(true, SeqCst);
        said(&output)
    });
    let share = answer.split_once("the disk read ").expect(&answer).1.split(' ').next();
    assert!(share.unwrap().parse::<f64>().unwrap_or(0.0) < 50.0, "{answer}");
}

#[test]
fn the_result_file_has_the_wait_for_the_producers_buffer_as_delay() {
    let dir = folder("", "");
    let one = WORKLOAD.replace("topics: 2", "topics: 1").replace("PerTopic: 3", "PerTopic: 1");
    fs::write(dir.path().join("w.yaml"), one.replace("Size: 100", "Size: 100000")).unwrap();
    let run = |name: &str, load: &str| {
        let words = format!("run w.yaml {load} --warm-up 0.05 --flags=--flush=os --out {name}");
        let result = measure(dir.path(), &words);
        let file = fs::read(dir.path().join(name).join("openmessaging.json")).unwrap();
        (result, serde_json::from_slice::<Value>(&file).unwrap())
    };
    let (_, slow) = run("slow", "--rate 50 --duration 0.5");
    assert_eq!(slow["aggregatedPublishDelayLatencyMax"], 0);
    // Nearly all records of this flood are due at once, and they fill the buffer many times.
    let (result, flood) = run("flood", "--rate 100000000 --duration 10m --max-write 400MiB");
    let mean = |name: &str| flood[format!("{name}LatencyAvg")][0].as_f64().unwrap();
    let from_due = |name: &str| timeline(&result)["windows"][0][name]["mean_ms"].as_f64().unwrap();
    let whole = mean("publishDelay") / 1e3 + mean("publish");
    assert!(mean("publishDelay") > 0.0 && (whole / from_due("publish") - 1.0).abs() < 0.01);
    assert!(mean("endToEnd") < from_due("end_to_end"), "{flood}");
    let last = |series: &Value| series.as_array().unwrap().last().unwrap().clone();
    assert_eq!(last(&flood["backlog"]), last(&timeline(&result)["intervals"])["backlog"]);
}

#[test]
fn a_workload_takes_the_codec_linger_and_batch_size_of_a_driver_file() {
    let dir = folder("keyDistributor: KEY_ROUND_ROBIN", "useRandomizedPayloads: true");
    let per_request = |flags: &str| {
        let result = measure(dir.path(), &format!("run w.yaml --duration 1 {flags}"));
        let of = |name: &str| result["rows"][0]["row"][name].as_f64().unwrap();
        (of("records") / of("requests"), of("bytes") / of("records"))
    };
    // Each producer has about 130 records in 200 ms, and their values are mostly equal bytes.
    let (records, bytes) = per_request("--linger 200ms --codec zstd");
    assert!(records > 100.0 && bytes < 50.0, "{records} records of {bytes} bytes");
    let (records, bytes) = per_request("--linger 200ms --batch-size 1KB");
    assert!(records <= 8.0 && bytes > 100.0, "{records} records of {bytes} bytes");
}

#[test]
fn the_journals_of_many_shards_do_not_take_the_space_of_a_soaks_topic() {
    let segment = |shards: u32| {
        let words = format!("soak --shards {shards} --partitions 4 --rate 1000 --dry-run");
        let text = said(&bench(folder("", "").path(), &words));
        text.split_once("Segments have ").expect(&text).1.split(" in ").next().unwrap().to_string()
    };
    assert_eq!(segment(4), segment(1));
    assert_ne!(segment(4), "1.00 MiB");
}
