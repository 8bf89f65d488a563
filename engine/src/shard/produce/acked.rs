//! Turns a log's ack into the response to the produce, flush or delete records request that awaits
//! it.

use crate::errors::ErrorCode;
use crate::log::LogAck;
use crate::metrics::MetricsRecorder;
use crate::metrics::histograms::Stage;
use crate::protocol::offsets::{DeleteRecordsResponse, FlushResponse};
use crate::protocol::produce::ProduceResponse;
use crate::request_error::RequestError;
use crate::shard::connections::queue::RequestState;
use crate::shard::response::Response;
use crate::shard::response::refusals::{code_of_failure, reason_of_failure};
use crate::types::{AckLevel, Offset};

#[inline(always)]
pub(in crate::shard) fn ack_response(
    ack: &LogAck,
    log_start: Offset,
    request: &RequestState,
    metrics: &mut MetricsRecorder,
) -> Response {
    if let Err(error) = ack.result {
        if matches!(request, RequestState::Produce { .. }) {
            metrics.count(|sum| sum.produce_refused_for(reason_of_failure(error)));
        }
        return RequestError::new(code_of_failure(error), error.to_string()).into();
    }
    let (base, stamps) = (ack.base_offset, ack.stamps);
    let (append_time, is_volatile) = match *request {
        RequestState::Flush => return Response::native(&FlushResponse { durable: base }),
        RequestState::DeleteRecords => {
            return Response::Deleted(DeleteRecordsResponse { start: base });
        }
        RequestState::ForgottenDuplicate => return forgotten_duplicate(),
        RequestState::Produce { append_time, is_volatile } => (append_time, is_volatile),
        _ => (-1, false),
    };
    metrics.record_latency(Stage::Queue, stamps.submitted.since(stamps.staged));
    metrics.record_latency(Stage::Write, stamps.written.since(stamps.submitted));
    metrics.record_latency(Stage::Flush, stamps.settled.since(stamps.written));
    let level_met = if is_volatile { ack.level.min(AckLevel::Written) } else { ack.level };
    let response = ProduceResponse { base, append_time, level_met, log_start };
    Response::Produced { response, acked_at: stamps.settled }
}

/// Kafka's clients take this error for an ack without an offset.
#[cold]
fn forgotten_duplicate() -> Response {
    RequestError::new(ErrorCode::DuplicateSequenceNumber, "the log has this batch already").into()
}
