//! Presents the server as a Kafka cluster in which each shard is a broker, so that clients send
//! every append and fetch to the shard that owns its partition.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use ringlog_kafka::messages::*;
use ringlog_kafka::stored::is_internal_topic;
use ringlog_kafka::{ApiKey, Code, ParsedRequest, Request, Response};

use super::catalogue::{Catalogue, PartitionEntry, TopicEntry};
use super::named::{NO_ID, Named, epoch, once_each};
use super::rights::Rights;
use crate::access::Operation::Describe;
use crate::access::Resource;
use crate::format::name::check_topic;
use crate::policy::place::shard_of;
use crate::types::ShardId;

/// The announced features, each with its supported levels. The highest level is in effect.
const FEATURES: [(&str, RangeInclusive<i16>); 3] = [
    // These enable the newer protocols for transactions (KIP-890) and groups (KIP-848).
    ("transaction.version", 0..=2),
    ("group.version", 0..=1),
    // Tools such as Kafbat UI take this for the broker's version, and hide features without it. The
    // level is that of Kafka 4.0, the first release with both protocols, so most tools know it.
    ("metadata.version", 25..=25),
];

/// Most partitions in one DescribeTopicPartitions response, as in a Kafka broker.
pub(crate) const PAGE_PARTITIONS: i32 = 2000;

pub fn operations(is_asked: bool, all: i32) -> i32 {
    if is_asked { all } else { i32::MIN }
}

#[derive(Clone, Debug)]
pub struct Cluster {
    pub id: String,
    /// The node id of the first shard. The others count up from it.
    pub first_node: i32,
    /// The advertised host. If empty, each client is told the address that it connected to.
    pub host: String,
    /// The advertised port of each shard.
    pub ports: Vec<u16>,
    /// Kafka's `auto.create.topics.enable`.
    pub creates_topics: bool,
}

impl Cluster {
    pub fn node_id(&self, shard: ShardId) -> i32 {
        self.first_node.wrapping_add(shard.0.into()) & i32::MAX
    }

