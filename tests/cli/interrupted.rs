//! An interrupted command reports its progress, and prints the command to resume.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::server::TempServer;
use crate::support::confine::with_default_signal;
use crate::support::wait::wait_until;

const SIGINT: i32 = 2;
pub const SIGTERM: i32 = 15;

fn spawn(server: &TempServer, args: &[&str]) -> Child {
    let mut command = server.command(args);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    with_default_signal(&mut command, SIGINT);
    command.spawn().expect("runs")
}

pub fn signal(child: &Child, number: i32) {
    let args = [format!("-{number}"), child.id().to_string()];
    assert!(Command::new("kill").args(args).status().expect("runs").success());
}

/// Sends SIGINT, and waits until the command has taken it: it then starts a thread that times its
/// grace period. A command that has ended already is a zombie.
fn interrupt(child: &Child) {
    let process = format!("/proc/{}", child.id());
    let threads = || -> BTreeSet<OsString> {
        let entries = std::fs::read_dir(format!("{process}/task")).expect("a process");
        entries.flatten().map(|entry| entry.file_name()).collect()
    };
    let status = || std::fs::read_to_string(format!("{process}/status")).expect("a process");
    let before = threads();
    signal(child, SIGINT);
    wait_until("it takes the signal", || {
        !threads().is_subset(&before) || status().contains("(zombie)")
    });
}

/// Standard output and standard error of a command that ended by this signal. A shell ends its
/// script only if the command really died of the signal.
fn ended_by(child: Child, number: i32) -> (String, String) {
    let output = child.wait_with_output().expect("ends");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert_eq!(output.status.signal(), Some(number), "{}", text(&output.stderr));
    (text(&output.stdout), text(&output.stderr))
}

#[test]
fn an_interrupted_producer_sends_what_it_has_read_and_says_how_to_go_on() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    let mut before = 0;
    for number in [SIGINT, SIGTERM] {
        // Some batches have been sent already. The last lines still wait for their batch to fill.
        let args = ["produce", "t", "--linger", "1h", "--batch-bytes", "200"];
        let mut producer = spawn(&server, &args);
        let mut input = producer.stdin.take().expect("piped");
        input.write_all("a line\n".repeat(100).as_bytes()).expect("it reads");
        server.wait_for("t", before + 50);
        signal(&producer, number);
        let (told, error) = ended_by(producer, number);
        drop(input);
        let sent = server.records("t") - before;
        before += sent;
        assert!(told.contains(&format!("records acked: {sent}, ")), "{told}");
        assert!(error.contains(&format!("all lines up to {sent}")), "{error}");
        let next = format!("--from-line {}` with the same input", sent + 1);
        assert!(error.contains(&next), "{error}");
    }
}

/// The server is gone, and the producer keeps trying to reach it. A second signal ends it at once,
/// and it still says how to continue.
#[test]
fn a_second_signal_ends_a_producer_that_waits_for_its_server() {
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    let mut producer = spawn(&server, &["produce", "t"]);
    let mut input = producer.stdin.take().expect("piped");
    input.write_all(b"one\ntwo\n").expect("it reads");
    server.wait_for("t", 2);
    // The only shard has sent the ack when it answers a later request.
    assert_eq!(server.end("t"), 2);
    server.kill();
    input.write_all(b"three\n").expect("it reads");
    wait_until("it reads the line", || rustix::io::ioctl_fionread(&input) == Ok(0));
    let mut listener = None;
    wait_until("the kernel closes the server's listener", || {
        listener = TcpListener::bind(&server.address).ok();
        listener.is_some()
    });
    let listener = listener.expect("bound");
    listener.set_nonblocking(true).expect("a socket");
    wait_until("it tries to reconnect", || listener.accept().is_ok());
    drop(listener);
    interrupt(&producer);
    signal(&producer, SIGINT);
    let (_, error) = ended_by(producer, SIGINT);
    assert!(error.contains("Every line before 3 is in the log"), "{error}");
    assert!(error.contains("--from-line 3"), "{error}");
}

