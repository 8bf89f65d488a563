//! Every request of both protocols, without a login, without the right, and with just that right.
//! The matches are exhaustive, so a new request needs an entry here.

use ringlog_kafka::{ApiKey, RecordsRange, Request, RequestHead};
use ringlog_wire::protocol::aborted::AbortedRequest;
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::epochs::EpochEndRequest;
use ringlog_wire::protocol::groups::GroupsFrame;
use ringlog_wire::protocol::log_dirs::LogDirsRequest;
use ringlog_wire::protocol::stats::{LagRequest, StatsRequest};
use ringlog_wire::protocol::transactions::EndTransactionRequest;
use ringlog_wire::protocol::{metadata, offsets, topics};

use super::*;
use crate::support::kafka::{frame, placement_in};
use crate::support::member::Member;
use crate::support::offset;

const GROUP_ID: &str = "secret-group";
const TXN_ID: &str = "secret-id";
/// The errors for a forbidden topic, group, cluster and transactional id.
const REFUSALS: [i16; 4] = [29, 30, 31, 53];

/// A message with these fields, and defaults in the others.
macro_rules! with {
    ($message:path $(, $field:ident: $value:expr)*) => {{
        use $message as Built;
        #[allow(clippy::needless_update, reason = "some messages have no other field")]
        Built { $($field: $value,)* ..Default::default() }
    }};
}

/// A request about a topic's records or metadata, and the operation that it needs on the topic.
fn about_records(api: ApiKey, topic: Topic) -> Option<(Request, i8)> {
    let name = topic.name.to_owned();
    Some(match api {
        ApiKey::Produce => {
            let records = RecordsRange { at: 0, len: batch().len() };
            let partition_data = vec![PartitionProduceData { index: 0, records }];
            let topic_data = vec![TopicProduceData { name, topic_id: topic.id, partition_data }];
            (with!(ProduceRequest, acks: 1, topic_data: topic_data).into(), WRITE)
        }
        ApiKey::Fetch => (kafka_fetch(topic).into(), READ),
        ApiKey::ListOffsets => {
            let one = ListOffsetsTopic { name, partitions: vec![Default::default()] };
            (with!(ListOffsetsRequest, topics: vec![one]).into(), DESCRIBE)
        }
        ApiKey::OffsetForLeaderEpoch => {
            let one = OffsetForLeaderTopic { topic: name, partitions: vec![Default::default()] };
            (with!(OffsetForLeaderEpochRequest, topics: vec![one]).into(), DESCRIBE)
        }
        ApiKey::DeleteRecords => {
            let one = DeleteRecordsTopic { name, partitions: vec![Default::default()] };
            (with!(DeleteRecordsRequest, topics: vec![one]).into(), DELETE)
        }
        ApiKey::DescribeProducers => {
            let one = ProducersRequestTopic { name, partition_indexes: vec![0] };
            (DescribeProducersRequest { topics: vec![one] }.into(), READ)
        }
        ApiKey::Metadata => {
            let one = with!(MetadataRequestTopic, name: Some(name));
            (with!(MetadataRequest, topics: Some(vec![one])).into(), DESCRIBE)
        }
        ApiKey::DescribeTopicPartitions => {
            let topics = vec![TopicName { name }];
            (with!(DescribeTopicPartitionsRequest, topics: topics).into(), DESCRIBE)
        }
        _ => return None,
    })
}

