//! The control thread. It answers control requests, such as creating a topic, and looks after what
//! belongs to the whole server: the topic file, the checkpoints and the clean markers. Produce and
//! fetch requests never come here.
//!
//! This thread may wait for the disk: it has an engine of its own and runs one operation at a time.
//! Its start is in `opening`, the requests are in `requests`, and the background work is in
//! `keeping`.

mod maintenance;
pub(crate) mod requests;

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use super::config::Config;
use super::dirs::DataDirs;
use super::dirs::removal::Removals;
use super::kafka::Job;
use super::metrics::collector::{Counted, StatsAsked};
use super::producer_ids::ProducerIds;
use super::topic_config::TopicDefaults;
use super::topic_file::TopicFile;
use super::topic_file::change_log::TopicWriter;
use super::topics::groups_link::InternalTopics;
use crate::errors::ErrorCode;
use requests::Refused;
use uuid::Uuid;

use crate::format::identity::parse_uuid;
use crate::format::name::check_topic;
use crate::io::Io;
use crate::io::blocking::Blocking;
use crate::io::buffers::Pool;
use crate::log::LogConfig;
use crate::shard::catalogue::{Catalogue, TopicEntry};
use crate::shard::kafka::Caller;
use crate::shard::mailbox::{Closed, FromShard, Recovered, ShardBox, ToShard, Waiter};
use crate::throttle::LogThrottle;
use crate::types::{Handle, Micros, ShardId};

#[doc(hidden)]
pub use crate::compat::server_control::*;

/// An error of the control thread: the path or the flag that it is about, and the reason.
#[derive(Debug, thiserror::Error)]
#[error("{path}: {why}")]
pub struct ControlError {
    pub path: String,
    pub why: String,
}

pub fn path_error(path: &Path, why: impl std::fmt::Display) -> ControlError {
    ControlError { path: path.display().to_string(), why: why.to_string() }
}

/// The client request that is answered once the shards have done their part.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Requester {
    pub shard: ShardId,
    pub waiter: Waiter,
}

/// The request that waits for a topic to be created or deleted.
#[derive(Copy, Clone)]
pub(super) enum Awaited {
    Own(Requester),
    /// A Kafka request, and the number of the topic in its response.
    Kafka(Caller, usize),
    /// The server has created the topic for itself.
    Nobody,
}

/// A request that waits until shards have done their part.
pub(super) enum Waiting {
    Create {
        requester: Awaited,
        name: String,
        left: HashSet<Handle>,
        failed: Option<String>,
        notices: Vec<String>,
    },
    Delete {
        requester: Awaited,
        entry: Arc<TopicEntry>,
        left: HashSet<Handle>,
        /// Time until the files are removed: Kafka's `file.delete.delay.ms`.
        delay_ms: i64,
    },
    Stats(StatsAsked),
}

/// The state of the server between its start and its end.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum Phase {
    Opening { shards_left: usize },
    Serving,
    Stopping { shards_left: usize },
    Ended,
}

pub struct Control<I: Io> {
    pub(super) io: I,
    pub(super) pool: Pool,
    pub(super) config: Config,
    pub(super) data_dirs: DataDirs,
    pub(super) defaults: TopicDefaults,
    pub(super) topics: TopicFile,
    pub(super) topic_writer: TopicWriter,
    pub(super) producer_ids: ProducerIds,
    /// `topics` has changes that are only in the change log, or that no client waits for. The next
    /// checkpoint rewrites the topic file.
    pub(super) topics_changed: bool,
    pub(super) removals: Removals,
    /// The disk counts as full until this time, because an append found no space a moment ago.
    pub(super) full_until: Micros,
    /// Partitions on disk that must not be served under their names, each with the reason.
    pub(super) unfit: HashMap<(String, u32), String>,
    pub(super) catalogue: Arc<Catalogue>,
    pub(super) shards: Vec<ShardBox>,
    pub(super) waiting: Vec<Waiting>,
    pub(super) kafka_jobs: Vec<Job>,
    pub(super) log_not_created: LogThrottle,
    pub(super) internal: InternalTopics,
    pub(super) counted: Counted,
    /// Handle indexes that belong to no partition and can be given out again.
    pub(super) free: Vec<u32>,
    pub(super) next_index: u32,
    pub(super) phase: Phase,
    pub(super) closed: Vec<Closed>,
    pub(super) offline: HashMap<Handle, String>,
    pub(super) started: Instant,
    /// Partitions whose log start must be written to disk, each with the shard that waits for it.
    pub(super) starts_asked: Vec<(ShardId, Handle)>,
    /// The result of opening the partitions, summed over all shards.
    recovered: Recovered,
    pub(super) failed: Option<String>,
}

