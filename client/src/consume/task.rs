//! A consumer's task: it keeps one fetch in flight per shard and reconnects after a lost
//! connection.
//!
//! Records take one of two paths. By default a response is copied, and stays compressed until the
//! caller needs its records. With a visitor it is decoded in the receive buffer while the next
//! fetch is already in flight.

use std::collections::VecDeque;
use std::ops::Range;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::decoded::{Decoded, OwnedRecord};
use super::partition::{Fetched, PartitionReader};
use crate::core::batches::Decoder;
use crate::core::error::{Cause, ServerError};
use crate::core::growth::{METADATA_MAX_AGE, PartitionCount};
use crate::core::machine::Answer;
use crate::core::reading::{CursorOptions, LogCursor};
use crate::error::{About, Error, Fate};
use crate::net::link::Link;
use crate::net::reconnect::{ReconnectState, is_retriable};
use crate::net::session::Session;
use crate::net::{Net, Timer};
use crate::record::Position;
use ringlog_wire::format::record::Record;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::aborted::AbortedRequest;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, PartData, Parts};
use ringlog_wire::protocol::hello::features::REMOTE_READS;
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::types::ShardId;

/// Maximum partitions per fetch. Any more are fetched round-robin.
const FETCH_PARTS_MAX: usize = 1024;
/// The long-poll time of a fetch.
const FETCH_WAIT: Duration = Duration::from_millis(500);
/// Decompression pauses once the decoded records take this many bytes.
const DECODED_BYTES_MAX: usize = 4 << 20;
/// Maximum decompressed size of a batch.
const BATCH_BYTES_MAX: u64 = 1 << 30;

pub(super) struct Subscription {
    pub(super) topic: String,
    pub(super) topic_id: [u8; 16],
    pub(super) rules: CursorOptions,
    /// Present if the consumer also reads partitions that are added later.
    pub(super) growth: Option<PartitionCount>,
    /// Fetch only the first unfinished partition.
    pub(super) is_scan: bool,
    /// Byte limit of a fetch. The first batch is returned whole even if it is larger.
    pub(super) fetch_bytes: u32,
}

impl Subscription {
    fn error(&self, partition: u32, cause: Cause) -> Error {
        Error::because(cause, Fate::NotAppended, About::Partition(&self.topic, partition))
    }
}

/// A connection to a shard, with at most one request in flight.
struct Source<S> {
    link: Link<S>,
    /// The partitions in that request: the index into `readers`, and the offset and leader epoch.
    asked: Vec<(usize, Option<(i64, i32)>)>,
}

struct Undecoded {
    shard: ShardId,
    /// Index into `readers`.
    reader: usize,
    fetched: Fetched,
}

pub(super) struct FetchOutput {
    /// Empty with a visitor.
    pub(super) records: VecDeque<OwnedRecord>,
    /// The positions after these records. With a visitor, only those of the fetched partitions.
    pub(super) positions: Vec<Position>,
}

pub(super) struct FetchTask<N: Net> {
    session: Session<N>,
    subscription: Subscription,
    readers: Vec<PartitionReader>,
    sources: Vec<Source<N::Stream>>,
    /// The time of the last metadata request.
    metadata_at: Instant,
    /// The highest [`PartitionReader::rank`] so far.
    last_rank: u64,
    /// At most one response per shard.
    undecoded: VecDeque<Undecoded>,
    /// The new positions of the partitions that the visitor has seen.
    visited: Vec<Position>,
    /// Shared by all partitions, because its buffers take megabytes.
    decoder: Decoder,
    /// The first error in the responses. It is returned after their records.
    failure: Option<Error>,
    reconnect_state: ReconnectState,
    /// Fires once per request timeout, to find unresponsive connections.
    timeout_timer: Timer,
}

