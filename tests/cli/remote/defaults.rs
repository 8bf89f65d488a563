//! With its defaults a bucket has every topic, and a pair keeps what it has acked.

use std::fs;

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_client::blocking::Producer;

use super::acks::append;
use super::history::wait_for_state;
use super::restore::{ask, restore, wait_for_copy, wait_for_tick};
use super::salvage::fenced_dirs;
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, first_owner, following, get, promote, serving};
use super::upload::alter;
use crate::aborted::{assert_committed, producer, read, send};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

const COPY: &str = "remote.storage.enable";
const ACKS: &str = "remote.acks";

fn create(server: &Server, topic: &str, configs: &[(&str, &str)]) {
    server.client().create_topic(topic, 1, configs).unwrap();
}

fn setting(server: &Server, topic: &str, name: &str) -> String {
    let configs = server.client().describe_topic(topic).unwrap().configs;
    configs.into_iter().find(|it| it.key == name).unwrap().value
}

fn state(server: &Server, topic: &str) -> String {
    server.client().describe_topic(topic).unwrap().partitions.remove(0).state
}

/// An owner whose topic `t` is older than its bucket, and has two records.
fn with_uncopied_topic(site: &Site) -> Server {
    let mut local = site.serve_local("a", &[]);
    create(&local, "t", &[]);
    append(&local, "t", "a1 a2");
    assert!(local.stop().success());
    let owner = site.serve("a", &[]);
    wait_for_state(&owner, "ok");
    owner
}

#[test]
fn a_pair_with_default_topics_keeps_every_ack_although_no_tick_is_due() {
    let site = Site::new();
    let flags = ["--remote-interval", "600ms", "--standby-after", "2s"];
    let owner = first_owner(&site, ANY_PORT, &flags);
    create(&owner, "t", &[]);
    let standby = following(&site, "b", ANY_PORT, &flags);
    append(&owner, "t", "a1 a2 a3");
    owner.kill();
    assert_eq!(read(&serving(standby), ReadUncommitted), "a1 a2 a3");
}

#[test]
fn a_pair_that_requires_logins_does_not_begin_without_an_administrator() {
    let site = Site::new();
    let blank = site.stand_by("a", ANY_PORT, &["--login=required"]);
    await_line(&blank, "has no owner yet");
    assert!(promote(&site, "a", &["--force"]).unwrap_err().contains("ringlog user add"));
    blank.kill();
    let dir = format!("--data-dir={}", site.path("a").display());
    assert_eq!(crate::run(&["user", "add", "admin", "--admin", &dir]).0, 0);
    first_owner(&site, ANY_PORT, &["--login=required"]);
}

#[test]
fn remote_acks_yield_to_explicit_settings_and_outlast_a_forgotten_flag() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &SOON);
    let yielding = [(COPY, "false"), ("remote.log.copy.disable", "true"), ("flush.policy", "os")];
    for (name, value) in yielding {
        create(&owner, name, &[(name, value)]);
        assert_eq!(setting(&owner, name, ACKS), "false");
    }
    create(&owner, "t", &[("flush.ms", "1000")]);
    for (flags, acks) in [(&[][..], "true"), (&["--topic-default=remote.acks=false"], "false")] {
        assert!(owner.stop().success());
        owner = site.serve("a", flags);
        create(&owner, acks, &[]);
        for topic in ["t", acks] {
            assert_eq!(
                [setting(&owner, topic, ACKS), setting(&owner, topic, COPY)],
                [acks, "true"]
            );
        }
    }
    site.s3.inject(|_| Some(Fault::Down));
    append(&owner, "t", "a1");
}

#[test]
fn a_topic_that_is_older_than_the_bucket_is_not_uploaded_but_counted() {
    let site = Site::new();
    let owner = with_uncopied_topic(&site);
    create(&owner, "new", &[]);
    assert_eq!([setting(&owner, "t", COPY), setting(&owner, "new", COPY)], ["false", "true"]);
    let status = ask(&owner, "remote status");
    assert!(status.contains("topics without a current copy: 1 (t)"), "{status}");
}

#[test]
fn a_partition_without_a_copy_stays_offline_through_takeovers_until_its_loss_is_accepted() {
    let site = Site::new();
    let mut owner = with_uncopied_topic(&site);
    assert_eq!(ask(&owner, "consume t --group g"), "a1\na2\n");
    create(&owner, "scratch", &[(COPY, "false")]);
    for name in ["b", "c"] {
        let standby = following(&site, name, ANY_PORT, &[]);
        assert!(owner.stop().success());
        promote(&site, name, &["--force"]).unwrap();
        owner = serving(standby);
        assert!(state(&owner, "t").contains("ringlog topic alter t --accept-loss"));
        append(&owner, "scratch", "x");
        wait_for_state(&owner, "ok");
    }
    // A change of the settings accepts nothing, and the coordinator loads before the acceptance.
    alter(&owner, &[(COPY, "true")]);
    ask(&owner, "groups g");
    assert!(state(&owner, "t").contains("--accept-loss"));
    ask(&owner, "topic alter t --accept-loss");
    append(&owner, "t", "b1 b2 b3");
    assert_eq!(ask(&owner, "consume t --group g"), "b1\nb2\nb3\n");
    wait_for_copy(&site, &owner);
    assert!(owner.stop().success());
    assert_eq!(restore(&site, "d", &[]).0, 0);
    assert_eq!(read(&site.serve("d", &[]), ReadUncommitted), "b1 b2 b3");
}

