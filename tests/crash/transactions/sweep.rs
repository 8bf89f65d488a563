//! The exhaustive sweep. One script of transactions runs again and again from the same seed, and
//! each run loses the power one step later: after every write and flush, and then after every
//! response, when a client knows most and the disk has least.
//!
//! One seed sweeps every flush policy, each with one protocol, and with or without a journal. Four
//! consecutive seeds have all combinations: `RINGLOG_SEEDS=4`. `RINGLOG_SEED=n` begins with seed n.
//! Without either, each policy is cut at a third of the steps.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_wire::types::Micros;

use super::PARTITIONS;
use super::client::{Client, Network, Role, Tasks, alteration, outwait, until};
use super::consumer::{Consumer, read_everything};
use super::history::{History, Outcome};
use super::producer::{LONG_TIMEOUT, NewBatch, Producer, Protocol, SHORT_TIMEOUT};
use crate::support::seeds::{seeds, stride};
use crate::support::simulated::{Options, Server, tiny_journal};

#[derive(Copy, Clone, Debug)]
struct Case {
    seed: u64,
    protocol: Protocol,
    policy: &'static str,
    has_journal: bool,
    /// The internal topics exist, with the flush policy. Otherwise the script creates them.
    has_internal_topics: bool,
    /// Otherwise the producers lose their power too, and only timeouts end their transactions.
    do_producers_survive: bool,
}

#[derive(Copy, Clone, Debug)]
enum Cut {
    AfterOp(u64),
    AfterResponse(u64),
}

/// Begins a transaction with a batch for each of these partitions, and with offsets.
async fn fill(producer: &mut Producer, partitions: &[usize]) {
    let batch = |partition: &usize| NewBatch { partition: *partition, keys: vec![0], padding: 100 };
    producer.begin();
    producer.write(&partitions.iter().map(batch).collect::<Vec<_>>()).await.unwrap();
    producer.send_offsets().await.unwrap();
}

/// The outcomes differ, so that a missing or a repeated marker shows.
async fn commit_then_abort(network: Rc<Network>, protocol: Protocol) {
    let mut producer = Producer::start(&network, 0, protocol, LONG_TIMEOUT).await;
    fill(&mut producer, &[0, 1, 2, 0]).await;
    producer.commit().await.unwrap();
    fill(&mut producer, &[0, 1]).await;
    producer.abort().await.unwrap();
}

async fn fence_then_commit(network: Rc<Network>, protocol: Protocol) {
    let mut zombie = Producer::start(&network, 1, protocol, LONG_TIMEOUT).await;
    fill(&mut zombie, &[0, 1]).await;
    let mut successor = Producer::start(&network, 1, protocol, LONG_TIMEOUT).await;
    fill(&mut successor, &[1, 2]).await;
    let late = [NewBatch { partition: 0, keys: vec![0], padding: 0 }];
    assert!(zombie.write(&late).await.is_err(), "a fenced producer writes");
    assert!(zombie.commit().await.is_err(), "a fenced producer commits");
    successor.commit().await.unwrap();
}

async fn time_out(network: Rc<Network>, protocol: Protocol) {
    let mut producer = Producer::start(&network, 2, protocol, SHORT_TIMEOUT).await;
    fill(&mut producer, &[1, 2]).await;
    let is_aborted = || network.history.borrow().outcome(producer.transaction) == Outcome::Aborted;
    // A restart gives the transaction its whole timeout again.
    while !is_aborted() {
        network.world.advance(SHORT_TIMEOUT);
        let deadline = network.world.now().plus(Micros::from_ms(10));
        until(|| (is_aborted() || network.world.now() > deadline).then_some(())).await;
    }
    assert!(producer.commit().await.is_err(), "a transaction commits after its timeout");
}

/// The segments of "t" are so small that they roll during the script.
async fn create_topics(network: Rc<Network>, case: Case) {
    let (mut admin, policy) = (Client::new(&network), ("flush.policy", case.policy));
    admin.create_topic("t", 2, &[policy, ("segment.bytes", "1024")]).await;
    admin.create_topic("kept", 1, &[policy]).await;
    if case.has_internal_topics {
        let mut first = Producer::start(&network, 2, Protocol::V2, LONG_TIMEOUT).await;
        first.begin();
        first.send_offsets().await.unwrap();
        first.commit().await.unwrap();
        for topic in [OFFSETS_TOPIC, TRANSACTIONS_TOPIC] {
            let request = alteration(topic, &[("flush.policy", Some(case.policy))]);
            admin.call(0, 1, request, |response| response.responses[0].error_code).await.unwrap();
        }
    }
}

