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

use ringlog::format::batch::{self, BatchRef, Codec, HEADER_LEN, LENGTH_PREFIX};
use ringlog::format::builder::BatchBuilder;
use ringlog::format::record;
use ringlog::protocol::api::{Api, BODY_AT, Message};
use ringlog::protocol::fetch::FetchResponse;
use ringlog::protocol::produce::BATCHES_AT;
use ringlog::protocol::topics::CreateResponse;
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
fn folder(from: &str, to: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    fs::write(dir.path().join("w.yaml"), WORKLOAD.replace(from, to)).unwrap();
    dir
}

fn bench(dir: &Path, words: &str) -> Output {
    let words = words.split(' ').chain(["--smoke", "--dir", "."]);
    Command::new(BENCH).args(words).current_dir(dir).output().unwrap()
}

/// All that a command printed, on one line.
fn said(output: &Output) -> String {
    let text = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn measure(dir: &Path, words: &str) -> Value {
    let output = bench(dir, &format!("{words} --json"));
    assert!(output.status.success(), "{words}: {}", said(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn timeline(result: &Value) -> &Value {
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

/// A run continues a directory that has its trial already, so the test decides the timeline. It
/// has 100 intervals of a second at 100 MB/s, which `change` alters.
fn verdict(template: &Value, words: &str, change: impl Fn(usize, &mut Value)) -> String {
    let (dir, mut trial) = (folder("", ""), template["rows"][0].clone());
    let interval = |second: usize| {
        let mut it = timeline(template)["intervals"][0].clone();
        let healthy = json!({
            "phase": "tailing", "from_s": second, "seconds": 1.0, "behind": 100, "backlog": 10,
            "acked": {"requests": 1, "records": 1000, "bytes": (100 + second % 7) * 1_000_000},
            "device_written": 200_000_000, "device_busy": 0.5, "device_write_ms": 1.0, "steal": 0.0,
            "others_written": 0, "server_cores": 0.3, "busiest_load_thread": 0.1,
            "machine_busy": 0.2, "load_waited": 0.0, "shards": [], "others_read": 0,
            "device_read": 0, "other_reader": null, "other_writer": null,
        });
        it.as_object_mut().unwrap().extend(healthy.as_object().unwrap().clone());
        change(second, &mut it);
        it
    };
    trial["row"]["timeline"]["intervals"] = (0..100).map(interval).collect();
    trial["row"]["timeline"]["drives_alone"] = json!(1e9);
    // The write-back of so short a run says nothing, unless the test has set its time.
    trial["row"]["drain_seconds"] = template["drain_seconds"].clone();
    fs::create_dir(dir.path().join("out")).unwrap();
    fs::write(dir.path().join("out/rows.jsonl"), format!("{trial}\n")).unwrap();
    measure(dir.path(), &format!("{words} --out out"))["answer"].as_str().unwrap().into()
}

fn assert_has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} are not all in: {text}");
}

#[test]
fn a_closed_loop_that_slows_down_names_the_moment_and_the_cause() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    let slow = |from: usize, to: usize, cause: Value| {
        verdict(&template, words, |second, it| {
            if (from..to).contains(&second) {
                it["acked"]["bytes"] = json!(40_000_000);
                it.as_object_mut().unwrap().extend(cause.as_object().unwrap().clone());
            }
        })
    };
    for (from, to) in [(0, 0), (50, 52), (98, 100)] {
        assert!(slow(from, to, json!({})).starts_with("Sustained"), "{from}..{to}");
    }
    let drifting = verdict(&template, words, |second, it| {
        it["acked"]["bytes"] = json!(100_000_000 - 100_000 * second - 50_000);
    });
    assert_has(&drifting, &["Sustained", "99.0 MB/s in the first fifth", "91.0 in the last"]);
    // Twenty minutes are less than a tenth of this run.
    let long = verdict(&template, words, |second, it| {
        (it["from_s"], it["seconds"]) = (json!(400 * second), json!(400.0));
        it["acked"]["bytes"] = json!(if (50..53).contains(&second) { 1e8 } else { 4e8 } as u64);
    });
    assert!(long.starts_with("Not sustained"), "{long}");
    let idle = verdict(&template, words, |_, it| it["acked"]["bytes"] = json!(0));
    assert!(idle.starts_with("No verdict: no record was acked"), "{idle}");
    let text = slow(70, 100, json!({"device_busy": 1.0, "device_write_ms": 19.0}));
    let drive = "The drive was the limit";
    assert_has(
        &text,
        &["Not sustained", "to 40.0 MB/s, after 1 min 10 s", drive, "19 ms a write (1.0"],
    );
    let writer = json!({"others_written": 90_000_000, "other_writer": "'dd' (process 7)"});
    let began = "'dd' (process 7), began to write 90.0 MB/s after 50 s";
    assert_has(&slow(50, 80, writer), &["Not sustained", "until 1 min 20 s", began]);
    assert_has(
        &slow(5, 100, json!({"busiest_load_thread": 0.99})),
        &["after 5 s", "The load was the limit"],
    );
}

#[test]
fn a_drive_whose_cache_runs_out_has_its_burst_and_its_steady_state() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    let after_burst = |mb_per_s: fn(usize) -> usize| {
        verdict(&template, words, |second, it| {
            if second >= 30 {
                it["acked"]["bytes"] = json!(mb_per_s(second) * 1_000_000);
                (it["device_written"], it["device_busy"]) = (json!(80_000_000), json!(1.0));
            }
        })
    };
    let change = "The drive slowed down after 6.00 GB: it wrote 200 MB/s until then, and 80.0";
    assert_has(&after_burst(|_| 40), &[change, "steady at 40.0 MB/s for 1 min 10 s"]);
    assert_has(&after_burst(|second| 50 - second / 5), &[change, "have not settled"]);
}

#[test]
fn a_rate_that_only_the_page_cache_takes_is_not_sustained() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let mut template = measure(folder("", "").path(), words);
    template["rows"][0]["row"]["sustained"] = json!({"bytes_per_s": 1e3, "records_per_s": 1.0});
    template["drain_seconds"] = json!(90.0);
    let text = verdict(&template, words, |_, _| {});
    assert_has(&text, &["Not sustained: the drive keeps up with 0.00100 of", "1 min 30 s"]);
}