/// A request that manages a topic, and the operation that it needs on the topic.
fn about_topic(api: ApiKey, topic: Topic) -> Option<(Request, i8)> {
    let name = topic.name.to_owned();
    Some(match api {
        ApiKey::CreateTopics => {
            let one = with!(CreatableTopic, name: name, num_partitions: 1, replication_factor: 1);
            (with!(CreateTopicsRequest, topics: vec![one]).into(), CREATE)
        }
        ApiKey::DeleteTopics => {
            let topics = vec![DeleteTopicState { name: None, topic_id: topic.id }];
            (with!(DeleteTopicsRequest, topics: topics, topic_names: vec![name]).into(), DELETE)
        }
        ApiKey::CreatePartitions => {
            let one = with!(CreatePartitionsTopic, name: name, count: 2);
            (with!(CreatePartitionsRequest, topics: vec![one]).into(), ALTER)
        }
        ApiKey::DescribeConfigs => {
            let one = with!(DescribeConfigsResource, resource_type: TOPIC, resource_name: name);
            (with!(DescribeConfigsRequest, resources: vec![one]).into(), DESCRIBE_CONFIGS)
        }
        ApiKey::AlterConfigs => {
            let one = with!(AlterConfigsResource, resource_type: TOPIC, resource_name: name);
            (with!(AlterConfigsRequest, resources: vec![one]).into(), ALTER_CONFIGS)
        }
        ApiKey::IncrementalAlterConfigs => {
            let one = with!(ResourceChanges, resource_type: TOPIC, resource_name: name);
            (with!(IncrementalAlterConfigsRequest, resources: vec![one]).into(), ALTER_CONFIGS)
        }
        _ => return None,
    })
}

/// A request about a group and its offsets, and the operations that it needs on group and topic.
fn about_offsets(api: ApiKey, topic: Topic) -> Option<(Request, i8, i8)> {
    let (name, group_id) = (topic.name.to_owned(), GROUP_ID.to_owned());
    Some(match api {
        ApiKey::OffsetCommit => (kafka_commit(GROUP_ID, topic).into(), READ, READ),
        ApiKey::OffsetFetch => {
            let one =
                OffsetFetchRequestTopic { name, topic_id: topic.id, partition_indexes: vec![0] };
            let topics = Some(vec![one]);
            let group =
                with!(OffsetFetchRequestGroup, group_id: GROUP_ID.into(), topics: topics.clone());
            let request =
                OffsetFetchRequest { group_id, topics, groups: vec![group], require_stable: false };
            (request.into(), DESCRIBE, DESCRIBE)
        }
        ApiKey::OffsetDelete => {
            let topics =
                vec![OffsetDeleteRequestTopic { name, partitions: vec![Default::default()] }];
            (OffsetDeleteRequest { group_id, topics }.into(), DELETE, READ)
        }
        _ => return None,
    })
}

/// A request about a transaction, and all rights that its newest version needs.
fn about_transactions(api: ApiKey, topic: Topic) -> Option<(Request, Vec<AclCreation>)> {
    let (name, id, group) = (topic.name.to_owned(), TXN_ID.to_owned(), GROUP_ID.to_owned());
    let on_id = |operation| right(operation, TRANSACTIONAL_ID, TXN_ID);
    let on_group = right(READ, GROUP, GROUP_ID);
    Some(match api {
        ApiKey::AddPartitionsToTxn => {
            let request = AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: id,
                v3_and_below_topics: vec![AddPartitionsToTxnTopic { name, partitions: vec![0] }],
                ..Default::default()
            };
            (request.into(), vec![on_cluster(CLUSTER_ACTION)])
        }
        ApiKey::AddOffsetsToTxn => {
            let request = with!(AddOffsetsToTxnRequest, transactional_id: id, group_id: group);
            (request.into(), vec![on_id(WRITE), on_group])
        }
        ApiKey::TxnOffsetCommit => {
            let partitions = vec![Default::default()];
            let topics = vec![TxnOffsetCommitRequestTopic { name, topic_id: topic.id, partitions }];
            let request = with!(TxnOffsetCommitRequest, transactional_id: id, group_id: group);
            (TxnOffsetCommitRequest { topics, ..request }.into(), vec![on_id(WRITE), on_group])
        }
        ApiKey::EndTxn => (with!(EndTxnRequest, transactional_id: id).into(), vec![on_id(WRITE)]),
        ApiKey::WriteTxnMarkers => {
            let topics = vec![WritableTxnMarkerTopic { name, partition_indexes: vec![0] }];
            let markers = vec![with!(WritableTxnMarker, topics: topics)];
            (WriteTxnMarkersRequest { markers }.into(), vec![on_cluster(ALTER)])
        }
        ApiKey::DescribeTransactions => {
            let request = DescribeTransactionsRequest { transactional_ids: vec![id] };
            (request.into(), vec![on_id(DESCRIBE)])
        }
        _ => return None,
    })
}