    pub fn shard_of_node(&self, node_id: i32) -> Option<ShardId> {
        (0..self.ports.len() as u16).map(ShardId).find(|shard| self.node_id(*shard) == node_id)
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeEndpoint> {
        (0..self.ports.len() as u16).map(|shard| self.node(ShardId(shard)))
    }

    fn node(&self, shard: ShardId) -> NodeEndpoint {
        let port = self.ports[usize::from(shard.0)].into();
        NodeEndpoint { node_id: self.node_id(shard), host: self.host.clone(), port, rack: None }
    }

    /// The advertised coordinator of a group or a transactional id. Any shard would serve it.
    pub fn coordinator(&self, group: &str) -> ShardId {
        shard_of(group, 0, self.ports.len() as u16)
    }

    /// The leader to name beside an error, so that the client need not ask for it (KIP-951). Its
    /// address is added to `nodes`.
    pub(crate) fn leader(
        &self,
        partition: Result<&PartitionEntry, Code>,
        error: Code,
        nodes: &mut Vec<NodeEndpoint>,
    ) -> LeaderIdAndEpoch {
        let is_wanted = matches!(error, Code::NOT_LEADER_OR_FOLLOWER | Code::FENCED_LEADER_EPOCH);
        let Some(partition) = partition.ok().filter(|one| is_wanted && one.gauges.is_open()) else {
            return LeaderIdAndEpoch::default();
        };
        let leader_id = self.node_id(partition.shard);
        if !nodes.iter().any(|node| node.node_id == leader_id) {
            nodes.push(self.node(partition.shard));
        }
        LeaderIdAndEpoch { leader_id, leader_epoch: epoch(partition) }
    }

    /// Responds to a request that needs only the catalogue.
    pub(crate) fn answer(
        &self,
        catalogue: &Catalogue,
        here: ShardId,
        received: &ParsedRequest,
        rights: &Rights,
    ) -> Option<Response> {
        let version = received.head.version;
        Some(match &received.request {
            Request::ApiVersions(request) => self.versions(here, request, version).into(),
            Request::Metadata(request)
                if !self.to_create(catalogue, request).any(|name| rights.may_auto_create(name)) =>
            {
                self.metadata(rights, catalogue, request, version).into()
            }
            Request::DescribeCluster(request) => self.describe(request, rights).into(),
            Request::DescribeTopicPartitions(request) => {
                self.page(catalogue, request, rights).into()
            }
            Request::FindCoordinator(request) => self.coordinators(request, version, rights).into(),
            Request::ElectLeaders(request) => elections(catalogue, request).into(),
            // There are no quotas, but `kafka-configs.sh` asks for them before it describes users.
            Request::DescribeClientQuotas(_) => {
                DescribeClientQuotasResponse { entries: Some(Vec::new()), ..Default::default() }
                    .into()
            }
            // Without this response, the Java client retries until it times out.
            Request::SaslHandshake(_) => {
                // With logins, this is a handshake that comes too late.
                let error_code = if rights.is_unrestricted() {
                    Code::UNSUPPORTED_SASL_MECHANISM
                } else {
                    Code::ILLEGAL_SASL_STATE
                };
                SaslHandshakeResponse { error_code, mechanisms: Vec::new() }.into()
            }
            Request::SaslAuthenticate(_) => {
                let error_code = Code::ILLEGAL_SASL_STATE;
                SaslAuthenticateResponse { error_code, ..Default::default() }.into()
            }
            _ => return None,
        })
    }

    fn versions(
        &self,
        here: ShardId,
        request: &ApiVersionsRequest,
        version: i16,
    ) -> ApiVersionsResponse {
        let means_another = request.cluster_id.as_ref().is_some_and(|id| *id != self.id)
            || ![-1, self.node_id(here)].contains(&request.node_id);
        let supported = FEATURES.into_iter().map(|(name, levels)| SupportedFeatureKey {
            name: name.into(),
            min_version: *levels.start(),
            max_version: *levels.end(),
        });
        let finalized = FEATURES.map(|(name, levels)| FinalizedFeatureKey {
            name: name.into(),
            min_version_level: *levels.end(),
            max_version_level: *levels.end(),
        });
        ApiVersionsResponse {
            error_code: if means_another { Code::REBOOTSTRAP_REQUIRED } else { Code::NONE },
            api_keys: ApiKey::ALL.iter().copied().map(announced).collect(),
            // Clients that send an older version fail on a feature whose range begins at 0.
            supported_features: supported.filter(|it| version >= 4 || it.min_version > 0).collect(),
            finalized_features_epoch: 0,
            finalized_features: finalized.into(),
            ..Default::default()
        }
    }

    /// The topics that are to be created before this request is answered.
    pub fn to_create<'r>(
        &self,
        catalogue: &Catalogue,
        request: &'r MetadataRequest,
    ) -> impl Iterator<Item = &'r str> {
        let creates = self.creates_topics && request.allow_auto_topic_creation;
        let asked = request.topics.iter().filter(move |_| creates).flatten();
        let names = asked.filter_map(|one| one.name.as_deref().filter(|_| one.topic_id == NO_ID));
        names.filter(|name| catalogue.topic(name).is_none() && check_topic(name).is_ok())
    }

    pub fn metadata(
        &self,
        rights: &Rights,
        catalogue: &Catalogue,
        request: &MetadataRequest,
        version: i16,
    ) -> MetadataResponse {
        let creates = self.creates_topics && request.allow_auto_topic_creation;
        let describe = |(name, id): (Option<&str>, _)| {
            let asked = name.unwrap_or_default();
            let mut found = Named::authorized(rights, Describe, catalogue, asked, id).0;
            // As on a broker, a client that would create the topic learns that it may not.
            if creates && found.err() == Some(Code::UNKNOWN_TOPIC_OR_PARTITION) {
                found = rights.check_create(asked).map_err(Code::from).and(found);
            }
            let allowed = rights.operations(Resource::Topic(found.map_or(asked, |t| &t.name)));
            let name = found.map_or(name, |topic| Some(&topic.name));
            let partitions = found.iter().flat_map(|topic| self.placed(topic, &topic.partitions));
            MetadataResponseTopic {
                error_code: topic_error(name, Code::of(found)),
                // A name may be null only from version 12 on.
                name: name.or((version < 12).then_some("")).map(str::to_owned),
                topic_id: found.map_or(id, |topic| topic.id),
                is_internal: name.is_some_and(is_internal_topic),
                partitions: partitions.collect(),
                topic_authorized_operations: operations(
                    request.include_topic_authorized_operations,
                    allowed,
                ),
            }
        };
        // In version 0, which has no null, the empty list asks for all topics.
        let topics = match request.topics.as_ref().filter(|asked| version > 0 || !asked.is_empty())
        {
            None => rights.topics(catalogue).map(|t| describe((Some(&t.name), NO_ID))).collect(),
            Some(asked) => {
                let asked = asked.iter().map(|one| {
                    (one.name.as_deref().filter(|_| one.topic_id == NO_ID), one.topic_id)
                });
                once_each(asked, |one| *one).map(describe).collect()
            }
        };
        let is_asked = request.include_cluster_authorized_operations;
        MetadataResponse {
            brokers: self.nodes().collect(),
            cluster_id: Some(self.id.clone()),
            controller_id: self.node_id(ShardId(0)),
            topics,
            cluster_authorized_operations: operations(
                is_asked,
                rights.operations(Resource::Cluster),
            ),
            ..Default::default()
        }
    }

    /// As on a broker, the replicas of a pending move are its target and then its source.
    fn placed(
        &self,
        topic: &TopicEntry,
        partitions: &[PartitionEntry],
    ) -> impl Iterator<Item = MetadataResponsePartition> {
        partitions.iter().map(|partition| {
            let (node, is_open) = (self.node_id(partition.shard), partition.gauges.is_open());
            let target = topic.moves.get(&partition.index).map(|to| self.node_id(*to));
            MetadataResponsePartition {
                error_code: if is_open { Code::NONE } else { Code::LEADER_NOT_AVAILABLE },
                partition_index: partition.index as i32,
                leader_id: if is_open { node } else { -1 },
                leader_epoch: if is_open { epoch(partition) } else { -1 },
                replica_nodes: target.into_iter().chain([node]).collect(),
                isr_nodes: vec![node],
                offline_replicas: if is_open { Vec::new() } else { vec![node] },
            }
        })
    }

    /// Describes topics in the order of their names, from the cursor on until the page is full.
    fn page(
        &self,
        catalogue: &Catalogue,
        request: &DescribeTopicPartitionsRequest,
        rights: &Rights,
    ) -> DescribeTopicPartitionsResponse {
        let names: BTreeSet<&String> = if request.topics.is_empty() {
            rights.topics(catalogue).map(|topic| &topic.name).collect()
        } else {
            request.topics.iter().map(|topic| &topic.name).collect()
        };
        let from = request.cursor.clone().unwrap_or_default();
        let mut remaining = request.response_partition_limit.clamp(1, PAGE_PARTITIONS) as usize;
        let mut page = DescribeTopicPartitionsResponse::default();
        for name in names.into_iter().filter(|name| **name >= from.topic_name) {
            let found = Named::authorized(rights, Describe, catalogue, name, NO_ID).0;
            let first = if *name == from.topic_name { from.partition_index.max(0) } else { 0 };
            let rest = found.ok().and_then(|topic| topic.partitions.get(first as usize..));
            let rest = rest.unwrap_or_default();
            let (shown, later) = rest.split_at(remaining.min(rest.len()));
            remaining -= shown.len();
            if !shown.is_empty() || later.is_empty() {
                page.topics.push(DescribedTopic {
                    error_code: topic_error(Some(name), Code::of(found)),
                    name: Some(name.clone()),
                    topic_id: found.map_or(NO_ID, |topic| topic.id),
                    is_internal: is_internal_topic(name),
                    partitions: found
                        .iter()
                        .flat_map(|it| self.placed(it, shown))
                        .map(described)
                        .collect(),
                    topic_authorized_operations: rights.operations(Resource::Topic(name)),
                });
            }
            if let Some(next) = later.first() {
                let partition_index = next.index as i32;
                page.next_cursor = Some(Cursor { topic_name: name.clone(), partition_index });
                break;
            }
        }
        page
    }

    fn describe(
        &self,
        request: &DescribeClusterRequest,
        rights: &Rights,
    ) -> DescribeClusterResponse {
        let brokers = DescribeClusterResponse::default();
        if request.endpoint_type != brokers.endpoint_type {
            let error_message = Some("ringlog has no controllers: use --bootstrap-server".into());
            let error_code = Code::MISMATCHED_ENDPOINT_TYPE;
            return DescribeClusterResponse { error_code, error_message, ..brokers };
        }
        let broker = |NodeEndpoint { node_id: broker_id, host, port, rack }| {
            DescribeClusterBroker { broker_id, host, port, rack, is_fenced: false }
        };
        let is_asked = request.include_cluster_authorized_operations;
        DescribeClusterResponse {
            cluster_id: self.id.clone(),
            controller_id: self.node_id(ShardId(0)),
            brokers: self.nodes().map(broker).collect(),
            cluster_authorized_operations: operations(
                is_asked,
                rights.operations(Resource::Cluster),
            ),
            ..brokers
        }
    }

    fn coordinators(
        &self,
        request: &FindCoordinatorRequest,
        version: i16,
        rights: &Rights,
    ) -> FindCoordinatorResponse {
        let find = |key: &String| {
            let check = |resource| {
                let denied = rights.check(Describe, resource).err();
                denied
                    .map_or((Code::NONE, None), |denied| (denied.into(), Some(denied.to_string())))
            };
            let (error_code, error_message) = match request.key_type {
                0 => check(Resource::Group(key)),
                1 => check(Resource::TransactionalId(key)),
                _ => {
                    let why = "ringlog coordinates only consumer groups and transactions";
                    (Code::INVALID_REQUEST, Some(why.to_owned()))
                }
            };
            let NodeEndpoint { node_id, host, port, .. } = match error_message {
                None => self.node(self.coordinator(key)),
                Some(_) => NodeEndpoint { node_id: -1, port: -1, ..Default::default() },
            };
            Coordinator { key: key.clone(), node_id, host, port, error_code, error_message }
        };
        let Coordinator { node_id, host, port, error_code, error_message, .. } =
            if version < 4 { find(&request.key) } else { Coordinator::default() };
        FindCoordinatorResponse {
            throttle_time_ms: 0,
            error_code,
            error_message,
            node_id,
            host,
            port,
            coordinators: request.coordinator_keys.iter().map(find).collect(),
        }
    }
}

