//! A client's view of one server: shard addresses, the metadata cache and a connection pool. It
//! routes and retries single requests, and opens the connections of producers and consumers.

use std::io::ErrorKind;
use std::time::Duration;

use super::Net;
use super::backoff::Backoff;
use super::link::{Endpoint, Link};
use super::metadata::{Metadata, Topic};
use super::options::Options;
use super::routes::{LOOKUPS_MAX, Routes, ServerId};
use super::security::Security;
use super::server_info::ServerInfo;
use crate::core::error::{Cause, ServerError};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::hello::features::FAILOVER;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};
use ringlog_wire::protocol::{Api, Request};
use ringlog_wire::types::ShardId;

/// The retries of a request to a partition's owner. Producers and consumers retry on top of this.
const REQUEST_RETRIES_MAX: u32 = 6;

#[derive(Clone, Debug)]
pub struct SessionConfig {
    pub options: Options,
    pub security: Security,
    /// How long producers and consumers keep trying to reconnect.
    pub reconnect: Duration,
    /// Receives warnings for the user, such as a slow handshake.
    pub tell: fn(&str),
}

impl SessionConfig {
    fn endpoint<'a>(
        &'a self,
        address: &'a str,
        bootstrap: &'a str,
        has_standby: bool,
    ) -> Endpoint<'a> {
        let SessionConfig { options, security, .. } = self;
        // A server that hangs must not use up the time in which its standby could be reached.
        let hello_timeout =
            if has_standby { options.connect_timeout } else { options.request_timeout };
        Endpoint { address, bootstrap, options, security, hello_timeout }
    }
}

pub struct Session<N: Net> {
    net: N,
    settings: SessionConfig,
    routes: Routes,
    /// Pooled connections for single requests, at most one per shard, the most recently used last.
    /// A connection leaves the pool during a call, so cancelling the call closes it.
    links: Vec<Link<N::Stream>>,
    metadata: Metadata,
}

impl<N: Net> Session<N> {
    /// Connects to any shard of a server, in a single attempt.
    pub async fn connect(
        net: N,
        address: &str,
        settings: SessionConfig,
    ) -> Result<Session<N>, Cause> {
        let mut addresses: Vec<_> = address.split(',').map(|one| one.trim().to_owned()).collect();
        let (link, id) = dial_any(&net, &settings, &mut addresses).await?;
        let routes = Routes::new(addresses, link.info(), id);
        Ok(Session { net, settings, routes, links: vec![link], metadata: Metadata::default() })
    }

    /// Returns a session with the same server, and no connections yet.
    pub fn fork<M: Net>(&self, net: M) -> Session<M> {
        let (links, metadata) = Default::default();
        let (settings, routes) = (self.settings.clone(), self.routes.clone());
        Session { net, settings, routes, links, metadata }
    }

    /// Takes over what a fork has learnt about the server's addresses.
    pub fn adopt_routes<M: Net>(&mut self, fork: Session<M>) {
        self.routes = fork.routes;
    }

    /// Returns true if a server that has fallen silent may be replaced by its standby.
    pub fn may_fail_over(&self) -> bool {
        self.routes.has_standby() || self.info().features & FAILOVER != 0
    }

    pub fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    pub fn net(&self) -> &N {
        &self.net
    }

    pub fn settings(&self) -> &SessionConfig {
        &self.settings
    }

    /// The bootstrap address.
    pub fn address(&self) -> &str {
        self.routes.bootstrap()
    }

    pub fn info(&self) -> &ServerInfo {
        self.routes.info()
    }

    /// Closes the pooled connections. They are reopened on demand.
    pub fn close_pooled(&mut self) {
        self.links.clear();
    }

    /// Puts a connection into the pool.
    fn keep(&mut self, link: Link<N::Stream>) {
        self.links.retain(|kept| kept.shard() != link.shard());
        self.links.push(link);
    }

    /// The connection that holds the response to the last successful call.
    fn last(&self) -> &Link<N::Stream> {
        self.links.last().expect("a successful call pools its connection")
    }

