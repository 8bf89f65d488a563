//! A session keeps the addresses of a server's shards and the owner of each partition. It sends
//! single requests, and opens the connections of producers and consumers.

use std::time::Duration;

use super::Net;
use super::backoff::Backoff;
use super::link::Link;
use super::metadata::{Metadata, Topic};
use super::options::Options;
use super::routes::{LOOKUPS_MAX, Routes, ServerId};
use super::server_info::ServerInfo;
use crate::core::error::Error;
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};
use ringlog_wire::types::{Handle, ShardId};

/// Attempts for a request to a partition that has moved, or whose server is stopping.
const ATTEMPTS: u32 = 6;

/// The settings with which a client connects.
#[derive(Clone, Debug)]
pub struct Settings {
    pub options: Options,
    /// Time for which a lost connection is tried again.
    pub reconnect: Duration,
    /// Gets a message for the user if a server says nothing.
    pub tell: fn(&str),
}

pub struct Session<N: Net> {
    net: N,
    settings: Settings,
    routes: Routes,
    /// Connections for single requests, at most one to each shard. A connection is taken out while
    /// it is used, so one whose call was given up is closed.
    links: Vec<Link<N::Stream>>,
    metadata: Metadata,
}

impl<N: Net> Session<N> {
    /// Connects to a server; the address may be that of any shard. Tries only once.
    pub async fn connect(net: N, address: &str, settings: Settings) -> Result<Session<N>, Error> {
        let (link, id) = dial(&net, address, &settings).await?;
        let routes = Routes::new(address, link.info(), id);
        Ok(Session { net, settings, routes, links: vec![link], metadata: Metadata::default() })
    }

    /// A session with the same server and connections of its own, which it opens when it needs
    /// them.
    pub fn fork(&self, net: N) -> Session<N> {
        Session {
            net,
            settings: self.settings.clone(),
            routes: self.routes.clone(),
            links: Vec::new(),
            metadata: self.metadata.clone(),
        }
    }

    pub fn net(&self) -> &N {
        &self.net
    }

    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The address that the user gave.
    pub fn address(&self) -> &str {
        self.routes.bootstrap()
    }

    pub fn info(&self) -> &ServerInfo {
        self.routes.info()
    }

    /// Closes the connections for single requests. They are opened again when they are needed.
    pub fn hang_up(&mut self) {
        self.links.clear();
    }

    fn keep(&mut self, link: Link<N::Stream>) {
        self.links.retain(|kept| kept.shard() != link.shard());
        self.links.push(link);
    }

    /// Opens a connection that only the caller uses. It is checked to have reached this shard of
    /// the server that the client connected to first.
    pub async fn open(&mut self, shard: ShardId) -> Result<Link<N::Stream>, Error> {
        for _ in 0..LOOKUPS_MAX {
            let mut failure = None;
            if shard != self.info().shard {
                match self.dial_shard(shard).await {
                    Ok(link) => return Ok(link),
                    Err(error) => failure = Some(error),
                }
            }
            // The server may have restarted with other ports. The bootstrap address tells them.
            let (link, id) = dial(&self.net, self.address(), &self.settings).await?;
            let has_changed = self.routes.update(link.info(), &id)?;
            if link.shard() == shard {
                return Ok(link);
            }
            self.keep(link);
            if let Some(error) = failure.filter(|_| !has_changed) {
                return Err(self.routes.explain(shard, error));
            }
        }
        Err(self.routes.unstable(shard))
    }

    async fn dial_shard(&self, shard: ShardId) -> Result<Link<N::Stream>, Error> {
        let (link, id) = dial(&self.net, self.routes.address_of(shard)?, &self.settings).await?;
        self.routes.check(shard, link.info(), &id)?;
        Ok(link)
    }

