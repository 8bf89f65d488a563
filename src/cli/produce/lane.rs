//! Sends the batches of `ringlog produce`, and keeps each one until its ack. A lane is the way to
//! one partition.
//!
//! A batch must be kept because what was read from a pipe can't be read again. The number of
//! batches is bounded by what the client's pipeline accepts at once, however many partitions there
//! are.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use crate::client::{
    Ack, Client, Error, Met, Pipeline, ProducerOptions, Resume, Sent, ServerError, resume_point,
};
use crate::errors::ErrorCode;
use crate::format::builder::BatchBuilder;
use crate::protocol::offsets::special;
use crate::types::{AckLevel, Offset};

/// After a lost connection the log's end counts only if it has not moved for this time.
const SETTLE: Duration = Duration::from_millis(100);

/// Lines that are sent together, as one record batch.
#[derive(Debug)]
pub struct Batch {
    pub builder: BatchBuilder,
    pub first_line: u64,
    /// Some lines between the first and the last may be in batches of other partitions.
    pub last_line: u64,
    /// Timestamp of its records, in milliseconds since 1970.
    pub timestamp: i64,
    /// Bytes of keys and values.
    pub bytes: u64,
    /// Number of its first record, counted from 0 in its lane.
    first_record: u64,
}

impl Batch {
    fn new() -> Batch {
        Batch {
            builder: BatchBuilder::new(),
            first_line: 0,
            last_line: 0,
            timestamp: 0,
            bytes: 0,
            first_record: 0,
        }
    }

    fn records(&self) -> u32 {
        self.builder.records_count().cast_unsigned()
    }
}

/// The batches that the server refused. Only the one with the first lines is described; `batches`
/// is the number of all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    pub first_line: u64,
    pub last_line: u64,
    pub records: u32,
    pub error: ServerError,
    pub batches: u64,
}

/// A batch that its partition could not store, and that may go to another one.
pub struct Returned {
    pub batch: Batch,
    pub partition: u32,
    pub error: ServerError,
    /// True if this is the first batch that the partition could not store.
    pub is_first: bool,
}

/// Totals of the records that are known to be in the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acked {
    pub records: u64,
    pub bytes: u64,
    /// The weakest ack level that was reached; `None` without acks.
    pub level: Option<AckLevel>,
}

/// The way to one partition.
pub struct Lane {
    pub partition: u32,
    /// Batches without an ack, in the order of sending.
    pending: VecDeque<Batch>,
    records: u64,
    /// The offset that the next ack will have if nobody else writes to the partition; `None` if it
    /// is not known yet.
    expected: Option<i64>,
    pub last_offset: Option<i64>,
    /// The partition could not store a batch, and there was no reconnect since.
    is_failing: bool,
}

/// The partitions that lines go to.
pub struct Lanes {
    topic: String,
    /// The id of the topic that is meant: another one may take its name.
    topic_id: [u8; 16],
    pipeline: Pipeline,
    /// One for each partition, in rising order.
    lanes: Vec<Lane>,
    spare: Vec<Batch>,
    /// The first lines of the batches in all lanes that have no ack.
    pending: BTreeSet<u64>,
    /// The log's end before the first record was sent. It is `None` with several lanes, and after
    /// an ack with an unexpected offset: then somebody else writes to the partition, too.
    begin: Option<i64>,
    acked: Acked,
    refused: Option<Refused>,
    /// Batches that are to be sent to another partition. `None` if each batch has to go to its own.
    returned: Option<VecDeque<Returned>>,
}

impl Lanes {
    /// Opens a lane for each partition. `partitions` must be in rising order.
    pub fn open(
        client: &mut Client,
        topic: &str,
        partitions: &[u32],
        options: ProducerOptions,
    ) -> Result<Lanes, Error> {
        let begin = match partitions {
            [lone] => Some(client.list_offsets(topic, *lone, special::LATEST)?.0),
            _ => None,
        };
        Ok(Lanes {
            topic: topic.to_owned(),
            pipeline: Pipeline::new(client, topic, partitions, options)?,
            topic_id: client.metadata().topic(topic).map_or([0; 16], |topic| topic.id),
            lanes: partitions.iter().map(|partition| Lane::new(*partition, begin)).collect(),
            spare: Vec::new(),
            pending: BTreeSet::new(),
            begin,
            acked: Acked::default(),
            refused: None,
            returned: None,
        })
    }

