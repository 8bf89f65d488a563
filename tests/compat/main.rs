//! The data of every release opens, and the documented commands, settings and metrics work.
//!
//! `released/` has what `scripts/record_*.py` recorded of each version. When one of these
//! tests fails, a user loses something by an upgrade: fix the code, not the recording.

mod command_lines;
mod consumers;
mod data_dirs;
mod documented;
mod features;
#[path = "../support/needs.rs"]
mod needs;
mod pair;
#[path = "../support/ports.rs"]
mod ports;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "these tests use their part of it")]
mod process;
#[path = "../support/s3/mod.rs"]
#[allow(dead_code, reason = "these tests inject no faults")]
mod s3;
mod server;
mod settings;
#[path = "../support/wait.rs"]
mod wait;

use std::path::Path;

const RELEASES: [&str; 6] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"];

/// A recorded file of a release.
fn released(version: &str, name: &str) -> Vec<u8> {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat/released");
    let path = all.join(version).join(name);
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn released_text(version: &str, name: &str) -> String {
    String::from_utf8(released(version, name)).expect("text")
}
