//! Reconciles the topic file with the partitions on disk, before any log is opened: adopts unknown
//! partitions, completes interrupted creations, and replays the journals.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;

use ringlog_kafka::stored::OFFSETS_TOPIC;
use uuid::Uuid;

use super::adoption;
use super::store::TopicStore;
use crate::format::identity::render_uuid;
use crate::format::remote::SAVED_MANIFEST_FILE;
use crate::io::Errno;
use crate::io::Io;
use crate::log::METADATA_NAME;
use crate::log::datadir::DataDirError;
use crate::log::store_with_evicted;
use crate::metadata::catalogue::HANDLE_INDEX_BITS;
use crate::server::config::ServerConfig;
use crate::server::context::Context;
use crate::server::dirs::{
    DataDirs, DirResult, FoundPartition, ReplayThreads, ReplayedJournal, Unservable, syncfs_pays,
};
use crate::server::error::{ControlError, path_error};
use crate::server::topic_config::remembered::PAIRED;
use crate::server::topic_config::{Inheritance, TopicDefaults, kept_defaults, state_retention};
use crate::server::topic_file::{FILE_NAME, NOWHERE, StoredTopic, TopicFile, random_id, topic_id};

/// The number of distinct partition handles.
const PARTITIONS_MAX: u64 = 1 << HANDLE_INDEX_BITS;
/// Creating a large topic takes minutes on a slow disk, so progress is logged this often.
const PROGRESS_EVERY_PARTITIONS: u32 = 1_000;

pub(super) fn topic_defaults(config: &ServerConfig) -> Result<TopicDefaults, ControlError> {
    let defaults = config
        .resolve_topic_defaults()
        .map_err(|why| path_error(Path::new("--topic-default"), why))?;
    defaults.notices().iter().for_each(|notice| tracing::warn!("--topic-default {notice}"));
    Ok(defaults)
}

/// Stores this run's defaults with each topic, and logs those that outlast their flag.
pub(super) fn remember_defaults(
    config: &mut ServerConfig,
    file: &mut TopicFile,
    defaults: &TopicDefaults,
) -> Inheritance {
    // A standby may still take over by itself, although this start lacks the flag.
    let is_paired = config.remote().is_some_and(|remote| remote.standby_after.is_some())
        || file.topics.iter().any(|topic| topic.configs.contains_key(PAIRED));
    let kafka = &mut config.kafka;
    let inheritance = Inheritance { is_paired, state_retentions: kafka.given_retentions };
    let mut kept = BTreeMap::<String, usize>::new();
    for StoredTopic { name, configs, .. } in &mut file.topics {
        inheritance.update(defaults, name, configs);
        let retention = match name.as_str() {
            OFFSETS_TOPIC => &mut kafka.group_retention,
            _ => &mut kafka.transactional_id_retention,
        };
        *retention = state_retention(configs).map_or(*retention, |kept| kept.max(*retention));
        for (name, value) in kept_defaults(defaults, configs) {
            *kept.entry(format!("{name}={value}")).or_default() += 1;
        }
    }
    for (default, topics) in kept {
        tracing::info!(
            "--topic-default {default} is no longer given, but the topics that had it keep it \
             ({topics}). To change that, give another value"
        );
    }
    inheritance
}

/// Fails if a partition has records that a server without `--remote` could not serve. An unreadable
/// manifest is left to recovery, which takes only its partition offline.
pub(super) fn check_nothing_evicted<I: Io>(cx: &mut Context<I>) -> Result<(), ControlError> {
    for (at, FoundPartition { topic, index, .. }) in cx.dirs.found() {
        let Some(data_dir) = cx.dirs.loaded(at) else { continue };
        let (dir, start) = (data_dir.log_dir(topic, *index), data_dir.log_start(topic, *index));
        if let Ok(Some(url)) = store_with_evicted(&mut cx.disk.blocking(), &dir, start) {
            let why = format!(
                "its older records are only in the object store: start with --remote {}, or \
                 remove its {SAVED_MANIFEST_FILE} to give them up",
                url.escape_debug()
            );
            return Err(path_error(&dir, why));
        }
    }
    Ok(())
}

/// Makes the topic file in memory and the data directories agree.
pub(super) fn reconcile<I: Io>(
    cx: &mut Context<I>,
    file: &mut TopicFile,
    defaults: &TopicDefaults,
) -> Result<Unservable, ControlError> {
    let default_log = defaults.settings().log;
    let unservable = adopt_partitions(cx, file, default_log.compacted);
    let total: u64 = file.topics.iter().map(|topic| u64::from(topic.partitions)).sum();
    if total > PARTITIONS_MAX {
        let why = format!("{total} partitions; this server can have {PARTITIONS_MAX}");
        return Err(path_error(&cx.dirs.first().join(FILE_NAME), why));
    }
    let ids: HashSet<&String> = file.topics.iter().map(|topic| &topic.id).collect();
    file.compaction_paused.retain(|id| ids.contains(id));
    record_placement(&cx.dirs, file);
    for at in 0..file.topics.len() {
        file.topics[at].making =
            file.topics[at].making && !resume_create(cx, file, &file.topics[at]);
    }
    // With all directories online, only committed offsets can be left of a deleted topic.
    if cx.dirs.are_all_online(file) && file.find(OFFSETS_TOPIC).is_none() {
        file.deleted.clear();
    }
    cx.removals.schedule(cx.dirs.take_leftovers(), cx.disk.now(), default_log.file_delete_delay_ms);
    Ok(unservable)
}

