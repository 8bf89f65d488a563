//! Keeps the users and ACLs, and serves the requests that manage them.
//!
//! `file` is `ringlog-access.toml`, and `login` decides whether a start uses it. `acls` and `users`
//! apply Kafka's requests to a copy of its contents.
//!
//! A change is durable before any thread sees it, and all shards have it in their mailboxes before
//! its response. It is confirmed only when nothing can undo it: `drives` finds the copies of the
//! file, and `unconfirmed` waits for the bucket. The shards have already checked the caller's
//! rights.

mod acls;
mod drives;
mod file;
mod login;
mod unconfirmed;
mod users;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ringlog_kafka::{Code, Request, Response};

use super::config::security::SecurityConfig;
use super::dirs::DataDirs;
use super::error::{ControlError, path_error};
use crate::access::{AccessData, AccessRules, AclBinding, Permission, Principal, SharedRules};
use crate::messages::login::LoginMode;
use crate::messages::upload::CutSignal;
use crate::messages::{Call, ShardBox, ToShard};
use crate::shard::guard::access::access_failure;
use drives::Drives;
use unconfirmed::UnconfirmedChanges;

pub(crate) use drives::{is_being_filled, is_later_dir};
pub(crate) use file::{ACCESS_FILE_NAME, check_file};
pub(super) use file::{FILE_BYTES_MAX as ACCESS_BYTES_MAX, closed_file, write_private};
pub(super) use login::{choose_login, grants_rights, rules_for_standby};

/// The users and ACLs of a data directory, whose lock the owner holds. The command line uses it on
/// a stopped server.
pub(crate) struct AccessStore {
    drives: Drives,
    rules: Arc<AccessRules>,
    /// Whether the file turns logins on, as a new one does. `None` without a file.
    turns_logins_on: Option<bool>,
}

impl AccessStore {
    /// A directory without the file has no users, and allows nothing.
    pub(crate) fn open(dir: &Path) -> Result<AccessStore, ControlError> {
        let stored = file::load(dir)?.filter(|it| it.turns_logins_on || !it.is_empty());
        let (data, turns_logins_on) = stored.map(|it| (it.data, it.turns_logins_on)).unzip();
        Ok(AccessStore {
            turns_logins_on,
            drives: Drives::find(dir),
            rules: Arc::new(AccessRules::new(data.unwrap_or_default(), 1)),
        })
    }

    /// Serves a request for which `is_about_access` holds.
    pub(crate) fn serve(&mut self, request: &Request) -> Response {
        let before = self.rules.data();
        match request {
            Request::DescribeAcls(it) => return acls::describe(&before.acls, it).into(),
            Request::DescribeUserScramCredentials(it) => return users::describe(before, it).into(),
            _ => {}
        }
        let mut data = before.clone();
        let (response, is_restricting): (Response, bool) = match request {
            Request::CreateAcls(it) => {
                let denies =
                    it.creations.iter().any(|it| it.permission_type == Permission::Deny as i8);
                (acls::create(&mut data.acls, it).into(), denies)
            }
            Request::DeleteAcls(it) => (acls::delete(&mut data.acls, it).into(), true),
            Request::AlterUserScramCredentials(it) => {
                let replaces = it.upsertions.iter().any(|it| before.users.contains_key(&it.name));
                (users::alter(&mut data, it).into(), replaces || !it.deletions.is_empty())
            }
            _ => unreachable!("the request is not about access"),
        };
        // The first file closes the server. A lost grant only has to be repeated, so a failed drive
        // does not stand in its way.
        let is_restricting = is_restricting || self.turns_logins_on.is_none();
        match self.replace(data).map(|missed| missed.into_iter().find(|_| is_restricting)) {
            Ok(None) => response,
            Ok(Some(missed)) => {
                let why = format!(
                    "the change is in force, but the data directory {} has missed it, and would \
                     undo it if the first one were lost. Start the server with both, or give that \
                     one up with `ringlog dirs remove`",
                    missed.display()
                );
                access_failure(request, Code::REQUEST_TIMED_OUT, why)
            }
            Err(error) => {
                tracing::error!("the users and ACLs are unchanged: {error}");
                access_failure(request, Code::KAFKA_STORAGE_ERROR, error.to_string())
            }
        }
    }

    /// Returns the data directories that lack the new contents. It writes the file even if nothing
    /// differs, because a failed write may have replaced it.
    fn replace(&mut self, data: AccessData) -> Result<Vec<PathBuf>, ControlError> {
        let is_changed = data != *self.rules.data();
        // An empty file would lock everybody out of a server without logins.
        if !is_changed && self.turns_logins_on.is_none() {
            return Ok(Vec::new());
        }
        let turns_logins_on = *self.turns_logins_on.get_or_insert(true);
        let failed = file::save(&self.drives.present, &data, turns_logins_on)?;
        if is_changed {
            self.rules = Arc::new(AccessRules::new(data, self.rules.generation() + 1));
        }
        Ok([failed, self.drives.absent.clone()].concat())
    }

    /// Lets later starts without `--login` require logins, as this one does.
    fn remember_logins(&mut self, has_client_ca: bool) {
        if self.turns_logins_on.map_or(has_client_ca, |is_on| !is_on) {
            self.turns_logins_on = Some(true);
            if let Err(error) = file::save(&self.drives.present, self.rules.data(), true) {
                tracing::warn!("{error}; the next start needs --login");
            }
        }
    }
}

