//! Setting up a pair of servers, and living with it.

use ringlog_client::Isolation::ReadUncommitted;
use ringlog_client::blocking::Client;
use ringlog_wire::protocol::topics::ConfigSource;
use serde_json::Value;

use super::acks::{REMOTE_ACKS, append};
use super::restore::{ask, restore, wait_for_copy};
use super::site::{Site, wait_until};
use super::standby::{ANY_PORT, SOON, await_line, first_owner, following, get, promote, serving};
use super::stored::has_records;
use super::upload::{NO_COPY, alter, create};
use crate::aborted::{assert_committed, read, send};
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::s3::Fault;

#[test]
fn a_directory_without_topics_is_blank_although_a_server_has_run_on_it() {
    let site = Site::new();
    assert!(site.serve_local("b", &[]).stop().success());
    let mut local = site.serve_local("a", &[]);
    local.client().create_topic("t", 1, &[]).unwrap();
    append(&local, "t", "a1");
    assert!(local.stop().success());
    let blank = site.stand_by("b", ANY_PORT, &SOON);
    await_line(&blank, "has no owner yet");
    let status =
        || crate::run(&["remote", "status", "--data-dir", site.path("b").to_str().unwrap()]);
    wait_until(&blank, "its status says so", || status().1.contains("has no owner yet"));
    let copied = ["--topic-default", "remote.storage.enable=true"];
    let mut owner = serving(site.stand_by("a", ANY_PORT, &copied));
    wait_for_copy(&site, &owner);
    assert!(owner.stop().success());
    assert_eq!(read(&serving(blank), ReadUncommitted), "a1");
}

#[test]
fn a_standby_stops_saying_that_there_is_no_owner_as_soon_as_it_finds_one() {
    let site = Site::new();
    let blank = site.stand_by("b", ANY_PORT, &SOON);
    let status =
        || crate::run(&["remote", "status", "--data-dir", site.path("b").to_str().unwrap()]).1;
    wait_until(&blank, "it finds no owner", || status().contains("has no owner yet"));
    blank.signal("STOP");
    let mut owner = site.serve("a", &[]);
    create(&owner, &[]);
    wait_for_copy(&site, &owner);
    assert!(owner.stop().success());
    site.s3.inject(|request| request.is_write().then_some(Fault::Pause));
    blank.signal("CONT");
    await_line(&blank, "the standby checks the store");
    assert!(!status().contains("has no owner yet"));
}

#[test]
fn status_and_promote_name_the_topics_that_a_takeover_would_empty() {
    let (site, metrics) = (Site::new(), free_address());
    let mut owner = site.serve("a", &[]);
    create(&owner, &[]);
    owner.client().create_topic("uncopied", 2, &[NO_COPY]).unwrap();
    append(&owner, "t", "a1");
    assert!(owner.stop().success());
    let _standby = following(&site, "b", ANY_PORT, &["--metrics", &metrics]);
    let dir = site.path("b").display().to_string();
    let (code, json, _) = crate::run(&["remote", "status", "--json", "--data-dir", &dir]);
    let status: Value = json.parse().unwrap();
    assert_eq!((code, &status["role"]), (0, &Value::from("standby")));
    assert_eq!(status["unprotected_topics"], Value::from(["uncopied"]));
    assert_eq!(crate::run(&["verify", &dir]).0, 0);
    assert!(get(&metrics, "/readyz").ends_with("the server is a standby\n"));
    assert!(promote(&site, "b", &[]).unwrap_err().contains("lose records: uncopied."));
    promote(&site, "b", &["--force"]).unwrap();
}

#[test]
fn a_root_of_another_cluster_is_refused_and_changes_nothing() {
    let (site, other) = (Site::new(), Site::new());
    let mut owner = first_owner(&site, ANY_PORT, &[]);
    create(&owner, &[]);
    append(&owner, "t", "a1");
    assert!(owner.stop().success());
    let stranger = other.serve("a", &[]);
    create(&stranger, &[]);
    wait_until(&stranger, "its root has the topic", || {
        String::from_utf8(other.s3.get("prefix/root").unwrap()).unwrap().contains("\"t\"")
    });
    let own = site.s3.get("prefix/root").unwrap();
    site.s3.put("prefix/root", other.s3.get("prefix/root").unwrap());
    let mut refused = site.stand_by("a", ANY_PORT, &[]);
    await_line(&refused, "belongs to another cluster");
    refused.child.wait().unwrap();
    site.s3.put("prefix/root", own);
    assert_eq!(read(&serving(site.stand_by("a", ANY_PORT, &[])), ReadUncommitted), "a1");
}