/// Adds topics for unlisted partitions, and writes the topic id into partitions that have none.
/// Returns the partitions whose id is unreadable or belongs to another topic.
fn adopt_partitions<I: Io>(
    cx: &mut Context<I>,
    file: &mut TopicFile,
    compacts_by_default: bool,
) -> Unservable {
    let found: Vec<_> = cx.dirs.found().map(|(at, found)| (at, found.clone())).collect();
    // If the server compacts by default, adopted topics simply follow that default.
    let was_compacted = |(at, one): &&(usize, FoundPartition)| {
        let clean_to = cx.dirs.loaded(*at).and_then(|dir| dir.clean_to(&one.topic, one.index));
        !compacts_by_default && clean_to.is_some()
    };
    let compacted: HashSet<String> =
        found.iter().filter(was_compacted).map(|(_, one)| one.topic.clone()).collect();
    let names = file.topics.iter().map(|topic| topic.name.clone());
    let mut by_name: HashMap<String, usize> = names.zip(0..).collect();
    let listed: Vec<u32> = file.topics.iter().map(|topic| topic.partitions).collect();
    let mut unservable = Unservable::new();
    for (at, FoundPartition { topic: name, index, topic_id: own_id, .. }) in found {
        let position = *by_name.entry(name.clone()).or_insert_with(|| {
            let id = own_id.clone().ok().flatten().unwrap_or_else(random_id);
            adoption::adopt(file, &name, id, compacted.contains(&name));
            file.topics.len() - 1
        });
        let topic = &mut file.topics[position];
        topic.partitions = topic.partitions.max(index.saturating_add(1));
        // A killed server may have added it without a sync, and the file is about to list it.
        if listed.get(position).is_some_and(|listed| index >= *listed)
            && let Some(dir) = cx.dirs.loaded(at)
            && let Err(error) = dir.sync_partition(&mut cx.disk.blocking(), &name, index)
        {
            cx.dirs.on_error(at, &error);
        }
        let id = topic_id(&topic.id);
        let topic = &file.topics[position];
        // The topic file vouches for a partition that is where it lists it, unless its id is
        // unreadable, and may be that of a deleted topic.
        let has_deleted_namesake = || file.deleted.iter().any(|deleted| deleted.name == name);
        let is_vouched = position < listed.len()
            && file.listed_number(topic, index) == cx.dirs.number(at)
            && (own_id.is_ok() || !has_deleted_namesake());
        let is_renewed = is_vouched && has_damaged_id(cx, at, (&name, index), &own_id, id);
        let own_id = if is_renewed { Ok(None) } else { own_id };
        match own_id {
            Ok(Some(own_id)) if own_id == id => {}
            Ok(Some(own_id)) => {
                let why = format!(
                    "its partition.metadata has topic id {}, but the topic has {}. It belongs to \
                     another topic of this name: move its directory away",
                    render_uuid(own_id),
                    topic.id
                );
                unservable.insert((name, index), why);
            }
            Err(why) => drop(unservable.insert((name, index), why)),
            Ok(None) => {
                let fs = &mut cx.disk.blocking();
                if let Err(error) = cx.dirs.write_topic_id(fs, at, (&name, index), id) {
                    cx.dirs.on_error(at, &error);
                }
            }
        }
    }
    unservable
}

/// Returns true, and warns, if a drive has damaged the `partition.metadata` that should have `id`.
fn has_damaged_id<I: Io>(
    cx: &mut Context<I>,
    at: usize,
    (name, index): (&str, u32),
    found: &Result<Option<Uuid>, String>,
    id: Uuid,
) -> bool {
    let is_damaged = match found {
        Ok(found) => found.is_some_and(|found| is_one_flip_apart(found, id)),
        // Another error, such as a wrong owner, is no damage.
        Err(_) => cx.dirs.loaded(at).is_some_and(|dir| {
            let path = dir.log_dir(name, index).join(METADATA_NAME);
            matches!(cx.disk.blocking().read_file(&path, 4096), Ok(_) | Err(Errno::EIO))
        }),
    };
    if is_damaged {
        tracing::warn!("{name}-{index}: its {METADATA_NAME} is damaged, and is written again");
    }
    is_damaged
}

/// Returns true if the texts of two ids differ in one character, which random ids never do.
fn is_one_flip_apart(one: Uuid, other: Uuid) -> bool {
    let (one, other) = (render_uuid(one), render_uuid(other));
    one.chars().zip(other.chars()).filter(|(one, other)| one != other).count() == 1
}

