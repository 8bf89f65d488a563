//! Finds a topic's partitions again after a producer has lost a connection.

use super::backoff::Backoff;
use super::cluster::Client;
use super::connection::Options;
use super::error::Error;
use crate::net::routes::Routes;
use crate::core::identity::{Identity, new_id};
use ringlog_wire::protocol::hello::features;

/// Gets a new producer id from the server.
pub fn new_identity(client: &mut Client) -> Result<Identity, Error> {
    if client.info().features & features::IDEMPOTENCE == 0 {
        return Err(Error::NoProducerIds { server: client.info().server.clone() });
    }
    Ok(Identity::new(client.call_any(&new_id(), true)?.response()?))
}

/// Everything needed to find a topic's partitions again after a lost connection.
#[derive(Debug)]
pub struct Home {
    routes: Routes,
    options: Options,
    topic: String,
    topic_id: [u8; 16],
}

impl Home {
    pub fn new(client: &Client, topic: &str) -> Home {
        Home {
            routes: client.routes().clone(),
            options: client.options().clone(),
            topic: topic.to_owned(),
            topic_id: client.metadata().topic(topic).map_or([0; 16], |topic| topic.id),
        }
    }

    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// Tries once to reach the same server, and reads which shards own the topic's partitions now.
    pub fn dial(&self, backoff: &Backoff) -> Result<Client, Error> {
        let once = Backoff { attempts_max: 1, ..backoff.clone() };
        let mut client = Client::unconnected(self.routes.clone(), self.options.clone(), once);
        let found = client.refresh(Some(&[&self.topic]))?.topic(&self.topic);
        if found.is_some_and(|topic| topic.id != self.topic_id) {
            return Err(Error::TopicReplaced { topic: self.topic.clone() });
        }
        Ok(client)
    }
}