/// Returns false if the script has ended before the cut.
fn run(case: Case, cut: Cut) -> bool {
    let Case { seed, protocol, has_journal, do_producers_survive, .. } = case;
    let (network, tasks) = (Network::new(seed, History::default()), Tasks::default());
    // The journal's logs use write-behind or write-through.
    let journal = has_journal.then(|| tiny_journal([0, usize::MAX][(seed % 2) as usize]));
    let options = Options { journal, ..tasks.options(&network) };
    let mut server = Server::spawn(&network.world, &options).unwrap();
    tasks.spawn(Role::Admin, create_topics(Rc::clone(&network), case));
    tasks.finish(&mut server, Role::Admin).unwrap();

    match cut {
        Cut::AfterOp(nth) => network.world.cut_after(nth),
        Cut::AfterResponse(nth) => network.cut_after_response(nth),
    }
    for partition in 0..PARTITIONS.len() {
        tasks.spawn(Role::Consumer, Consumer::new(&network, partition, 1 << 20).follow());
    }
    tasks.spawn(Role::Producer, commit_then_abort(Rc::clone(&network), protocol));
    tasks.spawn(Role::Producer, fence_then_commit(Rc::clone(&network), protocol));
    tasks.spawn(Role::Producer, time_out(Rc::clone(&network), protocol));
    let settle = |server: &mut Server| {
        tasks.finish(server, Role::Producer)?;
        tasks.spawn(Role::Admin, read_everything(Rc::clone(&network)));
        tasks.finish(server, Role::Admin)
    };
    if settle(&mut server).is_ok() {
        return false;
    }

    network.world.power_cut();
    drop(server);
    tasks.kill(Role::Admin);
    if !do_producers_survive {
        tasks.kill(Role::Producer);
    }
    let mut server = Server::spawn(&network.world, &options).unwrap();
    if !do_producers_survive {
        tasks.spawn(Role::Admin, outwait(Rc::clone(&network), LONG_TIMEOUT));
        tasks.finish(&mut server, Role::Admin).unwrap();
    }
    settle(&mut server).unwrap();
    let history = network.history.borrow();
    let counts = [Outcome::Committed, Outcome::Aborted].map(|outcome| history.count(outcome));
    assert_eq!(history.count(Outcome::InDoubt), 0, "{history:?}");
    assert!(!do_producers_survive || counts == [3, 3], "{history:?}");
    true
}

/// `first_mode` chooses the protocol and the journal for seed 0.
fn sweep(policy: &'static str, first_mode: u64, do_producers_survive: bool) {
    let stride = stride(3);
    for seed in seeds(0..1) {
        let mode = seed + first_mode;
        let protocol = [Protocol::V1, Protocol::V2][(mode % 2) as usize];
        let (has_journal, has_internal_topics) = (mode % 4 < 2, do_producers_survive);
        let case =
            Case { seed, protocol, policy, has_journal, has_internal_topics, do_producers_survive };
        let is_cut = |cut: &Cut| {
            let result = catch_unwind(AssertUnwindSafe(|| run(case, *cut)));
            result.unwrap_or_else(|_| panic!("{case:?} fails with the cut {cut:?}"))
        };
        let last_cut = |kind: fn(u64) -> Cut| {
            let steps = (1 + first_mode % stride as u64..).step_by(stride);
            steps.take_while(|nth| is_cut(&kind(*nth))).last().unwrap_or(0)
        };
        let (after_ops, after_responses) = (last_cut(Cut::AfterOp), last_cut(Cut::AfterResponse));
        println!("{case:?}: cuts up to op {after_ops} and response {after_responses}");
        assert!(after_ops > 50 && after_responses > 20, "{case:?} tests little");
    }
}

#[test]
fn no_power_cut_tears_a_transaction_under_policies_that_ack_durably() {
    for (mode, policy) in (0..).zip(["each", "group", "dsync", "group:300us"]) {
        sweep(policy, mode, true);
    }
}

/// All but `os` flush now and then during the script.
#[test]
fn no_power_cut_tears_a_transaction_under_policies_that_flush_later() {
    for (mode, policy) in (0..).zip(["interval:5ms", "os", "bytes:400", "records:3"]) {
        sweep(policy, mode, true);
    }
}

#[test]
fn no_transaction_hangs_if_its_producer_loses_the_power_too() {
    sweep("os", 2, false);
}
