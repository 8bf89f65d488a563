//! The dispatcher takes all messages for the control thread, and answers those that need no disk
//! work: producer ids, metrics, the uploader's inventory, and the first requests for the
//! coordinator. So these never wait while the control thread creates topics or writes checkpoints.
//!
//! A real server gives it a thread. In the simulator the control thread calls it.

mod id_request;
mod thread;
mod work;

use std::sync::Arc;

use ringlog_kafka::ApiKey;

use super::context::{Context, encode};
use super::error::{AdminResult, invalid_request};
use super::groups::LagRecipient;
use super::metrics::StatsCollector;
use super::producer_ids::ProducerIds;
use super::published::Published;
use super::remote::RemoteMonitor;
use super::topics::GroupsLink;
use crate::errors::ErrorCode;
use crate::messages::{Call, MAILBOX_MESSAGES_MAX, ReturnAddress, ShardBox, ToDispatcher};
use crate::metadata::rights::Rights;
use crate::protocol::api::{Api, Message};
use crate::protocol::offsets::InitProducerRequest;
use crate::protocol::stats::{LagRequest, RemoteRequest, StatsRequest};
use crate::types::Micros;
use work::Ticket;

pub(super) use id_request::IdRequest;
pub(super) use thread::DispatcherThread;
pub(super) use work::{AdminBody, AdminRequest, Work};

pub(super) struct Dispatcher {
    shards: Vec<ShardBox>,
    published: Published,
    groups: GroupsLink,
    producer_ids: ProducerIds,
    /// Clients' requests wait here while the coordinator looks for the ids in its topic.
    id_requests: Vec<(IdRequest, Ticket)>,
    stats: StatsCollector,
    /// `None` without `--remote`.
    remote: Option<RemoteMonitor>,
    tickets: Ticket,
    work: Vec<Work>,
}

impl Dispatcher {
    pub fn new<I>(cx: &Context<I>, groups: GroupsLink) -> Dispatcher {
        let (shards, published) = (cx.shards.clone(), cx.published.clone());
        let spare_cores = cx.config.layout.spare_cores();
        Dispatcher {
            stats: StatsCollector::new(shards.clone(), published.clone(), spare_cores),
            shards,
            published,
            groups,
            producer_ids: cx.producer_ids.clone(),
            id_requests: Vec::new(),
            remote: None,
            tickets: Ticket::default(),
            work: Vec::new(),
        }
    }

    pub fn set_remote_monitor(&mut self, monitor: Option<RemoteMonitor>) {
        self.remote = monitor;
    }

    /// Handles one message, and returns what is left to the control thread.
    pub fn dispatch(&mut self, message: ToDispatcher, now: Micros) -> impl Iterator<Item = Work> {
        match message {
            ToDispatcher::Native { from, api, body, rights } => {
                if let Err(error) = self.on_native(from, api, body, rights, now) {
                    from.respond(&self.shards, Err(error));
                }
            }
            ToDispatcher::Kafka { call, rights } => self.on_kafka(call, rights),
            ToDispatcher::Snapshot { shard, stages, counters } => {
                self.stats.on_snapshot(shard, stages, *counters, now)
            }
            ToDispatcher::NewProducerId(to) => {
                self.serve_id_request(IdRequest::Coordinator(to), Ticket::default());
            }
            ToDispatcher::ProducerIdsLoaded(highest) => {
                highest.into_iter().for_each(|id| self.producer_ids.found(id));
                self.producer_ids.set_awaits_stored(false);
                for (request, ticket) in std::mem::take(&mut self.id_requests) {
                    self.serve_id_request(request, ticket);
                }
            }
            ToDispatcher::Respond(to, reply) => to.reply(&self.shards, reply),
            // During startup and shutdown the reply channel is dropped, which yields a 503.
            ToDispatcher::Scrape(_) | ToDispatcher::Lag(_) | ToDispatcher::Inventory { .. }
                if !self.published.is_serving() => {}
            ToDispatcher::Scrape(to) => self.stats.on_scrape(to),
            ToDispatcher::Lag(to) => {
                self.groups.request_lag(&self.shards, LagRecipient::Prometheus(to));
            }
            // The send fails only if the upload thread has stopped waiting.
            ToDispatcher::Inventory { known, to } => {
                drop(to.send(self.published.inventory(known, self.producer_ids.next())));
            }
            ToDispatcher::Control(message) => self.work.push(Work::Message(message)),
            // The dispatcher's thread takes this one itself.
            ToDispatcher::Exit => {}
        }
        self.work.drain(..)
    }