/// A request about the whole cluster, and the right that it needs.
fn about_cluster(api: ApiKey, topic: Topic) -> Option<(Request, Vec<AclCreation>)> {
    use ApiKey::*;
    let cluster = |request: Request, operation| (request, vec![on_cluster(operation)]);
    let configs = |request: Request| cluster(request, DESCRIBE_CONFIGS);
    Some(match api {
        ElectLeaders => {
            let asked = vec![TopicPartitions { topic: topic.name.into(), partitions: vec![0] }];
            cluster(with!(ElectLeadersRequest, topic_partitions: Some(asked)).into(), ALTER)
        }
        ListPartitionReassignments => {
            cluster(ListPartitionReassignmentsRequest::default().into(), DESCRIBE)
        }
        AlterPartitionReassignments => {
            cluster(AlterPartitionReassignmentsRequest::default().into(), ALTER)
        }
        AlterReplicaLogDirs => cluster(placement_in("/", (topic.name, 0)).into(), ALTER),
        DescribeQuorum => cluster(DescribeQuorumRequest::default().into(), DESCRIBE),
        DescribeLogDirs => cluster(DescribeLogDirsRequest::default().into(), DESCRIBE),
        ListConfigResources => configs(ListConfigResourcesRequest::default().into()),
        DescribeClientQuotas => configs(DescribeClientQuotasRequest::default().into()),
        DescribeAcls => cluster(DescribeAclsRequest::default().into(), DESCRIBE),
        CreateAcls => cluster(
            CreateAclsRequest { creations: vec![right(ALL, TOPIC, topic.name)] }.into(),
            ALTER,
        ),
        DeleteAcls => {
            cluster(DeleteAclsRequest { filters: vec![Default::default()] }.into(), ALTER)
        }
        DescribeUserScramCredentials => {
            cluster(DescribeUserScramCredentialsRequest::default().into(), DESCRIBE)
        }
        AlterUserScramCredentials => {
            let deletions = vec![ScramCredentialDeletion { name: "nobody".into(), mechanism: 1 }];
            cluster(with!(AlterUserScramCredentialsRequest, deletions: deletions).into(), ALTER)
        }
        _ => return None,
    })
}

