//! The metrics page over HTTP: what a scraper reads, and that slow or silent peers cannot block it.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use crate::support::one_shard::client;
use crate::support::records::send_all;
use ringlog::server::config::{FetchPathFlag, Flags};
use ringlog::server::{RunError, RunningServer, start};
use ringlog_client::blocking::Client;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::protocol::groups::GroupsFrame;
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::types::{AckLevel, ShardId};

use super::support::kafka;
use super::support::process::Server;
use super::support::wait::wait_until;

/// Longer than the server waits for any peer. A scraper that waits this long is blocked.
const BLOCKED: Duration = Duration::from_secs(60);

/// Peers that connect at the same time.
const CROWD: usize = 300;

struct InProcessServer {
    running: Option<RunningServer>,
    page: SocketAddr,
    dir: tempfile::TempDir,
}

fn flags(dir: &std::path::Path, metrics: &str) -> Flags {
    Flags {
        data_dir: Some(vec![dir.join("data")]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(2),
        fetch_path: Some(FetchPathFlag::Send),
        metrics: Some(metrics.to_string()),
        ..Flags::default()
    }
}

impl InProcessServer {
    fn start() -> InProcessServer {
        let dir = tempfile::tempdir().unwrap();
        let running = start(flags(dir.path(), "localhost:0")).unwrap();
        let page = running.metrics().unwrap();
        InProcessServer { running: Some(running), page, dir }
    }

    fn restart(&mut self) {
        self.running.take().unwrap().stop().unwrap();
        let running = self.running.insert(start(flags(self.dir.path(), "127.0.0.1:0")).unwrap());
        self.page = running.metrics().unwrap();
    }

    /// Commits offsets for the first partitions of each topic, without joining the group.
    fn commit(&self, group: &str, topics: &[String], offsets: &[i64]) {
        let partition = |(partition_index, offset): (i32, &i64)| OffsetCommitRequestPartition {
            partition_index,
            committed_offset: *offset,
            ..Default::default()
        };
        let topics = topics.iter().map(|name| OffsetCommitRequestTopic {
            name: name.clone(),
            partitions: (0..).zip(offsets).map(partition).collect(),
            ..Default::default()
        });
        let (group_id, topics) = (group.to_owned(), topics.collect());
        let request = OffsetCommitRequest { group_id, topics, ..Default::default() };
        let mut connection = self.client().open(ShardId(0)).unwrap();
        connection.call(&GroupsFrame(&kafka::frame(7, request, &[]))).unwrap();
        let response = kafka::response::<OffsetCommitRequest>(7, connection.body());
        let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
        assert!(results.all(|one| one.error_code == Code::NONE), "{response:?}");
    }

    fn client(&self) -> Client {
        client(self.running.as_ref().unwrap())
    }

    /// Produces to both partitions of a new topic. Each is on a shard of its own.
    fn produce(&self, records: usize) {
        let client = self.client();
        client.create_topic("t", 2, &[]).unwrap();
        for partition in 0..2 {
            let builder = client.producer("t").acks(AckLevel::Durable);
            send_all(builder, partition, 1, vec!["value"; records]);
        }
    }

    fn dial(&self) -> TcpStream {
        let socket = TcpStream::connect(self.page).unwrap();
        socket.set_read_timeout(Some(BLOCKED)).unwrap();
        socket
    }

    /// The response's status line with its headers, and its body.
    fn ask(&self, request: &[u8]) -> (String, String) {
        let mut socket = self.dial();
        socket.write_all(request).unwrap();
        answer(&mut socket)
    }

    /// The page is rendered at a low priority. On a busy machine, the server's timeout may close
    /// the connection first, and a scraper then tries again.
    fn scrape(&self) -> String {
        let began = Instant::now();
        let (head, body) = loop {
            let mut socket = self.dial();
            socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
            let asked_at = Instant::now();
            // The end of another server's ring in this process may interrupt the call.
            let is_closed = match socket.peek(&mut [0]) {
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
                peeked => peeked.expect("an answer") == 0,
            };
            let is_timeout = is_closed && asked_at.elapsed() > Duration::from_secs(5);
            if !is_timeout || began.elapsed() > BLOCKED {
                break answer(&mut socket);
            }
        };
        assert!(head.starts_with("HTTP/1.1 200 "), "{head}");
        assert!(head.contains("Content-Type: text/plain; version=0.0.4"), "{head}");
        assert!(head.contains(&format!("Content-Length: {}", body.len())), "{head}");
        body
    }
}

impl Drop for InProcessServer {
    fn drop(&mut self) {
        self.running.take().unwrap().stop().unwrap();
    }
}

fn answer(socket: &mut TcpStream) -> (String, String) {
    let mut told = Vec::new();
    socket.read_to_end(&mut told).expect("an answer");
    let told = String::from_utf8(told).expect("text");
    let (head, body) = told.split_once("\r\n\r\n").expect("a head");
    (head.to_string(), body.to_string())
}

/// The values of all samples, by name with labels.
fn samples(page: &str) -> BTreeMap<&str, f64> {
    let lines = page.lines().filter(|line| !line.starts_with('#'));
    let samples = lines.map(|line| {
        let (name, value) = line.rsplit_once(' ').expect("a value");
        (name, value.parse().expect("a number"))
    });
    samples.collect()
}

#[test]
fn the_page_tells_what_each_shard_did() {
    let server = InProcessServer::start();
    server.produce(700);
    let page = server.scrape();
    let samples = samples(&page);
    assert_eq!(samples["ringlog_partitions"], 2.0);
    assert!(samples["ringlog_uptime_seconds"] > 0.0);
    for shard in 0..2 {
        let of = |name: &str| samples[&*format!("ringlog_{name}{{shard=\"{shard}\"}}")];
        assert_eq!(of("records_total"), 700.0, "shard {shard}");
        assert_eq!((of("records_unwritten"), of("records_unflushed")), (0.0, 0.0));
        assert!(of("flushes_total") > 0.0 && of("idle_seconds_total") > 0.0);
        assert!(of("iteration_duration_seconds_count") > 0.0);
        // Each request was timed exactly once.
        let stage = format!("shard=\"{shard}\",stage=\"produce.total\"");
        let timed = |part: &str| samples[&*format!("ringlog_stage_duration_seconds_{part}")];
        let count = timed(&format!("count{{{stage}}}"));
        assert_eq!(count, of("produce_requests_total"));
        assert_eq!(timed(&format!("bucket{{{stage},le=\"+Inf\"}}")), count);
        assert!(timed(&format!("sum{{{stage}}}")) > 0.0);
        let mut below = 0.0;
        for bound in ["1e-05", "0.0001", "0.001", "0.01", "0.1", "1", "10"] {
            let here = timed(&format!("bucket{{{stage},le=\"{bound}\"}}"));
            assert!((below..=count).contains(&here), "{bound}: {page}");
            below = here;
        }
        assert!(below > 0.0, "nothing took less than 10 s: {page}");
    }
}

#[test]
fn a_topic_has_its_size_offsets_and_traffic() {
    let server = InProcessServer::start();
    server.produce(700);
    server.client().create_topic("idle", 3, &[]).unwrap();
    let page = server.scrape();
    let found = samples(&page);
    let of = |topic: &str, name: &str| found[&*format!("ringlog_topic_{name}{{topic={topic:?}}}")];
    for (name, busy, idle) in [
        ("partitions", 2.0, 3.0),
        ("start_offset", 0.0, 0.0),
        ("end_offset", 1400.0, 0.0),
        ("appended_records_total", 1400.0, 0.0),
        ("fetched_bytes_total", 0.0, 0.0),
    ] {
        assert_eq!((of("t", name), of("idle", name)), (busy, idle), "{name}: {page}");
    }
    let bytes_in = |shard| found[&*format!("ringlog_bytes_in_total{{shard=\"{shard}\"}}")];
    assert_eq!(of("t", "appended_bytes_total"), bytes_in(0) + bytes_in(1));
    assert_eq!(of("t", "size_bytes"), bytes_in(0) + bytes_in(1));
    // A scrape does not create the topic of the consumer groups.
    assert_eq!((found["ringlog_topics"], found["ringlog_topics_omitted"]), (2.0, 0.0));
    assert_eq!((found["ringlog_groups"], found["ringlog_groups_available"]), (0.0, 1.0));
    assert!(found["process_resident_memory_bytes"] > 1e6, "{page}");
    assert!((4.0..found["process_max_fds"]).contains(&found["process_open_fds"]), "{page}");
    assert!(found.contains_key("process_cpu_seconds_total"), "{page}");
}

#[test]
fn a_group_without_members_has_a_lag_also_after_a_restart() {
    let mut server = InProcessServer::start();
    server.produce(700);
    let topics = ["t".to_owned()];
    server.commit("a \"b\"\n", &topics, &[100, 650]);
    // An offset past the end does not cancel the lag of another partition.
    server.commit("ahead", &topics, &[i64::MAX, 699]);
    for is_restarted in [false, true] {
        if is_restarted {
            server.restart();
        }
        let page = server.scrape();
        let found = samples(&page);
        let labels = r#"{group="a \"b\"\n",topic="t"}"#;
        assert_eq!(found[&*format!("ringlog_group_lag_records{labels}")], 650.0, "{page}");
        assert_eq!(found[&*format!("ringlog_group_committed_offset{labels}")], 750.0, "{page}");
        assert_eq!(found[r#"ringlog_group_lag_records{group="ahead",topic="t"}"#], 1.0, "{page}");
        assert_eq!(found[r#"ringlog_group_members{group="ahead"}"#], 0.0, "{page}");
        assert_eq!((found["ringlog_groups"], found["ringlog_groups_available"]), (2.0, 1.0));
    }
}

#[test]
fn only_the_largest_lags_have_series_and_the_rest_are_counted() {
    let server = InProcessServer::start();
    server.produce(5);
    let (topics, client): (Vec<_>, _) =
        ((0..25).map(|n| format!("e{n}")).collect(), server.client());
    for topic in &topics {
        client.create_topic(topic, 1, &[]).unwrap();
    }
    (0..41).for_each(|group| server.commit(&format!("g{group}"), &topics, &[0]));
    server.commit("last by name", &["t".to_owned()], &[1]);
    let page = server.scrape();
    let found = samples(&page);
    assert_eq!(
        found.keys().filter(|name| name.starts_with("ringlog_group_lag_records")).count(),
        1000
    );
    assert_eq!(found["ringlog_group_lags_omitted"], 26.0);
    assert_eq!(found[r#"ringlog_group_lag_records{group="last by name",topic="t"}"#], 4.0);
}

/// The test holds the start up: the server blocks on its log, a socket that is full.
#[test]
fn a_starting_server_is_alive_but_not_ready() {
    let (mut log, stderr) = UnixStream::pair().unwrap();
    stderr.set_nonblocking(true).unwrap();
    while (&stderr).write(&[0; 4096]).is_ok() {}
    stderr.set_nonblocking(false).unwrap();
    let address = crate::support::ports::free_address();
    let dir = tempfile::tempdir().unwrap();
    let args = ["--fetch-path", "send", "--metrics", &address];
    let server = Server::spawn("127.0.0.1:0", &dir.path().join("data"), 1, &args, |command| {
        command.env("RINGLOG_LOG", "off,ringlog::server::run=info");
        command.stderr(OwnedFd::from(stderr.try_clone().unwrap()));
    });
    let status = |path: &str| {
        let (mut socket, mut line) = (TcpStream::connect(&address).ok()?, [0; 12]);
        socket.set_read_timeout(Some(BLOCKED)).ok()?;
        socket.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).ok()?;
        socket.read_exact(&mut line).ok()?;
        String::from_utf8_lossy(&line[9..]).parse::<u16>().ok()
    };
    let statuses_after = |awaited: &str| {
        wait_until(awaited, || status(awaited) == Some(200));
        ["/healthz", "/readyz", "/metrics"].map(status)
    };
    let starting = statuses_after("/healthz");
    std::thread::spawn(move || std::io::copy(&mut log, &mut std::io::sink()));
    let serving = statuses_after("/readyz");
    server.kill();
    assert_eq!([starting, serving], [[200, 503, 503].map(Some), [Some(200); 3]]);
}

/// A decreasing counter looks like a server restart, and makes the next rate spike.
#[test]
fn what_a_deleted_topic_did_stays_counted() {
    let server = InProcessServer::start();
    server.produce(700);
    let of = |page: &str, name: &str| -> f64 {
        let samples = samples(page);
        (0..2).map(|shard| samples[&*format!("ringlog_{name}{{shard=\"{shard}\"}}")]).sum()
    };
    let before = server.scrape();
    assert!(of(&before, "batches_total") > 0.0 && of(&before, "files_open") > 0.0, "{before}");
    server.client().delete_topic("t").unwrap();
    // The page may be a moment old.
    let is_gone = |page: &String| samples(page)["ringlog_partitions"] == 0.0;
    let after = std::iter::repeat_with(|| {
        std::thread::sleep(Duration::from_millis(10));
        server.scrape()
    });
    let after = after.take(3_000).find(is_gone).expect("deleted");
    for name in ["batches_total", "writes_total", "flushes_total", "flush_waiters_total"] {
        assert!(of(&after, name) >= of(&before, name), "{name}: {before}\n{after}");
    }
    assert_eq!(of(&after, "files_open"), 0.0, "{after}");
}

/// The metrics show which disk is offline, and how many requests are refused.
#[test]
fn the_page_says_what_is_wrong() {
    let home = tempfile::tempdir().unwrap();
    let dirs = ["a", "b"].map(|name| home.path().join(name));
    let flags = || Flags { data_dir: Some(dirs.to_vec()), ..flags(home.path(), "127.0.0.1:0") };
    let begin = || {
        let running = start(flags()).unwrap();
        let page = running.metrics().unwrap();
        InProcessServer { running: Some(running), page, dir: tempfile::tempdir().unwrap() }
    };
    let server = begin();
    server.produce(1);
    let page = server.scrape();
    let found = samples(&page);
    assert_eq!(found["ringlog_partitions_by_state{state=\"open\"}"], 2.0, "{page}");
    for dir in &dirs {
        let of = |name: &str| found[&*format!("ringlog_data_dir_{name}{{dir={dir:?}}}")];
        assert_eq!(of("online"), 1.0);
        assert!(of("usable_bytes") > 0.0 && of("usable_bytes") <= of("total_bytes"), "{page}");
    }
    drop(server);

    std::fs::write(dirs[1].join("log-start-offset-checkpoint"), "garbled").unwrap();
    let server = begin();
    let client = server.client();
    for partition in 0..2 {
        let place = client.partition("t", partition).unwrap();
        let mut connection = client.open(place.shard).unwrap();
        // These bytes are not a valid batch, so every partition refuses them.
        let request = ProduceRequest { handle: place.handle, ack: AckLevel::None, batches: b"no" };
        connection.call(&request).expect_err("refused");
    }
    let page = server.scrape();
    let found = samples(&page);
    let states = ["open", "not open", "no space", "poisoned", "read-only"];
    let states =
        states.map(|state| found[&*format!("ringlog_partitions_by_state{{state={state:?}}}")]);
    assert_eq!(states, [1.0, 1.0, 0.0, 0.0, 0.0], "{page}");
    assert_eq!(found[&*format!("ringlog_data_dir_online{{dir={:?}}}", dirs[1])], 0.0);
    let sum = |name: &str| -> f64 {
        (0..2).map(|shard| found[&*format!("ringlog_{name}_total{{shard=\"{shard}\"}}")]).sum()
    };
    assert_eq!(sum("produce_refused_offline"), 1.0, "{page}");
    assert_eq!(sum("produce_refused_invalid"), 1.0, "{page}");
    assert_eq!(sum("produce_refused"), 2.0, "{page}");
    for (reason, count) in [("offline", 1.0), ("invalid", 1.0), ("no_space", 0.0)] {
        let name =
            |shard| format!("ringlog_produce_errors_total{{shard=\"{shard}\",reason={reason:?}}}");
        assert_eq!(found[&*name(0)] + found[&*name(1)], count, "{reason}: {page}");
    }
}

/// Each name has its help text and type once, before its samples. Only names of counters end with
/// `_total`.
#[test]
fn every_sample_has_its_help_and_type() {
    let page = InProcessServer::start().scrape();
    let (mut helped, mut kind) = ("", ("", ""));
    for line in page.lines() {
        if let Some(help) = line.strip_prefix("# HELP ") {
            let (name, text) = help.split_once(' ').expect("a text");
            assert!(text.len() > 10, "{line}");
            helped = name;
        } else if let Some(told) = line.strip_prefix("# TYPE ") {
            kind = told.split_once(' ').expect("a type");
            assert_eq!(kind.0, helped, "{line}");
            assert_eq!(kind.1 == "counter", kind.0.ends_with("_total"), "{line}");
        } else {
            let name = line.split(['{', ' ']).next().expect("a name");
            let part = name.strip_prefix(kind.0).unwrap_or_else(|| panic!("{line} in {kind:?}"));
            let parts: &[&str] = match kind.1 {
                "histogram" => &["_bucket", "_sum", "_count"],
                _ => &[""],
            };
            assert!(parts.contains(&part), "{line} in {kind:?}");
        }
    }
}

#[test]
fn what_is_no_scrape_is_told_so() {
    let server = InProcessServer::start();
    let endless = [&b"GET /metrics HTTP/1.1\r\nA: "[..], &[b'a'; 60_000]].concat();
    for (request, status) in [
        (&b"GET / HTTP/1.1\r\n\r\n"[..], "404"),
        (b"POST /metrics HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc", "405"),
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "400"),
        (b"\0\0\0\x0c\x0c\0\0\0\0\0\0\x0b", "400"),
        (&endless, "431"),
    ] {
        let (head, _) = server.ask(request);
        assert!(head.starts_with(&format!("HTTP/1.1 {status} ")), "{status}: {head}");
    }
    let (head, body) = server.ask(b"HEAD /metrics HTTP/1.1\r\n\r\n");
    assert!(head.starts_with("HTTP/1.1 200 ") && body.is_empty(), "{head}");
}

/// Peers that send nothing, never finish their request, or do not read the response. If the server
/// waited for all of them, a scrape would be blocked.
#[test]
fn slow_peers_do_not_hold_up_a_scrape() {
    let server = InProcessServer::start();
    let mut crowd = Vec::new();
    for says in ["", "GET /metrics HTTP/1.1\r\nA: b\r\n", "GET /metrics HTTP/1.1\r\n\r\n"] {
        for _ in 0..CROWD {
            let mut socket = server.dial();
            socket.write_all(says.as_bytes()).unwrap();
            crowd.push(socket);
        }
        assert!(!samples(&server.scrape()).is_empty());
    }
}

#[test]
fn an_address_in_use_stops_the_start() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let dir = tempfile::tempdir().unwrap();
    let Err(error) = start(flags(dir.path(), &address)) else { panic!("it started") };
    assert!(matches!(error, RunError::Metrics { .. }), "{error}");
    assert!(error.to_string().contains(&address) && error.to_string().contains("--metrics"));
    assert!(!dir.path().join("data").exists(), "nothing was begun");
}

/// The test follows the socket and not its port, which another test may be given at once.
#[test]
fn the_page_ends_with_its_server() {
    let dir = tempfile::tempdir().unwrap();
    let server = start(flags(dir.path(), "127.0.0.1:0")).unwrap();
    let listener = format!("0100007F:{:04X} 00000000:0000 0A", server.metrics().unwrap().port());
    let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let row = table.lines().find(|row| row.contains(&listener));
    let socket = format!("socket:[{}]", row.unwrap().split_whitespace().nth(9).unwrap());
    let is_open = || {
        let files = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
        files.flat_map(|file| std::fs::read_link(file.path())).any(|to| to.as_os_str() == &*socket)
    };
    assert!(is_open());
    server.stop().unwrap();
    assert!(!is_open());
}
