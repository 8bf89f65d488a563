//! The settings of a producer. [`ProducerBuilder`](crate::ProducerBuilder) documents each.

use std::sync::Arc;
use std::time::Duration;

use super::bulk::BulkLoad;
use super::partitioner::Partitioner;
use crate::core::identity::IDEMPOTENT_IN_FLIGHT_MAX;
use ringlog_wire::format::batch::Codec;
use ringlog_wire::types::AckLevel;

#[derive(Clone)]
pub struct ProducerConfig {
    pub ack: AckLevel,
    pub codec: Codec,
    pub batch_bytes: usize,
    pub buffer_bytes: usize,
    pub linger: Option<Duration>,
    pub in_flight_max: usize,
    pub is_idempotent: bool,
    pub partitioner: Option<Arc<dyn Partitioner>>,
    pub bulk: Option<BulkLoad>,
    pub transactional_id: Option<String>,
    pub transaction_timeout: Duration,
}

impl Default for ProducerConfig {
    fn default() -> ProducerConfig {
        ProducerConfig {
            ack: AckLevel::Policy,
            codec: Codec::None,
            batch_bytes: 64 << 10,
            buffer_bytes: 32 << 20,
            linger: None,
            in_flight_max: IDEMPOTENT_IN_FLIGHT_MAX,
            is_idempotent: true,
            partitioner: None,
            bulk: None,
            transactional_id: None,
            transaction_timeout: Duration::from_secs(60),
        }
    }
}
