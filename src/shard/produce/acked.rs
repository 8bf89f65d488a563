//! A log has settled an append, or failed to: the request that waits for it gets its answer.
//! Requests to flush a log or to delete records wait for an ack, too.

use super::refusals::{code_of_failure, reason_of_failure};
use crate::log::{Ack, AckError};
use crate::protocol::api::Api;
use crate::protocol::error::Detail;
use crate::protocol::offsets::{DeleteRecordsResponse, FlushResponse};
use crate::protocol::produce::ProduceResponse;
use crate::shard::connections::connection::{Pending, State};
use crate::shard::histograms::Stage;
use crate::shard::metrics::ShardMetrics;
use crate::shard::response::Answer;
use crate::types::Offset;

/// The answer to `request`, whose log starts at `log_start`.
pub fn answer(
    ack: &Ack,
    log_start: Offset,
    request: &Pending,
    metrics: &mut ShardMetrics,
) -> Answer {
    let (base, correlation) = (ack.base_offset, request.correlation);
    if let Err(error) = ack.result {
        return failure(error, request, metrics);
    }
    let append_time = match request.state {
        State::Flush => {
            return Answer::of(Api::Flush, correlation, &FlushResponse { durable: base });
        }
        State::DeleteRecords => {
            let response = DeleteRecordsResponse { start: base };
            return Answer::of(Api::DeleteRecords, correlation, &response);
        }
        State::Produce { append_time } => append_time,
        _ => -1,
    };
    let stamps = ack.stamps;
    metrics.record_latency(Stage::Queue, stamps.submitted.since(stamps.staged));
    metrics.record_latency(Stage::Write, stamps.written.since(stamps.submitted));
    metrics.record_latency(Stage::Flush, stamps.settled.since(stamps.written));
    let response = ProduceResponse { base, append_time, level_met: ack.level, log_start };
    Answer::Produce { response, settled: stamps.settled }
}

fn failure(error: AckError, request: &Pending, metrics: &mut ShardMetrics) -> Answer {
    if matches!(request.state, State::Produce { .. }) {
        metrics.count(|sum| sum.produce_refused_for(reason_of_failure(error)));
    }
    let refused = (code_of_failure(error), error.to_string(), Detail::None);
    Answer::refusal(request.api, request.correlation, &refused)
}
