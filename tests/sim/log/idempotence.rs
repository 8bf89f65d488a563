//! Idempotent producers and one log: which batches are new, duplicate or refused, when a duplicate
//! is acked, and the effects of failed writes, restarts and producer expiry.
//!
//! The log must always agree with a model that lists every accepted batch. `RINGLOG_SEED=n` replays
//! one seed.

use std::collections::BTreeMap;

use crate::support;
use crate::support::seeds::seeds;
use crate::support::{Driver, log_dir, offset, params, sequenced, world};
use ringlog_engine::format::batch::{Attributes, Codec, assign};
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::format::snapshot;
use ringlog_engine::io::Io;
use ringlog_engine::io::sim::{Prng, World};
use ringlog_engine::log::{
    AckError, AppendError, LogConfig, OpenParams, PRODUCER_WINDOW_MAX, Staged,
};
use ringlog_engine::policy::FlushPolicy;
use ringlog_wire::types::{AckLevel, Micros};

const TIME: i64 = 1_700_000_000_000;

fn config(policy: &str) -> LogConfig {
    let flush: FlushPolicy = policy.parse().unwrap();
    LogConfig { flush, segment_bytes: 3000, group_bytes_max: 600, ..LogConfig::default() }
}

/// A batch: its producer's id and epoch, its first sequence number, and its number of records.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
struct BatchSpec {
    id: i64,
    epoch: i16,
    first: i32,
    records: i32,
}

impl BatchSpec {
    fn bytes(&self) -> Vec<u8> {
        let value = format!("{}-{}-{}", self.id, self.epoch, self.first);
        let values = vec![value.as_bytes(); self.records as usize];
        sequenced(self.id, self.epoch, self.first, &values, TIME)
    }

    /// The sequence number after this batch. 2147483647 is followed by 0.
    fn next(&self) -> i32 {
        ((i64::from(self.first) + i64::from(self.records)) % (1 << 31)) as i32
    }
}

/// All accepted batches of each producer's newest epoch, with their base offsets.
#[derive(Clone, Debug, Default)]
struct Model {
    producers: BTreeMap<i64, Vec<(BatchSpec, i64)>>,
    end: i64,
    /// Number of each producer's newest batches that the log must know. After it was opened again,
    /// it may have forgotten older ones.
    certain: BTreeMap<i64, usize>,
}

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    New,
    Repeat(i64),
    /// A batch that Kafka would no longer know. This log may still know it.
    RepeatOrGap(i64),
    Gap,
    Stale,
}

impl Model {
    fn judge(&self, ask: &BatchSpec) -> Verdict {
        let Some(batches) = self.producers.get(&ask.id) else {
            return if self.end == 0 && ask.first != 0 { Verdict::Gap } else { Verdict::New };
        };
        let (last, _) = batches.last().expect("a producer has a batch");
        if let Some(at) = batches.iter().rposition(|(known, _)| known == ask) {
            let age = batches.len() - at;
            let base = batches[at].1;
            return match age <= self.certain.get(&ask.id).copied().unwrap_or(PRODUCER_WINDOW_MAX) {
                true => Verdict::Repeat(base),
                false if age > PRODUCER_WINDOW_MAX => Verdict::Gap,
                false => Verdict::RepeatOrGap(base),
            };
        }
        match ask.epoch.cmp(&last.epoch) {
            std::cmp::Ordering::Less => Verdict::Stale,
            std::cmp::Ordering::Equal if ask.first == last.next() => Verdict::New,
            std::cmp::Ordering::Greater if ask.first == 0 => Verdict::New,
            _ => Verdict::Gap,
        }
    }

    fn accept(&mut self, ask: BatchSpec) {
        let batches = self.producers.entry(ask.id).or_default();
        batches.retain(|(known, _)| known.epoch == ask.epoch);
        if batches.is_empty() {
            self.certain.remove(&ask.id);
        }
        batches.push((ask, self.end));
        self.certain.entry(ask.id).and_modify(|known| *known += 1);
        self.end += i64::from(ask.records);
    }

    fn reopened(&mut self) {
        for id in self.producers.keys() {
            self.certain.insert(*id, 1);
        }
    }
}

