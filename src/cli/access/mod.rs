//! `ringlog user` and `ringlog acl`. Both send Kafka's requests: to a running server, or with
//! `--data-dir` to the same handlers in this process.

pub mod acl;
pub mod user;

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use ringlog_kafka::{ApiRequest, Code};

use super::Failure;
use super::args::refuse_list;
use super::connection::ServerArgs;
use super::connection::coordinator::CoordinatorClient;
use super::output::render::escaped;
use crate::io::process::lock::{DirLock, WithoutLocks};
use crate::io::process::owner::switch_to_owner;
use crate::server::access::{AccessStore, is_being_filled, is_later_dir};
use crate::server::remote::commit::{Committer, is_paired};

/// Where the users and ACLs are.
#[derive(Args, Debug)]
struct AccessTarget {
    /// Work on the first data directory of a stopped server. This needs no login.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// With --data-dir of a server that has a bucket: no standby runs or has taken over, and you
    /// will start this server before any.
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
    /// Opens the users and ACLs for a change that may take access away.
    fn open(&self) -> Result<AccessAdmin, Failure> {
        self.open_unless(|dir| Committer::require_no_prefix(dir).is_err())
    }

    /// Refuses a change of a stopped server that its bucket `could_undo`.
    fn open_unless(&self, could_undo: fn(&Path) -> bool) -> Result<AccessAdmin, Failure> {
        let admin = self.open_to_read()?;
        let Some(dir) = &self.data_dir else { return Ok(admin) };
        let why = if is_later_dir(dir) {
            "it is not its server's first data directory, which has the users and ACLs: name that \
             one. If it is lost, give it up with `ringlog dirs remove`"
        } else if is_being_filled(dir) {
            "a standby or a restore is filling it, and will replace its users and ACLs with those \
             in the bucket. Make the change on the server that owns the bucket"
        } else if could_undo(dir) && !self.standby_stopped {
            "its bucket would lack this change, so a takeover or a restore would undo it. Make it \
             on the running owner, without --data-dir. If that is impossible, stop any standby and \
             then the owner, repeat this on the owner with --standby-stopped, and start the owner \
             first"
        } else {
            return Ok(admin);
        };
        Err(failed(dir, &why))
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

    /// Opens them for a new user or grant. It creates the data directory, since users precede the
    /// first start.
    fn create(&self) -> Result<AccessAdmin, Failure> {
        if let Some(dir) = self.data_dir.as_ref().filter(|dir| !dir.exists()) {
            refuse_list(dir)?;
            switch_to_owner(dir, &[])?;
            fs::create_dir_all(dir).map_err(|error| failed(dir, &error))?;
            rustix::fs::syncfs(fs::File::open(dir)?).map_err(|error| failed(dir, &error))?;
        }
        self.open_unless(is_paired)
    }
}

fn failed(dir: &Path, error: &impl std::fmt::Display) -> Failure {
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
