//! Users and ACLs across takeovers and restores.

use std::fs;

use super::restore::restore;
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, following, get, serving};
use crate::support::ports::free_address;
use crate::support::process::Server;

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