/// A request and all rights that it needs, or `None` if everybody may send it.
fn kafka_case(api: ApiKey, topic: Topic) -> Option<(Request, Vec<AclCreation>)> {
    use ApiKey::*;
    let group = |request: Request, operation| (request, vec![right(operation, GROUP, GROUP_ID)]);
    let on_topic = |operation| right(operation, TOPIC, topic.name);
    let id = GROUP_ID.to_owned();
    Some(match api {
        Produce
        | Fetch
        | ListOffsets
        | OffsetForLeaderEpoch
        | DeleteRecords
        | DescribeProducers
        | Metadata
        | DescribeTopicPartitions
        | CreateTopics
        | DeleteTopics
        | CreatePartitions
        | DescribeConfigs
        | AlterConfigs
        | IncrementalAlterConfigs => {
            let (request, operation) =
                about_records(api, topic).or(about_topic(api, topic)).unwrap();
            (request, vec![on_topic(operation)])
        }
        OffsetCommit | OffsetFetch | OffsetDelete => {
            let (request, of_group, of_topic) = about_offsets(api, topic).unwrap();
            (request, vec![right(of_group, GROUP, GROUP_ID), on_topic(of_topic)])
        }
        InitProducerId => (InitProducerIdRequest::default().into(), vec![on_topic(WRITE)]),
        AddPartitionsToTxn | AddOffsetsToTxn | TxnOffsetCommit | EndTxn | WriteTxnMarkers
        | DescribeTransactions | ListTransactions => about_transactions(api, topic)?,
        FindCoordinator => {
            let request = with!(FindCoordinatorRequest, coordinator_keys: vec![id.clone()]);
            group(FindCoordinatorRequest { key: id, ..request }.into(), DESCRIBE)
        }
        JoinGroup => group(with!(JoinGroupRequest, group_id: id).into(), READ),
        SyncGroup => group(with!(SyncGroupRequest, group_id: id).into(), READ),
        Heartbeat => group(with!(HeartbeatRequest, group_id: id).into(), READ),
        LeaveGroup => group(with!(LeaveGroupRequest, group_id: id).into(), READ),
        DescribeGroups => group(with!(DescribeGroupsRequest, groups: vec![id]).into(), DESCRIBE),
        ConsumerGroupHeartbeat => group(Member::new(GROUP_ID, "m", &[]).full().into(), READ),
        ConsumerGroupDescribe => {
            group(with!(ConsumerGroupDescribeRequest, group_ids: vec![id]).into(), DESCRIBE)
        }
        DeleteGroups => group(DeleteGroupsRequest { groups_names: vec![id] }.into(), DELETE),
        ElectLeaders
        | ListPartitionReassignments
        | AlterPartitionReassignments
        | AlterReplicaLogDirs
        | DescribeQuorum
        | DescribeLogDirs
        | ListConfigResources
        | DescribeClientQuotas
        | DescribeAcls
        | CreateAcls
        | DeleteAcls
        | DescribeUserScramCredentials
        | AlterUserScramCredentials => about_cluster(api, topic)?,
        ApiVersions | SaslHandshake | SaslAuthenticate | DescribeCluster | ListGroups => None?,
        ShareGroupHeartbeat => None?,
    })
}

/// Like [`kafka_case`], with the request's frame.
fn native_case(api: Api, topic: Topic) -> Option<(Vec<u8>, AclCreation)> {
    let Topic { name, handle, .. } = topic;
    let on_topic = |frame, operation| (frame, right(operation, TOPIC, name));
    Some(match api {
        Api::Produce => on_topic(native_produce(handle), WRITE),
        Api::Fetch => on_topic(native_fetch(handle, 0), READ),
        Api::Flush => on_topic(native(&offsets::FlushRequest { handle }), WRITE),
        Api::Roll => on_topic(native(&offsets::RollRequest { handle }), WRITE),
        Api::Aborted => on_topic(native(&AbortedRequest { handle, from: offset(0) }), READ),
        Api::EpochEnd => on_topic(native(&EpochEndRequest { handle, epoch: 0 }), DESCRIBE),
        Api::ListOffsets => {
            let (timestamp, isolation) = (-1, Default::default());
            on_topic(
                native(&offsets::ListOffsetsRequest { handle, timestamp, isolation }),
                DESCRIBE,
            )
        }
        Api::DeleteRecords => {
            on_topic(native(&offsets::DeleteRecordsRequest { handle, before: 0 }), DELETE)
        }
        Api::InitProducer => {
            let (transactional_id, timeout_ms, producer_id, epoch) = (None, 0, -1, -1);
            let request =
                offsets::InitProducerRequest { transactional_id, timeout_ms, producer_id, epoch };
            on_topic(native(&request), WRITE)
        }
        Api::Metadata => on_topic(native(&metadata::MetadataRequest::Names(vec![name])), DESCRIBE),
        Api::CreateTopic => {
            on_topic(native(&CreateRequest { name, partitions: 1, configs: Vec::new() }), CREATE)
        }
        Api::DeleteTopic => on_topic(native(&topics::DeleteRequest { name }), DELETE),
        Api::DescribeTopic => on_topic(native(&topics::DescribeRequest { name }), DESCRIBE),
        Api::AlterTopic => {
            on_topic(native(&topics::AlterRequest { name, changes: Vec::new() }), ALTER_CONFIGS)
        }
        Api::AddPartitions => {
            on_topic(native(&topics::AddPartitionsRequest { name, partitions: 2 }), ALTER)
        }
        Api::Stats => (native(&StatsRequest::default()), on_cluster(DESCRIBE)),
        Api::LogDirs => (native(&LogDirsRequest { topics: Vec::new() }), on_cluster(DESCRIBE)),
        Api::EndTransaction => {
            let (transactional_id, producer_id, epoch, commit) = (TXN_ID, 0, 0, false);
            let request = EndTransactionRequest { transactional_id, producer_id, epoch, commit };
            (native(&request), right(WRITE, TRANSACTIONAL_ID, TXN_ID))
        }
        // `ask` wraps Kafka's requests in the latter.
        Api::Hello | Api::Groups => None?,
    })
}

