//! The real binary in restricted environments, with each engine, and its startup log.

use std::path::Path;
use std::process::Command;

use crate::support::confine;
use crate::support::engines;
use crate::support::process::{Server, output_of, ringlog};
use crate::support::records::send_all;
use crate::support::wait::wait_until;
use ringlog_wire::types::AckLevel;

/// Checks that a record that was acked as durable can be read.
fn serves(server: &Server) {
    let client = server.client();
    client.create_topic("t", 1, &[]).unwrap();
    send_all(client.producer("t").acks(AckLevel::Durable), 0, 1, ["value"]);
    let consumed = ringlog(&["consume", "t", "--server", &server.addresses[0]]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&consumed.stdout), "value\n", "{}", output_of(&consumed));
}

/// Topic defaults in the settings file count without a flag that repeats them. Otherwise records
/// that should be kept for ever would be deleted after a week.
#[test]
fn topic_defaults_of_the_settings_file_hold() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("ringlog.toml");
    let text = "flush = \"each\"\n[topic-defaults]\nretention.ms = -1\nsegment.ms = \"1h\"\n";
    std::fs::write(&file, text).unwrap();
    let file = file.to_str().unwrap();
    let args = ["--config", file, "--topic-default", "segment.ms=2h"];
    for (args, segment_ms) in [(&args[..2], "3600000"), (&args[..], "7200000")] {
        let server = Server::start(&dir.path().join(segment_ms), 1, args, |_| ());
        server.client().create_topic("t", 1, &[]).unwrap();
        let described = server.client().describe_topic("t").unwrap();
        let value = |key| described.configs.iter().find(|c| c.key == key).unwrap().value.clone();
        let told = [value("retention.ms"), value("segment.ms"), value("flush.policy")];
        assert_eq!(told, ["-1", segment_ms, "each"], "{args:?}");
    }
}

/// The program that reads the server's log may end, or the disk with it may be full. The server
/// continues and shuts down cleanly.
#[test]
fn a_log_that_nobody_takes_stops_no_server() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let full = |command: &mut Command| {
        command.stderr(std::fs::File::options().write(true).open("/dev/full").unwrap());
    };
    let mut server = Server::start(&data, 1, &[], full);
    serves(&server);
    assert!(server.stop().success());
    assert!(data.join(".kafka_cleanshutdown").exists());
}

/// With 64 KiB of locked memory, the first shards get a ring, but not all eight. All shards use
/// plain system calls then, and one warning says how much is needed and how to allow it.
#[test]
fn with_little_locked_memory_the_server_works_and_warns_once() {
    memlock_warnings(|_| {});
    // Some kernels do not count rings as locked memory. The filter imitates those that do.
    assert_eq!(memlock_warnings(|command| confine::without_io_uring(command, libc::ENOMEM)), 1);
}

/// Checks a server with little locked memory, and counts its warnings about that.
fn memlock_warnings(filter: fn(&mut Command)) -> usize {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    let little = |command: &mut Command| {
        confine::with_memlock(command, 64 << 10);
        filter(command);
    };
    let server = Server::start(&data, 8, &["--engine", "auto"], little);
    serves(&server);
    let told = server.log_text();
    let warnings = server.lines("engine");
    let warnings: Vec<_> = warnings.iter().filter(|line| line.contains("WARN")).collect();
    assert!(warnings.len() <= 1, "{warnings:#?}");
    assert!(!told.contains("panicked"), "{told}");
    let locked: Vec<_> = warnings.iter().filter(|warning| warning.contains("locked")).collect();
    for warning in &locked {
        for part in ["64 KiB", "KiB more", "LimitMEMLOCK", "docker", "Kubernetes"] {
            assert!(warning.to_lowercase().contains(&part.to_lowercase()), "{part}: {warning}");
        }
    }
    locked.len()
}

/// If io_uring is forbidden, `auto` serves without it and warns with the remedy. `uring` ends with
/// the reason, before it touches any data.
#[test]
fn without_io_uring_the_server_works_and_says_why() {
    for errno in [libc::EPERM, libc::ENOSYS] {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let forbidden = |command: &mut Command| confine::without_io_uring(command, errno);
        let server = Server::start(&data, 2, &["--engine", "auto"], forbidden);
        serves(&server);
        let warnings = server.lines("WARN");
        let [warning] = &warnings.iter().filter(|w| w.contains("engine")).collect::<Vec<_>>()[..]
        else {
            panic!("{warnings:#?}")
        };
        assert!(warning.contains("engine syscall"), "{warning}");
        assert!(warning.contains("seccomp") || warning.contains("io_uring_disabled"), "{warning}");
        drop(server);

        let mut forced = ringlog(&["serve", "--listen", "127.0.0.1:0", "--engine", "uring"]);
        forced.arg("--data-dir").arg(dir.path().join("never"));
        forbidden(&mut forced);
        let ended = forced.output().unwrap();
        assert_eq!(ended.status.code(), Some(1), "{}", output_of(&ended));
        assert!(output_of(&ended).contains("--engine auto"), "{}", output_of(&ended));
        assert!(!output_of(&ended).contains("panicked"), "{}", output_of(&ended));

        let mut doctor = ringlog(&["probe", "--dir"]);
        forbidden(doctor.arg(dir.path()));
        let said = output_of(&doctor.output().unwrap());
        assert!(said.contains("seccomp") || said.contains("io_uring_disabled"), "{said}");
    }
}

