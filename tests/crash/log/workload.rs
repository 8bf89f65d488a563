//! The seeded workload, and the history of what its clients have observed.

use super::plan::{AHEAD, APPEND_MAX, Plan, altered};
use crate::support::{Driver, Stopped, batch, create_topic};
use ringlog_engine::format::batch::Codec;
use ringlog_engine::io::Io;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{AppendError, LogConfig};
use ringlog_engine::policy::FlushPolicy;
use ringlog_engine::policy::flush::FlushMethod;
use ringlog_wire::types::{AckLevel, Micros};

/// The time of the record at offset 0, in milliseconds. The time of record n is n more.
pub const FIRST_TIME: i64 = 1000;

/// The model: everything that clients have observed of the log.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub created: bool,
    /// The value last assigned to each offset.
    pub values: Vec<Vec<u8>>,
    /// The length of the log up to the end of each value, in bytes.
    pub bytes: Vec<u64>,
    /// End offsets of all durable acks, and of all acks.
    pub durable: i64,
    pub acked: i64,
    /// Acks at the policy's own level: the end offset, and the time.
    pub policy_acks: Vec<(i64, Micros)>,
    /// The highest offset that readers saw under a durable policy.
    pub visible: i64,
    pub epoch: i32,
    /// The log start after the last acked deletion of records, and the highest one that was ever
    /// asked for.
    pub deleted: i64,
    pub start_max: i64,
    /// True if an append or a flush was refused or failed.
    pub failed: bool,
    /// Number of segments that reuse a recycled file.
    pub recycled: u64,
}

impl History {
    /// Forgets all offsets from `end` on.
    pub fn truncate(&mut self, end: i64) {
        self.values.truncate(end as usize);
        self.bytes.truncate(end as usize);
        self.policy_acks.retain(|(acked, _)| *acked <= end);
        self.acked = self.acked.min(end);
    }

    /// Records the new acks. Fails if one reports a failed partition.
    pub fn note(&mut self, driver: &mut Driver, promises: bool) -> Result<(), Stopped> {
        for ack in driver.acks.drain(..) {
            if ack.result.is_err() {
                self.failed = true;
                continue;
            }
            let (base, records) = (ack.base_offset.get(), ack.waiter.0 & 0xff);
            let end = base + records as i64;
            self.acked = self.acked.max(end);
            if ack.level == AckLevel::Durable {
                self.durable = self.durable.max(end);
            }
            if ack.waiter.0 & 0x100 != 0 {
                self.policy_acks.push((end, ack.stamps.settled));
            }
        }
        if promises {
            self.visible = self.visible.max(driver.log.high_watermark().get());
        }
        self.epoch = self.epoch.max(driver.log.leader_epoch());
        self.recycled = self.recycled.max(driver.log.counters().segments_recycled);
        if self.failed { Err(Stopped) } else { Ok(()) }
    }
}

/// One run from the creation of the log on. Ends early when the simulated machine stops.
pub fn run_workload(
    world: &World,
    plan: &Plan,
    seed: u64,
    history: &mut History,
) -> Result<(), Stopped> {
    let mut prng = Prng::new(seed ^ 0x5eed);
    let mut io = world.engine();
    if !create_topic(world, &mut io) {
        return Err(Stopped);
    }
    history.created = true;
    drop(io);
    let mut config = plan.config();
    for part in 0..2 {
        let mut driver = plan.start(world, config.clone()).map_err(|_| Stopped)?;
        if plan.alters {
            // Without a checkpoint, recovery knows only the log's current settings.
            driver.checkpoint()?;
        }
        append_some(&mut driver, plan, &mut prng, history, config.flush)?;
        if part == 0 {
            if let Some(policy) = plan.then {
                alter(&mut driver, policy, history, config.flush)?;
                config.flush = policy;
            }
            append_some(&mut driver, plan, &mut prng, history, config.flush)?;
            driver.stop()?;
        }
    }
    Ok(())
}

fn alter(
    driver: &mut Driver,
    policy: FlushPolicy,
    history: &mut History,
    old: FlushPolicy,
) -> Result<(), Stopped> {
    let waiter = driver.waiter();
    driver.log.set_policy(policy, waiter, driver.io.now());
    while driver.ack_of(waiter).is_none() {
        driver.tick()?;
        driver.acks.retain(|ack| ack.waiter == waiter || ack.result.is_ok());
    }
    let at = driver.acks.iter().position(|ack| ack.waiter == waiter).unwrap();
    let ack = driver.acks.remove(at);
    history.durable = history.durable.max(ack.base_offset.get());
    history.note(driver, old.promises_durable() || policy.promises_durable())
}

