//! The addresses of a server's shards, and the check that a new connection has reached that server.
//!
//! Behind a forwarded port (`ssh -L`, a container), an advertised address may lead to another
//! ringlog server, where the same handle means another partition. So the first connection pins the
//! server's identity, and all later ones must match it.

use std::fmt;
use std::io;

use super::server_info::ServerInfo;
use crate::core::error::{Cause, ServerError};
use ringlog_wire::errors::ErrorCode;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::error::Detail;
use ringlog_wire::protocol::hello::features::RUN_ID;
use ringlog_wire::protocol::metadata::{MetadataRequest, MetadataResponse};
use ringlog_wire::types::ShardId;

/// The most bootstrap lookups per connection attempt. A lookup is repeated only if the addresses
/// have changed.
pub(crate) const LOOKUPS_MAX: usize = 3;

const FORWARDING_ADVICE: &str = "If ports are forwarded (ssh -L, a container), forward one for \
    each shard under the same number, or start the server with --advertise HOST:PORT, the address \
    at which clients reach shard 0";

/// The identity of a server. It is stored in the data directory, so it survives restarts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ServerId {
    cluster_id: String,
    node_id: i32,
}

impl ServerId {
    /// A request whose response has the identity.
    pub(crate) fn request() -> MetadataRequest<'static> {
        MetadataRequest::Names(Vec::new())
    }

    pub(crate) fn read(response: &MetadataResponse<'_>) -> ServerId {
        ServerId { cluster_id: response.cluster_id.to_owned(), node_id: response.server_id }
    }
}

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cluster id {}, node {}", self.cluster_id, self.node_id)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Routes {
    /// The addresses of the server and its standbys. The first one has answered last.
    addresses: Vec<String>,
    id: ServerId,
    /// The latest hello response from the bootstrap address.
    info: ServerInfo,
}

impl Routes {
    pub(crate) fn new(addresses: Vec<String>, info: &ServerInfo, id: ServerId) -> Routes {
        Routes { addresses, id, info: info.clone() }
    }

    pub(crate) fn bootstrap(&self) -> &str {
        &self.addresses[0]
    }

    pub(crate) fn has_standby(&self) -> bool {
        self.addresses.len() > 1
    }

    pub(crate) fn addresses_mut(&mut self) -> &mut [String] {
        &mut self.addresses
    }

    pub(crate) fn info(&self) -> &ServerInfo {
        &self.info
    }

    /// Records a later connection to the bootstrap address. Returns true if the server has
    /// restarted or advertises other addresses, so that a failed connection is worth retrying.
    pub(crate) fn update(&mut self, info: &ServerInfo, id: &ServerId) -> Result<bool, Cause> {
        if *id != self.id {
            let what = format!(
                "another server answers here now ({id}, before {}). Check where the address leads, \
                 and the server's data directory. To use the new server, start the client again",
                self.id
            );
            return Err(Cause::WrongServer { address: self.bootstrap().to_owned(), what });
        }
        let has_changed = run_id(info) != run_id(&self.info) || info.shards != self.info.shards;
        self.info = info.clone();
        Ok(has_changed)
    }

    /// A shard's address. Fails with NOT_OWNER if the server has restarted with fewer shards.
    pub(crate) fn address_of(&self, shard: ShardId) -> Result<&str, Cause> {
        let address = self.info.shards.get(usize::from(shard.0));
        address.map(String::as_str).ok_or_else(|| {
            Cause::Server(ServerError {
                api: Api::Hello,
                number: ErrorCode::NotOwner.code(),
                message: format!("the server at {} has no shard {shard}", self.bootstrap()),
                detail: Detail::None,
            })
        })
    }

    /// Verifies that a connection to the address of `shard` has reached that shard of this server.
    pub(crate) fn check(
        &self,
        shard: ShardId,
        info: &ServerInfo,
        id: &ServerId,
    ) -> Result<(), Cause> {
        let found = if *id != self.id {
            format!("another server answers here ({id} instead of {})", self.id)
        } else if run_id(info) != run_id(&self.info) {
            "another server answers here, which has a copy of its data directory".to_owned()
        } else if info.shard != shard {
            format!("its shard {} answers here", info.shard)
        } else {
            return Ok(());
        };
        let what = format!("{}, but {found}. {FORWARDING_ADVICE}", self.origin(shard));
        Err(Cause::WrongServer { address: self.address_of(shard)?.to_owned(), what })
    }

    /// Adds advice to the error of a shard that is unreachable while the bootstrap address works.
    pub(crate) fn explain(&self, shard: ShardId, error: Cause) -> Cause {
        let is_disconnect = error.is_disconnect();
        match error {
            Cause::Io { address, action, source } if is_disconnect => {
                let text = format!("{source}; {}. {FORWARDING_ADVICE}", self.origin(shard));
                Cause::Io { address, action, source: io::Error::new(source.kind(), text) }
            }
            error => error,
        }
    }

    /// The error for a server whose addresses changed at each of [`LOOKUPS_MAX`] lookups.
    pub(crate) fn unstable(&self, shard: ShardId) -> Cause {
        let text = format!(
            "shard {shard} was not reached, because the server's addresses change with each \
             connection. Name the address of one shard, not that of a load balancer"
        );
        Cause::io(self.bootstrap(), "connecting", io::Error::other(text))
    }

    fn origin(&self, shard: ShardId) -> String {
        format!("the server at {} names this address for its shard {shard}", self.bootstrap())
    }
}

fn run_id(info: &ServerInfo) -> u64 {
    info.features & RUN_ID
}
