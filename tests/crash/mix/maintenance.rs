//! Between two processes, an operator repairs "plain", moves partitions to another directory, or
//! retires a directory and adds it again. A drive may die after its partitions were moved, and
//! return with what it had before. The power may be cut meanwhile.

use std::path::Path;

use ringlog::internals::simulation::SimulatedOperator;
use ringlog_engine::format::name::{DirState, PartitionDir};
use ringlog_engine::io::blocking::BlockingFs;
use ringlog_engine::io::buffers::Pool;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use tracing::info;

use super::{LOGS, PLAIN, Simulation, actions, disk, wear};
use crate::support::simulated::files;

pub fn maybe_work(it: &mut Simulation) {
    let is_damaged = PLAIN.iter().any(|log| !it.scene.ledger().damaged(*log).is_empty());
    // The command takes a prefix without a root for a mistyped one.
    let has_root = it.bucket.as_ref().is_none_or(|bucket| bucket.object("prefix/root").is_some());
    let work: fn(&mut Simulation) = match it.prng.below(7) {
        5 if it.dirs.len() > 1 && has_root => drain_and_lose,
        0 => move_some,
        1 if it.dirs.len() > 1 && has_root => retire,
        2..=4 if is_damaged => |it| _ = repair_plain(it),
        _ => return,
    };
    // The operator accepts the loss of lasting damage only.
    wear::end_passing_errors(it);
    if it.prng.coin() {
        it.world.cut_after(it.prng.below(200));
    }
    work(it);
    it.scene.count_if(it.world.stopped(), "cuts in a repair or a move");
    end_command(it);
}

pub fn end_command(it: &Simulation) {
    it.world.power_cut();
    it.scene.ledger().process_ended(true);
}

fn operator(it: &Simulation) -> SimulatedOperator {
    SimulatedOperator { accepts_loss: true, ..it.options().operator(&it.world) }
}

/// Returns false if it has to be repeated.
pub fn repair_plain(it: &mut Simulation) -> bool {
    let mut is_done = true;
    for dir in PLAIN.iter().filter_map(|log| wear::dir_of(&it.world, *log)) {
        let result = operator(it).repair(dir.parent().unwrap(), dir.file_name().unwrap().to_str());
        info!("{} is repaired: {result:?}", dir.display());
        it.scene.count_if(result.is_ok(), "repairs");
        is_done &= result == Ok(false);
    }
    is_done
}

fn move_some(it: &mut Simulation) {
    let all = [&LOGS[..], &[(OFFSETS_TOPIC, 0), (TRANSACTIONS_TOPIC, 0)]].concat();
    let chosen = all.into_iter().filter(|_| it.prng.below(3) == 0);
    let names = Vec::from_iter(chosen.map(|(topic, index)| format!("{topic}-{index}")));
    let to = it.pick(&it.dirs.clone());
    let result = operator(it).move_partitions(&names, Path::new(to));
    info!("{names:?} move to {to}: {result:?}");
    it.scene.count_if(result.is_ok(), "moves between directories");
}

fn retire(it: &mut Simulation) {
    let leaving = it.dirs.remove(it.prng.below(it.dirs.len() as u64) as usize);
    let mut result = operator(it).remove_dir(leaving.into());
    info!("{leaving} is retired: {result:?}");
    if result.is_err() || it.world.stopped() {
        it.scene.count_if(it.world.stopped(), "cuts in a repair or a move");
        end_command(it);
        disk::repair(&it.world);
        actions::repair_store(it);
        result = operator(it).remove_dir(leaving.into());
    }
    assert!(
        result.as_ref().err().is_none_or(|why| why.contains("nothing to remove")),
        "{result:?}"
    );
    it.dirs.push(leaving);
    it.scene.count("retired directories");
}

/// Moves all partitions off the last directory, whose drive then dies.
fn drain_and_lose(it: &mut Simulation) {
    let dying = *it.dirs.last().unwrap();
    let (before, mut names) = (files(&it.world, Path::new(dying)), it.world.list(dying));
    names.retain(|name| PartitionDir::parse(name).is_ok_and(|it| it.state == DirState::Current));
    let result = operator(it).move_partitions(&names, Path::new(it.dirs[0]));
    info!("{names:?} leave {dying}: {result:?}");
    // Nobody can tell whether a dead drive had the partitions of an unfinished creation.
    let topics = it.world.read_file(Path::new(it.dirs[0]).join("ringlog-topics.toml")).unwrap();
    if result.is_err() || it.world.stopped() || String::from_utf8_lossy(&topics).contains("making")
    {
        return;
    }
    end_command(it);
    replace_drive(it, dying);
    actions::repair_store(it);
    let result = it.options().operator(&it.world).remove_dir(dying.into());
    assert!(
        result.as_ref().err().is_none_or(|why| why.contains("nothing to remove")),
        "{result:?}"
    );
    it.scene.count("drives that die after a move");
    if result.is_ok() && it.prng.below(3) > 0 {
        replace_drive(it, dying);
        before.into_iter().for_each(|(path, bytes)| it.world.write_file_durably(path, bytes));
        it.has_old_drive = true;
        it.scene.count("drives that return");
    }
}

/// Mounts an empty drive in the place of a directory.
fn replace_drive(it: &mut Simulation, dir: &str) {
    disk::repair(&it.world);
    let (mut io, gone) = (it.world.engine(), format!("/gone-{}", it.prng.draw()));
    let mut fs = BlockingFs::new(&mut io, Pool::new(1 << 20));
    fs.rename(Path::new(dir), Path::new(&gone)).and_then(|()| fs.sync_dir(Path::new("/"))).unwrap();
    it.world.make_dir_durably(dir);
}

/// Gives the path of a drive that has returned back to the one that has replaced it.
pub fn empty_old_drive(it: &mut Simulation) {
    if std::mem::take(&mut it.has_old_drive) {
        let dir = *it.dirs.last().unwrap();
        replace_drive(it, dir);
        actions::repair_store(it);
        it.options().operator(&it.world).remove_dir(dir.into()).unwrap();
        end_command(it);
    }
}
