//! Everything that released versions of ringlog wrote, accepted and printed still works.
//!
//! `released/` has what `scripts/record_*.py` recorded of each version. When one of these
//! tests fails, a user loses something by an upgrade: fix the code, not the recording.

mod command_lines;
mod consumers;
mod data_dirs;
mod features;
mod fields;
mod frames;
#[path = "../support/needs.rs"]
mod needs;
mod outputs;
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

use std::collections::BTreeSet;
use std::path::Path;

const RELEASES: [&str; 5] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"];

/// A recorded file of a release.
fn released(version: &str, name: &str) -> Vec<u8> {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat/released");
    let path = all.join(version).join(name);
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn released_text(version: &str, name: &str) -> String {
    String::from_utf8(released(version, name)).expect("text")
}

/// The lines that a recorded file has in any release, each once.
fn released_lines(name: &str) -> BTreeSet<String> {
    let texts = RELEASES.map(|version| released_text(version, name));
    texts.iter().flat_map(|text| text.lines()).map(str::to_owned).collect()
}
