//! WriteTxnMarkers, with which an operator aborts a transaction that the coordinator does not know,
//! such as one in a partition that was copied here. Nothing else ends those: their decision may lie
//! with another server.

use std::collections::BTreeMap;

use ringlog_kafka::Code;
use ringlog_kafka::messages::{WritableTxnMarker, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ringlog_kafka::stored::OFFSETS_TOPIC;

use super::OffsetsDecision;
use super::ledger::{Ledger, logged};
use super::markers::{MarkerMails, find_partition};
use crate::errors::ErrorCode;
use crate::messages::Caller;
use crate::messages::internal::PartitionMarker;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::named::code;
use crate::server::state_store::ServerLink;
use crate::throttle::log_seldom;

const REQUESTS_MAX: usize = 16;
const MARKERS_PER_REQUEST_MAX: usize = 256;

struct PendingAbort {
    caller: Caller,
    response: WriteTxnMarkersResponse,
    markers_left: usize,
}

struct AbortTag {
    request: u64,
    /// The marker's position among the partitions of the request.
    item: usize,
    offsets: Option<OffsetsDecision>,
}

pub(super) struct OperatorAborts {
    pending: BTreeMap<u64, PendingAbort>,
    next_request: u64,
    sent: MarkerMails<AbortTag>,
}

fn check(ledger: &Ledger, marker: &WritableTxnMarker, topic: &str, index: i32) -> Result<(), Code> {
    if marker.transaction_result || marker.producer_id < 0 || marker.producer_epoch < 0 {
        return Err(Code::INVALID_REQUEST);
    } else if ledger.placement().is_reloading() {
        return Err(Code::COORDINATOR_NOT_AVAILABLE);
    }
    let Some(id) = ledger.table().id_of(marker.producer_id) else { return Ok(()) };
    if ledger.table().get(id).is_some_and(|known| known.contains(topic, index)) {
        log_seldom!(
            warn,
            "{}: its transaction is not aborted in {topic}-{index} alone: end all of it with \
             `kafka-transactions.sh forceTerminateTransaction`, or wait for its timeout",
            logged(id)
        );
        return Err(Code::CONCURRENT_TRANSACTIONS);
    }
    Ok(())
}

impl OperatorAborts {
    pub fn new() -> OperatorAborts {
        OperatorAborts { pending: BTreeMap::new(), next_request: 0, sent: MarkerMails::new() }
    }

    /// Sends the markers at once, so that no later grant overtakes them. Returns the response if
    /// none was sent.
    pub fn start(
        &mut self,
        caller: Caller,
        request: &WriteTxnMarkersRequest,
        ledger: &Ledger,
        link: &ServerLink,
        catalogue: &Catalogue,
    ) -> Option<WriteTxnMarkersResponse> {
        let (mut markers, mut items) = (Vec::new(), 0..);
        let response = request.response(|marker, topic, index| {
            let item = items.next().expect("the range has no end");
            let Some(partition) = find_partition(catalogue, topic, index) else {
                return Code::UNKNOWN_TOPIC_OR_PARTITION;
            };
            if let Err(code) = check(ledger, marker, topic, index) {
                return code;
            } else if self.pending.len() == REQUESTS_MAX || markers.len() == MARKERS_PER_REQUEST_MAX
            {
                return Code::OPERATION_NOT_ATTEMPTED;
            }
            let (producer_id, epoch, commit) = (marker.producer_id, marker.producer_epoch, false);
            tracing::info!("{topic}-{index}: an operator aborts producer {producer_id}");
            let offsets = OffsetsDecision { producer_id, partition: index as usize, commit };
            let offsets = (topic == OFFSETS_TOPIC).then_some(offsets);
            let marker = PartitionMarker { handle: partition.handle, producer_id, epoch, commit };
            let tag = AbortTag { request: self.next_request, item, offsets };
            markers.push((partition.shard, marker, tag));
            Code::NONE
        });
        if markers.is_empty() {
            return Some(response);
        }
        let pending = PendingAbort { caller, response, markers_left: markers.len() };
        self.pending.insert(self.next_request, pending);
        self.next_request += 1;
        self.sent.send(link, markers);
        None
    }

    /// True while a marker for this producer may be on its way.
    pub fn is_aborting(&self, producer_id: i64) -> bool {
        let mut markers = self.pending.values().flat_map(|one| &one.response.markers);
        markers.any(|marker| marker.producer_id == producer_id)
    }

    pub fn has_results(&mut self) -> bool {
        self.sent.poll()
    }

    /// Returns the finished requests, and adds the aborts in `__consumer_offsets` to `decisions`.
    pub fn take_finished(
        &mut self,
        decisions: &mut Vec<OffsetsDecision>,
    ) -> Vec<(Caller, WriteTxnMarkersResponse)> {
        for (AbortTag { request, item, offsets }, result) in self.sent.take_results() {
            let pending = self.pending.get_mut(&request).expect("it waits for its markers");
            let topics = pending.response.markers.iter_mut().flat_map(|one| &mut one.topics);
            let slot = topics.flat_map(|topic| &mut topic.partitions).nth(item);
            slot.expect("the item is in the response").error_code = match &result {
                Ok(_) => Code::NONE,
                Err(error) if error.code == ErrorCode::ShuttingDown => Code::NOT_LEADER_OR_FOLLOWER,
                Err(error) => code(error.code),
            };
            decisions.extend(offsets.filter(|_| result.is_ok()));
            pending.markers_left -= 1;
        }
        let finished = self.pending.extract_if(.., |_, pending| pending.markers_left == 0);
        finished.map(|(_, pending)| (pending.caller, pending.response)).collect()
    }
}
