//! Starts a real server for a test, on a free port and in a folder of its own.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use ringlog::format::batch;

use super::{output_of, ringlog};
use crate::support::ports::ReservedPorts;

pub struct Server {
    child: Child,
    pub address: String,
    dir: tempfile::TempDir,
    args: &'static [&'static str],
    _ports: ReservedPorts,
}

impl Server {
    pub fn start() -> Server {
        Server::with(&[])
    }

    /// Starts a server with these arguments, which a restart keeps.
    pub fn with(args: &'static [&'static str]) -> Server {
        let dir = tempfile::tempdir().expect("a directory");
        let ports = ReservedPorts::reserve();
        let (child, address) = spawn(&dir.path().join("data"), &ports.address, args);
        Server { child, address, dir, args, _ports: ports }
    }

    /// Stops the server with SIGTERM, as an operator does.
    pub fn stop(&mut self) {
        let pid = self.child.id().to_string();
        assert!(Command::new("kill").args(["-TERM", &pid]).status().expect("runs").success());
        self.child.wait().expect("it ends");
    }

    /// Everything the server has logged since its last start.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.path("data.log")).expect("a log")
    }

    /// Ends the server with SIGKILL, as a crash does.
    pub fn kill(&mut self) {
        self.child.kill().expect("it runs");
        self.child.wait().expect("it ends");
    }

    /// Starts the server again, at the same address and over the same data.
    pub fn restart(&mut self) {
        (self.child, self.address) = spawn(&self.path("data"), &self.address, self.args);
    }

    /// As [`Self::restart`], with other arguments.
    pub fn restart_with(&mut self, args: &'static [&'static str]) {
        self.args = args;
        self.restart();
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = ringlog();
        command.args(args).env("RINGLOG_SERVER", &self.address);
        command
    }

    pub fn run(&self, args: &[&str]) -> (i32, String, String) {
        output_of(&self.command(args).output().expect("runs"))
    }

    /// Runs a command that must succeed, and returns its standard output.
    pub fn ok(&self, args: &[&str]) -> String {
        let (code, stdout, stderr) = self.run(args);
        assert_eq!(code, 0, "{args:?}: {stdout}{stderr}");
        stdout
    }

    /// Runs a command with `input` as its standard input.
    pub fn fed(&self, args: &[&str], input: &[u8]) -> (i32, String, String) {
        let path = self.path("input");
        std::fs::write(&path, input).expect("written");
        let file = std::fs::File::open(&path).expect("opens");
        output_of(&self.command(args).stdin(file).output().expect("runs"))
    }

    /// Runs the command that another one printed after "To go on", in a shell, as a user does who
    /// copies it.
    pub fn run_suggested(&self, error: &str) -> (i32, String, String) {
        let (_, behind) = error.split_once("To go on").expect("it says how to go on");
        let command = behind.split('`').nth(1).expect("a command");
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).env("RINGLOG_SERVER", &self.address);
        output_of(&shell.output().expect("runs"))
    }

    /// All values of a topic, each followed by a newline.
    pub fn consumed(&self, topic: &str) -> Vec<u8> {
        let output = self.command(&["consume", topic]).output().expect("runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }

    /// The end offset of partition 0.
    pub fn end(&self, topic: &str) -> u64 {
        let line = self.ok(&["offsets", topic, "--partition", "0", "--json"]);
        let json: serde_json::Value = serde_json::from_str(&line).expect("JSON");
        json["offset"].as_u64().expect("an end")
    }

    /// Number of records in all partitions of a topic, provided that none were deleted.
    pub fn records(&self, topic: &str) -> u64 {
        let lines = self.ok(&["offsets", topic, "--json"]);
        let end = |line: &str| {
            let json: serde_json::Value = serde_json::from_str(line).expect("JSON");
            json["offset"].as_u64().expect("an end")
        };
        lines.lines().map(end).sum()
    }

    /// Waits until a topic has this many records. Fails after a while instead of waiting for ever.
    pub fn wait_for(&self, topic: &str, records: u64) {
        for _ in 0..5_000 {
            if self.records(topic) >= records {
                return;
            }
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        panic!("{topic} has {} records, never {records}", self.records(topic));
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill(); // it may have been killed before
        let _ = self.child.wait();
    }
}

/// Starts a server. The address may still be in use: the kernel closes a killed server's sockets a
/// moment after the process is gone, when it takes down its ring.
fn spawn(data: &Path, listen: &str, args: &[&str]) -> (Child, String) {
    for _ in 0..200 {
        if let Some(started) = try_spawn(data, listen, args) {
            return started;
        }
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    panic!("{listen} stays in use");
}

/// Returns `None` if the address is still in use.
fn try_spawn(data: &Path, listen: &str, args: &[&str]) -> Option<(Child, String)> {
    let log = data.with_extension("log");
    let mut child = ringlog()
        .args(["serve", "--listen", listen])
        // These spare the tests time: one shard, and nothing to measure at each start. Flags
        // override them.
        .env("RINGLOG_SHARDS", "1")
        .env("RINGLOG_FETCH_PATH", "send")
        .env("RINGLOG_PREALLOC", "zero")
        .arg("--data-dir")
        .arg(data)
        .args(args)
        .stdout(Stdio::piped())
        .stderr(std::fs::File::create(&log).expect("a log"))
        .spawn()
        .expect("runs");
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    while let Some(line) = lines.next() {
        let line = line.expect("text");
        if let Some(address) = line.strip_prefix("listening on ") {
            let address = address.to_owned();
            // The server may print more, and must not find the pipe closed.
            std::thread::spawn(move || lines.for_each(drop));
            return Some((child, address));
        }
    }
    child.wait().expect("it ends");
    let told = std::fs::read_to_string(&log).expect("a log");
    assert!(told.contains("Address already in use"), "it did not start: {told}");
    None
}

/// Length of the part of a log file that holds records, in bytes. After it the server may have
/// prepared space.
pub fn records_len(log: &Path) -> u64 {
    let bytes = std::fs::read(log).expect("a log");
    batch::scan(&bytes).last().map_or(0, |found| (found.pos + found.bytes.len()) as u64)
}
