//! Resources that the parts of the control thread share.

use super::config::ServerConfig;
use super::dirs::{DataDirs, Removals};
use super::error::AdminResult;
use super::producer_ids::ProducerIds;
use super::published::Published;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::blocking::BlockingFs;
use crate::io::buffers::Pool;
use crate::messages::{ReturnAddress, ShardBox, ToShard};
use crate::protocol::api::Message;
use crate::types::{Micros, ShardId};

pub(super) struct Context<I> {
    pub config: ServerConfig,
    pub disk: Disk<I>,
    pub dirs: DataDirs,
    pub removals: Removals,
    pub producer_ids: ProducerIds,
    pub published: Published,
    pub shards: Vec<ShardBox>,
}

impl<I> Context<I> {
    pub fn send(&self, shard: ShardId, message: ToShard) {
        self.shards[usize::from(shard.0)].send(message);
    }

    pub fn broadcast(&self, message: impl Fn() -> ToShard) {
        self.shards.iter().for_each(|shard| shard.send(message()));
    }

    pub fn respond(&self, to: ReturnAddress, result: AdminResult<Vec<u8>>) {
        to.respond(&self.shards, result);
    }
}

/// Encodes the body of a native response.
pub(super) fn encode<'a>(message: &impl Message<'a>) -> AdminResult<Vec<u8>> {
    let mut body = Vec::new();
    let too_long = |e| (ErrorCode::UnknownServerError, format!("the response is too long: {e}"));
    message.encode(&mut body).map_err(too_long)?;
    Ok(body)
}

/// The control thread's own I/O engine. It runs one operation at a time and blocks on it.
pub(super) struct Disk<I> {
    io: I,
    pool: Pool,
}

impl<I: Io> Disk<I> {
    pub fn new(io: I) -> Disk<I> {
        Disk { io, pool: Pool::new(64 << 20) }
    }

    pub fn blocking(&mut self) -> BlockingFs<'_, I> {
        BlockingFs::with_retries(&mut self.io, self.pool.clone())
    }

    /// For work that is repeated for each partition, where the pauses of retries would add up.
    pub fn without_retries(&mut self) -> BlockingFs<'_, I> {
        BlockingFs::new(&mut self.io, self.pool.clone())
    }

    pub fn now(&self) -> Micros {
        self.io.now()
    }
}
