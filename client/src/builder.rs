//! Builders for clients, producers and consumers, shared by both APIs. Each API adds its own
//! `connect` and `open`.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use crate::consume::open::ConsumerConfig;
use crate::error::{Error, Result};
use crate::net::Net;
use crate::net::options::Options;
use crate::net::security::Security;
use crate::net::session::{Session, SessionConfig};
#[cfg(feature = "tls")]
use crate::net::tls::Tls;
use crate::produce::config::ProducerConfig;
use crate::produce::partitioner::Partitioner;
use crate::record::Start;
use ringlog_wire::format::batch::Codec;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::types::AckLevel;

/// Retry interval while waiting for a server to start.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Configures a client. Created by `Client::builder`.
#[derive(Clone, Debug)]
pub struct ClientBuilder<C> {
    settings: SessionConfig,
    wait: Duration,
    client: PhantomData<C>,
}

impl<C> ClientBuilder<C> {
    pub(crate) fn new() -> ClientBuilder<C> {
        let settings = SessionConfig {
            options: Options::default(),
            security: Security::default(),
            reconnect: Duration::from_secs(30),
            tell: |_| {},
        };
        ClientBuilder { settings, wait: Duration::ZERO, client: PhantomData }
    }

    /// The client name shown in the server's log.
    pub fn name(mut self, name: &str) -> Self {
        name.clone_into(&mut self.settings.options.client_name);
        self
    }

    /// Logs in as this user. Without TLS the password is sent only to `localhost` and to loopback
    /// addresses.
    pub fn login(mut self, user: &str, password: &str) -> Self {
        self.settings.security = self.settings.security.login(user, password);
        self
    }

    /// Encrypts all connections, and verifies the server's certificate.
    #[cfg(feature = "tls")]
    pub fn tls(mut self, tls: Tls) -> Self {
        self.settings.security = self.settings.security.tls(tls);
        self
    }

    /// Replaces both the login and the TLS settings.
    pub fn security(mut self, security: Security) -> Self {
        self.settings.security = security;
        self
    }

    /// The raw token of the hello request, which is sent even over a plain connection. Prefer
    /// [`login`](Self::login), which overrides it.
    pub fn token(mut self, token: &str) -> Self {
        self.settings.options.token = Some(token.to_owned());
        self
    }

    /// The timeout of a request; 30 s by default.
    pub fn request_timeout(mut self, time: Duration) -> Self {
        self.settings.options.request_timeout = time;
        self
    }

    /// How long producers and consumers try to reconnect before they return an error; 30 s by
    /// default.
    pub fn reconnect(mut self, time: Duration) -> Self {
        self.settings.reconnect = time;
        self
    }

    /// Waits this long for the server to start listening. By default a refused connection fails at
    /// once.
    pub fn wait_for_server(mut self, time: Duration) -> Self {
        self.wait = time;
        self
    }

    /// Calls `tell` with a warning if a server accepts the connection but stays silent for three
    /// seconds. The client keeps waiting, because a busy server may still respond.
    ///
    /// A group's member also warns, from its own thread, if it has lost an automatic commit to a
    /// rebalance, or if records were deleted before the group read them.
    pub fn tell(mut self, tell: fn(&str)) -> Self {
        self.settings.tell = tell;
        self
    }

    pub(crate) async fn session<N: Net>(&self, net: N, address: &str) -> Result<Session<N>> {
        let began = std::time::Instant::now();
        loop {
            let connected = Session::connect(net.clone(), address, self.settings.clone()).await;
            match connected {
                Err(cause) if cause.is_disconnect() && began.elapsed() < self.wait => {
                    net.timer(LOOK_AGAIN).await;
                }
                Err(cause) => {
                    return Err(Error::not_connected(cause, self.settings.security.has_tls()));
                }
                Ok(session) => return Ok(session),
            }
        }
    }
}

/// Configures a producer. Created by `Client::producer`.
#[derive(Clone)]
pub struct ProducerBuilder<C> {
    pub(crate) client: C,
    pub(crate) topic: String,
    pub(crate) config: ProducerConfig,
}

impl<C> ProducerBuilder<C> {
    pub(crate) fn new(client: C, topic: &str) -> ProducerBuilder<C> {
        ProducerBuilder { client, topic: topic.to_owned(), config: Default::default() }
    }

    /// The level that each ack waits for. The default is [`AckLevel::Policy`]: the topic's flush
    /// policy.
    pub fn acks(mut self, level: AckLevel) -> Self {
        self.config.ack = level;
        self
    }

    /// The compression codec; none by default.
    pub fn compression(mut self, codec: Codec) -> Self {
        self.config.codec = codec;
        self
    }

