//! The flags for TLS and logins. For a running server they name the client's files. For a server
//! that the run starts, it creates a certificate and the user, and no variable applies.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use clap::Args;
use ringlog_client::internals::files;
use serde::{Deserialize, Serialize};

use super::program::run_ringlog;
use crate::load::credentials::{ClientPem, Credentials, UserLogin};

const PASSWORD_VARIABLE: &str = "RINGLOG_PASSWORD";
/// The values of `RINGLOG_TLS` that mean no to the command line.
const FALSE_WORDS: [&str; 6] = ["0", "n", "no", "f", "false", "off"];
const ACCESS_FILE: &str = "ringlog-access.toml";

/// The password on all servers that this process starts. It is drawn once, because a restarted
/// server keeps its user.
static OWN_PASSWORD: LazyLock<Option<String>> = LazyLock::new(|| {
    let mut bytes = [0; 24];
    rustls::crypto::aws_lc_rs::default_provider().secure_random.fill(&mut bytes).ok()?;
    Some(BASE64_URL_SAFE_NO_PAD.encode(bytes))
});

// No doc comment: clap would show it as the help text of every command that takes these flags.
// Results contain this struct, so it must never hold a secret.
#[derive(Args, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct SecuritySpec {
    /// Connect with TLS; a server that the benchmark starts gets a new certificate
    #[arg(long)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// PEM file with the CA of a running server's certificate; implies --tls [default:
    /// RINGLOG_TLS_CA, or the system's root certificates]
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_ca: Option<PathBuf>,
    /// PEM file with the client certificate for a running server; implies --tls
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_cert: Option<PathBuf>,
    /// PEM file with the key of --client-cert
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_key: Option<PathBuf>,
    /// Log in as this user (SASL PLAIN for Kafka); a server that the benchmark starts gets this
    /// user, and enforces ACLs [default for a running server: RINGLOG_USER]
    #[arg(long, value_name = "NAME")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// File with the user's password on a running server [default: RINGLOG_PASSWORD_FILE, or the
    /// password in RINGLOG_PASSWORD]
    #[arg(long, value_name = "FILE")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password_file: Option<PathBuf>,
}

/// The security flags of a server that the benchmark starts, and its clients' credentials.
pub(super) struct OwnSecurity {
    pub server_args: Vec<std::ffi::OsString>,
    pub credentials: Option<Credentials>,
}

impl SecuritySpec {
    pub fn has_tls(&self) -> bool {
        self.tls || self.tls_ca.is_some() || self.client_cert.is_some()
    }

    pub fn is_off(&self) -> bool {
        !self.has_tls() && self.user.is_none()
    }

    /// The end of a server's description: ", TLS, login".
    pub fn suffix(&self) -> String {
        let parts = [(self.has_tls(), ", TLS"), (self.user.is_some(), ", login")];
        parts.into_iter().filter_map(|(is_on, words)| is_on.then_some(words)).collect()
    }

    /// Fills in the flags that are not given from the variables of the `ringlog` command line.
    pub(super) fn or_environment(&self) -> SecuritySpec {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        let path = |flag: &Option<PathBuf>, name| flag.clone().or(variable(name).map(Into::into));
        let text = |name| variable(name).map(|value| value.to_string_lossy().into_owned());
        let is_on = |value: String| !FALSE_WORDS.contains(&value.to_lowercase().as_str());
        let user = self.user.clone().or(text("RINGLOG_USER"));
        let password_file = match user {
            Some(_) => path(&self.password_file, "RINGLOG_PASSWORD_FILE"),
            None => self.password_file.clone(),
        };
        SecuritySpec {
            tls: self.tls || text("RINGLOG_TLS").is_some_and(is_on),
            tls_ca: path(&self.tls_ca, "RINGLOG_TLS_CA"),
            client_cert: path(&self.client_cert, "RINGLOG_CLIENT_CERT"),
            client_key: path(&self.client_key, "RINGLOG_CLIENT_KEY"),
            user,
            password_file,
        }
    }