#[test]
fn an_incomplete_copy_leaves_no_transaction_hanging_and_no_record_to_salvage_twice() {
    let site = Site::new();
    let mut owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, "t", &[]);
    append(&owner, "t", "a1");
    let mut producer = producer(&owner, "one");
    send(&mut producer, "b1");
    alter(&owner, &[(ACKS, "false"), ("remote.log.copy.disable", "true")]);
    producer.abort().unwrap();
    append(&owner, "t", "c1");
    wait_for_tick(&site, &owner);
    // The copy is resumed, but cannot catch up.
    site.s3.inject(|it| (it.is_write() && it.key.ends_with(".log")).then_some(Fault::Down));
    ask(
        &owner,
        "topic alter t --delete-config remote.acks --delete-config remote.log.copy.disable",
    );
    assert!(!owner.stop().success());
    site.s3.heal();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    let successor = site.serve("b", &[]);
    ask(&successor, "topic alter t --accept-loss");
    append(&successor, "t", "d1");
    assert_committed(&successor, "a1 d1");
    let _former = following(&site, "a", ANY_PORT, &[]);
    let (code, printed, why) =
        crate::run(&["remote", "salvage", &fenced_dirs(&site, "a")[0], "--topic=t"]);
    assert!(code == 1 && printed.is_empty() && why.contains("before offset 2"), "{why}");
}

#[test]
fn a_restore_opts_no_topic_out_and_a_withheld_partition_causes_no_failover() {
    let (site, metrics) = (Site::new(), free_address());
    assert!(with_uncopied_topic(&site).stop().success());
    for name in ["b", "c"] {
        let (code, _, notes) = restore(&site, name, &["--force"]);
        assert!(code == 0 && notes.contains("ringlog topic alter t --accept-loss"), "{notes}");
    }
    let flags = [&SOON[..], &["--metrics", &metrics, "--topic-default=remote.storage.enable=true"]];
    let owner = serving(site.stand_by("c", ANY_PORT, &flags.concat()));
    create(&owner, "new", &[]);
    append(&owner, "new", "x");
    wait_for_copy(&site, &owner);
    assert!(get(&metrics, "/readyz").ends_with("ok\n"));
    alter(&owner, &[(COPY, "false"), ("remote.log.delete.on.disable", "true")]);
    wait_until(&owner, "the opt-out opens it", || state(&owner, "t") == "open");
}

