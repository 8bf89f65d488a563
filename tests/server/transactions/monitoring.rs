//! What `ringlog groups`, `explore` and the metrics page show of transactions.

use std::io::{Read, Write};
use std::net::TcpStream;

use ringlog_kafka::Code;
use serde_json::{Value, json};

use super::Protocol::New;
use super::administration::write_marker;
use super::stored::restarted_with;
use super::{Transactor, await_state};
use crate::kafka::Served;
use crate::support::process::ringlog;
use crate::support::wait::wait_until;

const STALL: &str = "last_stable_offset_stall_seconds";

fn printed(served: &Served, args: &[&str]) -> String {
    let output = ringlog(args).env("RINGLOG_SERVER", &served.server.addresses[0]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The values of these metrics on one page.
fn scrape<const N: usize>(served: &Served, names: [&str; N]) -> [f64; N] {
    let line = served.server.lines("metrics on").remove(0);
    let mut socket = TcpStream::connect(line.split('/').nth(2).unwrap()).unwrap();
    socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
    let mut page = String::new();
    socket.read_to_string(&mut page).unwrap();
    names.map(|name| {
        let value = page.lines().find_map(|line| line.strip_prefix(&format!("ringlog_{name} ")));
        value.map_or(f64::NAN, |value| value.parse().unwrap())
    })
}

#[test]
fn the_commands_show_an_open_transaction_and_its_pending_offsets_until_it_ends() {
    let served = Served::new(&[]);
    let [mut producer, _] = ["job\x1b[2J", "idle"].map(|id| Transactor::new(&served, id, New));
    producer.write(&served, 1, "open");
    assert_eq!(producer.commit_offset(&served, "g", 0), Code::NONE);
    let json = |args: &[&str]| printed(&served, args).parse::<Value>().unwrap();
    let open = json(&["groups", "--transactions", "--json"]);
    assert_eq!(
        (&open["transactional_id"], &open["state"]),
        (&json!(producer.id), &json!("Ongoing"))
    );
    assert_eq!(open["topics"][1], json!({"topic": "t", "partitions": [1]}));
    assert!(printed(&served, &["groups", "--transactions"]).contains(r"job\u{1b}[2J"));
    let partitions = &json(&["groups", "g", "--json"])["partitions"];
    assert_eq!([0, 1].map(|at| &partitions[at]["pending"]), [true, false]);
    assert_eq!(partitions[0]["offset"], Value::Null);
    let views = [&["groups"][..], &["groups", "g"]];
    assert!(views.iter().all(|args| printed(&served, args).contains("pending")));
    let dir = served.dir.path().join("data/t-1");
    let in_log = || json(&["explore", dir.to_str().unwrap(), "--json"])["open_transactions"].take();
    wait_until("the batch is in its segment", || {
        in_log()[0]["producer_id"] == producer.producer_id
    });

    assert_eq!(producer.end(&served, true), Code::NONE);
    await_state(&served, &producer.id, "CompleteCommit");
    assert_eq!(printed(&served, &["groups", "--transactions", "--json"]), "");
    assert!(!views.iter().any(|args| printed(&served, args).contains("pending")));
    wait_until("the marker is in its segment", || in_log() == json!([]));
}

#[test]
fn the_page_counts_outcomes_and_tells_an_open_transaction_from_a_hanging_one() {
    let served = Served::new(&["--metrics=127.0.0.1:0"]);
    let mut producer = Transactor::new(&served, "p", New);
    for commit in [true, true, true, false] {
        producer.write(&served, 2, "ends");
        assert_eq!(producer.end(&served, commit), Code::NONE);
    }
    Transactor::with_timeout(&served, "slow", New, 1).produce(&served, 1, "times out");
    await_state(&served, "slow", "CompleteAbort");
    producer.write(&served, 0, "stays open");
    let counts = ["commits", "aborts", "timeouts"].map(|name| format!("transaction_{name}_total"));
    assert_eq!(scrape(&served, counts.each_ref().map(String::as_str)), [3.0, 2.0, 1.0]);
    assert_eq!(scrape(&served, ["transactional_ids", "transactions_open"]), [2.0, 1.0]);
    let ages = ["oldest_transaction_age_seconds", STALL];
    wait_until("both ages grow", || scrape(&served, ages).iter().all(|age| *age > 0.0));

    // Without its state, the coordinator no longer knows the transaction.
    let served = restarted_with(served, &[]);
    wait_until("the stall grows", || scrape(&served, [STALL])[0] > 0.0);
    assert_eq!(scrape(&served, [ages[0], "transactions_available"]), [0.0, 1.0]);
    // Partitions that have only ended transactions do not stall, even if nothing changes in them.
    assert_eq!(write_marker(&served, &producer, "t", false), Code::NONE);
    let served = served.killed_and_restarted();
    let [first] = scrape(&served, ["uptime_seconds"]);
    wait_until("a later page", || scrape(&served, ["uptime_seconds"]) != [first]);
    assert_eq!(scrape(&served, [STALL]), [0.0]);
}

#[test]
fn a_hanging_transaction_is_listed_beside_a_known_one_in_its_partition() {
    let served = Served::new(&[]);
    let mut hanging = Transactor::new(&served, "hanging", New);
    hanging.write(&served, 0, "hangs");
    let served = restarted_with(served, &[]);
    Transactor::new(&served, "known", New).write(&served, 0, "open");
    let lines = printed(&served, &["groups", "--transactions", "--json"]);
    let all: Vec<Value> = lines.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(all.iter().map(|one| &one["state"]).collect::<Vec<_>>(), ["Ongoing", "Hanging"]);
    assert_eq!(all[1]["topics"], json!([{"topic": "t", "partitions": [0]}]));
    assert!(all[1]["producer_id"] == hanging.producer_id && all[1]["start_offset"] == 0);
    let is_shown = || printed(&served, &["groups", "--transactions"]).contains("hanging in topic");
    assert!(is_shown());
    assert_eq!(write_marker(&served, &hanging, "t", false), Code::NONE);
    assert!(!is_shown());
}
