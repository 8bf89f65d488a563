//! Recovery keeps what it cuts off in side files up to a limit, rebuilds what can be rebuilt, and
//! reports each finding once.

use std::path::Path;

use ringlog_engine::format::batch::{Codec, assign};
use ringlog_engine::format::checkpoint::EpochCache;
use ringlog_engine::format::cut_name::{CutFile, CutReason};
use ringlog_engine::format::index::TimeEntry;
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_engine::log::{AppendError, Fault, Located, LogConfig, OpenParams, PartitionState};
use ringlog_wire::types::AckLevel;

use super::{at_point, config, damaged, file, lost, open, plant, side_files, stored, values};
use crate::support::log_capture::{capture, warnings, with};
use crate::support::{Driver, batch, log_dir, offset, params, sequenced, world};

/// A torn tail is found although the indexes are valid. One warning names the partition and the
/// number of bytes, and the indexes match the log again afterwards.
#[test]
fn a_torn_tail_is_found_despite_sound_indexes_with_one_warning() {
    let last = stored(6, 0, &[b"lost"]);
    for keep in [last.len() - 1, 5, 61] {
        let world = world(1);
        let mut driver = Driver::fresh(&world, config());
        for _ in 0..6 {
            driver.append_acked(&batch(&[&[b'v'; 90]], Codec::None, 7), AckLevel::Durable).unwrap();
        }
        driver.stop().unwrap();
        let index = world.read_file(file(0, "index")).unwrap();
        assert!(!index.is_empty());
        let whole = world.read_file(file(0, "log")).unwrap();
        world.write_file_durably(file(0, "log"), [&whole, &last[..keep]].concat());
        let (driver, said) = warnings(|| open(&world, at_point(0)));
        assert_eq!(said.len(), 1, "{said:#?}");
        let dir = log_dir().display().to_string();
        assert!(said[0].contains(&dir) && said[0].contains(&format!("bytes={keep}")), "{said:?}");
        assert_eq!(driver.log.staged_end(), offset(6));
        driver.stop().unwrap();
        assert_eq!(world.read_file(file(0, "index")).unwrap(), index, "as before the tear");
        assert_eq!(world.read_file(file(0, "log")).unwrap(), whole);
        let [(side, bytes)] = &side_files(&world)[..] else { panic!("one side file") };
        assert_eq!((side.base_offset, side.pos), (0, whole.len() as u64));
        assert_eq!((side.reason, &bytes[..]), (CutReason::Short, &last[..keep]));
    }
}

/// If a tear makes later segments useless, their bytes are saved in a side file, too.
#[test]
fn a_cut_keeps_every_byte_aside_under_a_name_that_says_why() {
    let world = world(1);
    let torn = stored(1, 0, &[b"torn"]);
    let old = stored(0, 0, &[b"old"]);
    plant(&world, 0, [stored(0, 0, &[b"a"]), old.clone(), torn.clone()].concat());
    let later = stored(2, 0, &[b"later"]);
    world.write_file_durably(file(2, "log"), later.clone());
    let driver = open(&world, at_point(0));
    assert_eq!(driver.report.cuts.len(), 2);
    let side = side_files(&world);
    let found: Vec<_> = side.iter().map(|(f, b)| (f.base_offset, f.reason, b.clone())).collect();
    let tail = [old, torn].concat();
    assert_eq!(found, [(0, CutReason::Order, tail), (2, CutReason::Behind, later)]);
}

/// If the tail would exceed the limit of the side files, nothing is truncated, and the partition
/// stays read-only until it fits.
#[test]
fn what_does_not_fit_below_the_bound_is_not_cut() {
    let torn = stored(1, 0, &[b"torn"]);
    let half = torn[..torn.len() / 2].to_vec();
    let world = world(1);
    plant(&world, 0, [stored(0, 0, &[b"a"]), half.clone()].concat());
    world.write_file_durably(file(2, "log"), stored(2, 0, &[b"later"]));
    let bound = LogConfig { cut_bytes_max: half.len() as u64 + 10, ..config() };
    let earlier = CutFile { base_offset: 0, pos: 9, reason: CutReason::Short, number: 0 };
    world.write_file_durably(log_dir().join(earlier.to_string()), vec![1; 11]);
    let before = world.list(log_dir());
    for _ in 0..2 {
        let (mut driver, said) = warnings(|| open(&world, params(bound.clone())));
        assert!(driver.report.aside_full && driver.report.read_only);
        assert!(said.iter().any(|line| line.contains("ringlog cuts")), "{said:#?}");
        assert_eq!(driver.log.state(), &PartitionState::ReadOnly);
        assert_eq!(values(&mut driver), ["a"], "what counts is served");
        let refused = driver.append(&batch(&[b"x"], Codec::None, 1), AckLevel::None);
        assert_eq!(refused.unwrap_err(), AppendError::ReadOnly);
        assert_eq!(world.list(log_dir()), before, "everything is in place");
        world.kill();
    }
    // Now it fits, as if an operator had removed the older side files.
    let roomy = LogConfig { cut_bytes_max: 1000, ..config() };
    let driver = open(&world, params(roomy));
    assert!(!driver.report.read_only);
    assert_eq!(side_files(&world).len(), 3);
}

