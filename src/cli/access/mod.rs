//! `ringlog user` and `ringlog acl`. Both send Kafka's requests: to a running server, or with
//! `--data-dir` to the same handlers in this process.

pub mod acl;
pub mod user;

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use ringlog_kafka::{ApiRequest, Code};

use super::Failure;
use super::args::warn_of_list;
use super::connection::ServerArgs;
use super::connection::coordinator::CoordinatorClient;
use super::output::eprint_line;
use super::output::render::escaped;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::io::process::owner::switch_to_owner;
use crate::server::access::AccessStore;
use crate::server::remote::commit::is_paired;

/// Where the users and ACLs are.
#[derive(Args, Debug)]
struct AccessTarget {
    /// Work on the first data directory of a stopped server. This needs no login.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// With --data-dir of a pair's owner: its standby is stopped too, so print no warning.
    #[arg(long, requires = "data_dir")]
    standby_stopped: bool,
    #[command(flatten)]
    server: ServerArgs,
}

enum AccessAdmin {
    Online(Box<CoordinatorClient>),
    Offline { store: AccessStore, _lock: DirLock },
}

impl AccessTarget {
    /// Opens the users and ACLs for a change.
    fn open(&self) -> Result<AccessAdmin, Failure> {
        let admin = self.open_to_read()?;
        if self.data_dir.as_deref().is_some_and(is_paired) && !self.standby_stopped {
            // The change is safe if the standby is stopped, which this directory cannot tell.
            eprint_line(
                "warning: this server is one of a pair. If its standby takes over, or has already, \
                 this change is lost. Stop the standby first and then the owner, make the change \
                 on the owner with --standby-stopped, and start the owner first",
            );
        }
        Ok(admin)
    }

    fn open_to_read(&self) -> Result<AccessAdmin, Failure> {
        let Some(dir) = &self.data_dir else {
            return Ok(AccessAdmin::Online(Box::new(CoordinatorClient::connect(&self.server)?)));
        };
        switch_to_owner(dir, &[])?;
        fs::metadata(dir).map_err(|error| failed(dir, &error))?;
        let lock = DirLock::acquire(dir, WithoutLocks::Proceed).map_err(|error| {
            Failure(format!("{error}\nFor a running server, leave out --data-dir."))
        })?;
        Ok(AccessAdmin::Offline { store: AccessStore::open(dir)?, _lock: lock })
    }

    /// Like [`Self::open`], but creates the data directory, since users precede the first start.
    fn create(&self) -> Result<AccessAdmin, Failure> {
        if let Some(dir) = self.data_dir.as_ref().filter(|dir| !dir.exists()) {
            warn_of_list(dir);
            switch_to_owner(dir, &[])?;
            fs::create_dir_all(dir).map_err(|error| failed(dir, &error))?;
            rustix::fs::syncfs(fs::File::open(dir)?).map_err(|error| failed(dir, &error.into()))?;
        }
        self.open()
    }
}

fn failed(dir: &Path, error: &std::io::Error) -> Failure {
    Failure(format!("data directory {}: {error}", dir.display()))
}

impl AccessAdmin {
    fn ask<R: ApiRequest>(&mut self, request: R) -> Result<R::Response, Failure> {
        match self {
            AccessAdmin::Online(client) => client.ask(request),
            AccessAdmin::Offline { store, .. } => {
                let response = store.serve(&request.into()).try_into();
                Ok(response.unwrap_or_else(|_| unreachable!("a response has its request's API")))
            }
        }
    }
}

/// Turns the error fields of a response into a failure.
fn check(code: Code, message: Option<&str>) -> Result<(), Failure> {
    let advice = match code {
        Code::NONE => return Ok(()),
        Code::SECURITY_DISABLED => {
            "\nStop it, and repeat this command with --data-dir. Its next start then requires \
             logins, unless it has --login off or optional."
        }
        Code::CLUSTER_AUTHORIZATION_FAILED => {
            "\nOr log in as another user with --user, or stop the server and use --data-dir."
        }
        _ => "",
    };
    let plain = |text: &str| escaped(text).replace("\\\"", "\"").replace("\\'", "'");
    Err(Failure(message.map_or_else(|| code.to_string(), plain) + advice))
}