fn append_some(
    driver: &mut Driver,
    plan: &Plan,
    prng: &mut Prng,
    history: &mut History,
    policy: FlushPolicy,
) -> Result<(), Stopped> {
    let promises = policy.promises_durable();
    for round in 0..plan.rounds() {
        for _ in 0..1 + prng.below(3) {
            append_one(driver, plan, prng, history)?;
        }
        if plan.front {
            move_front(driver, plan, prng, history)?;
        }
        if plan.alters {
            driver.log.set_config(altered(plan.config(), prng));
        }
        if plan.switches_write_method {
            let prealloc = AHEAD[prng.below(3) as usize];
            let flush_method = [FlushMethod::Fdatasync, FlushMethod::Dsync][prng.below(2) as usize];
            let config = driver.log.config().clone();
            driver.log.set_config(LogConfig { prealloc, flush_method, ..config });
        }
        driver.tick()?;
        history.note(driver, promises)?;
        match prng.below(6) {
            0 => drop(driver.flush_counted()),
            1 => {
                let seen = driver.consume(driver.log.log_start(), 500)?;
                assert!(seen.len() <= history.values.len());
            }
            2 | 3 => {
                driver.settle()?;
                history.note(driver, promises)?;
            }
            _ => {}
        }
        if round % 2 == 1 {
            driver.checkpoint()?;
        }
    }
    driver.settle()?;
    history.note(driver, promises)
}

/// Rolls a segment, runs retention or deletes records.
fn move_front(
    driver: &mut Driver,
    plan: &Plan,
    prng: &mut Prng,
    history: &mut History,
) -> Result<(), Stopped> {
    match prng.below(4) {
        0 => drop(driver.log.roll(driver.io.wall_ms())),
        1 | 2 => {
            let retention_bytes = [0, 700, 1500][prng.below(3) as usize];
            let flush = driver.log.config().flush;
            driver.log.set_config(LogConfig { retention_bytes, flush, ..plan.config() });
            driver.log.retain(driver.io.wall_ms());
            history.start_max = history.values.len() as i64;
        }
        _ => {
            let (start, high) = (driver.log.log_start(), driver.log.high_watermark());
            let before = start.get() + prng.below(1 + high.since(start) as u64) as i64;
            let waiter = driver.waiter();
            history.start_max = history.start_max.max(before);
            driver.log.delete_records(before, waiter, driver.io.now()).unwrap();
            driver.save_start()?;
            let at = driver.acks.iter().position(|ack| ack.waiter == waiter).expect("saved");
            let ack = driver.acks.remove(at);
            assert_eq!(ack.result, Ok(()));
            history.deleted = history.deleted.max(ack.base_offset.get());
        }
    }
    Ok(())
}

fn append_one(
    driver: &mut Driver,
    plan: &Plan,
    prng: &mut Prng,
    history: &mut History,
) -> Result<(), Stopped> {
    let (level, own) = match prng.per_mille(plan.durable_per_mille) {
        true => (AckLevel::Durable, false),
        false => (AckLevel::Policy, true),
    };
    let mut bytes = Vec::new();
    let (mut values, mut lens) = (Vec::new(), Vec::new());
    let batches_max = if plan.window { 6 } else { 2 };
    for _ in 0..1 + prng.below(batches_max) {
        let count = 1 + prng.below(3);
        let batch_values: Vec<Vec<u8>> = (0..count)
            .map(|i| {
                let at = history.values.len() + values.len() + i as usize;
                let mut value = format!("{at}-{:08x}-", prng.draw() as u32).into_bytes();
                value.resize(value.len() + prng.below(plan.value_bytes_max()) as usize, b'.');
                value
            })
            .collect();
        let refs: Vec<&[u8]> = batch_values.iter().map(Vec::as_slice).collect();
        let at = history.values.len() + values.len();
        let one = batch(&refs, Codec::None, FIRST_TIME + at as i64);
        // An append that is larger than a segment is refused, so it would test nothing here.
        if !bytes.is_empty() && (bytes.len() + one.len()) as u64 > plan.config().segment_bytes {
            break;
        }
        lens.extend(std::iter::repeat_n(0, batch_values.len() - 1));
        lens.push(one.len() as u64);
        bytes.extend(one);
        values.extend(batch_values);
    }
    let flags = values.len() as u64 | if own { 0x100 } else { 0 };
    assert!(plan.ahead.is_some() || bytes.len() as u64 <= APPEND_MAX);
    let staged = loop {
        match driver.append_flagged(&bytes, level, flags) {
            Ok(staged) => break staged,
            Err(AppendError::Backpressure) => driver.tick()?,
            Err(_) => {
                history.failed = true;
                return Err(Stopped);
            }
        }
    };
    assert_eq!(staged.base_offset.get(), history.values.len() as i64, "offsets follow on");
    let mut behind = history.bytes.last().copied().unwrap_or(0);
    for (value, len) in values.into_iter().zip(lens) {
        behind += len;
        history.values.push(value);
        history.bytes.push(behind);
    }
    Ok(())
}
