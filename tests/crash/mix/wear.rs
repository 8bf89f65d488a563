//! Wears the drives. Sectors of any file become unreadable for a while or for good, bits flip, and
//! a directory dies beside healthy ones. Only lasting damage in the segments of "plain" may cost
//! records, and only its own batches.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use ringlog_engine::format::batch::{BatchRef, scan};
use ringlog_engine::format::checkpoint::parse_offsets;
use ringlog_engine::format::damage;
use ringlog_engine::format::unpack::Unpacker;
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::datadir::Checkpoint;
use ringlog_wire::types::Micros;
use tracing::info;

use super::ledger::origin;
use super::{DIRS, LOGS, PLAIN, Scene, Simulation};
use crate::support::simulated::{Server, files};
use crate::transactions::client::Role;

const PAGE: usize = 4096;

/// A batch of "plain" that may be damaged.
struct Victim {
    path: PathBuf,
    bytes: Range<usize>,
    number: usize,
    offsets: Range<i64>,
}

/// Returns a file and a position in it. Each kind of file is equally likely.
fn any_byte(
    world: &World,
    prng: &mut Prng,
    is_fit: impl Fn(&str) -> bool,
) -> Option<(PathBuf, u64)> {
    let mut kinds: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (path, bytes) in DIRS.iter().flat_map(|dir| files(world, Path::new(dir))) {
        let name = path.file_name()?.to_str()?;
        let is_numbered = name.split('.').next()?.chars().all(|c| c.is_ascii_hexdigit());
        let kind = if is_numbered { path.extension()?.to_str()? } else { name }.to_owned();
        if !bytes.is_empty() && is_fit(&kind) {
            kinds.entry(kind).or_default().push((path, bytes.len() as u64));
        }
    }
    let of_kind = kinds.values().nth(prng.below(kinds.len().max(1) as u64) as usize)?;
    let (path, len) = &of_kind[prng.below(of_kind.len() as u64) as usize];
    Some((path.clone(), prng.below(*len)))
}

pub fn spoil_for_a_while(it: &mut Simulation, _: &mut Server) {
    if it.is_worn && !it.has_lasting_errors {
        it.spawn_alone(Role::BadSector, passing_errors);
    }
}

/// The errors pass before a reader of an internal topic gives up their batches.
async fn passing_errors(scene: Rc<Scene>, mut prng: Prng) {
    let world = &scene.network.world;
    for is_any_kind in [true, false, false] {
        let found = any_byte(world, &mut prng, |kind| is_any_kind || kind == "log");
        if let Some((path, pos)) = found.filter(|(path, pos)| world.spoil(path, *pos)) {
            info!("{} is unreadable at {pos} for a while", path.display());
            scene.count("passing read errors");
            if path.to_string_lossy().contains("/plain-") {
                scene.ledger().plain_may_be_offline();
            }
        }
    }
    scene.network.sleep(Micros::from_ms(prng.below(2500))).await;
    info!("all sectors are readable");
    world.heal();
}

pub fn end_passing_errors(it: &Simulation) {
    if !it.has_lasting_errors {
        it.tasks.kill(Role::BadSector);
        it.world.heal();
    }
}

/// The directory returns after the process has ended.
pub fn kill_dir(it: &mut Simulation, _: &mut Server) {
    if it.is_worn && it.dirs.len() > 1 && !it.has_dead_dir && !it.scene.has_remote_acks {
        let dir = it.pick(&it.dirs.clone());
        info!("{dir} is dead");
        it.world.faults(|faults| faults.set_dead_dir(Some(dir.into())));
        it.has_dead_dir = true;
        it.scene.may_fail_a_flush.set(true);
        it.scene.count("dead directories");
    }
}

/// Damages a file that is no segment. It must be rebuilt, or have a copy.
pub fn damage_another_file(it: &mut Simulation, has_stopped: bool) -> Option<()> {
    let is_flip = it.prng.coin();
    // A journal has the only copy of its commits. Only a repair restores the files that stand for
    // evicted segments, which is left to `mishaps`.
    let (will_pass, has_bucket) = (!is_flip && !it.has_lasting_errors, it.bucket.is_some());
    let is_fit = |kind: &str| match kind {
        "log" | "swap" => false,
        _ if kind.ends_with(".journal") => is_flip && has_stopped || will_pass,
        "txnindex" | "ringlog-remote.json" if has_bucket => false,
        // Beside a mishap, these are the only witnesses of what the log had.
        "txnindex"
        | "snapshot"
        | "index"
        | "timeindex"
        | "ringlog-damage"
        | "ringlog-txnindex-crcs"
        | "leader-epoch-checkpoint" => it.mishap.is_none(),
        _ => true,
    };
    let (path, pos) = any_byte(&it.world, &mut it.prng, is_fit)?;
    has_no_outdated_copy(&it.world, &path).then_some(())?;
    let mask = 1 << it.prng.below(8);
    if is_flip { it.world.flip(&path, pos, mask) } else { it.world.spoil(&path, pos) }
        .then_some(())?;
    info!(is_flip, mask, "damage at byte {pos} of {}", path.display());
    it.scene.count(if is_flip { "flips outside segments" } else { "bad sectors outside segments" });
    Some(())
}

/// Returns false if a crash has come between the writes of a file and of its copy, or a full disk
/// has had no space for the copy of the topics.
fn has_no_outdated_copy(world: &World, path: &Path) -> bool {
    let name = path.file_name().unwrap().to_str().unwrap().trim_start_matches("ringlog-");
    let copy = world.read_file(path.with_file_name(format!("ringlog-copy.{name}")));
    let stat = BlockingFs::new(&mut world.engine(), Pool::new(1 << 20)).stat(path).unwrap();
    let has_time =
        |copy: &[u8]| String::from_utf8_lossy(copy).contains(&format!(":{},", stat.modified_ms));
    copy.map_or(!name.starts_with("topics."), |copy| {
        copy.ends_with(&world.read_file(path).unwrap())
            && (has_time(&copy) || name.ends_with(".changes"))
    })
}

