//! A program that adds this crate builds few packages.

use std::collections::BTreeSet;
use std::process::Command;

/// The packages that are built with the client, itself included.
fn packages(flags: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--offline", "--edges", "normal,build", "--prefix", "none"]);
    cargo.args(["--package", "ringlog-client", "--format", "{p}"]).args(flags);
    let output = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("text");
    // A path or a mark may follow the name and the version.
    text.lines().map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn the_client_needs_fewer_than_forty_packages() {
    let all = packages(&[]);
    assert!(all.len() < 40, "{}: {all:?}", all.len());
    assert!(!all.iter().any(|name| name.starts_with("cc ")), "it needs no C compiler: {all:?}");
}
