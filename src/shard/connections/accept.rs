//! Accepts connections while the shard serves, and closes those beyond its limit.

use std::sync::Arc;

use super::connection::{ConnId, Connection};
use super::{Connections, Listener, find};
use crate::io::{Errno, FileId, Io, Op, Outcome};
use crate::shard::context::Context;
use crate::shard::kafka::KafkaProtocol;
use crate::shard::kafka::cluster::Cluster;
use crate::shard::label::Label;
use crate::types::Micros;

/// A connection that has sent nothing this long after its accept may be evicted.
const SILENT_FOR: Micros = Micros(5_000_000);
/// One slot in this many is kept free by evicting silent connections.
const SPARE_PART: usize = 16;
/// An eviction scans all connections, so it is rate-limited.
const SEARCH_EVERY: Micros = Micros(100_000);
const ACCEPT_AGAIN_AFTER: Micros = Micros(100_000);

impl Connections {
    pub fn listen_for_kafka(&mut self, listener: FileId, cluster: Cluster) {
        self.kafka = Some((listener, Arc::new(cluster)));
    }

    /// Starts accepting, once the partitions are open.
    pub fn serve<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        if !std::mem::replace(&mut self.is_serving, true) {
            Listener::ALL.into_iter().for_each(|kind| self.accept(cx, kind));
        }
    }

    /// Submits an accept. Each listener has one in flight.
    pub fn accept<I: Io>(&mut self, cx: &mut Context<'_, I>, kind: Listener) {
        let listener = match kind {
            Listener::Native => Some(self.listener),
            Listener::Kafka => self.kafka.as_ref().map(|(listener, _)| *listener),
        };
        if let Some(listener) = listener.filter(|_| self.is_serving) {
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
            Ok(Outcome::Accepted { socket, peer, is_near }) => {
                let peer = peer.map_or("unknown".to_string(), |peer| peer.to_string());
                self.admit_socket(cx, kind, socket, peer, is_near);
            }
            Ok(other) => unreachable!("accept gave {other:?}"),
            Err(Errno::ECANCELED) => return,
            Err(errno) => {
                // Out of descriptors or memory: the connection waits in the listen backlog.
                if let Some(unsaid) = self.log_failed_accept.allow(now) {
                    let times = unsaid + 1;
                    tracing::warn!(shard = %cx.config.id, times, "accept failed: {errno}");
                }
                let at = now.plus(ACCEPT_AGAIN_AFTER);
                cx.events.submit(Op::Timeout { at }, Label::AcceptAgain(kind));
                return;
            }
        }
        self.accept(cx, kind);
    }

    fn admit_socket<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        kind: Listener,
        socket: FileId,
        peer: String,
        is_near: bool,
    ) {
        let now = cx.events.now();
        for id in self.silent_to_evict(now) {
            cx.metrics.count(|sum| sum.stalled_closed += 1);
            self.close(cx, id);
        }
        if let Some(id) = self.add(socket, peer, is_near, now) {
            cx.metrics.count(|sum| sum.connections_accepted += 1);
            if let Some(bytes) = self.limits.larger_socket_buffer_bytes(self.open()) {
                cx.events.enlarge_socket_buffers(socket, bytes);
            }
            if let (Listener::Kafka, Some((_, cluster))) = (kind, &self.kafka)
                && let Some(connection) = find(&mut self.slots, id)
            {
                connection.kafka = Some(KafkaProtocol::new(seen_from(cx, cluster, socket)));
            }
            self.to_read.push_back(id);
            return;
        }
        cx.metrics.count(|sum| sum.connections_refused += 1);
        if let Some(unsaid) = self.log_too_many.allow(now) {
            let (times, shard, max) = (unsaid + 1, cx.config.id, self.slots_max);
            tracing::warn!(
                %shard, times,
                "connections closed at once: the {max} this shard may have are open \
                 (--connections-max, `ulimit -n`, the memory limit)"
            );
        }
        cx.events.submit(Op::Close { file: socket }, Label::Ignore);
    }

    fn add(&mut self, socket: FileId, peer: String, is_near: bool, now: Micros) -> Option<ConnId> {
        let slot = match self.free.pop() {
            Some(slot) => slot,
            None if self.slots.len() < self.slots_max => {
                self.slots.push(None);
                self.generations.push(0);
                self.slots.len() - 1
            }
            None => return None,
        };
        let id = ConnId::new(slot, self.generations[slot]);
        self.slots[slot] = Some(Connection::new(id, socket, peer, is_near, now));
        Some(id)
    }

    /// Picks connections to evict when nearly all slots are taken: those that never sent a byte,
    /// oldest first, and only enough to restore the spare slots.
    fn silent_to_evict(&mut self, now: Micros) -> Vec<ConnId> {
        let spare = self.slots_max.div_ceil(SPARE_PART);
        let needed = (self.open() + spare).saturating_sub(self.slots_max);
        if needed == 0 || now < self.next_search || now < SILENT_FOR {
            return Vec::new();
        }
        self.next_search = now.plus(SEARCH_EVERY);
        let before = Micros(now.0 - SILENT_FOR.0);
        let is_silent = |one: &&Connection| one.is_silent && !one.closing && one.moved_at < before;
        let mut silent: Vec<_> = self.slots.iter().flatten().filter(is_silent).collect();
        silent.sort_unstable_by_key(|one| one.moved_at);
        silent.iter().take(needed).map(|one| one.id).collect()
    }
}

/// The brokers as the client of a socket is told of them. Kafka's protocol cannot say "the host
/// that you have dialled", so that address is looked up if no host was set.
fn seen_from<I: Io>(cx: &Context<'_, I>, cluster: &Arc<Cluster>, socket: FileId) -> Arc<Cluster> {
    if cluster.host.is_empty()
        && let Some(dialled) = cx.events.own_address(socket)
    {
        let host = dialled.ip().to_canonical().to_string();
        return Arc::new(Cluster { host, ..Cluster::clone(cluster) });
    }
    Arc::clone(cluster)
}
