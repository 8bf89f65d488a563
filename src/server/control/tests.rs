//! Tests of the topic file and the unflushed window across power cuts and full disks.

use std::path::Path;
use std::sync::mpsc::Receiver;

use super::*;
use crate::format::batch::Codec;
use crate::format::identity::render_uuid;
use crate::format::reencode::Target;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::io::sim::{SimIo, World};
use crate::log::Waiter;
use crate::messages::{ToControl, ToDispatcher, TopicSettings};
use crate::protocol::api::{Api, Message};
use crate::protocol::topics::AlterRequest;
use crate::server::config::Flags;
use crate::server::topic_file::{StoredTopic, random_id};
use crate::server::topics::window::{larger, of};

const FRAME_MAX: usize = 8 << 20;

fn with(flush: &str) -> TopicSettings {
    let mut settings = TopicSettings::default();
    settings.log.flush = flush.parse().unwrap();
    settings
}

/// Starts a control thread with one shard, and returns that shard's inbox.
fn control(world: &World) -> Option<(Control<SimIo>, Receiver<ToShard>)> {
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(16 << 20));
    let (data_dirs, topics) = DataDirs::open(&mut fs, &["/data".into()], &mut |_| Ok(None)).ok()?;
    let flags = Flags { data_dir: Some(vec!["/data".into()]), ..Flags::default() };
    let (shard, inbox) = ShardBox::new(io.waker());
    let config = ServerConfig::resolve(flags, &[0]).unwrap();
    Some((Control::new(io, config, data_dirs, topics, vec![shard]).ok()?, inbox))
}

/// Creates a partition of topic "t" on the disk.
fn plant(world: &World) {
    let mut io = world.engine();
    let mut fs = BlockingFs::new(&mut io, Pool::new(16 << 20));
    fs.create_dir(Path::new("/data")).unwrap();
    fs.sync_dir(Path::new("/")).unwrap();
    crate::log::create(&mut fs, Path::new("/data/t-0"), uuid::Uuid::from_u128(7), 0).unwrap();
}

fn edit(control: &mut Control<SimIo>, edit: impl FnOnce(&mut TopicFile)) -> bool {
    control.topics.edit_file(&mut control.cx, edit)
}

fn alter(control: &mut Control<SimIo>, flush: &str) {
    let changes = vec![("flush.policy", Some(flush))];
    let mut body = Vec::new();
    AlterRequest { name: "t", changes }.encode(&mut body).unwrap();
    let (shard, waiter, api) = (ShardId(0), Waiter(0), Api::AlterTopic.to_wire());
    control.handle(ToDispatcher::Native {
        from: crate::messages::ReturnAddress { shard, waiter },
        api,
        body,
        rights: crate::metadata::rights::Rights::All,
    });
}

/// Opens every partition, and reports that all are recovered.
fn opened(control: &mut Control<SimIo>) {
    control.open_all();
    control.handle(ToControl::OpenedAll(Recovered::default()));
}

fn started(world: &World, flush: &str) -> (Control<SimIo>, Receiver<ToShard>) {
    plant(world);
    let (mut first, inbox) = control(world).unwrap();
    assert!(edit(&mut first, |file| {
        let topic = &mut file.topics[0];
        topic.configs.insert("flush.policy".to_string(), flush.to_string());
        assert_eq!(topic.unflushed_bytes, None, "nothing is known of a topic found on the disk");
    }));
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
            assert_eq!(before.topics.file().find("t").unwrap().unflushed_bytes, bounded(from));
            world.cut_after(n);
            alter(&mut before, to);
            let told = inbox.try_iter().any(|mail| matches!(mail, ToShard::Alter(..)));
            drop(before);
            world.power_cut();
            let (mut after, _inbox) = control(&world).unwrap();
            let found = after.topics.file().find("t").unwrap().unflushed_bytes;
            let least = if told { larger(bounded(from), bounded(to)) } else { bounded(from) };
            assert_eq!(larger(found, least), found, "{from} to {to}, step {n}");
            // After recovery only the current policy counts.
            opened(&mut after);
            let topic = after.topics.file().find("t").unwrap();
            let now = bounded(&topic.configs["flush.policy"]);
            assert_eq!(topic.unflushed_bytes, now, "{from} to {to}, step {n}");
        }
    }
}

#[test]
fn no_bound_is_the_largest() {
    assert_eq!(larger(Some(1), Some(2)), Some(2));
    assert_eq!((larger(None, Some(2)), larger(Some(1), None)), (None, None));
    let of = |settings: &TopicSettings| of(settings, FRAME_MAX);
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

#[test]
fn a_full_disk_does_not_keep_the_server_from_starting() {
    let world = World::new(9);
    let mut first = control(&world).unwrap().0;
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
    assert!(edit(&mut first, |file| file.topics.push(topic)));
    drop(first);
    world.kill();
    world.faults(|faults| faults.space_bytes = Some(0));
    let full = control(&world).expect("a full disk can be read").0;
    assert!(full.topics.file().find("t").is_some());
    drop(full);
    world.kill();
    world.faults(|faults| faults.space_bytes = None);
    assert!(control(&world).unwrap().0.topics.file().find("t").is_some());
}

/// Cuts the power at each step of a change of settings. Afterwards the topic must have either
/// the old or the new settings, and the new ones if the change was answered.
#[test]
fn a_change_of_settings_is_whole_or_not_at_all_after_a_power_cut() {
    let with = |value: &str| [("retention.ms".to_string(), value.to_string())].into();
    let (mut olds, mut news) = (0, 0);
    for n in 0..60 {
        let world = World::new(n);
        let mut first = control(&world).unwrap().0;
        let topic = StoredTopic {
            name: "t".into(),
            id: render_uuid(random_id()),
            partitions: 1,
            making: false,
            dirs: Vec::new(),
            configs: with("1000"),
            unflushed_bytes: None,
            shows_durable: false,
        };
        assert!(edit(&mut first, |file| file.topics.push(topic)));
        world.cut_after(n % 12);
        let answered = edit(&mut first, |file| file.topics[0].configs = with("2000"));
        drop(first);
        world.power_cut();
        let again = control(&world).unwrap().0;
        let held = again.topics.file().find("t").expect("the topic is there").configs.clone();
        let is_new = held == with("2000");
        assert!(is_new || (!answered && held == with("1000")), "cut {n}: {held:?}");
        *(if is_new { &mut news } else { &mut olds }) += 1;
    }
    assert!(olds > 0 && news > 0, "{olds} old, {news} new: the cuts hit nothing");
}