/// A log that ends before its recovery point has lost flushed records, even after a clean stop. The
/// server's log says so, and a new leader epoch tells readers that know the old one.
#[test]
fn a_log_that_shrank_says_so_and_begins_a_new_epoch() {
    for clean in [true, false] {
        let world = world(1);
        let mut driver = Driver::fresh(&world, config());
        for _ in 0..10 {
            driver.append_acked(&batch(&[b"value"], Codec::None, 1), AckLevel::Durable).unwrap();
        }
        driver.settle().unwrap();
        driver.stop().unwrap();
        let log = world.read_file(file(0, "log")).unwrap();
        world.write_file_durably(file(0, "log"), log[..log.len() / 10 * 7].to_vec());
        let params = OpenParams { clean, ..at_point(10) };
        let (driver, said) = warnings(|| open(&world, params));
        assert_eq!(driver.report.shrunk, Some((offset(7), offset(10))));
        assert!(said.iter().any(|line| line.contains("clamped")), "{said:?}");
        assert_eq!(driver.log.high_watermark(), offset(7));
        let epochs = world.durable_file(log_dir().join("leader-epoch-checkpoint")).unwrap();
        assert_eq!(epochs, b"0\n2\n1 0\n2 7\n", "clean: {clean}");
        driver.stop().unwrap();
        let driver = open(&world, OpenParams { clean: true, ..at_point(7) });
        assert_eq!(driver.report.shrunk, None, "said once");
    }
}

/// A segment with base offset 100 has four offset indexes in turn. (a) is valid and stays as it is.
/// (b) is cut off within an entry, (c) is out of order, and (d) points past the end of the log:
/// each is rebuilt with one warning.
#[test]
fn unsound_indexes_are_rebuilt_with_one_warning_each() {
    let entry = |relative: u32, pos: u32| [relative.to_be_bytes(), pos.to_be_bytes()].concat();
    let log: Vec<_> = (0..8).map(|i| stored(100 + i, 0, &[&[b'v'; 60]])).collect();
    let len = log[0].len() as u32;
    let cases = [
        ("(a)", entry(0, 0), 0),
        ("(b)", entry(3, len * 3)[..3].to_vec(), 1),
        ("(c)", [entry(5, len * 5), entry(4, len * 6), entry(7, len * 7)].concat(), 1),
        ("(d)", [entry(3, len * 3), entry(7, len * 800)].concat(), 1),
    ];
    for (name, index, warned) in cases {
        let world = world(1);
        plant(&world, 100, log.concat());
        world.write_file_durably(file(108, "log"), stored(108, 0, &[b"active"]));
        world.write_file_durably(file(100, "index"), index.clone());
        let closing = TimeEntry { timestamp: 1107, relative_offset: 7 }.encode();
        world.write_file_durably(file(100, "timeindex"), closing.to_vec());
        let point = OpenParams { log_start: Some(offset(100)), ..at_point(109) };
        let (mut driver, said) = warnings(|| open(&world, point));
        assert_eq!(said.len(), warned, "{name}: {said:#?}");
        assert_eq!(driver.report.rebuilt, warned, "{name}");
        for at in 100..109 {
            assert!(matches!(driver.locate(offset(at), 1).unwrap(), Located::Range(_)), "{name}");
        }
        driver.settle().unwrap();
        driver.stop().unwrap();
        let now = world.read_file(file(100, "index")).unwrap();
        assert_eq!(now == index, warned == 0, "{name}");
    }
}

