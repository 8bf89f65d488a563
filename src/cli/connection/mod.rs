//! The `--server` flag, connection setup, and the advice printed when no server answers.

pub mod coordinator;
pub mod partitions;
pub mod security;

use std::io::ErrorKind;
use std::net::IpAddr;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use clap::Args;
use ringlog_client::blocking::Client;
use ringlog_client::internals::{Backoff, Cause};
use ringlog_client::{ClientBuilder, Security};

use super::Failure;
use super::output::eprint_line;
use crate::protocol::hello::features::FAILOVER;
use security::SecurityArgs;

/// The client name in the server's log.
const CLIENT_NAME: &str = concat!("ringlog ", env!("CARGO_PKG_VERSION"));

/// Time allowed for a local server to start listening.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(2);
/// After this time of failed attempts, the last error is printed.
const CONNECT_WARN_AFTER: Duration = Duration::from_secs(3);
/// Time allowed for a server to restart.
const RESTART_TIMEOUT: Duration = Duration::from_secs(8);
/// Time allowed for a standby to take over.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(300);

const SERVER_FLAG_HINT: &str = "Name another server with --server or RINGLOG_SERVER.";
const CLOSED: &str = "It accepted the connection and closed it without an answer. A ringlog server \
                      does so when it has too many connections, on the ports of --kafka, and as a \
                      pair's owner without its lease. Other programs do so, too, for example a \
                      Kafka broker, or a forwarder during a failover.";
const TLS_HINT: &str = "If the server has TLS, give --tls-ca FILE or --tls.";
const LOGIN_HINT: &str = "Log in with --user, and RINGLOG_PASSWORD or --password-file.";
const PASSWORD_FILE_HINT: &str =
    "The password is the first line of --password-file, including any spaces around it.";

#[derive(Args, Clone, Debug)]
pub struct ServerArgs {
    /// Address of the server (of any shard). Add its standby after a comma.
    #[arg(
        long = "server",
        id = "server",
        env = "RINGLOG_SERVER",
        hide_env_values = true,
        default_value = "127.0.0.1:7440",
        value_name = "HOST:PORT",
        value_parser = address
    )]
    pub address: String,
    #[command(flatten)]
    security: SecurityArgs,
    /// The files are read once, because one may be a pipe.
    #[arg(skip)]
    loaded: OnceLock<Security>,
}

/// Requires HOST:PORT. A bare host would fail later with a less helpful message.
fn address(text: &str) -> Result<String, String> {
    if text.contains('@') {
        return Err(format!("give only HOST:PORT. {LOGIN_HINT}"));
    }
    let is_valid = |(host, port): (&str, &str)| !host.is_empty() && port.parse::<u16>().is_ok();
    match text.split(',').all(|one| one.trim().rsplit_once(':').is_some_and(is_valid)) {
        true => Ok(text.into()),
        false => Err("give HOST:PORT, for example 127.0.0.1:7440".into()),
    }
}

/// Converts a client error, dropping the library's advice, which addresses programmers.
pub fn failed(error: ringlog_client::Error) -> Failure {
    error.cause().map_or_else(|| Failure(error.to_string()), |cause| Failure(cause.to_string()))
}

impl ServerArgs {
    /// Connects with a single attempt, so that a wrong address is reported at once.
    pub fn connect(&self) -> Result<Client, Failure> {
        self.connect_with_attempts(1)
    }

    /// Connects with a backoff. If a local server refuses the connection, it is always retried for
    /// [`STARTUP_TIMEOUT`]: a script may have started it one line earlier with `ringlog serve &`.
    pub fn connect_with_attempts(&self, attempts_max: u32) -> Result<Client, Failure> {
        let (builder, backoff) = (self.builder()?, Backoff { attempts_max, ..Backoff::default() });
        let (began, mut attempts, mut has_warned) = (Instant::now(), 0, false);
        loop {
            let error = match builder.connect(&self.address) {
                Ok(client) => return Ok(client),
                Err(error) => error,
            };
            let Some(cause) = error.cause() else { return Err(failed(error)) };
            attempts += 1;
            let may_start =
                is_refused(cause) && self.is_local() && began.elapsed() < STARTUP_TIMEOUT;
            let delay = match backoff.delay(attempts) {
                Some(delay) if cause.is_disconnect() => delay,
                _ if may_start => STARTUP_TIMEOUT / 40,
                _ => return Err(self.explain(cause)),
            };
            if !has_warned && began.elapsed() >= CONNECT_WARN_AFTER {
                eprint_line(&format!("{cause}; still trying"));
                has_warned = true;
            }
            std::thread::sleep(delay);
        }
    }

