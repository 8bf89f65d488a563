//! The resources that every part of a shard borrows from its [`Shard`](super::Shard).

use std::sync::Arc;

use super::ShardConfig;
use super::catalogue::Catalogue;
use super::drives::Drives;
use super::event_loop::EventLoop;
use super::mailbox::ControlBox;
use super::metrics::ShardMetrics;
use super::work::{Offload, WorkBudget};
use crate::io::Io;
use crate::io::buffers::Pool;

pub(super) struct Context<'a, I: Io> {
    pub events: &'a mut EventLoop<I>,
    pub work: &'a mut WorkBudget,
    pub offload: &'a mut Offload,
    pub drives: &'a mut Drives,
    pub metrics: &'a mut ShardMetrics,
    pub control: &'a mut ControlBox,
    pub config: &'a ShardConfig,
    pub pool: &'a Pool,
    pub catalogue: &'a Arc<Catalogue>,
}
