//! New partitions are spread over the data directories, existing ones are served from where they
//! lie, and each directory has an id of its own.

use std::path::Path;

use ringlog_engine::format::checkpoint::parse_offsets;
use ringlog_engine::format::identity::MetaProperties;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::sim::{SimIo, World};
use ringlog_engine::log::create;
use ringlog_engine::log::datadir::Checkpoint;
use ringlog_engine::messages::ToControl;
use ringlog_wire::errors::ErrorCode;
use uuid::Uuid;

use super::harness::{Server, with};
use crate::support::log_capture::warnings;

const ABC: [&str; 3] = ["/a", "/b", "/c"];

fn meta(world: &World, dir: &str) -> MetaProperties {
    let bytes = world.durable_file(format!("{dir}/meta.properties")).expect("it is there");
    MetaProperties::parse(&bytes).expect("sound")
}

fn refusal(world: &World, dirs: &[&str]) -> String {
    match Server::start(world, dirs) {
        Err(why) => why,
        Ok(_) => panic!("it started"),
    }
}

/// Creates a log in `dir` that the topic file does not know, as a broker leaves one.
fn plant_log(world: &World, dir: &str, id: u128) {
    with(world, |fs| create(fs, Path::new(dir), Uuid::from_u128(id), 0).unwrap());
}

fn mv(fs: &mut BlockingFs<'_, SimIo>, from: &str, to: &str) {
    fs.rename(Path::new(from), Path::new(to)).unwrap();
    fs.sync_dir(Path::new("/")).unwrap();
    fs.sync_dir(Path::new(to).parent().unwrap()).unwrap();
}

#[test]
fn a_new_partition_goes_to_the_directory_with_the_fewest_and_is_found_there_again() {
    let world = World::new(1);
    let mut server = Server::start(&world, &ABC).unwrap();
    server.create("t", 4, &[]).unwrap();
    server.create("u", 1, &[]).unwrap();
    server.create("v", 1, &[]).unwrap();
    let places = |server: &Server| {
        let all = [("t", 0), ("t", 1), ("t", 2), ("t", 3), ("u", 0), ("v", 0)];
        all.map(|(topic, index)| server.dir_of(topic, index))
    };
    assert_eq!(places(&server), ["/a", "/b", "/c", "/a", "/b", "/c"]);
    server.delete("u").unwrap();
    server.create("w", 1, &[]).unwrap();
    assert_eq!(server.dir_of("w", 0), "/b", "a deletion makes room");
    server.delete("w").unwrap();
    server.create("u", 1, &[]).unwrap();
    server.stop(&[]);
    world.kill();
    // A partition that was moved by hand between two runs is served from its new place.
    with(&world, |fs| mv(fs, "/a/t-3", "/c/t-3"));
    let mut server = Server::start(&world, &["/a", "/c", "/b"]).unwrap();
    assert_eq!(places(&server), ["/a", "/b", "/c", "/c", "/b", "/c"]);
    server.create("x", 1, &[]).unwrap();
    assert_eq!(server.dir_of("x", 0), "/a");
}

#[test]
fn one_partition_in_two_directories_stops_the_start_and_both_are_named() {
    let world = World::new(2);
    let mut server = Server::start(&world, &ABC).unwrap();
    server.create("t", 2, &[]).unwrap();
    server.stop(&[]);
    world.kill();
    plant_log(&world, "/c/t-1", 9);
    let why = refusal(&world, &ABC);
    assert!(why.contains("/b/t-1") && why.contains("/c/t-1"), "{why}");
    // The refused start changed nothing: without the second copy, the next start is as clean as
    // before.
    with(&world, |fs| mv(fs, "/c/t-1", "/t-1"));
    let server = Server::start(&world, &ABC).unwrap();
    assert!(server.specs.values().all(|spec| spec.clean));
}

