//! A group in the responses to ConsumerGroupDescribe, DescribeGroups and ListGroups.

use ringlog_kafka::Code;
use ringlog_kafka::consumer::{Assignment, PROTOCOL_TYPE, Subscription};
use ringlog_kafka::messages::*;

use super::group::ConsumerGroup;
use super::member::Member;
use super::partitions::{PartitionId, to_assignment};
use crate::access::{Operation::Describe, Resource};
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;

/// The `member_type` of a member that uses the consumer protocol.
const CONSUMER_MEMBER: i8 = 1;

fn state(group: &ConsumerGroup) -> &'static str {
    if group.count() == 0 {
        "Empty"
    } else if !group.has_current_target() {
        "Assigning"
    } else if group.roster().iter().all(|(_, member)| member.is_reconciled(group.target_epoch())) {
        "Stable"
    } else {
        "Reconciling"
    }
}

pub(in crate::server::groups) fn listed(group: &ConsumerGroup) -> ListedGroup {
    ListedGroup {
        group_id: group.name().into(),
        protocol_type: PROTOCOL_TYPE.into(),
        group_state: state(group).into(),
        group_type: "consumer".into(),
    }
}

/// The bytes that the names of assigned topics add to a description. The group has only their ids.
pub(in crate::server::groups) fn topics_bytes(
    group: &ConsumerGroup,
    catalogue: &Catalogue,
) -> usize {
    let ids = group
        .roster()
        .iter()
        .flat_map(|(_, member)| member.target_topics().chain(member.held_topics()));
    ids.filter_map(|id| catalogue.topic_by_id(id)).map(|topic| topic.name.len()).sum()
}

/// Deleted topics are omitted.
fn with_names(partitions: &[PartitionId], catalogue: &Catalogue) -> Vec<DescribedAssignedTopic> {
    let topics = to_assignment(partitions).topic_partitions.into_iter().filter_map(|one| {
        let (topic_id, partitions) = (one.topic_id, one.partitions);
        let topic_name = catalogue.topic_by_id(topic_id)?.name.clone();
        Some(DescribedAssignedTopic { topic_id, topic_name, partitions })
    });
    topics.collect()
}

fn visible_names(member: &Member, rights: &Rights) -> Vec<String> {
    let names = member.stored.subscribed_topic_names.iter();
    names.filter(|name| rights.allows(Describe, Resource::Topic(name))).cloned().collect()
}

/// As at a broker, the client needs Describe on all assigned topics.
pub(in crate::server::groups) fn described(
    group: &ConsumerGroup,
    catalogue: &Catalogue,
    rights: &Rights,
) -> Result<DescribedConsumerGroup, Code> {
    let assignment = |partitions: &[PartitionId]| -> Result<_, Code> {
        let topic_partitions = with_names(partitions, catalogue);
        topic_partitions
            .iter()
            .try_for_each(|one| rights.check_topic(Describe, &one.topic_name))?;
        Ok(DescribedAssignment { topic_partitions })
    };
    let members = group.roster().iter().map(|(id, member)| {
        Ok(DescribedConsumer {
            member_id: id.to_string(),
            instance_id: member.stored.instance_id.clone(),
            rack_id: member.stored.rack_id.clone(),
            member_epoch: member.epoch(),
            client_id: member.stored.client_id.clone(),
            client_host: member.stored.client_host.clone(),
            subscribed_topic_names: visible_names(member, rights),
            subscribed_topic_regex: member.stored.subscribed_topic_regex.clone(),
            assignment: assignment(&member.held())?,
            target_assignment: assignment(&member.target)?,
            member_type: CONSUMER_MEMBER,
        })
    });
    Ok(DescribedConsumerGroup {
        group_id: group.name().into(),
        group_state: state(group).into(),
        group_epoch: group.epoch(),
        assignment_epoch: group.target_epoch(),
        assignor_name: group.assignor().name().into(),
        members: members.collect::<Result<_, Code>>()?,
        ..Default::default()
    })
}

/// A broker calls such a group dead, which misleads tools that know only DescribeGroups.
pub(in crate::server::groups) fn in_classic_form(
    group: &ConsumerGroup,
    catalogue: &Catalogue,
    rights: &Rights,
) -> DescribedGroup {
    let members = group.roster().iter().map(|(id, member)| {
        let mut assigned = with_names(&member.held(), catalogue);
        assigned.retain(|one| rights.allows(Describe, Resource::Topic(&one.topic_name)));
        let mut topics = visible_names(member, rights);
        topics.extend(assigned.iter().map(|one| one.topic_name.clone()));
        topics.sort_unstable();
        topics.dedup();
        let assigned_partitions = assigned
            .into_iter()
            .map(|one| TopicPartitions { topic: one.topic_name, partitions: one.partitions })
            .collect();
        DescribedGroupMember {
            member_id: id.to_string(),
            group_instance_id: member.stored.instance_id.clone(),
            client_id: member.stored.client_id.clone(),
            client_host: member.stored.client_host.clone(),
            member_metadata: Subscription { topics, user_data: None }.to_bytes(),
            member_assignment: Assignment { assigned_partitions, user_data: None }.to_bytes(),
        }
    });
    let (state, assignor) = match state(group) {
        "Empty" => ("Empty", ""),
        "Stable" => ("Stable", group.assignor().name()),
        _ => ("PreparingRebalance", group.assignor().name()),
    };
    DescribedGroup {
        group_id: group.name().into(),
        group_state: state.into(),
        protocol_type: PROTOCOL_TYPE.into(),
        protocol_data: assignor.into(),
        members: members.collect(),
        ..Default::default()
    }
}
