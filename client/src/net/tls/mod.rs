//! TLS by rustls: [`Tls`] has the certificates, and `connection` encrypts one socket's bytes.

mod connection;
mod explain;

use std::fmt;
use std::io;
use std::sync::Arc;

use rustls::client::{Resumption, WantsClientCert};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, ConfigBuilder, RootCertStore};

use crate::core::error::AuthenticationFailure;
use crate::files::pem;
pub(super) use connection::TlsConnection;
use explain::explain;

/// The certificates for TLS 1.2 and 1.3: whom the client trusts, and what it presents.
///
/// The server's certificate is always verified, against the host that you connect to.
///
/// ```no_run
/// use ringlog_client::{Tls, blocking::Client};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let tls = Tls::with_ca(&std::fs::read("ca.pem")?)?;
/// let password = std::env::var("RINGLOG_PASSWORD")?;
/// let client = Client::builder().tls(tls).login("alice", &password).connect("log.example:7440")?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Tls {
    roots: Arc<RootCertStore>,
    config: Arc<ClientConfig>,
}

impl Tls {
    /// Trusts only the CA certificates in this PEM text.
    pub fn with_ca(pem: &[u8]) -> io::Result<Tls> {
        let mut roots = RootCertStore::empty();
        for certificate in certificates(pem, "the CA certificate")? {
            let added = roots.add(certificate);
            added.map_err(|error| unusable(format!("the CA certificate is invalid: {error}")))?;
        }
        Tls::with_roots(roots)
    }

    /// Trusts the system's CA certificates, or those that `SSL_CERT_FILE` and `SSL_CERT_DIR` name.
    pub fn with_system_roots() -> io::Result<Tls> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        if roots.is_empty() {
            let text = "the system has no CA certificates: install them, or name the server's CA";
            return Err(unusable(text.into()));
        }
        Tls::with_roots(roots)
    }

    /// Presents this certificate to servers that ask for one. Both arguments are PEM texts: the
    /// chain, which starts with the client's own certificate, and its unencrypted private key.
    pub fn client_certificate(self, chain: &[u8], key: &[u8]) -> io::Result<Tls> {
        let chain = certificates(chain, "the client certificate")?;
        let refuse = |why| unusable(format!("the client certificate cannot be used: {why}"));
        pem::check_curve(&chain[0]).map_err(refuse)?;
        let key = pem::private_key(key).map_err(|why| {
            unusable(format!(
                "the client key is not an unencrypted private key in PEM format: {why}"
            ))
        })?;
        let config = builder(&self.roots)?.with_client_auth_cert(chain, key);
        let config = config.map_err(|error| refuse(explain(&error)))?;
        Ok(Tls::new(self.roots, config))
    }

    fn with_roots(roots: RootCertStore) -> io::Result<Tls> {
        let roots = Arc::new(roots);
        let config = builder(&roots)?.with_no_client_auth();
        Ok(Tls::new(roots, config))
    }

    fn new(roots: Arc<RootCertStore>, mut config: ClientConfig) -> Tls {
        config.resumption = Resumption::disabled();
        Tls { roots, config: Arc::new(config) }
    }

    /// Starts a connection to a server that must have a certificate for `host`.
    pub(super) fn connection(&self, host: &str) -> Result<TlsConnection, AuthenticationFailure> {
        let name = ServerName::try_from(host.to_owned()).map_err(|_| {
            AuthenticationFailure(format!("no certificate can name the host {host:?}"))
        })?;
        let connection = ClientConnection::new(Arc::clone(&self.config), name);
        connection.map(TlsConnection::new).map_err(|error| AuthenticationFailure(explain(&error)))
    }
}

/// Shows no key material.
impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("ca_certificates", &self.roots.len())
            .field("has_client_certificate", &self.config.client_auth_cert_resolver.has_certs())
            .finish()
    }
}

/// Names the provider, because the process's default panics in a program that links two.
fn builder(roots: &Arc<RootCertStore>) -> io::Result<ConfigBuilder<ClientConfig, WantsClientCert>> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| unusable(explain(&error)))?;
    Ok(builder.with_root_certificates(Arc::clone(roots)))
}

fn certificates(text: &[u8], what: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    pem::certificates(text).map_err(|why| unusable(format!("{what} is not in PEM format: {why}")))
}

fn unusable(text: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, text)
}