#[test]
fn directories_have_one_cluster_and_node_and_each_an_id_of_its_own() {
    let world = World::new(3);
    drop(Server::start(&world, &ABC).unwrap());
    for which in Checkpoint::ALL {
        for dir in ABC {
            let made = world.read_file(format!("{dir}/{}", which.file_name()));
            assert_eq!(made, Some(Vec::new()), "empty at the first start, as Kafka makes them");
        }
    }
    world.power_cut();
    let all = ABC.map(|dir| meta(&world, dir));
    assert!(all.iter().all(|one| one.version == 1 && one.directory_id.is_some()));
    assert!(all.iter().all(|one| one.cluster_id == all[0].cluster_id && one.node_id == Some(1)));
    assert_ne!(all[0].directory_id, all[1].directory_id);
    let plant = |dir: &str, meta: &MetaProperties| {
        world.write_file_durably(format!("{dir}/meta.properties"), meta.render("test"));
    };
    plant("/b", &MetaProperties { cluster_id: Some("other".into()), ..all[1].clone() });
    let why = refusal(&world, &ABC);
    assert!(why.starts_with("/b: ") && why.contains("cluster.id other, that of /a has"), "{why}");
    plant("/b", &MetaProperties { node_id: Some(7), ..all[1].clone() });
    let why = refusal(&world, &ABC);
    assert!(why.contains("node.id 7, that of /a has 1"), "{why}");
    plant("/b", &all[0]);
    let why = refusal(&world, &ABC);
    assert!(why.contains("directory.id of /a"), "a copy: {why}");
    // An old broker's meta.properties is upgraded as a new broker would do it.
    let old = MetaProperties { version: 0, directory_id: None, ..all[1].clone() };
    plant("/b", &old);
    drop(Server::start(&world, &ABC).unwrap());
    let new = meta(&world, "/b");
    assert_eq!((new.version, new.node_id, &new.cluster_id), (1, Some(1), &all[0].cluster_id));
    assert!(new.directory_id.is_some_and(|id| Some(id) != all[0].directory_id));
}

#[test]
fn the_directory_with_the_topics_is_named_first() {
    let world = World::new(4);
    let mut server = Server::start(&world, &["/a", "/b"]).unwrap();
    server.create("t", 2, &[("segment.ms", "77000")]).unwrap();
    server.stop(&[]);
    world.kill();
    let why = refusal(&world, &["/b", "/a"]);
    assert!(why.contains("list /a first"), "{why}");
    let why = refusal(&world, &["/new", "/a", "/b"]);
    assert!(why.starts_with("/new: ") && why.contains("list new directories last"), "{why}");
    let server = Server::start(&world, &["/a", "/b", "/new"]).unwrap();
    assert_eq!(server.topic("t").unwrap().partitions.len(), 2);
    assert_eq!(server.offline.len(), 0);
}

#[test]
fn names_are_read_as_a_broker_reads_them() {
    let world = World::new(5);
    drop(Server::start(&world, &["/a", "/b"]).unwrap());
    world.kill();
    let id = "0123456789abcdef0123456789abcdef";
    for name in ["t-0", &format!("gone-0.{id}-delete"), &format!("s-0.{id}-stray")] {
        plant_log(&world, &format!("/b/{name}"), 5);
    }
    plant_log(&world, &format!("/a/t-0.{id}-future"), 5);
    world.make_dir_durably("/b/__cluster_metadata-0");
    world.make_dir_durably("/b/remote-log-index-cache");
    let mut server = Server::start(&world, &["/a", "/b"]).unwrap();
    let topics: Vec<_> = server.catalogue.topics().iter().map(|t| t.name.clone()).collect();
    assert_eq!(topics, ["t"], "adopted; its copy on the way is not it");
    assert_eq!(server.topic("t").unwrap().id, Uuid::from_u128(5).into_bytes());
    server.remove_all();
    let left: Vec<_> = world.list("/b").into_iter().filter(|n| n.contains(id)).collect();
    assert_eq!(left, [format!("s-0.{id}-stray")], "deleted ones go, others stay");
    assert_eq!(world.list("/a").iter().filter(|n| n.ends_with("-future")).count(), 1);
    drop(server);
    world.kill();
    plant_log(&world, "/b/t-0 (copy)", 5);
    let why = refusal(&world, &["/a", "/b"]);
    assert!(why.contains("/b/t-0 (copy)") && why.contains("a partition's files"), "{why}");
}

