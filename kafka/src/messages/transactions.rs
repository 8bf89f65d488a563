//! The messages of transactions. InitProducerId is in `records.rs`.

use super::TopicPartitions;
use crate::{Code, TopicId};

table! {
    /// Producers send the versions up to 3. The later ones are for brokers, which verify a batch.
    AddPartitionsToTxnRequest {
        transactions: Vec<AddPartitionsToTxnTransaction> [4..],
        v3_and_below_transactional_id: String [..=3],
        v3_and_below_producer_id: i64 [..=3],
        v3_and_below_producer_epoch: i16 [..=3],
        v3_and_below_topics: Vec<AddPartitionsToTxnTopic> [..=3],
    }
    AddPartitionsToTxnTransaction {
        transactional_id: String,
        producer_id: i64,
        producer_epoch: i16,
        verify_only: bool,
        topics: Vec<AddPartitionsToTxnTopic>,
    }
    AddPartitionsToTxnTopic {
        name: String,
        partitions: Vec<i32>,
    }
    AddPartitionsToTxnResponse {
        throttle_time_ms: i32,
        error_code: Code [4..],
        results_by_transaction: Vec<AddPartitionsToTxnResult> [4..],
        results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult> [..=3],
    }
    AddPartitionsToTxnResult {
        transactional_id: String,
        topic_results: Vec<AddPartitionsToTxnTopicResult>,
    }
    AddPartitionsToTxnTopicResult {
        name: String,
        results_by_partition: Vec<AddPartitionsToTxnPartitionResult>,
    }
    AddPartitionsToTxnPartitionResult {
        partition_index: i32,
        partition_error_code: Code,
    }
}

impl AddPartitionsToTxnTopic {
    /// The results of this topic, with the code that `code_of` gives for each partition.
    pub fn results(&self, mut code_of: impl FnMut(i32) -> Code) -> AddPartitionsToTxnTopicResult {
        let results = self.partitions.iter().map(|&partition_index| {
            let partition_error_code = code_of(partition_index);
            AddPartitionsToTxnPartitionResult { partition_index, partition_error_code }
        });
        let (name, results_by_partition) = (self.name.clone(), results.collect());
        AddPartitionsToTxnTopicResult { name, results_by_partition }
    }
}

table! {
    AddOffsetsToTxnRequest {
        transactional_id: String,
        producer_id: i64,
        producer_epoch: i16,
        group_id: String,
    }
    AddOffsetsToTxnResponse {
        throttle_time_ms: i32,
        error_code: Code,
    }
}

table! {
    EndTxnRequest {
        transactional_id: String,
        producer_id: i64,
        producer_epoch: i16,
        committed: bool,
    }
    EndTxnResponse {
        throttle_time_ms: i32,
        error_code: Code,
        producer_id: i64 [5..] = -1,
        producer_epoch: i16 [5..] = -1,
    }
}

table! {
    WriteTxnMarkersRequest {
        markers: Vec<WritableTxnMarker>,
    }
    WritableTxnMarker {
        producer_id: i64,
        producer_epoch: i16,
        transaction_result: bool,
        topics: Vec<WritableTxnMarkerTopic>,
        coordinator_epoch: i32,
        transaction_version: i8 [2..],
    }
    WritableTxnMarkerTopic {
        name: String,
        partition_indexes: Vec<i32>,
    }
    WriteTxnMarkersResponse {
        markers: Vec<WritableTxnMarkerResult>,
    }
    WritableTxnMarkerResult {
        producer_id: i64,
        topics: Vec<WritableTxnMarkerTopicResult>,
    }
    WritableTxnMarkerTopicResult {
        name: String,
        partitions: Vec<TxnPartitionResult>,
    }
    TxnPartitionResult {
        partition_index: i32,
        error_code: Code,
    }
}

impl WriteTxnMarkersRequest {
    /// The response with the code that `code_of` gives for each marker, topic and partition, in the
    /// order of the request.
    pub fn response(
        &self,
        mut code_of: impl FnMut(&WritableTxnMarker, &str, i32) -> Code,
    ) -> WriteTxnMarkersResponse {
        let markers = self.markers.iter().map(|marker| {
            let topics = marker.topics.iter().map(|topic| {
                let results = topic.partition_indexes.iter().map(|&partition_index| {
                    let error_code = code_of(marker, &topic.name, partition_index);
                    TxnPartitionResult { partition_index, error_code }
                });
                let (name, partitions) = (topic.name.clone(), results.collect());
                WritableTxnMarkerTopicResult { name, partitions }
            });
            WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
        });
        WriteTxnMarkersResponse { markers: markers.collect() }
    }
}

table! {
    TxnOffsetCommitRequest {
        transactional_id: String,
        group_id: String,
        producer_id: i64,
        producer_epoch: i16,
        generation_id_or_member_epoch: i32 [3..] = -1,
        member_id: String [3..],
        group_instance_id: Option<String> [3..],
        topics: Vec<TxnOffsetCommitRequestTopic>,
    }
    TxnOffsetCommitRequestTopic {
        name: String [..=5],
        topic_id: TopicId [6..],
        partitions: Vec<TxnOffsetCommitRequestPartition>,
    }
    TxnOffsetCommitRequestPartition {
        partition_index: i32,
        committed_offset: i64,
        committed_leader_epoch: i32 [2..] = -1,
        committed_metadata: Option<String>,
    }
    TxnOffsetCommitResponse {
        throttle_time_ms: i32,
        topics: Vec<TxnOffsetCommitResponseTopic>,
    }
    TxnOffsetCommitResponseTopic {
        name: String [..=5],
        topic_id: TopicId [6..],
        partitions: Vec<TxnPartitionResult>,
    }
}

table! {
    DescribeTransactionsRequest {
        transactional_ids: Vec<String>,
    }
    DescribeTransactionsResponse {
        throttle_time_ms: i32,
        transaction_states: Vec<DescribedTransaction>,
    }
    DescribedTransaction {
        error_code: Code,
        transactional_id: String,
        transaction_state: String,
        transaction_timeout_ms: i32,
        transaction_start_time_ms: i64,
        producer_id: i64,
        producer_epoch: i16,
        topics: Vec<TopicPartitions>,
    }
}

table! {
    ListTransactionsRequest {
        state_filters: Vec<String>,
        producer_id_filters: Vec<i64>,
        duration_filter: i64 [1..] = -1,
        transactional_id_pattern: Option<String> [2..],
    }
    ListTransactionsResponse {
        throttle_time_ms: i32,
        error_code: Code,
        unknown_state_filters: Vec<String>,
        transaction_states: Vec<ListedTransaction>,
    }
    ListedTransaction {
        transactional_id: String,
        producer_id: i64,
        transaction_state: String,
    }
}
