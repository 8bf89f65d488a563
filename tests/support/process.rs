//! Runs the `ringlog` binary as users do: a server in a process of its own, and single commands.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};

use ringlog::client::{Backoff, Client, Options, Transport};

use super::ports::ReservedPorts;

pub fn ringlog(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    command.args(args);
    command
}

/// Standard output and standard error of a command, in this order.
pub fn output_of(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    text(&output.stdout) + &text(&output.stderr)
}

/// A running server process, and the file that its log goes to.
pub struct Server {
    pub child: Child,
    pub addresses: Vec<String>,
    log: PathBuf,
}

impl Server {
    /// Starts `ringlog serve` over `dir`. Its log is written beside that directory.
    pub fn start(
        dir: &Path,
        shards: usize,
        args: &[&str],
        confine: impl Fn(&mut Command),
    ) -> Server {
        Server::start_at("127.0.0.1:0", dir, shards, args, confine)
    }

    /// Like [`Self::start`], at an address that the test has chosen.
    pub fn start_at(
        address: &str,
        dir: &Path,
        shards: usize,
        args: &[&str],
        confine: impl Fn(&mut Command),
    ) -> Server {
        let mut server = Server::spawn(address, dir, shards, args, confine);
        server.await_listening(shards);
        server
    }

    /// Like [`Self::start_at`], but returns before the server has addresses.
    pub fn spawn(
        address: &str,
        dir: &Path,
        shards: usize,
        args: &[&str],
        confine: impl Fn(&mut Command),
    ) -> Server {
        let log = dir.with_extension("log");
        let count = shards.to_string();
        let mut command = ringlog(&["serve", "--listen", address, "--shards", &count]);
        command.args(args).arg("--data-dir").arg(dir);
        command.stdout(Stdio::piped()).stderr(std::fs::File::create(&log).unwrap());
        confine(&mut command);
        Server { child: command.spawn().unwrap(), addresses: Vec::new(), log }
    }

    pub fn await_listening(&mut self, shards: usize) {
        let lines = BufReader::new(self.child.stdout.take().unwrap()).lines().take(shards);
        self.addresses = lines.map(|line| line.unwrap().replace("listening on ", "")).collect();
        assert_eq!(self.addresses.len(), shards, "{}", self.log_text());
    }

    /// Ends the server with SIGKILL, as a crash does.
    pub fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    pub fn log_text(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    pub fn client(&self) -> Client {
        let options = Options { transport: Transport::Blocking, ..Options::default() };
        Client::connect(&self.addresses[0], options, Backoff::default()).unwrap()
    }

    /// Lines of the server's log that contain `part`.
    pub fn lines(&self, part: &str) -> Vec<String> {
        self.log_text().lines().filter(|line| line.contains(part)).map(String::from).collect()
    }

    /// Sends SIGTERM and waits until the server has ended.
    pub fn stop(&mut self) -> ExitStatus {
        self.signal("TERM");
        self.child.wait().unwrap()
    }

    pub fn signal(&self, name: &str) {
        let (signal, pid) = (format!("-{name}"), self.child.id().to_string());
        assert!(Command::new("kill").args([signal, pid]).status().unwrap().success());
    }

    pub fn resident_bytes(&self) -> u64 {
        let statm = std::fs::read_to_string(format!("/proc/{}/statm", self.child.id())).unwrap();
        statm.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() * 4096
    }

    pub fn descriptors(&self) -> usize {
        std::fs::read_dir(format!("/proc/{}/fd", self.child.id())).unwrap().count()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill(); // it may have ended already
        let _ = self.child.wait();
    }
}

/// The first of two neighbouring ports that stay reserved until the tests end, so that a restarted
/// server can use the same addresses.
pub fn free_address() -> String {
    Box::leak(Box::new(ReservedPorts::reserve())).address.clone()
}