impl<I: Io> Control<I> {
    /// Completes changes of topics that a crash interrupted, and adopts partitions that the topic
    /// file does not know, because a broker wrote them. `data_dirs` and `topics` come from
    /// [`DataDirs::open`].
    pub fn new(
        io: I,
        config: Config,
        data_dirs: DataDirs,
        topics: TopicFile,
        shards: Vec<ShardBox>,
    ) -> Result<Control<I>, ControlError> {
        let log = LogConfig {
            cut_bytes_max: config.cut_bytes_max,
            producer_expiration_ms: config.producer_expiration.as_millis() as i64,
            producer_check_interval_ms: config.producer_check_interval.as_millis() as u64,
            ..config.storage.apply(LogConfig::default())
        };
        let defaults = TopicDefaults::new(log, &config.topic_defaults)
            .map_err(|why| path_error(Path::new("--topic-default"), why))?;
        for notice in defaults.notices() {
            tracing::warn!("--topic-default {notice}");
        }
        let mut control = Control {
            io,
            pool: Pool::new(64 << 20),
            config,
            data_dirs,
            defaults,
            topics,
            topic_writer: TopicWriter::default(),
            producer_ids: ProducerIds::default(),
            topics_changed: false,
            removals: Removals::default(),
            full_until: Micros(0),
            unfit: HashMap::new(),
            catalogue: Arc::default(),
            shards,
            waiting: Vec::new(),
            kafka_jobs: Vec::new(),
            log_not_created: LogThrottle::default(),
            internal: InternalTopics::default(),
            counted: Counted::default(),
            free: Vec::new(),
            next_index: 0,
            phase: Phase::Opening { shards_left: 0 },
            closed: Vec::new(),
            offline: HashMap::new(),
            started: Instant::now(),
            starts_asked: Vec::new(),
            recovered: Recovered::default(),
            failed: None,
        };
        let first = control.data_dirs.first().to_path_buf();
        control.producer_ids = ProducerIds::load(&mut control.blocking(), &first)?;
        control.settle_topics()?;
        control.replay_journals()?;
        Ok(control)
    }

    pub(super) fn blocking(&mut self) -> Blocking<'_, I> {
        Blocking::patient(&mut self.io, self.pool.clone())
    }

    pub(super) fn send(&self, shard: ShardId, message: ToShard) {
        self.shards[usize::from(shard.0)].send(message);
    }

    pub(super) fn broadcast_catalogue(&self) {
        // The groups come first: a client that has heard of a topic may commit an offset in it.
        self.internal.groups().inspect(|groups| groups.topics_changed(&self.catalogue));
        for shard in &self.shards {
            shard.send(ToShard::Catalogue(Arc::clone(&self.catalogue)));
        }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Handles one message. Failures are answered and logged; they do not stop the control thread.
    pub fn handle(&mut self, message: FromShard) {
        match message {
            FromShard::Opened { shard, handle, result } => self.opened(shard, handle, result),
            FromShard::OpenedAll { recovered, .. } => self.opened_all(&recovered),
            FromShard::Dropped { handle, .. } => self.dropped(handle),
            FromShard::SaveStart { shard, handle } => self.starts_asked.push((shard, handle)),
            FromShard::Request { shard, waiter, api, body } => {
                self.request(Requester { shard, waiter }, api, &body);
            }
            FromShard::Kafka(call) => self.kafka_request(call),
            FromShard::Poisoned { handle } => self.poisoned(handle),
            FromShard::LacksSpace => self.lacks_space(),
            FromShard::Snapshot { shard, stages, counters } => {
                self.counted(usize::from(shard.0), stages, *counters);
            }
            FromShard::Stopped { closed, .. } => self.stopped(closed),
            FromShard::Failed { shard, why } => {
                tracing::error!("shard {shard} failed: {why}; stopping");
                self.failed = Some(format!("shard {shard}: {why}"));
                self.stop();
                self.stopped(Vec::new());
            }
            // Whoever does not wait any more needs no answer.
            FromShard::CompactionAsked(to) => drop(to.try_send(self.to_compact())),
            FromShard::Compacted { handle, clean_to } => self.compacted(handle, clean_to),
            FromShard::Measured(figures) => self.learn(&figures),
            FromShard::StopAsked => self.stop(),
            FromShard::FiguresAsked(to) => self.figures_asked(to),
            FromShard::Internal(call) => self.internal_request(call.0),
        }
    }

    /// A shard has opened a partition or failed to. An opened partition reports the greatest
    /// producer id that it found.
    fn opened(&mut self, _shard: ShardId, handle: Handle, result: Result<i64, String>) {
        match &result {
            Ok(producer_id) => self.producer_ids.found(*producer_id),
            Err(why) => drop(self.offline.insert(handle, why.clone())),
        }
        self.created(handle, result.err());
    }

    fn opened_all(&mut self, recovered: &Recovered) {
        self.recovered.add(recovered);
        let Phase::Opening { shards_left } = self.phase else { return };
        self.phase = match shards_left {
            1 => Phase::Serving,
            more => Phase::Opening { shards_left: more - 1 },
        };
        if self.phase == Phase::Serving {
            self.recovered.log(self.started.elapsed());
            self.record_windows();
            self.resume_offset_deletions();
            for shard in &self.shards {
                shard.send(ToShard::Serve);
            }
            self.keep_reserves();
        }
    }

    pub(super) fn answer(&self, requester: Requester, error: ErrorCode, body: Vec<u8>) {
        self.send(requester.shard, ToShard::Reply { to: requester.waiter, error, body });
    }

    pub(super) fn refuse(
        &self,
        requester: Requester,
        code: ErrorCode,
        why: impl std::fmt::Display,
    ) {
        self.answer(requester, code, why.to_string().into_bytes());
    }

    /// Ends a request that has waited for shards. The body is that of the own protocol.
    pub(super) fn conclude(&mut self, awaited: Awaited, result: Result<Vec<u8>, Refused>) {
        match (awaited, result) {
            (Awaited::Own(requester), Ok(body)) => self.answer(requester, ErrorCode::None, body),
            (Awaited::Own(requester), Err((code, why))) => self.refuse(requester, code, why),
            (Awaited::Kafka(caller, item), result) => self.job_advanced(caller, item, result.err()),
            (Awaited::Nobody, _) => {}
        }
    }

    pub(super) fn stop(&mut self) {
        if matches!(self.phase, Phase::Stopping { .. } | Phase::Ended) {
            return;
        }
        self.phase = Phase::Stopping { shards_left: self.shards.len() };
        for shard in &self.shards {
            shard.send(ToShard::Stop);
        }
    }

    /// The reason why the server ended by itself, if it did.
    pub fn failure(&self) -> Option<String> {
        self.failed.clone()
    }

    fn stopped(&mut self, mut closed: Vec<Closed>) {
        self.closed.append(&mut closed);
        let Phase::Stopping { shards_left } = self.phase else { return };
        if shards_left > 1 {
            self.phase = Phase::Stopping { shards_left: shards_left - 1 };
            return;
        }
        self.phase = Phase::Ended;
        // The last checkpoint leaves a topic file without a change log.
        self.topics_changed = true;
        self.checkpoint();
        self.write_clean_markers();
    }
}

