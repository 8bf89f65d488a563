//! The settings of the Kafka listeners, of consumer groups and of transactions.

use std::time::Duration;

use serde::Serialize;

use super::kafka_listeners::KafkaListeners;
use super::units::TimeSpan;
use super::{ConfigError, DAY, Flags, PARTITIONS_MAX, as_duration, millis, within};

#[derive(Clone, Debug, Serialize)]
pub struct KafkaConfig {
    #[serde(flatten)]
    pub(crate) listeners: KafkaListeners,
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
    /// The retentions of groups and of transactional ids, where they are not merely the defaults.
    #[serde(skip)]
    pub(crate) given_retentions: [Option<Duration>; 2],
}

impl KafkaConfig {
    pub(super) fn resolve(flags: &Flags, shards: u16) -> Result<KafkaConfig, ConfigError> {
        let listeners = KafkaListeners::resolve(flags, shards)?;
        let most = flags.partitions_max.unwrap_or(PARTITIONS_MAX).max(1);
        let join_delay = flags.group_join_delay.filter(|span| !span.0.is_zero());
        let join_delay = join_delay.map(|span| millis("group-join-delay", Some(span), DAY));
        let (timeout, retention) =
            (flags.transaction_timeout_max, flags.transactional_id_retention);
        let ms = |count| TimeSpan(Duration::from_millis(count));
        let session = flags.group_session_timeout.unwrap_or(ms(45_000));
        let session = within("group-session-timeout", session, ms(100)..=TimeSpan(DAY))?.0;
        let session_ms = session.as_millis() as u64;
        let interval = flags.group_heartbeat_interval.unwrap_or(ms(5000.min(session_ms / 3)));
        if !(ms(10)..=ms(session_ms / 2)).contains(&interval) {
            let bounds = format!("10ms to {}, half of --group-session-timeout", ms(session_ms / 2));
            let (name, given) = ("group-heartbeat-interval", interval.to_string());
            return Err(ConfigError::OutOfBounds { name, given, bounds });
        }
        Ok(KafkaConfig {
            listeners,
            partitions: within("kafka-partitions", flags.kafka_partitions.unwrap_or(1), 1..=most)?,
            creates_topics: flags.kafka_auto_create.unwrap_or(true),
            accepts_any_replication: flags.kafka_any_replication.unwrap_or(false),
            group_retention: millis("group-retention", flags.group_retention, 7 * DAY)?,
            group_join_delay: join_delay.transpose()?.unwrap_or_default(),
            group_session_timeout: session,
            group_heartbeat_interval: interval.0,
            transaction_timeout_max: millis("transaction-timeout-max", timeout, DAY / 24)?,
            transactional_id_retention: millis("transactional-id-retention", retention, 7 * DAY)?,
            given_retentions: [flags.group_retention, retention].map(|it| it.map(|span| span.0)),
        })
    }
}
