//! The requests to a Kafka cluster outside of trials: Metadata, CreateTopics, DeleteTopics and
//! ListOffsets. Each goes to the broker that is responsible for it, on a connection of its own.

use std::collections::HashMap;
use std::io;
use std::ops::Range;
use std::time::{Duration, Instant};

use ringlog_kafka::messages::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest, DeleteTopicsRequest,
    FindCoordinatorRequest, ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
    MetadataRequest, MetadataRequestTopic, MetadataResponse, NodeEndpoint,
};
use ringlog_kafka::{ApiRequest, Code};

use super::error::BrokerError;
use super::{TIMEOUT_MS, exchange, only};
use crate::load::WireProtocol;
use crate::load::address::ServerAddr;
use crate::load::frames::by_address;
use crate::load::stream::ServerStream;
use crate::sys;

/// The longest wait for a response, and for a cluster to elect its leaders.
pub(super) const TIMEOUT: Duration = Duration::from_millis(TIMEOUT_MS as u64);
const RETRY_DELAY: Duration = Duration::from_millis(50);
/// The timestamps by which ListOffsets asks for the two ends of a log.
pub const EARLIEST: i64 = -2;
pub const LATEST: i64 = -1;

/// A Kafka cluster, known by one of its brokers. It caches nothing, so each new topic is placed by
/// current metadata.
#[derive(Copy, Clone, Debug)]
pub struct KafkaCluster {
    pub bootstrap: ServerAddr,
}

impl KafkaCluster {
    pub fn brokers(self) -> io::Result<Vec<ServerAddr>> {
        self.metadata(None)?.brokers.iter().map(|broker| self.address(broker)).collect()
    }

    /// Creates a topic with one replica, waits until every partition's leader serves it, and
    /// returns the address of each partition's leader.
    pub fn create_topic(
        self,
        topic: &str,
        partitions: u32,
        settings: &[(&str, &str)],
    ) -> io::Result<Vec<ServerAddr>> {
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: name.to_string(),
            value: Some(value.to_string()),
        };
        let topics = vec![CreatableTopic {
            name: topic.into(),
            num_partitions: partitions.cast_signed(),
            replication_factor: 1,
            assignments: Vec::new(),
            configs: settings.iter().map(config).collect(),
        }];
        let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: false };
        retry(|| {
            let response = call(self.controller()?, request.clone())?;
            let result = only(&response.topics, "topics")?;
            let (action, message) = (format!("Creating {topic}"), result.error_message.clone());
            match result.error_code {
                Code::NONE => Ok(()),
                code => Err(BrokerError { code, action, message }.into()),
            }
        })?;
        retry(|| {
            let leaders = self.leaders(topic, partitions as usize)?;
            // Metadata may name a leader before that broker has opened the log.
            for (leader, partitions) in by_address(leaders.iter().copied().zip(0..)) {
                list_offsets(leader, topic, &partitions, LATEST)?;
            }
            Ok(leaders)
        })
    }

    /// Returns true if the cluster would create `topic` with this setting. Nothing is created.
    pub fn accepts_setting(self, topic: &str, name: &str, value: &str) -> io::Result<bool> {
        let topics = vec![CreatableTopic {
            name: topic.into(),
            num_partitions: 1,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: vec![CreatableTopicConfig { name: name.into(), value: Some(value.into()) }],
        }];
        let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: true };
        retry(|| {
            let response = call(self.controller()?, request.clone())?;
            match only(&response.topics, "topics")?.error_code {
                Code::INVALID_CONFIG => Ok(false),
                code => BrokerError::check(code, || format!("Creating {topic}")).map(|()| true),
            }
        })
    }

    /// Deletes a topic. It is no error if the topic does not exist.
    pub fn delete_topic(self, topic: &str) -> io::Result<()> {
        let topic_names = vec![topic.to_string()];
        let request =
            DeleteTopicsRequest { topics: Vec::new(), topic_names, timeout_ms: TIMEOUT_MS };
        retry(|| {
            let response = call(self.controller()?, request.clone())?;
            match only(&response.responses, "topics")?.error_code {
                Code::UNKNOWN_TOPIC_OR_PARTITION => Ok(()),
                code => BrokerError::check(code, || format!("Deleting {topic}")),
            }
        })
    }

    /// The broker that coordinates a consumer group.
    pub(super) fn coordinator(self, group: &str) -> io::Result<ServerAddr> {
        let request = FindCoordinatorRequest { key: group.into(), ..Default::default() };
        let found = call(self.bootstrap, request)?;
        BrokerError::check(found.error_code, || format!("FindCoordinator for {group}"))?;
        let (node_id, host, port) = (found.node_id, found.host, found.port);
        self.address(&NodeEndpoint { node_id, host, port, rack: None })
    }

    fn metadata(self, topic: Option<&str>) -> io::Result<MetadataResponse> {
        let named =
            |name: &str| MetadataRequestTopic { name: Some(name.into()), topic_id: [0; 16] };
        let topics = Some(topic.into_iter().map(named).collect());
        let request =
            MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        call(self.bootstrap, request)
    }

    /// Resolves the name that a broker advertises.
    fn address(self, broker: &NodeEndpoint) -> io::Result<ServerAddr> {
        let NodeEndpoint { node_id, host, port, .. } = broker;
        let name =
            if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        self.bootstrap.broker(&name).map_err(|error| {
            let advice = "Its advertised.listeners must be reachable from this machine";
            io::Error::new(error.kind(), format!("Kafka broker {node_id} at {error}. {advice}"))
        })
    }

    /// The broker that takes CreateTopics and DeleteTopics. With ZooKeeper only the controller
    /// does. With KRaft, Metadata names any broker, which forwards them.
    fn controller(self) -> io::Result<ServerAddr> {
        let metadata = self.metadata(None)?;
        let broker = metadata.brokers.iter().find(|node| node.node_id == metadata.controller_id);
        broker.map_or(Ok(self.bootstrap), |broker| self.address(broker))
    }

    /// The address of each partition's leader. It is a retriable error if one has none yet.
    fn leaders(self, topic: &str, partitions: usize) -> io::Result<Vec<ServerAddr>> {
        let metadata = self.metadata(Some(topic))?;
        let described = only(&metadata.topics, "topics")?;
        BrokerError::check(described.error_code, || format!("Metadata for {topic}"))?;
        let leader_ids: HashMap<i32, i32> =
            described.partitions.iter().map(|one| (one.partition_index, one.leader_id)).collect();
        // A broker's name is resolved once, however many partitions it leads.
        let mut addresses = HashMap::new();
        let leader = |partition: i32| {
            let id = leader_ids.get(&partition);
            let Some(broker) = metadata.brokers.iter().find(|node| Some(&node.node_id) == id)
            else {
                let action = format!("Finding the leader of {topic}-{partition}");
                let code = Code::LEADER_NOT_AVAILABLE;
                return Err(BrokerError { code, action, message: None }.into());
            };
            let addr = addresses.get(&id).copied().map_or_else(|| self.address(broker), Ok)?;
            addresses.insert(id, addr);
            Ok(addr)
        };
        (0..).take(partitions).map(leader).collect()
    }
}

