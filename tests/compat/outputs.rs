//! Names that other programs read stay the same: fields of JSON, and figures on the metrics page.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::Path;

use crate::data_dirs::unpack;
use crate::fields::check_fields;
use crate::server::Server;
use crate::{RELEASES, released, released_lines, released_text};

/// The state in which the released commands were asked: one log has bytes of no record behind it,
/// and beside the data directories lies a partition with a damaged batch.
fn prepare(version: &str, home: &Path) -> String {
    unpack(&released(version, "killed.tar.gz"), home);
    let segments = ["a/segments-0", "b/segments-0"].map(|name| home.join(name));
    let segments = segments.into_iter().find(|dir| dir.exists()).expect("the partition");
    let last = segments.join("00000000000000000073.log");
    let mut log = fs::OpenOptions::new().append(true).open(last).expect("a log");
    log.write_all(b"no record").expect("written");
    let mut damaged = fs::read(segments.join("00000000000000000013.log")).expect("a log");
    damaged[300] ^= 1;
    fs::create_dir(home.join("damaged-0")).expect("a directory");
    fs::write(home.join("damaged-0/00000000000000000013.log"), damaged).expect("written");
    fs::write(home.join("lines"), "one\ntwo\n").expect("written");
    segments.to_str().expect("a plain path").to_string()
}

#[test]
fn json_keeps_its_fields_and_their_types() {
    RELEASES.into_iter().for_each(json_has_the_fields_of);
}

fn json_has_the_fields_of(version: &str) {
    let home = tempfile::tempdir().expect("a directory");
    let segments = prepare(version, home.path());
    let place = home.path().to_str().expect("a plain path");
    let server = Server::over(home.path(), &[]);
    let text = released_text(version, "json-fields.txt");
    for asked in text.split("$ ").skip(1) {
        let (line, wanted) = asked.split_once('\n').expect("a command and its fields");
        let line = line.replace("{home}", place).replace("{segments}", &segments);
        let args: Vec<&str> = line.split(' ').collect();
        let output = String::from_utf8(server.run(&args).stdout).expect("text");
        // If the kernel forbids io_uring, the lists of its features are empty.
        let is_refused = wanted.contains(".io_uring.") && !crate::needs::has_io_uring();
        let wanted = wanted.lines().filter(|field| {
            !(is_refused && field.starts_with(".features.io_uring.") && field.contains("[]"))
        });
        check_fields(&format!("ringlog {line}"), &output, wanted);
    }
}

#[test]
fn the_metrics_page_keeps_its_names() {
    let home = tempfile::tempdir().expect("a directory");
    let mut server = Server::over(home.path(), &["--metrics", "127.0.0.1:0"]);
    server.ok(&["topic", "create", "events"]);
    server.fed(&["produce", "events"], "one\n");
    server.ok(&["consume", "events", "--group", "billing"]);
    let answer = server.metrics_page();
    let samples = answer.lines().map(|line| match line.rsplit_once(' ') {
        Some((sample, _)) if !line.starts_with('#') => labels(sample),
        _ => line.to_string(),
    });
    let samples: BTreeSet<String> = samples.collect();
    for old in &released_lines("metrics.txt") {
        let wanted = if old.starts_with('#') { old.to_string() } else { labels(old) };
        assert!(
            samples.contains(&wanted),
            "dashboards and alerts that use this lose it: {old}\n{answer}"
        );
    }
}

/// A sample's name with its labels in order, but for those whose values are free.
fn labels(sample: &str) -> String {
    let Some((name, labels)) = sample.trim_end_matches('}').split_once('{') else {
        return sample.to_string();
    };
    let mut labels: Vec<&str> = labels
        .split(',')
        .filter(|label| !label.is_empty() && !label.starts_with("le=") && !label.starts_with("ver"))
        .map(|label| match label.split_once('=') {
            Some((name @ ("dir" | "topic" | "group"), _)) => name,
            _ => label,
        })
        .collect();
    labels.sort_unstable();
    format!("{name}{labels:?}")
}