    /// Sends a request to a shard, and reads the answer with `read`.
    async fn ask<'a, R: Request<'a>, T>(
        &mut self,
        shard: ShardId,
        request: &R,
        within: Duration,
        read: impl FnOnce(&Link<N::Stream>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let kept = self.links.iter().position(|link| link.shard() == shard);
        let mut link = match kept {
            Some(at) => self.links.swap_remove(at),
            None => self.open(shard).await?,
        };
        let answer = link.call(&self.net, request, within).await.and_then(|()| read(&link));
        if matches!(answer, Ok(_) | Err(Error::Server(_))) {
            self.keep(link);
        }
        answer
    }

    /// Sends a request that any shard can answer, and that may be repeated: if the connection turns
    /// out to be dead, it is sent once more.
    pub async fn ask_any<'a, R: Request<'a>, T>(
        &mut self,
        request: &R,
        read: impl Fn(&Link<N::Stream>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let within = self.settings.options.request_timeout;
        match self.ask(self.info().shard, request, within, &read).await {
            Err(error) if error.is_disconnect() || error.is_moved() => {
                self.ask(self.info().shard, request, within, &read).await
            }
            answer => answer,
        }
    }

    /// Sends a request that changes something, so that it must not be repeated. It goes over a new
    /// connection, because an old one may be dead.
    pub async fn order<'a, R: Request<'a>, T>(
        &mut self,
        request: &R,
        within: Duration,
        read: impl FnOnce(&Link<N::Stream>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let (link, id) = dial(&self.net, self.address(), &self.settings).await?;
        self.routes.update(link.info(), &id)?;
        self.keep(link);
        self.ask(self.info().shard, request, within, read).await
    }

    /// Sends a request to the shard that owns a partition, again if the partition has moved or the
    /// connection was lost.
    pub async fn ask_owner<'a, R: Request<'a>, T>(
        &mut self,
        topic: &str,
        partition: u32,
        request: impl Fn(Handle) -> R,
        read: impl Fn(&Link<N::Stream>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let backoff = Backoff { attempts_max: ATTEMPTS, ..Backoff::default() };
        let within = self.settings.options.request_timeout;
        let mut attempts = 0;
        loop {
            let owner = self.partition(topic, partition).await?;
            let answer = self.ask(owner.shard, &request(owner.handle), within, &read).await;
            attempts += 1;
            match (answer, backoff.delay(attempts)) {
                (Err(error), Some(delay)) if error.asks_to_reconnect() => {
                    self.metadata.forget(topic);
                    self.net.pause(delay).await;
                }
                (answer, _) => return answer,
            }
        }
    }

    async fn partition(&mut self, topic: &str, partition: u32) -> Result<PartitionMeta, Error> {
        if self.metadata.partition(topic, partition).is_none() {
            self.topic(topic).await?;
        }
        let missing = || Error::NoPartition { topic: topic.to_owned(), partition };
        self.metadata.partition(topic, partition).ok_or_else(missing)
    }

    /// Asks the server for a topic. `None` if there is none with this name.
    pub async fn topic(&mut self, name: &str) -> Result<Option<&Topic>, Error> {
        self.refresh(&MetadataRequest::Names(vec![name])).await?;
        Ok(self.metadata.topic(name))
    }

    /// Asks the server for all topics.
    pub async fn topics(&mut self) -> Result<&Metadata, Error> {
        self.refresh(&MetadataRequest::All).await?;
        Ok(&self.metadata)
    }

    async fn refresh(&mut self, request: &MetadataRequest<'_>) -> Result<(), Error> {
        let known = self.metadata.clone();
        let read = |link: &Link<N::Stream>| {
            let response: MetadataResponse<'_> = link.response()?;
            let mut metadata = known.clone();
            match request {
                MetadataRequest::All => metadata.replace(&response),
                MetadataRequest::Names(_) => metadata.update(&response),
            }
            Ok(metadata)
        };
        self.metadata = self.ask_any(request, read).await?;
        Ok(())
    }

    /// The owners of a topic's partitions, in index order, as the server tells them now. `id` is
    /// that of the topic that is meant: another topic may have taken its name.
    pub async fn owners(&mut self, name: &str, id: [u8; 16]) -> Result<Vec<PartitionMeta>, Error> {
        match self.topic(name).await? {
            Some(topic) if topic.id == id => Ok(topic.partitions.clone()),
            Some(_) => Err(Error::TopicReplaced { topic: name.to_owned() }),
            None => Err(Error::NoPartition { topic: name.to_owned(), partition: 0 }),
        }
    }

    pub fn forget(&mut self, topic: &str) {
        self.metadata.forget(topic);
    }
}

/// Opens a connection, and asks which server it has reached.
async fn dial<N: Net>(
    net: &N,
    address: &str,
    settings: &Settings,
) -> Result<(Link<N::Stream>, ServerId), Error> {
    let mut link = Link::open(net, address, &settings.options, settings.tell).await?;
    link.call(net, &ServerId::request(), settings.options.request_timeout).await?;
    let id = ServerId::read(&link.response()?);
    Ok((link, id))
}
