//! Forwards requests about groups to the group coordinator's thread, and others to the control
//! thread. Their responses return through the shard's mailbox.

use std::sync::Arc;
use std::sync::mpsc::TrySendError;

use ringlog_kafka::{ApiKey, Head, Received, Request, Response};

use super::LIGHT_BYTES_MAX;
use super::cluster::Cluster;
use crate::errors::ErrorCode;
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::protocol::api::{BODY_AT, RequestHeader};
use crate::protocol::error::Detail;
use crate::shard::connections::connection::{ConnId, State};
use crate::shard::context::ShardRefs;
use crate::shard::groups_mailbox::GroupsMailbox;
use crate::shard::mailbox::{FromShard, ShardBox, ToShard, Waiter};
use crate::shard::response::Answer;
use crate::types::ShardId;

/// Large requests of one shard that may wait in the mailboxes of other threads.
const HEAVY_CALLS_MAX: usize = 4;
/// A request with more bytes than this waits until no other large one is in a mailbox.
const SHARED_BYTES_MAX: usize = 32 << 10;

/// A Kafka request that a shard forwards to another thread.
#[derive(Debug)]
pub struct Call {
    pub caller: Caller,
    pub request: Request,
    pub client_id: String,
    /// The client's address and port.
    pub peer: String,
    /// The brokers as this client sees them. `None` if the request was wrapped in a native one.
    pub cluster: Option<Arc<Cluster>>,
    /// A large request holds a clone of this, so that its shard can count them.
    pub counted: Option<Arc<()>>,
}

/// The return address of a [`Call`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    pub shard: ShardId,
    pub waiter: Waiter,
    pub head: Head,
}

impl Caller {
    pub fn respond(self, shards: &[ShardBox], response: &Response) {
        self.send(shards, ErrorCode::None, self.head.respond(response).bytes);
    }

    /// Fails the request. A native client gets the error; a Kafka client is disconnected, and
    /// retries.
    pub fn fail(self, shards: &[ShardBox], error: ErrorCode, why: &str) {
        self.send(shards, error, why.into());
    }

    fn send(self, shards: &[ShardBox], error: ErrorCode, body: Vec<u8>) {
        shards[usize::from(self.shard.0)].send(ToShard::Reply { to: self.waiter, error, body });
    }
}

#[derive(Default)]
pub struct Forwarder {
    /// The group coordinator's mailbox. The control thread starts that thread on the first request
    /// about a group.
    groups: Option<GroupsMailbox>,
    heavy_calls: Arc<()>,
}

impl Forwarder {
    pub fn groups_started(&mut self, mailbox: GroupsMailbox) {
        self.groups = Some(mailbox);
    }

    /// Handles a native "groups" request, whose body is a Kafka request. Returns false under
    /// backpressure.
    pub fn take_wrapped<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        header: &RequestHeader,
        frame: Slice,
    ) -> bool {
        let items_max = refs.connections.limits().kafka_items_max;
        let why = match Received::read_bounded(&frame[BODY_AT..], items_max) {
            Ok(received) if received.head.api.is_about_groups() => {
                return self.forward(refs, conn, header, received, frame);
            }
            Ok(received) => format!("groups: {:?} is not about a group", received.head.api),
            Err(unserved) => format!("groups: {unserved}"),
        };
        let refused = (ErrorCode::InvalidRequest, why, Detail::None);
        let answer = Answer::refusal(header.api, header.correlation, &refused);
        refs.connections.answer_new(conn, header, refs.cx.events.now(), answer);
        true
    }

    /// Returns false if the mailbox is full; `frame` is then retried soon.
    pub(super) fn forward<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        header: &RequestHeader,
        Received { head, client_id, request }: Received,
        frame: Slice,
    ) -> bool {
        let is_heavy = frame.len() > LIGHT_BYTES_MAX;
        let waiter = Waiter(refs.connections.next_waiter(conn).0);
        let calls_max = if frame.len() > SHARED_BYTES_MAX { 1 } else { HEAVY_CALLS_MAX };
        let has_room = !is_heavy || Arc::strong_count(&self.heavy_calls) <= calls_max;
        let call = Box::new(Call {
            caller: Caller { shard: refs.cx.config.id, waiter, head },
            request,
            client_id,
            peer: refs.connections.peer(conn),
            cluster: refs.connections.kafka(conn).map(|peer| Arc::clone(&peer.cluster)),
            counted: is_heavy.then(|| Arc::clone(&self.heavy_calls)),
        });
        if !has_room || !self.send(refs, call) {
            refs.connections.pause_reading(&mut refs.cx, conn, frame);
            return false;
        }
        refs.connections.expect(conn, header, refs.cx.events.now(), State::Control);
        // Clients rely on a request taking effect before their next one starts. Offset commits keep
        // their order in the coordinator's mailbox, so several of them may share a flush.
        if is_heavy || head.api != ApiKey::OffsetCommit || self.groups.is_none() {
            refs.connections.pause_until_answered(conn);
        }
        true
    }

    fn send<I: Io>(&mut self, refs: &mut ShardRefs<'_, I>, call: Box<Call>) -> bool {
        let Some(groups) = self.groups.as_ref().filter(|_| call.caller.head.api.is_about_groups())
        else {
            let has_room = refs.cx.control.has_room();
            if has_room {
                refs.cx.control.send(FromShard::Kafka(call));
            }
            return has_room;
        };
        let sent = groups.try_send(call);
        if matches!(sent, Err(TrySendError::Disconnected(_))) {
            self.groups = None;
        }
        sent.is_ok()
    }
}
