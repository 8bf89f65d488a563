//! Clients' admin requests: their order, and the native protocol's. For those it decodes, calls a
//! part, and encodes the response. The shard has authorized them; here only the lists are limited
//! to what the client may describe.

use super::Control;
use crate::access::{Operation, Resource};
use crate::io::Io;
use crate::messages::{CallReply, ReturnAddress};
use crate::metadata::catalogue::PartitionEntry;
use crate::metadata::rights::Rights;
use crate::protocol::api::{Api, Message};
use crate::protocol::log_dirs::{LogDirsRequest, LogDirsResponse};
use crate::protocol::topics::{
    AddPartitionsRequest, AlterRequest, AlterResponse, ConfigEntry, CreateRequest, CreateResponse,
    DeleteRequest, DeleteResponse, DescribeRequest, DescribeResponse, Notices, PartitionInfo,
    Placed,
};
use crate::server::context::encode;
use crate::server::dispatcher::{AdminBody, AdminRequest};
use crate::server::error::{AdminResult, invalid_request};
use crate::server::kafka;
use crate::server::topic_config::{EffectiveSettings, SettingRow};
use crate::server::topics::{ChangeOutcome, FinishedChange, ReplyTo, Topics};

impl<I: Io> Control<I> {
    /// Serves the requests in their order, as far as none could miss the effect of an earlier one.
    pub(super) fn serve_requests(&mut self) {
        while let Some(AdminRequest { body, rights, .. }) =
            self.requests.pop_front_if(|next| may_begin(&next.body, &self.topics))
        {
            let Control { cx, topics, kafka_jobs, access, .. } = self;
            match body {
                AdminBody::Kafka(call) if call.caller.head.api.is_about_access() => {
                    access.handle(&call, rights.principal(), &cx.shards);
                }
                AdminBody::Kafka(call) => kafka::handle(call, rights, cx, topics, kafka_jobs),
                AdminBody::Native { from, api, bytes } => {
                    if let Some(result) = self.serve_native(from, api, &bytes, rights).transpose() {
                        self.cx.respond(from, result);
                    }
                }
            }
        }
    }

    /// Responds to a request that was waiting for shards to open or close partitions.
    pub(super) fn finish_change(&mut self, FinishedChange { reply_to, result }: FinishedChange) {
        match reply_to {
            // The client's next request may go to any shard, which must know the new catalogue.
            ReplyTo::Native(to) => match result.and_then(encode_outcome) {
                Ok(body) => to.reply_when_applied(&self.cx.shards, CallReply::Frame(body)),
                Err(error) => self.cx.respond(to, Err(error)),
            },
            ReplyTo::Kafka { caller, item } => {
                self.kafka_jobs.finish_item(&self.cx, &self.topics, caller, item, result);
            }
            ReplyTo::Nobody => {}
        }
    }

    /// Returns the response body, or `None` if the response has to wait for the shards.
    fn serve_native(
        &mut self,
        from: ReturnAddress,
        api: u8,
        body: &[u8],
        rights: Rights,
    ) -> AdminResult<Option<Vec<u8>>> {
        let Control { cx, topics, .. } = self;
        match Api::from_wire(api) {
            Some(Api::CreateTopic) => {
                let request: CreateRequest<'_> = parse(body)?;
                let plan = topics.plan(cx, request.name, request.partitions, &request.configs)?;
                topics.create(ReplyTo::Native(from), plan);
                Ok(None)
            }
            Some(Api::AddPartitions) => {
                let AddPartitionsRequest { name, partitions } = parse(body)?;
                let entry = topics.plan_growth(cx, name, partitions)?;
                topics.add_partitions(ReplyTo::Native(from), entry, partitions, Vec::new());
                Ok(None)
            }
            Some(Api::DeleteTopic) => {
                let request: DeleteRequest<'_> = parse(body)?;
                topics.delete(cx, vec![(ReplyTo::Native(from), topics.plan_delete(request.name)?)]);
                Ok(None)
            }
            Some(Api::DescribeTopic) => describe(topics, parse(body)?, &rights).map(Some),
            Some(Api::AlterTopic) => {
                let request: AlterRequest<'_> = parse(body)?;
                topics.alter(cx, [topics.plan_alter(request.name, &request.changes)?])?;
                let settings = topics.settings(request.name);
                let (configs, notices) = config_entries(&settings);
                let body = encode(&AlterResponse { configs, notices })?;
                from.reply_when_applied(&cx.shards, CallReply::Frame(body));
                Ok(None)
            }
            Some(Api::LogDirs) => {
                let request: LogDirsRequest<'_> = parse(body)?;
                let paths: Vec<String> =
                    cx.dirs.dirs().iter().map(|dir| dir.path.display().to_string()).collect();
                let visible = rights.visible(topics.catalogue());
                let dirs = cx.dirs.describe(&visible, &request.topics, &paths);
                encode(&LogDirsResponse { dirs }).map(Some)
            }
            _ => Err(invalid_request(format!("api {api} is not a control request"))),
        }
    }
}

/// While partitions are being added, only requests for other new topics begin: they share the
/// syncs.
fn may_begin(request: &AdminBody, topics: &Topics) -> bool {
    let is_taken = |name: &str| topics.is_adding_to(name);
    !topics.is_adding()
        || match request {
            AdminBody::Kafka(call) => kafka::only_creates(&call.request, is_taken),
            AdminBody::Native { api, bytes, .. } => {
                *api == Api::CreateTopic.to_wire()
                    && CreateRequest::parse(bytes).is_ok_and(|request| !is_taken(request.name))
            }
        }
}

fn parse<'a, M: Message<'a>>(body: &'a [u8]) -> AdminResult<M> {
    M::parse(body).map_err(invalid_request)
}

fn encode_outcome(outcome: ChangeOutcome) -> AdminResult<Vec<u8>> {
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
    let (configs, mut notices) =
        if shows_configs { config_entries(&settings) } else { Default::default() };
    let moves = Vec::from_iter(entry.moves.iter().map(|(index, shard)| {
        format!("partition {index} moves to shard {} at the next start", shard.0)
    }));
    notices.extend(moves.iter().map(String::as_str));
    encode(&DescribeResponse { name: &entry.name, id: entry.id, configs, partitions, notices })
}

fn info<'a>(partition: &PartitionEntry, state: &'a str) -> PartitionInfo<'a> {
    let gauges = partition.gauges.now();
    PartitionInfo {
        index: partition.index,
        handle: partition.handle,
        shard: partition.shard,
        start: gauges.start,
        high_watermark: gauges.high_watermark,
        staged: gauges.staged,
        written: gauges.written,
        durable: gauges.durable,
        leader_epoch: gauges.epoch as i32,
        bytes: gauges.bytes as u64,
        segments: gauges.segments as u32,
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
