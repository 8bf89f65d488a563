//! Forwards requests about groups and transactions to the coordinator's thread, and others to the
//! control thread. Their responses return through the shard's mailbox.

use std::sync::Arc;
use std::sync::mpsc::TrySendError;

use ringlog_kafka::{ApiKey, ParsedRequest, Request, RequestHead};

use crate::io::Io;
use crate::io::buffers::Slice;
use crate::messages::groups_mailbox::GroupsMailbox;
use crate::messages::{Call, Caller, ToDispatcher};
use crate::metadata::rights::Rights;
use crate::protocol::api::RequestHeader;
use crate::shard::connections::queue::RequestState;
use crate::shard::event_loop::ids::{ConnId, RequestId};
use crate::shard::refs::ShardRefs;

/// A request with more bytes than this, records not counted, is answered before the next one of its
/// connection is read. Decoded, it may be many times as large.
pub(in crate::shard) const LIGHT_BYTES_MAX: usize = 4 << 10;
/// Large requests of one shard that may wait in the mailboxes of other threads.
const HEAVY_CALLS_MAX: usize = 4;
/// A request with more bytes than this waits until no other large one is in a mailbox.
const SHARED_BYTES_MAX: usize = 32 << 10;

#[derive(Default)]
pub(crate) struct Forwarder {
    /// The group coordinator's mailbox. The control thread starts that thread on the first request
    /// for it.
    groups: Option<GroupsMailbox>,
    heavy_calls: Arc<()>,
}

impl Forwarder {
    pub fn groups_started(&mut self, mailbox: GroupsMailbox) {
        // The thread may have sent markers first, whose replies nobody could announce.
        self.groups.insert(mailbox).wake();
    }

    /// Tells the coordinator's thread that a reply to its markers is there.
    pub fn wake_coordinator(&self) {
        self.groups.iter().for_each(GroupsMailbox::wake);
    }

    pub fn note_lapse(&self) {
        self.groups.iter().for_each(GroupsMailbox::note_lapse);
    }

    /// Sends a request of the shard's own on behalf of a connection, whose next entry the response
    /// is addressed to. Returns false if the mailbox is full.
    pub fn ask<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        head: RequestHead,
        request: Request,
    ) -> bool {
        let call = call(refs, conn, ParsedRequest { head, client_id: String::new(), request });
        let rights = refs.rights(conn);
        self.send(refs, call, rights)
    }

    /// Forwards the translation of a native request. Returns false under backpressure.
    pub fn forward_translated<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        header: RequestHeader,
        request: ParsedRequest,
        frame: Slice,
    ) -> bool {
        let entry = RequestId::of(refs.connections.next_waiter(conn));
        let is_sent = self.forward(refs, conn, Some(header), request, frame);
        if let Some(state) = refs.connections.state_mut(entry) {
            *state = RequestState::Translated;
        }
        is_sent
    }

    /// Returns false if the mailbox is full; `frame` is then retried when it may have room.
    pub fn forward<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        conn: ConnId,
        header: Option<RequestHeader>,
        received: ParsedRequest,
        frame: Slice,
    ) -> bool {
        let mut call = call(refs, conn, received);
        let is_heavy = frame.len() > LIGHT_BYTES_MAX;
        call.counted = is_heavy.then(|| Arc::clone(&self.heavy_calls));
        let calls_max = if frame.len() > SHARED_BYTES_MAX { 1 } else { HEAVY_CALLS_MAX };
        // One of the references is the forwarder's own.
        let is_allowed = !is_heavy || Arc::strong_count(&self.heavy_calls) - 1 <= calls_max;
        let is_commit = call.caller.head.api == ApiKey::OffsetCommit;
        let rights = refs.rights(conn);
        if !is_allowed || !self.send(refs, call, rights) {
            refs.connections.pause_for_mailbox(&mut refs.cx, conn, frame);
            return false;
        }
        refs.connections.push(conn, header, RequestState::Deferred);
        // Clients rely on a request taking effect before their next one starts. Offset commits keep
        // their order in the coordinator's mailbox, so several of them may share a flush.
        if is_heavy || !is_commit || self.groups.is_none() {
            refs.connections.pause_until_drained(conn);
        }
        true
    }

    fn send<I: Io>(
        &mut self,
        refs: &mut ShardRefs<'_, I>,
        call: Box<Call>,
        rights: Rights,
    ) -> bool {
        let Some(groups) = self.groups.as_ref().filter(|_| call.request.is_for_coordinator())
        else {
            let has_room = refs.cx.control.has_room();
            if has_room {
                refs.cx.control.send(ToDispatcher::Kafka { call, rights });
            }
            return has_room;
        };
        let sent = groups.try_send(call, rights);
        if matches!(sent, Err(TrySendError::Disconnected(_))) {
            self.groups = None;
        }
        sent.is_ok()
    }
}

fn call<I: Io>(
    refs: &mut ShardRefs<'_, I>,
    conn: ConnId,
    ParsedRequest { head, client_id, request }: ParsedRequest,
) -> Box<Call> {
    let waiter = refs.connections.next_waiter(conn);
    Box::new(Call {
        caller: Caller { shard: refs.cx.config.id, waiter, head },
        request,
        client_id,
        peer: refs.connections.peer(conn),
        allows_short_interval: refs
            .connections
            .kafka(conn)
            .is_some_and(|kafka| kafka.allows_short_interval()),
        cluster: refs.connections.kafka(conn).map(|kafka| kafka.cluster()),
        counted: None,
    })
}
