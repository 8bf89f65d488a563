//! The commands of `ringlog remote`: an empty machine takes over from the bucket alone.

use std::collections::BTreeMap;
use std::fs;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;

use super::history::wait_for_state;
use super::site::{Site, URL, wait_until};
use super::stored::{ROOT, has_records, parse_root, tick_key};
use crate::support::process::Server;
use crate::support::s3::Fault;

const TIERED: &str = "--config remote.storage.enable=true";

fn try_ask(server: &Server, words: &str) -> (i32, String, String) {
    let server = ["--server", &server.addresses[0]];
    crate::run(&words.split(' ').chain(server).collect::<Vec<_>>())
}

pub fn ask(server: &Server, words: &str) -> String {
    let (code, out, error) = try_ask(server, words);
    assert_eq!(code, 0, "{words}: {error}\n{}", server.log_text());
    out
}

/// Appends ten records with five keys.
fn produce(site: &Site, server: &Server, target: &str) -> i32 {
    let input = site.path("input");
    fs::write(&input, (0..10).map(|n| format!("k{}:v{n}\n", n % 5)).collect::<String>()).unwrap();
    try_ask(server, &format!("produce {target} --key-separator : --file {}", input.display())).0
}

fn status(server: &Server) -> Value {
    try_ask(server, "remote status --json").1.parse().expect("JSON")
}

/// Waits until the bucket has a tick that began after the call.
pub fn wait_for_tick(site: &Site, server: &Server) {
    let ticks = site.s3.ticks();
    wait_until(server, "a new tick is written", || site.s3.ticks() > ticks + 1);
}

/// Waits until the bucket has all that the server had at the call.
pub fn wait_for_copy(site: &Site, server: &Server) {
    wait_for_tick(site, server);
    wait_until(server, "all is copied", || {
        let is_copied = |one: &Value| one["copied_end"] == one["end"] && one["pending_bytes"] == 0;
        status(server)["partitions"].as_array().unwrap().iter().all(is_copied)
    });
}

/// A server with evicted segments and a tail, a compacted topic, an uncopied one, and a group.
fn filled(site: &Site) -> Server {
    let server = site.serve("old", &["--topic-default", "retention.ms=-1"]);
    wait_for_state(&server, "ok");
    let evicted = "--config local.retention.bytes=0 --config file.delete.delay.ms=0";
    ask(&server, &format!("topic create events --partitions 2 {TIERED} {evicted}"));
    ask(&server, &format!("topic create prices {TIERED} --config cleanup.policy=compact"));
    ask(&server, "topic create scratch --config remote.storage.enable=false --config flush.ms=7");
    for round in 0..3 {
        for topic in ["events", "prices"] {
            assert_eq!(produce(site, &server, &format!("{topic} --partition 0")), 0);
            if round < 2 {
                server.client().roll(topic, 0).unwrap();
            }
        }
    }
    wait_for_copy(site, &server);
    wait_until(&server, "the segments are copied", || {
        let is_sealed = |one: &&Value| one["segments_end"] == 20;
        status(&server)["partitions"].as_array().unwrap().iter().filter(is_sealed).count() == 2
    });
    // This goes into another tick.
    assert_eq!(produce(site, &server, "events --partition 0"), 0);
    server.client().delete_records("events", 0, 3).unwrap();
    ask(&server, "consume events --group billing --count 7");
    wait_for_copy(site, &server);
    server
}

/// Records, topic ids, effective settings and group offsets.
fn contents(server: &Server) -> Vec<String> {
    let mut all = vec![ask(server, "groups billing --json")];
    let client = server.client();
    for (name, topic) in client.list_topics().unwrap() {
        if !name.starts_with("__") {
            all.push(format!("{name} {:?} {}", topic.id, topic.partitions.len()));
            let configs = client.describe_topic(&name).unwrap().configs;
            let configs = configs.iter().filter(|one| one.key != "flush.ms");
            all.extend(configs.map(|one| format!("{name} {}={}", one.key, one.value)));
            all.extend(ask(server, &format!("consume {name} --json")).lines().map(String::from));
        }
    }
    all.sort();
    all
}

