//! Users and ACLs across takeovers and restores.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use super::restore::restore;
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, following, get, serving};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

/// Adds an administrator to the directory `a`, and keeps its password in a file of its name.
fn add_admin(site: &Site, name: &str) {
    let (code, password, notes) = offline(site, "a", &format!("user add {name} --admin"));
    assert_eq!(code, 0, "{notes}");
    fs::write(site.path(name), password).unwrap();
}

fn offline(site: &Site, dir: &str, line: &str) -> (i32, String, String) {
    let dir = format!("--data-dir={}", site.path(dir).display());
    crate::run(&Vec::from_iter(line.split(' ').chain([&*dir])))
}

#[track_caller]
fn assert_requires_login(server: &Server) {
    let (_, _, error) = crate::run(&["topic", "list", "--server", server.address()]);
    assert!(error.contains("requires a login"), "{error}");
}

#[test]
fn users_that_arrive_on_a_standby_guard_its_metrics_and_its_successor() {
    let (site, metrics) = (Site::new(), free_address());
    let owner = site.serve("a", &[]);
    let standby = following(&site, "b", ANY_PORT, &["--metrics", &metrics]);
    assert!(get(&metrics, "/metrics").starts_with("HTTP/1.1 200"));
    owner.terminate();
    add_admin(&site, "admin");
    let owner = site.serve("a", &[]);
    wait_until(&standby, "it has the users", || get(&metrics, "/metrics").contains(" 401 "));
    owner.terminate();
    super::standby::promote(&site, "b", &["--force"]).unwrap();
    assert_requires_login(&serving(standby));
}

#[test]
fn a_restored_server_requires_logins_even_if_its_users_are_lost() {
    for flags in [&[][..], &["--accept-damage"]] {
        let site = Site::new();
        add_admin(&site, "admin");
        let owner = site.serve("a", &[]);
        wait_until(&owner, "the users are copied", || site.s3.ticks() > 1);
        owner.terminate();
        let lost = site.s3.keys().into_iter().filter(|key| key.ends_with("-access"));
        lost.filter(|_| !flags.is_empty()).for_each(|key| site.s3.remove(&key));
        assert_eq!(restore(&site, "b", flags).0, 0);
        assert_eq!(site.path("b").metadata().unwrap().mode() & 0o007, 0);
        assert_requires_login(&site.serve("b", &[]));
    }
}

#[test]
fn a_standby_without_login_stops_at_users_of_an_earlier_version_before_it_takes_over() {
    let site = Site::new();
    add_admin(&site, "admin");
    let file = site.path("a/ringlog-access.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("#login", "#")).unwrap();
    let owner = site.serve("a", &["--login", "off"]);
    wait_until(&owner, "the users are copied", || site.s3.ticks() > 1);
    let mut standby = site.stand_by("b", ANY_PORT, &SOON);
    await_line(&standby, "Choose --login required");
    assert!(!standby.child.wait().unwrap().success());
    following(&site, "b", ANY_PORT, &["--login", "off"]);
}

/// Runs a command as the user `admin`.
fn online(site: &Site, server: &Server, line: &str) -> (i32, String, String) {
    let password = format!("--password-file={}", site.path("admin").display());
    let login = ["--server", server.address(), "--user=admin", &password];
    crate::run(&Vec::from_iter(line.split(' ').chain(login)))
}

#[test]
fn a_confirmed_removal_outlasts_the_loss_of_the_owner() {
    let site = Site::new();
    ["admin", "leaver"].iter().for_each(|name| add_admin(&site, name));
    let owner = site.serve("a", &["--remote-interval", "1h"]);
    wait_until(&owner, "the users are copied", || site.s3.ticks() > 0);
    site.s3.inject(|request| request.is_write().then_some(Fault::Slow(Duration::from_millis(300))));
    let (code, _, notes) = online(&site, &owner, "user remove leaver");
    owner.kill();
    assert_eq!(code, 0, "{notes}");
    site.s3.heal();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let users = offline(&site, "b", "user list").1;
    assert!(users.contains("admin") && !users.contains("leaver"), "{users}");
}

#[test]
fn a_change_that_the_bucket_lacks_is_in_force_but_not_confirmed() {
    let site = Site::new();
    add_admin(&site, "admin");
    let owner = site.serve("a", &[]);
    wait_until(&owner, "the users are copied", || site.s3.ticks() > 1);
    site.s3.inject(|_| Some(Fault::Down));
    let (code, password, notes) = online(&site, &owner, "user password admin");
    assert!(code == 1 && notes.contains("not in its bucket"), "{notes}");
    fs::write(site.path("admin"), password).unwrap();
    assert_eq!(online(&site, &owner, "user list").0, 0);
}

#[test]
fn a_stopped_server_refuses_the_changes_that_its_bucket_would_undo() {
    let site = Site::new();
    let refuses = |dir, line, why| {
        let (code, _, notes) = offline(&site, dir, line);
        assert!(code == 1 && notes.contains(why), "{line}: {notes}");
    };
    let owner = site.serve("a", &[]);
    following(&site, "b", ANY_PORT, &[]).terminate();
    refuses("b", "user add alice --standby-stopped", "the server that owns the bucket");
    owner.terminate();
    add_admin(&site, "admin");
    for line in ["user remove admin", "user password admin", "acl revoke admin admin --all"] {
        refuses("a", line, "would undo it");
    }
    let ticks = site.s3.ticks();
    let paired = serving(site.stand_by("a", ANY_PORT, &[]));
    wait_until(&paired, "it has committed", || site.s3.ticks() > ticks + 2);
    paired.terminate();
    refuses("a", "user add alice", "--standby-stopped");
    assert_eq!(offline(&site, "a", "user remove admin --standby-stopped").0, 0);
}