#[test]
fn a_hand_over_pins_only_the_settings_whose_defaults_differ() {
    let own_settings = |server: &Server| {
        let client = server.client();
        let topic = client.describe_topic("t").unwrap();
        let own = topic.configs.into_iter().filter(|it| it.source == ConfigSource::Topic);
        Vec::from_iter(own.map(|it| it.key))
    };
    for (flags, pinned) in
        [(&[][..], None), (&["--topic-default=segment.ms=1h"], Some("segment.ms"))]
    {
        let site = Site::new();
        let mut owner = first_owner(&site, ANY_PORT, &[]);
        create(&owner, &[]);
        let mut wanted = own_settings(&owner);
        let standby = following(&site, "b", ANY_PORT, &[flags, &SOON].concat());
        assert!(owner.stop().success());
        wanted.extend(pinned.map(str::to_owned));
        assert_eq!(own_settings(&serving(standby)), wanted);
    }
}

#[test]
fn a_follower_outlasts_a_takeover_that_takes_longer_than_a_restart() {
    let (site, a, b) = (Site::new(), free_address(), free_address());
    let owner = first_owner(&site, &a, &[]);
    create(&owner, &[REMOTE_ACKS]);
    append(&owner, "t", "a1");
    let standby = following(&site, "b", &b, &["--standby-after", "10s"]);
    let (servers, printed) = (format!("--server={a},{b}"), site.path("printed"));
    let mut command = crate::ringlog();
    command.args(["consume", "t", "--follow", "--count=2", &servers]);
    let mut reader = command.stdout(std::fs::File::create(&printed).unwrap()).spawn().unwrap();
    wait_until(&owner, "it reads", || std::fs::read(&printed).unwrap() == b"a1\n");
    owner.kill();
    let successor = serving(standby);
    append(&successor, "t", "a2");
    assert!(reader.wait().unwrap().success());
    assert_eq!(std::fs::read(&printed).unwrap(), b"a1\na2\n");
}

#[test]
fn a_quiet_partition_lets_the_ticks_between_its_records_be_deleted() {
    let site = Site::new();
    let server = site.serve("a", &["--remote-interval", "20ms"]);
    create(&server, &[REMOTE_ACKS]);
    append(&server, "t", "a1");
    let is_tick = |key: &&String| key.contains("/journal/");
    let first = site.s3.keys().into_iter().rfind(|key| has_records_at(&site, key)).unwrap();
    let pause = site.s3.ticks();
    wait_until(&server, "a tick after the record is deleted", || {
        let later = site.s3.keys().iter().filter(is_tick).filter(|key| **key > first).count();
        site.s3.ticks() > pause + later + 8
    });
    append(&server, "t", "a2");
    assert_eq!(site.run(&["remote", "verify", "--deep"]).0, 0);
    server.kill();
    assert_eq!(restore(&site, "b", &["--force"]).0, 0);
    assert_eq!(read(&site.serve("b", &[]), ReadUncommitted), "a1 a2");
}

fn has_records_at(site: &Site, key: &str) -> bool {
    key.contains("/journal/") && site.s3.get(key).is_some_and(|object| has_records(&object, "t"))
}

#[test]
fn an_open_transaction_is_judged_by_its_own_topics_after_a_takeover() {
    let (site, b) = (Site::new(), free_address());
    let owner = site.serve("a", &[]);
    create(&owner, &[REMOTE_ACKS]);
    owner.client().create_topic("archive", 1, &[("remote.storage.enable", "true")]).unwrap();
    append(&owner, "archive", "x");
    wait_for_copy(&site, &owner);
    ask(&owner, "topic alter archive --config remote.log.copy.disable=true");
    let standby = following(&site, "b", &b, &[]);
    let client = Client::connect(&format!("{},{b}", owner.addresses[0])).unwrap();
    let mut producer = client.producer("t").transactional_id("one").open().unwrap();
    send(&mut producer, "a1");
    owner.kill();
    promote(&site, "b", &["--force"]).unwrap();
    producer.commit().unwrap();
    assert_committed(&serving(standby), "a1");
}

