//! DescribeProducers, which the native protocol carries too.

use std::collections::HashSet;

use ringlog_kafka::Code;
use ringlog_kafka::messages::*;

use crate::access::Operation::Read;
use crate::format::snapshot::ProducerEntry;
use crate::io::Io;
use crate::log::Partition;
use crate::metadata::named::{ANY_EPOCH, NO_ID, Named, only_once};
use crate::metadata::rights::Rights;
use crate::shard::refs::ShardRefs;

pub(super) fn describe<I: Io>(
    refs: &ShardRefs<'_, I>,
    rights: &Rights,
    request: DescribeProducersRequest,
) -> DescribeProducersResponse {
    let state = |entry: ProducerEntry| ProducerState {
        producer_id: entry.producer_id,
        producer_epoch: entry.producer_epoch.into(),
        last_sequence: entry.last_sequence,
        last_timestamp: entry.timestamp,
        coordinator_epoch: entry.coordinator_epoch,
        current_txn_start_offset: entry.current_txn_first_offset,
    };
    let (mut topics, mut seen) = (Vec::new(), HashSet::new());
    for asked in request.topics {
        let topic = Named::authorized(rights, Read, refs.cx.catalogue, &asked.name, NO_ID);
        let partitions = asked.partition_indexes.into_iter().map(|partition_index| {
            let found = topic.led_by(refs.cx.config.id, partition_index, ANY_EPOCH);
            let known = only_once(found, &mut seen).and_then(|handle| {
                refs.partitions
                    .log(handle)
                    .map(Partition::producers)
                    .ok_or(Code::KAFKA_STORAGE_ERROR)
            });
            PartitionProducers {
                partition_index,
                error_code: known.as_ref().err().copied().unwrap_or_default(),
                error_message: None,
                active_producers: known.into_iter().flatten().map(state).collect(),
            }
        });
        topics.push(TopicProducers { name: asked.name, partitions: partitions.collect() });
    }
    DescribeProducersResponse { throttle_time_ms: 0, topics }
}
