//! The topic file and its change log: what a change costs, and what a start makes of them.

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On, World};
use tracing::Level;

use super::harness::{self, Server};
use crate::support::log_capture::{capture, with};

const TOPICS: &str = "/a/ringlog-topics.toml";
const CHANGES: &str = "/a/ringlog-topics.changes";

fn started(world: &World) -> Server {
    Server::start(world, &["/a"]).unwrap()
}

fn names(server: &Server) -> Vec<&str> {
    server.catalogue.topics().iter().map(|topic| topic.name.as_str()).collect()
}

fn segment_ms(server: &Server, topic: &str) -> String {
    server.topic(topic).unwrap().configs[0].1.clone()
}

#[test]
fn ten_times_the_topics_write_at_most_twelve_times_the_bytes() {
    let bytes_written_for = |topics: usize| {
        let world = World::new(1);
        let mut server = started(&world);
        let length = |path| world.read_file(path).map_or(0, |bytes| bytes.len());
        let mut written = 0;
        for n in 0..topics {
            let (file, log) = (world.read_file(TOPICS), length(CHANGES));
            server.create(&format!("topic-{n:04}"), 1, &[]).unwrap();
            let is_rewritten = world.read_file(TOPICS) != file;
            written += if is_rewritten { length(TOPICS) } else { length(CHANGES) - log };
        }
        written
    };
    let (few, many) = (bytes_written_for(20), bytes_written_for(200));
    assert!(many <= 12 * few, "{few} and {many} bytes");
}

#[test]
fn a_start_has_nothing_to_say_about_topics_whose_creation_was_acked() {
    let world = World::new(2);
    started(&world).create("changelog", 1, &[("cleanup.policy", "compact")]).unwrap();
    world.power_cut();
    let (server, lines) = capture(Level::INFO, || started(&world));
    assert_eq!(names(&server), ["changelog"]);
    assert!(
        with(&lines, "interrupted").is_empty() && with(&lines, "WARN").is_empty(),
        "{lines:#?}"
    );
}

#[test]
fn a_clean_stop_leaves_a_topic_file_that_stands_alone() {
    let world = World::new(3);
    let mut server = started(&world);
    server.create("t", 1, &[]).unwrap();
    assert!(world.read_file(CHANGES).is_some());
    server.stop(&[]);
    let text = String::from_utf8(world.durable_file(TOPICS).unwrap()).unwrap();
    assert!(text.contains("name = \"t\"") && !text.contains("change_log"), "{text}");
    assert_eq!(world.read_file(CHANGES), None);
}

#[test]
fn a_change_log_that_outlives_its_topic_file_undoes_nothing() {
    let world = World::new(4);
    let mut server = started(&world);
    server.create("t", 1, &[("segment.ms", "1000")]).unwrap();
    let old = world.read_file(CHANGES).unwrap();
    server.alter("t", "segment.ms", "2000").unwrap();
    server.control.checkpoint();
    drop(server);
    world.power_cut();
    world.write_file_durably(CHANGES, old);
    assert_eq!(segment_ms(&started(&world), "t"), "2000");
}

#[test]
fn a_lost_change_log_stops_the_start_instead_of_reverting_settings() {
    let world = World::new(7);
    started(&world).create("t", 1, &[("retention.ms", "-1")]).unwrap();
    world.kill();
    harness::with(&world, |b| b.unlink(CHANGES.as_ref())).unwrap();
    let error = Server::start(&world, &["/a"]).err().unwrap();
    assert!(error.contains(CHANGES) && error.contains("missing"), "{error}");
}

#[test]
fn a_damaged_change_is_reported_and_a_torn_last_one_is_not() {
    let world = World::new(5);
    let mut server = started(&world);
    server.create("t", 1, &[("segment.ms", "1000")]).unwrap();
    server.alter("t", "segment.ms", "2000").unwrap();
    drop(server);
    world.power_cut();
    let whole = world.read_file(CHANGES).unwrap();

    let mut damaged = whole.clone();
    damaged[20] ^= 1;
    world.write_file_durably(CHANGES, damaged);
    assert_eq!(segment_ms(&started(&world.copy(0)), "t"), "2000", "the copy stands in");
    world.write_file_durably("/a/ringlog-copy.topics.changes", []);
    let error = Server::start(&world, &["/a"]).err().unwrap();
    assert!(error.contains(CHANGES) && error.contains("line 1 is damaged"), "{error}");

    world.write_file_durably(CHANGES, &whole[..whole.len() - 9]);
    assert_eq!(segment_ms(&started(&world), "t"), "1000");
}

#[test]
fn a_change_is_durable_although_the_change_log_cannot_be_flushed() {
    let world = World::new(6);
    let mut server = started(&world);
    server.create("t", 1, &[("segment.ms", "1000")]).unwrap();
    world.faults(|faults| faults.plan(On::Fdatasync, CHANGES, 1, FaultEffect::Fail(Errno::EIO)));
    server.alter("t", "segment.ms", "2000").unwrap();
    drop(server);
    world.power_cut();
    assert_eq!(segment_ms(&started(&world), "t"), "2000");
}
