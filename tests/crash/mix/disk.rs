//! Injects disk faults. A disk stays full or slow for a while, also through a restart.

use std::rc::Rc;

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, Faults, On, Prng, World};
use ringlog_engine::log::datadir::META;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_wire::types::Micros;
use tracing::info;

use super::{DIRS, Scene};

/// Fails one of the next writes or flushes. Returns true for a flush.
pub fn plan_fault(world: &World, prng: &mut Prng) -> bool {
    let paths =
        [".journal", "/t-", "/kept-", "/plain-", OFFSETS_TOPIC, TRANSACTIONS_TOPIC, DIRS[1]];
    let path = paths[prng.below(paths.len() as u64) as usize];
    let (kind, nth) = (prng.below(5), 1 + prng.below(3) as u32);
    info!(path, kind, nth, "a fault is planned");
    world.faults(|faults| match kind {
        0 => faults.fail_fdatasync(path, nth, Errno::EIO),
        1 => fail_syncfs(faults, nth),
        2 => faults.fail_write(path, nth, Errno::EIO),
        _ => faults.fail_write(path, nth, Errno::ENOSPC),
    });
    kind <= 1
}

pub fn fail_syncfs(faults: &mut Faults, nth: u32) {
    faults.plan(On::SyncFs, META, nth, FaultEffect::Fail(Errno::EIO));
}

/// Leaves at most this much space, in one directory or in all.
pub async fn fill(scene: Rc<Scene>, mut prng: Prng, bytes_max: usize) {
    let world = &scene.network.world;
    let dir = *DIRS.get(prng.below(2 * DIRS.len() as u64) as usize).unwrap_or(&"/");
    world.faults(|faults| faults.limit_only(dir));
    world.faults(|faults| faults.space_bytes = Some(prng.share(bytes_max) as u64));
    scene.count_if(dir != "/", "full directories");
    scene.count("full disks");
    info!("{dir} is full");
    scene.network.sleep(Micros::from_ms(prng.below(1500))).await;
    world.faults(|faults| faults.space_bytes = None);
    info!("the disk has space");
}

pub async fn slow_down(scene: Rc<Scene>, mut prng: Prng) {
    set_latency(&scene.network.world, Some(1000 + prng.below(15_000)));
    scene.network.sleep(Micros::from_ms(prng.below(1000))).await;
    set_latency(&scene.network.world, None);
}

fn set_latency(world: &World, latency_us: Option<u64>) {
    let Faults { write_us, fdatasync_us, .. } = Faults::default();
    let both = latency_us.map_or((write_us, fdatasync_us), |us| (us, us));
    world.faults(|faults| (faults.write_us, faults.fdatasync_us) = both);
}

pub fn repair(world: &World) {
    world.faults(|faults| *faults = Faults::default());
}