pub fn restore(site: &Site, name: &str, flags: &[&str]) -> (i32, String, String) {
    let dir = site.path(name);
    site.run(&[&["remote", "restore", "--data-dir", dir.to_str().unwrap()], flags].concat())
}

fn key_of(site: &Site, topic: &str, name: &str) -> String {
    let is_it = |key: &String| key.starts_with(&format!("prefix/{topic}-")) && key.ends_with(name);
    let root = parse_root(&site.s3.get(ROOT).unwrap());
    let manifests = root.manifests().map(|(prefix, id)| format!("prefix/{}", prefix.manifest(id)));
    let manifests: Vec<_> = manifests.map(|key| site.s3.get(&key).unwrap()).collect();
    let manifests = String::from_utf8(manifests.concat()).unwrap();
    let is_named = |key: &String| manifests.contains(key.rsplit('/').nth(1).unwrap());
    site.s3.keys().into_iter().filter(is_it).find(is_named).expect(name)
}

fn flip_a_bit(site: &Site, key: &str) {
    let mut bytes = site.s3.get(key).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    site.s3.put(key, bytes);
}

#[test]
fn the_bucket_alone_restores_records_settings_and_group_offsets_twice() {
    let site = Site::new();
    let mut server = filled(&site);
    let shown = ask(&server, "remote status events");
    let row = shown.lines().find(|line| line.starts_with("events-0")).expect(&shown);
    let row: Vec<_> = row.split_whitespace().collect();
    assert_eq!([row[1], row[3], row[4], row[5]], ["3", "20", "40", "40"], "{shown}");
    assert!(shown.starts_with(&format!("{URL}: ok")) && !shown.contains("prices"), "{shown}");
    for (lost, new, end) in [("old", "new", 40), ("new", "newer", 50)] {
        let saved = contents(&server);
        server.kill();
        fs::remove_dir_all(site.path(lost)).unwrap();
        std::thread::sleep(Duration::from_millis(200));
        let (code, _, error) = restore(&site, new, &[]);
        assert_eq!(code, 0, "{error}");
        let local = site.local_segments(&format!("{new}/events-0"));
        assert!(local[0] >= 20 && local.ends_with(&[end]), "{local:?}");
        // These defaults would delete every record, if the topics had none of their own.
        server = site.serve(new, &["--topic-default", "retention.ms=1"]);
        assert_eq!(contents(&server), saved, "{}", server.log_text());
        assert_eq!(server.lines("ERROR"), [""; 0]);
        assert_eq!(produce(&site, &server, "events --partition 0"), 0);
        ask(&server, "topic alter scratch --config segment.ms=9999999");
        ask(&server, "consume events --group billing --count 2");
        wait_for_copy(&site, &server);
    }
    let (code, out, error) = site.run(&["remote", "verify", "--deep"]);
    assert_eq!(code, 0, "{out}{error}");
}

