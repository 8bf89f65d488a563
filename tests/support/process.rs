//! Runs the `ringlog` binary as users do: a server in a process of its own, and single commands.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::{Mutex, mpsc};

use ringlog_client::AckLevel;
use ringlog_client::blocking::Client;

use super::wait::STUCK_AFTER;

pub fn ringlog(args: &[&str]) -> Command {
    let Some(program) = option_env!("CARGO_BIN_EXE_ringlog") else {
        panic!("the benchmark's package does not build ringlog: use `Server::spawn_command`");
    };
    let mut command = Command::new(program);
    command.args(args);
    command
}

/// The level that an ack reports for flushed records in a temporary directory, which may be on a
/// tmpfs.
pub fn flushed_level() -> AckLevel {
    flushed_level_in(std::env::temp_dir())
}

pub fn flushed_level_in(dir: impl AsRef<Path>) -> AckLevel {
    if super::needs::file_system(dir.as_ref()) == "tmpfs" {
        AckLevel::Written
    } else {
        AckLevel::Durable
    }
}

/// Standard output and standard error of a command, in this order.
pub fn output_of(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    text(&output.stdout) + &text(&output.stderr)
}

/// A running server process, and the file that its log goes to. Dropping it kills the process.
pub struct Server {
    pub child: Child,
    pub addresses: Vec<String>,
    /// The lines of standard output. The mutex lets threads share a `&Server`.
    stdout: Mutex<mpsc::Receiver<String>>,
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
        let count = shards.to_string();
        let mut command = ringlog(&["serve", "--listen", address, "--shards", &count]);
        command.args(args).arg("--data-dir").arg(dir);
        Server::spawn_command(command, &dir.with_extension("log"), confine)
    }

    /// Spawns a whole `serve` command. `confine` runs last, so it can also redirect the output.
    pub fn spawn_command(
        mut command: Command,
        log: &Path,
        confine: impl Fn(&mut Command),
    ) -> Server {
        command.stdout(Stdio::piped()).stderr(std::fs::File::create(log).unwrap());
        confine(&mut command);
        let mut child = command.spawn().unwrap();
        let (sender, stdout) = mpsc::channel();
        if let Some(pipe) = child.stdout.take() {
            let lines = BufReader::new(pipe).lines();
            std::thread::spawn(move || {
                lines.map_while(Result::ok).try_for_each(|it| sender.send(it))
            });
        }
        Server { child, addresses: Vec::new(), stdout: Mutex::new(stdout), log: log.to_owned() }
    }

    /// Reads the addresses of the first `shards` shards from standard output, as scripts do.
    pub fn await_listening(&mut self, shards: usize) {
        for _ in 0..shards {
            let line = self.next_line();
            let Some(address) = line.strip_prefix("listening on ") else {
                panic!("scripts wait for `listening on HOST:PORT`; it printed {line:?}");
            };
            self.addresses.push(address.to_owned());
        }
    }

    /// Waits for the next line of standard output.
    pub fn next_line(&mut self) -> String {
        let line = self.stdout.get_mut().unwrap().recv_timeout(STUCK_AFTER);
        line.unwrap_or_else(|_| panic!("the server prints nothing more: {}", self.log_text()))
    }

    /// Reads standard output up to a line that starts with `label`, and returns the rest of it.
    pub fn printed_after(&mut self, label: &str) -> String {
        loop {
            if let Some(rest) = self.next_line().strip_prefix(label) {
                return rest.to_owned();
            }
        }
    }

    /// The address of the first shard.
    pub fn address(&self) -> &str {
        &self.addresses[0]
    }

    /// Ends the server with SIGKILL, as a crash does.
    pub fn kill(mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Returns true while the thread that writes the log has lines, which a shard does not wait
    /// for.
    fn is_writing_log(&self) -> bool {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.child.id()));
        let stat = |task: std::fs::DirEntry| std::fs::read_to_string(task.path().join("stat")).ok();
        let mut stats = tasks.into_iter().flatten().flatten().filter_map(stat);
        stats.any(|stat| stat.contains("(log) R") || stat.contains("(log) D"))
    }

    pub fn log_text(&self) -> String {
        let began = std::time::Instant::now();
        while self.is_writing_log() && began.elapsed() < STUCK_AFTER {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        std::fs::read_to_string(&self.log).unwrap()
    }

    pub fn client(&self) -> Client {
        Client::connect(self.address()).unwrap()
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

    /// Like [`Self::stop`], and asserts that the exit code is 0.
    pub fn terminate(mut self) {
        let status = self.stop();
        assert!(status.success(), "SIGTERM ended the server with {status}: {}", self.log_text());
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
