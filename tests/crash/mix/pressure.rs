//! Puts the shards under pressure: draws tiny limits for each process, takes their buffers away,
//! and keeps producers silent until a full table forgets them.

use std::cell::Cell;
use std::rc::Rc;

use ringlog_engine::io::background::Work;
use ringlog_engine::io::buffers::CLASS_BYTES;
use ringlog_engine::shard::{DriveSetup, ShardLimits};
use ringlog_wire::types::Micros;
use tracing::info;

use super::{Scene, Simulation};
use crate::support::simulated::{Limits, Server};
use crate::transactions::SHARDS;
use crate::transactions::client::Role;

/// A full table forgets a producer after ten minutes.
const SILENCE: Micros = Micros(11 * 60_000_000);
/// The steps that the server gets to read what writers have left in their broken connections.
const DRAIN_STEPS: u32 = 100;

/// Draws each limit by itself, so that each is also met alone.
pub fn draw_limits(it: &mut Simulation) -> Limits {
    let ample = Limits::default();
    if !it.has_limits {
        return ample;
    }
    // The zeros for preallocation and the blocks of direct writes take up to 768 KiB for good.
    let pool_bytes = it.pick(&[1280 << 10, 2 << 20, ample.pool_bytes]);
    let frame_bytes_max =
        if pool_bytes < ample.pool_bytes { 64 << 10 } else { ample.frame_bytes_max };
    let limits = Limits {
        pool_bytes,
        frame_bytes_max,
        in_flight_max: it.pick(&[1, 3, ample.in_flight_max, ample.in_flight_max]),
        // A real server has at least 16. The journal needs those, and a stop's `syncfs` 32.
        files_max: it.pick(&[4, 16, 16, 32, ample.files_max, ample.files_max]),
        shard: ShardLimits {
            decoded_bytes_max: it.pick(&[4 << 10, 32 << 10, usize::MAX]),
            index_bytes_max: it.pick(&[64, 512, usize::MAX]),
            producers_max: it.pick(&[4, 16, usize::MAX, usize::MAX]),
            ..ShardLimits::unbounded(frame_bytes_max)
        },
        // With these, an append waits for the backlog, and each codec runs as an offloaded job.
        work_quota_ns: it.pick(&[Some(4_000), Some(12_000), None]),
        small_burst_bytes: it.pick(&[Some(200), Some(600), None]),
        has_several_drives: it.pick(&[false, true]),
        control_messages_max: it.pick(&[Some(1), Some(2), None]),
        coordinator_bytes_max: it.pick(&[0, 2 << 10, usize::MAX]),
    };
    // A client may still have a refusal of the process before to act on.
    let was_limited =
        std::mem::replace(&mut it.limits_producers, limits.shard.producers_max < usize::MAX);
    it.scene.network.history.borrow_mut().may_refuse_producers = was_limited || it.limits_producers;
    limits
}

/// Counts the limits that a process has reached.
pub fn count(scene: &Scene, server: &Server) {
    let (counters, steps) = (server.counters(), server.pressure);
    scene.add("rolls for index memory", counters.segments_rolled_for_memory);
    scene.add("forgotten producers", counters.producers_forgotten);
    scene.add("resumed steps", counters.backlog_turns);
    scene.add("offloaded jobs", counters.offloaded_jobs);
    scene.add("waits for a drive", counters.drive_budget_waits);
    scene.add("paced write-backs", counters.paced_write_backs);
    for (has_happened, situation) in [
        (counters.journal_erased_bytes > 0, "journals that erase"),
        (steps.short_pool > 0, "journals with a short pool"),
        (steps.few_descriptors > 0, "journals without descriptors"),
        (steps.full_pool > 0, "processes with a full pool"),
        (steps.full_control_mailbox > 0, "processes with a full control mailbox"),
        (steps.full_coordinator_mailbox > 0, "processes with a full coordinator mailbox"),
    ] {
        scene.count_if(has_happened, situation);
    }
}

/// Holds most or all of a small pool for a while, as the responses to slow consumers do.
pub fn hold_buffers(it: &mut Simulation, server: &mut Server) {
    let shard = server.shard(it.prng.below(SHARDS as u64) as usize);
    let is_small = |bytes| bytes < Limits::default().pool_bytes;
    let Some(pool) = shard.map(|it| it.pool().clone()).filter(|it| is_small(it.bytes_max())) else {
        return;
    };
    let left_bytes = it.pick(&[0, 0, 16 << 10, pool.bytes_max() / 2]);
    // After 250 ms of a shortage, the shard begins to close stalled connections.
    let ms_max = it.pick(&[60, 60, 2000]);
    it.spawn_alone(Role::SlowReader, async move |scene: Rc<Scene>, mut prng| {
        info!(left_bytes, "buffers are held");
        let has_more = || pool.in_use() + left_bytes < pool.bytes_max();
        let more = std::iter::from_fn(|| has_more().then(|| pool.window(CLASS_BYTES[0]))?);
        let _held: Vec<_> = more.collect();
        scene.network.sleep(Micros::from_ms(prng.below(ms_max))).await;
    });
}

/// Tells each drive at random moments that its bandwidth is the limit, or no longer is. Now and
/// then it also says that the cleaner starves.
pub fn switch_routes(it: &mut Simulation, server: &mut Server) {
    let drives = server.drives.clone();
    let us_max = it.pick(&[500, 5_000, 50_000]);
    it.spawn_alone(Role::RouteSwitch, async move |scene: Rc<Scene>, mut prng| {
        for _ in 0..=prng.below(40) {
            let (drive, is_limited) = (prng.below(drives.len() as u64) as usize, prng.below(3) > 0);
            let DriveSetup { meter, budget, .. } = &drives[drive];
            scene.count_if(meter.is_bandwidth_limited() != is_limited, "changes of route");
            info!(drive, is_limited, "the bandwidth rule is overruled");
            meter.overrule(is_limited);
            if prng.below(40) == 0 {
                let pass = budget.begin_pass();
                budget.count_backlog(Work::Compaction, 2 << 20);
                budget.note_pass_flush(&pass, Micros::NEVER, scene.network.world.now());
                scene.count_if(
                    budget.is_cleaner_starved(scene.network.world.now()),
                    "starved cleaners",
                );
            }
            scene.network.sleep(Micros(prng.below(us_max))).await;
        }
    });
}

/// Lets the writers pause between their batches. A stock client gives a batch up after five
/// minutes, so none may be unacked during a silence.
#[derive(Default)]
pub struct WriterGate {
    pub is_closed: Cell<bool>,
    /// Each writer with unacked batches holds a clone.
    pub unacked: Rc<()>,
}

/// Waits until no writer has unacked batches, and then lets a long time pass. They continue
/// afterwards, with producer ids that the server may have forgotten.
pub fn keep_silent(it: &mut Simulation, server: &mut Server) {
    let gate = &it.scene.writer_gate;
    it.tasks.kill(Role::SlowReader);
    gate.is_closed.set(true);
    let mut quiet_steps = 0;
    for _ in 0..3 * DRAIN_STEPS {
        if server.step().is_err() {
            break;
        }
        let is_quiet = Rc::strong_count(&gate.unacked) == 1 && it.tasks.count(Role::SlowDisk) == 0;
        quiet_steps = if is_quiet { quiet_steps + 1 } else { 0 };
        if quiet_steps == DRAIN_STEPS {
            info!("the writers are silent");
            it.world.advance(SILENCE);
            break;
        }
    }
    gate.is_closed.set(false);
}
