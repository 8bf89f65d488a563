//! Tests of fencing: if two servers use one bucket prefix, exactly one may write to it.

use super::history::{History, LOCAL_BYTES, remote_state, wait_for_state};
use super::restore::restore;
use super::site::{Site, wait_until};
use super::stored::BucketCopy;
use super::upload::{copied_site, pause_records, put, wait_for_upload_request};
use crate::support::process::Server;
use crate::support::s3::Fault;

const NAMES: [&str; 2] = ["a", "b"];

/// Waits until each server's commit is held by the store, lets them race, and returns the winner's
/// and the loser's index.
fn race(site: &Site, servers: &[Server; 2]) -> (usize, usize) {
    let held = || site.s3.count(|one| one.request.is_commit() && one.status.is_none());
    wait_until(&servers[1], "both commit", || held() == 2);
    site.s3.heal();
    let has_lost = |at: &usize| ["fenced", "failed"].contains(&&*remote_state(&servers[*at]));
    wait_until(&servers[0], "one has lost", || (0..2).any(|at| has_lost(&at)));
    let loser = (0..2).find(has_lost).unwrap();
    (1 - loser, loser)
}

#[test]
fn of_two_clones_of_a_disk_one_writes_and_the_other_stays_fenced() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 2 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    assert!(server.stop().success());
    site.copy("a", "b");

    site.s3.inject(|request| request.is_commit().then_some(Fault::Pause));
    let servers = NAMES.map(|name| site.serve(name, &[]));
    let (shared_end, mut histories) = (history.end(), [history.fork(), history]);
    (0..2).for_each(|at| histories[at].append(&servers[at], 2 * LOCAL_BYTES));
    let (winner, loser) = race(&site, &servers);
    histories[winner].append(&servers[winner], LOCAL_BYTES);
    histories[winner].wait_until_tiered(&site, NAMES[winner], &servers[winner]);
    histories[winner].assert_served(&servers[winner]);

    // The loser keeps what it has acked, for salvage, and acks nothing more.
    wait_for_state(&servers[loser], "fenced");
    let refusal = histories[loser].try_append(&servers[loser], 1).unwrap_err();
    assert!(refusal.to_string().contains("taken over"), "{refusal}");
    histories[loser].assert_served(&servers[loser]);
    assert!(histories[loser].local_segments(&site, NAMES[loser])[0] <= shared_end);

    // It stays fenced after a restart, although the winner is gone, and writes nothing.
    drop(servers);
    let writes = || site.s3.count(|one| one.request.is_write());
    let mut server = site.serve(NAMES[loser], &[]);
    let before = writes();
    histories[loser].try_append(&server, 1).unwrap_err();
    assert_eq!(remote_state(&server), "fenced");
    histories[loser].assert_served(&server);
    server.stop();
    assert_eq!(writes(), before);
    histories[winner].assert_bucket_is_a_prefix(&site.s3);
}

#[test]
fn of_two_new_servers_that_race_for_an_empty_prefix_one_writes() {
    let site = Site::new();
    site.s3.inject(|request| request.is_commit().then_some(Fault::Pause));
    let servers = NAMES.map(|name| site.serve(name, &[]));
    let mut histories =
        [History::tiered(&servers[0], "t"), History::tiered(&servers[1], "t").fork()];
    (0..2).for_each(|at| histories[at].append(&servers[at], 2 * LOCAL_BYTES));
    let (winner, loser) = race(&site, &servers);
    histories[winner].wait_until_tiered(&site, NAMES[winner], &servers[winner]);
    histories[winner].assert_served(&servers[winner]);
    assert_eq!(histories[loser].local_segments(&site, NAMES[loser])[0], 0);
    histories[loser].assert_served(&servers[loser]);
}

#[test]
fn an_old_backup_replaces_the_copy_on_request_unless_it_lacks_a_topic_or_a_takeover() {
    for meanwhile in ["records", "a topic", "a takeover"] {
        let site = copied_site(&[], "a");
        site.copy("a", "backup");
        let mut server = site.serve("a", &[]);
        put(&server, "b");
        if meanwhile == "a topic" {
            server.client().create_topic("new", 1, &[]).unwrap();
        }
        assert!(server.stop().success());
        assert!(meanwhile != "a takeover" || restore(&site, "b", &[]).0 == 0);
        wait_for_state(&site.serve("backup", &[]), "fenced");
        std::fs::write(site.path("backup/t-0/ringlog-remote.replace"), "").unwrap();
        let server = site.serve("backup", &[]);
        wait_for_state(&server, if meanwhile == "records" { "ok" } else { "fenced" });
        if meanwhile == "records" {
            put(&server, "c");
            wait_until(&server, "it is replaced", || {
                BucketCopy::last(&site).keys().join("") == "ac"
            });
        }
    }
}

#[test]
fn a_stop_that_a_takeover_has_overtaken_does_not_end_with_0() {
    let site = copied_site(&[], "a");
    let mut server = site.serve("a", &[]);
    pause_records(&site);
    put(&server, "b");
    wait_for_upload_request(&site, &server);
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    site.s3.heal();
    assert_eq!(server.stop().code(), Some(1), "{}", server.log_text());
    assert_eq!(server.lines("has taken over without them").len(), 1, "{}", server.log_text());
}
