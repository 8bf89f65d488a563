//! Reads the consumer lag. It has a connection of its own, because the group coordinator waits for
//! flushes, and a stalled disk must not freeze the rest of the view.

use std::time::Duration;

use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, Connection};
use serde::Serialize;

use crate::protocol::stats::{LagRequest, LagResponse};

/// The number of lags that are requested, the largest ones.
const LAGS_MAX: u16 = 100;
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Default, Serialize)]
pub struct ConsumerLag {
    /// The sum over all groups; `None` if the server did not report it.
    pub records: Option<u64>,
    pub groups: Option<u32>,
    /// Why the lag is unknown or incomplete.
    pub error: Option<String>,
    pub largest: Vec<LagRow>,
}

/// The lag of a group in a topic.
#[derive(Debug, Serialize)]
pub struct LagRow {
    pub group: String,
    pub topic: String,
    pub members: u32,
    pub records: u64,
}

#[derive(Default)]
pub struct LagReader {
    /// `None` at first and after an error.
    connection: Option<Connection>,
}

impl LagReader {
    pub fn read(&mut self, client: &Client) -> ConsumerLag {
        self.request(client).unwrap_or_else(|error| ConsumerLag {
            error: Some(error.to_string()),
            ..ConsumerLag::default()
        })
    }

    fn request(&mut self, client: &Client) -> Result<ConsumerLag, Cause> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => client.open(client.info().shard)?,
        };
        connection.call_within(&LagRequest { lags_max: LAGS_MAX }, TIMEOUT)?;
        let response: LagResponse<'_> = self.connection.insert(connection).response()?;
        let largest = response.lags.iter().map(|lag| LagRow {
            group: lag.group.to_owned(),
            topic: lag.topic.to_owned(),
            members: lag.members,
            records: lag.records,
        });
        Ok(ConsumerLag {
            records: Some(response.records),
            groups: Some(response.groups),
            error: (!response.is_complete).then(|| "some groups are not served".to_owned()),
            largest: largest.collect(),
        })
    }
}