/// Creates the missing partitions of an unfinished topic. Returns true if all exist afterwards.
fn resume_create<I: Io>(cx: &mut Context<I>, file: &TopicFile, topic: &StoredTopic) -> bool {
    let (name, id, partitions) = (topic.name.as_str(), topic_id(&topic.id), topic.partitions);
    let fs = &mut cx.disk.blocking();
    let dir_of = |dirs: &DataDirs, index| {
        let listed = || dirs.online_by_number(file.place_of(topic, index)?.number);
        dirs.place(name, index).or_else(listed)
    };
    // The fast path with one `syncfs` fails if a partition already has records.
    let all: Option<Vec<usize>> = (0..partitions).map(|index| dir_of(&cx.dirs, index)).collect();
    if let Some(all) = all.filter(|all| syncfs_pays(fs.io, all.len()))
        && cx.config.storage.shares_syncs()
        && cx.dirs.create_topic(fs, (name, &all), id, true).is_ok()
    {
        return true;
    }
    let mut is_complete = true;
    for index in 0..partitions {
        if index % PROGRESS_EVERY_PARTITIONS == 0 {
            tracing::info!(
                "finishing the creation of topic {name}, which a crash interrupted: partition \
                 {index} of {partitions}"
            );
        }
        match dir_of(&cx.dirs, index).map(|at| (at, cx.dirs.create(fs, at, (name, index), id))) {
            Some((_, Ok(()) | Err(DataDirError::Exists { .. }))) => continue,
            Some((at, Err(error))) => drop(cx.dirs.on_error(at, &error)),
            None => {}
        }
        is_complete = false;
    }
    is_complete
}

/// Records each partition's directory in the topic file, unless there has only ever been one.
fn record_placement(dirs: &DataDirs, file: &mut TopicFile) {
    let Some(first) = file.directories.first().map(|dir| dir.number) else { return };
    let is_only = file.directories.len() == 1;
    for topic in &mut file.topics {
        let listed = std::mem::take(&mut topic.dirs);
        let number = |index: u32| {
            let found = dirs.place(&topic.name, index).and_then(|at| dirs.number(at));
            let before = listed.get(index as usize).copied();
            found.or(before).unwrap_or(if listed.is_empty() { first } else { NOWHERE })
        };
        topic.dirs = (0..topic.partitions).map(number).collect();
        if is_only && topic.dirs.iter().all(|number| *number == first) {
            topic.dirs.clear();
        }
    }
}

pub(super) fn replay_journals<I: Io>(
    cx: &mut Context<I>,
    store: &mut TopicStore,
    unservable: &mut Unservable,
) -> Result<(), ControlError> {
    for at in ReplayedJournal::order(&mut cx.disk.blocking(), &cx.dirs, store.file()) {
        match replay_journal(cx, at, store, unservable) {
            Err(error) if at == 0 || error.is_of_process() => {
                return Err(path_error(&cx.dirs.dirs()[at].path, error));
            }
            Err(error) => cx.dirs.fail(at, error.to_string()),
            Ok(()) => {}
        }
    }
    Ok(())
}

fn replay_journal<I: Io>(
    cx: &mut Context<I>,
    at: usize,
    store: &mut TopicStore,
    unservable: &mut Unservable,
) -> DirResult {
    let threads = ReplayThreads { count: cx.shards.len(), cpus: cx.config.layout.all() };
    let (fs, file) = (&mut cx.disk.blocking(), store.file());
    let applied = ReplayedJournal::apply(fs, &threads, &cx.dirs, at, file, unservable);
    let Some(replayed) = applied? else { return Ok(()) };
    if replayed.has_damage() {
        // Consumers may have seen records that are now lost, so every log gets a new leader epoch.
        let reset =
            |file: &mut TopicFile| file.topics.iter_mut().for_each(|t| t.shows_durable = false);
        store.update(&mut cx.disk, reset).unwrap_or_else(|error| tracing::error!("{error}"));
    }
    replayed.finish(&mut cx.disk.blocking(), &mut cx.dirs, at, unservable)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::config::Flags;

    #[test]
    fn a_forgotten_flag_does_not_shorten_the_retention_of_groups() {
        let mut file = TopicFile::default();
        adoption::adopt(&mut file, OFFSETS_TOPIC, random_id(), true);
        for (given, days) in [(Some("90d"), 90), (None, 90), (Some("1d"), 1), (None, 7)] {
            let (data_dir, group_retention) =
                (Some(vec!["d".into()]), given.map(|it| it.parse().unwrap()));
            let flags = Flags { data_dir, group_retention, ..Flags::default() };
            let mut config = ServerConfig::resolve(flags, &[0]).unwrap();
            let defaults = topic_defaults(&config).unwrap();
            remember_defaults(&mut config, &mut file, &defaults);
            assert_eq!(config.kafka.group_retention.as_secs(), days * 86_400);
        }
    }
}