/// The engine can be set by flag, variable or settings file. The server's log says which one was
/// chosen and why, and clients are told its name.
#[test]
fn the_engine_is_one_setting_and_the_server_says_which_it_chose() {
    let mut ways = vec![("auto", "")];
    ways.extend(engines::engines().into_iter().map(|engine| (engine, "asked for")));
    for (engine, why) in ways {
        for way in ["flag", "variable", "file"] {
            let dir = tempfile::tempdir().unwrap();
            let file = dir.path().join("ringlog.toml");
            std::fs::write(&file, format!("engine = \"{engine}\"\n")).unwrap();
            let args = match way {
                "flag" => vec!["--engine", engine],
                "file" => vec!["--config", file.to_str().unwrap()],
                _ => vec![],
            };
            let set = |command: &mut Command| {
                command.env_remove("RINGLOG_ENGINE").env("RINGLOG_LOG", "debug");
                if way == "variable" {
                    command.env("RINGLOG_ENGINE", engine);
                }
            };
            let server = Server::start(&dir.path().join("data"), 1, &args, set);
            let lines = [server.lines(" DEBUG engine "), server.lines("  WARN engine ")].concat();
            let [line] = &lines[..] else { panic!("{way} {engine}: {lines:#?}") };
            assert!(line.contains(why), "{way} {engine}: {line}");
            let client = server.client();
            let connection = client.open(ringlog_wire::types::ShardId(0)).unwrap();
            let running = connection.info().engine.clone();
            assert!(engine == "auto" || running == engine, "{way} {engine}: {running}");
            assert!(line.contains(&format!("engine {running}")), "{line}");
        }
    }
}

/// The promise of an ack is the same in the server's log, in its greeting to clients and in the
/// documents, for the default policy and for others.
#[test]
fn the_promise_of_an_ack_is_stated_everywhere() {
    let manual = include_str!("../../docs/durability.md");
    assert!(manual.contains("| `group` (default)"), "the default policy");
    assert!(manual.contains("A power cut can take"), "the window of each policy");
    for (args, policy, promise) in [
        (&[][..], "group", "a power cut loses nothing"),
        (&["--flush", "each"], "each", "a power cut loses nothing"),
        (&["--flush", "bytes:1MiB"], "bytes:1MiB", "a power cut loses at most 1MiB"),
        (&["--flush", "os"], "os", "a power cut"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let server = Server::start(&dir.path().join("data"), 1, args, |_| {});
        let lines = server.lines(&format!("flush policy {policy}: "));
        assert!(lines.iter().all(|line| line.contains(promise)) && !lines.is_empty(), "{lines:#?}");
        let client = server.client();
        let connection = client.open(ringlog_wire::types::ShardId(0)).unwrap();
        assert_eq!(connection.info().flush_policy, policy);
        assert!(connection.info().promise.contains(promise), "{}", connection.info().promise);
    }
}

/// The machine may show a sleeping ring as idle or as iowait (before Linux 6.15). The server's own
/// counter shows that it sleeps.
#[test]
fn an_idle_server_counts_the_time_that_it_sleeps() {
    for engine in engines::engines() {
        let dir = tempfile::tempdir().unwrap();
        let server = Server::start(&dir.path().join("data"), 1, &["--engine", engine], |_| {});
        let client = server.client();
        let idle = || {
            let counters = client.stats().unwrap().counters;
            counters.iter().find(|(name, _)| name == "idle_us").unwrap().1
        };
        let before = idle();
        std::thread::sleep(std::time::Duration::from_millis(200));
        assert!(idle() > before, "{engine}");
    }
}

/// Sealed segments cost next to no memory. As many as 20 GiB in segments of 1 MiB would stay below
/// 200 MiB, and the number of descriptors does not grow with them. The segments here are smaller.
#[test]
fn memory_and_descriptors_hardly_grow_with_sealed_segments() {
    const SEGMENTS_OF_20_GIB: u64 = 20 << 10;
    // The files are in memory if possible, because this test is not about the disk.
    let shm = Path::new("/dev/shm");
    let dir = match shm.is_dir() {
        true => tempfile::tempdir_in(shm).unwrap(),
        false => tempfile::tempdir().unwrap(),
    };
    let data = dir.path().join("data");
    let args = ["--flush", "os", "--segment-bytes", "16KiB"];
    let server = Server::start(&data, 1, &args, |_| {});
    let client = server.client();
    client.create_topic("t", 1, &[("retention.ms", "-1")]).unwrap();
    let segments = || {
        let names = std::fs::read_dir(data.join("t-0")).unwrap().flatten();
        names.filter(|entry| entry.path().extension().is_some_and(|kind| kind == "log")).count()
    };
    let produce = |rounds: usize| {
        send_all(client.producer("t").batch_bytes(12 << 10), 0, 1, vec![&[7; 10_000]; rounds]);
    };
    // Rolled segments are sealed and their files closed in the background.
    let settled = |few: usize| {
        while let Some(open) = Some(server.descriptors()).filter(|open| *open > few) {
            // Listing thousands of descriptors without a pause would take a core from the server.
            std::thread::sleep(std::time::Duration::from_millis(200));
            wait_until(&format!("one of {open} files is closed"), || server.descriptors() < open);
        }
    };
    let idle = server.descriptors();
    produce(500);
    settled(idle + 40);
    let (few, before) = (segments(), server.resident_bytes());
    produce(2_500);
    settled(idle + 40);
    let (many, after) = (segments(), server.resident_bytes());
    assert!(many >= few + 1_000, "{few}, then {many} segments");
    let each = after.saturating_sub(before) / (many - few) as u64;
    let at_20_gib = before + each * SEGMENTS_OF_20_GIB;
    assert!(at_20_gib < 200 << 20, "{each} bytes a segment: {at_20_gib} at 20 GiB");
}