#[test]
fn a_group_resumes_at_the_restored_end_and_no_producer_id_is_reused() {
    let site = Site::new();
    let server = filled(&site);
    // From now on only the group's offsets reach the bucket.
    ask(&server, "topic alter events --config remote.log.copy.disable=true");
    for topic in ["events --partition 0", "scratch"] {
        assert_eq!(produce(&site, &server, topic), 0);
    }
    for topic in ["events", "scratch"] {
        ask(&server, &format!("consume {topic} --group billing"));
    }
    wait_for_tick(&site, &server);
    wait_until(&server, "the offsets are copied", || {
        let status = try_ask(&server, "remote status __consumer_offsets --json").1;
        let is_copied = |one: &Value| one["copied_end"] == one["end"];
        let status: Value = status.parse().unwrap();
        status["partitions"].as_array().unwrap().iter().all(is_copied)
    });
    let last_batch = |dir: &str| {
        let log = site.path(&format!("{dir}/scratch-0/{:020}.log", 0));
        let header = fs::read(log).unwrap();
        let epoch = i32::from_be_bytes(header[12..16].try_into().unwrap());
        (epoch, i64::from_be_bytes(header[43..51].try_into().unwrap()))
    };
    server.kill();
    site.s3.heal();
    assert_eq!(restore(&site, "new", &["--force"]).0, 0);
    let mut server = site.serve("new", &[]);
    ask(&server, "topic alter events --accept-loss");
    for topic in ["events --partition 0", "scratch", "events --partition 0", "scratch"] {
        assert_eq!(produce(&site, &server, topic), 0);
    }
    // The logs have passed the old offsets again, and a restart must not bring those back.
    assert!(server.stop().success());
    let server = site.serve("new", &[]);
    for topic in ["events", "scratch"] {
        let read = ask(&server, &format!("consume {topic} --group billing"));
        assert_eq!(read.lines().count(), 20, "{topic}: {}", server.log_text());
    }
    let ((old_epoch, old_id), (epoch, id)) = (last_batch("old"), last_batch("new"));
    assert!(epoch > old_epoch + 1 && id > old_id, "{old_epoch} {old_id}, then {epoch} {id}");
}

#[test]
fn a_restore_fences_a_live_server_only_by_force_and_never_overwrites_a_directory() {
    let site = Site::new();
    let (code, _, error) = restore(&site, "new", &[]);
    assert!(code == 1 && error.contains("has no root"), "{error}");
    let slow = site.serve("old", &["--remote-interval", "1h"]);
    wait_until(&slow, "the tick after the fence", || site.s3.ticks() >= 2);
    let (code, _, error) = restore(&site, "new", &[]);
    assert!(code == 1 && error.contains("--force"), "{error}");
    slow.kill();
    let server = site.serve("old", &[]);
    ask(&server, &format!("topic create t {TIERED}"));
    let (code, _, error) = restore(&site, "old", &["--force"]);
    assert!(code == 1 && error.contains("not empty"), "{error}");
    assert_eq!(produce(&site, &server, "t"), 0);
    wait_for_copy(&site, &server);
    assert_eq!(restore(&site, "new", &["--force"]).0, 0);
    wait_until(&server, "it is fenced", || status(&server)["state"] == "fenced");
    assert_eq!(try_ask(&server, "remote status").0, 1);
    assert_eq!(ask(&site.serve("new", &[]), "consume t").lines().count(), 10);
}

/// The contents of the files in a data directory's partitions.
fn partition_files(site: &Site, name: &str) -> BTreeMap<String, Vec<u8>> {
    let dirs = fs::read_dir(site.path(name)).unwrap().map(|entry| entry.unwrap().path());
    let files = dirs.filter(|path| path.is_dir()).flat_map(|dir| fs::read_dir(dir).unwrap());
    let read = |path: std::path::PathBuf| {
        let name = path.strip_prefix(site.path(name)).unwrap().display().to_string();
        (name, fs::read(path).unwrap())
    };
    // Each restore has another leader epoch.
    let paths = files.map(|entry| entry.unwrap().path());
    paths.filter(|path| !path.ends_with("leader-epoch-checkpoint")).map(read).collect()
}

