//! The server's first log lines say where its data is, what an ack promises, and where it listens.

use std::process::Stdio;

use super::ringlog;
use super::server::TempServer;
use crate::support::needs;
use crate::support::process;

#[test]
fn a_normal_start_says_where_the_data_is_the_flush_policy_the_shards_and_the_address() {
    let mut server = TempServer::start();
    for start in ["first", "second"] {
        let log = server.log();
        let lines: Vec<&str> = log.lines().filter(|line| line.contains(" INFO ")).collect();
        let [data, policy, shards, address] = lines[..] else { panic!("{start} start: {log}") };
        assert!(data.contains(&server.path("data").display().to_string()), "{data}");
        assert!(policy.contains("flush policy group: "), "{policy}");
        assert!(shards.contains("1 shard (--shards)"), "{shards}");
        assert!(
            address.contains("listening on ") && address.contains(&server.address),
            "{address}"
        );
        server.stop();
        server.restart();
    }
}

#[test]
fn the_log_filter_knows_a_module_by_the_name_that_ringlog_exports() {
    let home = tempfile::tempdir().unwrap();
    let flags = ["--fetch-path", "send"];
    let mut server = process::Server::start(&home.path().join("data"), 1, &flags, |command| {
        command.env("RINGLOG_LOG", "off,ringlog_engine::shard=debug");
    });
    assert!(server.stop().success());
    let log = server.log_text();
    assert!(log.contains("fetch path: send for every") && !log.contains("listening on"), "{log}");
}

/// Runs in a terminal of its own, because the log has colours only there.
#[test]
fn no_color_is_honoured_in_the_log() {
    if !needs::has_script() {
        return;
    }
    assert!(ringlog_in_terminal("").contains("\x1b["), "colours");
    let told = ringlog_in_terminal("1");
    assert!(told.contains("setting") && !told.contains('\x1b'), "{told:?}");
}

/// The log of a server that cannot start, as it appears in a terminal.
fn ringlog_in_terminal(no_color: &str) -> String {
    let binary = ringlog();
    let binary = binary.get_program().to_str().expect("UTF-8");
    let serve = format!("{binary} serve --data-dir /dev/null/none --listen 127.0.0.1:0");
    let mut script = std::process::Command::new("script");
    script.args(["-qec", &serve, "/dev/null"]).env("SHELL", "/bin/sh");
    script.env("RINGLOG_LOG", "debug").env("NO_COLOR", no_color).stdin(Stdio::null());
    let output = script.output().expect("runs");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn a_misspelt_variable_stops_the_start_and_a_foreign_one_does_not() {
    let dir = tempfile::tempdir().unwrap();
    for (name, code) in
        [("REMOT", 2), ("TLS_CRT", 2), ("LOGINS", 2), ("PORT", 0), ("ID", 0), ("TLS_CA", 0)]
    {
        let mut command = ringlog();
        command.args(["serve", "--check", "--data-dir"]).arg(dir.path());
        let output = command.env(format!("RINGLOG_{name}"), "x").output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{name}: {output:?}");
    }
}