/// Parses a topic id. A text that is not an id, because somebody edited the file, counts as zero.
pub(super) fn topic_id(text: &str) -> Uuid {
    parse_uuid(text).unwrap_or_default()
}

/// Refuses names that no topic may have, with Kafka's error for them.
pub(super) fn legal(name: &str) -> Result<(), (ErrorCode, String)> {
    check_topic(name).map_err(|e| (ErrorCode::InvalidTopicException, e.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::identity::render_uuid;
    use crate::io::sim::World;
    use crate::server::config::Flags;
    use crate::server::dirs::loaded_dir::random_id;
    use crate::server::topic_file::StoredTopic;

    fn control(world: &World) -> Result<Control<crate::io::sim::SimIo>, ControlError> {
        let mut io = world.engine();
        let mut b = Blocking::new(&mut io, Pool::new(16 << 20));
        let (data_dirs, topics) = DataDirs::open(&mut b, &["/data".into()], &mut |_| Ok(None))?;
        let flags = Flags { data_dir: Some(vec!["/data".into()]), ..Flags::default() };
        Control::new(io, Config::resolve(flags, &[0]).unwrap(), data_dirs, topics, Vec::new())
    }

    #[test]
    fn a_full_disk_does_not_keep_the_server_from_starting() {
        let world = World::new(9);
        let mut first = control(&world).unwrap();
        let topic = StoredTopic {
            name: "t".into(),
            id: render_uuid(random_id()),
            partitions: 1,
            making: false,
            dirs: Vec::new(),
            configs: Default::default(),
            unflushed_bytes: Some(1),
            shows_durable: false,
        };
        first.topics.topics.push(topic);
        first.save_topics().unwrap();
        drop(first);
        world.kill();
        world.faults(|faults| faults.space_bytes = Some(0));
        let full = control(&world).expect("a full disk can be read");
        assert!(full.topics.find("t").is_some());
        drop(full);
        world.kill();
        world.faults(|faults| faults.space_bytes = None);
        assert!(control(&world).unwrap().topics.find("t").is_some());
    }
    /// Cuts the power at each step of a change of settings. Afterwards the topic must have either
    /// the old or the new settings, and the new ones if the change was answered.
    #[test]
    fn a_change_of_settings_is_whole_or_not_at_all_after_a_power_cut() {
        let with = |value: &str| [("retention.ms".to_string(), value.to_string())].into();
        let (mut olds, mut news) = (0, 0);
        for n in 0..60 {
            let world = World::new(n);
            let mut first = control(&world).unwrap();
            first.topics.topics.push(StoredTopic {
                name: "t".into(),
                id: render_uuid(random_id()),
                partitions: 1,
                making: false,
                dirs: Vec::new(),
                configs: with("1000"),
                unflushed_bytes: None,
                shows_durable: false,
            });
            first.save_topics().unwrap();
            world.cut_after(n % 12);
            first.topics.topics[0].configs = with("2000");
            let answered = first.save_topics().is_ok();
            drop(first);
            world.power_cut();
            let again = control(&world).unwrap();
            let held = again.topics.find("t").expect("the topic is there").configs.clone();
            let is_new = held == with("2000");
            assert!(is_new || (!answered && held == with("1000")), "cut {n}: {held:?}");
            *(if is_new { &mut news } else { &mut olds }) += 1;
        }
        assert!(olds > 0 && news > 0, "{olds} old, {news} new: the cuts hit nothing");
    }
}
