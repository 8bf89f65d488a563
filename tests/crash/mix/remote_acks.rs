//! Switches `remote.acks`, and bounds what a failover may take from a topic without it.
//!
//! With standbys only "plain" is switched, because the checker of transactions knows no
//! asynchronous loss. Without them the machine is never lost, so the topics with transactions are
//! switched. "plain" is not then: damage halts its copy, and with that its remote acks.
//!
//! If a log is in the cut, these are in the bucket:
//!
//! - all that was acked before a request that has got a remote ack;
//! - all that is two intervals old, while the store keeps up;
//! - everything, after a stop that exits with 0.

use std::future::pending;
use std::rc::Rc;

use ringlog_engine::io::Errno;
use ringlog_engine::io::sim::{FaultEffect, On};
use ringlog_kafka::Code;
use ringlog_kafka::messages::IncrementalAlterConfigsResponse;
use ringlog_kafka::stored::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use tracing::info;

use super::actions::{await_tick, repair_store};
use super::writer::{Habits, run_writer};
use super::{KEPT, LOGS, PLAIN, Scene, Simulation, disk};
use crate::support::simulated::{Crashed, REMOTE_INTERVAL, Server};
use crate::transactions::client::{Client, Role, alteration};

/// A server in trouble may never answer, so a soloist gets only this many steps.
const CLIENT_STEPS_MAX: u32 = 400;

pub fn switch(it: &mut Simulation, server: &mut Server) {
    if it.scene.is_plain_asynchronous {
        // A janitor runs alone, so no deletion overlaps the switch.
        it.spawn_alone(Role::Janitor, |scene, _| switch_plain(scene));
    } else if it.bucket.is_some() && !it.scene.has_remote_acks {
        let ((topic, index), stays_on) = (it.pick(&LOGS[..=KEPT]), it.prng.below(4) == 0);
        let is_open =
            server.on_log(topic, index as usize, |log| log.last_stable() < log.high_watermark());
        it.spawn(Role::Admin, async move |scene: Rc<Scene>, _| {
            // The other settings of "t" may contradict this one.
            let is_set = set(&scene, topic, true).await.is_ok()
                && (stays_on || set(&scene, topic, false).await.is_ok());
            let is_in_transaction = is_set && is_open == Some(true);
            scene.count_if(is_in_transaction, "switches of remote.acks in a transaction");
        });
    }
}

/// Makes the segments of one log with `remote.acks`, or of a coordinator, unreadable for a while.
/// The ticks go on without it, and no transaction may tear or hang if a failover comes meanwhile.
pub fn stall_a_copy(it: &mut Simulation, _: &mut Server) {
    if it.scene.has_remote_acks && it.is_worn {
        let topic = it.pick(&["t", "kept", "kept", OFFSETS_TOPIC, TRANSACTIONS_TOPIC]);
        info!("the segments of {topic}-0 cannot be opened");
        let (path, failure) = (format!("/{topic}-0/0"), FaultEffect::Fail(Errno::EIO));
        it.world.faults(|faults| (0..12).for_each(|_| faults.plan(On::Open, &path, 1, failure)));
    }
}

async fn set(scene: &Scene, topic: &str, is_on: bool) -> Result<(), Code> {
    info!("{topic} is to get remote.acks={is_on}");
    let value = if is_on { "true" } else { "false" };
    let mut changes = vec![("remote.acks", Some(value)), ("remote.storage.enable", Some("true"))];
    if topic == "plain" {
        scene.defaults.forget_plain();
        changes.push(("remote.log.copy.disable", None));
    }
    let error_of = |response: &IncrementalAlterConfigsResponse| response.responses[0].error_code;
    let releases = u64::from(!is_on && topic != "plain");
    scene.network.history.borrow_mut().releases_sent += releases;
    let set = Client::new(&scene.network).call(0, 1, alteration(topic, &changes), error_of).await;
    scene.network.history.borrow_mut().releases_ended += releases;
    set?;
    info!("{topic} has remote.acks={is_on}");
    scene.count(if is_on { "switches to remote acks" } else { "switches to local acks" });
    Ok(())
}

