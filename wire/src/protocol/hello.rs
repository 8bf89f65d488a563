//! Hello (api 0), the handshake. The response has the server's limits and its shards' addresses.

use std::fmt;

use super::api::{Api, Message, Request};
use super::cursor::{Reader, WireError, Writer};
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
    /// A random number drawn at startup, which distinguishes a server from one that runs on a copy
    /// of its data directory. Versions up to 0.2.0 send 0.
    pub const RUN_ID: u64 = 0xffff_ffff << 32;
}

#[derive(Clone, PartialEq, Eq)]
pub struct HelloRequest<'a> {
    /// The client's name and version for the server's log, such as "ringlog-cli 0.1.0".
    pub client: &'a str,
    /// Reserved for authentication. Servers ignore it.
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

/// The address of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardAddress<'a> {
    /// A host name or an IP address. If it is empty, `0.0.0.0` or `::`, the client uses the host
    /// that it has connected to.
    pub host: &'a str,
    pub port: u16,
}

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
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let request = HelloRequest {
            client: reader.string("client name")?,
            token: reader.option_string("token")?,
        };
        reader.end("hello request")?;
        Ok(request)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.string("client name", self.client)?;
        writer.option_string("token", self.token)
    }
}

impl<'a> Request<'a> for HelloRequest<'a> {
    const API: Api = Api::Hello;
    type Response<'r> = HelloResponse<'r>;
}

impl<'a> Message<'a> for HelloResponse<'a> {
    fn parse(body: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader::new(body);
        let response = HelloResponse {
            server: reader.string("server version")?,
            features: reader.u64("features")?,
            limits: Limits {
                frame_bytes_max: reader.u32("frame bytes max")?,
                in_flight_max: reader.u32("in flight max")?,
                fetch_bytes_max: reader.u32("fetch bytes max")?,
            },
            engine: reader.string("engine")?,
            flush_policy: reader.string("flush policy")?,
            policy_level: reader.ack_level("policy level")?,
            promise: reader.string("promise")?,
            shard: ShardId(reader.u16("shard")?),
            shards: reader.list("shard addresses", 4, |reader| {
                Ok(ShardAddress { host: reader.string("host")?, port: reader.u16("port")? })
            })?,
        };
        reader.end("hello response")?;
        Ok(response)
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
        let mut writer = Writer::new(out);
        writer.string("server version", self.server)?;
        writer.u64(self.features);
        writer.u32(self.limits.frame_bytes_max);
        writer.u32(self.limits.in_flight_max);
        writer.u32(self.limits.fetch_bytes_max);
        writer.string("engine", self.engine)?;
        writer.string("flush policy", self.flush_policy)?;
        writer.u8(self.policy_level.to_wire());
        writer.string("promise", self.promise)?;
        writer.u16(self.shard.0);
        writer.list("shard addresses", &self.shards, |writer, address| {
            writer.string("host", address.host)?;
            writer.u16(address.port);
            Ok(())
        })
    }
}
