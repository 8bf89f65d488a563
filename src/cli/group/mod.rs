//! Consumer groups on the command line: `show` is `ringlog groups`, and `member` serves `ringlog
//! consume --group`. Both send Kafka's requests within the own protocol, so they need no Kafka
//! listener.

mod member;
mod show;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use ringlog_kafka::messages::OffsetFetchRequest;
use ringlog_kafka::{ApiKey, Ask, Head};

use super::connect::Server;
use super::following::RESTARTS_WITHIN;
use super::{Failure, interrupt};
use crate::client::{Client, Connection, Error};
use crate::protocol::api::Request;
use crate::protocol::groups::GroupsFrame;
use crate::protocol::hello::features;
use crate::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};

pub use member::Member;
pub use show::{Groups, run};

/// A request to join is answered when the slowest member has joined, too. Kafka's consumers may
/// take five minutes for that.
const JOINS_WITHIN: Duration = Duration::from_secs(330);
const RECONNECT_EVERY: Duration = Duration::from_millis(200);

/// Committed offsets with their leader epochs, by topic and partition.
type Committed = BTreeMap<(String, u32), (i64, i32)>;

/// The connection to the coordinator of the groups. It is opened again if the server restarts.
struct Link {
    client: Client,
    connection: Connection,
    /// Set from a failed request until the next one that succeeds.
    lost_at: Option<Instant>,
}

impl Link {
    fn connect(server: &Server) -> Result<Link, Failure> {
        let mut client = server.connect_raw()?;
        if client.info().features & features::GROUPS == 0 {
            let address = &server.address;
            return Err(Failure(format!(
                "the server at {address} is too old for groups: upgrade it"
            )));
        }
        Ok(Link { connection: client.open(client.info().shard)?, client, lost_at: None })
    }

    fn call<'a>(&mut self, request: &impl Request<'a>, within: Duration) -> Result<(), Error> {
        loop {
            let Err(error) = self.try_call(request, within) else { return Ok(()) };
            let is_late = self.lost_at.get_or_insert_with(Instant::now).elapsed() > RESTARTS_WITHIN;
            if !error.may_pass() || is_late || interrupt::is_asked() {
                return Err(error);
            }
            std::thread::sleep(RECONNECT_EVERY);
        }
    }

    fn try_call<'a>(&mut self, request: &impl Request<'a>, within: Duration) -> Result<(), Error> {
        if self.lost_at.is_some() {
            self.connection = self.client.open(self.client.info().shard)?;
        }
        self.connection.call_within(request, within)?;
        self.lost_at = None;
        Ok(())
    }

    fn ask<R: Ask>(&mut self, request: R) -> Result<R::Response, Failure> {
        // The later versions of these two name topics by their ids, and several groups at once.
        let version = match R::API {
            ApiKey::OffsetCommit | ApiKey::OffsetFetch => 7,
            api => *api.versions().end(),
        };
        let waits = matches!(R::API, ApiKey::JoinGroup | ApiKey::SyncGroup);
        let within = if waits { JOINS_WITHIN } else { self.connection.request_timeout() };
        let head = Head { api: R::API, version, correlation: 0 };
        self.call(&GroupsFrame(&head.request("ringlog", &request.into()).bytes), within)?;
        let response = head.read_response(self.connection.body())?;
        Ok(response.try_into().unwrap_or_else(|_| unreachable!("it was read as this API's")))
    }

    /// The partitions of a topic; none if there is no such topic.
    fn partitions(&mut self, topic: &str) -> Result<Vec<PartitionMeta>, Failure> {
        self.call(&MetadataRequest::Names(vec![topic]), self.connection.request_timeout())?;
        let response: MetadataResponse = self.connection.response()?;
        Ok(response.topics.into_iter().flat_map(|topic| topic.partitions).collect())
    }

    fn committed(&mut self, group: &str) -> Result<Committed, Failure> {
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