    /// Opens lanes for those of these partitions that have none, over a new pipeline. This changes
    /// the numbers of the lanes, so no batch may be pending.
    pub fn extend(&mut self, client: &mut Client, partitions: &[u32]) -> Result<(), Error> {
        assert!(!self.has_pending(), "the old pipeline owes no ack");
        self.check_topic(client)?;
        let added = partitions.iter().filter(|partition| self.position(**partition).is_none());
        let added: Vec<Lane> = added.map(|partition| Lane::new(*partition, None)).collect();
        let all: Vec<u32> = self.lanes.iter().chain(&added).map(|lane| lane.partition).collect();
        self.pipeline = Pipeline::new(client, &self.topic, &all, self.pipeline.options().clone())?;
        self.lanes.extend(added);
        self.lanes.sort_by_key(|lane| lane.partition);
        self.begin = None;
        Ok(())
    }

    /// Refreshes the client's metadata, and fails if another topic has taken the name.
    fn check_topic(&self, client: &mut Client) -> Result<(), Error> {
        let found = client.refresh(Some(&[&self.topic]))?.topic(&self.topic);
        if found.is_some_and(|topic| topic.id != self.topic_id) {
            return Err(Error::TopicReplaced { topic: self.topic.clone() });
        }
        Ok(())
    }

    /// From now on, batches that a partition can't store are kept for [`Self::take_returned`], so
    /// that they can be sent to another one.
    pub fn give_back(&mut self) {
        self.returned = (self.count() > 1).then(VecDeque::new);
    }

    /// Takes the next batch that has to go to another partition.
    pub fn take_returned(&mut self) -> Option<Returned> {
        self.returned.as_mut()?.pop_front()
    }

    /// The first lane whose partition can store batches. The search begins at `lane` and goes
    /// round.
    pub fn taking(&self, lane: usize) -> Option<usize> {
        let mut all = (lane..self.count()).chain(0..lane);
        all.find(|lane| !self.lanes[*lane].is_failing)
    }

    /// Tries all partitions again. The server may have restarted and found a missing disk.
    pub fn forgive(&mut self) {
        self.lanes.iter_mut().for_each(|lane| lane.is_failing = false);
    }

    /// Counts a returned batch as refused, because it will not be sent to another partition.
    pub fn refuse(&mut self, returned: Returned) {
        self.pending.remove(&returned.batch.first_line);
        note_refused(&mut self.refused, &returned.batch, returned.error);
        recycle(&mut self.spare, returned.batch);
    }

    /// The size of the largest batch that a request can hold, in bytes.
    pub fn batch_bytes_max(&self) -> usize {
        self.pipeline.batch_bytes_max()
    }

    pub fn count(&self) -> usize {
        self.lanes.len()
    }

