//! Everything that the parts of a shard are lent to do their work with. [`Shard`](super::Shard)
//! owns it.

use super::ShardConfig;
use super::catalogue::Catalogue;
use super::connections::Connections;
use super::event_loop::EventLoop;
use super::mailbox::ControlBox;
use super::metrics::ShardMetrics;
use super::partitions::Partitions;
use crate::io::Io;
use crate::io::buffers::Pool;

pub struct Context<'a, I: Io> {
    pub events: &'a mut EventLoop<I>,
    pub metrics: &'a mut ShardMetrics,
    /// The way to the control thread.
    pub control: &'a mut ControlBox,
    pub config: &'a ShardConfig,
    /// All buffer memory of the shard.
    pub pool: &'a Pool,
    pub catalogue: &'a Catalogue,
}

/// The [`Context`] together with the two parts that fetches work with.
pub struct ShardRefs<'a, I: Io> {
    pub cx: Context<'a, I>,
    pub connections: &'a mut Connections,
    pub partitions: &'a mut Partitions,
}
