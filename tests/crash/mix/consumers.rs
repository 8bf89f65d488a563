//! Members of a group with the consumer protocol. They lose responses, revoke slowly, change their
//! subscriptions, leave and die. While its session lasts, a member alone has its partitions.

use std::collections::BTreeMap;
use std::rc::Rc;

use ringlog_engine::io::sim::Prng;
use ringlog_kafka::{Code, TopicId};
use ringlog_wire::types::Micros;

use super::Scene;
use crate::support::member::Member;
use crate::support::simulated::GROUP_SESSION;
use crate::transactions::client::{Client, is_retriable};
use crate::transactions::coordinator_of;

pub const MEMBERS: usize = 3;
const GROUP: &str = "consumers";

/// The member that has each partition, and the earliest end of its session.
pub type Leases = BTreeMap<(TopicId, i32), (usize, Micros)>;

fn subscribe(scene: &Scene, member: &mut Member, prng: &mut Prng) {
    // Without `remote.acks`, a takeover may forget who has a partition of `plain`.
    let has_plain = !scene.is_plain_asynchronous;
    let patterns = ["", "k.*", if has_plain { "kept|pl.*" } else { "kept" }];
    member.settings.subscribed_topic_regex = Some(patterns[prng.below(3) as usize].into());
    member.settings.server_assignor = Some(if prng.coin() { "range" } else { "uniform" }.into());
}

/// Replaces a member's leases by those for the partitions that it owns.
fn lease(scene: &Scene, number: usize, member: &Member, until: Micros) {
    let (mut leases, now) = (scene.leases.borrow_mut(), scene.network.world.now());
    leases.retain(|_, (holder, until)| *holder != number && *until > now);
    for partition in member.owned.iter().filter(|_| until > now) {
        let other = leases.insert(*partition, (number, until));
        assert_eq!(other, None, "{partition:?} also goes to {member:?}");
    }
}

pub async fn run_consumer(scene: Rc<Scene>, number: usize, mut prng: Prng) {
    for life in 0.. {
        let mut member = Member::new(GROUP, &format!("{number}.{life}"), &["t"]);
        member.settings.instance_id = (number == 0).then(|| "static".into());
        subscribe(&scene, &mut member, &mut prng);
        let mut client = Client::new(&scene.network);
        consume(&scene, &mut client, number, &mut member, &mut prng).await;
        member.reset(-1 - i32::from(prng.coin()));
        lease(&scene, number, &member, Micros(0));
        if prng.below(4) > 0 {
            client.heartbeat(member.full()).await;
        }
    }
}

async fn consume(
    scene: &Scene,
    client: &mut Client,
    number: usize,
    member: &mut Member,
    prng: &mut Prng,
) {
    let (world, mut until, mut is_full) = (&scene.network.world, Micros(0), true);
    let mut has_missed_one = false;
    while prng.below(30) > 0 {
        let sent_at = world.now();
        let mut response =
            client.heartbeat(if is_full { member.full() } else { member.bare() }).await;
        let lost = response.take_if(|_| prng.below(6) == 0);
        has_missed_one |= lost.is_some_and(|it| it.assignment.is_some());
        // After a timeout, librdkafka only repeats its request on a new connection.
        is_full |= response.is_some() || prng.coin();
        match response.map(|it| (it.error_code, it)) {
            Some((Code::NONE, response)) => {
                assert!(!std::mem::take(&mut has_missed_one) || response.assignment.is_some());
                member.take(&response);
                // The coordinator's clock counts milliseconds, and is read once for each round.
                (until, is_full) = (sent_at.plus(Micros(GROUP_SESSION.0 / 2)), prng.below(4) == 0);
            }
            Some((Code::UNKNOWN_MEMBER_ID | Code::FENCED_MEMBER_EPOCH, response)) => {
                assert!(member.owned.is_empty() || until <= world.now(), "{member:?} {response:?}");
                member.reset(0);
            }
            Some((code, _)) => assert!(is_retriable(code) || code == Code::UNRELEASED_INSTANCE_ID),
            None => client.disconnect(coordinator_of(GROUP)),
        }
        lease(scene, number, member, until);
        scene.network.sleep(Micros::from_ms(prng.below(20))).await;
        if member.owned != member.assigned && prng.coin() {
            member.revoke();
            lease(scene, number, member, until);
            scene.count("revocations");
            is_full = true;
        } else if prng.below(12) == 0 {
            subscribe(scene, member, prng);
            is_full = true;
        }
    }
}

/// Whatever state the earlier members have left, new ones get a partition each.
pub async fn check_convergence(scene: Rc<Scene>) {
    let mut members = ["a", "b", "c"].map(|id| Member::new(GROUP, id, &["t", "kept"]));
    let mut client = Client::new(&scene.network);
    while members.iter().any(|member| member.owned.len() != 1) {
        for member in &mut members {
            match client.heartbeat(member.full()).await {
                Some(response) if response.error_code == Code::NONE => member.take(&response),
                _ => member.reset(0),
            }
            member.revoke();
        }
    }
}
