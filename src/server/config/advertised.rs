//! Validates the listeners' addresses, and those that clients are told to use (`--advertise` and
//! `--kafka-advertise`).

use std::net::{IpAddr, Ipv6Addr, SocketAddr, ToSocketAddrs};

use super::{ConfigError, ConfigResult, DEFAULT_LISTEN, ServerConfig};
use crate::text::quoted;

/// The longest DNS name.
const HOST_BYTES_MAX: usize = 255;

#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub(crate) struct AdvertisedAddress<'a> {
    /// A host name or an IP address, without brackets.
    pub host: &'a str,
    /// The first shard's port. If `None`, each shard advertises its listening port.
    pub(super) first_port: Option<u16>,
}

impl<'a> AdvertisedAddress<'a> {
    /// Parses `HOST` or `HOST:PORT`. An IPv6 address needs brackets if a port follows.
    pub fn parse(text: &'a str) -> Result<AdvertisedAddress<'a>, &'static str> {
        if text.contains('/') {
            return Err("this is a URL");
        }
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') && !is_ipv6(text) => (host, Some(port)),
            _ => (text, None),
        };
        let parse_port = |port: &str| port.parse().ok().filter(|port| *port > 0);
        let first_port = port.map(|port| parse_port(port).ok_or("a port is 1 to 65535"));
        let first_port = first_port.transpose()?;
        let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let host = bracketed.filter(|host| is_ipv6(host)).unwrap_or(host);
        match host.parse::<IpAddr>() {
            Ok(address) if address.to_canonical().is_unspecified() => {
                Err("a server can listen on this address, but no client can connect to it")
            }
            Ok(IpAddr::V6(_)) if port.is_some() && bracketed.is_none() => {
                Err("an IPv6 address needs brackets before a port")
            }
            Err(_) if !is_host_name(host) => Err("the host is neither a name nor an IP address"),
            _ => Ok(AdvertisedAddress { host, first_port }),
        }
    }

    pub fn port(&self, shard: u16, listening_port: u16) -> u16 {
        self.first_port.map_or(listening_port, |first| first + shard)
    }
}

fn is_ipv6(text: &str) -> bool {
    text.parse::<Ipv6Addr>().is_ok()
}

/// Underscores are illegal in DNS, but Docker uses them. Digits and dots alone are a mistyped IPv4
/// address or a port without a host.
fn is_host_name(host: &str) -> bool {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    let is_numeric = host.chars().all(|c| c.is_ascii_digit() || c == '.');
    host.len() <= HOST_BYTES_MAX && host.chars().all(is_legal) && !is_numeric
}

/// Validates the value of the flag `name` and returns it unchanged.
pub(super) fn checked(
    name: &'static str,
    given: Option<String>,
    shards: u16,
) -> ConfigResult<Option<String>> {
    let Some(given) = given.filter(|text| !text.is_empty()) else { return Ok(None) };
    let how = "write HOST or HOST:PORT as clients can reach it, for example log.example:9092";
    let parsed = AdvertisedAddress::parse(&given).map_err(|why| format!("{why}; {how}"));
    match parsed.and_then(|address| check_ports(address.first_port.unwrap_or(0), shards)) {
        Ok(()) => Ok(Some(given)),
        Err(why) => Err(ConfigError::Address { name, given, why }),
    }
}

/// Parses the value of `--listen`.
pub(super) fn listen_address(text: &str) -> Result<SocketAddr, String> {
    resolve_listener(text, DEFAULT_LISTEN)
        .map_err(|why| format!("{} is no address: {why}", quoted(text)))
}

/// Resolves `HOST:PORT`. IPv4 is preferred, because all clients can reach it.
pub(super) fn resolve_listener(text: &str, example: &str) -> Result<SocketAddr, String> {
    let how = format!("write HOST:PORT, for example {example}");
    if text.contains(['/', '@']) || text.starts_with(':') && !text.starts_with("::") {
        return Err(how);
    }
    let found = text.to_socket_addrs().map_err(|error| format!("{error}; {how}"))?;
    found.min_by_key(SocketAddr::is_ipv6).ok_or(how)
}

/// Describes the ports that begin at the value of `flag`.
pub(crate) fn shard_ports(flag: &str, first: u16, shards: u16) -> String {
    let last = first.saturating_add(shards - 1);
    format!("each shard has a port of its own, so --{flag} takes {first} to {last}")
}

pub(super) fn may_share_address(one: SocketAddr, other: SocketAddr) -> bool {
    // `[::]` covers both families, and `0.0.0.0` only its own.
    let covers =
        |wide: IpAddr, ip: IpAddr| wide.is_unspecified() && (wide.is_ipv6() || ip.is_ipv4());
    let [one, other] = [one, other].map(|address| address.ip().to_canonical());
    one == other || covers(one, other) || covers(other, one)
}

/// Checks that the native ports exist, and that no shard needs the port of `--metrics`.
pub(super) fn check_own_ports(config: &ServerConfig) -> ConfigResult<()> {
    let (listen, shards) = (config.listen, config.shards);
    let wrong = |name, given: String| move |why| ConfigError::Address { name, given, why };
    check_ports(listen.port(), shards).map_err(wrong("listen", listen.to_string()))?;
    let Some(given) = &config.metrics else { return Ok(()) };
    let Ok(metrics) = resolve_listener(given, "") else { return Ok(()) };
    for (service, address) in config.shard_listeners() {
        let (flag, first) = (service.flag(), address.port());
        if first != 0
            && may_share_address(address, metrics)
            && metrics.port().checked_sub(first).is_some_and(|shard| shard < shards)
        {
            let why = format!("{}: use another port", shard_ports(flag, first, shards));
            return Err(wrong("metrics", given.clone())(why));
        }
    }
    Ok(())
}

/// Checks that the consecutive ports of all shards are below 65536.
pub(super) fn check_ports(first: u16, shards: u16) -> Result<(), String> {
    let why = || format!("{shards} shards need consecutive ports from this one: use a lower one");
    first.checked_add(shards - 1).map(drop).ok_or_else(why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_a_client_can_dial_are_advertised() {
        for (text, host, first_port) in [
            ("log.example", "log.example", None),
            ("10.0.0.1:19092", "10.0.0.1", Some(19092)),
            ("[::1]:9", "::1", Some(9)),
            ("[::1]", "::1", None),
            ("2001:db8::1", "2001:db8::1", None),
        ] {
            assert_eq!(AdvertisedAddress::parse(text), Ok(AdvertisedAddress { host, first_port }));
        }
        let wildcards = ["0.0.0.0", "0.0.0.0:9", "::", "[::]:9", "[0:0::0]", "[::ffff:0.0.0.0]"];
        let ports = [":9", "a:", "a:0", "a:b", "a:65536", "9092", "::1:19092", "a:1:2"];
        let hosts = ["PLAINTEXT://a:9", "a/", "a b", " a", "a,b", "[a]", "[::1", "10.0.0.256"];
        for wrong in wildcards.into_iter().chain(ports).chain(hosts) {
            assert!(AdvertisedAddress::parse(wrong).is_err(), "{wrong}");
        }
    }
}
