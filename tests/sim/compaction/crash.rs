//! Cuts the power at every step of a compaction. A restart finds the old log or the new one, whole.

use std::path::Path;

use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::World;
use ringlog_engine::log::{LogConfig, OpenParams, open};
use ringlog_wire::types::Offset;

use super::offline::{DIR, Pass, compact, files};
use super::written::{Log, T, records};

const PASS: Pass = Pass {
    clean_to: 0,
    now_ms: T + 1_000_000,
    delete_retention_ms: 1_000_000,
    // Several new segments: 48 records are about 3000 bytes.
    segment_bytes: 700,
    memory: 1 << 20,
};

/// Opens the log as a server does after a crash, and returns its end.
fn restart(world: &World, log: &Log) -> i64 {
    let mut io = world.engine();
    let pool = Pool::new(16 << 20);
    let fs = &mut BlockingFs::new(&mut io, pool.clone());
    let config = LogConfig { compacted: true, deletes: false, ..LogConfig::default() };
    let params =
        OpenParams { recovery_point: Offset::new(log.growing()), ..OpenParams::unknown(config) };
    let (opened, report) = open(fs, Path::new(DIR), &params, &pool).unwrap();
    assert!(report.cuts.is_empty() && report.damage.is_empty(), "{report:?}");
    opened.written_end().get()
}

#[test]
fn a_power_cut_at_any_step_leaves_the_old_log_or_the_new_one() {
    for seed in 0..3 {
        let log = Log::random(seed, 4);
        let whole = World::new(seed);
        log.store(&whole);
        let old = records(&whole);
        compact(&whole, PASS).unwrap();
        let new = records(&whole);
        assert!(new.len() < old.len() / 2, "most records are outdated");
        let (mut olds, mut news) = (0, 0);
        for step in 0.. {
            let world = World::new(seed * 1000 + step);
            log.store(&world);
            // Writes the index files.
            restart(&world, &log);
            world.cut_after(step);
            let done = compact(&world, PASS);
            let was_cut = world.stopped();
            world.power_cut();
            assert_eq!(restart(&world, &log), log.end(), "seed {seed}, step {step}");
            let left = records(&world);
            // Groups of segments are swapped one at a time, so the log may be a mix of old and new.
            for record in &new {
                assert!(left.contains(record), "seed {seed}, step {step}: {record:?} is lost");
            }
            assert!(left.iter().all(|record| old.contains(record)), "seed {seed}, step {step}");
            assert!(left.windows(2).all(|pair| pair[0].0 < pair[1].0), "seed {seed}, step {step}");
            if done.is_ok() {
                assert_eq!(left, new, "seed {seed}, step {step}: removed records came back");
            }
            *(if left == old { &mut olds } else { &mut news }) += 1;
            let strays = files(&world)
                .into_keys()
                .filter(|name| [".cleaned", ".swap"].iter().any(|suffix| name.ends_with(suffix)));
            assert_eq!(strays.count(), 0, "seed {seed}, step {step}");
            compact(&world, PASS).unwrap();
            assert_eq!(records(&world), new, "seed {seed}, step {step}: the next pass");
            if !was_cut {
                break;
            }
        }
        assert!(olds > 5 && news > 5, "seed {seed}: {olds} old, {news} new");
    }
}
