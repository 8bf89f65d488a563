//! The native protocol's admin requests: decodes them, calls a part, and encodes the response. The
//! shard has authorized them; here only the lists are limited to what the client may describe.

use super::Control;
use crate::access::{Operation, Resource};
use crate::io::Io;
use crate::protocol::api::{Api, Message};
use crate::protocol::log_dirs::{LogDirsRequest, LogDirsResponse};
use crate::protocol::stats::{LagRequest, RemoteRequest};
use crate::protocol::topics::{
    AddPartitionsRequest, AlterRequest, AlterResponse, ConfigEntry, CreateRequest, CreateResponse,
    DeleteRequest, DeleteResponse, DescribeRequest, DescribeResponse, Notices, PartitionInfo,
    Placed,
};
use crate::server::context::{Requester, encode};
use crate::server::error::{AdminResult, invalid_request};
use crate::server::groups::LagRecipient;
use crate::server::topic_config::{EffectiveSettings, SettingRow};
use crate::server::topics::{ChangeOutcome, ReplyTo, Topics};
use crate::shard::CallReply;
use crate::shard::catalogue::PartitionEntry;
use crate::shard::guard::Rights;

impl<I: Io> Control<I> {
    pub(super) fn on_request(&mut self, from: Requester, api: u8, body: &[u8], rights: Rights) {
        if let Some(result) = self.dispatch(from, api, body, rights).transpose() {
            self.cx.respond(from, result);
        }
    }

    /// Returns the response body, or `None` if the response has to wait for the shards.
    fn dispatch(
        &mut self,
        from: Requester,
        api: u8,
        body: &[u8],
        rights: Rights,
    ) -> AdminResult<Option<Vec<u8>>> {
        let Control { cx, topics, stats, .. } = self;
        match Api::from_wire(api) {
            Some(Api::CreateTopic) => {
                let request: CreateRequest<'_> = parse(body)?;
                let plan = topics.plan(cx, request.name, request.partitions, &request.configs)?;
                topics.create(cx, ReplyTo::Native(from), plan).map(|()| None)
            }
            Some(Api::AddPartitions) => {
                let AddPartitionsRequest { name, partitions } = parse(body)?;
                let (entry, dirs) = topics.plan_growth(cx, name, partitions)?;
                topics.add_partitions(cx, ReplyTo::Native(from), &entry, &dirs).map(|()| None)
            }
            Some(Api::DeleteTopic) => {
                let request: DeleteRequest<'_> = parse(body)?;
                topics.delete(cx, ReplyTo::Native(from), request.name).map(|()| None)
            }
            Some(Api::DescribeTopic) => describe(topics, parse(body)?, &rights).map(Some),
            Some(Api::AlterTopic) => {
                let request: AlterRequest<'_> = parse(body)?;
                let settings = topics.alter(cx, request.name, &request.changes)?;
                let (configs, notices) = config_entries(&settings);
                let body = encode(&AlterResponse { configs, notices })?;
                from.address().reply_when_applied(&cx.shards, CallReply::Frame(body));
                Ok(None)
            }
            Some(Api::InitProducer) => {
                encode(&cx.producer_ids.init_producer(&mut cx.disk.blocking(), parse(body)?)?)
                    .map(Some)
            }
            Some(Api::LogDirs) => {
                let request: LogDirsRequest<'_> = parse(body)?;
                let paths: Vec<String> =
                    cx.dirs.dirs().iter().map(|dir| dir.path.display().to_string()).collect();
                let visible = rights.visible(topics.catalogue());
                let dirs = cx.dirs.describe(&visible, &request.topics, &paths);
                encode(&LogDirsResponse { dirs }).map(Some)
            }
            Some(Api::Stats) => {
                if let Ok(RemoteRequest { topic }) = RemoteRequest::parse(body) {
                    let off = || invalid_request("this server runs without --remote");
                    let monitor = self.remote.as_ref().ok_or_else(off)?;
                    return encode(&monitor.status().response(monitor.url(), topic, &rights))
                        .map(Some);
                }
                match LagRequest::parse(body) {
                    Ok(LagRequest { lags_max }) => {
                        topics.request_lag(cx, LagRecipient::Client { to: from, lags_max, rights });
                    }
                    Err(_) => stats.on_request(cx, topics.catalogue(), from, parse(body)?, rights),
                }
                Ok(None)
            }
            _ => Err(invalid_request(format!("api {api} is not a control request"))),
        }
    }
}

fn parse<'a, M: Message<'a>>(body: &'a [u8]) -> AdminResult<M> {
    M::parse(body).map_err(invalid_request)
}

pub(super) fn encode_outcome(outcome: ChangeOutcome) -> AdminResult<Vec<u8>> {
    let ChangeOutcome::Created { entry, notices } = outcome else { return encode(&DeleteResponse) };
    let partitions = entry.partitions.iter().map(|p| Placed { handle: p.handle, shard: p.shard });
    let notices = notices.iter().map(String::as_str).collect();
    encode(&CreateResponse { id: entry.id, partitions: partitions.collect(), notices })
}

fn describe(
    topics: &Topics,
    request: DescribeRequest<'_>,
    rights: &Rights,
) -> AdminResult<Vec<u8>> {
    let entry = topics.get(request.name)?;
    let states: Vec<String> = entry.partitions.iter().map(|one| topics.state_of(one)).collect();
    let partitions = entry.partitions.iter().zip(&states).map(|(one, state)| info(one, state));
    let (settings, partitions) = (topics.settings(&entry.name), partitions.collect());
    let shows_configs = rights.allows(Operation::DescribeConfigs, Resource::Topic(&entry.name));
    let (configs, notices) =
        if shows_configs { config_entries(&settings) } else { Default::default() };
    encode(&DescribeResponse { name: &entry.name, id: entry.id, configs, partitions, notices })
}

fn info<'a>(partition: &PartitionEntry, state: &'a str) -> PartitionInfo<'a> {
    let marks = partition.marks.now();
    PartitionInfo {
        index: partition.index,
        handle: partition.handle,
        shard: partition.shard,
        start: marks.start,
        high_watermark: marks.high_watermark,
        staged: marks.staged,
        written: marks.written,
        durable: marks.durable,
        leader_epoch: marks.epoch as i32,
        bytes: marks.bytes as u64,
        segments: marks.segments as u32,
        state,
    }
}

fn config_entries(settings: &EffectiveSettings) -> (Vec<ConfigEntry<'_>>, Notices<'_>) {
    let configs =
        settings.rows.iter().map(|SettingRow { name, value, source, default, .. }| ConfigEntry {
            key: name,
            value,
            source: *source,
            default,
        });
    (configs.collect(), settings.notices.iter().map(String::as_str).collect())
}
