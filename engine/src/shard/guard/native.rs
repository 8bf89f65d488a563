//! The right that each native request needs: that of its twin in Kafka's protocol.

use crate::access::Operation::{Alter, AlterConfigs, Delete, Describe, Read, Write};
use crate::access::Resource;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::Rights;
use crate::protocol::aborted::AbortedRequest;
use crate::protocol::api::Api;
use crate::protocol::epochs::EpochEndRequest;
use crate::protocol::offsets::{
    DeleteRecordsRequest, FlushRequest, InitProducerRequest, ListOffsetsRequest, RollRequest,
};
use crate::protocol::produce::ProduceRequest;
use crate::protocol::topics::{
    AddPartitionsRequest, AlterRequest, CreateRequest, DeleteRequest, DescribeRequest,
};
use crate::protocol::transactions::EndTransactionRequest;
use crate::request_error::{RequestError, parse};

/// Authorizes a request before its handler sees it.
pub(in crate::shard) fn check(
    rights: &Rights,
    catalogue: &Catalogue,
    api: Api,
    body: &[u8],
) -> Result<(), RequestError> {
    let partition = |operation, handle| rights.check_handle(operation, catalogue, handle);
    let topic = |operation, name| Ok(rights.check_topic(operation, name)?);
    match api {
        Api::Produce => partition(Write, parse::<ProduceRequest<'_>>(api, body)?.handle),
        Api::Flush => partition(Write, parse::<FlushRequest>(api, body)?.handle),
        Api::Roll => partition(Write, parse::<RollRequest>(api, body)?.handle),
        Api::Aborted => partition(Read, parse::<AbortedRequest>(api, body)?.handle),
        Api::ListOffsets => partition(Describe, parse::<ListOffsetsRequest>(api, body)?.handle),
        Api::EpochEnd => partition(Describe, parse::<EpochEndRequest>(api, body)?.handle),
        Api::DeleteRecords => partition(Delete, parse::<DeleteRecordsRequest>(api, body)?.handle),
        Api::CreateTopic => Ok(rights.check_create(parse::<CreateRequest<'_>>(api, body)?.name)?),
        Api::DeleteTopic => topic(Delete, parse::<DeleteRequest<'_>>(api, body)?.name),
        Api::AlterTopic => topic(AlterConfigs, parse::<AlterRequest<'_>>(api, body)?.name),
        Api::AddPartitions => topic(Alter, parse::<AddPartitionsRequest<'_>>(api, body)?.name),
        // The settings in the response need DescribeConfigs as well.
        Api::DescribeTopic => topic(Describe, parse::<DescribeRequest<'_>>(api, body)?.name),
        Api::InitProducer => {
            let request: InitProducerRequest<'_> = parse(api, body)?;
            Ok(rights.check_init_producer(request.transactional_id)?)
        }
        Api::EndTransaction => {
            let request: EndTransactionRequest<'_> = parse(api, body)?;
            Ok(rights.check_init_producer(Some(request.transactional_id))?)
        }
        // Their lists have only the topics and groups that the client may describe.
        Api::Stats | Api::LogDirs => Ok(rights.check(Describe, Resource::Cluster)?),
        // Their handlers check each item: Describe for a topic, Read for a partition.
        Api::Metadata | Api::Fetch => Ok(()),
        // The Kafka request inside is checked.
        Api::Groups => Ok(()),
        Api::Hello => Ok(()),
    }
}
