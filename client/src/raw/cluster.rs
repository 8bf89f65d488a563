//! [`Client`]: all connections to one server. It sends each request to the shard that owns the
//! partition, and reconnects when a connection is lost.

use std::thread;
use std::time::{Duration, Instant};

use super::backoff::Backoff;
use super::connection::{Connection, Options, ServerInfo};
use super::error::Error;
use super::metadata::Metadata;
use crate::net::routes::{LOOKUPS_MAX, Routes, ServerId};
use ringlog_wire::protocol::Request;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};
use ringlog_wire::types::ShardId;

/// A client of one server.
///
/// It stays with the server that its first connection has reached. If a later one reaches another
/// server, or the wrong shard, that is an [`Error::Io`] which is not [`Error::is_disconnect`].
pub struct Client {
    routes: Routes,
    options: Options,
    backoff: Backoff,
    /// The shared connections, by shard. A broken one is replaced when it is next needed.
    connections: Vec<Option<Connection>>,
    /// Connections that ended consumers gave back, for new consumers.
    idle: Vec<Connection>,
    metadata: Metadata,
}

impl Client {
    /// Connects to a server; the address may be that of any shard. Failed attempts are repeated as
    /// `backoff` says.
    pub fn connect(server: &str, options: Options, backoff: Backoff) -> Result<Client, Error> {
        Client::connect_telling(server, options, backoff, &mut |_| {})
    }

    /// Like [`Self::connect`], and calls `tell` with the reason if it takes longer than three
    /// seconds.
    pub fn connect_telling(
        server: &str,
        options: Options,
        backoff: Backoff,
        tell: &mut dyn FnMut(&str),
    ) -> Result<Client, Error> {
        let (connection, id) = with_retries(&backoff, tell, |tell| dial(server, &options, tell))?;
        let routes = Routes::new(server, connection.info(), id);
        let mut client = Client::unconnected(routes, options, backoff);
        client.keep(connection);
        Ok(client)
    }

    /// A client of a known server. It opens connections when it needs them.
    pub(super) fn unconnected(routes: Routes, options: Options, backoff: Backoff) -> Client {
        let (connections, idle, metadata) = Default::default();
        Client { routes, options, backoff, connections, idle, metadata }
    }

    pub(super) fn routes(&self) -> &Routes {
        &self.routes
    }

    pub fn info(&self) -> &ServerInfo {
        self.routes.info()
    }

    /// The address that was given to [`Self::connect`].
    pub fn dialled(&self) -> &str {
        self.routes.bootstrap()
    }

    pub fn options(&self) -> &Options {
        &self.options
    }

    /// The cached metadata, as of the last refresh.
    pub fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    fn keep(&mut self, connection: Connection) {
        let shard = usize::from(connection.info().shard.0);
        self.connections.resize_with(self.connections.len().max(shard + 1), || None);
        self.connections[shard] = Some(connection);
    }

    /// Opens a connection that only the caller uses, for pipelined requests. It is checked to have
    /// reached this shard of this client's server.
    pub fn open(&mut self, shard: ShardId) -> Result<Connection, Error> {
        with_retries(&self.backoff.clone(), &mut |_| {}, |_| self.open_once(shard))
    }

    fn open_once(&mut self, shard: ShardId) -> Result<Connection, Error> {
        for _ in 0..LOOKUPS_MAX {
            let failure = match (shard != self.info().shard).then(|| self.dial_shard(shard)) {
                Some(Ok(connection)) => return Ok(connection),
                failed => failed.and_then(Result::err),
            };
            // The server may have restarted with other ports. The bootstrap address tells them.
            let (connection, id) = dial(self.dialled(), &self.options, &mut |_| {})?;
            let has_changed = self.routes.update(connection.info(), &id)?;
            if connection.info().shard == shard {
                return Ok(connection);
            }
            self.keep(connection);
            if let Some(error) = failure.filter(|_| !has_changed) {
                return Err(self.routes.explain(shard, error));
            }
        }
        Err(self.routes.unstable(shard))
    }

    fn dial_shard(&self, shard: ShardId) -> Result<Connection, Error> {
        let (connection, id) = dial(self.routes.address_of(shard)?, &self.options, &mut |_| {})?;
        self.routes.check(shard, connection.info(), &id)?;
        Ok(connection)
    }

    /// A connection for a consumer: one that an earlier consumer gave back, or a new one. A
    /// connection that was given back may be dead by now, so the caller must be ready to reopen it.
    pub(super) fn open_to_read(&mut self, shard: ShardId) -> Result<Connection, Error> {
        match self.idle.iter().position(|connection| connection.info().shard == shard) {
            Some(at) => Ok(self.idle.swap_remove(at)),
            None => self.open(shard),
        }
    }

    pub(super) fn give_back(&mut self, connection: Connection) {
        if !connection.is_broken() {
            self.idle.push(connection);
        }
    }

    /// The shared connection to a shard. It is opened if there is none that works.
    fn connection(&mut self, shard: ShardId) -> Result<&mut Connection, Error> {
        let at = usize::from(shard.0);
        let usable =
            self.connections.get(at).and_then(Option::as_ref).is_some_and(|c| !c.is_broken());
        if !usable {
            let connection = self.open(shard)?;
            self.keep(connection);
        }
        let address = self.dialled().to_owned();
        let kept = self.connections.get_mut(at).and_then(Option::as_mut);
        kept.ok_or(Error::Closed { address, unanswered: 0 })
    }

    /// Sends a request to a shard and waits. Read the answer from the connection that is returned.
    pub fn call<'a, R: Request<'a>>(
        &mut self,
        shard: ShardId,
        request: &R,
    ) -> Result<&Connection, Error> {
        let connection = self.connection(shard)?;
        connection.call(request)?;
        Ok(connection)
    }

