//! Kafka's Fetch. It runs as every fetch does, in `shard/fetch/`, and its records leave by the same
//! ways. Only the bytes around the records differ, and [`Envelope`] makes those.
//!
//! There are no fetch sessions: the session id 0 tells clients to name all partitions each time.

use ringlog_kafka::messages::*;
use ringlog_kafka::{Code, Head, Records};

use super::named::{Named, code, once_each};
use super::offsets::isolation;
use super::{Asking, expect, respond};
use crate::errors::ErrorCode;
use crate::format::txn_index::AbortedTxn;
use crate::io::Io;
use crate::log::View;
use crate::protocol::error::Detail;
use crate::shard::connections::connection::State;
use crate::shard::context::Lent;
use crate::shard::fetch::Fetches;
use crate::shard::fetch::request::{Ask, AskPart, Found, WAIT_MAX, view};
use crate::types::Micros;

/// Everything of a response but its records.
#[derive(Clone, Debug)]
pub struct Envelope {
    head: Head,
    /// Partitions that were refused at once have their errors in it already.
    response: FetchResponse,
    /// For each part of the fetch: the number of its topic in the response, and of its partition.
    places: Vec<(usize, usize)>,
    /// The encoded response, once all parts are found.
    bytes: Vec<u8>,
    /// The bytes that are sent before the records of part `n` are `cuts[n]..cuts[n + 1]`.
    cuts: Vec<usize>,
}

pub(super) fn start<I: Io>(
    lent: &mut Lent<'_, I>,
    fetches: &mut Fetches,
    Asking { conn, head, cluster }: Asking<'_>,
    request: FetchRequest,
) {
    let mut response = FetchResponse::default();
    // Such a request names only what has changed in a session with some earlier broker.
    if request.session_epoch > 0 {
        response.error_code = Code::FETCH_SESSION_ID_NOT_FOUND;
        return respond(lent, conn, head, response);
    }
    let view = view(isolation(request.isolation_level));
    let (mut parts, mut places, mut may_wait) = (Vec::new(), Vec::new(), true);
    for asked in request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
        let topic = Named::find(lent.cx.catalogue, &asked.topic, asked.topic_id);
        let mut partitions = Vec::with_capacity(asked.partitions.len());
        for one in asked.partitions {
            let found = topic.led_by(lent.cx.config.id, one.partition, one.current_leader_epoch);
            if let Ok(handle) = found {
                places.push((response.responses.len(), partitions.len()));
                let (offset, last_epoch) = (one.fetch_offset, one.last_fetched_epoch);
                let max_bytes = one.partition_max_bytes.max(0) as u32;
                parts.push(AskPart { handle, offset, last_epoch, max_bytes });
            }
            may_wait &= found.is_ok();
            let (error_code, nodes) = (Code::of(found), &mut response.node_endpoints);
            partitions.push(FetchedPartition {
                partition_index: one.partition,
                error_code,
                high_watermark: -1,
                current_leader: cluster.leader(topic.partition(one.partition), error_code, nodes),
                aborted_transactions: (view == View::Committed).then(Vec::new),
                ..Default::default()
            });
        }
        let FetchTopic { topic, topic_id, .. } = asked;
        response.responses.push(FetchedTopic { topic, topic_id, partitions });
    }
    // The memory of a waiting fetch is bounded by the shard's partitions, unless it repeats them.
    may_wait &= parts.len() < 2 || once_each(&parts, |part| part.handle).count() == parts.len();
    let wait_ms = if may_wait { request.max_wait_ms.max(0) as u64 } else { 0 };
    let envelope = Envelope { head, response, places, bytes: Vec::new(), cuts: Vec::new() };
    let ask = Ask {
        max_bytes: (request.max_bytes.max(0) as usize).min(lent.cx.config.fetch_bytes_max) as u32,
        min_bytes: request.min_bytes.max(0) as u32,
        max_wait: Micros::from_ms(wait_ms).min(WAIT_MAX),
        view,
        parts,
        kafka: Some(Box::new(envelope)),
    };
    lent.cx.figures.count(|sum| sum.fetch_requests += 1);
    expect(lent, conn, State::FetchQueued(Box::new(ask)));
    fetches.start_next(lent, conn);
}

impl Envelope {
    fn partition(&mut self, part: usize) -> &mut FetchedPartition {
        let (topic, at) = self.places[part];
        &mut self.response.responses[topic].partitions[at]
    }

    /// Notes what a reader of committed records has to know about the log of a part.
    pub fn transactions(&mut self, part: usize, last_stable: i64, aborted: &[AbortedTxn]) {
        let one = self.partition(part);
        one.last_stable_offset = last_stable;
        if let Some(told) = &mut one.aborted_transactions {
            let tell = |&AbortedTxn { producer_id, first_offset, .. }| AbortedTransaction {
                producer_id,
                first_offset,
            };
            *told = aborted.iter().map(tell).collect();
        }
    }

    /// Encodes the response around the records that were found.
    pub fn seal(&mut self, found: &[Found]) {
        for (part, found) in found.iter().enumerate() {
            fill_in(self.partition(part), part, found);
        }
        let response = std::mem::take(&mut self.response).into();
        let encoded = self.head.respond(&response);
        // A read may still fail, and the response is then needed for the error.
        self.response = response.try_into().expect("it is a response to a fetch");
        self.cuts = vec![0];
        let mut gaps = encoded.gaps.iter().peekable();
        for part in 0..found.len() {
            let gap = gaps.next_if(|(_, records)| records.at == part);
            self.cuts.push(gap.map_or(self.cuts[part], |(pos, _)| *pos));
        }
        self.bytes = encoded.bytes;
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    pub fn before(&self, part: usize) -> &[u8] {
        &self.bytes[self.cuts[part]..self.cuts[part + 1]]
    }

    /// The bytes behind the last records.
    pub fn tail(&self) -> &[u8] {
        &self.bytes[self.cuts[self.places.len()]..]
    }

    /// A whole response without records, in which these parts have a storage error. Clients ask
    /// again after it.
    pub fn failed(&self, has_failed: impl Fn(usize) -> bool) -> Vec<u8> {
        let mut failed = self.clone();
        for part in 0..self.places.len() {
            let one = failed.partition(part);
            one.records = Records::default();
            // A part that was not looked up has no offsets to tell.
            if has_failed(part) || one.high_watermark < 0 {
                one.error_code = Code::KAFKA_STORAGE_ERROR;
            }
        }
        self.head.respond(&failed.response.into()).bytes
    }
}

fn fill_in(one: &mut FetchedPartition, part: usize, found: &Found) {
    let (Found::Error { start, high_watermark, .. }
    | Found::Empty { start, high_watermark, .. }
    | Found::Range { start, high_watermark, .. }) = found;
    (one.log_start_offset, one.high_watermark) = (*start, *high_watermark);
    match *found {
        Found::Empty { .. } => {}
        Found::Range { ref range, .. } => {
            one.records = Records { at: part, len: range.len as usize }
        }
        // In Kafka, the errors about epochs speak of the leader. That the reader has seen other
        // records than the log has is told in these two ways.
        Found::Error { code: ErrorCode::UnknownLeaderEpoch, .. } => {
            one.error_code = Code::OFFSET_OUT_OF_RANGE;
        }
        Found::Error { detail: Detail::Diverged { epoch, end }, .. } => {
            one.diverging_epoch = DivergingEpoch { epoch, end_offset: end };
        }
        Found::Error { code: error, .. } => one.error_code = code(error),
    }
}
