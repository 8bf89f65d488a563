//! The server and the commands of today, over directories that a test names.

use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Output};

pub use crate::process::Server;

/// The binary without any setting of whoever runs the tests.
pub fn ringlog() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("RINGLOG_") {
            command.env_remove(name);
        }
    }
    // Only a mock on loopback ever gets these keys.
    command.env("AWS_ACCESS_KEY_ID", "dummykey").env("AWS_SECRET_ACCESS_KEY", "dummysecret");
    command.env_remove("AWS_SESSION_TOKEN").env("NO_PROXY", "127.0.0.1");
    command
}

pub fn get_metrics(address: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    write!(stream, "GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    std::io::read_to_string(stream)
}

/// The flags and commands with which the releases were recorded.
impl Server {
    /// Starts `ringlog serve` on two data directories below `home`, as the released one had them.
    pub fn over(home: &Path, args: &[&str]) -> Server {
        let mut server = Server::spawn_over(home, args);
        server.await_listening(1);
        server
    }

    /// Like [`Server::over`], but returns before the server has an address.
    pub fn spawn_over(home: &Path, args: &[&str]) -> Server {
        let mut command = ringlog();
        let dirs = format!("{0}/a,{0}/b", home.display());
        // Nothing is measured at the start, and nothing is too old for the day of the test.
        command
            .args(["serve", "--data-dir", &dirs, "--listen", "127.0.0.1:0"])
            .args((!args.contains(&"--shards")).then_some("--shards=1"))
            .args(["--fetch-path", "send", "--prealloc", "none"])
            .args(["--topic-default", "retention.ms=-1", "--producer-expiration", "30000days"])
            .args(["--group-retention", "30000days", "--transactional-id-retention", "30000days"])
            .args(args);
        Server::spawn_command(command, &home.join("server.log"), |_| {})
    }

    /// The page of a server that was started with `--metrics`. This works once.
    pub fn metrics_page(&mut self) -> String {
        let line = self.next_line();
        let address = line
            .strip_prefix("metrics on http://")
            .and_then(|url| url.strip_suffix("/metrics"))
            .expect("scripts wait for `metrics on http://HOST:PORT/metrics`");
        get_metrics(address).expect("a page")
    }

    /// Runs a command against this server.
    pub fn run(&self, args: &[&str]) -> Output {
        let mut command = ringlog();
        command.args(args).env("RINGLOG_SERVER", self.address()).output().expect("ringlog runs")
    }

    /// Standard output of a command that must succeed.
    pub fn ok(&self, args: &[&str]) -> String {
        let output = self.run(args);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "`ringlog {}` fails now: {errors}", args.join(" "));
        String::from_utf8(output.stdout).expect("text")
    }

    /// Sends lines to a topic, with standard input from `input`.
    pub fn fed(&self, args: &[&str], input: &str) -> String {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), input).expect("written");
        let mut with_file = args.to_vec();
        with_file.extend(["--file", file.path().to_str().expect("a plain path")]);
        self.ok(&with_file)
    }
}
