//! Transactions in logs that use the journal. The test takes the coordinator's place, and calls the
//! logs directly. `RINGLOG_SEED=n` begins with seed n, and `RINGLOG_SEEDS=n` runs at least n.

use std::panic::{AssertUnwindSafe, catch_unwind};

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::Waiter;
use ringlog_wire::protocol::aborted::{AbortedRequest, AbortedResponse};
use ringlog_wire::protocol::api::Message;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Isolation, Parts};
use ringlog_wire::protocol::topics::AlterRequest;
use ringlog_wire::types::Micros;

use super::POLICIES;
use super::server::{Server, tiny_journal};
use crate::support::history::{Entry, History, without_aborted};
use crate::support::offset;
use crate::support::seeds::env_number;
use crate::support::simulated::Crashed;
use crate::support::txn_load::TxnLoad;

const PARTITIONS: usize = 2;
const PROCESSES: usize = 5;
/// The shard drops the acks for this waiter.
const NOBODY: Waiter = Waiter(u64::MAX);

struct Simulation {
    world: World,
    prng: Prng,
    /// Each partition's load, and its durable offset.
    loads: Vec<(TxnLoad, i64)>,
    /// The starts that have recovered batches which only the journal had.
    replays: u64,
}

impl Simulation {
    fn run(&mut self) {
        let before = self.bytes_in_segments();
        let journal = tiny_journal([0, usize::MAX][self.prng.below(2) as usize]);
        let mut server = Server::start(&self.world, 1, journal).unwrap();
        self.replays += u64::from(self.bytes_in_segments() > before);
        assert!(self.serve(&mut server).is_ok() || self.world.stopped());
        self.world.faults(|faults| faults.forget_plans());
        if self.prng.below(4) == 0 { self.world.kill() } else { self.world.power_cut() }
    }

    fn bytes_in_segments(&self) -> usize {
        let names = self.world.list("/data/t-0").into_iter().filter(|name| name.ends_with(".log"));
        names.map(|name| self.world.read_file(format!("/data/t-0/{name}")).unwrap().len()).sum()
    }

    fn serve(&mut self, server: &mut Server) -> Result<(), Crashed> {
        if server.partitions.is_empty() {
            server.create(PARTITIONS as u32, ["2000", "1000000"][self.prng.below(2) as usize])?;
        }
        for (partition, (load, durable)) in self.loads.iter_mut().enumerate() {
            let end = server.on_log(partition, |log| log.staged_end().get());
            assert!(
                end >= *durable,
                "t-{partition} was durable up to {durable}, and ends at {end}"
            );
            load.recovered(end);
        }
        (0..PARTITIONS).try_for_each(|partition| self.read(server, partition))?;
        if self.prng.below(2) == 0 {
            self.world.cut_after(20 + self.prng.below(100));
        }
        for _ in 0..120 {
            self.act(server)?;
            for (partition, (load, durable)) in self.loads.iter_mut().enumerate() {
                server.on_log(partition, |log| {
                    load.check(log);
                    *durable = log.durable_end().get();
                });
            }
        }
        if self.prng.below(4) == 0 { server.stop() } else { Ok(()) }
    }

    fn act(&mut self, server: &mut Server) -> Result<(), Crashed> {
        let partition = self.prng.below(PARTITIONS as u64) as usize;
        match self.prng.below(200) {
            0 => {
                let policy = POLICIES[self.prng.below(POLICIES.len() as u64) as usize];
                let changes = vec![("flush.policy", Some(policy))];
                server.call_control(&AlterRequest { name: "t", changes })?;
            }
            1 => {
                let is_journal = self.prng.below(4) == 0;
                let (file, errno) =
                    if is_journal { (".journal", Errno::EIO) } else { (".log", Errno::ENOSPC) };
                self.world.faults(|faults| faults.fail_write(file, 1, errno));
            }
            2 => _ = server.control.checkpoint(),
            3..=6 => self.world.advance(Micros::from_ms(self.prng.below(600))),
            7..=12 => self.read(server, partition)?,
            13..=99 => server.step()?,
            _ => {
                server.on_log(partition, |log| self.loads[partition].0.offer(log, NOBODY));
            }
        }
        Ok(())
    }

    /// Reads as a `read_committed` consumer. With write-behind, the newest batches are in no file.
    fn read(&mut self, server: &mut Server, partition: usize) -> Result<(), Crashed> {
        let (handle, mut fetched) = (server.partitions[partition].0, Vec::new());
        while History(&fetched).end() < server.on_log(partition, |log| log.last_stable().get()) {
            let (offset, max_bytes) = (History(&fetched).end(), 1500);
            let parts = [FetchPart { handle, offset, last_epoch: -1, max_bytes }];
            let (isolation, parts) = (Isolation::ReadCommitted, Parts::List(&parts));
            let request = FetchRequest {
                max_bytes,
                min_bytes: 0,
                max_wait_ms: 0,
                isolation,
                may_defer: false,
                parts,
            };
            let body = server.call_shard(partition, &request)?;
            let more = Entry::decode_all(FetchResponse::parse(&body).unwrap().parts[0].bytes);
            assert!(!more.is_empty(), "a consumer is stuck at offset {offset}");
            fetched.extend(more);
        }
        let high = server.on_log(partition, |log| log.high_watermark().get());
        let body = server.call_shard(partition, &AbortedRequest { handle, from: offset(0) })?;
        let aborted = AbortedResponse::parse(&body).unwrap().transactions;
        let aborted: Vec<_> =
            aborted.iter().map(|txn| (txn.producer_id, txn.first.get())).collect();
        let wanted = self.loads[partition].0.before(high).committed();
        assert_eq!(without_aborted(&fetched, &aborted), wanted, "t-{partition}");
        Ok(())
    }
}

#[test]
fn read_committed_equals_the_model_when_markers_go_through_the_journal() {
    const MIN_REPLAYS: u64 = 8;
    let (first, mut replays) = (env_number("RINGLOG_SEED").unwrap_or(0), 0);
    let end = first + env_number("RINGLOG_SEEDS").unwrap_or(24);
    // A replay is rare. The default seeds have enough, but a chosen range may need extending.
    let extension = if env_number("RINGLOG_SEED").is_some() { 100 } else { 0 };
    for seed in first..end + extension {
        if seed >= end && replays >= MIN_REPLAYS {
            break;
        }
        let world = World::new(seed);
        let load = |partition| (TxnLoad::new(&world, seed << 8 | partition), 0);
        let loads = (0..PARTITIONS as u64).map(load).collect();
        let mut simulation = Simulation { world, prng: Prng::new(!seed), loads, replays: 0 };
        let run = AssertUnwindSafe(|| (0..PROCESSES).for_each(|_| simulation.run()));
        assert!(catch_unwind(run).is_ok(), "seed {seed} fails");
        replays += simulation.replays;
    }
    assert!(replays >= MIN_REPLAYS, "only {replays} starts have needed the journal");
}
