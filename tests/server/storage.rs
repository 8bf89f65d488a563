//! The real binary and the kernel's files: locks after a kill, slow stops, limits on sizes, and
//! I/O methods that a file system lacks.

use std::io::IoSliceMut;
use std::path::Path;
use std::process::Command;

use ringlog_client::Record;
use ringlog_wire::types::{AckLevel, ShardId};
use rustix::io::{ReadWriteFlags, preadv2};

use crate::support::process::{Server, output_of, ringlog};
use crate::support::wait::wait_until;
use crate::support::{confine, engines, needs};

fn append(server: &Server, partition: u32, value: &[u8]) -> bool {
    let mut producer = server.client().producer("t").acks(AckLevel::Written).open().unwrap();
    producer.send(Record::new(value).partition(partition).timestamp_ms(1)).is_ok()
}

fn greeting(server: &Server) -> String {
    server.client().open(ShardId(0)).unwrap().info().server.clone()
}

/// A dead process's ring lives until its last write has completed. Here a descriptor keeps it.
#[test]
fn no_server_starts_while_the_ring_of_a_killed_one_can_still_write() {
    if !needs::has_io_uring() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let args = ["--engine", "uring", "--autotune", "off"];
    let first = Server::start(&data, 1, &args, |_| ());
    let pid = first.child.id();
    let is_ring = |fd: &i32| {
        let target = std::fs::read_link(format!("/proc/{pid}/fd/{fd}"));
        target.is_ok_and(|target| target == Path::new("anon_inode:[io_uring]"))
    };
    let ring = match confine::descriptor_of(pid, (0..100).find(is_ring).expect("a ring")) {
        Ok(ring) => ring,
        Err(error) => return needs::skip("pidfd_getfd", error),
    };
    first.kill();

    let mut second = Server::spawn("127.0.0.1:0", &data, 1, &args, |_| ());
    let has = |server: &Server, part| !server.lines(part).is_empty();
    wait_until("it waits or serves", || has(&second, "killed server") || has(&second, "data in"));
    assert!(!has(&second, "data in"), "{}", second.log_text());
    drop(ring);
    second.await_listening(1);
}

#[test]
fn the_stop_timeout_does_not_cut_the_flush_of_the_partitions_short() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let mut server = Server::start(&data, 1, &["--stop-timeout", "1ms", "--flush", "os"], |_| ());
    server.client().create_topic("t", 100, &[]).unwrap();
    assert!((0..100).all(|partition| append(&server, partition, b"value")));
    assert!(server.stop().success(), "{}", server.log_text());
    assert!(data.join(".kafka_cleanshutdown").exists(), "{}", server.log_text());
}

#[test]
fn a_stop_that_could_not_close_a_partition_does_not_end_with_0() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let mut server = Server::start(&data, 1, &[], |_| ());
    server.client().create_topic("t", 2, &[]).unwrap();
    assert!(append(&server, 0, b"value"));
    std::fs::rename(data.join("t-0"), dir.path().join("gone")).unwrap();
    assert_eq!(server.stop().code(), Some(1), "{}", server.log_text());
    assert_eq!(server.lines("the stop was not clean: 1 ").len(), 1, "{}", server.log_text());
}

/// The kernel shortens the write that reaches this limit, and then refuses it as unaligned.
#[test]
fn a_size_limit_inside_a_sector_refuses_direct_appends_and_poisons_nothing() {
    for engine in engines::engines() {
        let dir = tempfile::tempdir().unwrap();
        let limited = |command: &mut Command| confine::with_file_size(command, 300_100);
        let args = ["--io", "direct", "--engine", engine, "--autotune", "off"];
        let server = Server::start(&dir.path().join("data"), 1, &args, limited);
        server.client().create_topic("t", 1, &[("retention.ms", "-1")]).unwrap();
        assert!(append(&server, 0, &[b'a'; 200_000]));
        let input = dir.path().join("input");
        std::fs::write(&input, [b'b'; 400_000]).unwrap();
        let run = |args: &[&str]| {
            let mut command = ringlog(args);
            command.args(["--server", &server.addresses[0]]);
            output_of(&command.stdin(std::fs::File::open(&input).unwrap()).output().unwrap())
        };
        let refusal = run(&["produce", "t", "--retries", "0"]);
        assert!(refusal.contains("no space"), "{engine}: {refusal}");
        assert_eq!(server.lines("poisoned"), [""; 0], "{engine}");
        assert!(run(&["consume", "t"]).starts_with(&"a".repeat(200_000)), "{engine}");
    }
}