async fn switch_plain(scene: Rc<Scene>) {
    let is_on = !scene.ledger().has_remote_acks(PLAIN[0]);
    scene.ledger().switch_plain(false);
    set(&scene, "plain", is_on).await.unwrap();
    if is_on {
        scene.ledger().switch_plain(true);
        await_tick(&scene).await;
        scene.ledger().switch_copied();
    }
}

/// Call this after a failover.
pub fn excuse_uncopied(scene: &Scene) {
    let excuses = scene.ledger().excuse_uncopied();
    scene.add("asynchronous acks that a failover may lose", excuses.granted);
    scene.add("asynchronous acks that a failover must keep", excuses.denied);
    let is_switched = scene.ledger().has_remote_acks(PLAIN[0]);
    scene.count_if(is_switched, "failovers with switched remote acks");
}

/// Appends to "plain" on a healthy machine, perhaps after a switch, and ends the process right
/// after the last ack. All other clients are paused, because their remote acks would start ticks
/// that copy these records too.
pub fn end_after_appends(it: &mut Simulation, server: &mut Server) -> Result<(), Crashed> {
    info!("all clients but one are paused");
    disk::repair(&it.world);
    repair_store(it);
    it.tasks.kill(Role::SlowReader);
    it.tasks.spawn(Role::Soloist, pending());
    if it.tasks.count(Role::Janitor) == 0
        && (it.scene.ledger().has_remote_acks(PLAIN[0]) || it.prng.below(3) == 0)
    {
        // Only a tick shows that the uploader has started, and a switch to local acks needs none.
        it.spawn(Role::Soloist, async |scene: Rc<Scene>, _| {
            switch_plain(Rc::clone(&scene)).await;
            await_tick(&scene).await;
        });
    } else {
        it.spawn(Role::Soloist, async |scene: Rc<Scene>, _| await_tick(&scene).await);
    }
    let does_store_keep_up = run_soloist(it, server)?;
    let is_asynchronous = !it.scene.ledger().has_remote_acks(PLAIN[0]);
    if does_store_keep_up && is_asynchronous && append(it, server)? {
        wait_two_intervals(it, server)?;
    }
    if does_store_keep_up && append(it, server)? && is_asynchronous && it.prng.below(4) > 0 {
        return server.stop();
    }
    it.world.cut_after(0);
    Err(Crashed)
}

/// Returns true if the client has ended. The soloist that remains keeps the others paused.
fn run_soloist(it: &Simulation, server: &mut Server) -> Result<bool, Crashed> {
    let is_done = || it.tasks.count(Role::Soloist) == 1;
    (0..CLIENT_STEPS_MAX).take_while(|_| !is_done()).try_for_each(|_| server.step())?;
    Ok(is_done())
}

fn append(it: &mut Simulation, server: &mut Server) -> Result<bool, Crashed> {
    let habits = Habits::one_at_a_time(it.pick(&PLAIN));
    it.spawn(Role::Soloist, |scene, prng| run_writer(scene, prng, habits));
    run_soloist(it, server)
}

fn wait_two_intervals(it: &Simulation, server: &mut Server) -> Result<(), Crashed> {
    let before = it.scene.ledger().now();
    // Blocking I/O also takes simulated time, but stops all threads, so only steps count.
    let steps = 2 * REMOTE_INTERVAL.0 / it.options().step.0;
    (0..steps).try_for_each(|_| server.step())?;
    if !it.is_fenced() && !it.scene.may_fail_a_flush.get() {
        let protects_more = it.scene.ledger().ticked_after(before);
        it.scene.count_if(protects_more, "quiet intervals that must copy acks");
    }
    Ok(())
}