pub fn dir_of(world: &World, log: usize) -> Option<PathBuf> {
    let name = format!("{}-{}", LOGS[log].0, LOGS[log].1);
    Some(Path::new(DIRS.iter().find(|dir| world.list(dir).contains(&name))?).join(name))
}

pub fn recovery_point(world: &World, log: usize) -> Option<i64> {
    let path = dir_of(world, log)?.with_file_name(Checkpoint::RecoveryPoint.file_name());
    let mut rows = parse_offsets(&world.durable_file(path)?).ok()?.into_iter();
    Some(rows.find(|row| (&*row.topic, row.partition) == LOGS[log])?.offset)
}

/// The damaged offsets that a log's directory lists.
pub fn listed(world: &World, log: usize) -> Vec<Range<i64>> {
    let list = dir_of(world, log).and_then(|dir| world.read_file(dir.join(damage::FILE_NAME)));
    let rows = list.and_then(|bytes| damage::parse(&bytes).ok()).unwrap_or_default();
    rows.iter().map(|row| row.first..row.next).collect()
}

/// The ledger's number of a batch outside transactions.
pub fn number_of(batch: &BatchRef<'_>) -> Option<usize> {
    let mut unpacker = Unpacker::new(1 << 20);
    let mut records = unpacker.open_bytes(batch.bytes, &batch.header).ok()?;
    Some(origin(records.next()?.ok()?.record.value?).0)
}

/// The intact batches before the recovery point: behind it, recovery cannot tell damage from a torn
/// tail.
fn victims(scene: &Scene, log: usize) -> Option<Vec<Victim>> {
    let (world, ledger, mut victims) = (&scene.network.world, scene.ledger(), Vec::new());
    let dir = dir_of(world, log).filter(|_| ledger.exists(log))?;
    let recovery_point = recovery_point(world, log)?;
    for path in world.list(&dir).iter().filter(|name| name.ends_with(".log")).map(|it| dir.join(it))
    {
        let (bytes, mut next) = (world.read_file(&path)?, None);
        for batch in scan(&bytes) {
            let offsets = batch.header.base_offset..batch.header.next_offset();
            let is_near = |old: &Range<i64>| old.start == next.unwrap_or(offsets.start);
            let base: i64 = path.file_stem()?.to_str()?.parse().ok()?;
            let is_intact = offsets.start == next.unwrap_or(base) && batch.crc_ok();
            if !is_intact || offsets.end > recovery_point || ledger.damaged(log).iter().any(is_near)
            {
                break;
            }
            let number = number_of(&batch)?;
            next = Some(offsets.end);
            let bytes = batch.pos..batch.pos + batch.bytes.len();
            victims.push(Victim { path: path.clone(), bytes, number, offsets });
        }
    }
    Some(victims)
}

/// Changes any one byte of a batch of "plain", after a power cut.
pub fn damage_a_byte(scene: &Scene, prng: &mut Prng) -> Option<()> {
    let (world, log) = (&scene.network.world, PLAIN[prng.below(PLAIN.len() as u64) as usize]);
    let (victims, mut ledger) = (victims(scene, log)?, scene.ledger());
    let Victim { path, bytes: range, number, offsets } =
        victims.get(prng.below(victims.len() as u64) as usize)?;
    let at = prng.below(range.len() as u64) as usize;
    world.flip(path, (range.start + at) as u64, 1 + prng.below(255) as u8).then_some(())?;
    info!("damage at byte {at} of offsets {offsets:?} in {}", path.display());
    let bytes = world.read_file(path)?;
    let intact_at = |pos| scan(&bytes[pos..]).next().filter(|batch| batch.crc_ok());
    if let Some(next) = (range.end..bytes.len()).find_map(intact_at).map(|it| it.header.base_offset)
        && intact_at(range.end).is_none()
        && next > offsets.end
    {
        ledger.torn_after_damage(log, offsets.end..next);
    }
    ledger.damage(log, *number, offsets.clone());
    scene.count("damaged bytes");
    Some(())
}

/// Makes a page of "plain" unreadable for good, after a power cut. No append comes to that page.
pub fn spoil_a_page(it: &mut Simulation) -> Option<()> {
    let log = it.pick(&PLAIN);
    let victims = victims(&it.scene, log)?;
    let Victim { path, bytes, .. } = victims.get(it.prng.below(victims.len() as u64) as usize)?;
    let page = bytes.start / PAGE * PAGE..bytes.start / PAGE * PAGE + PAGE;
    let is_hit = |one: &&Victim| {
        one.path == *path && one.bytes.start < page.end && page.start < one.bytes.end
    };
    let hit = Vec::from_iter(victims.iter().filter(is_hit));
    let is_closed = victims.last()?.path != *path;
    let end = if is_closed { page.end.min(it.world.read_file(path)?.len()) } else { page.end };
    (hit.last()?.bytes.end >= end).then_some(())?;
    end_passing_errors(it);
    it.world.spoil(path, page.start as u64).then_some(())?;
    info!("{} is unreadable at {page:?} for good", path.display());
    hit.iter().for_each(|one| it.scene.ledger().damage(log, one.number, one.offsets.clone()));
    it.has_lasting_errors = true;
    it.scene.count("lasting read errors");
    Some(())
}