    /// Fails if a file is given without its counterpart. The parser of the flags cannot check that,
    /// because the counterpart may be a variable.
    fn check_pairs(&self) -> io::Result<()> {
        if self.client_cert.is_some() != self.client_key.is_some() {
            return Err(io::Error::other("--client-cert and --client-key need each other"));
        }
        if self.password_file.is_some() && self.user.is_none() {
            return Err(io::Error::other("--password-file needs --user"));
        }
        Ok(())
    }

    /// Reads the credentials for a running server.
    pub(super) fn load(&self) -> io::Result<Option<Credentials>> {
        self.check_pairs()?;
        if self.is_off() {
            return Ok(None);
        }
        let ca = self.tls_ca.as_deref().map(read).transpose()?;
        let certificate = self.client_cert.as_deref().map(read).transpose()?;
        let key = self.client_key.as_deref().map(read).transpose()?;
        let pem = ClientPem { ca, certificate_and_key: certificate.zip(key) };
        let login = match self.user.clone() {
            Some(user) => Some(UserLogin { user, password: self.password()? }),
            None => None,
        };
        Credentials::new(self.has_tls().then_some(&pem), login).map(Some)
    }

    fn password(&self) -> io::Result<String> {
        let Some(path) = &self.password_file else {
            let why =
                format!("--user needs a password: set {PASSWORD_VARIABLE} or --password-file");
            return std::env::var(PASSWORD_VARIABLE).map_err(|_| io::Error::other(why));
        };
        files::password(&read(path)?).map_err(|why| in_file(path, why))
    }

    /// Creates the certificate and the user of a server that is about to start in `data_dir`.
    pub(super) fn create(&self, data_dir: &Path) -> io::Result<OwnSecurity> {
        self.check_pairs()?;
        let mut server_args = Vec::new();
        if self.is_off() {
            return Ok(OwnSecurity { server_args, credentials: None });
        }
        std::fs::create_dir_all(data_dir)?;
        let (mut pem, mut login) = (None, None);
        if self.has_tls() {
            let [certificate, key] = ["crt", "key"].map(|suffix| data_dir.with_extension(suffix));
            let ca = write_certificate(&certificate, &key)?;
            pem = Some(ClientPem { ca: Some(ca), ..ClientPem::default() });
            server_args.extend(["--tls-cert".into(), certificate.into()]);
            server_args.extend(["--tls-key".into(), key.into()]);
        }
        if let Some(user) = &self.user {
            login = Some(add_user(user, data_dir)?);
            server_args.extend(["--login".into(), "required".into()]);
        }
        Ok(OwnSecurity { server_args, credentials: Some(Credentials::new(pem.as_ref(), login)?) })
    }
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    files::read(path).map_err(|error| in_file(path, error))
}

fn in_file(path: &Path, why: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {why}", files::shown(path)))
}

/// Writes a self-signed ECDSA P-256 certificate for loopback and its key. Returns the certificate.
fn write_certificate(certificate: &Path, key: &Path) -> io::Result<Vec<u8>> {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_string()]);
    let made = made.map_err(io::Error::other)?;
    // A temporary file has the mode 0600.
    let key_file = tempfile::NamedTempFile::new_in(key.parent().unwrap_or(Path::new(".")))?;
    std::fs::write(&key_file, made.signing_key.serialize_pem())?;
    key_file.persist(key)?;
    let pem = made.cert.pem().into_bytes();
    std::fs::write(certificate, &pem).map(|()| pem)
}

/// Gives a stopped server a user with all rights, unless an earlier start has done that.
fn add_user(user: &str, data_dir: &Path) -> io::Result<UserLogin> {
    let password = OWN_PASSWORD.clone().ok_or_else(|| io::Error::other("no random numbers"))?;
    if !data_dir.join(ACCESS_FILE).exists() {
        run_ringlog(&["user", "add", user, "--admin", "--password-stdin"], data_dir, &password)?;
    }
    Ok(UserLogin { user: user.into(), password })
}