/// The leader epochs are in the batches, so the epoch file can be rebuilt whatever is wrong with
/// it.
#[test]
fn leader_epochs_are_rebuilt_from_the_batches() {
    for garbled in [&b""[..], b"0\n2\n0 0\n", b"\x93\x00\xfe random", b"0\n2\n3 0\n1 5\n"] {
        let world = world(1);
        let old = (0..10).map(|at| stored(at, 0, &[b"old"]));
        let new = (10..15).map(|at| stored(at, 1, &[b"new"]));
        plant(&world, 0, old.chain(new).collect::<Vec<_>>().concat());
        let path = log_dir().join("leader-epoch-checkpoint");
        world.write_file_durably(&path, garbled.to_vec());
        let clean = OpenParams { clean: true, ..at_point(15) };
        let (driver, said) = warnings(|| open(&world, clean));
        assert_eq!(said.len(), 1, "{said:#?}");
        assert!(said[0].contains("epoch"), "{said:#?}");
        assert_eq!(world.durable_file(&path).unwrap(), b"0\n2\n0 0\n1 10\n");
        assert_eq!(driver.log.end_offset_for_epoch(0), Some((0, offset(10))));
        assert_eq!(driver.log.end_offset_for_epoch(1), Some((1, offset(15))));
        assert_eq!(driver.log.end_offset_for_epoch(2), None);
    }
}

/// A log that ends before its own start offset begins again at that offset, with an error in the
/// server's log. Its old epochs and producers no longer count, and its bytes are saved in a side
/// file.
#[test]
fn a_log_that_ends_before_its_start_begins_again_and_keeps_its_bytes_aside() {
    let world = world(1);
    let mut log = sequenced(7, 0, 0, &[b"v".as_slice(); 10], 1);
    assign(&mut log, 0, 3).unwrap();
    plant(&world, 0, log.clone());
    world.write_file_durably(file(10, "snapshot"), b"\x00\x01\x48\x67\x4b\xc7\0\0\0\0".to_vec());
    let begin = OpenParams { log_start: Some(offset(100)), ..at_point(100) };
    let (driver, said) = warnings(|| open(&world, begin));
    assert!(said.iter().any(|l| l.contains("ERROR") && l.contains("begins again")), "{said:#?}");
    assert_eq!((driver.log.log_start(), driver.log.staged_end()), (offset(100), offset(100)));
    assert!(world.read_file(file(10, "snapshot")).is_none());
    let text = world.read_file(log_dir().join("leader-epoch-checkpoint")).unwrap();
    let epochs = EpochCache::parse(&text).unwrap();
    assert_eq!(epochs.entries().len(), 1);
    let latest = epochs.latest().unwrap();
    assert_eq!(latest.start_offset, 100);
    assert!(latest.epoch > 3, "readers of what was there are told that it is gone: {latest:?}");
    assert_eq!(driver.log.producers_known(), 0);
    let [(side, bytes)] = &side_files(&world)[..] else { panic!("one side file") };
    assert_eq!((side.reason, bytes), (CutReason::Start, &log));
    assert!(matches!(driver.report.cuts[0].fault, Fault::BeforeStart { .. }));
}

/// Recovery reads no segment before the one with the recovery point. Here such a read would fail.
#[test]
fn nothing_before_the_segment_of_the_recovery_point_is_read() {
    let world = world(1);
    let config = LogConfig { segment_bytes: 2_000, ..config() };
    let mut driver = Driver::fresh(&world, config.clone());
    for _ in 0..60 {
        driver.append_acked(&batch(&[&[b'v'; 300]], Codec::None, 1), AckLevel::Durable).unwrap();
    }
    driver.settle().unwrap();
    driver.checkpoint().unwrap();
    let logs: Vec<String> =
        world.list(log_dir()).into_iter().filter(|name| name.ends_with(".log")).collect();
    let (last, sealed) = logs.split_last().unwrap();
    assert!(sealed.len() > 9);
    world.kill();
    world.faults(|faults| {
        for name in sealed {
            faults.plan(On::Read, name, 1, FaultEffect::Fail(Errno::EIO));
        }
    });
    let (driver, told) = capture(tracing::Level::DEBUG, || Driver::start(&world, config.clone()));
    let driver = driver.unwrap();
    let last = world.read_file(log_dir().join(last)).unwrap().len() as u64;
    assert_eq!(driver.report.scanned_bytes, last);
    let [line] = with(&told, "log recovered")[..] else { panic!("{told:#?}") };
    let (scanned, of) = (format!("scanned={last} "), format!("of={} ", driver.report.log_bytes));
    assert!(line.contains(&scanned) && line.contains(&of), "{line}");
    assert!(line.contains(&format!("took_us={}", driver.report.took.0)), "{line}");
    assert!(driver.report.log_bytes > 10 * driver.report.scanned_bytes);
    // If an index of a sealed segment is broken in the middle, that segment is read, and no other.
    drop(driver);
    world.kill();
    let broken = Path::new(&sealed[4]).with_extension("index");
    let mut index = world.read_file(log_dir().join(&broken)).unwrap();
    index[1] ^= 0x40;
    world.write_file_durably(log_dir().join(&broken), index);
    world.faults(|faults| {
        *faults = Default::default();
        for name in sealed.iter().filter(|name| **name != sealed[4]) {
            faults.plan(On::Read, name, 1, FaultEffect::Fail(Errno::EIO));
        }
    });
    let driver = Driver::start(&world, config).unwrap();
    assert_eq!(driver.report.rebuilt, 1);
}

