//! Turns the partitions of a Kafka request or of a fetch session into parts to look up, and
//! encodes the bytes around their records.

use std::sync::Arc;

use ringlog_kafka::messages::*;
use ringlog_kafka::{
    Code, EncodedFrame, FetchResponseWriter, IdlePartition, RecordsRange, RequestHead,
};

use super::session::{PartitionRequest, TopicKey};
use super::session_cache::{Admission, Arrival, SessionCache};
use crate::access::Operation::Read;
use crate::errors::ErrorCode;
use crate::format::txn_index::AbortedTxn;
use crate::io::Io;
use crate::log::View;
use crate::metadata::cluster::Cluster;
use crate::metadata::named::{Named, code};
use crate::metadata::rights::Rights;
use crate::protocol::error::Detail;
use crate::protocol::fetch::FetchPart;
use crate::shard::connections::queued_fetch::KafkaFetch;
use crate::shard::context::Context;
use crate::shard::fetch::part::PartResult;
use crate::shard::partitions::watchers::LogOffsets;
use crate::shard::refs::ShardRefs;
use crate::types::{Micros, ShardId};

/// From this version on, requests name topics by their ids (KIP-516).
const TOPIC_IDS_FROM: i16 = 13;

/// One partition of the response. The rows without an error are the parts of the fetch, in order.
#[derive(Debug)]
struct Row {
    /// The position of its topic in [`KafkaEnvelope::topics`].
    topic: u32,
    index: i32,
    error: Code,
    leader: LeaderIdAndEpoch,
    /// The number of parts in the rows before it.
    part: u32,
}

impl Row {
    fn part(&self) -> Option<usize> {
        (self.error == Code::NONE).then_some(self.part as usize)
    }
}

/// A part's slot in its session.
#[derive(Copy, Clone, Debug)]
struct SessionPart {
    slot: u32,
    /// The offsets that the client has already.
    sent: LogOffsets,
}

/// Everything of a response but its records.
#[derive(Debug)]
pub(crate) struct KafkaEnvelope {
    head: RequestHead,
    view: View,
    cluster: Arc<Cluster>,
    /// The request, until [`KafkaEnvelope::begin`].
    request: Option<FetchRequest>,
    session_id: Option<i32>,
    /// The rank of the session's partition that was added last.
    rank: u64,
    session_parts: Vec<SessionPart>,
    topics: Vec<TopicKey>,
    rows: Vec<Row>,
    /// True if the response is due at once, whatever the request's `min_bytes`.
    is_urgent: bool,
    node_endpoints: Vec<NodeEndpoint>,
    /// The numbers of the parts that have aborted transactions, ascending, each with its list.
    aborted: Vec<(usize, Vec<AbortedTransaction>)>,
    /// The encoded response, once all parts are found.
    bytes: Vec<u8>,
    /// The bytes that are sent before the records of part `n` are `cuts[n]..cuts[n + 1]`.
    cuts: Vec<usize>,
}

impl KafkaEnvelope {
    pub fn new(
        KafkaFetch { head, cluster, request }: KafkaFetch,
        view: View,
    ) -> Box<KafkaEnvelope> {
        Box::new(KafkaEnvelope {
            head,
            view,
            cluster,
            request: Some(request),
            session_id: None,
            rank: 0,
            session_parts: Vec::new(),
            topics: Vec::new(),
            rows: Vec::new(),
            is_urgent: false,
            node_endpoints: Vec::new(),
            aborted: Vec::new(),
            bytes: Vec::new(),
            cuts: Vec::new(),
        })
    }

