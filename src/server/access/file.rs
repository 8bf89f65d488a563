//! `ringlog-access.toml` in the first data directory: ACLs and SCRAM verifiers, never passwords.
//!
//! It is written with `std::fs`, because the I/O engines leave a file's mode to the umask.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

use crate::access::{AccessData, AclBinding, Operation, PatternType, Permission, ResourcePattern};
use crate::access::{ResourceType, ScramHash, ScramVerifier, check_user_name};
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::syscall::{SyscallIo, SyscallOptions};
use crate::server::copies;
use crate::server::error::{ControlError, path_error};

pub(crate) const ACCESS_FILE_NAME: &str = copies::ACCESS_FILE;
/// This bounds the memory of the rules too. It holds about 100,000 ACLs.
pub(in crate::server) const FILE_BYTES_MAX: usize = 16 << 20;
const VERSION: u32 = 1;
const HEADER: &str =
    "# Users and ACLs. Keep this file secret. Change it with `ringlog user` and `ringlog acl`.\n";
/// This is a comment, because earlier versions refuse unknown keys.
const LOGIN_LINE: &str = "#login: this file turns logins on, unless --login says otherwise.";

pub(super) struct StoredAccess {
    pub data: AccessData,
    /// False for the file of a version that ignored it without `--login`, until a server has run
    /// with logins on it.
    pub turns_logins_on: bool,
}

