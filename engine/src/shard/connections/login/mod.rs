//! The gate in front of the request handlers: a connection of a secured listener has no identity
//! until it has passed. `dialogue.rs` speaks the protocols, and `pending.rs` keeps the timers.
//!
//! Until then a peer gets ten seconds, eight frames of 16 KiB and one attempt. All such peers
//! together get a quarter of the slots, so they cannot lock out those that have a password.

mod dialogue;
mod pending;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use super::connection::{Connection, LoginId, LoginState};
use super::decoded::Cost;
use super::queue::RequestState;
use super::{Connections, find};
use crate::access::{AccessRules, Identity, Principal, ScramHash};
use crate::io::Io;
use crate::io::buffers::Slice;
use crate::messages::login::LoginMode;
use crate::protocol::api::RequestHeader;
use crate::shard::context::Context;
use crate::shard::event_loop::ids::ConnId;
use crate::shard::event_loop::label::Listener;
use crate::shard::response::Response;
use crate::throttle::log_seldom;
use crate::types::Micros;
use dialogue::{LoginAction, LoginFrame, LoginRefusal, LoginReply};
use pending::{CheckedPassword, LOGIN_TIMEOUT, LoginStage, PendingLogin};

pub(super) use pending::PendingLogins;

/// Connections without a login may take one slot in this many.
const PENDING_PART: usize = 4;

