//! Crash tests of one log. A seeded workload is crashed after every step of the simulated machine,
//! and the log is then recovered and checked.
//!
//! Under every policy, no durably acked record is lost, and none is duplicated or invented. Under a
//! durable policy, no record that a reader saw is lost. A bounded policy loses at most its bound.
//! The recovered log accepts appends and survives a clean restart. By default only a sample of the
//! steps is tried. `RINGLOG_SEED=n` tries all for one seed, and `scripts/crash_sweep.sh` for many.

use std::path::Path;

use crate::support::seeds::{seeds, stride};
use crate::support::{Driver, Stopped, batch, create_topic, log_dir, offset, world};
use ringlog::format::batch::Codec;
use ringlog::format::name::{FileKind, FileState, SegmentFile};
use ringlog::format::snapshot;
use ringlog::io::Errno;
use ringlog::io::Io;
use ringlog::io::sim::{FaultEffect, On, Prng, World};
use ringlog::log::{AppendError, LogConfig, OpenError, TimeQuery};
use ringlog::policy::FlushPolicy;
use ringlog::policy::flush::FlushMethod;
use ringlog::policy::prealloc::Prealloc;
use ringlog::types::{AckLevel, Micros};

/// The time of the record at offset 0, in milliseconds. The time of record n is n more.
const FIRST_TIME: i64 = 1000;

/// The kinds of crash.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
enum Cut {
    Power,
    Kill,
    /// The process is killed, the next one recovers from the page cache, and then the power fails.
    KillServePower,
    /// The power fails, and again during recovery.
    PowerTwice,
}

const CUTS: [Cut; 4] = [Cut::Power, Cut::KillServePower, Cut::PowerTwice, Cut::Kill];

#[derive(Clone, Debug)]
struct Plan {
    policy: FlushPolicy,
    /// The flush policy that the topic gets half way through.
    then: Option<FlushPolicy>,
    /// The share of appends that ask for a durable ack themselves, in thousandths.
    durable_per_mille: u32,
    /// True if segments are rolled, retention runs and records are deleted meanwhile.
    front: bool,
    /// True if the server has recorded how many bytes may be unflushed, and these are fewer than a
    /// segment's.
    window: bool,
    /// The preallocation method, whether to use O_DIRECT, and the flush method. If set, records are
    /// larger.
    ahead: Option<(Prealloc, bool, FlushMethod)>,
    /// True if the log keeps switching its write method.
    switches_write_method: bool,
    /// True if the topic's settings change between appends, and every start has others.
    alters: bool,
}

/// The limit for unflushed bytes in plans with `window`. A single append may be larger.
const UNSETTLED: u64 = 300;
/// The size that no random append exceeds, in bytes.
const APPEND_MAX: u64 = 3_300;

impl Plan {
    fn of(policy: &str, then: Option<&str>, durable_per_mille: u32) -> Plan {
        let parse = |text: &str| text.parse().unwrap();
        let (policy, then) = (parse(policy), then.map(parse));
        let (front, window, ahead, switches_write_method) = (false, false, None, false);
        Plan {
            policy,
            then,
            durable_per_mille,
            front,
            window,
            ahead,
            switches_write_method,
            alters: false,
        }
    }

    fn with_ahead(policy: &str, prealloc: Prealloc, direct: bool, method: FlushMethod) -> Plan {
        Plan { ahead: Some((prealloc, direct, method)), ..Plan::of(policy, None, 200) }
    }

    fn recycles(&self) -> bool {
        self.ahead.is_some_and(|(prealloc, ..)| prealloc == Prealloc::Recycle)
    }

    /// Recycling needs more rounds, until a new segment reuses a deleted file.
    fn rounds(&self) -> u32 {
        if self.recycles() { 20 } else { 6 }
    }

    /// The short sweep omits steps where runs are long, or many plans are alike.
    fn stride(&self) -> usize {
        match self.ahead {
            Some((Prealloc::Recycle, ..)) => 11,
            Some(_) => 4,
            None if self.alters => 4,
            None if self.policy.promises_durable() => 1,
            None => 2,
        }
    }

    fn value_bytes_max(&self) -> u64 {
        if self.ahead.is_some() { 1500 } else { 120 }
    }

