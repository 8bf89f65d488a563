//! A ConsumerGroupHeartbeat request: the checks that need no group, and its member's new settings.

use std::cell::RefCell;
use std::sync::Arc;

use ringlog_kafka::Code;
use ringlog_kafka::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use ringlog_kafka::stored_consumers::StoredConsumer;

use super::assignor::Assignor;
use super::member::{AWAY_EPOCH, JOIN_EPOCH, Report};
use super::patterns::PatternCache;
use crate::access::{Operation, Resource};
use crate::format::random;
use crate::metadata::catalogue::Catalogue;
use crate::metadata::rights::{Denied, Rights};
use crate::server::groups::budget::{MemberRoom, NAME_BYTES_MAX};

/// `--group-session-timeout` and `--group-heartbeat-interval`.
#[derive(Copy, Clone)]
pub(crate) struct HeartbeatTimes {
    pub session_ms: i64,
    pub interval_ms: i32,
}

/// The coordinator's state and limits that a group needs to serve a heartbeat.
#[derive(Copy, Clone)]
pub(in crate::server::groups) struct HeartbeatContext<'a> {
    pub catalogue: &'a Arc<Catalogue>,
    pub patterns: &'a RefCell<PatternCache>,
    pub times: HeartbeatTimes,
    pub room: MemberRoom,
    pub record_bytes_max: usize,
}

/// An error code, and the message that clients show with it.
pub(crate) struct HeartbeatError(pub Code, pub String);

impl From<Denied> for HeartbeatError {
    fn from(denied: Denied) -> HeartbeatError {
        HeartbeatError(denied.into(), denied.to_string())
    }
}

impl From<HeartbeatError> for ConsumerGroupHeartbeatResponse {
    fn from(HeartbeatError(error_code, why): HeartbeatError) -> Self {
        ConsumerGroupHeartbeatResponse {
            error_code,
            error_message: Some(why),
            ..Default::default()
        }
    }
}

/// A request and its client.
pub(in crate::server::groups) struct Heartbeat {
    pub request: ConsumerGroupHeartbeatRequest,
    pub client_id: String,
    pub client_host: String,
    /// The client's address and port, which identify its connection.
    pub peer: String,
    /// The client does not take the heartbeat interval as its request timeout.
    pub allows_short_interval: bool,
    pub rights: Rights,
}

impl Heartbeat {
    /// Also sorts the topic names, and gives a new member of version 0 its id.
    pub fn validate(&mut self, version: i16) -> Result<(), HeartbeatError> {
        self.rights.check(Operation::Read, Resource::Group(&self.request.group_id))?;
        if version == 0 && self.is_join() && self.request.member_id.is_empty() {
            self.request.member_id = random::uuid().to_string();
        }
        if let Some(names) = &mut self.request.subscribed_topic_names {
            names.sort_unstable();
            names.dedup();
            names.iter().try_for_each(|name| self.rights.check_topic(Operation::Describe, name))?;
        }
        let (request, invalid) = (&self.request, |why| HeartbeatError(Code::INVALID_REQUEST, why));
        let ids = [("group", &request.group_id), ("member", &request.member_id)];
        for (kind, id) in
            ids.into_iter().chain(request.instance_id.iter().map(|id| ("instance", id)))
        {
            if !(1..=NAME_BYTES_MAX).contains(&id.len()) {
                return Err(invalid(format!(
                    "the {kind} id must have 1 to {NAME_BYTES_MAX} bytes"
                )));
            }
        }
        if request.member_epoch < AWAY_EPOCH {
            return Err(invalid(format!("the member epoch must be {AWAY_EPOCH} or more")));
        }
        // If librdkafka unsubscribes during a rebalance, its next join has only the subscription.
        // INVALID_REQUEST would be fatal, but after this error it joins with all its settings.
        if self.is_join() && self.has_subscription() && request.rebalance_timeout_ms == -1 {
            let why = "the join has no rebalance timeout: join again with all settings";
            return Err(HeartbeatError(Code::FENCED_MEMBER_EPOCH, why.into()));
        }
        if self.is_join() && !(self.is_full() && request.topic_partitions == Some(Vec::new())) {
            let why =
                "a join needs a rebalance timeout, a subscription and an empty partition list";
            return Err(invalid(why.into()));
        }
        if request.server_assignor.as_ref().is_some_and(|name| Assignor::named(name).is_none()) {
            let why = "there is no such assignor: set group.remote.assignor to uniform or range";
            return Err(HeartbeatError(Code::UNSUPPORTED_ASSIGNOR, why.into()));
        }
        Ok(())
    }

    pub fn is_join(&self) -> bool {
        self.request.member_epoch == JOIN_EPOCH
    }

    fn has_subscription(&self) -> bool {
        self.request.subscribed_topic_names.is_some()
            || self.request.subscribed_topic_regex.is_some()
    }

    /// Clients send all fields after an error, when they may have missed a response.
    pub(super) fn is_full(&self) -> bool {
        let request = &self.request;
        request.rebalance_timeout_ms != -1
            && request.topic_partitions.is_some()
            && self.has_subscription()
    }

    pub(super) fn report(&self) -> Report<'_> {
        Report {
            epoch: self.request.member_epoch,
            owned: self.request.topic_partitions.as_deref(),
            peer: &self.peer,
        }
    }

    /// The member's settings, if they differ from its `current` ones. A join inherits none.
    pub(super) fn new_settings(&self, current: Option<&StoredConsumer>) -> Option<StoredConsumer> {
        let request = &self.request;
        let timeout = Some(request.rebalance_timeout_ms).filter(|timeout| *timeout != -1);
        let has_texts = request.rack_id.is_some() || request.server_assignor.is_some();
        if timeout.is_none() && !has_texts && !self.has_subscription() {
            return None;
        }
        let old = current.filter(|_| !self.is_join()).cloned().unwrap_or_default();
        let names = request.subscribed_topic_names.clone();
        let pattern = request.subscribed_topic_regex.clone().or(old.subscribed_topic_regex);
        let new = StoredConsumer {
            instance_id: request.instance_id.clone().or(old.instance_id),
            rack_id: request.rack_id.clone().or(old.rack_id),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            subscribed_topic_names: names.unwrap_or(old.subscribed_topic_names),
            subscribed_topic_regex: Some(pattern.unwrap_or_default()),
            rebalance_timeout_ms: timeout.unwrap_or(old.rebalance_timeout_ms),
            server_assignor: request.server_assignor.clone().or(old.server_assignor),
            classic: None,
        };
        (current != Some(&new)).then_some(new)
    }
}
