//! A model test: whatever happens to the partitions, a session tells its consumer the same as
//! sessionless fetches do, and its fetch waits only while those would wait, too.

use std::collections::BTreeMap;

use ringlog_engine::io::sim::Prng;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;
use ringlog_wire::types::Micros;

use super::consumer::{BY_ID, BY_NAME, Consumer, Fetched, Reply};
use super::{Broker, Key, Setup};
use crate::support::written::log_with_transactions;

const SEEDS: u64 = 8;
const STEPS: usize = 300;
const TOPICS: [&str; 3] = ["a", "b", "c"];
const POLICIES: [&str; 5] = ["group", "os", "interval:3ms", "each", "dsync"];
const RETENTION_INTERVAL: Micros = Micros(300_000_000);

fn pick<T: Copy>(prng: &mut Prng, items: &[T]) -> T {
    items[prng.below(items.len() as u64) as usize]
}

/// A consumer with a session, and all that it knows.
struct Reader {
    consumer: Consumer,
    /// The latest state that any response has reported, for each partition of the session.
    known: BTreeMap<Key, FetchedPartition>,
    /// The `min_bytes` of the fetch that has no response yet.
    in_flight: Option<i32>,
}

impl Reader {
    fn send(&mut self) {
        self.consumer.send();
        self.known.retain(|key, _| self.consumer.sent.contains_key(key));
        self.in_flight = Some(self.consumer.template.min_bytes);
    }

    fn learn(&mut self, reply: &Reply) {
        assert_eq!(reply.error, Code::NONE);
        self.in_flight = None;
        for Fetched { key, status, .. } in &reply.partitions {
            self.known
                .insert(*key, FetchedPartition { aborted_transactions: None, ..status.clone() });
        }
    }

    /// Takes a response if there is one, and mostly deals with its errors.
    fn poll(&mut self, prng: &mut Prng) {
        let Some(reply) = self.consumer.poll() else { return };
        self.learn(&reply);
        self.consumer.consume(&reply);
        reply
            .partitions
            .iter()
            .filter(|_| prng.below(4) > 0)
            .for_each(|one| self.handle_error(one));
    }

    fn handle_error(&mut self, Fetched { key, status, .. }: &Fetched) {
        match status.error_code {
            Code::NONE => {}
            Code::OFFSET_OUT_OF_RANGE => {
                self.consumer.assign(*key).fetch_offset = status.log_start_offset;
            }
            error => {
                assert_ne!(key.topic, "steady", "{error}");
                self.consumer.unassign(*key);
            }
        }
    }

    fn fetch_at_random(&mut self, prng: &mut Prng) {
        let template = &mut self.consumer.template;
        template.max_bytes = pick(prng, &[0, 400, 1 << 20, 1 << 20]);
        template.min_bytes = pick(prng, &[0, 1, 1, 1, 600, 2_000]);
        template.max_wait_ms = pick(prng, &[0, 2, 300_000, 300_000]);
        template.isolation_level ^= i8::from(prng.below(20) == 0);
        self.send();
    }

    /// Reads all records and deals with all errors, then sends a fetch that may wait.
    fn catch_up_and_wait(&mut self, broker: &mut Broker, prng: &mut Prng) {
        loop {
            self.send();
            let reply = self.consumer.receive(broker);
            self.learn(&reply);
            if reply.partitions.is_empty() {
                break;
            }
            reply.partitions.iter().for_each(|one| self.handle_error(one));
        }
        self.consumer.template.min_bytes = pick(prng, &[1, 1, 600]);
        self.consumer.template.max_wait_ms = 300_000;
        self.send();
    }

    /// Continues on a new connection. A response that is under way gets lost.
    fn reconnect(&mut self, broker: &mut Broker, prng: &mut Prng) {
        self.consumer.wire = broker.served.connect();
        if self.in_flight.take().is_some() || prng.coin() {
            self.consumer.template.session_epoch = 0;
        }
    }

    /// Returns the reply of a sessionless fetch at the session's positions.
    fn expected(&self, broker: &mut Broker) -> Reply {
        let mut oracle = Consumer::new(broker, self.consumer.version, &[]);
        oracle.positions = self.consumer.sent.clone();
        oracle.template.session_epoch = -1;
        oracle.template.isolation_level = self.consumer.template.isolation_level;
        oracle.fetch(broker)
    }

    /// The broker must have settled. Returns true if the reader's fetch was waiting.
    fn check(&mut self, broker: &mut Broker, prng: &mut Prng) -> bool {
        self.poll(prng);
        if self.in_flight.is_some()
            && let Some(reply) = self.consumer.wait(broker)
        {
            self.learn(&reply);
        }
        // The next fetch supersedes one that waits, from another connection.
        let superseded = self.in_flight.map(|min_bytes| {
            let expected = self.expected(broker);
            let bytes: usize = expected.partitions.iter().map(|one| one.records.len()).sum();
            let has_error = expected.errors().iter().any(|(_, error)| *error != Code::NONE);
            assert!(bytes < min_bytes as usize && !has_error, "it hangs on {expected:?}");
            std::mem::replace(&mut self.consumer.wire, broker.served.connect())
        });
        (self.consumer.template.max_wait_ms, self.consumer.template.max_bytes) = (0, i32::MAX);
        self.send();
        let reply = self.consumer.wait(broker).expect("a fetch that must not wait");
        self.learn(&reply);
        for Fetched { key, status, records } in self.expected(broker).partitions {
            let state = FetchedPartition { aborted_transactions: None, ..status.clone() };
            assert_eq!(self.known.get(&key), Some(&state), "{key:?}");
            if !records.is_empty() {
                assert!(reply.partitions.contains(&Fetched { key, status, records }), "{key:?}");
            }
        }
        self.consumer.consume(&reply);
        superseded.is_some()
    }
}

