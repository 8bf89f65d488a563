//! Resolves the members' topic names and patterns to the assignors' input. Members that subscribe
//! alike share the work.

use std::collections::BTreeMap;

use ringlog_kafka::TopicId;

use super::assignor::{TopicPool, VISITS_MAX};
use super::member::Member;
use super::patterns::PatternCache;
use crate::access::{Operation::Describe, Resource};
use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::metadata::rights::Rights;
use crate::server::groups::budget::TooLarge;

/// The ids and partition counts of topics, sorted.
type TopicList = Vec<(TopicId, i32)>;

pub(super) struct Resolver<'a> {
    catalogue: &'a Catalogue,
    patterns: &'a PatternCache,
    /// The memory left for lists, which can grow with the product of members and topics.
    left_bytes: usize,
    /// A measure of the work, including that of the assignor.
    steps: usize,
}

impl<'a> Resolver<'a> {
    pub fn new(
        catalogue: &'a Catalogue,
        patterns: &'a PatternCache,
        work_bytes: usize,
    ) -> Resolver<'a> {
        Resolver {
            catalogue,
            patterns,
            left_bytes: work_bytes.min(VISITS_MAX * size_of::<usize>()),
            steps: 0,
        }
    }

    pub fn steps(&self) -> usize {
        self.steps
    }

    fn charge(&mut self, bytes: usize) -> Result<(), TooLarge> {
        self.left_bytes = self.left_bytes.checked_sub(bytes).ok_or(TooLarge)?;
        Ok(())
    }

    /// The pools name members by their positions in `members`.
    pub fn pools(&mut self, members: &[&Member]) -> Result<Vec<TopicPool>, TooLarge> {
        let (lists, subscribers): (Vec<_>, Vec<_>) = self.subscribers(members)?.into_iter().unzip();
        let mut lists_by_topic: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (at, list) in lists.into_iter().enumerate() {
            list.into_iter().for_each(|topic| lists_by_topic.entry(topic).or_default().push(at));
        }
        let mut topics_by_lists: BTreeMap<_, TopicList> = BTreeMap::new();
        for (topic, lists) in lists_by_topic {
            self.steps += topic.1 as usize;
            topics_by_lists.entry(lists).or_default().push(topic);
        }
        let pools = topics_by_lists.into_iter().map(|(lists, topics)| {
            let mut members: Vec<_> =
                lists.iter().flat_map(|at| &subscribers[*at]).copied().collect();
            members.sort_unstable();
            self.steps += members.len();
            self.charge(members.capacity() * size_of::<usize>())?;
            Ok(TopicPool { topics, members })
        });
        pools.collect()
    }

    /// Each distinct list of subscribed topics, with its members.
    fn subscribers(
        &mut self,
        members: &[&Member],
    ) -> Result<BTreeMap<TopicList, Vec<usize>>, TooLarge> {
        let mut alike: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (at, member) in members.iter().enumerate() {
            // The matches depend on the rights, and those of a loaded member on its own target.
            let rights = member.rights.as_ref().map(Rights::topic_class).ok_or(at);
            let view = member.pattern().map(|_| rights);
            let names = &member.stored.subscribed_topic_names;
            alike.entry((member.pattern(), names, view)).or_default().push(at);
        }
        let mut subscribers: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        let (mut last_pattern, mut matches) = (None, Vec::new());
        for ((pattern, names, _), positions) in alike {
            if std::mem::replace(&mut last_pattern, pattern) != pattern {
                matches = self.patterns.matches(pattern.unwrap_or_default());
                matches.sort_unstable_by_key(|topic| topic.id);
            }
            let member = members[positions[0]];
            let list = self.topics_of(member, &matches);
            self.steps +=
                names.len() + member.rights.as_ref().map_or(list.len(), |_| matches.len());
            if !subscribers.contains_key(&list) {
                self.charge(2 * size_of_val(&list[..]))?;
            }
            subscribers.entry(list).or_default().extend(positions);
        }
        Ok(subscribers)
    }

    /// Until a loaded member is heard, its target stands in for its rights. `matches` are sorted by
    /// id.
    fn topics_of(&self, member: &Member, matches: &[&TopicEntry]) -> TopicList {
        let matches: Vec<&TopicEntry> = match &member.rights {
            Some(rights) => {
                let is_allowed =
                    |it: &&TopicEntry| rights.allows(Describe, Resource::Topic(&it.name));
                matches.iter().copied().filter(is_allowed).collect()
            }
            None => {
                let position = |id| matches.binary_search_by_key(&id, |topic| topic.id).ok();
                member.target_topics().filter_map(position).map(|at| matches[at]).collect()
            }
        };
        let names = member.stored.subscribed_topic_names.iter();
        let named = names.filter_map(|name| self.catalogue.topic(name)).map(|topic| &**topic);
        let mut list: TopicList =
            named.chain(matches).map(|topic| (topic.id, topic.partitions.len() as i32)).collect();
        list.sort_unstable();
        list.dedup();
        list.shrink_to_fit();
        list
    }
}
