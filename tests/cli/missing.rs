//! Files that another program removes or replaces. Their absence never passes for an empty log.

use std::fs;

use super::run;
use super::server::TempServer;
use crate::support::wait::wait_until;

fn with_records(args: &'static [&'static str]) -> TempServer {
    let server = TempServer::with(args);
    server.ok(&["topic", "create", "t"]);
    for line in ["one\n", "two\n"] {
        assert_eq!(server.fed(&["produce", "t"], line.as_bytes()).0, 0);
        server.ok(&["topic", "roll", "t"]);
    }
    server
}

fn verify(server: &TempServer) -> (i32, String, String) {
    run(&["verify", server.path("data").to_str().unwrap()])
}

#[test]
fn appends_to_a_deleted_segment_are_not_acked_for_long() {
    let server = with_records(&[]);
    assert_eq!(server.fed(&["produce", "t"], b"three\n").0, 0);
    fs::remove_file(server.path("data/t-0/00000000000000000002.log")).unwrap();
    wait_until("appends are refused", || server.fed(&["produce", "t"], b"late\n").0 == 1);
    assert!(server.log().contains("00000000000000000002.log"), "{}", server.log());
}

#[test]
fn a_log_without_any_segment_is_reported_and_begins_a_new_epoch() {
    let mut server = with_records(&[]);
    let epochs = server.path("data/t-0/leader-epoch-checkpoint");
    server.stop();
    let before = fs::read_to_string(&epochs).unwrap();
    for base in 0..3 {
        fs::remove_file(server.path(&format!("data/t-0/{base:020}.log"))).unwrap();
    }
    assert_eq!(verify(&server).0, 1);
    server.restart();
    assert!(server.log().contains("ERROR"), "{}", server.log());
    assert_eq!(server.fed(&["produce", "t"], b"new\n").0, 0);
    server.stop();
    assert_ne!(fs::read_to_string(&epochs).unwrap(), before);
}

#[test]
fn verify_finds_an_emptied_segment_and_a_missing_partition() {
    let mut server = with_records(&[]);
    server.stop();
    assert_eq!(verify(&server).0, 0);
    fs::write(server.path("data/t-0/00000000000000000001.log"), []).unwrap();
    let (code, out, _) = verify(&server);
    assert!(code == 1 && out.contains("00000000000000000001.log"), "{out}");
    fs::remove_dir_all(server.path("data/t-0")).unwrap();
    let (code, out, _) = verify(&server);
    assert!(code == 1 && out.contains("t-0"), "{out}");
}

#[test]
fn a_partition_that_is_a_symbolic_link_is_served() {
    let mut server = with_records(&[]);
    server.stop();
    let (link, real) = (server.path("data/t-0"), server.path("elsewhere"));
    fs::rename(&link, &real).unwrap();
    std::os::unix::fs::symlink(&real, &link).unwrap();
    server.restart();
    assert_eq!(server.fed(&["produce", "t"], b"three\n").0, 0);
    server.kill();
    server.restart();
    assert_eq!(server.consumed("t"), b"one\ntwo\nthree\n");
    server.stop();
    let (code, out, _) = verify(&server);
    assert!(code == 0 && out.contains("records: 3"), "{out}");
}

#[test]
fn verify_finds_the_oldest_segment_missing_and_one_that_has_left_no_file() {
    for (base, extensions) in [(0, &["log"][..]), (1, &["log", "index", "timeindex", "snapshot"])] {
        let mut server = with_records(&[]);
        server.stop();
        for extension in extensions {
            fs::remove_file(server.path(&format!("data/t-0/{base:020}.{extension}"))).unwrap();
        }
        let (code, out, _) = verify(&server);
        assert!(code == 1 && out.contains(&format!("{base:020}.log: missing segment")), "{out}");
    }
}

#[test]
fn a_start_beside_a_linked_drive_that_is_not_mounted_brings_no_deleted_record_back() {
    let mut server = with_records(&[]);
    server.ok(&["topic", "delete-records", "t", "--partition", "0", "--before", "1"]);
    server.stop();
    let [link, drive, mount] = ["data/t-0", "drive", "mount"].map(|name| server.path(name));
    fs::rename(&link, &drive).unwrap();
    fs::create_dir(&mount).unwrap();
    std::os::unix::fs::symlink(&mount, &link).unwrap();
    server.restart();
    server.stop();
    fs::rename(&drive, &mount).unwrap();
    server.restart();
    assert_eq!(server.consumed("t"), b"two\n");
}

#[test]
fn a_linked_partition_whose_drive_is_lost_can_be_given_up() {
    let mut server = with_records(&[]);
    server.stop();
    fs::remove_dir_all(server.path("data/t-0")).unwrap();
    std::os::unix::fs::symlink(server.path("gone"), server.path("data/t-0")).unwrap();
    let data = server.path("data").to_str().unwrap().to_owned();
    let (code, _, error) = run(&["dirs", "remove", &data, "--data-dir", &data, "--accept-loss"]);
    assert_eq!(code, 0, "{error}");
    server.restart();
    assert_eq!(server.fed(&["produce", "t"], b"new\n").0, 0);
}

#[test]
fn a_partition_that_was_rescued_into_a_new_directory_is_not_given_up() {
    let mut server = with_records(&[]);
    server.stop();
    fs::create_dir(server.path("new")).unwrap();
    fs::rename(server.path("data/t-0"), server.path("new/t-0")).unwrap();
    let [old, new] = ["data", "new"].map(|name| server.path(name).to_str().unwrap().to_owned());
    let (code, _, error) = run(&["dirs", "remove", &old, "--data-dir", &new, "--accept-loss"]);
    assert!(code == 1 && error.contains("start the server with it once"), "{error}");
}
