//! Topics that are found on disk without their settings, as a Kafka broker leaves them.

use std::path::Path;
use std::sync::mpsc::sync_channel;

use ringlog_engine::io::sim::World;
use ringlog_engine::log::create;
use ringlog_engine::messages::ToControl;
use uuid::Uuid;

use super::harness::{Server, with};
use crate::support::log_capture::{self, warnings};

/// A broker's directory with these partitions. Its cleaner has worked on `settings-0`.
fn brokers_directory(partitions: &[&str]) -> World {
    let world = World::new(1);
    world.make_dir_durably("/a");
    for name in partitions {
        let id = Uuid::from_u128(name.len() as u128);
        with(&world, |fs| create(fs, &Path::new("/a").join(name), id, 0)).unwrap();
    }
    world.write_file_durably("/a/cleaner-offset-checkpoint", "0\n1\nsettings 0 0\n");
    world
}

fn is_compacted(server: &Server, topic: &str) -> bool {
    server.specs[&server.handle(topic, 0).0].settings.log.compacted
}

/// The partitions that the cleaner may work on.
fn cleanable(server: &mut Server) -> Vec<String> {
    let (to, answer) = sync_channel(1);
    server.control.handle(ToControl::CompactionAsked(to));
    answer.recv().unwrap().into_iter().map(|one| one.name).collect()
}

#[test]
fn a_brokers_compacted_topic_stays_compacted_and_gets_no_advice_that_deletes_its_keys() {
    let world = brokers_directory(&["settings-0", "plain-0"]);
    let (server, lines) = warnings(|| Server::start(&world, &["/a"]).unwrap());
    assert!(is_compacted(&server, "settings") && !is_compacted(&server, "plain"));
    let advice = log_capture::with(&lines, "--delete-config retention.ms");
    assert!(matches!(&advice[..], [one] if one.contains("\"plain\"")), "{lines:#?}");
}

/// The checkpoint also names topics that have become plain logs since.
#[test]
fn an_adopted_topic_loses_no_record_until_its_policy_is_confirmed() {
    let world = brokers_directory(&["settings-0"]);
    let mut server = Server::start(&world, &["/a"]).unwrap();
    server.alter("settings", "segment.ms", "1000").unwrap();
    assert!(cleanable(&mut server).is_empty());
    drop(server);
    world.power_cut();

    let (mut server, lines) = warnings(|| Server::start(&world, &["/a"]).unwrap());
    assert!(cleanable(&mut server).is_empty());
    assert_eq!(log_capture::with(&lines, "--config cleanup.policy=compact").len(), 1, "{lines:#?}");
    server.alter("settings", "cleanup.policy", "compact").unwrap();
    assert_eq!(cleanable(&mut server), ["settings-0"]);
    drop(server);
    world.power_cut();

    let (mut server, lines) = warnings(|| Server::start(&world, &["/a"]).unwrap());
    assert_eq!((cleanable(&mut server), lines), (vec!["settings-0".to_owned()], Vec::new()));
}

#[test]
fn a_partition_of_another_broker_is_not_called_lost() {
    let world = brokers_directory(&["orders-1"]);
    for _start in 0..2 {
        let server = Server::start(&world, &["/a"]).unwrap();
        let why = server.why_offline("orders", 0).unwrap();
        assert!(why.contains("another broker") && !why.contains("any more"), "{why}");
        assert_eq!(server.why_offline("orders", 1), None);
        server.stop(&[]);
    }
}
