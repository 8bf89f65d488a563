//! What a start without `--login` does.

use super::{Site, assert_says};
use crate::support::certs::{Authority, Issued};

const ADMIN: &str = "user add root --admin --password-stdin";
const FILE: &str = "d/ringlog-access.toml";

/// Returns the refusal that `--check` and a start have in common.
#[track_caller]
fn refusal(site: &Site, flags: &str) -> String {
    let said = site.refused(&format!("serve --check {flags}"));
    assert_eq!(site.refused(&format!("serve {flags}")), said);
    said
}

#[test]
fn a_server_that_has_had_users_requires_logins_unless_it_is_told_otherwise() {
    let mut site = Site::new(&[ADMIN]);
    site.serve("");
    assert_says(&site.refused("topic list"), "requires a login");
    site.ok("user remove root --user root");
    site.serve("");
    assert_says(&site.refused("topic list"), "requires a login");
    site.serve("--login off");
    site.ok("topic list");
}

#[test]
fn a_command_that_changes_nothing_does_not_turn_logins_on() {
    let mut site = Site::new(&[]);
    site.serve("");
    site.stop();
    site.refused("acl revoke alice read --all --data-dir d");
    site.serve("");
    site.ok("topic list");
}

#[test]
fn users_of_an_earlier_version_stop_a_start_until_one_has_used_them() {
    let mut site = Site::new(&[ADMIN]);
    site.serve("");
    site.stop();
    let text = std::fs::read_to_string(site.path(FILE)).unwrap();
    let older = text.split_inclusive('\n').filter(|line| !line.starts_with("#login"));
    site.write(FILE, String::from_iter(older));
    site.ok("user add alice --password-stdin --data-dir d");
    site.serve("--login off");
    site.stop();
    let said = refusal(&site, "--data-dir d --listen 127.0.0.1:0");
    ["--login required", "--login optional", "--login off"]
        .iter()
        .for_each(|it| assert_says(&said, it));
    assert!(site.path("d/.kafka_cleanshutdown").exists());
    site.serve("--login optional");
    site.serve("");
    assert_says(&site.refused("topic list"), "requires a login");
}

#[test]
fn the_users_in_a_copy_guard_a_directory_that_becomes_the_first() {
    let mut site = Site::new(&[]);
    site.ok(&format!("{ADMIN} --data-dir lost"));
    site.serve("--data-dir lost");
    site.stop();
    std::fs::remove_dir_all(site.path("lost")).unwrap();
    site.ok("serve --check --data-dir d --listen 0.0.0.0:1");
    site.serve("");
    assert_says(&site.refused("topic list"), "requires a login");
}

#[test]
fn a_client_ca_turns_acls_on_but_takes_no_rights_by_surprise() {
    let (ca, mut site) = (Authority::new(), Site::new(&[]));
    let (Issued { cert, key, .. }, alice, path) = (ca.server(), ca.client("alice"), ca.path());
    let [cert, key, path, alice_cert, alice_key] =
        [&cert, &key, &path, &alice.cert, &alice.key].map(|path| path.display());
    let tls = format!("--tls-cert {cert} --tls-key {key} --tls-client-ca {path}");
    let create = format!(
        "topic create t --tls-ca {path} --client-cert {alice_cert} --client-key {alice_key}"
    );
    for _ in 0..2 {
        site.serve(&tls);
        assert_says(&site.refused(&create), "not authorized");
    }

    let mut used = Site::new(&[]);
    used.serve(&format!("{tls} --login off"));
    used.stop();
    assert_says(
        &refusal(&used, &format!("--data-dir d --listen 127.0.0.1:0 {tls}")),
        "--login off",
    );
    used.ok("acl grant alice admin --all --data-dir d");
    used.serve(&tls);
    used.ok(&create);
}

#[test]
fn a_listener_beyond_loopback_needs_users_or_a_choice() {
    let site = Site::new(&[]);
    let check = |flags: &str| site.run(&format!("serve --check --data-dir d {flags}"), b"");
    for (open, name) in [("--listen 0.0.0.0:1", "native"), ("--kafka [::1]:1,[::]:999", "kafka")] {
        let said = refusal(&site, &format!("--data-dir d --shards 1 {open}"));
        ["ringlog user add", "--login off"].iter().for_each(|way_on| assert_says(&said, way_on));
        for choice in ["--login off", "--login optional", &format!("--unsecured {name}")] {
            check(&format!("{open} {choice}")).unwrap();
        }
        check(&format!("{open} --unsecured metrics")).unwrap_err();
    }
    assert!(!site.path("d").exists());
    assert_says(&check("--metrics 0.0.0.0:1").unwrap(), "only the health checks");
    site.ok(&format!("{ADMIN} --data-dir d"));
    check("--listen 0.0.0.0:1").unwrap();
    let pair = "--listen 0.0.0.0:1 --remote s3://logs/prod --standby";
    let said = site.refused(&format!("serve --data-dir d {pair}"));
    assert_says(&said, "Give both --login required");
}