fn draw(model: &Model, prng: &mut Prng) -> BatchSpec {
    let id = 5 + prng.below(3) as i64;
    let records = 1 + prng.below(3) as i32;
    let Some(batches) = model.producers.get(&id) else {
        // The producer is unknown, so it may begin with any sequence number once the log has had
        // a record. This one is near the greatest.
        let first = i32::MAX - prng.below(20) as i32;
        let is_opening = model.end == 0 && prng.below(2) == 0;
        let (id, first) = if is_opening { (4, 0) } else { (id, first) };
        return BatchSpec { id, epoch: prng.below(3) as i16, first, records };
    };
    let last = batches.last().unwrap().0;
    let following = BatchSpec { id, epoch: last.epoch, first: last.next(), records };
    let back = (prng.below(80) as usize).min(prng.below(batches.len() as u64) as usize);
    match prng.below(12) {
        0..6 => following,
        6 | 7 => batches[batches.len() - 1 - back].0,
        8 => BatchSpec { first: last.next().wrapping_add(1) & i32::MAX, ..following },
        9 => BatchSpec { epoch: last.epoch - 1, ..following },
        10 => BatchSpec { records: last.records + 1, ..last },
        _ if prng.below(12) == 0 => {
            let first = if prng.below(2) == 0 { 0 } else { 3 };
            BatchSpec { epoch: last.epoch + 1, first, ..following }
        }
        _ => following,
    }
}

fn agree(says: &Verdict, got: &Result<Staged, AppendError>, model: &Model) -> Result<(), String> {
    let fits = match (says, got) {
        (Verdict::New, Ok(staged)) => {
            staged.repeats.is_none() && staged.base_offset.get() == model.end
        }
        (Verdict::Repeat(base) | Verdict::RepeatOrGap(base), Ok(staged)) => {
            staged.repeats == Some(TIME) && staged.base_offset.get() == *base
        }
        (Verdict::Gap | Verdict::RepeatOrGap(_), Err(AppendError::OutOfOrder { .. })) => true,
        (Verdict::Stale, Err(AppendError::StaleEpoch { .. })) => true,
        _ => false,
    };
    if fits { Ok(()) } else { Err(format!("{says:?}, but {got:?}")) }
}

/// Every batch that is acked as durable is durable.
fn check_acks(driver: &mut Driver, ends: &mut BTreeMap<u64, i64>) {
    for ack in driver.acks.drain(..) {
        let end = ends.remove(&ack.waiter.0).expect("one ack a request");
        assert_eq!(ack.result, Ok(()));
        assert!(driver.log.written_end().get() >= end, "{ack:?} before {end} is written");
        if ack.level == AckLevel::Durable {
            assert!(driver.log.durable_end().get() >= end, "{ack:?} before {end} is durable");
        }
    }
}

fn one_life(driver: &mut Driver, model: &mut Model, prng: &mut Prng) {
    let mut ends = BTreeMap::new();
    for _ in 0..150 {
        let ask = draw(model, prng);
        let level =
            [AckLevel::Written, AckLevel::Durable, AckLevel::Policy][prng.below(3) as usize];
        let says = model.judge(&ask);
        let staged = driver.append(&ask.bytes(), level).map(|(waiter, staged)| {
            ends.insert(waiter.0, staged.last_offset.get() + 1);
            staged
        });
        agree(&says, &staged, model).unwrap_or_else(|why| panic!("{ask:?}: {why}"));
        if says == Verdict::New {
            model.accept(ask);
        }
        match prng.below(4) {
            0 => driver.poll().unwrap(),
            1 => driver.rest().unwrap(),
            _ => {}
        }
        check_acks(driver, &mut ends);
    }
    // The clock must advance, because the last flush may be in its group commit delay.
    driver.tick_until(|driver| driver.acks.len() >= ends.len()).unwrap();
    driver.rest().unwrap();
    check_acks(driver, &mut ends);
    assert_eq!(ends.len(), 0, "acks that never came");
}

#[test]
fn every_verdict_is_that_of_a_list_of_all_batches() {
    for seed in seeds(0..25) {
        let (world, mut prng, mut model) = (world(seed), Prng::new(seed), Model::default());
        world.set_wall_ms(TIME);
        let config = config(["group", "os", "bytes:400", "each"][seed as usize % 4]);
        let mut driver = Driver::fresh(&world, config.clone());
        for life in 0..4 {
            println!("seed {seed}, life {life}");
            one_life(&mut driver, &mut model, &mut prng);
            match prng.below(2) {
                0 => driver.stop().unwrap(),
                _ => {
                    drop(driver);
                    world.kill();
                }
            }
            model.reopened();
            driver = Driver::start(&world, config.clone()).unwrap();
            assert_eq!(driver.log.staged_end().get(), model.end, "seed {seed}");
        }
    }
}