    /// Starts the request as the fetch with this id, and returns its parts. A session supplies its
    /// parts later, by [`KafkaEnvelope::next_session_part`]. An error fails the whole request.
    pub fn begin<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        sessions: &mut SessionCache,
        fetch: u32,
        rights: &Rights,
    ) -> Result<Vec<FetchPart>, Code> {
        let request = self.request.take().expect("a fetch begins once");
        let uses_topic_ids = self.head.version >= TOPIC_IDS_FROM;
        let (view, owner) = (self.view, rights.principal());
        match sessions.admit(refs, Arrival { request, fetch, view, uses_topic_ids, owner }) {
            Admission::Session(id) => {
                self.session_id = Some(id);
                Ok(Vec::new())
            }
            Admission::Sessionless(request) => Ok(self.add_all(&refs.cx, request, rights)),
            Admission::Refused(error) => Err(error),
        }
    }

    fn add_all<I: Io>(
        &mut self,
        cx: &Context<'_, I>,
        request: FetchRequest,
        rights: &Rights,
    ) -> Vec<FetchPart> {
        let count = request.topics.iter().map(|topic| topic.partitions.len()).sum();
        let mut parts = Vec::with_capacity(count);
        self.rows.reserve_exact(count);
        for asked in request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
            let topic = Named::authorized(rights, Read, cx.catalogue, &asked.topic, asked.topic_id);
            self.topics.push(TopicKey { name: asked.topic, id: asked.topic_id });
            for partition in &asked.partitions {
                if let Some(part) = self.add_row(topic, partition.into(), cx.config.id) {
                    parts.push(part);
                }
            }
        }
        // The memory of a waiting fetch is bounded by the shard's partitions, unless it repeats
        // them.
        self.is_urgent |= parts.is_empty() || has_duplicates(&parts);
        parts
    }

    /// Adds a partition of the last topic. Returns its part, unless it is refused.
    #[inline]
    fn add_row(
        &mut self,
        topic: Named<'_>,
        request: PartitionRequest,
        shard: ShardId,
    ) -> Option<FetchPart> {
        let (part, index) = (request.resolve(topic, shard), request.index);
        let (error, mut leader) = (Code::of(part), LeaderIdAndEpoch::default());
        if part.is_err() {
            self.is_urgent = true;
            leader = self.cluster.leader(topic.partition(index), error, &mut self.node_endpoints);
        }
        let before =
            self.rows.last().map_or(0, |last| last.part + u32::from(last.part().is_some()));
        self.rows.push(Row {
            topic: self.topics.len() as u32 - 1,
            index,
            error,
            leader,
            part: before,
        });
        part.ok()
    }

    pub fn session_id(&self) -> Option<i32> {
        self.session_id
    }

    /// The slot that a part has in the session.
    pub fn slot(&self, part: usize) -> Option<u32> {
        self.session_parts.get(part).map(|one| one.slot)
    }

    pub fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Adds the session's next pending partition. `is_full`: no more records fit the response.
    pub fn next_session_part<I: Io>(
        &mut self,
        cx: &Context<'_, I>,
        sessions: &mut SessionCache,
        is_full: bool,
        rights: &Rights,
    ) -> Option<FetchPart> {
        let session = sessions.session(self.session_id?);
        loop {
            let (slot, cached) = session.next_pending(self.rank, is_full)?;
            self.rank = cached.rank;
            if self.topics.last() != Some(&cached.topic) {
                self.topics.push(TopicKey::clone(&cached.topic));
            }
            let TopicKey { name, id } = &*cached.topic;
            let topic = Named::authorized(rights, Read, cx.catalogue, name, *id);
            if let Some(part) = self.add_row(topic, cached.request, cx.config.id) {
                self.session_parts.push(SessionPart { slot, sent: cached.sent });
                return Some(part);
            }
            session.invalidate(slot);
        }
    }

    /// Forgets what the lookups have added, and the parts if a session has supplied them.
    pub fn clear_results(&mut self) {
        self.aborted = Vec::new();
        if self.session_id.is_some() {
            (self.session_parts, self.topics, self.rows) = Default::default();
            self.rank = 0;
        }
    }

    /// Releases the session for its next request. `has_failed` means that the response is
    /// [`KafkaEnvelope::failed`].
    pub fn end(&self, sessions: &mut SessionCache, fetch: u32, now: Micros, has_failed: bool) {
        let session = self.session_id.and_then(|id| sessions.end_fetch(id, fetch, now));
        if let Some(session) = session.filter(|_| has_failed) {
            self.session_parts.iter().for_each(|part| session.invalidate(part.slot));
        }
    }

    /// Notes the aborted transactions among the records of a part, in the order of their first
    /// offsets. Some clients, such as KafkaJS, look only at the front of the list.
    pub fn add_aborted(&mut self, part: usize, aborted: &[AbortedTxn]) {
        let convert = |&AbortedTxn { producer_id, first_offset, .. }| AbortedTransaction {
            producer_id,
            first_offset,
        };
        if !aborted.is_empty() {
            let mut list: Vec<_> = aborted.iter().map(convert).collect();
            list.sort_unstable_by_key(|one| one.first_offset);
            self.aborted.push((part, list));
        }
    }

    /// Encodes the response around the records that were found. In a session it leaves out the
    /// partitions in which nothing has changed.
    pub fn seal(&mut self, found: &[PartResult]) {
        let mut aborted = std::mem::take(&mut self.aborted).into_iter().peekable();
        let is_news = |part: usize| match (self.session_parts.get(part), &found[part]) {
            (Some(known), PartResult::Empty { offsets, .. }) => *offsets != known.sent,
            _ => true,
        };
        let encoded = self.encode(is_news, |row, part, writer| {
            while aborted.next_if(|(at, _)| *at < part).is_some() {}
            let aborted = aborted.next_if(|(at, _)| *at == part).map(|(_, list)| list);
            if let (PartResult::Empty { offsets, .. }, None) = (&found[part], &aborted) {
                return writer.idle_partition(IdlePartition {
                    index: row.index,
                    high_watermark: offsets.high_watermark,
                    last_stable_offset: offsets.last_stable,
                    log_start_offset: offsets.start,
                });
            }
            let mut partition = self.partition(row);
            fill_in(&mut partition, part, &found[part]);
            partition.aborted_transactions = aborted.or(partition.aborted_transactions);
            writer.partition(&partition);
        });
        self.cuts = Vec::with_capacity(found.len() + 1);
        self.cuts.push(0);
        let mut gaps = encoded.gaps.iter().peekable();
        for part in 0..found.len() {
            let gap = gaps.next_if(|(_, records)| records.at == part);
            self.cuts.push(gap.map_or(self.cuts[part], |(pos, _)| *pos));
        }
        self.bytes = encoded.bytes;
    }

    /// Encodes the refused partitions, and has `write` encode the parts that are `is_included`.
    fn encode(
        &self,
        is_included: impl Fn(usize) -> bool,
        mut write: impl FnMut(&Row, usize, &mut FetchResponseWriter),
    ) -> EncodedFrame {
        let is_sent = |row: &&Row| row.part().is_none_or(&is_included);
        let by_topic = self.rows.chunk_by(|one, next| one.topic == next.topic);
        let by_topic = by_topic.filter(|rows| rows.iter().any(|row| is_sent(&row)));
        let (session_id, size) =
            (self.session_id.unwrap_or(0), (by_topic.clone().count(), self.rows.len()));
        let mut writer =
            FetchResponseWriter::new(self.head, session_id, size, self.view == View::Committed);
        for rows in by_topic {
            let TopicKey { name, id } = &self.topics[rows[0].topic as usize];
            writer.begin_topic(name, *id, rows.iter().filter(is_sent).count());
            for row in rows.iter().filter(is_sent) {
                match row.part() {
                    Some(part) => write(row, part, &mut writer),
                    None => writer.partition(&self.partition(row)),
                }
            }
            writer.end_topic();
        }
        writer.finish(self.node_endpoints.clone())
    }

    /// A partition of the response, without the result of a lookup.
    fn partition(&self, row: &Row) -> FetchedPartition {
        FetchedPartition {
            partition_index: row.index,
            error_code: row.error,
            high_watermark: -1,
            current_leader: row.leader.clone(),
            aborted_transactions: (self.view == View::Committed).then(Vec::new),
            ..Default::default()
        }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    #[inline]
    pub fn before(&self, part: usize) -> &[u8] {
        &self.bytes[self.cuts[part]..self.cuts[part + 1]]
    }

    /// The bytes behind the last records.
    pub fn tail(&self) -> &[u8] {
        &self.bytes[self.cuts[self.cuts.len() - 1]..]
    }

    /// A complete response without records, in which the failed parts have a retriable storage
    /// error. So do the parts that were not looked up, unless a session can report them later.
    pub fn failed(&self, found: &[PartResult], has_failed: impl Fn(usize) -> bool) -> Vec<u8> {
        let is_included =
            |part| has_failed(part) || part < found.len() || self.session_id.is_none();
        let encoded = self.encode(is_included, |row, part, writer| {
            let mut partition = self.partition(row);
            if let Some(found) = found.get(part) {
                fill_in(&mut partition, part, found);
                partition.records = RecordsRange::default();
            }
            if has_failed(part) || part >= found.len() {
                partition.error_code = Code::KAFKA_STORAGE_ERROR;
            }
            writer.partition(&partition);
        });
        encoded.bytes
    }

    /// A whole response with nothing but an error about the session.
    pub fn refusal(&self, error_code: Code) -> Vec<u8> {
        self.head.respond(&FetchResponse { error_code, ..Default::default() }.into()).bytes
    }
}

