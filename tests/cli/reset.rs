//! `ringlog groups NAME --reset` moves a group's offsets, and only while it has no members.

use std::process::Stdio;

use serde_json::{Value, json};

use super::consume::numbered;
use super::server::TempServer;
use crate::support::wait::becomes_true;

fn groups(server: &TempServer, words: &str) -> (i32, String, String) {
    server.run(&["groups"].into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

/// The committed offsets of group `g`, in the order of topics and partitions.
fn committed(server: &TempServer) -> Value {
    let group: Value = server.ok(&["groups", "g", "--json"]).parse().expect("JSON");
    group["partitions"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| one["offset"].clone())
        .collect()
}

#[test]
fn offsets_move_to_their_target_within_the_range_of_each_log() {
    let server = numbered(&[20, 6]);
    server.ok(&["topic", "delete-records", "t", "--partition", "0", "--before", "4"]);
    server.ok(&["consume", "t", "-g", "g"]);
    for (flags, wanted) in [
        ("--reset earliest", [4, 0]),
        ("--reset 10", [10, 6]),
        ("--shift -3", [7, 3]),
        ("--shift +9223372036854775807 --topic t:1", [7, 6]),
        ("--reset-time 8", [8, 6]),
        ("--reset -7 --topic t", [13, 0]),
        ("--reset latest --dry-run", [13, 0]),
        ("--reset latest --topic t:0", [20, 0]),
        ("--shift 4", [20, 4]),
    ] {
        let (code, _, error) = groups(&server, &format!("g {flags}"));
        assert_eq!((code, committed(&server)), (0, json!(wanted)), "{flags}: {error}");
    }
    assert_eq!(server.ok(&["consume", "t", "-g", "g"]), "1.4\n1.5\n");
}

#[test]
fn a_reset_shows_each_move_and_creates_a_group_only_for_named_topics() {
    let server = numbered(&[5, 2]);
    for (flags, named) in [
        ("--reset 1", "there is no group"),
        ("--reset 1 --topic t --topic u", "there is no topic"),
        ("--reset 1 --topic t:0,2", "no partition 2"),
        ("--shift 1 --topic t", "no offsets to move"),
    ] {
        let (code, _, error) = groups(&server, &format!("g {flags}"));
        assert!(code == 1 && error.contains(named), "{flags}: {error}");
    }
    assert_eq!(server.ok(&["groups", "--json"]), "", "a refused reset commits nothing");
    assert_eq!(
        groups(&server, "g --reset 1 --topic t:0").1,
        "group g: created\n\n\
         topic  partition  previous  offset  start  end  lag\n\
         t              0         -       1      0    5    4\n"
    );
    let line: Value = groups(&server, "g --shift 2 --dry-run --json").1.parse().expect("one line");
    let wanted = json!({"group": "g", "topic": "t", "partition": 0, "previous": 1, "offset": 3,
        "start": 0, "end": 5, "lag": 2, "dry_run": true});
    assert_eq!(line, wanted);
}

#[test]
fn a_group_with_a_member_is_not_reset() {
    let server = numbered(&[3]);
    server.ok(&["consume", "t", "-g", "g"]);
    let mut command = server.command(&["consume", "t", "-g", "g", "--follow"]);
    let mut member = command.stdout(Stdio::null()).spawn().expect("runs");
    let has_joined = becomes_true(|| server.ok(&["groups", "g"]).contains("members: 1"));
    let (real, dry) = (groups(&server, "g --reset 0"), groups(&server, "g --reset 0 --dry-run"));
    member.kill().expect("it runs");
    member.wait().expect("it ends");
    assert!(has_joined && real.0 == 1 && real.2.contains("stop them first"), "{real:?}");
    assert!(dry.0 == 0 && dry.2.starts_with("warning: "), "{dry:?}");
    assert_eq!(committed(&server), json!([3]));
}