fn ask(id: i64, epoch: i16, first: i32) -> BatchSpec {
    BatchSpec { id, epoch, first, records: 1 }
}

fn fresh(config: &LogConfig) -> (World, Driver) {
    let world = world(1);
    world.set_wall_ms(TIME);
    let driver = Driver::fresh(&world, config.clone());
    (world, driver)
}

fn is_gap(got: &Result<(ringlog_engine::log::Waiter, Staged), AppendError>) -> bool {
    matches!(got, Err(AppendError::OutOfOrder { .. }))
}

/// Appends one record in each batch, with these sequence numbers, and waits until the log rests.
fn send(driver: &mut Driver, id: i64, range: std::ops::Range<i32>) {
    for first in range {
        let (_, staged) = driver.append(&ask(id, 0, first).bytes(), AckLevel::Written).unwrap();
        assert_eq!(staged.repeats, None);
        driver.rest().unwrap();
    }
}

fn base_of_repeat(driver: &mut Driver, what: BatchSpec) -> Option<i64> {
    let (_, staged) = driver.append(&what.bytes(), AckLevel::Written).ok()?;
    driver.rest().unwrap();
    staged.repeats.map(|_| staged.base_offset.get())
}

#[test]
fn a_repeat_is_acked_when_its_original_meets_the_level_it_asks_for() {
    let (world, mut driver) = fresh(&config("os"));
    let one = ask(7, 0, 0).bytes();
    let (first, _) = driver.append(&one, AckLevel::Written).unwrap();
    let (second, staged) = driver.append(&one, AckLevel::Written).unwrap();
    assert_eq!((staged.base_offset, staged.repeats), (offset(0), Some(TIME)));
    assert!(driver.acks.is_empty(), "the original is not written");
    driver.tick_until(|d| d.ack_of(second).is_some()).unwrap();
    assert!(driver.ack_of(first).is_some() && driver.log.written_end() == offset(1));
    driver.rest().unwrap();
    assert_eq!(driver.log.durable_end(), offset(0), "nobody asked for a flush");
    // The third request asks for a stronger ack than the first did.
    let (third, _) = driver.append(&one, AckLevel::Durable).unwrap();
    driver.poll().unwrap();
    assert!(driver.ack_of(third).is_none());
    driver.tick_until(|d| d.ack_of(third).is_some()).unwrap();
    let ack = driver.ack_of(third).unwrap();
    assert_eq!((ack.base_offset, ack.level, ack.result), (offset(0), AckLevel::Durable, Ok(())));
    assert_eq!(driver.log.durable_end(), offset(1));
    assert_eq!(driver.log.counters().duplicates, 2);
    assert_eq!(driver.log.staged_end(), offset(1), "nothing was written twice");
    drop(world);
}

#[test]
fn a_repeat_does_not_wait_for_batches_after_its_original() {
    let (world, mut driver) = fresh(&config("group"));
    send(&mut driver, 7, 0..1);
    driver.acks.clear();
    world.faults(|faults| faults.stall_fdatasync(".log", 1, 1_000_000));
    let (waits, _) = driver.append(&ask(7, 0, 1).bytes(), AckLevel::Durable).unwrap();
    driver.poll().unwrap();
    // The original of this repeat is durable, so it is acked at once, even if other batches wait.
    let flushed = driver.flush();
    driver.tick_until(|d| d.ack_of(flushed).is_some()).unwrap();
    let (repeat, _) = driver.append(&ask(7, 0, 0).bytes(), AckLevel::Durable).unwrap();
    driver.poll().unwrap();
    assert!(driver.ack_of(repeat).is_some() && driver.ack_of(waits).is_some());
}

/// KAFKA-15591: if the second batch were stored, the retry of the first would never be.
#[test]
fn a_log_that_never_had_a_record_takes_only_sequence_0() {
    let (_, mut driver) = fresh(&config("group"));
    assert!(is_gap(&driver.append(&ask(7, 0, 1).bytes(), AckLevel::Written)));
    send(&mut driver, 7, 0..2);
    // A log that had records may have forgotten a producer, also when they are all deleted.
    driver.tick_until(|driver| driver.log.high_watermark() == offset(2)).unwrap();
    let waiter = driver.waiter();
    driver.log.delete_records(-1, waiter, driver.io.now()).unwrap();
    send(&mut driver, 8, 40..41);
}

