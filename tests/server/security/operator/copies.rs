//! The copies of the users and ACLs in a server's other data directories.

use std::fs;

use super::{Site, assert_says};

/// A stopped server with the directories `first` and `d`.
fn with_two_drives() -> Site {
    let mut site = Site::new(&[]);
    for name in ["root", "eve"] {
        site.ok(&format!("user add {name} --admin --password-stdin --data-dir first"));
    }
    site.serve("--data-dir first");
    site.stop();
    site
}

#[test]
fn a_removal_reaches_the_copies_by_any_name_of_the_first_directory() {
    let site = with_two_drives();
    std::os::unix::fs::symlink("first", site.path("link")).unwrap();
    assert_says(&site.refused("user add bob --data-dir d"), "not its server's first");
    site.ok("user remove eve --data-dir link");
    fs::remove_dir_all(site.path("first")).unwrap();
    site.ok("dirs remove first --data-dir d --accept-loss");
    let users = site.ok("user list --data-dir d");
    assert!(users.contains("root") && !users.contains("eve"), "{users}");
}

#[test]
fn a_removal_that_a_drive_has_missed_is_not_confirmed() {
    let mut site = with_two_drives();
    fs::rename(site.path("d"), site.path("unmounted")).unwrap();
    site.ok("user add bob --data-dir first");
    assert_says(&site.refused("user remove bob --data-dir first"), "has missed it");
    site.serve("--data-dir first");
    site.ok("acl grant eve read --all --user root");
    assert_says(&site.refused("user remove eve --user root"), "has missed it");
    site.refused("user list --user eve");
}
