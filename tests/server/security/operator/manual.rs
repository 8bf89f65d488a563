//! Runs commands of `docs/security.md` as they stand on the page.

use std::path::Path;
use std::process::Command;

use super::{Site, assert_says};
use crate::support::process::output_of;

/// The blocks of commands in one section of the page.
fn blocks(heading: &str) -> Vec<String> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/security.md");
    let page = std::fs::read_to_string(page).unwrap();
    let section = page.split_once(heading).expect(heading).1.split("\n## ").next().unwrap();
    let blocks = section.split("```sh\n").skip(1);
    blocks.map(|block| block.split_once("```").unwrap().0.to_owned()).collect()
}

/// Runs each line in a shell. The test starts the servers itself, because it needs free ports.
fn paste(site: &mut Site, block: &str) {
    if block.contains("--data-dir") {
        site.stop();
    }
    for line in block.lines() {
        if let Some(flags) = line.strip_prefix("ringlog serve --data-dir d") {
            site.serve(flags.trim_end_matches('&'));
            continue;
        }
        let mut shell = Command::new("sh");
        let script = format!("ringlog() {{ \"$PROGRAM\" \"$@\"; }}\n{line}");
        shell.args(["-ec", &script]).env("PROGRAM", env!("CARGO_BIN_EXE_ringlog"));
        shell.envs(site.server.iter().map(|server| ("RINGLOG_SERVER", &server.addresses[0])));
        let output = shell.current_dir(site.dir.path()).output().unwrap();
        assert!(output.status.success(), "{line}: {}", output_of(&output));
    }
}

#[test]
fn the_migration_to_logins_locks_no_client_out_before_its_last_step() {
    let mut site = Site::new(&[]);
    site.serve("");
    site.ok("topic create orders");
    let [optional, logins, required] = &blocks("## Migrating a server in use")[..] else {
        panic!("the migration has three steps");
    };
    let as_alice = "produce orders --user alice --password-file alice.password";
    paste(&mut site, optional);
    site.ok("produce orders");
    paste(&mut site, logins);
    site.ok("produce orders");
    site.ok(as_alice);
    paste(&mut site, required);
    site.ok(as_alice);
    assert_says(&site.refused("produce orders"), "requires a login");
    let left = site.ok("acl list ANONYMOUS --json --user admin --password-file admin.password");
    assert_eq!(left, "");
}
