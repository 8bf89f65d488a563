//! Remembers which topics match the patterns of all groups. Matching a long pattern against
//! thousands of names can take seconds, so each topic is tested once, in slices of bounded time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ringlog_kafka::TopicId;

use crate::metadata::catalogue::{Catalogue, TopicEntry};
use crate::server::groups::budget::btree_entry_bytes;
use crate::server::pattern;

/// For about this long, one heartbeat may keep all other requests waiting.
const SLICE: Duration = Duration::from_millis(100);
/// With fewer topics than this, a result never depends on the clock.
const TOPICS_PER_CLOCK_READ: usize = 16;
const ENTRY_BYTES: usize = btree_entry_bytes(size_of::<(String, Vec<bool>)>());

#[derive(Default)]
pub(crate) struct PatternCache {
    catalogue: Arc<Catalogue>,
    /// The topics in the order in which they appeared, including deleted ones.
    topics: Vec<TopicId>,
    /// For each pattern, whether the first of those topics match.
    verdicts: BTreeMap<String, Vec<bool>>,
    bytes: usize,
    bytes_max: usize,
}

impl PatternCache {
    pub fn new(bytes_max: usize) -> PatternCache {
        PatternCache { bytes_max, ..PatternCache::default() }
    }

    /// Tests the new topics. Returns false if time has run out; the next call continues the work.
    pub(super) fn update(&mut self, catalogue: &Arc<Catalogue>, patterns: &[&str]) -> bool {
        self.follow(catalogue);
        if self.bytes > self.bytes_max {
            self.verdicts.retain(|pattern, _| patterns.contains(&pattern.as_str()));
            let sizes = self.verdicts.iter().map(|(key, all)| ENTRY_BYTES + key.len() + all.len());
            self.bytes = sizes.sum();
        }
        let deadline = Instant::now() + SLICE;
        patterns.iter().all(|pattern| self.test_new_topics(pattern, deadline))
    }

    fn follow(&mut self, catalogue: &Arc<Catalogue>) {
        if Arc::ptr_eq(&self.catalogue, catalogue) {
            return;
        }
        if self.topics.len() > 2 * catalogue.topics().len() {
            *self = PatternCache::new(self.bytes_max);
        }
        let ids = catalogue.topics().iter().map(|topic| topic.id);
        self.topics.extend(ids.filter(|id| self.catalogue.topic_by_id(*id).is_none()));
        self.catalogue = Arc::clone(catalogue);
    }

    fn test_new_topics(&mut self, pattern: &str, deadline: Instant) -> bool {
        let verdicts = self.verdicts.entry(pattern.into()).or_insert_with(|| {
            self.bytes += ENTRY_BYTES + pattern.len();
            Vec::new()
        });
        let regex = std::cell::LazyCell::new(|| pattern::for_topics(pattern));
        for ids in self.topics[verdicts.len()..].chunks(TOPICS_PER_CLOCK_READ) {
            verdicts.extend(ids.iter().map(|id| {
                // A broker may have stored a pattern that does not compile here.
                let both = regex.as_ref().ok().zip(self.catalogue.topic_by_id(*id));
                both.is_some_and(|(regex, topic)| regex.is_match(&topic.name))
            }));
            self.bytes += ids.len();
            if ids.len() == TOPICS_PER_CLOCK_READ && Instant::now() > deadline {
                return false;
            }
        }
        true
    }

    /// The matches of a pattern for which [`PatternCache::update`] has just returned true.
    pub(super) fn matches(&self, pattern: &str) -> Vec<&TopicEntry> {
        let verdicts = self.verdicts.get(pattern).into_iter().flatten();
        let ids = self.topics.iter().zip(verdicts).filter(|(_, is_match)| **is_match);
        ids.filter_map(|(id, _)| self.catalogue.topic_by_id(*id)).map(|topic| &**topic).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn catalogue(ids: std::ops::Range<u8>) -> Arc<Catalogue> {
        let topics = ids.map(|id| {
            let (configs, partitions) = Default::default();
            Arc::new(TopicEntry {
                name: id.to_string(),
                id: [id; 16],
                configs,
                partitions,
                ..Default::default()
            })
        });
        Catalogue::new(topics.collect()).into()
    }

    #[test]
    fn matching_continues_after_a_deadline_and_tests_only_new_topics() {
        let (mut cache, past) = (PatternCache::new(0), Instant::now() - SLICE);
        for (ids, pauses, names) in
            [(0..40, 2, "17 27 37"), (20..50, 0, "27 37 47"), (45..60, 0, "47 57")]
        {
            cache.follow(&catalogue(ids));
            assert_eq!((0..9).position(|_| cache.test_new_topics(".7", past)), Some(pauses));
            assert!(cache.matches(".7").iter().map(|it| &it.name).eq(names.split(' ')));
        }
        assert!(cache.update(&catalogue(45..60), &["4."]));
        assert_eq!((cache.matches("4.").len(), cache.verdicts.len()), (5, 1));
    }
}
