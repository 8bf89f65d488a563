//! A log that differs from its copy: compaction replaces the copy, and a loss leaves it alone.

use std::os::unix::fs::FileExt;

use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::name::{FileKind, file_name};
use ringlog_engine::format::remote::SAVED_MANIFEST_FILE;

use super::site::{Site, wait_until};
use super::stored::BucketCopy;
use super::upload::{
    EVICT, UNCLEANED, alter, copied_site, create, fill, put, roll, send, try_put, wait_for,
};
use crate::support::process::Server;
use crate::support::s3::Fault;

/// Starts the server while no commit can succeed, and appends `keys` before the first does.
fn outgrow_copy(site: &Site, keys: &str) -> Server {
    site.s3.inject(|request| request.is_commit().then_some(Fault::Pause));
    let server = site.serve("a", &[]);
    fill(&server, keys);
    site.s3.heal();
    server
}

/// Returns true if the stop says that the bucket has all records.
#[track_caller]
fn assert_copy_stays(site: &Site, mut server: Server, keys: &str) -> bool {
    let copied = || BucketCopy::last(site).keys().join("");
    wait_until(&server, "the difference is reported", || {
        assert_eq!(copied(), keys);
        server.log_text().contains("the copy is left as it is")
    });
    let is_copied = server.stop().success();
    assert_eq!(copied(), keys);
    is_copied
}

#[test]
fn a_log_that_was_cut_replaces_its_copy_only_on_request_and_keeps_the_evicted_part() {
    let site = copied_site(&[EVICT], "a|bc");
    let path = site.path("a/t-0").join(file_name(1, FileKind::Log));
    let log = std::fs::File::options().write(true).open(path).unwrap();
    log.set_len(log.metadata().unwrap().len() / 2).unwrap();
    assert!(!assert_copy_stays(&site, outgrow_copy(&site, "xy"), "abc"), "it lacks a record");

    let request = site.path("a/t-0/ringlog-remote.replace");
    std::fs::write(&request, "").unwrap();
    let server = site.serve("a", &[]);
    wait_until(&server, "it is replaced", || BucketCopy::last(&site).keys().join("") == "abxy");
    assert!(!request.exists());
}

#[test]
fn an_emptied_log_that_outgrows_its_copy_in_segments_of_equal_size_loses_neither_side() {
    for (old, new) in [("a|b|", "x|y|z|"), ("a|b", "x|yz")] {
        let site = copied_site(&[EVICT], old);
        for file in std::fs::read_dir(site.path("a/t-0")).unwrap().map(|it| it.unwrap().path()) {
            if !file.ends_with("partition.metadata") {
                std::fs::remove_file(file).unwrap();
            }
        }
        assert_copy_stays(&site, outgrow_copy(&site, new), "ab");
        assert_copy_stays(&site, site.serve("a", &[]), "ab");
        assert_eq!(site.local_segments("a/t-0")[0], 0, "no copy has these records");
    }
}

#[test]
fn an_emptied_compacted_log_that_outgrows_its_copy_and_rolls_leaves_the_copy_alone() {
    let cases = [
        ("a|b|", "xyz|", ""),
        ("ab", "xyz|", SAVED_MANIFEST_FILE),
        ("a|b", "xy|", SAVED_MANIFEST_FILE),
    ];
    for (old, new, spared) in cases {
        let site = copied_site(&UNCLEANED, old);
        for file in std::fs::read_dir(site.path("a/t-0")).unwrap().map(Result::unwrap) {
            if file.file_name() != "partition.metadata" && file.file_name() != spared {
                std::fs::remove_file(file.path()).unwrap();
            }
        }
        assert_copy_stays(&site, outgrow_copy(&site, new), "ab");
    }
}

#[test]
fn a_segment_whose_files_are_all_lost_is_not_taken_for_compacted_away() {
    let site = copied_site(&UNCLEANED, "a|b|c|d");
    for kind in FileKind::ALL {
        _ = std::fs::remove_file(site.path("a/t-0").join(file_name(1, kind)));
    }
    assert_copy_stays(&site, site.serve("a", &[]), "abcd");
}

