//! The connection to the group coordinator, for `ringlog groups`.
//! Kafka's requests are tunnelled through the native protocol, so no Kafka listener is needed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, Connection};
use ringlog_kafka::messages::OffsetFetchRequest;
use ringlog_kafka::{ApiKey, ApiRequest, Code, RequestHead, Response};

use super::ServerArgs;
use crate::cli::output::eprint_line;
use crate::cli::{Failure, interrupt};
use crate::protocol::api::Request;
use crate::protocol::groups::GroupsFrame;
use crate::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};

const RECONNECT_EVERY: Duration = Duration::from_millis(200);

/// Committed offsets with their leader epochs, by topic and partition.
pub type Committed = BTreeMap<(String, u32), (i64, i32)>;

/// A connection to the group coordinator that survives server restarts.
pub struct CoordinatorClient {
    client: Client,
    connection: Connection,
    /// Time of the first failure since the last successful request.
    lost_at: Option<Instant>,
    patience: Duration,
}

impl CoordinatorClient {
    pub fn connect(server: &ServerArgs) -> Result<CoordinatorClient, Failure> {
        let client = server.connect()?;
        Ok(CoordinatorClient {
            connection: client.open(client.info().shard)?,
            patience: server.patience(client.info().features),
            client,
            lost_at: None,
        })
    }

    /// The client, for requests that are not the coordinator's.
    pub fn client(&self) -> &Client {
        &self.client
    }

    fn call<'a>(&mut self, request: &impl Request<'a>) -> Result<(), Cause> {
        loop {
            let Err(error) = self.try_call(request) else { return Ok(()) };
            let is_late = self.lost_at.get_or_insert_with(Instant::now).elapsed() > self.patience;
            if !error.is_retriable() || is_late || interrupt::is_requested() {
                return Err(error);
            }
            std::thread::sleep(RECONNECT_EVERY);
        }
    }

    fn try_call<'a>(&mut self, request: &impl Request<'a>) -> Result<(), Cause> {
        if self.lost_at.is_some() {
            self.connection = self.client.open(self.client.info().shard)?;
        }
        self.connection.call(request)?;
        self.lost_at = None;
        Ok(())
    }

    /// Fails if a group is forbidden or unavailable, which would otherwise look like its absence.
    pub fn ask<R: ApiRequest>(&mut self, request: R) -> Result<R::Response, Failure> {
        // Later versions of these two identify topics by id and batch several groups.
        let version = match R::API {
            ApiKey::OffsetCommit | ApiKey::OffsetFetch => 7,
            api => *api.versions().end(),
        };
        let head = RequestHead { api: R::API, version, correlation: 0 };
        self.call(&GroupsFrame(&head.request("ringlog", &request.into()).bytes))?;
        let response = head.read_response(self.connection.body())?;
        require_group_served(&response)?;
        Ok(response.try_into().unwrap_or_else(|_| unreachable!("it was read as this API's")))
    }

    /// The partitions of a topic; empty if it does not exist, and after a note if it is forbidden.
    pub fn partitions(&mut self, topic: &str) -> Result<Vec<PartitionMeta>, Failure> {
        Ok(self.allowed_partitions(topic)?.unwrap_or_else(|| {
            eprint_line(&format!("note: not authorized to see the offsets in topic {topic:?}"));
            Vec::new()
        }))
    }

    /// The number of a topic's partitions; 0 if it does not exist. Fails if it is forbidden.
    pub fn partition_count(&mut self, topic: &str) -> Result<u32, Failure> {
        let partitions = self.allowed_partitions(topic)?.ok_or_else(|| {
            format!(
                "not authorized for topic {topic:?}: an administrator can allow it with `ringlog \
                 acl grant USER read --topic NAME`"
            )
        })?;
        Ok(partitions.len() as u32)
    }

    /// Returns `None` if the client may not describe the topic.
    fn allowed_partitions(&mut self, topic: &str) -> Result<Option<Vec<PartitionMeta>>, Failure> {
        self.call(&MetadataRequest::Names(vec![topic]))?;
        let MetadataResponse { topics, .. } = self.connection.response()?;
        let is_denied =
            topics.iter().any(|one| Code(one.error) == Code::TOPIC_AUTHORIZATION_FAILED);
        Ok((!is_denied).then(|| topics.into_iter().flat_map(|one| one.partitions).collect()))
    }

    /// The topics and partitions for which an open transaction has offsets of this group.
    pub fn pending(&mut self, group: &str) -> Result<BTreeSet<(String, u32)>, Failure> {
        let group_id = group.to_owned();
        let request = OffsetFetchRequest { group_id, require_stable: true, ..Default::default() };
        let mut pending = BTreeSet::new();
        for topic in self.ask(request)?.topics {
            let unstable = topic
                .partitions
                .iter()
                .filter(|one| one.error_code == Code::UNSTABLE_OFFSET_COMMIT);
            pending.extend(unstable.map(|one| (topic.name.clone(), one.partition_index as u32)));
        }
        Ok(pending)
    }

    pub fn committed(&mut self, group: &str) -> Result<Committed, Failure> {
        let request = OffsetFetchRequest { group_id: group.to_owned(), ..Default::default() };
        let mut committed = Committed::new();
        for topic in self.ask(request)?.topics {
            for one in topic.partitions.iter().filter(|one| one.committed_offset >= 0) {
                let place = (one.committed_offset, one.committed_leader_epoch);
                committed.insert((topic.name.clone(), one.partition_index as u32), place);
            }
        }
        Ok(committed)
    }
}

/// Checks the responses about one group in which an error leaves the other fields empty.
fn require_group_served(response: &Response) -> Result<(), Failure> {
    let (code, level) = match response {
        Response::DescribeGroups(it) => (it.groups.first().map(|one| one.error_code), "read"),
        Response::OffsetFetch(it) => (Some(it.error_code), "read"),
        Response::DeleteGroups(it) => (it.results.first().map(|one| one.error_code), "admin"),
        _ => return Ok(()),
    };
    match code {
        Some(code @ Code::GROUP_AUTHORIZATION_FAILED) => Err(Failure(format!(
            "{code}: not authorized for the group: an administrator can allow it with `ringlog acl \
             grant USER {level} --group NAME`"
        ))),
        Some(code @ Code::COORDINATOR_NOT_AVAILABLE) => {
            Err(Failure(format!("{code}: the group is not served; the server's log says why")))
        }
        _ => Ok(()),
    }
}
