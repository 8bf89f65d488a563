//! The settings of TLS and logins, and what they mean for each listener.

use std::collections::BTreeSet;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use serde::Serialize;

use super::advertised::resolve_listener;
use super::{ConfigError, ConfigResult, Flags, LoginFlag, ServerConfig};
use crate::messages::login::{ListenerSecurity, LoginMode};

/// A listener.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Service {
    Native,
    /// The number is its position in `--kafka`.
    Kafka(usize),
    Metrics,
}

impl Service {
    /// The flag that has its address.
    pub fn flag(self) -> &'static str {
        match self {
            Service::Native => "listen",
            Service::Kafka(_) => "kafka",
            Service::Metrics => "metrics",
        }
    }

    /// Returns the usual spelling of an item of `--unsecured`, and the listeners that it names.
    fn parse(name: &str, kafka: &[SocketAddr]) -> Option<(String, Vec<Service>)> {
        Some(match name {
            "native" => (name.into(), vec![Service::Native]),
            "kafka" => (name.into(), (0..kafka.len()).map(Service::Kafka).collect()),
            "metrics" => (name.into(), vec![Service::Metrics]),
            _ => {
                // Several listeners may have the port 0, and must not all lose their protection.
                let address = resolve_listener(name, "").ok()?;
                let found = Vec::from_iter((0..kafka.len()).filter(|at| kafka[*at] == address));
                let [at] = found[..] else { return None };
                (address.to_string(), vec![Service::Kafka(at)])
            }
        })
    }
}

/// The PEM files of TLS.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct TlsFiles {
    #[serde(rename = "tls-cert")]
    pub cert: PathBuf,
    #[serde(rename = "tls-key")]
    pub key: PathBuf,
    #[serde(rename = "tls-client-ca")]
    pub client_ca: Option<PathBuf>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct SecurityConfig {
    #[serde(flatten)]
    pub tls: Option<TlsFiles>,
    login: LoginFlag,
    #[serde(rename = "unsecured", skip_serializing_if = "String::is_empty")]
    unsecured_names: String,
    #[serde(skip)]
    unsecured: Vec<Service>,
}

impl SecurityConfig {
    pub(super) fn resolve(flags: &Flags, kafka: &[SocketAddr]) -> ConfigResult<SecurityConfig> {
        let path = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        let wrong = |name, given, why: &str| ConfigError::Address { name, given, why: why.into() };
        let tls = match (path(&flags.tls_cert), path(&flags.tls_key), path(&flags.tls_client_ca)) {
            // The error must not repeat the value.
            (cert, key, _) if cert.iter().chain(&key).any(|text| text.contains("-----BEGIN")) => {
                let name = if key.is_some_and(|key| key.contains("-----")) {
                    "tls-key"
                } else {
                    "tls-cert"
                };
                return Err(wrong(name, "-----BEGIN ...".into(), "name a file, not its contents"));
            }
            (Some(cert), Some(key), client_ca) => {
                let client_ca = client_ca.map(PathBuf::from);
                Some(TlsFiles { cert: cert.into(), key: key.into(), client_ca })
            }
            (Some(cert), None, _) => return Err(wrong("tls-cert", cert, "add --tls-key")),
            (None, Some(key), _) => return Err(wrong("tls-key", key, "add --tls-cert")),
            (None, None, Some(ca)) => {
                return Err(wrong("tls-client-ca", ca, "add --tls-cert and --tls-key"));
            }
            (None, None, None) => None,
        };
        let names = flags.unsecured.iter().flatten().map(|name| name.trim());
        let unsecured = names.filter(|name| !name.is_empty()).map(|name| {
            let why = "choose from native, kafka and metrics, or give the address of one --kafka";
            Service::parse(name, kafka).ok_or_else(|| wrong("unsecured", name.into(), why))
        });
        let (names, services): (Vec<_>, Vec<_>) = unsecured.collect::<Result<_, _>>()?;
        let login = flags.login.unwrap_or(LoginFlag::Off);
        Ok(SecurityConfig {
            tls,
            login,
            unsecured_names: names.join(","),
            unsecured: services.concat(),
        })
    }

    /// The value of `--login`, which `--unsecured` overrides for some listeners.
    pub fn login(&self) -> LoginMode {
        match self.login {
            LoginFlag::Off => LoginMode::Off,
            LoginFlag::Optional => LoginMode::Optional,
            LoginFlag::Required => LoginMode::Required,
        }
    }

    /// Returns true with TLS or logins.
    pub fn is_on(&self) -> bool {
        self.tls.is_some() || self.login != LoginFlag::Off
    }

