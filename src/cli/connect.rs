//! The `--server` flag of all commands that talk to a server, and the messages for the case that
//! none answers.

use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use clap::Args;
use ringlog_client::{ClientBuilder, blocking};

use super::Failure;
use super::output::remark;
use crate::client::{Backoff, Client, Error, Options};

/// The name under which the server's log shows this program.
const CLIENT_NAME: &str = concat!("ringlog ", env!("CARGO_PKG_VERSION"));

/// Time that a server on this machine gets to begin listening.
const STARTS_WITHIN: Duration = Duration::from_secs(2);

const NAME_ANOTHER: &str = "Name another server with --server or RINGLOG_SERVER.";
const CLOSED: &str = "It accepted the connection and closed it without an answer. A ringlog server \
                      does so when it has too many connections, and on the ports of --kafka. \
                      Other programs do so, too, for example a Kafka broker.";

#[derive(Args, Clone, Debug)]
pub struct Server {
    /// Address of the server. That of any shard will do.
    #[arg(
        long = "server",
        id = "server",
        env = "RINGLOG_SERVER",
        default_value = "127.0.0.1:7440",
        value_name = "HOST:PORT",
        value_parser = address
    )]
    pub address: String,
}

/// Checks that an address has the form HOST:PORT. A bare host would fail later, with a worse
/// message.
fn address(text: &str) -> Result<String, String> {
    match text.rsplit_once(':') {
        Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => Ok(text.into()),
        _ => Err("give HOST:PORT, for example 127.0.0.1:7440".into()),
    }
}

/// The message for a request that failed. The advice that the client library gives is left out,
/// because it is for programmers.
pub fn failed(error: ringlog_client::Error) -> Failure {
    error.cause().map_or_else(|| Failure(error.to_string()), |cause| Failure(cause.to_string()))
}

impl Server {
    /// Connects with a single attempt, so that a wrong address is reported at once.
    pub fn connect(&self) -> Result<blocking::Client, Failure> {
        let dial = || self.builder().connect(&self.address);
        self.once_it_listens(dial, |error| error.cause().is_some_and(is_refused))
            .map_err(|error| error.cause().map_or_else(|| failed(error.clone()), explain))
    }

    /// Settings for a client that is not to be connected at once.
    pub fn builder(&self) -> ClientBuilder<blocking::Client> {
        blocking::Client::builder().name(CLIENT_NAME).tell(remark)
    }

    /// Like [`Self::connect`], for commands that need what only [`crate::client`] has.
    pub fn connect_raw(&self) -> Result<Client, Failure> {
        self.connect_with(Backoff { attempts_max: 1, ..Backoff::default() })
    }

    /// Connects, and repeats failed attempts as `backoff` says. The client reconnects in the same
    /// way.
    pub fn connect_with(&self, backoff: Backoff) -> Result<Client, Failure> {
        self.dial(backoff).map_err(|error| explain(&error))
    }

    fn dial(&self, backoff: Backoff) -> Result<Client, Error> {
        let dial = || {
            let options = Options { client_name: CLIENT_NAME.to_owned(), ..Options::default() };
            Client::connect_telling(&self.address, options, backoff.clone(), &mut remark)
        };
        self.once_it_listens(dial, is_refused)
    }

    /// Connects, and waits up to [`STARTS_WITHIN`] for a server on this machine to listen. It may
    /// have been started a moment ago, by `ringlog serve &` in the line before.
    fn once_it_listens<C, E>(
        &self,
        dial: impl Fn() -> Result<C, E>,
        is_refused: impl Fn(&E) -> bool,
    ) -> Result<C, E> {
        let began = Instant::now();
        loop {
            let dialled = dial();
            let may_start = dialled.as_ref().err().is_some_and(&is_refused) && self.is_here();
            if !may_start || began.elapsed() >= STARTS_WITHIN {
                return dialled;
            }
            std::thread::sleep(STARTS_WITHIN / 40);
        }
    }

    fn is_here(&self) -> bool {
        let host = self.address.rsplit_once(':').map_or("", |(host, _)| host);
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        ip.map_or(host == "localhost", |ip| ip.is_loopback())
    }
}

fn is_refused(error: &Error) -> bool {
    matches!(error, Error::Io { source, .. } if source.kind() == ErrorKind::ConnectionRefused)
}

/// Says why no server was reached, and what to do about it.
fn explain(error: &Error) -> Failure {
    let odd = match error {
        Error::Protocol { .. } => "That is not a ringlog server.",
        Error::TimedOut { .. } => {
            "It accepted the connection and said nothing: it is stuck, or not a ringlog server."
        }
        Error::Closed { .. } => CLOSED,
        Error::Io { source, .. } if source.kind() == ErrorKind::ConnectionReset => CLOSED,
        _ => "",
    };
    if !odd.is_empty() {
        return Failure(format!("{error}\n{odd} {NAME_ANOTHER}"));
    }
    if error.is_disconnect() {
        return Failure(format!(
            "{error}\nIs a server listening there? Start one with `ringlog serve --data-dir \
             DIR`. {NAME_ANOTHER}"
        ));
    }
    Failure(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_servers_of_this_machine_are_waited_for() {
        let is_here = |address: &str| Server { address: address.into() }.is_here();
        assert!(["127.0.0.1:7440", "[::1]:7440", "localhost:1"].into_iter().all(is_here));
        assert!(!["10.0.0.1:7440", "log.example:7440", "[::]:1"].into_iter().any(is_here));
    }

    #[test]
    fn an_address_has_a_host_and_a_port() {
        for good in ["127.0.0.1:7440", "[::1]:1", "log.example:65535"] {
            assert_eq!(address(good).as_deref(), Ok(good));
        }
        for bad in ["", "7440", ":7440", "host", "host:", "host:port", "host:70000"] {
            assert!(address(bad).is_err(), "{bad}");
        }
    }
}
