//! A tiered topic answers as an untiered one does, and a server without a store pays nothing.

use ringlog_wire::protocol::offsets::special;

use super::history::{History, LOCAL_BYTES, wait_for_state};
use super::site::Site;
use crate::support::process::Server;

#[test]
fn a_topic_ten_times_its_local_retention_reads_back_byte_for_byte() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 10 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    assert!(history.local_segments(&site, "a")[0] > history.end() * 3 / 4);
    history.assert_served(&server);

    assert!(server.stop().success());
    let server = site.serve("a", &[]);
    history.assert_served_from(&server, history.end() / 2);
    history.assert_served(&server);
}

#[test]
fn the_partitions_of_two_shards_are_evicted_and_read_back_also_after_a_restart() {
    let site = Site::new();
    let mut server = site.serve_sharded("a", 2, &[]);
    let mut histories = History::tiered_partitions(&server, "t", 4);
    let shard_of = |partition| server.client().partition("t", partition).unwrap().shard;
    assert!((1..4).any(|partition| shard_of(partition) != shard_of(0)));
    for _ in 0..2 {
        histories.iter_mut().for_each(|one| one.append(&server, 2 * LOCAL_BYTES));
        for history in &histories {
            history.wait_until_tiered(&site, "a", &server);
            assert!(history.local_segments(&site, "a")[0] > 0);
            history.assert_served(&server);
        }
        assert!(server.stop().success());
        server = site.serve_sharded("a", 2, &[]);
    }
    histories.iter().for_each(|one| one.assert_served(&server));
}

/// Compares the lookups at and just after each record's timestamp, and the special ones.
fn assert_lookups_are_equal(history: &History, tiered: &Server, twin: &Server) {
    let near = history.timestamps().iter().flat_map(|time| [*time, time + 1]);
    let mut times: Vec<_> = near.collect();
    times.extend([0, i64::MAX, special::EARLIEST, special::LATEST, special::MAX_TIMESTAMP]);
    times.sort_unstable();
    times.dedup();
    let mut clients = [tiered.client(), twin.client()];
    for time in times {
        let [found, expected] = clients.each_mut().map(|one| one.list_offsets("t", 0, time));
        assert_eq!(found.unwrap(), expected.unwrap(), "at {time}");
    }
}

#[test]
fn every_lookup_by_time_equals_that_of_an_untiered_twin() {
    let site = Site::new();
    let (server, twin) = (site.serve("a", &[]), site.serve_local("twin", &[]));
    let mut history = History::tiered(&server, "t");
    history.append(&server, 5 * LOCAL_BYTES);
    History::create(&twin, "t", &[]).append(&twin, 5 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    assert_lookups_are_equal(&history, &server, &twin);

    // The log start moves into an evicted segment, to its last record, and past all evicted ones.
    let first_local = history.local_segments(&site, "a")[0];
    for start in [first_local / 2, first_local - 1, first_local + 1] {
        for one in [&server, &twin] {
            assert_eq!(one.client().delete_records("t", 0, start).unwrap(), start);
        }
        assert_lookups_are_equal(&history, &server, &twin);
        history.assert_served_from(&server, start);
    }
}

/// The names of the server's threads, without the kernel's io_uring workers.
fn thread_names(server: &Server) -> Vec<String> {
    let tasks = std::fs::read_dir(format!("/proc/{}/task", server.child.id())).unwrap();
    let names =
        tasks.filter_map(|task| std::fs::read_to_string(task.ok()?.path().join("comm")).ok());
    names.map(|name| name.trim().to_owned()).filter(|name| !name.starts_with("iou-")).collect()
}

#[test]
fn without_a_store_no_thread_is_started_and_no_file_is_written() {
    let site = Site::new();
    let traces = |name: &str, server: &Server| {
        let known =
            ["ringlog", "control", "dispatcher", "shard-", "groups", "cleaner", "signals", "io-"];
        let mut traces = thread_names(server);
        traces.retain(|name| name != "log" && !known.iter().any(|known| name.starts_with(known)));
        for dir in [site.path(name), site.path(name).join("t-0")] {
            let files = std::fs::read_dir(dir).unwrap().map(|file| file.unwrap().file_name());
            let files = files.map(|name| name.into_string().unwrap());
            traces.extend(files.filter(|name| name.contains("remote")));
        }
        traces
    };
    let plain = site.serve_local("plain", &[]);
    History::create(&plain, "t", &[]).append(&plain, 2 * LOCAL_BYTES);
    assert_eq!(traces("plain", &plain), [""; 0]);

    // The same search finds the threads and files of a server that has a store.
    let tiered = site.serve("a", &[]);
    let mut history = History::tiered(&tiered, "t");
    history.append(&tiered, 2 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &tiered);
    wait_for_state(&tiered, "ok");
    let found = traces("a", &tiered);
    for part in ["upload", "download", "ringlog-remote"] {
        assert!(found.iter().any(|name| name.contains(part)), "{part} in {found:?}");
    }
}