/// The range of offsets that a partition holds now, according to its leader.
pub fn offsets(leader: ServerAddr, topic: &str, partition: i32) -> io::Result<Range<i64>> {
    let offset = |timestamp| {
        only(&list_offsets(leader, topic, &[partition], timestamp)?, "partitions").copied()
    };
    match (offset(EARLIEST)?, offset(LATEST)?) {
        (start, end) if 0 <= start && start <= end => Ok(start..end),
        (start, end) => Err(io::Error::other(format!(
            "the broker at {leader} says that {topic}-{partition} has the offsets {start} to {end}"
        ))),
    }
}

fn list_offsets(
    leader: ServerAddr,
    topic: &str,
    partitions: &[i32],
    timestamp: i64,
) -> io::Result<Vec<i64>> {
    let partition = |index: &i32| ListOffsetsPartition {
        partition_index: *index,
        timestamp,
        ..Default::default()
    };
    let partitions = partitions.iter().map(partition).collect();
    let topics = vec![ListOffsetsTopic { name: topic.into(), partitions }];
    let response =
        call(leader, ListOffsetsRequest { replica_id: -1, topics, ..Default::default() })?;
    let mut offsets = Vec::new();
    for partition in &only(&response.topics, "topics")?.partitions {
        let action =
            || format!("ListOffsets for {topic}-{} at {leader}", partition.partition_index);
        BrokerError::check(partition.error_code, action)?;
        offsets.push(partition.offset);
    }
    Ok(offsets)
}

/// Repeats `attempt` while it fails with a retriable error, for at most [`TIMEOUT`].
pub(super) fn retry<T>(mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt() {
            Err(error)
                if BrokerError::is_retriable(&error)
                    && Instant::now() < deadline
                    && !sys::stopped() =>
            {
                std::thread::sleep(RETRY_DELAY);
            }
            outcome => return outcome,
        }
    }
}

fn call<R: ApiRequest>(broker: ServerAddr, request: R) -> io::Result<R::Response> {
    let failed = |error: io::Error, advice: &str| {
        let text =
            format!("{:?} request to the Kafka broker at {broker}: {error}. {advice}", R::API);
        io::Error::new(error.kind(), text)
    };
    let mut stream = ServerStream::connect(broker, WireProtocol::Kafka).map_err(|error| {
        match error.kind() {
            // The errors of a handshake or a login have their own advice.
            io::ErrorKind::Other => error,
            _ => failed(
                error,
                "Check that the broker runs, and that its advertised.listeners are reachable",
            ),
        }
    })?;
    // The broker's own REQUEST_TIMED_OUT says more than a timeout of the socket, so it comes first.
    stream.set_read_timeout(Some(TIMEOUT + Duration::from_secs(1)))?;
    exchange(&mut stream, request).map_err(|error| {
        failed(error, "Check that this is Kafka 2.1 or later, and if it needs --tls or --user")
    })
}