    /// Opens a dedicated connection, verified to have reached this shard of this server.
    pub async fn open(&mut self, shard: ShardId) -> Result<Link<N::Stream>, Cause> {
        for _ in 0..LOOKUPS_MAX {
            let mut failure = None;
            if shard != self.info().shard {
                match self.dial_shard(shard).await {
                    Ok(link) => return Ok(link),
                    Err(error) => failure = Some(error),
                }
            }
            // The server may have restarted with other ports, which the bootstrap address
            // advertises.
            let (link, id) =
                dial_any(&self.net, &self.settings, self.routes.addresses_mut()).await?;
            let has_changed = self.routes.update(link.info(), &id)?;
            if has_changed && self.routes.has_standby() {
                // A machine that has died does not close its connections.
                self.close_pooled();
            }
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

    async fn dial_shard(&self, shard: ShardId) -> Result<Link<N::Stream>, Cause> {
        let (address, has_standby) = (self.routes.address_of(shard)?, self.routes.has_standby());
        let endpoint = self.settings.endpoint(address, self.address(), has_standby);
        let (link, id) = dial(&self.net, endpoint, self.settings.tell).await?;
        self.routes.check(shard, link.info(), &id)?;
        Ok(link)
    }

    /// Takes the connection to a shard out of the pool, or opens one. A request that is not
    /// `repeatable` always gets a new connection, because a pooled one may be dead.
    async fn checkout(
        &mut self,
        shard: ShardId,
        repeatable: bool,
    ) -> Result<Link<N::Stream>, Cause> {
        match self.links.iter().position(|link| link.shard() == shard) {
            Some(at) if repeatable => Ok(self.links.swap_remove(at)),
            _ => self.open(shard).await,
        }
    }

    /// Sends a request and waits for the response. The connection returns to the pool unless it
    /// failed or timed out.
    async fn call_on<'a, R: Request<'a>>(
        &mut self,
        mut link: Link<N::Stream>,
        request: &R,
        timeout: Duration,
    ) -> Result<(), Cause> {
        let result = link.call(&self.net, request, timeout).await;
        if matches!(result, Ok(()) | Err(Cause::Server(_) | Cause::Unsendable(_))) {
            self.keep(link);
        }
        result
    }

    /// Sends a request to a shard, without retries. Returns the connection that has the response.
    pub async fn call<'a, R: Request<'a>>(
        &mut self,
        shard: ShardId,
        request: &R,
    ) -> Result<&Link<N::Stream>, Cause> {
        let link = self.checkout(shard, true).await?;
        self.call_on(link, request, self.settings.options.request_timeout).await?;
        Ok(self.last())
    }

    /// Sends a repeatable request that any shard can answer. It is retried once if the connection
    /// turns out to be dead.
    pub async fn query<'a, R: Request<'a>>(
        &mut self,
        request: &R,
    ) -> Result<&Link<N::Stream>, Cause> {
        let timeout = self.settings.options.request_timeout;
        let link = self.checkout_bootstrap(true).await?;
        match self.call_on(link, request, timeout).await {
            Err(error) if error.is_disconnect() => {
                let link = self.checkout_bootstrap(true).await?;
                self.call_on(link, request, timeout).await?;
            }
            result => result?,
        }
        Ok(self.last())
    }

    /// Sends a request that any shard can answer, and that must not be repeated.
    pub async fn command<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        timeout: Duration,
    ) -> Result<&Link<N::Stream>, Cause> {
        let link = self.checkout_bootstrap(false).await?;
        self.call_on(link, request, timeout).await?;
        Ok(self.last())
    }

    async fn checkout_bootstrap(&mut self, repeatable: bool) -> Result<Link<N::Stream>, Cause> {
        match self.checkout(self.info().shard, repeatable).await {
            // After a restart with fewer shards, another shard may have the bootstrap address.
            Err(error) if error.is_moved() => self.checkout(self.info().shard, true).await,
            link => link,
        }
    }

    /// Sends a request to the shard that owns a partition. It is retried with fresh metadata if the
    /// partition has moved, and after other retriable errors only if it is `repeatable`.
    pub async fn call_owner<'a, R: Request<'a>>(
        &mut self,
        topic: &str,
        partition: u32,
        repeatable: bool,
        request: impl Fn(PartitionMeta) -> R,
    ) -> Result<&Link<N::Stream>, Cause> {
        let timeout = self.settings.options.request_timeout;
        let backoff = Backoff { attempts_max: REQUEST_RETRIES_MAX, ..Backoff::default() };
        let mut retries = 0;
        loop {
            let owner = self.partition(topic, partition).await?;
            let result = match self.checkout(owner.shard, repeatable).await {
                Ok(link) => self.call_on(link, &request(owner), timeout).await,
                Err(error) if error.is_moved() => Err(error),
                Err(error) => return Err(error),
            };
            let Err(error) = result else { return Ok(self.last()) };
            let is_retriable = error.is_moved() || (repeatable && error.is_retriable());
            let Some(delay) = backoff.delay(retries).filter(|_| is_retriable) else {
                return Err(error);
            };
            self.net.timer(delay).await;
            if error.is_moved() {
                self.metadata.forget(topic);
            }
            retries += 1;
        }
    }

    /// Looks up a partition in the metadata cache, and refreshes the topic on a miss.
    pub async fn partition(&mut self, topic: &str, partition: u32) -> Result<PartitionMeta, Cause> {
        if self.metadata.partition(topic, partition).is_none() {
            self.topic(topic).await?;
        }
        let missing = || Cause::NoPartition { topic: topic.to_owned(), partition };
        self.metadata.partition(topic, partition).ok_or_else(missing)
    }

    /// Refreshes the metadata of these topics, or of all if `None`.
    pub async fn refresh(&mut self, topics: Option<&[&str]>) -> Result<&Metadata, Cause> {
        let request =
            topics.map_or(MetadataRequest::All, |names| MetadataRequest::Names(names.to_vec()));
        self.query(&request).await?;
        if let Some(link) = self.links.last() {
            let response: MetadataResponse<'_> = link.response()?;
            match topics {
                Some(_) => self.metadata.update(&response),
                None => self.metadata.replace(&response),
            }
            require_authorized(&response)?;
        }
        Ok(&self.metadata)
    }

    /// Refreshes a topic's metadata. Returns `None` if the topic does not exist.
    pub async fn topic(&mut self, name: &str) -> Result<Option<&Topic>, Cause> {
        Ok(self.refresh(Some(&[name])).await?.topic(name))
    }

    /// Refreshes the metadata of the topic with this id, and returns its partitions in index order.
    pub async fn owners(&mut self, name: &str, id: [u8; 16]) -> Result<Vec<PartitionMeta>, Cause> {
        match self.topic(name).await? {
            Some(topic) if topic.id == id => Ok(topic.partitions.clone()),
            Some(_) => Err(Cause::TopicReplaced { topic: name.to_owned() }),
            None => Err(Cause::NoPartition { topic: name.to_owned(), partition: 0 }),
        }
    }

    pub fn forget(&mut self, topic: &str) {
        self.metadata.forget(topic);
    }
}

/// Fails if a topic is forbidden, which would otherwise look as if it did not exist.
fn require_authorized(response: &MetadataResponse<'_>) -> Result<(), Cause> {
    let number = ErrorCode::TopicAuthorizationFailed.code();
    let Some(topic) = response.topics.iter().find(|topic| topic.error == number) else {
        return Ok(());
    };
    let message = format!("no permission for topic {}", topic.name.escape_debug());
    Err(Cause::Server(ServerError { api: Api::Metadata, number, message, detail: Detail::None }))
}

/// Tries the addresses in turn, and rotates the one that answers to the front. A standby refuses
/// connections, so any other error says more.
async fn dial_any<N: Net>(
    net: &N,
    settings: &SessionConfig,
    addresses: &mut [String],
) -> Result<(Link<N::Stream>, ServerId), Cause> {
    let mut failures = Vec::new();
    for (at, address) in addresses.iter().enumerate() {
        let endpoint = settings.endpoint(address, address, addresses.len() > 1);
        match dial(net, endpoint, settings.tell).await {
            Ok(opened) => {
                addresses.rotate_left(at);
                return Ok(opened);
            }
            Err(error) => failures.push(error),
        }
    }
    Err(failures.into_iter().min_by_key(is_refused).expect("there is an address"))
}

fn is_refused(error: &Cause) -> bool {
    matches!(error, Cause::Io { source, .. } if source.kind() == ErrorKind::ConnectionRefused)
}

/// Opens a connection and reads the server's identity.
async fn dial<N: Net>(
    net: &N,
    endpoint: Endpoint<'_>,
    tell: fn(&str),
) -> Result<(Link<N::Stream>, ServerId), Cause> {
    let mut link = Link::open(net, endpoint, tell).await?;
    link.call(net, &ServerId::request(), endpoint.options.request_timeout).await?;
    let id = ServerId::read(&link.response()?);
    Ok((link, id))
}
