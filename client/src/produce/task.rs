//! The task of a producer: it sends the batches of its [`Buffer`], and connects again when a
//! connection is lost. What is sent when is decided in `core/sending.rs`.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;

use super::Sender;
use super::buffer::{Batch, Buffer};
use super::delivery::{Outcome, Stored};
use crate::core::error::Error as Cause;
use crate::core::growth::{METADATA_MAX_AGE, PartitionCount};
use crate::core::identity::{IDEMPOTENT_IN_FLIGHT_MAX, Identity};
use crate::core::machine::Answer;
use crate::core::sending::{AfterRefusal, Next, Sending};
use crate::error::{About, Error, ErrorKind, Fate, Result};
use crate::net::link::Link;
use crate::net::session::Session;
use crate::net::trouble::{Trouble, may_pass};
use crate::net::{Net, Pause, Stream};
use ringlog_wire::format::batch::Codec;
use ringlog_wire::protocol::frame;
use ringlog_wire::protocol::metadata::{MetadataRequest, PartitionMeta};
use ringlog_wire::protocol::{Api, produce};
use ringlog_wire::types::{AckLevel, ShardId};

/// The choices of the user.
#[derive(Copy, Clone, Debug)]
pub struct Rules {
    pub ack: AckLevel,
    pub codec: Codec,
    /// Compression level, on the codec's own scale.
    pub level: Option<i32>,
}

/// A batch whose ack is awaited.
struct Leaving {
    /// Its number in [`Sending`].
    sent: u64,
    /// Its number in [`Buffer`].
    number: u64,
    charge: usize,
    outcome: Arc<Outcome>,
}

/// The next step of the task, when it can't go on by sending and receiving.
enum Turn {
    Connect(ShardId),
    /// A metadata request is due, and there is no connection for it.
    Refresh,
    End,
}

/// A connection that can't be used any more.
struct Lost(ShardId, Cause);

pub struct Task<N: Net> {
    session: Session<N>,
    topic: String,
    topic_id: [u8; 16],
    rules: Rules,
    buffer: Arc<Buffer>,
    sending: Sending,
    links: Vec<Link<N::Stream>>,
    /// The batches on the way, by partition.
    leaving: Vec<VecDeque<Leaving>>,
    growth: PartitionCount,
    /// Wakes the task for the next metadata request.
    metadata_timer: Pause,
    /// The shard that owes the answer to a metadata request.
    metadata_from: Option<ShardId>,
    trouble: Trouble,
    /// Ends when it is time to look for connections that say nothing.
    patience: Pause,
}

impl<N: Net> Task<N> {
    pub fn start(
        session: Session<N>,
        topic: (String, [u8; 16]),
        owners: &[PartitionMeta],
        identity: Identity,
        rules: Rules,
        buffer: Arc<Buffer>,
    ) -> Sender {
        let patience = session.net().pause(session.settings().options.request_timeout);
        let task = Task {
            growth: PartitionCount::new(topic.1, owners.len()),
            metadata_timer: session.net().pause(METADATA_MAX_AGE),
            metadata_from: None,
            session,
            topic: topic.0,
            topic_id: topic.1,
            rules,
            buffer,
            sending: Sending::new(owners, Some(identity), AfterRefusal::SendAgain, 0),
            links: Vec::new(),
            leaving: owners.iter().map(|_| VecDeque::new()).collect(),
            trouble: Trouble::default(),
            patience,
        };
        Box::pin(task.run())
    }

    async fn run(mut self) {
        loop {
            match poll_fn(|cx| self.poll_turn(cx)).await {
                Ok(Turn::End) => return,
                Ok(Turn::Connect(shard)) => self.connect(shard).await,
                Ok(Turn::Refresh) => self.refresh().await,
                Err(Lost(shard, cause)) => {
                    self.links.retain(|link| link.shard() != shard);
                    self.metadata_from.take_if(|from| *from == shard);
                    self.sending.lost(shard);
                    self.trouble.note(cause);
                }
            }
        }
    }

