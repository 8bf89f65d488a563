//! `ringlog dump --transaction-log-decoder`: the records of `__transaction_state` as the JSON that
//! `kafka-dump-log` prints. As there, a tagged field appears only if it differs from its default.

use ringlog_kafka::messages::TopicPartitions;
use ringlog_kafka::stored::{
    StoredTransaction, TRANSACTION_VERSION, TransactionRecord, TransactionStatus,
};
use serde_json::Value;

use super::decoder::{DecodeFault, Node, RecordFields, checked, leaf, object};

pub(super) fn decode(
    key: &[u8],
    value: Option<&[u8]>,
    version: i16,
) -> Result<RecordFields, DecodeFault> {
    let TransactionRecord { id, value } =
        checked(TransactionRecord::parse(key, value), version, TRANSACTION_VERSION)?;
    Ok(RecordFields { key: object([("transactionalId", leaf(id))]), value: value.map(transaction) })
}

fn transaction(stored: StoredTransaction) -> Node {
    let tagged = |value: i64, default| leaf(value).filter(|_| value != default);
    let topic = |one: TopicPartitions| {
        object([("topic", leaf(one.topic)), ("partitionIds", leaf(one.partitions))])
    };
    let partitions = stored.partitions.map(|all| Node::List(all.into_iter().map(topic).collect()));
    let status = TransactionStatus::from_id(stored.status)
        .map_or_else(|| stored.status.to_string(), |status| status.name().into());
    object([
        ("producerId", leaf(stored.producer_id)),
        ("previousProducerId", tagged(stored.previous_producer_id, -1)),
        ("nextProducerId", tagged(stored.next_producer_id, -1)),
        ("producerEpoch", leaf(stored.producer_epoch)),
        ("nextProducerEpoch", tagged(stored.next_producer_epoch.into(), -1)),
        ("transactionTimeoutMs", leaf(stored.timeout_ms)),
        ("transactionStatus", leaf(status)),
        ("transactionPartitions", partitions.or(leaf(Value::Null))),
        ("transactionLastUpdateTimestampMs", leaf(stored.last_update_timestamp)),
        ("transactionStartTimestampMs", leaf(stored.start_timestamp)),
        ("clientTransactionVersion", tagged(stored.client_transaction_version.into(), 0)),
    ])
}
