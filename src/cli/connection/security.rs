//! The flags for TLS and the login, which every command that connects has.

use std::env::{self, VarError};
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::BoolishValueParser;
use ringlog_client::internals::files;
use ringlog_client::{Security, Tls};

use crate::cli::Failure;

/// The password has no flag, because the process list shows arguments to everybody.
pub(crate) const PASSWORD_VARIABLE: &str = "RINGLOG_PASSWORD";
const HEADING: &str = "TLS and login";

// The flags of a client for TLS and the login. A doc comment would become the commands' help text.
#[derive(Args, Clone, Debug, Default)]
pub struct SecurityArgs {
    /// Use TLS, and trust the system's CA certificates.
    #[arg(long, env = "RINGLOG_TLS", value_parser = BoolishValueParser::new())]
    #[arg(hide_env_values = true, help_heading = HEADING)]
    pub tls: bool,
    /// Use TLS, and trust only the CA certificates in this PEM file.
    #[arg(long, env = "RINGLOG_TLS_CA", hide_env_values = true)]
    #[arg(value_name = "FILE", help_heading = HEADING)]
    pub tls_ca: Option<PathBuf>,
    /// Use TLS, and present the certificate chain in this PEM file.
    #[arg(long, env = "RINGLOG_CLIENT_CERT", hide_env_values = true)]
    #[arg(value_name = "FILE", help_heading = HEADING)]
    #[arg(requires = "client_key")]
    pub client_cert: Option<PathBuf>,
    /// The private key of --client-cert, as a PEM file.
    #[arg(long, env = "RINGLOG_CLIENT_KEY", hide_env_values = true)]
    #[arg(value_name = "FILE", help_heading = HEADING)]
    #[arg(requires = "client_cert")]
    pub client_key: Option<PathBuf>,
    /// Log in as this user, with the password in RINGLOG_PASSWORD or --password-file.
    #[arg(long, env = "RINGLOG_USER", hide_env_values = true)]
    #[arg(value_name = "NAME", value_parser = user_name, help_heading = HEADING)]
    pub user: Option<String>,
    /// Read the password from the first line of this file.
    #[arg(long, env = "RINGLOG_PASSWORD_FILE", hide_env_values = true)]
    #[arg(value_name = "FILE", help_heading = HEADING)]
    #[arg(requires = "user")]
    pub password_file: Option<PathBuf>,
}

impl SecurityArgs {
    /// True if any of the flags asks for TLS.
    pub fn has_tls(&self) -> bool {
        self.tls || self.tls_ca.is_some() || self.client_cert.is_some()
    }

    /// Reads the certificates and the password.
    pub fn load(&self) -> Result<Security, Failure> {
        let mut security = Security::default();
        if self.has_tls() {
            security = security.tls(self.load_tls()?);
        }
        if let Some(user) = &self.user {
            security = security.login(user, &self.password()?);
        }
        Ok(security)
    }

    fn load_tls(&self) -> Result<Tls, Failure> {
        let tls = match &self.tls_ca {
            Some(path) => Tls::with_ca(&read("--tls-ca", path)?)
                .map_err(|error| format!("--tls-ca {path:?}: {error}"))?,
            None => Tls::with_system_roots().map_err(|error| format!("{error} with --tls-ca"))?,
        };
        let (Some(cert), Some(key)) = (&self.client_cert, &self.client_key) else { return Ok(tls) };
        tls.client_certificate(&read("--client-cert", cert)?, &read("--client-key", key)?).map_err(
            |error| Failure(format!("--client-cert {cert:?}, --client-key {key:?}: {error}")),
        )
    }

    fn password(&self) -> Result<String, Failure> {
        let Some(path) = &self.password_file else {
            // The text of `VarError` would quote the password.
            return env::var(PASSWORD_VARIABLE).map_err(|error| match error {
                VarError::NotUnicode(_) => Failure(format!("{PASSWORD_VARIABLE} is not UTF-8")),
                VarError::NotPresent => Failure(format!(
                    "--user needs a password: set {PASSWORD_VARIABLE}, or give --password-file"
                )),
            });
        };
        files::password(&read("--password-file", path)?)
            .map_err(|why| Failure(format!("--password-file {path:?}: {why}")))
    }
}

fn read(flag: &str, path: &Path) -> Result<Vec<u8>, Failure> {
    files::read(path).map_err(|error| Failure(format!("{flag} {}: {error}", files::shown(path))))
}

fn user_name(text: &str) -> Result<String, String> {
    if text.contains(':') {
        return Err(format!("give only the name, and the password in {PASSWORD_VARIABLE}"));
    }
    Ok(text.to_owned())
}
