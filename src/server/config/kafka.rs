//! The settings of the Kafka listener, of consumer groups and of transactions.

use std::net::SocketAddr;
use std::time::Duration;

use serde::Serialize;

use super::advertised::{
    AdvertisedAddress, check_ports, checked, may_share_address, resolve_listener,
};
use super::units::TimeSpan;
use super::{
    ConfigError, DAY, DEFAULT_LISTEN, PARTITIONS_MAX, ServerFlags, as_duration, millis, within,
};

#[derive(Clone, Debug, Serialize)]
pub struct KafkaConfig {
    /// The first shard's listening address; `None` disables the Kafka listener.
    #[serde(rename = "kafka")]
    pub listen: Option<SocketAddr>,
    #[serde(rename = "kafka-advertise")]
    advertise: Option<String>,
    #[serde(rename = "kafka-partitions")]
    pub partitions: u32,
    #[serde(rename = "kafka-auto-create")]
    pub creates_topics: bool,
    #[serde(rename = "kafka-any-replication")]
    pub(crate) accepts_any_replication: bool,
    #[serde(rename = "group-retention", serialize_with = "as_duration")]
    pub group_retention: Duration,
    /// Kafka's `group.initial.rebalance.delay.ms`.
    #[serde(rename = "group-join-delay", serialize_with = "as_duration")]
    pub group_join_delay: Duration,
    #[serde(rename = "group-session-timeout", serialize_with = "as_duration")]
    pub(crate) group_session_timeout: Duration,
    #[serde(rename = "group-heartbeat-interval", serialize_with = "as_duration")]
    pub(crate) group_heartbeat_interval: Duration,
    #[serde(rename = "transaction-timeout-max", serialize_with = "as_duration")]
    pub(crate) transaction_timeout_max: Duration,
    #[serde(rename = "transactional-id-retention", serialize_with = "as_duration")]
    pub(crate) transactional_id_retention: Duration,
}

impl KafkaConfig {
    pub(super) fn resolve(all: &ServerFlags, shards: u16) -> Result<KafkaConfig, ConfigError> {
        let flags = &all.base;
        let given =
            |text: &Option<String>| text.clone().filter(|text| !["", "off"].contains(&&**text));
        let wrong =
            |name, given: &str, why| ConfigError::Address { name, given: given.into(), why };
        let own = flags.listen.or(DEFAULT_LISTEN.parse().ok());
        let listen = given(&flags.kafka)
            .map(|text| listening(&text, shards, own).map_err(|why| wrong("kafka", &text, why)));
        let advertise = checked("kafka-advertise", given(&flags.kafka_advertise), shards)?;
        let most = flags.partitions_max.unwrap_or(PARTITIONS_MAX).max(1);
        let join_delay = flags.group_join_delay.filter(|span| !span.0.is_zero());
        let join_delay = join_delay.map(|span| millis("group-join-delay", Some(span), DAY));
        let (timeout, retention) =
            (flags.transaction_timeout_max, flags.transactional_id_retention);
        let ms = |count| TimeSpan(Duration::from_millis(count));
        let session = all.group_session_timeout.unwrap_or(ms(45_000));
        let session = within("group-session-timeout", session, ms(100)..=TimeSpan(DAY))?.0;
        let session_ms = session.as_millis() as u64;
        let interval = all.group_heartbeat_interval.unwrap_or(ms(5000.min(session_ms / 3)));
        if !(ms(10)..=ms(session_ms / 2)).contains(&interval) {
            let bounds = format!("10ms to {}, half of --group-session-timeout", ms(session_ms / 2));
            let (name, given) = ("group-heartbeat-interval", interval.to_string());
            return Err(ConfigError::OutOfBounds { name, given, bounds });
        }
        Ok(KafkaConfig {
            listen: listen.transpose()?,
            advertise,
            partitions: within("kafka-partitions", flags.kafka_partitions.unwrap_or(1), 1..=most)?,
            creates_topics: flags.kafka_auto_create.unwrap_or(true),
            accepts_any_replication: flags.kafka_any_replication.unwrap_or(false),
            group_retention: millis("group-retention", flags.group_retention, 7 * DAY)?,
            group_join_delay: join_delay.transpose()?.unwrap_or_default(),
            group_session_timeout: session,
            group_heartbeat_interval: interval.0,
            transaction_timeout_max: millis("transaction-timeout-max", timeout, DAY / 24)?,
            transactional_id_retention: millis("transactional-id-retention", retention, 7 * DAY)?,
        })
    }

    /// The advertised host, and the first shard's advertised port if one is set.
    pub fn advertised(&self) -> Option<(&str, Option<u16>)> {
        let address = AdvertisedAddress::parse(self.advertise.as_deref()?).ok()?;
        Some((address.host, address.first_port))
    }
}

/// Resolves the listening address, whose ports must not be those of the native listeners.
fn listening(text: &str, shards: u16, own: Option<SocketAddr>) -> Result<SocketAddr, String> {
    let address = resolve_listener(text, "127.0.0.1:9092")?;
    let overlaps = |own: &SocketAddr| {
        let is_near = own.port() != 0 && own.port().abs_diff(address.port()) < shards;
        is_near && may_share_address(*own, address)
    };
    if let Some(own) = own.filter(overlaps) {
        return Err(format!("its {shards} ports overlap those of --listen {own}: use others"));
    }
    check_ports(address.port(), shards).map(|()| address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shard_needs_a_port() {
        let own = DEFAULT_LISTEN.parse().ok();
        assert!(listening("127.0.0.1:7441", 2, own).unwrap_err().contains("overlap"));
        assert!(listening("127.0.0.1:7442", 2, own).is_ok());
        assert!(listening("127.0.0.1:65534", 2, None).is_ok());
        assert!(listening("127.0.0.1:65535", 2, None).unwrap_err().contains("2 shards"));
    }
}
