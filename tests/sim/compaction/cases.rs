//! Compaction bugs known from other logs, and the limits of a pass.

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::stored;
use ringlog_engine::io::sim::World;

use super::offline::{Pass, compact, files};
use super::written::{Log, Pair, T, pair, records};

const DAY_MS: i64 = 24 * 3600 * 1000;
const PASS: Pass = Pass {
    clean_to: 0,
    now_ms: T + 60_000,
    delete_retention_ms: DAY_MS,
    segment_bytes: 1 << 30,
    memory: 1 << 20,
};

fn stored_log(log: &Log) -> World {
    let world = World::new(5);
    log.store(&world);
    world
}

/// The time of other records, even in the future, changes nothing.
#[test]
fn a_tombstone_stays_for_its_full_time_from_its_first_pass_on() {
    let mut log = Log::new(Codec::None);
    log.segment(&[&[pair("a", "1"), ("b".into(), None), pair("a", "2")]]);
    log.segment(&[&[pair("c", "3")]]);
    let world = stored_log(&log);
    let has_tombstone = || records(&world).contains(&(1, ("b".into(), None)));
    for (after_ms, stays) in [(0, true), (DAY_MS - 1, true), (DAY_MS, false)] {
        compact(&world, Pass { now_ms: PASS.now_ms + after_ms, ..PASS }).unwrap();
        assert_eq!(has_tombstone(), stays, "after {after_ms} ms");
    }
    assert_eq!(records(&world)[0], (2, pair("a", "2")));
    let logs = files(&world);
    let times = logs.values().flat_map(|bytes| stored::scan(bytes).map(|b| b.header.max_timestamp));
    assert!(times.collect::<Vec<_>>().contains(&(T + 2)), "records keep their times");
}

#[test]
fn records_without_a_key_stay_even_without_a_value() {
    let mut log = Log::new(Codec::None);
    log.segment(&[&[pair("", "1"), pair("a", "1"), ("".into(), None)], &[pair("a", "2")]]);
    log.segment(&[]);
    let world = stored_log(&log);
    for after_ms in [0, 2 * DAY_MS] {
        compact(&world, Pass { now_ms: PASS.now_ms + after_ms, ..PASS }).unwrap();
        assert_eq!(
            records(&world),
            [(0, pair("", "1")), (2, ("".into(), None)), (3, pair("a", "2"))]
        );
    }
}

/// A consumer may read the old value until a pass's offset map includes the tombstone.
#[test]
fn a_tombstones_time_does_not_run_while_the_old_value_is_there() {
    let mut log = Log::new(Codec::None);
    let filling: Vec<Pair> = (0..70).map(|key| pair(&format!("key {key}"), "1")).collect();
    log.segment(&[&[pair("a", "1")], &filling, &[("a".into(), None)]]);
    log.segment(&[]);
    let world = stored_log(&log);
    let clean_to = compact(&world, Pass { memory: 1024, ..PASS }).unwrap().clean_to;
    assert_eq!(records(&world)[0], (0, pair("a", "1")));
    compact(&world, Pass { clean_to, now_ms: PASS.now_ms + DAY_MS, ..PASS }).unwrap();
    let of_a: Vec<_> = records(&world).into_iter().filter(|(_, (key, _))| key == "a").collect();
    assert_eq!(of_a, [(71, ("a".into(), None))]);
}

/// All records of the last closed segment are superseded. If the next segment is lost, the log end
/// must not move back, or offsets would be reused.
#[test]
fn the_last_batch_of_a_pass_stays_if_need_be_without_records() {
    let mut log = Log::new(Codec::None);
    log.segment(&[&[pair("a", "1")], &[pair("a", "2"), pair("b", "1")]]);
    log.segment(&[&[pair("a", "3"), pair("b", "2")]]);
    log.segment(&[]);
    let world = stored_log(&log);
    let mut first = PASS;
    first.clean_to = 0;
    compact(&world, first).unwrap();
    let logs = files(&world);
    let last = logs.values().flat_map(|bytes| stored::scan(bytes).map(|b| b.header)).last();
    assert_eq!(last.unwrap().next_offset(), 5);
    assert_eq!(records(&world), [(3, pair("a", "3")), (4, pair("b", "2"))]);
}

#[test]
fn a_new_segment_is_no_larger_than_a_segment_may_be() {
    let mut log = Log::new(Codec::Gzip);
    for segment in 0..6 {
        let records: Vec<Pair> =
            (0..20).map(|at| pair(&format!("{segment} {at}"), &"x".repeat(200))).collect();
        log.segment(&[&records[..10], &records[10..]]);
    }
    log.segment(&[]);
    let world = stored_log(&log);
    let old = records(&world);
    let logs = |(name, _): &(String, Vec<u8>)| name.ends_with(".log");
    let largest = files(&world).into_iter().filter(logs).map(|(_, bytes)| bytes.len()).max();
    let segment_bytes = 300;
    compact(&world, Pass { segment_bytes, ..PASS }).unwrap();
    assert_eq!(records(&world), old, "every key is there once");
    for (name, bytes) in files(&world).into_iter().filter(logs) {
        let batches = stored::scan(&bytes).count();
        let fits = bytes.len() as u64 <= segment_bytes || Some(bytes.len()) <= largest;
        assert!(fits || batches == 1, "{name}: {}", bytes.len());
    }
}

#[test]
fn keys_that_do_not_fit_into_the_memory_take_more_passes() {
    let mut log = Log::new(Codec::None);
    for round in 0..4 {
        let records: Vec<Pair> =
            (0..150).map(|key| pair(&format!("key {key}"), &format!("round {round}"))).collect();
        log.segment(&records.chunks(7).collect::<Vec<_>>());
    }
    log.segment(&[]);
    let (at_once, in_passes) = (stored_log(&log), stored_log(&log));
    compact(&at_once, PASS).unwrap();
    // 64 slots, of which 52 are used.
    let (mut clean_to, mut passes) = (0, 0);
    while clean_to < log.growing() {
        let done = compact(&in_passes, Pass { clean_to, memory: 1024, ..PASS }).unwrap();
        assert!(done.clean_to > clean_to && done.keys_bytes <= 1024, "{done:?}");
        (clean_to, passes) = (done.clean_to, passes + 1);
    }
    assert!(passes > 8, "{passes}");
    let last = (450..600).map(|offset| (offset, pair(&format!("key {}", offset - 450), "round 3")));
    assert_eq!(records(&in_passes), last.collect::<Vec<_>>());
    assert_eq!(records(&in_passes), records(&at_once));
}
