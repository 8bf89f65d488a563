//! Recovers a crashed log and checks it against the history.

use super::plan::Plan;
use super::workload::{FIRST_TIME, History};
use crate::support::{Driver, batch, create_topic, log_dir, offset};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::name::{FileKind, FileState, SegmentFile};
use ringlog_engine::format::snapshot;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{LogConfig, TimeQuery};
use ringlog_engine::policy::FlushPolicy;
use ringlog_wire::types::AckLevel;

/// Starts a process on the files that are left, and checks its log against the history.
pub fn recover_and_check(
    world: &World,
    plan: &Plan,
    history: &mut History,
    power: bool,
    what: &str,
) -> Option<Driver> {
    let mut io = world.engine();
    if !history.created && !create_topic(world, &mut io) {
        panic!("{what}: a topic that was not there cannot be created");
    }
    drop(io);
    let policy = plan.then.unwrap_or(plan.policy);
    let config = LogConfig { flush: policy, ..plan.config() };
    let driver = plan.start(world, config);
    let mut driver = driver.unwrap_or_else(|error| panic!("{what}: {error}"));
    assert_eq!(driver.report.damage, vec![], "{what}: a torn tail is no damage");
    let end = driver.log.staged_end().get();
    let start = driver.log.log_start().get();
    assert!(start >= history.deleted, "{what}: deleted before {}, back {start}", history.deleted);
    assert!(start <= history.start_max, "{what}: nobody deleted up to {start}");
    let got = driver.consume(offset(start), 400).unwrap();
    assert_eq!(got.len() as i64, end - start, "{what}: served up to the end");
    for (i, (at, value)) in (start..).zip(&got) {
        assert_eq!(*at, i, "{what}: offsets without a hole or a repeat");
        let sent =
            history.values.get(i as usize).unwrap_or_else(|| panic!("{what}: {at} was never sent"));
        assert_eq!(value, sent, "{what}: what is served at {at}");
    }
    assert!(end >= history.durable, "{what}: durable {} lost, ends at {end}", history.durable);
    assert!(end >= history.visible, "{what}: readers saw {}, now {end}", history.visible);
    if !power {
        assert!(end >= history.acked, "{what}: a kill lost acks: {} of {end}", history.acked);
    }
    check_times(&mut driver, (start, end), what);
    check_names(&driver, what);
    check_bound(plan, history, end, what);
    let unclean = history.epoch > 0 || end > 0;
    if unclean && !driver.report.cuts.is_empty() {
        assert!(driver.log.leader_epoch() > history.epoch, "{what}: the epoch rises at a cut");
    }
    history.truncate(end);
    history.epoch = driver.log.leader_epoch();
    Some(driver)
}

/// Lookups by time find every record, so recovery was right to trust the time indexes.
fn check_times(driver: &mut Driver, (start, end): (i64, i64), what: &str) {
    for at in (start..end).step_by(9) {
        let found = driver.by_time(TimeQuery::AtOrAfter(FIRST_TIME + at)).unwrap();
        assert_eq!(found, Some((offset(at), FIRST_TIME + at)), "{what}: by time");
    }
    let newest = (end > start).then(|| (offset(end - 1), FIRST_TIME + end - 1));
    assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), newest, "{what}: the newest");
}

/// Checks that no file of a deleted segment remains, and that every snapshot parses.
fn check_names(driver: &Driver, what: &str) {
    let names = driver.world.list(log_dir());
    let files: Vec<SegmentFile> =
        names.iter().filter_map(|name| SegmentFile::parse(name)).collect();
    assert!(files.iter().all(|file| file.state == FileState::Live), "{what}: {names:?}");
    let logs = files.iter().filter(|file| file.kind == FileKind::Log);
    assert_eq!(logs.count(), driver.log.segment_count(), "{what}: {names:?}");
    let end = driver.log.staged_end().get();
    for file in &files {
        match file.kind {
            FileKind::Snapshot => {
                let bytes = driver.world.read_file(log_dir().join(file.to_string())).unwrap();
                assert!(snapshot::parse(&bytes).is_ok() && file.offset <= end, "{what}: {file}");
            }
            _ => {
                let log = SegmentFile::live(file.offset, FileKind::Log);
                assert!(files.contains(&log), "{what}: {file} without its log");
            }
        }
    }
}

/// Checks that the loss of records acked at the policy's level is within the policy's bound.
fn check_bound(plan: &Plan, history: &History, end: i64, what: &str) {
    if plan.then.is_some() {
        return;
    }
    let lost: Vec<_> = history.policy_acks.iter().filter(|(acked, _)| *acked > end).collect();
    let (Some((_, first)), Some((last_end, last))) = (lost.first(), lost.last()) else { return };
    let bytes = |end: i64| if end == 0 { 0 } else { history.bytes[end as usize - 1] };
    match plan.policy {
        FlushPolicy::Os => {}
        FlushPolicy::Records(n) => assert!((*last_end - end) as u64 <= n, "{what}: past the bound"),
        FlushPolicy::RecordsOrInterval { records, time } => {
            assert!((*last_end - end) as u64 <= records, "{what}: past the bound");
            assert!(last.since(*first) < time, "{what}: past the bound");
        }
        FlushPolicy::Bytes(n) => {
            assert!(bytes(*last_end) - bytes(end) <= n, "{what}: past the bound");
        }
        FlushPolicy::Interval(time) => assert!(last.since(*first) < time, "{what}: past the bound"),
        FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => {
            panic!("{what}: acked and lost")
        }
    }
}

/// Checks that the log accepts appends and survives two clean restarts.
pub fn check_still_usable(mut driver: Driver, plan: &Plan, history: &mut History, what: &str) {
    let world = driver.world.clone();
    for i in 0..3 {
        let value = format!("after {what} {i}").into_bytes();
        let ack = driver.append_acked(&batch(&[&value], Codec::None, 5000), AckLevel::Durable);
        let ack = ack.unwrap_or_else(|_| panic!("{what}: stopped"));
        assert_eq!(ack.result, Ok(()), "{what}: {:?}", driver.log);
        assert_eq!(ack.base_offset.get(), history.values.len() as i64, "{what}: goes on");
        history.values.push(value);
    }
    let policy = plan.then.unwrap_or(plan.policy);
    let config = LogConfig { flush: policy, ..plan.config() };
    for _ in 0..2 {
        driver.stop().unwrap_or_else(|_| panic!("{what}: the stop stopped"));
        driver = plan.start(&world, config.clone()).unwrap();
        assert!(driver.report.cuts.is_empty(), "{what}: {:?}", driver.report);
        assert_eq!(driver.report.epoch_rose, None, "{what}: a clean stop leaves records only");
        let start = driver.log.log_start();
        let got: Vec<_> = driver.consume(start, 900).unwrap();
        let got: Vec<_> = got.into_iter().map(|(_, value)| value).collect();
        let kept = &history.values[start.get() as usize..];
        assert_eq!(got, kept, "{what}: clean restarts agree");
    }
}