fn encode(api: ApiKey, version: i16, request: &Request) -> (RequestHead, Vec<u8>) {
    let head = RequestHead { api, version, correlation: 1 };
    (head, head.request("test", request).filled_from(&batch()))
}

/// Returns true if a response is a refusal. A refusal must have no record, and no name that its
/// request lacks.
fn is_refusal(errors: &[i16], request: &[u8], response: &[u8]) -> bool {
    let is_refusal = errors.iter().any(|error| REFUSALS.contains(error));
    for secret in ["secret-topic", GROUP_ID, TXN_ID, "payload"] {
        assert!(!is_refusal || has(request, secret) || !has(response, secret), "{secret}");
    }
    is_refusal
}

/// Sends a Kafka request, in a native one if `wraps`. Returns true if it is refused.
fn ask(peer: &mut Peer, wraps: bool, (head, request): (RequestHead, Vec<u8>)) -> bool {
    let response = match wraps {
        true => peer.call(&native(&GroupsFrame(&request))).unwrap().split_off(BODY_AT),
        false => peer.call(&request).unwrap(),
    };
    let text = format!("{:?}", head.read_response(&response).unwrap());
    let codes = text.split("error_code: Code(").skip(1);
    let errors: Vec<i16> =
        codes.map(|rest| rest[..rest.find(')').unwrap()].parse().unwrap()).collect();
    // These versions have no field for the error, and list nothing.
    let is_mute = head.api == ApiKey::DescribeLogDirs && head.version < 3 && errors == [0];
    is_refusal(&errors, &request, &response) || is_mute
}

fn ask_native(peer: &mut Peer, api: Api, request: &[u8]) -> bool {
    let response = peer.call(request).unwrap();
    let error = match api {
        Api::Metadata => {
            metadata::MetadataResponse::parse(&response[BODY_AT..]).unwrap().topics[0].error
        }
        _ => native_error(&response),
    };
    is_refusal(&[error], request, &response)
}

/// All rights on the resources of `needs`, except the one in `lacking`. With Alter on the cluster,
/// ClusterAction is denied too, which may stand for it.
fn all_but(needs: &[AclCreation], lacking: &AclCreation) -> Vec<AclCreation> {
    let all = needs.iter().map(|need| AclCreation { operation: ALL, ..need.clone() });
    let substitute = (*lacking == on_cluster(ALTER)).then(|| on_cluster(CLUSTER_ACTION));
    let denied = [lacking.clone()].into_iter().chain(substitute);
    all.chain(denied.map(|right| AclCreation { permission_type: DENY, ..right })).collect()
}

/// Creates a topic with a record and a committed offset.
fn used_topic(guarded: &mut Guarded, name: &'static str) -> Topic {
    let topic = guarded.create(name);
    guarded.native("admin").call(&native_produce(topic.handle));
    guarded.admin.ask(9, kafka_commit(GROUP_ID, topic));
    topic
}

