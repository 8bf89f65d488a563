//! The response to a forwarded request, on its way back to the shard.
//!
//! A client's response is encoded by the thread that has made it, which spares the shard that work.
//! The response to a request that the shard has made itself stays typed.

use ringlog_kafka::messages::AddPartitionsToTxnTopicResult;
use ringlog_kafka::{ApiKey, RequestHead, Response};

use super::groups_mailbox::{string_bytes, vec_bytes};

/// The head of a shard's own request. Version 5 is the newer transaction protocol (KIP-890) in all
/// three APIs that it uses. A client that sends the same head still gets an ordinary response.
pub(crate) fn own_head(api: ApiKey) -> RequestHead {
    RequestHead { api, version: 5, correlation: i32::MIN }
}

#[derive(Debug)]
pub enum CallReply {
    Frame(Vec<u8>),
    Typed(RequestHead, Box<Response>),
}

impl CallReply {
    pub fn new(head: RequestHead, response: &Response) -> CallReply {
        use ApiKey::{AddPartitionsToTxn, EndTxn, InitProducerId};
        if [InitProducerId, AddPartitionsToTxn, EndTxn].map(own_head).contains(&head) {
            return CallReply::Typed(head, Box::new(response.clone()));
        }
        let mut frame = head.respond(response).bytes;
        frame.shrink_to_fit();
        CallReply::Frame(frame)
    }

    pub fn heap_bytes(&self) -> usize {
        match self {
            CallReply::Frame(frame) => frame.len(),
            CallReply::Typed(_, response) => size_of::<Response>() + list_bytes(response),
        }
    }
}

fn list_bytes(response: &Response) -> usize {
    let Response::AddPartitionsToTxn(response) = response else { return 0 };
    let topic_bytes = |topic: &AddPartitionsToTxnTopicResult| {
        string_bytes(&topic.name) + vec_bytes(&topic.results_by_partition, |_| 0)
    };
    vec_bytes(&response.results_by_transaction, |one| {
        string_bytes(&one.transactional_id) + vec_bytes(&one.topic_results, topic_bytes)
    })
}
