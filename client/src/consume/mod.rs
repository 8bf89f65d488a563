//! The consumer behind both APIs.
//!
//! A [`task`] fetches from all shards that own partitions of the topic, and puts the records into
//! an [`inbox`]. A [`Reader`] hands them out one by one. It runs the task itself, and only while
//! the program waits for a record; so a wait that is given up loses nothing.

pub mod inbox;
pub mod open;
mod partition;
pub mod task;

use std::collections::VecDeque;
use std::future::Future;
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use crate::error::Result;
use crate::record::{ConsumerRecord, Position};
use inbox::{Brought, Inbox, Read};

/// The task of a consumer. It never ends.
pub type Fetcher = Pin<Box<dyn Future<Output = ()> + Send>>;

pub struct Reader {
    /// Records that were read and not handed out.
    ready: VecDeque<Read>,
    /// The place in each partition once `ready` is empty.
    reached: Vec<Position>,
    /// The place in each partition up to which it was handed out.
    positions: Vec<Position>,
    inbox: Arc<Inbox>,
    task: Fetcher,
}

impl Reader {
    /// The next record, if it is there already.
    pub fn next(&mut self) -> Option<ConsumerRecord> {
        let Read { record, epoch } = self.ready.pop_front()?;
        if self.ready.is_empty() {
            // Behind the last record there may be offsets without any, which need not be read
            // again.
            self.positions.clone_from(&self.reached);
        } else {
            let position =
                Position { partition: record.partition, offset: record.offset + 1, epoch };
            match self.positions.binary_search_by_key(&record.partition, |known| known.partition) {
                Ok(at) => self.positions[at] = position,
                Err(at) => self.positions.insert(at, position), // the partition was added
            }
        }
        Some(record)
    }

    /// The next record; `None` at the end, if this reader stops there.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<ConsumerRecord>>> {
        loop {
            if let Some(record) = self.next() {
                return Poll::Ready(Ok(Some(record)));
            }
            if self.inbox.is_empty() {
                let _ = self.task.as_mut().poll(cx); // it never ends
            }
            match self.inbox.take() {
                None => return Poll::Pending,
                Some(Brought::Records(ready, reached)) => {
                    (self.ready, self.reached) = (ready, reached);
                }
                Some(Brought::Failure(error)) => return Poll::Ready(Err(error)),
                Some(Brought::End(reached)) => {
                    self.positions = reached;
                    return Poll::Ready(Ok(None));
                }
            }
        }
    }

    pub fn positions(&self) -> &[Position] {
        &self.positions
    }

    /// Takes the damaged offsets that were skipped since the last call, with their partitions.
    pub fn take_skipped(&self) -> Vec<(u32, Range<i64>)> {
        self.inbox.take_skipped()
    }
}
