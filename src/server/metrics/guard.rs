//! Decides who may read the metrics page: TLS, client certificates, HTTP Basic and the ACLs.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio_rustls::TlsAcceptor;

use super::http::{BasicLogin, Rejection};
use crate::access::sasl::Passwords;
use crate::access::{Operation, Principal, Resource, SharedRules};
use crate::io::process::affinity;
use crate::messages::login::{CertificateName, LoginMode, certificate_name, explain_handshake};
use crate::server::config::security::{SecurityConfig, Service};
use crate::server::login::Certificates;
use crate::throttle::log_seldom;

/// A client of the metrics page, as far as it is known before its request.
pub(super) struct Scraper {
    host: IpAddr,
    /// `None` without a client certificate.
    certificate_name: Option<CertificateName>,
}

impl Scraper {
    pub fn at(host: IpAddr) -> Scraper {
        Scraper { host: host.to_canonical(), certificate_name: None }
    }

    /// Logs why a handshake has failed, if the cause is the client's certificate.
    pub fn note_failed_handshake(&self, error: &std::io::Error) {
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
        if let Some(cause @ rustls::Error::InvalidCertificate(_)) = cause {
            let why = explain_handshake(cause);
            log_seldom!(warn, "{} is refused by the metrics page: {why}", self.host);
        }
    }

    pub fn note_certificate(&mut self, session: &rustls::ServerConnection) {
        self.certificate_name = certificate_name(session);
    }
}

pub(crate) struct PageGuard {
    has_tls: bool,
    /// `None` for `--login auto`, under which the page needs a login once the server has rules.
    login: Option<LoginMode>,
    /// The handshake admits clients without a certificate, for the health checks.
    needs_certificate: bool,
    certificates: Option<Certificates>,
    rules: SharedRules,
    /// Its lock allows one hash at a time, so those of closed connections cannot pile up.
    passwords: Arc<Mutex<Passwords>>,
}

impl PageGuard {
    pub fn new(
        config: &SecurityConfig,
        certificates: Option<Certificates>,
        rules: SharedRules,
    ) -> PageGuard {
        let has_tls = config.of(Service::Metrics).has_tls;
        let is_open = config.is_unsecured(Service::Metrics);
        let login = if is_open { Some(LoginMode::Off) } else { config.given_login() };
        let (needs_certificate, passwords) = (has_tls && config.has_client_ca(), Arc::default());
        PageGuard { has_tls, login, needs_certificate, certificates, rules, passwords }
    }

    pub(super) fn scheme(&self) -> &'static str {
        if self.has_tls { "https" } else { "http" }
    }

    /// Returns `None` if the page is served without TLS.
    pub(super) fn acceptor(&self) -> Option<TlsAcceptor> {
        let certificates = self.certificates.as_ref().filter(|_| self.has_tls)?;
        Some(certificates.for_metrics().into())
    }

    pub(super) fn expiry(&self) -> Option<i64> {
        self.certificates.as_ref().map(Certificates::expiry)
    }

    /// A password overrides the certificate's name, as on the other listeners.
    pub(super) async fn admit(
        &self,
        scraper: &Scraper,
        login: Option<BasicLogin>,
    ) -> Result<(), Rejection> {
        if self.needs_certificate && scraper.certificate_name.is_none() {
            return Err(Rejection::Forbidden);
        }
        let mode = match self.login {
            Some(given) => given,
            None if self.rules.current().generation() > 0 => LoginMode::Required,
            None if scraper.host.is_loopback() => LoginMode::Off,
            None => return Err(Rejection::NotLocal),
        };
        if let (None, Some(Err(why))) = (&login, &scraper.certificate_name)
            && mode != LoginMode::Off
        {
            log_seldom!(warn, "{} has no login for the metrics page: {why}", scraper.host);
        }
        let (principal, refusal) = match (mode, login, &scraper.certificate_name) {
            (LoginMode::Off, ..) => return Ok(()),
            (_, Some(login), _) => (self.check(scraper, login).await?, Rejection::Forbidden),
            (_, None, Some(Ok(name))) => (Principal::user(name), Rejection::Forbidden),
            (LoginMode::Optional, None, _) => (Principal::anonymous(), Rejection::Unauthorized),
            (LoginMode::Required, None, _) => return Err(Rejection::Unauthorized),
        };
        let rules = self.rules.current();
        let allows = rules.allows(&principal, scraper.host, Operation::Describe, Resource::Cluster);
        if allows { Ok(()) } else { Err(refusal) }
    }

    async fn check(&self, scraper: &Scraper, login: BasicLogin) -> Result<Principal, Rejection> {
        let mut passwords = Arc::clone(&self.passwords).lock_owned().await;
        let rules = self.rules.current();
        let checked = spawn_blocking(move || {
            affinity::lower_priority();
            let is_right = passwords.check(&rules, &login.user, &login.password);
            is_right.then(|| Principal::user(&login.user))
        });
        checked.await.ok().flatten().ok_or_else(|| {
            // The name is left out, because it may be a password in the wrong field.
            log_seldom!(warn, "{} failed to log in to the metrics page", scraper.host);
            Rejection::Unauthorized
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;
    use crate::server::config::{Flags, LoginFlag, ServerConfig};

    #[test]
    fn other_machines_get_the_page_without_a_login_only_by_a_choice() {
        let admits = |login, unsecured: &str, host: &str| {
            let (data_dir, unsecured) = (Some(vec!["d".into()]), Some(vec![unsecured.into()]));
            let flags = Flags { data_dir, login, unsecured, ..Flags::default() };
            let config = ServerConfig::resolve(flags, &[0]).unwrap();
            let guard = PageGuard::new(&config.security, None, SharedRules::default());
            guard.admit(&Scraper::at(host.parse().unwrap()), None).now_or_never().unwrap().is_ok()
        };
        assert!(admits(None, "", "::ffff:127.0.0.1") && !admits(None, "", "192.0.2.1"));
        assert!(admits(None, "metrics", "192.0.2.1"));
        assert!(admits(Some(LoginFlag::Off), "", "192.0.2.1"));
    }
}
