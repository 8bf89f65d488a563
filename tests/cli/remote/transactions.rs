//! Transactions in a tiered topic: eviction, an outage and a restore.

use ringlog_client::Isolation;

use super::restore::{ask, restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::stored::BucketCopy;
use super::upload::{alter, create, wait_for};
use crate::aborted::{EAGER_CLEANER, assert_committed, producer, read, roll, send};
use crate::support::process::Server;
use crate::support::s3::Fault;

const COPY_ALL: [&str; 2] = ["--topic-default", "remote.storage.enable=true"];
const EVICTED: [(&str, &str); 2] = [("local.retention.bytes", "0"), ("file.delete.delay.ms", "0")];

fn roll_and_evict(site: &Site, server: &Server) {
    roll(server);
    wait_until(server, "only the active segment is local", || {
        site.local_segments("old/t-0").len() == 1
    });
}

#[test]
fn evicted_records_are_hidden_while_their_transaction_is_open_and_after_its_abort() {
    let site = Site::new();
    let server = site.serve("old", &COPY_ALL);
    server.client().create_topic("t", 1, &EVICTED).unwrap();
    let (mut one, mut two) = (producer(&server, "one"), producer(&server, "two"));
    send(&mut two, "a1");
    send(&mut one, "b1");
    two.commit().unwrap();
    send(&mut two, "a2");
    two.commit().unwrap();
    assert_committed(&server, "a1");
    roll_and_evict(&site, &server);
    assert_committed(&server, "a1");
    one.abort().unwrap();
    // The abort entry is in memory, then found by recovery, then in an evicted segment's index.
    assert_committed(&server, "a1 a2");
    drop((one, two));
    server.kill();
    let server = site.serve("old", &COPY_ALL);
    assert_committed(&server, "a1 a2");
    roll_and_evict(&site, &server);
    assert_committed(&server, "a1 a2");
    assert_eq!(read(&server, Isolation::ReadUncommitted), "a1 b1 a2");
}

#[test]
fn a_segment_whose_transaction_index_was_rebuilt_is_readable_after_its_eviction() {
    let site = Site::new();
    let mut server = site.serve("old", &EAGER_CLEANER);
    create(&server, &[("cleanup.policy", "compact")]);
    let mut producer = producer(&server, "one");
    send(&mut producer, "a1");
    producer.abort().unwrap();
    send(&mut producer, "b1");
    producer.commit().unwrap();
    assert_committed(&server, "b1");
    drop(producer);
    roll(&server);
    wait_for(&server, "the segment is copied", |it| it.segments_end == 4);
    // The first pass removes the aborted record but keeps its entry, which a rebuild leaves out.
    wait_until(&server, "the copy is compacted", || {
        !BucketCopy::last(&site).keys().contains(&"a".into())
    });
    assert!(server.stop().success());
    std::fs::remove_file(site.path("old/t-0/00000000000000000000.txnindex")).unwrap();
    let server = site.serve("old", &[]);
    alter(&server, &[("cleanup.policy", "delete"), EVICTED[0]]);
    wait_until(&server, "it is evicted", || site.local_segments("old/t-0") == [4]);
    assert_committed(&server, "b1");
}

#[test]
fn a_transaction_ends_while_the_lag_bound_refuses_records() {
    let site = Site::new();
    let server = site.serve("old", &[&COPY_ALL[..], &["--remote-lag-max", "500ms"]].concat());
    server.client().create_topic("t", 1, &[]).unwrap();
    let mut producer = producer(&server, "one");
    send(&mut producer, "a1");
    site.s3.inject(|request| request.is_write().then_some(Fault::Pause));
    let input = site.path("input");
    std::fs::write(&input, "plain\n").unwrap();
    wait_until(&server, "records are refused", || {
        let file = input.to_str().unwrap();
        let args = ["produce", "t", "--file", file, "--server", &server.addresses[0]];
        crate::run(&args).2.contains("--remote-lag-max")
    });
    producer.commit().unwrap();
    wait_until(&server, "it is visible", || {
        read(&server, Isolation::ReadCommitted).starts_with("a1")
    });
}

#[test]
fn with_remote_acks_a_commit_is_visible_when_it_returns() {
    let site = Site::new();
    let server = site.serve("old", &[]);
    server.client().create_topic("t", 1, &[("remote.acks", "true")]).unwrap();
    let mut producer = producer(&server, "one");
    let mut visible = 0;
    for count in 1..=12 {
        send(&mut producer, "a1");
        // The next tick may begin at once, as the last one is long ago.
        std::thread::sleep(std::time::Duration::from_millis(100));
        producer.commit().unwrap();
        visible += usize::from(read(&server, Isolation::ReadCommitted).split(' ').count() == count);
    }
    // A marker that meets a stalled disk is not waited for.
    assert!(visible >= 11, "only {visible} of 12 commits were visible at once");
}

/// The bucket has the coordinator's commit of a later transaction, but of the partition only the
/// records of one that was then aborted.
#[test]
fn a_restore_aborts_what_is_open_outside_the_cut_whatever_the_coordinator_did_later() {
    let compacted = [("cleanup.policy", "compact")];
    for (configs, has_tail) in [(&EVICTED[..], true), (&EVICTED[..], false), (&compacted[..], true)]
    {
        let site = Site::new();
        let server = site.serve("old", &COPY_ALL);
        server.client().create_topic("t", 1, configs).unwrap();
        let (mut one, mut two) = (producer(&server, "one"), producer(&server, "two"));
        send(&mut one, "a1");
        send(&mut two, "b1");
        roll(&server);
        if has_tail {
            two.commit().unwrap();
            send(&mut two, "c1");
        }
        wait_for_copy(&site, &server);
        alter(&server, &[("remote.log.copy.disable", "true")]);
        one.abort().unwrap();
        send(&mut one, "d1");
        one.commit().unwrap();
        let ticks = site.s3.ticks();
        wait_until(&server, "the state is copied", || site.s3.ticks() > ticks + 2);
        drop((one, two));
        server.kill();

        let (code, _, told) = restore(&site, "new", &["--force"]);
        assert!(code == 0 && told.contains("aborted (markers: 2)"), "{told}");
        let wanted = if has_tail { "b1 e1" } else { "e1" };
        let server = site.serve("new", &COPY_ALL);
        ask(&server, "topic alter t --accept-loss --config remote.log.copy.disable=false");
        let mut one = producer(&server, "one");
        send(&mut one, "e1");
        one.commit().unwrap();
        assert_committed(&server, wanted);
        wait_for_copy(&site, &server);
        assert_eq!(server.lines("ERROR"), server.lines("t-0 stays offline"));
        drop(one);
        server.kill();
        assert_eq!(restore(&site, "newer", &["--force"]).0, 0);
        assert_committed(&site.serve("newer", &[]), wanted);
    }
}