fn has_duplicates(parts: &[FetchPart]) -> bool {
    if parts.is_sorted_by(|one, next| one.handle.0 < next.handle.0) {
        return false;
    }
    let mut handles: Vec<u32> = parts.iter().map(|part| part.handle.0).collect();
    // Clients send a few ascending runs, which the stable sort merges in linear time.
    handles.sort();
    handles.windows(2).any(|pair| pair[0] == pair[1])
}

fn fill_in(one: &mut FetchedPartition, part: usize, found: &PartResult) {
    let LogOffsets { start, high_watermark, last_stable } = found.offsets();
    (one.log_start_offset, one.high_watermark) = (start, high_watermark);
    one.last_stable_offset = last_stable;
    match *found {
        PartResult::Empty { .. } => {}
        PartResult::Range { ref range, .. } => {
            one.records = RecordsRange { at: part, len: range.len as usize }
        }
        // Kafka's epoch errors refer to the leader. Log divergence is reported in other forms.
        PartResult::Error { ref error, .. } => match (error.code, error.detail) {
            (ErrorCode::UnknownLeaderEpoch, _) => one.error_code = Code::OFFSET_OUT_OF_RANGE,
            (_, Detail::Diverged { epoch, end }) => {
                one.diverging_epoch = DivergingEpoch { epoch, end_offset: end };
            }
            (error, _) => one.error_code = code(error),
        },
    }
}