/// The limit fails the trial write, as a full disk does.
#[test]
fn a_start_without_space_keeps_direct_io() {
    let dir = tempfile::tempdir().unwrap();
    let (data, args) = (dir.path().join("data"), ["--io", "direct", "--autotune", "off"]);
    let mut server = Server::start(&data, 1, &args, |_| ());
    let is_direct = |server: &Server| greeting(server).contains("direct I/O");
    let with_space = is_direct(&server);
    assert!(server.stop().success());
    let server = Server::start(&data, 1, &args, |command| confine::with_file_size(command, 4000));
    assert_eq!(is_direct(&server), with_space, "{}", server.log_text());
}

#[test]
fn a_replaced_send_path_gets_one_warning_that_names_the_path_in_use() {
    for (io, path) in [("direct", "splice"), ("buffered", "splice"), ("direct", "ring-splice")] {
        let dir = tempfile::tempdir().unwrap();
        let args = ["--engine", "syscall", "--io", io, "--fetch-path", path, "--autotune", "off"];
        let server = Server::start(&dir.path().join("data"), 1, &args, |_| ());
        let used = match (greeting(&server).contains("direct I/O"), path) {
            (true, _) => Some("using send"),
            (false, "ring-splice") => Some("using splice"),
            (false, _) => None,
        };
        let lines = server.lines(&format!("--fetch-path {path} needs"));
        let said = lines.iter().map(|line| line.rsplit("; ").next().unwrap());
        assert_eq!(Vec::from_iter(said), used.as_slice(), "{args:?}");
    }
}

/// No kernel has RWF_DONTCACHE for a tmpfs.
#[test]
fn a_cold_read_mode_that_is_not_in_effect_is_said() {
    for dir in [tempfile::tempdir().unwrap()].into_iter().chain(needs::tmpfs_dir()) {
        let file = tempfile::tempfile_in(&dir).unwrap();
        let flag = ReadWriteFlags::from_bits_retain(libc::RWF_DONTCACHE as u32);
        let works = preadv2(&file, &mut [IoSliceMut::new(&mut [0])], 0, flag).is_ok();
        let args = ["--cold-reads", "dontcache", "--autotune", "off"];
        let server = Server::start(&dir.path().join("data"), 1, &args, |_| ());
        assert_eq!(server.lines("dontcache does not work").is_empty(), works, "{dir:?}");
        assert_eq!(greeting(&server).contains("not in effect: --cold-reads"), !works);
        let probe = output_of(&ringlog(&["probe", "--dir"]).arg(dir.path()).output().unwrap());
        assert_eq!(probe.contains("dontcache reads   works"), works, "{probe}");
    }
}

#[test]
fn the_greeting_names_the_sync_of_the_policy_and_a_method_that_is_not_in_effect() {
    for (policy, method, sync, is_in_effect) in [
        ("group", "dsync", "RWF_DSYNC,", true),
        ("group:50us", "dsync", "fdatasync,", false),
        ("group:50us", "journal", "the journal", true),
        ("each", "auto", "fdatasync,", true),
        ("each", "journal", "fdatasync,", false),
        ("dsync", "fdatasync", "RWF_DSYNC,", false),
    ] {
        let (dir, args) =
            (tempfile::tempdir().unwrap(), ["--flush", policy, "--flush-method", method]);
        let server = Server::start(&dir.path().join("data"), 1, &args, |_| ());
        let text = greeting(&server);
        assert!(text.contains(&format!("made durable by {sync}")), "{args:?}: {text}");
        assert_eq!(text.contains("not in effect: --flush-method"), !is_in_effect, "{args:?}");
        assert_eq!(server.lines("--flush-method has no effect").is_empty(), is_in_effect);
    }
}