    fn with_front(policy: &str) -> Plan {
        Plan { front: true, ..Plan::of(policy, None, 200) }
    }

    fn with_window(policy: &str, then: Option<&str>) -> Plan {
        Plan { window: true, ..Plan::of(policy, then, 200) }
    }

    /// The largest number of unflushed bytes that a server records for these policies.
    fn unflushed_max(&self) -> Option<u64> {
        let max = |policy: FlushPolicy| policy.unflushed_max(UNSETTLED.max(APPEND_MAX));
        let (first, then) = (max(self.policy), self.then.map(max));
        match (self.window, then) {
            (false, _) => None,
            (true, None) => first,
            (true, Some(then)) => first.zip(then).map(|(first, then)| first.max(then)),
        }
    }

    fn start(&self, world: &World, config: LogConfig) -> Result<Driver, OpenError> {
        let config =
            if self.alters { altered(config, &mut Prng::new(world.ops())) } else { config };
        Driver::start_within(world, config, self.unflushed_max())
    }

    fn config(&self) -> LogConfig {
        let Some((prealloc, direct, flush_method)) = self.ahead else { return self.plain_config() };
        LogConfig {
            prealloc,
            direct,
            flush_method,
            segment_bytes: if self.front { 12_288 } else { 30_000 },
            writes_in_flight_max: 4,
            tail_bytes_max: 9000,
            file_delete_delay_ms: 0,
            ..self.plain_config()
        }
    }

    fn plain_config(&self) -> LogConfig {
        LogConfig {
            segment_bytes: match (self.front, self.window) {
                (true, _) => 1100,
                (_, false) => 700,
                // Segments are so large that everything after a torn batch is in the same one.
                (_, true) => 1 << 20,
            },
            unsettled_bytes_max: match self.window {
                true => UNSETTLED,
                false => LogConfig::default().unsettled_bytes_max,
            },
            index_interval_bytes: 100,
            segment_index_bytes: 200,
            flush: self.policy,
            writes_in_flight_max: 2,
            group_bytes_max: 600,
            file_delete_delay_ms: 1,
            ..LogConfig::default()
        }
    }
}

/// Gives random values to the settings that shape segments and indexes. `settings` has the model
/// test for those that remove records.
fn altered(config: LogConfig, prng: &mut Prng) -> LogConfig {
    let mut choose = |values: [u64; 3]| values[prng.below(3) as usize];
    LogConfig {
        segment_bytes: choose([700, 900, 5000]),
        segment_index_bytes: choose([4, 40, 4000]) as usize,
        index_interval_bytes: choose([0, 100, 1 << 20]) as u32,
        segment_ms: choose([1, 20, 1 << 40]) as i64,
        segment_jitter_ms: choose([0, 0, 10]) as i64,
        max_compaction_lag_ms: choose([1, 20, 1 << 40]) as i64,
        compacted: choose([0, 1, 1]) == 1,
        prealloc: AHEAD[choose([0, 0, 1]) as usize],
        ..config
    }
}

/// The model: everything that clients have observed of the log.
#[derive(Clone, Debug, Default)]
struct History {
    created: bool,
    /// The value last assigned to each offset.
    values: Vec<Vec<u8>>,
    /// The length of the log up to the end of each value, in bytes.
    bytes: Vec<u64>,
    /// End offsets of all durable acks, and of all acks.
    durable: i64,
    acked: i64,
    /// Acks at the policy's own level: the end offset, and the time.
    policy_acks: Vec<(i64, Micros)>,
    /// The highest offset that readers saw under a durable policy.
    visible: i64,
    epoch: i32,
    /// The log start after the last acked deletion of records, and the highest one that was ever
    /// asked for.
    deleted: i64,
    start_max: i64,
    /// True if an append or a flush was refused or failed.
    failed: bool,
    /// Number of segments that reuse a recycled file.
    recycled: u64,
}

impl History {
    /// Forgets all offsets from `end` on.
    fn truncate(&mut self, end: i64) {
        self.values.truncate(end as usize);
        self.bytes.truncate(end as usize);
        self.policy_acks.retain(|(acked, _)| *acked <= end);
        self.acked = self.acked.min(end);
    }

