//! The remote journal: one object for all partitions, which nothing else delays.

use std::fs;
use std::os::unix::fs::MetadataExt;

use ringlog_engine::format::remote::{Document, DocumentError, Root};

use super::history::{History, wait_for_state};
use super::restore::{ask, restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::stored::{BucketCopy, FENCE, ROOT, edit_root, has_records, split_tick, tick_key};
use super::upload::{NO_COPY, alter, copied_site, create, fill, put, roll, try_put, wait_for};
use crate::support::process::Server;
use crate::support::s3::{Fault, Request};

/// The keys of the ticks that have records of the topic `t`.
fn ticks_with_records(site: &Site) -> Vec<String> {
    let objects = site
        .s3
        .objects()
        .into_iter()
        .filter(|(key, _)| key.len() == tick_key(0).len() && key.contains("/journal/"));
    objects.filter(|(_, bytes)| has_records(bytes, "t")).map(|(key, _)| key).collect()
}

/// Appends each record, and waits for its tick.
fn put_in_ticks(server: &Server, first: i64, keys: &str) {
    for (end, key) in (first + 1..).zip(keys.chars()) {
        put(server, &key.to_string());
        wait_for(server, "the record is copied", |it| it.copied_end == end);
    }
}

fn uploaded_bytes(site: &Site) -> usize {
    site.s3.log().iter().map(|exchange| exchange.request.body.len()).sum()
}

#[test]
fn a_quiet_partition_is_flushed_and_copied_in_ticks_that_its_sealed_segment_replaces() {
    let site = Site::new();
    let server = site.serve("a", &["--flush", "os"]);
    create(&server, &[]);
    put_in_ticks(&server, 0, "abc");
    assert_eq!(
        (ticks_with_records(&site).len(), BucketCopy::last(&site).keys().join("")),
        (3, "abc".into())
    );
    assert_eq!(site.local_segments("a/t-0"), [0], "a tick rolls nothing");
    roll(&server);
    wait_until(&server, "the ticks are deleted", || ticks_with_records(&site).is_empty());
    let copy = BucketCopy::last(&site);
    assert_eq!((copy.tail.len(), copy.keys().join("")), (0, "abc".into()));
    assert_eq!(site.s3.get(&tick_key(0)).unwrap(), FENCE, "a fence stays for ever");
    assert_eq!(Root::parse(&site.s3.get(ROOT).unwrap()), Err(DocumentError::Version(2)));
}

#[test]
fn a_segment_rolls_after_two_hours_in_the_journal() {
    let site = copied_site(&[], "ab");
    // A start commits the root, which then has the tail.
    let mut server = site.serve("a", &[]);
    wait_for_copy(&site, &server);
    assert!(server.stop().success());
    edit_root(&site, |root| {
        let tail = root["journal"]["tails"].as_object_mut().unwrap().values_mut().next().unwrap();
        let since = &mut tail["segments"][0]["since_ms"];
        *since = (since.as_i64().unwrap() - 2 * 3_600_000).into();
    });
    let server = site.serve("a", &[]);
    wait_until(&server, "the ticks are deleted", || ticks_with_records(&site).is_empty());
    assert_eq!(site.local_segments("a/t-0"), [0, 2]);
}

#[test]
fn busy_partitions_share_their_objects_and_a_clean_stop_copies_them_all() {
    let site = Site::new();
    let mut server = site.serve_sharded("a", 2, &["--remote-interval", "1h"]);
    let mut histories = History::tiered_partitions(&server, "t", 40);
    wait_for_state(&server, "ok");
    histories.iter_mut().for_each(|history| history.append(&server, 1));
    assert!(server.stop().success());
    assert_eq!(site.s3.count(|it| it.request.key.contains("/t-")), 0);
    assert!(ticks_with_records(&site).len() <= 3);
    let (code, _, error) = restore(&site, "b", &[]);
    assert_eq!(code, 0, "a server that has stopped needs no --force: {error}");
    let server = site.serve("b", &[]);
    histories.iter().for_each(|history| history.assert_served(&server));
}

#[test]
fn neither_a_segment_nor_a_commit_nor_a_listing_that_hangs_delays_a_tick() {
    let kinds: [fn(&Request) -> bool; 3] = [
        |it| it.key.ends_with(".log"),
        Request::is_commit,
        |it| it.query.contains_key("list-type"),
    ];
    for hangs in kinds {
        let site = Site::new();
        let server = site.serve("a", &[]);
        create(&server, &[]);
        put_in_ticks(&server, 0, "a");
        site.s3.inject(move |request| hangs(request).then_some(Fault::Hang));
        roll(&server);
        wait_until(&server, "a request hangs", || site.s3.count(|it| it.fault.is_some()) > 0);
        put_in_ticks(&server, 1, "bc");
        assert_eq!(site.s3.count(|it| it.fault.is_some()), 1, "it has not timed out");
    }
}

#[test]
fn a_large_tick_counts_only_when_all_its_objects_are_there() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    put_in_ticks(&server, 0, "a");
    site.s3.inject(|request| request.is_tick().then_some(Fault::Pause));
    wait_until(&server, "a tick waits", || site.s3.count(|it| it.fault.is_some()) > 0);
    (0..10).for_each(|_| try_put(&server, "b", Some(&vec![7; 900_000])).unwrap());
    server.client().flush("t", 0).unwrap();
    site.s3.inject(|request| request.key.ends_with("-2").then_some(Fault::Status(400)));
    let puts =
        |suffix| site.s3.count(|it| it.request.is_write() && it.request.key.ends_with(suffix));
    wait_until(&server, "an object fails again", || puts("-2") > 2);
    assert_eq!(BucketCopy::last(&site).end(), 1);
    site.s3.heal();
    wait_for(&server, "all is copied", |it| it.copied_end == 11);
    server.kill();
    assert_eq!(site.run(&["remote", "verify", "--deep"]).0, 0);
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let log = |dir: &str| fs::read(site.path(dir).join("t-0/00000000000000000000.log")).unwrap();
    assert!(log("a") == log("b"));
}