#[test]
fn a_new_producers_batches_cannot_overtake_its_refused_first_one() {
    let (world, mut driver) = fresh(&config("group"));
    send(&mut driver, 1, 0..1);
    world.faults(|faults| faults.space_bytes = Some(0));
    // The write of one first batch fails. The other one is refused at once.
    let ack = driver.append_acked(&ask(2, 0, 0).bytes(), AckLevel::Durable).unwrap();
    assert_eq!(ack.result, Err(AckError::NoSpace));
    for first in [40, 41] {
        let refused = driver.append(&ask(3, 0, first).bytes(), AckLevel::Durable);
        assert_eq!(refused.unwrap_err(), AppendError::NoSpace);
    }
    world.faults(|faults| faults.space_bytes = None);
    driver.rest().unwrap();
    world.advance(Micros(1_500_000));
    driver.rest().unwrap();
    for (id, first) in [(2, 0), (3, 40)] {
        assert!(is_gap(&driver.append(&ask(id, 0, first + 1).bytes(), AckLevel::Written)));
        send(&mut driver, id, first..first + 3);
    }
}

#[test]
fn a_producer_that_expires_cannot_overtake_its_refused_batch() {
    let (world, mut driver) = fresh(&LogConfig {
        producer_expiration_ms: TEN_MINUTES,
        producer_check_interval_ms: 1000,
        ..config("group")
    });
    (1..=5).for_each(|id| send(&mut driver, id, 0..2));
    world.faults(|faults| faults.space_bytes = Some(0));
    let ack = driver.append_acked(&ask(1, 0, 2).bytes(), AckLevel::Durable).unwrap();
    assert_eq!(ack.result, Err(AckError::NoSpace));
    // The batch of 3 begins a new epoch, and that of 4 is a duplicate.
    for refused in [ask(2, 0, 2), ask(3, 1, 0), ask(4, 0, 1), ask(5, 0, 2)] {
        let refused = driver.append(&refused.bytes(), AckLevel::Durable);
        assert_eq!(refused.unwrap_err(), AppendError::NoSpace);
    }
    world.faults(|faults| faults.space_bytes = None);
    let wait = |driver: &mut Driver, ms| {
        driver.rest().unwrap();
        world.advance(Micros::from_ms(ms));
        driver.rest().unwrap();
    };
    wait(&mut driver, 1500);
    send(&mut driver, 5, 2..3);
    wait(&mut driver, 700_000);
    assert_eq!(driver.log.producers_known(), 0);
    for (id, epoch, due) in [(1, 0, 2), (2, 0, 2), (3, 1, 0)] {
        assert!(is_gap(&driver.append(&ask(id, epoch, due + 1).bytes(), AckLevel::Written)));
        driver.append(&ask(id, epoch, due).bytes(), AckLevel::Written).unwrap();
    }
    // These owe no batch, so they may continue with any sequence.
    [4, 5].into_iter().for_each(|id| send(&mut driver, id, 9..10));
}

/// Batches whose write failed count as never sent. That holds for each way in which they had
/// changed what the log knows of their producer.
#[test]
fn after_a_failed_write_its_batches_count_as_never_sent() {
    let (world, mut driver) = fresh(&config("group"));
    send(&mut driver, 1, 0..7);
    send(&mut driver, 2, 0..2);
    driver.acks.clear();
    world.faults(|faults| faults.space_bytes = Some(0));
    let lost = [ask(1, 0, 7), ask(2, 1, 0), ask(2, 1, 1), ask(3, 0, 40), ask(1, 0, 8)];
    let mut waiters: Vec<_> =
        lost.iter().map(|one| driver.append(&one.bytes(), AckLevel::Durable).unwrap().0).collect();
    // One repeat is of a batch that will fail, and one is of a stored batch.
    waiters.push(driver.append(&lost[0].bytes(), AckLevel::Durable).unwrap().0);
    let (there, _) = driver.append(&ask(1, 0, 6).bytes(), AckLevel::Durable).unwrap();
    driver.tick_until(|d| d.acks.len() == waiters.len() + 1).unwrap();
    for waiter in waiters {
        assert_eq!(driver.ack_of(waiter).unwrap().result, Err(AckError::NoSpace));
    }
    assert_eq!(driver.ack_of(there).unwrap().result, Ok(()));
    world.faults(|faults| faults.space_bytes = None);
    driver.rest().unwrap();
    world.advance(Micros(1_500_000));
    driver.rest().unwrap();
    assert_eq!(driver.log.producers_known(), 2, "the third was never there");
    for back in 0..7 {
        assert_eq!(base_of_repeat(&mut driver, ask(1, 0, back)), Some(i64::from(back)));
    }
    assert_eq!(base_of_repeat(&mut driver, ask(2, 0, 1)), Some(8), "its epoch is the old one");
    for one in lost {
        let (_, staged) = driver.append(&one.bytes(), AckLevel::Written).unwrap();
        assert_eq!(staged.repeats, None, "{one:?}");
    }
}

