//! A group member's side of the consumer protocol (KIP-848), without I/O.

use std::collections::BTreeSet;

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, TopicId};

#[derive(Clone, Debug)]
pub struct Member {
    /// A full heartbeat, except for its partitions.
    pub settings: ConsumerGroupHeartbeatRequest,
    pub owned: BTreeSet<(TopicId, i32)>,
    /// The last assignment that the server has sent.
    pub assigned: BTreeSet<(TopicId, i32)>,
}

impl Member {
    pub fn new(group: &str, id: &str, topics: &[&str]) -> Member {
        let settings = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: id.into(),
            rebalance_timeout_ms: 3_600_000,
            subscribed_topic_names: Some(topics.iter().map(|name| name.to_string()).collect()),
            ..Default::default()
        };
        Member { settings, owned: BTreeSet::new(), assigned: BTreeSet::new() }
    }

    pub fn epoch(&self) -> i32 {
        self.settings.member_epoch
    }

    pub fn full(&self) -> ConsumerGroupHeartbeatRequest {
        let topic = |&(topic_id, index)| TopicIdPartitions { topic_id, partitions: vec![index] };
        let mut request = self.settings.clone();
        request.topic_partitions = Some(self.owned.iter().map(topic).collect());
        request
    }

    /// A heartbeat that says that nothing has changed.
    pub fn bare(&self) -> ConsumerGroupHeartbeatRequest {
        let ConsumerGroupHeartbeatRequest { group_id, member_id, .. } = self.settings.clone();
        let member_epoch = self.epoch();
        ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
    }

    /// Takes new partitions at once. It keeps its surplus until [`Member::revoke`].
    pub fn take(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        assert_eq!(response.error_code, Code::NONE, "{response:?}");
        self.settings.member_epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            self.assigned =
                topics.flat_map(|it| it.partitions.iter().map(|at| (it.topic_id, *at))).collect();
            self.owned.extend(&self.assigned);
        }
    }

    pub fn revoke(&mut self) {
        self.owned.clone_from(&self.assigned);
    }

    /// Gives up all partitions. Its next heartbeat joins or leaves, as `epoch` says.
    pub fn reset(&mut self, epoch: i32) {
        (self.owned, self.assigned) = Default::default();
        self.settings.member_epoch = epoch;
    }
}
