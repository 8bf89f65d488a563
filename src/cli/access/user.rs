//! `ringlog user`: adds, changes, removes and lists the users that log in with a password.

use std::io::Read;

use clap::{Args, Subcommand};
use ringlog_client::internals::files;
use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, SecretBytes};
use rustix::fs::{FileType, Mode, fchmod, fstat};
use serde_json::json;

use super::{AccessAdmin, AccessTarget, acl, check};
use crate::access::{NEW_SALT_BYTES, SCRAM_ITERATIONS, ScramHash, WHOLE_USER_CODE};
use crate::access::{check_user_name, random_bytes};
use crate::cli::Failure;
use crate::cli::output::render::{escaped, left_table, lines};
use crate::cli::output::{eprint_line, print_line};

const PASSWORD_BYTES_MAX: usize = 1024;

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  ringlog user add admin --admin --data-dir d > admin.password
  ringlog user add alice --user admin --password-file admin.password
  ringlog user password alice --password-stdin < new.password

A new password is generated and printed once, unless --password-stdin gives one.
A file that it is printed to is closed to other users. The server gets only a
salted hash of it. A new user has no rights: see `ringlog acl`. With --data-dir
the commands work on a stopped server, which creates the first administrator and
so turns logins on, or ends a lockout.")]
pub struct UserArgs {
    #[command(subcommand)]
    action: UserAction,
}

#[derive(Subcommand, Debug)]
enum UserAction {
    /// Add a user, and print its password.
    Add {
        #[command(flatten)]
        new: NewPassword,
        /// Grant every right, including that to manage users and ACLs.
        #[arg(long)]
        admin: bool,
    },
    /// Replace a user's password, and close the connections that have logged in with the old one.
    Password(NewPassword),
    /// Remove a user and the ACLs that allow it something, and close its connections.
    Remove {
        /// The user's name.
        name: String,
        #[command(flatten)]
        target: AccessTarget,
    },
    /// List the users.
    List {
        /// Print one line of JSON for each user.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: AccessTarget,
    },
}

#[derive(Args, Debug)]
struct NewPassword {
    /// The user's name.
    #[arg(value_parser = |name: &str| check_user_name(name).map(|()| name.to_owned()))]
    name: String,
    /// Read the password from standard input, in place of generating one.
    #[arg(long)]
    password_stdin: bool,
    #[command(flatten)]
    target: AccessTarget,
}

pub fn run(args: &UserArgs) -> Result<(), Failure> {
    match &args.action {
        UserAction::Add { new, admin } => add(new, *admin),
        UserAction::Password(new) => {
            let password = new.password()?;
            let admin = &mut new.target.open()?;
            credentials(admin, &new.name)?.ok_or_else(|| unknown(&new.name))?;
            set_password(admin, new, &password)??;
            eprint_line(&format!("changed the password of {:?}", new.name));
            Ok(())
        }
        UserAction::Remove { name, target } => remove(&mut target.open()?, name),
        UserAction::List { json, target } => list(&mut target.open_to_read()?, *json),
    }
}

fn add(new: &NewPassword, is_admin: bool) -> Result<(), Failure> {
    let password = new.password()?;
    let (admin, name) = (&mut new.target.create()?, &new.name);
    if credentials(admin, name)?.is_some() {
        return Err(Failure(format!(
            "the user {name:?} exists. `ringlog user password` replaces its password"
        )));
    }
    let inherited = acl::count(admin, name)?;
    let confirmed = set_password(admin, new, &password)?;
    if inherited > 0 {
        eprint_line(&format!(
            "warning: the name {name:?} already had ACLs ({inherited}), which apply to the new \
             user: see `ringlog acl list`"
        ));
    }
    if is_admin {
        acl::grant_everything(admin, name)?;
    }
    confirmed?;
    let rights = if is_admin { " with all rights" } else { "; `ringlog acl grant` gives rights" };
    eprint_line(&format!("added the user {name:?}{rights}"));
    Ok(())
}

impl NewPassword {
    /// Call this while root still has its rights, because standard output may be its file.
    fn password(&self) -> Result<String, Failure> {
        if self.password_stdin {
            return read_password();
        }
        close_output_to_others()?;
        Ok(format!("{:032x}", u128::from_be_bytes(random_bytes())))
    }
}

/// The shell has created a redirected file under its own umask.
fn close_output_to_others() -> Result<(), Failure> {
    let is_open = || {
        fstat(std::io::stdout()).is_ok_and(|it| {
            FileType::from_raw_mode(it.st_mode).is_file() && it.st_mode & 0o077 != 0
        })
    };
    // Some file systems have no modes, and report success.
    if is_open() && (fchmod(std::io::stdout(), Mode::RUSR | Mode::WUSR).is_err() || is_open()) {
        return Err(Failure(
            "other users can read the file that the password would be printed to, and this command \
             cannot change that. Print it to a new file after `umask 077`"
                .into(),
        ));
    }
    Ok(())
}

