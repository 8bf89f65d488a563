//! Runs the server under test as a child process: this program again, or another build.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use super::admin::parse_address;
use super::program::remove_settings;
use super::target::{SplitFlags, flag_value};
use crate::sys;

/// The server prints this, followed by HOST:PORT, once a shard accepts connections.
const LISTENING: &str = "listening on ";
/// A server with `--metrics` then prints this, followed by the URL of its page.
const METRICS: &str = "metrics on ";
/// A start and a stop take as long as the disk needs for all partitions. Only a hung server reaches
/// these limits, and a signal ends the wait sooner.
const START_MAX: Duration = Duration::from_secs(600);
const STOP_MAX: Duration = Duration::from_secs(600);
const STOP_MAX_INTERRUPTED: Duration = Duration::from_secs(15);
/// Number of lines kept from the server's standard error, to explain an exit.
const STDERR_LINES: usize = 8;

pub struct LaunchConfig<'a> {
    pub data_dirs: &'a [PathBuf],
    /// Flags for `ringlog serve`, as one would type them.
    pub flags: &'a str,
    /// More arguments, which may contain spaces.
    pub args: &'a [OsString],
    /// Another build of `ringlog`; without it, this program runs the server that it contains.
    pub binary: Option<&'a Path>,
    /// The CPU of the only shard, unless the flags name others.
    pub cpu: Option<usize>,
}

/// Dropping it kills the server with SIGKILL.
pub(super) struct ServerProcess {
    child: Child,
    pub addr: SocketAddr,
    pub metrics: Option<SocketAddr>,
    stderr_tail: Arc<Mutex<VecDeque<String>>>,
}

impl ServerProcess {
    pub fn start(setup: &LaunchConfig<'_>) -> io::Result<Self> {
        let flags = SplitFlags::of(setup.flags).others;
        let mut command = match setup.binary {
            Some(binary) => {
                let mut command = Command::new(binary);
                command.arg("serve");
                command
            }
            None => own_command("__serve", None)?,
        };
        if flag_value(setup.flags, "--cores").is_none() {
            command.args(["--shards", "1"]).args(setup.cpu.map(|cpu| format!("--cores={cpu}")));
        }
        command.args(["--listen", "127.0.0.1:0"]).args(flags).args(setup.args);
        for dir in setup.data_dirs {
            std::fs::create_dir_all(dir)?;
            command.arg("--data-dir").arg(dir);
        }
        Self::spawn(command, flag_value(setup.flags, "--metrics").is_some()).map_err(|error| {
            match setup.binary {
                Some(binary) => {
                    io::Error::new(error.kind(), format!("{}: {error}", binary.display()))
                }
                None => error,
            }
        })
    }

    /// Starts the baseline server on tokio-uring, which appends to `file`.
    pub fn start_loop(file: &Path, cpu: Option<usize>) -> io::Result<Self> {
        let mut command = own_command("__loop", cpu)?;
        command.arg(file);
        Self::spawn(command, false)
    }

    fn spawn(mut command: Command, has_metrics: bool) -> io::Result<Self> {
        remove_settings(&mut command);
        sys::end_with_this(&mut command);
        // A terminal sends Ctrl-C to its whole group, but the run still needs the server then.
        command.process_group(0);
        let mut child =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (sender, lines) = channel();
        // Sending fails once the server listens, because nobody receives any more.
        read_lines(child.stdout.take(), move |line| drop(sender.send(line)));
        let stderr_tail = tail_stderr(child.stderr.take());
        let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut server = Self { child, addr: nowhere, metrics: None, stderr_tail };
        server.addr = server.await_address(&lines, LISTENING)?;
        server.metrics = has_metrics.then(|| server.await_address(&lines, METRICS)).transpose()?;
        Ok(server)
    }

    /// Waits for the line in which an address follows `label`.
    fn await_address(&mut self, lines: &Receiver<String>, label: &str) -> io::Result<SocketAddr> {
        let deadline = Instant::now() + START_MAX;
        loop {
            match lines.recv_timeout(Duration::from_millis(20)) {
                Ok(line) => {
                    if let Some(at) = line.split_once(label).map(|(_, at)| at) {
                        let at = at.split_once("://").map_or(at, |(_, rest)| rest);
                        return parse_address(at.trim_end_matches("/metrics"));
                    }
                }
                Err(_) if self.child.try_wait()?.is_some() => {
                    return Err(io::Error::other(format!(
                        "the server ended: {}",
                        self.stderr_text()
                    )));
                }
                Err(_) if Instant::now() >= deadline || sys::stopped() => {
                    let stderr_text = self.stderr_text();
                    return Err(io::Error::other(format!(
                        "the server does not listen: {stderr_text}"
                    )));
                }
                Err(_) => std::thread::sleep(Duration::from_millis(5)),
            }
        }
    }

    fn stderr_text(&self) -> String {
        // The server's last line may still be in the pipe.
        std::thread::sleep(Duration::from_millis(20));
        let lines = self.stderr_tail.lock().map_or(Vec::new(), |tail| Vec::from(tail.clone()));
        if lines.is_empty() { "it printed nothing".into() } else { lines.join("; ") }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Asks the server to stop (SIGTERM), and waits until it has.
    pub fn stop(mut self) -> io::Result<()> {
        sys::terminate(&self.child)?;
        let began = Instant::now();
        while began.elapsed() < if sys::is_interrupted() { STOP_MAX_INTERRUPTED } else { STOP_MAX }
        {
            if let Some(status) = self.child.try_wait()? {
                return if status.success() {
                    Ok(())
                } else {
                    Err(io::Error::other(format!("{status}: {}", self.stderr_text())))
                };
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Err(io::Error::other("the server did not stop")) // dropping kills it
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        // An error means that the server has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A command that runs this program with a hidden subcommand.
fn own_command(role: &str, cpu: Option<usize>) -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg(role).args(cpu.map(|cpu| format!("--cpu={cpu}")));
    Ok(command)
}

/// Passes each line to `take`, in a thread. It reads to the end, as a full pipe blocks the server.
fn read_lines(from: Option<impl Read + Send + 'static>, take: impl FnMut(String) + Send + 'static) {
    if let Some(from) = from {
        std::thread::spawn(|| BufReader::new(from).lines().map_while(Result::ok).for_each(take));
    }
}

fn tail_stderr(from: Option<impl Read + Send + 'static>) -> Arc<Mutex<VecDeque<String>>> {
    let tail = Arc::new(Mutex::new(VecDeque::new()));
    let shared = Arc::clone(&tail);
    read_lines(from, move |line| {
        let Ok(mut lines) = shared.lock() else { return };
        if lines.len() == STDERR_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    });
    tail
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_words_are_the_last_ones() {
        let text: String = (0..20).map(|n| format!("line {n}\n")).collect();
        let lines = tail_stderr(Some(io::Cursor::new(text.into_bytes())));
        let deadline = Instant::now() + Duration::from_secs(5);
        while lines.lock().unwrap().back().is_none_or(|last| last != "line 19") {
            assert!(Instant::now() < deadline);
            std::thread::yield_now();
        }
        assert_eq!(lines.lock().unwrap().len(), STDERR_LINES);
    }
}
