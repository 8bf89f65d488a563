//! Sends the steps of TLS handshakes to the login thread, and takes their results.

use super::protocol::Protocol;
use super::tls::{HandshakeResult, TlsPhase};
use super::{Connections, find};
use crate::io::Io;
use crate::io::op::Waker;
use crate::messages::login::{CurrentTls, ListenerSecurity, LoginJobs, ShardSecurity};
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Listener;

pub(super) struct Handshakes {
    config: CurrentTls,
    jobs: LoginJobs<(ConnId, HandshakeResult)>,
    listeners: Vec<ListenerSecurity>,
}

impl Handshakes {
    /// Returns `None` without TLS.
    pub fn new(security: &ShardSecurity, waker: &Waker) -> Option<Handshakes> {
        Some(Handshakes {
            config: security.tls.clone()?,
            jobs: LoginJobs::new(security.handshakes.clone(), waker.clone()),
            listeners: security.listeners.clone(),
        })
    }

    pub fn are_on(&self, listener: Listener) -> bool {
        self.listeners[listener.index()].has_tls
    }
}

impl Connections {
    /// Continues a handshake that does not wait for its peer.
    pub(super) fn continue_handshake<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let Some(handshakes) = &mut self.handshakes else { return };
        let Some(connection) = find(&mut self.slots, id) else { return };
        let is_idle = connection.transport().is_idle();
        let Some(session) = connection.transport_mut().tls_mut() else { return };
        match session.phase() {
            TlsPhase::Handshaking if handshakes.jobs.is_full() => self.blocked.push(id),
            TlsPhase::Handshaking => {
                let (step, config) = (session.begin_step(), handshakes.config.clone());
                let is_queued = handshakes.jobs.submit(move || {
                    let config = config.borrow().clone();
                    (id, step.run(&config))
                });
                if !is_queued {
                    session.abandon_step();
                    self.close_because(cx, id, "the login thread has exited");
                }
            }
            TlsPhase::Ended if is_idle => self.close(cx, id),
            TlsPhase::Ended | TlsPhase::Away | TlsPhase::Established => {}
        }
    }

    /// Takes the steps that the login thread has finished. Runs once per iteration.
    #[inline]
    pub fn receive_handshakes<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        while let Some((id, step)) = self.handshakes.as_mut().and_then(|all| all.jobs.next_result())
        {
            self.end_step(cx, id, step);
        }
    }

    fn end_step<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, step: HandshakeResult) {
        let Some(connection) = find(&mut self.slots, id) else { return };
        let Some(session) = connection.transport_mut().tls_mut() else { return };
        if let Err(why) = session.end_step(step) {
            cx.metrics.count(|sum| sum.tls_handshakes_failed += 1);
            self.log_close(cx, id, &format!("TLS handshake: {why}"));
        } else if session.phase() == TlsPhase::Established {
            cx.metrics.count(|sum| sum.tls_handshakes += 1);
            // Certificates name hosts, and seldom the IP address that the client would be told.
            let host = session.server_name().map(str::to_owned);
            if let (Some(host), Protocol::Kafka(kafka)) = (host, connection.protocol()) {
                kafka.advertise(host);
            }
        }
        self.send(cx, id);
        self.to_read.push_back(id);
    }
}
