//! Two standbys on machines of their own. They have skewed clocks, race, pause, crash, and fence a
//! live owner that seems silent. To serve, the winner's disk moves into the machine that the
//! clients know.

use std::path::Path;
use std::rc::Rc;

use ringlog::internals::simulation::{SimulatedBucket, SimulatedStandby};
use ringlog_engine::io::sim::{Prng, World};
use ringlog_wire::types::Micros;
use tracing::info;

use super::defaults::FOR_EVER;
use super::{DIRS, Scene};
use crate::support::simulated::Options;
use crate::transactions::client::until;

const OWNERSHIP_FILE: &str = "ringlog-remote-owner.json";

struct Machine {
    world: World,
    /// `None` after its takeover.
    process: Option<SimulatedStandby>,
    paused_until: Micros,
}

pub struct Standbys {
    machines: Vec<Machine>,
    bucket: SimulatedBucket,
    options: Options,
    prng: Prng,
    /// A long takeover would hardly ever end if it always might crash.
    crashes_takeovers: bool,
}

impl Standbys {
    pub fn new(options: Options, prng: Prng) -> Standbys {
        let bucket = options.bucket.clone().unwrap();
        let mut standbys =
            Standbys { machines: Vec::new(), bucket, options, prng, crashes_takeovers: true };
        standbys.machines = vec![standbys.boot(None), standbys.boot(None)];
        standbys
    }

    /// Without a machine it takes a new one.
    fn boot(&mut self, world: Option<World>) -> Machine {
        let world = world.unwrap_or_else(|| World::new(self.prng.draw()));
        if self.prng.coin() {
            world.power_cut()
        } else {
            world.kill()
        }
        super::expiry::set_standby_clock(&world, &mut self.prng);
        self.options.dirs.iter().for_each(|dir| world.make_dir_durably(dir));
        self.options.standby_after = Some(["60ms", "100ms", "300ms"][self.prng.below(3) as usize]);
        self.options.topic_defaults = if self.prng.below(4) == 0 { FOR_EVER } else { &[] };
        let process = Some(SimulatedStandby::start(&world, &self.bucket, &self.options.config()));
        Machine { world, process, paused_until: Micros(0) }
    }

    fn reboot(&mut self, at: usize) {
        self.machines[at].process = None;
        self.machines[at] = self.boot(Some(self.machines[at].world.clone()));
    }

    pub fn disturb(&mut self, now: Micros) {
        let machine = &mut self.machines[self.prng.below(2) as usize];
        match self.prng.coin() {
            true => machine.paused_until = now.plus(Micros::from_ms(self.prng.below(3000))),
            false => machine.world.cut_after(self.prng.below(100)),
        }
    }

    fn step(&mut self, scene: &Scene) {
        let now = scene.network.world.now();
        for at in 0..self.machines.len() {
            let Machine { world, process, paused_until } = &mut self.machines[at];
            world.advance(Micros(now.0.saturating_sub(world.now().0)));
            let is_due = now >= *paused_until && now >= world.now();
            let ended = process.as_mut().filter(|_| is_due).and_then(SimulatedStandby::step);
            let is_taking_over = || world.list(DIRS[0]).iter().any(|name| name == OWNERSHIP_FILE);
            let may_crash = is_due && self.crashes_takeovers && !world.stopped();
            if may_crash && self.prng.below(50) == 0 && is_taking_over() {
                world.cut_after(self.prng.below(60));
            }
            if world.stopped() {
                scene.count_if(is_owner(world, &self.bucket), "crashes in a takeover");
                info!("standby {at} crashes");
                self.reboot(at);
            } else if let Some(Err(error)) = ended {
                // `syncfs` reports a write of the former owner that has failed.
                assert!(error.starts_with("moving") && error.contains("Input/output"), "{error}");
                self.reboot(at);
            } else if ended.is_some() {
                info!("standby {at} has taken over");
                *process = None;
            }
        }
    }

    pub fn has_winner(&self) -> bool {
        self.machines.iter().any(|machine| machine.process.is_none())
    }

    pub fn has_fenced(&self, server: &World) -> bool {
        !is_owner(server, &self.bucket)
    }

    /// Waits for a takeover, after the server's process has ended. The server's disk is then lost,
    /// or becomes a standby's.
    pub fn fail_over(&mut self, scene: &Scene) {
        let server = &scene.network.world;
        let began = server.now();
        self.bucket.set_full(false);
        self.bucket.set_silent(false);
        self.bucket.set_losses(self.prng.below(2) as u32 * 5);
        let winner = loop {
            match self.machines.iter().position(|machine| machine.process.is_none()) {
                Some(at) if is_owner(&self.machines[at].world, &self.bucket) => break at,
                Some(at) => self.reboot(at),
                None => {}
            }
            // The steps stay short, because longer ones would make the store look too slow.
            let waited = server.now().since(began);
            assert!(waited < Micros::from_ms(60_000), "no standby takes over");
            self.crashes_takeovers = waited < Micros::from_ms(4000);
            // After crashes a standby must write for over a second without a single error.
            if waited > Micros::from_ms(20_000) {
                self.bucket.set_losses(0);
            }
            server.advance(Micros(1000));
            self.step(scene);
        };
        self.crashes_takeovers = true;
        let world = self.machines[winner].world.clone();
        if self.prng.coin() {
            world.power_cut()
        } else {
            world.kill()
        }
        world.swap_disks(server);
        let returns = self.prng.coin();
        info!(returns, "standby {winner} replaces the server");
        self.machines[winner] = self.boot(returns.then_some(world));
        if self.machines[1 - winner].process.is_none() {
            self.reboot(1 - winner);
        }
        scene.network.history.borrow_mut().failovers += 1;
        scene.defaults.on_failover();
        scene.count("failovers");
        scene.count_if(returns, "owners that return as standbys");
    }
}

/// Returns true if the bucket's root is one that this machine has written, or is about to replace.
fn is_owner(world: &World, bucket: &SimulatedBucket) -> bool {
    let root = String::from_utf8(bucket.object("prefix/root").unwrap().to_vec()).unwrap();
    let commit = root.split('"').skip_while(|word| *word != "commit").nth(2).unwrap();
    let file = world.read_file(Path::new(DIRS[0]).join(OWNERSHIP_FILE)).unwrap_or_default();
    String::from_utf8_lossy(&file).split("\"fenced_by\"").next().unwrap().contains(commit)
}

pub async fn run(scene: Rc<Scene>, _: Prng) {
    until(|| {
        scene.standbys.borrow_mut().as_mut()?.step(&scene);
        None
    })
    .await
}

/// Lets time pass for the standbys alone, as while the server's process is paused.
pub fn run_alone(scene: &Scene, millis: u64) {
    let Some(standbys) = &mut *scene.standbys.borrow_mut() else { return };
    for _ in 0..millis {
        scene.network.world.advance(Micros(1000));
        standbys.step(scene);
    }
}