/// Two partitions and a slow reader: together, the interrupted run and the next one print each
/// record once.
#[test]
fn an_interrupted_consumer_says_where_the_next_run_begins() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t", "--partitions", "2"]);
    let all: String =
        (0..200_000).map(|line| format!("{line:06} of a topic that is read\n")).collect();
    server.fed(&["produce", "t"], all.as_bytes());
    for args in [&["consume", "t"][..], &["consume", "t", "--time", "2001-01-01"]] {
        let mut consumer = spawn(&server, args);
        let mut first = vec![0; 1000];
        let mut output = consumer.stdout.take().expect("piped");
        output.read_exact(&mut first).expect("it prints");
        interrupt(&consumer);
        output.read_to_end(&mut first).expect("it ends");
        let (_, error) = ended_by(consumer, SIGINT);
        let printed = String::from_utf8(first).expect("text");
        assert!(printed.len() < all.len(), "it ended before the log did");
        let (code, rest, error) = server.run_suggested(&error);
        assert_eq!(code, 0, "{error}");
        let mut lines: Vec<&str> = printed.lines().chain(rest.lines()).collect();
        lines.sort_unstable();
        assert!(lines.into_iter().eq(all.lines()), "each record once");
    }
}

#[test]
fn a_consumer_whose_server_is_gone_says_where_to_go_on() {
    let mut server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    server.fed(&["produce", "t"], b"one\ntwo\n");
    let mut consumer = spawn(&server, &["consume", "t", "--follow"]);
    let mut printed = [0; 8];
    consumer.stdout.as_mut().expect("piped").read_exact(&mut printed).expect("it prints");
    server.kill();
    let output = consumer.wait_with_output().expect("ends");
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{error}");
    assert_eq!([&printed[..], &output.stdout].concat(), b"one\ntwo\n");
    assert!(error.contains("consume t --follow --offset 2`"), "{error}");
}

/// A pager shows the first findings, and reads no more. The check waits for it in the middle of a
/// line, and Ctrl-C ends it all the same.
#[test]
fn an_interrupted_check_says_how_far_it_got() {
    let dir = tempfile::tempdir().expect("a folder");
    let partition = dir.path().join("t-0");
    std::fs::create_dir(&partition).expect("a folder");
    std::fs::write(partition.join("00000000000000000000.log"), "").expect("a log");
    for number in 0..2_000 {
        std::fs::write(partition.join(format!("foreign{number}")), "").expect("a file");
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    let (_unread, pipe) = std::io::pipe().expect("a pipe");
    command.arg("verify").arg(dir.path()).stderr(Stdio::piped());
    command.stdout(pipe.try_clone().expect("a descriptor"));
    with_default_signal(&mut command, SIGINT);
    let verify = command.spawn().expect("runs");
    wait_until("the pipe is full", || {
        poll(&mut [PollFd::new(&pipe, PollFlags::OUT)], Some(&Timespec::default())) == Ok(0)
    });
    signal(&verify, SIGINT);
    let (_, error) = ended_by(verify, SIGINT);
    assert!(error.contains("stopped after") && error.contains("ringlog verify"), "{error}");
}

#[test]
fn a_producer_whose_topic_was_replaced_does_not_say_that_its_lines_are_in_the_log() {
    let server = TempServer::start();
    server.ok(&["topic", "create", "t"]);
    let mut producer = spawn(&server, &["produce", "t"]);
    let mut input = producer.stdin.take().expect("piped");
    input.write_all(b"1\n").expect("it reads");
    server.wait_for("t", 1);
    server.ok(&["topic", "delete", "t"]);
    server.ok(&["topic", "create", "t"]);
    // The producer may have noticed already, and ended.
    let _ = input.write_all(b"2\n");
    drop(input);
    let error = String::from_utf8(producer.wait_with_output().expect("ends").stderr).expect("text");
    assert!(error.contains("gone with the deleted topic"), "{error}");
    assert!(!error.contains("is in the log"), "{error}");
}