#[test]
fn an_offline_partition_holds_up_no_other_and_is_whole_on_the_successor() {
    for lost in ["t-0", "__transaction_state-0"] {
        let (site, metrics) = (Site::new(), free_address());
        let flags = [&SOON[..], &["--metrics", &metrics]].concat();
        let owner = first_owner(&site, ANY_PORT, &flags);
        ["t", "other"].into_iter().for_each(|topic| create(&owner, topic, &[]));
        let mut producer = producer(&owner, "one");
        send(&mut producer, "a1");
        producer.commit().unwrap();
        owner.kill();
        fs::rename(site.path("a").join(lost), site.path("away")).unwrap();
        let owner = serving(site.stand_by("a", ANY_PORT, &flags));
        wait_until(&owner, "it is unfit", || get(&metrics, "/readyz").contains("\r\n\r\nunfit"));
        assert!(get(&metrics, "/readyz").starts_with("HTTP/1.1 503"));
        // These outlast a lease.
        for _ in 0..25 {
            append(&owner, "other", "x");
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        let successor = serving(site.stand_by("b", ANY_PORT, &SOON));
        assert_committed(&successor, "a1");
        assert_eq!(ask(&successor, "consume other").lines().count(), 25);
    }
}

/// Begins a transaction in `t`, and then hides a partition's segment from the uploader.
fn stall_in_transaction(site: &Site, partition: &str) -> (Server, Producer) {
    let flags = ["--topic-default=remote.acks=true", "--flush-method=fdatasync"];
    let owner = site.serve("a", &flags);
    wait_for_state(&owner, "ok");
    ["t", "other"].into_iter().for_each(|topic| create(&owner, topic, &[]));
    let mut producer = producer(&owner, "one");
    send(&mut producer, "a1");
    wait_for_copy(site, &owner);
    let segment = site.path(&format!("a/{partition}/{:020}.log", 0));
    fs::rename(segment, site.path("away")).unwrap();
    (owner, producer)
}

fn replace(site: &Site, owner: Server) -> Server {
    let ticks = site.s3.ticks();
    append(&owner, "other", "x");
    wait_until(&owner, "more ticks follow", || site.s3.ticks() > ticks + 3);
    owner.kill();
    assert_eq!(restore(site, "b", &["--force"]).0, 0);
    site.serve("b", &[])
}

#[test]
fn a_successor_completes_a_commit_whose_marker_a_stalled_partition_has_kept_from_the_bucket() {
    let site = Site::new();
    let (owner, mut producer) = stall_in_transaction(&site, "t-0");
    producer.commit().unwrap();
    assert_committed(&replace(&site, owner), "a1");
}

#[test]
fn no_marker_reaches_the_bucket_while_the_log_with_its_decision_stalls() {
    let site = Site::new();
    let (owner, mut producer) = stall_in_transaction(&site, "__transaction_state-0");
    std::thread::spawn(move || producer.commit());
    let durable = || owner.client().describe_topic("t").unwrap().partitions[0].durable;
    wait_until(&owner, "the marker is written", || durable() == 2);
    let successor = replace(&site, owner);
    assert_eq!(successor.client().describe_topic("t").unwrap().partitions[0].durable, 1);
}

#[test]
fn a_copy_is_refused_without_a_bucket_but_a_stored_topic_still_opens() {
    let site = Site::new();
    site.s3.inject(|_| Some(Fault::Down));
    let server = site.serve("a", &[]);
    create(&server, "t", &[(COPY, "true")]);
    create(&server, "default", &[]);
    append(&server, "t", "a1");
    server.kill();
    let server = site.serve_local("a", &[]);
    assert_eq!(read(&server, ReadUncommitted), "a1");
    alter(&server, &[("retention.ms", "-1")]);
    assert_eq!(setting(&server, "default", COPY), "false");
    let created = server.client().create_topic("new", 1, &[(COPY, "true")]).map(drop);
    let altered = server.client().alter_topic("default", &[(COPY, Some("true"))]).map(drop);
    for refusal in [created, altered] {
        assert!(refusal.unwrap_err().to_string().contains("needs a server with --remote"));
    }
    let flags = ["serve", "--check", "--data-dir=d", "--topic-default=remote.storage.enable=true"];
    assert!(crate::run(&flags).2.contains("needs --remote"));
    server.kill();
    assert_eq!(setting(&site.serve("a", &[]), "default", COPY), "true");
}

#[test]
fn a_default_that_is_left_out_or_a_restore_deletes_nothing_but_another_value_applies() {
    let site = Site::new();
    let given = [
        ("retention.ms", "-1"),
        ("cleanup.policy", "compact"),
        ("delete.retention.ms", "999999999"),
    ];
    let flags = given.map(|(name, value)| format!("--topic-default={name}={value}"));
    let mut server = site.serve("a", &flags.each_ref().map(String::as_str));
    wait_for_state(&server, "ok");
    create(&server, "t", &[]);
    let assert_kept = |server: &Server| {
        given.iter().for_each(|(name, value)| assert_eq!(setting(server, "t", name), *value));
    };
    assert!(server.stop().success());
    server = site.serve("a", &[]);
    assert_kept(&server);
    assert_eq!(server.lines("is no longer given").len(), given.len());
    create(&server, "new", &[]);
    assert!(server.stop().success());
    assert_eq!(restore(&site, "b", &[]).0, 0);
    let restored = site.serve("b", &["--topic-default=retention.ms=1h"]);
    assert_kept(&restored);
    let configs = restored.client().describe_topic("new").unwrap().configs;
    let retention = configs.into_iter().find(|it| it.key == "retention.ms").unwrap();
    assert_eq!((&*retention.value, retention.source.name()), ("604800000", "default"));
    let check = ["serve", "--check", &format!("--data-dir={}", site.path("a").display())];
    assert!(crate::run(&check).2.contains("start with --remote"));
    let changed = site.serve("a", &["--topic-default=retention.ms=1h"]);
    assert_eq!(setting(&changed, "t", "retention.ms"), "3600000");
}

#[test]
fn a_standby_that_is_far_from_the_store_keeps_up_and_can_be_promoted() {
    let site = Site::new();
    let owner = site.serve("a", &["--remote-interval", "20ms"]);
    wait_for_state(&owner, "ok");
    create(&owner, "t", &[]);
    let standby = following(&site, "b", ANY_PORT, &[]);
    let delay = std::time::Duration::from_millis(400);
    site.s3.inject(move |it| (!it.is_write()).then_some(Fault::Slow(delay)));
    let ticks = site.s3.ticks();
    wait_until(&owner, "the standby is behind", || site.s3.ticks() > ticks + 100);
    promote(&site, "b", &["--force"]).unwrap();
    serving(standby);
}
