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
    /// The meaning of `--login auto`, which a start sets when it has opened the data directories.
    #[serde(skip)]
    auto_login: LoginMode,
    #[serde(rename = "unsecured", skip_serializing_if = "String::is_empty")]
    unsecured_names: String,
    #[serde(skip)]
    unsecured: Vec<Service>,
}

impl SecurityConfig {
    pub(super) fn resolve(flags: &Flags, kafka: &[SocketAddr]) -> ConfigResult<SecurityConfig> {
        let path = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        let wrong = |name, given, why: &str| ConfigError::Address { name, given, why: why.into() };
        let secret = |name, why: &str| ConfigError::Secret { name, why: why.into() };
        let tls = match (path(&flags.tls_cert), path(&flags.tls_key), path(&flags.tls_client_ca)) {
            (cert, key, _) if cert.iter().chain(&key).any(|text| text.contains("-----BEGIN")) => {
                let name = if key.is_some_and(|key| key.contains("-----")) {
                    "tls-key"
                } else {
                    "tls-cert"
                };
                return Err(secret(name, "name a file, not its contents"));
            }
            (Some(cert), Some(key), client_ca) => {
                let client_ca = client_ca.map(PathBuf::from);
                Some(TlsFiles { cert: cert.into(), key: key.into(), client_ca })
            }
            (Some(_), None, _) => return Err(secret("tls-cert", "add --tls-key")),
            (None, Some(_), _) => return Err(secret("tls-key", "add --tls-cert")),
            (None, None, Some(_)) => {
                return Err(secret("tls-client-ca", "add --tls-cert and --tls-key"));
            }
            (None, None, None) => None,
        };
        let names = flags.unsecured.iter().flatten().map(|name| name.trim());
        let unsecured = names.filter(|name| !name.is_empty()).map(|name| {
            let why = "choose from native, kafka and metrics, or give the address of one --kafka";
            Service::parse(name, kafka).ok_or_else(|| wrong("unsecured", name.into(), why))
        });
        let (names, services): (Vec<_>, Vec<_>) = unsecured.collect::<Result<_, _>>()?;
        Ok(SecurityConfig {
            tls,
            login: flags.login.unwrap_or(LoginFlag::Auto),
            auto_login: LoginMode::Off,
            unsecured_names: names.join(","),
            unsecured: services.concat(),
        })
    }

    /// The value of `--login`, or `None` for `auto`.
    pub fn given_login(&self) -> Option<LoginMode> {
        match self.login {
            LoginFlag::Auto => None,
            LoginFlag::Off => Some(LoginMode::Off),
            LoginFlag::Optional => Some(LoginMode::Optional),
            LoginFlag::Required => Some(LoginMode::Required),
        }
    }

    pub fn set_auto_login(&mut self, mode: LoginMode) {
        self.auto_login = mode;
    }

    /// The mode in force, which `--unsecured` overrides for some listeners.
    pub fn login(&self) -> LoginMode {
        self.given_login().unwrap_or(self.auto_login)
    }

    pub fn has_client_ca(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some())
    }

    pub fn is_unsecured(&self, service: Service) -> bool {
        self.unsecured.contains(&service)
    }

    /// Returns true with TLS or logins.
    pub fn is_on(&self) -> bool {
        self.tls.is_some() || self.login() != LoginMode::Off
    }

    pub fn of(&self, service: Service) -> ListenerSecurity {
        if self.is_unsecured(service) {
            return ListenerSecurity::default();
        }
        ListenerSecurity { has_tls: self.tls.is_some(), login: self.login() }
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
        let Service::Kafka(at) = service else { return self.advertised().map(|it| it.host) };
        // `--advertise` says how `--listen` is reached, which leads to no other loopback address.
        let ip = self.kafka.listeners.addresses()[at].ip();
        let shared = self.advertised().filter(|_| !ip.is_loopback() || ip == self.listen.ip());
        self.kafka.listeners.advertised(at).or(shared).map(|address| address.host)
    }

    /// The advertised hosts of the listeners with TLS, which the certificate should name.
    pub(crate) fn tls_hosts(&self) -> Vec<String> {
        let secured = self.shard_listeners().filter(|(it, _)| self.security.of(*it).has_tls);
        let hosts = BTreeSet::from_iter(secured.filter_map(|(it, _)| self.advertised_host(it)));
        hosts.into_iter().map(str::to_owned).collect()
    }

    /// The listeners that other machines can reach, except for those in `--unsecured`.
    pub(crate) fn exposed_listeners(&self) -> impl Iterator<Item = (Service, SocketAddr)> {
        let metrics = self.metrics.as_ref().and_then(|at| at.to_socket_addrs().ok()?.next());
        let listeners = self.shard_listeners().chain(metrics.map(|at| (Service::Metrics, at)));
        listeners.filter(|(service, at)| {
            !at.ip().to_canonical().is_loopback() && !self.security.is_unsecured(*service)
        })
    }

    /// Returns a warning for each such listener that takes passwords without TLS, or that refuses
    /// its clients because nobody has chosen whether they log in.
    pub(crate) fn exposures(&self, login: LoginMode) -> Vec<String> {
        let warning = |(service, at): (Service, SocketAddr)| {
            let why = match (login, &self.security.tls) {
                (LoginMode::Off, _) if self.security.given_login().is_none() => {
                    "gives other machines only the health checks, unless the server has users. To \
                     show them the metrics, add --unsecured metrics"
                }
                (LoginMode::Off, _) | (_, Some(_)) => return None,
                (_, None) => {
                    "has no TLS: passwords and records cross the network as plain text, and \
                     ringlog's own clients do not log in there. Set --tls-cert and --tls-key"
                }
            };
            Some(format!("--{} {at} {why}", service.flag()))
        };
        self.exposed_listeners().filter_map(warning).collect()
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
    fn passwords_that_cross_the_network_without_tls_get_a_warning() {
        for (settings, warnings) in [
            ("", 0),
            ("listen = '0.0.0.0:1'", 1),
            ("listen = '0.0.0.0:1'\nunsecured = 'native'", 0),
            ("listen = '0.0.0.0:1'\ntls-cert = 'c'\ntls-key = 'k'", 0),
        ] {
            let found = resolve(settings).expect("valid").exposures(LoginMode::Required);
            assert_eq!(found.len(), warnings, "{settings}");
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
