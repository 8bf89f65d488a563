//! [`Security`]: the login and the TLS settings of a client's connections.

use std::fmt;
use std::net::IpAddr;

use super::channel::Channel;
#[cfg(feature = "tls")]
use super::tls::Tls;
use crate::core::error::AuthenticationFailure;

/// The login and the TLS settings for all connections of a client. The default has neither.
#[derive(Clone, Debug, Default)]
pub struct Security {
    login: Option<UserPassword>,
    #[cfg(feature = "tls")]
    tls: Option<Tls>,
}

impl Security {
    /// Logs in as this user. Without TLS the password is sent only to `localhost` and to loopback
    /// addresses; a connection to any other address fails before it is dialled.
    pub fn login(mut self, user: &str, password: &str) -> Security {
        self.login = Some(UserPassword { user: user.to_owned(), password: password.to_owned() });
        self
    }

    /// Encrypts all connections, and verifies the server's certificate.
    #[cfg(feature = "tls")]
    pub fn tls(mut self, tls: Tls) -> Security {
        self.tls = Some(tls);
        self
    }

    pub(crate) fn has_tls(&self) -> bool {
        #[cfg(feature = "tls")]
        return self.tls.is_some();
        #[cfg(not(feature = "tls"))]
        false
    }

    /// The token of the hello request to `address`, if there is a login.
    pub(super) fn token(&self, address: &str) -> Result<Option<String>, AuthenticationFailure> {
        let Some(UserPassword { user, password }) = &self.login else { return Ok(None) };
        if user.is_empty() || user.contains(':') {
            // The name is not shown: it may be `user:password`.
            return Err(AuthenticationFailure(
                "a user name must not be empty or have a colon".into(),
            ));
        }
        if !self.has_tls() && !is_loopback(host_of(address)) {
            let text = "the password would cross the network unencrypted. Use TLS, as with \
                        --tls-ca FILE, or a tunnel that starts at a loopback address";
            return Err(AuthenticationFailure(text.into()));
        }
        Ok(Some(format!("{user}:{password}")))
    }

    /// Wraps a new socket. All shards belong to one server, so each must present a certificate for
    /// the host of the `bootstrap` address, whatever address the server has advertised for it.
    #[cfg_attr(not(feature = "tls"), expect(unused_variables))]
    pub(super) fn channel<S>(
        &self,
        socket: S,
        bootstrap: &str,
    ) -> Result<Channel<S>, AuthenticationFailure> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls {
            return Ok(Channel::encrypted(socket, tls.connection(host_of(bootstrap))?));
        }
        Ok(Channel::plain(socket))
    }
}

#[derive(Clone)]
struct UserPassword {
    user: String,
    password: String,
}

/// Hides the password, because settings end up in logs.
impl fmt::Debug for UserPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UserPassword").field("user", &self.user).finish_non_exhaustive()
    }
}

/// The host of `HOST:PORT`, without the brackets of an IPv6 address.
fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

fn is_loopback(host: &str) -> bool {
    let ip = host.parse::<IpAddr>();
    ip.map_or(host.eq_ignore_ascii_case("localhost"), |ip| ip.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_tls_a_password_is_sent_only_to_loopback() {
        let security = Security::default().login("alice", "se:same");
        for near in ["127.0.0.1:1", "127.8.8.8:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "localhost:1"]
        {
            assert_eq!(security.token(near).unwrap().as_deref(), Some("alice:se:same"), "{near}");
        }
        for far in ["192.0.2.1:1", "[::]:1", "log.example:1", "localhost.example:1"] {
            assert!(security.token(far).unwrap_err().0.contains("unencrypted"), "{far}");
            assert_eq!(Security::default().token(far).unwrap(), None);
        }
    }

    #[test]
    fn a_colon_in_a_user_name_is_refused_and_not_shown() {
        let refused = Security::default().login("alice:sesame", "").token("localhost:1");
        assert!(!refused.unwrap_err().0.contains("sesame"));
    }
}
