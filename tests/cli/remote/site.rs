//! A mock store and a temporary directory, in which a test starts servers and runs commands.

use std::path::PathBuf;
use std::process::Command;

use crate::support::confine::with_data_limit;
use crate::support::process::Server;
use crate::support::s3::S3;
use crate::support::wait::becomes_true;

pub const URL: &str = "s3://bucket/prefix";

/// Defaults that spare the tests time. They are in the environment, so that flags override them.
const QUICK: [(&str, &str); 5] = [
    ("RINGLOG_FETCH_PATH", "send"),
    ("RINGLOG_PREALLOC", "none"),
    ("RINGLOG_AUTOTUNE", "off"),
    ("RINGLOG_RETENTION_CHECK_INTERVAL", "20ms"),
    ("RINGLOG_REMOTE_INTERVAL", "100ms"),
];

pub struct Site {
    pub s3: S3,
    root: tempfile::TempDir,
}

impl Site {
    pub fn new() -> Site {
        Site { s3: S3::start(), root: tempfile::tempdir().unwrap() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Starts a server with one shard and `--remote`, over the data directory `name`.
    pub fn serve(&self, name: &str, args: &[&str]) -> Server {
        self.serve_sharded(name, 1, args)
    }

    pub fn serve_sharded(&self, name: &str, shards: usize, args: &[&str]) -> Server {
        Server::start(&self.path(name), shards, args, |command| self.add_store(command.envs(QUICK)))
    }

    /// Starts a server with one shard in 128 MiB.
    pub fn serve_small(&self, name: &str, args: &[&str]) -> Server {
        Server::start(&self.path(name), 1, args, |command| {
            self.add_store(command.envs(QUICK));
            with_data_limit(command, 128 << 20);
        })
    }

    /// Starts a server with two shards and `--standby`, and does not wait for it.
    pub fn stand_by(&self, name: &str, address: &str, args: &[&str]) -> Server {
        let args = [args, &["--standby"]].concat();
        Server::spawn(address, &self.path(name), 2, &args, |it| self.add_store(it.envs(QUICK)))
    }

    /// Like [`Self::serve`], without `--remote`.
    pub fn serve_local(&self, name: &str, args: &[&str]) -> Server {
        Server::start(&self.path(name), 1, args, |command| {
            command.envs(QUICK.into_iter().filter(|(name, _)| !name.contains("REMOTE")));
        })
    }

    /// A `ringlog` command that ends with the flags of the store.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = crate::ringlog();
        self.add_store(command.args(args));
        command
    }

    /// Runs [`Self::command`]. Returns its exit code, standard output and standard error.
    pub fn run(&self, args: &[&str]) -> (i32, String, String) {
        crate::output_of(&self.command(args).output().unwrap())
    }

    /// The base offsets of the segments in a partition's directory, such as `a/t-0`.
    pub fn local_segments(&self, partition_dir: &str) -> Vec<i64> {
        let names = std::fs::read_dir(self.path(partition_dir)).unwrap();
        let names = names.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut bases: Vec<_> =
            names.filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect();
        bases.sort_unstable();
        bases
    }

    /// Copies a data directory.
    pub fn copy(&self, from: &str, to: &str) {
        let status = Command::new("cp").arg("-a").args([self.path(from), self.path(to)]).status();
        assert!(status.unwrap().success());
    }

    /// Points a command at the mock. The keys are explicit, and no proxy is in the way.
    fn add_store(&self, command: &mut Command) {
        command.args(["--remote", URL, "--remote-endpoint", &self.s3.endpoint()]);
        command.env("AWS_ACCESS_KEY_ID", "dummykey").env("AWS_SECRET_ACCESS_KEY", "dummysecret");
        command.env_remove("AWS_SESSION_TOKEN").env_remove("RINGLOG_REMOTE_CREDENTIALS");
        command.env("NO_PROXY", "127.0.0.1");
    }
}

/// Polls until `is_done`. Fails with the server's log instead of waiting for ever.
#[track_caller]
pub fn wait_until(server: &Server, what: &str, is_done: impl FnMut() -> bool) {
    assert!(becomes_true(is_done), "timed out waiting until {what}:\n{}", server.log_text());
}
