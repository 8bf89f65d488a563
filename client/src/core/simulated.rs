//! Tests [`SendQueues`] against a simulated server that rejects batches, expires producers, drops
//! connections and restarts. Every reported result must be true, in any interleaving.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use super::error::ServerError;
use super::identity::ProducerIdentity;
use super::sending::{GapPolicy, NextRequest, SendQueues};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::format::batch::{Codec, parse_header};
use ringlog_wire::format::builder::BatchBuilder;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::protocol::offsets::InitProducerResponse;
use ringlog_wire::protocol::produce::ProduceResponse;
use ringlog_wire::types::{AckLevel, Handle, Offset, ShardId};

const SHARD: ShardId = ShardId(0);
const PARTITIONS: u32 = 2;
const IN_FLIGHT_MAX: usize = 5;

struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963);
        (self.0 >> 33) % bound
    }
}

/// A partition of the simulated server. Each batch has one record, so sequence numbers count
/// batches.
#[derive(Default)]
struct Log {
    /// The numbers of the stored batches.
    stored: Vec<u64>,
    /// The producer's epoch and next sequence number; `None` while it is unknown.
    producer: Option<(i16, i32)>,
    /// If true, an unknown producer must begin with sequence 0, as in a partition that never had
    /// records. It is false once another producer has written.
    takes_only_zero: bool,
    /// Number of the next appends that are refused as OVERLOADED.
    overloaded: u64,
    /// First sequence number and offset of the newest batches, as far as the server knows them.
    known: Vec<(i32, usize)>,
}

fn refusal(code: ErrorCode, detail: Detail) -> ServerError {
    ServerError { api: Api::Produce, number: code.code(), message: String::new(), detail }
}

impl Log {
    fn append(&mut self, batch: &[u8]) -> Result<ProduceResponse, ServerError> {
        let header = parse_header(batch).unwrap();
        let (number, epoch) = (header.base_timestamp as u64, header.producer_epoch);
        if is_bad(number) {
            return Err(refusal(ErrorCode::MessageTooLarge, Detail::None));
        }
        if self.overloaded > 0 {
            self.overloaded -= 1;
            return Err(refusal(ErrorCode::Overloaded, Detail::None));
        }
        let first = if self.takes_only_zero { 0 } else { header.base_sequence };
        let (current, next) = self.producer.unwrap_or((epoch, first));
        if epoch < current {
            return Err(refusal(ErrorCode::InvalidProducerEpoch, Detail::None));
        }
        let is_known = |known: &&(i32, usize)| known.0 == header.base_sequence;
        let repeats = self.known.iter().find(is_known).filter(|_| epoch == current);
        let base = match repeats {
            Some((_, base)) => *base,
            None if epoch > current && header.base_sequence != 0 => {
                return Err(refusal(ErrorCode::OutOfOrderSequenceNumber, Detail::None));
            }
            None if epoch == current && header.base_sequence != next => {
                let detail = Detail::Sequence { epoch, next };
                return Err(refusal(ErrorCode::OutOfOrderSequenceNumber, detail));
            }
            None => {
                if epoch > current {
                    self.known.clear();
                }
                self.producer = Some((epoch, header.base_sequence + 1));
                self.takes_only_zero = false;
                self.known.push((header.base_sequence, self.stored.len()));
                self.stored.push(number);
                self.stored.len() - 1
            }
        };
        Ok(ProduceResponse {
            base: Offset::new(base as i64).unwrap(),
            append_time: -1,
            level_met: AckLevel::Written,
            log_start: Offset::ZERO,
        })
    }
}

/// The server rejects these batches regardless of their sequence numbers.
fn is_bad(number: u64) -> bool {
    number % 17 == 3
}

enum Asked {
    Batch(Handle, Vec<u8>),
    Flush,
    Renew(i16),
}

enum Answer {
    Batch(Result<ProduceResponse, ServerError>),
    ControlRequest(Option<InitProducerResponse>),
}

struct World {
    sending: SendQueues,
    logs: Vec<Log>,
    asked: VecDeque<Asked>,
    answers: VecDeque<Answer>,
    /// The handles change with every restart.
    generation: u32,
    next: u64,
    now: Instant,
    /// The reported result of each batch: its offset if known, or whether it may be in the log.
    told: BTreeMap<u64, Result<Option<i64>, bool>>,
    /// The numbers of the pushed batches of each partition, by their number in [`SendQueues`].
    pushed: Vec<Vec<u64>>,
}

