//! What an operator sees of a secured server: the output of the commands, and the server's log.

mod copies;
mod defaults;
mod denials;
mod files;
mod manual;
mod metrics;
mod users;

use std::io::Write;
use std::path::PathBuf;
use std::process::Stdio;

use crate::support::process::{Server, output_of, ringlog};
use crate::support::wait::wait_until;

/// The password of every user.
const PASSWORD: &str = "s\u{e9}same";

/// A working directory, and the server process whose data is in its folder `d`.
struct Site {
    server: Option<Server>,
    dir: tempfile::TempDir,
}

impl Site {
    /// Runs each of `lines` with `--data-dir d`.
    fn new(lines: &[&str]) -> Site {
        let site = Site { server: None, dir: tempfile::tempdir().unwrap() };
        for line in lines {
            site.ok(&format!("{line} --data-dir d"));
        }
        site
    }

    /// Stops the server if it runs, and starts it with these flags.
    fn serve(&mut self, flags: &str) {
        self.stop();
        let args: Vec<_> = flags.split_whitespace().chain(["--fetch-path=send"]).collect();
        self.server = Some(Server::start(&self.path("d"), 1, &args, |command| {
            command.current_dir(self.dir.path());
        }));
    }

    fn stop(&mut self) {
        assert!(self.server.take().is_none_or(|mut server| server.stop().success()));
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), bytes).unwrap();
    }

    /// Returns what a command has printed, as an error if it has failed.
    fn run(&self, line: &str, input: &[u8]) -> Result<String, String> {
        let mut command = ringlog(&line.split(' ').collect::<Vec<_>>());
        command.current_dir(self.dir.path()).env("RINGLOG_PASSWORD", PASSWORD);
        command.envs(self.server.iter().map(|server| ("RINGLOG_SERVER", &server.addresses[0])));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let _may_have_exited = child.stdin.take().unwrap().write_all(input);
        let output = child.wait_with_output().unwrap();
        if output.status.success() { Ok(output_of(&output)) } else { Err(output_of(&output)) }
    }

    #[track_caller]
    fn ok(&self, line: &str) -> String {
        self.run(line, PASSWORD.as_bytes()).expect(line)
    }

    #[track_caller]
    fn refused(&self, line: &str) -> String {
        self.run(line, PASSWORD.as_bytes()).expect_err(line)
    }

    fn await_log(&self, part: &str) {
        wait_until(part, || !self.server.as_ref().unwrap().lines(part).is_empty());
    }
}

#[track_caller]
fn assert_says(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in: {text}");
}
