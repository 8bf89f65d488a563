//! [`Client`], a synchronous facade over `net::session`.

use std::thread;
use std::time::{Duration, Instant};

use super::backoff::Backoff;
use super::connection::{Connection, Options, ServerInfo};
use super::error::Error;
use super::metadata::Metadata;
use crate::net::blocking::{BlockingNet, block_on};
use crate::net::security::Security;
use crate::net::session::{RetryPolicy, Session, SessionConfig};
use ringlog_wire::protocol::metadata::PartitionMeta;
use ringlog_wire::protocol::{Message, Request};
use ringlog_wire::types::ShardId;

/// After this time of failed attempts, [`Client::connect_telling`] reports the last error.
const CONNECT_WARN_AFTER: Duration = Duration::from_secs(3);

/// A client of one server. It routes each request to the shard that owns the partition, and
/// reconnects when a connection is lost.
///
/// Every connection must reach the same server as the first. Reaching another server or the wrong
/// shard is an [`Error::Io`] that is not [`Error::is_disconnect`].
pub struct Client {
    session: Session<BlockingNet>,
    /// The pooled connection with the last call's response, while the caller reads that.
    last: Option<Connection>,
    /// Connections that finished consumers have returned. They may be dead by now.
    pub(super) idle: Vec<Connection>,
}

impl Client {
    /// Connects to any shard of a server. `backoff` governs the retries of this call and of later
    /// ones.
    pub fn connect(server: &str, options: Options, backoff: Backoff) -> Result<Client, Error> {
        Client::connect_telling(server, options, backoff, &mut |_| {})
    }

    /// Like [`Self::connect`], and calls `tell` with the reason if connecting takes over 3 s.
    pub fn connect_telling(
        server: &str,
        options: Options,
        backoff: Backoff,
        tell: &mut dyn FnMut(&str),
    ) -> Result<Client, Error> {
        Client::connect_secured(server, options, Security::default(), backoff, tell)
    }

    /// Like [`Self::connect_telling`], with a login or TLS for all connections. A refused login or
    /// certificate is not retried.
    pub fn connect_secured(
        server: &str,
        options: Options,
        security: Security,
        backoff: Backoff,
        tell: &mut dyn FnMut(&str),
    ) -> Result<Client, Error> {
        let settings = SessionConfig { options, security, reconnect: Duration::ZERO, tell: |_| {} };
        let (mut attempts, mut began) = (0, Some(Instant::now()));
        let session = loop {
            attempts += 1;
            let dial = Session::connect_telling(BlockingNet, server, settings.clone(), &mut *tell);
            match (block_on(dial), backoff.delay(attempts)) {
                (Err(error), Some(delay)) if error.is_disconnect() => {
                    if began.take_if(|began| began.elapsed() >= CONNECT_WARN_AFTER).is_some() {
                        tell(&format!("{error}; still trying"));
                    }
                    thread::sleep(delay);
                }
                (session, _) => break session?,
            }
        };
        let (connect, request) = (backoff.clone(), backoff);
        let retries = RetryPolicy { connect, request, redial_unless_repeatable: false };
        Ok(Client { session: session.with_retries(retries), last: None, idle: Vec::new() })
    }

    /// Returns the session, with all its connections back in the pool.
    pub(super) fn session(&mut self) -> &mut Session<BlockingNet> {
        if let Some(connection) = self.last.take() {
            self.session.keep(connection.link);
        }
        &mut self.session
    }

    fn last_connection(&mut self) -> &Connection {
        let link = self.session.take_last().expect("a successful call pools its connection");
        self.last.insert(Connection::new(link))
    }

    pub fn info(&self) -> &ServerInfo {
        self.session.info()
    }

    /// The bootstrap address, as given to [`Self::connect`].
    pub fn dialled(&self) -> &str {
        self.session.address()
    }

    pub fn options(&self) -> &Options {
        &self.session.settings().options
    }

    pub fn security(&self) -> &Security {
        &self.session.settings().security
    }

    /// The cached metadata, as of the last refresh.
    pub fn metadata(&self) -> &Metadata {
        self.session.metadata()
    }

    /// Opens a dedicated connection to a shard, for pipelined requests.
    pub fn open(&mut self, shard: ShardId) -> Result<Connection, Error> {
        block_on(self.session().open(shard)).map(Connection::new)
    }

    /// Sends a request to a shard and waits. Returns the connection that holds the response.
    pub fn call<'a, R: Request<'a>>(
        &mut self,
        shard: ShardId,
        request: &R,
    ) -> Result<&Connection, Error> {
        block_on(self.session().call(shard, request))?;
        Ok(self.last_connection())
    }

    /// Sends a request to the shard that owns a partition. `request` builds it for each attempt.
    ///
    /// NOT_OWNER and STALE_HANDLE mean that the request had no effect, so it is retried with fresh
    /// metadata. After a lost connection, SHUTTING_DOWN or OVERLOADED, only a `repeatable` request
    /// is retried.
    pub fn call_owner<'a, R: Request<'a>>(
        &mut self,
        topic: &str,
        partition: u32,
        repeatable: bool,
        request: impl Fn(PartitionMeta) -> R,
    ) -> Result<&Connection, Error> {
        block_on(self.session().call_owner(topic, partition, repeatable, request))?;
        Ok(self.last_connection())
    }

    /// A partition's handle and shard, from the metadata cache or else from the server.
    pub fn partition(&mut self, topic: &str, partition: u32) -> Result<PartitionMeta, Error> {
        block_on(self.session().partition(topic, partition))
    }

    /// Refreshes the metadata of these topics, or of all if `None`.
    pub fn refresh(&mut self, topics: Option<&[&str]>) -> Result<&Metadata, Error> {
        block_on(self.session().refresh(topics))
    }

    pub(super) fn topic_id(&self, topic: &str) -> [u8; 16] {
        self.metadata().topic(topic).map_or([0; 16], |topic| topic.id)
    }

    /// Sends a repeatable request that any shard can answer, and decodes the response.
    pub(super) fn query<'a, 's, M: Message<'s>>(
        &'s mut self,
        request: &impl Request<'a>,
    ) -> Result<M, Error> {
        block_on(self.session().query(request))?.response()
    }
}
