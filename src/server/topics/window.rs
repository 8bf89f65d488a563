//! A topic's unflushed window: the most bytes that can be written to a partition but not durable at
//! a crash. Recovery uses it to tell a torn tail from corruption: a bad batch followed by more
//! valid data than the window is corruption, and the data after it is kept.
//!
//! The topic file holds the largest window since the last recovery. It grows before a policy with a
//! larger window takes effect, and shrinks only after every partition is recovered.
//!
//! `None` means unbounded, as for adopted topics: the log is truncated at the first bad batch.

use super::store::TopicStore;
use crate::io::Io;
use crate::messages::TopicSettings;
use crate::metadata::catalogue::Catalogue;
use crate::server::context::Context;
use crate::server::topic_config::TopicDefaults;
use crate::server::topic_file::StoredTopic;

/// TOML's largest integer.
const WINDOW_MAX: u64 = i64::MAX as u64;

/// Computes the window. An append of any size is accepted when no other is pending, so the window
/// includes the largest append: one request, or one segment if batches are recompressed.
pub(crate) fn of(settings: &TopicSettings, frame_bytes_max: usize) -> Option<u64> {
    let log = &settings.log;
    let append_max = match settings.compression {
        None => log.segment_bytes.min(frame_bytes_max as u64),
        Some(_) => log.segment_bytes,
    };
    let unsettled_max = log.unsettled_bytes_max.max(append_max);
    log.flush.unflushed_max(unsettled_max).filter(|bytes| *bytes <= WINDOW_MAX)
}

pub(crate) fn larger(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    one.zip(other).map(|(one, other)| one.max(other))
}

/// Makes a topic's recovery assumptions hold for `settings` as well as for its earlier ones.
pub(super) fn widen(topic: &mut StoredTopic, settings: &TopicSettings, frame_bytes_max: usize) {
    topic.unflushed_bytes = larger(topic.unflushed_bytes, of(settings, frame_bytes_max));
    topic.shows_durable &= settings.log.flush.promises_durable();
}

/// After recovery, resets each topic's window to that of its current policy. If a partition is
/// offline or could not be truncated, the old window still counts.
pub(super) fn reset_all<I: Io>(
    cx: &mut Context<I>,
    store: &mut TopicStore,
    catalogue: &Catalogue,
    defaults: &TopicDefaults,
) {
    let mut topics = store.file().topics.clone();
    for topic in &mut topics {
        let Some(entry) = catalogue.topic(&topic.name) else { continue };
        if entry.partitions.iter().all(|partition| partition.gauges.now().state == 0) {
            (topic.unflushed_bytes, topic.shows_durable) = (Some(0), true);
        }
        let settings = defaults.resolve_lenient(&topic.configs).settings;
        widen(topic, &settings, cx.config.frame_bytes_max);
    }
    if topics != store.file().topics
        && let Err(error) = store.update(&mut cx.disk, |file| file.topics = topics)
    {
        tracing::error!(
            "{error}; after a crash before this file is written, the next start may report a torn \
             last write as corruption"
        );
    }
}
