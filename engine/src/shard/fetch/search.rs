//! Searches in one log that return no records: for an offset by timestamp (ListOffsets), and for
//! aborted transactions.

use std::rc::Rc;
use std::task::{Poll, ready};

use super::lookup::{lost_index_error, poll_lookup};
use super::remote::by_time::TieredTimeLookup;
use super::remote::cache::{ChunkCache, ChunkReader, Unavailable};
use crate::errors::ErrorCode;
use crate::format::txn_index::AbortedTxn;
use crate::io::{Completion, Errno, FileId, Io};
use crate::log::{AbortedList, AbortedLookup, Partition, TimeQuery, View};
use crate::protocol::aborted::{AbortedRequest, AbortedResponse, AbortedTransaction};
use crate::protocol::offsets::{ListOffsetsRequest, ListOffsetsResponse, special};
use crate::request_error::RequestError;
use crate::shard::connections::queued_fetch::view;
use crate::shard::context::Context;
use crate::shard::event_loop::ids::{ConnId, RequestId};
use crate::shard::refs::ShardRefs;
use crate::shard::response::Response;
use crate::shard::work::{Continuation, RoundRobin, cost};
use crate::types::{Handle, Micros, Offset};

/// A lookup by time holds a whole batch and an index, and one request may start one in every
/// partition. So only one runs for each this many bytes of the buffer pool.
const POOL_BYTES_PER_LOOKUP: usize = 4 << 20;
/// Their reads take no permits of a drive, so only this many run while its budget applies.
const LOOKUPS_BESIDE_APPENDS: usize = 2;

/// The permits for lookups by time, and the tasks that wait for one.
#[derive(Default)]
pub(super) struct SearchPermits {
    /// Each running lookup holds a clone of this.
    running: Rc<()>,
    running_max: usize,
    waiting: RoundRobin<u32>,
}

impl SearchPermits {
    /// Returns true if a waiting task can get a permit.
    #[inline]
    pub fn has_next(&self) -> bool {
        !self.waiting.is_empty() && Rc::strong_count(&self.running) <= self.running_max
    }

    #[inline]
    pub fn next(&mut self) -> Option<(u32, Rc<()>)> {
        if self.has_next() { Some((self.waiting.pop()?, Rc::clone(&self.running))) } else { None }
    }

    pub fn forget(&mut self, conn: ConnId) {
        self.waiting.remove(conn);
    }
}

#[derive(Debug)]
pub(in crate::shard) struct Search {
    pub request: RequestId,
    pub handle: Handle,
    query: Query,
    /// A lookup by time holds this while it runs, so that its shard can count them.
    permit: Option<Rc<()>>,
    /// The time of the first poll.
    since: Option<Micros>,
    /// The search is parked for a download, and looks again at this time. It has no permit then.
    retry_at: Option<Micros>,
    is_in_backlog: bool,
}

#[derive(Debug)]
enum Query {
    /// One of the `special` timestamps that need no lookup, or an invalid one.
    Special {
        timestamp: i64,
        view: View,
    },
    /// The offset after the last segment in the object store.
    PendingUpload,
    Time(Box<TieredTimeLookup>),
    Aborted(Box<AbortedLookup>),
}

impl Search {
    fn new(request: RequestId, handle: Handle, query: Query) -> Search {
        Search {
            request,
            handle,
            query,
            permit: None,
            since: None,
            retry_at: None,
            is_in_backlog: false,
        }
    }

    pub fn offset(request: RequestId, list: &ListOffsetsRequest) -> Search {
        let view = view(list.isolation);
        let by_time = |query| Query::Time(Box::new(TieredTimeLookup::new(query, view)));
        let query = match list.timestamp {
            special::MAX_TIMESTAMP => by_time(TimeQuery::Max),
            time @ 0.. => by_time(TimeQuery::AtOrAfter(time)),
            timestamp => Query::Special { timestamp, view },
        };
        Search::new(request, list.handle, query)
    }

    pub fn pending_upload(request: RequestId, handle: Handle) -> Search {
        Search::new(request, handle, Query::PendingUpload)
    }

    pub fn aborted(request: RequestId, aborted: &AbortedRequest) -> Search {
        let query = Query::Aborted(Box::new(AbortedLookup::new(aborted.from)));
        Search::new(request, aborted.handle, query)
    }

    pub fn download_retry_at(&self) -> Option<Micros> {
        self.retry_at
    }

    /// Returns true if the backlog or the offload thread will resume the search.
    pub fn is_suspended(&self) -> bool {
        self.is_in_backlog || matches!(&self.query, Query::Time(lookup) if lookup.is_offloaded())
    }

    fn needs_permit(&self) -> bool {
        self.permit.is_none() && matches!(self.query, Query::Time(_))
    }

    /// Returns false if the search has no use for the permit.
    pub fn grant(&mut self, permit: Rc<()>) -> bool {
        self.needs_permit() && self.permit.replace(permit).is_none()
    }

