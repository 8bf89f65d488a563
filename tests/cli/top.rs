//! `ringlog top` as JSON, into a pipe, and in a terminal.

use std::io::{BufReader, Read, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value, json};

use super::server::TempServer;
use crate::support::needs;

const LINES: &[u8] = b"some line\nanother line\na third one\n";

fn json(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

/// Traffic before the interval does not count, however much it was.
#[test]
fn an_interval_without_traffic_is_empty() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    let many = LINES.repeat(2000);
    assert_eq!(server.fed(&["produce", "t", "--batch-bytes", "100"], &many).0, 0);
    server.consumed("t");
    let told = json(&server.ok(&["top", "--json"]));
    for rate in ["records_in_per_second", "bytes_in_per_second", "bytes_out_per_second"] {
        assert_eq!(told["total"][rate], 0.0, "{rate}: {told}");
        assert_eq!(told["partitions"][0][rate], 0.0, "{rate}: {told}");
    }
    let latencies = told["latencies"].as_array().expect("stages");
    assert!(latencies.iter().any(|one| one["stage"] == "produce.total"), "{told}");
    // The requests of `top` itself take iterations.
    let (iterations, latencies) = latencies.split_last().unwrap();
    assert!(iterations["stage"] == "shard.iteration" && iterations["count"] != 0, "{told}");
    assert!(latencies.iter().all(|one| one["count"] == 0 && one["p50"].is_null()), "{told}");
    assert!(told["interval_ms"].as_u64().is_some_and(|ms| ms >= 1000), "{told}");
}

#[test]
fn lag_is_that_of_the_consumer_groups() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    assert_eq!(server.fed(&["produce", "t"], &LINES.repeat(100)).0, 0);
    server.ok(&["consume", "t", "--group", "bill\x1bing", "--count", "20"]);
    let text = server.command(&["top"]).stdout(Stdio::piped()).spawn().expect("runs");
    let lag = &json(&server.ok(&["top", "--json"]))["consumer_lag"];
    let largest = [json!({"group": "bill\x1bing", "topic": "t", "members": 0, "records": 280})];
    assert_eq!(*lag, json!({"records": 280, "groups": 1, "error": null, "largest": largest}));
    let text = String::from_utf8(text.wait_with_output().expect("it ends").stdout).expect("text");
    assert!(text.contains("\nlag      280 records, consumer groups: 1\n"), "{text}");
    assert!(text.contains(r"bill\u{1b}ing") && !text.contains('\x1b'), "{text:?}");
}

/// Runs `top` and produces and consumes until it ends.
fn busy(server: &TempServer, args: &[&str]) -> String {
    let mut top = server.command(args).stdout(Stdio::piped()).spawn().expect("runs");
    while top.try_wait().expect("it is ours").is_none() {
        assert_eq!(server.fed(&["produce", "busy", "--partition", "7"], LINES).0, 0);
        server.command(&["consume", "busy", "--partition", "7"]).output().expect("runs");
    }
    let told = top.wait_with_output().expect("it ended");
    assert!(told.status.success());
    String::from_utf8(told.stdout).expect("text")
}

#[test]
fn the_busiest_partition_comes_first_of_as_many_as_asked() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "busy", "--partitions", "20"]);
    let told = json(&busy(&server, &["top", "--json", "--every", "3", "--partitions", "2"]));
    let positive = |value: &Value| value.as_f64().is_some_and(|value| value > 0.0);
    for of in [&told["total"], &told["shards"][0], &told["partitions"][0]] {
        for rate in ["records_in_per_second", "bytes_in_per_second", "bytes_out_per_second"] {
            assert!(positive(&of[rate]), "{rate}: {told}");
        }
    }
    assert!(positive(&told["total"]["flushes_per_second"]), "{told}");
    assert!(positive(&told["total"]["waiters_per_flush"]), "{told}");
    assert_eq!(told["partitions"][0]["partition"], 7, "{told}");
    assert_eq!(told["partitions"].as_array().map(Vec::len), Some(2), "{told}");
    assert_eq!(told["partitions_known"], 20);

    let text = busy(&server, &["top", "--every", "2"]);
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    for wanted in ["records/s", "waiters a flush", "unflushed", "produce.total", "10 of 20"] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
    assert!(!text.contains('\x1b'), "a pipe is no terminal: {text:?}");
}

/// However `top` ends, the terminal's settings are as before. `stty` prints them before and after.
#[test]
fn the_terminal_is_given_back() {
    if !needs::has_script() {
        return;
    }
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    for (end, code) in [("q", 0), ("\x03", 0), ("a signal", 0), ("no server", 1)] {
        let mut terminal = Terminal::open(&server);
        let pid = terminal.read_to("\n").trim().to_owned();
        let drawn = terminal.read_to("unflushed");
        assert!(drawn.contains("\x1b[?1049h"), "{end}: {drawn:?}");
        match end {
            "a signal" => assert!(Command::new("kill").arg(pid).status().expect("runs").success()),
            "no server" => server.kill(),
            key => terminal.keys.write_all(key.as_bytes()).expect("a terminal"),
        }
        let left = terminal.read_to("ended ");
        assert!(left.contains("\x1b[?25h") && left.contains("\x1b[?1049l"), "{end}: {left:?}");
        assert_eq!(terminal.read_to("\n").trim(), code.to_string(), "{end}");
        assert_eq!(terminal.read_to("\n"), terminal.before, "{end}: the terminal's settings");
    }
}

/// A shell that runs `top` in a terminal of its own.
struct Terminal {
    child: Child,
    keys: ChildStdin,
    shown: BufReader<ChildStdout>,
    /// The terminal's settings before `top`, as `stty -g` prints them.
    before: String,
}

impl Terminal {
    fn open(server: &TempServer) -> Terminal {
        let shell = format!(
            "stty cols 80 rows 50; stty -g; sh -c 'echo $$; exec {} top'; echo ended $?; stty -g",
            env!("CARGO_BIN_EXE_ringlog")
        );
        let mut child = Command::new("script")
            .args(["-qec", &shell, "/dev/null"])
            .env("RINGLOG_SERVER", &server.address)
            .env("SHELL", "/bin/sh")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("runs");
        let (keys, shown) = (child.stdin.take(), child.stdout.take());
        let (keys, shown) = (keys.expect("piped"), BufReader::new(shown.expect("piped")));
        let mut terminal = Terminal { child, keys, shown, before: String::new() };
        terminal.before = terminal.read_to("\n");
        terminal
    }

    /// Reads what the terminal shows, up to and including `end`.
    fn read_to(&mut self, end: &str) -> String {
        let mut read = Vec::new();
        while !read.ends_with(end.as_bytes()) {
            let mut byte = [0];
            let shown = self.shown.read_exact(&mut byte);
            let so_far = String::from_utf8_lossy(&read);
            assert!(shown.is_ok(), "no {end:?} in {so_far:?}");
            read.push(byte[0]);
        }
        String::from_utf8_lossy(&read).into_owned()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.child.kill(); // it may have ended already
        let _ = self.child.wait();
    }
}