#[test]
fn a_deep_pipeline_is_remembered_and_many_of_them_only_in_part() {
    let (_world, mut driver) = fresh(&config("os"));
    let deep = PRODUCER_WINDOW_MAX as i32;
    send(&mut driver, 7, 0..deep + 1);
    assert_eq!(base_of_repeat(&mut driver, ask(7, 0, 1)), Some(1));
    assert!(is_gap(&driver.append(&ask(7, 0, 0).bytes(), AckLevel::Written)), "one too old");
    // A hundred other producers send many batches, too. For those that wrote longest ago, the log
    // then remembers only five batches, as Kafka does.
    (100..200).for_each(|id| send(&mut driver, id, 0..6));
    assert!(is_gap(&driver.append(&ask(7, 0, deep - 5).bytes(), AckLevel::Written)));
    let fifth = deep - 4;
    assert_eq!(base_of_repeat(&mut driver, ask(7, 0, fifth)), Some(i64::from(fifth)));
    let newest = driver.log.staged_end().get() - 6;
    assert_eq!(base_of_repeat(&mut driver, ask(199, 0, 0)), Some(newest), "a late one has all");
}

#[test]
fn several_batches_in_one_append_are_judged_in_order_and_taken_whole_or_not() {
    let (_world, mut driver) = fresh(&config("os"));
    let join = |asks: &[BatchSpec]| asks.iter().flat_map(BatchSpec::bytes).collect::<Vec<u8>>();
    let all = join(&[ask(7, 0, 0), ask(7, 0, 1), ask(8, 0, 0)]);
    let refused = driver.append(&join(&[ask(7, 0, 0), ask(7, 0, 2)]), AckLevel::Written);
    assert!(is_gap(&refused), "{refused:?}");
    assert_eq!((driver.log.staged_end(), driver.log.producers_known()), (offset(0), 0));
    let (_, staged) = driver.append(&all, AckLevel::Written).unwrap();
    assert_eq!((staged.base_offset, staged.last_offset), (offset(0), offset(2)));
    let (_, again) = driver.append(&all, AckLevel::Written).unwrap();
    assert_eq!((again.base_offset, again.last_offset), (offset(0), offset(2)));
    assert_eq!(again.repeats, Some(TIME));
    let plain = support::batch(&[b"x"], Codec::None, TIME);
    for mixed in [
        join(&[ask(7, 0, 1), ask(7, 0, 2)]),
        join(&[ask(7, 0, 2), ask(7, 0, 1)]),
        join(&[ask(8, 0, 0), ask(7, 0, 0)]),
        [ask(7, 0, 0).bytes(), plain].concat(),
    ] {
        let refused = driver.append(&mixed, AckLevel::Written);
        assert!(matches!(refused, Err(AppendError::MixedRepeats)), "{refused:?}");
    }
    driver.append(&ask(7, 0, 2).bytes(), AckLevel::Written).expect("no trace of the refused");
}

fn transactional(id: i64, first: i32) -> Vec<u8> {
    let mut builder = BatchBuilder::new();
    builder.producer(id, 0, first);
    builder.attributes(Attributes(1 << 4));
    builder.append(None, Some(b"x"), &[], TIME);
    builder.finish(Codec::None, None).unwrap().to_vec()
}

