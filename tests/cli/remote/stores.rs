//! Stores that differ from Amazon S3, are full, or lose objects.

use ringlog_client::Isolation::ReadUncommitted;

use super::acks::{REMOTE_ACKS, append};
use super::history::{remote_state, wait_for_state};
use super::restore::{restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::standby::{await_line, get};
use super::stored::has_records;
use super::upload::{create, roll, wait_for};
use crate::aborted::read;
use crate::support::ports::free_address;
use crate::support::s3::{Fault, Request};

fn assert_copies(site: &Site) {
    let mut server = site.serve("a", &[]);
    create(&server, &[REMOTE_ACKS]);
    append(&server, "t", "a1");
    assert!(server.stop().success());
    assert_eq!(restore(site, "b", &[]).0, 0);
    let server = site.serve("b", &[]);
    append(&server, "t", "a2");
    assert_eq!(read(&server, ReadUncommitted), "a1 a2");
}

#[test]
fn a_store_that_matches_only_unquoted_etags_works() {
    let site = Site::new();
    let is_quoted = |it: &Request| it.headers.get("if-match").is_some_and(|tag| tag.contains('"'));
    site.s3.inject(move |it| is_quoted(it).then_some(Fault::Status(412)));
    assert_copies(&site);
}

#[test]
fn a_store_that_throttles_the_writes_of_one_key_works() {
    let (site, mut written_at) = (Site::new(), std::collections::HashMap::new());
    site.s3.inject(move |it| {
        let (now, second) = (std::time::Instant::now(), std::time::Duration::from_secs(1));
        if it.method != "PUT" {
            return None;
        } else if written_at.get(&it.key).is_some_and(|at| now < *at + second) {
            return Some(Fault::Status(429));
        }
        written_at.insert(it.key.clone(), now).and(None)
    });
    let server = site.serve("a", &[]);
    create(&server, &[]);
    append(&server, "t", "a1");
    wait_for_copy(&site, &server);
}

#[test]
fn a_store_without_conditional_writes_is_a_failure_and_no_outage() {
    let site = Site::new();
    site.s3.inject(|it| it.headers.contains_key("if-none-match").then_some(Fault::Status(501)));
    let server = site.serve("a", &[]);
    wait_for_state(&server, "failed");
    await_line(&server, "use another store");
}

#[test]
fn each_start_probes_the_store_and_a_failed_probe_is_final() {
    let (site, metrics) = (Site::new(), free_address());
    let mut server = site.serve("a", &[]);
    create(&server, &[]);
    assert!(server.stop().success());
    site.s3.inject(|_| Some(Fault::IgnoreConditions));
    let server = site.serve("a", &["--metrics", &metrics]);
    wait_for_state(&server, "failed");
    site.s3.heal();
    wait_until(&server, "it is not ready", || get(&metrics, "/readyz").contains("conditional"));
    let writes = site.s3.count(|it| it.request.is_write());
    (0..50).for_each(|_| append(&server, "t", "a1"));
    assert_eq!(
        (remote_state(&server), site.s3.count(|it| it.request.is_write())),
        ("failed".into(), writes)
    );
}

#[test]
fn a_restore_outlasts_a_burst_of_503() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    create(&server, &[]);
    append(&server, "t", "a1");
    assert!(server.stop().success());
    let mut requests = 0;
    site.s3.inject(move |_| {
        requests += 1;
        (2..80).contains(&requests).then_some(Fault::Status(503))
    });
    assert_eq!(restore(&site, "b", &[]).0, 0);
}

#[test]
fn deleting_a_topic_frees_a_bucket_that_refuses_ticks() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    server.client().create_topic("other", 1, &[("remote.storage.enable", "true")]).unwrap();
    append(&server, "t", "a1");
    roll(&server);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
    site.s3.inject(|it| {
        (it.is_tick() && has_records(&it.body, "other")).then_some(Fault::Status(403))
    });
    append(&server, "other", "b1");
    wait_for_state(&server, "denied");
    server.client().delete_topic("t").unwrap();
    wait_until(&server, "its objects are deleted", || {
        !site.s3.keys().iter().any(|key| key.starts_with("prefix/t-"))
    });
    site.s3.heal();
    wait_for_copy(&site, &server);
}

#[test]
fn no_tick_releases_remote_acks_while_the_root_is_missing() {
    let site = Site::new();
    let server = site.serve("a", &["--remote-interval", "20ms"]);
    create(&server, &[REMOTE_ACKS]);
    append(&server, "t", "a1");
    site.s3.inject(|it| it.is_commit().then_some(Fault::Pause));
    wait_until(&server, "a commit waits", || site.s3.count(|it| it.fault.is_some()) > 0);
    let root = site.s3.get("prefix/root").unwrap();
    site.s3.remove("prefix/root");
    site.s3.heal();
    await_line(&server, "has vanished");
    let looks = || site.s3.count(|it| it.request.key.ends_with("/root"));
    let (ticks, before) = (site.s3.ticks(), looks());
    wait_until(&server, "it has looked again", || looks() > before + 6);
    assert!(site.s3.ticks() <= ticks + 1, "ticks continue");
    site.s3.put("prefix/root", root);
    append(&server, "t", "a2");
}
