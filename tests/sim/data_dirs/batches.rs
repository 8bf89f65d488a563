//! The topics of one request share their syncs.

use ringlog_engine::io::sim::World;
use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use super::harness::Server;
use super::returning::AB;

const TOPICS: usize = 200;
const SYNC_US: u64 = 1_000_000;

/// Returns about as many as the syncs that `work` waits for, one after the other.
fn syncs(server: &mut Server, work: impl FnOnce(&mut Server) -> Vec<Code>) -> u64 {
    let began = server.world.now();
    assert_eq!(work(server), [Code::NONE; TOPICS]);
    (server.world.now().since(began).0 + SYNC_US / 2) / SYNC_US
}

#[test]
fn a_request_for_many_topics_takes_few_syncs_and_its_ack_outlasts_a_power_cut() {
    let (world, names) = (World::new(1), || (0..TOPICS).map(|number| format!("t{number}")));
    let restart = || {
        world.power_cut();
        world.faults(|faults| faults.fdatasync_us = 200);
        let server = Server::start(&world, &AB).unwrap();
        world.faults(|faults| faults.fdatasync_us = SYNC_US);
        server
    };
    let created = syncs(&mut restart(), |server| {
        let topic = |name| CreatableTopic {
            name,
            num_partitions: 1,
            replication_factor: 1,
            ..Default::default()
        };
        let request =
            CreateTopicsRequest { topics: names().map(topic).collect(), ..Default::default() };
        let response = server.ask_kafka(7, request).unwrap();
        // An append's ack relies on the name of the first segment.
        let segments = server.specs.values().map(|spec| spec.dir.join(format!("{:020}.log", 0)));
        assert_eq!(segments.filter_map(|path| world.durable_file(path)).count(), TOPICS);
        response.topics.iter().map(|it| it.error_code).collect()
    });
    let altered = syncs(&mut restart(), |server| {
        let (name, value) = ("segment.ms".to_owned(), Some("5000".to_owned()));
        let configs = vec![ConfigChange { name, config_operation: 0, value }];
        let resource = |resource_name| ResourceChanges {
            resource_type: 2,
            resource_name,
            configs: configs.clone(),
        };
        let resources = names().map(resource).collect();
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        server.ask_kafka(1, request).unwrap().responses.iter().map(|it| it.error_code).collect()
    });
    let deleted = syncs(&mut restart(), |server| {
        assert!(server.catalogue.topics().iter().all(|topic| topic.configs.len() == 1));
        let request = DeleteTopicsRequest { topic_names: names().collect(), ..Default::default() };
        server.ask_kafka(5, request).unwrap().responses.iter().map(|it| it.error_code).collect()
    });
    assert!(restart().catalogue.topics().is_empty());
    let all = [created, altered, deleted];
    assert!(all.iter().all(|syncs| (1..=TOPICS as u64 / 5).contains(syncs)), "{all:?}");
}
