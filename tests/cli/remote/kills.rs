//! `kill -9` at each step of upload, commit and eviction.

use std::fs;

use ringlog_engine::format::remote::{Document, Manifest, SAVED_MANIFEST_FILE, upload_of_key};

use super::history::{History, LOCAL_BYTES, wait_for_state};
use super::site::{Site, wait_until};
use super::stored::has_records;
use crate::support::s3::{Fault, Request};

/// Gives `fault` to the first write that `is_step` accepts, and lets all later writes hang.
fn stop_at(site: &Site, fault: Fault, mut is_step: impl FnMut(&Request) -> bool + Send + 'static) {
    let mut is_reached = false;
    site.s3.inject(move |request| {
        if is_reached {
            return request.is_write().then_some(Fault::Hang);
        }
        is_reached = request.is_write() && is_step(request);
        is_reached.then_some(fault)
    });
}

fn faults(site: &Site) -> usize {
    site.s3.count(|exchange| exchange.fault.is_some())
}

/// Accepts what `is_step` accepts, from the upload of a manifest with a new segment on.
fn after_a_segment(is_step: fn(&Request) -> bool) -> impl FnMut(&Request) -> bool + Send {
    let (mut uploads, mut has_segment) = (Vec::new(), false);
    move |request| {
        if request.key.ends_with("/chunks") {
            uploads.extend(upload_of_key(request.key.strip_prefix("prefix/").unwrap()));
        }
        if request.key.ends_with("/manifest") {
            let manifest = Manifest::parse(&request.body).unwrap();
            has_segment |= manifest.uploads().any(|upload| uploads.contains(&upload));
        }
        has_segment && is_step(request)
    }
}

/// Kills a server while the store holds a write, first before the store applies it and then after.
/// `bytes` are appended to cause the write. Each restart must finish the work by itself.
fn kill_at<F>(bytes: usize, step: impl Fn() -> F)
where
    F: FnMut(&Request) -> bool + Send + 'static,
{
    let site = Site::new();
    let mut server = site.serve("a", &[]);
    let mut history = History::tiered(&server, "t");
    history.append(&server, 2 * LOCAL_BYTES);
    history.wait_until_tiered(&site, "a", &server);
    for fault in [Fault::Hang, Fault::ApplyAndHang] {
        let before = faults(&site);
        stop_at(&site, fault, step());
        history.append(&server, bytes);
        wait_until(&server, "the step is reached", || faults(&site) > before);
        server.kill();
        history.assert_evicted_are_copied(&site, "a");

        site.s3.heal();
        server = site.serve("a", &[]);
        history.append(&server, 1);
        history.wait_until_tiered(&site, "a", &server);
        history.assert_served(&server);
    }
}

#[test]
fn a_kill_at_the_upload_of_a_segment_loses_nothing() {
    kill_at(LOCAL_BYTES, || |put| put.key.ends_with(".log"));
}

#[test]
fn a_kill_at_the_upload_of_an_index_loses_nothing() {
    kill_at(LOCAL_BYTES, || |put| put.key.ends_with(".timeindex"));
}

#[test]
fn a_kill_at_the_upload_of_a_chunk_table_loses_nothing() {
    kill_at(LOCAL_BYTES, || |put| put.key.ends_with("/chunks"));
}

#[test]
fn a_kill_at_the_upload_of_a_tick_loses_nothing() {
    kill_at(1, || |put| put.is_tick() && has_records(&put.body, "t"));
}

#[test]
fn a_kill_at_the_upload_of_a_manifest_loses_nothing() {
    kill_at(LOCAL_BYTES, || after_a_segment(|put| put.key.ends_with("/manifest")));
}

#[test]
fn a_kill_at_the_commit_loses_nothing() {
    kill_at(LOCAL_BYTES, || after_a_segment(Request::is_commit));
}

#[test]
fn a_kill_at_the_deletion_of_dropped_objects_loses_nothing() {
    kill_at(LOCAL_BYTES, || after_a_segment(|request| !request.deleted_keys().is_empty()));
}

#[test]
fn a_kill_at_the_probe_or_the_first_commit_does_not_lock_the_server_out() {
    let steps: [fn(&Request) -> bool; 3] =
        [Request::is_write, Request::is_commit, Request::is_tick];
    let cases = steps.map(|step| [(step, Fault::Hang), (step, Fault::ApplyAndHang)]);
    for (step, fault) in cases.concat() {
        let site = Site::new();
        stop_at(&site, fault, step);
        let server = site.serve("a", &[]);
        let mut history = History::tiered(&server, "t");
        history.append(&server, 2 * LOCAL_BYTES);
        wait_until(&server, "the step is reached", || faults(&site) > 0);
        server.kill();
        site.s3.heal();
        let server = site.serve("a", &[]);
        history.wait_until_tiered(&site, "a", &server);
        history.assert_served(&server);
    }
}

/// Leaves the directory "before" as a kill does just before a commit of segments, and "after" as
/// one does after the eviction that follows. The bucket stays as that commit left it.
fn around_a_commit(site: &Site) -> History {
    let server = site.serve("after", &[]);
    let mut history = History::tiered(&server, "t");
    wait_for_state(&server, "ok");
    site.s3.inject(|_| Some(Fault::Hang));
    history.append(&server, 3 * LOCAL_BYTES);
    stop_at(site, Fault::Pause, after_a_segment(Request::is_commit));
    wait_until(&server, "the commit is sent", || {
        site.s3.count(|one| one.fault == Some(Fault::Pause)) > 0
    });
    server.signal("STOP");
    site.copy("after", "before");
    server.signal("CONT");
    site.s3.inject(|request| request.is_write().then_some(Fault::Hang));
    wait_until(&server, "a segment is evicted", || history.local_segments(site, "after")[0] > 0);
    server.kill();
    history
}

/// No request to the store separates the local steps, so the test builds what a kill leaves between
/// them from the directories before and after.
#[test]
fn a_kill_between_the_commit_and_the_end_of_the_eviction_loses_nothing() {
    const FIRST: &str = "00000000000000000000";
    let site = Site::new();
    let history = around_a_commit(&site);
    let bucket = site.s3.objects();
    // Whether the manifest is saved, and the first segment's files that are renamed for deletion.
    let steps: [(bool, &[&str]); 5] = [
        (false, &[]),
        (true, &[]),
        (true, &["log"]),
        (true, &["index", "timeindex"]),
        (true, &["log", "index", "timeindex"]),
    ];
    for (number, (is_saved, renamed)) in steps.into_iter().enumerate() {
        let name = format!("step{number}");
        site.copy("before", &name);
        let dir = site.path(&name).join("t-0");
        if is_saved {
            let saved = site.path("after/t-0").join(SAVED_MANIFEST_FILE);
            fs::copy(saved, dir.join(SAVED_MANIFEST_FILE)).unwrap();
        }
        for file in renamed.iter().map(|extension| format!("{FIRST}.{extension}")) {
            fs::rename(dir.join(&file), dir.join(file + ".deleted")).unwrap();
        }
        site.s3.keys().iter().for_each(|key| site.s3.remove(key));
        bucket.iter().for_each(|(key, bytes)| site.s3.put(key, bytes.to_vec()));
        site.s3.heal();

        let server = site.serve(&name, &[]);
        history.assert_served(&server);
        history.wait_until_tiered(&site, &name, &server);
        history.assert_served(&server);
    }
}