#[test]
fn a_compaction_that_the_copy_has_missed_is_no_difference() {
    for policy in ["compact", "delete"] {
        let site = copied_site(&UNCLEANED, "a|b|b|c");
        site.s3.inject(|request| request.key.ends_with(".log").then_some(Fault::Status(400)));
        let server = site.serve("a", &["--compaction-interval", "10ms"]);
        fill(&server, "c|");
        alter(&server, &[("min.compaction.lag.ms", "0"), ("min.cleanable.dirty.ratio", "0")]);
        wait_until(&server, "a pass ends", || !server.lines("compacted up to offset 5").is_empty());
        alter(&server, &[("cleanup.policy", policy)]);
        server.kill();
        site.s3.heal();
        let server = site.serve("a", &[]);
        wait_until(&server, "it is copied", || BucketCopy::last(&site).keys().join("") == "abc");
    }
}

/// No manifest was ever saved, so only the cleaner's file tells this log from an emptied one.
#[test]
fn a_log_that_is_compacted_while_only_the_journal_has_it_continues_its_copy() {
    for rotten in [None, Some(b"\xb3"), Some(b"1")] {
        let site = Site::new();
        site.s3.inject(|request| request.key.ends_with(".log").then_some(Fault::Status(400)));
        let server = site.serve("a", &["--compaction-interval", "10ms"]);
        create(&server, &[("cleanup.policy", "compact")]);
        fill(&server, "aba|");
        wait_until(&server, "a pass ends", || !server.lines("compacted up to offset 3").is_empty());
        server.kill();
        assert_eq!(BucketCopy::last(&site).keys().join(""), "aba", "the cleaner awaits the tick");
        if let Some(bytes) = rotten {
            std::fs::write(site.path("a/t-0/ringlog-remote.compacted"), bytes).unwrap();
        }
        site.s3.heal();
        let server = site.serve("a", &[]);
        wait_until(&server, "it is copied", || BucketCopy::last(&site).keys().join("") == "ba");
    }
}

#[test]
fn a_segment_that_compaction_changes_at_the_same_size_is_copied_again() {
    let site = Site::new();
    let server = site.serve("a", &["--compaction-interval", "10ms"]);
    create(&server, &[&UNCLEANED[..], &[("segment.bytes", "4096")]].concat());
    // A delete horizon adds three bytes to each of three records, and the removed one has nine.
    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    let mut builder = BatchBuilder::new();
    for (key, value) in [(b"a", Some(&b"1"[..])), (b"x", None), (b"y", None), (b"z", None)] {
        builder.append(Some(key), value, &[], now - 1000);
    }
    send(&server, &mut builder).unwrap();
    for key in ["p", "a"] {
        try_put(&server, key, Some(&[0; 3000])).unwrap();
        roll(&server);
    }
    wait_for(&server, "the segments are copied", |it| it.segments_end == 6);
    let before = BucketCopy::last(&site).manifest.segments;
    alter(&server, &[("min.compaction.lag.ms", "0")]);
    wait_until(&server, "a pass ends", || !server.lines("compacted up to offset 6").is_empty());
    put(&server, "b");
    wait_until(&server, "it is copied", || BucketCopy::last(&site).keys().join("") == "-x-y-zpab");
    let copy = BucketCopy::last(&site);
    assert_eq!(copy.manifest.segments[0].bytes, before[0].bytes);
    assert_eq!(copy.manifest.segments[1].upload, before[1].upload, "an unchanged copy stays");
}

#[test]
fn a_segment_that_is_lost_from_the_disk_stays_in_the_bucket() {
    for policy in ["delete", "compact"] {
        let configs = [("cleanup.policy", policy), ("min.compaction.lag.ms", "9000000000000")];
        let site = copied_site(&configs, "a|b|c|d");
        std::fs::remove_file(site.path("a/t-0").join(file_name(1, FileKind::Log))).unwrap();
        assert_copy_stays(&site, site.serve("a", &[]), "abcd");
    }
}

#[test]
fn a_segment_that_rots_before_its_upload_does_not_replace_its_ticks() {
    let site = copied_site(&[], "ab");
    let server = site.serve("a", &[]);
    put(&server, "c");
    wait_for(&server, "the record is copied", |it| it.copied_end == 3);
    let path = site.path("a/t-0").join(file_name(0, FileKind::Log));
    std::fs::File::options().write(true).open(path).unwrap().write_all_at(b"rot", 62).unwrap();
    roll(&server);
    assert_copy_stays(&site, server, "abc");
}
