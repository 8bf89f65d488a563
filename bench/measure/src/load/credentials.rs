//! The TLS settings and the login with which the load connects to a server.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use ringlog_client::internals::files::pem::{certificates, private_key};
use ringlog_client::{Security, Tls};
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

/// Has no `Debug`, because it holds a password.
#[derive(Clone)]
pub struct UserLogin {
    pub user: String,
    pub password: String,
}

/// The contents of a client's PEM files. Has no `Debug`, because it holds a key.
#[derive(Default)]
pub struct ClientPem {
    /// `None` for the system's root certificates.
    pub ca: Option<Vec<u8>>,
    pub certificate_and_key: Option<(Vec<u8>, Vec<u8>)>,
}

pub struct Credentials {
    tls: Option<Arc<ClientConfig>>,
    login: Option<UserLogin>,
    /// The same settings for the client library.
    library: Security,
    /// The name from which each address was resolved. The server's certificate must have it.
    hosts: Mutex<HashMap<SocketAddr, String>>,
}

impl Credentials {
    pub fn new(pem: Option<&ClientPem>, login: Option<UserLogin>) -> io::Result<Self> {
        let mut library = Security::default();
        if let Some(pem) = pem {
            library = library.tls(library_tls(pem)?);
        }
        if let Some(UserLogin { user, password }) = &login {
            library = library.login(user, password);
        }
        let tls = pem.map(client_config).transpose()?.map(Arc::new);
        Ok(Self { tls, login, library, hosts: Mutex::default() })
    }

    pub fn login(&self) -> Option<&UserLogin> {
        self.login.as_ref()
    }

    pub fn library(&self) -> Security {
        self.library.clone()
    }

    pub fn set_host(&self, addr: SocketAddr, host: &str) {
        self.hosts.lock().unwrap_or_else(PoisonError::into_inner).insert(addr, host.into());
    }

    pub fn host(&self, addr: SocketAddr) -> String {
        let hosts = self.hosts.lock().unwrap_or_else(PoisonError::into_inner);
        hosts.get(&addr).cloned().unwrap_or_else(|| addr.ip().to_string())
    }

    /// The TLS state for a new connection to `addr`; `None` without TLS.
    pub fn session(&self, addr: SocketAddr) -> io::Result<Option<ClientConnection>> {
        let Some(config) = &self.tls else { return Ok(None) };
        let name = ServerName::try_from(self.host(addr)).map_err(io::Error::other)?;
        ClientConnection::new(config.clone(), name).map(Some).map_err(io::Error::other)
    }
}

fn library_tls(pem: &ClientPem) -> io::Result<Tls> {
    let tls = pem.ca.as_deref().map_or_else(Tls::with_system_roots, Tls::with_ca)?;
    match &pem.certificate_and_key {
        Some((certificate, key)) => tls.client_certificate(certificate, key),
        None => Ok(tls),
    }
}

fn client_config(pem: &ClientPem) -> io::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(match &pem.ca {
        Some(ca) => certificates(ca).map_err(io::Error::other)?,
        None => rustls_native_certs::load_native_certs().certs,
    });
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_root_certificates(roots);
    let mut config = match &pem.certificate_and_key {
        Some((certificate, key)) => {
            let chain = certificates(certificate).map_err(io::Error::other)?;
            let key = private_key(key).map_err(io::Error::other)?;
            builder.with_client_auth_cert(chain, key).map_err(io::Error::other)?
        }
        None => builder.with_no_client_auth(),
    };
    // Every server gets full handshakes, whether it offers resumption or not.
    config.resumption = Resumption::disabled();
    Ok(config)
}
