//! Crash tests of one log. A seeded workload is crashed after every step of the simulated machine,
//! and the log is then recovered and checked.
//!
//! Under every policy, no durably acked record is lost, and none is duplicated or invented. Under a
//! durable policy, no record that a reader saw is lost. A bounded policy loses at most its bound.
//! The recovered log accepts appends and survives a clean restart. By default only a sample of the
//! steps is tried. `RINGLOG_SEED=n` tries all for one seed, and `scripts/crash_sweep.sh` for many.

mod check;
mod plan;
mod workload;

use std::path::Path;

use crate::support::seeds::{seeds, stride};
use crate::support::{Stopped, create_topic, world};
use check::{check_still_usable, recover_and_check};
use plan::{AHEAD, Plan};
use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On, Prng};
use ringlog_engine::policy::flush::FlushMethod;
use ringlog_engine::policy::prealloc::Prealloc;
use workload::{History, run_workload};

/// The kinds of crash.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Cut {
    Power,
    Kill,
    /// The process is killed, the next one recovers from the page cache, and then the power fails.
    KillServePower,
    /// The power fails, and again during recovery.
    PowerTwice,
}

const CUTS: [Cut; 4] = [Cut::Power, Cut::KillServePower, Cut::PowerTwice, Cut::Kill];

/// Crashes the same workload after each of its steps, or a sample.
fn sweep(plan: &Plan, seed: u64) {
    let (mut ready_bytes, mut cuts) = (0, 0);
    let steps = {
        let world = world(seed);
        let mut history = History::default();
        run_workload(&world, plan, seed, &mut history).expect("nothing stops the first run");
        println!("{} segments in recycled files", history.recycled);
        assert!(!plan.recycles() || history.recycled > 0, "{plan:?} seed {seed}");
        world.ops()
    };
    for n in (0..steps).step_by(stride(plan.stride())) {
        let mut prng = Prng::new(seed.wrapping_mul(31).wrapping_add(n));
        let cut = CUTS[prng.below(CUTS.len() as u64) as usize];
        let what = format!("{plan:?} seed {seed} step {n} {cut:?}");
        let world = world(seed);
        world.cut_after(n);
        let mut history = History::default();
        let lived = run_workload(&world, plan, seed, &mut history);
        assert_eq!(lived, Err(Stopped), "{what}: the same seed takes the same steps");
        let driver = match cut {
            Cut::Power => {
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
            Cut::Kill => {
                world.kill();
                recover_and_check(&world, plan, &mut history, false, &what)
            }
            Cut::KillServePower => {
                world.kill();
                let mut driver =
                    recover_and_check(&world, plan, &mut history, false, &what).unwrap();
                // Everything that a started log shows as durable must stay.
                history.created = true;
                history.durable = driver.log.durable_end().get();
                driver.tick().unwrap();
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
            Cut::PowerTwice => {
                world.power_cut();
                world.cut_after(1 + prng.below(20));
                let started = plan.start(&world, plan.config());
                drop(started);
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
        };
        ready_bytes += driver.as_ref().map_or(0, |driver| driver.report.ready_bytes);
        cuts += 1;
        if n % 3 == 0 {
            check_still_usable(driver.unwrap(), plan, &mut history, &what);
        }
    }
    let is_ahead = plan.ahead.is_some_and(|(prealloc, ..)| prealloc != Prealloc::None);
    assert!(!is_ahead || ready_bytes > 0, "{plan:?}: no cut found space that was made ready");
    println!("{} then {:?}, seed {seed}: {cuts} cuts", plan.policy, plan.then);
    assert!(steps > 60 && cuts > 20, "{cuts} cuts in {steps} steps test little");
}

fn sweep_all(plans: &[Plan]) {
    for plan in plans {
        for seed in seeds(1..2) {
            sweep(plan, seed);
        }
    }
}

/// Fails the n-th write or flush, for every n, and then kills the process. The page cache still has
/// the failed bytes, and recovery must not trust it.
fn fail_each(plan: &Plan, seed: u64, on: On) -> u32 {
    for n in 2.. {
        let what = format!("{plan:?} seed {seed} {on:?} {n} fails");
        let world = world(seed);
        world.faults(|faults| faults.plan(on, ".log", n, FaultEffect::Fail(Errno::EIO)));
        let mut history = History::default();
        if run_workload(&world, plan, seed, &mut history).is_ok() {
            return n - 2;
        }
        world.kill();
        let driver = recover_and_check(&world, plan, &mut history, false, &what).unwrap();
        history.durable = history.durable.max(driver.log.durable_end().get());
        world.power_cut();
        let driver = recover_and_check(&world, plan, &mut history, true, &what).unwrap();
        check_still_usable(driver, plan, &mut history, &what);
    }
    unreachable!("some run has no n-th op");
}

#[test]
fn failed_writes_and_flushes_lose_nothing_acked() {
    let mut failed = 0;
    for plan in [Plan::of("each", None, 200), Plan::of("group", None, 200)] {
        for seed in 1..5 {
            failed += fail_each(&plan, seed, On::Fdatasync);
            failed += fail_each(&plan, seed, On::Write);
        }
    }
    println!("{failed} failures");
    assert!(failed > 100, "{failed} failures test little");
}

#[test]
fn each_loses_nothing() {
    sweep_all(&[Plan::of("each", None, 200)]);
}

#[test]
fn group_loses_nothing() {
    sweep_all(&[Plan::of("group", None, 200)]);
}

#[test]
fn group_with_a_linger_loses_nothing() {
    sweep_all(&[Plan::of("group:300us", None, 200)]);
}

#[test]
fn durable_acks_hold_under_os_and_interval() {
    sweep_all(&[Plan::of("os", None, 300), Plan::of("interval:2ms", None, 200)]);
}

#[test]
fn durable_acks_hold_under_bytes_and_records() {
    sweep_all(&[
        Plan::of("bytes:600", None, 200),
        Plan::of("records:5", None, 200),
        Plan::of("records:5,interval:2ms", None, 100),
    ]);
}

#[test]
fn altering_a_policy_flushes_first() {
    sweep_all(&[Plan::of("os", Some("group"), 100), Plan::of("group", Some("os"), 100)]);
}

#[test]
fn recovery_does_not_judge_old_bytes_by_new_settings() {
    let plan = |policy| Plan { alters: true, ..Plan::of(policy, None, 200) };
    sweep_all(&["group", "os"].map(plan));
}

/// The server has recorded a bound on unflushed bytes. In most runs more than that follows the torn
/// batch, and recovery must still classify it as a torn tail, not as damage: for any write order on
/// the disk, and during a policy change.
#[test]
fn a_recorded_window_makes_no_torn_tail_look_like_damage() {
    sweep_all(&[
        Plan::with_window("group", None),
        Plan::with_window("bytes:400", None),
        Plan::with_window("group", Some("bytes:900")),
    ]);
}

/// Rolled segments, retention and deleted records, mixed at random with all the rest.
#[test]
fn the_logs_front_moves_and_nothing_else_is_lost() {
    sweep_all(&[Plan::with_front("group"), Plan::with_front("os"), Plan::with_front("bytes:600")]);
    for seed in 1..4 {
        let plan = Plan::with_front("group");
        for on in [On::Rename, On::SyncDir, On::Unlink] {
            fail_removals(&plan, seed, on);
        }
    }
}

/// The n-th operation of this kind on a segment's files fails. The log that is left has no gap.
fn fail_removals(plan: &Plan, seed: u64, on: On) {
    for n in 1..12 {
        let what = format!("{plan:?} seed {seed} {on:?} {n} fails");
        let world = world(seed);
        world.faults(|faults| faults.plan(on, "/t-0/0", n, FaultEffect::Fail(Errno::EIO)));
        let mut history = History::default();
        let lived = run_workload(&world, plan, seed, &mut history);
        world.power_cut();
        let driver = recover_and_check(&world, plan, &mut history, true, &what).unwrap();
        if lived.is_ok() {
            check_still_usable(driver, plan, &mut history, &what);
        }
    }
}

/// O_DIRECT writes lose nothing, with any preallocation method.
#[test]
fn direct_appends_lose_nothing() {
    for prealloc in AHEAD {
        let plans = [("dsync", FlushMethod::Dsync), ("group", FlushMethod::Fdatasync)];
        let more = [("each", FlushMethod::Dsync), ("group", FlushMethod::Dsync)];
        for (policy, method) in plans.into_iter().chain(more) {
            sweep_all(&[Plan::with_ahead(policy, prealloc, true, method)]);
        }
    }
}

/// Plain and RWF_DSYNC writes alternate, with and without preallocation.
#[test]
fn a_log_that_changes_its_way_of_writing_loses_nothing() {
    for (policy, direct) in [("group", true), ("each", true), ("group", false)] {
        let plan = Plan::with_ahead(policy, Prealloc::Zero, direct, FlushMethod::Dsync);
        sweep_all(&[Plan { switches_write_method: true, ..plan }]);
    }
}

#[test]
fn direct_appends_keep_the_weaker_promises_too() {
    let plan = |policy| Plan::with_ahead(policy, Prealloc::Zero, true, FlushMethod::Fdatasync);
    sweep_all(&["os", "bytes:3000", "records:5", "interval:2ms", "group:300us"].map(plan));
}

#[test]
fn space_made_ready_is_never_taken_for_records() {
    for prealloc in [Prealloc::Fallocate, Prealloc::Zero] {
        let plan = |policy| Plan::with_ahead(policy, prealloc, false, FlushMethod::Fdatasync);
        sweep_all(&["group", "each", "dsync", "os", "bytes:3000"].map(plan));
    }
    // Only some appends get preallocated space.
    let auto = Prealloc::Auto { worth_below: 2000 };
    sweep_all(&[Plan::with_ahead("group", auto, false, FlushMethod::Fdatasync)]);
}

/// Segments reuse the files of deleted ones. No crash may resurrect their old records.
#[test]
fn recycled_files_bring_no_old_records_back() {
    for (policy, method) in [
        ("dsync", FlushMethod::Dsync),
        ("group", FlushMethod::Fdatasync),
        ("os", FlushMethod::Fdatasync),
    ] {
        let plan = Plan::with_ahead(policy, Prealloc::Recycle, true, method);
        sweep_all(&[Plan { front: true, ..plan }]);
    }
}

#[test]
fn the_data_directory_is_where_the_tests_think() {
    let world = world(9);
    let mut io = world.engine();
    assert!(create_topic(&world, &mut io));
    assert!(world.read_file(Path::new("/data/t-0/partition.metadata")).is_some());
}
