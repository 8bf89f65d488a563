//! A certificate authority for tests. What it issues lies in a temporary directory, as PEM files.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use tempfile::TempDir;

/// Numbers the authorities and the files, so that no two have the same name.
static SERIAL: AtomicU32 = AtomicU32::new(0);

/// A self-signed CA. Dropping it deletes all its files.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    dir: TempDir,
}

/// A certificate and its private key, as files and as text.
#[derive(Clone)]
pub struct Issued {
    pub cert: PathBuf,
    pub key: PathBuf,
    pub cert_pem: String,
    pub key_pem: String,
}

impl Authority {
    pub fn new() -> Authority {
        let mut params = CertificateParams::default();
        let name = format!("test CA {}", SERIAL.fetch_add(1, Ordering::Relaxed));
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        let authority = Authority { issuer, dir: tempfile::tempdir().unwrap() };
        fs::write(authority.path(), authority.pem()).unwrap();
        authority
    }

    /// The file with the CA's certificate.
    pub fn path(&self) -> PathBuf {
        self.dir.path().join("ca.pem")
    }

    pub fn pem(&self) -> String {
        self.issuer.pem()
    }

    /// A client's TLS settings that trust only this CA.
    pub fn tls(&self) -> ringlog_client::Tls {
        ringlog_client::Tls::with_ca(self.pem().as_bytes()).unwrap()
    }

    /// A server certificate for `localhost` and 127.0.0.1.
    pub fn server(&self) -> Issued {
        self.server_for(&["localhost", "127.0.0.1"])
    }

    /// A server certificate for these host names and IP addresses.
    pub fn server_for(&self, hosts: &[&str]) -> Issued {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        let mut params = CertificateParams::new(hosts).unwrap();
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        self.issue(params)
    }

    /// A client certificate with this common name.
    pub fn client(&self, name: &str) -> Issued {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(params)
    }

    /// Signs any certificate, for a new key.
    pub fn issue(&self, params: CertificateParams) -> Issued {
        let pair = KeyPair::generate().unwrap();
        let cert_pem = params.signed_by(&pair, &self.issuer).unwrap().pem();
        let key_pem = pair.serialize_pem();
        let stem = self.dir.path().join(SERIAL.fetch_add(1, Ordering::Relaxed).to_string());
        let (cert, key) = (stem.with_extension("pem"), stem.with_extension("key"));
        fs::write(&cert, &cert_pem).unwrap();
        fs::write(&key, &key_pem).unwrap();
        Issued { cert, key, cert_pem, key_pem }
    }
}
