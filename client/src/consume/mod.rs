//! The consumer behind both APIs and `ringlog consume`.
//!
//! The [`task`] fetches from all shards that own partitions of the topic. A [`RecordQueue`] hands
//! out the records one by one. It polls the task itself, only while the caller waits, and keeps all
//! state between polls, so a cancelled wait loses nothing.

mod decoded;
pub mod open;
mod partition;
mod task;

use std::collections::VecDeque;
use std::future::Future;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use crate::error::Result;
use crate::net::Net;
use crate::record::{ConsumerRecord, Position};
use decoded::OwnedRecord;
use ringlog_wire::format::record::Record;
use task::{FetchOutput, FetchTask};

type Connecting<N> = Pin<Box<dyn Future<Output = Box<FetchTask<N>>> + Send>>;

pub struct RecordQueue<N: Net> {
    ready: VecDeque<OwnedRecord>,
    /// The positions once `ready` is empty.
    reached: Vec<Position>,
    /// The positions after the last record handed out.
    positions: Vec<Position>,
    skipped: Vec<(u32, Range<i64>)>,
    /// `None` while `connecting` owns the task.
    task: Option<Box<FetchTask<N>>>,
    connecting: Option<Connecting<N>>,
}

impl<N: Net> RecordQueue<N> {
    fn new(task: FetchTask<N>) -> RecordQueue<N> {
        let (ready, reached, skipped, connecting) = Default::default();
        let (positions, task) = (task.positions(), Some(Box::new(task)));
        RecordQueue { ready, reached, positions, skipped, task, connecting }
    }

    /// The next record, if one is already decoded.
    pub fn next(&mut self) -> Option<ConsumerRecord> {
        let OwnedRecord { record, epoch } = self.ready.pop_front()?;
        if self.ready.is_empty() {
            // This also skips trailing offsets that have no record.
            self.positions.clone_from(&self.reached);
        } else {
            self.advance(Position {
                partition: record.partition,
                offset: record.offset + 1,
                epoch,
            });
        }
        Some(record)
    }

    fn advance(&mut self, position: Position) {
        match self.positions.binary_search_by_key(&position.partition, |known| known.partition) {
            Ok(at) => self.positions[at] = position,
            Err(at) => self.positions.insert(at, position), // an added partition
        }
    }

    /// The next record; `None` at the end, if the consumer stops there.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<ConsumerRecord>>> {
        if self.ready.is_empty() {
            let no_visitor = None::<&mut fn(u32, &Record<'_>, i32) -> bool>;
            let Some(output) = ready!(self.poll_task(cx, no_visitor))? else {
                return Poll::Ready(Ok(None));
            };
            (self.ready, self.reached) = (output.records, output.positions);
        }
        Poll::Ready(Ok(self.next()))
    }

    /// Passes the records of the next responses to `visit`, straight from the receive buffers.
    /// Returns the new positions of the fetched partitions, or `None` at the end.
    pub fn poll_visit(
        &mut self,
        cx: &mut Context<'_>,
        visit: &mut impl FnMut(u32, &Record<'_>, i32) -> bool,
    ) -> Poll<Result<Option<Vec<Position>>>> {
        let moved = ready!(self.poll_task(cx, Some(visit)))?.map(|output| output.positions);
        moved.iter().flatten().for_each(|position| self.advance(*position));
        Poll::Ready(Ok(moved))
    }

    fn poll_task(
        &mut self,
        cx: &mut Context<'_>,
        mut visit: Option<&mut impl FnMut(u32, &Record<'_>, i32) -> bool>,
    ) -> Poll<Result<Option<FetchOutput>>> {
        loop {
            if let Some(connecting) = &mut self.connecting {
                self.task = Some(ready!(connecting.as_mut().poll(cx)));
                self.connecting = None;
            }
            let task = self.task.as_mut().expect("the task is back after connecting");
            let output = task.poll(cx, visit.as_deref_mut());
            self.skipped.append(&mut task.take_skipped());
            match ready!(output)? {
                Some(output) => return Poll::Ready(Ok(Some(output))),
                None if task.is_over() => {
                    self.positions = task.positions();
                    return Poll::Ready(Ok(None));
                }
                None => {
                    self.connecting = self.task.take().map(|task| Box::pin(task.connect()) as _)
                }
            }
        }
    }

    /// True if all decoded records are handed out.
    pub fn is_drained(&self) -> bool {
        self.ready.is_empty()
    }

    /// Moves a partition. Call it only right after an error, when no fetched record is left.
    pub fn seek(&mut self, position: Position) {
        self.task.as_mut().expect("an error comes from the task").seek(position);
        self.advance(position);
    }

    pub fn positions(&self) -> &[Position] {
        &self.positions
    }

    /// The corrupt offsets skipped since the last call, with their partitions.
    pub fn take_skipped(&mut self) -> Vec<(u32, Range<i64>)> {
        std::mem::take(&mut self.skipped)
    }
}