    fn wake_waiting_shards(&self) {
        self.shards.iter().for_each(ShardBox::wake_if_waiting);
    }

    fn on_kafka(&mut self, call: Box<Call>, rights: Rights) {
        if call.request.is_for_coordinator() {
            self.groups.forward(&self.shards, call, rights);
        } else if call.caller.head.api == ApiKey::InitProducerId {
            self.admit_id_request(call.caller.address(), IdRequest::Kafka(call.caller));
        } else {
            self.pass_on(call.caller.address(), AdminBody::Kafka(call), rights);
        }
    }

    fn on_native(
        &mut self,
        from: ReturnAddress,
        api: u8,
        bytes: Vec<u8>,
        rights: Rights,
        now: Micros,
    ) -> AdminResult {
        match Api::from_wire(api) {
            Some(Api::InitProducer) => {
                let request = InitProducerRequest::parse(&bytes).map_err(invalid_request)?;
                let known = (request.producer_id, request.epoch);
                self.admit_id_request(from, IdRequest::Native(from, known));
            }
            Some(Api::Stats) => self.on_stats(from, &bytes, rights, now)?,
            _ => self.pass_on(from, AdminBody::Native { from, api, bytes }, rights),
        }
        Ok(())
    }

    fn on_stats(
        &mut self,
        from: ReturnAddress,
        body: &[u8],
        rights: Rights,
        now: Micros,
    ) -> AdminResult {
        if let Ok(RemoteRequest { topic }) = RemoteRequest::parse(body) {
            let off = || invalid_request("this server runs without --remote");
            let monitor = self.remote.as_ref().ok_or_else(off)?;
            let body = encode(&monitor.status().response(monitor.url(), topic, &rights));
            from.respond(&self.shards, body);
        } else if let Ok(LagRequest { lags_max }) = LagRequest::parse(body) {
            let recipient = LagRecipient::Client { to: from, lags_max, rights };
            self.groups.request_lag(&self.shards, recipient);
        } else {
            let request = StatsRequest::parse(body).map_err(invalid_request)?;
            self.stats.on_request(from, request, rights, now);
        }
        Ok(())
    }

    /// Returns `None`, and fails the request, if too many wait already.
    fn ticket(&self, from: ReturnAddress) -> Option<Ticket> {
        if Arc::strong_count(&self.tickets) > MAILBOX_MESSAGES_MAX {
            from.fail(&self.shards, ErrorCode::Overloaded, "the control thread is busy: try again");
            return None;
        }
        Some(Arc::clone(&self.tickets))
    }

    fn pass_on(&mut self, from: ReturnAddress, body: AdminBody, rights: Rights) {
        let request = self.ticket(from).map(|_ticket| AdminRequest { body, rights, _ticket });
        self.work.extend(request.map(Work::Request));
    }

    /// Such a request needs no rights beyond those that its shard has checked.
    fn admit_id_request(&mut self, from: ReturnAddress, request: IdRequest) {
        if !self.producer_ids.awaits_stored() && self.producer_ids.has_reserved() {
            return self.serve_id_request(request, Ticket::default());
        }
        let Some(ticket) = self.ticket(from) else { return };
        if self.producer_ids.awaits_stored() {
            self.id_requests.push((request, ticket));
        } else {
            self.serve_id_request(request, ticket);
        }
    }

    fn serve_id_request(&mut self, request: IdRequest, ticket: Ticket) {
        if let IdRequest::Native(from, known) = request
            && let Some(result) = self.producer_ids.next_epoch(known).transpose()
        {
            return from.respond(&self.shards, result.and_then(|response| encode(&response)));
        }
        let Some((id, runs_low)) = self.producer_ids.take_reserved() else {
            return self.work.push(Work::ReserveIds(Some((request, ticket))));
        };
        request.respond(&self.shards, Ok(id));
        self.work.extend(runs_low.then_some(Work::ReserveIds(None)));
    }
}
