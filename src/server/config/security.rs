//! The settings of TLS and logins, and what they mean for each listener.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use serde::{Serialize, Serializer};

use super::{ConfigError, ConfigResult, Flags, LoginFlag, ServerConfig};
use crate::shard::security::{ListenerSecurity, LoginMode};

/// A kind of listener.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) enum Service {
    Native,
    Kafka,
    Metrics,
}

impl Service {
    /// The name in `--unsecured`.
    fn name(self) -> &'static str {
        match self {
            Service::Native => "native",
            Service::Kafka => "kafka",
            Service::Metrics => "metrics",
        }
    }

    fn parse(name: &str) -> Option<Service> {
        match name {
            "native" | "own" => Some(Service::Native),
            "kafka" => Some(Service::Kafka),
            "metrics" => Some(Service::Metrics),
            _ => None,
        }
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
    #[serde(serialize_with = "as_names", skip_serializing_if = "Vec::is_empty")]
    unsecured: Vec<Service>,
}

fn as_names<S: Serializer>(services: &[Service], s: S) -> Result<S::Ok, S::Error> {
    s.collect_str(&services.iter().map(|one| one.name()).collect::<Vec<_>>().join(","))
}

impl SecurityConfig {
    pub(super) fn resolve(flags: &Flags) -> ConfigResult<SecurityConfig> {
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
        let names = flags.unsecured.iter().flat_map(|list| list.split(',')).map(str::trim);
        let unsecured = names.filter(|name| !name.is_empty()).map(|name| {
            let why = "choose from native, kafka and metrics";
            Service::parse(name).ok_or_else(|| wrong("unsecured", name.into(), why))
        });
        let login = flags.login.unwrap_or(LoginFlag::Off);
        Ok(SecurityConfig { tls, login, unsecured: unsecured.collect::<Result<_, _>>()? })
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
    /// The advertised hosts of the listeners with TLS, which the certificate should name.
    pub(crate) fn tls_hosts(&self) -> Vec<String> {
        let native = self.advertised().map(|address| address.host);
        let kafka = self.kafka.advertised().map(|(host, _)| host).or(native);
        let mut hosts =
            vec![(Service::Native, native), (Service::Kafka, self.kafka.listen.and(kafka))];
        hosts.retain(|(service, _)| self.security.of(*service).has_tls);
        hosts.dedup_by_key(|(_, host)| *host);
        hosts.into_iter().filter_map(|(_, host)| host.map(str::to_owned)).collect()
    }

    /// Returns a warning for each listener that other machines can reach and that lacks protection.
    pub(crate) fn exposures(&self) -> Vec<String> {
        let metrics = self.metrics.as_ref().and_then(|at| at.to_socket_addrs().ok()?.next());
        let listeners = [
            (Service::Native, "listen", Some(self.listen)),
            (Service::Kafka, "kafka", self.kafka.listen),
            (Service::Metrics, "metrics", metrics),
        ];
        let warning = |(service, flag, at): (Service, &str, Option<SocketAddr>)| {
            let at = at.filter(|at| !at.ip().to_canonical().is_loopback())?;
            Some(format!("--{flag} {at} {}", self.security.exposure(service)?))
        };
        listeners.into_iter().filter_map(warning).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::config::file;

    fn resolve(settings: &str) -> Result<ServerConfig, String> {
        let (flags, _) = file::parse(&format!("data-dir = 'd'\n{settings}")).expect("it parses");
        flags.resolve(&[0]).map_err(|error| error.to_string())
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
