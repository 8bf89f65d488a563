//! A store that is down, slow or denies access: appends continue, and so does tiering afterwards.

use std::time::Duration;

use super::history::{History, LOCAL_BYTES, wait_for_state};
use super::site::{Site, wait_until};
use crate::support::s3::Fault;

/// Appends, and kills and starts the server, while every request gets `fault`. The server must
/// report `state`, if one is given, and must catch up by itself once the store works.
fn outlast(fault: Fault, state: Option<&str>) {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 2 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);

    site.s3.inject(move |_| Some(fault));
    let uncopied = history.end();
    history.append(&server, 3 * LOCAL_BYTES);
    wait_until(&server, "a request fails", || site.s3.count(|one| one.fault.is_some()) > 0);
    history.assert_served_from(&server, uncopied);
    server.kill();

    let server = site.serve("a", &[]);
    history.append(&server, LOCAL_BYTES);
    state.into_iter().for_each(|state| wait_for_state(&server, state));
    history.assert_served_from(&server, uncopied);
    assert!(history.local_segments(&site, "a")[0] <= uncopied);
    history.assert_evicted_are_copied(&site, "a");

    site.s3.heal();
    history.wait_until_tiered(&site, "a", &server);
    wait_for_state(&server, "ok");
    history.assert_served(&server);
}

#[test]
fn a_store_that_is_down_loses_nothing_and_is_used_again() {
    outlast(Fault::Down, Some("unreachable"));
}

#[test]
fn a_store_that_is_overloaded_loses_nothing_and_is_used_again() {
    outlast(Fault::Status(503), Some("unreachable"));
}

#[test]
fn a_store_that_denies_access_loses_nothing_and_is_used_again() {
    outlast(Fault::Status(403), Some("denied"));
}

#[test]
fn a_store_that_hangs_delays_no_ack_and_no_start() {
    outlast(Fault::Hang, None);
}

#[test]
fn a_slow_store_gets_every_segment_before_it_is_evicted() {
    let site = Site::new();
    site.s3.inject(|_| Some(Fault::Slow(Duration::from_millis(10))));
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 3 * LOCAL_BYTES);
    wait_until(&server, "a segment is evicted", || {
        history.assert_evicted_are_copied(&site, "a");
        history.local_segments(&site, "a")[0] > 0
    });
    history.assert_served(&server);
    history.wait_until_tiered(&site, "a", &server);
}

/// The store takes every segment, so only the missing commit keeps them on the disk.
#[test]
fn uploaded_segments_are_not_evicted_while_the_commit_is_denied() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    wait_for_state(&server, "ok");
    site.s3.inject(|_| Some(Fault::Pause));
    history.append(&server, 3 * LOCAL_BYTES);
    let mut has_segment = false;
    site.s3.inject(move |request| {
        has_segment |= request.key.ends_with("/chunks");
        (has_segment && request.is_commit()).then_some(Fault::Status(403))
    });
    let denials = || site.s3.count(|one| one.fault == Some(Fault::Status(403)));
    wait_until(&server, "the commit is repeated", || denials() >= 2);
    assert_eq!(history.local_segments(&site, "a")[0], 0);

    site.s3.heal();
    history.wait_until_tiered(&site, "a", &server);
    history.assert_served(&server);
}

#[test]
fn lost_responses_to_commits_neither_fence_the_server_nor_damage_the_bucket() {
    let site = Site::new();
    let mut commits = 0;
    site.s3.inject(move |request| {
        commits += usize::from(request.is_commit());
        let faults = [None, Some(Fault::ApplyAndDrop), None, Some(Fault::ApplyAndStatus(500))];
        faults[commits % 4].filter(|_| request.is_commit())
    });
    let server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    for _ in 0..2 {
        history.append(&server, 2 * LOCAL_BYTES);
        history.wait_until_tiered(&site, "a", &server);
    }
    history.assert_served(&server);
}