#[test]
fn a_running_server_is_asked_for_its_policy_and_not_taken_for_the_loads_machine() {
    let dir = folder("", "");
    let (_server, at) = serve(dir.path(), "--shards 1 --flush os", "listening on ");
    let words = format!("produce --server {at} --rate 500 --seconds 0.1 --out out");
    let row = &measure(dir.path(), &words)["rows"][0]["row"];
    assert_eq!(row["exposure"], "a power cut takes what was not written back");
    let readme = fs::read_to_string(dir.path().join("out/README.md")).unwrap();
    assert!(readme.contains("the server ran already on this machine"), "{readme}");
}

#[test]
fn a_busy_drive_is_blamed_only_if_no_thread_or_neighbour_explains_the_limit() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    assert!(timeline(&template)["drives_alone"].as_f64() > Some(0.0));
    assert!(timeline(&template)["phases"][0]["shards"][0]["ran"].as_f64() > Some(0.0));
    let [idle, hot] = [0.01, 0.97].map(|ran| json!({"ran": ran, "waited": 0.0}));
    let reader = json!({"device_read": 500_000_000, "others_read": 500_000_000});
    for (cause, blamed) in [
        (json!({}), "No thread and no drive was at its limit"),
        (json!({"device_written": 900_000_000}), "The drive was the limit"),
        (json!({"shards": [idle, idle, hot, idle]}), "Shard 2 was the limit"),
        (json!({"load_waited": 0.85}), "The load was the limit"),
        (reader, "Another program shared the drive: it read 500"),
        (json!({"others_written": 120_000_000}), "Another program shared the drive: it wrote"),
    ] {
        let text = verdict(&template, words, |_, it| {
            it["device_busy"] = json!(1.0);
            it.as_object_mut().unwrap().extend(cause.as_object().unwrap().clone());
        });
        assert!(text.contains(blamed), "{cause}: {text}");
    }
}

#[test]
fn a_fixed_rate_is_sustained_unless_a_queue_grows_and_stays() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let template = measure(folder("", "").path(), words);
    let queue = |field: &'static str, from: usize, to: usize| {
        verdict(&template, words, |second, it| {
            if (from..to).contains(&second) {
                it[field] = json!(500 * (second - from + 1));
            }
        })
    };
    assert!(queue("behind", 40, 45).starts_with("Sustained"));
    assert_has(&queue("behind", 40, 100), &["Not sustained: of 1,000 records/s", "after 40 s"]);
    assert_has(&queue("behind", 0, 100), &["Not sustained", "from the start"]);
    assert_has(&queue("backlog", 60, 100), &["the consumers fell behind", "after 1 min"]);
}

#[test]
fn a_rate_is_sustained_only_within_the_p99_that_was_asked_for() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let template = measure(folder("", "").path(), words);
    let with = |p99: &str| verdict(&template, &format!("{words} --p99 {p99}"), |_, _| {});
    let (loose, tight) = (with("60s"), with("1us"));
    assert!(loose.starts_with("Sustained") && loose.contains("(limit 60000 ms)"), "{loose}");
    assert!(tight.starts_with("Rate kept, but too slow"), "{tight}");
    assert_has(&said(&bench(folder("", "").path(), "soak --p99 5ms")), &["needs a --rate"]);
}

#[test]
fn a_workload_file_is_understood_or_refused_with_its_reason() {
    let dry_run = |from: &str, to: &str, flags: &str| {
        let output = bench(folder(from, to).path(), &format!("run w.yaml --dry-run{flags}"));
        (output.status.success(), said(&output))
    };
    for (from, to, flags, is_fine, part) in [
        ("", "", " --rate 50", true, "the rate is 50/s in place of 4,000/s"),
        ("name:", "fork: [1, 2]\nname:", "", true, "unknown key \"fork\""),
        ("name:", "payloadFile: gone.data\nname:", "", true, "\"gone.data\" was not found"),
        ("name:", "payloadFile: w.yaml\nname:", "", false, "but messageSize is 100"),
        ("", "", " --warm-up 7", true, "the warm-up is 7 s in place of 1 min"),
        ("", "", " --topic-config cleanup.policy=compact", false, "compaction removes"),
        (WORKLOAD, "", "", false, "it is empty"),
        ("\n", "\r\n", "", true, "2 topics of 5 partitions"),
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
        assert_has(&text, &["100 partitions", "It will write"]);
    }
    assert_has(&said(&bench(dir.path(), "run control --rate 5")), &["are for workloads"]);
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