/// The response to a version of ApiVersions that is too new.
pub(crate) fn unknown_version() -> ApiVersionsResponse {
    let api_keys = vec![announced(ApiKey::ApiVersions)];
    ApiVersionsResponse { error_code: Code::UNSUPPORTED_VERSION, api_keys, ..Default::default() }
}

/// Produce is announced from version 0 on, as a broker announces it. Without that, librdkafka
/// before 2.11.1 sends gzip, snappy and lz4 batches uncompressed and does not say so.
fn announced(api: ApiKey) -> ApiVersion {
    let (first, max_version) = api.versions().into_inner();
    let min_version = if api == ApiKey::Produce { 0 } else { first };
    ApiVersion { api_key: api as i16, min_version, max_version }
}

fn topic_error(name: Option<&str>, found: Code) -> Code {
    let is_illegal = found == Code::UNKNOWN_TOPIC_OR_PARTITION
        && name.is_some_and(|name| check_topic(name).is_err());
    if is_illegal { Code::INVALID_TOPIC_EXCEPTION } else { found }
}

fn described(placed: MetadataResponsePartition) -> DescribedPartition {
    DescribedPartition {
        error_code: Code::NONE,
        partition_index: placed.partition_index,
        leader_id: placed.leader_id,
        leader_epoch: placed.leader_epoch,
        replica_nodes: placed.replica_nodes,
        isr_nodes: placed.isr_nodes,
        eligible_leader_replicas: Some(Vec::new()),
        last_known_elr: Some(Vec::new()),
        offline_replicas: placed.offline_replicas,
    }
}

/// A partition has one replica, so no election is ever needed.
fn elections(catalogue: &Catalogue, request: &ElectLeadersRequest) -> ElectLeadersResponse {
    let results = request.topic_partitions.iter().flatten().map(|asked| {
        let topic = Named::find(catalogue, &asked.topic, NO_ID);
        let results = asked.partitions.iter().map(|&partition_id| ElectedPartition {
            partition_id,
            error_code: topic.partition(partition_id).err().unwrap_or(Code::ELECTION_NOT_NEEDED),
            error_message: None,
        });
        ReplicaElectionResult { topic: asked.topic.clone(), partition_result: results.collect() }
    });
    ElectLeadersResponse { replica_election_results: results.collect(), ..Default::default() }
}
