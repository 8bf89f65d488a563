//! Decides what `--login auto` means for a start: logins if the data or a client CA asks for them,
//! no logins on loopback, and a refusal wherever either answer could be a surprise.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use super::file::{self, ACCESS_FILE_NAME, StoredAccess};
use crate::access::AccessRules;
use crate::format::checksum::crc32c;
use crate::messages::login::LoginMode;
use crate::server::config::security::Service;
use crate::server::config::{ConfigError, ServerConfig};
use crate::server::copies::FileCopy;
use crate::server::error::RunError;
use crate::server::topic_file;

const CHOICES: &str = "Choose --login required; --login optional, under which a client without a \
                       login has the rights of the user ANONYMOUS; or --login off, under which \
                       every client has all rights";
const OPEN_CHOICE: &str =
    "give all rights to whoever reaches it, with --login off or RINGLOG_LOGIN=off";

/// Returns the mode in which the server serves its data directories as they are now. It only reads,
/// and takes no lock. The error is a [`RunError::Config`] if the operator has to choose.
pub(in crate::server) fn choose_login(config: &ServerConfig) -> Result<LoginMode, RunError> {
    if let Some(given) = config.security.given_login() {
        return Ok(given);
    }
    let refuse = |why: String| Err(ConfigError::Login(why).into());
    let (first, has_client_ca) = (&config.data_dirs[0], config.security.has_client_ca());
    let add = format!("`ringlog user add NAME --admin --data-dir {}`", first.display());
    let is_standby = config.remote().is_some_and(|remote| remote.is_standby);
    let exposed = config.exposed_listeners().find(|(service, _)| *service != Service::Metrics);
    let exposed = exposed.map(|(it, at)| format!("--{} {at} admits other machines", it.flag()));
    // A takeover is too late for a refusal, and the directory's users may be replaced by then.
    if let Some(exposed) = exposed.as_ref().filter(|_| is_standby) {
        return refuse(format!(
            "{exposed}, so the machines of a pair need --login. Give both --login required, and \
             add an administrator on the first owner with {add}; or {OPEN_CHOICE}"
        ));
    }
    let is_used = first.join(topic_file::FILE_NAME).exists();
    match read(&config.data_dirs, is_used)? {
        _ if has_client_ca && is_standby => {
            refuse(format!("--tls-client-ca in a pair needs --login on both machines. {CHOICES}"))
        }
        Some(stored) if stored.turns_logins_on => Ok(LoginMode::Required),
        Some(stored) if !stored.is_empty() => refuse(older_users(first.display())),
        _ if has_client_ca && is_used => refuse(format!(
            "--tls-client-ca turns ACLs on, but {} has none, so its clients would lose all rights. \
             Give them rights with `ringlog acl grant NAME LEVEL --all --data-dir {0}`, or give \
             all rights to every holder of a certificate with --login off",
            first.display()
        )),
        _ if has_client_ca => Ok(LoginMode::Required),
        _ => exposed.map_or(Ok(LoginMode::Off), |exposed| {
            refuse(format!(
                "{exposed}, but the server has no users. Add an administrator with {add}, which \
                 turns logins on; or {OPEN_CHOICE}"
            ))
        }),
    }
}

/// Returns the rules of a bucket's file for a standby, or the reason why it could not serve under
/// them. An invalid file admits nobody.
pub(in crate::server) fn rules_for_standby(
    file: Option<&[u8]>,
    url: &str,
    has_given_login: bool,
) -> Result<AccessRules, String> {
    let Some(bytes) = file else { return Ok(AccessRules::default()) };
    // Cached logins are valid for one generation, and those of a running server count from zero.
    let generation = u64::MAX - u64::from(crc32c(bytes));
    match file::parse(bytes) {
        Ok(stored) if !stored.turns_logins_on && stored.is_empty() => Ok(AccessRules::default()),
        Ok(stored) if !stored.turns_logins_on && !has_given_login => Err(older_users(url)),
        parsed => Ok(AccessRules::new(parsed.map(|it| it.data).unwrap_or_default(), generation)),
    }
}

/// Returns true if a data directory has any ACL.
pub(in crate::server) fn grants_rights(dir: &Path) -> bool {
    file::load(dir).is_ok_and(|stored| stored.is_some_and(|it| !it.data.acls.is_empty()))
}

fn older_users(place: impl Display) -> String {
    format!(
        "{place} has users or ACLs from an earlier version, which ignored them without --login. \
         {CHOICES}"
    )
}

/// Reads the file that a start will use. A first directory without topics may be about to get it
/// from a copy, and a file in a later directory stops the start when the users are loaded.
fn read(dirs: &[PathBuf], is_used: bool) -> Result<Option<StoredAccess>, RunError> {
    let copy = |dir: &Path| file::parse(&FileCopy::load(dir, ACCESS_FILE_NAME)?.content).ok();
    let original = dirs.iter().find_map(|dir| file::load(dir).transpose()).transpose()?;
    Ok(original.or_else(|| dirs.iter().filter(|_| !is_used).find_map(|dir| copy(dir))))
}
