//! The settings of the Kafka listener and of consumer groups.

use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

use serde::Serialize;

use super::{
    ConfigError, DAY, DEFAULT_LISTEN, Flags, PARTITIONS_MAX, as_span, at_least_ms, counted,
};

#[derive(Clone, Debug, Serialize)]
pub struct KafkaConfig {
    /// The address of the first shard's listener. `None`: Kafka's clients are not served.
    #[serde(rename = "kafka")]
    pub listen: Option<SocketAddr>,
    #[serde(rename = "kafka-advertise")]
    advertise: Option<String>,
    #[serde(rename = "kafka-partitions")]
    pub partitions: u32,
    #[serde(rename = "kafka-auto-create")]
    pub creates_topics: bool,
    #[serde(rename = "group-retention", serialize_with = "as_span")]
    pub group_retention: Duration,
    /// Kafka's `group.initial.rebalance.delay.ms`.
    #[serde(rename = "group-join-delay", serialize_with = "as_span")]
    pub group_join_delay: Duration,
}

impl KafkaConfig {
    pub(super) fn resolve(flags: &Flags, shards: u16) -> Result<KafkaConfig, ConfigError> {
        let given =
            |text: &Option<String>| text.clone().filter(|text| !["", "off"].contains(&&**text));
        let wrong =
            |name, given: &str, why| ConfigError::Address { name, given: given.into(), why };
        let own = flags.listen.or(DEFAULT_LISTEN.parse().ok());
        let listen = given(&flags.kafka)
            .map(|text| listening(&text, shards, own).map_err(|why| wrong("kafka", &text, why)));
        let advertise = given(&flags.kafka_advertise);
        if let Some(text) = &advertise {
            let port = host_and_port(text).map(|(_, port)| port.unwrap_or(0));
            let checked = port.and_then(|port| has_room(port, shards));
            checked.map_err(|why| wrong("kafka-advertise", text, why))?;
        }
        let most = flags.partitions_max.unwrap_or(PARTITIONS_MAX).max(1);
        let join_delay = flags.group_join_delay.filter(|span| !span.0.is_zero());
        let join_delay = join_delay.map(|span| at_least_ms("group-join-delay", Some(span), DAY));
        Ok(KafkaConfig {
            listen: listen.transpose()?,
            advertise,
            partitions: counted("kafka-partitions", flags.kafka_partitions, 1, (1, most))? as u32,
            creates_topics: flags.kafka_auto_create.unwrap_or(true),
            group_retention: at_least_ms("group-retention", flags.group_retention, 7 * DAY)?,
            group_join_delay: join_delay.transpose()?.unwrap_or_default(),
        })
    }

    /// The host that clients are told, and the first shard's port if that is given, too.
    pub fn advertised(&self) -> Option<(&str, Option<u16>)> {
        host_and_port(self.advertise.as_deref()?).ok()
    }
}

/// If a name has addresses of both kinds, the one of IPv4 is taken, which all clients can reach.
fn listening(text: &str, shards: u16, own: Option<SocketAddr>) -> Result<SocketAddr, String> {
    let how = "write HOST:PORT, for example 127.0.0.1:9092";
    if text.contains('/') {
        return Err(how.into());
    }
    let found = text.to_socket_addrs().map_err(|error| format!("{error}; {how}"))?;
    let address = found.min_by_key(SocketAddr::is_ipv6).ok_or(how)?;
    let overlaps = |own: &SocketAddr| {
        let is_any = own.ip().is_unspecified() || address.ip().is_unspecified();
        let is_near = own.port() != 0 && own.port().abs_diff(address.port()) < shards;
        is_near && (is_any || own.ip() == address.ip())
    };
    if let Some(own) = own.filter(overlaps) {
        return Err(format!("its {shards} ports overlap those of --listen {own}: take others"));
    }
    has_room(address.port(), shards).map(|()| address)
}

fn has_room(first: u16, shards: u16) -> Result<(), String> {
    let why = || format!("{shards} shards need as many ports from this one on: take a lower one");
    first.checked_add(shards - 1).map(drop).ok_or_else(why)
}

fn host_and_port(text: &str) -> Result<(&str, Option<u16>), String> {
    let how = "write HOST or HOST:PORT as clients can reach it, for example log.example:9092";
    let (host, port) = match text.rsplit_once(':').filter(|_| !text.ends_with(']')) {
        Some((host, port)) => (host, Some(port.parse().ok().filter(|port| *port > 0).ok_or(how)?)),
        None => (text, None),
    };
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let is_legal =
        |c: char| c.is_ascii_alphanumeric() || "-._".contains(c) || (c == ':' && bare.is_some());
    match bare.unwrap_or(host) {
        "" | "0.0.0.0" | "::" => Err(how.into()),
        port if port.parse::<u32>().is_ok() => Err(how.into()),
        host if host.len() <= 255 && host.chars().all(is_legal) => Ok((host, port)),
        _ => Err(how.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_a_client_can_dial_are_advertised() {
        assert_eq!(host_and_port("log.example"), Ok(("log.example", None)));
        assert_eq!(host_and_port("10.0.0.1:19092"), Ok(("10.0.0.1", Some(19092))));
        assert_eq!(host_and_port("[::1]:9"), Ok(("::1", Some(9))));
        assert_eq!(host_and_port("[::1]"), Ok(("::1", None)));
        for wrong in
            ["0.0.0.0", "[::]:9", ":9", "a:0", "a:b", "::1", "PLAINTEXT://a:9", "a b", "9092"]
        {
            assert!(host_and_port(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn every_shard_needs_a_port() {
        let own = DEFAULT_LISTEN.parse().ok();
        assert!(listening("127.0.0.1:7441", 2, own).unwrap_err().contains("overlap"));
        assert!(listening("127.0.0.1:7442", 2, own).is_ok());
        assert!(listening("127.0.0.1:65534", 2, None).is_ok());
        assert!(listening("127.0.0.1:65535", 2, None).unwrap_err().contains("2 shards"));
    }
}
