//! The cost of a request does not grow with what else the server has. Each test alternates between
//! a small and a large case, and compares them over several rounds.

use ringlog_client::blocking::Client;
use ringlog_engine::format::batch::{Codec, assign};
use ringlog_wire::protocol::produce::ProduceRequest;
use ringlog_wire::types::AckLevel;

use super::{counter, create, in_memory, threads};
use crate::kafka::Served;
use crate::support::batch;
use crate::support::member::Member;
use crate::support::process::{Server, ringlog};
use crate::support::wait::wait_until;

const ROUNDS: usize = 7;

/// The CPU time, in nanoseconds, that the threads with this prefix spend on `work`.
fn cpu_ns(server: &Server, prefix: &str, work: impl FnOnce()) -> u64 {
    let total = || -> u64 {
        let own = threads(server).into_iter().filter(|(name, _)| name.starts_with(prefix));
        let stats = own.map(|(_, dir)| std::fs::read_to_string(dir.join("schedstat")).unwrap());
        stats.map(|line| line.split(' ').next().unwrap().parse::<u64>().unwrap()).sum()
    };
    let before = total();
    work();
    total() - before
}

fn cheapest(mut costs: impl FnMut(usize) -> [u64; 2]) -> [u64; 2] {
    let rounds = Vec::from_iter((0..ROUNDS).map(&mut costs));
    [0, 1].map(|case| rounds.iter().map(|round| round[case]).min().unwrap())
}

fn append(client: &Client, topic: &str, records: &[u8]) {
    let place = client.partition(topic, 0).unwrap();
    let mut connection = client.open(place.shard).unwrap();
    let request = ProduceRequest { handle: place.handle, ack: AckLevel::Written, batches: records };
    (0..100).for_each(|_| connection.call(&request).unwrap());
}

#[test]
fn an_append_costs_the_same_behind_thousands_of_segments() {
    let mut served = in_memory(&["--flush=os", "--topic-default=retention.ms=-1"], |_| ());
    create(&served, "t", 2);
    assert!(served.server.stop().success());
    let records = batch(&[b"value"], Codec::None, 1000);
    for offset in 0..4000 {
        let (mut log, name) = (records.clone(), format!("data/t1-0/{offset:020}"));
        assign(&mut log, offset, 0).unwrap();
        let time_index = [&1000_i64.to_be_bytes()[..], &[0; 4]].concat();
        for (kind, bytes) in [("log", log), ("index", Vec::new()), ("timeindex", time_index)] {
            std::fs::write(served.dir.path().join(&name).with_extension(kind), bytes).unwrap();
        }
    }
    // Two shards would measure the topics on two cores, whose speeds differ.
    let server = &Server::start(&served.dir.path().join("data"), 1, &served.flags, |_| ());
    let client = &mut server.client();
    let mut cost = |topic| cpu_ns(server, "shard", || append(client, topic, &records));
    // A virtual CPU's speed changes from moment to moment, so costs are compared within a round.
    let mut rounds = Vec::from_iter((0..3 * ROUNDS).map(|_| ["t0", "t1"].map(&mut cost)));
    rounds.sort_by_key(|[short, long]| 1000 * long / short.max(&1));
    let [short, long] = rounds[rounds.len() / 2];
    assert!(2 * long <= 3 * short, "{short} ns with one segment, {long} ns with 4,000");
}

#[test]
fn a_new_topic_costs_a_group_of_logged_in_members_its_matches_only_once() {
    let served = in_memory(&["--login=optional"], |data| {
        let grant = ["acl", "grant", "ANONYMOUS", "admin", "--all", "--data-dir", data];
        assert!(ringlog(&grant).output().unwrap().status.success());
    });
    create(&served, "t", 400);
    let mut peer = served.connect(0);
    let mut groups = [("small", 2), ("large", 100)].map(|(group, count)| {
        let member = |id: usize| {
            let mut member = Member::new(group, &id.to_string(), &[]);
            member.settings.subscribed_topic_regex = Some("t.*".into());
            member.take(&peer.ask(1, member.full()));
            member
        };
        Vec::from_iter((0..count).map(member))
    });
    let [small, large] = cheapest(|round| {
        for members in &mut groups {
            wait_until("the group is stable", || {
                for member in &mut *members {
                    member.take(&peer.ask(1, member.full()));
                    member.revoke();
                }
                members.iter().map(|member| member.owned.len()).sum::<usize>() == 400 + round
            });
        }
        // A group puts off its next assignment for a time that follows from the last one's work.
        std::thread::sleep(std::time::Duration::from_millis(100));
        create(&served, &format!("t{round}-"), 1);
        groups.each_mut().map(|members| {
            let (before, member) = (members[0].epoch(), &mut members[0]);
            let is_new = || {
                member.take(&peer.ask(1, member.full()));
                member.revoke();
                member.epoch() > before
            };
            cpu_ns(&served.server, "groups", || wait_until("there is a new assignment", is_new))
        })
    });
    assert!(large <= 4 * small, "{small} ns with 2 members, {large} ns with 100");
}

#[test]
fn shards_sleep_while_they_wait_for_the_control_thread() {
    let served = Served::new(&["--busy-poll=off"]);
    let before = counter(&served.server, "ticks");
    create(&served, "t", 1200);
    let ticks = counter(&served.server, "ticks") - before;
    assert!(ticks < 20 * 1200, "{ticks} iterations for 1,200 topics");
}
