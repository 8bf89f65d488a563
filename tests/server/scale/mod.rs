//! A server with many shards, topics, segments or members. `costs` compares CPU times and counts,
//! `control` has the clients of a busy control thread, and `machine` the cores, ports and limits.

mod control;
mod costs;
mod machine;

use std::path::PathBuf;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use crate::kafka::Served;
use crate::support::process::Server;

/// A server with Kafka's protocol whose files are in memory if possible.
fn in_memory(flags: &[&'static str], prepare: impl FnOnce(&str)) -> Served {
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    prepare(dir.path().join("data").to_str().unwrap());
    Served::on(dir, [&["--kafka=127.0.0.1:0", "--busy-poll=off"], flags].concat())
}

fn creation(prefix: &str, count: usize) -> CreateTopicsRequest {
    let topics = (0..count).map(|number| CreatableTopic {
        name: format!("{prefix}{number}"),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    });
    CreateTopicsRequest { topics: topics.collect(), ..Default::default() }
}

fn create(served: &Served, prefix: &str, count: usize) {
    let created = served.connect(0).ask(7, creation(prefix, count));
    assert!(created.topics.iter().all(|topic| topic.error_code == Code::NONE), "{created:?}");
}

/// The name of each thread, and its folder in `/proc`.
fn threads(server: &Server) -> Vec<(String, PathBuf)> {
    let tasks = std::fs::read_dir(format!("/proc/{}/task", server.child.id())).unwrap().flatten();
    let named = |task: std::fs::DirEntry| {
        let name = std::fs::read_to_string(task.path().join("comm")).ok()?;
        Some((name.trim_end().to_owned(), task.path()))
    };
    tasks.filter_map(named).collect()
}

fn counter(server: &Server, name: &str) -> u64 {
    let stats = server.client().stats().unwrap();
    stats.counters.iter().find(|(known, _)| known == name).unwrap().1
}
