//! Decides with which settings a topic continues on a new server, and which of its partitions wait
//! there until a person accepts their loss.

use ringlog_kafka::stored::is_internal_topic;

use crate::format::remote::{BucketState, RootTopic};
use crate::server::topic_config::remembered::{self, StoredSettings};
use crate::server::topic_config::{TopicDefaults, carry_over, is_opted_out};

#[derive(Copy, Clone)]
pub(super) struct Successor<'a> {
    /// The defaults of the server that will start, if that is known.
    pub defaults: Option<&'a TopicDefaults>,
    /// The server that it replaces has itself come from a takeover or a restore.
    pub follows_takeover: bool,
}

impl Successor<'_> {
    pub fn settings(&self, topic: &RootTopic, state: &BucketState) -> StoredSettings {
        let old = state.journal.overrides.get(&topic.name);
        let mut stored = carry_over(&topic.settings, old, self.defaults);
        let is_copied = is_internal_topic(&topic.name)
            || topic.settings.get("remote.storage.enable").is_some_and(|it| it == "true");
        if !is_copied && is_opted_out(old, self.defaults, self.follows_takeover) {
            remembered::note_opt_out(&mut stored);
            return stored;
        }
        let is_complete = |index: &u32| match state.journal.tails.get(&topic.prefix(*index)) {
            Some(tail) => tail.is_in_cut,
            // Version 0.3.0 has written no ticks, so its manifests are all that it could copy.
            None => is_copied && !state.journal.has_ticks,
        };
        // A loss that was never accepted stays, and one that was may not have reached the bucket.
        let mut incomplete = remembered::incomplete_partitions(&stored);
        incomplete.extend((0..topic.partitions.len() as u32).filter(|index| !is_complete(index)));
        remembered::set_incomplete_partitions(&mut stored, &incomplete);
        stored
    }
}
