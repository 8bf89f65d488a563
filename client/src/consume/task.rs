//! The task of a consumer: it has one fetch under way at each shard that owns partitions of the
//! topic, and connects again when a connection is lost. Fetched batches stay compressed until the
//! reader needs their records.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use super::Fetcher;
use super::inbox::Inbox;
use super::partition::{Decoded, Fetched, Reading};
use crate::core::batches::Decoder;
use crate::core::error::{Error as Cause, ServerError};
use crate::core::growth::{METADATA_MAX_AGE, PartitionCount};
use crate::core::machine::Answer;
use crate::core::reading::{Place, ReadingRules, can_list};
use crate::error::{About, Error, Fate};
use crate::net::link::Link;
use crate::net::session::Session;
use crate::net::trouble::{Trouble, may_pass};
use crate::net::{Net, Pause};
use crate::record::Position;
use ringlog_wire::protocol::Api;
use ringlog_wire::protocol::aborted::AbortedRequest;
use ringlog_wire::protocol::fetch::{FetchPart, FetchRequest, FetchResponse, Parts};
use ringlog_wire::protocol::metadata::MetadataRequest;
use ringlog_wire::types::ShardId;

/// The most bytes that a fetch asks for. A first batch comes whole, even if it is larger.
const FETCH_BYTES: u32 = 1 << 20;
/// The most partitions in a fetch. If there are more, they take turns.
const FETCH_PARTS_MAX: usize = 1024;
/// Time that the server waits for new records before it answers.
const FETCH_WAIT: Duration = Duration::from_millis(500);
/// No further batch is expanded while the records for the reader take this many bytes.
const DECODED_BYTES_MAX: usize = 4 << 20;
/// The most bytes that a compressed batch may expand to.
const BATCH_BYTES_MAX: u64 = 1 << 30;

/// The topic that a consumer reads, and how.
pub(super) struct Subscription {
    pub(super) topic: String,
    pub(super) topic_id: [u8; 16],
    pub(super) rules: ReadingRules,
    /// Present if the consumer also reads partitions that are added later.
    pub(super) growth: Option<PartitionCount>,
}

impl Subscription {
    fn error(&self, partition: u32, cause: Cause) -> Error {
        Error::because(cause, Fate::NotAppended, About::Partition(&self.topic, partition))
    }
}

/// A connection to a shard. It has one request under way at a time.
struct Source<S> {
    link: Link<S>,
    /// The partitions that the request is about, as indexes into `Task::readings`.
    asked: Vec<usize>,
}

/// The reason why the task can't continue by sending and receiving.
enum Interruption {
    Lost(ShardId, Cause),
    /// A partition has no connection.
    Unconnected,
}

/// Batches that wait to be decoded.
struct Undecoded {
    shard: ShardId,
    /// Index into `Task::readings`.
    reading: usize,
    fetched: Fetched,
}

pub(super) struct Task<N: Net> {
    session: Session<N>,
    subscription: Subscription,
    readings: Vec<Reading>,
    sources: Vec<Source<N::Stream>>,
    /// The time of the last metadata request.
    metadata_at: Instant,
    /// The highest [`Reading::rank`] so far.
    last_rank: u64,
    /// This holds at most one response of each shard.
    undecoded: VecDeque<Undecoded>,
    /// All partitions share the decoder, because its buffers take megabytes.
    decoder: Decoder,
    /// The first error in the responses. The reader gets it after their records.
    failure: Option<Error>,
    inbox: Arc<Inbox>,
    trouble: Trouble,
    /// Ends when it is time to look for connections that say nothing.
    patience: Pause,
}

impl<N: Net> Task<N> {
    pub(super) fn start(
        session: Session<N>,
        subscription: Subscription,
        readings: Vec<Reading>,
        inbox: Arc<Inbox>,
    ) -> Fetcher {
        let patience = session.net().pause(session.settings().options.request_timeout);
        let task = Task {
            session,
            subscription,
            readings,
            sources: Vec::new(),
            metadata_at: Instant::now(),
            last_rank: 0,
            undecoded: VecDeque::new(),
            decoder: Decoder::new(true, BATCH_BYTES_MAX),
            failure: None,
            inbox,
            trouble: Trouble::default(),
            patience,
        };
        Box::pin(task.run())
    }

