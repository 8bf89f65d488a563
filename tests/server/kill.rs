//! The real binary is killed with SIGKILL at random moments and started again on the same files.
//! Every acked record is there, once and in order, and the log continues after it. Power cuts are
//! tested in `tests/crash`.

use std::collections::VecDeque;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::support::engines::engines;
use crate::support::ports::free_address;
use crate::support::process::Server;
use crate::support::records::values_in;
use crate::support::wait::wait_until;
use ringlog_client::Record;
use ringlog_client::blocking::Client;
use ringlog_wire::types::AckLevel;

const ROUNDS: u64 = 5;
const PARTITIONS: u32 = 2;
const TOPIC: &str = "t";
/// A produce request has about ten records.
const BATCH_BYTES: usize = 2_000;
const UNACKED_RECORDS: usize = 160;

/// A simple random number generator. The printed seed is enough to repeat a run.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963);
        (self.0 >> 33) % bound
    }
}

fn serve(dir: &Path, listen: &str, (engine, more): (&str, &[&str])) -> Server {
    Server::start_at(listen, dir, 2, more, |command| {
        command.args(["--engine", engine, "--fetch-path", "send"]).env("RINGLOG_PREALLOC", "zero");
        command.args(["--segment-bytes", "64KiB", "--checkpoint-interval", "50ms"]);
    })
}

fn value(partition: u32, number: u64) -> String {
    format!("p{partition} record {number} {}", "x".repeat(number as usize % 400))
}

/// Produces numbered records from `next` on until the server dies. Returns the numbers after the
/// last sent and the last acked record.
fn produce_until_killed(address: String, partition: u32, next: u64) -> JoinHandle<(u64, u64)> {
    std::thread::spawn(move || {
        let open = |client: Client| {
            let builder = client.producer(TOPIC).acks(AckLevel::Durable).idempotence(false);
            builder.batch_bytes(BATCH_BYTES).open()
        };
        let connected = Client::builder().reconnect(Duration::ZERO).connect(&address);
        // The server died before the producer had started, so nothing was sent.
        let Ok(mut producer) = connected.and_then(open) else { return (next, next) };
        let (mut sent, mut acked, mut deliveries) = (next, next, VecDeque::new());
        loop {
            while deliveries.len() < UNACKED_RECORDS {
                let text = value(partition, sent);
                let record = Record::new(&text).partition(partition).timestamp_ms(1_000);
                deliveries.push_back(producer.queue(record).expect("no error is fatal"));
                sent += 1;
            }
            match producer.wait(deliveries.pop_front().unwrap()) {
                Ok(appended) => {
                    assert_eq!(appended.level, AckLevel::Durable);
                    assert_eq!(appended.offset, Some(acked as i64), "offsets go on without a gap");
                    acked += 1;
                }
                Err(error) => {
                    assert_eq!(error.server_code(), None, "a valid batch was refused: {error}");
                    return (sent, acked);
                }
            }
        }
    })
}

/// Kills the server once in each round. Afterwards each partition must have all records up to some
/// number, which is not before the last ack.
fn killed_again_and_again(flags: (&str, &[&str]), seed: u64) {
    println!("flags {flags:?}, seed {seed}");
    let mut random = Random(seed);
    // The directory is next to the build's output, usually on a disk: a file system in memory may
    // have no direct I/O.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let data = dir.path().join("data");
    let marker = data.join(".kafka_cleanshutdown");
    let address = free_address();
    let mut next = [0; PARTITIONS as usize];
    let segments = |partition: u32| {
        let dir = data.join(format!("{TOPIC}-{partition}"));
        let names = std::fs::read_dir(dir).expect("a partition").flatten();
        names.filter(|entry| entry.path().extension().is_some_and(|name| name == "log")).count()
    };
    for round in 0..ROUNDS {
        let server = serve(&data, &address, flags);
        if round == 0 {
            server
                .client()
                .create_topic(TOPIC, PARTITIONS, &[("retention.ms", "-1")])
                .expect("a topic");
        }
        let producers: Vec<_> = (0..PARTITIONS)
            .map(|at| produce_until_killed(server.addresses[0].clone(), at, next[at as usize]))
            .collect();
        // On a slow machine, the pauses alone would let no segment fill.
        if round == ROUNDS / 2 {
            wait_until("each partition rolls", || (0..PARTITIONS).all(|at| segments(at) > 2));
        }
        std::thread::sleep(Duration::from_millis(20 + random.below(400)));
        server.kill();
        assert!(!marker.exists(), "round {round}: a killed server claims a clean stop");
        let ended: Vec<_> = producers.into_iter().map(|one| one.join().expect("ends")).collect();
        // The server starts again at once, at the same address and over the same files.
        let server = serve(&data, &address, flags);
        let client = server.client();
        for (partition, &(sent, acked)) in (0..PARTITIONS).zip(&ended) {
            let values = values_in(&client, TOPIC, partition);
            let count = values.len() as u64;
            assert!((acked..=sent).contains(&count), "{count} held; acked {acked}, sent {sent}");
            for (number, text) in (0..).zip(&values) {
                assert_eq!(*text, value(partition, number), "partition {partition}");
            }
            next[partition as usize] = count;
        }
        // In some rounds the next stop is a clean one. Only that leaves a clean marker.
        if random.below(2) == 0 {
            server.terminate();
            assert!(marker.exists(), "round {round}: a clean stop left no marker");
        } else {
            server.kill();
            assert!(!marker.exists(), "round {round}: a killed server claims a clean stop");
        }
    }
    assert!(next.iter().all(|&count| count > 0), "nothing was ever acked: {next:?}");
    assert!((0..PARTITIONS).all(|at| segments(at) > 1), "no kill fell behind a roll");
}

#[test]
fn acked_records_survive_kill_after_kill_on_every_engine() {
    for (at, engine) in (0..).zip(engines()) {
        killed_again_and_again((engine, &[]), 0x5eed + at);
    }
}

/// With O_DIRECT, readers got these records from memory before the kill, and from the disk after
/// it.
#[test]
fn acked_records_survive_kill_after_kill_past_the_page_cache() {
    let dsync = ["--io", "direct", "--flush", "dsync"];
    let group = ["--io", "direct", "--flush", "group", "--prealloc", "none"];
    for (at, engine) in (100..).zip(engines()) {
        killed_again_and_again((engine, &dsync), at);
        killed_again_and_again((engine, &group), at + 10);
    }
}
