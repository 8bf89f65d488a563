//! Wall clocks that are wrong for a while, and records that only a wrong age would delete.
//!
//! A seed lasts less than a day, so neither of the two topics here may ever lose its start: "aged"
//! has old timestamps under the built-in retention, and "daily" true ones under a retention of a
//! day.

use std::rc::Rc;

use ringlog_engine::format::batch::Codec;
use ringlog_engine::format::builder::BatchBuilder;
use ringlog_engine::io::sim::{Prng, World};
use tracing::info;

use super::{COMPACT_EAGERLY, Scene, Simulation, actions};
use crate::clock::{HOUR_MS, MONTH_MS, append, set_clock_error, true_ms};
use crate::settings::values::TIERED;
use crate::support::simulated::Server;
use crate::transactions::client::{Client, Role};
use crate::transactions::consumer::log_start;

const TOPICS: [&str; 2] = ["aged", "daily"];
const ERRORS_MS: [i64; 6] =
    [48 * HOUR_MS, MONTH_MS, 120 * MONTH_MS, -48 * HOUR_MS, -MONTH_MS, -120 * MONTH_MS];

pub async fn create_topics(scene: &Scene, has_bucket: bool) {
    let compact = [("cleanup.policy", Some("compact,delete"))];
    let aged = [if has_bucket { &TIERED[..] } else { &compact }, &COMPACT_EAGERLY].concat();
    actions::create(scene, "aged", 1, &aged).await;
    actions::create(scene, "daily", 1, &[&aged[..], &[("retention.ms", Some("1day"))]].concat())
        .await;
}

pub fn start_writer(it: &mut Simulation, server: &mut Server) {
    let is_evicted = server.on_log("aged", 0, |log| log.local_start().get() > 0);
    it.scene.count_if(is_evicted == Some(true), "old records only in the bucket");
    it.spawn_alone(Role::Archivist, async |scene: Rc<Scene>, mut prng| {
        let (mut client, world) = (Client::new(&scene.network), &scene.network.world);
        for (topic, age_ms) in TOPICS.into_iter().zip([12 * MONTH_MS, 0]) {
            let (mut builder, value) = (BatchBuilder::new(), vec![0; prng.below(800) as usize]);
            builder.append(
                Some(&[prng.below(4) as u8]),
                Some(&value),
                &[],
                true_ms(world) - age_ms,
            );
            append(&mut client, (topic, 0), builder.finish(Codec::None, None).unwrap()).await;
        }
        scene.count("old records");
        scene.count_if(error_ms(world) < 0, "records under a clock that is behind");
        check(Rc::clone(&scene)).await;
    });
}

pub async fn check(scene: Rc<Scene>) {
    for topic in TOPICS {
        let start = log_start(&mut Client::new(&scene.network), (topic, 0)).await;
        assert_eq!(start, 0, "{topic} has lost records that nobody has asked to delete");
    }
}

fn error_ms(world: &World) -> i64 {
    world.wall_ms() - true_ms(world)
}

/// Makes a right clock wrong, or a wrong one right.
fn jump(it: &mut Simulation, situation: &'static str) {
    if it.has_clock_jumps {
        let error_ms = if error_ms(&it.world) == 0 { it.pick(&ERRORS_MS) } else { 0 };
        info!("the clock is wrong by {} hours", error_ms / HOUR_MS);
        set_clock_error(&it.world, error_ms);
        it.scene.count(situation);
    }
}

/// No start can know of a jump back that was never saved, so no record may arrive under such a
/// clock.
pub fn undo_unsaved_jump_back(it: &Simulation, server: Option<&mut Server>) {
    if error_ms(&it.world) < 0 && !server.is_some_and(|server| server.control.watch_clock()) {
        info!("the clock is right again");
        set_clock_error(&it.world, 0);
    }
}

pub fn jump_while_running(it: &mut Simulation, server: &mut Server) {
    jump(it, "jumps of a running server's clock");
    undo_unsaved_jump_back(it, Some(server));
}

pub fn maybe_jump_before_start(it: &mut Simulation) {
    if it.prng.below(3) == 0 {
        jump(it, "jumps of the clock across a restart");
    }
}

/// Gives a standby's machine a skewed clock, and sometimes a wrong one.
pub fn set_standby_clock(world: &World, prng: &mut Prng) {
    let wrong_ms = ERRORS_MS.get(prng.below(4 * ERRORS_MS.len() as u64) as usize);
    set_clock_error(world, wrong_ms.unwrap_or(&0) + prng.below(6000) as i64 - 3000);
}