impl World {
    fn new(takes_only_zero: bool) -> World {
        let identity = ProducerIdentity::new(InitProducerResponse { producer_id: 7, epoch: 0 });
        let owners = owners(0);
        let sending = SendQueues::new(&owners, Some(identity), GapPolicy::SendAgain);
        World {
            sending,
            logs: owners.iter().map(|_| Log { takes_only_zero, ..Log::default() }).collect(),
            asked: VecDeque::new(),
            answers: VecDeque::new(),
            generation: 0,
            next: 0,
            now: Instant::now(),
            told: BTreeMap::new(),
            pushed: owners.iter().map(|_| Vec::new()).collect(),
        }
    }

    fn push(&mut self, part: usize) {
        if !self.sending.can_push(part, IN_FLIGHT_MAX, self.now) {
            return;
        }
        let mut builder = BatchBuilder::new();
        builder.append(None, None, &[], self.next as i64);
        self.sending.mark(part, &mut builder);
        let bytes = builder.finish_into(Codec::None, None, Vec::new()).unwrap();
        self.sending.push(part, bytes, 1);
        self.pushed[part].push(self.next);
        self.next += 1;
    }

    fn send(&mut self) {
        let asked = match self.sending.next(SHARD, self.now) {
            None => return,
            Some(NextRequest::Batch { handle, bytes }) => Asked::Batch(handle, bytes.to_vec()),
            Some(NextRequest::Flush(_)) => Asked::Flush,
            Some(NextRequest::Renew(request)) => Asked::Renew(request.epoch),
        };
        self.sending.sent(SHARD, self.now);
        self.asked.push_back(asked);
    }

    /// The server executes its next request.
    fn serve(&mut self) {
        let answer = match self.asked.pop_front() {
            None => return,
            Some(Asked::Batch(handle, _)) if handle.0 >> 8 != self.generation => {
                Answer::Batch(Err(refusal(ErrorCode::StaleHandle, Detail::None)))
            }
            Some(Asked::Batch(handle, bytes)) => {
                Answer::Batch(self.logs[handle.0 as usize & 255].append(&bytes))
            }
            Some(Asked::Flush) => Answer::ControlRequest(None),
            Some(Asked::Renew(epoch)) => Answer::ControlRequest(Some(InitProducerResponse {
                producer_id: 7,
                epoch: epoch + 1,
            })),
        };
        self.answers.push_back(answer);
    }

    fn receive(&mut self) {
        let taken = match self.answers.pop_front() {
            None => return,
            Some(Answer::Batch(answer)) => self.sending.batch_answered(SHARD, answer),
            Some(Answer::ControlRequest(answer)) => {
                self.sending.control_answered(SHARD, Ok(answer))
            }
        };
        if taken.is_err() {
            self.reconnect();
        }
        while let Some(done) = self.sending.next_done() {
            let said = match done.result {
                Ok(met) => Ok(met.base.map(Offset::get)),
                Err(error) => {
                    let number =
                        self.pushed[done.sent.partition as usize][done.sent.number as usize];
                    assert!(is_bad(number), "batch {number} is sound, but was refused: {error}");
                    Err(done.was_repeated)
                }
            };
            self.tell(done.sent.partition, done.sent.number, said);
        }
    }

    fn tell(&mut self, partition: u32, sent: u64, said: Result<Option<i64>, bool>) {
        let number = self.pushed[partition as usize][sent as usize];
        assert!(self.told.insert(number, said).is_none(), "batch {number} was told twice");
    }

    /// The connection breaks. The server may still execute requests that it has received.
    fn cut(&mut self, dice: &mut Dice, restarts: bool) {
        for _ in 0..dice.below(4) {
            self.serve();
        }
        if restarts {
            self.generation += 1;
            for log in &mut self.logs {
                let old = log.known.len().saturating_sub(1);
                log.known.drain(..old);
            }
        }
        if dice.below(4) == 0 {
            for (sent, may_be_in_log) in self.sending.give_up() {
                self.tell(sent.partition, sent.number, Err(may_be_in_log));
            }
        }
        self.reconnect();
    }

