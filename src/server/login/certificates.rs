//! Loads the TLS files, and reloads them when their contents change. They are opened by path each
//! time, because Kubernetes and certbot renew a certificate by replacing a symbolic link.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ringlog_client::internals::files::pem::{certificates, check_curve, private_key};
use rustls::client::verify_server_name;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use tokio::sync::watch;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::X509Version;

use crate::messages::login::CurrentTls;
use crate::server::config::ServerConfig;
use crate::server::config::security::TlsFiles;
use crate::server::error::RunError;

const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// The TLS configuration for new connections. It is reloaded until the last clone is dropped.
#[derive(Clone, Debug)]
pub(crate) struct Certificates {
    for_shards: CurrentTls,
    all: watch::Receiver<TlsConfigs>,
    _keeps_reloading: Sender<()>,
}

/// The TLS configurations that are built from the certificate files.
#[derive(Debug)]
struct TlsConfigs {
    for_shards: Arc<rustls::ServerConfig>,
    /// This admits clients without a certificate, because health probes have none.
    for_metrics: Arc<rustls::ServerConfig>,
    expiry: i64,
}

impl Certificates {
    /// Returns `None` without `--tls-cert`.
    pub fn start(config: &ServerConfig) -> Result<Option<Certificates>, RunError> {
        let Some(files) = config.security.tls.clone() else { return Ok(None) };
        let hosts = config.tls_hosts();
        let contents = PemFiles::read(&files).map_err(RunError::Failed)?;
        let first = contents.load(&files, &hosts).map_err(RunError::Failed)?;
        tracing::info!("TLS is on, with the certificate in {}", files.cert.display());
        let (to_shards, for_shards) = watch::channel(Arc::clone(&first.for_shards));
        let ((to_all, all), (keeps_reloading, stop)) = (watch::channel(first), channel());
        let reload = move || {
            let mut seen = Ok(contents);
            while stop.recv_timeout(RELOAD_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let read = PemFiles::read(&files);
                if read == seen {
                    continue;
                }
                seen = read;
                match seen.as_ref().map_err(String::clone).and_then(|new| new.load(&files, &hosts))
                {
                    Ok(configs) => {
                        to_shards.send_replace(Arc::clone(&configs.for_shards));
                        to_all.send_replace(configs);
                        tracing::info!("reloaded the TLS files, for new connections");
                    }
                    Err(why) => tracing::warn!("{why}; the previous TLS files stay in use"),
                }
            }
        };
        let thread = std::thread::Builder::new().name("certificates".to_string()).spawn(reload);
        thread.map_err(|e| RunError::Failed(format!("starting the certificates' thread: {e}")))?;
        Ok(Some(Certificates { for_shards, all, _keeps_reloading: keeps_reloading }))
    }

    /// Loads the TLS files as a start does, and returns the warnings about them.
    pub fn check(config: &ServerConfig) -> Result<Vec<String>, String> {
        let Some(files) = &config.security.tls else { return Ok(Vec::new()) };
        Ok(PemFiles::read(files)?.configure(files, &config.tls_hosts())?.1)
    }

    pub fn for_shards(&self) -> CurrentTls {
        self.for_shards.clone()
    }

    pub fn for_metrics(&self) -> Arc<rustls::ServerConfig> {
        Arc::clone(&self.all.borrow().for_metrics)
    }

    /// The Unix time in seconds at which the chain in use expires, with any of its certificates.
    pub fn expiry(&self) -> i64 {
        self.all.borrow().expiry
    }
}

/// The contents of the TLS files. It has no `Debug`, because of the key.
#[derive(PartialEq)]
struct PemFiles {
    cert: Vec<u8>,
    key: Vec<u8>,
    client_ca: Option<Vec<u8>>,
}

fn fault(flag: &str, path: &Path, why: impl std::fmt::Display) -> String {
    format!("--{flag} {}: {why}", ringlog_client::internals::files::shown(path))
}

impl PemFiles {
    fn read(files: &TlsFiles) -> Result<PemFiles, String> {
        let read = |flag, path: &Path| {
            ringlog_client::internals::files::read(path).map_err(|error| fault(flag, path, error))
        };
        let (cert, key) = (read("tls-cert", &files.cert)?, read("tls-key", &files.key)?);
        let client_ca = files.client_ca.as_ref().map(|path| read("tls-client-ca", path));
        Ok(PemFiles { cert, key, client_ca: client_ca.transpose()? })
    }

    fn load(&self, files: &TlsFiles, hosts: &[String]) -> Result<TlsConfigs, String> {
        let (configs, warnings) = self.configure(files, hosts)?;
        for warning in warnings {
            tracing::warn!("{warning}");
        }
        Ok(configs)
    }