    /// Returns false if the search has to wait for a permit or for the budget. It has no
    /// operation in flight.
    pub(super) fn may_run<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        permits: &mut SearchPermits,
        id: u32,
    ) -> bool {
        let conn = self.request.conn;
        permits.running_max = (cx.pool.bytes_max() / POOL_BYTES_PER_LOOKUP).max(1);
        if cx.disk.is_any_budgeted(cx.events.now()) {
            permits.running_max = permits.running_max.min(LOOKUPS_BESIDE_APPENDS);
        }
        if self.needs_permit() {
            self.retry_at = None;
            permits.waiting.push(conn, id);
            return false;
        }
        self.is_in_backlog = matches!(&self.query, Query::Time(lookup) if !lookup.is_offloaded())
            && !cx.work.spend(cost::TIME_LOOKUP, Continuation::Task(conn, id));
        !self.is_in_backlog
    }

    /// Passes the result of an open to the lookup that asked for it.
    pub fn opened(&mut self, log: &mut Partition, result: Result<FileId, Errno>) {
        match &mut self.query {
            Query::Special { .. } | Query::PendingUpload => {
                unreachable!("only a lookup opens files")
            }
            Query::Time(lookup) => lookup.opened(log, result),
            Query::Aborted(lookup) => lookup.opened(log, result),
        }
    }

    pub(super) fn poll<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        chunks: Option<&mut ChunkCache>,
        id: u32,
        done: Option<Completion>,
    ) -> Poll<Response> {
        let (cx, handle) = (&mut refs.cx, self.handle);
        self.retry_at = None;
        match refs
            .partitions
            .with(handle, |open| self.poll_log(cx, chunks, id, open.log_mut(), done))
        {
            Some(polled) => polled.map(|result| result.unwrap_or_else(Response::from)),
            None => Poll::Ready(refs.partitions.not_open_error(cx, handle).into()),
        }
    }

    fn poll_log<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        chunks: Option<&mut ChunkCache>,
        id: u32,
        log: &mut Partition,
        done: Option<Completion>,
    ) -> Poll<Result<Response, RequestError>> {
        Poll::Ready(match &mut self.query {
            Query::Special { timestamp, view } => special_offset(log, *timestamp, *view),
            Query::PendingUpload => Ok(listed_at(log, log.copied_end())),
            Query::Time(lookup) => {
                let since = *self.since.get_or_insert(cx.events.now());
                let reader = ChunkReader { task: id, handle: self.handle, since };
                let later = Continuation::Task(self.request.conn, id);
                match ready!(lookup.poll(cx, chunks, reader, later, log, done)) {
                    Ok(Some(at)) => Ok(listed(at.offset.get(), at.timestamp, at.leader_epoch)),
                    Ok(None) => Ok(listed(-1, -1, -1)),
                    Err(Unavailable::Failed(error)) => Err(error),
                    Err(Unavailable::Pending(retry_at)) => {
                        cx.metrics.count(|sum| sum.remote_waits += 1);
                        (self.permit, self.retry_at) = (None, Some(retry_at));
                        return Poll::Pending;
                    }
                }
            }
            Query::Aborted(lookup) => ready!(poll_lookup(cx, id, &mut **lookup, log, done))?
                .map(|list| aborted_response(&list))
                .map_err(lost_index_error),
        })
    }
}

fn special_offset(log: &Partition, timestamp: i64, view: View) -> Result<Response, RequestError> {
    match timestamp {
        special::LATEST => Ok(listed(log.end_for(view).get(), -1, log.leader_epoch())),
        special::EARLIEST => Ok(listed_at(log, Some(log.log_start()))),
        special::EARLIEST_LOCAL => Ok(listed_at(log, Some(log.local_start()))),
        special::LATEST_TIERED => {
            Ok(listed_at(log, log.copied_end().and_then(|end| Offset::new(end.get() - 1))))
        }
        _ => {
            let message =
                format!("timestamp {timestamp} is invalid: use -1 to -5, or milliseconds");
            Err(RequestError::new(ErrorCode::UnsupportedVersion, message))
        }
    }
}

/// The response with an offset and its leader epoch.
fn listed_at(log: &Partition, offset: Option<Offset>) -> Response {
    offset.map_or(listed(-1, -1, -1), |offset| listed(offset.get(), -1, log.epoch_at(offset)))
}

fn listed(offset: i64, timestamp: i64, leader_epoch: i32) -> Response {
    Response::Offset(ListOffsetsResponse { offset, timestamp, leader_epoch })
}

fn aborted_response(list: &AbortedList) -> Response {
    let transaction = |found: &AbortedTxn| {
        let (first, last) = (Offset::new(found.first_offset)?, Offset::new(found.last_offset)?);
        Some(AbortedTransaction { producer_id: found.producer_id, first, last })
    };
    let transactions = list.transactions.iter().filter_map(transaction).collect();
    Response::native(&AbortedResponse { next: list.next, known_to: list.known_to, transactions })
}
