//! Shards as brokers, and the requests of Kafka's admin clients.

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::{GroupRecord, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use ringlog_kafka::{ApiKey, Code};

use super::settings::described;
use super::{Peer, Served};
use crate::support::kafka::{fetch, frame, response};

#[test]
fn each_shard_is_a_broker_that_serves_and_reports_only_its_partitions() {
    let served = Served::new(&[]);
    let all = served
        .connect(0)
        .ask(0, MetadataRequest { topics: Some(Vec::new()), ..Default::default() });
    for (shard, broker) in all.brokers.iter().enumerate() {
        assert_eq!(format!("{}:{}", broker.host, broker.port), served.address(shard));
        let mut peer = served.connect(shard);
        let mut led = Vec::new();
        for one in &all.topics[0].partitions {
            let answer = peer.ask(12, fetch(&[(one.partition_index, 0)]));
            let told = &answer.responses[0].partitions[0];
            match told.error_code {
                Code::NONE if one.leader_id == broker.node_id => led.push(one.partition_index),
                code => assert_eq!((code.0, told.current_leader.leader_id), (6, one.leader_id)),
            }
        }
        let dirs = peer.ask(4, DescribeLogDirsRequest::default());
        let reported = dirs.results[0].topics[0].partitions.iter().map(|one| one.partition_index);
        assert!(led.len() == 2 && reported.eq(led));
    }
}

#[test]
fn clients_are_told_the_advertised_address() {
    let served = Served::new(&["--kafka-advertise=log.example:19092"]);
    let brokers = served.connect(1).ask(12, MetadataRequest::default()).brokers;
    let told: Vec<_> = brokers.iter().map(|one| (one.node_id, &*one.host, one.port)).collect();
    assert_eq!(told, [(1, "log.example", 19092), (2, "log.example", 19093)]);
}

#[test]
fn a_client_that_is_too_new_is_told_the_versions_to_try() {
    let served = Served::new(&[]);
    let mut peer = served.connect(0);
    let answer = peer.call(&frame(127, ApiVersionsRequest::default(), &[])).unwrap();
    let refused = response::<ApiVersionsRequest>(0, &answer);
    assert_eq!(refused.error_code, Code::UNSUPPORTED_VERSION);
    assert_eq!(refused.api_keys, [ApiVersion { api_key: 18, min_version: 0, max_version: 5 }]);
    let all = peer.ask(3, ApiVersionsRequest::default()).api_keys;
    assert_eq!((all.len(), all[0].min_version), (ApiKey::ALL.len(), 0));
    let mistaken = peer.ask(5, ApiVersionsRequest { node_id: 2, ..Default::default() });
    assert_eq!(mistaken.error_code, Code::REBOOTSTRAP_REQUIRED);
}

#[test]
fn a_topic_is_created_by_use_only_if_client_and_server_allow_it() {
    let unknown = (Code::UNKNOWN_TOPIC_OR_PARTITION, 0);
    let served = Served::new(&["--kafka-partitions=3"]);
    let mut peer = served.connect(1);
    assert_eq!(peer.topic("new", false), unknown);
    assert_eq!(peer.topic("new", true), (Code::NONE, 3));
    assert_eq!(peer.topic("../new", true), (Code::INVALID_TOPIC_EXCEPTION, 0));
    assert_eq!(Served::new(&["--kafka-auto-create=false"]).connect(0).topic("new", true), unknown);
}

#[test]
fn each_topic_of_a_request_has_its_own_result_and_a_check_changes_nothing() {
    let served = Served::new(&[]);
    let mut peer = served.connect(0);
    let asked = [
        ("a", 2, 1),
        ("t", 1, 1),
        ("b", 1, 2),
        ("c", i32::MAX, 1),
        ("d", -1, -1),
        ("__consumer_offsets", 1, 1),
    ];
    let topics = asked.map(|(name, num_partitions, replication_factor)| CreatableTopic {
        name: name.into(),
        num_partitions,
        replication_factor,
        ..Default::default()
    });
    for (validate_only, partitions) in [(true, 0), (false, 2)] {
        let request = CreateTopicsRequest { topics: topics.to_vec(), timeout_ms: 0, validate_only };
        let results = peer.ask(7, request).topics;
        assert_eq!(
            results.iter().map(|one| one.error_code.0).collect::<Vec<_>>(),
            [0, 36, 38, 37, 0, 42]
        );
        assert!(results[2].error_message.as_ref().unwrap().contains("no replication"));
        assert_eq!(peer.topic("a", false).1, partitions);
    }
    let topic_names = ["a", "b", "d"].map(String::from).into();
    let results = peer.ask(5, DeleteTopicsRequest { topic_names, ..Default::default() }).responses;
    assert_eq!(results.iter().map(|one| one.error_code.0).collect::<Vec<_>>(), [0, 3, 0]);
    assert_eq!(peer.ask(12, MetadataRequest::default()).topics.len(), 1);
}

#[test]
fn added_partitions_are_served_listed_in_pages_and_kept() {
    let served = Served::new(&[]);
    let mut peer = served.connect(0);
    for (count, code) in [(4, Code::INVALID_PARTITIONS), (7, Code::NONE)] {
        let topics = vec![CreatePartitionsTopic { name: "t".into(), count, assignments: None }];
        let grown = peer.ask(3, CreatePartitionsRequest { topics, ..Default::default() });
        assert_eq!(grown.results[0].error_code, code);
    }
    assert_eq!(peer.topic("t", false), (Code::NONE, 7));
    let served = served.killed_and_restarted();
    let (mut peer, mut cursor) = (served.connect(1), None);
    for wanted in [0..3, 3..6, 6..7] {
        let request = DescribeTopicPartitionsRequest {
            topics: Vec::new(),
            response_partition_limit: 3,
            cursor,
        };
        let page = peer.ask(0, request);
        assert!(page.topics[0].partitions.iter().map(|one| one.partition_index).eq(wanted));
        cursor = page.next_cursor;
    }
    assert_eq!(cursor, None);
}

/// The value of a setting of `t`, then those that it overrides, each with its source.
fn layers(peer: &mut Peer, name: &str) -> Vec<String> {
    let (resource_name, configuration_keys) = ("t".into(), Some(vec![name.into()]));
    let resources =
        vec![DescribeConfigsResource { resource_type: 2, resource_name, configuration_keys }];
    let request =
        DescribeConfigsRequest { resources, include_synonyms: true, ..Default::default() };
    let synonyms = peer.ask(4, request).results.remove(0).configs.remove(0).synonyms.into_iter();
    synonyms.map(|one| format!("{} {}={}", one.source, one.name, one.value.unwrap())).collect()
}

#[test]
fn settings_are_changed_and_shown_with_their_sources() {
    let served = Served::new(&["--topic-default=retention.ms=5000"]);
    let mut peer = served.connect(0);
    let mut change = |name: &str, config_operation, value: &str, validate_only| {
        let configs =
            vec![ConfigChange { name: name.into(), config_operation, value: Some(value.into()) }];
        let resources =
            vec![ResourceChanges { resource_type: 2, resource_name: "t".into(), configs }];
        peer.ask(1, IncrementalAlterConfigsRequest { resources, validate_only }).responses[0]
            .error_code
    };
    assert_eq!(change("retention.ms", 0, "7", false), Code::NONE);
    assert_eq!(change("retention.ms", 0, "8", true), Code::NONE);
    assert_eq!(change("retention.ms", 0, "soon", false), Code::INVALID_CONFIG);
    assert_eq!(change("cleanup.policy", 2, "compact", false), Code::NONE);
    assert_eq!(change("cleanup.policy", 3, "delete", false), Code::NONE);
    let wanted = ["1 retention.ms=7", "4 log.retention.ms=5000", "5 log.retention.ms=604800000"];
    assert_eq!(layers(&mut peer, "retention.ms"), wanted);
    assert_eq!(layers(&mut peer, "cleanup.policy")[0], "1 cleanup.policy=compact");
    let resources = vec![AlterConfigsResource {
        resource_type: 2,
        resource_name: "t".into(),
        configs: Vec::new(),
    }];
    peer.ask(2, AlterConfigsRequest { resources, validate_only: false });
    assert_eq!(layers(&mut peer, "retention.ms"), wanted[1..]);
}

#[test]
fn logins_and_unknown_coordinators_are_refused_with_the_reason() {
    let served = Served::new(&[]);
    let login = served.connect(0).ask(1, SaslHandshakeRequest { mechanism: "PLAIN".into() });
    assert_eq!(login.error_code, Code::UNSUPPORTED_SASL_MECHANISM);
    let request = FindCoordinatorRequest {
        key_type: 2,
        coordinator_keys: vec!["id".into()],
        ..Default::default()
    };
    let refused = served.connect(0).ask(6, request).coordinators.remove(0);
    assert_eq!(refused.error_code, Code::INVALID_REQUEST);
    assert!(refused.error_message.unwrap().contains("only consumer groups and transactions"));
}

/// librdkafka reports an error only if it gets to send its heartbeat.
#[test]
fn a_share_consumer_gets_a_fatal_error_and_the_log_says_why() {
    let served = Served::new(&[]);
    let mut peer = served.connect(0);
    let announced = peer.ask(3, ApiVersionsRequest::default()).api_keys;
    assert!(announced.iter().any(|api| (api.api_key, api.max_version) == (76, 1)));
    let refusal = peer.ask(1, ShareGroupHeartbeatRequest::default());
    assert_eq!(refusal.error_code, Code::UNSUPPORTED_VERSION);
    assert_eq!(served.server.lines(&refusal.error_message.unwrap()).len(), 1);
}

#[test]
fn clients_are_told_of_the_newer_transaction_protocol_and_of_their_coordinator() {
    let served = Served::new(&[]);
    let mut peer = served.connect(0);
    for version in [3, 4] {
        let told = peer.ask(version, ApiVersionsRequest::default());
        let [feature, groups, ..] = &told.finalized_features[..] else { panic!("{told:?}") };
        assert_eq!((&*feature.name, feature.max_version_level), ("transaction.version", 2));
        assert_eq!((&*groups.name, groups.max_version_level), ("group.version", 1));
        assert_eq!(told.finalized_features_epoch, 0);
        let from_zero = told.supported_features.iter().filter(|it| it.min_version == 0);
        assert_eq!(from_zero.count(), 2 * usize::from(version == 4));
    }
    let coordinator_keys = (0..8).map(|number| format!("id-{number}")).collect();
    let request = FindCoordinatorRequest { key_type: 1, coordinator_keys, ..Default::default() };
    let found = peer.ask(6, request).coordinators;
    assert!(found.iter().all(|one| one.error_code == Code::NONE));
    assert!([1, 2].iter().all(|node| found.iter().any(|one| one.node_id == *node)));
}

#[test]
fn tools_that_ask_for_the_metadata_version_are_told_that_of_kafka_4_0() {
    let served = Served::new(&[]);
    for version in [3, 4] {
        let told = served.connect(0).ask(version, ApiVersionsRequest::default());
        let finalized = told.finalized_features.iter().find(|it| it.name == "metadata.version");
        let supported = told.supported_features.iter().find(|it| it.name == "metadata.version");
        assert_eq!(finalized.map(|it| it.max_version_level), Some(25));
        assert_eq!(supported.map(|it| (it.min_version, it.max_version)), Some((25, 25)));
    }
}

#[test]
fn any_replication_factor_is_accepted_only_on_request_and_one_copy_is_kept() {
    for (flags, wanted) in [(&[][..], [38, 38, 39]), (&["--kafka-any-replication"], [0, 38, 0])] {
        let served = Served::new(flags);
        let by_factor = |name: &str, replication_factor| CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor,
            ..Default::default()
        };
        let mut assigned = by_factor("assigned", -1);
        assigned.assignments.push(Default::default());
        assigned.assignments[0].broker_ids = vec![1, 2];
        let topics = vec![by_factor("three", 3), by_factor("none", 0), assigned];
        let request = CreateTopicsRequest { topics, timeout_ms: 0, validate_only: false };
        let results = served.connect(0).ask(7, request).topics;
        assert!(results.iter().map(|one| one.error_code.0).eq(wanted), "{results:?}");
        let is_accepted = wanted[0] == 0;
        assert_eq!(results[0].replication_factor == 1, is_accepted);
        let message = results[0].error_message.clone().unwrap_or_default();
        assert_eq!(message.contains("--kafka-any-replication"), !is_accepted);
    }
}

/// Lag monitors ask for `__consumer_offsets` before any group exists, and decode its records.
#[test]
fn internal_topics_are_created_on_request_and_groups_are_stored_as_a_broker_does() {
    let served = Served::new(&["--kafka-partitions=3"]);
    let mut peer = served.connect(0);
    peer.ask(4, ListGroupsRequest::default());
    for name in [OFFSETS_TOPIC, TRANSACTIONS_TOPIC] {
        assert_eq!(peer.topic(name, false), (Code::UNKNOWN_TOPIC_OR_PARTITION, 0));
        assert_eq!(peer.topic(name, true), (Code::NONE, 1));
        assert_eq!(described(&mut peer, 2, name).1["cleanup.policy"], "compact");
    }
    peer.ask(4, ListGroupsRequest::default());
    assert_eq!(served.server.lines("a client has created"), [""; 0]);

    let group = GroupRecord::Group("g".into(), Some(Default::default()));
    let value = group.value().unwrap();
    assert_eq!(value[..2], [0, 3]);
    assert_eq!(GroupRecord::parse(&group.key(), Some(&value)), Ok(Some(group)));
}