/// File systems, file servers and people keep directories of their own in a data directory. They
/// stay as they are: well-known names without a message, others with one warning. None is taken for
/// a topic, and none is removed as if it were an unfinished creation.
#[test]
fn what_others_keep_in_a_data_directory_stays_and_stops_nothing() {
    let world = World::new(7);
    drop(Server::start(&world, &["/a"]).unwrap());
    world.kill();
    let known = ["lost+found", ".snapshot", ".Trash-0", "@eaDir", "System Volume Information"];
    let foreign = ["backup", "photos-2024"];
    for name in known.iter().chain(&foreign) {
        world.make_dir_durably(format!("/a/{name}"));
        world.write_file_durably(format!("/a/{name}/mine"), b"precious".to_vec());
    }
    world.make_dir_durably("/a/.Trash-1000");
    let (server, said) = warnings(|| Server::start(&world, &["/a"]).unwrap());
    assert_eq!(said.len(), 1, "{said:#?}");
    for name in foreign {
        assert!(said[0].contains(&format!("/a/{name}")), "{said:#?}");
    }
    assert!(known.iter().all(|name| !said[0].contains(name)), "{said:#?}");
    let mut server = server;
    assert_eq!((server.catalogue.topics().len(), server.offline.len()), (0, 0));
    server.create("t", 1, &[]).unwrap();
    server.remove_all();
    for name in known.iter().chain(&foreign) {
        let kept = world.read_file(format!("/a/{name}/mine"));
        assert_eq!(kept.as_deref(), Some(&b"precious"[..]), "{name}");
    }
    assert!(world.list("/a").contains(&".Trash-1000".to_string()));
}

/// A newer broker (KRaft) ignores a partition without `partition.metadata`. ringlog adopts its
/// topic and writes that file, so that the partition is known from then on.
#[test]
fn a_partition_without_an_id_is_adopted_and_a_foreign_one_is_not_served() {
    let world = World::new(6);
    drop(Server::start(&world, &["/a"]).unwrap());
    world.kill();
    plant_log(&world, "/a/old-0", 1);
    plant_log(&world, "/a/old-1", 1);
    with(&world, |fs| {
        for index in [0, 1] {
            fs.unlink(Path::new(&format!("/a/old-{index}/partition.metadata"))).unwrap();
            fs.sync_dir(Path::new(&format!("/a/old-{index}"))).unwrap();
        }
    });
    let server = Server::start(&world, &["/a"]).unwrap();
    let id = server.topic("old").unwrap().id;
    assert_eq!(server.offline.len(), 0);
    drop(server);
    world.power_cut();
    plant_log(&world, "/a/old-2", 2);
    world.write_file_durably("/a/old-1/partition.metadata", b"version: 0\ntopic_id: ?".to_vec());
    let server = Server::start(&world, &["/a"]).unwrap();
    assert_eq!(server.topic("old").unwrap().id, id);
    assert_eq!(server.why_offline("old", 0), None);
    // The topic file lists that partition in this directory, so its id is known.
    assert_eq!(server.why_offline("old", 1), None);
    let metadata = |index| world.read_file(format!("/a/old-{index}/partition.metadata"));
    assert_eq!(metadata(1), metadata(0));
    let foreign = server.why_offline("old", 2).expect("of another topic");
    assert!(foreign.contains("another topic of this name"), "{foreign}");
}

#[test]
fn a_flipped_topic_id_is_restored_although_a_deleted_topic_had_that_name() {
    let world = World::new(7);
    Server::start(&world, &ABC[..2]).unwrap().create("t", 2, &[]).unwrap();
    world.kill();
    // The deletion stays listed while a directory is away.
    let mut server = Server::start(&world, &ABC[..1]).unwrap();
    server.delete("t").unwrap();
    server.create("t", 1, &[]).unwrap();
    server.stop(&[]);
    let path = "/a/t-0/partition.metadata";
    let intact = world.read_file(path).unwrap();
    let (mut flipped, at) = (intact.clone(), "version: 0\ntopic_id: 12".len());
    flipped[at] = if intact[at] == b'F' { b'N' } else { b'F' };
    world.write_file_durably(path, flipped);
    let server = Server::start(&world, &ABC[..1]).unwrap();
    assert_eq!((server.why_offline("t", 0), world.read_file(path)), (None, Some(intact)));
}

