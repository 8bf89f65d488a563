//! The hello response in owned form, with usable shard addresses.

use ringlog_wire::protocol::api::CONTROL_BYTES_MAX;
use ringlog_wire::protocol::hello::{HelloResponse, Limits, ShardAddress, features};
use ringlog_wire::types::{AckLevel, ShardId};

/// The server's description of itself, from its hello response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerInfo {
    pub server: String,
    pub features: u64,
    pub limits: Limits,
    pub engine: String,
    pub flush_policy: String,
    pub policy_level: AckLevel,
    /// Describes which records a power loss can take under the default flush policy.
    pub promise: String,
    pub shard: ShardId,
    /// The address of each shard, in shard order. For the shard that responded, this is the dialled
    /// address and not the advertised one, because the port may be forwarded.
    pub shards: Vec<String>,
}

impl ServerInfo {
    /// A placeholder until hello is answered.
    pub(crate) fn placeholder() -> ServerInfo {
        let limits = Limits {
            frame_bytes_max: CONTROL_BYTES_MAX,
            in_flight_max: 1,
            fetch_bytes_max: CONTROL_BYTES_MAX,
        };
        ServerInfo {
            server: String::new(),
            features: 0,
            limits,
            engine: String::new(),
            flush_policy: String::new(),
            policy_level: AckLevel::None,
            promise: String::new(),
            shard: ShardId(0),
            shards: Vec::new(),
        }
    }

    /// The level that records are known to have after a flush.
    pub(crate) fn flushed_level(&self) -> AckLevel {
        if self.features & features::VOLATILE == 0 { AckLevel::Durable } else { AckLevel::Written }
    }

    pub(crate) fn read(hello: &HelloResponse<'_>, dialled: &str) -> ServerInfo {
        let mut shards: Vec<_> = hello.shards.iter().map(|one| address_of(one, dialled)).collect();
        if let Some(own) = shards.get_mut(usize::from(hello.shard.0)) {
            dialled.clone_into(own);
        }
        ServerInfo {
            server: hello.server.to_owned(),
            features: hello.features,
            limits: hello.limits,
            engine: hello.engine.to_owned(),
            flush_policy: hello.flush_policy.to_owned(),
            policy_level: hello.policy_level,
            promise: hello.promise.to_owned(),
            shard: hello.shard,
            shards,
        }
    }
}

/// A shard's address. A wildcard host is replaced by the dialled one.
fn address_of(shard: &ShardAddress<'_>, dialled: &str) -> String {
    let host = match shard.host {
        "" | "0.0.0.0" | "::" | "[::]" => {
            dialled.rsplit_once(':').map_or(dialled, |(host, _)| host)
        }
        host => host,
    };
    if host.contains(':') && !host.starts_with('[') {
        format!("[{host}]:{}", shard.port)
    } else {
        format!("{host}:{}", shard.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unspecified_host_keeps_the_one_dialled() {
        let at = |host, dialled| address_of(&ShardAddress { host, port: 7441 }, dialled);
        assert_eq!(at("0.0.0.0", "log.example:7440"), "log.example:7441");
        assert_eq!(at("::", "[::1]:7440"), "[::1]:7441");
        assert_eq!(at("", "127.0.0.1:7440"), "127.0.0.1:7441");
        assert_eq!(at("fe80::1", "x:1"), "[fe80::1]:7441");
        assert_eq!(at("other", "x:1"), "other:7441");
    }
}