#[test]
fn a_restore_that_is_killed_at_any_request_is_repeated_and_never_served_in_part() {
    let site = Site::new();
    let server = filled(&site);
    let saved = contents(&server);
    server.kill();
    // By this interval, a restore judges whether the owner is alive.
    let slow =
        site.serve("old", &["--topic-default", "retention.ms=-1", "--remote-interval", "1h"]);
    wait_for_state(&slow, "ok");
    slow.kill();
    assert_eq!(restore(&site, "whole", &["--force"]).0, 0);
    let whole = partition_files(&site, "whole");
    let faults = [Fault::Hang, Fault::ApplyAndHang];
    let mut steps = (0..).flat_map(|step| faults.map(|fault| (step, fault))).enumerate();
    let mut was_commit = false;
    let last = loop {
        let (run, (step, fault)) = steps.next().unwrap();
        // Applying a read changes nothing.
        if fault == Fault::ApplyAndHang && !was_commit {
            continue;
        }
        let (name, requests, commits) = (format!("d{run}"), site.s3.log().len(), site.s3.commits());
        let mut seen = 0..;
        site.s3.inject(move |_| (seen.next() == Some(step)).then_some(fault));
        let dir = site.path(&name).display().to_string();
        let mut command = site.command(&["remote", "restore", "--force", "--data-dir", &dir]);
        let mut child = command.stdout(Stdio::null()).spawn().unwrap();
        while site.s3.log().len() <= requests + step && child.try_wait().unwrap().is_none() {
            std::thread::sleep(Duration::from_millis(1));
        }
        child.kill().unwrap();
        if child.wait().unwrap().success() {
            assert!(step > 10, "only {step} requests");
            break name;
        }
        let request = &site.s3.log()[requests + step].request;
        was_commit = request.is_commit() || request.is_tick();
        site.s3.heal();
        let has_fenced = site.s3.commits() > commits;
        if has_fenced {
            let (code, _, error) = site.run(&["serve", "--listen=127.0.0.1:0", "--data-dir", &dir]);
            assert!(code == 1 && error.contains("restore"), "step {step}: {error}");
        }
        let (code, _, error) = restore(&site, &name, if has_fenced { &[] } else { &["--force"] });
        assert_eq!(code, 0, "step {step}, {fault:?}: {error}");
        assert!(partition_files(&site, &name) == whole, "step {step}, {fault:?}");
    };
    site.s3.heal();
    assert_eq!(contents(&site.serve(&last, &[])), saved);
}

#[test]
fn verify_names_each_damaged_object_and_a_restore_passes_one_only_on_request() {
    let site = Site::new();
    filled(&site).kill();
    let findings = |flags: &[&str]| {
        let writes = site.s3.count(|exchange| exchange.request.is_write());
        let (code, out, _) = site.run(&[&["remote", "verify", "--json"], flags].concat());
        assert_eq!(site.s3.count(|exchange| exchange.request.is_write()), writes);
        let lines = out.lines().map(|line| line.parse::<Value>().unwrap());
        let keys = lines.filter_map(|line| Some(format!("prefix/{}", line["key"].as_str()?)));
        let keys: Vec<String> = keys.collect();
        assert_eq!(code, i32::from(!keys.is_empty()), "{out}");
        keys
    };
    assert_eq!(findings(&["--deep"]), [""; 0]);
    let segment = key_of(&site, "events", &format!("{:020}.log", 10));
    let mut ticks = (0..site.s3.ticks() as u64).map(tick_key);
    let tick =
        ticks.rfind(|key| site.s3.get(key).is_some_and(|it| has_records(&it, "events"))).unwrap();
    let table = key_of(&site, "prices", "chunks");
    [&segment, &tick, &table].into_iter().for_each(|key| flip_a_bit(&site, key));
    let index = key_of(&site, "events", ".timeindex");
    site.s3.remove(&index);
    assert_eq!(findings(&[]), [index.clone(), table.clone()]);
    let mut all = [segment, tick, index, table];
    all.sort();
    assert_eq!(findings(&["--deep"]), all);

    let (code, _, error) = restore(&site, "new", &["--force"]);
    assert!(code == 1 && error.contains("--accept-damage"), "{error}");
    let (code, _, error) = restore(&site, "new", &["--accept-damage"]);
    assert!(code == 0 && error.matches("accepted").count() == 2, "{error}");
    let server = site.serve("new", &[]);
    assert_eq!(
        ask(&server, "consume events --partition 0 --offset 20 --count 10").lines().count(),
        10
    );
    assert!(ask(&server, "consume prices").ends_with("v9\n"));
}
