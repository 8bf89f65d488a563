//! The coordinator of groups and transactions without its thread, for tests that step all threads
//! of a server on the simulated machine.

use std::rc::Rc;
use std::sync::mpsc::Receiver;

use crate::io::sim::World;
use crate::server::groups::{Worker, WorkerParts};
use crate::server::state_store::{Clocks, Simulation};

struct Machine {
    world: World,
    run_others: Box<dyn Fn() -> bool>,
}

impl Simulation for Machine {
    fn clocks(&self) -> Clocks {
        Clocks::new((self.world.now().0 / 1000) as i64, self.world.wall_ms())
    }

    fn run_others(&self) -> bool {
        (self.run_others)()
    }
}

pub struct SimulatedCoordinator {
    machine: Rc<Machine>,
    /// The control thread sends the parts when it would start the coordinator's thread.
    parts: Receiver<WorkerParts>,
    worker: Option<Worker>,
}

impl SimulatedCoordinator {
    pub(super) fn new(
        parts: Receiver<WorkerParts>,
        world: World,
        run_others: Box<dyn Fn() -> bool>,
    ) -> SimulatedCoordinator {
        SimulatedCoordinator {
            machine: Rc::new(Machine { world, run_others }),
            parts,
            worker: None,
        }
    }

    /// Runs one round, if the coordinator has been started.
    pub fn step(&mut self) {
        if let Ok(parts) = self.parts.try_recv() {
            self.worker = Some(Worker::new(parts, Some(Rc::clone(&self.machine) as _)));
        }
        if let Some(worker) = &mut self.worker {
            worker.step();
        }
    }
}
