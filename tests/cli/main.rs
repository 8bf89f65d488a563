//! The binary as people run it: arguments, exit codes, and what it prints.

mod aborted;
mod acl;
mod away;
mod backup;
mod compact;
mod consume;
mod container;
mod cut;
mod dirs;
mod dump;
mod explore;
mod input;
mod interrupted;
mod journal;
mod keys;
mod limits;
mod live;
mod loss;
mod manual;
mod many;
mod memory;
mod missing;
mod notify;
mod offsets_decoder;
mod owner;
mod page;
mod paths;
mod pipes;
mod privacy;
mod produce;
mod python_client;
mod rebuild;
mod remote;
mod repair;
mod requirements;
mod reset;
mod server;
mod shell;
mod shortened;
mod stalls;
mod start;
mod strangers;
#[path = "../support/mod.rs"]
mod support;
mod top;
mod topic;
mod typed;
mod usage;
mod verify;

use std::process::{Command, Output};

use support::golden::golden;

/// The binary, without the ringlog settings of whoever runs the tests.
fn ringlog() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringlog"));
    command.env_remove("RINGLOG_SERVER").env_remove("RINGLOG_LOG");
    command
}

/// The exit code, standard output and standard error of a command.
fn output_of(output: &Output) -> (i32, String, String) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let code = output.status.code().expect("ended by itself");
    (code, text(&output.stdout), text(&output.stderr))
}

fn run(args: &[&str]) -> (i32, String, String) {
    output_of(&ringlog().args(args).output().expect("runs"))
}
