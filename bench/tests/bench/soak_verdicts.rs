//! These tests check the verdict that a soak draws from its timeline.

use std::fs;

use serde_json::{Value, json};

use crate::workloads::{assert_has, bench, folder, measure, said, serve, timeline};

/// A run continues a directory that has its trial already, so the test decides the timeline. It
/// has 100 intervals of a second at 100 MB/s, which `change` alters.
fn verdict(template: &Value, words: &str, change: impl Fn(usize, &mut Value)) -> String {
    let (dir, mut trial) = (folder("", ""), template["rows"][0].clone());
    let interval = |second: usize| {
        let mut it = timeline(template)["intervals"][0].clone();
        let healthy = json!({
            "phase": "tailing", "from_s": second, "seconds": 1.0, "behind": 100, "backlog": 10,
            "acked": {"requests": 1, "records": 1000, "bytes": (100 + second % 7) * 1_000_000},
            "device_written": 200_000_000, "device_busy": 0.5, "device_write_ms": 1.0, "steal": 0.0,
            "others_written": 0, "server_cores": 0.3, "busiest_load_thread": 0.1,
            "machine_busy": 0.2, "load_waited": 0.0, "shards": [], "others_read": 0,
            "device_read": 0, "other_reader": null, "other_writer": null,
        });
        it.as_object_mut().unwrap().extend(healthy.as_object().unwrap().clone());
        change(second, &mut it);
        it
    };
    trial["row"]["timeline"]["intervals"] = (0..100).map(interval).collect();
    trial["row"]["timeline"]["drives_alone"] = json!(1e9);
    // The write-back of so short a run says nothing, unless the test has set its time.
    trial["row"]["drain_seconds"] = template["drain_seconds"].clone();
    fs::create_dir(dir.path().join("out")).unwrap();
    fs::write(dir.path().join("out/rows.jsonl"), format!("{trial}\n")).unwrap();
    measure(dir.path(), &format!("{words} --out out"))["answer"].as_str().unwrap().into()
}

#[test]
fn a_closed_loop_that_slows_down_names_the_moment_and_the_cause() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    let slow = |from: usize, to: usize, cause: Value| {
        verdict(&template, words, |second, it| {
            if (from..to).contains(&second) {
                it["acked"]["bytes"] = json!(40_000_000);
                it.as_object_mut().unwrap().extend(cause.as_object().unwrap().clone());
            }
        })
    };
    for (from, to) in [(0, 0), (50, 52), (98, 100)] {
        assert!(slow(from, to, json!({})).starts_with("Sustained"), "{from}..{to}");
    }
    let drifting = verdict(&template, words, |second, it| {
        it["acked"]["bytes"] = json!(100_000_000 - 100_000 * second - 50_000);
    });
    assert_has(&drifting, &["Sustained", "99.0 MB/s in the first fifth", "91.0 in the last"]);
    // Twenty minutes are less than a tenth of this run.
    let long = verdict(&template, words, |second, it| {
        (it["from_s"], it["seconds"]) = (json!(400 * second), json!(400.0));
        it["acked"]["bytes"] = json!(if (50..53).contains(&second) { 1e8 } else { 4e8 } as u64);
    });
    assert!(long.starts_with("Not sustained"), "{long}");
    let idle = verdict(&template, words, |_, it| it["acked"]["bytes"] = json!(0));
    assert!(idle.starts_with("No verdict: no record was acked"), "{idle}");
    let text = slow(70, 100, json!({"device_busy": 1.0, "device_write_ms": 19.0}));
    let drive = "The drive was the limit";
    assert_has(
        &text,
        &["Not sustained", "to 40.0 MB/s, after 1 min 10 s", drive, "19 ms a write (1.0"],
    );
    let writer = json!({"others_written": 90_000_000, "other_writer": "'dd' (process 7)"});
    let began = "'dd' (process 7), began to write 90.0 MB/s after 50 s";
    assert_has(&slow(50, 80, writer), &["Not sustained", "until 1 min 20 s", began]);
    assert_has(
        &slow(5, 100, json!({"busiest_load_thread": 0.99})),
        &["after 5 s", "The load was the limit"],
    );
}