#[test]
fn a_transaction_that_is_open_when_remote_acks_are_turned_off_gets_no_further_ack() {
    let site = Site::new();
    let owner = site.serve("a", &[]);
    create(&owner, &[REMOTE_ACKS]);
    let client = Client::connect(&owner.addresses[0]).unwrap();
    let mut producer = client.producer("t").transactional_id("one").open().unwrap();
    send(&mut producer, "a1");
    site.s3.inject(|_| Some(Fault::Status(503)));
    alter(&owner, &[("remote.acks", "false")]);
    producer.send("a2").unwrap_err();
    producer.abort().unwrap();
    send(&mut producer, "b1");
    producer.commit().unwrap();
    assert_committed(&owner, "b1");
}

#[test]
fn a_standby_does_not_call_a_copy_current_while_only_the_lease_is_renewed() {
    let site = Site::new();
    let owner = first_owner(&site, ANY_PORT, &SOON);
    create(&owner, &[]);
    let standby = following(&site, "b", ANY_PORT, &SOON);
    site.s3.inject(|it| it.is_tick().then_some(Fault::Down));
    let dir = site.path("b").display().to_string();
    wait_until(&standby, "its status says so", || {
        let (code, status, _) = crate::run(&["remote", "status", "--data-dir", &dir]);
        code == 1 && status.contains("Nothing was copied for")
    });
    assert_eq!(standby.lines("because"), [""; 0]);
}

#[test]
fn promote_asks_for_force_if_the_owner_may_have_acked_more_than_the_bucket_has() {
    let site = Site::new();
    let owner = site.serve("a", &[]);
    create(&owner, &[]);
    append(&owner, "t", "a1");
    wait_for_copy(&site, &owner);
    let standby = following(&site, "b", ANY_PORT, &[]);
    owner.kill();
    let is_refused = || promote(&site, "b", &[]).unwrap_err().contains("last upload: t.");
    wait_until(&standby, "the owner counts as dead", is_refused);
}

#[test]
fn a_standby_and_a_restore_spread_the_partitions_over_their_directories() {
    let site = Site::new();
    let mut owner = site.serve("a", &[]);
    owner.client().create_topic("wide", 8, &[("remote.storage.enable", "true")]).unwrap();
    create(&owner, &[]);
    append(&owner, "t", "a1");
    assert!(owner.stop().success());
    let second = |name: &str| format!("--data-dir={}2", site.path(name).display());
    let assert_spread = |name: &str, mut server: Server| {
        let count = |dir: String| {
            let names = std::fs::read_dir(site.path(&dir)).unwrap().flatten();
            names.filter(|it| it.file_name().to_string_lossy().starts_with("wide-")).count()
        };
        assert_eq!([count(name.into()), count(format!("{name}2"))], [4, 4]);
        assert_eq!(read(&server, ReadUncommitted), "a1");
        assert!(server.stop().success());
    };
    // A restarted standby takes its second directory for its own.
    following(&site, "b", ANY_PORT, &[&second("b")]).kill();
    let standby = following(&site, "b", ANY_PORT, &[&second("b")]);
    promote(&site, "b2", &[]).unwrap();
    assert_spread("b", serving(standby));
    let last = format!("--data-dir={}", site.path("c").display());
    assert_eq!(restore(&site, "c2", &[&last]).0, 0);
    assert_spread("c", site.serve("c", &[&second("c")]));
}

#[test]
fn a_standby_that_has_done_without_one_of_its_directories_still_takes_over() {
    let site = Site::new();
    let mut owner = site.serve("a", &[]);
    create(&owner, &[]);
    append(&owner, "t", "a1");
    assert!(owner.stop().success());
    std::fs::create_dir_all(site.path("second/backup-1/mine")).unwrap();
    std::fs::write(site.path("second/ringlog-restoring"), "").unwrap();
    let first = format!("--data-dir={}", site.path("b").display());
    let standby = following(&site, "second", ANY_PORT, &[&first]);
    assert_eq!(standby.lines("gets no partitions").len(), 1);
    promote(&site, "b", &[]).unwrap();
    assert_eq!(read(&serving(standby), ReadUncommitted), "a1");
    assert!(site.path("second/backup-1/mine").exists());
}