    fn has_several_addresses(&self) -> bool {
        self.address.contains(',')
    }

    /// The time for which a command waits for a server with these `features` to come back.
    pub fn patience(&self, features: u64) -> Duration {
        let has_standby = self.has_several_addresses() || features & FAILOVER != 0;
        if has_standby { FAILOVER_TIMEOUT } else { RESTART_TIMEOUT }
    }

    /// Connects a client whose consumers outlast a restart or a failover.
    pub fn connect_patiently(&self) -> Result<ringlog_client::Result<Client>, Failure> {
        let connect =
            |builder: ClientBuilder<Client>, time| builder.reconnect(time).connect(&self.address);
        let first = connect(self.builder()?, self.patience(0));
        let patience = first.as_ref().map(|client| self.patience(client.info().features));
        match patience {
            Ok(patience) if patience != self.patience(0) => Ok(connect(self.builder()?, patience)),
            _ => Ok(first),
        }
    }

    pub fn builder(&self) -> Result<ClientBuilder<Client>, Failure> {
        let security = self.security()?.clone();
        Ok(Client::builder().name(CLIENT_NAME).tell(eprint_line).security(security))
    }

    fn security(&self) -> Result<&Security, Failure> {
        if let Some(loaded) = self.loaded.get() {
            return Ok(loaded);
        }
        let security = self.security.load()?;
        Ok(self.loaded.get_or_init(|| security))
    }

    /// Explains an empty list to a client that has logged in: ACLs may have emptied it.
    pub(super) fn note_filtered(&self, items: &str) {
        if self.security.user.is_some() || self.security.client_cert.is_some() {
            eprint_line(&format!("note: only the {items} that this login may describe are listed"));
        }
    }

    /// Adds advice to a connection error.
    fn explain(&self, error: &Cause) -> Failure {
        let is_closed = match error {
            Cause::Io { source, .. } => source.kind() == ErrorKind::ConnectionReset,
            _ => matches!(error, Cause::Closed { .. }),
        };
        let advice = match error {
            Cause::Server(_) if error.is_authentication_failure() => {
                let has_file = self.security.password_file.is_some();
                let hint = if has_file { PASSWORD_FILE_HINT } else { LOGIN_HINT };
                return Failure(format!("{error}\n{hint}"));
            }
            // The error of a TLS handshake says why the server may have closed the connection.
            Cause::Io { source, .. } if source.kind() == ErrorKind::UnexpectedEof => {
                return Failure(error.to_string());
            }
            Cause::Protocol { .. } => "That is not a ringlog server.",
            Cause::TimedOut { .. } => {
                "It accepted the connection but did not respond: it hangs, or is not a ringlog \
                 server."
            }
            _ if is_closed && self.security.has_tls() => CLOSED,
            _ if is_closed => &format!("{CLOSED} {TLS_HINT}"),
            _ if error.is_disconnect() && self.has_several_addresses() => &format!(
                "None of {} accepts connections. A standby refuses them until it has taken over.",
                self.address
            ),
            _ if error.is_disconnect() => {
                "Is a server listening there? Start one with `ringlog serve --data-dir DIR`."
            }
            _ => return Failure(error.to_string()),
        };
        Failure(format!("{error}\n{advice} {SERVER_FLAG_HINT}"))
    }

    fn is_local(&self) -> bool {
        let first = self.address.split(',').next().unwrap_or_default();
        let host = first.rsplit_once(':').map_or("", |(host, _)| host);
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        ip.map_or(host == "localhost", |ip| ip.is_loopback())
    }
}

fn is_refused(error: &Cause) -> bool {
    matches!(error, Cause::Io { source, .. } if source.kind() == ErrorKind::ConnectionRefused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_servers_of_this_machine_are_waited_for() {
        let is_local = |address: &str| {
            let (security, loaded) = Default::default();
            ServerArgs { address: address.into(), security, loaded }.is_local()
        };
        assert!(["127.0.0.1:7440", "[::1]:7440", "localhost:1"].into_iter().all(is_local));
        assert!(!["10.0.0.1:7440", "log.example:7440", "[::]:1"].into_iter().any(is_local));
    }

    #[test]
    fn an_address_has_a_host_and_a_port() {
        for good in ["127.0.0.1:7440", "[::1]:1", "log.example:65535", "a:1, b:2"] {
            assert_eq!(address(good).as_deref(), Ok(good));
        }
        for bad in
            ["", "7440", ":7440", "host", "host:", "host:port", "host:70000", "a,b:1", "a:1,"]
        {
            assert!(address(bad).is_err(), "{bad}");
        }
    }
}
