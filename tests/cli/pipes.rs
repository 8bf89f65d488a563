//! Commands whose output pipe is closed early (EPIPE), as by `head` or a pager.

use std::process::{Command, Stdio};

use super::server::TempServer;
use super::{output_of, ringlog};

/// A pipe whose reader is closed.
fn closed() -> Stdio {
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    writer.into()
}

/// The exit code and standard error of a command whose standard output nobody reads.
fn unread(command: &mut Command) -> (i32, String) {
    let output = command.stdin(Stdio::null()).stdout(closed()).stderr(Stdio::piped()).output();
    let (code, _, error) = output_of(&output.expect("runs"));
    (code, error)
}

#[test]
fn every_command_ends_quietly_when_nobody_reads_its_output() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "2"]);
    assert_eq!(server.fed(&["produce", "t", "--partition", "0"], b"a line\n").0, 0);
    let data = server.path("data").display().to_string();
    let partition = format!("{data}/t-0");
    let log = format!("{partition}/00000000000000000000.log");
    for line in [
        "--help",
        "--version",
        "help topic",
        "serve --help",
        "completions bash",
        "man",
        "topic list",
        "topic list --json",
        "topic describe t",
        "topic describe --dirs",
        "topic create other",
        "topic alter other --config retention.ms=5",
        "topic roll t",
        "topic delete other",
        "produce t --partition 0",
        "consume t",
        "consume t --json",
        "consume t --follow",
        "consume t --follow --partition 1",
        "offsets t",
        "stats",
        "stats --json",
        "stats --watch 3600",
        "top",
        "top --json",
        "probe",
        "cuts list DATA",
        "explore PARTITION --lookup 0",
        "verify DATA",
        "verify DATA --json",
        "index-rebuild PARTITION --dry-run",
        "dump LOG --records",
        "dump LOG --json",
        "topic delete-records t --partition 0 --before 1",
    ] {
        let words = line.split(' ').map(|word| match word {
            "DATA" => &data,
            "PARTITION" => &partition,
            "LOG" => &log,
            word => word,
        });
        let words: Vec<&str> = words.collect();
        let (code, error) = unread(&mut server.command(&words));
        assert_eq!(code, 0, "{line}: {error}");
        assert!(!error.contains("panicked") && !error.contains("pipe"), "{line}: {error}");
    }
    assert!(!server.ok(&["topic", "list"]).contains("other"), "the orders were carried out");
}

/// Standard error is closed too, as with `2>&1 | head -1`.
#[test]
fn a_failure_that_nobody_reads_is_still_an_exit_code() {
    let mut command = ringlog();
    let output = command.args(["dump", "/no/such/file"]).stdout(closed()).stderr(closed()).output();
    assert_eq!(output_of(&output.expect("runs")).0, 1);
}
