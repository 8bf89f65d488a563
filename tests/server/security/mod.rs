//! TLS, logins and access rules, on real servers.

mod access;
mod client;
mod guard;
mod login;
mod operator;
mod tls;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use ringlog::server::config::{FetchPathFlag, Flags, LoginFlag};
use ringlog::server::{RunningServer, start};

/// A server in this process, with one shard and all three listeners. Dropping it stops it.
struct Secured {
    running: Option<RunningServer>,
    flags: Flags,
    dir: tempfile::TempDir,
}

impl Secured {
    /// `prepare` gets the flags and a scratch directory. The data will be in its folder `data`.
    fn start(login: LoginFlag, prepare: impl FnOnce(&mut Flags, &Path)) -> Secured {
        let dir = tempfile::tempdir().unwrap();
        let mut flags = Flags {
            data_dir: Some(vec![dir.path().join("data")]),
            listen: Some("127.0.0.1:0".parse().unwrap()),
            kafka: Some(vec!["127.0.0.1:0".into()]),
            metrics: Some("127.0.0.1:0".into()),
            shards: Some(1),
            fetch_path: Some(FetchPathFlag::Send),
            login: Some(login),
            ..Flags::default()
        };
        prepare(&mut flags, dir.path());
        Secured { running: Some(start(flags.clone()).unwrap()), flags, dir }
    }

    /// Stops the server, calls `change`, and starts it again on new ports.
    fn restart(&mut self, change: impl FnOnce(&mut Flags)) {
        self.running.take().unwrap().stop().unwrap();
        change(&mut self.flags);
        self.running = Some(start(self.flags.clone()).unwrap());
    }

    fn native(&self) -> SocketAddr {
        self.running.as_ref().unwrap().addresses[0]
    }

    fn kafka(&self) -> SocketAddr {
        self.running.as_ref().unwrap().kafka[0]
    }

    fn metrics(&self) -> SocketAddr {
        self.running.as_ref().unwrap().metrics().unwrap()
    }

    /// A path in the scratch directory.
    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

impl Drop for Secured {
    fn drop(&mut self) {
        let stopped = self.running.take().map_or(Ok(()), RunningServer::stop);
        assert!(stopped.is_ok() || std::thread::panicking(), "{stopped:?}");
    }
}