    async fn run(mut self) {
        loop {
            match poll_fn(|cx| self.poll_turn(cx)).await {
                Interruption::Lost(shard, cause) => {
                    self.sources.retain(|source| source.link.shard() != shard);
                    self.trouble.note(cause);
                    for reading in &mut self.readings {
                        reading.owner.take_if(|(owner, _)| *owner == shard);
                    }
                }
                Interruption::Unconnected => {
                    if let Err(cause) = self.connect().await {
                        let about = About::Topic(&self.subscription.topic);
                        self.inbox.fail(Error::because(cause, Fate::NotAppended, about));
                        self.trouble = Trouble::default();
                    }
                }
            }
        }
    }

    fn needs_owner(&self) -> bool {
        self.readings.iter().any(|reading| reading.owner.is_none() && !reading.is_over())
    }

    fn positions(&self) -> Vec<Position> {
        self.readings.iter().map(Reading::position).collect()
    }

    /// Sends and receives until there is something for the reader. The reader polls the task again
    /// when it has taken that.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<Interruption> {
        loop {
            if self.inbox.is_empty() {
                self.decode();
            }
            for at in 0..self.sources.len() {
                if let Err(cause) = self.ask(cx, at) {
                    return Poll::Ready(Interruption::Lost(self.sources[at].link.shard(), cause));
                }
            }
            if self.inbox.is_empty() && self.readings.iter().all(Reading::is_over) {
                self.inbox.end(self.positions());
            }
            // Later answers wait in the sockets until the reader has taken all of these.
            if !self.inbox.is_empty() {
                return Poll::Pending;
            }
            if self.needs_owner() {
                return Poll::Ready(Interruption::Unconnected);
            }
            let mut has_moved = false;
            for at in 0..self.sources.len() {
                let Poll::Ready(answer) = self.sources[at].link.poll_answer(cx) else { continue };
                has_moved = true;
                if let Err(cause) = answer.and_then(|answer| self.take_answer(at, &answer)) {
                    return Poll::Ready(Interruption::Lost(self.sources[at].link.shard(), cause));
                }
            }
            if !has_moved {
                return self.find_silent(cx);
            }
        }
    }

    /// Puts the next records into the inbox. If that stays empty, no batch is left.
    fn decode(&mut self) {
        let mut decoded = Decoded::default();
        while decoded.bytes < DECODED_BYTES_MAX
            && let Some(next) = self.undecoded.pop_front()
        {
            let reading = &mut self.readings[next.reading];
            let partition = reading.place.partition();
            match reading.decode(&mut self.decoder, &next.fetched, &mut decoded) {
                Ok(step) => {
                    if let Some((first, after)) = step.skipped {
                        self.inbox.skip(partition, first..after);
                    }
                    if let Some(fetched) = step.rest {
                        self.undecoded.push_front(Undecoded { fetched, ..next });
                    }
                }
                Err(cause) => {
                    self.failure.get_or_insert(self.subscription.error(partition, cause));
                }
            }
        }
        if !decoded.records.is_empty() {
            self.inbox.put(decoded.records, self.positions());
        }
        if let Some(error) = self.failure.take_if(|_| self.undecoded.is_empty()) {
            self.inbox.fail(error);
        }
    }

    /// Sends the next request to a shard, unless one is under way or its last response is not
    /// decoded yet: only that tells where the next fetch begins.
    fn ask(&mut self, cx: &mut Context<'_>, at: usize) -> Result<(), Cause> {
        let shard = self.sources[at].link.shard();
        if !self.undecoded.iter().any(|waiting| waiting.shard == shard) {
            for begin in [Self::begin_metadata, Self::begin_aborted, Self::begin_fetch] {
                if self.sources[at].link.is_idle() {
                    begin(self, at)?;
                }
            }
        }
        match self.sources[at].link.poll_send(cx, &[]) {
            Poll::Ready(sent) => sent,
            Poll::Pending => Ok(()),
        }
    }

    /// Begins to ask for the topic's partitions, if that is due.
    fn begin_metadata(&mut self, at: usize) -> Result<(), Cause> {
        let Subscription { topic, growth, .. } = &self.subscription;
        if growth.is_some() && self.metadata_at.elapsed() >= METADATA_MAX_AGE {
            self.metadata_at = Instant::now();
            self.sources[at].link.begin(&MetadataRequest::Names(vec![topic]))?;
        }
        Ok(())
    }

    fn begin_fetch(&mut self, at: usize) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let (readings, shard) = (&self.readings, link.shard());
        let handle_of = |index: usize| {
            let reading: &Reading = &readings[index];
            let owner = reading.owner.filter(|(owner, _)| *owner == shard && !reading.is_over());
            owner.map(|(_, handle)| (index, handle))
        };
        let mut wanted: Vec<_> = (0..readings.len()).filter_map(handle_of).collect();
        wanted.sort_by_key(|(index, _)| readings[*index].rank);
        let Some(first) = wanted.first().map(|(index, _)| &readings[*index]) else { return Ok(()) };
        // Records before a known end are there already. Partitions that take turns share the wait.
        let wait = if first.end.is_some() { Duration::ZERO } else { FETCH_WAIT };
        let max_wait_ms =
            (wait.as_millis() as usize).div_ceil(wanted.len().div_ceil(FETCH_PARTS_MAX));
        let mut parts = Vec::new();
        for (index, handle) in wanted.into_iter().take(FETCH_PARTS_MAX) {
            let place = &readings[index].place;
            let (offset, last_epoch) = (place.position(), place.epoch());
            parts.push(FetchPart { handle, offset, last_epoch, max_bytes: FETCH_BYTES });
            asked.push(index);
        }
        link.begin(&FetchRequest {
            max_bytes: FETCH_BYTES,
            min_bytes: 1,
            max_wait_ms: max_wait_ms as u32,
            isolation: self.subscription.rules.isolation,
            parts: Parts::List(&parts),
        })
    }

    /// If a partition of this shard has records that may have been aborted, begins to ask for its
    /// aborted transactions.
    fn begin_aborted(&mut self, at: usize) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let shard = link.shard();
        let missing = self.readings.iter().enumerate().find_map(|(index, reading)| {
            let (_, handle) = reading.owner.filter(|(owner, _)| *owner == shard)?;
            Some((index, AbortedRequest { handle, from: reading.place.missing_from()? }))
        });
        if let Some((index, request)) = missing.filter(|_| can_list(link.info().features)) {
            link.begin(&request)?;
            asked.push(index);
        }
        Ok(())
    }

    fn take_answer(&mut self, at: usize, answer: &Answer) -> Result<(), Cause> {
        match (answer.api, self.sources[at].link.check(answer)?) {
            (Api::Aborted, error) => self.take_aborted(at, error),
            (_, Some(error)) => Err(Cause::Server(error)),
            (Api::Metadata, None) => self.take_metadata(at),
            (_, None) => self.take_fetch(at),
        }
    }

    /// Begins to read the partitions that were added. All their records are newer than the
    /// consumer, so it reads them from their start.
    fn take_metadata(&mut self, at: usize) -> Result<(), Cause> {
        let Subscription { topic, rules, growth: Some(growth), .. } = &mut self.subscription else {
            return Ok(());
        };
        for added in growth.added_in(&self.sources[at].link.response()?) {
            let place = Place::new(topic, added.index, added.start.max(0), *rules);
            self.readings.push(Reading::new(place, None));
        }
        Ok(())
    }

    /// Takes a list of aborted transactions. An error in its place is the reader's, unless a new
    /// connection may help.
    fn take_aborted(&mut self, at: usize, error: Option<ServerError>) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let Some(index) = asked.pop() else { return Ok(()) };
        let place = &mut self.readings[index].place;
        let learnt = match error {
            Some(error) => Err(Cause::Server(error)),
            None => link.response().and_then(|answer| place.learn(&answer)),
        };
        match learnt {
            Err(cause) if !cause.asks_to_reconnect() => {
                self.failure.get_or_insert(self.subscription.error(place.partition(), cause));
                Ok(())
            }
            learnt => learnt,
        }
    }

    fn take_fetch(&mut self, at: usize) -> Result<(), Cause> {
        let Source { link, asked } = &mut self.sources[at];
        let (server, shard) = ((link.info().server.as_str(), link.info().features), link.shard());
        let response: FetchResponse<'_> = link.response()?;
        let mut moved = None;
        for (number, (index, part)) in asked.drain(..).zip(&response.parts).enumerate() {
            let reading = &mut self.readings[index];
            // A partition that got no room comes before the others in the next fetch (KIP-74).
            if number == 0 || !reading.is_starved(part) {
                self.last_rank += 1;
                reading.rank = self.last_rank;
            }
            let partition = reading.place.partition();
            match reading.take(part, number == 0, server) {
                Ok(step) => {
                    if let Some((first, after)) = step.skipped {
                        self.inbox.skip(partition, first..after);
                    }
                    let undecoded = |fetched| Undecoded { shard, reading: index, fetched };
                    self.undecoded.extend(step.rest.map(undecoded));
                }
                Err(cause) if cause.asks_to_reconnect() => moved = Some(cause),
                Err(cause) => {
                    self.failure.get_or_insert(self.subscription.error(partition, cause));
                }
            }
        }
        if moved.is_none() {
            self.trouble = Trouble::default();
        }
        moved.map_or(Ok(()), Err)
    }

    /// Finds a connection whose server owes an answer, but has said nothing for a whole time-out.
    fn find_silent(&mut self, cx: &mut Context<'_>) -> Poll<Interruption> {
        let after = self.session.settings().options.request_timeout;
        while self.patience.as_mut().poll(cx).is_ready() {
            self.patience = self.session.net().pause(after + FETCH_WAIT);
            let mut silent = None;
            for source in &mut self.sources {
                if source.link.is_silent() {
                    silent = Some((source.link.shard(), source.link.address().to_owned()));
                }
            }
            if let Some((shard, address)) = silent {
                let cause = Cause::TimedOut { address, api: Api::Fetch, after };
                return Poll::Ready(Interruption::Lost(shard, cause));
            }
        }
        Poll::Pending
    }

    /// Finds the owners of the partitions, and connects to them.
    async fn connect(&mut self) -> Result<(), Cause> {
        loop {
            self.trouble.pause(&self.session).await?;
            match self.attach().await {
                Err(cause) if may_pass(&cause) => self.trouble.note(cause),
                done => return done,
            }
        }
    }

    async fn attach(&mut self) -> Result<(), Cause> {
        let Subscription { topic, topic_id, .. } = &self.subscription;
        let owners = self.session.owners(topic, *topic_id).await?;
        // A partition with a new owner means a restart. The old connection may still hold a
        // response, which must not be taken beside that of the new owner.
        for reading in &self.readings {
            let at = owners.binary_search_by_key(&reading.place.partition(), |owner| owner.index);
            let now = at.ok().map(|at| (owners[at].shard, owners[at].handle));
            if let Some((shard, _)) = reading.owner.filter(|old| Some(*old) != now) {
                self.sources.retain(|source| source.link.shard() != shard);
            }
        }
        for reading in &mut self.readings {
            reading.owner = None;
        }
        for reading in &mut self.readings {
            let partition = reading.place.partition();
            let missing = || Cause::NoPartition { topic: topic.clone(), partition };
            let at = owners.binary_search_by_key(&partition, |owner| owner.index);
            let owner = &owners[at.map_err(|_| missing())?];
            if !self.sources.iter().any(|source| source.link.shard() == owner.shard) {
                let link = self.session.open(owner.shard).await?;
                self.sources.push(Source { link, asked: Vec::new() });
            }
            reading.owner = Some((owner.shard, owner.handle));
        }
        self.session.hang_up();
        Ok(())
    }
}
