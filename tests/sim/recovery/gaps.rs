//! Recovery tells gaps that compaction left from lost tails by the files, whatever
//! `cleanup.policy` says today.

use std::path::PathBuf;

use ringlog_engine::format::batch::{Codec, assign};
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{Fault, LogConfig, OpenParams};

use crate::support::log_capture::warnings;
use crate::support::{Driver, batch, log_dir, offset, params, world};

fn file(base: i64, kind: &str) -> PathBuf {
    log_dir().join(format!("{base:020}.{kind}"))
}

/// Writes segments, each with one record at each of its offsets.
fn plant(segments: &[(i64, &[i64])]) -> World {
    let world = world(1);
    for (base, offsets) in segments {
        let stored = |at: &i64| {
            let mut bytes = batch(&[b"value"], Codec::None, 1000 + at);
            assign(&mut bytes, *at, 0).unwrap();
            bytes
        };
        let bytes: Vec<u8> = offsets.iter().flat_map(stored).collect();
        world.write_file_durably(file(*base, "log"), bytes);
    }
    world.write_file_durably(log_dir().join("leader-epoch-checkpoint"), b"0\n1\n0 0\n".to_vec());
    world
}

/// Starts after a crash, with a recovery point that is older than all segments.
fn start(world: &World, compacted: bool) -> Driver {
    let config = LogConfig { compacted, ..LogConfig::default() };
    let params = OpenParams { recovery_point: Some(offset(0)), ..params(config) };
    Driver::open_with(world, world.engine(), params).unwrap()
}

fn offsets(driver: &mut Driver) -> Vec<i64> {
    driver.consume(offset(0), 10_000).unwrap().into_iter().map(|(at, _)| at).collect()
}

#[test]
fn gaps_before_a_sealed_segment_are_kept_under_every_policy() {
    for compacted in [false, true] {
        for (base, kind) in [(9, "index"), (9, "timeindex"), (10, "snapshot")] {
            let world = plant(&[(0, &[]), (3, &[3, 4]), (9, &[9]), (10, &[10])]);
            world.write_file_durably(file(0, "index"), Vec::new());
            let bytes = if kind == "snapshot" {
                ringlog_engine::format::snapshot::render(&[])
            } else {
                Vec::new()
            };
            world.write_file_durably(file(base, kind), bytes);
            let (mut driver, said) = warnings(|| start(&world, compacted));
            assert_eq!(said, Vec::<String>::new(), "{kind}");
            assert_eq!(driver.log.log_start(), offset(0), "{kind}");
            assert_eq!(offsets(&mut driver), [3, 4, 9, 10], "{kind}");
        }
    }
}

#[test]
fn a_compacted_log_without_indexes_and_snapshots_is_known_by_its_batches() {
    for compacted in [false, true] {
        let world = plant(&[(0, &[]), (3, &[]), (6, &[9]), (10, &[10])]);
        let mut driver = start(&world, compacted);
        assert_eq!(driver.report.cuts, []);
        assert_eq!(offsets(&mut driver), [9, 10]);
    }
}

/// An idempotent producer would take the later batches as proof that the lost ones are there.
#[test]
fn a_lost_tail_ends_the_log_under_every_policy() {
    for compacted in [false, true] {
        let world = plant(&[(0, &[0, 1]), (5, &[5])]);
        let mut driver = start(&world, compacted);
        assert_eq!(driver.report.cuts[0].fault, Fault::Gap { end: offset(2) });
        assert_eq!(offsets(&mut driver), [0, 1]);
    }
}