impl<N: Net> FetchTask<N> {
    pub(super) fn new(
        session: Session<N>,
        subscription: Subscription,
        readers: Vec<PartitionReader>,
    ) -> FetchTask<N> {
        FetchTask {
            timeout_timer: session.net().timer(session.settings().options.request_timeout),
            session,
            subscription,
            readers,
            sources: Vec::new(),
            metadata_at: Instant::now(),
            last_rank: 0,
            undecoded: VecDeque::new(),
            visited: Vec::new(),
            decoder: Decoder::new(BATCH_BYTES_MAX),
            failure: None,
            reconnect_state: ReconnectState::default(),
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.readers.iter().all(PartitionReader::is_over)
    }

    pub(super) fn positions(&self) -> Vec<Position> {
        self.readers.iter().map(PartitionReader::position).collect()
    }

    /// A fetch in flight has the old position, so its response will be ignored.
    pub(super) fn seek(&mut self, Position { partition, offset, epoch }: Position) {
        for reader in self.readers.iter_mut().filter(|one| one.cursor.partition() == partition) {
            reader.cursor.seek(offset, epoch);
        }
    }

    pub(super) fn take_skipped(&mut self) -> Vec<(u32, Range<i64>)> {
        let mut skipped = Vec::new();
        for PartitionReader { cursor, skipped: ranges, .. } in &mut self.readers {
            skipped.extend(ranges.drain(..).map(|range| (cursor.partition(), range)));
        }
        skipped
    }

    /// Sends and receives until there is output. Later responses wait in the sockets meanwhile.
    /// `None` means that the task is over or needs [`Self::connect`].
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        mut visit: Option<&mut impl FnMut(u32, &Record<'_>, i32) -> bool>,
    ) -> Poll<Result<Option<FetchOutput>, Error>> {
        loop {
            let records = self.decode();
            self.for_each_source(|task, at| task.request(cx, at));
            if !records.is_empty() {
                return Poll::Ready(Ok(Some(FetchOutput { records, positions: self.positions() })));
            }
            if !self.visited.is_empty() {
                let positions = std::mem::take(&mut self.visited);
                return Poll::Ready(Ok(Some(FetchOutput { records, positions })));
            }
            if let Some(error) = self.failure.take() {
                return Poll::Ready(Err(error));
            }
            let needs_owner =
                |reader: &PartitionReader| reader.owner.is_none() && !reader.is_over();
            if self.is_over() || self.readers.iter().any(needs_owner) {
                return Poll::Ready(Ok(None));
            }
            let mut has_progress = false;
            self.for_each_source(|task, at| {
                let Poll::Ready(answer) = task.sources[at].link.poll_answer(cx) else {
                    return Ok(());
                };
                has_progress = true;
                task.take_answer(cx, at, &answer?, visit.as_deref_mut())
            });
            if !has_progress && !self.check_timeouts(cx) {
                return Poll::Pending;
            }
        }
    }

    /// Runs `step` for each connection, and drops those for which it fails.
    fn for_each_source(&mut self, mut step: impl FnMut(&mut Self, usize) -> Result<(), Cause>) {
        let mut at = 0;
        while at < self.sources.len() {
            let Err(cause) = step(self, at) else {
                at += 1;
                continue;
            };
            let shard = self.sources.remove(at).link.shard();
            self.reconnect_state.record_failure(cause);
            for reader in &mut self.readers {
                reader.owner.take_if(|(owner, _)| *owner == shard);
            }
        }
    }

    /// Decodes the next records. The result is empty only if no batch is left.
    fn decode(&mut self) -> VecDeque<OwnedRecord> {
        let mut decoded = Decoded::default();
        while decoded.bytes < DECODED_BYTES_MAX
            && let Some(next) = self.undecoded.pop_front()
        {
            let reader = &mut self.readers[next.reader];
            let partition = reader.cursor.partition();
            match reader.decode(&mut self.decoder, &next.fetched, &mut decoded) {
                Ok(Some(fetched)) => self.undecoded.push_front(Undecoded { fetched, ..next }),
                Ok(None) => {}
                Err(cause) => {
                    self.failure.get_or_insert(self.subscription.error(partition, cause));
                }
            }
        }
        decoded.records
    }

    /// Sends the next request to a shard, unless one is in flight or its last response is still
    /// undecoded: only decoding tells where the next fetch starts.
    fn request(&mut self, cx: &mut Context<'_>, at: usize) -> Result<(), Cause> {
        let shard = self.sources[at].link.shard();
        if !self.undecoded.iter().any(|waiting| waiting.shard == shard) {
            for begin in [Self::begin_metadata, Self::begin_aborted, Self::begin_fetch] {
                if self.sources[at].link.is_idle() {
                    begin(self, at)?;
                }
            }
        }
        let _ = self.sources[at].link.poll_send(cx, &[])?; // the next poll sends the rest
        Ok(())
    }

    /// Queues a metadata request if one is due.
    fn begin_metadata(&mut self, at: usize) -> Result<(), Cause> {
        let Subscription { topic, growth, .. } = &self.subscription;
        if growth.is_some() && self.metadata_at.elapsed() >= METADATA_MAX_AGE {
            self.metadata_at = Instant::now();
            self.sources[at].link.queue(&MetadataRequest::Names(vec![topic]))?;
        }
        Ok(())
    }

    fn begin_fetch(&mut self, at: usize) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let (readers, is_scan) = (&self.readers, self.subscription.is_scan);
        let max_bytes = self.subscription.fetch_bytes;
        let part_of = |(index, reader): (usize, &PartitionReader)| {
            let (_, handle) = reader.owner.filter(|(owner, _)| *owner == link.shard())?;
            let (offset, last_epoch) = reader.next_fetch()?;
            Some((index, FetchPart { handle, offset, last_epoch, max_bytes }))
        };
        let unfinished = readers.iter().enumerate().filter(|(_, reader)| !reader.is_over());
        let limit = if is_scan { 1 } else { usize::MAX };
        let mut wanted: Vec<_> = unfinished.take(limit).filter_map(part_of).collect();
        wanted.sort_by_key(|(index, _)| readers[*index].rank);
        let Some(first) = wanted.first().map(|(index, _)| &readers[*index]) else { return Ok(()) };
        // Records before a known end need no wait. Round-robin fetches share the wait.
        let wait = if first.end.is_some() { Duration::ZERO } else { FETCH_WAIT };
        let max_wait_ms =
            (wait.as_millis() as usize).div_ceil(wanted.len().div_ceil(FETCH_PARTS_MAX));
        let mut parts = Vec::new();
        for (index, part) in wanted.into_iter().take(FETCH_PARTS_MAX) {
            asked.push((index, Some((part.offset, part.last_epoch))));
            parts.push(part);
        }
        let request = FetchRequest {
            max_bytes,
            min_bytes: 1,
            max_wait_ms: max_wait_ms as u32,
            isolation: self.subscription.rules.isolation,
            may_defer: link.info().features & REMOTE_READS != 0,
            parts: Parts::List(&parts),
        };
        link.queue(&request)?;
        Ok(())
    }