    /// Also returns the reasons why clients may refuse the certificate.
    fn configure(
        &self,
        files: &TlsFiles,
        hosts: &[String],
    ) -> Result<(TlsConfigs, Vec<String>), String> {
        let in_cert = |why| fault("tls-cert", &files.cert, why);
        let in_key = |why| fault("tls-key", &files.key, why);
        let chain = certificates(&self.cert).map_err(in_cert)?;
        let mut warnings = inspect(&chain[0], hosts).map_err(in_cert)?;
        let expiry = chain_expiry(&chain, &mut warnings);
        let key = private_key(&self.key).map_err(in_key)?;
        // The process's default provider panics in a program that links two of them.
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let configure = |needs_certificate| {
            let verifier = match self.client_ca.as_ref().zip(files.client_ca.as_ref()) {
                Some((pem, path)) => client_verifier(pem, &provider, needs_certificate)
                    .map_err(|why| fault("tls-client-ca", path, why))?,
                None => WebPkiClientVerifier::no_client_auth(),
            };
            let builder = rustls::ServerConfig::builder_with_provider(Arc::clone(&provider))
                .with_safe_default_protocol_versions()
                .expect("aws-lc-rs has TLS 1.2 and 1.3")
                .with_client_cert_verifier(verifier);
            let config = builder.with_single_cert(chain.clone(), key.clone_key());
            let mut config = config.map_err(|error| explain_pair(error, files))?;
            // A resumed session would skip the check of the client's certificate.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
            Ok::<_, String>(Arc::new(config))
        };
        let (for_shards, for_metrics) = (configure(true)?, configure(false)?);
        let warnings = warnings.into_iter().map(in_cert).collect();
        Ok((TlsConfigs { for_shards, for_metrics, expiry }, warnings))
    }
}

/// Says why rustls refuses the certificate with its key.
fn explain_pair(error: rustls::Error, files: &TlsFiles) -> String {
    let why = match error {
        rustls::Error::InvalidCertificate(why) => return fault("tls-cert", &files.cert, why),
        rustls::Error::InconsistentKeys(_) => format!(
            "it is not the key of the first certificate in {:?}, which must be the server's",
            files.cert
        ),
        other => format!("{other}; use RSA of 2048 bits or more, ECDSA or Ed25519"),
    };
    fault("tls-key", &files.key, why)
}

fn client_verifier(
    pem: &[u8],
    provider: &Arc<CryptoProvider>,
    needs_certificate: bool,
) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let mut roots = rustls::RootCertStore::empty();
    for certificate in certificates(pem)? {
        roots.add(certificate).map_err(|error| error.to_string())?;
    }
    let builder = WebPkiClientVerifier::builder_with_provider(roots.into(), Arc::clone(provider));
    let builder = if needs_certificate { builder } else { builder.allow_unauthenticated() };
    builder.build().map_err(|error| error.to_string())
}

/// Returns the earliest expiry in the chain, and warns of each certificate that is not valid now.
fn chain_expiry(chain: &[CertificateDer<'_>], warnings: &mut Vec<String>) -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
    let mut expiry = i64::MAX;
    for (number, der) in (1..).zip(chain) {
        let Ok((_, certificate)) = parse_x509_certificate(der) else { continue };
        let (from, until) = (certificate.validity().not_before, certificate.validity().not_after);
        if !(from.timestamp()..=until.timestamp()).contains(&now) {
            warnings.push(format!(
                "clients will refuse it: certificate {number} is valid from {from} until {until}"
            ));
        }
        expiry = expiry.min(until.timestamp());
    }
    expiry
}

/// Returns the reasons why clients may refuse the server's own certificate for these hosts.
fn inspect(der: &CertificateDer<'_>, hosts: &[String]) -> Result<Vec<String>, String> {
    let (_, certificate) =
        parse_x509_certificate(der).map_err(|error| format!("it is not X.509: {error}"))?;
    if certificate.version() != X509Version::V3 {
        return Err("the certificate is X.509 version 1, which cannot name hosts: issue it again \
                    with a subjectAltName extension, which makes it version 3"
            .into());
    }
    check_curve(der)?;
    let mut warnings = Vec::new();
    let parsed = ParsedCertificate::try_from(der).map_err(|error| error.to_string())?;
    for host in hosts {
        let name = ServerName::try_from(host.trim_matches(['[', ']']));
        if !name.is_ok_and(|name| verify_server_name(&parsed, &name).is_ok()) {
            warnings.push(format!(
                "clients are told to connect to {host:?}, which is not in its subjectAltName: add \
                 it, or advertise another host"
            ));
        }
    }
    Ok(warnings)
}