/// The inner error means that the password is in force, and was printed, but is not confirmed.
fn set_password(
    admin: &mut AccessAdmin,
    new: &NewPassword,
    password: &str,
) -> Result<Result<(), Failure>, Failure> {
    let upsertions = ScramHash::ALL.map(|hash| {
        let salt = random_bytes::<NEW_SALT_BYTES>();
        let salted = hash.salt_password(password.as_bytes(), &salt, SCRAM_ITERATIONS);
        ScramCredentialUpsertion {
            name: new.name.clone(),
            mechanism: hash as i8,
            iterations: SCRAM_ITERATIONS as i32,
            salt: salt.into(),
            salted_password: SecretBytes(salted),
        }
    });
    let upsertions = upsertions.into();
    let confirmed =
        alter(admin, AlterUserScramCredentialsRequest { upsertions, deletions: Vec::new() })?;
    if !new.password_stdin {
        print_line(password)?;
    }
    Ok(confirmed)
}

/// Reads a password as `--password-file` does, but refuses further lines.
fn read_password() -> Result<String, Failure> {
    let failed = |why: String| Failure(format!("the password on standard input: {why}"));
    let mut bytes = Vec::new();
    // UTF-16 needs at most twice the bytes of UTF-8, so a longer input is too long either way.
    let read = std::io::stdin().take(4 * PASSWORD_BYTES_MAX as u64).read_to_end(&mut bytes);
    read.map_err(|error| failed(error.to_string()))?;
    let text = files::text(&bytes).map_err(|error| failed(error.to_string()))?;
    let is_all = |line: &String| text.trim_end_matches(['\r', '\n']) == line;
    let password = files::password(&bytes).ok().filter(is_all);
    password
        .filter(|password| password.len() <= PASSWORD_BYTES_MAX)
        .ok_or_else(|| failed(format!("it must be one line of 1 to {PASSWORD_BYTES_MAX} bytes")))
}

/// The server removes the user and its ACLs in one step. A second request could be lost, and an
/// administrator that removes itself could not send one.
fn remove(admin: &mut AccessAdmin, name: &str) -> Result<(), Failure> {
    credentials(admin, name)?.ok_or_else(|| unknown(name))?;
    let revoked = acl::count_allowing(admin, name)?;
    let deletions = vec![ScramCredentialDeletion { name: name.into(), mechanism: WHOLE_USER_CODE }];
    alter(admin, AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() })??;
    print_line(&format!("removed the user {name:?}; ACLs removed: {revoked}"))
}

fn list(admin: &mut AccessAdmin, as_json: bool) -> Result<(), Failure> {
    let response = admin.ask(DescribeUserScramCredentialsRequest::default())?;
    check(response.error_code, response.error_message.as_deref())?;
    let mut rows = left_table(&["user", "mechanisms"]);
    for result in &response.results {
        let hashes = result.credential_infos.iter().map(|one| ScramHash::from_wire(one.mechanism));
        let mechanisms: Vec<_> = hashes.flatten().map(ScramHash::mechanism).collect();
        if as_json {
            print_line(&json!({"user": result.user, "mechanisms": mechanisms}).to_string())?;
        }
        rows.add_row([escaped(&result.user), mechanisms.join(", ")]);
    }
    match response.results[..] {
        _ if as_json => {}
        [] => eprint_line("no users; `ringlog user add NAME` adds one"),
        _ => print_line(&lines(&rows))?,
    }
    Ok(())
}

/// Returns `None` if there is no such user.
fn credentials(
    admin: &mut AccessAdmin,
    name: &str,
) -> Result<Option<Vec<CredentialInfo>>, Failure> {
    let users = Some(vec![UserName { name: name.to_owned() }]);
    let mut response = admin.ask(DescribeUserScramCredentialsRequest { users })?;
    check(response.error_code, response.error_message.as_deref())?;
    let found = response.results.pop().filter(|one| one.error_code != Code::RESOURCE_NOT_FOUND);
    let Some(found) = found else { return Ok(None) };
    check(found.error_code, found.error_message.as_deref())?;
    Ok(Some(found.credential_infos))
}

/// Changes one user. The inner error means that the change is in force, but not confirmed.
fn alter(
    admin: &mut AccessAdmin,
    request: AlterUserScramCredentialsRequest,
) -> Result<Result<(), Failure>, Failure> {
    let result = admin.ask(request)?.results.pop().ok_or("the server's answer has no user")?;
    let checked = check(result.error_code, result.error_message.as_deref());
    if result.error_code == Code::REQUEST_TIMED_OUT { Ok(checked) } else { checked.map(Ok) }
}

fn unknown(name: &str) -> Failure {
    Failure(format!("there is no user {name:?}. `ringlog user list` shows all users"))
}
