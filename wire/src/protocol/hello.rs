//! Hello (api 0), the handshake. The response has the server's limits and its shards' addresses.

use std::fmt;

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
use super::field::Field;
use crate::types::{AckLevel, ShardId};

/// Bits of [`HelloResponse::features`]. A client ignores bits that it does not know.
pub mod features {
    /// The server has "init producer", which idempotent producers need.
    pub const IDEMPOTENCE: u64 = 1;
    /// The server has "delete records".
    pub const DELETE_RECORDS: u64 = 2;
    /// The server has "aborted transactions", which readers of committed records need.
    pub const ABORTED_TRANSACTIONS: u64 = 4;
    /// The server has "groups", which members of consumer groups need.
    pub const GROUPS: u64 = 8;
    /// The server reads from an object store, and accepts a fetch's `may_defer` flag.
    pub const REMOTE_READS: u64 = 16;
    /// The server has "end transaction", and "init producer" accepts a transactional id.
    pub const TRANSACTIONS: u64 = 32;
    /// The server holds a lease, so a standby may take its place behind the same address.
    pub const FAILOVER: u64 = 64;
    /// A data directory is on a tmpfs or the like, so a flush does not prove that records are
    /// durable.
    pub const VOLATILE: u64 = 128;
    /// A random number drawn at startup, which distinguishes a server from one that runs on a copy
    /// of its data directory.
    pub const RUN_ID: u64 = 0xffff_ffff << 32;
}

#[derive(Clone, PartialEq, Eq)]
pub struct HelloRequest<'a> {
    /// The client's name and version for the server's log, such as "ringlog-cli 0.1.0".
    pub client: &'a str,
    /// The login, as `user:password`. A server without logins ignores it.
    pub token: Option<&'a str>,
}

/// Hides the token, because requests end up in logs.
impl fmt::Debug for HelloRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HelloRequest")
            .field("client", &self.client)
            .field("token", &self.token.map(|_| "<hidden>"))
            .finish()
    }
}

/// The server's limits for requests.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum length of a request, without its prefix.
    pub frame_bytes_max: u32,
    /// The most in-flight requests per connection. At this limit the server pauses reading.
    pub in_flight_max: u32,
    /// The server caps a fetch's `max_bytes` at this.
    pub fetch_bytes_max: u32,
}

nested!(Limits {
    frame_bytes_max: "frame bytes max",
    in_flight_max: "in flight max",
    fetch_bytes_max: "fetch bytes max",
});

/// The address of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardAddress<'a> {
    /// A host name or an IP address. If it is empty, `0.0.0.0` or `::`, the client uses the host
    /// that it has connected to.
    pub host: &'a str,
    pub port: u16,
}

nested!(ShardAddress<'a> { host: "host", port: "port" });

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HelloResponse<'a> {
    /// The server's name and version, such as "ringlog 0.1.0".
    pub server: &'a str,
    pub features: u64,
    pub limits: Limits,
    /// The I/O engine in use: "uring" or "syscall".
    pub engine: &'a str,
    /// The default flush policy as in the configuration, such as "group" or "interval:100".
    pub flush_policy: &'a str,
    /// The ack level that this policy guarantees.
    pub policy_level: AckLevel,
    /// Describes which records a power loss can take under this policy.
    pub promise: &'a str,
    /// The shard that serves this connection.
    pub shard: ShardId,
    /// The addresses of all shards, in the order of their numbers.
    pub shards: Vec<ShardAddress<'a>>,
}

impl<'a> Message<'a> for HelloRequest<'a> {
    message!("hello request" { client: "client name", token: "token" });
}

impl<'a> Request<'a> for HelloRequest<'a> {
    const API: Api = Api::Hello;
    type Response<'r> = HelloResponse<'r>;
}

impl<'a> Message<'a> for HelloResponse<'a> {
    message!("hello response" {
        server: "server version",
        features: "features",
        limits: "limits",
        engine: "engine",
        flush_policy: "flush policy",
        policy_level: "policy level",
        promise: "promise",
        shard: "shard",
        shards: "shard addresses",
    });
}
