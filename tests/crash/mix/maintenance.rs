//! Between two processes, an operator repairs "plain", moves partitions to another directory, or
//! retires a directory and adds it again. The power may be cut meanwhile.

use std::path::Path;

use ringlog::internals::simulation::SimulatedOperator;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use tracing::info;

use super::{LOGS, PLAIN, Simulation, actions, disk, wear};

pub fn maybe_work(it: &mut Simulation) {
    let is_damaged = PLAIN.iter().any(|log| !it.scene.ledger().damaged(*log).is_empty());
    // The command takes a prefix without a root for a mistyped one.
    let has_root = it.bucket.as_ref().is_none_or(|bucket| bucket.object("prefix/root").is_some());
    let work: fn(&mut Simulation) = match it.prng.below(6) {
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

fn end_command(it: &Simulation) {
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