struct Model {
    prng: Prng,
    broker: Broker,
    readers: Vec<Reader>,
    waits_checked: u64,
    records_compacted: u64,
}

impl Model {
    fn new(seed: u64) -> Model {
        let mut broker = Broker::new(seed, Setup::default());
        let log = &mut broker.settings.log;
        (log.segment_bytes, log.retention_ms, log.sealed_files_max) = (700, -1, 1);
        log.tail_batches_max = [0, 1, 64][seed as usize % 3];
        broker.served.world.faults(|faults| faults.is_resident = seed.is_multiple_of(2));
        broker.add_partitions("steady", 1);
        broker.add_partition_with("a", log_with_transactions());
        TOPICS.into_iter().for_each(|topic| _ = broker.add_partitions(topic, 2));
        let keys = broker.keys();
        let readers = [BY_NAME, BY_ID, BY_ID].map(|version| Reader {
            consumer: Consumer::new(&mut broker, version, &keys),
            known: BTreeMap::new(),
            in_flight: None,
        });
        let (prng, readers) = (Prng::new(seed), readers.into());
        Model { prng, broker, readers, waits_checked: 0, records_compacted: 0 }
    }

    fn change_broker(&mut self) {
        let Model { prng, broker, .. } = self;
        let key = pick(prng, &broker.keys());
        match prng.below(100) {
            0..2 => broker.delete_topic(pick(prng, &TOPICS)),
            2..6 => _ = broker.add_partitions(pick(prng, &TOPICS), 1),
            6 => _ = broker.add_partition_with(pick(prng, &TOPICS), log_with_transactions()),
            7 if key.topic != "steady" => broker.take_offline(key),
            8..10 => broker.step(RETENTION_INTERVAL),
            10..18 => {
                let end = broker.partition(key).gauges.now().high_watermark;
                broker.delete_records(key, prng.below(end as u64 + 1) as i64);
            }
            18..26 => {
                let log = &mut broker.settings.log;
                log.flush = pick(prng, &POLICIES).parse().unwrap();
                log.retention_bytes = pick(prng, &[-1, 0, 1_000]);
                (log.compacted, log.deletes) =
                    pick(prng, &[(false, true), (true, true), (true, false)]);
                broker.alter(key);
            }
            26..32 => self.records_compacted += broker.compact(key),
            _ => (0..=prng.below(3)).for_each(|_| broker.send(key, prng.below(300) as usize)),
        }
    }

    fn run_readers(&mut self) {
        let Model { prng, broker, readers, .. } = self;
        let keys = broker.keys();
        for reader in readers {
            reader.poll(prng);
            // The first partition stays assigned, because an empty session would be closed.
            let key = pick(prng, &keys);
            match prng.below(60) {
                0 => reader.reconnect(broker, prng),
                1..3 if key != keys[0] => reader.consumer.unassign(key),
                3..9 => _ = reader.consumer.assign(key),
                9 => reader.consumer.assign(key).fetch_offset = prng.below(12) as i64,
                10..40 if reader.in_flight.is_none() => reader.fetch_at_random(prng),
                _ => {}
            }
        }
    }

    fn step(&mut self) {
        self.change_broker();
        self.run_readers();
        for _ in 0..self.prng.below(4) {
            self.broker.step(Micros(self.prng.below(1_500)));
        }
        if self.prng.below(15) == 0 {
            let at = self.prng.below(self.readers.len() as u64) as usize;
            self.check(at);
            // Amid all other changes a fetch hardly ever waits, and a lost wake-up would not show.
            for _ in 0..3 {
                self.readers[at].catch_up_and_wait(&mut self.broker, &mut self.prng);
                for _ in 0..=self.prng.below(2) {
                    self.broker.step(Micros(self.prng.below(1_500)));
                    self.change_broker();
                }
                self.check(at);
            }
        }
    }

    fn check(&mut self, at: usize) {
        self.broker.settle();
        let was_waiting = self.readers[at].check(&mut self.broker, &mut self.prng);
        self.waits_checked += u64::from(was_waiting);
    }
}

#[test]
fn a_session_tells_the_same_as_sessionless_fetches_and_never_hangs() {
    let (mut waits_checked, mut records_compacted, mut segments_deleted) = (0, 0, 0);
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let mut model = Model::new(seed);
        (0..STEPS).for_each(|_| model.step());
        waits_checked += model.waits_checked;
        records_compacted += model.records_compacted;
        segments_deleted += model.broker.served.counters().segments_deleted;
    }
    let coverage = [waits_checked, records_compacted, segments_deleted];
    assert!(coverage.iter().all(|count| *count >= 20), "too little happened: {coverage:?}");
}