#[test]
fn no_request_is_served_without_a_login() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let topic = used_topic(&mut guarded, "secret-topic");
    for &api in ApiKey::ALL {
        let request = match api {
            ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate => continue,
            ApiKey::DescribeCluster => DescribeClusterRequest::default().into(),
            ApiKey::ShareGroupHeartbeat => ShareGroupHeartbeatRequest::default().into(),
            ApiKey::ListGroups => ListGroupsRequest::default().into(),
            ApiKey::ListTransactions => ListTransactionsRequest::default().into(),
            _ => kafka_case(api, topic).unwrap().0,
        };
        let (_, frame) = encode(api, *api.versions().end(), &request);
        assert_eq!(connect(guarded.server.kafka()).call(&frame), None, "{api:?}");
    }
    let wrapped = native(&GroupsFrame(&frame(5, ListGroupsRequest::default(), &[])));
    let frames = Api::ALL.iter().filter_map(|api| Some(native_case(*api, topic)?.0));
    let mut peers = Vec::new();
    // Refusals are delayed, so all requests are sent first.
    for frame in frames.chain([wrapped]) {
        let mut peer = connect(guarded.server.native());
        std::io::Write::write_all(&mut peer.0, &frame).unwrap();
        peers.push(peer);
    }
    for mut peer in peers {
        assert_eq!(peer.next().map(|response| native_error(&response)), Some(58));
        assert_eq!(peer.next(), None);
    }
}

#[test]
fn every_version_of_every_request_is_refused_to_strangers_and_to_users_without_rights() {
    let mut guarded = Guarded::start(LoginFlag::Optional);
    let existing = used_topic(&mut guarded, "secret-topic");
    // An unknown id has its own error, and no name to hide.
    let absent = Topic { name: "absent", id: [0; 16], ..existing };
    let anonymous = (connect(guarded.server.kafka()), connect(guarded.server.native()));
    for (mut kafka, mut own) in [anonymous, (guarded.kafka("alice"), guarded.native("alice"))] {
        for topic in [existing, absent] {
            for &api in ApiKey::ALL {
                let Some((request, _)) = kafka_case(api, topic) else { continue };
                for version in api.versions() {
                    assert!(
                        ask(&mut kafka, false, encode(api, version, &request)),
                        "{api:?} {version}"
                    );
                    if api.is_about_groups() && !api.is_consumer_protocol()
                        || api.is_about_transactions()
                        || api.is_about_access()
                    {
                        assert!(
                            ask(&mut own, true, encode(api, version, &request)),
                            "{api:?} {version}"
                        );
                    }
                }
            }
            for &api in Api::ALL {
                let Some((frame, _)) = native_case(api, topic) else { continue };
                assert!(ask_native(&mut own, api, &frame), "{api:?}");
            }
        }
    }
    assert_eq!(guarded.admin.topic("secret-topic", false), (Code::NONE, 1));
    assert_eq!(guarded.admin.topic("absent", false).0, Code::UNKNOWN_TOPIC_OR_PARTITION);
}

#[test]
fn each_kafka_request_needs_exactly_its_rights_and_an_idempotent_producer_only_write() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (mut topic, mut alice) = (used_topic(&mut guarded, "t"), guarded.kafka("alice"));
    for &api in ApiKey::ALL {
        let Some((request, needs)) = kafka_case(api, topic) else { continue };
        let mut is_refused =
            || ask(&mut alice, false, encode(api, *api.versions().end(), &request));
        for lacking in &needs {
            guarded.set_rights(&all_but(&needs, lacking));
            assert!(is_refused(), "{api:?} without {lacking:?}");
        }
        guarded.set_rights(&needs);
        assert!(!is_refused(), "{api:?}");
        if api == ApiKey::DeleteTopics {
            topic = used_topic(&mut guarded, "t");
        } else if api == ApiKey::DeleteGroups {
            guarded.admin.ask(9, kafka_commit(GROUP_ID, topic));
        }
    }
}

#[test]
fn each_native_request_needs_exactly_the_right_of_its_kafka_twin() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (mut topic, mut alice) = (guarded.create("secret-topic"), guarded.native("alice"));
    for &api in Api::ALL {
        let Some((frame, need)) = native_case(api, topic) else { continue };
        let needs = [need];
        guarded.set_rights(&all_but(&needs, &needs[0]));
        assert!(ask_native(&mut alice, api, &frame), "{api:?}");
        guarded.set_rights(&needs);
        assert!(!ask_native(&mut alice, api, &frame), "{api:?}");
        if api == Api::DeleteTopic {
            topic = guarded.create(topic.name);
        }
    }
}

