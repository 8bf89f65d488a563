//! Sends the responses of each connection in request order, and records their latencies.

use super::{Connections, find};
use crate::io::buffers::Window;
use crate::io::{Completion, Errno, FileId, Io, Op, Outcome};
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Label;

/// A response that was cut off at `pos` of a file. Its connection is closed.
pub(crate) struct TruncatedSend {
    pub file: FileId,
    pub pos: u64,
    /// A read of this many bytes has failed with `EIO`. Otherwise the file was truncated.
    pub unreadable_len: Option<u32>,
    pub peer: String,
}

impl Connections {
    /// The number of connections that are scheduled for sending, and may send now.
    pub fn to_send(&self) -> usize {
        if self.withholds_responses { 0 } else { self.to_send.len() }
    }

    pub fn withhold_responses(&mut self, is_on: bool) {
        if std::mem::replace(&mut self.withholds_responses, is_on) && !is_on {
            self.to_read.extend(self.slots.iter().flatten().map(|connection| connection.id()));
        }
    }

    pub fn withholds_responses(&self) -> bool {
        self.withholds_responses
    }

    pub fn next_to_send(&mut self) -> Option<ConnId> {
        self.to_send.pop_front()
    }

    /// Encodes the responses that are ready, and submits a send unless one is in flight.
    pub fn send<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        self.encode_ready(cx, id);
        let Some(connection) = self.get(id).filter(|one| !one.is_closing()) else { return };
        connection.unschedule();
        if let Some(op) = connection.transport_mut().next_send(cx, id) {
            cx.events.submit(op, Label::Send(id));
        }
    }

    /// Submits the send that the budget or a read has held back.
    pub fn resume_send<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let Some(connection) = self.get(id).filter(|one| !one.is_closing()) else { return };
        connection.transport_mut().resume();
        if let Some(op) = connection.transport_mut().next_send(cx, id) {
            cx.events.submit(op, Label::Send(id));
        }
    }

    /// Call this after an iteration's last send.
    pub fn end_sends(&mut self) {
        self.encoder.end_iteration();
    }

    /// Returns true if the next response is ready, and a queued fetch follows it.
    pub fn has_fetch_behind_response(&mut self, id: ConnId) -> bool {
        self.get(id).is_some_and(|connection| connection.requests().has_fetch_behind_response())
    }

    /// Returns true if the connection's output is short enough to add more responses.
    pub fn can_queue_more(&mut self, id: ConnId) -> bool {
        self.get(id).is_some_and(|connection| !connection.has_send_backlog())
    }

    /// Moves the responses that are ready into the connection's output.
    pub fn encode_ready<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let spare_bytes_max = self.limits.decoded_bytes_max / self.open().max(1);
        let connection = find(&mut self.slots, id);
        let Some(connection) = connection.filter(|one| !one.is_closing()) else { return };
        self.ready_bytes -= connection.requests().ready_bytes();
        let result = connection.encode_ready(&mut self.encoder, cx.pool, cx.events.now());
        self.ready_bytes += connection.requests().ready_bytes();
        let was_silent = match result {
            Ok(was_silent) => was_silent,
            Err(why) => return self.close_because(cx, id, &why),
        };
        connection.release_memory(&mut self.decoded, spare_bytes_max);
        if was_silent && !connection.transport().is_receiving() && !connection.is_blocked() {
            // The queue has shrunk without a send, whose completion would resume reading.
            self.to_read.push_back(id);
        }
    }

    /// Handles the completion of a read for a response that has begun. As with `sendfile`, an error
    /// can only close the connection.
    #[inline(never)]
    fn refilled<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        (file, pos, max): (FileId, u64, u32),
        read: Result<Window, Errno>,
    ) -> Option<TruncatedSend> {
        cx.disk.end_streamed_read(id, cx.events.now());
        let connection = find(&mut self.slots, id)?;
        connection.transport_mut().end_operation();
        match read.map(|bytes| connection.transport_mut().finish_read(bytes, cx.events.now())) {
            failed @ (Ok(Err(_)) | Err(Errno::EIO)) => {
                let (peer, unreadable_len) =
                    (connection.peer().to_owned(), failed.err().and(Some(max)));
                let pos = failed.ok().and_then(Result::err).unwrap_or(pos);
                self.close(cx, id);
                return Some(TruncatedSend { file, pos, unreadable_len, peer });
            }
            _ if connection.is_closing() => self.close(cx, id),
            Err(Errno::EBADF) => self.close_because(cx, id, "its partition closed during a fetch"),
            Err(errno) if !errno.is_transient() => {
                self.close_because(cx, id, &format!("reading the records of its fetch: {errno}"));
            }
            _ => self.resume_send(cx, id),
        }
        None
    }

    /// Resumes the response that has waited for a reload, or closes its connection for this reason.
    pub fn end_reload<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        result: Result<(), &str>,
    ) {
        let Some(connection) = find(&mut self.slots, id) else { return };
        let is_closing = connection.is_closing();
        let transport = connection.transport_mut();
        transport.end_operation();
        transport.finish_reload(cx.events.now());
        match result {
            _ if is_closing => self.close(cx, id),
            Err(why) => self.close_because(cx, id, why),
            Ok(()) => {
                if let Some(op) = transport.continue_send(cx, id) {
                    cx.events.submit(op, Label::Send(id));
                }
            }
        }
    }

    /// Handles the completion of a send: resumes a short one, or submits the next.
    pub fn sent<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        done: Completion,
    ) -> Option<TruncatedSend> {
        if let Op::Read { file, pos, max, into } | Op::ReadOnce { file, pos, max, into } = done.op {
            return self.refilled(cx, id, (file, pos, max), done.result.map(|_| into));
        }
        let (connection, now) = (find(&mut self.slots, id)?, cx.events.now());
        let bytes = match done.result {
            Ok(Outcome::Bytes(bytes)) if bytes > 0 => bytes,
            Err(errno) if errno.is_transient() => 0,
            ended => {
                connection.transport_mut().end_operation();
                let truncated = match (done.op, ended) {
                    (
                        Op::Sendfile { file, pos, len, .. } | Op::Splice { file, pos, len, .. },
                        ended @ (Ok(_) | Err(Errno::EIO)),
                    ) => {
                        let unreadable_len = ended.err().and(Some(len));
                        Some(TruncatedSend {
                            file,
                            pos,
                            unreadable_len,
                            peer: connection.peer().to_owned(),
                        })
                    }
                    _ => None,
                };
                self.close(cx, id);
                return truncated;
            }
        };
        let is_short_of_file =
            matches!(done.op, Op::Sendfile { len, .. } | Op::Splice { len, .. } if bytes < len);
        let mut rest = connection.transport_mut().sent(done.op, bytes, now);
        if is_short_of_file {
            rest = connection.transport_mut().continue_send(cx, id);
        }
        while let Some(response) = connection.pop_sent() {
            for (stage, start) in response.stages {
                cx.metrics.record_latency(stage, now.since(start));
            }
        }
        if let Some(op) = rest.or_else(|| connection.transport_mut().next_send(cx, id)) {
            cx.events.submit(op, Label::Send(id));
        } else if connection.is_closing() && connection.transport().is_idle()
            || connection.transport().has_ended()
        {
            self.close(cx, id);
            return None;
        }
        if connection.requests().has_ready() {
            connection.schedule_in(&mut self.to_send);
        }
        // Requests that the limits on unsent responses held back may now be read. A connection
        // that is receiving has none, but it may have to be closed if it has no identity.
        let may_read = !connection.transport().is_receiving() && !connection.has_send_backlog();
        if may_read || connection.identity().is_none() {
            self.to_read.push_back(id);
        }
        None
    }
}