    /// The lane of a partition, if it has one.
    pub fn position(&self, partition: u32) -> Option<usize> {
        self.lanes.binary_search_by_key(&partition, |lane| lane.partition).ok()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Lane> {
        self.lanes.iter()
    }

    pub fn acked(&self) -> &Acked {
        &self.acked
    }

    pub fn refused(&self) -> Option<&Refused> {
        self.refused.as_ref()
    }

    /// An empty batch. Its buffer is an old one if possible, to save allocations.
    pub fn empty_batch(&mut self) -> Batch {
        self.spare.pop().unwrap_or_else(Batch::new)
    }

    /// Sends a batch, and waits for earlier acks if the pipeline is full. The batch is kept until
    /// its ack, even if sending fails.
    pub fn send(&mut self, lane: usize, mut batch: Batch) -> Result<(), Error> {
        let known = &mut self.lanes[lane];
        batch.first_record = known.records;
        known.records += u64::from(batch.records());
        let sent = self.pipeline.send(known.partition, &mut batch.builder);
        self.pending.insert(batch.first_line);
        known.pending.push_back(batch);
        self.take_acks();
        sent
    }

    /// Takes the acks that have come, and does not wait.
    pub fn poll(&mut self) -> Result<(), Error> {
        let polled = self.pipeline.poll(Duration::ZERO);
        self.take_acks();
        polled.map(drop)
    }

    /// Waits until every batch is acked.
    pub fn finish(&mut self) -> Result<(), Error> {
        let finished = self.pipeline.finish();
        self.take_acks();
        finished
    }

    /// Number of lost connections that the pipeline replaced by itself.
    pub fn reconnects(&self) -> u64 {
        self.pipeline.reconnects()
    }

    pub fn is_idempotent(&self) -> bool {
        self.pipeline.options().idempotent
    }

    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// The first of the lines sent that may not be in the log.
    pub fn first_pending_line(&self) -> Option<u64> {
        self.pending.first().copied()
    }

    /// The log's end before the first record was sent, if nobody else seems to write to the only
    /// partition. The log's present end then tells how many records were stored.
    pub fn begin_if_alone(&self) -> Option<i64> {
        self.begin
    }

    fn take_acks(&mut self) {
        for Ack { sent, result } in self.pipeline.drain_acks() {
            let at = self.lanes.binary_search_by_key(&sent.partition, |lane| lane.partition);
            let Ok(at) = at else { continue };
            let lane = &mut self.lanes[at];
            // Acks of a partition come in the order of sending, so this one is for the first batch.
            let Some(batch) = lane.pending.pop_front() else { continue };
            debug_assert_eq!(sent.records, batch.records());
            match result {
                Ok(met) => {
                    if met.base.is_none() || met.base.map(Offset::get) != lane.expected {
                        self.begin = None;
                    }
                    lane.note(&met, sent.records);
                    self.acked.note(&batch, Some(met.level_met));
                }
                Err(error) => {
                    let is_storage = error.code() == Some(ErrorCode::KafkaStorageError);
                    if let Some(returned) = &mut self.returned
                        && (is_storage || lane.is_failing)
                    {
                        let is_first = !std::mem::replace(&mut lane.is_failing, true);
                        let partition = sent.partition;
                        returned.push_back(Returned { batch, partition, error, is_first });
                        continue; // its lines stay in `self.pending`: they have no ack yet
                    }
                    note_refused(&mut self.refused, &batch, error);
                }
            }
            self.pending.remove(&batch.first_line);
            recycle(&mut self.spare, batch);
        }
    }

    /// Goes on after a lost connection, if there is only one lane and no idempotence. It finds out
    /// by the log's end which batches were stored, and sends the others again. Nothing is sent if
    /// the result is not `Resume::From`.
    pub fn resume(&mut self, client: &mut Client) -> Result<Resume, Error> {
        self.check_topic(client)?;
        let lane = &mut self.lanes[0];
        let partition = lane.partition;
        let unacked: Vec<Sent> =
            lane.pending.iter().enumerate().map(|(at, b)| as_sent(partition, at, b)).collect();
        let expected = lane.expected.and_then(Offset::new).unwrap_or_default();
        let next = (expected, lane.records);
        let found = resume_point(client, &self.topic, partition, next, &unacked, SETTLE)?;
        let Resume::From { record, end } = found else { return Ok(found) };
        while let Some(batch) = lane.pending.pop_front_if(|batch| batch.first_record < record) {
            // `resume_point` has flushed the log, so these batches are durable.
            self.acked.note(&batch, None);
            self.pending.remove(&batch.first_line);
            recycle(&mut self.spare, batch);
            (lane.expected, lane.last_offset) = (Some(end), Some(end - 1));
        }
        let options = self.pipeline.options().clone();
        self.pipeline = Pipeline::new(client, &self.topic, &[partition], options)?;
        for batch in &mut lane.pending {
            // Acks are taken only after this loop, because taking them would change `lane.pending`.
            self.pipeline.send(partition, &mut batch.builder)?;
        }
        self.take_acks();
        Ok(found)
    }
}

/// Counts a refused batch. The details are kept of the one with the first lines.
fn note_refused(refused: &mut Option<Refused>, batch: &Batch, error: ServerError) {
    let Batch { first_line, last_line, .. } = *batch;
    let batches = 1 + refused.as_ref().map_or(0, |refused| refused.batches);
    match refused {
        Some(known) if known.first_line < first_line => known.batches = batches,
        known => {
            let records = batch.records();
            *known = Some(Refused { first_line, last_line, records, error, batches });
        }
    }
}

impl Lane {
    fn new(partition: u32, expected: Option<i64>) -> Lane {
        let pending = VecDeque::new();
        Lane { partition, pending, records: 0, expected, last_offset: None, is_failing: false }
    }

    fn note(&mut self, met: &Met, records: u32) {
        // If the server no longer knows the offset, the batch is where it was expected.
        let base = met.base.map(Offset::get).or(self.expected);
        self.expected = base.map(|base| base + i64::from(records));
        self.last_offset = self.expected.map(|end| end - 1);
    }
}

impl Acked {
    fn note(&mut self, batch: &Batch, level: Option<AckLevel>) {
        self.records += u64::from(batch.records());
        self.bytes += batch.bytes;
        self.level = [self.level, level].into_iter().flatten().min();
    }
}

fn as_sent(partition: u32, number: usize, batch: &Batch) -> Sent {
    let (first_record, records) = (batch.first_record, batch.records());
    let (number, bytes) = (number as u64, batch.builder.plain_len());
    Sent { partition, number, first_record, records, bytes }
}

fn recycle(spare: &mut Vec<Batch>, mut batch: Batch) {
    batch.builder.reset();
    batch.bytes = 0;
    spare.push(batch);
}