#[test]
fn transactions_of_a_foreign_log_are_kept_and_none_begins_without_a_grant() {
    let (world, driver) = fresh(&config("group"));
    drop(driver);
    world.kill();
    let mut bytes = transactional(7, 0);
    assign(&mut bytes, 0, 0).unwrap();
    world.write_file_durably(log_dir().join("00000000000000000000.log"), bytes);
    let day = LogConfig { producer_expiration_ms: 1000, ..config("group") };
    let mut driver = Driver::open_with(&world, world.engine(), params(day.clone())).unwrap();
    world.advance(Micros::from_ms(700_000));
    driver.tick().unwrap();
    assert_eq!(driver.log.producers_known(), 1, "an open transaction never expires");
    let plain = driver.append(&ask(7, 0, 1).bytes(), AckLevel::Written);
    assert!(matches!(plain, Err(AppendError::Transaction { open: true, .. })), "{plain:?}");
    let more = driver.append(&transactional(8, 0), AckLevel::Written);
    assert!(matches!(more, Err(AppendError::Transaction { open: false, .. })), "{more:?}");
    let repeat = driver.append(&transactional(7, 0), AckLevel::Written).unwrap().1;
    assert_eq!(repeat.repeats, Some(TIME), "the duplicate test comes first");
    driver.stop().unwrap();
    let name = log_dir().join("00000000000000000001.snapshot");
    let entries = snapshot::parse(&world.read_file(name).unwrap()).unwrap();
    assert_eq!(entries[0].current_txn_first_offset, 0);
}

const TEN_MINUTES: i64 = 600_000;

#[test]
fn a_producer_silent_beyond_its_expiry_may_go_on() {
    let config = LogConfig {
        producer_expiration_ms: TEN_MINUTES,
        producer_check_interval_ms: 60_000,
        ..config("group")
    };
    for restart in [false, true] {
        let (world, mut driver) = fresh(&config);
        send(&mut driver, 7, 0..7);
        let eleven = Micros::from_ms(11 * 60_000);
        match restart {
            false => {
                world.advance(Micros::from_ms(9 * 60_000));
                driver.tick().unwrap();
                assert_eq!(driver.log.producers_known(), 1, "not yet");
                world.advance(Micros::from_ms(2 * 60_000));
                driver.tick().unwrap();
                assert_eq!(driver.log.counters().producers_expired, 1);
            }
            true => {
                driver.stop().unwrap();
                world.advance(eleven);
                driver = Driver::start(&world, config.clone()).unwrap();
            }
        }
        assert_eq!(driver.log.producers_known(), 0, "restart {restart}");
        let (_, staged) = driver.append(&ask(7, 0, 7).bytes(), AckLevel::Written).unwrap();
        assert_eq!((staged.base_offset, staged.repeats), (offset(7), None));
    }
}

/// Producer expiry ignores record timestamps, which may be old in a backfill. Recovery uses the
/// segment's mtime.
#[test]
fn a_start_forgets_whose_segment_was_written_long_ago() {
    let (world, driver) = fresh(&small());
    driver.stop().unwrap();
    world.set_wall_ms(TIME + 2 * DAY);
    stopped_with_segments(&world, &small());
    let mut driver = Driver::start(&world, small()).unwrap();
    assert_eq!(driver.log.producers_known(), 2, "records of the day before yesterday");
    world.set_wall_ms(TIME + 4 * DAY);
    for first in 190..230 {
        send(&mut driver, 9, first..first + 1);
    }
    driver.stop().unwrap();
    let mut driver = Driver::start(&world, small()).unwrap();
    assert_eq!(driver.log.producers_known(), 2, "the one whose segment went on, and the new one");
    assert!(driver.append(&ask(8, 0, 77).bytes(), AckLevel::Written).is_ok(), "unknown again");
}

const DAY: i64 = 24 * 3600 * 1000;

#[test]
fn many_silent_producers_are_forgotten_in_bounded_steps() {
    let config = LogConfig { producer_expiration_ms: 1000, ..config("os") };
    let (world, mut driver) = fresh(&config);
    (0..3000).for_each(|id| send(&mut driver, id, 0..1));
    world.advance(Micros::from_ms(600_000));
    let mut before = 3000;
    while before > 0 {
        driver.poll().unwrap();
        let now = driver.log.producers_known();
        assert!(before - now <= 512, "{before} then {now}");
        assert!(now < before, "the round goes on without a pause");
        before = now;
    }
}

fn snapshots(world: &World) -> Vec<i64> {
    let names = world.list(log_dir());
    names.iter().filter_map(|name| name.strip_suffix(".snapshot")?.parse().ok()).collect()
}