#[test]
fn a_log_with_a_backlog_catches_up_by_segments_and_then_joins_the_cut() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[("remote.log.copy.disable", "true")]);
    (0..6).for_each(|_| try_put(&server, "a", Some(&vec![7; 900_000])).unwrap());
    wait_for_copy(&site, &server);
    alter(&server, &[("remote.log.copy.disable", "false")]);
    wait_until(&server, "it joins", || BucketCopy::last(&site).is_in_cut);
    assert_eq!(site.s3.count(|it| it.request.is_tick() && has_records(&it.request.body, "t")), 0);
    put_in_ticks(&server, 6, "b");
    assert_eq!(BucketCopy::last(&site).keys().join(""), "aaaaaab");
}

#[test]
fn deleted_records_are_not_uploaded_again() {
    let site = Site::new();
    let server = site.serve("a", &["--retention-check-interval", "1h"]);
    create(&server, &[]);
    for end in 1..=4 {
        try_put(&server, "a", Some(&vec![7; 500_000])).unwrap();
        wait_for(&server, "the record is copied", |it| it.copied_end == end);
        server.client().delete_records("t", 0, end).unwrap();
    }
    assert!(uploaded_bytes(&site) < 3_000_000, "{}", uploaded_bytes(&site));
}

#[test]
fn a_tick_with_an_unclear_answer_is_neither_lost_nor_taken_for_a_fence() {
    let (site, mut ticks) = (Site::new(), 0);
    site.s3.inject(move |request| {
        let faults =
            [Fault::ApplyAndDrop, Fault::Status(409), Fault::ApplyAndStatus(412), Fault::Hang];
        let is_hit = request.is_tick() && has_records(&request.body, "t");
        ticks += usize::from(is_hit);
        faults.get(ticks / 2).copied().filter(|_| is_hit && ticks % 2 == 1)
    });
    let server = site.serve("a", &[]);
    create(&server, &[]);
    put_in_ticks(&server, 0, "abcdefg");
    assert_eq!(site.s3.count(|it| it.fault.is_some()), 4);
    assert_eq!(BucketCopy::last(&site).keys().join(""), "abcdefg");
}

/// The successor has long deleted the ticks around its fence when the old owner wakes up.
#[test]
fn an_owner_that_was_paused_during_a_takeover_writes_no_further_tick() {
    let site = Site::new();
    let old = site.serve("a", &[]);
    create(&old, &[]);
    put_in_ticks(&old, 0, "a");
    old.signal("STOP");
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let mut new = site.serve("b", &[]);
    fill(&new, "b|");
    wait_for(&new, "the segment is copied", |it| it.segments_end == 2);
    wait_until(&new, "the ticks are deleted", || ticks_with_records(&site).is_empty());
    assert!(new.stop().success());
    old.signal("CONT");
    _ = try_put(&old, "x", Some(b""));
    wait_for_state(&old, "fenced");
    assert_eq!(ticks_with_records(&site), [""; 0]);
    assert_eq!(BucketCopy::last(&site).keys().join(""), "ab");
}

#[test]
fn the_fence_of_a_server_that_has_lost_the_root_does_not_stop_the_owner() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    put_in_ticks(&server, 0, "a");
    site.s3.inject(|request| request.is_tick().then_some(Fault::Pause));
    wait_until(&server, "a tick waits", || site.s3.count(|it| it.fault.is_some()) > 0);
    let held = site.s3.log().into_iter().find(|it| it.fault.is_some()).unwrap();
    site.s3.put(&held.request.key, FENCE.into());
    site.s3.heal();
    put_in_ticks(&server, 1, "b");
    assert_eq!(BucketCopy::last(&site).keys().join(""), "ab");
}