    /// Records the new acks. Fails if one reports a failed partition.
    fn note(&mut self, driver: &mut Driver, promises: bool) -> Result<(), Stopped> {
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
fn run_workload(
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

/// Starts a process on the files that are left, and checks its log against the history.
fn recover_and_check(
    world: &World,
    plan: &Plan,
    history: &mut History,
    power: bool,
    what: &str,
) -> Option<Driver> {
    let mut io = world.engine();
    if !history.created && !create_topic(world, &mut io) {
        panic!("{what}: a topic that was not there cannot be created");
    }
    drop(io);
    let policy = plan.then.unwrap_or(plan.policy);
    let config = LogConfig { flush: policy, ..plan.config() };
    let driver = plan.start(world, config);
    let mut driver = driver.unwrap_or_else(|error| panic!("{what}: {error}"));
    assert_eq!(driver.report.damage, vec![], "{what}: a torn tail is no damage");
    let end = driver.log.staged_end().get();
    let start = driver.log.log_start().get();
    assert!(start >= history.deleted, "{what}: deleted before {}, back {start}", history.deleted);
    assert!(start <= history.start_max, "{what}: nobody deleted up to {start}");
    let got = driver.consume(offset(start), 400).unwrap();
    assert_eq!(got.len() as i64, end - start, "{what}: served up to the end");
    for (i, (at, value)) in (start..).zip(&got) {
        assert_eq!(*at, i, "{what}: offsets without a hole or a repeat");
        let sent =
            history.values.get(i as usize).unwrap_or_else(|| panic!("{what}: {at} was never sent"));
        assert_eq!(value, sent, "{what}: what is served at {at}");
    }
    assert!(end >= history.durable, "{what}: durable {} lost, ends at {end}", history.durable);
    assert!(end >= history.visible, "{what}: readers saw {}, now {end}", history.visible);
    if !power {
        assert!(end >= history.acked, "{what}: a kill lost acks: {} of {end}", history.acked);
    }
    check_times(&mut driver, (start, end), what);
    check_names(&driver, what);
    check_bound(plan, history, end, what);
    let unclean = history.epoch > 0 || end > 0;
    if unclean && !driver.report.cuts.is_empty() {
        assert!(driver.log.leader_epoch() > history.epoch, "{what}: the epoch rises at a cut");
    }
    history.truncate(end);
    history.epoch = driver.log.leader_epoch();
    Some(driver)
}

/// Lookups by time find every record, so recovery was right to trust the time indexes.
fn check_times(driver: &mut Driver, (start, end): (i64, i64), what: &str) {
    for at in (start..end).step_by(9) {
        let found = driver.by_time(TimeQuery::AtOrAfter(FIRST_TIME + at)).unwrap();
        assert_eq!(found, Some((offset(at), FIRST_TIME + at)), "{what}: by time");
    }
    let newest = (end > start).then(|| (offset(end - 1), FIRST_TIME + end - 1));
    assert_eq!(driver.by_time(TimeQuery::Max).unwrap(), newest, "{what}: the newest");
}

/// Checks that no file of a deleted segment remains, and that every snapshot parses.
fn check_names(driver: &Driver, what: &str) {
    let names = driver.world.list(log_dir());
    let files: Vec<SegmentFile> =
        names.iter().filter_map(|name| SegmentFile::parse(name)).collect();
    assert!(files.iter().all(|file| file.state == FileState::Live), "{what}: {names:?}");
    let logs = files.iter().filter(|file| file.kind == FileKind::Log);
    assert_eq!(logs.count(), driver.log.segment_count(), "{what}: {names:?}");
    let end = driver.log.staged_end().get();
    for file in &files {
        match file.kind {
            FileKind::Snapshot => {
                let bytes = driver.world.read_file(log_dir().join(file.to_string())).unwrap();
                assert!(snapshot::parse(&bytes).is_ok() && file.offset <= end, "{what}: {file}");
            }
            _ => {
                let log = SegmentFile::live(file.offset, FileKind::Log);
                assert!(files.contains(&log), "{what}: {file} without its log");
            }
        }
    }
}

/// Checks that the loss of records acked at the policy's level is within the policy's bound.
fn check_bound(plan: &Plan, history: &History, end: i64, what: &str) {
    if plan.then.is_some() {
        return;
    }
    let lost: Vec<_> = history.policy_acks.iter().filter(|(acked, _)| *acked > end).collect();
    let (Some((_, first)), Some((last_end, last))) = (lost.first(), lost.last()) else { return };
    let bytes = |end: i64| if end == 0 { 0 } else { history.bytes[end as usize - 1] };
    match plan.policy {
        FlushPolicy::Os => {}
        FlushPolicy::Records(n) => assert!((*last_end - end) as u64 <= n, "{what}: past the bound"),
        FlushPolicy::RecordsOrInterval { records, time } => {
            assert!((*last_end - end) as u64 <= records, "{what}: past the bound");
            assert!(last.since(*first) < time, "{what}: past the bound");
        }
        FlushPolicy::Bytes(n) => {
            assert!(bytes(*last_end) - bytes(end) <= n, "{what}: past the bound");
        }
        FlushPolicy::Interval(time) => assert!(last.since(*first) < time, "{what}: past the bound"),
        FlushPolicy::Each | FlushPolicy::Group { .. } | FlushPolicy::Dsync => {
            panic!("{what}: acked and lost")
        }
    }
}

/// Checks that the log accepts appends and survives two clean restarts.
fn check_still_usable(mut driver: Driver, plan: &Plan, history: &mut History, what: &str) {
    let world = driver.world.clone();
    for i in 0..3 {
        let value = format!("after {what} {i}").into_bytes();
        let ack = driver.append_acked(&batch(&[&value], Codec::None, 5000), AckLevel::Durable);
        let ack = ack.unwrap_or_else(|_| panic!("{what}: stopped"));
        assert_eq!(ack.result, Ok(()), "{what}: {:?}", driver.log);
        assert_eq!(ack.base_offset.get(), history.values.len() as i64, "{what}: goes on");
        history.values.push(value);
    }
    let policy = plan.then.unwrap_or(plan.policy);
    let config = LogConfig { flush: policy, ..plan.config() };
    for _ in 0..2 {
        driver.stop().unwrap_or_else(|_| panic!("{what}: the stop stopped"));
        driver = plan.start(&world, config.clone()).unwrap();
        assert!(driver.report.cuts.is_empty(), "{what}: {:?}", driver.report);
        assert_eq!(driver.report.epoch_rose, None, "{what}: a clean stop leaves records only");
        let start = driver.log.log_start();
        let got: Vec<_> = driver.consume(start, 900).unwrap();
        let got: Vec<_> = got.into_iter().map(|(_, value)| value).collect();
        let kept = &history.values[start.get() as usize..];
        assert_eq!(got, kept, "{what}: clean restarts agree");
    }
}

/// Crashes the same workload after each of its steps. Returns the number of steps.
fn sweep(plan: &Plan, seed: u64) -> usize {
    let mut ready_bytes = 0;
    let steps = {
        let world = world(seed);
        let mut history = History::default();
        run_workload(&world, plan, seed, &mut history).expect("nothing stops the first run");
        println!("{} segments in recycled files", history.recycled);
        assert!(!plan.recycles() || history.recycled > 0, "{plan:?} seed {seed}");
        world.ops()
    };
    for n in (0..steps).step_by(stride(plan.stride())) {
        let mut prng = Prng::new(seed.wrapping_mul(31).wrapping_add(n));
        let cut = CUTS[prng.below(CUTS.len() as u64) as usize];
        let what = format!("{plan:?} seed {seed} step {n} {cut:?}");
        let world = world(seed);
        world.cut_after(n);
        let mut history = History::default();
        let lived = run_workload(&world, plan, seed, &mut history);
        assert_eq!(lived, Err(Stopped), "{what}: the same seed takes the same steps");
        let driver = match cut {
            Cut::Power => {
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
            Cut::Kill => {
                world.kill();
                recover_and_check(&world, plan, &mut history, false, &what)
            }
            Cut::KillServePower => {
                world.kill();
                let mut driver =
                    recover_and_check(&world, plan, &mut history, false, &what).unwrap();
                // Everything that a started log shows as durable must stay.
                history.created = true;
                history.durable = driver.log.durable_end().get();
                driver.tick().unwrap();
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
            Cut::PowerTwice => {
                world.power_cut();
                world.cut_after(1 + prng.below(20));
                let started = plan.start(&world, plan.config());
                drop(started);
                world.power_cut();
                recover_and_check(&world, plan, &mut history, true, &what)
            }
        };
        ready_bytes += driver.as_ref().map_or(0, |driver| driver.report.ready_bytes);
        if n % 3 == 0 {
            check_still_usable(driver.unwrap(), plan, &mut history, &what);
        }
    }
    let is_ahead = plan.ahead.is_some_and(|(prealloc, ..)| prealloc != Prealloc::None);
    assert!(!is_ahead || ready_bytes > 0, "{plan:?}: no cut found space that was made ready");
    steps as usize
}

fn sweep_all(plans: &[Plan]) {
    for plan in plans {
        for seed in seeds(1..2) {
            let cuts = sweep(plan, seed);
            println!("{} then {:?}, seed {seed}: {cuts} cuts", plan.policy, plan.then);
            assert!(cuts > 60, "a workload of {cuts} steps tests little");
        }
    }
}

/// Fails the n-th write or flush, for every n, and then kills the process. The page cache still has
/// the failed bytes, and recovery must not trust it.
fn fail_each(plan: &Plan, seed: u64, on: On) -> u32 {
    for n in 2.. {
        let what = format!("{plan:?} seed {seed} {on:?} {n} fails");
        let world = world(seed);
        world.faults(|faults| faults.plan(on, ".log", n, FaultEffect::Fail(Errno::EIO)));
        let mut history = History::default();
        if run_workload(&world, plan, seed, &mut history).is_ok() {
            return n - 2;
        }
        world.kill();
        let driver = recover_and_check(&world, plan, &mut history, false, &what).unwrap();
        history.durable = history.durable.max(driver.log.durable_end().get());
        world.power_cut();
        let driver = recover_and_check(&world, plan, &mut history, true, &what).unwrap();
        check_still_usable(driver, plan, &mut history, &what);
    }
    unreachable!("some run has no n-th op");
}

#[test]
fn failed_writes_and_flushes_lose_nothing_acked() {
    let mut failed = 0;
    for plan in [Plan::of("each", None, 200), Plan::of("group", None, 200)] {
        for seed in 1..5 {
            failed += fail_each(&plan, seed, On::Fdatasync);
            failed += fail_each(&plan, seed, On::Write);
        }
    }
    println!("{failed} failures");
    assert!(failed > 100, "{failed} failures test little");
}

#[test]
fn each_loses_nothing() {
    sweep_all(&[Plan::of("each", None, 200)]);
}

#[test]
fn group_loses_nothing() {
    sweep_all(&[Plan::of("group", None, 200)]);
}

#[test]
fn group_with_a_linger_loses_nothing() {
    sweep_all(&[Plan::of("group:300us", None, 200)]);
}

#[test]
fn durable_acks_hold_under_os_and_interval() {
    sweep_all(&[Plan::of("os", None, 300), Plan::of("interval:2ms", None, 200)]);
}

#[test]
fn durable_acks_hold_under_bytes_and_records() {
    sweep_all(&[
        Plan::of("bytes:600", None, 200),
        Plan::of("records:5", None, 200),
        Plan::of("records:5,interval:2ms", None, 100),
    ]);
}

#[test]
fn altering_a_policy_flushes_first() {
    sweep_all(&[Plan::of("os", Some("group"), 100), Plan::of("group", Some("os"), 100)]);
}

#[test]
fn recovery_does_not_judge_old_bytes_by_new_settings() {
    let plan = |policy| Plan { alters: true, ..Plan::of(policy, None, 200) };
    sweep_all(&["group", "os"].map(plan));
}

/// The server has recorded a bound on unflushed bytes. In most runs more than that follows the torn
/// batch, and recovery must still classify it as a torn tail, not as damage: for any write order on
/// the disk, and during a policy change.
#[test]
fn a_recorded_window_makes_no_torn_tail_look_like_damage() {
    sweep_all(&[
        Plan::with_window("group", None),
        Plan::with_window("bytes:400", None),
        Plan::with_window("group", Some("bytes:900")),
    ]);
}

/// Rolled segments, retention and deleted records, mixed at random with all the rest.
#[test]
fn the_logs_front_moves_and_nothing_else_is_lost() {
    sweep_all(&[Plan::with_front("group"), Plan::with_front("os"), Plan::with_front("bytes:600")]);
    for seed in 1..4 {
        let plan = Plan::with_front("group");
        for on in [On::Rename, On::SyncDir, On::Unlink] {
            fail_removals(&plan, seed, on);
        }
    }
}

/// The n-th operation of this kind on a segment's files fails. The log that is left has no gap.
fn fail_removals(plan: &Plan, seed: u64, on: On) {
    for n in 1..12 {
        let what = format!("{plan:?} seed {seed} {on:?} {n} fails");
        let world = world(seed);
        world.faults(|faults| faults.plan(on, "/t-0/0", n, FaultEffect::Fail(Errno::EIO)));
        let mut history = History::default();
        let lived = run_workload(&world, plan, seed, &mut history);
        world.power_cut();
        let driver = recover_and_check(&world, plan, &mut history, true, &what).unwrap();
        if lived.is_ok() {
            check_still_usable(driver, plan, &mut history, &what);
        }
    }
}

const AHEAD: [Prealloc; 3] = [Prealloc::None, Prealloc::Fallocate, Prealloc::Zero];

/// O_DIRECT writes lose nothing, with any preallocation method.
#[test]
fn direct_appends_lose_nothing() {
    for prealloc in AHEAD {
        let plans = [("dsync", FlushMethod::Dsync), ("group", FlushMethod::Fdatasync)];
        let more = [("each", FlushMethod::Dsync), ("group", FlushMethod::Dsync)];
        for (policy, method) in plans.into_iter().chain(more) {
            sweep_all(&[Plan::with_ahead(policy, prealloc, true, method)]);
        }
    }
}

/// Plain and RWF_DSYNC writes alternate, with and without preallocation.
#[test]
fn a_log_that_changes_its_way_of_writing_loses_nothing() {
    for (policy, direct) in [("group", true), ("each", true), ("group", false)] {
        let plan = Plan::with_ahead(policy, Prealloc::Zero, direct, FlushMethod::Dsync);
        sweep_all(&[Plan { switches_write_method: true, ..plan }]);
    }
}

#[test]
fn direct_appends_keep_the_weaker_promises_too() {
    let plan = |policy| Plan::with_ahead(policy, Prealloc::Zero, true, FlushMethod::Fdatasync);
    sweep_all(&["os", "bytes:3000", "records:5", "interval:2ms", "group:300us"].map(plan));
}

#[test]
fn space_made_ready_is_never_taken_for_records() {
    for prealloc in [Prealloc::Fallocate, Prealloc::Zero] {
        let plan = |policy| Plan::with_ahead(policy, prealloc, false, FlushMethod::Fdatasync);
        sweep_all(&["group", "each", "dsync", "os", "bytes:3000"].map(plan));
    }
    // Only some appends get preallocated space.
    let auto = Prealloc::Auto { worth_below: 2000 };
    sweep_all(&[Plan::with_ahead("group", auto, false, FlushMethod::Fdatasync)]);
}

/// Segments reuse the files of deleted ones. No crash may resurrect their old records.
#[test]
fn recycled_files_bring_no_old_records_back() {
    for (policy, method) in [
        ("dsync", FlushMethod::Dsync),
        ("group", FlushMethod::Fdatasync),
        ("os", FlushMethod::Fdatasync),
    ] {
        let plan = Plan::with_ahead(policy, Prealloc::Recycle, true, method);
        sweep_all(&[Plan { front: true, ..plan }]);
    }
}

#[test]
fn the_data_directory_is_where_the_tests_think() {
    let world = world(9);
    let mut io = world.engine();
    assert!(create_topic(&world, &mut io));
    assert!(world.read_file(Path::new("/data/t-0/partition.metadata")).is_some());
}
