//! A log finds out by its own traffic which way of writing suits the disk, whatever was measured
//! before. The disk is simulated, and each test says what makes its flushes slow.

use crate::support::{Driver, batch, world};
use ringlog::format::batch::Codec;
use ringlog::io::sim::Order;
use ringlog::io::{Io, Op, Tag, WriteHow};
use ringlog::log::{LogConfig, OpSink};
use ringlog::policy::ahead::Prealloc;
use ringlog::policy::flush::FlushMethod;
use ringlog::types::AckLevel;

/// The time that a flush takes, in microseconds.
#[derive(Copy, Clone)]
struct FlushCosts {
    always: u64,
    /// The file has grown since the last flush.
    growth: u64,
    /// For each block of zeros that was written since the last flush.
    zeros: u64,
    /// A write that is durable by itself takes this long.
    durable_write: u64,
}

/// One producer that waits for each ack, and the disk under its log.
struct Load {
    driver: Driver,
    sink: OpSink,
    costs: FlushCosts,
    /// The file has been written up to here.
    written: u64,
    has_grown: bool,
    zeros: u64,
    /// Blocks of zeros that were written in all.
    all_zeros: u64,
    durable_writes: u64,
}

impl Load {
    fn new(config: LogConfig, costs: FlushCosts) -> Load {
        let world = world(1);
        world.faults(|faults| faults.order = Order::Fifo);
        let (driver, sink) = (Driver::fresh(&world, config), OpSink::new());
        let (written, has_grown, zeros, all_zeros, durable_writes) = (0, false, 0, 0, 0);
        Load { driver, sink, costs, written, has_grown, zeros, all_zeros, durable_writes }
    }

    /// Notes what an operation does to the file, and sets the time that the next flush takes.
    fn look_at(&mut self, op: &Op) {
        if let Op::Write { pos, bufs, how, .. } = op {
            let end = pos + bufs.len() as u64;
            match how {
                WriteHow::Ahead => self.zeros += bufs.len() as u64 / 4096,
                _ => self.has_grown |= end > self.written,
            }
            self.written = self.written.max(end);
            if *how == WriteHow::Durable {
                let us = self.costs.durable_write;
                self.driver.world.faults(|faults| faults.fdatasync_us = us);
                self.durable_writes += 1;
            }
        }
        if let Op::Fdatasync { .. } = op {
            let FlushCosts { always, growth, zeros, .. } = self.costs;
            let us = always + growth * u64::from(self.has_grown) + zeros * self.zeros;
            self.driver.world.faults(|faults| faults.fdatasync_us = us);
            self.all_zeros += self.zeros;
            (self.has_grown, self.zeros) = (false, 0);
        }
    }

    fn append(&mut self, bytes: &[u8]) {
        self.driver.append(bytes, AckLevel::Durable).unwrap();
        while self.driver.acks.is_empty() {
            let now = self.driver.io.now();
            while self.driver.log.has_work() || self.driver.log.next_deadline() <= now {
                self.driver.log.plan(now, &mut self.sink);
                for (tag, op) in std::mem::take(&mut self.sink).drain() {
                    self.look_at(&op);
                    self.driver.io.submit(op, Tag(u64::from(tag.0))).expect("room in the queue");
                }
            }
            self.driver.tick().unwrap();
        }
        self.driver.acks.drain(..).for_each(|ack| ack.result.unwrap());
    }

    /// Appends so many batches of 4 KiB. Returns the number of blocks of zeros and the number of
    /// durable writes meanwhile.
    fn run(&mut self, appends: usize) -> (u64, u64) {
        let before = (self.all_zeros, self.durable_writes);
        let bytes = batch(&[&[7; 4000]], Codec::None, 0);
        (0..appends).for_each(|_| self.append(&bytes));
        (self.all_zeros - before.0, self.durable_writes - before.1)
    }
}

const NO_COSTS: FlushCosts = FlushCosts { always: 0, growth: 0, zeros: 0, durable_write: 0 };
const BELOW_ALL: Prealloc = Prealloc::Auto { worth_below: u64::MAX };
const BELOW_NONE: Prealloc = Prealloc::Auto { worth_below: 0 };

