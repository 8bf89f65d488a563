//! The store's client, the probe and the commit.

use std::collections::BTreeSet;
use std::fs;

use ringlog_engine::format::remote::{SAVED_MANIFEST_FILE, UploadId, upload_of_key};

use super::history::{History, LOCAL_BYTES, wait_for_state};
use super::site::{Site, URL, wait_until};
use super::stored::{ROOT, edit_root, parse_root};
use super::upload::{create, fill, hold_manifest_commits, wait_for};
use crate::support::process::Server;
use crate::support::s3::{Fault, Request};

/// Starts a server with the topic `t`, of which some segments are evicted.
fn tiered(site: &Site, args: &[&str]) -> (Server, History) {
    let server = site.serve("a", args);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 2 * LOCAL_BYTES);
    history.wait_until_tiered(site, "a", &server);
    (server, history)
}

#[track_caller]
fn wait_for_failure(server: &Server, message: &str) {
    wait_for_state(server, "failed");
    assert!(server.log_text().contains(message), "{}", server.log_text());
}

/// Runs a server that must not start, and returns its error.
fn refusal(mut command: std::process::Command) -> String {
    let (code, _, error) = crate::output_of(&command.output().unwrap());
    assert_ne!(code, 0);
    error
}

fn serve_command(site: &Site) -> std::process::Command {
    let dir = site.path("a");
    let dir = dir.to_str().unwrap();
    site.command(&["serve", "--listen", "127.0.0.1:0", "--shards", "1", "--data-dir", dir])
}

fn uploads_in_bucket(site: &Site) -> BTreeSet<UploadId> {
    let keys = site.s3.keys();
    keys.iter().filter_map(|key| upload_of_key(key.strip_prefix("prefix/")?)).collect()
}

#[test]
fn a_store_that_lets_two_racing_writes_win_is_refused() {
    for header in ["if-none-match", "if-match"] {
        let site = Site::new();
        site.s3
            .inject(move |it| it.headers.contains_key(header).then_some(Fault::IgnoreConditions));
        let server = site.serve("a", &[]);
        wait_for_failure(&server, "racing writes");
        assert_eq!(site.s3.get(ROOT), None, "{header}");
    }
}

#[test]
fn a_conflict_is_retried_whether_or_not_the_root_was_written() {
    for fault in [Fault::Status(409), Fault::ApplyAndStatus(409), Fault::ApplyAndStatus(412)] {
        let (site, mut commits) = (Site::new(), 0);
        site.s3.inject(move |request| {
            commits += usize::from(request.is_commit());
            (request.is_commit() && [1, 3].contains(&commits)).then_some(fault)
        });
        let (server, _) = tiered(&site, &[]);
        wait_for_state(&server, "ok");
    }
}

#[test]
fn a_root_that_has_vanished_is_never_created_again_and_nothing_is_deleted() {
    let site = Site::new();
    let (mut server, history) = tiered(&site, &[]);
    assert!(server.stop().success());
    let root = site.s3.get(ROOT).unwrap();
    site.s3.remove(ROOT);
    let keys = site.s3.keys();
    let (owner, stranger) = (site.serve("a", &[]), site.serve("b", &[]));
    wait_for_failure(&owner, "has vanished");
    wait_for_failure(&stranger, "another server's objects");
    assert_eq!(site.s3.keys(), keys);

    site.s3.put(ROOT, root);
    wait_for_state(&owner, "ok");
    history.assert_bucket_is_a_prefix(&site.s3);
}

#[test]
fn an_empty_directory_never_adopts_a_prefix_and_refuses_appends_until_it_gets_a_free_one() {
    let site = Site::new();
    assert!(tiered(&site, &[]).0.stop().success());
    let writes = || site.s3.count(|one| one.request.is_write());
    let before = writes();
    let mut server = site.serve("b", &[]);
    wait_for_failure(&server, "belongs to another data directory");
    let mut history = History::tiered(&server, "t");
    let error = history.try_append(&server, 1).unwrap_err().to_string();
    assert!(error.contains("--remote prefix"), "{error}");
    assert!(!server.log_text().contains(&format!("{URL}: {URL}")));
    server.stop();
    assert_eq!(writes(), before);

    site.s3.keys().iter().for_each(|key| site.s3.remove(key));
    let server = site.serve("b", &[]);
    history.append(&server, 1);
    history.wait_until_tiered(&site, "b", &server);
}

#[test]
fn a_directory_that_is_copied_starts_without_remote_only_after_giving_the_bucket_up() {
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 1);
    history.wait_until_tiered(&site, "a", &server);
    assert!(server.stop().success());
    let mut command = crate::ringlog();
    command.args(["serve", "--listen", "127.0.0.1:0", "--shards", "1", "--data-dir"]);
    command.arg(site.path("a"));
    let error = refusal(command);
    assert!(
        error.contains(URL) && error.contains("remove its ringlog-remote-owner.json"),
        "{error}"
    );

    fs::remove_file(site.path("a/ringlog-remote-owner.json")).unwrap();
    let server = site.serve_local("a", &[]);
    history.append(&server, 1);
    history.assert_served(&server);
}