/// A broker keeps the settings of its topics elsewhere, so ringlog cannot know how long their
/// records should be kept. Its own retention deletes none of them.
#[test]
fn an_adopted_topic_keeps_all_its_records_until_told_otherwise() {
    let world = World::new(8);
    drop(Server::start(&world, &["/a"]).unwrap());
    world.kill();
    plant_log(&world, "/a/old-0", 1);
    let mut server = Server::start(&world, &["/a"]).unwrap();
    let kept = |server: &Server| {
        let configs = server.topic("old").unwrap().configs.clone();
        configs.into_iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>()
    };
    assert_eq!(kept(&server), ["retention.bytes=-1", "retention.ms=-1"]);
    server.alter("old", "retention.ms", "5000").unwrap();
    drop(server);
    world.power_cut();
    let server = Server::start(&world, &["/a"]).unwrap();
    assert_eq!(kept(&server), ["retention.bytes=-1", "retention.ms=5000"]);
}

#[test]
fn rows_of_deleted_partitions_leave_all_four_checkpoints_before_the_answer() {
    let world = World::new(7);
    let mut server = Server::start(&world, &["/a"]).unwrap();
    server.create("t", 1, &[]).unwrap();
    server.create("u", 1, &[]).unwrap();
    server.stop(&[]);
    world.kill();
    for which in Checkpoint::ALL {
        let rows = b"0\n3\nt 0 0\nu 0 0\nnever 0 4\n".to_vec();
        world.write_file_durably(format!("/a/{}", which.file_name()), rows);
    }
    let mut server = Server::start(&world, &["/a"]).unwrap();
    let topics = |which: Checkpoint| {
        let bytes = world.durable_file(format!("/a/{}", which.file_name())).expect("there");
        let rows = parse_offsets(&bytes).expect("sound");
        rows.into_iter().map(|row| row.topic).collect::<Vec<_>>()
    };
    server.control.checkpoint();
    assert_eq!(topics(Checkpoint::Cleaner), ["t", "u"], "a broker's rows are kept for it");
    assert_eq!(topics(Checkpoint::LogStart), Vec::<String>::new(), "none is past its segment");
    server.delete("t").unwrap();
    for which in [Checkpoint::RecoveryPoint, Checkpoint::Replication, Checkpoint::Cleaner] {
        assert_eq!(topics(which), ["u"], "{which:?}");
    }
}

#[test]
fn topics_that_exist_and_names_that_none_may_have_are_refused() {
    let world = World::new(8);
    let mut server = Server::start(&world, &["/a"]).unwrap();
    server.create("t", 1, &[]).unwrap();
    assert_eq!(server.create("t", 1, &[]).unwrap_err().0, ErrorCode::TopicAlreadyExists);
    let (code, _) = server.create("a/b", 1, &[]).unwrap_err();
    assert_eq!(code, ErrorCode::InvalidTopicException);
    // Even the longest topic name can take the `-delete` suffix.
    let long = "n".repeat(249);
    server.create(&long, 1, &[]).unwrap();
    server.delete(&long).unwrap();
    assert_eq!(world.list("/a").iter().filter(|name| name.ends_with("-delete")).count(), 1);
    assert!(world.list("/a").iter().all(|name| name.len() <= 255));
}

/// Deleting and altering topics write a small file before they can free any space.
#[test]
fn a_full_disk_can_be_freed_through_the_server() {
    let world = World::new(3);
    let mut server = Server::start(&world, &["/data"]).unwrap();
    for name in ["a", "b", "c"] {
        server.create(name, 2, &[]).unwrap();
    }
    // Other programs take whatever space becomes free.
    let fill = || world.faults(|faults| faults.space_bytes = Some(0));
    fill();
    server.alter("a", "retention.ms", "1000").unwrap();
    fill();
    server.delete("b").unwrap();
    fill();
    assert!(server.create("d", 1, &[]).is_err(), "what takes space is refused");
    // When appends find no space, deleted files are removed at once instead of after the usual
    // delay.
    assert!(server.control.removal_due().is_some_and(|due| !due.is_zero()));
    server.control.handle(ToControl::LacksSpace);
    assert!(server.control.removal_due().is_some_and(|due| due.is_zero()));
    server.remove_all();
    fill();
    server.delete("c").unwrap();
    drop(server);
    world.power_cut();
    let server = Server::start(&world, &["/data"]).unwrap();
    let is_there = ["a", "b", "c", "d"].map(|name| server.topic(name).is_some());
    assert_eq!(is_there, [true, false, false, false]);
}
