//! A server with a temporary directory and an address that outlast its restarts, and the commands
//! that tests run against it.

use std::path::{Path, PathBuf};
use std::process::Command;

use ringlog_engine::format::batch;

use super::{output_of, ringlog};
use crate::support::ports::ReservedPorts;
use crate::support::process::Server;
use crate::support::wait::becomes_true;

pub struct TempServer {
    process: Server,
    pub address: String,
    dir: tempfile::TempDir,
    args: &'static [&'static str],
    _ports: ReservedPorts,
}

impl TempServer {
    pub fn start() -> TempServer {
        TempServer::with(&[])
    }

    /// Starts a server with these arguments, which a restart keeps.
    pub fn with(args: &'static [&'static str]) -> TempServer {
        let dir = tempfile::tempdir().expect("a directory");
        let ports = ReservedPorts::reserve();
        let process = serve(&dir.path().join("data"), &ports.address, args);
        TempServer { address: process.address().to_owned(), process, dir, args, _ports: ports }
    }

    /// Stops the server with SIGTERM, as an operator does.
    pub fn stop(&mut self) {
        self.process.stop();
    }

    /// Everything the server has logged since its last start.
    pub fn log(&self) -> String {
        self.process.log_text()
    }

    /// Ends the server with SIGKILL, as a crash does.
    pub fn kill(&mut self) {
        self.process.child.kill().expect("it runs");
        self.process.child.wait().expect("it ends");
    }

    /// Starts the server again, at the same address and over the same data.
    pub fn restart(&mut self) {
        self.process = serve(&self.path("data"), &self.address, self.args);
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
        let has_them = becomes_true(|| self.records(topic) >= records);
        assert!(has_them, "{topic} has {} records, never {records}", self.records(topic));
    }
}

fn serve(data: &Path, listen: &str, args: &[&str]) -> Server {
    let mut command = ringlog();
    command.args(["serve", "--listen", listen, "--data-dir"]).arg(data).args(args);
    // These spare the tests time: one shard, and nothing to measure at each start. Flags override
    // them.
    command.env("RINGLOG_SHARDS", "1").env("RINGLOG_FETCH_PATH", "send");
    command.env("RINGLOG_PREALLOC", "zero");
    let mut server = Server::spawn_command(command, &data.with_extension("log"), |_| {});
    server.await_listening(1);
    server
}

/// Length of the part of a log file that holds records, in bytes. After it the server may have
/// prepared space.
pub fn records_len(log: &Path) -> u64 {
    let bytes = std::fs::read(log).expect("a log");
    batch::scan(&bytes).last().map_or(0, |found| (found.pos + found.bytes.len()) as u64)
}