    pub fn of(&self, service: Service) -> ListenerSecurity {
        if self.unsecured.contains(&service) {
            return ListenerSecurity::default();
        }
        ListenerSecurity { has_tls: self.tls.is_some(), login: self.login() }
    }

    /// Describes a listener's exposure to the network, and the remedy.
    fn exposure(&self, service: Service) -> Option<&'static str> {
        let ListenerSecurity { has_tls, login } = self.of(service);
        let has_client_ca = self.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
        match (has_tls, login) {
            _ if self.unsecured.contains(&service) => {
                Some("is in --unsecured: whoever reaches it has all rights")
            }
            (false, LoginMode::Off) => Some(
                "is unprotected: whoever reaches it has all rights. Set --tls-cert, --tls-key and \
                 --login required",
            ),
            (false, _) => Some(
                "has no TLS: passwords and records cross the network as plain text. Set --tls-cert \
                 and --tls-key",
            ),
            (true, LoginMode::Off) if !has_client_ca => Some(
                "has no login: whoever reaches it has all rights. Set --login required or \
                 --tls-client-ca",
            ),
            (true, _) => None,
        }
    }
}

impl ServerConfig {
    /// The listeners that every shard has, each with the first shard's address.
    pub(crate) fn shard_listeners(&self) -> impl Iterator<Item = (Service, SocketAddr)> {
        let kafka = (0..).map(Service::Kafka).zip(self.kafka.listeners.addresses().iter().copied());
        [(Service::Native, self.listen)].into_iter().chain(kafka)
    }

    /// Returns `None` if each client is told the address that it has connected to.
    pub(crate) fn advertised_host(&self, service: Service) -> Option<&str> {
        let own = match service {
            Service::Kafka(at) => self.kafka.listeners.advertised(at),
            _ => None,
        };
        own.or(self.advertised()).map(|address| address.host)
    }

    /// The advertised hosts of the listeners with TLS, which the certificate should name.
    pub(crate) fn tls_hosts(&self) -> Vec<String> {
        let secured = self.shard_listeners().filter(|(it, _)| self.security.of(*it).has_tls);
        let hosts = BTreeSet::from_iter(secured.filter_map(|(it, _)| self.advertised_host(it)));
        hosts.into_iter().map(str::to_owned).collect()
    }

    /// Returns a warning for each listener that other machines can reach and that lacks protection.
    pub(crate) fn exposures(&self) -> Vec<String> {
        let metrics = self.metrics.as_ref().and_then(|at| at.to_socket_addrs().ok()?.next());
        let listeners = self.shard_listeners().chain(metrics.map(|at| (Service::Metrics, at)));
        let warning = |(service, at): (Service, SocketAddr)| {
            Some(format!("--{} {at} {}", service.flag(), self.security.exposure(service)?))
        };
        listeners
            .filter(|(_, at)| !at.ip().to_canonical().is_loopback())
            .filter_map(warning)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::config::file;

    fn resolve(settings: &str) -> Result<ServerConfig, String> {
        let (flags, _) = file::parse(&format!("data-dir = 'd'\n{settings}")).expect("it parses");
        ServerConfig::resolve(flags, &[0]).map_err(|error| error.to_string())
    }

    #[test]
    fn a_listener_beyond_loopback_gets_a_warning_until_it_is_protected() {
        assert_eq!(resolve("").expect("valid").exposures(), [""; 0]);
        let tls = "tls-cert = 'c'\ntls-key = 'k'\n";
        for (settings, warning) in [
            (String::new(), Some("is unprotected")),
            ("login = 'required'".into(), Some("has no TLS")),
            (tls.into(), Some("has no login")),
            (format!("{tls}login = 'required'\nunsecured = 'native'"), Some("--unsecured")),
            (format!("{tls}login = 'required'\nunsecured = 'kafka'"), None),
            (format!("{tls}tls-client-ca = 'a'"), None),
        ] {
            let config = resolve(&format!("listen = '0.0.0.0:1'\n{settings}")).expect("valid");
            let found = config.exposures();
            assert_eq!(found.len(), warning.iter().len(), "{settings}");
            assert!(warning.is_none_or(|part| found[0].contains(part)), "{found:?}");
        }
    }

    #[test]
    fn incomplete_settings_are_refused_and_a_pasted_key_is_not_repeated() {
        for (settings, hint) in [
            ("tls-cert = 'c'", "add --tls-key"),
            ("tls-client-ca = 'a'", "add --tls-cert and --tls-key"),
            ("unsecured = 'kafka,web'", "\"web\": choose from"),
            ("tls-key = '-----BEGIN PRIVATE KEY-----secret'", "name a file"),
        ] {
            let why = resolve(settings).expect_err(settings);
            assert!(why.contains(hint) && !why.contains("secret"), "{why}");
        }
    }
}
