//! Kafka's embedded consumer protocol, which group members exchange through the coordinator. Newer
//! versions only append fields, so all can be read as version 0.

use crate::api::NEVER;
use crate::field::{Field, Reader, read_versioned, versioned};
use crate::messages::TopicPartitions;
use crate::{ITEMS_MAX, Malformed};

/// The protocol type of consumer groups, as opposed to Kafka Connect's.
pub const PROTOCOL_TYPE: &str = "consumer";

table! {
    /// The topics that a member wants to read.
    Subscription {
        topics: Vec<String>,
        user_data: Option<Vec<u8>>,
    }
    /// The partitions that the group leader assigns to a member.
    Assignment {
        assigned_partitions: Vec<TopicPartitions>,
        user_data: Option<Vec<u8>>,
    }
}

impl Subscription {
    pub fn parse(bytes: &[u8]) -> Result<Subscription, Malformed> {
        Subscription::parse_within(bytes, ITEMS_MAX)
    }

    /// Like [`Subscription::parse`], but more than `topics_max` topics are an error.
    pub fn parse_within(bytes: &[u8], topics_max: usize) -> Result<Subscription, Malformed> {
        let mut from = Reader::new(bytes, topics_max);
        from.field::<i16>("version")?;
        Subscription::read(&mut from)
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        versioned(0, false, self)
    }
}

impl Assignment {
    /// Empty bytes, which a member gets if the leader omitted it, mean no partitions.
    pub fn parse(bytes: &[u8]) -> Result<Assignment, Malformed> {
        if bytes.is_empty() { Ok(Assignment::default()) } else { read_versioned(bytes, NEVER) }
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        versioned(0, false, self)
    }
}
