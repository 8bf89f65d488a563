//! Commands whose output pipe is closed early (EPIPE), as by `head` or a pager.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};

use super::interrupted::{SIGTERM, signal};
use super::server::TempServer;
use super::{output_of, ringlog};
use crate::support::wait::becomes_true;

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

/// A server whose topic has the records 0000 to 0999, which fit into any pipe.
fn with_numbers() -> TempServer {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    assert_eq!(server.fed(&["produce", "t"], numbers(0).as_bytes()).0, 0);
    server
}

fn numbers(first: u32) -> String {
    (first..1000).map(|number| format!("{number:04}\n")).collect()
}

/// The reading and the writing end of a pipe, and those of a socket.
fn channels() -> [(File, OwnedFd); 2] {
    let (pipe, socket) = (std::io::pipe().expect("a pipe"), UnixStream::pair().expect("a pair"));
    let ends: [(OwnedFd, OwnedFd); 2] =
        [(pipe.0.into(), pipe.1.into()), (socket.0.into(), socket.1.into())];
    ends.map(|(reader, writer)| (reader.into(), writer))
}

/// Starts a member of the group, and waits until `reader` could take all records.
fn member(server: &TempServer, flags: &[&str], reader: &File, writer: OwnedFd) -> Child {
    let mut command = server.command(&[&["consume", "t", "--group=g"], flags].concat());
    let child = command.stdout(writer).stderr(Stdio::piped()).spawn().expect("runs");
    assert!(becomes_true(|| rustix::io::ioctl_fionread(reader) == Ok(5000)));
    child
}

fn rest_of_group(server: &TempServer) -> String {
    let rest = server.ok(&["consume", "t", "--group=g"]);
    server.ok(&["groups", "g", "--delete"]);
    rest
}

#[test]
fn a_group_keeps_the_records_that_a_failed_reader_has_left_in_its_pipe_or_socket() {
    let server = with_numbers();
    for flags in [&[][..], &["--follow"], &["--count=1000"]] {
        for (reader, writer) in channels() {
            let child = member(&server, flags, &reader, writer);
            drop(reader);
            let (code, _, error) = output_of(&child.wait_with_output().expect("ends"));
            assert!(code == 1 && error.contains("keeps the records"), "{flags:?}: {error}");
            assert_eq!(rest_of_group(&server), numbers(0), "{flags:?}");
        }
    }
}

#[test]
fn a_slow_reader_moves_its_group_by_whole_records_and_a_signal_commits_no_more() {
    let server = with_numbers();
    let [(mut reader, writer), _] = channels();
    let mut child = member(&server, &[], &reader, writer);
    reader.read_exact(&mut [0; 302 * 5 + 2]).expect("reads");
    let offsets = || server.ok(&["groups", "g", "--json"]);
    assert!(becomes_true(|| offsets().contains("\"offset\":302")), "{}", offsets());
    signal(&child, SIGTERM);
    child.wait().expect("ends");
    assert_eq!(rest_of_group(&server), numbers(302));
}

#[test]
fn a_reader_that_takes_all_of_a_count_may_exit_at_once() {
    let server = with_numbers();
    for flags in [&["--count=1000"][..], &["--count=1000", "--follow"]] {
        for (reader, writer) in channels() {
            let child = member(&server, flags, &reader, writer);
            assert_eq!(BufReader::new(reader).lines().take(1000).count(), 1000);
            assert_eq!(output_of(&child.wait_with_output().expect("ends")).0, 0, "{flags:?}");
            assert_eq!(rest_of_group(&server), "", "{flags:?}");
        }
    }
}

#[test]
fn a_group_moves_only_as_far_as_a_file_has_taken_its_records() {
    let server = with_numbers();
    for (path, code, first) in [("/dev/full".into(), 1, 0), (server.path("out"), 0, 1000)] {
        let mut command = server.command(&["consume", "t", "--group=g"]);
        let output = command.stdout(File::create(path).expect("opens")).output().expect("runs");
        assert_eq!(output_of(&output).0, code);
        assert_eq!(server.ok(&["consume", "t", "--group=g", "--count=1000"]), numbers(first));
        server.ok(&["groups", "g", "--reset=earliest", "--topic=t"]);
    }
}
