//! Crash tests of the control thread: the simulated machine stops after every step of creating,
//! altering and deleting topics and of writing checkpoints.
//!
//! After any crash, a topic whose creation was acked exists with its id and settings, and a deleted
//! one stays deleted. The request in flight is atomic. Each checkpoint is old or new, and every
//! directory is online. `RINGLOG_SEED=n` replays one seed.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ringlog::server::control::Phase;
use ringlog_engine::format::checkpoint::parse_offsets;
use ringlog_engine::format::identity::parse_partition_metadata;
use ringlog_engine::format::name::PartitionDir;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::datadir::Checkpoint;
use ringlog_engine::log::{METADATA_NAME, create};
use uuid::Uuid;

use super::harness::{Server, with};
use crate::support::seeds::{seeds, stride};

const DIRS: [&str; 2] = ["/a", "/b"];

#[derive(Debug, PartialEq, Eq)]
struct Stopped;

/// A topic as the client that created it knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Known {
    partitions: usize,
    retention: String,
    /// `None` until a response has shown that the topic exists.
    id: Option<[u8; 16]>,
}

#[derive(Clone, Debug)]
enum Order {
    Create(&'static str, u32),
    Alter(&'static str),
    Delete(&'static str),
}

/// Everything that clients know from the server's answers.
#[derive(Default)]
struct History {
    topics: BTreeMap<&'static str, Known>,
    /// The topic of the request in flight, and its state if the request took effect.
    under_way: Option<(&'static str, Option<Known>)>,
    /// High watermarks that a checkpoint may show.
    high_watermarks: Vec<i64>,
}

impl History {
    /// Sends a request and waits for the response before it records the result.
    fn act(&mut self, server: &mut Server, order: &Order, n: usize) -> Result<(), Stopped> {
        let retention = format!("{}", 100_000 + n);
        let (name, after) = match order {
            Order::Create(name, partitions) => {
                (*name, Some(Known { partitions: *partitions as usize, retention, id: None }))
            }
            Order::Alter(name) => (*name, Some(Known { retention, ..self.topics[name].clone() })),
            Order::Delete(name) => (*name, None),
        };
        self.under_way = Some((name, after.clone()));
        let value = after.as_ref().map_or("", |known| &known.retention);
        let answer = match order {
            Order::Create(_, partitions) => {
                server.create(name, *partitions, &[("segment.ms", value)])
            }
            Order::Alter(_) => server.alter(name, "segment.ms", value),
            Order::Delete(_) => server.delete(name),
        };
        if let Err(error) = answer {
            assert!(server.world.stopped(), "{order:?}: {error:?}");
            return Err(Stopped);
        }
        self.under_way = None;
        match after {
            Some(mut known) => {
                known.id = Some(server.topic(name).expect("it was acked").id);
                self.topics.insert(name, known);
            }
            None => drop(self.topics.remove(name)),
        }
        Ok(())
    }

    fn checkpoint(&mut self, server: &mut Server) -> Result<(), Stopped> {
        let next = self.high_watermarks.last().copied().unwrap_or(0) + 1;
        self.high_watermarks.push(next);
        server.mark(next);
        server.control.checkpoint();
        if server.world.stopped() {
            return Err(Stopped);
        }
        self.high_watermarks = vec![next];
        Ok(())
    }
}

/// One run of a server up to its clean stop, and the start of the next one.
fn run_workload(world: &World, history: &mut History) -> Result<(), Stopped> {
    let mut server = Server::start(world, &DIRS).map_err(|_| Stopped)?;
    let orders = [
        // From eight partitions on, the logs of a new topic are flushed together.
        Order::Create("t", 8),
        Order::Create("u", 1),
        Order::Alter("t"),
        Order::Delete("u"),
        Order::Create("u", 2),
        Order::Delete("t"),
        Order::Create("t", 1),
        Order::Alter("u"),
    ];
    for (n, order) in orders.iter().enumerate() {
        history.act(&mut server, order, n)?;
        if n % 2 == 1 {
            history.checkpoint(&mut server)?;
        }
        if n == 6 {
            server.remove_all();
        }
    }
    server.stop(&[]);
    if world.stopped() {
        return Err(Stopped);
    }
    let server = Server::start(world, &DIRS).map_err(|_| Stopped)?;
    if world.stopped() {
        return Err(Stopped);
    }
    assert!(server.specs.values().all(|spec| spec.clean), "the stop was clean");
    Ok(())
}

/// Starts a server on the files that are left, and compares it with what clients know.
fn recover_and_check(world: &World, history: &History, what: &str) -> Server {
    let server = Server::start(world, &DIRS);
    let server = server.unwrap_or_else(|error| panic!("{what}: {error}"));
    assert_eq!(server.control.phase(), Phase::Serving, "{what}");
    assert!(server.offline.is_empty(), "{what}: {:?}", server.offline);
    let under_way = |name: &str| history.under_way.as_ref().filter(|(it, _)| *it == name);
    for topic in server.catalogue.topics() {
        let name = topic.name.as_str();
        let found = Known {
            partitions: topic.partitions.len(),
            retention: topic.configs.first().map(|(_, v)| v.clone()).unwrap_or_default(),
            id: Some(topic.id),
        };
        let acked = history.topics.get(name);
        let begun = under_way(name).and_then(|(_, after)| after.as_ref());
        let is = |known: &Known| *known == Known { id: known.id.and(found.id), ..found.clone() };
        assert!(
            acked.into_iter().chain(begun).any(is),
            "{what}: {name} is {found:?}, not {acked:?} or {begun:?}"
        );
    }
    for name in history.topics.keys() {
        let may_be_gone = under_way(name).is_some_and(|(_, after)| after.is_none());
        assert!(may_be_gone || server.topic(name).is_some(), "{what}: {name} was acked, is gone");
    }
    for dir in DIRS {
        let path = format!("{dir}/{}", Checkpoint::Replication.file_name());
        let rows = parse_offsets(&world.read_file(path).unwrap_or_default()).expect("whole");
        for row in rows {
            let known = row.offset == 0 || history.high_watermarks.contains(&row.offset);
            assert!(known, "{what}: {row:?} is of no checkpoint that may be there");
        }
    }
    server
}

/// Deletes every topic and checks that nothing is left of it, also after the next start.
fn check_still_usable(mut server: Server, what: &str) {
    let world = server.world.clone();
    let names: Vec<String> = server.catalogue.topics().iter().map(|t| t.name.clone()).collect();
    for name in &names {
        server.delete(name).unwrap_or_else(|error| panic!("{what}: {name}: {error:?}"));
    }
    server.create("t", 2, &[]).unwrap_or_else(|error| panic!("{what}: {error:?}"));
    server.delete("t").unwrap_or_else(|error| panic!("{what}: {error:?}"));
    server.remove_all();
    server.stop(&[]);
    for dir in DIRS {
        let mut left = world.list(dir);
        left.retain(|name| PartitionDir::parse(name).is_ok());
        assert_eq!(left, Vec::<String>::new(), "{what}: {dir}");
    }
    let server = Server::start(&world, &DIRS).unwrap();
    assert!(server.catalogue.topics().is_empty(), "{what}: deleted topics came back");
}

/// Stops the run after each of its steps or a sample, and returns how many steps there are.
fn sweep(seed: u64) -> u64 {
    let steps = {
        let world = World::new(seed);
        run_workload(&world, &mut History::default()).expect("nothing stops the first run");
        world.ops()
    };
    for n in (0..steps).step_by(stride(3)) {
        let mut prng = Prng::new(seed.wrapping_mul(31).wrapping_add(n));
        let cut = prng.below(4);
        let what = format!("seed {seed} step {n} cut {cut}");
        let world = World::new(seed);
        world.cut_after(n);
        let mut history = History::default();
        assert_eq!(run_workload(&world, &mut history), Err(Stopped), "{what}: the same steps");
        match cut {
            0 => world.kill(),
            1 => {
                // The power fails again during the next start.
                world.power_cut();
                world.cut_after(1 + prng.below(60));
                drop(Server::start(&world, &DIRS));
                world.power_cut();
            }
            _ => world.power_cut(),
        }
        let server = recover_and_check(&world, &history, &what);
        match n % 2 {
            0 => check_still_usable(server, &what),
            _ => {
                drop(server);
                world.power_cut();
                drop(recover_and_check(&world, &history, &format!("{what}, and again")));
            }
        }
    }
    steps
}

#[test]
fn topics_checkpoints_and_identities_survive_every_power_cut() {
    for seed in seeds(1..2) {
        let steps = sweep(seed);
        println!("seed {seed}: {steps} steps");
        assert!(steps > 200, "a run of {steps} steps tests little");
    }
}

/// Several logs are created together, and the power is cut after every step. Once they are created,
/// each is complete. Before that, no log lacks its identity file: it would look like one that a
/// broker left.
#[test]
fn logs_created_together_are_complete_or_known_as_unfinished() {
    let dirs: Vec<PathBuf> = (0..3).map(|index| format!("/d/t-{index}").into()).collect();
    let id = Uuid::from_u128(7);
    let (mut made, mut partly) = (false, 0);
    for n in 1.. {
        for seed in 0..8 {
            let world = World::new(seed);
            world.make_dir_durably("/d");
            world.cut_after(n);
            made = with(&world, |b| dirs.iter().try_for_each(|dir| create(b, dir, id, 0))).is_ok();
            world.power_cut();
            for dir in &dirs {
                let names = world.list(dir);
                let has = |name: &str| names.iter().any(|one| one == name);
                let known = world.read_file(dir.join(METADATA_NAME)).unwrap_or_default();
                let is_known = parse_partition_metadata(&known) == Ok(id);
                let has_log = has("00000000000000000000.log");
                let what = format!("seed {seed}, step {n}: {names:?}");
                assert!(is_known || !has_log, "{what}");
                assert!(!made || (has_log && has("leader-epoch-checkpoint")), "{what}");
                partly += u32::from(is_known && !has_log);
            }
        }
        if made {
            break;
        }
    }
    assert!(partly > 0, "no cut hit the middle");
}

#[test]
fn a_topic_that_grows_during_a_crash_has_only_sound_partitions_and_all_that_were_acked() {
    for seed in 0.. {
        let world = World::new(seed);
        let mut server = Server::start(&world, &DIRS).unwrap();
        server.create("t", 1, &[]).unwrap();
        world.cut_after(seed / 3);
        let (was_acked, was_cut) = (server.grow("t", 3), world.stopped());
        drop(server);
        if seed % 3 == 0 {
            world.kill()
        } else {
            world.power_cut()
        }
        let mut server = Server::start(&world, &DIRS).unwrap();
        let count = server.topic("t").unwrap().partitions.len();
        assert!(count == 3 || !was_acked, "seed {seed}: {count} partitions");
        assert!(server.grow("t", 4), "seed {seed}");
        drop(server);
        world.power_cut();
        let mut server = Server::start(&world, &DIRS).unwrap();
        assert_eq!(server.open_logs(), 4, "seed {seed}: {:?}", server.offline);
        if !was_cut {
            assert!(was_acked && seed > 60, "the cuts hit nothing");
            break;
        }
    }
}

#[test]
fn a_partition_that_a_start_adopts_after_a_kill_outlasts_a_power_cut() {
    for seed in 0.. {
        let world = World::new(seed);
        let mut server = Server::start(&world, &DIRS).unwrap();
        server.create("t", 1, &[]).unwrap();
        world.cut_after(seed / 3);
        if server.grow("t", 3) {
            return;
        }
        drop(server);
        world.kill();
        drop(Server::spawn(&world, &DIRS).unwrap());
        world.power_cut();
        let server = Server::start(&world, &DIRS).unwrap();
        assert!(server.offline.is_empty(), "seed {seed}: {:?}", server.offline);
    }
}

#[test]
fn a_start_with_a_new_directory_completes_an_interrupted_creation() {
    for steps in 0.. {
        let world = World::new(steps);
        let mut server = Server::start(&world, &DIRS[..1]).unwrap();
        world.cut_after(steps);
        if server.create("t", 2, &[]).is_ok() {
            return;
        }
        world.kill();
        let server = Server::start(&world, &DIRS).unwrap();
        let has_last = world.list(DIRS[0]).iter().any(|name| name == "t-1");
        assert_eq!(has_last, server.topic("t").is_some(), "after {steps} steps");
    }
}

#[test]
fn a_creation_that_a_start_completes_after_a_kill_keeps_its_settings_through_a_power_cut() {
    // The creation writes and flushes its change within these steps.
    for kill_after in 0..8 {
        for cut_after in 0.. {
            let world = World::new(cut_after);
            let mut server = Server::start(&world, &DIRS).unwrap();
            world.cut_after(kill_after);
            assert!(server.create("t", 2, &[("retention.ms", "5")]).is_err());
            world.kill();
            world.cut_after(cut_after);
            let is_last = Server::spawn(&world, &DIRS).is_ok() && !world.stopped();
            world.power_cut();
            let topic = Server::start(&world, &DIRS).unwrap().topic("t");
            let has_settings = topic.is_none_or(|it| it.configs.iter().any(|(_, to)| to == "5"));
            assert!(has_settings, "killed after {kill_after} steps, and cut after {cut_after}");
            if is_last {
                break;
            }
        }
    }
}