#[test]
fn a_lost_tick_ends_a_restore_at_the_cut_before_it_and_the_owner_repairs_it() {
    for is_restored in [true, false] {
        let site = Site::new();
        let server = site.serve("a", &[]);
        create(&server, &[]);
        put_in_ticks(&server, 0, "a");
        site.s3.inject(|request| request.is_commit().then_some(Fault::Hang));
        // The next start completes this commit. A later one would name the lost tick.
        server.client().create_topic("other", 1, &[NO_COPY]).unwrap();
        wait_until(&server, "a commit hangs", || site.s3.count(|it| it.fault.is_some()) > 0);
        put_in_ticks(&server, 1, "bc");
        server.kill();
        site.s3.heal();
        let lost = ticks_with_records(&site).remove(1);
        assert_eq!(split_tick(&site.s3.get(&lost).unwrap()).0["logs"][0]["end"], 2);
        site.s3.remove(&lost);
        assert!(site.run(&["remote", "verify"]).1.contains(&lost));
        if is_restored {
            let (code, _, error) = restore(&site, "b", &["--force"]);
            assert!(
                code == 1 && error.contains(&lost) && error.contains("--accept-damage"),
                "{error}"
            );
        } else {
            assert!(site.serve("a", &[]).stop().success());
        }
        let (code, _, error) =
            restore(&site, "b", if is_restored { &["--accept-damage"] } else { &[] });
        assert_eq!(code, 0, "{error}");
        assert_eq!(
            ask(&site.serve("b", &[]), "consume t").lines().count(),
            if is_restored { 1 } else { 3 }
        );
    }
}

#[test]
fn each_restore_has_a_higher_leader_epoch_even_if_the_one_before_copied_nothing() {
    let site = copied_site(&[], "a");
    let epochs = ["b", "c"].map(|name| {
        assert_eq!(restore(&site, name, &["--force"]).0, 0);
        let text = fs::read_to_string(site.path(name).join("t-0/leader-epoch-checkpoint")).unwrap();
        text.lines().last().unwrap().split(' ').next().unwrap().parse::<i32>().unwrap()
    });
    assert!(epochs[0] < epochs[1], "{epochs:?}");
}

#[test]
fn users_and_acls_are_restored_and_stay_secret_on_the_disk() {
    let site = Site::new();
    let (dir, password) = (site.path("a"), site.path("password"));
    let added =
        crate::run(&["user", "add", "admin", "--admin", "--data-dir", dir.to_str().unwrap()]);
    assert_eq!(added.0, 0, "{added:?}");
    fs::write(&password, added.1).unwrap();
    let mut server = site.serve("a", &["--login", "required"]);
    wait_until(&server, "the first file is copied", || site.s3.ticks() > 1);
    ask(&server, &format!("user add app --user admin --password-file {}", password.display()));
    assert!(server.stop().success());
    assert_eq!(restore(&site, "b", &[]).0, 0);
    let file = |name: &str| site.path(name).join("ringlog-access.toml");
    assert_eq!(fs::read(file("b")).unwrap(), fs::read(file("a")).unwrap());
    assert_eq!(file("b").metadata().unwrap().mode() & 0o077, 0);
}

#[test]
fn a_lost_manifest_halts_only_its_own_partition() {
    let site = copied_site(&[], "a|b");
    let server = site.serve("a", &[]);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 1);
    server.kill();
    site.s3
        .keys()
        .iter()
        .filter(|key| key.ends_with("/manifest"))
        .for_each(|key| site.s3.remove(key));
    let server = site.serve("a", &[]);
    let mut other = History::tiered(&server, "other");
    other.append(&server, 1);
    other.wait_until_tiered(&site, "a", &server);
    wait_for_state(&server, "failed");
    server.kill();
    fs::write(site.path("a/t-0/ringlog-remote.replace"), "").unwrap();
    let server = site.serve("a", &[]);
    put_in_ticks(&server, 2, "c");
    assert_eq!(BucketCopy::last(&site).keys().join(""), "abc");
}

#[test]
fn denied_deletions_show_in_the_status_and_are_logged_once() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    put_in_ticks(&server, 0, "a");
    site.s3.inject(|request| (!request.deleted_keys().is_empty()).then_some(Fault::Status(403)));
    roll(&server);
    wait_for_state(&server, "denied");
    wait_until(&server, "it is tried again", || site.s3.count(|it| it.fault.is_some()) > 1);
    put_in_ticks(&server, 1, "b");
    assert_eq!(server.lines("unused objects stay").len(), 1);
}
