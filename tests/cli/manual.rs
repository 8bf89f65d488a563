//! The commands of the README and of `docs/shell.md` work when they are pasted in order.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use ringlog_client::blocking::Client;

use super::output_of;
use super::server::Server;

/// The lines of all shell blocks, without `jq`, which tests do not have.
fn commands(page: &str) -> Vec<&str> {
    let blocks = page.split("```sh\n").skip(1).map(|block| block.split_once("```").unwrap().0);
    blocks.flat_map(str::lines).map(|line| line.split(" | jq ").next().unwrap()).collect()
}

/// Runs a line in the directory of the server, and returns its standard output.
fn paste(server: &Server, line: &str) -> String {
    assert!(!line.contains("serve") && !line.contains("--server"), "another server: {line}");
    let programs = Path::new(env!("CARGO_BIN_EXE_ringlog")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("bash");
    shell.current_dir(server.path("")).env("PATH", path).env("RINGLOG_SERVER", &server.address);
    shell.stdin(Stdio::null()).args(["-e", "-o", "pipefail", "-c"]);
    if line.split('#').next().unwrap().contains("--follow") {
        let mut child = shell.arg(format!("exec {line}")).stdout(Stdio::piped()).spawn().unwrap();
        let first = BufReader::new(child.stdout.take().unwrap()).lines().next();
        child.kill().unwrap();
        child.wait().unwrap();
        return first.expect(line).unwrap();
    }
    let (code, out, error) = output_of(&shell.arg(line).output().unwrap());
    assert_eq!(code, 0, "{line}\n{out}{error}");
    out
}

/// Pastes all commands. The first that contains a text of `expected` must print the text beside it.
fn follow(server: &Server, page: &str, expected: &[(&str, &str)]) {
    let printed: Vec<_> =
        commands(page).into_iter().map(|line| (line, paste(server, line))).collect();
    for (part, wanted) in expected {
        let (line, out) = printed.iter().find(|(line, _)| line.contains(part)).expect(part);
        assert!(out.contains(wanted), "{line}\n{out}");
    }
}

/// With the journal, an acked record may reach its segment only after `dump` has read that.
fn start() -> Server {
    Server::with(&["--flush-method", "fdatasync"])
}

#[test]
fn the_readmes_tour_works_with_the_server_of_its_first_records() {
    let readme = include_str!("../../README.md");
    assert!(readme.contains("$ ringlog serve --data-dir ./data "));
    let tour = readme.split_once("\n## Use it").unwrap().1.split_once("\n## ").unwrap().0;
    let expected = [
        ("--offset earliest", "1\n2\n3\n4\n5\n"),
        ("-o -3", "2  3\n3  4\n4  5\n"),
        ("groups billing", "events"),
        ("--records", "payload: 5"),
    ];
    follow(&start(), tour, &expected);
}

#[test]
fn the_examples_of_the_command_line_work_from_top_to_bottom() {
    let server = start();
    // The page assumes these files, and a client that has used transactions.
    for file in ["access.log", "a.png", "b.png"] {
        std::fs::write(server.path(file), "GET /\n").unwrap();
    }
    let client = Client::connect(&server.address).unwrap();
    client.ensure_topic("other", 1, &[]).unwrap();
    drop(client.producer("other").transactional_id("till").open().unwrap());
    let expected = [
        ("produce images", "records acked: 2,"),
        ("produce copy", "records acked: 3001,"),
        ("--until 2000", "\n1500\n"),
        ("--offsets-decoder", "billing"),
        ("--transaction-log-decoder", "till"),
    ];
    follow(&server, include_str!("../../docs/shell.md"), &expected);
}
