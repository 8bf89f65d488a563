//! The resources that every part of a shard borrows from its [`Shard`](super::Shard).

use std::sync::Arc;

use super::config::ShardConfig;
use super::disk::Disk;
use super::event_loop::EventLoop;
use super::work::{Offload, WorkBudget};
use crate::io::FileId;
use crate::io::Io;
use crate::io::buffers::Pool;
use crate::messages::ControlBox;
use crate::metadata::catalogue::Catalogue;
use crate::metrics::MetricsRecorder;

pub(super) struct Context<'a, I: Io> {
    pub events: &'a mut EventLoop<I>,
    pub work: &'a mut WorkBudget,
    pub offload: &'a mut Offload,
    pub disk: &'a mut Disk,
    pub metrics: &'a mut MetricsRecorder,
    pub control: &'a mut ControlBox,
    pub config: &'a ShardConfig,
    pub pool: &'a Pool,
    pub catalogue: &'a Arc<Catalogue>,
}

impl<I: Io> Context<'_, I> {
    /// Counts a read that has failed with `EIO`, and confines later failures to their own pages.
    #[cold]
    pub fn note_read_error(&mut self, file: FileId) {
        self.metrics.count(|sum| sum.read_errors += 1);
        self.events.io().advise_random(file);
    }
}