impl StoredAccess {
    pub fn is_empty(&self) -> bool {
        self.data.users.is_empty() && self.data.acls.is_empty()
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AccessFile {
    version: u32,
    decoy_key: String,
    #[serde(default, rename = "credential", skip_serializing_if = "Vec::is_empty")]
    credentials: Vec<StoredCredential>,
    #[serde(default, rename = "acl", skip_serializing_if = "Vec::is_empty")]
    acls: Vec<StoredAcl>,
}

/// A [`ScramVerifier`], with its bytes in base64.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredCredential {
    user: String,
    mechanism: String,
    iterations: u32,
    salt: String,
    stored_key: String,
    server_key: String,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredAcl {
    principal: String,
    host: String,
    permission: Permission,
    operation: Operation,
    resource: ResourceType,
    pattern: PatternType,
    name: String,
}

/// Returns `None` if there is no file. A damaged one is an error, because a lost `Deny` grants.
pub(super) fn load(dir: &Path) -> Result<Option<StoredAccess>, ControlError> {
    let path = dir.join(ACCESS_FILE_NAME);
    let file = match File::open(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(|error| path_error(&path, error))?,
    };
    let mut bytes = Vec::new();
    let read = file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    let parsed = read.map_err(|error| error.to_string()).and_then(|_| parse(&bytes));
    parsed.map(Some).map_err(|why| {
        let remedy = "restore the file from a backup, or move it away and add the users again";
        path_error(&path, format!("{why}; {remedy}"))
    })
}

/// Checks the contents of the file.
pub(crate) fn check_file(bytes: &[u8]) -> Result<(), String> {
    parse(bytes).map(drop)
}

/// The contents of a file under which nobody has any rights.
pub(in crate::server) fn closed_file() -> String {
    render(&AccessData::default(), true)
}

/// Replaces the file in the first of `dirs` atomically and durably, and then its copies. Returns
/// the other directories whose copy could not be written.
pub(super) fn save(
    dirs: &[PathBuf],
    data: &AccessData,
    turns_logins_on: bool,
) -> Result<Vec<PathBuf>, ControlError> {
    let dir = &dirs[0];
    let (path, text) = (dir.join(ACCESS_FILE_NAME), render(data, turns_logins_on));
    if text.len() > FILE_BYTES_MAX {
        let why = format!("it would exceed {FILE_BYTES_MAX} bytes: use prefixes in ACLs");
        return Err(path_error(&path, why));
    }
    let temporary = path.with_added_extension("tmp");
    let replaced = write_private(&temporary, text.as_bytes())
        .and_then(|()| fs::rename(&temporary, &path))
        .and_then(|()| File::open(dir)?.sync_all());
    replaced.map_err(|error| {
        let _may_be_absent = fs::remove_file(&temporary);
        path_error(&path, error)
    })?;
    let mut io =
        SyscallIo::new(SyscallOptions::inline()).map_err(|error| path_error(&path, error))?;
    let dirs = Vec::from_iter(dirs.iter().map(PathBuf::as_path));
    let fs = &mut BlockingFs::with_retries(&mut io, Pool::new(1 << 20));
    let written = copies::write_all(fs, &dirs, ACCESS_FILE_NAME, text.as_bytes());
    Ok(dirs[1..].iter().filter(|dir| !written.contains(dir)).map(PathBuf::from).collect())
}

pub(in crate::server) fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    // A leftover would keep its mode and its owner.
    let _may_be_absent = fs::remove_file(path);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

fn render(data: &AccessData, turns_logins_on: bool) -> String {
    let credentials = data.users.iter().flat_map(|(user, verifiers)| {
        verifiers.values().map(|verifier| StoredCredential {
            user: user.clone(),
            mechanism: verifier.hash.mechanism().to_owned(),
            iterations: verifier.iterations,
            salt: STANDARD.encode(&verifier.salt),
            stored_key: STANDARD.encode(&verifier.stored_key),
            server_key: STANDARD.encode(&verifier.server_key),
        })
    });
    let acls = data.acls.iter().cloned().map(|binding| {
        let AclBinding { resource, principal, host, operation, permission } = binding;
        let ResourcePattern { kind: resource, name, pattern } = resource;
        StoredAcl { principal, host, permission, operation, resource, pattern, name }
    });
    let file = AccessFile {
        version: VERSION,
        decoy_key: STANDARD.encode(data.decoy_key),
        credentials: credentials.collect(),
        acls: acls.collect(),
    };
    let body = toml::to_string(&file).expect("strings and numbers always render");
    if turns_logins_on {
        format!("{HEADER}{LOGIN_LINE}\n{body}")
    } else {
        format!("{HEADER}{body}")
    }
}

pub(super) fn parse(bytes: &[u8]) -> Result<StoredAccess, String> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(format!("it has more than {FILE_BYTES_MAX} bytes"));
    }
    let text = ringlog_client::internals::files::text(bytes).map_err(|error| error.to_string())?;
    // The parser's own message quotes the line, which may hold a key.
    let file: AccessFile = toml::from_str(&text).map_err(|error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        let line = 1 + before.filter(|byte| *byte == b'\n').count();
        format!("line {line}: {}", error.message().escape_debug())
    })?;
    if file.version != VERSION {
        return Err(format!("it has version {}, and this server reads {VERSION}", file.version));
    }
    let decoy_key = decode("decoy_key", &file.decoy_key)?.try_into();
    let decoy_key = decoy_key.map_err(|_| "decoy_key does not have 32 bytes")?;
    let mut data = AccessData { users: Default::default(), acls: Default::default(), decoy_key };
    for (number, stored) in (1..).zip(file.credentials) {
        let verifier = verifier(&stored).map_err(|why| format!("credential {number}: {why}"))?;
        if data.users.entry(stored.user).or_default().insert(verifier.hash, verifier).is_some() {
            return Err(format!("credential {number} repeats a user and a mechanism"));
        }
    }
    for (number, stored) in (1..).zip(file.acls) {
        let StoredAcl { principal, host, permission, operation, resource, pattern, name } = stored;
        let resource = ResourcePattern { kind: resource, name, pattern };
        let binding = AclBinding { resource, principal, host, operation, permission };
        binding.check().map_err(|why| format!("acl {number}: {why}"))?;
        data.acls.insert(binding);
    }
    Ok(StoredAccess { data, turns_logins_on: text.lines().any(|line| line == LOGIN_LINE) })
}

fn verifier(stored: &StoredCredential) -> Result<ScramVerifier, String> {
    check_user_name(&stored.user)?;
    let hash = ScramHash::ALL.into_iter().find(|hash| hash.mechanism() == stored.mechanism);
    let verifier = ScramVerifier {
        hash: hash.ok_or("the mechanism is not SCRAM-SHA-256 or SCRAM-SHA-512")?,
        iterations: stored.iterations,
        salt: decode("salt", &stored.salt)?,
        stored_key: decode("stored_key", &stored.stored_key)?,
        server_key: decode("server_key", &stored.server_key)?,
    };
    verifier.check().map(|()| verifier)
}

fn decode(field: &str, text: &str) -> Result<Vec<u8>, String> {
    STANDARD.decode(text).map_err(|_| format!("{field} is not base64"))
}