#[test]
fn zeros_lie_ahead_where_growth_makes_flushes_slow() {
    for direct in [false, true] {
        let config = LogConfig { prealloc: BELOW_NONE, direct, ..LogConfig::default() };
        let mut load =
            Load::new(config, FlushCosts { always: 4000, growth: 4000, zeros: 20, ..NO_COSTS });
        assert_eq!(load.run(2000).0, 0, "the first choice");
        load.run(6000);
        assert!(load.run(1000).0 > 500, "direct: {direct}");
    }
}

#[test]
fn no_zeros_lie_ahead_where_they_cost_more_than_they_give() {
    for direct in [false, true] {
        let config = LogConfig { prealloc: BELOW_ALL, direct, ..LogConfig::default() };
        let mut load =
            Load::new(config, FlushCosts { always: 4000, growth: 1000, zeros: 4000, ..NO_COSTS });
        assert!(load.run(2000).0 > 1000, "the first choice");
        load.run(6000);
        assert_eq!(load.run(1000).0, 0, "direct: {direct}");
    }
}

/// Trials take place under the first load. The second one must not have to wait for the next trial.
#[test]
fn the_choice_of_zeros_follows_a_new_load_at_once_also_after_a_trial() {
    let [small, large] = [4000, 200_000].map(|len| batch(&[&vec![7; len]], Codec::None, 0));
    for (first, second, wants_zeros) in [(&small, &large, false), (&large, &small, true)] {
        let prealloc = Prealloc::Auto { worth_below: 32 << 10 };
        let costs = FlushCosts { always: 20_000, growth: 8000, zeros: 1000, ..NO_COSTS };
        let mut load = Load::new(LogConfig { prealloc, ..LogConfig::default() }, costs);
        let until_a_trial_is_over = if wants_zeros { 1300 } else { 5000 };
        (0..until_a_trial_is_over).for_each(|_| load.append(first));
        (0..30).for_each(|_| load.append(second));
        let before = load.all_zeros;
        (0..200).for_each(|_| load.append(second));
        assert_eq!(load.all_zeros > before, wants_zeros);
    }
}

#[test]
fn writes_are_durable_by_themselves_where_that_is_faster() {
    for (durable_write, first) in [(3000, FlushMethod::Fdatasync), (6000, FlushMethod::Dsync)] {
        let config = LogConfig {
            direct: true,
            flush_method: first,
            may_change_flush_method: true,
            ..LogConfig::default()
        };
        let mut load = Load::new(config, FlushCosts { always: 4500, durable_write, ..NO_COSTS });
        assert_eq!(load.run(1000).1 > 0, first == FlushMethod::Dsync, "the first choice");
        load.run(7000);
        assert_eq!(load.run(1000).1 > 0, first == FlushMethod::Fdatasync, "from {first:?}");
    }
}

/// Sixteen producers append again as soon as they get their acks. The first flush covers one half
/// of them while the other half waits for the next one.
#[test]
fn all_producers_share_each_flush_of_a_slow_disk() {
    let world = world(1);
    world.faults(|faults| (faults.order, faults.fdatasync_us) = (Order::Fifo, 4000));
    let mut driver = Driver::fresh(&world, LogConfig::default());
    let bytes = batch(&[&[7; 4000]], Codec::None, 0);
    let append = |driver: &mut Driver| {
        driver.append(&bytes, AckLevel::Durable).unwrap();
    };
    (0..8).for_each(|_| append(&mut driver));
    while driver.log.counters().flushes == 0 {
        driver.tick().unwrap();
    }
    (0..8).for_each(|_| append(&mut driver));
    let mut acks_a_flush = Vec::new();
    while acks_a_flush.len() < 8000 {
        driver.tick().unwrap();
        let answered = driver.acks.drain(..).len();
        if answered > 0 {
            acks_a_flush.push(answered);
            // The log plans its next flush before anybody is back.
            driver.submit();
        }
        (0..answered).for_each(|_| append(&mut driver));
    }
    assert_eq!((acks_a_flush[0], &acks_a_flush[2..100]), (8, &[16; 98][..]));
    assert!(acks_a_flush[7000..].iter().sum::<usize>() > 15 * 1000);
}