#[test]
fn a_missing_bucket_is_a_failure_and_errors_show_the_code_and_message_without_xml() {
    let missing = "<Error><Code>NoSuchBucket</Code><Message>It isn&apos;t here</Message></Error>";
    let denied = "<Error><Code>AccessDenied</Code><Message>Not yours.</Message></Error>";
    for (fault, state, text) in [
        (Fault::Answer(404, missing), "failed", "NoSuchBucket: It isn't here; create the bucket"),
        (Fault::Answer(403, denied), "denied", "AccessDenied: Not yours"),
    ] {
        let site = Site::new();
        site.s3.inject(move |_| Some(fault));
        let server = site.serve("a", &[]);
        wait_for_state(&server, state);
        let log = server.log_text();
        assert!(log.contains(text) && !log.contains("<Code>"), "{log}");
        site.s3.heal();
        wait_for_state(&server, "ok");
    }
}

#[test]
fn a_check_of_the_settings_reads_the_credentials_and_sends_no_request() {
    let site = Site::new();
    let mut command = serve_command(&site);
    assert!(command.arg("--check").output().unwrap().status.success());
    command.arg("--remote-credentials").arg(format!("file:{}", site.path("nofile").display()));
    assert!(refusal(command).contains("nofile\" does not exist"));
    assert!(site.s3.log().is_empty());
}

#[test]
fn explore_says_where_an_evicted_offset_is() {
    let site = Site::new();
    assert!(tiered(&site, &[]).0.stop().success());
    let (_, out, _) =
        crate::run(&["explore", site.path("a/t-0").to_str().unwrap(), "--lookup", "0"]);
    assert!(out.contains(&format!("offset 0 is evicted: a server reads it from {URL}")), "{out}");
}

#[test]
fn objects_are_deleted_only_after_the_commit_that_drops_them_and_no_key_is_reused() {
    let site = Site::new();
    let (server, _) = tiered(&site, &[]);
    let old = uploads_in_bucket(&site);
    site.s3.inject(|request| request.is_commit().then_some(Fault::Status(403)));
    let copy = super::stored::BucketCopy::last(&site);
    server.client().delete_topic("t").unwrap();
    wait_until(&server, "several commits fail", || site.s3.count(|one| one.fault.is_some()) > 5);
    assert!(copy.manifest.uploads().all(|upload| uploads_in_bucket(&site).contains(&upload)));

    site.s3.heal();
    let mut history = History::tiered(&server, "t");
    history.append(&server, 2 * LOCAL_BYTES);
    wait_until(&server, "the old topic is gone", || uploads_in_bucket(&site).is_disjoint(&old));
    history.wait_until_tiered(&site, "a", &server);
    let mut keys = BTreeSet::new();
    for request in site.s3.log().into_iter().map(|one| one.request) {
        if request.method == "PUT" && request.key.contains("/t-") {
            assert!(keys.insert(request.key.clone()), "{} is written twice", request.key);
        }
    }
}

/// Stops the server, and adds an object that no manifest names. Returns its key.
fn add_orphan(site: &Site, mut server: Server) -> String {
    assert!(server.stop().success());
    let root = parse_root(&site.s3.get(ROOT).unwrap());
    let orphan = format!("prefix/{}", root.topics[0].prefix(0).chunks(UploadId(1)));
    site.s3.put(&orphan, vec![1]);
    orphan
}

#[test]
fn the_sweep_deletes_orphans_and_nothing_of_another_layout() {
    let site = Site::new();
    let (server, history) = tiered(&site, &[]);
    let orphan = add_orphan(&site, server);
    let foreign = ["prefix/nested/", "prefix2/"].map(|other| orphan.replace("prefix/", other));
    foreign.iter().for_each(|key| site.s3.put(key, vec![1]));
    let server = site.serve("a", &[]);
    wait_until(&server, "the orphan is gone", || site.s3.get(&orphan).is_none());
    assert!(foreign.iter().all(|key| site.s3.get(key).is_some()));
    assert_eq!(history.assert_bucket_is_a_prefix(&site.s3).1, history.end());
}

#[test]
fn a_server_that_is_replaced_during_its_sweep_deletes_nothing() {
    let site = Site::new();
    let successors = add_orphan(&site, tiered(&site, &[]).0);
    let is_listing =
        |request: &Request| request.query.get("prefix").is_some_and(|it| it == "prefix/");
    site.s3.inject(move |request| is_listing(request).then_some(Fault::Pause));
    let server = site.serve("a", &[]);
    wait_until(&server, "it lists", || site.s3.count(|one| one.fault.is_some()) > 0);
    edit_root(&site, |root| root["commit"] = UploadId(2).to_string().into());
    site.s3.heal();
    wait_for_state(&server, "fenced");
    assert!(site.s3.get(&successors).is_some());
}

