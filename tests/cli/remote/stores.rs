//! Stores that differ from Amazon S3, are full, or lose objects.

use ringlog_client::Isolation::ReadUncommitted;

use super::acks::{REMOTE_ACKS, append};
use super::history::{remote_state, wait_for_state};
use super::restore::{restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, first_owner, get};
use super::stored::has_records;
use super::upload::{LOCAL_ACKS, alter, copied_site, create, roll, wait_for};
use crate::aborted::read;
use crate::support::ports::free_address;
use crate::support::s3::{Fault, Request};

const OVER_QUOTA: Fault =
    Fault::Answer(400, "<Error><Code>XMinioAdminBucketQuotaExceeded</Code></Error>");

/// The key of the records of the first segment of "t".
pub(super) fn segment_key(site: &Site) -> String {
    site.s3.keys().into_iter().find(|key| is_first_segment(key)).unwrap()
}

fn is_first_segment(key: &str) -> bool {
    key.starts_with("prefix/t-") && key.ends_with("/00000000000000000000.log")
}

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

#[test]
fn retention_frees_a_bucket_that_refuses_ticks() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    server.client().create_topic("other", 1, &[("remote.storage.enable", "true")]).unwrap();
    append(&server, "t", "sealed");
    roll(&server);
    append(&server, "t", "journaled");
    wait_for(&server, "both are copied", |it| (it.segments_end, it.copied_end) == (1, 2));
    site.s3.inject(|it| (it.is_tick() && has_records(&it.body, "other")).then_some(OVER_QUOTA));
    append(&server, "other", "b1");
    wait_for_state(&server, "denied");
    alter(&server, &[("retention.ms", "1")]);
    wait_until(&server, "the expired records are deleted", || {
        let has_them = |bytes: &[u8]| {
            ["sealed", "journaled"].map(|it| bytes.windows(it.len()).any(|at| at == it.as_bytes()))
        };
        site.s3.objects().values().all(|bytes| has_them(bytes) == [false; 2])
    });
    site.s3.heal();
    alter(&server, &[("retention.ms", "-1")]);
    append(&server, "t", "a3");
    wait_for_copy(&site, &server);
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_eq!(read(&site.serve("b", &[]), ReadUncommitted), "a3");
}

#[test]
fn an_owner_serves_in_a_bucket_that_refuses_every_write_and_names_the_remedy() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &["--standby-after", "4s"]);
    create(&owner, &[LOCAL_ACKS]);
    site.s3.inject(|it| (it.method == "PUT").then_some(OVER_QUOTA));
    let challenges =
        || site.s3.count(|it| it.request.method == "GET" && it.request.key.contains("/probe-"));
    wait_until(&owner, "the last lease has run out", || challenges() > 16);
    append(&owner, "t", "a1");
    let status = crate::run(&["remote", "status", &format!("--server={}", owner.addresses[0])]).1;
    assert!(status.contains(": denied;") && status.contains("raise the quota"), "{status}");
}

#[test]
fn an_error_is_classed_by_the_stores_answer_and_not_by_the_key() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    server.client().create_topic("AccessDenied", 1, &[("remote.storage.enable", "true")]).unwrap();
    site.s3.inject(|it| it.key.contains("/AccessDenied-").then_some(Fault::Status(503)));
    append(&server, "AccessDenied", "a1");
    server.client().roll("AccessDenied", 0).unwrap();
    wait_for_state(&server, "unreachable");
}

#[test]
fn a_restore_outlasts_lost_answers_to_its_probe() {
    let (site, mut lost) = (copied_site(&[], "a"), 0);
    site.s3.inject(move |it| {
        lost += u32::from(it.method == "PUT");
        (it.method == "PUT" && lost <= 4).then_some(Fault::ApplyAndDrop)
    });
    assert_eq!(restore(&site, "b", &[]).0, 0);
}

#[test]
fn a_segment_that_the_bucket_has_lost_is_uploaded_again() {
    let site = copied_site(&[], "ab|c");
    site.s3.remove(&segment_key(&site));
    let server = site.serve("a", &[]);
    await_line(&server, "t-0: the bucket has lost objects of 1 segments");
    wait_until(&server, "the bucket is whole", || site.run(&["remote", "verify"]).0 == 0);
}

#[test]
fn a_lost_segment_is_found_even_if_its_log_opens_after_the_first_sweep() {
    let site = copied_site(&[], "ab|");
    site.s3.remove(&segment_key(&site));
    let sweeps =
        || site.s3.count(|it| it.request.query.get("prefix").is_some_and(|it| it == "prefix/"));
    let before = sweeps();
    site.s3.inject(|it| it.key.ends_with("/chunks").then_some(Fault::Pause));
    let server = site.serve("a", &[]);
    wait_until(&server, "the prefix is listed", || sweeps() > before);
    site.s3.heal();
    await_line(&server, "t-0: the bucket has lost objects of 1 segments");
}

#[test]
fn deletions_that_keep_failing_show_in_the_status_until_they_work() {
    let site = copied_site(&[], "ab|c");
    let server = site.serve("a", &[]);
    site.s3.inject(|it| (it.method == "POST").then_some(Fault::Answer(200, "<Unknown>")));
    server.client().delete_topic("t").unwrap();
    let status = || crate::run(&["remote", "status", &format!("--server={}", server.addresses[0])]);
    wait_until(&server, "the status tells", || status().1.contains("deleting them fails"));
    site.s3.heal();
    wait_for_state(&server, "ok");
    assert!(!site.s3.keys().iter().any(|key| is_first_segment(key)));
}

#[test]
fn renewals_of_the_lease_do_not_prolong_a_stop_whose_last_tick_hangs() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[LOCAL_ACKS]);
    site.s3.inject(|it| it.is_tick().then_some(Fault::Hang));
    append(&owner, "t", "a1");
    let renewals =
        || site.s3.count(|it| it.request.is_write() && it.request.key.ends_with("/lease"));
    let before = renewals();
    assert_eq!(owner.stop().code(), Some(1));
    // The documented 8 s have 16 renewals, and the tick's own deadline has 60.
    assert!(renewals() < before + 40);
}