#[test]
fn a_drive_whose_cache_runs_out_has_its_burst_and_its_steady_state() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    let after_burst = |mb_per_s: fn(usize) -> usize| {
        verdict(&template, words, |second, it| {
            if second >= 30 {
                it["acked"]["bytes"] = json!(mb_per_s(second) * 1_000_000);
                (it["device_written"], it["device_busy"]) = (json!(80_000_000), json!(1.0));
            }
        })
    };
    let change = "The drive slowed down after 6.00 GB: it wrote 200 MB/s until then, and 80.0";
    assert_has(&after_burst(|_| 40), &[change, "steady at 40.0 MB/s for 1 min 10 s"]);
    assert_has(&after_burst(|second| 50 - second / 5), &[change, "have not settled"]);
}

#[test]
fn a_rate_that_only_the_page_cache_takes_is_not_sustained() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let mut template = measure(folder("", "").path(), words);
    template["rows"][0]["row"]["sustained"] = json!({"bytes_per_s": 1e3, "records_per_s": 1.0});
    template["drain_seconds"] = json!(90.0);
    let text = verdict(&template, words, |_, _| {});
    assert_has(&text, &["Not sustained: the drive keeps up with 0.00100 of", "1 min 30 s"]);
}

#[test]
fn a_running_server_is_asked_for_its_policy_and_not_taken_for_the_loads_machine() {
    let dir = folder("", "");
    let (_server, at) = serve(dir.path(), "--shards 1 --flush os", "listening on ");
    let words = format!("produce --server {at} --rate 500 --seconds 0.1 --out out");
    let row = &measure(dir.path(), &words)["rows"][0]["row"];
    assert_eq!(row["exposure"], "a power cut takes what was not written back");
    let readme = fs::read_to_string(dir.path().join("out/README.md")).unwrap();
    assert!(readme.contains("the server ran already on this machine"), "{readme}");
}

#[test]
fn a_busy_drive_is_blamed_only_if_no_thread_or_neighbour_explains_the_limit() {
    let words = "soak --duration 0.3 --space 1GiB";
    let template = measure(folder("", "").path(), words);
    assert!(timeline(&template)["drives_alone"].as_f64() > Some(0.0));
    assert!(timeline(&template)["phases"][0]["shards"][0]["ran"].as_f64() > Some(0.0));
    let [idle, hot] = [0.01, 0.97].map(|ran| json!({"ran": ran, "waited": 0.0}));
    let reader = json!({"device_read": 500_000_000, "others_read": 500_000_000});
    for (cause, blamed) in [
        (json!({}), "No thread and no drive was at its limit"),
        (json!({"device_written": 900_000_000}), "The drive was the limit"),
        (json!({"shards": [idle, idle, hot, idle]}), "Shard 2 was the limit"),
        (json!({"load_waited": 0.85}), "The load was the limit"),
        (reader, "Another program shared the drive: it read 500"),
        (json!({"others_written": 120_000_000}), "Another program shared the drive: it wrote"),
    ] {
        let text = verdict(&template, words, |_, it| {
            it["device_busy"] = json!(1.0);
            it.as_object_mut().unwrap().extend(cause.as_object().unwrap().clone());
        });
        assert!(text.contains(blamed), "{cause}: {text}");
    }
}

#[test]
fn a_fixed_rate_is_sustained_unless_a_queue_grows_and_stays() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let template = measure(folder("", "").path(), words);
    let queue = |field: &'static str, from: usize, to: usize| {
        verdict(&template, words, |second, it| {
            if (from..to).contains(&second) {
                it[field] = json!(500 * (second - from + 1));
            }
        })
    };
    assert!(queue("behind", 40, 45).starts_with("Sustained"));
    assert_has(&queue("behind", 40, 100), &["Not sustained: of 1,000 records/s", "after 40 s"]);
    assert_has(&queue("behind", 0, 100), &["Not sustained", "from the start"]);
    assert_has(&queue("backlog", 60, 100), &["the consumers fell behind", "after 1 min"]);
}

#[test]
fn a_rate_is_sustained_only_within_the_p99_that_was_asked_for() {
    let words = "soak --duration 0.3 --space 1GiB --rate 1000";
    let template = measure(folder("", "").path(), words);
    let with = |p99: &str| verdict(&template, &format!("{words} --p99 {p99}"), |_, _| {});
    let (loose, tight) = (with("60s"), with("1us"));
    assert!(loose.starts_with("Sustained") && loose.contains("(limit 60000 ms)"), "{loose}");
    assert!(tight.starts_with("Rate kept, but too slow"), "{tight}");
    assert_has(&said(&bench(folder("", "").path(), "soak --p99 5ms")), &["needs a --rate"]);
}