/// Appends twenty batches of ten records into several segments, and stops cleanly. Returns the
/// segments' base offsets.
fn stopped_with_segments(world: &World, config: &LogConfig) -> Vec<i64> {
    let mut driver = Driver::start(world, config.clone()).unwrap();
    for at in 0..20 {
        // The first batch is from a producer that sends nothing more.
        let id = if at == 0 { 8 } else { 7 };
        let one = BatchSpec { id, epoch: 0, first: at * 10, records: 10 };
        driver.append_acked(&one.bytes(), AckLevel::Written).unwrap();
    }
    driver.rest().unwrap();
    driver.stop().unwrap();
    let names = world.list(log_dir());
    names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect()
}

fn knows_all(driver: &mut Driver) {
    let last = BatchSpec { id: 7, epoch: 0, first: 190, records: 10 };
    assert_eq!(base_of_repeat(driver, last), Some(190));
    let first = BatchSpec { id: 8, epoch: 0, first: 0, records: 10 };
    assert_eq!(base_of_repeat(driver, first), Some(0));
    assert!(is_gap(&driver.append(&ask(7, 0, 999).bytes(), AckLevel::Written)));
}

fn small() -> LogConfig {
    LogConfig { segment_bytes: 1200, ..config("group") }
}

fn remove_snapshots(world: &World) {
    let mut io = world.engine();
    let mut fs = ringlog_engine::io::blocking::BlockingFs::new(
        &mut io,
        ringlog_engine::io::buffers::Pool::new(1 << 20),
    );
    for at in snapshots(world) {
        fs.unlink(&log_dir().join(format!("{at:020}.snapshot"))).unwrap();
    }
    fs.sync_dir(&log_dir()).unwrap();
}

#[test]
fn a_snapshot_lies_at_every_base_and_at_the_end() {
    let (world, driver) = fresh(&small());
    driver.stop().unwrap();
    let bases = stopped_with_segments(&world, &small());
    assert!(bases.len() > 3, "{bases:?}");
    assert_eq!(snapshots(&world), [&bases[1..], &[200]].concat());
    // A snapshot at an offset where no segment begins is a leftover, unless it lies at the end of
    // the log.
    let path = |at: i64| log_dir().join(format!("{at:020}.snapshot"));
    world.write_file_durably(path(17), snapshot::render(&[]));
    world.write_file_durably(path(999), snapshot::render(&[]));
    let newest = world.read_file(path(200)).unwrap();
    let mut driver = Driver::start(&world, small()).unwrap();
    knows_all(&mut driver);
    driver.stop().unwrap();
    assert_eq!(snapshots(&world), [&bases[1..], &[200]].concat());
    assert_eq!(world.read_file(path(200)).unwrap(), newest);
}

#[test]
fn a_broken_snapshot_goes_and_the_next_older_one_leads_on() {
    let (world, driver) = fresh(&small());
    driver.stop().unwrap();
    let bases = stopped_with_segments(&world, &small());
    for broken in 1..=bases.len() {
        let all = snapshots(&world);
        for at in all.iter().rev().take(broken) {
            let path = log_dir().join(format!("{at:020}.snapshot"));
            let mut bytes = world.read_file(&path).unwrap();
            bytes[7] ^= 1;
            world.write_file_durably(&path, bytes);
        }
        let mut driver = Driver::start(&world, small()).unwrap();
        knows_all(&mut driver);
        driver.stop().unwrap();
        let left = snapshots(&world);
        assert!(left.ends_with(&[*bases.last().unwrap(), 200]), "{broken}: {left:?}");
    }
}

/// The last batches of the log show that there are producers, so the log is read for them.
#[test]
fn without_any_snapshot_a_clean_start_finds_the_producers_in_the_log() {
    let (world, driver) = fresh(&small());
    driver.stop().unwrap();
    stopped_with_segments(&world, &small());
    remove_snapshots(&world);
    let mut driver = Driver::start(&world, small()).unwrap();
    knows_all(&mut driver);
}

#[test]
fn a_missing_snapshot_is_replayed_from_below_the_recovery_point() {
    let (world, driver) = fresh(&small());
    driver.stop().unwrap();
    let bases = stopped_with_segments(&world, &small());
    remove_snapshots(&world);
    let unclean = OpenParams { recovery_point: Some(offset(200)), ..params(small()) };
    let mut driver = Driver::open_with(&world, world.engine(), unclean).unwrap();
    knows_all(&mut driver);
    let [.., before, last] = bases[..] else { panic!("{bases:?}") };
    assert_eq!(snapshots(&world), [before, last, 200], "{bases:?}");
}
