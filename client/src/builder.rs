//! The choices for clients, producers and consumers. They are the same for both APIs: only
//! `connect` and `open` differ, which stand with each API.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use crate::consume;
use crate::error::{Error, Result};
use crate::net::Net;
use crate::net::session::{Session, Settings};
use crate::produce;
use crate::produce::spread::Partitioner;
use crate::raw::Options;
use crate::record::Start;
use ringlog_wire::format::batch::Codec;
use ringlog_wire::protocol::fetch::Isolation;
use ringlog_wire::types::AckLevel;

/// Time between two attempts to find a server that is not there yet.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Makes a client with other settings than the usual ones. It comes from `Client::builder`.
#[derive(Clone, Debug)]
pub struct ClientBuilder<C> {
    settings: Settings,
    wait: Duration,
    client: PhantomData<C>,
}

impl<C> ClientBuilder<C> {
    pub(crate) fn new() -> ClientBuilder<C> {
        let settings = Settings {
            options: Options::default(),
            reconnect: Duration::from_secs(30),
            tell: |_| {},
        };
        ClientBuilder { settings, wait: Duration::ZERO, client: PhantomData }
    }

    /// A name for the server's log.
    pub fn name(mut self, name: &str) -> Self {
        name.clone_into(&mut self.settings.options.client_name);
        self
    }

    /// The token that the server asks for, if it does.
    pub fn token(mut self, token: &str) -> Self {
        self.settings.options.token = Some(token.to_owned());
        self
    }

    /// Time that the server gets to answer a request; 30 s by default.
    pub fn request_timeout(mut self, time: Duration) -> Self {
        self.settings.options.request_timeout = time;
        self
    }

    /// Time for which producers and consumers try to connect again when the server is gone; 30 s by
    /// default. Then they report an error.
    pub fn reconnect(mut self, time: Duration) -> Self {
        self.settings.reconnect = time;
        self
    }

    /// Waits this long for a server that does not listen yet. By default that is an error at once.
    pub fn wait_for_server(mut self, time: Duration) -> Self {
        self.wait = time;
        self
    }

    /// Calls `tell` with a message for the user if a server accepts a connection, but says nothing
    /// for three seconds. The client then waits on, because a busy server may still answer.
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
                    net.pause(LOOK_AGAIN).await;
                }
                Err(cause) => return Err(Error::not_connected(cause)),
                Ok(session) => return Ok(session),
            }
        }
    }
}

/// Makes a producer. It comes from `Client::producer`.
#[derive(Clone)]
pub struct ProducerBuilder<C> {
    pub(crate) client: C,
    pub(crate) topic: String,
    pub(crate) choices: produce::open::Choices,
}

impl<C> ProducerBuilder<C> {
    pub(crate) fn new(client: C, topic: &str) -> ProducerBuilder<C> {
        ProducerBuilder { client, topic: topic.to_owned(), choices: Default::default() }
    }

    /// The level that each ack waits for. The default is [`AckLevel::Policy`]: what the topic
    /// promises.
    pub fn acks(mut self, level: AckLevel) -> Self {
        self.choices.rules.ack = level;
        self
    }

    /// Compresses the records; by default they are not.
    pub fn compression(mut self, codec: Codec) -> Self {
        self.choices.rules.codec = codec;
        self
    }

    /// Chooses the partitions of records with keys. The default is the rule of Kafka's Java client.
    pub fn partitioner(mut self, partitioner: impl Partitioner + 'static) -> Self {
        self.choices.partitioner = Some(Arc::new(partitioner));
        self
    }

    /// Size of a full batch before compression; 64 KiB by default. Records wait for more of them
    /// only while an earlier batch of their partition is on the way.
    pub fn batch_bytes(mut self, bytes: usize) -> Self {
        self.choices.limits.batch_bytes = bytes;
        self
    }

    /// The most bytes of records without an ack; 32 MiB by default. `queue` waits while the buffer
    /// is full.
    pub fn buffer_bytes(mut self, bytes: usize) -> Self {
        self.choices.limits.buffer_bytes = bytes;
        self
    }
}

/// Makes a consumer. It comes from `Client::consumer`.
#[derive(Clone)]
pub struct ConsumerBuilder<C> {
    pub(crate) client: C,
    pub(crate) topic: String,
    pub(crate) choices: consume::open::Choices,
}

impl<C> ConsumerBuilder<C> {
    pub(crate) fn new(client: C, topic: &str) -> ConsumerBuilder<C> {
        ConsumerBuilder { client, topic: topic.to_owned(), choices: Default::default() }
    }

    /// The place at which to begin. The default is [`Start::Earliest`].
    pub fn from(mut self, start: Start) -> Self {
        self.choices.start = start;
        self
    }

    /// Reads only these partitions. Without this, the consumer reads all, also those that are added
    /// while it waits for new records: it finds them within seconds, and reads them from their
    /// start.
    pub fn partitions(mut self, partitions: &[u32]) -> Self {
        self.choices.partitions = Some(partitions.to_vec());
        self
    }

    /// Stops where the log ends now. Without this, the consumer waits for new records.
    pub fn stop_at_end(mut self) -> Self {
        self.choices.stop_at_end = true;
        self
    }

    /// Chooses what to do with records of transactions. ringlog has no transactions of its own, but
    /// a log that comes from a Kafka broker may hold some.
    ///
    /// By default, all records are read. With [`Isolation::ReadCommitted`], the consumer leaves out
    /// the records of transactions that were aborted, and stops before the first transaction that
    /// is still open. This is Kafka's `isolation.level`.
    pub fn isolation(mut self, level: Isolation) -> Self {
        self.choices.isolation = level;
        self
    }

    /// Reads on behind records that are damaged on the server's disk. Otherwise they are an error.
    /// [`skipped`](crate::blocking::Consumer::skipped) names them.
    pub fn skip_damage(mut self) -> Self {
        self.choices.skip_damage = true;
        self
    }
}