    /// The partitioner for keyed records. The default matches Kafka's Java client.
    pub fn partitioner(mut self, partitioner: impl Partitioner + 'static) -> Self {
        self.config.partitioner = Some(Arc::new(partitioner));
        self
    }

    /// Maximum batch size before compression; 64 KiB by default.
    pub fn batch_bytes(mut self, bytes: usize) -> Self {
        self.config.batch_bytes = bytes;
        self
    }

    /// Maximum bytes of unacked records; 32 MiB by default. `queue` waits while the buffer is full.
    pub fn buffer_bytes(mut self, bytes: usize) -> Self {
        self.config.buffer_bytes = bytes;
        self
    }

    /// Makes each batch wait up to this long for more records, like Kafka's `linger.ms`. `flush`
    /// ends the wait. By default a batch waits only while its partition has another in flight.
    pub fn linger(mut self, time: Duration) -> Self {
        self.config.linger = Some(time);
        self
    }

    /// Maximum unacked batches per partition, from 1 to 64; 64 by default.
    pub fn in_flight(mut self, batches: usize) -> Self {
        self.config.in_flight_max = batches;
        self
    }

    /// Turns producer ids and sequence numbers on or off; on by default. Without them nothing is
    /// resent: a lost connection fails the records in flight with
    /// [`Fate::Unknown`](crate::Fate::Unknown).
    pub fn idempotence(mut self, is_on: bool) -> Self {
        self.config.is_idempotent = is_on;
        self
    }

    /// Makes the producer write [transactions](crate#transactions). Opening it aborts the open
    /// transaction of an earlier producer with this id, and fences that producer. All acks are
    /// [`AckLevel::Durable`], whatever [`acks`](Self::acks) says.
    pub fn transactional_id(mut self, id: &str) -> Self {
        self.config.transactional_id = Some(id.to_owned());
        self
    }

    /// The server aborts a transaction that is open for longer; 60 s by default, and at most the
    /// server's `--transaction-timeout-max`.
    pub fn transaction_timeout(mut self, time: Duration) -> Self {
        self.config.transaction_timeout = time;
        self
    }
}

/// Configures a consumer. Created by `Client::consumer`.
#[derive(Clone)]
pub struct ConsumerBuilder<C> {
    pub(crate) client: C,
    pub(crate) topic: String,
    pub(crate) config: ConsumerConfig,
}

impl<C> ConsumerBuilder<C> {
    pub(crate) fn new(client: C, topic: &str) -> ConsumerBuilder<C> {
        ConsumerBuilder { client, topic: topic.to_owned(), config: Default::default() }
    }

    /// The start position. The default is [`Start::Earliest`].
    pub fn from(mut self, start: Start) -> Self {
        self.config.start = start;
        self
    }

    /// Reads only these partitions. By default the consumer reads all. While it waits for new
    /// records, it also discovers added partitions within seconds and reads them from their start.
    pub fn partitions(mut self, partitions: &[u32]) -> Self {
        self.config.partitions = Some(partitions.to_vec());
        self
    }

    /// Makes the consumer a member of a [consumer group](crate#consumer-groups), which assigns its
    /// partitions and stores its offsets. [`from`](Self::from) then applies only to partitions
    /// without a committed offset, and [`partitions`](Self::partitions) is an error.
    pub fn group(mut self, name: &str) -> Self {
        self.config.group = Some(name.to_owned());
        self
    }

    /// Turns a group's automatic commits on or off; on by default. Turn them off if a record is
    /// not yet processed when you ask for the next, for example because you collect batches.
    ///
    /// Only `commit` then counts records as processed. After a rebalance, those since the last
    /// commit are read again, by this member or another.
    pub fn auto_commit(mut self, is_on: bool) -> Self {
        self.config.auto_commit = is_on;
        self
    }

    /// Stops at the current end of the log instead of waiting for new records. In a group, that is
    /// the end of the member's partitions when they were assigned.
    pub fn stop_at_end(mut self) -> Self {
        self.config.stop_at_end = true;
        self
    }

    /// Kafka's `isolation.level`, for logs with [transactions](crate#transactions).
    ///
    /// By default, the consumer omits aborted records and stops at the first open transaction. With
    /// [`Isolation::ReadUncommitted`] it reads all records.
    pub fn isolation(mut self, level: Isolation) -> Self {
        self.config.isolation = level;
        self
    }

    /// Skips records that are corrupt on the server's disk instead of failing.
    /// [`skipped`](crate::blocking::Consumer::skipped) lists them.
    pub fn skip_damage(mut self) -> Self {
        self.config.skip_damage = true;
        self
    }
}
