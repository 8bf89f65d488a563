//! Deletes offsets and groups: on request, and by retention.

use std::collections::HashSet;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::index::OffsetIndex;
use super::offsets::Expiry;
use super::round::Round;
use super::table::Group;
use crate::access::Operation;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::named::{NO_ID, Named};
use crate::metadata::rights::Rights;

/// Handles OffsetDelete. Offsets of subscribed topics are not deleted.
pub(super) fn delete_offsets(
    group: &mut Group,
    topics: Vec<OffsetDeleteRequestTopic>,
    catalogue: &Catalogue,
    rights: &Rights,
    index: &mut OffsetIndex,
    round: &mut Round<'_>,
) -> Result<Vec<OffsetDeleteResponseTopic>, Code> {
    existing(group)?;
    let subscribed = group.members.topics(catalogue, |topic| catalogue.topic(topic).is_some());
    let subscribed = subscribed.ok_or(Code::NON_EMPTY_GROUP)?;
    let mut delete = |name: &str, partition| {
        Named::authorized(rights, Operation::Read, catalogue, name, NO_ID).partition(partition)?;
        if subscribed.contains(name) {
            return Err(Code::GROUP_SUBSCRIBED_TO_TOPIC);
        }
        group.offsets.delete(name, partition, index, round);
        Ok(())
    };
    let topics = topics.into_iter().map(|OffsetDeleteRequestTopic { name, partitions }| {
        let partitions = partitions.iter().map(|one| OffsetDeleteResponsePartition {
            partition_index: one.partition_index,
            error_code: Code::of(delete(&name, one.partition_index)),
        });
        OffsetDeleteResponseTopic { partitions: partitions.collect(), name }
    });
    Ok(topics.collect())
}

pub(super) fn delete_group(
    group: &mut Group,
    index: &mut OffsetIndex,
    round: &mut Round<'_>,
) -> Result<(), Code> {
    existing(group)?;
    group.members.empty_since().ok_or(Code::NON_EMPTY_GROUP)?;
    group.delete(index, round);
    Ok(())
}

/// Applies offset retention by Kafka's rules. In a group with members, only offsets of unsubscribed
/// topics expire.
pub(super) fn expire_offsets(
    group: &mut Group,
    retention_ms: i64,
    catalogue: &Catalogue,
    index: &mut OffsetIndex,
    round: &mut Round<'_>,
) {
    round.select(Some(group.partition));
    if let Some(not_before) = group.members.empty_since() {
        let had_offsets = !group.offsets.is_empty();
        let expiry = Expiry { retention_ms, not_before, subscribed: &HashSet::new() };
        group.offsets.expire(expiry, index, round);
        if group.offsets.is_empty() {
            group.delete(index, round);
            if had_offsets {
                let name = group.members.group();
                tracing::info!("group {name:?} is deleted: unused for --group-retention");
            }
        }
    } else if group.members.check_topics_settled()
        && let Some(subscribed) =
            &group.members.topics(catalogue, |topic| group.offsets.has_topic(topic))
    {
        group.offsets.expire(Expiry { retention_ms, not_before: 0, subscribed }, index, round);
    }
}

fn existing(group: &Group) -> Result<(), Code> {
    if group.is_unused() { Err(Code::GROUP_ID_NOT_FOUND) } else { Ok(()) }
}
