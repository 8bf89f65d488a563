//! Tiered storage in the model test: the real uploader copies to a bucket in memory.

use ringlog_engine::io::sim::World;
use ringlog_wire::types::Micros;

use super::process::Process;
use super::values::Change;
use super::{Coverage, Simulation, Stop, sweep, verify};
use crate::support::simulated::{Options, STORE_URL, Server};

#[test]
fn no_change_of_settings_loses_a_record_of_a_tiered_topic() {
    let Some((count, coverage)) = sweep(true, 6) else { return };
    let Coverage { starts_with_evicted, alterations_with_evicted, .. } = coverage;
    let rarest = starts_with_evicted.min(alterations_with_evicted);
    assert!(u64::from(rarest) >= count / 2, "these runs test little");
}

/// Starts a server with a topic whose first records are evicted.
fn with_evicted(coverage: &mut Coverage) -> (Simulation<'_>, Process) {
    let mut simulation = Simulation::new(0, true, coverage);
    let mut process = simulation.start(Stop::Clean);
    while process.with_log(|log| log.remote_segments().is_empty()) {
        simulation.append(&mut process).unwrap();
        simulation.upload(&mut process).unwrap();
    }
    process.sleep(&mut simulation.model, Micros::from_ms(1)).unwrap();
    (simulation, process)
}

/// The reason why a server without `--remote` does not start, if there is one.
fn refusal_without_store(world: &World) -> Option<String> {
    Server::spawn(world, &Options::default()).err()
}

#[test]
fn a_server_without_its_store_refuses_to_start_with_evicted_segments() {
    let coverage = &mut Coverage::default();
    let (mut simulation, mut process) = with_evicted(coverage);
    process.stop(&mut simulation.model);
    simulation.world.kill();
    verify(&simulation.world, Stop::Clean);
    let why = refusal_without_store(&simulation.world).unwrap();
    assert!(why.contains("t-0") && why.contains(&format!("--remote {STORE_URL}")), "{why}");
    simulation.world.kill();
    let mut process = simulation.start(Stop::Clean);
    let local_start = process.with_log(|log| log.local_start().get());
    process.delete_records(&mut simulation.model, local_start).unwrap();
    process.stop(&mut simulation.model);
    simulation.world.kill();
    assert_eq!(refusal_without_store(&simulation.world), None, "they are deleted");
}

/// The log then lacks its manifest, like one whose file was lost.
#[test]
fn deleted_records_stay_deleted_if_tiering_goes_off_and_on_before_the_first_commit() {
    let coverage = &mut Coverage::default();
    let (mut simulation, mut process) = with_evicted(coverage);
    process.stop(&mut simulation.model);
    simulation.world.kill();
    let bucket = simulation.bucket.clone().unwrap();
    bucket.set_losses(1000);
    let mut process = Process::start_with(&simulation.world, Some(bucket.clone())).unwrap();
    let model = &mut simulation.model;
    model.set_settings(process.settings(), simulation.world.wall_ms());
    let local_start = process.with_log(|log| log.local_start().get());
    process.delete_records(model, local_start).unwrap();
    for enable in ["false", "true"] {
        let deletes: Change = ("remote.log.delete.on.disable", Some("true"));
        assert!(process.try_alter(&[("remote.storage.enable", Some(enable)), deletes]));
        process.sleep(model, Micros::from_ms(1)).unwrap();
    }
    bucket.set_losses(0);
    (0..100).for_each(|_| simulation.upload(&mut process).unwrap());
    process.stop(&mut simulation.model);
    simulation.world.kill();
    let mut process = simulation.start(Stop::Clean);
    assert_eq!(process.with_log(|log| log.log_start().get()), local_start);
}

#[test]
fn evicted_records_are_neither_compacted_nor_given_up_by_accident() {
    let coverage = &mut Coverage::default();
    let (_, mut process) = with_evicted(coverage);
    let compact: Change = ("cleanup.policy", Some("compact"));
    let off: Change = ("remote.storage.enable", Some("false"));
    assert!(!process.try_alter(&[compact]));
    assert!(!process.try_alter(&[off]));
    assert!(process.try_alter(&[("remote.storage.enable", None)]));
    assert_eq!(process.settings()["remote.storage.enable"], "true");
    assert!(process.try_alter(&[off, compact, ("remote.log.delete.on.disable", Some("true"))]));
}
