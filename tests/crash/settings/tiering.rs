//! Tiered storage in the model test: the steps of a commit are actions like any other.

use std::path::Path;

use ringlog::io::sim::World;
use ringlog::log::Partition;
use ringlog::types::Micros;

use super::model::Model;
use super::process::{LOG_DIR, Process};
use super::values::Change;
use super::{Coverage, Simulation, Stop, sweep, verify};
use crate::support::model_store::{ModelStore, STORE_URL};
use crate::support::simulated::{Crashed, Options, Server};

#[derive(Copy, Clone, Default)]
enum Step {
    #[default]
    Commit,
    Save,
    TellShard,
    DeleteDropped,
}

#[derive(Default)]
pub struct Uploader {
    pub store: ModelStore,
    next: Step,
}

impl Uploader {
    /// A new process first finishes the last commit.
    pub fn restart(&mut self) {
        self.next = Step::Save;
    }

    pub fn step(
        &mut self,
        world: &World,
        process: &mut Process,
        model: &mut Model,
    ) -> Result<(), Crashed> {
        // The uploader's requests follow earlier alterations in the shard's mailbox.
        process.sleep(model, Micros(0))?;
        process.with_log(|log| self.advance(world, Path::new(LOG_DIR), log))?;
        model.copied(self.store.committed.as_ref().and_then(|it| it.segments_end()));
        process.sleep(model, Micros(0))
    }

    /// Takes the next step of a commit for the log in `dir`.
    pub fn advance(
        &mut self,
        world: &World,
        dir: &Path,
        log: &mut Partition,
    ) -> Result<(), Crashed> {
        let store = &mut self.store;
        self.next = match self.next {
            Step::Commit => {
                store.commit(world, dir, &log.to_copy());
                Step::Save
            }
            Step::Save => store.save(world, dir).map(|()| Step::TellShard).map_err(|_| Crashed)?,
            Step::TellShard => {
                if let Some(manifest) = store.committed.clone() {
                    log.set_remote(manifest, world.wall_ms());
                }
                Step::DeleteDropped
            }
            Step::DeleteDropped => {
                store.delete_dropped();
                Step::Commit
            }
        };
        Ok(())
    }
}

#[test]
fn no_change_of_settings_loses_a_record_of_a_tiered_topic() {
    let Some((count, coverage)) = sweep(true, 12) else { return };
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

#[test]
fn evicted_records_are_neither_compacted_nor_given_up_by_accident() {
    let coverage = &mut Coverage::default();
    let (_, mut process) = with_evicted(coverage);
    let compact: Change = ("cleanup.policy", Some("compact"));
    let off: Change = ("remote.storage.enable", Some("false"));
    assert!(!process.try_alter(&[compact]));
    assert!(!process.try_alter(&[off]));
    assert!(!process.try_alter(&[("remote.storage.enable", None)]));
    assert!(process.try_alter(&[off, compact, ("remote.log.delete.on.disable", Some("true"))]));
}
