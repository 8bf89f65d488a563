//! Keeps responses with a row for each partition within the budget of an iteration. The request is
//! tiny, but the response may take milliseconds, so the offload thread encodes a large one.

use std::sync::Arc;

use ringlog_kafka::{ParsedRequest, Request};

use crate::io::Io;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::cluster::{Cluster, PAGE_PARTITIONS};
use crate::metadata::rights::Rights;
use crate::shard::connections::AdmissionState;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::refs::ShardRefs;
use crate::shard::work::{Continuation, OffloadJob, cost};

pub(super) enum Admission {
    /// The shard handles the request itself, now.
    Admitted,
    /// In these two cases, the caller gives the frame back to its connection.
    Suspended,
    Backpressure,
    Encoded(Vec<u8>),
}

/// The job has no response if topics have to be created first.
type EncodingJob = OffloadJob<Option<Vec<u8>>>;

pub(super) fn admit<I: Io>(
    ShardRefs { cx, connections, .. }: &mut ShardRefs<'_, I>,
    conn: ConnId,
    cluster: &Arc<Cluster>,
    received: &ParsedRequest,
    frame: &[u8],
    rights: &Rights,
) -> Admission {
    let rows = rows(cx.catalogue, received);
    let cost = rows as u64 * cost::KAFKA_METADATA_ROW;
    let lacks_memory = connections.lacks_memory_for(cx, rows, frame);
    let Some(AdmissionState { progress, .. }) = connections.admission(conn).filter(|_| cost > 0)
    else {
        return Admission::Admitted;
    };
    if let Some(job) = progress.as_ref().and_then(|it| it.downcast_ref::<EncodingJob>()) {
        let Some(frame) = job.take() else { return Admission::Suspended };
        *progress = None;
        return frame.map_or(Admission::Admitted, Admission::Encoded);
    }
    if lacks_memory {
        return Admission::Backpressure;
    }
    let later = Continuation::Requests(conn);
    if cost <= cx.work.quota() {
        return if cx.work.spend(cost, later) { Admission::Admitted } else { Admission::Suspended };
    }
    let job: Option<EncodingJob> = cx.offload.start(later, || {
        let (cluster, catalogue) = (Arc::clone(cluster), Arc::clone(cx.catalogue));
        let (shard, received, rights) = (cx.config.id, received.clone(), rights.clone());
        move |_: &mut _| {
            let response = cluster.answer(&catalogue, shard, &received, &rights)?;
            Some(received.head.respond(&response).bytes)
        }
    });
    *progress = job.map(|job| Box::new(job) as _);
    Admission::Suspended
}

/// The number of partitions in the response to a client with all rights.
fn rows(catalogue: &Catalogue, received: &ParsedRequest) -> usize {
    match &received.request {
        Request::Metadata(request) => match &request.topics {
            Some(asked) if received.head.version > 0 || !asked.is_empty() => catalogue
                .partitions_of(asked.iter().filter_map(|one| {
                    let by_id = catalogue.topic_by_id(one.topic_id).map(|topic| &*topic.name);
                    one.name.as_deref().filter(|name| !name.is_empty()).or(by_id)
                })),
            _ => catalogue.partitions(),
        },
        Request::DescribeTopicPartitions(_) => catalogue.partitions().min(PAGE_PARTITIONS as usize),
        _ => 0,
    }
}
