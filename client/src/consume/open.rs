//! The choices of a user for a consumer, and how one begins.

use std::collections::VecDeque;
use std::sync::Arc;

use super::Reader;
use super::inbox::Inbox;
use super::partition::Reading;
use super::task::{Subscription, Task};
use crate::core::batches::Expansion;
use crate::core::error::Error as Cause;
use crate::core::growth::PartitionCount;
use crate::core::reading::{Place, ReadingRules};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::Net;
use crate::net::admin::Find;
use crate::net::session::Session;
use crate::produce::open::no_topic;
use crate::record::{Position, Start};
use ringlog_wire::protocol::fetch::Isolation;

#[derive(Clone)]
pub struct Choices {
    pub start: Start,
    /// The partitions to read; all if there is no list.
    pub partitions: Option<Vec<u32>>,
    pub stop_at_end: bool,
    pub skip_damage: bool,
    pub isolation: Isolation,
}

impl Default for Choices {
    fn default() -> Choices {
        Choices {
            start: Start::Earliest,
            partitions: None,
            stop_at_end: false,
            skip_damage: false,
            isolation: Isolation::ReadUncommitted,
        }
    }
}

/// Begins to read a topic over connections of `net`.
pub async fn open<N: Net>(
    session: &mut Session<N>,
    net: N,
    topic: &str,
    choices: &Choices,
) -> Result<Reader> {
    let failed = |cause: Cause| Error::because(cause, Fate::NotAppended, About::Topic(topic));
    let Some(found) = session.topic(topic).await.map_err(failed)? else {
        return Err(no_topic(topic));
    };
    let (id, count) = (found.id, found.partitions.len());
    let mut partitions: Vec<u32> = match &choices.partitions {
        Some(chosen) => chosen.clone(),
        None => found.partitions.iter().map(|partition| partition.index).collect(),
    };
    partitions.sort_unstable();
    partitions.dedup();
    if let Some(unknown) = partitions.iter().find(|partition| **partition as usize >= count) {
        let text =
            format!("topic {topic} has no partition {unknown}: it has {count}, counted from 0");
        return Err(Error::new(ErrorKind::NoSuchTopic, Some(*unknown), text));
    }
    let isolation = choices.isolation;
    let rules = ReadingRules {
        isolation,
        skip_damage: choices.skip_damage,
        expansion: Expansion::OneBatch,
    };
    let mut readings = Vec::with_capacity(partitions.len());
    for partition in partitions {
        let end = match choices.stop_at_end {
            true => {
                let found = session.find_for(isolation, topic, partition, Find::Latest).await;
                Some(found.map_err(failed)?)
            }
            false => None,
        };
        let (offset, epoch) = begin(session, topic, partition, choices).await?;
        let mut place = Place::new(topic, partition, offset, rules);
        place.seek(offset, epoch);
        readings.push(Reading::new(place, end));
    }
    let positions: Vec<Position> = readings.iter().map(Reading::position).collect();
    let inbox = Arc::new(Inbox::default());
    let follows_all = choices.partitions.is_none() && !choices.stop_at_end;
    let growth = follows_all.then(|| PartitionCount::new(id, count));
    let subscription = Subscription { topic: topic.to_owned(), topic_id: id, rules, growth };
    let task = Task::start(session.fork(net), subscription, readings, Arc::clone(&inbox));
    let (ready, reached) = (VecDeque::new(), positions.clone());
    Ok(Reader { ready, reached, positions, inbox, task })
}

/// The offset at which a partition begins, and the leader epoch before it or -1.
async fn begin<N: Net>(
    session: &mut Session<N>,
    topic: &str,
    partition: u32,
    choices: &Choices,
) -> Result<(i64, i32)> {
    let find = match Find::of(&choices.start, partition) {
        Ok(offset) => return Ok((offset, choices.start.epoch(partition))),
        Err(find) => find,
    };
    let found = session.find_for(choices.isolation, topic, partition, find).await;
    let about = About::Partition(topic, partition);
    Ok((found.map_err(|cause| Error::because(cause, Fate::NotAppended, about))?, -1))
}