    /// Queues a request for aborted transactions if a partition of this shard needs them.
    fn begin_aborted(&mut self, at: usize) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let shard = link.shard();
        let missing = self.readers.iter().enumerate().find_map(|(index, reader)| {
            let (_, handle) = reader.owner.filter(|(owner, _)| *owner == shard)?;
            Some((index, AbortedRequest { handle, from: reader.cursor.missing_from()? }))
        });
        if let Some((index, request)) = missing {
            link.queue(&request)?;
            asked.push((index, None));
        }
        Ok(())
    }

    fn take_answer(
        &mut self,
        cx: &mut Context<'_>,
        at: usize,
        answer: &Answer,
        visit: Option<&mut impl FnMut(u32, &Record<'_>, i32) -> bool>,
    ) -> Result<(), Cause> {
        match (answer.api, self.sources[at].link.check(answer)?, visit) {
            (Api::Aborted, error, _) => self.take_aborted(at, error),
            (_, Some(error), _) => Err(Cause::Server(error)),
            (Api::Metadata, None, _) => self.take_metadata(at),
            (_, None, Some(visit)) => self.visit_fetch(cx, at, visit),
            (_, None, None) => self.copy_fetch(at),
        }
    }

    /// Starts reading added partitions from their start: all their records are new.
    fn take_metadata(&mut self, at: usize) -> Result<(), Cause> {
        let Subscription { topic, rules, growth: Some(growth), .. } = &mut self.subscription else {
            return Ok(());
        };
        for added in growth.added_in(&self.sources[at].link.response()?) {
            let cursor = LogCursor::new(topic, added.index, added.start.max(0), *rules);
            self.readers.push(PartitionReader::new(cursor, None));
        }
        Ok(())
    }

    /// Handles a list of aborted transactions. An error goes to the caller unless it is retriable.
    fn take_aborted(&mut self, at: usize, error: Option<ServerError>) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let Some((index, _)) = asked.pop() else { return Ok(()) };
        let cursor = &mut self.readers[index].cursor;
        let learnt = match error {
            Some(error) => Err(Cause::Server(error)),
            None => link.response().and_then(|answer| cursor.add_aborted(&answer)),
        };
        match learnt {
            Err(cause) if !cause.asks_to_reconnect() => {
                self.failure.get_or_insert(self.subscription.error(cursor.partition(), cause));
                Ok(())
            }
            learnt => learnt,
        }
    }

    /// Validates a fetch response, and passes each decodable part to `take` with its index in the
    /// response and in `readers`.
    fn accept_fetch(
        &mut self,
        at: usize,
        mut take: impl FnMut(usize, usize, &PartData<'_>),
    ) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let response: FetchResponse<'_> = link.response()?;
        // The first part may be empty during its download, if another one has records or an error.
        let has_content = |part: &PartData<'_>| part.head.error != 0 || !part.bytes.is_empty();
        let may_be_deferred = link.info().features & REMOTE_READS != 0
            && response.parts.iter().position(has_content).is_some_and(|number| number > 0);
        let mut moved = None;
        for (number, ((index, from), part)) in asked.drain(..).zip(&response.parts).enumerate() {
            let reader = &mut self.readers[index];
            if from != reader.next_fetch() {
                continue; // a prefetch, and decoding stopped at another position
            }
            // A partition that got no bytes goes first in the next fetch (KIP-74).
            if number == 0 || !reader.is_starved(part) {
                self.last_rank += 1;
                reader.rank = self.last_rank;
            }
            match reader.accept(part, number == 0 && !may_be_deferred) {
                Ok(true) => take(number, index, part),
                Ok(false) => {}
                Err(cause) if cause.asks_to_reconnect() => moved = Some(cause),
                Err(cause) => {
                    let error = self.subscription.error(reader.cursor.partition(), cause);
                    self.failure.get_or_insert(error);
                }
            }
        }
        if moved.is_none() {
            self.reconnect_state = ReconnectState::default();
        }
        moved.map_or(Ok(()), Err)
    }

    fn copy_fetch(&mut self, at: usize) -> Result<(), Cause> {
        let shard = self.sources[at].link.shard();
        let mut undecoded = std::mem::take(&mut self.undecoded);
        let accepted = self.accept_fetch(at, |_, reader, part| {
            let fetched = Fetched { head: part.head, bytes: Bytes::copy_from_slice(part.bytes) };
            undecoded.push_back(Undecoded { shard, reader, fetched });
        });
        self.undecoded = undecoded;
        accepted
    }

    /// Sends the next fetch, then visits the records of this one while the server works.
    fn visit_fetch(
        &mut self,
        cx: &mut Context<'_>,
        at: usize,
        visit: &mut impl FnMut(u32, &Record<'_>, i32) -> bool,
    ) -> Result<(), Cause> {
        let mut parts = Vec::new();
        self.accept_fetch(at, |number, index, part| {
            let walked = Decoder::walk(part.bytes, part.head.high_watermark).ok();
            let ahead = walked.filter(|walked| walked.batches > 0).map(|it| (it.next, it.epoch));
            parts.push((number, index, ahead));
        })?;
        parts.iter().for_each(|&(_, index, ahead)| self.readers[index].ahead = ahead);
        let prefetched = self.request(cx, at);
        parts.iter().for_each(|&(_, index, _)| self.readers[index].ahead = None);
        let response: FetchResponse<'_> = self.sources[at].link.response()?;
        for (number, index, _) in parts {
            let reader = &mut self.readers[index];
            if let Err(cause) = reader.visit(&mut self.decoder, response.parts[number], visit) {
                let error = self.subscription.error(reader.cursor.partition(), cause);
                self.failure.get_or_insert(error);
            }
            self.visited.push(reader.position());
        }
        prefetched
    }

    /// Drops the connections that have had a request but no response for a whole timeout. Returns
    /// true if the timer fired.
    fn check_timeouts(&mut self, cx: &mut Context<'_>) -> bool {
        let after = self.session.settings().options.request_timeout;
        if self.timeout_timer.as_mut().poll(cx).is_pending() {
            return false;
        }
        self.timeout_timer = self.session.net().timer(after + FETCH_WAIT);
        self.for_each_source(|task, at| {
            let link = &mut task.sources[at].link;
            if link.is_stalled() { Err(link.timed_out(Api::Fetch, after)) } else { Ok(()) }
        });
        true
    }

    /// Connects to the owners of the partitions, with backoff. The next poll returns any error.
    pub(super) async fn connect(mut self: Box<Self>) -> Box<Self> {
        let cause = loop {
            if let Err(cause) = self.reconnect_state.back_off(&self.session).await {
                break cause;
            }
            match self.attach().await {
                Ok(()) => return self,
                Err(cause) if is_retriable(&cause) => self.reconnect_state.record_failure(cause),
                Err(cause) => break cause,
            }
        };
        let about = About::Topic(&self.subscription.topic);
        self.failure = Some(Error::because(cause, Fate::NotAppended, about));
        self.reconnect_state = ReconnectState::default();
        self
    }

    async fn attach(&mut self) -> Result<(), Cause> {
        let Subscription { topic, topic_id, .. } = &self.subscription;
        let owners = self.session.owners(topic, *topic_id).await?;
        // A new owner means a restart. The old connection may still hold a response, which must
        // not be delivered in addition to the new owner's.
        for reader in &self.readers {
            let at = owners.binary_search_by_key(&reader.cursor.partition(), |owner| owner.index);
            let now = at.ok().map(|at| (owners[at].shard, owners[at].handle));
            if let Some((shard, _)) = reader.owner.filter(|old| Some(*old) != now) {
                self.sources.retain(|source| source.link.shard() != shard);
            }
        }
        for reader in &mut self.readers {
            reader.owner = None;
        }
        for reader in &mut self.readers {
            let partition = reader.cursor.partition();
            let missing = || Cause::NoPartition { topic: topic.clone(), partition };
            let at = owners.binary_search_by_key(&partition, |owner| owner.index);
            let owner = &owners[at.map_err(|_| missing())?];
            if !self.sources.iter().any(|source| source.link.shard() == owner.shard) {
                let link = self.session.open(owner.shard).await?;
                self.sources.push(Source { link, asked: Vec::new() });
            }
            reader.owner = Some((owner.shard, owner.handle));
        }
        self.session.close_pooled();
        Ok(())
    }
}