/// The users and ACLs with which a server starts.
pub(super) struct AccessAtStart {
    /// `None` without logins.
    store: Option<AccessStore>,
    pub warnings: Vec<String>,
}

/// Reads the file from the first of the data directories, which are at least one.
pub(super) fn open_for_start(
    login: LoginMode,
    dirs: &[&Path],
) -> Result<AccessAtStart, ControlError> {
    if login == LoginMode::Off {
        return Ok(AccessAtStart { store: None, warnings: Vec::new() });
    }
    let first = dirs[0].display();
    if let Some(path) =
        dirs[1..].iter().map(|dir| dir.join(ACCESS_FILE_NAME)).find(|it| it.exists())
    {
        let remedy = if dirs[0].join(ACCESS_FILE_NAME).exists() {
            format!("{first} has such a file too, so keep the right one there")
        } else {
            format!("move it to {first}")
        };
        let why = format!("users and ACLs belong in the first --data-dir: {remedy}");
        return Err(path_error(&path, why));
    }
    let (store, mut warnings) = (AccessStore::open(dirs[0])?, Vec::new());
    let acls = &store.rules.data().acls;
    if acls.is_empty() {
        warnings.push(format!(
            "there are no ACLs, so no client has any rights. For a first administrator, stop the \
             server and run `ringlog user add NAME --admin --data-dir {first}`. In a pair, stop \
             the standby before that, and add --standby-stopped"
        ));
    }
    let mut idle = acls.iter().filter_map(|acl| Some((acl, acl.never_matches()?)));
    if let Some((AclBinding { permission, principal, .. }, why)) = idle.next() {
        warnings.push(format!(
            "a stored {permission:?} for {principal:?} never matches: {why}. Replace it with \
             kafka-acls.sh; other such ACLs: {}",
            idle.count()
        ));
    }
    Ok(AccessAtStart { store: Some(store), warnings })
}

/// The control thread's part. The default is that of a server without logins.
#[derive(Default)]
pub(super) struct AccessService {
    store: Option<AccessStore>,
    shared: SharedRules,
    unconfirmed: UnconfirmedChanges,
}

impl AccessService {
    /// Reads the file, and sends its rules to all threads.
    pub(super) fn start(
        security: &SecurityConfig,
        dirs: &DataDirs,
        shared: SharedRules,
        shards: &[ShardBox],
    ) -> Result<AccessService, ControlError> {
        let all: Vec<&Path> = dirs.dirs().iter().map(|dir| dir.path.as_path()).collect();
        let AccessAtStart { mut store, warnings } = open_for_start(security.login(), &all)?;
        for warning in warnings {
            tracing::warn!("{warning}");
        }
        if let Some(store) = &mut store {
            store.drives =
                Drives::new(dirs.online_paths().into_iter().map(PathBuf::from).collect());
            store.remember_logins(security.has_client_ca());
            publish(&store.rules, &shared, shards);
        }
        Ok(AccessService { store, shared, unconfirmed: UnconfirmedChanges::default() })
    }

    /// From now on a change is confirmed only after [`Self::on_copied`].
    pub(super) fn confirm_by(&mut self, ticks: Arc<CutSignal>) {
        self.unconfirmed.wait_for(ticks);
    }

    pub(super) fn on_copied(&mut self, generation: u64, shards: &[ShardBox]) {
        self.unconfirmed.on_copied(generation, shards);
    }

    pub(super) fn fail_overdue(&mut self, shards: &[ShardBox]) {
        self.unconfirmed.fail_overdue(shards);
    }

    pub(super) fn handle(&mut self, call: &Call, user: Option<&Principal>, shards: &[ShardBox]) {
        let Some(store) = &mut self.store else {
            let why = "the server runs without logins, so it manages no users or ACLs";
            let response = access_failure(&call.request, Code::SECURITY_DISABLED, why.into());
            return call.caller.respond(shards, &response);
        };
        let generation = store.rules.generation();
        let response = store.serve(&call.request);
        if store.rules.generation() != generation {
            let (api, data) = (call.caller.head.api, store.rules.data());
            let (peer, users, acls) = (&call.peer, data.users.len(), data.acls.len());
            // The name is quoted and escaped, so that it cannot forge a line or a part of one.
            let user = user.map_or("a client without a login".into(), |it| format!("\"{it}\""));
            tracing::info!(
                "{api:?} from {peer} by {user}: there are now {users} users and {acls} ACLs"
            );
            publish(&store.rules, &self.shared, shards);
        }
        match call.request {
            Request::DescribeAcls(_) | Request::DescribeUserScramCredentials(_) => {
                call.caller.respond(shards, &response);
            }
            // One that changes nothing may repeat a change that the bucket still lacks.
            _ => self.unconfirmed.respond(call, response, store.rules.generation(), shards),
        }
    }
}

fn publish(rules: &Arc<AccessRules>, shared: &SharedRules, shards: &[ShardBox]) {
    shared.publish(Arc::clone(rules));
    shards.iter().for_each(|shard| shard.send(ToShard::Access(Arc::clone(rules))));
}
