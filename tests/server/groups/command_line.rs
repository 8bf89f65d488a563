//! Tests of the commands' output about groups and about `__consumer_offsets`.

use std::process::Command;

use ringlog_kafka::Code;

use super::{OFFSETS, commit, data_dir, fetch, run, run_command};
use crate::kafka::Served;
use crate::support::needs;
use crate::support::process::ringlog;

/// Runs `ringlog` in a terminal of its own, and types `keys`.
fn on_terminal(served: &Served, args: &str, keys: &str) -> (bool, String) {
    let mut script = Command::new("script");
    let line = format!("{} {args}", env!("CARGO_BIN_EXE_ringlog"));
    script.args(["-qec", &line, "/dev/null"]).env("SHELL", "/bin/sh");
    run_command(served, script, keys.as_bytes())
}

#[test]
fn json_and_dumps_escape_the_characters_that_control_a_terminal() {
    const NAME: &str = "\u{a9}\u{9b}2J\u{202e}\u{20ac}";
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), NAME, "t", 1), Code::NONE);
    let ringlog = |args: &str, input: &str| {
        run(&served, &args.split(' ').collect::<Vec<_>>(), input.as_bytes())
    };
    ringlog("produce t --partition 0", NAME);
    let log = |topic| format!("{}/{topic}-0/{:020}.log", data_dir(&served).display(), 0);
    let (records, offsets) = (log("t"), log(OFFSETS));
    let mut outputs = Vec::from(
        [
            "groups --json",
            "consume t --json",
            &format!("dump {records} --records --json"),
            &format!("dump {offsets} --offsets-decoder"),
            &format!("dump {offsets} --offsets-decoder --json"),
        ]
        .map(|args| ringlog(args, "")),
    );
    // Outside a terminal, the text of a dump stays that of `kafka-dump-log`.
    assert!(ringlog(&format!("dump {records} --records"), "").contains(NAME));
    if needs::has_script() {
        outputs.push(on_terminal(&served, &format!("dump {records} --records"), "").1);
    }
    for printed in outputs {
        assert!(!printed.contains(['\u{9b}', '\u{202e}']), "{printed:?}");
        assert!(printed.contains("\u{a9}\\u009b2J\\u202e\u{20ac}"), "{printed:?}");
    }
}

#[test]
fn on_a_terminal_the_groups_topic_is_hidden_and_deleted_only_after_a_confirmation() {
    if !needs::has_script() {
        return;
    }
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 1), Code::NONE);
    let (_, listed) = on_terminal(&served, "topic list", "");
    assert!(listed.contains("partitions") && !listed.contains(OFFSETS), "{listed}");
    for command in ["delete", "delete-records --before end"] {
        let (is_ok, printed) = on_terminal(&served, &format!("topic {command} {OFFSETS}"), "\n");
        assert!(!is_ok && printed.contains("all consumer groups"), "{printed}");
    }
    assert_eq!(fetch(&served, "g", "t"), Ok(1));
    assert!(on_terminal(&served, &format!("topic delete {OFFSETS}"), "yes\n").0);
    assert_eq!(fetch(&served, "g", "t"), Ok(-1));
}

#[test]
fn a_script_sees_the_groups_topic_and_deletes_it_only_by_force() {
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 1), Code::NONE);
    assert!(run(&served, &["topic", "list"], b"").contains(OFFSETS));
    for action in [&["delete"][..], &["delete-records", "--before=end"]] {
        let command = ringlog(&[&["topic"], action, &[OFFSETS]].concat());
        let (is_ok, printed) = run_command(&served, command, b"");
        assert!(!is_ok && printed.contains("add --force"), "{printed}");
    }
    assert_eq!(fetch(&served, "g", "t"), Ok(1));
    run(&served, &["topic", "delete", OFFSETS, "--force"], b"");
    assert_eq!(fetch(&served, "g", "t"), Ok(-1));
    assert_eq!(commit(&mut served.connect(0), "g", "t", 2), Code::NONE);
    assert_eq!(fetch(&served.killed_and_restarted(), "g", "t"), Ok(2));
}

#[test]
fn an_offset_past_the_end_is_named_and_has_no_negative_lag() {
    let served = Served::new(&[]);
    assert_eq!(commit(&mut served.connect(0), "g", "t", 44), Code::NONE);
    let shown = run(&served, &["groups", "g"], b"");
    assert!(
        shown.contains("past the end of their partition: 1") && !shown.contains("-44"),
        "{shown}"
    );
}
