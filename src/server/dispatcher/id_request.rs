//! A request for a new producer id, from any of its three senders.

use std::sync::mpsc::SyncSender;

use ringlog_kafka::Code;
use ringlog_kafka::messages::InitProducerIdResponse;

use crate::messages::internal::InternalError;
use crate::messages::{Caller, ReturnAddress, ShardBox};
use crate::metadata::named::code;
use crate::protocol::offsets::InitProducerResponse;
use crate::server::context::encode;
use crate::server::error::AdminResult;

pub(in crate::server) enum IdRequest {
    /// It has the id and the epoch that the client has sent.
    Native(ReturnAddress, (i64, i16)),
    /// Without a transactional id, a broker allocates a new id even to a producer that has one.
    Kafka(Caller),
    Coordinator(SyncSender<Result<i64, InternalError>>),
}

impl IdRequest {
    pub fn respond(self, shards: &[ShardBox], id: AdminResult<i64>) {
        match self {
            IdRequest::Native(to, _) => {
                let response = id.map(|producer_id| InitProducerResponse { producer_id, epoch: 0 });
                to.respond(shards, response.and_then(|response| encode(&response)));
            }
            IdRequest::Kafka(caller) => {
                let id = id.map_err(|(error, _)| code(error));
                let response = InitProducerIdResponse {
                    throttle_time_ms: 0,
                    error_code: Code::of(id),
                    producer_id: id.unwrap_or(-1),
                    producer_epoch: if id.is_ok() { 0 } else { -1 },
                };
                caller.respond(shards, &response.into());
            }
            // The send fails only if the coordinator has exited.
            IdRequest::Coordinator(to) => {
                drop(to.try_send(id.map_err(|(code, why)| InternalError { code, why })));
            }
        }
    }
}
