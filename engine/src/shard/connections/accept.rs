//! Accepts connections while the shard serves, and closes those beyond its limit.

use super::Connections;
use super::connection::Connection;
use super::kafka::KafkaProtocol;
use super::protocol::Protocol;
use super::transport::Transport;
use crate::io::{Errno, FileId, Io, Op, Outcome};
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::{Label, Listener};
use crate::types::Micros;

/// A connection that has sent nothing this long after its accept may be evicted.
const SILENT_FOR: Micros = Micros(5_000_000);
/// One slot in this many is kept free by evicting silent connections.
const SPARE_PART: usize = 16;
/// An eviction scans all connections, so it is rate-limited.
const EVICT_EVERY: Micros = Micros(100_000);
const ACCEPT_AGAIN_AFTER: Micros = Micros(100_000);

impl Connections {
    /// Starts accepting, once the partitions are open.
    pub fn serve<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        if !std::mem::replace(&mut self.is_serving, true) {
            (0..=self.kafka.len()).for_each(|index| self.accept(cx, Listener::at(index)));
        }
    }

    /// Submits an accept. Each listener has one in flight.
    pub fn accept<I: Io>(&mut self, cx: &mut Context<'_, I>, kind: Listener) {
        let listener = match kind {
            Listener::Native => self.listener,
            Listener::Kafka(at) => self.kafka[usize::from(at)].0,
        };
        if self.is_serving {
            cx.events.submit(Op::Accept { listener }, Label::Accept(kind));
        }
    }

    pub fn accepted<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        kind: Listener,
        result: Result<Outcome, Errno>,
    ) {
        let now = cx.events.now();
        match result {
            Ok(Outcome::Accepted { socket, peer, .. }) => {
                let peer = peer.map_or("unknown".to_string(), |peer| peer.to_string());
                let mut transport = Transport::new(socket, now);
                if self.handshakes.as_ref().is_some_and(|handshakes| handshakes.are_on(kind)) {
                    transport.expect_tls();
                }
                self.admit(cx, kind, transport, peer);
            }
            Ok(other) => unreachable!("accept gave {other:?}"),
            Err(Errno::ECANCELED) => return,
            Err(errno) => {
                // Out of descriptors or memory: the connection waits in the listen backlog.
                if let Some(suppressed) = self.log_failed_accept.allow(now) {
                    let times = suppressed + 1;
                    tracing::warn!(shard = %cx.config.id, times, "accept failed: {errno}");
                }
                let at = now.plus(ACCEPT_AGAIN_AFTER);
                cx.events.submit(Op::Timeout { at }, Label::AcceptAgain(kind));
                return;
            }
        }
        self.accept(cx, kind);
    }

    fn admit<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        kind: Listener,
        transport: Transport,
        peer: String,
    ) {
        let (now, socket) = (cx.events.now(), transport.socket());
        for id in self.silent_to_evict(now) {
            cx.metrics.count(|sum| sum.stalled_closed += 1);
            self.close(cx, id);
        }
        let Some(slot) = self.free_slot() else { return self.refuse(cx, socket) };
        cx.metrics.count(|sum| sum.connections_accepted += 1);
        if let Some(bytes) = self.limits.larger_socket_buffer_bytes(self.open()) {
            cx.events.io().enlarge_socket_buffers(socket, bytes);
        }
        let protocol = match kind {
            Listener::Kafka(at) => {
                let (_, cluster) = &self.kafka[usize::from(at)];
                Protocol::Kafka(KafkaProtocol::new(cluster, || cx.events.io().own_address(socket)))
            }
            Listener::Native => Protocol::Native { frame_bytes_max: cx.config.frame_bytes_max },
        };
        let id = ConnId::new(slot, self.generations[slot]);
        self.slots[slot] = Some(Connection::new(id, peer, transport, protocol));
        self.begin_login(cx, id, kind);
        self.to_read.push_back(id);
    }

    fn refuse<I: Io>(&mut self, cx: &mut Context<'_, I>, socket: FileId) {
        cx.metrics.count(|sum| sum.connections_refused += 1);
        if let Some(suppressed) = self.log_too_many.allow(cx.events.now()) {
            let (times, shard, max) = (suppressed + 1, cx.config.id, self.slots_max);
            tracing::warn!(
                %shard, times,
                "connections closed at once: this shard has reached its limit of {max}; raise \
                 --connections-max, `ulimit -n` or the memory limit"
            );
        }
        cx.events.submit(Op::Close { file: socket }, Label::Ignore);
    }

    fn free_slot(&mut self) -> Option<usize> {
        if self.free.is_empty() && self.slots.len() < self.slots_max {
            self.slots.push(None);
            self.generations.push(0);
            return Some(self.slots.len() - 1);
        }
        self.free.pop()
    }

    /// Picks connections to evict when nearly all slots are taken: those that never sent a byte,
    /// oldest first, and only enough to restore the spare slots.
    fn silent_to_evict(&mut self, now: Micros) -> Vec<ConnId> {
        let spare = self.slots_max.div_ceil(SPARE_PART);
        let needed = (self.open() + spare).saturating_sub(self.slots_max);
        if needed == 0 || now < self.next_eviction || now < SILENT_FOR {
            return Vec::new();
        }
        self.next_eviction = now.plus(EVICT_EVERY);
        let before = Micros(now.0 - SILENT_FOR.0);
        let mut silent: Vec<_> = self.slots.iter().flatten().collect();
        silent.retain(|one| {
            one.transport().is_silent() && !one.is_closing() && one.transport().active_at() < before
        });
        silent.sort_unstable_by_key(|one| one.transport().active_at());
        silent.iter().take(needed).map(|one| one.id()).collect()
    }
}