    /// Sends a request that any shard can answer, and returns the shard that did. If the connection
    /// turns out to be dead, a request that changes nothing (`repeatable`) is sent once more.
    fn ask_any<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        repeatable: bool,
    ) -> Result<ShardId, Error> {
        let mut shard = self.any_shard()?;
        match self.connection(shard)?.call(request) {
            Err(error) if repeatable && error.is_disconnect() => {
                shard = self.any_shard()?;
                self.connection(shard)?.call(request)?;
            }
            done => done?,
        }
        Ok(shard)
    }

    /// Connects to the bootstrap address if need be, and returns the shard that answers there.
    fn any_shard(&mut self) -> Result<ShardId, Error> {
        match self.connection(self.info().shard) {
            // After a restart with fewer shards, another one may have the address.
            Err(error) if !error.is_moved() => Err(error),
            _ => Ok(self.info().shard),
        }
    }

    pub(super) fn call_any<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        repeatable: bool,
    ) -> Result<&Connection, Error> {
        let shard = self.ask_any(request, repeatable)?;
        Ok(self.connection(shard)?)
    }

    /// Like `call_any`, for a request that must not be repeated and has a time-out of its own.
    pub(super) fn call_any_within<'a, R: Request<'a>>(
        &mut self,
        request: &R,
        timeout: Duration,
    ) -> Result<&Connection, Error> {
        let shard = self.any_shard()?;
        let connection = self.connection(shard)?;
        connection.call_within(request, timeout)?;
        Ok(connection)
    }

    /// Sends a request to the shard that owns a partition. `request` builds it, once per attempt.
    ///
    /// After NOT_OWNER or STALE_HANDLE, which mean that nothing was done, the metadata is refreshed
    /// and the request is sent again. After a lost connection, or an answer that the server is
    /// stopping or overloaded, only a `repeatable` request is sent again. The client's back-off
    /// sets the waits and the number of attempts.
    pub fn call_owner<'a, R: Request<'a>>(
        &mut self,
        topic: &str,
        partition: u32,
        repeatable: bool,
        request: impl Fn(PartitionMeta) -> R,
    ) -> Result<&Connection, Error> {
        let mut asks = 0;
        loop {
            let owner = self.partition(topic, partition)?;
            let asked = match self.connection(owner.shard) {
                Err(error) if !error.is_moved() => return Err(error),
                connection => connection.and_then(|connection| connection.call(&request(owner))),
            };
            match asked {
                Ok(()) => return Ok(self.connection(owner.shard)?),
                Err(error) if error.is_moved() && self.pause(asks) => self.metadata.forget(topic),
                Err(error) if repeatable && error.may_pass() && self.pause(asks) => {}
                Err(error) => return Err(error),
            }
            asks += 1;
        }
    }

    /// The handle and the shard of a partition, from the cache or else from the server.
    pub fn partition(&mut self, topic: &str, partition: u32) -> Result<PartitionMeta, Error> {
        if self.metadata.partition(topic, partition).is_none() {
            self.refresh(Some(&[topic]))?;
        }
        self.metadata
            .partition(topic, partition)
            .ok_or_else(|| Error::NoPartition { topic: topic.to_owned(), partition })
    }

    /// Asks the server for the metadata of some topics, or of all (`None`).
    pub fn refresh(&mut self, topics: Option<&[&str]>) -> Result<&Metadata, Error> {
        let request = match topics {
            Some(names) => MetadataRequest::Names(names.to_vec()),
            None => MetadataRequest::All,
        };
        let shard = self.ask_any(&request, true)?;
        if let Some(Some(connection)) = self.connections.get(usize::from(shard.0)) {
            let response: MetadataResponse<'_> = connection.response()?;
            match topics {
                Some(_) => self.metadata.update(&response),
                None => self.metadata.replace(&response),
            }
        }
        Ok(&self.metadata)
    }

    /// Waits before an attempt, counted from 0. Returns false when no attempt is left.
    pub(super) fn pause(&self, attempt: u32) -> bool {
        let delay = self.backoff.delay(attempt);
        delay.inspect(|&delay| thread::sleep(delay)).is_some()
    }

    pub(super) fn forget(&mut self, topic: &str) {
        self.metadata.forget(topic);
    }
}

/// If connecting takes longer than this, the user is told why.
const TRIED_LONG: Duration = Duration::from_secs(3);

/// Opens a connection, and asks which server it has reached.
fn dial(
    address: &str,
    options: &Options,
    tell: &mut dyn FnMut(&str),
) -> Result<(Connection, ServerId), Error> {
    let mut connection = Connection::open_telling(address, options, tell)?;
    connection.call(&ServerId::request())?;
    let id = ServerId::read(&connection.response()?);
    Ok((connection, id))
}

/// Calls `connect`, and repeats failed attempts as `backoff` says.
fn with_retries<T>(
    backoff: &Backoff,
    tell: &mut dyn FnMut(&str),
    mut connect: impl FnMut(&mut dyn FnMut(&str)) -> Result<T, Error>,
) -> Result<T, Error> {
    let mut attempt = 0;
    let mut begun = Some(Instant::now());
    loop {
        let result = connect(tell);
        attempt += 1;
        match result {
            Err(error) if error.is_disconnect() => match backoff.delay(attempt) {
                Some(delay) => {
                    if begun.take_if(|begun| begun.elapsed() >= TRIED_LONG).is_some() {
                        tell(&format!("{error}; still trying"));
                    }
                    thread::sleep(delay);
                }
                None => return Err(error),
            },
            done => return done,
        }
    }
}
