//! Crash tests with idempotent producers. A seeded run is crashed after every step, and the
//! producers resend their unacked batches. Each record must be in the log exactly once, in its
//! producer's order.
//!
//! `RINGLOG_SEED=n` replays one seed.

use std::collections::VecDeque;

use crate::support::seeds::seeds;
use crate::support::{Driver, Stopped, create_topic, offset, sequenced, world};
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{AppendError, LogConfig, Waiter};
use ringlog_wire::types::{AckLevel, Micros};

const BATCHES: usize = 14;
/// Batches that one producer keeps in flight. Kafka would remember fewer.
const PIPELINE: usize = 8;

/// A producer on another machine, which does not crash.
struct Sender {
    id: i64,
    /// The first sequence number. One producer starts near the wrap-around.
    begin: i32,
    acked: usize,
    /// Batches sent since the last start, in order. `None` if the server has said that the batch is
    /// stored.
    under_way: VecDeque<Option<Waiter>>,
}

impl Sender {
    fn batch(&self, number: usize) -> Vec<u8> {
        let values: Vec<String> =
            (0..2).map(|record| format!("{} {}", self.id, 2 * number + record)).collect();
        let values: Vec<&[u8]> = values.iter().map(|value| value.as_bytes()).collect();
        // Old timestamps, as in a backfill, must not expire the producer.
        sequenced(self.id, 0, self.sequence(number), &values, 1000)
    }

    fn sequence(&self, number: usize) -> i32 {
        ((i64::from(self.begin) + 2 * number as i64) % (1 << 31)) as i32
    }

    fn send(&mut self, driver: &mut Driver) {
        let number = self.acked + self.under_way.len();
        if self.under_way.len() == PIPELINE || number == BATCHES {
            return;
        }
        match driver.append(&self.batch(number), AckLevel::Durable) {
            Ok((waiter, _)) => self.under_way.push_back(Some(waiter)),
            Err(AppendError::OutOfOrder { next, is_current: true, first, .. }) => {
                let ahead = next.wrapping_sub(first) & i32::MAX;
                assert!((2..1000).contains(&ahead), "{first} where {next} is due: acked, and lost");
                self.under_way.push_back(None);
            }
            // A log without records takes only sequence 0, so the other producer has to begin.
            Err(AppendError::OutOfOrder { next: 0, .. }) if number == 0 && self.begin != 0 => {}
            Err(refusal) => panic!("producer {}: {refusal}", self.id),
        }
    }

    fn take(&mut self, waiter: Waiter) {
        let Some(at) = self.under_way.iter().position(|one| *one == Some(waiter)) else { return };
        let skipped = self.under_way.drain(..=at).rev().skip(1);
        assert!(skipped.into_iter().all(|one| one.is_none()), "acks out of order");
        self.acked += at + 1;
    }
}

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 600,
        group_bytes_max: 400,
        producer_expiration_ms: 1_000,
        ..LogConfig::default()
    }
}

/// Sends until everything is acked or the simulated machine stops.
fn run_workload(world: &World, senders: &mut [Sender], prng: &mut Prng) -> Result<(), Stopped> {
    senders.iter_mut().for_each(|sender| sender.under_way.clear());
    let mut driver = Driver::start(world, config()).map_err(|_| Stopped)?;
    let stop_at = prng.below(40);
    for turn in 0.. {
        for sender in senders.iter_mut() {
            (0..prng.below(4)).for_each(|_| sender.send(&mut driver));
        }
        driver.poll()?;
        driver.world.advance(Micros(prng.below(300)));
        for ack in std::mem::take(&mut driver.acks) {
            ack.result.map_err(|_| Stopped)?;
            senders.iter_mut().for_each(|sender| sender.take(ack.waiter));
        }
        if prng.below(8) == 0 {
            driver.checkpoint()?;
        }
        if senders.iter().all(|sender| sender.acked == BATCHES) {
            return driver.stop();
        }
        if turn == stop_at {
            // A clean stop in the middle. Requests that fail because of it are sent again, too.
            return driver.stop().and(Err(Stopped));
        }
        assert!(turn < 10_000, "acks that never come");
    }
    Ok(())
}

fn recover_and_check(world: &World, what: &str) {
    let mut driver = Driver::start(world, config()).unwrap();
    let got = driver.consume(offset(0), 4000).unwrap();
    assert!(got.iter().map(|(at, _)| *at).eq(0..got.len() as i64), "{what}: offsets");
    for id in [3, 4] {
        let mine: Vec<String> = got
            .iter()
            .map(|(_, value)| String::from_utf8(value.clone()).unwrap())
            .filter_map(|value| Some(value.strip_prefix(&format!("{id} "))?.to_string()))
            .collect();
        let sent: Vec<String> = (0..2 * BATCHES).map(|number| number.to_string()).collect();
        assert_eq!(mine, sent, "{what}: producer {id}");
    }
}

#[test]
fn each_record_is_stored_once_and_in_order_wherever_the_run_stops() {
    for seed in seeds(0..4) {
        for cut in 0.. {
            let what = format!("seed {seed}, cut {cut}");
            let (world, mut prng) = (world(seed), Prng::new(seed));
            let mut io = world.engine();
            create_topic(&world, &mut io);
            drop(io);
            let mut senders = [(3, 0), (4, i32::MAX - 9)].map(|(id, begin)| Sender {
                id,
                begin,
                acked: 0,
                under_way: VecDeque::new(),
            });
            world.cut_after(cut);
            let mut cuts = 0;
            while run_workload(&world, &mut senders, &mut prng).is_err() {
                if world.stopped() {
                    cuts += 1;
                    match (seed + cuts) % 3 {
                        0 => world.kill(),
                        _ => world.power_cut(),
                    }
                    if cuts < 3 {
                        // The next stop may also come during recovery.
                        world.cut_after(prng.below(1 + cut));
                    }
                }
            }
            if world.stopped() {
                world.power_cut();
            }
            world.cut_after(1 << 40);
            recover_and_check(&world, &what);
            if cuts == 0 {
                break;
            }
        }
    }
}
