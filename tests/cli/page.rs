//! `ringlog explore --html`: the data embedded in the page.

use std::fs;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ringlog_engine::format::batch::{self, Codec};
use ringlog_engine::format::builder::BatchBuilder;
use serde_json::Value;

use super::{golden, output_of, ringlog};
use crate::support::golden::copy_dir;

/// Makes the page of a partition. Returns it with the data inside.
fn page(dir: &Path, args: &[&str]) -> (String, Value) {
    let out = tempfile::tempdir().expect("a directory");
    let file = out.path().join("page.html");
    let mut command = ringlog();
    let (code, stdout, stderr) = output_of(
        &command.arg("explore").arg(dir).args(args).arg("--html").arg(&file).output().unwrap(),
    );
    assert_eq!((code, stderr.as_str()), (0, ""), "{stdout}");
    assert!(stdout.contains("page.html"), "{stdout}");
    let page = fs::read_to_string(file).expect("a page");
    let start = "<script type=\"application/json\" id=\"data\">";
    let (_, data) = page.split_once(start).expect("the data");
    let (data, _) = data.split_once("</script>").expect("its end");
    let data = serde_json::from_str(data).expect("JSON");
    (page, data)
}

fn headers(data: &Value) -> Vec<Vec<u8>> {
    let segments = data["partitions"][0]["segments"].as_array().expect("segments");
    let batches = segments.iter().flat_map(|one| one["batches"].as_array().expect("batches"));
    batches.map(|one| BASE64.decode(one[1].as_str().expect("a header")).expect("base64")).collect()
}

#[test]
fn the_page_of_a_small_partition_has_all_its_batches() {
    let dir = golden("clean/gold-segments-0");
    let (_, data) = page(&dir, &["--lookup", "300"]);
    let shown = &data["partitions"][0];
    assert_eq!(
        (&shown["start"], &shown["end"], &shown["asked"]),
        (&0.into(), &500.into(), &300.into())
    );
    assert_eq!(shown["window"], Value::Null);
    let mut stored = Vec::new();
    for segment in shown["segments"].as_array().expect("segments") {
        let name = format!("{:020}.log", segment["base"].as_i64().expect("an offset"));
        let log = fs::read(dir.join(name)).expect("a log");
        stored.extend(batch::scan(&log).map(|one| log[one.pos..one.pos + 61].to_vec()));
    }
    assert_eq!(headers(&data), stored);
}

#[test]
fn the_page_of_a_large_partition_has_the_batches_around_an_offset() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut log = Vec::new();
    for offset in 0..20_000 {
        let mut builder = BatchBuilder::new();
        builder.append(None, Some(&[b'x'; 300]), &[], offset);
        let mut one = builder.finish(Codec::None, None).expect("packs").to_vec();
        batch::assign(&mut one, offset, 0).expect("a batch");
        log.extend(one);
    }
    fs::write(dir.path().join("00000000000000000000.log"), log).expect("written");
    for (args, wanted) in [(&["--lookup", "7000"][..], 7000), (&[], 19_999)] {
        let (page, data) = page(dir.path(), args);
        let window = &data["partitions"][0]["window"];
        let (first, next) = (window[0].as_i64().unwrap(), window[1].as_i64().unwrap());
        assert!(first <= wanted && wanted < next, "{window}");
        assert_eq!(&data["partitions"][0]["known"], window, "its records are there, too");
        assert_eq!(headers(&data).len() as i64, next - first);
        assert!(next - first >= 200 && page.len() < 1 << 20, "{window}: {}", page.len());
    }
}

#[test]
fn names_stay_text() {
    let root = tempfile::tempdir().expect("a directory");
    let dir = root.path().join("<!--<script>@DATA@-0");
    copy_dir(&golden("clean/gold-segments-0"), &dir);
    let (page, data) = page(&dir, &[]);
    assert_eq!(data["partitions"][0]["name"], "<!--<script>@DATA@-0");
    assert!(!page.contains("<!--<script>"));
}
