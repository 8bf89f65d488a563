//! Injects disk faults. A disk stays full or slow for a while, also through a restart.

use std::path::Path;
use std::rc::Rc;

use ringlog::format::batch::scan;
use ringlog::format::checkpoint::parse_offsets;
use ringlog::format::unpack::Unpacker;
use ringlog::io::Errno;
use ringlog::io::sim::{FaultEffect, Faults, On, Prng, World};
use ringlog::log::datadir::{Checkpoint, META};
use ringlog::types::Micros;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use tracing::info;

use super::ledger::origin;
use super::{DIRS, LOGS, PLAIN, Scene};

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

/// Leaves at most this much space.
pub async fn fill(scene: Rc<Scene>, mut prng: Prng, bytes_max: usize) {
    let world = &scene.network.world;
    world.faults(|faults| faults.space_bytes = Some(prng.share(bytes_max) as u64));
    scene.count("full disks");
    info!("the disk is full");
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

/// Changes any one byte of a batch of "plain", after a power cut. The batch is before the recovery
/// point: behind it, recovery cannot tell damage from a torn tail.
pub fn damage_a_byte(scene: &Scene, prng: &mut Prng) -> Option<()> {
    let (world, log) = (&scene.network.world, PLAIN[prng.below(PLAIN.len() as u64) as usize]);
    let ((topic, index), mut ledger) = (LOGS[log], scene.ledger());
    let name = format!("{topic}-{index}");
    let dir =
        Path::new(DIRS.iter().find(|dir| ledger.exists(log) && world.list(dir).contains(&name))?);
    let rows = parse_offsets(&world.read_file(dir.join(Checkpoint::RecoveryPoint.file_name()))?);
    let mut rows = rows.unwrap().into_iter();
    let recovery_point = rows.find(|row| (&*row.topic, row.partition) == LOGS[log])?.offset;
    let (dir, mut victims) = (dir.join(name), Vec::new());
    for path in world.list(&dir).iter().filter(|name| name.ends_with(".log")).map(|it| dir.join(it))
    {
        let (bytes, mut next) = (world.read_file(&path)?, None);
        for batch in scan(&bytes) {
            let offsets = batch.header.base_offset..batch.header.next_offset();
            let is_near = |old: &std::ops::Range<i64>| old.start == next.unwrap_or(offsets.start);
            let base: i64 = path.file_stem()?.to_str()?.parse().ok()?;
            let is_intact = offsets.start == next.unwrap_or(base) && batch.crc_ok();
            if !is_intact || offsets.end > recovery_point || ledger.damaged(log).iter().any(is_near)
            {
                break;
            }
            let mut unpacker = Unpacker::new(1 << 20);
            let mut records = unpacker.open_bytes(batch.bytes, &batch.header).ok()?;
            let (number, _) = origin(records.next()?.ok()?.record.value?);
            next = Some(offsets.end);
            victims.push((path.clone(), batch.pos..batch.pos + batch.bytes.len(), number, offsets));
        }
    }
    let (path, range, batch, offsets) = victims.get(prng.below(victims.len() as u64) as usize)?;
    let (mut bytes, at) = (world.read_file(path)?, prng.below(range.len() as u64) as usize);
    bytes[range.start + at] ^= 1 + prng.below(255) as u8;
    info!("damage at byte {at} of offsets {offsets:?} in {}", path.display());
    let intact_at = |pos| scan(&bytes[pos..]).next().filter(|batch| batch.crc_ok());
    if let Some(next) = (range.end..bytes.len()).find_map(intact_at).map(|it| it.header.base_offset)
        && intact_at(range.end).is_none()
        && next > offsets.end
    {
        ledger.torn_after_damage(log, offsets.end..next);
    }
    world.write_file_durably(path, bytes);
    ledger.damage(log, *batch, offsets.clone());
    scene.count("damaged bytes");
    Some(())
}
