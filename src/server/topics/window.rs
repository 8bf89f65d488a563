//! A topic's unflushed window: the most bytes that can be written to a partition but not durable at
//! a crash. Recovery uses it to tell a torn tail from corruption: a bad batch followed by more
//! valid data than the window is corruption, and the data after it is kept.
//!
//! The topic file holds the largest window since the last recovery. It grows before a policy with a
//! larger window takes effect, and shrinks only after every partition is recovered.
//!
//! `None` means unbounded, as for adopted topics: the log is truncated at the first bad batch.

use crate::io::Io;
use crate::server::control::Control;
use crate::shard::catalogue::PartitionEntry;
use crate::shard::mailbox::Settings;

/// TOML's largest integer.
const WINDOW_MAX: u64 = i64::MAX as u64;

/// Computes the window. An append of any size is accepted when no other is pending, so the window
/// includes the largest append: one request, or one segment if batches are recompressed.
pub(crate) fn of(settings: &Settings, frame_bytes_max: usize) -> Option<u64> {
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

impl<I: Io> Control<I> {
    /// Notes the windows of the policies in force. All partitions were opened, and none has taken
    /// an append yet. If one of them is offline or could not be cut, the old window still counts.
    pub(crate) fn record_windows(&mut self) {
        let recovered = |partition: &PartitionEntry| partition.marks.now().state == 0;
        let mut changed = false;
        for at in 0..self.topics.topics.len() {
            let topic = &self.topics.topics[at];
            let Some(entry) = self.catalogue.topic(&topic.name) else { continue };
            let resolved = self.defaults.resolve(&topic.configs);
            let resolved =
                resolved.unwrap_or_else(|_| self.defaults.resolve_lenient(&topic.configs));
            let now = of(&resolved.settings, self.config.frame_bytes_max);
            let is_durable = resolved.settings.log.flush.promises_durable();
            let (window, shows_durable) = match entry.partitions.iter().all(recovered) {
                true => (now, is_durable),
                false => (larger(topic.unflushed_bytes, now), topic.shows_durable && is_durable),
            };
            changed |= (window, shows_durable) != (topic.unflushed_bytes, topic.shows_durable);
            let topic = &mut self.topics.topics[at];
            (topic.unflushed_bytes, topic.shows_durable) = (window, shows_durable);
        }
        if changed && let Err(error) = self.save_topics() {
            tracing::error!(
                "{error}; after a crash before this file is written, the next start may report an \
                 torn last write as corruption"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::mpsc::Receiver;

    use super::*;
    use crate::format::batch::Codec;
    use crate::format::reencode::Target;
    use crate::io::blocking::Blocking;
    use crate::io::buffers::Pool;
    use crate::io::sim::{SimIo, World};
    use crate::protocol::api::{Api, Message};
    use crate::protocol::topics::AlterRequest;
    use crate::server::config::{Config, Flags};
    use crate::server::dirs::DataDirs;
    use crate::shard::mailbox::{FromShard, Recovered, ShardBox, ToShard, Waiter};
    use crate::types::ShardId;

    const FRAME_MAX: usize = 8 << 20;

    fn with(flush: &str) -> Settings {
        let mut settings = Settings::default();
        settings.log.flush = flush.parse().unwrap();
        settings
    }

    /// Starts a control thread with one shard, and returns that shard's inbox.
    fn control(world: &World) -> Option<(Control<SimIo>, Receiver<ToShard>)> {
        let mut io = world.engine();
        let mut b = Blocking::new(&mut io, Pool::new(16 << 20));
        let (data_dirs, topics) =
            DataDirs::open(&mut b, &["/data".into()], &mut |_| Ok(None)).ok()?;
        let flags = Flags { data_dir: Some(vec!["/data".into()]), ..Flags::default() };
        let (shard, inbox) = ShardBox::new(io.waker());
        let config = Config::resolve(flags, &[0]).unwrap();
        Some((Control::new(io, config, data_dirs, topics, vec![shard]).ok()?, inbox))
    }

    /// Creates a partition of topic "t" on the disk.
    fn plant(world: &World) {
        let mut io = world.engine();
        let mut b = Blocking::new(&mut io, Pool::new(16 << 20));
        b.create_dir(Path::new("/data")).unwrap();
        b.sync_dir(Path::new("/")).unwrap();
        crate::log::create(&mut b, Path::new("/data/t-0"), uuid::Uuid::from_u128(7), 0).unwrap();
    }

    fn alter(control: &mut Control<SimIo>, flush: &str) {
        let changes = vec![("flush.policy", Some(flush))];
        let mut body = Vec::new();
        AlterRequest { name: "t", changes }.encode(&mut body).unwrap();
        let (shard, waiter, api) = (ShardId(0), Waiter(0), Api::AlterTopic.to_wire());
        control.handle(FromShard::Request { shard, waiter, api, body });
    }

    /// Opens every partition, and reports that all are recovered.
    fn opened(control: &mut Control<SimIo>) {
        control.open_all();
        let (shard, recovered) = (ShardId(0), Recovered::default());
        control.handle(FromShard::OpenedAll { shard, recovered });
    }

    fn started(world: &World, flush: &str) -> (Control<SimIo>, Receiver<ToShard>) {
        plant(world);
        let (mut first, inbox) = control(world).unwrap();
        let topic = &mut first.topics.topics[0];
        topic.configs.insert("flush.policy".to_string(), flush.to_string());
        assert_eq!(topic.unflushed_bytes, None, "nothing is known of a topic found on the disk");
        first.save_topics().unwrap();
        opened(&mut first);
        inbox.try_iter().for_each(drop);
        (first, inbox)
    }

    /// Cuts the power at each step of an alter request. Until recovery is complete, the stored
    /// window must cover every policy that a partition may have used.
    #[test]
    fn the_recorded_window_covers_every_policy_since_the_last_recovery() {
        for (from, to) in [("group", "os"), ("os", "group"), ("bytes:1MiB", "group")] {
            for n in 0..30 {
                let world = World::new(n);
                let (mut before, inbox) = started(&world, from);
                let bounded = |flush: &str| of(&with(flush), FRAME_MAX);
                assert_eq!(before.topics.find("t").unwrap().unflushed_bytes, bounded(from));
                world.cut_after(n);
                alter(&mut before, to);
                let told = inbox.try_iter().any(|mail| matches!(mail, ToShard::Alter(..)));
                drop(before);
                world.power_cut();
                let (mut after, _inbox) = control(&world).unwrap();
                let found = after.topics.find("t").unwrap().unflushed_bytes;
                let least = if told { larger(bounded(from), bounded(to)) } else { bounded(from) };
                assert_eq!(larger(found, least), found, "{from} to {to}, step {n}");
                // After recovery only the current policy counts.
                opened(&mut after);
                let topic = after.topics.find("t").unwrap();
                let now = bounded(&topic.configs["flush.policy"]);
                assert_eq!(topic.unflushed_bytes, now, "{from} to {to}, step {n}");
            }
        }
    }

    #[test]
    fn no_bound_is_the_largest() {
        assert_eq!(larger(Some(1), Some(2)), Some(2));
        assert_eq!((larger(None, Some(2)), larger(Some(1), None)), (None, None));
        let of = |settings: &Settings| of(settings, FRAME_MAX);
        assert_eq!((of(&with("os")), of(&with("interval:1s"))), (None, None));
        assert_eq!(of(&with("group")), Some(32 << 20));
        assert!(of(&with("bytes:1MiB")) > of(&with("group")));
    }

    /// A torn append must not count as corruption, however large the request or recompressed batch.
    #[test]
    fn the_window_holds_the_largest_append() {
        for policy in ["group", "each", "bytes:1MiB"] {
            let mut settings = with(policy);
            assert!(of(&settings, 64 << 20) >= Some(64 << 20), "{policy}");
            settings.compression = Some(Target { codec: Codec::None, level: None });
            assert!(of(&settings, FRAME_MAX) >= Some(settings.log.segment_bytes), "{policy}");
            settings.log.segment_bytes = 1 << 20;
            assert!(of(&settings, 64 << 20) < Some(64 << 20), "no append is larger than a segment");
        }
    }
}