impl Connections {
    /// Puts a new connection behind the gate, if its listener is secured.
    pub(super) fn begin_login<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        listener: Listener,
    ) {
        let Some(logins) = &mut self.logins else { return };
        let Some(login) = logins.add(id, listener, cx.events.now()) else { return };
        let is_crowded = logins.len() > self.slots_max.div_ceil(PENDING_PART);
        let oldest = logins.oldest().map(|oldest| oldest.conn).filter(|_| is_crowded);
        if let Some(connection) = self.get(id) {
            connection.set_login(LoginState::Pending(login));
        }
        if let Some(oldest) = oldest {
            self.drop_login(cx, oldest, "too many connections have not logged in yet");
        }
    }

    /// Forgets the login of a connection that has passed the gate, or is closing.
    pub(super) fn forget_login(&mut self, id: ConnId) {
        if let Some((logins, login)) = self.login_of(id) {
            logins.remove(login);
        }
    }

    fn login_of(&mut self, id: ConnId) -> Option<(&mut PendingLogins, LoginId)> {
        let LoginState::Pending(login) = *self.get(id)?.login() else { return None };
        Some((self.logins.as_deref_mut()?, login))
    }

    fn pending(&mut self, id: ConnId) -> Option<(&mut Connection, &mut PendingLogin)> {
        let connection = find(&mut self.slots, id)?;
        let LoginState::Pending(login) = *connection.login() else { return None };
        Some((connection, self.logins.as_mut()?.get(login)?))
    }

    /// Reads one frame of a connection that has no identity. Returns it if it is for the usual
    /// handlers: a request about versions, or the first one of a client that needs no password.
    #[cold]
    pub(super) fn next_login_request<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
    ) -> Option<Slice> {
        let connection = self.get(id)?;
        if let LoginState::Revoked(why) = *connection.login() {
            if connection.requests().is_empty() && connection.has_sent_all() {
                self.close_because(cx, id, why);
            }
            return None;
        }
        let (connection, login) = self.pending(id)?;
        match login.stage {
            LoginStage::Reading => {}
            LoginStage::Refused if connection.has_sent_all() => {
                self.close(cx, id);
                return None;
            }
            LoginStage::Hashing(_) | LoginStage::Delayed(_) | LoginStage::Refused => return None,
        }
        let fallback = identity_without_password(connection, login);
        if let Some(Err(why)) = connection.transport().certificate_name() {
            login.dialogue.note_nameless_certificate(why);
        }
        let scanned = match &fallback {
            Some(identity) if identity.is_unrestricted() => Ok(LoginFrame::Ordinary),
            _ => login.dialogue.scan(connection.received_bytes(), fallback.is_some()),
        };
        match scanned {
            Ok(LoginFrame::Incomplete(missing)) => {
                if self.receive(cx, id, missing) {
                    self.to_read.push_back(id);
                }
            }
            Ok(LoginFrame::Ordinary) => self.pass_gate(id, LoginState::Admitted(fallback?)),
            Ok(LoginFrame::Complete(len)) => {
                let frame = self.admit_frame(cx, id, len, Cost::None)?;
                return self.take_login_frame(cx, id, frame, fallback);
            }
            Err(why) => {
                cx.metrics.count(|sum| sum.frames_refused += 1);
                self.close_because(cx, id, &why);
            }
        }
        None
    }

    fn take_login_frame<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        frame: Slice,
        fallback: Option<Identity>,
    ) -> Option<Slice> {
        let (logins, login_id) = self.login_of(id)?;
        let (rules, login) = (logins.rules(), logins.get(login_id)?);
        login.asked_at = cx.events.now();
        match login.dialogue.take(&rules, &frame, fallback.is_some()) {
            LoginAction::Pass => return Some(frame),
            LoginAction::Skip => {
                self.pass_gate(id, LoginState::Admitted(fallback?));
                return Some(frame);
            }
            LoginAction::Continue(response) => {
                self.respond_now(id, None, Response::Bytes(response));
                self.to_read.push_back(id);
            }
            LoginAction::Check { user, password, reply } => {
                let reply = logins.check(login_id, &user, &password, reply)?;
                self.accept_login(cx, id, &user, reply, Vec::new());
            }
            LoginAction::Accept { user, token, reply } => {
                self.accept_login(cx, id, &user, reply, token);
            }
            LoginAction::Refuse(refusal) => self.refuse_login(cx, id, refusal),
        }
        None
    }

    fn pass_gate(&mut self, id: ConnId, state: LoginState) {
        self.forget_login(id);
        if let Some(connection) = self.get(id) {
            if matches!(&state, LoginState::Admitted(identity) if !identity.is_unrestricted())
                && let Some(Err(why)) = connection.transport().certificate_name()
            {
                log_seldom!(warn, "{} is ANONYMOUS: {why}", connection.peer());
            }
            connection.set_login(state);
            self.to_read.push_back(id);
        }
    }

    fn accept_login<I: Io>(
        &mut self,
        cx: &mut Context<'_, I>,
        id: ConnId,
        user: &str,
        reply: LoginReply,
        token: Vec<u8>,
    ) {
        let Some(connection) = self.get(id) else { return };
        let identity = identity_of(connection, Principal::user(user));
        if matches!(reply, LoginReply::Hello { .. }) {
            connection.block_on(cx.pool.copied_past_bound(&reply.frame(token)));
        } else {
            self.respond_now(id, None, Response::Bytes(reply.frame(token)));
        }
        cx.metrics.count(|sum| sum.logins += 1);
        self.pass_gate(id, LoginState::LoggedIn(identity));
    }

    fn refuse_login<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, refusal: LoginRefusal) {
        cx.metrics.count(|sum| sum.logins_failed += 1);
        log_seldom!(warn, "{} failed to log in: {}", self.peer(id), refusal.why);
        if let Some((logins, login)) = self.login_of(id) {
            logins.delay(login, refusal);
        }
    }

    fn drop_login<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId, why: &str) {
        cx.metrics.count(|sum| sum.logins_dropped += 1);
        log_seldom!(warn, "{} closed: {why}", self.peer(id));
        self.close(cx, id);
    }

    fn respond_now(&mut self, id: ConnId, header: Option<RequestHeader>, response: Response) {
        let request = self.push(id, header, RequestState::Deferred);
        self.respond(request, response);
    }

    /// The time at which [`Self::advance_logins`] next has work, unless a login thread is earlier.
    #[inline]
    pub fn next_login_deadline(&self) -> Micros {
        self.logins.as_ref().map_or(Micros::NEVER, |logins| logins.next_deadline())
    }

    /// Takes the login thread's verdicts, sends delayed refusals, and ends overdue logins.
    #[inline]
    pub fn advance_logins<I: Io>(&mut self, cx: &mut Context<'_, I>) {
        while let Some(logins) = &mut self.logins {
            let now = cx.events.now();
            if let Some(CheckedPassword { conn, user, is_good, reply }) = logins.next_checked() {
                if is_good {
                    self.accept_login(cx, conn, &user, reply, Vec::new());
                } else {
                    let refusal = reply.refuse_user(&logins.rules(), &user);
                    self.refuse_login(cx, conn, refusal);
                }
            } else if logins.next_deadline() > now {
                return;
            } else if let Some((conn, refusal)) = logins.next_refusal(now) {
                match refusal.response {
                    Some((header, response)) => self.respond_now(conn, header, response),
                    None => self.close(cx, conn),
                }
            } else if let Some(conn) = logins.oldest().map(|oldest| oldest.conn) {
                self.time_out(cx, conn);
            }
        }
    }

    /// A client that needs no password may stay idle, but can no longer log in.
    fn time_out<I: Io>(&mut self, cx: &mut Context<'_, I>, id: ConnId) {
        let (connection, login) = self.pending(id).expect("closing forgets a login");
        if let Some(identity) = identity_without_password(connection, login) {
            return self.pass_gate(id, LoginState::Admitted(identity));
        }
        let seconds = LOGIN_TIMEOUT.0 / 1_000_000;
        self.drop_login(cx, id, &format!("no TLS handshake or login within {seconds} seconds"));
    }

    /// Uses these users for new logins, and closes the connections whose password may have ended.
    /// One that awaits another thread gets its response first: that may confirm this very change.
    pub fn set_users<I: Io>(&mut self, cx: &mut Context<'_, I>, rules: &Arc<AccessRules>) {
        let Some(logins) = &mut self.logins else { return };
        let before = logins.rules();
        logins.set_rules(Arc::clone(rules));
        let revoked = |one: &Connection| {
            let LoginState::LoggedIn(identity) = one.login() else { return None };
            let user = identity.peer()?.principal.name();
            if !rules.has_user(user) {
                return Some((one.id(), "its user has been removed"));
            }
            let is_kept = |hash| {
                before
                    .verifier(user, hash)
                    .is_none_or(|old| rules.verifier(user, hash) == Some(old))
            };
            (!ScramHash::ALL.into_iter().all(is_kept))
                .then_some((one.id(), "its user's password has changed"))
        };
        for (id, why) in Vec::from_iter(self.slots.iter().flatten().filter_map(revoked)) {
            match self.get(id).filter(|one| one.awaits_only_other_threads()) {
                Some(connection) => connection.set_login(LoginState::Revoked(why)),
                None => self.close_because(cx, id, why),
            }
        }
    }
}

/// The identity that a client gets if it sends no password. `None` if it needs one, has begun to
/// send one, or is still in its TLS handshake.
fn identity_without_password(connection: &Connection, login: &PendingLogin) -> Option<Identity> {
    let transport = connection.transport();
    if transport.is_handshaking() || login.dialogue.has_begun() {
        return None;
    }
    let principal = match (login.mode, transport.certificate_name()) {
        (LoginMode::Off, _) => return Some(Identity::UNRESTRICTED),
        (_, Some(Ok(name))) => Principal::user(name),
        (LoginMode::Optional, _) => Principal::anonymous(),
        (LoginMode::Required, _) => return None,
    };
    Some(identity_of(connection, principal))
}

fn identity_of(connection: &Connection, principal: Principal) -> Identity {
    // The address is unknown only if the peer had gone before the accept completed.
    let address = connection.peer().parse::<SocketAddr>();
    Identity::new(principal, address.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip()))
}