    /// Exchanges requests and answers until no batch is left.
    fn drain(&mut self) {
        while !self.sending.is_idle(SHARD) {
            self.send();
            self.serve();
            self.receive();
        }
    }

    /// The producer is silent for a day, and the server forgets it.
    fn expire(&mut self) {
        self.drain();
        self.now += Duration::from_secs(24 * 3600);
        for log in &mut self.logs {
            (log.producer, log.known) = (None, Vec::new());
        }
    }

    /// Pushes and sends as many batches of partition 0 as may be in flight, and returns the number.
    fn burst(&mut self) -> usize {
        for _ in 0..IN_FLIGHT_MAX {
            self.push(0);
            self.send();
        }
        self.asked.len()
    }

    fn reconnect(&mut self) {
        self.asked.clear();
        self.answers.clear();
        self.sending.lost(SHARD);
        self.sending.moved(SHARD, &owners(self.generation));
    }

    fn check(&self) {
        for (log, pushed) in self.logs.iter().zip(&self.pushed) {
            assert!(log.stored.is_sorted_by(|one, next| one < next), "{:?}", log.stored);
            for number in pushed {
                let offset = log.stored.iter().position(|stored| stored == number);
                match self.told.get(number).expect("every batch gets an answer") {
                    Ok(Some(base)) => assert_eq!(offset, Some(*base as usize), "batch {number}"),
                    Ok(None) => {
                        assert!(offset.is_some(), "batch {number} was acked and is missing")
                    }
                    Err(false) => assert_eq!(offset, None, "batch {number} is there all the same"),
                    Err(true) => {}
                }
            }
        }
    }
}

fn owners(generation: u32) -> Vec<PartitionMeta> {
    let owner = |index| PartitionMeta {
        index,
        handle: Handle(generation << 8 | index),
        shard: SHARD,
        start: 0,
        high_watermark: 0,
        error: 0,
    };
    (0..PARTITIONS).map(owner).collect()
}

#[test]
fn what_is_said_of_a_batch_is_true_whatever_breaks() {
    for seed in 0..500 {
        println!("seed {seed}");
        let (mut world, mut dice) = (World::new(seed % 2 == 0), Dice(seed));
        for _ in 0..600 {
            match dice.below(43) {
                0..12 => world.push(dice.below(u64::from(PARTITIONS)) as usize),
                12..22 => world.send(),
                22..31 => world.serve(),
                31..39 => world.receive(),
                39 => world.logs[dice.below(u64::from(PARTITIONS)) as usize].overloaded = 1,
                40 => {
                    world.logs[dice.below(u64::from(PARTITIONS)) as usize].takes_only_zero = false
                }
                41 => world.expire(),
                _ => {
                    let restarts = dice.below(3) == 0;
                    world.cut(&mut dice, restarts);
                }
            }
        }
        world.drain();
        world.check();
        let acked = world.told.values().filter(|said| said.is_ok()).count();
        assert!(acked > 10, "most batches go through, not only {acked} of {}", world.next);
    }
}

#[test]
fn a_refused_first_batch_is_not_acked_on_the_strength_of_the_second() {
    let mut world = World::new(false);
    world.logs[0].overloaded = 1;
    for _ in 0..world.burst() {
        world.serve();
    }
    world.reconnect();
    world.drain();
    world.check();
}

#[test]
fn batches_are_pipelined_only_while_the_server_knows_the_producer() {
    let mut world = World::new(false);
    world.next = 4; // the server takes the next sixteen batches
    assert_eq!(world.burst(), 1, "a new producer");
    world.drain();
    assert_eq!(world.burst(), IN_FLIGHT_MAX);
    world.reconnect();
    assert_eq!(world.burst(), 1, "after a reconnect");
    world.expire();
    assert_eq!(world.burst(), 1, "after a long silence");
}

/// A power cut has taken the only batch of a partition, so the server expects sequence 0 again.
#[test]
fn a_producer_continues_in_order_in_a_partition_that_has_become_empty() {
    let mut world = World::new(true);
    world.next = 4;
    world.burst();
    world.drain();
    world.burst();
    world.logs[0] = Log { takes_only_zero: true, ..Log::default() };
    world.reconnect();
    world.send();
    world.serve();
    world.logs[0].takes_only_zero = false; // another producer has written meanwhile
    world.drain();
    assert_eq!(world.logs[0].stored, [5, 6, 7, 8, 9]);
}