/// While a scan takes long, the server's log says how far it has come.
#[test]
fn a_long_scan_says_how_far_it_has_come() {
    let world = world(1);
    let batches: Vec<_> = (0..6).map(|at| stored(at, 0, &[&vec![b'v'; 700 << 10]])).collect();
    let len = batches.concat().len();
    plant(&world, 0, batches.concat());
    // Every read takes more than a second.
    world.faults(|faults| faults.other_us = 1_200_000);
    let (driver, told) = capture(tracing::Level::INFO, || open(&world, at_point(0)));
    assert_eq!(driver.log.staged_end(), offset(6));
    let progress = with(&told, "still reading this segment");
    assert!(!progress.is_empty(), "{told:#?}");
    assert!(progress[0].contains(&format!("len={len} ")), "{progress:#?}");
}

/// The power fails again and again during recovery. In the end the log is the same as after one
/// undisturbed recovery, and every byte is in it or in a side file.
#[test]
fn a_recovery_cut_again_and_again_loses_no_byte() {
    for n in 0..40 {
        let world = world(n);
        let (_, broken) = damaged(&world);
        let torn = stored(11, 0, &[b"torn"]);
        let tail = [stored(10, 0, &[b"last"]), torn[..50].to_vec()].concat();
        world.write_file_durably(file(10, "log"), tail);
        let later = stored(12, 0, &[b"later"]);
        world.write_file_durably(file(12, "log"), later.clone());
        for again in 0..4 {
            world.cut_after(1 + (n * 7 + again * 5) % 23);
            drop(Driver::open_with(&world, world.engine(), at_point(5)));
            world.power_cut();
        }
        let mut driver = open(&world, at_point(5));
        assert_eq!(driver.log.staged_end(), offset(11), "{n}");
        assert_eq!(lost(&mut driver), [2, 3], "{n}");
        assert_eq!(world.read_file(file(0, "log")).unwrap(), broken);
        let kept: Vec<_> = side_files(&world).into_iter().map(|(_, bytes)| bytes).collect();
        assert!(kept.iter().any(|bytes| *bytes == torn[..50]), "{n}: the tail is aside");
        assert!(kept.contains(&later), "{n}: the later segment is aside");
        driver.append_acked(&batch(&[b"new"], Codec::None, 1), AckLevel::Durable).unwrap();
        world.power_cut();
        let mut driver = open(&world, at_point(5));
        assert_eq!(driver.log.staged_end(), offset(12), "{n}");
        assert_eq!(lost(&mut driver), [2, 3], "{n}");
    }
}

/// A fault at the end of a sealed segment costs nothing in later segments, even when all segments
/// are scanned.
#[test]
fn a_fault_at_the_end_of_a_sealed_segment_costs_no_later_one() {
    let sound: Vec<u8> = (0..5).flat_map(|i| stored(i * 2, 0, &[b"one", b"two"])).collect();
    let garbage_behind = [&sound[..], &[7; 70]].concat();
    let ends_short = sound[..sound.len() - 5].to_vec();
    for (log, kept) in [(garbage_behind, 11), (ends_short, 9)] {
        let world = world(1);
        plant(&world, 0, log);
        plant(&world, 10, stored(10, 0, &[b"last"]));
        world.write_file_durably(log_dir().join("leader-epoch-checkpoint"), b"?".to_vec());
        let mut driver = open(&world, at_point(10));
        assert!(driver.report.cuts.iter().all(|cut| cut.path == file(0, "log")));
        let at = driver.locate(offset(10), 99).unwrap();
        assert!(matches!(at, Located::Range(_)), "{at:?}");
        assert_eq!(driver.log.high_watermark(), offset(11));
        let served = (0..11).filter(|at| {
            let located = driver.locate(offset(*at), 99).unwrap();
            matches!(located, Located::Range(range) if range.segment == offset(0) || *at == 10)
        });
        assert_eq!(served.count(), kept);
    }
}