#[test]
fn lists_show_only_what_the_user_may_describe() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    let (secret, shown) = (used_topic(&mut guarded, "secret-topic"), guarded.create("shown-topic"));
    for (group, topic) in [("shown-group", shown), ("shown-group", secret), (GROUP_ID, shown)] {
        guarded.admin.ask(9, kafka_commit(group, topic));
    }
    let [topic, group] = [right(READ, TOPIC, shown.name), right(READ, GROUP, "shown-group")];
    guarded.set_rights(&[topic, group, on_cluster(DESCRIBE), on_cluster(DESCRIBE_CONFIGS)]);
    let kafka = [
        frame(12, MetadataRequest::default(), &[]),
        frame(0, DescribeTopicPartitionsRequest::default(), &[]),
        frame(5, ListGroupsRequest::default(), &[]),
        frame(4, DescribeLogDirsRequest::default(), &[]),
        frame(1, ListConfigResourcesRequest::default(), &[]),
        frame(7, with!(OffsetFetchRequest, group_id: "shown-group".into()), &[]),
    ];
    let own = [
        native(&metadata::MetadataRequest::All),
        native(&GroupsFrame(&kafka[2])),
        native(&LogDirsRequest { topics: Vec::new() }),
        native(&StatsRequest { flags: 0, partitions_max: Some(100) }),
        native(&StatsRequest { flags: 1, partitions_max: Some(100) }),
        native(&LagRequest { lags_max: 100 }),
    ];
    for user in ["admin", "alice"] {
        for (mut peer, frames) in [(guarded.kafka(user), &kafka), (guarded.native(user), &own)] {
            for (at, frame) in frames.iter().enumerate() {
                let response = peer.call(frame).unwrap();
                assert!(has(&response, "shown-"), "{user} {at}");
                assert_eq!(has(&response, "secret-"), user == "admin", "{user} {at}");
            }
        }
    }
    let asked = [secret, shown].map(|topic| with!(MetadataRequestTopic, topic_id: topic.id));
    let mut request = with!(MetadataRequest, topics: Some(asked.into()));
    request.include_topic_authorized_operations = true;
    let [hidden, visible] = &guarded.kafka("alice").ask(12, request).topics[..] else { panic!() };
    assert_eq!((hidden.error_code, &hidden.name), (Code::TOPIC_AUTHORIZATION_FAILED, &None));
    assert_eq!(visible.topic_authorized_operations, 1 << READ | 1 << DESCRIBE);
    let described = guarded
        .native("alice")
        .call(&native(&topics::DescribeRequest { name: shown.name }))
        .unwrap();
    assert!(has(&described, shown.name) && !has(&described, "retention.ms"));
}

#[test]
fn auto_creation_needs_create_and_the_offsets_topic_an_administrator() {
    let mut guarded = Guarded::start(LoginFlag::Required);
    used_topic(&mut guarded, "secret-topic");
    let (mut kafka, mut own) = (guarded.kafka("alice"), guarded.native("alice"));
    guarded.set_rights(&[right(WRITE, TOPIC, "*")]);
    assert_eq!(kafka.topic("new", true), (Code::TOPIC_AUTHORIZATION_FAILED, 0));
    assert_eq!(kafka.topic("new", false), (Code::UNKNOWN_TOPIC_OR_PARTITION, 0));
    guarded.set_rights(&[right(ALL, TOPIC, "*")]);
    assert_eq!(kafka.topic("new", true), (Code::NONE, 1));
    let name = "__consumer_offsets";
    let frame = own.call(&native(&metadata::MetadataRequest::Names(vec![name]))).unwrap();
    let handle = metadata::MetadataResponse::parse(&frame[BODY_AT..]).unwrap().topics[0].partitions
        [0]
    .handle;
    for request in [native_produce(handle), native(&topics::DeleteRequest { name })] {
        assert_eq!(native_error(&own.call(&request).unwrap()), 29);
    }
}