#[test]
fn after_a_denial_the_keys_are_read_again() {
    let site = Site::new();
    let file = site.path("keys");
    let write_keys = |id: &str| {
        let text = format!("[default]\naws_access_key_id = {id}\naws_secret_access_key = secret\n");
        fs::write(&file, text).unwrap();
    };
    fs::write(&file, "\u{feff}AWS_ACCESS_KEY_ID=oldkey\r\nAWS_SECRET_ACCESS_KEY=secret\r\n")
        .unwrap();
    let source = format!("file:{}", file.display());
    let (server, mut history) = tiered(&site, &["--remote-credentials", &source]);
    site.s3
        .inject(|it| it.headers["authorization"].contains("oldkey").then_some(Fault::Status(403)));
    wait_for_state(&server, "denied");
    history.append(&server, LOCAL_BYTES);
    write_keys("newkey");
    history.wait_until_tiered(&site, "a", &server);
    history.assert_served(&server);
}

#[test]
fn a_server_does_not_start_on_another_prefix_or_with_a_damaged_proof_of_ownership() {
    let site = Site::new();
    assert!(tiered(&site, &[]).0.stop().success());
    let file = site.path("a/ringlog-remote-owner.json");
    let mut bytes = fs::read(&file).unwrap();
    let text = String::from_utf8_lossy(&bytes).replace("bucket/prefix", "bucket/other");
    let body = &text[text.find("{\"url\"").unwrap()..text.len() - 2];
    let crc = ringlog_engine::format::checksum::crc32c(body.as_bytes());
    fs::write(&file, format!("{{\"version\":1,\"crc32c\":\"{crc:08x}\",\"ownership\":{body}}}\n"))
        .unwrap();
    let error = refusal(serve_command(&site));
    assert!(error.contains("s3://bucket/other") && error.contains("correct --remote"), "{error}");

    bytes[60] ^= 1;
    fs::write(&file, bytes).unwrap();
    let error = refusal(serve_command(&site));
    assert!(error.contains("ringlog-remote-owner.json: it is damaged"), "{error}");
}

#[test]
fn an_invalid_key_stops_the_start_and_is_not_printed() {
    let site = Site::new();
    let mut command = serve_command(&site);
    command.env("AWS_SECRET_ACCESS_KEY", "dummy\nsecret");
    let error = refusal(command);
    assert!(error.contains("AWS_SECRET_ACCESS_KEY") && !error.contains("dummy"), "{error}");
    assert!(site.s3.log().is_empty());
}

#[test]
fn a_lost_saved_manifest_costs_no_evicted_record() {
    let site = Site::new();
    let (mut server, mut history) = tiered(&site, &[]);
    assert!(server.stop().success());
    fs::remove_file(site.path("a/t-0").join(SAVED_MANIFEST_FILE)).unwrap();
    let mut server = site.serve("a", &[]);
    wait_for_failure(&server, "restart the server");
    assert!(server.stop().success());
    // The second run has a manifest that the first has saved after a commit.
    for _ in 0..2 {
        let server = site.serve("a", &[]);
        history.append(&server, LOCAL_BYTES);
        history.wait_until_tiered(&site, "a", &server);
        history.assert_served(&server);
        server.kill();
    }
}

#[test]
fn a_crash_in_the_first_commit_is_not_taken_for_a_lost_saved_manifest() {
    let site = Site::new();
    let server = site.serve("a", &[]);
    create(&server, &[]);
    hold_manifest_commits(&site, Fault::ApplyAndHang);
    fill(&server, "ab|c");
    wait_until(&server, "the commit hangs", || site.s3.count(|it| it.fault.is_some()) > 0);
    server.client().delete_records("t", 0, 2).unwrap();
    server.kill();
    site.s3.heal();
    let server = site.serve("a", &[]);
    fill(&server, "d|");
    wait_for(&server, "the copy continues", |it| (it.log_start, it.segments_end) == (2, 4));
}

#[test]
fn an_emptied_partition_directory_does_not_replace_its_copy() {
    let site = Site::new();
    let (mut server, history) = tiered(&site, &[]);
    assert!(server.stop().success());
    for file in fs::read_dir(site.path("a/t-0")).unwrap().map(|entry| entry.unwrap().path()) {
        if !file.ends_with("partition.metadata") {
            fs::remove_file(file).unwrap();
        }
    }
    let server = site.serve("a", &[]);
    wait_for_failure(&server, "to continue from the copy");
    assert_eq!(history.assert_bucket_is_a_prefix(&site.s3).1, history.end());
}