    /// Sends and receives what is possible without waiting.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<std::result::Result<Turn, Lost>> {
        if let Some(turn) = self.send(cx)? {
            return Poll::Ready(Ok(turn));
        }
        if self.receive(cx)? {
            self.tell_results();
            // The answers have made room for more.
            if let Some(turn) = self.send(cx)? {
                return Poll::Ready(Ok(turn));
            }
        }
        if self.buffer.is_over() {
            return Poll::Ready(Ok(Turn::End));
        }
        if let Some(turn) = self.ask_for_metadata(cx)? {
            return Poll::Ready(Ok(turn));
        }
        self.find_silent(cx).map(Err)
    }

    /// Sends a metadata request between two batches, if one is due.
    fn ask_for_metadata(
        &mut self,
        cx: &mut Context<'_>,
    ) -> std::result::Result<Option<Turn>, Lost> {
        let is_due =
            self.metadata_timer.as_mut().poll(cx).is_ready() || self.buffer.wants_metadata();
        if !is_due || self.metadata_from.is_some() {
            return Ok(None);
        }
        if self.links.is_empty() {
            return Ok(Some(Turn::Refresh));
        }
        // If all connections are busy, their answers wake the task.
        let Some(link) = self.links.iter_mut().find(|link| link.can_begin()) else {
            return Ok(None);
        };
        let shard = link.shard();
        link.begin(&MetadataRequest::Names(vec![&self.topic]))
            .map_err(|cause| Lost(shard, cause))?;
        self.metadata_from = Some(shard);
        cx.waker().wake_by_ref(); // the next turn sends it
        Ok(None)
    }

    /// Tries once to connect, which also brings the metadata. No record is on its way, so a failure
    /// is nobody's error.
    async fn refresh(&mut self) {
        let first = self.sending.shard_of(0);
        self.sending.lost(first);
        if self.attach(first).await.is_err() {
            self.add_partitions(&[]);
        }
    }

    /// Takes the result of a metadata request: the partitions that were added, in index order.
    fn add_partitions(&mut self, added: &[PartitionMeta]) {
        for owner in added {
            self.sending.add_partition(owner);
            self.leaving.push(VecDeque::new());
        }
        self.buffer.add_partitions(added);
        self.metadata_timer = self.session.net().pause(METADATA_MAX_AGE);
    }

    /// Sends all batches that may leave, as far as the connections take them.
    fn send(&mut self, cx: &mut Context<'_>) -> std::result::Result<Option<Turn>, Lost> {
        let now = Instant::now();
        self.take_batches(cx, now);
        if let Some(shard) = self.unconnected() {
            return Ok(Some(Turn::Connect(shard)));
        }
        for link in &mut self.links {
            let shard = link.shard();
            send_over(link, &mut self.sending, self.rules.ack, now, cx)
                .map_err(|cause| Lost(shard, cause))?;
        }
        Ok(None)
    }

    /// Takes all answers that have come. Returns whether there were any.
    fn receive(&mut self, cx: &mut Context<'_>) -> std::result::Result<bool, Lost> {
        let mut any = false;
        for at in 0..self.links.len() {
            while let Poll::Ready(answer) = self.links[at].poll_answer(cx) {
                let taken = answer.and_then(|answer| self.take_answer(at, &answer));
                taken.map_err(|cause| Lost(self.links[at].shard(), cause))?;
                any = true;
            }
        }
        Ok(any)
    }

    /// A shard that something has to be sent to, and that has no connection.
    fn unconnected(&self) -> Option<ShardId> {
        let is_connected = |shard| self.links.iter().any(|link| link.shard() == shard);
        let mut shards = self.sending.shards();
        shards.find(|shard| !self.sending.is_idle(*shard) && !is_connected(*shard))
    }

    /// Gives the batches that may leave to [`Sending`].
    fn take_batches(&mut self, cx: &Context<'_>, now: Instant) {
        loop {
            let has_room = |partition: u32| {
                let Some(part) = self.sending.position(partition) else { return false };
                let load = self.sending.load(self.sending.shard_of(part));
                load < self.session.settings().options.in_flight_max
                    && self.sending.has_room(part, IDEMPOTENT_IN_FLIGHT_MAX, now)
            };
            match self.buffer.next(cx, has_room) {
                Some(batch) => self.seal(batch),
                None => return,
            }
        }
    }

    /// Finishes a batch: its checksum is computed once, and its bytes are not copied any more.
    fn seal(&mut self, mut batch: Batch) {
        let Some(part) = self.sending.position(batch.partition) else { return };
        self.sending.mark(part, &mut batch.builder);
        let records = batch.builder.records_count().cast_unsigned();
        let memory = self.sending.spare();
        let sealed = batch.builder.finish_into(self.rules.codec, self.rules.level, memory);
        let max = self.batches_bytes_max();
        let refused = match sealed {
            Ok(bytes) if bytes.len() <= max => {
                let sent = self.sending.push(part, bytes, records).number;
                let Batch { number, charge, outcome, .. } = batch;
                self.leaving[part].push_back(Leaving { sent, number, charge, outcome });
                return self.buffer.recycle(batch.builder);
            }
            Ok(bytes) => {
                let (place, len) = (self.about(batch.partition).text(), bytes.len());
                let text = format!(
                    "{place}: a batch of {len} bytes is too large: this server takes at most {max}"
                );
                Error::new(ErrorKind::TooLarge, Some(batch.partition), text)
            }
            Err(error) => {
                let about = self.about(batch.partition);
                Error::because(Cause::Codec(error), Fate::NotAppended, about)
            }
        };
        batch.outcome.finish(Err(refused));
        self.buffer.finish(batch.partition, batch.number, batch.charge);
    }

    fn batches_bytes_max(&self) -> usize {
        let max = self.session.info().limits.frame_bytes_max as usize;
        max.saturating_sub(produce::BATCHES_AT - frame::PREFIX)
    }

    fn about(&self, partition: u32) -> About<'_> {
        About::Partition(&self.topic, partition)
    }

    fn take_answer(&mut self, at: usize, answer: &Answer) -> std::result::Result<(), Cause> {
        let link = &self.links[at];
        let shard = link.shard();
        let taken = match (answer.api, link.check(answer)?) {
            (Api::Produce, Some(error)) => self.sending.batch_answered(shard, Err(error)),
            (Api::Produce, None) => self.sending.batch_answered(shard, Ok(link.response()?)),
            (Api::Metadata, Some(error)) => Err(error),
            (Api::Metadata, None) => {
                let added = self.growth.added_in(&link.response()?);
                self.metadata_from = None;
                self.add_partitions(&added);
                Ok(())
            }
            (_, Some(error)) => self.sending.errand_answered(shard, Err(error)),
            (Api::InitProducer, None) => {
                self.sending.errand_answered(shard, Ok(Some(link.response()?)))
            }
            _ => self.sending.errand_answered(shard, Ok(None)),
        };
        taken.map_err(Cause::Server)
    }

    /// Tells the deliveries what became of their batches.
    fn tell_results(&mut self) {
        while let Some(done) = self.sending.next_done() {
            let partition = done.sent.partition;
            let result = match done.result {
                Ok(met) => {
                    self.trouble = Trouble::default();
                    Ok(Stored { base: met.base.map(|base| base.get()), level: met.level_met })
                }
                Err(error) => Err(Error::refused(error, done.was_repeated, self.about(partition))),
            };
            self.tell(partition, done.sent.number, result);
        }
    }

    fn tell(&mut self, partition: u32, sent: u64, result: Result<Stored>) {
        let Some(part) = self.sending.position(partition) else { return };
        let leaving = &mut self.leaving[part];
        let at = leaving.iter().position(|leaving| leaving.sent == sent);
        if let Some(leaving) = at.and_then(|at| leaving.remove(at)) {
            leaving.outcome.finish(result);
            self.buffer.finish(partition, leaving.number, leaving.charge);
        }
    }

    /// Finds a connection whose server owes answers, but has said nothing for a whole time-out.
    fn find_silent(&mut self, cx: &mut Context<'_>) -> Poll<Lost> {
        let after = self.session.settings().options.request_timeout;
        while self.patience.as_mut().poll(cx).is_ready() {
            self.patience = self.session.net().pause(after);
            let mut silent = None;
            for link in &mut self.links {
                if link.is_silent() {
                    silent = Some((link.shard(), link.address().to_owned()));
                }
            }
            if let Some((shard, address)) = silent {
                let cause = Cause::TimedOut { address, api: Api::Produce, after };
                return Poll::Ready(Lost(shard, cause));
            }
        }
        Poll::Pending
    }

    /// Connects to the shards that own the partitions of `shard` now. Gives up if this takes too
    /// long, or can't help.
    async fn connect(&mut self, shard: ShardId) {
        self.sending.lost(shard); // nothing is on the way without a connection
        loop {
            if let Err(cause) = self.trouble.pause(&self.session).await {
                let for_good = !may_pass(&cause);
                return self.give_up(cause, for_good);
            }
            match self.attach(shard).await {
                Ok(()) => return,
                Err(cause) if may_pass(&cause) => self.trouble.note(cause),
                Err(cause) => return self.give_up(cause, true),
            }
        }
    }

    async fn attach(&mut self, shard: ShardId) -> std::result::Result<(), Cause> {
        let owners = self.session.owners(&self.topic, self.topic_id).await?;
        let added = self.growth.added_among(&owners);
        self.add_partitions(&added);
        let mut moved = Vec::new();
        for partition in self.sending.partitions_of(shard) {
            let missing = || Cause::NoPartition { topic: self.topic.clone(), partition };
            let at = owners.binary_search_by_key(&partition, |owner| owner.index);
            let owner = &owners[at.map_err(|_| missing())?];
            if !self.links.iter().any(|link| link.shard() == owner.shard) {
                self.links.push(self.session.open(owner.shard).await?);
            }
            moved.push(*owner);
        }
        self.session.hang_up();
        self.sending.moved(shard, &moved);
        let shards: Vec<ShardId> = self.sending.shards().collect();
        self.links.retain(|link| shards.contains(&link.shard()));
        self.metadata_from.take_if(|from| !shards.contains(from));
        Ok(())
    }

    /// Fails all records that are queued or on the way. Later ones begin anew, unless it is
    /// `for_good`.
    fn give_up(&mut self, cause: Cause, for_good: bool) {
        let cause = Arc::new(cause);
        self.links.clear();
        self.metadata_from = None;
        for (sent, may_be_in_log) in self.sending.give_up() {
            let fate = if may_be_in_log { Fate::Unknown } else { Fate::NotAppended };
            let error = Error::because(Arc::clone(&cause), fate, self.about(sent.partition));
            self.tell(sent.partition, sent.number, Err(error));
        }
        let error = Error::because(cause, Fate::NotAppended, About::Topic(&self.topic));
        self.buffer.fail(&error, for_good);
        self.trouble = Trouble::default();
    }
}

/// A task that ends too early, for example with its runtime, must leave nobody waiting.
impl<N: Net> Drop for Task<N> {
    fn drop(&mut self) {
        if !self.buffer.is_over() {
            let (address, unanswered) = (self.session.address().to_owned(), 0);
            self.give_up(Cause::Closed { address, unanswered }, true);
        }
    }
}

fn send_over<S: Stream>(
    link: &mut Link<S>,
    sending: &mut Sending,
    ack: AckLevel,
    now: Instant,
    cx: &mut Context<'_>,
) -> std::result::Result<(), Cause> {
    let shard = link.shard();
    while let Poll::Ready(sent) = link.poll_send(cx, sending.last_sent(shard)) {
        sent?;
        let next = if link.is_full() { None } else { sending.next(shard, now) };
        match next {
            Some(Next::Batch { handle, bytes }) => link.begin_batch(handle, ack, bytes.len())?,
            Some(Next::Flush(request)) => link.begin(&request)?,
            Some(Next::Renew(request)) => link.begin(&request)?,
            None => break,
        }
        sending.sent(shard, now);
    }
    Ok(())
}
