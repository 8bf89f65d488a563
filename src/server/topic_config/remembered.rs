//! What the server remembers of a topic beside its own settings, so that a flag that is left out, a
//! takeover or a restore neither deletes records nor weakens their protection.
//!
//! These entries are stored among the topic's settings, and so reach the change log and the bucket
//! with them. Their names begin with [`PREFIX`], and no client sees or sets them.

use std::collections::{BTreeMap, BTreeSet};

/// A topic's settings as they are stored.
pub(crate) type StoredSettings = BTreeMap<String, String>;

const PREFIX: &str = "ringlog.";
/// A setting's name follows. The value stands in for the server's default while that is not given.
const DEFAULT_PREFIX: &str = "ringlog.default.";
/// The topic has been served by a pair, so it has `remote.acks` unless a setting stands in the way.
pub(crate) const PAIRED: &str = "ringlog.paired";
/// A person has said that the topic needs no copy, so it may be empty after a takeover.
pub(super) const OPTED_OUT: &str = "ringlog.opted.out";
/// The partitions that stay offline, because a takeover or a restore has not brought all their
/// records. A client accepts the loss by removing this entry.
pub(crate) const INCOMPLETE: &str = "ringlog.incomplete";

pub(super) const COPY: &str = "remote.storage.enable";
pub(super) const REMOTE_ACKS: &str = "remote.acks";

/// Returns false for the names of topic settings.
pub(crate) fn is_remembered(name: &str) -> bool {
    name.starts_with(PREFIX)
}

pub(super) fn default_key(name: &str) -> String {
    format!("{DEFAULT_PREFIX}{name}")
}

/// The names and values of the remembered defaults.
pub(super) fn defaults(stored: &StoredSettings) -> impl Iterator<Item = (&str, &String)> {
    stored.iter().filter_map(|(key, value)| Some((key.strip_prefix(DEFAULT_PREFIX)?, value)))
}

/// Adds or removes an entry that has no value of its own.
pub(super) fn set(stored: &mut StoredSettings, key: &str, is_set: bool) {
    if is_set {
        stored.insert(key.to_owned(), "true".to_owned());
    } else {
        stored.remove(key);
    }
}

/// Opting out of the copy also accepts what the lack of one has cost.
pub(crate) fn note_opt_out(stored: &mut StoredSettings) {
    set(stored, OPTED_OUT, true);
    stored.remove(INCOMPLETE);
}

pub(crate) fn incomplete_partitions(stored: &StoredSettings) -> BTreeSet<u32> {
    let list = stored.get(INCOMPLETE).map_or("", String::as_str);
    list.split(',').filter_map(|index| index.parse().ok()).collect()
}

pub(crate) fn set_incomplete_partitions(stored: &mut StoredSettings, partitions: &BTreeSet<u32>) {
    let list = Vec::from_iter(partitions.iter().map(u32::to_string)).join(",");
    if list.is_empty() {
        stored.remove(INCOMPLETE);
    } else {
        stored.insert(INCOMPLETE.to_owned(), list);
    }
}
